//! Members in containers of a Docker engine, with an agent in the network namespace of each.

mod agents;
pub mod faults;
pub mod members;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use itertools::Itertools;
use recorder_faults::docker::{
    ClusterLock, Engine, FoundCluster, MemberContainer, Naming, PublishPorts, Selection, SessionLabel, Sidecar, Status,
    UpSpec,
};
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_faults::faults::{Mechanism, process};
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::{lock, reporter};
use run_folder::RunSpec;
use run_folder::spec::{ClientPlace, CongestionControl};
use tracing::debug;

pub use self::agents::mechanisms;
use self::agents::{CLIENT, start_agents};
use self::faults::{at_each_member, clear_stale_faults};
use self::members::{access_to, data_path};
use super::network_location::{NetworkLocation, client_threads};
use super::{Cluster, Footprint, LogSource, Member, MemberId, PacketPath, Platform, Ports};
use crate::access::Access;
use crate::access::credentials::Credentials;
use crate::agent::Agent;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::quota::DEFAULT_QUOTA_BYTES;
use crate::transport::sockets::Sockets;

/// Time limit for a container to accept a connection from the host.
const REACH_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between two requests to the engine for the containers' states.
const STATE_INTERVAL: Duration = Duration::from_millis(500);

/// What the options say about the image of new containers.
#[derive(Debug, Clone, Copy)]
pub struct ImageRequest<'a> {
    /// The image's name.
    pub name: Option<&'a str>,
    /// The version of etcd that it must have.
    pub version: Option<&'a str>,
}

/// The containers that a run uses. Call [`Platform::end`] at the end; otherwise, what was created for the run stays
/// until the next recorder removes it.
#[derive(Debug)]
pub struct Containers {
    engine: Engine,
    cluster: FoundCluster,
    access: Access,
    session: SessionLabel,
    lock: Option<ClusterLock>,
    /// Whether the cluster was up before the run.
    adopted: bool,
    members: Vec<Arc<Agent>>,
    client: Option<Arc<Agent>>,
    /// Address of each member's client port, as seen from the clients.
    reached: Vec<SocketAddr>,
    checked: Mutex<Instant>,
    congestion_control: Option<CongestionControl>,
    /// Kept because their connections must stay open as long as the containers run.
    sidecars: Vec<Sidecar>,
    folder: DataDir,
}

impl Cluster {
    /// Returns the cluster that runs in these containers, once all members know the same leader.
    pub async fn from_containers(containers: Containers) -> Result<Self> {
        let found = &containers.cluster;
        let mut cluster = Self {
            flags: found.flags.clone(),
            data_file_system: containers.data_file_system(),
            adopted: containers.adopted,
            image: Some(found.describe_image()),
            engine: Some(containers.engine.version().to_owned()),
            ports: containers.ports(),
            congestion_control_problem: containers.set_congestion_control().err().map(|error| error.one_line()),
            container_settings: found.settings.clone(),
            ..Self::new(containers.members()?, containers.client()?, containers)
        };
        cluster.wait_until_ready().await?;
        if !cluster.adopted {
            cluster.switch_users_on().await?;
        }
        Ok(cluster)
    }
}

impl Containers {
    /// Uses the running cluster, or creates one for this run from `image`, and starts agents beside its members. `folder` is
    /// created for their sockets, and removed at the end.
    pub async fn take(
        selection: &Selection,
        spec: &RunSpec,
        image: ImageRequest<'_>,
        folder: &Path,
        credentials: &Credentials,
    ) -> Result<Self> {
        let engine = Engine::connect().await?;
        faults::clear_left_behind(&engine).await?;
        let taken = Self::take_from(&engine, selection, spec, image, folder, credentials).await;
        if taken.is_err() {
            // Removes what was created before the error. Agents that had connected ended when the error dropped them.
            engine.remove_session(&this_session()).await?;
        }
        taken
    }

    async fn take_from(
        engine: &Engine,
        selection: &Selection,
        spec: &RunSpec,
        image: ImageRequest<'_>,
        folder: &Path,
        credentials: &Credentials,
    ) -> Result<Self> {
        let (session, nodes, clients) = (this_session(), spec.cluster.nodes, &spec.workload.client_at);
        let found = engine.find_selected(selection).await?;
        let adopted = found.is_some();
        let cluster = match found {
            Some(found) => found,
            None => create_cluster(engine, spec, image, &session).await?,
        };
        debug!(adopted, members = cluster.members.len(), image = %cluster.image, "using containers");
        check_size(cluster.members.len(), nodes)?;
        let lock = engine.lock(&cluster, &session).await?;
        let folder = DataDir::create(folder)?;
        let (members, client, sidecars) =
            start_agents(engine, &cluster, &session, folder.path(), Some(clients)).await?;
        let places = cluster.members.iter().map(|member| member.name.as_str()).zip(&members);
        for (name, agent) in places.chain(client.iter().map(|agent| (CLIENT, agent))) {
            clear_stale_faults(name, agent)?;
        }
        let mut reached = Vec::new();
        for member in &cluster.members {
            reached.push(match clients {
                ClientPlace::Host => reach(member).await?,
                _ => member.client_address(),
            });
        }
        Ok(Self {
            engine: engine.clone(),
            access: access_to(&cluster, credentials)?,
            cluster,
            session,
            lock: Some(lock),
            adopted,
            members,
            client,
            reached,
            checked: Mutex::new(Instant::now()),
            congestion_control: spec.cluster.congestion_control,
            sidecars,
            folder,
        })
    }

    /// Sets the congestion control in the containers that were created for this run.
    fn set_congestion_control(&self) -> Result<()> {
        let Some(algorithm) = self.congestion_control.and_then(CongestionControl::algorithm) else { return Ok(()) };
        self.client.iter().try_for_each(|agent| agent.set_congestion_control(algorithm))?;
        if self.adopted {
            return Err(Error::run("Laggard does not change containers that are already running"));
        }
        self.members.iter().try_for_each(|agent| agent.set_congestion_control(algorithm))
    }

    /// Returns the kind of file system that holds the members' data, as far as the host can see it.
    fn data_file_system(&self) -> String {
        let seen =
            data_path(&self.cluster).map(|source| recorder_system::file_system::name(&source)).unwrap_or_default();
        if seen.is_empty() { self.engine.storage_driver().to_owned() } else { seen }
    }

    /// Returns the members, each with a location in its network namespace.
    fn members(&self) -> Result<Vec<Member>> {
        let member = |(at, member): (usize, &MemberContainer)| {
            Ok(Member {
                name: member.name.clone(),
                id: MemberId::default(),
                client_address: self.reached[at].into(),
                peer_address: (member.address, member.peer_port).into(),
                addresses: member.addresses.clone(),
                // From within, its own address is routed over the loopback; members may listen on that address alone.
                own_address: member.client_address().into(),
                location: NetworkLocation::with_sockets(
                    Sockets::lent(self.members[at].clone(), self.access.clone()),
                    &member.name,
                    1,
                )?,
            })
        };
        self.cluster.members.iter().enumerate().map(member).collect()
    }

    /// Returns the ports that the members listen on.
    fn ports(&self) -> Ports {
        let members = &self.cluster.members;
        Ports {
            peers: members.iter().map(|member| member.peer_port).sorted().dedup().collect(),
            clients: members.iter().map(|member| member.client_port).sorted().dedup().collect(),
            all: Vec::new(),
        }
    }

    /// Returns the clients' location: their container, or this process's network namespace. Clients inside of a member
    /// are moved there once there is a leader.
    fn client(&self) -> Result<NetworkLocation> {
        let access = self.access.clone();
        let sockets = match &self.client {
            Some(agent) => Sockets::lent(agent.clone(), access),
            None => Sockets::own(access).with_congestion_control(self.congestion_control),
        };
        NetworkLocation::with_sockets(sockets, CLIENT, client_threads())
    }

    /// Fails when a container was replaced or an agent is gone. The engine is queried at intervals only.
    async fn check_containers(&self) -> Result<()> {
        for agent in self.members.iter().chain(&self.client) {
            agent.check()?;
        }
        if lock(&self.checked).elapsed() < STATE_INTERVAL {
            return Ok(());
        }
        *lock(&self.checked) = Instant::now();
        for member in &self.cluster.members {
            let is_held = || process::engine::is_paused_by_fault(&member.id, &member.name);
            let was_held = is_held();
            let state = self.engine.state(&member.name).await.map_err(Error::run)?;
            // Paused by a fault of this run, which may have begun or ended meanwhile.
            if state.status == Status::Paused && state.id == member.id && (was_held || is_held()) {
                continue;
            }
            if let Some(what) = state.not_the_same_as(&member.state) {
                if self.adopted && !state.is_up() {
                    self.leave_network().await;
                }
                let lines = self.engine.last_log_lines(&member.name).await;
                return Err(Error::run(format!(
                    "container {} {what}, so any network fault on it may no longer be in effect{lines}",
                    member.name
                )));
            }
        }
        Ok(())
    }

    /// Kills the clients' container, which would keep `docker compose down` from removing the cluster's network.
    async fn leave_network(&self) {
        if let Some(client) = self.sidecars.get(self.members.len()) {
            // It may have exited already, and is removed at the end of the run in any case.
            let _ = self.engine.kill(&client.id, "SIGKILL").await;
        }
    }

    /// Ends what was created for the run, and checks that no fault remains. Returns what failed, in sentences.
    async fn release(&mut self) -> Vec<String> {
        let mut problems = Vec::new();
        // There is something to undo only if the fault process itself was killed.
        match process::engine::clear_left_at(&self.engine).await {
            Ok(undone) => problems.extend(undone.iter().map(|undone| format!("removed a leftover fault: {undone}"))),
            Err(error) => problems.push(error.one_line()),
        }
        let mut is_clean = true;
        for (member, agent) in self.cluster.members.iter().zip(&self.members) {
            match agent.clear_faults(false) {
                Ok(cleared) if cleared.is_empty() => {}
                Ok(cleared) => problems.push(left(&member.name, &cleared)),
                Err(_) => is_clean = false,
            }
        }
        if !is_clean && self.adopted {
            problems.extend(self.clear_by_others().await);
        }
        // Agents heal their remaining faults, restore the offloads of their links, and end, and with them their
        // containers.
        self.release_agents();
        // Waits, so that another recorder can start its own. An engine that does not answer is reported below.
        let _ = self.engine.wait_for_sidecars(&self.session).await;
        if let Some(lock) = self.lock.take() {
            problems.extend(self.engine.unlock(lock).await.err().map(|error| error.one_line()));
        }
        problems.extend(self.engine.remove_session(&self.session).await.err().map(|error| error.one_line()));
        problems
    }

    /// Ends all agents, even while requests are pending.
    fn release_agents(&self) {
        for agent in self.members.iter().chain(&self.client) {
            agent.end();
        }
    }

    /// Clears the faults of an agent that was killed together with its fault process.
    async fn clear_by_others(&self) -> Vec<String> {
        let folder = self.folder.path().join("others");
        let clear = |agent: &Agent| agent.clear_faults(false);
        match at_each_member(&self.engine, &self.cluster, &self.session, &folder, clear).await {
            Ok(places) => {
                let cleared = places.into_iter().filter(|(_, lines)| !lines.is_empty());
                cleared.map(|(name, lines)| left(&name, &lines)).collect()
            }
            Err(error) => {
                vec![
                    error
                        .context("cannot check for leftover faults")
                        .hint("list them with `recorder faults show --cluster docker`")
                        .one_line(),
                ]
            }
        }
    }
}

/// Creates containers that last as long as the session.
async fn create_cluster(
    engine: &Engine,
    spec: &RunSpec,
    image: ImageRequest<'_>,
    session: &SessionLabel,
) -> Result<FoundCluster> {
    let spec = UpSpec {
        naming: Naming::etcd(),
        nodes: spec.cluster.nodes,
        image: image.name.map(str::to_owned),
        version: image.version.map(str::to_owned),
        etcd: spec.cluster.etcd.clone(),
        publish: PublishPorts::Free,
        session: session.clone(),
        kept: false,
    };
    let cluster = engine.up(&spec).await?;
    cluster.image_note.iter().for_each(reporter::note);
    Ok(cluster)
}

impl Platform for Containers {
    fn packet_path(&self) -> PacketPath {
        PacketPath::Direct
    }

    fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        let agent = match site {
            Site::Host => return FaultProcess::start(|_| {}),
            Site::Member(member) => &self.members[member],
            Site::Client => self.client.as_ref().ok_or_else(|| {
                Error::run("cannot inject a fault into the clients' network, because they do not run in a container")
            })?,
            Site::Router | Site::Relay => {
                return Err(
                    Error::run("this network fault is not supported for containers").hint("use --cluster sandbox")
                );
            }
            Site::Disk(_) => {
                return Err(Error::run("disk faults are not supported for containers").hint("use --cluster sandbox"));
            }
        };
        agent.fault_process()
    }

    fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        match mechanism {
            // The connection to the engine exists, so it works.
            Mechanism::Engine | Mechanism::Request => Ok(()),
            Mechanism::Relay | Mechanism::Signals | Mechanism::Cgroup | Mechanism::Seccomp => {
                Err(Error::environment(format!("--mechanism {} is not supported for containers", mechanism.as_str()))
                    .hint("use --mechanism engine, or --cluster sandbox"))
            }
            Mechanism::Netem | Mechanism::Queue => {
                self.members.first().map_or(Ok(()), |agent| agent.try_mechanism(mechanism))
            }
        }
    }

    fn process(&self, member: usize) -> Result<ProcessKind> {
        Ok(ProcessKind::Container(self.cluster.members[member].id.clone()))
    }

    fn act(&self, _member: usize, _action: MemberAction) -> BoxFuture<'_, Result<Option<ForcedKill>>> {
        // A restarted container has a new network namespace, without the recorder's agent.
        Box::pin(async {
            Err(Error::run("cannot stop or restart a member in a container during a run").hint("use --cluster sandbox"))
        })
    }

    fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.check_containers())
    }

    fn logs(&self) -> Vec<LogSource> {
        let names = self.cluster.members.iter().map(|member| member.name.clone());
        names.map(|name| LogSource::Container { engine: Box::new(self.engine.clone()), name }).collect()
    }

    fn last_log_lines(&self) -> BoxFuture<'_, String> {
        Box::pin(async {
            let mut text = String::new();
            for member in &self.cluster.members {
                let lines = self.engine.last_log_lines(&member.name).await;
                text += &format!("\n{}{lines}", member.name);
            }
            text
        })
    }

    fn end(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(self.release())
    }

    fn client_location(&self, member: usize) -> Result<Option<NetworkLocation>> {
        let sockets = Sockets::lent(self.members[member].clone(), self.access.clone());
        NetworkLocation::with_sockets(sockets, CLIENT, client_threads()).map(Some)
    }

    fn footprint(&self) -> Option<Footprint> {
        members::footprint(&self.cluster, &self.sidecars)
    }

    fn etcdctl(&self) -> String {
        format!("docker exec {} etcdctl", self.cluster.members[0].name)
    }

    fn assumed_quota_bytes(&self) -> Option<u64> {
        Some(DEFAULT_QUOTA_BYTES)
    }

    fn may_be_misconfigured(&self) -> bool {
        true
    }

    fn version_hint(&self) -> &'static str {
        if self.adopted {
            "start the containers from an image of that version, or omit --etcd-version and unset ETCD_VERSION"
        } else {
            "use --image to choose an image of that version"
        }
    }
}

impl Drop for Containers {
    fn drop(&mut self) {
        // Also where a start was cancelled: the containers are removed once they have ended.
        self.release_agents();
    }
}

fn left(name: &str, cleared: &[String]) -> String {
    format!("{name}: removed a leftover fault: {}", cleared.join(", "))
}

/// Removes what a cancelled call of [`Containers::take`] created, once its sidecars have ended.
pub async fn abandon() -> Result<()> {
    Engine::connect().await?.remove_session(&this_session()).await.map(drop)
}

/// Refuses a running cluster whose number of members is not the requested one.
pub fn check_size(members: usize, nodes: u8) -> Result<()> {
    match members == usize::from(nodes) {
        true => Ok(()),
        false => Err(Error::usage(format!("--nodes: the running cluster has {members} members, not {nodes}"))
            .hint("omit --nodes (or `nodes` in the plan), or use --cluster sandbox to start a separate cluster")),
    }
}

/// The label of everything that is created for this process's run.
fn this_session() -> SessionLabel {
    SessionLabel::of_this_process("run")
}

/// Returns a member's address as seen from the host: its own address, else its published port.
async fn reach(member: &MemberContainer) -> Result<SocketAddr> {
    // A member that has just started does not listen yet.
    let deadline = Instant::now() + REACH_TIMEOUT;
    while Instant::now() < deadline {
        for address in member.client_addresses() {
            let connecting = tokio::net::TcpStream::connect(address);
            if matches!(tokio::time::timeout(REACH_TIMEOUT, connecting).await, Ok(Ok(_))) {
                return Ok(address);
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let tried: Vec<_> = member.client_addresses().map(|address| address.to_string()).collect();
    Err(Error::environment(format!("cannot reach {} from this machine at {}", member.name, tried.join(" or "))).hint(
        format!("publish its port {}, or use --client-at own to run the clients in a container", member.client_port),
    ))
}
