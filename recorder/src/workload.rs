//! Generates the load: operations become due ([`closed`], [`open`]), get a kind, key and value
//! ([`operation_generator`]) and a member ([`route`]), are sent, again if need be ([`attempts`]), and classified
//! ([`client`], [`outcome`]).
//! [`saturation`] detects whether the generator itself was the limit. Before the load, keys are read and filled
//! ([`initial_keys`]), and the database may be filled ([`database`]). Beside it, other clients keep [`leases`] alive
//! ([`renewed`]), compete for a lock ([`locks`]) and watch the keys ([`watches`]), each with dedicated [`connections`].
//! After it, the keys' final values are read ([`final_state`]), and they are removed from external clusters
//! ([`cleanup`]).

mod attempts;
pub mod cleanup;
pub mod client;
mod closed;
mod connections;
pub mod database;
mod failover;
pub mod final_state;
pub mod initial_keys;
mod known_revisions;
mod leases;
mod locks;
mod open;
pub mod operation_generator;
mod outcome;
mod pacer;
mod renewed;
pub mod route;
pub mod saturation;
mod schedule;
mod watches;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use futures_util::future::OptionFuture;
use run_folder::operation::Kind;
use run_folder::spec::{Pacing, WorkloadSpec};
use run_folder::{Operation, RunSpec};
use tokio::sync::watch;

use crate::cluster::Cluster;
use crate::recording::RowSink;
use crate::system::clock::{RunClock, ms_to_ns};
use crate::system::error::{Error, Result};
use crate::system::terminal;
use client::{Clients, Due};
use connections::ConnectionPool;
use known_revisions::KnownRevisions;
use leases::Leases;
use locks::Candidates;
use operation_generator::OperationGenerator;
use route::Route;
use saturation::Effort;
use watches::{Watchers, Writes};

/// A prepared workload. Everything slow is done before time is measured.
pub struct Workload {
    spec: WorkloadSpec,
    seed: u64,
    draws: OperationGenerator,
    route: Arc<Route>,
    clients: Clients,
    seen: KnownRevisions,
    others: OtherClients,
    writes: Writes,
    sink: RowSink,
    /// Notes on its preparation, in sentences.
    notes: Vec<String>,
}

/// Clients beside those of the mix.
#[derive(Default)]
struct OtherClients {
    leases: Option<Leases>,
    candidates: Option<Candidates>,
    watchers: Option<Watchers>,
}

/// State shared by all operations of a running workload.
struct RunningWorkload {
    workload: Workload,
    clock: RunClock,
    stop: watch::Receiver<bool>,
    next_op_id: AtomicI64,
    /// The same for operations of the mix alone.
    next_number: AtomicI64,
}

impl Workload {
    /// Prepares the workload of `spec` against `cluster`.
    pub async fn prepare(spec: &RunSpec, cluster: &Cluster, route: Arc<Route>, sink: RowSink) -> Result<Self> {
        let mut pool = ConnectionPool::new(cluster, &spec.workload).await?;
        let others = OtherClients {
            leases: Leases::prepare(cluster, &spec.workload, &mut pool).await?,
            candidates: Candidates::prepare(cluster, &spec.workload, &mut pool).await?,
            watchers: Watchers::prepare(cluster, spec, &mut pool).await?,
        };
        let (seed, spec) = (spec.seed, spec.workload.clone());
        let looks_at_keys = spec.filled || spec.mix.txn > 0;
        let workload = Arc::new(Self {
            draws: OperationGenerator::new(seed, &spec),
            route,
            clients: Clients::of(cluster, &spec).await?,
            seen: KnownRevisions::new(&spec),
            others,
            writes: Writes::new(spec.watchers),
            sink,
            notes: Vec::new(),
            seed,
            spec,
        });
        let mut notes = match looks_at_keys {
            true => {
                cluster.client.run(initial_keys::take(workload.clone(), workload.clients.kv_clients().await?)).await?
            }
            false => Vec::new(),
        };
        notes.extend(pool.warning);
        notes.extend(connections::keepalive_warning(&workload.spec));
        for note in &notes {
            terminal::line(format_args!("warning: {note}"));
        }
        let workload = Arc::into_inner(workload).ok_or_else(|| Error::run("a task that fills keys does not end"))?;
        Ok(Self { notes, ..workload })
    }

    /// Returns notes on its preparation, in sentences.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Runs the workload from the clients' location, warm-up first, until every operation that became due has its row;
    /// `stop` turning true ends it early. Returns the time after which no operation could become due, in nanoseconds after
    /// time 0.
    pub async fn execute(mut self, cluster: &Cluster, clock: RunClock, stop: watch::Receiver<bool>) -> Result<i64> {
        let (pacing, sink, others) = (self.spec.pacing, self.sink.clone(), std::mem::take(&mut self.others));
        let (next_op_id, next_number) = (AtomicI64::new(0), AtomicI64::new(0));
        let course = Arc::new(RunningWorkload { workload: self, clock, stop, next_op_id, next_number });
        let (end_operations, operations_ended) = watch::channel(false);
        let others = others.run(cluster, &course, &operations_ended);
        let operations = async {
            let ended = match pacing {
                Pacing::Closed => closed::execute(course.clone(), &cluster.client).await,
                Pacing::Even | Pacing::Constant | Pacing::Poisson => {
                    open::execute(course.clone(), &cluster.client).await
                }
            };
            end_operations.send_replace(true);
            ended
        };
        let mut work = std::pin::pin!(async {
            let (end_ns, others) = tokio::join!(operations, others);
            others.and(end_ns)
        });
        tokio::select! {
            ended = &mut work => return ended,
            () = clock.sleep_until(0) => {}
        }
        // The warm-up is over. The CPU use is read on the caller's thread, not on the measured ones.
        let at_zero = Effort::now(clock);
        let ended = work.await;
        sink.live().set_busy_percent(Effort::now(clock).busy_percent_since(&at_zero));
        ended
    }
}

impl OtherClients {
    /// Runs them until the workload is over.
    async fn run(
        self,
        cluster: &Cluster,
        workload: &Arc<RunningWorkload>,
        operations_ended: &watch::Receiver<bool>,
    ) -> Result<()> {
        let leases = self.leases.map(|leases| leases.keep(cluster, workload));
        let lock = self.candidates.map(|candidates| candidates.compete(cluster, workload));
        let watches = self.watchers.map(|watchers| watchers.watch(cluster, workload, operations_ended));
        let (leases, lock, watches) =
            tokio::join!(OptionFuture::from(leases), OptionFuture::from(lock), OptionFuture::from(watches));
        [leases, lock, watches].into_iter().flatten().collect()
    }
}

impl RunningWorkload {
    fn spec(&self) -> &WorkloadSpec {
        &self.workload.spec
    }

    fn deadline_ns(&self) -> i64 {
        ms_to_ns(self.spec().deadline_ms)
    }

    /// Returns the end of the workload's duration, which every run with leases or a lock has.
    fn end_ns(&self) -> i64 {
        ms_to_ns(self.spec().duration_ms.unwrap_or(0))
    }

    /// Returns a row that is not of the mix, to be completed.
    fn row_of_other(&self, kind: Kind, worker: u32, endpoint: u8, intended_ns: i64) -> Operation {
        Operation::due(self.next_op_id(), worker as i32, kind, intended_ns, endpoint)
    }

    /// Returns the next operation, due at `intended_ns`.
    fn due(&self, worker: i32, intended_ns: i64) -> Due {
        let (op_id, number) = (self.next_op_id(), self.next_number.fetch_add(1, Ordering::Relaxed));
        Due { op_id, number, worker, intended_ns, endpoint: self.workload.route.endpoint(number) }
    }

    fn next_op_id(&self) -> i64 {
        self.next_op_id.fetch_add(1, Ordering::Relaxed)
    }

    fn stopped(&self) -> bool {
        *self.stop.borrow()
    }

    /// Returns when the workload has to stop.
    async fn stopping(&self) {
        // An error means that the run has ended already.
        let _ = self.stop.clone().wait_for(|stop| *stop).await;
    }
}
