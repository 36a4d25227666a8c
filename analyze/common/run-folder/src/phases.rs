//! A phase is the part of a run that an operation belongs to.
//!
//! Phases are computed from the fault's measured start and end, its *edges*. An operation belongs to the phase of its
//! *intended* start: the time at which it was due decides what it was exposed to, not the time at which it could be
//! sent. Throughput, however, counts responses in the phase in which they arrived.
//!
//! A fault starts (or ends) at some time between the request to install (or remove) it and that request's completion. A
//! *guard band* covers that time and another [`GUARD_NS`] on both sides; at the end of a netem delay also the time for
//! which netem still holds packets; and where another host measured the edge, the error of its clock on both sides.
//!
//! An operation is near an edge if it was due in a guard band, or was in flight when the first band began. It belongs to
//! `during` if it did not succeed, or if it was in flight while the fault was certainly in force: a stall catches every
//! client of a closed loop with one request, and these may be all the harm. The others belong to neither side.
//!
//! Operations due during the fault and still in flight when it ends stay in `during`: they are the slowest, and without
//! them the fault would look harmless. `analyze summary` counts them in `in_flight`.
//!
//! # Details
//!
//! Phases are never stored, so that a better rule can be applied to an old recording. Operations on neither side are in
//! [`Phase::Edge`]. For netem, see [`FaultEvent::mechanism`].

mod clock_step;
mod windows;

use std::ops::Range;

pub use clock_step::ClockStep;
pub use windows::own_windows;

use crate::FaultEvent;

const NS_PER_MS: i64 = 1_000_000;
const NS_PER_S: f64 = 1e9;

/// Width of a guard band on both sides, in addition to the recorded duration of the edge. Edges are recorded to the
/// microsecond, but an operation due shortly before one is sent after it. On a busy machine the recorder's lag and late
/// edges (1 to 2 ms) add up to less than 5 ms.
pub const GUARD_NS: i64 = 5_000_000;

/// A part of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Phase {
    /// Before the run's time 0.
    WarmUp,
    /// From time 0 until the fault is in force.
    Before,
    /// While the fault is in force.
    During,
    /// From the fault's end to the end of the workload.
    After,
    /// Successful operations near an edge that may or may not have met the fault.
    Edge,
    /// Everything but the warm-up, edges included.
    All,
}

impl Phase {
    /// Whether `part` is this phase, or a part of it.
    #[inline]
    pub fn includes(self, part: Self) -> bool {
        self == part || (self == Self::All && part != Self::WarmUp)
    }

    /// Every phase, in the order of tables.
    pub const ALL: [Self; 6] = [Self::WarmUp, Self::Before, Self::During, Self::After, Self::Edge, Self::All];

    /// The name in tables.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The time in which a fault was in force, as measured: `[from_ns, to_ns)` in nanoseconds after the run's time 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Window {
    /// Start of the time in which the fault was in force.
    pub from_ns: i64,
    /// End of that time; the end of the workload when the fault lasted until then.
    pub to_ns: i64,
}

impl Window {
    /// The edges in seconds after the run's time 0.
    pub fn seconds(self) -> (f64, f64) {
        (self.from_ns as f64 / NS_PER_S, self.to_ns as f64 / NS_PER_S)
    }
}

/// The time around an edge that may belong to either side: `[from_ns, to_ns)`. Empty where the phases have no edge,
/// because the fault lasted from the start or to the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Band {
    from_ns: i64,
    to_ns: i64,
}

impl Band {
    /// Returns the band around an edge that lies between `first_ns` and `last_ns`, limited to the run.
    fn around(first_ns: i64, last_ns: i64, guard_ns: i64, end_ns: i64) -> Self {
        let from_ns = first_ns.saturating_sub(guard_ns).clamp(0, end_ns);
        Self { from_ns, to_ns: last_ns.saturating_add(guard_ns).clamp(from_ns, end_ns) }
    }

    const fn none(at_ns: i64) -> Self {
        Self { from_ns: at_ns, to_ns: at_ns }
    }

    fn length_ns(self) -> i64 {
        self.to_ns - self.from_ns
    }
}

/// The fault of a run and its edges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Fault {
    window: Window,
    began: Band,
    ended: Band,
    /// When its removal began, which may be after the end of the workload.
    removed_ns: i64,
    /// Whether it only divides a run without a fault: see [`Phases::middle_third`].
    is_hypothetical: bool,
}

/// The phases of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Phases {
    warm_up_ns: i64,
    end_ns: i64,
    fault: Option<Fault>,
    /// See [`Self::within`].
    cut: Window,
    clock_step: ClockStep,
}

const UNCUT: Window = Window { from_ns: i64::MIN, to_ns: i64::MAX };

impl Phases {
    /// The fault's window lasts from when the first fault took effect until the last was removed, or its last pulse ended.
    ///
    /// So `before` and `after` are free of faults, even with several faults, several targets, or a fault that follows
    /// the leader. Only the faults scheduled to begin first have a guard band at the beginning, and only those
    /// scheduled to end last have one at the end; other edges lie within `during`. A fault that never took effect is
    /// ignored. A fault scheduled to begin as the warm-up ends leaves no `before`, and one scheduled to last to the end
    /// of the workload leaves no `after`: otherwise the milliseconds that the edge itself took would be a phase of a
    /// handful of operations. Such an edge has no guard band either.
    ///
    /// # Details
    ///
    /// `workload_end_ns` counts from time 0.
    pub fn derive(faults: &[FaultEvent], warm_up_ms: u64, workload_end_ns: i64) -> Self {
        let warm_up_ns = i64::try_from(warm_up_ms).unwrap_or(i64::MAX).saturating_mul(NS_PER_MS);
        let end_ns = workload_end_ns.max(0);
        let faults: Vec<FaultEvent> = faults.iter().map(|fault| windows::end_with_last_pulse(fault, end_ns)).collect();
        let in_force: Vec<&FaultEvent> = faults.iter().filter(|fault| fault.applied_ns.is_some()).collect();
        Self { warm_up_ns, end_ns, fault: Fault::of(&in_force, end_ns), cut: UNCUT, clock_step: ClockStep::default() }
    }

    /// Cuts the phases to a time window. Requests count if they were due in it, and responses if they arrived in it. The
    /// time outside of it is not measured, so it has the phase [`Phase::WarmUp`].
    pub fn within(self, from_ns: Option<i64>, to_ns: Option<i64>) -> Self {
        let cut = Window { from_ns: from_ns.unwrap_or(UNCUT.from_ns), to_ns: to_ns.unwrap_or(UNCUT.to_ns) };
        Self { cut, ..self }
    }

    /// Whether the phases are [cut](Self::within).
    #[inline]
    pub fn is_cut(&self) -> bool {
        self.cut != UNCUT
    }

    #[inline]
    fn is_cut_off(&self, time_ns: i64) -> bool {
        time_ns < self.cut.from_ns || time_ns >= self.cut.to_ns
    }

    /// Returns the nearest time within the [cut](Self::within).
    #[inline]
    pub fn clamp(&self, time_ns: i64) -> i64 {
        time_ns.max(self.cut.from_ns).min(self.cut.to_ns)
    }

    /// Returns the phases of a run without a fault as if there had been one in its middle third, where sweeps place
    /// their faults. The difference between these phases shows how much two parts of a run differ without a fault.
    pub fn middle_third(warm_up_ms: u64, workload_end_ns: i64) -> Self {
        let end_ns = workload_end_ns.max(0);
        let window = Window { from_ns: end_ns / 3, to_ns: end_ns / 3 * 2 };
        let around = |at_ns| Band::around(at_ns, at_ns, GUARD_NS, end_ns);
        let fault = Fault {
            window,
            began: around(window.from_ns),
            ended: around(window.to_ns),
            removed_ns: i64::MAX,
            is_hypothetical: true,
        };
        Self { fault: (end_ns >= 3).then_some(fault), ..Self::derive(&[], warm_up_ms, end_ns) }
    }

    /// Returns the parts of the run in order of time. Without a fault everything after the warm-up is [`Phase::All`];
    /// with one, [`Phase::All`] is the union of these parts and the edges, without the warm-up, and is not listed.
    /// Neither is [`Phase::Edge`], see [`Self::has_edges`].
    pub fn parts(&self) -> Vec<Phase> {
        let warm_up = (self.warm_up_ns > 0).then_some(Phase::WarmUp);
        let measured = match self.fault {
            None => vec![Phase::All],
            Some(fault) => [
                (fault.began.from_ns > 0).then_some(Phase::Before),
                Some(Phase::During),
                (fault.ended.to_ns < self.end_ns).then_some(Phase::After),
            ]
            .into_iter()
            .flatten()
            .collect(),
        };
        if self.is_cut() {
            return measured.into_iter().filter(|&phase| self.length_s(phase).is_some()).collect();
        }
        warm_up.into_iter().chain(measured).collect()
    }

    /// Returns [`Self::parts`] without the warm-up.
    pub fn measured_parts(&self) -> impl Iterator<Item = Phase> + use<> {
        self.parts().into_iter().filter(|&phase| phase != Phase::WarmUp)
    }

    /// Whether the fault began or ended within the run, so that there are guard bands.
    pub fn has_edges(&self) -> bool {
        self.length_s(Phase::Edge).is_some()
    }

    /// Returns the phase at a time; never [`Phase::All`] in a run with a fault. For operations see
    /// [`Self::operation_phase`].
    #[inline]
    pub fn of(&self, time_ns: i64) -> Phase {
        match self.fault {
            _ if time_ns < 0 || self.is_cut_off(time_ns) => Phase::WarmUp,
            None => Phase::All,
            Some(fault) if time_ns < fault.began.from_ns => Phase::Before,
            Some(fault) if time_ns < fault.began.to_ns => Phase::Edge,
            Some(fault) if time_ns < fault.ended.from_ns || fault.ended.from_ns >= self.end_ns => Phase::During,
            Some(fault) if time_ns < fault.ended.to_ns || fault.ended.to_ns >= self.end_ns => Phase::Edge,
            Some(_) => Phase::After,
        }
    }

    /// Returns the phase of an operation that was due at `intended_ns` and ended at `end_ns`.
    #[inline]
    pub fn operation_phase(&self, intended_ns: i64, end_ns: i64, has_succeeded: bool) -> Phase {
        let due_in = self.of(intended_ns);
        let Some(fault) = &self.fault else { return due_in };
        match due_in {
            Phase::During | Phase::After | Phase::All => due_in,
            Phase::WarmUp if fault.is_hypothetical || self.is_cut_off(intended_ns) => due_in,
            Phase::WarmUp | Phase::Before if end_ns <= fault.began.from_ns => due_in,
            _ if !has_succeeded || fault.was_certainly_met(intended_ns, end_ns) => Phase::During,
            Phase::WarmUp => Phase::WarmUp,
            Phase::Before | Phase::Edge => Phase::Edge,
        }
    }

    /// Returns the time at which an operation counts in a series over time: when it was due, or the nearest moment of
    /// `during` if it belongs to that phase although it was due outside it.
    #[inline]
    pub fn operation_time_ns(&self, intended_ns: i64, end_ns: i64, has_succeeded: bool) -> i64 {
        match &self.fault {
            Some(fault) if self.operation_phase(intended_ns, end_ns, has_succeeded) == Phase::During => {
                intended_ns.min(fault.ended.from_ns - 1).max(fault.began.to_ns)
            }
            _ => intended_ns,
        }
    }

    /// Returns the phase to whose throughput a response counts: the one in which it arrived, whenever its request was
    /// due. `None` after the end of the workload.
    #[inline]
    pub fn response_phase(&self, end_ns: i64) -> Option<Phase> {
        (end_ns < self.end_ns).then(|| self.of(end_ns))
    }

    /// Whether the removal of the last fault had begun at this time.
    #[inline]
    pub fn is_after_fault(&self, time_ns: i64) -> bool {
        self.fault.is_some_and(|fault| time_ns >= fault.removed_ns)
    }

    /// Whether an operation was still in flight at the end of the phase in which it was due; never for edges.
    #[inline]
    pub fn is_outlasted(&self, intended_ns: i64, end_ns: i64) -> bool {
        self.end_of(self.of(intended_ns)).is_some_and(|over_ns| end_ns > over_ns)
    }

    /// Returns the end of a phase in nanoseconds after time 0; `None` for [`Phase::Edge`], which consists of two
    /// intervals.
    #[inline]
    pub fn end_of(&self, phase: Phase) -> Option<i64> {
        let end_ns = match (phase, self.fault) {
            (Phase::WarmUp, _) => return Some(0),
            (Phase::Before, Some(fault)) => fault.began.from_ns,
            (Phase::During, Some(fault)) => fault.ended.from_ns,
            (Phase::Edge, _) => return None,
            _ => self.end_ns,
        };
        Some(self.clamp(end_ns))
    }

    /// Returns the beginning of a phase, likewise.
    pub fn start_of(&self, phase: Phase) -> Option<i64> {
        let start_ns = match (phase, self.fault) {
            (Phase::WarmUp, _) => return Some(-self.warm_up_ns),
            (Phase::During, Some(fault)) => fault.began.to_ns,
            (Phase::After, Some(fault)) => fault.ended.to_ns,
            (Phase::Edge, _) => return None,
            _ => 0,
        };
        Some(self.clamp(start_ns))
    }

    /// Returns the time of a measured phase. An operation that is due and ends in it counts only there. It is empty for the
    /// warm-up and for edges.
    pub fn interior_ns(&self, phase: Phase) -> Range<i64> {
        match (self.start_of(phase), self.end_of(phase)) {
            (Some(start_ns), Some(end_ns)) if phase != Phase::WarmUp => start_ns..end_ns,
            _ => 0..0,
        }
    }

    /// Returns the length of a phase in seconds. Guard bands are counted for [`Phase::Edge`] and [`Phase::All`] only.
    /// `None` where the run has no such phase or its length is not known.
    pub fn length_s(&self, phase: Phase) -> Option<f64> {
        let length_ns = match (phase, self.fault) {
            (Phase::Edge, fault) => {
                [fault?.began, fault?.ended].iter().map(|band| self.clamp(band.to_ns) - self.clamp(band.from_ns)).sum()
            }
            (Phase::Before | Phase::During | Phase::After, None) => return None,
            (phase, _) => self.end_of(phase)? - self.start_of(phase)?,
        };
        (length_ns > 0).then_some(length_ns as f64 / NS_PER_S)
    }

    /// Returns the phases of a run whose requests were timed by a clock with this step.
    pub fn with_clock_step(self, clock_step: ClockStep) -> Self {
        Self { clock_step, ..self }
    }

    /// Returns the step of the clock that timed the requests.
    pub fn clock_step(&self) -> ClockStep {
        self.clock_step
    }

    /// Widens the guard bands to at least `guard_ns` on both sides of the edges, for edges that are less exactly known.
    pub fn with_guard(mut self, guard_ns: i64) -> Self {
        let end_ns = self.end_ns;
        if let Some(Fault { window, began, ended, .. }) = &mut self.fault {
            for (band, at_ns) in [(&mut *began, window.from_ns), (&mut *ended, window.to_ns)] {
                if band.length_ns() > 0 {
                    band.from_ns = band.from_ns.min(at_ns.saturating_sub(guard_ns)).max(0);
                    band.to_ns = band.to_ns.max(at_ns.saturating_add(guard_ns)).min(end_ns);
                }
            }
            // Where the window is shorter than its guard bands, these must not overlap.
            ended.from_ns = ended.from_ns.max(began.to_ns);
            ended.to_ns = ended.to_ns.max(ended.from_ns);
        }
        self
    }

    /// Adds the time before the fault to its edge, for a fault that was meant to last the whole run but began late.
    pub fn without_before(mut self) -> Self {
        if let Some(fault) = &mut self.fault {
            fault.began.from_ns = 0;
        }
        self
    }

    /// The fault's window; `None` in a run without a fault in force.
    #[inline]
    pub fn window(&self) -> Option<Window> {
        self.fault.map(|fault| fault.window)
    }

    /// End of the workload in nanoseconds after time 0.
    pub fn end_ns(&self) -> i64 {
        self.end_ns
    }
}

impl Fault {
    /// Whether an operation was in flight between the guard bands, or from before the removal until after its band.
    fn was_certainly_met(&self, intended_ns: i64, end_ns: i64) -> bool {
        // A fault that starts with the run has no band, but takes as long to inject.
        let is_between_bands = intended_ns < self.ended.from_ns && end_ns > self.began.to_ns.max(GUARD_NS);
        is_between_bands || (intended_ns < self.window.to_ns.min(self.removed_ns) && end_ns > self.ended.to_ns)
    }

    /// Combines the rows of faults that were in force; `None` without any.
    fn of(in_force: &[&FaultEvent], end_ns: i64) -> Option<Self> {
        let applied_ns = || in_force.iter().filter_map(|fault| fault.applied_ns);
        let cleared_ns = || in_force.iter().filter_map(|fault| fault.cleared_ns);
        let first_ns = applied_ns().min()?;
        let from_start = in_force.iter().any(|fault| fault.asked_ns <= 0);
        let to_end = in_force
            .iter()
            .any(|fault| fault.cleared_ns.is_none() || fault.asked_clear_ns.is_none_or(|asked_ns| asked_ns >= end_ns));
        let from_ns = if from_start { 0 } else { first_ns.clamp(0, end_ns) };
        let to_ns = if to_end { end_ns } else { cleared_ns().max().unwrap_or(end_ns).clamp(from_ns, end_ns) };
        let error_us = in_force.iter().filter_map(|fault| fault.clock_error_us).fold(0.0, f64::max);
        let guard_ns = GUARD_NS.saturating_add((error_us * 1000.0) as i64);
        let began = || {
            let asked_ns = in_force.iter().map(|fault| fault.asked_ns).min()?;
            let first = in_force.iter().filter(|fault| fault.asked_ns == asked_ns);
            let last_ns = first.filter_map(|fault| fault.applied_ns).max()?;
            Some(Band::around(asked_ns.min(first_ns), last_ns.max(first_ns), guard_ns, end_ns))
        };
        let ended = || {
            let asked_ns = in_force.iter().filter_map(|fault| fault.asked_clear_ns).max()?;
            let last = || in_force.iter().filter(|fault| fault.asked_clear_ns == Some(asked_ns));
            let cleared_ns = last().filter_map(|fault| fault.cleared_ns).min()?;
            // A fault scheduled to end earlier may hold packets longer, or have ended late.
            let gone_ns = in_force.iter().filter_map(|fault| gone_ns(fault)).max()?;
            Some(Band::around(asked_ns.min(cleared_ns), gone_ns, guard_ns, end_ns))
        };
        let began = if from_start { None } else { began() }.unwrap_or(Band::none(from_ns));
        let mut ended = if to_end { None } else { ended() }.unwrap_or(Band::none(to_ns));
        // Where the window is shorter than its guard bands, these must not overlap.
        ended.from_ns = ended.from_ns.max(began.to_ns);
        ended.to_ns = ended.to_ns.max(ended.from_ns);
        let removed_ns =
            in_force.iter().map(|fault| fault.asked_clear_ns.or(fault.cleared_ns).unwrap_or(i64::MAX)).max()?;
        Some(Self { window: Window { from_ns, to_ns }, began, ended, removed_ns, is_hypothetical: false })
    }
}

/// Returns when the last packet held after the rule's removal had left: netem delivers its packets when their delay has
/// passed, the queue shaper releases them at once. Older recorders did not measure when netem was empty; for these the
/// delay is added.
fn gone_ns(fault: &FaultEvent) -> Option<i64> {
    let cleared_ns = fault.cleared_ns?;
    if let Some(drained_ns) = fault.drained_ns {
        return Some(drained_ns.max(cleared_ns));
    }
    let held_us = fault.delay_us.unwrap_or(0.0) + fault.jitter_us.unwrap_or(0.0);
    let held_ns = if fault.mechanism == "netem" { (held_us.max(0.0) * 1e3) as i64 } else { 0 };
    Some(cleared_ns.saturating_add(held_ns))
}

/// Whether a response that arrived at `end_ns` counts for the throughput of the whole run. It is
/// [`Phases::response_phase`] for callers that have no phases.
#[inline]
pub fn counts_for_throughput(end_ns: i64, workload_end_ns: i64) -> bool {
    (0..workload_end_ns).contains(&end_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: i64 = 1_000_000;
    const S: i64 = 1_000 * MS;

    fn fault(asked: (i64, i64), measured: (Option<i64>, Option<i64>)) -> FaultEvent {
        FaultEvent {
            asked_ns: asked.0,
            asked_clear_ns: Some(asked.1),
            applied_ns: measured.0,
            cleared_ns: measured.1,
            ..FaultEvent::default()
        }
    }

    fn names(phases: &Phases) -> Vec<&'static str> {
        phases.parts().into_iter().map(Phase::as_str).collect()
    }

    #[test]
    fn the_measured_edges_decide_and_what_is_due_around_them_is_of_neither_side() {
        let faults = [fault((10 * S, 20 * S), (Some(10 * S + 3 * MS), Some(20 * S + 7 * MS)))];
        let phases = Phases::derive(&faults, 3000, 30 * S);
        assert_eq!(names(&phases), ["warm_up", "before", "during", "after"]);
        assert!(phases.has_edges());
        let expected = [
            (-1, Phase::WarmUp),
            (0, Phase::Before),
            // Requested at 10 s, in force 3 ms later, with 5 ms on both sides.
            (10 * S - 5 * MS - 1, Phase::Before),
            (10 * S - 5 * MS, Phase::Edge),
            (10 * S + 8 * MS - 1, Phase::Edge),
            (10 * S + 8 * MS, Phase::During),
            (20 * S - 5 * MS - 1, Phase::During),
            (20 * S - 5 * MS, Phase::Edge),
            (20 * S + 12 * MS - 1, Phase::Edge),
            (20 * S + 12 * MS, Phase::After),
            (31 * S, Phase::After),
        ];
        for (time_ns, phase) in expected {
            assert_eq!(phases.of(time_ns), phase, "at {time_ns}");
            assert_eq!(phases.operation_phase(time_ns, time_ns, true), phase, "at {time_ns}");
        }
        assert_eq!(phases.window(), Some(Window { from_ns: 10 * S + 3 * MS, to_ns: 20 * S + 7 * MS }));
        let lengths_s = [(Phase::WarmUp, 3.0), (Phase::Before, 9.995), (Phase::During, 9.987), (Phase::After, 9.988)];
        for (phase, length_s) in lengths_s.into_iter().chain([(Phase::Edge, 0.03), (Phase::All, 30.0)]) {
            assert_eq!(phases.length_s(phase), Some(length_s), "{phase:?}");
        }
    }

    #[test]
    fn operations_near_an_edge_count_as_during_if_they_failed_or_met_the_fault() {
        let phases = Phases::derive(&[fault((10 * S, 20 * S), (Some(10 * S), Some(20 * S)))], 0, 30 * S);
        let (began_ns, ended_ns) = (10 * S - 5 * MS, 20 * S - 5 * MS);
        assert_eq!((phases.end_of(Phase::Before), phases.end_of(Phase::During)), (Some(began_ns), Some(ended_ns)));
        for (intended_ns, end_ns, phase) in [
            (9 * S, began_ns, Phase::Before),
            (9 * S, began_ns + 1, Phase::Edge),
            (9 * S, 10 * S + 6 * MS, Phase::During),
            (20 * S - MS, 20 * S + MS, Phase::Edge),
            (20 * S - MS, 21 * S, Phase::During),
            (20 * S + MS, 21 * S, Phase::Edge),
            (5 * S, 25 * S, Phase::During),
            (11 * S, 25 * S, Phase::During),
            (-1, 5 * S, Phase::WarmUp),
            (-1, 15 * S, Phase::During),
            (21 * S, 40 * S, Phase::After),
        ] {
            assert_eq!(phases.operation_phase(intended_ns, end_ns, true), phase, "{intended_ns} to {end_ns}");
            let if_failed = if phase == Phase::Edge { Phase::During } else { phase };
            assert_eq!(phases.operation_phase(intended_ns, end_ns, false), if_failed, "{intended_ns} to {end_ns}");
        }
    }

    #[test]
    fn the_end_of_a_netem_delay_lasts_until_netem_is_empty() {
        let delay = |mechanism: &str| FaultEvent {
            delay_us: Some(100_000.0),
            jitter_us: Some(10_000.0),
            mechanism: mechanism.to_owned(),
            ..fault((10 * S, 20 * S), (Some(10 * S), Some(20 * S)))
        };
        let after_ns = |mechanism| Phases::derive(&[delay(mechanism)], 0, 30 * S).start_of(Phase::After);
        assert_eq!((after_ns("queue"), after_ns("netem")), (Some(20 * S + 5 * MS), Some(20 * S + 115 * MS)));
        let drained = FaultEvent { drained_ns: Some(23 * S), ..delay("netem") };
        assert_eq!(Phases::derive(&[drained], 0, 30 * S).start_of(Phase::After), Some(23 * S + 5 * MS));
    }

    #[test]
    fn a_window_shorter_than_its_bands_has_no_during_of_any_length() {
        let phases = Phases::derive(&[fault((10 * S, 10 * S + MS), (Some(10 * S), Some(10 * S + MS)))], 0, 30 * S);
        assert_eq!(phases.length_s(Phase::During), None);
        assert_eq!((phases.of(10 * S), phases.of(10 * S + 6 * MS)), (Phase::Edge, Phase::After));
    }

    #[test]
    fn edges_that_are_known_less_well_have_wider_bands() {
        let derived = Phases::derive(&[fault((10 * S, 20 * S), (Some(10 * S), Some(20 * S)))], 0, 30 * S);
        let phases = derived.with_guard(S / 2);
        assert_eq!(phases.window(), derived.window());
        for (time_ns, phase) in [
            (9_500 * MS - 1, Phase::Before),
            (9_500 * MS, Phase::Edge),
            (10_500 * MS, Phase::During),
            (19_500 * MS, Phase::Edge),
            (20_500 * MS, Phase::After),
        ] {
            assert_eq!(phases.of(time_ns), phase, "at {time_ns}");
        }
        assert_eq!(phases.length_s(Phase::Edge), Some(2.0));
        assert_eq!(derived.with_guard(0), derived);
        // A fault of the whole run has no edges, and guard bands may cover all of a short window.
        let full = Phases::derive(&[fault((0, 30 * S), (Some(0), None))], 0, 30 * S);
        assert_eq!(full.with_guard(S), full);
        let short = Phases::derive(&[fault((10 * S, 11 * S), (Some(10 * S), Some(11 * S)))], 0, 30 * S).with_guard(S);
        assert_eq!((short.length_s(Phase::During), short.of(13 * S)), (None, Phase::After));
    }

    #[test]
    fn the_error_of_another_hosts_clock_widens_the_bands() {
        let seen = fault((10 * S, 20 * S), (Some(10 * S), Some(20 * S)));
        let phases = Phases::derive(&[FaultEvent { clock_error_us: Some(2_000.0), ..seen }], 0, 30 * S);
        assert_eq!(
            (phases.end_of(Phase::Before), phases.start_of(Phase::During)),
            (Some(9_993 * MS), Some(10_007 * MS))
        );
        assert_eq!(
            (phases.end_of(Phase::During), phases.start_of(Phase::After)),
            (Some(19_993 * MS), Some(20_007 * MS))
        );
    }

    #[test]
    fn a_full_run_has_only_during() {
        let faults = [fault((0, 30 * S), (Some(2_000_000), Some(30 * S - 5)))];
        let phases = Phases::derive(&faults, 0, 30 * S);
        assert_eq!(names(&phases), ["during"]);
        assert_eq!(phases.of(0), Phase::During);
        assert_eq!(phases.of(30 * S - 1), Phase::During);
        assert!(!phases.has_edges(), "there is no edge where the run begins or ends");
        assert_eq!(phases.length_s(Phase::During), Some(30.0));
        assert_eq!(phases.length_s(Phase::Before), None);
        // A later fault does not add to the time before the first one.
        let later = fault((15 * S, 18 * S), (Some(15 * S), Some(18 * S)));
        let both = Phases::derive(&[faults[0].clone(), later], 0, 30 * S);
        assert_eq!((names(&both), both.window()), (names(&phases), phases.window()));
    }

    #[test]
    fn a_fault_to_the_end_has_no_after_even_when_it_was_never_seen_to_end() {
        for cleared in [None, Some(31 * S)] {
            let phases = Phases::derive(&[fault((10 * S, 30 * S), (Some(10 * S), cleared))], 0, 30 * S);
            assert_eq!(names(&phases), ["before", "during"]);
            assert_eq!(phases.length_s(Phase::During), Some(19.995));
            assert_eq!(phases.of(40 * S), Phase::During);
        }
    }

    #[test]
    fn several_targets_make_one_window_and_a_fault_never_in_force_makes_none() {
        let both = [
            fault((10 * S, 20 * S), (Some(11 * S), Some(20 * S))),
            fault((10 * S, 20 * S), (Some(10 * S), Some(21 * S))),
        ];
        assert_eq!(Phases::derive(&both, 0, 30 * S).window(), Some(Window { from_ns: 10 * S, to_ns: 21 * S }));
        let never = [fault((10 * S, 20 * S), (None, None))];
        assert_eq!(names(&Phases::derive(&never, 1, 30 * S)), ["warm_up", "all"]);
    }

    #[test]
    fn faults_one_after_the_other_are_one_window_with_bands_at_its_ends_only() {
        let faults = [
            fault((5 * S, 8 * S), (Some(5 * S + MS), Some(8 * S + MS))),
            fault((7 * S, 12 * S), (Some(7 * S + MS), Some(12 * S + MS))),
        ];
        let phases = Phases::derive(&faults, 0, 20 * S);
        assert_eq!(phases.window(), Some(Window { from_ns: 5 * S + MS, to_ns: 12 * S + MS }));
        let at = |time_ns| phases.of(time_ns);
        assert_eq!(
            [at(4 * S), at(5 * S), at(7 * S), at(8 * S), at(12 * S), at(13 * S)],
            [Phase::Before, Phase::Edge, Phase::During, Phase::During, Phase::Edge, Phase::After]
        );
    }

    #[test]
    fn the_middle_third_of_a_run_without_a_fault() {
        let phases = Phases::middle_third(1000, 30 * S);
        assert_eq!(phases.window(), Some(Window { from_ns: 10 * S, to_ns: 20 * S }));
        assert_eq!(names(&phases), ["warm_up", "before", "during", "after"]);
        assert_eq!(Phases::middle_third(0, 0).window(), None);
    }

    #[test]
    fn thirds_of_a_baseline_exclude_slow_requests_of_its_warm_up() {
        let phases = Phases::middle_third(1000, 3 * S);
        for has_succeeded in [true, false] {
            assert_eq!(phases.operation_phase(-MS, 2 * S, has_succeeded), Phase::WarmUp);
        }
    }

    #[test]
    fn a_run_without_an_end_does_not_divide_by_zero() {
        let phases = Phases::derive(&[fault((10 * S, 20 * S), (Some(10 * S), None))], 0, 0);
        assert_eq!(phases.length_s(Phase::All), None);
        assert_eq!(phases.of(5), Phase::During);
    }
}
