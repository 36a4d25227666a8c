//! Lets clients watch all keys of the workload, each through one member, and after an error through the one that its
//! [`super::failover::Policy`] chooses. Every event
//! that reaches a watcher has a row. Its response time counts from when the first client knew of the write, its service time
//! from when the write was acknowledged, or from the event if that came first.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{Client, Error as EtcdError, WatchOptions, WatchResponse};
use futures_util::future::{LocalBoxFuture, join_all};
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::member_index::MemberIndex;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::Operation;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::spec::WatchKind;
use tonic::Status;
use tracing::trace;

use super::client::responder;
use super::connections::ClientKind;
use super::failover::Failover;
use super::final_state::revision;
use super::operation_generator::OperationGenerator;
use super::{Context, Setup, Workload};

/// Pause before a watch resumes at the next member; the longest backoff of etcd's client.
const RETRY: Duration = Duration::from_millis(100);
/// Interval at which it is checked whether all events have arrived after the end.
const END_POLL: Duration = Duration::from_millis(20);
/// Writes that all watchers have are removed from memory at each revision that is a multiple of this.
const FORGET_EVERY: i64 = 256;

/// Clients that will watch the keys of a workload.
pub(super) struct Watchers(Vec<Watcher>);

impl Workload for Watchers {
    async fn prepare(setup: &mut Setup<'_>) -> Result<Option<Self>> {
        if setup.spec.workload.watchers == 0 {
            return Ok(None);
        }
        let revision = revision(setup.spec, setup.cluster).await?;
        let revision = revision.ok_or_else(|| {
            Error::run("--watchers: cannot read the current revision from any member")
                .hint("check that the cluster is healthy, then try again")
        })?;
        let kind = match setup.spec.workload.watch_kind {
            WatchKind::Etcd => ClientKind::Plain,
            WatchKind::Kubernetes => ClientKind::ApiServerWatch,
        };
        let clients = setup.pool.take(setup.spec.workload.watchers, kind).await?;
        let watchers = (0..).zip(clients).map(|(number, members)| Watcher {
            number,
            members,
            revision,
            draws: setup.draws.clone(),
            writes: setup.writes.clone(),
            member_index: setup.cluster.member_index.clone(),
        });
        Ok(Some(Self(watchers.collect())))
    }

    /// Watches until all events have arrived after the last request, or for as long as an operation may take.
    fn run<'a>(&'a mut self, cluster: &'a Cluster, context: &'a Arc<Context>) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let tasks = self.0.drain(..).map(|watcher| cluster.client.spawn(watcher.watch_until_end(context.clone())));
            let error = |error| Error::run(format!("internal error in a watch client: {error}"));
            let watchers: Vec<Watcher> =
                join_all(tasks).await.into_iter().collect::<std::result::Result<_, _>>().map_err(error)?;
            // Once all have ended, so that each is asked for the same writes.
            let error = if context.stopped() { ErrorKind::Interrupted } else { ErrorKind::Deadline };
            watchers.iter().for_each(|watcher| watcher.give_up(context, i64::MAX, Outcome::Unknown, error));
            watchers.iter().try_for_each(|watcher| watcher.members.check_access("--watchers"))
        })
    }
}

/// The writes of which some watcher has yet to be told.
#[derive(Debug)]
pub(super) struct Writes {
    known: Mutex<BTreeMap<i64, Write>>,
    /// The last revision that each watcher was told of.
    told: Vec<AtomicI64>,
}

/// When clients knew of a write.
#[derive(Debug, Clone, Copy)]
struct Write {
    key: i32,
    first_ns: i64,
    acknowledged_ns: Option<i64>,
}

impl Writes {
    pub(super) fn new(watchers: u32) -> Self {
        Self { known: Mutex::default(), told: (0..watchers).map(|_| AtomicI64::new(0)).collect() }
    }

    /// Stores that a write was acknowledged now.
    pub(super) fn acknowledged(&self, key: i32, revision: i64, now_ns: impl Fn() -> i64) {
        if self.told.is_empty() {
            return;
        }
        let mut known = lock(&self.known);
        // Read under the lock, so that no later entry has an earlier time.
        let now_ns = now_ns();
        let write = Write { key, first_ns: now_ns, acknowledged_ns: None };
        known.entry(revision).or_insert(write).acknowledged_ns = Some(now_ns);
    }

    /// Stores that a watcher was told of a write now. Returns what was known of it, and the time.
    fn tell(&self, watcher: u32, key: i32, revision: i64, now_ns: impl Fn() -> i64) -> (Write, i64) {
        let mut known = lock(&self.known);
        let now_ns = now_ns();
        let write = *known.entry(revision).or_insert(Write { key, first_ns: now_ns, acknowledged_ns: None });
        self.told[watcher as usize].store(revision, Ordering::Relaxed);
        if revision % FORGET_EVERY == 0 {
            let told_all = self.told.iter().map(|told| told.load(Ordering::Relaxed)).min().unwrap_or(0);
            *known = known.split_off(&(told_all + 1));
        }
        (write, now_ns)
    }

    /// Returns the writes before a revision that a watcher was not told of.
    fn untold(&self, watcher: u32, before: i64) -> Vec<(i64, Write)> {
        let told = self.told[watcher as usize].load(Ordering::Relaxed);
        let known = lock(&self.known);
        known.range(told + 1..before.max(told + 1)).map(|(revision, write)| (*revision, *write)).collect()
    }
}

struct Watcher {
    number: u32,
    members: Failover<Client>,
    /// The last revision that it was told of. After an error, it watches from the next one on.
    revision: i64,
    draws: Arc<OperationGenerator>,
    writes: Arc<Writes>,
    member_index: MemberIndex,
}

impl Watcher {
    async fn watch_until_end(mut self, context: Arc<Context>) -> Self {
        let clock = context.clock;
        let writes = self.writes.clone();
        let number = self.number;
        let told_all = async {
            context.requests_ended().await;
            let over_ns = clock.now_ns() + context.deadline_ns();
            while clock.now_ns() < over_ns && !writes.untold(number, i64::MAX).is_empty() {
                tokio::time::sleep(END_POLL).await;
            }
        };
        tokio::select! {
            () = told_all => {}
            () = context.stopping() => {}
            () = self.watch(&context) => {}
        }
        self
    }

    /// Records the writes before a revision of which this watcher will not be told.
    fn give_up(&self, context: &Context, before: i64, outcome: Outcome, error: ErrorKind) {
        for (revision, write) in self.writes.untold(self.number, before) {
            let row = self.row(context, write, revision, context.clock.now_ns());
            context.sink.operation(Operation { outcome, error: Some(error), ..row });
            self.writes.told[self.number as usize].store(revision, Ordering::Relaxed);
        }
    }

    fn row(&self, context: &Context, write: Write, revision: i64, now_ns: i64) -> Operation {
        Operation {
            start_ns: Some(write.acknowledged_ns.map_or(now_ns, |acknowledged_ns| acknowledged_ns.min(now_ns))),
            end_ns: now_ns,
            revision: Some(revision),
            key: write.key,
            ..context.new_row(Kind::Watch, self.number, self.members.member(), write.first_ns)
        }
    }

    /// Watches through one member after the other.
    async fn watch(&mut self, context: &Context) {
        loop {
            let result = self.watch_one(context).await;
            trace!(watcher = self.number, member = self.members.member(), ?result, "the watch ended");
            self.members.observe(result.as_ref().err());
            self.members.turn_to_next();
            tokio::time::sleep(RETRY).await;
        }
    }

    async fn watch_one(&mut self, context: &Context) -> std::result::Result<(), EtcdError> {
        let options = WatchOptions::new().with_range(self.draws.end()).with_start_revision(self.revision + 1);
        // After a pause, all that was missed comes in one message.
        let mut client = self.members.client().await.watch_client().max_decoding_message_size(usize::MAX);
        let mut watched = client.watch(self.draws.key(0), Some(options)).await?;
        while let Some(message) = watched.message().await? {
            // This is how etcd denies a watch.
            if message.created() && message.canceled() {
                return Err(Status::permission_denied(message.cancel_reason()).into());
            }
            self.members.observe(None);
            if message.canceled() {
                if message.compact_revision() > 0 {
                    self.give_up(context, message.compact_revision(), Outcome::Failed, ErrorKind::Compacted);
                    self.revision = message.compact_revision() - 1;
                }
                return Ok(());
            }
            self.take(context, &message);
        }
        Ok(())
    }

    fn take(&mut self, context: &Context, message: &WatchResponse) {
        let header = message.header();
        for kv in message.events().iter().filter_map(|event| event.kv()) {
            let revision = kv.mod_revision();
            self.revision = revision;
            // Between the workload's keys there may be others.
            let Some(key) = self.draws.number(kv.key()) else { continue };
            let (write, now_ns) = self.writes.tell(self.number, key, revision, || context.clock.now_ns());
            let row = self.row(context, write, revision, now_ns);
            context.sink.operation(Operation {
                outcome: Outcome::Ok,
                member: header.and_then(|header| responder(&self.member_index, row.endpoint, header.member_id())),
                raft_term: header.map(|header| header.raft_term() as i64),
                value_bytes: kv.value().len() as i32,
                ..row
            });
        }
    }
}
