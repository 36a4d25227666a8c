//! Typical results of three members in one datacenter, for comparison with a benchmark.

use serde::Serialize;

use super::results::KindResults;
use crate::plan::bench::BenchKind;

/// Throughput is compared only if at most one in this many operations failed.
const FAILURES_SHARE: u64 = 100;

/// The typical ranges of a kind, and the position of the measured values.
#[derive(Clone, Serialize)]
pub(super) struct Typical {
    pub(super) median_ms: Range,
    pub(super) p99_ms: Range,
    pub(super) ops_per_s: Range,
}

/// A range, ends included, and the position of the measured value: below, within or above; absent when nothing was
/// measured.
#[derive(Clone, Serialize)]
pub(super) struct Range {
    pub(super) from: f64,
    pub(super) to: f64,
    pub(super) measured: Option<&'static str>,
}

impl Range {
    fn new((from, to): (f64, f64), measured: Option<f64>) -> Self {
        let position = |value: f64| match value {
            _ if value < from => "below",
            _ if value > to => "above",
            _ => "within",
        };
        Self { from, to, measured: measured.map(position) }
    }
}

impl Typical {
    /// Compares a kind's results with the typical ranges. The throughput is left out where it does not show the
    /// cluster's capacity: in an open loop it is the requested rate, and with many failures it depends on how long
    /// clients waited for those.
    pub(super) fn of(kind: BenchKind, results: &KindResults, is_open_loop: bool) -> Self {
        let shows_capacity = !is_open_loop && results.failures * FAILURES_SHARE <= results.operations;
        let (median_ms, p99_ms, ops_per_s) = match kind {
            BenchKind::Put => ((2.0, 5.0), (10.0, 20.0), (500.0, 1000.0)),
            BenchKind::Get => ((0.5, 2.0), (5.0, 10.0), (2000.0, 5000.0)),
            BenchKind::Transaction => ((3.0, 8.0), (15.0, 30.0), (300.0, 600.0)),
        };
        // A request that failed is slower than any typical one, however short its deadline was.
        let judged = |quantile, ms| if results.is_lower_bound(quantile) { Some(f64::INFINITY) } else { ms };
        Self {
            median_ms: Range::new(median_ms, judged(0.5, results.latency.median_ms)),
            p99_ms: Range::new(p99_ms, judged(0.99, results.latency.p99_ms)),
            ops_per_s: Range::new(ops_per_s, results.ops_per_s.filter(|_| shows_capacity)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throughput_is_judged_only_where_it_shows_the_clusters_capacity() {
        let judged = |failures, is_open_loop| {
            let results = KindResults { operations: 1000, failures, ops_per_s: Some(750.0), ..KindResults::default() };
            Typical::of(BenchKind::Put, &results, is_open_loop).ops_per_s.measured
        };
        assert_eq!([judged(0, false), judged(10, false)], [Some("within"); 2]);
        assert_eq!([judged(11, false), judged(0, true)], [None; 2]);
    }

    #[test]
    fn ends_are_within_a_range() {
        let position = |value| Range::new((2.0, 5.0), value).measured;
        let positions = [Some(1.99), Some(2.0), Some(3.0), Some(5.0), Some(5.01), None].map(position);
        assert_eq!(positions, [Some("below"), Some("within"), Some("within"), Some("within"), Some("above"), None]);
    }
}
