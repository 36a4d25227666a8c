//! Drops or corrects the observations that other evidence contradicts.

use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::recovery::find_leader;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::observations::{Cause, Confidence, Observation};
use crate::span::Span;

pub(super) fn resolve(cluster: &Cluster, mut observations: Vec<Observation>) -> Vec<Observation> {
    observations.retain(|observation| !has_started_anyway(cluster, observation));
    let is_corrupt =
        observations.iter().any(|observation| observation.cause == Cause::Failure(Failure::InconsistentData));
    for observation in &mut observations {
        let member = observation.member.map(|member| &cluster.members[member]);
        match (observation.cause, member) {
            (Cause::Failure(Failure::QuorumLost), _) => check_for_leader(cluster, observation),
            (Cause::Failure(Failure::ClusterIdMismatch), Some(member))
                if is_in_majority(cluster, member, observation) =>
            {
                blame_strangers(member, observation);
            }
            (Cause::Failure(Failure::ClockDrift), _) if has_failed_probes(cluster, observation) => {
                observation.set_likely(false);
                observation.open = vec!["Whether the clocks differ: while its probes fail, etcd repeats the last one's delay as a difference.".to_owned()];
            }
            // Its repair would disarm the alarm CORRUPT too.
            (Cause::Failure(failure @ Failure::QuotaReached), _) if is_corrupt => {
                observation.advice = Some(failure.advice().to_owned())
            }
            (Cause::Restart, Some(member))
                if observation.is_current
                    && observation.end_ns().is_some_and(|end_ns| member.has_logged_since(end_ns)) =>
            {
                observation.is_current = false;
                observation.headline = Some(format!(
                    "{} was shut down gracefully, and its later lines show that it ran again",
                    member.label
                ));
            }
            _ => {}
        }
    }
    observations
}

/// Whether a member only warned of something that can prevent a start, and then served clients.
fn has_started_anyway(cluster: &Cluster, observation: &Observation) -> bool {
    observation.is_warning
        && observation.member.zip(observation.end_ns()).is_some_and(|(member, end_ns)| {
            !cluster.members[member].log.marks(&[EventKind::Ready], Span::after(end_ns)).is_empty()
        })
}

fn has_failed_probes(cluster: &Cluster, observation: &Observation) -> bool {
    let mut cases =
        observation.reporters.iter().flat_map(|member| observation.spans().map(move |span| (*member, span)));
    cases.any(|(member, span)| {
        !cluster.members[member].log.marks(&[EventKind::PeerUnhealthy], span.widened(SECOND)).is_empty()
    })
}

/// A leader that another member knows at the same time rules out a lost quorum.
fn check_for_leader(cluster: &Cluster, observation: &mut Observation) {
    let mut others = cluster.members.iter().filter(|member| !observation.reporters.contains(&member.index));
    let is_current = observation.is_current || lasts_to_the_end(cluster, observation);
    let Some(witness) = others.find(|member| {
        let is_earlier =
            member.metrics.covered.zip(observation.span).is_some_and(|(seen, span)| seen.end_ns < span.start_ns);
        is_current && !is_earlier && cluster.knows_leader(member)
            || observation.span.is_some_and(|span| has_kept_leader(member, span))
    }) else {
        return;
    };
    let reporters = cluster.labels(observation.reporters.iter().copied());
    let subject = if reporters.is_empty() { "A member that a client used" } else { &reporters };
    observation.headline = Some(format!("{subject} had no leader, but {} had one", witness.label));
    observation.member = observation.reporters.first().copied().filter(|_| observation.reporters.len() == 1);
    observation.advice = Some("Check the connections to the other members' peer ports.".to_owned());
    observation.open.clear();
    if !observation.is_current && !observation.span.is_some_and(|span| has_kept_leader(witness, span)) {
        observation.open.push(format!(
            "Whether {} was seen at that time. If it was earlier or later, the quorum may have been lost.",
            witness.label
        ));
    }
    observation.is_isolation = true;
    observation.set_likely(false);
}

/// Whether the reporters were last seen without a leader, and nothing shows that their peers were down.
fn lasts_to_the_end(cluster: &Cluster, observation: &Observation) -> bool {
    let Some(end_ns) = observation.end_ns().filter(|_| observation.confidence == Confidence::Possible) else {
        return false;
    };
    !observation.reporters.is_empty()
        && observation.reporters.iter().map(|member| &cluster.members[*member]).all(|member| {
            let has_good_status = member.status().is_some() && !cluster.reports_no_leader(member);
            find_leader(member, end_ns).is_none() && !has_good_status && !cluster.knows_leader(member)
        })
}

/// Whether a member had a leader in several scrapes that cover a span, and in all of them.
fn has_kept_leader(member: &Member, span: Span) -> bool {
    let scrapes = within(member.metrics.values(Metric::HasLeader), span);
    scrapes.len() > 1 && scrapes.iter().all(|scrape| scrape.value > 0.0)
}

/// Whether a member shares its cluster id with a majority, or has worked with another member since the mismatch began.
fn is_in_majority(cluster: &Cluster, member: &Member, observation: &Observation) -> bool {
    let alike = cluster
        .members
        .iter()
        .filter(|other| other.cluster_id.is_some() && other.cluster_id == member.cluster_id)
        .count();
    let start_ns = observation.spans().map(|span| span.start_ns).min().unwrap_or(Span::ALWAYS.end_ns);
    let contacts = member.log.marks(&[EventKind::LeaderElected, EventKind::PeerConnected], Span::after(start_ns));
    let has_peer = contacts.iter().any(|mark| mark.peer != member.id);
    has_peer || alike > 1 && 2 * alike > cluster.members.len()
}

fn blame_strangers(member: &Member, observation: &mut Observation) {
    let label = &member.label;
    observation.member = None;
    observation.headline = Some(format!("Members of another cluster keep connecting to {label}, which rejects them"));
    observation.against.push(format!("A wrong cluster ID on {label}: it agrees with the majority of its cluster."));
    observation.advice = Some(format!(
        "Do not change {label}. The other cluster probably had a member at its address. Find the callers on its host (ss -tn \
         'sport = :2380'), and stop them or correct their member list."
    ));
    observation.set_likely(true);
}
