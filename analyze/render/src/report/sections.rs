//! The sections of a part.

mod app;
pub(super) mod appendix;
mod experiment;
mod results;
mod runs;
mod summary;

use analyze_read::Result;
use maud::{Markup, html};

use super::figures::Numbers;
use super::{Part, Section};

/// Renders a topic; `None` if it has nothing to say about these runs.
type Render = fn(&Part, &Numbers) -> Result<Option<Markup>>;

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
        "Findings",
        &[
            Topic::Lead(results::verdicts),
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
            Topic::Open("requests", "Every request", results::requests),
            Topic::Open("latency", "Latency over time", results::latency),
            Topic::Folded("overview", "Every phase of each experiment", results::overview),
            Topic::Folded("throughput", "Throughput over time", results::throughput),
            Topic::Folded("levels", "Response time before, during and after the fault", results::levels),
            Topic::Folded("distribution", "Response time distribution", results::distribution),
        ],
    ),
    (
        "recovery",
        "Detection and recovery",
        &[
            Topic::Lead(results::recovery),
            Topic::Folded("detection", "Time to detect the fault", results::detection),
            Topic::Folded("causes", "Member metrics during the fault", results::causes),
            Topic::Folded("members", "Member timelines", results::members),
        ],
    ),
    (
        "experiment",
        "Setup and runs",
        &[
            Topic::Lead(experiment::section),
            Topic::Folded("runs", "All runs, with evidence and warnings", runs::section),
        ],
    ),
];

/// Renders the sections that have content. `prefix` starts each anchor, and is empty if the page has only one part.
pub(super) fn render(part: &Part, numbers: &Numbers, prefix: &str) -> Result<Vec<Section>> {
    let mut sections = Vec::new();
    for &(anchor, title, topics) in SECTIONS {
        let mut rendered = Vec::new();
        for topic in topics {
            rendered.extend(topic.render(part, numbers, prefix)?);
        }
        if !rendered.is_empty() {
            sections.push(Section { anchor, title, content: html! { @for topic in rendered { (topic) } } });
        }
    }
    Ok(sections)
}

impl Topic {
    fn render(&self, part: &Part, numbers: &Numbers, prefix: &str) -> Result<Option<Markup>> {
        Ok(match *self {
            Self::Lead(render) => render(part, numbers)?,
            Self::Open(anchor, title, render) => render(part, numbers)?.map(|content| {
                html! {
                    div id={ (prefix) (anchor) } {
                        @if prefix.is_empty() { h3 { (title) } } @else { h4 { (title) } }
                        (content)
                    }
                }
            }),
            Self::Folded(anchor, title, render) => {
                render(part, numbers)?.map(|content| folded(&format!("{prefix}{anchor}"), title, &content))
            }
        })
    }
}

/// The anchor is on the content, so that browsers unfold it when they follow a link.
fn folded(anchor: &str, title: &str, content: &Markup) -> Markup {
    html! { details .topic { summary { (title) } div id=(anchor) { (content) } } }
}
