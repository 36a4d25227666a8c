//! Members that their peers could not reach. One that kept running meanwhile was cut off; one that fell silent was paused.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::{symptoms, syncs, totals};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::grouping::by_key;
use crate::input::marks::{COMPLAINTS, Mark, REFUSALS, count, longest};
use crate::span::{self, Span};
use crate::words::{counted, duration, if_timed};

/// Failing probes are logged every 5 s.
const GAP_NS: i64 = 15 * SECOND;
/// A stream times out after 5 s without a message, and an idle one has a message every 1.7 s.
const SILENCE_NS: i64 = 3 * SECOND;
/// One or two are a normal election.
const ELECTIONS_MIN: u64 = 3;
const MARGIN_NS: i64 = SECOND / 5;
/// A member comes and goes if it is lost so many times, with no more than this time between two.
const FLAPS_MIN: usize = 3;
const FLAP_GAP_NS: i64 = 600 * SECOND;

/// A member's message about a peer.
#[derive(Clone, Copy)]
struct Complaint<'a> {
    mark: &'a Mark,
    about: usize,
}

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    let marks = cluster.members.iter().flat_map(|member| member.log.all(&COMPLAINTS));
    let complaints =
        marks.filter_map(|mark| Some(Complaint { mark, about: cluster.member_with_id(mark.peer?)?.index }));
    for (span, complaints) in span::group(complaints, |complaint| complaint.mark.span, GAP_NS) {
        let Some(member) = common_member(cluster, &complaints, span).map(|member| &cluster.members[member]) else {
            continue;
        };
        let is_down = complaints.iter().any(|complaint| complaint.mark.kind == EventKind::PeerDown)
            || cluster.members.iter().any(|member| symptoms::is_starting(member, span))
            || !within(&member.metrics.restarts, span).is_empty();
        // A stream also ends when its member shuts down, and the first probes after a start fail.
        let has_timed_out = complaints.iter().any(|complaint| match complaint.mark.kind {
            EventKind::PeerLost => false,
            EventKind::PeerUnhealthy => span.length_ns() >= SILENCE_NS,
            _ => true,
        });
        if !is_down && has_timed_out && !case.explains_all(span) && !case.has_outage(span) {
            let observation = judge(cluster, member, span, &complaints);
            case.explain(Some(member.index), observation.span.unwrap_or(span).widened(GAP_NS));
            case.add(observation);
        }
    }
}

/// Returns the member that all complaints are about or from.
fn common_member(cluster: &Cluster, complaints: &[Complaint<'_>], span: Span) -> Option<usize> {
    let first = complaints.first()?;
    let common = [first.about, first.mark.owner].into_iter().filter(|member| {
        complaints.iter().all(|complaint| complaint.about == *member || complaint.mark.owner == *member)
    });
    let common = common.collect_vec();
    if let [member] = common[..] {
        return Some(member);
    }
    // Both ends of a single link are common. One that has trouble of its own is at fault, else the one that is complained of.
    let troubled = common.into_iter().filter(|member| {
        let member = &cluster.members[*member];
        count(&member.log.marks(&[EventKind::Election], span.widened(GAP_NS))) >= ELECTIONS_MIN
            || long_stall(member, span).is_some()
    });
    let is_one_sided = complaints.iter().all(|complaint| complaint.about == first.about);
    troubled.exactly_one().ok().or(is_one_sided.then_some(first.about))
}

/// Returns the longest wait within a member around a span, if it had several and one was long.
fn long_stall(member: &Member, span: Span) -> Option<&Mark> {
    let stalls = member.log.marks(&[EventKind::SlowApply, EventKind::SlowSync], span.widened(GAP_NS));
    longest(&stalls).filter(|stall| count(&stalls) >= 3 && stall.longest.length_ns() >= SECOND)
}

fn judge(cluster: &Cluster, member: &Member, span: Span, complaints: &[Complaint<'_>]) -> Observation {
    let reconnected = cluster.marks(&[EventKind::PeerConnected], Span::new(span.end_ns, span.end_ns + GAP_NS));
    let end_ns = reconnected.iter().map(|mark| mark.span.end_ns).min().unwrap_or(span.end_ns);
    let episode = Span::new(span.start_ns, end_ns);
    let is_lost_for_good =
        cluster.marks(&[EventKind::PeerConnected], Span::new(span.start_ns, span.end_ns + GAP_NS)).is_empty();
    let mut observation = Observation::new(Some(member.index), Cause::Network, Some(episode), episode.seconds() + 5.0);
    let by_link = by_key(complaints.iter().map(|complaint| ((complaint.mark.owner, complaint.about), complaint.mark)));
    for ((owner, about), marks) in &by_link {
        let text = format!(
            "{} could not reach {}: {}",
            cluster.members[*owner].label,
            cluster.members[*about].label,
            describe(marks)
        );
        observation.evidence.push((text, marks[0].location));
    }
    observation.evidence.extend(totals::describe_lost_contact(cluster, member));
    let witnesses = by_link.keys().filter(|(_, about)| *about == member.index).count();
    let silence = Span::new(span.start_ns - SILENCE_NS, span.start_ns - MARGIN_NS);
    let gaps = member.log.marks(&[EventKind::LateHeartbeat], silence);
    let is_leaderless = within(member.metrics.values(Metric::HasLeader), span).iter().any(|change| change.value == 0.0);
    // With a long election timeout, the first election comes after the silence. A paused member starts one at most.
    let elections = member.log.marks(&[EventKind::Election], silence.hull(span));
    let repeated_election = elections
        .first()
        .copied()
        .filter(|first| elections.iter().any(|later| later.span.end_ns - first.span.end_ns >= SILENCE_NS));
    if let Some(stall) = long_stall(member, span) {
        observation.cause = Cause::CpuOrPause;
        observation.evidence.push((
            format!("{} took up to {} to apply or sync a write", member.label, duration(stall.longest.seconds())),
            stall.location,
        ));
        observation.against.push(
            "The network or the disk alone: neither explains both slow local writes and lost connections.".to_owned(),
        );
    } else if let Some(line) = member.log.line_within(silence).or(repeated_election) {
        let place = format!("{}:{}", cluster.path(line.location), line.location.line);
        observation
            .against
            .push(format!("A pause: {} kept logging while it was out of contact ({place}).", member.label));
        observation.set_likely(witnesses > 1 && count(&elections) >= ELECTIONS_MIN);
    } else if member.log.line_within(Span::new(silence.end_ns, span.end_ns + 2 * GAP_NS)).is_some() {
        observation.cause = Cause::CpuOrPause;
        observation.against.push(format!(
            "The network: a member that is cut off starts elections, but {} logged nothing.",
            member.label
        ));
        if let Some(gap) = longest(&gaps).filter(|gap| gap.longest.length_ns() > 0) {
            observation.evidence.push((
                format!("{} sent no heartbeat for {}", member.label, duration(gap.longest.seconds())),
                gap.location,
            ));
        }
        let is_silent = member.log.covers(silence) || !gaps.is_empty();
        // An election can take twice its timeout to begin.
        let had_time = member.settings.election_ns.is_none_or(|timeout_ns| timeout_ns < SILENCE_NS)
            && member.log.marks(&[EventKind::Election], Span::new(span.start_ns, end_ns - SILENCE_NS)).is_empty();
        observation.set_likely(witnesses > 1 && is_silent && (had_time || !gaps.is_empty()));
        if !is_silent {
            observation.open.push(format!(
                "Whether {} really logged nothing while it was unreachable: its log does not cover all of that \
                     time.",
                member.label
            ));
        }
    } else if is_leaderless {
        observation.against.push(format!(
            "A pause: {} still served its metrics while its peers could not reach it, and reported no leader.",
            member.label
        ));
    } else {
        if complaints.iter().all(|complaint| complaint.mark.kind == EventKind::PeerSilent) {
            observation.cause = Cause::Unknown;
        } else if is_lost_for_good {
            observation.cause = Cause::Failure(Failure::MemberUnreachable);
        }
        observation.open.push(format!(
            "Whether {} was down, frozen or cut off. These look alike to its peers, and its own log would tell them apart.",
            member.label
        ));
        observation.first_step = Some(format!("Add the log of {} from that time.", member.label));
    }
    if is_lost_for_good && observation.cause != Cause::CpuOrPause {
        observation
            .open
            .push(format!("Whether {} now has another address than the one in `etcdctl member list`.", member.label));
    }
    observation
}

fn describe(marks: &[&Mark]) -> String {
    let nouns = [
        (EventKind::PeerLost, "lost connection"),
        (EventKind::PeerUnhealthy, "failed probe"),
        (EventKind::PeerSilent, "failed request"),
        (EventKind::MessageDropped, "dropped message"),
    ];
    let counts = nouns
        .map(|(kind, noun)| (marks.iter().filter(|mark| mark.kind == kind).map(|mark| mark.count).sum::<u64>(), noun));
    counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(count, noun)).join(", ")
}

/// Finds members whose connections broke again and again, each time too briefly for a probe to fail.
pub(super) fn find_flapping(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        let losses =
            span::group(cluster.marks_about(member, &[EventKind::PeerLost], Span::ALWAYS), |mark| mark.span, GAP_NS);
        let unexplained = losses.into_iter().filter(|(span, _)| {
            let around = span.widened(GAP_NS);
            // If others were lost too, the fault may be the reporter's.
            let is_alone = cluster
                .marks(&COMPLAINTS, around)
                .iter()
                .all(|mark| mark.peer == member.id || mark.owner == member.index);
            is_alone
                && !case.is_attributed(around)
                && cluster.marks_about(member, &REFUSALS, around).is_empty()
                && !cluster.members.iter().any(|any| symptoms::is_starting(any, *span))
        });
        for (span, losses) in span::group(unexplained.collect_vec(), |(span, _)| *span, FLAP_GAP_NS) {
            if losses.len() < FLAPS_MIN {
                continue;
            }
            let leads = losses.iter().filter(|(loss, _)| {
                !cluster.marks_about(member, &[EventKind::LeaderLost], loss.widened(GAP_NS)).is_empty()
            });
            let role = if leads.count() == losses.len() { ", and was the leader each time" } else { "" };
            let mut observation = Observation::new(Some(member.index), Cause::Network, Some(span), span.seconds());
            let text =
                format!("{} became unreachable {} times{}{role}", member.label, losses.len(), if_timed(" in ", span));
            observation.evidence.push((text, losses[0].1[0].location));
            observation.open.push(format!(
                "Whether {} was frozen or restarted instead. Its own log would show that.",
                member.label
            ));
            observation.first_step =
                (!member.has_log()).then(|| format!("Add the log of {} from that time.", member.label));
            case.add(observation);
        }
    }
}

/// Finds members that were running without a leader, for all that is known while the others had one.
pub(super) fn find_leaderless(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        for (span, elections) in span::group(member.log.all(&[EventKind::Election]), |mark| mark.span, GAP_NS) {
            let elsewhere: u64 =
                cluster.others(member).map(|other| count(&other.log.marks(&[EventKind::Election], span))).sum();
            let is_alone = count(&elections) >= ELECTIONS_MIN * (elsewhere + 1) && !symptoms::is_starting(member, span);
            if is_alone
                && !case.is_attributed(span)
                && cluster.marks(&[EventKind::PeerDown], span.widened(GAP_NS)).is_empty()
            {
                let mut observation = Observation::new(Some(member.index), Cause::Network, Some(span), span.seconds());
                observation.evidence.push((
                    format!(
                        "{} lost contact with the leader, and started {}",
                        member.label,
                        counted(count(&elections), "election")
                    ),
                    elections[0].location,
                ));
                observation.against.push("A pause: the member started elections, so it was running.".to_owned());
                observation.open.push("Whether the other members had a leader meanwhile.".to_owned());
                case.add(observation);
            }
        }
        let lost = member.metrics.values(Metric::HasLeader).iter().filter(|change| change.value == 0.0);
        for (span, scrapes) in span::group(lost, |change| change.span, symptoms::EPISODE_GAP_NS) {
            let around = span.widened(GAP_NS);
            let others = cluster
                .others(member)
                .flat_map(|other| within(other.metrics.values(Metric::HasLeader), around))
                .collect_vec();
            let has_leader = others.len() > 1 && others.iter().all(|change| change.value > 0.0);
            let is_running =
                syncs::describe_normal(member, around).filter(|_| within(&member.metrics.restarts, around).is_empty());
            if let Some(normal) = is_running.filter(|_| has_leader && !case.is_attributed(around)) {
                let mut observation =
                    Observation::new(Some(member.index), Cause::Network, Some(span), span.seconds() + 5.0);
                let text = format!(
                    "{} had no leader in {}, while the others had one",
                    member.label,
                    counted(scrapes.len(), "scrape")
                );
                observation.evidence.push((text, scrapes[0].location));
                observation.against.push(normal);
                observation.open.push(
                    "Whether the whole cluster briefly had no leader, between two scrapes of the other members."
                        .to_owned(),
                );
                case.add(observation);
            }
        }
    }
}
