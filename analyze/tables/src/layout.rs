//! Turns frames into text tables, with numbers rounded to a readable precision.

use polars::prelude::*;
pub(crate) use terminal_text::{Importance, MISSING};
use terminal_text::{TextColumn, TextRow, number};
pub use terminal_text::{TextTable, Width, or_missing};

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
    pub(crate) fn under(self, above: &str) -> Self {
        Self { above: above.to_owned(), ..self }
    }

    /// Returns the columns of a frame that stand before the column `end`, for [`by_run`].
    pub(crate) fn keys(frame: &DataFrame, end: &str) -> Vec<Self> {
        let has_runs = frame.column("run").is_ok();
        let names = frame.get_column_names().into_iter().take_while(|name| *name != end);
        names
            .filter(|name| !(has_runs && ["run", "label"].contains(&name.as_str())))
            .map(|name| Self::new(name, name))
            .collect()
    }

    /// Returns every column of a frame under its own name, except the grouping column and the label, which is part of
    /// the run's name.
    pub(crate) fn all(frame: &DataFrame, group: &str) -> Vec<Self> {
        let names = frame.columns().iter().map(|column| column.name().as_str());
        names.filter(|name| *name != group && *name != "label").map(|name| Self::new(name, name)).collect()
    }
}

/// Creates a table from columns of a frame. Rows with the same value in the column `group` must be neighbours.
///
/// # Errors
/// [`PolarsError`] when the frame lacks a column.
pub fn from_frame(frame: &DataFrame, columns: &[Column], group: Option<&str>) -> PolarsResult<TextTable> {
    let shown: Vec<_> = columns.iter().map(|column| frame.column(&column.name)).collect::<PolarsResult<_>>()?;
    let group = group.map(|name| frame.column(name)).transpose()?;
    let mut rows = Vec::with_capacity(frame.height());
    for row in 0..frame.height() {
        let group = group.map(|column| column.get(row).map(|value| cell(&value))).transpose()?;
        let cells = shown.iter().map(|column| Ok(cell(&column.get(row)?))).collect::<PolarsResult<_>>()?;
        rows.push(TextRow { group, cells });
    }
    let columns = columns.iter().zip(shown).map(|(column, values)| TextColumn {
        heading: column.heading.clone(),
        above: column.above.clone(),
        is_right: is_right_aligned(values),
        ..TextColumn::default()
    });
    Ok(TextTable { columns: columns.collect(), rows, ..TextTable::default() })
}

/// Creates a table of every column under its own name, and formats only the first rows.
///
/// # Errors
/// [`PolarsError`] never in practice.
pub fn preview(frame: &DataFrame, rows_max: usize) -> PolarsResult<TextTable> {
    let columns: Vec<Column> = frame.get_column_names().into_iter().map(|name| Column::new(name, name)).collect();
    let table = from_frame(&frame.head(Some(rows_max)), &columns, None)?;
    Ok(TextTable { omitted_rows: frame.height().saturating_sub(rows_max), ..table })
}

/// Creates a table of every column, with a line for each run if the frame has that column.
///
/// # Errors
/// [`PolarsError`] never in practice.
pub fn by_run(frame: &DataFrame) -> PolarsResult<TextTable> {
    columns_by_run(frame, &Column::keys(frame, ""))
}

/// As [`by_run`], with these columns.
///
/// # Errors
/// [`PolarsError`] when the frame lacks a column.
pub(crate) fn columns_by_run(frame: &DataFrame, columns: &[Column]) -> PolarsResult<TextTable> {
    from_frame(frame, columns, frame.column("run").is_ok().then_some("run"))
}

/// Joins words to lines that fit; a longer word gets its own line.
pub fn break_lines<'a>(words: impl Iterator<Item = &'a str>, fits: impl Fn(&str) -> bool) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last().map(|line| format!("{line} {word}")).filter(|line| fits(line)) {
            Some(longer) => *lines.last_mut().expect("it was just read") = longer,
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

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
        let mut table = from_frame(&frame, &columns, Some("run")).expect("a table");
        table.note("note");
        let expected = "phase     p50\n\na\nbefore  1.000\nduring      -\n\nb\nall     12346\n\nnote\n";
        assert_eq!(table.to_string(), expected);
    }
}
