//! Limits CPU time with signals, like `cpulimit`: the process is stopped when it has used its budget, and continued
//! when it has earned some again.
//!
//! It needs no privileges, but stops the whole process at once, on every CPU.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::lock;

use super::proc::Proc;
use super::watch::Watch;
use super::{ProcessFault, online_cpus, percent_at};
use crate::faults::protocol::ProcessCounters;

/// Budget that a process may save: what it earns in this time.
const SAVED_NS: f64 = 20e6;
/// The process is continued only if it can run for this long, because stopping and continuing take time themselves.
const RUN_MIN_NS: f64 = 500e3;
/// Time between readings of its CPU clock.
const LOOK_MIN_NS: f64 = 500e3;
const LOOK_MAX_NS: f64 = 5e6;

/// A process whose CPU time is limited.
pub(super) struct Limit {
    percent: f64,
    shared: Arc<Shared>,
    limiter: Option<JoinHandle<()>>,
    watch: Arc<Watch>,
}

struct Shared {
    process: Proc,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// Percent of one CPU; none while there is no limit.
    percent: Option<f64>,
    /// When it was stopped; `None` while it runs.
    stopped_ns: Option<i64>,
    stops: u64,
    held_ns: u64,
    /// The limiting thread is to end.
    over: bool,
}

impl Limit {
    pub(super) fn prepare(process: Proc, percent: f64) -> Result<Self> {
        let watch = Watch::start(&process, Proc::is_stopped)?;
        let shared = Arc::new(Shared { process, state: Mutex::default(), changed: Condvar::new() });
        let limiting = Arc::clone(&shared);
        let work = move || {
            recorder_system::scheduling::wake_promptly();
            limiting.limit();
        };
        let limiter = std::thread::Builder::new()
            .name("limit".into())
            .spawn(work)
            .map_err(|error| Error::run(format!("cannot start the CPU throttling thread: {error}")))?;
        Ok(Self { percent, shared, limiter: Some(limiter), watch })
    }

    fn end(&mut self) -> Result<()> {
        let resumed = {
            let mut state = self.shared.state();
            state.over = true;
            self.shared.resume(&mut state)
        };
        self.shared.changed.notify_all();
        if let Some(limiter) = self.limiter.take() {
            // The thread returns nothing.
            let _ = limiter.join();
        }
        resumed
    }
}

impl ProcessFault for Limit {
    fn begin(&mut self, strength: f64) -> Result<()> {
        self.watch.begin();
        self.set_strength(strength)
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        let mut state = self.shared.state();
        state.percent = percent_at(self.percent, self.watch.before_percent(), strength);
        if state.percent.is_none() {
            self.shared.resume(&mut state)?;
        }
        self.shared.changed.notify_all();
        Ok(())
    }

    fn release(&mut self) -> Result<()> {
        self.watch.end();
        self.end()
    }

    fn finish(&mut self, released_ns: i64) -> Result<ProcessCounters> {
        let counters = self.watch.finish(released_ns);
        let state = self.shared.state();
        Ok(ProcessCounters { times: state.stops, held_still_ns: state.held_ns, ..counters })
    }

    fn commands(&self) -> String {
        let process = self.shared.process.signalled();
        format!("kill -STOP {process} and kill -CONT {process} alternately, to allow {} % of one CPU", self.percent)
    }
}

impl Drop for Limit {
    fn drop(&mut self) {
        // Nothing more can be done about an error.
        let _ = self.end();
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Continues the process if it is stopped.
    fn resume(&self, state: &mut State) -> Result<()> {
        if let Some(stopped_ns) = state.stopped_ns {
            self.process.resume()?;
            state.stopped_ns = None;
            state.held_ns += (monotonic_ns() - stopped_ns).max(0).unsigned_abs();
        }
        Ok(())
    }

    /// Enforces the limit until it is told to end or the process has ended.
    fn limit(&self) {
        let cpus = online_cpus() as f64;
        let mut state = self.state();
        // The remaining budget, and the clock readings at which it was computed.
        let mut budget = Budget::default();
        while !state.over {
            let Some(percent) = state.percent else {
                budget = Budget::default();
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            let Some(used_ns) = self.process.cpu_ns() else { break };
            let rate = percent / 100.0;
            let saved_max_ns = (rate * SAVED_NS).max(RUN_MIN_NS);
            let left_ns = budget.left_ns(rate, saved_max_ns, monotonic_ns(), used_ns);
            let is_stopped = state.stopped_ns.is_some();
            let changed = if !is_stopped && left_ns < 0.0 {
                state.stopped_ns = Some(monotonic_ns());
                state.stops += 1;
                self.process.stop()
            } else if is_stopped && left_ns >= saved_max_ns {
                self.resume(&mut state)
            } else {
                Ok(())
            };
            // A process that cannot be signalled has ended; the timeline detects that by itself.
            if changed.is_err() {
                break;
            }
            let wait_ns = if state.stopped_ns.is_some() { (saved_max_ns - left_ns) / rate } else { left_ns / cpus };
            let wait = Duration::from_nanos(wait_ns.clamp(LOOK_MIN_NS, LOOK_MAX_NS) as u64);
            state = self.changed.wait_timeout(state, wait).unwrap_or_else(PoisonError::into_inner).0;
        }
    }
}

/// CPU time that a process may still use, in nanoseconds: earned at its rate, reduced by what it uses.
#[derive(Debug, Default)]
struct Budget {
    left_ns: f64,
    /// Last readings of the clock and of the CPU clock.
    last: Option<(i64, u64)>,
}

impl Budget {
    fn left_ns(&mut self, rate: f64, saved_max_ns: f64, now_ns: i64, used_ns: u64) -> f64 {
        if let Some((last_ns, last_used_ns)) = self.last {
            let earned_ns = rate * (now_ns - last_ns) as f64;
            self.left_ns = (self.left_ns + earned_ns - used_ns.saturating_sub(last_used_ns) as f64).min(saved_max_ns);
        } else {
            // Starts with a full budget, so that a process below its limit is never stopped.
            self.left_ns = saved_max_ns;
        }
        self.last = Some((now_ns, used_ns));
        self.left_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_is_earned_and_spent_and_debts_are_paid_back() {
        let mut budget = Budget::default();
        let mut left =
            |now_ms: i64, used_ms: u64| budget.left_ns(0.1, 2e6, now_ms * 1_000_000, used_ms * 1_000_000) / 1e6;
        assert_eq!(left(1000, 500), 2.0, "it begins with what it could have saved");
        assert_eq!(left(2000, 500), 2.0, "no more is saved than this");
        assert_eq!(left(2000, 506), -4.0);
        assert_eq!(left(2030, 506), -1.0);
        assert_eq!(left(2040, 508), -2.0);
    }
}
