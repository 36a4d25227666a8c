//! Computes what the samples of a member show in a part of a run: gauges, counters and histograms.
//!
//! A counter or a histogram counts from the start of etcd, so that its growth between two samples matters. There is no
//! value across a restart, which resets it.

use std::collections::{BTreeMap, BTreeSet};

use findings::cluster::Sampled;
use polars::prelude::*;
use run_folder::manifest::Member;
use run_folder::sample::etcd::PEER_RTT;
use run_folder::sample::metric::{self, PROBE_CONNECT_US};

use super::sampled::rows;
use super::seconds;

/// Samples in order of time: nanoseconds after time 0, and the value.
type Points = Vec<(i64, f64)>;

/// The samples by metric and member, and then by etcd's label.
#[derive(Debug)]
pub(super) struct SampleSeries {
    series: BTreeMap<(String, Option<i8>), BTreeMap<String, Points>>,
    /// The end of the run. Later samples only help to interpolate counters.
    end_ns: i64,
}

/// How a value is computed from samples. Histograms count seconds, their values are milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Source {
    /// A statistic of the sampled values, divided by a number.
    Values(&'static str, Statistic, f64),
    /// Requests without an answer, from the metrics of answered and of failed ones.
    Unanswered(&'static str, &'static str),
    /// The same per second.
    UnansweredPerS(&'static str, &'static str),
    /// Lines of a member's log, where it was read.
    LogLines(&'static str),
    /// The growth of a counter.
    Growth(&'static str),
    /// The growth of a counter per second, divided by a number.
    Rate(&'static str, f64),
    /// The number of values of a histogram per second.
    CountRate(&'static str),
    /// The mean of a histogram.
    Mean(&'static str),
    /// The highest mean among the peers for which a histogram has a series.
    SlowestPeerMean(&'static str),
    /// The 99th percentile of a histogram, linear within a bucket, like Prometheus' function `histogram_quantile`; the
    /// lower edge of the last, open bucket. Nothing with fewer than [`OBSERVATIONS_MIN`] values.
    P99(&'static str),
    /// The upper edge of the bucket that contains the 99th percentile; nothing where it is open.
    P99AtMost(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Statistic {
    Mean,
    /// By nearest rank.
    Quantile(f64),
    Max,
    Last,
}

pub(super) const MEDIAN: Statistic = Statistic::Quantile(0.5);

/// A part of a run, in nanoseconds after time 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) from_ns: i64,
    pub(super) to_ns: i64,
    /// Whether counters are interpolated at the edges. Otherwise they are read at the first and the last sample within,
    /// so that the growth across an edge belongs to neither side.
    pub(super) is_interpolated: bool,
}

/// Fewest values in a histogram for which a quantile is interpolated.
pub(super) const OBSERVATIONS_MIN: f64 = 20.0;
/// Smaller counts are rounding errors of the interpolation.
const LEAST_COUNT: f64 = 1e-6;
/// Maximum distance between two samples of a counter for interpolation.
pub const BETWEEN_MAX_NS: i64 = 2_500_000_000;
/// Maximum distance of the first and the last sample from an edge that they are used for.
const EDGE_NS: i64 = 500_000_000;

impl SampleSeries {
    pub(super) fn of(samples: &DataFrame, end_ns: i64) -> PolarsResult<Self> {
        // There are few series with many rows each.
        let mut points_by_name: PlHashMap<_, Points> = PlHashMap::default();
        for Sampled { time_ns, member, metric, label, value } in rows(samples, |_| true)? {
            points_by_name.entry((metric, member, label)).or_default().push((time_ns, value));
        }
        let mut series: BTreeMap<_, BTreeMap<String, Points>> = BTreeMap::new();
        for ((metric, member, label), mut points) in points_by_name {
            points.sort_by_key(|&(time_ns, _)| time_ns);
            series.entry((metric.to_owned(), member)).or_default().insert(label.to_owned(), points);
        }
        Ok(Self { series, end_ns })
    }

    /// Adds a series of values that were derived from samples, in order of time.
    pub(super) fn insert(&mut self, metric: &str, member: Option<i8>, points: Points) {
        self.series.insert((metric.to_owned(), member), BTreeMap::from([(String::new(), points)]));
    }

    fn labels(&self, metric: &str, member: Option<i8>) -> impl Iterator<Item = (&String, &Points)> {
        self.series.get(&(metric.to_owned(), member)).into_iter().flatten()
    }

    /// Names the other end of a measurement between members. A mean over peers names all, and a tail the slowest.
    pub(super) fn other_ends(&self, source: Source, member: Option<i8>, part: Part, cluster: &[Member]) -> Vec<String> {
        use Source::{Mean, P99, SlowestPeerMean, Unanswered, UnansweredPerS, Values};
        match source {
            Values(PROBE_CONNECT_US, ..) | Unanswered(PROBE_CONNECT_US, _) | UnansweredPerS(PROBE_CONNECT_US, _) => {
                let labels = self.labels(PROBE_CONNECT_US, member).chain(self.labels(metric::PROBE_FAILED, member));
                let probes = labels.filter(|(_, points)| !within(points, part.from_ns, part.to_ns).is_empty());
                let names: BTreeSet<&str> = probes.filter_map(|(label, _)| label.strip_prefix("from=")).collect();
                names.into_iter().map(str::to_owned).collect()
            }
            Mean(PEER_RTT) | P99(PEER_RTT) | SlowestPeerMean(PEER_RTT) => {
                let names = self.means_by_peer(PEER_RTT, member, part).into_iter().rev().map(|(id, _)| {
                    let peer =
                        cluster.iter().find(|peer| peer.id.trim_start_matches('0') == id.trim_start_matches('0'));
                    peer.map_or(id, |peer| &peer.name).to_owned()
                });
                names.take(if matches!(source, Mean(_)) { usize::MAX } else { 1 }).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the id of each peer with its mean in milliseconds, ascending.
    fn means_by_peer(&self, histogram: &str, member: Option<i8>, part: Part) -> Vec<(&str, f64)> {
        let [sums, counts] = ["sum", "count"].map(|suffix| self.series.get(&(format!("{histogram}_{suffix}"), member)));
        let means = sums.into_iter().flatten().filter_map(|(label, points)| {
            let id = label.split(',').find_map(|pair| pair.strip_prefix("To="))?;
            let (sum, _) = growth(points, part)?;
            let (count, _) = growth(counts?.get(label)?, part)?;
            (count > LEAST_COUNT).then_some((id, sum / count * 1e3))
        });
        let mut means: Vec<_> = means.collect();
        means.sort_by(|a, b| a.1.total_cmp(&b.1));
        means
    }

    /// Returns the value of a member in a part of the run; without a member, that of the host.
    pub(super) fn value(&self, source: Source, member: Option<i8>, part: Part) -> Option<f64> {
        let seconds = (part.to_ns - part.from_ns) as f64 / 1e9;
        match source {
            Source::Values(metric, statistic, unit) => Some(statistic.of(self.values(metric, member, part))? / unit),
            Source::Unanswered(answered, failed) => {
                let failures = self.values(failed, member, part).len();
                let is_asked = failures > 0 || !self.values(answered, member, part).is_empty();
                is_asked.then_some(failures as f64)
            }
            Source::UnansweredPerS(answered, failed) => {
                Some(self.value(Source::Unanswered(answered, failed), member, part)? / seconds)
            }
            Source::LogLines(sign) => {
                let is_read = !self.values(metric::LOG_LINES, member, part).is_empty();
                is_read.then(|| self.values(sign, member, part).into_iter().sum())
            }
            Source::Growth(counter) => Some(self.growth(counter, member, part)?.0),
            Source::Rate(counter, unit) => {
                let (growth, seconds) = self.growth(counter, member, part)?;
                Some(growth / seconds / unit)
            }
            Source::CountRate(histogram) => {
                let (growth, seconds) = self.growth(&format!("{histogram}_count"), member, part)?;
                Some(growth / seconds)
            }
            Source::Mean(histogram) => {
                let (sum, _) = self.growth(&format!("{histogram}_sum"), member, part)?;
                let (count, _) = self.growth(&format!("{histogram}_count"), member, part)?;
                (count > LEAST_COUNT).then(|| sum / count * 1e3)
            }
            Source::SlowestPeerMean(histogram) => Some(self.means_by_peer(histogram, member, part).last()?.1),
            Source::P99(histogram) => Some(interpolated(&self.buckets(histogram, member, part), 0.99)? * 1e3),
            Source::P99AtMost(histogram) => {
                let buckets = self.buckets(histogram, member, part);
                let count = buckets.last().map(|&(_, count)| count).filter(|&count| count > LEAST_COUNT)?;
                let &(edge, _) = buckets.iter().find(|&&(_, upto)| upto >= 0.99 * count - 1e-9)?;
                edge.is_finite().then_some(edge * 1e3)
            }
        }
    }

    fn values(&self, metric: &str, member: Option<i8>, part: Part) -> Vec<f64> {
        let inside = self
            .labels(metric, member)
            .flat_map(|(_, points)| within(points, part.from_ns, part.to_ns.min(self.end_ns)));
        inside.map(|&(_, value)| value).collect()
    }

    /// Returns the growth of a counter over all its labels, and the seconds in which it was measured.
    fn growth(&self, counter: &str, member: Option<i8>, part: Part) -> Option<(f64, f64)> {
        let growths = self.labels(counter, member).filter_map(|(_, points)| growth(points, part));
        growths.reduce(|(sum, _), (growth, seconds)| (sum + growth, seconds))
    }

    /// Returns how many values were added up to each upper edge of a cumulative histogram, over all series, such as one
    /// for each peer.
    fn buckets(&self, histogram: &str, member: Option<i8>, part: Part) -> Vec<(f64, f64)> {
        let mut buckets: Vec<(f64, f64)> = Vec::new();
        for (label, points) in self.labels(&format!("{histogram}_bucket"), member) {
            let Some((edge, (growth, _))) = label_edge(label).zip(growth(points, part)) else { continue };
            match buckets.iter_mut().find(|(known, _)| *known == edge) {
                Some((_, sum)) => *sum += growth,
                None => buckets.push((edge, growth)),
            }
        }
        buckets.sort_by(|a, b| a.0.total_cmp(&b.0));
        buckets
    }
}

impl Statistic {
    pub(super) fn of(self, mut values: Vec<f64>) -> Option<f64> {
        match self {
            Self::Mean => (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64),
            Self::Quantile(q) => {
                values.sort_by(f64::total_cmp);
                stats::nearest_rank(values.len(), q).map(|rank| values[rank])
            }
            Self::Max => values.into_iter().reduce(f64::max),
            Self::Last => values.pop(),
        }
    }
}

fn within(points: &Points, from_ns: i64, to_ns: i64) -> &[(i64, f64)] {
    let upto = |ns: i64| points.partition_point(|&(time_ns, _)| time_ns < ns);
    let to = upto(to_ns);
    &points[upto(from_ns).min(to)..to]
}

/// Returns how much a counter grew in a part, and the seconds in which that was measured.
fn growth(points: &Points, part: Part) -> Option<(f64, f64)> {
    let inside = within(points, part.from_ns, part.to_ns);
    let (first, last) = match part.is_interpolated {
        true => (counter_at(points, part.from_ns)?, counter_at(points, part.to_ns)?),
        false => (*inside.first()?, *inside.last()?),
    };
    let values: Vec<f64> =
        [first.1].into_iter().chain(inside.iter().map(|&(_, value)| value)).chain([last.1]).collect();
    let is_one_life = values.windows(2).all(|pair| pair[0] <= pair[1] + 1e-9);
    (is_one_life && first.0 < last.0).then(|| (last.1 - first.1, seconds(last.0 - first.0)))
}

/// Returns the interpolated value of a counter at a time; at the ends of the recording the nearest sample, with its own
/// time.
fn counter_at(points: &Points, time_ns: i64) -> Option<(i64, f64)> {
    let after = points.partition_point(|point| point.0 < time_ns);
    let next = points.get(after);
    let previous = after.checked_sub(1).and_then(|before| points.get(before));
    match (previous, next) {
        (_, Some(&(at_ns, value))) if at_ns == time_ns => Some((at_ns, value)),
        (Some(&(from_ns, from)), Some(&(to_ns, to))) => {
            let is_near = to_ns - from_ns <= BETWEEN_MAX_NS && from <= to;
            let share = (time_ns - from_ns) as f64 / (to_ns - from_ns) as f64;
            is_near.then_some((time_ns, from + share * (to - from)))
        }
        (Some(&point), None) | (None, Some(&point)) => ((point.0 - time_ns).abs() <= EDGE_NS).then_some(point),
        (None, None) => None,
    }
}

/// Returns the upper edge of a bucket from its label, as in `le=0.001`.
pub(super) fn label_edge(label: &str) -> Option<f64> {
    match label.split(',').find_map(|pair| pair.trim().strip_prefix("le="))? {
        "+Inf" => Some(f64::INFINITY),
        edge => edge.parse().ok(),
    }
}

/// Returns a quantile of a cumulative histogram, see [`Source::P99`].
pub(super) fn interpolated(buckets: &[(f64, f64)], q: f64) -> Option<f64> {
    let count = buckets.last().map(|&(_, count)| count).filter(|&count| count >= OBSERVATIONS_MIN)?;
    let (mut low, mut below) = (0.0, 0.0);
    for &(high, upto) in buckets {
        if upto >= q * count {
            let share = if upto > below { (q * count - below) / (upto - below) } else { 0.0 };
            return Some(if high.is_finite() { low + (high - low) * share } else { low });
        }
        (low, below) = (high, upto);
    }
    None
}
