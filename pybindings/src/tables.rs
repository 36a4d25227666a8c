//! Converts tables for Python.

use std::ffi::CStr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use analyze::commands;
use analyze_measure::export::arrow::{ArrowArrayStream, Frame, stream, stream_views};
use analyze_measure::sql::run_columns::{CategoryOrders, RunColumns};
use analyze_read::{Messages, Result};
use analyze_render::output::{self, html};
use analyze_tables::layout::TextTable;
use itertools::Itertools;
use pyo3::prelude::*;
use pyo3::types::PyCapsule;

use crate::errors::{error_text, internal, message_text, raised, warning_texts};
use crate::work::not_forked;

/// Name of streams in the Arrow PyCapsule interface.
pub(crate) const STREAM: &CStr = c"arrow_array_stream";

/// Limit on the rows of a table in a notebook's output.
const ROWS_SHOWN: usize = 60;

/// A table with its text and notes.
#[derive(Clone)]
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Answer {
    frame: Frame,
    /// The table as the command line prints it.
    text: Arc<TextTable>,
    /// Its first rows.
    excerpt: TextTable,
    /// Notes that are printed with the table, and runs that were left out.
    #[pyo3(get)]
    notes: Vec<String>,
    /// The notes that become a `LaggardWarning`.
    #[pyo3(get)]
    warnings: Vec<String>,
    /// Runs that could not be read.
    #[pyo3(get)]
    unreadable: Vec<String>,
    /// The exit code of a check or gate that did not pass.
    #[pyo3(get)]
    verdict: Option<u8>,
    category_orders: CategoryOrders,
}

impl Answer {
    /// Creates the answer from a table and the messages about it.
    pub(crate) fn of(answer: commands::Answer, messages: Messages) -> Self {
        let data_warning = answer.bounds_warning().map(str::to_owned);
        let commands::Answer { frame, mut text, data_notes, category_orders, .. } = answer;
        let unreadable = messages.errors.iter().map(error_text).collect();
        let warnings: Vec<_> = warning_texts(&messages).into_iter().chain(data_warning).unique().collect();
        let notes = messages.notes.iter().map(message_text).chain(data_notes).chain(warnings.clone());
        let notes = notes.chain(text.all_notes().cloned()).unique().collect();
        messages.names.apply_to_table(&mut text);
        if text.is_conclusion {
            // Warnings are raised too, and a conclusion marks its doubtful rows itself.
            text.add_warnings(messages.decisions().map(|note| format!("note: {note}")).collect());
        } else {
            text.add_warnings(messages.warning_lines(message_text));
        }
        Self { notes, warnings, unreadable, verdict: messages.verdict, category_orders, ..Self::new(frame, text) }
    }

    /// Creates the answer from a plotted table.
    pub(crate) fn from_data(data: &commands::Data, run_columns: &RunColumns) -> Result<Self> {
        Ok(Self::of(data.to_answer(data.text()?, run_columns)?, Messages::default()))
    }

    /// Shows every column of a frame.
    pub(crate) fn from_frame(frame: Frame) -> Result<Self> {
        let commands::Answer { frame, text, .. } = commands::Answer::from_frame(frame)?;
        Ok(Self::new(frame, text))
    }

    fn capsule<'py>(&self, py: Python<'py>, export: fn(&Frame) -> ArrowArrayStream) -> PyResult<Bound<'py, PyCapsule>> {
        not_forked(py)?;
        // Copying text takes time.
        let made = py.detach(|| catch_unwind(AssertUnwindSafe(|| export(&self.frame))));
        PyCapsule::new_with_value(py, made.map_err(|panic| internal(py, &*panic))?, STREAM)
    }

    fn new(frame: Frame, text: TextTable) -> Self {
        Self {
            frame,
            excerpt: text.clone().excerpt(ROWS_SHOWN),
            text: Arc::new(text),
            notes: Vec::new(),
            warnings: Vec::new(),
            unreadable: Vec::new(),
            verdict: None,
            category_orders: CategoryOrders::default(),
        }
    }
}

#[pymethods]
impl Answer {
    /// Number of rows.
    fn __len__(&self) -> usize {
        self.frame.height()
    }

    /// The first rows, with the notes and the verdict of the whole table.
    fn head(&self, py: Python<'_>, count: usize) -> PyResult<Self> {
        not_forked(py)?;
        let head = Self::from_frame(self.frame.head(Some(count))).map_err(|error| raised(py, error.into()))?;
        Ok(Self {
            notes: self.notes.clone(),
            unreadable: self.unreadable.clone(),
            verdict: self.verdict,
            category_orders: self.category_orders.clone(),
            ..head
        })
    }

    /// Returns a table for each column, so that they can be freed one by one.
    fn split_columns(&self) -> Vec<Self> {
        let tables = self.frame.columns().iter().map(|column| Self {
            category_orders: self.category_orders.clone(),
            ..Self::new(column.clone().into_frame(), TextTable::default())
        });
        tables.collect()
    }

    /// Returns the text, the notes and the names of the columns.
    fn without_rows(&self) -> Self {
        Self { frame: self.frame.clear(), ..self.clone() }
    }

    /// Sorts the distinct values of a column of text.
    fn sort_categories(&self, column: &str, mut values: Vec<String>) -> Vec<String> {
        self.category_orders.sort(column, &mut values);
        values
    }

    /// The table as the command line prints it, or its first rows.
    #[getter]
    fn text(&self) -> String {
        self.excerpt.to_string()
    }

    /// The same as HTML.
    #[getter]
    fn html(&self) -> String {
        html::standalone(&self.excerpt)
    }

    /// The printed table with all its rows, as LaTeX.
    fn to_latex(&self, py: Python<'_>) -> PyResult<String> {
        not_forked(py)?;
        output::to_latex(&self.frame, TextTable::clone(&self.text)).map_err(|error| raised(py, error.into()))
    }

    /// The rows as JSON, which Python can read without a library.
    fn to_json(&self) -> Vec<u8> {
        let mut json = Vec::new();
        analyze_measure::export::json::write(&self.frame, &mut json);
        json
    }

    /// Names of the columns.
    #[getter]
    fn columns(&self) -> Vec<String> {
        self.frame.get_column_names().into_iter().map(ToString::to_string).collect()
    }

    /// The rows, by the Arrow PyCapsule interface; a requested schema is ignored, as the interface allows.
    #[pyo3(signature = (requested_schema=None))]
    fn __arrow_c_stream__<'py>(
        &self,
        py: Python<'py>,
        requested_schema: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyCapsule>> {
        drop(requested_schema);
        self.capsule(py, stream)
    }

    /// The same with text as string views, which takes no copy.
    fn stream_views<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyCapsule>> {
        self.capsule(py, stream_views)
    }
}

/// Returns table, column and unit for every documented column.
#[pyfunction]
pub(crate) fn column_units() -> Vec<(&'static str, String, &'static str)> {
    let tables = commands::TABLES.iter();
    tables.flat_map(|table| table.names().into_iter().map(|(name, column)| (table.name, name, column.unit))).collect()
}
