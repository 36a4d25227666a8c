//! The section that opens a part with its answer: one sentence, one plot and one table.

use findings::text::numbers;
use findings::{Finding, Quantity, Unit};
use maud::{Markup, html};
use run_folder::manifest::Role;

use crate::Result;
use crate::conclusions::variants;
use crate::conclusions::verdict::{self, Verdict};
use crate::numbers::{counted, grouped};
use crate::output::text::{TextTable, or_missing};
use crate::plots::overview;
use crate::report::figures::Numbers;
use crate::report::{Part, ReportedRun};
use crate::tables::delta::main_kind_of;
use crate::tables::summary::{SummaryRow, Times};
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
        @if let Some((svgs, caption)) = plot(part, &verdicts)? { (numbers.responsive_figure(&svgs, &caption)) }
        (numbers.table(&table(part, &verdicts), "Response time in milliseconds, the worst first."))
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
    let has_before = runs(part, first).any(|run| run.summary.iter().any(|row| row.phase == Phase::Before));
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
    let has_failures = run.latency.iter().any(|bin| bin.not_ok > 0);
    let crosses = if has_failures { "; × marks failed requests" } else { "" };
    let plotted = run.plotted.clone().with(run.latency.clone());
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

fn runs<'a>(part: &'a Part, verdict: &'a Verdict) -> impl Iterator<Item = &'a ReportedRun> {
    part.runs.iter().filter(|run| verdict::is_repeat(&run.context, &verdict.row))
}

fn table(part: &Part, verdicts: &[&Verdict]) -> TextTable {
    let mut table = TextTable::of_rows(verdicts).text("experiment", |verdict| name(verdict, verdicts));
    for (title, percentile) in [("p99", p99 as fn(&Times) -> Option<f64>), ("median", median)] {
        for phase in [Phase::Before, Phase::During, Phase::After] {
            table = table
                .right(phase.as_str(), |verdict| mean_ms(summaries(part, verdict, phase), percentile))
                .under(title);
        }
    }
    let mut table = table
        .right("failed", |verdict| failed(summaries(part, verdict, Phase::During)))
        .count("runs", |verdict| Some(verdict.row.runs))
        .table();
    table.note("acknowledged requests, geometric mean over the runs; failed: not acknowledged during the fault");
    table
}

fn p99(times: &Times) -> Option<f64> {
    times.p99_ms
}

fn median(times: &Times) -> Option<f64> {
    times.p50_ms
}

fn mean_ms<'a>(rows: impl Iterator<Item = &'a SummaryRow>, percentile: fn(&Times) -> Option<f64>) -> String {
    let times: Vec<f64> = rows.filter_map(|row| percentile(row.response())).collect();
    let mean = stats::geometric_mean(&times).map(numbers::milliseconds);
    or_missing(mean.as_deref())
}

fn failed<'a>(rows: impl Iterator<Item = &'a SummaryRow>) -> String {
    let (due, ok) = rows.fold((0, 0), |(due, ok), row| (due + row.count, ok + row.ok));
    or_missing((due > 0).then(|| numbers::value(Unit::Share, (due - ok) as f64 / due as f64)).as_deref())
}

/// Returns each run's summary of a phase. A run without a fault counts as a whole, as `during`.
fn summaries<'a>(part: &'a Part, verdict: &'a Verdict, phase: Phase) -> impl Iterator<Item = &'a SummaryRow> {
    let phase = if verdict.row.factors.fault.is_none() && phase == Phase::During { Phase::All } else { phase };
    runs(part, verdict).filter_map(move |run| {
        let kind = main_kind_of(run.summary.iter().map(|row| row.kind.as_str()));
        run.summary.iter().find(|row| row.kind == kind && row.phase == phase)
    })
}

/// How much was recorded.
fn size(part: &Part) -> Markup {
    let count = |role: Role| part.runs.iter().filter(|run| run.plotted.factors.role == role).count();
    let roles = [
        (Role::Experiment, "with a fault"),
        (Role::Control, "control"),
        (Role::Baseline, "baseline"),
        (Role::Capacity, "of the capacity"),
    ];
    let roles: Vec<String> = roles
        .into_iter()
        .filter(|(role, _)| count(*role) > 0)
        .map(|(role, name)| match (role, count(role)) {
            (Role::Control | Role::Baseline, count) => counted(count, name),
            (_, count) => format!("{count} {name}"),
        })
        .collect();
    let operations: u64 = part.runs.iter().map(|run| run.listed.manifest.rows.operations).sum();
    let seconds: f64 = part.runs.iter().map(|run| run.plotted.end_s).sum();
    let warned = part.runs.iter().filter(|run| !run.listed.manifest.warnings.is_empty()).count();
    let changed = part.runs.iter().filter(|run| !run.plotted.leader_changes.is_empty()).count();
    html! {
        p {
            (counted(part.runs.len(), "run")) " (" (roles.join(", ")) "), "
            (grouped(operations)) " operations recorded one by one, " (format!("{:.1}", seconds / 60.0)) " minutes measured. "
            @if changed > 0 { "The leader changed in " (counted(changed, "run")) "; these are judged apart. " }
            @if warned > 0 { (counted(warned, "run")) @if warned == 1 { " has" } @else { " have" } " warnings, see the evidence." }
        }
    }
}
