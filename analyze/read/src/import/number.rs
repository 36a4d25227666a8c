//! Parses numbers as written by scripts, people and spreadsheets, and defines units of time.

use chrono::{DateTime, NaiveDateTime};
use clap::ValueEnum;
use run_folder::units;

const DIGITS_MAX: usize = 30;
const EXPONENT_MAX: u32 = 30;
/// Limit on times, so that their sums and differences cannot overflow. As an epoch time it is in the year 2116.
pub(super) const NS_MAX: i64 = i64::MAX / 2;
/// Numbers below this have at most six significant digits, which is too inexact for an epoch time.
const ROUNDED_BELOW: i128 = 1_000_000;

/// The decimal mark of a column. The other mark may separate thousands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum DecimalMark {
    Point,
    Comma,
}

impl DecimalMark {
    /// Returns the mark that a cell proves. `1,250` and `7` prove none.
    pub(super) fn proven_by(cell: &str) -> Option<Self> {
        match [Self::Point, Self::Comma].map(|mark| Time::parse_duration(cell, mark).is_some()) {
            [true, false] => Some(Self::Point),
            [false, true] => Some(Self::Comma),
            _ => None,
        }
    }

    pub(super) fn character(self) -> char {
        if self == Self::Point { '.' } else { ',' }
    }
}

/// A timestamp or a latency in a cell.
#[derive(Debug, Clone, Copy)]
pub(super) struct Time {
    pub(super) number: Number,
    /// `None` unless the cell itself has one.
    pub(super) unit: Option<Unit>,
}

impl Time {
    /// Parses a number with an optional unit, or a duration such as Go's `1m2.5s`.
    pub(super) fn parse_duration(cell: &str, mark: DecimalMark) -> Option<Self> {
        let (number, symbol) = cell.split_at(cell.trim_end_matches(char::is_alphabetic).len());
        let unit = if symbol.is_empty() { None } else { Some(Unit::of_symbol(&symbol.to_lowercase())?) };
        if unit == Some(Unit::Seconds) && number.contains('m') {
            return Self::from_ns((units::parse_in(cell, units::Unit::SECOND).ok()? * 1e9).round() as i64);
        }
        Some(Self { number: Number::read(number, mark)?, unit })
    }

    /// Also parses a time in ISO 8601. Without a zone it is UTC.
    pub(super) fn parse_timestamp(cell: &str, mark: DecimalMark) -> Option<Self> {
        Self::parse_duration(cell, mark).or_else(|| {
            let time = parse_iso(cell, true).or_else(|| parse_iso(cell, false))?;
            Self::from_ns(time.and_utc().timestamp_nanos_opt()?)
        })
    }

    fn from_ns(ns: i64) -> Option<Self> {
        (ns >= 0).then_some(Self { number: Number { digits: ns.into(), exponent: 0 }, unit: Some(Unit::Nanoseconds) })
    }

    pub(super) fn ns(self, column_unit: Unit) -> Option<i64> {
        self.number.ns(self.unit.unwrap_or(column_unit))
    }
}

/// Whether a cell is a number, a duration or a timestamp.
pub(super) fn is_number(cell: &str) -> bool {
    cell.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && (cell.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b',' | b'e' | b'E' | b'+' | b'\''))
            || [DecimalMark::Point, DecimalMark::Comma]
                .into_iter()
                .any(|mark| Time::parse_timestamp(cell, mark).is_some()))
}

/// Parses a time in ISO 8601 that has a zone, or that lacks one.
pub(super) fn parse_iso(cell: &str, has_zone: bool) -> Option<NaiveDateTime> {
    let mut text = cell.replace(',', ".");
    // Go adds the zone's name, and perhaps its monotonic clock: `2025-09-01 10:00:00 +0000 UTC m=+0.01`.
    if has_zone
        && let Some((end, _)) = text.match_indices(' ').nth(2)
        && is_go_suffix(&text[end + 1..])
    {
        text.truncate(end);
    }
    ["%FT%T%.f", "%F %T%.f", "%Y%m%dT%H%M%S%.f"].into_iter().find_map(|format| {
        if has_zone {
            Some(DateTime::parse_from_str(&text, &format!("{format} %#z")).ok()?.naive_utc())
        } else {
            NaiveDateTime::parse_from_str(&text, format).ok()
        }
    })
}

fn is_go_suffix(text: &str) -> bool {
    let (zone, clock) = text.split_once(" m=").unwrap_or((text, "0"));
    let is_zone = zone.bytes().all(|byte| byte.is_ascii_uppercase())
        || (zone.starts_with(['+', '-']) && zone.parse::<i16>().is_ok());
    is_zone && clock.parse::<f64>().is_ok()
}

/// Removes the separators of thousands; `None` if they are misplaced.
fn ungroup(whole: &str) -> Option<String> {
    let groups: Vec<&str> = whole.split(['.', ',', '\'', '\u{a0}', '\u{202f}']).collect();
    let (first, others) = groups.split_first()?;
    let is_grouped =
        (1..=3).contains(&first.len()) && !first.starts_with('0') && others.iter().all(|group| group.len() == 3);
    (others.is_empty() || is_grouped).then(|| groups.concat())
}

/// An exact number, `digits * 10^exponent`: a float of an epoch's size in milliseconds has only three exact decimals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Number {
    digits: i128,
    exponent: i32,
}

impl Number {
    /// Parses a non-negative number.
    pub(super) fn read(text: &str, mark: DecimalMark) -> Option<Self> {
        let text = text.trim();
        let (mantissa, power) = match text.split_once(['e', 'E']) {
            Some((mantissa, power)) => (mantissa, power.parse::<i32>().ok()?),
            None => (text, 0),
        };
        let (whole, decimals) = mantissa.split_once(mark.character()).unwrap_or((mantissa, ""));
        let whole = if whole.bytes().all(|byte| byte.is_ascii_digit()) { whole } else { &ungroup(whole)? };
        if !(1..=DIGITS_MAX).contains(&(whole.len() + decimals.len())) || power.unsigned_abs() > EXPONENT_MAX {
            return None;
        }
        let mut digits = 0;
        for byte in whole.bytes().chain(decimals.bytes()) {
            digits = digits * 10 + i128::from(char::from(byte).to_digit(10)?);
        }
        Some(Self { digits, exponent: power - decimals.len() as i32 })
    }

    /// Converts the number from this unit to nanoseconds. Further digits are truncated.
    pub(super) fn ns(self, unit: Unit) -> Option<i64> {
        let shift = self.exponent + unit.exponent();
        let factor = 10_i128.checked_pow(shift.unsigned_abs())?;
        let ns = if shift < 0 { self.digits / factor } else { self.digits.checked_mul(factor)? };
        i64::try_from(ns).ok().filter(|ns| *ns <= NS_MAX)
    }

    /// Whether digits before the decimal point are missing: spreadsheets show a time as `1.72E+12`.
    pub(super) fn is_rounded(self) -> bool {
        self.exponent > 0 && (1..ROUNDED_BELOW).contains(&self.digits)
    }

    /// Returns the place value of the last digit that is not 0, up to a second in nanoseconds.
    pub(super) fn resolution(self) -> f64 {
        let Self { mut digits, mut exponent } = self;
        while digits % 10 == 0 && exponent < 9 {
            digits /= 10;
            exponent += 1;
        }
        10_f64.powi(exponent)
    }

    pub(super) fn value(self) -> f64 {
        self.digits as f64 * 10_f64.powi(self.exponent)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    Nanoseconds,
    Microseconds,
    Milliseconds,
    Seconds,
}

impl Unit {
    pub(super) const ALL: [Self; 4] = [Self::Seconds, Self::Milliseconds, Self::Microseconds, Self::Nanoseconds];

    /// Returns the unit in nanoseconds as a power of ten, its suffix in column names, and its name.
    fn parts(self) -> (i32, &'static str, &'static str) {
        match self {
            Self::Nanoseconds => (0, "ns", "nanoseconds"),
            Self::Microseconds => (3, "us", "microseconds"),
            Self::Milliseconds => (6, "ms", "milliseconds"),
            Self::Seconds => (9, "s", "seconds"),
        }
    }

    /// Returns the unit in nanoseconds, as a power of ten.
    fn exponent(self) -> i32 {
        self.parts().0
    }

    pub(super) fn seconds(self) -> f64 {
        10_f64.powi(self.exponent() - 9)
    }

    pub(super) fn symbol(self) -> &'static str {
        self.parts().1
    }

    pub(super) fn of_symbol(symbol: &str) -> Option<Self> {
        match symbol {
            "sec" | "secs" => Some(Self::Seconds),
            "millis" | "msec" => Some(Self::Milliseconds),
            "micros" | "usec" | "µs" | "μs" => Some(Self::Microseconds),
            "nanos" | "nsec" => Some(Self::Nanoseconds),
            _ => Self::ALL.into_iter().find(|unit| [unit.symbol(), unit.parts().2].contains(&symbol)),
        }
    }

    /// Returns the unit in which a number is a time since the Unix epoch between the years 2000 and 2100.
    pub(super) fn of_epoch(value: f64) -> Option<Self> {
        Self::ALL.into_iter().find(|unit| (9.4e8..4.1e9).contains(&(value * unit.seconds())))
    }
}

impl std::fmt::Display for Unit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.parts().2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn milliseconds_keep_every_digit() {
        for (text, expected) in [
            ("0", Some(0)),
            ("2.5", Some(2_500_000)),
            (".5", Some(500_000)),
            ("1800000000123.456789", Some(1_800_000_000_123_456_789)),
            ("0.0000019", Some(1)),
            (" 7 ", Some(7_000_000)),
            ("1e3", Some(1_000_000_000)),
            ("1.723995000040E+12", Some(1_723_995_000_040_000_000)),
            ("", None),
            (".", None),
            ("-1", None),
            ("+1", None),
            ("1,5", None),
            ("nan", None),
            ("1e99", None),
            ("1e-2147483648", None),
            ("9223372036854", None),
            ("99999999999999999999", None),
        ] {
            let found = Number::read(text, DecimalMark::Point).and_then(|number| number.ns(Unit::Milliseconds));
            assert_eq!(found, expected, "{text:?}");
        }
        assert_eq!(
            Number::read("1.723.995,25", DecimalMark::Comma).unwrap().ns(Unit::Seconds),
            Some(1_723_995_250_000_000)
        );
    }

    #[test]
    fn rounded_times_are_noticed() {
        for (text, is_rounded) in [("1.72E+12", true), ("1.723995000040E+12", false), ("0e5", false)] {
            assert_eq!(Number::read(text, DecimalMark::Point).unwrap().is_rounded(), is_rounded, "{text}");
        }
    }

    #[test]
    fn an_epoch_tells_its_unit() {
        let epochs = [(1.7e9, Unit::Seconds), (1.7e12, Unit::Milliseconds), (1.7e15, Unit::Microseconds)];
        for (value, unit) in epochs {
            assert_eq!(Unit::of_epoch(value), Some(unit));
        }
        assert_eq!((Unit::of_epoch(42.0), Unit::of_epoch(1.7e18)), (None, Some(Unit::Nanoseconds)));
    }
}
