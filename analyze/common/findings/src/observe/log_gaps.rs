//! Finds the times in which an imported log lacks requests. Requests may have hung or failed in them, unlogged.

use std::ops::Range;

use run_folder::operation::Timing;
use run_folder::phases::Phases;
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};

/// A script that starts a program for each request sometimes pauses this long.
const GAP_NS_MIN: i64 = 250_000_000;
/// A gap is this many times the 90th percentile of the pauses, which random arrivals reach once in 100,000 requests.
const GAP_FACTOR: i64 = 5;
/// The fewest pauses before a fault that show what is usual.
const USUAL_PAUSES_MIN: usize = 10;
/// A fault in which fewer requests are expected may have half of them by chance.
const EXPECTED_REQUESTS_MIN: f64 = 20.0;

/// The times in which a log lacks requests.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LogGaps {
    /// The unusual times without a request.
    pauses_ns: Vec<Range<i64>>,
    /// The time of the fault, if most of its requests have no row.
    sparse_ns: Option<Range<i64>>,
}

impl LogGaps {
    /// Finds the gaps of a run; it has none unless it was imported.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest, faults: &[FaultEvent], phases: &Phases) -> Result<Self> {
        if manifest.imported.is_none() || !manifest.knows("operations.end_ns") {
            return Ok(Self::default());
        }
        let mut requests = Vec::new();
        reader::each_timing(folder, &mut |_, _, request| requests.push(request))?;
        requests.sort_by_key(|request| request.intended_ns);
        let deadline_ns = manifest.spec.workload.deadline_ms as f64 * 1e6;
        let fault_ns = phases.window().map(|window| window.from_ns..window.to_ns);
        Ok(Self {
            pauses_ns: find_pauses(&requests, manifest.has_all_failures(), faults, phases),
            sparse_ns: fault_ns.filter(|fault_ns| lacks_most_requests(&requests, fault_ns, deadline_ns)),
        })
    }

    /// Returns the length of the longest pause that reaches into a time.
    pub fn longest_pause_ns(&self, time_ns: &Range<i64>) -> Option<i64> {
        longest_overlapping_ns(&self.pauses_ns, time_ns)
    }

    /// Returns the length of the fault, if it reaches into a time and most of its requests have no row.
    pub fn sparse_ns(&self, time_ns: &Range<i64>) -> Option<i64> {
        longest_overlapping_ns(self.sparse_ns.as_slice(), time_ns)
    }

    /// Whether requests of this time may be missing.
    pub fn overlaps(&self, time_ns: &Range<i64>) -> bool {
        self.longest_pause_ns(time_ns).or(self.sparse_ns(time_ns)).is_some()
    }
}

fn longest_overlapping_ns(gaps_ns: &[Range<i64>], time_ns: &Range<i64>) -> Option<i64> {
    let within = gaps_ns.iter().filter(|gap_ns| gap_ns.start < time_ns.end && gap_ns.end > time_ns.start);
    within.map(|gap_ns| gap_ns.end - gap_ns.start).max()
}

/// Whether the fault has less than half of the requests that its clients would have sent. Slow responses explain fewer
/// requests, so this assumes the clients that they slow down most: a closed loop of as few as could have sent the requests
/// before the fault.
fn lacks_most_requests(requests: &[Timing], fault_ns: &Range<i64>, deadline_ns: f64) -> bool {
    let [start, end] =
        [fault_ns.start, fault_ns.end].map(|time_ns| requests.partition_point(|request| request.intended_ns < time_ns));
    let before = &requests[..start];
    if before.len() <= USUAL_PAUSES_MIN {
        return false;
    }
    let interval_ns = (fault_ns.start - before[0].intended_ns) as f64 / before.len() as f64;
    let usual_wait_ns = total_wait_ns(before, deadline_ns) / before.len() as f64;
    let clients = (usual_wait_ns / interval_ns).ceil().max(1.0);
    // A request that began earlier can keep its client waiting too.
    let pending_ns: f64 = before.iter().map(|request| (request.end_ns - fault_ns.start).max(0) as f64).sum();
    let during = &requests[start..end];
    let added_wait_ns = pending_ns + total_wait_ns(during, deadline_ns) - usual_wait_ns * during.len() as f64;
    let length_ns = (fault_ns.end - fault_ns.start) as f64;
    let explained_ns = during.len() as f64 * interval_ns + added_wait_ns.max(0.0) / clients;
    length_ns / interval_ns >= EXPECTED_REQUESTS_MIN && explained_ns < length_ns / 2.0
}

/// A failure may be logged with only its end, and so counts as a timeout.
fn total_wait_ns(requests: &[Timing], deadline_ns: f64) -> f64 {
    let waits_ns = requests.iter().map(|request| {
        let logged_ns = (request.end_ns - request.intended_ns) as f64;
        if request.is_ok() || logged_ns > 0.0 { logged_ns } else { deadline_ns }
    });
    waits_ns.sum()
}

fn find_pauses(requests: &[Timing], has_all_failures: bool, faults: &[FaultEvent], phases: &Phases) -> Vec<Range<i64>> {
    let Some(first) = requests.first() else { return Vec::new() };
    let mut busy_until_ns = first.end_ns;
    let mut pauses_ns = Vec::new();
    for request in &requests[1..] {
        // A failure may be logged with only its end, and then accounts for the pause before it.
        if request.is_ok() || !has_all_failures {
            pauses_ns.push(busy_until_ns..request.intended_ns.max(busy_until_ns));
        }
        busy_until_ns = busy_until_ns.max(request.end_ns);
    }
    let usual_ns = longest_usual_ns(&pauses_ns, phases.window().map_or(0, |window| window.from_ns));
    // An outage that lasts as long as the fault can end a log early, and so can a crash of its client.
    if let Some(fault_end_ns) = faults.iter().filter_map(|fault| fault.asked_clear_ns).max() {
        // The run ends with the log, and the gap must reach into it.
        pauses_ns.push(busy_until_ns.min(phases.end_ns() - 1)..fault_end_ns);
    }
    pauses_ns.retain(|pause_ns| phases.clock_step().visible_ns(pause_ns.end - pause_ns.start) > usual_ns);
    pauses_ns
}

/// Judges by the time before the fault if possible, because a fault can cause any number of gaps.
fn longest_usual_ns(pauses_ns: &[Range<i64>], fault_start_ns: i64) -> i64 {
    let before_ns = &pauses_ns[..pauses_ns.partition_point(|pause_ns| pause_ns.end <= fault_start_ns)];
    let has_before = before_ns.len() >= USUAL_PAUSES_MIN;
    let usual_ns = if has_before { before_ns } else { pauses_ns };
    let mut lengths_ns: Vec<i64> = usual_ns.iter().map(|pause_ns| pause_ns.end - pause_ns.start).collect();
    lengths_ns.sort_unstable();
    let p90_ns = stats::nearest_rank(lengths_ns.len(), 0.9).map_or(0, |rank| lengths_ns[rank]);
    // A client that sends in bursts has long pauses before the fault too.
    let recurring_ns = if has_before { lengths_ns[lengths_ns.len() - 2] } else { 0 };
    GAP_NS_MIN.max(GAP_FACTOR * p90_ns).max(2 * recurring_ns)
}
