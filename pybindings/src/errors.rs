//! Converts failures to exceptions of `laggard.errors`.
//!
//! That module is written in Python, because its exceptions can have two base classes: a missing folder is a
//! `FileNotFoundError` too.

use std::any::Any;

use analyze::{Error, Messages};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;

/// A failure: the name of its class in `laggard.errors`, and its message.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) class: &'static str,
    pub(crate) message: String,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { class: class_of(&error), message: in_python(&error.to_string()) }
    }
}

impl From<run_folder::Error> for Failure {
    fn from(error: run_folder::Error) -> Self {
        Error::from(error).into()
    }
}

impl Failure {
    /// Creates the failure of a command. If no run was valid, it has the reasons in the messages.
    pub(crate) fn of(error: Error, messages: &Messages) -> Self {
        let failure = Self::from(error);
        let notes = messages.notes.iter().map(|note| in_python(note));
        let reasons: Vec<String> =
            messages.errors.iter().map(Error::to_string).chain(notes).take(REASONS_MAX).collect();
        if failure.class != "NoRunsError" || reasons.is_empty() {
            return failure;
        }
        let class = messages.errors.first().map_or(failure.class, class_of);
        Self { class, message: format!("{}: {}", failure.message, reasons.join("; ")) }
    }
}

/// Number of reasons in one message.
const REASONS_MAX: usize = 3;

/// Creates the exception for a failure.
pub(crate) fn raised(py: Python<'_>, failure: Failure) -> PyErr {
    named(py, failure.class, failure.message)
}

/// Returns the name of a failure's class in `laggard.errors`.
pub(crate) fn class_of(error: &Error) -> &'static str {
    match error {
        Error::Usage(_) | Error::Sql(_) => "ArgumentError",
        Error::Nothing(_) => "NoRunsError",
        Error::Run(run_folder::Error::NewerFormat { .. }) => "NewerFormatError",
        Error::Run(_) | Error::Unreadable { .. } | Error::Import { .. } => "UnreadableRunError",
        Error::Bundle { .. } => "BundleError",
        Error::Output { .. } => "OutputError",
        Error::Interrupted | Error::Table(_) | Error::Plot(_) => "InternalError",
    }
}

/// Creates an exception of `laggard.errors`.
pub(crate) fn named(py: Python<'_>, class: &str, message: String) -> PyErr {
    let raised = || -> PyResult<PyErr> {
        let class = py.import("laggard.errors")?.getattr(class)?;
        Ok(PyErr::from_value(class.call1((message.clone(),))?))
    };
    // If the package is incomplete, the message is raised as a plain `RuntimeError`.
    raised().unwrap_or_else(|_| PyRuntimeError::new_err(message.clone()))
}

/// Creates the exception for a bug.
pub(crate) fn internal(py: Python<'_>, panic: &(dyn Any + Send)) -> PyErr {
    let said = panic.downcast_ref::<&str>().copied().map(str::to_owned);
    let said =
        said.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "it did not say why".to_owned());
    named(py, "InternalError", format!("a bug in laggard: {said}; please report it with the traceback"))
}

/// What messages say of the command line, as it is called in Python. Longer texts come first.
const OPTIONS: [(&str, &str); 7] = [
    (
        "name a rules file (RULES.toml), or give rules with --rule, as in --rule 'p99 <= 50ms'",
        "give some, as in gate('p99 <= 50ms')",
    ),
    ("take it in with --include-failed", "open with include_failed=True"),
    ("take in with --pattern and their label", "open them by pattern and their label"),
    ("--include-failed", "include_failed=True"),
    ("--dir", "path"),
    ("--output", "another path"),
    ("--hold", "hold_s"),
];
/// Options that are arguments with the same name in Python.
const SAME: &str = "begins by certain kind margin metric pattern rule scale share sweep";

/// Returns a message with the Python names of options.
pub(crate) fn in_python(message: &str) -> String {
    let message = OPTIONS.iter().fold(message.to_owned(), |message, (typed, python)| message.replace(typed, python));
    SAME.split(' ').fold(message, |message, name| message.replace(&format!("--{name}"), name))
}
