//! The error type of the recorder, and its exit codes.

mod option;

use std::fmt::{self, Display};

use itertools::Itertools;
pub use option::OptionError;
use run_folder::message::with_hints;
use run_folder::units::ValueError;
use serde::{Deserialize, Serialize};

/// Result type of the recorder.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Exit codes, as documented in `recorder --help`.
pub mod exit_code {
    /// The run failed, or its folder could not be written.
    pub const RUN_FAILED: u8 = 1;
    /// A wrong argument; nothing was started.
    pub(crate) const USAGE: u8 = 2;
    /// The machine lacks something; nothing was recorded.
    pub const ENVIRONMENT: u8 = 3;
    /// The runs are finished and do not answer what `--find` or `--until` asked.
    pub const NOT_ANSWERED: u8 = 4;
    /// A signal ended the run.
    pub const INTERRUPTED: u8 = 130;
}

/// The class of an error, which decides the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum ErrorKind {
    /// The input is invalid.
    Usage,
    /// Something is missing on this machine.
    Environment,
    /// The run failed or its results cannot be trusted; what was recorded is kept.
    #[default]
    Run,
    /// SIGINT, SIGTERM or SIGHUP ended the run; what was recorded is kept.
    Interrupted,
    /// A child process has reported the error, and exited with this code.
    AlreadyReported(u8),
}

/// What failed, why, and what the user can do about it.
///
/// Wrap an error with [`Error::context`], not with `format!`, so that its hints stay separate from its message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Error {
    kind: ErrorKind,
    message: String,
    hints: Vec<String>,
    source: Option<Box<Error>>,
}

impl Error {
    /// Returns an error whose kind the caller decides. It counts as a failed run until then.
    pub fn new(message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Run, message: message.into(), hints: Vec::new(), source: None }
    }

    /// Makes a message or an error a usage error.
    pub fn usage(error: impl Into<Self>) -> Self {
        Self { kind: ErrorKind::Usage, ..error.into() }
    }

    /// Makes a message or an error an environment error.
    pub fn environment(error: impl Into<Self>) -> Self {
        Self { kind: ErrorKind::Environment, ..error.into() }
    }

    /// Makes a message or an error the failure of a run.
    pub fn run(error: impl Into<Self>) -> Self {
        Self { kind: ErrorKind::Run, ..error.into() }
    }

    /// Makes a message or an error the result of a signal.
    pub fn interrupted(error: impl Into<Self>) -> Self {
        Self { kind: ErrorKind::Interrupted, ..error.into() }
    }

    /// Returns the error of a child process that has reported it.
    pub fn already_reported(code: u8) -> Self {
        Self { kind: ErrorKind::AlreadyReported(code), ..Self::new(format!("exited with code {code}")) }
    }

    /// Combines the errors of alternatives that all failed. Only the last one's hints stay separate from the message.
    pub fn join(mut errors: Vec<Self>) -> Self {
        let Some(last) = errors.pop() else { return Self::new("there is nothing to try") };
        last.map_message(|message| errors.iter().map(Self::one_line).chain([message]).join("; "))
    }

    /// Combines problems that must all be solved, with a line for each and with all their hints.
    pub fn list(heading: &str, errors: Vec<Self>) -> Option<Self> {
        let mut errors: Vec<_> = errors.into_iter().unique_by(Self::message).collect();
        if errors.len() < 2 {
            return errors.pop();
        }
        let message = format!("{heading}:\n  {}", errors.iter().map(Self::message).join("\n  "));
        Some(Self::new(message).hints(errors.into_iter().flat_map(|error| error.hints).unique()))
    }

    /// Adds a next step for the user.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        self.hints([hint])
    }

    /// Adds any number of next steps, such as an optional one.
    #[must_use]
    pub fn hints(mut self, hints: impl IntoIterator<Item: Into<String>>) -> Self {
        self.hints.extend(hints.into_iter().map(Into::into));
        self
    }

    /// Makes this error the source of another one, which takes over its kind and its hints.
    #[must_use]
    pub fn context(mut self, message: impl Display) -> Self {
        let hints = std::mem::take(&mut self.hints);
        Self { kind: self.kind, message: message.to_string(), hints, source: Some(Box::new(self)) }
    }

    /// Rewrites the message, for details that do not fit the form `context: source`.
    #[must_use]
    pub fn map_message(self, rewrite: impl FnOnce(String) -> String) -> Self {
        Self { message: rewrite(self.message()), source: None, ..self }
    }

    /// Returns the class of this error.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns whether there is a next step.
    pub fn has_hints(&self) -> bool {
        !self.hints.is_empty()
    }

    /// Returns the exit code for this error.
    pub fn code(&self) -> u8 {
        match self.kind {
            ErrorKind::Usage => exit_code::USAGE,
            ErrorKind::Environment => exit_code::ENVIRONMENT,
            ErrorKind::Run => exit_code::RUN_FAILED,
            ErrorKind::Interrupted => exit_code::INTERRUPTED,
            ErrorKind::AlreadyReported(code) => code,
        }
    }

    /// Returns the message with its sources, without the hints.
    pub fn message(&self) -> String {
        match &self.source {
            Some(source) => format!("{}: {}", self.message, source.message()),
            None => self.message.clone(),
        }
    }

    /// Returns the message with the hints after semicolons, for a warning, a table or a manifest.
    pub fn one_line(&self) -> String {
        [&self.message()].into_iter().chain(&self.hints).join("; ")
    }
}

impl std::error::Error for Error {}

/// The form for a terminal: the message, and a line for each hint.
impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&with_hints(&self.message(), &self.hints))
    }
}

impl From<String> for Error {
    fn from(message: String) -> Self {
        Self::new(message)
    }
}

impl From<&str> for Error {
    fn from(message: &str) -> Self {
        Self::new(message)
    }
}

impl From<ValueError> for Error {
    fn from(error: ValueError) -> Self {
        Self::new(error.message).hints(error.hint)
    }
}

impl From<run_folder::Error> for Error {
    fn from(error: run_folder::Error) -> Self {
        use run_folder::Error::{Label, PartUnderWay, SweepUnderWay};
        let converted = Self::new(error.message()).hints(error.hint());
        if matches!(error, Label { .. } | SweepUnderWay { .. } | PartUnderWay { .. }) {
            Self::usage(converted)
        } else {
            converted
        }
    }
}

/// Collects the results of independent attempts, all of which are made even if some fail. If some failed, the error has
/// the first one's kind, all their messages, the results of the others, and then their hints.
pub fn all_done<T: Display, I: IntoIterator<Item = T>>(
    attempts: impl IntoIterator<Item = Result<I>>,
) -> Result<Vec<T>> {
    let (results, errors): (Vec<I>, Vec<Error>) = attempts.into_iter().partition_result();
    let done: Vec<T> = results.into_iter().flatten().collect();
    let Some(first) = errors.first() else { return Ok(done) };
    let mut message = errors.iter().map(Error::message).join("; ");
    if !done.is_empty() {
        message += &format!(" (the other steps succeeded: {})", done.iter().join(", "));
    }
    let error = Error::new(message).hints(errors.iter().flat_map(|error| &error.hints).dedup());
    Err(if first.kind == ErrorKind::Environment { Error::environment(error) } else { error })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn context_keeps_the_kind_and_puts_hints_last() {
        let error = Error::environment("no such file").hint("create it").context("cannot start").hint("or skip it");
        assert_eq!(error.to_string(), "cannot start: no such file\nhint: create it\nhint: or skip it");
        assert_eq!(error.one_line(), "cannot start: no such file; create it; or skip it");
        assert_eq!(error.code(), exit_code::ENVIRONMENT);
    }

    #[test]
    fn all_done_continues_after_errors_and_merges_their_hints() {
        let mut tried = 0;
        let error = all_done((0..4).map(|number| {
            tried += 1;
            match number % 2 {
                0 => Ok(Some(format!("{number} is done"))),
                _ => Err(Error::environment(format!("{number} is odd")).hint("add 1")),
            }
        }));
        let error = error.unwrap_err();
        assert_eq!(tried, 4);
        assert_eq!(
            error.to_string(),
            "1 is odd; 3 is odd (the other steps succeeded: 0 is done, 2 is done)\nhint: add 1"
        );
        assert_eq!(error.code(), exit_code::ENVIRONMENT);
        assert_eq!(all_done([Ok(vec![1, 2]), Ok(Vec::new()), Ok(vec![3])]).unwrap(), [1, 2, 3]);
    }
}
