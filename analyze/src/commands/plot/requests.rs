//! The plots of single requests: `requests` and `histogram`.

use analyze_measure::grouped::requests::{self, APP_COLUMNS, Grid};
use analyze_measure::grouped::{Grouping, Key, OperationKey, PooledRun};
use analyze_measure::model::select::{all, map, select};
use analyze_measure::model::{Analysis, Needs, Pooling, RunAnalysis};
use analyze_measure::per_run::seconds;
use analyze_measure::per_run::time_bins::longest_ns;
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::requests::{COLOURS, RequestCounts, RequestPanel, histogram, scatter};
use analyze_render::plots::{Figure, PlottedRun, Plotter};
use findings::design::group_order;
use polars::prelude::*;

use super::baselines::{has_whole_run_fault, open_missing_baselines};
use super::{Data, Drawn, PlotKind, PlotOptions, find_run};
use crate::commands::app::select_with_app;
use crate::commands::grouped::notes;

const PANELS_MAX: usize = 100;

pub(super) fn draw(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let is_histogram = options.kind == Some(PlotKind::Histogram);
    if options.app && selection.of_kind.is_some() {
        let problem =
            OptionName::App + " cannot be combined with a kind of etcd operation\nhint: select requests by name with ";
        return Err(Error::usage(problem + OptionName::Where + " \"kind = 'NAME'\""));
    }
    let mut opened = if options.app {
        select_with_app(selection, messages)?
    } else {
        select(selection, CapacityRuns::LeaveOut, messages)?
    };
    let grouping = options.grouping.select_runs(&mut opened.runs, messages)?;
    check_grouping(&grouping, options.app)?;
    let (from_s, to_s) = figure.time_axis(seconds(longest_ns(opened.iter()).max(1)))?;
    let added = if !options.app && has_whole_run_fault(&opened) {
        open_missing_baselines(&opened, &options.grouping, messages)?
    } else {
        Vec::new()
    };
    opened.runs.extend(added.iter().cloned());
    let analysis = Analysis::from_runs(&opened, &Needs::new(&[]), messages)?;
    let pools_repeats = !grouping.has("run") && (is_histogram || grouping.pools_runs());
    let mut panels = analysis.repeats(if pools_repeats { Pooling::Repeats } else { Pooling::Run });
    panels.sort_by(|a, b| a[0].factors.order_across_sweeps(&b[0].factors));
    let (mut baselines, mut panels): (Vec<_>, Vec<_>) =
        panels.into_iter().partition(|runs| is_among(&added, runs[0].name()));
    if panels.len() > PANELS_MAX {
        let problem = format!("the plot would have {} panels (at most {PANELS_MAX})", panels.len());
        return Err(Error::usage(Message::from(problem) + "\nhint: select fewer runs with " + OptionName::Pattern));
    }
    // One panel is enough to show what is normal.
    baselines.dedup_by_key(|runs| &runs[0].experiment);
    panels.extend(baselines);
    let mut counts = count(&panels, &opened, &PlotOptions { grouping, ..options.clone() }, messages)?;
    check_groups(&counts)?;

    let scope = [
        options.app.then(|| "to the application".to_owned()),
        selection.of_kind.map(|kind| format!("of the kind {kind}")),
        figure.range.is_zoomed().then(|| format!("due from {from_s} to {to_s} s")),
        options.grouping.condition.as_ref().map(|condition| format!("where {}", condition.as_str())),
    ];
    let scope = Vec::from_iter(scope.into_iter().flatten()).join(", ");
    if counts.panels.iter().all(|panel| panel.layers.is_empty() || is_among(&added, &panel.runs[0].run)) {
        let problem = format!("nothing to plot: after the warm-up, there are no requests {scope}");
        return Err(Error::nothing(format!(
            "{}\nhint: {} counts the requests",
            problem.trim_end(),
            selection.suggest("summary")
        )));
    }
    counts.scope = (!scope.is_empty()).then(|| format!("Only requests {scope}."));
    messages.note_all(notes(&Grouping { condition: None, ..options.grouping.clone() }, &opened, false, pools_repeats));
    let draw_svg = if is_histogram { histogram::draw_svg } else { scatter::draw_svg };
    let picture = Plotter::new(&analysis, figure, messages).requests(&counts, draw_svg)?;
    let mut tables = Vec::new();
    for (name, is_added) in [("cells", false), ("baselines", true)] {
        let panels: Vec<_> =
            counts.panels.iter().filter(|panel| is_among(&added, &panel.runs[0].run) == is_added).collect();
        if panels.iter().any(|panel| !panel.layers.is_empty()) {
            tables.push(Data::new(name, frame(&panels, &counts.grid)?));
        }
    }
    Ok(Drawn { picture, run: None, tables })
}

fn is_among(runs: &[Run], name: &str) -> bool {
    runs.iter().any(|run| run.listed.run == name)
}

/// Counts the requests of each panel.
pub(in crate::commands) fn count(
    panels: &[Vec<&RunAnalysis>],
    opened: &[Run],
    options: &PlotOptions,
    messages: &mut Messages,
) -> Result<RequestCounts> {
    let range = options.range();
    let end_ns = panels.iter().flatten().map(|run| run.info.phases.end_ns()).max().unwrap_or(0);
    // Cells are no larger than a dot, and panels are smaller if there are several.
    let mut grid = Grid { range, end_ns, columns: if panels.len() > 4 { 500 } else { 1000 }, rows_per_decade: 100 };
    let mut grouping = options.grouping.clone();
    let keys = grouping.key_columns();
    if options.kind == Some(PlotKind::Histogram) {
        grid = Grid { columns: 1, rows_per_decade: 10, ..grid };
        grouping.by.push(Key::Operation(OperationKey::Phase));
    }
    let runs =
        Vec::from_iter(panels.iter().enumerate().flat_map(|(index, runs)| runs.iter().map(move |&run| (index, run))));
    let counted = map(&runs, messages, |&(index, run)| {
        let pooled = PooledRun { run: find_run(opened, run), info: run.info.clone() };
        let mut plotted = PlottedRun::new(run, ());
        if let Some(app) = pooled.run.app_name().filter(|_| options.app) {
            plotted.workload = format!("application {app}");
        }
        Ok((index, plotted, requests::count(&pooled, &grouping, &grid, options.app)?))
    })?;
    let mut panels = Vec::from_iter(panels.iter().map(|_| RequestPanel::default()));
    for (index, run, layers) in counted {
        panels[index].runs.push(run);
        panels[index].layers.extend(layers);
    }
    panels.retain(|panel| !panel.runs.is_empty());
    let mut groups = Vec::from_iter(panels.iter().flat_map(|panel| &panel.layers).map(|layer| layer.name(&keys)));
    groups.sort_by(|a, b| group_order(a, b));
    groups.dedup();
    Ok(RequestCounts { panels, grid, keys, groups, scope: None, is_app: options.app })
}

fn check_grouping(grouping: &Grouping, is_app: bool) -> Result<()> {
    if let Some(factor) =
        grouping.factors().iter().find(|factor| !["run", "label", "experiment"].contains(&factor.name))
    {
        let problem = format!(" {}: this plot has a panel for each run or label", factor.name);
        return Err(Error::usage(OptionName::By + problem + "\nhint: use run, label, member, role or kind"));
    }
    let filtered = Vec::from_iter(grouping.condition.iter().flat_map(|condition| condition.columns()));
    let mut columns = grouping.key_columns().into_iter().chain(filtered.iter().map(PlSmallStr::as_str));
    if let Some(column) = columns.find(|column| is_app && !APP_COLUMNS.contains(column)) {
        let problem = format!(": an application's requests have no {column}\nhint: use kind, phase or outcome");
        return Err(Error::usage(OptionName::App + problem));
    }
    Ok(())
}

fn check_groups(counts: &RequestCounts) -> Result<()> {
    if counts.groups.len() <= COLOURS.len() {
        return Ok(());
    }
    let keys = counts.keys.join(",");
    let problem = format!(" {keys}: the plot would need {} colours (at most {})", counts.groups.len(), COLOURS.len());
    Err(Error::usage(OptionName::By + problem + "\nhint: use fewer keys, or select groups with " + OptionName::Where))
}

fn frame(panels: &[&RequestPanel], grid: &Grid) -> Result<DataFrame> {
    let mut frames = Vec::new();
    for RequestPanel { runs, layers } in panels {
        let first = &runs[0];
        let names = df!(
            "label" => [first.factors.label.as_str()],
            "experiment" => [first.experiment.within_sweep()],
            "sweep" => [first.factors.sweep.as_deref()],
        )?;
        for layer in layers {
            frames.push(layer.frame(&names, grid)?);
        }
    }
    all(frames)
}
