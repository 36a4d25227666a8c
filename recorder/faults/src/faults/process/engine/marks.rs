//! Stores changes made to containers in files (marks), because the engine keeps a change after the recorder has ended.
//!
//! A mark is written before its container is changed, and removed when the change is undone. The fault process keeps it
//! locked; a mark that is not locked was left behind.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Error as IoError, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use recorder_system::error::{Error, Result};
use recorder_system::runtime_folder;
use serde::{Deserialize, Serialize};

use crate::docker::CpuLimit;

/// Suffix of complete marks; incomplete ones have another.
const SUFFIX: &str = ".json";

/// What was done to a container, and its earlier state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    /// It is paused.
    Paused,
    /// Its CPU time is limited; this was the limit before.
    Limited(CpuLimit),
}

/// Contents of a mark.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MarkContents {
    /// Socket of the engine, as in `DOCKER_HOST`.
    pub(super) socket: String,
    /// Id of the container.
    pub(super) container: String,
    /// Name of the member.
    pub(super) name: String,
    /// What was done to it.
    #[serde(rename = "deed")]
    pub(super) change: Change,
}

/// A mark, locked for as long as the value exists.
#[derive(Debug)]
pub(super) struct Mark {
    path: PathBuf,
    lock: File,
}

impl Mark {
    /// Writes a mark.
    pub(super) fn write(folder: &Path, contents: &MarkContents) -> Result<Self> {
        open_folder(folder)?;
        let name = format!("{}-{:x}", std::process::id(), recorder_system::clock::monotonic_ns());
        let path = folder.join(format!("{name}{SUFFIX}"));
        let written = || -> std::io::Result<File> {
            let mut file = tempfile::NamedTempFile::new_in(folder)?;
            file.as_file().lock()?;
            file.write_all(serde_json::to_string(contents).expect("marks have only string keys").as_bytes())?;
            // Renamed into place, so that it is never visible unlocked.
            Ok(file.persist(&path)?)
        };
        let lock = written().map_err(|error| failed(&path, &error))?;
        Ok(Self { path, lock })
    }

    /// Returns the path of its file.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Removes it, after its change was undone.
    pub(super) fn remove(self) {
        // The next start finds a mark that stays, and then nothing to undo.
        let _ = std::fs::remove_file(&self.path);
    }

    /// Returns the contents of all marks, whether their fault processes are alive or not. Skips those that cannot be
    /// read.
    pub(super) fn read_all(folder: &Path) -> Vec<MarkContents> {
        let contents = |path: PathBuf| serde_json::from_str(&std::fs::read_to_string(path).ok()?).ok();
        marks_in(folder).into_iter().flatten().filter_map(contents).collect()
    }

    /// Returns all marks that are not locked, with their contents; for each that cannot be read, an error that names
    /// its file.
    ///
    /// # Errors
    /// An environment error when the folder belongs to another user or cannot be read.
    pub(super) fn left(folder: &Path) -> Result<Vec<Result<(Self, MarkContents)>>> {
        if !folder.exists() {
            return Ok(Vec::new());
        }
        open_folder(folder)?;
        let marks = marks_in(folder).map_err(|error| failed(folder, &error))?;
        Ok(marks.into_iter().filter_map(|path| Self::take_over(path).transpose()).collect())
    }

    /// Locks a mark if it was left behind.
    fn take_over(path: PathBuf) -> Result<Option<(Self, MarkContents)>> {
        // Its fault process may remove it meanwhile.
        let Ok(mut file) = OpenOptions::new().read(true).custom_flags(libc::O_NOFOLLOW).open(&path) else {
            return Ok(None);
        };
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(failed(&path, &error)),
        }
        let mut text = String::new();
        file.read_to_string(&mut text).map_err(|error| failed(&path, &error))?;
        let contents = serde_json::from_str(&text).map_err(|error| {
            Error::environment(format!("{} is not a valid fault state file: {error}", path.display())).hint("remove it")
        })?;
        // Its fault process may have removed it just before this process had the lock.
        Ok(path.exists().then_some((Self { path, lock: file }, contents)))
    }
}

impl Drop for Mark {
    /// Closing the file is not enough: a child that another thread is starting shares the lock until its `exec`.
    fn drop(&mut self) {
        let _ = self.lock.unlock();
    }
}

/// Returns the folder for marks.
pub(super) fn usual_folder() -> PathBuf {
    runtime_folder::beside("faults")
}

/// Returns the complete marks.
fn marks_in(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let is_mark = |path: &PathBuf| path.to_string_lossy().ends_with(SUFFIX);
    Ok(std::fs::read_dir(folder)?.flatten().map(|entry| entry.path()).filter(is_mark).collect())
}

fn open_folder(folder: &Path) -> Result<()> {
    runtime_folder::open(folder, "state files for container faults")
}

fn failed(path: &Path, error: &IoError) -> Error {
    Error::environment(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_mark_is_found_once_its_holder_is_gone() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path().join("marks");
        assert_eq!(Mark::left(&folder).unwrap().len(), 0, "no folder, no marks");
        assert_eq!(Mark::read_all(&folder), []);
        let limit = CpuLimit { nano_cpus: 0, quota_us: 50_000, period_us: 100_000 };
        let contents = MarkContents {
            socket: "unix:///run/x.sock".into(),
            container: "abc".into(),
            name: "n1".into(),
            change: Change::Limited(limit),
        };
        let mark = Mark::write(&folder, &contents).unwrap();
        assert_eq!(Mark::left(&folder).unwrap().len(), 0, "its fault process lives");
        assert_eq!(Mark::read_all(&folder), std::slice::from_ref(&contents));
        let _inherited = mark.lock.try_clone().unwrap();
        drop(mark);
        let left: Vec<_> = Mark::left(&folder).unwrap().into_iter().map(Result::unwrap).collect();
        assert_eq!(left.iter().map(|(_, contents)| contents).collect::<Vec<_>>(), [&contents]);
        left.into_iter().for_each(|(mark, _)| mark.remove());
        assert_eq!(Mark::left(&folder).unwrap().len(), 0);

        Mark::write(&folder, &contents).unwrap().remove();
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0);
    }

    #[test]
    fn a_mark_that_cannot_be_read_hides_no_other_one() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path().join("marks");
        let (socket, container, name) = ("unix:///run/x.sock".into(), "abc".into(), "n1".into());
        let contents = MarkContents { socket, container, name, change: Change::Paused };
        drop(Mark::write(&folder, &contents).unwrap());
        let broken = folder.join(format!("broken{SUFFIX}"));
        std::fs::write(&broken, "no mark").unwrap();
        let (mut read, mut refused) = (Vec::new(), Vec::new());
        for left in Mark::left(&folder).unwrap() {
            match left {
                Ok((_, contents)) => read.push(contents),
                Err(error) => refused.push(error.to_string()),
            }
        }
        assert_eq!(read, [contents]);
        assert_eq!(refused.len(), 1);
        assert!(refused[0].contains(&broken.display().to_string()) && refused[0].contains("remove it"), "{refused:?}");
    }

    #[test]
    fn a_folder_that_is_open_to_others_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::set_permissions(folder.path(), std::fs::Permissions::from_mode(0o777)).unwrap();
        let error = Mark::left(folder.path()).unwrap_err();
        assert!(error.kind() == recorder_system::error::ErrorKind::Environment, "{error}");
        assert!(error.to_string().contains("that you own and that other users cannot access"), "{error}");
        assert!(error.to_string().contains(&folder.path().display().to_string()), "{error}");
    }
}
