//! Draws the tables of [`crate::grouped`]: a line for each group, in a row of panels for each run or pool.

mod chart;

use polars::prelude::*;

use super::canvas::{Anchor, Canvas, INK, LineStyle, SERIES, Stroke, elided};
use super::heading::{Heading, Swatch};
use super::panels::{AXIS_TITLE, LABEL, Labelled, MARGIN, Panel, TICK, WIDTH, height_with};
use crate::grouped::cell_text;
use crate::tables::group_by;
use crate::{Error, Message, OptionName, Result};

pub(crate) use chart::Chart;

/// Limits beyond which a picture cannot be read.
const LINES_MAX: usize = 20;
const ROWS_MAX: usize = 100;

const PANEL_HEIGHT: f64 = 210.0;
/// Room above a panel for its titles, and below it and to its left for the labels of ticks.
const ABOVE: f64 = 44.0;
const BELOW: f64 = 30.0;
const LEFT: f64 = 62.0;

/// How the rows of a table are arranged.
pub(crate) struct Layout<'a> {
    /// Columns whose values get a row of panels.
    pub(crate) row_keys: &'a [&'a str],
    /// Columns whose values get a line.
    pub(crate) line_keys: &'a [&'a str],
    /// Returns the time in which the fault was in force, in seconds, for the rows of the table in a row of panels.
    pub(crate) window_s: &'a dyn Fn(&DataFrame) -> Option<(f64, f64)>,
    /// Returns the fault that the runs in a row of panels have in common.
    pub(crate) fault: &'a dyn Fn(&DataFrame) -> Option<String>,
}

type Point = (f64, f64);

struct Line {
    /// Index of its name and style.
    group: usize,
    /// Gaps divide it into pieces.
    pieces: Vec<Vec<Point>>,
    /// Positions at which operations were not acknowledged.
    marks: Vec<f64>,
}

struct Facet {
    title: String,
    lines: Vec<Line>,
}

struct Row {
    fault: Option<String>,
    title: String,
    window_s: Option<(f64, f64)>,
    facets: Vec<Facet>,
}

/// The width of a column of panels, and the ranges that all panels share.
struct Grid {
    width: f64,
    x: (f64, f64),
    y: (f64, f64),
}

/// Draws a grouped table as SVG. `subtitle` says what it is about.
pub(crate) fn draw_svg(table: &DataFrame, chart: Chart, layout: &Layout<'_>, subtitle: &str) -> Result<String> {
    let names = group_names(table, layout.line_keys)?;
    let parts = split(table, layout.row_keys)?;
    if parts.len() > ROWS_MAX {
        let problem = format!("the plot would have {} rows of panels (at most {ROWS_MAX})", parts.len());
        let advice = Message::from("\nhint: select fewer runs with ")
            + OptionName::Pattern
            + ", or pool repeats by adding `label` to "
            + OptionName::By;
        return Err(Error::usage(Message::from(problem) + advice));
    }
    let mut rows = Vec::new();
    for (title, part) in parts {
        let window_s = (layout.window_s)(&part).filter(|_| !matches!(chart, Chart::Cdf(_)));
        let title = if layout.row_keys.is_empty() { String::new() } else { title };
        rows.push(Row {
            fault: (layout.fault)(&part),
            title,
            window_s,
            facets: chart.facets(&part, layout.line_keys, &names)?,
        });
    }
    let lines: Vec<&Line> = rows.iter().flat_map(|row| &row.facets).flat_map(|facet| &facet.lines).collect();
    let (x, y) = chart.ranges(&lines);
    let columns = rows.iter().map(|row| row.facets.len()).max().unwrap_or(1);
    let grid = Grid { width: (WIDTH - 2.0 * MARGIN) / columns as f64, x, y };
    let title = match layout.line_keys {
        [] => chart.title().to_owned(),
        keys => format!("{} by {}", chart.title(), keys.join(" and ")),
    };
    let description = format!("{title}, {subtitle}. Lines: {}.", names.join("; "));
    let mut heading = Heading::new(&title, description, WIDTH).context(subtitle);
    for (group, name) in names.iter().enumerate() {
        heading = heading.key(Swatch::Line(style(group), 2.0), name);
    }
    let heading = heading
        .key_if(lines.iter().any(|line| !line.marks.is_empty()), Swatch::Symbol("×", INK), "failed or timed out")
        .key_if(rows.iter().any(|row| row.window_s.is_some()), Swatch::FAULT, "fault");
    let top = heading.bottom() + 10.0;
    let bottom = top + rows.len() as f64 * (ABOVE + PANEL_HEIGHT + BELOW);
    let notes = chart.note();
    heading.draw(height_with(bottom, notes), notes, |canvas| {
        for (index, row) in rows.iter().enumerate() {
            draw_row(canvas, chart, row, &grid, top + index as f64 * (ABOVE + PANEL_HEIGHT + BELOW))?;
        }
        canvas.text((f64::midpoint(LEFT, WIDTH), bottom + 8.0), Anchor::Middle, AXIS_TITLE, chart.x_title())
    })
}

/// Returns the names of the lines in order, unless there are too many.
fn group_names(table: &DataFrame, keys: &[&str]) -> Result<Vec<String>> {
    if keys.is_empty() {
        return Ok(vec![group_name(table, keys)?]);
    }
    let groups = table.select(keys.iter().copied())?.unique_stable(None, UniqueKeepStrategy::First, None)?;
    check_line_count(groups.height(), keys)?;
    let mut names: Vec<String> = split(&groups, keys)?.into_iter().map(|(name, _)| name).collect();
    names.sort_by(|a, b| crate::load::reading_order(a, b));
    Ok(names)
}

/// Refuses a plot with too many groups.
pub(crate) fn check_line_count(lines: usize, keys: &[&str]) -> Result<()> {
    if lines <= LINES_MAX {
        return Ok(());
    }
    let problem = format!(" {}: the plot would have {lines} lines (at most {LINES_MAX})", keys.join(","));
    let advice = Message::from("\nhint: narrow the selection with ")
        + OptionName::Where
        + " or "
        + OptionName::Pattern
        + ", or group by fewer keys";
    Err(Error::usage(OptionName::By + problem + advice))
}

fn group_name(rows: &DataFrame, keys: &[&str]) -> PolarsResult<String> {
    let cells = keys.iter().map(|key| Ok(cell_text(rows.column(key)?, 0))).collect::<PolarsResult<Vec<_>>>()?;
    Ok(if cells.is_empty() { "operations".to_owned() } else { cells.join(", ") })
}

/// Splits a table into named groups.
fn split(table: &DataFrame, keys: &[&str]) -> PolarsResult<Vec<(String, DataFrame)>> {
    let parts = group_by::split(table, keys)?;
    parts.into_iter().map(|part| Ok((group_name(&part, keys)?, part))).collect()
}

/// Seven colours and four strokes repeat together only after 28 lines.
fn style(group: usize) -> LineStyle {
    (SERIES[group % SERIES.len()], Stroke::ALL[group % Stroke::ALL.len()])
}

fn draw_row(canvas: &Canvas<'_>, chart: Chart, row: &Row, grid: &Grid, top: f64) -> Result<()> {
    let mut title_x = MARGIN + LEFT;
    if let Some(fault) = &row.fault {
        title_x = canvas.text_until((title_x, top + 14.0), LABEL, &elided(fault, LABEL, WIDTH / 2.0))? + 10.0;
    }
    if !row.title.is_empty() {
        canvas.text((title_x, top + 14.0), Anchor::Left, TICK, &row.title)?;
    }
    let Grid { width, x, y } = *grid;
    for (column, facet) in row.facets.iter().enumerate() {
        let left_top = (MARGIN + column as f64 * width + LEFT, top + ABOVE);
        let panel = Panel::new(left_top, (width - LEFT, PANEL_HEIGHT), x, y);
        canvas.text((panel.left(), panel.top() - 10.0), Anchor::Left, AXIS_TITLE, &facet.title)?;
        if column == 0 {
            panel.y_title(canvas, chart.y_title())?;
        }
        if let Some(window_s) = row.window_s {
            panel.shade(canvas, window_s, 1.0)?;
        }
        let (x_ticks, y_ticks) = chart.ticks(x, y);
        panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: true, y: true })?;
        facet.lines.iter().try_for_each(|line| line.draw(canvas, &panel))?;
        // Each line's marks get a row of their own, so that none hides another's.
        for (index, line) in facet.lines.iter().filter(|line| !line.marks.is_empty()).enumerate() {
            let y = panel.top() + 4.0 + 6.0 * index as f64;
            line.marks.iter().try_for_each(|&x| canvas.cross((panel.x.at(x), y), 2.6, style(line.group).0))?;
        }
    }
    Ok(())
}

impl Line {
    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let style = style(self.group);
        for piece in &self.pieces {
            match piece[..] {
                [point] => canvas.dot(panel.at(point), 2.0, style.0)?,
                _ => panel.line(canvas, piece, style, 1.0, 1.6)?,
            }
        }
        Ok(())
    }
}
