//! The text around a plot: a title, its context and the legend above it, and a caption below it.

use analyze_read::Result;
use plotters::style::RGBColor;

use super::canvas::{Anchor, Canvas, FAULT, Font, GREY, INK, LineStyle, draw, text_width, wrapped_anywhere};
use super::figure::{PX_PER_IN, PX_PER_MM, Width};
use super::legend::Pen;
use super::marks::{Mark, PointStyle, Side};
use super::panels::{MARGIN, NOTE, NOTE_LINE, SUBTITLE};
use super::scene::{Colour, Key, Sample, ScenePanel};
use super::{Figure, Picture, PlottedRun, Scene, counted, distinct, shared, warnings};

const TITLE: Font = Font::new(19.0, INK).bold();
const NARROW_TITLE: Font = Font::new(14.0, INK).bold();
const TITLE_LINE: f64 = 22.0;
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
    Point(PointStyle),
    /// A point with its error bar.
    Interval,
    Mark(MarkKey),
    /// For a title within the legend.
    None,
}

/// Only [`Heading::mark_if`] can create it, so that no plot gives a mark another meaning.
#[derive(Clone, Copy)]
pub(super) struct MarkKey(Mark);

impl Swatch {
    pub(super) const FAULT: Self = Self::Area(FAULT, 1.0);

    /// Includes the gap before the text.
    fn width(self) -> f64 {
        match self {
            Self::Line(..) | Self::Area(..) => 27.0,
            Self::Point(_) | Self::Interval | Self::Mark(_) => 16.0,
            Self::None => 0.0,
        }
    }

    fn sample(self) -> Sample {
        match self {
            Self::Line((colour, stroke), width) => Sample::Line { style: Pen { colour, stroke, width }.into() },
            Self::Area(colour, alpha) => Sample::Area { colour: Colour(colour), alpha },
            Self::Point(style) => Sample::Area { colour: Colour(style.colour), alpha: 1.0 },
            Self::Interval => Sample::Interval,
            Self::Mark(MarkKey(mark)) => Sample::Mark { symbol: mark.symbol() },
            Self::None => Sample::Title,
        }
    }

    fn draw(self, canvas: &Canvas<'_>, (x, y): (f64, f64)) -> Result<()> {
        let right = x + 22.0;
        match self {
            Self::Line(style, width) => canvas.stroke(&[(x, y), (right, y)], style, 1.0, width),
            Self::Area(colour, alpha) => {
                canvas.polygon(&[(x, y - 6.0), (right, y - 6.0), (right, y + 6.0), (x, y + 6.0)], colour, alpha)
            }
            Self::None => Ok(()),
            Self::Point(style) => style.draw(canvas, (x + 6.0, y), 4.2),
            Self::Interval => {
                canvas.line(&[(x + 6.0, y - 7.0), (x + 6.0, y + 7.0)], GREY, 1.0, 1.0)?;
                canvas.dot((x + 6.0, y), 2.4, GREY)
            }
            Self::Mark(MarkKey(mark)) => canvas.text((x + 6.0, y), Anchor::Middle, Font::new(13.0, INK), mark.symbol()),
        }
    }
}

struct LegendEntry {
    swatch: Swatch,
    text: String,
    lines: Vec<String>,
    x: f64,
    /// From the top of the legend.
    y: f64,
}

impl LegendEntry {
    fn right(&self) -> f64 {
        self.x + self.swatch.width() + self.lines.iter().map(|line| text_width(line, LEGEND)).fold(0.0, f64::max)
    }

    fn bottom(&self) -> f64 {
        self.y + LEGEND_LINE + self.lines.len().saturating_sub(1) as f64 * NOTE_LINE
    }
}

fn title_font(figure: &Figure) -> Font {
    if figure.is_narrow() { NARROW_TITLE } else { TITLE }
}

/// The text above a plot, and its description for screen readers and programs.
pub(super) struct Heading {
    /// For screen readers, also if no title is drawn.
    title: String,
    title_lines: Vec<String>,
    description: String,
    context: String,
    context_lines: Vec<String>,
    legend: Vec<LegendEntry>,
    /// Width of the picture.
    pub(super) width: f64,
    pub(super) figure: Figure,
    /// Where the context or the legend begins.
    top: f64,
}

impl Heading {
    pub(super) fn new(title: &str, description: String, width: f64) -> Self {
        Self::for_figure(title, description, width, &Figure::new(""))
    }

    /// As [`Self::new`], unless the figure has another title or width.
    pub(super) fn for_figure(title: &str, description: String, width: f64, figure: &Figure) -> Self {
        let width = figure.layout_width().unwrap_or(width);
        let shown = figure.title.as_deref().unwrap_or(title).trim();
        let title_lines = Vec::from_iter(
            shown.lines().flat_map(|line| wrapped_anywhere(line, title_font(figure), width - 2.0 * MARGIN)),
        );
        let margin = if figure.is_compact() && shown.is_empty() {
            -3.0
        } else if figure.is_narrow() || shown.is_empty() {
            6.0
        } else {
            MARGIN
        };
        let heading = Self {
            title: if shown.is_empty() { title } else { shown }.to_owned(),
            top: margin + title_lines.len() as f64 * TITLE_LINE,
            title_lines,
            description,
            context: String::new(),
            context_lines: Vec::new(),
            legend: Vec::new(),
            width,
            figure: figure.clone(),
        };
        figure.limit_lines.keys().fold(heading, |heading, (pen, text)| heading.key(pen.swatch(), &text))
    }

    /// Names what the runs have in common: label, fault and workload.
    pub(super) fn from_runs<T>(what: &str, runs: &[PlottedRun<T>], description: String, figure: &Figure) -> Self {
        let label = shared(runs.iter().map(|run| &run.factors.label));
        let name = label.map(|label| figure.wording.name(label)).filter(|name| !name.is_empty());
        let title = name.map_or(what.to_owned(), |name| format!("{what}: {name}"));
        let count = counted(runs.len(), "run");
        let subject = match (runs, shared(runs.iter().map(|run| &run.planned_fault))) {
            ([run], _) => run.fault.clone(),
            (_, Some(fault)) => format!("{count} with {fault}"),
            (_, None) => count,
        };
        let workload = shared(runs.iter().map(|run| run.workload.as_str())).unwrap_or(&figure.workload);
        Self::for_figure(&title, description, figure.default_width, figure).context(&format!("{subject}; {workload}"))
    }

    /// Sets the line below the title. A title that was given replaces both.
    pub(super) fn context(mut self, context: &str) -> Self {
        context.clone_into(&mut self.context);
        if self.figure.title.is_some() {
            self.description += &format!(" {context}.");
            let filter = if self.figure.has_notes { self.figure.filter.trim_end_matches("; ") } else { "" };
            self.context_lines = wrapped_anywhere(filter, self.context_font(), self.room());
        } else {
            self.context_lines = wrapped_anywhere(context, self.context_font(), self.room());
        }
        self
    }

    fn context_font(&self) -> Font {
        if text_width(&self.context, SUBTITLE) <= self.room() && !self.figure.is_narrow() { SUBTITLE } else { NOTE }
    }

    /// The width between the margins.
    pub(super) fn room(&self) -> f64 {
        self.width - 2.0 * MARGIN
    }

    /// Adds an entry to the legend.
    pub(super) fn key(self, swatch: Swatch, text: &str) -> Self {
        self.labelled_key(swatch, text, "")
    }

    /// As [`Self::key`], for an entry that can also be renamed by the label of its runs.
    pub(super) fn labelled_key(mut self, swatch: Swatch, text: &str, label: &str) -> Self {
        let wording = &self.figure.wording;
        let text = wording.find(&[label, text]).unwrap_or_else(|| wording.readable(text));
        if text.is_empty() {
            return self;
        }
        let lines = wrapped_anywhere(&text, LEGEND, self.room() - swatch.width());
        let mut entry = LegendEntry { swatch, text, lines, x: MARGIN, y: 0.0 };
        if let Some(last) = self.legend.last() {
            entry.x = last.right() + if self.figure.is_compact() { 8.0 } else { 12.0 };
            entry.y = last.y;
            if entry.right() > self.width - MARGIN || last.lines.len() > 1 {
                entry.x = MARGIN;
                entry.y = last.bottom() - if self.figure.is_compact() { LEGEND_LINE - NOTE_LINE } else { 0.0 };
            }
        }
        self.legend.push(entry);
        self
    }

    pub(super) fn key_if(self, is_drawn: bool, swatch: Swatch, text: &str) -> Self {
        if is_drawn { self.key(swatch, text) } else { self }
    }

    /// Explains each of these marks once.
    pub(super) fn marks(self, marks: impl IntoIterator<Item = Mark>) -> Self {
        distinct(marks.into_iter()).into_iter().fold(self, |heading, mark| heading.mark_if(true, mark, ""))
    }

    /// Explains a mark. `detail` follows its meaning, as in `(excluded from curve)`.
    pub(super) fn mark_if(self, is_drawn: bool, mark: Mark, detail: &str) -> Self {
        self.key_if(is_drawn, Swatch::Mark(MarkKey(mark)), format!("{} {detail}", mark.meaning()).trim_end())
    }

    /// Explains the marks of values that lie outside the range of the y axis, if there are any.
    pub(super) fn clip_keys(self, range: (f64, f64), values: impl Iterator<Item = f64>) -> Self {
        self.marks(values.filter_map(|value| Side::find(value, range)).min().map(Mark::Outside))
    }

    fn legend_top(&self) -> f64 {
        self.top + self.context_lines.len() as f64 * CONTEXT_HEIGHT
    }

    pub(super) fn bottom(&self) -> f64 {
        self.legend_top() + self.legend.last().map_or(0.0, LegendEntry::bottom)
    }

    /// Returns where panels can begin: after a gap, unless room is scarce.
    pub(super) fn content_top(&self) -> f64 {
        self.bottom() + if self.figure.is_compact() { 0.0 } else { 10.0 }
    }

    fn draw_legend(&self, canvas: &Canvas<'_>) -> Result<()> {
        for entry in &self.legend {
            let y = self.legend_top() + 14.0 + entry.y;
            let x = entry.x + entry.swatch.width();
            entry.swatch.draw(canvas, (entry.x, y))?;
            canvas.lines((x, y), LEGEND, &entry.lines)?;
        }
        Ok(())
    }

    /// Returns the lines of the notes and of the warnings.
    fn footer(&self, notes: &str) -> [Vec<String>; 2] {
        if !self.figure.has_notes {
            return Default::default();
        }
        [wrapped_anywhere(notes, NOTE, self.room()), warnings::lines(&self.figure.warnings, self.room())]
    }

    fn footer_height(&self, notes: &str) -> f64 {
        let margin = if self.figure.is_narrow() { 1.0 } else { 8.0 };
        self.footer(notes).concat().len() as f64 * NOTE_LINE + margin
    }

    /// Returns the part of [`Figure::height_budget`] that the legend, the notes and the warnings leave.
    pub(super) fn free_height(&self, notes: &str) -> f64 {
        let title_height = if self.title_lines.is_empty() { 0.0 } else { self.legend_top() };
        self.figure.height_budget() + title_height - self.bottom() - self.footer_height(notes)
    }

    fn caption(&self, notes: &str) -> String {
        let mut sentences = vec![format!("{} ({}).", self.title, self.context), notes.to_owned()];
        let warnings = distinct(self.figure.warnings.iter().map(warnings::summary));
        sentences.extend(warnings.iter().map(|warning| format!("Warning: {warning}.")));
        sentences.retain(|sentence| !sentence.is_empty());
        sentences.join(" ")
    }

    /// Describes a picture with this heading.
    pub(super) fn scene(&self, rows: Vec<Vec<ScenePanel>>, notes: &str) -> Scene {
        // Its reader can move the ends of an axis, so nothing is marked as beyond them.
        let keys = self.legend.iter().filter(|entry| !matches!(entry.swatch, Swatch::Mark(MarkKey(Mark::Outside(_)))));
        let (notes, warnings) = if self.figure.has_notes { (notes, &self.figure.warnings[..]) } else { ("", &[][..]) };
        Scene {
            title: self.title_lines.join(" "),
            context: self.context_lines.join(" "),
            legend: keys.map(|entry| Key { text: entry.text.clone(), sample: entry.swatch.sample() }).collect(),
            rows,
            notes: notes.to_owned(),
            warnings: warnings::lines(warnings, f64::INFINITY),
            width_in: self.figure.width.map_or(self.width, Width::px) / PX_PER_IN,
            has_y_limits: self.figure.y_limits.is_given(),
            is_over_time: false,
        }
    }

    /// Draws a picture with this heading. `paint` draws down to `bottom`, where the notes and the warnings begin.
    pub(super) fn draw(
        &self,
        bottom: f64,
        notes: &str,
        paint: impl FnOnce(&Canvas<'_>) -> Result<()>,
    ) -> Result<Picture> {
        let [note_lines, warning_lines] = self.footer(notes);
        let height = (bottom + self.footer_height(notes)).ceil();
        let notes_y = bottom + NOTE_LINE / 2.0;
        let svg = draw((self.width, height), &self.title, &self.description, &self.figure.wording, |canvas| {
            canvas.lines((MARGIN, notes_y + note_lines.len() as f64 * NOTE_LINE), warnings::FONT, &warning_lines)?;
            for (line, below) in self.title_lines.iter().zip((0..self.title_lines.len()).rev()) {
                let y = self.top - 17.0 - below as f64 * TITLE_LINE;
                canvas.text((MARGIN, y), Anchor::Left, title_font(&self.figure), line)?;
            }
            for (index, line) in self.context_lines.iter().enumerate() {
                let y = self.top + (index as f64 + 0.5) * CONTEXT_HEIGHT;
                canvas.text((MARGIN, y), Anchor::Left, self.context_font(), line)?;
            }
            self.draw_legend(canvas)?;
            paint(canvas)?;
            canvas.lines((MARGIN, notes_y), NOTE, &note_lines)?;
            if self.figure.is_narrow() && self.figure.is_for_print {
                canvas.check_legibility(Figure::visible_x(self.width))
            } else {
                Ok(())
            }
        })?;
        Ok(Picture {
            svg: self.figure.crop(svg, height)?,
            caption: self.caption(notes),
            height_mm: height * self.figure.scale / PX_PER_MM,
            scene: None,
        })
    }
}
