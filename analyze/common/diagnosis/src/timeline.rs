//! The data of a diagnosis' picture: what each member logged and measured over time.

use std::collections::BTreeMap;

use itertools::Itertools;
use strum::Display;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::grouping::by_key;
use crate::input::marks::{COMPLAINTS, SLOW_REQUESTS};
use crate::observations::Cause;
use crate::span::Span;
use crate::text::Finding;
use crate::words::TimeFormat;

/// Bars that begin within the same of so many parts of the range are merged.
const COLUMNS: i64 = 400;
const MARGIN_MIN_NS: i64 = 60 * SECOND;
/// Episodes that are further from the first finding are not drawn, because all would be too thin to see.
const REACH_NS: i64 = 7 * 86_400 * SECOND;

/// A row of a member's lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Display)]
#[strum(serialize_all = "lowercase")]
pub enum Track {
    /// The member led.
    Leader,
    /// It started an election, or lost its leader.
    Elections,
    /// Mean time of its syncs between two scrapes, and single slow ones.
    Syncs,
    /// The longest mean round trip from a peer to it.
    #[strum(serialize = "round trips")]
    RoundTrips,
    /// Requests that it logged or counted as slow.
    #[strum(serialize = "slow requests")]
    SlowRequests,
    /// Gaps between its heartbeats.
    #[strum(serialize = "late heartbeats")]
    LateHeartbeats,
    /// Peers lost their connection to it, or dropped messages to it.
    Unreachable,
    /// Defragmentations and compactions.
    Maintenance,
}

/// Something that happened.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Bar {
    /// When.
    pub span: Span,
    /// How long an operation took, where that is known.
    pub seconds: Option<f64>,
}

/// The tracks of a member.
#[derive(Debug, Clone)]
pub struct Lane {
    /// The member.
    pub label: String,
    /// The times of which there is a log or metrics.
    pub covered: Vec<Span>,
    /// Only those that have bars.
    pub tracks: BTreeMap<Track, Vec<Bar>>,
}

/// The lanes of all members around the findings.
#[derive(Debug, Clone)]
pub struct Timeline {
    /// The time that is shown.
    pub range: Span,
    /// How to format its times.
    pub format: TimeFormat,
    /// One for each member.
    pub lanes: Vec<Lane>,
}

impl Timeline {
    pub(crate) fn new(cluster: &Cluster, findings: &[Finding]) -> Option<Self> {
        let covered = cluster.members.iter().flat_map(covered);
        let named = findings.iter().filter(|finding| finding.cause != Cause::None);
        let episodes: Vec<_> = named.flat_map(|finding| &finding.episodes).map(|episode| episode.span).collect();
        let range = match episodes.first() {
            Some(first) => {
                let near = episodes.iter().copied().filter(|span| span.overlaps(first.widened(REACH_NS)));
                let focus = near.fold(*first, Span::hull);
                let wide = focus.widened(focus.length_ns().max(MARGIN_MIN_NS));
                let known = covered.filter(|span| span.overlaps(wide)).fold(focus, Span::hull);
                Span::new(known.start_ns.max(wide.start_ns), known.end_ns.min(wide.end_ns))
            }
            None => covered.reduce(Span::hull)?,
        };
        let range = range.widened((range.length_ns() / 50).max(SECOND / 2));
        let lanes = cluster.members.iter().map(|member| lane(cluster, member, range)).collect();
        Some(Self { range, format: TimeFormat::new(&cluster.clocks), lanes })
    }
}

fn covered(member: &Member) -> impl Iterator<Item = Span> {
    member.log.covered.iter().copied().filter(|span| span.is_dated()).chain(member.metrics.covered)
}

fn lane(cluster: &Cluster, member: &Member, range: Span) -> Lane {
    let mut bars = logged_bars(member, range);
    bars.extend(measured_bars(member));
    bars.extend(
        leadership(cluster, member, range).into_iter().map(|span| (Track::Leader, Bar { span, seconds: None })),
    );
    if let Some(id) = member.id {
        let complaints = cluster.marks(&COMPLAINTS, range).into_iter().filter(|mark| mark.peer == Some(id));
        bars.extend(complaints.map(|mark| (Track::Unreachable, Bar { span: mark.span, seconds: None })));
        let probes = cluster.members.iter().flat_map(|peer| peer.metrics.round_trips(id));
        let means = probes.filter_map(|change| Some(Bar { span: change.span, seconds: Some(change.value.mean()?) }));
        bars.extend(means.map(|bar| (Track::RoundTrips, bar)));
    }
    let tracks = by_key(bars.into_iter().filter(|(_, bar)| bar.span.overlaps(range)));
    Lane {
        label: member.label.clone(),
        covered: covered(member).filter(|span| span.overlaps(range)).collect(),
        tracks: tracks.into_iter().map(|(track, bars)| (track, thin(bars, range))).collect(),
    }
}

fn logged_bars(member: &Member, range: Span) -> Vec<(Track, Bar)> {
    let tracks: [(Track, &[EventKind]); 5] = [
        (Track::Elections, &[EventKind::Election, EventKind::LeaderLost]),
        (Track::Syncs, &[EventKind::SlowSync]),
        (Track::SlowRequests, &SLOW_REQUESTS),
        (Track::LateHeartbeats, &[EventKind::LateHeartbeat]),
        (Track::Maintenance, &[EventKind::DefragFinished, EventKind::Compaction]),
    ];
    let marks =
        tracks.iter().flat_map(|(track, kinds)| member.log.marks(kinds, range).into_iter().map(|mark| (*track, mark)));
    marks
        .map(|(track, mark)| {
            (track, Bar { span: mark.span, seconds: Some(mark.longest.seconds()).filter(|s| *s > 0.0) })
        })
        .collect()
}

/// Returns the means of syncs, and counted events where no log has them.
fn measured_bars(member: &Member) -> Vec<(Track, Bar)> {
    let syncs = member.metrics.histograms(Metric::WalSync).iter();
    let means = syncs.filter_map(|change| Some(Bar { span: change.span, seconds: Some(change.value.mean()?) }));
    let mut bars: Vec<_> = means.map(|bar| (Track::Syncs, bar)).collect();
    let mut counted = Vec::new();
    for (track, metric) in [
        (Track::SlowRequests, Metric::SlowRequests),
        (Track::LateHeartbeats, Metric::LateHeartbeats),
        (Track::Elections, Metric::LeaderChanges),
    ] {
        counted.extend(
            member.metrics.values(metric).iter().filter(|change| change.value > 0.0).map(|change| (track, change.span)),
        );
    }
    for metric in [Metric::Defrag, Metric::CompactionPause] {
        let changes = member.metrics.histograms(metric).iter().filter(|change| change.value.count() > 0.0);
        counted.extend(changes.map(|change| (Track::Maintenance, change.span)));
    }
    let unlogged =
        counted.into_iter().filter(|(_, span)| !member.log.covered.iter().any(|covered| covered.overlaps(*span)));
    bars.extend(unlogged.map(|(track, span)| (track, Bar { span, seconds: None })));
    bars
}

/// Returns when a member led: between scrapes that say so, and from its election to the next sign of another leader.
fn leadership(cluster: &Cluster, member: &Member, range: Span) -> Vec<Span> {
    let scrapes = member.metrics.values(Metric::IsLeader).iter().tuple_windows();
    let led = scrapes.filter(|(earlier, later)| earlier.value > 0.0 && later.value > 0.0);
    let mut spans: Vec<_> = led.map(|(earlier, later)| earlier.span.hull(later.span)).collect();
    let kinds = [
        EventKind::BecameLeader,
        EventKind::LeaderElected,
        EventKind::LeaderLost,
        EventKind::Stopping,
        EventKind::Started,
    ];
    for observer in &cluster.members {
        let marks = observer.log.all(&kinds).into_iter().sorted_by_key(|mark| mark.span.end_ns).collect_vec();
        for (index, mark) in marks.iter().enumerate() {
            let is_elected = match mark.kind {
                EventKind::BecameLeader => observer.index == member.index && !member.is_mixed(),
                EventKind::LeaderElected => mark.peer.is_some() && mark.peer == member.id,
                _ => false,
            };
            let log = observer.log.covered.iter().find(|covered| covered.contains(mark.span.end_ns));
            if let Some(log) = log.filter(|_| is_elected) {
                let end_ns = marks.get(index + 1).map_or(log.end_ns, |next| next.span.end_ns.min(log.end_ns));
                spans.push(Span::new(mark.span.end_ns, end_ns));
            }
        }
    }
    spans.retain(|span| span.overlaps(range));
    spans
}

/// Merges bars that would be drawn on the same pixels, and puts the largest values last.
fn thin(bars: Vec<Bar>, range: Span) -> Vec<Bar> {
    let column_ns = range.length_ns() / COLUMNS;
    let columns = by_key(bars.into_iter().map(|bar| {
        // Long and short bars stay apart, so that a mean does not widen a single wait.
        let column = (bar.span.start_ns - range.start_ns) / column_ns;
        ((column, (bar.span.length_ns() / column_ns).checked_ilog2()), bar)
    }));
    let merged = columns.into_values().filter_map(|bars| {
        bars.into_iter().reduce(|one, other| Bar {
            span: one.span.hull(other.span),
            seconds: if other.seconds > one.seconds { other.seconds } else { one.seconds },
        })
    });
    merged.sorted_by_key(|bar| (bar.seconds.map(f64::to_bits), bar.span)).collect()
}
