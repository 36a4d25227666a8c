//! Messages between the recorder and its process on a member's host: lines of JSON over SSH.
//!
//! Times are readings of the host's CLOCK_MONOTONIC, which [`super::clock`] converts.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use recorder_faults::faults::queue::rules::firewall::Admitted;
use recorder_system::error::Error;
use run_folder::manifest;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::etcd::action::MemberAction;

/// One message of a conversation. The recorder begins each with a [`Request`] and a new number. Most end with one answer;
/// that with a fault process goes on until both ends have sent a line without a message. In conversation 0 the recorder sends
/// [`Begin`], the host answers with [`HostFacts`], and then sends what the member logs.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) number: u32,
    pub(super) message: Option<Value>,
}

/// An answer, or the reason of a failure.
pub(super) type Answer<T> = Result<T, Error>;

/// What the recorder asks of a host first.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Begin {
    /// Folder for the member's data.
    pub(super) data: PathBuf,
    /// The host's address for other members.
    pub(super) address: Ipv4Addr,
}

/// Facts about a host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HostFacts {
    /// The machine.
    pub machine: manifest::Host,
    /// File system of the member's data.
    pub data_file_system: String,
    /// Whether the process runs as root.
    pub is_root: bool,
    /// Fault mechanisms that do not work there, with the reason.
    pub refused: BTreeMap<String, Error>,
}

/// A request of the recorder.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Request {
    /// The host's clocks, and the state of its member: [`HostState`].
    State,
    /// Tell each client of these addresses where its connection comes from, until the next request for the member.
    EchoSources(Vec<SocketAddr>),
    /// Connect to another host's echo. The answer is the address that it reports, if it can be reached.
    FindSource(SocketAddr),
    /// Close the member's ports to others, until the connection ends.
    Admit(Admitted),
    /// Start the member. The answer is its process id.
    Start(Start),
    /// Act on the member. The answer is its process id afterwards, and why a restart had to kill it, if it had to.
    Act(MemberAction),
    /// Connect to an address, and say how long that took: [`Connected`].
    Connect {
        /// Where to.
        address: SocketAddr,
        /// Time limit.
        timeout_ms: u64,
    },
    /// The TCP connections of the host, with the time after listing them.
    Connections,
    /// Start a fault process. Its requests and reports follow.
    FaultProcess,
    /// The same with the supervisor of the member's fsync calls.
    Disk,
}

/// A member to start.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Start {
    pub(super) name: String,
    pub(super) program: PathBuf,
    pub(super) flags: Vec<String>,
    /// Whether its disk can be made slow.
    pub(super) is_supervised: bool,
}

/// The state of a host at one time.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HostState {
    pub(super) monotonic_ns: i64,
    pub(super) unix_ns: i64,
    /// How the member ended, if it has.
    pub(super) ended: Option<Error>,
}

/// An attempt to connect.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Connected {
    pub(super) start_ns: i64,
    /// Absent when there was no connection within the time limit.
    pub(super) took_us: Option<f64>,
}
