//! The section that opens a part with its answer: sentences, plots and tables.

mod figure;

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::seconds;
use analyze_read::load::warnings;
use analyze_read::numbers::{counted, grouped};
use analyze_read::{Result, Topic};
use analyze_tables::conclusions::summary;
use findings::text::summary::Summary;
use maud::{Html, html};
use run_folder::manifest::Role;

use crate::report::Part;
use crate::report::writer::Writer;

pub(super) fn section(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    let verdicts = part.tables.ranked_verdicts();
    let (Some(first), Some((_, summary))) = (verdicts.first(), part.tables.summaries.first()) else {
        return Ok(None);
    };
    let opening = figure::draw(part, first, writer)?;
    let opening = html! { @if let Some(figure) = opening { (writer.responsive_figure(&figure)) } };
    let notes = html! { @for note in part.analysis.limit_notes() { p .aside { "Note: " (note) "." } } };
    let setup = html! { @for sentence in &summary.setup { p .aside { (sentence) } } };
    let tables = html! {
        @for section in &summary.sections {
            (writer.table_of_summary(section))
        }
        @if let Some(legend) = &summary.legend { p .aside { (legend) } }
        @if let Some(chance) = &summary.chance { p { (chance) } }
    };
    // Variants are compared only by their table, so that is the answer.
    let has_variants = summary.sections.iter().any(|section| !section.rows.is_empty());
    let has_several = summary::has_several_experiments(&part.analysis);
    let warnings = summarize_warnings(part, has_variants || has_several);
    Ok(Some(html! {
        @if has_variants {
            (warnings) (sentences(summary)) (setup) (tables) (notes) (opening)
        } @else if has_several {
            (warnings) (sentences(summary)) (opening) (notes) (setup) (tables)
        } @else {
            (warnings) p .answer { (first.headline) } (notes) (opening) (tables)
        }
        (amount(part))
    }))
}

/// Says in one line whether runs are missing, and what may have distorted the others. The answer needs the first screen.
fn summarize_warnings(part: &Part, has_sentences: bool) -> Html {
    // The sentences of the summary count the missing runs themselves.
    let is_stated = has_sentences && part.analysis.missing().iter().any(|run| run.is_selected);
    let about_runs = warnings::about_runs(part.analysis.listed());
    let missing = part.warnings.iter().filter(|warning| warning.topic == Topic::Missing && !is_stated);
    let mut summaries: Vec<&str> = missing.chain(&about_runs).filter_map(|warning| warning.summary).collect();
    summaries.dedup();
    html! {
        @if !summaries.is_empty() { p .lead .aside { "Warning: " a href="#left-out" { (summaries.join("; ")) } "." } }
    }
}

fn sentences(summary: &Summary) -> Html {
    html! {
        @for doubt in &summary.doubts { p .lead { (doubt) } }
        @for section in summary.sections.iter().filter(|section| !section.sentences.is_empty()) {
            p .lead { b { (section.title) ". " } (section.sentences) }
        }
    }
}

/// How much was recorded.
fn amount(part: &Part) -> Html {
    let count = |role: Role| part.runs().filter(|run| run.factors.role == role).count();
    let benchmarks = part.runs().filter(|run| run.is_benchmark()).count();
    let roles = [
        (count(Role::Experiment) - benchmarks, format!("{} with a fault", count(Role::Experiment) - benchmarks)),
        (benchmarks, format!("{benchmarks} without a fault")),
        (count(Role::Control), counted(count(Role::Control), "control")),
        (count(Role::Baseline), counted(count(Role::Baseline), "baseline")),
        (count(Role::Capacity), format!("{} to measure capacity", count(Role::Capacity))),
    ];
    let roles = Vec::from_iter(roles.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text));
    let operations: u64 = part.runs().map(|run| run.listed.manifest.rows.operations).sum();
    let seconds: f64 = part.runs().map(|run| seconds(run.info.phases.end_ns())).sum();
    let warned = part.runs().filter(|run| !run.listed.manifest.warnings.is_empty() || is_disturbed(run)).count();
    let changed = part.runs().filter(|run| !run.leader_changes.is_empty()).count();
    html! {
        p {
            (counted(part.runs().count(), "run")) " (" (roles.join(", ")) "), "
            (grouped(operations)) " operations, " (format!("{:.1}", seconds / 60.0)) " minutes measured. "
            @if changed > 0 { "The leader changed in " (counted(changed, "run")) "; such runs are analyzed separately. " }
            @if warned > 0 { (counted(warned, "run")) @if warned == 1 { " has" } @else { " have" } " warnings; see “Runs”." }
        }
    }
}

fn is_disturbed(run: &RunAnalysis) -> bool {
    run.listed.manifest.disturbed_by().is_some() || run.listed.manifest.is_client_saturated()
}
