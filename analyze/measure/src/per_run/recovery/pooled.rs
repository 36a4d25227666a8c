//! Pools the recovery of repeats by label.

use stats::median;

use super::RecoveryTime;

const CONFIDENCE: f64 = 0.95;

/// A time over several runs, some of which may have only a lower bound.
///
/// The median of an even number of runs is the mean of the two middle ones, so that the better of two runs does not
/// represent both. Censored runs rank above all others; where a middle one is censored, the median is a lower bound:
/// that of the times with each censored run at its own bound. Its 95 % interval comes from order statistics (binomial,
/// without any assumption about the distribution; W. R. Thompson, 1936).
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Pooled {
    /// The median.
    pub median: Option<RecoveryTime>,
    /// Its 95 % interval.
    pub interval_s: (Option<f64>, Option<f64>),
}

impl Pooled {
    /// Pools the times of repeats.
    pub fn from_times(times: &[RecoveryTime]) -> Self {
        let mut seen_s: Vec<f64> = times.iter().filter_map(|time| time.s()).collect();
        seen_s.sort_by(f64::total_cmp);
        let with = |censored_s: fn(f64) -> f64| {
            let s = |time: &RecoveryTime| time.s().or(time.bound_s().map(censored_s));
            median(times.iter().filter_map(s).collect())
        };
        let is_seen = times.len() / 2 < seen_s.len();
        let median = if is_seen {
            with(|_| f64::INFINITY).map(RecoveryTime::Exactly)
        } else {
            with(|s| s).map(RecoveryTime::Longer)
        };
        let rank = median_rank(times.len());
        let at = |rank: usize| seen_s.get(rank).copied();
        Self { median, interval_s: (rank.and_then(at), rank.and_then(|rank| at(times.len() - 1 - rank))) }
    }
}

/// Returns the rank, from 0, of the lower end of the shortest symmetric interval of ranks that contains the median with
/// this confidence; `None` where even all values do not suffice.
fn median_rank(count: usize) -> Option<usize> {
    let outside = (1.0 - CONFIDENCE) / 2.0;
    // Probability that at most `rank` values lie below the median.
    let mut term = 0.5_f64.powi(i32::try_from(count).ok()?);
    let mut below = 0.0;
    let mut found = None;
    for rank in 0..count / 2 {
        below += term;
        if below > outside {
            break;
        }
        found = Some(rank);
        term *= (count - rank) as f64 / (rank + 1) as f64;
    }
    found
}
