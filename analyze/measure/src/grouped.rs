//! Reads the operations that `--where` selects, and makes a table of them for the groups of `--by`. Without either, each
//! run is one group.

pub mod delta;
mod key;
mod pool;
pub mod requests;
mod tables;

use analyze_read::load::Run;
use analyze_read::{Error, Message, Messages, Result};
use clap::Args;
pub use key::{COLUMNS, Key, OperationKey};
pub use pool::{Pool, PooledRun, cell_text};
use run_folder::in_words::enumerate;
use run_folder::phases::Phase;
pub use tables::TableKind;

use crate::per_run::summary::SummaryRow;
use crate::per_run::time_bins::TimeRange;
use crate::sql::Condition;
use crate::sql::factors::Factor;

/// Which operations a table is about, and how it groups them.
#[derive(Debug, Clone, Default, PartialEq, Args)]
pub struct Grouping {
    /// Group by these comma-separated keys, such as member or role
    ///
    /// - member: the member that the request was sent to
    /// - role: slow or healthy, leader or follower
    /// - kind, phase, outcome, error, worker: see `analyze columns operations`
    /// - run: show each run separately
    /// - label: pool repeats
    /// - value, load and other factors of the plan: see `analyze columns factors`
    #[arg(long, value_name = "KEYS", value_delimiter = ',', verbatim_doc_comment)]
    pub by: Vec<Key>,
    /// Use only operations that match this SQL condition
    ///
    /// For example, "member = 'etcd1' AND kind = 'put'". See `analyze columns operations` for the columns.
    #[arg(long = "where", value_name = "SQL", allow_hyphen_values = true)]
    pub condition: Option<Condition>,
    /// The time that a table is cut to. Plots zoom instead.
    #[arg(skip)]
    pub window: TimeRange,
}

impl Grouping {
    /// Keeps the runs that can be grouped and meet the condition's terms about factors. Returns the grouping for the
    /// operations of these runs and their baselines. If no run meets the terms, all stay, which gives an empty table.
    pub fn select_runs(&self, runs: &mut Vec<Run>, messages: &mut Messages) -> Result<Self> {
        self.leave_out_ungroupable(runs, messages)?;
        let Some(condition) = &self.condition else { return Ok(self.clone()) };
        let matching = condition.matching_runs(runs)?;
        if matching.is_empty() {
            return Ok(self.clone());
        }
        *runs = matching;
        Ok(Self { condition: condition.for_operations(), ..self.clone() })
    }

    /// Removes the imported runs that lack the value of a key. Fails if that leaves none.
    fn leave_out_ungroupable(&self, runs: &mut Vec<Run>, messages: &mut Messages) -> Result<()> {
        for key in self.operation_keys() {
            let names: Vec<_> = runs.extract_if(.., |run| !key.is_known_in(run)).map(|run| run.listed.run).collect();
            if names.is_empty() {
                continue;
            }
            let names = enumerate(&names, 3);
            let detail = if key == OperationKey::Role { ", or which was slow" } else { "" };
            let cause = format!("the imported log does not record which member received each request{detail}");
            if runs.is_empty() {
                return Err(Error::nothing(format!("cannot group {names}: {cause}\nhint: group by another key")));
            }
            messages.warn(Message::left_out(format!("left out {names}: {cause}")));
        }
        Ok(())
    }

    /// Whether the condition may drop some of a phase's time, so that the length of the phase gives no rate.
    pub fn has_time_condition(&self) -> bool {
        self.condition.as_ref().is_some_and(Condition::is_about_time)
    }

    /// Removes the rate of a row if the condition may drop some of its time.
    fn remove_diluted_rate(&self, row: &mut SummaryRow) {
        if self.has_time_condition() || (self.selects_phases() && (row.phase == Phase::All || row.count == 0)) {
            row.remove_rate();
        }
    }

    fn selects_phases(&self) -> bool {
        self.condition.as_ref().is_some_and(|sql| sql.columns().iter().any(|name| name == "phase"))
    }

    /// Adds the label to the keys.
    pub fn with_label(&self) -> Self {
        let mut grouping = self.clone();
        grouping.by.extend(Factor::find("label").map(Key::Factor));
        grouping
    }

    /// Removes keys that a table has anyway.
    fn without(&self, keys: &[OperationKey]) -> Self {
        let mut grouping = self.clone();
        grouping.by.retain(|key| !matches!(key, Key::Operation(key) if keys.contains(key)));
        grouping
    }

    /// Whether a row may cover several runs: there is a factor among the keys, and the run is not.
    pub fn pools_runs(&self) -> bool {
        !self.factors().is_empty() && !self.has("run")
    }

    /// Whether the key with this column is among the keys.
    pub fn has(&self, column: &str) -> bool {
        self.by.iter().any(|key| key.column() == column)
    }

    /// Returns the keys that split a run, each once.
    pub fn operation_keys(&self) -> Vec<OperationKey> {
        self.distinct_keys().filter_map(|key| if let Key::Operation(key) = key { Some(key) } else { None }).collect()
    }

    /// Returns the keys that are properties of whole runs, each once.
    pub fn factors(&self) -> Vec<&'static Factor> {
        self.distinct_keys().filter_map(|key| if let Key::Factor(factor) = key { Some(factor) } else { None }).collect()
    }

    fn distinct_keys(&self) -> impl Iterator<Item = Key> {
        self.by.iter().enumerate().filter(|(index, key)| !self.by[..*index].contains(key)).map(|(_, key)| *key)
    }
}
