//! Computes latency over time: quantiles of service and response time in time bins.

use analyze_read::load::{Listed, RunInfo};
use findings::Estimate;
use findings::design::ExperimentName;
use polars::prelude::*;

use super::bin_groups::BinGroups;
use super::factors::ExperimentColumns;
use super::groups::{GroupKey, Requests};
use super::repeats::{self, Repeats};
use super::time_bins::{BinColumns, RunBins, onsets_ns};
use super::{NS_PER_S, ms};
use crate::table_row::table_row;

/// Columns of `operations` that the table reads.
pub(crate) const COLUMNS_NEEDED: [&str; 4] = ["intended_ns", "start_ns", "end_ns", "outcome"];

table_row! {
    /// Operations that were due in a bin of time.
    pub struct LatencyRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        bin: BinColumns;
        ok: u64, "count", "acknowledged operations that were due in the bin";
        failed: u64, "count", "the other operations that were due in it";
        response_due: Quantiles;
        response_due_bound_from: Option<&'static str>, "text",
            "lowest percentile, such as p99, that falls among failed operations, and so is a lower bound; otherwise null";
        service_p50_ms: Option<f64>, "ms", "median service time, from sending";
        service_p99_ms: Option<f64>, "ms", "p99 service time";
    }
    unprinted {
        /// The longest response time of an acknowledged operation.
        slowest_response_ms: Option<f64>,
    }
}

table_row! {
    /// Response times in a bin. Minimum and maximum are included so that no outlier is lost.
    #[derive(Copy)]
    pub struct Quantiles {
        min_ms as "response_due_min_ms": Option<f64>, "ms",
            "shortest response time; null if no operation was due. Failed operations count as the request timeout";
        p50_ms as "response_due_p50_ms": Option<f64>, "ms", "median response time";
        p90_ms as "response_due_p90_ms": Option<f64>, "ms", "p90 response time";
        p99_ms as "response_due_p99_ms": Option<f64>, "ms", "p99 response time";
        max_ms as "response_due_max_ms": Option<f64>, "ms", "longest response time";
    }
}

/// The fields of [`Quantiles`].
const QUANTILES: [(&str, f64); 5] = [("min", 0.0), ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)];

impl LatencyRow {
    /// Returns the start and the end of the bin.
    pub fn span_s(&self) -> (f64, f64) {
        self.bin.span_s()
    }

    fn new(info: &RunInfo, deadline_ms: f64, bin: BinColumns, requests: &Requests) -> Self {
        let counts = requests.counts;
        let due = counts.due() as usize;
        let Requests { response_ns, service_ns, .. } = requests;
        let percentiles = QUANTILES.map(|(_, quantile)| Estimate::percentile(response_ns, due, quantile, deadline_ms));
        let first_bound = percentiles.iter().position(|found| found.is_some_and(|found| found.is_lower_bound));
        let [min_ms, p50_ms, p90_ms, p99_ms, max_ms] = percentiles.map(|found| Some(found?.value));
        let [service_p50_ms, service_p99_ms] =
            [0.5, 0.99].map(|quantile| Some(Estimate::percentile(service_ns, due, quantile, deadline_ms)?.value));
        Self {
            run: info.run.clone(),
            label: info.label.clone(),
            bin,
            ok: counts.ok,
            failed: counts.due() - counts.ok,
            response_due: Quantiles { min_ms, p50_ms, p90_ms, p99_ms, max_ms },
            response_due_bound_from: first_bound.map(|index| QUANTILES[index].0),
            service_p50_ms,
            service_p99_ms,
            slowest_response_ms: response_ns.max().map(ms),
        }
    }
}

/// Returns a bin length in nanoseconds that divides a workload of `length_ns` into at most `bins` bins: 1, 2 or 5 times
/// a power of ten.
pub fn bin_ns(length_ns: i64, bins: usize) -> i64 {
    let least_ns = length_ns.max(1) as f64 / bins.max(1) as f64;
    let decade_ns = 10_f64.powf(least_ns.log10().floor());
    let step = [1.0, 2.0, 5.0, 10.0].into_iter().find(|step| step * decade_ns >= least_ns * (1.0 - 1e-9));
    ((step.unwrap_or(10.0) * decade_ns).round() as i64).max(1_000_000)
}

/// Returns quantiles of latency in each bin. An operation belongs to the bin of its intended start, unless a fault
/// caught it in flight. `operations` has the columns [`COLUMNS_NEEDED`].
pub fn rows(operations: &DataFrame, info: &RunInfo, bins: RunBins, onsets: &Onsets) -> PolarsResult<Vec<LatencyRow>> {
    let mut groups = BinGroups::new(&[], vec![(info, bins)], true);
    groups.add_by_start(0, operations, onsets)?;
    Ok(group_rows(&groups, &[Vec::new()]))
}

/// Returns a row for each bin and each of `keys`, named after the first run.
pub(crate) fn group_rows(groups: &BinGroups<'_>, keys: &[GroupKey]) -> Vec<LatencyRow> {
    let (info, _) = groups.runs[0];
    let deadline_ms = groups.runs.iter().map(|(info, _)| info.deadline_ms).fold(f64::INFINITY, f64::min);
    groups.rows(keys, |bin, requests| LatencyRow::new(info, deadline_ms, bin, requests))
}

/// Decides at which time a request counts, in every plot and table of latency over time.
#[derive(Default)]
pub struct Onsets(Vec<Onset>);

/// The start of a fault.
struct Onset {
    at_ns: i64,
    /// The longest response time of the requests that both began and ended shortly before it.
    slowest_ns: i64,
}

impl Onsets {
    pub(crate) const COLUMNS_NEEDED: [&str; 3] = ["intended_ns", "end_ns", "outcome"];

    /// `operations` has all requests of the run, so that no selection changes their times.
    pub(crate) fn new(listed: &Listed, operations: &DataFrame, info: &RunInfo) -> PolarsResult<Self> {
        const REQUESTS_MIN: i64 = 5;
        let onsets_ns = onsets_ns(listed, info);
        let mut onsets: Vec<_> = onsets_ns.iter().map(|&at_ns| Onset { at_ns, slowest_ns: 0 }).collect();
        if !onsets.is_empty() {
            let interval_ns = info.phases.end_ns() / operations.height().max(1) as i64;
            let lookback_ns = (REQUESTS_MIN * interval_ns).max(NS_PER_S / 2);
            for operation in super::operations(operations)? {
                let next = onsets_ns.partition_point(|&at_ns| at_ns <= operation.intended_ns);
                if let Some(onset) = onsets.get_mut(next)
                    && operation.intended_ns >= onset.at_ns - lookback_ns
                    && operation.end_ns < onset.at_ns
                {
                    onset.slowest_ns = onset.slowest_ns.max(operation.response_ns());
                }
            }
        }
        Ok(Self(onsets))
    }

    /// A request that a fault caught in flight counts from the fault's start, or else latency would rise before its cause.
    pub(crate) fn time_ns(&self, intended_ns: i64, end_ns: i64) -> i64 {
        match self.0.get(self.0.partition_point(|onset| onset.at_ns <= intended_ns)) {
            // One that was already late has another cause.
            Some(onset) if onset.at_ns < end_ns.min(intended_ns + 2 * onset.slowest_ns) => onset.at_ns,
            _ => intended_ns,
        }
    }
}

table_row! {
    /// The repeats of a label in a bin of time.
    pub struct RepeatsRow {
        label: String, "text", "label name";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        from_s: f64, "s", "start of the time bin, from the end of the warm-up";
        runs: u64, "count", "runs that cover this time bin";
        ..columns: [Repeats; "{column}" in [
            "failed", "response_due_p50_ms", "response_due_p99_ms", "response_due_max_ms",
        ]];
        ..experiment: ExperimentColumns;
    }
}

/// Combines repeats bin by bin; all must have bins of one length.
pub fn across(name: &ExperimentName, leader_changed: bool, runs: &[&Vec<LatencyRow>]) -> Vec<RepeatsRow> {
    let values = |row: &LatencyRow| {
        let Quantiles { p50_ms, p99_ms, max_ms, .. } = row.response_due;
        (row.bin.from_s, [Some(row.failed as f64), p50_ms, p99_ms, max_ms])
    };
    let found = repeats::across(runs.iter().flat_map(|rows| rows.iter()).map(values));
    let row = |(from_s, runs, columns)| RepeatsRow {
        label: name.label.clone(),
        experiment: name.into(),
        leader_changed,
        from_s,
        runs,
        columns,
    };
    found.into_iter().map(row).collect()
}
