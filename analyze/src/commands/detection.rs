//! `analyze detection`: shows when clients felt a fault and when members noticed it.

use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::detection::DetectionRow;
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::text;
use clap::Args;

use super::{Answer, Query};

pub(super) const HELP: &str = "\
All times are measured from the injection of the fault. Clients count as affected when most requests of one kind to \
one member fail or are slow (above their p95 before the fault). This must last at least 0.3 s, and longer \
than it ever did before the fault. A member has noticed the fault when a symptom in its log or /metrics counters \
exceeds its highest per-second rate before the fault. Both searches stop 1 s after the fault ends. `throughput` is \
when throughput returned to its earlier level.

Symptoms in logs use the timestamps of the log lines. Counters are read once per second by default, so their symptoms \
may be up to a second late. Logs are not recorded for external clusters. Runs without a fault are evaluated as if \
they had one in their middle third, so anything detected in them is a false alarm.";

/// The options of `analyze detection`.
#[derive(Debug, Default, Args)]
pub struct Detection {
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

impl Query for Detection {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "detection",
                "analyze detection",
                "how soon clients and members noticed the first fault after its injection; one row per run",
                &[&DetectionRow::describe()],
            )
            .with("{sign}", &analyze_measure::per_run::detection::SIGNS),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::load(selection, &Needs::new(&[Need::Detection]), messages)?;
        messages.warn_all(warn_missing(analysis.listed(), &[Input::FaultTime, Input::Samples]));
        let detected: Vec<_> = analysis.selected().map(|run| DetectionRow::clone(&run.results.detection)).collect();
        Answer::from_rows::<DetectionRow>(DetectionRow::frame(&detected)?, text::detection::table(&detected), self.wide)
    }
}
