//! Checks the times, sizes, rates and percentages of options, which [`run_folder::units`] parses, and formats them.

use run_folder::units::{self, Quantity, Unit};

use crate::system::error::{Error, Result};

/// What an option takes.
struct Expected {
    /// The unit of the result.
    unit: Unit,
    description: &'static str,
    /// The units that are suggested for a bare number.
    suggestions: &'static [&'static str],
}

const TIME: Expected =
    Expected { unit: Unit::MICROSECOND, description: "a time such as 100ms, 1.5s or 1m30s", suggestions: &["ms", "s"] };
const PERCENTAGE: Expected =
    Expected { unit: Unit::PERCENT, description: "a percentage such as 20%", suggestions: &["%"] };
const BIT_RATE: Expected = Expected {
    unit: Unit::BIT_PER_SECOND,
    description: "a rate such as 500kbit or 1mbit",
    suggestions: &["kbit", "mbit"],
};
const SIZE: Expected =
    Expected { unit: Unit::BYTE, description: "a size such as 100MB or 2GiB", suggestions: &["MB", "GB"] };

/// Parses a quantity that needs a unit, unless it is 0.
fn parse_with_unit(what: &str, text: &str, expected: &Expected) -> Result<f64> {
    let number = match text.parse::<Quantity>() {
        Ok(quantity) if quantity.is_bare() && quantity.is_zero() => Some(0.0),
        Ok(quantity) if quantity.is_bare() => {
            let with_unit: Vec<_> = expected.suggestions.iter().map(|unit| format!("{text}{unit}")).collect();
            return Err(Error::usage(format!("{what}: {text:?} has no unit; write {}", with_unit.join(" or "))));
        }
        Ok(quantity) => quantity.number_in(expected.unit),
        Err(_) => None,
    };
    number.ok_or_else(|| Error::usage(format!("{what}: {text:?} is not {}", expected.description)))
}

/// Parses a time with a unit into microseconds. `what` is named in errors.
pub fn time_us(what: &str, text: &str) -> Result<u64> {
    let time_us = parse_with_unit(what, text, &TIME)?;
    // A day is longer than any useful time, and keeps sums in nanoseconds far from overflow.
    if !(0.0..=86_400e6).contains(&time_us) {
        return Err(Error::usage(format!("{what}: {text:?} is not between 0 and 24 hours")));
    }
    if time_us != 0.0 && time_us.round() == 0.0 {
        return Err(Error::usage(format!("{what}: {text:?} is less than a microsecond")));
    }
    Ok(time_us.round() as u64)
}

/// Parses a time into milliseconds; a number without a unit means seconds.
pub fn seconds_ms(what: &str, text: &str) -> Result<u64> {
    let bare = Quantity::parse_non_negative(text).is_some_and(Quantity::is_bare);
    let time_us = if bare { time_us(what, &format!("{text}s"))? } else { time_us(what, text)? };
    Ok(time_us.div_ceil(1000))
}

/// Parses a rate with a unit (`bit`, `kbit`, `mbit`, `gbit`, powers of ten) into bits per second.
pub fn bit_per_s(what: &str, text: &str) -> Result<u64> {
    let rate = parse_with_unit(what, text, &BIT_RATE)?.round();
    // From the speed of a slow modem to more than any link here.
    if !(1e3..=1e12).contains(&rate) {
        return Err(Error::usage(format!("{what}: {text} is not between 1kbit and 1000gbit")));
    }
    Ok(rate as u64)
}

/// Parses a size with a unit into bytes.
pub fn bytes(what: &str, text: &str) -> Result<u64> {
    Ok(parse_with_unit(what, text, &SIZE)?.round() as u64)
}

/// Parses the size of a key or a value for clap; a bare number is bytes.
pub fn byte_count(text: &str) -> std::result::Result<u32, &'static str> {
    let is_fraction = units::parse_in(text, Unit::NONE).is_ok_and(|bytes| bytes.fract() != 0.0);
    match units::parse_in(text, Unit::BYTE) {
        Ok(bytes) if bytes > f64::from(u32::MAX) => Err("too large for a request"),
        Ok(bytes) if bytes >= 0.0 && !is_fraction => Ok(bytes.round() as u32),
        _ => Err("expected a number of bytes, or a size such as 1kB or 2MiB"),
    }
}

/// Parses a percentage such as `20%`.
pub fn percent(what: &str, text: &str) -> Result<f64> {
    let percent = parse_with_unit(what, text, &PERCENTAGE)?;
    if !(0.0..=100.0).contains(&percent) {
        return Err(Error::usage(format!("{what}: {text} is not between 0% and 100%")));
    }
    Ok(percent)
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
            assert_eq!(time_us("value", text).unwrap(), us, "{text}");
        }
        for text in ["", "100", "ms", "-5ms", "1..5s", "100lightyears", "9999999s", "infs", "NaNs"] {
            let message = time_us("value", text).expect_err(text).to_string();
            assert!(message.starts_with("value: "), "{message}");
        }
    }

    #[test]
    fn bare_seconds() {
        for (text, ms) in [("0", 0), ("60", 60_000), ("2.5", 2_500), ("500ms", 500), ("1m", 60_000), ("1m30s", 90_000)]
        {
            assert_eq!(seconds_ms("duration", text).unwrap(), ms, "{text}");
        }
        assert!(seconds_ms("duration", "sixty").is_err());
        assert!(seconds_ms("duration", "").is_err());
    }

    #[test]
    fn byte_counts() {
        for (text, bytes) in [("0", 0), ("+256", 256), ("1KB", 1000), ("1.5MiB", 1_572_864), ("2.51KiB", 2570)] {
            assert_eq!(byte_count(text), Ok(bytes), "{text}");
        }
        for text in ["", "1.5", "-1", "5GB", "1m", "large"] {
            assert!(byte_count(text).is_err(), "{text}");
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
            assert_eq!(percent("value", text).unwrap(), value, "{text}");
        }
        for text in ["120%", "20", "-1%", "%", "ten%", "20ms"] {
            assert!(percent("value", text).is_err(), "{text}");
        }
    }
}
