//! Finds out whether a maintenance task ended the harm of a fault that stayed in force.

use run_folder::spec::Effect;

use super::all_clear::{is_compared, points_to_harm};
use crate::compare::{Finding, StretchFindings};
use crate::observe::Quantity;
use crate::observe::stretches::FaultState;

/// What became of the harm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ActionOutcome {
    /// No request was due after the task.
    Untested,
    Remained,
    Unknown,
    Ended,
}

/// The stretches before and after a task.
#[derive(Debug)]
pub(crate) struct ActionEffect<'a> {
    pub(crate) task: Effect,
    pub(crate) outcome: ActionOutcome,
    /// Each quantity that was harmed in either stretch: before the task, and after it.
    pub(crate) changes: Vec<[&'a Finding; 2]>,
}

impl<'a> ActionEffect<'a> {
    /// Returns the task that did the most against a harm; of equal ones the last.
    pub(super) fn find(stretches: &'a [StretchFindings]) -> Option<Self> {
        let effects = &stretches.first()?.time.effects;
        let tasks =
            (0..effects.len()).filter(|&number| effects[number].is_maintenance() && !effects[number].is_burst());
        tasks.filter_map(|number| Self::new(stretches, number)).max_by_key(|effect| effect.outcome)
    }

    fn new(stretches: &'a [StretchFindings], task: usize) -> Option<Self> {
        let before = stretches.iter().rfind(|stretch| stretch.time.states[task] == FaultState::Pending)?;
        let after = stretches.iter().find(|stretch| stretch.time.states[task] == FaultState::Ended)?;
        let faults = before.time.in_force();
        // A fault that ended meanwhile could take the credit.
        if faults.is_empty() || faults != after.time.in_force() || !before.findings.iter().any(Finding::is_harm) {
            return None;
        }
        let outcome = if after.get(Quantity::MEDIAN).is_none_or(|median| median.level.is_none()) {
            ActionOutcome::Untested
        } else if after.findings.iter().any(Finding::is_harm) {
            ActionOutcome::Remained
        } else if is_compared(&after.findings) && !after.findings.iter().any(points_to_harm) {
            ActionOutcome::Ended
        } else {
            ActionOutcome::Unknown
        };
        let changes = [
            Quantity::THROUGHPUT,
            Quantity::PINNED_THROUGHPUT,
            Quantity::FAILED,
            Quantity::MEDIAN,
            Quantity::P99,
            Quantity::P90,
        ]
        .into_iter()
        .filter_map(|quantity| Some([before.get(quantity)?, after.get(quantity)?]))
        .filter(|sides| sides.iter().all(|side| side.level.as_ref().is_some_and(|level| !level.has_failed_early())))
        .filter(|sides| sides.iter().any(|side| side.is_harm()));
        Some(Self { task: before.time.effects[task], outcome, changes: changes.collect() })
    }
}
