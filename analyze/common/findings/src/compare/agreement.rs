//! Decides whether a fault had the same effect in two sets of runs, which may come from different machines.
//!
//! An effect is a finding's ratio to its reference or, for a share, its difference. The ratio of two effects has the
//! interval of Welch's t test (B. L. Welch, "The generalization of 'Student's' problem when several different population
//! variances are involved", Biometrika 34(1/2), 1947), widened by the variation of the baselines that whole-run faults
//! share. Where a side has one run, its within-run interval is used (G. Y. Zou and A. Donner, "Construction of confidence
//! limits about effect measures: a general approach", Statistics in Medicine 27(10), 2008).

use run_folder::spec::FaultSpec;

use super::variants::chance_factor;
use super::{Contrast, Finding, IntervalKind, Scale};
use crate::observe::Quantity;

/// The largest difference between shares that counts as equal.
pub const SHARE_MARGIN: f64 = 0.01;

const SIMILAR_TIME: &str = "fault added a similar time";

/// Whether two effects are the same.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Agreement {
    /// The whole interval lies within the margin.
    Agree,
    /// The whole interval lies outside the margin.
    Differ,
    /// Neither.
    #[default]
    CannotTell,
}

impl Agreement {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Agree => "agree",
            Self::Differ => "differ",
            Self::CannotTell => "cannot tell",
        }
    }

    /// Tests a difference for equivalence with 0.
    fn from_interval(interval: Option<(f64, f64)>, margin: f64) -> Self {
        match interval {
            Some((low, high)) if low >= -margin && high <= margin => Self::Agree,
            Some((low, high)) if low > margin || high < -margin => Self::Differ,
            _ => Self::CannotTell,
        }
    }
}

/// What a fault did to one quantity in a set of runs.
#[derive(Debug, Clone)]
pub struct Effect {
    pub(crate) finding: Finding,
    pub(crate) faults: Vec<FaultSpec>,
    /// Whether other programs disturbed every repeat. If they spared some, the interval shows that.
    pub(crate) is_disturbed: bool,
}

impl Effect {
    fn contrast(&self, is_relative: bool, scale: Scale) -> Option<Contrast> {
        if is_relative { self.finding.contrast(scale) } else { self.finding.level.as_ref()?.pooled(scale) }
    }

    fn value(&self, is_relative: bool) -> Option<f64> {
        let Finding { quantity, level, reference, .. } = &self.finding;
        let level = level.as_ref()?.value;
        if !is_relative {
            Some(level)
        } else if quantity.is_ratio() {
            Some(self.finding.known_ratio()?.value)
        } else {
            Some(level - reference.as_ref()?.value)
        }
    }

    /// Returns the lowest and the highest value of its runs.
    fn range(&self) -> Option<(f64, f64)> {
        Some(self.finding.level.as_ref()?.range())
    }

    /// Returns the time that the fault added to each request of a closed loop.
    fn added_cycle_s(&self) -> Option<f64> {
        Some(1.0 / self.finding.level.as_ref()?.value - 1.0 / self.finding.reference.as_ref()?.value)
    }
}

/// The effect in B against the effect in A.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct EffectComparison {
    /// False if a side has no reference, so that the values themselves are compared.
    pub is_relative: bool,
    /// The effects in A and B.
    pub effects: [Option<f64>; 2],
    /// Whether each is a lower bound.
    pub are_lower_bounds: [bool; 2],
    /// B divided by A; for a share, B minus A.
    pub change: Option<f64>,
    /// Its 95 % interval.
    pub interval: Option<(f64, f64)>,
    /// What that covers.
    pub interval_kind: Option<IntervalKind>,
    /// The largest change that counts as none.
    pub margin: f64,
    /// The answer.
    pub agreement: Agreement,
    /// Its reason, where the interval does not explain it.
    pub reason: Option<&'static str>,
}

impl EffectComparison {
    /// Compares the effects on one quantity. `margin` is a factor of at least 1.
    pub fn new(sides: [&Effect; 2], margin: f64) -> Self {
        let [a, b] = sides;
        let is_ratio = a.finding.quantity.is_ratio();
        let scale = if is_ratio { Scale::Logarithm } else { Scale::Linear };
        let is_relative = sides.iter().all(|side| side.finding.reference.is_some());
        let [contrast_a, contrast_b] = sides.map(|side| side.contrast(is_relative, scale));
        let contrast = contrast_a.zip(contrast_b).map(|(a, b)| b.minus(&a));
        let interval = contrast.as_ref().and_then(Contrast::interval);
        let effects = sides.map(|side| side.value(is_relative));
        let mut comparison = Self {
            is_relative,
            effects,
            are_lower_bounds: sides.map(|side| side.finding.is_lower_bound()),
            interval_kind: contrast.as_ref().and_then(IntervalKind::from_contrast),
            ..Self::default()
        };
        if is_ratio {
            comparison.change = effects[0].filter(|&a| a > 0.0).zip(effects[1]).map(|(a, b)| b / a);
            comparison.interval = interval.map(|(low, high)| (low.exp(), high.exp()));
            comparison.margin = margin;
            comparison.judge_ratios(sides, interval);
        } else {
            comparison.change = effects[0].zip(effects[1]).map(|(a, b)| b - a);
            comparison.interval = interval.map(|(low, high)| (low.max(-1.0), high.min(1.0)));
            comparison.margin = SHARE_MARGIN;
            let has_no_failures = effects == [Some(0.0); 2] && a.range() == Some((0.0, 0.0)) && a.range() == b.range();
            comparison.agreement =
                if has_no_failures { Agreement::Agree } else { Agreement::from_interval(interval, SHARE_MARGIN) };
        }
        comparison.allow_for_random_loss(sides);
        if (a.is_disturbed || b.is_disturbed) && comparison.agreement != Agreement::CannotTell {
            comparison.answer(Agreement::CannotTell, "disturbed");
        }
        comparison.allow_for_bounds();
        comparison
    }

    fn answer(&mut self, agreement: Agreement, reason: &'static str) {
        self.agreement = agreement;
        self.reason = Some(reason);
    }

    /// Normal variation does not widen the margin, because effects within it are not known to be equal.
    fn judge_ratios(&mut self, sides: [&Effect; 2], logs: Option<(f64, f64)>) {
        if let [Some(a), Some(b)] = sides.map(Effect::range)
            && a.0.min(b.0) == 0.0
        {
            let agreement = if a.1.max(b.1) == 0.0 {
                Agreement::Agree
            } else if a.1.min(b.1) == 0.0 && a.0.max(b.0) > 0.0 {
                Agreement::Differ
            } else {
                Agreement::CannotTell
            };
            return self.answer(agreement, "no successful operations");
        }
        self.agreement = Agreement::from_interval(logs, self.margin.ln());
        if self.agreement == Agreement::Agree || !self.is_relative {
            return;
        }
        let noise = sides.iter().filter_map(|side| side.finding.noise).fold(self.margin, f64::max);
        match Agreement::from_interval(logs, noise.ln()) {
            Agreement::Agree => self.answer(Agreement::CannotTell, "within normal variation"),
            beyond_noise => self.agreement = beyond_noise,
        }
        self.judge_added_time(sides);
    }

    /// A delay adds the same time on any machine, so its ratio mostly shows how fast the cluster is without it.
    fn judge_added_time(&mut self, sides: [&Effect; 2]) {
        if sides[0].finding.quantity == Quantity::THROUGHPUT {
            if let [Some(a), Some(b)] = sides.map(Effect::added_cycle_s)
                && self.agreement == Agreement::Differ
                && self.are_similar(a, b)
            {
                self.answer(Agreement::CannotTell, SIMILAR_TIME);
            }
        } else if let [Some(a), Some(b)] = sides.map(|side| side.finding.contrast(Scale::Linear))
            && self.are_similar(a.difference, b.difference)
        {
            let intervals = a.interval().zip(b.interval()).filter(|(a, b)| a.0 > 0.0 && b.0 > 0.0);
            let logs = intervals.map(|(a, b)| ((b.0 / a.1).ln(), (b.1 / a.0).ln()));
            let agreement = Agreement::from_interval(logs, self.margin.ln());
            if agreement != self.agreement {
                self.answer(agreement, SIMILAR_TIME);
            }
        }
    }

    fn are_similar(&self, a: f64, b: f64) -> bool {
        a.min(b) > 0.0 && a.max(b) <= self.margin * a.min(b)
    }

    /// The intervals within single runs do not show how much the repeats of a random fault differ.
    fn allow_for_random_loss(&mut self, [a, b]: [&Effect; 2]) {
        let Some(factor) = chance_factor(&a.faults, &b.faults) else { return };
        let is_large = a.finding.quantity.is_ratio()
            && self.change.is_some_and(|ratio| ratio > 0.0 && ratio.ln().abs() > factor.ln());
        if self.agreement == Agreement::Differ && a.finding.runs.min(b.finding.runs) <= 1 && !is_large {
            self.answer(Agreement::CannotTell, "random loss needs repeats");
        }
    }

    /// A lower bound never agrees with another effect, and differs only from an exact one below it.
    fn allow_for_bounds(&mut self) {
        let reason = match self.are_lower_bounds {
            [false, false] => return,
            [true, false] => "A is a lower bound",
            [false, true] => "B is a lower bound",
            [true, true] => "both are lower bounds",
        };
        let lower_side = usize::from(self.effects[0] >= self.effects[1]);
        let differs = self.agreement == Agreement::Differ && !self.are_lower_bounds[lower_side];
        self.answer(if differs { Agreement::Differ } else { Agreement::CannotTell }, reason);
        self.change = None;
        self.interval = None;
        self.interval_kind = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agreement_needs_the_whole_interval() {
        for (interval, expected) in [
            (Some((-0.1, 0.1)), Agreement::Agree),
            (Some((-0.2, 0.2)), Agreement::Agree),
            (Some((-0.21, 0.1)), Agreement::CannotTell),
            (Some((0.21, 9.0)), Agreement::Differ),
            (Some((-9.0, -0.21)), Agreement::Differ),
            (Some((-9.0, 9.0)), Agreement::CannotTell),
            (None, Agreement::CannotTell),
        ] {
            assert_eq!(Agreement::from_interval(interval, 0.2), expected, "{interval:?}");
        }
    }
}
