//! Collects what [`Summary`] needs from the analyzer's model and verdicts.

use analyze_measure::model::{Analysis, Pooling};
use findings::design::group;
use findings::text::summary::Summary;
use findings::{AbsentRun, JudgedExperiment};
use run_folder::manifest::Role;

use super::overview;
use super::variants::observe_run;
use super::verdict::Verdict;

/// Whether several experiments are selected, so that one headline cannot speak for them.
pub fn has_several_experiments(analysis: &Analysis) -> bool {
    analysis.repeats(Pooling::Experiment).iter().filter(|runs| runs[0].factors.role == Role::Experiment).count() > 1
}

/// Returns each sweep's id and summary; runs outside of sweeps count as one. `verdicts` use [`Pooling::Repeats`].
pub fn by_sweep(analysis: &Analysis, verdicts: &[Verdict]) -> Vec<(Option<String>, Summary)> {
    let experiments = overview::experiments(analysis).into_iter().zip(analysis.repeats(Pooling::Repeats));
    let judged = experiments.zip(verdicts).map(|(((mut experiment, first), runs), verdict)| {
        experiment.label = first.experiment.within_sweep();
        JudgedExperiment {
            experiment,
            findings: verdict.findings.clone(),
            is_all_clear: verdict.is_all_clear,
            kind: first.main_kind(),
            manifests: runs.iter().map(|run| &run.listed.manifest).collect(),
            observations: runs.into_iter().map(observe_run).collect(),
        }
    });
    let sweeps = group(judged, |a, b| a.experiment.factors.sweep == b.experiment.factors.sweep);
    let summaries = sweeps.into_iter().map(|experiments| {
        let sweep = experiments[0].experiment.factors.sweep.clone();
        let summary = Summary::new(&experiments, &find_absent(analysis, sweep.as_deref()));
        (sweep, summary)
    });
    summaries.collect()
}

fn find_absent(analysis: &Analysis, sweep: Option<&str>) -> Vec<AbsentRun> {
    let missing = analysis.missing().iter().filter(|run| run.is_selected && !run.is_excluded);
    let absent = missing.filter(|run| run.sweep.as_deref() == sweep);
    absent.map(|run| AbsentRun { label: run.labels.first().cloned(), fault: run.fault.clone() }).collect()
}
