//! Draws one experiment of the default plot.

use super::experiment::ExperimentLines;
use super::{DEADLINE, FAILED};
use crate::Result;
use crate::plots::axis::{Axis, LABELLED_DECADES_MAX, Tick, linear_ticks};
use crate::plots::canvas::{Anchor, Canvas, Font, GREEN, GREY, INK, elided, text_width};
use crate::plots::lines::{Chart, RANGE_ALPHA};
use crate::plots::panels::{Labelled, NOTE, Panel};
use crate::plots::scale::Domain;
use crate::plots::{FaultPeriod, Figure, grouped};

/// The share of the panels' height that latency takes.
const LATENCY_SHARE: f64 = 0.6;
const PANELS_HEIGHT_MIN: f64 = 180.0;
const GAP_MIN: f64 = 14.0;
const REMARK: Font = Font::new(10.5, INK);
const REMARK_HEIGHT: f64 = 11.0;
/// Room for the name and the bar of one of several faults.
const LANE_HEIGHT: f64 = 21.0;
/// Even a single failed request, or a task of a few milliseconds, must be visible.
const BAR_SIZE_MIN: f64 = 2.0;

/// The axes and the layout that all experiments share.
pub(super) struct PanelPair {
    pub(super) latency: Domain,
    pub(super) rates: Domain,
    lanes_height: f64,
    /// Between the two panels.
    gap: f64,
    shows_backlog: bool,
}

impl PanelPair {
    pub(super) fn new(latency: Domain, rates: Domain, experiments: &[ExperimentLines<'_>], figure: &Figure) -> Self {
        // A mean over the whole fault would misdescribe a part of the run.
        let shows_backlog =
            !figure.range.is_zoomed() && experiments.iter().any(|lines| lines.describe_backlog().is_some());
        let has_peak = experiments.iter().any(|lines| clipped_peak(lines, rates).is_some());
        let lanes = experiments.iter().map(|lines| lines.runs[0].faults.len()).max().unwrap_or(0);
        let gap = GAP_MIN + REMARK_HEIGHT * (f64::from(shows_backlog) + 0.5 * f64::from(has_peak));
        Self { latency, rates, lanes_height: lanes as f64 * LANE_HEIGHT, gap, shows_backlog }
    }

    pub(super) fn height_min(&self) -> f64 {
        self.lanes_height + PANELS_HEIGHT_MIN + self.gap
    }

    pub(super) fn latency_ticks(&self) -> Vec<Tick> {
        let mut ticks = Chart::Latency.y_ticks(self.latency);
        // Two or three powers of ten alone are too few to read a value by.
        for tick in ticks.iter_mut().filter(|tick| (tick.value.rem_euclid(1.0) - 3_f64.log10()).abs() < 1e-6) {
            let is_sparse = self.latency.range.1 - self.latency.range.0 > LABELLED_DECADES_MAX;
            if is_sparse && tick.value > 0.0 {
                tick.label.get_or_insert(grouped(10_f64.powf(tick.value).round() as u64));
            }
        }
        ticks
    }

    pub(super) fn rate_ticks(&self) -> Vec<Tick> {
        self.rates.ticks(|range| linear_ticks(range, 5))
    }

    pub(super) fn draw(
        &self,
        canvas: &Canvas<'_>,
        area: &Panel,
        lines: &ExperimentLines<'_>,
        labelled: Labelled,
    ) -> Result<()> {
        let top = area.top() + self.lanes_height;
        let divide = top + LATENCY_SHARE * (area.bottom() - top - self.gap);
        let upper = Panel { y: Axis::new(self.latency, (divide, top)), ..*area };
        let lower = Panel { y: Axis::new(self.rates, (area.bottom(), divide + self.gap)), ..*area };
        let faults = &lines.runs[0].faults;
        draw_lanes(canvas, &upper, faults)?;
        for panel in [&upper, &lower] {
            lines.runs.iter().try_for_each(|run| panel.shade(canvas, &run.windows_s, 1.0))?;
            panel.mark_faults(canvas, faults)?;
        }
        upper.axes(canvas, &[], &upper.y.stacked(self.latency_ticks()), Labelled { x: false, ..labelled })?;
        lower.axes(canvas, &Chart::Throughput.x_ticks(&lower), &lower.y.stacked(self.rate_ticks()), labelled)?;
        draw_latency(canvas, &upper, lines)?;
        draw_rates(canvas, &lower, lines)?;
        if self.shows_backlog
            && let Some([long, short]) = lines.describe_backlog()
        {
            let text = if text_width(&long, REMARK) <= area.right() - area.left() { long } else { short };
            canvas.text((area.left(), divide + 10.0), Anchor::Left, REMARK, &text)?;
        }
        if labelled.y {
            upper.y_title(canvas, "response time (ms)")?;
            lower.y_title(canvas, "requests/s")?;
        }
        Ok(())
    }
}

/// Draws a named bar above the panel for each fault.
fn draw_lanes(canvas: &Canvas<'_>, panel: &Panel, faults: &[FaultPeriod]) -> Result<()> {
    for (index, fault) in faults.iter().rev().enumerate() {
        let bottom = panel.top() - 3.0 - index as f64 * LANE_HEIGHT;
        let spans = panel.spans(&fault.windows_s);
        let Some(&(start, _)) = spans.first() else { continue };
        for (from, to) in spans {
            canvas.rectangle((from, bottom - 4.0), (to.max(from + BAR_SIZE_MIN), bottom), GREY, 1.0)?;
        }
        let name = elided(&canvas.wording.name(&fault.name), REMARK, panel.right() - panel.left());
        let left = start.min(panel.right() - text_width(&name, REMARK));
        canvas.text((left, bottom - 11.0), Anchor::Left, REMARK, &name)?;
    }
    Ok(())
}

fn draw_latency(canvas: &Canvas<'_>, panel: &Panel, lines: &ExperimentLines<'_>) -> Result<()> {
    lines.latencies().try_for_each(|line| line.draw_range(canvas, panel, RANGE_ALPHA))?;
    lines.latencies().try_for_each(|line| line.draw(canvas, panel))?;
    if let Some(deadline) = lines.reached_deadline() {
        let (from_s, to_s) = panel.x.values;
        DEADLINE.draw(canvas, panel, &[(from_s, deadline), (to_s, deadline)])?;
    }
    panel.hints(canvas, lines.latencies().rev().flat_map(|line| line.hints(Chart::Latency)));
    for run in &lines.runs {
        run.reelections_s.iter().try_for_each(|&at_s| panel.marker(canvas, at_s, GREEN))?;
        run.leader_changes.iter().try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
    }
    Ok(())
}

fn draw_rates(canvas: &Canvas<'_>, panel: &Panel, lines: &ExperimentLines<'_>) -> Result<()> {
    lines.throughput.draw_range(canvas, panel, 0.7 * RANGE_ALPHA)?;
    for bin in lines.failed.bins() {
        let [from, to] = [bin.span_s.0, bin.span_s.1].map(|at_s| panel.x.at(at_s));
        let top = panel.y.at(bin.value).min(panel.bottom() - BAR_SIZE_MIN);
        canvas.rectangle((from.min(to - BAR_SIZE_MIN), top), (to, panel.bottom()), FAILED.colour, 1.0)?;
    }
    panel.mark_stretches_outside(canvas, &lines.failed.points(), INK)?;
    lines.throughput.draw(canvas, panel)?;
    panel.hints(canvas, lines.throughput.hints(Chart::Throughput));
    let Some((at_s, peak)) = clipped_peak(lines, panel.y.domain()) else { return Ok(()) };
    let text = format!("peak {}", grouped(peak.round() as u64));
    let reach = text_width(&text, NOTE) / 2.0;
    let x = panel.x.at(at_s).max(panel.left() + reach).min(panel.right() - reach);
    canvas.text((x, panel.top() - 8.0), Anchor::Middle, REMARK, &text)
}

/// Returns the time and the height of the highest throughput of any run, if it is above the axis.
fn clipped_peak(lines: &ExperimentLines<'_>, rates: Domain) -> Option<(f64, f64)> {
    let clipped = lines.throughput.points().into_iter().filter(|&(_, rate)| rate > rates.range.1);
    clipped.max_by(|a, b| a.1.total_cmp(&b.1))
}
