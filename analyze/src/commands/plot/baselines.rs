//! Finds the baselines that a plot adds to the selected runs.

use analyze_measure::grouped::Grouping;
use analyze_measure::model::select::OpenRuns;
use analyze_read::load::Run;
use analyze_read::load::warnings::{about_references, distant_baselines};
use analyze_read::{Messages, Result};
use run_folder::manifest::Role;
use run_folder::phases::Phase;

/// Whether a run has no time before its fault, so that only a baseline can show what the fault did.
pub(super) fn has_whole_run_fault(runs: &[Run]) -> bool {
    let mut faulted = runs.iter().filter(|run| run.factors.fault.is_some());
    faulted.any(|run| run.info().is_ok_and(|info| !info.phases.parts().contains(&Phase::Before)))
}

/// Opens the baselines of the faults for which none is selected, unless the condition excludes them.
pub(super) fn open_missing_baselines(
    runs: &OpenRuns,
    grouping: &Grouping,
    messages: &mut Messages,
) -> Result<Vec<Run>> {
    let mut baselines = runs.matches.in_whole_folder()?.open_references(runs, messages)?;
    baselines.retain(|Run { factors: baseline, .. }| {
        let mut related = runs
            .iter()
            .map(|run| &run.factors)
            .filter(|run| run.is_comparable(baseline) && run.baseline_key() == baseline.baseline_key());
        baseline.role == Role::Baseline
            && related.clone().any(|run| run.fault.is_some())
            && related.all(|run| run.role != Role::Baseline)
    });
    if let Some(condition) = &grouping.condition
        && !baselines.is_empty()
    {
        baselines = condition.matching_runs(&baselines)?;
    }
    let [added, selected] = [&baselines, &runs.runs].map(|runs| runs.iter().map(|run| &run.listed).collect::<Vec<_>>());
    messages.warn_all(about_references(&added, &selected));
    messages.warn_all(selected.iter().find_map(|run| distant_baselines(run, added.iter().copied())));
    Ok(baselines)
}
