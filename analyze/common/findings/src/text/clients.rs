//! Says which members the clients of a run used.

use run_folder::Manifest;
use run_folder::spec::{Attachment, Effect};

use crate::observe::members::spares_target;

/// Returns the location of a run's clients relative to the members with the fault; empty where that is not known.
pub fn clients_in_words(manifest: &Manifest, slow_members: &[usize]) -> String {
    if !manifest.knows("spec.workload.attachment") {
        return String::new();
    }
    let members = manifest.cluster.members.len();
    // These faults have targets, but make none of them a slow member.
    let spares_targets = manifest.spec.fault.is_some()
        && manifest
            .spec
            .faults()
            .all(|fault| fault.effect == Effect::Null || fault.peer.is_some() || spares_target(fault.effect.kind()));
    let targets = if spares_targets { &[][..] } else { slow_members };
    let is_slow = |member: Option<usize>| member.is_some_and(|member| targets.contains(&member));
    let leader = manifest.leaders.start;
    let was_deposed = leader.zip(manifest.leaders.end).is_some_and(|(first, last)| first != last);
    let beside = |member: Option<usize>, name: &str| match member {
        _ if targets.is_empty() => format!("clients on {name}"),
        member if is_slow(member) && targets.len() >= members => format!("clients on {name} (all members are slow)"),
        member if is_slow(member) => format!("clients on the slow member ({name})"),
        _ => format!("clients on {name}, not the slow member"),
    };
    match &manifest.spec.workload.attachment {
        Attachment::RoundRobin if targets.is_empty() && manifest.cluster.unsampled_voters() > 0 => {
            "clients on the specified endpoints".to_owned()
        }
        Attachment::RoundRobin if targets.is_empty() => "clients on all members".to_owned(),
        Attachment::RoundRobin if targets.len() >= members => "clients on all members, all slow".to_owned(),
        Attachment::RoundRobin => "clients on all members, including the slow one".to_owned(),
        Attachment::Balanced => "clients balanced across the connected members".to_owned(),
        Attachment::Pinned => "each client pinned to one member".to_owned(),
        Attachment::Leader if was_deposed => beside(leader, "the former leader"),
        Attachment::Leader => beside(leader, "the leader"),
        Attachment::Follower => beside(manifest.follower_at_start(), "a follower"),
        Attachment::Target if spares_targets => "clients on the fault's target".to_owned(),
        Attachment::Target if targets.is_empty() => "clients on a follower".to_owned(),
        Attachment::Target if targets.len() >= members => "clients on one member (all members are slow)".to_owned(),
        Attachment::Target => "clients on the slow member".to_owned(),
        Attachment::HealthyFollower if targets.is_empty() => "clients on a follower".to_owned(),
        Attachment::HealthyFollower => "clients on a healthy follower".to_owned(),
        Attachment::Member(name) => {
            let member = manifest.cluster.members.iter().position(|member| member.name == *name);
            beside(member, name)
        }
    }
}
