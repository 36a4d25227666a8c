//! Counts the requests that became due in each phase and the responses that arrived in it: throughput, and whether the
//! cluster fell behind.

use run_folder::operation::{Outcome, Timing};
use run_folder::phases::{Phase, Phases};

/// Responses fall short if they are less than this share of the rate.
pub(crate) const KEPT_SHARE_MIN: f64 = 0.9;
/// Fewer waiting requests are no backlog: this many, or as many as become due in this time.
pub(super) const BACKLOG_MIN: f64 = 10.0;
pub(super) const BACKLOG_S_MIN: f64 = 0.1;
/// Waits grow if they gain this many seconds in a second. They gain 0.11 where responses begin to fall short.
const GROWTH_MIN: f64 = 0.05;
/// They also grow if requests got stuck both in this first share of the phase and in this last one.
const OUTER_SHARE: f64 = 0.1;
/// A request that ends sooner was not stuck. If it failed, it was refused, as by a dead member.
const PROMPT_NS: i64 = 100_000_000;

/// Requests that became due in some time, and acknowledgements that arrived in it.
#[derive(Debug, Clone, Copy, Default)]
struct Balance {
    due: u64,
    refused: u64,
    acknowledged: u64,
}

impl Balance {
    fn is_short(self) -> bool {
        (self.acknowledged as f64) < KEPT_SHARE_MIN * (self.due - self.refused) as f64
    }

    fn plus(self, other: Self) -> Self {
        Self {
            due: self.due + other.due,
            refused: self.refused + other.refused,
            acknowledged: self.acknowledged + other.acknowledged,
        }
    }
}

/// The sums for a straight line through response times over the times at which their requests were due, in seconds.
#[derive(Debug, Clone, Copy, Default)]
struct Trend {
    count: f64,
    due: f64,
    due_squared: f64,
    wait: f64,
    product: f64,
}

impl Trend {
    #[inline]
    fn add(&mut self, due_ns: i64, end_ns: i64) {
        let due = due_ns as f64 * 1e-9;
        let wait = end_ns.saturating_sub(due_ns) as f64 * 1e-9;
        self.merge(Self { count: 1.0, due, due_squared: due * due, wait, product: due * wait });
    }

    #[inline]
    fn merge(&mut self, other: Self) {
        self.count += other.count;
        self.due += other.due;
        self.due_squared += other.due_squared;
        self.wait += other.wait;
        self.product += other.product;
    }

    fn is_rising(self) -> bool {
        let mean_due = self.due / self.count;
        let variance = self.due_squared / self.count - mean_due * mean_due;
        let slope = (self.product - mean_due * self.wait) / self.count / variance;
        // The length of a time over which requests are spread evenly.
        let span_s = (12.0 * variance).sqrt();
        slope >= GROWTH_MIN && slope * span_s >= BACKLOG_S_MIN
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

    /// When the oldest and the newest of the requests that were stuck at the end of the phase were due.
    oldest_due_ns: Option<i64>,
    newest_due_ns: Option<i64>,
    /// The requests that were acknowledged within the phase.
    trend: Trend,
}

/// Many requests were waiting, while the responses fell short of a fixed rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backlog {
    /// Work piled up, which is the condition for saying that the cluster *fell behind*.
    Growing,
    /// Waits were not seen to grow, as when all responses come just after the deadline.
    Steady,
}

impl Flow {
    fn whole(&self) -> Balance {
        self.halves[0].plus(self.halves[1])
    }

    /// Returns the requests that became due in the phase's time.
    pub(super) fn due(&self) -> u64 {
        self.whole().due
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

    /// Returns the backlog, if there was one. It has a meaning only in an open loop.
    pub fn backlog(&self, phases: &Phases, phase: Phase) -> Option<Backlog> {
        let due_per_s = self.whole().due as f64 / phases.length_s(phase)?;
        let is_short = self.whole().is_short()
            && (phase != Phase::During || self.halves[1].is_short())
            && self.in_flight(phase)? as f64 >= BACKLOG_MIN.max(BACKLOG_S_MIN * due_per_s);
        let is_growing =
            self.trend.is_rising() || self.got_stuck_throughout(phases.start_of(phase)?, phases.end_of(phase)?);
        is_short.then_some(if is_growing { Backlog::Growing } else { Backlog::Steady })
    }

    /// False if requests were only lost for a time, as in an election, and later ones were answered.
    fn got_stuck_throughout(&self, start_ns: i64, end_ns: i64) -> bool {
        let outer_ns = (OUTER_SHARE * (end_ns - start_ns) as f64) as i64;
        self.oldest_due_ns.is_some_and(|due_ns| due_ns <= start_ns + outer_ns)
            && self.newest_due_ns.is_some_and(|due_ns| due_ns >= end_ns - outer_ns - PROMPT_NS)
    }

    /// Adds another phase.
    pub(super) fn merge(&mut self, other: &Self) {
        self.halves = [0, 1].map(|half| self.halves[half].plus(other.halves[half]));
        self.in_flight += other.in_flight;
        self.in_flight_at_end += other.in_flight_at_end;

        self.oldest_due_ns = self.oldest_due_ns.into_iter().chain(other.oldest_due_ns).min();
        self.newest_due_ns = self.newest_due_ns.max(other.newest_due_ns);
        self.trend.merge(other.trend);
    }
}

/// Counts the flow of every phase.
#[derive(Debug, Clone, Default)]
pub(super) struct FlowCounter([Flow; Phase::ALL.len()]);

impl FlowCounter {
    /// Adds a request.
    #[inline(always)]
    pub(super) fn add(&mut self, phases: &Phases, Timing { intended_ns, end_ns, outcome, .. }: Timing) {
        let is_ok = outcome == Outcome::Ok;
        let phase = phases.of(intended_ns);
        let Flow { halves, trend, .. } = &mut self.0[phase as usize];
        let balance = &mut halves[half_at(phases, intended_ns)];
        balance.due += 1;
        balance.refused += u64::from(!is_ok && end_ns.saturating_sub(intended_ns) < PROMPT_NS);
        if phases.end_of(phase).is_some_and(|phase_end_ns| end_ns < phase_end_ns) {
            halves[half_at(phases, end_ns)].acknowledged += u64::from(is_ok);
            if is_ok {
                trend.add(intended_ns, end_ns);
            }
        } else {
            self.add_late_end(phases, intended_ns, end_ns, is_ok);
        }
    }

    /// Counts the end of a request that may have outlasted its phase.
    #[cold]
    fn add_late_end(&mut self, phases: &Phases, intended_ns: i64, end_ns: i64, is_ok: bool) {
        let flow = &mut self.0[phases.of(intended_ns) as usize];
        flow.in_flight_at_end += u64::from(end_ns > phases.clamp(phases.end_ns()));
        if phases.is_outlasted(intended_ns, end_ns) {
            flow.in_flight += 1;
            if end_ns.saturating_sub(intended_ns) >= PROMPT_NS {
                flow.newest_due_ns = flow.newest_due_ns.max(Some(intended_ns));
                flow.oldest_due_ns = Some(flow.oldest_due_ns.unwrap_or(intended_ns).min(intended_ns));
            }
        }
        if is_ok && let Some(phase) = phases.response_phase(end_ns) {
            self.0[phase as usize].halves[half_at(phases, end_ns)].acknowledged += 1;
        }
    }

    /// Returns a phase's flow. [`Phase::All`] is empty in a run with a fault, where it is a union of others.
    pub(super) fn get(&self, phase: Phase) -> Flow {
        self.0[phase as usize]
    }
}

#[inline]
fn half_at(phases: &Phases, time_ns: i64) -> usize {
    let middle_ns = phases.window().map(|window| phases.clamp(window.from_ns).midpoint(phases.clamp(window.to_ns)));
    usize::from(middle_ns.is_some_and(|middle_ns| time_ns >= middle_ns))
}
