//! Locks that show that a recorder is alive. The operating system releases them when the process ends in any way, so
//! unlike a process id in a file they never outlive the recorder.

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;

use crate::shared_folder;

/// The lock on a run's operations journal. Keep it until the manifest has the run's final status.
#[derive(Debug)]
pub struct RunLock {
    pub(crate) _journal: File,
}

/// The result of [`try_lock`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockAttempt {
    /// The caller has the lock until it closes the file.
    Acquired,
    /// Another process has it.
    Busy,
    /// The file system has no reliable locks. A recording may go on, but nothing may be removed as unused.
    Unavailable,
}

/// Opens an existing file in order to read and lock it. NFS locks only files that are open for writing.
pub fn open(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).open(path).or_else(|_| File::open(path))
}

/// Takes an exclusive lock without waiting.
pub fn try_lock(file: &File) -> LockAttempt {
    match file.try_lock() {
        // A shared folder may grant a lock that a recorder in another container or machine holds.
        Ok(()) if shared_folder::contains(file) => LockAttempt::Unavailable,
        Ok(()) => LockAttempt::Acquired,
        Err(TryLockError::WouldBlock) => LockAttempt::Busy,
        // The code depends on the file system: ENOLCK for NFS without a lock service, ENOSYS for Lustre.
        Err(TryLockError::Error(_)) => LockAttempt::Unavailable,
    }
}
