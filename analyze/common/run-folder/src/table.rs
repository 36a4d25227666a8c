//! Writes Parquet files: the encoding of each table, and a writer for streams of rows.

use std::fs::File;
use std::path::PathBuf;

use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_writer::ArrowWriterOptions;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::file::properties::{EnabledStatistics, WriterProperties};

use crate::checkpoint::Checkpoint;
use crate::checksum::ChecksummedFile;
use crate::table_row::TableRow;
use crate::{AppRow, Error, FaultEvent, FinalKey, Operation, Result, Sample};

/// Rows that are converted to columns at once: few, so that encoding takes a few milliseconds beside a measured etcd.
const BATCH_ROWS: usize = 8192;

/// Rows of a row group. Its pages are kept in memory (14 bytes a row), and its rows in the operations journal (80 bytes
/// a row). Groups four times as large take 9 % more CPU time at 1 M rows, and 5 % less at 60 M.
pub(crate) const ROW_GROUP_ROWS: usize = 1 << 18;

/// The action in error messages.
const WRITE: &str = "cannot write the table";

/// Rows of a page, which is compressed as a unit.
const PAGE_ROWS: usize = 1 << 16;

/// A row type that is stored as a Parquet file, with the encoding of its columns.
///
/// Byte-stream-split would save 0.3 bytes a row in unsorted columns, but DuckDB 1 reads it in columns of floats only, and
/// fastparquet in none.
pub(crate) trait Table: TableRow + Clone {
    /// Columns that are stored as differences from row to row.
    const DELTAS: &'static [&'static str] = &[];
    /// Columns with few different values.
    const DICTIONARIES: &'static [&'static str] = &[];
    /// Off for few rows in many columns, each of which would cost readers a decompressor.
    const IS_COMPRESSED: bool = true;
    /// Columns by which readers can skip row groups. Statistics of all columns would cost 17 ns a row.
    const STATISTICS: &'static [&'static str] = &[];
}

impl Table for Operation {
    const DELTAS: &'static [&'static str] = &[
        "op_id",
        "worker",
        "intended_ns",
        "start_ns",
        "end_ns",
        "endpoint",
        "member",
        "raft_term",
        "revision",
        "key",
        "seen_mod_revision",
        "value_bytes",
    ];
    const DICTIONARIES: &'static [&'static str] = &["kind", "outcome", "error"];
    const STATISTICS: &'static [&'static str] = &["intended_ns", "end_ns"];
}

impl Table for FaultEvent {
    const IS_COMPRESSED: bool = false;
}

impl Table for AppRow {
    const DELTAS: &'static [&'static str] = &["intended_ns", "end_ns"];
    const DICTIONARIES: &'static [&'static str] = &["kind", "name", "program", "outcome", "detail"];
}

impl Table for FinalKey {
    const DELTAS: &'static [&'static str] = &["key", "create_revision", "mod_revision", "version"];
}

impl Table for Sample {
    const DELTAS: &'static [&'static str] = &["time_ns"];
    const DICTIONARIES: &'static [&'static str] = &["metric", "label"];
    const STATISTICS: &'static [&'static str] = &["time_ns"];
}

fn options<Row: Table>(group_rows: usize) -> ArrowWriterOptions {
    let zstd = Compression::ZSTD(ZstdLevel::default());
    let mut properties = WriterProperties::builder()
        .set_compression(if Row::IS_COMPRESSED { zstd } else { Compression::UNCOMPRESSED })
        .set_dictionary_enabled(false)
        .set_statistics_enabled(EnabledStatistics::None)
        .set_data_page_row_count_limit(PAGE_ROWS)
        .set_max_row_group_row_count(Some(group_rows));
    for &column in Row::DELTAS {
        properties = properties.set_column_encoding(column.into(), Encoding::DELTA_BINARY_PACKED);
    }
    for &column in Row::DICTIONARIES {
        properties = properties.set_column_dictionary_enabled(column.into(), true);
    }
    for &column in Row::STATISTICS {
        properties = properties.set_column_statistics_enabled(column.into(), EnabledStatistics::Chunk);
    }
    // Without Arrow's schema in the metadata, readers take the column types from Parquet's: plain strings.
    ArrowWriterOptions::new().with_properties(properties.build()).with_skip_arrow_metadata(true)
}

/// Returns a Parquet file with these rows.
pub(crate) fn to_bytes<Row: Table>(rows: &[Row]) -> parquet::errors::Result<Vec<u8>> {
    let mut file = ArrowWriter::try_new_with_options(Vec::new(), Row::schema(), options::<Row>(ROW_GROUP_ROWS))?;
    file.write(&Row::batch(rows))?;
    file.into_inner()
}

/// Writes a stream of rows to a Parquet file.
pub(crate) struct TableWriter<Row: Table> {
    path: PathBuf,
    file: ArrowWriter<ChecksummedFile>,
    waiting: Vec<Row>,
    rows: u64,
    group_rows: usize,
}

impl<Row: Table> TableWriter<Row> {
    /// Creates the file at `path`, or replaces an existing one.
    pub(crate) fn create(path: PathBuf) -> Result<Self> {
        Self::create_in_groups(path, ROW_GROUP_ROWS)
    }

    /// As [`TableWriter::create`], with row groups of `group_rows`, at least one, which tests make small.
    pub(crate) fn create_in_groups(path: PathBuf, group_rows: usize) -> Result<Self> {
        let group_rows = group_rows.max(1);
        let file = File::create(&path).map_err(Error::io(&path, "cannot create the table"))?;
        let file = ChecksummedFile::new(file);
        let options = options::<Row>(group_rows);
        let file =
            ArrowWriter::try_new_with_options(file, Row::schema(), options).map_err(Error::parquet(&path, WRITE))?;
        Ok(Self { path, file, waiting: Vec::with_capacity(BATCH_ROWS), rows: 0, group_rows })
    }

    /// Adds rows. They are encoded in batches, and complete row groups are written to the file.
    pub(crate) fn push(&mut self, mut rows: &[Row]) -> Result<()> {
        while !rows.is_empty() {
            let room = self.group_room().min(BATCH_ROWS - self.waiting.len());
            let (now, later) = rows.split_at(rows.len().min(room));
            self.waiting.extend_from_slice(now);
            self.rows += now.len() as u64;
            rows = later;
            // At the end of a group the library writes the group to the file by itself.
            if self.waiting.len() == BATCH_ROWS || self.is_at_group_edge() {
                self.encode()?;
            }
        }
        Ok(())
    }

    /// Number of rows until the row group is full, at least one.
    pub(crate) fn group_room(&self) -> usize {
        self.group_rows - (self.rows % self.group_rows as u64) as usize
    }

    fn is_at_group_edge(&self) -> bool {
        self.rows.is_multiple_of(self.group_rows as u64)
    }

    /// Describes the row groups in the file if they contain all rows so far; `None` otherwise.
    pub(crate) fn checkpoint(&mut self) -> Result<Option<Checkpoint>> {
        if !self.is_at_group_edge() {
            return Ok(None);
        }
        // The library buffers small writes.
        self.file.sync().map_err(Error::io(&self.path, WRITE))?;
        let checkpoint = Checkpoint::new(self.file.flushed_row_groups(), self.file.inner().checksum());
        Ok(checkpoint.filter(|checkpoint| checkpoint.rows == self.rows))
    }

    fn encode(&mut self) -> Result<()> {
        self.file.write(&Row::batch(&self.waiting)).map_err(Error::parquet(&self.path, WRITE))?;
        self.waiting.clear();
        Ok(())
    }

    /// Number of rows so far.
    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    /// Writes the remaining rows and the footer, flushes the file to disk, and returns the number of rows.
    pub(crate) fn finish(mut self) -> Result<u64> {
        self.encode()?;
        let file = self.file.into_inner().map_err(Error::parquet(&self.path, WRITE))?;
        file.sync_all().map_err(Error::io(&self.path, "cannot flush the table to disk"))?;
        Ok(self.rows)
    }
}
