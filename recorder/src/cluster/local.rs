//! Runs members as processes in the sandbox.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use super::network_location::{NetworkLocation, client_threads};
use super::{Member, MemberId};
use crate::access::Access;
use crate::etcd;
use crate::etcd::filled_data::FilledData;
use crate::etcd::member_name;
use crate::etcd::member_processes::MemberProcesses;
use crate::etcd::process::Process;
use crate::faults::fault_process::FaultProcess;
use crate::faults::placement::Site;
use crate::sandbox::network::Network;
use crate::system::address::Address;
use crate::system::data_dir::DataDir;
use crate::system::error::Result;
use crate::system::{CLIENT_PORT, PEER_PORT};
use crate::transport::http;

/// Time limit for a started member to answer its peers before the next one is started anyway.
const PEER_PORT_WAIT: Duration = Duration::from_secs(1);
const PEER_PORT_TIMEOUT: Duration = Duration::from_millis(100);
const PEER_PORT_POLL: Duration = Duration::from_millis(5);

/// Running members. Dropping the value ends them and removes their data.
#[derive(Debug)]
pub(super) struct Local {
    network: Network,
    access: Access,
    pub(super) processes: MemberProcesses,
    data: DataDir,
}

impl Local {
    /// Starts a member of each program, with data in `data` that are fresh or copies of `filled`.
    ///
    /// They are started one after the other: a starting member asks its peers whether it is new, and two that ask each
    /// other before either answers wait for two seconds.
    pub(super) async fn start(
        programs: &[etcd::Program],
        data: &Path,
        filled: Option<&FilledData>,
    ) -> Result<(Self, Vec<Member>)> {
        let data = DataDir::create(data)?;
        if let Some(filled) = filled {
            filled.restore(data.path(), &(0..programs.len()).map(member_name).collect::<Vec<_>>())?;
        }
        let network = Network::build(programs.len() as u8)?;
        let access = access(programs, &network)?;
        let addresses: Vec<_> = network.members.iter().map(|host| host.address).collect();
        let mut processes = Vec::new();
        let mut members = Vec::new();
        for (index, (host, program)) in network.members.iter().zip(programs).enumerate() {
            let name = member_name(index);
            let flags = program.flags_of(&addresses, index, &data.path().join(&name));
            let log = data.path().join(format!("{name}.log"));
            processes.push(Process::start(program, Some(&host.namespace), &name, flags, log)?);
            let member = Member {
                location: NetworkLocation::at(host, &name, &access.with_own_tokens(), 1)?,
                name,
                id: MemberId::default(),
                client_address: Address::Tcp((host.address, CLIENT_PORT).into()),
                peer_address: (host.address, PEER_PORT).into(),
                addresses: [(String::new(), host.address)].into(),
                own_address: Address::Tcp((Ipv4Addr::LOCALHOST, CLIENT_PORT).into()),
            };
            if index + 1 < network.members.len() {
                wait_for_peer_port(&member).await?;
            }
            members.push(member);
        }
        Ok((Self { network, access, processes: MemberProcesses::new(processes), data }, members))
    }

    /// The folder of the members' data.
    pub(super) fn data(&self) -> &Path {
        self.data.path()
    }

    pub(super) fn client(&self) -> Result<NetworkLocation> {
        NetworkLocation::at(&self.network.client, "client", &self.access, client_threads())
    }

    /// Returns a location for clients in a member's namespace.
    pub(super) fn beside(&self, member: usize) -> Result<NetworkLocation> {
        NetworkLocation::at(&self.network.members[member], "client", &self.access, client_threads())
    }

    /// Starts a fault process at `site`. Members' processes can be reached from the router's namespace, which is this
    /// one.
    pub(super) fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        match site {
            Site::Router | Site::Host => FaultProcess::start(|_| {}),
            Site::Member(member) => {
                FaultProcess::start(|command| self.network.members[member].namespace.enter_on_exec(command))
            }
            Site::Client => FaultProcess::start(|command| self.network.client.namespace.enter_on_exec(command)),
            Site::Disk(member) => self.processes.disk(member),
        }
    }
}

/// Returns how the members of these programs are spoken to.
fn access(programs: &[etcd::Program], network: &Network) -> Result<Access> {
    let hosts = || network.members.iter().map(|host| host.address).chain([Ipv4Addr::LOCALHOST]);
    let [clients, peers] = [CLIENT_PORT, PEER_PORT].map(|port| hosts().map(move |host| (host, port).into()));
    Access::to_own(programs.first().map_or(&[], etcd::Program::flags), clients, peers)
}

/// Waits until a member answers its peers. A member that does not is reported later, when the cluster is not ready.
async fn wait_for_peer_port(member: &Member) -> Result<()> {
    let sockets = member.location.sockets().clone();
    let address = Address::Tcp(member.peer_address);
    let answer = async move {
        let ask = || tokio::time::timeout(PEER_PORT_TIMEOUT, http::get(&sockets, address, "/members"));
        while !matches!(ask().await, Ok(Ok(_))) {
            tokio::time::sleep(PEER_PORT_POLL).await;
        }
    };
    // A timeout is not an error here.
    member.location.run(async move { tokio::time::timeout(PEER_PORT_WAIT, answer).await }).await.map(drop)
}
