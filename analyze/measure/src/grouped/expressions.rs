//! Expressions that the grouped tables share.

use polars::prelude::*;
use run_folder::operation::Outcome;

use crate::per_run::metric::Metric;
use crate::sql::recorded;
use crate::sql::text_keys::group_by_text;

/// The outcome that a partial row counts for; null in rows without operations. `outcome` itself may be a key.
pub(super) const COUNTED_AS: &str = "counted_as";

pub(super) fn columns(names: &[&str]) -> Vec<Expr> {
    names.iter().copied().map(col).collect()
}

/// Groups operations by `keys` and outcome, into partial rows with `count` and `aggregates`.
pub(super) fn count_by_outcome(operations: LazyFrame, keys: &[&str], aggregates: &[Expr]) -> LazyFrame {
    let keys = if keys.contains(&"outcome") { keys.to_vec() } else { [keys, &["outcome"]].concat() };
    let aggregates = [&[len().cast(DataType::UInt64).alias("count")], aggregates].concat();
    let (numbers, texts): (Vec<&str>, Vec<&str>) =
        keys.into_iter().partition(|key| ["worker", "second", "from_ns"].contains(key));
    group_by_text(operations, &texts, &columns(&numbers), &aggregates).with_column(col("outcome").alias(COUNTED_AS))
}

pub(super) fn is_counted_as(outcome: Outcome) -> Expr {
    col(COUNTED_AS).eq_missing(lit(outcome.as_str()))
}

/// The columns of [`crate::per_run::summary::OutcomeCounts`].
pub(super) const OUTCOME_COUNTS: [&str; 5] = ["ok", "failed", "failed_not_applied", "failed_unknown", "failed_unsent"];

/// Sums partial rows into `count` and [`OUTCOME_COUNTS`].
pub(super) fn counts() -> Vec<Expr> {
    let by_outcome = Outcome::ALL
        .iter()
        .map(|&outcome| col("count").filter(is_counted_as(outcome)).sum().alias(Metric::Count(Some(outcome)).column()));
    let failed = col("count").filter(is_counted_as(Outcome::Ok).not()).sum().alias("failed");
    [col("count").sum(), failed].into_iter().chain(by_outcome).collect()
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
