//! Counts the operations that ended in each second of a run.

use analyze_read::load::RunInfo;
use findings::design::ExperimentName;
use findings::flow::FlowCounter;
use polars::prelude::*;
use run_folder::phases::Phase;

use super::factors::ExperimentColumns;

use super::repeats::{self, Repeats};
use super::summary::OutcomeCounts;
use super::time_bins::{BinColumns, RunBins};
use super::{Counts, integers, outcomes};
use crate::table_row::table_row;

/// Columns of `operations` that the table reads.
pub const COLUMNS_NEEDED: [&str; 3] = ["intended_ns", "end_ns", "outcome"];

table_row! {
    /// The operations that ended in a second. Those that ended in the warm-up or after the workload are in no
    /// second; [`super::summary`] counts every operation.
    pub struct ThroughputRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        bin: BinColumns;
        outcomes: OutcomeCounts;
        ops_per_s: f64, "ops/s", "acknowledged operations per second";
        not_ok_share: Option<f64>, "share",
            "share of the operations finishing in this bin that were not acknowledged; null if none finished";
    }
    unprinted {
        /// False for a last bin that the workload did not fill, which would look like a drop in a plot.
        is_whole: bool,
    }
}

impl ThroughputRow {
    /// Returns the start and the end of the bin.
    pub fn span_s(&self) -> (f64, f64) {
        self.bin.span_s()
    }
}

/// Counts the operations of one run, with the columns [`COLUMNS_NEEDED`], in each bin.
pub fn rows(operations: &DataFrame, facts: &RunInfo, bins: RunBins) -> PolarsResult<Vec<ThroughputRow>> {
    let mut parts = Parts::new(facts, bins);
    parts.add(operations)?;
    Ok(parts.rows())
}

/// Counts a run whose operations are read in parts.
pub struct Parts<'a> {
    facts: &'a RunInfo,
    bins: RunBins,
    counts: Vec<Counts>,
}

impl<'a> Parts<'a> {
    /// Starts without operations.
    pub fn new(facts: &'a RunInfo, bins: RunBins) -> Self {
        let counts = vec![Counts::default(); bins.spans_ns().len()];
        Self { facts, bins, counts }
    }

    /// Counts the next part.
    pub fn add(&mut self, operations: &DataFrame) -> PolarsResult<()> {
        for rows in operations.clone().split_chunks() {
            let ended_ns = integers(&rows, "end_ns")?.cont_slice()?;
            for (&ended_ns, outcome) in ended_ns.iter().zip(outcomes(&rows)?) {
                if let Some(index) = self.bins.index(ended_ns) {
                    self.counts[index].add(outcome);
                }
            }
        }
        Ok(())
    }

    /// Returns the counts, as [`rows`] does.
    pub fn rows(self) -> Vec<ThroughputRow> {
        let Self { facts, bins, counts } = self;
        let end_ns = facts.phases.end_ns();
        let rows = bins.spans_ns().zip(counts).map(|(span_ns, counts)| {
            let bin = BinColumns::new(&span_ns, &facts.phases);
            ThroughputRow {
                run: facts.run.clone(),
                label: facts.label.clone(),
                bin,
                is_whole: span_ns.end < end_ns || span_ns.start + bins.length_ns <= end_ns,
                outcomes: counts.into(),
                ops_per_s: counts.ok as f64 / bin.length_s,
                not_ok_share: counts.not_ok_share(),
            }
        });
        rows.collect()
    }
}

table_row! {
    /// The repeats of a label in a second.
    pub struct RepeatsRow {
        label: String, "text", "label name";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        second: f64, "s", "start of the one-second interval, from the end of the warm-up";
        runs: u64, "count", "runs that cover this second";
        ..columns: [Repeats; "{column}" in ["ops_per_s", "not_ok_share"]];
        ..experiment: ExperimentColumns;
    }
}

/// Combines repeats second by second, without the last second where the workload did not fill it.
pub fn across(name: &ExperimentName, leader_changed: bool, runs: &[&Vec<ThroughputRow>]) -> Vec<RepeatsRow> {
    let whole = runs.iter().flat_map(|rows| rows.iter()).filter(|row| row.is_whole);
    let found = repeats::across(whole.map(|row| (row.bin.from_s, [Some(row.ops_per_s), row.not_ok_share])));
    let row = |(second, runs, columns)| RepeatsRow {
        label: name.label.clone(),
        experiment: name.into(),
        leader_changed,
        second,
        runs,
        columns,
    };
    found.into_iter().map(row).collect()
}

/// Operations of one phase, for the text beside a plot.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PhaseRate {
    /// The phase.
    pub phase: Phase,
    /// Operations that were due in it.
    pub due: u64,
    /// Those that were acknowledged.
    pub ok: u64,
    /// Acknowledged operations per second of the phase, see [`super::summary`]; `None` where its length is not
    /// known.
    pub ops_per_s: Option<f64>,
}

/// Counts the operations of one run by phase, without the warm-up and the edges, the phase `all` last. Counts and rates
/// are those of [`super::summary`].
pub fn by_phase(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<Vec<PhaseRate>> {
    let mut counts = [Counts::default(); Phase::ALL.len()];
    let mut flows = FlowCounter::default();
    let phases = &facts.phases;
    for operation in super::operations(operations)? {
        counts[phases.operation_phase(operation.intended_ns, operation.end_ns, operation.is_ok()) as usize]
            .add(operation.outcome);
        flows.add(phases, operation.timing());
    }
    let mut flows = Phase::ALL.map(|phase| flows.get(phase));
    for part in [Phase::Before, Phase::During, Phase::After, Phase::Edge] {
        let flow = flows[part as usize];
        flows[Phase::All as usize].merge(&flow);
        counts[Phase::All as usize].merge(counts[part as usize]);
    }
    let parts = phases.measured_parts().filter(|&phase| phase != Phase::All).chain([Phase::All]);
    let rates = parts.map(|phase| PhaseRate {
        phase,
        due: counts[phase as usize].due(),
        ok: counts[phase as usize].ok,
        ops_per_s: flows[phase as usize].ops_per_s(phases, phase),
    });
    Ok(rates.collect())
}
