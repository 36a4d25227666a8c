//! Shows values on a linear or a logarithmic axis, whichever way a plot holds them.

use analyze_read::{Error, OptionName, Result};
use clap::ValueEnum;

use super::axis::{Tick, linear_ticks, log_ticks};

/// Stands for log10 of 0.
const LOG_ZERO: f64 = -9.0;

/// The scale that a user chose for an axis.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[allow(missing_docs, reason = "they would only lengthen `--help`")]
pub enum AxisScale {
    Linear,
    Log,
}

/// What is applied to a value before it is placed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Transform {
    Identity,
    /// For logarithms on a linear axis.
    Exp10,
    /// For plain values on a logarithmic axis.
    Log10,
}

impl Transform {
    pub(super) fn apply(self, value: f64) -> f64 {
        match self {
            Self::Identity => value,
            Self::Exp10 => 10_f64.powf(value),
            Self::Log10 => value.log10().max(LOG_ZERO),
        }
    }
}

/// The values that an axis shows.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Domain {
    pub(super) range: (f64, f64),
    pub(super) transform: Transform,
}

impl From<(f64, f64)> for Domain {
    fn from(range: (f64, f64)) -> Self {
        Self { range, transform: Transform::Identity }
    }
}

impl Domain {
    /// Returns the plot's `usual` ticks, unless the user chose the other scale.
    pub(super) fn ticks(self, usual: impl FnOnce((f64, f64)) -> Vec<Tick>) -> Vec<Tick> {
        let [low, high] = [self.range.0, self.range.1].map(|end| self.transform.apply(end));
        let (ticks, inverse) = match self.transform {
            Transform::Identity => return usual(self.range),
            Transform::Exp10 => {
                (linear_ticks((if self.range.0 > LOG_ZERO { low } else { 0.0 }, high), 5), Transform::Log10)
            }
            Transform::Log10 => (log_ticks((low, high)), Transform::Exp10),
        };
        ticks.into_iter().map(|tick| Tick { value: inverse.apply(tick.value), ..tick }).collect()
    }
}

/// What a user chose for one axis.
#[derive(Clone, Copy)]
pub(super) struct AxisOptions {
    /// The lower and the upper end, in the unit of its labels.
    pub(super) limits: [Option<f64>; 2],
    pub(super) scale: Option<AxisScale>,
}

impl AxisOptions {
    /// For values that are log10 of what the axis shows. It is logarithmic by default.
    pub(super) fn for_logarithms(self, default: (f64, f64)) -> Result<Domain> {
        if self.scale != Some(AxisScale::Linear) {
            return Ok(self.limit(default, log_position)?.into());
        }
        let range = self.limit((LOG_ZERO, default.1), |limit| Ok(Transform::Log10.apply(limit)))?;
        Ok(Domain { range, transform: Transform::Exp10 })
    }

    /// For plain values up to `top`. It is linear by default, and otherwise begins below the smallest one above 0.
    pub(super) fn for_values(self, values: impl Iterator<Item = f64>, top: f64) -> Result<Domain> {
        if self.scale != Some(AxisScale::Log) {
            return Ok(self.limit((0.0, top), Ok)?.into());
        }
        let smallest = values.filter(|&value| value > 0.0).fold(top, f64::min);
        let (low, high) = self.limit((smallest.log10() - 0.1, top.log10() + 0.05), log_position)?;
        Ok(Domain { range: (10_f64.powf(low), 10_f64.powf(high)), transform: Transform::Log10 })
    }

    /// Replaces the ends of an axis. `position` converts a limit, or says why the axis cannot end there.
    pub(super) fn limit(
        self,
        (mut low, mut high): (f64, f64),
        position: impl Fn(f64) -> Result<f64, &'static str>,
    ) -> Result<(f64, f64)> {
        use OptionName::{YMax, YMin};
        let [min, max] = self.limits;
        for (option, limit, end) in [(YMin, min, &mut low), (YMax, max, &mut high)] {
            if let Some(limit) = limit {
                *end = position(limit).map_err(|problem| Error::invalid_value(option, limit, problem))?;
            }
        }
        Err(Error::usage(match self.limits {
            [Some(_), Some(_)] if low >= high => YMax + " must be above " + YMin + "\nhint: raise it",
            [Some(_), None] if low >= high => {
                YMin + " is above all plotted values\nhint: lower it, or also set " + YMax
            }
            [None, Some(_)] if low >= high => {
                YMax + " is below all plotted values\nhint: raise it, or also set " + YMin
            }
            _ => return Ok((low, high)),
        }))
    }
}

fn log_position(limit: f64) -> Result<f64, &'static str> {
    if limit > 0.0 { Ok(limit.log10()) } else { Err("the axis is logarithmic\nhint: use a value above 0") }
}
