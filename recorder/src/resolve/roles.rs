//! Checks the roles that a run gives its members. A running member that is named like a role takes precedence over it.

use recorder_system::error::{Error, OptionError, Result};
use run_folder::RunSpec;
use run_folder::spec::{Attachment, OnTimeout, Pacing, Target, WorkloadSpec};

use crate::cli::values::OTHER_FOLLOWER;

/// Fits the clients' members and the faults' targets. `running` is empty for a new cluster.
pub(super) fn fit(spec: &mut RunSpec, running: &[String]) -> Result<()> {
    fit_attachment(&mut spec.workload, spec.cluster.nodes, running)?;
    fit_other_follower(spec, running)
}

fn fit_attachment(workload: &mut WorkloadSpec, members: u8, running: &[String]) -> Result<()> {
    let name = workload.attachment.to_string();
    let error = match workload.attachment {
        Attachment::Follower | Attachment::Pinned if running.contains(&name) => {
            workload.attachment = Attachment::Member(name);
            return Ok(());
        }
        Attachment::Follower if members == 1 => {
            Error::new("there is only one member to connect to").hint("remove --attach")
        }
        Attachment::Pinned if workload.pacing == Pacing::Closed && workload.concurrency < members.into() => {
            Error::new(format!("each of the {members} members needs a client"))
                .hint(format!("use --concurrency {members} or more"))
        }
        Attachment::Pinned if workload.on_timeout.is_some_and(|timeout| timeout.then != OnTimeout::Retry) => {
            Error::new("these clients never use another member").hint("use --on-timeout retry, or another --attach")
        }
        _ => return Ok(()),
    };
    Err(OptionError::invalid("--attach", error).value(name).into())
}

fn fit_other_follower(spec: &mut RunSpec, running: &[String]) -> Result<()> {
    let first_target = spec.fault.as_ref().map(|fault| fault.target.clone());
    for fault in spec.fault.iter_mut().chain(&mut spec.also).filter(|fault| fault.target == Target::OtherFollower) {
        if let Some(name) = running.iter().find(|name| OTHER_FOLLOWER.contains(&name.as_str())) {
            fault.target = Target::Member(name.clone());
            continue;
        }
        let cause = match first_target {
            Some(Target::OtherFollower) => "other-follower avoids the target of the first fault, but there is none",
            Some(Target::All | Target::AllButLeader) => "the first fault leaves no other follower",
            _ if spec.cluster.nodes < 3 => "other-follower needs at least 3 members",
            _ => continue,
        };
        let option = if fault.effect.is_maintenance() { "--do" } else { "--also" };
        return Err(OptionError::invalid(option, cause).hint("use target=follower, or a member's name").into());
    }
    Ok(())
}
