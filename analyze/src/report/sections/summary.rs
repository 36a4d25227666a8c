//! The section that opens a part with its answer: one sentence, one plot and one table.

use findings::text::numbers;
use findings::{Finding, Quantity, Unit};
use maud::{Markup, html};
use run_folder::manifest::Role;

use crate::Result;
use crate::conclusions::variants;
use crate::conclusions::verdict::Verdict;
use crate::model::RunAnalysis;
use crate::numbers::{counted, grouped};
use crate::output::text::{TextTable, or_missing};
use crate::plots::PlottedRun;
use crate::plots::overview;
use crate::report::Part;
use crate::report::figures::Numbers;
use crate::tables::metric::{Metric, Statistic, Time};
use crate::tables::summary::SummaryRow;
use crate::tables::{runs, seconds};
use run_folder::phases::Phase;

/// Widths of the plot on laptops and on phones.
const WIDTHS: [f64; 2] = [760.0, 350.0];
/// The plot shows only this many experiments, the worst ones.
const ROWS_MAX: usize = 16;

pub(super) fn section(part: &Part, numbers: &Numbers) -> Result<Option<Markup>> {
    let tables = &part.tables;
    let mut verdicts: Vec<&Verdict> = tables.verdicts.iter().collect();
    verdicts.sort_by(|a, b| {
        (a.row.factors.role != Role::Experiment).cmp(&(b.row.factors.role != Role::Experiment)).then(a.cmp_by_harm(b))
    });
    let Some(first) = verdicts.first() else { return Ok(None) };
    let headline = match (tables.variants.first(), tables.verdict.first()) {
        (Some(experiment), _) if tables.variants.len() > 1 => {
            format!("{}: {}", experiment.name(), experiment.headline())
        }
        (Some(experiment), _) => experiment.headline().to_owned(),
        (None, Some(sweep)) if first.row.factors.role == Role::Experiment => sweep.headline.clone(),
        _ => first.headline().to_owned(),
    };
    Ok(Some(html! {
        p .answer { (headline) }
        @for note in runs::distortion_notes(part.analysis.listed()) { p .aside { "Note: " (note) "." } }
        @if let Some((svgs, caption)) = plot(part, &verdicts)? { (numbers.responsive_figure(&svgs, &caption)) }
        (numbers.table(&table(part, &verdicts), "Response time in milliseconds, worst first."))
        @for sweep in &tables.verdict { p { (sweep.sentence.strip_prefix(&sweep.headline).unwrap_or(&sweep.sentence)) } }
        (size(part))
    }))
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
    let named = worst.iter().filter(|finding| finding.is_harm() || finding.is_suspect()).take(if variants.is_some() {
        1
    } else {
        2
    });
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
    let has_before = runs(part, first).any(|run| run.summary_rows().any(|row| row.phase == Phase::Before));
    if rows.len() > 1 || (rows.len() == 1 && !has_before) {
        let which = if rows.len() > ROWS_MAX {
            format!("the {ROWS_MAX} worst experiments")
        } else {
            "each experiment".to_owned()
        };
        rows.truncate(ROWS_MAX);
        let has_references = variants.is_none() && rows.iter().any(|(_, finding)| finding.reference.is_some());
        let svgs = WIDTHS.iter().map(|&width| overview::draw_rows(&rows, has_references, width));
        return Ok(Some((svgs.collect::<Result<_>>()?, format!("Runs of {which}."))));
    }
    let Some(run) = runs(part, first).next() else { return Ok(None) };
    let has_failures = run.results.latency.iter().any(|bin| bin.not_ok > 0);
    let crosses = if has_failures { "; × marks failed requests" } else { "" };
    let plotted = PlottedRun::new(run, run.results.latency.clone());
    let svgs = WIDTHS.iter().map(|&width| overview::draw_timeline(&plotted, width));
    Ok(Some((svgs.collect::<Result<_>>()?, format!("Run {}{crosses}.", run.listed.run))))
}

fn measured(findings: &[Finding], quantity: Quantity) -> Option<&Finding> {
    findings.iter().find(|finding| finding.quantity == quantity && finding.level.is_some())
}

/// Returns a verdict's label, marked if its runs are apart from others of that label because the leader changed.
fn name(verdict: &Verdict, all: &[&Verdict]) -> String {
    let is_split = all.iter().filter(|other| other.row.label == verdict.row.label).count() > 1;
    let mark = if is_split && verdict.row.leader_changes > 0 { ", leader changed" } else { "" };
    format!("{}{mark}", verdict.row.label)
}

fn runs<'a>(part: &'a Part, verdict: &'a Verdict) -> impl Iterator<Item = &'a RunAnalysis> {
    part.runs().filter(|run| verdict.runs.contains(&run.listed.run))
}

fn table(part: &Part, verdicts: &[&Verdict]) -> TextTable {
    let mut table = TextTable::of_rows(verdicts).text("experiment", |verdict| name(verdict, verdicts));
    for (title, percentile) in [("p99", Statistic::P99), ("median", Statistic::P50)] {
        let metric = Metric::Latency(Time::Response, percentile);
        for phase in [Phase::Before, Phase::During, Phase::After] {
            table = table
                .right(phase.as_str(), |verdict| {
                    or_missing(pool(part, verdict, phase, metric).map(numbers::milliseconds).as_deref())
                })
                .under(title);
        }
    }
    let mut table = table
        .right("failed", |verdict| {
            or_missing(
                pool(part, verdict, Phase::During, Metric::NotOkShare)
                    .map(|share| numbers::value(Unit::Share, share))
                    .as_deref(),
            )
        })
        .count("runs", |verdict| Some(verdict.row.runs))
        .table();
    table.note("times cover acknowledged requests, and are geometric means over the runs");
    table.note("\"failed\" is the share of requests during the fault that were not acknowledged");
    table
}

/// Pools a metric over a verdict's runs. A run without a fault counts as a whole, as `during`.
fn pool(part: &Part, verdict: &Verdict, phase: Phase, metric: Metric) -> Option<f64> {
    let phase =
        if verdict.row.factors.fault.is_some() { phase } else { (phase == Phase::During).then_some(Phase::All)? };
    let rows: Vec<&SummaryRow> = runs(part, verdict).filter_map(|run| run.results.summary.total(phase)).collect();
    metric.pool(&rows)
}

/// How much was recorded.
fn size(part: &Part) -> Markup {
    let count = |role: Role| part.runs().filter(|run| run.factors.role == role).count();
    let roles = [
        (Role::Experiment, "with a fault"),
        (Role::Control, "control"),
        (Role::Baseline, "baseline"),
        (Role::Capacity, "to measure capacity"),
    ];
    let roles: Vec<String> = roles
        .into_iter()
        .filter(|(role, _)| count(*role) > 0)
        .map(|(role, name)| match (role, count(role)) {
            (Role::Control | Role::Baseline, count) => counted(count, name),
            (_, count) => format!("{count} {name}"),
        })
        .collect();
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
