//! Files, their lines, and the errors of reading them.

use std::io;
use std::path::Path;

use super::paths;
use crate::error::Error;

/// The path that means standard input.
pub(crate) const STDIN: &str = "-";

/// A line of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Location {
    /// Index into the files of the input.
    pub(crate) file: usize,
    /// From 1; 0 in a JSON document.
    pub(crate) line: u64,
}

/// What became of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FileSummary {
    /// Its path.
    pub(crate) path: String,
    /// Lines that etcd logged.
    pub(crate) log_lines: u64,
    /// Values of the metrics that a diagnosis uses.
    pub(crate) samples: u64,
    /// Rows of a status or of a list of members or alarms.
    pub(crate) rows: usize,
    /// Errors of etcd's clients.
    pub(crate) client_errors: u64,
    /// Whether it is an archive in which anything was used.
    pub(crate) has_used_entries: bool,
    /// Whether the user named it, and not only its folder or archive.
    pub(crate) is_named: bool,
    /// Lines of other programs, and damaged ones.
    pub(crate) other_lines: u64,
    /// Why it was skipped, or not read to its end.
    pub(crate) problem: Option<String>,
}

impl FileSummary {
    /// Whether anything in it was used.
    pub(crate) fn is_used(&self) -> bool {
        self.log_lines + self.samples + self.client_errors > 0 || self.rows > 0 || self.has_used_entries
    }

    /// Whether nothing in it was used, although it may show trouble or the user expects it to.
    pub(crate) fn is_skipped(&self) -> bool {
        let path = Path::new(&self.path);
        if self.is_used() {
            false
        } else if self.other_lines == 0 {
            // Pods have empty logs of earlier containers. Without an alarm, `etcdctl alarm list` prints nothing.
            let is_log = path.extension().is_some_and(|extension| extension == "log") && paths::pod(path).is_none();
            (self.is_named || is_log) && !path.file_name().is_some_and(|name| name.to_string_lossy().contains("alarm"))
        } else {
            self.is_named || !paths::is_unrelated(path)
        }
    }

    /// Whether the user can expect that it was read, and all or a part of it was not.
    pub(crate) fn is_not_understood(&self) -> bool {
        self.problem.is_some() || self.is_named && !self.is_used() && self.other_lines > 0
    }
}

/// Why reading a file ended early.
#[derive(Debug)]
pub(super) enum ReadError {
    /// Only this file is affected.
    File(String),
    Fatal(Error),
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> Self {
        Self::File(format!("could only be read in part: {error}"))
    }
}

impl From<text_file::Error> for ReadError {
    fn from(error: text_file::Error) -> Self {
        Self::File(error.to_string())
    }
}
