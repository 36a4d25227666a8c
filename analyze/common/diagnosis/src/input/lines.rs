//! Passes the lines of an input on, until the user interrupts.

use std::io::Read;

use text_file::{End, Lines};

use super::file::ReadError;
use crate::error::Error;

/// The rest of a longer line is ignored. An export can have all its records in one line.
pub(super) const LINE_BYTES_MAX: usize = 32 << 20;
/// Asking for an interruption is too slow for every line.
const UNINTERRUPTED_BYTES: usize = 1 << 18;

/// Calls `handle` with each line.
pub(super) fn for_each(
    reader: impl Read,
    is_interrupted: &dyn Fn() -> bool,
    mut handle: impl FnMut(&str) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut lines = Lines::new(reader, LINE_BYTES_MAX);
    let mut previous_end = End::Break;
    let mut bytes_until_check = 0_usize;
    while let Some((line, end)) = lines.next_line()? {
        bytes_until_check = match bytes_until_check.checked_sub(line.len() + 1) {
            Some(bytes) => bytes,
            None if is_interrupted() => return Err(ReadError::Fatal(Error::Interrupted)),
            None => UNINTERRUPTED_BYTES,
        };
        if previous_end != End::Limit {
            handle(&line)?;
        }
        previous_end = end;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_line_is_cut_and_the_next_is_whole() {
        let long = "x".repeat(2 * LINE_BYTES_MAX + 7);
        let text = [b"one\r\n\n", long.as_bytes(), b"\nb\xffd\rlast"].concat();
        let mut lines = Vec::new();
        let pieces = text[..4].chain(&text[4..]);
        for_each(pieces, &|| false, |line| {
            lines.push(line.to_owned());
            Ok(())
        })
        .unwrap();
        assert_eq!(lines, ["one", "", &long[..LINE_BYTES_MAX], "b\u{fffd}d", "last"]);
    }
}
