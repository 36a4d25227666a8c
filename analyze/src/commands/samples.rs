//! `analyze samples`: tabulates the members' samples by second.

use clap::Args;

use super::{Answer, Query, find_metrics};
use crate::columns::DocumentedTable;
use crate::load::{CapacityRuns, Selection};
use crate::model::select::{map, select};
use crate::tables::samples::{self as members, METRICS, Metric};
use crate::{Messages, Result, text};

/// Returns the explanation of the columns and metrics, below the options in `--help`.
pub(super) fn help() -> String {
    let width = METRICS.iter().map(|metric| metric.name.len()).max().unwrap_or(0);
    let metric = |metric: &Metric| format!("\n  {:width$}  {} ({})", metric.name, metric.meaning, metric.unit);
    format!("{HELP}{}", METRICS.iter().map(metric).collect::<String>())
}

const HELP: &str = "\
One row for each second, member and metric: run, label, second (second s is [s, s + 1) after time 0), member, metric, \
unit, value. What was not sampled is null (CSV: empty), never 0. Counters of etcd are differences over the second, \
interpolated at its edges; over a gap of the samples and over a restart there is none.

Status requests are sent, and TCP connects made, 10 times a second; etcd probes its peers every 30 s or so. What 99 % \
took at most is the edge of a bucket of etcd's histogram. The leader is not behind itself: null.

Metrics:";

/// The options of `analyze samples`.
#[derive(Debug, Default, Args)]
pub struct Samples {
    /// Show only this metric; can be given several times
    #[arg(long = "metric", value_name = "METRIC")]
    pub metrics: Vec<String>,
}

impl Query for Samples {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "samples",
            "analyze samples",
            "one row a run, second, member and metric; the table samples_by_second of SQL, whose samples is samples.parquet",
            &[members::COLUMNS],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        find_metrics(&self.metrics, &METRICS.iter().map(|metric| metric.name).collect::<Vec<_>>())?;
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        let rows = map(&runs, messages, |run| {
            let info = run.facts_beforehand()?;
            let samples = run.samples(&members::COLUMNS_NEEDED)?;
            Ok(members::rows(&samples, &run.leadership(&samples, &info)?, &info)?)
        })?
        .concat();
        Ok(Answer::new(members::frame(&rows, &self.metrics)?, text::samples::table(&rows, &self.metrics)))
    }
}
