//! Errors of the recorder and their exit codes.

mod option;

use std::fmt::Display;

use itertools::Itertools;
pub use option::{OptionError, ValueError};

/// Separates a hint from the text before it.
const HINT: &str = "\nhint: ";

/// Result type of the recorder.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a command failed. Each message names the flag, the file or the member, and the next step.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An invalid option.
    #[error("{0}")]
    Option(Box<OptionError>),
    /// Other invalid input.
    #[error("{0}")]
    Usage(String),
    /// Something is missing on this machine.
    #[error("{0}")]
    Environment(String),
    /// The run failed or its results cannot be trusted; what was recorded is kept.
    #[error("{0}")]
    Run(String),
    /// SIGINT, SIGTERM or SIGHUP ended the run; what was recorded is kept.
    #[error("{0}")]
    Interrupted(String),
    /// A child process has printed the error and ended with this code.
    #[error("exited with code {0}")]
    Said(u8),
    /// The run folder could not be written or read.
    #[error(transparent)]
    Folder(#[from] run_folder::Error),
}

/// Exit codes, as documented in `recorder --help`.
pub mod exit_code {
    /// The run failed, or its folder could not be written.
    pub const RUN_FAILED: u8 = 1;
    /// A wrong argument; nothing was started.
    pub const USAGE: u8 = 2;
    /// The machine lacks something; nothing was recorded.
    pub const ENVIRONMENT: u8 = 3;
    /// The runs are finished and do not answer what `--find` or `--until` asked.
    pub const NOT_ANSWERED: u8 = 4;
    /// A signal ended the run.
    pub const INTERRUPTED: u8 = 130;
}

impl From<OptionError> for Error {
    fn from(error: OptionError) -> Self {
        Self::Option(Box::new(error))
    }
}

impl Error {
    /// Returns a usage error.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::Usage(message.into())
    }

    /// Returns an environment error.
    pub fn environment(message: impl Into<String>) -> Self {
        Self::Environment(message.into())
    }

    /// Returns the error of a failed run.
    pub fn run(message: impl Into<String>) -> Self {
        Self::Run(message.into())
    }

    /// Returns the exit code for this error.
    pub fn code(&self) -> u8 {
        match self {
            Self::Option(_)
            | Self::Usage(_)
            | Self::Folder(
                run_folder::Error::Label { .. }
                | run_folder::Error::SweepUnderWay { .. }
                | run_folder::Error::PartUnderWay { .. },
            ) => exit_code::USAGE,
            Self::Environment(_) => exit_code::ENVIRONMENT,
            Self::Run(_) | Self::Folder(_) => exit_code::RUN_FAILED,
            Self::Interrupted(_) => exit_code::INTERRUPTED,
            Self::Said(code) => *code,
        }
    }
}

/// Collects the results of independent attempts, all of which are made even if some fail. If some failed, the error has
/// the first one's kind, all their messages, the results of the others, and then their hints.
pub fn all_done<T: Display, I: IntoIterator<Item = T>>(
    attempts: impl IntoIterator<Item = Result<I>>,
) -> Result<Vec<T>> {
    let (mut done, mut failed) = (Vec::new(), Vec::new());
    for attempt in attempts {
        match attempt {
            Ok(what) => done.extend(what),
            Err(error) => failed.push(error),
        }
    }
    let Some(first) = failed.first() else { return Ok(done) };
    let messages = failed.iter().map(Error::to_string).collect_vec();
    let mut message = messages.iter().filter_map(|message| message.split(HINT).next()).join("; ");
    if !done.is_empty() {
        message += &format!(" (the other steps succeeded: {})", done.iter().join(", "));
    }
    for hint in messages.iter().flat_map(|message| message.split(HINT).skip(1)).dedup() {
        message += HINT;
        message += hint;
    }
    Err(match first {
        Error::Environment(_) => Error::Environment(message),
        _ => Error::Run(message),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_fails_keeps_nothing_else_from_being_tried() {
        let mut tried = 0;
        let error = all_done((0..4).map(|number| {
            tried += 1;
            match number % 2 {
                0 => Ok(Some(format!("{number} is done"))),
                _ => Err(Error::environment(format!("{number} is odd\nhint: add 1"))),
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
