//! Finds and reads runs: `catalog` lists a folder, [`find`] applies a selection to it, and [`open`] checks the files.

mod app;
mod catalog;
mod decisions;
mod for_checks;
mod frames;
pub mod imported;
mod listed;
mod location;
mod matches;
mod missing;
mod parallel;
mod parts;
mod run_info;
mod selection;
pub mod warnings;

use std::iter;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

pub use catalog::{Catalog, EXCLUDED, Entry, is_run_folder};
use findings::cluster::ClusterHistory;
use findings::design::{ExperimentName, name_experiments};
pub use findings::design::{Factors, reading_order};
use findings::log_gaps::LogGaps;
use findings::recording::{Recording, RecordingOptions, RunSource};
use findings::recovery::{OtherRecoveries, Rule};
use findings::resources::Resources;
use findings::{HeldBack, RunContext, SetupLimit};
pub use for_checks::OlderFiles;
pub use frames::{frame_from_batch, read_batches};
use listed::FAULT_COLUMNS_NEEDED;
pub use listed::Listed;
pub use location::{check_file, open_catalog, parent_dir};
pub use matches::{Matches, find, latest_sweep};
pub use missing::MissingRun;
pub use parallel::each;
pub use parts::incomplete_parts;
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::message::one_line;
use run_folder::operation::Kind;
use run_folder::other_clients::OtherClients;
use run_folder::phases::Phases;
use run_folder::{FaultEvent, Manifest, RunFolder, Status, reader};
pub use run_info::RunInfo;
pub use selection::{Pattern, Selection, SweepChoice, no_match, parse_kind};

pub use crate::names::sort_by_likeness;
pub use crate::study_file::{Decisions, STUDY_FILE};
use crate::{Error, Message, Messages, OptionName, Result};

const KIND: &str = "kind";

/// How to treat runs with the role [`Role::Capacity`], which are no experiments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CapacityRuns {
    /// Include them.
    Keep,
    /// Leave them out, unless a pattern names their label.
    LeaveOut,
}

/// Which kinds of operation are read, unless the selection names one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kinds {
    /// The requests of the mix.
    Mix,
    /// Also leases, locks, watches and attempts.
    All,
}

/// Which runs are accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Terms {
    /// Whether to accept failed runs whose files are complete.
    pub include_failed: bool,
    /// How to treat capacity measurements.
    pub capacity: CapacityRuns,
    /// Whether the number of operations must be that in the manifest. Only callers that count them can do without.
    pub must_be_whole: bool,
    /// The kind of operation that is read; all of the mix without one.
    pub of_kind: Option<Kind>,
}

/// A valid run: its manifest is finished and its files are complete.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The folder.
    pub folder: RunFolder,
    /// Manifest and faults.
    pub listed: Listed,
    /// The factors by which it is grouped and compared.
    pub factors: Factors,
    /// Unique among the runs that were opened with it.
    pub experiment: ExperimentName,
    /// As in [`Terms`].
    pub of_kind: Option<Kind>,
}

/// Returns the valid runs, whose files are complete. Unfinished and failed ones get a warning, unreadable ones an error.
pub fn open(entries: &[Entry], terms: Terms, messages: &mut Messages) -> Vec<Run> {
    let mut runs = open_as(entries, terms, messages, |entry, manifest| {
        let folder = &entry.folder;
        let faults = reader::faults(folder)?;
        let held_back = undamaged(&folder.operations_parquet(), || Ok(HeldBack::read(folder, &manifest)?))?;
        let mut run = Run::new(entry, manifest, faults, terms.of_kind);
        run.listed.held_back = held_back;
        Ok(run)
    });
    assign_experiments(runs.iter_mut().collect());
    runs
}

/// Returns the runs in any state, for their settings alone. Unreadable ones are left to [`open`] to report.
pub fn describe(matches: &Matches) -> Result<Vec<Run>> {
    let entries: Vec<_> = matches.entries.iter().filter(|entry| entry.manifest.is_some()).collect();
    let runs = each(&entries, |entry| {
        let manifest = entry.try_manifest()?;
        let faults = reader::faults_with(&entry.folder, &manifest, &FAULT_COLUMNS_NEEDED).unwrap_or_default();
        Ok(Run::new(entry, manifest, faults, matches.selection.of_kind))
    });
    let mut runs = runs.into_iter().collect::<Result<Vec<_>>>()?;
    assign_experiments(runs.iter_mut().filter(|run| run.is_usable(matches.selection.include_failed)).collect());
    Ok(runs)
}

fn assign_experiments(runs: Vec<&mut Run>) {
    let names = name_experiments(runs.iter().map(|run| &run.factors));
    runs.into_iter().zip(names).for_each(|(run, name)| run.experiment = name);
}

/// As [`open`], with what `make` returns for a valid run.
pub fn open_as<T: Send>(
    entries: &[Entry],
    terms: Terms,
    messages: &mut Messages,
    make: impl Fn(&Entry, Manifest) -> Result<T> + Sync,
) -> Vec<T> {
    let mut runs = Vec::new();
    let mut measured_capacity = 0;
    let counted = Vec::from_iter(entries.iter().filter(|entry| !entry.is_superseded));
    for (entry, result) in counted.iter().zip(each(&counted, |entry| open_one(entry, terms, &make))) {
        match result {
            Ok(Found::Run(run)) => runs.push(*run),
            Ok(Found::LeftOut(reason)) => {
                messages.warn(Message::left_out(entry.folder.name()) + ": left out: " + reason)
            }
            Ok(Found::MeasuresCapacity) => measured_capacity += 1,
            Err(error) => messages.add(error),
        }
    }
    messages.warn_all(parts::describe_superseded(entries).map(Message::left_out));
    if measured_capacity > 0 {
        let noun = if measured_capacity == 1 { "run" } else { "runs" };
        let left_out = format!(
            "left out {measured_capacity} capacity measurement {noun}; to include such runs, select their label \
                 with "
        );
        messages.note(Message::from(left_out) + OptionName::Pattern);
    }
    runs
}

/// The result of opening one run folder.
enum Found<T> {
    Run(Box<T>),
    /// The run is left out, with the reason.
    LeftOut(Message),
    /// A capacity measurement that is left out.
    MeasuresCapacity,
}

fn open_one<T>(entry: &Entry, terms: Terms, make: impl Fn(&Entry, Manifest) -> Result<T>) -> Result<Found<T>> {
    let folder = &entry.folder;
    let manifest = entry.try_manifest()?;
    let measures_capacity = manifest.sweep.as_ref().is_some_and(|place| place.role == Role::Capacity);
    match &manifest.status {
        _ if terms.capacity == CapacityRuns::LeaveOut && measures_capacity => return Ok(Found::MeasuresCapacity),
        Status::Running => return Ok(Found::LeftOut(unfinished(folder).into())),
        Status::Failed { reason, .. } if !terms.include_failed => {
            return Ok(Found::LeftOut(
                Message::from(format!("failed: {}; use ", one_line(reason)))
                    + OptionName::IncludeFailed
                    + " to include it",
            ));
        }
        Status::Finished | Status::Failed { .. } => {}
    }
    if let Some(kind) = terms.of_kind.filter(|kind| !manifest.spec.workload.has(*kind)) {
        return Ok(Found::LeftOut(format!("has no operations of kind {kind}").into()));
    }
    match terms.must_be_whole {
        true => reader::check(folder, &manifest)?,
        false => reader::check_but_operations(folder, &manifest)?,
    }
    Ok(Found::Run(Box::new(make(entry, manifest)?)))
}

/// Returns the next step for a run that is being recorded, or whose recorder was killed.
fn unfinished(folder: &RunFolder) -> String {
    // As in a bundle.
    if !folder.operations_journal().exists() && !folder.operations_parquet().exists() {
        return "unfinished; only its manifest is here".to_owned();
    }
    let dir = run_folder::shell::quoted(&folder.dir().to_string_lossy());
    format!("unfinished; if it is no longer being recorded, run `recorder recover {dir}`")
}

/// Reads manifests, and of the faults what the list shows, also of unfinished and failed runs, with a warning for each.
pub fn list(entries: &[Entry], messages: &mut Messages) -> Vec<Listed> {
    let read = each(entries, |entry| {
        let manifest = entry.try_manifest()?;
        let faults = match manifest.status {
            Status::Running => Ok(Vec::new()),
            _ => reader::faults_with(&entry.folder, &manifest, &FAULT_COLUMNS_NEEDED),
        };
        Ok((manifest, faults))
    });
    let mut listed = Vec::new();
    for (Entry { folder, .. }, read) in entries.iter().zip(read) {
        let (manifest, faults) = match read {
            Ok(read) => read,
            Err(error) => {
                messages.errors.push(error);
                continue;
            }
        };
        let run = folder.name();
        match &manifest.status {
            Status::Running => messages.warn(format!("{run}: {}", unfinished(folder))),
            Status::Failed { reason, .. } => messages.warn(format!("{run}: failed: {}", one_line(reason))),
            Status::Finished => {}
        }
        let faults = faults.unwrap_or_else(|error| {
            messages.errors.push(error.into());
            Vec::new()
        });
        listed.push(Listed { run, label: folder.label().to_string(), manifest, faults, held_back: None });
    }
    listed
}

impl Run {
    fn new(entry: &Entry, manifest: Manifest, faults: Vec<FaultEvent>, of_kind: Option<Kind>) -> Self {
        let Entry { folder, source, .. } = entry.clone();
        let factors = Factors { source, ..Factors::new(&manifest, &faults) };
        let listed = Listed { run: folder.name(), label: factors.label.clone(), manifest, faults, held_back: None };
        Self { folder, listed, experiment: ExperimentName::new(&factors), factors, of_kind }
    }

    /// Whether its status lets it count in results. That is in doubt only for the runs of [`describe`].
    pub fn is_usable(&self, include_failed: bool) -> bool {
        match self.listed.manifest.status {
            Status::Finished => true,
            Status::Failed { .. } => include_failed,
            Status::Running => false,
        }
    }

    /// Reads `columns` of the operations: one row for each that was due, of the mix or of the kind that was asked for.
    pub fn operations(&self, columns: &[&str]) -> Result<DataFrame> {
        frames::whole(self.operations_in_frames(columns, reader::BATCH_ROWS, self.is_asked())?)
    }

    /// Reads `columns`, the kind among them, of the operations that are not of the mix; `None` where there are none, or
    /// where one kind was asked for.
    pub fn not_of_mix(&self, columns: &[&str]) -> Result<Option<DataFrame>> {
        if self.of_kind.is_some() || !self.listed.manifest.spec.workload.has_others() {
            return Ok(None);
        }
        let others = frames::whole(self.operations_in_frames(columns, reader::BATCH_ROWS, |kind| !kind.is_of_mix())?)?;
        Ok((others.height() > 0).then_some(others))
    }

    /// Reads `columns`, which must not be empty, of the operations in parts for polars; there is at least one.
    pub fn operation_parts(
        &self,
        columns: &[&str],
        kinds: Kinds,
    ) -> Result<impl Iterator<Item = Result<DataFrame>> + use<>> {
        let is_asked = self.is_asked();
        let takes_all = kinds == Kinds::All && self.of_kind.is_none();
        self.operations_in_frames(columns, PART_ROWS, move |kind| takes_all || is_asked(kind))
    }

    /// Returns the faults with the columns of the current format.
    pub fn faults(&self) -> Result<DataFrame> {
        let batch = run_folder::fault::to_batch(&self.listed.faults);
        frames::whole(frames::frames(self.folder.faults_parquet(), &|| Ok(iter::once(Ok(batch.clone()))))?)
    }

    /// Returns the times in which an imported log lacks requests.
    pub fn log_gaps(&self, phases: &Phases) -> Result<LogGaps> {
        let Listed { manifest, faults, .. } = &self.listed;
        undamaged(&self.folder.operations_parquet(), || Ok(LogGaps::read(&self.folder, manifest, faults, phases)?))
    }

    /// Returns what in the setup limited the run.
    pub fn setup_limit(&self, resources: Resources) -> Result<Option<SetupLimit>> {
        let run = RunContext { manifest: &self.listed.manifest, faults: &self.listed.faults, resources };
        undamaged(&self.folder.operations_parquet(), || Ok(SetupLimit::find(&self.folder, &run)?))
    }

    /// Returns what the samples show of the cluster.
    pub fn cluster(&self, phases: &Phases) -> Result<ClusterHistory> {
        let Listed { manifest, faults, .. } = &self.listed;
        undamaged(&self.folder.samples_parquet(), || {
            Ok(ClusterHistory::read(&self.folder, manifest, faults, phases.end_ns())?)
        })
    }

    /// Returns what findings are computed from.
    pub fn recording(&self, phases: Phases, cluster: &ClusterHistory, options: RecordingOptions) -> Result<Recording> {
        let Self { folder, listed: Listed { manifest, faults, .. }, of_kind: kind, .. } = self;
        let source = RunSource { folder, manifest, faults, phases, cluster, kind: *kind, options };
        undamaged(&folder.operations_parquet(), || Ok(Recording::new(&source)?))
    }

    /// Returns what became of leases, the lock and watches.
    pub fn other_clients(&self) -> Result<OtherClients> {
        undamaged(&self.folder.operations_parquet(), || Ok(OtherClients::of(&self.folder, &self.listed.manifest)?))
    }

    /// Returns when watchers and lease holders had recovered, unless one kind of operation is selected.
    pub fn other_recoveries(&self, phases: &Phases, rule: &Rule) -> Result<OtherRecoveries> {
        if self.of_kind.is_some() {
            return Ok(OtherRecoveries::default());
        }
        undamaged(&self.folder.operations_parquet(), || {
            Ok(OtherRecoveries::read(&self.folder, &self.listed.manifest, phases, rule)?)
        })
    }

    fn is_asked(&self) -> impl Fn(Kind) -> bool + use<> {
        let of_kind = self.of_kind;
        move |kind| of_kind.map_or(kind.is_of_mix(), |asked| asked == kind)
    }

    /// Reads `columns`, which must not be empty, of the operations of wanted kinds.
    fn operations_in_frames<F: Fn(Kind) -> bool>(
        &self,
        columns: &[&str],
        batch_rows: usize,
        is_wanted: F,
    ) -> Result<impl Iterator<Item = Result<DataFrame>> + use<F>> {
        let path = self.folder.operations_parquet();
        // Most runs need no second look at each row.
        let is_mixed = self.of_kind.is_some() || self.listed.manifest.spec.workload.has_others();
        let is_added = is_mixed && !columns.contains(&KIND);
        let read = if is_added { [columns, &[KIND]].concat() } else { columns.to_vec() };
        let frames = frames::frames(path.clone(), &|| reader::operations_in_views(&self.folder, &read, batch_rows))?;
        let split_by_kind = move |frame: DataFrame| -> PolarsResult<DataFrame> {
            let kinds = frame.column(KIND)?.str()?;
            let is_wanted = |kind: Option<&str>| kind.and_then(Kind::named).is_some_and(&is_wanted);
            let frame = frame.filter(&kinds.iter().map(is_wanted).collect())?;
            if is_added { frame.drop(KIND) } else { Ok(frame) }
        };
        Ok(frames.map(move |frame| match is_mixed {
            true => split_by_kind(frame?).map_err(Error::unreadable(&path)),
            false => frame,
        }))
    }

    /// Returns its phases and members. A run that failed early has no end of the workload in its manifest: then the last operation
    /// that was due ends it.
    pub fn info(&self) -> Result<RunInfo> {
        let manifest = &self.listed.manifest;
        let end_ns = match manifest.clock.workload_end_ns {
            end_ns if end_ns > 0 => end_ns,
            _ => self.operations(&["intended_ns"])?["intended_ns"]
                .i64()?
                .max()
                .map_or(0, |last_ns| last_ns.saturating_add(1)),
        };
        if end_ns > RUN_NS_MAX {
            let problem = format!("invalid workload duration: {end_ns} ns");
            return Err(Error::unreadable(self.folder.manifest_json())(problem));
        }
        Ok(RunInfo {
            run: self.listed.run.clone(),
            label: self.listed.label.clone(),
            phases: imported::phases(&self.listed, end_ns),
            deadline_ms: manifest.spec.workload.deadline_ms as f64,
            members: manifest.cluster.members.iter().map(|member| member.name.clone()).collect(),
        })
    }

    /// Reads `columns` of the samples, or all if none is named.
    pub fn samples(&self, columns: &[&str]) -> Result<DataFrame> {
        let path = self.folder.samples_parquet();
        frames::whole(frames::frames(path, &|| reader::samples(&self.folder, columns))?)
    }
}

/// Limit on the length of a run, one year: a table with more seconds would take all memory.
const RUN_NS_MAX: i64 = 366 * 24 * 3600 * 1_000_000_000;

/// Rows that polars gets at a time: few enough to bound memory, many enough that planning a query does not count.
const PART_ROWS: usize = 1 << 17;

/// Runs a decoder that panics on some kinds of damage, and converts the panic to an error.
fn undamaged<T>(path: &Path, read: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(read))
        .unwrap_or_else(|_| Err(Error::unreadable(path)("the file is damaged and cannot be decoded")))
}
