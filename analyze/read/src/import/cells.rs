//! Reads the rows of a log, and their cells.

use std::io::{self, Cursor, Read};
use std::path::Path;

use csv::{Reader, ReaderBuilder, StringRecord};

use super::json;
use super::lines::{Line, Lines};
use crate::{Error, Result};

pub(super) const DELIMITERS: [char; 5] = [';', '\t', '|', ',', ' '];

#[derive(Debug, Default)]
pub(super) struct Row {
    /// The number of its first line, from 1.
    pub(super) number: usize,
    /// Whether it has a line end; the last line of a killed script may have none.
    pub(super) is_ended: bool,
    /// Without quotes and blanks around them, and without the empty ones at the end.
    pub(super) cells: Vec<String>,
    /// Includes empty cells at the end.
    pub(super) width: usize,
    /// Why it has no cells. The text follows `line N`.
    pub(super) defect: Option<&'static str>,
}

impl Row {
    pub(super) fn new(mut cells: Vec<String>) -> Self {
        let width = cells.len();
        // Spreadsheets fill every row up to the longest one, so absent and empty cells are the same.
        while cells.pop_if(|cell| cell.is_empty()).is_some() {}
        Self { cells, width, ..Self::default() }
    }

    /// Splits a single line.
    pub(super) fn split(line: &str, delimiter: char) -> Self {
        let record = csv_reader(line.as_bytes(), delimiter).into_records().flatten().next();
        Self::from_record(&record.unwrap_or_default(), delimiter)
    }

    fn from_record(record: &StringRecord, delimiter: char) -> Self {
        // After a blank, quotes are ordinary characters in CSV.
        let mut cells: Vec<String> = record.iter().map(|cell| cell.trim().trim_matches('"').to_owned()).collect();
        if delimiter == ' ' {
            cells.retain(|cell| !cell.is_empty());
        }
        // Tables in Markdown have a border.
        if delimiter == '|' && matches!(&cells[..], [first, .., last] if first.is_empty() && last.is_empty()) {
            cells.remove(0);
        }
        Self::new(cells)
    }
}

fn csv_reader<R: Read>(text: R, delimiter: char) -> Reader<R> {
    ReaderBuilder::new().delimiter(delimiter as u8).has_headers(false).flexible(true).from_reader(text)
}

/// The rows of a file after a given line, without separators.
pub(super) enum Rows {
    Delimited { reader: Box<Reader<LineFeed>>, delimiter: char },
    Json { lines: Box<Lines>, keys: Vec<String> },
}

impl Rows {
    pub(super) fn open(path: &Path, delimiter: char, after_line: usize) -> Result<Self> {
        let feed = LineFeed::new(Lines::open(path)?, after_line);
        Ok(Self::Delimited { reader: Box::new(csv_reader(feed, delimiter)), delimiter })
    }

    /// Opens a file whose delimiter occurs in its first line.
    pub(super) fn open_simple(path: &Path) -> Result<Self> {
        let first = Lines::open(path)?.next()?;
        let delimiter = first.and_then(|line| line.text.chars().find(|c| ",;\t".contains(*c)));
        Self::open(path, delimiter.unwrap_or(','), 0)
    }

    pub(super) fn next(&mut self) -> Result<Option<Row>> {
        match self {
            Self::Delimited { reader, delimiter } => read_record(reader, *delimiter),
            Self::Json { lines, keys } => Ok(lines.next()?.map(|line| json::parse_row(&line, keys))),
        }
    }
}

fn read_record(reader: &mut Reader<LineFeed>, delimiter: char) -> Result<Option<Row>> {
    let mut record = StringRecord::new();
    reader.get_mut().first_number = None;
    let outcome = reader.read_record(&mut record);
    let feed = reader.get_mut();
    if let Some(error) = feed.error.take() {
        return Err(error);
    }
    outcome.map_err(|error| feed.lines.error(format!("cannot be read: {error}")))?;
    let Some(number) = feed.first_number else { return Ok(None) };
    let row = if !feed.is_exhausted {
        Row::from_record(&record, delimiter)
    } else if feed.last_number == number {
        Row { defect: Some(UNCLOSED_QUOTE), ..Row::default() }
    } else {
        return Err(feed.lines.error(format!("line {number} {UNCLOSED_QUOTE}\nhint: fix the line")));
    };
    Ok(Some(Row { number, is_ended: feed.is_ended, ..row }))
}

pub(super) const UNCLOSED_QUOTE: &str = "has a quote that is not closed";

/// Hands the CSV reader one line at a time, so that the lines of each record are known.
pub(super) struct LineFeed {
    lines: Lines,
    after_line: usize,
    pending: Cursor<String>,
    /// The first and the last line of the current record.
    first_number: Option<usize>,
    last_number: usize,
    is_ended: bool,
    /// Each line gets a line end, so a record reaches the end of the file only within a quoted cell.
    is_exhausted: bool,
    error: Option<Error>,
}

impl LineFeed {
    fn new(lines: Lines, after_line: usize) -> Self {
        Self {
            lines,
            after_line,
            pending: Cursor::default(),
            first_number: None,
            last_number: 0,
            is_ended: true,
            is_exhausted: false,
            error: None,
        }
    }

    fn next_line(&mut self) -> Result<Option<Line>> {
        while let Some(line) = self.lines.next()? {
            let continues_record = self.first_number.is_some();
            if line.number > self.after_line && (continues_record || !is_separator(&line.text)) {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }
}

impl Read for LineFeed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.pending.position() == self.pending.get_ref().len() as u64 {
            match self.next_line() {
                Ok(Some(line)) => {
                    self.first_number.get_or_insert(line.number);
                    self.last_number = line.number;
                    self.is_ended = line.is_ended;
                    self.pending = Cursor::new(line.text + "\n");
                }
                Ok(None) => self.is_exhausted = true,
                Err(error) => self.error = Some(error),
            }
        }
        self.pending.read(buffer)
    }
}

/// Whether a line is a rule between rows, or metadata of Excel.
pub(super) fn is_separator(line: &str) -> bool {
    line.chars().all(|c| "-=+|:_;, \t\"`".contains(c)) && line.matches('"').count().is_multiple_of(2)
        || line.starts_with("sep=")
}
