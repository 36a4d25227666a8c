//! The rows of the table: verdicts on single runs, or on the repeats of a label.

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::causes::{CausesRow, Judgement};
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::recovery::{Pooled, RecoveryTime};
use analyze_measure::table_row::{TableRow, table_row};
use analyze_read::load::Factors;
use analyze_read::numbers::counted;
use findings::design::{ExperimentName, with_details};
use findings::recovery::Recovery;
use findings::variants::Variant;
use findings::{Answer, Certainty, Finding, Harm};
use polars::prelude::*;
use run_folder::other_clients::OtherClients;

use super::columns::{EffectColumns, RecoveryColumns, is_beyond_noise, lost_p};
use super::conclusion::{Conclusion, clients, count_disturbed, count_saturated};
use crate::conclusions::variants::benchmark;
use crate::effects::answers::AnswerColumns;
use crate::effects::delta::{self, Compared, DeltaRow, IntervalKind};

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
             (see {judged}_answer and --findings)";
        baselines: Option<u64>, "count",
            "number of baseline (fault-free) runs used for comparison; null if phases of the same run are compared";
        clients: Option<String>, "text", "which members the clients were connected to";
        leader_changes: u64;
        leaderless_s: Option<f64>, "s",
            "total time in which no majority of members reported a leader, in the worst run. Slow status responses do \
             not count as leaderless";
        fsync_raised: u64, "count", "runs with elevated fsync latency";
        fsync_judged: u64, "count", "runs in which fsync latency could be evaluated";
        recovery: RecoveryColumns;
        response_p50_recovery: RecoveryColumns;
        response_p99_recovery: RecoveryColumns;
        longest_gap_s: Option<f64>, "s",
            "longest time without an acknowledged write after the fault started";
        client_saturated: u64, "count", "runs in which the load generator was saturated, which may distort results";
        headline: Option<String>, "text",
            "the fault, what the clients got, and what else matters most, in at most five sentences; for a sweep, the \
             headline of its worst experiment";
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
        answers: AnswerColumns;
    }
}

/// The findings of a run or a label.
#[derive(Debug, Clone, PartialEq)]
pub struct Verdict {
    /// Its row of the table.
    pub row: VerdictRow,
    /// The names of its runs.
    pub runs: Vec<String>,
    /// In reading order.
    pub findings: Vec<Finding>,
    /// Its place in the order of harm.
    pub rank: Harm,
    /// Whether it may be said that no harm was found.
    pub is_all_clear: bool,
    /// Title and description of each listed finding, and of the circumstances.
    pub lines: Vec<(&'static str, String)>,
    /// For an experiment without a fault: the label that its latency and throughput are compared with.
    pub against: Option<String>,
}

impl Verdict {
    /// Returns the sentences that it opens with.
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
}

/// Returns the verdict on each group of [`Analysis::repeats`].
pub fn by_repeats(analysis: &Analysis, pooling: Pooling) -> Vec<Verdict> {
    let groups = analysis.repeats(pooling).into_iter().zip(delta::without_answers(analysis, pooling));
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

/// Counts the runs that have a row of fsync times for which `is_counted` holds.
fn runs_with_fsync(causes: &[&CausesRow], is_counted: fn(Judgement) -> bool) -> u64 {
    let rows = causes.iter().filter(|row| row.metric == "wal_fsync_p99_ms" && row.judged.is_some_and(is_counted));
    rows.map(|row| &row.run).collect::<BTreeSet<_>>().len() as u64
}

fn pool_recoveries(group: &[&RunAnalysis], time: fn(&Recovery) -> Option<RecoveryTime>) -> RecoveryColumns {
    let recoveries: Vec<_> = group.iter().filter_map(|run| run.results.recording.recovery.as_ref()).collect();
    let times: Vec<_> = recoveries.iter().copied().filter_map(time).collect();
    RecoveryColumns((!recoveries.is_empty()).then(|| Pooled::from_times(&times)))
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
    let recordings = group.iter().map(|run| &*run.results.recording);
    let effects = delta.iter().find(|row| row.kind == kind && row.compared != Compared::AfterBefore);
    let effects = effects.filter(|_| !first.is_benchmark());
    let uses_baselines = effects.is_some_and(|row| row.compared == Compared::DuringBaseline);
    let baselines = if uses_baselines { analysis.all_baselines(group) } else { Vec::new() };
    let Conclusion { findings, rank, is_all_clear, headline, lines, against } =
        Conclusion::new(analysis, group, pooling, benchmark);

    let [throughput, p50, p90, p99, not_ok] =
        [Metric::Throughput, Metric::P50, Metric::P90, Metric::P99, Metric::NotOkShare]
            .map(|metric| effects.map(|row| row.effect(metric)).unwrap_or_default());
    let [p90, p99] = [p90, p99].map(|effect| effect.estimate.is_some_and(|ratio| ratio.is_supported).then_some(effect));
    let beyond_noise = [p50, throughput].into_iter().chain(p99.or(p90)).filter_map(is_beyond_noise);
    let has_harm = findings.iter().any(Finding::is_harm);
    // Without harm, ratios that include a disturbed time or a gap show neither an effect nor its absence.
    let is_misleading = !has_harm
        && findings.iter().any(|finding| {
            finding.has_bad_evidence() || finding.answer.certainty() == Some(Certainty::UndisturbedPart)
        });
    let is_better =
        findings.iter().any(|finding| finding.compares_variants && matches!(finding.answer, Answer::Better(_)));
    let differs = (first.is_benchmark() && benchmark.len() > 1).then_some(is_better);
    let has_interval = [throughput, p50].into_iter().chain(p99).any(|effect| effect.ratio_low.is_some());
    let others = recordings.clone().fold(OtherClients::default(), |sum, run| sum + run.other_clients);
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
        has_effect: if is_misleading {
            None
        } else {
            beyond_noise.chain(differs).chain(has_harm.then_some(true)).max()
        },
        baselines: effects.and_then(|row| row.baselines),
        leader_changes: group.iter().map(|run| run.leader_changes.len() as u64).sum(),
        leaderless_s: causes
            .iter()
            .filter(|row| row.metric == "leaderless_s")
            .filter_map(|row| row.all)
            .reduce(f64::max),
        fsync_raised: runs_with_fsync(&causes, |judgement| judgement == Judgement::Raised),
        fsync_judged: runs_with_fsync(&causes, |_| true),
        recovery: pool_recoveries(group, |recovery| Some(recovery.throughput)),
        response_p50_recovery: pool_recoveries(group, |recovery| recovery.median),
        response_p99_recovery: pool_recoveries(group, |recovery| recovery.tail),
        longest_gap_s: recordings.filter_map(|run| run.longest_gap_s).reduce(f64::max),
        client_saturated: count_saturated(group) as u64,
        disturbed: count_disturbed(group),
        kind: Some(kind).filter(|kind| !kind.is_empty()),
        clients: clients(group),
        answers: AnswerColumns::new(&findings, |metric| effects?.effect(metric).ratio_interval()),
    };
    let runs = group.iter().map(|run| run.name().to_owned()).collect();
    Verdict { row, runs, findings, rank, is_all_clear, lines, against }
}
