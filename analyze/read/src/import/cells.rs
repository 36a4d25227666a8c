//! Splits the lines of a log into cells.

use std::io::{Cursor, SeekFrom};
use std::path::Path;

use csv::{Position, Reader, ReaderBuilder, StringRecord};

use super::lines::{Line, Lines};
use crate::Result;

pub(super) const DELIMITERS: [char; 5] = [';', '\t', '|', ',', ' '];
/// Limit on the lines of a quoted cell, so that a stray quote cannot swallow a log.
const CELL_LINES_MAX: usize = 20;

/// A CSV parser for one line at a time, because a log may have titles, and its delimiter is found by trial.
pub(super) struct Splitter {
    pub(super) delimiter: char,
    /// Reused, because building it takes longer than parsing a line.
    reader: Reader<Cursor<String>>,
    record: StringRecord,
    /// Number of cells in the line that was split last, including empty ones at its end.
    pub(super) width: usize,
}

impl Splitter {
    pub(super) fn new(delimiter: char) -> Self {
        let mut builder = ReaderBuilder::new();
        builder.delimiter(delimiter as u8).has_headers(false).flexible(true);
        let mut reader = builder.from_reader(Cursor::default());
        // Otherwise the first seek would read a header.
        reader.set_headers(StringRecord::new());
        Self { delimiter, reader, record: StringRecord::new(), width: 0 }
    }

    /// Returns the cells without quotes and blanks around them; `None` if the last one lacks its closing quote.
    pub(super) fn split(&mut self, line: &str) -> Option<Vec<String>> {
        // Tables in Markdown have a border.
        let has_border = self.delimiter == '|' && line.ends_with('|');
        let line = line.strip_prefix('|').filter(|_| has_border).unwrap_or(line);
        let mut cells: Vec<String> = if line.contains('"') {
            *self.reader.get_mut().get_mut() = format!("{line}\n");
            self.reader.seek_raw(SeekFrom::Start(0), Position::new()).ok()?;
            self.reader.read_record(&mut self.record).ok()?;
            if self.record.as_slice().ends_with('\n') {
                return None;
            }
            // After a blank, quotes are ordinary characters in CSV.
            self.record.iter().map(|cell| cell.trim().trim_matches('"').to_owned()).collect()
        } else {
            line.split(self.delimiter).map(|cell| cell.trim().to_owned()).collect()
        };
        if self.delimiter == ' ' {
            cells.retain(|cell| !cell.is_empty());
        }
        self.width = cells.len();
        // Spreadsheets fill every row up to the longest one, so absent and empty cells are the same.
        while cells.pop_if(|cell| cell.is_empty()).is_some() {}
        Some(cells)
    }
}

pub(super) struct Row {
    pub(super) line: Line,
    pub(super) cells: Vec<String>,
    /// Includes empty cells at the end.
    pub(super) width: usize,
}

/// The rows of a file after a given line, without separators.
pub(super) struct Rows {
    lines: Lines,
    splitter: Splitter,
    after_line: usize,
}

impl Rows {
    pub(super) fn open(path: &Path, delimiter: char, after_line: usize) -> Result<Self> {
        Ok(Self { lines: Lines::open(path)?, splitter: Splitter::new(delimiter), after_line })
    }

    /// Opens a file whose delimiter occurs in its first line.
    pub(super) fn open_simple(path: &Path) -> Result<Self> {
        let first = Lines::open(path)?.next()?;
        let delimiter = first.and_then(|line| line.text.chars().find(|c| ",;\t".contains(*c)));
        Self::open(path, delimiter.unwrap_or(','), 0)
    }

    pub(super) fn next(&mut self) -> Result<Option<Row>> {
        while let Some(line) = self.lines.next()? {
            if line.number > self.after_line && !is_separator(&line.text) {
                return self.complete(line).map(Some);
            }
        }
        Ok(None)
    }

    /// Appends lines until the last cell has its closing quote.
    fn complete(&mut self, mut line: Line) -> Result<Row> {
        for joined in 0..CELL_LINES_MAX {
            if let Some(cells) = self.splitter.split(&line.text) {
                return Ok(Row { line, cells, width: self.splitter.width });
            }
            match self.lines.next()? {
                Some(next) => line = Line { text: format!("{} {}", line.text, next.text), number: line.number, ..next },
                None if joined == 0 => return Ok(Row { line, cells: Vec::new(), width: 0 }),
                None => break,
            }
        }
        Err(self.lines.error(format!("line {} has a quote that is not closed\nhint: fix the line", line.number)))
    }
}

/// Whether a line is a rule between rows, or metadata of Excel.
pub(super) fn is_separator(line: &str) -> bool {
    line.chars().all(|c| "-=+|:_;, \t\"`".contains(c)) && line.matches('"').count().is_multiple_of(2)
        || line.starts_with("sep=")
}
