//! Distributions of latencies in groups, with the columns of [`crate::tables::cdf`].

use polars::prelude::*;

use super::summary::{self, KEYS};
use super::times::{self, columns, flatten, rank, to_ms, union};
use super::{Grouping, PooledRun};
use crate::Result;
use crate::load::Kinds;
use crate::tables::cdf::fractions;

/// Each time, with the list of its values and the number of operations that it is over.
const TIMES: [(&str, &str, &str); 3] =
    [("service", "service", "ok"), ("response", "response", "ok"), ("response_due", "response", "count")];

/// Returns a row for each group of a pool, kind, phase, time, and fraction that the number of operations supports.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let groups = summary::groups(runs, grouping, Kinds::Mix)?.with_row_index("group", None).collect()?;
    let keys = columns(&[&grouping.key_columns(&KEYS)[..], &KEYS].concat());
    let grid = df!("fraction" => fractions())?.lazy();
    let mut rows = Vec::new();
    for (position, (time, list, count)) in (0_i64..).zip(TIMES) {
        // A join would copy each list for every fraction, so the lists are laid end to end and indexed.
        let values = groups.clone().lazy().select([flatten(col(list))]).collect()?;
        let values = lit(values.column(list)?.as_materialized_series().clone());
        let ok = col("ok").cast(DataType::Int64);
        let extents = [
            col("group"),
            lit(position).alias("position"),
            (ok.clone().cum_sum(false) - ok.clone()).alias("offset"),
            ok,
            col(count).alias("operations"),
        ];
        let rank = rank(col("operations"), col("fraction"));
        let is_supported =
            col("fraction").gt_eq(lit(1.0)).or((rank.clone() + lit(1)).lt(col("operations").cast(DataType::Int64)));
        let index = when(rank.clone().lt(col("ok"))).then(col("offset") + rank).otherwise(lit(NULL));
        let points = (groups.clone().lazy().select([&keys[..], &extents].concat()))
            .cross_join(grid.clone(), None)
            .filter(col("operations").gt(lit(0)).and(is_supported))
            .with_columns([lit(time).alias("time"), to_ms(values.gather(index, false)).alias("value_ms")]);
        rows.push(points);
    }
    let ordered = union(rows)?.sort(["group", "position", "fraction"], times::ascending());
    Ok(ordered.select([keys, columns(&["time", "operations", "fraction", "value_ms"])].concat()).collect()?)
}
