//! Schedules samples so that they do not compete with the requests that a run measures.
//!
//! On a machine with few cores, a request that coincides with a sample waits for a CPU. So each kind of sample has a
//! different offset within its interval, and starts right after a response, when the next request is furthest away.

use std::time::Duration;

use recorder_system::clock::RunClock;

use super::RowSink;

/// Longest wait for a response. A stalled cluster must still be sampled.
const RESPONSE_WAIT: Duration = Duration::from_millis(15);

/// A kind of periodic sample.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Slot {
    /// The members' status, which is requested from all together so that their Raft indices can be compared.
    Status,
    /// The probes of links.
    Probe,
    /// The recorder's usage of CPU and memory.
    Recorder,
    /// The metrics page with this index.
    Scrape(usize),
}

impl Slot {
    /// Returns the offset from multiples of the interval. Scrapes come shortly before a full second, where the tables
    /// interpolate counters.
    fn offset_ns(self) -> i64 {
        let offset_ms = match self {
            Self::Status => 0,
            Self::Probe => -50,
            Self::Recorder => -60,
            Self::Scrape(index) => -80 - 50 * index as i64,
        };
        offset_ms * 1_000_000
    }
}

/// Times one periodic sample.
#[derive(Debug)]
pub(crate) struct Ticker {
    slot: Slot,
    interval_ns: i64,
    clock: RunClock,
    sink: RowSink,
    /// `None` before the first tick.
    due_ns: Option<i64>,
}

impl Ticker {
    /// Creates a ticker for the run whose operations go to `sink`.
    pub(crate) fn new(slot: Slot, interval: Duration, clock: RunClock, sink: &RowSink) -> Self {
        Self { slot, interval_ns: interval.as_nanos() as i64, clock, sink: sink.clone(), due_ns: None }
    }

    /// Waits until the next sample is due. The first is due immediately, and missed ones are skipped.
    pub(crate) async fn tick(&mut self) {
        if let Some(due_ns) = self.due_ns {
            self.clock.sleep_until(due_ns).await;
            self.wait_for_response().await;
        }
        self.due_ns = Some(next_due_ns(self.slot, self.interval_ns, self.clock.now_ns()));
    }

    /// Waits for at least `duration`, between two steps of one sample.
    pub(crate) async fn pause(&self, duration: Duration) {
        tokio::time::sleep(duration).await;
        self.wait_for_response().await;
    }

    async fn wait_for_response(&self) {
        let _ = tokio::time::timeout(RESPONSE_WAIT, self.sink.next_operation()).await;
    }
}

fn next_due_ns(slot: Slot, interval_ns: i64, now_ns: i64) -> i64 {
    now_ns + interval_ns - (now_ns - slot.offset_ns()).rem_euclid(interval_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_keep_their_offset_in_the_warm_up_and_after_a_stall() {
        const MS: i64 = 1_000_000;
        let due_ms =
            [-3_100, -131, -130, 5_500].map(|now_ms| next_due_ns(Slot::Scrape(1), 1_000 * MS, now_ms * MS) / MS);
        assert_eq!(due_ms, [-2_130, -130, 870, 5_870]);
    }
}
