//! The CSV files that a page contains. Each equals what its command writes for the same runs.

use analyze_judge::conclusions::overview::{self, OverviewRow};
use analyze_judge::conclusions::{check, etcd};
use analyze_judge::effects::severity::crossings::{self, CrossingRow};
use analyze_judge::effects::severity::{self, USUAL};
use analyze_judge::effects::{app, delta, recovery_by_label};
use analyze_measure::export::csv;
use analyze_measure::model::Pooling;
use analyze_measure::per_run::detection::DetectionRow;
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::runs;
use analyze_measure::table_row::TableRow;
use analyze_read::Result;
use polars::prelude::DataFrame;

use super::Part;

/// The numbers behind a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Export {
    Overview,
    Etcd,
    App,
    Delta,
    DeltaByRun,
    Severity,
    Crossings,
    Recovery,
    RecoveryByRun,
    Detection,
    Causes,
    Checks,
    Summary,
    List,
}

impl Export {
    /// Returns the name of its file, and its command.
    pub(super) fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Overview => ("overview.csv", "verdict --overview"),
            Self::Etcd => ("etcd.csv", "etcd"),
            Self::App => ("app.csv", "app --by label"),
            Self::Delta => ("delta.csv", "delta"),
            Self::DeltaByRun => ("delta-by-run.csv", "delta --by run"),
            Self::Severity => ("severity.csv", "severity"),
            Self::Crossings => ("crossings.csv", "severity --crossings"),
            Self::Recovery => ("recovery.csv", "recovery --by label"),
            Self::RecoveryByRun => ("recovery-by-run.csv", "recovery --by run"),
            Self::Detection => ("detection.csv", "detection"),
            Self::Causes => ("causes.csv", "causes"),
            Self::Checks => ("check.csv", "check"),
            Self::Summary => ("summary.csv", "summary"),
            Self::List => ("list.csv", "list"),
        }
    }

    /// Whether the page has the file. Those with many rows for each run would make a large one too large to send.
    pub(super) fn is_included(self, part: &Part) -> bool {
        part.detail.has_all_runs || !matches!(self, Self::Checks | Self::Summary)
    }

    pub(super) fn to_csv(self, part: &Part) -> Result<Vec<u8>> {
        let mut frame = self.frame(part)?;
        part.run_columns.append_to(&mut frame, &[])?;
        let mut bytes = Vec::new();
        csv::write(&frame, &mut bytes)?;
        Ok(bytes)
    }

    fn frame(self, part: &Part) -> Result<DataFrame> {
        let Part { analysis, tables, .. } = part;
        let metrics = Metric::exported(&USUAL, &USUAL);
        // Commands that do not relate runs to each other list them in order of time.
        let mut by_time: Vec<_> = part.runs().collect();
        by_time.sort_by_key(|run| run.name());
        let by_time = by_time.into_iter();
        Ok(match self {
            Self::Overview => {
                let experiments = overview::experiments(analysis);
                frame(experiments.iter().map(|(experiment, first)| OverviewRow::new(experiment, first)))?
            }
            Self::Etcd => frame(etcd::experiments(analysis).into_iter().flat_map(|experiment| experiment.rows))?,
            Self::App => app::frame(&app::by_repeats(analysis, Pooling::Repeats), false)?,
            Self::Delta => delta::frame_by_label(&tables.effects)?,
            Self::DeltaByRun => delta::frame_by_run(&tables.effects_by_run)?,
            Self::Severity => severity::frame(&severity::rows(analysis, &metrics))?,
            Self::Crossings => CrossingRow::frame(&crossings::rows(analysis, &metrics, crossings::USUAL_PERCENT))?,
            Self::Recovery => frame(recovery_by_label(analysis)?)?,
            Self::RecoveryByRun => frame(part.runs().flat_map(|run| run.results.recovery.to_vec()))?,
            Self::Detection => frame(part.runs().map(|run| DetectionRow::clone(&run.results.detection)))?,
            Self::Causes => frame(part.runs().flat_map(|run| run.results.causes.to_vec()))?,
            Self::Checks => {
                frame(by_time.flat_map(|run| check::rows(run.name(), &run.listed.label, &run.results.checks)))?
            }
            Self::Summary => frame(by_time.flat_map(|run| run.summary_rows().cloned()))?,
            Self::List => frame(runs::rows(by_time.map(|run| &run.listed)))?,
        })
    }
}

fn frame<R: TableRow>(rows: impl IntoIterator<Item = R>) -> Result<DataFrame> {
    Ok(R::frame(&rows.into_iter().collect::<Vec<_>>())?)
}
