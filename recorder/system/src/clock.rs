//! The clock for all times of a run: CLOCK_MONOTONIC, in nanoseconds after the run's time 0. Fault processes read the
//! same clock.

use std::time::Duration;

use nix::errno::Errno;
use nix::sys::time::TimeSpec;
use nix::time::{ClockId, ClockNanosleepFlags, clock_gettime, clock_nanosleep};

/// Reads CLOCK_MONOTONIC.
pub fn monotonic_ns() -> i64 {
    nanoseconds(ClockId::CLOCK_MONOTONIC)
}

/// Reads the wall clock, in nanoseconds of the Unix epoch.
pub fn unix_ns() -> i64 {
    nanoseconds(ClockId::CLOCK_REALTIME)
}

/// Reads CLOCK_BOOTTIME, which also advances while the machine sleeps.
pub(crate) fn boot_ns() -> i64 {
    nanoseconds(ClockId::CLOCK_BOOTTIME)
}

fn nanoseconds(clock: ClockId) -> i64 {
    // These clocks always exist, so there is no error to return.
    let time = clock_gettime(clock).expect("CLOCK_MONOTONIC, CLOCK_BOOTTIME and CLOCK_REALTIME exist on Linux");
    time.tv_sec() * 1_000_000_000 + time.tv_nsec()
}

/// Converts milliseconds to nanoseconds.
pub fn ms_to_ns(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX / 1_000_000).saturating_mul(1_000_000)
}

/// Sleeps until CLOCK_MONOTONIC reaches `deadline_ns`.
pub fn sleep_until_monotonic(deadline_ns: i64) {
    let deadline = TimeSpec::new(deadline_ns / 1_000_000_000, deadline_ns % 1_000_000_000);
    // A signal may interrupt the sleep, which is then continued.
    while clock_nanosleep(ClockId::CLOCK_MONOTONIC, ClockNanosleepFlags::TIMER_ABSTIME, &deadline) == Err(Errno::EINTR)
    {
    }
}

/// The run's clock: time 0 is the end of the warm-up.
#[derive(Debug, Clone, Copy)]
pub struct RunClock {
    origin_monotonic_ns: i64,
    origin_unix_ns: i64,
}

impl RunClock {
    /// Returns a clock whose time 0 is `lead` from now.
    pub fn starting_in(lead: Duration) -> Self {
        let lead_ns = i64::try_from(lead.as_nanos()).unwrap_or(i64::MAX / 4);
        Self { origin_monotonic_ns: monotonic_ns() + lead_ns, origin_unix_ns: unix_ns() + lead_ns }
    }

    /// Returns the current time, in nanoseconds after time 0; negative in the warm-up.
    pub fn now_ns(&self) -> i64 {
        monotonic_ns() - self.origin_monotonic_ns
    }

    /// Converts a reading of CLOCK_MONOTONIC to a time of this run.
    pub fn from_monotonic_ns(&self, monotonic_ns: i64) -> i64 {
        monotonic_ns - self.origin_monotonic_ns
    }

    /// Converts a time of this run to a reading of CLOCK_MONOTONIC.
    pub fn to_monotonic_ns(&self, run_ns: i64) -> i64 {
        run_ns + self.origin_monotonic_ns
    }

    /// Returns the wall-clock time of time 0.
    pub fn origin_unix_ns(&self) -> i64 {
        self.origin_unix_ns
    }

    /// Sleeps until a time of this run, with the precision of tokio's timer (1 ms).
    pub async fn sleep_until(&self, run_ns: i64) {
        let left_ns = run_ns - self.now_ns();
        if left_ns > 0 {
            tokio::time::sleep(Duration::from_nanos(left_ns.unsigned_abs())).await;
        }
    }
}
