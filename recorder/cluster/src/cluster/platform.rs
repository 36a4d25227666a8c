//! The interface between a cluster and what its members run on: the sandbox, containers, other hosts, or something
//! unknown behind endpoints.

use std::fmt::Debug;
use std::future::ready;
use std::path::PathBuf;

use futures_util::future::BoxFuture;
use recorder_faults::docker::Engine;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::ProcessKind;
use recorder_system::error::{Error, Result};
use run_folder::manifest::MemberHost;

use super::network_location::NetworkLocation;
use crate::discovery::local_process::LocalProcess;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::filled_data::FilledData;
use crate::etcd::member_processes::MemberProcesses;

/// What a cluster's members run on. Members are named by their index. Dropping it stops what it started.
pub trait Platform: Debug + Send + Sync {
    /// Returns how packets travel between members and clients.
    fn packet_path(&self) -> PacketPath;

    /// Tests whether a fault mechanism works where faults would be placed.
    fn try_mechanism(&self, mechanism: Mechanism) -> Result<()>;

    /// Starts a fault process at `site`.
    fn fault_process(&self, site: Site) -> Result<FaultProcess>;

    /// Returns the process or container that runs a member.
    fn process(&self, member: usize) -> Result<ProcessKind>;

    /// Kills, restarts, pauses or resumes a member. Does not wait until a started member is ready.
    fn act(&self, member: usize, action: MemberAction) -> BoxFuture<'_, Result<Option<ForcedKill>>>;

    /// Fails when a member, or a process that serves it, has exited unexpectedly.
    fn check(&self) -> BoxFuture<'_, Result<()>>;

    /// Returns where each member's log is; empty if the logs cannot be read.
    fn logs(&self) -> Vec<LogSource>;

    /// Returns the last log lines of all members, for an error message.
    fn last_log_lines(&self) -> BoxFuture<'_, String>;

    /// Waits until [`Platform::logs`] have everything that the members have logged so far.
    fn wait_for_logs(&self) -> BoxFuture<'_, ()> {
        Box::pin(ready(()))
    }

    /// Shuts down what dropping it would not, and returns what failed, in sentences.
    fn end(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(ready(Vec::new()))
    }

    /// Sets whether a member's exit is expected, so that [`Platform::check`] does not report it.
    fn expect_ended(&self, _member: usize, _expected: bool) {}

    /// Returns a location for clients in a member's network namespace; `None` if the clients cannot move.
    fn client_location(&self, _member: usize) -> Result<Option<NetworkLocation>> {
        Ok(None)
    }

    /// Returns the site from which a member's process is signalled or throttled.
    fn process_site(&self, _member: usize) -> Site {
        Site::Host
    }

    /// Returns the members' processes if they are the recorder's children.
    fn child_processes(&self) -> Option<&MemberProcesses> {
        None
    }

    /// Stops all members, copies their data to `copy` if there is room, and starts them again.
    fn restart_all<'a>(&'a self, _copy: Option<&'a FilledData>) -> BoxFuture<'a, Result<()>> {
        Box::pin(ready(Err(Error::run("restarting all members together is only supported in a sandbox"))))
    }

    /// Returns a member's process if it shares this machine's addresses with others, so that only ports tell them apart.
    fn local_process(&self, _member: usize) -> Option<&LocalProcess> {
        None
    }

    /// Returns the certificate file of the authority that the recorder created for the members.
    fn authority(&self) -> Option<PathBuf> {
        None
    }

    /// Whether a run goes ahead although members do not respond, or the leader is unknown.
    fn may_be_degraded(&self) -> bool {
        false
    }

    /// Whether members may run without being usable: they may belong to several clusters, be learners, or expect TLS.
    fn may_be_misconfigured(&self) -> bool {
        false
    }

    /// Returns the command that runs etcdctl where it reaches the members' own addresses.
    fn etcdctl(&self) -> String {
        "etcdctl".to_owned()
    }

    /// Returns the quota to assume if no member reports one.
    fn assumed_quota_bytes(&self) -> Option<u64> {
        None
    }

    /// Whether the addresses at which members reach each other are certain.
    fn knows_peer_addresses(&self) -> bool {
        true
    }

    /// Whether probes can cross the links between members.
    fn can_probe_peers(&self) -> bool {
        true
    }

    /// Whether a member's location lists the member's own TCP connections.
    fn shows_connections(&self) -> bool {
        true
    }

    /// Returns what the cluster uses of this machine; `None` if that is unknown, or if the members run elsewhere.
    fn footprint(&self) -> Option<Footprint> {
        None
    }

    /// Returns the next step for a user who asked for another version of etcd than the members run.
    fn version_hint(&self) -> &'static str {
        "omit the version, or use a cluster that runs that version"
    }

    /// Returns the error bound of what other clocks measured at these times of the monotonic clock; `None` if all
    /// clocks are this machine's.
    fn clock_error_ns(&self, _times_ns: &[i64]) -> Option<i64> {
        None
    }

    /// Returns the members' hosts for the manifest; empty if the recorder runs nothing on other machines.
    fn member_hosts(&self) -> Vec<MemberHost> {
        Vec::new()
    }
}

/// What a cluster uses of this machine, so that the load of other programs can be told apart.
#[derive(Debug, Clone)]
pub struct Footprint {
    /// Its processes that do not descend from the recorder.
    pub processes: Vec<i32>,
    /// A path on the disk with the members' data.
    pub data: Option<PathBuf>,
}

/// How packets travel between members and clients, which decides where a fault can hold them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PacketPath {
    /// Through the recorder's router or relay.
    Router,
    /// Directly from one network namespace or host to another.
    Direct,
    /// Over this machine's loopback.
    Loopback,
}

/// Where a member's log is.
#[derive(Debug)]
pub enum LogSource {
    /// A file, which is appended to after a restart too.
    File {
        /// Its path.
        path: PathBuf,
        /// How far its timestamps are ahead of this machine's clock.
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
