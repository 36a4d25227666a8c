//! `analyze app`: shows what the applications of runs did.

use clap::{Args, ValueEnum};

use super::open_runs::{map, select};
use super::{Answer, Query};
use crate::load::{CapacityRuns, Run, Selection};
use crate::numbers::counted;
use crate::tables::app::{self, AppRun};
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
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = map(&select_with_app(selection, messages)?, messages, read_app_run)?;
        let is_by_run = self.by == AppBy::Run;
        let rows = if is_by_run { app::by_run(&runs) } else { app::by_label(&runs)? };
        Ok(Answer::new(app::frame(&rows, is_by_run)?, text::app::table(&rows)))
    }
}

/// Opens the selected runs that have an application, in reading order. It is an error if there is none.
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
    runs.sort_by(|a, b| a.factors.reading_order(&b.factors));
    Ok(runs)
}

/// Reads a run of [`select_with_app`].
pub(super) fn read_app_run(run: &Run) -> Result<AppRun> {
    let info = run.facts_beforehand()?;
    let summary = run.app_summary(info.phases)?.expect("the run was selected for its application");
    let leader_changes = run.leader_changes(&info)?.len();
    Ok(AppRun { run: info.run, factors: run.factors.clone(), leader_changes, summary })
}
