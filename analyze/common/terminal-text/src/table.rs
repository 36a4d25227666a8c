//! A table with the sentences around it, independent of how it is written.

use std::fmt;
use std::ops::Range;

use crate::Width;

/// Decides which columns a narrow terminal loses first. Among equal ones, the last goes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Importance {
    /// Background, such as an interval.
    Low,
    /// Most columns.
    #[default]
    Normal,
    /// The others mislead without it, as they do without failures.
    High,
}

/// A column of a [`TextTable`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextColumn {
    /// May be empty.
    pub heading: String,
    /// The heading that it shares with its neighbours; may be empty.
    pub above: String,
    /// Whether it is aligned to the right, as numbers are.
    pub is_right: bool,
    /// Whether it wraps in a file too. Only the last column can.
    pub is_prose: bool,
    /// See [`Importance`].
    pub importance: Importance,
}

impl TextColumn {
    /// Returns both headings in one line.
    pub fn name(&self) -> String {
        format!("{} {}", self.above, self.heading).trim().to_owned()
    }
}

/// A row of a [`TextTable`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextRow {
    /// The paragraphs above the neighbouring rows that share it.
    pub group: Option<String>,
    /// One for each column, or a single one that spans all columns.
    pub cells: Vec<String>,
}

/// A table as text. Without columns, it is only its sentences.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextTable {
    /// The first one names the rows, and is never left out.
    pub columns: Vec<TextColumn>,
    /// Rows with the same group are neighbours.
    pub rows: Vec<TextRow>,
    /// Number of further rows that were not formatted.
    pub omitted_rows: usize,
    /// Width of the first column, above which a cell is printed on a separate line.
    pub name_chars_max: Option<usize>,
    /// See [`Self::lead`].
    pub leads: Vec<String>,
    /// See [`Self::legend`].
    pub legends: Vec<String>,
    /// See [`Self::note`].
    pub notes: Vec<String>,
    /// See [`Self::hint`].
    pub hints: Vec<String>,
    /// Whether it is an answer that must stay last, so that warnings go above it.
    pub is_conclusion: bool,
    /// Tables with other columns that are printed below it.
    pub appendices: Vec<Self>,
}

impl TextTable {
    /// Creates a table whose first row has the headings. `right` has the indices of the columns with numbers.
    pub fn from_cells(rows: &[impl AsRef<[String]>], right: &[usize]) -> Self {
        let Some((headings, rows)) = rows.split_first() else { return Self::default() };
        let columns = headings.as_ref().iter().enumerate().map(|(index, heading)| TextColumn {
            heading: heading.clone(),
            is_right: right.contains(&index),
            ..TextColumn::default()
        });
        let rows = rows.iter().map(|cells| TextRow { group: None, cells: cells.as_ref().to_vec() });
        Self { columns: columns.collect(), rows: rows.collect(), ..Self::default() }
    }

    /// Creates a text without a table.
    pub fn from_sentences(leads: Vec<String>) -> Self {
        Self { leads, ..Self::default() }
    }

    /// Sets the importance of the columns that have one of these as their own or their shared heading.
    pub fn with_importance(mut self, importance: Importance, headings: &[&str]) -> Self {
        for column in &mut self.columns {
            if headings.contains(&column.heading.as_str()) || headings.contains(&column.above.as_str()) {
                column.importance = importance;
            }
        }
        self
    }

    /// Adds a paragraph above the table.
    pub fn lead(&mut self, lead: &str) {
        self.leads.push(lead.to_owned());
    }

    /// Explains the printed headings or marks. Data frames have others, so it does not accompany them.
    pub fn legend(&mut self, legend: &str) {
        self.legends.push(legend.to_owned());
    }

    /// Adds a sentence below the table that is also true for the data frame.
    pub fn note(&mut self, note: &str) {
        self.notes.push(note.to_owned());
    }

    /// Adds a line about the command line below the table, which pages omit.
    pub fn hint(&mut self, hint: &str) {
        self.hints.push(hint.to_owned());
    }

    /// Adds warnings where they do not scroll away: below the last table, or above a conclusion.
    pub fn add_warnings(&mut self, warnings: Vec<String>) {
        match self.appendices.last_mut() {
            _ if self.is_conclusion => self.leads.extend(warnings),
            Some(last) => last.add_warnings(warnings),
            None => self.notes.extend(warnings),
        }
    }

    /// Returns the table that is printed last, for the sentences that end the whole text.
    pub fn last_mut(&mut self) -> &mut Self {
        match self.appendices.len().checked_sub(1) {
            Some(last) => self.appendices[last].last_mut(),
            None => self,
        }
    }

    /// Whether it is a conclusion, or ends with one.
    pub fn has_conclusion(&self) -> bool {
        self.is_conclusion || self.appendices.last().is_some_and(Self::has_conclusion)
    }

    /// Appends the rows of a table with the same columns.
    pub fn followed_by(mut self, other: Self) -> Self {
        self.rows.extend(other.rows);
        self
    }

    /// Returns the table without groups and notes, for several tables of one kind that share them.
    pub fn bare(mut self) -> Self {
        self.rows.iter_mut().for_each(|row| row.group = None);
        Self { leads: Vec::new(), legends: Vec::new(), notes: Vec::new(), hints: Vec::new(), ..self }
    }

    /// Returns the first rows of the table without hints about the command line, for use in pages.
    pub fn excerpt(mut self, rows_max: usize) -> Self {
        self.clear_hints();
        let count = self.rows.len() + self.omitted_rows;
        if count > rows_max {
            self.rows.truncate(rows_max);
            self.legends.insert(0, format!("showing the first {rows_max} of {count} rows"));
        }
        self
    }

    fn clear_hints(&mut self) {
        self.hints.clear();
        self.appendices.iter_mut().for_each(Self::clear_hints);
    }

    /// Returns this table and all below it, in reading order.
    pub fn parts(&self) -> Vec<&Self> {
        [self].into_iter().chain(self.appendices.iter().flat_map(Self::parts)).collect()
    }

    /// Returns the notes of this table and of all below it.
    pub fn all_notes(&self) -> impl Iterator<Item = &String> {
        self.parts().into_iter().flat_map(|part| &part.notes)
    }

    /// Returns the rows of each group.
    pub fn groups(&self) -> impl Iterator<Item = &[TextRow]> {
        self.rows.chunk_by(|a, b| a.group == b.group)
    }

    /// Whether any column has a heading.
    pub fn has_headings(&self) -> bool {
        self.columns.iter().any(|column| !column.heading.is_empty())
    }

    /// Returns the shared headings with the columns that they span.
    pub fn spans(&self) -> Vec<(Range<usize>, &str)> {
        spans(self.columns.iter())
    }
}

pub(crate) fn spans<'a>(columns: impl Iterator<Item = &'a TextColumn>) -> Vec<(Range<usize>, &'a str)> {
    let mut spans: Vec<(Range<usize>, &str)> = Vec::new();
    for (index, column) in columns.enumerate() {
        match spans.last_mut() {
            Some((range, above)) if *above == column.above => range.end = index + 1,
            _ => spans.push((index..index + 1, &column.above)),
        }
    }
    spans
}

/// Writes it as for a file.
impl fmt::Display for TextTable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.render(Width::FILE))
    }
}
