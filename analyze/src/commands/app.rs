//! `analyze app`: shows what the applications of runs did.

use clap::{Args, ValueEnum};

use super::{Answer, Query};
use crate::columns::DocumentedTable;
use crate::effects::app;
use crate::load::{CapacityRuns, Run, Selection};
use crate::model::select::select;
use crate::model::{Analysis, Need, Needs, Pooling};
use crate::numbers::counted;
use crate::tables::table_row::Cells;
use crate::{Error, Messages, Result, text};

pub(super) const HELP: &str = "\
Requests are the recorder's probes and the operations that programs reported. One has failed if it did not succeed, or took \
longer than the application's too-slow. It belongs to the phase in which it was due, or to `during` if it was in flight when \
the fault began. Exits, restarts, events and failovers of the warm-up count as `before`.

A failover is a copy that becomes active in place of another one. Failovers and inactive time are measured only if the \
application defines an election.";

/// The options of `analyze app`.
#[derive(Debug, Default, Args)]
pub struct App {
    /// What a row stands for
    #[arg(long, value_enum, default_value_t)]
    pub by: AppBy,
}

/// What a row of `analyze app` stands for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum AppBy {
    /// A label: its repeats pooled
    #[default]
    Label,
    /// A run
    Run,
}

impl Query for App {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "app",
            "analyze app",
            "one row a label (with --by run a run), name and phase; the table app_summary of SQL, whose app is app.parquet",
            &[&app::AppSummaryRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis = Analysis::from_runs(
            &select_with_app(selection, messages)?,
            selection,
            &Needs::new(&[Need::App]),
            messages,
        )?;
        let is_by_run = self.by == AppBy::Run;
        let rows = app::by_repeats(&analysis, if is_by_run { Pooling::Run } else { Pooling::Label })?;
        Ok(Answer::new(app::frame(&rows, is_by_run)?, text::app::table(&rows)))
    }
}

/// Opens the selected runs that have an application. It is an error if there is none.
pub(super) fn select_with_app(selection: &Selection, messages: &mut Messages) -> Result<Vec<Run>> {
    let mut runs = select(selection, CapacityRuns::LeaveOut, messages)?;
    let selected = runs.len();
    runs.retain(Run::has_app);
    if runs.is_empty() {
        return Err(Error::nothing("no selected run has an application; record one with `recorder run --app`"));
    }
    if runs.len() < selected {
        messages.note(format!("left out {} without an application", counted(selected - runs.len(), "run")));
    }

    Ok(runs)
}
