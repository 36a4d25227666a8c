//! Data folders of members for the duration of a run: on disk, named after the run, locked while in use, and removed at
//! the end or, after a `kill -9`, by the next recorder.

mod location;

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use run_folder::folder::{remove_all, split_stamp};
use run_folder::lock::{self, LockAttempt};
use run_folder::shared_folder;

pub use self::location::{announce, default_for, inside, local_substitute, name_for_run, unique_name};
use crate::error::{Error, Result};
use crate::{file_system, reporter};

/// File that the recorder locks while it uses the folder.
const LOCK_FILE: &str = "lock";
/// Content of the lock file. A folder without it is not Laggard's and is never removed.
const LOCK_CONTENT: &str = "data of etcd members, kept by a Laggard recorder; removed when this lock is free\n";

/// A folder for members' data. Dropping it removes it.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    /// `None` only while it is dropped.
    lock: Option<File>,
}

impl DataDir {
    /// Creates and locks the folder.
    pub fn create(path: &Path) -> Result<Self> {
        Self::create_for("the members' data", "--data-dir", path)
    }

    /// As [`DataDir::create`], for other data that must not outlive the recorder.
    pub fn create_for(what: &str, option: &str, path: &Path) -> Result<Self> {
        let lock = create_locked(path).map_err(|error| {
            Error::run(format!("cannot store {what} in {}: {error}", path.display()))
                .hint(format!("use {option} to choose a different folder"))
        })?;
        Ok(Self { path: path.to_path_buf(), lock: Some(lock) })
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for DataDir {
    fn drop(&mut self) {
        if let Some(lock) = self.lock.take()
            && let Err(error) = remove(&self.path, lock)
        {
            reporter::warning(format_args!("cannot remove {}: {error}", self.path.display()));
        }
        remove_if_empty(self.path.parent());
    }
}

fn create_locked(path: &Path) -> io::Result<File> {
    create_folder(path)?;
    let mut lock = File::create_new(path.join(LOCK_FILE))?;
    // Without a lock the file stays empty, so that no other recorder takes the folder for unused.
    if lock::try_lock(&lock) == LockAttempt::Acquired {
        lock.write_all(LOCK_CONTENT.as_bytes())?;
    }
    Ok(lock)
}

/// Creates a folder and its parent, which other recorders remove whenever they find it empty.
fn create_folder(path: &Path) -> io::Result<()> {
    const ATTEMPTS_MAX: usize = 100;
    let mut attempts = 1;
    loop {
        match path.parent().map_or(Ok(()), location::create).and_then(|()| fs::create_dir(path)) {
            Err(_) if attempts < ATTEMPTS_MAX => attempts += 1,
            result => return result,
        }
    }
}

/// Removes a locked folder. The lock file outlives the data, so that the next recorder finishes an interrupted removal.
fn remove(path: &Path, lock: File) -> io::Result<()> {
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_all(&entry.path())?;
        }
    }
    fs::remove_file(path.join(LOCK_FILE))?;
    // NFS cannot remove a folder with an open file.
    drop(lock);
    remove_all(path)
}

/// Removes the folders of killed recorders from `folder`: those with a time in their name and a free lock file of ours.
pub fn remove_stale(folder: &Path) {
    if !folder.symlink_metadata().is_ok_and(|data| data.is_dir()) {
        return;
    }
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        let Some(lock) = lock_if_stale(&path) else { continue };
        match remove(&path, lock) {
            Ok(()) => reporter::note(format_args!("removed data left behind by a killed run: {}", path.display())),
            // It has just been removed, or is another user's.
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied) => {}
            Err(error) => reporter::warning(format_args!("cannot remove {}: {error}", path.display())),
        }
    }
    remove_if_empty(Some(folder));
}

/// Names the data in `folder` if no lock can tell whether it is in use, so that [`remove_stale`] leaves it.
pub fn announce_unlockable(folder: &Path) {
    let has_locks = !shared_folder::is_name(&file_system::name(folder));
    if !has_locks && fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        reporter::note(format_args!(
            "{} has etcd's data of another run; delete it if no other recorder is running",
            folder.display()
        ));
    }
}

/// Returns the lock of a folder that is ours and not in use.
fn lock_if_stale(dir: &Path) -> Option<File> {
    split_stamp(dir.file_name()?.to_str()?)?;
    let path = dir.join(LOCK_FILE);
    if !dir.symlink_metadata().ok()?.is_dir() || !path.symlink_metadata().ok()?.is_file() {
        return None;
    }
    let lock = lock::open(&path).ok()?;
    // Read first, so as not to take the lock from a recorder that has just created the file.
    let content = io::read_to_string((&lock).take(LOCK_CONTENT.len() as u64 + 1)).ok()?;
    (content == LOCK_CONTENT && lock::try_lock(&lock) == LockAttempt::Acquired).then_some(lock)
}

fn remove_if_empty(folder: Option<&Path>) {
    // Fails if the folder is not empty.
    let _ = folder.map(fs::remove_dir);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unused_folders_of_ours_are_removed() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path().join(".laggard-data");
        let make = |name: &str, content: Option<&str>| {
            let dir = folder.join(name);
            fs::create_dir_all(&dir).unwrap();
            if let Some(content) = content {
                fs::write(dir.join(LOCK_FILE), content).unwrap();
            }
            dir
        };
        let stale = make("20270115_080000_stale", Some(LOCK_CONTENT));
        let kept = [
            make("precious", Some(LOCK_CONTENT)),
            make("20270115_080001_foreign", Some("something else")),
            make("20270115_080002_bare", None),
        ];
        let used = DataDir::create(&folder.join("20270115_080003_used")).unwrap();
        std::os::unix::fs::symlink(&kept[0], folder.join("20270115_080004_link")).unwrap();
        remove_stale(&folder);
        assert!(!stale.exists(), "what a killed recorder left must go");
        assert!(kept.iter().all(|dir| dir.exists()) && used.path().exists());
        drop(used);
        assert!(folder.exists(), "a folder that is not empty stays");
    }

    #[test]
    fn concurrent_recorders_share_a_parent_folder() {
        let parent = tempfile::tempdir().unwrap();
        let folder = inside(parent.path());
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| {
                    for _ in 0..300 {
                        let data = DataDir::create(&folder.join(unique_name("test"))).unwrap();
                        remove_stale(&folder);
                        assert_eq!(fs::read_to_string(data.path().join(LOCK_FILE)).unwrap(), LOCK_CONTENT);
                    }
                });
            }
        });
        assert!(!folder.exists());
    }

    #[test]
    fn a_folder_behind_a_link_is_left_alone() {
        let place = tempfile::tempdir().unwrap();
        let run = place.path().join("real/20270115_080000_stale");
        fs::create_dir_all(&run).unwrap();
        fs::write(run.join(LOCK_FILE), LOCK_CONTENT).unwrap();
        let link = place.path().join(".laggard-data");
        std::os::unix::fs::symlink(place.path().join("real"), &link).unwrap();
        remove_stale(&link);
        assert!(run.exists());
    }
}
