//! States the findings of a run, of the repeats of a label, and of a sweep.
//!
//! Nothing is measured here: [`findings`] judges and words what [`super::observed`] collects from the other tables.

mod columns;
mod conclusion;
mod rows;
mod sweep;

use run_folder::Manifest;
use run_folder::spec::{Attachment, Effect};

pub use rows::{Verdict, VerdictRow, by_repeats, frame};
pub use sweep::{SweepVerdictRow, by_sweep};

/// Returns the location of a run's clients relative to the members with the fault; empty where that is not known.
pub fn clients_in_words(manifest: &Manifest) -> String {
    if !manifest.knows("spec.workload.attachment") {
        return String::new();
    }
    let members = manifest.cluster.members.len();
    // A null fault and a fault on single links have targets, but make none of them a slow member.
    let spares_targets = manifest.spec.fault.is_some()
        && manifest.spec.faults().all(|fault| fault.effect == Effect::Null || fault.peer.is_some());
    let targets = if spares_targets { &[][..] } else { &manifest.fault_targets };
    let is_slow = |member: Option<usize>| member.is_some_and(|member| targets.contains(&member));
    let leader = manifest.leaders.start;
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
        Attachment::Leader => beside(leader, "the leader"),
        Attachment::Follower => beside(manifest.follower_at_start(), "a follower"),
        Attachment::Target if spares_targets => "clients on the fault's target".to_owned(),
        Attachment::Target if targets.is_empty() => "clients on a follower".to_owned(),
        Attachment::Target if targets.len() >= members => "clients on one member (all members are slow)".to_owned(),
        Attachment::Target => "clients on the slow member".to_owned(),
        Attachment::HealthyFollower => match targets.is_empty() {
            true => "clients on a follower".to_owned(),
            false => "clients on a healthy follower".to_owned(),
        },
        Attachment::Member(name) => {
            let member = manifest.cluster.members.iter().position(|member| member.name == *name);
            beside(member, name)
        }
    }
}
