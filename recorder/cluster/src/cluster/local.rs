//! Runs members as processes in the sandbox.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::BoxFuture;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_faults::faults::queue::standing::StandingDelays;
use recorder_faults::faults::{self, Mechanism, congestion_control};
use recorder_faults::sandbox::network::{Host, Network};
use recorder_system::address::Address;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::{CLIENT_PORT, PEER_PORT, etcd_flags, file_system, reporter};
use run_folder::spec::{CLIENTS, ClusterSpec, Conditions, CongestionControl, Distribution, Effect};

use super::network_location::{NetworkLocation, client_threads};
use super::{Cluster, Footprint, LogSource, Member, MemberId, PacketPath, Platform};
use crate::access::Access;
use crate::etcd;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::authority::Authority;
use crate::etcd::filled_data::FilledData;
use crate::etcd::member_name;
use crate::etcd::member_processes::MemberProcesses;
use crate::etcd::process::Process;
use crate::transport::http;

/// Time limit for a started member to answer its peers before the next one is started anyway.
const PEER_PORT_WAIT: Duration = Duration::from_secs(1);
const PEER_PORT_TIMEOUT: Duration = Duration::from_millis(100);
const PEER_PORT_POLL: Duration = Duration::from_millis(5);

/// Running members. Dropping the value ends them and removes their data.
#[derive(Debug)]
struct Local {
    network: Network,
    access: Access,
    processes: MemberProcesses,
    /// Only dropped. The lock makes them `Sync`.
    _delays: Mutex<Vec<StandingDelays>>,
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
        let network = Network::build(programs.len() as u8)?;
        let congestion_control_problem =
            spec.congestion_control.and_then(CongestionControl::algorithm).and_then(|name| {
                let mut hosts = network.members.iter().chain([&network.client]);
                Some(hosts.try_for_each(|host| host.namespace.run(|| congestion_control::set(name))).err()?.one_line())
            });
        let (local, members) = Local::start(network, programs, &spec.conditions, data, filled).await?;
        let client = local.client_at(&local.network.client)?;
        let mut cluster = Self {
            flags: local.processes.flags(),
            data_file_system: file_system::name(data),
            conditions: spec.conditions.clone(),
            congestion_control_problem,
            ..Self::new(members, client, local)
        };
        cluster.wait_until_ready().await?;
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
        network: Network,
        programs: &[etcd::Program],
        conditions: &Conditions,
        data: &Path,
        filled: Option<&FilledData>,
    ) -> Result<(Self, Vec<Member>)> {
        let data = DataDir::create(data)?;
        if let Some(filled) = filled {
            filled.restore(data.path(), &(0..programs.len()).map(member_name).collect::<Vec<_>>())?;
        }
        // Before the members start, so that all their own measurements include the delays.
        let delays = delay_links(&network, conditions)?;

        let access = access(programs, &network)?;
        let has_tls = programs.iter().any(|program| etcd_flags::is_set(program.flags(), etcd_flags::TLS));
        let authority = has_tls.then(|| Authority::generate(data.path())).transpose()?;
        let addresses: Vec<_> = network.members.iter().map(|host| host.address).collect();
        let mut processes = Vec::new();
        let mut members = Vec::new();
        for (index, (host, program)) in network.members.iter().zip(programs).enumerate() {
            let name = member_name(index);
            let program = &program.clone().with_disk_latency(conditions.disk_latency_us(&name));
            let flags = program.flags_of(&addresses, index, &data.path().join(&name));
            let log = data.path().join(format!("{name}.log"));
            let certificate = authority.as_ref().map(|authority| authority.issue(&name, host.address)).transpose()?;
            processes.push(Process::start(program, Some(&host.namespace), &name, flags, log, certificate)?);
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
        Ok((
            Self { network, access, processes: MemberProcesses::new(processes), _delays: delays.into(), data },
            members,
        ))
    }

    fn client_at(&self, host: &Host) -> Result<NetworkLocation> {
        NetworkLocation::at(host, "client", &self.access, client_threads())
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
            // The recorder's namespace is the router's, and the members' processes can be reached from it.
            Site::Router | Site::Host => FaultProcess::start(|_| {}),
            Site::Member(member) => {
                FaultProcess::start(|command| self.network.members[member].namespace.enter_on_exec(command))
            }
            Site::Client => FaultProcess::start(|command| self.network.client.namespace.enter_on_exec(command)),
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
        Box::pin(async { self.processes.check() })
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
        self.client_at(&self.network.members[member]).map(Some)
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
            let names: Vec<_> = (0..self.network.members.len()).map(member_name).collect();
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

/// Delays the packets that arrive at each host by half of their link's round-trip time.
fn delay_links(network: &Network, conditions: &Conditions) -> Result<Vec<StandingDelays>> {
    let members = network.members.iter().enumerate().map(|(index, host)| (member_name(index), host));
    let hosts: Vec<_> = members.chain([(CLIENTS.to_owned(), &network.client)]).collect();
    let mut delays = Vec::new();
    for (index, (receiver, host)) in hosts.iter().enumerate() {
        let mut senders = Vec::new();
        for (name, sender) in &hosts {
            let delay_us = conditions.round_trip_us(name, receiver).div_ceil(2);
            let jitter_us = conditions.rtt_jitter_us / 2;
            if delay_us > 0 {
                senders
                    .push((sender.address, Effect::Delay { delay_us, jitter_us, distribution: Distribution::Uniform }));
            }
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
