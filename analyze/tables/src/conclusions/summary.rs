//! Collects what [`Summary`] needs from the analyzer's model and verdicts.

use analyze_measure::model::{Analysis, Pooling, ids};
use findings::AbsentRun;
use findings::design::group;
use findings::text::summary::Summary;
use run_folder::manifest::Role;

/// Whether several experiments are selected, so that one headline cannot speak for them.
pub fn has_several_experiments(analysis: &Analysis) -> bool {
    analysis.repeats(Pooling::Experiment).iter().filter(|runs| runs[0].factors.role == Role::Experiment).count() > 1
}

/// Returns each sweep's id and summary; runs outside of sweeps count as one.
pub fn by_sweep(analysis: &Analysis) -> Vec<(Option<String>, Summary)> {
    let study = analysis.study();
    let judged = analysis.repeats(Pooling::Repeats).into_iter().map(|runs| {
        let is_incomplete = analysis.describe_gaps(&runs, Pooling::Repeats).is_some();
        study.judge(&ids(&runs), runs[0].experiment.within_sweep(), is_incomplete)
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
    let missing = analysis.missing().iter().filter(|run| run.is_selected);
    let absent = missing.filter(|run| run.sweep.as_deref() == sweep);
    absent.map(|run| AbsentRun { label: run.labels.first().cloned(), fault: run.fault.clone() }).collect()
}
