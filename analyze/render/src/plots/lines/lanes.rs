//! Bars above a panel, for failures and periods. Each line has a separate lane, so that no bar covers another.

use analyze_read::Result;
use findings::Unit;
use findings::text::numbers;

use super::Bin;
use super::scene::bars;
use crate::plots::Wording;
use crate::plots::canvas::{Anchor, Canvas, Font, GRID, INK, elided, text_width};
use crate::plots::legend::Pen;
use crate::plots::panels::{NOTE, NOTE_LINE, Panel};
use crate::plots::scene::SceneLane;

/// Even a single failed request, or a task of a few milliseconds, must be visible.
const BAR_SIZE_MIN: f64 = 1.5;
const NAME_GAP: f64 = 8.0;
const FAILURES_TITLE: &str = "share that failed (full row: all)";

#[derive(PartialEq, Eq)]
pub(in crate::plots) enum LaneKind {
    Failures,
    /// Spans of time, with their title.
    Periods(String),
}

pub(in crate::plots) struct Lane {
    /// Empty if the lane needs no label.
    pub(in crate::plots) name: String,
    pub(in crate::plots) pen: Pen,
    /// The value of a bar is its share of the lane's height.
    pub(in crate::plots) bars: Vec<Bin>,
}

impl Lane {
    pub(in crate::plots) fn periods(name: &str, pen: Pen, spans_s: &[(f64, f64)]) -> Self {
        let value = if name.is_empty() { 1.0 } else { 0.3 };
        Self { name: name.to_owned(), pen, bars: spans_s.iter().map(|&span_s| Bin { span_s, value }).collect() }
    }
}

/// Lanes below one title.
pub(in crate::plots) struct Lanes {
    kind: LaneKind,
    lanes: Vec<Lane>,
    /// Thin lanes have no room for names.
    pub(super) is_thin: bool,
}

impl Lanes {
    /// Keeps the lanes that have something to show, if there are any.
    pub(in crate::plots) fn new(kind: LaneKind, mut lanes: Vec<Lane>) -> Option<Self> {
        lanes.iter_mut().for_each(|lane| lane.bars.retain(|bar| bar.value > 0.0));
        lanes.retain(|lane| !lane.bars.is_empty());
        let is_thin = lanes.first()?.name.is_empty() && kind != LaneKind::Failures;
        Some(Self { kind, lanes, is_thin })
    }

    pub(super) fn names_width(&self) -> f64 {
        self.lanes.iter().map(|lane| text_width(&lane.name, NOTE)).fold(0.0, f64::max).ceil() + NAME_GAP
    }

    fn lane_height(&self) -> f64 {
        if self.is_thin { 5.0 } else { 12.5 }
    }

    pub(super) fn height(&self) -> f64 {
        NOTE_LINE + self.lanes.len() as f64 * self.lane_height()
    }

    pub(super) fn describe(&self, wording: &Wording) -> impl Iterator<Item = SceneLane> {
        let title = match &self.kind {
            LaneKind::Failures => FAILURES_TITLE.to_owned(),
            LaneKind::Periods(title) => wording.name(title),
        };
        self.lanes.iter().map(move |lane| SceneLane {
            title: title.clone(),
            name: lane.name.clone(),
            bars: bars(lane.pen.colour, &lane.bars),
        })
    }

    fn draw_title(&self, canvas: &Canvas<'_>, panel: &Panel, y: f64) -> Result<()> {
        let LaneKind::Periods(title) = &self.kind else {
            let title = if panel.width() < 185.0 { "share that failed" } else { FAILURES_TITLE };
            return canvas.text((panel.left(), y), Anchor::Left, NOTE, title);
        };
        let font = Font::new(11.0, INK);
        let title = elided(&canvas.wording.name(title), font, panel.width());
        let start = panel.x.at(self.lanes[0].bars[0].span_s.0);
        canvas.text((start.min(panel.right() - text_width(&title, font)), y), Anchor::Left, font, &title)
    }

    /// `margin` is the room for names. Without enough of it, a sample of the line stands for its name.
    pub(super) fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, top: f64, margin: f64) -> Result<()> {
        self.draw_title(canvas, panel, top + NOTE_LINE / 2.0)?;
        let name_x = panel.left() - NAME_GAP;
        let full_height = 0.82 * self.lane_height();
        for (index, Lane { name, pen, bars }) in self.lanes.iter().enumerate() {
            let bottom = top + NOTE_LINE + (index + 1) as f64 * self.lane_height();
            let middle = bottom - full_height / 2.0;
            if !self.is_thin && self.names_width() <= margin {
                canvas.text((name_x, middle), Anchor::Right, NOTE, name)?;
            } else if !name.is_empty() && margin > 0.0 {
                canvas.stroke(&[(name_x - 22.0, middle), (name_x, middle)], pen.style(), 1.0, pen.width)?;
            }
            canvas.rectangle((panel.left(), bottom - full_height), (panel.right(), bottom), GRID, 0.15)?;
            canvas.line(&[(panel.left(), bottom), (panel.right(), bottom)], GRID, 1.0, 0.8)?;
            for bar in bars {
                let [from, to] = [bar.span_s.0, bar.span_s.1].map(|at_s| panel.x.at(at_s));
                if to > from {
                    let height = (bar.value * full_height).max(BAR_SIZE_MIN);
                    canvas.rectangle((from.min(to - BAR_SIZE_MIN), bottom - height), (to, bottom), pen.colour, 1.0)?;
                }
                if self.kind == LaneKind::Failures {
                    let hint = format!("{name}: {}", numbers::value(Unit::Share, bar.value));
                    canvas.hint((from, bottom - full_height), (to, bottom), hint.trim_start_matches(": "));
                }
            }
        }
        Ok(())
    }
}
