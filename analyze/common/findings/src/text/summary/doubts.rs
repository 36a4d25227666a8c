//! Words what precedes the series of a summary: incidents, missing runs, and the result of the controls.

use run_folder::manifest::Role;

use crate::claims::relevance::{distinct_harms, harm_kind};
use crate::compare::Finding;
use crate::compare::design::reading_order;
use crate::compare::series::{AbsentRun, JudgedExperiment, Series};
use crate::text::clause::clause;
use crate::text::numbers::counted;
use crate::text::{Vocabulary, enumerate, fault, harmed_controls, settings};

/// The most labels that a sentence names.
const NAMED_MAX: usize = 4;

pub(super) fn describe(
    experiments: &[JudgedExperiment<'_>],
    series: &[Series<'_>],
    absent: &[AbsentRun],
) -> Vec<String> {
    let harmed: Vec<_> = controls(experiments).filter(|control| has_harm(control)).collect();
    let mut sentences = describe_incidents(experiments, series);
    sentences.extend(describe_absent(absent));
    if !harmed.is_empty() {
        sentences.push(harmed_controls(&distinct(harmed.iter().map(|control| control.experiment.label.as_str()))));
    }
    sentences
}

/// Returns one line for the controls, unless there are none, or they show harm.
pub(super) fn describe_controls(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Option<String> {
    let labels = distinct(controls(experiments).map(|control| control.experiment.label.as_str()));
    if labels.is_empty() || controls(experiments).any(has_harm) {
        return None;
    }
    let are_clear = controls(experiments)
        .all(|control| control.is_all_clear && !absent.iter().any(|run| run.may_repeat(control.factors())));
    let result = if are_clear { "No harm to requests was found" } else { "Harm was neither found nor ruled out" };
    let faults = if labels.len() == 1 { "fault" } else { "faults" };
    Some(format!("{result} in {}, whose {faults} should do nothing.", counted(labels.len(), "control")))
}

fn controls<'a>(experiments: &'a [JudgedExperiment<'a>]) -> impl Iterator<Item = &'a JudgedExperiment<'a>> {
    experiments.iter().filter(|judged| judged.factors().role == Role::Control)
}

fn has_harm(judged: &JudgedExperiment<'_>) -> bool {
    judged.findings.iter().any(Finding::is_harm)
}

/// Describes the worst incident under a fault, and the worst harm without one.
fn describe_incidents(experiments: &[JudgedExperiment<'_>], series: &[Series<'_>]) -> Vec<String> {
    let mut sentences = Vec::new();
    for has_fault in [true, false] {
        let mut incidents = Vec::new();
        for judged in experiments.iter().filter(|judged| judged.experiment.has_fault() == has_fault) {
            let harms = distinct_harms(&judged.findings.iter().collect::<Vec<_>>()).into_iter();
            incidents.extend(harms.filter(|harm| harm.quantity.is_incident() || !has_fault).map(|harm| (judged, harm)));
        }
        incidents.sort_by_key(|(judged, incident)| (harm_kind(incident.quantity), judged.harm()));
        sentences.extend(incidents.iter().find_map(|(judged, incident)| {
            let clause = clause(incident, Vocabulary::new(judged.kind, "", &judged.experiment.manifest.spec))?;
            let alike = incidents.iter().filter(|(_, other)| other.quantity == incident.quantity);
            let others = distinct(alike.map(|(other, _)| other.experiment.label.as_str())).len() - 1;
            let remark = match others {
                0 => String::new(),
                _ => format!("; {} had such harm too", counted(others, "other experiment")),
            };
            Some(format!("{}, {clause}{remark}.", locate(judged, series)))
        }));
    }
    sentences
}

/// Names an experiment of a sweep by its fault and its settings, and any other by its label.
fn locate(judged: &JudgedExperiment<'_>, all: &[Series<'_>]) -> String {
    let mut steps = all.iter().flat_map(|series| series.steps.iter().map(move |step| (series, step)));
    let found = steps.find(|(_, step)| step.parts.iter().any(|part| std::ptr::eq(*part, judged)));
    let mut phrases = Vec::new();
    if let Some((series, step)) = found
        && judged.factors().sweep.is_some()
    {
        let mut own = [step.choices.concat(), series.shared.clone()].concat();
        own.retain(|setting| !setting.is_place() && !setting.is_fault_length());
        phrases = vec![fault::describe_faults(&judged.experiment.manifest, &[]), settings::list(&own)];
        phrases.retain(|phrase| !phrase.is_empty());
    }
    if phrases.is_empty() {
        format!("In {}", judged.experiment.label)
    } else {
        format!("With {}", phrases.join(" and "))
    }
}

fn describe_absent(absent: &[AbsentRun]) -> Option<String> {
    let labels = distinct(absent.iter().filter_map(|run| run.label.as_deref()));
    let which = if labels.is_empty() { String::new() } else { format!(", of {}", enumerate(&labels, NAMED_MAX)) };
    (!absent.is_empty()).then(|| format!("The sweep is missing {}{which}.", counted(absent.len(), "run")))
}

/// Returns each label once, in reading order.
fn distinct<'a>(labels: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut labels: Vec<_> = labels.collect();
    labels.sort_by(|a, b| reading_order(a, b));
    labels.dedup();
    labels
}
