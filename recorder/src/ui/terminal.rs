//! Prints messages on standard error and results on standard output. Only write errors of the latter are returned.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use recorder_system::error::{Error, Result};
use recorder_system::reporter::Event;
use terminal_text::{TextTable, Width, wrap_message};

use super::{once, stderr};

/// Whether a line on the terminal shows the progress of several processes. Forked children inherit it.
static HAS_SHARED_PROGRESS: AtomicBool = AtomicBool::new(false);

/// Makes the messages of this process and its future children replace the line that shows their progress.
pub(crate) fn share_progress() {
    HAS_SHARED_PROGRESS.store(true, Ordering::Relaxed);
}

/// Whether [`share_progress`] was called.
pub(crate) fn has_shared_progress() -> bool {
    HAS_SHARED_PROGRESS.load(Ordering::Relaxed)
}

/// Returns the columns and rows of the terminal behind `stream`, or defaults if it is not a terminal.
pub fn size_of(stream: impl std::os::fd::AsFd) -> (usize, usize) {
    terminal_size::terminal_size_of(stream)
        .map_or((80, 24), |(width, height)| (usize::from(width.0), usize::from(height.0)))
}

/// Prints a line on standard error. In a terminal, it wraps at words.
pub fn line(text: impl std::fmt::Display) {
    verbatim(wrap_message(&text.to_string(), Width::for_stderr()));
}

/// Prints a line on standard error without wrapping it, as a command needs.
pub fn verbatim(text: impl std::fmt::Display) {
    let erase = if has_shared_progress() && !stderr::is_in_background() { "\r\x1b[2K" } else { "" };
    stderr::write(format!("{erase}{text}\n").into_bytes());
}

/// Prints a table on standard error.
pub fn table(table: &TextTable) {
    let text = table.render(Width::for_stderr());
    if !text.is_empty() {
        verbatim(text.trim_end());
    }
}

/// As [`line`], unless an earlier run of the same series has printed it. Returns whether it is new.
pub fn line_once(text: &str) -> bool {
    let is_new = once::insert(text);
    if is_new {
        line(text);
    }
    is_new
}

/// As [`line_once`], for messages that differ from run to run only in their numbers. The first one stands for all.
pub fn line_once_per_wording(text: &str) {
    if once::insert(&text.replace(|character: char| character.is_ascii_digit() || character == '.', "")) {
        line(text);
    }
}

/// Prints an error on standard error, in the format of all commands.
pub fn error(error: &Error) {
    line(cli_help::redact(&format!("error: {error}")));
}

/// Prints an event of the libraries on standard error.
pub fn report(event: Event<'_>) {
    match event {
        Event::Status(text) => line(text),
        Event::Note(text) => _ = line_once(&format!("note: {text}")),
        Event::Warning(text) => _ = line_once(&format!("warning: {text}")),
        Event::Error(failure) => error(failure),
    }
}

/// Prints a line of data on standard output. A closed pipe, as after `| head`, is not an error.
pub fn data(text: impl std::fmt::Display) -> Result<()> {
    data_if_open(text).map(drop)
}

/// As [`data`], but returns `false` if the pipe is closed.
pub fn data_if_open(text: impl std::fmt::Display) -> Result<bool> {
    run_folder::output::to_stdout(format!("{text}\n").as_bytes()).map_err(|error| {
        Error::run(format!("cannot write to standard output: {error}"))
            .hint("free up disk space, or redirect the output elsewhere")
    })
}

/// Prints lines of data on standard output, up to the first error.
pub fn data_lines(lines: impl IntoIterator<Item = impl std::fmt::Display>) -> Result<()> {
    lines.into_iter().try_for_each(data)
}

/// Prints the path of saved results on standard output. If that fails, a note on standard error has the path.
pub fn result_path(path: &Path) -> Result<()> {
    data(path.display()).inspect_err(|_| line(format_args!("note: the results were saved in {}", path.display())))
}

/// Combines the outcome of a command with the result of printing its data, for commands that must continue after a
/// write error. If both failed, the write error is reported here, and the command keeps its exit code.
pub fn fail_if_unprinted(outcome: Result<u8>, printed: Result<()>) -> Result<u8> {
    match (outcome, printed) {
        (outcome, Ok(())) => outcome,
        (Ok(0), Err(write_error)) => Err(write_error),
        (failure, Err(write_error)) => {
            error(&write_error);
            failure
        }
    }
}
