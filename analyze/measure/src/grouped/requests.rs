//! Counts every request in one cell of a grid of due time and response time. Nothing is sampled, and memory depends on
//! the occupied cells instead of the requests.

use analyze_read::Result;
use analyze_read::load::Kinds;
use findings::app::{display_name, is_failed, row_phase};
use polars::prelude::*;
use run_folder::app::{AppKind, AppOutcome};
use run_folder::operation::Outcome;

use super::{Grouping, PooledRun, cell_text};
use crate::per_run::interrupted::is_interrupted;
use crate::per_run::time_bins::TimeRange;
use crate::per_run::{group_by, integers, ms, outcomes, seconds};
use crate::table_row::{TableRow, table_row};

/// The columns of an application's requests, with the names that `operations` uses.
pub const APP_COLUMNS: [&str; 6] = ["kind", "phase", "outcome", "intended_ns", "end_ns", "response_ms"];
/// A logarithm has no zero, so the lowest row also has everything faster.
pub const FASTEST_MS: f64 = 0.01;

table_row! {
    /// The requests in a cell.
    pub(crate) struct CellRow {
        outcome: &'static str, "text", "ok, failed, unknown or unsent";
        from_s: f64, "s", "start of the time in which the requests were due, from the end of the warm-up";
        to_s: f64, "s", "end of that time";
        from_ms: Option<f64>, "ms", "lower limit of their time until the response or failure; null if unsent";
        to_ms: Option<f64>, "ms", "upper limit of that time";
        count: u64, "count", "requests in the cell";
    }
}

/// The size of the cells.
#[derive(Debug, Clone, Copy)]
pub struct Grid {
    /// The time that is shown.
    pub range: TimeRange,
    /// End of the longest workload.
    pub end_ns: i64,
    /// Cells along the axis of due time.
    pub columns: i32,
    /// Cells for each factor of ten in response time.
    pub rows_per_decade: i32,
}

/// A place in the grid, for one outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Cell {
    /// How its requests ended.
    pub outcome: Outcome,
    /// Its index along the axis of due time.
    pub column: i32,
    /// Row 0 starts at 1 ms. An unsent request has no response time, and so no row.
    pub row: Option<i32>,
}

impl Grid {
    /// Returns the time at which a column starts.
    pub fn time_s(&self, column: i32) -> f64 {
        seconds(self.range.until(self.end_ns).start + i64::from(column) * self.column_ns())
    }

    /// Returns log10 of the milliseconds at which a row starts.
    pub fn log_ms(&self, row: i32) -> f64 {
        f64::from(row) / f64::from(self.rows_per_decade)
    }

    fn column_ns(&self) -> i64 {
        let shown_ns = self.range.until(self.end_ns);
        (shown_ns.end - shown_ns.start - 1).max(0) / i64::from(self.columns) + 1
    }

    /// Returns the row that holds a response time.
    pub fn row(&self, response_ms: f64) -> i32 {
        (response_ms.max(FASTEST_MS).log10() * f64::from(self.rows_per_decade)).floor() as i32
    }
}

/// The requests of one group in one run.
pub struct Layer {
    run: String,
    /// One row with the keys of the group.
    keys: DataFrame,
    /// The number of requests in each cell.
    pub counts: PlHashMap<Cell, u64>,
}

impl Layer {
    /// Returns the values of these keys, as in `etcd1, put`.
    pub fn name(&self, keys: &[&str]) -> String {
        Vec::from_iter(keys.iter().map(|&key| cell_text(&self.keys[key], 0))).join(", ")
    }

    /// Counts the requests with certain outcomes.
    pub fn count(&self, is_counted: impl Fn(Outcome) -> bool) -> u64 {
        self.counts.iter().filter(|(cell, _)| is_counted(cell.outcome)).map(|(_, count)| count).sum()
    }

    /// Returns a row for each occupied cell, which begins with the run, the single row of `names` and the keys.
    pub fn frame(&self, names: &DataFrame, grid: &Grid) -> PolarsResult<DataFrame> {
        let mut cells = Vec::from_iter(&self.counts);
        cells.sort_unstable_by_key(|(cell, _)| (cell.column, cell.outcome as u8, cell.row));
        let rows = Vec::from_iter(cells.into_iter().map(|(cell, &count)| CellRow {
            outcome: cell.outcome.as_str(),
            from_s: grid.time_s(cell.column),
            to_s: grid.time_s(cell.column + 1),
            from_ms: cell.row.map(|row| if row > grid.row(0.0) { 10_f64.powf(grid.log_ms(row)) } else { 0.0 }),
            to_ms: cell.row.map(|row| 10_f64.powf(grid.log_ms(row + 1))),
            count,
        }));
        let names = df!("run" => [self.run.as_str()])?
            .hstack(names.columns())?
            .hstack(self.keys.drop_many(["outcome"]).columns())?;
        names.new_from_index(0, rows.len()).hstack(CellRow::frame(&rows)?.columns())
    }

    fn add(&mut self, requests: &DataFrame, grid: &Grid) -> PolarsResult<()> {
        // A closed loop may start its last requests just after the end of the workload; they go into the last column.
        let shown_ns = grid.range.until(i64::MAX);
        let column_ns = grid.column_ns();
        for rows in requests.clone().split_chunks() {
            let due_ns = integers(&rows, "intended_ns")?.cont_slice()?;
            let ends_ns = integers(&rows, "end_ns")?.cont_slice()?;
            for ((&due_ns, &end_ns), outcome) in due_ns.iter().zip(ends_ns).zip(outcomes(&rows)?) {
                if shown_ns.contains(&due_ns) {
                    let column = ((due_ns - shown_ns.start) / column_ns).min(i64::from(grid.columns - 1)) as i32;
                    let row = (outcome != Outcome::Unsent).then(|| grid.row(ms(end_ns.saturating_sub(due_ns))));
                    *self.counts.entry(Cell { outcome, column, row }).or_default() += 1;
                }
            }
        }
        Ok(())
    }
}

/// Counts the requests to etcd, or with `is_app` those to the application, in a layer for each group that has any.
pub fn count(run: &PooledRun<'_>, grouping: &Grouping, grid: &Grid, is_app: bool) -> Result<Vec<Layer>> {
    let keys = grouping.key_columns();
    let mut layers = PlIndexMap::default();
    if is_app {
        let condition = grouping.condition.as_ref().map_or(lit(true), |condition| condition.predicate());
        let requests = app_requests(run)?.lazy().filter(condition.clone());
        add_to_layers(&mut layers, &run.info.run, requests, &keys, grid)
            .map_err(|error| grouping.blame_condition(error))?;
    } else {
        grouping.read(run, Kinds::Mix, &["intended_ns", "end_ns", "outcome", "error"], |requests| {
            add_to_layers(&mut layers, &run.info.run, requests.lazy().filter(is_interrupted().not()), &keys, grid)
        })?;
    }
    Ok(layers.into_values().filter(|layer| !layer.counts.is_empty()).collect())
}

fn add_to_layers(
    layers: &mut PlIndexMap<String, Layer>,
    run: &str,
    requests: LazyFrame,
    keys: &[&str],
    grid: &Grid,
) -> PolarsResult<()> {
    for group in group_by::split(&requests.collect()?, keys)? {
        // Unlike a slice, this does not keep the whole part in memory.
        let first = group.take(&IdxCa::from_vec(PlSmallStr::EMPTY, vec![0]))?;
        let layer =
            Layer { run: run.to_owned(), keys: first.select(keys.iter().copied())?, counts: PlHashMap::default() };
        layers.entry(layer.name(keys)).or_insert(layer).add(&group, grid)?;
    }
    Ok(())
}

/// Returns [`APP_COLUMNS`] for the requests that `analyze app` counts. As there, one that was too slow has failed.
fn app_requests(PooledRun { run, info }: &PooledRun<'_>) -> Result<DataFrame> {
    let spec = run.listed.manifest.spec.workload.app.as_deref().expect("only runs with an application are selected");
    let mut rows = run.app_rows()?;
    rows.retain(|row| matches!(row.kind, AppKind::Probe | AppKind::Operation));
    rows.retain(|row| row.outcome != Some(AppOutcome::Interrupted));
    let phases = rows.iter().map(|row| row_phase(spec, &info.phases, row.kind, row.intended_ns..row.end_ns).as_str());
    let outcomes = rows.iter().map(|row| match row.outcome {
        Some(AppOutcome::Unsent) => Outcome::Unsent,
        _ if is_failed(spec, row) => Outcome::Failed,
        _ => Outcome::Ok,
    });
    Ok(df!(
        "kind" => Vec::from_iter(rows.iter().map(display_name)),
        "phase" => Vec::from_iter(phases),
        "outcome" => Vec::from_iter(outcomes.map(Outcome::as_str)),
        "intended_ns" => Vec::from_iter(rows.iter().map(|row| row.intended_ns)),
        "end_ns" => Vec::from_iter(rows.iter().map(|row| row.end_ns)),
        "response_ms" => Vec::from_iter(rows.iter().map(|row| ms(row.end_ns.saturating_sub(row.intended_ns)))),
    )?)
}
