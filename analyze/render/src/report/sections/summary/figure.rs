//! Chooses and draws the figure that opens a part.

use analyze_read::Result;
use analyze_tables::conclusions::verdict::Verdict;
use analyze_tables::conclusions::{overview, trends, variants};
use findings::design::{CURVES_MAX, FEW_EXPERIMENTS, is_clearest_by_strength};
use findings::{Finding, Quantity};
use run_folder::phases::Phase;

use crate::plots::over_time::Series;
use crate::plots::overview::Row;
use crate::plots::{self, Figure, Picture, PlottedRun};
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, commands};

const LAPTOP_WIDTH: f64 = 1000.0;
const PHONE_WIDTH: f64 = 350.0;
/// The plot of rows shows only this many experiments, the worst ones.
const ROWS_MAX: usize = 16;

/// Draws the figure for laptops and for phones. `verdicts` begin with the most harmful one.
pub(super) fn draw(part: &Part, verdicts: &[&Verdict], writer: &Writer<'_>) -> Result<Option<[CaptionedSvg; 2]>> {
    let over_time = part.default_plot(FEW_EXPERIMENTS);
    let [wide, narrow] = [LAPTOP_WIDTH, PHONE_WIDTH].map(|width| draw_at(part, verdicts, &over_time, writer, width));
    Ok(wide?.zip(narrow?).map(Into::into))
}

fn with_command(part: &Part, command: &str, Picture { svg, caption, .. }: Picture) -> CaptionedSvg {
    CaptionedSvg { svg, caption, command: Some(commands::for_selection(command, &part.selection)) }
}

/// Draws the clearest plot that shows what the headline is about.
fn draw_at(
    part: &Part,
    verdicts: &[&Verdict],
    over_time: &[PlottedRun<Series>],
    writer: &Writer<'_>,
    width: f64,
) -> Result<Option<CaptionedSvg>> {
    let figure = writer.linked_figure().embedded(width);
    let first = verdicts[0];
    let has_fault = first.factors.fault.is_some();
    let is_about_others =
        first.harm().is_some_and(|harm| harm.quantity.is_app()) || (has_fault && !part.tables.variants.is_empty());
    if !is_about_others && let Some(drawn) = draw_trends(part, first, &figure)? {
        return Ok(Some(drawn));
    }
    let rows = select_rows(part, verdicts);
    let has_before = part.first_run(first).is_some_and(|run| run.summary_rows().any(|row| row.phase == Phase::Before));
    let has_split = over_time.iter().any(|run| run.table.split.is_some());
    let prefers_rows = match rows.len() {
        0 => false,
        // A whole-run fault does not change over time.
        1 => !has_before && !has_split,
        _ => !has_before || is_about_others || width == PHONE_WIDTH,
    };
    if !over_time.is_empty() && !prefers_rows {
        writer.opening_timelines.get_or_init(|| over_time.iter().map(|run| run.experiment.clone()).collect());
        let Picture { svg, caption, .. } = plots::over_time::draw_svg(over_time, &figure)?;
        return Ok(Some(CaptionedSvg { svg, caption, command: Some(commands::for_experiments("plot", part)) }));
    }
    (!rows.is_empty()).then(|| draw_rows(part, rows, &figure, width)).transpose()
}

/// Draws the results against what the sweep varied, if that includes the most harmful experiment.
fn draw_trends(part: &Part, first: &Verdict, figure: &Figure) -> Result<Option<CaptionedSvg>> {
    let experiments = overview::experiments(&part.analysis);
    if first.factors.has_strength() && is_clearest_by_strength(part.runs().map(|run| &run.factors)) {
        let trends = trends::by_strength(&experiments);
        let quantities = plots::trends::default_quantities(&trends);
        let picture = plots::trends::draw_by_strength(&trends, &quantities, figure)?;
        return Ok(Some(with_command(part, "plot --kind overview", picture)));
    }
    let trend = trends::by_setting(&experiments).filter(|trend| {
        let has_first = trend.points.iter().any(|point| point.name == first.repeats.experiment);
        has_first && plots::trends::curves(std::slice::from_ref(trend)).len() <= CURVES_MAX
    });
    let picture = trend.map(|trend| plots::trends::draw_by_setting(&trend, &[], figure)).transpose()?;
    Ok(picture.map(|picture| with_command(part, "plot --kind settings", picture)))
}

/// Returns one of the headline's quantities for each experiment, or for each variant of etcd.
fn select_rows<'a>(part: &'a Part, verdicts: &[&'a Verdict]) -> Vec<Row<'a>> {
    let first = verdicts[0];
    let mut rows = Vec::new();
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
        rows.extend(experiment.pairs.iter().filter_map(|pair| {
            Some(Row { name: pair.name.clone(), finding: measured(&pair.findings, quantity)?, run: None })
        }));
        rows.dedup_by(|a, b| a.name == b.name);
    } else {
        let experiments = verdicts.iter().filter(|verdict| verdict.factors.role == first.factors.role);
        rows.extend(experiments.filter_map(|verdict| {
            let run = verdict.repeats.run_names.first().map(String::as_str);
            Some(Row { name: name(verdict, verdicts), finding: measured(&verdict.findings, quantity)?, run })
        }));
    }
    rows
}

fn draw_rows(part: &Part, mut rows: Vec<Row<'_>>, figure: &Figure, width: f64) -> Result<CaptionedSvg> {
    let which =
        if rows.len() > ROWS_MAX { format!("the {ROWS_MAX} worst experiments") } else { "each experiment".to_owned() };
    rows.truncate(ROWS_MAX);
    rows.sort_by(|a, b| size(b.finding).total_cmp(&size(a.finding)));
    let has_references = part.tables.variants.is_empty() && rows.iter().any(|row| row.finding.reference.is_some());
    let svg = plots::overview::draw_rows(&rows, has_references, width, &figure.wording)?;
    Ok(CaptionedSvg { svg, caption: format!("Runs of {which} ({}).", figure.workload), command: None })
}

/// Returns a number that is higher the worse the plotted level is.
fn size(finding: &Finding) -> f64 {
    let value = finding.level.as_ref().map_or(0.0, |level| level.value);
    if finding.quantity.is_lower_worse() { -value } else { value }
}

fn measured(findings: &[Finding], quantity: Quantity) -> Option<&Finding> {
    findings.iter().find(|finding| finding.quantity == quantity && finding.level.is_some())
}

/// Returns a verdict's label, marked if its runs are apart from others of that label because the leader changed.
fn name(verdict: &Verdict, all: &[&Verdict]) -> String {
    let is_split = all.iter().filter(|other| other.repeats.experiment == verdict.repeats.experiment).count() > 1;
    let mark = if is_split && verdict.repeats.leader_changes > 0 { ", leader changed" } else { "" };
    format!("{}{mark}", verdict.repeats.experiment)
}
