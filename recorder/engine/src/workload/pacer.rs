//! Wakes a client thread when an operation of the open loop is due. tokio's timer has a resolution of a
//! millisecond; a timer of the kernel is exact to tens of microseconds on an idle CPU.

use std::io;
use std::os::fd::{AsFd, AsRawFd, RawFd};

use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use recorder_system::clock::{RunClock, monotonic_ns};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Limit on how much earlier than needed the timer is set.
const AHEAD_NS_MAX: i64 = 40_000;
/// By how much that grows after a late wake-up.
const STEP_NS: i64 = 100;

pub(super) struct Pacer {
    clock: RunClock,
    /// How much earlier than needed the timer is set, because waking takes time.
    ahead_ns: i64,
    /// Dropped before the timer whose descriptor it has.
    expired: AsyncFd<RawFd>,
    timer: TimerFd,
}

impl Pacer {
    /// Must be called in a task of the clients' runtime, which then watches the timer.
    pub(super) fn new(clock: RunClock) -> io::Result<Self> {
        let timer = TimerFd::new(ClockId::CLOCK_MONOTONIC, TimerFlags::TFD_CLOEXEC | TimerFlags::TFD_NONBLOCK)?;
        // SAFETY: the descriptor is open as long as the timer, which is dropped last.
        let expired = unsafe { AsyncFd::register_with_interest(timer.as_fd().as_raw_fd(), Interest::READABLE) }?;
        Ok(Self { clock, ahead_ns: AHEAD_NS_MAX, expired, timer })
    }

    /// Sleeps until a time of the run, and never returns before it.
    pub(super) async fn sleep_until(&mut self, run_ns: i64) -> io::Result<()> {
        let due_ns = self.clock.to_monotonic_ns(run_ns);
        let wake_ns = due_ns - self.ahead_ns;
        if wake_ns <= monotonic_ns() {
            // Lets other tasks run from time to time, however late this one is.
            tokio::task::consume_budget().await;
        } else {
            let wake = Expiration::OneShot(TimeSpec::new(wake_ns / 1_000_000_000, wake_ns % 1_000_000_000));
            self.timer.set(wake, TimerSetTimeFlags::TFD_TIMER_ABSTIME)?;
            // Setting the timer again makes it unreadable, so that it need not be read.
            self.expired.readable().await?.clear_ready();
            self.ahead_ns = adjusted(self.ahead_ns, monotonic_ns() < due_ns);
        }
        // Yields, since spinning would delay answers.
        while monotonic_ns() < due_ns {
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// Returns how far ahead to set the next timer. It settles where one wake-up in ten is early: the others are hardly
/// late then, and little CPU time goes into waiting for the rest.
fn adjusted(ahead_ns: i64, was_early: bool) -> i64 {
    (ahead_ns + if was_early { -9 * STEP_NS } else { STEP_NS }).clamp(0, AHEAD_NS_MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use recorder_system::runtime;

    use super::*;

    #[test]
    fn the_timer_settles_near_the_shortest_time_that_waking_takes() {
        let settled = |waking_ns: fn(i64) -> i64| {
            (0..1000).fold(AHEAD_NS_MAX, |ahead_ns, turn| adjusted(ahead_ns, waking_ns(turn) < ahead_ns))
        };
        let ahead_ns = settled(|turn| 10_000 + turn * 7 % 20 * 1000);
        assert!((10_000..=13_000).contains(&ahead_ns), "{ahead_ns} for 10 to 29 µs");
        assert_eq!(settled(|_| 1_000_000), AHEAD_NS_MAX);
    }

    #[test]
    fn no_sleep_ends_before_its_time() {
        runtime().unwrap().block_on(async {
            let clock = RunClock::starting_in(Duration::ZERO);
            let mut pacer = Pacer::new(clock).unwrap();
            // Shorter and longer than the time by which the timer is set ahead.
            for length_ns in [AHEAD_NS_MAX / 2, 4 * AHEAD_NS_MAX].repeat(50) {
                let due_ns = clock.now_ns() + length_ns;
                pacer.sleep_until(due_ns).await.unwrap();
                assert!(clock.now_ns() >= due_ns);
            }
        });
    }
}
