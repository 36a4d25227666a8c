//! Chooses and draws the figure that opens a part.

use analyze_read::Result;
use analyze_tables::conclusions::verdict::Verdict;
use analyze_tables::conclusions::{overview, trends};
use analyze_tables::effects::severity::USUAL;
use findings::design::{CURVES_MAX, FEW_EXPERIMENTS, is_clearest_by_strength};

use crate::plots::{self, Figure};
use crate::report::writer::{CaptionedSvg, Writer};
use crate::report::{Part, Tables, commands, has_timestamps};

const LAPTOP_WIDTH: f64 = 1000.0;
const PHONE_WIDTH: f64 = 350.0;

/// Draws the figure for laptops and for phones. `worst` is the verdict of the most harmful experiment.
pub(super) fn draw(part: &Part, worst: &Verdict, writer: &Writer<'_>) -> Result<Option<[CaptionedSvg; 2]>> {
    let wide = draw_at(part, worst, writer, LAPTOP_WIDTH, FEW_EXPERIMENTS)?;
    let narrow = match draw_effects(part, worst, writer) {
        Some(effects) => Some(effects),
        None => draw_at(part, worst, writer, PHONE_WIDTH, 1)?,
    };
    Ok(wide.zip(narrow).map(Into::into))
}

/// Draws a row for each experiment, if laptops get several timelines. A phone has room for only one of those.
/// Returns `None` if these rows do not show the worst harm, or do not fit.
fn draw_effects(part: &Part, worst: &Verdict, writer: &Writer<'_>) -> Option<CaptionedSvg> {
    let Tables { effects, effects_by_run, .. } = &part.tables;
    let has_timelines = writer.opening_timelines.get().is_some_and(|names| names.iter().any(|name| *name != names[0]));
    let quantity = worst.harm()?.quantity;
    if !has_timelines || !USUAL.contains(&quantity) {
        return None;
    }
    let figure = writer.linked_figure().embedded(PHONE_WIDTH);
    let picture = part.plot(&figure, |plotter| plotter.delta(effects, effects_by_run, &[quantity])).ok()?;
    let command = format!("plot --kind delta --metric {}", quantity.column());
    Some(CaptionedSvg::new(picture, commands::for_selection(&command, &part.selection)))
}

/// Draws the results against what the sweep varied. Otherwise it draws the timelines: of all experiments, or of the worst if
/// there are more than `panels_max`.
fn draw_at(
    part: &Part,
    worst: &Verdict,
    writer: &Writer<'_>,
    width: f64,
    panels_max: usize,
) -> Result<Option<CaptionedSvg>> {
    let figure = writer.linked_figure().embedded(width);
    if let Some(drawn) = draw_trends(part, worst, &figure)? {
        return Ok(Some(drawn));
    }
    let mut runs = part.default_plot(panels_max);
    let mut command = commands::for_experiments("plot", part);
    if runs.is_empty() {
        runs = part.repeats(worst);
        command = commands::for_runs("plot", part, &runs);
    }
    if !runs.iter().all(|run| has_timestamps(run)) {
        return Ok(None);
    }
    writer.opening_timelines.get_or_init(|| runs.iter().map(|run| run.experiment.clone()).collect());
    Ok(Some(CaptionedSvg::new(part.draw_over_time(&runs, &figure)?, command)))
}

/// Draws the results against what the sweep varied, if that includes the most harmful experiment.
fn draw_trends(part: &Part, worst: &Verdict, figure: &Figure) -> Result<Option<CaptionedSvg>> {
    // These plots have only the recorder's requests. The section about the application has its plots.
    if worst.harm().is_some_and(|harm| harm.quantity.is_app()) {
        return Ok(None);
    }
    let experiments = overview::experiments(&part.analysis);
    if worst.factors.has_strength() && is_clearest_by_strength(part.runs().map(|run| &run.factors)) {
        let trends = trends::by_strength(&experiments);
        let quantities = plots::trends::default_quantities(&trends);
        let picture = part.plot(figure, |plotter| plotter.by_strength(&trends, &quantities))?;
        return Ok(Some(CaptionedSvg::new(picture, commands::for_selection("plot --kind overview", &part.selection))));
    }
    let trend = trends::by_setting(&experiments).filter(|trend| {
        let has_worst = trend.points.iter().any(|point| point.name == worst.repeats.experiment);
        has_worst && plots::trends::curves(std::slice::from_ref(trend)).len() <= CURVES_MAX
    });
    let Some(trend) = trend else { return Ok(None) };
    let picture = part.plot(figure, |plotter| plotter.by_setting(&trend, &[]))?;
    Ok(Some(CaptionedSvg::new(picture, commands::for_selection("plot --kind settings", &part.selection))))
}
