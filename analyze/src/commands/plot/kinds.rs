//! The kinds of plots, and the tables that each of them draws.

use std::fmt;

use clap::ValueEnum;
use polars::prelude::*;

use super::{Data, Drawn, app, groups, notes, over_time, subject};
use crate::commands::grouped;
use crate::commands::open_runs::{all, as_if_faulted, map, map_compared, measured, select};
use crate::commands::placement::{NOTHING as NO_PLACEMENT, placements};
use crate::commands::recovery::of_run as recovery_of_run;
use crate::commands::severity::{NOTHING as NO_SEVERITY, aims};
use crate::grouped::Grouping;
use crate::load::{self, CapacityRuns, Factors, Run, RunInfo, Selection};
use crate::plots::cdf::Scale;
use crate::plots::grouped::Chart;
use crate::plots::members::Sampled;
use crate::plots::{self, LeaderChange, PlottedRun};
use crate::tables::delta::{self, Measured};
use crate::tables::latency::{self, LatencyRow};
use crate::tables::levels::{self, LevelRow, RunLevelRow, Summarised};
use crate::tables::placement::{self, PlacementRow};
use crate::tables::recovery::curve::{self, CurveRow};
use crate::tables::recovery::{self, RecoveryRow};
use crate::tables::samples::{self as members, MemberPhaseRow, RoleRow};
use crate::tables::severity::crossings::{self, CrossingRow};
use crate::tables::severity::{self};
use crate::tables::summary::{self, SummaryRow};
use crate::tables::table_row::TableRow;
use crate::tables::throughput::{self, ThroughputRow};
use crate::tables::timeouts::{self, TimeoutsOfRun, TimeoutsRow};
use crate::tables::{cdf, runs};
use crate::{Error, Message, Messages, OptionName, Result, text};

/// The kinds of plots.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum PlotKind {
    /// Acknowledged operations per second, and the share of the others
    #[default]
    Throughput,
    /// Response and service time over time, one panel per run or, with many repeats, per label
    Latency,
    /// Distributions of response time before, during and after the fault, one panel per label
    Cdf,
    /// Effects of faults: ratios by label, with intervals and the noise floor
    Delta,
    /// Quantiles of response time before, during and after, one panel per label
    Phases,
    /// Leader, disks, peers and replication of the members, below throughput and latency: one picture per run
    Members,
    /// Throughput and backlog around the end of the fault, with the operations lost
    Recovery,
    /// Performance lost at each value of a fault, one line per family, with the danger zone
    Severity,
    /// Effect of a slow member on clients, by the location of the fault (rows) and of the clients (columns)
    Placement,
    /// Needless elections, and how long writes wait after a leader's death, over etcd's election timeout
    Timeouts,
    /// An application's requests, active copies, exits and events over time: one picture per run
    App,
    /// An application's failed requests, exits, failovers and inactive time at each value of a fault
    AppSeverity,
}

impl fmt::Display for PlotKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("every kind has a name").get_name())
    }
}

/// Draws a plot of the selected runs: one picture, or one per run. Skipped and unreadable runs are added to the messages.
/// Without a kind it draws throughput, and for runs at a fixed rate also latency.
///
/// # Errors
/// [`Error::Nothing`] when no run is valid, [`Error::Usage`] when the plot cannot show these runs, and errors of making
/// the tables.
pub fn draw(
    selection: &Selection,
    kind: Option<PlotKind>,
    scale: Option<Scale>,
    grouping: &Grouping,
    messages: &mut Messages,
) -> Result<Vec<Drawn>> {
    let is_default = kind.is_none();
    let kind = kind.unwrap_or_default();
    if scale.is_some() && kind != PlotKind::Cdf {
        return Err(Error::usage(
            OptionName::Scale
                + ": belongs to "
                + OptionName::Kind
                + " cdf; leave it out of "
                + OptionName::Kind
                + format!(" {kind}"),
        ));
    }
    if *grouping != Grouping::default() && kind != PlotKind::Delta {
        let chart = match kind {
            PlotKind::Throughput => Chart::Throughput,
            PlotKind::Latency => Chart::Latency,
            PlotKind::Cdf => Chart::Cdf(scale.unwrap_or_default()),
            _ => {
                let problem =
                    OptionName::Kind + format!(" {kind} takes neither ") + OptionName::By + " nor " + OptionName::Where;
                return Err(Error::usage(problem + "; leave them out, or draw throughput, latency, cdf or delta"));
            }
        };
        if is_default {
            let note =
                Message::from("this plot shows only throughput, which hides slow responses at a fixed rate; see ");
            messages.note(note + OptionName::Kind + " latency");
        }
        return Ok(vec![groups::draw(selection, chart, grouping, messages)?]);
    }
    let draw = match kind {
        PlotKind::Throughput => return Ok(vec![over_time::draw(selection, is_default, messages)?]),
        PlotKind::Latency => draw_latency,
        PlotKind::Cdf => return Ok(vec![draw_cdf(selection, scale.unwrap_or_default(), messages)?]),
        PlotKind::Delta => return Ok(vec![draw_delta(selection, grouping, messages)?]),
        PlotKind::Phases => draw_phases,
        PlotKind::Members => return draw_members(selection, messages),
        PlotKind::Recovery => draw_recovery,
        PlotKind::Severity => draw_severity,
        PlotKind::Placement => draw_placement,
        PlotKind::Timeouts => draw_timeouts,
        PlotKind::App => return app::draw_runs(selection, messages),
        PlotKind::AppSeverity => app::draw_severity,
    };
    Ok(vec![draw(selection, messages)?])
}

/// Returns the selected runs, ordered by label, with repeats ordered by time, and notes about them.
pub(super) fn in_reading_order(selection: &Selection, messages: &mut Messages) -> Result<(Vec<Run>, Vec<Message>)> {
    let mut runs = selected(selection, messages)?;
    let notes = notes(&runs);
    runs.sort_by(|a, b| a.factors.reading_order(&b.factors));
    Ok((runs, notes))
}

fn selected(selection: &Selection, messages: &mut Messages) -> Result<Vec<Run>> {
    select(selection, CapacityRuns::LeaveOut, messages)
}

fn draw_latency(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let (opened, notes) = in_reading_order(selection, messages)?;
    // All bins have the same length, so that repeats can be drawn over each other.
    let longest_ns = opened.iter().map(|run| run.listed.manifest.clock.workload_end_ns).max().unwrap_or(0);
    let bin_ns = latency::bin_ns(longest_ns, plots::latency::bins(opened.len()));
    let runs = map(&opened, messages, |run| {
        let operations = run.operations(&summary::COLUMNS_NEEDED)?;
        let facts = run.facts(&operations)?;
        let rows = latency::rows(&operations, &facts, bin_ns)?;
        Ok((plotted(run, &operations, &facts, rows)?, summary::rows(&operations, &facts)?))
    })?;
    let (runs, summaries): (Vec<_>, Vec<_>) = runs.into_iter().unzip();
    let across = plots::combine_repeats(&runs, latency::across);
    let svg = plots::latency::draw_svg(&runs, &summaries, &across, &subject(selection))?;
    let bins: Vec<LatencyRow> = runs.into_iter().flat_map(|run| run.table).collect();
    let phases: Vec<SummaryRow> = summaries.concat();
    let tables = vec![
        Data::new("bins", LatencyRow::frame(&bins)?),
        Data::new("labels", latency::RepeatsRow::frame(&across.concat())?),
        Data::with_text(
            "phases",
            SummaryRow::frame(&phases)?,
            text::summary::table(&SummaryRow::frame(&phases)?, false)?,
        ),
    ];
    Ok(Drawn { svg, run: None, tables, notes })
}

fn draw_cdf(selection: &Selection, scale: Scale, messages: &mut Messages) -> Result<Drawn> {
    let (opened, notes) = in_reading_order(selection, messages)?;
    let runs = map(&opened, messages, |run| {
        let operations = run.operations(&summary::COLUMNS_NEEDED)?;
        let facts = run.facts(&operations)?;
        plotted(run, &operations, &facts, cdf::table(&operations, &facts)?)
    })?;
    let references = references(selection, &opened, &runs, messages)?;
    let svg = plots::cdf::draw_svg(&runs, &references, scale, &subject(selection))?;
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
    Ok(Drawn { svg, run: None, tables, notes })
}

/// Returns the reference distribution of each run that has no phase `before`: that of the baselines.
fn references(
    selection: &Selection,
    opened: &[Run],
    plotted: &[PlottedRun<DataFrame>],
    messages: &mut Messages,
) -> Result<Vec<Option<DataFrame>>> {
    let mut companions = load::companions(selection, opened, messages)?;
    companions.retain(|run| run.factors.fault.is_none());
    let table = |run: &Run| {
        let operations = run.operations(&cdf::COLUMNS_NEEDED)?;
        let facts = run.facts(&operations)?;
        // A baseline in which the leader changed is no reference, as for ratios.
        let is_reference = run.leader_changes(&facts)?.is_empty();
        Ok((run.factors.clone(), is_reference.then(|| cdf::table(&operations, &facts)).transpose()?))
    };
    let mut tables = if companions.is_empty() { Vec::new() } else { map(&companions, messages, table)? };
    for run in plotted.iter().filter(|run| run.factors.fault.is_none()) {
        tables.push((run.factors.clone(), run.leader_changes.is_empty().then(|| run.table.clone())));
    }
    let of_run = |run: &PlottedRun<_>| -> Result<Option<DataFrame>> {
        let has_no_before = run.window_s.is_some_and(|(from_s, _)| from_s <= 0.0);
        let is_own = |factors: &Factors| has_no_before && factors.comparable() == run.factors.comparable();
        let own = tables.iter().filter(|(factors, _)| is_own(factors));
        Ok(cdf::geometric_mean(&own.filter_map(|(_, table)| table.as_ref()).collect::<Vec<_>>())?)
    };
    plotted.iter().map(of_run).collect()
}

/// Returns the runs with those that they are compared with, the selected runs, and notes about both.
fn compared(selection: &Selection, messages: &mut Messages) -> Result<(Vec<Measured>, Vec<Run>, Vec<Message>)> {
    let (measured, opened) = measured(selection, messages)?;
    let notes = delta::notes(&measured)?.into_iter().map(Message::from).chain(notes(&opened)).collect();
    Ok((measured, opened, notes))
}

fn draw_delta(selection: &Selection, grouping: &Grouping, messages: &mut Messages) -> Result<Drawn> {
    let (measured, opened) = grouped::measured(selection, grouping, messages)?;
    let labels = delta::by_label(&measured)?;
    let runs = delta::by_run(&measured)?;
    let grouping_notes = grouped::notes(grouping, &opened, labels.is_empty(), true);
    if labels.is_empty() && grouping.condition.is_some() {
        return Err(Error::nothing(format!("nothing to draw: {}", grouping_notes.join("; "))));
    }
    plots::grouped::check_line_count(delta::group_count(&labels), &grouping.key_columns(&[]))?;
    let delta_notes = delta::notes(&measured)?.into_iter().map(Message::from);
    let notes = delta_notes.chain(notes(&opened)).chain(grouping_notes.into_iter().map(Message::from)).collect();
    let svg = plots::delta::draw_svg(&labels, &runs, &(subject(selection) + &groups::condition_clause(grouping)))?;
    let text = text::delta::by_label(&labels, false)?;
    let labels = Data::with_text("labels", delta::frame_by_label(&labels)?, text);
    let runs = Data::new("runs", delta::frame_by_run(&runs)?);
    Ok(Drawn { svg, run: None, tables: vec![labels, runs], notes })
}

fn draw_severity(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let (measured, opened, notes) = compared(selection, messages)?;
    let aims = aims(&opened);
    let points = severity::rows(&measured, &aims, &severity::USUAL)?;
    if points.is_empty() {
        return Err(Error::nothing(NO_SEVERITY));
    }
    let found = crossings::rows(&measured, &aims, &severity::USUAL, crossings::USUAL_PERCENT)?;
    let runs = delta::by_run(&measured)?;
    let svg = plots::severity::draw_svg(&points, &found, &runs, &subject(selection))?;
    let points = Data::with_text("points", severity::frame(&points)?, text::severity::table(&points, false)?);
    let found = Data::with_text("crossings", CrossingRow::frame(&found)?, text::severity::crossings(&found, false)?);
    let runs = Data::new("runs", delta::frame_by_run(&runs)?);
    Ok(Drawn { svg, run: None, tables: vec![points, found, runs], notes })
}

fn draw_placement(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let (measured, opened, notes) = compared(selection, messages)?;
    let rows = placement::rows(&measured, &placements(&opened, messages))?;
    if rows.is_empty() {
        return Err(Error::nothing(NO_PLACEMENT));
    }
    let svg = plots::placement::draw_svg(&rows, &subject(selection))?;
    let table = Data::with_text("placements", PlacementRow::frame(&rows)?, text::placement::table(&rows, false)?);
    let runs = Data::new("runs", delta::frame_by_run(&delta::by_run(&measured)?)?);
    Ok(Drawn { svg, run: None, tables: vec![table, runs], notes })
}

fn draw_timeouts(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let opened = selected(selection, messages)?;
    let runs = map(&opened, messages, |run| {
        let (operations, samples) =
            (run.operations(&timeouts::COLUMNS_NEEDED)?, run.samples(&timeouts::SAMPLES_NEEDED)?);
        Ok(TimeoutsOfRun::of(&run.listed, &operations, &samples)?)
    })?;
    let rows = timeouts::rows(runs.into_iter().flatten().collect())?;
    if rows.is_empty() {
        return Err(Error::nothing(
            OptionName::Kind
                + " timeouts: no sampled run has a fault that disturbs the cluster, as a pause of the leader; \
                   `recorder tune` makes such runs",
        ));
    }
    let svg = plots::timeouts::draw_svg(&rows, &subject(selection))?;
    let table = Data::with_text("timeouts", TimeoutsRow::frame(&rows)?, text::timeouts::table(&rows));
    Ok(Drawn { svg, run: None, tables: vec![table], notes: notes(&opened) })
}

fn draw_phases(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let opened = selected(selection, messages)?;
    let companions = load::companions(selection, &opened, messages)?;
    let summarise = |run: &Run, is_shown| {
        let operations = run.operations(&summary::COLUMNS_NEEDED)?;
        let facts = run.facts(&operations)?;
        let leader_changes = run.leader_changes(&facts)?.len();
        let summary = summary::rows(&operations, &facts)?;
        Ok(Summarised { run: facts.run, factors: run.factors.clone(), leader_changes, is_shown, summary })
    };
    let summarised = map_compared(&opened, &companions, messages, summarise)?;
    let labels = levels::by_label(&summarised)?;
    let runs = levels::by_run(&summarised);
    let svg = plots::phases::draw_svg(&labels, &runs, &subject(selection))?;
    let labels: Vec<LevelRow> = labels.into_iter().flat_map(|label| label.rows).collect();
    let labels = LevelRow::frame(&labels)?;
    let text = text::levels::table(&labels)?;
    let tables = vec![Data::with_text("labels", labels, text), Data::new("runs", RunLevelRow::frame(&runs)?)];
    Ok(Drawn { svg, run: None, tables, notes: notes(&opened) })
}

fn draw_recovery(selection: &Selection, messages: &mut Messages) -> Result<Drawn> {
    let rule = recovery::Rule::default();
    let (opened, mut notes) = in_reading_order(selection, messages)?;
    let mut runs = map(&opened, messages, |run| {
        let operations = run.operations(&recovery::COLUMNS_NEEDED)?;
        let facts = as_if_faulted(run, run.facts(&operations)?);
        let curve = curve::rows(&operations, &facts, &rule)?;
        plotted(run, &operations, &facts, (curve, recovery_of_run(run, &operations, &facts, &rule)?))
    })?;
    let count = runs.len();
    runs.retain(|run| !run.table.0.is_empty());
    match count - runs.len() {
        0 => {}
        left_out if left_out == count => {
            return Err(Error::nothing(
                OptionName::Kind
                    + format!(
                        " recovery: none of the {count} runs has a fault that ends, with something recorded before \
                 and after it; `analyze list` shows windows"
                    ),
            ));
        }
        1 => notes.push("1 run whose fault lasts to the end is not drawn: there is no recovery".into()),
        more => {
            notes.push(format!("{more} runs whose fault lasts to the end are not drawn: there is no recovery").into())
        }
    }
    let svg = plots::recovery::draw_svg(&runs, &rule, &subject(selection))?;
    let (curves, recovery): (Vec<Vec<CurveRow>>, Vec<Vec<RecoveryRow>>) = runs.into_iter().map(|run| run.table).unzip();
    let (curves, recovery) = (CurveRow::frame(&curves.concat())?, RecoveryRow::frame(&recovery.concat())?);
    let tables = vec![Data::new("curves", curves), Data::new("recovery", recovery)];
    Ok(Drawn { svg, run: None, tables, notes })
}

/// Checks the number of runs for a kind that draws one picture for each.
pub(super) fn check_picture_count(kind: PlotKind, runs: usize) -> Result<()> {
    /// More pictures are probably a mistake.
    const PICTURES_MAX: usize = 200;
    if runs > PICTURES_MAX {
        let problem = format!(" {kind} draws one picture a run, and {runs} runs match (at most {PICTURES_MAX}); ");
        let advice = Message::from("choose with ")
            + OptionName::Pattern
            + " or "
            + OptionName::Sweep
            + ", or name one run folder with "
            + OptionName::Dir;
        return Err(Error::usage(OptionName::Kind + problem + advice));
    }
    Ok(())
}

/// Draws one picture a run: lines of three members of three repeats in one panel could not be read.
fn draw_members(selection: &Selection, messages: &mut Messages) -> Result<Vec<Drawn>> {
    /// Columns of the operations that throughput and latency need.
    const COLUMNS_NEEDED: [&str; 6] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome", "endpoint"];
    let opened = selected(selection, messages)?;
    check_picture_count(PlotKind::Members, opened.len())?;
    map(&opened, messages, |run| {
        let operations = run.operations(&COLUMNS_NEEDED)?;
        let facts = run.facts(&operations)?;
        let sampled = sampled(run, &operations, &facts)?;
        let plotted = plotted(run, &operations, &facts, throughput::rows(&operations, &facts)?)?;
        let svg = plots::members::draw_svg(&plotted, &sampled)?;
        let text = text::samples::table(&sampled.seconds, &[]);
        let tables = vec![
            Data::with_text("members", members::frame(&sampled.seconds, &[])?, text),
            Data::new("phases", MemberPhaseRow::frame(&sampled.phases)?),
            Data::new("standings", RoleRow::frame(&sampled.roles)?),
            Data::new("throughput", ThroughputRow::frame(&plotted.table)?),
            Data::new("latency", LatencyRow::frame(&sampled.latency)?),
        ];
        Ok(Drawn { svg, run: Some(facts.run), tables, notes: Vec::new() })
    })
}

/// Returns the plotted data of a run's members; `operations` has the columns of [`latency::COLUMNS_NEEDED`].
pub(in crate::commands) fn sampled(run: &Run, operations: &DataFrame, facts: &RunInfo) -> Result<Sampled> {
    /// Latency in shorter bins could not be compared with samples taken once a second.
    const BIN_NS_MIN: i64 = 100_000_000;
    let leadership = run.leadership(facts)?;
    let seconds = members::rows(&run.samples(&members::COLUMNS_NEEDED)?, &leadership, facts)?;
    let bin_ns = latency::bin_ns(facts.phases.end_ns(), plots::latency::bins(1)).max(BIN_NS_MIN);
    let manifest = &run.listed.manifest;
    Ok(Sampled {
        members: facts.members.clone(),
        targets: manifest.fault_targets.iter().map(|&index| manifest.member_name(index).to_owned()).collect(),
        latency: latency::rows(operations, facts, bin_ns)?,
        phases: members::by_phase(&seconds, facts),
        seconds,
        roles: members::roles(&leadership.role_periods, facts),
    })
}

/// Returns everything that a plot shows of one run.
pub(in crate::commands) fn plotted<T>(
    run: &Run,
    operations: &DataFrame,
    facts: &RunInfo,
    table: T,
) -> Result<PlottedRun<T>> {
    let manifest = &run.listed.manifest;
    let member = |index: i64| usize::try_from(index).map_or("?".to_owned(), |index| manifest.leader_name(index));
    let leader_changes = run.leader_changes(facts)?.into_iter().map(|change| LeaderChange {
        at_s: change.time_ns as f64 / 1e9,
        from: member(change.from),
        to: member(change.to),
    });
    Ok(PlottedRun {
        run: facts.run.clone(),
        factors: run.factors.clone(),
        fault: runs::fault_in_words(&run.listed),
        workload: runs::workload_in_words(&manifest.spec.workload),
        window_s: facts.phases.window().map(|window| window.seconds()),
        end_s: facts.phases.end_ns() as f64 / 1e9,
        deadline_ms: facts.deadline_ms,
        leader_changes: leader_changes.collect(),
        rates: throughput::by_phase(operations, facts)?,
        table,
    })
}
