//! Writes the page around the sections: head, title and table of contents.

use analyze_read::Result;
use analyze_read::numbers::counted;
use maud::{Markup, PreEscaped, html};

use super::figures::Numbers;
use super::sections::{self, appendix};
use super::{Report, Section};

pub(super) const STYLE: &str = include_str!("style.css");

/// Elements without content are closed, so that the page is well-formed XML too, and any parser can read it.
pub(super) const HEAD: &str = "<meta charset=\"utf-8\"/>\
<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\
<meta name=\"color-scheme\" content=\"light only\"/>";

/// A part with its sections, and the prefix of their anchors.
struct Written {
    title: String,
    prefix: String,
    sections: Vec<Section>,
}

/// Writes the page.
pub fn html(report: &Report) -> Result<String> {
    let numbers = Numbers::default();
    let several = report.parts.len() > 1;
    let mut parts = Vec::new();
    for (at, part) in report.parts.iter().enumerate() {
        let prefix = if several { format!("part{}-", at + 1) } else { String::new() };
        let title = part.sweep.as_ref().map_or("Individual runs".to_owned(), |sweep| format!("Sweep {sweep}"));
        let sections = sections::render(part, &numbers, &prefix)?;
        parts.push(Written { title, prefix, sections });
    }

    let last: Vec<Section> = appendix::left_out(report).into_iter().chain([appendix::method(report)]).collect();
    let title = report.title.clone().unwrap_or_else(|| format!("Laggard: {}", report.subject));
    let warnings = report.warnings.len() + report.unreadable.len();
    let page = html! {
        (PreEscaped("<!DOCTYPE html>"))
        html lang="en" {
            head {
                (PreEscaped(HEAD))
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                a .skip href="#content" { "Skip to the content" }
                header {
                    h1 { (report.title.as_deref().unwrap_or("Laggard report")) }
                    p .subject {
                        (report.subject)
                        @if warnings > 0 { "; " a href="#left-out" { (counted(warnings, "warning")) } }
                    }
                }
                main id="content" {
                    @for (number, part) in parts.iter().enumerate() {
                        @if several { h2 .part id=(part.prefix.trim_end_matches('-')) { (part.title) } }
                        @for (at, section) in part.sections.iter().enumerate() {
                            (written(section, &part.prefix, several))
                            // The answer comes before the table of contents.
                            @if number == 0 && at == 0 { nav aria-label="Contents" { (contents(&parts, &last, several)) } }
                        }
                    }
                    @for section in &last { (written(section, "", false)) }
                }
            }
        }
    };
    Ok(without_controls(&page.into_string()))
}

fn written(section: &Section, prefix: &str, is_deep: bool) -> Markup {
    let anchor = format!("{prefix}{}", section.anchor);
    html! {
        section aria-labelledby={ (anchor) } {
            @if is_deep { h3 id=(anchor) { (section.title) } } @else { h2 id=(anchor) { (section.title) } }
            (section.content)
        }
    }
}

fn contents(parts: &[Written], last: &[Section], several: bool) -> Markup {
    let links = |sections: &[Section], prefix: &str| {
        html! { @for section in sections { li { a href={ "#" (prefix) (section.anchor) } { (section.title) } } } }
    };
    html! {
        p .contents { "Contents" }
        ol {
            @for part in parts {
                @if several {
                    li {
                        a href={ "#" (part.prefix.trim_end_matches('-')) } { (part.title) }
                        ol { (links(&part.sections, &part.prefix)) }
                    }
                } @else { (links(&part.sections, &part.prefix)) }
            }
            (links(last, ""))
        }
    }
}

/// Removes characters that HTML or XML does not allow, and those that change the direction of writing: recorded text
/// could make a line look different from its content.
pub(super) fn without_controls(page: &str) -> String {
    let is_bad = |c: char| {
        c.is_control() && c != '\n' && c != '\t'
            || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}'..='\u{ffff}')
    };
    page.replace(is_bad, "\u{fffd}")
}
