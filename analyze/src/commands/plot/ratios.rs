//! The plots of effects relative to a reference: `delta`, `severity` and `placement`.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Needs, Pooling};
use analyze_measure::table_row::TableRow;
use analyze_read::load::Selection;
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::context::References;
use analyze_render::plots::{self, Figure, Plotter};
use analyze_tables::effects::delta::DeltaRow;
use analyze_tables::effects::placement::{self, Placement, PlacementRow};
use analyze_tables::effects::severity::SeverityRow;
use analyze_tables::effects::severity::crossings::{self, CrossingRow};
use analyze_tables::effects::{delta, severity};
use analyze_tables::text;
use findings::Quantity;

use super::{Data, Drawn, PlotOptions, groups};
use crate::commands::placement::no_placement;
use crate::commands::severity::no_severity;
use crate::commands::{grouped, load_ratios};

fn shown_metrics(options: &PlotOptions) -> Result<Vec<Quantity>> {
    options.choose_metrics(&severity::metrics().collect::<Vec<_>>(), &severity::USUAL)
}

/// Returns the effects on all requests of each run, and their table.
fn single_runs(analysis: &Analysis, metrics: &[Quantity]) -> Result<(Vec<DeltaRow>, Data)> {
    let mut rows = delta::rows(analysis, Pooling::Run, metrics);
    rows.retain(|row| row.is_total);
    let table = Data::new("runs", delta::frame(&rows, Pooling::Run, metrics)?);
    Ok((rows, table))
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
    let labels = delta::rows(&analysis, Pooling::Repeats, &metrics);
    let (runs, runs_table) = single_runs(&analysis, &metrics)?;
    let grouping_notes = grouped::notes(grouping, &opened, labels.is_empty(), true);
    if labels.is_empty() && grouping.condition.is_some() {
        return Err(Error::nothing(format!("nothing to plot: {}", grouping_notes.join("; "))));
    }
    if labels.iter().all(|row| row.compared.is_none()) {
        return Err(Error::nothing(
            OptionName::Kind
                + " delta needs a run with a fault at a known time\nhint: use "
                + OptionName::Kind
                + " cdf",
        ));
    }
    let groups: BTreeSet<_> = labels.iter().map(|row| &row.group.name).collect();
    plots::grouped::check_line_count(groups.len(), &grouping.key_columns())?;
    messages.note_all(grouping_notes);
    let filter = groups::condition_clause(grouping);
    let figure = &Figure { subject: filter.clone() + &figure.subject, filter, ..figure.clone() };
    let picture = Plotter::new(&analysis, figure, messages).delta(&labels, &runs, &metrics)?;
    let text = text::delta::table(&labels, false);
    let labels = Data::with_text("labels", delta::frame(&labels, Pooling::Repeats, &metrics)?, text);
    Ok(Drawn { picture, run: None, tables: vec![labels, runs_table] })
}

pub(super) fn draw_severity(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let metrics = shown_metrics(options)?;
    let analysis = load_ratios(selection, &Needs::for_totals(), messages)?;
    let points = severity::rows(&analysis, &metrics);
    if points.is_empty() {
        return Err(no_severity(selection, &analysis));
    }
    messages.warn_all(severity::describe_skipped(&analysis).map(Message::skipped));
    let found = crossings::rows(&analysis, &metrics, crossings::USUAL_PERCENT);
    let (runs, runs_table) = single_runs(&analysis, &metrics)?;
    let picture = Plotter::new(&analysis, figure, messages).severity(&points, &found, &runs)?;
    let points = Data::with_text("points", SeverityRow::frame(&points)?, text::severity::table(&points));
    let found = Data::with_text("crossings", CrossingRow::frame(&found)?, text::severity::crossings(&found));
    Ok(Drawn { picture, run: None, tables: vec![points, found, runs_table] })
}

pub(super) fn draw_placement(selection: &Selection, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let analysis = load_ratios(selection, &Needs::for_totals(), messages)?;
    messages.warn_all(placement::warnings(&analysis).map(Message::skipped));
    let rows = placement::rows(&analysis);
    if rows.is_empty() {
        return Err(no_placement(selection, &analysis));
    }
    let picture = Plotter::new(&analysis, figure, messages)
        .filter(|run| Placement::of(&run.listed).is_ok())
        .draw(References::All, |figure| plots::placement::draw_svg(&rows, figure))?;
    let table = Data::with_text("placements", PlacementRow::frame(&rows)?, text::placement::table(&rows));
    let runs = single_runs(&analysis, &placement::TIMES)?.1;
    Ok(Drawn { picture, run: None, tables: vec![table, runs] })
}
