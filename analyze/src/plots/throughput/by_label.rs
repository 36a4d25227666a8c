//! Draws throughput over time with a panel for each label, the baselines in grey behind it.

use super::{Run, line};
use crate::Result;
use crate::plots::axis::linear_ticks;
use crate::plots::canvas::{BLUE, Canvas, FAULT_EDGE, INK, VERMILLION};
use crate::plots::heading::{Heading, Swatch};
use crate::plots::lines::legend::Pen;
use crate::plots::lines::{Bin, Chart, Line, RANGE_ALPHA, Trace};
use crate::plots::panels::{Panel, join_notes};
use crate::plots::sections::{PanelTitle, Sections, Shape, left_of};
use crate::plots::{
    DAGGER, DAGGER_NOTE, Picture, backgrounds, by_experiment, compact_count, counted_runs, first_windows, grouped,
    is_pooled,
};

const CHART: Chart = Chart::Throughput;
const EXPERIMENT: Pen = Pen::solid(BLUE, 1.2);
const BASELINE: Pen = Pen::solid(FAULT_EDGE, 0.9);

pub(super) fn draw_svg(runs: &[Run], heading: Heading) -> Result<Picture> {
    let groups = by_experiment(runs);
    let lines: Vec<Line> = groups.iter().map(|(name, runs)| line(&name.to_string(), EXPERIMENT, runs)).collect();
    let lines: Vec<&Line> = lines.iter().collect();
    let x = CHART.x_domain(&lines, &heading.figure)?;
    let y = CHART.y_domain(&lines, &heading.figure)?;
    let y_ticks = y.ticks(|range| linear_ticks(range, 4));
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();
    let baselines = backgrounds(&groups);
    let has_failures = lines.iter().any(|line| !line.failures.is_empty());
    let has_band = groups.iter().any(|(_, group)| is_pooled(group));
    let heading = heading
        .key_if(has_band, EXPERIMENT.swatch(), "median of runs")
        .key_if(has_band, Swatch::Area(BLUE, RANGE_ALPHA), "range of runs")
        .key_if(baselines.iter().any(Option::is_some), BASELINE.swatch(), "baseline")
        .key_if(has_failures, Swatch::Area(VERMILLION, 0.8), "failure rate in the worst run")
        .event_keys(runs);
    let heading = CHART.clip_keys(heading, &lines, y.range);
    let caption = join_notes([
        Some("n: acknowledged operations."),
        heading.figure.zoom_note(),
        has_failures.then_some("Bars: share that failed, at the time of failure (100 % is a quarter of the panel)."),
        runs.iter().any(Run::has_changes).then_some(DAGGER_NOTE),
    ]);
    let layout = Sections::new(&titles, &heading, left_of(&y_ticks), Shape::Flat, (x, y));
    layout.draw(&heading, (&CHART.x_title(x), Some(CHART.y_title())), &caption, |canvas, index, panel, labelled| {
        let (_, group) = &groups[index];
        panel.shade(canvas, first_windows(group), 1.0)?;
        panel.mark_faults(canvas, &group[0].faults)?;
        panel.axes(canvas, &CHART.x_ticks(panel), &panel.y.stacked(y_ticks.clone()), labelled)?;
        if let Some(baseline) = baselines[index] {
            let mut baseline = lines[baseline].clone();
            baseline.pen = BASELINE;
            baseline.traces.retain(|trace| !matches!(trace, Trace::Apart(_)));
            baseline.draw(canvas, panel)?;
        }
        let line = lines[index];
        line.draw_range(canvas, panel, RANGE_ALPHA)?;
        line.draw(canvas, panel)?;
        panel.hints(canvas, line.hints(CHART));
        line.failures.iter().try_for_each(|bin| draw_failures(canvas, panel, bin))?;
        let mut changes = group.iter().flat_map(|run| &run.leader_changes);
        changes.try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
        let runs = counted_runs(group);
        Ok(counts(group, &runs).into_iter().chain([runs]).collect())
    })
}

/// Draws the share that was not acknowledged as a bar that hangs from the upper edge.
fn draw_failures(canvas: &Canvas<'_>, panel: &Panel, bin: &Bin) -> Result<()> {
    let [from, to] = [bin.span_s.0, bin.span_s.1].map(|at_s| panel.x.at(at_s));
    // A share that is too small to be seen is drawn a pixel high.
    let length = (bin.value * 0.25 * (panel.bottom() - panel.top())).max(1.0);
    canvas.rectangle((from, panel.top()), (to, panel.top() + length), VERMILLION, 0.8)
}

/// The number of runs, unless there is only one, and of operations, in a long and a short wording.
fn counts(group: &[&Run], runs: &str) -> [String; 2] {
    let acknowledged: u64 = group.iter().map(|run| run.acknowledged()).sum();
    let due: u64 = group.iter().map(|run| run.due()).sum();
    let of_due = if due == acknowledged { String::new() } else { format!(" of {}", grouped(due)) };
    let runs = if group.len() > 1 || runs.ends_with(DAGGER) { format!("{runs}, ") } else { String::new() };
    [format!("{runs}n = {}{of_due}", grouped(acknowledged)), format!("{runs}n = {}", compact_count(acknowledged))]
}
