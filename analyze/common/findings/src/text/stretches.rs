//! Words what happened in the stretches of a run with several faults.

use std::ops::Range;

use run_folder::spec::{Effect, Maintenance};

use super::measurement::MeasurementWording;
use super::numbers::counted;
use super::{enumerate, numbers};
use crate::claims::action::{ActionEffect, ActionOutcome};
use crate::claims::measurement::Measurement;
use crate::compare::StretchFindings;
use crate::observe::Quantity;
use crate::observe::stretches::{FaultState, StretchTime};

/// The most faults that are named for a stretch.
const FAULTS_MAX: usize = 3;

/// Formats a time of a run, as in `5.0 to 8.0 s`.
pub(super) fn span(span_ns: &Range<i64>) -> String {
    format!("{:.1} to {:.1} s", span_ns.start as f64 / 1e9, span_ns.end as f64 / 1e9)
}

/// Says when a stretch was, as in `from 5.0 to 8.0 s into the run (during both faults)`.
fn time(time: &StretchTime) -> String {
    let periods = time.periods;
    match time.states[..] {
        [FaultState::InForce | FaultState::BetweenPulses] => circumstances(time),
        _ => {
            let parts = if periods > 1 { format!("in {periods} periods ") } else { String::new() };
            format!("{parts}from {} into the run ({})", span(&time.span_ns), faults_in_force(time))
        }
    }
}

/// As [`time`], without the seconds, as in `during both faults`.
pub(super) fn circumstances(time: &StretchTime) -> String {
    let periods = time.periods as u64;
    match time.states[..] {
        [FaultState::InForce] => format!("during the {}", counted(periods, "pulse")),
        [FaultState::BetweenPulses] => format!("in the {} between the pulses", counted(periods, "gap")),
        _ => faults_in_force(time),
    }
}

fn faults_in_force(time: &StretchTime) -> String {
    let names: Vec<String> = time.in_force().into_iter().map(|number| name(&time.effects, number)).collect();
    let has_tasks = time.effects.iter().any(|effect| effect.is_maintenance());
    let last_task = (0..time.effects.len())
        .rfind(|&number| time.states[number] == FaultState::Ended && time.effects[number].is_maintenance());
    let during = match (&names[..], time.effects.len()) {
        ([], _) if time.states.contains(&FaultState::BetweenPulses) => "between the pulses".to_owned(),
        ([], _) => "while no fault was in force".to_owned(),
        ([_, _], 2) if !has_tasks => "during both faults".to_owned(),
        ([only], _) if last_task.is_none() => format!("during {only} alone"),
        _ => format!("during {}", enumerate(&names, FAULTS_MAX)),
    };
    match last_task {
        Some(task) => format!("{during}, after {}", name(&time.effects, task)),
        None => during,
    }
}

/// Names one of a run's faults by its kind, and by its position among faults of the same kind.
fn name(effects: &[Effect], number: usize) -> String {
    let kind = noun(effects[number]);
    let count_in = |effects: &[Effect]| effects.iter().filter(|other| noun(**other) == kind).count();
    match (count_in(&effects[..number]), count_in(effects)) {
        (_, 1) => format!("the {kind}"),
        (0, _) => format!("the first {kind}"),
        (1, _) => format!("the second {kind}"),
        (earlier, _) => format!("{kind} number {}", earlier + 1),
    }
}

pub(super) fn noun(effect: Effect) -> &'static str {
    match effect {
        Effect::Delay { .. } => "delay",
        Effect::Loss { .. } | Effect::Gemodel { .. } => "packet loss",
        Effect::Rate { .. } => "bandwidth limit",
        Effect::Partition => "partition",
        Effect::Duplicate { .. } => "duplication",
        Effect::Reorder { .. } => "reordering",
        Effect::Corrupt { .. } => "corruption",
        Effect::Pause => "pause",
        Effect::Kill => "downtime",
        Effect::Cpu { .. } => "CPU limit",
        Effect::Fsync { .. } => "fsync delay",
        Effect::Pass => "pass-through fault",
        Effect::Null => "null fault",
        Effect::Maintain { task } => match task {
            Maintenance::Defrag => "defragmentation",
            Maintenance::Compact => "compaction",
            Maintenance::Snapshot => "backup",
            Maintenance::MoveLeader => "transfer of leadership",
            Maintenance::Restart => "restart",
            Maintenance::Upgrade { .. } => "upgrade",
            Maintenance::Replace => "replacement",
            Maintenance::Burst { .. } => "burst",
        },
    }
}

/// Returns a line for each stretch.
pub(super) fn lines(stretches: &[StretchFindings], wording: MeasurementWording<'_>) -> Vec<(&'static str, String)> {
    let wording = MeasurementWording { has_references: false, ..wording };
    let lines = stretches.iter().map(|stretch| {
        ("stretch", format!("{}: {}", time(&stretch.time), wording.describe(&Measurement::from_stretch(stretch))))
    });
    lines.collect()
}

/// Says what a task changed. The lines of the stretches have the other numbers.
pub(super) fn action(effect: &ActionEffect<'_>) -> String {
    // What the task did not cure says the most about its outcome.
    let telling = effect.changes.iter().find(|[_, after]| after.is_harm()).or(effect.changes.first());
    let change = telling.and_then(|[before, after]| {
        let quantity = before.quantity;
        let [before, after] = [before.level.as_ref()?, after.level.as_ref()?].map(|level| match quantity {
            Quantity::FAILED => numbers::value(quantity.unit(), level.value),
            _ => numbers::level(quantity, level),
        });
        Some(format!(": {} went from {before} before it to {after} after it", quantity.noun()))
    });
    let task = noun(effect.task);
    let outcome = match effect.outcome {
        ActionOutcome::Untested => return format!("no request was sent after the {task}, so its effect is unknown"),
        ActionOutcome::Ended => format!("the {task} ended the harm"),
        ActionOutcome::Remained => format!("harm remained after the {task}"),
        ActionOutcome::Unknown => format!("it is not certain that the {task} ended all harm"),
    };
    outcome + &change.unwrap_or_default()
}
