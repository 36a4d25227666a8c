//! Gives each lease, candidate and watcher dedicated connections, as separate programs have. On a shared connection, a
//! response to any client would postpone the keepalive ping for all of them.

use std::iter::Cycle;
use std::sync::Arc;
use std::vec;

use etcd_client::{Client, ConnectOptions};
use futures_util::future::try_join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::transport::balancer::Balancer;
use recorder_cluster::transport::unary::UnaryClient;
use recorder_system::error::Result;
use recorder_system::open_files;
use run_folder::RunSpec;
use run_folder::spec::{Attachment, WorkloadSpec, ms_as_typed};

use super::client::{keepalive, unary_clients_of};
use super::failover::{Failover, Policy};

/// Open files that are left for recordings, probes, samplers and faults.
const RESERVED_FILES: u64 = 256;
/// grpc-go raises shorter keepalive intervals to this.
const GRPC_GO_KEEPALIVE_MIN_MS: u64 = 10_000;
/// The default of etcd's `--grpc-keepalive-min-time`.
const ETCD_KEEPALIVE_MIN_MS: u64 = 5_000;

/// The kind of program that a lease, candidate or watcher imitates.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClientKind {
    /// Knows all members.
    Plain,
    /// A Kubernetes API server, which knows only its local member unless the run is balanced.
    ApiServer,
    /// The same for watches, which fail while the member has no leader.
    ApiServerWatch,
    /// Does not use gRPC, and so is never balanced.
    Patroni,
}

/// The connections of all leases, candidates and watchers. Each one is opened by its first request, or by its balancer.
pub(super) struct ConnectionPool {
    /// Each set has a client for every member. Sets are reused only if the limit of open files is too low.
    sets: Cycle<vec::IntoIter<Vec<UnaryClient>>>,
    attachment: Attachment,
    seed: u64,
    /// Says that clients share connections, if they do.
    pub(super) warning: Option<String>,
}

impl ConnectionPool {
    /// Prepares the connections for a workload, and raises the limit of open files to cover the mix's too.
    pub(super) async fn new(cluster: &Cluster, run: &RunSpec) -> Result<Self> {
        let spec = &run.workload;
        let leases = spec.leases.map_or(0, |leases| leases.count);
        let candidates = spec.lock.map_or(0, |lock| lock.candidates);
        let clients = u64::from(leases + candidates + spec.watchers);
        let members = cluster.members.len().max(1) as u64;
        let other_files = RESERVED_FILES + u64::from(spec.connections) * members;
        // After failovers, a client is connected to every member.
        let needed = other_files + clients * members;
        let limit = open_files::raise_limit(needed)?;
        let set_count = (limit.saturating_sub(other_files) / members).max(1).min(clients);
        let warning = (set_count < clients).then(|| {
            format!(
                "the hard limit on open files is {limit}, so {clients} lease, lock and watch clients share \
                 {set_count} connections per member and may be slower to detect an unresponsive member; raise the \
                 limit to {needed} (`ulimit -n {needed}` as root, or `nofile` in /etc/security/limits.conf)"
            )
        });
        let mut sets = Vec::new();
        for _ in 0..set_count {
            sets.push(unary_clients_of(cluster, keepalive(spec)).await?);
        }

        Ok(Self { sets: sets.into_iter().cycle(), attachment: spec.attachment.clone(), seed: run.seed, warning })
    }

    /// Returns the connections of `count` clients, which start at different members.
    pub(super) async fn take(&mut self, count: u32, kind: ClientKind) -> Result<Vec<Failover<Client>>> {
        let options = ConnectOptions::new().with_require_leader(kind == ClientKind::ApiServerWatch);
        let mut clients = Vec::new();
        let mut balancers = Vec::new();
        for (number, members) in (0..count).zip(&mut self.sets) {
            let policy = match kind {
                ClientKind::Patroni => Policy::Sticky,
                _ if self.attachment == Attachment::Pinned => Policy::Pinned,
                _ if self.attachment == Attachment::Balanced => {
                    let balancer = Arc::new(Balancer::new(&members, self.seed.wrapping_add(number.into())));
                    balancers.push(balancer.clone());
                    Policy::Balanced(balancer)
                }
                ClientKind::Plain => Policy::Sticky,
                ClientKind::ApiServer | ClientKind::ApiServerWatch => Policy::Pinned,
            };
            let members = try_join_all(members.iter().map(|member| member.etcd_client_with(options.clone()))).await?;
            clients.push(Failover::for_client(members, number).with_policy(policy));
        }
        Balancer::wait_for_all(balancers.iter().map(Arc::as_ref)).await;
        Ok(clients)
    }
}

/// Returns a warning if `--keepalive` is shorter than any Go client's.
pub(super) fn keepalive_warning(spec: &WorkloadSpec) -> Option<String> {
    let keepalive_ms = spec.keepalive_ms.filter(|ms| *ms < GRPC_GO_KEEPALIVE_MIN_MS)?;
    let mut warning = format!(
        "--keepalive {} is below the 10s minimum of Go clients such as etcdctl, so this run detects an unresponsive \
         member sooner than they would",
        ms_as_typed(keepalive_ms)
    );
    if keepalive_ms < ETCD_KEEPALIVE_MIN_MS {
        warning.push_str(
            "; etcd may also disconnect clients that ping more often than every 5s (its default \
             grpc-keepalive-min-time)",
        );
    }
    Some(warning + "; use --keepalive 10s to behave like etcdctl")
}
