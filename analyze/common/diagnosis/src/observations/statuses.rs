//! Compares the numbers in etcdctl's output with each other.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation, Wanted};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::grouping::by_key;
use crate::input::{Location, Status};
use crate::words::{bytes, counted, duration};

/// etcd rejects requests when it has this many entries left to apply. etcdctl asks one member after the other, so smaller
/// differences between members can be chance.
const LAG_MIN: u64 = 5000;
/// In a young cluster, a member that has less than half of the entries lags from this number on.
const YOUNG_LAG_MIN: u64 = 100;
/// Restarts and upgrades do not add up to this term in years.
const TERM_MAX: u64 = 1000;
/// Databases with the same data differ by less, unless only some have been defragmented.
const SIZE_GAP_BYTES_MIN: f64 = 100e6;
const SIZE_GAP_SHARE_MIN: f64 = 0.25;
/// A health check includes connecting, and still takes far less.
const SLOW_CHECK_NS: i64 = SECOND / 2;

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    let statuses = cluster.members.iter().filter_map(|member| Some((member, member.status()?))).collect_vec();
    // Different files can be from different times.
    for statuses in
        by_key(statuses.into_iter().map(|(member, status)| (status.location.file, (member, status)))).values()
    {
        compare_terms(statuses, case);
        compare_indices(statuses, case);
        compare_sizes(statuses, case);
    }
    for member in &cluster.members {
        find_incomplete_member(member, case);
        if let Some((took_ns, location)) = member
            .statuses
            .iter()
            .filter_map(|status| Some((status.took_ns?, status.location)))
            .max_by_key(|(took_ns, _)| *took_ns)
            && took_ns >= SLOW_CHECK_NS
        {
            let text = format!("The health check of {} took {}", member.label, duration(took_ns as f64 / 1e9));
            add_unknown(case, None, "Cannot tell why a health check was slow".to_owned(), (text, location));
        }
    }
    find_duplicate_members(cluster, case);
}

fn add_unknown(
    case: &mut Case,
    member: Option<usize>,
    headline: String,
    evidence: (String, Location),
) -> &mut Observation {
    let mut observation = Observation::new(member, Cause::Unknown, None, 1.0);
    observation.headline = Some(headline);
    observation.evidence.push(evidence);
    observation.wanted.extend([Wanted::Logs, Wanted::Metrics]);
    observation.is_fallback = true;
    case.observations.push_mut(observation)
}

/// Describes a member's role and its place in Raft's log.
pub(super) fn describe(member: &Member, status: &Status) -> (String, Location) {
    let role = if status.is_leader == Some(true) {
        "the leader"
    } else if status.is_learner {
        "a learner"
    } else {
        "not the leader"
    };
    let numbers = [("term", status.term), ("index", status.index), ("revision", status.revision)];
    let numbers = numbers.into_iter().filter_map(|(name, number)| Some(format!(", {name} {}", number?))).join("");
    (format!("{} responded as {role}{numbers}", member.label), status.location)
}

fn compare_terms(statuses: &[(&Member, &Status)], case: &mut Case) {
    let leader_terms = statuses
        .iter()
        .filter(|(_, status)| status.is_leader == Some(true))
        .map(|(_, status)| status.term)
        .collect_vec();
    let terms =
        statuses.iter().filter(|(_, status)| !status.has_error).filter_map(|(_, status)| status.term).collect_vec();
    let (failure, headline, open) = if !leader_terms.iter().all_unique() {
        // Raft has one leader in a term.
        (
            Failure::ClusterIdMismatch,
            "Several endpoints lead in the same term, so they belong to different clusters",
            "Whether they were meant to be one cluster.",
        )
    } else if leader_terms.len() > 1 {
        (
            Failure::LeaderChanges,
            "Several members say that they lead, in different terms",
            "Whether the leader changed while etcdctl was running, or these are separate clusters.",
        )
    } else if !terms.iter().all_equal() {
        (
            Failure::LeaderChanges,
            "The members are in different terms",
            "Whether there was an election while etcdctl was running, or a member is cut off.",
        )
    } else {
        if let Some((member, status)) = statuses.first().filter(|(_, status)| status.term >= Some(TERM_MAX)) {
            let headline = format!(
                "Cannot tell when the cluster had its {} terms, each of which began with an election",
                status.term.unwrap_or_default()
            );
            add_unknown(case, None, headline, describe(member, status));
        }
        return;
    };
    for (member, status) in statuses {
        let observation = case.add_state(failure, None, describe(member, status));
        if observation.evidence.len() == 1 {
            observation.headline = Some(headline.to_owned());
            observation.open.push(open.to_owned());
            observation.wanted.insert(Wanted::Logs);
        }
    }
}

fn compare_indices(statuses: &[(&Member, &Status)], case: &mut Case) {
    if statuses.iter().filter(|(_, status)| status.is_leader == Some(true)).count() > 1 {
        return;
    }
    let Some(highest) = statuses.iter().filter_map(|(_, status)| status.index).max() else { return };
    for (member, status) in statuses {
        let Some(applied) = status.applied_index.or(status.index) else { continue };
        let lag = highest.saturating_sub(applied);
        if lag >= LAG_MIN || lag >= YOUNG_LAG_MIN.max(applied) {
            let evidence = (format!("{} has applied {applied} of {highest} entries", member.label), status.location);
            if status.is_learner {
                case.add_state(Failure::StuckLearner, Some(member.index), evidence);
            } else {
                add_unknown(
                    case,
                    Some(member.index),
                    format!("Cannot tell why {} lags behind", member.label),
                    evidence,
                );
            }
        }
    }
    // The revision and the index are read one after the other, so they fit only in an idle cluster.
    let is_idle = statuses.iter().all(|(_, status)| status.applied_index == Some(highest));
    if is_idle && !statuses.iter().filter_map(|(_, status)| status.revision).all_equal() {
        for (member, status) in statuses {
            case.add_state(Failure::InconsistentData, None, describe(member, status));
        }
    }
}

fn compare_sizes(statuses: &[(&Member, &Status)], case: &mut Case) {
    let sizes = statuses
        .iter()
        .filter_map(|(member, status)| Some((status.used_bytes.or(status.file_bytes)?, member, status.location)));
    let Some(((smallest, one, location), (largest, other, _))) =
        sizes.minmax_by(|a, b| a.0.total_cmp(&b.0)).into_option()
    else {
        return;
    };
    if largest - smallest >= SIZE_GAP_BYTES_MIN.max(SIZE_GAP_SHARE_MIN * largest) {
        let text = format!(
            "The database of {} is {}, and the database of {} is {}",
            one.label,
            bytes(smallest),
            other.label,
            bytes(largest)
        );
        let headline = "Cannot tell whether the databases differ in their data, or only in their free space".to_owned();
        add_unknown(case, None, headline, (text, location)).advice =
            Some(Failure::InconsistentData.advice().to_owned());
    }
}

/// Finds a member that has been added, and has no vote yet or has never started.
fn find_incomplete_member(member: &Member, case: &mut Case) {
    let learner_status = member.status().filter(|status| status.is_learner).map(|status| status.location);
    let Some(location) = member.listed_at.or(learner_status) else { return };
    if member.is_listed_as_learner || learner_status.is_some() {
        let state = if member.is_listed_as_unstarted { "has never started" } else { "has no vote" };
        let text = format!("{} is a learner, and {state}", member.label);
        case.add_state(Failure::StuckLearner, Some(member.index), (text, location)).open =
            vec!["Whether it is still catching up, or is meant to stay a learner.".to_owned()];
    } else if member.is_listed_as_unstarted {
        let text = format!("{} was added, and has never started. It counts towards the quorum", member.label);
        case.add_state(Failure::MemberDown, Some(member.index), (text, location));
    }
}

/// Finds names that a member list has several times. Left-over members count towards the quorum.
fn find_duplicate_members(cluster: &Cluster, case: &mut Case) {
    let listed = cluster
        .members
        .iter()
        .filter_map(|member| Some(((member.name.as_ref()?, member.listed_at?.file), member.listed_at?)));
    for ((name, _), locations) in by_key(listed).into_iter().filter(|(_, locations)| locations.len() > 1) {
        let text = format!("The member list has {} named {name}", counted(locations.len(), "member"));
        case.add_state(Failure::MembershipMismatch, None, (text, locations[0])).advice = Some(
            "Compare the ids with etcdctl endpoint status --cluster. Members that no longer exist count towards the quorum.".to_owned(),
        );
    }
}
