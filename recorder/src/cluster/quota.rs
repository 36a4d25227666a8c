//! Watches the free space of a cluster: past its quota, etcd refuses every user's writes until it
//! is cleaned up by hand.

use std::time::Duration;

use etcd_client::{Client, StatusResponse};
use tokio::task::JoinSet;

use super::{Cluster, client};
use crate::system::error::{Error, Result};
use crate::system::units::bytes_in_words;

/// A member's quota where `--quota-backend-bytes` is not set.
pub const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;
/// One part in this many of the quota is left free, for the users and for what is written between two checks.
const LEFT_FREE: u64 = 8;
/// While the quota is unknown, the database may grow by one part in this many, or by [`UNKNOWN_GROWTH_BYTES`].
const UNKNOWN_GROWTH: u64 = 16;
const UNKNOWN_GROWTH_BYTES: u64 = 8 << 20;
/// The smallest quota that is reckoned with.
const UNKNOWN_QUOTA_BYTES_MIN: u64 = 16 << 20;
/// Pause between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The same where less than [`SMALL_BYTES`] are free, which the fastest clients fill within that pause.
const CHECK_INTERVAL_SMALL: Duration = Duration::from_millis(10);
const SMALL_BYTES: u64 = 256 << 20;
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The alarm that members raise past the quota.
const ALARM: &str = "alarm:NOSPACE";
const FULL_NEXT_STEP: &str = "`etcdctl compact` and `etcdctl defrag` on each member make room, and `etcdctl alarm disarm` \
                              takes a NOSPACE alarm back";
pub(super) const UNKNOWN_NEXT_STEP: &str =
    "name the members' --listen-metrics-urls with --metrics-endpoints, or their --quota-backend-bytes with --quota";

/// Returns how much of a quota may be used.
pub fn usable(quota_bytes: u64) -> u64 {
    quota_bytes - quota_bytes / LEFT_FREE
}

/// The storage quota of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quota {
    /// The smallest quota of its members, in bytes.
    Known(u64),
    /// No member reports one.
    Unknown {
        /// The size to which the database may grow all the same.
        allowed_bytes: u64,
    },
    /// The members have none.
    Disabled,
}

impl Quota {
    /// Returns the limit for a database of this size whose quota is unknown.
    pub(super) fn unknown(db_bytes: u64) -> Self {
        let grown = db_bytes + UNKNOWN_GROWTH_BYTES.max(db_bytes / UNKNOWN_GROWTH);
        // Most quotas are powers of two. Staying below the next one protects them however many runs follow each other.
        let likely_quota = db_bytes.max(UNKNOWN_QUOTA_BYTES_MIN).next_power_of_two();
        Self::Unknown { allowed_bytes: grown.min(usable(likely_quota)) }
    }

    fn allowed_bytes(self) -> u64 {
        match self {
            Self::Known(bytes) => usable(bytes),
            Self::Unknown { allowed_bytes } => allowed_bytes,
            Self::Disabled => u64::MAX,
        }
    }

    /// Returns why the database may not grow further.
    fn reason(self) -> String {
        match self {
            Self::Known(bytes) => {
                format!("past its quota of {} the cluster refuses every write", bytes_in_words(bytes))
            }
            _ => format!("may only grow to {} while its quota is unknown", bytes_in_words(self.allowed_bytes())),
        }
    }

    fn next_step(self) -> &'static str {
        if matches!(self, Self::Unknown { .. }) { UNKNOWN_NEXT_STEP } else { FULL_NEXT_STEP }
    }
}

/// Compares the members' database sizes with the quota.
pub struct QuotaWatch(Vec<WatchedMember>);

struct WatchedMember {
    name: String,
    client: Client,
    quota: Quota,
}

/// Why nothing more may be written.
struct Shortage {
    problem: String,
    next_step: &'static str,
}

impl QuotaWatch {
    /// Returns a watch of the cluster's members, by the quota that [`Cluster::read_quota`] has found.
    pub async fn new(cluster: &Cluster) -> Result<Self> {
        let mut members = Vec::new();
        for member in &cluster.members {
            let client = client(cluster.client.sockets(), member.client_address).await?;
            members.push(WatchedMember { name: member.name.clone(), client, quota: cluster.quota });
        }
        Ok(Self(members))
    }

    /// Checks that `bytes_to_write` fit in every member that responds. `options` are those that they follow from.
    pub async fn check(&mut self, options: &str, bytes_to_write: u64) -> Result<()> {
        for member in &mut self.0 {
            let Some(status) = member.status().await else { continue };
            if let Some(Shortage { problem, next_step }) = member.shortage(&status) {
                return Err(Error::environment(format!("{problem}, so nothing was written; {next_step}")));
            }
            if db_size(&status) + bytes_to_write > member.quota.allowed_bytes() {
                return Err(Error::usage(format!(
                    "{options}: puts and transactions would write {}, but the database of {} holds {} already, and {}; \
                     measure less, or else: {}",
                    bytes_in_words(bytes_to_write),
                    member.name,
                    bytes_in_words(db_size(&status)),
                    member.quota.reason(),
                    member.quota.next_step()
                )));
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
                Error::run(format!("{problem}, so the run was ended; {next_step}"))
            }
            Some(Err(error)) => Error::run(format!("the database's size cannot be watched: {error}")),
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
            let problem = format!("the cluster refuses every write (alarm NOSPACE, as {} says)", self.name);
            return Some(Shortage { problem, next_step: FULL_NEXT_STEP });
        }
        (db_size(status) > self.quota.allowed_bytes()).then(|| {
            let size = bytes_in_words(db_size(status));
            let problem = format!("the database of {} holds {size}, and {}", self.name, self.quota.reason());
            Shortage { problem, next_step: self.quota.next_step() }
        })
    }
}

pub(super) fn db_size(status: &StatusResponse) -> u64 {
    status.db_size().max(0).unsigned_abs()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_eighth_stays_free() {
        assert_eq!(Quota::Known(DEFAULT_QUOTA_BYTES).allowed_bytes(), (2 << 30) - (256 << 20));
    }

    #[test]
    fn an_unknown_quota_allows_little_growth() {
        let allowed_mib = [0, 9, 15, 100, 1600, 1780, 4100].map(|mib| Quota::unknown(mib << 20).allowed_bytes() >> 20);
        assert_eq!(allowed_mib, [8, 14, 14, 108, 1700, 1792, 4356]);
    }
}
