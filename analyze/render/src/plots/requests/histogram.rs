//! Draws the share of requests in logarithmic bins of response time, with a row for each phase.

use std::collections::BTreeMap;

use analyze_read::Result;
use findings::Unit;
use findings::text::numbers;
use run_folder::operation::Outcome;
use run_folder::phases::Phase;
use run_folder::units;

use super::{COLOURS, RequestCounts, RequestPanel};
use crate::plots::axis::{Axis, linear_ticks, log_ticks, milliseconds};
use crate::plots::canvas::{Anchor, Canvas, FAULT, GRID, INK};
use crate::plots::lines::Measure;
use crate::plots::marks::Mark;
use crate::plots::panels::{Labelled, NOTE, Panel};
use crate::plots::scene::Direction;
use crate::plots::sections::{Sections, Shape, left_of};
use crate::plots::{Figure, Picture, counted, grouped};

/// Room above a row for its name.
const NAME_HEIGHT: f64 = 24.0;
/// Room to the right of the bins for the bar of failed requests, and the width of that bar.
const FAILED_ROOM: f64 = 26.0;
const FAILED_WIDTH: f64 = 10.0;
/// Even a single request must be visible.
const BAR_HEIGHT_MIN: f64 = 2.0;

/// From fast to slow.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Bar {
    Bin(i32),
    Failed,
}

/// The requests of a phase.
struct Histogram {
    phase: Phase,
    total: u64,
    /// The count of each group in each bar.
    bars: BTreeMap<Bar, [u64; COLOURS.len()]>,
}

impl Histogram {
    fn new(counts: &RequestCounts, panel: &RequestPanel, phase: Phase) -> Self {
        let mut histogram = Self { phase, total: 0, bars: BTreeMap::new() };
        for layer in panel.layers.iter().filter(|layer| layer.name(&["phase"]) == phase.as_str()) {
            let group = counts.group_index(layer);
            for (cell, count) in &layer.counts {
                let bar = cell.row.filter(|_| cell.outcome == Outcome::Ok).map_or(Bar::Failed, Bar::Bin);
                histogram.bars.entry(bar).or_default()[group] += count;
                histogram.total += count;
            }
        }
        histogram
    }

    fn share(&self, counts: &[u64]) -> f64 {
        counts.iter().sum::<u64>() as f64 / self.total as f64
    }

    /// A run without phases shares the first row.
    fn row(&self, first: Phase) -> Phase {
        if self.phase == Phase::All { first } else { self.phase }
    }

    fn percents(&self) -> impl Iterator<Item = f64> {
        self.bars.range(..Bar::Failed).map(|(_, groups)| 100.0 * self.share(groups))
    }

    fn slowest_bin(&self) -> Option<&Bar> {
        self.bars.keys().rfind(|bar| **bar != Bar::Failed)
    }

    fn failed(&self) -> u64 {
        self.bars.get(&Bar::Failed).map_or(0, |groups| groups.iter().sum())
    }

    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, counts: &RequestCounts) -> Result<()> {
        let name = match self.phase {
            Phase::All => "whole run",
            Phase::Edge => "at the edges",
            phase => phase.as_str(),
        };
        canvas.text((panel.left(), panel.top() - 8.0), Anchor::Left, NOTE.bold(), name)?;
        for (&bar, groups) in &self.bars {
            let share = numbers::value(Unit::Share, self.share(groups));
            let (left, right, what) = match bar {
                Bar::Bin(row) => {
                    let [from, to] = [row, row + 1].map(|row| counts.grid.log_ms(row));
                    (panel.x.at(from), panel.x.at(to), format!("{} to {} ms", milliseconds(from), milliseconds(to)))
                }
                Bar::Failed => {
                    let right = panel.right() + FAILED_ROOM;
                    canvas.text((right, panel.top() - 8.0), Anchor::Right, NOTE, &share)?;
                    canvas.rectangle((right - FAILED_WIDTH, panel.top()), (right, panel.bottom()), GRID, 1.0)?;
                    (right - FAILED_WIDTH, right, "failed".to_owned())
                }
            };
            let count: u64 = groups.iter().sum();
            // Failures have a scale up to 100 %, so that they do not flatten the bins.
            let y = if bar == Bar::Failed { Axis::new((0.0, 100.0), panel.y.pixels) } else { panel.y };
            let height = (panel.bottom() - y.at(100.0 * self.share(groups))).max(BAR_HEIGHT_MIN);
            let mut bottom = panel.bottom();
            for (&part, colour) in groups.iter().zip(COLOURS).filter(|(part, _)| **part > 0) {
                let top = bottom - height * part as f64 / count as f64;
                let colour = if bar == Bar::Failed && counts.keys.is_empty() { INK } else { colour };
                canvas.rectangle((left, top), (right, bottom), colour, 1.0)?;
                bottom = top;
            }
            if let Bar::Bin(row) = bar {
                let middle = f64::midpoint(counts.grid.log_ms(row), counts.grid.log_ms(row + 1));
                panel.mark_outside(canvas, (middle, 100.0 * self.share(groups)), INK)?;
            }
            let hint = format!("{what}: {} of {} ({share})", grouped(count), grouped(self.total));
            canvas.hint((left, panel.top()), (right, panel.bottom()), &hint);
        }
        Ok(())
    }
}

/// Returns the rows of a panel. The few requests at a fault's edges get one only if they matter, as when a fault
/// stalls a closed loop: they have the slowest response, or over 5 % of the failures or of the requests.
fn histograms(counts: &RequestCounts, panel: &RequestPanel) -> Vec<Histogram> {
    let phases = [Phase::All, Phase::Before, Phase::During, Phase::After];
    let mut rows = Vec::from(phases.map(|phase| Histogram::new(counts, panel, phase)));
    rows.retain(|row| row.total > 0);
    let edges = Histogram::new(counts, panel, Phase::Edge);
    let is_slowest = edges.slowest_bin() > rows.iter().filter_map(Histogram::slowest_bin).max();
    let failed = panel.count(|outcome| outcome != Outcome::Ok);
    if is_slowest || edges.failed() * 20 > failed || edges.total * 20 > panel.count(|_| true) {
        rows.push(edges);
    }
    rows
}

/// Draws the histogram.
pub fn draw_svg(counts: &RequestCounts, figure: &Figure) -> Result<Picture> {
    let panels = Vec::from_iter(counts.panels.iter().map(|panel| histograms(counts, panel)));
    let rows = Vec::from_iter(panels.iter().flatten());
    let first = if rows.iter().any(|row| row.phase == Phase::Before) { Phase::Before } else { Phase::During };
    // Each phase has one row and one scale in all panels.
    let mut scales: BTreeMap<Phase, f64> = BTreeMap::new();
    for row in &rows {
        let highest = scales.entry(row.row(first)).or_default();
        *highest = row.percents().fold(*highest, f64::max);
    }
    let x = figure.latency_x_domain(counts.latency_axis(|cell| cell.outcome == Outcome::Ok))?;
    let has_failures = rows.iter().any(|row| row.failed() > 0);
    let heading = counts.heading("Latency histogram", figure).mark_if(
        has_failures,
        Mark::Failed,
        if counts.is_app { "or too slow (full bar: 100 %)" } else { "or not sent (full bar: 100 %)" },
    );
    let percents: Vec<f64> = rows.iter().flat_map(|row| row.percents()).collect();
    let options = figure.y_axis(units::Unit::PERCENT);
    let widest = options.for_values(percents.iter().copied(), 100.0)?;
    let heading = heading.clip_keys(widest.range, percents.iter().copied());
    let arrangement = counts.arrange(figure);
    let total: u64 = counts.panels.iter().map(|panel| panel.count(|_| true)).sum();
    let omitted = total - rows.iter().map(|row| row.total).sum::<u64>();
    let failed: u64 = counts.panels.iter().map(|panel| panel.count(|outcome| outcome != Outcome::Ok)).sum();
    let failed = grouped(failed - rows.iter().map(|row| row.failed()).sum::<u64>());
    let edges = format!("Not drawn: {} at the fault's edges ({failed} failed).", counted(omitted, "request"));
    let caption = counts.caption([
        Some("Each phase adds up to 100 %; the smallest bars are enlarged."),
        (omitted > 0).then_some(&edges),
    ]);
    let shape = Shape::Stacked((scales.len() as f64 * (NAME_HEIGHT + 32.0)).max(110.0));
    let layout = Sections::new(
        &arrangement,
        &heading,
        left_of(&widest.ticks(|_| linear_ticks((0.0, 100.0), 1))),
        shape,
        (x, widest),
    );
    layout.draw(&heading, ("response time (ms)", Some("requests (%)")), &caption, |canvas, index, area, labelled| {
        let height = (area.bottom() - area.top()) / scales.len() as f64;
        let x = Axis::new(x, (area.left(), area.right() - if has_failures { FAILED_ROOM } else { 0.0 }));
        let x_ticks = x.spaced(x.domain().ticks(log_ticks));
        for (above, (&phase, &highest)) in scales.iter().rev().enumerate() {
            let y =
                options.for_values(percents.iter().copied(), if highest > 0.0 { highest.max(3.0) } else { 100.0 })?;
            let bottom = area.bottom() - above as f64 * height;
            let panel = Panel { x, y: Axis::new(y, (bottom, bottom - height + NAME_HEIGHT)) };
            let y_ticks = panel.y.stacked(y.ticks(|range| linear_ticks(range, 3)));
            let row = panels[index].iter().find(|row| row.row(first) == phase);
            if row.is_some_and(|row| row.phase == Phase::During) {
                canvas.rectangle((panel.left(), panel.top() - 16.0), (panel.right(), bottom), FAULT, 1.0)?;
            }
            panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: above == 0, ..labelled })?;
            row.map_or(Ok(()), |row| row.draw(canvas, &panel, counts))?;
            figure.limit_lines.draw(canvas, &panel, Measure::Latency, Direction::Vertical)?;
        }
        if has_failures {
            Mark::Failed.draw(canvas, (area.right() - FAILED_WIDTH / 2.0, area.bottom() + 16.0), INK)?;
        }
        Ok(())
    })
}
