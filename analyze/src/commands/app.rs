//! `analyze app`: shows what the applications of runs did.

use analyze_measure::model::select::{OpenRuns, select};
use analyze_measure::model::{Analysis, Need, Needs, Pooling};
use analyze_measure::table_row::Cells;
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::numbers::counted;
use analyze_read::{Error, Message, Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::effects::{app, repeats};
use analyze_tables::text;
use clap::{Args, ValueEnum};

use super::{Answer, Query};

pub(super) const HELP: &str = "\
Requests are the recorder's probes and the operations that the application's programs reported. A request counts as \
failed if it did not succeed or exceeded the application's too-slow limit. It belongs to the phase in which it was \
scheduled, or to `during` if it was in flight when the fault started and not yet too slow; there is no `edge`. \
Exits, restarts, events and failovers in the warm-up count as `before`, and in `all`. Latencies cover all requests; those \
without success rank as the slowest.

A failover is one copy of the application taking over from another. `inactive` is the time with no active \
copy, and `overlap` the time in which several claimed to be active. These are measured only if the application \
defines an election. Counts are summed over repeats. As in the verdict, percentiles are geometric means of the runs' \
values, and inactive and overlap times are means.";

/// The options of `analyze app`.
#[derive(Debug, Default, Args)]
pub struct App {
    /// Show one row per label or per run
    #[arg(long, value_enum, default_value_t)]
    pub by: AppBy,
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

/// What a row of `analyze app` stands for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum AppBy {
    /// One row per label, with its repeats pooled
    #[default]
    Label,
    /// One row per run
    Run,
}

impl Query for App {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "app",
            "analyze app",
            "application requests, exits and failovers; one row per label (or run), name and phase; in SQL this table \
             is app_summary",
            &[&app::AppSummaryRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let analysis =
            Analysis::from_runs(&select_with_app(selection, messages)?, &Needs::new(&[Need::App]), messages)?;
        let pooling = if self.by == AppBy::Run { Pooling::Run } else { Pooling::Repeats };
        let rows = app::by_repeats(&analysis, pooling);
        Answer::from_rows::<app::AppSummaryRow>(repeats::frame(&rows, pooling)?, text::app::table(&rows), self.wide)
    }
}

/// Opens the selected runs that have an application. It is an error if there is none.
pub(super) fn select_with_app(selection: &Selection, messages: &mut Messages) -> Result<OpenRuns> {
    let mut runs = select(selection, CapacityRuns::LeaveOut, messages)?;
    let selected = runs.len();
    runs.runs.retain(Run::has_app);
    if runs.is_empty() {
        return Err(Error::nothing(
            "none of the selected runs has an application\nhint: record one with `recorder run --app APP`",
        ));
    }
    if runs.len() < selected {
        messages.warn(Message::skipped(format!(
            "skipped {} without an application",
            counted(selected - runs.len(), "run")
        )));
    }

    Ok(runs)
}
