//! Assigns operations to the phases of their run, and summarises each phase.

use run_folder::operation::{Outcome, Timing};
use run_folder::phases::{Phase, Phases};
use stats::sorted::{Sorted, Values};

use crate::observe::flow::{Flow, FlowCounter};
use crate::observe::rate::SlowestResponses;
use crate::observe::{Estimate, ResponseTimes};

/// Number of values whose sorting takes some tens of milliseconds.
const WORTH_A_THREAD: usize = 1_000_000;

/// Operations by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Acknowledged.
    pub ok: u64,
    /// Certainly not done.
    pub failed: u64,
    /// Possibly done.
    pub unknown: u64,
    /// Never sent.
    pub unsent: u64,
}

impl Counts {
    /// Counts an operation.
    #[inline]
    pub fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Failed => self.failed += 1,
            Outcome::Unknown => self.unknown += 1,
            Outcome::Unsent => self.unsent += 1,
        }
    }

    /// Adds other counts.
    pub fn merge(&mut self, other: Self) {
        self.ok += other.ok;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.unsent += other.unsent;
    }

    /// Returns the number of all operations.
    pub fn due(self) -> u64 {
        self.ok + self.failed + self.unknown + self.unsent
    }

    /// Returns the share that was not acknowledged; `None` without operations.
    pub fn not_ok_share(self) -> Option<f64> {
        let due = self.due();
        (due > 0).then(|| (due - self.ok) as f64 / due as f64)
    }
}

/// The operations of one phase.
#[derive(Debug, Clone, Default)]
pub struct PhaseSummary {
    /// Their outcomes.
    pub counts: Counts,
    /// The requests and responses in the phase's time.
    pub flow: Flow,
    /// Service times of the acknowledged operations.
    pub service_ns: Sorted,
    /// Their response times.
    pub response_ns: Sorted,
    /// How long the other operations waited.
    failed_ns: Sorted,
    /// The slowest of those that were acknowledged within the phase. A fault's end may release the others early.
    pub(super) slowest: SlowestResponses,
    /// The operations that were in flight at the end of the phase, unless they count as its failures.
    pub(super) outlasting: Vec<Timing>,
}

impl PhaseSummary {
    /// Returns a percentile of all operations.
    pub fn percentile(&self, quantile: f64, deadline_ms: f64) -> Option<Estimate> {
        Estimate::percentile(&self.response_ns, self.counts.due() as usize, quantile, deadline_ms)
    }

    /// Returns the response times of all operations.
    pub fn response_times(&self, deadline_ms: f64) -> ResponseTimes {
        ResponseTimes::new(&self.response_ns, &self.failed_ns, deadline_ms)
    }

    /// Returns their service times, in which failures rank last too.
    pub fn service_times(&self, deadline_ms: f64) -> ResponseTimes {
        ResponseTimes::new(&self.service_ns, &self.failed_ns, deadline_ms)
    }

    /// Whether no operation was due or acknowledged in the phase.
    pub fn is_empty(&self) -> bool {
        self.counts.due() == 0 && self.flow.is_empty()
    }

    /// Adds the operations of another kind or phase.
    pub fn merge(&mut self, other: &Self) {
        self.counts.merge(other.counts);
        self.flow.merge(&other.flow);
        self.service_ns.add(&other.service_ns);
        self.response_ns.add(&other.response_ns);
        self.failed_ns.add(&other.failed_ns);
        self.slowest.merge(&other.slowest);
        self.outlasting.extend(&other.outlasting);
    }
}

/// Collects operations in a single pass.
#[derive(Debug, Default)]
pub struct Summarizer {
    phases: [Unsorted; Phase::ALL.len()],
    flows: FlowCounter,
}

impl Summarizer {
    /// Adds an operation.
    #[inline]
    pub fn add(&mut self, phases: &Phases, operation: Timing) {
        let Timing { intended_ns, start_ns, end_ns, outcome } = operation;
        self.flows.add(phases, operation);
        let phase = phases.operation_phase(intended_ns, end_ns, outcome == Outcome::Ok);
        if phase != Phase::Before && phases.of(intended_ns) == Phase::Before {
            self.phases[Phase::Before as usize].summary.outlasting.push(operation);
        }
        let Unsorted { summary, failed_ns, service_ns, response_ns } = &mut self.phases[phase as usize];
        summary.counts.add(outcome);
        if outcome == Outcome::Ok {
            if phases.end_of(phase).is_some_and(|phase_end_ns| end_ns >= phase_end_ns) {
                summary.outlasting.push(operation);
            } else {
                summary.slowest.add(operation);
            }
            response_ns.push(operation.response_ns());
            service_ns.push(end_ns.saturating_sub(start_ns));
        } else {
            failed_ns.push(end_ns.saturating_sub(intended_ns));
        }
    }

    /// Returns the summary of every phase. [`Phase::All`] is empty in a run with a fault, where it is a union of others.
    pub fn finish(self) -> impl Iterator<Item = (Phase, PhaseSummary)> {
        let phases = Phase::ALL.into_iter().zip(self.phases);
        phases.map(move |(phase, times)| (phase, PhaseSummary { flow: self.flows.get(phase), ..times.sort() }))
    }
}

#[derive(Debug, Default)]
struct Unsorted {
    summary: PhaseSummary,
    service_ns: Values,
    response_ns: Values,
    failed_ns: Values,
}

impl Unsorted {
    fn sort(self) -> PhaseSummary {
        let Self { mut summary, service_ns, response_ns, failed_ns } = self;
        summary.failed_ns = Sorted::new(failed_ns);
        if service_ns.len() < WORTH_A_THREAD {
            summary.service_ns = Sorted::new(service_ns);
            summary.response_ns = Sorted::new(response_ns);
        } else {
            // Runs of a sweep are sorted in parallel; for a single long run, its two kinds of times are.
            std::thread::scope(|scope| {
                scope.spawn(|| summary.service_ns = Sorted::new(service_ns));
                summary.response_ns = Sorted::new(response_ns);
            });
        }
        summary
    }
}
