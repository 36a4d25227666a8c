//! Exact quantiles of groups.
//!
//! polars reduces each part of a run to one row for each group and outcome. The times of each row are sorted once, and
//! the row keeps their index. Totals over parts, runs, phases and kinds are groups of these few rows, whose quantiles
//! are looked up across the sorted parts, without sorting again.

use std::sync::Arc;

use findings::Estimate;
use polars::prelude::*;
use run_folder::operation::Outcome;
use stats::sorted::Sorted;

use super::PooledRun;
use super::expressions::{columns, count_by_outcome, counts, divide_exactly, is_counted_as};

/// The columns of `operations` that [`Times::reduce`] needs.
pub(super) const COLUMNS_NEEDED: [&str; 4] = ["intended_ns", "start_ns", "end_ns", "outcome"];

/// The times of an operation, in the order of the summary's columns.
pub(super) const TIMES: [&str; 2] = ["response_due", "service"];

/// The sorted times that partial rows refer to.
#[derive(Debug, Clone, Default)]
pub(crate) struct Times(Arc<Vec<Sorted>>);

impl Times {
    /// Groups operations by `keys` and outcome, into `count`, `sums`, and the indices [`TIMES`].
    pub(super) fn reduce(&mut self, operations: LazyFrame, keys: &[&str], sums: &[Expr]) -> PolarsResult<DataFrame> {
        let times = [
            (col("end_ns") - col("start_ns")).alias("service"),
            (col("end_ns") - col("intended_ns")).alias("response_due"),
        ];
        let mut rows =
            count_by_outcome(operations.with_columns(times), keys, &[&columns(&TIMES), sums].concat()).collect()?;
        let parts = Arc::make_mut(&mut self.0);
        for time in TIMES {
            let first = parts.len() as u32;
            for list in rows.column(time)?.list()?.amortized_iter().flatten() {
                parts.push(sort(list.as_ref().i64()?));
            }
            rows.with_column(Column::new(time.into(), (first..parts.len() as u32).collect::<Vec<_>>()))?;
        }
        Ok(rows)
    }

    /// A quantile of a time in milliseconds, over all operations; null where its rank is above the acknowledged ones.
    pub(super) fn quantile_ms(&self, time: &str, fraction: Expr) -> Expr {
        let times = self.clone();
        let look_up = move |inputs: &mut [Column]| {
            let rows = times.merged(&inputs[0])?.into_iter().zip(inputs[1].i64()?.iter());
            let times_ns = rows.map(|(sorted, rank)| sorted.at(usize::try_from(rank?).ok()?).map(|ns| ns as f64));
            Ok(times_ns.collect::<Float64Chunked>().into_column())
        };
        divide_exactly(
            map_multiple(look_up, [col(time), rank(col("count"), fraction)], |_, inputs| Ok(as_float(&inputs[0]))),
            1e6,
        )
    }

    /// A percentile of a time over all operations of these runs in milliseconds, or its lower bound. Without a quantile, it
    /// is the mean.
    pub(super) fn statistic_ms(&self, time: &str, runs: &[PooledRun<'_>], quantile: Option<f64>) -> Expr {
        let times = self.clone();
        let deadline_ms = runs.iter().map(|run| run.info.deadline_ms).reduce(f64::min).unwrap_or(0.0);
        map_multiple(
            move |inputs| {
                let rows = times.merged(&inputs[0])?.into_iter().zip(inputs[1].u64()?.iter());
                let values = rows.map(|(ok_ns, due)| {
                    let estimate = match quantile {
                        Some(quantile) => Estimate::percentile(&ok_ns, due? as usize, quantile, deadline_ms),
                        None => Estimate::mean(&ok_ns, due? as usize, deadline_ms),
                    };
                    Some(estimate?.value)
                });
                Ok(values.collect::<Float64Chunked>().into_column())
            },
            [col(time), col("count")],
            |_, inputs| Ok(as_float(&inputs[0])),
        )
    }

    /// Returns the times for each list of indices.
    fn merged(&self, lists: &Column) -> PolarsResult<Vec<Sorted>> {
        let rows = lists.list()?.amortized_iter().flatten().map(|indices| {
            let mut sorted = Sorted::default();
            indices.as_ref().u32()?.iter().flatten().for_each(|index| sorted.add(&self.0[index as usize]));
            Ok(sorted)
        });
        rows.collect()
    }
}

fn sort(times_ns: &Int64Chunked) -> Sorted {
    Sorted::new(match times_ns.cont_slice() {
        Ok(without_nulls) => without_nulls.iter().copied().collect(),
        Err(_) => times_ns.iter().flatten().collect(),
    })
}

fn as_float(input: &Field) -> Field {
    Field::new(input.name().clone(), DataType::Float64)
}

/// Merges partial rows by `keys`, into [`counts`], `sums`, and the indices of the acknowledged operations' times.
pub(super) fn merge(partials: LazyFrame, keys: &[&str], sums: &[Expr]) -> LazyFrame {
    let times = TIMES.map(|time| col(time).filter(is_counted_as(Outcome::Ok)));
    partials.group_by(columns(keys)).agg([&counts(), sums, &times].concat())
}

/// The index of a quantile among `count` values, as [`stats::nearest_rank`] has it; 0 without values.
pub(super) fn rank(count: Expr, fraction: Expr) -> Expr {
    ((count.cast(DataType::Float64) * fraction).ceil() - lit(1.0)).clip_min(lit(0.0)).cast(DataType::Int64)
}

/// The column `response_due_bound_from`, given the columns of these percentiles.
pub(super) fn first_bound(quantiles: impl DoubleEndedIterator<Item = (&'static str, f64)>) -> Expr {
    let name = quantiles.rev().fold(lit(NULL).cast(DataType::String), |later, (name, fraction)| {
        let has_failed = rank(col("count"), lit(fraction)).gt_eq(col("ok").cast(DataType::Int64));
        when(has_failed.and(col(format!("response_due_{name}_ms")).is_not_null())).then(lit(name)).otherwise(later)
    });
    name.alias("response_due_bound_from")
}
