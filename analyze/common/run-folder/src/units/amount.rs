//! Checks that a value is a time, a percentage, a rate or a size, and within its limits.

use std::fmt;

use super::{Quantity, Unit};

/// Why a value is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", crate::message::with_hints(message, hint))]
pub struct ValueError {
    /// The cause, without the option's name.
    pub message: String,
    /// A next step.
    pub hint: Option<String>,
}

impl ValueError {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), hint: None }
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }
}

/// A day is longer than any useful time, and keeps sums in nanoseconds far from overflow.
pub const TIME_MS_MAX: u64 = 86_400_000;

/// What an option takes.
struct Expected {
    /// The unit of the result.
    unit: Unit,
    /// The unit of a bare number, where one is allowed.
    usual_unit: Unit,
    description: &'static str,
    /// The units that are suggested for a bare number.
    suggestions: &'static [&'static str],
}

const TIME: Expected = Expected {
    unit: Unit::MICROSECOND,
    usual_unit: Unit::MILLISECOND,
    description: "a duration such as 100ms, 1.5s or 1m30s",
    suggestions: &["ms", "s"],
};
const PERCENTAGE: Expected = Expected {
    unit: Unit::PERCENT,
    usual_unit: Unit::PERCENT,
    description: "a percentage such as 20%",
    suggestions: &["%"],
};
const BIT_RATE: Expected = Expected {
    unit: Unit::BIT_PER_SECOND,
    usual_unit: Unit::BIT_PER_SECOND,
    description: "a rate such as 500kbit or 1mbit",
    suggestions: &["kbit", "mbit"],
};
const SIZE: Expected = Expected {
    unit: Unit::BYTE,
    usual_unit: Unit::BYTE,
    description: "a size such as 100MB or 2GiB",
    suggestions: &["MB", "GB"],
};

/// A value whose dimension is not known yet: `--value` is a time, a share or a rate, depending on `--fault`.
#[derive(Debug, Clone, PartialEq)]
pub struct Amount {
    text: String,
    /// `None` unless the text is a single quantity.
    quantity: Option<Quantity>,
    allows_bare: bool,
}

impl From<&str> for Amount {
    fn from(text: &str) -> Self {
        Self { text: text.to_owned(), quantity: text.parse().ok(), allows_bare: false }
    }
}

impl From<Quantity> for Amount {
    fn from(quantity: Quantity) -> Self {
        Self { text: quantity.to_string(), quantity: Some(quantity), allows_bare: false }
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Amount {
    /// Lets a number without a unit mean milliseconds, percent or bits per second.
    pub fn with_usual_unit(self) -> Self {
        Self { allows_bare: true, ..self }
    }

    /// Returns the parts between its commas.
    pub(crate) fn parts(&self) -> Vec<Self> {
        self.text.split(',').map(|part| Self { allows_bare: self.allows_bare, ..part.trim().into() }).collect()
    }

    /// Returns it as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether it is 0, with any unit.
    pub fn is_zero(&self) -> bool {
        self.quantity.is_some_and(Quantity::is_zero)
    }

    /// Returns it as a time in microseconds.
    pub fn time_us(&self) -> Result<u64, ValueError> {
        self.check_time(self.number(&TIME)?)
    }

    /// As [`Self::time_us`], but a number without a unit means seconds.
    pub fn time_or_seconds_us(&self) -> Result<u64, ValueError> {
        match self.quantity {
            Some(seconds) if seconds.is_bare() => self.check_time(seconds.number() * 1e6),
            _ => self.time_us(),
        }
    }

    /// Returns it as a percentage.
    pub fn percent(&self) -> Result<f64, ValueError> {
        let percent = self.number(&PERCENTAGE)?;
        if !(0.0..=100.0).contains(&percent) {
            return Err(ValueError::new(format!("{self} is not between 0% and 100%")));
        }
        Ok(percent)
    }

    /// Returns it as a rate in bits per second.
    pub fn bit_per_s(&self) -> Result<u64, ValueError> {
        let rate = self.number(&BIT_RATE)?.round();
        if rate < 1.0 {
            return Err(ValueError::new(format!("{self} is below 1bit")));
        }
        Ok(rate as u64)
    }

    /// Returns it as a size in bytes.
    pub fn bytes(&self) -> Result<u64, ValueError> {
        Ok(self.number(&SIZE)?.round() as u64)
    }

    /// Returns the number in the expected unit.
    fn number(&self, expected: &Expected) -> Result<f64, ValueError> {
        let text = &self.text;
        let number = match self.quantity {
            Some(quantity) if quantity.is_bare() && (quantity.is_zero() || self.allows_bare) => {
                Quantity { unit: expected.usual_unit, ..quantity }.number_in(expected.unit)
            }
            Some(quantity) if quantity.is_bare() => {
                let with_unit: Vec<_> = expected.suggestions.iter().map(|unit| format!("{text}{unit}")).collect();
                return Err(
                    ValueError::new(format!("{text:?} has no unit")).hint(format!("use {}", with_unit.join(" or ")))
                );
            }
            quantity => quantity.and_then(|quantity| quantity.number_in(expected.unit)),
        };
        number.ok_or_else(|| ValueError::new(format!("{text:?} is not {}", expected.description)))
    }

    fn check_time(&self, time_us: f64) -> Result<u64, ValueError> {
        if !(0.0..=TIME_MS_MAX as f64 * 1e3).contains(&time_us) {
            return Err(ValueError::new(format!("{:?} is not between 0 and 24 hours", self.text)));
        }
        if time_us != 0.0 && time_us.round() == 0.0 {
            return Err(ValueError::new(format!("{:?} is below the minimum of 1 microsecond", self.text)));
        }
        Ok(time_us.round() as u64)
    }
}
