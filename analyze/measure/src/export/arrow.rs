//! Passes tables to other libraries in the same process, through the Arrow C stream interface.

/// A table, re-exported for crates that do not depend on polars.
pub use polars::frame::DataFrame as Frame;
use polars::prelude::*;
use polars_arrow::array::StructArray;
use polars_arrow::datatypes::{ArrowDataType, Field};
/// What [`stream`] returns.
pub use polars_arrow::ffi::ArrowArrayStream;

use crate::per_run::with_signed_integers;

/// Returns a table as a stream of its rows. Integers are signed. Text is copied into the older layout (large UTF-8) that
/// every library reads.
pub fn stream(frame: &DataFrame) -> ArrowArrayStream {
    stream_at(frame, CompatLevel::oldest())
}

/// As [`stream`], without a copy of the text, for a reader that knows string views.
pub fn stream_views(frame: &DataFrame) -> ArrowArrayStream {
    stream_at(frame, CompatLevel::newest())
}

fn stream_at(frame: &DataFrame, level: CompatLevel) -> ArrowArrayStream {
    let mut frame = with_signed_integers(frame);
    frame.align_chunks_par();
    let fields = frame.columns().iter().map(|column| column.field().to_arrow(level)).collect();
    let rows = ArrowDataType::Struct(fields);
    let batches: Vec<_> = frame
        .iter_chunks(level, true)
        .map(|batch| {
            let height = batch.len();
            Ok(StructArray::new(rows.clone(), height, batch.into_arrays(), None).boxed())
        })
        .collect();
    polars_arrow::ffi::export_iterator(Box::new(batches.into_iter()), Field::new("".into(), rows, false))
}
