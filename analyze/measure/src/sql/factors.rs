//! The table `factors`: one row for each run, with a column for everything that a plan can vary.

use std::cell::OnceCell;

use analyze_read::load::Run;
use polars::prelude::*;
use run_folder::spec::{ClusterSpec, FaultSpec, KEEPALIVE_TIMEOUT_MS, SAMPLE_INTERVAL_MS, WorkloadSpec};
use run_folder::units::bytes_as_typed;
use serde_json::Value;

use crate::per_run::runs::{fault_kind, target_asked, window};
use crate::table_row::Documented;

/// A property of a run.
#[derive(Debug)]
pub struct Factor {
    /// The name of its column.
    pub name: &'static str,
    unit: &'static str,
    /// Its name in plans, where that differs.
    pub plan_name: Option<&'static str>,
    source: Source,
}

#[derive(Debug)]
enum Source {
    /// A JSON pointer into the manifest's `spec`.
    Spec(&'static str),
    Computed(fn(&Run) -> Value),
}

use Source::{Computed, Spec};

/// Lists factors as `column (name in plans), unit, meaning, source;`.
macro_rules! factors {
    ($($name:literal $(($plan_name:literal))?, $unit:literal, $meaning:literal, $source:expr;)*) => {
        /// Every factor.
        pub static FACTORS: &[Factor] = &[$(Factor {
            name: $name,
            unit: $unit,
            plan_name: factors!(@some $($plan_name)?),
            source: $source,
        },)*];
        /// The columns of the table.
        pub const COLUMNS: &[Documented] =
            &[$(Documented::new($name, $unit, concat!($meaning $(, "; called \"", $plan_name, "\" in sweep plans")?)),)*];
    };
    (@some) => { None };
    (@some $value:literal) => { Some($value) };
}

factors! {
    "run", "text", "name of the run folder", Computed(|run| run.listed.run.as_str().into());
    "label", "text", "the run's label", Computed(|run| run.listed.label.as_str().into());
    "family", "text",
        "the label with the fault strength replaced by #, such as \"delay#_mid\"",
        Computed(|run| run.factors.family.as_str().into());
    "sweep", "text", "id of the sweep", Computed(|run| run.factors.sweep.clone().into());
    "repeat", "number", "repeat number, starting at 1", Computed(|run| run.factors.repeat.into());
    "fault", "text",
        "all faults and maintenance tasks of the run, such as \"delay 20ms\" or \"delay 20ms and pause\"",
        Computed(|run| run.factors.fault.clone().into());
    "fault_kind", "text",
        "type of the first fault, such as delay or pause; 'null fault' for a control",
        Computed(|run| fault(run).map(fault_kind).into());
    "fault_value" ("value"), "number", "strength of the first fault: ms for delay and fsync, Mbit/s for rate, otherwise percent",
        Computed(|run| run.factors.value.into());
    "window", "text", "\"full\" if the first fault lasts the whole run, otherwise \"mid\"", Computed(|run| window(&run.listed.manifest).into());
    "at_ms" ("at"), "ms",
        "planned start of the first fault, measured from the end of the warm-up", Spec("/fault/at_ms");
    "for_ms" ("for"), "ms", "duration of the first fault", Spec("/fault/for_ms");
    "target_asked" ("target"), "text",
        "target of the first fault: leader, follower, all, all-but-leader, used (the member that the application is \
         connected to), a member or a zone",
        Computed(|run| target_asked(&run.listed.manifest).into());
    "also", "text", "the run's faults other than the first", Computed(|run| further_faults(run, false));
    "tasks" ("do"), "text",
        "maintenance tasks performed during the run, such as a defragmentation",
        Computed(|run| further_faults(run, true));
    "jitter_us" ("jitter"), "us", "jitter of the injected delay", Spec("/fault/effect/jitter_us");
    "distribution", "text",
        "statistical distribution of the injected delay's jitter", Spec("/fault/effect/distribution");
    "fault_scope" ("scope"), "text", "traffic affected by the fault: all, peers or clients", Spec("/fault/scope");
    "peer_asked" ("peer"), "text", "the peer whose traffic is affected, if the fault is limited to one link",
        Computed(|run| fault(run).and_then(|fault| fault.peer.as_ref()).map(ToString::to_string).into());
    "fault_direction" ("direction"), "text",
        "direction of the target's traffic that the fault affects: egress, ingress or both", Spec("/fault/direction");
    "shape", "text",
        "how the fault's strength varies over time: step (constant), ramp (rising) or pulse (on and off)",
        Computed(|run| fault(run).map(|fault| fault.shape.to_string()).into());
    "follow_leader", "yes/no", "whether the fault moves to the new leader after an election",
        Computed(|run| fault(run).map(|fault| fault.follow_leader).into());
    "mechanism", "text", "the mechanism that injected the fault",
        Computed(|run| run.listed.first_fault().map(|fault| fault.mechanism.as_str()).filter(|name| !name.is_empty()).into());
    "app", "text", "name of the application", Computed(|run| run.app_name().into());
    "duration_ms" ("duration"), "ms", "planned duration of the workload", Spec("/workload/duration_ms");
    "operations", "count", "planned number of operations", Spec("/workload/operations");
    "pacing", "text",
        "request pacing: closed (each after the previous response), or open loop (even, constant or poisson)",
        Spec("/workload/pacing");
    "rate_per_s" ("rate"), "ops/s", "operations scheduled per second in an open loop", Spec("/workload/rate_per_s");
    "load_percent" ("load"), "percent",
        "load as a percentage of the cluster's measured maximum throughput", Spec("/workload/load/percent");
    "attachment" ("attach"), "text", "which members the clients use",
        Computed(|run| known(run, "spec.workload.attachment", workload(run).attachment.to_string()));
    "client_at", "text", "where the clients run",
        Computed(|run| known(run, "spec.workload.client_at", workload(run).client_at.to_string()));
    "concurrency", "count", "number of concurrent client workers", Spec("/workload/concurrency");
    "connections", "count", "client connections to each member", Spec("/workload/connections");
    "keepalive_ms" ("keepalive"), "ms", "interval between the clients' keepalive pings", Spec("/workload/keepalive_ms");
    "keepalive_timeout_ms" ("keepalive-timeout"), "ms", "timeout for keepalive pings",
        Computed(|run| workload(run).keepalive_ms.map(|_| workload(run).keepalive_timeout_ms.unwrap_or(KEEPALIVE_TIMEOUT_MS)).into());
    "leases", "count", "number of leases kept alive", Spec("/workload/leases/count");
    "lease_kind", "text", "how leases are renewed", Spec("/workload/leases/kind");
    "ttl_s" ("ttl"), "s", "TTL of the leases, or of the lock if there are no leases",
        Computed(|run| lease_or_lock_times(run).map(|(ttl_s, _)| ttl_s).into());
    "renew_ms" ("renew"), "ms", "renewal interval of the leases or the lock",
        Computed(|run| lease_or_lock_times(run).map(|(_, renew_ms)| renew_ms).into());
    "candidates", "count", "number of clients competing for the lock", Spec("/workload/lock/candidates");
    "lock", "text",
        "locking protocol that the clients imitate: etcd, kubernetes or patroni", Spec("/workload/lock/kind");
    "watchers", "count", "number of watchers", Computed(|run| workload(run).watchers.into());
    "watch_kind", "text", "type of client that the watchers imitate: etcd or kubernetes",
        Computed(|run| serde_json::json!((workload(run).watchers > 0).then_some(workload(run).watch_kind)));
    "on_timeout", "text",
        "what a client does when one attempt at a request times out", Spec("/workload/on_timeout/then");
    "attempt_timeout_ms" ("attempt-timeout"), "ms",
        "timeout of one attempt at a request", Spec("/workload/on_timeout/after_ms");
    "mix", "text", "weights of the operation kinds, such as get=3,put=1", Spec("/workload/mix");
    "keys", "count", "number of keys that the workload uses", Spec("/workload/keys");
    "fill_keys", "yes/no", "whether the keys were written before the warm-up",
        Computed(|run| run.listed.manifest.imported.is_none().then(|| workload(run).filled).into());
    "key_distribution", "text", "how the key of each request is chosen", Spec("/workload/key_distribution");
    "key_size", "bytes", "size of keys", Spec("/workload/key_bytes");
    "value_size", "bytes", "size of values", Spec("/workload/value_bytes");
    "deadline_ms" ("deadline"), "ms", "timeout of an operation", Spec("/workload/deadline_ms");
    "warm_up_ms" ("warm-up"), "ms", "duration of the warm-up", Spec("/workload/warm_up_ms");
    "sample_interval_ms" ("sample-interval"), "ms", "time between two scrapes of a member's metrics; 0 without sampling",
        Computed(|run| run.listed.manifest.imported.is_none().then(|| workload(run).sample_interval_ms.unwrap_or(SAMPLE_INTERVAL_MS)).into());
    "etcd" ("etcd-flag"), "text", "etcd version and the flags set for the run", Computed(|run| run.factors.etcd.clone().into());
    "db_size", "bytes", "size to which the database is filled before the run", Spec("/cluster/database/bytes");
    "db_history_percent" ("db-history"), "percent", "percentage of db_size that is old revisions", Spec("/cluster/database/history_percent");
    "db_value_size", "bytes", "size of the values used to fill the database",
        Computed(|run| run.listed.manifest.spec.cluster.database.as_ref().map(|database| database.value_bytes).into());
    "members" ("nodes"), "count", "number of cluster members", Spec("/cluster/nodes");
    "zones" ("zone"), "text", "zones and their members", Computed(|run| condition(run, "zone"));
    "rtt", "text",
        "emulated network round-trip times that apply for the whole run, such as east-west=60ms",
        Computed(|run| condition(run, "rtt"));
    "rtt_jitter", "text", "jitter of the emulated round-trip times", Computed(|run| condition(run, "rtt-jitter"));
    "disk_latency", "text", "latency added to each fsync for the whole run", Computed(|run| condition(run, "disk-latency"));
    "leader_asked" ("leader"), "text", "the member chosen as the initial leader", Computed(|run| condition(run, "leader"));
    "congestion_control", "text", "TCP congestion control that the connections used, such as cubic; null if unknown",
        Computed(|run| run.listed.manifest.congestion_control().into());
    "experiment", "text", "the label, followed by what differs if other selected runs of its sweep have the same label",
        Computed(|run| run.experiment.within_sweep().into());
    "rtt_ms", "ms", "the round trip in rtt, if it has only one",
        Computed(|run| only(&cluster(run).conditions.round_trips).map(|trip| trip.time_us as f64 / 1e3).into());
    "disk_latency_ms", "ms", "the latency in disk_latency, if it has only one",
        Computed(|run| only(&cluster(run).conditions.disk_latencies).map(|disk| disk.time_us as f64 / 1e3).into());
    "election_timeout_ms", "ms", "the election timeout, if a flag sets it for all members",
        Computed(|run| etcd_flag(run, "election-timeout"));
    "heartbeat_interval_ms", "ms", "the heartbeat interval, likewise", Computed(|run| etcd_flag(run, "heartbeat-interval"));
    "source", "text", "the run's folder or bundle as it was given, if several were; otherwise null",
        Computed(|run| run.factors.source.clone().into());
}

fn cluster(run: &Run) -> &ClusterSpec {
    &run.listed.manifest.spec.cluster
}

fn only<T>(values: &[T]) -> Option<&T> {
    if let [only] = values { Some(only) } else { None }
}

/// Returns a numeric flag that all members have.
fn etcd_flag(run: &Run, name: &str) -> Value {
    let etcd = &cluster(run).etcd;
    let flags = etcd.flags("");
    let is_common = etcd.members().all(|member| etcd.flags(member).get(name) == flags.get(name));
    if is_common { flags.get(name).and_then(|text| text.parse::<u64>().ok()).into() } else { Value::Null }
}

/// Returns the value of an option for standing conditions.
fn condition(run: &Run, option: &str) -> Value {
    let options = run.listed.manifest.spec.cluster.conditions.options();
    options.into_iter().find(|(name, _)| *name == option).map(|(_, value)| value).into()
}

fn fault(run: &Run) -> Option<&FaultSpec> {
    run.listed.manifest.spec.fault.as_ref().filter(|_| run.listed.manifest.knows("spec.fault"))
}

fn workload(run: &Run) -> &WorkloadSpec {
    &run.listed.manifest.spec.workload
}

/// Returns the value of a field of the manifest, unless the run was imported from files that lack it.
fn known(run: &Run, field: &str, value: impl Into<Value>) -> Value {
    if run.listed.manifest.knows(field) { value.into() } else { Value::Null }
}

/// Describes the maintenance tasks, or the faults after the first one.
fn further_faults(run: &Run, are_tasks: bool) -> Value {
    let faults = run.listed.manifest.spec.faults().skip(usize::from(!are_tasks));
    let texts: Vec<String> =
        faults.filter(|fault| fault.effect.is_maintenance() == are_tasks).map(FaultSpec::in_words).collect();
    (!texts.is_empty()).then(|| texts.join(" and ")).into()
}

fn lease_or_lock_times(run: &Run) -> Option<(u32, u64)> {
    let workload = workload(run);
    let lock = workload.lock.map(|lock| (lock.ttl_s, lock.renew_ms));
    workload.leases.map(|leases| (leases.ttl_s, leases.renew_ms)).or(lock)
}

impl Factor {
    /// Finds a factor by the name of its column, or by its name in plans.
    pub fn find(name: &str) -> Option<&'static Self> {
        let column = name.replace('-', "_");
        FACTORS.iter().find(|factor| factor.name == column || factor.plan_name == Some(name))
    }

    /// Returns its name in plots, which has no unit in it.
    pub fn title(&self) -> String {
        let name = match self.name {
            "fault_value" => "fault strength",
            "at_ms" => "fault start",
            "for_ms" => "fault duration",
            "attachment" => "client placement",
            "rtt_ms" => "round trip",
            "disk_latency_ms" | "election_timeout_ms" | "heartbeat_interval_ms" => self.name.trim_end_matches("_ms"),
            "tasks" | "etcd" | "members" => self.name,
            name => self.plan_name.unwrap_or(name),
        };
        name.replace('_', " ")
    }

    fn setting(&self, run: &Run, value: Value) -> Setting {
        // A run without leases has 0 of them.
        let number = value.as_f64().or((self.unit == "count").then_some(0.0));
        let text = match number {
            Some(number) => number.to_string(),
            None if value.is_null() && self.name == "on_timeout" && !run.factors.is_imported => "wait".to_owned(),
            None if value.is_null() => "none".to_owned(),
            None => text(&value),
        };
        Setting { name: self.name, text, number, unit: self.unit }
    }

    /// Describes a run's value for a legend. Text stands for itself, and other values follow the title.
    pub fn describe(&self, run: &Run) -> String {
        match self.value(run) {
            Value::Null if run.factors.fault.is_none() && self.is_about_faults() => "no fault".to_owned(),
            Value::Null if run.factors.is_imported => format!("unknown {}", self.title()),
            Value::Null => format!("no {}", self.title()),
            value @ (Value::Number(_) | Value::Bool(_)) => self.setting(run, value).describe(),
            value => text(&value),
        }
    }

    /// These stand together in [`FACTORS`].
    fn is_about_faults(&self) -> bool {
        let from_fault = FACTORS.iter().map(|factor| factor.name).skip_while(|&name| name != "fault");
        from_fault.take_while(|&name| name != "app").any(|name| name == self.name)
    }

    /// Whether it describes how a run was made, and does not only identify it.
    fn is_setting(&self) -> bool {
        !["run", "label", "family", "repeat", "experiment", "source"].contains(&self.name)
    }

    pub(super) fn field(&self) -> Field {
        Field::new(self.name.into(), self.dtype())
    }

    fn dtype(&self) -> DataType {
        match self.unit {
            "text" => DataType::String,
            "yes/no" => DataType::Boolean,
            "percent" | "ops/s" => DataType::Float64,
            _ if ["fault_value", "rtt_ms", "disk_latency_ms"].contains(&self.name) => DataType::Float64,
            _ => DataType::Int64,
        }
    }

    fn value(&self, run: &Run) -> Value {
        self.value_with(run, &OnceCell::new())
    }

    /// `spec` keeps the run's spec as JSON for further factors.
    fn value_with(&self, run: &Run, spec: &OnceCell<Value>) -> Value {
        match self.source {
            Computed(compute) => compute(run),
            Spec(pointer) => {
                let spec = spec.get_or_init(|| serde_json::json!(run.listed.manifest.spec));
                known(run, &format!("spec{}", pointer.replace('/', ".")), spec.pointer(pointer).cloned())
            }
        }
    }

    /// Returns a column of `rows` copies of the run's value, which is null where it does not apply or is not known.
    pub(crate) fn column(&self, run: &Run, rows: usize) -> Column {
        Column::new_scalar(self.name.into(), Scalar::new(self.dtype(), self.cell(&self.value(run))), rows)
    }

    fn cell(&self, value: &Value) -> AnyValue<'static> {
        match (value, self.dtype()) {
            (Value::Null, _) => AnyValue::Null,
            (_, DataType::Boolean) => value.as_bool().into(),
            (_, DataType::Float64) => value.as_f64().into(),
            (_, DataType::Int64) => value.as_i64().into(),
            _ => AnyValue::StringOwned(text(value).into()),
        }
    }
}

/// The value of a factor in a run.
#[derive(Debug, Clone)]
pub struct Setting {
    /// The factor's column.
    pub name: &'static str,
    /// The value as text.
    pub text: String,
    /// The same as a number, if it is one.
    pub number: Option<f64>,
    unit: &'static str,
}

impl Setting {
    /// Returns the name for a legend, which has no unit in it.
    pub fn title(&self) -> String {
        Factor::find(self.name).map_or(self.name.to_owned(), Factor::title)
    }

    /// Whether it describes the run's faults.
    pub fn is_about_faults(&self) -> bool {
        Factor::find(self.name).is_some_and(Factor::is_about_faults)
    }

    /// Returns the label of an axis with its values.
    pub fn axis_label(&self) -> String {
        match self.unit {
            "count" | "number" | "text" | "yes/no" => self.title(),
            unit => format!("{} ({unit})", self.title()),
        }
    }

    /// Returns the title and the value, as in `value size 1 kB`.
    pub fn describe(&self) -> String {
        if self.name == "fault" { self.text.clone() } else { format!("{} {}", self.title(), self.with_unit()) }
    }

    /// Formats the value for a legend, as in `1 kB`.
    pub fn with_unit(&self) -> String {
        let Some(number) = self.number else { return self.text.clone() };
        let is_whole_thousand = number > 0.0 && number % 1e3 == 0.0;
        match self.unit {
            "count" | "number" => self.text.clone(),
            "bytes" => bytes_as_typed(number),
            "us" if is_whole_thousand => format!("{} ms", number / 1e3),
            "ms" if is_whole_thousand => format!("{} s", number / 1e3),
            "percent" => format!("{number} %"),
            unit => format!("{} {unit}", (number * 1e3).round() / 1e3),
        }
    }
}

/// Returns the factors that describe how a run was made, without those that only identify it.
pub(crate) fn settings(run: &Run) -> Vec<Setting> {
    let spec = OnceCell::new();
    let factors = FACTORS.iter().filter(|factor| factor.is_setting());
    factors.map(|factor| factor.setting(run, factor.value_with(run, &spec))).collect()
}

/// Returns the settings that differ between these runs.
pub(crate) fn varied(runs: &[&Run]) -> Vec<&'static Factor> {
    let specs = vec![OnceCell::new(); runs.len()];
    let factors = FACTORS.iter().filter(|factor| factor.is_setting()).filter(|factor| {
        let values = runs.iter().zip(&specs).map(|(run, spec)| factor.value_with(run, spec));
        // That some runs have no fault does not make its options vary.
        let mut given = values.filter(|value| !(value.is_null() && factor.is_about_faults()));
        given.next().is_some_and(|one| given.any(|other| other != one))
    });
    factors.collect()
}

/// Separates the options and values in a label that a sweep generated, such as `baseline_attach-leader`.
pub fn spell_out_baseline(label: &str) -> String {
    let Some(suffix) = label.strip_prefix("baseline_") else { return label.to_owned() };
    let settings = suffix.split('_').map(|setting| {
        let keys = FACTORS.iter().flat_map(|factor| factor.plan_name.into_iter().chain([factor.name]));
        let key = keys.map(|key| key.replace('_', "-")).filter(|key| setting.starts_with(key)).max_by_key(String::len);
        key.map_or(setting.to_owned(), |key| format!("{key} {}", setting[key.len()..].trim_start_matches('-')))
    });
    format!("baseline, {}", settings.collect::<Vec<_>>().join(", "))
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Object(fields) => {
            let used = fields.iter().filter(|(_, value)| **value != 0);
            used.map(|(name, value)| format!("{name}={}", text(value))).collect::<Vec<_>>().join(",")
        }
        other => other.to_string(),
    }
}

pub(super) fn schema() -> Schema {
    FACTORS.iter().map(Factor::field).collect()
}

/// Returns these factors of each run.
pub fn table<'a>(factors: impl IntoIterator<Item = &'a Factor>, runs: &[Run]) -> PolarsResult<DataFrame> {
    let specs = vec![OnceCell::new(); runs.len()];
    let columns = factors.into_iter().map(|factor| {
        let cells: Vec<_> =
            runs.iter().zip(&specs).map(|(run, spec)| factor.cell(&factor.value_with(run, spec))).collect();
        Ok(Series::from_any_values_and_dtype(factor.name.into(), &cells, &factor.dtype(), true)?.into())
    });
    DataFrame::new(runs.len(), columns.collect::<PolarsResult<_>>()?)
}
