//! Detects whether a cluster that the recorder did not create is in use: load and faults would affect its users.

use std::time::Duration;

use etcd_client::ResponseHeader;
use futures_util::future::join_all;
use itertools::Itertools;
use procfs::net::TcpState;
use procfs::process::Process;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::containers::members::access_to;
use recorder_cluster::discovery::local_process::tcp_sockets;
use recorder_cluster::discovery::metrics::{MetricsPage, MetricsSource};
use recorder_cluster::discovery::query;
use recorder_cluster::transport::addresses;
use recorder_cluster::transport::sockets::Sockets;
use recorder_faults::docker::{FoundCluster, MemberContainer};
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::runtime;
use run_folder::in_words::counted;
use run_folder::spec::{Pacing, WorkloadSpec};
use telemetry::metrics::samples_with_prefix;

use crate::ui::terminal;

/// How long the members are watched for requests.
const WATCHED: Duration = Duration::from_secs(1);
/// A health check may read from each member once in that time.
const HEALTH_CHECK_READS: f64 = 1.0;

/// Refuses containers that the recorder did not create and that others use. Callers skip this where the user requested
/// them.
pub(super) async fn refuse(cluster: &FoundCluster, credentials: &Credentials) -> Result<()> {
    if cluster.made_by_us {
        return Ok(());
    }
    let mut sign = cluster.members.iter().find_map(describe_connections);
    if sign.is_none() {
        let addresses = cluster.members.iter().flat_map(MemberContainer::client_addresses).map_into().collect_vec();
        sign = describe_writes(&Sockets::own(access_to(cluster, credentials)?), &addresses).await;
    }
    let Some(sign) = sign else { return Ok(()) };
    Err(Error::environment(format!(
        "the cluster in containers {} is in use by other clients: {sign}",
        cluster.naming.members(cluster.members.len() as u8)
    ))
    .hint(
        "use --cluster sandbox for a separate cluster, or --cluster docker to apply load and faults to this one anyway",
    ))
}

/// Whether clients would send as fast as the cluster responds, although the user has not said how many there are.
pub(crate) fn is_unlimited(workload: &WorkloadSpec, inherits_load: bool) -> bool {
    // `--load` first measures the capacity.
    let is_closed_loop = workload.pacing == Pacing::Closed || workload.load.is_some();
    is_closed_loop && (workload.defaults.concurrency || inherits_load)
}

/// Fails if other clients use the cluster at `--endpoints`.
pub(crate) fn refuse_unlimited_load(endpoints: &str, credentials: &Credentials) -> Result<()> {
    let endpoints = addresses::parse(endpoints)?;
    let sockets = Sockets::own(addresses::access(&endpoints, credentials)?);
    let addresses = endpoints.iter().map(|endpoint| endpoint.address).collect_vec();
    let (writes, readers) = runtime()?.block_on(async {
        let readers = join_all(addresses.iter().map(|address| describe_readers(&sockets, *address)));
        tokio::join!(describe_writes(&sockets, &addresses), readers)
    });
    let Some(sign) = writes.or(readers.into_iter().flatten().next()) else { return Ok(()) };
    Err(Error::environment(format!(
        "the cluster at --endpoints is in use by other clients, which an unlimited load would slow down: {sign}"
    ))
    .hint("limit the load with --rate, as in --rate 50, or give --concurrency to send as fast as the cluster responds"))
}

/// Describes the writes within [`WATCHED`], if there are any.
async fn describe_writes(sockets: &Sockets, addresses: &[Address]) -> Option<String> {
    match count_writes(sockets, addresses).await {
        Ok(0) => None,
        Ok(writes) => Some(format!("it received {} in {} s", counted(writes, "write"), WATCHED.as_secs())),
        // No error, because a member that does not respond must still be restartable.
        Err(problem) => {
            terminal::line(format_args!("warning: cannot check whether other clients are writing: {problem}"));
            None
        }
    }
}

async fn count_writes(sockets: &Sockets, addresses: &[Address]) -> std::result::Result<u64, String> {
    let before = revision(sockets, addresses).await?;
    tokio::time::sleep(WATCHED).await;
    // The second response may come from a member that is behind.
    Ok((revision(sockets, addresses).await? - before).max(0).unsigned_abs())
}

/// Returns the revision of the first member that responds.
async fn revision(sockets: &Sockets, addresses: &[Address]) -> std::result::Result<i64, String> {
    let answer = query::ask_by_any(sockets, addresses.iter().copied()).await?;
    answer.status.header().map(ResponseHeader::revision).ok_or_else(|| "the status has no revision".to_owned())
}

/// Describes a member's clients that write nothing, if its metrics show any.
async fn describe_readers(sockets: &Sockets, address: Address) -> Option<String> {
    let (source, before) = MetricsSource::new(sockets, address).locate().await;
    let before = before.ok()?;
    for (method, noun) in [("Watch", "open watch stream"), ("LeaseKeepAlive", "open lease stream")] {
        let open = count_calls(&before, "grpc_server_started_total", "grpc_method", method)
            - count_calls(&before, "grpc_server_handled_total", "grpc_method", method);
        if open >= 1.0 {
            return Some(format!("{address} has {}", counted(open as u64, noun)));
        }
    }
    tokio::time::sleep(WATCHED).await;
    // A load balancer may lead to another member.
    let after = source.locate().await.1.ok().filter(|after| after.member_id == before.member_id)?;
    // Every method for keys counts, since a transaction or a stream can read them too.
    let [reads_before, reads_after] =
        [before, after].map(|page| count_calls(&page, "grpc_server_started_total", "grpc_service", "etcdserverpb.KV"));
    let reads = reads_after - reads_before;
    (reads > HEALTH_CHECK_READS).then(|| format!("{address} received {reads} reads in {} s", WATCHED.as_secs()))
}

fn count_calls(page: &MetricsPage, metric: &str, label: &str, value: &str) -> f64 {
    let samples = samples_with_prefix(&page.text, metric);
    samples.filter(|sample| sample.label(label) == Some(value)).map(|sample| sample.value).sum()
}

fn describe_connections(member: &MemberContainer) -> Option<String> {
    let clients = clients_of(member);
    (!clients.is_empty()).then(|| format!("{} has connections from {}", member.name, clients.join(", ")))
}

/// Returns the remote addresses connected to a member's client port.
fn clients_of(member: &MemberContainer) -> Vec<String> {
    let Some(pid) = member.state.pid else { return Vec::new() };
    tcp_sockets(Process::new(pid), TcpState::Established)
        .iter()
        .filter(|socket| socket.local_address.port() == member.client_port)
        // Connections of a member or its health check to itself do not count.
        .filter(|socket| socket.remote_address.ip() != socket.local_address.ip())
        .map(|socket| socket.remote_address.ip().to_string())
        .sorted()
        .dedup()
        .collect()
}
