//! Section: the setup in words, from the manifests.

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::runs;
use analyze_read::Result;
use analyze_read::numbers::{counted, grouped};
use analyze_tables::text::workload;
use chrono::{DateTime, SecondsFormat};
use findings::text::{fault, interference};
use maud::{Html, html};
use run_folder::spec::{Backend, FaultSpec, KeyDistribution, Loopback, WorkloadSpec};
use run_folder::{Manifest, SweepManifest, shared_folder};

use crate::report::Part;
use crate::report::writer::Writer;

pub(super) fn section(part: &Part, _: &Writer<'_>) -> Result<Option<Html>> {
    Ok(Some(html! {
        dl .facts {
            @if let Some(plan) = &part.plan { (sweep(part, plan)) }
            (recorded(part))
            (cluster(part))
            (fact("Host", &values(part, |run| known(run, "host", || machine(run)))))
            (conditions(part))
            (fact("Workload", &values(part, |run| workload::describe([&run.listed.manifest]))))
            (fact("Keys and values", &values(part, |run| known(run, "spec.workload.keys", || keys(&run.listed.manifest.spec.workload)))))
            (fact("Duration", &values(part, |run| known(run, "spec.workload.deadline_ms", || length(&run.listed.manifest.spec.workload)))))
            (fact("Faults", &faults(part)))
            (fact("Fault injection", &mechanisms(part)))
            (fact("Recorded by", &values(part, recorder)))
        }
        @if let Some(plan) = &part.plan { @if !plan.plan.is_empty() {
            details { summary { "Sweep plan" } pre { (plan.resolved_plan()) } }
        } }
        details { summary { "etcd command line" } pre { (flags(part)) } }
    }))
}

fn fact(name: &str, values: &[String]) -> Html {
    html! { @if !values.is_empty() { div {
        dt { (name) }
        @for value in values { dd { (value) } }
    } } }
}

/// What a fact was: one text when all runs agree, else each with the number of runs that have it.
fn values(part: &Part, of: impl Fn(&RunAnalysis) -> String) -> Vec<String> {
    let found = distinct(part.runs().map(of));
    match found.len() {
        1 => found.into_iter().map(|(text, _)| text).collect(),
        _ => found.into_iter().map(|(text, count)| format!("{text} ({})", counted(count, "run"))).collect(),
    }
}

/// A text from a field of the manifest, where that is known: of runs that were imported it may not be.
fn known(run: &RunAnalysis, field: &str, text: impl FnOnce() -> String) -> String {
    if run.listed.manifest.knows(field) { text() } else { "unknown".to_owned() }
}

fn recorder(run: &RunAnalysis) -> String {
    match run.listed.manifest.imported {
        Some(_) => "the older scripts (imported)".to_owned(),
        None => format!("recorder {}", run.listed.manifest.describe_tool()),
    }
}

fn sweep(part: &Part, plan: &SweepManifest) -> Html {
    let finished = match plan.parts {
        // The manifest of a sweep in parts does not know.
        Some(_) => part.runs().count(),
        None => plan.runs.iter().filter(|run| run.finished().is_some()).count(),
    };
    let asked = plan.definition.as_ref().map(|definition| definition.changes.arguments()).unwrap_or_default();
    let mut words = vec![
        format!("{} (plan {})", plan.id, plan.name),
        format!(
            "{finished} of {} finished, shuffled with seed {}; {} of each experiment",
            counted(plan.runs.len(), "planned run"),
            plan.seed,
            counted(plan.repeat, "repeat")
        ),
    ];
    if let Some(left_out) = &plan.left_out {
        words.push(format!(
            "{} more could not be recorded on that machine",
            counted(left_out.labels.len(), "experiment")
        ));
    }
    if finished != part.runs().count() {
        words.push(format!("{} of them shown here", part.runs().count()));
    }
    if !asked.is_empty() {
        words.push(format!("options that override the plan: {}", asked.join(" ")));
    }
    fact("Sweep", &words)
}

fn recorded(part: &Part) -> Html {
    let started = part.runs().map(|run| run.listed.manifest.clock.origin_unix_ns).filter(|&ns| ns > 0).min();
    let ended = part.runs().map(|run| run.listed.manifest.clock.ended_unix_ns).max().unwrap_or(0);
    let times = started.map(|started| format!("{} to {}", time(started), time(ended)));
    fact("Recorded", &times.into_iter().collect::<Vec<_>>())
}

fn cluster(part: &Part) -> Html {
    let words = |run: &RunAnalysis| {
        let cluster = &run.listed.manifest.cluster;
        let members: Vec<&str> = cluster.members.iter().map(|member| member.name.as_str()).collect();
        let spec = &run.listed.manifest.spec.cluster;
        let how = match spec.backend {
            Backend::Sandbox => match spec.loopback {
                None => "processes in separate network namespaces (sandbox)",
                Some(Loopback::Direct) => "processes on loopback ports (sandbox)",
                Some(Loopback::Relay) => "processes on loopback ports, connected through a TCP relay (sandbox)",
            },
            Backend::Docker => "containers",
            Backend::Endpoints => "an external cluster",
            Backend::Hosts => "processes on remote hosts",
        };
        let kept = match (cluster.adopted, cluster.earlier_runs) {
            (true, _) => ", already running",
            (false, 0) => ", a fresh cluster for each run",
            (false, _) => ", shared by several runs",
        };
        let image = cluster.image.as_ref().map_or(String::new(), |image| format!("; image {image}"));
        let engine = cluster.engine.as_ref().map_or(String::new(), |engine| format!("; engine {engine}"));
        let noun = if cluster.unsampled_voters() > 0 { "endpoint" } else { "member" };
        let conditions = &run.listed.manifest.spec.cluster.conditions;
        let conditions = if conditions.is_empty() { String::new() } else { format!("; with {conditions}") };
        format!("{} ({}): {how}{kept}{image}{engine}{conditions}", counted(members.len(), noun), members.join(", "))
    };
    html! {
        (fact("Cluster", &values(part, |run| known(run, "cluster.members", || words(run)))))
        (fact("etcd", &values(part, |run| {
            known(run, "cluster.etcd_version", || format!("version {}", run.listed.manifest.cluster.etcd_version))
        })))
        (fact("TCP congestion control", &values(part, |run| {
            run.listed.manifest.congestion_control().unwrap_or_else(|| "unknown".to_owned())
        })))
        (fact("Data file system", &values(part, |run| {
            match run.listed.manifest.cluster.data_file_system_name() {
                "" => "unknown".to_owned(),
                name @ ("tmpfs" | "volatile overlay") => format!("{name} (fsync does nothing, so no disk latency)"),
                name if shared_folder::is_name(name) => format!("{name} (a shared folder, which slows every write)"),
                other => other.to_owned(),
            }
        })))
    }
}

fn machine(run: &RunAnalysis) -> String {
    let host = &run.listed.manifest.host;
    let memory_gib = host.memory_bytes as f64 / f64::from(1 << 30);
    let cpu = if host.cpu.is_empty() { "unknown processor" } else { &host.cpu };
    let architecture = if host.architecture.is_empty() { String::new() } else { format!(" ({})", host.architecture) };
    format!("{cpu}{architecture}, {}, {memory_gib:.1} GiB of memory, Linux {}", counted(host.cores, "CPU"), host.kernel)
}

/// How quiet the machine was, and how well the recorder kept up.
fn conditions(part: &Part) -> Html {
    let known = || part.runs().map(|run| &run.listed.manifest).filter(|manifest| manifest.knows("host"));
    let hosts = || known().map(|manifest| &manifest.host);
    let generators = || part.runs().filter_map(|run| run.listed.manifest.generator.as_ref());
    let mut words = Vec::new();
    words.extend(range(hosts().flat_map(|host| host.load_average), "load average (1 minute)"));
    words.extend(range(hosts().map(|host| host.steal_percent), "% CPU steal"));
    words.extend(range(
        generators().map(|generator| generator.own_lag_p99_us.unwrap_or(generator.lag_p99_us) / 1e3),
        "ms delay in sending requests (p99)",
    ));
    words.extend(range(generators().filter_map(|generator| generator.busy_percent), "% recorder thread utilization"));
    let saturated = generators().filter(|generator| generator.client_saturated.is_some()).count();
    let is_measured = generators().filter(|generator| generator.busy_percent.is_some()).count() == part.runs().count();
    words.extend((is_measured || saturated > 0).then(|| match saturated {
        0 => "no sign of a saturated load generator".to_owned(),
        _ => format!("the load generator was saturated in {}", counted(saturated, "run")),
    }));
    words.push(other_load(&Vec::from_iter(part.runs().map(|run| &run.listed.manifest))));
    fact("Host load", &words)
}

/// Says whether other programs disturbed the runs, as far as that was measured.
fn other_load(runs: &[&Manifest]) -> String {
    let measured: Vec<_> = runs.iter().filter_map(|run| run.interference.as_ref()).collect();
    interference::describe_runs(runs, "run").unwrap_or_else(|| match runs.len() - measured.len() {
        0 if measured.iter().all(|run| run.is_disk_measured) => "no disturbance by other programs was found".to_owned(),
        0 => {
            "no disturbance of the CPUs was found; other use of the disk was not measured, because the file system or the \
              members' user does not allow it"
                .to_owned()
        }
        unmeasured => format!(
            "the load of other programs was not measured in {}; older and imported runs lack it, as do those on other \
             machines or without sampling",
            counted(unmeasured, "run")
        ),
    })
}

fn keys(workload: &WorkloadSpec) -> String {
    let how = match workload.key_distribution {
        KeyDistribution::Uniform => "uniformly distributed",
        KeyDistribution::Sequential => "used in sequence",
        KeyDistribution::Zipfian => "Zipf-distributed (0.99)",
    };
    let filled = if workload.filled { ", written before the warm-up" } else { "" };
    format!(
        "{} of {} bytes, {how}{filled}; values of {} bytes",
        counted(workload.keys, "key"),
        workload.key_bytes,
        grouped(workload.value_bytes.into())
    )
}

fn length(workload: &WorkloadSpec) -> String {
    let mut words = Vec::new();
    words.extend(workload.duration_ms.map(duration));
    words.extend(workload.operations.map(|operations| counted(operations, "operation")));
    format!(
        "{} after a warm-up of {}; operations time out {} after their scheduled start",
        words.join(", "),
        duration(workload.warm_up_ms),
        duration(workload.deadline_ms)
    )
}

/// Describes the different faults of the runs.
fn faults(part: &Part) -> Vec<String> {
    let mut lines = Vec::new();
    for run in part.runs().filter(|run| run.factors.fault.is_some()) {
        let manifest = &run.listed.manifest;
        let planned = manifest
            .spec
            .faults()
            .map(|spec| format!("{}, {}", fault::describe(spec, manifest, None), planned_window(spec)));
        let line = if manifest.imported.is_some() {
            runs::fault_in_words(&run.listed)
        } else {
            Vec::from_iter(planned).join("; with ")
        };
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    if lines.is_empty() { vec!["none".to_owned()] } else { lines }
}

fn planned_window(fault: &FaultSpec) -> String {
    match (fault.at_ms, fault.for_ms) {
        (at_ms, None) if fault.effect.is_maintenance() => format!("at {}", duration(at_ms)),
        (0, None) => "for the whole run".to_owned(),
        (at_ms, None) => format!("from {} to the end", duration(at_ms)),
        (at_ms, Some(for_ms)) => format!("from {} to {}", duration(at_ms), duration(at_ms + for_ms)),
    }
}

fn mechanisms(part: &Part) -> Vec<String> {
    let used: BTreeSet<&str> =
        part.runs().flat_map(|run| &run.listed.faults).map(|fault| fault.mechanism.as_str()).collect();
    let words = |mechanism: &str| match mechanism {
        "queue" => "packets are delayed or dropped in user space (iptables NFQUEUE)".to_owned(),
        "relay" => {
            "a TCP relay delays the streams; TCP itself sees no delay, so the p99 and large transfers can be too fast"
                .to_owned()
        }
        "netem" => "the kernel's netem".to_owned(),
        other => other.to_owned(),
    };
    used.into_iter().map(words).collect()
}

/// The first member's flags, those of all runs; of the others only their names.
fn flags(part: &Part) -> String {
    let of_run = |manifest: &Manifest| manifest.cluster.flags.clone();
    let Some(first) = part.runs().next().map(|run| of_run(&run.listed.manifest)) else { return String::new() };
    let is_shared = |flag: &String| part.runs().all(|run| run.listed.manifest.cluster.flags.contains(flag));
    let (shared, differing): (Vec<String>, Vec<String>) = first.into_iter().partition(is_shared);
    let mut text = format!("etcd {}", shared.join(" \\\n     "));
    let names: Vec<&str> = differing.iter().map(|flag| flag.split('=').next().unwrap_or(flag)).collect();
    if !names.is_empty() {
        text += &format!("\n\n(flags that vary between runs: {})", names.join(", "));
    }
    text
}

/// A wall-clock time in UTC, to the second; a dash for none.
pub(super) fn time(unix_ns: i64) -> String {
    match unix_ns {
        ..=0 => "-".to_owned(),
        _ => DateTime::from_timestamp_nanos(unix_ns).to_rfc3339_opts(SecondsFormat::Secs, true),
    }
}

fn duration(ms: u64) -> String {
    terminal_text::exact_duration(ms * 1000)
}

/// Different texts with the number of runs that have each, the most frequent first.
fn distinct(texts: impl Iterator<Item = String>) -> Vec<(String, usize)> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    texts.for_each(|text| *counts.entry(text).or_default() += 1);
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    counts
}

/// The smallest and the largest of numbers, as in `0.2 to 0.4 %`.
fn range(numbers: impl Iterator<Item = f64>, unit: &str) -> Option<String> {
    let (mut least, mut most) = (f64::MAX, f64::MIN);
    for number in numbers.filter(|number| number.is_finite()) {
        (least, most) = (least.min(number), most.max(number));
    }
    let shown = |number: f64| match number.abs() {
        size if size >= 100.0 => format!("{number:.0}"),
        size if size >= 10.0 => format!("{number:.1}"),
        _ => format!("{number:.2}"),
    };
    let range = match (shown(least), shown(most)) {
        (least, most) if least == most => least,
        (least, most) => format!("{least} to {most}"),
    };
    (least <= most).then(|| format!("{range} {unit}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_short() {
        assert_eq!([250, 3000, 1250].map(duration), ["250 ms", "3 s", "1.25 s"]);
        assert_eq!([time(0), time(1_795_342_926_530_202_422)], ["-", "2026-11-22T10:22:06Z"]);
        assert_eq!(range([0.2, 0.4].into_iter(), "%").as_deref(), Some("0.20 to 0.40 %"));
        assert_eq!(range([3.0].into_iter(), "ms").as_deref(), Some("3.00 ms"));
        assert_eq!(range(std::iter::empty(), "%"), None);
        assert_eq!(distinct(["b", "a", "b"].map(str::to_owned).into_iter())[0], ("b".to_owned(), 2));
    }
}
