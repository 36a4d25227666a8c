//! Parses quantities such as `1m30s`, `20%` and `8Gi`, for the options, plans and rules of both programs.

mod amount;
mod interpolate;
#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;

pub use amount::{Amount, TIME_MS_MAX, ValueError};
pub use interpolate::Scale;

/// What a unit measures. Conversions stay within one dimension.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dimension {
    Plain,
    Time,
    Share,
    BitRate,
    Size,
    Frequency,
}

/// A unit of measurement.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Unit {
    name: &'static str,
    dimension: Dimension,
    /// Its size in the dimension's base unit.
    factor: f64,
}

const KIBI: f64 = 1024.0;

const UNITS: &[Unit] = &[
    Unit::NONE,
    Unit::new("ns", Dimension::Time, 1e-3),
    Unit::MICROSECOND,
    // The micro sign and the Greek letter look the same.
    Unit::new("\u{b5}s", Dimension::Time, 1.0),
    Unit::new("\u{3bc}s", Dimension::Time, 1.0),
    Unit::MILLISECOND,
    Unit::SECOND,
    Unit::new("sec", Dimension::Time, 1e6),
    Unit::new("m", Dimension::Time, 60e6),
    Unit::new("min", Dimension::Time, 60e6),
    Unit::HOUR,
    Unit::PERCENT,
    Unit::BIT_PER_SECOND,
    Unit::new("kbit", Dimension::BitRate, 1e3),
    Unit::MEGABIT_PER_SECOND,
    Unit::new("gbit", Dimension::BitRate, 1e9),
    Unit::BYTE,
    Unit::new("k", Dimension::Size, 1e3),
    Unit::new("kB", Dimension::Size, 1e3),
    Unit::new("M", Dimension::Size, 1e6),
    Unit::MEGABYTE,
    Unit::new("G", Dimension::Size, 1e9),
    Unit::new("GB", Dimension::Size, 1e9),
    Unit::new("Ki", Dimension::Size, KIBI),
    Unit::new("KiB", Dimension::Size, KIBI),
    Unit::new("Mi", Dimension::Size, KIBI * KIBI),
    Unit::new("MiB", Dimension::Size, KIBI * KIBI),
    Unit::new("Gi", Dimension::Size, KIBI * KIBI * KIBI),
    Unit::new("GiB", Dimension::Size, KIBI * KIBI * KIBI),
    Unit::PER_SECOND,
    Unit::new("ops/s", Dimension::Frequency, 1.0),
];

impl Unit {
    /// The unit of a bare number.
    pub const NONE: Self = Self::new("", Dimension::Plain, 1.0);
    /// `us`.
    pub const MICROSECOND: Self = Self::new("us", Dimension::Time, 1.0);
    /// `ms`.
    pub const MILLISECOND: Self = Self::new("ms", Dimension::Time, 1e3);
    /// `s`.
    pub const SECOND: Self = Self::new("s", Dimension::Time, 1e6);
    /// `h`.
    pub const HOUR: Self = Self::new("h", Dimension::Time, 3600e6);
    /// `%`.
    pub const PERCENT: Self = Self::new("%", Dimension::Share, 1.0);
    /// A share of which 1 is 100%. It cannot be typed.
    pub const FRACTION: Self = Self::new("", Dimension::Share, 100.0);
    /// `bit`.
    pub const BIT_PER_SECOND: Self = Self::new("bit", Dimension::BitRate, 1.0);
    const MEGABIT_PER_SECOND: Self = Self::new("mbit", Dimension::BitRate, 1e6);
    /// `B`.
    pub const BYTE: Self = Self::new("B", Dimension::Size, 1.0);
    const MEGABYTE: Self = Self::new("MB", Dimension::Size, 1e6);
    /// `/s`.
    pub const PER_SECOND: Self = Self::new("/s", Dimension::Frequency, 1.0);

    const fn new(name: &'static str, dimension: Dimension, factor: f64) -> Self {
        Self { name, dimension, factor }
    }

    /// Returns it as it is typed.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// Whether both are names of one unit, as `s` and `sec` are.
    pub fn equals(self, other: Self) -> bool {
        (self.dimension, self.factor) == (other.dimension, other.factor)
    }

    /// Looks a unit up. Sizes and bit rates may have any case, but an exact match wins: `m` is a minute.
    fn find(name: &str) -> Option<Self> {
        let mut caseless = UNITS.iter().filter(|unit| matches!(unit.dimension, Dimension::Size | Dimension::BitRate));
        let exact = UNITS.iter().find(|unit| unit.name == name);
        exact.or_else(|| caseless.find(|unit| unit.name.eq_ignore_ascii_case(name))).copied()
    }
}

/// Why a text is not a quantity of the expected kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// The text does not start with a number.
    #[error("expected a number")]
    MissingNumber,
    /// The digits and signs do not form a finite number.
    #[error("{0:?} is not a number")]
    InvalidNumber(String),
    /// The unit is unknown, or measures something else.
    #[error("the unit {0:?} is not valid here")]
    InvalidUnit(String),
}

/// Parses a quantity and returns it in `unit`, which is also the unit of a bare number.
pub fn parse_in(text: &str, unit: Unit) -> Result<f64, ParseError> {
    let quantity: Quantity = text.parse()?;
    if quantity.is_bare() {
        return Ok(quantity.number);
    }
    quantity.number_in(unit).ok_or_else(|| ParseError::InvalidUnit(quantity.unit.name.to_owned()))
}

/// Formats a size in the unit that gives the shortest exact number, which is how it was probably typed: `4 KiB`, `1.5 MB`.
pub fn bytes_as_typed(bytes: f64) -> String {
    let units = UNITS.iter().filter(|unit| unit.name.ends_with('B') && (unit.factor <= bytes || **unit == Unit::BYTE));
    let spellings = units.map(|unit| ((bytes / unit.factor).to_string(), unit.name));
    let (number, unit) = spellings.min_by_key(|(number, _)| number.len()).expect("bytes are a unit");
    format!("{number} {unit}")
}

/// A finite number with its unit, as in `4.2ms`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Quantity {
    number: f64,
    unit: Unit,
    /// Whether it was typed as an integer without a unit.
    is_whole: bool,
}

impl FromStr for Quantity {
    type Err = ParseError;

    /// Parses a number with an optional unit, or a time in several falling units: `1m30s` is `90s`.
    fn from_str(text: &str) -> Result<Self, ParseError> {
        let (mut total, mut rest) = parse_term(text.trim())?;
        while !rest.is_empty() {
            let (term, after) = parse_term(rest)?;
            let are_times = total.unit.dimension == Dimension::Time && term.unit.dimension == Dimension::Time;
            if !are_times || term.unit.factor >= total.unit.factor {
                return Err(ParseError::InvalidUnit(format!("{}{rest}", total.unit.name)));
            }
            // A sign applies to the whole time.
            let number = total.size() / term.unit.factor + term.number.copysign(total.number);
            total = Self { number, ..term };
            rest = after;
        }
        if !total.size().is_finite() {
            return Err(ParseError::InvalidNumber(text.to_owned()));
        }
        Ok(total)
    }
}

/// Parses a number and its unit, and returns the text after them.
fn parse_term(text: &str) -> Result<(Quantity, &str), ParseError> {
    let (digits, rest) = text.split_at(number_length(text));
    if digits.is_empty() {
        return Err(ParseError::MissingNumber);
    }
    let number = digits.parse().map_err(|_| ParseError::InvalidNumber(digits.to_owned()))?;
    let (name, rest) = rest.split_at(rest.find(|c: char| c.is_ascii_digit() || c == '.').unwrap_or(rest.len()));
    let unit = Unit::find(name.trim()).ok_or_else(|| ParseError::InvalidUnit(name.trim().to_owned()))?;
    let is_whole = unit == Unit::NONE && !digits.contains(['.', 'e', 'E']);
    Ok((Quantity { number, unit, is_whole }, rest))
}

/// Returns the length of the number at the start of a text, with its exponent. No unit starts with `e`.
fn number_length(text: &str) -> usize {
    if text.starts_with(['e', 'E']) {
        return 0;
    }
    text.find(|c: char| !(c.is_ascii_digit() || "+-.eE".contains(c))).unwrap_or(text.len())
}

impl Quantity {
    /// Parses a quantity; `None` if it is invalid or negative.
    pub fn parse_non_negative(text: &str) -> Option<Self> {
        text.parse().ok().filter(|quantity: &Self| quantity.number >= 0.0)
    }

    /// Whether it is zero.
    pub fn is_zero(self) -> bool {
        self.number == 0.0
    }

    /// Whether it has no unit.
    pub fn is_bare(self) -> bool {
        self.unit == Unit::NONE
    }

    /// Returns its size, comparable among quantities of one dimension.
    pub fn size(self) -> f64 {
        self.number * self.unit.factor
    }

    /// Returns the unit that it was typed with.
    pub fn unit(self) -> Unit {
        self.unit
    }

    /// Returns the number in its own unit.
    pub fn number(self) -> f64 {
        self.number
    }

    /// Returns the number in another unit; `None` if the dimensions differ.
    pub fn number_in(self, unit: Unit) -> Option<f64> {
        // Multiplying and dividing by the same factor could change the last digit.
        let number = if unit.factor == self.unit.factor { self.number } else { self.size() / unit.factor };
        (unit.dimension == self.unit.dimension).then_some(number)
    }
}

impl fmt::Display for Quantity {
    /// Formats it as it is typed on the command line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.number, self.unit.name)
    }
}
