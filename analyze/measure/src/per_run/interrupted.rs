//! Finds the requests that were in flight when a run was stopped. Nothing is known about their outcome.

use polars::prelude::*;
use run_folder::operation::ErrorKind;

use super::{integers, seconds};

pub(crate) const COLUMNS_NEEDED: [&str; 3] = ["intended_ns", "end_ns", "error"];

/// The requests that an interruption cut off.
#[derive(Debug, Clone, Copy)]
pub struct InterruptedRequests {
    /// Without those of the warm-up.
    pub count: u64,
    /// When the first of them was due.
    pub first_due_s: f64,
    /// When the first of them was cut off.
    pub at_s: f64,
}

impl InterruptedRequests {
    pub(crate) fn find(operations: DataFrame) -> PolarsResult<Option<Self>> {
        let rows = operations.lazy().filter(is_interrupted().and(col("intended_ns").gt_eq(lit(0)))).collect()?;
        let times_ns = integers(&rows, "intended_ns")?.min().zip(integers(&rows, "end_ns")?.min());
        Ok(times_ns.map(|(due_ns, end_ns)| Self {
            count: rows.height() as u64,
            first_due_s: seconds(due_ns),
            at_s: seconds(end_ns),
        }))
    }

    /// Whether some may have been due in a span of time. Its percentiles are then unknown, because the slowest requests
    /// are those that were cut off.
    pub fn were_due_in(self, (from_s, to_s): (f64, f64)) -> bool {
        self.first_due_s < to_s && from_s <= self.at_s
    }
}

pub(crate) fn is_interrupted() -> Expr {
    col("error").eq_missing(lit(ErrorKind::Interrupted.as_str()))
}
