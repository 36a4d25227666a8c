//! The text around a plot: a title, one line of context and the legend above it, and a caption below it.

use plotters::style::RGBColor;

use super::canvas::{Anchor, Canvas, FAULT, Font, INK, LineStyle, draw, elided, extend, size, text_width, wrapped};
use super::panels::{MARGIN, NOTE, NOTE_LINE, SUBTITLE, WIDTH};
use super::{PlottedRun, counted, shared};
use crate::Result;

const TITLE: Font = Font::new(19.0, INK).bold();
const TITLE_Y: f64 = 29.0;
const CONTEXT_TOP: f64 = 46.0;
const CONTEXT_HEIGHT: f64 = 18.0;
const LEGEND: Font = Font::new(12.0, INK);
const LEGEND_LINE: f64 = 22.0;

/// The sample of a mark in the legend.
#[derive(Clone, Copy)]
pub(super) enum Swatch {
    /// A line and its width.
    Line(LineStyle, f64),
    /// A colour and its opacity.
    Area(RGBColor, f64),
    Symbol(&'static str, RGBColor),
}

impl Swatch {
    pub(super) const FAULT: Self = Self::Area(FAULT, 1.0);

    /// Includes the gap before the text.
    fn width(self) -> f64 {
        if matches!(self, Self::Symbol(..)) { 16.0 } else { 28.0 }
    }

    fn draw(self, canvas: &Canvas<'_>, (x, y): (f64, f64)) -> Result<()> {
        let right = x + 22.0;
        match self {
            Self::Line(style, width) => canvas.stroke(&[(x, y), (right, y)], style, 1.0, width),
            Self::Area(colour, alpha) => {
                canvas.polygon(&[(x, y - 6.0), (right, y - 6.0), (right, y + 6.0), (x, y + 6.0)], colour, alpha)
            }
            Self::Symbol(symbol, colour) => canvas.text((x + 6.0, y), Anchor::Middle, Font::new(13.0, colour), symbol),
        }
    }
}

struct LegendEntry {
    swatch: Swatch,
    text: String,
    x: f64,
    row: u32,
}

impl LegendEntry {
    fn right(&self) -> f64 {
        self.x + self.swatch.width() + text_width(&self.text, LEGEND)
    }
}

/// Drops trailing clauses that do not fit. The first two say which data is shown, so they always stay.
fn fit_context(context: &str, font: Font, width: f64) -> String {
    let mut clauses: Vec<&str> = context.split("; ").collect();
    while clauses.len() > 2 && text_width(&clauses.join("; "), font) > width {
        clauses.pop();
    }
    elided(&clauses.join("; "), font, width)
}

/// The text above a plot, and its description for screen readers and programs.
pub(super) struct Heading {
    title: String,
    description: String,
    context: Option<String>,
    legend: Vec<LegendEntry>,
    /// Width of the picture.
    width: f64,
    /// Where the context or the legend begins.
    top: f64,
}

impl Heading {
    pub(super) fn new(title: &str, description: String, width: f64) -> Self {
        Self { title: title.to_owned(), description, context: None, legend: Vec::new(), width, top: CONTEXT_TOP }
    }

    /// Creates a legend for a plot within a page, which has its title.
    pub(super) fn legend_only(width: f64) -> Self {
        Self { top: -4.0, ..Self::new("", String::new(), width) }
    }

    /// Names what the runs have in common: label, fault and workload.
    pub(super) fn from_runs<T>(what: &str, runs: &[PlottedRun<T>], description: String) -> Self {
        let label = shared(runs.iter().map(|run| &run.factors.label));
        let title = label.map_or(what.to_owned(), |label| format!("{what}: {label}"));
        let count = counted(runs.len(), "run");
        let subject = match (runs, shared(runs.iter().map(|run| &run.planned_fault))) {
            ([run], _) => run.fault.clone(),
            (_, Some(fault)) => format!("{count} with {fault}"),
            (_, None) => count,
        };
        let workload = shared(runs.iter().map(|run| run.workload.as_str())).unwrap_or("workloads differ");
        Self::new(&title, description, WIDTH).context(&format!("{subject}; {workload}"))
    }

    /// Sets the line below the title.
    pub(super) fn context(self, context: &str) -> Self {
        Self { context: Some(context.to_owned()), ..self }
    }

    /// Adds an entry to the legend.
    pub(super) fn key(mut self, swatch: Swatch, text: &str) -> Self {
        let mut entry = LegendEntry { swatch, text: text.to_owned(), x: MARGIN, row: 0 };
        if let Some(last) = self.legend.last() {
            entry.x = last.right() + 12.0;
            entry.row = last.row;
            if entry.right() > self.width - MARGIN {
                entry.x = MARGIN;
                entry.row += 1;
            }
        }
        self.legend.push(entry);
        self
    }

    pub(super) fn key_if(self, is_drawn: bool, swatch: Swatch, text: &str) -> Self {
        if is_drawn { self.key(swatch, text) } else { self }
    }

    /// Adds the legend entries that plots over time share.
    pub(super) fn event_keys<T>(self, runs: &[PlottedRun<T>]) -> Self {
        let has_fault = runs.iter().any(|run| run.window_s.is_some());
        let has_changes = runs.iter().any(PlottedRun::has_changes);
        self.key_if(has_fault, Swatch::FAULT, "fault").key_if(has_changes, Swatch::Symbol("▼", INK), "leader change")
    }

    fn legend_top(&self) -> f64 {
        self.top + if self.context.is_some() { CONTEXT_HEIGHT } else { 0.0 }
    }

    pub(super) fn bottom(&self) -> f64 {
        self.legend_top() + self.legend.last().map_or(0.0, |last| f64::from(last.row + 1) * LEGEND_LINE)
    }

    pub(super) fn draw_legend(&self, canvas: &Canvas<'_>) -> Result<()> {
        for entry in &self.legend {
            let y = self.legend_top() + 14.0 + f64::from(entry.row) * LEGEND_LINE;
            let x = entry.x + entry.swatch.width();
            entry.swatch.draw(canvas, (entry.x, y))?;
            canvas.text((x, y), Anchor::Left, LEGEND, &elided(&entry.text, LEGEND, self.width - x))?;
        }
        Ok(())
    }

    /// Draws a picture with this heading. Captions are written to fit one line; a longer one wraps, because it may hold
    /// a caveat.
    pub(super) fn draw(
        &self,
        height: f64,
        caption: &str,
        paint: impl FnOnce(&Canvas<'_>) -> Result<()>,
    ) -> Result<String> {
        let room = self.width - 2.0 * MARGIN;
        draw((self.width, height), &self.title, &self.description, |canvas| {
            canvas.text((MARGIN, TITLE_Y), Anchor::Left, TITLE, &elided(&self.title, TITLE, room))?;
            if let Some(context) = &self.context {
                let font = if text_width(context, SUBTITLE) <= room { SUBTITLE } else { NOTE };
                let line = fit_context(context, font, room);
                canvas.text((MARGIN, CONTEXT_TOP + CONTEXT_HEIGHT / 2.0), Anchor::Left, font, &line)?;
                if line != *context {
                    canvas.hint((MARGIN, CONTEXT_TOP), (MARGIN + room, self.legend_top()), context);
                }
            }
            self.draw_legend(canvas)?;
            paint(canvas)?;
            let lines = wrapped(caption, NOTE, room);
            for (line, below) in lines.iter().zip((0..lines.len()).rev()) {
                canvas.text((MARGIN, height - 16.0 - below as f64 * NOTE_LINE), Anchor::Left, NOTE, line)?;
            }
            Ok(())
        })
    }
}

/// Adds lines of warnings below a finished picture, so that they stay with it wherever it is pasted.
pub(crate) fn add_warnings(svg: String, warnings: &[String]) -> Result<String> {
    const SHOWN_MAX: usize = 6;
    const WARNING: Font = Font::new(11.0, RGBColor(0x9A, 0x3F, 0x00));
    if warnings.is_empty() {
        return Ok(svg);
    }
    let (width, height) = size(&svg)?;
    let room = width - 2.0 * MARGIN;
    let mut lines = Vec::from_iter(warnings.iter().take(SHOWN_MAX).flat_map(|warning| wrapped(warning, WARNING, room)));
    if warnings.len() > SHOWN_MAX {
        lines.push(format!("and {} in the command's output", counted(warnings.len() - SHOWN_MAX, "more warning")));
    }
    extend(&svg, (width, height + lines.len() as f64 * NOTE_LINE + 6.0), |canvas| {
        lines.iter().enumerate().try_for_each(|(index, line)| {
            canvas.text(
                (MARGIN, height + 7.0 + index as f64 * NOTE_LINE),
                Anchor::Left,
                WARNING,
                &elided(line, WARNING, room),
            )
        })
    })
}
