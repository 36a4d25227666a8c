//! Computes latency over time: quantiles of service and response time in time bins.

use analyze_read::load::RunInfo;
use findings::Estimate;
use findings::design::ExperimentName;
use polars::prelude::*;
use stats::sorted::{Sorted, Values};

use super::factors::ExperimentColumns;
use super::repeats::{self, Repeats};
use super::time_bins::RunBins;
use super::{Counts, NS_PER_S, seconds};
use crate::table_row::table_row;

/// Columns of `operations` that the table reads.
pub(crate) const COLUMNS_NEEDED: [&str; 4] = ["intended_ns", "start_ns", "end_ns", "outcome"];

table_row! {
    /// Operations that were due in a bin of time.
    pub struct LatencyRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        from_s: f64, "s", "start of the time bin, from the end of the warm-up";
        length_s: f64, "s", "length of the time bin";
        ok: u64, "count", "acknowledged operations scheduled in the time bin";
        not_ok: u64, "count", "unacknowledged operations scheduled in the time bin";
        ..times: [Quantiles; "{time}" in ["response", "service", "response_due"]];
    }
}

table_row! {
    /// Quantiles of a time in a bin. Minimum and maximum are included so that no outlier is lost.
    #[derive(Copy)]
    pub struct Quantiles {
        min_ms as "{time}_min_ms": Option<f64>, "ms",
            "shortest latency; null if the bin has none. response and service cover acknowledged operations. response_due \
             covers all, and is the request timeout where it falls among the others";
        p50_ms as "{time}_p50_ms": Option<f64>, "ms", "median latency";
        p90_ms as "{time}_p90_ms": Option<f64>, "ms", "p90 latency";
        p99_ms as "{time}_p99_ms": Option<f64>, "ms", "p99 latency";
        max_ms as "{time}_max_ms": Option<f64>, "ms", "maximum latency";
    }
}

impl LatencyRow {
    /// Returns the start and the end of the bin.
    pub fn span_s(&self) -> (f64, f64) {
        (self.from_s, self.from_s + self.length_s)
    }

    /// Returns the response times of acknowledged operations.
    pub fn response(&self) -> &Quantiles {
        &self.times[0]
    }

    /// Returns the quantiles of service time.
    pub fn service(&self) -> &Quantiles {
        &self.times[1]
    }

    /// Returns the response times of all operations.
    pub fn response_due(&self) -> &Quantiles {
        &self.times[2]
    }
}

impl Quantiles {
    /// Returns the quantiles of `count` operations, given the times of the acknowledged ones.
    fn new(ok_ns: &Sorted, count: usize, deadline_ms: f64) -> Self {
        let [min_ms, p50_ms, p90_ms, p99_ms, max_ms] = [0.0, 0.5, 0.9, 0.99, 1.0]
            .map(|quantile| Some(Estimate::percentile(ok_ns, count, quantile, deadline_ms)?.value));
        Self { min_ms, p50_ms, p90_ms, p99_ms, max_ms }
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

/// The operations of a bin, and the times of ok ones.
#[derive(Clone, Default)]
struct Bin {
    counts: Counts,
    response_ns: Values,
    service_ns: Values,
}

/// Returns quantiles of latency in each bin. An operation belongs to the bin of its intended start, unless a fault
/// caught it in flight. `operations` has the columns [`COLUMNS_NEEDED`].
pub fn rows(operations: &DataFrame, info: &RunInfo, bins: &RunBins) -> PolarsResult<Vec<LatencyRow>> {
    rows_with_onsets(operations, info, bins, &Onsets::new(&bins.onsets_ns, operations, info)?)
}

/// As [`rows`], for some of a run's operations.
pub(super) fn rows_with_onsets(
    operations: &DataFrame,
    facts: &RunInfo,
    bins: &RunBins,
    onsets: &Onsets,
) -> PolarsResult<Vec<LatencyRow>> {
    let mut contents = vec![Bin::default(); bins.spans_ns().len()];
    for operation in super::operations(operations)? {
        let Some(index) = bins.index(onsets.time_ns(operation.intended_ns, operation.end_ns)) else { continue };
        let bin = &mut contents[index];
        bin.counts.add(operation.outcome);
        if operation.is_ok() {
            bin.response_ns.push(operation.response_ns());
            if operation.start_ns.is_some() {
                bin.service_ns.push(operation.service_ns());
            }
        }
    }
    let rows = bins.spans_ns().zip(contents).map(|(span_ns, Bin { counts, response_ns, service_ns })| {
        let [response_ns, service_ns] = [response_ns, service_ns].map(Sorted::new);
        let times =
            [(&response_ns, response_ns.len()), (&service_ns, service_ns.len()), (&response_ns, counts.due() as usize)];
        LatencyRow {
            run: facts.run.clone(),
            label: facts.label.clone(),
            from_s: seconds(span_ns.start),
            length_s: seconds(span_ns.end - span_ns.start),
            ok: counts.ok,
            not_ok: counts.due() - counts.ok,
            times: times.map(|(ok_ns, count)| Quantiles::new(ok_ns, count, facts.deadline_ms)),
        }
    });
    Ok(rows.collect())
}

/// Decides at which time a request counts, in every plot and table of latency over time.
pub(crate) struct Onsets(Vec<Onset>);

/// The start of a fault.
struct Onset {
    at_ns: i64,
    /// The longest response time of the requests that both began and ended shortly before it.
    slowest_ns: i64,
}

impl Onsets {
    /// `onsets_ns` is in ascending order. `operations` has all requests of the run, so that no selection changes their times.
    pub(crate) fn new(onsets_ns: &[i64], operations: &DataFrame, info: &RunInfo) -> PolarsResult<Self> {
        const REQUESTS_MIN: i64 = 5;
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
            "response_p50_ms", "response_p99_ms", "response_max_ms", "not_ok",
            "response_due_p50_ms", "response_due_p99_ms", "response_due_max_ms",
        ]];
        ..experiment: ExperimentColumns;
    }
}

/// Combines repeats bin by bin; all must have bins of one length.
pub fn across(name: &ExperimentName, leader_changed: bool, runs: &[&Vec<LatencyRow>]) -> Vec<RepeatsRow> {
    let values = |row: &LatencyRow| {
        let [ok, _, due] = row.times;
        (row.from_s, [ok.p50_ms, ok.p99_ms, ok.max_ms, Some(row.not_ok as f64), due.p50_ms, due.p99_ms, due.max_ms])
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
