//! Arguments for the places that a run needs on this machine, and for the choice of a cluster.

use std::path::PathBuf;

use clap::Args;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_faults::docker::PinnedContainers;
use recorder_system::data_dir;
use recorder_system::error::{self, Error, OptionError, Result};
use recorder_system::units::Size;
use run_folder::DEFAULT_RESULTS_DIR;

use super::{ClusterKind, ClusterParser, EtcdOptions, RunOptions};

/// Places that a run needs on this machine, and what its cluster runs in.
#[derive(Debug, Clone, Args)]
pub struct Places {
    /// Results folder
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR, help_heading = "Output")]
    pub dir: PathBuf,
    /// Save member logs and /metrics output (scraped every 5 s) in the run's raw/ folder, for `analyze diagnose`
    #[arg(long, help_heading = "Output")]
    pub keep_raw: bool,
    /// The etcd of a cluster that is made.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Folder for member data during the run [default: inside --dir, or on a local disk if --dir is on a network file
    /// system; with --hosts: ~/.cache/laggard on each host]
    #[arg(long, value_name = "DIR", help_heading = "Cluster")]
    pub data_dir: Option<PathBuf>,
    /// Kind of cluster: auto, sandbox or docker
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNS, default_value = "auto", help_heading = "Cluster")]
    pub cluster: ClusterKind,
    /// Use the external cluster at these addresses
    ///
    /// Faults can only be injected into members on this machine.
    #[arg(long, value_name = "HOST:PORT,...", help_heading = "Cluster")]
    pub endpoints: Option<String>,
    /// Start one member on each of these hosts over SSH, as in node1,ubuntu@node2,node3
    ///
    /// The hosts only need sshd. Use HOST=ADDRESS if the other members reach a host at a different address.
    #[arg(long, value_name = "HOST,...", value_delimiter = ',', value_parser = host_name, conflicts_with_all = ["endpoints", "image", "cluster"], help_heading = "Cluster")]
    pub hosts: Vec<String>,
    /// Allow load on remote endpoints, which may slow down their users
    #[arg(long, requires = "endpoints", help_heading = "Cluster")]
    pub allow_remote: bool,
    /// What the members at `--endpoints` may not tell themselves.
    #[command(flatten)]
    pub external: ExternalOptions,
    /// The global options for TLS and authentication, once they are resolved.
    #[arg(skip)]
    pub credentials: Credentials,
    /// The containers that the other options selected, once they are resolved.
    #[arg(skip)]
    pub containers: Option<PinnedContainers>,
}

/// Options for members whose metrics are not at their client port.
#[derive(Debug, Clone, Default, Args)]
pub struct ExternalOptions {
    /// Addresses at which the members of --endpoints serve /metrics, in any order [default: the client port, or the
    /// address in a local member's configuration]
    #[arg(long, value_name = "HOST:PORT,...", requires = "endpoints", help_heading = "Cluster")]
    pub metrics_endpoints: Option<String>,
    /// Storage quota of the external cluster, such as 8GiB, if its members do not report it
    #[arg(long, value_name = "SIZE", value_parser = parse_quota, requires = "endpoints", help_heading = "Cluster")]
    pub quota: Option<u64>,
}

impl ExternalOptions {
    /// Parses `--metrics-endpoints`, and resolves its names.
    pub fn metrics_endpoints(&self) -> error::Result<Option<Vec<Endpoint>>> {
        let endpoints = self.metrics_endpoints.as_deref().map(addresses::parse_metrics).transpose();
        endpoints.map_err(|problem| OptionError::invalid("--metrics-endpoints", problem).into())
    }
}

pub(super) fn parse_quota(text: &str) -> Result<u64, Error> {
    match text.parse()? {
        Size(0) => Err(Error::new("the quota must be greater than 0").hint("etcd's default is 2GiB")),
        Size(bytes) => Ok(bytes),
    }
}

/// Checks the name of a host.
pub(crate) fn host_name(text: &str) -> Result<String> {
    let name = text.trim();
    let has_port = name.split_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if name.is_empty() || name.starts_with('-') || name.contains(char::is_whitespace) || has_port {
        return Err(Error::new("expected an SSH host name without a port")
            .hint("separate hosts with commas, as in node1,ubuntu@node2; set ports in ~/.ssh/config"));
    }
    Ok(name.to_owned())
}

impl Default for Places {
    fn default() -> Self {
        RunOptions::default().shared.places
    }
}

impl Places {
    /// Returns the folder for members' data, which all recorders share.
    pub fn data_folder(&self) -> PathBuf {
        self.own_data_dir().map_or_else(|| data_dir::default_for(&self.dir), |dir| data_dir::inside(dir))
    }

    /// Whether the runs use containers that were up before the command, once that is resolved.
    pub fn has_running_containers(&self) -> bool {
        self.containers.as_ref().is_some_and(PinnedContainers::are_running)
    }

    /// Returns `--data-dir` if it is a folder of this machine.
    pub fn own_data_dir(&self) -> Option<&PathBuf> {
        self.data_dir.as_ref().filter(|_| self.hosts.is_empty())
    }
}
