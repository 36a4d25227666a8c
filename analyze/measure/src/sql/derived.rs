//! Adds the columns that SQL derives to the batches of a run's file of operations, for callers that stream it.

use std::sync::Arc;

use analyze_read::load::{Run, RunInfo, frame_from_batch};
use analyze_read::{Error, Result};
use arrow_array::{ArrayRef, Float64Array, Int64Array, LargeStringArray, RecordBatch};
use arrow_schema::Field;
use findings::cluster::leader_periods::Leadership;
use polars::prelude::*;

use super::recorded::{Deriver, OPERATIONS, Recorded};

/// The derived columns of one run's operations.
pub struct DerivedColumns {
    names: Vec<&'static str>,
    run: Run,
    info: RunInfo,
    leadership: Leadership,
}

impl DerivedColumns {
    /// Returns the names of all derived columns.
    pub fn names() -> impl Iterator<Item = &'static str> {
        OPERATIONS.iter().map(|column| column.name)
    }

    /// Reads what the columns with these [`Self::names`] need besides the operations.
    ///
    /// # Errors
    /// When the run cannot be read.
    pub fn new(run: Run, names: Vec<&'static str>) -> Result<Self> {
        let info = run.facts_beforehand()?;
        let leadership =
            if names.contains(&"role") { run.cluster(&info.phases)?.leadership } else { Leadership::default() };
        Ok(Self { names, run, info, leadership })
    }

    /// Returns the columns of the file that each batch must have.
    pub fn inputs(&self) -> Vec<&str> {
        Recorded::Operations.file_columns(&Recorded::Operations.own_columns(&self.names))
    }

    /// Returns the derived columns of a batch.
    ///
    /// # Errors
    /// When the batch lacks an input, or has it with another type.
    pub fn derive(&self, batch: &RecordBatch) -> Result<Vec<(Field, ArrayRef)>> {
        let table = Recorded::Operations;
        let path = self.run.folder.operations_parquet();
        let inputs = self.inputs().into_iter().map(|name| batch.schema().index_of(name));
        let inputs = inputs.collect::<Result<Vec<_>, _>>().and_then(|indices| batch.project(&indices));
        let rows = frame_from_batch(inputs.map_err(Error::unreadable(&path))?)?;
        let deriver = Deriver { table, run: &self.run, info: &self.info, leadership: &self.leadership };
        let own = deriver.frame(rows, &table.own_columns(&self.names))?;
        let frame = table.with_factors(own, &self.run, &self.names)?;
        let columns = frame.columns().iter().map(|column| {
            let array = to_array(column)?;
            Ok((Field::new(column.name().as_str(), array.data_type().clone(), true), array))
        });
        columns.collect()
    }
}

fn to_array(column: &Column) -> PolarsResult<ArrayRef> {
    Ok(match column.dtype() {
        DataType::Int64 => Arc::new(column.i64()?.iter().collect::<Int64Array>()),
        DataType::Float64 => Arc::new(column.f64()?.iter().collect::<Float64Array>()),
        _ => Arc::new(column.str()?.iter().collect::<LargeStringArray>()),
    })
}
