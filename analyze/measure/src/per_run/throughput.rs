//! Counts the operations that ended in each second of a run.

use analyze_read::load::RunInfo;
use findings::design::ExperimentName;
use polars::prelude::*;
use run_folder::phases::Phase;

use super::bin_groups::BinGroups;
use super::factors::ExperimentColumns;
use super::groups::GroupKey;
use super::phase_groups::PhaseGroups;
use super::repeats::{self, Repeats};
use super::summary::{OutcomeCounts, main_kind_of};
use super::time_bins::{BinColumns, RunBins};
use crate::table_row::table_row;

/// Columns of `operations` that the table reads.
pub const COLUMNS_NEEDED: [&str; 2] = ["end_ns", "outcome"];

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
}

impl ThroughputRow {
    /// Returns the start and the end of the bin.
    pub fn span_s(&self) -> (f64, f64) {
        self.bin.span_s()
    }
}

/// Counts the operations of one run, with the columns [`COLUMNS_NEEDED`], in each bin.
pub fn rows(operations: &DataFrame, info: &RunInfo, bins: RunBins) -> PolarsResult<Vec<ThroughputRow>> {
    let mut groups = BinGroups::new(&[], vec![(info, bins)], false);
    groups.add_by_end(0, operations)?;
    Ok(group_rows(&groups, &[Vec::new()]))
}

/// Returns a row for each bin and each of `keys`, named after the first run.
pub(crate) fn group_rows(groups: &BinGroups<'_>, keys: &[GroupKey]) -> Vec<ThroughputRow> {
    let (info, _) = groups.runs[0];
    groups.rows(keys, |bin, requests| ThroughputRow {
        run: info.run.clone(),
        label: info.label.clone(),
        bin,
        outcomes: requests.counts.into(),
        ops_per_s: requests.counts.ok as f64 / bin.length_s,
        not_ok_share: requests.counts.not_ok_share(),
    })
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
    let whole = runs.iter().flat_map(|rows| rows.iter()).filter(|row| row.bin.is_whole);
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

/// Counts the operations of one run by phase, without the warm-up and the edges, the phase `all` last. `operations` has
/// the columns of [`super::summary`].
pub fn by_phase(operations: &DataFrame, info: &RunInfo) -> PolarsResult<Vec<PhaseRate>> {
    let groups = PhaseGroups::from_run(operations, info, false)?;
    let kind = main_kind_of(groups.iter().map(|group| group.kind.as_str()));
    let shown: Vec<Phase> = info.phases.measured_parts().chain([Phase::All]).collect();
    let rates = groups.iter().filter(|group| group.kind == kind && shown.contains(&group.phase)).map(|group| {
        let counts = group.requests.counts;
        PhaseRate { phase: group.phase, due: counts.due(), ok: counts.ok, ops_per_s: group.ops_per_s() }
    });
    Ok(rates.collect())
}
