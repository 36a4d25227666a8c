//! Says what the author decided about the selected runs, and passes these decisions on to a bundle.

use std::collections::BTreeSet;

use findings::design::group;
use findings::text::enumerate;
use run_folder::SweepManifest;

use super::catalog::{Entry, SkipReason, SkippedFolder};
use super::{Matches, MissingRun, Selection};
use crate::study_file::{Decisions, RunKeys};
use crate::{Message, Messages, Result};

impl Matches {
    /// Returns the title of the first results folder that has one.
    pub fn title(&self) -> Option<&str> {
        self.catalog.decisions().find_map(|decisions| decisions.title.as_deref())
    }

    /// Passes on the author's names and notes, and names what was excluded or not chosen.
    pub(super) fn report_decisions(&self, messages: &mut Messages) {
        let selected: Vec<RunKeys> = self.entries.iter().map(Entry::keys).collect();
        for decisions in self.catalog.decisions() {
            messages.names.0.extend(decisions.names.clone());
            let notes = decisions.notes.iter().filter(|(key, _)| selected.iter().any(|run| run.has_key(key)));
            for note in decisions.note.iter().cloned().chain(notes.map(|(key, note)| format!("{key}: {note}"))) {
                messages.note(Message::decision(note));
            }
            if self.catalog.is_single_run
                && let Some(reason) = selected.iter().find_map(|run| decisions.find_exclusion(run))
            {
                messages
                    .warn(format!("this run is excluded ({reason}), and was read only because its folder was named"));
            }
        }
        for text in self.describe_exclusions().into_iter().chain(self.describe_choice()) {
            messages.note(Message::decision(text));
        }
    }

    /// Returns a sentence for each reason of an exclusion.
    fn describe_exclusions(&self) -> Vec<String> {
        let by_reason = group(self.list_exclusions(), |(_, a), (_, b)| a == b);
        let sentences = by_reason.into_iter().map(|exclusions| {
            let keys: Vec<&str> = exclusions.iter().map(|(key, _)| key.as_str()).collect();
            format!("excluded {}: {}", keys.join(", "), exclusions[0].1)
        });
        sentences.collect()
    }

    /// Returns the key and the reason of each exclusion that may change the results of the selected runs.
    fn list_exclusions(&self) -> Vec<(String, String)> {
        if self.catalog.is_single_run {
            return Vec::new();
        }
        let (relevant, others): (Vec<_>, Vec<_>) = self.catalog.skipped.iter().partition(|folder| self.may_use(folder));
        let (mut used, mut unused): (Vec<_>, Vec<_>) = self.catalog.list_omitted().partition(|run| self.may_have(run));
        used.extend(relevant.iter().map(|folder| folder.keys()));
        unused.extend(others.iter().map(|folder| folder.keys()));
        let mut exclusions = Vec::new();
        for (key, reason) in self.catalog.decisions().flat_map(|decisions| &decisions.exclude) {
            if is_about(&used, key) || !is_about(&unused, key) {
                exclusions.push((key.clone(), reason.clone()));
            }
        }
        for folder in relevant {
            let SkipReason::Excluded(reason) = &folder.reason else { continue };
            let run = folder.keys();
            if !exclusions.iter().any(|(key, _)| run.has_key(key)) {
                exclusions.extend(run.run.map(|name| (name, reason.clone())));
            }
        }
        exclusions
    }

    /// Whether a run that is not read might otherwise be selected, or be a reference.
    fn may_use(&self, folder: &SkippedFolder) -> bool {
        let Some(entry) = &folder.entry else { return true };
        let Selection { names, patterns, filters, .. } = &self.selection;
        let labels = entry.labels();
        let passes_filters = filters.iter().all(|filter| filter.iter().any(|pattern| pattern.matches_any(&labels)));
        // A selection by name cannot name it, but stands for the labels of its runs.
        let is_implied = names.is_empty()
            || !patterns.is_empty()
            || !filters.is_empty()
            || self.has_whole_sweeps()
            || self.entries.iter().any(|selected| selected.label() == entry.label());
        let is_selected = self.selection.has_label(&labels) && passes_filters && is_implied;
        self.may_have(&entry.keys()) && (is_selected || entry.factors().is_none_or(|run| run.can_be_reference()))
    }

    fn may_have(&self, run: &RunKeys) -> bool {
        self.sweep.is_none() || run.sweep.is_none() || run.sweep == self.sweep
    }

    /// Names what the author of a bundle did not select.
    fn describe_choice(&self) -> Option<String> {
        const NAMED_MAX: usize = 12;
        let mut names = Vec::new();
        for decisions in self.catalog.decisions() {
            let omitted = decisions.omitted.iter().filter(|run| decisions.find_exclusion(run).is_none());
            names.extend(omitted.filter(|run| self.may_have(run)).flat_map(|run| run.keys().next()));
        }
        (!names.is_empty())
            .then(|| format!("the author chose these runs from a sweep that also has {}", enumerate(&names, NAMED_MAX)))
    }

    /// Returns the decisions for a bundle of these runs and sweeps. They omit the sweeps' other runs, unless these are
    /// among the `missing` ones that matter to the bundled runs.
    pub fn decisions_for_bundle(
        &self,
        names: &BTreeSet<String>,
        sweeps: &BTreeSet<String>,
        missing: &[&MissingRun],
    ) -> Result<Decisions> {
        let (bundled, others): (Vec<&Entry>, Vec<&Entry>) =
            self.catalog.entries.iter().partition(|entry| names.contains(&entry.folder.name()));
        let bundled: Vec<RunKeys> = bundled.into_iter().map(Entry::keys).collect();
        let own = self.catalog.decisions().next().cloned().unwrap_or_default();
        let mut decisions = Decisions { exclude: self.list_exclusions().into_iter().collect(), ..own };
        decisions.omitted.retain(|run| self.may_have(run));
        let excluded = self.catalog.skipped.iter().filter(|folder| folder.is_excluded() && self.may_use(folder));
        decisions.omitted.extend(excluded.map(SkippedFolder::keys));

        let mut planned = Vec::new();
        let mut attempts = Vec::new();
        for (id, dir) in self.catalog.plans()?.into_iter().filter(|(id, _)| sweeps.contains(id)) {
            let plan = SweepManifest::read(dir, &id)?;
            planned.extend(RunKeys::list_labels(&plan));
            attempts.extend(RunKeys::list_attempts(&plan));
        }
        for experiment in &planned {
            let is_same = |run: &RunKeys| run.sweep == experiment.sweep && run.label == experiment.label;
            let is_missing =
                missing.iter().any(|run| run.sweep == experiment.sweep && run.labels.contains(&experiment.label));
            if is_missing || bundled.iter().any(is_same) {
                let usable = others.iter().filter(|entry| self.is_usable(entry));
                decisions.omitted.extend(usable.map(|entry| entry.keys()).filter(is_same));
            } else if !decisions.omitted.contains(experiment) {
                decisions.omitted.push(experiment.clone());
            }
        }

        // The other keys would be unknown in the bundle, and their texts are not meant for its readers.
        decisions
            .exclude
            .retain(|key, _| [&decisions.omitted, &planned, &attempts].iter().any(|runs| is_about(runs, key)));
        decisions.names.retain(|key, _| is_about(&bundled, key));
        decisions.notes.retain(|key, _| is_about(&bundled, key));
        Ok(decisions)
    }
}

fn is_about(runs: &[RunKeys], key: &str) -> bool {
    runs.iter().any(|run| run.has_key(key))
}

impl RunKeys {
    /// Returns each label of a sweep's plan once.
    pub(super) fn list_labels(plan: &SweepManifest) -> Vec<Self> {
        let left_out = plan.left_out.iter().flat_map(|left_out| &left_out.labels);
        let labels = group(plan.runs.iter().map(|run| &run.spec.label).chain(left_out), |a, b| a == b);
        labels.into_iter().map(|same| Self::for_label(&plan.id, same[0].as_str())).collect()
    }

    /// Returns the runs that a sweep began, whether or not their folders still exist.
    pub(super) fn list_attempts(plan: &SweepManifest) -> impl Iterator<Item = Self> {
        plan.runs.iter().flat_map(|run| {
            run.attempts.iter().map(|attempt| Self {
                run: Some(attempt.run.clone()),
                number: Some(run.number),
                ..Self::for_label(&plan.id, run.spec.label.as_str())
            })
        })
    }

    /// Identifies all runs of a label in a sweep.
    pub(super) fn for_label(sweep: &str, label: &str) -> Self {
        Self { run: None, label: label.to_owned(), sweep: Some(sweep.to_owned()), number: None }
    }
}
