//! Expressions for counts and exact quantiles of groups.
//!
//! Each part of a run is reduced to one row for each group and outcome, with its times in lists. Totals over parts, runs,
//! phases and kinds are groups of these few rows, and every quantile of a group is read from one sorted list.

use polars::prelude::*;
use run_folder::operation::Outcome;

use crate::sql::recorded;

/// The columns of `operations` that [`partial`] needs.
pub(super) const COLUMNS_NEEDED: [&str; 4] = ["intended_ns", "start_ns", "end_ns", "outcome"];

/// The times of an operation, in the order of the summary's columns.
pub(super) const TIMES: [&str; 2] = ["service", "response"];

/// The outcome that a partial row counts for; null in rows without operations. `outcome` itself may be a key.
pub(super) const COUNTED_AS: &str = "counted_as";

pub(super) fn columns(names: &[&str]) -> Vec<Expr> {
    names.iter().copied().map(col).collect()
}

/// Groups operations by `keys` and outcome, into `count`, the lists `service` and `response`, and `sums`.
pub(super) fn partial(operations: LazyFrame, keys: &[&str], sums: &[Expr]) -> LazyFrame {
    let times =
        [(col("end_ns") - col("start_ns")).alias("service"), (col("end_ns") - col("intended_ns")).alias("response")];
    count_by_outcome(operations.with_columns(times), keys, &[&columns(&TIMES), sums].concat())
}

/// Groups operations by `keys` and outcome, into `count` and `aggregates`.
pub(super) fn count_by_outcome(operations: LazyFrame, keys: &[&str], aggregates: &[Expr]) -> LazyFrame {
    let keys = if keys.contains(&"outcome") { keys.to_vec() } else { [keys, &["outcome"]].concat() };
    let aggregates = [&[len().cast(DataType::UInt64).alias("count")], aggregates].concat();
    operations.group_by(columns(&keys)).agg(aggregates).with_column(col("outcome").alias(COUNTED_AS))
}

pub(super) fn is_counted_as(outcome: Outcome) -> Expr {
    col(COUNTED_AS).eq_missing(lit(outcome.as_str()))
}

/// Sums partial rows into `count`, and a column for each outcome.
pub(super) fn counts() -> Vec<Expr> {
    let by_outcome =
        Outcome::ALL.iter().map(|&outcome| col("count").filter(is_counted_as(outcome)).sum().alias(outcome.as_str()));
    [col("count").sum()].into_iter().chain(by_outcome).collect()
}

/// Merges partial rows by `keys`, into [`counts`], `sums`, and the sorted times of acknowledged operations.
pub(super) fn merge(partials: LazyFrame, keys: &[&str], sums: &[Expr]) -> LazyFrame {
    let times = TIMES.map(|time| flatten(col(time).filter(is_counted_as(Outcome::Ok))));
    let ascending = SortOptions::default().with_multithreaded(false);
    let sorted = TIMES.map(|time| col(time).list().sort(ascending));
    partials.group_by(columns(keys)).agg([&counts(), sums, &times].concat()).with_columns(sorted)
}

pub(super) fn flatten(lists: Expr) -> Expr {
    lists.explode(ExplodeOptions { empty_as_null: false, keep_nulls: false })
}

/// The index of a quantile among `count` values, as [`stats::nearest_rank`] has it; 0 without values.
pub(super) fn rank(count: Expr, fraction: Expr) -> Expr {
    ((count.cast(DataType::Float64) * fraction).ceil() - lit(1.0)).clip_min(lit(0.0)).cast(DataType::Int64)
}

/// A quantile of a time over `count` operations in milliseconds; null where its rank is above the acknowledged ones.
pub(super) fn quantile_ms(time: &str, count: &str, fraction: f64) -> Expr {
    to_ms(col(time).list().get(rank(col(count), lit(fraction)), true))
}

pub(super) fn to_ms(times_ns: Expr) -> Expr {
    divide_exactly(times_ns, 1e6)
}

pub(super) fn divide_exactly(dividend: Expr, divisor: f64) -> Expr {
    dividend
        .cast(DataType::Float64)
        .map(move |column| recorded::divide_exactly(&column, divisor), |_, field| Ok(field.clone()))
}

/// The quotient; null, not NaN, where the divisor is 0.
pub(super) fn divide(dividend: Expr, divisor: Expr) -> Expr {
    let divisor = when(divisor.clone().gt(lit(0))).then(divisor).otherwise(lit(NULL));
    dividend.cast(DataType::Float64) / divisor.cast(DataType::Float64)
}

pub(super) fn ascending() -> SortMultipleOptions {
    SortMultipleOptions::default().with_nulls_last(true).with_maintain_order(true)
}

pub(super) fn union(frames: Vec<LazyFrame>) -> PolarsResult<LazyFrame> {
    concat(frames, UnionArgs { parallel: false, ..Default::default() })
}
