//! `analyze recovery`: shows how runs recovered after their faults.

use clap::Args;
use polars::prelude::DataFrame;
use run_folder::spec::Pacing;

use super::delta::By;
use super::open_runs::{as_if_faulted, map, select};
use super::{Answer, Query};
use crate::load::{CapacityRuns, Run, RunInfo, Selection};
use crate::tables::recovery::{self, Context, LabelRecoveryRow, RecoveryRow, Rule};
use crate::tables::table_row::TableRow;
use crate::{Messages, Result, text};

pub(super) const HELP: &str = "\
All times count from the fault's end. ops/s: until the throughput of before was held; half-second bins may lack what bins \
before the fault differ by without any reason (three standard deviations). p50, p99: until no bin was worse than the worst \
before, and half as much again as all of it; bins of p99 are 5 s or longer, and let a standstill of a tenth of a second off. backlog: until no more operations were due and not ended than before (open loops). first write: the first \
acknowledgement of a write that was sent after the fault's end.

What was not seen to recover is censored: `> 12.3` in the table; null in the other formats, beside `_censored` and \
`_lower_bound_s`. Medians over repeats rank it above all others. A fault that lasts to the end has no recovery. Runs without \
a fault are taken as if there had been one in their middle third: what they show is noise.";

#[derive(Debug, Args)]
pub(crate) struct Recovery {
    /// What a row stands for
    #[arg(long, value_enum, default_value = "label")]
    by: By,
    #[command(flatten)]
    rule: RuleArgs,
    /// Show every column in the table; the other formats always have them all
    #[arg(long)]
    wide: bool,
}

/// Definition of recovery.
#[derive(Debug, Args)]
pub(super) struct RuleArgs {
    /// Time for which the level before must be held; 2 s is longer than etcd's election timeout
    #[arg(long, value_name = "SECONDS", default_value = "2", value_parser = seconds)]
    hold: f64,
    /// Share of the throughput before that counts as recovered, in percent
    #[arg(long, value_name = "PERCENT", default_value = "95", value_parser = percent)]
    share: f64,
}

fn seconds(text: &str) -> Result<f64, &'static str> {
    Rule::hold_s(text.parse().unwrap_or(f64::NAN))
}

fn percent(text: &str) -> Result<f64, &'static str> {
    Rule::share_percent(text.parse().unwrap_or(f64::NAN))
}

impl RuleArgs {
    pub(super) fn rule(&self) -> Rule {
        Rule { hold_s: self.hold, share_percent: self.share }
    }
}

impl Query for Recovery {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let (runs, rule) = (select(selection, CapacityRuns::LeaveOut, messages)?, self.rule.rule());
        let rows = recoveries(&runs, &rule, messages)?;
        let (frame, text) = match self.by {
            By::Run => (RecoveryRow::frame(&rows)?, text::recovery::by_run(&rows, self.wide, &rule)?),
            By::Label => {
                let rows = recovery::by_label(&rows);
                (LabelRecoveryRow::frame(&rows)?, text::recovery::by_label(&rows, self.wide, &rule)?)
            }
        };
        Ok(Answer::new(frame, text).with_saturation(&runs))
    }
}

/// Returns the recovery of the runs in reading order.
pub(super) fn recoveries(runs: &[Run], rule: &Rule, messages: &mut Messages) -> Result<Vec<RecoveryRow>> {
    let recovered = map(runs, messages, |run| {
        let operations = run.operations(&recovery::COLUMNS_NEEDED)?;
        let facts = as_if_faulted(run, run.facts(&operations)?);
        of_run(run, &operations, &facts, rule)
    })?;
    let mut rows = recovered.concat();
    // The sort is stable, so repeats stay ordered by time.
    rows.sort_by(|a, b| a.factors.reading_order(&b.factors));
    Ok(rows)
}

/// Returns the recovery of one run. `facts` must have a fault window, also for a baseline.
pub(super) fn of_run(run: &Run, operations: &DataFrame, facts: &RunInfo, rule: &Rule) -> Result<Vec<RecoveryRow>> {
    let manifest = &run.listed.manifest;
    let context = Context {
        factors: &run.factors,
        leader_changes: run.leader_changes(facts)?.len(),
        is_open_loop: manifest.spec.workload.pacing != Pacing::Closed && manifest.knows("spec.workload.pacing"),
        leadership: &run.leadership(facts)?,
    };
    Ok(recovery::rows(operations, facts, &context, rule)?)
}
