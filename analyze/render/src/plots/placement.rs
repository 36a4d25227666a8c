//! Draws the effect of a slow member as a heat map, with the location of the fault in rows and that of the clients in
//! columns.

mod cells;
mod colour;

use analyze_read::Result;
use analyze_read::numbers::ratio_in_words;
use analyze_tables::effects::placement::PlacementRow;
use analyze_tables::text::placement::sentences;
use findings::{IntervalKind, Quantity};

use self::cells::{Grid, METRICS, Row, Spot, factor, grids, interval, log10};
use self::colour::{Ramp, on};
use super::axis::{Axis, log_ticks};
use super::canvas::{Anchor, Canvas, Font, GREY, GRID, INK, PAPER, text_width, wrapped};
use super::heading::Heading;
use super::marks::Mark;
use super::panels::{MARGIN, NOTE, SUBTITLE, TICK, WIDTH, join_notes};
use super::{Figure, Picture, counted};

const ROW: f64 = 44.0;
const PANEL_GAP: f64 = 26.0;
const CELL_GAP: f64 = 2.0;
/// Between the name of a fault and its panels: the panels' names and those of their columns, in two lines.
const ABOVE: f64 = 70.0;
const SECTION_GAP: f64 = 20.0;
/// The scale of colours with its title and ticks.
const KEY: f64 = 62.0;
const KEY_WIDTH: f64 = 320.0;
const SECTION: Font = Font::new(13.0, INK).bold();
const PANEL: Font = Font::new(13.0, INK).bold();
const COLUMN: Font = Font::new(11.5, INK);
const NAME: Font = Font::new(12.0, INK).bold();
const TRAFFIC: Font = Font::new(11.5, GREY);
const RATIO: f64 = 13.5;
const INTERVAL: f64 = 11.0;

/// Draws [`analyze_tables::effects::placement::rows`] as SVG, of experiments and all operations.
pub fn draw_svg(placements: &[PlacementRow], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let grids = grids(placements);
    let title = "Slowdown by slow member and client placement";
    let runs = counted(grids.iter().map(Grid::runs).sum::<usize>(), "run");
    let heading = Heading::for_figure(title, described(&grids, &sentences(placements), subject), WIDTH, figure)
        .context(&format!(
            "{runs}; {}; response time with the fault divided by response time without it, geometric mean over repeats",
            figure.workload
        ));
    let cells: Vec<&PlacementRow> = grids.iter().flat_map(Grid::cells).collect();
    let has_bounds =
        cells.iter().any(|cell| METRICS.into_iter().any(|(metric, _)| cell.time(metric).finding.is_lower_bound()));
    let heading = heading.mark_if(has_bounds, Mark::LowerBound, "(requests failed)").mark_if(
        cells.iter().any(|cell| cell.leader_changes > 0),
        Mark::ChangedRun,
        "",
    );
    let rows = || grids.iter().flat_map(|grid| &grid.rows);
    let names =
        rows().map(|row| text_width(&figure.wording.name(&row.target), NAME).max(text_width(&row.traffic, TRAFFIC)));
    let left = MARGIN + names.fold(80.0, f64::max) + 12.0;
    let logs = |cell| METRICS.into_iter().filter_map(move |(metric, _)| log10(cell, metric));
    let ramp = Ramp::of(grids.iter().flat_map(Grid::cells).flat_map(logs));
    let height = |grid: &Grid<'_>| 16.0 + ABOVE + grid.rows.len() as f64 * ROW + SECTION_GAP;
    let top = heading.bottom() + 10.0;
    let bottom = top + grids.iter().map(height).sum::<f64>();
    let notes = notes(&grids);
    heading.draw(bottom + KEY + 8.0, &notes, |canvas| {
        let mut y = top;
        for grid in &grids {
            draw_grid(canvas, grid, &ramp, (left, y), heading.width - MARGIN)?;
            y += height(grid);
        }
        draw_key(canvas, &ramp, bottom)
    })
}

fn draw_grid(canvas: &Canvas<'_>, grid: &Grid<'_>, ramp: &Ramp, (left, top): (f64, f64), right: f64) -> Result<()> {
    canvas.name((MARGIN, top + 8.0), Anchor::Left, SECTION, &grid.heading)?;
    let first = top + 16.0 + ABOVE;
    for (at, row) in grid.rows.iter().enumerate() {
        let y = first + at as f64 * ROW;
        canvas.name((MARGIN, y + ROW / 2.0 - 8.0), Anchor::Left, NAME, &row.target)?;
        canvas.text((MARGIN, y + ROW / 2.0 + 8.0), Anchor::Left, TRAFFIC, &row.traffic)?;
    }
    let gaps = PANEL_GAP * (METRICS.len() - 1) as f64;
    let panel = (right - left - gaps) / METRICS.len() as f64;
    let width = panel / grid.columns.len().max(1) as f64;
    for (panel_at, (metric, name)) in METRICS.into_iter().enumerate() {
        let from = left + panel_at as f64 * (panel + PANEL_GAP);
        canvas.name((from, top + 34.0), Anchor::Left, PANEL, &format!("{name}, with clients connected to"))?;
        for (at, column) in grid.columns.iter().enumerate() {
            let x = from + (at as f64 + 0.5) * width;
            let lines = wrapped(&canvas.wording.name(column), COLUMN, width - 6.0);
            for (line, words) in lines.iter().rev().enumerate() {
                canvas.text((x, first - 11.0 - line as f64 * 14.0), Anchor::Middle, COLUMN, words)?;
            }
        }
        for (at, row) in grid.rows.iter().enumerate() {
            let y = first + at as f64 * ROW;
            for (column, spot) in row.spots.iter().enumerate() {
                let x = from + column as f64 * width;
                let from = (x + CELL_GAP / 2.0, y + CELL_GAP / 2.0);
                let to = (x + width - CELL_GAP / 2.0, y + ROW - CELL_GAP / 2.0);
                draw_spot(canvas, spot, metric, ramp, (from, to))?;
            }
        }
    }
    Ok(())
}

/// One cell: its colour, its ratio, and the interval below it.
fn draw_spot(
    canvas: &Canvas<'_>,
    spot: &Spot<'_>,
    metric: Quantity,
    ramp: &Ramp,
    (from, to): ((f64, f64), (f64, f64)),
) -> Result<()> {
    let middle = ((from.0 + to.0) / 2.0, (from.1 + to.1) / 2.0);
    let empty = |words: &str| {
        hatched(canvas, from, to)?;
        let lines = wrapped(words, NOTE, to.0 - from.0 - 4.0);
        for (at, line) in lines.iter().enumerate() {
            let y = middle.1 + (at as f64 - (lines.len() - 1) as f64 / 2.0) * 13.0;
            let half = text_width(line, NOTE) / 2.0;
            canvas.rectangle((middle.0 - half, y - 6.5), (middle.0 + half, y + 6.5), PAPER, 1.0)?;
            canvas.text((middle.0, y), Anchor::Middle, NOTE, line)?;
        }
        Ok(())
    };
    let cell = match spot {
        Spot::Absent => return empty("not recorded"),
        Spot::SameAsSlow => return empty("= slow member"),
        Spot::Measured(cell) => cell,
    };
    let Some(log) = log10(cell, metric) else { return empty("no responses") };
    let colour = ramp.at(log);
    canvas.rectangle(from, to, colour, 1.0)?;
    let ink = on(colour);
    let (words, interval) = (factor(cell, metric), interval(cell, metric));
    if interval.is_empty() {
        return canvas.text(middle, Anchor::Middle, Font::new(RATIO, ink).bold(), &words);
    }
    canvas.text((middle.0, middle.1 - 8.0), Anchor::Middle, Font::new(RATIO, ink).bold(), &words)?;
    canvas.text((middle.0, middle.1 + 9.0), Anchor::Middle, Font::new(INTERVAL, ink), &interval)
}

/// A place without a number: white, with lines across it, so that it is no palest colour.
fn hatched(canvas: &Canvas<'_>, from: (f64, f64), to: (f64, f64)) -> Result<()> {
    const STEP: f64 = 9.0;
    let (width, height) = (to.0 - from.0, to.1 - from.1);
    let mut along = STEP;
    while along < width + height {
        let lower = (from.0 + (along - height).max(0.0), from.1 + along.min(height));
        let upper = (from.0 + along.min(width), from.1 + (along - width).max(0.0));
        canvas.line(&[lower, upper], GRID, 0.8, 0.7)?;
        along += STEP;
    }
    let corners = [from, (to.0, from.1), to, (from.0, to.1), from];
    canvas.line(&corners, GRID, 1.0, 0.9)
}

/// The scale of colours.
fn draw_key(canvas: &Canvas<'_>, ramp: &Ramp, top: f64) -> Result<()> {
    const STEPS: usize = 64;
    const HEIGHT: f64 = 12.0;
    let title = "slowdown (×1 = no effect)";
    canvas.text((MARGIN, top + 6.0), Anchor::Left, SUBTITLE, title)?;
    let axis = Axis::new(ramp.range(), (MARGIN, MARGIN + KEY_WIDTH));
    let (from, to) = (top + 18.0, top + 18.0 + HEIGHT);
    for step in 0..STEPS {
        let at = |step: usize| axis.pixels.0 + KEY_WIDTH * step as f64 / STEPS as f64;
        let log = axis.values.0 + (axis.values.1 - axis.values.0) * (step as f64 + 0.5) / STEPS as f64;
        canvas.rectangle((at(step), from), (at(step + 1), to), ramp.at(log), 1.0)?;
    }
    let mut free = f64::NEG_INFINITY;
    for tick in log_ticks(axis.values) {
        let (x, Some(label)) = (axis.at(tick.value), tick.label) else { continue };
        // What is no harm has the palest colour too.
        let label = if tick.value == 0.0 { format!("≤\u{a0}×{label}") } else { format!("×{label}") };
        let half = text_width(&label, TICK) / 2.0;
        if x - half < free {
            continue;
        }
        free = x + half + 6.0;
        canvas.line(&[(x, to), (x, to + 4.0)], INK, 1.0, 1.0)?;
        canvas.text((x.max(MARGIN + half), to + 13.0), Anchor::Middle, TICK, &label)?;
    }
    let x = MARGIN + KEY_WIDTH + 34.0;
    hatched(canvas, (x, from - 4.0), (x + 34.0, to + 4.0))?;
    canvas.text((x + 42.0, (from + to) / 2.0), Anchor::Left, SUBTITLE, "no data")
}

/// What the marks mean, of those that are there.
fn notes(grids: &[Grid<'_>]) -> String {
    let has = |is: fn(&PlacementRow) -> bool| grids.iter().flat_map(Grid::cells).any(is);
    fn is_within_run(cell: &PlacementRow) -> bool {
        cell.interval == Some(IntervalKind::WithinRun)
    }
    let intervals = if has(is_within_run) {
        "Ranges: 95 % intervals, in parentheses if from one run."
    } else {
        "Ranges: 95 % confidence intervals."
    };
    let any = |is: fn(&PlacementRow, Quantity) -> bool| {
        grids.iter().flat_map(Grid::cells).any(|cell| METRICS.into_iter().any(|(metric, _)| is(cell, metric)))
    };
    join_notes([
        Some(intervals),
        any(|cell, metric| !cell.time(metric).answer.is_change())
            .then_some("~\u{a0}The verdict is neither worse nor better."),
        any(|cell, metric| !cell.time(metric).finding.is_supported()).then_some("?\u{a0}Too few samples."),
    ])
}

fn described(grids: &[Grid<'_>], sentences: &[String], subject: &str) -> String {
    let of_cell = |grid: &Grid<'_>, row: &Row<'_>, at: usize, cell: &PlacementRow| {
        let numbers: Vec<String> = METRICS
            .iter()
            .map(|&(metric, name)| match cell.time(metric).ratio {
                Some(ratio) => {
                    format!("{name} {} {}", ratio_in_words(ratio), interval(cell, metric)).trim_end().to_owned()
                }
                None => format!("{name} no responses"),
            })
            .collect();
        format!(" {}, {}, clients at {}: {}.", row.target, row.traffic, grid.columns[at], numbers.join(", "))
    };
    let mut words = format!("Response time ratios for {subject}.");
    for grid in grids {
        words += &format!(" {}:", grid.heading);
        for row in &grid.rows {
            for (at, spot) in row.spots.iter().enumerate() {
                if let Spot::Measured(cell) = spot {
                    words += &of_cell(grid, row, at, cell);
                }
            }
        }
    }
    sentences.iter().for_each(|sentence| words += &format!(" {sentence}."));
    words
}
