//! Exact statistics of latencies: no histogram, no interpolation.
//!
//! Percentiles are *nearest-rank*: the smallest value v such that at least the share q of all values is no larger than
//! v, which is the value at rank ceil(q n) of n sorted ones. This is the inverse of the empirical distribution function
//! (definition 1 in R. J. Hyndman and Y. Fan, "Sample Quantiles in Statistical Packages", The American Statistician
//! 50(4), 1996). The result is always a measured value, and matches polars' `QuantileMethod::Equiprobable` and numpy's
//! `method="inverted_cdf"`.

use statrs::distribution::{Beta, ContinuousCDF, DiscreteCDF, Hypergeometric};

pub mod bootstrap;
pub mod intervals;
pub mod ranked;
pub mod sorted;

/// The quantiles that tables report, with their names in column names.
pub const QUANTILES: [(&str, f64); 5] = [("p50", 0.50), ("p90", 0.90), ("p95", 0.95), ("p99", 0.99), ("p99_9", 0.999)];

/// Multiplies a quantile before its rank is rounded up. Rounding errors can lift a whole product, such as 0.68 × 300, just
/// above itself.
pub const RANK_ROUNDING: f64 = 1.0 - 4.0 * f64::EPSILON;

/// Index of quantile `q` (0 to 1) in `count` sorted values; `None` when there are none.
pub fn nearest_rank(count: usize, q: f64) -> Option<usize> {
    let last = count.checked_sub(1)?;
    let rank = (count as f64 * q * RANK_ROUNDING).ceil();
    Some(((rank - 1.0).max(0.0) as usize).min(last))
}

/// Whether this quantile of `count` values is different from their maximum.
pub fn is_supported(count: usize, q: f64) -> bool {
    q >= 1.0 || nearest_rank(count, q).is_some_and(|rank| rank + 1 < count)
}

/// Quantile `q` of values sorted in ascending order; `None` when there are none.
pub fn quantile(sorted: &[i64], q: f64) -> Option<i64> {
    nearest_rank(sorted.len(), q).map(|rank| sorted[rank])
}

/// Geometric mean; `None` without values, with a negative one, and where some but not all are 0: a single zero would
/// make the mean 0, however large the other values are.
pub fn geometric_mean(values: &[f64]) -> Option<f64> {
    if values.is_empty() || values.iter().any(|&value| value < 0.0) {
        return None;
    }
    // Dividing by the first value keeps a single value exact.
    let first = values[0];
    if values.contains(&0.0) {
        return values.iter().all(|&value| value == 0.0).then_some(0.0);
    }
    let mean_log = values.iter().map(|value| (value / first).ln()).sum::<f64>() / values.len() as f64;
    Some(first * mean_log.exp())
}

/// The value of repeats for a rate, a time or a ratio: the geometric mean of the runs' values, or the arithmetic mean if
/// one is 0 or infinite. `None` without values.
pub fn mean_of_repeats(values: &[f64]) -> Option<f64> {
    let geometric = geometric_mean(values).filter(|mean| mean.is_finite());
    geometric.or_else(|| (!values.is_empty()).then(|| intervals::mean(values)))
}

/// 95 % interval of the geometric mean of ratios, one per run: the t interval of the mean of their logarithms, see
/// [`intervals::student`]. `None` with fewer than two ratios, or where one is not positive.
pub fn ratio_interval(ratios: &[f64]) -> Option<(f64, f64)> {
    let logs: Option<Vec<f64>> = ratios.iter().map(|&ratio| (ratio > 0.0).then(|| ratio.ln())).collect();
    let tested = intervals::student(&logs?)?;
    Some((tested.low.exp(), tested.high.exp()))
}

/// Probability that the first of two samples has at least its number of hits when both are drawn from the same urn:
/// Fisher's exact test, one-sided. A sample is given as its hits and its size.
pub fn fisher_more((hits, drawn): (u64, u64), (others, others_drawn): (u64, u64)) -> f64 {
    let Ok(urn) = Hypergeometric::new(drawn + others_drawn, hits + others, drawn) else { return 1.0 };
    if hits == 0 { 1.0 } else { urn.sf(hits - 1) }
}

/// The highest probability of a hit that `hits` of `tries` independent ones leave possible, with 95 % probability: the
/// upper end of a one-sided interval (C. J. Clopper and E. S. Pearson, "The use of confidence or fiducial limits",
/// Biometrika 26(4), 1934). Without a hit it is 1 - 0.05^(1/tries); without tries it is 1.
pub fn probability_at_most(hits: u64, tries: u64) -> f64 {
    let misses = tries.saturating_sub(hits);
    match Beta::new(hits as f64 + 1.0, misses as f64) {
        Ok(_) if hits == 0 => 1.0 - 0.05_f64.powf(1.0 / tries as f64),
        Ok(beta) => beta.inverse_cdf(0.95),
        Err(_) => 1.0,
    }
}

/// The lowest such probability, likewise.
pub fn probability_at_least(hits: u64, tries: u64) -> f64 {
    1.0 - probability_at_most(tries.saturating_sub(hits), tries)
}

/// Returns the median; for an even number of values the mean of the two middle ones.
pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let lower = values.get(values.len().checked_sub(1)? / 2)?;
    let upper = values.get(values.len() / 2)?;
    Some(f64::midpoint(*lower, *upper))
}

#[cfg(test)]
mod tests {
    use polars::prelude::*;

    use super::ranked::Ranked;
    // The prelude of polars has a `quantile` too.
    use super::{quantile, *};

    #[test]
    fn ranks_are_those_of_integer_arithmetic() {
        for count in 1..2_000_usize {
            for permille in 1..=1000_usize {
                let rank = (count * permille).div_ceil(1000);
                assert_eq!(nearest_rank(count, permille as f64 / 1e3), Some(rank - 1), "{permille} of {count}");
            }
        }
    }

    #[test]
    fn quantiles_are_those_of_polars() {
        for count in [1_i64, 2, 3, 7, 10, 19, 20, 99, 100, 101, 999, 1000, 1001, 12_345] {
            let sorted: Vec<i64> = (0..count).map(|value| value * value).collect();
            let series = Int64Chunked::from_slice("x".into(), &sorted);
            for q in [0.0, 0.001, 0.5, 0.9, 0.95, 0.99, 0.999, 1.0] {
                let theirs = series.quantile(q, QuantileMethod::Equiprobable).expect("a quantile");
                assert_eq!(quantile(&sorted, q).map(|value| value as f64), theirs, "{q} of {count}");
            }
        }
    }

    #[test]
    fn nothing_has_no_quantile_and_no_mean() {
        let nothing = Ranked::default();
        assert_eq!((quantile(&[], 0.5), nothing.mean(), nothing.quantile(0.5)), (None, None, None));
    }

    #[test]
    fn t_quantiles_are_the_published_ones() {
        // NIST/SEMATECH e-Handbook of Statistical Methods, table 1.3.6.7.2.
        for (degrees, expected) in [(1, 12.706), (2, 4.303), (4, 2.776), (9, 2.262), (19, 2.093), (100, 1.984)] {
            let found = intervals::t_quantile(f64::from(degrees));
            assert!((found - expected).abs() < 5e-4, "{degrees}: {found}");
        }
    }

    #[test]
    fn intervals_of_ratios() {
        assert_eq!(geometric_mean(&[2.0, 8.0]).map(|mean| (mean * 1e9).round()), Some(4e9));
        assert_eq!(
            (geometric_mean(&[]), geometric_mean(&[7.3]), geometric_mean(&[0.0, 0.0])),
            (None, Some(7.3), Some(0.0))
        );
        assert_eq!((geometric_mean(&[0.0, 2.0]), geometric_mean(&[2.0, 0.0])), (None, None));
        assert_eq!((ratio_interval(&[2.0]), ratio_interval(&[0.0, 1.0])), (None, None));
        // The logarithms are -1, 0 and 1 times ln 2: half the width is 4.303 ln 2 / sqrt 3.
        let (low, high) = ratio_interval(&[0.5, 1.0, 2.0]).expect("an interval");
        assert!((high - (4.302_65 * 2_f64.ln() / 3_f64.sqrt()).exp()).abs() < 1e-3, "{high}");
        assert!((low * high - 1.0).abs() < 1e-9);
    }

    #[test]
    fn fisher_knows_the_lady_tasting_tea() {
        // R. A. Fisher, The Design of Experiments, 1935: three of four cups right, and all four.
        assert!((fisher_more((3, 4), (1, 4)) - 17.0 / 70.0).abs() < 1e-12);
        assert!((fisher_more((4, 4), (0, 4)) - 1.0 / 70.0).abs() < 1e-12);
        assert_eq!(fisher_more((0, 1000), (0, 1000)), 1.0);
        assert_eq!(fisher_more((0, 1000), (5, 1000)), 1.0);
        assert!((fisher_more((2, 3000), (0, 3000)) - 0.25).abs() < 1e-3);
    }

    #[test]
    fn bounds_of_probabilities_are_those_of_r() {
        // R: binom.test(k, n, alternative = "less")$conf.int[2].
        for (hits, tries, expected) in [(0, 30, 0.095_034), (1, 30, 0.148_596), (7, 10, 0.912_736), (10, 10, 1.0)] {
            let found = probability_at_most(hits, tries);
            assert!((found - expected).abs() < 1e-5, "{hits} of {tries}: {found}");
        }
        assert!((probability_at_least(10, 10) - 0.05_f64.powf(0.1)).abs() < 1e-12);
        assert_eq!(
            (probability_at_least(0, 10), probability_at_most(0, 0), probability_at_least(0, 0)),
            (0.0, 1.0, 0.0)
        );
    }
}
