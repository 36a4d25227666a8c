//! Errors of reading and writing run folders. Each message names the file and the next step.

use std::path::{Path, PathBuf};

/// Shorthand for results of this crate.
pub type Result<T> = std::result::Result<T, Error>;

/// An error of reading or writing a run folder.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An I/O error of the operating system.
    #[error("{}: {action}: {source}", path.display())]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// What was being done, as in "cannot write".
        action: &'static str,
        /// The cause.
        source: std::io::Error,
    },
    /// A file exists, but its content breaks the format.
    #[error("{}: {problem}", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// What is wrong with it, and what to do about it.
        problem: String,
    },
    /// The folder was written by a newer Laggard.
    #[error("{}: format version {found} is not supported (this program reads up to version {known})\nhint: update Laggard", path.display())]
    NewerFormat {
        /// The manifest.
        path: PathBuf,
        /// The version in the manifest.
        found: u32,
        /// The newest version known here.
        known: u32,
    },
    /// `recover` was called for a run whose recorder is still running.
    #[error("{}: the run is still being recorded\n\
         hint: wait for the recorder to exit or stop it, then run `recorder recover` again", path.display())]
    StillRecording {
        /// The run folder.
        path: PathBuf,
    },
    /// Another sweep records into the same results folder.
    #[error("{}: another sweep is running in this folder\n\
         hint: wait for it to finish, or use --dir to choose another folder", path.display())]
    SweepUnderWay {
        /// The results folder.
        path: PathBuf,
    },
    /// Another recorder makes the same part of a sweep.
    #[error("{}: part {part} of this sweep is already running in this folder\n\
         hint: wait for it to finish, or use --part to run another part", path.display())]
    PartUnderWay {
        /// The results folder.
        path: PathBuf,
        /// The part.
        part: crate::Part,
    },
    /// `recover` was called for a complete run.
    #[error("{}: nothing to recover (run status: {})", path.display(), crate::message::one_line(status))]
    NothingToRecover {
        /// The run folder.
        path: PathBuf,
        /// Its status.
        status: String,
    },
    /// A label that cannot be part of a folder name.
    #[error("label {label:?} {problem}")]
    Label {
        /// The label as given.
        label: String,
        /// What is wrong with it, and what is allowed.
        problem: &'static str,
    },
}

impl Error {
    /// Wraps an I/O error with the path and the action, for `map_err`.
    pub fn io(path: impl AsRef<Path>, action: &'static str) -> impl FnOnce(std::io::Error) -> Self {
        let path = path.as_ref().to_path_buf();
        move |source| Self::Io { path, action, source }
    }

    /// Wraps an error of the Parquet library with the path and the action. An I/O error inside it is extracted.
    pub(crate) fn parquet(
        path: impl AsRef<Path>,
        action: &'static str,
    ) -> impl FnOnce(parquet::errors::ParquetError) -> Self {
        use std::io;
        move |error| {
            let source = match error {
                parquet::errors::ParquetError::External(cause) => {
                    cause.downcast::<io::Error>().map_or_else(io::Error::other, |cause| *cause)
                }
                other => io::Error::other(other),
            };
            Self::io(path, action)(source)
        }
    }

    /// Returns the error for a file whose content breaks the format.
    pub fn corrupt(path: impl AsRef<Path>, problem: impl Into<String>) -> Self {
        Self::Corrupt { path: path.as_ref().to_path_buf(), problem: problem.into() }
    }
}
