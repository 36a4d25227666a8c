//! Compares two runs: each effect with an interval and a margin.

pub mod differences;
pub mod sets;

use polars::prelude::*;

use super::delta::{IntervalKind, NOT_OK_SHARE};
use crate::load::RunInfo;
use crate::tables::NS_PER_S;
use crate::tables::groups::{ALL_KINDS, measured_parts, place_of_kind};
use crate::tables::summary::main_kind_of;
use crate::tables::table_row::{Documented, TableRow, documented, named_enum, table_row};
use run_folder::phases::{Phase, Phases};
use stats::bootstrap::{self, Numbers, Random, Series};

/// Columns of `operations` that the table reads.
pub const COLUMNS_NEEDED: [&str; 4] = ["kind", "intended_ns", "end_ns", "outcome"];

/// The numbers that are compared, in the order of [`Numbers`].
pub const METRICS: [&str; 3] = ["ops_per_s", "response_p50_ms", "response_p99_ms"];

/// Seed of the bootstrap, constant so that the same two runs always give the same intervals.
const SEED: u64 = 1;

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

    /// The same for a ratio; `margin` is a factor of at least 1.
    fn of_ratio(interval: Option<(f64, f64)>, margin: f64) -> Self {
        Self::of(interval, 1.0 / margin, margin)
    }
}

/// The operations of one run, by kind and phase, prepared for the bootstrap.
pub struct Side {
    run: String,
    phases: Phases,
    /// Kinds in their order, `all` last where there are several; with a series for each phase.
    kinds: Vec<(String, Vec<(Phase, Series)>)>,
}

impl Side {
    /// Prepares the operations of one run. `operations` has the columns [`COLUMNS_NEEDED`].
    pub fn new(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<Self> {
        let phases = facts.phases;
        let mut rows: Vec<(&str, Phase, i64, i64)> = Vec::new();
        let mut kinds: Vec<&str> = Vec::new();
        for operation in crate::tables::operations(operations)? {
            if !kinds.contains(&operation.kind) {
                kinds.push(operation.kind);
            }
            if operation.is_ok() {
                let phase = phases.of(operation.intended_ns);
                let at_ns = operation.intended_ns - start_ns(&phases, phase);
                rows.push((operation.kind, phase, at_ns, operation.response_ns()));
            }
        }
        kinds.sort_by_key(|kind| place_of_kind(kind));
        if kinds.len() != 1 {
            kinds.push(ALL_KINDS);
        }
        let series = |kind: &str, phase: Phase| {
            let own = rows.iter().filter(|row| row.1 == phase && (kind == ALL_KINDS || row.0 == kind));
            let length_ns = phases.length_s(phase).map_or(0, |length_s| (length_s * NS_PER_S as f64).round() as i64);
            (phase, Series::new(own.map(|row| (row.2, row.3)), length_ns))
        };
        let of_kind =
            |kind: &str| (kind.to_owned(), measured_parts(&phases).map(|phase| series(kind, phase)).collect());
        Ok(Self { run: facts.run.clone(), phases, kinds: kinds.into_iter().map(of_kind).collect() })
    }

    fn series(&self, kind: &str, phase: Phase) -> Option<&Series> {
        let (_, phases) = self.kinds.iter().find(|(known, _)| known == kind)?;
        phases.iter().find(|(known, _)| *known == phase).map(|(_, series)| series)
    }

    fn has(&self, phase: Phase) -> bool {
        self.phases.parts().contains(&phase)
    }

    /// Returns the numbers of a part, or their ratios to those of another one: as measured, and for each draw.
    fn effect(&self, kind: &str, (changed, reference): Part, random: &mut Random) -> Option<Effect> {
        let changed = self.series(kind, changed)?;
        let Some(reference) = reference else {
            return Some(Effect { measured: changed.numbers(), draws: changed.draws(random) });
        };
        let reference = self.series(kind, reference)?;
        let ratios = |(changed, reference): (Numbers, Numbers)| -> Numbers {
            std::array::from_fn(|at| Some(changed[at]? / reference[at].filter(|&before| before > 0.0)?))
        };
        let draws = changed.draws(random).and_then(|changed| Some(changed.into_iter().zip(reference.draws(random)?)));
        let measured = ratios((changed.numbers(), reference.numbers()));
        Some(Effect { measured, draws: draws.map(|pairs| pairs.map(ratios).collect()) })
    }
}

/// Returns the beginning of a phase in nanoseconds after time 0.
fn start_ns(phases: &Phases, phase: Phase) -> i64 {
    match (phase, phases.window()) {
        (Phase::During, Some(window)) => window.from_ns,
        (Phase::After, Some(window)) => window.to_ns,
        _ => 0,
    }
}

struct Effect {
    measured: Numbers,
    draws: Option<Vec<Numbers>>,
}

/// A phase, and the one that it is compared with.
type Part = (Phase, Option<Phase>);

/// Returns the parts that two runs have in common, with their names.
fn parts(a: &Side, b: &Side) -> Vec<(&'static str, Part)> {
    let both = |phase: Phase| a.has(phase) && b.has(phase);
    if both(Phase::Before) {
        let relative = [
            ("during/before", (Phase::During, Some(Phase::Before))),
            ("after/before", (Phase::After, Some(Phase::Before))),
        ];
        return relative.into_iter().filter(|(_, (phase, _))| both(*phase)).collect();
    }
    let level = |phase: Phase| (phase.as_str(), (phase, None));
    [Phase::During, Phase::All].into_iter().filter(|&phase| both(phase)).map(level).collect()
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
        metric: &'static str, "text", "metric, such as response_p99_ms";
        runs_a: u64, "count", "runs in set A; those with a leader change have separate rows";
        runs_b: u64, "count", "runs in set B";
        lost_a: u64, "count", "runs in set A with no successful operations";
        lost_b: u64, "count", "runs in set B with no successful operations";
        leader_changes_a: u64, "count", "total leader changes in set A";
        leader_changes_b: u64, "count", "total leader changes in set B";
        effect_a: Option<f64>, "number",
            "geometric mean of the metric in set A, absolute or relative to its no-fault value. Latencies exclude \
             runs where every operation failed; throughput is null if only some runs failed completely";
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
            "whether A and B match: agree, differ (beyond both --margin and normal variation) or cannot tell";
        because: Option<String>, "text",
            "reason for the verdict, if the difference is within normal variation or a run's operations all failed";
    }
}

pub(crate) const COLUMNS_OF_RUNS: &[Documented] = documented! {
    "a", "text", "name of the first run's folder";
    "b", "text", "name of the second run's folder";
    "kind", "text", "operation kind, such as put";
    "compared", "text", "phases compared, such as during/before; a single phase if the row has absolute values";
    "metric", "text", "ops_per_s, response_p50_ms or response_p99_ms";
    "effect_a", "number", "the metric in A, absolute or relative to its no-fault value";
    "effect_b", "number", "the metric in B, absolute or relative to its no-fault value";
    "ratio", "factor", "effect_b / effect_a";
    "ratio_low", "factor", "lower end of the ratio's 95 % within-run interval (block bootstrap)";
    "ratio_high", "factor", "upper 95 % confidence limit of the ratio; null if a phase is shorter than three seconds";
    "margin", "factor", "largest B/A ratio treated as no change: --margin, or normal variation if larger";
    "verdict", "text", "whether the two runs match: agree, differ or cannot tell";
};

impl CompareRow {
    /// Whether the metric is a share, which is compared by difference.
    pub fn is_share(&self) -> bool {
        self.metric == NOT_OK_SHARE
    }
}

/// Compares two runs, one row for each kind, part and metric that both have. Intervals are those of the block bootstrap
/// of [`bootstrap`], *within the two runs*: they do not cover the variation between repeated recordings. The margin is
/// `margin` or `noise(kind, compared, metric)`, whichever is larger.
pub fn compare_runs(
    a: &Side,
    b: &Side,
    margin: f64,
    noise: impl Fn(&str, &str, &str) -> Option<f64>,
) -> Vec<CompareRow> {
    let mut random = Random::new(SEED);
    let mut rows = Vec::new();
    for (kind, _) in &a.kinds {
        for (compared, part) in parts(a, b) {
            let effects = (a.effect(kind, part, &mut random), b.effect(kind, part, &mut random));
            let (Some(of_a), Some(of_b)) = effects else { continue };
            for (at, metric) in METRICS.into_iter().enumerate() {
                let unit = if part.1.is_none() && metric.ends_with("_ms") { 1e6 } else { 1.0 };
                let ratio = |a: &Numbers, b: &Numbers| Some(b[at]? / a[at].filter(|&of_a| of_a > 0.0)?);
                let draws = of_a.draws.as_ref().zip(of_b.draws.as_ref());
                let interval = draws.and_then(|(a, b)| bootstrap::interval(a.iter().zip(b).map(|(a, b)| ratio(a, b))));
                let margin = noise(kind, compared, metric).map_or(margin, |noise| noise.max(margin));
                rows.push(CompareRow {
                    a: a.run.clone(),
                    b: b.run.clone(),
                    kind: kind.clone(),
                    compared,
                    metric,
                    effect_a: of_a.measured[at].map(|of_a| of_a / unit),
                    effect_b: of_b.measured[at].map(|of_b| of_b / unit),
                    ratio: ratio(&of_a.measured, &of_b.measured),
                    ratio_low: interval.map(|(low, _)| low),
                    ratio_high: interval.map(|(_, high)| high),
                    interval: interval.map(|_| IntervalKind::WithinRun),
                    margin,
                    verdict: Verdict::of_ratio(interval, margin),
                    ..CompareRow::default()
                });
            }
        }
    }
    rows
}

/// Returns the rows of [`compare_runs`] as a frame.
pub fn frame_of_runs(rows: &[CompareRow]) -> PolarsResult<DataFrame> {
    CompareRow::frame(rows)?.select(COLUMNS_OF_RUNS.iter().map(|column| column.name))
}

/// Returns the rows that count for the overall verdict: those of the main kind of operation, for each label where there
/// are several.
pub fn main_rows(compared: &[CompareRow]) -> Vec<&CompareRow> {
    let is_main = |row: &&CompareRow| {
        let own = compared.iter().filter(|other| other.label_a == row.label_a);
        row.kind == main_kind_of(own.map(|row| row.kind.as_str()))
    };
    compared.iter().filter(is_main).collect()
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
