//! The section that opens a part with its answer: one sentence, one plot and one table.

mod figure;

use findings::text::overview;
use maud::{Markup, html};
use run_folder::manifest::Role;

use crate::load::warnings;
use crate::numbers::{counted, grouped};
use crate::report::Part;
use crate::report::figures::Numbers;
use crate::tables::seconds;
use crate::{Result, conclusions, text};

pub(super) fn section(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let tables = &part.tables;
    let verdicts = part.ranked_verdicts();
    let Some(first) = verdicts.first() else { return Ok(None) };

    let variants = tables.variants.first().filter(|_| first.row.factors.fault.is_some());
    let headline = match (variants, tables.verdict.first()) {
        (Some(experiment), _) if tables.variants.len() > 1 => {
            format!("{}: {}", experiment.name(), experiment.headline())
        }
        (Some(experiment), _) => experiment.headline().to_owned(),
        (None, Some(sweep)) if first.row.factors.role == Role::Experiment => sweep.headline.clone(),
        _ => first.headline().to_owned(),
    };
    let figure = figure::draw(part, &verdicts)?;
    let mut overviews = overview::tables(&conclusions::overview::ranked(&part.analysis, &tables.verdicts));
    overviews.sort_by_key(|overview| overview.conclusions.is_empty());
    let conclusions = overviews.first().and_then(|overview| overview.conclusions.split_first());
    Ok(Some(html! {
        @if let Some((answer, others)) = conclusions {
            p .answer { (answer) }
            @if !others.is_empty() { p .lead { (others.join(" ")) } }
            p .lead { (headline) }
        } @else {
            p .answer { (headline) }
        }
        @for warning in warnings::about_runs(part.analysis.listed()) { p .aside { "Warning: " (warning) "." } }
        @for note in part.analysis.limit_notes() { p .aside { "Note: " (note) "." } }
        @if let Some(figure) = figure { (numbers.responsive_figure(&figure)) }
        @for overview in &overviews { (numbers.table(&text::overview::table(overview), &format!("{}.", overview.caption))) }
        @for sweep in &tables.verdict { p { (sweep.sentence.strip_prefix(&sweep.headline).unwrap_or(&sweep.sentence)) } }
        (amount(part))
    }))
}

/// How much was recorded.
fn amount(part: &Part) -> Markup {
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
    let warned = part.runs().filter(|run| !run.listed.manifest.warnings.is_empty()).count();
    let changed = part.runs().filter(|run| !run.leader_changes.is_empty()).count();
    html! {
        p {
            (counted(part.runs().count(), "run")) " (" (roles.join(", ")) "), "
            (grouped(operations)) " operations, " (format!("{:.1}", seconds / 60.0)) " minutes measured. "
            @if changed > 0 { "The leader changed in " (counted(changed, "run")) "; such runs are analyzed separately. " }
            @if warned > 0 { (counted(warned, "run")) @if warned == 1 { " has" } @else { " have" } " warnings; see “Setup and runs”." }
        }
    }
}
