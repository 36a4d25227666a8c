//! The report of a benchmark: cluster, workload, results and typical ranges.

use std::collections::BTreeMap;

use chrono::{DateTime, SecondsFormat};
use findings::text::interference;
use itertools::Itertools;
use recorder_cluster::transport::client::TOO_LARGE_MESSAGES;
use recorder_system::error::{Error, Result};
use run_folder::Manifest;
use run_folder::spec::Pacing;
use serde::Serialize;

use super::ranges::Typical;
use super::results::{KindResults, Measured};
use crate::plan::bench::BenchKind;

/// An open loop is behind if its last answer came later than its schedule's end by this factor.
const BEHIND: f64 = 1.1;

/// A benchmark's results. The field names are those of `--json`.
#[derive(Serialize)]
pub(super) struct Report {
    /// Start of the first kind's measurement, in UTC.
    started: Option<String>,
    pub(super) cluster: ClusterFacts,
    pub(super) workload: WorkloadFacts,
    pub(super) results: ByKind,
    /// The workload in the format of the older benchmark script.
    config: OlderConfig,
    /// Total duration in the same format.
    total_duration_sec: f64,
    /// Warnings for the reader of the results, in sentences.
    pub(super) warnings: Vec<String>,
}

#[derive(Serialize)]
pub(super) struct ClusterFacts {
    /// What its members run in: sandbox or docker; endpoints when only their addresses are known.
    pub(super) backend: String,
    /// Whether it was up before, and stays up.
    pub(super) adopted: bool,
    pub(super) etcd_version: Option<String>,
    pub(super) members: Vec<MemberFacts>,
}

#[derive(Serialize)]
pub(super) struct MemberFacts {
    /// Its name, or its address as typed.
    name: String,
    /// The address that operations were sent to.
    endpoint: String,
}

/// The workload in the format of the older benchmark script.
#[derive(Serialize)]
struct OlderConfig {
    endpoints: Vec<String>,
    operations: Option<u64>,
    concurrency: u32,
    key_size: u32,
    value_size: u32,
}

/// Facts about the workload, which is the same for all kinds.
#[derive(Serialize)]
pub(super) struct WorkloadFacts {
    /// Operations of each kind; absent when only time was limited.
    pub(super) operations: Option<u64>,
    /// Time for each kind; absent when only the number was limited.
    pub(super) duration_s: Option<f64>,
    /// Operations due per second; absent in a closed loop.
    pub(super) rate_per_s: Option<f64>,
    /// Number of concurrent clients, or the open loop's limit on operations in flight.
    pub(super) concurrency: u32,
    /// Connections to each member.
    pub(super) connections: u32,
    keys: u32,
    pub(super) key_size: u32,
    pub(super) value_size: u32,
    pub(super) warm_up_s: f64,
    /// Time limit for an operation.
    deadline_s: f64,
    seed: u64,
}

/// One value for each kind.
#[derive(Serialize)]
pub(super) struct ByKind {
    put: KindReport,
    get: KindReport,
    transaction: KindReport,
    /// The transactions again, by the name that the older script has.
    txn: KindReport,
}

/// The report of one kind.
#[derive(Clone, Serialize)]
pub(super) struct KindReport {
    #[serde(flatten)]
    pub(super) results: KindResults,
    // The results again, by the names that the older script has.
    operation: &'static str,
    total_ops: u64,
    successful_ops: u64,
    failed_ops: u64,
    throughput_ops_per_sec: Option<f64>,
    duration_sec: f64,
    pub(super) typical: Typical,
    /// Name of its run folder; absent when it was not kept.
    pub(super) run: Option<String>,
}

impl KindReport {
    fn new(measured: &Measured, is_kept: bool) -> Self {
        let is_open_loop = measured.manifest.spec.workload.pacing != Pacing::Closed;
        let results = measured.results.clone();
        Self {
            operation: measured.kind.as_str(),
            total_ops: results.operations,
            successful_ops: results.successes,
            failed_ops: results.failures,
            throughput_ops_per_sec: results.ops_per_s,
            duration_sec: results.time_s,
            typical: Typical::of(measured.kind, &results, is_open_loop),
            results,
            run: is_kept.then(|| measured.run.clone()),
        }
    }
}

impl ByKind {
    /// Returns the kinds in their order.
    pub(super) fn each(&self) -> [(BenchKind, &KindReport); 3] {
        [(BenchKind::Put, &self.put), (BenchKind::Get, &self.get), (BenchKind::Transaction, &self.transaction)]
    }
}

impl Report {
    /// Returns the report of the runs, one of each kind in their order.
    pub(super) fn new(measured: &[Measured; 3], is_kept: bool) -> Self {
        let [put, get, transaction] = measured.each_ref().map(|measured| KindReport::new(measured, is_kept));
        let first = &measured[0].manifest;
        let started = Some(first.clock.origin_unix_ns).filter(|ns| *ns > 0);
        let (cluster, workload) = (ClusterFacts::of(first), WorkloadFacts::of(first));
        let config = OlderConfig {
            endpoints: cluster.members.iter().map(|member| member.endpoint.clone()).collect(),
            operations: workload.operations,
            concurrency: workload.concurrency,
            key_size: workload.key_size,
            value_size: workload.value_size,
        };
        Self {
            started: started.map(|ns| DateTime::from_timestamp_nanos(ns).to_rfc3339_opts(SecondsFormat::Millis, true)),
            cluster,
            workload,
            results: ByKind { put, get, txn: transaction.clone(), transaction },
            config,
            total_duration_sec: measured.iter().map(|measured| measured.results.time_s).sum(),
            warnings: warnings(measured),
        }
    }

    /// Fails when a kind has no results.
    pub(super) fn check(&self) -> Result<()> {
        let problem = |(kind, report): (BenchKind, &KindReport)| {
            let (kind, results) = (kind.as_str(), &report.results);
            (results.successes == 0).then(|| match results.failures {
                0 => format!("the benchmark ended before it sent any {kind} request"),
                _ => format!("no {kind} request succeeded (errors: {})", counts(&results.failures_by_error)),
            })
        };
        let problems: Vec<_> = self.results.each().into_iter().filter_map(problem).collect();
        if problems.is_empty() {
            return Ok(());
        }
        // The rows only say `refused`; the warnings quote etcd's reason.
        let too_large =
            self.warnings.iter().any(|warning| TOO_LARGE_MESSAGES.iter().any(|reason| warning.contains(reason)));
        let hint = too_large.then_some("lower --value-size; the requests exceed etcd's --max-request-bytes");
        Err(Error::run(problems.join("; ")).hints(hint))
    }
}

/// Formats counts by name, as in `connect 12, deadline 3`.
fn counts(of: &BTreeMap<&'static str, u64>) -> String {
    of.iter().map(|(name, count)| format!("{name} {count}")).join(", ")
}

impl ClusterFacts {
    fn of(manifest: &Manifest) -> Self {
        let cluster = &manifest.cluster;
        let member = |member: &run_folder::manifest::Member| MemberFacts {
            name: member.name.clone(),
            endpoint: run_folder::address::without_scheme(&member.client_url),
        };
        Self {
            backend: cluster.backend.clone(),
            adopted: cluster.adopted,
            etcd_version: Some(cluster.etcd_version.clone()).filter(|version| !version.is_empty()),
            members: cluster.members.iter().map(member).collect(),
        }
    }
}

impl WorkloadFacts {
    fn of(manifest: &Manifest) -> Self {
        let workload = &manifest.spec.workload;
        let seconds = |ms: u64| ms as f64 / 1000.0;
        // In an evenly paced open loop, the rate follows from the number of operations and the duration.
        let even_rate = || match (workload.pacing, workload.operations, workload.duration_ms) {
            (Pacing::Even, Some(operations), Some(ms)) => Some(operations as f64 / seconds(ms)),
            _ => None,
        };
        Self {
            operations: workload.operations,
            duration_s: workload.duration_ms.map(seconds),
            rate_per_s: workload.rate_per_s.or_else(even_rate),
            concurrency: workload.concurrency,
            connections: workload.connections,
            keys: workload.keys,
            key_size: workload.key_bytes,
            value_size: workload.value_bytes,
            warm_up_s: seconds(workload.warm_up_ms),
            deadline_s: seconds(workload.deadline_ms),
            seed: manifest.spec.seed,
        }
    }
}

/// Returns the runs' warnings, each once and with the kinds that it applies to.
fn warnings(measured: &[Measured]) -> Vec<String> {
    let mut of_runs: Vec<(&str, Vec<&str>)> = Vec::new();
    for run in measured {
        for warning in &run.manifest.warnings {
            match of_runs.iter_mut().find(|(known, _)| known == warning) {
                Some((_, kinds)) => kinds.push(run.kind.as_str()),
                None => of_runs.push((warning, vec![run.kind.as_str()])),
            }
        }
    }
    let text = |(warning, kinds): (&str, Vec<&str>)| match kinds.len() {
        all if all == measured.len() => warning.to_owned(),
        _ => format!("{}: {warning}", kinds.join(", ")),
    };
    of_runs.into_iter().map(text).chain(measured.iter().flat_map(warnings_of)).collect()
}

/// Returns warnings about a kind that its numbers do not show.
fn warnings_of(measured: &Measured) -> Vec<String> {
    let (kind, results) = (measured.kind.as_str(), &measured.results);
    let load = interference::describe(&measured.manifest);
    let mut warnings = Vec::from_iter(load.map(|load| format!("{kind}: results may be distorted: {load}")));
    if results.failures > 0 && results.successes > 0 {
        warnings.push(format!(
            "{kind}: {} of {} requests failed, and count as the slowest",
            results.failures, results.operations
        ));
    }
    let due_s = measured.manifest.clock.workload_end_ns as f64 / 1e9;
    if results.time_s > due_s * BEHIND {
        warnings.push(format!(
            "{kind}: the cluster cannot keep up with this rate: requests scheduled over {due_s:.1} s took {:.1} s to \
             complete",
            results.time_s
        ));
    }
    let changed = results.comparisons_failed.unwrap_or(0) + results.not_found.unwrap_or(0);
    if changed > 0 {
        warnings.push(format!(
            "{kind}: {changed} requests found their key unexpectedly changed or missing; check whether another \
             benchmark is using the same keys"
        ));
    }
    warnings
}
