//! Bars above a panel, for failures and fault periods. Each line has a separate lane, so that no bar covers another.

use findings::Unit;
use findings::text::numbers;

use super::line::{Bin, Line, distinct_windows};
use crate::Result;
use crate::plots::canvas::{Anchor, Canvas, GRID, text_width};
use crate::plots::panels::{NOTE, NOTE_LINE, Panel};

/// The height of a lane with room for its name, and of one without.
pub(super) const NAMED_HEIGHT: f64 = 12.0;
pub(super) const THIN_HEIGHT: f64 = 5.0;
/// Even a single failed request must be visible.
const BAR_HEIGHT_MIN: f64 = 1.5;
const NAME_GAP: f64 = 8.0;
/// The shading alone explains fault periods whose edges differ by less.
const PERIOD_TOLERANCE_S: f64 = 1.0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum LaneKind {
    Failures,
    FaultPeriods,
}

pub(super) struct Lanes<'a> {
    kind: LaneKind,
    /// The height of a bar is a share of its lane.
    bars: Vec<(&'a Line, Vec<Bin>)>,
}

impl<'a> Lanes<'a> {
    /// Returns the groups of lanes that have something to show.
    pub(super) fn for_lines(lines: &'a [Line]) -> Vec<Self> {
        let mut groups = vec![Self::new(LaneKind::Failures, lines, |line| line.failures.clone())];
        if distinct_windows(lines, PERIOD_TOLERANCE_S).len() > 1
            && lines.iter().any(|line| line.windows_s != lines[0].windows_s)
        {
            groups.push(Self::new(LaneKind::FaultPeriods, lines, |line| {
                let windows_s = distinct_windows(std::slice::from_ref(line), PERIOD_TOLERANCE_S).concat();
                windows_s.into_iter().map(|span_s| Bin { span_s, value: 0.3 }).collect()
            }));
        }
        groups.retain(|lanes| !lanes.bars.is_empty());
        groups
    }

    fn new(kind: LaneKind, lines: &'a [Line], bars: impl Fn(&Line) -> Vec<Bin>) -> Self {
        Self { kind, bars: lines.iter().map(|line| (line, bars(line))).filter(|(_, bars)| !bars.is_empty()).collect() }
    }

    pub(super) fn names_width(&self) -> f64 {
        self.bars.iter().map(|(line, _)| text_width(&line.name, NOTE)).fold(0.0, f64::max) + NAME_GAP
    }

    pub(super) fn height(&self, lane_height: f64) -> f64 {
        NOTE_LINE + self.bars.len() as f64 * lane_height
    }

    /// `margin` is the room for names. Without enough of it, a sample of the line stands for its name.
    pub(super) fn draw(
        &self,
        canvas: &Canvas<'_>,
        panel: &Panel,
        top: f64,
        lane_height: f64,
        margin: f64,
    ) -> Result<()> {
        let title = match self.kind {
            LaneKind::Failures if panel.right() - panel.left() < 170.0 => "share that failed",
            LaneKind::Failures => "share that failed (full row: all)",
            LaneKind::FaultPeriods => "fault periods",
        };
        let fits = text_width(title, NOTE) <= panel.right() - panel.left();
        let title_x = if fits { panel.left() } else { panel.left() - margin };
        canvas.text((title_x, top + NOTE_LINE / 2.0), Anchor::Left, NOTE, title)?;
        let name_x = panel.left() - NAME_GAP;
        let full_height = 0.82 * lane_height;
        for (index, (line, bars)) in self.bars.iter().enumerate() {
            let bottom = top + NOTE_LINE + (index + 1) as f64 * lane_height;
            let middle = bottom - full_height / 2.0;
            if lane_height >= NAMED_HEIGHT && self.names_width() <= margin {
                canvas.text((name_x, middle), Anchor::Right, NOTE, &line.name)?;
            } else {
                canvas.stroke(&[(name_x - 22.0, middle), (name_x, middle)], line.pen.style(), 1.0, line.pen.width)?;
            }
            canvas.rectangle((panel.left(), bottom - full_height), (panel.right(), bottom), GRID, 0.15)?;
            canvas.line(&[(panel.left(), bottom), (panel.right(), bottom)], GRID, 1.0, 0.8)?;
            for bar in bars {
                let [from, to] = [bar.span_s.0, bar.span_s.1].map(|at_s| panel.x.at(at_s));
                if to > from {
                    let height = (bar.value * full_height).max(BAR_HEIGHT_MIN);
                    canvas.rectangle((from.min(to - 1.0), bottom - height), (to, bottom), line.pen.colour, 1.0)?;
                }
                if self.kind == LaneKind::Failures {
                    let hint = format!("{}: {}", line.name, numbers::value(Unit::Share, bar.value));
                    canvas.hint((from, bottom - full_height), (to, bottom), &hint);
                }
            }
        }
        Ok(())
    }
}
