//! Refuses what needs more members than a cluster has.

use recorder_system::error::{Error, OptionError, Result};
use run_folder::spec::{Attachment, Effect, FaultSpec, Maintenance, Peer, RunSpec, Scope, Target};

/// Refuses a fault that needs a second member.
pub(crate) fn check_partners(fault: &FaultSpec, members: u8) -> Result<()> {
    let what = match (&fault.target, &fault.peer, fault.scope) {
        _ if members > 1 => return Ok(()),
        (Target::Follower | Target::AllButLeader, ..) => "a fault on a follower",
        (_, Some(_), _) | (.., Scope::Peers) => "a fault between members",
        _ => return Ok(()),
    };
    let options = if fault.effect.is_maintenance() {
        "target=leader"
    } else if fault.scope == Scope::Clients || !fault.effect.is_on_packets() {
        "--target leader"
    } else {
        "--target leader and --scope all"
    };
    Err(Error::usage(format!("{what} requires at least 2 members, but the cluster has only one"))
        .hint(format!("use {options}")))
}

/// Checks a run on a new cluster, all of whose members are known.
pub(crate) fn check(spec: &RunSpec) -> Result<()> {
    let members = spec.cluster.nodes;
    let too_few = format!("use --nodes {} or more", members + 1);
    for fault in spec.faults() {
        let is_in_member = spec.workload.client_at.is_in_member();
        let (option, cause) = match (members, fault.effect) {
            (1, Effect::Maintain { task: Maintenance::MoveLeader }) => {
                ("--do", "cannot move leadership in a single-member cluster")
            }
            (1, Effect::Maintain { task: Maintenance::Replace }) => {
                ("--do", "cannot replace the only member, because its data would be lost")
            }
            (1, effect) if effect.is_on_packets() && is_in_member => (
                "--client-at",
                "a network fault would have no effect, because the clients share the only member's network \
                     namespace",
            ),
            (2, _) if fault.peer == Some(Peer::OtherFollower) => {
                ("--peer", "a two-member cluster has only one follower")
            }
            _ => {
                check_partners(fault, members)?;
                continue;
            }
        };
        return Err(OptionError::invalid(option, cause).hint(too_few).into());
    }
    // Without a fault, the clients avoid the default target too.
    let hits_follower = spec.fault.is_none() || spec.faults().any(|fault| fault.target != Target::Leader);
    if spec.workload.attachment == Attachment::HealthyFollower && (members == 1 || members == 2 && hits_follower) {
        let cause = if members == 1 {
            "a single-member cluster has no follower"
        } else {
            "the only follower is the fault target"
        };
        return Err(OptionError::invalid("--attach", cause)
            .value(Attachment::HealthyFollower)
            .hint("use a member name with --attach, or use --nodes 3")
            .into());
    }
    Ok(())
}
