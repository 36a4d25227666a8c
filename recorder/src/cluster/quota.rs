//! Watches the free space of an external cluster: past its quota, etcd refuses all writes, those of its users too,
//! until it is cleaned up by hand.

use std::time::Duration;

use etcd_client::{Client, StatusResponse};
use tokio::task::JoinSet;

use super::address::Address;
use super::sockets::Sockets;
use super::{Cluster, client, http};
use crate::system::error::{Error, Result};
use crate::system::units::bytes_in_words;

/// A member's quota where `--quota-backend-bytes` is not set.
pub const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;
/// One part in this many of the quota is left free, for the users and for what is written between two checks.
const LEFT_FREE: u64 = 8;
/// Pause between two checks.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// The same where less than this many bytes are free, which the fastest clients fill within that pause.
const LOOK_INTERVAL_SMALL: Duration = Duration::from_millis(10);
const SMALL_BYTES: u64 = 256 << 20;
/// Time limit for a member's answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
const QUOTA_METRIC: &str = "etcd_server_quota_backend_bytes ";
/// The alarm that members raise past the quota.
const ALARM: &str = "alarm:NOSPACE";
/// Advice for the cluster's operators.
const NEXT_STEP: &str = "`etcdctl compact` and `etcdctl defrag` on each member make room, and `etcdctl alarm disarm` takes a \
                         NOSPACE alarm back";

/// Returns how much of a quota may be used.
pub fn usable(quota_bytes: u64) -> u64 {
    quota_bytes - quota_bytes / LEFT_FREE
}

/// Members and their quotas.
pub struct Quota(Vec<Watched>);

/// A member whose database size is watched.
struct Watched {
    name: String,
    client: Client,
    quota_bytes: u64,
}

impl Quota {
    /// Reads the quotas of the cluster's members. A member that does not report one has the default.
    pub async fn of(cluster: &Cluster) -> Result<Self> {
        let sockets = cluster.client.sockets();
        let asked: Vec<_> = cluster
            .members
            .iter()
            .map(|member| tokio::spawn(quota_bytes(sockets.clone(), member.client_address)))
            .collect();
        let mut watched = Vec::new();
        for (member, asked) in cluster.members.iter().zip(asked) {
            let client = client(sockets, member.client_address).await?;
            let quota_bytes = asked.await.ok().flatten().unwrap_or(DEFAULT_QUOTA_BYTES);
            watched.push(Watched { name: member.name.clone(), client, quota_bytes });
        }
        Ok(Self(watched))
    }

    /// Checks that `bytes_to_write` fit in every member that answers. `options` are those that they follow from.
    pub async fn check(&mut self, options: &str, bytes_to_write: u64) -> Result<()> {
        for member in &mut self.0 {
            let Some(status) = member.status().await else { continue };
            if let Some(problem) = member.problem(&status) {
                return Err(Error::environment(format!("{problem}, so nothing was written; {NEXT_STEP}")));
            }
            let (held, quota_bytes) = (db_size(&status), member.quota_bytes);
            if held + bytes_to_write > usable(quota_bytes) {
                return Err(Error::usage(format!(
                    "{options}: puts and transactions would write {}, but the database of {} holds {} already, and past its quota \
                     of {} the cluster refuses every write; measure less, or make room: {NEXT_STEP}",
                    bytes_in_words(bytes_to_write),
                    member.name,
                    bytes_in_words(held),
                    bytes_in_words(quota_bytes)
                )));
            }
        }
        Ok(())
    }

    /// Checks the members at intervals, and returns the reason once nothing more may be written.
    pub async fn run_out(self) -> Error {
        // One task for each, so that a silent member does not delay the checks of the others.
        let mut looks: JoinSet<_> = self.0.into_iter().map(Watched::run_out).collect();
        while let Some(look) = looks.join_next().await {
            if let Ok(problem) = look {
                return Error::run(format!("{problem}, so the run was ended; {NEXT_STEP}"));
            }
        }
        std::future::pending().await
    }
}

impl Watched {
    async fn status(&mut self) -> Option<StatusResponse> {
        client::status(&mut self.client, ANSWER_TIMEOUT).await.ok()
    }

    async fn run_out(mut self) -> String {
        let mut interval = LOOK_INTERVAL_SMALL;
        loop {
            tokio::time::sleep(interval).await;
            // That it does not answer shows in the operations.
            let Some(status) = self.status().await else { continue };
            let is_small = usable(self.quota_bytes).saturating_sub(db_size(&status)) < SMALL_BYTES;
            interval = if is_small { LOOK_INTERVAL_SMALL } else { LOOK_INTERVAL };
            if let Some(problem) = self.problem(&status) {
                return problem;
            }
        }
    }

    /// Returns why nothing more may be written.
    fn problem(&self, status: &StatusResponse) -> Option<String> {
        if status.errors().iter().any(|error| error.contains(ALARM)) {
            return Some(format!("the cluster refuses every write (alarm NOSPACE, as {} says)", self.name));
        }
        let held = db_size(status);
        (held > usable(self.quota_bytes)).then(|| {
            format!(
                "the database of {} holds {} of its quota of {}, past which the cluster refuses every write",
                self.name,
                bytes_in_words(held),
                bytes_in_words(self.quota_bytes)
            )
        })
    }
}

fn db_size(status: &StatusResponse) -> u64 {
    u64::try_from(status.db_size()).unwrap_or(0)
}

/// Requests a member's quota.
async fn quota_bytes(sockets: Sockets, address: Address) -> Option<u64> {
    let page = http::get(&sockets, address, "/metrics");
    let page = tokio::time::timeout(ANSWER_TIMEOUT, page).await.ok()?.ok()?;
    quota_on(&String::from_utf8_lossy(&page))
}

/// Returns the quota from a page of metrics. etcd reports 0 or less where none is set, and then uses the default or
/// none.
fn quota_on(page: &str) -> Option<u64> {
    let value: f64 = page.lines().find_map(|line| line.strip_prefix(QUOTA_METRIC))?.trim().parse().ok()?;
    (value >= 1.0).then_some(value as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quota_is_read_from_the_metrics() {
        let page =
            |value: &str| format!("# TYPE etcd_server_quota_backend_bytes gauge\n{QUOTA_METRIC}{value}\nother 1\n");
        assert_eq!(quota_on(&page("2.147483648e+09")), Some(DEFAULT_QUOTA_BYTES));
        assert_eq!(quota_on(&page("3.3554432e+07")), Some(32 << 20));
        for unknown in [page("0"), page("-1"), page("NaN"), page("much"), "other 1\n".to_owned()] {
            assert_eq!(quota_on(&unknown), None, "{unknown}");
        }
    }

    #[test]
    fn an_eighth_stays_free() {
        assert_eq!(usable(DEFAULT_QUOTA_BYTES), (2 << 30) - (256 << 20));
    }
}
