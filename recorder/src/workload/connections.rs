//! Gives each lease, candidate and watcher dedicated connections, as separate programs have. On a shared connection, a
//! response to any client would postpone the keepalive ping for all of them.

use std::iter::Cycle;
use std::time::Duration;
use std::vec;

use etcd_client::Client;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use run_folder::spec::{WorkloadSpec, ms_as_typed};

use super::client::members_of;
use super::failover::Failover;
use crate::cluster::Cluster;
use crate::system::error::{Error, Result};

/// Open files that are left for recordings, probes, samplers and faults.
const RESERVED_FILES: u64 = 256;
/// grpc-go raises shorter keepalive intervals to this.
const GRPC_GO_KEEPALIVE_MIN_MS: u64 = 10_000;
/// The default of etcd's `--grpc-keepalive-min-time`.
const ETCD_KEEPALIVE_MIN_MS: u64 = 5_000;

/// The connections of all leases, candidates and watchers. Each one is opened by its first request.
pub(super) struct ConnectionPool {
    /// Each set has a client for every member. Sets are reused only if the limit of open files is too low.
    sets: Cycle<vec::IntoIter<Vec<Client>>>,
    /// Says that clients share connections, if they do.
    pub(super) warning: Option<String>,
}

impl ConnectionPool {
    /// Prepares the connections for a workload, and raises the limit of open files to cover the mix's too.
    pub(super) async fn new(cluster: &Cluster, spec: &WorkloadSpec) -> Result<Self> {
        let leases = spec.leases.map_or(0, |leases| leases.count);
        let candidates = spec.lock.map_or(0, |lock| lock.candidates);
        let clients = u64::from(leases + candidates + spec.watchers);
        let members = cluster.members.len().max(1) as u64;
        let other_files = RESERVED_FILES + u64::from(spec.connections) * members;
        // After failovers, a client is connected to every member.
        let needed = other_files + clients * members;
        let limit = raise_open_files_limit(needed).map_err(|errno| {
            Error::environment(format!("cannot raise the limit of open files to {needed}: {errno}"))
        })?;
        let set_count = (limit.saturating_sub(other_files) / members).max(1).min(clients);
        let warning = (set_count < clients).then(|| {
            format!(
                "{clients} leases, candidates and watchers share {set_count} connections to each member, so they may \
                 notice a hanging member later than separate clients: the hard limit of open files is {limit}; raise \
                 it to {needed} (`ulimit -n {needed}` as root, or `nofile` in /etc/security/limits.conf)"
            )
        });
        let mut sets = Vec::new();
        for _ in 0..set_count {
            sets.push(members_of(cluster, spec.keepalive_ms.map(Duration::from_millis)).await?);
        }
        Ok(Self { sets: sets.into_iter().cycle(), warning })
    }

    /// Returns the connections of `count` clients, which start at different members.
    pub(super) fn take(&mut self, count: u32) -> Vec<Failover<Client>> {
        (0..count).zip(&mut self.sets).map(|(number, members)| Failover::for_client(members, number)).collect()
    }
}

/// Raises the soft limit of open files to `needed` as far as the hard limit allows, and returns the new soft limit.
fn raise_open_files_limit(needed: u64) -> nix::Result<u64> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let raised = needed.min(hard).max(soft);
    if raised > soft {
        setrlimit(Resource::RLIMIT_NOFILE, raised, hard)?;
    }
    Ok(raised)
}

/// Returns a warning if `--keepalive` is shorter than any Go client's.
pub(super) fn keepalive_warning(spec: &WorkloadSpec) -> Option<String> {
    let keepalive_ms = spec.keepalive_ms.filter(|ms| *ms < GRPC_GO_KEEPALIVE_MIN_MS)?;
    let mut warning = format!(
        "--keepalive {}: Go clients such as etcdctl wait at least 10s, so they notice a hanging member later than in this run",
        ms_as_typed(keepalive_ms)
    );
    if keepalive_ms < ETCD_KEEPALIVE_MIN_MS {
        warning.push_str(
            "; by default, etcd also closes connections that ping more often than every 5s (grpc-keepalive-min-time), \
             which causes disconnections without any fault",
        );
    }
    Some(warning + "; use --keepalive 10s to behave like etcdctl")
}
