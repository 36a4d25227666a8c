//! Hands messages for the user to the program, because the libraries print nothing.
//!
//! The reporter belongs to the process, as a logger does: messages also come from destructors and from forked children.

use std::fmt::Display;
use std::sync::OnceLock;

use crate::error::Error;

/// Something that the user should know while a command continues.
#[derive(Clone, Copy)]
pub enum Event<'a> {
    /// A step that may take a while, or its result.
    Status(&'a dyn Display),
    /// Something unexpected that needs no action.
    Note(&'a dyn Display),
    /// Something that may distort the results, or that needs action.
    Warning(&'a dyn Display),
    /// The error of a child process, which can only return its exit code.
    Error(&'a Error),
}

/// Shows events to the user. It must not start a thread, because the process may still fork.
pub type Reporter = fn(Event<'_>);

static REPORTER: OnceLock<Reporter> = OnceLock::new();

/// Sets the reporter of this process. Only the first call has an effect, and earlier events are dropped.
pub fn install(reporter: Reporter) {
    REPORTER.get_or_init(|| reporter);
}

fn report(event: Event<'_>) {
    if let Some(reporter) = REPORTER.get() {
        reporter(event);
    }
}

/// Reports an [`Event::Status`].
pub fn status(text: impl Display) {
    report(Event::Status(&text));
}

/// Reports an [`Event::Note`].
pub fn note(text: impl Display) {
    report(Event::Note(&text));
}

/// Reports an [`Event::Warning`].
pub fn warning(text: impl Display) {
    report(Event::Warning(&text));
}

/// Reports an [`Event::Error`].
pub fn error(error: &Error) {
    report(Event::Error(error));
}
