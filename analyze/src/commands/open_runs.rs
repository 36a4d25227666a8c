//! Opens the selected runs and processes them in parallel. Runs that are left out are reported.

use std::collections::HashSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::operation::Kind;
use run_folder::{RunFolder, Status};

use crate::gate::evaluate::Absent;
use crate::load::{self, CapacityRuns, Factors, Run, RunInfo, Selection, Terms, imported};
use crate::numbers::counted;
use crate::tables::delta::{self, Measured};
use crate::tables::summary::{self, SummaryRow};
use crate::tables::table_row::TableRow;
use crate::tables::{self};
use crate::{Error, Messages, Result, bundle, interruption};
use run_folder::phases::Phases;

/// Opens the selected runs. There are messages about invalid ones; it is an error if none remains.
pub(super) fn select(selection: &Selection, capacity: CapacityRuns, messages: &mut Messages) -> Result<Vec<Run>> {
    opened(load::find(selection)?, selection, capacity, messages)
}

/// As [`select`], for runs of a selection that are found already.
pub(super) fn opened(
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
pub(super) fn open(folders: Vec<RunFolder>, terms: Terms, messages: &mut Messages) -> Result<Vec<Run>> {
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
            "sampling was off in {}: elections, disks and logs are not measured, even where a column counts 0",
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
            "this build is not optimised, and slow with {:.1} million rows; use `make install`, or `pip install .` for Python",
            rows as f64 / 1e6
        )
    })
}

/// Applies `work` to every run. There are errors about damaged ones; it fails if none remains.
pub(super) fn map<R: Sync, T: Send>(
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
    if done.is_empty() { Err(nothing(runs.len())) } else { Ok(done) }
}

fn nothing(found: usize) -> Error {
    let runs = if found == 1 { "run that matches" } else { "runs that match" };
    Error::nothing(format!("nothing to analyse: none of the {found} {runs} can be used"))
}

/// As [`map`], also for the runs that the others are compared with; `work` is passed whether a run is one of the others.
pub(super) fn map_compared<T: Send>(
    runs: &[Run],
    companions: &[Run],
    messages: &mut Messages,
    work: impl Fn(&Run, bool) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let mut done = map(runs, messages, |run| work(run, true))?;
    if !companions.is_empty() {
        done.extend(map(companions, messages, |run| work(run, false))?);
    }
    Ok(done)
}

/// Returns the selected runs with those that they are compared with, ready for [`crate::tables::delta`], and the
/// selected runs by themselves.
pub(super) fn measured(selection: &Selection, messages: &mut Messages) -> Result<(Vec<Measured>, Vec<Run>)> {
    let (selected, companions) = with_companions(selection, messages)?;
    Ok((map_compared(&selected, &companions, messages, measure)?, selected))
}

/// Returns the selected runs, and the other runs that they are compared with.
pub(super) fn with_companions(selection: &Selection, messages: &mut Messages) -> Result<(Vec<Run>, Vec<Run>)> {
    let selected = select(selection, CapacityRuns::LeaveOut, messages)?;
    let companions = load::companions(selection, &selected, messages)?;
    let all = selected.iter().chain(&companions).map(|run| &run.listed.manifest);
    messages.note_all(tables::runs::machines_note(all));
    Ok((selected, companions))
}

/// Returns the selected runs that are missing in [`measured`], with the reasons: a gate must not pass because a run is
/// missing. Runs whose manifest cannot be read are not included; there are errors about them.
pub(super) fn unmeasured(selection: &Selection, measured: &[Measured]) -> Result<Vec<Absent>> {
    let known: HashSet<&str> = measured.iter().filter(|run| run.is_shown).map(|run| run.run.as_str()).collect();
    let absent = |folder: &RunFolder| {
        let manifest = folder.manifest().ok()?;
        if selection.of_kind.is_some_and(|kind| !manifest.spec.workload.has(kind)) {
            return None;
        }
        let why = match &manifest.status {
            Status::Finished => "it cannot be read, see the error".to_owned(),
            Status::Running => "it is unfinished".to_owned(),
            Status::Failed { reason, .. } => format!("it failed: {reason}"),
        };
        let factors = Factors::of(folder.label().as_str(), &manifest);
        (factors.role != Role::Capacity).then_some(Absent { run: folder.name(), factors, why })
    };
    let folders = load::find(selection)?;
    Ok(folders.iter().filter(|folder| !known.contains(folder.name().as_str())).filter_map(absent).collect())
}

/// Prepares one run for [`crate::tables::delta`]. Its intervals are computed here, while its operations are in memory,
/// and only their ends are kept.
pub(super) fn measure(run: &Run, is_shown: bool) -> Result<Measured> {
    let operations = run.operations(&summary::COLUMNS_NEEDED)?;
    let facts = run.facts(&operations)?;
    let leader_changes = run.leader_changes(&facts)?.len();
    Ok(measure_rows(run, &operations, facts, leader_changes, is_shown)?.0)
}

/// As [`measure`], for a run whose operations are loaded already. Also returns the summary.
pub(super) fn measure_rows(
    run: &Run,
    operations: &DataFrame,
    facts: RunInfo,
    leader_changes: usize,
    is_shown: bool,
) -> Result<(Measured, Vec<SummaryRow>)> {
    let app = run.app_summary(facts.phases)?;
    let facts = as_if_faulted(run, facts);
    let rows = [summary::rows(operations, &facts)?, rows_not_of_mix(run, &facts)?].concat();
    let summary = SummaryRow::frame(&rows)?;
    let within = delta::within(operations, &facts, run.factors.fault.is_none())?;
    let (run, factors) = (run.listed.run.clone(), run.factors.clone());
    Ok((
        Measured { run, factors, group: delta::Group::default(), leader_changes, is_shown, summary, within, app },
        rows,
    ))
}

/// Returns the summary of the kinds of operation that are not of the mix, which are in no total.
pub(super) fn rows_not_of_mix(run: &Run, facts: &RunInfo) -> Result<Vec<SummaryRow>> {
    let Some(others) = run.not_of_mix(&summary::COLUMNS_NEEDED)? else { return Ok(Vec::new()) };
    let mut rows = summary::rows(&others, facts)?;
    rows.retain(|row| Kind::named(&row.kind).is_some());
    Ok(rows)
}

/// Returns the facts of a run; one without a fault gets a fault window, so that its parts can be compared with each
/// other.
pub(super) fn as_if_faulted(run: &Run, facts: RunInfo) -> RunInfo {
    if run.factors.fault.is_some() {
        return facts;
    }
    let warm_up_ms = run.listed.manifest.spec.workload.warm_up_ms;
    RunInfo { phases: Phases::middle_third(warm_up_ms, facts.phases.end_ns()), ..facts }
}

/// Concatenates the frames.
pub(super) fn all(frames: Vec<DataFrame>) -> Result<DataFrame> {
    Ok(tables::stack(frames)?.unwrap_or_default())
}

/// Finds a run folder by its path, by its name within `dir`, or as `BUNDLE:NAME`. The name may be omitted if the bundle
/// has only one run.
pub(super) fn named(asked: &str, dir: &Path) -> Result<RunFolder> {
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
    let near = if near.is_empty() { String::new() } else { format!("; the nearest are {}", near.join(", ")) };
    Err(Error::nothing(format!("{name}: neither a run folder nor the name of one in {}{near}", dir.display())))
}

fn only_run_of(file: &Path) -> Result<RunFolder> {
    let mut runs = RunFolder::list(&bundle::results(file)?)?;
    match (runs.pop(), runs.len()) {
        (Some(run), 0) => Ok(run),
        (_, others) => Err(Error::usage(format!(
            "{0}: is a bundle of {1} runs; name one of them, as in {0}:NAME, see `analyze list --dir {0}`",
            file.display(),
            others + 1
        ))),
    }
}

/// Opens one run; returns an error if it is invalid.
pub(super) fn one(folder: RunFolder, include_failed: bool) -> Result<Run> {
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
