//! Converts quantities and interpolates between them, with results rounded as a person would type them.

use super::{Dimension, Quantity, Unit};

/// Significant digits of an interpolated value.
const DIGITS: usize = 3;
/// Significant digits that survive arithmetic in `f64`; differences after them are rounding errors.
const EXACT_DIGITS: usize = 12;

/// How values between two others are spaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scale {
    /// At equal distances.
    Linear,
    /// At equal ratios.
    Log,
}

impl Unit {
    /// Returns the smallest difference that has an effect on a run, in the dimension's base unit.
    fn grain(self) -> f64 {
        match self.dimension {
            Dimension::Plain | Dimension::Frequency => 1e-9,
            Dimension::Share => 1e-3,
            // Rounding to whole bytes would turn 2.51KiB into 2.509765625KiB.
            Dimension::Size if self != Self::BYTE => 1e-3,
            Dimension::Time | Dimension::BitRate | Dimension::Size => 1.0,
        }
    }
}

impl Quantity {
    /// Converts it to the unit of the tables: milliseconds, percent, megabits per second.
    #[must_use]
    pub fn in_tables_unit(self) -> Self {
        self.in_unit(match self.unit.dimension {
            Dimension::Plain => Unit::NONE,
            Dimension::Time => Unit::MILLISECOND,
            Dimension::Share => Unit::PERCENT,
            Dimension::BitRate => Unit::MEGABIT_PER_SECOND,
            Dimension::Size => Unit::MEGABYTE,
            Dimension::Frequency => Unit::PER_SECOND,
        })
    }

    /// Converts it to the unit of another quantity; `None` if their dimensions differ. 0 needs no unit.
    pub fn in_unit_of(self, other: Self) -> Option<Self> {
        let is_bare_zero = self.is_zero() && self.is_bare();
        (is_bare_zero || self.unit.dimension == other.unit.dimension).then(|| self.in_unit(other.unit))
    }

    fn in_unit(self, unit: Unit) -> Self {
        if unit.factor == self.unit.factor {
            return Self { unit, ..self };
        }
        Self { number: significant(self.size() / unit.factor, EXACT_DIGITS), unit, ..self }
    }

    /// Interpolates between this quantity and `to`; `share` is from 0 to 1. The result has this quantity's unit and
    /// three digits, and is whole between whole numbers without a unit. `None` if the dimensions differ.
    pub fn towards(self, to: Self, share: f64, scale: Scale) -> Option<Self> {
        let to = to.in_unit_of(self)?;
        let number = match scale {
            Scale::Linear => self.number + (to.number - self.number) * share,
            Scale::Log => (self.number.ln() + (to.number.ln() - self.number.ln()) * share).exp(),
        };
        Some(Self { number, is_whole: self.is_whole && to.is_whole, ..self }.rounded())
    }

    fn rounded(self) -> Self {
        let grain = if self.is_whole { 1.0 } else { self.unit.grain() };
        let size = significant(self.number, DIGITS) * self.unit.factor;
        let number = significant((size / grain).round() * grain / self.unit.factor, EXACT_DIGITS);
        Self { number, ..self }
    }
}

fn significant(number: f64, digits: usize) -> f64 {
    format!("{number:.*e}", digits - 1).parse().expect("a number as it was just written")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quantity(text: &str) -> Quantity {
        Quantity::parse_non_negative(text).unwrap_or_else(|| panic!("{text} is a quantity"))
    }

    #[test]
    fn quantities_come_back_as_they_were_typed() {
        for text in ["1ms", "0.5%", "250us", "10", "2.5", "100mbit", "1.5s", "2m", "0"] {
            assert_eq!(quantity(text).to_string(), text);
        }
        for text in ["", "ms", "-1ms", "1..5s", "infs", "10parsec", "etcd1", "20 %x"] {
            assert_eq!(Quantity::parse_non_negative(text), None, "{text}");
        }
    }

    #[test]
    fn one_unit_is_another_one_where_both_are_of_one_dimension() {
        let cases = [
            ("1s", "1ms", Some("1000ms")),
            ("0", "5%", Some("0%")),
            ("3kbit", "1mbit", Some("0.003mbit")),
            ("5%", "1ms", None),
        ];
        for (text, other, expected) in cases {
            let converted = quantity(text).in_unit_of(quantity(other)).map(|quantity| quantity.to_string());
            assert_eq!(converted.as_deref(), expected, "{text} as {other}");
        }
        assert_eq!(quantity("1.3s").in_tables_unit().to_string(), "1300ms");
        assert_eq!(quantity("800Kbit").in_tables_unit().to_string(), "0.8mbit");
    }

    #[test]
    fn what_lies_between_has_three_digits() {
        let between = |from: &str, to: &str, share, scale| {
            quantity(from).towards(quantity(to), share, scale).map(|q| q.to_string())
        };
        let check = |from, to, share, scale, expected: &str| {
            assert_eq!(between(from, to, share, scale).as_deref(), Some(expected))
        };
        check("1ms", "100ms", 0.2, Scale::Log, "2.51ms");
        check("1ms", "1s", 0.5, Scale::Log, "31.6ms");
        check("2ms", "80ms", 0.5, Scale::Linear, "41ms");
        check("1KiB", "100KiB", 0.2, Scale::Log, "2.51KiB");
        check("1m30s", "2m", 0.5, Scale::Linear, "105s");
        check("0%", "5%", 0.5, Scale::Linear, "2.5%");
        // No fractions of quantities that must be whole, or below the clock's resolution.
        check("1", "64", 0.5, Scale::Log, "8");
        check("1", "10", 0.5, Scale::Log, "3");
        check("1us", "4us", 0.5, Scale::Linear, "3us");
        check("0.001ms", "0.004ms", 0.4, Scale::Linear, "0.002ms");
        assert_eq!(between("1ms", "5%", 0.5, Scale::Linear), None);
    }
}
