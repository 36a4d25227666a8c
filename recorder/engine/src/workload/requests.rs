//! The mix of requests, which every run has. Requests become due ([`closed`], [`open`]), get a kind, key and value
//! ([`OperationGenerator`]) and a member ([`Route`]), are sent, again if need be ([`super::attempts`]), and classified
//! ([`super::client`], [`super::outcome`]). Before the first one, the keys are read and filled ([`initial_keys`]).

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use futures_util::future::LocalBoxFuture;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::write_budget::WriteBudget;
use recorder_system::error::Result;
use run_folder::spec::{Pacing, WorkloadSpec};

use super::client::{Clients, Due, clients_of};
use super::known_revisions::KnownRevisions;
use super::operation_generator::OperationGenerator;
use super::route::Route;
use super::watches::Writes;
use super::{Context, Setup, Workload, closed, initial_keys, open};

/// The prepared mix of requests.
pub(super) struct Requests {
    pub(super) spec: WorkloadSpec,
    pub(super) draws: Arc<OperationGenerator>,
    pub(super) clients: Clients,
    pub(super) seen: KnownRevisions,
    pub(super) writes: Arc<Writes>,
    pub(super) budget: Arc<WriteBudget>,
    route: Arc<Route>,
}

impl Workload for Arc<Requests> {
    async fn prepare(setup: &mut Setup<'_>) -> Result<Option<Self>> {
        let spec = &setup.spec.workload;
        let requests = Arc::new(Requests {
            spec: spec.clone(),
            draws: setup.draws.clone(),
            clients: Clients::new(setup.cluster, setup.spec).await?,
            seen: KnownRevisions::new(spec),
            writes: setup.writes.clone(),
            budget: setup.cluster.budget.clone(),
            route: setup.route.clone(),
        });
        if spec.filled || spec.mix.txn > 0 {
            // Separate connections, because this traffic would enlarge the windows of the measured ones.
            let members = clients_of(setup.cluster, None).await?;
            let preparing = initial_keys::prepare(requests.clone(), members, setup.is_benchmark);
            setup.notes.extend(setup.cluster.client.run(preparing).await?.err());
        }
        Ok(Some(requests))
    }

    fn run<'a>(&'a mut self, cluster: &'a Cluster, context: &'a Arc<Context>) -> LocalBoxFuture<'a, Result<()>> {
        let workload = Arc::new(RunningRequests {
            requests: self.clone(),
            context: context.clone(),
            next_number: AtomicI64::new(0),
        });
        Box::pin(async move {
            let ended = match context.spec.pacing {
                Pacing::Closed => closed::execute(workload, &cluster.client).await,
                Pacing::Even | Pacing::Constant | Pacing::Poisson => open::execute(workload, &cluster.client).await,
            };
            // Also after an error, because other workloads wait for it.
            context.end_requests(*ended.as_ref().unwrap_or(&context.clock.now_ns()));
            ended.map(drop)
        })
    }
}

/// State shared by all requests of a run.
pub(super) struct RunningRequests {
    pub(super) requests: Arc<Requests>,
    pub(super) context: Arc<Context>,
    next_number: AtomicI64,
}

impl RunningRequests {
    pub(super) fn spec(&self) -> &WorkloadSpec {
        &self.requests.spec
    }

    /// Returns the next request, due at `intended_ns`.
    pub(super) fn due(&self, worker: i32, intended_ns: i64) -> Due {
        let op_id = self.context.next_op_id();
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let endpoint = match self.requests.clients.balancer(number) {
            Some(balancer) => balancer.next_member(),
            None if self.spec().is_pinned_closed_loop() => self.requests.route.endpoint(worker.into()),
            None => self.requests.route.endpoint(number),
        };
        Due { op_id, number, worker, intended_ns, endpoint }
    }
}
