//! Detects whether containers that the recorder did not create are in use: load and faults would affect their users.

use std::time::Duration;

use etcd_client::ResponseHeader;
use itertools::Itertools;
use procfs::net::TcpState;
use procfs::process::Process;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::containers::members::access_to;
use recorder_cluster::discovery::local_process::tcp_sockets;
use recorder_cluster::discovery::query;
use recorder_cluster::transport::sockets::Sockets;
use recorder_faults::docker::{FoundCluster, MemberContainer};
use recorder_system::error::{Error, Result};

use crate::ui::terminal;

/// How long the revision is watched for writes.
const WATCHED: Duration = Duration::from_secs(1);

/// Refuses containers that the recorder did not create and that others use. Callers skip this where the user requested
/// them.
pub(super) async fn refuse(cluster: &FoundCluster, credentials: &Credentials) -> Result<()> {
    if cluster.made_by_us {
        return Ok(());
    }
    let Some(sign) = by_others(cluster, credentials).await else { return Ok(()) };
    Err(Error::environment(format!(
        "the cluster in containers {} is in use by other clients: {sign}",
        cluster.naming.members(cluster.members.len() as u8)
    ))
    .hint(
        "use --cluster sandbox for a separate cluster, or --cluster docker to apply load and faults to this one anyway",
    ))
}

/// Returns a sign that others use the cluster; `None` when there is none.
async fn by_others(cluster: &FoundCluster, credentials: &Credentials) -> Option<String> {
    for member in &cluster.members {
        let clients = clients_of(member);
        if !clients.is_empty() {
            return Some(format!("{} has connections from {}", member.name, clients.join(", ")));
        }
    }
    match count_writes(cluster, credentials).await {
        Ok(0) => None,
        Ok(written) => Some(format!("it received {written} writes in {} s", WATCHED.as_secs())),
        // No error, because a member that does not respond must still be restartable.
        Err(problem) => {
            terminal::line(format_args!(
                "warning: cannot check whether other clients are writing to the containers: {}",
                problem
            ));
            None
        }
    }
}

/// Returns the number of revisions that are written within [`WATCHED`].
async fn count_writes(cluster: &FoundCluster, credentials: &Credentials) -> std::result::Result<i64, String> {
    let before = revision(cluster, credentials).await?;
    tokio::time::sleep(WATCHED).await;
    // The second response may come from a member that is behind.
    Ok((revision(cluster, credentials).await? - before).max(0))
}

/// Returns the revision of the first member that responds, or the last member's problem.
async fn revision(cluster: &FoundCluster, credentials: &Credentials) -> std::result::Result<i64, String> {
    let sockets = Sockets::own(access_to(cluster, credentials).map_err(|error| error.one_line())?);
    let mut last_problem = String::new();
    for member in &cluster.members {
        let answer = query::ask_by_any(&sockets, member.client_addresses()).await;
        match answer.map(|answer| answer.status.header().map(ResponseHeader::revision)) {
            Ok(Some(revision)) => return Ok(revision),
            Ok(None) => last_problem = format!("{}: its status response contains no revision", member.name),
            Err(problem) => last_problem = format!("{}: {problem}", member.name),
        }
    }
    Err(last_problem)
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
