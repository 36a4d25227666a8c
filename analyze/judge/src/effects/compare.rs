//! Compares two runs: each effect with an interval and a margin.

mod adjustments;
pub mod differences;
pub mod pairing;
pub mod sets;

use analyze_measure::model::{Ratio, RunAnalysis};
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::summary::SummaryRow;
use analyze_measure::table_row::{Documented, TableRow, documented, named_enum, table_row};
use findings::design::RatioTo;
use findings::{Against, Contrast, Estimate, Scale};
use polars::prelude::*;
use run_folder::phases::Phase;

use super::comparison::{Compared, Comparison, IntervalKind, Repeats};
use super::references::References;

/// The metrics by which two runs are compared.
const METRICS: [Metric; 5] =
    [Metric::Throughput, Metric::ACKNOWLEDGED[0], Metric::ACKNOWLEDGED[1], Metric::P50, Metric::P99];

named_enum! {
    /// The result of a comparison.
    #[derive(Default)]
    pub enum Verdict {
        /// The whole interval lies within the margin.
        Agree = "agree",
        /// The whole interval lies outside the margin.
        Differ = "differ",
        /// Neither.
        #[default]
        CannotTell = "cannot tell",
    }
}

impl Verdict {
    /// Tests for equivalence of what has this interval; from `least` to `most` it counts as the same.
    fn of(interval: Option<(f64, f64)>, least: f64, most: f64) -> Self {
        match interval {
            Some((low, high)) if low >= least && high <= most => Self::Agree,
            Some((low, high)) if low > most || high < least => Self::Differ,
            _ => Self::CannotTell,
        }
    }

    /// Combines the verdicts of rows: they differ if one does, and agree if all do.
    pub fn overall(rows: &[&CompareRow]) -> Self {
        if rows.iter().any(|row| row.verdict == Self::Differ) {
            Self::Differ
        } else if !rows.is_empty() && rows.iter().all(|row| row.verdict == Self::Agree) {
            Self::Agree
        } else {
            Self::CannotTell
        }
    }

    /// As [`Self::of`], for a ratio; `margin` is a factor of at least 1.
    fn of_ratio(interval: Option<(f64, f64)>, margin: f64) -> Self {
        Self::of(interval, 1.0 / margin, margin)
    }
}

/// A run's effect on a metric in one phase.
struct RunEffect {
    /// The ratio to the time before the fault, or the value itself.
    estimate: Option<Estimate>,
    logarithm: Option<Contrast>,
    /// The change from the time before the fault.
    added: Option<Contrast>,
}

impl RunEffect {
    fn new(run: &RunAnalysis, changed: &SummaryRow, compared: Option<Compared>, metric: Metric) -> Self {
        let summary = &run.results.summary;
        let Some(compared) = compared else {
            let estimate = changed.estimate(metric);
            let logarithm =
                estimate.and_then(|value| Contrast::new(&[value.into()], Against::Nothing, Scale::Logarithm));
            return Self { estimate, logarithm, added: None };
        };
        let references = References::new(summary.get(&changed.kind, Phase::Before));
        let repeats = Repeats(vec![Comparison { run, group: &summary.group, compared, changed, references }]);
        let [logarithm, added] = [Scale::Logarithm, Scale::Linear].map(|scale| repeats.contrast(metric, scale));
        Self { estimate: repeats.estimate(metric), logarithm, added }
    }
}

table_row! {
    /// The comparison of an effect in two runs, or in two sets of runs.
    #[derive(Default)]
    pub struct CompareRow {
        a: String, "text", "set A: a run, results folder, sweep, or labels";
        b: String, "text", "set B, which is compared with set A";
        label_a: Option<String>, "text", "label of the runs in set A";
        label_b: Option<String>, "text", "label of the matching runs in set B";
        sweeps_a: Option<String>, "text", "comma-separated sweep ids in set A, if any";
        sweeps_b: Option<String>, "text", "comma-separated sweep ids in set B, if any";
        kind: String, "text", "operation kind, such as put";
        compared: &'static str, "text",
            "phases compared, such as during/before; a single phase if the row has absolute values";
        metric: Metric, "text", "metric, such as response_due_p99_ms";
        runs_a: u64, "count", "runs in set A; those with a leader change have separate rows";
        runs_b: u64, "count", "runs in set B";
        lost_a: u64, "count", "runs in set A with no successful operations";
        lost_b: u64, "count", "runs in set B with no successful operations";
        leader_changes_a: u64, "count", "total leader changes in set A";
        leader_changes_b: u64, "count", "total leader changes in set B";
        effect_a: Option<f64>, "number",
            "geometric mean of the metric in set A, absolute or relative to its no-fault value. response_* and service_* \
             exclude runs where every operation failed; throughput then has the arithmetic mean";
        effect_a_low: Option<f64>, "number", "lower 95 % confidence limit of effect_a, if available";
        effect_a_high: Option<f64>, "number", "upper 95 % confidence limit of effect_a";
        effect_b: Option<f64>, "number", "the metric in B, absolute or relative to its no-fault value";
        effect_b_low: Option<f64>, "number", "lower 95 % confidence limit of effect_b";
        effect_b_high: Option<f64>, "number", "upper 95 % confidence limit of effect_b";
        difference: Option<f64>, "number", "effect_b - effect_a";
        difference_low: Option<f64>, "number", "lower 95 % confidence limit of the difference";
        difference_high: Option<f64>, "number", "upper 95 % confidence limit of the difference";
        ratio: Option<f64>, "factor",
            "effect_b / effect_a; null for not_ok_share, whose verdict uses the difference";
        ratio_low: Option<f64>, "factor", "lower 95 % confidence limit of the ratio";
        ratio_high: Option<f64>, "factor", "upper 95 % confidence limit of the ratio";
        interval: Option<IntervalKind>, "text",
            "confidence interval type, if any: between-run, or within-run if A or B has only one run";
        margin: f64, "number",
            "largest B/A ratio treated as no change (--margin); for not_ok_share, a difference of 0.01";
        noise: Option<f64>, "factor",
            "normal variation: the largest ratio in either set without a real fault; null if unknown";
        verdict: Verdict, "text",
            "whether the effects in A and B match: agree, differ (beyond both --margin and normal variation) or cannot \
             tell. For which side is worse, see answer";
        because: Option<String>, "text",
            "reason for the verdict, if the interval does not explain it";
        effect_a_is_at_least: bool, "yes/no", "whether effect_a is a lower bound; ratio and difference are then null";
        effect_b_is_at_least: bool, "yes/no", "the same for effect_b";
        experiment_a: Option<String>, "text", "label_a, followed by what differs if set A has several such experiments";
        experiment_b: Option<String>, "text", "the same for label_b";
    }
    unprinted {
        /// Whether it covers all requests of either side. Only such rows count for the overall verdict.
        is_total: bool,
    }
}

/// The columns of a comparison of two runs.
pub const COLUMNS_OF_RUNS: &[Documented] = documented! {
    "a", "text", "name of the first run's folder";
    "b", "text", "name of the second run's folder";
    "kind", "text", "operation kind, such as put";
    "compared", "text", "phases compared, such as during/before; a single phase if the row has absolute values";
    "metric", "text", "ops_per_s, or p50 or p99 of response (acknowledged operations) or response_due (all)";
    "effect_a", "number", "the metric in A, absolute or relative to its no-fault value";
    "effect_b", "number", "the metric in B, absolute or relative to its no-fault value";
    "ratio", "factor", "effect_b / effect_a";
    "ratio_low", "factor", "lower end of the ratio's 95 % within-run interval (block bootstrap)";
    "ratio_high", "factor", "upper 95 % confidence limit of the ratio; null with too few seconds or operations";
    "margin", "factor", "largest B/A ratio treated as no change: --margin, or normal variation if larger";
    "verdict", "text", "whether the effects match: agree, differ or cannot tell. For which run is worse, see answer";
    "effect_a_is_at_least", "yes/no", "whether effect_a is a lower bound; ratio is then null";
    "effect_b_is_at_least", "yes/no", "the same for effect_b";
    "because", "text", "reason for the verdict, if the interval does not explain it";
};

impl CompareRow {
    /// Names the compared experiments; empty for two runs.
    pub fn name(&self) -> String {
        let [a, b] = [&self.experiment_a, &self.experiment_b].map(|name| name.as_deref().unwrap_or_default());
        if a == b { a.to_owned() } else { format!("{a} and {b}") }
    }

    /// Whether the metric is a share, which is compared by difference.
    pub fn is_share(&self) -> bool {
        self.metric == Metric::NotOkShare
    }
}

/// Compares two runs, one row for each kind, phase and metric that both have. Intervals are *within the two runs*: they do
/// not cover the variation between repeats. The margin is `margin` or `noise`, whichever is larger.
pub fn compare_runs(
    a: &RunAnalysis,
    b: &RunAnalysis,
    margin: f64,
    noise: impl Fn(Ratio<'_>) -> Option<f64>,
) -> Vec<CompareRow> {
    let have_before = [a, b].iter().all(|run| run.info.phases.parts().contains(&Phase::Before));
    let mut rows = Vec::new();
    for row_a in a.summary_rows().filter(|row| row.is_of_mix()) {
        let SummaryRow { kind, phase, .. } = row_a;
        let compared = match (phase, have_before) {
            _ if [a, b].iter().any(|run| !run.info.phases.parts().contains(phase)) => continue,
            (Phase::During, true) => Some(Compared::DuringBefore),
            (Phase::After, true) => Some(Compared::AfterBefore),
            (Phase::During | Phase::All, false) => None,
            _ => continue,
        };
        let Some(row_b) = b.results.summary.get(kind, *phase) else { continue };
        for metric in METRICS {
            let effects = [(a, row_a), (b, row_b)].map(|(run, row)| RunEffect::new(run, row, compared, metric));
            let [effect_a, effect_b] = effects.each_ref().map(|effect| effect.estimate);
            let [log_a, log_b] = effects.each_ref().map(|effect| effect.logarithm.as_ref());
            let logs = log_a.zip(log_b).and_then(|(a, b)| b.minus(a).interval());
            let interval = logs.map(|(low, high)| (low.exp(), high.exp()));
            let to = if compared.is_some() { RatioTo::Before } else { RatioTo::Baselines };
            let margin = noise(Ratio { metric, to, kind, group: "" }).map_or(margin, |noise| noise.max(margin));
            let row = CompareRow {
                a: a.name().to_owned(),
                b: b.name().to_owned(),
                kind: kind.clone(),
                compared: compared.map_or(phase.as_str(), Compared::as_str),
                metric,
                effect_a: effect_a.map(|effect| effect.value),
                effect_b: effect_b.map(|effect| effect.value),
                ratio: effect_a.filter(|a| a.value > 0.0).zip(effect_b).map(|(a, b)| b.value / a.value),
                ratio_low: interval.map(|(low, _)| low),
                ratio_high: interval.map(|(_, high)| high),
                interval: interval.map(|_| IntervalKind::WithinRun),
                margin,
                verdict: Verdict::of_ratio(interval, margin),
                is_total: kind == a.main_kind() || kind == b.main_kind(),
                ..CompareRow::default()
            };
            rows.push(
                row.rejudge_by_added_time(effects.each_ref().map(|effect| effect.added.as_ref()))
                    .allow_for_random_loss([a, b].map(|run| &run.factors.condition.faults[..]))
                    .allow_for_disturbance([&[a], &[b]])
                    .with_bounds([effect_a, effect_b].map(|effect| effect.is_some_and(|effect| effect.is_lower_bound))),
            );
        }
    }
    rows
}

/// Returns the rows of [`compare_runs`] as a frame.
pub fn frame_of_runs(rows: &[CompareRow]) -> PolarsResult<DataFrame> {
    CompareRow::frame(rows)?.select(COLUMNS_OF_RUNS.iter().map(|column| column.name))
}

/// Returns the rows that count for the overall verdict.
pub fn main_rows(compared: &[CompareRow]) -> Vec<&CompareRow> {
    compared.iter().filter(|row| row.is_total).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verdicts_need_the_whole_interval() {
        for (interval, expected) in [
            (Some((0.9, 1.1)), Verdict::Agree),
            (Some((0.8, 1.25)), Verdict::Agree),
            (Some((0.79, 1.1)), Verdict::CannotTell),
            (Some((1.26, 9.0)), Verdict::Differ),
            (Some((0.1, 0.79)), Verdict::Differ),
            (Some((0.1, 9.0)), Verdict::CannotTell),
            (None, Verdict::CannotTell),
        ] {
            assert_eq!(Verdict::of_ratio(interval, 1.25), expected, "{interval:?}");
        }
    }
}
