//! Counts the acknowledgements that arrived in each second of a run, and the failures among the operations due in it.

use std::collections::BTreeSet;

use analyze_read::load::RunInfo;
use findings::design::ExperimentName;
use findings::summary::Counts;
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
pub const COLUMNS_NEEDED: [&str; 3] = ["intended_ns", "end_ns", "outcome"];

table_row! {
    /// The operations of a second. Acknowledgements that arrived in the warm-up or after the workload are in no second;
    /// [`super::summary`] counts every operation.
    pub struct ThroughputRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        bin: BinColumns;
        outcomes: OutcomeCounts;
        ops_per_s: f64, "ops/s", "acknowledged operations per second";
        not_ok_share: Option<f64>, "share",
            "share of the operations due in this bin that were not acknowledged; null if none was due";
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
    let mut counter = ThroughputCounter::new(&[], vec![(info, bins)]);
    counter.add(0, operations)?;
    Ok(counter.rows(&[Vec::new()]))
}

/// Counts the operations of one run, or of a pool of runs. As in the summary, throughput counts acknowledgements when
/// they arrived, and a failure counts when its operation was due.
pub(crate) struct ThroughputCounter<'a> {
    by_end: BinGroups<'a>,
    /// The operations that ended in another bin than they were due in. Regrouping only these is faster, because rows are
    /// roughly in the order of their ends.
    crossing_by_end: BinGroups<'a>,
    crossing_by_due: BinGroups<'a>,
}

impl<'a> ThroughputCounter<'a> {
    pub(crate) fn new(keys: &[&'static str], runs: Vec<(&'a RunInfo, RunBins)>) -> Self {
        Self {
            by_end: BinGroups::new(keys, runs.clone(), false),
            crossing_by_end: BinGroups::new(keys, runs.clone(), false),
            crossing_by_due: BinGroups::new(keys, runs, false),
        }
    }

    /// Adds operations of the run with this index.
    pub(crate) fn add(&mut self, run: usize, operations: &DataFrame) -> PolarsResult<()> {
        self.by_end.add_by_end(run, operations)?;
        for chunk in operations.clone().split_chunks() {
            let crossing = self.by_end.select_crossing(run, &chunk)?;
            self.crossing_by_end.add_by_end(run, &crossing)?;
            self.crossing_by_due.add_by_due(run, &crossing)?;
        }
        Ok(())
    }

    /// Returns the groups that have operations, in order.
    pub(crate) fn keys(&self) -> BTreeSet<GroupKey> {
        self.by_end.keys().into_iter().chain(self.crossing_by_due.keys()).collect()
    }

    /// Returns a row for each bin and each of `keys`, named after the first run.
    pub(crate) fn rows(&self, keys: &[GroupKey]) -> Vec<ThroughputRow> {
        let (info, _) = self.by_end.runs[0];
        let ended = self.by_end.rows(keys, |bin, requests| (bin, requests.counts));
        let due_earlier = self.crossing_by_end.rows(keys, |_, requests| requests.counts);
        let ended_later = self.crossing_by_due.rows(keys, |_, requests| requests.counts);
        let rows = ended.into_iter().enumerate().map(|(index, (bin, ended))| {
            // Due in a bin: what ended in it, less what was due earlier, plus what ended later.
            let mut due = subtract(ended, due_earlier[index]);
            due.merge(ended_later[index]);
            ThroughputRow {
                run: info.run.clone(),
                label: info.label.clone(),
                bin,
                outcomes: Counts { ok: ended.ok, ..due }.into(),
                ops_per_s: ended.ok as f64 / bin.length_s,
                not_ok_share: due.not_ok_share(),
            }
        });
        rows.collect()
    }
}

fn subtract(all: Counts, part: Counts) -> Counts {
    Counts {
        ok: all.ok - part.ok,
        failed: all.failed - part.failed,
        unknown: all.unknown - part.unknown,
        unsent: all.unsent - part.unsent,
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
