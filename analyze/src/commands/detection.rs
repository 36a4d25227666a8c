//! `analyze detection`: shows when clients felt a fault and when members noticed it.

use clap::Args;

use super::{Answer, Query};
use crate::columns::DocumentedTable;
use crate::load::Selection;
use crate::model::{Analysis, Need, Needs};
use crate::tables::detection::DetectionRow;
use crate::tables::table_row::{Cells, TableRow};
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
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "detection",
                "analyze detection",
                "one row a run; times count from the fault's injection, with several faults from that of the first",
                &[&DetectionRow::describe()],
            )
            .with(&[("{sign}", &crate::tables::detection::SIGNS)]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::load(selection, &Needs::new(&[Need::Detection]), messages)?;
        let detected: Vec<_> = analysis.selected().filter_map(|run| run.results.detection.clone()).collect();
        let text = text::detection::table(&detected, self.wide)?;
        Ok(Answer::new(DetectionRow::frame(&detected)?, text).with_saturation(analysis.listed()))
    }
}
