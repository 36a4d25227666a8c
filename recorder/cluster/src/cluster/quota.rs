//! Watches the free space of a cluster: past its quota, etcd refuses every user's writes until it
//! is cleaned up by hand.

use std::time::Duration;

use etcd_client::{Client, ResponseHeader, StatusResponse};
use itertools::Itertools;
use recorder_system::error::{Error, Result};
use terminal_text::bytes_in_words;
use tokio::task::JoinSet;

use super::{Cluster, Member};
use crate::etcd::quota::{Quota, UNKNOWN_NEXT_STEP};
use crate::transport::client;

/// Pause between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The same where less than [`SMALL_BYTES`] are free, which the fastest clients fill within that pause.
const CHECK_INTERVAL_SMALL: Duration = Duration::from_millis(10);
const SMALL_BYTES: u64 = 256 << 20;
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The alarm that members raise past the quota.
const ALARM: &str = "alarm:NOSPACE";

/// Compares the members' database sizes with the quota.
pub struct QuotaWatch(Vec<WatchedMember>);

struct WatchedMember {
    name: String,
    client: Client,
    quota: Quota,
    /// The command for etcdctl, with the endpoints of all members.
    etcdctl: String,
}

/// Why nothing more may be written.
struct Shortage {
    problem: String,
    next_step: String,
}

impl QuotaWatch {
    /// Returns a watch of the cluster's members, by the quota that [`Cluster::read_quota`] has found.
    pub async fn new(cluster: &Cluster) -> Result<Self> {
        let urls = cluster.members.iter().map(Member::own_url).join(",");
        // etcdctl's own time limit of 5 s is too short for a full database.
        let etcdctl = format!("{} --endpoints {urls} --command-timeout 10m", cluster.platform.etcdctl());
        let mut members = Vec::new();
        for member in &cluster.members {
            let client = client(cluster.client.sockets(), member.client_address).await?;
            members.push(WatchedMember {
                name: member.name.clone(),
                client,
                quota: cluster.quota,
                etcdctl: etcdctl.clone(),
            });
        }
        Ok(Self(members))
    }

    /// Checks that `bytes_to_write` fit in every member that responds. `options` are those that they follow from.
    pub async fn check(&mut self, options: &str, bytes_to_write: u64) -> Result<()> {
        for member in &mut self.0 {
            let Some(status) = member.status().await else { continue };
            if let Some(Shortage { problem, next_step }) = member.shortage(&status) {
                return Err(Error::environment(format!("cannot start writing: {problem}")).hint(next_step));
            }
            if db_size(&status) + bytes_to_write > member.quota.allowed_bytes() {
                return Err(Error::usage(format!(
                    "{options}: puts and transactions would write {}, but the database on {} is already {}; {}",
                    bytes_in_words(bytes_to_write),
                    member.name,
                    bytes_in_words(db_size(&status)),
                    member.quota.reason()
                ))
                .hint(format!("reduce the amount of data written, or {}", member.next_step(&status))));
            }
        }
        Ok(())
    }

    /// Checks the members at intervals, and returns the reason once nothing more may be written.
    pub async fn run_out(self) -> Error {
        // One task for each, so that a silent member does not delay the checks of the others.
        let mut checks: JoinSet<_> = self.0.into_iter().map(WatchedMember::run_out).collect();
        match checks.join_next().await {
            Some(Ok(Shortage { problem, next_step })) => {
                Error::run(format!("the run was stopped: {problem}")).hint(next_step)
            }
            Some(Err(error)) => Error::run(format!("cannot monitor the database size: {error}")),
            None => std::future::pending().await,
        }
    }
}

impl WatchedMember {
    /// Returns `None` for a member that does not respond, which shows in the operations.
    async fn status(&mut self) -> Option<StatusResponse> {
        client::status(&mut self.client, STATUS_TIMEOUT).await.ok()
    }

    async fn run_out(mut self) -> Shortage {
        let mut interval = CHECK_INTERVAL_SMALL;
        loop {
            tokio::time::sleep(interval).await;
            let Some(status) = self.status().await else { continue };
            let is_small = self.quota.allowed_bytes().saturating_sub(db_size(&status)) < SMALL_BYTES;
            interval = if is_small { CHECK_INTERVAL_SMALL } else { CHECK_INTERVAL };
            if let Some(shortage) = self.shortage(&status) {
                return shortage;
            }
        }
    }

    fn shortage(&self, status: &StatusResponse) -> Option<Shortage> {
        if status.errors().iter().any(|error| error.contains(ALARM)) {
            let problem = format!("the cluster rejects all writes ({} reports a NOSPACE alarm)", self.name);
            return Some(Shortage { problem, next_step: self.commands_to_make_room(status) });
        }
        (db_size(status) > self.quota.allowed_bytes()).then(|| {
            let size = bytes_in_words(db_size(status));
            let problem = format!("the database on {} has reached {size}; {}", self.name, self.quota.reason());
            Shortage { problem, next_step: self.next_step(status) }
        })
    }

    fn next_step(&self, status: &StatusResponse) -> String {
        match self.quota {
            Quota::Unknown { .. } => UNKNOWN_NEXT_STEP.to_owned(),
            Quota::Known(_) | Quota::Disabled => self.commands_to_make_room(status),
        }
    }

    fn commands_to_make_room(&self, status: &StatusResponse) -> String {
        let revision = status.header().map_or(0, ResponseHeader::revision);
        let etcdctl = &self.etcdctl;
        // An alarm can still follow this status. Disarming is not a plain step, since it also clears a corruption alarm.
        format!(
            "raise the quota, or make room as follows, with your options for TLS and users.\n  \
             This keeps all keys, but deletes their older values for good, and stalls each member briefly:\n  \
             {etcdctl} compact --physical {revision}\n  \
             {etcdctl} defrag\n  \
             If etcdctl's `alarm list` then shows only NOSPACE, clear that with `alarm disarm`."
        )
    }
}

pub(super) fn db_size(status: &StatusResponse) -> u64 {
    status.db_size().max(0).unsigned_abs()
}
