//! The table that a command makes, as a frame and as text.

use analyze_measure::sql::factors::Factor;
use analyze_measure::sql::run_columns::{CategoryOrders, RunColumns};
use analyze_measure::table_row::{Documented, TableRow, without_wide_columns};
use analyze_read::{Messages, Result};
use analyze_tables::conclusions::finding_rows::FindingRow;
use analyze_tables::layout;
use analyze_tables::layout::TextTable;
use analyze_tables::text;
use polars::prelude::DataFrame;

/// The table that a command makes.
#[derive(Debug)]
pub struct Answer {
    /// The rows. They have all columns until [`Self::with_run_columns`].
    pub frame: DataFrame,
    /// The same as a text table.
    pub text: TextTable,
    /// What the text says in its own way, as notes that accompany the frame.
    pub data_notes: Vec<String>,
    /// The settings that name its rows, if they pool runs.
    pub(super) pool_factors: Vec<&'static Factor>,
    /// Its export leaves out the wide ones among these.
    pub(super) narrowed_columns: Vec<Documented>,
    /// The order of the values of some columns of text.
    pub category_orders: CategoryOrders,
}

impl Answer {
    pub(super) fn new(frame: DataFrame, text: TextTable) -> Self {
        Self {
            frame,
            text,
            data_notes: Vec::new(),
            pool_factors: Vec::new(),
            narrowed_columns: Vec::new(),
            category_orders: CategoryOrders::default(),
        }
    }

    /// Creates a table whose text has every column if it `is_wide`.
    pub(super) fn from_rows<R: TableRow>(frame: DataFrame, text: TextTable, is_wide: bool) -> Result<Self> {
        let text = if is_wide { layout::by_run(&frame.drop_many(["run_names"]))? } else { text };
        Ok(Self::new(frame, text).with_width(R::describe(), is_wide))
    }

    pub(super) fn from_findings(rows: &[FindingRow]) -> Result<Self> {
        Ok(Self::new(FindingRow::frame(rows)?, text::finding_rows::table(rows)))
    }

    /// Decides whether its export has the wide ones among its `columns`.
    pub(super) fn with_width(self, columns: Vec<Documented>, is_wide: bool) -> Self {
        Self { narrowed_columns: if is_wide { Vec::new() } else { columns }, ..self }
    }

    /// Turns the frame into the export, which also has the settings of the runs that its rows are about.
    pub fn with_run_columns(mut self, columns: &RunColumns) -> Result<Self> {
        columns.append_to(&mut self.frame, &self.pool_factors)?;
        let frame = without_wide_columns(&self.frame, &self.narrowed_columns);
        Ok(Self { frame, category_orders: columns.category_orders(), ..self })
    }

    /// Adds explanations below the text, and to the notes that accompany other formats.
    pub(super) fn with_notes(mut self, notes: impl IntoIterator<Item = String>, messages: &mut Messages) -> Self {
        for note in notes {
            self.text.note(&note);
            messages.note(note);
        }
        self
    }

    /// Returns the warning that accompanies a frame with lower bounds. Text marks each of them.
    pub fn bounds_warning(&self) -> Option<&'static str> {
        let has_marks = |suffix: &str| {
            self.frame
                .columns()
                .iter()
                .any(|column| column.name().ends_with(suffix) && column.null_count() < column.len())
        };
        if has_marks("bound_from") {
            Some(
                "some percentiles are only lower bounds, because they fall among requests that were not acknowledged; in \
                 each row, the column that ends in `bound_from` names the first such percentile",
            )
        } else {
            has_marks("lower_bounds").then_some(
                "some times are only lower bounds, because the recording ended first; the column `lower_bounds` names them",
            )
        }
    }
}
