//! `analyze causes`: shows what the members' samples reveal during a fault.

use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::causes::CausesRow;
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::text;
use clap::Args;

use super::{Answer, Query};

pub(super) const HELP: &str = "\
`from` is the value before the fault, or in the baselines if the fault lasts the whole run. `to` is the value during \
or after the fault. `noise` is the normal variation: the largest ratio seen with no fault or a null fault.

A metric is `raised` if it at least doubled, its ratio exceeds normal variation, and the increase exceeds a minimum \
(the column `least` in --format csv). For a disk without a fault, the minimum is 10 ms for fsync and 25 ms for \
commits, which are etcd's limits for a healthy disk.

Percentiles of fsync, backend commit and peer round-trip time are interpolated from etcd's histograms, whose buckets \
double in size, so differences within a bucket are only estimates. A disk counts as stalled if it completes fewer \
than 20 calls during the fault. Its slowest call is then shown as a lower bound (>=). A lower bound can show that a \
metric is raised, but not that it is normal. A call still in progress when the fault ends counts as during the fault.";

/// The options of `analyze causes`.
#[derive(Debug, Default, Args)]
pub struct Causes {
    /// Show all rows and columns, including normal values
    ///
    /// Formats other than `table` always include them.
    #[arg(long)]
    pub wide: bool,
}

impl Query for Causes {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "causes",
            "analyze causes",
            "which resource metrics rose during the fault; one row per run, member and metric",
            &[&CausesRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::load(selection, &Needs::new(&[Need::References, Need::Causes]), messages)?;
        messages.warn_all(warn_missing(analysis.listed(), &[Input::Samples]));
        let rows: Vec<_> = analysis.selected().flat_map(|run| run.results.causes.to_vec()).collect();
        Ok(Answer::new(CausesRow::frame(&rows)?, text::causes::table(&rows, self.wide)?))
    }
}
