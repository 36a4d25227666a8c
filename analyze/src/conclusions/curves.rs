//! Finds the experiments that differ only in the strength of their fault, and names these curves for legends.

use std::collections::HashMap;
use std::fmt;

use findings::design::{Condition, describe_differences, group};
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::SeverityScale;

use crate::effects::severity::Aim;
use crate::model::RunAnalysis;

/// The strength of a run's fault. It is displayed with its unit.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Strength {
    pub(crate) fault_kind: &'static str,
    pub(crate) value: f64,
    /// The target, and whatever else tells the curve from others with this kind of fault.
    pub(crate) curve: String,
}

impl fmt::Display for Strength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format_strength(self.fault_kind, self.value))
    }
}

pub(crate) fn format_strength(fault_kind: &str, value: f64) -> String {
    format!("{} {}", (value * 1e4).round() / 1e4, strength_unit(fault_kind))
}

pub(crate) fn strength_unit(fault_kind: &str) -> &'static str {
    match SeverityScale::of_kind(fault_kind).map_or("", |scale| scale.unit) {
        "percent" => "%",
        "mbit_per_s" => "Mbit/s",
        unit => unit,
    }
}

/// Says what the strength of a kind of fault measures.
pub(crate) fn strength_name(fault_kind: &str) -> &str {
    match fault_kind {
        "loss" => "packet loss",
        "gemodel" => "packet loss in bursts",
        "fsync" => "fsync delay",
        "cpu" => "CPU limit",
        "rate" => "bandwidth limit",
        kind => kind,
    }
}

struct Curve<'a> {
    aim: Aim,
    runs: Vec<&'a RunAnalysis>,
    name: String,
}

impl Curve<'_> {
    fn accepts(&self, run: &RunAnalysis, aim: &Aim) -> bool {
        let first = self.runs[0];
        // Within a family, another setting of the fault may follow its strength, as jitter follows a delay.
        let is_related = aim.faults == self.aim.faults || run.factors.family == first.factors.family;
        let is_taken = self
            .runs
            .iter()
            .any(|other| other.factors.value == run.factors.value && other.experiment != run.experiment);
        let is_same_setup = run.factors.is_comparable(&first.factors) && aim.target == self.aim.target;
        // The older scripts record the name of whichever member was a follower, so only their labels tell what belongs together.
        let is_imported_family = run.factors.family == first.factors.family
            && [run, first].iter().all(|run| run.listed.manifest.imported.is_some());
        (is_imported_family || (is_related && is_same_setup))
            && !is_taken
            && aim.fault_kind == self.aim.fault_kind
            && describe_window(run) == describe_window(first)
    }
}

/// Returns the strength of each experiment that has one, by the name of the run.
pub(crate) fn find_strengths<'a>(runs: impl Iterator<Item = &'a RunAnalysis>) -> HashMap<&'a str, Strength> {
    let mut curves: Vec<Curve<'a>> = Vec::new();
    for run in runs.filter(|run| has_strength(run)) {
        let Some(aim) = Aim::of(&run.listed) else { continue };
        if let Some(curve) = curves.iter_mut().find(|curve| curve.accepts(run, &aim)) {
            curve.runs.push(run);
            if aim.target != curve.aim.target {
                "different members".clone_into(&mut curve.name);
            }
        } else {
            let name = if run.listed.manifest.knows("spec.fault.target") { &aim.target } else { "unknown member" };
            curves.push(Curve { name: name.to_owned(), aim, runs: vec![run] });
        }
    }
    name_curves(&mut curves);
    let strengths = curves.iter().flat_map(|curve| {
        curve.runs.iter().filter_map(|run| {
            let strength =
                Strength { fault_kind: curve.aim.fault_kind, value: run.factors.value?, curve: curve.name.clone() };
            Some((run.name(), strength))
        })
    });
    strengths.collect()
}

pub(crate) fn has_strength(run: &RunAnalysis) -> bool {
    run.factors.role == Role::Experiment && run.factors.value.is_some()
}

fn name_curves(curves: &mut [Curve<'_>]) {
    extend_equal_names(curves, |runs| runs.iter().map(|run| describe_clients(run).to_owned()).collect());
    // Otherwise a legend would blame the first fault for everything.
    for curve in curves.iter_mut().filter(|curve| curve.runs.iter().any(|run| run.factors.condition.faults.len() > 1)) {
        curve.name += ", plus other faults";
    }
    if curves.iter().any(|curve| describe_window(curve.runs[0]) != describe_window(curves[0].runs[0])) {
        curves.iter_mut().for_each(|curve| curve.name += describe_window(curve.runs[0]));
    }
    extend_equal_names(curves, |runs| {
        runs.iter().map(|run| format!(", {}", run.factors.sweep.as_deref().unwrap_or("no sweep"))).collect()
    });
    extend_equal_names(curves, |runs| {
        let conditions: Vec<Condition> = runs.iter().map(|run| without_strength(&run.factors.condition)).collect();
        describe_differences(&conditions).iter().map(|details| format!(", {}", details.join(", "))).collect()
    });
    extend_equal_names(curves, |runs| runs.iter().map(|run| format!(", {}", run.experiment.within_sweep())).collect());
}

/// Appends a detail to names that are still equal, if it tells them apart. `describe` gets a run of each such curve.
fn extend_equal_names(curves: &mut [Curve<'_>], describe: impl Fn(&[&RunAnalysis]) -> Vec<String>) {
    for namesakes in group(curves, |a, b| a.name == b.name && a.aim.fault_kind == b.aim.fault_kind) {
        let runs: Vec<_> = namesakes.iter().map(|curve| curve.runs[0]).collect();
        let details = describe(&runs);
        if details.iter().any(|detail| *detail != details[0]) {
            namesakes.into_iter().zip(&details).for_each(|(curve, detail)| curve.name += detail);
        }
    }
}

fn describe_clients(run: &RunAnalysis) -> &'static str {
    let manifest = &run.listed.manifest;
    match manifest.spec.target_has_clients() {
        Some(true) if manifest.imported.is_none() => " with clients",
        Some(false) if manifest.imported.is_none() => " without clients",
        _ => "",
    }
}

fn describe_window(run: &RunAnalysis) -> &'static str {
    if run.info.phases.parts().iter().all(|phase| matches!(phase, Phase::WarmUp | Phase::During)) {
        ", whole run"
    } else {
        ", part of the run"
    }
}

fn without_strength(condition: &Condition) -> Condition {
    let mut condition = condition.clone();
    condition.faults[0].effect = condition.faults[0].effect.without_severity();
    condition
}
