//! `analyze delta`: shows the effects of faults.

use clap::Args;

use super::{Answer, Query, grouped};
use crate::columns::DocumentedTable;
use crate::effects::delta;
use crate::grouped::Grouping;
use crate::load::Selection;
use crate::tables::table_row::Cells;
use crate::{Messages, Result, text};

pub(super) const HELP: &str = "\
A run with a part before its fault is compared with that part. A run whose fault lasts all the time is compared with \
the baselines of its sweep (outside of sweeps: runs without a fault) that have the same workload and cluster; they are \
found in --dir also when --pattern does not name them. Repeats of a label are pooled: geometric mean of the runs' \
ratios, 95 % t interval on their logarithm (against baselines Welch's, with their variation in it). With one run the interval \
is within-run, a block bootstrap in time, and shown in parentheses: the next run may lie outside of it. Runs in which the \
leader changed are pooled apart.

The noise floor is the largest ratio among runs that should show none: baselines between their own thirds and against \
each other, and null faults. Ratios within it are marked with ~. Significant ones are marked with *: p < 0.05 after Holm's correction \
over a sweep's experiments, and outside of the noise floor.

A row is a label, with its repeats pooled; with --by run it is a run. Other keys divide these rows: each group is \
compared with the same group before the fault, or in the baselines.";

/// The options of `analyze delta`.
#[derive(Debug, Default, Args)]
pub struct Delta {
    /// The operations and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    pub wide: bool,
}

impl Query for Delta {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "delta",
                "analyze delta",
                "one row a label (with --by run a run), kind and comparison",
                &[&delta::DeltaRow::describe()],
            )
            .with(&[("{metric}", &delta::METRICS)]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (analysis, runs) = grouped::load_effects(selection, &self.grouping, messages)?;
        let by_run = self.grouping.has("run");
        let (frame, mut text) = if by_run {
            let rows = delta::by_run(&analysis)?;
            (delta::frame_by_run(&rows)?, text::delta::by_run(&rows, self.wide)?)
        } else {
            let rows = delta::by_label(&analysis)?;
            (delta::frame_by_label(&rows)?, text::delta::by_label(&rows, self.wide)?)
        };
        delta::notes(&analysis).iter().for_each(|note| text.note(note));
        let notes = grouped::notes(&self.grouping, &runs, frame.height() == 0, !by_run);
        Ok(Answer::new(frame, text).with_notes(notes).with_saturation(analysis.listed()))
    }
}
