//! Draws throughput over time with a panel for each label, the baselines in grey behind it.

use findings::design::ExperimentName;

use super::{Line, Repeated, Run, X_TITLE, Y_TITLE, counts, ranges, rates, repeat_keys};
use crate::Result;
use crate::plots::axis::linear_ticks;
use crate::plots::canvas::{Anchor, Canvas, FAULT_EDGE, INK, SERIES, Stroke, VERMILLION};
use crate::plots::first_windows;
use crate::plots::heading::{Heading, Swatch};
use crate::plots::panels::{Panel, TICK, join_notes};
use crate::plots::sections::{PanelTitle, Sections, Shape, left_of};
use crate::plots::{DAGGER, DAGGER_NOTE, backgrounds, by_experiment, counted_runs, is_pooled};

pub(super) fn draw_svg(runs: &[Run], lines: &[Line], across: &[Repeated], heading: Heading) -> Result<String> {
    let groups = by_experiment(runs);
    let (x, y) = ranges(lines, &heading.figure)?;
    let y_ticks = linear_ticks(y, 4);
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();
    // What the baselines show stands behind every label.
    let baselines = backgrounds(&groups);
    let has_failures = lines.iter().any(|line| !line.not_ok.is_empty());
    let heading = repeat_keys(heading, groups.iter().any(|(_, group)| is_pooled(group)))
        .key_if(baselines.iter().any(Option::is_some), Swatch::Line((FAULT_EDGE, Stroke::Solid), 1.2), "baseline")
        .key_if(has_failures, Swatch::Area(VERMILLION, 0.8), "failure rate in the worst run")
        .event_keys(runs);
    let caption = join_notes([
        Some("n: acknowledged operations."),
        heading.figure.zoom_note(),
        has_failures.then_some("Bars: share that failed, at the time of failure (100 % is a quarter of the panel)."),
        runs.iter().any(Run::has_changes).then_some(DAGGER_NOTE),
    ]);
    let layout = Sections::new(&titles, &heading, left_of(&y_ticks), Shape::Flat, (x, y));
    layout.draw(&heading, (X_TITLE, Some(Y_TITLE)), &caption, |canvas, at, panel, labelled| {
        let (label, group) = &groups[at];
        panel.shade(canvas, first_windows(group), 1.0)?;
        panel.axes(canvas, &panel.time_ticks(6), &y_ticks, labelled)?;
        let of = |label: &ExperimentName| -> Vec<(&Run, &Line)> {
            runs.iter().zip(lines).filter(|(run, _)| run.experiment == *label).collect()
        };
        let pooled = |at: usize| across.get(at).filter(|_| is_pooled(&groups[at].1));
        if let Some(baseline) = baselines[at] {
            match pooled(baseline) {
                Some(across) => across.line(canvas, panel, FAULT_EDGE, 0.9)?,
                None => {
                    for (_, line) in of(groups[baseline].0).into_iter().filter(|(run, _)| !run.has_changes()) {
                        panel.line(canvas, &line.points, (FAULT_EDGE, Stroke::Solid), 1.0, 0.9)?;
                    }
                }
            }
        }
        let pooled = pooled(at);
        if let Some(across) = pooled {
            across.band(canvas, panel, SERIES[0])?;
            across.line(canvas, panel, SERIES[0], 1.2)?;
        }
        let own = of(label);
        for (run, line) in own.iter().filter(|(run, _)| pooled.is_none() || run.has_changes()) {
            let width = if run.has_changes() { 0.8 } else { 1.2 };
            panel.line(canvas, &line.points, (SERIES[0], Stroke::Solid), 1.0, width)?;
            if let Some(&end) = line.points.last().filter(|_| run.has_changes()) {
                let (x, y) = panel.at(end);
                canvas.text((x + 2.0, y), Anchor::Left, TICK, DAGGER)?;
            }
        }
        let hints = match pooled {
            Some(across) => rates("median of runs", &across.middle),
            None => own.iter().flat_map(|(run, line)| rates(&run.experiment.to_string(), &line.points)).collect(),
        };
        panel.hints(canvas, hints);
        not_acknowledged(canvas, panel, own.iter().map(|(_, line)| *line))?;
        let mut changes = group.iter().flat_map(|run| &run.leader_changes);
        changes.try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
        let runs = counted_runs(group);
        Ok(counts(group, &runs).into_iter().chain([runs]).collect())
    })
}

/// Draws the share that was not acknowledged in whole seconds as bars that hang from the upper edge.
fn not_acknowledged<'a>(canvas: &Canvas<'_>, panel: &Panel, own: impl Iterator<Item = &'a Line>) -> Result<()> {
    let whole = own.flat_map(|line| &line.not_ok).filter(|row| row.is_whole);
    let mut shares = Vec::from_iter(whole.filter_map(|row| Some((row.span_s(), row.not_ok_share?))));
    // Of each second the run with most of it.
    shares.sort_by(|a, b| a.0.0.total_cmp(&b.0.0).then(b.1.total_cmp(&a.1)));
    shares.dedup_by_key(|(span_s, _)| *span_s);
    for ((from_s, to_s), share) in shares {
        let [from, to] = [from_s, to_s].map(|at_s| panel.x.at(at_s));
        // A share that is too small to be seen is drawn a pixel high.
        let length = (share * 0.25 * (panel.bottom() - panel.top())).max(1.0);
        canvas.rectangle((from, panel.top()), (to, panel.top() + length), VERMILLION, 0.8)?;
    }
    Ok(())
}
