//! A running etcd cluster: its members, their locations in the network, and the [`Platform`] that they run on.

mod backlog;
mod conditions;
mod congestion_control;
pub mod containers;
pub mod endpoints;
mod hosts;
mod inspection;
mod local;
pub mod maintenance;
mod member;
pub mod member_index;
pub mod network_location;
mod platform;
mod quota;
mod ready;
pub mod write_budget;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use etcd_client::StatusResponse;
use futures_util::stream::{FuturesUnordered, StreamExt};
use recorder_faults::faults::protocol::MemberProcess;
use recorder_system::error::{Error, Result};
use run_folder::manifest::MeasuredConditions;
use run_folder::spec::{Conditions, Scope};
use tracing::debug;

pub use self::member::{Member, MemberId, Ports};
use self::network_location::NetworkLocation;
pub use self::platform::{Footprint, LogSource, PacketPath, Platform};
use self::write_budget::WriteBudget;
use crate::discovery::metrics;
use crate::etcd::quota::Quota;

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
    /// The room that the current run has in the database.
    pub budget: Arc<WriteBudget>,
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
    /// Whether one of those runs may have left a write that etcd has yet to apply.
    pub may_have_pending_writes: bool,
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
    /// The standing conditions.
    pub conditions: Conditions,
    /// Their measurements; absent before [`Cluster::establish_conditions`], and without any.
    pub measured_conditions: Option<MeasuredConditions>,
    /// Why the requested congestion control could not be set.
    pub congestion_control_problem: Option<String>,
    /// Limits and variables of the first member's container.
    pub container_settings: BTreeMap<String, String>,
    /// What the members run on.
    pub platform: Box<dyn Platform>,
}

impl Cluster {
    /// Returns a fresh cluster without further facts.
    fn new(members: Vec<Member>, client: NetworkLocation, platform: impl Platform + 'static) -> Self {
        Self {
            member_index: member_index::MemberIndex::new(&members),
            metrics: Vec::new(),
            quota: Quota::unknown(0),
            budget: Arc::default(),
            setup_notes: Vec::new(),
            voters: None,
            members,
            client,
            client_member: None,
            flags: Vec::new(),
            version: String::new(),
            data_file_system: String::new(),
            served_runs: 0,
            may_have_pending_writes: false,
            adopted: false,
            image: None,
            engine: None,
            notes: Vec::new(),
            ports: Ports::default(),
            conditions: Conditions::default(),
            measured_conditions: None,
            congestion_control_problem: None,
            container_settings: BTreeMap::new(),
            platform: Box::new(platform),
        }
    }

    /// Returns the members' names, by index.
    pub fn names(&self) -> Vec<String> {
        self.members.iter().map(|member| member.name.clone()).collect()
    }

    /// Moves the clients into a member's network, where that is possible.
    pub fn place_clients(&mut self, member: usize) -> Result<()> {
        if let Some(location) = self.platform.client_location(member)? {
            self.client = location;
            self.client_member = Some(member);
        }
        Ok(())
    }

    /// Returns the process or container that runs a member.
    pub fn member_process(&self, member: usize) -> Result<MemberProcess> {
        let form = self.platform.process(member)?;
        Ok(MemberProcess { member, name: self.members[member].name.clone(), form })
    }

    /// Returns the ports on which a member listens for this traffic, if it shares its addresses with other processes of this
    /// machine, so that only ports tell them apart.
    pub fn own_ports(&self, member: usize, scope: Scope) -> Option<Vec<u16>> {
        let mut ports = self.platform.local_process(member)?.ports();
        let peer_port = self.members[member].peer_address.port();
        ports.retain(|port| match scope {
            Scope::All => true,
            Scope::Peers => *port == peer_port,
            Scope::Clients => *port != peer_port,
        });
        Some(ports)
    }

    /// Shuts down what the run started, and returns what failed, in sentences.
    pub async fn end(mut self) -> Vec<String> {
        debug!("stopping the cluster");
        self.platform.end().await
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
            return Err(Error::run("cannot find the leader: no member responded"));
        }
        let newest = statuses.iter().filter(|status| status.leader() != 0).max_by_key(|status| status.raft_term());
        Ok(newest.and_then(|status| self.member_index.resolve(status.leader())))
    }
}
