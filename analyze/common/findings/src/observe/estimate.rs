//! A percentile covers all requests that were due. A request that was not acknowledged ranks behind all others, however
//! soon it failed; otherwise a cluster that drops its slow requests would look fast.
//!
//! A percentile that falls among these requests is a *lower bound*. Its value is the deadline, or the slowest response if
//! that took clearly longer, as watch events can. It has no upper limit, and nothing is divided by it.

use run_folder::operation::{DEADLINE_TOLERANCE, lower_bound_ms};
use stats::QUANTILES;
use stats::bootstrap::phase::Interval;
use stats::intervals::Bounded;
use stats::ranked::Ranked;

use crate::observe::bootstrap::TimeIntervals;
use crate::observe::{Measure, Quantity};

/// A number, with what is known of its certainty.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The number.
    pub value: f64,
    /// Its 95 % interval. For a lower bound, it is the interval of the bound, and does not limit the true value.
    pub interval: Interval,
    /// Whether the true value may be any higher one.
    pub is_lower_bound: bool,
    /// False for a percentile of so few requests that it is their maximum.
    pub is_supported: bool,
}

impl Estimate {
    /// Creates an exact value without an interval.
    pub fn exact(value: f64) -> Self {
        Self { value, interval: None, is_lower_bound: false, is_supported: true }
    }

    /// Returns a percentile of `due` requests in milliseconds, given the response times of the acknowledged ones. `None`
    /// without requests, and if there is neither a response nor a deadline above 0.
    pub fn percentile(ok_ns: &Ranked, due: usize, quantile: f64, deadline_ms: f64) -> Option<Self> {
        let exact_ms = ok_ns.at(stats::nearest_rank(due, quantile)?).map(to_ms);
        Some(Self {
            value: exact_ms.or_else(|| lower_bound_ms(ok_ns.max(), deadline_ms))?,
            interval: None,
            is_lower_bound: exact_ms.is_none(),
            is_supported: stats::is_supported(due, quantile),
        })
    }

    /// As [`Self::percentile`], for the mean. Any failure makes it a lower bound.
    pub fn mean(ok_ns: &Ranked, due: usize, deadline_ms: f64) -> Option<Self> {
        let failures = due - ok_ns.len();
        let failure_ms = if failures > 0 { lower_bound_ms(ok_ns.max(), deadline_ms)? } else { 0.0 };
        let total_ms = ok_ns.mean().unwrap_or(0.0) / 1e6 * ok_ns.len() as f64 + failure_ms * failures as f64;
        (due > 0).then(|| Self { is_lower_bound: failures > 0, ..Self::exact(total_ms / due as f64) })
    }

    /// Returns the value unless it is a lower bound.
    pub fn exact_value(self) -> Option<f64> {
        (!self.is_lower_bound).then_some(self.value)
    }

    /// Returns the interval of the true value, which a lower bound lacks.
    pub fn closed_interval(self) -> Interval {
        self.interval.filter(|_| !self.is_lower_bound)
    }
}

impl From<Estimate> for Bounded {
    fn from(estimate: Estimate) -> Self {
        Self { value: estimate.value, interval: estimate.interval }
    }
}

/// The response times of all requests of a phase, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct ResponseTimes {
    /// [`QUANTILES`], and then the maximum.
    pub percentiles: [Option<Estimate>; QUANTILES.len() + 1],
    /// For each of [`QUANTILES`], whether it is a bound for which the requests did not wait.
    has_failed_early: [bool; QUANTILES.len()],
    /// The 10th and the 90th percentile of the acknowledged requests.
    pub(crate) bulk_ms: Option<(f64, f64)>,
    /// The longest time until a response or a failure; a lower bound for a failure.
    pub(crate) longest_wait: Option<Estimate>,
    /// See [`Estimate::mean`].
    pub mean: Option<Estimate>,
}

impl ResponseTimes {
    /// Combines the times of the acknowledged requests and of the others.
    pub fn new(ok_ns: &Ranked, failed_ns: &Ranked, deadline_ms: f64) -> Self {
        let bulk_ms = ok_ns.quantile(0.1).map(to_ms).zip(ok_ns.quantile(0.9).map(to_ms));
        let times = Self::without_bulk(ok_ns, failed_ns, deadline_ms);
        Self { bulk_ms: if stats::is_supported(ok_ns.len(), 0.9) { bulk_ms } else { None }, ..times }
    }

    /// As [`Self::new`], for times that are not judged.
    pub fn without_bulk(ok_ns: &Ranked, failed_ns: &Ranked, deadline_ms: f64) -> Self {
        let due = ok_ns.len() + failed_ns.len();
        let percentiles = std::array::from_fn(|index| {
            let quantile = QUANTILES.get(index).map_or(1.0, |(_, quantile)| *quantile);
            Estimate::percentile(ok_ns, due, quantile, deadline_ms)
        });
        let has_failed_early = match percentiles.iter().flatten().find(|percentile| percentile.is_lower_bound) {
            Some(bound) => {
                let timeout_ms = if deadline_ms > 0.0 { deadline_ms } else { bound.value };
                let is_early = |wait_ns| to_ms(wait_ns) * DEADLINE_TOLERANCE < timeout_ms;
                let early = ok_ns.count_where(is_early) + failed_ns.count_where(is_early);
                QUANTILES.map(|(_, quantile)| {
                    stats::nearest_rank(due, quantile).is_some_and(|rank| (ok_ns.len()..early).contains(&rank))
                })
            }
            None => [false; QUANTILES.len()],
        };
        let is_lower_bound = failed_ns.max() > ok_ns.max();
        Self {
            mean: Estimate::mean(ok_ns, due, deadline_ms),
            percentiles,
            has_failed_early,
            bulk_ms: None,
            longest_wait: ok_ns
                .max()
                .max(failed_ns.max())
                .map(|ns| Estimate { is_lower_bound, ..Estimate::exact(to_ms(ns)) }),
        }
    }

    /// Adds the intervals within the run.
    pub fn with_intervals(mut self, intervals: TimeIntervals) -> Self {
        for (percentile, interval) in self.percentiles.iter_mut().zip(intervals.quantiles) {
            *percentile = percentile.map(|percentile| Estimate { interval, ..percentile });
        }
        self.mean = self.mean.map(|mean| Estimate { interval: intervals.mean, ..mean });
        self
    }

    /// Returns one of [`QUANTILES`].
    pub fn percentile(&self, quantile: f64) -> Option<Estimate> {
        self.percentiles[quantile_index(quantile)?]
    }

    /// Returns one of [`Quantity::RESPONSE_TIMES`], of any subject.
    pub fn get(&self, quantity: Quantity) -> Option<Estimate> {
        match quantity.measure {
            Measure::Mean => self.mean,
            Measure::Max => self.max(),
            measure => self.percentile(Quantity::new(measure).quantile()?),
        }
    }

    /// Returns the highest percentile.
    pub fn max(&self) -> Option<Estimate> {
        self.percentiles[QUANTILES.len()]
    }

    /// Whether one of [`QUANTILES`] falls among requests that failed before their deadline.
    pub(crate) fn has_failed_early(&self, quantile: f64) -> bool {
        quantile_index(quantile).is_some_and(|index| self.has_failed_early[index])
    }

    /// Returns the name of the lowest percentile that is a bound.
    pub fn first_bound(&self) -> Option<&'static str> {
        let index = self.percentiles.iter().position(|found| found.is_some_and(|found| found.is_lower_bound))?;
        Some(QUANTILES.get(index).map_or("max", |(name, _)| name))
    }
}

/// Whether a percentile of so many fast and slow requests is one of the slow ones.
pub fn is_among_slow(quantile: f64, fast: usize, slow: usize) -> bool {
    stats::nearest_rank(fast.saturating_add(slow), quantile) >= Some(fast)
}

fn to_ms(ns: i64) -> f64 {
    ns as f64 / 1e6
}

fn quantile_index(quantile: f64) -> Option<usize> {
    QUANTILES.iter().position(|(_, known)| *known == quantile)
}
