//! Leaves out the experiments of a built-in plan that this machine cannot record. A plan file is refused instead.

use itertools::Itertools;
use recorder_system::error::Result;
use run_folder::in_words::counted;
use run_folder::manifest::Role;
use run_folder::sweep::LeftOut;

use crate::plan::sweep::SweepPlan;
use crate::resolve::{ResolvedCluster, sandbox};
use crate::ui::terminal;

/// Removes the runs that a sandbox cannot record here, with a warning. If no experiment would remain, keeps all for the
/// refusal.
pub(super) fn remove_impossible(plan: &mut SweepPlan) -> Result<Option<LeftOut>> {
    let mut possible = Vec::new();
    let mut labels = Vec::new();
    let mut shortages = Vec::new();
    for run in &plan.runs {
        let problems = sandbox::problems(&run.spec.cluster, &run.spec.faults().collect_vec())?;
        if problems.is_empty() {
            possible.push(run.clone());
        } else {
            labels.push(run.spec.label.clone());
            shortages.extend(problems.iter().map(|problem| problem.shortage));
        }
    }
    if labels.is_empty() || possible.iter().all(|run| run.role != Role::Experiment) {
        return Ok(None);
    }
    plan.runs = possible;
    // Shorter labels first, so that loss5 comes before loss10.
    labels.sort_by_key(|label| (label.as_str().len(), label.clone()));
    labels.dedup();
    terminal::line(format_args!(
        "warning: this sweep leaves out {} ({}); to record everything, {}",
        counted(labels.len(), "experiment"),
        labels.iter().join(", "),
        shortages.iter().map(|shortage| shortage.remedy).unique().join(", and ")
    ));
    let missing = shortages.iter().map(|shortage| shortage.missing).unique().join(" and ");
    Ok(Some(LeftOut { labels, reason: format!("it lacked {missing}") }))
}

/// Says in a dry run what the sweep itself would be refused for.
pub(super) fn warn_of_refusal(plan: &SweepPlan) -> Result<()> {
    for run in &plan.runs {
        if let Some(problem) =
            sandbox::problems(&run.spec.cluster, &run.spec.faults().collect_vec())?.into_iter().next()
        {
            terminal::line(format_args!(
                "warning: {}",
                problem.error.context("this sweep cannot be recorded on this machine")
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
