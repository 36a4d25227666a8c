//! Formats the numbers of findings with the digits that a reader needs.

use std::fmt;

pub use terminal_text::{counted, factor, times};

use crate::compare::Level;

use crate::observe::{Quantity, Rate, Unit};

/// Formats a value in its unit.
pub fn value(unit: Unit, value: f64) -> String {
    let (number, name) = number_and_unit(unit, value, 0);
    number + name
}

/// Formats a time for a table whose heading says that it is in milliseconds.
pub fn milliseconds(ms: f64) -> String {
    format!("{ms:.digits$}", digits = usize::from(ms < 10.0))
}

pub(crate) fn number_and_unit(unit: Unit, value: f64, extra: usize) -> (String, &'static str) {
    let (number, name) = match unit {
        Unit::Ms if value >= 995.0 => (value / 1e3, " s"),
        Unit::Share => (value * 100.0, unit.suffix()),
        Unit::Cores => return (format!("{value:.2}"), unit.suffix()),
        Unit::Count => return (((value * 10.0).round() / 10.0).to_string(), ""),
        _ => (value, unit.suffix()),
    };
    let digits = match number {
        // This includes -0.0, which is the sum of no numbers.
        0.0 => return ("0".to_owned(), name),
        // Only a whole is 100 %.
        99.5..100.0 if unit == Unit::Share => 2,
        9.95.. => 0,
        0.095.. => 1,
        _ => 2,
    } + extra;
    (format!("{number:.digits$}"), name)
}

/// Formats a range, with its unit once and with enough digits to tell its ends apart.
pub fn range(unit: Unit, (low, high): (f64, f64)) -> String {
    if low == high {
        return value(unit, low);
    }
    let extra = extra_digits(unit, (low, high));
    let (low, low_name) = number_and_unit(unit, low, extra);
    let (high, high_name) = number_and_unit(unit, high, extra);
    if (&low, low_name) == (&high, high_name) {
        return format!("{low}{low_name}");
    }
    let is_shared = low_name == high_name && unit != Unit::PerS;
    format!("{low}{} to {high}{high_name}", if is_shared { "" } else { low_name })
}

fn extra_digits(unit: Unit, (low, high): (f64, f64)) -> usize {
    usize::from(low != high && value(unit, low) == value(unit, high))
}

/// Formats a level: events as totals, latencies and throughput as means, other times as the range of the runs.
pub fn level(quantity: Quantity, level: &Level) -> String {
    let unit = quantity.unit();
    let at_least = if level.is_lower_bound() { "at least " } else { "" };
    match quantity {
        _ if level.has_failed_early() => "undefined (requests failed)".to_owned(),
        Quantity::LEASES_LOST | Quantity::STALE_SHARE => format!("{} of {}", level.events(), level.count()),
        _ if quantity.is_failed_share() && level.events() == 0 => format!("{at_least}0 of {}", level.count()),
        Quantity::MEMBER_NOT_RECOVERED | Quantity::CLIENTS_NOT_RECOVERED | Quantity::FELL_BEHIND => {
            format!("{} of {}", level.events(), counted(level.repeats, "run"))
        }
        _ if unit == Unit::Count && level.runs() > 1 => format!("{} in {} runs", level.events(), level.runs()),
        _ if is_duration(quantity) => {
            let (low, high) = level.range();
            if level.is_lower_bound() && value(unit, low) == value(unit, high) {
                format!("{at_least}{}", value(unit, low))
            } else if level.is_lower_bound() {
                format!("{} to at least {}", value(unit, low), value(unit, high))
            } else {
                range(unit, (low, high))
            }
        }
        _ => format!("{at_least}{}", value(unit, level.value)),
    }
}

/// As [`level`], but short enough for a table, with `>` for a lower bound.
pub fn cell(quantity: Quantity, level: &Level) -> String {
    if level.has_failed_early() {
        return "failed".to_owned();
    }
    let text = value(quantity.unit(), level.value);
    if level.is_lower_bound() { format!("> {text}") } else { text }
}

/// Formats the range of a pooled share, as in `0 to 75 % by run`; `None` if the runs do not differ.
pub fn shares_by_run((low, high): (f64, f64)) -> Option<String> {
    (value(Unit::Share, low) != value(Unit::Share, high)).then(|| format!("{} by run", range(Unit::Share, (low, high))))
}

/// Writes both rates, as in `27 of 200`.
impl fmt::Display for Rate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = usize::from(self.ops_per_s > 0.0 && self.ops_per_s < 10.0);
        write!(formatter, "{:.digits$} of {:.0}", self.ops_per_s, self.due_per_s)
    }
}

/// Whether the quantity is the length of an episode, which [`level`] writes as the range over the runs.
pub(super) fn is_duration(quantity: Quantity) -> bool {
    quantity.unit() == Unit::Ms && !quantity.is_ratio()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_two_or_three_digits() {
        let times = [2.84, 9.96, 103.2, 996.0, 12_345.0].map(|ms| value(Unit::Ms, ms));
        assert_eq!(times, ["2.8 ms", "10 ms", "103 ms", "1.0 s", "12 s"]);
        assert_eq!(
            [-0.0, 0.0007, 0.47, 0.998, 1.0].map(|share| value(Unit::Share, share)),
            ["0 %", "0.07 %", "47 %", "99.80 %", "100 %"]
        );
    }

    #[test]
    fn ranges_name_their_unit_once_and_keep_their_ends_apart() {
        let ranges = [(98.4, 109.0), (900.0, 1200.0), (42.6, 43.4)].map(|ends| range(Unit::Ms, ends));
        assert_eq!(ranges, ["98 to 109 ms", "900 ms to 1.2 s", "42.6 to 43.4 ms"]);
    }
}
