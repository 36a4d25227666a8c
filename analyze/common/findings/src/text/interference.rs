//! Describes the load on a run's machine that was not Laggard's.

use run_folder::Manifest;
use run_folder::interference::{Episode, Interference, Resource};

use super::enumerate;
use super::numbers::counted;
use crate::claims::Evidence;
use crate::claims::caveats::minutes_to_distant_baselines;
use crate::claims::interference::Disturbance;
use crate::observe::Quantity;

/// The most quantities that are named.
const QUANTITIES_MAX: usize = 3;

/// Describes the load that disturbed a run, as in `other programs used 1.6 of 2 CPUs from 4.1 to 7.0 s`.
pub fn describe(manifest: &Manifest) -> Option<String> {
    let interference = manifest.disturbed_by()?;
    let resources = [Resource::Cpu, Resource::Steal, Resource::Disk];
    let clauses: Vec<_> =
        resources.into_iter().filter_map(|resource| describe_episodes(interference, resource)).collect();
    Some(clauses.join(", and "))
}

fn describe_episodes(interference: &Interference, resource: Resource) -> Option<String> {
    let episodes: Vec<&Episode> = interference.episodes.iter().filter(|episode| episode.resource == resource).collect();
    let length_s: f64 = episodes.iter().map(|episode| seconds(episode.length_ns())).sum();
    let mean = episodes.iter().map(|episode| episode.mean * seconds(episode.length_ns())).sum::<f64>() / length_s;
    let from_s = seconds(episodes.first()?.from_ns.max(0));
    let to_s = seconds(episodes.last()?.to_ns);
    let load = describe_load(resource, mean, interference.cpus);
    Some(match episodes.len() {
        1 => format!("{load} from {from_s:.1} to {to_s:.1} s"),
        _ => format!("{load} for {length_s:.0} s between {from_s:.1} and {to_s:.1} s"),
    })
}

fn seconds(ns: i64) -> f64 {
    ns as f64 / 1e9
}

/// Describes a load, as in `other programs used 1.6 of 2 CPUs`.
fn describe_load(resource: Resource, mean: f64, cpus: usize) -> String {
    let cpus = counted(cpus, "CPU");
    match resource {
        Resource::Cpu => format!("other programs used {mean:.1} of {cpus}"),
        Resource::Steal => format!("other virtual machines took {mean:.1} of {cpus}"),
        Resource::Disk => format!("other programs moved {:.0} MB/s on etcd's disk", mean / 1e6),
    }
}

/// Describes the mean loads of a short measurement; `None` if none was high.
pub fn describe_loads(Interference { cpus, episodes, .. }: &Interference) -> Option<String> {
    let loads: Vec<_> = episodes.iter().map(|episode| describe_load(episode.resource, episode.mean, *cpus)).collect();
    (!loads.is_empty()).then(|| loads.join(", and "))
}

/// Describes the longest interference among runs, and how many of them were disturbed if there are several.
pub fn describe_runs(runs: &[&Manifest], noun: &str) -> Option<String> {
    let longest = runs.iter().max_by_key(|run| run.disturbed_by().map(Interference::length_ns))?;
    let load = describe(longest)?;
    let disturbed = runs.iter().filter(|run| run.disturbed_by().is_some()).count();
    Some(match (disturbed, runs.len()) {
        (1, 1) => load,
        (1, total) => format!("in 1 of {total} {noun}s, {load}"),
        (_, total) => format!("{disturbed} of {total} {noun}s were disturbed; in the worst, {load}"),
    })
}

/// Describes a load, and what it means for the conclusion.
pub(super) fn clause(disturbance: &Disturbance, evidence: &Evidence<'_>) -> String {
    let load = describe_runs(&evidence.manifests(), "run").unwrap_or_default();
    match disturbance {
        Disturbance::PossibleCause(quantities) => {
            let names: Vec<_> = quantities.iter().copied().map(Quantity::noun).collect();
            let noun =
                if quantities.iter().all(|quantity| quantity.is_about_requests()) { "change in" } else { "result for" };
            format!("{load}, so the {noun} {} may come from them", enumerate(&names, QUANTITIES_MAX))
        }
        Disturbance::Settled(quantities) => {
            let names: Vec<_> = quantities.iter().copied().map(Quantity::noun).collect();
            let load = describe_runs(&evidence.baselines, "baseline run").unwrap_or(load);
            let names = enumerate(&names, QUANTITIES_MAX);
            format!("{load}, so only the undisturbed time without the fault counts for the change in {names}")
        }
        Disturbance::SlowBefore => format!("{load}, which may hide a slowdown"),
        Disturbance::SlowBaselines => {
            let place = if evidence.baselines.len() == 1 { "in the baseline run, " } else { "" };
            let load = describe_runs(&evidence.baselines, "baseline run").unwrap_or_default();
            format!("{place}{load}, which may hide an effect of the fault")
        }
    }
}

/// Warns if a run was recorded long before or after all its baselines, as when a sweep is resumed the next day.
pub fn distant_baselines(run: &Manifest, baselines: &[&Manifest]) -> Option<String> {
    Some(format!(
        "{} minutes lie between a run of {} and its nearest baseline, so a change in the machine's speed can look like an \
         effect",
        minutes_to_distant_baselines(run, baselines)?,
        run.spec.label
    ))
}
