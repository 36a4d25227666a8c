//! `analyze severity`: shows the loss of performance at each value of a fault, and the value from which it is too high.

use clap::Args;

use super::open_runs::measured;
use super::{Answer, Query};
use crate::load::{Run, Selection};
use crate::tables::delta;
use crate::tables::severity::crossings::{self, CrossingRow, USUAL_PERCENT};
use crate::tables::severity::{self, Aim, USUAL};
use crate::tables::table_row::TableRow;
use crate::{Error, Messages, Result, text};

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

#[derive(Debug, Args)]
pub(crate) struct Severity {
    /// The metric to look at, as its column in `analyze delta` is named; can be given several times
    #[arg(long = "metric", value_name = "NAME", default_values = USUAL, value_parser = metric)]
    metrics: Vec<&'static str>,
    /// Show the danger zone instead of the points: the value of the fault from which so much is lost
    #[arg(long)]
    crossings: bool,
    /// Percent lost at which the danger zone begins
    #[arg(long, value_name = "PERCENT", default_value_t = USUAL_PERCENT.0, value_parser = percent)]
    begins: f64,
    /// Percent lost at which it is certain
    #[arg(long, value_name = "PERCENT", default_value_t = USUAL_PERCENT.1, value_parser = percent)]
    certain: f64,
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    wide: bool,
}

/// Parses a metric, named as its column.
fn metric(text: &str) -> Result<&'static str, String> {
    super::metric(text, severity::metrics())
}

/// Parses a share that can be lost.
fn percent(text: &str) -> Result<f64, String> {
    match text.trim_end_matches(['%', ' ']).parse::<f64>() {
        Ok(percent) if percent > 0.0 && percent < 100.0 => Ok(percent),
        _ => Err("is no percentage between 0 and 100, as in 10".to_owned()),
    }
}

impl Query for Severity {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let Self { metrics, crossings, begins, certain, wide } = self;
        if begins >= certain {
            return Err(Error::Usage(format!("--begins {begins} is not below --certain {certain}")));
        }
        let (measured, runs) = measured(selection, messages)?;
        let aims = aims(&runs);
        let (frame, mut text) = if *crossings {
            let rows = crossings::rows(&measured, &aims, metrics, (*begins, *certain))?;
            (CrossingRow::frame(&rows)?, text::severity::crossings(&rows, *wide)?)
        } else {
            let rows = severity::rows(&measured, &aims, metrics)?;
            (severity::frame(&rows)?, text::severity::table(&rows, *wide)?)
        };
        if frame.height() == 0 {
            return Err(Error::Nothing(NOTHING.to_owned()));
        }
        delta::notes(&measured)?.iter().for_each(|note| text.note(note));
        Ok(Answer::new(frame, text).with_saturation(&runs))
    }
}

/// Error message when no run has a fault with a value.
pub(super) const NOTHING: &str = "nothing to tell the severity of: it takes runs with a fault that has a value, as in delay \
                                  20ms; see `analyze list`";

/// Returns the targets of the faults.
pub(super) fn aims(runs: &[Run]) -> Vec<Aim> {
    runs.iter().filter_map(|run| Aim::of(&run.listed)).collect()
}
