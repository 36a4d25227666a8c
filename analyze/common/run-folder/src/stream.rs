//! Streams a run's tables as Arrow batches, decoded by several threads, for readers of all rows of a long run.
//!
//! With n threads, each decodes every n-th row group and holds one at a time. So memory is bounded by n groups, and the
//! groups are returned in their order.

use std::fs::File;
use std::num::NonZero;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc::{self, Receiver};

use arrow_array::{RecordBatch, RecordBatchReader};
use arrow_schema::ArrowError;
use arrow_schema::SchemaRef;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReaderBuilder};

use crate::reader::{self, damaged};
use crate::{AppRow, Error, FaultEvent, FinalKey, Operation, Result, RunFolder, Sample};

/// A table of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecordedTable {
    /// One row for each operation that was due.
    Operations,
    /// One row for each fault event.
    Faults,
    /// One row for each sampled value.
    Samples,
    /// One row for each key at the end of the run; older folders have none.
    FinalState,
    /// One row for each request and incident of the application; runs without one have none.
    App,
}

impl RecordedTable {
    /// Returns the path of the table's file.
    pub fn path(self, folder: &RunFolder) -> std::path::PathBuf {
        match self {
            Self::Operations => folder.operations_parquet(),
            Self::Faults => folder.faults_parquet(),
            Self::Samples => folder.samples_parquet(),
            Self::FinalState => folder.final_state_parquet(),
            Self::App => folder.app_parquet(),
        }
    }

    fn open(self, folder: &RunFolder, path: &Path) -> Result<ParquetRecordBatchReaderBuilder<File>> {
        match self {
            Self::Operations => reader::open::<Operation>(folder, path),
            Self::Faults => reader::open::<FaultEvent>(folder, path),
            Self::Samples => reader::open::<Sample>(folder, path),
            Self::FinalState => reader::open::<FinalKey>(folder, path),
            Self::App => reader::open::<AppRow>(folder, path),
        }
    }
}

/// An open table, which can be streamed any number of times.
#[derive(Debug, Clone)]
pub struct Source {
    folder: RunFolder,
    path: std::path::PathBuf,
    metadata: ArrowReaderMetadata,
    mask: ProjectionMask,
    schema: SchemaRef,
    rows: Range<u64>,
}

impl Source {
    /// Opens `columns` of a table, or all of them if none is named, in the file's order, and restricts the rows to
    /// those in `rows` that exist.
    pub fn open(folder: &RunFolder, table: RecordedTable, columns: &[String], rows: Range<u64>) -> Result<Self> {
        let path = table.path(folder);
        let metadata = table.open(folder, &path)?.metadata().clone();
        let metadata = ArrowReaderMetadata::try_new(metadata, ArrowReaderOptions::new())
            .map_err(|error| damaged(folder, &path, error.to_string()))?;
        let there = metadata.schema();
        let mut places = Vec::with_capacity(columns.len());
        for column in columns {
            let Ok(place) = there.index_of(column) else {
                let names: Vec<&str> = there.fields().iter().map(|field| field.name().as_str()).collect();
                return Err(Error::corrupt(
                    &path,
                    format!("the file has no column {column} (available: {})", names.join(", ")),
                ));
            };
            places.push(place);
        }
        places.sort_unstable();
        places.dedup();
        let (mask, schema) = match places.is_empty() {
            true => (ProjectionMask::all(), there.clone()),
            false => {
                let schema = there.project(&places).map_err(|error| damaged(folder, &path, error.to_string()))?;
                (ProjectionMask::roots(metadata.parquet_schema(), places), schema.into())
            }
        };
        let count = u64::try_from(metadata.metadata().file_metadata().num_rows()).unwrap_or(0);
        let to = rows.end.min(count);
        let rows = rows.start.min(to)..to;
        Ok(Self { folder: folder.clone(), path, metadata, mask, schema, rows })
    }

    /// The schema of the selected columns.
    pub fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    /// The table's file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the first `count` of the selected rows.
    pub fn head(&self, count: u64) -> Self {
        Self { rows: self.rows.start..self.rows.start + count.min(self.rows()), ..self.clone() }
    }

    /// Number of rows.
    pub fn rows(&self) -> u64 {
        self.rows.end - self.rows.start
    }

    /// Returns a stream of the rows. Decoding begins when the first batch is read.
    pub fn stream(&self) -> Stream {
        Stream { source: self.clone(), left: self.pieces().len(), parts: Vec::new(), next: 0 }
    }

    /// Starts the decoding threads, each with a share of the row groups.
    fn decode_apart(&self) -> std::io::Result<Vec<Receiver<Decoded>>> {
        let pieces = self.pieces();
        let threads = std::thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX).min(pieces.len());
        let part = |first: usize| {
            let own: Vec<Piece> = pieces.iter().skip(first).step_by(threads).cloned().collect();
            // Without a buffer, a thread blocks until its decoded group is received.
            let (decoded, part) = mpsc::sync_channel(0);
            let source = self.clone();
            std::thread::Builder::new().spawn(move || {
                // An error of sending means that the stream was dropped; the rest is not needed.
                own.iter().map(|piece| source.decode(piece)).try_for_each(|batch| decoded.send(batch).map_err(|_| ()))
            })?;
            Ok(part)
        };
        (0..threads).map(part).collect()
    }

    /// Returns the selected rows of each row group.
    fn pieces(&self) -> Vec<Piece> {
        let mut first = 0;
        let mut pieces = Vec::new();
        for (group, metadata) in self.metadata.metadata().row_groups().iter().enumerate() {
            let count = u64::try_from(metadata.num_rows()).unwrap_or(0);
            let from = self.rows.start.max(first);
            let to = self.rows.end.min(first + count);
            if from < to {
                pieces.push(Piece { group, offset: (from - first) as usize, count: (to - from) as usize });
            }
            first += count;
        }
        pieces
    }

    fn decode(&self, piece: &Piece) -> Decoded {
        // Each thread opens the file by itself, because a shared file has one shared position.
        let file = File::open(&self.path)?;
        let reader = ParquetRecordBatchReaderBuilder::new_with_metadata(file, self.metadata.clone())
            .with_row_groups(vec![piece.group])
            .with_projection(self.mask.clone())
            .with_offset(piece.offset)
            .with_limit(piece.count)
            .with_batch_size(piece.count)
            .build()?;
        let batches = reader.collect::<std::result::Result<Vec<_>, _>>();
        let batches = batches.map_err(|error| {
            ArrowError::ParquetError(
                damaged(&self.folder, &self.path, format!("the file is damaged: {error}")).to_string(),
            )
        })?;
        match <[RecordBatch; 1]>::try_from(batches) {
            Ok([batch]) => Ok(batch),
            Err(several) => arrow_select::concat::concat_batches(&self.schema, &several),
        }
    }
}

type Decoded = std::result::Result<RecordBatch, ArrowError>;

/// Selected rows of one row group.
#[derive(Debug, Clone)]
struct Piece {
    group: usize,
    offset: usize,
    count: usize,
}

/// Limit on decoding threads: more would hold more groups in memory, and disks are limited too.
const THREADS_MAX: usize = 8;

/// Iterator over batches in the order of rows, one per row group.
#[derive(Debug)]
pub struct Stream {
    source: Source,
    /// Empty before the first batch.
    parts: Vec<Receiver<Decoded>>,
    next: usize,
    left: usize,
}

impl Iterator for Stream {
    type Item = Decoded;

    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 {
            return None;
        }
        if self.parts.is_empty() {
            match self.source.decode_apart() {
                Ok(parts) => self.parts = parts,
                Err(error) => {
                    self.left = 0;
                    return Some(Err(error.into()));
                }
            }
        }
        let batch = self.parts[self.next].recv();
        self.next = (self.next + 1) % self.parts.len();
        self.left -= 1;
        // The thread panicked on damaged data and closed its channel.
        let batch = batch.unwrap_or_else(|_| {
            let error = damaged(&self.source.folder, &self.source.path, "the file is damaged".to_owned());
            Err(ArrowError::ParquetError(error.to_string()))
        });
        if batch.is_err() {
            self.left = 0;
        }
        Some(batch)
    }
}

impl RecordBatchReader for Stream {
    fn schema(&self) -> SchemaRef {
        self.source.schema()
    }
}
