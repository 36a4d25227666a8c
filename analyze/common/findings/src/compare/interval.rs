//! The interval that is shown with a ratio. The answer can be read from it: a change has an interval that excludes 1, and
//! "cannot tell" has one that includes 1 or a ratio within the margin.
//!
//! It is the 95 % confidence interval, with two exceptions:
//!
//! - A change needs more than such an interval (see `rules`). Until that evidence is there, 1 is not ruled out, so the
//!   interval is extended to 1.
//! - If a change rests on a large effect in every run, the range of the runs' ratios takes its place.

use super::{Answer, Certainty, Doubt, Finding, IntervalKind, Scale};
use crate::observe::MARGIN;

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

    /// Returns the lowest and the highest ratio of a run to its reference, if the answer rests on these.
    fn range_of_runs(&self) -> Option<(f64, f64)> {
        if self.answer.certainty() != Some(Certainty::EveryRun) || self.is_lower_bound() {
            return None;
        }
        self.known_ratio()?;
        let (low, high) = self.level.as_ref()?.ratio_range(self.reference.as_ref()?, self.is_paired);
        (self.runs > 1 && excludes_one((low, high))).then_some((low, high))
    }
}

fn excludes_one((low, high): (f64, f64)) -> bool {
    low > 1.0 || high < 1.0
}
