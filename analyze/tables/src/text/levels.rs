//! Prints latencies by phase.

use polars::prelude::*;

use crate::layout;
use crate::layout::{Column as Shown, TextTable};

/// Returns the printed table of a frame of [`crate::effects::levels::LevelRow`]s.
pub fn table(levels: &DataFrame) -> PolarsResult<TextTable> {
    let mut table = layout::from_frame(levels, &Shown::all(&levels.drop("run_names")?, "label"), Some("label"))?;
    table
        .legend("response_due_ms: geometric mean over the runs; low, high: its 95 % confidence interval (Student's t)");
    Ok(table)
}
