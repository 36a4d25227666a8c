//! Episodes with symptoms that no cause accounts for.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation, Wanted};
use super::symptoms::{
    AFTERMATH_NS, COUNTERS, EPISODE_GAP_NS, count_requests, describe_waiting, is_forming, slow_requests,
    slow_requests_on, spans,
};
use super::syncs;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::grouping::by_key;
use crate::input::Location;
use crate::input::marks::{Mark, SLOW_REQUESTS, count, longest};
use crate::span::{self, Span};
use crate::words::{counted, of_total};

/// Requests are slightly slow below this time, if there are no more than so many in a log of at least this length.
const SLIGHT_NS: i64 = SECOND / 2;
const SLIGHT_PER_HOUR: f64 = 20.0;
const SLIGHT_LOG_MIN_S: f64 = 300.0;
/// A longer wait for the first leader is reported, since it may have been an outage.
const FIRST_WAIT_MAX_NS: i64 = 90 * SECOND;
/// Waits that are spent within the member, and not for others.
const LOCAL_WAITS: [EventKind; 2] = [EventKind::LateHeartbeat, EventKind::SlowApply];

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    let has_drift = case.has_failure(Failure::ClockDrift);
    let mut unexplained = Vec::new();
    for member in &cluster.members {
        let mut spans = spans(member, Span::ALWAYS);
        spans.retain(|span| !case.is_attributed(span.widened(AFTERMATH_NS)) && !is_wait_for_peers(cluster, *span));
        if let Some(start) = first_start(cluster, member) {
            spans.retain(|span| {
                !start.overlaps(*span) || find_mark(member, &[EventKind::RequestFailed], *span).is_none()
            });
        }
        spans.retain(|span| !has_drift || find_mark(member, &[EventKind::ClockDrift], *span).is_none());
        if !are_slight_delays(member, &spans) {
            unexplained.extend(spans);
        }
    }
    let episodes = span::group(unexplained, |span| *span, EPISODE_GAP_NS).into_iter();
    let by_member = by_key(episodes.map(|(span, symptoms)| (stalled_member(cluster, span), (symptoms.len(), span))));
    for (member, episodes) in by_member {
        // There can be very many, and only the worst is shown with its evidence.
        let Some(&(symptoms, worst)) = episodes.iter().max() else { continue };
        let mut observation = describe(cluster, member.map(|member| &cluster.members[member]), worst, symptoms);
        if episodes.len() > 1 {
            observation.limit_evidence_to_worst_episode(cluster);
        }
        observation.recurrences = episodes.into_iter().map(|(_, span)| span).collect();
        case.observations.push(observation);
    }
}

/// Whether a symptom is only that the cluster was still forming.
fn is_wait_for_peers(cluster: &Cluster, span: Span) -> bool {
    let until_later = Span::new(span.start_ns, span.start_ns + 2 * EPISODE_GAP_NS);
    let connected = cluster.marks(&[EventKind::PeerConnected], until_later);
    span.length_ns() == 0 && connected.iter().any(|mark| is_forming(cluster, span.hull(mark.span)))
}

/// Returns the time until a member first served clients, if that was soon after its own start or a peer's. Until then,
/// it fails to publish itself.
fn first_start(cluster: &Cluster, member: &Member) -> Option<Span> {
    let [started, ready] =
        [EventKind::Started, EventKind::Ready].map(|kind| Some(member.log.all(&[kind]).first()?.span));
    let (started, ready) = started.zip(ready).filter(|(started, ready)| started <= ready)?;
    let recent_starts = cluster.marks(&[EventKind::Started], Span::new(ready.end_ns - EPISODE_GAP_NS, ready.end_ns));
    Some(started.hull(ready)).filter(|wait| !recent_starts.is_empty() && wait.length_ns() < FIRST_WAIT_MAX_NS)
}

fn find_mark<'a>(member: &'a Member, kinds: &[EventKind], span: Span) -> Option<&'a Mark> {
    member.log.marks(kinds, span).into_iter().find(|mark| mark.span == span)
}

/// Whether a member's symptoms are only a few slightly slow requests in a long log.
fn are_slight_delays(member: &Member, symptoms: &[Span]) -> bool {
    let covered_s = member.log.covered_s();
    let kinds = [&SLOW_REQUESTS[..], &[EventKind::ReadIndexTrace]].concat();
    let slight = symptoms
        .iter()
        .map(|span| find_mark(member, &kinds, *span).filter(|mark| (1..SLIGHT_NS).contains(&mark.longest.length_ns())));
    let Some(slow) = slight.collect::<Option<Vec<_>>>() else { return false };
    covered_s >= SLIGHT_LOG_MIN_S
        && count_requests(&slow) as f64 <= SLIGHT_PER_HOUR * (covered_s / 3600.0).max(1.0)
        && span::group(slow, |mark| mark.span, EPISODE_GAP_NS)
            .iter()
            .all(|(_, burst)| count_requests(burst) as f64 <= SLIGHT_PER_HOUR)
}

/// Returns the only member that had several waits within itself.
fn stalled_member(cluster: &Cluster, span: Span) -> Option<usize> {
    let stalled = cluster.members.iter().filter(|member| count(&member.log.marks(&LOCAL_WAITS, span)) >= 5);
    stalled.exactly_one().ok().map(|member| member.index)
}

fn describe(cluster: &Cluster, stalled: Option<&Member>, span: Span, symptoms: usize) -> Observation {
    let mut observation =
        Observation::new(stalled.map(|member| member.index), Cause::Unknown, Some(span), symptoms as f64);
    for member in &cluster.members {
        observation.evidence.extend(slow_requests_on(member, span));
        observation.evidence.extend(other_symptoms(member, span));
        observation.against.extend(syncs::describe_normal(member, span));
    }
    observation.against.extend(describe_waiting(cluster, span));
    observation.wanted.extend([Wanted::Logs, Wanted::Metrics]);
    observation.open.push(match stalled {
        Some(member) => format!("Whether {} was held up by its disk or by a lack of CPU time.", member.label),
        None if cluster.members.len() == 1 && !cluster.may_have_unnamed_members()
            || slow_requests(cluster, span).is_empty() =>
        {
            "What caused these messages.".to_owned()
        }
        None => {
            "Which member was slow: healthy members also log slow requests while they wait for a slow one.".to_owned()
        }
    });
    let unmeasured = cluster.members.iter().filter(|member| member.metrics.samples(Metric::WalSync, span).is_none());
    let unmeasured = cluster.labels(unmeasured.map(|member| member.index));
    if !unmeasured.is_empty() {
        observation
            .open
            .push(format!("Whether the disk of {unmeasured} was slow: etcd logs only syncs of more than 1 s."));
    }
    observation
}

fn other_symptoms(member: &Member, span: Span) -> Vec<(String, Location)> {
    let mut evidence = Vec::new();
    let logged: [(&[EventKind], &str); 9] = [
        (&[EventKind::RequestFailed], "failed health check or internal request"),
        (&[EventKind::LateHeartbeat], "late heartbeat"),
        (&[EventKind::ReadIndexLate, EventKind::ReadIndexTrace], "slow ReadIndex response"),
        (&[EventKind::ClockDrift], "clock drift warning"),
        (&[EventKind::Snapshot], "snapshot message"),
        (&[EventKind::Election], "election attempt"),
        (&[EventKind::LeaderLost], "lost leader"),
        (&[EventKind::PeerDown], "refused peer connection"),
        (
            &[
                EventKind::PeerLost,
                EventKind::PeerUnhealthy,
                EventKind::PeerSilent,
                EventKind::MessageDropped,
                EventKind::PeerError,
            ],
            "peer failure",
        ),
    ];
    for (kinds, noun) in logged {
        let marks = member.log.marks(kinds, span);
        let total = of_total(count(&marks), kinds.iter().map(|kind| member.log.count(*kind)).sum());
        let text = format!("{} logged {}{total}", member.label, counted(count(&marks), noun));
        evidence.extend(longest(&marks).map(|mark| (text, mark.location)));
    }
    for (metric, noun) in &COUNTERS[1..] {
        let raised = member.metrics.increase(*metric, span).filter(|change| change.value > 0.0 && !member.has_log());
        evidence.extend(raised.map(|change| {
            (format!("{} counted {}", member.label, counted(change.value as u64, noun)), change.location)
        }));
    }
    for (metric, text) in [(Metric::Up, "did not respond to a scrape"), (Metric::HasLeader, "had no leader")] {
        let lost = within(member.metrics.values(metric), span).iter().find(|change| change.value == 0.0);
        evidence.extend(lost.map(|change| (format!("{} {text}", member.label), change.location)));
    }
    evidence.extend(
        within(&member.metrics.restarts, span)
            .first()
            .map(|restart| (format!("{} restarted", member.label), restart.location)),
    );
    evidence
}
