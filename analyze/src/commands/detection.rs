//! `analyze detection`: shows when clients felt a fault and when members noticed it.

use clap::Args;
use polars::prelude::DataFrame;

use super::open_runs::{as_if_faulted, map, select};
use super::{Answer, Query};
use crate::load::{CapacityRuns, Run, RunInfo, Selection};
use crate::tables::detection::{self, Context, DetectionRow};
use crate::tables::table_row::TableRow;
use crate::{Messages, Result, text};

pub(super) const HELP: &str = "\
All times count from the fault's injection. Clients felt a fault when more than half of the operations of one kind that asked \
one member were slower than the 95th percentile of those before it (or failed), for 0.3 s at least and for longer than at any \
time before it. A member noticed it when its log, or a counter of its /metrics page, showed more of a sign within a second than \
within any second before. Both are looked for until 1 s after the fault's end.

Signs in logs are dated by the lines' own timestamps; counters are read once a second by default, so that what only they show may be \
a second late. External clusters have no logs here. Runs without a fault are taken as if there had been one in \
their middle third: what they show are false alarms.";

/// The options of `analyze detection`.
#[derive(Debug, Default, Args)]
pub struct Detection {
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    pub wide: bool,
}

impl Query for Detection {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
        let mut detected = map(&runs, messages, |run| {
            let operations = run.operations(&detection::COLUMNS_NEEDED)?;
            let facts = as_if_faulted(run, run.facts(&operations)?);
            of_run(run, &operations, &facts)
        })?;
        // The sort is stable, so repeats stay ordered by time.
        detected.sort_by(|a, b| a.factors.reading_order(&b.factors));
        let text = text::detection::table(&detected, self.wide)?;
        Ok(Answer::new(DetectionRow::frame(&detected)?, text).with_saturation(&runs))
    }
}

/// Returns when the fault of one run was felt and noticed. `facts` must have a fault window, also for a baseline.
pub(super) fn of_run(run: &Run, operations: &DataFrame, facts: &RunInfo) -> Result<DetectionRow> {
    let samples = run.samples(&detection::READS_OF_SAMPLES)?;
    let context = Context { factors: &run.factors, leader_changes: &run.leader_changes(facts)? };
    Ok(detection::row(operations, &samples, facts, &context)?)
}
