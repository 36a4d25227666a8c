//! Defines the command line. [`crate::plan`] turns the arguments into run specs.

pub mod aim;
pub mod bench;
pub mod cluster_test;
pub mod collect;
pub mod conditions;
mod etcd_options;
pub mod fault;
mod keys;
mod places;
mod profiles;
mod run;
pub mod status;
mod sweep;
mod torture;
mod tune;
pub mod up;
pub mod values;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueEnum};
use run_folder::DEFAULT_RESULTS_DIR;

use crate::app::definition::SHIPPED;
use crate::system::access_options::AccessOptions;
use bench::BenchCommand;
use cluster_test::TestCommand;
use collect::CollectCommand;
pub use etcd_options::EtcdOptions;
pub use keys::ETCD_KEYS;
pub(crate) use places::host_name;
pub use places::{ClusterKind, ClusterParser, ExternalOptions, Places};
use run::{AUTO, WAIT};
pub use run::{FaultKind, RunCommand, RunOptions, SharedOptions, SlowFollowerCommand, SlowLeaderCommand};
use status::StatusCommand;
pub use sweep::{Preset, Scheduler, SweepCommand};
pub use torture::TortureCommand;
pub use tune::TuneCommand;
use up::{DownCommand, ExecCommand, FaultsCommand, MemberCommand, UpCommand};

/// Record what a slow member does to the clients of an etcd cluster.
///
/// Each run uses a real etcd cluster (that of running containers, else processes in a sandbox, without Docker or
/// root), drives a workload, slows a member down, verifies that the fault worked, heals it, and
/// leaves one run folder.
#[derive(Debug, Parser)]
#[command(name = "recorder", version, max_term_width = 110, after_help = EXIT_CODES)]
pub struct Cli {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
    /// How to reach members that the recorder did not start.
    #[command(flatten)]
    pub access: AccessOptions,
}

/// `recorder hosts`.
#[derive(Debug, Subcommand)]
pub enum HostsCommand {
    /// Remove the programs that were copied to hosts, and what killed recorders left there
    Clean {
        /// The hosts, as in `--hosts`
        #[arg(value_name = "HOST", required = true, value_delimiter = ',', value_parser = host_name)]
        hosts: Vec<String>,
    },
}

/// Returns the name of a choice as it is typed.
pub fn name_of(choice: &impl ValueEnum) -> String {
    choice.to_possible_value().expect("no choice is skipped").get_name().to_owned()
}

const EXIT_CODES: &str = "\
Exit codes:
  0    the run finished, and its fault is proven to have worked
  1    the run failed, or its folder could not be written; what was recorded is kept and marked
  2    a wrong argument; nothing was recorded
  3    this machine lacks something that the run needs; nothing was recorded
  130  a signal ended the run; what was recorded is kept and marked";

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Record one run, with an option for every factor; or search for the value of a fault with a given effect by
    /// --find
    #[command(after_help = run::RUN_HELP)]
    Run(Box<RunCommand>),
    /// Record a run with a slow leader: 10,000 puts paced evenly, round-robin over all members
    ///
    /// The fault goes on the member that leads at INJECT_AT_SECONDS and is lifted DURATION_SECONDS later. The run
    /// takes INJECT_AT + DURATION + INJECT_AT seconds (120 where that is 0).
    #[command(
        after_help = "Examples:\n  recorder slow-leader 0ms 0 baseline none 0\n  recorder slow-leader 20ms 60 slowleader_mid20ms delay 30"
    )]
    SlowLeader(Box<SlowLeaderCommand>),
    /// Record a run with a slow follower: closed loop, clients attached to it
    ///
    /// The fault lasts from INJECT_AT_S (0: from the start, a `_full` run; later: a `_mid` run) to the end. It hits
    /// the second member, or the third if that one leads.
    #[command(
        after_help = "Examples:\n  recorder slow-follower 0ms 120 baseline delay 0\n  recorder slow-follower 100ms 120 delay100_mid delay 60\n  recorder slow-follower 20% 120 loss20_full loss 0"
    )]
    SlowFollower(Box<SlowFollowerCommand>),
    /// Record a sweep: all runs of a plan, one after the other, with baselines and controls
    #[command(after_help = sweep::SWEEP_HELP, override_usage = "recorder sweep [OPTIONS] <PLAN.toml | --preset PRESET>")]
    Sweep(Box<SweepCommand>),
    /// Record random faults in random windows, generated from a seed, and check that the cluster recovers from each
    #[command(after_help = torture::TORTURE_HELP)]
    Torture(TortureCommand),
    /// Find the shortest heartbeat interval and election timeout that fit a network and a disk
    #[command(after_help = tune::TUNE_HELP)]
    Tune(Box<TuneCommand>),
    /// Measure latency and throughput of puts, gets and transactions, and print them beside typical ranges
    #[command(after_help = bench::BENCH_HELP)]
    Bench(Box<BenchCommand>),
    /// Record a run again, with the settings in its manifest
    Reproduce {
        /// The run folder to repeat
        run: PathBuf,
        /// Start the commands of the run's application, although it is not a shipped one
        #[arg(long)]
        trust_app: bool,
        /// Places that the run needs on this machine.
        #[command(flatten)]
        places: Places,
    },
    /// List the shipped applications of --app, or print the file of one as a start for your own
    App {
        /// The application to print
        #[arg(value_parser = SHIPPED.map(|(name, _)| name))]
        name: Option<String>,
    },
    /// Complete the folder of a killed run from its journals
    Recover {
        /// The run folder
        run: PathBuf,
    },
    /// Check what this machine supports, and print what to install or set for anything that is missing
    Doctor {
        /// Folder that runs would be recorded in
        #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR)]
        dir: PathBuf,
        /// Check these hosts instead, on which `--hosts` starts members
        #[arg(long, value_name = "HOST,...", value_delimiter = ',', value_parser = host_name)]
        hosts: Vec<String>,
        /// The etcd of members.
        #[command(flatten)]
        etcd: EtcdOptions,
    },
    /// Manage the hosts on which `--hosts` starts members
    #[command(subcommand)]
    Hosts(HostsCommand),
    /// Start a cluster that stays up, and print its members' addresses
    #[command(after_help = up::UP_HELP)]
    Up(UpCommand),
    /// Show a cluster's members, once or live: who leads, who is behind, who does not answer
    #[command(after_help = status::HELP)]
    Status(StatusCommand),
    /// Save the status and metrics of a cluster, live or from Prometheus, for `analyze diagnose`; changes nothing
    #[command(after_help = collect::HELP)]
    Collect(CollectCommand),
    /// Kill a member of the running cluster, as kill -9 does
    #[command(after_help = up::MEMBER_HELP)]
    Kill(MemberCommand),
    /// Start a member again with its data; a running one is shut down cleanly first
    #[command(after_help = up::MEMBER_HELP)]
    Restart(MemberCommand),
    /// Pause a member: it keeps its connections and answers nothing
    #[command(after_help = up::MEMBER_HELP)]
    Pause(MemberCommand),
    /// Resume a paused member
    #[command(after_help = up::MEMBER_HELP)]
    Resume(MemberCommand),
    /// Stop the running cluster
    #[command(after_help = up::DOWN_HELP)]
    Down(DownCommand),
    /// Test whether a cluster keeps etcd's guarantees: the running one, or a new one
    #[command(after_help = cluster_test::TEST_HELP)]
    Test(TestCommand),
    /// Show or clear faults in the running cluster: those of killed recorders, or those added by hand
    #[command(after_help = up::FAULTS_HELP)]
    Faults(FaultsCommand),
    /// Run a program inside the network of the running cluster
    #[command(after_help = up::EXEC_HELP, override_usage = "recorder exec [OPTIONS] -- PROGRAM [ARGUMENTS]...")]
    Exec(ExecCommand),
    /// Run a fault until standard input closes or the deadline passes (started by the recorder itself)
    #[command(hide = true)]
    Hold,
    /// Run a program of an application until standard input closes (started by the recorder itself)
    #[command(hide = true)]
    Keep {
        /// User id that the program sees
        #[arg(long, requires = "gid")]
        uid: Option<u32>,
        /// Group id that the program sees
        #[arg(long)]
        gid: Option<u32>,
        /// The program and its arguments
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },
    /// Answer a member's fsync calls, with a delay during a fault (started by the recorder itself)
    #[command(hide = true)]
    Supervise {
        /// Microseconds for which every call is held
        #[arg(default_value_t = 0)]
        latency_us: u64,
    },
    /// Run a member for the recorder on another machine (started by the recorder itself, over SSH)
    #[command(hide = true)]
    Host,
    /// Serve the recorder from inside a container (started by the recorder itself)
    #[command(hide = true, alias = "outpost")]
    Agent {
        /// Folder of the socket at which the recorder listens
        folder: PathBuf,
        /// Name of the location
        name: String,
        /// Leave the links' offloads as they are
        #[arg(long)]
        keep_offloads: bool,
    },
}
