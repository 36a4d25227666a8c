//! Numbers figures and tables of the page, and makes the ids in embedded pictures unique.

use std::cell::Cell;

use maud::{Markup, PreEscaped, html};

use crate::output::html;
use crate::output::text::TextTable;

pub(super) struct CaptionedSvg {
    pub(super) svg: String,
    pub(super) caption: String,
}

/// Counters of figures and tables, in the order in which they are created.
#[derive(Debug, Default)]
pub(super) struct Numbers {
    figures: Cell<usize>,
    tables: Cell<usize>,
}

impl Numbers {
    /// Returns a numbered figure with `caption` below.
    pub(super) fn figure(&self, svg: &str, caption: &str) -> Markup {
        let number = next(&self.figures);
        html! {
            figure id={ "figure-" (number) } {
                div .scroll tabindex="0" role="group" aria-label={ "Figure " (number) ", scrolls sideways" } {
                    (PreEscaped(with_ids(svg, &format!("f{number}-"))))
                }
                figcaption { b { "Figure " (number) ". " } (caption) }
            }
        }
    }

    /// Returns a numbered figure that was drawn twice, for wide and for narrow screens.
    pub(super) fn responsive_figure(&self, versions: &[CaptionedSvg; 2]) -> Markup {
        let number = next(&self.figures);
        html! {
            figure id={ "figure-" (number) } {
                @for (CaptionedSvg { svg, .. }, class) in versions.iter().zip(["wide", "narrow"]) {
                    div class=(class) { (PreEscaped(with_ids(svg, &format!("f{number}-{class}-")))) }
                }
                figcaption {
                    @for (CaptionedSvg { caption, .. }, class) in versions.iter().zip(["wide", "narrow"]) {
                        div class=(class) { b { "Figure " (number) ". " } (caption) }
                    }
                }
            }
        }
    }

    /// Returns a numbered table with `caption` above.
    pub(super) fn table(&self, table: &TextTable, caption: &str) -> Markup {
        let number = next(&self.tables);
        let id = format!("table-{number}");
        html! { div .table { (html::table(table, &id, html! { b { "Table " (number) ". " } (caption) })) } }
    }
}

fn next(counter: &Cell<usize>) -> usize {
    counter.set(counter.get() + 1);
    counter.get()
}

/// Gives the ids of a picture a prefix, because every picture has the same.
fn with_ids(svg: &str, prefix: &str) -> String {
    svg.replacen("\"title desc\"", &format!("\"{prefix}title {prefix}desc\""), 1)
        .replacen("<title id=\"", &format!("<title id=\"{prefix}"), 1)
        .replacen("<desc id=\"", &format!("<desc id=\"{prefix}"), 1)
}
