//! Bounds the 99th percentile of WAL fsyncs and backend commits from etcd's histograms.
//!
//! A histogram counts a call when it completes, so a stalled disk shows as very few calls, the last of which may be
//! counted only after the stall.

use std::collections::BTreeMap;
use std::ops::Range;

use polars::prelude::*;

use super::sample_series::{self, BETWEEN_MAX_NS, OBSERVATIONS_MIN, label_edge};
use super::sampled;

const QUANTILE: f64 = 0.99;

/// A member's histogram over time.
#[derive(Debug, Clone)]
pub struct DiskHistogram {
    /// Ordered by time.
    scrapes: Vec<(i64, Calls)>,
}

/// The durations of some calls, as a cumulative histogram.
#[derive(Debug, Clone, Default)]
pub struct Calls {
    /// Upper edges in seconds, ascending, each with the number of calls up to it.
    buckets: Vec<(f64, f64)>,
    /// The calls together took at least this long.
    sum_s: f64,
}

impl DiskHistogram {
    /// Returns the histogram `name` of each member. `samples` has the columns [`super::samples::COLUMNS_NEEDED`].
    pub(crate) fn by_member(samples: &DataFrame, name: &str, members: usize) -> PolarsResult<Vec<Self>> {
        let mut scrapes = vec![BTreeMap::<i64, Calls>::new(); members];
        for sample in sampled::rows(samples, |metric| metric.starts_with(name))? {
            let Some((suffix, member)) = sample.metric.strip_prefix(name).zip(sample.member_of(members)) else {
                continue;
            };
            let calls = scrapes[member].entry(sample.time_ns).or_default();
            match (suffix, label_edge(sample.label)) {
                ("_bucket", Some(edge)) => calls.buckets.push((edge, sample.value)),
                ("_sum", _) => calls.sum_s = sample.value,
                _ => {}
            }
        }
        Ok(scrapes.into_iter().map(Self::new).collect())
    }

    fn new(mut scrapes: BTreeMap<i64, Calls>) -> Self {
        for calls in scrapes.values_mut() {
            calls.buckets.sort_by(|a, b| a.0.total_cmp(&b.0));
        }
        // A recording that was cut short may end within a scrape.
        scrapes.retain(|_, calls| calls.buckets.last().is_some_and(|(edge, _)| edge.is_infinite()));
        Self { scrapes: scrapes.into_iter().collect() }
    }

    /// Returns the calls between the first and the last scrape in `span_ns`, and the call that was in progress at its
    /// end. `None` without calls, and across a restart.
    pub fn calls(&self, span_ns: &Range<i64>) -> Option<Calls> {
        let indices = self.indices(span_ns);
        let inside = &self.scrapes[indices.clone()];
        if inside.windows(2).any(|pair| pair[1].1.since(&pair[0].1).is_none()) {
            return None;
        }
        let mut calls = inside.last()?.1.since(&inside.first()?.1)?;
        // etcd makes these calls one after the other, so at most one spans the end.
        let overhanging_s = self.scrapes[indices.end - 1..].windows(2).find_map(|pair| {
            let (slowest_s, _) = pair[1].1.since(&pair[0].1)?.quantile_bounds_s(1.0)?;
            (slowest_s > super::seconds(pair[1].0 - span_ns.end)).then_some(slowest_s)
        });
        if let Some(duration_s) = overhanging_s {
            calls.add(duration_s);
        }
        (calls.count() > 0.0).then_some(calls)
    }

    /// Whether the member reported near both ends of `span_ns`.
    pub fn covers(&self, span_ns: &Range<i64>) -> bool {
        let inside = &self.scrapes[self.indices(span_ns)];
        inside.first().is_some_and(|(time_ns, _)| time_ns - span_ns.start <= BETWEEN_MAX_NS)
            && inside.last().is_some_and(|(time_ns, _)| span_ns.end - time_ns <= BETWEEN_MAX_NS)
    }

    fn indices(&self, span_ns: &Range<i64>) -> Range<usize> {
        let end = self.scrapes.partition_point(|(time_ns, _)| *time_ns < span_ns.end);
        self.scrapes[..end].partition_point(|(time_ns, _)| *time_ns < span_ns.start)..end
    }
}

impl Calls {
    /// Returns the number of calls.
    pub fn count(&self) -> f64 {
        self.buckets.last().map_or(0.0, |&(_, count)| count)
    }

    /// Whether there are too few calls to show that a disk is fast. They can still show that it is slow.
    pub fn are_few(&self) -> bool {
        self.count() < OBSERVATIONS_MIN
    }

    /// Returns the 99th percentile, interpolated within its bucket; for few calls its lower bound.
    pub(crate) fn p99_ms(&self) -> Option<f64> {
        let interpolated_ms = sample_series::interpolated(&self.buckets, QUANTILE).map(|seconds| seconds * 1e3);
        interpolated_ms.or_else(|| Some(self.p99_bounds_ms()?.0))
    }

    /// Returns the lowest and the highest possible 99th percentile. The highest is infinite in the last bucket.
    pub fn p99_bounds_ms(&self) -> Option<(f64, f64)> {
        self.quantile_bounds_s(QUANTILE).map(|(low, high)| (low * 1e3, high * 1e3))
    }

    fn quantile_bounds_s(&self, quantile: f64) -> Option<(f64, f64)> {
        let rank = (stats::nearest_rank(self.count() as usize, quantile)? + 1) as f64;
        let index = self.buckets.iter().position(|&(_, count)| count >= rank)?;
        let (low, below) = index.checked_sub(1).map_or((0.0, 0.0), |previous| self.buckets[previous]);
        let high = self.buckets[index].0;
        // The calls of this bucket up to the rank share the time that all other calls cannot have taken.
        let sharing = rank - below;
        let mut unexplained_s = self.sum_s;
        let mut counted = 0.0;
        for (at, &(edge, count)) in self.buckets.iter().enumerate() {
            let others = count - counted - if at == index { sharing } else { 0.0 };
            if others > 0.0 {
                unexplained_s -= others * edge;
            }
            counted = count;
        }
        // A bucket excludes its lower edge.
        Some(((unexplained_s / sharing).max(low.next_up()).min(high), high))
    }

    /// Returns the calls that were added after an earlier scrape; `None` if a restart reset the counts.
    fn since(&self, earlier: &Self) -> Option<Self> {
        if self.buckets.len() != earlier.buckets.len() {
            return None;
        }
        let pairs = self.buckets.iter().zip(&earlier.buckets);
        let buckets = pairs.map(|(&(edge, now), &(_, then))| (now >= then).then_some((edge, now - then)));
        Some(Self { buckets: buckets.collect::<Option<_>>()?, sum_s: self.sum_s - earlier.sum_s })
    }

    fn add(&mut self, duration_s: f64) {
        for (_, count) in self.buckets.iter_mut().filter(|(edge, _)| duration_s <= *edge) {
            *count += 1.0;
        }
        self.sum_s += duration_s;
    }
}

#[cfg(test)]
mod tests {
    use stats::bootstrap::Random;

    use super::*;

    #[test]
    fn bounds_contain_the_true_percentile() {
        let mut random = Random::new(38);
        let mut tightened = 0;
        for _ in 0..2000 {
            let edges = (0..14).map(|power| 0.001 * f64::from(1 << power)).chain([f64::INFINITY]);
            let mut calls = Calls { buckets: edges.map(|edge| (edge, 0.0)).collect(), sum_s: 0.0 };
            let typical_us = 100 << random.below(19);
            let spread_us = 1 + typical_us * random.below(4);
            let count = 1 + random.below(300);
            let mut durations_us: Vec<i64> =
                (0..count).map(|_| (typical_us + random.below(spread_us)) as i64).collect();
            durations_us.sort_unstable();
            for &duration_us in &durations_us {
                calls.add(duration_us as f64 / 1e6);
            }
            let p99_ms = stats::quantile(&durations_us, QUANTILE).unwrap() as f64 / 1e3;
            let (low, high) = calls.p99_bounds_ms().unwrap();
            assert!(low <= p99_ms * (1.0 + 1e-9) && p99_ms <= high, "{p99_ms} is not in {low}..{high}");
            tightened += usize::from(high.is_finite() && low > 0.51 * high);
        }
        assert!(tightened > 200, "the sum raised only {tightened} bounds above their bucket's edge");
    }
}
