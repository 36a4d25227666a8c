//! What gates need to compare the value of repeats with a limit.

use super::{Finding, IntervalKind, Level, Reference, Scale, measure};
use crate::observe::{Observation, Observations, Quantity, Unit};

/// The ends of a 95 % confidence interval in the quantity's unit, and which variation it covers.
type LevelInterval = ((f64, f64), IntervalKind);

impl Finding {
    /// Pools the observations of repeats, without judging them.
    pub fn without_reference(quantity: Quantity, runs: impl Iterator<Item = Observation>) -> Self {
        let runs: Vec<_> = runs.map(|run| Observations::with_only(quantity, run)).collect();
        let no_reference = Reference::Independent(&[]);
        let no_noise_floor = None;
        measure(quantity, &runs, no_reference, no_noise_floor)
    }

    /// Returns the interval that a gate compares with a limit, if the runs give one.
    pub fn level_interval(&self) -> Option<LevelInterval> {
        let level = self.level.as_ref()?;
        match &self.reference {
            None => self.interval_for_absolute_limit(level),
            Some(reference) => self.interval_for_relative_limit(level, reference),
        }
    }

    /// For a rule such as `p99 < 50ms`: the interval of the repeats' value. A single run has none.
    fn interval_for_absolute_limit(&self, level: &Level) -> Option<LevelInterval> {
        // Latencies and throughputs vary by factors; shares and counts vary by amounts, and may be 0.
        let scale = if self.quantity.is_ratio() { Scale::Logarithm } else { Scale::Linear };
        let test = level.pooled(scale)?.test()?;
        let max = if self.quantity.unit() == Unit::Share { 1.0 } else { f64::INFINITY };
        let interval = (scale.invert(test.low).max(0.0), scale.invert(test.high).min(max));
        Some((interval, IntervalKind::BetweenRun))
    }

    /// For a rule such as `p99 < 3 * before`: the interval of the ratio to the reference, multiplied by that reference.
    fn interval_for_relative_limit(&self, level: &Level, reference: &Level) -> Option<LevelInterval> {
        // The interval of several runs is that of their geometric mean. Shares and counts are pooled otherwise, so it
        // would not belong to their value.
        if !self.quantity.is_ratio() && level.runs() > 1 {
            return None;
        }
        let log_ratio = level.contrast(reference, self.is_paired, Scale::Logarithm)?;
        let (low, high) = log_ratio.interval()?;
        let interval = (low.exp() * reference.value, high.exp() * reference.value);
        Some((interval, IntervalKind::from_contrast(&log_ratio)?))
    }
}
