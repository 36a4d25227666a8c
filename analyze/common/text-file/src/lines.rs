//! Splits a stream into lines, with a fixed amount of memory.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};

const READ_BYTES: usize = 1 << 17;

/// What ends a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// A line feed, a carriage return, or both.
    Break,
    /// The end of the file, as in the log of a program that was killed.
    File,
    /// The limit on its length. Its rest is returned next.
    Limit,
}

/// The lines of a stream.
pub struct Lines<R> {
    reader: BufReader<R>,
    bytes_max: usize,
    /// Whether the last line ended with a carriage return, which a line feed may follow.
    follows_return: bool,
    line: Vec<u8>,
}

impl<R: Read> Lines<R> {
    /// Splits `reader` into lines of at most `bytes_max`.
    pub fn new(reader: R, bytes_max: usize) -> Self {
        Self {
            reader: BufReader::with_capacity(READ_BYTES, reader),
            bytes_max,
            follows_return: false,
            line: Vec::new(),
        }
    }

    /// Returns the next line without its end. Bytes that are not UTF-8 are replaced.
    pub fn next_line(&mut self) -> io::Result<Option<(Cow<'_, str>, End)>> {
        let Some(end) = self.fill()? else { return Ok(None) };
        // Validation alone is faster than the lossy conversion.
        let text = str::from_utf8(&self.line).map_or_else(|_| String::from_utf8_lossy(&self.line), Cow::from);
        Ok(Some((text, end)))
    }

    fn fill(&mut self) -> io::Result<Option<End>> {
        self.line.clear();
        loop {
            let buffer = match self.reader.fill_buf() {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                buffer => buffer?,
            };
            if buffer.is_empty() {
                return Ok((!self.line.is_empty()).then_some(End::File));
            }
            if std::mem::take(&mut self.follows_return) && buffer[0] == b'\n' {
                self.reader.consume(1);
                continue;
            }
            let room = self.bytes_max - self.line.len();
            let at = memchr::memchr2(b'\n', b'\r', buffer);
            let length = at.unwrap_or(buffer.len());
            self.line.extend_from_slice(&buffer[..length.min(room)]);
            if length > room {
                self.reader.consume(room);
                return Ok(Some(End::Limit));
            }
            if let Some(at) = at {
                self.follows_return = buffer[at] == b'\r';
                self.reader.consume(at + 1);
                return Ok(Some(End::Break));
            }
            self.reader.consume(length);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_line_end_limit_or_short_read_changes_the_text(text in "[ab\r\n]{0,40}", cut in 0..40_usize) {
            let (first, second) = text.as_bytes().split_at(cut.min(text.len()));
            let mut lines = Lines::new(first.chain(second), 3);
            let mut joined = String::new();
            while let Some((line, end)) = lines.next_line().unwrap() {
                prop_assert!(line.len() == 3 || (line.len() < 3 && end != End::Limit));
                joined += &line;
                joined.extend((end == End::Break).then_some('\n'));
            }
            prop_assert_eq!(joined, text.replace("\r\n", "\n").replace('\r', "\n"));
        }
    }
}
