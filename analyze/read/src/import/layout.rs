//! Finds the delimiter and the header of a latency log. People edit such files with other programs, and add titles.

use std::cmp::Reverse;
use std::path::Path;

use super::cells::{DELIMITERS, Row, Rows, is_separator};
use super::header::{self, Column, ColumnMeaning, Role};
use super::json;
use super::lines::{Line, Lines};
use super::number::is_number;
use crate::Result;

/// Limit on the lines above the header.
const TITLE_LINES_MAX: usize = 20;

#[derive(Debug, Clone)]
pub(super) struct Layout {
    /// `None` for JSON lines.
    pub(super) delimiter: Option<char>,
    /// Empty if the file has no header.
    pub(super) names: Vec<String>,
    /// The header, or else the first row.
    pub(super) first: Line,
    /// Number of cells in that line, including empty ones at its end.
    pub(super) width: usize,
}

impl Layout {
    /// Returns `None` for a file without lines.
    pub(super) fn detect(path: &Path, meanings: &[ColumnMeaning], notes: &mut Vec<String>) -> Result<Option<Self>> {
        let keys = json::find_keys(path)?;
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
        if let Some(names) = keys {
            return Ok(Some(Self { delimiter: None, width: names.len(), names, first: head.remove(0) }));
        }
        let (titles, layout) = Self::find_header(&head, meanings).unwrap_or_else(|| Self::find_rows(&head));
        for line in &head[..titles] {
            notes.push(format!("skipped line {}, which is not an operation: {:?}", line.number, shortened(&line.text)));
        }
        Ok(Some(layout))
    }

    /// Finds a header of several columns that names a latency, and returns the number of lines above it too.
    fn find_header(head: &[Line], meanings: &[ColumnMeaning]) -> Option<(usize, Self)> {
        for (position, line) in head.iter().enumerate() {
            for delimiter in DELIMITERS {
                let Row { cells: names, width, .. } = Row::split(&line.text, delimiter);
                if names.len() > 1 && names.iter().all(|name| is_number(name)) {
                    return None;
                }
                let mut columns = header::parse(&names);
                header::apply(&mut columns, meanings);
                // Words between blanks are a title, unless they also name a time.
                let is_title = delimiter == ' ' && !columns.iter().any(Column::is_time);
                let has_latency = columns.iter().any(|column| column.role == Role::Latency);
                if has_latency && names.len() > 1 && !is_title && !names.iter().any(|name| is_number(name)) {
                    return Some((position, Self { delimiter: Some(delimiter), names, width, first: line.clone() }));
                }
            }
        }
        None
    }

    /// Splits at the delimiter that gives the most numbers. A line of words directly above the rows is their header.
    fn find_rows(head: &[Line]) -> (usize, Self) {
        let tables = DELIMITERS.map(|delimiter| {
            let rows: Vec<_> = head.iter().map(|line| Row::split(&line.text, delimiter).cells).collect();
            (delimiter, rows)
        });
        let best = tables.into_iter().min_by_key(|(delimiter, rows)| {
            // Titles may have numbers too, and blanks occur within dates.
            let numbers: usize = rows[rows.len() / 2..].iter().map(|cells| count_numbers(cells)).sum();
            (Reverse(numbers), *delimiter == ' ', rows.concat().len())
        });
        let (delimiter, rows) = best.expect("there are delimiters");
        let mut counts: Vec<usize> = rows.iter().map(|cells| count_numbers(cells)).filter(|count| *count > 0).collect();
        counts.sort_unstable();
        let usual = counts.get(counts.len() / 2).copied().unwrap_or(1);
        // Lines that begin like requests are invalid rows, which must not be skipped as titles.
        let first = rows.iter().position(|cells| {
            count_numbers(cells) >= usual.min(2) || (cells.len() >= usual && count_numbers(&cells[..1]) == 1)
        });
        let above = &rows[..first.unwrap_or(1)];
        let names = above.last().filter(|names| count_numbers(names) == 0 && names.len() >= usual.min(2)).cloned();
        let titles = above.len() - usize::from(names.is_some());
        let first = head[titles.min(head.len() - 1)].clone();
        let width = Row::split(&first.text, delimiter).width;
        (titles, Self { delimiter: Some(delimiter), names: names.unwrap_or_default(), width, first })
    }

    pub(super) fn rows(&self, path: &Path) -> Result<Rows> {
        match self.delimiter {
            Some(delimiter) => Rows::open(path, delimiter, self.first.number - usize::from(!self.has_header())),
            None => Ok(Rows::Json { lines: Box::new(Lines::open(path)?), keys: self.names.clone() }),
        }
    }

    pub(super) fn has_header(&self) -> bool {
        !self.names.is_empty()
    }
}

fn count_numbers(cells: &[String]) -> usize {
    cells.iter().filter(|cell| is_number(cell)).count()
}

pub(super) fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
