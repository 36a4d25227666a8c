//! Writes a diagnosis as one HTML page.

use diagnosis::{Diagnosis, Finding};
use maud::{DOCTYPE, Html, html};

use super::page::{HEAD, STYLE, without_controls};

/// Writes the page; `svg` is its timeline.
pub fn html(diagnosis: &Diagnosis, svg: &str) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                (Html::from_already_escaped_const(HEAD))
                title { "Laggard diagnosis" }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                header { h1 { "Laggard diagnosis" } }
                main {
                    @if !diagnosis.members.is_empty() {
                        section {
                            h2 { "Members" }
                            ul { @for member in &diagnosis.members { li { (member) } } }
                        }
                    }
                    @if diagnosis.timeline.is_some() {
                        figure { div .scroll tabindex="0" { (Html::from_already_escaped(svg.to_owned())) } }
                    }
                    @for finding in &diagnosis.findings { (section(finding)) }
                    section {
                        h2 { "Input" }
                        ul { @for note in &diagnosis.notes { li { (note) } } }
                    }
                }
            }
        }
    };
    without_controls(&page.into_string())
}

fn section(finding: &Finding) -> Html {
    html! {
        section {
            h2 { (finding.summary) }
            dl .facts {
                (fact("When", Some(&finding.time).filter(|time| !time.is_empty()).map(|time| html! { (time) })))
                (fact("Evidence", finding.evidence.iter().map(|one| html! { (one.text) " " code { (one.place()) } })))
                (fact("Less likely", finding.against.iter().map(|text| html! { (text) })))
                (fact("Not known", finding.open.iter().map(|text| html! { (text) })))
                (fact("Next", finding.next_step.lines().map(|line| html! {
                    @if line.starts_with(' ') { code { (line.trim()) } } @else { (line) }
                })))
                (fact("Reproduce", finding.reproduce.iter().map(|command| html! { code { (command) } })))
            }
        }
    }
}

fn fact(label: &str, values: impl IntoIterator<Item = Html>) -> Html {
    let values: Vec<_> = values.into_iter().collect();
    html! {
        @if !values.is_empty() {
            div { dt { (label) } @for value in values { dd { (value) } } }
        }
    }
}
