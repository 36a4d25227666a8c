//! `analyze severity`: shows the loss of performance at each value of a fault, and the value from which it is too high.

use analyze_measure::model::{Analysis, Needs};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, MissingInputs};
use analyze_read::{Error, Messages, OptionName, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::effects::severity::crossings::{self, CrossingRow, USUAL_PERCENT};
use analyze_tables::effects::severity::{self, SeverityRow, USUAL};
use analyze_tables::text;
use clap::Args;

use super::{Answer, Query, find_metrics, options};

pub(super) const HELP: &str = "\
Runs that differ only in fault strength form a curve. It is named after their family (the label without the \
strength). Repeats are pooled as in `analyze delta`. Runs with a leader change are shown as separate points and \
excluded from the curve.

`lost` is 1 - ratio for throughput and 1 - 1/ratio for latency, so 50 % means half the throughput or twice the \
latency. --crossings finds the strengths that cost --begins percent (by default throughput x0.9, latency x1.11) and \
--certain percent (x0.5, x2). A loss need not be harm: for where that begins, use `analyze verdict --by sweep`.

At a fixed rate, throughput cannot show how much capacity a fault costs. `kept the rate` means that every run had 99 % \
of its requests acknowledged during the fault, apart from those that a steady delay moves past its end.

The logarithm of the ratio is interpolated linearly between measured strengths. A crossing is the strength at which \
the loss reaches one of these thresholds. A crossing outside the measured range \
is shown with < or >, never extrapolated. Its 95 % interval contains every strength at which a t test over the runs \
cannot distinguish the loss from the threshold. A strength with a single run uses its within-run interval (block \
bootstrap), marked `w`.

A point is marked `!` if a milder fault did more harm, and the gap between their intervals exceeds normal variation.";

/// The options of `analyze severity`.
#[derive(Debug, Args)]
pub struct Severity {
    /// Metrics to show [default: throughput, p50 and p99]
    ///
    /// One of throughput, p50, p90, p95, p99, p99.9 and mean, or its column, such as response_due_p99_ms. May be repeated.
    #[arg(long = "metric", value_name = "NAME", default_values_t = Self::default().metrics, hide_default_value = true)]
    pub metrics: Vec<String>,
    /// Show the fault strengths that cost a given share of performance
    ///
    /// These are the strengths at which the loss reaches --begins and --certain.
    #[arg(long)]
    pub crossings: bool,
    /// The smaller performance loss (%) of --crossings
    #[arg(long, value_name = "PERCENT", default_value_t = Self::default().begins, value_parser = options::percent)]
    pub begins: f64,
    /// The larger performance loss (%) of --crossings
    #[arg(long, value_name = "PERCENT", default_value_t = Self::default().certain, value_parser = options::percent)]
    pub certain: f64,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

impl Default for Severity {
    fn default() -> Self {
        let (begins, certain) = USUAL_PERCENT;
        Self {
            metrics: USUAL.map(|metric| metric.to_string()).to_vec(),
            crossings: false,
            begins,
            certain,
            wide: false,
        }
    }
}

impl Query for Severity {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "severity",
                "analyze severity",
                "performance lost at each fault strength; one row per fault, target, metric and strength",
                &[&SeverityRow::describe()],
            ),
            DocumentedTable::new(
                "crossings",
                "analyze severity --crossings",
                "the fault strength that causes a given performance loss; one row per fault, target, metric and \
                 loss threshold",
                &[&CrossingRow::describe()],
            ),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let Self { metrics, crossings, begins, certain, wide } = self;
        let metrics = &find_metrics(metrics, &severity::metrics().collect::<Vec<_>>())?;
        for (option, percent) in [(OptionName::Begins, *begins), (OptionName::Certain, *certain)] {
            if !(percent > 0.0 && percent < 100.0) {
                return Err(Error::invalid_value(
                    option,
                    percent,
                    "expected a percentage above 0 and below 100, such as 10",
                ));
            }
        }
        if begins >= certain {
            return Err(Error::usage(
                OptionName::Begins
                    + format!(" {begins} must be less than ")
                    + OptionName::Certain
                    + format!(" {certain}"),
            ));
        }
        let analysis = super::load_ratios(selection, &Needs::for_totals(), messages)?;
        let answer = if *crossings {
            let rows = crossings::rows(&analysis, metrics, (*begins, *certain));
            Answer::from_rows::<CrossingRow>(CrossingRow::frame(&rows)?, text::severity::crossings(&rows), *wide)?
        } else {
            let rows = severity::rows(&analysis, metrics);
            Answer::from_rows::<SeverityRow>(SeverityRow::frame(&rows)?, text::severity::table(&rows), *wide)?
        };
        if answer.frame.height() == 0 {
            return Err(no_severity(selection, &analysis));
        }
        messages.warn_all(severity::describe_skipped(&analysis));
        Ok(answer)
    }
}

/// Says why no run is on a curve.
pub(super) fn no_severity(selection: &Selection, analysis: &Analysis) -> Error {
    if let Some(missing) = MissingInputs::find(analysis.listed(), &[Input::Fault, Input::FaultTime]) {
        return missing.into_error("performance by fault strength", "recorder sweep");
    }
    let problem = if analysis.selected().any(|run| run.factors.has_strength()) {
        "no request was due during a fault"
    } else {
        "it needs runs whose fault has a strength, such as delay 20ms"
    };
    Error::nothing(format!(
        "cannot show performance by fault strength: {problem}\n\
         hint: use {} to see the fault of each run",
        selection.suggest("list")
    ))
}
