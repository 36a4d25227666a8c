//! Adds the columns that SQL derives to the batches of a run's file of operations or samples, for callers that stream it.

use std::sync::Arc;

use analyze_read::load::{Run, RunInfo, frame_from_batch};
use analyze_read::{Error, Result};
use arrow_array::{
    ArrayRef, BooleanArray, Float64Array, Int64Array, LargeStringArray, RecordBatch, TimestampNanosecondArray,
};
use arrow_schema::Field;
use findings::cluster::leader_periods::Leadership;
use polars::prelude::*;

use super::recorded::{Deriver, Recorded};
use super::response_due::LowerBounds;

/// The derived columns of one run's table.
pub struct DerivedColumns {
    table: Recorded,
    names: Vec<String>,
    run: Run,
    info: RunInfo,
    leadership: Leadership,
    bounds: LowerBounds,
}

impl DerivedColumns {
    /// Reads what these columns need besides the table.
    ///
    /// # Errors
    /// When the run cannot be read.
    pub fn new(table: Recorded, run: Run, names: Vec<String>) -> Result<Self> {
        let info = run.info()?;
        let needs_roles = names.iter().any(|name| name == "role");
        let leadership = if needs_roles { run.cluster(&info.phases)?.leadership } else { Leadership::default() };
        Ok(Self { table, names, run, info, leadership, bounds: LowerBounds::default() })
    }

    fn names(&self) -> Vec<&str> {
        self.names.iter().map(String::as_str).collect()
    }

    /// Returns the columns of the file that each batch must have.
    pub fn inputs(&self) -> Vec<&str> {
        self.table.file_columns(&self.table.own_columns(&self.names()))
    }

    /// Returns the derived columns of a batch.
    ///
    /// # Errors
    /// When the batch lacks an input, or has it with another type.
    pub fn derive(&self, batch: &RecordBatch) -> Result<Vec<(Field, ArrayRef)>> {
        let Self { table, run, info, leadership, bounds, .. } = self;
        let inputs = self.inputs().into_iter().map(|name| batch.schema().index_of(name));
        let inputs = inputs.collect::<Result<Vec<_>, _>>().and_then(|indices| batch.project(&indices));
        let rows = frame_from_batch(inputs.map_err(Error::unreadable(run.folder.dir()))?)?;
        let deriver = Deriver { table: *table, run, info, leadership, bounds };
        let own = deriver.frame(rows, &table.own_columns(&self.names()))?;
        let frame = table.with_factors(own, run, &self.names())?;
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
        DataType::Boolean => Arc::new(column.bool()?.iter().collect::<BooleanArray>()),
        DataType::Datetime(..) => {
            Arc::new(column.datetime()?.physical().iter().collect::<TimestampNanosecondArray>().with_timezone("UTC"))
        }
        _ => Arc::new(column.str()?.iter().collect::<LargeStringArray>()),
    })
}
