//! `analyze list`, `summary`, `throughput` and `cdf`: tables of each run by itself.

use analyze_measure::grouped::{Grouping, TableKind};
use analyze_measure::per_run::percentiles::Percentiles;
use analyze_measure::per_run::runs::{self, RunRow};
use analyze_measure::per_run::summary::SummaryRow;
use analyze_measure::per_run::{cdf, throughput, unusual};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::{self, CapacityRuns, Selection, warnings};
use analyze_read::{Error, Messages, OptionName, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::layout;
use analyze_tables::text;
use clap::Args;

use super::grouped::{select_runs, table};
use super::{Answer, BinWidth, Query, TimeWindow, options};

pub(super) const SUMMARY_HELP: &str = "\
This is a table of each run's numbers. For the summary in words that ends a sweep, use `analyze verdict --by sweep`.

An operation belongs to the phase in which it was due (scheduled to start). Near the fault's start or end, it \
belongs to `during` if it failed or certainly met the fault, and otherwise to `edge`. `all` is the whole run without `warm_up`.

Response time counts from when an operation was due, and service time from when it was sent. Percentiles and \
means cover all operations, and failed ones rank as the slowest; for acknowledged ones alone, use --where \"outcome = 'ok'\". \
Throughput counts acknowledgements when they arrive. Percentiles are nearest-rank, so they can \
differ from the interpolated ones of pandas.

`failed` counts all operations that were not acknowledged. Of these, `unknown` ones may have been applied, and `unsent` ones \
were never sent.";

/// The options of `analyze list`.
#[derive(Debug, Default, Args)]
pub struct List {
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
    /// Whether to look for unusual repeats, which takes reading their operations.
    #[arg(skip = true)]
    pub marks_unusual: bool,
}

impl Query for List {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "list",
            "analyze list",
            "settings and status; one row per run, even if unfinished or failed; in SQL this table is runs",
            &[&RunRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let matches = load::find(selection)?;
        let listed = load::list(&matches.entries, messages);
        matches.report_folders(messages);
        matches.find_missing(messages)?;
        messages.warn_all(warnings::about_runs(&listed));
        if !matches.catalog.is_single_run && matches.has_whole_sweeps() {
            messages.warn_all(load::incomplete_parts(&matches.catalog.dir, &listed));
        }
        let rows = runs::rows(&listed);
        let unusual = if self.marks_unusual { unusual::find(&load::describe(&matches)?) } else { Vec::new() };
        let answer = Answer::from_rows::<RunRow>(RunRow::frame(&rows)?, text::runs::table(&rows, &unusual), self.wide)?;
        Ok(answer.with_notes(text::runs::describe_unusual(&unusual), messages))
    }
}

/// The options of `analyze summary`.
#[derive(Debug, Default, Args)]
pub struct Summary {
    /// The operations and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// The time that counts.
    #[command(flatten)]
    pub window: TimeWindow,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
    /// Show these percentiles of response time, such as 50,75,99.99
    #[arg(long, value_name = "PERCENTS", value_delimiter = ',', value_parser = options::percentile)]
    pub percentiles: Vec<f64>,
}

impl Query for Summary {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "summary",
            "analyze summary",
            "operation counts and latency; one row per run, kind of operation and phase",
            &[&SummaryRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let percentiles = Percentiles::new(&self.percentiles).ok_or_else(|| {
            let expected = format!(": expected up to {} percentages above 0 and up to 100", Percentiles::COUNT_MAX);
            Error::usage(OptionName::Percentiles + expected + "\nhint: the median is 50, and p99.9 is 99.9")
        })?;
        let (runs, grouping) = select_runs(selection, CapacityRuns::Keep, &self.window.cut(&self.grouping), messages)?;
        let frame = table(&runs, &grouping, TableKind::Summary(percentiles), messages)?;
        let text = text::summary::table(&frame, self.wide, percentiles)?;
        Ok(Answer::new(frame, text).with_width(SummaryRow::describe(), self.wide).with_grouping(
            &self.window.cut(&self.grouping),
            &runs,
            messages,
        ))
    }
}

/// The options of `analyze throughput`.
#[derive(Debug, Default, Args)]
pub struct Throughput {
    /// The operations and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// The time that counts.
    #[command(flatten)]
    pub window: TimeWindow,
    /// The bins of time.
    #[command(flatten)]
    pub bins: BinWidth,
}

impl Query for Throughput {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "throughput",
            "analyze throughput",
            "throughput over time; one row per run and second (or --bin). Acknowledgements count when they arrived, \
             failures when they were due",
            &[&throughput::ThroughputRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (runs, grouping) = select_runs(selection, CapacityRuns::Keep, &self.window.cut(&self.grouping), messages)?;
        let bins = self.bins.divide(&runs)?;
        let frame = table(&runs, &grouping, TableKind::Throughput(bins), messages)?;
        let text = layout::by_run(&frame)?;
        Ok(Answer::new(frame, text).with_grouping(&self.window.cut(&self.grouping), &runs, messages))
    }
}

/// The options of `analyze cdf`.
#[derive(Debug, Default, Args)]
pub struct Cdf {
    /// The operations and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// The time that counts.
    #[command(flatten)]
    pub window: TimeWindow,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

impl Query for Cdf {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "cdf",
            "analyze cdf",
            "latency distribution; one row per run, operation kind, phase and quantile",
            &[&cdf::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (runs, grouping) =
            select_runs(selection, CapacityRuns::LeaveOut, &self.window.cut(&self.grouping), messages)?;
        let frame = table(&runs, &grouping, TableKind::Cdf, messages)?;
        let text = text::cdf::table(&frame)?;
        Ok(Answer::new(frame, text).with_width(cdf::describe(), self.wide).with_grouping(
            &self.window.cut(&self.grouping),
            &runs,
            messages,
        ))
    }
}
