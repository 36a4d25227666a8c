//! A temporary folder for a benchmark's rows, removed when the results are computed.

use std::path::{Path, PathBuf};

use recorder_system::data_dir::{self, DataDir};
use recorder_system::error::Result;

use crate::commands::temporary_folder;
use crate::resolve::requirements;

/// The folder. Dropping it removes it.
pub(super) struct Scratch {
    data: Option<DataDir>,
    /// Its parent folder, if it was created for it.
    made: Option<PathBuf>,
}

impl Scratch {
    /// Creates a folder below `dir`. If `dir` did not exist before the benchmark, it is removed too.
    pub(super) fn create(dir: &Path, was_there: bool) -> Result<Self> {
        let dir = requirements::place("--dir", dir)?;
        let path = temporary_folder(&data_dir::inside(&dir), "bench");
        let mut scratch = Self { data: None, made: (!was_there).then_some(dir) };
        scratch.data = Some(DataDir::create_for("temporary results", "--dir", &path)?);
        Ok(scratch)
    }

    pub(super) fn path(&self) -> &Path {
        self.data.as_ref().map_or(Path::new(""), DataDir::path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(self.data.take());
        // Fails if the folder contains something else by now.
        let _ = self.made.as_ref().map(std::fs::remove_dir);
    }
}
