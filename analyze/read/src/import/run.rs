//! Combines the files of one older recording into a manifest, faults and operations, and reports contradictions.

use std::collections::BTreeSet;

use chrono::{DateTime, Utc};
use itertools::Itertools;
use run_folder::address;
use run_folder::manifest::{self, Clock, Cluster, Leaders, Member};
use run_folder::operation::{ENDPOINT_UNKNOWN, Kind};
use run_folder::spec::{Backend, ClientPlace, ClusterSpec, Effect, FaultSpec, Mix, Target, WorkloadSpec};
use run_folder::{FORMAT_VERSION, FaultEvent, Manifest, RunSpec, Status, folder};
use terminal_text::printable_lines;

use super::consistency::{Texts, cross_check};
use super::fault::{self, ImportedFault, Moment, RunSpan};
use super::fault_names::Fault;
use super::operations::{Operations, Request};
use super::source::Source;
use super::texts::{self, Pairs};
use super::{Options, gaps, requests, warm_up};
use crate::{Error, Result};

const NS_PER_MS: i64 = 1_000_000;
const NS_PER_S: i64 = 1_000_000_000;
/// Smallest time that is taken for one since the Unix epoch, which is in 1973; a clock that begins at boot reaches it
/// after three years.
const EPOCH_FROM_NS: i64 = 100_000_000_000 * NS_PER_MS;
/// Less time before the first request changes no throughput noticeably.
const LEAD_NS_MIN: i64 = 100 * NS_PER_MS;
const DAY_NS: i64 = 24 * 3600 * NS_PER_S;
const RUN_NS_MAX: i64 = 366 * DAY_NS;

/// The content of a run folder.
#[derive(Debug)]
pub(super) struct Older {
    /// The manifest; `rows` are counted when the tables are written.
    pub(super) manifest: Manifest,
    pub(super) operations: Operations,
    pub(super) faults: Vec<FaultEvent>,
    /// Time in the name of the run folder.
    pub(super) time: DateTime<Utc>,
}

pub(super) fn read(source: &Source, sha256: &str, options: &Options) -> Result<Older> {
    let Some(log) = source.latency_log() else {
        let problem = "latency.log is missing; per-second counts and averages alone cannot be imported";
        return Err(Error::import(&source.dir, problem));
    };
    let texts = Texts {
        metadata: source.pairs("metadata.txt")?,
        summary: source.pairs("summary.txt")?,
        benchmark: source.pairs("benchmark.log")?,
    };
    let metadata = &texts.metadata;
    let mut notes: Vec<String> = texts.each().into_iter().flat_map(|(_, pairs)| pairs.notes.clone()).collect();
    let requests = requests::read(source, &log, &texts, options, &mut notes)?;
    cross_check(source, &requests.all, &texts, &mut notes)?;

    let first_ns = requests.all.iter().map(|request| request.start_ns).min();
    let last_due_ns = requests.all.iter().map(|request| request.start_ns).max();
    let last_ns = requests.all.iter().map(|request| request.end_ns).max();
    let (Some(first_ns), Some(last_due_ns), Some(last_ns)) = (first_ns, last_due_ns, last_ns) else {
        return Err(Error::import(log, "no operations found in this file or in anomaly.log"));
    };
    let zero_ns = zero(first_ns, metadata, &mut notes);
    let (end_ns, duration_ms) = end(last_due_ns - zero_ns, last_ns - zero_ns, &texts);
    let length_ns = end_ns.max(last_ns.saturating_sub(first_ns));
    gaps::check_length(length_ns, requests.all.len()).map_err(|problem| Error::import(&log, problem))?;

    let (stamp, rest) = folder::split_stamp(&source.name).unzip();
    let names =
        [metadata.get("label"), rest.filter(|rest| !rest.is_empty()), Some(source.name.as_str()), Some("imported")];
    let name = names.into_iter().flatten().find_map(texts::label).expect("the last one is valid");
    let is_epoch = first_ns >= EPOCH_FROM_NS;
    let mut unknown = Unknown(Vec::new());
    unknown.extend("operations", "intended_ns worker key value_bytes");
    unknown.0.extend(["samples".to_owned(), "host".to_owned()]);
    if !requests.are_timed {
        unknown.extend("operations", "start_ns end_ns");
    }
    if !requests.has_duration {
        unknown.extend("clock", "workload_end_ns");
    }
    let warm_up_end_ns = warm_up::end_ns(&requests.all, &mut notes).map_err(|problem| Error::import(&log, problem))?;
    let first_request_ms = first_request_ms(first_ns, zero_ns, &mut notes);
    let lead_ns = first_request_ms.map_or(0, |ms| ms as i64 * NS_PER_MS);
    let span = RunSpan { zero_ns, lead_ns, end_ns, is_timed: requests.are_timed };
    let skipped_ns = warm_up_end_ns.map_or(lead_ns, |ns| (ns - zero_ns).max(lead_ns));
    let fault = fault::decide(options, &requests.all, metadata, name.as_str(), &span, &mut notes)
        .and_then(|fault| fault.skip(skipped_ns))
        .map_err(|problem| Error::import(&log, problem))?;
    let zero_ns = zero_ns + skipped_ns;
    let end_ns = end_ns - skipped_ns;
    let warm_up_ms = warm_up_end_ns.map(|_| ((skipped_ns - lead_ns) as u64).div_ceil(NS_PER_MS as u64));
    let (fault, faults) = faults(&fault, &mut unknown);
    let spec = RunSpec {
        label: options.label.clone().unwrap_or(name),
        seed: unknown.unless(metadata.whole("seed"), "spec.seed"),
        cluster: ClusterSpec {
            // Of such members nothing but their addresses is known either.
            backend: Backend::Endpoints,
            ..ClusterSpec::sandbox(unknown.unless(metadata.whole("nodes"), "spec.cluster.nodes"))
        },
        workload: workload(duration_ms, warm_up_ms, mix(&requests.all), metadata, &mut unknown),
        fault,
        also: Vec::new(),
    };
    let clock = Clock {
        origin_unix_ns: unknown.unless(is_epoch.then_some(zero_ns), "clock.origin_unix_ns"),
        ended_unix_ns: unknown.unless(is_epoch.then_some(last_ns.max(zero_ns + end_ns)), "clock.ended_unix_ns"),
        workload_end_ns: end_ns,
    };
    let cluster = cluster(metadata, &mut unknown);
    let leader = metadata.get("leader").and_then(|name| member("leader", name, &cluster, &mut notes));
    unknown.note(&leader, "leaders");
    let target = match spec.fault.as_ref().map(|fault| &fault.target) {
        Some(Target::Member(name)) => member("target", name, &cluster, &mut notes),
        _ => None,
    };
    let missing = source.missing().into_iter().map(|name| format!("{name}: file not found"));
    let command = if metadata.is_of_script() { "import" } else { metadata.command().unwrap_or("import") };
    let manifest = Manifest {
        format_version: FORMAT_VERSION,
        imported: Some(manifest::Imported {
            source: printable_lines(&source.name),
            sha256: sha256.to_owned(),
            files: source.names(),
            unknown: unknown.0,
            has_all_failures: Some(requests.has_all_failures),
            may_be_starts: requests.may_be_starts.clone(),
            first_request_ms,
            clock_step_ms: requests.clock_step_ms,
        }),
        status: match metadata.get("status").and_then(|status| status.strip_prefix("failed")) {
            Some(reason) => {
                Status::Failed { reason: reason.trim_start_matches([':', ' ']).to_owned(), recovered: false }
            }
            None => Status::Finished,
        },
        // As the recorder writes it: when the fault was injected, else at the start.
        leaders: match spec.fault.is_some() {
            true => Leaders { injection: leader, ..Leaders::default() },
            false => Leaders { start: leader, ..Leaders::default() },
        },
        fault_targets: target.into_iter().collect(),
        clock,
        cluster,
        warnings: missing.chain(notes).map(|note| printable_lines(&note)).chain(requests.may_be_starts).collect(),
        ..Manifest::new(command.to_owned(), spec)
    };
    let time = match stamp {
        Some(stamp) => stamp,
        None if is_epoch => DateTime::from_timestamp_nanos(zero_ns),
        // The folder has no time of the run, so the modification time of the file is used.
        None => log.metadata().and_then(|data| data.modified()).map(DateTime::<Utc>::from).unwrap_or_default(),
    };
    let has_one_endpoint = metadata.get("endpoints").is_some_and(|endpoints| !endpoints.contains(','));
    let operations = Operations::new(requests.all, zero_ns, if has_one_endpoint { 0 } else { ENDPOINT_UNKNOWN });
    Ok(Older { manifest, operations, faults, time })
}

/// Names of unknown fields.
#[derive(Debug)]
struct Unknown(Vec<String>);

impl Unknown {
    /// Adds several fields of a part of the manifest, named with spaces between.
    fn extend(&mut self, part: &str, names: &str) {
        self.0.extend(names.split(' ').map(|name| format!("{part}.{name}")));
    }

    /// Adds a field if `value` is absent.
    fn note<T>(&mut self, value: &Option<T>, name: &str) {
        self.0.extend(value.is_none().then(|| name.to_owned()));
    }

    /// Returns the value, or a placeholder that is recorded as unknown.
    fn unless<T: Default>(&mut self, value: Option<T>, name: &str) -> T {
        self.note(&value, name);
        value.unwrap_or_default()
    }
}

/// Returns the time on the clock of `latency.log` from which the fault's times count: the start in `metadata.txt`,
/// or else the first operation's start.
fn zero(first_ns: i64, metadata: &Pairs, notes: &mut Vec<String>) -> i64 {
    if first_ns < EPOCH_FROM_NS {
        // A clock that began with the script has its own time 0.
        return if first_ns < 60 * NS_PER_S { 0 } else { first_ns };
    }
    let Some(started_ns) = metadata.get("started_unix_ns").and_then(|text| text.parse::<i64>().ok()) else {
        return first_ns;
    };
    if (0..DAY_NS).contains(&first_ns.saturating_sub(started_ns)) {
        return started_ns;
    }
    notes.push(format!(
        "metadata.txt: the start time is {} away from the first operation, which suggests a different clock; \
         using the first operation as the start of the run",
        Moment(first_ns.saturating_sub(started_ns))
    ));
    first_ns
}

/// Returns the time of the first request, if the log's clock began with the script but clearly before it. Nothing is
/// known of that time, which may be a warm-up that was left out.
fn first_request_ms(first_ns: i64, zero_ns: i64, notes: &mut Vec<String>) -> Option<u64> {
    if !(LEAD_NS_MIN..EPOCH_FROM_NS).contains(&first_ns) {
        return None;
    }
    let [first, zero] = [first_ns, zero_ns].map(Moment);
    notes.push(format!("the run begins at {first} on the log's clock, and --inject-at counts from {zero}"));
    (zero_ns == 0).then_some((first_ns / NS_PER_MS) as u64)
}

/// Returns the end of the workload after time 0, and its requested length if the recorder wrote the files: the scripts
/// ignore theirs. No operation may be after the end.
fn end(last_due_ns: i64, last_end_ns: i64, texts: &Texts) -> (i64, Option<u64>) {
    let is_possible = |ns: &f64| *ns > last_due_ns as f64 && *ns < RUN_NS_MAX as f64;
    let duration_ns = texts.metadata.seconds("duration").map(|seconds| seconds * 1e9).filter(is_possible);
    if let Some(ns) = duration_ns.filter(|_| texts.metadata.is_recorded()) {
        return (ns.round() as i64, Some((ns / 1e6).round() as u64));
    }
    // Of a log that lacks its end, or was cut out of another one, the rest is no time without operations.
    let is_near = |ns: &f64| is_possible(ns) && *ns < last_end_ns as f64 * 1.1 + 1e9;
    let elapsed_ns = texts.number("elapsed_ms").map(|ms| ms * 1e6).filter(is_near);
    (elapsed_ns.map_or(last_end_ns.max(last_due_ns.saturating_add(1)), |ns| ns.round() as i64), None)
}

/// Returns the kinds that occur. Their weights are unknown.
fn mix(requests: &[Request]) -> Mix {
    let [put, get, get_serializable, txn, delete, list] =
        [Kind::Put, Kind::Get, Kind::GetSerializable, Kind::Txn, Kind::Delete, Kind::List]
            .map(|kind| u32::from(requests.iter().any(|request| request.kind == kind)));
    Mix { put, get, get_serializable, txn, delete, list }
}

fn workload(
    duration_ms: Option<u64>,
    warm_up_ms: Option<u64>,
    mix: Mix,
    metadata: &Pairs,
    unknown: &mut Unknown,
) -> WorkloadSpec {
    let others = "pacing operations mix rate_per_s connections keys key_distribution key_bytes value_bytes deadline_ms \
                  attachment";
    unknown.extend("spec.workload", others);
    unknown.note(&duration_ms, "spec.workload.duration_ms");
    // The scripts' clients ran in a member's container.
    let client_at = metadata.get("bench_node").filter(|_| metadata.is_of_script());
    unknown.note(&client_at, "spec.workload.client_at");
    WorkloadSpec {
        duration_ms,
        concurrency: unknown.unless(metadata.whole("concurrency"), "spec.workload.concurrency"),
        mix,
        warm_up_ms: unknown.unless(warm_up_ms, "spec.workload.warm_up_ms"),
        client_at: client_at.map_or(ClientPlace::Own, |name| ClientPlace::Member(name.to_owned())),
        ..WorkloadSpec::default()
    }
}

/// Returns the fault as requested. The older files do not show whether it worked, or when exactly.
fn faults(fault: &ImportedFault, unknown: &mut Unknown) -> (Option<FaultSpec>, Vec<FaultEvent>) {
    let event = fault.start_ns.map(|asked_ns| FaultEvent {
        kind: "unknown".to_owned(),
        target: -1,
        asked_ns,
        asked_clear_ns: fault.end_ns,
        evidence: "imported: the original files do not show whether the fault was active".to_owned(),
        ..FaultEvent::default()
    });
    let effect = match fault.fault {
        Fault::Known(effect) => effect,
        Fault::Unknown => {
            unknown.extend("spec", "fault");
            return (None, event.into_iter().collect());
        }
        Fault::None => return (None, Vec::new()),
    };
    unknown.extend("spec.fault", "scope direction mechanism");
    let target = fault.target.clone();
    unknown.note(&target, "spec.fault.target");
    unknown.note(&fault.start_ns, "spec.fault.at_ms");
    unknown.note(&fault.end_ns, "spec.fault.for_ms");
    let length_ns = fault.start_ns.zip(fault.end_ns).map(|(at_ns, clear_ns)| clear_ns - at_ns);
    let spec = FaultSpec {
        at_ms: fault.start_ns.map_or(0, |at_ns| (at_ns / NS_PER_MS) as u64),
        for_ms: if fault.ends_with_run { None } else { length_ns.map(|length_ns| (length_ns / NS_PER_MS) as u64) },
        ..FaultSpec::new(effect, target.clone().unwrap_or(Target::Follower))
    };
    let event = event.map(|event| FaultEvent {
        kind: effect.kind().to_owned(),
        delay_us: match effect {
            Effect::Delay { delay_us, .. } | Effect::Fsync { delay_us, .. } => Some(delay_us as f64),
            _ => None,
        },
        loss_percent: match effect {
            Effect::Loss { loss_percent } => Some(loss_percent),
            _ => None,
        },
        target_asked: target.map_or(String::new(), |target| target.to_string()),
        ..event
    });
    (Some(spec), event.into_iter().collect())
}

/// Returns the cluster, with the members whose addresses are known.
fn cluster(metadata: &Pairs, unknown: &mut Unknown) -> Cluster {
    unknown.extend("cluster", "flags data_file_system earlier_runs adopted");
    let etcd_version = unknown.unless(metadata.get("etcd_version").map(str::to_owned), "cluster.etcd_version");
    let urls = metadata.get("endpoints").unwrap_or_default().split(',').map(str::trim);
    let urls = urls.filter(|url| !url.is_empty()).take(usize::from(ENDPOINT_UNKNOWN));
    let urls: Vec<String> = urls.map(address::without_login).collect();
    if urls.is_empty() {
        unknown.extend("cluster", "members");
    }
    if urls.len() != 1 {
        unknown.extend("operations", "endpoint");
    }
    let hosts: BTreeSet<String> = urls.iter().filter_map(|url| address::host(url)).collect();
    let are_names = hosts.len() == urls.len() && hosts.iter().all(|host| host.parse::<std::net::IpAddr>().is_err());
    let member = |url: &String| Member {
        name: if are_names { address::host(url).unwrap_or_default() } else { address::without_scheme(url) },
        id: String::new(),
        client_url: url.clone(),
        peer_url: String::new(),
    };
    let members = urls.iter().map(member).collect();
    Cluster { backend: "imported".to_owned(), etcd_version, members, ..Cluster::default() }
}

/// Returns the index of the member that is named as the leader or the target.
fn member(role: &str, name: &str, cluster: &Cluster, notes: &mut Vec<String>) -> Option<usize> {
    let host = name.trim_matches(['[', ']']);
    let found = cluster
        .members
        .iter()
        .positions(|member| member.name == name || address::host(&member.client_url).as_deref() == Some(host))
        .exactly_one()
        .ok();
    if found.is_none() {
        notes.push(format!("the {role} {name} is not among the endpoints in metadata.txt"));
    }
    found
}
