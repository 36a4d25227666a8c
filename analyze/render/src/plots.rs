//! Draws tables as SVG plots. Plots do not compute: every number in them comes from a table.
//!
//! Colours are those of M. Okabe and K. Ito, "Color Universal Design" (2008), which people with any colour vision can
//! distinguish. Lines also differ in lightness, width or dashes, so that they can be read when printed in grey.

pub mod app;
mod axis;
mod canvas;
pub mod cdf;
mod clipping;
pub mod compare;
pub mod context;
pub mod delta;
pub mod diagnosis;
mod events;
mod figure;
pub mod grouped;
mod heading;
pub mod latency;
pub mod legend;
mod legibility;
mod limit_lines;
mod lines;
mod marks;
pub mod members;
pub mod over_time;
mod panels;
pub mod phases;
pub mod placement;
mod plotter;
pub mod recovery;
pub mod requests;
mod scale;
mod scene;
mod sections;
pub mod severity;
pub mod throughput;
pub mod timeline;
pub mod timeouts;
mod titles;
pub mod trends;
mod warnings;
mod wording;
mod y_limits;

use std::collections::BTreeMap;
use std::sync::Arc;

use analyze_measure::model::{Analysis, Results, RunAnalysis};
use analyze_measure::per_run::interrupted::InterruptedRequests;
use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::per_run::throughput::PhaseRate;
use analyze_measure::per_run::{runs, seconds};
use analyze_measure::sql::factors::Setting;
use analyze_read::load::Factors;
use analyze_read::numbers::{counted, grouped};
use analyze_tables::effects::curves::{Strength, find_strengths};
use analyze_tables::text::workload;
pub use figure::{Figure, Picture, Width};
use findings::design::{ExperimentName, RatioTo};
use findings::text::fault::{self, describe_faults};
pub use limit_lines::{Limit, LimitLines};
pub use plotter::Plotter;
use run_folder::Manifest;
use run_folder::phases::{Window, own_windows};
pub use scale::AxisScale;
pub use scene::Scene;
pub use wording::{Rename, Wording};
pub use y_limits::YLimits;

use self::marks::Mark;

/// More panels cannot be read, and take gigabytes to convert.
pub const PANELS_MAX: usize = 200;

/// A run in plots, with the table that is drawn.
#[derive(Debug, Clone)]
pub struct PlottedRun<T = ()> {
    /// The name of its folder.
    pub run: String,
    /// What it is grouped and compared by.
    pub factors: Factors,
    /// The name that it shares with its repeats.
    pub experiment: ExperimentName,
    /// The runs that are drawn behind it; see [`Self::all_with_baselines`].
    pub(crate) baselines: Vec<Arc<Self>>,
    /// Whether it has a fault, but no time before it.
    pub(crate) has_whole_run_fault: bool,
    /// Its place among the other selected runs, if its fault has a strength.
    pub strength: Option<Strength>,
    /// Empty unless it was loaded with [`analyze_measure::model::Need::Settings`].
    pub(crate) settings: Vec<Setting>,
    /// The fault in words, with its measured window.
    pub(crate) fault: String,
    /// The fault without member names and times, which repeats have in common.
    pub(crate) planned_fault: String,
    /// The workload in words.
    pub workload: String,
    /// The times in which a fault was in force, in seconds after time 0.
    pub windows_s: Vec<(f64, f64)>,
    /// Each fault and task, if there are several.
    pub(crate) faults: Vec<FaultPeriod>,
    /// End of the workload in seconds after time 0.
    pub(crate) end_s: f64,
    pub(crate) deadline_ms: f64,
    pub(crate) leader_changes: Vec<LeaderChange>,
    /// Operations by phase, the phase `all` last.
    pub(crate) rates: Vec<PhaseRate>,
    /// The times of elections that the leader won again.
    pub(crate) reelections_s: Vec<f64>,
    pub(crate) interrupted: Option<InterruptedRequests>,
    /// The rows to draw.
    pub table: T,
}

/// The times in which one fault or task was in force.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FaultPeriod {
    name: String,
    windows_s: Vec<(f64, f64)>,
}

/// A leader change with the names of the members.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct LeaderChange {
    pub(crate) at_s: f64,
    pub(crate) from: String,
    pub(crate) to: String,
}

impl<T> PlottedRun<T> {
    /// Describes a run. It has counts only if it was loaded with [`analyze_measure::model::Need::Rates`].
    pub fn new(run: &RunAnalysis, table: T) -> Self {
        let manifest = &run.listed.manifest;
        let leader_changes = run.leader_changes.iter().map(|change| {
            let [from, to] = [change.from, change.to].map(|index| manifest.leader_name(index as usize));
            LeaderChange { at_s: seconds(change.time_ns), from, to }
        });
        let rates = run.results.rates.if_requested().cloned().unwrap_or_default();
        Self {
            run: run.name().to_owned(),
            factors: run.factors.clone(),
            experiment: run.experiment.clone(),
            baselines: Vec::new(),
            has_whole_run_fault: run.ratio_to() == RatioTo::Baselines,
            strength: None,
            settings: run.results.settings.if_requested().cloned().unwrap_or_default(),
            fault: runs::fault_in_words(&run.listed),
            planned_fault: planned_fault(manifest),
            workload: workload::describe([manifest]),
            windows_s: runs::windows_s(&run.listed, &run.info.phases),
            faults: fault_periods(run),
            end_s: seconds(run.info.phases.end_ns()),
            deadline_ms: run.info.deadline_ms,
            leader_changes: leader_changes.collect(),
            rates,
            reelections_s: run.reelections_ns().map(seconds).collect(),
            interrupted: run.gaps.interrupted,
            table,
        }
    }

    /// Returns each selected run with one of its tables.
    pub fn all(analysis: &Analysis, table: impl Fn(&Results) -> T) -> Vec<Self> {
        Self::all_with(analysis, |run| table(&run.results))
    }

    fn all_with(analysis: &Analysis, table: impl Fn(&RunAnalysis) -> T) -> Vec<Self> {
        let mut strengths = find_strengths(analysis.selected());
        analysis
            .selected()
            .map(|run| Self { strength: strengths.remove(run.name()), ..Self::new(run, table(run)) })
            .collect()
    }

    /// As [`Self::all`], and gives each run its selected baselines. A whole-run fault gets the others too.
    pub fn all_with_baselines(analysis: &Analysis, table: impl Fn(&RunAnalysis) -> T) -> Vec<Self> {
        let mut all = Self::all_with(analysis, &table);
        let mut shared = BTreeMap::new();
        for (plotted, run) in all.iter_mut().zip(analysis.selected()) {
            for baseline in analysis.baselines(run).filter(|baseline| baseline.experiment != run.experiment) {
                if baseline.is_selected || plotted.has_whole_run_fault {
                    let baseline =
                        shared.entry(baseline.id).or_insert_with(|| Arc::new(Self::new(baseline, table(baseline))));
                    plotted.baselines.push(Arc::clone(baseline));
                }
            }
        }
        all
    }

    fn failed(&self) -> u64 {
        (self.due() - self.acknowledged()).saturating_sub(self.interrupted.map_or(0, |requests| requests.count))
    }

    /// Returns the bins before the first request that an interruption cut off.
    fn completed<'a>(&self, rows: &'a [LatencyRow]) -> &'a [LatencyRow] {
        let known_until_s = self.interrupted.map_or(f64::INFINITY, |requests| requests.first_due_s);
        &rows[..rows.partition_point(|row| row.span_s().1 <= known_until_s)]
    }

    fn acknowledged(&self) -> u64 {
        self.rates.last().map_or(0, |all| all.ok)
    }

    fn has_changes(&self) -> bool {
        !self.leader_changes.is_empty()
    }

    fn due(&self) -> u64 {
        self.rates.last().map_or(0, |all| all.due)
    }

    /// Describes the run, for the description of a picture.
    fn described(&self) -> String {
        let mut words = format!("{}: {}; {}.", self.run, self.fault, self.workload);
        for rate in &self.rates {
            let per_s = rate.ops_per_s.map_or(String::new(), |per_s| format!("; throughput {per_s:.1} per second"));
            let (phase, ok, due) = (rate.phase.as_str(), grouped(rate.ok), grouped(rate.due));
            words += &format!(" {phase}: {ok} of {due} operations acknowledged{per_s}.");
        }
        for change in &self.leader_changes {
            words += &format!(" Leader changed from {} to {} at {:.1} s.", change.from, change.to, change.at_s);
        }
        words
    }
}

fn fault_periods(run: &RunAnalysis) -> Vec<FaultPeriod> {
    let manifest = &run.listed.manifest;
    if manifest.spec.also.is_empty() {
        return Vec::new();
    }
    let periods = manifest.spec.faults().zip(0..).map(|(fault, number)| {
        let windows = run.listed.faults_of(number).flat_map(|event| own_windows(event, run.info.phases.end_ns()));
        let mut windows_s: Vec<_> = windows.map(Window::seconds).collect();
        windows_s.sort_by(|a, b| a.0.total_cmp(&b.0));
        FaultPeriod { name: fault::describe(fault, manifest, None), windows_s }
    });
    periods.collect()
}

fn planned_fault(manifest: &Manifest) -> String {
    let fault = describe_faults(manifest, &[]);
    if fault.is_empty() { "no fault".to_owned() } else { fault }
}

/// An experiment and its runs.
pub(crate) type Group<'a, T> = (&'a ExperimentName, Vec<&'a PlottedRun<T>>);

/// Groups runs by experiment, in the order in which the experiments first occur.
pub(crate) fn by_experiment<'a, T>(runs: impl IntoIterator<Item = &'a PlottedRun<T>>) -> Vec<Group<'a, T>> {
    group_by_key(runs.into_iter().map(|run| (&run.experiment, run)))
}

/// Groups items by their keys, in the order in which the keys first occur.
fn group_by_key<K: PartialEq, T>(items: impl Iterator<Item = (K, T)>) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for (key, item) in items {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

/// Combines the repeats of each experiment by `across`, in the order of [`by_experiment`]. Runs in which the leader changed are
/// left out, unless it changed in all of them: then the second argument of `across` is true.
pub fn combine_repeats<T, R>(
    runs: &[PlottedRun<T>],
    across: impl Fn(&ExperimentName, bool, &[&T]) -> Vec<R>,
) -> Vec<Vec<R>> {
    let of_group = |(label, group): &Group<'_, T>| {
        let has_changed = group.iter().all(|run| run.has_changes());
        let pooled = group.iter().filter(|run| has_changed || !run.has_changes());
        across(label, has_changed, &pooled.map(|run| &run.table).collect::<Vec<_>>())
    };
    by_experiment(runs).iter().map(of_group).collect()
}

/// Returns the runs of each line: many repeats together, and then each other run. One with a leader change is never pooled.
fn split_repeats<'a, T>(runs: &[&'a PlottedRun<T>]) -> Vec<Vec<&'a PlottedRun<T>>> {
    let (changed, steady): (Vec<_>, Vec<_>) = runs.iter().copied().partition(|run| run.has_changes());
    let pooled = if steady.len() >= MANY_REPEATS { steady.len() } else { 1 };
    steady.chunks(pooled).chain(changed.chunks(1)).map(<[_]>::to_vec).collect()
}

/// Returns the baselines of any of these runs, each once.
fn baselines<'a, T>(runs: &[&'a PlottedRun<T>]) -> Vec<&'a PlottedRun<T>> {
    let all = runs.iter().flat_map(|run| &run.baselines);
    all.map(|run| (&run.run, run.as_ref())).collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Returns the baselines that are drawn although they are not among these runs.
pub fn added_baselines<T>(runs: &[PlottedRun<T>]) -> Vec<&PlottedRun<T>> {
    let mut added = baselines(&runs.iter().collect::<Vec<_>>());
    added.retain(|baseline| runs.iter().all(|run| run.run != baseline.run));
    added
}

const DAGGER: &str = Mark::ChangedRun.symbol();

/// The number of runs, and in how many of them the leader changed, as in `3 runs (1†)`.
fn counted_runs<T>(group: &[&PlottedRun<T>]) -> String {
    let runs = counted(group.len(), "run");
    match (group.len(), group.iter().filter(|run| run.has_changes()).count()) {
        (_, 0) => runs,
        (1, _) => format!("{runs} {DAGGER}"),
        (_, changed) => format!("{runs} ({changed}{DAGGER})"),
    }
}

/// Formats the numbers of runs behind several lines or points, as in `2 to 3 runs`.
fn counted_repeats(counts: &[usize]) -> String {
    let most = counts.iter().copied().max().unwrap_or(0);
    match counts.iter().min() {
        Some(&fewest) if fewest < most => format!("{fewest} to {most} runs"),
        _ => counted(most, "run"),
    }
}

/// Minimum number of repeats for which a label is drawn as the median of its runs and the band between the outermost.
pub(crate) const MANY_REPEATS: usize = 3;

/// A count in few characters, as in `12k`.
fn compact_count(count: u64) -> String {
    match count {
        0..10_000 => grouped(count),
        10_000..10_000_000 => format!("{}k", (count + 500) / 1_000),
        _ => format!("{}M", (count + 500_000) / 1_000_000),
    }
}

/// The number of runs and of operations, from long to short.
fn counts(runs: String, operations: u64) -> Vec<String> {
    let (long, short) = (grouped(operations), compact_count(operations));
    vec![format!("{runs}, n = {long}"), format!("{runs}, n = {short}"), runs]
}

/// The different values, in the order in which they first occur.
fn distinct<T: PartialEq>(values: impl Iterator<Item = T>) -> Vec<T> {
    group_by_key(values.map(|value| (value, ()))).into_iter().map(|(value, _)| value).collect()
}

/// The value when all are equal.
pub fn shared<T: PartialEq>(mut values: impl Iterator<Item = T>) -> Option<T> {
    let first = values.next()?;
    values.all(|value| value == first).then_some(first)
}
