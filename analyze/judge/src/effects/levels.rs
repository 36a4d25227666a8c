//! Lists the latencies before, during and after the fault side by side, by run and pooled by label.
//!
//! The run is the replicate: each run gives one value for each quantile, and repeats are pooled as geometric means with
//! t intervals on the logarithms (see [`stats::ratio_interval`]). Runs with a leader change are pooled separately.

use std::collections::BTreeMap;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::factors::ExperimentColumns;
use analyze_measure::per_run::metric::{Metric, Statistic, Time};
use analyze_measure::per_run::summary::SummaryRow;
use analyze_measure::table_row::table_row;
use run_folder::phases::Phase;

table_row! {
    /// A quantile of a phase of a run.
    pub struct RunLevelRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        kind: String, "text", "operation kind, such as put";
        leader_changes: u64, "count", "leader changes after the warm-up";
        phase: &'static str, "text", "before, during or after the fault; baseline for an entire run without a fault";
        ok: u64, "count", "acknowledged operations in the phase";
        time: &'static str, "text", "latency type: response, service or response_due, as in the summary";
        quantile: &'static str, "text", "p50, p90, p99 or p99_9";
        value_ms: Option<f64>, "ms", "latency at the quantile; null if the phase has too few operations";
        experiment: ExperimentColumns;
    }
    unprinted {
        /// Whether it covers all requests of a selected run.
        is_drawn: bool,
    }
}

table_row! {
    /// A quantile of a phase of the repeats of a label.
    pub struct LevelRow {
        label: String, "text", "run label, shared by repeats";
        kind: String, "text", "operation kind, such as put";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        phase: &'static str, "text", "before, during or after the fault; baseline for entire runs without a fault";
        time: &'static str, "text", "latency type: response, service or response_due, as in the summary";
        quantile: &'static str, "text", "p50, p90, p99 or p99_9";
        runs: u64, "count", "runs whose phase has enough operations for the quantile";
        ok: u64, "count", "acknowledged operations in the phase in all runs";
        value_ms: Option<f64>, "ms", "latency at the quantile, geometric mean over runs; null with too few operations";
        low_ms: Option<f64>, "ms", "lower 95 % confidence limit of the latency; null with fewer than two runs";
        high_ms: Option<f64>, "ms", "upper 95 % confidence limit of the latency";
        is_at_least: bool, "yes/no", "whether the quantile falls among unacknowledged operations in some run";
        experiment: ExperimentColumns;
    }
    unprinted {
        /// Whether it covers all requests of its runs.
        is_total: bool,
    }
}

/// The repeats of one experiment.
#[derive(Debug)]
pub struct LabelLevels<'a> {
    /// The first of them.
    pub first: &'a RunAnalysis,
    /// Number of runs.
    pub runs: usize,
    /// Their levels.
    pub rows: Vec<LevelRow>,
}

/// The names of the compared quantiles.
pub const QUANTILES: [&str; 4] = ["p50", "p90", "p99", "p99_9"];
/// Phases in order; `baseline` is the whole of a run without a fault.
pub(crate) const PHASES: [&str; 4] = ["baseline", "before", "during", "after"];

/// Returns the latencies of the table, each with the names of its time and its quantile.
fn metrics() -> impl Iterator<Item = (&'static str, &'static str, Metric)> {
    [("response", Time::Response), ("service", Time::Service), ("response_due", Time::ResponseDue)]
        .into_iter()
        .flat_map(|(time_name, time)| {
            let statistics = Statistic::ALL.into_iter().filter(|(name, _)| QUANTILES.contains(name));
            statistics.map(move |(name, statistic)| (time_name, name, Metric::Latency(time, statistic)))
        })
}

fn supported_value(row: &SummaryRow, metric: Metric) -> Option<f64> {
    row.estimate(metric).filter(|estimate| estimate.is_supported).map(|estimate| estimate.value)
}

/// Returns the rows of a run's requests, each with its index in [`PHASES`].
fn phases(run: &RunAnalysis) -> impl Iterator<Item = (usize, &SummaryRow)> {
    run.summary_rows().filter(|row| row.is_of_mix()).filter_map(|row| {
        let name = if row.phase == Phase::All && run.factors.fault.is_none() { PHASES[0] } else { row.phase.as_str() };
        Some((PHASES.iter().position(|phase| *phase == name)?, row))
    })
}

/// Returns the levels of each run, including runs that only serve as references.
pub fn by_run(analysis: &Analysis) -> Vec<RunLevelRow> {
    let mut rows = Vec::new();
    for run in analysis.runs() {
        for (phase, row) in phases(run) {
            rows.extend(metrics().map(|(time, quantile, metric)| RunLevelRow {
                run: run.name().to_owned(),
                label: run.factors.label.clone(),
                kind: row.kind.clone(),
                leader_changes: run.leader_changes.len() as u64,
                phase: PHASES[phase],
                ok: row.ok,
                time,
                quantile,
                value_ms: supported_value(row, metric),
                experiment: (&run.experiment).into(),
                is_drawn: run.is_selected && row.kind == run.main_kind(),
            }));
        }
    }
    rows
}

/// Returns the levels of each experiment. If its fault lasts the whole run, its baselines take the place of `before`.
pub fn by_label(analysis: &Analysis) -> Vec<LabelLevels<'_>> {
    let repeats = analysis.repeats(Pooling::Repeats);
    let labels = repeats.chunk_by(|a, b| a[0].experiment == b[0].experiment).map(|groups| {
        let mut rows: Vec<LevelRow> = groups.iter().flat_map(|runs| pool(analysis, runs)).collect();
        rows.sort_by(|a, b| a.kind.cmp(&b.kind));
        LabelLevels { first: groups[0][0], runs: groups.iter().map(Vec::len).sum(), rows }
    });
    labels.collect()
}

fn pool(analysis: &Analysis, runs: &[&RunAnalysis]) -> Vec<LevelRow> {
    let own: Vec<_> = runs.iter().flat_map(|run| phases(run)).collect();
    let is_full = own.iter().all(|(_, row)| matches!(row.phase, Phase::During | Phase::After));
    let baselines = analysis.all_baselines(runs).into_iter().flat_map(phases);
    let baselines = baselines.filter(|(_, baseline)| is_full && own.iter().any(|(_, row)| row.kind == baseline.kind));
    let mut cells: BTreeMap<(&str, usize), Vec<&SummaryRow>> = BTreeMap::new();
    for (phase, row) in own.iter().copied().chain(baselines) {
        cells.entry((&row.kind, phase)).or_default().push(row);
    }
    let mut pooled = Vec::new();
    for ((kind, phase), rows) in cells {
        for (time, quantile, metric) in metrics() {
            let values: Vec<f64> = rows.iter().filter_map(|row| supported_value(row, metric)).collect();
            let is_at_least = rows.iter().filter_map(|row| row.estimate(metric)).any(|run| run.is_lower_bound);
            let (low_ms, high_ms) = stats::ratio_interval(&values).filter(|_| !is_at_least).unzip();
            pooled.push(LevelRow {
                label: runs[0].factors.label.clone(),
                kind: kind.to_owned(),
                leader_changed: runs[0].has_leader_change(),
                phase: PHASES[phase],
                time,
                quantile,
                runs: values.len() as u64,
                ok: rows.iter().map(|row| row.ok).sum(),
                value_ms: stats::mean_of_repeats(&values),
                low_ms,
                high_ms,
                is_at_least,
                experiment: (&runs[0].experiment).into(),
                is_total: kind == runs[0].main_kind(),
            });
        }
    }
    pooled
}
