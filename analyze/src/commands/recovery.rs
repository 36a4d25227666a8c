//! `analyze recovery`: shows how runs recovered after their faults.

use analyze_judge::effects::recovery_by_label;
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::recovery::{self, LabelRecoveryRow, RecoveryRow, Rule};
use analyze_measure::table_row::{Cells, TableRow};
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::{Error, Messages, OptionName, Result};
use analyze_render::columns::DocumentedTable;
use analyze_render::text;
use clap::{Args, ValueEnum};

use super::{Answer, Query, options};

pub(super) const HELP: &str = "\
Recovery times are measured from the end of the fault until:
  ops/s     throughput stays at --share of its earlier level for the --hold time, allowing for
            normal variation (three standard deviations of the half-second bins before the fault)
  p50       the median is back within x1.5 of its usual value before the fault
            (within 3 ms if that was under 6 ms, and within x2 if it was under 3 ms)
  p99       the p99 is back within x1.5 of its usual value, or within 20 ms if that is more;
            a later short spike does not undo the recovery of p50 or p99
  backlog   about as few operations are waiting as before the fault (open loops only)
  write     a write sent after the fault is first acknowledged
  members   no member lags behind the leader

Other columns:
  ldr        number of leader changes
  dip        runs in which throughput dropped after the fault started
  came back  how many of those runs recovered
  lost       operations missing, compared with the rate before the fault
  made up    operations in excess of that rate
  after      throughput after recovery, relative to before the fault
  <50 %      time with less than half of the earlier throughput
  no write   longest time without an acknowledged write; for a label, the longest in any run;
             b, d, a: mostly before, during or after the fault

If the recording ended before recovery, the table shows a lower bound such as `> 12.3`. Other formats have null, with \
the columns `_censored` and `_lower_bound_s`. A label shows medians over its runs (the mean of the middle two for an \
even number). Runs that did not recover rank last; if a middle run is one of them, the median is a lower bound.

A fault that lasts to the end of the run has no recovery time. Runs without a fault are evaluated as if they had one \
in their middle third, so they show only normal variation.";

/// The options of `analyze recovery`.
#[derive(Debug, Default, Args)]
pub struct Recovery {
    /// Show one row per label or per run
    #[arg(long, value_enum, default_value_t)]
    pub by: RecoveryBy,
    /// What counts as recovered.
    #[command(flatten)]
    pub rule: RecoveryOptions,
    /// Show all columns
    ///
    /// Formats other than `table` always include them.
    #[arg(long)]
    pub wide: bool,
}

/// What a row of `analyze recovery` stands for.
#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub enum RecoveryBy {
    /// One row per label, with its repeats pooled and 95 % intervals
    #[default]
    Label,
    /// One row per run
    Run,
}

/// The options that define recovery.
#[derive(Debug, Args)]
pub struct RecoveryOptions {
    /// How long throughput must stay up to count as recovered
    ///
    /// The default of 2 s is longer than etcd's default election timeout.
    #[arg(long = "hold", value_name = "SECONDS", default_value_t = Self::default().hold_s, value_parser = options::seconds)]
    pub hold_s: f64,
    /// Percentage of pre-fault throughput that counts as recovered
    #[arg(long, value_name = "PERCENT", default_value_t = Self::default().share, value_parser = options::percent)]
    pub share: f64,
}

impl Default for RecoveryOptions {
    fn default() -> Self {
        Self { hold_s: recovery::HOLD_S, share: recovery::SHARE_PERCENT }
    }
}

impl RecoveryOptions {
    /// Validates the options.
    pub(super) fn rule(&self) -> Result<Rule> {
        let Self { hold_s, share } = *self;
        Ok(Rule {
            hold_s: Rule::hold_s(hold_s).map_err(|problem| Error::invalid_value(OptionName::Hold, hold_s, problem))?,
            share_percent: Rule::share_percent(share)
                .map_err(|problem| Error::invalid_value(OptionName::Share, share, problem))?,
        })
    }
}

impl Query for Recovery {
    fn describe() -> Vec<DocumentedTable> {
        vec![
            DocumentedTable::new(
                "recovery",
                "analyze recovery",
                "how fast the cluster recovered from the fault; one row per label (or run) and operation kind. Labels \
                 show medians, counting runs that did not recover as the slowest",
                &[&RecoveryRow::describe(), &LabelRecoveryRow::describe()],
            )
            .with(&[("{time}", &recovery::TIMES)]),
        ]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let rule = self.rule.rule()?;
        let analysis = Analysis::load(selection, &Needs { recovery: rule, ..Needs::new(&[Need::Recovery]) }, messages)?;
        messages.warn_all(warn_missing(analysis.listed(), &[Input::FaultTime]));
        let rows: Vec<_> = analysis.selected().flat_map(|run| run.results.recovery.to_vec()).collect();
        let (frame, text) = match self.by {
            RecoveryBy::Run => (RecoveryRow::frame(&rows)?, text::recovery::by_run(&rows, self.wide, &rule)?),
            RecoveryBy::Label => {
                let rows = recovery_by_label(&analysis)?;
                (LabelRecoveryRow::frame(&rows)?, text::recovery::by_label(&rows, self.wide, &rule)?)
            }
        };
        Ok(Answer::new(frame, text))
    }
}
