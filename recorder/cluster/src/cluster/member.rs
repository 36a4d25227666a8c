//! A member of a running cluster, and the ports of the cluster's traffic.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use etcd_client::StatusResponse;
use recorder_system::address::Address;
use recorder_system::error::Result;
use recorder_system::{CLIENT_PORT, PEER_PORT};
use run_folder::spec::Scope;

use super::network_location::NetworkLocation;
use crate::discovery::query::{self, Answer};
use crate::transport::client;
use crate::transport::sockets::Sockets;

/// etcd's id of a member, which changes when the member is replaced. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct MemberId(Arc<AtomicU64>);

impl MemberId {
    /// Returns the current id; 0 until it is known.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(super) fn set(&self, id: u64) {
        self.0.store(id, Ordering::Relaxed);
    }
}

/// A member of a cluster.
#[derive(Debug, Clone)]
pub struct Member {
    /// As in `etcd0`.
    pub name: String,
    /// etcd's own id.
    pub id: MemberId,
    /// Address for clients.
    pub client_address: Address,
    /// Address for other members.
    pub peer_address: SocketAddr,
    /// Its address on each of its networks, by the network's name.
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// Address for connections from its own namespace. They use the loopback, so no fault on the member's link affects
    /// them.
    pub own_address: Address,
    /// The location in its network namespace.
    pub location: NetworkLocation,
}

impl Member {
    /// Makes a request from its own network namespace, where no fault on its link delays it.
    pub(super) async fn request<F>(&self, request: impl FnOnce(Sockets, Address) -> F) -> Result<F::Output>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        self.location.run(request(self.location.sockets().clone(), self.own_address)).await
    }

    /// Requests its status from its own network namespace.
    pub async fn status(&self, timeout: Duration) -> std::result::Result<StatusResponse, String> {
        let answer = self.request(move |sockets, address| async move {
            let mut client = client(&sockets, address).await.map_err(|error| error.one_line())?;
            client::status(&mut client, timeout).await
        });
        answer.await.unwrap_or_else(|error| Err(error.one_line()))
    }

    /// Requests its status and its member list from its own network namespace.
    pub async fn ask(&self) -> std::result::Result<Answer, String> {
        let answer = self.request(|sockets, address| async move { query::ask(&sockets, address).await });
        answer.await.unwrap_or_else(|error| Err(error.one_line()))
    }

    /// The URL of [`Member::own_address`].
    pub(super) fn own_url(&self) -> String {
        self.location.sockets().access().url(self.own_address, self.own_address)
    }

    /// The URL of [`Member::client_address`].
    pub fn client_url(&self) -> String {
        self.location.sockets().access().url(self.client_address, self.client_address)
    }
}

/// TCP ports that identify a cluster's traffic: those on which members listen, and those that they advertise, which
/// differ where ports are published.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ports {
    /// Between members.
    pub peers: Vec<u16>,
    /// With clients.
    pub clients: Vec<u16>,
    /// Of all traffic that faults may hit; empty for every packet.
    pub all: Vec<u16>,
}

impl Default for Ports {
    fn default() -> Self {
        Self { peers: vec![PEER_PORT], clients: vec![CLIENT_PORT], all: Vec::new() }
    }
}

impl Ports {
    /// The ports of a scope; empty for every packet.
    pub fn for_scope(&self, scope: Scope) -> &[u16] {
        match scope {
            Scope::All => &self.all,
            Scope::Peers => &self.peers,
            Scope::Clients => &self.clients,
        }
    }

    pub(super) fn add(ports: &mut Vec<u16>, urls: &[String]) {
        ports.extend(urls.iter().filter_map(|url| url.trim_end_matches('/').rsplit(':').next()?.parse::<u16>().ok()));
        ports.sort_unstable();
        ports.dedup();
    }
}
