//! Gives access to the rows of recorded tables, as they are in the files. Operations and samples also get the columns
//! that SQL derives.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use analyze_measure::sql::derived::DerivedColumns;
use analyze_measure::sql::recorded::Recorded;
use analyze_measure::sql::run_columns::{CategoryOrders, RunColumns};
use analyze_read::Messages;
use analyze_read::bundle::Unpacked;
use analyze_read::load::{self, CapacityRuns, Entry, Terms};
use arrow::array::{RecordBatch, RecordBatchReader};
use arrow::datatypes::{Schema, SchemaRef};
use arrow::error::ArrowError;
use arrow::ffi_stream::FFI_ArrowArrayStream;
use itertools::Itertools;
use pyo3::prelude::*;
use pyo3::types::PyCapsule;
use run_folder::RunFolder;
use run_folder::stream::{RecordedTable, Source, Stream};

use crate::errors::{self, Failure};
use crate::selection::Place;
use crate::tables::{Answer, STREAM};
use crate::work::{apart, not_forked};

/// Rows of a recorded table. They are decoded each time they are read, and not kept in memory.
#[derive(Clone)]
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Rows {
    source: Source,
    extension: Option<Arc<Extension>>,
    /// Keeps a bundle unpacked, since files are opened while they are read.
    _unpacked: Option<Arc<Unpacked>>,
    /// Why the derived columns are missing, if they are.
    #[pyo3(get)]
    warning: Option<String>,
}

/// The derived columns that follow the recorded ones.
struct Extension {
    columns: DerivedColumns,
    /// The columns of the source that were requested. The others are only inputs.
    requested: Vec<usize>,
    schema: SchemaRef,
}

impl Extension {
    fn new(columns: DerivedColumns, source: &Source, requested: Vec<usize>) -> analyze_read::Result<Self> {
        let derived = columns.derive(&RecordBatch::new_empty(source.schema()))?;
        let schema = source.schema();
        let recorded = requested.iter().map(|&index| schema.field(index).clone());
        let fields: Vec<_> = recorded.chain(derived.into_iter().map(|(field, _)| field)).collect();
        Ok(Self { columns, requested, schema: Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone())) })
    }

    fn apply(&self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let derived = self.columns.derive(batch).map_err(|error| ArrowError::ComputeError(error.to_string()))?;
        let recorded = self.requested.iter().map(|&index| batch.column(index).clone());
        RecordBatch::try_new(self.schema.clone(), recorded.chain(derived.into_iter().map(|(_, array)| array)).collect())
    }
}

/// One pass over the rows.
struct Batches {
    stream: Stream,
    rows: Rows,
}

impl Iterator for Batches {
    type Item = Result<RecordBatch, ArrowError>;

    fn next(&mut self) -> Option<Self::Item> {
        let batch = self.stream.next()?;
        Some(match &self.rows.extension {
            Some(extension) => batch.and_then(|batch| extension.apply(&batch)),
            None => batch,
        })
    }
}

impl RecordBatchReader for Batches {
    fn schema(&self) -> SchemaRef {
        self.rows.schema()
    }
}

impl Rows {
    /// Opens `columns`, or all of them if none is named.
    fn open(path: &Path, table: RecordedTable, columns: &[String], range: Range<u64>) -> Result<Self, Failure> {
        let folder = RunFolder::open(path)?;
        if let Ok(manifest) = folder.manifest() {
            manifest.verify_table(&table.path(&folder))?;
        }
        let in_file = names(&Source::open(&folder, table, &[], 0..0)?.schema());
        let sql_table = match table {
            RecordedTable::Operations => Some(Recorded::Operations),
            RecordedTable::Samples => Some(Recorded::Samples),
            _ => None,
        };
        let derived = derived_columns(sql_table, columns, &in_file)?;
        let is_requested = |name: &str| columns.is_empty() || columns.iter().any(|column| column == name);
        let mut recorded: Vec<String> = in_file.into_iter().filter(|name| is_requested(name)).collect();
        let source = Source::open(&folder, table, &recorded, range.clone())?;
        let plain = Self { source, extension: None, _unpacked: None, warning: None };
        let Some(sql_table) = sql_table else { return Ok(plain) };
        if derived.is_empty() {
            return Ok(plain);
        }
        let derived = match open_run(path).and_then(|run| DerivedColumns::new(sql_table, run, derived)) {
            Ok(derived) => derived,
            // The rows of a damaged run may be what shows the damage.
            Err(error) if columns.is_empty() => {
                let warning = format!("only the recorded columns can be read: {}", errors::error_text(&error));
                return Ok(Self { warning: Some(warning), ..plain });
            }
            Err(error) => return Err(error.into()),
        };
        recorded.extend(derived.inputs().into_iter().map(str::to_owned));
        let source = Source::open(&folder, table, &recorded, range)?;
        let requested = names(&source.schema()).into_iter().positions(|name| is_requested(&name)).collect();
        let extension = Some(Arc::new(Extension::new(derived, &source, requested)?));
        Ok(Self { source, extension, ..plain })
    }

    fn schema(&self) -> SchemaRef {
        self.extension.as_ref().map_or_else(|| self.source.schema(), |extension| extension.schema.clone())
    }

    fn batches(&self) -> Batches {
        Batches { stream: self.source.stream(), rows: self.clone() }
    }
}

/// Returns the requested columns that are not in the file, in the order of the whole table.
fn derived_columns(table: Option<Recorded>, requested: &[String], in_file: &[String]) -> Result<Vec<String>, Failure> {
    let others: Vec<String> = requested.iter().filter(|name| !in_file.contains(name)).cloned().collect();
    let Some(table) = table else {
        let Some(unknown) = others.first() else { return Ok(Vec::new()) };
        let message = format!("unknown column {unknown:?}\nhint: the columns are {}", in_file.join(", "));
        return Err(Failure { class: "ArgumentError", message });
    };
    table.check_columns(&others)?;
    let usual = table.default_columns(&RunColumns::for_single_run()).into_iter().filter(|name| !in_file.contains(name));
    let usual = usual.filter(|name| requested.is_empty() || others.contains(name));
    Ok(usual.chain(others.clone()).unique().collect())
}

fn names(schema: &Schema) -> Vec<String> {
    schema.fields().iter().map(|field| field.name().clone()).collect()
}

fn open_run(path: &Path) -> analyze_read::Result<load::Run> {
    let terms = Terms { include_failed: true, capacity: CapacityRuns::Keep, must_be_whole: false, of_kind: None };
    let mut messages = Messages::default();
    let run = load::open(Entry::read(path).as_slice(), terms, &mut messages).pop();
    run.ok_or_else(|| messages.errors.pop().unwrap_or_else(|| analyze_read::Error::nothing("the run is not finished")))
}

#[pymethods]
impl Rows {
    #[new]
    #[pyo3(signature = (place, path, table, columns, start, stop))]
    fn new(
        py: Python<'_>,
        place: &Place,
        path: PathBuf,
        table: String,
        columns: Vec<String>,
        start: u64,
        stop: Option<u64>,
    ) -> PyResult<Self> {
        let table = match table.as_str() {
            "operations" => RecordedTable::Operations,
            "faults" => RecordedTable::Faults,
            "samples" => RecordedTable::Samples,
            "final_state" => RecordedTable::FinalState,
            "app" => RecordedTable::App,
            _ => {
                return Err(errors::named(
                    py,
                    "ArgumentError",
                    format!("unknown table {table:?}\nhint: use operations, faults, samples, final_state or app"),
                ));
            }
        };
        let rows = apart(py, move || Self::open(&path, table, &columns, start..stop.unwrap_or(u64::MAX)))?;
        Ok(Self { _unpacked: place.unpacked.clone(), ..rows })
    }

    /// Number of rows.
    fn __len__(&self) -> usize {
        usize::try_from(self.source.rows()).unwrap_or(usize::MAX)
    }

    /// The first rows.
    fn head(&self, count: u64) -> Self {
        Self { source: self.source.head(count), ..self.clone() }
    }

    /// Sorts the distinct values of a column of text.
    fn sort_categories(&self, column: &str, mut values: Vec<String>) -> Vec<String> {
        CategoryOrders::default().sort(column, &mut values);
        values
    }

    /// Decodes all rows.
    fn read(&self, py: Python<'_>) -> PyResult<Answer> {
        let rows = self.clone();
        apart(py, move || Answer::from_frame(load::read_batches(rows.batches(), rows.source.path())?))
    }

    /// Names of the columns.
    #[getter]
    fn columns(&self) -> Vec<String> {
        names(&self.schema())
    }

    /// The rows, by the Arrow PyCapsule interface; a requested schema is ignored, as the interface allows.
    #[pyo3(signature = (requested_schema=None))]
    fn __arrow_c_stream__<'py>(
        &self,
        py: Python<'py>,
        requested_schema: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyCapsule>> {
        drop(requested_schema);
        not_forked(py)?;
        let reader: Box<dyn RecordBatchReader + Send> = Box::new(self.batches());
        PyCapsule::new_with_value(py, FFI_ArrowArrayStream::new(reader), STREAM)
    }
}
