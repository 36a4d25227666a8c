//! Clusters that others run, named by their endpoints. Members that do not answer are accepted: operations sent to them
//! fail, and are recorded as failed.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, join_all};
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_faults::faults::{self, Mechanism};
use recorder_system::error::{Error, Result};
use recorder_system::{etcd_version, reporter};
use tracing::debug;

use super::member_index::MemberIndex;
use super::network_location::{NetworkLocation, client_threads};
use super::{Cluster, Footprint, LogSource, Member, MemberId, PacketPath, Platform};
use crate::access::Access;
use crate::discovery::identity::{self, Identity};
use crate::discovery::local_process::LocalProcess;
use crate::discovery::query::{Answer, count_voters};
use crate::etcd;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::transport::addresses::Endpoint;
use crate::transport::sockets::Sockets;

/// Time limit for members to agree on a leader: an election may be in progress.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
const LEADER_POLL: Duration = Duration::from_millis(100);
/// Maximum number of members; rows store their index in a byte.
const ENDPOINTS_MAX: usize = 100;
/// Stands for the peer address of a member at a Unix socket until the member lists it.
const UNKNOWN_PEER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Members that the recorder knows by their addresses only.
#[derive(Debug)]
struct Endpoints {
    /// The members' processes if a fault needs them; otherwise empty.
    processes: Vec<LocalProcess>,
    footprint: Option<Footprint>,
}

impl Platform for Endpoints {
    fn packet_path(&self) -> PacketPath {
        PacketPath::Loopback
    }

    fn try_mechanism(&self, mechanism: Mechanism) -> Result<()> {
        if matches!(mechanism, Mechanism::Netem | Mechanism::Cgroup) {
            return Err(Error::environment(format!(
                "--mechanism {} is not supported for an external cluster, because it would also affect other processes",
                mechanism.as_str()
            )));
        }
        faults::try_here(mechanism)
    }

    fn fault_process(&self, _site: Site) -> Result<FaultProcess> {
        FaultProcess::start(|_| {})
    }

    fn process(&self, member: usize) -> Result<ProcessKind> {
        let process = self
            .processes
            .get(member)
            .ok_or_else(|| Error::run("cannot inject this fault, because the members' process IDs are unknown"))?;
        Ok(ProcessKind::ProcessOfOthers(process.id))
    }

    fn act(&self, _member: usize, _action: MemberAction) -> BoxFuture<'_, Result<Option<ForcedKill>>> {
        Box::pin(async { Err(Error::run("cannot stop or restart members of an external cluster")) })
    }

    fn check(&self) -> BoxFuture<'_, Result<()>> {
        // What happens to external members shows in the operations.
        Box::pin(async { Ok(()) })
    }

    fn logs(&self) -> Vec<LogSource> {
        Vec::new()
    }

    fn last_log_lines(&self) -> BoxFuture<'_, String> {
        Box::pin(async { String::new() })
    }

    fn local_process(&self, member: usize) -> Option<&LocalProcess> {
        self.processes.get(member)
    }

    fn footprint(&self) -> Option<Footprint> {
        self.footprint.clone()
    }

    fn may_be_degraded(&self) -> bool {
        true
    }

    fn knows_peer_addresses(&self) -> bool {
        false
    }

    fn shows_connections(&self) -> bool {
        false
    }

    fn can_probe_peers(&self) -> bool {
        !self.processes.is_empty()
    }
}

impl Cluster {
    /// Returns the cluster of these endpoints. Clients run in this process's network namespace.
    pub async fn from_endpoints(
        endpoints: &[Endpoint],
        access: &Access,
        processes: &[LocalProcess],
        footprint: Option<Footprint>,
    ) -> Result<Self> {
        let beside = NetworkLocation::with_sockets(Sockets::own(access.clone()), "status", 1)?;
        let member = |endpoint: &Endpoint| Member {
            name: endpoint.name.clone(),
            id: MemberId::default(),
            client_address: endpoint.address,
            peer_address: endpoint.address.tcp().unwrap_or(UNKNOWN_PEER),
            addresses: BTreeMap::new(),
            own_address: endpoint.address,
            location: beside.clone(),
        };
        let client = NetworkLocation::with_sockets(Sockets::own(access.clone()), "client", client_threads())?;
        let members = endpoints.iter().map(member).collect();
        let platform = Endpoints { processes: processes.to_vec(), footprint };
        let mut cluster = Self { adopted: true, ..Self::new(members, client, platform) };
        cluster.member_index = MemberIndex::for_endpoints(&cluster.members, endpoints);
        cluster.look_at_endpoints().await?;
        // Numbered now, so that the manifest of a killed recorder has them too.
        for id in endpoints.iter().flat_map(|endpoint| &endpoint.member_ids) {
            cluster.member_index.resolve(*id);
        }
        Ok(cluster)
    }

    /// Checks which members answer, and logs those that do not.
    pub(super) async fn look_at_endpoints(&mut self) -> Result<()> {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        let answers = loop {
            let answers = join_all(self.members.iter().map(Member::ask)).await;
            let mut seen = answers.iter().flatten().peekable();
            let may_change = seen.peek().is_some() && Instant::now() < deadline;
            if !may_change || seen.any(knows_leader) {
                break answers;
            }
            tokio::time::sleep(LEADER_POLL).await;
        };
        for (member, answer) in self.members.iter().zip(&answers) {
            answer.iter().try_for_each(|answer| etcd_version::check_member(&member.name, answer.status.version()))?;
        }
        let silent: Vec<_> = self
            .members
            .iter()
            .zip(&answers)
            .filter_map(|(member, answer)| Some(format!("{}: {}", member.name, answer.as_ref().err()?)))
            .collect();
        debug!(endpoints = self.members.len(), ?silent, "endpoints checked");
        let seen: Vec<_> = answers.iter().flatten().collect();
        if seen.is_empty() && self.served_runs == 0 {
            return Err(Error::environment(format!("no member responded ({})", silent.join("; ")))
                .hint("check that etcd is running at these endpoints"));
        }
        let mut notes: Vec<_> = silent
            .iter()
            .map(|silent| format!("a member is not responding, so requests to it will fail: {silent}"))
            .collect();
        if !seen.is_empty() && !seen.iter().copied().any(knows_leader) {
            let problem = "none of the responding members has a leader, so writes cannot succeed";
            if self.served_runs == 0 {
                let silent = if silent.is_empty() { String::new() } else { format!(" ({})", silent.join("; ")) };
                return Err(Error::environment(format!("{problem}{silent}"))
                    .hint("check the members with `recorder status` and the same --endpoints"));
            }
            notes.push(problem.into());
        }
        for note in notes.iter().filter(|note| !self.notes.contains(note)) {
            reporter::warning(note);
        }
        self.notes = notes;
        if !seen.is_empty() {
            self.version = etcd::common_version(seen.iter().map(|answer| answer.status.version()));
        }
        self.voters = count_voters(seen.iter().copied());
        let mut identities = Vec::new();
        for (index, (member, answer)) in self.members.iter_mut().zip(&answers).enumerate() {
            let Ok(seen) = answer else { continue };
            if self.member_index.is_shared(index) {
                identities.push((member.name.as_str(), Identity { member: 0, ..seen.identity() }));
                continue;
            }
            member.id.set(seen.identity().member);
            let listed = seen.list.iter().flat_map(|list| list.members()).find(|listed| listed.id() == member.id.get());
            if let Some(url) = listed.and_then(|listed| listed.peer_urls().first()) {
                let listeners = self.platform.local_process(index).map_or(&[][..], |process| &process.listeners);
                member.peer_address = peer_address(url, listeners, member.peer_address);
            }
            identities.push((member.name.as_str(), seen.identity()));
        }
        if let Some(problem) = identity::problem(&identities) {
            return Err(Error::usage(problem).context("--endpoints"));
        }
        Ok(())
    }
}

/// Returns the address of a peer URL. For a host name, that is where the member listens on that port, else `fallback`'s
/// host.
fn peer_address(url: &str, listeners: &[SocketAddr], fallback: SocketAddr) -> SocketAddr {
    if let Ok(address) = run_folder::address::without_scheme(url).parse() {
        return address;
    }
    let port = run_folder::address::port(url).unwrap_or(fallback.port());
    let listener = listeners.iter().find(|listener| listener.port() == port && !listener.ip().is_unspecified());
    listener.copied().unwrap_or(SocketAddr::new(fallback.ip(), port))
}

fn knows_leader(answer: &Answer) -> bool {
    answer.status.leader() != 0
}

/// Refuses endpoints that should not get a high load.
pub fn check(endpoints: &[Endpoint], allow_remote: bool) -> Result<()> {
    if endpoints.len() > ENDPOINTS_MAX {
        return Err(Error::usage(format!("--endpoints: at most {ENDPOINTS_MAX} endpoints are supported")));
    }
    match endpoints.iter().find(|endpoint| !allow_remote && !endpoint.address.is_local()) {
        Some(Endpoint { name, address, .. }) => Err(Error::usage(format!(
            "--endpoints: refusing to send load to {name}, because {address} is not on this machine"
        ))
        .hint("use --allow-remote if the load will not disturb other users of that cluster")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_host_name_stands_for_the_members_listener() {
        let listeners = ["[::1]:2380", "0.0.0.0:2390"].map(|address| address.parse().unwrap());
        let client = "127.0.0.1:2379".parse().unwrap();
        let addresses = ["http://node1:2380", "https://node1:2390/", "http://10.0.0.1:2380"]
            .map(|url| peer_address(url, &listeners, client).to_string());
        assert_eq!(addresses, ["[::1]:2380", "127.0.0.1:2390", "10.0.0.1:2380"]);
    }

    #[test]
    fn only_addresses_of_this_machine_are_loaded_unasked() {
        let endpoints = |text: &str| crate::transport::addresses::parse(text).expect(text);
        assert!(check(&endpoints("127.0.0.1:2379,[::1]:2379"), false).is_ok());
        // An address that is reserved for documentation.
        let elsewhere = endpoints("127.0.0.1:2379,192.0.2.1:2379");
        let message = check(&elsewhere, false).expect_err("it is not here").to_string();
        assert!(message.contains("192.0.2.1:2379") && message.contains("--allow-remote"), "{message}");
        assert!(check(&elsewhere, true).is_ok());
        let many: Vec<_> = (1..=101).map(|port| format!("127.0.0.1:{port}")).collect();
        let message = check(&endpoints(&many.join(",")), false).expect_err("too many").to_string();
        insta::assert_snapshot!(message, @"--endpoints: at most 100 endpoints are supported");
    }
}
