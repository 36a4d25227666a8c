//! Lays out panels of one size and scale in rows, each below its title.

use analyze_read::Result;
use analyze_tables::layout::break_lines;

use super::Picture;
use super::axis::Tick;
use super::canvas::{Anchor, Canvas, Font, INK, text_width, wrapped, wrapped_anywhere};
use super::heading::Heading;
use super::panels::{Labelled, MARGIN, NOTE, NOTE_LINE, Panel, TICK};
use super::scale::Domain;
use super::titles::{Arrangement, Title};

const COLUMN_GAP: f64 = 24.0;
const ROW_GAP: f64 = 9.0;
/// Room above a row, below it for the labels of its ticks, and below the last one for the title of the x axis.
const ABOVE: f64 = 7.0;
const BELOW: f64 = 23.0;
const X_TITLE_HEIGHT: f64 = 18.0;
const HEIGHT_MIN: f64 = 110.0;
const TEXT_LINES_MAX: usize = 4;
/// A word shrinks down to this before it is broken.
const FONT_SIZE_MIN: f64 = 9.5;

/// Height of panels.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// For what runs along time.
    Flat,
    /// For two axes that weigh the same.
    Square,
    /// Square, but at least this high, for a panel that is divided into rows.
    Stacked(f64),
    Fixed(f64),
}

/// A line of a title.
struct TitleLine {
    font: Font,
    text: String,
    /// Numbers at the right end of the line.
    numbers: Option<String>,
}

/// A placed panel.
struct Cell {
    index: usize,
    panel: Panel,
    is_first_column: bool,
    title: Vec<TitleLine>,
    title_top: f64,
    /// See [`Title::run`].
    run: Option<String>,
}

/// The layout of all panels.
pub(super) struct Sections {
    cells: Vec<Cell>,
    left: f64,
    bottom: f64,
    pub(super) panel_size: (f64, f64),
    title_font: Font,
    is_narrow: bool,
}

impl Sections {
    /// The height that a single panel without a title needs around it.
    pub(super) const FRAME_HEIGHT: f64 = ABOVE + BELOW + X_TITLE_HEIGHT;

    pub(super) fn new(
        arrangement: &Arrangement,
        heading: &Heading,
        left: f64,
        shape: Shape,
        (x, y): (Domain, Domain),
    ) -> Self {
        let Arrangement { titles, sections, columns, width_min } = arrangement;
        let room = heading.width - left - MARGIN + COLUMN_GAP;
        let columns = ((room / (width_min + COLUMN_GAP)) as usize).min(*columns).clamp(1, heading.figure.columns_max);
        let width = room / columns as f64 - COLUMN_GAP;
        let is_narrow = heading.figure.is_narrow();
        // The figure that opens a page must fit its first screen.
        let height_max = if heading.figure.is_for_print { 300.0 } else { 240.0 };
        let square = (width * if is_narrow { 0.65 } else { 0.95 }).clamp(HEIGHT_MIN, height_max);
        let height = match shape {
            Shape::Flat => (width * 0.6).clamp(HEIGHT_MIN, 200.0),
            Shape::Square => square,
            Shape::Stacked(height) => square.max(height),
            Shape::Fixed(height) => height,
        };
        let title_font = Font::new(if columns < 4 && !is_narrow { 12.0 } else { 11.0 }, INK).bold();
        let bottom = heading.content_top() - ROW_GAP;
        let mut layout = Self { cells: Vec::new(), left, bottom, panel_size: (width, height), title_font, is_narrow };
        let are_numbers_inline = titles.iter().all(|title| layout.fits_inline(title));
        for row in sections.iter().flat_map(|panels| panels.chunks(columns)) {
            let texts: Vec<_> =
                row.iter().map(|&index| layout.wrap_title(&titles[index], are_numbers_inline)).collect();
            let lines = texts.iter().map(Vec::len).max().unwrap_or(0);
            let titles_bottom = layout.bottom + ROW_GAP + ABOVE + lines as f64 * NOTE_LINE;
            let top = titles_bottom + row.iter().map(|&index| titles[index].clearance).fold(0.0, f64::max);
            for (column, (&index, title)) in row.iter().zip(texts).enumerate() {
                let panel = Panel::new((left + column as f64 * (width + COLUMN_GAP), top), (width, height), x, y);
                let title_top = titles_bottom - title.len() as f64 * NOTE_LINE;
                let run = titles[index].run.clone();
                layout.cells.push(Cell { index, panel, is_first_column: column == 0, title, title_top, run });
            }
            layout.bottom = top + height + BELOW;
        }
        layout
    }

    /// Whether the longest wording of the numbers fits next to a title's only plain text.
    fn fits_inline(&self, title: &Title) -> bool {
        let ([label], Some(numbers)) = (&title.plain[..], title.numbers.first()) else { return false };
        text_width(label, NOTE) + 6.0 + text_width(numbers, NOTE) <= self.panel_size.0
    }

    fn wrap_title(&self, title: &Title, are_numbers_inline: bool) -> Vec<TitleLine> {
        let mut lines: Vec<_> = title.bold.iter().flat_map(|text| self.wrap(text, self.title_font)).collect();
        lines.extend(title.plain.iter().flat_map(|text| self.wrap(text, NOTE)));
        let fitting = title.numbers.iter().find(|text| text_width(text, NOTE) <= self.title_width());
        if are_numbers_inline && let Some(last) = lines.last_mut() {
            last.numbers = fitting.cloned();
        } else if let Some(numbers) = fitting.or(title.numbers.last()) {
            let clauses = numbers.split_inclusive(", ").map(str::trim_end);
            let texts = break_lines(clauses, |line| text_width(line, NOTE) <= self.title_width());
            lines.extend(texts.iter().flat_map(|text| self.wrap(text, NOTE)));
        }
        lines
    }

    /// Long labels often differ only at their end, so they shrink, and are then broken instead of being cut.
    fn wrap(&self, text: &str, font: Font) -> Vec<TitleLine> {
        let width = self.title_width();
        let mut texts = wrapped(text, font, width);
        if texts.len() > TEXT_LINES_MAX && !self.is_narrow {
            texts.truncate(TEXT_LINES_MAX);
            texts[TEXT_LINES_MAX - 1].push('…');
        }
        let texts = texts.iter().flat_map(|text| wrapped_anywhere(text, Font { size: FONT_SIZE_MIN, ..font }, width));
        let lines = texts.map(|text| {
            let size = font.size * (width / text_width(&text, font)).min(1.0);
            TitleLine { font: Font { size, ..font }, text, numbers: None }
        });
        lines.collect()
    }

    /// Titles may reach into the gap between columns.
    fn title_width(&self) -> f64 {
        self.panel_size.0 + COLUMN_GAP / 2.0
    }

    /// Returns the indices of the titles in each row.
    pub(super) fn rows(&self) -> impl Iterator<Item = impl Iterator<Item = usize>> {
        self.cells.chunk_by(|_, next| !next.is_first_column).map(|row| row.iter().map(|cell| cell.index))
    }

    /// Draws the picture. `paint` draws the panel of the title with an index.
    pub(super) fn draw(
        &self,
        heading: &Heading,
        (x_title, y_title): (&str, Option<&str>),
        caption: &str,
        paint: impl Fn(&Canvas<'_>, usize, &Panel, Labelled) -> Result<()>,
    ) -> Result<Picture> {
        let gap = if heading.figure.is_compact() { 0.0 } else { 6.0 };
        heading.draw(self.bottom + X_TITLE_HEIGHT + gap, caption, |canvas| {
            for cell in &self.cells {
                cell.draw_title(canvas)?;
                paint(canvas, cell.index, &cell.panel, Labelled { x: true, y: cell.is_first_column })?;
                if cell.is_first_column
                    && let Some(y_title) = y_title
                {
                    cell.panel.y_title(canvas, y_title)?;
                }
            }
            let middle = f64::midpoint(self.left, self.cells.last().map_or(heading.width, |cell| cell.panel.right()));
            canvas.x_label((middle, self.bottom + 8.0), x_title)
        })
    }
}

impl Cell {
    fn draw_title(&self, canvas: &Canvas<'_>) -> Result<()> {
        if let Some(run) = &self.run {
            canvas.link((self.panel.left(), self.title_top - 4.0), (self.panel.right(), self.panel.bottom()), run);
        }
        for (index, line) in self.title.iter().enumerate() {
            let y = self.title_top + 4.0 + index as f64 * NOTE_LINE;
            canvas.text((self.panel.left(), y), Anchor::Left, line.font, &line.text)?;
            if let Some(numbers) = &line.numbers {
                canvas.text((self.panel.right(), y), Anchor::Right, NOTE, numbers)?;
            }
        }
        Ok(())
    }
}

/// Where panels begin, so that the axis title and the labels of these ticks fit.
pub(super) fn left_of(y_ticks: &[Tick]) -> f64 {
    let widest = y_ticks.iter().filter_map(|tick| tick.label.as_ref()).map(|label| text_width(label, TICK));
    MARGIN + widest.fold(0.0, f64::max) + 20.0
}
