//! The sections of a part.

mod app;
pub(super) mod appendix;
mod data;
mod experiments;
mod results;
mod runs;
mod setup;
mod summary;

use analyze_read::Result;
use maud::{Html, html};

use super::writer::Writer;
use super::{Part, Section};

/// Renders a topic; `None` if it has nothing to say about these runs.
type Render = fn(&Part, &Writer<'_>) -> Result<Option<Html>>;

/// A piece of a section.
enum Topic {
    /// Directly below the section's heading.
    Lead(Render),
    /// With an anchor and a subheading.
    Open(&'static str, &'static str, Render),
    /// With an anchor and a title that unfolds it.
    Folded(&'static str, &'static str, Render),
}

/// The sections of a part in reading order, with their anchors and titles.
const SECTIONS: &[(&str, &str, &[Topic])] = &[
    ("short", "Summary", &[Topic::Lead(summary::section)]),
    (
        "verdicts",
        "Experiments",
        &[
            Topic::Lead(experiments::section),
            Topic::Open("app", "Application", app::section),
            Topic::Open("checks", "Consistency checks", results::checks),
        ],
    ),
    (
        "performance",
        "Latency and throughput",
        &[
            Topic::Open("effects", "Relative change", results::effects),
            Topic::Open("severity", "Effect by fault strength", results::severity),
            Topic::Folded("latency", "All timelines side by side", results::timelines),
            Topic::Folded("overview", "Every phase of each experiment", results::overview),
            Topic::Folded("levels", "Response time before, during and after the fault", results::levels),
        ],
    ),
    (
        "recovery",
        "Detection and recovery",
        &[
            Topic::Lead(results::recovery),
            Topic::Folded("detection", "Time to detect the fault", results::detection),
            Topic::Folded("causes", "Member metrics during the fault", results::causes),
        ],
    ),
    ("experiment", "Setup", &[Topic::Lead(setup::section)]),
    ("runs", "Runs", &[Topic::Lead(runs::section)]),
    // It comes last, because it has the files that the tables above link to.
    ("data", "Data", &[Topic::Lead(data::section)]),
];

/// Renders the sections that have content.
pub(super) fn render(part: &Part, writer: &Writer<'_>) -> Result<Vec<Section>> {
    let mut sections = Vec::new();
    for &(anchor, title, topics) in SECTIONS {
        let mut rendered = Vec::new();
        for topic in topics {
            rendered.extend(topic.render(part, writer)?);
            if !part.detail.has_all_runs {
                analyze_read::release_memory();
            }
        }
        if !rendered.is_empty() {
            sections.push(Section { anchor, title, content: html! { @for topic in rendered { (topic) } } });
        }
    }
    Ok(sections)
}

impl Topic {
    fn render(&self, part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
        let prefix = &writer.anchors.prefix;
        Ok(match *self {
            Self::Lead(render) => render(part, writer)?,
            Self::Open(anchor, title, render) => render(part, writer)?.map(|content| {
                html! {
                    div id={ (prefix) (anchor) } {
                        @if prefix.is_empty() { h3 { (title) } } @else { h4 { (title) } }
                        (content)
                    }
                }
            }),
            Self::Folded(anchor, title, render) => {
                render(part, writer)?.map(|content| folded(&format!("{prefix}{anchor}"), title, &content))
            }
        })
    }
}

/// The anchor is on the content, so that browsers unfold it when they follow a link.
fn folded(anchor: &str, title: &str, content: &Html) -> Html {
    html! { details .topic { summary { (title) } div id=(anchor) { (content) } } }
}
