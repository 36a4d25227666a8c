//! Summarises a sweep: which of its faults matter, which is the worst, and whether its controls show no effect.

use analyze_measure::model::Analysis;
use analyze_measure::per_run::group_by::{group_items, keys};
use analyze_measure::table_row::table_row;
use analyze_read::numbers::counted;
use findings::text::summary::Summary;
use findings::text::{benchmark_headline, enumerate, harmed_controls};
use polars::prelude::{PlIndexSet, PolarsResult};
use run_folder::manifest::Role;

use super::{Verdict, VerdictRow};
use crate::conclusions::variants::benchmark;

const NAMED_MAX: usize = 3;

table_row! {
    /// The verdict on a sweep.
    pub struct SweepVerdictRow {
        sweep: Option<String>;
        sentence: String;
        labels: u64, "count",
            "number of experiments (labels) in the sweep, excluding baselines and controls; sweep rows only";
        runs: u64;
        beyond_noise: u64, "count",
            "experiments in the sweep that show harm, or a change beyond normal variation (see has_effect)";
        significant: u64, "count",
            "experiments in the sweep with a statistically significant change in throughput or latency; for harm, \
             see beyond_noise and summary";
        not_comparable: u64, "count",
            "experiments that cannot be evaluated for lack of fault-free data";
        worst: Option<String>, "text",
            "label of the most harmful experiment; null if no harm was found";
        worst_response_p99_ratio: Option<f64>, "factor",
            "p99 response time with the fault divided by p99 without it, in the sweep's most harmful experiment";
        worst_throughput_ratio: Option<f64>, "factor",
            "throughput with the fault divided by throughput without it, in the sweep's most harmful experiment";
        controls: u64, "count", "number of control experiments, whose fault should have no effect";
        controls_with_effect: u64, "count",
            "control experiments (whose fault should have no effect) that show a change anyway; should be 0";
        controls_cannot_tell: u64, "count",
            "control experiments (whose fault should have no effect) with the answer \"cannot tell\"";
        leader_changed: u64, "count", "experiments with a leader change in at least one run";
        not_recovered: u64, "count",
            "experiments with a run in which throughput or latency was not observed to recover";
        headline: String;
        summary: String, "text", "the sweep's summary as it is printed, with its tables; sweep rows only";
    }
}

/// Returns the verdict on each sweep; runs outside of sweeps are treated as one sweep. `labels` has the verdict on
/// each label.
pub fn by_sweep(
    labels: &[Verdict],
    summaries: &[(Option<String>, Summary)],
    analysis: &Analysis,
) -> PolarsResult<Vec<SweepVerdictRow>> {
    let keys = keys!(labels, |verdict| { "sweep" => verdict.row.factors.sweep.as_deref() })?;
    let labels: Vec<_> = labels.iter().collect();
    Ok(group_items(&labels, &keys)?.iter().map(|labels| row(labels, summaries, analysis)).collect())
}

fn row(all: &[&Verdict], summaries: &[(Option<String>, Summary)], analysis: &Analysis) -> SweepVerdictRow {
    let sweep = &all[0].row.factors.sweep;
    let [experiments, controls] = [Role::Experiment, Role::Control]
        .map(|role| Vec::from_iter(all.iter().copied().filter(|verdict| verdict.row.factors.role == role)));
    let has_other_controls =
        analysis.runs().iter().any(|run| run.factors.sweep == *sweep && run.factors.role == Role::Control);
    // Experiments without a fault are compared with each other. That does not excuse failures or elections in them.
    let benchmark = benchmark_headline(&benchmark(analysis, sweep.as_deref()));
    let mut judged = experiments.clone();
    judged.retain(|verdict| benchmark.is_none() || verdict.row.factors.fault.is_some() || verdict.harm().is_some());
    judged.sort_by_key(|verdict| verdict.rank);
    let worst = judged.iter().find(|verdict| verdict.harm().is_some()).map(|verdict| &verdict.row);
    let total = count(&experiments, |_| true);
    let about_faults = (!judged.is_empty() || benchmark.is_none()).then(|| headline(&judged));
    let mut headline = Vec::from_iter(about_faults.into_iter().chain(benchmark)).join(" ");
    let has_faults = all.iter().any(|verdict| verdict.row.factors.fault.is_some());
    let missing =
        analysis.missing().iter().filter(|run| run.is_selected && !run.is_excluded && run.sweep == *sweep).count();
    if missing > 0 {
        headline += &format!(" The sweep is missing {}.", counted(missing, "run"));
    }
    let sentences = [
        headline.clone(),
        tally(&judged),
        if has_faults || experiments.is_empty() {
            control_sentence(&controls, has_other_controls)
        } else {
            String::new()
        },
        disturbed_sentence(all),
    ];
    SweepVerdictRow {
        sweep: sweep.clone(),
        sentence: sentences.into_iter().filter(|sentence| !sentence.is_empty()).collect::<Vec<_>>().join(" "),
        labels: total,
        runs: experiments.iter().map(|verdict| verdict.row.runs).sum(),
        beyond_noise: count(&experiments, |row| row.has_effect == Some(true)),
        significant: count(&experiments, |row| {
            [row.response_p99, row.response_p50, row.throughput].iter().any(|effect| effect.0.significant == Some(true))
        }),
        not_comparable: total - count(&experiments, |row| row.has_effect.is_some()),
        worst: worst.map(|row| row.experiment.within_sweep()),
        worst_response_p99_ratio: worst.and_then(|row| row.response_p99.0.ratio),
        worst_throughput_ratio: worst.and_then(|row| row.throughput.0.ratio),
        controls: count(&controls, |_| true),
        controls_with_effect: count(&controls, |row| row.has_effect == Some(true)),
        controls_cannot_tell: count(&controls, |row| row.has_effect.is_none()),
        leader_changed: count(&experiments, |row| row.leader_changes > 0),
        not_recovered: count(&experiments, |row| {
            let times = [row.recovery, row.response_p50_recovery, row.response_p99_recovery];
            times.iter().filter_map(|time| time.0).any(|time| time.seen < time.runs)
        }),
        headline,
        summary: summaries
            .iter()
            .filter(|(id, _)| id == sweep)
            .map(|(_, summary)| summary.to_text().to_string())
            .collect::<Vec<_>>()
            .join("\n"),
    }
}

/// Returns the experiments of the wanted verdicts. An experiment has two verdicts if the leader changed in some of its runs.
fn labels(verdicts: &[&Verdict], is_wanted: impl Fn(&Verdict) -> bool) -> Vec<String> {
    let labels =
        verdicts.iter().filter(|verdict| is_wanted(verdict)).map(|verdict| verdict.row.experiment.within_sweep());
    PlIndexSet::from_iter(labels).into_iter().collect()
}

fn count(verdicts: &[&Verdict], is_wanted: fn(&VerdictRow) -> bool) -> u64 {
    labels(verdicts, |verdict| is_wanted(&verdict.row)).len() as u64
}

/// Returns the headline of a sweep, given its experiments in the order of harm.
fn headline(ranked: &[&Verdict]) -> String {
    let experiments = count(ranked, |_| true);
    let harmed = labels(ranked, |verdict| verdict.harm().is_some());
    let [first, ..] = ranked else { return "There are no fault experiments among the selected runs.".to_owned() };
    let (verdict, opening) = match ranked.iter().find(|verdict| verdict.harm().is_some()) {
        _ if experiments == 1 => return first.headline().to_owned(),
        Some(worst) if worst.rank == first.rank => (worst, format!("The worst of {experiments} experiments is")),
        // Requests can be slower in an experiment without its fault being to blame.
        Some(only) if harmed.len() == 1 => {
            (only, format!("The only one of {experiments} experiments with conclusive harm is"))
        }
        Some(worst) => (worst, format!("The worst of the {} experiments with conclusive harm is", harmed.len())),
        None => match ranked.iter().find(|verdict| !verdict.is_all_clear) {
            Some(open) => (
                open,
                format!("None of the {experiments} experiments shows conclusive harm, but it is not ruled out for"),
            ),
            None => {
                return format!(
                    "No harm was found in any of the {experiments} experiments. Their verdicts show which effects cannot \
                     be ruled out."
                );
            }
        },
    };
    format!("{opening} {}: {}", verdict.row.experiment.within_sweep(), uncapitalized(verdict.headline()))
}

fn uncapitalized(sentence: &str) -> String {
    let mut letters = sentence.chars();
    letters.next().map_or(String::new(), |first| first.to_lowercase().chain(letters).collect())
}

/// Says in how many of several experiments harm was found.
fn tally(experiments: &[&Verdict]) -> String {
    let harmed = labels(experiments, |verdict| verdict.harm().is_some());
    let others = labels(experiments, |verdict| !harmed.contains(&verdict.row.experiment.within_sweep()));
    match (harmed.len(), others.len()) {
        (0, _) | (1, 0) => String::new(),
        (2, 0) => "Harm was found in both experiments.".to_owned(),
        (all, 0) => format!("Harm was found in all {all} experiments."),
        (some, _) => format!(
            "Harm was found in {}; there is no conclusive harm in {}.",
            counted(some, "experiment"),
            enumerate(&others, NAMED_MAX)
        ),
    }
}

fn disturbed_sentence(all: &[&Verdict]) -> String {
    let disturbed = labels(all, |verdict| verdict.row.disturbed.is_some_and(|runs| runs > 0));
    if disturbed.is_empty() {
        return String::new();
    }
    format!("Other programs disturbed runs of {}.", enumerate(&disturbed, NAMED_MAX))
}

fn control_sentence(controls: &[&Verdict], has_others: bool) -> String {
    let harmed = labels(controls, |verdict| verdict.harm().is_some());
    match labels(controls, |_| true).len() {
        0 if has_others => "The selection excludes the control runs, which check for false alarms.".to_owned(),
        0 => "There is no control run to check for false alarms.".to_owned(),
        _ if !harmed.is_empty() => harmed_controls(&Vec::from_iter(harmed.iter().map(String::as_str))),
        _ if controls.iter().any(|control| !control.is_all_clear) => {
            "The control runs, whose faults should have no effect, show no conclusive harm.".to_owned()
        }
        1 => "No harm was found in the control experiment, whose fault should have no effect.".to_owned(),
        all => format!("No harm was found in the {all} control experiments, whose faults should have no effect."),
    }
}
