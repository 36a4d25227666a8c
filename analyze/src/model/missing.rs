//! Finds the runs that a selection should have, but that give no results. Any of them may be the one with the harm.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use run_folder::manifest::Role;
use run_folder::message::one_line;
use run_folder::{Part, RunFolder, Status, SweepManifest};

use super::RunAnalysis;
use crate::load::{Factors, Selection, SweepChoice};
use crate::numbers::counted;
use crate::{Messages, Result, bundle};

/// A run that was planned or begun, but is absent, unfinished, failed or unreadable.
#[derive(Debug, Clone)]
pub struct MissingRun {
    /// The name of its folder, if it has one.
    pub name: Option<String>,
    /// `None` if it may have any label.
    pub label: Option<String>,
    /// Its sweep.
    pub sweep: Option<String>,
    /// Its purpose; an experiment if that is not known.
    pub role: Role,
    /// Whether it would be selected. Other runs matter only if they are baselines.
    pub is_selected: bool,
    /// Why it is missing, as in `it is unfinished`.
    pub reason: String,
}

impl MissingRun {
    fn new(sweep: Option<&str>, reason: String) -> Self {
        Self {
            name: None,
            label: None,
            sweep: sweep.map(str::to_owned),
            role: Role::Experiment,
            is_selected: false,
            reason,
        }
    }

    /// Whether it may be a repeat of a run with these factors.
    pub fn repeats(&self, factors: &Factors) -> bool {
        self.sweep == factors.sweep && self.label.as_ref().is_none_or(|label| *label == factors.label)
    }
}

/// What a results folder has, and lacks.
#[derive(Default)]
struct Inventory {
    missing: Vec<MissingRun>,
    /// The sweep and number of every run that is loaded or accounted for.
    numbers: HashSet<(String, usize)>,
    /// The parts of sweeps that have begun.
    parts: BTreeSet<(String, Part)>,
    /// Finished runs that a selection by name leaves out.
    excluded: Vec<Factors>,
}

/// Returns the missing runs, given those that were `loaded`.
pub(super) fn find(selection: &Selection, loaded: &[RunAnalysis], messages: &mut Messages) -> Result<Vec<MissingRun>> {
    let results = bundle::results(&selection.dir)?;
    if RunFolder::open(&results).is_ok_and(|run| run.manifest_json().exists()) {
        return Ok(Vec::new());
    }
    let mut inventory = Inventory::default();
    for place in loaded.iter().filter_map(|run| run.listed.manifest.sweep.as_ref()) {
        inventory.numbers.insert((place.sweep.clone(), place.number));
        inventory.parts.extend(place.part.map(|part| (place.sweep.clone(), part)));
    }
    let names: HashSet<&str> = loaded.iter().map(RunAnalysis::name).collect();
    // The newest attempt at a run counts.
    for folder in RunFolder::list(&results)?.iter().rev().filter(|folder| !names.contains(folder.name().as_str())) {
        inventory.add_folder(folder, selection);
    }

    let selected: Vec<&Factors> = loaded.iter().filter(|run| run.is_selected).map(|run| &run.factors).collect();
    let mut sweeps: BTreeSet<&String> = selected.iter().filter_map(|run| run.sweep.as_ref()).collect();
    let plans = SweepManifest::ids(&results)?;
    for sweep in sweeps.iter().filter(|sweep| !plans.contains(sweep)) {
        messages.note(format!("cannot check whether the sweep is complete: sweeps/{sweep}.json is missing"));
    }
    let started_ns = loaded.iter().map(|run| run.listed.manifest.clock.origin_unix_ns).max().unwrap_or(0);
    sweeps.extend(plans.iter().filter(|id| match selection.sweep {
        None => true,
        // The latest sweep may have stopped before its first matching run.
        Some(SweepChoice::Latest) => {
            SweepManifest::read(&results, id).is_ok_and(|plan| plan.started_unix_ns > started_ns)
        }
        Some(SweepChoice::Id(_)) => false,
    }));
    for id in plans.iter().filter(|id| sweeps.contains(id)) {
        inventory.add_plan(&results, id, selection, messages);
    }

    let Inventory { mut missing, excluded, .. } = inventory;
    missing.retain(|run| selection.sweep.is_none() || run.sweep.as_ref().is_some_and(|id| sweeps.contains(id)));
    missing.sort_by(|a, b| a.name.cmp(&b.name));
    for run in &mut missing {
        let is_named = run.name.as_ref().is_some_and(|name| selection.names.contains(name));
        run.is_selected = run.label.as_ref().is_none_or(|label| selection.has_label(label))
            && (is_named || is_implied(run, &selected, &excluded));
    }
    for id in sweeps {
        let runs = Vec::from_iter(missing.iter().filter(|run| run.is_selected && run.sweep.as_ref() == Some(id)));
        if runs.iter().any(|run| run.name.is_none()) {
            messages.note(format!(
                "sweep {id} is missing {}; use `recorder sweep PLAN --resume` to complete it",
                counted(runs.len(), "run")
            ));
        }
    }
    Ok(missing)
}

/// Python and bundles select runs by name, and cannot name an absent one. It is implied if the whole folder, its whole
/// sweep or its whole label is selected.
fn is_implied(run: &MissingRun, selected: &[&Factors], excluded: &[Factors]) -> bool {
    excluded.is_empty()
        || selected.iter().any(|other| other.sweep == run.sweep)
            && !excluded.iter().any(|other| other.sweep == run.sweep)
        || selected.iter().any(|other| run.repeats(other)) && !excluded.iter().any(|other| run.repeats(other))
}

impl Inventory {
    /// Accounts for a run folder that was not loaded.
    fn add_folder(&mut self, folder: &RunFolder, selection: &Selection) {
        let name = folder.name();
        let label = folder.label().to_string();
        let mut run = MissingRun::new(None, "the run cannot be read; see the error message".to_owned());
        if let Ok(manifest) = folder.manifest() {
            let factors = Factors::of(&label, &manifest);
            if let Some(place) = &manifest.sweep {
                self.parts.extend(place.part.map(|part| (place.sweep.clone(), part)));
                if !self.numbers.insert((place.sweep.clone(), place.number)) {
                    return;
                }
            }
            if factors.role == Role::Capacity || selection.of_kind.is_some_and(|kind| !manifest.spec.workload.has(kind))
            {
                return;
            }
            match &manifest.status {
                Status::Finished if !selection.has_label(&label) => return,
                Status::Finished if !selection.names.is_empty() && !selection.names.contains(&name) => {
                    return self.excluded.push(factors);
                }
                Status::Finished => {}
                Status::Running => run.reason = "the run is unfinished".to_owned(),
                Status::Failed { reason, .. } => run.reason = format!("the run failed: {}", one_line(reason)),
            }
            run.sweep = factors.sweep;
            run.role = factors.role;
        }
        self.missing.push(MissingRun { name: Some(name), label: Some(label), ..run });
    }

    /// Adds the runs of a sweep's plan that have no readable manifest.
    fn add_plan(&mut self, results: &Path, id: &str, selection: &Selection, messages: &mut Messages) {
        let plan = match SweepManifest::read(results, id) {
            Ok(plan) => plan,
            Err(error) => {
                let reason = format!("cannot read the sweep's plan: {}", one_line(&error.to_string()));
                return self.missing.push(MissingRun::new(Some(id), reason));
            }
        };
        // A folder with a single part is one job's share of the sweep.
        let parts: Vec<Part> = self.parts.iter().filter(|(sweep, _)| sweep == id).map(|(_, part)| *part).collect();
        let only_part = parts.first().filter(|part| parts.len() == 1 && part.of > 1);
        messages.note_all(only_part.map(|part| {
            format!("sweep {id} was split with --part and only part {part} was found; the results cover only that part")
        }));
        for run in &plan.runs {
            let is_expected = run.role != Role::Capacity
                && only_part.is_none_or(|part| part.has(run.repeat))
                && selection.of_kind.is_none_or(|kind| run.spec.workload.has(kind));
            if is_expected && !self.numbers.contains(&(id.to_owned(), run.number)) {
                let absent = MissingRun::new(Some(id), format!("run {} of sweep {id} is missing", run.number));
                self.missing.push(MissingRun { label: Some(run.spec.label.to_string()), role: run.role, ..absent });
            }
        }
        // Searches and --until plan each run only when the earlier ones are done.
        let is_between_runs = !plan.runs.is_empty() && plan.runs.iter().all(|run| run.finished().is_some());
        if plan.ended_unix_ns.is_none() && is_between_runs {
            self.missing.push(MissingRun::new(Some(id), format!("sweep {id} has not finished")));
        }
    }
}
