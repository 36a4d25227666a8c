//! Observes a member's process through `/proc` and its CPU clock, independently of the mechanism.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::lock;

use super::proc::Proc;
use crate::faults::protocol::ProcessCounters;

/// Time between observations; each takes about 20 us.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Time within which a released member uses CPU time again: etcd's own clock ticks every 100 ms.
const RUNS_AGAIN_NS: i64 = 500_000_000;

/// Whether the process is stopped or throttled at the moment.
type Sign = Box<dyn Fn(&Proc) -> bool + Send + Sync>;

/// How long something was held, from repeated observations.
#[derive(Debug, Default)]
pub(super) struct HeldTime {
    last: Option<(i64, bool)>,
    /// When it was first observed to be held.
    pub(super) first_ns: Option<i64>,
    /// How long it was held; the time between two observations that differ counts half.
    pub(super) sum_ns: u64,
}

impl HeldTime {
    /// Adds an observation.
    pub(super) fn add(&mut self, at_ns: i64, is_held: bool) {
        if let Some((last_ns, was_held)) = self.last {
            self.sum_ns += (at_ns - last_ns).max(0).unsigned_abs() * (u64::from(was_held) + u64::from(is_held)) / 2;
        }
        self.last = Some((at_ns, is_held));
        if is_held && self.first_ns.is_none() {
            self.first_ns = Some(at_ns);
        }
    }
}

/// Observes a process repeatedly, in its own thread, until it is dropped.
pub(super) struct Watch {
    process: Proc,
    is_held: Sign,
    seen: Mutex<Seen>,
}

/// A reading of the process's CPU clock.
type Reading = (i64, Option<u64>);

struct Seen {
    first: Reading,
    begun: Option<Reading>,
    ended: Option<Reading>,
    held: HeldTime,
    /// When it was first observed to run after the window, and whether it has used CPU time since.
    running: Option<(i64, bool)>,
}

impl Watch {
    /// Starts to observe a process, before its window; `is_held` returns whether it is held at the moment.
    pub(super) fn start(process: &Proc, is_held: impl Fn(&Proc) -> bool + Send + Sync + 'static) -> Result<Arc<Self>> {
        let seen = Seen { first: reading(process), begun: None, ended: None, held: HeldTime::default(), running: None };
        let watch = Arc::new(Self { process: process.clone(), is_held: Box::new(is_held), seen: Mutex::new(seen) });
        let looking = Arc::downgrade(&watch);
        let work = move || {
            while let Some(watch) = looking.upgrade() {
                watch.look();
                drop(watch);
                std::thread::sleep(LOOK_EVERY);
            }
        };
        std::thread::Builder::new()
            .name("watch".into())
            .spawn(work)
            .map_err(|error| Error::run(format!("cannot start a thread to monitor {}: {error}", process.name())))?;
        Ok(watch)
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        lock(&self.seen)
    }

    /// Marks the beginning of the window.
    pub(super) fn begin(&self) {
        self.seen().begun = Some(reading(&self.process));
        self.look();
    }

    /// Makes an observation at once, for an edge.
    pub(super) fn look(&self) {
        // Locked during the whole observation: concurrent ones would count time twice.
        let mut seen = self.seen();
        if seen.begun.is_none() {
            return;
        }
        let Some((_, at_end_ns)) = seen.ended else {
            let is_held = (self.is_held)(&self.process);
            seen.held.add(monotonic_ns(), is_held);
            return;
        };
        let (at_ns, cpu_ns) = reading(&self.process);
        if self.process.state().is_some_and(|state| state != 'T') {
            let has_run = cpu_ns > at_end_ns;
            match seen.running {
                None | Some((_, false)) if has_run => seen.running = Some((at_ns, true)),
                None => seen.running = Some((at_ns, false)),
                Some(_) => {}
            }
        }
    }

    /// Marks the end of the window.
    pub(super) fn end(&self) {
        self.look();
        self.seen().ended = Some(reading(&self.process));
    }

    /// Waits until the process, released at this time, runs again, and returns the counters.
    pub(super) fn finish(&self, released_ns: i64) -> ProcessCounters {
        let until_ns = released_ns + RUNS_AGAIN_NS;
        while monotonic_ns() < until_ns && !matches!(self.seen().running, Some((_, true))) {
            std::thread::sleep(LOOK_EVERY / 4);
            self.look();
        }
        self.counters()
    }

    /// Returns what the process used before the window, in percent of one CPU.
    pub(super) fn before_percent(&self) -> Option<f64> {
        let counters = self.counters();
        super::used_percent(counters.cpu_before_ns?, counters.watched_before_ns)
    }

    /// Returns the counters so far.
    pub(super) fn counters(&self) -> ProcessCounters {
        let seen = self.seen();
        let used = |from: Option<Reading>, to: Option<Reading>| Some(to?.1?.saturating_sub(from?.1?));
        ProcessCounters {
            cpu_used_ns: used(seen.begun, seen.ended),
            cpu_before_ns: used(Some(seen.first), seen.begun),
            watched_before_ns: seen.begun.map_or(0, |begun| (begun.0 - seen.first.0).max(0).unsigned_abs()),
            held_still_ns: seen.held.sum_ns,
            times: 0,
            first_seen_ns: seen.held.first_ns,
            seen_running_ns: seen.running.map(|(at_ns, _)| at_ns),
        }
    }
}

fn reading(process: &Proc) -> Reading {
    let cpu_ns = process.cpu_ns();
    (monotonic_ns(), cpu_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_the_time_between_looks_that_differ_half_counts() {
        let mut held = HeldTime::default();
        for (at_ns, is_held) in [(100, false), (120, true), (140, true), (160, false), (200, false)] {
            held.add(at_ns, is_held);
        }
        assert_eq!((held.first_ns, held.sum_ns), (Some(120), 40));
    }
}
