//! Opens the selected runs and processes them in parallel. Runs that are left out are reported.

use std::ops::Deref;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use analyze_read::load::{self, CapacityRuns, Catalog, Entry, Matches, MissingRun, Run, Selection, Terms, warnings};
use analyze_read::numbers::counted;
use analyze_read::{Error, Messages, Result, bundle, import, interruption};
use findings::design::assign_sections;
use polars::prelude::*;
use run_folder::RunFolder;
use run_folder::manifest::Role;
use run_folder::shell::quoted;

use crate::per_run;

/// The valid runs of a selection, in order of time. It dereferences to them.
pub struct OpenRuns {
    /// The runs.
    pub runs: Vec<Run>,
    /// All that the selection matched, valid or not.
    pub matches: Matches,
    pub(super) missing: Vec<MissingRun>,
}

impl Deref for OpenRuns {
    type Target = [Run];

    fn deref(&self) -> &[Run] {
        &self.runs
    }
}

/// Opens the selected runs, and warns of distorted, skipped and missing ones. It is an error if no run remains.
pub fn select(selection: &Selection, capacity: CapacityRuns, messages: &mut Messages) -> Result<OpenRuns> {
    open(load::find(selection)?, capacity, messages)
}

/// As [`select`], for runs that are found already.
pub fn open(matches: Matches, capacity: CapacityRuns, messages: &mut Messages) -> Result<OpenRuns> {
    let Selection { include_failed, of_kind, ref patterns, .. } = matches.selection;
    let mut roles = matches.entries.iter().map(|entry| Some(entry.manifest.as_ref()?.sweep.as_ref()?.role));
    // Capacity runs are included if their label is named, or if the selection has nothing else.
    let is_capacity_wanted = !patterns.is_empty() || roles.all(|role| role == Some(Role::Capacity));
    let capacity = if is_capacity_wanted { CapacityRuns::Keep } else { capacity };
    open_with(matches, Terms { include_failed, capacity, must_be_whole: true, of_kind }, messages)
}

/// As [`open`], with explicit terms.
pub fn open_with(matches: Matches, terms: Terms, messages: &mut Messages) -> Result<OpenRuns> {
    let mut runs = load::open(&matches.entries, terms, messages);
    assign_sections(runs.iter_mut().map(|run| &mut run.factors));
    interruption::check()?;
    matches.report_folders(messages);
    if runs.is_empty() {
        let hint = format!("use {} to see the status of each run", matches.selection.suggest("list"));
        return Err(nothing(matches.entries.len(), &hint));
    }
    let missing = matches.find_missing(messages)?;
    messages.warn_all(warnings::about_runs(runs.iter().map(|run| &run.listed)));
    messages.note_all(unoptimised_note(&runs));
    Ok(OpenRuns { runs, matches, missing })
}

/// Returns advice the first time that an unoptimised build opens millions of rows.
fn unoptimised_note(runs: &[Run]) -> Option<String> {
    const MANY_ROWS: u64 = 2_000_000;
    static WAS_GIVEN: AtomicBool = AtomicBool::new(false);
    let rows = runs.iter().map(|run| run.listed.manifest.rows.operations).fold(0, u64::saturating_add);
    (cfg!(debug_assertions) && rows >= MANY_ROWS && !WAS_GIVEN.swap(true, Ordering::Relaxed)).then(|| {
        format!(
            "this debug build is slow with {:.1} million rows; for an optimized build, use `make install` (Python: \
             `pip install .`)",
            rows as f64 / 1e6
        )
    })
}

/// Applies `work` to every run. There are errors about damaged ones; it fails if none remains.
pub fn map<R: Sync, T: Send>(
    runs: &[R],
    messages: &mut Messages,
    work: impl Fn(&R) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let done = map_readable(runs, messages, work)?;
    if done.is_empty() {
        Err(nothing(runs.len(), "the other errors say what is wrong with each run"))
    } else {
        Ok(done)
    }
}

/// As [`map`], but the result may be empty.
pub(super) fn map_readable<R: Sync, T: Send>(
    runs: &[R],
    messages: &mut Messages,
    work: impl Fn(&R) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let mut done = Vec::new();
    for result in load::each(runs, work) {
        match result {
            Ok(value) => done.push(value),
            Err(error @ (Error::Interrupted | Error::Sql(_) | Error::Usage(_))) => return Err(error),
            Err(error) => messages.add(error),
        }
    }
    Ok(done)
}

fn nothing(found: usize, hint: &str) -> Error {
    Error::nothing(format!("nothing to analyze: {} matched, but none is usable\nhint: {hint}", counted(found, "run")))
}

/// Concatenates the frames.
pub fn all(frames: Vec<DataFrame>) -> Result<DataFrame> {
    Ok(per_run::stack(frames)?.unwrap_or_default())
}

/// Finds a run folder by its path, by its name within `dir`, or as `BUNDLE:NAME`. The name may be omitted if the bundle
/// has only one run.
pub fn named(asked: &str, dir: &Path) -> Result<RunFolder> {
    let path = Path::new(asked);
    if let Some(hint) = import::hint(path) {
        return Err(Error::import(path, format!("not a run folder\nhint: {hint}")));
    }
    if path.is_dir() {
        return Ok(RunFolder::open(path)?);
    }
    if path.is_file() {
        return only_run_of(path);
    }
    let (dir, name) = match asked.rsplit_once(':') {
        Some((file, name)) if Path::new(file).is_file() => (Path::new(file), name),
        _ => (dir, asked),
    };
    let results = if dir.exists() { bundle::results(dir)? } else { dir.to_path_buf() };
    let within = results.join(name);
    if within.is_dir() {
        return Ok(RunFolder::open(&within)?);
    }
    let catalog = Catalog::read(&results).unwrap_or_default();
    if let Some(renamed) = catalog.get(name) {
        return Ok(RunFolder::open(renamed.dir())?);
    }
    let mut near = Vec::from_iter(catalog.entries.iter().map(|entry| entry.folder.name()));
    load::sort_by_likeness(&mut near, name);
    near.truncate(3);
    let near =
        if near.is_empty() { String::new() } else { format!("\nhint: the closest names are {}", near.join(", ")) };
    Err(Error::nothing(format!("{name} is not a run folder or the name of a run in {}{near}", dir.display())))
}

fn only_run_of(file: &Path) -> Result<RunFolder> {
    let mut runs = RunFolder::list(&bundle::results(file)?)?;
    match (runs.pop(), runs.len()) {
        (Some(run), 0) => Ok(run),
        (_, others) => Err(Error::usage(format!(
            "expected one run, but the bundle {0} contains {1}\n\
             hint: select one with {0}:NAME; `analyze list --dir {0}` shows the names",
            quoted(&file.to_string_lossy()),
            others + 1
        ))),
    }
}

/// Opens one run; returns an error if it is invalid.
pub fn one(folder: &RunFolder, include_failed: bool) -> Result<Run> {
    let mut messages = Messages::default();
    let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: true, of_kind: None };
    match (load::open(Entry::read(folder.dir()).as_slice(), terms, &mut messages).pop(), messages.errors.pop()) {
        (Some(run), _) => Ok(run),
        (None, Some(error)) => Err(error),
        (None, None) => {
            let reasons = messages.warnings.into_iter().reduce(|reasons, note| reasons + "; " + note);
            Err(Error::nothing(reasons.unwrap_or_default()))
        }
    }
}
