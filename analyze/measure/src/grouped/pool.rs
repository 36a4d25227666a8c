//! Pools the runs whose operations are grouped together, and reads these operations.

use std::cmp::Ordering;

use analyze_read::load::{Kinds, Run, RunInfo, reading_order};
use analyze_read::{Error, Result, memory};
use findings::design::{effect_order, group};
use polars::prelude::*;

use super::{Grouping, Key, OperationKey, TableKind};
use crate::per_run::group_by::group_items;
use crate::sql::factors::{self, Factor};
use crate::sql::recorded::Recorded;
use crate::sql::scan::filter_rows;

/// Runs with the same factors; a single run unless [`Grouping::pools_runs`].
#[derive(Clone)]
pub struct Pool<'a> {
    /// One row with the columns that name the pool.
    keys: DataFrame,
    /// Its runs.
    pub runs: Vec<&'a Run>,
}

/// A run of a pool, with the phases by which its operations are grouped.
pub struct PooledRun<'a> {
    /// The run.
    pub run: &'a Run,
    /// Its phases and members.
    pub info: RunInfo,
}

impl Grouping {
    /// Returns the columns that name a pool.
    pub fn pool_factors(&self) -> Vec<&'static Factor> {
        let mut factors = self.factors();
        if !self.pools_runs() {
            let names = ["run", "label"];
            factors.retain(|factor| !names.contains(&factor.name));
            factors.splice(0..0, names.into_iter().filter_map(Factor::find));
        }
        factors
    }

    /// Adds the keys without which a pool would mix different applications, a label different experiments, or a
    /// fault's strength different faults or loads.
    pub fn with_experiments_apart(&self, runs: &[Run]) -> Self {
        if self.has("fault_value") && !self.has("label") && self.pools_runs() && has_unlike_runs(self, runs) {
            return self.with_label().with_experiments_apart(runs);
        }
        let labels = group(runs.iter().map(|run| &run.experiment), |a, b| a.label == b.label);
        let is_by_label = self.has("label") || self.has("experiment");
        let needed = [
            ("app", runs.iter().any(|run| run.app_name() != runs[0].app_name())),
            ("experiment", is_by_label && labels.iter().flatten().any(|name| name.within_sweep() != name.label)),
            ("sweep", is_by_label && labels.iter().any(|names| names.iter().any(|name| name.sweep != names[0].sweep))),
        ];
        let needed = needed.into_iter().filter(|(_, is_needed)| *is_needed && self.pools_runs());
        let mut grouping = self.clone();
        grouping.by.extend(needed.filter_map(|(name, _)| Factor::find(name)).map(Key::Factor));
        grouping
    }

    /// Divides runs into pools. Single runs keep their order; larger pools are ordered by their factors.
    pub fn pools<'a>(&self, runs: &'a [Run]) -> Result<Vec<Pool<'a>>> {
        let table = factors::table(self.pool_factors(), runs)?;
        let mut pools = Vec::new();
        for group in group_items(&runs.iter().zip(0..).collect::<Vec<_>>(), &table)? {
            let (runs, rows): (Vec<&Run>, Vec<i64>) = group.into_iter().unzip();
            let mut keys = table.slice(rows[0], 1);
            if self.pools_runs() {
                keys.with_column(Column::new("runs".into(), [runs.len() as u64]))?;
            }
            pools.push(Pool { keys, runs });
        }
        if self.pools_runs() {
            pools.sort_by(Pool::order);
        }
        Ok(pools)
    }

    /// Calls `take` with the operations of a run that meet the condition, in parts that have the keys and `columns`.
    pub(super) fn read(
        &self,
        PooledRun { run, info }: &PooledRun<'_>,
        kinds: Kinds,
        columns: &[&str],
        mut take: impl FnMut(DataFrame) -> PolarsResult<()>,
    ) -> Result<()> {
        let keys = self.operation_keys();
        let condition_columns = self.condition.as_ref().map(|condition| condition.columns()).unwrap_or_default();
        let mut needed = columns.to_vec();
        needed.extend(keys.iter().map(|key| key.source()));
        needed.extend(condition_columns.iter().map(PlSmallStr::as_str));
        needed.sort_unstable();
        needed.dedup();
        for part in Recorded::Operations.read(run, info, kinds, &needed)? {
            let mut part = part?;
            if let Some(condition) = &self.condition {
                part = filter_rows(&part, &part, condition.predicate()).map_err(|error| condition.failure(&error))?;
            }
            if keys.contains(&OperationKey::Member) {
                part.rename(OperationKey::Member.source(), OperationKey::Member.column().into())?;
            }
            take(part)?;
        }
        Ok(())
    }

    /// A condition can fail on values that its check did not have, as in a cast of text.
    pub(super) fn blame_condition(&self, error: PolarsError) -> Error {
        match &self.condition {
            Some(condition) => condition.failure(&error),
            None => error.into(),
        }
    }

    /// Returns the columns of the keys that split a run.
    pub fn key_columns(&self) -> Vec<&'static str> {
        self.operation_keys().into_iter().map(OperationKey::column).collect()
    }
}

/// The same strength may be a delay and a loss, or on the leader and on a follower.
fn has_unlike_runs(grouping: &Grouping, runs: &[Run]) -> bool {
    grouping.pools(runs).is_ok_and(|pools| pools.iter().any(Pool::is_mixed))
}

impl Pool<'_> {
    /// Compares key by key. Numbers and strengths are in numeric order, and missing ones come last.
    fn order(&self, other: &Self) -> Ordering {
        let [own, others] = [self, other].map(|pool| &pool.runs[0].factors);
        for (a, b) in self.keys.columns().iter().zip(other.keys.columns()) {
            let by_text = reading_order(&cell_text(a, 0), &cell_text(b, 0));
            let by_value = match (a.name().as_str(), own.condition.faults.first(), others.condition.faults.first()) {
                ("label" | "experiment", ..) => own.label_order(others),
                ("fault", Some(a), Some(b)) => effect_order(a.effect, b.effect),
                ("fault", a, b) => a.is_none().cmp(&b.is_none()),
                _ => first_number(a).total_cmp(&first_number(b)),
            };
            let order = by_value.then(by_text);
            if order.is_ne() {
                return order;
            }
        }
        Ordering::Equal
    }

    /// Whether it has runs of several experiments.
    fn is_mixed(&self) -> bool {
        self.runs.iter().any(|run| run.experiment != self.runs[0].experiment)
    }

    /// Computes a table of the pool's runs, and puts the columns that name the pool before it.
    pub fn table(&self, kind: TableKind, grouping: &Grouping) -> Result<DataFrame> {
        let rows = memory::remember(&self.runs, &(kind, grouping), DataFrame::estimated_size, || {
            let runs = self.runs.iter().map(|&run| Ok(PooledRun { run, info: run.info()? }));
            kind.compute(&runs.collect::<Result<Vec<_>>>()?, grouping)
        })?;
        Ok(self.keys.new_from_index(0, rows.height()).hstack(rows.columns())?)
    }
}

/// Joins the cells of a frame's first row, as in `etcd1, put`.
pub(super) fn first_row_text(keys: &DataFrame) -> String {
    let cells = keys.columns().iter().map(|column| cell_text(column, 0));
    cells.collect::<Vec<_>>().join(", ")
}

/// Names a group by one of its keys: text stands for itself, other values follow the name of their column.
pub fn cell_text(column: &Column, row: usize) -> String {
    let name = column.name();
    match column.get(row).unwrap_or_default() {
        AnyValue::Null => format!("no {name}"),
        AnyValue::Float64(value) => format!("{name} {value}"),
        value => value.get_str().map_or_else(|| format!("{name} {value}"), str::to_owned),
    }
}

fn first_number(column: &Column) -> f64 {
    column.f64().ok().and_then(|numbers| numbers.get(0)).unwrap_or(f64::INFINITY)
}
