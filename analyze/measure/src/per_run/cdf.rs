//! Computes empirical distributions of latencies as a dense grid of exact quantiles.

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::phases::Phase;

use super::group_by::group_items;
use super::{KindDetail, groups, ms, stack};
use crate::table_row::{TableRow, table_row};

/// Columns of `operations` that the table reads.
pub const COLUMNS_NEEDED: [&str; 5] = groups::COLUMNS_NEEDED;

/// Fractions are multiples of 1 / `STEP`, so that each is exactly the decimal number that a user would type.
const STEP: f64 = 100_000.0;

/// Returns the fractions of the grid, ninety for each additional nine: 0 to 0.9 in steps of 0.01, to 0.99 in steps of
/// 0.001 and so on up to 0.9999, and 1 for the maximum.
pub fn fractions() -> Vec<f64> {
    let nines = [(0..90_000, 1000), (90_000..99_000, 100), (99_000..99_900, 10), (99_900..99_991, 1)];
    let steps = nines.into_iter().flat_map(|(steps, by)| steps.step_by(by));
    steps.chain([100_000]).map(|step| f64::from(step) / STEP).collect()
}

table_row! {
    /// A quantile of the operations of a kind and phase.
    pub struct CdfRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        kind: String, "text", "operation kind, such as put";
        phase: Phase, "text", "phase, such as before, during or after the fault";
        operations: u64, "count", "number of operations in the distribution, including failed ones";
        fraction: f64, "share", "share of the operations that took at most the time of this row";
        response_due_ms: Option<f64>, "ms",
            "response time at this quantile (nearest rank); null if it falls among failed operations, which rank last";
        #[wide] service_ms: Option<f64>, "ms", "service time, from sending, at this quantile; likewise";
    }
}

/// Computes the distributions of one run, for each kind and phase of [`super::summary`]. It has the fractions of the grid
/// that the number of operations supports: below the maximum, those with at least one operation above. `operations` has
/// the columns [`COLUMNS_NEEDED`].
pub fn table(operations: &DataFrame, facts: &RunInfo, kinds: KindDetail) -> PolarsResult<DataFrame> {
    let fractions = fractions();
    let groups = groups::by_kind_and_phase(operations, facts)?;
    let total = super::summary::main_kind_of(groups.keys().map(|((_, kind), _)| kind.as_str()));
    let mut rows: Vec<CdfRow> = Vec::new();
    for (((_, kind), phase), group) in &groups {
        if kinds == KindDetail::Total && kind != total {
            continue;
        }
        let count = group.counts.due() as usize;
        for &fraction in fractions.iter().filter(|&&fraction| stats::is_supported(count, fraction)) {
            let Some(rank) = stats::nearest_rank(count, fraction) else { continue };
            rows.push(CdfRow {
                run: facts.run.clone(),
                label: facts.label.clone(),
                kind: kind.clone(),
                phase: *phase,
                operations: count as u64,
                fraction,
                response_due_ms: group.response_ns.at(rank).map(ms),
                service_ms: group.service_ns.at(rank).map(ms),
            });
        }
    }
    CdfRow::frame(&rows)
}

/// Combines several runs without a fault: the geometric mean over the runs of each quantile that all of them have, in
/// phase `all`. `None` without runs.
///
/// Columns: `kind`, `runs`, `fraction`, `response_due_ms`.
pub fn geometric_mean(runs: &[&DataFrame]) -> PolarsResult<Option<DataFrame>> {
    let Some(all) = stack(runs.iter().copied().cloned())? else { return Ok(None) };
    let is_known =
        all.column("phase")?.str()?.equal(Phase::All.as_str()) & all.column("response_due_ms")?.is_not_null();
    let quantiles = all.filter(&is_known)?;
    let keys = quantiles.select(["kind", "fraction"])?;
    let values: Vec<f64> = quantiles.column("response_due_ms")?.f64()?.into_no_null_iter().collect();
    let groups = group_items(&values, &keys)?;
    let counts: UInt64Chunked = groups.iter().map(|values| Some(values.len() as u64)).collect();
    let means: Float64Chunked = groups.iter().map(|values| stats::geometric_mean(values)).collect();
    let is_complete = counts.equal(runs.len() as u64);
    let mut frame = keys.unique_stable(None, UniqueKeepStrategy::First, None)?;
    frame.insert_column(1, counts.with_name("runs".into()).into_column())?;
    frame.with_column(means.with_name("response_due_ms".into()).into_column())?;
    frame.filter(&is_complete)?.sort(keys.get_column_names_owned(), SortMultipleOptions::default()).map(Some)
}

/// Returns the kind that covers all requests in the table of a single run, or of its baselines.
pub fn total_kind(table: &DataFrame) -> PolarsResult<&str> {
    Ok(super::summary::main_kind_of(table.column("kind")?.str()?.iter().flatten()))
}
