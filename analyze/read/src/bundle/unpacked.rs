//! Unpacks bundles into temporary folders, so that commands can read them like results folders.
//!
//! A temporary folder is removed when the command ends, also by a signal. A killed command leaves its folder, which the
//! next command that opens a bundle removes: each folder has a lock file that its process keeps locked, and the system
//! releases the lock when the process ends in any way.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use run_folder::DEFAULT_RESULTS_DIR;
use tempfile::TempDir;

use super::contents::Place;
use super::read::TEMP_VARIABLE;
use super::{interrupt, read};
use crate::{Error, Result};

const PREFIX: &str = "laggard-bundle-";
const LOCK: &str = ".lock";
/// Minimum age of a left-over folder: a folder's lock is taken a moment after its creation.
const YOUNG: Duration = Duration::from_secs(60);

/// A bundle in a temporary folder, which is removed when this is dropped.
#[derive(Debug)]
pub struct Unpacked {
    /// `None` only while it is dropped.
    dir: Option<TempDir>,
    lock: Option<File>,
    /// The process that created the folder. A forked copy of it must not remove the folder.
    process: u32,
}

impl Unpacked {
    /// Verifies and unpacks a bundle, for callers that need it longer than one command.
    pub fn new(bundle: &Path) -> Result<Self> {
        let parent = std::env::temp_dir();
        remove_left_over(&parent);
        let cannot_make = |error: std::io::Error| {
            Error::bundle(
                bundle,
                format!(
                    "cannot create a temporary folder in {} to unpack the bundle: {error}\n\
                 hint: set {TEMP_VARIABLE} to a writable folder",
                    parent.display()
                ),
            )
        };
        let dir = tempfile::Builder::new().prefix(PREFIX).tempdir_in(&parent).map_err(cannot_make)?;
        let lock = File::create_new(dir.path().join(LOCK)).map_err(cannot_make)?;
        // A folder without a lock is never treated as left over.
        let _ = lock.lock();
        let root = dir.path().to_path_buf();
        let unpacked = Self { dir: Some(dir), lock: Some(lock), process: std::process::id() };
        fs::create_dir(unpacked.results()).map_err(cannot_make)?;
        read::read(bundle, |file, place| match place {
            Place::Recorded => read::create(bundle, &root.join(&file.path)).map(Some),
            Place::Text => Ok(None),
        })?;
        Ok(unpacked)
    }

    /// Returns the results folder in the bundle.
    pub fn results(&self) -> PathBuf {
        self.dir.as_ref().map_or_else(PathBuf::new, |dir| dir.path().join(DEFAULT_RESULTS_DIR))
    }
}

impl Drop for Unpacked {
    fn drop(&mut self) {
        // Some systems cannot remove open files.
        self.lock = None;
        if let Some(dir) = self.dir.take()
            && self.process != std::process::id()
        {
            let _ = dir.keep();
        }
    }
}

/// Bundles that are unpacked at the moment, by path. Run folders are only paths, so these keep the temporary folders.
static OPEN: Mutex<BTreeMap<PathBuf, Unpacked>> = Mutex::new(BTreeMap::new());

fn open() -> MutexGuard<'static, BTreeMap<PathBuf, Unpacked>> {
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Held by the command. When it is dropped, the temporary folders of all bundles are removed.
#[derive(Debug)]
pub struct Session;

impl Drop for Session {
    fn drop(&mut self) {
        open().clear();
    }
}

/// Returns the results folder at `path`: the path itself for a folder, and for a bundle the verified and unpacked
/// folder in it. Hold a [`Session`] while using it.
pub fn results(path: &Path) -> Result<PathBuf> {
    if path.is_dir() {
        return Ok(path.to_path_buf());
    }
    let cannot_open = |error: std::io::Error| Error::bundle(path, format!("cannot open the bundle: {error}"));
    let known = fs::canonicalize(path).map_err(cannot_open)?;
    // Several threads may open the same bundle; the lock makes the others wait.
    let mut open = open();
    if let Some(unpacked) = open.get(&known) {
        return Ok(unpacked.results());
    }
    interrupt::watch(|| {
        let mut open = self::open();
        open.clear();
        // Keeps the lock, so that a caller that opens a bundle from here on blocks until the process ends.
        std::mem::forget(open);
    });
    let unpacked = Unpacked::new(path)?;
    let results = unpacked.results();
    open.insert(known, unpacked);
    Ok(results)
}

/// Removes the folders of killed processes. Other files are not touched.
fn remove_left_over(parent: &Path) {
    let Ok(entries) = fs::read_dir(parent) else { return };
    for entry in entries.flatten() {
        let is_ours = entry.file_name().to_string_lossy().starts_with(PREFIX)
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && entry.metadata().is_ok_and(|data| {
                data.modified().ok().and_then(|time| time.elapsed().ok()).is_some_and(|age| age > YOUNG)
            });
        if is_ours
            && let Ok(lock) = run_folder::lock::open(&entry.path().join(LOCK))
            && lock.try_lock().is_ok()
        {
            drop(lock);
            let _ = run_folder::folder::remove_all(&entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sets the modification time of a folder back, so that tests need not wait.
    fn make_old(dir: &Path) {
        let hour_ago = std::time::SystemTime::now() - Duration::from_secs(3600);
        File::open(dir).and_then(|dir| dir.set_modified(hour_ago)).expect("its time can be set");
    }

    #[test]
    #[cfg_attr(windows, ignore = "Windows cannot open a folder as a file")]
    fn only_old_folders_without_a_lock_are_removed() {
        let parent = tempfile::tempdir().expect("a folder");
        let make = |name: &str, old: bool| {
            let dir = parent.path().join(name);
            fs::create_dir(&dir).expect("a folder");
            fs::write(dir.join(LOCK), "").expect("a file");
            if old {
                make_old(&dir);
            }
            dir
        };
        let left_over = make("laggard-bundle-a", true);
        let in_use = make("laggard-bundle-b", true);
        let young = make("laggard-bundle-c", false);
        let of_others = make("other", true);
        let lock = File::open(in_use.join(LOCK)).expect("a file");
        lock.lock().expect("a lock");
        remove_left_over(parent.path());
        let there = [&left_over, &in_use, &young, &of_others].map(|dir| dir.exists());
        assert_eq!(there, [false, true, true, true]);
    }
}
