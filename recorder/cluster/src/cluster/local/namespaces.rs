//! The sandbox's network with a namespace for each host.

use std::sync::Mutex;

use recorder_faults::faults::congestion_control;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::queue::standing::StandingDelays;
use recorder_faults::sandbox::network::Network;
use recorder_system::error::{Error, Result};
use run_folder::spec::{CLIENTS, Conditions};

use super::{LocalNetwork, one_way_delay};
use crate::access::Access;
use crate::cluster::network_location::{NetworkLocation, client_threads};
use crate::etcd::process::Confinement;
use crate::etcd::{Layout, member_name};

#[derive(Debug)]
pub(super) struct NamespaceNetwork {
    hosts: Network,
    /// Only dropped. The lock makes them `Sync`.
    _delays: Mutex<Vec<StandingDelays>>,
}

impl NamespaceNetwork {
    pub(super) fn build(nodes: u8, conditions: &Conditions) -> Result<Self> {
        let hosts = Network::build(nodes)?;
        Ok(Self { _delays: delay_links(&hosts, conditions)?.into(), hosts })
    }
}

impl LocalNetwork for NamespaceNetwork {
    fn layout(&self) -> Layout {
        Layout::with_default_ports(self.hosts.members.iter().map(|host| host.address).collect())
    }

    fn set_congestion_control(&self, algorithm: &str) -> Result<()> {
        let mut hosts = self.hosts.members.iter().chain([&self.hosts.client]);
        hosts.try_for_each(|host| host.namespace.run(|| congestion_control::set(algorithm)))
    }

    fn confinement(&self, member: usize) -> Confinement {
        Confinement::Namespace(self.hosts.members[member].namespace.clone())
    }

    fn member_location(&self, member: usize, access: &Access) -> Result<NetworkLocation> {
        NetworkLocation::at(&self.hosts.members[member], &member_name(member), access, 1)
    }

    fn place_clients(&self, member: Option<usize>, access: &Access) -> Result<NetworkLocation> {
        let host = member.map_or(&self.hosts.client, |member| &self.hosts.members[member]);
        NetworkLocation::at(host, "client", access, client_threads())
    }

    fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        FaultProcess::start(|command| match site {
            Site::Member(member) => self.hosts.members[member].namespace.enter_on_exec(command),
            Site::Client => self.hosts.client.namespace.enter_on_exec(command),
            // The recorder's namespace is the router's.
            _ => {}
        })
    }
}

/// Delays the packets that arrive at each host by half of their link's round-trip time.
fn delay_links(network: &Network, conditions: &Conditions) -> Result<Vec<StandingDelays>> {
    let members = network.members.iter().enumerate().map(|(index, host)| (member_name(index), host));
    let hosts: Vec<_> = members.chain([(CLIENTS.to_owned(), &network.client)]).collect();
    let mut delays = Vec::new();
    for (index, (receiver, host)) in hosts.iter().enumerate() {
        let mut senders = Vec::new();
        for (name, sender) in &hosts {
            senders.extend(one_way_delay(conditions, name, receiver).map(|delay| (sender.address, delay)));
        }
        if !senders.is_empty() {
            // A fixed seed, because the cluster may serve several runs.
            let started = host.namespace.run(|| StandingDelays::start(&senders, (index * hosts.len()) as u64));
            delays.push(started.map_err(|error| {
                Error::environment(error).context("--rtt: cannot delay packets with NFQUEUE on this machine")
            })?);
        }
    }
    Ok(delays)
}
