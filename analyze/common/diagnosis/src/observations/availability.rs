//! Members that were not running, restarts, and times without a stable leader.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::symptoms::{AFTERMATH_NS, REPORT_NS, RESTART_MAX_NS, is_forming};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::grouping::by_key;
use crate::input::marks::{Mark, REFUSALS, count};
use crate::span::{self, Span};
use crate::words::{counted, if_timed};

/// Kubernetes waits up to five minutes between two starts.
const LOOP_GAP_NS: i64 = 600 * SECOND;
const LOOP_STARTS: usize = 3;
const LEADER_CHANGES_MIN: u64 = 5;
const NEW_LEADER: [EventKind; 2] = [EventKind::LeaderElected, EventKind::BecameLeader];

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        find_lost_quorum(cluster, member, case);
    }
    for member in cluster.members.iter().filter(|member| !member.is_mixed()) {
        find_restart_loop(member, case);
        for (span, _) in span::group(absences(cluster, member), |span| *span, SECOND) {
            report_absence(cluster, member, span, case);
        }
    }
}

fn first(marks: Vec<&Mark>) -> Option<&Mark> {
    marks.into_iter().min_by_key(|mark| mark.span.start_ns)
}

/// Returns the first sign that a member ran after a time.
pub(super) fn find_return<'a>(cluster: &'a Cluster, member: &'a Member, time_ns: i64) -> Option<&'a Mark> {
    let mut signs = cluster.marks_about(member, &[EventKind::PeerConnected], Span::after(time_ns));
    signs.extend(member.log.marks(&[EventKind::Started, EventKind::Ready], Span::after(time_ns)));
    first(signs)
}

/// Returns the times in which a member's log, its metrics or its peers show that it was not running.
fn absences(cluster: &Cluster, member: &Member) -> Vec<Span> {
    let mut spans = member.restarts().into_iter().map(|(span, _)| span).collect_vec();
    for stop in member.log.all(&[EventKind::Stopping]) {
        let start = first(member.log.marks(&[EventKind::Started], Span::after(stop.span.end_ns)));
        spans.push(start.map_or(stop.span, |start| stop.span.hull(start.span)));
    }
    for (refused, _) in span::group(cluster.marks_about(member, &REFUSALS, Span::ALWAYS), |mark| mark.span, REPORT_NS) {
        let before = Span::new(refused.start_ns - REPORT_NS, refused.start_ns);
        let lost = cluster.marks_about(member, &[EventKind::PeerLost], before).into_iter().map(|mark| mark.span).max();
        // A probe's result is logged up to 5 s later.
        let back = find_return(cluster, member, (refused.end_ns - 5 * SECOND).max(lost.map_or(0, |lost| lost.end_ns)));
        // A member dials its peers before it listens.
        let start = Span::new(refused.end_ns - 2 * SECOND, lost.unwrap_or(refused).start_ns);
        let is_starting = start.length_ns() > 0 && !member.log.marks(&[EventKind::Started], start).is_empty();
        if back.is_none() || !is_starting && (lost.is_some() || !is_forming(cluster, refused)) {
            let back = back.map(|mark| mark.span).filter(|back| back.overlaps(refused.widened(REPORT_NS)));
            let start_ns = lost.unwrap_or(refused).start_ns;
            spans.push(Span::new(start_ns, back.unwrap_or(refused).end_ns.max(start_ns)));
        }
    }
    spans
}

/// Whether a member was added shortly before a span, and first started within it or soon after it.
fn is_joining(cluster: &Cluster, member: &Member, span: Span) -> bool {
    let added =
        cluster.marks_about(member, &[EventKind::PeerAdded], Span::new(span.start_ns - REPORT_NS, span.start_ns));
    added.into_iter().any(|added| {
        let since = added.span.hull(span);
        let is_new = !cluster.members[added.owner].is_in_transition(added.span.widened(AFTERMATH_NS))
            && cluster.marks_about(member, &[EventKind::PeerLost], since).is_empty();
        is_new
            && find_return(cluster, member, added.span.end_ns)
                .is_some_and(|back| back.span.overlaps(since.widened(REPORT_NS)))
    })
}

fn report_absence(cluster: &Cluster, member: &Member, span: Span, case: &mut Case) {
    let label = &member.label;
    let around = span.widened(AFTERMATH_NS);
    let is_removed = !cluster.marks_about(member, &[EventKind::PeerRemoved], span.widened(SECOND)).is_empty();
    if is_removed && span.length_ns() < REPORT_NS || is_joining(cluster, member, span) {
        return case.account_for_outage(span);
    }
    let stop = first(member.log.marks(&[EventKind::Stopping], around));
    let handover = first(cluster.marks_about(member, &[EventKind::Handover], around));
    let restart = member.restarts().into_iter().find(|(restart, _)| restart.contains(span.end_ns));
    let back =
        restart.map(|(_, location)| location).or(find_return(cluster, member, span.end_ns).map(|mark| mark.location));
    let refusals = cluster.marks_about(member, &REFUSALS, span);
    let is_orderly = stop.or(handover).is_some();
    let kept_running =
        member.log.covers(span) && member.log.marks(&[EventKind::Started], span.widened(SECOND)).is_empty();
    let is_restart = if back.is_some() {
        !kept_running && (span.length_ns() <= RESTART_MAX_NS || is_orderly && refusals.is_empty())
    } else {
        is_orderly && refusals.is_empty()
    };
    let cause = if is_restart { Cause::Restart } else { Cause::Failure(Failure::MemberDown) };
    let mut observation = Observation::new(Some(member.index), cause, Some(span), span.seconds());
    observation.set_likely(is_orderly || !is_restart && count(&refusals) > 1);
    observation.evidence.extend(stop.map(|mark| (format!("{label} received a shutdown signal"), mark.location)));
    observation.evidence.extend(handover.map(|mark| (format!("{label} handed over the leadership"), mark.location)));
    for (peer, marks) in by_key(refusals.iter().map(|mark| (mark.owner, *mark))) {
        let text = format!(
            "{} logged {} to {label}",
            cluster.members[peer].label,
            counted(count(&marks), "refused connection")
        );
        observation.evidence.push((text, marks[0].location));
    }
    observation.evidence.extend(back.map(|location| (format!("{label} was running again afterwards"), location)));
    observation.is_current = back.is_none();
    let away = if_timed(" for ", span);
    observation.headline = Some(match (is_restart, back.is_some()) {
        (true, true) if is_orderly => {
            format!("{label} was restarted gracefully{}", if_timed(", and was down for ", span))
        }
        (true, true) if !member.has_log() && restart.is_none() => {
            format!("{label} refused connections{away}, as in a restart")
        }
        (true, true) => format!("{label} restarted, and this input shows no graceful shutdown"),
        (true, false) => format!("{label} was shut down gracefully, and this input shows no later start"),
        (false, true) => format!("{label} was not running or not listening{away}"),
        (false, false) => {
            format!("{label} was not running or not listening, and this input does not show it coming back")
        }
    });
    if !is_orderly && member.log.covered.iter().all(|covered| covered.start_ns >= span.start_ns) {
        observation.first_step =
            Some(format!("Add the log of {label} from before that time (in Kubernetes, use kubectl logs --previous)."));
    }
    case.add_outage(observation);
}

fn find_restart_loop(member: &Member, case: &mut Case) {
    let logged = member.log.all(&[EventKind::Started]).into_iter().map(|mark| (mark.span, mark.location));
    let starts = logged.chain(member.restarts()).unique_by(|(span, _)| span.end_ns);
    for (span, starts) in span::group(starts, |(span, _)| *span, LOOP_GAP_NS) {
        let shutdowns = member.log.marks(&[EventKind::Stopping], span).len();
        // A failing liveness probe restarts a member in an orderly way.
        if starts.len() >= LOOP_STARTS + shutdowns.min(LOOP_STARTS) {
            let mut observation =
                Observation::new(Some(member.index), Cause::Failure(Failure::RestartLoop), Some(span), span.seconds());
            let text = format!(
                "{} started {} times{}, with {}",
                member.label,
                starts.len(),
                if_timed(" in ", span),
                counted(shutdowns, "logged shutdown")
            );
            observation.evidence.push((text, starts[1].1));
            observation.set_likely(true);
            case.add_outage(observation);
        }
    }
}

/// Finds elections that could not succeed, because half of the members or more were missing.
fn find_lost_quorum(cluster: &Cluster, member: &Member, case: &mut Case) {
    let kinds = [EventKind::PeerDown, EventKind::PeerRefused, EventKind::PeerUnhealthy, EventKind::PeerLost];
    for (span, elections) in span::group(member.log.all(&[EventKind::Election]), |mark| mark.span, 15 * SECOND) {
        let complaints = member.log.marks(&kinds, span.widened(AFTERMATH_NS)).into_iter();
        let missing = by_key(complaints.filter_map(|mark| Some((cluster.member_with_id(mark.peer?)?.index, mark))));
        let refusing = missing.values().filter(|marks| is_refusing(marks)).count();
        // Before 3.5, Raft's lines have whole seconds.
        let has_recovered = !member.log.marks(&NEW_LEADER, Span::after(span.end_ns - SECOND / 10)).is_empty();
        let has_running_peer =
            missing.keys().any(|peer| cluster.members[*peer].log.covers(Span::instant(span.end_ns - 2 * SECOND)));
        let are_down = 2 * refusing >= cluster.members.len() && count(&elections) >= 3;
        let is_lost = 2 * missing.len() >= cluster.members.len() && !has_running_peer && (are_down || !has_recovered);
        let is_stopping = !member.log.marks(&[EventKind::Stopping], span.widened(SECOND)).is_empty() && !are_down;
        if !is_lost || is_stopping || has_recovered && is_forming(cluster, span) {
            continue;
        }
        let lost =
            member.log.marks(&[EventKind::LeaderLost], Span::new(span.start_ns - AFTERMATH_NS, span.start_ns)).pop();
        let elected = first(member.log.marks(&NEW_LEADER, Span::new(span.end_ns, span.end_ns + AFTERMATH_NS)));
        let span = lost.into_iter().chain(elected).fold(span, |span, mark| span.hull(mark.span));
        let mut observation = Observation::new(None, Cause::Failure(Failure::QuorumLost), Some(span), span.seconds());
        let text = format!("{} had no leader, and started {}", member.label, counted(count(&elections), "election"));
        observation.evidence.push((text, elections[0].location));
        for (peer, marks) in &missing {
            let state = if is_refusing(marks) { "refused connections from" } else { "did not respond to" };
            observation
                .evidence
                .push((format!("{} {state} {}", cluster.members[*peer].label, member.label), marks[0].location));
        }
        observation.set_likely(are_down);
        observation.reporters.insert(member.index);
        let joining = missing.keys().map(|peer| &cluster.members[*peer]).find(|peer| is_joining(cluster, peer, span));
        if let Some(peer) = joining {
            observation.headline =
                Some(format!("{} joined the cluster, which had no leader until it had started", peer.label));
        } else if !are_down {
            observation.open.push(format!("Whether only {} was cut off, while the others had a leader.", member.label));
        }
        case.add_outage(observation);
    }
}

fn is_refusing(complaints: &[&Mark]) -> bool {
    complaints.iter().any(|mark| REFUSALS.contains(&mark.kind))
}

/// Reports many changes of leader that no other finding accounts for.
pub(super) fn find_leader_changes(cluster: &Cluster, case: &mut Case) {
    let episodes = cluster.members.iter().filter(|member| !member.is_mixed()).flat_map(|member| {
        let elected =
            member.log.all(&[EventKind::LeaderElected]).into_iter().dedup_by(|one, other| one.peer == other.peer);
        let unexplained = elected.filter(|mark| !case.is_attributed(mark.span.widened(AFTERMATH_NS)));
        span::group(unexplained, |mark| mark.span, LOOP_GAP_NS)
    });
    let worst = episodes.max_by_key(|(_, marks)| count(marks));
    if let Some((span, marks)) = worst.filter(|(_, marks)| count(marks) >= LEADER_CHANGES_MIN) {
        let mut observation =
            Observation::new(None, Cause::Failure(Failure::LeaderChanges), Some(span), span.seconds());
        let text = format!("{} saw {}", cluster.members[marks[0].owner].label, counted(count(&marks), "new leader"));
        observation.evidence.push((text, marks[0].location));
        observation.open.push("Why the leader kept changing.".to_owned());
        case.observations.push(observation);
    }
}
