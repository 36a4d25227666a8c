//! Finds the delimiter and the header of a latency log. People edit such files with other programs, and add titles.

use std::path::Path;

use super::cells::{DELIMITERS, Rows, Splitter, is_separator};
use super::columns::{ColumnMeaning, Header, is_number, propose};
use super::lines::{Line, Lines};
use super::questions::{Answer, Question};
use crate::Result;

/// Limit on the lines above the header.
const TITLE_LINES_MAX: usize = 20;
pub(super) const COLUMNS_HINT: &str =
    "hint: say what the columns hold, as in --column 1=end_ms --column 2=latency_ms --column 3=status";

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) delimiter: char,
    pub(super) header: Header,
    /// Number of cells in the header or else the first row, including empty ones at its end.
    pub(super) width: usize,
    /// Number of the last line before the requests.
    above: usize,
}

impl Layout {
    /// Returns `None` for a file without lines.
    pub(super) fn detect(
        path: &Path,
        meanings: &[ColumnMeaning],
        notes: &mut Vec<String>,
    ) -> Result<Option<Self>, Question> {
        let mut lines = Lines::open(path)?;
        let mut head = Vec::new();
        while head.len() < TITLE_LINES_MAX
            && let Some(line) = lines.next()?
        {
            head.extend(Some(line).filter(|line| !is_separator(&line.text)));
        }
        if head.is_empty() {
            return Ok(None);
        }
        Self::from_head(&head, meanings, notes).map(Some).map_err(|line| {
            let problem = format!("line {} is not a recognized header: {:?}", line.number, shortened(&line.text));
            let proposal = head.last().and_then(|row| propose_meanings(line, row)).unwrap_or_default();
            Question::new(format!("{problem}\n{COLUMNS_HINT}"), proposal)
        })
    }

    /// The error is the line that should have been a header.
    fn from_head<'a>(head: &'a [Line], meanings: &[ColumnMeaning], notes: &mut Vec<String>) -> Result<Self, &'a Line> {
        let mut candidates = Vec::new();
        for mut splitter in DELIMITERS.map(Splitter::new) {
            for (position, line) in head.iter().enumerate() {
                let cells = splitter.split(&line.text).unwrap_or_default();
                let Some(header) = Header::new(&cells, meanings) else { continue };
                // Words between blanks are a title, unless they also name a time.
                if splitter.delimiter != ' ' || header.cells.is_empty() || header.times().next().is_some() {
                    let layout =
                        Self { delimiter: splitter.delimiter, header, width: splitter.width(), above: line.number };
                    candidates.push((position, cells.len(), layout));
                }
            }
        }
        // A single column comes last, because `Latency` may be a title.
        let best = candidates.into_iter().min_by_key(|(position, cells, _)| (*cells == 1, *position));
        let (position, cells, mut layout) = best.ok_or(&head[0])?;
        let mut titles = &head[..position];
        if !layout.has_header() {
            // Lines that begin like requests are invalid rows, which must not be skipped as titles.
            let mut splitter = Splitter::new(layout.delimiter);
            let rows: Vec<_> = titles.iter().map(|line| splitter.split(&line.text).unwrap_or_default()).collect();
            let count = rows.iter().take_while(|cells| !cells.first().is_some_and(|cell| is_number(cell))).count();
            titles = &titles[..count];
            if let Some(last) = titles.last()
                && [layout.count(), cells].contains(&rows[count - 1].len())
            {
                return Err(last);
            }
            layout.above = titles.last().map_or(0, |line| line.number);
        }
        for line in titles {
            notes.push(format!("skipped line {}, which is not an operation: {:?}", line.number, shortened(&line.text)));
        }
        Ok(layout)
    }

    pub(super) fn rows(&self, path: &Path) -> Result<Rows> {
        Rows::open(path, self.delimiter, self.above)
    }

    pub(super) fn has_header(&self) -> bool {
        !self.header.cells.is_empty()
    }

    /// Returns the number of columns.
    pub(super) fn count(&self) -> usize {
        self.header.columns.len()
    }
}

/// Proposes meanings for the columns, split at the delimiter that gives the most numbers.
fn propose_meanings(first: &Line, row: &Line) -> Option<Vec<Answer>> {
    let splits = DELIMITERS
        .map(|delimiter| [first, row].map(|line| Splitter::new(delimiter).split(&line.text).unwrap_or_default()));
    let fitting = splits.into_iter().filter(|[names, cells]| names.len() >= cells.len());
    let [names, cells] = fitting.max_by_key(|[_, cells]| cells.iter().filter(|cell| is_number(cell)).count())?;
    let is_header = !names.iter().any(|name| is_number(name));
    Some(propose(if is_header { &names } else { &[] }, &cells))
}

pub(super) fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
