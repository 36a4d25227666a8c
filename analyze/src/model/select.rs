//! Opens the selected runs and processes them in parallel. Runs that are left out are reported.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use polars::prelude::*;
use run_folder::RunFolder;
use run_folder::manifest::Role;
use run_folder::shell::quoted;

use crate::load::{self, CapacityRuns, Run, Selection, Terms, imported};
use crate::numbers::counted;
use crate::tables;
use crate::{Error, Messages, Result, bundle, interruption};

/// Opens the selected runs. There are messages about invalid ones; it is an error if none remains.
pub(crate) fn select(selection: &Selection, capacity: CapacityRuns, messages: &mut Messages) -> Result<Vec<Run>> {
    opened(load::find(selection)?, selection, capacity, messages)
}

/// As [`select`], for runs of a selection that are found already.
pub(crate) fn opened(
    folders: Vec<RunFolder>,
    selection: &Selection,
    capacity: CapacityRuns,
    messages: &mut Messages,
) -> Result<Vec<Run>> {
    let measures_capacity = |folder: &RunFolder| {
        let sweep = folder.manifest().ok().and_then(|manifest| manifest.sweep);
        sweep.is_some_and(|place| place.role == Role::Capacity)
    };
    // Capacity runs are included if their label is named, or if the selection has nothing else.
    let capacity = match !selection.patterns.is_empty() || folders.iter().all(measures_capacity) {
        true => CapacityRuns::Keep,
        false => capacity,
    };
    let Selection { include_failed, of_kind, .. } = *selection;
    open(folders, Terms { include_failed, capacity, must_be_whole: true, of_kind }, messages)
}

/// As [`opened`], with explicit terms.
pub(crate) fn open(folders: Vec<RunFolder>, terms: Terms, messages: &mut Messages) -> Result<Vec<Run>> {
    let runs = load::open(&folders, terms, messages);
    interruption::check()?;
    messages.note_all(imported::note(runs.iter().map(|run| &run.listed)));
    messages.note_all(load::other_etcds(runs.iter().map(|run| &run.listed)));
    messages.note_all(unsampled_note(&runs));
    messages.note_all(unoptimised_note(&runs));
    if runs.is_empty() { Err(nothing(folders.len())) } else { Ok(runs) }
}

fn unsampled_note(runs: &[Run]) -> Option<String> {
    let count = runs.iter().filter(|run| run.listed.manifest.spec.workload.sample_interval().is_none()).count();
    (count > 0).then(|| {
        format!(
            "metrics collection was off in {}: elections, disks and logs were not measured, even if a column shows 0",
            counted(count, "run")
        )
    })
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
pub(crate) fn map<R: Sync, T: Send>(
    runs: &[R],
    messages: &mut Messages,
    work: impl Fn(&R) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let done = map_readable(runs, messages, work)?;
    if done.is_empty() { Err(nothing(runs.len())) } else { Ok(done) }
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
            Err(error @ (Error::Interrupted | Error::Sql(_))) => return Err(error),
            Err(error) => messages.add(error),
        }
    }
    Ok(done)
}

fn nothing(found: usize) -> Error {
    let runs = counted(found, "run");
    Error::nothing(format!(
        "nothing to analyze: {runs} matched, but none is usable\n\
         hint: use `analyze list` to see the status of each run"
    ))
}

/// Concatenates the frames.
pub(crate) fn all(frames: Vec<DataFrame>) -> Result<DataFrame> {
    Ok(tables::stack(frames)?.unwrap_or_default())
}

/// Finds a run folder by its path, by its name within `dir`, or as `BUNDLE:NAME`. The name may be omitted if the bundle
/// has only one run.
pub(crate) fn named(asked: &str, dir: &Path) -> Result<RunFolder> {
    let path = Path::new(asked);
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
    let mut near: Vec<String> = RunFolder::list(&results).unwrap_or_default().iter().map(RunFolder::name).collect();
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
pub(crate) fn one(folder: RunFolder, include_failed: bool) -> Result<Run> {
    let mut messages = Messages::default();
    let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: true, of_kind: None };
    match (load::open(&[folder], terms, &mut messages).pop(), messages.errors.pop()) {
        (Some(run), _) => Ok(run),
        (None, Some(error)) => Err(error),
        (None, None) => {
            let reasons = messages.notes.into_iter().reduce(|reasons, note| reasons + "; " + note);
            Err(Error::nothing(reasons.unwrap_or_default()))
        }
    }
}
