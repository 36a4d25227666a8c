//! Lists the latencies before, during and after the fault side by side, by run and pooled by label.
//!
//! The run is the replicate: each run gives one value for each quantile, and repeats are pooled as geometric means with
//! t intervals on the logarithms (see [`stats::ratio_interval`]). Runs with a leader change are pooled separately.

use polars::prelude::*;

use super::group_by::{group_items, join_groups, join_items, keys};
use super::summary::SummaryRow;
use super::table_row::table_row;
use crate::load::Factors;

/// A run with its summary.
#[derive(Debug, Clone)]
pub struct Summarised {
    /// Name of the run folder.
    pub run: String,
    /// The run's factors.
    pub factors: Factors,
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: usize,
    /// Whether the run gets its own rows, besides being a baseline for others.
    pub is_shown: bool,
    /// Its summary.
    pub summary: Vec<SummaryRow>,
}

table_row! {
    /// A quantile of a phase of a run.
    pub struct RunLevelRow {
        run: String, "text", "name of the run folder";
        label: String, "text", "the run's label; repeats share it";
        kind: String, "text", "kind of operation, as in summary";
        leader_changes: u64, "count", "changes of leader after time 0";
        phase: &'static str, "text", "before, during or after; baseline: the whole of a run without a fault";
        ok: u64, "count", "acknowledged operations of the phase";
        time: &'static str, "text", "response or service";
        quantile: &'static str, "text", "p50, p90, p99 or p99_9";
        value_ms: Option<f64>, "ms",
            "null where the phase has too few operations to distinguish the quantile from the maximum";
    }
}

table_row! {
    /// A quantile of a phase of the repeats of a label.
    pub struct LevelRow {
        label: String, "text", "the label; repeats share it";
        kind: String, "text", "kind of operation, as in summary";
        leader_changed: bool, "yes/no", "whether these are the label's runs in which the leader changed";
        phase: &'static str, "text", "before, during or after; baseline: the whole of runs without a fault";
        time: &'static str, "text", "response or service";
        quantile: &'static str, "text", "p50, p90, p99 or p99_9";
        runs: u64, "count", "runs whose phase has enough operations for the quantile";
        ok: u64, "count", "acknowledged operations of the phase in all runs";
        value_ms: Option<f64>, "ms", "geometric mean over the runs; null where there are none";
        low_ms: Option<f64>, "ms", "lower end of its 95 % t interval between runs; null with fewer than two";
        high_ms: Option<f64>, "ms", "upper end of the same";
    }
}

/// The repeats of one condition (see [`Factors`]).
#[derive(Debug)]
pub struct LabelLevels<'a> {
    /// Their factors.
    pub factors: &'a Factors,
    /// Number of runs.
    pub runs: usize,
    /// Their levels.
    pub rows: Vec<LevelRow>,
}

/// The names of the compared quantiles.
pub const QUANTILES: [&str; 4] = ["p50", "p90", "p99", "p99_9"];
/// Phases in order; `baseline` is the whole of a run without a fault.
pub const PHASES: [&str; 4] = ["baseline", "before", "during", "after"];

/// Time, quantile, its fraction, and where a summary has it.
type Value = (&'static str, &'static str, f64, fn(&SummaryRow) -> Option<f64>);

const VALUES: [Value; 8] = [
    ("response", "p50", 0.5, |row| row.response().p50_ms),
    ("response", "p90", 0.9, |row| row.response().p90_ms),
    ("response", "p99", 0.99, |row| row.response().p99_ms),
    ("response", "p99_9", 0.999, |row| row.response().p99_9_ms),
    ("service", "p50", 0.5, |row| row.service().p50_ms),
    ("service", "p90", 0.9, |row| row.service().p90_ms),
    ("service", "p99", 0.99, |row| row.service().p99_ms),
    ("service", "p99_9", 0.999, |row| row.service().p99_9_ms),
];

struct Level<'a> {
    run: &'a Summarised,
    phase: &'static str,
    summary: &'a SummaryRow,
}

impl Level<'_> {
    fn value(&self, (.., fraction, of): Value) -> Option<f64> {
        of(self.summary).filter(|_| stats::is_supported(self.summary.ok as usize, fraction))
    }
}

fn in_reading_order(runs: &[Summarised]) -> Vec<&Summarised> {
    let mut runs: Vec<&Summarised> = runs.iter().collect();
    runs.sort_by(|a, b| a.factors.reading_order(&b.factors).then_with(|| a.run.cmp(&b.run)));
    runs
}

/// Returns every phase of every run. Runs without a fault have one phase, the whole run.
fn levels<'a>(runs: &[&'a Summarised]) -> Vec<Level<'a>> {
    let level = |run: &'a Summarised, summary: &'a SummaryRow| {
        let phase = match (summary.phase.as_str(), run.factors.fault.is_some()) {
            ("all", false) => "baseline",
            (name, true) => PHASES.into_iter().find(|phase| *phase == name)?,
            _ => return None,
        };
        Some(Level { run, phase, summary })
    };
    runs.iter().copied().flat_map(|run| run.summary.iter().filter_map(move |row| level(run, row))).collect()
}

/// Returns the levels of each run, including runs that only serve as baselines.
pub fn by_run(runs: &[Summarised]) -> Vec<RunLevelRow> {
    let row = |level: &Level<'_>, value: Value| RunLevelRow {
        run: level.run.run.clone(),
        label: level.run.factors.label.clone(),
        kind: level.summary.kind.clone(),
        leader_changes: level.run.leader_changes as u64,
        phase: level.phase,
        ok: level.summary.ok,
        time: value.0,
        quantile: value.1,
        value_ms: level.value(value),
    };
    levels(&in_reading_order(runs)).iter().flat_map(|level| VALUES.map(|value| row(level, value))).collect()
}

/// Returns the levels of each condition. One whose fault lasts the whole run has no `before`; its phase `baseline` has the
/// baselines that its runs are compared with, without a leader change.
pub fn by_label(runs: &[Summarised]) -> PolarsResult<Vec<LabelLevels<'_>>> {
    let mut runs = in_reading_order(runs);
    let levels = levels(&runs);
    runs.retain(|run| run.is_shown);
    let labels = group_items(&runs, &keys!(&runs, |run| { "condition" => run.factors.condition.as_str() })?)?;
    let groups = groups(&levels)?;
    let groups_by_label = join_items(
        &keys!(&labels, |runs| { "condition" => runs[0].factors.condition.as_str() })?,
        &groups,
        &keys!(&groups, |group| { "condition" => group.levels[0].run.factors.condition.as_str() })?,
    )?;
    let labels = labels.iter().zip(groups_by_label).map(|(runs, groups)| {
        let factors = &runs[0].factors;
        LabelLevels { factors, runs: runs.len(), rows: groups.iter().flat_map(|group| group.rows(factors)).collect() }
    });
    Ok(labels.collect())
}

/// The levels of repeats for one kind of operation, and the levels of their baselines.
#[derive(Clone)]
struct Group<'a> {
    levels: Vec<&'a Level<'a>>,
    baselines: Vec<&'a Level<'a>>,
}

impl Group<'_> {
    fn rows(&self, factors: &Factors) -> Vec<LevelRow> {
        let leader_changed = self.levels[0].run.leader_changes > 0;
        let mut levels = self.levels.clone();
        if factors.fault.is_some() && !levels.iter().any(|level| level.phase == "before") {
            levels.extend(&self.baselines);
        }
        levels.sort_by_key(|level| PHASES.iter().position(|phase| *phase == level.phase));
        let phases = levels.chunk_by(|a, b| a.phase == b.phase);
        phases.flat_map(|levels| VALUES.map(|value| pooled(factors, leader_changed, levels, value))).collect()
    }
}

/// Groups the levels of the shown runs, ordered by kind, and joins them with their baselines.
fn groups<'a>(levels: &'a [Level<'a>]) -> PolarsResult<Vec<Group<'a>>> {
    let mut shown: Vec<_> = levels.iter().filter(|level| level.run.is_shown).collect();
    shown.sort_by_key(|level| (&level.summary.kind, level.run.leader_changes > 0));
    let keys = keys!(&shown, |level| {
        "condition" => level.run.factors.condition.as_str(),
        "kind" => level.summary.kind.as_str(),
        "leader_changed" => level.run.leader_changes > 0,
    })?;
    let groups = group_items(&shown, &keys)?;
    let baselines: Vec<_> =
        levels.iter().filter(|level| level.phase == "baseline" && level.run.leader_changes == 0).collect();
    let baselines = join_groups(&groups, &baseline_keys(&groups.concat())?, &baselines, &baseline_keys(&baselines)?)?;
    Ok(groups.into_iter().zip(baselines).map(|(levels, baselines)| Group { levels, baselines }).collect())
}

fn baseline_keys(levels: &[&Level<'_>]) -> PolarsResult<DataFrame> {
    keys!(levels, |level| {
        "cohort" => level.run.factors.cohort.as_str(),
        "block" => format!("{:?}", level.run.factors.block),
        "kind" => level.summary.kind.as_str(),
    })
}

/// Returns a quantile of the same kind and phase of several runs.
fn pooled(factors: &Factors, leader_changed: bool, levels: &[&Level<'_>], value: Value) -> LevelRow {
    let values: Vec<f64> = levels.iter().filter_map(|level| level.value(value)).collect();
    let (low_ms, high_ms) = stats::ratio_interval(&values).unzip();
    LevelRow {
        label: factors.label.clone(),
        kind: levels[0].summary.kind.clone(),
        leader_changed,
        phase: levels[0].phase,
        time: value.0,
        quantile: value.1,
        runs: values.len() as u64,
        ok: levels.iter().map(|level| level.summary.ok).sum(),
        value_ms: stats::geometric_mean(&values),
        low_ms,
        high_ms,
    }
}

#[cfg(test)]
mod tests {
    use run_folder::manifest::Role;

    use super::*;
    use crate::tables::summary::{DueTimes, Times};
    use run_folder::phases::Phase;

    fn summarised(run: &str, label: &str, phases: &[(Phase, u64, f64)], leader_changes: usize) -> Summarised {
        let fault = (label != "baseline").then(|| "delay 20ms".to_owned());
        let factors = Factors {
            is_failed: false,
            has_real_fault: fault.is_some(),
            label: label.to_owned(),
            family: label.to_owned(),
            value: fault.as_ref().map(|_| 20.0),
            etcd: None,
            role: if fault.is_some() { Role::Experiment } else { Role::Baseline },
            fault,
            sweep: None,
            repeat: None,
            block: None,
            cohort: "c".to_owned(),
            condition: format!("c {label}"),
        };
        let times = |ms: f64| Times {
            mean_ms: None,
            p50_ms: Some(ms),
            p90_ms: Some(ms * 2.0),
            p95_ms: None,
            p99_ms: Some(ms * 3.0),
            p99_9_ms: Some(ms * 4.0),
            max_ms: None,
        };
        let row = |&(phase, ok, ms): &(Phase, u64, f64)| SummaryRow {
            run: run.to_owned(),
            label: label.to_owned(),
            kind: "put".to_owned(),
            phase,
            length_s: None,
            count: ok,
            ok,
            failed: 0,
            unknown: 0,
            unsent: 0,
            in_flight: None,
            ops_per_s: None,
            times: [times(ms), times(ms)],
            due: DueTimes::default(),
        };
        let summary = phases.iter().map(row).collect();
        Summarised { run: run.to_owned(), factors, leader_changes, is_shown: true, summary }
    }

    /// Label, whether the leader changed, phase, runs, value and whether there is an interval, of response p50.
    fn medians(runs: &[Summarised]) -> Vec<String> {
        let labels = by_label(runs).expect("levels");
        let rows = labels.iter().flat_map(|label| &label.rows);
        rows.filter(|row| row.time == "response" && row.quantile == "p50")
            .map(|row| {
                let LevelRow { label, leader_changed, phase, runs, value_ms, low_ms, .. } = row;
                format!("{label} {leader_changed} {phase} {runs} {:?} {}", value_ms.unwrap_or(0.0), low_ms.is_some())
            })
            .collect()
    }

    #[test]
    fn repeats_are_pooled_but_not_with_runs_in_which_the_leader_changed() {
        let of = |ms: f64| {
            [(Phase::Before, 2000, 1.0), (Phase::During, 2000, ms), (Phase::After, 2000, 1.0), (Phase::All, 6000, 1.0)]
        };
        let runs = [
            summarised("a", "delay_mid", &of(4.0), 0),
            summarised("b", "delay_mid", &of(9.0), 0),
            summarised("c", "delay_mid", &of(100.0), 1),
        ];
        let expected = [
            "delay_mid false before 2 1.0 true",
            "delay_mid false during 2 6.0 true",
            "delay_mid false after 2 1.0 true",
            "delay_mid true before 1 1.0 false",
            "delay_mid true during 1 100.0 false",
            "delay_mid true after 1 1.0 false",
        ];
        assert_eq!(medians(&runs), expected);
    }

    #[test]
    fn a_fault_all_the_time_stands_beside_the_baselines() {
        let mut hidden = summarised("b2", "baseline", &[(Phase::Before, 9, 7.0), (Phase::All, 6000, 2.0)], 0);
        hidden.is_shown = false;
        let mut unsteady = summarised("b3", "baseline", &[(Phase::All, 6000, 50.0)], 1);
        unsteady.is_shown = false;
        let runs = [
            summarised("a", "delay_full", &[(Phase::During, 2000, 5.0), (Phase::All, 2000, 5.0)], 0),
            summarised("b1", "baseline", &[(Phase::Before, 9, 7.0), (Phase::All, 6000, 2.0)], 0),
            hidden,
            unsteady,
        ];
        let expected = [
            "baseline false baseline 1 2.0 false",
            "delay_full false baseline 2 2.0 true",
            "delay_full false during 1 5.0 false",
        ];
        let mut found = medians(&runs);
        found.sort();
        assert_eq!(found, expected);
    }

    #[test]
    fn baselines_of_other_machines_do_not_stand_beside_a_run() {
        let on = |machine: &str, label: &str, phase: Phase, ms: f64| {
            let mut run = summarised(machine, label, &[(phase, 6000, ms)], 0);
            run.factors.block = Some((1, machine.to_owned()));
            run
        };
        let runs = [
            on("a", "baseline", Phase::All, 2.0),
            on("b", "baseline", Phase::All, 4.0),
            on("b", "delay_full", Phase::During, 12.0),
        ];
        let found = medians(&runs);
        assert!(found.contains(&"delay_full false baseline 1 4.0 false".to_owned()), "{found:?}");
    }

    #[test]
    fn too_few_operations_have_no_tail_and_none_have_nothing() {
        let runs = [summarised("a", "delay_mid", &[(Phase::Before, 150, 1.0), (Phase::During, 0, 9.0)], 0)];
        let values: Vec<Option<f64>> = by_run(&runs).iter().map(|row| row.value_ms).collect();
        // Of 150 operations p99 leaves one above it; p99.9 would be the maximum.
        assert_eq!(&values[..4], [Some(1.0), Some(2.0), Some(3.0), None]);
        assert_eq!(&values[8..12], [None; 4]);
        assert!(medians(&[]).is_empty());
    }
}
