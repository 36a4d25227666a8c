//! Distributions of latencies in groups, with the columns of [`crate::per_run::cdf`].

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns, union};
use super::summary::{self, KEYS};
use super::times::rank;
use super::{Grouping, PooledRun};
use crate::per_run::cdf::fractions;

/// Each time, with the column of its values and the number of operations that it is over.
const TIMES: [(&str, &str, &str); 3] =
    [("service", "service", "ok"), ("response", "response", "ok"), ("response_due", "response", "count")];

/// Returns a row for each group of a pool, kind, phase, time, and fraction that the number of operations supports.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let (groups, times) = summary::groups(runs, grouping, Kinds::Mix)?;
    let points =
        groups.with_row_index("group", None).cross_join(df!("fraction" => fractions())?.lazy(), None).collect()?;
    let rows = (0_i64..).zip(TIMES).map(|(position, (time, values, count))| {
        let has_one_above = (rank(col(count), col("fraction")) + lit(1)).lt(col(count).cast(DataType::Int64));
        let is_supported = col(count).gt(lit(0)).and(has_one_above.or(col("fraction").gt_eq(lit(1.0))));
        points.clone().lazy().filter(is_supported).with_columns([
            lit(position).alias("position"),
            lit(time).alias("time"),
            col(count).alias("operations"),
            times.quantile_ms(values, count, col("fraction")).alias("value_ms"),
        ])
    });
    let selected = [&grouping.key_columns(&KEYS)[..], &KEYS, &["time", "operations", "fraction", "value_ms"]].concat();
    Ok(union(rows.collect())?
        .sort(["group", "position", "fraction"], ascending())
        .select(columns(&selected))
        .collect()?)
}
