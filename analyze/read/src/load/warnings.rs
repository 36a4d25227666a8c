//! The warnings that follow from the recordings themselves, whichever command reads them.

use findings::HeldBack;
use findings::design::group;
use findings::text::fault::idle_caveat;
use findings::text::{enumerate, interference, load};
use run_folder::Manifest;

use super::{Listed, imported, parts};
use crate::numbers::counted;
use crate::{Message, Topic};

const IMPORTED: &str = "imported runs lack queueing time and exact fault times";

/// Returns what a reader of any number from these runs must know.
pub fn about_runs<'a>(runs: impl IntoIterator<Item = &'a Listed>) -> Vec<Message> {
    let runs = Vec::from_iter(runs);
    let different_loads = load::describe_differences(runs.iter().map(|run| &run.manifest))
        .map(|text| warning("the runs have different loads", text));
    about_each_run(runs.iter().copied()).into_iter().chain(different_machines(&runs)).chain(different_loads).collect()
}

/// Returns what their references add to the warnings about the selected runs.
pub fn about_references(references: &[&Listed], selected: &[&Listed]) -> Vec<Message> {
    let mut warnings = about_each_run(references.iter().copied());
    if selected.iter().any(|run| run.manifest.imported.is_some()) {
        warnings.retain(|warning| warning.summary != Some(IMPORTED));
    }
    if different_machines(selected).is_none() {
        warnings.extend(different_machines(&[selected, references].concat()));
    }
    warnings
}

/// Warns if the machine's speed may have drifted between a run and its baselines.
pub fn distant_baselines<'a>(run: &Listed, baselines: impl Iterator<Item = &'a Listed>) -> Option<Message> {
    let baselines: Vec<_> = baselines.map(|baseline| &baseline.manifest).collect();
    let text = interference::distant_baselines(&run.manifest, &baselines)?;
    Some(Message::warning(Topic::Baselines, "the baselines were recorded at another time", text))
}

/// As [`about_runs`], without comparing their machines and loads.
fn about_each_run<'a>(runs: impl IntoIterator<Item = &'a Listed>) -> Vec<Message> {
    let mut runs = Vec::from_iter(runs);
    runs.sort_by_key(|run| &run.run);
    let warnings = [
        (
            "the load generator was saturated, which may distort results",
            describe_distortion(&runs, |run| run.manifest.generator.as_ref()?.client_saturated.clone()),
        ),
        (
            "other load on the machine may distort results",
            describe_distortion(&runs, |run| interference::describe(&run.manifest)),
        ),
        (
            "the client held requests back, which may distort results",
            describe_distortion(&runs, |run| run.held_back.as_ref().map(HeldBack::to_string)),
        ),
        (
            "a log's times may be starts, which may distort results",
            describe_distortion(&runs, |run| run.manifest.may_be_starts().map(str::to_owned)),
        ),
        (IMPORTED, imported::note(runs.iter().copied())),
        ("a log's coarse clock hides short gaps and recoveries", imported::describe_coarse_clocks(&runs)),
        (
            "failed requests were not fully measured",
            describe_unmeasured(&runs, "failed requests", Manifest::has_all_failures),
        ),
        (
            "the times of requests were not fully measured",
            describe_unmeasured(&runs, "the times of requests", |manifest| manifest.knows("operations.end_ns")),
        ),
        ("elections were not measured in some runs", describe_unsampled(&runs)),
        ("totals can hide the pinned clients of a slow member; see the verdict", describe_pinned(&runs)),
    ];
    let warnings = warnings.into_iter().filter_map(|(summary, text)| Some(warning(summary, text?)));
    let idle_faults = runs.iter().filter_map(|run| {
        Some(warning("a fault had no confirmed effect", format!("{}: {}", run.run, idle_caveat(&run.faults)?)))
    });
    let other_clusters = parts::other_etcds(runs.iter().copied())
        .into_iter()
        .map(|text| warning("parts of a sweep were recorded on different clusters", text));
    warnings.chain(idle_faults).chain(other_clusters).collect()
}

fn warning(summary: &'static str, text: String) -> Message {
    Message::warning(Topic::Recordings, summary, text)
}

/// Describes the first run that has a cause of distortion, and names the others.
fn describe_distortion(runs: &[&Listed], cause: fn(&Listed) -> Option<String>) -> Option<String> {
    let mut distorted = runs.iter().filter_map(|run| Some((&run.run, cause(run)?)));
    let (run, cause) = distorted.next()?;
    let others = Vec::from_iter(distorted.map(|(run, _)| run));
    let others = if others.is_empty() { String::new() } else { format!(" (also affected: {})", enumerate(&others, 2)) };
    Some(format!("results may be distorted in {run}: {cause}{others}"))
}

/// Names the imported runs whose files lack something that tables have numbers for.
fn describe_unmeasured(runs: &[&Listed], what: &str, is_measured: fn(&Manifest) -> bool) -> Option<String> {
    let names = Vec::from_iter(runs.iter().filter(|run| !is_measured(&run.manifest)).map(|run| &run.run));
    (!names.is_empty()).then(|| format!("{what} were not measured, or only in part, in {}", enumerate(&names, 3)))
}

fn describe_unsampled(runs: &[&Listed]) -> Option<String> {
    let count = runs.iter().filter(|run| run.manifest.spec.workload.sample_interval().is_none()).count();
    let consequence = "elections, disks and logs were not measured, even if a column shows 0";
    (count > 0).then(|| format!("metrics collection was off in {}: {consequence}", counted(count, "run")))
}

fn describe_pinned(runs: &[&Listed]) -> Option<String> {
    let mut specs = runs.iter().map(|run| &run.manifest.spec);
    specs
        .any(|spec| spec.workload.is_pinned_closed_loop() && spec.fault.is_some())
        .then(|| load::PINNED_NOTE.to_owned())
}

fn different_machines(runs: &[&Listed]) -> Option<Message> {
    let hosts = runs.iter().filter(|run| run.manifest.imported.is_none()).map(|run| &run.manifest.host);
    let machines = group(
        hosts.map(|host| format!("{}, kernel {}, {}", host.cpu, host.kernel, counted(host.cores, "core"))),
        String::eq,
    );
    let counts = Vec::from_iter(machines.iter().map(|runs| format!("{} in {}", runs[0], counted(runs.len(), "run"))));
    (counts.len() > 1).then(|| {
        let summary = "the runs were recorded on different machines";
        warning(
            summary,
            format!("{summary} or numbers of cores, which alone can cause differences: {}", counts.join("; ")),
        )
    })
}
