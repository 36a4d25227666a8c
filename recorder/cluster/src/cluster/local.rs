//! Runs members as processes in the sandbox: in namespaces, or on loopback ports.

mod loopback;
mod namespaces;
mod socket_owner;

use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use itertools::Itertools;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_faults::faults::{self, Mechanism};
use recorder_system::address::Address;
use recorder_system::data_dir::DataDir;
use recorder_system::error::Result;
use recorder_system::{etcd_flags, file_system, reporter};
use run_folder::spec::{ClusterSpec, Conditions, CongestionControl, Distribution, Effect};

use self::loopback::LoopbackNetwork;
use self::namespaces::NamespaceNetwork;
use super::network_location::NetworkLocation;
use super::{Cluster, Footprint, LogSource, Member, MemberId, PacketPath, Platform, Ports};
use crate::access::Access;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::authority::Authority;
use crate::etcd::filled_data::FilledData;
use crate::etcd::member_name;
use crate::etcd::member_processes::MemberProcesses;
use crate::etcd::process::{Confinement, Process};
use crate::etcd::{self, Layout};
use crate::transport::http;

/// Time limit for a started member to answer its peers before the next one is started anyway.
const PEER_PORT_WAIT: Duration = Duration::from_secs(1);
const PEER_PORT_TIMEOUT: Duration = Duration::from_millis(100);
const PEER_PORT_POLL: Duration = Duration::from_millis(5);

/// The network between the members and their clients. Its standing delays are in force before the members start, so that
/// all their own measurements include them.
trait LocalNetwork: Debug + Send + Sync {
    fn layout(&self) -> Layout;

    fn set_congestion_control(&self, algorithm: &str) -> Result<()>;

    fn confinement(&self, member: usize) -> Confinement;

    /// Returns a location for a member's samplers and probes.
    fn member_location(&self, member: usize, access: &Access) -> Result<NetworkLocation>;

    /// Puts the clients on a member's host, or on a separate one.
    fn place_clients(&self, member: Option<usize>, access: &Access) -> Result<NetworkLocation>;

    /// Starts a fault process at a site of the network.
    fn fault_process(&self, site: Site) -> Result<FaultProcess>;

    /// Fails if faults would miss some traffic of the members, which must all be ready.
    fn check_members(&self) -> Result<()> {
        Ok(())
    }

    /// Fails if the network has lost traffic.
    fn check(&self) -> Result<()> {
        Ok(())
    }
}

/// Running members. Dropping the value ends them and removes their data.
#[derive(Debug)]
struct Local {
    access: Access,
    processes: MemberProcesses,
    network: Arc<dyn LocalNetwork>,
    data: DataDir,
}

impl Cluster {
    /// Starts a member of each program in the sandbox, with data in `data` that are fresh or copies of `filled`, and waits
    /// until all know the same leader.
    pub async fn up(
        programs: &[etcd::Program],
        spec: &ClusterSpec,
        data: &Path,
        filled: Option<&FilledData>,
    ) -> Result<Self> {
        let nodes = programs.len() as u8;
        let network: Arc<dyn LocalNetwork> = match spec.loopback {
            Some(kind) => Arc::new(LoopbackNetwork::build(nodes, kind, &spec.conditions)?),
            None => Arc::new(NamespaceNetwork::build(nodes, &spec.conditions)?),
        };
        let algorithm = spec.congestion_control.and_then(CongestionControl::algorithm);
        let congestion_control_problem =
            algorithm.and_then(|name| Some(network.set_congestion_control(name).err()?.one_line()));
        let (local, members) = Local::start(network.clone(), programs, &spec.conditions, data, filled).await?;
        let client = network.place_clients(None, &local.access)?;
        let Layout { advertised, listening, .. } = network.layout();
        let mut cluster = Self {
            flags: local.processes.flags(),
            data_file_system: file_system::name(data),
            conditions: spec.conditions.clone(),
            congestion_control_problem,
            ports: Ports {
                peers: [advertised.peer, listening.peer].into_iter().dedup().collect(),
                clients: [advertised.client, listening.client].into_iter().dedup().collect(),
                all: Vec::new(),
            },
            ..Self::new(members, client, local)
        };
        cluster.wait_until_ready().await?;
        network.check_members()?;
        cluster.switch_users_on().await?;
        Ok(cluster)
    }
}

impl Local {
    /// Starts a member of each program, with data in `data` that are fresh or copies of `filled`.
    ///
    /// They are started one after the other: a starting member asks its peers whether it is new, and two that ask each
    /// other before either answers wait for two seconds.
    async fn start(
        network: Arc<dyn LocalNetwork>,
        programs: &[etcd::Program],
        conditions: &Conditions,
        data: &Path,
        filled: Option<&FilledData>,
    ) -> Result<(Self, Vec<Member>)> {
        let data = DataDir::create(data)?;
        if let Some(filled) = filled {
            filled.restore(data.path(), &(0..programs.len()).map(member_name).collect::<Vec<_>>())?;
        }
        let layout = network.layout();
        let access = access(programs, &layout)?;
        let has_tls = programs.iter().any(|program| etcd_flags::is_set(program.flags(), etcd_flags::TLS));
        let authority = has_tls.then(|| Authority::generate(data.path())).transpose()?;
        let mut processes = Vec::new();
        let mut members = Vec::new();
        for (index, (&address, program)) in layout.addresses.iter().zip(programs).enumerate() {
            let name = member_name(index);
            let program = &program.clone().with_disk_latency(conditions.disk_latency_us(&name));
            let flags = program.flags_of(&layout, index, &data.path().join(&name));
            let log = data.path().join(format!("{name}.log"));
            let certificate = authority.as_ref().map(|authority| authority.issue(&name, address)).transpose()?;
            processes.push(Process::start(program, network.confinement(index), &name, flags, log, certificate)?);
            let member = Member {
                location: network.member_location(index, &access.with_own_tokens())?,
                name,
                id: MemberId::default(),
                client_address: Address::Tcp((address, layout.advertised.client).into()),
                peer_address: (address, layout.advertised.peer).into(),
                addresses: [(String::new(), address)].into(),
                own_address: Address::Tcp(layout.own_address(index)),
            };
            if index + 1 < programs.len() {
                wait_for_peer_port(&member).await?;
            }
            members.push(member);
        }
        Ok((Self { network, access, processes: MemberProcesses::new(processes), data }, members))
    }
}

impl Platform for Local {
    fn packet_path(&self) -> PacketPath {
        PacketPath::Router
    }

    fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        faults::try_here(mechanism)
    }

    fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        match site {
            Site::Host => FaultProcess::start(|_| {}),
            Site::Router | Site::Relay | Site::Member(_) | Site::Client => self.network.fault_process(site),
            Site::Disk(member) => self.processes.disk(member),
        }
    }

    fn process(&self, member: usize) -> Result<ProcessKind> {
        Ok(ProcessKind::Process(self.processes.id(member)))
    }

    fn act(&self, member: usize, action: MemberAction) -> BoxFuture<'_, Result<Option<ForcedKill>>> {
        Box::pin(self.processes.act(member, action))
    }

    fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { self.processes.check().and_then(|()| self.network.check()) })
    }

    fn logs(&self) -> Vec<LogSource> {
        self.processes.logs().into_iter().map(|path| LogSource::File { path, clock_ahead_ns: 0 }).collect()
    }

    fn last_log_lines(&self) -> BoxFuture<'_, String> {
        Box::pin(async { self.processes.last_log_lines() })
    }

    fn expect_ended(&self, member: usize, expected: bool) {
        self.processes.expect_ended(member, expected);
    }

    fn client_location(&self, member: usize) -> Result<Option<NetworkLocation>> {
        self.network.place_clients(Some(member), &self.access).map(Some)
    }

    fn authority(&self) -> Option<PathBuf> {
        Authority::certificate_file(self.data.path())
    }

    fn footprint(&self) -> Option<Footprint> {
        Some(Footprint { processes: Vec::new(), data: Some(self.data.path().to_owned()) })
    }

    fn child_processes(&self) -> Option<&MemberProcesses> {
        Some(&self.processes)
    }

    fn restart_all<'a>(&'a self, copy: Option<&'a FilledData>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let names: Vec<_> = (0..self.network.layout().addresses.len()).map(member_name).collect();
            let copied = self.processes.while_ended(|| copy.map(|copy| copy.keep(self.data.path(), &names))).await?;
            if let Some(Err(error)) = copied {
                reporter::warning(format_args!(
                    "cannot copy the prefilled database, so each run will fill it again: {error}"
                ));
            }
            Ok(())
        })
    }
}

/// Returns the standing delay of each direction between two hosts, if they have one.
fn one_way_delay(conditions: &Conditions, one: &str, other: &str) -> Option<Effect> {
    let delay_us = conditions.round_trip_us(one, other).div_ceil(2);
    let jitter_us = conditions.rtt_jitter_us / 2;
    (delay_us > 0).then_some(Effect::Delay { delay_us, jitter_us, distribution: Distribution::Uniform })
}

/// Returns how the members of these programs are spoken to.
fn access(programs: &[etcd::Program], layout: &Layout) -> Result<Access> {
    let [clients, peers] = [layout.advertised.client, layout.advertised.peer]
        .map(|port| layout.addresses.iter().map(move |address| (*address, port).into()));
    let clients = clients.chain((0..programs.len()).map(|member| layout.own_address(member)));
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
