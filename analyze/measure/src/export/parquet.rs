//! Writes a frame as a Parquet file.

use arrow_array::RecordBatchReader;
use arrow_array::ffi_stream::RecordBatchStreamReader;
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_writer::ArrowWriterOptions;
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
    // Arrow's schema would declare text as string views, which R cannot read and pyarrow cannot filter.
    let options = ArrowWriterOptions::new().with_properties(properties).with_skip_arrow_metadata(true);
    let mut writer = ArrowWriter::try_new_with_options(out, batches.schema(), options)?;
    for batch in batches {
        writer.write(&batch?)?;
    }
    writer.close().map(|_| ())
}
