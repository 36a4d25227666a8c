//! Finds when response times were back to normal after a fault.
//!
//! What is normal comes from the time before the fault without its stalls, so that one of them cannot hide a lasting
//! slowdown. A recovery that has been held is undone only by a slowdown that lasts, not by later spikes or drift.

use std::ops::Range;

use run_folder::phases::Window;

use super::RecoveryTime;

/// The response time of a request that failed: higher than any other.
pub const NEVER_NS: i64 = i64::MAX;

const MS: i64 = 1_000_000;
/// Healthy machines sometimes pause for this long.
const PAUSE_NS: i64 = 100 * MS;
const STEPS_PER_BIN: i64 = 5;

/// The intended start and the response time of requests, ordered by the start.
#[derive(Debug, Clone, Copy)]
pub struct Responses<'a>(pub &'a [(i64, i64)]);

impl Responses<'_> {
    /// Returns the requests that were due in a time.
    pub fn within(self, span_ns: Range<i64>) -> Self {
        let earlier = &self.0[..self.0.partition_point(|&(due_ns, _)| due_ns < span_ns.end)];
        Self(&earlier[earlier.partition_point(|&(due_ns, _)| due_ns < span_ns.start)..])
    }

    /// Returns a quantile of the response times.
    pub fn quantile_ns(self, quantile: f64) -> Option<i64> {
        select(self.0.iter().map(|&(_, took_ns)| took_ns).collect(), quantile)
    }

    /// Returns by how many the requests above a limit outnumber the requests above a quantile; `None` without any.
    fn excess(self, limit_ns: i64, quantile: f64) -> Option<usize> {
        let above = self.0.len().checked_sub(1)? - stats::nearest_rank(self.0.len(), quantile)?;
        Some(self.0.iter().filter(|&&(_, took_ns)| took_ns > limit_ns).count().saturating_sub(above))
    }
}

fn select(mut times_ns: Vec<i64>, quantile: f64) -> Option<i64> {
    let rank = stats::nearest_rank(times_ns.len(), quantile)?;
    Some(*times_ns.select_nth_unstable(rank).1)
}

/// Returns the bins of a length that fit into a time, each a step after the one before.
fn bins(span_ns: Range<i64>, length_ns: i64, step_ns: i64) -> impl Iterator<Item = Range<i64>> {
    (span_ns.start..=span_ns.end - length_ns)
        .step_by(step_ns.max(1) as usize)
        .map(move |start_ns| start_ns..start_ns + length_ns)
}

/// The requests of a run whose fault has ended.
#[derive(Debug, Clone, Copy)]
pub struct LatencyRecovery<'a> {
    /// All requests.
    pub responses: Responses<'a>,
    /// The fault.
    pub window: Window,
    /// The end of the workload.
    pub end_ns: i64,
    /// A time with enough requests for a median.
    pub bin_ns: i64,
    /// How long normal response times must last; at least a bin.
    pub hold_ns: i64,
}

impl LatencyRecovery<'_> {
    /// Returns when the median was back. `None` without a reference, or with less than the hold time after the fault.
    pub fn median(&self) -> Option<RecoveryTime> {
        let usual_ns = self.typical_ns(0.5).filter(|&ns| ns != NEVER_NS)?;
        // Medians of a few milliseconds drift by up to a factor of two. With two kinds of request, they jump between both.
        let upper_ns = self.typical_ns(0.8).filter(|&ns| ns != NEVER_NS).unwrap_or(0);
        let limit_ns = (usual_ns + (usual_ns / 2).max(usual_ns.min(3 * MS))).max(upper_ns + upper_ns / 10);
        let later = bins(self.window.to_ns..self.end_ns, self.hold_ns, self.bin_ns);
        let relapse =
            later.filter(|span_ns| self.responses.within(span_ns.clone()).excess(2 * limit_ns, 0.1) != Some(0)).last();
        self.find(
            relapse.map_or(self.window.to_ns, |span_ns| span_ns.start),
            self.bin_ns,
            Limit { ns: limit_ns, quantile: 0.5, spare: 0 },
        )
    }

    /// Returns when the 99th percentile was back, likewise.
    pub fn tail(&self) -> Option<RecoveryTime> {
        let before = self.responses.within(0..self.window.from_ns);
        let stall_ns = self.typical_ns(1.0)?.saturating_mul(4).max(2 * PAUSE_NS);
        let earlier = bins(0..self.window.from_ns, self.bin_ns, self.bin_ns).map(|span_ns| before.within(span_ns));
        let mut times_ns = Vec::new();
        let mut follows_stall = false;
        for bin in earlier {
            let has_stall = bin.excess(stall_ns, 1.0) > Some(0);
            if !has_stall && !follows_stall {
                times_ns.extend(bin.0.iter().map(|&(_, took_ns)| took_ns));
            }
            follows_stall = has_stall;
        }
        let usual_ns = select(times_ns, 0.99).filter(|&ns| ns != NEVER_NS)?;
        let spare = (before.0.len() as i64 * PAUSE_NS / self.window.from_ns) as usize;
        self.find(
            self.window.to_ns,
            self.hold_ns,
            Limit { ns: usual_ns + (usual_ns / 2).max(20 * MS), quantile: 0.99, spare },
        )
    }

    /// Returns a quantile of the median bin before the fault.
    fn typical_ns(&self, quantile: f64) -> Option<i64> {
        let before = bins(0..self.window.from_ns, self.bin_ns, self.bin_ns);
        select(before.filter_map(|span_ns| self.responses.within(span_ns).quantile_ns(quantile)).collect(), 0.5)
    }

    /// Returns the first time from `start_ns` on after which no bin exceeds the limit for the hold time.
    fn find(&self, start_ns: i64, bin_ns: i64, limit: Limit) -> Option<RecoveryTime> {
        if self.end_ns - self.window.to_ns < self.hold_ns {
            return None;
        }
        let mut normal_since_ns = None;
        for first in bins(start_ns..self.end_ns, self.bin_ns, self.bin_ns / STEPS_PER_BIN) {
            let bin = first.start..self.end_ns.min(first.start + bin_ns);
            let excess = self.responses.within(bin.clone()).excess(limit.ns, limit.quantile);
            // A closed loop that waits has no requests, which is no sign of recovery.
            if excess > Some(limit.spare) || self.responses.within(first).0.is_empty() {
                normal_since_ns = None;
                continue;
            }
            let since_ns = *normal_since_ns.get_or_insert(bin.start);
            if bin.end - since_ns >= self.hold_ns {
                return Some(if self.stays_slow(since_ns, limit) {
                    RecoveryTime::Longer(self.since_fault_s(self.end_ns))
                } else {
                    RecoveryTime::Exactly(self.since_fault_s(since_ns))
                });
            }
        }
        Some(RecoveryTime::Longer(self.since_fault_s(normal_since_ns.unwrap_or(self.end_ns))))
    }

    /// Whether three quarters of the remaining recording exceed the limit, so that the normal time was chance.
    fn stays_slow(&self, since_ns: i64, limit: Limit) -> bool {
        let parts = bins(since_ns..self.end_ns, self.hold_ns, self.hold_ns);
        let excesses = parts
            .filter_map(|span_ns| self.responses.within(span_ns).excess(limit.ns, limit.quantile))
            .collect::<Vec<_>>();
        let slow = excesses.iter().filter(|&&excess| excess > 0).count();
        slow >= 3 && 4 * slow >= 3 * excesses.len()
    }

    fn since_fault_s(&self, time_ns: i64) -> f64 {
        (time_ns - self.window.to_ns) as f64 / 1e9
    }
}

/// The highest normal value of a quantile.
#[derive(Debug, Clone, Copy)]
struct Limit {
    ns: i64,
    quantile: f64,
    /// How many more requests of a bin may exceed it, because of a short pause.
    spare: usize,
}
