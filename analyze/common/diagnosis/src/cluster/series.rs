//! Turns a member's pages into what happened between them.

use std::collections::BTreeMap;

use itertools::Itertools;
use strum::IntoEnumIterator;
use telemetry::metrics::Metric;

use crate::input::page::{Histogram, Page};
use crate::input::{Location, Source};
use crate::span::Span;

/// The metrics whose values count as they are. All others only grow.
const GAUGES: [Metric; 12] = [
    Metric::DatabaseFileBytes,
    Metric::QuotaBytes,
    Metric::NoSpaceAlarm,
    Metric::CorruptAlarm,
    Metric::OpenFiles,
    Metric::OpenFilesMax,
    Metric::DatabaseBytes,
    Metric::Up,
    Metric::IsLeader,
    Metric::IsLearner,
    Metric::HasLeader,
    Metric::PendingProposals,
];

/// The increase of a metric between two scrapes, or a gauge at one.
#[derive(Debug, Clone)]
pub(crate) struct Change<T> {
    pub(crate) span: Span,
    pub(crate) value: T,
    /// The line in the later scrape.
    pub(crate) location: Location,
}

impl Change<f64> {
    pub(crate) fn per_second(&self) -> f64 {
        self.value / self.span.seconds()
    }
}

/// Counts whose times are not known.
#[derive(Debug)]
pub(crate) struct Totals {
    /// The page at whose time counting began; `None` for the start of the process.
    earlier: Option<Page>,
    later: Page,
}

impl Totals {
    pub(crate) fn is_since_start(&self) -> bool {
        self.earlier.is_none()
    }

    pub(crate) fn histogram(&self, metric: Metric, peer: Option<u64>) -> Option<(Histogram, Location)> {
        let (later, location) = self.later.histogram(metric, peer)?;
        match &self.earlier {
            Some(earlier) => Some((later.since(earlier.histogram(metric, peer)?.0)?, location)),
            None => Some((later.clone(), location)),
        }
    }

    pub(crate) fn count(&self, metric: Metric) -> Option<(f64, Location)> {
        let (later, location) = self.later.value(metric)?;
        let earlier = self.earlier.as_ref().map_or(Some(0.0), |earlier| Some(earlier.value(metric)?.0))?;
        (later >= earlier).then_some((later - earlier, location))
    }
}

/// The metrics of a member.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    values: BTreeMap<Metric, Vec<Change<f64>>>,
    histograms: BTreeMap<(Metric, Option<u64>), Vec<Change<Histogram>>>,
    /// Each histogram at the first scrape that has it. A peer's appears only with its first probe.
    first_histograms: BTreeMap<(Metric, Option<u64>), Histogram>,
    /// From pages without a time, or else from the first scrape.
    pub(crate) totals: Option<Totals>,
    /// From the first scrape to the last, if there are several.
    pub(crate) covered: Option<Span>,
    /// Intervals in which the process restarted. Their increases are unknown.
    pub(crate) restarts: Vec<Change<()>>,
    pub(crate) pages: usize,
    /// The peers to which the latest page has no connection.
    pub(crate) lost_peers: Vec<(u64, Location)>,
}

impl Metrics {
    pub(super) fn from_sources(sources: Vec<Source>) -> Self {
        let mut scrapes = Vec::new();
        let mut untimed = Vec::new();
        for source in sources {
            scrapes.extend(source.scrapes);
            untimed.extend(source.page);
        }
        scrapes.sort_by_key(|(time_ns, _)| *time_ns);
        let pages = scrapes.len() + untimed.len();
        // Failed scrapes are all alike, and each one counts.
        scrapes.dedup_by(|later, earlier| later.1.value(Metric::CpuSeconds).is_some() && later.1.repeats(&earlier.1));
        let times = scrapes.first().zip(scrapes.last()).filter(|(first, last)| first.0 < last.0);
        let mut metrics =
            Self { covered: times.map(|(first, last)| Span::new(first.0, last.0)), pages, ..Self::default() };
        metrics.find_restarts(&scrapes);
        let latest = scrapes.last().map(|(_, page)| page).or(untimed.iter().max_by_key(|page| page.progress() as u64));
        metrics.lost_peers = latest.map(|page| page.lost_peers.clone()).unwrap_or_default();
        let peers: Vec<_> = scrapes.iter().flat_map(|(_, page)| page.peers()).map(Some).sorted().dedup().collect();
        for metric in Metric::iter() {
            metrics.add_values(&scrapes, metric);
            for peer in if metric == Metric::RoundTrip { &peers[..] } else { &[None] } {
                metrics.add_histograms(&scrapes, metric, *peer);
            }
        }
        if untimed.is_empty() {
            untimed.extend(scrapes.into_iter().map(|(_, page)| page).find(|page| page.progress() > 0.0));
        }
        metrics.totals = totals(untimed);
        metrics
    }

    fn find_restarts(&mut self, scrapes: &[(i64, Page)]) {
        let starts = scrapes.iter().filter_map(|(time_ns, page)| Some((*time_ns, page.value(Metric::StartTime)?)));
        for ((start_ns, (earlier, _)), (end_ns, (later, location))) in starts.tuple_windows() {
            if is_other_start(earlier, later) {
                self.restarts.push(Change { span: Span::new(start_ns, end_ns), value: (), location });
            }
        }
    }

    fn is_usable(&self, span: Span) -> bool {
        span.length_ns() > 0 && within(&self.restarts, span.widened(-1)).is_empty()
    }

    fn add_values(&mut self, scrapes: &[(i64, Page)], metric: Metric) {
        let values = scrapes.iter().filter_map(|(time_ns, page)| {
            page.value(metric).map(|(value, location)| Change { span: Span::new(*time_ns, *time_ns), value, location })
        });
        let changes = if GAUGES.contains(&metric) {
            values.collect()
        } else {
            let increases = values.tuple_windows().map(|(earlier, later)| Change {
                span: earlier.span.hull(later.span),
                value: later.value - earlier.value,
                location: later.location,
            });
            increases.filter(|change| change.value >= 0.0 && self.is_usable(change.span)).collect()
        };
        self.values.insert(metric, changes);
    }

    fn add_histograms(&mut self, scrapes: &[(i64, Page)], metric: Metric, peer: Option<u64>) {
        let histograms = scrapes.iter().filter_map(|(time_ns, page)| Some((*time_ns, page.histogram(metric, peer)?)));
        let first = histograms.clone().next().map(|(_, (histogram, _))| ((metric, peer), histogram.clone()));
        self.first_histograms.extend(first);
        let changes =
            histograms.tuple_windows().filter_map(|((start_ns, (earlier, _)), (end_ns, (later, location)))| {
                let span = Span::new(start_ns, end_ns);
                self.is_usable(span).then_some(Change { span, value: later.since(earlier)?, location })
            });
        let changes = changes.collect();
        self.histograms.insert((metric, peer), changes);
    }

    pub(crate) fn values(&self, metric: Metric) -> &[Change<f64>] {
        self.values.get(&metric).map_or(&[], Vec::as_slice)
    }

    /// Returns a gauge at the first scrape, or on a page without a time.
    pub(crate) fn first_value(&self, gauge: Metric) -> Option<f64> {
        let scraped = self.values(gauge).first().map(|change| change.value);
        scraped.or_else(|| Some(self.totals.as_ref()?.later.value(gauge)?.0))
    }

    /// Returns a gauge at the last scrape that has it, or on a page without a time.
    pub(crate) fn last_value(&self, gauge: Metric) -> Option<(f64, Location)> {
        let scraped = self.values(gauge).last().map(|change| (change.value, change.location));
        scraped.or_else(|| self.totals.as_ref()?.later.value(gauge))
    }

    /// Returns the samples from the member's start to the first scrape, or to a page without a time.
    pub(crate) fn first_histogram(&self, metric: Metric, peer: Option<u64>) -> Option<&Histogram> {
        self.first_histograms
            .get(&(metric, peer))
            .or_else(|| Some(self.totals.as_ref()?.later.histogram(metric, peer)?.0))
    }

    pub(crate) fn histograms(&self, metric: Metric) -> &[Change<Histogram>] {
        self.histograms.get(&(metric, None)).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn round_trips(&self, peer: u64) -> &[Change<Histogram>] {
        self.histograms.get(&(Metric::RoundTrip, Some(peer))).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = u64> {
        let untimed = self.totals.iter().flat_map(|totals| totals.later.peers());
        self.histograms.keys().filter_map(|(_, peer)| *peer).chain(untimed)
    }

    /// Returns the scrapes at which the gauge of an alarm differed from the previous one, with the difference. Only its
    /// samples above 0 are kept, so the times come from another gauge.
    pub(crate) fn alarm_changes(&self, alarm: Metric) -> Vec<Change<f64>> {
        let levels = self.values(Metric::HasLeader).iter().map(|scrape| {
            within(self.values(alarm), scrape.span).first().cloned().unwrap_or(Change { value: 0.0, ..*scrape })
        });
        let changes = levels.tuple_windows().filter(|(earlier, later)| self.is_usable(earlier.span.hull(later.span)));
        let changes = changes.map(|(earlier, later)| Change { value: later.value - earlier.value, ..later });
        changes.filter(|change| change.value != 0.0).collect()
    }

    /// Returns the increase of a counter in the intervals that overlap a span; `None` if there are none.
    pub(crate) fn increase(&self, metric: Metric, span: Span) -> Option<Change<f64>> {
        let changes = within(self.values(metric), span.widened(-1));
        let largest = changes.iter().max_by(|one, other| one.value.total_cmp(&other.value))?;
        let value = changes.iter().map(|change| change.value).sum();
        Some(Change { span: changes[0].span.hull(changes.last()?.span), value, location: largest.location })
    }

    /// Returns the samples of a histogram in the intervals that overlap a span; `None` if there are none.
    pub(crate) fn samples(&self, metric: Metric, span: Span) -> Option<Change<Histogram>> {
        merge(within(self.histograms(metric), span.widened(-1)))
    }
}

/// Returns the changes that overlap a span.
pub(crate) fn within<T>(changes: &[Change<T>], span: Span) -> &[Change<T>] {
    let changes = &changes[changes.partition_point(|change| change.span.end_ns < span.start_ns)..];
    &changes[..changes.partition_point(|change| change.span.start_ns <= span.end_ns)]
}

/// Adds up the samples of several intervals. The location is the line with the largest sum.
pub(crate) fn merge<'a>(changes: impl IntoIterator<Item = &'a Change<Histogram>> + Clone) -> Option<Change<Histogram>> {
    let largest = changes.clone().into_iter().max_by(|one, other| one.value.sum().total_cmp(&other.value.sum()))?;
    let mut merged = Change { span: largest.span, value: Histogram::default(), location: largest.location };
    for change in changes {
        merged.span = merged.span.hull(change.span);
        merged.value.add(&change.value);
    }
    Some(merged)
}

/// The start time is computed from the boot time, and moves when the clock is adjusted.
fn is_other_start(one_s: f64, other_s: f64) -> bool {
    (one_s - other_s).abs() > 2.0
}

/// Orders pages by their counts. Returns the increase from the first to the last, unless a restart lies between.
fn totals(mut pages: Vec<Page>) -> Option<Totals> {
    let start_s = |page: &Page| page.value(Metric::StartTime).map_or(0.0, |(start_s, _)| start_s);
    let latest_s = pages.iter().map(start_s).fold(0.0, f64::max);
    pages.retain(|page| !is_other_start(start_s(page), latest_s));
    pages.sort_by(|one, other| one.progress().total_cmp(&other.progress()));
    let later = pages.pop()?;
    let earlier = pages.into_iter().next().filter(|earlier| earlier.progress() < later.progress());
    Some(Totals { earlier, later })
}
