//! Asks the kernel which TCP congestion control a cluster's connections use.

use std::collections::BTreeSet;
use std::time::Duration;

use itertools::Itertools;
use nix::sys::socket::{getsockopt, sockopt};
use recorder_faults::faults::relay;
use run_folder::manifest::MeasuredCongestionControl;
use tokio::net::TcpStream;

use super::{Cluster, Member};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

impl Cluster {
    /// Returns the algorithms of the members' and the clients' connections; `None` where they cannot be seen.
    pub async fn measure_congestion_control(&self) -> Option<MeasuredCongestionControl> {
        if !self.platform.shows_connections() {
            return None;
        }
        // It stays open, because a single member has no other connection.
        let client = self.connect_client().await?;
        let clients = getsockopt(&client, sockopt::TcpCongestion).ok()?;
        let clients = clients.to_string_lossy().trim_end_matches('\0').to_owned();
        // On loopback ports, all connections take the same route, and so have the same algorithm.
        if relay::host_at(self.members[0].peer_address).is_some() {
            return Some(MeasuredCongestionControl { members: clients.clone(), clients });
        }
        let mut members = BTreeSet::new();
        for member in &self.members {
            members.extend(self.member_algorithms(member).await?);
        }
        (!members.is_empty()).then(|| MeasuredCongestionControl { members: members.iter().join(", "), clients })
    }

    async fn connect_client(&self) -> Option<TcpStream> {
        let address = self.members.first()?.client_address.tcp()?;
        let sockets = self.client.sockets().clone();
        let connecting = async move { tokio::time::timeout(CONNECT_TIMEOUT, sockets.connect(address)).await };
        self.client.run(connecting).await.ok()?.ok()?.ok()
    }

    /// Returns the algorithm of each connection that the member accepted from another host, or made to a peer.
    async fn member_algorithms(&self, member: &Member) -> Option<Vec<String>> {
        let sockets = member.location.sockets().clone();
        let (_, mut connections) = member.location.run(async move { sockets.connections().await }).await.ok()?.ok()?;
        connections.retain(|connection| {
            let is_accepted = self.ports.peers.iter().chain(&self.ports.clients).contains(&connection.local.port());
            !connection.remote.ip().is_loopback()
                && (is_accepted || self.ports.peers.contains(&connection.remote.port()))
        });
        connections.into_iter().map(|connection| connection.congestion_control).collect()
    }
}
