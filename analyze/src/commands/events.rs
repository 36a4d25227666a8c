//! The table of what happened when, for SQL and Python.

use analyze_measure::model::select::{map, select};
use analyze_measure::per_run::events::{self, EventRow};
use analyze_measure::per_run::{samples, seconds};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::load::{CapacityRuns, Selection};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::layout;

use super::{Answer, Query, TimeWindow, time_window};

/// The options of the table `events`.
#[derive(Debug, Default)]
pub struct Events {
    /// The time that counts.
    pub window: TimeWindow,
}

impl Query for Events {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "events",
            "analyze query 'SELECT * FROM events'",
            "what happened when; one row per run and event. Leaders and alarms are sampled 10 times per second",
            &[&EventRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        let window = self.window.range();
        time_window::check(window, &runs)?;
        messages.warn_all(warn_missing(runs.iter().map(|run| &run.listed), &[Input::Samples]));
        let by_run = map(&runs, messages, |run| {
            let info = run.info()?;
            let samples = run.samples(&samples::COLUMNS_NEEDED)?;
            Ok(events::rows(&run.listed, &info, &run.cluster(&info.phases)?, &samples)?)
        })?;
        let shown_s = window.from_ns.map_or(f64::MIN, seconds)..window.to_ns.map_or(f64::MAX, seconds);
        let rows: Vec<_> = by_run.into_iter().flatten().filter(|row| shown_s.contains(&row.time_s)).collect();
        let frame = EventRow::frame(&rows)?;
        let text = layout::by_run(&frame)?;
        Ok(Answer::new(frame, text))
    }
}
