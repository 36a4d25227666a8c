//! Detects whether the load generator, not the cluster, limited a run. Either of two signs is enough: the busiest
//! client thread was never idle, or an open loop sent operations late although the limit on operations in flight allowed
//! them.
//!
//! The thresholds come from measurements on two cores with three members. The clients' threads were busy for 2 to 90 %
//! of the time on etcd; on a stub that answers at once for 83 to 90 % while they kept up, and for 95 to 97 % at their
//! limit. Waiting for a CPU counts as busy, because it delays answers just the same. The generator's own lag was 0.1 to
//! 11 ms.

use std::collections::BTreeMap;

use recorder_system::clock::RunClock;
use recorder_system::host_info;

/// Name of the threads that send operations, those of the clients' location.
const CLIENT_THREADS: &str = "client";
/// Share of time, in percent, from which a thread counts as never idle.
const BUSY_PERCENT_MAX: f64 = 93.0;
/// Own lag of 1 in 100 operations, in microseconds, from which an open loop counts as late by itself.
const OWN_LAG_P99_US_MAX: f64 = 20_000.0;

/// Returns why the generator was the limit, in a sentence; `None` when it was not. The arguments are the share of time
/// in which the busiest thread ran or waited for a CPU, and the 99th percentile of the lag that the limit on
/// operations in flight did not cause. Either may be unknown.
pub(crate) fn reason(busy_percent: Option<f64>, own_lag_p99_us: Option<f64>) -> Option<String> {
    let busy = busy_percent.filter(|percent| *percent >= BUSY_PERCENT_MAX).map(|percent| {
        format!(
            "the load generator's busiest thread was running or waiting for a CPU {percent:.0} % of the time (threshold \
             {BUSY_PERCENT_MAX} %)"
        )
    });
    let late = own_lag_p99_us.filter(|lag_us| *lag_us >= OWN_LAG_P99_US_MAX).map(|lag_us| {
        let (lag_ms, max_ms) = (lag_us / 1000.0, OWN_LAG_P99_US_MAX / 1000.0);
        format!("the load generator sent 1 % of requests at least {lag_ms:.0} ms late (threshold {max_ms} ms)")
    });
    let reasons: Vec<_> = [busy, late].into_iter().flatten().collect();
    (!reasons.is_empty()).then(|| reasons.join(", and "))
}

/// CPU use of the clients' threads up to a moment.
#[derive(Debug)]
pub(super) struct Effort {
    at_ns: i64,
    /// Busy nanoseconds by thread id.
    times: BTreeMap<i32, u64>,
}

impl Effort {
    pub(super) fn now(clock: RunClock) -> Self {
        Self { at_ns: clock.now_ns(), times: host_info::thread_times(CLIENT_THREADS) }
    }

    /// Returns the share of the time since `earlier` in which the busiest thread ran or waited for a CPU, if it is known.
    /// A mean would fall with every idle thread, and a large machine has many.
    pub(super) fn busy_percent_since(&self, earlier: &Self) -> Option<f64> {
        let busy_ns = self.times.iter().filter_map(|(thread, ns)| ns.checked_sub(*earlier.times.get(thread)?)).max()?;
        let elapsed_ns = self.at_ns - earlier.at_ns;
        (elapsed_ns > 0).then(|| busy_ns as f64 * 100.0 / elapsed_ns as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generator_that_rests_and_is_in_time_is_not_the_limit() {
        assert_eq!(reason(None, None), None);
        assert_eq!(reason(Some(70.0), Some(2_500.0)), None);
        let busy = reason(Some(97.4), Some(100.0)).expect("it never rested");
        assert!(busy.contains("97 % of the time") && !busy.contains("late"), "{busy}");
        let late = reason(Some(30.0), Some(250_000.0)).expect("it was late");
        assert!(late.contains("250 ms late") && !late.contains("CPU"), "{late}");
        let both = reason(Some(99.0), Some(250_000.0)).expect("both");
        assert!(both.contains("CPU") && both.contains("late"), "{both}");
    }

    fn effort(at_s: i64, busy_ms: &[u64]) -> Effort {
        Effort { at_ns: at_s * 1_000_000_000, times: (0..).zip(busy_ms.iter().map(|ms| ms * 1_000_000)).collect() }
    }

    #[test]
    fn idle_threads_do_not_hide_the_busiest_one() {
        let start = effort(0, &[9_000, 0, 0]);
        assert_eq!(effort(2, &[9_100, 1_900, 0]).busy_percent_since(&start), Some(95.0));
        assert_eq!(start.busy_percent_since(&start), None);
        assert_eq!(effort(3, &[1_500]).busy_percent_since(&effort(1, &[])), None);
    }
}
