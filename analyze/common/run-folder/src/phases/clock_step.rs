//! What a coarse clock hides. All requests of one step have the same time, as if they were sent in bursts.

use std::ops::RangeInclusive;

/// The smallest difference that the times of a run's requests can show. By default, they are exact.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClockStep {
    ns: i64,
}

impl ClockStep {
    /// Creates a step of up to a second.
    pub fn from_ms(ms: u64) -> Self {
        Self { ns: ms.min(1000) as i64 * super::NS_PER_MS }
    }

    /// Returns its length; 0 for an exact clock.
    pub fn ns(self) -> i64 {
        self.ns
    }

    /// Rounds a length up to whole steps. Only such a time has equally many requests wherever it begins.
    pub fn round_up(self, length_ns: i64) -> i64 {
        if self.ns == 0 { length_ns } else { (length_ns + self.ns - 1) / self.ns * self.ns }
    }

    /// Returns a measured gap or recovery, or 0 if it may only be the time from one step to the next.
    pub fn visible_ns(self, length_ns: i64) -> i64 {
        if length_ns < self.visible_ns_min() { 0 } else { length_ns }
    }

    /// Returns how long a time may really have been, given its [visible](Self::visible_ns) length.
    pub fn true_range_ns(self, visible_ns: i64) -> RangeInclusive<i64> {
        (visible_ns - self.ns).max(0)..=visible_ns.max(self.visible_ns_min()) + self.ns
    }

    /// Latencies move the responses of a step a little, so this is midway between one step and two.
    fn visible_ns_min(self) -> i64 {
        self.ns + self.ns / 2
    }
}
