//! Collects the experiments for [`findings::overview`], and returns its numbers as rows.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_measure::per_run::runs::{target_asked, window};
use analyze_measure::table_row::table_row;
use findings::design::ExperimentName;
use findings::overview::{Experiment, PHASES};
use findings::text::load;
use findings::{Harm, Level, Quantity};
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::verdict::Verdict;
use crate::effects::curves::describe_target;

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
        experiment: ExperimentName;
        fault: Option<String>, "text", "injected faults, such as 'delay 20ms', joined by 'and'; null without a fault";
        fault_kind: Option<&'static str>, "text", "kind of the first fault, such as delay, loss, cpu or fsync";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null if not applicable";
        target: Option<String>, "text", "the fault's requested target, such as leader";
        attachment: Option<String>, "text", "the members that the clients use, as in --attach; null if unknown";
        load: String, "text", "when the clients send requests, such as 'closed loop, 10 workers'";
        label: String, "text", "the runs' label";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        role: Role, "text", "experiment, baseline (no fault) or control (no effect expected)";
        runs: u64, "count", "number of repeats";
        leader_changed: bool, "yes/no", "whether a leader change was seen in these runs; such repeats have a separate row";
        baselines: Option<u64>, "count",
            "for a whole-run fault, the number of baseline runs that the before_* columns show; otherwise null";
        cpu_cores: Option<f64>, "cores", "CPU time per second of all members together, over the whole run";
        memory_peak_mib: Option<f64>, "MiB", "largest resident memory of any member";
        ..phases: [PhaseColumns; "{phase}" in PHASE_NAMES];
        ..settings: SettingColumns;
        ..cost: CostColumns;
    }
}

table_row! {
    /// Settings that `list` and `factors` have under the same names.
    pub(crate) struct SettingColumns {
        target_asked: Option<String>, "text", "requested target of the first fault, such as leader";
        window: Option<&'static str>, "text", "\"full\" if the first fault lasts the whole run, otherwise \"mid\"";
    }
}

table_row! {
    /// What a request costs.
    pub(crate) struct CostColumns {
        cpu_us_per_request: Option<f64>, "us", "CPU time per second of all members, divided by during_ops_per_s";
    }
}

table_row! {
    /// The requests of one phase.
    pub(crate) struct PhaseColumns {
        ops_per_s as "{phase}_ops_per_s": Option<f64>, "ops/s",
            "throughput; geometric mean over repeats. All of a run without a fault counts as during";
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

impl OverviewRow {
    /// Creates the row of an experiment, given its first run.
    pub fn new(experiment: &Experiment, first: &RunAnalysis) -> Self {
        let Experiment { factors, manifest, baselines, .. } = experiment;
        let workload = &manifest.spec.workload;
        let fault = first.factors.condition.faults.first();
        Self {
            experiment: first.experiment.clone(),
            fault: factors.fault.clone(),
            fault_kind: fault.map(|fault| fault.effect.kind()),
            fault_value: factors.value,
            target: if manifest.knows("spec.fault.target") { fault.map(describe_target) } else { None },
            attachment: manifest.knows("spec.workload.attachment").then(|| workload.attachment.to_string()),
            load: load::describe(workload),
            label: factors.label.clone(),
            sweep: factors.sweep.clone(),
            role: factors.role,
            runs: experiment.runs.len() as u64,
            leader_changed: experiment.has_leader_change,
            baselines: (!baselines.is_empty()).then_some(baselines.len() as u64),
            cpu_cores: value(experiment, Phase::During, Quantity::Cpu),
            memory_peak_mib: value(experiment, Phase::During, Quantity::PeakMemory),
            phases: PHASES.map(|phase| PhaseColumns::new(experiment, phase)),
            settings: SettingColumns { target_asked: target_asked(manifest), window: window(manifest) },
            cost: CostColumns { cpu_us_per_request: value(experiment, Phase::During, Quantity::CpuPerRequest) },
        }
    }
}

impl PhaseColumns {
    fn new(experiment: &Experiment, phase: Phase) -> Self {
        let first_bound = [("p50", Quantity::Median), ("p99", Quantity::P99)]
            .into_iter()
            .find(|&(_, quantity)| experiment.level(phase, quantity).as_ref().is_some_and(Level::is_lower_bound));
        Self {
            ops_per_s: value(experiment, phase, Quantity::Throughput),
            p50_ms: value(experiment, phase, Quantity::Median),
            p99_ms: value(experiment, phase, Quantity::P99),
            bound_from: first_bound.map(|(name, _)| name),
            not_ok_share: value(experiment, phase, Quantity::Failed),
        }
    }
}

fn value(experiment: &Experiment, phase: Phase, quantity: Quantity) -> Option<f64> {
    experiment.level(phase, quantity).map(|level| level.value)
}
