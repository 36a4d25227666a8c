//! The arguments of commands that record one run: `run`, `slow-leader` and `slow-follower`.

use std::path::PathBuf;

use recorder_system::units::{ByteCount, Micros, Millis, Percent, Size};
use run_folder::units::Amount;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use run_folder::Label;
pub use run_folder::spec::FaultKind;
use run_folder::spec::{
    Attachment, ClientPlace, Direction, Distribution, KeyDistribution, LeaseKind, Mechanism, Mix, OnTimeout, Pacing,
    Peer, Scope, Shape, Target, WatchKind,
};

use super::Places;
use super::aim::SearchTarget;
use super::conditions::ConditionOptions;
use super::fault::{ExtraFault, Task};
use super::keys::options;
use super::profiles::Profile;
use super::values::{FromText, Lock, Nodes, SampleInterval};

pub(super) const RUN_HELP: &str = "\
Advanced examples:
  recorder run defrag --db-size 1GB --rate 200 --duration 60 --do 'defrag target=leader at=20s'
  recorder run sites --zone east=etcd0,etcd1,clients --zone west=etcd2 --rtt east-west=60ms
  recorder run mine --like incident --fault fsync --value 50ms --at 10 --for 10
  recorder run slow --fault delay --value 1ms..1000ms --find 50% --attach target
  recorder run thin --fault rate --value 100mbit..100kbit --find 90% --repeat 5 --tolerance 5%
  recorder run slow --fault delay --value 1ms..100ms --find p99=50ms --rate 200

--find bisects the range in --value, on a logarithmic scale if both bounds are above 0. It stops when the range is \
narrower than --tolerance, or when noise hides any further difference (the 95 % interval at the midpoint contains the \
--find goal). Without --at, the fault starts a third of the way into each run. The runs form a sweep; view it with \
`analyze severity --sweep latest`.

Exit codes:
  0    the run finished, and its fault was confirmed or had nothing to act on; with --find, the value was found
  1    the run failed, or its folder could not be written; partial results are kept and marked
  2    invalid arguments; nothing was recorded
  3    a requirement is missing on this machine; earlier runs are kept
  4    --find: the value is outside the range; the results at both bounds are shown
  130  interrupted by a signal; partial results are kept and marked, and --find shows them";

/// `recorder run`.
#[derive(Debug, Clone, Args)]
pub struct RunCommand {
    /// Name of the run, such as loss20_mid; `analyze` selects runs by it with --pattern
    pub label: Label,
    /// What the run does.
    #[command(flatten)]
    pub options: RunOptions,
}

options! {
    /// The options of a run, whether they come from the command line, a plan, or a command that generates runs.
    #[derive(Debug, Clone, Args)]
    pub struct RunOptions {
        /// delay, loss, fsync (slow disk), cpu, pause, ...
        #[arg(long, value_enum, default_value = "none", help_heading = "Fault")]
        pub fault: FaultKind,
        /// Fault strength: a time (20ms), or for loss and cpu a percentage
        ///
        /// delay and fsync take a time (100ms). loss, duplicate, corrupt and cpu take a percentage (20%). rate takes a
        /// bit rate (1mbit). reorder takes a percentage and a time (25%,10ms). gemodel (bursty loss) takes the
        /// probabilities that a burst starts and ends (1%,10%), in netem's format P,R[,1-H[,1-K]]. partition, pause and
        /// kill take no value. 0 means no fault.
        #[arg(long, value_name = "VALUE", help_heading = "Fault")]
        pub value: Option<Amount>,
        /// When the fault starts, in seconds or with a unit [default: 0]
        ///
        /// Measured from the end of the warm-up.
        #[arg(long, value_name = "TIME", help_heading = "Fault")]
        pub at: Option<Millis>,
        /// How long the fault lasts [default: until the end of the run]
        #[arg(long = "for", value_name = "TIME", help_heading = "Fault")]
        pub lasting: Option<Millis>,
        /// Fault target: leader, follower, all or a name
        ///
        /// 'follower' is the second member, or the third if the second is the leader. Also accepts 'all-but-leader', a
        /// zone, and 'used' (the member that the active instance of --app is connected to).
        #[arg(long, value_name = "MEMBER", default_value = "follower", value_parser = Target::from_text, help_heading = "Fault")]
        pub target: Target,
        /// Add another fault to the run, as in 'pause target=etcd2 at=5s for=3s'
        ///
        /// The format is KIND [VALUE], followed by NAME=VALUE settings: target, at, for, scope, peer, direction,
        /// mechanism, jitter, distribution, shape and follow-leader. Repeat the option or separate values with ';'.
        /// target=other-follower is a follower that the first fault does not hit. A delay and a loss with the same settings
        /// make a link that is both slow and lossy.
        #[arg(long, value_name = "FAULT", value_delimiter = ';', help_heading = "Fault")]
        pub also: Vec<ExtraFault>,
        /// Run a maintenance task or a burst of load, as in 'defrag target=leader at=10s'
        ///
        /// The tasks are defrag, compact, snapshot, move-leader, restart, upgrade VERSION and replace, with optional
        /// 'target=' and 'at='. write-burst and read-burst take a number of clients, as in 'write-burst 200 at=10s
        /// for=10s'. Repeat the option or separate values with ';'. Without --fault, --target is the default target.
        #[arg(long = "do", value_name = "TASK", value_delimiter = ';', help_heading = "Fault")]
        pub tasks: Vec<Task>,
        /// Length of the run, excluding the warm-up [default: 30s]
        ///
        /// With --operations there is no default limit. With --app, the default is --at plus --for plus 30s.
        #[arg(long, value_name = "TIME", help_heading = "Workload")]
        pub duration: Option<Millis>,
        /// Number of operations, excluding the warm-up
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub operations: Option<u64>,
        /// How requests are spread over time [default: closed; with --rate or --load: constant]
        #[arg(long, value_enum, help_heading = "Workload")]
        pub pacing: Option<Pacing>,
        /// Requests per second, sent even when etcd is slow (open loop)
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub rate: Option<f64>,
        /// Request rate as a percentage of the cluster's capacity, which is measured first in a short run (open loop)
        #[arg(long, value_name = "PERCENT", help_heading = "Workload")]
        pub load: Option<Percent>,
        /// Number of runs to record [default: 1; with --find: 3]
        ///
        /// Use 3 or more to distinguish an effect from noise. Each run has the next higher seed. With --find, this is the
        /// number of runs for each fault value.
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100), help_heading = "Workload")]
        pub repeat: Option<u32>,
        /// Search a range, such as --value 1ms..100ms, for the fault strength that has this effect
        ///
        /// The effect is a remaining percentage of throughput (50%), a response time (p99=100ms; also p50, p90 and
        /// p99.9), or harm to --app (app.exits, app.failovers, app.events, app.inactive=5s, app.overlap=1s,
        /// app.failed=10%).
        #[arg(long, value_name = "AIM", requires = "value", help_heading = "Search")]
        pub find: Option<SearchTarget>,
        /// Stop --find once it has narrowed the fault value to within this percentage; at least 1% [default: 10%]
        #[arg(long, value_name = "PERCENT", requires = "find", help_heading = "Search")]
        pub tolerance: Option<Percent>,
        /// Imitate a real cluster, based on its metrics and logs (such as the output of `recorder collect`)
        ///
        /// Sets and prints the cluster and workload options that you did not specify. May be repeated.
        #[arg(long, value_name = "PATH", help_heading = "Cluster environment")]
        pub like: Vec<PathBuf>,
        /// Options shared by all runs.
        #[command(flatten)]
        pub shared: SharedOptions,
    }
}

/// `recorder slow-leader`.
#[derive(Debug, Args)]
pub struct SlowLeaderCommand {
    /// Fault strength, such as 20ms for delay or 20% for loss
    ///
    /// See --value in `recorder run --help`. Use 0 for faults that take no value.
    pub delay_value: Amount,
    /// How long the fault lasts, in seconds
    pub duration_seconds: Millis,
    /// Name of the run, as in slowleader_mid20ms
    pub label: Label,
    /// Kind of fault, such as delay or loss; 'none' for no fault
    #[arg(value_enum)]
    pub fault_type: FaultKind,
    /// When the fault starts, in seconds after the warm-up
    pub inject_at_seconds: Millis,
    /// When requests are sent.
    #[command(flatten)]
    pub load: LoadArgs,
    /// Options shared by all runs.
    #[command(flatten)]
    pub shared: SharedOptions,
}

/// `recorder slow-follower`.
#[derive(Debug, Args)]
pub struct SlowFollowerCommand {
    /// Fault strength, such as 20ms for delay or 20% for loss
    ///
    /// See --value in `recorder run --help`. Use 0 for faults that take no value.
    pub fault_value: Amount,
    /// Length of the run, in seconds
    pub duration_s: Millis,
    /// Name of the run, as in delay100_mid
    pub label: Label,
    /// Kind of fault, such as delay or loss; 'none' for no fault
    #[arg(value_enum)]
    pub fault_type: FaultKind,
    /// When the fault starts, in seconds after the warm-up
    pub inject_at_s: Millis,
    /// When requests are sent.
    #[command(flatten)]
    pub load: LoadArgs,
    /// Options shared by all runs.
    #[command(flatten)]
    pub shared: SharedOptions,
}

/// The load of `slow-leader` and `slow-follower`.
#[derive(Debug, Args)]
pub struct LoadArgs {
    /// How requests are spread over time [default: closed]
    ///
    /// 'even' sends 10,000 requests. With --rate, the default is constant.
    #[arg(long, value_enum, help_heading = "Workload")]
    pub pacing: Option<Pacing>,
    /// Requests per second, sent even when etcd is slow (open loop)
    #[arg(long, value_name = "N", help_heading = "Workload")]
    pub rate: Option<f64>,
}

/// The `--mechanism` that leaves the choice to the recorder.
pub(super) const AUTO: &str = "auto";

fn mechanism_parser() -> impl TypedValueParser<Value = Option<Mechanism>> {
    let auto = PossibleValue::new(AUTO).help(
        "Use the first available: netem, queue or relay for the network, cgroup or signals for CPU, seccomp for disks; \
         in containers, engine for pause and cpu",
    );
    let mechanisms = Mechanism::value_variants().iter().filter_map(ValueEnum::to_possible_value);
    PossibleValuesParser::new(std::iter::once(auto).chain(mechanisms))
        .map(|name| Mechanism::from_str(&name, false).ok())
}

/// The `--on-timeout` of clients that wait for their answer.
pub(super) const WAIT: &str = "wait";

fn on_timeout_parser() -> impl TypedValueParser<Value = Option<OnTimeout>> {
    let wait = PossibleValue::new(WAIT).help("Wait until --deadline");
    let steps = OnTimeout::value_variants().iter().filter_map(ValueEnum::to_possible_value);
    PossibleValuesParser::new(std::iter::once(wait).chain(steps)).map(|name| OnTimeout::from_str(&name, false).ok())
}

options! {
    /// Options that every run takes.
    #[derive(Debug, Clone, Args)]
    pub struct SharedOptions {
        /// Places that the run needs on this machine.
        #[command(flatten)]
        pub places: Places,
        /// Random variation of a delay, plus or minus, such as 5ms
        #[arg(long, value_name = "TIME", help_heading = "Fault")]
        pub jitter: Option<Micros>,
        /// Distribution of the delay; --jitter is its standard deviation, or its maximum deviation with 'uniform'
        #[arg(long, value_enum, default_value = "uniform", help_heading = "Fault")]
        pub distribution: Distribution,
        /// Traffic affected by the fault
        #[arg(long, value_enum, default_value = "all", help_heading = "Fault")]
        pub scope: Scope,
        /// Affect only the target's links to this peer: leader, other-follower, a member or a zone [default: all links]
        #[arg(long, value_name = "MEMBER", value_parser = Peer::from_text, help_heading = "Fault")]
        pub peer: Option<Peer>,
        /// Direction of the affected traffic, relative to the target [default: egress; for partition: both]
        #[arg(long, value_enum, help_heading = "Fault")]
        pub direction: Option<Direction>,
        /// How the fault's strength changes over time: step, ramp:TIME (rising from zero), or pulse:ON/OFF [default:
        /// step]
        #[arg(long, value_name = "SHAPE", value_parser = Shape::from_text, help_heading = "Fault")]
        pub shape: Option<Shape>,
        /// With --target leader, move the fault to each new leader
        #[arg(long, num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_possible_values = true, help_heading = "Fault")]
        pub follow_leader: bool,
        /// Mechanism used to inject the fault
        ///
        /// Without a fault, `relay` records a baseline for runs with that mechanism.
        #[arg(long, value_parser = mechanism_parser(), default_value = AUTO, help_heading = "Fault")]
        // Not `Option`, which clap takes for an argument that may be missing.
        pub mechanism: std::option::Option<Mechanism>,
        /// Where requests go: round-robin, leader, follower, target, ...
        ///
        /// 'target' is the member with the fault, and 'follower' the one that --target follower selects. Also accepts a
        /// member's name, 'healthy-follower', 'balanced' (all connected members, as in etcd's Go client), and 'pinned'
        /// (clients are spread over the members, and each stays with its own).
        /// [default: round-robin]
        #[arg(long, value_name = "MEMBERS", value_parser = Attachment::from_text, help_heading = "Workload")]
        pub attach: Option<Attachment>,
        /// Where the clients connect from
        ///
        /// 'host' is the machine that runs the containers. 'own' is a dedicated container or namespace. A member's name
        /// selects that member's network, and 'target' selects the fault target's network. With --hosts, name a host.
        /// [default: own; for containers: host, or own with rootless Docker, the queue shaper or a kernel without netem]
        #[arg(long, value_name = "PLACE", value_parser = ClientPlace::from_text, help_heading = "Workload")]
        pub client_at: Option<ClientPlace>,
        /// Clients, or with --rate the most requests in flight
        ///
        /// In a closed loop, this is the number of clients; each waits for a response before it sends its next request.
        /// [default: 16; for slow-leader and slow-follower: 10; with --rate: 30000, or 512 on clusters that Laggard did
        /// not start]
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub concurrency: Option<u32>,
        /// Number of connections to each member, shared by all clients
        #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Workload")]
        pub connections: u32,
        /// Idle time before a client sends a keepalive ping; with 0, clients wait for TCP to notice that a partition
        /// has ended [default: 10s]
        #[arg(long, value_name = "TIME", help_heading = "Workload")]
        pub keepalive: Option<Millis>,
        /// How long a client waits for a keepalive response before it closes the connection [default: 6s]
        #[arg(long, value_name = "TIME", help_heading = "Workload")]
        pub keepalive_timeout: Option<Millis>,
        /// Number of leases to keep alive during the run, each with a dedicated client; renewals are recorded as
        /// operations of kind 'lease'
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub leases: Option<u32>,
        /// Time to live of each lease, in whole seconds [default: 15s]
        #[arg(long, value_name = "TIME", help_heading = "Workload")]
        pub ttl: Option<Millis>,
        /// Interval between lease renewals [default: a third of --ttl, as in etcd's client]
        #[arg(long, value_name = "TIME", help_heading = "Workload")]
        pub renew: Option<Millis>,
        /// Kind of lease for --leases [default: etcd]
        #[arg(long, value_enum, help_heading = "Workload")]
        pub lease_kind: Option<LeaseKind>,
        /// Number of clients that compete for a lock during the run; each change of holder is recorded as an operation
        /// of kind 'lock'
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub candidates: Option<u32>,
        /// Lock protocol for --candidates: etcd, kubernetes or patroni [default: etcd]
        ///
        /// May be followed by settings, as in 'kubernetes ttl=15s renew=2s give-up=10s'. give-up is how long the holder
        /// waits for a response before it steps down.
        #[arg(long, value_name = "LOCK", help_heading = "Workload")]
        pub lock: Option<Lock>,
        /// Number of clients that watch all keys; each event is recorded as an operation of kind 'watch'
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub watchers: Option<u32>,
        /// Kind of watcher for --watchers [default: etcd]
        #[arg(long, value_enum, help_heading = "Workload")]
        pub watch_kind: Option<WatchKind>,
        /// What a client does if it gets no response within --attempt-timeout
        #[arg(long, value_parser = on_timeout_parser(), default_value = WAIT, help_heading = "Workload")]
        // As `mechanism`.
        pub on_timeout: std::option::Option<OnTimeout>,
        /// How long a client waits before --on-timeout applies
        #[arg(long, value_name = "TIME", default_value = "1s", help_heading = "Workload")]
        pub attempt_timeout: Millis,
        /// Predefined workload; sets the workload options that you did not specify
        #[arg(long, value_enum, help_heading = "Workload")]
        pub profile: Option<Profile>,
        /// Operation mix, such as put=1,get=4 [default: put=1]
        ///
        /// The kinds are put, get, get_serializable, txn, delete and list.
        #[arg(long, value_name = "KIND=WEIGHT,...", value_parser = Mix::from_text, help_heading = "Workload")]
        pub mix: Option<Mix>,
        /// Number of distinct keys [default: 10000, or fewer if filling them would write over 100MB]
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub keys: Option<u32>,
        /// Write the keys before the warm-up, so that reads find data
        ///
        /// This is the default on clusters that Laggard starts, unless --mix has only puts. --fill-keys=false turns it off.
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_possible_values = true, help_heading = "Workload")]
        pub fill_keys: Option<bool>,
        /// How keys are chosen
        #[arg(long, value_enum, default_value = "uniform", help_heading = "Workload")]
        pub key_distribution: KeyDistribution,
        /// Size of a key, in bytes or with a unit
        #[arg(long, value_name = "SIZE", default_value = "16", help_heading = "Workload")]
        pub key_size: ByteCount,
        /// Size of a value, in bytes or with a unit; up to etcd's max-request-bytes, and at most 64MiB
        #[arg(long, value_name = "SIZE", default_value = "256", help_heading = "Workload")]
        pub value_size: ByteCount,
        /// Timeout for each operation, measured from its scheduled start
        #[arg(long, value_name = "TIME", default_value = "5s", help_heading = "Workload")]
        pub deadline: Millis,
        /// Length of the warm-up, which is recorded but not analysed
        #[arg(long, value_name = "TIME", default_value = "3s", help_heading = "Workload")]
        pub warm_up: Millis,
        /// Seed for random numbers, saved with the run [default: random]
        #[arg(long, value_name = "N", help_heading = "Workload")]
        pub seed: Option<u64>,
        /// Interval between scrapes of each member's metrics, 100ms to 1m [default: 1s]
        ///
        /// 'off' disables sampling of metrics, status and logs, so elections and disks are not measured.
        #[arg(long, value_name = "TIME", help_heading = "Output")]
        pub sample_interval: Option<SampleInterval>,
        /// Application to run: kubernetes, patroni, a file or a command
        ///
        /// Accepts a name listed by `recorder app`, a .toml file, or a command such as './server --etcd {endpoints}'.
        /// Lowers the default load to --rate 20.
        #[arg(long, value_name = "APP", help_heading = "Application")]
        pub app: Option<String>,
        /// URL or command that succeeds once the --app command is ready
        #[arg(long, value_name = "PROBE", help_heading = "Application")]
        pub ready: Option<String>,
        /// How long to wait for the application to become ready [default: the value in its file, or 60s]
        #[arg(long, value_name = "TIME", help_heading = "Application")]
        pub ready_timeout: Option<Millis>,
        /// URL to request 10 times per second, or command to run twice per second; may be repeated
        #[arg(long, value_name = "PROBE", help_heading = "Application")]
        pub probe: Vec<String>,
        /// Regular expression; each matching line of the application's output is recorded as an event; may be repeated
        #[arg(long, value_name = "PATTERN", help_heading = "Application")]
        pub event: Vec<String>,
        /// Fill the database to this size before the run, as in 1GB
        #[arg(long, value_name = "SIZE", help_heading = "Cluster")]
        pub db_size: Option<Size>,
        /// Percentage of --db-size that is old revisions, which a compaction deletes [default: 0%]
        #[arg(long, value_name = "PERCENT", help_heading = "Cluster")]
        pub db_history: Option<Percent>,
        /// Size of each value that --db-size writes, 0.1kB to 1MB; smaller values mean more revisions [default: 16.384kB]
        #[arg(long, value_name = "SIZE", help_heading = "Cluster")]
        pub db_value_size: Option<Size>,
        /// Number of members, 1 to 7 [default: 3]
        ///
        /// Must match running containers, --endpoints or --hosts. A different number is an error, except 3, which is
        /// ignored with a warning.
        #[arg(long, value_name = "N", help_heading = "Cluster")]
        pub nodes: Option<Nodes>,
        /// What holds for the whole run.
        #[command(flatten)]
        pub conditions: ConditionOptions,
    }
}
