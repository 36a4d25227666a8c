//! Takes the repeats of an experiment through [`findings`], and adds the lines about their circumstances.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_read::numbers::counted;
use findings::text::fault::describe_faults;
use findings::text::{self, Headline, Subject, clients_in_words};
use findings::variants::{Variant, Variants, count_pairs};
use findings::{
    Assessment, Basis, Evidence, Finding, Harm, HeldBack, MARGIN, NoOps, Observations, Reference, RunContext,
    is_all_clear, mark_incomplete, pool_baselines,
};
use run_folder::Manifest;
use run_folder::in_words::imitation_caveat;
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::Loopback;

use crate::conclusions::observed::{client_groups, noise, observe, observe_before, observe_clients, observe_requests};
use crate::conclusions::variants::observe_variant;

/// The findings of repeats, and their wording. The fields are those of [`super::Verdict`].
pub(super) struct Conclusion {
    pub(super) findings: Vec<Finding>,
    pub(super) rank: Harm,
    pub(super) is_all_clear: bool,
    pub(super) headline: String,
    pub(super) lines: Vec<(&'static str, String)>,
    pub(super) against: Option<String>,
}

impl Conclusion {
    /// `baselines` are those that the runs are compared with, and `benchmark` the experiments of their sweep that have no
    /// fault.
    pub(super) fn new(
        analysis: &Analysis,
        group: &[&RunAnalysis],
        baselines: &[&RunAnalysis],
        pooling: Pooling,
        benchmark: &[Variant],
    ) -> Self {
        let first = group[0];
        let name = first.experiment.within_sweep();
        let basis = choose_basis(first, &name);
        let gaps = analysis.describe_gaps(group, pooling);
        let mut assessment = assess(analysis, group, basis, observe);
        if pooling == Pooling::Repeats {
            assessment = assessment.among_repeats(analysis.design().count_repeats(first.id));
        }
        if gaps.is_some() {
            assessment.findings = mark_incomplete(assessment.findings);
        }
        let variants = compare_with_first(analysis, group, benchmark);
        let evidence = Evidence {
            runs: group.iter().map(|run| context(run)).collect(),
            baselines: manifests(baselines),
            unused_baseline: first.unused_baseline.as_deref(),
            is_incomplete: gaps.is_some(),
            held_back: HeldBack::sum(group.iter().filter_map(|run| run.listed.held_back)),
            no_ops: NoOps::sum(group.iter().map(|run| &*run.results.no_ops)),
            variants: &variants,
            ..Evidence::new(&assessment, basis)
        };
        let fault = describe_repeats(group);
        let headline = Headline::new(&evidence, Subject::new(first.main_kind(), &fault, &first.listed.manifest.spec));

        let findings = with_comparison(assessment.findings.clone(), variants.first());
        let against = variants.first().map(|pair| pair.other.clone());
        let mut listed = findings.clone();
        listed.retain(|finding| !is_sweep_baseline(first) || finding.is_harm());
        let mut lines = [text::lines(&listed), headline.lines].concat();
        lines.extend(against.clone().map(|name| ("other variant", name)));
        lines.extend(circumstances(group, basis));
        lines.extend(evidence.no_ops.describe().map(|counts| ("no-op requests", counts)));
        lines.extend(gaps.map(|gaps| ("incomplete", gaps)));
        Self {
            findings,
            rank: Harm::new(&assessment.findings),
            is_all_clear: is_all_clear(&assessment),
            headline: headline.text,
            lines,
            against,
        }
    }
}

fn context(run: &RunAnalysis) -> RunContext<'_> {
    RunContext { manifest: &run.listed.manifest, faults: &run.listed.faults, resources: *run.results.resources }
}

fn choose_basis<'a>(run: &RunAnalysis, name: &'a str) -> Basis<'a> {
    match run.factors.fault {
        None if is_judged_whole(run) => Basis::Whole(Some(name)),
        None => Basis::Thirds,
        Some(_) if lacks_fault_time(run) => Basis::Untimed,
        Some(_) => Basis::Fault,
    }
}

/// Judges the requests of repeats as their verdict does, and nothing else.
pub(in crate::conclusions) fn assess_requests(analysis: &Analysis, group: &[&RunAnalysis]) -> Assessment {
    assess(analysis, group, choose_basis(group[0], ""), observe_clients)
}

fn assess(
    analysis: &Analysis,
    group: &[&RunAnalysis],
    basis: Basis<'_>,
    observe: fn(&RunAnalysis, Phase) -> Observations,
) -> Assessment {
    let is_compared = matches!(basis, Basis::Fault | Basis::Thirds);
    let runs: Vec<_> =
        group.iter().map(|run| observe(run, if is_compared { Phase::During } else { Phase::All })).collect();
    let before: Vec<_> = group.iter().map(|run| observe_before(run)).collect();
    let reference = if !is_compared {
        Reference::Independent(&[])
    } else if before.iter().any(Option::is_some) {
        Reference::Paired(&before.into_iter().map(Option::unwrap_or_default).collect::<Vec<_>>())
    } else if group[0].shares_baselines() {
        Reference::Independent(&observe_baselines(analysis, group[0]))
    } else {
        Reference::Paired(
            &group.iter().map(|run| pool_baselines(&observe_baselines(analysis, run))).collect::<Vec<_>>(),
        )
    };
    let baselines = client_groups(&analysis.all_baselines(group));
    Assessment::new(&runs, reference, &client_groups(group), &baselines, |quantity| noise(analysis, group[0], quantity))
}

/// Compares an experiment without a fault with the first one of its sweep, in both orders; empty for other runs.
fn compare_with_first(analysis: &Analysis, group: &[&RunAnalysis], benchmark: &[Variant]) -> Vec<Variants> {
    let name = group[0].experiment.within_sweep();
    let Some(first) = benchmark.first().filter(|first| group[0].is_benchmark() && first.name != name) else {
        return Vec::new();
    };
    let own = observe_variant(name, group, analysis);
    let tests = count_pairs(benchmark.len());
    vec![own.compare(first, tests, MARGIN), first.compare(&own, tests, MARGIN)]
}

/// Replaces the findings about latency, throughput and resources with those of a comparison.
fn with_comparison(mut findings: Vec<Finding>, pair: Option<&Variants>) -> Vec<Finding> {
    if let Some(pair) = pair {
        findings.retain(|finding| !finding.quantity.is_ratio() || finding.split.is_some());
        findings.extend(pair.findings.iter().filter(|finding| finding.quantity.is_ratio()).cloned());
        findings.sort_by(Finding::reading_order);
    }
    findings
}

/// Whether runs are judged as a whole. Outside of sweeps, the thirds of a run without a fault are all that can be compared.
fn is_judged_whole(run: &RunAnalysis) -> bool {
    run.factors.fault.is_none() && run.factors.sweep.is_some() && run.factors.role != Role::Control
}

fn lacks_fault_time(run: &RunAnalysis) -> bool {
    run.listed.manifest.imported.is_some() && run.factors.fault.is_some() && run.info.phases.window().is_none()
}

fn is_sweep_baseline(run: &RunAnalysis) -> bool {
    is_judged_whole(run) && run.factors.role == Role::Baseline
}

fn observe_baselines(analysis: &Analysis, run: &RunAnalysis) -> Vec<Observations> {
    analysis.baselines(run).filter_map(|baseline| observe_requests(baseline, Phase::All)).collect()
}

/// Describes the fault of repeats, with the names of its members only if all hit the same ones.
fn describe_repeats(group: &[&RunAnalysis]) -> String {
    let mut descriptions =
        BTreeSet::from_iter(group.iter().map(|run| describe_faults(&run.listed.manifest, &run.listed.faults)));
    descriptions
        .pop_first()
        .filter(|_| descriptions.is_empty())
        .unwrap_or_else(|| describe_faults(&group[0].listed.manifest, &[]))
}

pub(super) fn count_saturated(group: &[&RunAnalysis]) -> usize {
    group.iter().filter(|run| run.listed.manifest.is_client_saturated()).count()
}

fn manifests<'a>(runs: &[&'a RunAnalysis]) -> Vec<&'a Manifest> {
    runs.iter().map(|run| &run.listed.manifest).collect()
}

pub(super) fn count_disturbed(group: &[&RunAnalysis]) -> Option<u64> {
    let runs = manifests(group);
    let disturbed = runs.iter().filter(|run| run.disturbed_by().is_some()).count() as u64;
    (disturbed > 0 || runs.iter().all(|run| run.interference.is_some())).then_some(disturbed)
}

/// Returns the lines about the circumstances of runs, which follow their findings.
fn circumstances(group: &[&RunAnalysis], basis: Basis<'_>) -> Vec<(&'static str, String)> {
    let first = group[0];
    let mut lines = Vec::new();
    let saturated = count_saturated(group);
    if saturated > 0 {
        let runs = counted(group.len(), "run");
        lines.push((
            "client saturated",
            format!("the load generator may have added latency or limited throughput in {saturated} of {runs}"),
        ));
    }
    if let Some(disturbed) = count_disturbed(group).filter(|disturbed| *disturbed > 0) {
        lines.push((
            "disturbed",
            format!("other programs loaded the machine in {disturbed} of {}", counted(group.len(), "run")),
        ));
    }
    let versions: BTreeSet<_> = group.iter().map(|run| &run.listed.manifest.tool_version).collect();
    if versions.len() > 1 {
        let versions = text::enumerate(&versions.into_iter().collect::<Vec<_>>(), 3);
        lines.push(("mixed versions", format!("recorded by Laggard {versions}; CHANGELOG.md says how they differ")));
    }
    if is_sweep_baseline(first) {
        return lines;
    }
    if basis == Basis::Thirds {
        lines.push((
            "no fault",
            "the middle third of the run is compared with the first third to show normal variation".to_owned(),
        ));
    } else if basis == Basis::Untimed {
        lines.push((
            "time of the fault",
            "unknown; to set it, repeat `analyze import` into a new --dir, with --inject-at".to_owned(),
        ));
    }
    lines.extend(clients(group).map(|clients| ("setup", clients)));
    lines.extend(imitation_caveat(&first.listed.manifest.spec.workload).map(|caveat| ("imitation", caveat.to_owned())));
    if first.listed.manifest.spec.cluster.loopback == Some(Loopback::Relay) {
        lines
            .push(("relay", "all traffic passed a TCP relay; a real network's delay can give a higher p99".to_owned()));
    }
    lines
}

pub(super) fn clients(group: &[&RunAnalysis]) -> Option<String> {
    let clients = clients_in_words(&group[0].listed.manifest);
    (!clients.is_empty() && group.iter().all(|run| clients_in_words(&run.listed.manifest) == clients))
        .then_some(clients)
}
