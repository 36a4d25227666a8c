//! `analyze list`, `summary`, `throughput` and `cdf`: tables of each run by itself.

use clap::Args;
use polars::prelude::DataFrame;

use super::open_runs::{all, map, rows_not_of_mix, select};
use super::{Answer, Query};
use crate::load::{self, CapacityRuns, Run, Selection, imported};
use crate::output::text::{Column, TextTable};
use crate::tables::runs::{self, RunRow};
use crate::tables::summary::{self, SummaryRow};
use crate::tables::table_row::TableRow;
use crate::tables::{cdf, throughput};
use crate::{Messages, Result, bundle, text};

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    wide: bool,
}

impl Query for List {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let listed = load::list(&load::find(selection)?, messages);
        messages.notes.extend(imported::note(&listed));
        messages.notes.extend(load::other_etcds(&listed));
        let rows = runs::rows(&listed);
        let mut text = text::runs::table(&rows, self.wide)?;
        let saturation = runs::saturation_note(listed.iter().map(|run| (run.run.as_str(), &run.manifest)));
        saturation.iter().for_each(|note| text.note(note));
        if selection.patterns.is_empty() {
            messages.notes.extend(load::missing(&bundle::results(&selection.dir)?, &listed));
        }
        Ok(Answer::new(RunRow::frame(&rows)?, text))
    }
}

#[derive(Debug, Args)]
pub(crate) struct Summary {
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    wide: bool,
}

impl Query for Summary {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        let rows = map(&runs, messages, |run| {
            let facts = run.facts_beforehand()?;
            let mut parts = summary::Parts::new(&facts);
            run.operations_in_parts(&summary::COLUMNS_NEEDED, runs.len(), |operations| parts.add(operations))?;
            Ok([parts.rows(), rows_not_of_mix(run, &facts)?].concat())
        })?;
        let rows = rows.concat();
        Ok(Answer::new(SummaryRow::frame(&rows)?, text::summary::table(&rows, self.wide)?).with_saturation(&runs))
    }
}

#[derive(Debug, Args)]
pub(crate) struct Throughput {
    /// What to count separately
    #[arg(long, value_enum, default_value = "run")]
    by: throughput::By,
}

impl Query for Throughput {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        let rows = map(&runs, messages, |run| {
            let facts = run.facts_beforehand()?;
            let mut parts = throughput::Parts::new(&facts, self.by);
            run.operations_in_parts(throughput::columns_needed(self.by), runs.len(), |operations| {
                parts.add(operations)
            })?;
            Ok(parts.rows())
        })?;
        let frame = throughput::frame(&rows.concat(), self.by)?;
        let text = TextTable::new(&frame, &Column::all(&frame, "run"), Some("run"))?;
        Ok(Answer::new(frame, text))
    }
}

#[derive(Debug, Args)]
pub(crate) struct Cdf {}

impl Query for Cdf {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
        let frame = all(map(&runs, messages, cdf_of_run)?)?;
        let text = text::cdf::table(&frame)?;
        Ok(Answer::new(frame, text))
    }
}

/// Returns the distributions of one run.
pub(super) fn cdf_of_run(run: &Run) -> Result<DataFrame> {
    let operations = run.operations(&cdf::COLUMNS_NEEDED)?;
    Ok(cdf::table(&operations, &run.facts(&operations)?)?)
}
