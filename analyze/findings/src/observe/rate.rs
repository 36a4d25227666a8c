//! The one rule for whether a cluster kept a fixed rate, or lost throughput.

use run_folder::phases::{Phase, Phases};

use crate::observe::flow::{BACKLOG_MIN, BACKLOG_S_MIN, KEPT_SHARE_MIN};
use crate::observe::summary::PhaseSummary;

/// The share of a phase's requests that must be acknowledged in time.
const IN_TIME_SHARE_MIN: f64 = 0.99;
/// A steady delay slows the fast requests too, whereas stalls raise only the mean and the higher percentiles.
const STEADY_QUANTILE: f64 = 0.1;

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
        let length_s = phases.length_s(phase).filter(|_| due > 0.0)?;
        let end_ns = phases.end_of(phase)?;
        let late = summary.outlasting.iter().filter(|request| request.end_ns >= end_ns);
        let overdue = match summary.in_time_ns.quantile(STEADY_QUANTILE) {
            Some(delay_ns) => {
                // A longer delay cannot be told from a stall.
                let steady_ns = delay_ns.min((length_s * 1e9) as i64 / 2);
                // Any phase may end during a single slow request.
                late.clone().filter(|request| request.intended_ns < end_ns - steady_ns).skip(1).count()
            }
            None => late.clone().count(),
        };
        let is_kept = summary.counts.ok as f64 - overdue as f64 >= IN_TIME_SHARE_MIN * due;
        let due_per_s = summary.flow.due() as f64 / length_s;
        let ops_per_s = summary.flow.ops_per_s(phases, phase)?;
        // In a task that takes a moment, a few requests are a large share.
        let is_long_enough = (due_per_s - ops_per_s) * length_s >= BACKLOG_S_MIN * due_per_s;
        let after_fault = late.filter(|request| phases.is_after_fault(request.end_ns)).count() as f64;
        let has_many_after_fault = !is_kept && after_fault >= BACKLOG_MIN.max(BACKLOG_S_MIN * due_per_s);
        Some(Self {
            due_per_s,
            ops_per_s,
            is_kept,
            is_lost: !is_kept && ops_per_s < KEPT_SHARE_MIN * due_per_s && is_long_enough,
            after_fault_share: if has_many_after_fault { after_fault / due } else { 0.0 },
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
