//! `analyze recovery`: shows how runs recovered after their faults.

use analyze_measure::model::{Analysis, Need, Needs, Pooling};
use analyze_measure::per_run::recovery::{self, Rule};
use analyze_measure::table_row::Cells;
use analyze_read::load::Selection;
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::{Error, Messages, OptionName, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::effects::recovery::{RecoveryRow, rows};
use analyze_tables::effects::repeats;
use analyze_tables::text;
use clap::{Args, ValueEnum};

use super::{Answer, Query, options};

pub(super) const HELP: &str = "\
Recovery times are measured from the end of the fault until:
  all       throughput, latency, watchers and leases are all back to normal, as in the verdict
  ops/s     throughput stays at --share of its earlier level for the --hold time, allowing for
            normal variation (three standard deviations of the half-second bins before the fault);
            with the default --share, two thirds of that level suffice once p50 and p99 are back
  p50       the median is back within x1.5 of its usual value before the fault
            (within 3 ms if that was under 6 ms, and within x2 if it was under 3 ms)
  p99       the p99 is back within x1.5 of its usual value, or within 20 ms if that is more;
            a later short spike does not undo the recovery of p50 or p99
  backlog   about as few operations are waiting as before the fault (open loops only)
  write     a write sent after the fault is first acknowledged
  members   no member lags behind the leader

Other columns:
  ldr        number of leader changes
  came back  in how many of the runs in which throughput dropped it recovered
  shortfall  how many fewer operations completed than at the rate before the fault
  no write   longest time without an acknowledged write; for a label, the longest in any run

If the recording ended before recovery, the table shows a lower bound such as `> 12.3`. Other formats name such times in \
the column lower_bounds. The table covers all operations together; --of selects one kind. As in the \
verdict, a label's time is the mean of its runs, and a lower bound if one of them did not recover.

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
    /// Add the less usual columns, in every format
    #[arg(long)]
    pub wide: bool,
}

/// What a row of `analyze recovery` stands for.
#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub enum RecoveryBy {
    /// One row per label, with its repeats pooled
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
        vec![DocumentedTable::new(
            "recovery",
            "analyze recovery",
            "how fast the cluster recovered from the fault; one row per label (or run). Times are means over the runs",
            &[&RecoveryRow::describe()],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let rule = self.rule.rule()?;
        let needs = Needs { recovery: rule, ..Needs::new(&[Need::Recovery]) };
        let analysis = Analysis::load(selection, &needs, messages)?;
        messages.warn_all(warn_missing(analysis.listed(), &[Input::FaultTime]));
        let pooling = match self.by {
            RecoveryBy::Run => Pooling::Run,
            RecoveryBy::Label => Pooling::Repeats,
        };
        let rows = rows(&analysis, pooling);
        Answer::from_rows::<RecoveryRow>(
            repeats::frame(&rows, pooling)?,
            text::recovery::table(&rows, &rule),
            self.wide,
        )
    }
}
