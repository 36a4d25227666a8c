//! Defines the command line. [`crate::plan`] turns the arguments into run specs.

pub mod aim;
pub mod bench;
mod cluster_kind;
pub mod cluster_test;
pub mod collect;
pub mod conditions;
mod credentials;
mod etcd_options;
pub mod fault;
mod help;
pub(crate) mod key_traits;
mod keys;
mod lists;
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
use run_folder::spec::SHIPPED_APPS;

pub use self::credentials::CredentialOptions;
use bench::BenchCommand;
pub use cluster_kind::{ClusterKind, ClusterParser};
use cluster_test::TestCommand;
use collect::CollectCommand;
pub use etcd_options::EtcdOptions;
pub use help::HELP;
pub use keys::ETCD_KEYS;
pub(crate) use places::host_name;
pub use places::{ExternalOptions, Places};
use run::{AUTO, WAIT};
pub use run::{FaultKind, LoadArgs, RunCommand, RunOptions, SharedOptions, SlowFollowerCommand, SlowLeaderCommand};
use status::StatusCommand;
pub use sweep::{Preset, Scheduler, SweepCommand};
pub use torture::TortureCommand;
pub use tune::TuneCommand;
use up::{DownCommand, ExecCommand, FaultsCommand, MemberCommand, UpCommand};

/// Record what a slow member does to the clients of an etcd cluster.
///
/// Each run sends a workload to a real etcd cluster, injects a fault, confirms it, removes it, and writes a run folder
/// for `analyze`. It uses the etcd containers of the Compose project in this folder, or starts a sandbox, which needs
/// neither Docker nor root. It asks before it uses other containers.
#[derive(Debug, Parser)]
#[command(name = "recorder", version = run_folder::version::current(), max_term_width = 110, after_long_help = EXIT_CODES)]
pub struct Cli {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
    /// How to reach members that the recorder did not start.
    #[command(flatten)]
    pub credentials: CredentialOptions,
}

/// `recorder hosts`.
#[derive(Debug, Subcommand)]
pub enum HostsCommand {
    /// Remove the binaries copied to SSH hosts, and what a killed recorder left there, unless there are results
    Clean {
        /// SSH hosts, separated by commas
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
  0    the run finished, and its fault was confirmed or had nothing to act on
  1    the run failed, or its folder could not be written; partial results are kept and marked
  2    invalid arguments; nothing was recorded
  3    a requirement is missing on this machine; nothing was recorded
  130  interrupted by a signal; partial results are kept and marked";

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Record one run: send a workload, inject a fault, and print its effect
    #[command(after_long_help = run::RUN_HELP)]
    Run(Box<RunCommand>),
    /// Record a run with a slow leader, using the older scripts' arguments
    ///
    /// Ten clients send puts to all members in turn, in a closed loop. The fault is injected into the member that is the
    /// leader at INJECT_AT_SECONDS, and removed DURATION_SECONDS later. The run takes INJECT_AT + DURATION + INJECT_AT
    /// seconds, or 120 seconds if that sum is 0.
    #[command(after_long_help = EXIT_CODES)]
    #[command(override_usage = "recorder slow-leader [OPTIONS] <DELAY_VALUE> <DURATION_SECONDS> <LABEL>
           <FAULT_TYPE> <INJECT_AT_SECONDS>")]
    SlowLeader(Box<SlowLeaderCommand>),
    /// Record a run with a slow follower, using the older scripts' arguments
    ///
    /// Ten clients send puts to all members in turn, in a closed loop. The fault lasts from INJECT_AT_S to the end of the
    /// run; by convention, the label ends in `_full` if it starts at 0, and otherwise in `_mid`. The fault targets the
    /// second member, or the third if the second is the leader.
    #[command(after_long_help = EXIT_CODES)]
    #[command(override_usage = "recorder slow-follower [OPTIONS] <FAULT_VALUE> <DURATION_S> <LABEL>
           <FAULT_TYPE> <INJECT_AT_S>")]
    SlowFollower(Box<SlowFollowerCommand>),
    /// Record a series of runs to compare faults, workloads or etcd versions
    #[command(after_long_help = sweep::SWEEP_HELP, override_usage = "recorder sweep [OPTIONS] [PLAN.toml | --preset PRESET]")]
    Sweep(Box<SweepCommand>),
    /// Inject random faults, and check that the cluster recovers from each
    #[command(after_long_help = torture::TORTURE_HELP)]
    Torture(TortureCommand),
    /// Find the shortest heartbeat interval and election timeout for a network and disk
    #[command(after_long_help = tune::TUNE_HELP)]
    Tune(Box<TuneCommand>),
    /// Measure the latency and throughput of puts, gets and transactions
    #[command(after_long_help = bench::BENCH_HELP)]
    Bench(Box<BenchCommand>),
    /// Record an earlier run again with the same settings
    Reproduce {
        /// The run folder to repeat
        run: PathBuf,
        /// Allow executing the custom --app commands saved in the run
        #[arg(long)]
        trust_app: bool,
        /// The application's file, if it is no longer where the run found it
        ///
        /// Runs do not store the values of its variables, files and headers.
        #[arg(long, value_name = "FILE")]
        app: Option<String>,
        /// Places that the run needs on this machine.
        #[command(flatten)]
        places: Places,
    },
    /// List the built-in applications for --app, or print one as a template
    App {
        /// The application to print; omit it to list all
        #[arg(value_parser = SHIPPED_APPS.map(|(name, _)| name))]
        name: Option<String>,
    },
    /// Rebuild the data files of a run that crashed or was killed
    Recover {
        /// The run folder
        run: PathBuf,
    },
    /// Check what this machine supports, and show how to install what is missing
    Doctor {
        /// Results folder to check
        #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR)]
        dir: PathBuf,
        /// Check these SSH hosts instead of this machine
        #[arg(long, value_name = "HOST,...", value_delimiter = ',', value_parser = host_name)]
        hosts: Vec<String>,
        /// Leave the helper image in the Docker engine, as a run does, and print its name
        #[arg(long, conflicts_with = "hosts")]
        keep_image: bool,
        /// The etcd of members.
        #[command(flatten)]
        etcd: EtcdOptions,
    },
    /// Clean up the SSH hosts used with --hosts
    #[command(subcommand)]
    Hosts(HostsCommand),
    /// Start a cluster in the background, and print its endpoints
    #[command(after_long_help = up::UP_HELP)]
    Up(UpCommand),
    /// Show each member's role, lag and health, once or continuously
    #[command(after_long_help = status::HELP)]
    Status(StatusCommand),
    /// Save a cluster's status and metrics for `analyze diagnose` (read-only)
    #[command(after_long_help = collect::HELP)]
    Collect(CollectCommand),
    /// Kill a member of the running cluster with SIGKILL
    #[command(after_long_help = up::MEMBER_HELP)]
    Kill(MemberCommand),
    /// Restart a member with its data, shutting it down cleanly if it is running
    #[command(after_long_help = up::MEMBER_HELP)]
    Restart(MemberCommand),
    /// Pause a member: its connections stay open, but it stops responding
    #[command(after_long_help = up::MEMBER_HELP)]
    Pause(MemberCommand),
    /// Resume a paused member
    #[command(after_long_help = up::MEMBER_HELP)]
    Resume(MemberCommand),
    /// Stop the running cluster
    #[command(after_long_help = up::DOWN_HELP)]
    Down(DownCommand),
    /// Test whether a running or new cluster meets etcd's guarantees
    #[command(after_long_help = cluster_test::TEST_HELP)]
    Test(TestCommand),
    /// Show or remove faults left by a killed recorder or added manually
    #[command(after_long_help = up::FAULTS_HELP)]
    Faults(FaultsCommand),
    /// Run a program inside the network of the running cluster
    #[command(after_long_help = up::EXEC_HELP, override_usage = "recorder exec [OPTIONS] -- PROGRAM [ARGUMENTS]...")]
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
    #[command(hide = true)]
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

impl Command {
    /// Returns the options for the cluster of a command that records runs.
    pub fn places_mut(&mut self) -> Option<&mut Places> {
        match self {
            Self::Run(args) => Some(&mut args.options.shared.places),
            Self::SlowLeader(args) => Some(&mut args.shared.places),
            Self::SlowFollower(args) => Some(&mut args.shared.places),
            Self::Sweep(args) => Some(&mut args.places),
            Self::Torture(args) => Some(&mut args.places),
            Self::Tune(args) => Some(&mut args.places),
            Self::Reproduce { places, .. } => Some(places),
            _ => None,
        }
    }
}
