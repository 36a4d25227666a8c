//! Completes the folder of a run whose recorder was killed.

mod operations;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::de::DeserializeOwned;

use crate::journal::{lines, open_if_there};
use crate::lock::LockAttempt;
use crate::manifest::Rows;
use crate::reserve::remove_if_there;
use crate::table::{ROW_GROUP_ROWS, Table, TableWriter};
use crate::{AppRow, Error, FaultEvent, Manifest, Result, RunFolder, Sample, Status, lock, older_files, reader};

/// The result of a recovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// Number of rows in the recovered tables.
    pub rows: Rows,
    /// Bytes of incomplete rows at the ends of the journals, which were dropped.
    pub dropped_bytes: u64,
    /// Why the run counts as failed, as written to the manifest.
    pub reason: String,
}

/// Rebuilds the tables from the journals and the checkpoint, writes the older files, marks the run as failed and
/// recovered, and removes the journals. It may be killed at any moment and run again: no file is
/// removed before its replacement is on the disk. Fails for a complete run, while
/// the recorder is alive, and when rows in the middle are missing or damaged.
pub fn recover(folder: &RunFolder) -> Result<Recovery> {
    recover_in_groups(folder, ROW_GROUP_ROWS)
}

/// As [`recover`], with row groups of `group_rows`, which tests make small.
pub(crate) fn recover_in_groups(folder: &RunFolder, group_rows: usize) -> Result<Recovery> {
    let journal = open_if_there(&folder.operations_journal())?;
    if journal.as_ref().is_some_and(|journal| !claim(folder, journal)) {
        return Err(Error::StillRecording { path: folder.dir().to_path_buf() });
    }
    if !folder.manifest_json().exists() {
        return Err(Error::corrupt_with_hint(
            folder.dir(),
            "the folder has no manifest: the recorder was killed before it recorded anything",
            "you can delete this folder",
        ));
    }
    // Read after the lock is taken: a recorder that was about to finish has done so.
    let mut manifest = folder.manifest()?;
    let is_recovered = matches!(manifest.status, Status::Failed { recovered: true, .. });
    let is_whole = match manifest.status {
        Status::Running => false,
        Status::Finished => true,
        // A recorder that could not complete its tables, for example on a full disk, leaves the journals and no checksums.
        Status::Failed { recovered, .. } => recovered || journal.is_none() || !manifest.crc32.is_empty(),
    };
    if !is_whole {
        return rebuild(folder, &mut manifest, journal.as_ref(), group_rows);
    }
    manifest.verify_tables(folder)?;
    let was_interrupted = journal.is_some();
    clean_up(folder)?;
    match &manifest.status {
        // The manifest is written last before the clean-up, so the interrupted recovery had done its work.
        Status::Failed { reason, .. } if is_recovered && was_interrupted => {
            Ok(Recovery { rows: manifest.rows, dropped_bytes: 0, reason: reason.clone() })
        }
        status => Err(Error::NothingToRecover { path: folder.dir().to_path_buf(), status: status.to_string() }),
    }
}

/// Locks the journal, and returns whether its recorder has exited. Without locks, only new rows show that it has not.
fn claim(folder: &RunFolder, journal: &File) -> bool {
    const QUIET_TIME: Duration = Duration::from_secs(3);
    match lock::try_lock(journal) {
        LockAttempt::Acquired => true,
        LockAttempt::Busy => false,
        LockAttempt::Unavailable => {
            let before = journal_sizes(folder);
            std::thread::sleep(QUIET_TIME);
            journal_sizes(folder) == before
        }
    }
}

fn journal_sizes(folder: &RunFolder) -> [Option<u64>; 2] {
    // Opening a file makes NFS refresh its cached size.
    [folder.operations_journal(), folder.samples_journal()]
        .map(|path| Some(File::open(path).ok()?.metadata().ok()?.len()))
}

/// The journal keeps the lock until the end.
fn rebuild(folder: &RunFolder, manifest: &mut Manifest, journal: Option<&File>, group_rows: usize) -> Result<Recovery> {
    let modified = journal.and_then(|journal| journal.metadata().ok()?.modified().ok());
    let mut found = Found::default();
    let rows = Rows {
        operations: operations::rebuild(folder, journal, group_rows, &mut found)?,
        faults: rebuild_faults(folder, &mut found)?,
        samples: rebuild_samples(folder, &mut found)?,
        app: manifest.spec.workload.app.as_ref().map(|_| rebuild_app(folder, &mut found)).transpose()?,
    };
    for table in [folder.operations_parquet(), folder.faults_parquet(), folder.samples_parquet(), folder.app_parquet()]
    {
        put_in_place(&table)?;
    }
    sync_dir(folder.dir());
    let operations = match rows.operations {
        0 => "no operation was recorded".to_owned(),
        1 => "1 operation recovered".to_owned(),
        many => format!("{many} operations recovered"),
    };
    let mut reason = match &manifest.status {
        Status::Failed { reason, .. } => format!("{}; {operations}", crate::message::one_line(reason)),
        _ => format!(
            "the recorder was killed; {operations}; up to a second at the end is missing, and so are all requests that \
             were still waiting (for up to {} s), which are the ones that a fault hurts",
            Duration::from_millis(manifest.spec.workload.deadline_ms).as_secs_f64()
        ),
    };
    if found.dropped_bytes > 0 {
        reason += &format!("; discarded {} bytes of partly written rows", found.dropped_bytes);
    }
    manifest.rows = rows;
    manifest.update_checksums(folder)?;
    set_clock(manifest, &found, modified);
    set_targets(manifest, &reader::faults(folder)?);
    manifest.status = Status::Failed { reason: reason.clone(), recovered: true };
    older_files::write(folder, manifest)?;
    manifest.write(&folder.manifest_json())?;
    sync_dir(folder.dir());
    clean_up(folder)?;
    Ok(Recovery { rows, dropped_bytes: found.dropped_bytes, reason })
}

/// Other facts found in the rows and journals.
#[derive(Default)]
struct Found {
    last_end_ns: Option<i64>,
    dropped_bytes: u64,
}

impl Found {
    fn saw_time(&mut self, time_ns: i64) {
        self.last_end_ns = self.last_end_ns.max(Some(time_ns));
    }
}

fn rebuild_faults(folder: &RunFolder, found: &mut Found) -> Result<u64> {
    let path = folder.faults_parquet();
    let mut events = BTreeMap::new();
    let unread = lines::read(&folder.faults_journal(), |event: FaultEvent| {
        events.insert(event.fault_id, event);
        Ok(())
    })?;
    let Some(unread_bytes) = unread else { return keep_or_make_empty::<FaultEvent>(folder, &path) };
    found.dropped_bytes += unread_bytes;
    let mut table = TableWriter::create(new(&path))?;
    table.push(&events.into_values().collect::<Vec<_>>())?;
    table.finish()
}

/// Rebuilds the table at `path` from a journal with one line for each row.
fn rebuild_from_lines<Row: Table + DeserializeOwned>(
    folder: &RunFolder,
    journal: &Path,
    path: &Path,
    found: &mut Found,
    time_ns: fn(&Row) -> i64,
) -> Result<u64> {
    if !journal.exists() {
        return keep_or_make_empty::<Row>(folder, path);
    }
    let mut table = TableWriter::create(new(path))?;
    let unread_bytes = lines::read(journal, |row: Row| {
        found.saw_time(time_ns(&row));
        table.push(&[row])
    })?;
    found.dropped_bytes += unread_bytes.unwrap_or(0);
    table.finish()
}

fn rebuild_samples(folder: &RunFolder, found: &mut Found) -> Result<u64> {
    rebuild_from_lines(folder, &folder.samples_journal(), &folder.samples_parquet(), found, |row: &Sample| row.time_ns)
}

fn rebuild_app(folder: &RunFolder, found: &mut Found) -> Result<u64> {
    rebuild_from_lines(folder, &folder.app_journal(), &folder.app_parquet(), found, |row: &AppRow| row.end_ns)
}

/// Without a journal, a table is kept if it is complete, and otherwise created empty. An unreadable table is the only
/// copy of its rows, so it is renamed instead of being replaced.
fn keep_or_make_empty<Row: Table>(folder: &RunFolder, path: &Path) -> Result<u64> {
    match reader::rows::<Row>(folder, path) {
        // An earlier recovery may have left an unfinished table.
        Ok(rows) => remove_if_there(&new(path)).map(|()| rows),
        Err(_) => {
            if path.exists() {
                fs::rename(path, path.with_extension("parquet.damaged"))
                    .map_err(Error::io(path, "cannot rename the damaged table"))?;
            }
            TableWriter::<Row>::create(new(path))?.finish()
        }
    }
}

/// Sets the end of the run to the latest time found in the rows.
fn set_clock(manifest: &mut Manifest, found: &Found, modified: Option<SystemTime>) {
    let clock = &mut manifest.clock;
    let Some(last_end_ns) = found.last_end_ns else { return };
    if clock.origin_unix_ns == 0
        && let Some(since_epoch) = modified.and_then(|modified| modified.duration_since(UNIX_EPOCH).ok())
    {
        // The recorder was killed before its manifest had the time 0, for example in the warm-up. The last write came
        // soon after the last end.
        let modified_unix_ns = i64::try_from(since_epoch.as_nanos()).unwrap_or(i64::MAX);
        clock.origin_unix_ns = modified_unix_ns.saturating_sub(last_end_ns);
        manifest
            .warnings
            .push("the run's start time was not recorded; it was estimated from a file's modification time".into());
    }
    clock.workload_end_ns = last_end_ns.max(0);
    clock.ended_unix_ns = clock.origin_unix_ns.saturating_add(last_end_ns);
}

/// Fills in the faults' targets, and the leader where the rows have it, which a recorder writes at its end.
fn set_targets(manifest: &mut Manifest, events: &[FaultEvent]) {
    let injected = || events.iter().filter(|event| event.applied_ns.is_some());
    for target in injected().filter_map(|event| usize::try_from(event.target).ok()) {
        if !manifest.fault_targets.contains(&target) {
            manifest.fault_targets.push(target);
        }
    }
    let Some(first) = injected().min_by_key(|event| event.applied_ns) else { return };
    let leader = injected().find(|event| event.role == "leader" && event.asked_ns == first.asked_ns);
    let leader = leader.and_then(|event| usize::try_from(event.target).ok());
    manifest.leaders.injection = manifest.leaders.injection.or(leader);
}

fn new(table: &Path) -> PathBuf {
    table.with_extension("parquet.new")
}

fn put_in_place(table: &Path) -> Result<()> {
    match fs::rename(new(table), table) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Error::io(table, "cannot replace the table")(error))
        }
        _ => Ok(()),
    }
}

/// Flushes a folder, so that renames survive a power cut. Not every system supports it, and errors are ignored.
fn sync_dir(dir: &Path) {
    let _ = File::open(dir).and_then(|dir| dir.sync_all());
}

fn clean_up(folder: &RunFolder) -> Result<()> {
    folder.release_reserve()?;
    folder.remove_journals()
}
