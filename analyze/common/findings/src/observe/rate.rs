//! The one rule for whether a cluster kept a fixed rate, or lost throughput.

use std::ops::Range;

use run_folder::operation::Timing;
use run_folder::phases::{Phase, Phases};

use crate::observe::MARGIN;
use crate::observe::flow::{BACKLOG_MIN, BACKLOG_S_MIN, KEPT_SHARE_MIN};
use crate::observe::summary::PhaseSummary;

/// The share of a phase's requests that must be acknowledged in time.
const IN_TIME_SHARE_MIN: f64 = 0.99;
/// By chance, some neighbouring requests include none to the slow member.
const STEADY_QUANTILE: f64 = 0.1;
/// So many consecutive requests nearly always include one.
const NEIGHBOURS: f64 = 10.0;
const SLOT_NS: i64 = 100_000_000;
/// More than four days. It limits the memory that a damaged time can take.
const SLOTS_MAX: usize = 1 << 22;

/// The longest response time among the requests that were due in each slot of time.
#[derive(Debug, Clone, Default)]
pub(super) struct SlowestResponses(Vec<i64>);

impl SlowestResponses {
    #[inline]
    pub(super) fn add(&mut self, request: Timing) {
        self.raise(request.intended_ns.div_euclid(SLOT_NS) as usize, request.response_ns());
    }

    pub(super) fn merge(&mut self, other: &Self) {
        other.0.iter().enumerate().for_each(|(slot, &response_ns)| self.raise(slot, response_ns));
    }

    #[inline]
    fn raise(&mut self, slot: usize, response_ns: i64) {
        if slot < SLOTS_MAX {
            self.0.resize(self.0.len().max(slot + 1), 0);
            self.0[slot] = self.0[slot].max(response_ns);
        }
    }

    /// Returns the delay that some requests had throughout a time, as under a slow member that only some clients use.
    fn steady_delay_ns(&self, time_ns: Range<i64>, due_per_s: f64) -> i64 {
        let [from, to] = [time_ns.start + SLOT_NS - 1, time_ns.end].map(|ns| (ns.max(0) / SLOT_NS) as usize);
        let slots = self.0.get(from..to.min(self.0.len())).unwrap_or_default();
        let width = (NEIGHBOURS / due_per_s * 1e9 / SLOT_NS as f64).ceil() as usize;
        let mut slowest_ns: Vec<i64> =
            slots.chunks(width.max(1)).filter_map(|neighbours| neighbours.iter().max().copied()).collect();
        slowest_ns.sort_unstable();
        let [least_ns, low_ns, median_ns] = [0.0, STEADY_QUANTILE, 0.5]
            .map(|quantile| slowest_ns.get((quantile * slowest_ns.len() as f64) as usize).copied().unwrap_or(0));
        // Stalls can also last most of the time, but their waits are not level.
        if median_ns as f64 <= MARGIN * low_ns as f64 { low_ns } else { least_ns }
    }
}

/// How the responses of a phase compare with its requests. In a closed loop, only `after_fault_share` has a meaning.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Rate {
    /// Requests that became due per second.
    pub due_per_s: f64,
    /// The throughput.
    pub ops_per_s: f64,
    /// Whether 99 % of the requests were acknowledged, within the phase or only a steady delay later.
    pub is_kept: bool,
    /// Whether the rate was not kept, and less than 90 % of it was answered.
    pub is_lost: bool,
    /// The share of the requests that were acknowledged only after the fault; 0 for few, and for a steady delay.
    pub after_fault_share: f64,
}

impl Rate {
    /// Returns `None` for a phase without a length or without requests.
    pub fn new(phases: &Phases, phase: Phase, summary: &PhaseSummary) -> Option<Self> {
        let due = summary.counts.due() as f64;
        if due == 0.0 {
            return None;
        }
        let length_s = phases.length_s(phase)?;
        let end_ns = phases.end_of(phase)?;
        let late = summary.outlasting.iter().filter(|request| request.end_ns >= end_ns);
        // The second half lacks the responses that a long delay moved past the end. A longer delay is like a stall.
        let half_ns = (length_s * 1e9) as i64 / 2;
        let first_half_ns = end_ns - 2 * half_ns..end_ns - half_ns;
        let steady_ns = summary.slowest.steady_delay_ns(first_half_ns, due / length_s).min(half_ns);
        // Any phase may end during a single slow request.
        let overdue = late.clone().filter(|request| request.intended_ns < end_ns - steady_ns).skip(1).count() as f64;
        let is_kept = summary.counts.ok as f64 - overdue >= IN_TIME_SHARE_MIN * due;
        let is_steady = due - overdue >= IN_TIME_SHARE_MIN * due;
        let due_per_s = summary.flow.due() as f64 / length_s;
        let ops_per_s = summary.flow.ops_per_s(phases, phase)?;
        // In a task that takes a moment, a few requests are a large share.
        let many = BACKLOG_MIN.max(BACKLOG_S_MIN * due_per_s);
        let lacks_many = (due_per_s - ops_per_s) * length_s >= many;
        let after_fault = late.filter(|request| phases.is_after_fault(request.end_ns)).count() as f64;
        Some(Self {
            due_per_s,
            ops_per_s,
            is_kept,
            is_lost: !is_kept && ops_per_s < KEPT_SHARE_MIN * due_per_s && lacks_many,
            after_fault_share: if !is_steady && after_fault >= many { after_fault / due } else { 0.0 },
        })
    }

    /// Returns the value of repeats; `None` without any.
    pub fn pool(runs: &[Self]) -> Option<Self> {
        let mean = |value: fn(&Self) -> f64| stats::mean_of_repeats(&runs.iter().map(value).collect::<Vec<_>>());
        Some(Self {
            due_per_s: mean(|run| run.due_per_s)?,
            ops_per_s: mean(|run| run.ops_per_s)?,
            is_kept: runs.iter().all(|run| run.is_kept),
            is_lost: runs.iter().any(|run| run.is_lost),
            after_fault_share: mean(|run| run.after_fault_share)?,
        })
    }
}
