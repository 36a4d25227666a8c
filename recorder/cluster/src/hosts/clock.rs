//! Converts times between this machine's monotonic clock and that of another host.
//!
//! The recorder asks the host for its time again and again. The host read its clock at some time between the request and
//! the answer, so half of the time between these bounds the error. It grows with the time since that answer, because
//! clocks run at different speeds.

use std::sync::Mutex;

use recorder_system::lock;

/// Largest difference between the speeds of two clocks, each of which the kernel corrects by up to 500 ppm.
const DRIFT: f64 = 0.001;
const SECOND_NS: i64 = 1_000_000_000;

/// What is known of another host's clock.
#[derive(Debug, Default)]
pub struct HostClock(Mutex<Vec<Reading>>);

#[derive(Debug, Clone, Copy)]
struct Reading {
    /// By this machine's clock.
    at_ns: i64,
    offset: Offset,
}

/// The difference between two clocks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Offset {
    /// How far the host's clock is ahead of that of this machine.
    pub ahead_ns: i64,
    /// Bound of its error.
    pub error_ns: i64,
}

impl HostClock {
    /// Adds the host's answer `theirs_ns` to a request.
    pub(super) fn add(&self, sent_ns: i64, received_ns: i64, theirs_ns: i64) {
        let half_ns = (received_ns - sent_ns + 1) / 2;
        let at_ns = sent_ns + half_ns;
        let new = Reading { at_ns, offset: Offset { ahead_ns: theirs_ns - at_ns, error_ns: half_ns } };
        let mut readings = lock(&self.0);
        // The best of each second is kept.
        match readings.last_mut().filter(|last| last.at_ns / SECOND_NS == at_ns / SECOND_NS) {
            Some(last) if last.offset.error_ns <= half_ns => {}
            Some(last) => *last = new,
            None => readings.push(new),
        }
    }

    /// Returns the difference at a time of this machine, by the answer that tells it best. Nothing is known before the
    /// first answer.
    pub fn offset(&self, at_ns: i64) -> Offset {
        let at_that_time = |reading: &Reading| {
            let drift_ns = ((at_ns - reading.at_ns).abs() as f64 * DRIFT) as i64;
            Offset { error_ns: reading.offset.error_ns + drift_ns, ..reading.offset }
        };
        let offsets = lock(&self.0).iter().map(at_that_time).min_by_key(|offset| offset.error_ns);
        offsets.unwrap_or(Offset { ahead_ns: 0, error_ns: i64::MAX })
    }

    /// Returns the shortest time between a request and its answer.
    pub fn round_trip_ns(&self) -> i64 {
        2 * lock(&self.0).iter().map(|reading| reading.offset.error_ns).min().unwrap_or(0)
    }

    /// Converts a time of this machine into one of the host.
    pub(super) fn to_theirs(&self, ours_ns: i64) -> i64 {
        ours_ns.saturating_add(self.offset(ours_ns).ahead_ns)
    }

    /// Converts a time of the host into one of this machine.
    pub(super) fn to_ours(&self, theirs_ns: i64) -> i64 {
        let newest_ns = lock(&self.0).last().map_or(0, |reading| reading.offset.ahead_ns);
        theirs_ns - self.offset(theirs_ns - newest_ns).ahead_ns
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    const S: i64 = 1_000_000_000;

    #[test]
    fn the_error_is_never_more_than_its_bound() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(7);
        for _ in 0..200 {
            let (ahead_ns, speed) =
                (random.random_range(-1_000_000 * S..1_000_000 * S), random.random_range(-4e-4..4e-4));
            let theirs = |ours_ns: i64| ours_ns + ahead_ns + (ours_ns as f64 * speed) as i64;
            let clock = HostClock::default();
            for second in 0..60 {
                let sent_ns = second * S;
                let (there_ns, back_ns) = (random.random_range(0..2_000_000), random.random_range(0..2_000_000));
                clock.add(sent_ns, sent_ns + there_ns + back_ns, theirs(sent_ns + there_ns));
            }
            for _ in 0..50 {
                let at_ns = random.random_range(0..90 * S);
                let bound_ns = clock.offset(at_ns).error_ns + 2;
                assert!((clock.to_theirs(at_ns) - theirs(at_ns)).abs() <= bound_ns, "at {at_ns}");
                assert!((clock.to_ours(theirs(at_ns)) - at_ns).abs() <= bound_ns + 1_000, "at {at_ns}");
            }
        }
    }

    #[test]
    fn the_quickest_answer_counts_until_it_is_old() {
        let clock = HostClock::default();
        assert_eq!(clock.offset(5).error_ns, i64::MAX);
        clock.add(0, 200, 1_100);
        clock.add(S, S + 2_000_000, S + 1_400_000);
        assert_eq!(clock.offset(100), Offset { ahead_ns: 1_000, error_ns: 100 });
        assert_eq!(clock.offset(S), Offset { ahead_ns: 1_000, error_ns: 100 + 999_999 });
        assert_eq!(clock.offset(100 * S).ahead_ns, 400_000);
    }
}
