//! Locks that show that a recorder is alive. The operating system releases them when the process ends in any way, so
//! unlike a process id in a file they never outlive the recorder.

use std::fs::{File, TryLockError};
use std::path::Path;

use crate::{Error, Result};

/// The lock on a run's operations journal. Keep it until the manifest has the run's final status.
#[derive(Debug)]
pub struct RunLock {
    pub(crate) _journal: File,
}

/// Locks the open file at `path`; `is_taken` is the error when another process has the lock.
pub(crate) fn lock(file: &File, path: &Path, is_taken: Error) -> Result<()> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(is_taken),
        // Some network file systems have no locks. A recording without a lock is better than none.
        Err(TryLockError::Error(error)) if error.kind() != std::io::ErrorKind::Unsupported => {
            Err(Error::io(path, "cannot acquire the file lock")(error))
        }
        _ => Ok(()),
    }
}
