//! Generates the load. Each kind of load is a [`Workload`]: the mix of [`requests`], and concurrently with it clients
//! that keep [`leases`] alive ([`renewed`]), compete for a lock ([`locks`]) and watch the keys ([`watches`]), each with
//! dedicated [`connections`]. A [`burst`] is load as a fault.
//!
//! Before the load, the room for its writes is estimated ([`space`]), and the database may be filled ([`database`]).
//! [`saturation`] detects whether the generator itself was the limit. After the load, the keys' final values are read
//! ([`final_state`]), and they are removed from external clusters ([`cleanup`]).

mod attempts;
pub(crate) mod burst;
pub mod cleanup;
pub(crate) mod client;
mod closed;
mod connections;
mod context;
pub mod database;
mod failover;
pub(crate) mod final_state;
pub mod initial_keys;
mod known_revisions;
mod leases;
mod locks;
mod open;
pub mod operation_generator;
mod outcome;
mod pacer;
mod patroni;
mod renewed;
mod requests;
pub mod route;
pub(crate) mod saturation;
mod schedule;
pub mod space;
mod watches;

use std::sync::Arc;

use futures_util::future::{LocalBoxFuture, join_all};
use recorder_cluster::cluster::Cluster;
use recorder_system::clock::RunClock;
use recorder_system::error::Result;
use recorder_system::reporter;
use run_folder::RunSpec;
use tokio::sync::watch;
use tracing::debug;

use crate::recording::RowSink;
use connections::ConnectionPool;
use context::Context;
use leases::Leases;
use locks::Candidates;
use operation_generator::OperationGenerator;
use requests::Requests;
use route::Route;
use saturation::Effort;
use watches::{Watchers, Writes};

/// One kind of load on the cluster. To add one, implement this trait and add a line to [`Workloads::prepare`].
trait Workload {
    /// Does everything slow before the run's clock starts. Returns `None` if the run has no such load. The result is
    /// dropped without being run if the run fails or is interrupted before its start.
    async fn prepare(setup: &mut Setup<'_>) -> Result<Option<Self>>
    where
        Self: Sized;

    /// Runs until the end of the run or [`Context::stopping`], writes its rows, and cleans up. The value
    /// itself is dropped when all workloads have ended.
    fn run<'a>(&'a mut self, cluster: &'a Cluster, context: &'a Arc<Context>) -> LocalBoxFuture<'a, Result<()>>;
}

/// What workloads share while they are prepared.
struct Setup<'a> {
    spec: &'a RunSpec,
    cluster: &'a Cluster,
    route: Arc<Route>,
    pool: ConnectionPool,
    draws: Arc<OperationGenerator>,
    writes: Arc<Writes>,
    is_benchmark: bool,
    /// Warnings for the terminal and the manifest.
    notes: Vec<String>,
}

impl Setup<'_> {
    async fn prepare<W: Workload + 'static>(&mut self) -> Result<Option<Box<dyn Workload>>> {
        let Some(workload) = W::prepare(self).await? else { return Ok(None) };
        debug!(workload = std::any::type_name::<W>(), "prepared");
        Ok(Some(Box::new(workload)))
    }
}

/// The prepared workloads of a run.
pub struct Workloads {
    workloads: Vec<Box<dyn Workload>>,
    spec: RunSpec,
    sink: RowSink,
    notes: Vec<String>,
    requests_end_ns: watch::Sender<Option<i64>>,
}

impl Workloads {
    /// Prepares the workloads of `spec` against `cluster`.
    pub async fn prepare(
        spec: &RunSpec,
        cluster: &Cluster,
        route: Arc<Route>,
        sink: RowSink,
        is_benchmark: bool,
    ) -> Result<Self> {
        let mut setup = Setup {
            spec,
            cluster,
            route,
            pool: ConnectionPool::new(cluster, spec).await?,
            draws: Arc::new(OperationGenerator::new(spec.seed, &spec.workload)),
            writes: Arc::new(Writes::new(spec.workload.watchers)),
            is_benchmark,
            notes: Vec::new(),
        };
        let workloads = [
            // Prepared first, so that watchers begin after the keys are filled. Started first, so that they do not wait
            // behind thousands of other clients.
            setup.prepare::<Arc<Requests>>().await?,
            setup.prepare::<Leases>().await?,
            setup.prepare::<Candidates>().await?,
            setup.prepare::<Watchers>().await?,
        ];
        let workloads = workloads.into_iter().flatten().collect();
        let mut notes = setup.notes;
        notes.extend(setup.pool.warning);
        notes.extend(connections::keepalive_warning(&spec.workload));
        for note in &notes {
            reporter::warning(note);
        }
        Ok(Self { workloads, spec: spec.clone(), sink, notes, requests_end_ns: watch::Sender::new(None) })
    }

    /// Returns notes on their preparation, in sentences.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns a future that ends when every request of the mix has its row. Watchers may still wait for events then.
    pub(crate) fn requests_ended(&self) -> impl Future<Output = ()> + use<> {
        let mut end_ns = self.requests_end_ns.subscribe();
        // An error means that all workloads have ended.
        async move { drop(end_ns.wait_for(Option::is_some).await) }
    }

    /// Runs the workloads from the clients' location, warm-up first, until every operation that became due has its row;
    /// `stop` turning true ends them early. Returns the time after which no request could become due, in nanoseconds after
    /// time 0.
    pub async fn execute(mut self, cluster: &Cluster, clock: RunClock, stop: watch::Receiver<bool>) -> Result<i64> {
        let context = Arc::new(Context::new(self.spec, clock, self.sink, stop, self.requests_end_ns));
        let mut work = std::pin::pin!(async {
            let results = join_all(self.workloads.iter_mut().map(|workload| workload.run(cluster, &context))).await;
            debug!(?results, stopped = context.stopped(), "the workloads have ended");
            results.into_iter().collect::<Result<()>>()?;
            Ok(context.requests_ended().await)
        });
        tokio::select! {
            ended = &mut work => return ended,
            () = clock.sleep_until(0) => debug!("the warm-up is over"),
        }
        // The CPU use is read on the caller's thread, not on the measured ones.
        let at_zero = Effort::now(clock);
        let ended = work.await;
        context.sink.live().set_busy_percent(Effort::now(clock).busy_percent_since(&at_zero));
        ended
    }
}
