//! Common parts of plots: panels with axes, shaded windows, and values under the pointer.

use std::collections::BTreeMap;

use analyze_read::Result;
use plotters::style::RGBColor;

use super::axis::{Axis, Tick};
use super::canvas::{Anchor, Canvas, FAULT, FAULT_EDGE, Font, GREY, GRID, INK};
use super::scale::Domain;

pub(super) const AXIS_TITLE: Font = Font::new(12.0, INK);
pub(super) const SUBTITLE: Font = Font::new(13.0, GREY);
pub(super) const LABEL: Font = Font::new(13.0, INK).bold();
pub(super) const TICK: Font = Font::new(12.0, GREY);
pub(super) const NOTE: Font = Font::new(11.0, GREY);

/// Height of a line of notes.
pub(super) const NOTE_LINE: f64 = 15.0;

pub(super) const MARGIN: f64 = 24.0;
pub(super) const WIDTH: f64 = 1000.0;

/// A plotting area with its two axes; y pixels run upwards.
#[derive(Clone, Copy)]
pub(super) struct Panel {
    pub(super) x: Axis,
    pub(super) y: Axis,
}

/// Which ticks of a panel get their labels.
#[derive(Clone, Copy)]
pub(super) struct Labelled {
    pub(super) x: bool,
    pub(super) y: bool,
}

impl Panel {
    /// A panel at a place in pixels, showing ranges of values.
    pub(super) fn new(left_top: (f64, f64), size: (f64, f64), x: impl Into<Domain>, y: impl Into<Domain>) -> Self {
        let (left, top) = left_top;
        let (width, height) = size;
        Self { x: Axis::new(x, (left, left + width)), y: Axis::new(y, (top + height, top)) }
    }

    pub(super) fn left(&self) -> f64 {
        self.x.pixels.0
    }

    pub(super) fn right(&self) -> f64 {
        self.x.pixels.1
    }

    pub(super) fn width(&self) -> f64 {
        self.right() - self.left()
    }

    pub(super) fn top(&self) -> f64 {
        self.y.pixels.1
    }

    pub(super) fn bottom(&self) -> f64 {
        self.y.pixels.0
    }

    pub(super) fn at(&self, (x, y): (f64, f64)) -> (f64, f64) {
        (self.x.at(x), self.y.at(y))
    }

    /// A vertical line over the whole height, `x` in pixels.
    pub(super) fn vertical(&self, canvas: &Canvas<'_>, x: f64, colour: RGBColor, alpha: f64, width: f64) -> Result<()> {
        canvas.line(&[(x, self.top()), (x, self.bottom())], colour, alpha, width)
    }

    /// Shades the times in which a fault was in force.
    pub(super) fn shade(&self, canvas: &Canvas<'_>, windows_s: &[(f64, f64)], alpha: f64) -> Result<()> {
        for (from, to) in self.spans(windows_s) {
            canvas.rectangle((from, self.top()), (to, self.bottom()), FAULT, alpha)?;
            [from, to].into_iter().try_for_each(|edge| self.vertical(canvas, edge, FAULT_EDGE, alpha, 0.7))?;
        }
        Ok(())
    }

    /// Returns the pixels of the visible windows, joined where a gap would be too narrow to see.
    pub(super) fn spans(&self, windows_s: &[(f64, f64)]) -> Vec<(f64, f64)> {
        const GAP_MIN: f64 = 1.5;
        let (first_s, last_s) = self.x.values;
        let mut spans: Vec<(f64, f64)> = Vec::new();
        for &(from_s, to_s) in windows_s.iter().filter(|(from_s, to_s)| *to_s >= first_s && *from_s <= last_s) {
            let from = self.x.at(from_s.max(first_s));
            match spans.last_mut() {
                Some((_, to)) if from - *to < GAP_MIN => *to = self.x.at(to_s),
                _ => spans.push((from, self.x.at(to_s))),
            }
        }
        spans
    }

    /// Grid lines, the base line, ticks and their labels.
    pub(super) fn axes(&self, canvas: &Canvas<'_>, x: &[Tick], y: &[Tick], labelled: Labelled) -> Result<()> {
        canvas.note_panel_width(self.width());
        for tick in y {
            let at = self.y.at(tick.value);
            let width = if tick.label.is_some() { 0.8 } else { 0.3 };
            canvas.line(&[(self.left(), at), (self.right(), at)], GRID, 1.0, width)?;
            if let Some(label) = tick.label.as_ref().filter(|_| labelled.y) {
                canvas.text((self.left() - 8.0, at), Anchor::Right, TICK, label)?;
            }
        }
        canvas.line(&[(self.left(), self.bottom()), (self.right(), self.bottom())], INK, 1.0, 1.0)?;
        for tick in x {
            let at = self.x.at(tick.value);
            canvas.line(&[(at, self.bottom()), (at, self.bottom() + 5.0)], INK, 1.0, 1.0)?;
            if let Some(label) = tick.label.as_ref().filter(|_| labelled.x) {
                canvas.text((at, self.bottom() + 16.0), Anchor::Middle, TICK, label)?;
            }
        }
        Ok(())
    }

    /// Titles the x axis, below the labels of its ticks.
    pub(super) fn x_title(&self, canvas: &Canvas<'_>, title: &str) -> Result<()> {
        canvas.x_label((f64::midpoint(self.left(), self.right()), self.bottom() + 36.0), title)
    }

    /// Titles the y axis of a panel in the first column.
    pub(super) fn y_title(&self, canvas: &Canvas<'_>, title: &str) -> Result<()> {
        canvas.y_label((MARGIN, f64::midpoint(self.top(), self.bottom())), title)
    }

    /// Shows values under the pointer, each with its beginning and end in seconds. Those of the same time are together.
    pub(super) fn hints(&self, canvas: &Canvas<'_>, values: impl IntoIterator<Item = ((f64, f64), String)>) {
        let milliseconds = |s: f64| (s * 1e3).round() as i64;
        let mut by_time: BTreeMap<(i64, i64), Vec<String>> = BTreeMap::new();
        for ((from_s, to_s), value) in values {
            by_time.entry((milliseconds(from_s), milliseconds(to_s))).or_default().push(value);
        }
        for ((from_ms, to_ms), values) in by_time {
            let (from_s, to_s) = (from_ms as f64 / 1e3, to_ms as f64 / 1e3);
            let (from, to) = (self.x.at(from_s).max(self.left()), self.x.at(to_s).min(self.right()));
            if from < to {
                let words = format!("{from_s} to {to_s} s\n{}", values.join("\n"));
                canvas.hint((from, self.top()), (to, self.bottom()), &words);
            }
        }
    }
}

/// Joins the notes that there are.
pub(super) fn join_notes<const N: usize>(notes: [Option<&str>; N]) -> String {
    notes.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Places rows below each other, with a gap between groups; returns their middles and where they end.
pub(super) fn place_rows<R>(
    rows: &[R],
    top: f64,
    (height, gap): (f64, f64),
    is_same_group: impl Fn(&R, &R) -> bool,
) -> (Vec<f64>, f64) {
    let mut bottom = top;
    let mut middles = Vec::new();
    for (at, row) in rows.iter().enumerate() {
        if at > 0 && !is_same_group(row, &rows[at - 1]) {
            bottom += gap;
        }
        middles.push(bottom + height / 2.0);
        bottom += height;
    }
    (middles, bottom)
}

/// Vertical lines of an axis of ratios, that of no effect dark, with labels at these heights.
pub(super) fn ratio_axis(
    canvas: &Canvas<'_>,
    axis: &Axis,
    ticks: &[Tick],
    (top, bottom): (f64, f64),
    labels: &[f64],
) -> Result<()> {
    for tick in ticks {
        let x = axis.at(tick.value);
        let (colour, width) = if tick.value == 0.0 { (INK, 1.0) } else { (GRID, 0.8) };
        canvas.line(&[(x, top), (x, bottom)], colour, 1.0, width)?;
        for &y in labels {
            canvas.text((x, y), Anchor::Middle, TICK, tick.label.as_deref().unwrap_or_default())?;
        }
    }
    Ok(())
}
