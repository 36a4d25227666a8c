//! Draws a graph in its panel, and its texts and lanes above it.

use analyze_read::Result;

use super::graph::{Band, Label};
use super::{Graph, Lanes, Measure};
use crate::plots::axis::Tick;
use crate::plots::canvas::{Anchor, Canvas, Font, GRID, INK, RED, text_width};
use crate::plots::panels::{Labelled, MARGIN, Panel};

const REMARK: Font = Font::new(11.0, INK);
const TEXT_HEIGHT: f64 = 12.0;
/// Even a single failed request must be visible.
const BAR_SIZE_MIN: f64 = 2.0;

impl Graph {
    /// Returns the room that the graph needs above its panel.
    pub(super) fn header_height(&self) -> f64 {
        let texts =
            f64::from(!self.remark.is_empty()) + f64::from(self.peak.is_some()) + f64::from(self.has_leader_names());
        texts * TEXT_HEIGHT + self.lanes.iter().map(Lanes::height).sum::<f64>()
    }

    fn has_leader_names(&self) -> bool {
        self.names_leaders && !self.events.named_changes.is_empty()
    }

    pub(in crate::plots) fn draw(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        x_ticks: &[Tick],
        labelled: Labelled,
    ) -> Result<()> {
        self.draw_header(canvas, panel, if labelled.y { panel.left() - MARGIN } else { 0.0 })?;
        self.events.draw_faults(canvas, panel)?;
        if let Measure::Percentile(_) = self.measure {
            x_ticks.iter().try_for_each(|tick| panel.vertical(canvas, panel.x.at(tick.value), GRID, 1.0, 0.8))?;
        }
        panel.axes(canvas, x_ticks, &panel.y.stacked(self.measure.ticks(panel.y.domain())), labelled)?;
        self.bands.iter().try_for_each(|band| band.draw(canvas, panel))?;
        for bin in &self.failure_rates {
            let [from, to] = [bin.span_s.0, bin.span_s.1].map(|at_s| panel.x.at(at_s));
            let top = panel.y.at(bin.value).min(panel.bottom() - BAR_SIZE_MIN);
            canvas.rectangle((from.min(to - BAR_SIZE_MIN), top), (to, panel.bottom()), RED, 1.0)?;
            panel.mark_outside(canvas, bin.middle(), INK)?;
        }
        self.lines.iter().try_for_each(|line| line.pen.draw(canvas, panel, &line.points))?;
        self.marks.iter().try_for_each(|placed| placed.mark.draw(canvas, panel.at(placed.at), placed.colour))?;
        // The line on top is named first.
        panel.hints(canvas, self.span_hints.iter().rev().cloned());
        self.point_hints.iter().for_each(|hint| canvas.hint_at(panel.at(hint.at), &hint.text));
        self.events.draw_moments(canvas, panel)
    }

    /// `margin` is the room to the left of the panel.
    fn draw_header(&self, canvas: &Canvas<'_>, panel: &Panel, margin: f64) -> Result<()> {
        let mut top = panel.top() - self.header_height() - 3.0;
        let fitting = self.remark.iter().find(|text| text_width(text, REMARK) <= panel.width());
        if let Some(text) = fitting.or(self.remark.last()) {
            canvas.text((panel.left(), top + 5.0), Anchor::Left, REMARK, text)?;
            top += TEXT_HEIGHT;
        }
        for lanes in &self.lanes {
            lanes.draw(canvas, panel, top, margin)?;
            top += lanes.height();
        }
        if let Some(Label { at, text }) = &self.peak {
            let reach = text_width(text, REMARK) / 2.0;
            let x = panel.x.at(at.0).max(panel.left() + reach).min(panel.right() - reach);
            canvas.text((x, top + 7.0), Anchor::Middle, REMARK, text)?;
        }
        if self.has_leader_names() {
            self.events.name_leaders(canvas, panel)?;
        }
        Ok(())
    }
}

impl Band {
    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel) -> Result<()> {
        let outline: Vec<_> = self.lower.iter().chain(self.upper.iter().rev()).map(|&point| panel.at(point)).collect();
        canvas.polygon(&outline, self.colour, self.alpha)?;
        panel.mark_stretches_outside(canvas, &self.lower, self.colour)?;
        panel.mark_stretches_outside(canvas, &self.upper, self.colour)
    }
}
