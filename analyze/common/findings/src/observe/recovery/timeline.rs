//! Finds when the requests of a run were back to normal: in throughput, in the median and in the tail.

use run_folder::operation::Timing;
use run_folder::phases::Phases;
use stats::sorted::bucket_sort;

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
        bucket_sort(&mut self.acknowledged_ns, |&end_ns| end_ns);
        bucket_sort(&mut self.responses, |&(due_ns, _)| due_ns);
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
        let level = Level::before(&self.acknowledged_ns, window.from_ns, rule).ok_or(Recovery::NO_BEFORE)?;
        let hold_ns = level.hold_ns();
        if end_ns - window.to_ns < hold_ns {
            return Err("the run ended too soon after the fault");
        }
        let since_fault_s = |time_ns: i64| (time_ns - window.to_ns) as f64 / 1e9;
        let held = level.held_for_good(&self.acknowledged_ns, window.to_ns, end_ns);
        let until_ns = held.unwrap_or(end_ns);
        let acknowledged = series::count(&self.acknowledged_ns, window.to_ns, until_ns) as f64;
        let responses = Responses(&self.responses);
        let latency = LatencyRecovery { responses, window, end_ns, bin_ns: level.bin_ns, hold_ns };
        let pinned =
            self.pinned.iter().filter_map(|(name, member)| Some((name.clone(), member.recovery(phases, rule).ok()?)));
        Ok(Recovery {
            pinned: pinned.collect(),
            throughput: match held {
                Ok(at_ns) => RecoveryTime::Exactly(since_fault_s(at_ns)),
                Err(since_ns) => RecoveryTime::Longer(since_fault_s(since_ns)),
            },
            until_ns,
            median: latency.median(),
            tail: latency.tail(),
            is_drift: rule.share_percent == SHARE_PERCENT
                && DRIFT_MAX * acknowledged > level.per_s * since_fault_s(until_ns),
        })
    }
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
    /// Whether the throughput stayed as close to its level as a healthy one does.
    is_drift: bool,
    /// The same for each member's pinned clients.
    pinned: Vec<(String, Recovery)>,
}

impl Recovery {
    /// Why a run without a fault has none.
    pub const NO_FAULT: &str = "no fault period was recorded";
    /// Why a run without a level to return to has none.
    pub const NO_BEFORE: &str = "nothing was acknowledged before the fault";

    fn times(&self) -> impl Iterator<Item = RecoveryTime> {
        let throughput = (!self.is_drift || self.median.is_none()).then_some(self.throughput);
        [throughput, self.median, self.tail].into_iter().flatten()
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
