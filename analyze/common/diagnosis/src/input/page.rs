//! The metrics of one member at one time, and their increase between two times.

use telemetry::metrics::Metric;
use telemetry::{Version, parse_id, parse_version};

use super::file::Location;

/// Limit on the buckets of a histogram, and on the histograms of a page. etcd has far fewer.
const ENTRIES_MAX: usize = 64;

/// Which number of a metric a sample is.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Part {
    Value,
    Sum,
    /// With its upper bound.
    Bucket(f64),
}

/// A series that a diagnosis uses.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct SeriesKey {
    pub(super) metric: Metric,
    part: Part,
    /// The peer of a round trip or a connection, or the id in `etcd_server_id`.
    pub(super) id: Option<u64>,
    /// The version in `etcd_server_version`.
    pub(super) version: Option<Version>,
}

impl SeriesKey {
    /// Alarms have a series for each member, of which any raised one counts.
    pub(super) fn is_alarm(self) -> bool {
        matches!(self.metric, Metric::NoSpaceAlarm | Metric::CorruptAlarm)
    }

    pub(super) fn parse<'a>(name: &str, label: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let (name, part) = match name.rsplit_once('_') {
            Some((name, "bucket")) => (name, Part::Bucket(label("le")?.parse().ok().filter(|le: &f64| *le > 0.0)?)),
            Some((name, "count")) => (name, Part::Bucket(f64::INFINITY)),
            Some((name, "sum")) => (name, Part::Sum),
            _ => (name, Part::Value),
        };
        let metric = Metric::parse(name, &label)?;
        let id = match metric {
            Metric::RoundTrip => Some(label("To").and_then(parse_id)?),
            Metric::ActivePeers => Some(label("Remote").and_then(parse_id)?),
            Metric::ServerId => Some(label("server_id").and_then(parse_id)?),
            _ => None,
        };
        let version = (metric == Metric::Version).then(|| label("server_version").and_then(parse_version)).flatten();
        Some(Self { metric, part, id, version })
    }
}

/// Cumulative counts by upper bound, as Prometheus has them.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Histogram {
    /// In ascending order.
    buckets: Vec<(f64, f64)>,
    /// Absent in OpenShift's dumps.
    sum: Option<f64>,
}

impl Histogram {
    /// Whether it has the number of all samples, which a page that was cut off lacks.
    fn is_complete(&self) -> bool {
        self.buckets.last().is_some_and(|(bound, _)| bound.is_infinite())
            && self.buckets.is_sorted_by_key(|bucket| bucket.1)
    }

    /// Returns the upper bounds with their cumulative counts.
    pub(crate) fn buckets(&self) -> &[(f64, f64)] {
        &self.buckets
    }

    pub(crate) fn count(&self) -> f64 {
        self.buckets.last().map_or(0.0, |(_, count)| *count)
    }

    /// Returns the sum of the samples, or a lower bound from the buckets.
    pub(crate) fn sum(&self) -> f64 {
        self.sum.unwrap_or_else(|| self.buckets.windows(2).map(|pair| pair[0].0 * (pair[1].1 - pair[0].1)).sum())
    }

    pub(crate) fn mean(&self) -> Option<f64> {
        let has_values = self.count() > 0.0 && (self.sum.is_some() || self.buckets.len() > 1);
        has_values.then(|| self.sum() / self.count())
    }

    /// Returns how many samples are certainly above `bound`.
    pub(crate) fn count_above(&self, bound: f64) -> f64 {
        let bucket = self.buckets.iter().find(|(le, _)| *le >= bound * 0.999);
        bucket.map_or(0.0, |(_, count)| self.count() - count)
    }

    /// Returns the bounds of the bucket that holds a quantile.
    pub(crate) fn quantile_bucket(&self, quantile: f64) -> Option<(f64, f64)> {
        let rank = (quantile * self.count()).max(1.0);
        let index = self.buckets.iter().position(|(_, count)| *count >= rank).filter(|_| self.buckets.len() > 1)?;
        Some((index.checked_sub(1).map_or(0.0, |lower| self.buckets[lower].0), self.buckets[index].0))
    }

    /// Returns the samples that were added since `earlier`; `None` if it was reset, or the buckets differ.
    pub(crate) fn since(&self, earlier: &Self) -> Option<Self> {
        if !self.buckets.iter().map(|bucket| bucket.0).eq(earlier.buckets.iter().map(|bucket| bucket.0)) {
            return None;
        }
        let pairs = self.buckets.iter().zip(&earlier.buckets);
        let buckets: Vec<_> = pairs.map(|(later, earlier)| (later.0, later.1 - earlier.1)).collect();
        let sum = self.sum.zip(earlier.sum).map(|(later, earlier)| later - earlier);
        let has_grown = buckets.iter().all(|(_, count)| *count >= 0.0) && sum.is_none_or(|sum| sum >= 0.0);
        has_grown.then_some(Self { buckets, sum })
    }

    /// Adds the samples of a histogram with the same buckets.
    pub(crate) fn add(&mut self, other: &Self) {
        if self.buckets.is_empty() {
            return self.clone_from(other);
        }
        if self.buckets.len() == other.buckets.len() {
            self.sum = self.sum.zip(other.sum).map(|(one, other)| one + other);
            self.buckets.iter_mut().zip(&other.buckets).for_each(|(bucket, other)| bucket.1 += other.1);
        }
    }
}

/// The values of a scrape.
#[derive(Debug, Clone, Default)]
pub(crate) struct Page {
    /// The peers to which the connection is lost.
    pub(crate) lost_peers: Vec<(u64, Location)>,
    values: Vec<(Metric, f64, Location)>,
    histograms: Vec<(Metric, Option<u64>, Histogram, Location)>,
}

impl Page {
    /// Sets a value, unless the page has the series already.
    pub(super) fn set(&mut self, key: SeriesKey, value: f64, location: Location) {
        if key.metric == Metric::ActivePeers {
            let lost = key.id.filter(|_| value == 0.0 && self.lost_peers.len() < ENTRIES_MAX);
            return self.lost_peers.extend(lost.map(|peer| (peer, location)));
        }
        if self.has(key) {
            return;
        }
        if key.part == Part::Value {
            return self.values.push((key.metric, value, location));
        }
        let index = self.position(key.metric, key.id).unwrap_or(self.histograms.len());
        if index == self.histograms.len() && index < ENTRIES_MAX {
            self.histograms.push((key.metric, key.id, Histogram::default(), location));
        }
        let Some((_, _, histogram, _)) = self.histograms.get_mut(index) else { return };
        match key.part {
            Part::Bucket(bound) if histogram.buckets.len() < ENTRIES_MAX => {
                let position = histogram.buckets.partition_point(|(le, _)| *le < bound);
                histogram.buckets.insert(position, (bound, value));
            }
            Part::Sum => histogram.sum = Some(value),
            _ => {}
        }
    }

    fn position(&self, metric: Metric, peer: Option<u64>) -> Option<usize> {
        self.histograms.iter().position(|entry| (entry.0, entry.1) == (metric, peer))
    }

    fn has(&self, key: SeriesKey) -> bool {
        let histogram = self.position(key.metric, key.id).map(|index| &self.histograms[index].2);
        match key.part {
            Part::Value => self.value(key.metric).is_some(),
            Part::Sum => histogram.is_some_and(|histogram| histogram.sum.is_some()),
            Part::Bucket(bound) => {
                histogram.is_some_and(|histogram| histogram.buckets.iter().any(|(le, _)| *le == bound))
            }
        }
    }

    /// Whether a sample must belong to the next page. The count and the ranges have two names on one page.
    pub(super) fn ends_before(&self, key: SeriesKey) -> bool {
        self.has(key) && key.part != Part::Bucket(f64::INFINITY) && key.metric != Metric::Ranges && !key.is_alarm()
    }

    pub(crate) fn value(&self, metric: Metric) -> Option<(f64, Location)> {
        self.values.iter().find(|entry| entry.0 == metric).map(|entry| (entry.1, entry.2))
    }

    pub(crate) fn histogram(&self, metric: Metric, peer: Option<u64>) -> Option<(&Histogram, Location)> {
        let (_, _, histogram, location) = &self.histograms[self.position(metric, peer)?];
        histogram.is_complete().then_some((histogram, *location))
    }

    /// Returns the ids of the member's peers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = u64> {
        self.histograms.iter().filter_map(|entry| entry.1)
    }

    /// Whether both have the same numbers, as when a range query repeats a scrape.
    pub(crate) fn repeats(&self, other: &Self) -> bool {
        self.values.iter().map(|entry| (entry.0, entry.1)).eq(other.values.iter().map(|entry| (entry.0, entry.1)))
            && self.histograms.iter().map(|entry| &entry.2).eq(other.histograms.iter().map(|entry| &entry.2))
    }

    /// Returns a number that grows while the process runs, to order pages without a time.
    pub(crate) fn progress(&self) -> f64 {
        self.histograms.iter().map(|entry| entry.2.count()).sum()
    }
}
