//! Arranges small multiples: panels of one size and scale, grouped by families of labels.

use super::axis::Tick;
use super::canvas::{Anchor, Canvas, Font, INK, text_width};
use super::panels::{Heading, Labelled, MARGIN, NOTE, Panel, SUBTITLE, TICK, WIDTH, height_with};
use super::{distinct, group_by_key};
use crate::Result;
use crate::load::Factors;

const COLUMN_GAP: f64 = 20.0;
const ROW_GAP: f64 = 34.0;
/// Room below a section for the labels of its x axis.
const X_LABELS: f64 = 24.0;
const HEADING: f64 = 30.0;
const SECTION_GAP: f64 = 14.0;
const HEADING_FONT: Font = Font::new(13.0, INK).bold();
/// Panels beside each other at most: with more they are too narrow for the labels of their ticks.
const COLUMNS_MAX: usize = 6;

/// Height of panels.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// For what runs along time.
    Flat,
    /// For two axes that weigh the same.
    Square,
}

/// Sorts items into sections, each with its heading: a family of several labels makes one, all the others share the
/// last. With only one there is no heading.
fn sections(items: &[&Factors]) -> Vec<(Option<String>, Vec<usize>)> {
    let is_family = |at: &usize| {
        let of_family = items.iter().filter(|item| item.family == items[*at].family);
        distinct(of_family.map(|item| &item.label)).len() > 1
    };
    let (of_families, others): (Vec<usize>, Vec<usize>) = (0..items.len()).partition(is_family);
    let mut found = group_by_key(of_families.into_iter().map(|at| (Some(items[at].family.clone()), at)));
    if !others.is_empty() {
        found.push((Some("other labels".to_owned()), others));
    }
    if let [(heading, _)] = &mut found[..] {
        *heading = None;
    }
    found
}

/// Where every panel lies.
pub(super) struct Sections {
    places: Vec<((f64, f64), Labelled)>,
    titles: Vec<String>,
    headings: Vec<(f64, String)>,
    left_top: (f64, f64),
    size: (f64, f64),
    /// The ranges that every panel shows.
    ranges: ((f64, f64), (f64, f64)),
    /// Where what follows may begin.
    pub(super) bottom: f64,
    /// Least room below that, for notes.
    pub(super) room_below: f64,
}

impl Sections {
    /// Places a panel for each item, from `left_top` on.
    pub(super) fn new(
        items: &[&Factors],
        left_top: (f64, f64),
        shape: Shape,
        ranges: ((f64, f64), (f64, f64)),
    ) -> Self {
        let sections = sections(items);
        let most = sections.iter().map(|(_, items)| items.len()).max().unwrap_or(1);
        let columns = match (most, sections.len()) {
            (0..=4, 1) => most.clamp(1, 2),
            (5..=9, 1) => 3,
            (10..=24, 1) => 4,
            (_, 1) => 5,
            _ => most.clamp(3, COLUMNS_MAX),
        };
        let width = (WIDTH - left_top.0 - MARGIN - COLUMN_GAP * (columns - 1) as f64) / columns as f64;
        let height = match shape {
            Shape::Flat => (width * 0.6).clamp(84.0, 190.0),
            Shape::Square => (width * 0.95).min(330.0),
        };
        let mut layout = Self {
            places: vec![((0.0, 0.0), Labelled { x: false, y: false }); items.len()],
            titles: vec![String::new(); items.len()],
            headings: Vec::new(),
            left_top,
            size: (width, height),
            ranges,
            bottom: left_top.1,
            room_below: 0.0,
        };
        for (heading, section) in &sections {
            layout.add(heading.as_ref(), section, items, columns);
        }
        layout
    }

    fn add(&mut self, heading: Option<&String>, section: &[usize], items: &[&Factors], columns: usize) {
        if let Some(heading) = heading {
            let gap = if self.headings.is_empty() { 0.0 } else { SECTION_GAP };
            self.headings.push((self.bottom + gap, heading.clone()));
            self.bottom += HEADING + gap;
        }
        for (at, &item) in section.iter().enumerate() {
            let (column, row) = (at % columns, at / columns);
            let x = self.left_top.0 + column as f64 * (self.size.0 + COLUMN_GAP);
            let y = self.bottom + row as f64 * (self.size.1 + ROW_GAP);
            self.places[item] = ((x, y), Labelled { x: at + columns >= section.len(), y: column == 0 });
            // Under its family's name a panel needs only the value.
            let value = items[item].fault.as_ref().filter(|_| heading == Some(&items[item].family));
            self.titles[item] = value.unwrap_or(&items[item].label).clone();
        }
        let rows = section.len().div_ceil(columns) as f64;
        self.bottom += rows * (self.size.1 + ROW_GAP) - ROW_GAP + X_LABELS;
    }

    /// Adds numbers to the names of items with the same label.
    pub(super) fn with_numbers(mut self, items: &[&Factors]) -> Self {
        for (at, item) in items.iter().enumerate() {
            let is_same = |other: &&&Factors| other.label == item.label;
            if items.iter().filter(is_same).count() > 1 {
                self.titles[at] += &format!(" #{}", items[..=at].iter().filter(is_same).count());
            }
        }
        self
    }

    /// Ticks of a logarithmic axis without the labels between decades where these would touch each other.
    pub(super) fn readable(&self, ticks: Vec<Tick>) -> Vec<Tick> {
        const LINE: f64 = 14.0;
        let (_, (from, to)) = self.ranges;
        let closest = 2_f64.log10() * self.size.1 / (to - from);
        let has_decade = ticks.iter().any(|tick| tick.label.is_some() && tick.is_decade());
        if closest >= LINE || !has_decade {
            return ticks;
        }
        let bare = |tick: Tick| if tick.is_decade() { tick } else { Tick { label: None, ..tick } };
        ticks.into_iter().map(bare).collect()
    }

    /// Draws the picture: `key` below the heading, where `left_top` leaves room for it, and `panel` for each item,
    /// which returns what stands beside the item's name, from long to short.
    pub(super) fn draw(
        &self,
        heading: &Heading,
        (x_title, y_title): (&str, &str),
        notes: &str,
        key: impl FnOnce(&Canvas<'_>, (f64, f64)) -> Result<()>,
        panel: impl Fn(&Canvas<'_>, usize, &Panel, Labelled) -> Result<Vec<String>>,
    ) -> Result<String> {
        let height = height_with(self.bottom, notes).max(self.bottom + self.room_below);
        heading.draw(height, notes, |canvas| {
            key(canvas, (MARGIN, heading.bottom() + 14.0))?;
            canvas.text((MARGIN, self.left_top.1 - 38.0), Anchor::Left, TICK, y_title)?;
            for (y, heading) in &self.headings {
                canvas.text((MARGIN, *y), Anchor::Left, HEADING_FONT, heading)?;
            }
            for (item, &(left_top, labelled)) in self.places.iter().enumerate() {
                let place = Panel::new(left_top, self.size, self.ranges.0, self.ranges.1);
                let beside = panel(canvas, item, &place, labelled)?;
                self.title(canvas, item, &place, &beside)?;
            }
            canvas.text((WIDTH / 2.0, self.bottom + 12.0), Anchor::Middle, SUBTITLE, x_title)
        })
    }

    /// The name of an item above its panel, and the first wording that fits beside it.
    fn title(&self, canvas: &Canvas<'_>, item: usize, panel: &Panel, beside: &[String]) -> Result<()> {
        let title = &self.titles[item];
        let width = panel.right() - panel.left();
        let font = |size| Font::new(size, INK).bold();
        let sizes = [12.0, 11.0, 10.0, 9.0, 8.0];
        let size = sizes.into_iter().find(|&size| text_width(title, font(size)) <= width).unwrap_or(8.0);
        canvas.text((panel.left(), panel.top() - 9.0), Anchor::Left, font(size), title)?;
        let room = width - text_width(title, font(size)) - 8.0;
        match beside.iter().find(|words| text_width(words, NOTE) <= room) {
            Some(words) => canvas.text((panel.right(), panel.top() - 9.0), Anchor::Right, NOTE, words),
            None => Ok(()),
        }
    }
}

/// Where panels begin, so that the labels of these ticks fit beside them.
pub(super) fn left_of(y_ticks: &[Tick]) -> f64 {
    let widest = y_ticks.iter().filter_map(|tick| tick.label.as_ref()).map(|label| text_width(label, TICK));
    MARGIN + widest.fold(0.0, f64::max) + 10.0
}
