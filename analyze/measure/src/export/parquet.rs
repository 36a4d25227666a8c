//! Writes a frame as a Parquet file.

use arrow_array::RecordBatchReader;
use arrow_array::ffi_stream::RecordBatchStreamReader;
use parquet::arrow::ArrowWriter;
use parquet::basic::{Compression, ZstdLevel};
use parquet::errors::Result;
use parquet::file::properties::WriterProperties;
use polars::prelude::*;

use super::arrow::stream_views;

/// Writes the frame, compressed with zstd.
pub fn write(frame: &DataFrame, out: &mut Vec<u8>) -> Result<()> {
    let mut stream = stream_views(frame);
    // SAFETY: the interface prescribes how both crates lay out the struct, and polars has just filled it in.
    let batches = unsafe { RecordBatchStreamReader::from_raw((&raw mut stream).cast()) }?;
    let compression = Compression::ZSTD(ZstdLevel::default());
    let properties = WriterProperties::builder().set_compression(compression).build();
    let mut writer = ArrowWriter::try_new(out, batches.schema(), Some(properties))?;
    for batch in batches {
        writer.write(&batch?)?;
    }
    writer.close().map(|_| ())
}
