//! Reads the non-empty lines of the files that are imported.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use text_file::{Content, End};

use crate::{Error, Result};

/// Longest accepted line. Some tools log the body of each response.
const LINE_BYTES_MAX: usize = 1 << 20;
/// Limit on the size of a log: that of 50 million operations. Two tables of a run take as much memory as its log.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// Returns the name of a file, for messages.
pub(super) fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Iterator over the non-empty lines of a file.
pub(super) struct Lines {
    path: PathBuf,
    lines: text_file::Lines<Content<'static>>,
    number: usize,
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
        Ok(Self { path: path.to_owned(), lines: text_file::Lines::new(open(path)?, LINE_BYTES_MAX), number: 0 })
    }

    /// Returns the next non-empty line.
    pub(super) fn next(&mut self) -> Result<Option<Line>> {
        while let Some((text, end)) = self.lines.next_line().map_err(cannot_read(&self.path))? {
            self.number += 1;
            if end == End::Limit {
                let problem = format!("line {} is longer than the limit of {LINE_BYTES_MAX} bytes", self.number);
                return Err(self.error(problem));
            }
            let text =
                text.trim_start_matches(['\u{feff}', ' ']).trim_end_matches(|c: char| c.is_whitespace() && c != '\t');
            if !text.trim().is_empty() {
                let text = terminal_text::printable_lines(text);
                return Ok(Some(Line { number: self.number, text, is_ended: end == End::Break }));
            }
        }
        Ok(None)
    }

    pub(super) fn error(&self, problem: String) -> Error {
        Error::import(&self.path, problem)
    }
}

pub(super) fn cannot_read(path: &Path) -> impl Fn(io::Error) -> Error {
    move |error| Error::import(path, format!("cannot be read: {error}"))
}

/// Refuses a file that is too large, as it is or when it is decompressed.
pub(super) fn check_size(path: &Path) -> Result<()> {
    let mut bytes = path.metadata().map_err(cannot_read(path))?.len();
    let content = open(path)?;
    if bytes <= FILE_BYTES_MAX && content.layers > 0 {
        bytes = io::copy(&mut content.take(FILE_BYTES_MAX + 1), &mut io::sink()).map_err(cannot_read(path))?;
    }
    if bytes > FILE_BYTES_MAX {
        let problem = "the file exceeds the size limit of 1 GiB\nhint: split it into smaller files";
        return Err(Error::import(path, problem.to_owned()));
    }
    Ok(())
}

pub(super) fn open(path: &Path) -> Result<Content<'static>> {
    let file = File::open(path).map_err(cannot_read(path))?;
    let content = Content::open(file, 0).map_err(|error| Error::import(path, error.to_string()))?;
    if content.archive().is_some() {
        let problem = "is an archive or a spreadsheet\nhint: unpack it, or save it as CSV, and import the result";
        return Err(Error::import(path, problem.to_owned()));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_lines_are_counted_and_long_ones_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a,1\r\n\r\n b,2 \rc").unwrap();
        let mut lines = Lines::open(file.path()).unwrap();
        for expected in [(1, "a,1", true), (3, "b,2", true), (4, "c", false)] {
            let line = lines.next().unwrap().unwrap();
            assert_eq!((line.number, line.text.as_str(), line.is_ended), expected);
        }
        std::fs::write(&file, "7".repeat(LINE_BYTES_MAX + 1)).unwrap();
        assert!(Lines::open(file.path()).unwrap().next().unwrap_err().to_string().contains("line 1 is longer"));
    }
}
