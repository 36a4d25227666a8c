//! Latency of groups over time, with the columns of [`crate::per_run::latency`].

use std::slice;

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns};
use super::times::{self, Times};
use super::{Grouping, PooledRun, bins};
use crate::per_run::latency::{Onsets, QUANTILES};
use crate::per_run::stack;
use crate::per_run::time_bins::{Bins, onsets_ns};

/// Returns a row for each bin of a pool, and for each group that has operations at all.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping, bins: Bins) -> Result<DataFrame> {
    let grouping = &grouping.without_phase();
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
    let percentile = |time: &str, (name, quantile): (&str, f64)| {
        times.statistic_ms(time, runs, Some(quantile)).alias(format!("{time}_{name}_ms"))
    };
    let service = [("p50", 0.5), ("p99", 0.99)].map(|quantile| percentile("service", quantile));
    let values = times::merge(partials.clone().lazy(), &keys, &[])
        .with_columns(QUANTILES.map(|quantile| percentile("response_due", quantile)))
        .with_columns([&[times::first_bound(QUANTILES.into_iter())], &service[..]].concat());
    let groups = partials.clone().lazy().select(columns(&own_keys)).sort(own_keys, ascending());
    let mut rows = bins::fill(runs, grouping, bins, groups.unique_stable(None, UniqueKeepStrategy::First), values)?;
    if partials.height() == 0 {
        rows = rows.limit(0);
    }
    let mut selected = bins::key_columns(grouping);
    selected.extend(["ok", "failed"].map(|name| col(name).fill_null(lit(0)).cast(DataType::UInt64)));
    selected.extend(QUANTILES.map(|(name, _)| col(format!("response_due_{name}_ms"))));
    selected.extend(columns(&["response_due_bound_from", "service_p50_ms", "service_p99_ms"]));
    Ok(rows.select(selected).collect()?)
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
