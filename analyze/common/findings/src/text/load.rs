//! Describes when clients send their requests. Throughput under one load says nothing about another.

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::spec::{Conditions, Pacing, WorkloadSpec};

use super::enumerate;
use super::numbers::{self, counted};
use crate::compare::design::group;
use crate::observe::Unit;

/// What a reader must know about a closed loop with pinned clients.
pub const PINNED_NOTE: &str = "pinned clients of a slow member send few requests, so percentiles and total throughput can \
    hide them; verdicts and gates judge each member's clients";
/// Accompanies the throughput of open loops.
pub const FIXED_RATE_NOTE: &str =
    "at a fixed rate, throughput shows only whether the cluster kept the rate, not how much it can do";

/// Describes a load, as in `closed loop, 16 workers`.
pub fn describe(workload: &WorkloadSpec) -> String {
    let rate = round_rate(rate_per_s(workload).unwrap_or(0.0));
    let load = match workload.pacing {
        // Only imported runs have no workers.
        _ if workload.concurrency == 0 => "unknown load".to_owned(),
        Pacing::Closed => format!("closed loop, {}", counted(workload.concurrency, "worker")),
        Pacing::Even => format!("evenly paced, {rate} ops/s"),
        Pacing::Constant => format!("open loop, {rate} ops/s"),
        Pacing::Poisson => format!("open loop, {rate} ops/s Poisson"),
    };
    with_capacity(load, workload)
}

fn with_capacity(load: String, workload: &WorkloadSpec) -> String {
    match &workload.load {
        Some(share) => format!("{load} ({:.0} % of capacity)", share.percent),
        None => load,
    }
}

/// Describes a load for a reader who does not know the terms, as in `200 puts a second`.
pub(super) fn describe_plainly(workload: &WorkloadSpec, noun: &str) -> String {
    let rate = round_rate(rate_per_s(workload).unwrap_or(0.0));
    let load = match (workload.pacing, workload.concurrency) {
        (_, 0) => "unknown load".to_owned(),
        (Pacing::Closed, 1) => format!("1 client sends one {noun} after another"),
        (Pacing::Closed, clients) => format!("{clients} clients each send one {noun} after another"),
        (Pacing::Even, _) => format!("up to {rate} {noun}s a second"),
        (Pacing::Constant, _) => format!("{rate} {noun}s a second"),
        (Pacing::Poisson, _) => format!("{rate} {noun}s a second at random times"),
    };
    with_capacity(load, workload)
}

/// Describes the leases, the lock and the watchers of a workload.
pub(super) fn describe_other_clients(workload: &WorkloadSpec) -> Vec<String> {
    let mut phrases = Vec::new();
    if let Some(leases) = &workload.leases {
        phrases.push(format!("{}, spread over the members", counted(leases.count, "lease")));
        phrases.push(format!("lease TTL {} s", leases.ttl_s));
        phrases.push(format!("renewed every {}", numbers::value(Unit::Ms, leases.renew_ms as f64)));
    }
    if let Some(lock) = &workload.lock {
        phrases.push(format!("{} for a lock", counted(lock.candidates, "candidate")));
        phrases.push(format!("lock TTL {} s", lock.ttl_s));
    }
    if workload.watchers > 0 {
        phrases.push(format!("{}, spread over the members", counted(workload.watchers, "watcher")));
    }
    phrases
}

fn rate_per_s(workload: &WorkloadSpec) -> Option<f64> {
    if workload.pacing == Pacing::Even {
        return Some(workload.operations? as f64 * 1e3 / workload.duration_ms? as f64);
    }
    workload.rate_per_s
}

fn round_rate(per_s: f64) -> f64 {
    let scale = if per_s < 1.0 { 1e4 } else { 10.0 };
    (per_s * scale).round() / scale
}

/// Returns the number that the user chose: the share of the capacity, the rate, or the number of clients.
fn intensity(workload: &WorkloadSpec) -> f64 {
    let share = workload.load.as_ref().map(|load| load.percent);
    share.or(rate_per_s(workload)).unwrap_or(workload.concurrency.into())
}

fn is_same(a: &WorkloadSpec, b: &WorkloadSpec) -> bool {
    a.pacing == b.pacing && a.load.is_some() == b.load.is_some() && intensity(a) == intensity(b)
}

/// Whether a label such as `rate200` shows the load, as in a sweep that varies it.
fn is_in_label(run: &Manifest) -> bool {
    let mut numbers = run.spec.label.as_str().split(|c: char| !c.is_ascii_digit() && c != '.');
    run.sweep.is_some() && numbers.any(|number| number.parse() == Ok(intensity(&run.spec.workload)))
}

/// Says which runs have which load, unless all have the same one or their labels tell.
pub fn describe_differences<'a>(runs: impl IntoIterator<Item = &'a Manifest>) -> Option<String> {
    let mut runs: Vec<&Manifest> = runs.into_iter().collect();
    runs.retain(|run| run.sweep.as_ref().is_none_or(|place| place.role != Role::Capacity));
    let pacing = runs.first()?.spec.workload.pacing;
    let are_labelled = runs.iter().all(|run| run.spec.workload.pacing == pacing && is_in_label(run));
    runs.sort_by_key(|run| (run.spec.fault.is_none(), &run.spec.label));
    let loads = group(runs, |a, b| is_same(&a.spec.workload, &b.spec.workload));
    if loads.len() == 1 || are_labelled {
        return None;
    }
    let clauses = loads.iter().map(|runs| {
        let mut labels: Vec<&str> = runs.iter().map(|run| run.spec.label.as_str()).collect();
        labels.dedup();
        format!("{} in {}", describe(&runs[0].spec.workload), enumerate(&labels, 2))
    });
    Some(format!("the runs have different loads: {}", clauses.collect::<Vec<_>>().join("; ")))
}

/// Names the standing conditions, as in `rtt 20ms`. Which member leads matters only if the members have other conditions.
pub fn describe_conditions(conditions: &Conditions) -> Option<String> {
    conditions.options().iter().any(|(name, _)| *name != "leader").then(|| conditions.to_string())
}
