//! Writes the figures and tables of a part, with their numbers, their links and the means to save them.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;

use analyze_tables::layout::TextTable;
use findings::design::ExperimentName;
use findings::text::summary;
use maud::{Html, html};

use super::anchors::Anchors;
use super::exports::Export;
use super::{Part, commands};
use crate::output::html;
use crate::plots::{Figure, Picture};

/// On a phone, a wider table of a summary continues in further blocks.
const PHONE_CHARS_MAX: usize = 52;

pub(super) struct CaptionedSvg {
    pub(super) svg: String,
    pub(super) caption: String,
    /// The command that draws it.
    pub(super) command: String,
}

impl CaptionedSvg {
    /// Keeps the picture's own caption, which has its notes and warnings.
    pub(super) fn new(picture: Picture, command: String) -> Self {
        Self { svg: picture.svg, caption: picture.caption, command }
    }
}

/// Counts the figures and tables of a page, in the order in which they are created.
#[derive(Debug, Default)]
pub(super) struct Counters {
    figures: Cell<usize>,
    tables: Cell<usize>,
}

pub(super) struct Writer<'a> {
    part: &'a Part,
    counters: &'a Counters,
    pub(super) anchors: Anchors,
    /// The experiment of each run in the opening figure, if that is the default plot, which is not shown again.
    pub(super) opening_timelines: OnceCell<Vec<ExperimentName>>,
    /// Starts the name of each saved file.
    pub(super) file_prefix: &'a str,
    /// The files that the tables so far link to.
    exports: RefCell<BTreeSet<Export>>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(part: &'a Part, counters: &'a Counters, prefix: String, file_prefix: &'a str) -> Self {
        Self {
            file_prefix,
            part,
            counters,
            anchors: Anchors::new(part, prefix),
            opening_timelines: OnceCell::new(),
            exports: RefCell::default(),
        }
    }

    /// Returns the figure for plots of the whole part, whose panels link to their experiments.
    pub(super) fn linked_figure(&self) -> Figure {
        let mut figure = self.part.figure();
        figure.wording.anchors.clone_from(&self.anchors.experiments);
        figure
    }

    /// Returns a numbered figure that shows a kind of plot for the whole part.
    pub(super) fn plot(&self, kind: &str, svg: String, caption: &str) -> Html {
        let command = commands::for_selection(&format!("plot --kind {kind}"), &self.part.selection);
        self.figure(&CaptionedSvg { svg, caption: caption.to_owned(), command })
    }

    /// Returns a numbered figure.
    pub(super) fn figure(&self, drawn: &CaptionedSvg) -> Html {
        let number = next(&self.counters.figures);
        html! {
            figure id={ "figure-" (number) } {
                div .scroll tabindex="0" role="group" aria-label={ "Figure " (number) ", scrolls sideways" } {
                    (Html::from_already_escaped(embed(&drawn.svg, &format!("f{number}-"))))
                }
                figcaption { (caption(drawn, number)) }
            }
        }
    }

    /// Returns a numbered figure that was drawn twice, for wide and for narrow screens.
    pub(super) fn responsive_figure(&self, versions: &[CaptionedSvg; 2]) -> Html {
        let number = next(&self.counters.figures);
        html! {
            figure id={ "figure-" (number) } {
                @for (drawn, class) in versions.iter().zip(["wide", "narrow"]) {
                    div class=(class) { (Html::from_already_escaped(embed(&drawn.svg, &format!("f{number}-{class}-")))) }
                }
                figcaption {
                    @for (drawn, class) in versions.iter().zip(["wide", "narrow"]) {
                        div class=(class) { (caption(drawn, number)) }
                    }
                }
            }
        }
    }

    /// Returns a numbered table, whose headings link to the experiments and runs that they name.
    pub(super) fn table(&self, table: &TextTable, caption: &str, export: Export) -> Html {
        self.write_table(table, caption, export, &|heading, _| self.anchors.find(heading))
    }

    /// Returns the table of a section of the summary, whose rows link to their experiments.
    pub(super) fn table_of_summary(&self, section: &summary::Section) -> Html {
        let export = if section.rows.is_empty() { Export::Overview } else { Export::Variants };
        let caption = format!("{}.", self.part.names.apply(&section.title));
        let find_anchor = |heading: &str, row: Option<usize>| match row.and_then(|row| section.experiments.get(row)) {
            Some(name) => self.anchors.find(name.as_ref()?),
            None => self.anchors.find(heading),
        };
        let whole = self.write_table(&section.table, &caption, export, &find_anchor);
        let mut table = section.table.clone();
        self.part.names.apply_to_table(&mut table);
        let blocks = table.to_blocks(PHONE_CHARS_MAX, table.columns.len());
        if blocks.len() == 1 || section.table.rows.iter().any(|row| row.group.is_some()) {
            return whole;
        }
        let number = self.counters.tables.get();
        html! {
            div .wide { (whole) }
            div .narrow { @for (index, block) in blocks.iter().enumerate() {
                @let caption = html! { b { "Table " (number) @if index > 0 { ", continued." } @else { ". " } } @if index == 0 { (caption) } };
                (html::table(block, &format!("table-{number}-{index}"), caption, &|_, _| None))
            } }
        }
    }

    fn write_table(
        &self,
        table: &TextTable,
        caption: &str,
        export: Export,
        find_anchor: &dyn Fn(&str, Option<usize>) -> Option<String>,
    ) -> Html {
        let number = next(&self.counters.tables);
        self.exports.borrow_mut().insert(export);
        let caption = html! {
            b { "Table " (number) ". " } (caption) " "
            // The script reveals it.
            button .save type="button" hidden="hidden" { "Save as CSV" } " "
            a .data href={ "#" (self.anchor_of(export)) } { "Unrounded data" }
        };
        let mut table = table.clone();
        self.part.names.apply_to_table(&mut table);
        html! { div .table { (html::table(&table, &format!("table-{number}"), caption, find_anchor)) } }
    }

    pub(super) fn exports(&self) -> BTreeSet<Export> {
        self.exports.borrow().clone()
    }

    pub(super) fn anchor_of(&self, export: Export) -> String {
        format!("{}{}", self.anchors.prefix, export.names().0)
    }
}

fn caption(drawn: &CaptionedSvg, number: usize) -> Html {
    html! {
        b { "Figure " (number) ". " } (drawn.caption) " "
        // The script reveals it.
        button .save type="button" hidden="hidden" { "Save as SVG" }
        " " code .command title="DIR is the folder or bundle with the recordings" { (drawn.command) }
    }
}

fn next(counter: &Cell<usize>) -> usize {
    counter.set(counter.get() + 1);
    counter.get()
}

/// Gives the ids of a picture a prefix, because every picture has the same, and drops what it says needlessly.
fn embed(svg: &str, prefix: &str) -> String {
    const FONT: &str = " font-family=\"sans-serif\"";
    const DEFAULTS: [&str; 4] = [FONT, " opacity=\"1\"", " text-anchor=\"start\"", " stroke=\"none\""];
    let mut short = String::with_capacity(svg.len());
    for piece in svg.split_inclusive('>') {
        // Text has neither bracket, because it is escaped.
        let (text, tag) = piece.split_at(piece.find('<').unwrap_or(piece.len()));
        short += text;
        short += &DEFAULTS.iter().fold(tag.to_owned(), |tag, attribute| tag.replace(attribute, ""));
    }
    short
        .replacen("\"title desc\"", &format!("\"{prefix}title {prefix}desc\"{FONT}"), 1)
        .replacen("<title id=\"", &format!("<title id=\"{prefix}"), 1)
        .replacen("<desc id=\"", &format!("<desc id=\"{prefix}"), 1)
}
