//! Detects events that make measured times wrong: the machine slept, the recorder did not run for a while, or the wall
//! clock was set.
//!
//! While the machine sleeps, CLOCK_BOOTTIME advances and CLOCK_MONOTONIC does not; CLOCK_REALTIME follows
//! CLOCK_BOOTTIME unless it is set (NTP's gradual adjustment affects all three alike). A sleep or a pause fails the run, because latencies across it mean nothing. Setting
//! the wall clock only causes a warning: all but the run's times of day is measured by CLOCK_MONOTONIC.

use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::watch;

use crate::clock::{self, RunClock};
use crate::error::{Error, Result};

const TICK: Duration = Duration::from_millis(100);
/// If CLOCK_BOOTTIME advances by this much more than CLOCK_MONOTONIC, the machine slept. Otherwise their difference is
/// constant.
const SLEPT_NS: i64 = 100_000_000;
/// If two readings are this far apart, the recorder did not run. A busy machine delays a tick by some tens of
/// milliseconds.
const PAUSED_NS: i64 = 2_000_000_000;
/// If CLOCK_REALTIME moves by this much against CLOCK_BOOTTIME, it was set.
const SET_NS: i64 = 500_000_000;
/// If reading the three clocks takes longer, the thread was interrupted in between, and they are read again.
const READING_NS_MAX: i64 = 1_000_000;
/// Maximum number of attempts; the last reading is used in any case.
const READINGS_MAX: usize = 20;

/// A running detector. Dropping it stops its thread.
#[derive(Debug)]
pub struct StallDetector {
    /// Nothing is ever sent; closing the channel ends the thread.
    end: Option<SyncSender<()>>,
    thread: Option<JoinHandle<Option<String>>>,
    trouble: watch::Receiver<Option<Error>>,
}

impl StallDetector {
    /// Starts the detector.
    pub fn start(clock: RunClock) -> Result<Self> {
        let (end, ended) = sync_channel::<()>(0);
        let (found, trouble) = watch::channel(None);
        let thread = std::thread::Builder::new().name("clock-watch".into()).spawn(move || {
            let mut judge = Judge::starting_at(Reading::now());
            let mut watching = true;
            while watching {
                // The clocks are read once more after the end, to cover the time since the last tick.
                watching = ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout);
                if let Some(jump) = judge.look(Reading::now()) {
                    found.send_replace(Some(jump.to_error(clock)));
                    return judge.wall_clock_warning();
                }
            }
            judge.wall_clock_warning()
        });
        let thread =
            thread.map_err(|error| Error::run(format!("cannot start the thread that detects host stalls: {error}")))?;
        Ok(Self { end: Some(end), thread: Some(thread), trouble })
    }

    /// Changes when a sleep or a pause was detected; the run should then end.
    pub fn trouble(&self) -> watch::Receiver<Option<Error>> {
        self.trouble.clone()
    }

    /// Stops the detector, and returns whether there was a sleep or a pause.
    pub fn has_found_stall(self) -> bool {
        self.finish().0.is_some()
    }

    /// Stops the detector. Returns an error if the run cannot be trusted, and a warning if its times of day are wrong.
    pub fn finish(mut self) -> (Option<Error>, Option<String>) {
        self.end = None;
        let warning = self.thread.take().and_then(|thread| {
            thread.join().unwrap_or_else(|_| {
                Some("the stall detector failed, so it is unknown whether this host stalled during the run".into())
            })
        });
        let trouble = self.trouble.borrow().clone();
        (trouble, warning)
    }
}

/// The three clocks at one moment, in nanoseconds since their own origins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Reading {
    boot_ns: i64,
    monotonic_ns: i64,
    real_ns: i64,
}

impl Reading {
    /// Reads all three clocks within [`READING_NS_MAX`], so that their differences are meaningful.
    fn now() -> Self {
        for _ in 1..READINGS_MAX {
            let (reading, took_ns) = Self::once();
            if took_ns <= READING_NS_MAX {
                return reading;
            }
        }
        Self::once().0
    }

    /// Reads all three clocks, and returns how long that took.
    fn once() -> (Self, i64) {
        let boot_ns = clock::boot_ns();
        let reading = Self { boot_ns, monotonic_ns: clock::monotonic_ns(), real_ns: clock::unix_ns() };
        (reading, clock::boot_ns() - boot_ns)
    }
}

/// A time after `after_monotonic_ns` that makes the times of a run meaningless: the machine slept, or the recorder did not
/// run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Jump {
    is_sleep: bool,
    after_monotonic_ns: i64,
    for_ns: i64,
}

impl Jump {
    fn to_error(self, clock: RunClock) -> Error {
        let at_s = clock.from_monotonic_ns(self.after_monotonic_ns) as f64 / 1e9;
        let for_s = self.for_ns as f64 / 1e9;
        if self.is_sleep {
            return Error::new(format!("the host went to sleep for {for_s:.1} s at {at_s:.1} s into the run"))
                .hint("disable sleep, then run again");
        }
        Error::new(format!(
            "the recorder stalled for {for_s:.1} s at {at_s:.1} s into the run, because it was suspended or starved \
             of CPU"
        ))
        .hint("run again when the host is idle, and do not suspend the recorder or the host")
    }
}

/// Compares each reading with the previous one and with the first.
#[derive(Debug)]
struct Judge {
    first: Reading,
    last: Reading,
    /// The largest deviation of the wall clock so far, with its sign.
    off_ns: i64,
}

impl Judge {
    fn starting_at(first: Reading) -> Self {
        Self { first, last: first, off_ns: 0 }
    }

    /// Checks a reading, and returns a sleep or pause since the last one.
    fn look(&mut self, now: Reading) -> Option<Jump> {
        let last = std::mem::replace(&mut self.last, now);
        // Compared with the first reading, so that several short sleeps or clock steps add up.
        let slept_ns = (now.boot_ns - self.first.boot_ns) - (now.monotonic_ns - self.first.monotonic_ns);
        let off_ns = (now.real_ns - self.first.real_ns) - (now.boot_ns - self.first.boot_ns);
        if off_ns.abs() > self.off_ns.abs() {
            self.off_ns = off_ns;
        }
        let after_monotonic_ns = last.monotonic_ns;
        if slept_ns > SLEPT_NS {
            return Some(Jump { is_sleep: true, after_monotonic_ns, for_ns: slept_ns });
        }
        let for_ns = now.boot_ns - last.boot_ns;
        (for_ns > PAUSED_NS).then_some(Jump { is_sleep: false, after_monotonic_ns, for_ns })
    }

    fn wall_clock_warning(&self) -> Option<String> {
        let off_s = self.off_ns as f64 / 1e9;
        (self.off_ns.abs() > SET_NS).then(|| {
            format!(
                "the system clock jumped during the run ({off_s:+.1} s), so wall-clock timestamps may be off by that \
                 much"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Reading =
        Reading { boot_ns: 50_000_000_000, monotonic_ns: 40_000_000_000, real_ns: 1_700_000_000_000_000_000 };

    /// Milliseconds that the clocks (boot, monotonic, real) advance from one reading to the next.
    fn judge(steps_ms: &[(i64, i64, i64)]) -> (Option<Jump>, Option<String>) {
        let mut judge = Judge::starting_at(START);
        let mut now = START;
        for (boot_ms, monotonic_ms, real_ms) in steps_ms {
            now.boot_ns += boot_ms * 1_000_000;
            now.monotonic_ns += monotonic_ms * 1_000_000;
            now.real_ns += real_ms * 1_000_000;
            if let Some(jump) = judge.look(now) {
                return (Some(jump), judge.wall_clock_warning());
            }
        }
        (None, judge.wall_clock_warning())
    }

    #[test]
    fn time_that_only_passes_is_no_jump() {
        assert_eq!(judge(&[(100, 100, 100); 50]), (None, None));
        // Late ticks of a busy machine, and clocks read a little apart.
        assert_eq!(judge(&[(100, 100, 100), (1_900, 1_900, 1_899), (100, 101, 100)]), (None, None));
    }

    #[test]
    fn a_sleep_is_found_whatever_its_length_and_dated_by_the_look_before_it() {
        let after_monotonic_ns = START.monotonic_ns + 100_000_000;
        let slept = |for_ms: i64| Some(Jump { is_sleep: true, after_monotonic_ns, for_ns: for_ms * 1_000_000 });
        assert_eq!(judge(&[(100, 100, 100), (3_100, 100, 3_100)]), (slept(3_000), None));
        assert_eq!(judge(&[(100, 100, 100), (250, 100, 250)]), (slept(150), None));
        assert_eq!(judge(&[(180, 100, 180), (180, 100, 180)]).0, slept(160), "two short sleeps are a longer one");
        assert_eq!(judge(&[(190, 100, 190), (100, 100, 100)]), (None, None));
    }

    #[test]
    fn a_pause_is_found_although_all_clocks_went_on() {
        let after_monotonic_ns = START.monotonic_ns + 200_000_000;
        let paused = Jump { is_sleep: false, after_monotonic_ns, for_ns: 3_000_000_000 };
        assert_eq!(judge(&[(200, 200, 200), (3_000, 3_000, 3_000)]), (Some(paused), None));
        let clock = RunClock::starting_in(Duration::ZERO);
        let at_start = Jump { after_monotonic_ns: -clock.from_monotonic_ns(0), ..paused };
        insta::assert_snapshot!(at_start.to_error(clock), @"
        the recorder stalled for 3.0 s at 0.0 s into the run, because it was suspended or starved of CPU
        hint: run again when the host is idle, and do not suspend the recorder or the host
        ");
    }

    #[test]
    fn a_wall_clock_that_is_set_is_a_warning_and_no_failure() {
        let (jump, warning) = judge(&[(100, 100, 100), (100, 100, -3_500), (100, 100, 100)]);
        assert_eq!(jump, None);
        assert!(warning.as_ref().is_some_and(|text| text.contains("(-3.6 s)")), "{warning:?}");
        assert_eq!(judge(&[(100, 100, 500)]), (None, None), "400 ms are tolerated");
        let (_, warning) = judge(&[(100, 100, 400), (100, 100, 400)]);
        assert!(warning.is_some_and(|text| text.contains("(+0.6 s)")), "two steps add up");
    }

    mod timed {
        use super::*;

        #[test]
        #[ignore = "depends on the speed of the machine: make test-alone"]
        fn the_clocks_of_this_machine_agree_while_it_is_awake() {
            let watch = StallDetector::start(RunClock::starting_in(Duration::ZERO)).unwrap();
            std::thread::sleep(TICK * 3);
            assert!(watch.trouble().borrow().is_none());
            let (trouble, warning) = watch.finish();
            assert!(trouble.is_none() && warning.is_none(), "{trouble:?} {warning:?}");
        }
    }
}
