//! The columns that identify a row about repeats, and the value of repeats.

use analyze_measure::model::{Pooling, RunAnalysis};
use analyze_measure::table_row::{TableRow, table_row};
use findings::design::ExperimentName;
use polars::prelude::{DataFrame, PolarsResult};
use run_folder::manifest::Role;

table_row! {
    /// The repeats of an experiment, or a single run.
    pub struct Repeats {
        label: String, "text", "the runs' label";
        experiment: ExperimentName;
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        run_role: Role, "text", "experiment, baseline (no fault) or control (no effect expected)";
        fault: Option<String>, "text", "injected faults, such as 'delay 20ms', joined by 'and'; null without a fault";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null if not applicable";
        runs: u64, "count", "number of repeats; those with a leader change have a separate row. Not with --by run";
        leader_changes: u64, "count", "leader changes after the warm-up, over all runs";
        #[wide] run_names: Vec<String>, "text", "names of the runs, comma-separated";
    }
}

impl Repeats {
    pub(crate) fn new(runs: &[&RunAnalysis]) -> Self {
        let factors = &runs[0].factors;
        Self {
            label: factors.label.clone(),
            experiment: runs[0].experiment.clone(),
            sweep: factors.sweep.clone(),
            run_role: factors.role,
            fault: factors.fault.clone(),
            fault_value: factors.value,
            runs: runs.len() as u64,
            leader_changes: count_leader_changes(runs),
            run_names: run_names(runs),
        }
    }
}

pub(crate) fn count_leader_changes(runs: &[&RunAnalysis]) -> u64 {
    runs.iter().map(|run| run.leader_changes.len() as u64).sum()
}

pub(crate) fn run_names(runs: &[&RunAnalysis]) -> Vec<String> {
    runs.iter().map(|run| run.name().to_owned()).collect()
}

/// Returns the cell of the column `run`.
pub(crate) fn single_run(runs: &[&RunAnalysis], pooling: Pooling) -> Option<String> {
    (pooling == Pooling::Run).then(|| runs[0].name().to_owned())
}

/// Returns rows as a frame that has either `run` or `runs`.
pub fn frame<R: TableRow>(rows: &[R], pooling: Pooling) -> PolarsResult<DataFrame> {
    R::frame(rows)?.drop(if pooling == Pooling::Run { "runs" } else { "run" })
}
