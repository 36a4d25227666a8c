//! Lets candidates compete for a lock beside the operations: with leases, as etcd's package `concurrency` does, with a key
//! that its owner updates, as client-go does for controllers of Kubernetes, or as [Patroni](super::patroni) does.
//!
//! A candidate that gets the lock has a row whose time is that for which no candidate had it. One that loses it has a row
//! that failed.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, Error as EtcdError, EventType, GetOptions, PutOptions, ResponseHeader, SortOrder,
    SortTarget, Txn, TxnOp, TxnOpResponse, WatchOptions,
};
use futures_util::future::{LocalBoxFuture, join_all};
use rand::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_cluster::cluster::Cluster;
use recorder_system::clock::RunClock;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::Operation;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::spec::{LockKind, LockSpec};
use tracing::debug;

use super::connections::ClientKind;
use super::failover::Failover;
use super::leases::check_ttl;
use super::patroni::LeaderKey;
use super::renewed::{self, Renewed};
use super::{Context, Setup, Workload};

/// Candidates that will compete for a lock.
pub(super) struct Candidates {
    spec: LockSpec,
    clients: Vec<Failover<Client>>,
    /// All keys of the lock begin with it.
    prefix: String,
}

impl Workload for Candidates {
    async fn prepare(setup: &mut Setup<'_>) -> Result<Option<Self>> {
        let workload = &setup.spec.workload;
        let Some(spec) = workload.lock else { return Ok(None) };
        if spec.kind != LockKind::Kubernetes {
            check_ttl(setup.cluster, "--lock: ttl", spec.ttl_s).await?;
        }
        let kind = match spec.kind {
            LockKind::Etcd => ClientKind::Plain,
            // A controller uses the API server on its machine.
            LockKind::Kubernetes => ClientKind::ApiServer,
            LockKind::Patroni => ClientKind::Patroni,
        };
        Ok(Some(Self {
            spec,
            clients: setup.pool.take(spec.candidates, kind).await?,
            prefix: format!("{}lock/", workload.key_prefix),
        }))
    }

    fn run<'a>(&'a mut self, cluster: &'a Cluster, context: &'a Arc<Context>) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let holders = Arc::new(Holders { state: Mutex::new((0, context.clock.now_ns())) });
            let tasks = (0..).zip(self.clients.drain(..)).map(|(number, members)| {
                let renewed = match self.spec.kind {
                    LockKind::Etcd => Renewed::Lease(renewed::Lease::new(members, self.spec.ttl_s)),
                    LockKind::Patroni => {
                        Renewed::LeaderKey(LeaderKey::new(members, format!("{}leader", self.prefix), number, self.spec))
                    }
                    LockKind::Kubernetes => {
                        // As client-go chooses them.
                        let (timeout_ms, retry_ms) = ((self.spec.give_up_ms / 2).max(1000), self.spec.renew_ms);
                        let times = [timeout_ms, retry_ms].map(Duration::from_millis);
                        Renewed::Key(renewed::Key::new(members, format!("{}holder", self.prefix), number, times))
                    }
                };
                let random = Xoshiro256PlusPlus::seed_from_u64(context.seed.wrapping_add(number.into()));
                let candidate = Candidate { number, spec: self.spec, prefix: self.prefix.clone(), renewed, random };
                cluster.client.spawn(candidate.compete_until_end(context.clone(), holders.clone()))
            });
            for ended in join_all(tasks).await {
                ended.map_err(|error| Error::run(format!("internal error in a lock client: {error}")))??;
            }
            let (end_ns, (count, free_since_ns)) =
                (context.clock.now_ns().min(context.end_ns()), *lock(&holders.state));
            if count == 0 && free_since_ns < end_ns {
                context.sink.operation(Operation {
                    start_ns: Some(free_since_ns),
                    end_ns,
                    outcome: Outcome::Unknown,
                    error: Some(if context.stopped() { ErrorKind::Interrupted } else { ErrorKind::Deadline }),
                    ..context.new_row(Kind::Lock, 0, 0, free_since_ns)
                });
            }
            Ok(())
        })
    }
}

/// How many candidates have the lock and have not given it up, and since when none had it.
struct Holders {
    state: Mutex<(u32, i64)>,
}

impl Holders {
    /// Adds one. Returns since when the lock was free.
    fn add(&self, now_ns: i64) -> i64 {
        let (count, free_since_ns) = &mut *lock(&self.state);
        *count += 1;
        if *count == 1 { *free_since_ns } else { now_ns }
    }

    fn is_held(&self) -> bool {
        lock(&self.state).0 > 0
    }

    fn remove(&self, now_ns: i64) {
        let (count, free_since_ns) = &mut *lock(&self.state);
        *count -= 1;
        *free_since_ns = now_ns;
    }
}

struct Candidate {
    number: u32,
    spec: LockSpec,
    prefix: String,
    renewed: Renewed,
    random: Xoshiro256PlusPlus,
}

impl Candidate {
    async fn compete_until_end(mut self, context: Arc<Context>, holders: Arc<Holders>) -> Result<()> {
        tokio::select! {
            biased;
            () = context.clock.sleep_until(context.end_ns()) => {}
            () = context.stopping() => {}
            Err(denied) = self.compete(&context, &holders) => return Err(denied),
        }
        self.renewed.members().check_access("--candidates")?;
        self.renewed.end().await;
        Ok(())
    }

    /// Gets the lock, holds it until it is lost, and begins again, unless it was lost because etcd denies access.
    async fn compete(&mut self, context: &Context, holders: &Holders) -> Result<!> {
        let (clock, LockSpec { renew_ms, give_up_ms, .. }) = (context.clock, self.spec);
        loop {
            let revision = self.get(clock, holders).await;
            let got_ns = clock.now_ns();
            let free_since_ns = holders.add(got_ns);
            let row = context.new_row(Kind::Lock, self.number, self.renewed.members().member(), free_since_ns);
            context.sink.operation(Operation {
                start_ns: Some(free_since_ns),
                end_ns: got_ns,
                outcome: Outcome::Ok,
                revision: Some(revision),
                ..row
            });
            debug!(candidate = self.number, revision, "acquired the lock");
            let due_ns = self.renewed.keep(clock, renew_ms, give_up_ms).await;
            self.renewed.members().check_access("--candidates")?;
            let lost_ns = clock.now_ns();
            holders.remove(lost_ns);
            debug!(candidate = self.number, "lost the lock");
            context.sink.operation(Operation {
                start_ns: Some(due_ns),
                end_ns: lost_ns,
                outcome: Outcome::Failed,
                error: Some(ErrorKind::LockLost),
                ..context.new_row(Kind::Lock, self.number, self.renewed.members().member(), due_ns)
            });
        }
    }

    /// Waits until this candidate has the lock. Returns the revision of that.
    async fn get(&mut self, clock: RunClock, holders: &Holders) -> i64 {
        let LockSpec { ttl_s, renew_ms, give_up_ms, .. } = self.spec;
        loop {
            self.renewed.members().turn_to_next();
            let lease = match &mut self.renewed {
                Renewed::LeaderKey(key) => return key.take_over(|| holders.is_held()).await,
                Renewed::Key(key) => return key.take_over(clock, u64::from(ttl_s) * 1000, &mut self.random).await,
                Renewed::Lease(lease) => {
                    lease.get().await;
                    lease.id()
                }
            };
            let won = queue_up(self.renewed.members().clone(), self.prefix.clone(), lease);
            tokio::select! {
                biased;
                revision = won => {
                    self.renewed.abandon();
                    return revision;
                }
                _ = self.renewed.keep(clock, renew_ms, give_up_ms) => {}
            }
        }
    }
}

/// Puts a key that goes with the lease, and waits until all older ones of the lock are gone. Returns its revision.
async fn queue_up(mut members: Failover<Client>, prefix: String, lease: i64) -> i64 {
    loop {
        match try_to_queue_up(members.client().await, &prefix, lease).await {
            Ok(revision) => return revision,
            Err(_) => members.turn_to_next(),
        }
        tokio::time::sleep(renewed::RETRY).await;
    }
}

async fn try_to_queue_up(client: Client, prefix: &str, lease: i64) -> std::result::Result<i64, EtcdError> {
    let (mut kv, key) = (client.kv_client(), format!("{prefix}{lease:x}"));
    let txn = Txn::new()
        .when([Compare::create_revision(key.as_str(), CompareOp::Equal, 0)])
        .and_then([TxnOp::put(key.as_str(), "", Some(PutOptions::new().with_lease(lease)))])
        .or_else([TxnOp::get(key.as_str(), None)]);
    let answer = kv.txn(txn).await?;
    let own_revision = match answer.op_responses().into_iter().next() {
        // An earlier request got through, although its answer was lost.
        Some(TxnOpResponse::Get(get)) => get.kvs().first().map_or(0, etcd_client::KeyValue::create_revision),
        _ => answer.header().map_or(0, ResponseHeader::revision),
    };
    loop {
        let up_to_own = GetOptions::new()
            .with_prefix()
            .with_max_create_revision(own_revision)
            .with_sort(SortTarget::Create, SortOrder::Descend)
            .with_limit(2);
        let answer = kv.get(prefix, Some(up_to_own)).await?;
        let last = match answer.kvs() {
            [own] if own.create_revision() == own_revision => return Ok(own_revision),
            // Only the last one before this key is watched, so that one deletion notifies only one candidate.
            [own, last] if own.create_revision() == own_revision => last,
            _ => {
                return Err(EtcdError::ElectError(
                    "the lease expired or was revoked, so its lock key was deleted".into(),
                ));
            }
        };
        wait_for_deletion(&client, last.key(), answer.header().map_or(0, ResponseHeader::revision)).await?;
    }
}

/// Waits until a key that existed at `revision` is deleted.
pub(super) async fn wait_for_deletion(
    client: &Client,
    key: &[u8],
    revision: i64,
) -> std::result::Result<(), EtcdError> {
    let options = WatchOptions::new().with_start_revision(revision + 1);
    let mut watched = client.watch_client().watch(key, Some(options)).await?;
    loop {
        let message = watched.message().await?.filter(|message| !message.canceled());
        let message = message.ok_or_else(|| EtcdError::WatchError("the member closed the watch".into()))?;
        if message.events().iter().any(|event| event.event_type() == EventType::Delete) {
            return Ok(());
        }
    }
}
