//! Computes the effects of faults: compares a run's numbers under the fault with its own before, or with those of
//! baselines.
//!
//! A run with a `before` is compared with itself: `during/before` and, where the fault was removed, `after/before`. A
//! run whose fault lasts the whole run has no `before` and is compared with the baselines of its sweep:
//! `during/baseline`. The run is the replicate: however many operations it contains, it gives one difference and one
//! ratio. Repeats are pooled, ratios as geometric means. Intervals are 95 % ones:
//!
//! - *between-run*, for two or more repeats: t intervals of the mean of the runs' differences, and of the mean
//!   logarithm of their ratios ([`stats::intervals::student`]). Against two or more baselines, Welch's interval
//!   ([`stats::intervals::welch`]) includes the variation of the baselines. In a sweep whose parts were made on several
//!   machines, each repeat is compared with its own baselines, and the t interval is that of these ratios. In
//!   simulations with three or more runs, such intervals contain the truth as often as they claim, while bootstraps over
//!   so few runs do not.
//! - *within-run*, where there is one run or one baseline: the block bootstrap in time ([`stats::bootstrap`]), which
//!   tells how exactly these runs determine their own numbers, and nothing about the next run. No effect is called
//!   significant because of such an interval.
//!
//! A sweep has many tests, and one in twenty of those without any effect is significant by chance. The p values are
//! therefore corrected by Holm's method ([`stats::intervals::holm`]), separately for each sweep and metric, over the
//! experiments' rows of the main kind. One correction over all metrics would be too strict: a median, a 90th percentile
//! and a mean of service and response time ask the same question about the same operations, and with six hundred tests
//! three repeats (two degrees of freedom) could not reach significance, however large the effect.
//!
//! Runs that should show no effect show how large a ratio is without any reason, the *noise floor*: null faults, and
//! baselines between their thirds (for ratios within a run, of `during` and `after` alike) and against each other (for
//! ratios between runs). The noise floor is the largest ratio among single runs, not an interval: with fewer such runs
//! it is smaller by chance. An effect within it is not called significant, whatever its p value: repeats can make a
//! small difference certain, but not that the fault caused it.

mod estimate;
mod matching;
mod noise;
mod rows;
mod tail;
mod within;

use std::collections::{BTreeMap, BTreeSet};

use findings::app::AppSummary;
use polars::prelude::*;
use run_folder::manifest::Role;

use super::groups::{KindKey, place_of_kind};
use super::table_row::named_enum;
use crate::load::Factors;
use crate::numbers::ratio_in_words;
use run_folder::phases::Phase;
use stats::intervals::Bounded;

pub use estimate::IntervalKind;
use matching::comparisons;
pub(crate) use noise::FLOOR_MIN;
pub(in crate::tables) use rows::leave_out_without_baseline;
pub use rows::{DeltaRow, Effect, by_label, by_run, frame_by_label, frame_by_run, group_count};
pub use tail::{is_at_least, is_supported};
pub use within::{COLUMNS_NEEDED, within};

/// The compared metrics: columns of the summary, and `not_ok_share`, the share of due operations that were not
/// acknowledged.
pub const METRICS: [&str; 14] = [
    "ops_per_s",
    "response_mean_ms",
    "response_p50_ms",
    "response_p90_ms",
    "response_p95_ms",
    "response_p99_ms",
    "response_p99_9_ms",
    "service_mean_ms",
    "service_p50_ms",
    "service_p90_ms",
    "service_p95_ms",
    "service_p99_ms",
    "service_p99_9_ms",
    NOT_OK_SHARE,
];

/// The one of [`METRICS`] that is a share and is compared by difference.
pub const NOT_OK_SHARE: &str = "not_ok_share";

/// A group of a run's operations.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Group {
    /// The values of its keys as text; equal for the groups of repeats that are pooled.
    pub name: String,
    /// One row with its keys.
    pub keys: DataFrame,
    /// Groups of baselines with the same text here are its references.
    pub baseline: String,
    /// Whether these groups may consist of another number of members, so that throughput cannot be compared.
    pub has_other_size: bool,
}

/// A run with its numbers.
#[derive(Debug, Clone)]
pub struct Measured {
    /// Name of the run folder.
    pub run: String,
    /// The run's factors.
    pub factors: Factors,
    /// The operations that the numbers are about; by default all.
    pub group: Group,
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: usize,
    /// Whether the run gets its own rows, besides being a reference for others.
    pub is_shown: bool,
    /// The [`super::summary`] of the run; for a run without a fault with the phases of
    /// [`run_folder::phases::Phases::middle_third`].
    pub summary: DataFrame,
    /// [`within`] of the run, with phase `all` where it is a baseline; empty where intervals of single runs are not
    /// needed.
    pub within: IntervalsWithin,
    /// What its application did, by the run's real phases; absent without one, and for a part of the operations.
    pub app: Option<Arc<AppSummary>>,
}

named_enum! {
    /// The two sides of a comparison.
    pub enum Compared {
        /// The run under the fault, and itself before.
        DuringBefore = "during/before",
        /// The run after the fault, and itself before.
        AfterBefore = "after/before",
        /// The run under the fault, or a baseline, and the other baselines.
        DuringBaseline = "during/baseline",
    }
}

impl Compared {
    /// Returns the cohort whose baselines all repeats of a run are compared with; `None` where each repeat has references
    /// of its own.
    pub(in crate::tables) fn shared_cohort(self, factors: &Factors) -> Option<&str> {
        (self == Self::DuringBaseline && factors.block.is_none()).then_some(&factors.cohort)
    }
}

/// Intervals within a run, in the order of [`METRICS`].
type Intervals = [Option<(f64, f64)>; METRICS.len()];

/// Intervals within a run by kind of operation and phase, as [`within`] returns them.
pub type IntervalsWithin = BTreeMap<(String, Phase), Intervals>;

/// The numbers of one kind of operation in one part of a run, or pooled over several runs.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct Level {
    due: u64,
    ok: u64,
    /// In the order of [`METRICS`].
    values: [Option<f64>; METRICS.len()],
    /// Their intervals within the run.
    within: Intervals,
}

impl Level {
    fn bounded(&self, metric: usize) -> Option<Bounded> {
        Some(Bounded { value: self.values[metric]?, interval: self.within[metric] })
    }

    /// Pools several runs: counts are added, and the share that was not acknowledged is that of all due operations. The
    /// other numbers are geometric means over the runs; for times, over the runs that acknowledged something.
    fn pooled(levels: &[Self]) -> Self {
        let sum = |of: fn(&Self) -> u64| levels.iter().map(of).sum();
        let (due, ok) = (sum(|level| level.due), sum(|level| level.ok));
        let values = std::array::from_fn(|metric| match METRICS[metric] {
            NOT_OK_SHARE => not_ok_share(due, ok),
            _ => stats::geometric_mean(&values(levels, metric)?),
        });
        Self { due, ok, values, within: [None; METRICS.len()] }
    }
}

/// Whether a metric is a time, which runs without acknowledged operations do not have.
fn is_time(metric: usize) -> bool {
    METRICS[metric].ends_with("_ms")
}

/// Returns a number for each of several runs; for times, only for the runs that have one.
fn values(levels: &[Level], metric: usize) -> Option<Vec<f64>> {
    let found = levels.iter().map(|level| level.values[metric]);
    if is_time(metric) { Some(found.flatten().collect()) } else { found.collect() }
}

/// Returns the share of due operations that were not acknowledged; `None` where none was due.
pub(super) fn not_ok_share(due: u64, ok: u64) -> Option<f64> {
    (due > 0).then(|| due.saturating_sub(ok) as f64 / due as f64)
}

/// The numbers of one run, by kind (in the general order of kinds) and phase.
type Levels = BTreeMap<KindKey, BTreeMap<Phase, Level>>;

#[derive(Debug, Clone)]
struct Comparison<'a> {
    run: &'a Measured,
    /// Position in the order of kinds, and name.
    kind: KindKey,
    compared: Compared,
    changed: Level,
    /// The pooled reference; absent where there is no baseline.
    reference: Option<Level>,
    /// The single runs of the reference. For a baseline this is only [`Self::reference`]: its comparison determines the
    /// noise floor of others and gets no interval.
    references: Vec<Level>,
    /// Number of baselines; absent where a run is compared with itself.
    baselines: Option<usize>,
    /// In the order of [`METRICS`].
    ratios: [Option<f64>; METRICS.len()],
}

impl<'a> Comparison<'a> {
    fn new(
        run: &'a Measured,
        kind: &KindKey,
        compared: Compared,
        changed: Level,
        references: Vec<Level>,
        baselines: Option<usize>,
    ) -> Self {
        let reference = match &references[..] {
            [] => None,
            [one] => Some(*one),
            several => Some(Level::pooled(several)),
        };
        let ratios = std::array::from_fn(|metric| ratio(changed.values[metric]?, reference?.values[metric]?));
        Self { run, kind: kind.clone(), compared, changed, reference, references, baselines, ratios }
    }

    /// Whether all repeats are compared with the same runs; otherwise each has references of its own.
    fn shares_references(&self) -> bool {
        self.compared.shared_cohort(&self.run.factors).is_some()
    }

    /// Comparisons with the same cohort, group, kind and type (between runs, or between the parts of one) share a noise
    /// floor.
    fn setting(&self) -> ((&'a str, &'a str), &str, bool) {
        ((&self.run.factors.cohort, &self.run.group.baseline), &self.kind.1, self.compared == Compared::DuringBaseline)
    }
}

fn ratio(changed: f64, reference: f64) -> Option<f64> {
    (reference > 0.0 && changed >= 0.0).then(|| changed / reference)
}

/// Whether other runs are compared with this one: finished, without a fault or a leader change.
pub fn is_reference(run: &Measured) -> bool {
    !run.factors.is_failed
        && run.factors.fault.is_none()
        && run.factors.role == Role::Baseline
        && run.leader_changes == 0
}

fn levels(run: &Measured) -> PolarsResult<Levels> {
    let summary = &run.summary;
    let (kinds, phases) = (summary.column("kind")?.str()?, summary.column("phase")?.str()?);
    let (due, ok) = (summary.column("count")?.u64()?, summary.column("ok")?.u64()?);
    let metrics: Vec<Option<&Float64Chunked>> = METRICS
        .iter()
        .map(|name| if *name == NOT_OK_SHARE { Ok(None) } else { summary.column(name)?.f64().map(Some) })
        .collect::<PolarsResult<_>>()?;
    let mut levels = Levels::new();
    for row in 0..summary.height() {
        let kind = kinds.get(row).unwrap_or_default();
        let named = phases.get(row).unwrap_or_default();
        let Some(phase) = Phase::ALL.into_iter().find(|phase| phase.as_str() == named) else { continue };
        let (due, ok) = (due.get(row).unwrap_or(0), ok.get(row).unwrap_or(0));
        let level = Level {
            due,
            ok,
            values: std::array::from_fn(|metric| match metrics[metric] {
                Some(values) => values.get(row),
                None => not_ok_share(due, ok),
            }),
            within: run.within.get(&(kind.to_owned(), phase)).copied().unwrap_or_default(),
        };
        levels.entry((place_of_kind(kind), kind.to_owned())).or_default().insert(phase, level);
    }
    Ok(levels)
}

/// Returns the kind that represents all operations of a run: `all`, or the only one.
pub fn main_kind(kinds: &StringChunked) -> String {
    main_kind_of(kinds.iter().flatten()).to_owned()
}

/// As [`main_kind`], of the kinds of typed rows.
pub fn main_kind_of<'a>(kinds: impl Iterator<Item = &'a str>) -> &'a str {
    let main = |first, kind| if kind == super::groups::ALL_KINDS { kind } else { first };
    kinds.reduce(main).unwrap_or_default()
}

/// A noise floor.
#[derive(Debug, Clone, PartialEq)]
pub struct Floor {
    kind: String,
    /// Whether it applies to ratios between runs, not between the parts of one run.
    is_between_runs: bool,
    metric: &'static str,
    /// The largest ratio, or its inverse, among runs that should show no effect.
    pub factor: f64,
}

impl Floor {
    /// Whether the floor applies to a comparison as named by [`super::compare`]: names of ratios have a slash, those of
    /// values have none.
    pub fn is_of(&self, kind: &str, compared: &str, metric: &str) -> bool {
        let is_between_runs = !compared.contains('/');
        self.kind == kind && self.metric == metric && self.is_between_runs == is_between_runs
    }
}

/// Returns the noise floors of a cohort from its hidden runs; the shown runs are those to be judged.
pub fn floors(runs: &[Measured], cohort: &str) -> PolarsResult<Vec<Floor>> {
    let mut all = comparisons(runs)?;
    all.retain(|row| !row.run.is_shown && row.run.factors.cohort == cohort);
    let noise = noise::Noise::of(&all);
    let mut floors = Vec::new();
    for (kind, is_between_runs, factors) in noise.all() {
        let known = METRICS.into_iter().zip(factors).filter_map(|(metric, factor)| Some((metric, factor?)));
        floors.extend(known.map(|(metric, factor)| Floor { kind: kind.to_owned(), is_between_runs, metric, factor }));
    }
    Ok(floors)
}

/// Says how much the machines that made the parts of a sweep differ: by the largest factors between the baselines of one
/// workload. `None` where one machine made all runs.
fn machines_note(runs: &[Measured]) -> PolarsResult<Option<String>> {
    // By cohort and group, and by machine.
    let mut baselines: BTreeMap<(&str, &str), BTreeMap<&str, Vec<Level>>> = BTreeMap::new();
    for run in runs.iter().filter(|run| is_reference(run)) {
        let Some((_, machine)) = &run.factors.block else { continue };
        let levels = levels(run)?;
        let main = main_kind_of(levels.keys().map(|(_, kind)| kind.as_str()));
        let level = levels.get(&(place_of_kind(main), main.to_owned())).and_then(|phases| phases.get(&Phase::All));
        baselines.entry((&run.factors.cohort, &run.group.name)).or_default().entry(machine).or_default().extend(level);
    }
    let machines: BTreeSet<&str> = baselines.values().flat_map(BTreeMap::keys).copied().collect();
    let factor = |metric: &str| {
        let metric = METRICS.iter().position(|known| *known == metric)?;
        let of_cohort = |machines: &BTreeMap<&str, Vec<Level>>| {
            let values = || machines.values().filter_map(|levels| Level::pooled(levels).values[metric]);
            ratio(values().reduce(f64::max)?, values().reduce(f64::min)?)
        };
        baselines.values().filter_map(of_cohort).reduce(f64::max).map(ratio_in_words)
    };
    let factors = factor("ops_per_s").zip(factor("response_p50_ms")).filter(|_| machines.len() > 1);
    Ok(factors.map(|(throughput, latency)| {
        format!(
            "runs of {} machines, whose baselines differ by up to x{throughput} in throughput and x{latency} in median \
             response time; effects are computed within each machine",
            machines.len()
        )
    }))
}

/// Returns notes about references: how much those of several machines differ, runs without a baseline, and baselines that
/// cannot serve as one.
pub fn notes(runs: &[Measured]) -> PolarsResult<Vec<String>> {
    let mut notes = Vec::from_iter(machines_note(runs)?);
    let all = comparisons(runs)?;
    let lacking = all.iter().filter(|row| row.run.is_shown && row.reference.is_none());
    let (of_groups, of_runs): (Vec<_>, Vec<_>) = lacking.partition(|row| has_baselines(row.run, runs));
    if of_groups.iter().any(|row| !row.run.group.name.is_empty()) {
        notes.push("groups without operations in the baselines have no ratios".to_owned());
    }
    let of_whole_runs = of_groups.into_iter().filter(|row| row.run.group.name.is_empty());
    let mut lacking: Vec<&str> = of_runs.into_iter().chain(of_whole_runs).map(|row| row.run.run.as_str()).collect();
    lacking.dedup();
    if let Some(first) = lacking.first() {
        let others = if lacking.len() > 1 { format!(" and {} more", lacking.len() - 1) } else { String::new() };
        notes.push(format!(
            "no baseline for {first}{others}: record a run without a fault in the same sweep (or beside it, if it is in \
             none), with the same workload and cluster"
        ));
    }
    let is_never = |run: &&Measured| run.is_shown && !all.iter().any(|row| row.run.run == run.run);
    let mut never: Vec<&str> = runs.iter().filter(is_never).map(|run| run.run.as_str()).collect();
    never.dedup();
    if !never.is_empty() {
        notes.push(format!("nothing to compare in {}: no fault was in force", never.join(", ")));
    }
    match count_baselines(runs, |run| run.leader_changes > 0) {
        0 => {}
        1 => notes.push("1 baseline is not used, because the leader changed in it".to_owned()),
        count => notes.push(format!("{count} baselines are not used, because the leader changed in them")),
    }
    match count_baselines(runs, |run| run.factors.is_failed) {
        0 => {}
        1 => notes.push("1 baseline is not used, because it failed".to_owned()),
        count => notes.push(format!("{count} baselines are not used, because they failed")),
    }
    Ok(notes)
}

fn has_baselines(run: &Measured, runs: &[Measured]) -> bool {
    runs.iter().any(|other| is_reference(other) && other.factors.comparable() == run.factors.comparable())
}

/// Counts the runs without a fault that meet a condition, each once however many groups it has.
fn count_baselines(runs: &[Measured], condition: fn(&Measured) -> bool) -> usize {
    let baselines = runs.iter().filter(|run| run.factors.fault.is_none() && condition(run));
    baselines.map(|run| &run.run).collect::<BTreeSet<_>>().len()
}
