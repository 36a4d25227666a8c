//! Errors of reading and writing run folders. Each message names the file and the next step.

use std::fmt;
use std::path::{Path, PathBuf};

/// Shorthand for results of this crate.
pub type Result<T> = std::result::Result<T, Error>;

/// An error of reading or writing a run folder.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An I/O error of the operating system.
    Io {
        /// The file or folder.
        path: PathBuf,
        /// What was being done, as in "cannot write".
        action: &'static str,
        /// The cause.
        source: std::io::Error,
    },
    /// A file exists, but its content breaks the format.
    Corrupt {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        problem: String,
        /// What to do about it.
        hint: Option<String>,
    },
    /// The folder was written by a newer Laggard.
    NewerFormat {
        /// The manifest.
        path: PathBuf,
        /// The version in the manifest.
        found: u32,
        /// The newest version known here.
        known: u32,
    },
    /// `recover` was called for a run whose recorder is still running.
    StillRecording {
        /// The run folder.
        path: PathBuf,
    },
    /// Another sweep records into the same results folder.
    SweepUnderWay {
        /// The results folder.
        path: PathBuf,
    },
    /// Another recorder makes the same part of a sweep.
    PartUnderWay {
        /// The results folder.
        path: PathBuf,
        /// The part.
        part: crate::Part,
    },
    /// `recover` was called for a complete run.
    NothingToRecover {
        /// The run folder.
        path: PathBuf,
        /// Its status.
        status: String,
    },
    /// A label that cannot be part of a folder name.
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
        Self::Corrupt { path: path.as_ref().to_path_buf(), problem: problem.into(), hint: None }
    }

    /// As [`Self::corrupt`], with a next step for the user.
    pub(crate) fn corrupt_with_hint(
        path: impl AsRef<Path>,
        problem: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Self::Corrupt { path: path.as_ref().to_path_buf(), problem: problem.into(), hint: Some(hint.into()) }
    }

    /// Returns the error for damage that no recovery can repair.
    pub(crate) fn unrecoverable(path: impl AsRef<Path>, problem: impl Into<String>) -> Self {
        Self::corrupt_with_hint(path, problem, "record the run again")
    }

    /// Returns what failed and why.
    pub fn message(&self) -> String {
        let (path, problem) = match self {
            Self::Label { label, problem } => return format!("label {label:?} {problem}"),
            Self::Io { path, action, source } => (path, format!("{action}: {source}")),
            Self::Corrupt { path, problem, .. } => (path, problem.clone()),
            Self::NewerFormat { path, found, known } => {
                (path, format!("format version {found} is not supported (this program reads up to version {known})"))
            }
            Self::StillRecording { path } => (path, "the run is still being recorded".into()),
            Self::SweepUnderWay { path } => (path, "another sweep is running in this folder".into()),
            Self::PartUnderWay { path, part } => {
                (path, format!("part {part} of this sweep is already running in this folder"))
            }
            Self::NothingToRecover { path, status } => {
                (path, format!("nothing to recover (run status: {})", crate::message::one_line(status)))
            }
        };
        format!("{}: {problem}", path.display())
    }

    /// Returns the next step for the user.
    pub fn hint(&self) -> Option<&str> {
        match self {
            Self::Corrupt { hint, .. } => hint.as_deref(),
            Self::NewerFormat { .. } => Some("update Laggard"),
            Self::StillRecording { .. } => {
                Some("wait for the recorder to exit or stop it, then run `recorder recover` again")
            }
            Self::SweepUnderWay { .. } => Some("wait for it to finish, or use --dir to choose another folder"),
            Self::PartUnderWay { .. } => Some("wait for it to finish, or use --part to run another part"),
            Self::Label { label, .. } if label.is_empty() => Some("use a name such as loss20_mid"),
            Self::Io { .. } | Self::NothingToRecover { .. } | Self::Label { .. } => None,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&crate::message::with_hints(&self.message(), self.hint()))
    }
}
