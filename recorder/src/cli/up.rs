//! The arguments of commands for a cluster that stays up: `up`, `down`, `exec`, `faults`, and those for single members.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use run_folder::DEFAULT_RESULTS_DIR;

use super::conditions::ConditionOptions;
use super::{ClusterParser, EtcdOptions};

pub(super) const UP_HELP: &str = "\
The addresses on 127.0.0.1 are for manual use, not for measurements, because all traffic through them passes the \
recorder. `recorder down` removes the cluster and a sandbox's data. After `up --cluster docker`, `recorder run` uses \
these containers unless --cluster sandbox is given.

Exit codes:
  0    the cluster is up
  1    a member did not come up
  2    a wrong argument, or a cluster is up already
  3    this machine lacks something that the cluster needs
  130  a signal ended the start; nothing is up

Examples:
  recorder up
  recorder up --nodes 5 --rtt 10ms --disk-latency 5ms
  etcdctl --endpoints 127.0.0.1:2379 put key value
  recorder exec -- etcdctl endpoint status --write-out table
  recorder down";

pub(super) const DOWN_HELP: &str = "\
Exit codes:
  0    the cluster is removed, or there was none
  1    it could not be removed";

pub(super) const EXEC_HELP: &str = "\
ETCDCTL_ENDPOINTS is set to the members' addresses (unless --endpoints is given), and ETCDCTL_API to 3. The program \
has access to your files and processes and runs as your user; in a sandbox made without root, it appears to run as root. \
In a sandbox, `recorder down` ends the program and its children.

Exit codes: those of the program; and
  2    a wrong argument
  3    no cluster is up
  126  the program cannot be run
  127  there is no such program

Examples:
  recorder exec -- etcdctl get --prefix ''
  recorder exec --at etcd1 -- ss -tin
  recorder exec -- ping -c 3 10.77.1.2";

/// `recorder up`.
#[derive(Debug, Args)]
pub struct UpCommand {
    /// Number of members, 1 to 7
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub nodes: u8,
    /// What the cluster runs in
    #[arg(long, value_enum, default_value = "sandbox")]
    pub cluster: UpKind,
    /// Its etcd.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Folder of recordings, beside which the members' data lie
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR)]
    pub dir: PathBuf,
    /// Folder for the members' data while the cluster is up [default: in DIR]
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// What holds while the cluster is up.
    #[command(flatten)]
    pub conditions: ConditionOptions,
}

/// What a cluster that stays up runs in, as typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum UpKind {
    /// Processes in namespaces of their own: no Docker, no root
    Sandbox,
    /// Containers of the Docker engine on this machine
    Docker,
}

/// Which cluster that is up, as typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum KeptKind {
    /// The sandbox that is up, else the containers of the cluster that runs
    Auto,
    /// The sandbox
    Sandbox,
    /// The containers
    Docker,
}

/// `recorder down`.
#[derive(Debug, Args)]
pub struct DownCommand {
    /// Which cluster; docker:NAME for one of several clusters of containers
    #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto")]
    pub cluster: KeptKind,
    /// Also delete the containers' data volumes; a sandbox's data are always deleted
    #[arg(long)]
    pub volumes: bool,
}

pub(super) const FAULTS_HELP: &str = "\
`recorder run` removes faults that a killed recorder left, and does not start if another program's fault is present. \
These commands show and remove faults by hand, also in containers that docker-compose started.

Exit codes:
  0    done
  1    a member's network could not be inspected
  3    no cluster is up";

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
        /// Which cluster; docker:NAME for one of several clusters of containers
        #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto")]
        cluster: KeptKind,
    },
    /// Remove the faults that a recorder left there
    Clear {
        /// Which cluster; docker:NAME for one of several clusters of containers
        #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto")]
        cluster: KeptKind,
        /// Also remove qdiscs that others put there, as by `tc qdisc add dev eth0 root netem delay 100ms`
        #[arg(long)]
        all: bool,
    },
}

pub(super) const MEMBER_HELP: &str = "\
MEMBER is a name, leader, or follower (the second member unless it leads, then the third one). They work on the \
sandbox that is up, else on the cluster of containers that runs. Containers that other programs use are refused, \
unless --cluster docker is given.

Exit codes:
  0    done; restart: the member answers and reports a leader
  1    it could not be done; restart: the member does not come back
  2    no such member, or the command does not fit its state (such as resume when it is not paused)
  3    no cluster is up";

/// `recorder kill`, `restart`, `pause` or `resume`.
#[derive(Debug, Args)]
pub struct MemberCommand {
    /// The member: a name, leader, or follower
    #[arg(value_name = "MEMBER")]
    pub member: String,
    /// Which cluster; docker:NAME for one of several clusters of containers
    #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto")]
    pub cluster: KeptKind,
}

/// `recorder exec`.
#[derive(Debug, Args)]
pub struct ExecCommand {
    /// Which cluster; docker:NAME for one of several clusters of containers
    #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto")]
    pub cluster: KeptKind,
    /// Where in the cluster's network: client, or a member's name
    #[arg(long, value_name = "PLACE", default_value = "client")]
    pub at: String,
    /// The program and its arguments
    #[arg(value_name = "PROGRAM", required = true, trailing_var_arg = true)]
    pub program: Vec<OsString>,
}
