//! Maintains members, by etcd's requests or by starting their processes again, and shows by other requests that it happened.

use std::time::{Duration, Instant};

use etcd_client::{Client, CompactionOptions, GetOptions, MemberAddOptions};
use futures_util::future::join_all;
use recorder_system::error::{Error, Result};
use run_folder::spec::Maintenance;
use terminal_text::bytes_in_words;

use super::{Cluster, Member, STATUS_TIMEOUT};
use crate::discovery::metrics::MetricsSource;
use crate::etcd::action::{ForcedKill, MemberAction, shutdown_timeout};
use crate::etcd::member_processes::{MemberProcesses, election_timeout_flag};
use crate::transport::client::{self, reason, within};

/// Silence after which it is checked that a member is still there; a large database takes minutes.
const KEEPALIVE: Duration = Duration::from_secs(10);
/// Time limit for a restarted member to answer and to know a leader.
const BACK_TIMEOUT: Duration = Duration::from_secs(60);
const BACK_POLL: Duration = Duration::from_millis(20);
/// Time limit for a new member to copy the data and to get a vote.
const COPY_TIMEOUT: Duration = Duration::from_secs(600);
/// Time limit for the answer to a change of members.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before a change of members is asked for again.
const CHANGE_POLL: Duration = Duration::from_millis(100);

/// etcd's count of the defragmentations that it has finished.
const DEFRAGS: &str = "etcd_disk_backend_defrag_duration_seconds_count";

/// What was seen, in a sentence: `Ok` if it shows that the maintenance happened.
pub type Seen = std::result::Result<String, String>;

/// The result of a maintenance task.
#[derive(Debug)]
pub struct MaintenanceResult {
    /// The evidence.
    pub seen: Seen,
    /// Why the member was killed, if it did not shut down cleanly.
    pub killed: Option<ForcedKill>,
}

impl From<Seen> for MaintenanceResult {
    fn from(seen: Seen) -> Self {
        Self { seen, killed: None }
    }
}

impl Cluster {
    /// Maintains a member, and returns when that is done.
    pub async fn maintain(&self, task: Maintenance, member: usize) -> Result<MaintenanceResult> {
        let target = &self.members[member];
        tracing::debug!(member = %target.name, ?task, "maintenance");
        match task {
            Maintenance::Defrag => {
                let metrics = MetricsSource::new(target.location.sockets(), target.own_address);
                ask(target, |client| defrag(client, metrics)).await.map(Into::into)
            }
            Maintenance::Compact => ask(target, compact).await.map(Into::into),
            Maintenance::Snapshot => ask(target, snapshot).await.map(Into::into),
            Maintenance::MoveLeader => self.move_leader(member).await.map(Into::into),
            Maintenance::Restart => self.restart(member).await,
            Maintenance::Upgrade { to } => self.upgrade(member, &to.to_string()).await,
            Maintenance::Replace => self.replace(member).await.map(Into::into),
            Maintenance::Burst { .. } => {
                Err(Error::run("internal error: a burst cannot be run as a cluster maintenance task"))
            }
        }
    }

    /// Returns how much the largest member's database holds, without free pages; 0 if no member answers.
    pub async fn used_bytes(&self) -> u64 {
        let statuses = join_all(self.members.iter().map(|member| member.status(STATUS_TIMEOUT))).await;
        statuses.iter().flatten().map(|status| status.raft_used_db_size().max(0) as u64).max().unwrap_or(0)
    }

    fn child_processes(&self) -> Result<&MemberProcesses> {
        self.platform.child_processes().ok_or_else(|| {
            Error::run("members can only be upgraded or replaced in a sandbox").hint("use --cluster sandbox")
        })
    }

    async fn move_leader(&self, member: usize) -> Result<Seen> {
        let name = &self.members[member].name;
        let Some(leader) = self.leader().await? else { return Ok(Err("the cluster has no leader".into())) };
        if leader == member {
            return Ok(Err(format!("{name} was already the leader")));
        }
        if leader >= self.members.len() {
            return Ok(Err(
                "cannot transfer leadership, because the current leader is not listed in --endpoints".into()
            ));
        }
        let id = self.members[member].id.get();
        let asked = ask(&self.members[leader], async move |client: Client| {
            client.maintenance_client().move_leader(id).await.map_err(|error| reason(&error))?;
            Ok(String::new())
        });
        if let Err(problem) = asked.await? {
            return Ok(Err(problem));
        }
        let leads = self.leader().await? == Some(member);
        let from = &self.members[leader].name;
        Ok(if leads {
            Ok(format!("leadership moved from {from} to {name}"))
        } else {
            Err(format!("{name} did not become the leader"))
        })
    }

    async fn restart(&self, member: usize) -> Result<MaintenanceResult> {
        let process_before = self.member_process(member)?;
        self.platform.expect_ended(member, true);
        let restarted = self.platform.act(member, MemberAction::Restart).await;
        self.platform.expect_ended(member, false);
        let killed = restarted?;
        let back = self.wait_until_back(member).await;
        let seen = if self.member_process(member)? == process_before {
            Err("the member's process was not restarted".into())
        } else {
            back.map(|back_s| format!("the restarted member responded after {back_s:.1} s"))
        };
        Ok(MaintenanceResult { seen, killed })
    }

    /// Waits until a started member answers and knows a leader. Returns how many seconds that took.
    async fn wait_until_back(&self, member: usize) -> std::result::Result<f64, String> {
        let began = Instant::now();
        // An election may come first, which takes up to two election timeouts; the shutdown timeout covers that.
        let timeout = BACK_TIMEOUT.max(shutdown_timeout(election_timeout_flag(&self.flags)));
        while !self.answers(member).await {
            if began.elapsed() > timeout {
                return Err(format!("the member did not respond within {} s of starting", timeout.as_secs()));
            }
            tokio::time::sleep(BACK_POLL).await;
        }
        Ok(began.elapsed().as_secs_f64())
    }

    async fn upgrade(&self, member: usize, to: &str) -> Result<MaintenanceResult> {
        let version = async || {
            let status = self.members[member].status(STATUS_TIMEOUT).await;
            status.map_or_else(|problem| problem, |status| status.version().to_owned())
        };
        let before = version().await;
        self.child_processes()?.set_version(member, to)?;
        let MaintenanceResult { seen, killed } = self.restart(member).await?;
        let after = version().await;
        let seen = match seen {
            Ok(restarted) if after == to => Ok(format!("etcd changed from {before} to {after}; {restarted}")),
            Ok(_) => Err(format!("the member runs etcd {after}, not the requested version")),
            Err(problem) => Err(problem),
        };
        Ok(MaintenanceResult { seen, killed })
    }

    /// Removes a member, and adds a new one with the same addresses: first without a vote, until it has the data.
    async fn replace(&self, member: usize) -> Result<Seen> {
        // A removed member ends by itself.
        self.platform.expect_ended(member, true);
        let replaced = self.remove_and_add(member).await;
        self.platform.expect_ended(member, false);
        let (new_id, old_id) = match replaced? {
            Ok(ids) => ids,
            Err(problem) => return Ok(Err(problem)),
        };
        self.members[member].id.set(new_id);
        let back = self.wait_until_back(member).await;
        Ok(back.map(|_| format!("member {new_id:x} replaced {old_id:x}, caught up and became a voting member")))
    }

    /// Returns the ids of the new member and of the old one.
    async fn remove_and_add(&self, member: usize) -> Result<std::result::Result<(u64, u64), String>> {
        let processes = self.child_processes()?;
        let Some(other) = (0..self.members.len()).find(|other| *other != member) else {
            return Ok(Err("cannot replace the only member: there is no other member to copy the data from".into()));
        };
        // A removed leader leaves its followers without one, and changes of members need one.
        if self.leader().await? == Some(member)
            && let Err(problem) = self.move_leader(other).await?
        {
            return Ok(Err(problem));
        }
        let (other, old_id) = (&self.members[other], self.members[member].id.get());
        let added = ask(other, async move |client: Client| add_in_place_of(client, old_id).await).await?;
        let new_id = match added {
            Ok(id) => id,
            Err(problem) => return Ok(Err(problem)),
        };
        processes.end_for_good(member)?;
        self.platform.act(member, MemberAction::Restart).await?;
        Ok(self.promote(new_id).await?.map(|()| (new_id, old_id)))
    }

    /// Gives a learner a vote, which is refused until it has the data.
    ///
    /// Each attempt goes to the current leader: before etcd 3.5.28 and 3.6.6, a follower forwards the request without
    /// the user's token, so it never succeeds in a cluster with users.
    async fn promote(&self, id: u64) -> Result<std::result::Result<(), String>> {
        let began = Instant::now();
        loop {
            let attempt = match self.leader().await.map(|leader| self.members.get(leader?)) {
                Ok(Some(leader)) => ask(leader, move |client| try_to_promote(client, id)).await?,
                Ok(None) => Err("the cluster has no leader".into()),
                Err(error) => Err(error.one_line()),
            };
            if attempt.is_ok() || began.elapsed() > COPY_TIMEOUT {
                return Ok(attempt);
            }
            tokio::time::sleep(CHANGE_POLL).await;
        }
    }
}

/// Removes a member, and adds one with its address as a learner. Returns the id of the new one.
async fn add_in_place_of(client: Client, old_id: u64) -> std::result::Result<u64, String> {
    let (began, mut urls) = (Instant::now(), Vec::new());
    loop {
        // What was asked for may have been done, although the answer was lost.
        let mut asked = client.clone();
        let changed = match within(CHANGE_TIMEOUT, asked.member_list()).await {
            Err(problem) => Err(problem),
            Ok(list) => {
                if let Some(old) = list.members().iter().find(|member| member.id() == old_id) {
                    urls = old.peer_urls().to_vec();
                    // Refused until all members have been connected for five seconds.
                    within(CHANGE_TIMEOUT, asked.member_remove(old_id)).await.map(drop)
                } else if let Some(new) = list.members().iter().find(|member| member.peer_urls() == urls) {
                    return Ok(new.id());
                } else {
                    let learner = MemberAddOptions::new().with_is_learner();
                    within(CHANGE_TIMEOUT, asked.member_add(urls.clone(), Some(learner))).await.map(drop)
                }
            }
        };
        if began.elapsed() > BACK_TIMEOUT {
            return changed.and(Err("timed out waiting for the cluster's member list to change".into()));
        }
        tokio::time::sleep(CHANGE_POLL).await;
    }
}

/// Requests a vote for a learner once. The member list decides, because a lost response may hide a success.
async fn try_to_promote(mut client: Client, id: u64) -> std::result::Result<(), String> {
    let promoted = within(CHANGE_TIMEOUT, client.member_promote(id)).await;
    let list = within(CHANGE_TIMEOUT, client.member_list()).await?;
    if list.members().iter().any(|member| member.id() == id && !member.is_learner()) {
        return Ok(());
    }
    promoted.and(Err("the new member is still a learner after the request to promote it".into()))
}

/// Calls `task` with a client of a member, from the member's own network namespace.
async fn ask<F>(member: &Member, task: impl FnOnce(Client) -> F) -> Result<F::Output>
where
    F: Future<Output: Send + 'static> + Send + 'static,
{
    let (sockets, address) = (member.location.sockets().clone(), member.own_address);
    let client = member
        .location
        .run(async move { client::client_with_keepalive(&sockets, address, Some(KEEPALIVE)).await })
        .await??;
    member.location.run(task(client)).await
}

/// Returns the size of the member's database, and of what it holds.
async fn sizes(client: &mut Client) -> std::result::Result<(u64, u64), String> {
    let status = client::status(client, STATUS_TIMEOUT).await?;
    Ok((status.db_size().max(0) as u64, status.raft_used_db_size().max(0) as u64))
}

async fn defrag(mut client: Client, metrics: MetricsSource) -> Seen {
    let count_before = count_defrags(&metrics).await;
    let (before, _) = sizes(&mut client).await?;
    client.defragment().await.map_err(|error| reason(&error))?;
    let (after, used) = sizes(&mut client).await?;
    let sizes = format!("the database size is now {} (was {})", bytes_in_words(after), bytes_in_words(before));
    // The writes that waited make the database grow right afterwards, so its size decides only without metrics.
    match count_before.zip(count_defrags(&metrics).await) {
        Some((earlier, later)) if later > earlier => Ok(format!("etcd counted a defragmentation; {sizes}")),
        Some(_) => Err(format!("etcd acknowledged the defragmentation, but did not count it; {sizes}")),
        None if after <= before.max(used) => Ok(sizes),
        None => Err(format!("{sizes}, and etcd's metrics cannot be read; lower the rate of writes")),
    }
}

async fn count_defrags(metrics: &MetricsSource) -> Option<f64> {
    metrics.fetch(STATUS_TIMEOUT).await.ok()?.value(DEFRAGS)
}

async fn compact(mut client: Client) -> Seen {
    // Users may have no right to read others.
    const KEY: &str = "laggard/";
    let options = GetOptions::new().with_keys_only().with_limit(1);
    let latest = client.get(KEY, Some(options.clone())).await.map_err(|error| reason(&error))?;
    let revision = latest.header().map_or(0, |header| header.revision());
    let physical = CompactionOptions::new().with_physical();
    // Revision 1 is the empty store, and a request for revision 0 would return the latest one.
    if revision <= 1 {
        return Ok("nothing has been written, so there is no history to compact".to_owned());
    }
    match client.compact(revision, Some(physical)).await {
        Err(error) if reason(&error).contains("compacted") => {
            return Ok(format!("revisions before {revision} were already compacted, so there was nothing to do"));
        }
        other => other.map_err(|error| reason(&error))?,
    };
    match client.get(KEY, Some(options.with_revision(revision - 1))).await {
        Err(error) if reason(&error).contains("compacted") => Ok(format!("revisions before {revision} are compacted")),
        Err(error) => Err(format!("cannot check whether revision {} was compacted: {}", revision - 1, reason(&error))),
        Ok(_) => Err(format!("revision {} is still readable after the compaction", revision - 1)),
    }
}

async fn snapshot(mut client: Client) -> Seen {
    let (size, _) = sizes(&mut client).await?;
    let mut parts = client.snapshot().await.map_err(|error| reason(&error))?;
    let mut received = 0;
    while let Some(part) = parts.message().await.map_err(|error| reason(&error))? {
        received += part.blob().len() as u64;
    }
    let seen =
        format!("received {} of snapshot data for a database of {}", bytes_in_words(received), bytes_in_words(size));
    if received >= size { Ok(seen) } else { Err(seen) }
}
