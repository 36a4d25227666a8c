//! Distributions of latencies in groups, with the columns of [`crate::per_run::cdf`].

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns};
use super::summary::{self, KEYS};
use super::times::{TIMES, rank};
use super::{Grouping, PooledRun};
use crate::per_run::cdf::fractions;

/// Returns a row for each group of a pool, kind, phase, and fraction that the number of operations supports.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let (groups, times) = summary::groups(runs, grouping, Kinds::Mix)?;
    let points = groups.with_row_index("group", None).cross_join(df!("fraction" => fractions())?.lazy(), None);
    let has_one_above = (rank(col("count"), col("fraction")) + lit(1)).lt(col("count").cast(DataType::Int64));
    let is_supported = col("count").gt(lit(0)).and(has_one_above.or(col("fraction").gt_eq(lit(1.0))));
    let mut selected = columns(&[&grouping.key_columns(&KEYS)[..], &KEYS].concat());
    selected.extend([col("count").alias("operations"), col("fraction")]);
    selected.extend(TIMES.map(|time| times.quantile_ms(time, col("fraction")).alias(format!("{time}_ms"))));
    Ok(points.filter(is_supported).sort(["group", "fraction"], ascending()).select(selected).collect()?)
}
