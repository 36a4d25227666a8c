//! The interval that is shown with a ratio. The answer can be read from it: a change has an interval that excludes 1, and
//! "cannot tell" has one that includes 1 or a ratio within the margin.
//!
//! It is the 95 % confidence interval, with two exceptions:
//!
//! - A change needs more than such an interval. Until that evidence is there, 1 is not ruled out, so the
//!   interval is extended to 1.
//! - If a change rests on a large effect in every run, and these vary so much that the interval includes 1, the range of
//!   the runs' ratios takes its place. Elsewhere it does not, because the range of a few runs often misses the true ratio.

use super::{Answer, Certainty, Doubt, Finding, IntervalKind, Scale};
use crate::observe::{MARGIN, Unit};

impl Finding {
    /// Returns the interval of [`Self::known_ratio`]. An answer that rests on something else, such as a known rate or the
    /// undisturbed repeats, has no interval that would contradict it.
    pub fn ratio_interval(&self) -> Option<(f64, f64)> {
        let ratio = self.known_ratio()?;
        if let Some(range) = self.range_of_runs() {
            return Some(range);
        }
        let (low, high) = ratio.interval?;
        match self.answer {
            Answer::Worse(_) | Answer::Better(_) => excludes_one((low, high)).then_some((low, high)),
            Answer::Unchanged { margin, .. } => (low >= 1.0 / margin && high <= margin).then_some((low, high)),
            _ if self.has_extended_interval() => Some((low.min(1.0), high.max(1.0))),
            _ => Some((low, high)),
        }
    }

    /// Returns what [`Self::ratio_interval`] covers.
    pub fn interval_kind(&self) -> Option<IntervalKind> {
        self.ratio_interval()?;
        IntervalKind::from_contrast(&self.contrast(Scale::Logarithm)?)
    }

    /// Returns the 95 % confidence interval of the level, in its unit, for a comparison with a limit. With a reference,
    /// it is the ratio's interval multiplied by that reference.
    pub fn level_interval(&self) -> Option<((f64, f64), IntervalKind)> {
        let level = self.level.as_ref()?;
        let scale = if self.quantity.is_ratio() { Scale::Logarithm } else { Scale::Linear };
        let Some(reference) = &self.reference else {
            let test = level.contrast(None, false, scale)?.test()?;
            let max = if self.quantity.unit() == Unit::Share { 1.0 } else { f64::INFINITY };
            let interval = (scale.invert(test.low).max(0.0), scale.invert(test.high).min(max));
            return Some((interval, IntervalKind::BetweenRun));
        };
        // Repeats of shares and counts are not pooled as ratios.
        if scale == Scale::Linear && level.runs() > 1 {
            return None;
        }
        let contrast = level.contrast(Some(reference), self.is_paired, Scale::Logarithm)?;
        let (low, high) = contrast.interval()?;
        Some(((low.exp() * reference.value, high.exp() * reference.value), IntervalKind::from_contrast(&contrast)?))
    }

    /// Whether [`Self::ratio_interval`] is not the plain confidence interval.
    pub fn has_adjusted_interval(&self) -> bool {
        self.has_extended_interval() || self.shows_range_of_runs()
    }

    /// Whether [`Self::ratio_interval`] was extended to 1.
    pub fn has_extended_interval(&self) -> bool {
        let Some(ratio) = self.known_ratio() else { return false };
        self.answer.doubt().is_some_and(|doubt| doubt != Doubt::NotJudged)
            && ratio.value.ln().abs() > MARGIN.ln()
            && ratio.interval.is_some_and(excludes_one)
    }

    /// Whether [`Self::ratio_interval`] is the range of the runs.
    pub(crate) fn shows_range_of_runs(&self) -> bool {
        self.range_of_runs().is_some()
    }

    /// Returns the lowest and the highest ratio of a run to its reference, if only these show the change.
    fn range_of_runs(&self) -> Option<(f64, f64)> {
        if self.answer.certainty() != Some(Certainty::EveryRun) || excludes_one(self.known_ratio()?.interval?) {
            return None;
        }
        let (low, high) = self.level.as_ref()?.ratio_range(self.reference.as_ref()?, self.is_paired);
        (self.runs > 1 && excludes_one((low, high))).then_some((low, high))
    }
}

fn excludes_one((low, high): (f64, f64)) -> bool {
    low > 1.0 || high < 1.0
}
