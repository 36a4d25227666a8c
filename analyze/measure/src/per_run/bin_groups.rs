//! Groups operations by bins of time, for `throughput` and `latency`.

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::operation::Outcome;
use run_folder::phases::counts_for_throughput;

use super::groups::{GroupKey, Groups, Requests};
use super::latency::Onsets;
use super::time_bins::{BinColumns, RunBins};
use super::{integers, outcomes};

/// Collects the operations of one run, or of a pool of runs.
pub(crate) struct BinGroups<'a> {
    /// By the index of the bin.
    groups: Groups<u32>,
    /// Bins with the same index start at the same time.
    pub(super) runs: Vec<(&'a RunInfo, RunBins)>,
}

impl<'a> BinGroups<'a> {
    pub(crate) fn new(keys: &[&'static str], runs: Vec<(&'a RunInfo, RunBins)>, has_times: bool) -> Self {
        Self { groups: Groups::new(keys, has_times), runs }
    }

    /// Adds operations of the run with this index, by when they ended.
    pub(super) fn add_by_end(&mut self, run: usize, operations: &DataFrame) -> PolarsResult<()> {
        let (info, bins) = &self.runs[run];
        // A group that has responses only outside of a zoom keeps its line.
        let not_shown = self.bin_count() as u32;
        for chunk in operations.clone().split_chunks() {
            let ends_ns = integers(&chunk, "end_ns")?.cont_slice()?;
            let mut index = bins.sequential_index();
            self.groups.add(&chunk, |row, _| match index(ends_ns[row]) {
                Some(index) => Some(index as u32),
                None => counts_for_throughput(ends_ns[row], info.phases.end_ns()).then_some(not_shown),
            })?;
        }
        Ok(())
    }

    /// Returns the operations of a chunk that [`Self::add_by_end`] and [`Self::add_by_due`] put into different bins.
    pub(super) fn select_crossing(&self, run: usize, chunk: &DataFrame) -> PolarsResult<DataFrame> {
        let (info, bins) = &self.runs[run];
        let due_ns = integers(chunk, "intended_ns")?.cont_slice()?;
        let ends_ns = integers(chunk, "end_ns")?.cont_slice()?;
        let outcomes = outcomes(chunk)?;
        let mut index = bins.sequential_index();
        let mut rows = Vec::new();
        // The time of a recent operation's bin and phase. Most operations begin and end in it.
        let mut interior_ns = 0..0;
        for (row, &outcome) in outcomes.iter().enumerate() {
            if interior_ns.contains(&due_ns[row]) && interior_ns.contains(&ends_ns[row]) {
                continue;
            }
            let end_index = index(ends_ns[row]);
            let bin_ns = end_index.and_then(|index| bins.span_ns(index)).unwrap_or_default();
            let phase_ns = info.phases.interior_ns(info.phases.of(ends_ns[row]));
            interior_ns = bin_ns.start.max(phase_ns.start)..bin_ns.end.min(phase_ns.end);
            let time_ns = info.phases.operation_time_ns(due_ns[row], ends_ns[row], outcome == Outcome::Ok);
            if index(time_ns) != end_index {
                rows.push(row as IdxSize);
            }
        }
        chunk.take(&IdxCa::from_vec(PlSmallStr::EMPTY, rows))
    }

    /// Adds operations of the run with this index, by when they were due. Each stays in the phase that the summary gives it.
    pub(super) fn add_by_due(&mut self, run: usize, operations: &DataFrame) -> PolarsResult<()> {
        let (info, bins) = &self.runs[run];
        for chunk in operations.clone().split_chunks() {
            let due_ns = integers(&chunk, "intended_ns")?.cont_slice()?;
            let ends_ns = integers(&chunk, "end_ns")?.cont_slice()?;
            self.groups.add(&chunk, |row, outcome| {
                let time_ns = info.phases.operation_time_ns(due_ns[row], ends_ns[row], outcome == Outcome::Ok);
                Some(bins.index(time_ns)? as u32)
            })?;
        }
        Ok(())
    }

    /// Adds operations of the run with this index, by when they were due, unless a fault caught them in flight.
    pub(crate) fn add_by_start(&mut self, run: usize, operations: &DataFrame, onsets: &Onsets) -> PolarsResult<()> {
        let (_, bins) = &self.runs[run];
        for chunk in operations.clone().split_chunks() {
            let due_ns = integers(&chunk, "intended_ns")?.cont_slice()?;
            let ends_ns = integers(&chunk, "end_ns")?.cont_slice()?;
            let mut index = bins.sequential_index();
            self.groups.add(&chunk, |row, _| Some(index(onsets.time_ns(due_ns[row], ends_ns[row]))? as u32))?;
        }
        Ok(())
    }

    /// Returns the groups that have operations, in order.
    pub(crate) fn keys(&self) -> Vec<GroupKey> {
        let mut keys: Vec<&GroupKey> = self.groups.requests.keys().map(|(key, _)| key).collect();
        keys.dedup();
        keys.into_iter().cloned().collect()
    }

    /// Returns a row for each bin, and within it for each of these groups.
    pub(super) fn rows<Row>(&self, keys: &[GroupKey], row: impl Fn(BinColumns, &Requests) -> Row) -> Vec<Row> {
        let mut rows = Vec::new();
        for index in 0..self.bin_count() {
            let bin = BinColumns::new(index, &self.runs);
            for key in keys {
                let requests = self.groups.requests.get(&(key.clone(), index as u32)).cloned().unwrap_or_default();
                rows.push(row(bin, &requests.rank()));
            }
        }
        rows
    }

    fn bin_count(&self) -> usize {
        self.runs.iter().map(|(_, bins)| bins.len()).max().unwrap_or(0)
    }
}
