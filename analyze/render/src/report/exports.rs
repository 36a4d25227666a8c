//! The CSV files that a page contains. Each equals what its command writes for the same runs.

use analyze_measure::export::csv;
use analyze_measure::model::Pooling;
use analyze_measure::per_run::detection::DetectionRow;
use analyze_measure::per_run::runs;
use analyze_measure::table_row::{Documented, TableRow, without_wide_columns};
use analyze_read::Result;
use analyze_tables::conclusions::{check, overview, variant_rows};
use analyze_tables::effects::{app, delta, recovery, repeats};
use polars::prelude::DataFrame;

use super::Part;

/// The numbers behind a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Export {
    Overview,
    Variants,
    App,
    Delta,
    DeltaByRun,
    Severity,
    Crossings,
    Recovery,
    RecoveryByRun,
    Detection,
    Causes,
    Checks,
    Summary,
    List,
}

impl Export {
    /// Returns the name of its file, and its command.
    pub(super) fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Overview => ("overview.csv", "verdict --overview"),
            Self::Variants => ("variants.csv", "verdict --by sweep --findings"),
            Self::App => ("app.csv", "app --by label"),
            Self::Delta => ("delta.csv", "delta"),
            Self::DeltaByRun => ("delta-by-run.csv", "delta --by run"),
            Self::Severity => ("severity.csv", "severity"),
            Self::Crossings => ("crossings.csv", "severity --crossings"),
            Self::Recovery => ("recovery.csv", "recovery --by label"),
            Self::RecoveryByRun => ("recovery-by-run.csv", "recovery --by run"),
            Self::Detection => ("detection.csv", "detection"),
            Self::Causes => ("causes.csv", "causes"),
            Self::Checks => ("check.csv", "check"),
            Self::Summary => ("summary.csv", "summary"),
            Self::List => ("list.csv", "list"),
        }
    }

    /// Whether the page has the file. Those with many rows for each run would make a large one too large to send.
    pub(super) fn is_included(self, part: &Part) -> bool {
        part.detail.has_all_runs || !matches!(self, Self::Checks | Self::Summary)
    }

    pub(super) fn to_csv(self, part: &Part) -> Result<Vec<u8>> {
        let (mut frame, columns) = self.table(part)?;
        part.run_columns.append_to(&mut frame, &[])?;
        let mut bytes = Vec::new();
        csv::write(&without_wide_columns(&frame, &columns), &mut bytes)?;
        Ok(bytes)
    }

    fn table(self, part: &Part) -> Result<Table> {
        let Part { analysis, tables, .. } = part;
        // Commands that do not relate runs to each other list them in order of time.
        let mut by_time: Vec<_> = part.runs().collect();
        by_time.sort_by_key(|run| run.name());
        let by_time = by_time.into_iter();
        match self {
            Self::Overview => table(overview::rows(analysis)),
            Self::Variants => table(variant_rows::rows(&tables.summaries)),
            Self::App => pooled_table(&app::by_repeats(analysis, Pooling::Repeats), Pooling::Repeats),
            Self::Delta => delta_table(&tables.effects, Pooling::Repeats),
            Self::DeltaByRun => delta_table(&tables.effects_by_run, Pooling::Run),
            Self::Severity => table(tables.severity.clone()),
            Self::Crossings => table(tables.crossings.clone()),
            Self::Recovery => pooled_table(&recovery::rows(analysis, Pooling::Repeats), Pooling::Repeats),
            Self::RecoveryByRun => pooled_table(&recovery::rows(analysis, Pooling::Run), Pooling::Run),
            Self::Detection => table(part.runs().map(|run| DetectionRow::clone(&run.results.detection))),
            Self::Causes => table(part.runs().flat_map(|run| run.results.causes.to_vec())),
            Self::Checks => {
                table(by_time.flat_map(|run| check::rows(run.name(), &run.listed.label, &run.results.checks)))
            }
            Self::Summary => table(by_time.flat_map(|run| run.summary_rows().cloned())),
            Self::List => table(runs::rows(by_time.map(|run| &run.listed))),
        }
    }
}

/// A frame with all its columns, and their descriptions.
type Table = (DataFrame, Vec<Documented>);

fn table<R: TableRow>(rows: impl IntoIterator<Item = R>) -> Result<Table> {
    Ok((R::frame(&rows.into_iter().collect::<Vec<_>>())?, R::describe()))
}

fn pooled_table<R: TableRow>(rows: &[R], pooling: Pooling) -> Result<Table> {
    Ok((repeats::frame(rows, pooling)?, R::describe()))
}

fn delta_table(rows: &[delta::DeltaRow], pooling: Pooling) -> Result<Table> {
    Ok((delta::frame(rows, pooling, &delta::METRICS)?, delta::describe()))
}
