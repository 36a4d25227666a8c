//! Describes the plot of throughput over time, with a line or a panel for each experiment.

use analyze_measure::per_run::throughput::ThroughputRow;
use analyze_read::Result;
use findings::design::group;

use super::canvas::{BLUE, GREY, RED, SERIES};
use super::heading::{Heading, Swatch};
use super::legend::{Legend, LineKey, Pen, Series};
use super::lines::{Graph, Lane, LaneKind, Lanes, LinePlot, Measure, RANGE_ALPHA, Spread, XAxis, overlay};
use super::panels::join_notes;
use super::titles::{Arrangement, PanelName};
use super::{
    Figure, Picture, PlottedRun, added_baselines, baselines, by_experiment, counted_repeats, counted_runs, counts,
    grouped, split_repeats,
};

/// The most levels that share a panel.
const LEVELS_MAX: usize = 12;
/// The ranges of more lines would merge into a haze.
const BANDS_MAX: usize = 4;

type Run = PlottedRun<Vec<ThroughputRow>>;
type Experiment<'a> = Series<'a, Vec<ThroughputRow>>;

/// Draws the experiments in one panel, or each in a separate one if their lines could not be told apart.
pub fn draw_svg(runs: &[Run], figure: &Figure) -> Result<Picture> {
    let mut experiments: Vec<_> =
        by_experiment(runs).into_iter().map(|(name, runs)| Series { name: name.to_string(), runs }).collect();
    let legend = Legend::new(&experiments, LineKey::Label, figure);
    let on_one_scale = if legend.curves == 1 && legend.levels <= LEVELS_MAX { legend.levels } else { 0 };
    if experiments.len() - on_one_scale > SERIES.len() {
        draw_panels(runs, &experiments, figure)
    } else {
        let added = group(added_baselines(runs), |a, b| a.factors.is_repeat(&b.factors));
        experiments.extend(added.into_iter().map(|runs| Series { name: runs[0].factors.label.clone(), runs }));
        draw_overlay(runs, &experiments, &figure.compact())
    }
}

fn draw_overlay(runs: &[Run], experiments: &[Experiment<'_>], figure: &Figure) -> Result<Picture> {
    let legend = Legend::new(experiments, LineKey::Label, figure);
    let alpha = match experiments.len() {
        1 => RANGE_ALPHA,
        2..=BANDS_MAX => RANGE_ALPHA / 2.0,
        _ => 0.0,
    };
    let lines: Vec<_> = legend.entries.iter().map(|entry| (entry, &experiments[entry.index].runs[..])).collect();
    let mut graph = overlay(Measure::Rate, &lines);
    let mut failures = Vec::new();
    for (entry, runs) in lines {
        add_repeats(&mut graph, &entry.name, entry.pen, alpha, runs);
        failures.push(failure_lane(&entry.name, entry.pen, runs));
    }
    graph.lanes.extend(Lanes::new(LaneKind::Failures, failures));
    let band_colour = if let [entry] = &legend.entries[..] { entry.pen.colour } else { GREY };
    let has_bands = alpha > 0.0 && !count_pooled(experiments).is_empty();
    let heading =
        legend.add_keys(heading(runs, figure)).key_if(has_bands, Swatch::Area(band_colour, 0.3), "range of runs");
    LinePlot::new(Arrangement::untitled(), XAxis::time("time", runs, figure)?, vec![graph], figure)?
        .draw(heading, &notes(runs, experiments, has_bands, figure))
}

fn draw_panels(runs: &[Run], experiments: &[Experiment<'_>], figure: &Figure) -> Result<Picture> {
    let mut names = Vec::new();
    let mut graphs = Vec::new();
    for Series { name, runs } in experiments {
        names.push(PanelName::new(runs, counts(counted_runs(runs), runs.iter().map(|run| run.acknowledged()).sum())));
        let mut graph = Graph::over_time(Measure::Rate, runs);
        graph.add_line(Pen::BACKGROUND, &spread(baselines(runs).iter().flat_map(|run| &run.table)).median);
        add_repeats(&mut graph, name, Pen::solid(BLUE, 1.2), RANGE_ALPHA, runs);
        graph.lanes.extend(Lanes::new(LaneKind::Failures, vec![failure_lane("", Pen::solid(RED, 1.0), runs)]));
        graphs.push(graph);
    }
    let has_bands = !count_pooled(experiments).is_empty();
    let heading = heading(runs, figure)
        .key_if(has_bands, Pen::solid(BLUE, 1.2).swatch(), "median of runs")
        .key_if(has_bands, Swatch::Area(BLUE, RANGE_ALPHA), "range of runs")
        .key_if(runs.iter().any(|run| !run.baselines.is_empty()), Pen::BACKGROUND.swatch(), "baseline");
    let notes = join_notes([
        Some("n: acknowledged operations."),
        figure.zoom_note(),
        Some(&notes(runs, experiments, has_bands, figure)),
    ]);
    LinePlot::new(Arrangement::by_family(&names, figure), XAxis::time("time", runs, figure)?, graphs, figure)?
        .draw(heading, notes.trim())
}

fn add_repeats(graph: &mut Graph, name: &str, pen: Pen, alpha: f64, runs: &[&Run]) {
    for part in split_repeats(runs) {
        let rates = spread(part.iter().flat_map(|run| &run.table));
        if part[0].has_changes() && runs.len() > 1 {
            graph.add_changed_run(name, pen, &rates.median);
        } else {
            graph.add_spread(name, pen, alpha, &rates);
        }
    }
}

/// Combines the throughput of runs. A last bin that the workload did not fill would look like a drop.
pub(super) fn spread<'a>(rows: impl Iterator<Item = &'a ThroughputRow>) -> Spread {
    Spread::new(rows.filter(|row| row.bin.is_whole).map(|row| (row.span_s(), Some(row.ops_per_s))))
}

/// Each bar shows the worst run.
fn failure_lane(name: &str, pen: Pen, runs: &[&Run]) -> Lane {
    let rows = runs.iter().flat_map(|run| {
        run.table.iter().filter(|row| !run.interrupted.is_some_and(|requests| requests.were_due_in(row.span_s())))
    });
    Lane { name: name.to_owned(), pen, bars: Spread::new(rows.map(|row| (row.span_s(), row.not_ok_share))).max }
}

fn heading(runs: &[Run], figure: &Figure) -> Heading {
    let descriptions: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!("Acknowledged operations per second for {}. {}", figure.subject, descriptions.join(" "));
    Heading::from_runs("Throughput", runs, description, figure)
}

/// Returns the number of runs behind each line that is a median.
fn count_pooled(experiments: &[Experiment<'_>]) -> Vec<usize> {
    experiments.iter().map(|line| split_repeats(&line.runs)[0].len()).filter(|&count| count > 1).collect()
}

fn notes(runs: &[Run], experiments: &[Experiment<'_>], has_bands: bool, figure: &Figure) -> String {
    let pooled = count_pooled(experiments);
    let medians = format!("Lines{}: median of {}.", if has_bands { " in bands" } else { "" }, counted_repeats(&pooled));
    let single = if pooled.is_empty() { "One line per run." } else { "Other lines: single runs." };
    let failures = describe_failures(runs.iter(), figure);
    let has_repeats = experiments.iter().any(|line| line.runs.len() > 1);
    join_notes([
        (!pooled.is_empty()).then_some(&medians),
        experiments.iter().any(|line| split_repeats(&line.runs).len() > 1).then_some(single),
        (has_repeats && failures.is_some()).then_some("Bars: the worst run."),
        failures.as_deref(),
    ])
}

/// Counts the failures of the whole runs.
pub(super) fn describe_failures<'a, T: 'a>(
    runs: impl Iterator<Item = &'a PlottedRun<T>> + Clone,
    figure: &Figure,
) -> Option<String> {
    let due: u64 = runs.clone().map(PlottedRun::due).sum();
    let failed: u64 = runs.map(PlottedRun::failed).sum();
    let scope = if figure.range.is_zoomed() { " in the whole runs" } else { "" };
    (failed > 0).then(|| format!("{} of {} requests failed{scope}.", grouped(failed), grouped(due)))
}
