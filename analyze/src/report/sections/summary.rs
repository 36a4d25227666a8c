//! The section that opens a part with its answer: one sentence, one plot and one table.

use findings::overview::Experiment;
use findings::text::overview;
use findings::{Finding, Quantity};
use maud::{Markup, html};
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use crate::conclusions::verdict::Verdict;
use crate::conclusions::{self, trends, variants};
use crate::load::warnings;
use crate::model::RunAnalysis;
use crate::numbers::{counted, grouped};
use crate::plots::trends::{BY_SETTING, CURVES_MAX, curves, draw_for_report};
use crate::plots::{self, PlottedRun};
use crate::report::Part;
use crate::report::figures::Numbers;
use crate::tables::seconds;
use crate::{Result, text};

/// Widths of the plot on laptops and on phones.
const WIDTHS: [f64; 2] = [760.0, 350.0];
/// The plot shows only this many experiments, the worst ones.
const ROWS_MAX: usize = 16;

pub(super) fn section(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let tables = &part.tables;
    let verdicts = part.ranked_verdicts();
    let Some(first) = verdicts.first() else { return Ok(None) };
    let experiments = conclusions::overview::experiments(&part.analysis);
    let variants = tables.variants.first().filter(|_| first.row.factors.fault.is_some());
    let headline = match (variants, tables.verdict.first()) {
        (Some(experiment), _) if tables.variants.len() > 1 => {
            format!("{}: {}", experiment.name(), experiment.headline())
        }
        (Some(experiment), _) => experiment.headline().to_owned(),
        (None, Some(sweep)) if first.row.factors.role == Role::Experiment => sweep.headline.clone(),
        _ => first.headline().to_owned(),
    };
    let plot = match plot_trends(part, &experiments, first)? {
        Some(plot) => Some(plot),
        None => plot(part, &verdicts)?,
    };
    let overviews = overview::tables(&conclusions::overview::ranked(&part.analysis, &tables.verdicts));
    Ok(Some(html! {
        p .answer { (headline) }
        @for warning in warnings::about_runs(part.analysis.listed()) { p .aside { "Warning: " (warning) "." } }
        @if let Some((svgs, caption)) = plot { (numbers.responsive_figure(&svgs, &caption)) }
        @for overview in &overviews { (numbers.table(&text::overview::table(overview), &format!("{}.", overview.caption))) }
        @for sweep in &tables.verdict { p { (sweep.sentence.strip_prefix(&sweep.headline).unwrap_or(&sweep.sentence)) } }
        (amount(part))
    }))
}

/// Draws the results against what the sweep varied, if that includes the experiment that the headline is about.
fn plot_trends(
    part: &Part,
    experiments: &[(Experiment, &RunAnalysis)],
    first: &Verdict,
) -> Result<Option<(Vec<String>, String)>> {
    let (trends, quantities, caption) = if first.row.factors.fault.is_some() {
        let caption = "Throughput, response time and failed requests during the fault, by its strength.";
        let mut trends = trends::by_strength(experiments);
        trends.retain(trends::Trend::has_several_values_on_a_curve);
        (trends, &trends::STRENGTH_METRICS.map(|(_, quantity)| quantity)[..], caption)
    } else {
        let caption = "Runs without a fault, by the setting that differs.";
        (Vec::from_iter(trends::by_setting(experiments)), &BY_SETTING[..], caption)
    };
    let has_first = trends
        .iter()
        .flat_map(|trend| &trend.points)
        .any(|point| point.experiment.label == first.row.experiment.to_string());
    let is_about_others = first.harm().is_some_and(|harm| harm.quantity.is_app())
        || (first.row.factors.fault.is_some() && !part.tables.variants.is_empty());
    if !has_first || is_about_others || curves(&trends).len() > CURVES_MAX {
        return Ok(None);
    }
    let svgs = WIDTHS.iter().map(|&width| draw_for_report(&trends, quantities, width));
    Ok(Some((svgs.collect::<Result<_>>()?, caption.to_owned())))
}

/// Draws what the headline is about, at each of [`WIDTHS`], and returns it with its caption.
fn plot(part: &Part, verdicts: &[&Verdict]) -> Result<Option<(Vec<String>, String)>> {
    let first = verdicts[0];
    let mut rows: Vec<(String, &Finding)> = Vec::new();
    let variants = part.tables.variants.first();
    let worst = variants
        .and_then(|experiment| variants::worst(&experiment.pairs))
        .map_or(&first.findings, |pair| &pair.findings);
    // Of the headline's findings, the one that most experiments share shows best how they compare.
    let named = worst.iter().filter(|finding| finding.may_be_harm()).take(if variants.is_some() { 1 } else { 2 });
    let quantity = named.map(|finding| finding.quantity).min_by_key(|&quantity| {
        verdicts.iter().filter(|verdict| !measured(&verdict.findings, quantity).is_some_and(Finding::is_harm)).count()
    });
    let quantity = quantity.unwrap_or(Quantity::P99);
    if let Some(experiment) = variants {
        rows.extend(
            experiment.pairs.iter().filter_map(|pair| Some((pair.name.clone(), measured(&pair.findings, quantity)?))),
        );
        rows.dedup_by(|a, b| a.0 == b.0);
    } else {
        let experiments = verdicts.iter().filter(|verdict| verdict.row.factors.role == Role::Experiment);
        rows.extend(
            experiments.filter_map(|verdict| Some((name(verdict, verdicts), measured(&verdict.findings, quantity)?))),
        );
    }
    let Some(run) = part.first_run(first) else { return Ok(None) };
    let has_before = run.summary_rows().any(|row| row.phase == Phase::Before);
    if rows.len() > 1 || (rows.len() == 1 && !has_before && part.split_latency.is_none()) {
        let which = if rows.len() > ROWS_MAX {
            format!("the {ROWS_MAX} worst experiments")
        } else {
            "each experiment".to_owned()
        };
        rows.truncate(ROWS_MAX);
        rows.sort_by(|(_, a), (_, b)| size(b).total_cmp(&size(a)));
        let has_references = variants.is_none() && rows.iter().any(|(_, finding)| finding.reference.is_some());
        let svgs = WIDTHS.iter().map(|&width| plots::overview::draw_rows(&rows, has_references, width));
        return Ok(Some((svgs.collect::<Result<_>>()?, format!("Runs of {which}."))));
    }
    let has_failures = run.results.latency.iter().any(|bin| bin.not_ok > 0);
    let crosses = if has_failures { "; × marks failed requests" } else { "" };
    let plotted = PlottedRun::new(run, run.results.latency.to_vec());
    let svgs = WIDTHS.iter().map(|&width| plots::overview::draw_timeline(&plotted, part.split_latency.as_ref(), width));
    Ok(Some((svgs.collect::<Result<_>>()?, format!("Run {}{crosses}.", run.listed.run))))
}

/// Returns a number that is higher the worse the plotted level is.
fn size(finding: &Finding) -> f64 {
    let value = finding.level.as_ref().map_or(0.0, |level| level.value);
    if matches!(finding.quantity, Quantity::Throughput | Quantity::AppThroughput) { -value } else { value }
}

fn measured(findings: &[Finding], quantity: Quantity) -> Option<&Finding> {
    findings.iter().find(|finding| finding.quantity == quantity && finding.level.is_some())
}

/// Returns a verdict's label, marked if its runs are apart from others of that label because the leader changed.
fn name(verdict: &Verdict, all: &[&Verdict]) -> String {
    let is_split = all.iter().filter(|other| other.row.experiment == verdict.row.experiment).count() > 1;
    let mark = if is_split && verdict.row.leader_changes > 0 { ", leader changed" } else { "" };
    format!("{}{mark}", verdict.row.experiment)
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
