//! The ends of the y axis that a user chose.

use crate::{Error, Message, OptionName, Result};

/// In the unit of the axis's labels.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct YLimits {
    pub(crate) min: Option<f64>,
    pub(crate) max: Option<f64>,
}

impl YLimits {
    pub(crate) fn is_set(self) -> bool {
        self != Self::default()
    }

    /// Fails if a limit is set, for a plot that has no single y axis.
    pub(crate) fn refuse(self, reason: &str, hint: impl Into<Message>) -> Result<()> {
        if !self.is_set() {
            return Ok(());
        }
        let option = if self.min.is_some() { OptionName::YMin } else { OptionName::YMax };
        Err(Error::usage(option + format!(" cannot be used, because {reason}\nhint: ") + hint))
    }

    /// Replaces the ends of a linear axis.
    pub(super) fn linear(self, default: (f64, f64)) -> Result<(f64, f64)> {
        self.apply(default, Ok)
    }

    /// Replaces the ends of an axis that shows log10 of its values.
    pub(super) fn logarithmic(self, default: (f64, f64)) -> Result<(f64, f64)> {
        self.apply(default, |limit| {
            if limit > 0.0 { Ok(limit.log10()) } else { Err("the axis is logarithmic\nhint: use a value above 0") }
        })
    }

    /// Replaces the ends of an axis. `position` converts a limit, or says why the axis cannot end there.
    pub(super) fn apply(
        self,
        default: (f64, f64),
        position: impl Fn(f64) -> Result<f64, &'static str>,
    ) -> Result<(f64, f64)> {
        let (mut low, mut high) = default;
        for (option, limit, end) in [(OptionName::YMin, self.min, &mut low), (OptionName::YMax, self.max, &mut high)] {
            if let Some(limit) = limit {
                *end = position(limit).map_err(|problem| Error::invalid_value(option, limit, problem))?;
            }
        }
        if self.is_set() && low >= high {
            let problem = if self.min.is_some() {
                OptionName::YMin + " is above all plotted values\nhint: lower it, or also set " + OptionName::YMax
            } else {
                OptionName::YMax + " is below all plotted values\nhint: raise it, or also set " + OptionName::YMin
            };
            return Err(Error::usage(problem));
        }
        Ok((low, high))
    }
}
