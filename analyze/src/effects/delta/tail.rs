//! Decides how much a percentile means: with few operations it is the slowest one, and with unacknowledged ones a lower
//! bound.

use crate::tables::metric::Metric;

/// Returns the fraction of a percentile from its metric's name, as in `response_p99_ms`; `None` for other metrics.
fn fraction(metric: &str) -> Option<f64> {
    Metric::from_column(metric)?.quantile()
}

/// Whether a ratio is only a lower bound: times are those of acknowledged operations, and under the fault the share of
/// unacknowledged ones is larger than the share above the percentile, unlike in the reference.
pub fn is_at_least(metric: &str, not_ok_share: Option<f64>, not_ok_share_reference: Option<f64>) -> bool {
    fraction(metric).is_some_and(|fraction| stats::is_lower_bound(fraction, not_ok_share, not_ok_share_reference))
}

/// Whether this number of acknowledged operations, over this number of runs, supports a percentile; with fewer, the
/// percentile is the maximum. True for other metrics.
pub fn is_supported(metric: &str, ok: u64, runs: u64) -> bool {
    fraction(metric).is_none_or(|fraction| stats::is_supported((ok / runs.max(1)) as usize, fraction))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_operations_do_not_support_a_percentile() {
        assert!(is_supported("response_p99_ms", 100, 1) && is_supported("response_p99", 300, 3));
        assert!(!is_supported("response_p99_ms", 99, 1) && !is_supported("response_p99_ms", 299, 3));
        assert!(is_supported("response_p90_ms", 60, 1) && !is_supported("response_p99_9_ms", 999, 1));
        assert!(is_supported("ops_per_s", 1, 1) && is_supported("response_mean_ms", 1, 1));
    }

    #[test]
    fn a_share_beyond_the_percentile_makes_it_a_bound() {
        assert!(is_at_least("response_p99_ms", Some(0.39), Some(0.0)));
        assert!(
            !is_at_least("response_p50_ms", Some(0.39), Some(0.0)) && is_at_least("response_p50_ms", Some(0.6), None)
        );
        assert!(!is_at_least("response_p99_ms", Some(0.01), None), "the slowest of a hundred");
        assert!(!is_at_least("response_p99_ms", Some(0.39), Some(0.2)), "a ratio of two bounds is none");
        assert!(!is_at_least("ops_per_s", Some(0.39), Some(0.0)));
    }
}
