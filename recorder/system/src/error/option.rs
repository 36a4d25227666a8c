//! Errors that name an option, so that a plan file can point to the line that set it.

use std::fmt::{self, Display};

use itertools::Itertools;

use super::Error;

/// An option that is invalid, alone or together with others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OptionError {
    /// The option as it is written, such as `--duration`, or the name of a positional argument.
    pub option: String,
    /// Its value, if the message shows it.
    pub value: Option<String>,
    /// What follows the option and its value. Its own message is empty if it only has a source.
    error: Box<Error>,
}

impl OptionError {
    /// Returns an error whose predicate continues the sentence: `--duration is 0`.
    pub fn new(option: &str, predicate: impl Into<String>) -> Self {
        Self { option: option.to_owned(), value: None, error: Box::new(Error::new(predicate)) }
    }

    /// Returns an error whose source follows a colon: `--mix: all weights are 0`.
    pub fn invalid(option: &str, source: impl Into<Error>) -> Self {
        Self { option: option.to_owned(), value: None, error: Box::new(source.into().context("")) }
    }

    /// Shows the value after the option.
    pub fn value(self, value: impl Display) -> Self {
        Self { value: Some(value.to_string()), ..self }
    }

    /// Adds a next step for the user.
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { error: Box::new(self.error.hint(hint)), ..self }
    }

    /// Converts to an error without the option's name, unless the sentence needs it as its subject.
    pub fn without_name(self) -> Error {
        match &self.error.source {
            Some(source) => Error::usage(source.message()).hints(self.error.hints),
            None => self.into(),
        }
    }
}

impl Display for OptionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Error::from(self.clone()).fmt(f)
    }
}

impl From<OptionError> for Error {
    fn from(OptionError { option, value, error }: OptionError) -> Self {
        let parts = [&option].into_iter().chain(&value).chain([&error.message]);
        let message = parts.filter(|part| !part.is_empty()).join(" ");
        Self::usage(Self { message, ..*error })
    }
}
