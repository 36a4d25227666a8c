//! `analyze samples`: tabulates the members' samples by second.

use analyze_measure::model::select::{map, select};
use analyze_measure::per_run::samples::{
    METRICS, {self as members},
};
use analyze_read::load::imported::{Input, warn_missing};
use analyze_read::load::{CapacityRuns, Selection};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::text;
use clap::Args;

use super::{Answer, Query, TimeWindow, time_window, unknown_metric};

/// Returns the explanation of the columns and metrics, below the options in `--help`.
pub(super) fn help() -> String {
    let width = METRICS.iter().map(|metric| metric.name.len()).max().unwrap_or(0);
    let mut text = HELP.to_owned();
    for metric in &METRICS {
        text += &format!("\n  {:width$}  {} ({})", metric.name, metric.meaning, metric.unit);
        text.extend(metric.etcd_name().map(|name| format!("\n  {:width$}  from {name}", "")));
    }
    text
}

const HELP: &str = "\
The data has one row per second, member and metric, as `analyze columns samples` describes it. \
Second s covers [s, s + 1) after the warm-up. Unsampled values are null (empty in CSV), \
never 0. etcd's counters are shown as their increase during the second, interpolated at its boundaries; they are null \
across a sampling gap or a restart.

Status requests and TCP connects are sampled 10 times per second; etcd probes its peers about every 30 s. The upper \
bound of a p99 is a bucket boundary in etcd's histogram. Raft lag is null for the leader.

Connect times and round trips belong to the link between `member` and `seen_from`. Either end may be the slow one.

Metrics, with the names that etcd gives to those it exports itself:";

/// The options of `analyze samples`.
#[derive(Debug, Default, Args)]
pub struct Samples {
    /// Show only this metric (repeatable)
    #[arg(long = "metric", value_name = "METRIC")]
    pub metrics: Vec<String>,
    /// The time that counts.
    #[command(flatten)]
    pub window: TimeWindow,
}

impl Query for Samples {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "samples",
            "analyze samples",
            "member metrics; one row per run, second, member and metric; in SQL this table is samples_by_second",
            &[members::COLUMNS],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        if let Some(name) = self.metrics.iter().find(|name| members::position(name).is_none()) {
            return Err(unknown_metric(name, METRICS.iter().map(|metric| metric.name.to_owned())));
        }
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        messages.warn_all(warn_missing(runs.iter().map(|run| &run.listed), &[Input::Samples]));
        let window = self.window.range();
        time_window::check(window, &runs)?;
        let mut rows = map(&runs, messages, |run| {
            let info = run.info()?;
            let samples = run.samples(&members::COLUMNS_NEEDED)?;
            Ok(members::rows(
                &samples,
                &run.cluster(&info.phases)?.leadership,
                &info,
                &run.listed.manifest.cluster.members,
            )?)
        })?
        .concat();
        let shown_ns = window.until(i64::MAX);
        rows.retain(|row| row.span_ns().end > shown_ns.start && row.span_ns().start < shown_ns.end);
        Ok(Answer::new(members::frame(&rows, &self.metrics)?, text::samples::table(&rows, &self.metrics)))
    }
}
