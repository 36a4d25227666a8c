//! The bins of time of a pool, with the columns of [`crate::per_run::time_bins::BinColumns`].

use std::collections::BTreeSet;

use polars::prelude::*;
use run_folder::phases::Phase;

use super::expressions::{ascending, columns};
use super::{Grouping, PooledRun};
use crate::per_run::time_bins::{Bins, bin_phase};
use crate::per_run::{NS_PER_S, seconds};

/// Returns a row for each bin and each of `groups`, joined with `values` by `from_ns` and the keys. The counts of a pool
/// are totals, and so is `length_s`.
pub(super) fn fill(
    runs: &[PooledRun<'_>],
    grouping: &Grouping,
    bins: Bins,
    groups: LazyFrame,
    values: LazyFrame,
) -> PolarsResult<LazyFrame> {
    let own_keys = grouping.key_columns(&[]);
    let mut cells = frame(runs, bins)?.lazy();
    if !own_keys.is_empty() {
        cells = cells.cross_join(groups.with_row_index("group", None), None).sort(["from_ns", "group"], ascending());
    }
    let keys = columns(&[&["from_ns"], &own_keys[..]].concat());
    let join = JoinArgs { nulls_equal: true, maintain_order: MaintainOrderJoin::Left, ..JoinArgs::new(JoinType::Left) };
    Ok(cells.join(values, &keys, &keys, join))
}

/// Returns the columns that identify a row of [`fill`].
pub(super) fn key_columns(grouping: &Grouping) -> Vec<Expr> {
    columns(&[&grouping.key_columns(&[])[..], &["second", "from_s", "length_s", "phase"]].concat())
}

fn frame(runs: &[PooledRun<'_>], bins: Bins) -> PolarsResult<DataFrame> {
    let last_ns = runs.iter().map(|run| run.info.phases.end_ns()).max().unwrap_or(0);
    let starts_ns: Vec<i64> = bins.starts_ns(last_ns).collect();
    let mut lengths_s = Vec::new();
    let mut phases = Vec::new();
    for &from_ns in &starts_ns {
        let running = runs.iter().map(|run| &run.info.phases).filter(|phases| from_ns < phases.end_ns());
        let spans = running.map(|phases| (phases, from_ns..(from_ns + bins.length_ns).min(phases.end_ns())));
        lengths_s.push(seconds(spans.clone().map(|(_, span_ns)| span_ns.end - from_ns).sum()));
        phases.push(pool_phases(spans.map(|(phases, span_ns)| bin_phase(phases, &span_ns)).collect()));
    }
    df!(
        "from_ns" => &starts_ns,
        "second" => starts_ns.iter().map(|from_ns| from_ns / NS_PER_S).collect::<Vec<_>>(),
        "from_s" => starts_ns.iter().copied().map(seconds).collect::<Vec<_>>(),
        "length_s" => lengths_s,
        "phase" => phases,
    )
}

fn pool_phases(phases: BTreeSet<Phase>) -> Option<&'static str> {
    match phases.first() {
        _ if phases.contains(&Phase::Edge) => Some(Phase::Edge.as_str()),
        Some(only) if phases.len() == 1 => Some(only.as_str()),
        _ => None,
    }
}
