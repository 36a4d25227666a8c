//! Describes how each number was computed, from the doc comments of the code that computes it, so that the two cannot
//! differ.

use maud::{Html, html};
use run_folder::phases::GUARD_NS;

const PHASES: &str = include_str!("../../../common/run-folder/src/phases.rs");
const QUANTILES: &str = include_str!("../../../common/stats/src/lib.rs");
const INTERVALS: &str = include_str!("../../../common/stats/src/intervals.rs");

/// Titles in the order in which numbers are made, each with a source file and the declarations whose documentation is
/// shown; without any it is the file's own.
const METHODS: &[(&str, &str, &[&str])] = &[
    (
        "Findings: changed, unchanged, or cannot tell",
        include_str!("../../../common/findings/src/compare/rules.rs"),
        &[],
    ),
    ("The interval next to an answer", include_str!("../../../common/findings/src/compare/interval.rs"), &[]),
    ("Phases", PHASES, &[]),
    ("When a fault starts and ends", PHASES, &["pub fn derive("]),
    ("Percentiles", QUANTILES, &[]),
    (
        "Percentiles when some operations got no response",
        include_str!("../../../common/findings/src/observe/estimate.rs"),
        &[],
    ),
    (
        "Fault effects, confidence intervals and normal variation",
        include_str!("../../../common/findings/src/recording/effects.rs"),
        &[],
    ),
    ("Confidence intervals between runs: Student's t", INTERVALS, &["pub fn student("]),
    ("Confidence intervals for comparisons with baselines: Welch's t", INTERVALS, &["pub fn from_spreads("]),
    (
        "Confidence intervals within one run: the block bootstrap",
        include_str!("../../../common/stats/src/bootstrap.rs"),
        &[],
    ),
    (
        "Confidence intervals within one run: throughput and latency",
        include_str!("../../../common/stats/src/bootstrap/phase.rs"),
        &[],
    ),
    ("Confidence intervals within one run: differences and ratios", INTERVALS, &["pub fn less("]),
    ("Severity", include_str!("../../../tables/src/effects/severity.rs"), &[]),
    (
        "Performance loss thresholds (the danger zone)",
        include_str!("../../../tables/src/effects/severity/crossings.rs"),
        &[],
    ),
    ("Recovery and availability", include_str!("../../../measure/src/per_run/recovery.rs"), &[]),
    ("Detection", include_str!("../../../measure/src/per_run/detection.rs"), &[]),
    ("Member metrics", include_str!("../../../measure/src/per_run/causes.rs"), &[]),
    ("When a member metric is raised", include_str!("../../../common/findings/src/compare/sampled.rs"), &[]),
    ("Consistency checks", include_str!("../../../measure/src/check.rs"), &[]),
    ("Leader changes", include_str!("../../../common/run-folder/src/leaders.rs"), &["pub fn changes("]),
    ("Which runs are compared", include_str!("../../../common/findings/src/compare/design.rs"), &[]),
];

/// Every method with its documentation.
pub(super) fn all() -> Html {
    html! { dl .methods {
        @for (title, source, items) in METHODS {
            dt { (title) }
            dd { (rendered(&with_constants(&documentation(source, items)))) }
        }
    } }
}

/// Replaces links to constants with their values, which readers of the report cannot look up.
fn with_constants(docs: &str) -> String {
    docs.replace("[`GUARD_NS`]", &format!("{} ms", GUARD_NS / 1_000_000))
}

fn documentation(source: &str, items: &[&str]) -> String {
    match items {
        [] => of_module(source),
        items => items.iter().map(|item| of_item(source, item)).collect::<Vec<_>>().join("\n\n"),
    }
}

/// Returns the module's documentation: the `//!` lines at its beginning.
fn of_module(source: &str) -> String {
    let lines = source.lines().take_while(|line| line.starts_with("//!"));
    lines.map(|line| line[3..].strip_prefix(' ').unwrap_or(&line[3..])).collect::<Vec<_>>().join("\n")
}

/// Returns the documentation of an item, found by the line that declares it, as in `pub fn quantile(`; empty if there
/// is none.
fn of_item(source: &str, declared: &str) -> String {
    let lines: Vec<&str> = source.lines().map(str::trim_start).collect();
    let Some(at) = lines.iter().position(|line| line.starts_with(declared)) else { return String::new() };
    let is_before = |line: &&&str| line.starts_with("///") || line.starts_with("#[");
    let mut docs: Vec<&str> = lines[..at].iter().rev().take_while(is_before).copied().collect();
    docs.reverse();
    let docs = docs.into_iter().filter_map(|line| line.strip_prefix("///"));
    docs.map(|line| line.strip_prefix(' ').unwrap_or(line)).collect::<Vec<_>>().join("\n")
}

/// Renders documentation: paragraphs, lists, `code`, *emphasis* and links, which become plain text. Everything from the
/// first heading on is for programmers and left out.
fn rendered(docs: &str) -> Html {
    let docs = docs.split("\n# ").next().unwrap_or_default();
    html! {
        @for paragraph in docs.split("\n\n").map(str::trim).filter(|paragraph| !paragraph.is_empty()) {
            @if paragraph.starts_with("- ") {
                ul { @for item in items(paragraph) { li { (inline(&item)) } } }
            } @else if paragraph.lines().all(|line| line.starts_with('|')) {
                // Tables are shown as in the source.
                pre { (paragraph) }
            } @else {
                p { (inline(&paragraph.replace('\n', " "))) }
            }
        }
    }
}

/// The items of a list; what is indented goes on.
fn items(list: &str) -> Vec<String> {
    let mut items: Vec<String> = Vec::new();
    for line in list.lines() {
        match (line.strip_prefix("- "), items.last_mut()) {
            (None, Some(last)) => *last += &format!(" {}", line.trim_start()),
            (first, _) => items.push(first.unwrap_or(line).to_owned()),
        }
    }
    items
}

fn inline(text: &str) -> Html {
    // Pieces between backticks are code, those between asterisks outside of code are emphasised.
    let without_links = unlinked(text);
    html! {
        @for (at, piece) in without_links.split('`').enumerate() {
            @if at % 2 == 1 { code { (last_segment(piece)) } }
            @else { @for (at, piece) in piece.split('*').enumerate() {
                @if at % 2 == 1 { em { (piece) } } @else { (piece) }
            } }
        }
    }
}

/// Text without the brackets of links, and without their targets.
fn unlinked(text: &str) -> String {
    let mut plain = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("[`") {
        let Some((name, after)) = after.split_once("`]") else { break };
        plain += &format!("{before}`{name}`");
        rest = match after.strip_prefix('(') {
            Some(target) => target.split_once(')').map_or(after, |(_, after)| after),
            None => after,
        };
    }
    plain + rest
}

/// `run_folder::phases::Phase` is `Phase` to a reader.
fn last_segment(code: &str) -> &str {
    let is_path = !code.contains(' ') && code.contains("::");
    if is_path { code.rsplit("::").next().unwrap_or(code) } else { code }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_is_documented_where_it_is_said_to_be() {
        for (title, source, items) in METHODS {
            for item in *items {
                assert!(of_item(source, item).len() > 40, "{title}: nothing at {item:?}");
            }
            assert!(documentation(source, items).len() > 80, "{title}");
        }
    }

    const SOURCE: &str = "//! First *line*.\n//!\n//! - one\n//!   goes on\n//! - [`a::b`]\n\nuse x;\n\n/// Says `a < b`.\n///\n\
                          /// # Errors\n/// Never.\n#[must_use]\npub fn said() {}\n";

    #[test]
    fn documentation_is_taken_from_the_source_and_rendered() {
        let module = rendered(&of_module(SOURCE)).into_string();
        assert_eq!(module, "<p>First <em>line</em>.</p><ul><li>one goes on</li><li><code>b</code></li></ul>");
        let item = rendered(&of_item(SOURCE, "pub fn said(")).into_string();
        assert_eq!(item, "<p>Says <code>a &lt; b</code>.</p>");
        assert_eq!(of_item(SOURCE, "pub fn other("), "");
    }
}
