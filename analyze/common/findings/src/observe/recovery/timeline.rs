//! Finds when the requests of a run were back to normal: in throughput, in the median and in the tail.

use std::ops::Range;

use run_folder::operation::Timing;
use run_folder::phases::Phases;
use stats::sorted::sort_almost_sorted;

use super::series::{self, Level};
use super::{LatencyRecovery, NEVER_NS, NamedRecovery, OtherRecoveries, RecoveryTime, Responses, Rule, SHARE_PERCENT};
use crate::observe::members::Member;

/// The throughput of a healthy closed loop drifts by up to this factor.
const DRIFT_MAX: f64 = 1.5;

/// The times of requests. After [`Self::sort`], each list is in ascending order.
#[derive(Debug, Clone, Default)]
pub struct Timeline {
    /// When they were acknowledged.
    pub acknowledged_ns: Vec<i64>,
    /// Their intended starts and response times.
    pub responses: Vec<(i64, i64)>,
    /// The name and the requests of each member, if clients are pinned to several. A slow member's clients send so few
    /// requests that the total hides them.
    pinned: Vec<(String, Timeline)>,
}

impl Timeline {
    /// Starts without requests.
    pub fn new(members: &[Member]) -> Self {
        if members.iter().filter(|member| member.clients > 0).count() < 2 {
            return Self::default();
        }
        let pinned = members.iter().map(|member| (member.name.clone(), Self::default()));
        Self { pinned: pinned.collect(), ..Self::default() }
    }

    /// Makes room for the rows that a manifest announces, within reason. Growing would need twice the memory.
    pub(crate) fn reserve(&mut self, rows: u64) {
        let rows = rows.min(1 << 24) as usize;
        self.acknowledged_ns.reserve(rows);
        self.responses.reserve(rows);
    }

    /// Adds a request that was sent to the member with the index `endpoint`.
    #[inline]
    pub fn add(&mut self, endpoint: usize, request: Timing) {
        if let Some((_, member)) = self.pinned.get_mut(endpoint) {
            member.add(endpoint, request);
        }
        self.responses.push((request.intended_ns, if request.is_ok() { request.response_ns() } else { NEVER_NS }));
        if request.is_ok() {
            self.acknowledged_ns.push(request.end_ns);
        }
    }

    /// Sorts the times, once all requests are added.
    pub fn sort(&mut self) {
        sort_almost_sorted(&mut self.acknowledged_ns, |&end_ns| end_ns);
        sort_almost_sorted(&mut self.responses, |&(due_ns, _)| due_ns);
        self.pinned.iter_mut().for_each(|(_, member)| member.sort());
    }

    /// Returns when the requests had recovered, or why that is unknown.
    ///
    /// # Errors
    /// When the run lacks a time before or after its fault.
    pub fn recovery(&self, phases: &Phases, rule: &Rule) -> Result<Recovery, &'static str> {
        let end_ns = phases.end_ns();
        let window = phases.window().ok_or(Recovery::NO_FAULT)?;
        if window.to_ns >= end_ns {
            return Err("the fault lasts to the end of the run");
        }
        if window.from_ns <= 0 {
            return Err("nothing was recorded before the fault");
        }
        let step = phases.clock_step();
        let level = Level::before(&self.acknowledged_ns, window.from_ns, step, rule).ok_or(Recovery::NO_BEFORE)?;
        let hold_ns = level.hold_ns();
        if end_ns - window.to_ns < hold_ns {
            return Err("the run ended too soon after the fault");
        }
        let since_fault_s = |time_ns: i64| (time_ns - window.to_ns) as f64 / 1e9;
        let responses = Responses(&self.responses);
        let latency = LatencyRecovery { responses, window, end_ns, bin_ns: level.bin_ns, hold_ns };
        let median = latency.median().map(|time| time.visible(step));
        let tail = latency.tail().map(|time| time.visible(step));
        let mut held = level.held_for_good(&self.acknowledged_ns, window.to_ns, end_ns);
        if rule.share_percent == SHARE_PERCENT
            && let Some(latency_s) = latency_recovery_s(median, tail)
            && let Some(drifts_from_ns) = self.find_drift(&level, window.to_ns..held.unwrap_or(end_ns), end_ns)
        {
            // Healthy throughput drifts too, so that counts only while latency is raised.
            let normal_ns = drifts_from_ns.max(window.to_ns + (latency_s * 1e9).round() as i64);
            if normal_ns < held.unwrap_or(end_ns) && drifts_from_ns + hold_ns <= end_ns {
                held = Ok(normal_ns);
            }
        }
        let pinned =
            self.pinned.iter().filter_map(|(name, member)| Some((name.clone(), member.recovery(phases, rule).ok()?)));
        Ok(Recovery {
            pinned: pinned.collect(),
            throughput: match held {
                Ok(at_ns) => RecoveryTime::Exactly(since_fault_s(at_ns)).visible(step),
                Err(since_ns) => RecoveryTime::Longer(since_fault_s(since_ns)),
            },
            until_ns: held.unwrap_or(end_ns),
            median,
            tail,
        })
    }

    /// Returns from when on throughput stayed as close to its level as a healthy one does, in every stretch as long as the
    /// hold time that begins in the span. `None` if it was lower over the whole span.
    fn find_drift(&self, level: &Level, span_ns: Range<i64>, end_ns: i64) -> Option<i64> {
        if !self.is_within_drift(level, &span_ns) {
            return None;
        }
        let starts_ns = (span_ns.start..=span_ns.end.min(end_ns - level.hold_ns())).step_by(level.bin_ns as usize);
        let stretches_ns = starts_ns.map(|start_ns| start_ns..start_ns + level.hold_ns());
        let last_drop_ns = stretches_ns.filter(|stretch_ns| !self.is_within_drift(level, stretch_ns)).last();
        Some(last_drop_ns.map_or(span_ns.start, |drop_ns| drop_ns.end))
    }

    fn is_within_drift(&self, level: &Level, span_ns: &Range<i64>) -> bool {
        let acknowledged = series::count(&self.acknowledged_ns, span_ns.start, span_ns.end) as f64;
        DRIFT_MAX * acknowledged > level.per_s * (span_ns.end - span_ns.start) as f64 / 1e9
    }
}

/// Returns when latency was back to normal; `None` if it was not, or if its median is unknown.
fn latency_recovery_s(median: Option<RecoveryTime>, tail: Option<RecoveryTime>) -> Option<f64> {
    let tail_s = tail.map_or(Some(0.0), RecoveryTime::s)?;
    Some(median?.s()?.max(tail_s))
}

/// When requests were back to normal.
#[derive(Debug, Clone, PartialEq)]
pub struct Recovery {
    /// Their throughput.
    pub throughput: RecoveryTime,
    /// When the throughput had recovered, or else the end of the run.
    pub until_ns: i64,
    /// Their median.
    pub median: Option<RecoveryTime>,
    /// Their 99th percentile.
    pub tail: Option<RecoveryTime>,
    /// The same for each member's pinned clients.
    pinned: Vec<(String, Recovery)>,
}

impl Recovery {
    /// Why a run without a fault has none.
    pub const NO_FAULT: &str = "no fault period was recorded";
    /// Why a run without a level to return to has none.
    pub const NO_BEFORE: &str = "nothing was acknowledged before the fault";

    fn times(&self) -> impl Iterator<Item = RecoveryTime> {
        [Some(self.throughput), self.median, self.tail].into_iter().flatten()
    }

    /// Returns the times of which the longest is the clients' recovery; none if that is unknown.
    pub fn with_other_clients(requests: Option<&Self>, others: OtherRecoveries) -> Vec<NamedRecovery> {
        let others = [("watchers", others.watchers), ("lease holders", others.lease_holders)].into_iter();
        let mut times: Vec<_> = others
            .filter_map(|(name, time)| Some(NamedRecovery { name: Some(name.to_owned()), time: time? }))
            .collect();
        for (member, recovery) in requests.iter().flat_map(|requests| &requests.pinned) {
            let name = format!("the clients of {member}");
            times.extend(recovery.times().map(|time| NamedRecovery { name: Some(name.clone()), time }));
        }
        match requests {
            // These come last, so that other clients are named only if they took longer.
            Some(requests) => times.extend(requests.times().map(|time| NamedRecovery { name: None, time })),
            // A quick recovery of the others says nothing about the requests.
            None if times.iter().all(|named| named.time.at_least_s() <= 1.0) => times.clear(),
            None => {}
        }
        times
    }
}
