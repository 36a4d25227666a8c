//! Runs each member on a host of its own, reached over SSH. Clients are in the recorder's own network.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use itertools::iproduct;
use recorder_faults::docker::logs;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_system::clock::monotonic_ns;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::file_system;
use recorder_system::{CLIENT_PORT, PEER_PORT, host_info};
use run_folder::manifest::MemberHost;
use run_folder::spec::CongestionControl;

use super::network_location::{NetworkLocation, client_threads};
use super::{Cluster, LogSource, Member, MemberId, PacketPath, Platform, Ports};
use crate::access::Access;
use crate::etcd::Layout;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::{self, member_name};
use crate::hosts::serve::LOG_INTERVAL;
use crate::hosts::{Host, connect, log_of};
use crate::transport::sockets::Sockets;

/// Time limit for a connection of clients.
const REACH_TIMEOUT: Duration = Duration::from_secs(5);

/// The hosts of a cluster's members, in the members' order. Dropping the value ends the members.
#[derive(Debug)]
struct Hosts {
    hosts: Vec<Arc<Host>>,
    /// Has copies of the members' logs.
    logs: DataDir,
}

impl Cluster {
    /// Starts a member of each program on each of these hosts, with data in `data` there, and waits until all know the same
    /// leader. Copies of the members' logs are in `logs` until the end.
    pub async fn on_hosts(
        names: &[String],
        programs: &[etcd::Program],
        logs: &Path,
        data: Option<&Path>,
        congestion_control: Option<CongestionControl>,
    ) -> Result<Self> {
        let logs = DataDir::create(logs)?;
        let paths: Vec<_> = programs.iter().map(|program| program.path().to_owned()).collect();
        let hosts = connect(names, &paths, logs.path(), data).await?;
        let addresses: Vec<_> = hosts.iter().map(|host| host.address()).collect();
        if let Some(host) = hosts.iter().find(|host| host.address().is_loopback()) {
            let name = host.name.split('=').next().unwrap_or_default();
            return Err(Error::usage(format!(
                "--hosts {name}: SSH connects to the loopback address {}, which the other members cannot reach",
                host.address()
            ))
            .hint(format!("add the host's network address, as in {name}=192.0.2.7")));
        }
        let flags = programs.first().map_or(&[][..], etcd::Program::flags);
        let at = |port: u16| addresses.iter().map(move |address| SocketAddr::from((*address, port)));
        let clients = at(CLIENT_PORT).chain(hosts.iter().map(|host| host.forwarded_address()));
        let access = Access::to_own(flags, clients, at(PEER_PORT))?;
        let with_root = hosts.iter().filter(|host| host.facts.is_root);
        let firewalls = join_all(with_root.map(|host| host.admit_only(&hosts))).await;
        let problems = firewalls.into_iter().filter_map(Result::err);
        let setup_notes = problems
            .map(|error| format!("cannot close etcd's ports to other machines: {}", error.one_line()))
            .collect();
        let (mut members, mut first_flags) = (Vec::new(), Vec::new());
        for (index, (host, program)) in hosts.iter().zip(programs).enumerate() {
            let name = member_name(index);
            let flags = program.flags_of(&Layout::with_default_ports(addresses.clone()), index, &host.data.join(&name));
            if index == 0 {
                first_flags.clone_from(&flags);
            }
            host.start_member(&name, flags, program.supervised).await?;
            let sockets = Sockets::at_host(host.clone(), access.with_own_tokens());
            members.push(Member {
                location: NetworkLocation::with_sockets(sockets, &name, 1)?,
                name,
                id: MemberId::default(),
                client_address: SocketAddr::from((host.address(), CLIENT_PORT)).into(),
                peer_address: (host.address(), PEER_PORT).into(),
                addresses: [(String::new(), host.address())].into(),
                own_address: host.forwarded_address().into(),
            });
        }
        let sockets = Sockets::own(access).with_congestion_control(congestion_control);
        let client = NetworkLocation::with_sockets(sockets, "client", client_threads())?;
        // The manifest has room for one, so it gets the first that deserves a warning.
        let file_systems = hosts.iter().map(|host| host.facts.data_file_system.clone());
        let data_file_system = file_systems.min_by_key(|name| file_system::warning(name).is_none()).unwrap_or_default();
        let here = host_info::facts().id;
        let client_member = hosts.iter().position(|host| host.facts.machine.id == here);
        let mut cluster = Self {
            flags: first_flags,
            data_file_system,
            // A fault must not hit the connections by which it is controlled.
            ports: Ports { all: vec![CLIENT_PORT, PEER_PORT], ..Ports::default() },
            client_member,
            setup_notes,
            congestion_control_problem: Some("Laggard does not change the settings of hosts".to_owned()),
            ..Self::new(members, client, Hosts { hosts, logs })
        };
        if let Err(error) = cluster.wait_until_ready().await {
            return Err(cluster.closed_port().await.unwrap_or(error));
        }
        cluster.switch_users_on().await?;
        cluster.check_way_of_clients().await?;
        Ok(cluster)
    }

    /// Returns the error for a member that another one cannot reach.
    async fn closed_port(&self) -> Option<Error> {
        for (from, to) in iproduct!(&self.members, &self.members) {
            let connected = from.location.sockets().time_connect(to.peer_address, REACH_TIMEOUT).await;
            if !matches!(connected, Ok((_, Some(_)))) {
                return Some(
                    Error::environment(format!("{} cannot reach {} at {}", from.name, to.name, to.peer_address))
                        .hint(format!("open ports {CLIENT_PORT} and {PEER_PORT} between the hosts")),
                );
            }
        }
        None
    }

    /// Fails when a member cannot be reached by clients: so far, all went over SSH.
    async fn check_way_of_clients(&self) -> Result<()> {
        for member in &self.members {
            let Some(address) = member.client_address.tcp() else { continue };
            let sockets = self.client.sockets().clone();
            let connecting = async move { sockets.time_connect(address, REACH_TIMEOUT).await };
            if !matches!(self.client.run(connecting).await?, Ok((_, Some(_)))) {
                return Err(Error::environment(format!("{}: the clients cannot connect to {address}", member.name))
                    .hint(format!(
                        "open that port to this machine, or use --client-at {} to run the clients on a member's host",
                        self.members[0].name
                    )));
            }
        }
        Ok(())
    }
}

impl Platform for Hosts {
    fn packet_path(&self) -> PacketPath {
        PacketPath::Direct
    }

    fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        for host in &self.hosts {
            if let Some(reason) = host.facts.refused.get(mechanism.as_str()) {
                return Err(Error::environment(reason.clone()).context(&host.name));
            }
        }
        Ok(())
    }

    fn fault_process(&self, site: Site) -> Result<FaultProcess> {
        match site {
            Site::Member(member) => self.hosts[member].fault_process(),
            Site::Disk(member) => self.hosts[member].disk(),
            Site::Router | Site::Relay | Site::Client | Site::Host => {
                Err(Error::run("with --hosts, faults can only be injected on the members' hosts"))
            }
        }
    }

    fn process(&self, member: usize) -> Result<ProcessKind> {
        Ok(ProcessKind::Process(self.hosts[member].process_id()))
    }

    fn act(&self, member: usize, action: MemberAction) -> BoxFuture<'_, Result<Option<ForcedKill>>> {
        Box::pin(self.hosts[member].act(action))
    }

    fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { self.hosts.iter().try_for_each(|host| host.check()) })
    }

    fn logs(&self) -> Vec<LogSource> {
        let logs = self.hosts.iter().enumerate().map(|(member, host)| LogSource::File {
            path: log_of(self.logs.path(), member),
            clock_ahead_ns: host.wall_ahead_ns(),
        });
        logs.collect()
    }

    fn last_log_lines(&self) -> BoxFuture<'_, String> {
        let lines = self.hosts.iter().enumerate().map(|(member, host)| {
            let log = std::fs::read(log_of(self.logs.path(), member)).unwrap_or_default();
            format!("\n{}{}", host.name, logs::quoted(&String::from_utf8_lossy(&log)))
        });
        Box::pin(async { lines.collect() })
    }

    fn wait_for_logs(&self) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(3 * LOG_INTERVAL))
    }

    fn end(&mut self) -> BoxFuture<'_, Vec<String>> {
        let problems = join_all(self.hosts.iter().map(|host| host.end()));
        Box::pin(async { problems.await.into_iter().flatten().collect() })
    }

    fn expect_ended(&self, member: usize, expected: bool) {
        self.hosts[member].expect_ended(expected);
    }

    fn process_site(&self, member: usize) -> Site {
        Site::Member(member)
    }

    fn clock_error_ns(&self, times_ns: &[i64]) -> Option<i64> {
        iproduct!(&self.hosts, times_ns).map(|(host, time_ns)| host.clock().offset(*time_ns).error_ns).max()
    }

    fn member_hosts(&self) -> Vec<MemberHost> {
        let hosts = self.hosts.iter().map(|host| {
            let offset = host.clock().offset(monotonic_ns());
            MemberHost {
                machine: host.facts.machine.clone(),
                clock_ahead_ns: offset.ahead_ns,
                clock_error_us: offset.error_ns as f64 / 1000.0,
            }
        });
        hosts.collect()
    }
}
