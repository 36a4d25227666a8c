//! How a run gets its members: the programs that start them, or their addresses.

use std::path::PathBuf;

use recorder_cluster::access::Access;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::Footprint;
use recorder_cluster::discovery::local_process::LocalProcess;
use recorder_cluster::etcd;
use recorder_cluster::transport::addresses::Endpoint;
use recorder_faults::docker::Selection;
use recorder_system::error::Result;

/// Where a run's cluster comes from: its backend, with what is needed to start or to reach the members.
#[derive(Debug, Clone)]
pub enum ClusterSource {
    /// Members started in the sandbox, each from its etcd program.
    Programs(Vec<etcd::Program>),
    /// The selected containers, or new ones if none run.
    Containers(Selection),
    /// Members that are started on other hosts, over SSH: the hosts and their programs.
    Hosts(Vec<String>, Vec<etcd::Program>),
    /// Members that are already running, and keep running.
    Endpoints(RunningMembers),
}

impl ClusterSource {
    /// Returns the version of etcd, as far as it is known before the members run.
    pub fn version(&self) -> String {
        match self {
            Self::Programs(programs) | Self::Hosts(_, programs) => {
                etcd::common_version(programs.iter().map(|program| program.version.as_str()))
            }
            Self::Containers(_) => String::new(),
            Self::Endpoints(addressed) => addressed.version.clone(),
        }
    }
}

/// What the user has said about a cluster, and no spec records.
#[derive(Debug)]
pub struct ClusterOptions {
    /// The version of etcd that running members must have.
    pub etcd_version: Option<String>,
    /// The image of new containers.
    pub image: Option<String>,
    /// The folder for the members' data on other hosts.
    pub host_data_dir: Option<PathBuf>,
    /// Where running members serve their metrics, if not at the client port.
    pub metrics_endpoints: Option<Vec<Endpoint>>,
    /// The storage quota of running members that do not report it.
    pub quota: Option<u64>,
    /// How to reach members that the recorder did not start.
    pub credentials: Credentials,
}

/// Running members, by their addresses.
#[derive(Debug, Clone)]
pub struct RunningMembers {
    /// The members.
    pub endpoints: Vec<Endpoint>,
    /// How they are spoken to.
    pub access: Access,
    /// Their processes, in the same order, if all of them run on this machine.
    pub processes: Vec<LocalProcess>,
    /// What they use of this machine. Without it, the load of other programs is not measured.
    pub footprint: Option<Footprint>,
    /// Enters the members' network namespace, if it is not this process's. Must be called while the process has a
    /// single thread.
    pub enter: Option<fn() -> Result<()>>,
    /// Version of etcd; empty when unknown.
    pub version: String,
    /// etcd's id of the cluster; 0 when unknown.
    pub cluster_id: u64,
    /// Notes on the endpoints, in sentences.
    pub notes: Vec<String>,
}

impl RunningMembers {
    /// Returns members at these addresses, of which nothing else is known.
    pub fn at(endpoints: Vec<Endpoint>, access: Access) -> Self {
        Self {
            endpoints,
            access,
            processes: Vec::new(),
            footprint: None,
            enter: None,
            version: String::new(),
            cluster_id: 0,
            notes: Vec::new(),
        }
    }
}
