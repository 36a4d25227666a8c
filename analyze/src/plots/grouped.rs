//! Draws the tables of [`crate::grouped`]: a line for each group, in a row of panels for each run or pool.

use polars::prelude::*;

use super::axis::{Tick, extent, linear_ticks, log_ms, log_ticks};
use super::canvas::{Anchor, Canvas, LineStyle, SERIES, Stroke, text_width};
use super::cdf::Scale;
use super::panels::{Heading, LABEL, Labelled, MARGIN, NOTE, Panel, SUBTITLE, TICK, WIDTH, height_with};
use crate::grouped::cell_text;
use crate::tables::group_by;
use crate::{Error, Message, OptionName, Result};

/// Limits beyond which a picture cannot be read.
const LINES_MAX: usize = 20;
const ROWS_MAX: usize = 100;

const PANEL_HEIGHT: f64 = 210.0;
/// Room above a panel for its titles, and below it and to its left for the labels of ticks.
const ABOVE: f64 = 44.0;
const BELOW: f64 = 30.0;
const LEFT: f64 = 56.0;
const KEY_LINE: f64 = 20.0;

/// What a picture shows of a table.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Chart {
    /// Of [`crate::grouped::latency`].
    Latency,
    /// Of [`crate::grouped::throughput`].
    Throughput,
    /// Of [`crate::grouped::cdf`], with one kind and time for each line.
    Cdf(Scale),
}

/// How the rows of a table are arranged.
pub(crate) struct Layout<'a> {
    /// Columns whose values get a row of panels.
    pub(crate) row_keys: &'a [&'a str],
    /// Columns whose values get a line.
    pub(crate) line_keys: &'a [&'a str],
    /// Returns the time in which the fault was in force, in seconds, for the rows of the table in a row of panels.
    pub(crate) window_s: &'a dyn Fn(&DataFrame) -> Option<(f64, f64)>,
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
    title: String,
    window_s: Option<(f64, f64)>,
    facets: Vec<Facet>,
}

/// Draws a grouped table as SVG. `subtitle` says what it is about.
pub(crate) fn draw_svg(
    table: &DataFrame,
    chart: Chart,
    layout: &Layout<'_>,
    subtitle: &str,
    notes: &str,
) -> Result<String> {
    let names = group_names(table, layout.line_keys)?;
    let parts = split(table, layout.row_keys)?;
    if parts.len() > ROWS_MAX {
        let problem = format!("the plot would have {} rows of panels (at most {ROWS_MAX}); ", parts.len());
        let advice = Message::from("choose runs with ")
            + OptionName::Pattern
            + ", or pool them by adding label to "
            + OptionName::By;
        return Err(Error::usage(Message::from(problem) + advice));
    }
    let mut rows = Vec::new();
    for (title, part) in parts {
        let window_s = (layout.window_s)(&part).filter(|_| !matches!(chart, Chart::Cdf(_)));
        rows.push(Row { title, window_s, facets: chart.facets(&part, layout.line_keys, &names)? });
    }
    let title = match layout.line_keys {
        [] => chart.title().to_owned(),
        keys => format!("{} by {}", chart.title(), keys.join(" and ")),
    };
    let description = format!("{title}, {subtitle}. Lines: {}.", names.join("; "));
    let heading = Heading::new(&title, description, WIDTH).line(subtitle);
    let key = key_positions(&names, heading.bottom() + 14.0);
    let top = key.last().map_or(heading.bottom(), |&(_, y)| y) + KEY_LINE;
    let bottom = top + rows.len() as f64 * (ABOVE + PANEL_HEIGHT + BELOW);
    let notes = format!("{} {notes}", chart.note());
    heading.draw(height_with(bottom, &notes), &notes, |canvas| {
        for (group, (name, &(x, y))) in names.iter().zip(&key).enumerate() {
            canvas.stroke(&[(x, y), (x + 30.0, y)], style(group), 1.0, 2.0)?;
            canvas.text((x + 36.0, y), Anchor::Left, TICK, name)?;
        }
        for (index, row) in rows.iter().enumerate() {
            draw_row(canvas, chart, row, &rows, top + index as f64 * (ABOVE + PANEL_HEIGHT + BELOW))?;
        }
        canvas.text((WIDTH / 2.0, bottom + 8.0), Anchor::Middle, SUBTITLE, chart.x_title())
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
    let problem = format!(" {}: the plot would have {lines} lines (at most {LINES_MAX}); ", keys.join(","));
    let advice =
        Message::from("choose some with ") + OptionName::Where + " or " + OptionName::Pattern + ", or use fewer keys";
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

fn key_positions(names: &[String], top: f64) -> Vec<Point> {
    let mut next = (MARGIN, top);
    let positions = names.iter().map(|name| {
        let width = 36.0 + text_width(name, TICK);
        if next.0 > MARGIN && next.0 + width > WIDTH - MARGIN {
            next = (MARGIN, next.1 + KEY_LINE);
        }
        let position = next;
        next.0 += width + 20.0;
        position
    });
    positions.collect()
}

fn draw_row(canvas: &Canvas<'_>, chart: Chart, row: &Row, all_rows: &[Row], top: f64) -> Result<()> {
    canvas.text((MARGIN, top + 10.0), Anchor::Left, LABEL, &row.title)?;
    let columns = all_rows.iter().map(|row| row.facets.len()).max().unwrap_or(1);
    let width = (WIDTH - 2.0 * MARGIN) / columns as f64;
    for (column, facet) in row.facets.iter().enumerate() {
        // Panels with the same unit share their scales.
        let peers = all_rows.iter().flat_map(|row| &row.facets);
        let peers = peers.filter(|other| !matches!(chart, Chart::Throughput) || other.title == facet.title);
        let (x, y) = chart.ranges(&peers.flat_map(|other| &other.lines).collect::<Vec<_>>());
        let left_top = (MARGIN + column as f64 * width + LEFT, top + ABOVE);
        let panel = Panel::new(left_top, (width - LEFT, PANEL_HEIGHT), x, y);
        canvas.text((panel.left(), panel.top() - 10.0), Anchor::Left, NOTE, &facet.title)?;
        if let Some(window_s) = row.window_s {
            panel.shade(canvas, window_s, 1.0)?;
        }
        let (x_ticks, y_ticks) = chart.ticks(x, y);
        panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: true, y: true })?;
        facet.lines.iter().try_for_each(|line| line.draw(canvas, &panel))?;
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
        let y = panel.top() + 4.0 + 6.0 * (self.group % 4) as f64;
        self.marks.iter().try_for_each(|&x| canvas.cross((panel.x.at(x), y), 2.6, style.0))
    }
}

fn numbers(rows: &DataFrame, name: &str) -> PolarsResult<Vec<Option<f64>>> {
    Ok(rows.column(name)?.cast(&DataType::Float64)?.f64()?.iter().collect())
}

/// Returns the middle of each interval that begins at `start`, and whether a gap lies before it.
fn middles(rows: &DataFrame, start: &str, length_s: f64) -> PolarsResult<Vec<(f64, bool)>> {
    let starts: Vec<f64> = numbers(rows, start)?.into_iter().flatten().collect();
    let follows_gap = |index: usize| index > 0 && starts[index] - starts[index - 1] > 1.5 * length_s;
    Ok((0..starts.len()).map(|index| (starts[index] + length_s / 2.0, follows_gap(index))).collect())
}

impl Chart {
    fn title(self) -> &'static str {
        match self {
            Self::Latency => "Latency",
            Self::Throughput => "Throughput",
            Self::Cdf(_) => "Distribution of response time",
        }
    }

    fn x_title(self) -> &'static str {
        match self {
            Self::Latency => "time at which operations were due (s)",
            Self::Throughput => "time at which operations ended (s)",
            Self::Cdf(_) => "response time (ms, logarithmic)",
        }
    }

    fn note(self) -> &'static str {
        match self {
            Self::Latency => {
                "Of acknowledged operations in each bin; of fewer than 100, p99 is the slowest. ×: some were not acknowledged. \
                 Shaded: fault in force."
            }
            Self::Throughput => "Shaded: fault in force.",
            Self::Cdf(_) => "Over all operations due: a line ends where the rest got no answer, or were too few.",
        }
    }

    fn facets(self, rows: &DataFrame, line_keys: &[&str], names: &[String]) -> PolarsResult<Vec<Facet>> {
        let panels: Vec<(String, DataFrame, &str)> = match self {
            Self::Latency => vec![
                ("median response time (ms, logarithmic)".to_owned(), rows.clone(), "response_p50_ms"),
                ("p99 of response time (ms, logarithmic)".to_owned(), rows.clone(), "response_p99_ms"),
            ],
            Self::Throughput => vec![
                ("acknowledged operations per second".to_owned(), rows.clone(), "ops_per_s"),
                ("not acknowledged (%)".to_owned(), rows.clone(), "not_ok_share"),
            ],
            Self::Cdf(_) if line_keys.contains(&"phase") => vec![("percentile".to_owned(), rows.clone(), "fraction")],
            Self::Cdf(_) => {
                let phases = split(rows, &["phase"])?.into_iter();
                phases.map(|(phase, rows)| (format!("{phase}: percentile"), rows, "fraction")).collect()
            }
        };
        let mut facets = Vec::new();
        for (title, rows, value) in panels {
            let mut lines = Vec::new();
            for (name, rows) in split(&rows, line_keys)? {
                let group = names.iter().position(|known| *known == name).unwrap_or_default();
                lines.push(self.line(&rows, value, group)?);
            }
            facets.push(Facet { title, lines });
        }
        Ok(facets)
    }

    fn line(self, rows: &DataFrame, value: &str, group: usize) -> PolarsResult<Line> {
        let values = numbers(rows, value)?;
        let mut marks = Vec::new();
        // A missing point interrupts the line.
        let mut points: Vec<Option<Point>> = Vec::new();
        match self {
            Self::Latency => {
                let bin_s = rows.column("length_s")?.f64()?.max().unwrap_or_default();
                let bins = middles(rows, "from_s", bin_s)?.into_iter().zip(values).zip(numbers(rows, "not_ok")?);
                for (((x, follows_gap), value_ms), not_ok) in bins {
                    points.extend(follows_gap.then_some(None));
                    points.push(value_ms.map(|value_ms| (x, log_ms(value_ms))));
                    marks.extend((not_ok > Some(0.0)).then_some(x));
                }
            }
            Self::Throughput => {
                let factor = if value == "not_ok_share" { 100.0 } else { 1.0 };
                let seconds = middles(rows, "second", 1.0)?.into_iter().zip(values).zip(numbers(rows, "length_s")?);
                // The rate of a last second that the workload did not fill would be noise.
                let whole = seconds.filter(|(_, length_s)| *length_s >= Some(1.0));
                points.extend(whole.map(|(((x, _), value), _)| Some((x, value? * factor))));
            }
            Self::Cdf(scale) => {
                let quantiles = numbers(rows, "value_ms")?.into_iter().zip(values);
                points.extend(quantiles.map(|(value_ms, fraction)| Some((log_ms(value_ms?), scale.place(fraction?)?))));
            }
        }
        let pieces = points.split(Option::is_none).map(|piece| piece.iter().flatten().copied().collect()).collect();
        Ok(Line { group, pieces, marks })
    }

    fn ranges(self, lines: &[&Line]) -> ((f64, f64), (f64, f64)) {
        let points: Vec<Point> = lines.iter().flat_map(|line| line.pieces.iter().flatten().copied()).collect();
        let marks = lines.iter().flat_map(|line| line.marks.iter().copied());
        let x = extent(points.iter().map(|point| point.0).chain(marks)).unwrap_or((0.0, 1.0));
        let y = extent(points.iter().map(|point| point.1)).unwrap_or((0.0, 1.0));
        match self {
            Self::Latency => ((0.0, x.0 + x.1), padded(y)),
            Self::Throughput => ((0.0, x.1 + 0.5), (0.0, y.1.max(1.0) * 1.08)),
            Self::Cdf(_) => (padded(x), (0.0, y.1.max(1.0) * 1.03)),
        }
    }

    fn ticks(self, x: (f64, f64), y: (f64, f64)) -> (Vec<Tick>, Vec<Tick>) {
        match self {
            Self::Latency => (linear_ticks(x, 8), log_ticks(y)),
            Self::Throughput => (linear_ticks(x, 8), linear_ticks(y, 6)),
            Self::Cdf(scale) => {
                (log_ticks(x).into_iter().filter(|tick| tick.label.is_some()).collect(), scale.ticks(y.1))
            }
        }
    }
}

fn padded((from, to): (f64, f64)) -> (f64, f64) {
    let room = 0.08 * (to - from).max(0.5);
    (from - room, to + room)
}
