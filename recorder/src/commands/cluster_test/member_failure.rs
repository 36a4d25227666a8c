//! Kills the leader, and checks that writes continue through the others and that no acknowledged write is lost. Then
//! restarts it, and checks that it catches up to the same revision and content.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use etcd_client::{ResponseHeader, StatusResponse};
use futures_util::future::try_join_all;
use tokio::sync::watch;

use super::client::{Answered, Member, Read};
use super::context::CheckContext;
use super::finding::{CheckError, Failure, Finding, in_words, names};
use super::replication::{compare_content, wait_for_revision};

/// Minimum number of members for a cluster that survives the loss of one.
pub(super) const NODES_MIN: usize = 3;
/// Time with successful writes before the kill and after it, so that there are writes to lose and to catch up with.
const STEADY: Duration = Duration::from_millis(500);
/// Time limit for a write before the next attempt.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
const WRITE_PAUSE: Duration = Duration::from_millis(5);
/// Time limit for the election of a new leader: ten times the usual duration.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(15);
/// Time limit for the restarted member to answer, and to catch up.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(10);

/// An acknowledged write.
struct Acknowledged {
    key: String,
    revision: i64,
    sent: Instant,
    at: Instant,
}

/// When the last successful write through each member was sent.
type LastSent = HashMap<String, Instant>;

pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    let members = &context.members;
    let not_made = |why: String| Err(CheckError::NotMade(why));
    let Some(control) = &context.test.control else {
        return not_made("members can only be killed in a local sandbox or Docker cluster; omit --kill-member".into());
    };
    if let Some(absent) = context.absent.first() {
        return not_made(format!("{} is not responding, so it is unsafe to kill another member", absent.name));
    }
    if members.len() < NODES_MIN {
        return not_made(format!("a {}-member cluster loses quorum if a member is killed", members.len()));
    }
    let known = members[0].member_list().await?;
    if known.len() != members.len() {
        return not_made(format!(
            "it is unsafe to kill a member: {} lists {} members ({}), but the test is connected to {}",
            members[0].name,
            known.len(),
            names(&known),
            members.len()
        ));
    }
    let before = members[0].put(&context.key("before"), "before", context.lease).await?;
    wait_for_revision(members, before, RECOVERY_TIMEOUT).await?;
    if let Err(CheckError::Failed(failure)) = compare_content(members, before).await {
        return not_made(format!(
            "the members' data already differs, so the test did not kill the leader ({})",
            failure.seen
        ));
    }
    let leader = find_leader(context).await?;
    let others: Vec<_> = members.iter().filter(|member| member.name != leader.name).collect();

    let (stop, stopped) = watch::channel(false);
    let (last_sent, last_acknowledged) = watch::channel(LastSent::new());
    let writers = others.iter().map(|member| write_until(context, member, &stopped, &last_sent));
    let kill = async {
        tokio::time::sleep(STEADY).await;
        let asked = Instant::now();
        let killed = control.kill(&leader.name).await;
        killed.map_err(|error| CheckError::NotMade(format!("cannot kill {}: {}", leader.name, error.one_line())))?;
        let killed = Instant::now();
        wait_for_writes(&others, last_acknowledged, killed, &leader.name).await?;
        tokio::time::sleep(STEADY).await;
        stop.send_replace(true);
        Ok((asked, killed))
    };
    let ((asked, killed), written) = tokio::try_join!(kill, try_join_all(writers))?;
    let first_after = written.iter().filter_map(|writes| writes.iter().find(|write| write.sent >= killed));
    let outage = first_after.map(|write| write.at - asked).max().unwrap_or_default();
    let written: Vec<_> = written.into_iter().flatten().collect();
    find_lost_writes(context, &others, &written).await?;

    // The caller tries again; only if that fails too, the check has failed.
    if let Err(CheckError::Failed(failure)) = control.restart_killed().await {
        return not_made(failure.seen);
    }
    let restarted = Instant::now();
    wait_until_back(leader, restarted).await?;
    let revision = leader.put(&context.key("back"), "back", context.lease).await?;
    let back = wait_for_revision(members, revision, RECOVERY_TIMEOUT).await?;
    compare_content(members, revision).await?;
    Ok(format!(
        "killed leader {}: writes via {} resumed after {}, and none of the {} acknowledged writes was lost; the \
         killed member caught up {} after restarting",
        leader.name,
        names(others.iter().map(|member| &member.name)),
        in_words(outage),
        written.len(),
        in_words(back.saturating_duration_since(restarted))
    ))
}

async fn find_leader<'a>(context: &'a CheckContext<'_>) -> Answered<&'a Member> {
    let answers = context.test.ask_all().await;
    let statuses = answers.iter().filter_map(|(member, answer)| Some((member, answer.as_ref().ok()?)));
    let newest =
        statuses.clone().filter(|(_, status)| status.leader() != 0).max_by_key(|(_, status)| status.raft_term());
    let id = newest.map(|(_, status)| status.leader());
    let is_it = |status: &StatusResponse| status.header().map(ResponseHeader::member_id) == id;
    let name = statuses.clone().find(|(_, status)| is_it(status)).map(|(member, _)| &member.name);
    let leader = context.members.iter().find(|member| Some(&member.name) == name);
    leader.ok_or_else(|| CheckError::NotMade("the cluster has no leader to kill".into()))
}

/// Writes one key after the other through a member until it is stopped. Returns the acknowledged writes.
async fn write_until(
    context: &CheckContext<'_>,
    member: &Member,
    stopped: &watch::Receiver<bool>,
    last_sent: &watch::Sender<LastSent>,
) -> Answered<Vec<Acknowledged>> {
    let mut written = Vec::new();
    for number in 0.. {
        if *stopped.borrow() {
            break;
        }
        // A write without an answer may have been applied, so each one uses another key.
        let key = context.key(format_args!("{}/{number:05}", member.name));
        let sent = Instant::now();
        let put = member.put(&key, "written", context.lease);
        if let Ok(Ok(revision)) = tokio::time::timeout(WRITE_TIMEOUT, put).await {
            written.push(Acknowledged { key, revision, sent, at: Instant::now() });
            last_sent.send_modify(|all| {
                all.insert(member.name.clone(), sent);
            });
        }
        tokio::time::sleep(WRITE_PAUSE).await;
    }
    Ok(written)
}

/// Waits until each of these members has acknowledged a write that was sent after the kill.
async fn wait_for_writes(
    others: &[&Member],
    mut last_acknowledged: watch::Receiver<LastSent>,
    killed: Instant,
    leader: &str,
) -> Answered<()> {
    let is_stuck = |all: &LastSent, member: &Member| all.get(&member.name).is_none_or(|sent| *sent < killed);
    let none_is_stuck = last_acknowledged.wait_for(|all| !others.iter().any(|member| is_stuck(all, member)));
    if tokio::time::timeout(ELECTION_TIMEOUT, none_is_stuck).await.is_ok() {
        return Ok(());
    }
    let all = last_acknowledged.borrow();
    let stuck = others.iter().filter(|member| is_stuck(&all, member));
    let stuck: Vec<_> = stuck.map(|member| member.name.clone()).collect();
    Err(CheckError::Failed(Failure {
        expected: format!(
            "all remaining members accept writes within {} of killing leader {leader}",
            in_words(ELECTION_TIMEOUT)
        ),
        seen: format!("{}: no write was acknowledged", names(&stuck)),
        members: stuck,
    }))
}

/// Checks that every acknowledged write can be read through each of these members.
async fn find_lost_writes(context: &CheckContext<'_>, readers: &[&Member], written: &[Acknowledged]) -> Answered<()> {
    for reader in readers {
        let shown = reader.get_all(&context.prefix, Read::Linearizable).await?;
        let shown: HashMap<_, _> = shown.kvs().iter().map(|kv| (kv.key(), kv.mod_revision())).collect();
        let is_lost = |write: &&Acknowledged| shown.get(write.key.as_bytes()) != Some(&write.revision);
        let lost: Vec<_> = written.iter().filter(is_lost).collect();
        if let Some(Acknowledged { key, revision, .. }) = lost.first() {
            let count = lost.len();
            return Err(CheckError::at(
                &reader.name,
                format!("all {} acknowledged writes survive the leader failure", written.len()),
                format_args!("lost {count} of the writes, starting with {key} at revision {revision}"),
            ));
        }
    }
    Ok(())
}

/// Waits until the restarted member knows a leader.
async fn wait_until_back(member: &Member, restarted: Instant) -> Answered<()> {
    loop {
        let problem = match member.status().await {
            Ok(status) if status.leader() != 0 => return Ok(()),
            Ok(_) => "it has no leader".to_owned(),
            Err(problem) => problem,
        };
        if restarted.elapsed() > RECOVERY_TIMEOUT {
            let expected =
                format!("{} rejoins the cluster within {} of restarting", member.name, in_words(RECOVERY_TIMEOUT));
            return Err(CheckError::at(&member.name, expected, problem));
        }
        tokio::time::sleep(POLL).await;
    }
}
