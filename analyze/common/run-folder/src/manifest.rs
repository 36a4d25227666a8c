//! Reads and writes `manifest.json`: what was run, where, and how it ended.

mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::interference::Interference;
use crate::phases::ClockStep;
use crate::secrets::Secrets;
use crate::{Error, FORMAT_VERSION, Part, Result, RunSpec, input, output};

/// Size limit of a run's manifest, which normally has a few kB.
const MANIFEST_MIB_MAX: u64 = 64;

/// The content of `manifest.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// Version of the whole folder's format.
    pub format_version: u32,
    /// Version of the recorder that wrote it.
    pub tool_version: String,
    /// Commit that this program was built from; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tool_commit: Option<String>,
    /// The recorder's command, as in `run` or `slow-follower`.
    pub command: String,
    /// The run, exactly as run.
    pub spec: RunSpec,
    /// The sweep that it belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep: Option<SweepPlace>,
    /// Name of the run folder that this run repeats by `recorder reproduce`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reproduces: Option<String>,
    /// The file that has the values which were omitted from the application, as the user named it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app_file: Option<String>,
    /// Source of a run that was not recorded but converted from older files by `analyze import`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub imported: Option<Imported>,
    /// Whether the run is finished.
    pub status: Status,
    /// How the times in the tables relate to the wall clock.
    pub clock: Clock,
    /// The cluster that was used.
    pub cluster: Cluster,
    /// The leader at certain times.
    pub leaders: Leaders,
    /// Members that any fault hit, as indices into `cluster.members`, in the order in which they were hit.
    pub fault_targets: Vec<usize>,
    /// The machine.
    pub host: Host,
    /// The machine's other load during the run; absent where it was not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interference: Option<Interference>,
    /// Whether the run failed while the machine slept, or while the recorder was frozen.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_stalled: bool,
    /// How well the recorder kept up with its schedule.
    pub generator: Option<Generator>,
    /// Number of rows in each table.
    pub rows: Rows,
    /// CRC-32 of each table in hexadecimal, by file name. Empty until the tables are complete, and in older recordings.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub crc32: BTreeMap<String, String>,
    /// The key-value store before the first operation and after the last; absent in folders of older recorders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<Store>,
    /// The size of the database, where its quota was watched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub space: Option<Space>,
    /// Programs of the application that printed nothing during the run, so that their events are unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_programs: Vec<String>,
    /// The alert rules that the application watched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alert_rules: Vec<crate::app::AlertRule>,
    /// Sentences for readers of the results.
    pub warnings: Vec<String>,
}

/// Source of an imported run, and which of its values are unknown.
///
/// An imported run has the same format as a recorded one, with placeholders where the format has no null. Code that
/// shows a field of a manifest checks [`Manifest::knows`] first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    /// Name of the folder that the older files were in.
    pub source: String,
    /// SHA-256 of those files together, in hexadecimal, so that the same files are imported only once.
    pub sha256: String,
    /// Names of the older files that were found.
    pub files: Vec<String>,
    /// Fields of the manifest and columns of the tables whose values are placeholders, because no older file contains
    /// them; for example `spec.workload.pacing` and `operations.intended_ns`.
    pub unknown: Vec<String>,
    /// Whether the files recorded every failed request; absent in earlier imports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_all_failures: Option<bool>,
    /// A warning if the log's times were read as ends, but may be starts. Requests may then be in the wrong phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may_be_starts: Option<String>,
    /// The time on the log's clock at which the run begins, if that clock began earlier. `--inject-at` counts from its 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_request_ms: Option<u64>,
    /// The step of the log's clock, if that is coarse: 1000 for times in whole seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_step_ms: Option<u64>,
}

impl Imported {
    /// Whether this field, or one that contains it, is unknown.
    pub fn lacks(&self, field: &str) -> bool {
        let is_it = |unknown: &String| {
            field.strip_prefix(unknown.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.unknown.iter().any(is_it)
    }
}

/// A run's place in its sweep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepPlace {
    /// The sweep's id, see [`crate::sweep`].
    pub sweep: String,
    /// Number of the run in the sweep's plan, from 1, in the order in which runs are made.
    pub number: usize,
    /// Number of the repeat that it belongs to, from 1.
    pub repeat: u32,
    /// Purpose of the run.
    pub role: Role,
    /// The part of the sweep that made it; absent where one machine makes the whole sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<Part>,
    /// Experiments that were added to a sweep later, and have no time before a fault, form an *extension* with their
    /// baselines, because the machine's speed may have changed. Extensions are numbered from 1; absent for all other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extension: Option<u32>,
}

/// The purpose of a run in a sweep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// A fault whose effect is measured.
    Experiment,
    /// No fault; recorded between the others, which are compared with it.
    Baseline,
    /// A fault that must show no effect.
    Control,
    /// A short closed loop that measures the cluster's capacity.
    Capacity,
}

impl Role {
    /// The name in tables.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Whether a run is finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case", tag = "state")]
#[strum(serialize_all = "snake_case")]
pub enum Status {
    /// The recorder is running, or it was killed. Then `recorder recover` completes the folder.
    Running,
    /// Complete and valid.
    Finished,
    /// Ended, but not valid as an experiment.
    #[strum(to_string = "failed: {reason}")]
    Failed {
        /// Why.
        reason: String,
        /// True when `recorder recover` rebuilt the tables after the recorder was killed.
        #[serde(default)]
        recovered: bool,
    },
}

/// How the times in the tables relate to the wall clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clock {
    /// Wall-clock time of the run's time 0, in nanoseconds since the Unix epoch; 0 until it is known.
    pub origin_unix_ns: i64,
    /// Wall-clock time of the end of the recording, in nanoseconds since the Unix epoch.
    pub ended_unix_ns: i64,
    /// Time after which no operations were issued, in nanoseconds after time 0.
    pub workload_end_ns: i64,
}

/// The cluster that was used.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    /// How its members ran.
    pub backend: String,
    /// etcd's version, as reported by the members.
    pub etcd_version: String,
    /// The members, in the order of their names; other places refer to them by index.
    pub members: Vec<Member>,
    /// Command-line flags of the first member, without the program.
    pub flags: Vec<String>,
    /// File system of the members' data; on tmpfs an fsync costs nothing.
    pub data_file_system: String,
    /// Number of earlier runs on this same cluster; 0 for a fresh one. Not known for an adopted one.
    #[serde(default)]
    pub earlier_runs: u32,
    /// Whether there were earlier runs, and none of them can have left a write that etcd applies only in this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub earlier_writes_settled: bool,
    /// Whether the cluster was up before the run and stayed up after it.
    #[serde(default)]
    pub adopted: bool,
    /// Image that the members' containers were made from, with its id; absent without containers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The Docker engine's version; absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<String>,
    /// The machines of the members, in their order; empty where they ran on that of the recorder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<MemberHost>,
    /// Number of voting members of an external cluster, of which `members` may be a subset; absent where not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voters: Option<usize>,
    /// Ids of the members that led or responded but are not among `members`, in hexadecimal. Their indices follow those
    /// of `members`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outside_leaders: Vec<String>,
    /// Indices of the entries in `members` that are no member, but an endpoint that leads to several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_endpoints: Vec<usize>,
    /// The standing conditions as measured before the cluster's first run; absent without any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conditions: Option<MeasuredConditions>,
    /// TCP's congestion control before the first operation; absent where it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub congestion_control: Option<MeasuredCongestionControl>,
    /// Limits and environment variables of the first member's container that can change a result.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub container_settings: BTreeMap<String, String>,
}

/// The congestion control of TCP connections, as the kernel names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasuredCongestionControl {
    /// Of the members' sockets; several are separated by commas.
    pub members: String,
    /// Of the sockets of the recorder's clients.
    pub clients: String,
}

impl fmt::Display for MeasuredCongestionControl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { members, clients } = self;
        if members == clients { f.write_str(members) } else { write!(f, "{members} (clients: {clients})") }
    }
}

/// Measurements of standing conditions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MeasuredConditions {
    /// One for each link with a round-trip time.
    pub round_trips: Vec<MeasuredRoundTrip>,
    /// One for each member with a disk latency.
    pub fsyncs: Vec<MeasuredFsync>,
}

/// The round-trip time of a link.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MeasuredRoundTrip {
    /// Names of members, or `clients`.
    pub ends: [String; 2],
    /// The requested time.
    pub asked_us: u64,
    /// The shortest time of several TCP handshakes.
    pub measured_us: f64,
}

/// The time of a member's fsync calls.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MeasuredFsync {
    /// Its name.
    pub member: String,
    /// The requested latency.
    pub added_us: u64,
    /// The mean of some calls by etcd's histogram, with the time of the real disk.
    pub measured_us: f64,
}

impl Cluster {
    /// Returns the name of the data's file system. Versions before 0.6.2 recorded a shared folder's magic number instead.
    pub fn data_file_system_name(&self) -> &str {
        let recorded = &self.data_file_system;
        let known = crate::shared_folder::FILE_SYSTEMS.iter().find(|(magic, _)| format!("{magic:#x}") == *recorded);
        known.map_or(recorded, |(_, name)| name)
    }

    /// Returns the number of voting members that are known not to be among `members`. Shared endpoints may all reach the
    /// same member, so with one of them the entries never count as a majority.
    pub fn unsampled_voters(&self) -> usize {
        let unlisted = self.voters.map_or(0, |voters| voters.saturating_sub(self.members.len()));
        if self.shared_endpoints.is_empty() { unlisted } else { unlisted.max(self.members.len()) }
    }

    /// Returns the `members` argument of [`crate::leaders::changes`]. Unsampled voters are assumed to agree with any
    /// reported leader, so each of them makes one report unnecessary.
    pub fn deciding_members(&self) -> usize {
        self.members.len().saturating_sub(self.unsampled_voters())
    }
}

/// The machine of a member that ran elsewhere than the recorder.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct MemberHost {
    /// The machine.
    pub machine: Host,
    /// By how much its monotonic clock was ahead of the recorder's at the end of the run.
    pub clock_ahead_ns: i64,
    /// Bound of the error of that.
    pub clock_error_us: f64,
}

/// A member of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// As in `etcd0`.
    pub name: String,
    /// etcd's member id, in hexadecimal as etcdctl prints it.
    pub id: String,
    /// Client URL as the workload used it.
    pub client_url: String,
    /// Peer URL.
    pub peer_url: String,
}

/// The leader at certain times, as an index into the members followed by [`Cluster::outside_leaders`]; absent where
/// there was none or it is not known.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leaders {
    /// When the clients were attached, just before the warm-up.
    pub start: Option<usize>,
    /// When the first fault was injected.
    pub injection: Option<usize>,
    /// At the end.
    pub end: Option<usize>,
}

/// A machine: that of the recorder, on which the members usually run too.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Host {
    /// Tells machines apart without naming them; empty where it is not known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// Kernel release.
    pub kernel: String,
    /// As in `x86_64` or `aarch64`; empty where it is not known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub architecture: String,
    /// CPU model name; on ARM, its maker and part number.
    pub cpu: String,
    /// Number of CPUs that the recorder may use.
    pub cores: usize,
    /// Size of the main memory.
    pub memory_bytes: u64,
    /// One-minute load average at the start and at the end.
    pub load_average: [f64; 2],
    /// Share of CPU time during the run that the hypervisor gave to other machines.
    pub steal_percent: f64,
    /// Settings of the kernel and of the recorder's process that members inherit, and that can change a result.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, String>,
}

/// How well the recorder kept up with its schedule.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Generator {
    /// Real start minus intended start, of operations after the warm-up: median.
    pub lag_p50_us: f64,
    /// Its 99th percentile.
    pub lag_p99_us: f64,
    /// Its maximum.
    pub lag_max_us: f64,
    /// The 99th percentile of the generator's own lag: real start minus intended start of the operations that were not
    /// delayed by the limit on concurrent operations. Absent for a closed loop.
    #[serde(default)]
    pub own_lag_p99_us: Option<f64>,
    /// Share of the workload's time in which the generator's busiest thread ran or was ready to run, in percent; absent
    /// where the kernel does not report it.
    #[serde(default)]
    pub busy_percent: Option<f64>,
    /// Why the generator, not the cluster, was the limit; absent when it was not.
    #[serde(default)]
    pub client_saturated: Option<String>,
    /// CPU time of the recorder per operation, in user and system mode together.
    pub cpu_us_per_operation: f64,
    /// Operations answered per second, after the warm-up.
    pub achieved_rate_per_s: f64,
}

/// Number of rows in each table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rows {
    /// Rows of `operations.parquet`.
    pub operations: u64,
    /// Rows of `faults.parquet`.
    pub faults: u64,
    /// Rows of `samples.parquet`.
    pub samples: u64,
    /// Rows of `app.parquet`; absent without an application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<u64>,
}

/// The key-value store before the first operation and after the last one, read linearizably.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Store {
    /// Its revision before the first operation and after the initial filling of keys; absent where no member answered.
    pub revision_before: Option<i64>,
    /// Its revision after the last operation, at which `final_state.parquet` was read; absent where it could not be
    /// read.
    pub revision_after: Option<i64>,
    /// Rows of `final_state.parquet`.
    pub keys: u64,
    /// Why the final state was not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// The state of each member at `revision_after`, in the members' order; empty for external clusters.
    #[serde(default)]
    pub members: Vec<MemberHash>,
}

/// The size of the members' largest database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Space {
    /// Before the run wrote anything.
    pub before_bytes: u64,
    /// After its last operation.
    pub after_bytes: u64,
    /// The size at which the recorder stops writing.
    pub allowed_bytes: u64,
}

/// The state of one member, as it reports it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberHash {
    /// Hash of all keys up to the store's revision; absent where the member did not answer.
    pub hash: Option<u32>,
    /// Revision up to which the member is compacted, which affects the hash.
    pub compact_revision: Option<i64>,
    /// Why there is no hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Replaces a JSON file atomically, also with respect to power cuts.
pub(crate) fn replace_json(path: &Path, value: &impl Serialize) -> Result<()> {
    output::replace(path, &to_json(value)).map_err(Error::io(path, "cannot write the manifest"))
}

/// Returns the content of the file of a run's or a sweep's manifest.
pub fn to_json(manifest: &impl Serialize) -> Vec<u8> {
    (serde_json::to_string_pretty(manifest).expect("a manifest has only string keys") + "\n").into_bytes()
}

/// Reads a JSON file of the format, and checks its version first.
pub(crate) fn read_json<T: DeserializeOwned>(path: &Path, limit_mib: u64) -> Result<T> {
    #[derive(Deserialize)]
    struct Version {
        format_version: u32,
    }
    let text = input::read_text(path, limit_mib).map_err(Error::io(path, "cannot read the manifest"))?;
    let broken = |error: serde_json::Error| Error::corrupt(path, format!("invalid manifest: {error}"));
    let version: Version = serde_json::from_str(&text).map_err(broken)?;
    if version.format_version > FORMAT_VERSION {
        return Err(Error::NewerFormat {
            path: path.to_path_buf(),
            found: version.format_version,
            known: FORMAT_VERSION,
        });
    }
    serde_json::from_str(&text).map_err(broken)
}

impl Manifest {
    /// Returns the manifest of a run that this program is about to write.
    pub fn new(command: String, spec: RunSpec) -> Self {
        Self {
            format_version: FORMAT_VERSION,
            tool_version: crate::version::NUMBER.to_owned(),
            tool_commit: crate::version::commit(),
            command,
            spec,
            sweep: None,
            reproduces: None,
            app_file: None,
            imported: None,
            status: Status::Running,
            clock: Clock::default(),
            cluster: Cluster::default(),
            leaders: Leaders::default(),
            fault_targets: Vec::new(),
            host: Host::default(),
            interference: None,
            was_stalled: false,
            generator: None,
            rows: Rows::default(),
            crc32: BTreeMap::new(),
            store: None,
            space: None,
            silent_programs: Vec::new(),
            alert_rules: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Describes the version and the commit of the program that wrote the run.
    pub fn describe_tool(&self) -> String {
        crate::version::describe(&self.tool_version, self.tool_commit.as_deref())
    }

    /// Reads a manifest without its secrets, and checks its format version first.
    pub fn read(path: &Path) -> Result<Self> {
        Self::read_with_secrets(path).map(|(manifest, _)| manifest)
    }

    /// As [`Self::read`], and returns the secrets that the file has.
    pub(crate) fn read_with_secrets(path: &Path) -> Result<(Self, Secrets)> {
        let mut manifest: Self = read_json(path, MANIFEST_MIB_MAX)?;
        let secrets = manifest.take_secrets();
        Ok((manifest, secrets))
    }

    /// Writes the manifest without its secrets. The file is replaced atomically, also with respect to power cuts.
    pub fn write(&self, path: &Path) -> Result<()> {
        let mut manifest = self.clone();
        manifest.take_secrets();
        replace_json(path, &manifest)
    }

    /// Returns the congestion control that the connections used, if it is known.
    pub fn congestion_control(&self) -> Option<String> {
        self.cluster.congestion_control.as_ref().map(ToString::to_string)
    }

    /// Returns the load of other programs if it is known to have disturbed the run.
    pub fn disturbed_by(&self) -> Option<&Interference> {
        self.interference.as_ref().filter(|interference| interference.is_disturbed())
    }

    /// Whether the load generator is known to have been saturated.
    pub fn is_client_saturated(&self) -> bool {
        self.generator.as_ref().is_some_and(|generator| generator.client_saturated.is_some())
    }

    /// Whether the run has a fault, or was imported from files that do not tell.
    pub fn may_have_fault(&self) -> bool {
        self.spec.fault.is_some() || !self.knows("spec.fault")
    }

    /// Whether operations are known to become due regardless of earlier responses.
    pub fn is_open_loop(&self) -> bool {
        self.spec.workload.pacing != crate::spec::Pacing::Closed && self.knows("spec.workload.pacing")
    }

    /// Whether the value of a field (named as in [`Imported::unknown`]) is known. Recorded runs have no unknown fields.
    pub fn knows(&self, field: &str) -> bool {
        self.imported.as_ref().is_none_or(|imported| !imported.lacks(field))
    }

    /// Whether every failed request is a row that says so.
    pub fn has_all_failures(&self) -> bool {
        self.imported.as_ref().is_none_or(|imported| {
            imported.has_all_failures.unwrap_or_else(|| imported.files.iter().any(|file| file == "anomaly.log"))
        })
    }

    /// Returns the warning of an imported run whose times [may be starts](Imported::may_be_starts).
    pub fn may_be_starts(&self) -> Option<&str> {
        self.imported.as_ref()?.may_be_starts.as_deref()
    }

    /// Returns the step of the clock that timed the requests.
    pub fn clock_step(&self) -> ClockStep {
        ClockStep::from_ms(self.imported.as_ref().and_then(|imported| imported.clock_step_ms).unwrap_or(0))
    }

    /// Returns the member that clients with `--attach follower` used.
    pub fn follower_at_start(&self) -> Option<usize> {
        Some(crate::leaders::follower(self.cluster.members.len().max(1), self.leaders.start?))
    }

    /// Returns the name of a leader by index, which may be outside the members.
    pub fn leader_name(&self, index: usize) -> String {
        let members = &self.cluster.members;
        members
            .get(index)
            .map_or_else(|| crate::leaders::outside_name(index, members.len()), |member| member.name.clone())
    }

    /// Returns the name of a member by index, or `?` if the cluster has no such member.
    pub fn member_name(&self, index: usize) -> &str {
        self.cluster.members.get(index).map_or("?", |member| &member.name)
    }
}
