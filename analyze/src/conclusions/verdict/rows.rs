//! The rows of the table: verdicts on single runs, or on the repeats of a label.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use findings::design::{ExperimentName, with_details};
use findings::text::fault::{describe_faults, idle_caveat};
use findings::text::{self, Subject, interference};
use findings::variants::{Variant, count_pairs};
use findings::{Answer, Finding, HeldBack, MARGIN, NoOps, Observations, Quantity, Reference};
use polars::prelude::*;
use run_folder::Manifest;
use run_folder::in_words::imitation_caveat;
use run_folder::manifest::Role;
use run_folder::other_clients::OtherClients;
use run_folder::phases::Phase;
use run_folder::spec::{Effect, Target};

use super::clients_in_words;
use super::columns::{EffectColumns, is_beyond_noise, lost_p};
use crate::conclusions::observed::{add_group_findings, noise, observe, observe_before, observe_requests};
use crate::conclusions::variants::{benchmark, observe_variant};
use crate::effects::delta::{self, Compared, DeltaRow, IntervalKind};
use crate::load::Factors;
use crate::model::{Analysis, Pooling, RunAnalysis};
use crate::numbers::counted;
use crate::tables::causes::{CausesRow, Judgement};
use crate::tables::metric::Metric;
use crate::tables::recovery::{Pooled, RecoveryRow, pooled};
use crate::tables::table_row::{TableRow, table_row};

table_row! {
    /// The verdict on a run or, with its repeats pooled, on a label.
    pub struct VerdictRow {
        run: Option<String>;
        label: String;
        factors: Factors;
        sentence: String, "text",
            "all listed findings on one line, the most harmful first; for a sweep, its headline and a summary of its \
             experiments";
        kind: Option<String>, "text",
            "operation kind (put, get, ...) that the row covers: \"all\", or the only kind in the workload";
        compared: Option<Compared>, "text",
            "phases compared, such as during/before or during/baseline; null if there is nothing to compare with";
        runs: u64, "count", "number of runs summarized; for a sweep, excludes baseline and control runs";
        throughput: EffectColumns;
        response_p50: EffectColumns;
        response_p99: EffectColumns;
        interval: Option<IntervalKind>, "text",
            "type of the 95 % intervals: between-run (over repeats) or within-run (from one run); null without \
             intervals";
        not_ok_share: Option<f64>, "share",
            "share of the operations scheduled during the fault that were not acknowledged";
        not_ok_share_reference: Option<f64>, "share",
            "share of operations not acknowledged before the fault or in the baseline runs";
        not_ok_p: Option<f64>, "number",
            "p-value for an increase in the share of unacknowledged operations (one-sided Fisher's exact test)";
        has_effect: Option<bool>, "yes/no",
            "whether the fault caused harm or changed performance beyond normal variation. If normal variation is \
             unknown, a change clearly over 1 % counts. Null if undecided. False does not prove that nothing changed \
             (see --findings)";
        baselines: Option<u64>, "count",
            "number of baseline (fault-free) runs used for comparison; null if phases of the same run are compared";
        clients: Option<String>, "text", "which members the clients were connected to";
        leader_changes: u64;
        leaderless_s: Option<f64>, "s",
            "total time in which no majority of members reported a leader, in the worst run. Slow status responses do \
             not count as leaderless";
        fsync_raised: u64, "count", "runs with elevated fsync latency";
        fsync_judged: u64, "count", "runs in which fsync latency could be evaluated";
        recovery: Option<Pooled>;
        response_p50_recovery: Option<Pooled>;
        response_p99_recovery: Option<Pooled>;
        longest_gap_s: Option<f64>, "s",
            "longest time without an acknowledged write after the fault started";
        client_saturated: u64, "count", "runs in which the load generator was saturated, which may distort results";
        headline: Option<String>, "text",
            "the fault, and its worst findings during and after it; for a sweep, the headline of its worst experiment";
        leases_lost: Option<u64>, "count",
            "leases that expired or could not be renewed within their TTL, each counted once; null without leases";
        lock_lost: Option<u64>, "count", "number of times a client lost the lock; null without a lock workload";
        lock_free_s: Option<f64>, "s",
            "time after the warm-up with no lock holder, summed over runs; null without a lock workload";
        watch_late_s: Option<f64>, "s",
            "longest delay between a client learning of a write and a watcher receiving it; null without watchers";
        watch_missed: Option<u64>, "count",
            "writes that a watcher never received, counted per watcher; null without watchers";
        disturbed: Option<u64>, "count", "runs during which other programs loaded the machine; null if there is none and some run was not measured";
        watch_delay_s: Option<f64>, "s",
            "longest time from sending a write until a watcher received it; null without watchers";
        experiment: ExperimentName;
    }
}

/// The findings of a run or a label.
#[derive(Debug, Clone, PartialEq)]
pub struct Verdict {
    /// Its row of the table.
    pub row: VerdictRow,
    /// The names of its runs.
    pub runs: Vec<String>,
    /// Most harmful first.
    pub findings: Vec<Finding>,
    /// Title and description of each listed finding, and of the circumstances.
    pub lines: Vec<(&'static str, String)>,
    /// For an experiment without a fault: the label that its latency and throughput are compared with.
    pub against: Option<String>,
}

impl Verdict {
    /// Returns the fault and its worst findings as sentences.
    pub fn headline(&self) -> &str {
        self.row.headline.as_deref().unwrap_or_default()
    }

    /// Returns the run, or the experiment with the number of its runs.
    pub fn title(&self) -> String {
        let VerdictRow { run, experiment, runs, leader_changes, .. } = &self.row;
        let changed = if *leader_changes > 0 { ", leader changed" } else { "" };
        let details =
            Vec::from_iter(experiment.details().into_iter().chain([counted(*runs as usize, "run") + changed]));
        run.clone().unwrap_or_else(|| with_details(&experiment.label, &details))
    }

    /// Returns the worst harm. Being slower than another experiment is none.
    pub fn harm(&self) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.is_harm() && !finding.compares_variants)
    }

    /// Orders verdicts by their worst findings, the most harmful first.
    pub fn cmp_by_harm(&self, other: &Self) -> Ordering {
        let orders = self.findings.iter().zip(&other.findings).map(|(own, other)| own.cmp_by_harm(other));
        let slowdowns = self.slowdown().zip(other.slowdown());
        orders.fold(slowdowns.map_or(Ordering::Equal, |(own, other)| other.total_cmp(&own)), Ordering::then)
    }

    /// Returns the factor by which requests were slower, if that is the worst harm. In a closed loop, throughput
    /// measures it for all requests together.
    fn slowdown(&self) -> Option<f64> {
        let worst = self.findings.first()?;
        if !worst.is_harm() || !(Quantity::GroupMedian..=Quantity::Throughput).contains(&worst.quantity) {
            return None;
        }
        let throughput =
            self.findings.iter().find(|finding| finding.quantity == Quantity::Throughput && finding.ratio.is_some());
        Some(throughput.unwrap_or(worst).severity())
    }
}

/// Returns the verdict on each group of [`Analysis::repeats`].
pub fn by_repeats(analysis: &Analysis, pooling: Pooling) -> Vec<Verdict> {
    let groups = analysis.repeats(pooling).into_iter().zip(delta::by_repeats(analysis, pooling));
    let mut benchmarks = BTreeMap::new();
    for sweep in BTreeSet::from_iter(analysis.selected().map(|run| run.factors.sweep.as_deref())) {
        benchmarks.insert(sweep, if pooling == Pooling::Run { Vec::new() } else { benchmark(analysis, sweep) });
    }
    let verdicts = groups
        .map(|(runs, delta)| verdict(analysis, &runs, &delta, pooling, &benchmarks[&runs[0].factors.sweep.as_deref()]));
    verdicts.collect()
}

/// Returns verdicts as a frame; those of labels have no columns for a single run.
pub fn frame(verdicts: &[Verdict], is_by_run: bool) -> PolarsResult<DataFrame> {
    let frame = VerdictRow::frame(&verdicts.iter().map(|verdict| verdict.row.clone()).collect::<Vec<_>>())?;
    Ok(if is_by_run { frame } else { frame.drop_many(["run", "repeat"]) })
}

fn assess(analysis: &Analysis, group: &[&RunAnalysis]) -> Vec<Finding> {
    let runs: Vec<_> = group.iter().map(|run| observe(run, Phase::During)).collect();
    let before: Vec<_> = group.iter().map(|run| observe_before(run)).collect();
    let reference = if before.iter().any(Option::is_some) {
        Reference::Paired(&before.into_iter().map(Option::unwrap_or_default).collect::<Vec<_>>())
    } else if group[0].shares_baselines() {
        Reference::Independent(&observe_baselines(analysis, group[0]))
    } else {
        Reference::Paired(
            &group.iter().map(|run| Observations::pool(&observe_baselines(analysis, run))).collect::<Vec<_>>(),
        )
    };
    findings::assess(&runs, reference, |quantity| noise(analysis, group[0], quantity))
}

/// Whether runs are judged as a whole. Outside of sweeps, the thirds of a run without a fault are all that can be compared.
fn is_judged_whole(run: &RunAnalysis) -> bool {
    run.factors.fault.is_none() && run.factors.sweep.is_some() && run.factors.role != Role::Control
}

fn lacks_fault_time(run: &RunAnalysis) -> bool {
    run.listed.manifest.imported.is_some() && run.factors.fault.is_some() && run.info.phases.window().is_none()
}

/// The findings of repeats, and their wording.
struct Statement {
    findings: Vec<Finding>,
    headline: String,
    lines: Vec<(&'static str, String)>,
    against: Option<String>,
}

impl Statement {
    fn new(analysis: &Analysis, group: &[&RunAnalysis], kind: &str, is_complete: bool) -> Self {
        let first = group[0];
        let mut findings = if is_judged_whole(first) || lacks_fault_time(first) {
            let runs = Vec::from_iter(group.iter().map(|run| observe(run, Phase::All)));
            findings::assess(&runs, Reference::Independent(&[]), |_| None)
        } else {
            assess(analysis, group)
        };
        findings = add_group_findings(findings, analysis, group);
        if !is_complete {
            findings = findings::mark_incomplete(findings);
        }
        let fault = describe_repeats(group);
        let subject = Subject::new(kind, &fault, &first.listed.manifest.spec);
        let headline = if is_judged_whole(first) {
            text::levels_headline(&findings, subject, &first.experiment.within_sweep())
        } else if lacks_fault_time(first) {
            text::untimed_headline(&findings, subject)
        } else {
            text::fault_headline(&findings, subject)
        };
        let mut listed = findings.clone();
        listed.retain(|finding| !is_sweep_baseline(first) || finding.is_harm());
        Self { lines: text::lines(&listed), findings, headline, against: None }
    }

    /// Compares the latency, throughput and resources of `own` with the first experiment of a benchmark.
    fn compare_with_first(&mut self, own: &Variant, benchmark: &[Variant]) {
        let Some(first) = benchmark.first().filter(|first| first.name != own.name) else { return };
        let tests = count_pairs(benchmark.len());
        let pairs = [own.compare(first, tests, MARGIN), first.compare(own, tests, MARGIN)];
        self.findings.retain(|finding| !finding.quantity.is_ratio() || finding.split.is_some());
        self.findings.extend(pairs[0].findings.iter().filter(|finding| finding.quantity.is_ratio()).cloned());
        self.findings.sort_by(Finding::cmp_by_harm);
        self.headline = format!("{} {}", self.headline, text::variants_headline(&pairs));
        self.lines = text::lines(&self.findings);
        self.lines.push(("other variant", first.name.clone()));
        self.against = Some(first.name.clone());
    }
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

fn count_saturated(group: &[&RunAnalysis]) -> usize {
    group.iter().filter(|run| run.listed.manifest.is_client_saturated()).count()
}

fn manifests<'a>(runs: &[&'a RunAnalysis]) -> Vec<&'a Manifest> {
    runs.iter().map(|run| &run.listed.manifest).collect()
}

fn count_disturbed(group: &[&RunAnalysis]) -> Option<u64> {
    let runs = manifests(group);
    let disturbed = runs.iter().filter(|run| run.disturbed_by().is_some()).count() as u64;
    (disturbed > 0 || runs.iter().all(|run| run.interference.is_some())).then_some(disturbed)
}

/// Returns the lines about the circumstances of runs, which follow their findings.
fn circumstances(group: &[&RunAnalysis], has_effects: bool) -> Vec<(&'static str, String)> {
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
    if first.factors.fault.is_none() && has_effects {
        lines.push((
            "no fault",
            "the middle third of the run is compared with the first third to show normal variation".to_owned(),
        ));
    } else if lacks_fault_time(first) {
        lines.push((
            "time of the fault",
            "unknown; to set it, delete the imported run and repeat `analyze import` with --inject-at".to_owned(),
        ));
    }
    lines.extend(clients(group).map(|clients| ("setup", clients)));
    lines.extend(imitation_caveat(&first.listed.manifest.spec.workload).map(|caveat| ("imitation", caveat.to_owned())));
    lines
}

/// Doubts an imported fault that had less effect than it should have, since nothing confirms it.
fn unconfirmed_fault_caveat(run: &RunAnalysis, findings: &[Finding]) -> Option<&'static str> {
    let manifest = &run.listed.manifest;
    let fault = manifest.spec.fault.as_ref().filter(|_| manifest.imported.is_some() && run.factors.has_real_fault)?;
    let median = findings.iter().find(|finding| finding.quantity == Quantity::Median)?;
    let added_us = (median.level.as_ref()?.value - median.reference.as_ref()?.value) * 1e3;
    let is_on_leader = fault.target == Target::Leader
        || run.factors.label.starts_with("slowleader")
        || manifest.leaders.injection.is_some_and(|leader| manifest.fault_targets.contains(&leader));
    match fault.effect {
        _ if median.level.as_ref()?.is_lower_bound() => None,
        Effect::Delay { delay_us, .. } if is_on_leader && added_us < delay_us as f64 / 2.0 => Some(
            "The median rose by less than half of the delay, so that member may not have been the leader, or the fault \
             may not have worked.",
        ),
        _ if findings.iter().any(Finding::is_harm) => None,
        _ => Some("The imported files do not show whether the fault worked."),
    }
}

fn clients(group: &[&RunAnalysis]) -> Option<String> {
    let clients = clients_in_words(&group[0].listed.manifest);
    (!clients.is_empty() && group.iter().all(|run| clients_in_words(&run.listed.manifest) == clients))
        .then_some(clients)
}

/// Counts the runs that have a row of fsync times for which `is_counted` holds.
fn runs_with_fsync(causes: &[&CausesRow], is_counted: fn(Judgement) -> bool) -> u64 {
    let rows = causes.iter().filter(|row| row.metric == "wal_fsync_p99_ms" && row.judged.is_some_and(is_counted));
    rows.map(|row| &row.run).collect::<BTreeSet<_>>().len() as u64
}

fn verdict(
    analysis: &Analysis,
    group: &[&RunAnalysis],
    delta: &[DeltaRow],
    pooling: Pooling,
    benchmark: &[Variant],
) -> Verdict {
    let first = group[0];
    let kind = first.main_kind().to_owned();
    let causes: Vec<&CausesRow> = group.iter().flat_map(|run| run.results.causes.iter()).collect();
    let recovery: Vec<&RecoveryRow> = group.iter().filter_map(|run| run.results.recovery.last()).collect();
    let recovery = (!recovery.is_empty()).then(|| pooled(&recovery));
    let recovered = recovery.as_ref().filter(|row| row.recovery.runs > 0 && first.factors.fault.is_some());
    let effects = delta.iter().find(|row| row.kind == kind && row.compared != Compared::AfterBefore);
    let effects = effects.filter(|_| !first.is_benchmark());
    let gaps = analysis.describe_gaps(group, pooling);
    let mut statement = Statement::new(analysis, group, &kind, gaps.is_none());
    if first.is_benchmark() {
        statement.compare_with_first(&observe_variant(first.experiment.within_sweep(), group, analysis), benchmark);
    }
    let Statement { findings, mut headline, mut lines, against } = statement;
    lines.extend(circumstances(group, effects.is_some()));
    if let Some(caveat) = group.iter().find_map(|run| idle_caveat(&run.listed.faults)) {
        headline = format!("{headline} {caveat}");
    }
    if let Some(caveat) = unconfirmed_fault_caveat(first, &findings) {
        headline = format!("{headline} {caveat}");
    }
    if let Some(held) = HeldBack::sum(group.iter().filter_map(|run| run.listed.held_back)) {
        headline = format!("{headline} {}.", text::capitalized(&held.to_string()));
    }
    let no_ops = NoOps::sum(group.iter().map(|run| &*run.results.no_ops));
    for warning in no_ops.warnings() {
        headline = format!("{headline} {}.", text::capitalized(&warning));
    }
    lines.extend(no_ops.describe().map(|counts| ("no-op requests", counts)));
    if let Some(gaps) = gaps {
        headline += " The recording is incomplete.";
        lines.push(("incomplete", gaps));
    }
    let uses_baselines = effects.is_some_and(|row| row.compared == Compared::DuringBaseline);
    let baselines = if uses_baselines { analysis.all_baselines(group) } else { Vec::new() };
    if let Some(caveat) = interference::caveat(&manifests(group), &manifests(&baselines), &findings) {
        headline = format!("{headline} {caveat}");
    }

    let [throughput, p50, p90, p99, not_ok] =
        [Metric::Throughput, Metric::P50, Metric::P90, Metric::P99, Metric::NotOkShare]
            .map(|metric| effects.map(|row| row.effect(metric)).unwrap_or_default());
    let [p90, p99] = [p90, p99].map(|effect| effect.estimate.is_some_and(|ratio| ratio.is_supported).then_some(effect));
    let beyond_noise = [p50, throughput].into_iter().chain(p99.or(p90)).filter_map(is_beyond_noise);
    let has_harm = findings.iter().any(Finding::is_harm);
    let is_better =
        findings.iter().any(|finding| finding.compares_variants && matches!(finding.answer, Answer::Better(_)));
    let differs = (first.is_benchmark() && benchmark.len() > 1).then_some(is_better);
    let has_interval = [throughput, p50].into_iter().chain(p99).any(|effect| effect.ratio_low.is_some());
    let others = group.iter().fold(OtherClients::default(), |sum, run| sum + *run.results.other_clients);
    let has_all_failures = group.iter().chain(&baselines).all(|run| run.listed.manifest.has_all_failures());
    let row = VerdictRow {
        run: (pooling == Pooling::Run).then(|| first.name().to_owned()),
        label: first.factors.label.clone(),
        factors: first.factors.clone(),
        experiment: first.experiment.clone(),
        sentence: if lines.is_empty() {
            headline.clone()
        } else {
            lines.iter().map(|(title, text)| format!("{title}: {text}")).collect::<Vec<_>>().join("; ") + "."
        },
        headline: Some(headline),
        leases_lost: others.leases.map(|leases| leases.lost),
        lock_lost: others.lock.map(|lock| lock.lost),
        lock_free_s: others.lock.map(|lock| lock.free_ns as f64 / 1e9),
        watch_late_s: others.watches.map(|watches| watches.late_ns as f64 / 1e9),
        watch_delay_s: others.watches.map(|watches| watches.delay_ns as f64 / 1e9),
        watch_missed: others.watches.map(|watches| watches.missed),
        compared: effects.map(|row| row.compared),
        runs: group.len() as u64,
        throughput: EffectColumns(throughput),
        response_p50: EffectColumns(p50),
        response_p99: EffectColumns(p99.unwrap_or_default()),
        interval: effects.and_then(|row| row.interval).filter(|_| has_interval),
        not_ok_share: not_ok.value.filter(|share| has_all_failures || *share > 0.0),
        not_ok_share_reference: not_ok.reference.filter(|_| has_all_failures),
        not_ok_p: effects.and_then(lost_p).filter(|_| has_all_failures),
        has_effect: beyond_noise.chain(differs).chain(has_harm.then_some(true)).max(),
        baselines: effects.and_then(|row| row.baselines),
        leader_changes: group.iter().map(|run| run.leader_changes.len() as u64).sum(),
        leaderless_s: causes
            .iter()
            .filter(|row| row.metric == "leaderless_s")
            .filter_map(|row| row.all)
            .reduce(f64::max),
        fsync_raised: runs_with_fsync(&causes, |judgement| judgement == Judgement::Raised),
        fsync_judged: runs_with_fsync(&causes, |_| true),
        recovery: recovered.map(|row| row.recovery),
        response_p50_recovery: recovered.map(|row| row.response_p50_recovery),
        response_p99_recovery: recovered.map(|row| row.response_p99_recovery),
        longest_gap_s: recovery.as_ref().and_then(|row| row.longest_gap_most_s),
        client_saturated: count_saturated(group) as u64,
        disturbed: count_disturbed(group),
        kind: Some(kind).filter(|kind| !kind.is_empty()),
        clients: clients(group),
    };
    Verdict { row, findings, lines, against, runs: group.iter().map(|run| run.name().to_owned()).collect() }
}
