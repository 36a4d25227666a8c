//! The plots of effects relative to a reference: `delta`, `severity` and `placement`.

use analyze_judge::effects::placement::{self, Placement, PlacementRow};
use analyze_judge::effects::severity::crossings::{self, CrossingRow};
use analyze_judge::effects::{delta, severity};
use analyze_measure::model::{Need, Needs};
use analyze_measure::per_run::metric::Metric;
use analyze_measure::table_row::TableRow;
use analyze_read::load::Selection;
use analyze_read::{Error, Message, Messages, Result};
use analyze_render::plots::{self, Figure};
use analyze_render::text;

use super::context::{References, annotate};
use super::{Data, Drawn, PlotOptions, groups};
use crate::commands::placement::no_placement;
use crate::commands::severity::no_severity;
use crate::commands::{acknowledged, grouped, load_ratios};

fn shown_metrics(options: &PlotOptions) -> Result<Vec<Metric>> {
    options.choose_metrics(&severity::metrics().collect::<Vec<_>>(), &severity::USUAL)
}

pub(super) fn draw_delta(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let metrics = shown_metrics(options)?;
    let grouping = &options.grouping;
    let (analysis, opened) = grouped::load_effects(selection, grouping, messages)?;
    let labels = delta::by_label(&analysis);
    let runs = delta::by_run(&analysis);
    let grouping_notes = grouped::notes(grouping, &opened, labels.is_empty(), true);
    if labels.is_empty() && grouping.condition.is_some() {
        return Err(Error::nothing(format!("nothing to plot: {}", grouping_notes.join("; "))));
    }
    plots::grouped::check_line_count(delta::group_count(&labels), &grouping.key_columns(&[]))?;
    messages.note_all(grouping_notes);
    let filter = groups::condition_clause(grouping);
    let figure = &Figure { subject: filter.clone() + &figure.subject, filter, ..figure.clone() };
    let figure = annotate(figure, &analysis, |_| true, References::All, messages);
    let picture = figure.fit(|figure| plots::delta::draw_svg(&labels, &runs, &metrics, figure))?;
    let text = text::delta::table(&labels);
    let labels = Data::with_text("labels", delta::frame_by_label(&labels)?, text);
    let runs = Data::new("runs", delta::frame_by_run(&runs)?);
    Ok(Drawn { picture, run: None, tables: vec![labels, runs] })
}

pub(super) fn draw_severity(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let shown = shown_metrics(options)?;
    let analysis = load_ratios(selection, &Needs::new(Need::ANSWERS), messages)?;
    let metrics = Metric::exported(&shown, &severity::USUAL);
    let mut points = severity::rows(&analysis, &metrics);
    if points.is_empty() {
        return Err(no_severity(selection, &analysis));
    }
    messages.warn_all(severity::describe_skipped(&analysis).map(Message::skipped));
    let mut found = crossings::rows(&analysis, &metrics, crossings::USUAL_PERCENT);
    let all_points = severity::frame(&points)?;
    let all_crossings = CrossingRow::frame(&found)?;
    points.retain(|row| shown.contains(&row.curve.metric));
    found.retain(|row| shown.contains(&row.curve.metric));
    let runs = delta::by_run(&analysis);
    let figure = annotate(figure, &analysis, |run| run.factors.has_strength(), References::All, messages);
    let picture = figure.fit(|figure| plots::severity::draw_svg(&points, &found, &runs, figure))?;
    let mut points = Data::with_text("points", all_points, text::severity::table(&points, false)?);
    points.hides_failures = acknowledged::differs_in_runs(&analysis, &metrics);
    let found = Data::with_text("crossings", all_crossings, text::severity::crossings(&found, false)?);
    let runs = Data::new("runs", delta::frame_by_run(&runs)?);
    Ok(Drawn { picture, run: None, tables: vec![points, found, runs] })
}

pub(super) fn draw_placement(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let analysis = load_ratios(selection, &Needs::new(Need::ANSWERS), messages)?;
    messages.warn_all(placement::warnings(&analysis).map(Message::skipped));
    let rows = placement::rows(&analysis)?;
    if rows.is_empty() {
        return Err(no_placement(selection, &analysis));
    }
    let figure = annotate(figure, &analysis, |run| Placement::of(&run.listed).is_ok(), References::All, messages);
    let picture = figure.fit(|figure| plots::placement::draw_svg(&rows, figure))?;
    let table = Data::with_text("placements", PlacementRow::frame(&rows)?, text::placement::table(&rows, false)?);
    let runs = Data::new("runs", delta::frame_by_run(&delta::by_run(&analysis))?);
    Ok(Drawn { picture, run: None, tables: vec![table, runs] })
}
