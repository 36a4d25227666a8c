//! The kinds of plots, and the tables that each of them draws.

use std::fmt;

use analyze_measure::grouped::Grouping;
use analyze_measure::model::select::{all, map, select};
use analyze_measure::model::{Analysis, Need, Needs, Pooling};
use analyze_measure::per_run::latency::{self, LatencyRow};
use analyze_measure::per_run::percentiles::Percentiles;
use analyze_measure::per_run::recovery::curve::CurveRow;
use analyze_measure::per_run::samples::{
    MemberPhaseRow, RoleRow, {self as members},
};
use analyze_measure::per_run::summary::SummaryRow;
use analyze_measure::per_run::throughput;
use analyze_measure::per_run::time_bins::longest_ns;
use analyze_measure::per_run::timeouts::{self, TimeoutsOfRun, TimeoutsRow};
use analyze_measure::table_row::TableRow;
use analyze_read::load::imported::{Input, MissingInputs, warn_missing};
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::numbers::counted;
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::cdf::Scale;
use analyze_render::plots::context::{References, annotate_runs, render_run};
use analyze_render::plots::{self, Figure, PlottedRun, Plotter};
use analyze_tables::effects::levels::{self, LevelRow};
use analyze_tables::effects::{recovery, reference_cdfs, repeats};
use analyze_tables::text;
use clap::ValueEnum;
use polars::prelude::*;

use super::baselines::has_whole_run_fault;
use super::size::select_panels;
use super::{Data, Drawn, PlotOptions, app, groups, over_time, ratios, requests, trends};

/// The kinds of plots.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum PlotKind {
    /// Acknowledged operations per second, and the failure rate
    #[default]
    Throughput,
    /// Response time percentiles over time
    Latency,
    /// Every request, by due time and response time
    Requests,
    /// Share of requests by response time, in each phase
    Histogram,
    /// Latency distribution before, during and after the fault
    Cdf,
    /// Throughput, latency and failures by fault strength, in real units
    Overview,
    /// Effect of each fault, with confidence intervals
    Delta,
    /// Latency percentiles before, during and after the fault
    Phases,
    /// Role, disk, network and CPU of each member; one file per run
    Members,
    /// Throughput and backlog around the end of the fault
    Recovery,
    /// Relative performance by fault strength, with the harmful range marked
    Severity,
    /// Slowdown by slow member and client placement
    Placement,
    /// Elections without a crash, and failover time by election timeout
    Timeouts,
    /// Application requests, failovers and exits; one file per run
    App,
    /// Application failures and downtime by fault strength
    AppSeverity,
    /// Throughput and latency by the setting that differs; without a fault also CPU and memory
    Settings,
}

impl fmt::Display for PlotKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("every kind has a name").get_name())
    }
}

/// Draws a kind of plot.
pub(super) fn draw(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Vec<Drawn>> {
    let is_grouped = options.grouping != Grouping::default();
    let drawn = match options.kind.unwrap_or_default() {
        PlotKind::Requests | PlotKind::Histogram => requests::draw(selection, options, figure, messages),
        PlotKind::Delta => ratios::draw_delta(selection, options, figure, messages),
        PlotKind::Latency if !options.metrics.is_empty() && options.grouping.by.is_empty() => groups::draw(
            selection,
            &PlotOptions { grouping: options.grouping.with_label(), ..options.clone() },
            figure,
            messages,
        ),
        PlotKind::Throughput | PlotKind::Latency | PlotKind::Cdf if is_grouped => {
            groups::draw(selection, options, figure, messages)
        }
        kind if is_grouped => {
            let problem =
                OptionName::Kind + format!(" {kind} does not support ") + OptionName::By + " or " + OptionName::Where;
            Err(Error::usage(
                problem + "\nhint: use a kind that does: requests, histogram, throughput, latency, cdf or delta",
            ))
        }
        PlotKind::Throughput => over_time::draw(selection, options, figure, messages),
        PlotKind::Latency => draw_latency(selection, options, figure, messages),
        PlotKind::Cdf => draw_cdf(selection, options, figure, messages),
        PlotKind::Phases => draw_phases(selection, options, figure, messages),
        PlotKind::Recovery => draw_recovery(selection, options, figure, messages),
        PlotKind::Severity => ratios::draw_severity(selection, options, figure, messages),
        PlotKind::Placement => ratios::draw_placement(selection, figure, messages),
        PlotKind::Timeouts => draw_timeouts(selection, figure, messages),
        PlotKind::Overview => trends::draw_overview(selection, options, figure, messages),
        PlotKind::Settings => trends::draw_settings(selection, options, figure, messages),
        PlotKind::AppSeverity => app::draw_severity(selection, figure, messages),
        PlotKind::Members => return draw_members(selection, &options.metrics, figure, messages),
        PlotKind::App => return app::draw_runs(selection, figure, messages),
    };
    Ok(vec![drawn?])
}

/// Returns one length of latency bins for all these runs, so that repeats can be drawn over each other.
pub(in crate::commands) fn latency_bin_ns(runs: &[Run]) -> i64 {
    latency::bin_ns(longest_ns(runs.iter()), plots::latency::bins(runs.len()))
}

/// Checks the number of runs for a kind that draws one picture for each.
pub(super) fn check_picture_count(kind: PlotKind, runs: usize) -> Result<()> {
    /// More pictures are probably a mistake.
    const PICTURES_MAX: usize = 200;
    if runs > PICTURES_MAX {
        let problem = format!(" {kind} writes one file per run, but {runs} runs match and the limit is {PICTURES_MAX}");
        let advice =
            Message::from("\nhint: select fewer runs with ") + OptionName::Pattern + " or " + OptionName::Sweep;
        return Err(Error::usage(OptionName::Kind + problem + advice));
    }
    Ok(())
}

fn draw_timeouts(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let opened = select(selection, CapacityRuns::LeaveOut, messages)?;
    let runs = map(&opened, messages, |run| {
        let (operations, samples) =
            (run.operations(&timeouts::COLUMNS_NEEDED)?, run.samples(&timeouts::SAMPLES_NEEDED)?);
        let timeouts = TimeoutsOfRun::of(&run.listed, &operations, &samples)?;
        Ok(timeouts.map(|timeouts| (run.listed.clone(), timeouts)))
    })?;
    let skipped = runs.iter().filter(|run| run.is_none()).count();
    messages.note_all((skipped > 0).then(|| format!("skipped {} without a fault or samples", counted(skipped, "run"))));
    let (drawn, runs): (Vec<_>, Vec<_>) = runs.into_iter().flatten().unzip();
    let rows = timeouts::rows(runs)?;
    if rows.is_empty() {
        if let Some(missing) = MissingInputs::find(opened.iter().map(|run| &run.listed), &[Input::Samples]) {
            return Err(missing.into_error("elections by timeout", "recorder tune"));
        }

        return Err(Error::nothing(
            OptionName::Kind
                + " timeouts needs runs with recorded member status and a fault such as a leader pause, but none \
                     were found\n\
                     hint: record them with `recorder tune`",
        ));
    }
    let figure = annotate_runs(figure, &drawn.iter().collect::<Vec<_>>(), messages);
    let picture = figure.fit(|figure| plots::timeouts::draw_svg(&rows, figure))?;
    let table = Data::with_text("timeouts", TimeoutsRow::frame(&rows)?, text::timeouts::table(&rows));
    Ok(Drawn { picture, run: None, tables: vec![table] })
}

fn draw_latency(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let mut needs = Needs {
        bin_ns: latency_bin_ns,
        range: figure.range,
        ..Needs::new(&[Need::Rates, Need::Latency, Need::Summary])
    };
    let opened = select_panels(selection, options, messages)?;
    needs.parts.extend(has_whole_run_fault(&opened).then_some(Need::References));
    let analysis = Analysis::from_runs(&opened, &needs, messages)?;
    let runs = PlottedRun::all_with_baselines(&analysis, |run| run.results.latency.to_vec());
    let summaries: Vec<Vec<_>> =
        analysis.selected().map(|run| run.summary_rows().filter(|row| row.is_of_mix()).cloned().collect()).collect();
    let across = plots::combine_repeats(&runs, latency::across);
    let picture = Plotter::new(&analysis, figure, messages)
        .draw(References::Baselines, |figure| plots::latency::draw_svg(&runs, &summaries, figure))?;
    let baselines: Vec<_> = plots::added_baselines(&runs).iter().flat_map(|run| run.table.clone()).collect();
    let bins: Vec<LatencyRow> = runs.into_iter().flat_map(|run| run.table).collect();
    let phases: Vec<SummaryRow> = summaries.concat();
    let mut tables = vec![
        Data::new("bins", LatencyRow::frame(&bins)?),
        Data::new("labels", latency::RepeatsRow::frame(&across.concat())?),
        Data::with_text(
            "phases",
            SummaryRow::frame(&phases)?,
            text::summary::table(&SummaryRow::frame(&phases)?, false, Percentiles::default())?,
        ),
    ];
    if !baselines.is_empty() {
        tables.push(Data::new("baselines", LatencyRow::frame(&baselines)?));
    }
    Ok(Drawn { picture, run: None, tables })
}

fn draw_cdf(selection: &Selection, options: &PlotOptions, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let opened = select_panels(selection, options, messages)?;
    let analysis = Analysis::from_runs(&opened, &Needs::new(&[Need::References, Need::Rates, Need::Cdf]), messages)?;
    draw_distributions(&analysis, options.cdf_scale(), figure, messages)
}

pub(super) fn draw_distributions(
    analysis: &Analysis,
    scale: Scale,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let runs = PlottedRun::all(analysis, |results| DataFrame::clone(&results.cdf));
    let references = reference_cdfs(analysis, analysis.selected())?;
    let picture = Plotter::new(analysis, figure, messages).cdf(&runs, &references, scale)?;
    let mut baselines = Vec::new();
    for (run, reference) in runs.iter().zip(references) {
        let Some(mut frame) = reference else { continue };
        frame.insert_column(0, Column::new("run".into(), vec![run.run.as_str(); frame.height()]))?;
        baselines.push(frame);
    }
    let own = all(runs.into_iter().map(|run| run.table).collect())?;
    let text = text::cdf::table(&own)?;
    let mut tables = vec![Data::with_text("runs", own, text)];
    if !baselines.is_empty() {
        tables.push(Data::new("baselines", all(baselines)?));
    }
    Ok(Drawn { picture, run: None, tables })
}

fn draw_phases(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let opened = select_panels(selection, options, messages)?;
    let analysis = Analysis::from_runs(&opened, &Needs::new(&[Need::References, Need::Recording]), messages)?;
    messages.warn_all(warn_missing(analysis.listed(), &[Input::FaultTime]));
    let picture = Plotter::new(&analysis, figure, messages).phases()?;
    let runs = levels::by_run(&analysis);
    let labels: Vec<LevelRow> = levels::by_label(&analysis).into_iter().flat_map(|label| label.rows).collect();
    let labels = LevelRow::frame(&labels)?;
    let text = text::levels::table(&labels)?;
    let labels = Data::with_text("labels", labels, text);
    let tables = vec![labels, Data::new("runs", LevelRow::frame(&runs)?)];
    Ok(Drawn { picture, run: None, tables })
}

fn draw_recovery(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let opened = select_panels(selection, options, messages)?;
    let analysis =
        Analysis::from_runs(&opened, &Needs::new(&[Need::Rates, Need::Recovery, Need::RecoveryCurve]), messages)?;
    let count = analysis.selected().count();
    match analysis.selected().filter(|run| run.results.recovery_curve.is_empty()).count() {
        0 => {}
        left_out if left_out == count => {
            if let Some(missing) = MissingInputs::find(analysis.listed(), &[Input::Timestamps, Input::FaultTime]) {
                return Err(missing.into_error("recovery", "recorder sweep quick"));
            }

            return Err(Error::nothing(
                OptionName::Kind
                    + " recovery needs a run with data before and after its fault, but none was found\n"
                    + format!("hint: {} shows when each fault started and ended", selection.suggest("list")),
            ));
        }
        left_out => {
            let runs = counted(left_out, "run");
            messages.warn(Message::skipped(format!(
                "skipped {runs}: the recovery plot needs data before and after the fault"
            )));
        }
    }
    let picture = Plotter::new(&analysis, figure, messages).recovery()?;
    let curves: Vec<CurveRow> = analysis.selected().flat_map(|run| run.results.recovery_curve.to_vec()).collect();
    let recovery = repeats::frame(&recovery::rows(&analysis, Pooling::Run), Pooling::Run)?;
    let tables = vec![Data::new("curves", CurveRow::frame(&curves)?), Data::new("recovery", recovery)];
    Ok(Drawn { picture, run: None, tables })
}

/// Draws one picture a run: lines of three members of three repeats in one panel could not be read.
fn draw_members(
    selection: &Selection,
    panels: &[String],
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Vec<Drawn>> {
    if let Some(name) = panels.iter().find(|name| plots::members::panel_names().all(|known| known != *name)) {
        return Err(crate::commands::unknown_metric(name, plots::members::panel_names().map(str::to_owned)));
    }
    let metrics: Vec<String> = panels.iter().filter(|name| members::position(name).is_some()).cloned().collect();
    let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
    check_picture_count(PlotKind::Members, runs.len())?;
    let needs = Needs {
        bin_ns: latency_bin_ns,
        range: figure.range,
        ..Needs::new(&[Need::Rates, Need::Throughput, Need::Members])
    };
    let analysis = Analysis::from_runs(&runs, &needs, messages)?;
    messages.warn_all(warn_missing(analysis.listed(), &[Input::Samples]));
    let mut runs: Vec<_> = analysis.selected().map(|run| (run, &*run.results.members)).collect();
    runs.sort_by_key(|(run, _)| run.name());
    let pictures = runs.iter().map(|(run, sampled)| {
        let plotted = PlottedRun::new(run, run.results.throughput.to_vec());
        let picture =
            render_run(figure, &run.listed, |figure| plots::members::draw_svg(&plotted, sampled, panels, figure))?;
        let text = text::samples::table(&sampled.seconds, &metrics);
        let tables = vec![
            Data::with_text("members", members::frame(&sampled.seconds, &metrics)?, text),
            Data::new("phases", MemberPhaseRow::frame(&sampled.phases)?),
            Data::new("standings", RoleRow::frame(&sampled.roles)?),
            Data::new("throughput", throughput::ThroughputRow::frame(&plotted.table)?),
            Data::new("latency", LatencyRow::frame(&sampled.latency)?),
        ];
        Ok(Drawn { picture, run: Some(run.name().to_owned()), tables })
    });
    pictures.collect()
}
