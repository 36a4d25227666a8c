//! Reads text files by line, with the line ends of Unix, Windows and old Macs, in UTF-8 or UTF-16.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};

use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

use crate::{Error, Result};

/// Longest accepted line. Lines of these files have at most some 50 characters, except titles.
const LINE_BYTES_MAX: usize = 4096;

/// Returns the name of a file, for messages.
pub(super) fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Iterator over the non-empty lines of a file.
pub(super) struct Lines {
    path: PathBuf,
    file: BufReader<DecodeReaderBytes<File, Vec<u8>>>,
    /// Whether the last line ended with a carriage return, which a line feed may follow.
    after_return: bool,
    number: usize,
    bytes: Vec<u8>,
}

#[derive(Debug, Clone)]
pub(super) struct Line {
    /// From 1.
    pub(super) number: usize,
    /// Without its end, and without blanks around it. Tabs stay, since they may separate empty cells. Other control
    /// characters are replaced, so that no message or manifest has them.
    pub(super) text: String,
    /// Whether it has a line end; the last line of a killed script may have none.
    pub(super) is_ended: bool,
}

impl Lines {
    pub(super) fn open(path: &Path) -> Result<Self> {
        let open = || {
            let mut file = File::open(path)?;
            let encoding = encoding(&mut file)?;
            Ok(DecodeReaderBytesBuilder::new().encoding(encoding).bom_sniffing(true).build(file))
        };
        let file = open().map_err(cannot_read(path))?;
        Ok(Self {
            path: path.to_owned(),
            file: BufReader::with_capacity(1 << 16, file),
            after_return: false,
            number: 0,
            bytes: Vec::new(),
        })
    }

    /// Returns the next non-empty line.
    pub(super) fn next(&mut self) -> Result<Option<Line>> {
        while let Some(is_ended) = self.fill()? {
            self.number += 1;
            let text = String::from_utf8_lossy(&self.bytes);
            let text =
                text.trim_start_matches(['\u{feff}', ' ']).trim_end_matches(|c: char| c.is_whitespace() && c != '\t');
            if !text.trim().is_empty() {
                return Ok(Some(Line { number: self.number, text: terminal_text::printable_lines(text), is_ended }));
            }
        }
        Ok(None)
    }

    pub(super) fn error(&self, problem: String) -> Error {
        Error::import(&self.path, problem)
    }

    /// Reads a line into `bytes`, and returns whether it has a line end; `None` at the end of the file.
    fn fill(&mut self) -> Result<Option<bool>> {
        self.bytes.clear();
        loop {
            let buffer = self.file.fill_buf().map_err(cannot_read(&self.path))?;
            if buffer.is_empty() {
                return Ok((!self.bytes.is_empty()).then_some(false));
            }
            if std::mem::take(&mut self.after_return) && buffer[0] == b'\n' {
                self.file.consume(1);
                continue;
            }
            let end = buffer.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            self.bytes.extend_from_slice(&buffer[..end.unwrap_or(buffer.len())]);
            if self.bytes.len() > LINE_BYTES_MAX {
                let problem = format!("line {} is longer than the limit of {LINE_BYTES_MAX} bytes", self.number + 1);
                return Err(self.error(problem));
            }
            self.after_return = end.is_some_and(|end| buffer[end] == b'\r');
            let read = end.map_or(buffer.len(), |end| end + 1);
            self.file.consume(read);
            if end.is_some() {
                return Ok(Some(true));
            }
        }
    }
}

pub(super) fn cannot_read(path: &Path) -> impl Fn(io::Error) -> Error {
    move |error| Error::import(path, format!("cannot be read: {error}"))
}

/// Detects UTF-16 without a byte-order mark, in which every second byte of ASCII text is 0. A mark is detected by the
/// decoder.
fn encoding(file: &mut File) -> io::Result<Option<&'static encoding_rs::Encoding>> {
    let mut start = Vec::new();
    file.take(4).read_to_end(&mut start)?;
    file.rewind()?;
    Ok(match start[..] {
        [b'P', b'K', 3, 4] => {
            return Err(io::Error::other(
                "it is a zip archive or a spreadsheet\nhint: unpack it, or save it as CSV, and import the result",
            ));
        }
        [0x1f, 0x8b, ..]
        | [0x28, 0xb5, 0x2f, 0xfd]
        | [0xfd, b'7', b'z', b'X']
        | [b'7', b'z', 0xbc, 0xaf]
        | [b'B', b'Z', b'h', _] => {
            return Err(io::Error::other("it is compressed\nhint: unpack it, and import the result"));
        }
        [first, 0, second, 0] if first != 0 && second != 0 => Some(encoding_rs::UTF_16LE),
        [0, first, 0, second] if first != 0 && second != 0 => Some(encoding_rs::UTF_16BE),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_the_same_however_they_are_saved() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("latency.log");
        let lines_of = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            let mut lines = Lines::open(&path).unwrap();
            let mut found = Vec::new();
            while let Some(line) = lines.next().unwrap() {
                found.push((line.number, line.text, line.is_ended));
            }
            found
        };
        let expected = [(1, "a,1".to_owned(), true), (3, "b,2".to_owned(), true), (4, "c".to_owned(), false)];
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a,1", "", " b,2 ", "c"].join(end);
            assert_eq!(lines_of(text.as_bytes()), expected, "{end:?}");
            assert_eq!(lines_of(format!("\u{feff}{text}").as_bytes()), expected, "{end:?} with a mark");
            for mark in ["", "\u{feff}"] {
                let units: Vec<u16> = format!("{mark}{text}").encode_utf16().collect();
                let little: Vec<u8> = units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
                let big: Vec<u8> = units.iter().flat_map(|unit| unit.to_be_bytes()).collect();
                assert_eq!([lines_of(&little), lines_of(&big)], [&expected, &expected], "{end:?} in UTF-16");
            }
        }
        std::fs::write(&path, "7".repeat(100_000)).unwrap();
        assert!(Lines::open(&path).unwrap().next().unwrap_err().to_string().contains("line 1 is longer"));
    }
}
