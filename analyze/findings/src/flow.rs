//! Counts the requests that became due in each phase and the responses that arrived in it: throughput, and whether the
//! cluster fell behind.

use std::fmt;

use run_folder::operation::Outcome;
use run_folder::phases::{Phase, Phases};

use crate::summary::Timing;

/// A cluster fell behind if it acknowledged less than this share of the rate.
pub(crate) const KEPT_SHARE_MIN: f64 = 0.9;
/// Fewer waiting requests are no backlog: this many, or as many as become due in this time.
const BACKLOG_MIN: f64 = 10.0;
const BACKLOG_S_MIN: f64 = 0.1;

/// Requests that became due in some time, and acknowledgements that arrived in it.
#[derive(Debug, Clone, Copy, Default)]
struct Balance {
    due: u64,
    acknowledged: u64,
}

impl Balance {
    fn is_short(self) -> bool {
        (self.acknowledged as f64) < KEPT_SHARE_MIN * self.due as f64
    }

    fn plus(self, other: Self) -> Self {
        Self { due: self.due + other.due, acknowledged: self.acknowledged + other.acknowledged }
    }
}

/// The requests and responses in the time of one phase.
#[derive(Debug, Clone, Copy, Default)]
pub struct Flow {
    /// Before and after the middle of the fault. A constant delay costs responses only in the first half.
    halves: [Balance; 2],
    /// Requests that had not ended at the end of the phase, and at the end of the workload.
    in_flight: u64,
    in_flight_at_end: u64,
    /// Requests in flight that were acknowledged after the fault.
    after_fault: u64,
}

/// How far a cluster fell behind a fixed rate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Backlog {
    /// Requests that became due per second.
    pub due_per_s: f64,
    /// The throughput.
    pub ops_per_s: f64,
    /// Share of the requests that were acknowledged only after the fault.
    pub after_fault_share: f64,
}

impl Backlog {
    /// Returns the mean of repeats; `None` without any.
    pub fn mean(runs: impl Iterator<Item = Self> + Clone) -> Option<Self> {
        let count = runs.clone().count() as f64;
        (count > 0.0).then(|| Self {
            due_per_s: runs.clone().map(|run| run.due_per_s).sum::<f64>() / count,
            ops_per_s: runs.clone().map(|run| run.ops_per_s).sum::<f64>() / count,
            after_fault_share: runs.map(|run| run.after_fault_share).sum::<f64>() / count,
        })
    }
}

/// Writes both rates, as in `27 of 200`.
impl fmt::Display for Backlog {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = usize::from(self.ops_per_s > 0.0 && self.ops_per_s < 10.0);
        write!(formatter, "{:.digits$} of {:.0}", self.ops_per_s, self.due_per_s)
    }
}

impl Flow {
    fn whole(&self) -> Balance {
        self.halves[0].plus(self.halves[1])
    }

    /// Returns the throughput. Edges have none, because they last milliseconds.
    pub fn ops_per_s(&self, phases: &Phases, phase: Phase) -> Option<f64> {
        let length_s = phases.length_s(phase).filter(|_| phase != Phase::Edge)?;
        Some(self.whole().acknowledged as f64 / length_s)
    }

    /// Returns the requests that had not ended at the end of their phase; `None` for edges, which have no single end.
    pub fn in_flight(&self, phase: Phase) -> Option<u64> {
        match phase {
            Phase::Edge => None,
            Phase::All => Some(self.in_flight_at_end),
            _ => Some(self.in_flight),
        }
    }

    /// Returns how far the cluster fell behind, if it did. It has a meaning only in an open loop.
    pub fn backlog(&self, phases: &Phases, phase: Phase) -> Option<Backlog> {
        let due_per_s = self.whole().due as f64 / phases.length_s(phase)?;
        let is_behind = self.whole().is_short()
            && (phase != Phase::During || self.halves[1].is_short())
            && self.in_flight(phase)? as f64 >= BACKLOG_MIN.max(BACKLOG_S_MIN * due_per_s);
        is_behind.then_some(Backlog {
            due_per_s,
            ops_per_s: self.ops_per_s(phases, phase)?,
            after_fault_share: self.after_fault as f64 / self.whole().due as f64,
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.whole().due + self.whole().acknowledged == 0
    }

    /// Adds another kind or phase.
    pub fn merge(&mut self, other: &Self) {
        self.halves = [0, 1].map(|half| self.halves[half].plus(other.halves[half]));
        self.in_flight += other.in_flight;
        self.in_flight_at_end += other.in_flight_at_end;
        self.after_fault += other.after_fault;
    }
}

/// Counts the flow of every phase.
#[derive(Debug, Default)]
pub struct FlowCounter([Flow; Phase::ALL.len()]);

impl FlowCounter {
    /// Adds a request.
    #[inline(always)]
    pub fn add(&mut self, phases: &Phases, Timing { intended_ns, end_ns, outcome, .. }: Timing) {
        let is_ok = outcome == Outcome::Ok;
        let phase = phases.of(intended_ns);
        let halves = &mut self.0[phase as usize].halves;
        halves[half_at(phases, intended_ns)].due += 1;
        if phases.end_of(phase).is_some_and(|phase_end_ns| end_ns < phase_end_ns) {
            halves[half_at(phases, end_ns)].acknowledged += u64::from(is_ok);
        } else {
            self.add_late_end(phases, intended_ns, end_ns, is_ok);
        }
    }

    /// Counts the end of a request that may have outlasted its phase.
    #[cold]
    fn add_late_end(&mut self, phases: &Phases, intended_ns: i64, end_ns: i64, is_ok: bool) {
        let flow = &mut self.0[phases.of(intended_ns) as usize];
        flow.in_flight_at_end += u64::from(end_ns > phases.end_ns());
        if phases.is_outlasted(intended_ns, end_ns) {
            flow.in_flight += 1;
            flow.after_fault += u64::from(is_ok && phases.is_after_fault(end_ns));
        }
        if is_ok && let Some(phase) = phases.response_phase(intended_ns, end_ns) {
            self.0[phase as usize].halves[half_at(phases, end_ns)].acknowledged += 1;
        }
    }

    /// Returns a phase's flow. [`Phase::All`] is empty in a run with a fault, where it is a union of others.
    pub fn get(&self, phase: Phase) -> Flow {
        self.0[phase as usize]
    }
}

#[inline]
fn half_at(phases: &Phases, time_ns: i64) -> usize {
    usize::from(phases.window().is_some_and(|window| time_ns >= window.from_ns.midpoint(window.to_ns)))
}
