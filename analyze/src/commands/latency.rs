//! The percentiles of each second, for SQL and Python.

use analyze_measure::grouped::{self, Grouping, PooledRun};
use analyze_measure::per_run::NS_PER_S;
use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::per_run::time_bins::Bins;
use analyze_measure::table_row::{Cells, Documented};
use analyze_read::load::{CapacityRuns, Selection};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_render::output;
use polars::prelude::*;

use super::grouped::select_runs;
use super::{Answer, Query};

const SECOND: Documented = Documented {
    name: "second",
    unit: "s",
    meaning: "second in which the operations were due, from the end of the warm-up",
};

/// The options of the table `latency_by_second`.
#[derive(Debug, Default)]
pub struct Latency {
    /// The operations and their groups.
    pub grouping: Grouping,
}

impl Query for Latency {
    fn describe() -> Vec<DocumentedTable> {
        let columns = LatencyRow::describe().into_iter().filter(|column| column.name != "length_s");
        let columns: Vec<_> = columns.map(|column| if column.name == "from_s" { SECOND } else { column }).collect();
        let row = "the table latency with bins of one second; one row per run and second";
        vec![
            DocumentedTable::new("latency_by_second", "analyze query", row, &[&columns])
                .with(&[("{time}", &["response_due"])]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (runs, grouping) = select_runs(selection, CapacityRuns::Keep, &self.grouping, messages)?;
        let frame = super::grouped::table(&runs, &grouping, messages, by_second)?;
        if (&frame["ok"] + &frame["not_ok"])?.as_materialized_series().equal(0)?.any() {
            messages.warn(
                "some seconds have no percentiles, because no request was due in them; in a closed loop these are the \
                 worst ones, in which all clients were waiting, so look at throughput too",
            );
        }
        let text = output::text::by_run(&frame)?;
        Ok(Answer::new(frame, text).with_grouping(&self.grouping, &runs, messages))
    }
}

/// Returns a row for each second of a pool, and for each group that has requests at all.
fn by_second(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let bins = grouped::latency::table(runs, grouping, Bins::SECONDS)?;
    let end_ns = runs.iter().map(|run| run.info.phases.end_ns()).max().unwrap_or(0);
    let seconds: Vec<i64> = (0..).take_while(|second| second * NS_PER_S < end_ns && bins.height() > 0).collect();
    let mut cells = df!(SECOND.name => seconds)?.lazy();
    let mut keys: Vec<Expr> = grouping.key_columns(&[]).into_iter().map(col).collect();
    if !keys.is_empty() {
        let groups = bins.clone().lazy().select(&keys).unique_stable(None, UniqueKeepStrategy::First);
        cells = cells.cross_join(groups, None);
    }
    keys.insert(0, col(SECOND.name));
    let mut values = vec![col("ok").fill_null(lit(0)), col("not_ok").fill_null(lit(0))];
    values.extend(bins.get_column_names_owned().into_iter().filter(|name| name.starts_with("response_due")).map(col));
    let bins = bins.lazy().with_column(col("from_s").cast(DataType::Int64).alias(SECOND.name));
    let join = JoinArgs { nulls_equal: true, maintain_order: MaintainOrderJoin::Left, ..JoinArgs::new(JoinType::Left) };
    Ok(cells.join(bins, &keys, &keys, join).select([keys, values].concat()).collect()?)
}
