//! Converts recorded tables to frames. Data decoded by the `arrow` crate are passed to polars through the Arrow C data
//! interface, without a copy.

use std::mem::transmute;
use std::path::{Path, PathBuf};

use arrow_array::ffi::{FFI_ArrowArray, FFI_ArrowSchema, to_ffi};
use arrow_array::{Array, RecordBatch, RecordBatchReader};
use polars::prelude::*;
use polars_arrow::ffi::{ArrowArray, ArrowSchema, import_array_from_c, import_field_from_c};

use super::undamaged;
use crate::{Error, Result, interruption};

/// Returns a frame for each batch of the table at `path`, which `open` opens.
pub(super) fn frames<Batches: Iterator<Item = run_folder::Result<RecordBatch>>>(
    path: PathBuf,
    open: &dyn Fn() -> run_folder::Result<Batches>,
) -> Result<impl Iterator<Item = Result<DataFrame>> + use<Batches>> {
    let mut batches = undamaged(&path, || Ok(open()?))?;
    Ok(std::iter::from_fn(move || {
        let taken = |batch: run_folder::Result<_>| frame_from_batch(batch?).map_err(Error::unreadable(&path));
        undamaged(&path, || batches.next().map(taken).transpose()).transpose()
    }))
}

/// Decodes the batches of the recorded table at `path`.
pub fn read_batches(batches: impl RecordBatchReader, path: &Path) -> Result<DataFrame> {
    let empty = RecordBatch::new_empty(batches.schema());
    whole(std::iter::once(Ok(empty)).chain(batches).map(|batch| {
        interruption::check()?;
        Ok(frame_from_batch(batch.map_err(Error::unreadable(path))?)?)
    }))
}

/// Concatenates the frames.
pub(super) fn whole(mut frames: impl Iterator<Item = Result<DataFrame>>) -> Result<DataFrame> {
    frames.try_fold(DataFrame::empty(), |mut whole, frame| {
        whole.vstack_mut_owned(frame?)?;
        Ok(whole)
    })
}

/// Passes a batch to polars without a copy. Each column goes by itself, so that it can be freed by itself.
pub fn frame_from_batch(batch: RecordBatch) -> PolarsResult<DataFrame> {
    let columns = batch.schema_ref().fields().iter().zip(batch.columns()).map(|(field, column)| {
        let (array, schema) = to_ffi(&column.to_data()).map_err(|error| polars_err!(ComputeError: "{error}"))?;
        // SAFETY: the interface prescribes how both crates lay out these structs, and `arrow` has just filled them in.
        let array = unsafe {
            let schema = transmute::<FFI_ArrowSchema, ArrowSchema>(schema);
            import_array_from_c(transmute::<FFI_ArrowArray, ArrowArray>(array), import_field_from_c(&schema)?.dtype)?
        };
        Ok(Series::from_arrow(field.name().into(), array)?.into_column())
    });
    DataFrame::new(batch.num_rows(), columns.collect::<PolarsResult<_>>()?)
}
