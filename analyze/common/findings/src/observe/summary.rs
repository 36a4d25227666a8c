//! Assigns operations to the phases of their run, and summarises each phase. The recorder has no polars, so this grouping
//! is a twin of the analyzer's summary; tests keep them equal.

use std::collections::BTreeMap;

use run_folder::operation::{Outcome, Timing};
use run_folder::phases::{Phase, Phases};
use stats::ranked::{Ranked, Values};

use crate::observe::flow::{Flow, FlowCounter};
use crate::observe::rate::SlowestResponses;
use crate::observe::{Estimate, ResponseTimes};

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
        self.add_many(outcome, 1);
    }

    /// Counts operations with one outcome.
    #[inline]
    pub fn add_many(&mut self, outcome: Outcome, count: u64) {
        match outcome {
            Outcome::Ok => self.ok += count,
            Outcome::Failed => self.failed += count,
            Outcome::Unknown => self.unknown += count,
            Outcome::Unsent => self.unsent += count,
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
    /// Response times of the acknowledged operations.
    response_ns: Ranked,
    /// How long the other operations waited.
    failed_ns: Ranked,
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

    /// Adds the operations of another phase.
    fn merge(&mut self, other: &Self) {
        self.counts.merge(other.counts);
        self.flow.merge(&other.flow);
        self.response_ns.add(&other.response_ns);
        self.failed_ns.add(&other.failed_ns);
        self.slowest.merge(&other.slowest);
        self.outlasting.extend(&other.outlasting);
    }
}

/// Collects operations in a single pass.
#[derive(Debug, Clone, Default)]
pub struct Summarizer {
    phases: [Unsorted; Phase::ALL.len()],
    flows: FlowCounter,
    skips_times: bool,
}

impl Summarizer {
    /// Collects only what the rate and the backlog are judged by, for callers that have the percentiles already.
    pub fn without_times() -> Self {
        Self { skips_times: true, ..Self::default() }
    }

    /// Adds an operation.
    #[inline]
    pub fn add(&mut self, phases: &Phases, operation: Timing) {
        let Timing { intended_ns, end_ns, outcome, .. } = operation;
        let is_ok = outcome == Outcome::Ok;
        self.flows.add(phases, operation);
        let phase = phases.operation_phase(intended_ns, end_ns, is_ok);
        if phase != Phase::Before && phases.of(intended_ns) == Phase::Before {
            self.phases[Phase::Before as usize].summary.outlasting.push(operation);
        }
        let Unsorted { summary, failed_ns, response_ns } = &mut self.phases[phase as usize];
        summary.counts.add(outcome);
        if is_ok && phases.end_of(phase).is_some_and(|phase_end_ns| end_ns >= phase_end_ns) {
            summary.outlasting.push(operation);
        } else if is_ok {
            summary.slowest.add(operation);
        }
        if !self.skips_times {
            let times_ns = if is_ok { response_ns } else { failed_ns };
            times_ns.push(operation.response_ns());
        }
    }

    /// Returns the summary of every phase.
    pub fn finish(self) -> BTreeMap<Phase, PhaseSummary> {
        let mut summaries = BTreeMap::new();
        let mut whole = PhaseSummary::default();
        for (phase, Unsorted { summary, response_ns, failed_ns }) in Phase::ALL.into_iter().zip(self.phases) {
            let summary = PhaseSummary {
                flow: self.flows.get(phase),
                response_ns: Ranked::new(response_ns),
                failed_ns: Ranked::new(failed_ns),
                ..summary
            };
            if Phase::All.includes(phase) {
                whole.merge(&summary);
            }
            summaries.insert(phase, summary);
        }
        summaries.insert(Phase::All, whole);
        summaries
    }
}

#[derive(Debug, Clone, Default)]
struct Unsorted {
    summary: PhaseSummary,
    response_ns: Values,
    failed_ns: Values,
}
