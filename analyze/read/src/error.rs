//! Errors of `analyze`, the exit code of each kind, and what else a command reports.

mod message;

use std::path::{Path, PathBuf};

pub use message::{Message, OptionName, Topic};

use crate::names::Names;

/// Shorthand for results of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error that ends the command, or excludes one run from it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Invalid arguments.
    #[error("{0}")]
    Usage(Message),
    /// An option has a value that it does not accept.
    #[error("{option} {value}: {problem}")]
    InvalidValue {
        /// The option.
        option: OptionName,
        /// Its value.
        value: String,
        /// What is wrong with the value, and what is accepted.
        problem: String,
    },
    /// A query or a condition is invalid, or cannot be evaluated.
    #[error("SQL: {0}")]
    Sql(String),
    /// No runs to analyse.
    #[error("{0}")]
    Nothing(Message),
    /// A run folder cannot be read.
    #[error(transparent)]
    Run(#[from] run_folder::Error),
    /// A Parquet file of a run cannot be decoded, or its content breaks the format.
    #[error("{}: {problem}\nhint: record this run again, or move it to the subfolder excluded/; other runs are not affected", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        problem: String,
    },
    /// A bundle cannot be opened: it is not a bundle, is incomplete, or has invalid content.
    #[error("{}: {problem}", path.display())]
    Bundle {
        /// The bundle.
        path: PathBuf,
        /// What is wrong with it, and what to do about it.
        problem: String,
    },
    /// Older files cannot be imported.
    #[error("{}: {problem}", path.display())]
    Import {
        /// The file or folder.
        path: PathBuf,
        /// What is wrong with it, and what to do about it.
        problem: String,
    },
    /// A result cannot be written.
    #[error("{}: cannot write the result: {problem}\nhint: {hint}", path.display())]
    Output {
        /// The file, or `standard output`.
        path: PathBuf,
        /// The cause.
        problem: String,
        /// The next step.
        hint: String,
    },
    /// The caller no longer needs the result, see [`crate::interruption`].
    #[error("interrupted")]
    Interrupted,
    /// A table could not be computed: a bug, or a column of the wrong type.
    #[error("cannot compute the table: {0}")]
    Table(#[from] polars::error::PolarsError),
    /// A picture could not be drawn: a bug.
    #[error("cannot draw the plot: {0}")]
    Plot(String),
}

/// What a command reports besides its data.
#[derive(Debug, Default)]
pub struct Messages {
    /// What qualifies the result, such as disturbed runs and runs that were left out. Each writer places them.
    pub warnings: Vec<Message>,
    /// Explanations and advice, without which the result is still right.
    pub notes: Vec<Message>,
    /// Errors of single runs, followed by the reason why there is no result, if there is none.
    pub errors: Vec<Error>,
    /// The exit code of a check or gate that did not pass.
    pub verdict: Option<u8>,
    /// What the author calls labels and sweeps. Each writer of text applies them.
    pub names: Names,
}

impl Messages {
    /// Adds a note.
    pub fn note(&mut self, note: impl Into<Message>) {
        push_once(&mut self.notes, note.into());
    }

    /// Adds a warning.
    pub fn warn(&mut self, warning: impl Into<Message>) {
        push_once(&mut self.warnings, warning.into());
    }

    /// Adds any number of warnings.
    pub fn warn_all(&mut self, warnings: impl IntoIterator<Item = impl Into<Message>>) {
        warnings.into_iter().for_each(|warning| self.warn(warning));
    }

    /// Returns the lines that go into the result itself: the warnings, after one about any unreadable runs, and the
    /// author's decisions.
    pub fn warning_lines(&self, render: impl Fn(&Message) -> String) -> Vec<String> {
        let warnings = self.result_warnings().map(|warning| format!("warning: {}", render(&warning)));
        warnings.chain(self.decisions().map(|note| format!("note: {note}"))).collect()
    }

    /// Returns the notes on what the author decided.
    pub fn decisions(&self) -> impl Iterator<Item = &Message> {
        self.notes.iter().filter(|note| note.topic == Topic::Decision)
    }

    /// Returns the warnings that a plot shows.
    pub fn plot_warnings(&self) -> Vec<Message> {
        self.result_warnings().filter(|warning| warning.topic != Topic::Skipped).collect()
    }

    fn result_warnings(&self) -> impl Iterator<Item = Message> {
        let has_unreadable = self.errors.iter().any(|error| !matches!(error, Error::Output { .. }));
        let unreadable = has_unreadable.then(|| "some runs could not be read, and are left out".into());
        unreadable.into_iter().chain(self.warnings.iter().cloned())
    }

    /// Adds any number of notes.
    pub fn note_all(&mut self, notes: impl IntoIterator<Item = String>) {
        notes.into_iter().for_each(|note| self.note(note));
    }

    /// Adds an error of a run, unless it is there: a run can be read for several tables.
    pub fn add(&mut self, error: Error) {
        let text = error.to_string();
        if self.errors.iter().all(|known| known.to_string() != text) {
            self.errors.push(error);
        }
    }

    /// Returns the exit code, see `analyze --help`.
    pub fn exit_code(&self) -> u8 {
        self.errors.first().map_or(self.verdict.unwrap_or(0), Error::exit_code)
    }
}

/// Runs may be opened for several tables, and then cause the same messages again.
fn push_once(messages: &mut Vec<Message>, message: Message) {
    if !messages.contains(&message) {
        messages.push(message);
    }
}

impl Error {
    /// Returns the exit code of the command; see `analyze --help`.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_) | Self::InvalidValue { .. } | Self::Sql(_) => 2,
            Self::Nothing(_) => 3,
            Self::Run(_)
            | Self::Unreadable { .. }
            | Self::Bundle { .. }
            | Self::Interrupted
            | Self::Import { .. }
            | Self::Output { .. }
            | Self::Table(_)
            | Self::Plot(_) => 1,
        }
    }

    /// Returns the error for invalid arguments.
    pub fn usage(message: impl Into<Message>) -> Self {
        Self::Usage(message.into())
    }

    /// Returns the error for an option's value.
    pub fn invalid_value(option: OptionName, value: impl ToString, problem: impl Into<String>) -> Self {
        Self::InvalidValue { option, value: value.to_string(), problem: problem.into() }
    }

    /// Returns the error for a selection that has nothing to analyse.
    pub fn nothing(message: impl Into<Message>) -> Self {
        Self::Nothing(message.into())
    }

    /// Wraps the cause of a failed write with the file's path, for `map_err`.
    pub fn output<E: std::fmt::Display>(path: impl AsRef<Path>) -> impl FnOnce(E) -> Self {
        Self::output_with_hint(path, "use --output to choose another path".to_owned())
    }

    /// As [`Self::output`], for a destination that `--output` does not select.
    pub fn output_with_hint<E: std::fmt::Display>(path: impl AsRef<Path>, hint: String) -> impl FnOnce(E) -> Self {
        let path = path.as_ref().to_path_buf();
        move |cause| Self::Output { path, problem: cause.to_string(), hint }
    }

    /// Returns the error for a bundle that cannot be opened.
    pub(crate) fn bundle(path: impl AsRef<Path>, problem: impl Into<String>) -> Self {
        Self::Bundle { path: path.as_ref().to_path_buf(), problem: problem.into() }
    }

    /// Returns the error for older files that cannot be imported.
    pub fn import(path: impl AsRef<Path>, problem: impl Into<String>) -> Self {
        Self::Import { path: path.as_ref().to_path_buf(), problem: problem.into() }
    }

    /// Wraps the cause of a failed decoding with the file's path, for `map_err`.
    pub fn unreadable<E: std::fmt::Display>(path: impl AsRef<Path>) -> impl FnOnce(E) -> Self {
        let path = path.as_ref().to_path_buf();
        move |cause| Self::Unreadable { path, problem: cause.to_string() }
    }
}
