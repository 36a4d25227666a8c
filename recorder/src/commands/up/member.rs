//! `recorder kill`, `restart`, `pause` and `resume`: actions on single members of the running cluster.

use std::time::{Duration, Instant};

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster;
use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow};
use recorder_cluster::etcd::action::{Condition, MemberAction};
use recorder_faults::docker::Engine;
use recorder_faults::faults::target;
use recorder_system::error::{Error, Result};
use run_folder::shell::quoted;
use run_folder::spec::Backend;

use super::{nothing_up, sandbox};
use crate::cli::ClusterKind;
use crate::cli::up::MemberCommand;
use crate::commands::block_on;
use crate::resolve::Purpose;
use crate::ui::terminal;

/// Time limit for a started member to answer and to know a leader.
const BACK_TIMEOUT: Duration = Duration::from_secs(30);
const BACK_POLL: Duration = Duration::from_millis(50);
/// After this time, an ended member counts as failed. Before that, another command may be restarting it.
const ENDED_FOR_GOOD: Duration = Duration::from_millis(500);

/// Executes a command, and returns the exit code.
pub(crate) fn execute(action: MemberAction, typed: &MemberCommand, credentials: &Credentials) -> Result<u8> {
    let (member, cluster) = act(&typed.cluster, action, &typed.member, credentials)?;
    let mut argument = quoted(&member);
    if typed.cluster.is_docker() {
        argument += &format!(" --cluster docker:{argument}");
    }
    match action {
        MemberAction::Kill => terminal::line(format_args!(
            "killed {member}; monitor the cluster with `recorder status --watch`, or restart the member with \
             `recorder restart {argument}`"
        )),
        MemberAction::Pause => {
            terminal::line(format_args!("paused {member}; resume it with `recorder resume {argument}`"));
        }
        MemberAction::Resume => terminal::line(format_args!("resumed {member}")),
        MemberAction::Restart => {
            let started = Instant::now();
            let row = wait_until_back(&cluster, &member, credentials)?;
            let (role, took_s) = (row.role, started.elapsed().as_secs_f64());
            let lag = row.raft_lag.map_or_else(String::new, |lag| format!(", {lag} entries behind the leader"));
            terminal::line(format_args!("{member} rejoined after {took_s:.1} s as {role}{lag}"));
            if let Some(problem) = &row.problem {
                terminal::line(format_args!("{member}: {problem}"));
            }
        }
    }
    Ok(0)
}

/// Performs an action on a member, given by name or as `leader` or `follower`, and returns its name and its cluster's
/// backend. Does not wait until a started member is ready. Containers that other programs use are refused, unless they
/// were asked for.
pub(in crate::commands) fn act(
    typed: &ClusterKind,
    action: MemberAction,
    member: &str,
    credentials: &Credentials,
) -> Result<(String, ClusterKind)> {
    let status = match (typed, action) {
        // Resuming only ends a fault. `recorder test` calls this next to other threads, for a cluster that it has chosen.
        (ClusterKind::Sandbox | ClusterKind::Docker(_), _) | (_, MemberAction::Resume) => {
            super::status(typed, credentials)?
        }
        (ClusterKind::Auto, _) => super::status_for_load(typed, Purpose::Act(action), credentials)?,
    };
    let status = status.ok_or_else(nothing_up)?;
    let member = resolve(member, &status)?.member.clone();
    let killed = if status.backend == Backend::Docker {
        let act = async { cluster::containers::members::act(&Engine::connect().await?, action, &member).await };
        block_on(act)?
    } else {
        sandbox::act(action, &member)?
    };
    if let Some(killed) = killed {
        terminal::line(format_args!("warning: {member} {killed}"));
    }
    Ok((member, typed.pinned_to(status.backend)))
}

/// Returns the member that the argument refers to.
fn resolve<'a>(typed: &str, status: &'a ClusterStatus) -> Result<&'a MemberStatusRow> {
    let members = &status.members;
    if let Some(named) = members.iter().find(|row| row.member == typed) {
        return Ok(named);
    }
    if !matches!(typed, "leader" | "follower") {
        let names: Vec<_> = members.iter().map(|row| row.member.as_str()).collect();
        return Err(Error::usage(format!("unknown member {typed:?}"))
            .hint(format!("use one of {}, leader or follower", names.join(", "))));
    }
    if typed == "follower" && members.len() == 1 {
        return Err(Error::usage("a single-member cluster has no follower").hint("use `leader` or the member's name"));
    }
    // A member that has ended is not the leader, even if the others have not noticed yet.
    let leads =
        |row: &MemberStatusRow| Some(&row.member) == status.leader.as_ref() && row.condition != Some(Condition::Ended);
    let leader = members.iter().position(leads);
    let leader = leader.ok_or_else(|| {
        Error::run(format!("cannot select the {typed}: the cluster currently has no leader"))
            .hint("use a member name from `recorder status`")
    })?;
    Ok(&members[if typed == "leader" { leader } else { target::follower(members.len(), leader) }])
}

/// Waits until a member answers and knows a leader.
fn wait_until_back(cluster: &ClusterKind, member: &str, credentials: &Credentials) -> Result<MemberStatusRow> {
    let deadline = Instant::now() + BACK_TIMEOUT;
    let mut ended_since: Option<Instant> = None;
    loop {
        let status = super::status(cluster, credentials)?.ok_or_else(nothing_up)?;
        let row = status.members.into_iter().find(|row| row.member == member);
        let row = row.ok_or_else(|| {
            Error::run(format!("{member} is no longer a member of the cluster"))
                .hint("list the members with `recorder status`")
        })?;
        if row.answers() && row.leader_id.is_some() {
            return Ok(row);
        }
        let has_ended = row.condition == Some(Condition::Ended);
        ended_since = has_ended.then(|| ended_since.unwrap_or_else(Instant::now));
        let problem = row.problem.unwrap_or_default();
        if ended_since.is_some_and(|since| since.elapsed() > ENDED_FOR_GOOD) {
            return Err(Error::run(format!("{member} exited after being restarted: {problem}")));
        }
        if Instant::now() > deadline {
            return Err(Error::run(format!(
                "{member} did not rejoin the cluster within {} s: {problem}",
                BACK_TIMEOUT.as_secs()
            )));
        }
        std::thread::sleep(BACK_POLL);
    }
}

#[cfg(test)]
mod tests {
    use recorder_cluster::discovery::member_status::{self, Role};

    use super::*;

    #[test]
    fn members_are_found_by_name_or_by_role() {
        let row = |member: &str| MemberStatusRow {
            member: member.into(),
            member_id: Some(member.into()),
            role: if member == "etcd1" { Role::Leader } else { Role::Follower },
            leader_id: Some("etcd1".into()),
            ..MemberStatusRow::default()
        };
        let mut status = member_status::fixtures::status(["etcd0", "etcd1", "etcd2"].map(row).into());
        for (typed, expected) in [("etcd2", "etcd2"), ("leader", "etcd1"), ("follower", "etcd2")] {
            assert_eq!(resolve(typed, &status).unwrap().member, expected);
        }
        let unknown = resolve("etcd7", &status).unwrap_err().to_string();
        assert!(unknown.contains("etcd0, etcd1, etcd2") && unknown.contains("etcd7"), "{unknown}");
        status.members[1].condition = Some(Condition::Ended);
        insta::assert_snapshot!(resolve("leader", &status).unwrap_err(), @"
        cannot select the leader: the cluster currently has no leader
        hint: use a member name from `recorder status`
        ");
    }
}
