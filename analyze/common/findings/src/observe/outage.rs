//! Finds the times in which no write was acknowledged, and what the clients and the cluster did in them.

use std::ops::Range;

use run_folder::Manifest;
use run_folder::operation::{Kind, Outcome, Timing};
use run_folder::phases::Phases;
use stats::sorted::sort_almost_sorted;

use crate::observe::moment::SAMPLE_LAG_NS;

use crate::observe::{Moment, Observation, Observations, Quantity};

/// A time without a write means something only if this many writes were due in it.
const WRITES_MIN: f64 = 10.0;
/// Clients that all wait for less are merely busy.
const WAIT_NS_MIN: i64 = 250_000_000;
const CUT_OFF_NS_MIN: i64 = 1_000_000_000;

/// Returns the times between consecutive acknowledgements from `from_ns` on. The first begins at the last acknowledgement
/// before that. The last ends with the load, because nothing was sent afterwards. A gap that the clock cannot show is empty.
pub fn gaps(acknowledged_ns: &[i64], from_ns: i64, phases: &Phases) -> impl Iterator<Item = Range<i64>> + Clone {
    let end_ns = phases.end_ns();
    let step = phases.clock_step();
    let first = acknowledged_ns.partition_point(|&at_ns| at_ns < from_ns);
    let mut start_ns = first.checked_sub(1).map_or(from_ns, |before| acknowledged_ns[before]);
    let during_load = acknowledged_ns[first..].iter().copied().take_while(move |&at_ns| at_ns < end_ns);
    let gaps_ns = during_load.chain([end_ns]).map(move |at_ns| std::mem::replace(&mut start_ns, at_ns)..at_ns);
    gaps_ns.map(move |gap_ns| gap_ns.end - step.visible_ns(gap_ns.end - gap_ns.start)..gap_ns.end)
}

/// Whether one of [`gaps`] is an outage that the end of the load cut off, so that its length is a lower bound. Every run
/// ends with a short gap.
pub fn is_cut_off(gap_ns: &Range<i64>, end_ns: i64) -> bool {
    gap_ns.end == end_ns && gap_ns.end - gap_ns.start >= CUT_OFF_NS_MIN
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
struct Waits {
    /// The most requests in flight; `None` if that is unknown, or if clients go on sending while they wait.
    clients: Option<usize>,
    spans_ns: Vec<Range<i64>>,
}

impl Waits {
    fn new(manifest: &Manifest) -> Self {
        let workload = &manifest.spec.workload;
        let is_known = manifest.imported.is_none() && workload.on_timeout.is_none();
        Self { clients: is_known.then_some(workload.concurrency as usize), spans_ns: Vec::new() }
    }

    fn add(&mut self, request: Timing) {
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
/// [`Moment::spanning`].
pub(super) fn began_during_fault(phases: &Phases, gap_ns: &Range<i64>) -> bool {
    Moment::at(phases, gap_ns.start + (gap_ns.end - gap_ns.start) / 5) <= Moment::During
}

/// Collects the writes of a run.
#[derive(Debug)]
pub(crate) struct Writes {
    due: u64,
    acknowledged_ns: Vec<i64>,
    waits: Waits,
}

impl Writes {
    pub(crate) fn new(manifest: &Manifest) -> Self {
        Self { due: 0, acknowledged_ns: Vec::new(), waits: Waits::new(manifest) }
    }

    /// Adds a request of any kind.
    pub(crate) fn add(&mut self, kind: Kind, request: Timing) {
        self.waits.add(request);
        if kind.is_write() {
            self.due += u64::from(request.intended_ns >= 0);
            self.acknowledged_ns.extend(request.is_ok().then_some(request.end_ns));
        }
    }

    /// Adds the longest time without a write from the start of the fault in `compared` on, unless writes were too rare.
    /// `elections_ns` are the times at which elections ended.
    pub(crate) fn observe(
        mut self,
        compared: &Phases,
        phases: &Phases,
        elections_ns: &[i64],
        observations: &mut Observations,
    ) {
        let Some(window) = compared.window() else { return };
        sort_almost_sorted(&mut self.acknowledged_ns, |&end_ns| end_ns);
        let writes_per_s = self.due as f64 * 1e9 / phases.end_ns() as f64;
        for quantity in [Quantity::GAP_DURING, Quantity::LONGEST_GAP] {
            let spans_ns = gaps(&self.acknowledged_ns, window.from_ns, compared)
                .filter(|gap| quantity == Quantity::LONGEST_GAP || began_during_fault(phases, gap));
            let Some(longest_ns) = spans_ns.max_by_key(|gap| gap.end - gap.start) else { continue };
            let outage = self.describe(longest_ns, phases, elections_ns);
            if (outage.value / 1e3).max(1.0) * writes_per_s >= WRITES_MIN {
                observations.set(quantity, outage);
            }
        }
    }

    fn describe(&self, span_ns: Range<i64>, phases: &Phases, elections_ns: &[i64]) -> Observation {
        let length_ms = (span_ns.end - span_ns.start) as f64 / 1e6;
        let sampled_ns = span_ns.start..span_ns.end + SAMPLE_LAG_NS;
        let elected_ns = elections_ns.iter().filter(|time_ns| sampled_ns.contains(time_ns)).max();
        let outage = OutageContext {
            waiting_ms: self.waits.all_waiting_ns(&span_ns) as f64 / 1e6,
            leader_ms: elected_ns.map(|time_ns| ((time_ns - span_ns.start) as f64 / 1e6).min(length_ms)),
        };
        Observation {
            is_lower_bound: is_cut_off(&span_ns, phases.end_ns()),
            moments: Moment::spanning(phases, &span_ns),
            span_ns: Some(span_ns),
            outage,
            ..Observation::new(length_ms)
        }
    }
}
