//! Checks the times, sizes, rates and percentages of options, which [`run_folder::units`] parses, and formats them.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;
use run_folder::spec::ms_as_typed;
use run_folder::units::{self, Quantity, Unit};

use crate::error::Error;

/// A day is longer than any useful time, and keeps sums in nanoseconds far from overflow.
pub const TIME_MS_MAX: u64 = 86_400_000;

/// What an option takes.
struct Expected {
    /// The unit of the result.
    unit: Unit,
    description: &'static str,
    /// The units that are suggested for a bare number.
    suggestions: &'static [&'static str],
}

const TIME: Expected = Expected {
    unit: Unit::MICROSECOND,
    description: "a duration such as 100ms, 1.5s or 1m30s",
    suggestions: &["ms", "s"],
};
const PERCENTAGE: Expected =
    Expected { unit: Unit::PERCENT, description: "a percentage such as 20%", suggestions: &["%"] };
const BIT_RATE: Expected = Expected {
    unit: Unit::BIT_PER_SECOND,
    description: "a rate such as 500kbit or 1mbit",
    suggestions: &["kbit", "mbit"],
};
const SIZE: Expected =
    Expected { unit: Unit::BYTE, description: "a size such as 100MB or 2GiB", suggestions: &["MB", "GB"] };

/// A value whose dimension is not known yet: `--value` is a time, a share or a rate, depending on `--fault`.
#[derive(Debug, Clone, PartialEq)]
pub struct Amount {
    text: String,
    /// `None` unless the text is a single quantity.
    quantity: Option<Quantity>,
}

impl From<&str> for Amount {
    fn from(text: &str) -> Self {
        Self { text: text.to_owned(), quantity: text.parse().ok() }
    }
}

impl From<Quantity> for Amount {
    fn from(quantity: Quantity) -> Self {
        Self { text: quantity.to_string(), quantity: Some(quantity) }
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Amount {
    /// Returns it as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether it is 0, with any unit.
    pub fn is_zero(&self) -> bool {
        self.quantity.is_some_and(Quantity::is_zero)
    }

    /// Returns it as a time in microseconds.
    pub fn time_us(&self) -> Result<u64, Error> {
        self.check_time(self.number(&TIME)?)
    }

    /// Returns it as a percentage.
    pub fn percent(&self) -> Result<f64, Error> {
        let percent = self.number(&PERCENTAGE)?;
        if !(0.0..=100.0).contains(&percent) {
            return Err(Error::new(format!("{self} is not between 0% and 100%")));
        }
        Ok(percent)
    }

    /// Returns it as a rate in bits per second.
    pub fn bit_per_s(&self) -> Result<u64, Error> {
        let rate = self.number(&BIT_RATE)?.round();
        // From the speed of a slow modem to more than any link here.
        if !(1e3..=1e12).contains(&rate) {
            return Err(Error::new(format!("{self} is not between 1kbit and 1000gbit")));
        }
        Ok(rate as u64)
    }

    /// Returns the number in the expected unit. Only 0 may lack a unit.
    fn number(&self, expected: &Expected) -> Result<f64, Error> {
        let text = &self.text;
        let number = match self.quantity {
            Some(quantity) if quantity.is_bare() && quantity.is_zero() => Some(0.0),
            Some(quantity) if quantity.is_bare() => {
                let with_unit = expected.suggestions.iter().map(|unit| format!("{text}{unit}")).join(" or ");
                return Err(Error::new(format!("{text:?} has no unit")).hint(format!("use {with_unit}")));
            }
            quantity => quantity.and_then(|quantity| quantity.number_in(expected.unit)),
        };
        number.ok_or_else(|| Error::new(format!("{text:?} is not {}", expected.description)))
    }

    fn check_time(&self, time_us: f64) -> Result<u64, Error> {
        if !(0.0..=TIME_MS_MAX as f64 * 1e3).contains(&time_us) {
            return Err(Error::new(format!("{:?} is not between 0 and 24 hours", self.text)));
        }
        if time_us != 0.0 && time_us.round() == 0.0 {
            return Err(Error::new(format!("{:?} is below the minimum of 1 microsecond", self.text)));
        }
        Ok(time_us.round() as u64)
    }
}

/// A time in microseconds, written with a unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Micros(pub u64);

impl FromStr for Micros {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Amount::from(text).time_us().map(Self)
    }
}

/// A time in milliseconds, written with a unit or as a bare number of seconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Millis(pub u64);

impl FromStr for Millis {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let amount = Amount::from(text);
        let time_us = match amount.quantity {
            Some(seconds) if seconds.is_bare() => amount.check_time(seconds.number() * 1e6)?,
            _ => amount.time_us()?,
        };
        Ok(Self(time_us.div_ceil(1000)))
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&ms_as_typed(self.0))
    }
}

/// A percentage from 0 to 100, written as in `20%`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Percent(pub f64);

impl FromStr for Percent {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Amount::from(text).percent().map(Self)
    }
}

/// A size in bytes, written with a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size(pub u64);

impl FromStr for Size {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(Self(Amount::from(text).number(&SIZE)?.round() as u64))
    }
}

/// The size of a key or a value, written with a unit or as a bare number of bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ByteCount(pub u32);

impl FromStr for ByteCount {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let is_fraction = units::parse_in(text, Unit::NONE).is_ok_and(|bytes| bytes.fract() != 0.0);
        match units::parse_in(text, Unit::BYTE) {
            Ok(bytes) if bytes > f64::from(u32::MAX) => Err(Error::new("the size is too large for an etcd request")),
            Ok(bytes) if bytes >= 0.0 && !is_fraction => Ok(Self(bytes.round() as u32)),
            _ => Err(Error::new("expected a number of bytes, or a size such as 1kB or 2MiB")),
        }
    }
}

/// Formats a duration, as in `9 min 20 s`.
pub fn in_words(seconds: u64) -> String {
    let (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86_400);
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{minutes} min {} s", seconds % 60),
        3600..86_400 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{days} d {} h", hours % 24),
    }
}

/// Returns a number of bytes as people say it, as in `33.6 MB`.
pub fn bytes_in_words(bytes: u64) -> String {
    match bytes as f64 {
        bytes if bytes < 1e9 => format!("{:.1} MB", bytes / 1e6),
        bytes => format!("{:.1} GB", bytes / 1e9),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times() {
        let cases = [
            ("0", 0),
            ("0ms", 0),
            ("100ms", 100_000),
            ("1.5s", 1_500_000),
            ("250us", 250),
            ("2m", 120_000_000),
            ("1h", 3_600_000_000),
        ];
        for (text, us) in cases {
            assert_eq!(text.parse(), Ok(Micros(us)), "{text}");
        }
        for text in ["", "100", "ms", "-5ms", "1..5s", "100lightyears", "9999999s", "infs", "NaNs"] {
            assert!(text.parse::<Micros>().is_err(), "{text}");
        }
    }

    #[test]
    fn bare_seconds() {
        for (text, ms) in [("0", 0), ("60", 60_000), ("2.5", 2_500), ("500ms", 500), ("1m", 60_000), ("1m30s", 90_000)]
        {
            assert_eq!(text.parse(), Ok(Millis(ms)), "{text}");
        }
        assert!("sixty".parse::<Millis>().is_err());
        assert!("".parse::<Millis>().is_err());
    }

    #[test]
    fn byte_counts() {
        for (text, bytes) in [("0", 0), ("+256", 256), ("1KB", 1000), ("1.5MiB", 1_572_864), ("2.51KiB", 2570)] {
            assert_eq!(text.parse(), Ok(ByteCount(bytes)), "{text}");
        }
        for text in ["", "1.5", "-1", "5GB", "1m", "large"] {
            assert!(text.parse::<ByteCount>().is_err(), "{text}");
        }
    }

    #[test]
    fn times_in_words() {
        let shown: Vec<_> = [0, 59, 560, 3_660, 700_000].map(in_words).into();
        assert_eq!(shown, ["0 s", "59 s", "9 min 20 s", "1 h 1 min", "8 d 2 h"]);
    }

    #[test]
    fn percentages() {
        for (text, value) in [("0", 0.0), ("0%", 0.0), ("20%", 20.0), ("0.5%", 0.5), ("100%", 100.0)] {
            assert_eq!(text.parse(), Ok(Percent(value)), "{text}");
        }
        for text in ["120%", "20", "-1%", "%", "ten%", "20ms"] {
            assert!(text.parse::<Percent>().is_err(), "{text}");
        }
    }
}
