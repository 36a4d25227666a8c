//! Computes empirical distributions of latencies as a dense grid of exact quantiles.

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::phases::Phase;

use super::group_by::group_items;
use super::phase_groups::{PhaseGroup, PhaseGroups};
use super::summary::main_kind_of;
use super::{KindDetail, divide_exactly, stack};
use crate::table_row::{Documented, documented};

/// Fractions are multiples of 1 / `STEP`, so that each is exactly the decimal number that a user would type.
const STEP: f64 = 100_000.0;

/// Returns the fractions of the grid, ninety for each additional nine: 0 to 0.9 in steps of 0.01, to 0.99 in steps of
/// 0.001 and so on up to 0.9999, and 1 for the maximum.
pub fn fractions() -> Vec<f64> {
    let nines = [(0..90_000, 1000), (90_000..99_000, 100), (99_000..99_900, 10), (99_900..99_991, 1)];
    let steps = nines.into_iter().flat_map(|(steps, by)| steps.step_by(by));
    steps.chain([100_000]).map(|step| f64::from(step) / STEP).collect()
}

/// Describes the columns: a row is a quantile of the operations of a kind and phase.
pub fn describe() -> Vec<Documented> {
    let usual = documented! {
        "run", "text", "run folder name";
        "label", "text", "the run's label, shared by its repeats";
        "kind", "text", "operation kind, such as put";
        "phase", "text", "phase, such as before, during or after the fault";
        "operations", "count", "number of operations in the distribution, including failed ones";
        "fraction", "share", "share of the operations that took at most the time of this row";
        "response_due_ms", "ms",
            "response time at this quantile (nearest rank); null if it falls among failed operations, which rank last";
    };
    let service = Documented::new("service_ms", "ms", "service time, from sending, at this quantile; likewise");
    usual.iter().copied().chain([Documented { is_wide: true, ..service }]).collect()
}

/// Computes the distributions of one run, for each kind and phase of [`super::summary`], whose columns `operations` has.
pub fn table(operations: &DataFrame, info: &RunInfo, kinds: KindDetail) -> PolarsResult<DataFrame> {
    let mut groups = PhaseGroups::from_run(operations, info, true)?;
    if kinds == KindDetail::Total {
        let total = main_kind_of(groups.iter().map(|group| group.kind.as_str())).to_owned();
        groups.retain(|group| group.kind == total);
    }
    let names = df!("run" => [info.run.as_str()], "label" => [info.label.as_str()])?;
    quantiles(&groups, names.new_from_index(0, groups.len()))
}

/// Returns a row for each group and each fraction that its number of operations supports: below the maximum, those with
/// at least one operation above. `names` has a row for each group, with the first columns of the result.
pub(crate) fn quantiles(groups: &[PhaseGroup], names: DataFrame) -> PolarsResult<DataFrame> {
    let grid = fractions();
    let mut row_groups = Vec::new();
    let mut row_fractions = Vec::new();
    let mut times_ns = [Vec::new(), Vec::new()];
    for (index, group) in (0..).zip(groups) {
        let count = group.requests.counts.due() as usize;
        let supported = grid.iter().filter(|&&fraction| stats::is_supported(count, fraction));
        let (fractions, ranks): (Vec<f64>, Vec<usize>) =
            supported.filter_map(|&fraction| Some((fraction, stats::nearest_rank(count, fraction)?))).unzip();
        for (column, ok_ns) in times_ns.iter_mut().zip([&group.requests.response_ns, &group.requests.service_ns]) {
            column.extend(ok_ns.at_each(&ranks));
        }
        row_fractions.extend(fractions);
        row_groups.resize(row_fractions.len(), index);
    }
    let descriptions = df!(
        "kind" => groups.iter().map(|group| group.kind.as_str()).collect::<Vec<_>>(),
        "phase" => groups.iter().map(|group| group.phase.as_str()).collect::<Vec<_>>(),
        "operations" => groups.iter().map(|group| group.requests.counts.due()).collect::<Vec<_>>(),
    )?;
    let row_groups = IdxCa::from_vec(PlSmallStr::EMPTY, row_groups);
    let descriptions = names.columns().iter().chain(descriptions.columns());
    let mut columns = descriptions.map(|column| column.take(&row_groups)).collect::<PolarsResult<Vec<_>>>()?;
    columns.push(Column::new("fraction".into(), row_fractions));
    for (name, times_ns) in ["response_due_ms", "service_ms"].into_iter().zip(times_ns) {
        columns.push(divide_exactly(&Column::new(name.into(), times_ns), 1e6)?);
    }
    DataFrame::new(row_groups.len(), columns)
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
    Ok(main_kind_of(table.column("kind")?.str()?.iter().flatten()))
}
