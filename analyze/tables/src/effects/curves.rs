//! Orders and names the curves of [`group_curves`], for all tables and plots by the strength of a fault.

use std::collections::HashMap;
use std::fmt;

use analyze_measure::model::RunAnalysis;
use findings::design::{Condition, describe_differences, group, group_curves};
use run_folder::phases::Phase;
use run_folder::spec::{Attachment, Direction, FaultSpec, Scope, SeverityScale};

use super::severity::place;

/// The strength of a run's fault. It is displayed with its unit.
#[derive(Debug, Clone, PartialEq)]
pub struct Strength {
    /// Such as `delay`.
    pub fault_kind: &'static str,
    /// In the unit of [`strength_unit`].
    pub value: f64,
    /// The target, and whatever else tells the curve from others with this kind of fault.
    pub curve: String,
}

impl fmt::Display for Strength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format_strength(self.fault_kind, self.value))
    }
}

pub(crate) fn format_strength(fault_kind: &str, value: f64) -> String {
    format!("{} {}", (value * 1e4).round() / 1e4, strength_unit(fault_kind))
}

/// Returns the unit that text gives to the strength of a kind of fault.
pub fn strength_unit(fault_kind: &str) -> &'static str {
    match SeverityScale::of_kind(fault_kind).map_or("", |scale| scale.unit) {
        "percent" => "%",
        "mbit_per_s" => "Mbit/s",
        unit => unit,
    }
}

/// Labels an axis of strengths.
pub fn strength_label(fault_kind: &str) -> String {
    format!("{} ({})", strength_name(fault_kind), strength_unit(fault_kind))
}

/// Says what the strength of a kind of fault measures.
pub fn strength_name(fault_kind: &str) -> &str {
    match fault_kind {
        "loss" => "packet loss",
        "gemodel" => "packet loss in bursts",
        "fsync" => "fsync delay",
        "cpu" => "CPU limit",
        "rate" => "bandwidth limit",
        kind => kind,
    }
}

/// Runs that differ only in the strength of their fault.
pub(crate) struct FaultCurve<'a> {
    pub(crate) fault_kind: &'static str,
    pub(crate) target: String,
    /// The target, and whatever else tells the curve from others with this kind of fault.
    pub(crate) name: String,
    /// From mild to severe. At one strength, runs with a leader change come last.
    pub(crate) runs: Vec<&'a RunAnalysis>,
}

impl<'a> FaultCurve<'a> {
    fn new(mut runs: Vec<&'a RunAnalysis>) -> Self {
        let first = runs[0];
        let fault = &first.factors.condition.faults[0];
        let fault_kind = fault.effect.kind();
        let target = if !first.listed.manifest.knows("spec.fault.target") {
            "unknown member".to_owned()
        } else if runs.iter().any(|run| run.factors.condition.faults[0].target != fault.target) {
            "different members".to_owned()
        } else {
            describe_target(fault)
        };
        runs.sort_by_key(|run| run.has_leader_change());
        runs.sort_by(|a, b| place(fault_kind, strength(a)).total_cmp(&place(fault_kind, strength(b))));
        Self { fault_kind, name: target.clone(), target, runs }
    }

    /// Returns the run whose family names the curve in tables.
    pub(crate) fn namesake(&self) -> &'a RunAnalysis {
        self.runs.iter().copied().find(|run| run.factors.family == run.factors.section).unwrap_or(self.runs[0])
    }
}

pub(crate) fn find_curves<'a>(runs: impl Iterator<Item = &'a RunAnalysis>) -> Vec<FaultCurve<'a>> {
    let mut curves: Vec<_> = group_curves(runs, |run| &run.factors).into_iter().map(FaultCurve::new).collect();
    name_curves(&mut curves);
    curves
}

/// Returns the strength of each experiment that has one, by the name of the run.
pub fn find_strengths<'a>(runs: impl Iterator<Item = &'a RunAnalysis>) -> HashMap<&'a str, Strength> {
    let mut strengths = HashMap::new();
    for FaultCurve { fault_kind, name, runs, .. } in find_curves(runs) {
        for run in runs {
            strengths.insert(run.name(), Strength { fault_kind, value: strength(run), curve: name.clone() });
        }
    }
    strengths
}

pub(super) fn strength(run: &RunAnalysis) -> f64 {
    run.factors.value.expect("a run on a curve has a strength")
}

/// Returns the target as requested, as in `leader`, with any restrictions on the affected traffic.
pub(crate) fn describe_target(fault: &FaultSpec) -> String {
    let mut words = fault.target.to_string();
    if !fault.effect.is_on_packets() {
        return words;
    }
    match fault.scope {
        Scope::All => {}
        Scope::Peers => words += ", peers only",
        Scope::Clients => words += ", clients only",
    }
    if let Some(peer) = &fault.peer {
        words += &format!(", only to {peer}");
    }
    match fault.direction {
        Direction::Egress => {}
        Direction::Ingress => words += ", ingress",
        Direction::Both => words += ", both ways",
    }
    words
}

fn name_curves(curves: &mut [FaultCurve<'_>]) {
    extend_equal_names(&mut *curves, |runs| runs.iter().map(|run| describe_clients(run).to_owned()).collect());
    extend_equal_names(&mut *curves, |runs| runs.iter().map(|run| describe_pinning(run).to_owned()).collect());
    // Otherwise a legend would blame the first fault for everything.
    for curve in curves.iter_mut().filter(|curve| curve.runs.iter().any(|run| run.factors.condition.faults.len() > 1)) {
        curve.name += ", plus other faults";
    }
    if curves.iter().any(|curve| describe_window(curve.runs[0]) != describe_window(curves[0].runs[0])) {
        curves.iter_mut().for_each(|curve| curve.name += describe_window(curve.runs[0]));
    }
    extend_equal_names(&mut *curves, |runs| {
        let setups =
            runs.iter().map(|run| Condition { faults: Vec::new(), ..Condition::clone(&run.factors.condition) });
        list_differences(&setups.collect::<Vec<_>>())
    });
    for kind in group(&mut *curves, |a, b| a.fault_kind == b.fault_kind) {
        extend_equal_names(kind, |runs| {
            list_differences(&runs.iter().map(|run| run.factors.condition.without_strength()).collect::<Vec<_>>())
        });
    }
    extend_equal_names(&mut *curves, |runs| {
        runs.iter().map(|run| format!(", {}", run.factors.sweep.as_deref().unwrap_or("no sweep"))).collect()
    });
    extend_equal_names(curves, |runs| runs.iter().map(|run| format!(", {}", run.experiment.within_sweep())).collect());
}

fn list_differences(conditions: &[Condition]) -> Vec<String> {
    let details = describe_differences(conditions);
    details.iter().map(|own| own.iter().flat_map(|detail| [", ", detail]).collect()).collect()
}

/// Appends a detail to equal names, if it tells curves with the same kind of fault apart. Their namesakes with other kinds
/// get it too, so that a setup has one name and one colour in all panels. `describe` gets a run of each such curve.
fn extend_equal_names<'c, 'r: 'c>(
    curves: impl IntoIterator<Item = &'c mut FaultCurve<'r>>,
    describe: impl Fn(&[&RunAnalysis]) -> Vec<String>,
) {
    for namesakes in group(curves, |a, b| a.name == b.name) {
        let runs: Vec<_> = namesakes.iter().map(|curve| curve.runs[0]).collect();
        let details = describe(&runs);
        let kinds = group(0..namesakes.len(), |&a, &b| namesakes[a].fault_kind == namesakes[b].fault_kind);
        if kinds.iter().any(|alike| alike.iter().any(|&index| details[index] != details[alike[0]])) {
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

fn describe_pinning(run: &RunAnalysis) -> &'static str {
    if run.listed.manifest.spec.workload.attachment == Attachment::Pinned { " (clients pinned)" } else { "" }
}

fn describe_window(run: &RunAnalysis) -> &'static str {
    if run.info.phases.parts().iter().all(|phase| matches!(phase, Phase::WarmUp | Phase::During)) {
        ", whole run"
    } else {
        ", part of the run"
    }
}
