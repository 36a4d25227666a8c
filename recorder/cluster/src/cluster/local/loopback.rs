//! The sandbox's network without namespaces: each host has an address on this machine's loopback.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::BoxFuture;
use itertools::Itertools;
use recorder_faults::faults::connections::Connection;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::relay::{Relay, Route, Topology, host_address};
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::{lock, open_files};
use run_folder::spec::{CLIENTS, Conditions, Effect, Loopback};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::socket_owner::{SocketOwner, find_inode};
use super::{LocalNetwork, one_way_delay};
use crate::access::Access;
use crate::cluster::network_location::{NetworkLocation, client_threads};
use crate::etcd::process::Confinement;
use crate::etcd::{Layout, MemberPorts, member_name};
use crate::transport::sockets::{RemoteObserver, Sockets};

const CLIENTS_ADDRESS: Ipv4Addr = host_address(255);
/// Below the ports that the kernel and Kubernetes hand out, so that a killed member finds its ports free again.
const PORTS: Range<u16> = 20_000..30_000;
/// Two for the members, and two for the relay.
const PORTS_PER_CLUSTER: u16 = 4;
const CLAIM_ATTEMPTS: usize = 100;
/// The relay needs two files for each connection.
const OPEN_FILES: u64 = 1 << 18;

#[derive(Debug)]
pub(super) struct LoopbackNetwork {
    hosts: Arc<LoopbackHosts>,
    relay: Option<Relay>,
    /// Keeps other recorders from choosing the same ports.
    _claim: TcpListener,
}

impl LoopbackNetwork {
    pub(super) fn build(nodes: u8, kind: Loopback, conditions: &Conditions) -> Result<Self> {
        let addresses: Vec<_> = (0..nodes).map(host_address).collect();
        let (first_port, claim) = claim_ports(&addresses)?;
        let advertised = MemberPorts { client: first_port, peer: first_port + 1 };
        let listening = match kind {
            Loopback::Direct => advertised,
            Loopback::Relay => MemberPorts { client: first_port + 2, peer: first_port + 3 },
        };
        let hosts = Arc::new(LoopbackHosts {
            layout: Layout { addresses, advertised, listening },
            members: (0..nodes).map(|_| SocketOwner::default()).collect(),
            clients_address: CLIENTS_ADDRESS.into(),
            conditions: conditions.clone(),
        });
        let relay = (kind == Loopback::Relay).then(|| start_relay(&hosts)).transpose()?;
        Ok(Self { hosts, relay, _claim: claim })
    }

    fn sockets(&self, address: Ipv4Addr, owner: SocketOwner, access: &Access) -> Sockets {
        if self.relay.is_none() {
            return Sockets::own(access.clone());
        }
        Sockets::at_host(Arc::new(RelayedHost { address, owner }), access.clone()).with_source(address)
    }
}

/// Chooses consecutive ports that are free at all addresses, and returns the first.
fn claim_ports(addresses: &[Ipv4Addr]) -> Result<(u16, TcpListener)> {
    let candidates = PORTS.step_by(PORTS_PER_CLUSTER.into());
    // At random, so that the clients of a cluster that has ended do not reach the next one.
    let start = RandomState::new().hash_one(std::process::id()) as usize % candidates.len();
    let mut problem = io::Error::from(io::ErrorKind::AddrInUse);
    for first in candidates.cycle().skip(start).take(CLAIM_ATTEMPTS) {
        let mut needed = addresses.iter().copied().cartesian_product(first..first + PORTS_PER_CLUSTER);
        let claim = TcpListener::bind((CLIENTS_ADDRESS, first));
        match claim
            .and_then(|claim| needed.try_for_each(|address| TcpListener::bind(address).map(drop)).map(|()| claim))
        {
            Ok(claim) => return Ok((first, claim)),
            Err(error) => problem = error,
        }
    }
    Err(Error::environment(format!("cannot listen on loopback ports from {} to {}: {problem}", PORTS.start, PORTS.end))
        .hint("check that the loopback device is up, and has the addresses 127.0.0.0/8"))
}

fn start_relay(hosts: &Arc<LoopbackHosts>) -> Result<Relay> {
    open_files::raise_limit(OPEN_FILES)?;
    let Layout { addresses, advertised, listening } = &hosts.layout;
    let ports = [(advertised.client, listening.client), (advertised.peer, listening.peer)];
    let routes = addresses.iter().cartesian_product(ports).map(|(address, (advertised, listening))| Route {
        advertised: SocketAddrV4::new(*address, advertised),
        listening: SocketAddrV4::new(*address, listening),
    });
    Relay::start(routes, hosts.clone())
}

impl LocalNetwork for LoopbackNetwork {
    fn layout(&self) -> Layout {
        self.hosts.layout.clone()
    }

    fn set_congestion_control(&self, _algorithm: &str) -> Result<()> {
        Err(Error::environment("members on loopback ports use this machine's"))
    }

    fn confinement(&self, member: usize) -> Confinement {
        Confinement::Loopback(self.hosts.members[member].pid.clone())
    }

    fn member_location(&self, member: usize, access: &Access) -> Result<NetworkLocation> {
        let sockets = self.sockets(self.hosts.layout.addresses[member], self.hosts.members[member].clone(), access);
        NetworkLocation::with_sockets(sockets, &member_name(member), 1)
    }

    fn place_clients(&self, member: Option<usize>, access: &Access) -> Result<NetworkLocation> {
        let address = member.map_or(CLIENTS_ADDRESS, |member| self.hosts.layout.addresses[member]);
        *lock(&self.hosts.clients_address) = address;
        NetworkLocation::with_sockets(self.sockets(address, SocketOwner::default(), access), "client", client_threads())
    }

    fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        match &self.relay {
            Some(relay) if site == Site::Relay => relay.fault_process(),
            // Any other fault would act on the machine's network.
            _ => Err(Error::run("internal error: a fault on packets was planned for members on loopback ports")),
        }
    }

    fn check_members(&self) -> Result<()> {
        match self.hosts.members.iter().position(|member| member.inodes().is_empty()) {
            Some(member) if self.relay.is_some() => Err(Error::environment(format!(
                "the relay cannot recognize {}'s connections, because /proc does not show its sockets",
                member_name(member)
            ))
            .hint("set --etcd to etcd itself, not to a wrapper or a program with extra privileges")),
            _ => Ok(()),
        }
    }

    fn check(&self) -> Result<()> {
        self.relay.as_ref().map_or(Ok(()), Relay::check)
    }
}

#[derive(Debug)]
struct LoopbackHosts {
    layout: Layout,
    members: Vec<SocketOwner>,
    /// The host of every program that is not a member.
    clients_address: Mutex<Ipv4Addr>,
    conditions: Conditions,
}

impl LoopbackHosts {
    fn name(&self, address: Ipv4Addr) -> String {
        self.layout.addresses.iter().position(|known| *known == address).map_or(CLIENTS.to_owned(), member_name)
    }
}

impl Topology for LoopbackHosts {
    /// etcd connects to its peers from 127.0.0.1, so only the owner of the socket tells the members apart.
    fn opener(&self, from: SocketAddr, to: SocketAddrV4) -> io::Result<Ipv4Addr> {
        if to.port() == self.layout.advertised.peer
            && let Some(inode) = find_inode(from, to.into())?
        {
            for (member, address) in self.members.iter().zip(&self.layout.addresses) {
                if member.inodes().contains(&inode) {
                    return Ok(*address);
                }
            }
        }
        Ok(*lock(&self.clients_address))
    }

    fn standing_delay(&self, one: Ipv4Addr, other: Ipv4Addr) -> Effect {
        one_way_delay(&self.conditions, &self.name(one), &self.name(other)).unwrap_or(Effect::delay(0))
    }
}

/// Measures from a host whose connections pass the relay.
#[derive(Debug)]
struct RelayedHost {
    address: Ipv4Addr,
    owner: SocketOwner,
}

impl RemoteObserver for RelayedHost {
    fn connections(&self) -> BoxFuture<'_, io::Result<(i64, Vec<Connection>)>> {
        Box::pin(async {
            let inodes = self.owner.inodes();
            let (time_ns, mut connections) = Sockets::default().connections().await?;
            connections.retain(|connection| inodes.contains(&connection.inode.into()));
            Ok((time_ns, connections))
        })
    }

    /// The relay accepts immediately, and closes an empty connection once it has reached the member.
    fn time_connect(&self, address: SocketAddr, timeout: Duration) -> BoxFuture<'_, io::Result<(i64, Option<f64>)>> {
        Box::pin(async move {
            let sockets = Sockets::default().with_source(self.address);
            let start_ns = monotonic_ns();
            let closed = tokio::time::timeout(timeout, async {
                let mut stream = sockets.connect(address).await?;
                stream.shutdown().await?;
                stream.read(&mut [0]).await
            });
            let is_connected = matches!(closed.await, Ok(Ok(0)));
            Ok((start_ns, is_connected.then(|| (monotonic_ns() - start_ns) as f64 / 1000.0)))
        })
    }
}
