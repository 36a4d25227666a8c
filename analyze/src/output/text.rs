//! Formats tables as aligned text, with numbers rounded to a readable precision.

use std::fmt;
use std::ops::Range;

use polars::prelude::*;

use crate::numbers::{number, number_or_bound};

/// A column of a frame to show, and its heading.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    name: String,
    heading: String,
    above: String,
}

impl Column {
    /// Shows the frame's column `name` under `heading`.
    pub fn new(name: &str, heading: &str) -> Self {
        Self { name: name.to_owned(), heading: heading.to_owned(), above: String::new() }
    }

    /// Adds a heading above this column, which neighbours with the same one share.
    pub fn under(self, above: &str) -> Self {
        Self { above: above.to_owned(), ..self }
    }

    /// Returns the columns of a frame that stand before the column `end`, for [`TextTable::by_run`].
    pub fn keys(frame: &DataFrame, end: &str) -> Vec<Self> {
        let has_runs = frame.column("run").is_ok();
        let names = frame.get_column_names().into_iter().take_while(|name| *name != end);
        names
            .filter(|name| !(has_runs && ["run", "label"].contains(&name.as_str())))
            .map(|name| Self::new(name, name))
            .collect()
    }

    /// Returns every column of a frame under its own name, except the grouping column and the label, which is part of
    /// the run's name.
    pub fn all(frame: &DataFrame, group: &str) -> Vec<Self> {
        let names = frame.columns().iter().map(|column| column.name().as_str());
        names.filter(|name| *name != group && *name != "label").map(|name| Self::new(name, name)).collect()
    }
}

/// A text table that is made from rows of type `R`, column by column.
pub struct RowsAsText<'a, R> {
    rows: &'a [R],
    table: TextTable,
}

impl<R> RowsAsText<'_, R> {
    /// Adds a column of texts.
    pub fn text(mut self, heading: &str, cell: impl Fn(&R) -> String) -> Self {
        self.table.headings.push(heading.to_owned());
        self.table.above.push(String::new());
        self.table.right.push(false);
        self.table.rows.iter_mut().zip(self.rows).for_each(|((_, cells), row)| cells.push(cell(row)));
        self
    }

    /// Adds a column of texts that stand for numbers, aligned to the right.
    pub fn right(mut self, heading: &str, cell: impl Fn(&R) -> String) -> Self {
        self = self.text(heading, cell);
        self.table.right.iter_mut().last().into_iter().for_each(|right| *right = true);
        self
    }

    /// Adds a column of numbers with about four digits.
    pub fn number(self, heading: &str, cell: impl Fn(&R) -> Option<f64>) -> Self {
        self.right(heading, |row| cell(row).map_or(MISSING.to_owned(), number))
    }

    /// Adds a column of numbers, each with whether it is a lower bound.
    pub fn bounded(self, heading: &str, cell: impl Fn(&R) -> Option<(f64, bool)>) -> Self {
        self.right(heading, |row| {
            cell(row).map_or(MISSING.to_owned(), |(value, is_bound)| number_or_bound(value, is_bound))
        })
    }

    /// Adds a column of whole numbers.
    pub fn count(self, heading: &str, cell: impl Fn(&R) -> Option<u64>) -> Self {
        self.right(heading, |row| cell(row).map_or(MISSING.to_owned(), |count| count.to_string()))
    }

    /// Adds a common heading above the last column and its neighbours with the same one.
    pub fn under(mut self, above: &str) -> Self {
        self.table.above.iter_mut().last().into_iter().for_each(|last| *last = above.to_owned());
        self
    }

    /// Returns the table.
    pub fn table(self) -> TextTable {
        self.table
    }
}

/// Shown for a missing value.
pub const MISSING: &str = "-";

/// Returns a text, or what is shown for a missing one.
pub fn or_missing(text: Option<&str>) -> String {
    text.unwrap_or(MISSING).to_owned()
}

/// A table as text. Each group of rows has a line with its name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextTable {
    pub(super) headings: Vec<String>,
    above: Vec<String>,
    pub(super) right: Vec<bool>,
    pub(super) rows: Vec<(Option<String>, Vec<String>)>,
    /// Number of further rows of the frame that were not formatted.
    pub(crate) omitted_rows: usize,
    /// Width of the first column, above which a cell is printed on a separate line.
    pub(crate) name_chars_max: Option<usize>,
    pub(crate) leads: Vec<String>,
    pub(super) legends: Vec<String>,
    pub(crate) notes: Vec<String>,
    hints: Vec<String>,
    /// Tables with other columns that are printed below it.
    pub(crate) appendices: Vec<Self>,
}

impl TextTable {
    /// Creates a table from columns of a frame. Rows with the same value in the column `group` must be neighbours.
    ///
    /// # Errors
    /// [`PolarsError`] when the frame lacks a column.
    pub fn new(frame: &DataFrame, columns: &[Column], group: Option<&str>) -> PolarsResult<Self> {
        let shown: Vec<_> = columns.iter().map(|column| frame.column(&column.name)).collect::<PolarsResult<_>>()?;
        let group = group.map(|name| frame.column(name)).transpose()?;
        let mut rows = Vec::with_capacity(frame.height());
        for row in 0..frame.height() {
            let group = group.map(|column| column.get(row).map(|value| cell(&value))).transpose()?;
            let cells = shown.iter().map(|column| Ok(cell(&column.get(row)?))).collect::<PolarsResult<_>>()?;
            rows.push((group, cells));
        }
        Ok(Self {
            headings: columns.iter().map(|column| column.heading.clone()).collect(),
            above: columns.iter().map(|column| column.above.clone()).collect(),
            right: shown.into_iter().map(is_right_aligned).collect(),
            rows,
            ..Self::default()
        })
    }

    /// Creates a table of every column, with a line for each run if the frame has that column.
    ///
    /// # Errors
    /// [`PolarsError`] never in practice.
    pub fn by_run(frame: &DataFrame) -> PolarsResult<Self> {
        Self::columns_by_run(frame, &Column::keys(frame, ""))
    }

    /// As [`Self::by_run`], with these columns.
    ///
    /// # Errors
    /// [`PolarsError`] when the frame lacks a column.
    pub fn columns_by_run(frame: &DataFrame, columns: &[Column]) -> PolarsResult<Self> {
        Self::new(frame, columns, frame.column("run").is_ok().then_some("run"))
    }

    /// Creates a table of every column of a frame, `first` before the others, whose rows are in these groups.
    ///
    /// # Errors
    /// [`PolarsError`] when the frame lacks the first column.
    pub fn of_all(frame: &DataFrame, first: &str, groups: Vec<String>) -> PolarsResult<Self> {
        let columns = [vec![Column::new(first, first)], Column::all(frame, first)].concat();
        let mut table = Self::new(frame, &columns, None)?;
        table.rows.iter_mut().zip(groups).for_each(|((cell, _), group)| *cell = Some(group));
        Ok(table)
    }

    /// Begins a table of rows, to which columns are added one by one.
    pub fn of_rows<R>(rows: &[R]) -> RowsAsText<'_, R> {
        let table = Self { rows: vec![(None, Vec::new()); rows.len()], ..Self::default() };
        RowsAsText { rows, table }
    }

    /// As [`Self::of_rows`]. Rows with the same group must be neighbours.
    pub fn of_groups<R>(rows: &[R], group: impl Fn(&R) -> String) -> RowsAsText<'_, R> {
        let mut text = Self::of_rows(rows);
        text.table.rows.iter_mut().zip(rows).for_each(|((cell, _), row)| *cell = Some(group(row)));
        text
    }

    /// Adds a sentence above the table; it is wrapped in text.
    pub fn lead(&mut self, lead: &str) {
        self.leads.push(lead.to_owned());
    }

    /// Explains the printed headings or marks. Data frames have others, so it does not accompany them.
    pub fn legend(&mut self, legend: &str) {
        self.legends.push(legend.to_owned());
    }

    /// Adds a sentence below the table that is also true for the data frame; it is wrapped in text.
    pub fn note(&mut self, note: &str) {
        self.notes.push(note.to_owned());
    }

    /// Adds warnings below the last table, where they do not scroll away.
    pub fn add_warnings(&mut self, warnings: Vec<String>) {
        match self.appendices.last_mut() {
            Some(last) => last.add_warnings(warnings),
            None => self.notes.extend(warnings),
        }
    }

    /// Returns the sentences below the table.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Adds a line about the command line below the table, which is shown only in a terminal.
    pub fn hint(&mut self, hint: &str) {
        self.hints.push(hint.to_owned());
    }

    /// Appends the rows of a table with the same columns.
    pub fn followed_by(mut self, other: Self) -> Self {
        self.rows.extend(other.rows);
        self
    }

    /// Returns the table without groups and notes, for several tables of one kind that share them.
    pub fn bare(mut self) -> Self {
        self.rows.iter_mut().for_each(|(group, _)| *group = None);
        Self { leads: Vec::new(), legends: Vec::new(), notes: Vec::new(), hints: Vec::new(), ..self }
    }

    /// Returns the first rows of the table without hints about the command line, for use in pages.
    pub fn excerpt(mut self, rows_max: usize) -> Self {
        self.hints.clear();
        let count = self.rows.len() + self.omitted_rows;
        if count > rows_max {
            self.rows.truncate(rows_max);
            self.legends.insert(0, format!("showing the first {rows_max} of {count} rows"));
        }
        self
    }

    pub(super) fn has_headings(&self) -> bool {
        self.headings.iter().any(|heading| !heading.is_empty())
    }

    fn widths(&self) -> Vec<usize> {
        let width = |text: &String| text.chars().count();
        let mut widths: Vec<usize> = self.headings.iter().map(width).collect();
        for (_, cells) in &self.rows {
            for (widest, cell) in widths.iter_mut().zip(cells) {
                *widest = (*widest).max(width(cell));
            }
        }
        if let Some(chars_max) = self.name_chars_max {
            widths[0] = widths[0].min(chars_max);
        }
        for (columns, above) in self.spans() {
            let missing = width(&above).saturating_sub(span_width(&widths[columns.clone()]));
            widths[columns.start] += missing;
        }
        widths
    }

    /// Returns the common headings with the columns that they span.
    pub(super) fn spans(&self) -> Vec<(Range<usize>, String)> {
        let mut spans: Vec<(Range<usize>, String)> = Vec::new();
        for (at, above) in self.above.iter().enumerate() {
            match spans.last_mut().filter(|(_, last)| last == above) {
                Some((columns, _)) => columns.end = at + 1,
                None => spans.push((at..at + 1, above.clone())),
            }
        }
        spans
    }

    fn write_spans(&self, f: &mut fmt::Formatter<'_>, widths: &[usize]) -> fmt::Result {
        let mut line = String::new();
        for (columns, above) in self.spans() {
            let width = span_width(&widths[columns]);
            line += &format!("{above:^width$}  ");
        }
        if line.trim().is_empty() { Ok(()) } else { writeln!(f, "{}", line.trim_end()) }
    }

    fn write_line(&self, f: &mut fmt::Formatter<'_>, cells: &[String], widths: &[usize]) -> fmt::Result {
        let mut line = String::new();
        for ((cell, &width), &right) in cells.iter().zip(widths).zip(&self.right) {
            line += &if right {
                format!("{cell:>width$}  ")
            } else if cell.chars().count() > width {
                format!("{cell}\n{:width$}  ", "")
            } else {
                format!("{cell:<width$}  ")
            };
        }
        writeln!(f, "{}", line.trim_end())
    }
}

impl fmt::Display for TextTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widths = self.widths();
        write_wrapped(f, &self.leads)?;
        self.write_spans(f, &widths)?;
        let has_headings = self.has_headings();
        if has_headings {
            self.write_line(f, &self.headings, &widths)?;
        }
        let mut group_before = &None;
        for (group, cells) in &self.rows {
            if let Some(name) = group.as_ref().filter(|_| group != group_before) {
                let gap = if has_headings || group_before.is_some() { "\n" } else { "" };
                writeln!(f, "{gap}{name}")?;
            }
            group_before = group;
            self.write_line(f, cells, &widths)?;
        }
        if !(self.legends.is_empty() && self.notes.is_empty() && self.hints.is_empty()) {
            writeln!(f)?;
        }
        write_wrapped(f, &self.legends)?;
        write_wrapped(f, &self.notes)?;
        write_wrapped(f, &self.hints)?;
        self.appendices.iter().try_for_each(|appendix| write!(f, "\n{appendix}"))
    }
}

fn write_wrapped(f: &mut fmt::Formatter<'_>, sentences: &[String]) -> fmt::Result {
    sentences.iter().flat_map(|sentence| wrapped(sentence, LINE_CHARS_MAX)).try_for_each(|line| writeln!(f, "{line}"))
}

/// Wraps a sentence into lines of at most `chars_max` characters, unless a single word is longer. All lines but the
/// first are indented by two more than it.
pub(crate) fn wrapped(sentence: &str, chars_max: usize) -> Vec<String> {
    let words = sentence.trim_start_matches(' ');
    let indent = sentence.len() - words.len();
    let mut words = words.split(' ');
    let mut lines = vec![format!("{:indent$}{}", "", words.next().unwrap_or_default())];
    let indent = indent + 2;
    for word in words {
        let line = lines.last_mut().expect("there is always a line");
        if line.chars().count() + 1 + word.chars().count() > chars_max {
            lines.push(format!("{:indent$}{word}", ""));
        } else {
            line.push(' ');
            line.push_str(word);
        }
    }
    lines
}

/// Joins words to lines that fit; a longer word gets its own line.
pub(crate) fn break_lines<'a>(words: impl Iterator<Item = &'a str>, fits: impl Fn(&str) -> bool) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last().map(|line| format!("{line} {word}")).filter(|line| fits(line)) {
            Some(longer) => *lines.last_mut().expect("it was just read") = longer,
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Width of neighbouring columns with the gaps between them.
fn span_width(widths: &[usize]) -> usize {
    widths.iter().sum::<usize>() + 2 * widths.len().saturating_sub(1)
}

/// Line length that fits most terminals.
const LINE_CHARS_MAX: usize = 118;

/// Whether a column is aligned right: numbers are, and text that stands for a number, as in `>= 5000`.
fn is_right_aligned(column: &polars::prelude::Column) -> bool {
    column.dtype().is_primitive_numeric() || column.name().ends_with("_ms")
}

fn cell(value: &AnyValue<'_>) -> String {
    match value {
        AnyValue::Null => MISSING.to_owned(),
        AnyValue::Boolean(true) => "yes".to_owned(),
        AnyValue::Boolean(false) => "no".to_owned(),
        AnyValue::String(text) => printable(text),
        AnyValue::StringOwned(text) => printable(text),
        AnyValue::Float64(value) => number(*value),
        other => other.to_string(),
    }
}

/// Texts of applications may have escape sequences, which a terminal would obey.
fn printable(text: &str) -> String {
    text.replace(|c: char| c.is_control() && c != '\n', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_and_groups_have_a_line_of_their_own() {
        let frame = df!(
            "run" => ["a", "a", "b"],
            "phase" => ["before", "during", "all"],
            "p50_ms" => [Some(1.0), None, Some(12345.6)],
        )
        .expect("a frame");
        let columns = [Column::new("phase", "phase"), Column::new("p50_ms", "p50")];
        let mut table = TextTable::new(&frame, &columns, Some("run")).expect("a table");
        table.note("note");
        let expected = "phase     p50\n\na\nbefore  1.000\nduring      -\n\nb\nall     12346\n\nnote\n";
        assert_eq!(table.to_string(), expected);
    }

    #[test]
    fn sentences_break_between_words_and_go_on_indented() {
        assert_eq!(wrapped("one two three four", 9), ["one two", "  three", "  four"]);
        assert_eq!(wrapped("  A: one two", 9), ["  A: one", "    two"]);
        assert_eq!(wrapped("a  b", 9), ["a  b"]);
        assert_eq!(wrapped("", 9), [""]);
        let frame = df!("a" => [1_u32]).expect("a frame");
        let mut table = TextTable::new(&frame, &[Column::new("a", "a")], None).expect("a table");
        let sentence = "words that go on and on ".repeat(8);
        table.lead(&sentence);
        table.note(&sentence);
        table.hint(&sentence);
        let text = table.to_string();
        assert!(text.lines().all(|line| line.chars().count() <= LINE_CHARS_MAX), "{text}");
        assert_eq!(text.matches("words").count(), 3 * 8);
    }
}
