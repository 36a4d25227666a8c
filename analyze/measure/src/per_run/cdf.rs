//! Computes empirical distributions of latencies as a dense grid of exact quantiles.

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::phases::Phase;

use super::group_by::group_items;
use super::{groups, ms, stack};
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
    /// A quantile of a time of the operations of a kind and phase.
    pub struct CdfRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        kind: String, "text", "operation kind, such as put";
        phase: Phase, "text", "phase, such as before, during or after the fault";
        time: &'static str, "text",
            "latency type: service (timed from sending), response (from the scheduled start) or response_due (like \
             response, with unacknowledged operations ranked slowest)";
        operations: u64, "count", "number of operations in the distribution";
        fraction: f64, "share", "share of operations that took at most value_ms";
        value_ms: Option<f64>, "ms",
            "latency at this quantile (nearest rank); null if it falls among operations without a response";
    }
}

/// Computes the distributions of one run, for each kind and phase of [`super::summary`] and each of three times:
/// `service` (end - start of ok operations), `response` (end - intended, likewise) and `response_due` (over all
/// operations due, where those without an answer rank above all others; over acknowledged operations alone, a cluster
/// that loses every slow operation would look fast). It has the fractions of the grid that the number of operations
/// supports: below the maximum, those with at least one operation above. `operations` has the columns [`COLUMNS_NEEDED`].
pub fn table(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<DataFrame> {
    rows(operations, facts, |_, _| true)
}

/// Returns only the rows of [`table`] that plots draw.
pub fn plotted_table(operations: &DataFrame, facts: &RunInfo) -> PolarsResult<DataFrame> {
    rows(operations, facts, |is_total, time| is_total && time == "response_due")
}

/// `is_wanted` gets whether a row covers all requests, and its time.
fn rows(operations: &DataFrame, facts: &RunInfo, is_wanted: fn(bool, &str) -> bool) -> PolarsResult<DataFrame> {
    let fractions = fractions();
    let groups = groups::by_kind_and_phase(operations, facts)?;
    let total = super::summary::main_kind_of(groups.keys().map(|((_, kind), _)| kind.as_str()));
    let mut rows: Vec<CdfRow> = Vec::new();
    for (((_, kind), phase), group) in &groups {
        for time in ["service", "response", "response_due"].into_iter().filter(|time| is_wanted(kind == total, time)) {
            let sorted = if time == "service" { &group.service_ns } else { &group.response_ns };
            let count = if time == "response_due" { group.counts.due() as usize } else { sorted.len() };
            let row = |&fraction: &f64| {
                let rank = stats::nearest_rank(count, fraction)?;
                Some(CdfRow {
                    run: facts.run.clone(),
                    label: facts.label.clone(),
                    kind: kind.clone(),
                    phase: *phase,
                    time,
                    operations: count as u64,
                    fraction,
                    value_ms: sorted.at(rank).map(ms),
                })
            };
            rows.extend(fractions.iter().filter(|&&q| stats::is_supported(count, q)).filter_map(row));
        }
    }
    CdfRow::frame(&rows)
}

/// Combines several runs without a fault: the geometric mean over the runs of each quantile that all of them have, in
/// phase `all`. `None` without runs.
///
/// Columns: `kind`, `time`, `runs`, `fraction`, `value_ms`.
pub fn geometric_mean(runs: &[&DataFrame]) -> PolarsResult<Option<DataFrame>> {
    let Some(all) = stack(runs.iter().copied().cloned())? else { return Ok(None) };
    let is_known = all.column("phase")?.str()?.equal(Phase::All.as_str()) & all.column("value_ms")?.is_not_null();
    let quantiles = all.filter(&is_known)?;
    let keys = quantiles.select(["kind", "time", "fraction"])?;
    let values: Vec<f64> = quantiles.column("value_ms")?.f64()?.into_no_null_iter().collect();
    let groups = group_items(&values, &keys)?;
    let counts: UInt64Chunked = groups.iter().map(|values| Some(values.len() as u64)).collect();
    let means: Float64Chunked = groups.iter().map(|values| stats::geometric_mean(values)).collect();
    let is_complete = counts.equal(runs.len() as u64);
    let mut frame = keys.unique_stable(None, UniqueKeepStrategy::First, None)?;
    frame.insert_column(2, counts.with_name("runs".into()).into_column())?;
    frame.with_column(means.with_name("value_ms".into()).into_column())?;
    frame.filter(&is_complete)?.sort(keys.get_column_names_owned(), SortMultipleOptions::default()).map(Some)
}

/// Returns the kind that covers all requests in the table of a single run, or of its baselines.
pub fn total_kind(table: &DataFrame) -> PolarsResult<&str> {
    Ok(super::summary::main_kind_of(table.column("kind")?.str()?.iter().flatten()))
}
