//! Says what the author decided about the selected runs, and passes these decisions on to a bundle.

use std::collections::BTreeSet;

use findings::design::group;
use findings::text::enumerate;
use run_folder::SweepManifest;

use super::catalog::{Entry, SkipReason};
use super::study_file::{Decisions, RunKeys};
use super::{Matches, MissingRun};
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

    /// Returns each exclusion in the selected sweeps with its reason, whatever its label, because it may have been a
    /// reference.
    fn list_exclusions(&self) -> Vec<(String, String)> {
        if self.catalog.is_single_run {
            return Vec::new();
        }
        let runs = self.catalog.list_keys();
        let mut exclusions = Vec::new();
        for (key, reason) in self.catalog.decisions().flat_map(|decisions| &decisions.exclude) {
            let mut named = runs.iter().filter(|run| run.has_key(key)).peekable();
            if named.peek().is_none() || named.any(|run| self.may_have(run)) {
                exclusions.push((key.clone(), reason.clone()));
            }
        }
        for folder in &self.catalog.skipped {
            let SkipReason::Excluded(reason) = &folder.reason else { continue };
            let run = folder.keys();
            if self.may_have(&run) && !exclusions.iter().any(|(key, _)| run.has_key(key)) {
                exclusions.extend(run.run.map(|name| (name, reason.clone())));
            }
        }
        exclusions
    }

    fn may_have(&self, run: &RunKeys) -> bool {
        self.sweep.is_none() || run.sweep.is_none() || run.sweep == self.sweep
    }

    /// Names what the author of a bundle did not select.
    fn describe_choice(&self) -> Option<String> {
        const NAMED_MAX: usize = 6;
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
        decisions.omitted.extend(self.catalog.list_excluded().filter(|run| self.may_have(run)));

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
        let is_about = |runs: &[RunKeys], key: &str| runs.iter().any(|run| run.has_key(key));
        decisions
            .exclude
            .retain(|key, _| [&decisions.omitted, &planned, &attempts].iter().any(|runs| is_about(runs, key)));
        decisions.names.retain(|key, _| is_about(&bundled, key));
        decisions.notes.retain(|key, _| is_about(&bundled, key));
        Ok(decisions)
    }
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
