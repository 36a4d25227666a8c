//! Applies a selection to the catalog of its folder.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::path::Path;

use findings::design::{Factors, group};
use findings::text::enumerate;
use run_folder::folder::split_stamp;
use run_folder::shell::quoted;
use run_folder::{Status, SweepManifest};

use super::catalog::{Catalog, EXCLUDED, Entry, SkipReason, SkippedFolder};
use super::{CapacityRuns, Pattern, Run, Selection, SweepChoice, Terms, no_match, open, open_catalog};
use crate::{Error, Message, Messages, OptionName, Result};

/// The runs that a selection matches, in any state.
#[derive(Debug, Clone)]
pub struct Matches {
    /// In order of time.
    pub entries: Vec<Entry>,
    /// The options that chose them.
    pub selection: Selection,
    /// The id of the selected sweep.
    pub(super) sweep: Option<String>,
    /// All recordings of the folder.
    pub catalog: Catalog,
    /// The patterns that select [variants](Pattern::for_variants), because they match no label.
    widened: Vec<Pattern>,
}

/// Finds the selected runs. It is an error if the folder or the sweep has none, or if a pattern matches none of them.
pub fn find(selection: &Selection) -> Result<Matches> {
    let dir = &selection.dir;
    let mut catalog = open_catalog(dir, &selection.other_dirs)?;
    name_sources(&mut catalog, selection);
    let sweep = selection.sweep.as_ref().map(|choice| resolve_sweep(&catalog, choice, dir)).transpose()?;
    let mut matches =
        Matches { entries: Vec::new(), selection: selection.clone(), sweep, catalog, widened: Vec::new() };
    for (position, pattern) in selection.patterns.iter().enumerate() {
        let Err(error) = matches.check_pattern(pattern) else { continue };
        let variants =
            pattern.for_variants().filter(|variants| matches.check_pattern(variants).is_ok()).ok_or(error)?;
        matches.selection.patterns[position] = variants.clone();
        matches.widened.push(variants);
    }
    matches.entries = matches.catalog.entries.iter().filter(|entry| matches.is_selected(entry)).cloned().collect();
    Ok(matches)
}

fn name_sources(catalog: &mut Catalog, selection: &Selection) {
    let dirs = [&catalog.dir].into_iter().chain(&catalog.other_dirs);
    for (dir, source) in dirs.zip(selection.sources()) {
        for entry in catalog.entries.iter_mut().filter(|entry| entry.folder.dir().parent() == Some(dir)) {
            entry.source = Some(source.clone());
        }
    }
}

/// Returns the id of the sweep that began last, even if none of its runs is there.
pub fn latest_sweep(catalog: &Catalog) -> Result<Option<String>> {
    let mut starts_ns = BTreeMap::new();
    let skipped = catalog.skipped.iter().flat_map(|folder| &folder.entry);
    for manifest in catalog.entries.iter().chain(skipped).filter_map(|entry| entry.manifest.as_ref()) {
        if let Some(place) = &manifest.sweep {
            starts_ns.entry(place.sweep.clone()).or_insert(manifest.clock.origin_unix_ns);
        }
    }
    for (id, dir) in catalog.plans()?.into_iter().filter(|_| !catalog.is_single_run) {
        let planned_ns = SweepManifest::read(dir, &id).ok().map(|plan| plan.started_unix_ns);
        let start_ns = planned_ns.or(starts_ns.get(&id).copied()).or_else(|| split_stamp(&id)?.0.timestamp_nanos_opt());
        starts_ns.insert(id, start_ns.unwrap_or(i64::MAX));
    }
    Ok(starts_ns.into_iter().max_by_key(|(_, start_ns)| *start_ns).map(|(id, _)| id))
}

fn resolve_sweep(catalog: &Catalog, choice: &SweepChoice, dir: &Path) -> Result<String> {
    let recorded = BTreeSet::from_iter(catalog.entries.iter().filter_map(Entry::sweep));
    let (value, id) = match choice {
        SweepChoice::Latest => ("latest", latest_sweep(catalog)?),
        SweepChoice::Id(id) => (id.as_str(), Some(id.clone())),
    };
    let skipped = catalog
        .skipped
        .iter()
        .filter(|folder| id.is_some() && folder.entry.as_ref().and_then(Entry::sweep) == id.as_deref());
    let skipped = describe_skipped(skipped).pop();
    let problem = match id {
        Some(id) if recorded.contains(id.as_str()) => return Ok(id),
        Some(id) if id != value => format!("sweep {id} has no runs"),
        _ => "no such sweep among the runs".to_owned(),
    };
    let hint = if let Some(skipped) = skipped {
        skipped
    } else if recorded.is_empty() {
        Message::from("none of these runs belongs to a sweep, so omit ") + OptionName::Sweep
    } else {
        format!("available sweeps: {}", Vec::from_iter(recorded).join(", ")).into()
    };
    Err(Error::nothing(OptionName::Sweep + format!(" {value}: {problem} in {}\nhint: ", dir.display()) + hint))
}

impl Matches {
    /// A run with an unreadable manifest may belong to any sweep.
    pub(super) fn is_in_sweep(&self, entry: &Entry) -> bool {
        self.sweep.is_none() || entry.manifest.is_none() || entry.sweep() == self.sweep.as_deref()
    }

    pub(super) fn is_selected(&self, entry: &Entry) -> bool {
        let names = &self.selection.names;
        self.is_in_sweep(entry)
            && self.selection.has_label(&entry.labels())
            && (names.is_empty() || names.contains(&entry.folder.name()))
    }

    /// Returns the matches of a selection that narrows this one, such as to one of its sweeps.
    pub fn narrow(&self, selection: &Selection) -> Self {
        let sweep = match &selection.sweep {
            Some(SweepChoice::Id(id)) => Some(id.clone()),
            _ => self.sweep.clone(),
        };
        let mut narrowed = Self { selection: selection.clone(), sweep, ..self.clone() };
        narrowed.entries = self.entries.iter().filter(|entry| narrowed.is_selected(entry)).cloned().collect();
        narrowed
    }

    /// Whether no pattern or name excludes a run of the selected sweeps.
    pub fn has_whole_sweeps(&self) -> bool {
        self.catalog.entries.iter().all(|entry| !self.is_in_sweep(entry) || self.is_selected(entry))
    }

    fn check_pattern(&self, pattern: &Pattern) -> Result<()> {
        let entries = &self.catalog.entries;
        let matching = Vec::from_iter(entries.iter().filter(|entry| pattern.matches_any(&entry.labels())));
        if matching.iter().any(|entry| self.is_in_sweep(entry)) {
            return Ok(());
        }
        let skipped = self
            .skipped()
            .filter(|folder| folder.entry.as_ref().is_some_and(|entry| pattern.matches_any(&entry.labels())));
        let hint = match (matching.last().map(|entry| entry.sweep()), describe_skipped(skipped).pop()) {
            (_, Some(skipped)) => skipped,
            (Some(Some(sweep)), _) => {
                Message::from(format!("it matches in sweep {sweep}; select that with ")) + OptionName::Sweep
            }
            (Some(None), _) => Message::from("it matches runs outside of sweeps; omit ") + OptionName::Sweep,
            (None, _) if let Some(reason) = self.explain_left_out(pattern)? => reason.into(),
            (None, _) => {
                let labels = entries.iter().filter(|entry| self.is_in_sweep(entry)).map(Entry::label).collect();
                return Err(no_match(OptionName::Pattern.into(), pattern, labels, &self.selection.dir));
            }
        };
        let scope = self.sweep.as_ref().map_or(self.selection.dir.display().to_string(), |id| format!("sweep {id}"));
        Err(Error::nothing(
            OptionName::Pattern + format!(" {:?} matches no label in {scope}\nhint: ", pattern.as_str()) + hint,
        ))
    }

    /// Says why the selected sweeps have no runs with this pattern, if one of them left such experiments out.
    fn explain_left_out(&self, pattern: &Pattern) -> Result<Option<String>> {
        let plans = self.catalog.plans()?;
        let mut selected = plans.iter().rev().filter(|(id, _)| self.sweep.as_ref().is_none_or(|sweep| sweep == *id));
        Ok(selected.find_map(|(id, dir)| {
            let left_out = SweepManifest::read(dir, id).ok()?.left_out?;
            let labels: Vec<_> = left_out.labels.iter().map(ToString::to_string).collect();
            let reason = left_out.describe(id, "these experiments");
            pattern.matches_any(&labels).then(|| format!("{reason}; `recorder doctor` says how to get what is missing"))
        }))
    }

    /// Returns the skipped folders that may have a selected sweep and label.
    fn skipped(&self) -> impl Iterator<Item = &SkippedFolder> {
        self.catalog.skipped.iter().filter(|folder| {
            (self.sweep.is_none() || !matches!(folder.reason, SkipReason::NotImported(_)))
                && folder
                    .entry
                    .as_ref()
                    .is_none_or(|entry| self.is_in_sweep(entry) && self.selection.has_label(&entry.labels()))
        })
    }

    /// Names the folders that are not read, those that are read under another name, and the author's decisions.
    pub fn report_folders(&self, messages: &mut Messages) {
        messages.warn_all(describe_skipped(self.skipped().filter(|folder| !folder.is_excluded())));
        self.report_decisions(messages);
        for pattern in &self.widened {
            let labels: BTreeSet<_> =
                self.entries.iter().map(Entry::label).filter(|label| pattern.matches(label)).collect();
            let labels: Vec<_> = labels.into_iter().collect();
            messages.note(format!(
                "no label matches {:?}, so it selects the variants {}",
                pattern.as_str(),
                enumerate(&labels, 4)
            ));
        }
        for Entry { folder, .. } in self.entries.iter().filter(|entry| entry.is_renamed()) {
            messages.note(format!("the folder {} holds the run {}", folder_name(folder.dir()), folder.name()));
        }
    }

    /// If the user named a single run, returns it as a selection from the folder around it, where its references are.
    pub fn in_whole_folder(&self) -> Result<Cow<'_, Self>> {
        if !self.catalog.is_single_run {
            return Ok(Cow::Borrowed(self));
        }
        Ok(Cow::Owned(Self { catalog: Catalog::read(&self.catalog.dir)?, ..self.clone() }))
    }

    /// Returns the factors of the folder's finished baselines, with one run for its repeats.
    pub fn baselines(&self) -> Vec<Factors> {
        let entries = self.catalog.entries.iter().filter(|entry| {
            entry.manifest.as_ref().is_some_and(|run| run.status == Status::Finished && run.spec.fault.is_none())
        });
        let repeats = group(entries.filter_map(Entry::factors), Factors::is_repeat);
        repeats.into_iter().filter_map(|runs| runs.into_iter().next()).collect()
    }

    /// Opens the other baselines and controls of these runs' cohorts, whether or not the selection matches them.
    pub fn open_references(&self, runs: &[Run], messages: &mut Messages) -> Result<Vec<Run>> {
        let cohorts = group(runs, |a, b| a.factors.is_comparable(&b.factors));
        let references = self.catalog.entries.iter().filter(|entry| {
            let Some((manifest, factors)) = entry.manifest.as_deref().zip(entry.factors()) else { return false };
            let cohort =
                cohorts.iter().find(|cohort| factors.can_be_reference() && cohort[0].factors.is_comparable(&factors));
            manifest.status == Status::Finished
                && cohort.is_some_and(|runs| runs.iter().all(|run| run.listed.manifest != *manifest))
        });
        let of_kind = self.selection.of_kind;
        let terms = Terms { include_failed: false, capacity: CapacityRuns::LeaveOut, must_be_whole: true, of_kind };
        Ok(open(&Vec::from_iter(references.cloned()), terms, messages))
    }
}

/// Returns one warning, with the next step, for the folders that share a reason and a parent.
pub(super) fn describe_skipped<'a>(folders: impl IntoIterator<Item = &'a SkippedFolder>) -> Vec<Message> {
    let groups = group(folders, |a, b| has_same_reason(a, b) && a.dir.parent() == b.dir.parent());
    let warnings = groups.into_iter().map(|folders| {
        let parent = quoted(&folders[0].dir.parent().unwrap_or(Path::new(".")).to_string_lossy());
        let reason = match &folders[0].reason {
            SkipReason::CopyOf(original) if folders.len() == 1 => {
                format!("a copy of {original}, which counts once").into()
            }
            SkipReason::CopyOf(_) => format!("copies of other runs, in {parent}; each recording counts once").into(),
            SkipReason::Excluded(reason) => format!("excluded ({reason})").into(),
            SkipReason::InSubfolder => {
                Message::from(format!("in the subfolder {parent}; pass that to "))
                    + OptionName::Dir
                    + format!(", move the runs up, or move them to {EXCLUDED}/")
            }
            SkipReason::NameTaken => {
                "a different run has the same time and label; change the time in the folder's name".into()
            }
            SkipReason::NotImported(results) => format!(
                "written by the older scripts; run `analyze import {parent} --dir {}`",
                quoted(&results.to_string_lossy())
            )
            .into(),
            SkipReason::NoManifest => "no readable manifest.json; restore it, or move the folder away".into(),
        };
        let names = Vec::from_iter(folders.iter().map(|folder| folder_name(&folder.dir)));
        let text = Message::from(format!("{}: left out: ", enumerate(&names, 3))) + reason;
        if matches!(folders[0].reason, SkipReason::CopyOf(_) | SkipReason::NotImported(_)) {
            Message::skipped(text)
        } else {
            Message::left_out(text)
        }
    });
    warnings.collect()
}

fn has_same_reason(a: &SkippedFolder, b: &SkippedFolder) -> bool {
    if a.is_excluded() { a.reason == b.reason } else { discriminant(&a.reason) == discriminant(&b.reason) }
}

fn folder_name(dir: &Path) -> String {
    quoted(&dir.file_name().unwrap_or_default().to_string_lossy().replace(char::is_control, "?"))
}
