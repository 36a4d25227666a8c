//! The interval that is shown with a ratio. The answer can be read from it: a change has an interval that excludes 1, and
//! "cannot tell" has one that includes 1 or a ratio within the margin.
//!
//! It is the 95 % confidence interval, unless that would contradict the answer:
//!
//! - It may exclude 1 although the answer is "cannot tell", because a change also needs p < 0.01, a size beyond normal
//!   variation, and undisturbed runs. The interval is then extended to 1.
//! - It may include 1 although every run shows a large effect. The range of the runs' ratios then takes its place. It is
//!   used nowhere else, because the range of a few runs often misses the true ratio.
//! - Any other answer that it contradicts rests on something else, such as a known rate or the undisturbed repeats. No
//!   interval is shown then.

use super::{Answer, Certainty, Doubt, Finding, IntervalKind, Scale};
use crate::observe::MARGIN;

impl Finding {
    /// Returns the interval of [`Self::known_ratio`] that is shown.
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
