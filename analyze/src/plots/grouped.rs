//! Draws the tables of [`crate::grouped`]: a line for each group, in a row of panels for each run or pool.

mod chart;

use polars::prelude::*;

use super::Figure;
use super::canvas::{Anchor, Canvas, INK, LineStyle, SERIES, Stroke, elided, wrapped_anywhere};
use super::heading::{Heading, Swatch};
use super::panels::{AXIS_TITLE, LABEL, Labelled, MARGIN, NOTE_LINE, Panel, TICK, WIDTH, height_with};
use crate::grouped::cell_text;
use crate::tables::group_by;
use crate::{Error, Message, OptionName, Result};

pub(crate) use chart::Chart;

/// Limits beyond which a picture cannot be read.
const LINES_MAX: usize = 20;
const ROWS_MAX: usize = 100;

const COLUMN_WIDTH_MIN: f64 = 200.0;
/// Room above a panel for its title, and below it and to its left for the labels of ticks.
const ABOVE: f64 = 20.0;
const BELOW: f64 = 30.0;
const LEFT: f64 = 62.0;

/// How the rows of a table are arranged.
pub(crate) struct Layout<'a> {
    /// Columns whose values get a row of panels.
    pub(crate) row_keys: &'a [&'a str],
    pub(crate) time_axis: (f64, f64),
    /// Columns whose values get a line.
    pub(crate) line_keys: &'a [&'a str],
    /// Returns the time in which the fault was in force, in seconds, for the rows of the table in a row of panels.
    pub(crate) windows_s: &'a dyn Fn(&DataFrame) -> Vec<(f64, f64)>,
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
    windows_s: Vec<(f64, f64)>,
    facets: Vec<Facet>,
}

impl Row {
    /// Returns the lines of its fault and of its title, for a narrow picture.
    fn title_lines(&self, width: f64) -> [Vec<String>; 2] {
        [(self.fault.as_deref().unwrap_or_default(), AXIS_TITLE.bold()), (&self.title, TICK)]
            .map(|(text, font)| wrapped_anywhere(text, font, width))
    }
}

/// The arrangement of panels, and the ranges that all of them share.
struct Grid {
    /// The width of all columns.
    room: f64,
    columns: usize,
    is_narrow: bool,
    title_height: f64,
    x: (f64, f64),
    y: (f64, f64),
}

impl Grid {
    fn facet_height(&self) -> f64 {
        ABOVE + BELOW + if self.is_narrow { 140.0 } else { 210.0 }
    }
}

/// Draws a grouped table as SVG. `subtitle` says what it is about.
pub(crate) fn draw_svg(
    table: &DataFrame,
    chart: Chart,
    layout: &Layout<'_>,
    subtitle: &str,
    figure: &Figure,
) -> Result<String> {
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
        let windows_s = if matches!(chart, Chart::Cdf(_)) { Vec::new() } else { (layout.windows_s)(&part) };
        let title = if layout.row_keys.is_empty() { String::new() } else { title };
        rows.push(Row {
            fault: (layout.fault)(&part),
            title,
            windows_s,
            facets: chart.facets(&part, layout.line_keys, &names)?,
        });
    }
    let lines: Vec<&Line> = rows.iter().flat_map(|row| &row.facets).flat_map(|facet| &facet.lines).collect();
    let (x, y) = chart.ranges(&lines, layout.time_axis);
    let facets = rows.iter().map(|row| row.facets.len()).max().unwrap_or(1);
    let room = figure.layout_width().unwrap_or(WIDTH) - 2.0 * MARGIN;
    let columns = facets.min((room / COLUMN_WIDTH_MIN) as usize).clamp(1, figure.columns_max);
    let title_lines = rows.iter().map(|row| row.title_lines(room).concat().len()).max().filter(|_| figure.is_narrow());
    let title_height = 9.0 + title_lines.unwrap_or(1) as f64 * NOTE_LINE;
    let grid = Grid { title_height, room, columns, is_narrow: figure.is_narrow(), x, y };
    let row_height = grid.title_height + facets.div_ceil(columns) as f64 * grid.facet_height();
    let title = match layout.line_keys {
        [] => chart.title().to_owned(),
        keys => format!("{} by {}", chart.title(), keys.join(" and ")),
    };
    let description = format!("{title}, {subtitle}. Lines: {}.", names.join("; "));
    let mut heading = Heading::for_figure(&title, description, WIDTH, figure).context(subtitle);
    for (group, name) in names.iter().enumerate() {
        heading = heading.key(Swatch::Line(style(group), 2.0), name);
    }
    let heading = heading
        .key_if(lines.iter().any(|line| !line.marks.is_empty()), Swatch::Symbol("×", INK), "failed or timed out")
        .key_if(rows.iter().any(|row| !row.windows_s.is_empty()), Swatch::FAULT, "fault");
    let top = heading.bottom() + 10.0;
    let bottom = top + rows.len() as f64 * row_height;
    let notes = chart.note();
    heading.draw(height_with(bottom, notes), notes, |canvas| {
        for (index, row) in rows.iter().enumerate() {
            draw_row(canvas, chart, row, &grid, top + index as f64 * row_height)?;
        }
        canvas.text((f64::midpoint(LEFT, heading.width), bottom + 8.0), Anchor::Middle, AXIS_TITLE, chart.x_title())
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
    if grid.is_narrow {
        let [fault, title] = row.title_lines(grid.room);
        canvas.lines((MARGIN, top + 14.0), AXIS_TITLE.bold(), &fault)?;
        canvas.lines((MARGIN, top + 14.0 + fault.len() as f64 * NOTE_LINE), TICK, &title)?;
    } else {
        let mut title_x = MARGIN + LEFT;
        if let Some(fault) = &row.fault {
            title_x = canvas.text_until((title_x, top + 14.0), LABEL, &elided(fault, LABEL, WIDTH / 2.0))? + 10.0;
        }
        if !row.title.is_empty() {
            canvas.text((title_x, top + 14.0), Anchor::Left, TICK, &row.title)?;
        }
    }
    let width = grid.room / grid.columns as f64;
    for (index, facet) in row.facets.iter().enumerate() {
        let column = index % grid.columns;
        let top = top + grid.title_height + (index / grid.columns) as f64 * grid.facet_height() + ABOVE;
        let size = (width - LEFT, grid.facet_height() - ABOVE - BELOW);
        let panel = Panel::new((MARGIN + column as f64 * width + LEFT, top), size, grid.x, grid.y);
        canvas.text((panel.left(), panel.top() - 10.0), Anchor::Left, AXIS_TITLE, &facet.title)?;
        if column == 0 {
            panel.y_title(canvas, chart.y_title())?;
        }
        panel.shade(canvas, &row.windows_s, 1.0)?;
        let (x_ticks, y_ticks) = chart.ticks(&panel);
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
