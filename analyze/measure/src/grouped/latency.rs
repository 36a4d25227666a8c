//! Latency of groups over time, with the columns of [`crate::per_run::latency`].

use std::slice;

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns, divide_exactly};
use super::times::{self, Times};
use super::{Grouping, PooledRun};
use crate::per_run::latency::Onsets;
use crate::per_run::stack;
use crate::per_run::time_bins::{Bins, onsets_ns};

const QUANTILES: [(&str, f64); 5] = [("min", 0.0), ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)];

/// Returns a row for each bin and group of a pool in which operations were due.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping, bins: Bins) -> Result<DataFrame> {
    let bin_ns = bins.length_ns;
    let own_keys = grouping.key_columns(&[]);
    let keys = [&["from_ns"], &own_keys[..]].concat();
    let mut times = Times::default();
    let mut partials = Vec::new();
    for run in runs {
        let time_ns = request_time_ns(run)?;
        let span_ns = bins.span_ns(run.info.phases.end_ns());
        partials.push(grouping.read(slice::from_ref(run), Kinds::Mix, &times::COLUMNS_NEEDED, |operations, _| {
            let is_measured = col("time_ns").gt_eq(lit(span_ns.start)).and(col("time_ns").lt(lit(span_ns.end)));
            let from_ns = (col("time_ns") - col("time_ns") % lit(bin_ns)).alias("from_ns");
            let measured = operations.with_column(time_ns.clone().alias("time_ns")).filter(is_measured);
            times.reduce(measured.with_column(from_ns), &keys, &[])
        })?);
    }
    let partials = stack(partials)?.unwrap_or_default();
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

/// Returns [`Onsets::time_ns`] as an expression.
fn request_time_ns(PooledRun { run, info }: &PooledRun<'_>) -> Result<Expr> {
    let onsets_ns = onsets_ns(&run.listed, info);
    if onsets_ns.is_empty() {
        return Ok(col("intended_ns"));
    }
    let onsets = Onsets::new(&onsets_ns, &run.operations(&["intended_ns", "end_ns", "outcome"])?, info)?;
    Ok(map_multiple(
        move |inputs| {
            let requests = inputs[0].i64()?.into_no_null_iter().zip(inputs[1].i64()?.into_no_null_iter());
            let times_ns = requests.map(|(intended_ns, end_ns)| onsets.time_ns(intended_ns, end_ns));
            Ok(Int64Chunked::from_iter_values(inputs[0].name().clone(), times_ns).into_column())
        },
        [col("intended_ns"), col("end_ns")],
        |_, inputs| Ok(inputs[0].clone()),
    ))
}
