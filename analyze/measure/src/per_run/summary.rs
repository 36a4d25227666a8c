//! Summarises runs: one row for each run, kind of operation and phase.

mod quantities;

use std::collections::BTreeMap;

use analyze_read::load::{Kinds, Run, RunInfo};
use findings::bootstrap::{Bootstrap, PhaseIntervals};
use findings::flow::Backlog;
use findings::summary::{Counts, Summarizer};
use findings::{Estimate, PhaseLevels, Rate, ResponseTimes};
use polars::prelude::*;
use run_folder::phases::Phase;

use super::groups::Requests;
use super::kind_fold::KindFold;
use super::phase_groups::{PhaseGroup, PhaseGroups, is_of_mix};
use super::{ALL_KINDS, KindDetail};
use crate::table_row::{enum_cells, table_row};

enum_cells!(Phase);

/// Columns of `operations` that the summary reads.
pub const COLUMNS_NEEDED: [&str; 5] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome"];

table_row! {
    /// The operations of a kind and phase of a run.
    pub struct SummaryRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        kind: String, "text",
            "operation kind, such as put. 'all' is the total of a mixed workload. It excludes lease (renewals), lock \
             (time with no holder), watch (event delay) and single attempts such as put_attempt. A lost lease or lock \
             counts as failed";
        phase: Phase, "text",
            "warm_up; before, during or after the fault; edge (successful operations that may or may not have met the fault); or all \
             (everything but the warm-up)";
        length_s: Option<f64>, "s",
            "length of the phase; null if unknown. Time near the fault's start or end belongs to phase 'edge'";
        count: u64, "count", "operations that were due: ok + failed";
        outcomes: OutcomeCounts;
        #[wide] in_flight: Option<u64>, "count",
            "operations that were due in the time of the phase and still in flight at its end; null in phase 'edge'";
        ops_per_s: Option<f64>, "ops/s",
            "acknowledgements that arrived in the phase, per second; null in phase 'edge', and if --where may drop \
             some of the phase's time";
        times: TimeColumns;
    }
    unprinted {
        /// The intervals within the run.
        intervals: PhaseIntervals,
        /// From the intended start.
        response_times: ResponseTimes,
        /// From sending.
        service_times: ResponseTimes,
        /// Whether requests were piling up. Like `rate`, it is known only where the rate was judged.
        backlog: Option<Backlog>,
        /// How the responses compare with the requests.
        rate: Option<Rate>,
    }
}

table_row! {
    /// Operations by outcome.
    #[derive(Copy)]
    pub struct OutcomeCounts {
        ok: u64, "count", "acknowledged operations";
        failed: u64, "count", "operations that were not acknowledged: the sum of the next three columns";
        failed_not_applied: u64, "count", "operations that were definitely not applied (outcome 'failed')";
        failed_unknown: u64, "count", "operations that may have been applied, such as those that timed out";
        failed_unsent: u64, "count", "operations that were never sent";
    }
}

impl From<Counts> for OutcomeCounts {
    fn from(counts: Counts) -> Self {
        Self {
            ok: counts.ok,
            failed: counts.due() - counts.ok,
            failed_not_applied: counts.failed,
            failed_unknown: counts.unknown,
            failed_unsent: counts.unsent,
        }
    }
}

table_row! {
    /// The times of all operations that were due.
    pub struct TimeColumns {
        response_due_p50_ms: Option<f64>, "ms",
            "median response time, from when an operation was due. Percentiles are nearest-rank, and failed operations \
             rank as the slowest";
        response_due_p90_ms: Option<f64>, "ms", "p90 response time";
        response_due_p95_ms: Option<f64>, "ms", "p95 response time";
        response_due_p99_ms: Option<f64>, "ms", "p99 response time";
        response_due_p99_9_ms: Option<f64>, "ms", "p99.9 response time; --percentiles adds others, named likewise";
        response_due_max_ms: Option<f64>, "ms", "longest response time";
        response_due_mean_ms: Option<f64>, "ms", "mean response time; a lower bound if any operation failed";
        response_due_bound_from: Option<&'static str>, "text",
            "lowest percentile, such as p99, that falls among failed operations; otherwise null. From it on, response \
             and service times are lower bounds: the request timeout, or the slowest response if that took over 5 % \
             longer";
        service_p50_ms: Option<f64>, "ms", "median service time, from sending; failed operations rank as the slowest";
        #[wide] service_p90_ms: Option<f64>, "ms", "p90 service time";
        #[wide] service_p95_ms: Option<f64>, "ms", "p95 service time";
        service_p99_ms: Option<f64>, "ms", "p99 service time";
        #[wide] service_p99_9_ms: Option<f64>, "ms", "p99.9 service time";
        #[wide] service_max_ms: Option<f64>, "ms", "longest service time";
        #[wide] service_mean_ms: Option<f64>, "ms", "mean service time; a lower bound if any operation failed";
    }
}

/// Summarises one run: a row for each kind that occurs and each phase of the run, and a kind `all` when several occur.
/// `operations` has the columns [`COLUMNS_NEEDED`] and one row for each operation that was due.
pub fn rows(operations: &DataFrame, info: &RunInfo) -> PolarsResult<Vec<SummaryRow>> {
    Ok(Summary::from_groups(&PhaseGroups::from_run(operations, info, true)?, info).rows)
}

/// Returns the kind that represents all operations of a run: `all`, or the only one.
pub(crate) fn main_kind_of<'a>(kinds: impl Iterator<Item = &'a str>) -> &'a str {
    kinds.reduce(|first, kind| if kind == ALL_KINDS { kind } else { first }).unwrap_or_default()
}

/// A group of a run's operations.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Group {
    /// The values of its keys as text; equal for the groups of repeats that are pooled.
    pub name: String,
    /// One row with its keys.
    pub keys: DataFrame,
    /// The same for the keys that split a run.
    pub part: String,
    /// Groups of baselines with the same text here are its references.
    pub baseline: String,
    /// Whether these groups may consist of another number of members, so that throughput cannot be compared.
    pub has_other_size: bool,
}

/// The summary of a run, or of one group of its operations.
#[derive(Debug, Clone, Default)]
pub struct Summary {
    /// The operations that it covers; by default all.
    pub group: Group,
    /// One for each kind and phase.
    pub rows: Vec<SummaryRow>,
}

impl Summary {
    /// Summarises operations, and judges their rate.
    pub fn new(operations: &DataFrame, info: &RunInfo) -> PolarsResult<Self> {
        Self::with_intervals(operations, info, None)
    }

    /// As [`Self::new`], with intervals if there is a bootstrap.
    pub fn with_intervals(operations: &DataFrame, info: &RunInfo, bootstrap: Option<&Bootstrap>) -> PolarsResult<Self> {
        let mut summary = Self { group: Group::default(), rows: rows(operations, info)? };
        summary.judge([Ok::<_, PolarsError>(operations.clone())], info, bootstrap, KindDetail::Each)?;
        Ok(summary)
    }

    /// Summarises a run without holding all its columns in memory. Its rate is not judged.
    pub(crate) fn read(run: &Run, info: &RunInfo) -> analyze_read::Result<Self> {
        let mut groups = PhaseGroups::new(&[], [info], true);
        for part in run.operation_parts(&COLUMNS_NEEDED, Kinds::Mix)? {
            groups.add(&part?, &info.phases)?;
        }
        Ok(Self::from_groups(&groups.finish()?, info))
    }

    pub(super) fn from_groups(groups: &[PhaseGroup], info: &RunInfo) -> Self {
        let rows = groups.iter().map(|group| SummaryRow::new(group, info, info.deadline_ms));
        Self { group: Group::default(), rows: rows.collect() }
    }

    /// Adds the rows of leases, locks, watches and attempts, which have no total.
    pub(crate) fn add_others(&mut self, operations: &DataFrame, info: &RunInfo) -> PolarsResult<()> {
        self.rows.extend(Self::new(operations, info)?.rows.into_iter().filter(|row| row.kind != ALL_KINDS));
        Ok(())
    }

    /// Adds whether these kinds kept their rate, whether they piled up, and with a bootstrap their intervals. The draws
    /// are not kept, because they would take 56 kB for each row.
    pub(crate) fn judge<E: From<PolarsError>>(
        &mut self,
        parts: impl IntoIterator<Item = Result<DataFrame, E>>,
        info: &RunInfo,
        bootstrap: Option<&Bootstrap>,
        kinds: KindDetail,
    ) -> Result<(), E> {
        let phases = &info.phases;
        let mut fold = KindFold::new(kinds, (Summarizer::without_times(), bootstrap.map(Bootstrap::tally)));
        for part in parts {
            fold.add(&part?, |(summarizer, tally), operation| {
                summarizer.add(phases, operation.timing());
                if let (Some(bootstrap), Some(tally)) = (bootstrap, tally) {
                    bootstrap.add(tally, operation.timing());
                }
            })?;
        }
        for (kind, (summarizer, tally)) in fold.finish() {
            let by_phase = summarizer.finish();
            let drawn = bootstrap.zip(tally).map(|(bootstrap, tally)| bootstrap.intervals(&tally, info.deadline_ms));
            let drawn: BTreeMap<_, _> = drawn.into_iter().flatten().collect();
            for row in self.rows.iter_mut().filter(|row| row.kind == kind) {
                row.rate = Rate::new(phases, row.phase, &by_phase[&row.phase]);
                row.backlog = by_phase[&row.phase].flow.backlog(phases, row.phase);
                if let Some(&intervals) = drawn.get(&row.phase) {
                    row.intervals = intervals;
                    row.response_times = row.response_times.with_intervals(intervals.response);
                    row.service_times = row.service_times.with_intervals(intervals.service);
                }
            }
        }
        Ok(())
    }

    /// Returns the kind that represents all operations.
    pub fn main_kind(&self) -> &str {
        main_kind_of(self.rows.iter().map(|row| row.kind.as_str()))
    }

    /// Returns the row of a kind and phase.
    pub fn get(&self, kind: &str, phase: Phase) -> Option<&SummaryRow> {
        self.rows.iter().find(|row| row.phase == phase && row.kind == kind)
    }

    /// Returns a phase of the main kind.
    pub fn total(&self, phase: Phase) -> Option<&SummaryRow> {
        self.get(self.main_kind(), phase)
    }
}

impl SummaryRow {
    pub(crate) fn new(group: &PhaseGroup, info: &RunInfo, deadline_ms: f64) -> Self {
        let Requests { counts, ref response_ns, ref service_ns, ref failed_ns } = group.requests;
        let response_times = ResponseTimes::new(response_ns, failed_ns, deadline_ms);
        let service_times = ResponseTimes::without_bulk(service_ns, failed_ns, deadline_ms);
        Self {
            run: info.run.clone(),
            label: info.label.clone(),
            kind: group.kind.clone(),
            phase: group.phase,
            length_s: group.length_s,
            count: counts.due(),
            outcomes: counts.into(),
            in_flight: group.in_flight(),
            ops_per_s: group.ops_per_s(),
            times: TimeColumns::new(&response_times, &service_times),
            intervals: PhaseIntervals::default(),
            response_times,
            service_times,
            backlog: None,
            rate: None,
        }
    }

    /// Removes what is divided by the length of the phase.
    pub(crate) fn remove_rate(&mut self) {
        self.ops_per_s = None;
        self.intervals.ops_per_s = None;
        self.backlog = None;
        self.rate = None;
    }

    /// Whether the row is about requests of the mix, not leases, locks, watches or attempts.
    pub fn is_of_mix(&self) -> bool {
        is_of_mix(&self.kind)
    }

    /// Whether the requests of an open loop kept their rate.
    pub fn has_kept_rate(&self) -> bool {
        self.rate.is_some_and(|rate| rate.is_kept)
    }

    /// Returns what findings need of it; `None` if the phase has neither a length nor operations.
    pub fn levels(&self) -> Option<PhaseLevels> {
        (self.length_s.is_some() || self.count > 0).then(|| PhaseLevels {
            due: self.count,
            ok: self.outcomes.ok,
            ops_per_s: self.ops_per_s,
            ops_per_s_interval: self.intervals.ops_per_s,
            rate: self.rate,
            backlog: self.backlog,
            times: self.response_times,
            ..PhaseLevels::default()
        })
    }
}

impl TimeColumns {
    fn new(response: &ResponseTimes, service: &ResponseTimes) -> Self {
        let value = |estimate: Option<Estimate>| Some(estimate?.value);
        let [p50_ms, p90_ms, p95_ms, p99_ms, p99_9_ms, max_ms] = response.percentiles.map(value);
        let [service_p50_ms, service_p90_ms, service_p95_ms, service_p99_ms, service_p99_9_ms, service_max_ms] =
            service.percentiles.map(value);
        Self {
            response_due_p50_ms: p50_ms,
            response_due_p90_ms: p90_ms,
            response_due_p95_ms: p95_ms,
            response_due_p99_ms: p99_ms,
            response_due_p99_9_ms: p99_9_ms,
            response_due_max_ms: max_ms,
            response_due_mean_ms: value(response.mean),
            response_due_bound_from: response.first_bound(),
            service_p50_ms,
            service_p90_ms,
            service_p95_ms,
            service_p99_ms,
            service_p99_9_ms,
            service_max_ms,
            service_mean_ms: value(service.mean),
        }
    }
}
