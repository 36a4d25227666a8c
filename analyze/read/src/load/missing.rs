//! Finds the runs that a selection should have, but that give no results. Any of them may be the one with the harm.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use findings::design::Factors;
use findings::text::enumerate;
use run_folder::manifest::Role;
use run_folder::message::one_line;
use run_folder::spec::FaultSpec;
use run_folder::sweep::{LeftOut, SweepRun};
use run_folder::{Part, Status, SweepManifest, reader};

use super::catalog::{Entry, SkipReason};
use super::matches::{Matches, describe_skipped};
use crate::numbers::counted;
use crate::study_file::RunKeys;
use crate::{Message, Messages, OptionName, Result, Topic};

/// A run that was planned or begun, but is absent, skipped, unfinished, failed or unreadable. What the author excluded, or
/// did not choose for a bundle, is not missing.
#[derive(Debug, Clone)]
pub struct MissingRun {
    /// Its name, if it has a folder.
    pub name: Option<String>,
    /// Its label, and any that its folder was renamed to. Empty if it may have any label.
    pub labels: Vec<String>,
    /// Its sweep.
    pub sweep: Option<String>,
    /// Its purpose; an experiment if that is not known.
    pub role: Role,
    /// Whether it would be selected. Other runs matter only if they are baselines.
    pub is_selected: bool,
    /// Whether it is in a folder that is not read, such as a subfolder.
    pub is_skipped: bool,
    /// Why it is missing, as in `the run is unfinished`.
    pub reason: String,
    /// Its first fault, if it has one and that is known.
    pub fault: Option<FaultSpec>,
    /// From its manifest, if it has one.
    pub factors: Option<Factors>,
}

impl MissingRun {
    fn new(sweep: Option<&str>, reason: String) -> Self {
        let sweep = sweep.map(str::to_owned);
        Self {
            name: None,
            labels: Vec::new(),
            sweep,
            role: Role::Experiment,
            is_selected: true,
            is_skipped: false,
            reason,
            fault: None,
            factors: None,
        }
    }

    fn from_entry(entry: &Entry, reason: String) -> Self {
        let factors = entry.factors();
        Self {
            name: Some(entry.folder.name()),
            labels: entry.labels(),
            role: factors.as_ref().map_or(Role::Experiment, |factors| factors.role),
            fault: entry.manifest.as_ref().and_then(|manifest| manifest.spec.fault.clone()),
            // A run that ended early may not have measured its setup.
            factors: factors.filter(|_| entry.manifest.as_ref().is_some_and(|run| run.status == Status::Finished)),
            ..Self::new(entry.sweep(), reason)
        }
    }

    /// Describes a run whose files cannot be read.
    pub fn unreadable(entry: &Entry) -> Self {
        Self::from_entry(entry, "the run cannot be read; see the error message".to_owned())
    }

    /// Whether a run with these factors would be compared with it.
    pub fn may_be_baseline_of(&self, other: &Factors) -> bool {
        let is_planned = self.sweep.is_some() && self.sweep == other.sweep;
        self.role == Role::Baseline && self.factors.as_ref().map_or(is_planned, |factors| factors.is_comparable(other))
    }

    /// Whether it may be a repeat of a run with these factors.
    pub fn may_repeat(&self, other: &Factors) -> bool {
        match &self.factors {
            // The mechanism that it used is not known.
            Some(factors) => {
                factors.label == other.label
                    && factors.is_comparable(other)
                    && factors.condition.has_same_faults(&other.condition)
            }
            None => self.sweep == other.sweep && self.labels.first().is_none_or(|label| *label == other.label),
        }
    }
}

impl Matches {
    /// Whether a run should give results, as far as its manifest tells.
    pub fn is_usable(&self, entry: &Entry) -> bool {
        self.is_expected(entry) && self.find_problem(entry).is_none()
    }

    /// Returns the finished runs whose tables are damaged, of those that only the selection's names leave out.
    pub fn find_damaged(&self) -> BTreeSet<String> {
        let mut damaged = BTreeSet::new();
        for entry in &self.catalog.entries {
            if let Some(manifest) = &entry.manifest
                && manifest.status == Status::Finished
                && self.is_in_sweep(entry)
                && self.selection.has_label(&entry.labels())
                && !self.is_selected(entry)
                && reader::check(&entry.folder, manifest).is_err()
            {
                damaged.insert(entry.folder.name());
            }
        }
        damaged
    }

    /// Whether the selection wants results from such a run, whatever its state.
    fn is_expected(&self, entry: &Entry) -> bool {
        !entry.is_superseded
            && entry.manifest.as_ref().is_none_or(|manifest| {
                manifest.sweep.as_ref().is_none_or(|place| place.role != Role::Capacity)
                    && self.selection.of_kind.is_none_or(|kind| manifest.spec.workload.has(kind))
            })
    }

    fn find_problem(&self, entry: &Entry) -> Option<MissingRun> {
        let Some(manifest) = &entry.manifest else { return Some(MissingRun::unreadable(entry)) };
        let reason = match &manifest.status {
            Status::Finished if self.selection.damaged.contains(&entry.folder.name()) => {
                "the run is damaged".to_owned()
            }
            Status::Finished => return None,
            Status::Failed { .. } if self.selection.include_failed && self.is_selected(entry) => return None,
            Status::Failed { reason, .. } => format!("the run failed: {}", one_line(reason)),
            Status::Running => "the run is unfinished".to_owned(),
        };
        Some(MissingRun::from_entry(entry, reason))
    }

    /// Returns the runs that manifests and plans show to be missing, and warns of incomplete sweeps.
    pub fn find_missing(&self, messages: &mut Messages) -> Result<Vec<MissingRun>> {
        if self.catalog.is_single_run {
            return Ok(Vec::new());
        }
        let mut inventory = Inventory::new(self);
        let plans = self.catalog.plans()?;
        for id in BTreeSet::from_iter(self.entries.iter().filter_map(Entry::sweep)) {
            if !plans.contains_key(id) {
                let text = format!("cannot check whether the sweep is complete: sweeps/{id}.json is missing");
                messages.warn(Message::warning(Topic::Result, "the sweep may be incomplete", text));
            }
        }
        for (id, dir) in plans.iter().filter(|(id, _)| self.sweep.as_ref().is_none_or(|sweep| sweep == *id)) {
            inventory.add_plan(id, dir, messages);
        }
        inventory.missing.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(inventory.missing)
    }
}

/// What a results folder has, and lacks.
struct Inventory<'a> {
    matches: &'a Matches,
    missing: Vec<MissingRun>,
    /// The sweep and number of every run that has a folder.
    numbers: HashSet<(&'a str, usize)>,
    /// The runs that the author excluded or did not choose.
    unwanted: Vec<RunKeys>,
    /// The parts of sweeps that have begun.
    parts: BTreeSet<(&'a str, Part)>,
    /// The usable runs that a selection by name includes, and those that it excludes.
    included: Vec<Factors>,
    excluded: Vec<Factors>,
    /// Whether it has only some of an experiment's recorded repeats.
    splits_repeats: bool,
}

impl<'a> Inventory<'a> {
    /// Accounts for every folder.
    fn new(matches: &'a Matches) -> Self {
        let entries =
            matches.catalog.entries.iter().filter(|entry| matches.is_in_sweep(entry) && matches.is_expected(entry));
        let (usable, unusable): (Vec<_>, Vec<_>) = entries.partition(|entry| matches.is_usable(entry));
        let [included, excluded]: [Vec<Factors>; 2] = [true, false].map(|is_selected| {
            let entries = usable.iter().filter(|entry| {
                matches.selection.has_label(&entry.labels()) && matches.is_selected(entry) == is_selected
            });
            entries.filter_map(|entry| entry.factors()).collect()
        });
        let splits_repeats = excluded.iter().any(|run| included.iter().any(|other| other.is_repeat(run)));
        let mut inventory = Self {
            matches,
            missing: Vec::new(),
            numbers: HashSet::new(),
            unwanted: matches.catalog.list_excluded().chain(matches.catalog.list_omitted()).collect(),
            parts: BTreeSet::new(),
            included,
            excluded,
            splits_repeats,
        };
        // Of several attempts at a run, a usable one counts, or else the newest.
        for entry in usable.into_iter().chain(unusable.into_iter().rev()) {
            if inventory.register(entry)
                && let Some(run) = matches.find_problem(entry)
            {
                inventory.add(run);
            }
        }
        let skipped = matches.catalog.skipped.iter().filter(|folder| !folder.is_excluded());
        for folder in skipped.filter(|folder| !matches!(folder.reason, SkipReason::CopyOf(_))) {
            let reason = describe_skipped([folder])[0].to_string();
            match &folder.entry {
                None => inventory.add(MissingRun { is_skipped: true, ..MissingRun::new(None, reason) }),
                Some(entry) if matches.is_expected(entry) && inventory.register(entry) => {
                    inventory.add(MissingRun { is_skipped: true, ..MissingRun::from_entry(entry, reason) });
                }
                Some(_) => {}
            }
        }
        inventory
    }

    /// Records a run's place in its sweep. Returns false if another attempt has taken that place.
    fn register(&mut self, entry: &'a Entry) -> bool {
        let Some(place) = entry.manifest.as_ref().and_then(|manifest| manifest.sweep.as_ref()) else { return true };
        self.parts.extend(place.part.map(|part| (place.sweep.as_str(), part)));
        self.numbers.insert((&place.sweep, place.number))
    }

    fn add(&mut self, run: MissingRun) {
        let Matches { selection, sweep, .. } = self.matches;
        if sweep.is_none() || run.sweep == *sweep {
            let is_named = run.name.as_ref().is_some_and(|name| selection.names.contains(name));
            let has_label = run.labels.is_empty() || selection.has_label(&run.labels);
            self.missing.push(MissingRun { is_selected: has_label && (is_named || self.is_implied(&run)), ..run });
        }
    }

    /// A selection by name cannot name an absent run. It is implied if the whole folder, its whole sweep or its whole
    /// experiment is selected, or if whatever chose the names may have chosen it too.
    fn is_implied(&self, run: &MissingRun) -> bool {
        let mut filters = self.matches.selection.filters.iter();
        let passes_filters = run.labels.is_empty()
            || filters.all(|patterns| patterns.iter().any(|pattern| pattern.matches_any(&run.labels)));
        passes_filters
            && (self.excluded.is_empty()
                || self.includes_all(|other| other.sweep == run.sweep)
                || self.includes_all(|other| run.may_repeat(other))
                || self.may_have_been_chosen(run))
    }

    fn may_have_been_chosen(&self, run: &MissingRun) -> bool {
        let Some(first) = self.included.iter().find(|other| other.sweep == run.sweep) else { return false };
        // Several experiments suggest a pattern of the shell, which would have found a folder.
        let may_match_glob =
            run.sweep.is_some() && run.name.is_none() && self.included.iter().any(|other| !other.is_repeat(first));
        let is_ruled_out = !self.splits_repeats && self.excluded.iter().any(|other| run.may_repeat(other));
        (may_match_glob || !self.matches.selection.filters.is_empty()) && !is_ruled_out
    }

    fn includes_all(&self, is_related: impl Fn(&Factors) -> bool) -> bool {
        self.included.iter().any(&is_related) && !self.excluded.iter().any(&is_related)
    }

    /// Adds the runs of a sweep's plan that have no readable manifest.
    fn add_plan(&mut self, id: &str, dir: &Path, messages: &mut Messages) {
        let plan = match SweepManifest::read(dir, id) {
            Ok(plan) => plan,
            Err(error) => {
                let reason = format!("cannot read the sweep's plan: {}", one_line(&error.to_string()));
                messages.warn(reason.as_str());
                return self.add(MissingRun::new(Some(id), reason));
            }
        };
        // A folder with a single part is one job's share of the sweep.
        let parts = Vec::from_iter(self.parts.iter().filter(|(sweep, _)| *sweep == id).map(|(_, part)| *part));
        let only_part = parts.first().filter(|part| parts.len() == 1 && part.of > 1);
        messages.warn_all(only_part.map(|part| {
            Message::left_out(format!(
                "sweep {id} was split with --part and only part {part} was found; the results cover only that part"
            ))
        }));
        for run in &plan.runs {
            let is_expected = run.role != Role::Capacity
                && only_part.is_none_or(|part| part.has(run.repeat))
                && self.matches.selection.of_kind.is_none_or(|kind| run.spec.workload.has(kind));
            if is_expected && !self.numbers.contains(&(id, run.number)) && !self.is_unwanted(id, run) {
                let absent = MissingRun::new(Some(id), format!("run {} of sweep {id} is missing", run.number));
                self.add(MissingRun {
                    labels: vec![run.spec.label.to_string()],
                    role: run.role,
                    fault: run.spec.fault.clone(),
                    ..absent
                });
            }
        }
        // Searches and --until plan each run only when the earlier ones are done.
        let is_between_runs = !plan.runs.is_empty() && plan.runs.iter().all(|run| run.finished().is_some());
        let is_excluded = self.matches.catalog.decisions().any(|decisions| decisions.exclude.contains_key(id));
        if plan.ended_unix_ns.is_none() && is_between_runs && !is_excluded {
            self.add(MissingRun::new(Some(id), format!("sweep {id} has not finished")));
        }
        let missing =
            Vec::from_iter(self.missing.iter().filter(|run| run.is_selected && run.sweep.as_deref() == Some(id)));
        if missing.iter().any(|run| run.name.is_none()) {
            let problem = format!("sweep {id} is missing {}; ", counted(missing.len(), "run"));
            messages.warn(Message::left_out(problem) + self.next_step(&plan, dir));
        }
        if let Some(left_out) = &plan.left_out {
            let repeats: BTreeSet<_> = plan.runs.iter().map(|run| run.repeat).collect();
            let repeats = repeats.iter().filter(|repeat| only_part.is_none_or(|part| part.has(**repeat))).count();
            self.add_left_out(id, left_out, repeats, messages);
        }
    }

    /// Whether the author decided against a planned run. A run without a readable manifest is known only by its name.
    fn is_unwanted(&self, id: &str, planned: &SweepRun) -> bool {
        let name = planned.finished().or(planned.attempts.last().map(|attempt| attempt.run.as_str()));
        self.is_label_unwanted(id, planned.spec.label.as_str())
            || name.is_some_and(|name| self.matches.catalog.decisions().any(|study| study.exclude.contains_key(name)))
            || self.unwanted.iter().any(|run| {
                (run.sweep.as_deref() == Some(id) && run.number == Some(planned.number))
                    || (name.is_some() && run.run.as_deref() == name)
            })
    }

    fn is_label_unwanted(&self, id: &str, label: &str) -> bool {
        let runs = RunKeys::for_label(id, label);
        self.unwanted.contains(&runs)
            || self.matches.catalog.decisions().any(|decisions| decisions.find_exclusion(&runs).is_some())
    }

    /// Adds the experiments that the recording machine could not do, which `--resume` would not add.
    fn add_left_out(&mut self, id: &str, left_out: &LeftOut, repeats: usize, messages: &mut Messages) {
        let known = self.missing.len();
        let labels: Vec<_> =
            left_out.labels.iter().filter(|label| !self.is_label_unwanted(id, label.as_str())).collect();
        for label in labels.into_iter().flat_map(|label| std::iter::repeat_n(label, repeats)) {
            let absent = MissingRun::new(Some(id), left_out.describe(id, "it"));
            self.add(MissingRun { labels: vec![label.to_string()], ..absent });
        }
        let selected = self.missing[known..].iter().filter(|run| run.is_selected);
        let mut labels: Vec<_> = selected.flat_map(|run| run.labels.clone()).collect();
        labels.dedup();
        if !labels.is_empty() {
            messages.warn(Message::left_out(left_out.describe(id, &enumerate(&labels, 3))));
        }
    }

    fn next_step(&self, plan: &SweepManifest, dir: &Path) -> Message {
        // Without the folder, which is a temporary one for a bundle.
        let completion = match plan.command_to_resume(Path::new(run_folder::DEFAULT_RESULTS_DIR)) {
            Some(command) => format!("complete it with `{command}` and the sweep's --dir"),
            None if plan.parts.is_some() => "run its unfinished parts again".to_owned(),
            None => "record it again".to_owned(),
        };
        let newest =
            plan.definition.as_ref().map(|definition| SweepManifest::newest(dir, &plan.name, &definition.changes));
        match newest {
            Some(Ok(Some(newest))) if newest.id != plan.id && plan.parts.is_none() && newest.is_same_question(plan) => {
                Message::from(format!("its plan was recorded again as {}; select that with ", newest.id))
                    + OptionName::Sweep
            }
            _ if self.numbers.iter().all(|(sweep, _)| *sweep != plan.id) => {
                format!("{completion}, or move sweeps/{}.json away", plan.id).into()
            }
            _ => completion.into(),
        }
    }
}
