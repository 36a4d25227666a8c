//! Leaves out the experiments of a built-in plan that this machine cannot record. A plan file is refused instead.

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use run_folder::SweepManifest;
use run_folder::in_words::counted;
use run_folder::manifest::Role;
use run_folder::sweep::LeftOut;

use crate::plan::sweep::SweepPlan;
use crate::resolve::{ResolvedCluster, sandbox};
use crate::ui::terminal;

/// Removes the runs that a sandbox cannot record here. If no experiment would remain, keeps all for the refusal.
pub(super) fn remove_impossible(plan: &mut SweepPlan) -> Result<Option<LeftOut>> {
    let mut possible = Vec::new();
    let mut labels = Vec::new();
    let mut problems = Vec::new();
    for run in &plan.runs {
        // The first problem suffices as a reason; `doctor` has the others.
        match sandbox::problems(&run.spec.cluster, &run.spec.faults().collect_vec())?.into_iter().next() {
            Some(problem) => {
                labels.push(run.spec.label.clone());
                problems.push(problem);
            }
            None => possible.push(run.clone()),
        }
    }
    if labels.is_empty() || possible.iter().all(|run| run.role != Role::Experiment) {
        return Ok(None);
    }
    plan.runs = possible;
    // Shorter labels first, so that loss5 comes before loss10.
    labels.sort_by_key(|label| (label.as_str().len(), label.clone()));
    labels.dedup();
    Ok(Some(LeftOut { labels, reason: problems.iter().map(Error::message).unique().join("; ") }))
}

/// Says in a dry run what the sweep itself would be refused for.
pub(super) fn warn_of_refusal(plan: &SweepPlan) -> Result<()> {
    for run in &plan.runs {
        if let Some(problem) =
            sandbox::problems(&run.spec.cluster, &run.spec.faults().collect_vec())?.into_iter().next()
        {
            terminal::line(format_args!(
                "warning: {}",
                problem.context("this sweep cannot be recorded on this machine")
            ));
            break;
        }
    }
    Ok(())
}

/// Removes the controls whose faults are impossible on an external cluster, since the user did not ask for them.
pub(super) fn remove_unsupported_controls(plan: &mut SweepPlan, cluster: &ResolvedCluster) {
    let (controls, others): (Vec<_>, Vec<_>) = plan.runs.iter().partition(|run| run.role == Role::Control);
    // The refusal of an experiment says more.
    if others.iter().any(|run| cluster.check_external_faults(&run.spec).is_err()) {
        return;
    }
    let mut unsupported = Vec::new();
    for control in controls.into_iter().map(|run| &run.spec).unique_by(|spec| &spec.label) {
        if let Err(error) = cluster.check_external_faults(control) {
            terminal::line(format_args!("note: the control {} is left out: {}", control.label, error.message()));
            unsupported.push(control.label.clone());
        }
    }
    plan.runs.retain(|run| !unsupported.contains(&run.spec.label));
}

/// Names the experiments that a sweep leaves out, if any.
pub(super) fn print(sweep: &SweepManifest) {
    if let Some(LeftOut { labels, reason }) = &sweep.left_out {
        terminal::line(format_args!(
            "warning: this sweep leaves out {} ({}): {reason}\nhint: `recorder doctor` says how to get what is missing",
            counted(labels.len(), "experiment"),
            labels.iter().join(", ")
        ));
    }
}
