//! Prints distributions of latencies.

use polars::prelude::*;

use crate::layout;
use crate::layout::{Importance, TextTable};

/// Returns the printed table: a few fractions, one row for each run, kind and phase.
pub fn table(cdf: &DataFrame) -> PolarsResult<TextTable> {
    const SHOWN: [(f64, &str); 9] = [
        (0.0, "min"),
        (0.1, "p10"),
        (0.5, "p50"),
        (0.9, "p90"),
        (0.95, "p95"),
        (0.99, "p99"),
        (0.999, "p99.9"),
        (0.9999, "p99.99"),
        (1.0, "max"),
    ];
    let keys: Vec<Expr> =
        cdf.get_column_names_owned().into_iter().take_while(|name| name != "fraction").map(col).collect();
    let quantiles = SHOWN
        .map(|(fraction, name)| col("response_due_ms").filter(col("fraction").eq(lit(fraction))).first().alias(name));
    // Grouping by text is slow, and few rows are shown.
    let is_shown: BooleanChunked =
        cdf.column("fraction")?.f64()?.iter().map(|row| SHOWN.iter().any(|&(shown, _)| row == Some(shown))).collect();
    let table = layout::by_run(&cdf.filter(&is_shown)?.lazy().group_by_stable(keys).agg(quantiles).collect()?)?;
    let mut table = table.with_importance(Importance::Low, &["min", "p10", "p90", "p95", "p99.99"]);
    table.legend("response times in ms, of all operations that were due; failed ones rank as the slowest");
    table.legend("a percentile is shown as - if there were too few operations, or too many timeouts, to compute it");
    table.hint("use --format csv for the full distribution");
    Ok(table)
}
