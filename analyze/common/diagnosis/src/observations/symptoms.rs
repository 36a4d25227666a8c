//! Symptoms: signs that something was slow, which do not say why.

use telemetry::log::{EventKind, Step};
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::input::Location;
use crate::input::marks::{COMPLAINTS, LARGE_BYTES, Mark, SLOW_REQUESTS, count, longest};
use crate::span::Span;
use crate::words::{bytes, counted, if_timed, of_total};

/// Symptoms that are closer than this are one episode.
pub(super) const EPISODE_GAP_NS: i64 = 30 * SECOND;
/// Symptoms outlast their cause: queues drain, and peers reconnect.
pub(crate) const AFTERMATH_NS: i64 = 10 * SECOND;
/// A healthy peer's state is logged every 30 s, so its absence can show that much later.
pub(super) const REPORT_NS: i64 = 35 * SECOND;
/// If its peers miss a member for longer, that is an outage, however it began.
pub(super) const RESTART_MAX_NS: i64 = 300 * SECOND;
const ELECTIONS: [EventKind; 2] = [EventKind::Election, EventKind::LeaderLost];
const OTHER_WARNINGS: [EventKind; 6] = [
    EventKind::RequestFailed,
    EventKind::LateHeartbeat,
    EventKind::ReadIndexLate,
    EventKind::ReadIndexTrace,
    EventKind::ClockDrift,
    EventKind::Snapshot,
];
pub(super) const COUNTERS: [(Metric, &str); 4] = [
    (Metric::SlowRequests, "slow request"),
    (Metric::LateHeartbeats, "late heartbeat"),
    (Metric::FailedProposals, "failed proposal"),
    (Metric::LeaderChanges, "new leader"),
];

/// Returns the number of slow requests, each of which may have a line of several kinds.
pub(super) fn count_requests(marks: &[&Mark]) -> u64 {
    count_requests_with(|kind| marks.iter().filter(|mark| mark.kind == kind).map(|mark| mark.count).sum())
}

fn count_requests_with(lines: impl Fn(EventKind) -> u64) -> u64 {
    let applied = lines(EventKind::SlowRead) + lines(EventKind::SlowApply) + lines(EventKind::SlowLogin);
    applied.max(lines(EventKind::RequestTrace)).max(lines(EventKind::RequestStats))
}

/// Describes the slow requests of each member within a span.
pub(super) fn slow_requests(cluster: &Cluster, span: Span) -> Vec<(String, Location)> {
    cluster.members.iter().filter_map(|member| slow_requests_on(member, span)).collect()
}

pub(super) fn slow_requests_on(member: &Member, span: Span) -> Option<(String, Location)> {
    let marks = member.log.marks(&SLOW_REQUESTS, span);
    if let Some(worst) = longest(&marks) {
        let count = count_requests(&marks);
        let requests =
            counted(count, "slow request") + &of_total(count, count_requests_with(|kind| member.log.count(kind)));
        let took = if_timed(", taking up to ", worst.longest);
        return Some((format!("{} logged {requests}{took}", member.label), worst.location));
    }
    let slow = member.metrics.increase(Metric::SlowRequests, span).filter(|slow| slow.value > 0.0)?;
    Some((format!("{} counted {}", member.label, counted(slow.value as u64, "slow request")), slow.location))
}

/// Returns the part of a span in which there were symptoms.
pub(super) fn extent(cluster: &Cluster, span: Span) -> Option<Span> {
    let spans = cluster.members.iter().flat_map(|member| spans(member, span));
    spans.reduce(Span::hull).map(|hull| Span::new(hull.start_ns.max(span.start_ns), hull.end_ns.min(span.end_ns)))
}

/// Returns the times of a member's symptoms that overlap a span. Its log is more exact than its counters.
pub(super) fn spans(member: &Member, span: Span) -> Vec<Span> {
    let kinds = [&SLOW_REQUESTS[..], &OTHER_WARNINGS].concat();
    let mut spans: Vec<_> = member.log.marks(&kinds, span).into_iter().map(|mark| mark.span).collect();
    let contact = member
        .log
        .marks(&COMPLAINTS, span)
        .into_iter()
        .chain(member.log.marks(&ELECTIONS, span))
        .chain(member.log.marks(&[EventKind::PeerError], span));
    spans.extend(contact.map(|mark| mark.span).filter(|span| !is_starting(member, *span)));
    for (metric, _) in COUNTERS {
        let raised = within(member.metrics.values(metric), span).iter().filter(|change| change.value > 0.0);
        spans.extend(raised.map(|change| change.span).filter(|span| member.log.marks(&kinds, *span).is_empty()));
    }
    for metric in [Metric::Up, Metric::HasLeader] {
        let lost = within(member.metrics.values(metric), span).iter().filter(|change| change.value == 0.0);
        spans.extend(lost.map(|change| change.span));
    }
    spans
}

/// Whether elections and lost connections are normal for a member just then.
pub(super) fn is_starting(member: &Member, span: Span) -> bool {
    member.is_in_transition(span.widened(AFTERMATH_NS))
}

/// Whether a span is the wait of a member that has just started for a peer, which then connected.
pub(super) fn is_forming(cluster: &Cluster, span: Span) -> bool {
    let before = Span::new(span.start_ns - REPORT_NS, span.start_ns);
    span.length_ns() < RESTART_MAX_NS
        && !cluster.marks(&[EventKind::Started], before).is_empty()
        && cluster.marks(&[EventKind::PeerLost, EventKind::Stopping], before.hull(span)).is_empty()
        && !cluster.marks(&[EventKind::PeerConnected], Span::instant(span.end_ns).widened(5 * SECOND)).is_empty()
}

/// Returns the number of symptoms within a span, as a measure of how much trouble there was.
pub(crate) fn count_all(cluster: &Cluster, span: Span) -> u64 {
    let kinds = [&OTHER_WARNINGS[..], &ELECTIONS, &COMPLAINTS].concat();
    let by_member = cluster.members.iter().map(|member| {
        let logged = count_requests(&member.log.marks(&SLOW_REQUESTS, span)) + count(&member.log.marks(&kinds, span));
        let increases = COUNTERS.iter().filter_map(|(metric, _)| member.metrics.increase(*metric, span));
        logged.max(increases.map(|change| change.value).sum::<f64>() as u64)
    });
    by_member.fold(0, u64::saturating_add)
}

/// Says so if the slow reads were small. A read that failed, or whose line was cut off, has no size.
pub(super) fn describe_waiting(cluster: &Cluster, span: Span) -> Option<String> {
    let largest = cluster.marks(&[EventKind::SlowRead], span).iter().map(|mark| mark.bytes).max()?;
    let has_work = cluster.marks(&[EventKind::RequestTrace], span).iter().any(|mark| mark.step == Some(Step::Values));
    ((1..LARGE_BYTES / 10).contains(&largest) && !has_work)
        .then(|| format!("Large reads: the largest logged response to a slow read was only {}.", bytes(largest as f64)))
}
