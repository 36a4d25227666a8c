//! Makes a table from typed rows, column by column.

use crate::{TextColumn, TextRow, TextTable};

/// Shown for a missing value.
pub const MISSING: &str = "-";

/// Returns a text, or what is shown for a missing one.
pub fn or_missing(text: Option<&str>) -> String {
    text.unwrap_or(MISSING).to_owned()
}

/// Formats a number with about four digits.
pub fn number(value: f64) -> String {
    let decimals = match value.abs() {
        size if size >= 1000.0 => 0,
        size if size >= 100.0 => 1,
        size if size >= 10.0 => 2,
        _ => 3,
    };
    format!("{value:.decimals$}")
}

/// Formats a number, and marks a lower bound as in `>= 5000`.
pub fn number_or_bound(value: f64, is_lower_bound: bool) -> String {
    format!("{}{}", if is_lower_bound { ">= " } else { "" }, number(value))
}

/// A table that is being made from rows of type `R`.
pub struct TableBuilder<'a, R> {
    rows: &'a [R],
    table: TextTable,
}

impl TextTable {
    /// Begins a table of rows, to which columns are added one by one.
    pub fn for_rows<R>(rows: &[R]) -> TableBuilder<'_, R> {
        TableBuilder { rows, table: Self { rows: vec![TextRow::default(); rows.len()], ..Self::default() } }
    }

    /// As [`Self::for_rows`]. Rows with the same group must be neighbours.
    pub fn for_groups<R>(rows: &[R], group: impl Fn(&R) -> String) -> TableBuilder<'_, R> {
        let mut builder = Self::for_rows(rows);
        for (text, row) in builder.table.rows.iter_mut().zip(rows) {
            text.group = Some(group(row));
        }
        builder
    }
}

impl<R> TableBuilder<'_, R> {
    fn column(mut self, heading: &str, column: TextColumn, cell: impl Fn(&R) -> String) -> Self {
        self.table.columns.push(TextColumn { heading: heading.to_owned(), ..column });
        for (text, row) in self.table.rows.iter_mut().zip(self.rows) {
            text.cells.push(cell(row));
        }
        self
    }

    /// Adds a column of texts.
    pub fn text(self, heading: &str, cell: impl Fn(&R) -> String) -> Self {
        self.column(heading, TextColumn::default(), cell)
    }

    /// Adds the last column, whose texts wrap.
    pub fn prose(self, heading: &str, cell: impl Fn(&R) -> String) -> Self {
        self.column(heading, TextColumn { is_prose: true, ..TextColumn::default() }, cell)
    }

    /// Adds a column of texts that stand for numbers, aligned to the right.
    pub fn right(self, heading: &str, cell: impl Fn(&R) -> String) -> Self {
        self.column(heading, TextColumn { is_right: true, ..TextColumn::default() }, cell)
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
        if let Some(last) = self.table.columns.last_mut() {
            above.clone_into(&mut last.above);
        }
        self
    }

    /// Returns the table.
    pub fn table(self) -> TextTable {
        self.table
    }
}
