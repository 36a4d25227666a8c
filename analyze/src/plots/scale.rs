//! Shows values on a linear or a logarithmic axis, whichever way a plot holds them.

use clap::ValueEnum;

use super::YLimits;
use super::axis::{Tick, linear_ticks, log_ticks};
use crate::Result;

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
    /// For values that are log10 of what the axis shows. It is logarithmic by default.
    pub(super) fn for_logarithms(default: (f64, f64), limits: YLimits, scale: Option<AxisScale>) -> Result<Self> {
        if scale != Some(AxisScale::Linear) {
            return Ok(limits.logarithmic(default)?.into());
        }
        let range = limits.apply((LOG_ZERO, default.1), |limit| Ok(Transform::Log10.apply(limit)))?;
        Ok(Self { range, transform: Transform::Exp10 })
    }

    /// For plain values up to `top`. It is linear by default, and otherwise begins below the smallest one above 0.
    pub(super) fn for_values(
        values: impl Iterator<Item = f64>,
        top: f64,
        limits: YLimits,
        scale: Option<AxisScale>,
    ) -> Result<Self> {
        if scale != Some(AxisScale::Log) {
            return Ok(limits.linear((0.0, top))?.into());
        }
        let smallest = values.filter(|&value| value > 0.0).fold(top, f64::min);
        let (low, high) = limits.logarithmic((smallest.log10() - 0.1, top.log10() + 0.05))?;
        Ok(Self { range: (10_f64.powf(low), 10_f64.powf(high)), transform: Transform::Log10 })
    }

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
