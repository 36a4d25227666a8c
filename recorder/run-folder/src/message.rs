//! The form of error messages in both programs: what failed and why, then a line `hint: ` with the next step.

/// Returns an error message with its hints on the same line, for a table's cell or a note.
pub fn one_line(message: &str) -> String {
    message.replace("\nhint: ", "; ")
}
