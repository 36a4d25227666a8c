//! Chooses and draws the figure that opens a part.

use analyze_judge::conclusions::verdict::Verdict;
use analyze_judge::conclusions::{overview, trends, variants};
use analyze_read::Result;
use findings::design::{CURVES_MAX, FEW_EXPERIMENTS, is_clearest_by_strength};
use findings::{Finding, Quantity};
use run_folder::phases::Phase;

use crate::plots::{self, Figure, Picture};
use crate::report::Part;
use crate::report::figures::CaptionedSvg;

const LAPTOP_WIDTH: f64 = 1000.0;
const PHONE_WIDTH: f64 = 350.0;
/// The plot of rows shows only this many experiments, the worst ones.
const ROWS_MAX: usize = 16;

/// Draws the figure for laptops and for phones. `verdicts` begin with the most harmful one.
pub(super) fn draw(part: &Part, verdicts: &[&Verdict]) -> Result<Option<[CaptionedSvg; 2]>> {
    let [wide, narrow] = [LAPTOP_WIDTH, PHONE_WIDTH].map(|width| draw_at(part, verdicts, width));
    Ok(wide?.zip(narrow?).map(Into::into))
}

/// Draws the default plot, unless it is the `opening` figure already.
pub(super) fn draw_over_time(part: &Part, opening: Option<&[CaptionedSvg; 2]>) -> Result<Option<CaptionedSvg>> {
    if part.over_time.is_empty() {
        return Ok(None);
    }
    let Picture { svg, caption, .. } =
        plots::over_time::draw_svg(&part.over_time, &part.figure().embedded(LAPTOP_WIDTH))?;
    let is_shown = opening.is_some_and(|[wide, _]| wide.svg == svg);
    Ok((!is_shown).then_some(CaptionedSvg { svg, caption }))
}

/// Draws the clearest plot that shows what the headline is about.
fn draw_at(part: &Part, verdicts: &[&Verdict], width: f64) -> Result<Option<CaptionedSvg>> {
    let figure = part.figure().embedded(width);
    let first = verdicts[0];
    let has_fault = first.row.factors.fault.is_some();
    let is_about_others =
        first.harm().is_some_and(|harm| harm.quantity.is_app()) || (has_fault && !part.tables.variants.is_empty());
    if !is_about_others && let Some(Picture { svg, caption, .. }) = draw_trends(part, first, &figure)? {
        return Ok(Some(CaptionedSvg { svg, caption }));
    }
    let rows = select_rows(part, verdicts);
    let has_before = part.first_run(first).is_some_and(|run| run.summary_rows().any(|row| row.phase == Phase::Before));
    let is_over_time = !part.over_time.is_empty() && part.count_panels() <= FEW_EXPERIMENTS;
    let has_split = is_over_time && part.over_time.iter().any(|run| run.table.split.is_some());
    let prefers_rows = match rows.len() {
        0 => false,
        // A whole-run fault does not change over time.
        1 => !has_before && !has_split,
        _ => !has_before || is_about_others || width == PHONE_WIDTH,
    };
    if is_over_time && !prefers_rows {
        let Picture { svg, caption, .. } = plots::over_time::draw_svg(&part.over_time, &figure)?;
        return Ok(Some(CaptionedSvg { svg, caption }));
    }
    (!rows.is_empty()).then(|| draw_rows(part, rows, width)).transpose()
}

/// Draws the results against what the sweep varied, if that includes the most harmful experiment.
fn draw_trends(part: &Part, first: &Verdict, figure: &Figure) -> Result<Option<Picture>> {
    let experiments = overview::experiments(&part.analysis);
    if first.row.factors.has_strength() && is_clearest_by_strength(part.runs().map(|run| &run.factors)) {
        let trends = trends::by_strength(&experiments);
        let quantities = plots::trends::default_quantities(&trends);
        return plots::trends::draw_by_strength(&trends, &quantities, figure).map(Some);
    }
    let trend = trends::by_setting(&experiments).filter(|trend| {
        let has_first = trend.points.iter().any(|point| point.name == first.row.experiment);
        has_first && plots::trends::curves(std::slice::from_ref(trend)).len() <= CURVES_MAX
    });
    trend.map(|trend| plots::trends::draw_by_setting(&trend, &[], figure)).transpose()
}

/// Returns one of the headline's quantities for each experiment, or for each variant of etcd.
fn select_rows<'a>(part: &'a Part, verdicts: &[&'a Verdict]) -> Vec<(String, &'a Finding)> {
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
        let experiments = verdicts.iter().filter(|verdict| verdict.row.factors.role == first.row.factors.role);
        rows.extend(
            experiments.filter_map(|verdict| Some((name(verdict, verdicts), measured(&verdict.findings, quantity)?))),
        );
    }
    rows
}

fn draw_rows(part: &Part, mut rows: Vec<(String, &Finding)>, width: f64) -> Result<CaptionedSvg> {
    let which =
        if rows.len() > ROWS_MAX { format!("the {ROWS_MAX} worst experiments") } else { "each experiment".to_owned() };
    rows.truncate(ROWS_MAX);
    rows.sort_by(|(_, a), (_, b)| size(b).total_cmp(&size(a)));
    let has_references = part.tables.variants.is_empty() && rows.iter().any(|(_, finding)| finding.reference.is_some());
    let svg = plots::overview::draw_rows(&rows, has_references, width)?;
    Ok(CaptionedSvg { svg, caption: format!("Runs of {which} ({}).", part.figure().workload) })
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
