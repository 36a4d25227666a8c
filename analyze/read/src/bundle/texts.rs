//! Writes `README.txt` and `environment.json`.

use std::collections::BTreeMap;

use chrono::{DateTime, SecondsFormat};
use run_folder::{Manifest, Status};
use serde_json::{Value, json};

use super::{Parts, Reason};

/// Returns `README.txt`, for readers who do not know Laggard.
pub(super) fn readme(parts: &Parts, manifests: &[Manifest]) -> Vec<u8> {
    let Parts { runs, decisions, .. } = parts;
    let mut text: String = decisions.title.iter().chain(&decisions.note).map(|line| format!("{line}\n\n")).collect();
    text.push_str(
        "This is a Laggard bundle: recordings of experiments with slow etcd members.

It is a tar archive compressed with zstd. To open it without Laggard:

    zstd -d < FILE | tar x
    cd laggard-bundle
    sha256sum -c SHA256SUMS

Laggard reads it directly. Pass the file instead of a folder:

    analyze list --dir FILE
    analyze delta --dir FILE

Or unpack it and run analyze in laggard-bundle/, without --dir.

  bundle.json          the runs, why each is included, what was left out, every file with its SHA-256
  SHA256SUMS           the same checksums; they detect damage, but do not prove authorship
  environment.json     hosts, clusters and versions, collected from the manifests
  report.html          the report, if included
  etcd_bench_results/  the recordings: one folder <UTC TIME>_<LABEL> per run, containing
    manifest.json        the run's configuration, cluster, leaders, host, clock
    operations.parquet   one row per scheduled operation; times in ns after the warm-up
    faults.parquet       the injected faults, with their times, commands and evidence
    samples.parquet      status and metrics sampled from the members
    app.parquet          the application's requests and events, if one was run
    final_state.parquet  the state of the keys at the end of the run, if known
    latency.log, summary.txt, metadata.txt, throughput.csv, anomaly.log   derived, for the older scripts
    sweeps/*.json        the planned runs of each sweep
    study.toml           the author's notes, and what was excluded or not chosen, if anything

Any program that supports Apache Parquet can read the tables.

Runs:
",
    );
    for ((run, reason), manifest) in runs.iter().zip(manifests) {
        let status = match manifest.status {
            Status::Finished => "",
            Status::Failed { .. } => "  (failed)",
            Status::Running => "  (unfinished; only its manifest)",
        };
        let reason = match reason {
            Reason::Selected => "",
            Reason::Compared => "  (included for comparison)",
        };
        text += &format!("  {}{status}{reason}\n", run.name());
    }
    for (heading, texts) in [("Excluded", &decisions.exclude), ("Notes", &decisions.notes)] {
        if !texts.is_empty() {
            text += &format!("\n{heading}:\n");
            text.extend(texts.iter().map(|(key, remark)| format!("  {key}: {remark}\n")));
        }
    }
    text.into_bytes()
}

/// Returns the distinct machines, clusters and versions of all runs, each with its number of runs.
pub(super) fn environment(manifests: &[Manifest]) -> Vec<u8> {
    let mut hosts = Groups::default();
    let mut clusters = Groups::default();
    let mut tools = Groups::default();
    for Manifest { host, cluster, spec, tool_version, tool_commit, format_version, .. } in manifests {
        hosts.add(json!({
            "kernel": host.kernel, "cpu": host.cpu, "cores": host.cores, "memory_bytes": host.memory_bytes,
            "architecture": (!host.architecture.is_empty()).then_some(&host.architecture),
        }));
        clusters.add(json!({
            "backend": cluster.backend, "nodes": spec.cluster.nodes, "etcd_version": cluster.etcd_version,
            "data_file_system": cluster.data_file_system, "image": cluster.image, "engine": cluster.engine,
        }));
        tools
            .add(json!({ "tool_version": tool_version, "tool_commit": tool_commit, "format_version": format_version }));
    }
    let worst = |of: fn(&Manifest) -> f64| manifests.iter().map(of).reduce(f64::max);
    let time = |unix_ns: Option<i64>| {
        unix_ns.map(|ns| DateTime::from_timestamp_nanos(ns).to_rfc3339_opts(SecondsFormat::Millis, true))
    };
    let known = |unix_ns: &i64| *unix_ns > 0;
    let environment = json!({
        "runs": manifests.len(),
        "first_started": time(manifests.iter().map(|run| run.clock.origin_unix_ns).filter(known).min()),
        "last_ended": time(manifests.iter().map(|run| run.clock.ended_unix_ns).filter(known).max()),
        "load_average_max": worst(|run| run.host.load_average[0].max(run.host.load_average[1])),
        "steal_percent_max": worst(|run| run.host.steal_percent),
        "hosts": hosts.into_json(),
        "clusters": clusters.into_json(),
        "recorders": tools.into_json(),
    });
    (serde_json::to_string_pretty(&environment).expect("all keys are strings") + "\n").into_bytes()
}

/// Distinct values, each with its number of runs.
#[derive(Default)]
struct Groups(BTreeMap<String, (Value, u64)>);

impl Groups {
    fn add(&mut self, value: Value) {
        self.0.entry(value.to_string()).or_insert((value, 0)).1 += 1;
    }

    fn into_json(self) -> Value {
        let counted = |(mut value, runs): (Value, u64)| {
            value["runs"] = runs.into();
            value
        };
        self.0.into_values().map(counted).collect()
    }
}
