//! Patroni's leader lock, after its `dcs/etcd3.py` and `ha.py`: one key on the primary's lease.
//!
//! A node keeps its lease when it steps down, so it gets the lock back if etcd recovers before the lease expires. If the
//! lease expires while the primary is still active, the primary creates the key again, and the replicas let it.

use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, Error as EtcdError, PutOptions, ResponseHeader, Txn, TxnOp, TxnOpResponse,
};
use run_folder::spec::LockSpec;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::failover::Failover;
use super::locks::wait_for_deletion;
use super::renewed::{Lease, RETRY};

/// Patroni's lowest time limit for one member.
const MEMBER_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// A node's claim to the leader key.
pub(super) struct LeaderKey {
    pub(super) lease: Lease,
    key: String,
    /// The key's value while this node has it.
    name: String,
    /// The lease to which this node last attached the key.
    attached_lease: i64,
    loop_wait: Duration,
    member_timeout: Duration,
}

/// The result of an attempt to take the key.
struct Claim {
    is_own: bool,
    revision: i64,
}

impl LeaderKey {
    pub(super) fn new(members: Failover<Client>, key: String, number: u32, spec: LockSpec) -> Self {
        Self {
            member_timeout: member_timeout(Duration::from_millis(spec.give_up_ms), members.count()),
            lease: Lease::new(members, spec.ttl_s),
            key,
            name: number.to_string(),
            attached_lease: 0,
            loop_wait: Duration::from_millis(spec.renew_ms),
        }
    }

    /// Runs a replica's cycles until it has the key, and returns the revision of that. `has_primary` stands for the
    /// request to the other nodes' REST APIs that precedes a promotion.
    pub(super) async fn take_over(&mut self, has_primary: impl Fn() -> bool) -> i64 {
        loop {
            let next_cycle = Instant::now() + self.loop_wait;
            self.refresh_lease().await;
            if !has_primary() {
                let Claim { is_own, revision } = self.claim().await;
                if is_own {
                    return revision;
                }
                // Replicas watch the key, and start their next cycle early when it expires.
                let client = self.lease.members.client().await;
                let deleted = timeout_at(next_cycle, wait_for_deletion(&client, self.key.as_bytes(), revision)).await;
                if matches!(deleted, Ok(Ok(()))) {
                    continue;
                }
            }
            sleep_until(next_cycle).await;
        }
    }

    /// Runs one of the primary's cycles, and returns whether it still has the key.
    pub(super) async fn renew(&mut self) -> bool {
        self.refresh_lease().await;
        self.attached_lease == self.lease.id() || self.claim().await.is_own
    }

    /// Renews the lease, or gets a new one if it has expired.
    async fn refresh_lease(&mut self) {
        let mut attempts = 0;
        if self.lease.id() != 0 {
            loop {
                let result = timeout(self.member_timeout, self.lease.renew_once()).await.ok();
                match self.finish_attempt(result, &mut attempts).await {
                    Some(true) => return,
                    Some(false) => break,
                    None => {}
                }
            }
        }
        loop {
            let result = timeout(self.member_timeout, self.lease.grant_once()).await.ok();
            if self.finish_attempt(result, &mut attempts).await.is_some() {
                return;
            }
        }
    }

    /// Attaches the key to the lease, unless another node has it.
    async fn claim(&mut self) -> Claim {
        let mut attempts = 0;
        loop {
            let result = timeout(self.member_timeout, self.claim_once()).await.ok();
            if let Some(claim) = self.finish_attempt(result, &mut attempts).await {
                return claim;
            }
            // The cause may be that the lease has expired meanwhile. A renewal must not hide a denial.
            if !self.lease.members.is_denied() {
                self.refresh_lease().await;
            }
        }
    }

    async fn claim_once(&mut self) -> Result<Claim, EtcdError> {
        let key = self.key.as_str();
        let put = TxnOp::put(key, self.name.as_str(), Some(PutOptions::new().with_lease(self.lease.id())));
        let create = Txn::new().when([Compare::create_revision(key, CompareOp::Equal, 0)]).and_then([put.clone()]);
        let txn = Txn::new()
            .when([Compare::value(key, CompareOp::Equal, self.name.as_str())])
            .and_then([put])
            .or_else([TxnOp::txn(create)]);
        let response = self.lease.members.client().await.kv_client().txn(txn).await?;
        let is_own = response.succeeded()
            || matches!(response.op_responses().first(), Some(TxnOpResponse::Txn(create)) if create.succeeded());
        if is_own {
            self.attached_lease = self.lease.id();
        }
        Ok(Claim { is_own, revision: response.header().map_or(0, ResponseHeader::revision) })
    }

    /// Returns the response of an attempt, whose `result` is `None` if it timed out. After a failure, turns to the next
    /// member, and pauses when all have failed.
    async fn finish_attempt<T>(&mut self, result: Option<Result<T, EtcdError>>, attempts: &mut usize) -> Option<T> {
        if let Some(result) = result {
            self.lease.members.observe(result.as_ref().err());
            if let Ok(response) = result {
                return Some(response);
            }
        }
        self.lease.abandon();
        self.lease.members.turn_to_next();
        *attempts += 1;
        if attempts.is_multiple_of(self.lease.members.count()) {
            sleep(RETRY).await;
        }
        None
    }
}

/// Returns the time limit for one request. Patroni divides `retry_timeout` among its attempts: three if it knows one
/// member, two for each of two members, and otherwise one for each.
fn member_timeout(retry_timeout: Duration, members: usize) -> Duration {
    let attempts = match members {
        1 => 3,
        2 => 4,
        _ => members as u32,
    };
    (retry_timeout / attempts).max(MEMBER_TIMEOUT_MIN)
}
