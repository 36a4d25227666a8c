//! Corrects verdicts for which the interval of B/A alone would mislead.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::metric::Metric;
use findings::text::numbers;
use findings::variants::chance_factor;
use findings::{Contrast, Unit};
use run_folder::phases::Phase;
use run_folder::spec::FaultSpec;

use super::{CompareRow, Verdict};

impl CompareRow {
    /// A delay adds the same time on any machine, so its ratio mostly shows how fast the cluster is without it. `added`
    /// is the change of the metric in A and in B.
    pub(super) fn rejudge_by_added_time(self, added: [Option<&Contrast>; 2]) -> Self {
        let [Some(a), Some(b)] = added else { return self };
        if self.metric == Metric::Throughput {
            return self.rejudge_throughput([a.difference, b.difference]);
        }
        if !self.metric.is_latency() || self.verdict == Verdict::Agree || !self.are_similar(a.difference, b.difference)
        {
            return self;
        }
        let intervals = a.interval().zip(b.interval()).filter(|(a, b)| a.0 > 0.0 && b.0 > 0.0);
        let verdict = Verdict::of_ratio(intervals.map(|(a, b)| (b.0 / a.1, b.1 / a.0)), self.margin);
        if verdict == self.verdict {
            return self;
        }
        let [a, b] = [a, b].map(|added| numbers::value(Unit::Ms, added.difference));
        Self { verdict, because: Some(format!("fault added {a} and {b}")), ..self }
    }

    /// The same holds for the throughput of a closed loop, whose inverse is a time.
    fn rejudge_throughput(self, [change_a, change_b]: [f64; 2]) -> Self {
        let [a, b] = [(self.effect_a, change_a), (self.effect_b, change_b)].map(|(ratio, change)| {
            let before = change / (ratio? - 1.0);
            Some(1.0 / (before + change) - 1.0 / before)
        });
        if self.verdict != Verdict::Differ || !a.zip(b).is_some_and(|(a, b)| self.are_similar(a, b)) {
            return self;
        }
        Self { verdict: Verdict::CannotTell, because: Some("fault added a similar time".to_owned()), ..self }
    }

    fn are_similar(&self, a: f64, b: f64) -> bool {
        a.min(b) > 0.0 && a.max(b) <= self.margin * a.min(b)
    }

    /// The intervals within single runs do not show how much the repeats of a random fault differ.
    pub(super) fn allow_for_random_loss(self, [a, b]: [&[FaultSpec]; 2]) -> Self {
        let is_single_run = self.runs_a.min(self.runs_b) <= 1;
        let Some(factor) = chance_factor(a, b).filter(|_| is_single_run && self.verdict == Verdict::Differ) else {
            return self;
        };
        if self.ratio.is_some_and(|ratio| ratio > 0.0 && ratio.ln().abs() > factor.ln()) {
            return self;
        }
        Self { verdict: Verdict::CannotTell, because: Some("random loss needs repeats".to_owned()), ..self }
    }

    /// A disturbance can raise an effect or lower it. If it spared some repeats of a side, their interval shows that.
    pub(super) fn allow_for_disturbance(self, sides: [&[&RunAnalysis]; 2]) -> Self {
        let is_disturbed = sides.iter().any(|runs| runs.iter().all(|run| run.disturbed_share(Phase::All) > 0.0));
        if !is_disturbed || self.verdict == Verdict::CannotTell {
            return self;
        }
        Self { verdict: Verdict::CannotTell, because: Some("disturbed".to_owned()), ..self }
    }

    /// Withdraws what is unknown if the effect in A or in B is a lower bound. Such an effect never agrees with another,
    /// and differs only from an exact one below it.
    pub(super) fn with_bounds(mut self, [is_bound_a, is_bound_b]: [bool; 2]) -> Self {
        let because = match (is_bound_a, is_bound_b) {
            (false, false) => return self,
            (true, false) => "A is a lower bound",
            (false, true) => "B is a lower bound",
            (true, true) => "both are lower bounds",
        };
        let is_lower_side_bound = if self.effect_a < self.effect_b { is_bound_a } else { is_bound_b };
        if is_lower_side_bound || self.verdict == Verdict::Agree {
            self.verdict = Verdict::CannotTell;
        }
        Self {
            effect_a_is_at_least: is_bound_a,
            effect_b_is_at_least: is_bound_b,
            effect_a_high: self.effect_a_high.filter(|_| !is_bound_a),
            effect_b_high: self.effect_b_high.filter(|_| !is_bound_b),
            difference: None,
            difference_low: self.difference_low.filter(|_| !is_bound_a),
            difference_high: self.difference_high.filter(|_| !is_bound_b),
            ratio: None,
            ratio_low: self.ratio_low.filter(|_| !is_bound_a),
            ratio_high: self.ratio_high.filter(|_| !is_bound_b),
            because: Some(because.to_owned()),
            ..self
        }
    }
}
