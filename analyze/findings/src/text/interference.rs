//! Describes the load on a run's machine that was not Laggard's.

use run_folder::Manifest;
use run_folder::interference::{Episode, Interference, Resource};

use super::capitalized;
use super::numbers::counted;
use crate::{Finding, Quantity};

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
pub fn describe_load(resource: Resource, mean: f64, cpus: usize) -> String {
    let cpus = counted(cpus as u64, "CPU");
    match resource {
        Resource::Cpu => format!("other programs used {mean:.1} of {cpus}"),
        Resource::Steal => format!("other virtual machines took {mean:.1} of {cpus}"),
        Resource::Disk => format!("other programs moved {:.0} MB/s on etcd's disk", mean / 1e6),
    }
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

/// Returns the sentences that follow a headline if its runs, or the baselines that they are compared with, were disturbed.
/// There are none if the load cannot change the conclusion.
pub fn caveat(runs: &[&Manifest], baselines: &[&Manifest], findings: &[Finding]) -> Option<String> {
    if let Some(load) = describe_runs(runs, "run").filter(|_| !outlasts_load(runs, findings)) {
        let worst = findings.iter().find(|finding| finding.is_harm() || finding.is_suspect());
        let consequence = match worst.map(|finding| finding.quantity) {
            // No load excuses a wrong answer.
            None | Some(Quantity::WrongAnswers) => "They may distort the measured times.",
            Some(quantity) if quantity.is_about_requests() => "The slowdown may come from them.",
            Some(_) => "The harm may come from them.",
        };
        return Some(format!("{}. {consequence}", capitalized(&load)));
    }
    // Slow baselines can only hide a slowdown, and one of most requests was found all the same.
    let is_slower = findings.iter().any(|finding| finding.is_harm() && finding.quantity == Quantity::Median);
    let load = describe_runs(baselines, "baseline run").filter(|_| !is_slower)?;
    let place = if baselines.len() == 1 { "in the baseline run, " } else { "" };
    Some(format!("{}. They may hide an effect of the fault.", capitalized(&format!("{place}{load}"))))
}

/// Whether the worst harm is to the requests under the fault, and hit over twice as many as the load can have met.
fn outlasts_load(runs: &[&Manifest], findings: &[Finding]) -> bool {
    let disturbed = runs.iter().map(|run| disturbed_share(run)).fold(0.0, f64::max);
    let harms = findings.iter().take_while(|finding| finding.is_harm() && finding.quantity.is_about_requests());
    let mut shares =
        harms.filter(|harm| harm.quantity == harm.quantity.during()).filter_map(|harm| match harm.quantity.measure() {
            Quantity::Failed => Some(harm.level.as_ref()?.range().0),
            Quantity::Median => Some(0.5),
            _ => None,
        });
    shares.any(|share| share > 2.0 * disturbed)
}

/// Returns the share of the fault's time in which a run was disturbed.
fn disturbed_share(run: &Manifest) -> f64 {
    let Some(interference) = run.disturbed_by() else { return 0.0 };
    // Only a single fault that is no task has a window that is known from the manifest.
    let Some(fault) = run.spec.fault.as_ref().filter(|_| run.spec.also.is_empty() && run.spec.has_fault()) else {
        return 1.0;
    };
    let from_s = fault.at_ms as f64 / 1e3;
    let to_s = fault.for_ms.map_or(seconds(run.clock.workload_end_ns), |for_ms| from_s + for_ms as f64 / 1e3);
    let overlaps_s =
        interference.episodes.iter().map(|load| seconds(load.to_ns).min(to_s) - seconds(load.from_ns).max(from_s));
    overlaps_s.map(|overlap_s| overlap_s.max(0.0)).sum::<f64>() / (to_s - from_s)
}

/// Warns if a run was recorded long before or after all its baselines, as when a sweep is resumed the next day.
pub fn distant_baselines(run: &Manifest, baselines: &[&Manifest]) -> Option<String> {
    const NS_PER_MINUTE: i64 = 60_000_000_000;
    const GAP_MINUTES_MAX: i64 = 30;
    let gaps_ns = baselines.iter().map(|baseline| {
        let later_start_ns = run.clock.origin_unix_ns.max(baseline.clock.origin_unix_ns);
        later_start_ns.saturating_sub(run.clock.ended_unix_ns.min(baseline.clock.ended_unix_ns))
    });
    let minutes = gaps_ns.min()? / NS_PER_MINUTE;
    (run.sweep.is_some() && minutes > GAP_MINUTES_MAX).then(|| {
        format!(
            "{minutes} minutes lie between a run of {} and its nearest baseline, so a change in the machine's speed can look \
             like an effect",
            run.spec.label
        )
    })
}
