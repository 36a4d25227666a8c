//! Operations of groups in each second, with the columns of [`crate::per_run::throughput`].

use analyze_read::Result;
use analyze_read::load::Kinds;
use polars::prelude::*;

use super::expressions::{ascending, columns, count_by_outcome, counts, divide, union};
use super::{Grouping, OperationKey, PooledRun};
use crate::per_run::time_bins::Bins;
use crate::per_run::{NS_PER_S, seconds};

const COUNTS: [&str; 4] = ["ok", "failed", "unknown", "unsent"];

/// Returns a row for each bin and group of a pool. In a pool of several runs, rates are means over the runs.
pub fn table(runs: &[PooledRun<'_>], grouping: &Grouping, bins: Bins) -> Result<DataFrame> {
    let own_keys = grouping.key_columns(&[]);
    let keys = [&["from_ns"], &own_keys[..]].concat();
    let partials = grouping.read(runs, Kinds::Mix, &["second", "end_ns", "outcome"], |operations, _| {
        let from_ns = (col("end_ns") - col("end_ns") % lit(bins.length_ns)).alias("from_ns");
        count_by_outcome(operations.filter(col("second").is_not_null()).with_column(from_ns), &keys, &[]).collect()
    })?;
    let counted = partials.clone().lazy().group_by(columns(&keys)).agg(counts());
    let mut cells = lengths(runs, bins)?.lazy();
    if !own_keys.is_empty() {
        let groups = groups(runs, grouping, &partials)?.with_row_index("group", None);
        cells = cells.cross_join(groups, None).sort(["from_ns", "group"], ascending());
    } else if grouping.condition.is_some() && partials.height() == 0 {
        cells = cells.limit(0);
    }
    let join = JoinArgs { nulls_equal: true, maintain_order: MaintainOrderJoin::Left, ..JoinArgs::new(JoinType::Left) };
    let rows = cells.join(counted, columns(&keys), columns(&keys), join);
    let rates = [
        divide(col("ok"), col("length_s")).alias("ops_per_s"),
        divide(col("count") - col("ok"), col("count")).alias("not_ok_share"),
    ];
    let rows = rows.with_columns(COUNTS.map(|name| col(name).fill_null(lit(0)).cast(DataType::UInt64)));
    let mut selected = columns(&[&["second"], &own_keys[..], &["length_s"], &COUNTS].concat());
    selected.extend(rates.into_iter().chain(bins.range.is_zoomed().then(|| col("from_s"))));
    Ok(rows.select(selected).collect()?)
}

/// Returns each bin with the time for which workloads ran in it.
fn lengths(runs: &[PooledRun<'_>], bins: Bins) -> PolarsResult<DataFrame> {
    let ends_ns: Vec<i64> = runs.iter().map(|run| run.info.phases.end_ns()).collect();
    let last_ns = ends_ns.iter().copied().max().unwrap_or(0);
    let starts_ns = Vec::from_iter(bins.starts_ns(last_ns));
    let lengths_s = starts_ns
        .iter()
        .map(|from_ns| seconds(ends_ns.iter().map(|end_ns| (end_ns - from_ns).clamp(0, bins.length_ns)).sum()));
    df!(
        "from_ns" => &starts_ns,
        "from_s" => Vec::from_iter(starts_ns.iter().copied().map(seconds)),
        "second" => Vec::from_iter(starts_ns.iter().map(|from_ns| from_ns / NS_PER_S)),
        "length_s" => Vec::from_iter(lengths_s),
    )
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
