//! Tells the launcher which runs its child has finished.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use nix::sys::memfd::{MFdFlags, memfd_create};
use recorder_system::error::{Error, Result};
use run_folder::RunFolder;

/// An in-memory file that forked children share. Unlike a socket, it does not fill up while the parent only waits.
#[derive(Debug)]
pub(super) struct FinishedLog(File);

impl FinishedLog {
    pub(super) fn new() -> Result<Self> {
        let file = memfd_create("finished-runs", MFdFlags::MFD_CLOEXEC).map_err(|errno| failed(errno.into()))?;
        Ok(Self(file.into()))
    }

    pub(super) fn add(&self, folder: &RunFolder) -> Result<()> {
        (&self.0).write_all(&[folder.dir().as_os_str().as_bytes(), b"\0"].concat()).map_err(failed)
    }

    /// Returns the folders in the order in which they were added.
    pub(super) fn into_paths(mut self) -> Result<Vec<PathBuf>> {
        let mut bytes = Vec::new();
        self.0.rewind().and_then(|()| self.0.read_to_end(&mut bytes)).map_err(failed)?;
        let paths = bytes.split(|byte| *byte == 0).filter(|path| !path.is_empty());
        Ok(paths.map(|path| OsStr::from_bytes(path).into()).collect())
    }
}

fn failed(error: io::Error) -> Error {
    Error::environment(format!("cannot communicate with the recording process: {error}"))
}
