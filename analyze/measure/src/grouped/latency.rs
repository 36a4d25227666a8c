//! Latency of groups over time, with the columns of [`crate::per_run::latency`].

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns, divide_exactly};
use super::times::{self, Times};
use super::{Grouping, PooledRun};
use crate::per_run::time_bins::Bins;

const QUANTILES: [(&str, f64); 5] = [("min", 0.0), ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)];

/// Returns a row for each bin and group of a pool in which operations were due.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping, bins: Bins) -> Result<DataFrame> {
    let bin_ns = bins.length_ns;
    let own_keys = grouping.key_columns(&[]);
    let keys = [&["from_ns"], &own_keys[..]].concat();
    let mut times = Times::default();
    let partials = grouping.read(runs, Kinds::Mix, &times::COLUMNS_NEEDED, |operations, info| {
        let span_ns = bins.span_ns(info.phases.end_ns());
        let is_measured = col("intended_ns").gt_eq(lit(span_ns.start)).and(col("intended_ns").lt(lit(span_ns.end)));
        let from_ns = (col("intended_ns") - col("intended_ns") % lit(bin_ns)).alias("from_ns");
        times.reduce(operations.filter(is_measured).with_column(from_ns), &keys, &[])
    })?;
    let end_ns = runs.iter().map(|run| run.info.phases.end_ns()).max().unwrap_or(0);
    let mut selected = columns(&own_keys);
    selected.extend([
        divide_exactly(col("from_ns"), 1e9).alias("from_s"),
        divide_exactly((lit(end_ns) - col("from_ns")).clip_max(lit(bin_ns)), 1e9).alias("length_s"),
        col("ok"),
        (col("count") - col("ok")).alias("not_ok"),
    ]);
    for time in ["response", "service"] {
        selected.extend(
            QUANTILES.map(|(name, fraction)| {
                times.quantile_ms(time, "ok", lit(fraction)).alias(format!("{time}_{name}_ms"))
            }),
        );
    }
    selected.extend(
        QUANTILES.map(|(name, fraction)| times.percentile_ms(runs, fraction).alias(format!("response_due_{name}_ms"))),
    );
    Ok(times::merge(partials.lazy(), &keys, &[]).sort(keys, ascending()).select(selected).collect()?)
}
