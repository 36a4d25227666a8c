//! Decides when the calls of a member continue: at once, or after a delay while a fault is in force.
//!
//! It never blocks: its caller waits for the listeners and until [`Supervisor::next_ns`]. A call belongs to the fault
//! that was in force when its standing latency ended.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use rand::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::clock::monotonic_ns;
use recorder_system::error::Error;
use run_folder::spec::Effect;

use super::notify::Listener;
use crate::faults::delay_distribution;
use crate::faults::fault_process::serve::SILENCE_MAX_NS;
use crate::faults::protocol::{Counters, HealReason, Injection, ProcessCounters, Report, Request};
use crate::faults::shape::Changes;

/// A supervisor with its listeners and held calls.
#[derive(Debug, Default)]
pub(crate) struct Supervisor {
    /// Each with its own number, because a restarted member has a new listener.
    listeners: Vec<(u64, Listener)>,
    listeners_adopted: u64,
    /// The standing latency, for which each call waits before a fault sees it.
    latency_ns: i64,
    /// Calls that wait for that, oldest first.
    delayed: VecDeque<Held>,
    fault: Option<Fault>,
    /// Held calls, the next one due on top; empty without a fault.
    held: BinaryHeap<Reverse<Held>>,
    reports: Vec<Report>,
}

/// A fault that is in force or scheduled.
#[derive(Debug)]
struct Fault {
    injection: Injection,
    applied: bool,
    /// The current strength, which scales delay and jitter.
    strength: f64,
    changes: Changes,
    until_ns: i64,
    silent_until_ns: i64,
    random: Xoshiro256PlusPlus,
    /// What happened to calls. The others were given up, because their process was killed.
    counters: Counters,
}

/// A held call; the next one due compares as the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Held {
    due_ns: i64,
    received_ns: i64,
    listener: u64,
    id: u64,
}

impl Supervisor {
    /// Returns a supervisor with a standing latency.
    pub(crate) fn new(latency_us: u64) -> Self {
        Self { latency_ns: latency_us as i64 * 1000, ..Self::default() }
    }

    /// Adds a listener, whose calls are handled from then on.
    pub(crate) fn adopt(&mut self, listener: OwnedFd) {
        self.listeners.push((self.listeners_adopted, listener.into()));
        self.listeners_adopted += 1;
    }

    /// Returns the listeners, to wait for them.
    pub(crate) fn listeners(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.listeners.iter().map(|(_, listener)| listener.as_fd())
    }

    /// Removes the listener at this position of [`Supervisor::listeners`], when its process is gone.
    pub(crate) fn forget(&mut self, place: usize) {
        self.listeners.remove(place);
    }

    /// Returns when [`Supervisor::step`] has something to do next; absent when no call is held and nothing is
    /// scheduled.
    pub(crate) fn next_ns(&self) -> Option<i64> {
        self.delayed.front().map(|call| call.due_ns).into_iter().chain(self.fault_next_ns()).min()
    }

    fn fault_next_ns(&self) -> Option<i64> {
        let fault = self.fault.as_ref()?;
        let begin_ns = if fault.applied { i64::MAX } else { fault.injection.at_ns };
        let due_ns = self.held.peek().map_or(i64::MAX, |Reverse(held)| held.due_ns);
        Some(begin_ns.min(fault.changes.next_ns()).min(due_ns).min(fault.until_ns).min(fault.silent_until_ns))
    }

    /// Does everything that is due.
    pub(crate) fn step(&mut self) -> io::Result<()> {
        let now_ns = monotonic_ns();
        // Whether a call is within the window depends on the clock, not on how busy this loop was.
        self.step_at(now_ns)?;
        while let Some(call) = self.delayed.pop_front_if(|call| call.due_ns <= now_ns) {
            match self.fault.as_mut().filter(|fault| fault.applied) {
                Some(fault) => {
                    fault.counters.received += 1;
                    self.held.push(Reverse(Held { due_ns: now_ns + fault.hold_ns(), received_ns: now_ns, ..call }));
                }
                None => self.release(&call).map(drop)?,
            }
        }
        self.release_due(now_ns)
    }

    fn step_at(&mut self, now_ns: i64) -> io::Result<()> {
        let Some(fault) = &mut self.fault else { return Ok(()) };
        if !fault.applied && now_ns >= fault.injection.at_ns {
            fault.applied = true;
            let commands = format!("supervisor: fsync, fdatasync held ({})", fault.injection.effect);
            self.reports.push(Report::Applied { id: fault.injection.id, done_ns: now_ns, commands });
        }
        if now_ns >= fault.changes.next_ns() {
            fault.strength = fault.changes.take(now_ns);
        }
        let (until_ns, silent_until_ns) = (fault.until_ns, fault.silent_until_ns);
        self.release_due(now_ns)?;
        if now_ns >= until_ns {
            self.heal(HealReason::Asked)?;
        } else if now_ns >= silent_until_ns {
            self.heal(HealReason::Deadline)?;
        }
        Ok(())
    }

    /// Receives the call that waits at the listener at this position.
    pub(crate) fn receive(&mut self, place: usize) -> io::Result<()> {
        let (listener, waiting) = &self.listeners[place];
        let (listener, received) = (*listener, waiting.receive()?);
        let Some(id) = received else { return Ok(()) };
        let now_ns = monotonic_ns();
        self.delayed.push_back(Held { due_ns: now_ns + self.latency_ns, received_ns: now_ns, listener, id });
        self.step()
    }

    /// Handles a request from the recorder.
    pub(crate) fn handle(&mut self, request: Request) -> io::Result<()> {
        let now_ns = monotonic_ns();
        self.step_at(now_ns)?;
        match (request, &mut self.fault) {
            (Request::Prepare { .. }, _) => self.reports.push(Report::Prepared),
            (Request::Inject(Injection { id, .. }), Some(_)) => {
                self.reports.push(Report::Failed {
                    id: Some(id),
                    error: Error::new("another fsync fault is already active on this member")
                        .hint("schedule the faults one after the other, or use different targets"),
                });
            }
            (Request::Inject(injection), none) => *none = Some(Fault::new(injection, now_ns)),
            (Request::Heal { id, at_ns }, Some(fault)) if fault.injection.id == id => {
                fault.until_ns = fault.until_ns.min(at_ns);
            }
            (Request::Heal { .. } | Request::KeepAlive, _) => {}
        }
        if let Some(fault) = &mut self.fault {
            fault.silent_until_ns = now_ns.max(fault.injection.at_ns).saturating_add(SILENCE_MAX_NS);
        }
        self.step_at(now_ns)
    }

    /// Ends the fault, if there is one, and releases all held calls at once.
    pub(crate) fn heal(&mut self, reason: HealReason) -> io::Result<()> {
        let began_ns = monotonic_ns();
        while let Some(Reverse(held)) = self.held.pop() {
            let waited = self.release(&held)?;
            if let Some(fault) = &mut self.fault {
                fault.counters.let_go_early += u64::from(waited);
            }
        }
        if let Some(Fault { injection: Injection { id, .. }, counters, .. }) = self.fault.take() {
            let done_ns = monotonic_ns();
            let process = ProcessCounters { seen_running_ns: Some(done_ns), ..ProcessCounters::default() };
            let counters = vec![Counters { process: Some(process), ..counters }];
            self.reports.push(Report::Cleared { id, began_ns, done_ns, reason, counters });
        }
        Ok(())
    }

    /// Returns the reports since the last call.
    pub(crate) fn take_reports(&mut self) -> Vec<Report> {
        std::mem::take(&mut self.reports)
    }

    fn release_due(&mut self, now_ns: i64) -> io::Result<()> {
        while let Some(Reverse(held)) = self.held.peek().copied().filter(|Reverse(held)| held.due_ns <= now_ns) {
            self.held.pop();
            let waited = self.release(&held)?;
            let hold_ns = (monotonic_ns() - held.received_ns).unsigned_abs();
            if let (true, Some(Fault { counters, .. })) = (waited, &mut self.fault) {
                counters.held += 1;
                counters.hold_sum_ns += hold_ns;
                counters.hold_max_ns = counters.hold_max_ns.max(hold_ns);
            }
        }
        Ok(())
    }

    /// Releases a call; false when it no longer exists.
    fn release(&self, held: &Held) -> io::Result<bool> {
        match self.listeners.iter().find(|(number, _)| *number == held.listener) {
            Some((_, listener)) => listener.release(held.id),
            None => Ok(false),
        }
    }
}

impl Fault {
    fn new(injection: Injection, now_ns: i64) -> Self {
        let begins_ns = injection.at_ns.max(now_ns);
        Self {
            applied: false,
            strength: injection.shape.strength((begins_ns - injection.at_ns) as f64 / 1e6),
            changes: Changes::new(injection.shape, injection.at_ns, begins_ns),
            until_ns: injection.until_ns.unwrap_or(i64::MAX),
            silent_until_ns: i64::MAX,
            random: Xoshiro256PlusPlus::seed_from_u64(injection.seed),
            counters: Counters::default(),
            injection,
        }
    }

    /// Returns how long to hold the next call.
    fn hold_ns(&mut self) -> i64 {
        let Effect::Fsync { delay_us, jitter_us, distribution } = self.injection.effect else { return 0 };
        let scaled = |us: u64| us as f64 * self.strength;
        delay_distribution::hold_ns(scaled(delay_us), scaled(jitter_us), distribution, &mut self.random)
    }
}
