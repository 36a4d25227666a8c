//! Converts failures to exceptions of `laggard.errors`.
//!
//! That module is written in Python, because its exceptions can have two base classes: a missing folder is a
//! `FileNotFoundError` too.

use std::any::Any;

use analyze_read::{Error, Message, Messages, OptionName};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use run_folder::message::one_line;

use crate::given_paths;

/// A failure: the name of its class in `laggard.errors`, and its message.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) class: &'static str,
    pub(crate) message: String,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { class: class_of(&error), message: error_text(&error) }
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
        let has_no_runs = matches!(error, Error::Nothing(_));
        let failure = Self::from(error);
        let notes = messages.warnings.iter().chain(&messages.notes).map(message_text);
        let reasons: Vec<String> = messages.errors.iter().map(error_text).chain(notes).take(REASONS_MAX).collect();
        if !has_no_runs || reasons.is_empty() {
            return failure;
        }
        let class = messages.errors.first().map_or(failure.class, class_of);
        let (problem, hints) =
            failure.message.split_at(failure.message.find("\nhint: ").unwrap_or(failure.message.len()));
        Self { class, message: format!("{problem}: {}{hints}", one_line(&reasons.join("; "))) }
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
        Error::Usage(_) | Error::InvalidValue { .. } | Error::Sql(_) => "ArgumentError",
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
    let said = said
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "panic without a message".to_owned());
    named(
        py,
        "InternalError",
        format!("internal error in laggard: {said}\nhint: this is a bug; please report it with the traceback"),
    )
}

/// Returns the argument that corresponds to an option of the command line.
fn argument(option: OptionName) -> &'static str {
    match option {
        OptionName::App => "app=True",
        OptionName::Begins => "begins",
        OptionName::Bin => "bin",
        OptionName::By => "by",
        OptionName::Certain => "certain",
        OptionName::Dir => "path",
        OptionName::From => "from_s",
        OptionName::Hold => "hold_s",
        OptionName::IncludeFailed => "include_failed=True",
        OptionName::Kind => "kind",
        OptionName::Limit => "limit",
        OptionName::Margin => "margin",
        OptionName::Metric => "metric",
        OptionName::Percentiles => "percentiles",
        OptionName::Pattern => "pattern",
        OptionName::Rename => "rename",
        OptionName::Rule => "the rules argument",
        OptionName::Scale => "scale",
        OptionName::Share => "share",
        OptionName::Sweep => "sweep",
        OptionName::SweepLatest => "sweep='latest'",
        OptionName::Title => "title",
        OptionName::To => "to_s",
        OptionName::Where => "where",
        OptionName::Width => "width",
        OptionName::XLabel => "xlabel",
        OptionName::XScale => "xscale",
        OptionName::YLabel => "ylabel",
        OptionName::YMax => "y_max",
        OptionName::YMin => "y_min",
        OptionName::YScale => "yscale",
    }
}

/// Renders a message with the names of Python's arguments.
pub(crate) fn message_text(message: &Message) -> String {
    given_paths::restore(message.render(argument))
}

/// Returns the errors of single runs and the warnings, each of which becomes a `LaggardWarning`.
pub(crate) fn warning_texts(messages: &Messages) -> Vec<String> {
    messages.errors.iter().map(error_text).chain(messages.warnings.iter().map(message_text)).collect()
}

/// Renders an error with the names of Python's arguments.
pub(crate) fn error_text(error: &Error) -> String {
    match error {
        Error::Usage(message) | Error::Nothing(message) => message_text(message),
        Error::InvalidValue { option, value, problem } => {
            let quote = if value.parse::<f64>().is_ok() { "" } else { "\"" };
            format!("{}={quote}{value}{quote}: {problem}", argument(*option))
        }
        other => given_paths::restore(other.to_string()),
    }
}
