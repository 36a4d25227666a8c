//! The types of options that are times, sizes and percentages, which [`run_folder::units`] parses.

use std::fmt;
use std::str::FromStr;

use run_folder::spec::ms_as_typed;
use run_folder::units::{self, Amount, Unit};

use crate::error::Error;

/// A time in microseconds, written with a unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Micros(pub u64);

impl FromStr for Micros {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(Self(Amount::from(text).time_us()?))
    }
}

/// A time in milliseconds, written with a unit or as a bare number of seconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Millis(pub u64);

impl FromStr for Millis {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(Self(Amount::from(text).time_or_seconds_us()?.div_ceil(1000)))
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
        Ok(Self(Amount::from(text).percent()?))
    }
}

/// A size in bytes, written with a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size(pub u64);

impl FromStr for Size {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(Self(Amount::from(text).bytes()?))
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
