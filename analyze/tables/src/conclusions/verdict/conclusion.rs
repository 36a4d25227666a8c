//! Takes the repeats of an experiment through [`findings`], and adds the lines about their circumstances.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_read::numbers::counted;
use findings::members::slow_members;
use findings::text::{self, clients_in_words};
use findings::variants::{Variant, Variants, count_pairs};
use findings::{Basis, Evidence, Finding, Harm, HeldBack, MARGIN, NoOps, is_all_clear};
use run_folder::in_words::imitation_caveat;
use run_folder::manifest::Role;
use run_folder::spec::Loopback;

use super::Verdict;
use crate::conclusions::variants::observe_variant;
use crate::effects::repeats::{Repeats, single_run};

impl Verdict {
    /// `benchmark` has the experiments of their sweep that have no fault.
    pub(super) fn new(analysis: &Analysis, group: &[&RunAnalysis], pooling: Pooling, benchmark: &[Variant]) -> Self {
        let first = group[0];
        let name = first.experiment.within_sweep();
        let study = analysis.study();
        let repeats = ids(group);
        let basis = study.basis(first.id, &name);
        let gaps = analysis.describe_gaps(group, pooling);
        let assessment = study.assess(&repeats, pooling, gaps.is_some());
        let comparison = compare_with_first(analysis, group, benchmark);
        let evidence = Evidence {
            unused_baseline: first.unused_baseline.as_deref(),
            is_incomplete: gaps.is_some(),
            held_back: HeldBack::sum(group.iter().filter_map(|run| run.listed.held_back)),
            no_ops: NoOps::sum(group.iter().map(|run| &*run.results.no_ops)),
            ..study.evidence(&repeats, &assessment, basis)
        };
        let headline = study.headline(&repeats, &evidence);
        let findings = with_comparison(assessment.findings.clone(), comparison.as_ref());
        let against = comparison.map(|pair| pair.other);
        let mut listed = findings.clone();
        listed.retain(|finding| !is_sweep_baseline(first) || finding.is_harm());
        let mut lines = [text::lines(&listed), headline.lines].concat();
        let mut remarks: Vec<_> = against.clone().map(|name| ("other variant", name)).into_iter().collect();
        remarks.extend(circumstances(group, basis));
        remarks.extend(evidence.no_ops.describe().map(|counts| ("no-op requests", counts)));
        remarks.extend(gaps.map(|gaps| ("incomplete", gaps)));
        lines.extend(remarks.into_iter().map(|(title, text)| (title.to_owned(), text)));
        let worst = worst_harm(&findings).map(|finding| finding.quantity.name());
        let listed: Vec<_> = lines.iter().map(|(title, text)| format!("{title}: {text}")).collect();
        Self {
            run: single_run(group, pooling),
            repeats: Repeats::new(group),
            harm: match worst {
                Some(_) => "yes",
                None if is_all_clear(&assessment) => "no",
                None => "cannot tell",
            },
            worst,
            sentence: if listed.is_empty() { headline.text.clone() } else { listed.join("; ") + "." },
            headline: headline.text,
            factors: first.factors.clone(),
            findings,
            rank: Harm::new(&assessment.findings),
            lines,
            against,
        }
    }
}

/// Being slower than another experiment is no harm.
pub(super) fn worst_harm(findings: &[Finding]) -> Option<&Finding> {
    findings.iter().find(|finding| finding.is_harm() && !finding.compares_variants)
}

/// Compares an experiment without a fault with the first one of its sweep.
fn compare_with_first(analysis: &Analysis, group: &[&RunAnalysis], benchmark: &[Variant]) -> Option<Variants> {
    let name = group[0].experiment.within_sweep();
    let first = benchmark.first()?;
    if !group[0].is_benchmark() || first.name == name {
        return None;
    }
    Some(observe_variant(name, group, analysis).compare(first, count_pairs(benchmark.len()), MARGIN))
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

fn is_sweep_baseline(run: &RunAnalysis) -> bool {
    run.factors.fault.is_none() && run.factors.sweep.is_some() && run.factors.role == Role::Baseline
}

/// Returns the lines about the circumstances of runs, which follow their findings.
fn circumstances(group: &[&RunAnalysis], basis: Basis<'_>) -> Vec<(&'static str, String)> {
    let first = group[0];
    let mut lines = Vec::new();
    let saturated = group.iter().filter(|run| run.listed.manifest.is_client_saturated()).count();
    if saturated > 0 {
        let runs = counted(group.len(), "run");
        lines.push((
            "client saturated",
            format!("the load generator may have added latency or limited throughput in {saturated} of {runs}"),
        ));
    }
    let disturbed = group.iter().filter(|run| run.listed.manifest.disturbed_by().is_some()).count();
    if disturbed > 0 {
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

fn clients(group: &[&RunAnalysis]) -> Option<String> {
    let mut descriptions = group.iter().map(|run| {
        let listed = &run.listed;
        clients_in_words(&listed.manifest, &slow_members(&listed.manifest, &listed.faults))
    });
    let clients = descriptions.next()?;
    (!clients.is_empty() && descriptions.all(|other| other == clients)).then_some(clients)
}
