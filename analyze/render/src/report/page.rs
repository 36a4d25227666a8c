//! Writes the page around the sections: head, title and table of contents.

use analyze_measure::model::RunAnalysis;
use analyze_read::Result;
use analyze_read::numbers::counted;
use base64::prelude::{BASE64_STANDARD, Engine};
use findings::text::{enumerate, fault};
use maud::{DOCTYPE, Html, html};
use run_folder::manifest::Role;
use sha2::{Digest, Sha256};

use super::sections::{self, appendix};
use super::writer::{Counters, Writer};
use super::{Part, Report, Section};

pub(super) const STYLE: &str = include_str!("style.css");
/// XML parsers read it as character data, and browsers ignore the comments that say so.
const SCRIPT: &str = concat!("//<![CDATA[\n", include_str!("script.js"), "//]]>");

/// Elements without content are closed, so that the page is well-formed XML too, and any parser can read it.
pub(super) const HEAD: &str = "<meta charset=\"utf-8\"/>\
<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\
<meta name=\"color-scheme\" content=\"light only\"/>";

/// A part with its sections, and the prefix of their anchors.
struct Written {
    title: String,
    /// What its runs did, in a few words.
    question: String,
    prefix: String,
    sections: Vec<Section>,
}

impl Written {
    fn anchor(&self) -> &str {
        self.prefix.trim_end_matches('-')
    }
}

/// Writes the page.
pub fn html(report: &Report) -> Result<String> {
    let counters = Counters::default();
    let several = report.parts.len() > 1;
    let file_prefix = name_files(report);
    let mut parts = Vec::new();
    for (at, part) in report.parts.iter().enumerate() {
        let prefix = if several { format!("part{}-", at + 1) } else { String::new() };
        let title = part
            .sweep
            .as_ref()
            .map_or("Individual runs".to_owned(), |sweep| format!("Sweep {}", part.names.apply(sweep)));
        let sections = sections::render(part, &Writer::new(part, &counters, prefix.clone(), &file_prefix))?;
        parts.push(Written { title, question: describe_question(part), prefix, sections });
    }

    let last: Vec<Section> = appendix::left_out(report).into_iter().chain([appendix::method(report)]).collect();
    let title = report.title.clone().unwrap_or_else(|| format!("Laggard: {}", report.subject));
    let warnings = report.warnings.len() + report.unreadable.len();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                (Html::from_already_escaped_const(HEAD))
                (policy())
                title { (title) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body data-files=(file_prefix) {
                a .skip href="#content" { "Skip to the content" }
                header {
                    h1 { (report.title.as_deref().unwrap_or("Laggard report")) }
                    p .subject {
                        (report.subject)
                        @if warnings > 0 { "; " a href="#left-out" { (counted(warnings, "warning")) } }
                    }
                }
                @if let Some(note) = &report.note { p .note { (note.replace("\r\n", "\n")) } }
                @for decision in &report.decisions { p .note { "Note: " (decision) } }
                main id="content" {
                    @if several {
                        nav .parts aria-label="Contents" { ol {
                            @for part in &parts { li { a href={ "#" (part.anchor()) } { (part.title) } ": " (part.question) } }
                            (links(&last, ""))
                        } }
                    } @else {
                        nav .sticky aria-label="Contents" { ol .scroll { (links(&parts[0].sections, "")) (links(&last, "")) } }
                    }
                    @for part in &parts { div {
                        @if several {
                            h2 .part id=(part.anchor()) { (part.title) }
                            nav .sticky aria-label=(part.title) { ol .scroll {
                                (links(&part.sections, &part.prefix))
                                li { a href="#content" { "All sweeps" } }
                            } }
                        }
                        @for section in &part.sections { (written(section, &part.prefix, several)) }
                    } }
                    @for section in &last { (written(section, "", false)) }
                }
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    Ok(without_controls(&page.into_string()))
}

/// Returns the start of the names of saved files. It differs between reports of different runs.
fn name_files(report: &Report) -> String {
    let names: Vec<&str> = report.parts.iter().flat_map(Part::runs).map(RunAnalysis::name).collect();
    let hash = Sha256::digest(names.join("\n"));
    format!("laggard-{:02x}{:02x}{:02x}-", hash[0], hash[1], hash[2])
}

/// Names the faults of a part's experiments, without their strengths.
fn describe_question(part: &Part) -> String {
    const NAMED_MAX: usize = 2;
    let experiments = part.runs().filter(|run| run.factors.role == Role::Experiment);
    let mut faults = Vec::new();
    for run in experiments {
        let fault = match &run.factors.fault {
            Some(_) => fault::describe_without_strength(&run.listed.manifest),
            None => "no fault".to_owned(),
        };
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    if faults.is_empty() { "baselines and controls".to_owned() } else { enumerate(&faults, NAMED_MAX) }
}

fn written(section: &Section, prefix: &str, is_deep: bool) -> Html {
    let anchor = format!("{prefix}{}", section.anchor);
    html! {
        section aria-labelledby={ (anchor) } {
            @if is_deep { h3 id=(anchor) { (section.title) } } @else { h2 id=(anchor) { (section.title) } }
            (section.content)
        }
    }
}

fn links(sections: &[Section], prefix: &str) -> Html {
    html! { @for section in sections { li { a href={ "#" (prefix) (section.anchor) } { (section.title) } } } }
}

/// Lets the page run its own script and no other, and load nothing.
fn policy() -> Html {
    let hash = BASE64_STANDARD.encode(Sha256::digest(SCRIPT));
    Html::from_already_escaped(format!(
        "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'; \
         script-src 'sha256-{hash}'; base-uri 'none'; form-action 'none'\"/>"
    ))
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
