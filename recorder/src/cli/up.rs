//! The arguments of commands for a cluster that stays up: `up`, `down`, `exec`, `faults`, and those for single members.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use run_folder::DEFAULT_RESULTS_DIR;

use super::conditions::ConditionOptions;
use super::{ClusterKind, ClusterParser, EtcdOptions};

pub(super) const UP_HELP: &str = "\
The endpoints on 127.0.0.1 are proxied by the recorder, so do not use them for measurements. `recorder down` removes \
the cluster, including a sandbox's data. After `recorder up --cluster docker`, `recorder run` uses these containers \
unless you pass --cluster sandbox.

Exit codes:
  0    the cluster is running
  1    a member failed to start
  2    invalid arguments, or a cluster is already running
  3    a requirement is missing on this machine
  130  interrupted by a signal; nothing is left running";

pub(super) const DOWN_HELP: &str = "\
Exit codes:
  0    the cluster was removed, or none was running
  1    the cluster could not be removed";

pub(super) const EXEC_HELP: &str = "\
Sets ETCDCTL_ENDPOINTS to the members' addresses unless the program's arguments include --endpoints, and adds \
them to no_proxy. Sets ETCDCTL_API=3 unless the program is an etcdctl that does not need it. \
The program runs as your user, with access to your files and processes; in a rootless sandbox, it \
appears to run as root. In a sandbox, `recorder down` also stops the program and its children.

Exit codes: the program's exit code, or
  2    invalid arguments
  3    no cluster is running
  126  the program cannot be executed
  127  the program was not found";

/// `recorder up`.
#[derive(Debug, Args)]
pub struct UpCommand {
    /// Number of members, 1 to 7
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub nodes: u8,
    /// Kind of cluster: sandbox or docker
    #[arg(long, value_enum, default_value = "sandbox")]
    pub cluster: UpKind,
    /// Its etcd.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Results folder, which by default also holds member data
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR)]
    pub dir: PathBuf,
    /// Folder for member data [default: inside --dir, or on a local disk if --dir is on a network file system]
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// What holds while the cluster is up.
    #[command(flatten)]
    pub conditions: ConditionOptions,
}

/// What a cluster that stays up runs in, as typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum UpKind {
    /// Processes in namespaces or on loopback ports; needs neither Docker nor root
    Sandbox,
    /// Docker containers on this machine
    Docker,
}

/// `recorder down`.
#[derive(Debug, Args)]
pub struct DownCommand {
    /// Running cluster to use: auto, sandbox or docker
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
    pub cluster: ClusterKind,
    /// Also delete the containers' volumes; sandbox data is always deleted
    #[arg(long)]
    pub volumes: bool,
}

pub(super) const FAULTS_HELP: &str = "\
`recorder run` automatically removes faults left by a killed recorder, and refuses to start if it finds another \
program's fault. Use these commands to show and remove faults manually, including in containers started by \
docker-compose.

Exit codes:
  0    success
  1    a member's network could not be inspected
  3    no cluster is running";

/// `recorder faults`.
#[derive(Debug, Args)]
pub struct FaultsCommand {
    /// What to do
    #[command(subcommand)]
    pub action: FaultsAction,
}

/// What is done with faults.
#[derive(Debug, Subcommand)]
pub enum FaultsAction {
    /// Show the qdiscs and packet filter rules in each member's network
    Show {
        /// Running cluster to use: auto, sandbox or docker
        ///
        /// If several Docker clusters are running, select one with docker:NAME.
        #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
        cluster: ClusterKind,
    },
    /// Remove the faults and keys that a killed recorder left behind
    Clear {
        /// Running cluster to use: auto, sandbox or docker
        ///
        /// If several Docker clusters are running, select one with docker:NAME.
        #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
        cluster: ClusterKind,
        /// Also remove qdiscs added by other programs, such as tc
        #[arg(long)]
        all: bool,
        /// Remove only the keys, from the external cluster at these addresses
        #[arg(long, value_name = "HOST:PORT,...", conflicts_with_all = ["cluster", "all"])]
        endpoints: Option<String>,
    },
}

pub(super) const MEMBER_HELP: &str = "\
`follower` is the second member, or the third if the second is the leader. The command uses the running sandbox if \
there is one, otherwise the running containers. It asks first if they belong to another folder's project, and \
requires --cluster docker if other programs use them.

Exit codes:
  0    success; after restart, the member responds and reports a leader
  1    the command failed, or the restarted member did not come back
  2    the member does not exist or is in the wrong state, such as not paused for resume
  3    no cluster is running";

/// `recorder kill`, `restart`, `pause` or `resume`.
#[derive(Debug, Args)]
pub struct MemberCommand {
    /// leader, follower, or a member name such as etcd1
    #[arg(value_name = "MEMBER")]
    pub member: String,
    /// Running cluster to use: auto, sandbox or docker
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
    pub cluster: ClusterKind,
}

/// `recorder exec`.
#[derive(Debug, Args)]
pub struct ExecCommand {
    /// Running cluster to use: auto, sandbox or docker
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto")]
    pub cluster: ClusterKind,
    /// Network namespace to run in: client, or a member name
    #[arg(long, value_name = "PLACE", default_value = "client")]
    pub at: String,
    /// The program and its arguments
    #[arg(value_name = "PROGRAM", required = true, trailing_var_arg = true)]
    pub program: Vec<OsString>,
}
