//! Errors about options, with the option, the cause and the hint as fields.

use std::fmt;

/// Why a value is invalid. Parsers return it, and their caller knows the option.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct ValueError {
    /// What is wrong.
    pub cause: String,
    /// What to do instead.
    pub hint: Option<String>,
}

impl ValueError {
    /// Returns an error without a hint.
    pub fn new(cause: impl Into<String>) -> Self {
        Self { cause: cause.into(), hint: None }
    }

    /// Sets the hint.
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Names the option that has this value.
    pub fn for_option(self, option: &str) -> OptionError {
        OptionError { hint: self.hint, ..OptionError::invalid(option, self.cause) }
    }
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.cause)?;
        self.hint.iter().try_for_each(|hint| write!(f, "\nhint: {hint}"))
    }
}

/// An option that is invalid, alone or together with others.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct OptionError {
    /// The option as it is written, such as `--duration`, or the name of a positional argument.
    pub option: String,
    /// Its value, if the message shows it.
    pub value: Option<String>,
    /// What is wrong.
    pub cause: String,
    /// What to do instead.
    pub hint: Option<String>,
    /// Whether the cause is a sentence of its own, which follows a colon.
    pub has_colon: bool,
}

impl OptionError {
    /// Returns an error whose cause continues the sentence: `--duration is 0`.
    pub fn new(option: &str, cause: impl Into<String>) -> Self {
        Self { option: option.to_owned(), value: None, cause: cause.into(), hint: None, has_colon: false }
    }

    /// Returns an error whose cause follows a colon: `--mix: all weights are 0`.
    pub fn invalid(option: &str, cause: impl Into<String>) -> Self {
        Self { has_colon: true, ..Self::new(option, cause) }
    }

    /// Shows the value after the option.
    pub fn value(self, value: impl fmt::Display) -> Self {
        Self { value: Some(value.to_string()), ..self }
    }

    /// Sets the hint.
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Turns an error about a part of a value, such as `at` in `--also 'pause at=5s'`, into one about its option.
    pub fn within(self, option: &str) -> Self {
        ValueError::from(self).for_option(option)
    }
}

impl From<OptionError> for ValueError {
    fn from(error: OptionError) -> Self {
        let value = error.value.map(|value| format!(" {value}")).unwrap_or_default();
        let colon = if error.has_colon { ":" } else { "" };
        Self { cause: format!("{}{value}{colon} {}", error.option, error.cause), hint: error.hint }
    }
}

impl fmt::Display for OptionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ValueError::from(self.clone()).fmt(f)
    }
}
