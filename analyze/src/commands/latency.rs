//! The percentiles of each second, for SQL and Python.

use analyze_measure::grouped::{Grouping, TableKind};
use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::table_row::Cells;
use analyze_read::load::{CapacityRuns, Selection};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::layout;
use polars::prelude::*;

use super::grouped::{select_runs, table};
use super::{Answer, BinWidth, Query, TimeWindow};

/// The options of the table `latency_by_second`.
#[derive(Debug, Default)]
pub struct Latency {
    /// The operations and their groups.
    pub grouping: Grouping,
    /// The time that counts.
    pub window: TimeWindow,
    /// The bins of time.
    pub bins: BinWidth,
}

impl Query for Latency {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "latency",
            "analyze plot --kind latency --format csv",
            "latency over time; one row per run and bin, by when operations were due. One that a fault caught in flight \
             counts as due at the start of that fault. In SQL, latency_by_second has bins of one second",
            &[&LatencyRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (runs, grouping) = select_runs(selection, CapacityRuns::Keep, &self.window.cut(&self.grouping), messages)?;
        let bins = self.bins.divide(&runs)?;
        let frame = table(&runs, &grouping, TableKind::Latency(bins), messages)?;
        if (&frame["ok"] + &frame["failed"])?.as_materialized_series().equal(0)?.any() {
            messages.warn(
                "some bins have no percentiles, because no request was due in them; in a closed loop these are the \
                 worst ones, in which all clients were waiting, so look at throughput too",
            );
        }
        let text = layout::by_run(&frame)?;
        Ok(Answer::new(frame, text).with_grouping(&self.window.cut(&self.grouping), &runs, messages))
    }
}
