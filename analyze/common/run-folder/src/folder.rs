//! Creates, opens and lists run folders, and defines their names.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use chrono::{DateTime, TimeDelta, Utc};

use crate::journal::operations::HEADER_BYTES;
use crate::lock::{self, LockAttempt};
use crate::{Error, Label, Manifest, Part, Result};

/// A recorder may still be locking a journal of this age.
const NEW: std::time::Duration = std::time::Duration::from_secs(1);
pub(crate) const STAMP_FORMAT: &str = "%Y%m%d_%H%M%S";
const STAMP_CHARS: usize = 15;
/// The name of a run's manifest.
pub const MANIFEST: &str = "manifest.json";

/// The folder of one run, `<STAMP>_<LABEL>`. The run may be unfinished; its [`Manifest`] has the status.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RunFolder {
    dir: PathBuf,
    stamp: String,
    label: Label,
}

impl RunFolder {
    /// Creates an empty run folder below `results`, which is created too if it is missing. The stamp is the UTC time
    /// `now`, moved forward by whole seconds until it is unique.
    pub fn create(results: &Path, label: &Label, now: DateTime<Utc>) -> Result<Self> {
        Self::create_in_part(results, label, now, Part { number: 1, of: 1 })
    }

    /// As [`Self::create`], with a stamp that no other part of a sweep has, so that the folders of all parts can be put
    /// together.
    pub fn create_in_part(results: &Path, label: &Label, now: DateTime<Utc>, part: Part) -> Result<Self> {
        fs::create_dir_all(results).map_err(Error::io(results, "cannot create the results folder"))?;
        let mut time = now;
        loop {
            time = part.next_second(time);
            let stamp = time.format(STAMP_FORMAT).to_string();
            time += TimeDelta::seconds(1);
            // The reservation makes the stamp unique among recorders that start in the same second.
            let reservation = results.join(format!(".{stamp}"));
            match OpenOptions::new().write(true).create_new(true).open(&reservation) {
                Ok(_) => {}
                Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {
                    remove_if_stale(&reservation);
                    continue;
                }
                Err(error) => return Err(Error::io(results, "cannot write to the results folder")(error)),
            }
            let made = Self::make_unless_taken(results, &stamp, label);
            fs::remove_file(&reservation)
                .map_err(Error::io(&reservation, "cannot release the reserved folder name"))?;
            if let Some(folder) = made? {
                return Ok(folder);
            }
        }
    }

    fn make_unless_taken(results: &Path, stamp: &str, label: &Label) -> Result<Option<Self>> {
        if Self::list(results)?.iter().any(|run| run.stamp == stamp) {
            return Ok(None);
        }
        let dir = results.join(format!("{stamp}_{label}"));
        fs::create_dir(&dir).map_err(Error::io(&dir, "cannot create the run folder"))?;
        Ok(Some(Self { dir, stamp: stamp.to_owned(), label: label.clone() }))
    }

    /// Opens an existing run folder, which may have been renamed.
    pub fn open(dir: &Path) -> Result<Self> {
        // Resolving the path makes `recover .` work inside a run folder.
        let dir = dunce::canonicalize(dir).map_err(Error::io(dir, "cannot open the run folder"))?;
        let path = dir.join(MANIFEST);
        match (Manifest::read(&path), Self::from_name(&dir)) {
            (Ok(manifest), _) => Ok(Self::from_manifest(&dir, &manifest)),
            (Err(_), Some(folder)) => Ok(folder),
            (Err(error), None) if path.exists() => Err(error),
            (Err(_), None) => Err(Error::corrupt(&dir, "not a run folder: it has no manifest.json")),
        }
    }

    /// Identifies a run by its manifest. The stamp comes from the folder's name if it still has one, else from the clock.
    pub fn from_manifest(dir: &Path, manifest: &Manifest) -> Self {
        let name = dir.file_name().unwrap_or_default().to_string_lossy();
        let stamp =
            (0..name.len()).filter_map(|start| name.get(start..start + STAMP_CHARS)).find(|text| is_stamp(text));
        let started = DateTime::from_timestamp_nanos(manifest.clock.origin_unix_ns);
        let stamp = stamp.map_or_else(|| started.format(STAMP_FORMAT).to_string(), str::to_owned);
        Self { dir: dir.to_owned(), stamp, label: manifest.spec.label.clone() }
    }

    /// Identifies a run by its folder's name, if that has the form `<STAMP>_<LABEL>`.
    pub fn from_name(dir: &Path) -> Option<Self> {
        let (stamp, label) = split_name(dir.file_name()?.to_str()?)?;
        Some(Self { dir: dir.to_owned(), stamp: stamp.to_owned(), label })
    }

    /// Returns all run folders directly below `results`, ordered by name and so by time. Other entries are skipped.
    pub fn list(results: &Path) -> Result<Vec<Self>> {
        let problem = "cannot read the results folder";
        let mut runs = Vec::new();
        for entry in fs::read_dir(results).map_err(Error::io(results, problem))? {
            let entry = entry.map_err(Error::io(results, problem))?;
            if let Some((stamp, label)) = entry.file_name().to_str().and_then(split_name)
                // The entry's type needs no system call, but does not follow links.
                && (entry.file_type().is_ok_and(|kind| kind.is_dir()) || entry.path().is_dir())
            {
                runs.push(Self { dir: entry.path(), stamp: stamp.to_owned(), label });
            }
        }
        runs.sort();
        Ok(runs)
    }

    /// Removes the folders below `results` whose recorders were killed before they wrote a manifest.
    pub fn remove_unbegun(results: &Path) -> Result<()> {
        for run in Self::list(results)? {
            // Folders of the older scripts have no manifest either, but no journal. Live recorders lock theirs, except in
            // the moment after they have created it.
            let Ok(journal) = lock::open(&run.operations_journal()) else { continue };
            let is_new = journal
                .metadata()
                .and_then(|data| data.modified())
                .is_ok_and(|time| time.elapsed().is_ok_and(|age| age < NEW));
            // Rows without a manifest mean that the manifest was lost, as in an interrupted copy.
            let has_no_rows = journal.metadata().is_ok_and(|data| data.len() <= HEADER_BYTES as u64)
                && !run.operations_checkpoint().exists();
            if !is_new
                && has_no_rows
                && lock::try_lock(&journal) == LockAttempt::Acquired
                && !run.manifest_json().exists()
            {
                drop(journal);
                remove_all(&run.dir)
                    .map_err(Error::io(&run.dir, "cannot remove the folder left behind by a killed recorder"))?;
            }
        }
        Ok(())
    }

    /// The folder's path.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The run's name, `<STAMP>_<LABEL>`, which its folder has unless it was renamed.
    pub fn name(&self) -> String {
        format!("{}_{}", self.stamp, self.label)
    }

    /// The name of its folder.
    pub(crate) fn dir_name(&self) -> String {
        self.dir.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// UTC time of the start as `YYYYMMDD_HHMMSS`, unique in the results folder.
    pub fn stamp(&self) -> &str {
        &self.stamp
    }

    /// The run's label.
    pub fn label(&self) -> &Label {
        &self.label
    }

    /// Reads the manifest.
    pub fn manifest(&self) -> Result<Manifest> {
        Manifest::read(&self.manifest_json())
    }
}

/// Lists the folders that may hold runs. Omits hidden ones, in which the recorder and other programs keep temporary files.
pub fn subfolders(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    /// macOS and Windows hide these by other means than a dot.
    const HIDDEN: [&str; 3] = ["__MACOSX", "$RECYCLE.BIN", "System Volume Information"];
    let mut folders = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name();
        let is_hidden = name.as_encoded_bytes().starts_with(b".") || HIDDEN.iter().any(|hidden| name == *hidden);
        // A link whose target is gone may have been a run.
        if !is_hidden && !entry.file_type()?.is_file() && !entry.path().is_file() {
            folders.push(entry.path());
        }
    }
    Ok(folders)
}

/// Whether a name has the form of a run folder's name (and of a sweep's id), `<YYYYMMDD_HHMMSS>_<LABEL>`.
pub fn is_run_name(name: &str) -> bool {
    split_name(name).is_some()
}

/// Splits a name into the UTC time at its beginning, `YYYYMMDD_HHMMSS`, and the rest after a `_`; `None` if it does not
/// begin with a time.
pub fn split_stamp(name: &str) -> Option<(DateTime<Utc>, &str)> {
    let (stamp, rest) = (name.get(..STAMP_CHARS)?, name.get(STAMP_CHARS..)?);
    let time = chrono::NaiveDateTime::parse_from_str(stamp, STAMP_FORMAT).ok()?;
    let rest = if rest.is_empty() { rest } else { rest.strip_prefix('_')? };
    Some((time.and_utc(), rest))
}

/// Declares the paths below a run folder, so that each file name is written once.
macro_rules! files {
    ($($(#[$doc:meta])* $method:ident = $name:literal;)*) => {
        impl RunFolder {
            $($(#[$doc])* pub fn $method(&self) -> PathBuf { self.dir.join($name) })*
        }
    };
}

files! {
    /// The manifest.
    manifest_json = "manifest.json";
    /// One row per operation that was due.
    operations_parquet = "operations.parquet";
    /// One row per fault and target.
    faults_parquet = "faults.parquet";
    /// Member samples, one measured value a row.
    samples_parquet = "samples.parquet";
    /// Values of the workload's keys at the end; absent where they are not known.
    final_state_parquet = "final_state.parquet";
    /// What the application did; absent without one.
    app_parquet = "app.parquet";
    /// Folder with the logs of the application's programs.
    app_logs = "app";
    /// Folder with the members' logs and metrics pages; only with `--keep-raw`.
    raw = "raw";
    /// Rows of the application that are not in a finished Parquet file yet.
    app_journal = "app.journal";
    /// Operations that are not in a finished Parquet file yet; removed after a clean finish.
    operations_journal = "operations.journal";
    /// How to read the row groups of an operations table that has no footer yet; removed after a clean finish.
    operations_checkpoint = "operations.checkpoint";
    /// Faults that are not in a finished Parquet file yet.
    faults_journal = "faults.journal";
    /// Samples that are not in a finished Parquet file yet.
    samples_journal = "samples.journal";
    /// Disk space reserved so that the run can still report a full disk; removed at the end.
    reserve = ".reserve";
    /// Older file: `end_ms,latency_ms` of each acknowledged operation.
    latency_log = "latency.log";
    /// Older file: percentiles and totals.
    summary_txt = "summary.txt";
    /// Older file: `key=value` lines about the run.
    metadata_txt = "metadata.txt";
    /// Older file: acknowledged operations in each second.
    throughput_csv = "throughput.csv";
    /// Older file: operations that were not acknowledged.
    anomaly_log = "anomaly.log";
}

impl RunFolder {
    /// Names of the files of a run that has ended.
    pub const RECORDED: [&str; 6] = [
        "app.parquet",
        "faults.parquet",
        "final_state.parquet",
        "manifest.json",
        "operations.parquet",
        "samples.parquet",
    ];
    /// Names of those files that not every run has.
    pub const OPTIONAL: [&str; 2] = ["app.parquet", "final_state.parquet"];
    /// Names of the files in the format of the older scripts, which are derived from the recorded ones.
    pub const OLDER: [&str; 5] = ["anomaly.log", "latency.log", "metadata.txt", "summary.txt", "throughput.csv"];
}

/// Whether a path, without links in its folders, is a sweep's manifest or has the name and location of a file of a run.
pub(crate) fn is_recording_file(path: &Path) -> bool {
    let Some((dir, name)) = path.parent().zip(path.file_name()) else { return false };
    let name = name.to_string_lossy().to_ascii_lowercase();
    if dir.ends_with(crate::sweep::SWEEPS) && name.strip_suffix(".json").is_some_and(is_run_name) {
        return path.exists();
    }
    let is_reserved = RunFolder::RECORDED.iter().chain(&RunFolder::OLDER).any(|reserved| name == *reserved)
        || [".journal", ".checkpoint", ".damaged"].iter().any(|suffix| name.ends_with(suffix));
    let mut log_folders = dir.ancestors().filter(|folder| folder.ends_with("app") || folder.ends_with("raw"));
    (is_reserved && has_run(dir)) || log_folders.any(|folder| folder.parent().is_some_and(has_run))
}

/// Whether a folder holds a run, which may be renamed, damaged or from the older scripts.
fn has_run(dir: &Path) -> bool {
    // Other folders may have one such file.
    const SIGNS: [&str; 5] = [MANIFEST, "faults.parquet", "latency.log", "metadata.txt", "anomaly.log"];
    SIGNS.iter().filter(|name| dir.join(name).exists()).count() >= 2
}

/// Removes the reservation of a killed recorder. A live one holds it for milliseconds only.
fn remove_if_stale(reservation: &Path) {
    const HELD_AT_MOST: std::time::Duration = std::time::Duration::from_secs(60);
    let age = reservation.metadata().and_then(|data| data.modified()).ok().and_then(|time| time.elapsed().ok());
    if age.is_some_and(|age| age > HELD_AT_MOST) {
        // An error means that another process has removed it.
        let _ = fs::remove_file(reservation);
    }
}

/// Returns the stamp and the label in the name of a run folder or sweep.
pub(crate) fn split_name(name: &str) -> Option<(&str, Label)> {
    let stamp = name.get(..STAMP_CHARS)?;
    let label = name.get(STAMP_CHARS..)?.strip_prefix('_')?;
    Some((stamp, Label::new(label).ok().filter(|_| is_stamp(stamp))?))
}

fn is_stamp(text: &str) -> bool {
    text.bytes().enumerate().all(|(at, byte)| if at == 8 { byte == b'_' } else { byte.is_ascii_digit() })
}

/// Removes a folder with its content. NFS renames a file that is still being closed instead of removing it, so this
/// retries for up to two seconds. The caller must close its own files first.
pub fn remove_all(path: &Path) -> io::Result<()> {
    for _ in 0..40 {
        match fs::remove_dir_all(path) {
            Err(error) if matches!(error.kind(), ErrorKind::DirectoryNotEmpty | ErrorKind::ResourceBusy) => {
                std::thread::sleep(std::time::Duration::from_millis(50));
            }
            result => return result,
        }
    }
    fs::remove_dir_all(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::OperationsWriter;

    #[test]
    fn folders_made_in_the_same_second_get_different_stamps() {
        let results = tempfile::tempdir().unwrap();
        let now = DateTime::from_timestamp(1_800_000_000, 0).unwrap();
        let names: Vec<_> = ["baseline", "baseline", "loss20_mid"]
            .map(|label| RunFolder::create(results.path(), &Label::new(label).unwrap(), now).unwrap().name())
            .into();
        assert_eq!(names, ["20270115_080000_baseline", "20270115_080001_baseline", "20270115_080002_loss20_mid"]);
        assert_eq!(fs::read_dir(results.path()).unwrap().count(), 3, "a reservation was left behind");
    }

    #[test]
    fn the_lists_of_files_name_the_same_files_as_the_paths() {
        let results = tempfile::tempdir().unwrap();
        let run = RunFolder::create(results.path(), &Label::new("a").unwrap(), Default::default()).unwrap();
        let recorded = [
            run.app_parquet(),
            run.faults_parquet(),
            run.final_state_parquet(),
            run.manifest_json(),
            run.operations_parquet(),
            run.samples_parquet(),
        ];
        assert_eq!(recorded, RunFolder::RECORDED.map(|name| run.dir().join(name)));
        let older = [run.anomaly_log(), run.latency_log(), run.metadata_txt(), run.summary_txt(), run.throughput_csv()];
        assert_eq!(older, RunFolder::OLDER.map(|name| run.dir().join(name)));
    }

    #[test]
    fn stamps_come_off_names() {
        let time = DateTime::from_timestamp(1_800_000_000, 0).unwrap();
        assert_eq!(split_stamp("20270115_080000_loss20_mid"), Some((time, "loss20_mid")));
        assert_eq!(split_stamp("20270115_080000"), Some((time, "")));
        for name in ["20271315_080000_a", "20270115_080000a", "20270115-080000_a", "loss20_mid", "é"] {
            assert_eq!(split_stamp(name), None, "{name}");
        }
    }

    #[test]
    fn only_folders_of_killed_recorders_without_a_manifest_are_removed() {
        let results = tempfile::tempdir().unwrap();
        let create =
            |label| RunFolder::create(results.path(), &Label::new(label).unwrap(), Default::default()).unwrap();
        let [killed, live, begun, _older] = ["killed", "live", "begun", "older"].map(create);
        drop(OperationsWriter::create(&killed).unwrap());
        let _writer = OperationsWriter::create(&live).unwrap();
        drop(OperationsWriter::create(&begun).unwrap());
        fs::write(begun.manifest_json(), "").unwrap();
        RunFolder::remove_unbegun(results.path()).unwrap();
        assert!(killed.dir().exists(), "its recorder may be about to lock the journal");
        let journal = OpenOptions::new().write(true).open(killed.operations_journal()).unwrap();
        journal.set_modified(std::time::SystemTime::now() - 2 * NEW).unwrap();
        // A process that another test has just forked holds a copy of the dropped lock until it runs its program.
        journal.lock().and_then(|()| journal.unlock()).unwrap();
        RunFolder::remove_unbegun(results.path()).unwrap();
        let left = RunFolder::list(results.path()).unwrap();
        assert_eq!(left.iter().map(|run| run.label().as_str()).collect::<Vec<_>>(), ["live", "begun", "older"]);
    }

    #[test]
    fn listing_passes_over_what_is_no_run() {
        let results = tempfile::tempdir().unwrap();
        for name in ["plots", "20270115_080000", "20270115_080000_", "2027x115_080000_a", "20270115_080000_a"] {
            fs::create_dir(results.path().join(name)).unwrap();
        }
        fs::write(results.path().join("20270115_080000_file"), "").unwrap();
        let runs = RunFolder::list(results.path()).unwrap();
        assert_eq!(runs.iter().map(RunFolder::name).collect::<Vec<_>>(), ["20270115_080000_a"]);
        assert_eq!(runs[0].label().as_str(), "a");
    }
}
