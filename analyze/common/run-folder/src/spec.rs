//! Defines a run by one value, [`RunSpec`]. The recorder runs it, the manifest contains it exactly as run, and
//! `analyze` groups runs by its fields. Units are at the end of names.

mod app;
mod attachment;
mod client_place;
mod conditions;
mod effect;
mod etcd;
mod fault;
mod other_clients;
mod strength;

use std::collections::BTreeSet;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

pub use self::app::{AppSpec, Copies, Election, ProbeSpec, ProgramSpec, SHIPPED_APPS, Time};
pub use self::attachment::Attachment;
pub use self::client_place::ClientPlace;
pub use self::conditions::{CLIENTS, Conditions, CongestionControl, DiskLatency, RoundTrip, Zone};
pub use self::effect::{BurstKind, Distribution, Effect, FaultKind, Maintenance, SeverityScale, us_as_typed};
pub use self::etcd::{EtcdSpec, Version, is_version};
pub use self::fault::{Direction, FaultSpec, Mechanism, Peer, Scope, Shape, Target, ms_as_typed};
pub use self::other_clients::{LeaseKind, LeaseSpec, LockKind, LockSpec, OnTimeout, TimeoutSpec, WatchKind};
use crate::operation::Kind;
use crate::{FaultEvent, Label};

/// Of more faults than this, equal ones are described once.
const FAULTS_NAMED_MAX: usize = 4;

/// The definition of a run. The same value with the same seed is the same experiment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunSpec {
    /// Names the run; repeats share it.
    pub label: Label,
    /// Source of all randomness: keys, values, kinds, and the shaper's loss and jitter.
    pub seed: u64,
    /// The cluster to run on.
    pub cluster: ClusterSpec,
    /// What the clients do.
    pub workload: WorkloadSpec,
    /// The slow fault; none for a baseline. With several faults, the one by which the run is named and compared.
    ///
    /// Nearly all runs have one fault, so further ones are in `also` instead of a list of all: readers of single faults
    /// need no special case.
    pub fault: Option<FaultSpec>,
    /// Further faults on the same timeline; empty without `fault`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<FaultSpec>,
}

impl RunSpec {
    /// Whether it slows a member, besides maintenance.
    pub fn has_fault(&self) -> bool {
        self.faults().any(|fault| !fault.effect.is_maintenance())
    }

    /// Returns all faults, the main one first.
    pub fn faults(&self) -> impl Iterator<Item = &FaultSpec> {
        self.fault.iter().chain(&self.also)
    }

    /// Returns the spec as it was planned, without the random seed and the measured capacity.
    pub fn as_planned(&self) -> Self {
        let load = self.workload.load.as_ref();
        let load = load.map(|load| Load { percent: load.percent, capacity_per_s: 0.0, capacity_run: String::new() });
        let rate_per_s = self.workload.rate_per_s.filter(|_| load.is_none());
        Self { seed: 0, workload: WorkloadSpec { load, rate_per_s, ..self.workload.clone() }, ..self.clone() }
    }

    /// Returns the spec with the mechanisms that these rows of faults show, in place of `auto`.
    pub fn with_used_mechanisms(&self, events: &[FaultEvent]) -> Self {
        let mut spec = self.clone();
        for (fault, number) in spec.fault.iter_mut().chain(&mut spec.also).zip(0..) {
            let event = events.iter().find(|event| event.number.unwrap_or(0) == number);
            let used = event.and_then(|event| serde_json::from_value(event.mechanism.as_str().into()).ok());
            fault.mechanism = used.or(fault.mechanism);
        }
        spec
    }

    /// Whether the run is a control: it has faults, and none of them does anything.
    pub fn is_control(&self) -> bool {
        self.fault.is_some() && self.faults().all(|fault| fault.effect == Effect::Null)
    }

    /// Describes all faults, as in `delay 20ms (ramp:5s) and pause`; of many, equal ones once. `None` without one.
    pub fn faults_in_words(&self) -> Option<String> {
        let mut words: Vec<_> = self.faults().map(FaultSpec::in_words).collect();
        if words.len() > FAULTS_NAMED_MAX {
            let mut seen = BTreeSet::new();
            words.retain(|fault| seen.insert(fault.clone()));
        }
        (!words.is_empty()).then(|| words.join(" and "))
    }

    /// Returns the clients' attachment in terms that do not need a fault, because a baseline has no target. The default
    /// target of a fault is a follower, and that member is used.
    pub fn attachment_without_fault(&self) -> Attachment {
        match (&self.workload.attachment, self.fault.as_ref().map(|fault| &fault.target)) {
            (Attachment::Target, Some(Target::Leader)) => Attachment::Leader,
            (Attachment::Target, Some(Target::Member(name))) => Attachment::Member(name.clone()),
            (Attachment::Follower, _) => Attachment::Target,
            (attachment, _) => attachment.clone(),
        }
    }

    /// Returns the target whose network namespace the clients share, if that is their place.
    pub fn target_with_clients_inside(&self) -> Option<&Target> {
        match &self.workload.client_at {
            ClientPlace::Target => Some(self.fault.as_ref().map_or(&Target::Follower, |fault| &fault.target)),
            ClientPlace::AssumedTarget(target) => Some(target),
            _ => None,
        }
    }

    /// Returns the workload in the terms that a run shares with its baselines.
    pub fn workload_without_fault(&self) -> WorkloadSpec {
        let client_at = self.workload.client_at.as_written();
        WorkloadSpec { attachment: self.attachment_without_fault(), client_at, ..self.workload.clone() }
    }

    /// Whether clients send requests to the target of the main fault; `None` unless the roles alone tell.
    pub fn target_has_clients(&self) -> Option<bool> {
        match (&self.workload.attachment, &self.fault.as_ref()?.target) {
            (Attachment::RoundRobin | Attachment::Balanced | Attachment::Pinned | Attachment::Target, _)
            | (Attachment::Leader, Target::Leader)
            | (Attachment::Follower, Target::Follower) => Some(true),
            (Attachment::HealthyFollower, _)
            | (Attachment::Leader, Target::Follower)
            | (Attachment::Follower, Target::Leader) => Some(false),
            _ => None,
        }
    }

    /// Returns the length of the run after its time 0 if it is limited by time: the workload's duration or the fault's
    /// end, whichever is later. `None` if only the number of operations limits it.
    pub fn planned_ms(&self) -> Option<u64> {
        let fault_end_ms = self.faults().filter_map(|fault| Some(fault.at_ms + fault.for_ms?)).max().unwrap_or(0);
        self.workload.duration_ms.map(|duration_ms| duration_ms.max(fault_end_ms))
    }
}

/// The cluster of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSpec {
    /// How members are run.
    pub backend: Backend,
    /// Number of members.
    pub nodes: u8,
    /// The etcd and the flags that the run asks for.
    #[serde(default, skip_serializing_if = "EtcdSpec::is_empty")]
    pub etcd: EtcdSpec,
    /// What the database holds before the run; absent if only the workload writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<DatabaseSpec>,
    /// What holds for the whole life of the cluster.
    #[serde(default, skip_serializing_if = "Conditions::is_empty")]
    pub conditions: Conditions,
    /// TCP's congestion control. Absent in the runs of older recorders, which used the host's and did not measure it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub congestion_control: Option<CongestionControl>,
    /// Present if a sandbox's members run on this machine's loopback ports, instead of in namespaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loopback: Option<Loopback>,
}

/// How members on loopback ports are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Loopback {
    /// Directly, so that nothing can be delayed.
    Direct,
    /// Through the recorder's TCP relay.
    Relay,
}

impl ClusterSpec {
    /// Returns a sandbox with the default etcd, an empty database and no conditions.
    pub fn sandbox(nodes: u8) -> Self {
        Self {
            backend: Backend::Sandbox,
            nodes,
            etcd: EtcdSpec::default(),
            database: None,
            conditions: Conditions::default(),
            congestion_control: None,
            loopback: None,
        }
    }
}

/// A database that is filled before the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DatabaseSpec {
    /// Total size of its values.
    pub bytes: u64,
    /// Share of it that is history: earlier values of keys, which a compaction deletes.
    pub history_percent: u8,
    /// Size of each value.
    #[serde(default = "DatabaseSpec::default_value_bytes")]
    pub value_bytes: u64,
}

impl DatabaseSpec {
    /// Returns the default of `--db-value-size`, which also applies to manifests without the field.
    pub fn default_value_bytes() -> u64 {
        16 << 10
    }

    /// Returns the number of values that are written, old revisions included.
    pub fn revisions(self) -> u64 {
        self.bytes / self.value_bytes.max(1)
    }
}

/// How the cluster's members are run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Backend {
    /// etcd processes that the recorder starts, in namespaces or on loopback ports; needs neither Docker nor root.
    Sandbox,
    /// Containers of a Docker engine on this machine.
    Docker,
    /// An external cluster, given by its addresses.
    Endpoints,
    /// etcd processes that the recorder starts on other hosts, over SSH.
    Hosts,
}

impl Backend {
    /// The name in options, manifests and tables.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The clients' workload.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkloadSpec {
    /// When operations become due.
    pub pacing: Pacing,
    /// Time after the run's time 0 in which operations become due; absent if only `operations` limits the workload.
    pub duration_ms: Option<u64>,
    /// Number of operations due after the run's time 0; absent if only `duration_ms` limits the workload.
    pub operations: Option<u64>,
    /// Closed loop: number of workers, each with one operation at a time. Open loop: limit on concurrent operations.
    pub concurrency: u32,
    /// The fields that have yet to be fitted to the cluster; none in a recording.
    #[serde(skip)]
    pub defaults: PendingDefaults,
    /// Relative weights of the kinds of operation.
    pub mix: Mix,
    /// Operations that become due per second, on average; for constant and Poisson pacing.
    #[serde(default)]
    pub rate_per_s: Option<f64>,
    /// Source of `rate_per_s` if it was given as a share of the capacity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load: Option<Load>,
    /// Connections to each member, which concurrent operations share.
    #[serde(default = "one")]
    pub connections: u32,
    /// Number of distinct keys.
    pub keys: u32,
    /// How keys are chosen.
    #[serde(default)]
    pub key_distribution: KeyDistribution,
    /// Length of a key in bytes, the prefix included.
    pub key_bytes: u32,
    /// Prefix of every key; empty where the run uses the whole key space.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub key_prefix: String,
    /// Whether the keys get values before the warm-up: all, or with deletes the [`Mix::steady_key_share`].
    #[serde(default, skip_serializing_if = "is_false")]
    pub filled: bool,
    /// Length of a value in bytes.
    pub value_bytes: u32,
    /// An operation without an answer this long after its intended start is given up: its outcome is `unknown` if it
    /// was sent, and `unsent` if not.
    pub deadline_ms: u64,
    /// Length of the warm-up before the run's time 0.
    pub warm_up_ms: u64,
    /// The members that the clients send requests to.
    pub attachment: Attachment,
    /// The place in the network where the clients' connections start.
    #[serde(default)]
    pub client_at: ClientPlace,
    /// Idle time after which a connection is checked with a keepalive ping; absent without keepalive.
    #[serde(default)]
    pub keepalive_ms: Option<u64>,
    /// Time limit for the response to that ping; absent if it is [`KEEPALIVE_TIMEOUT_MS`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keepalive_timeout_ms: Option<u64>,
    /// Leases that are kept alive beside the operations; absent without any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leases: Option<LeaseSpec>,
    /// Candidates that compete for a lock; absent without any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock: Option<LockSpec>,
    /// Number of clients that watch all keys of the workload.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub watchers: u32,
    /// How the watchers react to a member's problems.
    #[serde(default, skip_serializing_if = "WatchKind::is_default")]
    pub watch_kind: WatchKind,
    /// What clients do when an answer takes too long; absent if they wait for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_timeout: Option<TimeoutSpec>,
    /// The application that runs concurrently with the operations; absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<Box<AppSpec>>,
    /// Time between two scrapes of a member's metrics; 0 if nothing is sampled, absent if it is [`SAMPLE_INTERVAL_MS`].
    /// Sampling is load too, so only runs with the same interval are compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample_interval_ms: Option<u64>,
}

/// The fields of a [`WorkloadSpec`] that the user did not set, and whose defaults depend on the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PendingDefaults {
    /// `concurrency` may be raised.
    pub concurrency: bool,
    /// `keys` may be lowered.
    pub keys: bool,
    /// `filled` may be turned on.
    pub filled: bool,
}

/// The default time between two scrapes of a member's metrics.
pub const SAMPLE_INTERVAL_MS: u64 = 1_000;

/// The default time limit for the response to a keepalive ping, which is etcdctl's.
pub const KEEPALIVE_TIMEOUT_MS: u64 = 6_000;

/// An upper bound on what etcd stores for each revision of a key, in addition to the key and its value.
pub const KEY_METADATA_BYTES: u64 = 64;

impl WorkloadSpec {
    /// Returns the time between two scrapes of a member's metrics; `None` if sampling is off.
    pub fn sample_interval(&self) -> Option<Duration> {
        let interval_ms = self.sample_interval_ms.unwrap_or(SAMPLE_INTERVAL_MS);
        (interval_ms > 0).then(|| Duration::from_millis(interval_ms))
    }

    /// Returns roughly how much of the database one key takes, with its value and etcd's metadata.
    pub fn stored_key_bytes(&self) -> u64 {
        u64::from(self.key_bytes) + u64::from(self.value_bytes) + KEY_METADATA_BYTES
    }

    /// Whether each client waits only for its own member, so that a slow member's clients send hardly any requests.
    pub fn is_pinned_closed_loop(&self) -> bool {
        self.attachment == Attachment::Pinned && self.pacing == Pacing::Closed
    }

    /// Whether a run may have operations of this kind.
    pub fn has(&self, kind: Kind) -> bool {
        match kind {
            Kind::Put => self.mix.put > 0,
            Kind::Get => self.mix.get > 0,
            Kind::GetSerializable => self.mix.get_serializable > 0,
            Kind::Txn => self.mix.txn > 0,
            Kind::Delete => self.mix.delete > 0,
            Kind::List => self.mix.list > 0,
            Kind::Lease => self.leases.is_some(),
            Kind::Watch => self.watchers > 0,
            Kind::Lock => self.lock.is_some(),
            attempt => self.on_timeout.is_some() && self.has(attempt.attempted()),
        }
    }

    /// Whether it has clients that keep leases or a lock, or that watch.
    pub fn has_other_clients(&self) -> bool {
        [Kind::Lease, Kind::Lock, Kind::Watch].into_iter().any(|kind| self.has(kind))
    }

    /// Whether a run may have operations that are not of the mix.
    pub fn has_others(&self) -> bool {
        Kind::ALL.iter().any(|kind| !kind.is_of_mix() && self.has(*kind))
    }
}

fn one() -> u32 {
    1
}

fn is_false(value: &bool) -> bool {
    !value
}

fn is_zero(value: &u32) -> bool {
    *value == 0
}

/// A rate given as a share of the cluster's capacity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Load {
    /// The share, in percent.
    pub percent: f64,
    /// The measured capacity: operations per second that the cluster acknowledged at full load; 0 until it was
    /// measured.
    pub capacity_per_s: f64,
    /// Name of the run folder with the capacity measurement; empty until then.
    pub capacity_run: String,
}

/// When operations become due.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Pacing {
    /// Each worker sends its next request when the previous one finishes.
    #[default]
    Closed,
    /// Spread --operations evenly over --duration, without waiting for responses.
    Even,
    /// Send --rate operations per second at fixed intervals, without waiting for responses.
    Constant,
    /// Send --rate operations per second on average, at exponentially distributed intervals.
    Poisson,
}

/// How keys are chosen among the numbers from 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum KeyDistribution {
    /// All keys are equally likely.
    #[default]
    Uniform,
    /// Keys are used in order.
    Sequential,
    /// A few hot keys get most requests (exponent 0.99).
    Zipfian,
}

/// Relative weights of the kinds of operation; only their ratios matter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Mix {
    /// Unconditional writes.
    pub put: u32,
    /// Linearizable reads.
    pub get: u32,
    /// Serializable reads, which the member answers by itself.
    pub get_serializable: u32,
    /// Compare-and-swap on the key's last seen revision, with a read if the comparison fails.
    pub txn: u32,
    /// Deletions.
    pub delete: u32,
    /// Linearizable reads of up to [`LIST_KEYS`] keys.
    #[serde(skip_serializing_if = "is_zero")]
    pub list: u32,
}

/// Limit on the keys of an answer to a list, which is that of a page in Kubernetes.
pub const LIST_KEYS: i64 = 500;

impl Mix {
    /// Only puts.
    pub const PUTS: Self = Self { put: 1, get: 0, get_serializable: 0, txn: 0, delete: 0, list: 0 };

    /// Whether any request behaves differently on a key without a value.
    pub fn needs_keys(&self) -> bool {
        Self { put: 0, ..*self } != Self::default()
    }

    /// Returns the share of the keys that have a value once writes and deletes are in balance; 1 without writes.
    pub fn steady_key_share(&self) -> f64 {
        let writes = f64::from(self.put) + f64::from(self.txn);
        if writes == 0.0 { 1.0 } else { writes / (writes + f64::from(self.delete)) }
    }
}

impl Default for Mix {
    /// All weights are 0: the start for a mix that names its kinds.
    fn default() -> Self {
        Self { put: 0, ..Self::PUTS }
    }
}
