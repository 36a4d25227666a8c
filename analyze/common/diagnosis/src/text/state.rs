//! Describes the state of each member at the end of the input.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::{EventKind, Level};
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::description::is_learner;
use crate::input::marks::REFUSALS;
use crate::span::Span;
use crate::words::{TimeFormat, counted};

const RUNNING: &str = "running when last seen";
const UNREACHABLE: &str = "unreachable from its peers";

/// Returns a line with the member's state, role, version, restarts and the time that the input covers.
pub(crate) fn describe(cluster: &Cluster, member: &Member) -> String {
    let coverage = describe_coverage(cluster, member);
    if member.is_mixed() {
        return format!("{}: {coverage}. Their lines cannot be told apart: pass one file per member.", member.label);
    }
    let state = last_state(cluster, member);
    let role = (state == RUNNING).then(|| last_role(cluster, member).unwrap_or("role unknown").to_owned());
    let version = member.settings.version.map(|version| format!("etcd {}", version.iter().join(".")));
    let shows_restarts = member.has_log() || !member.metrics.values(Metric::StartTime).is_empty();
    let restarts = shows_restarts.then(|| format!("{} seen", counted(member.restarts().len(), "restart")));
    let facts = [Some(state.to_owned()), role, version, restarts].into_iter().flatten().join(", ");
    format!("{}: {facts}; {coverage}.", member.label)
}

fn last_state(cluster: &Cluster, member: &Member) -> &'static str {
    if member.describe_silence().is_some() && !cluster.reports_no_leader(member) {
        return "not responding";
    }
    if member.is_listed_as_unstarted {
        return "never started";
    }
    let mut states = Vec::new();
    let by_peers: [(&[EventKind], &str); 4] = [
        (&[EventKind::PeerConnected], RUNNING),
        (&REFUSALS, "refusing connections"),
        (&[EventKind::PeerUnhealthy], UNREACHABLE),
        (&[EventKind::PeerRemoved], "removed"),
    ];
    let losses = cluster.marks_about(member, &[EventKind::PeerLost], Span::ALWAYS);
    let lost_ns = losses.iter().map(|mark| mark.span.end_ns).max().unwrap_or(0);
    for (kinds, state) in by_peers {
        // The result of a probe is logged up to 5 s later.
        states.extend(cluster.marks_about(member, kinds, Span::ALWAYS).iter().map(|mark| {
            let delay_ns = if state == RUNNING && mark.span.end_ns > lost_ns { 5 * SECOND } else { 0 };
            (mark.span.end_ns + delay_ns, state)
        }));
    }
    let started_ns = member.log.all(&[EventKind::Started]).last().map_or(0, |mark| mark.span.end_ns);
    let mut exits = cluster.problems.iter().filter(|tally| {
        let ends = tally.problem.level == Level::Fatal
            || matches!(tally.problem.failure(), Some(Failure::Crash | Failure::MemberRemoved));
        ends && tally.member() == Some(member.index)
    });
    let scraped = member.metrics.covered.map(|span| span.end_ns);
    let connected = cluster.marks_about(member, &[EventKind::PeerConnected], Span::ALWAYS);
    let alive_ns = connected.iter().map(|mark| mark.span.end_ns - SECOND).chain(scraped).fold(started_ns, i64::max);
    if exits.any(|exit| {
        exit.episodes.last().is_none_or(|span| span.end_ns >= alive_ns && !member.has_logged_since(span.end_ns))
    }) {
        return "exited with an error";
    }
    if member
        .log
        .marks(&[EventKind::Stopping], Span::after(alive_ns))
        .iter()
        .any(|stop| !member.has_logged_since(stop.span.end_ns))
    {
        return "shut down";
    }
    states.extend(member.log.covered.iter().map(|span| span.end_ns).chain(scraped).map(|time_ns| (time_ns, RUNNING)));
    states.extend((member.metrics.pages > 0 || !member.statuses.is_empty()).then_some((0, RUNNING)));
    // A probe also fails if the member that sends it is cut off.
    if member.status().is_some_and(|status| !status.has_error) {
        states.retain(|(_, state)| *state != UNREACHABLE);
    }
    states.into_iter().max().map_or("state unknown", |(_, state)| state)
}

fn last_role(cluster: &Cluster, member: &Member) -> Option<&'static str> {
    if is_learner(member) {
        return Some("learner");
    }
    if cluster.reports_no_leader(member)
        || member.metrics.last_value(Metric::HasLeader).is_some_and(|(value, _)| value == 0.0)
    {
        return Some("no leader");
    }
    let measured = member.metrics.last_value(Metric::IsLeader).map(|(value, _)| value > 0.0);
    let stated = member.statuses.iter().find_map(|status| status.is_leader);
    let logged = cluster.logged_leader(Span::ALWAYS.end_ns).map(|leader| leader == member.index);
    let elected =
        member.log.all(&[EventKind::LeaderElected, EventKind::BecameLeader]).iter().map(|mark| mark.span.end_ns).max();
    if measured.or(stated).is_none()
        && member.log.all(&[EventKind::Election]).last().map(|mark| mark.span.end_ns) > elected
    {
        return Some("no leader");
    }
    Some(if measured.or(stated).or(logged)? { "leader" } else { "follower" })
}

fn describe_coverage(cluster: &Cluster, member: &Member) -> String {
    let format = TimeFormat::new(&cluster.clocks);
    let log = match member.log.covered.iter().copied().filter(|span| span.is_dated()).reduce(Span::hull) {
        Some(span) => format!("log of {}", format.span(span)),
        None if member.has_log() => "log without timestamps".to_owned(),
        None => "no log".to_owned(),
    };
    let metrics = match (member.metrics.covered, member.metrics.pages) {
        (_, 0) => "no metrics".to_owned(),
        (Some(span), pages) => format!("{} of {}", counted(pages, "scrape"), format.span(span)),
        (None, pages) => counted(pages, "metrics page"),
    };
    format!("{log}; {metrics}")
}
