//! Says what the rows of a summary's tables have in common.

use run_folder::operation::Kind;
use run_folder::spec::FaultSpec;

use super::variants::NO_FAULT;
use crate::compare::design::{Setting, describe_differences, group, with_details};
use crate::compare::series::{JudgedExperiment, Series};
use crate::text::numbers::counted;
use crate::text::{capitalized, clients_in_words, fault, load, operation_noun, settings};

/// Returns the circumstances that all these experiments share.
pub(super) fn describe_setup(experiments: &[&JudgedExperiment<'_>]) -> Vec<String> {
    let Some((first, others)) = experiments.split_first() else { return Vec::new() };
    let has_one_kind = others.iter().all(|other| other.kind == first.kind);
    let noun = operation_noun(if has_one_kind { Kind::named(first.kind) } else { None });
    let mut shared = circumstances(first, noun);
    for other in others {
        let own = circumstances(other, noun);
        shared.retain(|circumstance| own.contains(circumstance));
    }
    // The title of a whole-run fault says so.
    let mut timed: Vec<_> = experiments.iter().map(|judged| &judged.experiment.manifest).collect();
    if !timed.iter().all(|manifest| fault::is_whole_run(manifest)) {
        timed.retain(|manifest| !fault::is_whole_run(manifest));
    }
    let length = fault::describe_length(timed[0]);
    if timed.iter().all(|manifest| fault::describe_length(manifest) == length) {
        shared.extend(length);
    }
    shared
}

/// Joins the result of [`describe_setup`].
pub(super) fn to_sentence(setup: &[String]) -> Option<String> {
    (!setup.is_empty()).then(|| capitalized(&setup.join("; ")) + ".")
}

/// `noun` is the word for one request.
fn circumstances(judged: &JudgedExperiment<'_>, noun: &str) -> Vec<String> {
    let manifest = &judged.experiment.manifest;
    let conditions = &manifest.spec.cluster.conditions;
    let workload = &manifest.spec.workload;
    let mut circumstances = vec![load::describe_plainly(workload, noun)];
    if workload.mix.needs_keys() && noun == operation_noun(None) {
        circumstances.push(settings::list(&[Setting::from_mix(&workload.mix)]));
    }
    circumstances.extend(judged.experiment.runs.first().map(|run| clients_in_words(manifest, &run.slow_members)));
    circumstances.extend(load::describe_other_clients(workload));
    if load::describe_conditions(conditions).is_some() {
        circumstances.extend(conditions.options().iter().map(|(name, value)| format!("{name} {value}")));
    }
    circumstances.push(format!("{} each", counted(judged.manifests.len(), "run")));
    circumstances.retain(|circumstance| !circumstance.is_empty());
    circumstances
}

/// Names the settings that set a series apart from related ones, unless they are among its [`circumstances`].
fn describe_shared(series: &Series<'_>) -> Option<String> {
    const DESCRIBED: [&str; 15] = [
        "attach",
        "clients",
        "disk-latency",
        "leases.count",
        "leases.renew",
        "leases.ttl",
        "load.",
        "lock.candidates",
        "lock.ttl",
        "mix",
        "pacing",
        "rate_per_s",
        "rtt",
        "watchers",
        "zone",
    ];
    let mut shared = series.shared.clone();
    shared.retain(|setting| !setting.is_place() && !DESCRIBED.iter().any(|key| setting.key.starts_with(key)));
    (!shared.is_empty()).then(|| settings::list(&shared))
}

/// Returns a different title for each series.
pub(super) fn describe_all(all: &[Series<'_>], setup: &[String]) -> Vec<String> {
    let mut titles: Vec<String> = all.iter().map(|series| describe(series, setup)).collect();
    for namesakes in group(0..all.len(), |&a, &b| titles[a] == titles[b]) {
        let conditions: Vec<_> =
            namesakes.iter().map(|&index| all[index].first().factors().condition.without_strength()).collect();
        for (index, differences) in namesakes.into_iter().zip(describe_differences(&conditions)) {
            titles[index] = with_details(&titles[index], &differences);
        }
    }
    titles
}

/// Names a series by a pattern of its labels and by its fault, followed by what `setup` does not say.
pub(super) fn describe(series: &Series<'_>, setup: &[String]) -> String {
    let first = &series.first().experiment;
    let faults = fault::describe_faults(&first.manifest, &[]);
    let name = if series.is_curve() {
        let faults = fault::describe_without_strength(&first.manifest);
        if series.parts().all(|part| part.factors().family == first.factors.family) {
            format!("{}: {faults}", first.factors.family.replace('#', "*"))
        } else {
            capitalized(&faults)
        }
    } else if series.parts().all(|part| !part.experiment.has_fault()) {
        "No fault".to_owned()
    } else if series.steps.len() == 1 {
        format!("{}: {faults}", first.label)
    } else if series.parts().all(|part| fault::describe_faults(&part.experiment.manifest, &[]) == faults) {
        capitalized(&faults)
    } else if series.parts().all(|part| places(part) == places(series.first())) {
        // The rows may differ in the length of the fault, or in whether there is only one follower.
        let mut manifest = series.parts().last().map_or(first, |part| &part.experiment).manifest.clone();
        manifest.spec.fault.iter_mut().for_each(|fault| fault.for_ms = None);
        capitalized(&fault::describe_faults(&manifest, &[]))
    } else {
        capitalized(&describe_places(series))
    };
    let mut details = describe_setup(&series.parts().collect::<Vec<_>>());
    details.retain(|detail| !setup.contains(detail));
    details.extend(describe_shared(series));
    let window = (first.has_fault() && fault::is_whole_run(&first.manifest)).then(|| " for the whole run".to_owned());
    [name + &window.unwrap_or_default()].into_iter().chain(details).collect::<Vec<_>>().join("; ")
}

/// Names a fault that hits another member, or other traffic, in each row.
fn describe_places(series: &Series<'_>) -> String {
    let faults = series.parts().map(|part| fault::describe_faults(&part.experiment.manifest, &[]));
    let faults = group(faults.map(|faults| if faults.is_empty() { NO_FAULT.to_owned() } else { faults }), String::eq);
    if let [one, other] = faults.as_slice() {
        return format!("{}, or {}", one[0], other[0]);
    }
    format!("{}, in one place at a time", series.first().factors().fault.as_deref().unwrap_or_default())
}

fn places(part: &JudgedExperiment<'_>) -> Vec<FaultSpec> {
    part.factors().condition.faults.iter().map(|fault| FaultSpec { for_ms: None, ..fault.clone() }).collect()
}
