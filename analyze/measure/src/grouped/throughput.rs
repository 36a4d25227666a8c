//! Operations of groups in each second, with the columns of [`crate::per_run::throughput`].

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{OUTCOME_COUNTS, ascending, columns, count_by_outcome, counts, divide, union};
use super::{Grouping, OperationKey, PooledRun, bins};
use crate::per_run::time_bins::Bins;

/// Returns a row for each bin and group of a pool. In a pool of several runs, rates are means over the runs.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping, bins: Bins) -> Result<DataFrame> {
    let grouping = &grouping.without_phase();
    let own_keys = grouping.key_columns(&[]);
    let keys = [&["from_ns"], &own_keys[..]].concat();
    let partials = grouping.read(runs, Kinds::Mix, &["second", "end_ns", "outcome"], |operations, _| {
        let from_ns = (col("end_ns") - col("end_ns") % lit(bins.length_ns)).alias("from_ns");
        count_by_outcome(operations.filter(col("second").is_not_null()).with_column(from_ns), &keys, &[]).collect()
    })?;
    let counted = partials.clone().lazy().group_by(columns(&keys)).agg(counts());
    let mut rows = bins::fill(runs, grouping, bins, groups(runs, grouping, &partials)?, counted)?;
    if grouping.condition.is_some() && partials.height() == 0 {
        rows = rows.limit(0);
    }
    let rows = rows.with_columns(OUTCOME_COUNTS.map(|name| col(name).fill_null(lit(0)).cast(DataType::UInt64)));
    let mut selected = bins::key_columns(grouping);
    selected.extend(columns(&OUTCOME_COUNTS));
    selected.push(divide(col("ok"), col("length_s")).alias("ops_per_s"));
    selected.push(divide(col("failed"), col("count")).alias("not_ok_share"));
    Ok(rows.select(selected).collect()?)
}

/// Returns the groups in order. Grouped by member alone, these include the members that got no request.
fn groups(runs: &[PooledRun<'_>], grouping: &Grouping, partials: &DataFrame) -> PolarsResult<LazyFrame> {
    let keys = grouping.key_columns(&[]);
    let mut groups = partials.clone().lazy().select(columns(&keys)).sort(keys, ascending());
    if grouping.operation_keys() == [OperationKey::Member] && grouping.condition.is_none() {
        let members: Vec<&str> = runs.iter().flat_map(|run| &run.info.members).map(String::as_str).collect();
        groups = union(vec![df!("member" => members)?.lazy(), groups])?;
    }
    Ok(groups.unique_stable(None, UniqueKeepStrategy::First))
}
