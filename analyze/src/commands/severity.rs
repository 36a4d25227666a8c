//! `analyze severity`: shows the loss of performance at each value of a fault, and the value from which it is too high.

use clap::Args;

use super::{Answer, Query, find_metrics, options};
use crate::columns::DocumentedTable;
use crate::effects::delta;
use crate::effects::severity::crossings::{self, CrossingRow, USUAL_PERCENT};
use crate::effects::severity::{self, USUAL};
use crate::load::Selection;
use crate::model::{Analysis, Need, Needs};
use crate::tables::table_row::{Cells, TableRow};
use crate::{Error, Messages, OptionName, Result, text};

pub(super) const HELP: &str = "\
Runs that differ in the value of their fault alone make a curve: one family (the label without the value), target, and \
comparison (mid: during/before; full: during/baseline). Repeats of a value are pooled as in `analyze delta`; runs in \
which the leader changed are points of their own, and no curve goes through them.

Lost is 1 - ratio of a throughput, and 1 - 1/ratio of a time: 50 % is half the throughput or twice the time. The danger \
zone begins where --begins percent are lost (throughput x0.9, times x1.11) and is certain where --certain percent are \
(x0.5, x2). Between measured values the logarithm of the ratio is taken to be linear in the fault's value; what lies outside \
of them is told as < or >, never extrapolated. The 95 % interval holds every value at which a t test over the runs \
would not tell what is lost from the threshold; where a value has one run only, its within-run interval takes the place, \
which is marked.

A curve that loses less under a more severe fault is flagged where the two intervals lie apart, and by more than the \
noise floor; with `leader changed` where that explains it.";

/// The options of `analyze severity`.
#[derive(Debug, Args)]
pub struct Severity {
    /// The metric to look at, as its column in `analyze delta` is named; can be given several times
    #[arg(long = "metric", value_name = "NAME", default_values_t = Self::default().metrics)]
    pub metrics: Vec<String>,
    /// Show the danger zone instead of the points: the value of the fault from which so much is lost
    #[arg(long)]
    pub crossings: bool,
    /// Percent lost at which the danger zone begins
    #[arg(long, value_name = "PERCENT", default_value_t = Self::default().begins, value_parser = options::percent)]
    pub begins: f64,
    /// Percent lost at which it is certain
    #[arg(long, value_name = "PERCENT", default_value_t = Self::default().certain, value_parser = options::percent)]
    pub certain: f64,
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    pub wide: bool,
}

impl Default for Severity {
    fn default() -> Self {
        let (begins, certain) = USUAL_PERCENT;
        Self { metrics: USUAL.map(String::from).to_vec(), crossings: false, begins, certain, wide: false }
    }
}

impl Query for Severity {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "severity",
                "analyze severity",
                "one row a family, target, kind, comparison, metric and value of the fault",
                &[&severity::SeverityRow::describe()],
            ),
            DocumentedTable::new(
                "crossings",
                "analyze severity --crossings",
                "one row a family, target, kind, comparison, metric and threshold",
                &[&CrossingRow::describe()],
            ),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let Self { metrics, crossings, begins, certain, wide } = self;
        let metrics = &find_metrics(metrics, &severity::metrics().collect::<Vec<_>>())?;
        for (option, percent) in [(OptionName::Begins, *begins), (OptionName::Certain, *certain)] {
            if !(percent > 0.0 && percent < 100.0) {
                return Err(Error::invalid_value(option, percent, "is no percentage between 0 and 100, as in 10"));
            }
        }
        if begins >= certain {
            return Err(Error::usage(
                OptionName::Begins + format!(" {begins} is not below ") + OptionName::Certain + format!(" {certain}"),
            ));
        }
        let analysis = Analysis::load(selection, &Needs::new(Need::EFFECTS), messages)?;
        let (frame, mut text) = if *crossings {
            let rows = crossings::rows(&analysis, metrics, (*begins, *certain))?;
            (CrossingRow::frame(&rows)?, text::severity::crossings(&rows, *wide)?)
        } else {
            let rows = severity::rows(&analysis, metrics)?;
            (severity::frame(&rows)?, text::severity::table(&rows, *wide)?)
        };
        if frame.height() == 0 {
            return Err(Error::nothing(NOTHING));
        }
        delta::notes(&analysis).iter().for_each(|note| text.note(note));
        Ok(Answer::new(frame, text).with_saturation(analysis.listed()))
    }
}

/// Error message when no run has a fault with a value.
pub(super) const NOTHING: &str = "nothing to tell the severity of: it takes runs with a fault that has a value, as in delay \
                                  20ms; see `analyze list`";
