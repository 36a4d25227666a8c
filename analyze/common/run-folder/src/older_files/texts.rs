//! Writes `summary.txt` and `metadata.txt`.

use std::fmt::Write;
use std::fs;

use super::logs::Seconds;
use super::quantiles::Quantiles;
use super::whole_millis;
use crate::operation::lower_bound_ms;
use crate::{Error, Manifest, Result, RunFolder};

/// Percentiles in the summary.
pub(super) const PERCENTILES: [u64; 3] = [50, 95, 99];

/// Numbers in both files.
struct Totals {
    /// The quantiles of [`PERCENTILES`] and the maximum, in nanoseconds; absent without operations.
    latencies: Vec<(String, Option<u64>)>,
    acknowledged: u64,
    failed: u64,
    elapsed_ns: u64,
    ops_per_s: f64,
}

pub(super) fn write(folder: &RunFolder, manifest: &Manifest, quantiles: &Quantiles, seconds: &Seconds) -> Result<()> {
    let workload_ns = manifest.clock.workload_end_ns;
    let elapsed_ns = workload_ns.max(seconds.last_end_ns).max(0) as u64;
    let bound_ms = lower_bound_ms(quantiles.max().map(u64::cast_signed), manifest.spec.workload.deadline_ms as f64);
    let failed_ns = if seconds.failed > 0 { bound_ms.map(|ms| (ms * 1e6).round() as u64) } else { None };
    let percentiles = PERCENTILES.map(|percentile| (format!("p{percentile}"), quantiles.get(percentile).or(failed_ns)));
    let totals = Totals {
        latencies: percentiles.into_iter().chain([("max".to_owned(), failed_ns.or(quantiles.max()))]).collect(),
        acknowledged: quantiles.count(),
        failed: seconds.failed,
        elapsed_ns,
        ops_per_s: if workload_ns > 0 { seconds.responses as f64 * 1e9 / workload_ns as f64 } else { 0.0 },
    };
    let write = |path, text: String| fs::write(&path, text).map_err(Error::io(&path, "cannot write"));
    write(folder.summary_txt(), summary(&totals))?;
    write(folder.metadata_txt(), metadata(folder, manifest, &totals))
}

fn summary(totals: &Totals) -> String {
    let millis = |ns: Option<u64>| ns.map_or("none".to_owned(), super::millis);
    let mut text = String::new();
    for (name, ns) in &totals.latencies {
        line(&mut text, &format!("{name}_ms"), millis(*ns));
    }
    line(&mut text, "total_ops", totals.acknowledged);
    line(&mut text, "failed_ops", totals.failed);
    line(&mut text, "elapsed_ms", millis(Some(totals.elapsed_ns)));
    line(&mut text, "throughput_ops_per_s", format!("{:.3}", totals.ops_per_s));

    // The scripts' lines: one script wrote "Total ops" and the other "Total puts".
    let names = ["Latency median (p50)", "Latency 95th percentile", "Latency 99th percentile", "Latency max"];
    let latencies = names.iter().zip(&totals.latencies);
    let latencies = latencies.filter_map(|(name, (_, ns))| Some((*name, format!("{} ms", whole_millis((*ns)?)))));
    let (elapsed_ms, ops_per_s) = (whole_millis(totals.elapsed_ns), totals.ops_per_s.round());
    let others = [
        ("Total ops", totals.acknowledged.to_string()),
        ("Total puts", totals.acknowledged.to_string()),
        ("Elapsed ms", elapsed_ms.to_string()),
        ("Elapsed (ms)", elapsed_ms.to_string()),
        ("Throughput", format!("{ops_per_s} ops/sec")),
        ("Avg throughput (ops/sec)", ops_per_s.to_string()),
    ];
    for (name, value) in latencies.chain(others) {
        writeln!(text, "{name:<27}: {value}").expect("writing to a string cannot fail");
    }
    if totals.failed > 0 {
        let Totals { failed, acknowledged, .. } = totals;
        let due = failed + acknowledged;
        line(
            &mut text,
            "warning",
            format!("{failed} of {due} requests failed, and count as the slowest in the percentiles"),
        );
    }
    text
}

fn metadata(folder: &RunFolder, manifest: &Manifest, totals: &Totals) -> String {
    let spec = &manifest.spec;
    let name = |index: Option<usize>| index.map_or("none", |index| manifest.member_name(index)).to_owned();
    let endpoints: Vec<_> = manifest.cluster.members.iter().map(|member| member.client_url.as_str()).collect();
    let targets: Vec<_> = manifest.fault_targets.iter().map(|&index| manifest.member_name(index)).collect();
    // For a recorded run, the members that were hit are written beside the fault. For an imported one, at most the
    // target's name is known.
    let asked = spec.fault.as_ref().filter(|_| manifest.imported.is_some()).map(|fault| fault.target.to_string());
    let target = if targets.is_empty() { asked.unwrap_or_else(|| "none".to_owned()) } else { targets.join(",") };
    let leader = manifest.leaders.injection.or(manifest.leaders.start);
    let follower =
        if leader.is_some_and(|leader| manifest.fault_targets.contains(&leader)) { "none" } else { target.as_str() };
    // Plain seconds, as the older scripts took them.
    let seconds = |ms: Option<u64>| ms.map_or("none".to_owned(), |ms| (ms as f64 / 1000.0).to_string());
    let fault = spec.fault.as_ref();
    let mode = match fault {
        _ if !manifest.knows("spec.fault") => "unknown",
        Some(fault) => fault.effect.kind(),
        None => "none",
    };
    // The scripts record a baseline as a delay of 0ms at second 0.
    let inject_at = seconds(Some(fault.map_or(0, |fault| fault.at_ms)));
    let duration = seconds(spec.workload.duration_ms);
    let concurrency = spec.workload.concurrency.to_string();
    let value = match fault {
        Some(fault) => fault.effect.describe_strength().unwrap_or_else(|| "none".to_owned()),
        None => "0ms".to_owned(),
    };
    let client_at = spec.workload.client_at.to_string();
    let ended = chrono::DateTime::from_timestamp_nanos(manifest.clock.ended_unix_ns);
    let lines = [
        ("run", "", folder.name()),
        ("label", "", spec.label.to_string()),
        ("mode", "", mode.to_owned()),
        ("command", "", manifest.command.clone()),
        ("status", "", manifest.status.to_string().replace(['\n', '\r'], " ")),
        ("endpoints", "cluster.members", endpoints.join(",")),
        ("leader", "leaders", name(leader)),
        ("target", "spec.fault.target", target.clone()),
        ("fault", "spec.fault", spec.faults_in_words().unwrap_or_else(|| "none".to_owned())),
        ("inject_at", "spec.fault.at_ms", inject_at.clone()),
        ("inject_for", "spec.fault.for_ms", seconds(fault.and_then(|fault| fault.for_ms))),
        ("duration", "spec.workload.duration_ms", duration.clone()),
        ("warm_up", "spec.workload.warm_up_ms", seconds(Some(spec.workload.warm_up_ms))),
        ("concurrency", "spec.workload.concurrency", concurrency.clone()),
        ("nodes", "spec.cluster.nodes", spec.cluster.nodes.to_string()),
        ("etcd_version", "cluster.etcd_version", manifest.cluster.etcd_version.clone()),
        ("seed", "spec.seed", spec.seed.to_string()),
        ("started_unix_ns", "clock.origin_unix_ns", manifest.clock.origin_unix_ns.to_string()),
        ("ended_unix_ns", "clock.ended_unix_ns", manifest.clock.ended_unix_ns.to_string()),
        // The other keys of the scripts.
        ("timestamp", "clock.ended_unix_ns", ended.to_rfc3339_opts(chrono::SecondsFormat::Secs, false)),
        ("fault_value", "spec.fault", value.clone()),
        ("delay", "spec.fault", value),
        ("duration_s", "spec.workload.duration_ms", duration),
        ("inject_at_s", "spec.fault.at_ms", inject_at),
        ("follower", "spec.fault.target", follower.to_owned()),
        ("bench_node", "spec.workload.client_at", client_at.clone()),
        ("benchmark_node", "spec.workload.client_at", client_at),
        ("parallelism", "spec.workload.concurrency", concurrency),
        ("total_ops", "", totals.acknowledged.to_string()),
        ("elapsed_ms", "", whole_millis(totals.elapsed_ns).to_string()),
        ("throughput_ops_per_sec", "", totals.ops_per_s.round().to_string()),
    ];
    let mut text = String::new();
    for (key, _, value) in lines.into_iter().filter(|(_, field, _)| manifest.knows(field)) {
        line(&mut text, key, value);
    }
    for (name, ns) in &totals.latencies {
        let name = if name == "max" { "pmax" } else { name };
        let ms = ns.map_or("none".to_owned(), |ns| whole_millis(ns).to_string());
        line(&mut text, &format!("{name}_ms"), &ms);
        line(&mut text, name, ms);
    }
    text
}

fn line(text: &mut String, key: &str, value: impl std::fmt::Display) {
    writeln!(text, "{key}={value}").expect("writing to a string cannot fail");
}
