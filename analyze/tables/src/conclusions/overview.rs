//! Collects the experiments for [`findings::overview`], and returns its numbers as rows.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_measure::table_row::table_row;
use findings::overview::{Experiment, PHASES};
use findings::text::load;
use findings::{Finding, Harm, JudgedExperiment, LateResponses, Quantity};
use run_folder::phases::Phase;

use super::verdict::Verdict;
use crate::effects::curves::describe_target;
use crate::effects::delta::first_bound;
use crate::effects::repeats::Repeats;

/// The names of [`PHASES`] in columns.
pub const PHASE_NAMES: [&str; PHASES.len()] = ["before", "during", "after"];

/// Returns the repeats of each label, with the first of their runs.
pub fn experiments(analysis: &Analysis) -> Vec<(Experiment, &RunAnalysis)> {
    let study = analysis.study();
    let repeats = analysis.repeats(Pooling::Repeats).into_iter();
    repeats.map(|runs| (study.experiment(&ids(&runs), runs[0].experiment.to_string()), runs[0])).collect()
}

/// Returns the experiments with their place in the order of harm. `verdicts` are those of [`Pooling::Repeats`].
pub fn ranked(analysis: &Analysis, verdicts: &[Verdict]) -> Vec<(Experiment, Harm)> {
    let experiments = experiments(analysis).into_iter().zip(verdicts);
    experiments.map(|((experiment, _), verdict)| (experiment, verdict.rank)).collect()
}

table_row! {
    /// The repeats of an experiment.
    pub struct OverviewRow {
        repeats: Repeats;
        target: Option<String>, "text", "the fault's requested target, such as leader";
        attachment: Option<String>, "text", "the members that the clients use, as in --attach; null if unknown";
        ..phases: [PhaseColumns; "{phase}" in PHASE_NAMES];
        ..summary: SummaryColumns;
    }
}

table_row! {
    /// The other columns of a sweep's summary.
    pub(crate) struct SummaryColumns {
        kept: Option<f64>, "share", "throughput during the fault, divided by that without it; null at a fixed rate";
        #[wide] kept_low: Option<f64>, "share", "lower end of that share's interval, as in delta";
        #[wide] kept_high: Option<f64>, "share", "upper end of that interval";
        worst_member_kept: Option<f64>, "share", "the same share for the pinned clients that lost the most";
        longest_gap_s: Option<f64>, "s",
            "longest time without an acknowledged write after the fault started, in any run; null if writes were rare";
        #[wide] longest_recovery_s: Option<f64>, "s",
            "time from the fault's end until clients had recovered, in the worst run";
        #[wide] has_recovered: Option<bool>, "yes/no", "false if that time is a lower bound, because a recording ended first";
        #[wide] worst_median_ms: Option<f64>, "ms",
            "median of the requests that were hurt most; null if all fared alike";
        #[wide] answered_late_share: Option<f64>, "share",
            "requests that were answered only after the fault; null if few";
        leases_lost_share: Option<f64>, "share", "share of the leases that were lost; null without leases";
        reelections: Option<u64>, "count", "elections that the previous leader won again, over all runs";
        task_ms: Option<f64>, "ms", "how long a maintenance task took in the slowest run";
        cpu_cores: Option<f64>, "cores", "CPU time per second of all members together, over the whole run";
        cpu_us_per_request: Option<f64>, "us", "CPU time per second of all members, divided by during_ops_per_s";
        memory_peak_mib: Option<f64>, "MiB", "largest resident memory of any member";
        #[wide] load: String, "text", "when the clients send requests, such as 'closed loop, 10 workers'";
    }
}

table_row! {
    /// The requests of one phase.
    pub(crate) struct PhaseColumns {
        ops_per_s as "{phase}_ops_per_s": Option<f64>, "ops/s",
            "throughput; geometric mean over repeats. All of a run without a fault counts as during, and before shows \
             the baselines of a whole-run fault";
        p50_ms as "{phase}_response_due_p50_ms": Option<f64>, "ms",
            "median response time over all scheduled operations; geometric mean over repeats";
        p99_ms as "{phase}_response_due_p99_ms": Option<f64>, "ms", "p99 response time, likewise";
        bound_from as "{phase}_response_due_bound_from": Option<&'static str>, "text",
            "p50 if both percentiles are lower bounds, because they fall among unacknowledged operations in some run; \
             p99 if only that one is; otherwise null";
        not_ok_share as "{phase}_not_ok_share": Option<f64>, "share",
            "share of operations that were not acknowledged, including timeouts; null if not measured";
    }
}

/// Returns a row for each group of [`Pooling::Repeats`].
pub fn rows(analysis: &Analysis) -> Vec<OverviewRow> {
    let study = analysis.study();
    let rows = analysis.repeats(Pooling::Repeats).into_iter().map(|runs| {
        let is_incomplete = analysis.describe_gaps(&runs, Pooling::Repeats).is_some();
        let judged = study.judge(&ids(&runs), String::new(), is_incomplete);
        let manifest = &judged.experiment.manifest;
        let fault = if manifest.knows("spec.fault.target") { runs[0].factors.condition.faults.first() } else { None };
        OverviewRow {
            repeats: Repeats::new(&runs),
            target: fault.map(describe_target),
            attachment: manifest
                .knows("spec.workload.attachment")
                .then(|| manifest.spec.workload.attachment.to_string()),
            phases: PHASES.map(|phase| PhaseColumns::new(&judged.experiment, phase)),
            summary: SummaryColumns::new(&judged),
        }
    });
    rows.collect()
}

impl SummaryColumns {
    fn new(judged: &JudgedExperiment<'_>) -> Self {
        let experiment = &judged.experiment;
        let find = |quantity| judged.finding(quantity);
        let level = |quantity| find(quantity)?.level.as_ref();
        let kept = |quantity| find(quantity).filter(|_| experiment.has_fault()).and_then(Finding::known_ratio);
        let (kept_low, kept_high) =
            find(Quantity::THROUGHPUT).filter(|_| experiment.has_fault()).and_then(Finding::ratio_interval).unzip();
        let longest_s = |quantity| level(quantity).map(|ms| ms.range().1 / 1e3);
        Self {
            kept: kept(Quantity::THROUGHPUT).map(|kept| kept.value),
            kept_low,
            kept_high,
            worst_member_kept: kept(Quantity::PINNED_THROUGHPUT).map(|kept| kept.value),
            longest_gap_s: longest_s(Quantity::LONGEST_GAP),
            longest_recovery_s: longest_s(Quantity::RECOVERY),
            has_recovered: level(Quantity::RECOVERY).map(|time| !time.is_lower_bound()),
            worst_median_ms: level(Quantity::GROUP_MEDIAN).map(|median| median.value),
            answered_late_share: LateResponses::find(judged.findings.iter()).map(LateResponses::pooled_share),
            leases_lost_share: level(Quantity::LEASES_LOST).map(|lost| lost.value),
            reelections: level(Quantity::REELECTIONS).map(|elections| elections.events()),
            task_ms: judged.task_ms,
            cpu_cores: value(experiment, Phase::During, Quantity::CPU),
            cpu_us_per_request: value(experiment, Phase::During, Quantity::CPU_PER_REQUEST),
            memory_peak_mib: value(experiment, Phase::During, Quantity::PEAK_MEMORY),
            load: load::describe(&experiment.manifest.spec.workload),
        }
    }
}

/// Names the lower of the median and p99 of a phase that is a lower bound.
pub(super) fn first_bound_in(experiment: &Experiment, phase: Phase) -> Option<&'static str> {
    let levels = [Quantity::MEDIAN, Quantity::P99].map(|metric| (metric, experiment.level(phase, metric)));
    first_bound(levels.iter().map(|(metric, level)| (*metric, level.as_ref())))
}

impl PhaseColumns {
    fn new(experiment: &Experiment, phase: Phase) -> Self {
        Self {
            ops_per_s: value(experiment, phase, Quantity::THROUGHPUT),
            p50_ms: value(experiment, phase, Quantity::MEDIAN),
            p99_ms: value(experiment, phase, Quantity::P99),
            bound_from: first_bound_in(experiment, phase),
            not_ok_share: value(experiment, phase, Quantity::FAILED),
        }
    }
}

fn value(experiment: &Experiment, phase: Phase, quantity: Quantity) -> Option<f64> {
    experiment.level(phase, quantity).map(|level| level.value)
}
