//! Reads tables as Arrow batches or rows, and checks that a folder is complete.
//!
//! A command reads a table several times, so the readers do not verify its checksum. Call [`check`] once for each run.

use std::fs::File;
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::{iter, thread};

use arrow_array::cast::AsArray;
use arrow_array::types::{Int8Type, Int64Type};
use arrow_array::{Array, RecordBatch, RecordBatchReader};
use arrow_schema::{DataType, Field, FieldRef, Fields, Schema};
use bytes::Bytes;
use itertools::Either;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReaderBuilder};
use parquet::file::reader::ChunkReader;

use crate::operation::{Kind, Outcome, Timing};
use crate::phases::Phases;
use crate::table_row::TableRow;
use crate::{AppRow, Error, FaultEvent, FinalKey, Manifest, Operation, Result, RunFolder, Sample};

/// Rows of a batch, unless the caller chooses.
pub const BATCH_ROWS: usize = 16 * 1024;

/// Smaller runs are read in parallel to each other instead.
const READ_AHEAD_ROWS_MIN: u64 = 500_000;

/// Reads `columns` of `operations.parquet`, or all of them if none is named, in the order in which operations ended.
/// Columns are in the schema's order. A table without rows gives one batch without rows.
pub fn operations(folder: &RunFolder, columns: &[&str]) -> Result<impl Iterator<Item = Result<RecordBatch>> + use<>> {
    let path = folder.operations_parquet();
    batches(folder, &path, columns, BATCH_ROWS, open::<Operation>(folder, &path)?)
}

/// As [`operations`], with texts as views, which are not copied for each row, and in batches of `batch_rows`.
pub fn operations_in_views(
    folder: &RunFolder,
    columns: &[&str],
    batch_rows: usize,
) -> Result<impl Iterator<Item = Result<RecordBatch>> + use<>> {
    let path = folder.operations_parquet();
    let table = open::<Operation>(folder, &path)?;
    let as_view = |field: &FieldRef| match field.data_type() {
        DataType::Utf8 => Arc::new(field.as_ref().clone().with_data_type(DataType::Utf8View)),
        _ => field.clone(),
    };
    let schema = Schema::new(table.schema().fields().iter().map(as_view).collect::<Fields>());
    let options = ArrowReaderOptions::new().with_schema(Arc::new(schema));
    let metadata = ArrowReaderMetadata::try_new(table.metadata().clone(), options)
        .map_err(|error| damaged(folder, &path, error.to_string()))?;
    let file = File::open(&path).map_err(Error::io(&path, "cannot open the table"))?;
    batches(folder, &path, columns, batch_rows, ParquetRecordBatchReaderBuilder::new_with_metadata(file, metadata))
}

/// Reads `samples.parquet` in the same way as [`operations`].
pub fn samples(folder: &RunFolder, columns: &[&str]) -> Result<impl Iterator<Item = Result<RecordBatch>> + use<>> {
    let path = folder.samples_parquet();
    batches(folder, &path, columns, BATCH_ROWS, open::<Sample>(folder, &path)?)
}

/// Reads at least `columns` of `app.parquet`, as [`each_app_row`] has them.
pub fn app(folder: &RunFolder, columns: &[&str]) -> Result<impl Iterator<Item = Result<RecordBatch>> + use<>> {
    let path = folder.app_parquet();
    let table = open::<AppRow>(folder, &path)?;
    if folder.secrets()?.is_empty() {
        return Ok(Either::Left(batches(folder, &path, columns, BATCH_ROWS, table)?));
    }
    let mut rows = Vec::new();
    each_app_row(folder, |row| rows.push(row))?;
    Ok(Either::Right(iter::once(Ok(AppRow::batch(&rows)))))
}

/// Calls `take` with each operation, in the order in which operations ended.
pub fn each_operation(folder: &RunFolder, take: impl FnMut(Operation)) -> Result<()> {
    each_row(folder, &folder.operations_parquet(), take)
}

/// Calls `take` with the member, the kind and the timing of each operation. It is faster than [`each_operation`].
pub fn each_timing(folder: &RunFolder, take: &mut dyn FnMut(usize, Kind, Timing)) -> Result<()> {
    let invalid = |column| damaged(folder, &folder.operations_parquet(), format!("column {column} is damaged"));
    let columns = ["kind", "intended_ns", "start_ns", "end_ns", "outcome", "endpoint"];
    for batch in operations_in_views(folder, &columns, BATCH_ROWS)? {
        let batch = batch?;
        let [kinds, outcomes] = ["kind", "outcome"].map(|name| batch[name].as_string_view());
        let [due_ns, starts_ns, ends_ns] =
            ["intended_ns", "start_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
        let endpoints = batch["endpoint"].as_primitive::<Int8Type>();
        for row in 0..batch.num_rows() {
            let kind = Kind::named(kinds.value(row)).ok_or_else(|| invalid("kind"))?;
            let timing = Timing {
                intended_ns: due_ns.value(row),
                start_ns: if starts_ns.is_valid(row) { starts_ns } else { due_ns }.value(row),
                end_ns: ends_ns.value(row),
                outcome: Outcome::named(outcomes.value(row)).ok_or_else(|| invalid("outcome"))?,
            };
            take(usize::try_from(endpoints.value(row)).unwrap_or(usize::MAX), kind, timing);
        }
    }
    Ok(())
}

/// Calls `take` with each sample, in the order of time.
pub fn each_sample(folder: &RunFolder, take: impl FnMut(Sample)) -> Result<()> {
    each_row(folder, &folder.samples_parquet(), take)
}

/// Calls `take` with each row of the application, in the order in which they were recorded, and without the secrets
/// that its manifest has. The run must have an application.
pub fn each_app_row(folder: &RunFolder, mut take: impl FnMut(AppRow)) -> Result<()> {
    let mut secrets = folder.secrets()?;
    each_row(folder, &folder.app_parquet(), |row| take(secrets.hide_in_row(row)))
}

/// Reads all of `faults.parquet`.
pub fn faults(folder: &RunFolder) -> Result<Vec<FaultEvent>> {
    all_rows(folder, &folder.faults_parquet(), |_| true)
}

/// As [`faults`], but of the columns that may be null only `optional`; the other fields are `None`. A table has few rows,
/// so that the time to read it grows with its columns. It verifies the table, so it needs no [`check`].
pub fn faults_with(folder: &RunFolder, manifest: &Manifest, optional: &[&str]) -> Result<Vec<FaultEvent>> {
    manifest.verify_table(&folder.faults_parquet())?;
    all_rows(folder, &folder.faults_parquet(), |field| {
        !field.is_nullable() || optional.contains(&field.name().as_str())
    })
}

/// Returns the phases of a finished run.
pub fn phases(folder: &RunFolder, manifest: &Manifest) -> Result<Phases> {
    let warm_up_ms = manifest.spec.workload.warm_up_ms;
    Ok(Phases::derive(&faults(folder)?, warm_up_ms, manifest.clock.workload_end_ns))
}

/// Reads all of `final_state.parquet`; `None` where there is none.
pub fn final_state(folder: &RunFolder) -> Result<Option<Vec<FinalKey>>> {
    let path = folder.final_state_parquet();
    if path.exists() { all_rows(folder, &path, |_| true).map(Some) } else { Ok(None) }
}

/// Reads a small table from the disk at once: column by column, each would take several system calls.
fn all_rows<Row: TableRow>(folder: &RunFolder, path: &Path, is_wanted: impl Fn(&Field) -> bool) -> Result<Vec<Row>> {
    let content = std::fs::read(path).map_err(Error::io(path, "cannot open the table"))?;
    let table = checked::<Row, _>(folder, path, Bytes::from(content))?;
    let wanted = table.schema().fields().iter().enumerate().filter(|(_, field)| is_wanted(field));
    let mask = ProjectionMask::roots(table.parquet_schema(), wanted.map(|(at, _)| at));
    let mut all = Vec::new();
    each_row_of(folder, path, table.with_projection(mask), |row| all.push(row))?;
    Ok(all)
}

fn each_row<Row: TableRow>(folder: &RunFolder, path: &Path, take: impl FnMut(Row)) -> Result<()> {
    each_row_of(folder, path, open::<Row>(folder, path)?, take)
}

fn each_row_of<Row: TableRow, R: ChunkReader + 'static>(
    folder: &RunFolder,
    path: &Path,
    table: ParquetRecordBatchReaderBuilder<R>,
    mut take: impl FnMut(Row),
) -> Result<()> {
    // As in runs without a fault: a reader of no rows takes as long as one of a few.
    if row_count(&table) == 0 {
        return Ok(());
    }
    for batch in batches(folder, path, &[], BATCH_ROWS, table)? {
        let rows = Row::rows(&batch?);
        let rows = rows.map_err(|column| damaged(folder, path, format!("column {column} is damaged")))?;
        rows.into_iter().for_each(&mut take);
    }
    Ok(())
}

/// Checks that a folder is complete: the tables match their checksums, have the expected columns, and as many rows as
/// the manifest says.
pub fn check(folder: &RunFolder, manifest: &Manifest) -> Result<()> {
    check_but_operations(folder, manifest)?;
    check_rows(folder, &folder.operations_parquet(), open::<Operation>, manifest.rows.operations)
}

/// As [`check`], but also decodes every row, which finds some damage in tables without a checksum.
pub(crate) fn verify(folder: &RunFolder, manifest: &Manifest) -> Result<()> {
    // The decoder panics on some kinds of damage.
    let decoded = std::panic::catch_unwind(|| {
        check(folder, manifest)?;
        faults(folder)?;
        final_state(folder)?;
        if manifest.rows.app.is_some() {
            each_app_row(folder, drop)?;
        }
        operations(folder, &[])?.chain(samples(folder, &[])?).try_for_each(|batch| batch.map(drop))
    });
    decoded.unwrap_or_else(|_| Err(damaged(folder, folder.dir(), "a table cannot be decoded".to_owned())))
}

/// As [`check`], but without counting the operations, for callers that do so anyway.
pub fn check_but_operations(folder: &RunFolder, manifest: &Manifest) -> Result<()> {
    manifest.verify_tables(folder)?;
    open::<Operation>(folder, &folder.operations_parquet())?;
    check_rows(folder, &folder.faults_parquet(), open::<FaultEvent>, manifest.rows.faults)?;
    if let Some(rows) = manifest.rows.app {
        check_rows(folder, &folder.app_parquet(), open::<AppRow>, rows)?;
    }
    check_rows(folder, &folder.samples_parquet(), open::<Sample>, manifest.rows.samples)
}

fn check_rows(
    folder: &RunFolder,
    path: &Path,
    open: fn(&RunFolder, &Path) -> Result<ParquetRecordBatchReaderBuilder<File>>,
    expected: u64,
) -> Result<()> {
    let found = row_count(&open(folder, path)?);
    if found == expected {
        return Ok(());
    }
    Err(damaged(folder, path, format!("the file has {found} rows, but the manifest lists {expected}")))
}

fn row_count<R: ChunkReader>(table: &ParquetRecordBatchReaderBuilder<R>) -> u64 {
    u64::try_from(table.metadata().file_metadata().num_rows()).unwrap_or(0)
}

/// Returns the number of rows of a complete table.
pub(crate) fn rows<Row: TableRow>(folder: &RunFolder, path: &Path) -> Result<u64> {
    open::<Row>(folder, path).map(|table| row_count(&table))
}

fn batches<R: ChunkReader + 'static>(
    folder: &RunFolder,
    path: &Path,
    columns: &[&str],
    batch_rows: usize,
    table: ParquetRecordBatchReaderBuilder<R>,
) -> Result<impl Iterator<Item = Result<RecordBatch>> + use<R>> {
    if let Some(unknown) = columns.iter().find(|column| table.schema().index_of(column).is_err()) {
        return Err(damaged(folder, path, format!("the file has no column {unknown}")));
    }
    let table = match columns {
        [] => table,
        columns => {
            let mask = ProjectionMask::columns(table.parquet_schema(), columns.iter().copied());
            table.with_projection(mask)
        }
    };
    let broken =
        |folder: &RunFolder, path: &Path, error: String| damaged(folder, path, format!("the file is damaged: {error}"));
    let rows = row_count(&table);
    let reader = table.with_batch_size(batch_rows).build();
    let reader = reader.map_err(|error| broken(folder, path, error.to_string()))?;
    let columns_alone = (rows == 0).then(|| Ok(RecordBatch::new_empty(reader.schema())));
    let (folder, path) = (folder.clone(), path.to_path_buf());
    let batches = reader.map(move |batch| batch.map_err(|error| broken(&folder, &path, error.to_string())));
    let batches = if rows < READ_AHEAD_ROWS_MIN { Either::Left(batches) } else { Either::Right(read_ahead(batches)) };
    Ok(columns_alone.into_iter().chain(batches))
}

/// Produces the next items on another thread, whose panic is passed on.
fn read_ahead<T: Send + 'static>(mut items: impl Iterator<Item = T> + Send + 'static) -> impl Iterator<Item = T> {
    const ITEMS_AHEAD: usize = 4;
    let (sender, receiver) = mpsc::sync_channel(ITEMS_AHEAD);
    // Sending fails once the receiver has been dropped.
    let producer = thread::spawn(move || items.try_for_each(|item| sender.send(item).ok()));
    let end = iter::once(producer).filter_map(|producer| producer.join().err()).map(|panic| resume_unwind(panic));
    receiver.into_iter().chain(end)
}

/// Opens a table and checks its columns.
pub(crate) fn open<Row: TableRow>(folder: &RunFolder, path: &Path) -> Result<ParquetRecordBatchReaderBuilder<File>> {
    checked::<Row, _>(folder, path, File::open(path).map_err(Error::io(path, "cannot open the table"))?)
}

fn checked<Row: TableRow, R: ChunkReader + 'static>(
    folder: &RunFolder,
    path: &Path,
    file: R,
) -> Result<ParquetRecordBatchReaderBuilder<R>> {
    let table = ParquetRecordBatchReaderBuilder::try_new(file)
        .map_err(|error| damaged(folder, path, format!("the file is truncated or damaged ({error})")))?;
    match missing_column(table.schema(), &Row::schema()) {
        None => Ok(table),
        Some(column) => Err(damaged(folder, path, format!("the file has no column {column} of the expected type"))),
    }
}

/// Returns the first wanted column that is missing. Nullable ones may be, because older versions did not write them.
fn missing_column<'a>(found: &Schema, wanted: &'a Schema) -> Option<&'a str> {
    let is_fine = |field: &Field| match found.field_with_name(field.name()) {
        Ok(there) => there.data_type() == field.data_type(),
        Err(_) => field.is_nullable(),
    };
    let missing = wanted.fields().iter().find(|field| !is_fine(field))?;
    Some(missing.name())
}

/// Returns the error for an incomplete table, with the next step.
pub(crate) fn damaged(folder: &RunFolder, path: &Path, problem: String) -> Error {
    let next_step = if folder.operations_journal().exists() {
        format!("run `recorder recover {}`", crate::shell::quoted(&folder.dir().to_string_lossy()))
    } else {
        "the file cannot be rebuilt (no recovery journal is left), so record the run again".to_owned()
    };
    Error::corrupt_with_hint(path, problem, next_step)
}
