//! What clients renew to show that they are alive: a lease of etcd, a key that they update, as Kubernetes does, or
//! Patroni's leader key.

use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, Error as EtcdError, LeaseKeepAliveStream, LeaseKeeper, ResponseHeader, Txn, TxnOp,
    TxnOpResponse,
};
use rand::{Rng, RngExt};
use recorder_cluster::transport::login::is_stale_token;
use recorder_system::clock::{RunClock, ms_to_ns};

use super::failover::Failover;
use super::patroni::LeaderKey;

/// Time after which a request is sent to the next member.
pub(super) const RETRY: Duration = Duration::from_millis(500);
/// Time limit for a member to end a lease, for which the run waits.
const END_TIMEOUT: Duration = Duration::from_secs(1);
/// client-go's candidates wait up to this many times their retry period longer than that period.
const JITTER_FACTOR: f64 = 1.2;

/// What a client renews.
pub(super) enum Renewed {
    Lease(Lease),
    Key(Key),
    LeaderKey(LeaderKey),
}

impl Renewed {
    /// Gets it as soon as a member answers.
    pub(super) async fn get(&mut self) {
        match self {
            Self::Lease(lease) => lease.get().await,
            Self::Key(key) => while !key.renew().await {},
            Self::LeaderKey(key) => while !key.renew().await {},
        }
    }

    /// Renews it, through one member after the other until one answers. Returns whether it is still the client's.
    pub(super) async fn renew(&mut self) -> bool {
        match self {
            Self::Lease(lease) => lease.renew().await,
            Self::Key(key) => key.renew().await,
            Self::LeaderKey(key) => key.renew().await,
        }
    }

    /// Renews it again and again until it is lost: it is gone, or a renewal has no answer for `give_up_ms`. Returns when
    /// that renewal was due.
    pub(super) async fn keep(&mut self, clock: RunClock, renew_ms: u64, give_up_ms: u64) -> i64 {
        loop {
            let due_ns = clock.now_ns();
            let is_there = tokio::select! {
                is_there = self.renew() => is_there,
                () = clock.sleep_until(due_ns + ms_to_ns(give_up_ms)) => false,
            };
            if !is_there {
                self.abandon();
                return due_ns;
            }
            clock.sleep_until(due_ns + ms_to_ns(renew_ms)).await;
        }
    }

    /// Forgets a renewal under way, whose answer must not be taken for that to the next one.
    pub(super) fn abandon(&mut self) {
        if let Self::Lease(lease) | Self::LeaderKey(LeaderKey { lease, .. }) = self {
            lease.abandon();
        }
    }

    /// The members, beginning with the one that is asked.
    pub(super) fn members(&mut self) -> &mut Failover<Client> {
        match self {
            Self::Lease(lease) | Self::LeaderKey(LeaderKey { lease, .. }) => &mut lease.members,
            Self::Key(key) => &mut key.members,
        }
    }

    /// Returns the revision of the last renewal, which only keys have.
    pub(super) fn revision(&self) -> Option<i64> {
        match self {
            Self::Lease(_) | Self::LeaderKey(_) => None,
            Self::Key(key) => Some(key.revision).filter(|revision| *revision > 0),
        }
    }

    /// Ends it, so that it does not outlive the run. A lease that cannot be ended runs out by itself.
    pub(super) async fn end(mut self) {
        let mut members = self.members().clone();
        for _ in 0..members.count() {
            let ending = async { self.end_at(members.client().await).await };
            if let Ok(Ok(())) = tokio::time::timeout(END_TIMEOUT, ending).await {
                return;
            }
            members.turn_to_next();
        }
    }

    async fn end_at(&self, client: Client) -> Result<(), EtcdError> {
        match self {
            Self::Lease(lease) | Self::LeaderKey(LeaderKey { lease, .. }) => match lease.id {
                0 => Ok(()),
                id => client.lease_client().revoke(id).await.map(drop),
            },
            Self::Key(Key { key, owner, .. }) => {
                let is_own = Compare::value(key.as_str(), CompareOp::Equal, owner.as_str());
                let delete = Txn::new().when([is_own]).and_then([TxnOp::delete(key.as_str(), None)]);
                client.kv_client().txn(delete).await.map(drop)
            }
        }
    }
}

/// A lease of etcd, which is renewed over an open stream to one member.
pub(super) struct Lease {
    pub(super) members: Failover<Client>,
    ttl_s: u32,
    /// Its id; 0 without one.
    id: i64,
    stream: Option<(LeaseKeeper, LeaseKeepAliveStream)>,
}

impl Lease {
    pub(super) fn new(members: Failover<Client>, ttl_s: u32) -> Self {
        Self { members, ttl_s, id: 0, stream: None }
    }

    pub(super) fn id(&self) -> i64 {
        self.id
    }

    /// Gets it as soon as a member answers.
    pub(super) async fn get(&mut self) {
        let ttl_s = self.ttl_s.into();
        loop {
            match self.members.ask(|client| async move { client.lease_client().grant(ttl_s, None).await }).await {
                Ok(granted) => {
                    self.id = granted.id();
                    return;
                }
                Err(_) => tokio::time::sleep(RETRY).await,
            }
        }
    }

    /// Replaces it by a new lease from the current member.
    pub(super) async fn grant_once(&mut self) -> Result<(), EtcdError> {
        self.abandon();
        self.id = self.members.client().await.lease_client().grant(self.ttl_s.into(), None).await?.id();
        Ok(())
    }

    /// Closes the stream, on which the response to a cancelled renewal may still arrive.
    pub(super) fn abandon(&mut self) {
        self.stream = None;
    }

    async fn renew(&mut self) -> bool {
        loop {
            let result = self.renew_once().await;
            self.members.observe(result.as_ref().err());
            if let Ok(is_there) = result {
                return is_there;
            }
            self.abandon();
            self.members.turn_to_next();
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Renews it through the current member, and returns whether it still exists.
    pub(super) async fn renew_once(&mut self) -> Result<bool, EtcdError> {
        loop {
            let was_open = self.stream.is_some();
            let result = self.ask().await;
            // The token expired while the stream was open. The member is healthy, and a new stream logs in again.
            if was_open && matches!(&result, Err(EtcdError::GRpcStatus(status)) if is_stale_token(status)) {
                self.abandon();
                continue;
            }
            return result;
        }
    }

    async fn ask(&mut self) -> Result<bool, EtcdError> {
        if let Some((keeper, answers)) = &mut self.stream {
            keeper.keep_alive().await?;
            let closed = || EtcdError::LeaseKeepAliveError("the member closed the stream".into());
            return Ok(answers.message().await?.ok_or_else(closed)?.ttl() > 0);
        }
        // Opening a stream renews the lease too.
        match self.members.client().await.lease_client().keep_alive(self.id).await {
            Ok(stream) => self.stream = Some(stream),
            Err(EtcdError::LeaseKeepAliveError(_)) => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }
}

/// A key that its owner updates if no other client has changed it.
pub(super) struct Key {
    members: Failover<Client>,
    key: String,
    number: u32,
    /// Its owner's name, which a client changes when it begins to compete for the key again.
    owner: String,
    /// Revision of its last change that the client knows of; 0 where it is absent.
    revision: i64,
    /// Time limit for a member's answer.
    timeout: Duration,
    /// Time after which a failed request is repeated.
    retry: Duration,
}

impl Key {
    pub(super) fn new(members: Failover<Client>, key: String, number: u32, [timeout, retry]: [Duration; 2]) -> Self {
        Self { members, key, number, owner: number.to_string(), revision: 0, timeout, retry }
    }

    async fn renew(&mut self) -> bool {
        loop {
            match self.update().await {
                Ok(is_own) => return is_own,
                Err(_) => self.members.turn_to_next(),
            }
            tokio::time::sleep(self.retry).await;
        }
    }

    /// Takes the key when it is absent or has not changed for `ttl_ms`, as client-go does: no clock is compared with
    /// another one. Returns the revision of that.
    pub(super) async fn take_over(&mut self, clock: RunClock, ttl_ms: u64, random: &mut impl Rng) -> i64 {
        self.owner = format!("{}/{}", self.number, clock.now_ns());
        let (mut seen, mut since_ns) = (None, 0);
        loop {
            match self.look().await {
                Ok((revision, is_own)) => {
                    let now_ns = clock.now_ns();
                    if seen != Some(revision) {
                        (seen, since_ns) = (Some(revision), now_ns);
                    }
                    self.revision = revision;
                    let is_free = revision == 0 || is_own || now_ns - since_ns >= ms_to_ns(ttl_ms);
                    if is_free && self.update().await == Ok(true) {
                        return self.revision;
                    }
                }
                Err(_) => self.members.turn_to_next(),
            }
            tokio::time::sleep(self.retry.mul_f64(1.0 + random.random_range(0.0..JITTER_FACTOR))).await;
        }
    }

    /// Returns the revision of the key's last change, 0 where it is absent, and whether this client has it.
    async fn look(&mut self) -> Result<(i64, bool), String> {
        let mut client = self.members.client().await.kv_client();
        let answer = self.members.request(self.timeout, client.get(self.key.as_str(), None)).await?;
        let found = answer.kvs().first();
        Ok(found.map_or((0, false), |found| (found.mod_revision(), found.value() == self.owner.as_bytes())))
    }

    /// Updates the key; returns false if it belongs to another client.
    async fn update(&mut self) -> Result<bool, String> {
        let mut client = self.members.client().await.kv_client();
        loop {
            let key = self.key.as_str();
            let txn = Txn::new()
                .when([Compare::mod_revision(key, CompareOp::Equal, self.revision)])
                .and_then([TxnOp::put(key, self.owner.as_str(), None)])
                .or_else([TxnOp::get(key, None)]);
            let answer = self.members.request(self.timeout, client.txn(txn)).await?;
            if answer.succeeded() {
                self.revision = answer.header().map_or(0, ResponseHeader::revision);
                return Ok(true);
            }
            let Some(TxnOpResponse::Get(found)) = answer.op_responses().into_iter().next() else { return Ok(false) };
            let found = found.kvs().first();
            self.revision = found.map_or(0, etcd_client::KeyValue::mod_revision);
            if found.is_none_or(|found| found.value() != self.owner.as_bytes()) {
                return Ok(false);
            }
            // An earlier update got through, although its answer was lost.
        }
    }
}
