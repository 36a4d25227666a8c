//! Finds the times in which no write was acknowledged, and what the clients and the cluster did in them.

use std::ops::Range;

use run_folder::operation::Outcome;
use run_folder::phases::Phases;
use run_folder::{Manifest, Operation};

use crate::observe::period::SAMPLE_LAG_NS;
use crate::observe::summary::Timing;
use crate::observe::{Observation, Observations, Period, Quantity};

/// A time without a write means something only if this many writes were due in it.
const WRITES_MIN: f64 = 10.0;
/// Clients that all wait for less are merely busy.
const WAIT_NS_MIN: i64 = 250_000_000;

/// Returns the times between consecutive acknowledgements that overlap `[from_ns, to_ns]`. The first begins at the last
/// acknowledgement before `from_ns`, the last ends at `end_ns`, after which no answer was awaited.
pub fn gaps(acknowledged_ns: &[i64], from_ns: i64, to_ns: i64, end_ns: i64) -> Vec<(i64, i64)> {
    let first = acknowledged_ns.partition_point(|&at_ns| at_ns < from_ns);
    let last = acknowledged_ns.partition_point(|&at_ns| at_ns <= to_ns);
    let since_ns = first.checked_sub(1).map_or(from_ns, |before| acknowledged_ns[before]);
    let until_ns = acknowledged_ns.get(last).copied().unwrap_or(end_ns.max(to_ns));
    let inside = acknowledged_ns[first..last.max(first)].iter().copied();
    let ends = inside.chain([until_ns]);
    ends.scan(since_ns, |since_ns, at_ns| Some((std::mem::replace(since_ns, at_ns), at_ns))).collect()
}

/// What else happened in a time without a write.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct OutageContext {
    /// For how long every client was waiting for an earlier request, and so sent nothing.
    pub waiting_ms: f64,
    /// The time from its start until the last election in it had ended.
    pub leader_ms: Option<f64>,
}

/// The requests of a run that took long enough to keep a client from sending.
#[derive(Debug, Clone, Default)]
pub struct Waits {
    /// The most requests in flight; `None` if that is unknown, or if clients go on sending while they wait.
    clients: Option<usize>,
    spans_ns: Vec<Range<i64>>,
}

impl Waits {
    /// Starts without requests.
    pub fn new(manifest: &Manifest) -> Self {
        let workload = &manifest.spec.workload;
        let is_known = manifest.imported.is_none() && workload.on_timeout.is_none();
        Self { clients: is_known.then_some(workload.concurrency as usize), spans_ns: Vec::new() }
    }

    /// Adds a request.
    #[inline]
    pub fn add(&mut self, request: Timing) {
        if request.end_ns.saturating_sub(request.start_ns) >= WAIT_NS_MIN && request.outcome != Outcome::Unsent {
            self.spans_ns.push(request.start_ns..request.end_ns);
        }
    }

    /// Returns for how much of a time all clients were waiting.
    fn all_waiting_ns(&self, time_ns: &Range<i64>) -> i64 {
        let Some(clients) = self.clients else { return 0 };
        let mut changes: Vec<(i64, isize)> =
            self.spans_ns.iter().flat_map(|span| [(span.start, 1), (span.end, -1)]).collect();
        changes.sort_unstable();
        let mut in_flight = 0_usize;
        let mut total_ns = 0;
        for pair in changes.windows(2) {
            in_flight = in_flight.saturating_add_signed(pair[0].1);
            let length_ns = pair[1].0.min(time_ns.end) - pair[0].0.max(time_ns.start);
            if in_flight >= clients && length_ns >= WAIT_NS_MIN {
                total_ns += length_ns;
            }
        }
        total_ns
    }
}

/// Whether a time without a success began while the fault was in force. Its first fifth is ignored, as in
/// [`Period::spanning`].
pub(super) fn began_during_fault(phases: &Phases, gap_ns: &Range<i64>) -> bool {
    Period::at(phases, gap_ns.start + (gap_ns.end - gap_ns.start) / 5) <= Period::During
}

/// The longest times without a write, in nanoseconds after time 0.
#[derive(Debug, Clone, PartialEq)]
pub struct Outages {
    longest_ns: Range<i64>,
    /// The longest that began during the fault.
    during_ns: Option<Range<i64>>,
    last_write_ns: Option<i64>,
}

impl Outages {
    /// Picks them from the result of [`gaps`].
    pub fn new(phases: &Phases, gaps_ns: &[(i64, i64)], last_write_ns: Option<i64>) -> Option<Self> {
        let gaps_ns = gaps_ns.iter().map(|&(from_ns, to_ns)| from_ns..to_ns);
        Some(Self {
            longest_ns: gaps_ns.clone().max_by_key(|gap| gap.end - gap.start)?,
            during_ns: gaps_ns.filter(|gap| began_during_fault(phases, gap)).max_by_key(|gap| gap.end - gap.start),
            last_write_ns,
        })
    }

    /// Adds them to the observations, unless writes were too rare. `elections_ns` are the times at which elections ended.
    pub fn observe(
        &self,
        phases: &Phases,
        writes_per_s: f64,
        waits: &Waits,
        elections_ns: &[i64],
        observations: &mut Observations,
    ) {
        let during = self.during_ns.iter().map(|span_ns| (Quantity::GapDuring, span_ns));
        for (quantity, span_ns) in during.chain([(Quantity::LongestGap, &self.longest_ns)]) {
            let outage = self.describe(span_ns.clone(), phases, waits, elections_ns);
            if (outage.value / 1e3).max(1.0) * writes_per_s >= WRITES_MIN {
                observations.set(quantity, outage);
            }
        }
    }

    fn describe(&self, span_ns: Range<i64>, phases: &Phases, waits: &Waits, elections_ns: &[i64]) -> Observation {
        let is_open = self.last_write_ns.is_none_or(|last_ns| span_ns.end > last_ns);
        let length_ms = (span_ns.end - span_ns.start) as f64 / 1e6;
        let sampled_ns = span_ns.start..span_ns.end + SAMPLE_LAG_NS;
        let elected_ns = elections_ns.iter().filter(|time_ns| sampled_ns.contains(time_ns)).max();
        let outage = OutageContext {
            waiting_ms: waits.all_waiting_ns(&span_ns) as f64 / 1e6,
            leader_ms: elected_ns.map(|time_ns| ((time_ns - span_ns.start) as f64 / 1e6).min(length_ms)),
        };
        Observation {
            is_lower_bound: is_open && length_ms >= 1e3,
            periods: Period::spanning(phases, &span_ns),
            span_ns: Some(span_ns),
            outage,
            ..Observation::new(length_ms)
        }
    }
}

/// Collects the writes of a run.
#[derive(Debug, Default)]
pub(crate) struct Writes {
    due: u64,
    acknowledged_ns: Vec<i64>,
    last_end_ns: i64,
}

impl Writes {
    pub(crate) fn add(&mut self, operation: &Operation) {
        self.last_end_ns = self.last_end_ns.max(operation.end_ns);
        if operation.kind.is_write() {
            self.due += u64::from(operation.intended_ns >= 0);
            self.acknowledged_ns.extend((operation.outcome == Outcome::Ok).then_some(operation.end_ns));
        }
    }

    /// Returns how many writes became due per second.
    pub(crate) fn per_s(&self, phases: &Phases) -> f64 {
        self.due as f64 * 1e9 / phases.end_ns() as f64
    }

    /// Returns the longest times without a write from the fault's start on.
    pub(crate) fn outages(&mut self, phases: &Phases) -> Option<Outages> {
        self.acknowledged_ns.sort_unstable();
        let gaps = gaps(&self.acknowledged_ns, phases.window()?.from_ns, phases.end_ns(), self.last_end_ns);
        Outages::new(phases, &gaps, self.acknowledged_ns.last().copied())
    }
}
