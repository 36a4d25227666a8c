//! Warnings about the references of effects.

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::summary::SummaryRow;
use analyze_read::numbers::ratio_in_words;
use analyze_read::{Message, Topic};
use findings::design::{RatioTo, group};
use findings::{Level, Quantity};
use run_folder::phases::Phase;

use crate::effects::has_fault_phase;

/// Says how much machines differ, and which runs have nothing to be compared with.
pub fn warnings(analysis: &Analysis) -> Vec<Message> {
    let mut warnings = Vec::new();
    if let Some(text) = machines_note(analysis) {
        warnings.push(Message::warning(Topic::Result, "effects are computed separately for each machine", text));
    }
    let with_fault = analysis.selected().filter(|run| run.factors.fault.is_some() && run.summaries().next().is_some());
    let (mut without_baseline, without_phases): (Vec<_>, Vec<_>) = with_fault.partition(|run| has_fault_phase(run));
    without_baseline.retain(|run| run.ratio_to() == RatioTo::Baselines && analysis.baselines(run).next().is_none());
    if let [first, others @ ..] = &without_baseline[..] {
        let others = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        let remedy = if first.factors.is_imported {
            "import a log of the same workload and cluster with --fault none"
        } else {
            "record a run without a fault, with the same workload and cluster, in the same sweep (or the same results \
             folder, if there is no sweep)"
        };
        let text = format!("no baseline for {}{others}{}; {remedy}", first.name(), first.describe_unused_baseline());
        warnings.push(Message::warning(Topic::Result, "some runs have no baseline to be compared with", text));
    }
    for runs in group(without_phases, |a, b| why_without_phases(a) == why_without_phases(b)) {
        let names = Vec::from_iter(runs.iter().map(|run| run.name())).join(", ");
        warnings.push(Message::left_out(format!("nothing to compare in {names}: {}", why_without_phases(runs[0]))));
    }
    warnings
}

fn why_without_phases(run: &RunAnalysis) -> &'static str {
    if run.info.phases.window().is_some() {
        "no operation was due during the fault"
    } else if run.listed.manifest.imported.is_some() {
        "the time of the fault is unknown; to set it, repeat `analyze import` into a new --dir, with --inject-at"
    } else {
        "no fault was injected"
    }
}

/// Gives the largest factors between the baselines of the machines that recorded the parts of a sweep.
fn machines_note(analysis: &Analysis) -> Option<String> {
    // By cohort and group, and then by machine.
    let mut baselines: BTreeMap<(u64, &str), BTreeMap<&str, Vec<&SummaryRow>>> = BTreeMap::new();
    for run in analysis.runs().iter().filter(|run| analysis.design().is_baseline(run.id)) {
        let Some((_, machine)) = &run.factors.block else { continue };
        for summary in run.summaries() {
            let machines = baselines.entry((analysis.design().cohort_id(run.id), &summary.group.name)).or_default();
            machines.entry(machine).or_default().extend(summary.total(Phase::All));
        }
    }
    let [throughput, latency] = [Quantity::THROUGHPUT, Quantity::MEDIAN].map(|metric| {
        let factors = baselines.values().filter_map(|machines| {
            let levels = machines.values().filter_map(|rows| Level::from_runs(metric, rows, |row| row.observe(metric)));
            let values = levels.map(|level| level.value);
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
