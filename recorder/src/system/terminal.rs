//! Prints messages to the terminal. Errors of writing are ignored, because a closed terminal must not stop a run.

use std::io::Write;

use crate::system::error::Error;

/// Returns the columns and rows of the terminal behind `stream`, or defaults if it is not a terminal.
pub fn size_of(stream: impl std::os::fd::AsFd) -> (usize, usize) {
    terminal_size::terminal_size_of(stream)
        .map_or((80, 24), |(width, height)| (usize::from(width.0), usize::from(height.0)))
}

/// Prints a line on standard error.
pub fn line(text: impl std::fmt::Display) {
    // In one piece, which other output cannot come into.
    let _ = std::io::stderr().write_all(format!("{text}\n").as_bytes());
}

/// Prints an error on standard error, in the format of all commands.
pub fn error(error: &Error) {
    line(format_args!("error: {error}"));
}

/// Prints a line of data on standard output.
pub fn data(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// Removes control characters from text of other programs, which could confuse a terminal.
pub fn printable(text: &str) -> String {
    text.chars().map(|letter| if letter.is_control() { '?' } else { letter }).collect()
}
