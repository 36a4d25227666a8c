//! Listeners on the host's loopback that forward connections to the members. All data pass through the recorder, so
//! they must not be used for measurements.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use nix::unistd::geteuid;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::transport::sockets;
use recorder_faults::faults::connections;
use recorder_system::error::{Error, Result};
use recorder_system::{CLIENT_PORT, lock, open_files};
use tokio::sync::Semaphore;

use crate::ui::terminal;

/// Connections to all members together, if the limit of open files allows them. Each needs two files.
const CONNECTIONS_MAX: u64 = 30_000;
/// Fewer connections than this deserve a warning: one Kubernetes API server opens about 60 to each member.
const CONNECTIONS_ADVISED: u64 = 1_000;
/// Open files that are left for the daemon's other work, so that it still responds to commands.
const RESERVED_FILES: u64 = 128;
/// Pause after a connection that could not be accepted.
const RETRY: Duration = Duration::from_millis(100);
/// Time limit for connecting to a member, which a fault may slow down.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Opens a listener for each of `nodes` members, on the free ports from 2379 on. Must be called in the host's network
/// namespace, where they listen.
pub(super) fn open(nodes: u8) -> Result<Vec<TcpListener>> {
    let mut listeners = Vec::new();
    for port in CLIENT_PORT..=u16::MAX {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            Ok(listener) => listeners.push(listener),
            Err(error) if error.kind() == ErrorKind::AddrInUse => {}
            Err(error) => return Err(Error::environment(format!("cannot listen on 127.0.0.1:{port}: {error}"))),
        }
        if listeners.len() == usize::from(nodes) {
            return Ok(listeners);
        }
    }
    Err(Error::environment(format!("cannot find {nodes} free ports on 127.0.0.1 at or above {CLIENT_PORT}")))
}

/// Admits the connections of the sandbox's owner and of root.
pub(super) struct OwnerGate {
    owner: u32,
    lister: Option<Mutex<OwnedFd>>,
}

impl OwnerGate {
    /// Must be called in the host's namespaces, whose connections and user ids the gate then sees.
    pub(super) fn new() -> Self {
        let lister = connections::lister().and_then(|lister| connections::list(&lister).map(|_| lister));
        if let Err(error) = &lister {
            terminal::line(format_args!(
                "warning: the forwarded ports admit no client, because the kernel does not tell the user of a connection \
                 ({error}); run clients with `recorder exec`"
            ));
        }
        Self { owner: geteuid().as_raw(), lister: lister.ok().map(Mutex::new) }
    }

    fn admits(&self, client: &tokio::net::TcpStream) -> io::Result<bool> {
        let Some(lister) = &self.lister else { return Ok(false) };
        let user = connections::find_user(&lock(lister), client.peer_addr()?, client.local_addr()?)?;
        Ok(user.is_some_and(|user| user == self.owner || user == 0))
    }
}

/// Raises the limit of open files, and returns how many connections the listeners can have in total.
fn capacity() -> Result<u64> {
    let files = open_files::raise_limit(RESERVED_FILES + 2 * CONNECTIONS_MAX)?;
    Ok((files.saturating_sub(RESERVED_FILES) / 2).clamp(1, CONNECTIONS_MAX))
}

/// Warns if a daemon that this process has started can forward only a few connections.
pub(super) fn warn_of_low_capacity() -> Result<()> {
    let capacity = capacity()?;
    if capacity < CONNECTIONS_ADVISED {
        terminal::line(format_args!(
            "warning: the forwarded ports accept only {capacity} concurrent connections in total; raise the hard \
             limit on open files (`ulimit -Hn`), or run clients with `recorder exec`"
        ));
    }
    Ok(())
}

/// Forwards connections to the members from the clients' location, so that faults affect them as they affect clients.
pub(super) async fn forward(listeners: Vec<TcpListener>, gate: OwnerGate, cluster: &Cluster) -> Result<()> {
    let gate = Arc::new(gate);
    let free = Arc::new(Semaphore::new(capacity()? as usize));
    for (listener, member) in listeners.into_iter().zip(&cluster.members) {
        let failed = |error: io::Error| Error::run(format!("cannot forward a port to the sandbox: {error}"));
        listener.set_nonblocking(true).map_err(failed)?;
        let listener = cluster.client.run(async move { tokio::net::TcpListener::from_std(listener) }).await?;
        let address = member.client_address.tcp().expect("members of a sandbox listen on TCP");
        cluster.client.spawn(serve(listener.map_err(failed)?, address, gate.clone(), free.clone()));
    }
    Ok(())
}

async fn serve(listener: tokio::net::TcpListener, member: SocketAddr, gate: Arc<OwnerGate>, free: Arc<Semaphore>) {
    loop {
        let client = match listener.accept().await {
            Ok((client, _)) => client,
            Err(error) => {
                terminal::line(format_args!("warning: cannot accept a connection for {member}: {error}"));
                tokio::time::sleep(RETRY).await;
                continue;
            }
        };
        if !gate.admits(&client).unwrap_or(false) {
            continue;
        }
        // The semaphore is never closed. Until there is a free slot, further connections wait in the kernel.
        let Ok(slot) = free.clone().acquire_owned().await else { return };
        tokio::spawn(async move {
            let _slot = slot;
            let connect = tokio::net::TcpStream::connect(member);
            // A connection that fails or breaks is closed, as a direct one would be.
            let Ok(Ok(member)) = tokio::time::timeout(CONNECT_TIMEOUT, connect).await else { return };
            sockets::forward(client, member).await;
        });
    }
}
