//! Notes about the references of effects.

use std::collections::{BTreeMap, BTreeSet};

use run_folder::phases::Phase;

use crate::effects::comparison::comparisons;
use crate::model::Analysis;
use crate::numbers::ratio_in_words;
use crate::tables::metric::Metric;
use crate::tables::summary::SummaryRow;

/// Says how much machines differ, which runs lack a baseline, and which baselines are not used.
pub fn notes(analysis: &Analysis) -> Vec<String> {
    let mut notes = Vec::from_iter(machines_note(analysis));
    let mut has_unmatched_groups = false;
    let mut without_baseline = Vec::new();
    let mut without_fault = Vec::new();
    for run in analysis.selected().filter(|run| run.summaries().next().is_some()) {
        let comparisons = comparisons(analysis, run);
        match comparisons.iter().find(|comparison| comparison.references.is_empty()) {
            Some(_) if !run.results.groups.is_empty() && analysis.baselines(run).next().is_some() => {
                has_unmatched_groups = true
            }
            Some(_) => without_baseline.push(run.name()),
            None if comparisons.is_empty() => without_fault.push(run.name()),
            None => {}
        }
    }
    if has_unmatched_groups {
        notes.push("a --by group has no ratios if the baseline runs have no operations in that group".to_owned());
    }
    if let [first, others @ ..] = &without_baseline[..] {
        let others = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        notes.push(format!(
            "no baseline for {first}{others}; record a run without a fault, with the same workload and cluster, in \
             the same sweep (or the same results folder, if there is no sweep)"
        ));
    }
    if !without_fault.is_empty() {
        notes.push(format!("nothing to compare in {}: no fault was injected", without_fault.join(", ")));
    }
    let baselines = analysis.runs().iter().filter(|run| run.factors.fault.is_none());
    match baselines.clone().filter(|run| run.has_leader_change()).count() {
        0 => {}
        1 => notes.push("ignored 1 baseline in which the leader changed".to_owned()),
        count => notes.push(format!("ignored {count} baselines in which the leader changed")),
    }
    match baselines.filter(|run| run.factors.is_failed).count() {
        0 => {}
        1 => notes.push("ignored 1 failed baseline".to_owned()),
        count => notes.push(format!("ignored {count} failed baselines")),
    }
    notes
}

/// Gives the largest factors between the baselines of the machines that recorded the parts of a sweep.
fn machines_note(analysis: &Analysis) -> Option<String> {
    // By cohort and group, and then by machine.
    let mut baselines: BTreeMap<(&str, &str), BTreeMap<&str, Vec<&SummaryRow>>> = BTreeMap::new();
    for run in analysis.runs().iter().filter(|run| run.is_baseline()) {
        let Some((_, machine)) = &run.factors.block else { continue };
        for summary in run.summaries() {
            let machines = baselines.entry((&run.factors.cohort, &summary.group.name)).or_default();
            machines.entry(machine).or_default().extend(summary.total(Phase::All));
        }
    }
    let [throughput, latency] = [Metric::Throughput, Metric::P50].map(|metric| {
        let factors = baselines.values().filter_map(|machines| {
            let values = machines.values().filter_map(|rows| metric.pool(rows));
            Some(values.clone().reduce(f64::max)? / values.reduce(f64::min).filter(|&min| min > 0.0)?)
        });
        factors.reduce(f64::max).map(ratio_in_words)
    });
    let machines = BTreeSet::from_iter(baselines.values().flat_map(BTreeMap::keys)).len();
    let (throughput, latency) = throughput.zip(latency).filter(|_| machines > 1)?;
    Some(format!(
        "the runs come from {machines} machines, whose baselines differ by up to x{throughput} in throughput and \
         x{latency} in median response time; effects are computed separately for each machine"
    ))
}
