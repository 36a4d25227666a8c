//! The form of error messages in both programs: what failed and why, then a line for each hint.

const HINT: &str = "\nhint: ";

/// Renders a message and its hints for a terminal.
pub fn with_hints(message: &str, hints: impl IntoIterator<Item: AsRef<str>>) -> String {
    hints.into_iter().fold(message.to_owned(), |text, hint| text + HINT + hint.as_ref())
}

/// Joins the lines of a rendered message, such as the reason of a failure in an older manifest.
pub fn one_line(message: &str) -> String {
    message.replace(HINT, "; ")
}
