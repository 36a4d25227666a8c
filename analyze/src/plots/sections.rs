//! Arranges small multiples: panels of one size and scale, grouped by families of labels.

use super::axis::Tick;
use super::canvas::{Anchor, Canvas, Font, INK, elided, text_width, wrapped, wrapped_anywhere};
use super::heading::Heading;
use super::panels::{Labelled, MARGIN, NOTE, NOTE_LINE, Panel, TICK};
use super::scale::{Domain, Transform};
use super::{Picture, Wording};
use super::{PlottedRun, distinct, group_by_key, shared};
use crate::Result;
use crate::load::Factors;

const COLUMN_GAP: f64 = 24.0;
const ROW_GAP: f64 = 16.0;
/// Room below a panel for the labels of its x axis.
const X_LABELS: f64 = 24.0;
const HEIGHT_MIN: f64 = 110.0;
const TITLE_LINES_MAX: usize = 3;
/// A label shrinks down to this before it is broken.
const SMALLEST_TITLE: Font = Font::new(9.5, INK).bold();
/// Least room for the counts next to a label.
const COUNTS_WIDTH: f64 = 100.0;

/// Height of panels.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// For what runs along time.
    Flat,
    /// For two axes that weigh the same.
    Square,
    /// Square, but at least this high, for a panel that is divided into rows.
    Stacked(f64),
}

/// The name of a panel.
pub(super) struct PanelTitle<'a> {
    pub(super) factors: &'a Factors,
    pub(super) fault: String,
    pub(super) label: String,
    /// What tells the experiment from others with its label.
    pub(super) details: Option<String>,
}

impl<'a> PanelTitle<'a> {
    /// Names the runs of one experiment.
    pub(super) fn new<T>(runs: &[&'a PlottedRun<T>]) -> Self {
        let fault = shared(runs.iter().map(|run| run.planned_fault.as_str())).unwrap_or("different faults");
        Self {
            factors: &runs[0].factors,
            fault: fault.to_owned(),
            label: runs[0].factors.label.clone(),
            details: runs[0].experiment.details(),
        }
    }
}

/// Groups the panels: each family of several labels stays together, and all other labels come last.
fn group_panels(titles: &[PanelTitle<'_>]) -> Vec<Vec<usize>> {
    let mut sections = group_by_key(titles.iter().enumerate().map(|(index, title)| {
        let family = &title.factors.section;
        let relatives = titles.iter().filter(|other| other.factors.section == *family);
        let has_several = distinct(relatives.map(|other| &other.factors.label)).len() > 1;
        (has_several.then_some(family), index)
    }));
    sections.sort_by_key(|(family, _)| family.is_none());
    sections.into_iter().map(|(_, indices)| indices).collect()
}

/// Returns the number of panels in a row that leaves the fewest places empty.
fn count_columns(sections: &[Vec<usize>], columns_max: usize) -> usize {
    match sections.concat().len() {
        count @ 0..=3 => count.max(1),
        4 => 2,
        _ => {
            let choices = (columns_max.max(4) - 1..=columns_max.max(4)).rev();
            choices
                .min_by_key(|&columns| {
                    sections.iter().map(|panels| panels.len().next_multiple_of(columns)).sum::<usize>()
                })
                .unwrap_or(1)
        }
    }
}

/// Whether the fault and the details tell each panel from the others.
fn faults_differ(titles: &[PanelTitle<'_>]) -> bool {
    let has_several = titles.len() == 1 || titles.iter().any(|title| title.fault != titles[0].fault);
    has_several && distinct(titles.iter().map(|title| (&title.fault, &title.details))).len() == titles.len()
}

/// A placed panel.
struct Cell {
    index: usize,
    panel: Panel,
    is_first_column: bool,
    /// What tells the panel from the others.
    bold_lines: Vec<String>,
    /// The rest of its fault, label and details.
    name_lines: Vec<String>,
}

/// The layout of all panels.
pub(super) struct Sections {
    cells: Vec<Cell>,
    left: f64,
    bottom: f64,
    size: (f64, f64),
    /// The ranges that every panel shows.
    ranges: (Domain, Domain),
    title_font: Font,
    is_narrow: bool,
    /// Height of the line for counts, if they do not fit next to the labels.
    counts_height: f64,
}

impl Sections {
    /// Places a panel for each title.
    pub(super) fn new(
        titles: &[PanelTitle<'_>],
        heading: &Heading,
        left: f64,
        shape: Shape,
        (x, y): (impl Into<Domain>, impl Into<Domain>),
    ) -> Self {
        let mut sections = group_panels(titles);
        // Long families begin a row each, so that equal strengths stand above each other.
        if sections.len() < 2 || sections[..2].iter().any(|panels| panels.len() < 3) {
            sections = vec![sections.concat()];
        }
        let columns = count_columns(&sections, heading.figure.columns_max);
        let room = heading.width - left - MARGIN + COLUMN_GAP;
        // With many panels, small ones are better than a picture that is higher than a page.
        let width_min = if titles.len() > 3 { 100.0 } else { 160.0 };
        let columns = columns.min((room / (width_min + COLUMN_GAP)) as usize).clamp(1, heading.figure.columns_max);
        let width = room / columns as f64 - COLUMN_GAP;
        let is_narrow = heading.figure.is_narrow();
        // The figure that opens a page must fit its first screen.
        let height_max = if heading.figure.is_for_print { 300.0 } else { 240.0 };
        let square = (width * if is_narrow { 0.65 } else { 0.95 }).clamp(HEIGHT_MIN, height_max);
        let height = match shape {
            Shape::Flat => (width * 0.6).clamp(HEIGHT_MIN, 190.0),
            Shape::Square => square,
            Shape::Stacked(height) => square.max(height),
        };
        let title_font = Font::new(if columns < 4 && !is_narrow { 12.0 } else { 11.0 }, INK).bold();
        let is_crowded = !faults_differ(titles)
            || titles
                .iter()
                .any(|title| title.details.is_some() || text_width(&title.label, NOTE) + COUNTS_WIDTH > width);
        let counts_height = if is_crowded { NOTE_LINE } else { 0.0 };
        let mut layout = Self {
            cells: Vec::new(),
            left,
            bottom: heading.bottom(),
            size: (width, height),
            ranges: (x.into(), y.into()),
            title_font,
            is_narrow,
            counts_height,
        };
        for row in sections.iter().flat_map(|panels| panels.chunks(columns)) {
            layout.add_row(row, titles, &heading.figure.wording);
        }
        layout
    }

    fn add_row(&mut self, row: &[usize], titles: &[PanelTitle<'_>], wording: &Wording) {
        let texts: Vec<[Vec<String>; 2]> =
            row.iter().map(|&index| self.title_lines(&titles[index], titles, wording)).collect();
        let lines = texts.iter().map(|[bold, rest]| bold.len() + rest.len()).max().unwrap_or(0);
        let top = self.bottom + ROW_GAP + lines as f64 * NOTE_LINE + self.counts_height;
        for (column, (&index, [bold_lines, name_lines])) in row.iter().zip(texts).enumerate() {
            let left = self.left + column as f64 * (self.size.0 + COLUMN_GAP);
            let panel = Panel::new((left, top), self.size, self.ranges.0, self.ranges.1);
            self.cells.push(Cell { index, panel, is_first_column: column == 0, bold_lines, name_lines });
        }
        self.bottom = top + self.size.1 + X_LABELS;
    }

    /// Returns the bold lines of a title, and the others.
    fn title_lines(&self, title: &PanelTitle<'_>, titles: &[PanelTitle<'_>], wording: &Wording) -> [Vec<String>; 2] {
        let mut names = vec![wording.readable(&title.label)];
        names.extend(title.details.iter().flat_map(|details| details.split(", ")).map(|detail| wording.name(detail)));
        names.retain(|name| !name.is_empty());
        let repeat = title.label.strip_prefix(&title.factors.label).unwrap_or_default();
        let shared_name = wording.find(&[&title.factors.label, &title.fault]).map(|name| name + repeat);
        if let Some(name) = wording.find(&[&title.label]).or(shared_name) {
            // The details stay, and so does the line that the counts are in.
            let mut names = self.wrap_names(&names[1..]);
            names.extend((self.counts_height == 0.0).then(String::new));
            return [wrapped_anywhere(&name, self.title_font, self.title_width()), names];
        }
        if faults_differ(titles) {
            return [self.wrap_fault(&title.fault, self.title_font), self.wrap_names(&names)];
        }
        let mut rest = self.wrap_fault(&title.fault, NOTE);
        if names.len() > 1 && titles.iter().all(|other| other.label == title.label) {
            rest.insert(0, names.remove(0));
        }
        let bold = names.iter().flat_map(|name| wrapped_anywhere(name, SMALLEST_TITLE, self.title_width()));
        [bold.collect(), rest]
    }

    /// Breaks the names that would otherwise shrink too far.
    fn wrap_names(&self, names: &[String]) -> Vec<String> {
        let font = Font { bold: false, ..SMALLEST_TITLE };
        names.iter().flat_map(|name| wrapped_anywhere(name, font, self.title_width())).collect()
    }

    pub(super) fn panel_size(&self) -> (f64, f64) {
        self.size
    }

    /// Titles may reach into the gap between columns.
    fn title_width(&self) -> f64 {
        self.size.0 + COLUMN_GAP / 2.0
    }

    /// Long names often differ only at their end, so they shrink instead of being cut.
    fn shrunk(&self, font: Font, text: &str) -> Font {
        Font { size: font.size * (self.title_width() / text_width(text, font).max(1.0)).min(1.0), ..font }
    }

    fn wrap_fault(&self, fault: &str, font: Font) -> Vec<String> {
        let mut lines = wrapped(fault, font, self.title_width());
        if lines.len() > TITLE_LINES_MAX && !self.is_narrow {
            let rest = lines.split_off(TITLE_LINES_MAX - 1).join(" ");
            lines.push(elided(&rest, font, self.title_width()));
        }
        lines
    }

    /// Ticks of a logarithmic axis without the labels between decades where these would touch each other.
    pub(super) fn readable(&self, ticks: Vec<Tick>) -> Vec<Tick> {
        const LINE: f64 = 14.0;
        let (_, Domain { range: (from, to), transform }) = self.ranges;
        let closest = 2_f64.log10() * self.size.1 / (to - from);
        let has_decade = ticks.iter().any(|tick| tick.label.is_some() && tick.is_decade());
        if closest >= LINE || !has_decade || transform != Transform::Identity {
            return ticks;
        }
        let bare = |tick: Tick| if tick.is_decade() { tick } else { Tick { label: None, ..tick } };
        ticks.into_iter().map(bare).collect()
    }

    /// Draws the picture. `paint` draws one panel and returns its counts, in wordings from long to short.
    pub(super) fn draw(
        &self,
        heading: &Heading,
        (x_title, y_title): (&str, Option<&str>),
        caption: &str,
        paint: impl Fn(&Canvas<'_>, usize, &Panel, Labelled) -> Result<Vec<String>>,
    ) -> Result<Picture> {
        heading.draw(self.bottom + 28.0, caption, |canvas| {
            for cell in &self.cells {
                let counts = paint(canvas, cell.index, &cell.panel, Labelled { x: true, y: cell.is_first_column })?;
                self.draw_title(canvas, cell, &counts)?;
                if let Some(y_title) = y_title.filter(|_| cell.is_first_column) {
                    cell.panel.y_title(canvas, y_title)?;
                }
            }
            let middle = f64::midpoint(self.left, self.cells.last().map_or(heading.width, |cell| cell.panel.right()));
            canvas.x_label((middle, self.bottom + 12.0), x_title)
        })
    }

    fn draw_title(&self, canvas: &Canvas<'_>, cell: &Cell, counts: &[String]) -> Result<()> {
        let left = cell.panel.left();
        let counts_y = cell.panel.top() - 10.0;
        let label_y = counts_y - self.counts_height - (cell.name_lines.len() as f64 - 1.0) * NOTE_LINE;
        for (index, line) in cell.bold_lines.iter().enumerate() {
            let y = label_y - (cell.bold_lines.len() - index) as f64 * NOTE_LINE;
            canvas.text((left, y), Anchor::Left, self.shrunk(self.title_font, line), line)?;
        }
        let mut label_end = left;
        for (index, line) in cell.name_lines.iter().enumerate() {
            let font = self.shrunk(NOTE, line);
            label_end = canvas.text_until((left, label_y + index as f64 * NOTE_LINE), font, line)?;
        }
        let has_own_line = self.counts_height > 0.0;
        let room = cell.panel.right() - if has_own_line { left } else { label_end + 6.0 };
        match counts.iter().find(|text| text_width(text, NOTE) <= room) {
            Some(text) if has_own_line => canvas.text((left, counts_y), Anchor::Left, NOTE, text),
            Some(text) => canvas.text((cell.panel.right(), counts_y), Anchor::Right, NOTE, text),
            None => Ok(()),
        }
    }
}

/// Where panels begin, so that the axis title and the labels of these ticks fit.
pub(super) fn left_of(y_ticks: &[Tick]) -> f64 {
    let widest = y_ticks.iter().filter_map(|tick| tick.label.as_ref()).map(|label| text_width(label, TICK));
    MARGIN + widest.fold(0.0, f64::max) + 22.0
}
