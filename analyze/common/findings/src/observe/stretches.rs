//! Divides the phase `during` into *stretches*, in each of which the same faults were in force.

use std::ops::Range;

use run_folder::operation::{Kind, Outcome, Timing};
use run_folder::phases::{Phase, Phases, Window, own_windows};
use run_folder::spec::{Effect, Pacing, Shape};
use run_folder::{FaultEvent, Manifest};

use crate::observe::failures::Failures;
use crate::observe::groups::Times;
use crate::observe::members::Member;
use crate::observe::pinned::PinnedCounter;

use crate::observe::{Observations, PhaseLevels, Quantity};

/// Faults that start or end within this time count as simultaneous, and shorter pulses as continuous.
const LENGTH_MS_MIN: u64 = 50;
const LENGTH_NS_MIN: i64 = LENGTH_MS_MIN as i64 * 1_000_000;
/// A request that had spent less than this share of its time when a further fault began was caught by that fault.
const CAUGHT_SHARE_MAX: f64 = 0.1;
/// In a shorter stretch, the few clients of one member may get no response by chance.
const PINNED_S_MIN: f64 = 0.9;

/// The state of one fault in a stretch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultState {
    Pending,
    InForce,
    BetweenPulses,
    Ended,
}

/// When a stretch was, and which faults were in force.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StretchTime {
    /// The run's faults, in the order of its spec.
    pub(crate) effects: Vec<Effect>,
    /// The state of each. Stretches of repeats belong together if these are equal.
    pub(crate) states: Vec<FaultState>,
    /// From its first start to its last end.
    pub(crate) span_ns: Range<i64>,
    /// It has several periods if a fault comes in pulses.
    pub(crate) periods: usize,
    pub(crate) length_ns: i64,
}

impl StretchTime {
    /// Returns the numbers of the faults in force.
    pub(crate) fn in_force(&self) -> Vec<usize> {
        (0..self.states.len()).filter(|&number| self.states[number] == FaultState::InForce).collect()
    }
}

/// A stretch of one run, with the observations of its requests.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Stretch {
    pub(crate) time: StretchTime,
    pub(crate) observations: Observations,
}

/// The requests of each stretch of a run; none if the same faults were in force throughout.
#[derive(Debug, Clone, Default)]
pub(crate) struct RunStretches {
    /// Each with the number of its writes whose outcome is unknown.
    stretches: Vec<(StretchTime, PhaseLevels, u64)>,
    is_closed_loop: bool,
}

impl RunStretches {
    /// Adds the stretches to the observations of the run.
    pub(crate) fn observe(&self, failures: &Failures, observations: &mut Observations) {
        // Reasons are counted by phase, so only a single one is known to hold in each stretch.
        let mut reasons = failures.reasons(Phase::During);
        if reasons.len() > 1 {
            reasons.clear();
        }
        for (time, levels, unknown_writes) in &self.stretches {
            let applied = failures.applied_among(*unknown_writes);
            let levels = PhaseLevels { reasons: reasons.clone(), applied, ..levels.clone() };
            let mut own = Observations::from_phase(&levels, self.is_closed_loop);
            own.remove(Quantity::FELL_BEHIND);
            own.remove(Quantity::SLOWEST);
            observations.stretches.push(Stretch { time: time.clone(), observations: own });
        }
    }
}

/// A continuous part of a stretch.
#[derive(Debug)]
struct Segment {
    span_ns: Range<i64>,
    stretch: usize,
    begins_with_fault: bool,
}

#[derive(Debug)]
struct Requests {
    time: StretchTime,
    times: Times,
    arrived: u64,
    pinned: PinnedCounter,
    unknown_writes: u64,
}

/// Collects the requests of a run in a single pass.
#[derive(Debug)]
pub(crate) struct StretchCollector {
    phases: Phases,
    deadline_ms: f64,
    is_closed_loop: bool,
    members: Vec<Member>,
    /// In order of time.
    segments: Vec<Segment>,
    stretches: Vec<Requests>,
}

impl StretchCollector {
    /// Starts without requests.
    pub(crate) fn new(manifest: &Manifest, events: &[FaultEvent], phases: Phases) -> Self {
        let workload = &manifest.spec.workload;
        let mut collector = Self {
            phases,
            deadline_ms: workload.deadline_ms as f64,
            is_closed_loop: workload.pacing == Pacing::Closed,
            members: Member::list(manifest, events),
            segments: Vec::new(),
            stretches: Vec::new(),
        };
        let Some(whole) = phases.window() else { return collector };
        let effects: Vec<Effect> = manifest.spec.faults().map(|fault| fault.effect).collect();
        let windows = fault_windows(manifest, events, phases.end_ns());
        for pair in boundaries(&windows, whole).windows(2) {
            let states = windows.iter().map(|windows| state_at(windows, pair[0].midpoint(pair[1]))).collect();
            collector.add_segment(pair[0]..pair[1], &effects, states);
        }
        if collector.stretches.len() < 2 {
            collector.segments.clear();
            collector.stretches.clear();
        }
        collector
    }

    fn add_segment(&mut self, span_ns: Range<i64>, effects: &[Effect], states: Vec<FaultState>) {
        let previous = self.segments.last().map(|segment| segment.stretch);
        let stretch = self.stretches.iter().position(|known| known.time.states == states).unwrap_or_else(|| {
            let time =
                StretchTime { effects: effects.to_vec(), states, span_ns: span_ns.clone(), periods: 0, length_ns: 0 };
            let pinned = PinnedCounter::new(&self.members);
            self.stretches.push(Requests { time, times: Times::default(), arrived: 0, pinned, unknown_writes: 0 });
            self.stretches.len() - 1
        });
        let earlier = previous.map(|previous| self.stretches[previous].time.in_force()).unwrap_or_default();
        let time = &mut self.stretches[stretch].time;
        time.span_ns.end = span_ns.end;
        time.periods += usize::from(previous != Some(stretch));
        time.length_ns += span_ns.end - span_ns.start;
        let begins_with_fault = time.in_force().iter().any(|fault| !earlier.contains(fault));
        self.segments.push(Segment { span_ns, stretch, begins_with_fault });
    }

    /// Adds a request that was sent to the member with the index `endpoint`.
    #[inline]
    pub(crate) fn add(&mut self, endpoint: usize, kind: Kind, request: Timing) {
        if self.segments.is_empty() {
            return;
        }
        let is_ok = request.outcome == Outcome::Ok;
        let arrived_in = &self.segments[self.segment_at(request.end_ns)];
        if is_ok && arrived_in.span_ns.contains(&request.end_ns) {
            self.stretches[arrived_in.stretch].arrived += 1;
            self.stretches[arrived_in.stretch].pinned.add(endpoint);
        }
        if self.phases.operation_phase(request.intended_ns, request.end_ns, is_ok) == Phase::During {
            let index = self.stretch_of(request);
            let stretch = &mut self.stretches[index];
            stretch.times.add(request);
            stretch.unknown_writes += u64::from(kind.is_write() && request.outcome == Outcome::Unknown);
        }
    }

    fn segment_at(&self, time_ns: i64) -> usize {
        self.segments.partition_point(|segment| segment.span_ns.start <= time_ns).saturating_sub(1)
    }

    /// A request belongs to the stretch in which it was due, unless the next fault caught it. As with phases, a stall would
    /// otherwise seem to have hurt no request of a closed loop.
    fn stretch_of(&self, request: Timing) -> usize {
        let due_in = self.segment_at(request.intended_ns);
        let early_ns = CAUGHT_SHARE_MAX * request.end_ns.saturating_sub(request.intended_ns) as f64;
        match self.segments.get(due_in + 1) {
            Some(next) if next.begins_with_fault && ((next.span_ns.start - request.intended_ns) as f64) < early_ns => {
                next.stretch
            }
            _ => self.segments[due_in].stretch,
        }
    }

    /// Summarises each stretch.
    pub(crate) fn finish(self) -> RunStretches {
        let stretches = self.stretches.into_iter().map(|Requests { time, times, arrived, pinned, unknown_writes }| {
            let ops_per_s = Some(arrived as f64 * 1e9 / time.length_ns as f64);
            let length_s = time.length_ns as f64 / 1e9;
            let pinned = pinned.finish(&self.members, (length_s >= PINNED_S_MIN).then_some(length_s));
            (time, PhaseLevels { ops_per_s, pinned, ..times.summarise(self.deadline_ms) }, unknown_writes)
        });
        RunStretches { stretches: stretches.collect(), is_closed_loop: self.is_closed_loop }
    }
}

/// Returns the times in which each fault was in force, in order. A fault that moves from member to member is continuous.
fn fault_windows(manifest: &Manifest, events: &[FaultEvent], end_ns: i64) -> Vec<Vec<Window>> {
    let faults = manifest.spec.faults().zip(0..).map(|(fault, number)| {
        let rows = events.iter().filter(|event| event.number.unwrap_or(0) == number);
        let mut windows: Vec<Window> = rows.flat_map(|event| own_windows(event, end_ns)).collect();
        windows.sort_by_key(|window| window.from_ns);
        if matches!(fault.shape, Shape::Pulse { on_ms, off_ms } if on_ms.min(off_ms) >= LENGTH_MS_MIN) {
            return windows;
        }
        let whole = windows.into_iter().reduce(|all, next| Window { to_ns: all.to_ns.max(next.to_ns), ..all });
        whole.into_iter().collect()
    });
    faults.collect()
}

/// Returns the start of `whole`, the times within it at which a fault started or ended, and its end.
fn boundaries(windows: &[Vec<Window>], whole: Window) -> Vec<i64> {
    let mut edges_ns: Vec<i64> = windows.iter().flatten().flat_map(|window| [window.from_ns, window.to_ns]).collect();
    edges_ns.sort_unstable();
    let mut boundaries_ns = vec![whole.from_ns];
    for edge_ns in edges_ns {
        let last_ns = boundaries_ns[boundaries_ns.len() - 1];
        if (last_ns + LENGTH_NS_MIN..=whole.to_ns - LENGTH_NS_MIN).contains(&edge_ns) {
            boundaries_ns.push(edge_ns);
        }
    }
    boundaries_ns.push(whole.to_ns);
    boundaries_ns
}

fn state_at(windows: &[Window], time_ns: i64) -> FaultState {
    let begun = windows.partition_point(|window| window.from_ns <= time_ns);
    match windows[..begun].last() {
        None => FaultState::Pending,
        Some(last) if time_ns < last.to_ns => FaultState::InForce,
        Some(_) if begun < windows.len() => FaultState::BetweenPulses,
        Some(_) => FaultState::Ended,
    }
}
