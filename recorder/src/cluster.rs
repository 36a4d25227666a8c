//! An etcd cluster under test: its members, and their places in the network.

pub mod consent;
pub mod containers;
pub mod endpoints;
mod hosts;
pub mod in_use;
mod inspection;
mod local;
pub mod maintenance;
pub mod member_index;
pub mod network_location;
pub mod quota;
mod ready;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use etcd_client::StatusResponse;
use futures_util::stream::{FuturesUnordered, StreamExt};
use run_folder::spec::Scope;

use self::containers::Containers;
use self::hosts::Hosts;
use self::local::Local;
use self::network_location::NetworkLocation;
use self::ready::READY_STATUS_TIMEOUT;
use crate::discovery::local_process::LocalProcess;
use crate::discovery::metrics;
use crate::discovery::query::{self, Answer};
use crate::docker::Engine;
use crate::etcd;
use crate::etcd::action::{Condition, ForcedKill, MemberAction};
use crate::etcd::filled_data::FilledData;
use crate::etcd::quota::Quota;
use crate::faults::Mechanism;
use crate::faults::fault_process::FaultProcess;
use crate::faults::placement::Site;
use crate::faults::protocol::{MemberProcess, ProcessKind};
use crate::system::address::Address;
use crate::system::error::{Error, Result};
use crate::system::{CLIENT_PORT, PEER_PORT, terminal};
use crate::transport::client;
use crate::transport::sockets::Sockets;

/// Time limit for a member's answer to a status request.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// A running cluster. Dropping it ends the processes that were started for it.
#[derive(Debug)]
pub struct Cluster {
    /// The members, by index.
    pub members: Vec<Member>,
    /// Indices of members by their ids.
    pub member_index: member_index::MemberIndex,
    /// Where the members' metrics are; empty before [`Cluster::locate_metrics`].
    pub metrics: Vec<metrics::MetricsSource>,
    /// The storage quota; unknown before [`Cluster::read_quota`].
    pub quota: Quota,
    /// Number of voting members that an external cluster lists, which may exceed `members`.
    pub voters: Option<usize>,
    /// Where the clients are.
    pub client: NetworkLocation,
    /// The member whose network namespace the clients share, if any.
    pub client_member: Option<usize>,
    /// Flags of the first member.
    pub flags: Vec<String>,
    /// The etcd version that the members report; where it differs, that of each, as in `3.7.4, 3.6.17, 3.7.4`.
    pub version: String,
    /// File system that holds the members' data.
    pub data_file_system: String,
    /// Number of runs that it has served.
    pub served_runs: u32,
    /// Whether the cluster was up before the run, and stays up after it.
    pub adopted: bool,
    /// Image of the members' containers, if they run in containers.
    pub image: Option<String>,
    /// Version of the container engine.
    pub engine: Option<String>,
    /// Notes for the reader of any results, in sentences.
    pub notes: Vec<String>,
    /// Notes on how the cluster is reached, which hold for all its runs.
    pub setup_notes: Vec<String>,
    /// The TCP ports of the cluster's traffic.
    pub ports: Ports,
    platform: Platform,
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
    pub fn of(&self, scope: Scope) -> &[u16] {
        match scope {
            Scope::All => &self.all,
            Scope::Peers => &self.peers,
            Scope::Clients => &self.clients,
        }
    }

    fn add(ports: &mut Vec<u16>, urls: &[String]) {
        ports.extend(urls.iter().filter_map(|url| url.trim_end_matches('/').rsplit(':').next()?.parse::<u16>().ok()));
        ports.sort_unstable();
        ports.dedup();
    }
}

/// What the members run in, as [`run_folder::spec::Backend`] records it, with access to them.
#[derive(Debug)]
enum Platform {
    /// Processes in the sandbox.
    Local(Box<Local>),
    Containers(Box<Containers>),
    /// Processes on other hosts.
    Hosts(Box<Hosts>),
    /// An external cluster, of which only the addresses are known, and the members' processes if a fault needs them.
    Endpoints(Vec<LocalProcess>),
}

/// Where a member's log is.
#[derive(Debug)]
pub enum LogSource {
    /// A file, which is appended to after a restart too.
    File {
        /// Its path.
        path: PathBuf,
        /// By how much the clock of its timestamps is ahead of that of this machine.
        clock_ahead_ns: i64,
    },
    /// The log of a container, read through its engine.
    Container {
        /// The engine.
        engine: Box<Engine>,
        /// The container's name.
        name: String,
    },
}

/// etcd's id of a member, which changes when the member is replaced. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct MemberId(Arc<AtomicU64>);

impl MemberId {
    /// Returns the current id; 0 until it is known.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn set(&self, id: u64) {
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
    async fn request<F>(&self, request: impl FnOnce(Sockets, Address) -> F) -> Result<F::Output>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        self.location.run(request(self.location.sockets().clone(), self.own_address)).await
    }

    /// Requests its status from its own network namespace.
    pub async fn status(&self, timeout: Duration) -> std::result::Result<StatusResponse, String> {
        let answer = self.request(move |sockets, address| async move {
            let mut client = client(&sockets, address).await.map_err(|error| error.to_string())?;
            client::status(&mut client, timeout).await
        });
        answer.await.unwrap_or_else(|error| Err(error.to_string()))
    }

    /// Requests its status and its member list from its own network namespace.
    pub async fn ask(&self) -> std::result::Result<Answer, String> {
        let answer = self.request(|sockets, address| async move { query::ask(&sockets, address).await });
        answer.await.unwrap_or_else(|error| Err(error.to_string()))
    }

    /// The URL of [`Member::client_address`].
    pub fn client_url(&self) -> String {
        self.location.sockets().access().url(self.client_address, self.client_address)
    }
}

impl Cluster {
    /// Starts a member of each program in the sandbox, with data in `data` that are fresh or copies of `filled`, and waits
    /// until all know the same leader.
    pub async fn up(programs: &[etcd::Program], data: &Path, filled: Option<&FilledData>) -> Result<Self> {
        let (local, members) = Local::start(programs, data, filled).await?;
        let mut cluster = Self {
            flags: local.processes.flags(),
            data_file_system: crate::system::host_info::file_system(data),
            ..Self::new(members, local.client()?, Platform::Local(Box::new(local)))
        };
        cluster.wait_until_ready().await?;
        cluster.switch_users_on().await?;
        Ok(cluster)
    }

    /// Returns the cluster that runs in these containers, once all members know the same leader.
    pub async fn of_containers(containers: Containers) -> Result<Self> {
        let found = &containers.cluster;
        let mut cluster = Self {
            flags: found.flags.clone(),
            data_file_system: containers.data_file_system(),
            adopted: containers.adopted,
            image: Some(format!("{} ({})", found.image, found.image_id)),
            engine: Some(containers.engine.version().to_owned()),
            ports: containers.ports(),
            ..Self::new(containers.members()?, containers.client()?, Platform::Containers(Box::new(containers)))
        };
        cluster.wait_until_ready().await?;
        if !cluster.adopted {
            cluster.switch_users_on().await?;
        }
        Ok(cluster)
    }

    /// Makes the members of a new cluster ask for users, if its flags say so.
    async fn switch_users_on(&self) -> Result<()> {
        let Some(member) = self.members.first() else { return Ok(()) };
        let switched =
            member.request(|sockets, address| async move { ready::switch_users_on(&sockets, address).await });
        switched.await??;
        for member in &self.members {
            member.location.sockets().access().forget_tokens().await;
        }
        Ok(())
    }

    /// Returns a fresh cluster without further facts.
    fn new(members: Vec<Member>, client: NetworkLocation, platform: Platform) -> Self {
        Self {
            member_index: member_index::MemberIndex::new(&members),
            metrics: Vec::new(),
            quota: Quota::unknown(0),
            setup_notes: Vec::new(),
            voters: None,
            members,
            client,
            client_member: None,
            flags: Vec::new(),
            version: String::new(),
            data_file_system: String::new(),
            served_runs: 0,
            adopted: false,
            image: None,
            engine: None,
            notes: Vec::new(),
            ports: Ports::default(),
            platform,
        }
    }

    /// Returns the members' names, by index.
    pub fn names(&self) -> Vec<String> {
        self.members.iter().map(|member| member.name.clone()).collect()
    }

    /// Moves the clients into a member's network.
    pub fn place_clients(&mut self, member: usize) -> Result<()> {
        self.client = match &self.platform {
            Platform::Local(local) => local.beside(member)?,
            Platform::Containers(containers) => containers.beside(member)?,
            Platform::Endpoints(_) | Platform::Hosts(_) => return Ok(()),
        };
        self.client_member = Some(member);
        Ok(())
    }

    /// Starts a fault process at `site`.
    pub fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        match &self.platform {
            Platform::Local(local) => local.fault_process(site),
            Platform::Containers(containers) => containers.fault_process(site),
            Platform::Hosts(hosts) => hosts.fault_process(site),
            Platform::Endpoints(_) => FaultProcess::start(|_| {}),
        }
    }

    /// Returns the process or container that runs a member.
    pub fn member_process(&self, member: usize) -> Result<MemberProcess> {
        let form = match &self.platform {
            Platform::Local(local) => ProcessKind::Process(local.processes.id(member)),
            Platform::Containers(containers) => ProcessKind::Container(containers.cluster.members[member].id.clone()),
            Platform::Hosts(hosts) => ProcessKind::Process(hosts.process_id(member)),
            Platform::Endpoints(processes) => match processes.get(member) {
                Some(process) => ProcessKind::ProcessOfOthers(process.id),
                None => return Err(Error::run("the processes of these members are unknown")),
            },
        };
        Ok(MemberProcess { member, name: self.members[member].name.clone(), form })
    }

    /// Returns the ports on which a member listens for this traffic, if it shares its addresses with other processes of this
    /// machine, so that only ports tell them apart.
    pub fn own_ports(&self, member: usize, scope: Scope) -> Option<Vec<u16>> {
        let Platform::Endpoints(processes) = &self.platform else { return None };
        let mut ports = processes.get(member)?.ports();
        let peer_port = self.members[member].peer_address.port();
        ports.retain(|port| match scope {
            Scope::All => true,
            Scope::Peers => *port == peer_port,
            Scope::Clients => *port != peer_port,
        });
        Some(ports)
    }

    /// Sets whether a member's end is expected, so that [`Cluster::check`] does not report it.
    pub fn expect_ended(&self, member: usize, expected: bool) {
        match &self.platform {
            Platform::Local(local) => local.processes.expect_ended(member, expected),
            Platform::Hosts(hosts) => hosts.expect_ended(member, expected),
            Platform::Containers(_) | Platform::Endpoints(_) => {}
        }
    }

    /// Whether a member answers and knows a leader.
    pub async fn answers(&self, member: usize) -> bool {
        self.members[member].status(READY_STATUS_TIMEOUT).await.is_ok_and(|status| status.leader() != 0)
    }

    /// Whether the cluster is one that others run, named by its endpoints.
    pub fn is_endpoints(&self) -> bool {
        matches!(self.platform, Platform::Endpoints(_))
    }

    /// Whether only the members' addresses are known, and not their processes.
    pub fn has_unknown_processes(&self) -> bool {
        matches!(&self.platform, Platform::Endpoints(processes) if processes.is_empty())
    }

    /// Whether the members run in containers.
    pub fn is_containers(&self) -> bool {
        matches!(self.platform, Platform::Containers(_))
    }

    /// Whether the members are processes on other hosts.
    pub fn is_on_hosts(&self) -> bool {
        matches!(self.platform, Platform::Hosts(_))
    }

    /// Whether all packets between members and clients pass a router of the recorder.
    pub fn has_router(&self) -> bool {
        matches!(self.platform, Platform::Local(_))
    }

    /// Tests whether a fault mechanism works where faults would be placed.
    pub fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        match &self.platform {
            Platform::Local(_) => crate::faults::try_here(mechanism),
            Platform::Containers(containers) => containers.try_mechanism(mechanism),
            Platform::Hosts(hosts) => hosts.try_mechanism(mechanism),
            Platform::Endpoints(_) if matches!(mechanism, Mechanism::Netem | Mechanism::Cgroup) => {
                Err(Error::environment(format!("--mechanism {} would hit more than the member", mechanism.as_str())))
            }
            Platform::Endpoints(_) => crate::faults::try_here(mechanism),
        }
    }

    /// Shuts down what the run started, and returns what failed, in sentences.
    pub async fn end(self) -> Vec<String> {
        match self.platform {
            Platform::Local(_) | Platform::Endpoints(_) => Vec::new(),
            Platform::Containers(containers) => containers.end().await,
            Platform::Hosts(hosts) => hosts.end().await,
        }
    }

    /// Returns the index of the current leader: the one that a majority reports for one term, else the one reported for
    /// the highest term. So an injection does not wait for a member that another fault slows down. An index beyond
    /// `members` is a leader outside them. Fails when no member responds.
    pub async fn leader(&self) -> Result<Option<usize>> {
        let mut asked: FuturesUnordered<_> = self.members.iter().map(|member| member.status(STATUS_TIMEOUT)).collect();
        let mut statuses: Vec<StatusResponse> = Vec::new();
        while let Some(answer) = asked.next().await {
            let Ok(status) = answer else { continue };
            let reported = |status: &StatusResponse| (status.leader(), status.raft_term());
            let agreeing = statuses.iter().filter(|other| reported(other) == reported(&status)).count() + 1;
            if status.leader() != 0 && agreeing > self.members.len() / 2 {
                return Ok(self.member_index.resolve(status.leader()));
            }
            statuses.push(status);
        }
        if statuses.is_empty() {
            return Err(Error::run("no member says who leads"));
        }
        let newest = statuses.iter().filter(|status| status.leader() != 0).max_by_key(|status| status.raft_term());
        Ok(newest.and_then(|status| self.member_index.resolve(status.leader())))
    }

    /// Returns the condition of each process, and why it cannot answer if it is the cause. `None` outside of the
    /// sandbox.
    pub fn states(&self) -> Option<Vec<(Condition, Option<String>)>> {
        match &self.platform {
            Platform::Local(local) => Some(local.processes.states()),
            Platform::Containers(_) | Platform::Hosts(_) | Platform::Endpoints(_) => None,
        }
    }

    /// Kills, restarts, pauses or resumes a member that the recorder started as a process. Does not wait until a started member is ready.
    pub async fn act(&self, member: usize, action: MemberAction) -> Result<Option<ForcedKill>> {
        match &self.platform {
            Platform::Local(local) => local.processes.act(member, action).await,
            Platform::Hosts(hosts) => hosts.act(member, action).await,
            // One that is started again has another network, without the recorder's agent.
            Platform::Containers(_) => Err(Error::run("members in containers are acted on by their engine")),
            Platform::Endpoints(_) => Err(Error::run("members of an external cluster are not acted on")),
        }
    }

    /// Restarts all members of a sandbox, and keeps their data if there is a place for that with enough room.
    pub async fn restart_and_keep(&mut self, filled: Option<&FilledData>) -> Result<()> {
        let names = self.names();
        let local = self.local()?;
        let keep = || filled.map(|filled| filled.keep(local.data(), &names));
        let kept = local.processes.while_ended(keep).await?;
        if let Some(Err(error)) = kept {
            terminal::line(format_args!("warning: each run fills its database anew, as it cannot be copied: {error}"));
        }
        self.wait_until_ready().await
    }

    /// Returns the members of a sandbox, which alone can be started in another way.
    fn local(&self) -> Result<&Local> {
        match &self.platform {
            Platform::Local(local) => Ok(local),
            Platform::Containers(_) | Platform::Hosts(_) | Platform::Endpoints(_) => {
                Err(Error::run("only members of a sandbox can be upgraded and replaced"))
            }
        }
    }

    /// Returns where each member's log is; empty for an external cluster.
    pub fn logs(&self) -> Vec<LogSource> {
        match &self.platform {
            Platform::Local(local) => {
                let log = |path| LogSource::File { path, clock_ahead_ns: 0 };
                local.processes.logs().into_iter().map(log).collect()
            }
            Platform::Containers(containers) => {
                let engine = || Box::new(containers.engine.clone());
                self.names().into_iter().map(|name| LogSource::Container { engine: engine(), name }).collect()
            }
            Platform::Hosts(hosts) => hosts.logs(),
            Platform::Endpoints(_) => Vec::new(),
        }
    }

    async fn last_log_lines(&self) -> String {
        match &self.platform {
            Platform::Local(local) => local.processes.last_log_lines(),
            Platform::Containers(containers) => containers.last_log_lines().await,
            Platform::Hosts(hosts) => hosts.last_log_lines(),
            Platform::Endpoints(_) => String::new(),
        }
    }

    /// Fails when a member, or a process that serves it, has ended unexpectedly.
    pub async fn check(&self) -> Result<()> {
        match &self.platform {
            Platform::Local(local) => local.processes.check(),
            Platform::Containers(containers) => containers.check().await,
            Platform::Hosts(hosts) => hosts.check(),
            // What happens to external members shows in the operations.
            Platform::Endpoints(_) => Ok(()),
        }
    }
}
