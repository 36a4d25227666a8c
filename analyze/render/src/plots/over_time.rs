//! Describes the default plot: for each experiment, latency above throughput and failed requests.
//!
//! Either alone would mislead. At a fixed rate, throughput stays flat until the cluster falls behind. In a closed loop,
//! stalled clients send too few requests to show in a percentile.

mod experiment;

use std::sync::Arc;

use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::per_run::split::SplitSeries;
use analyze_measure::per_run::throughput::ThroughputRow;
use analyze_read::Result;
use findings::{Level, Quantity};
use plotters::style::RGBColor;

use self::experiment::Experiment;
use super::canvas::{BLUE, GREEN, GREY, INK, ORDERED, RED, SERIES, Stroke};
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::lines::{Graph, LinePlot, RANGE_ALPHA, Tier, XAxis};
use super::panels::join_notes;
use super::titles::Arrangement;
use super::{Figure, Picture, PlottedRun, counted_repeats, distinct, group_by_key, shared};

// In grey, the lines of one panel differ in width and lightness.
const MEDIAN: Pen = Pen::solid(BLUE, 2.4);
const TAIL: Pen = Pen::solid(RGBColor(0xE0, 0x8A, 0x00), 1.2);
const THROUGHPUT: Pen = Pen::solid(INK, 1.6);
const DEADLINE: Pen = Pen { stroke: Stroke::Dashed, ..Pen::solid(RED, 1.0) };
const BASELINE: Pen = Pen { stroke: Stroke::DashDotted, ..Pen::solid(GREY, 1.2) };
const BASELINE_TAIL: Pen = Pen { stroke: Stroke::Dotted, ..BASELINE };
const GROUP_COLOURS: [RGBColor; 5] = [ORDERED[5], GREEN, SERIES[3], RGBColor(0x7A, 0x4A, 0x12), SERIES[6]];

/// More experiments get a wider picture, in which a family of six has one row.
const MANY_EXPERIMENTS: usize = 20;

/// What is plotted of a run.
#[derive(Debug, Clone)]
pub struct Series {
    /// Latency in bins of time.
    pub latency: Vec<LatencyRow>,
    /// Present if not all requests fared alike.
    pub split: Option<SplitSeries>,
    /// Throughput in bins of time.
    pub throughput: Vec<ThroughputRow>,
    /// Says which members the clients use.
    pub clients: String,
    /// The overview's values for the run and its repeats, if they were measured.
    pub p99: Option<Arc<Level>>,
    /// The overview's share of failed requests.
    pub failed_share: Option<Arc<Level>>,
    /// Its throughput, at a fixed rate.
    pub achieved_rate: Option<Arc<Level>>,
    /// What happened to their leases, lock and watches, if that was harm. No line shows it.
    pub other_harms: Arc<[(Quantity, Level)]>,
    /// Whether other programs loaded the machine.
    pub is_disturbed: bool,
}

type Run = PlottedRun<Series>;

/// Draws the runs as SVG, all with the same scales.
pub fn draw_svg(runs: &[Run], figure: &Figure) -> Result<Picture> {
    let mut groups = group_by_key(runs.iter().map(|run| ((&run.experiment, run.has_changes()), run)));
    groups.sort_by_key(|((_, has_changes), _)| *has_changes);
    groups.sort_by(|(_, a), (_, b)| a[0].factors.order_across_sweeps(&b[0].factors));
    let experiments: Vec<_> = groups.into_iter().map(|(_, repeats)| Experiment::new(repeats)).collect();
    let figure = &if experiments.len() > MANY_EXPERIMENTS && figure.width.is_none() {
        Figure { default_width: 1450.0, columns_max: 6, ..figure.clone() }
    } else {
        figure.clone()
    };

    let groups = group_names(&experiments);
    let latencies: Vec<_> = experiments
        .iter()
        .map(|experiment| experiment.latency_graph(figure, |name| group_pen(name, &groups)))
        .collect();
    let rates =
        experiments.iter().map(|experiment| experiment.throughput_graph(figure, |name| group_pen(name, &groups)));
    let mut rates = Tier::new(rates.collect(), figure)?;
    rates.title = "requests/s".to_owned();
    let heading = heading(runs, &experiments, &latencies, figure);
    let names: Vec<_> = experiments.iter().map(|experiment| experiment.name(runs)).collect();
    let plot = LinePlot {
        arrangement: Arrangement::by_family(&names, figure),
        x: XAxis::time("time", runs, figure)?,
        main: Tier::new(latencies, figure)?,
        lower: Some(rates),
    };
    plot.draw(heading, &notes(runs, &experiments, figure))
}

fn group_names<'a>(experiments: &'a [Experiment<'_>]) -> Vec<&'a str> {
    distinct(experiments.iter().flat_map(|experiment| &experiment.groups).map(|group| group.name.as_str()))
}

/// Gives each group of requests one pen in all panels.
fn group_pen(name: &str, names: &[&str]) -> Pen {
    let index = names.iter().take_while(|other| **other != name).count();
    let stroke = [Stroke::Dashed, Stroke::Dotted][index % 2];
    Pen { colour: GROUP_COLOURS[index % GROUP_COLOURS.len()], stroke, width: 1.7 }
}

fn has_failures(experiments: &[Experiment<'_>]) -> bool {
    experiments.iter().any(|experiment| !experiment.failure_rates.is_empty())
}

fn heading(runs: &[Run], experiments: &[Experiment<'_>], latencies: &[Graph], figure: &Figure) -> Heading {
    let descriptions: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!(
        "Plot of response time and throughput over time for {}. In the following throughput figures, \
         operations at the very start or end of a fault count only toward the total. {}",
        figure.subject,
        descriptions.join(" ")
    );
    let mut heading = Heading::from_runs("Latency and throughput", runs, description, figure)
        .key(TAIL.swatch(), "p99")
        .key(MEDIAN.swatch(), "median");
    let groups = group_names(experiments);
    for name in &groups {
        heading = heading.key(group_pen(name, &groups).swatch(), name);
    }
    let has_baselines = experiments.iter().any(|experiment| !experiment.baselines.is_empty());
    let has_deadline = experiments.iter().zip(latencies).any(|(experiment, graph)| experiment.reaches_deadline(graph));
    let deadline_ms = shared(runs.iter().map(|run| run.deadline_ms));
    let deadline = deadline_ms.map_or("deadline".to_owned(), |ms| format!("deadline ({} s)", ms / 1e3));
    heading
        .key(THROUGHPUT.swatch(), "throughput")
        .key_if(has_failures(experiments), Swatch::Area(RED, 1.0), "failed or timed out")
        .key_if(has_deadline, DEADLINE.swatch(), &deadline)
        .key_if(has_baselines, BASELINE.swatch(), "median of the baseline")
        .key_if(has_baselines, BASELINE_TAIL.swatch(), "its p99")
        .key_if(experiments.len() < runs.len(), Swatch::Area(BLUE, RANGE_ALPHA), "range of runs")
}

fn notes(runs: &[Run], experiments: &[Experiment<'_>], figure: &Figure) -> String {
    let counts: Vec<usize> = experiments.iter().map(|experiment| experiment.runs.len()).collect();
    let has_failures = has_failures(experiments);
    let bars = if has_failures { "; bars: their mean" } else { "" };
    let repeats = format!("Lines: median of {}{bars}.", counted_repeats(&counts));
    let failures = if runs.iter().all(|run| run.deadline_ms > 0.0) {
        "Failed requests count as the deadline."
    } else {
        "Failed requests count as the slowest."
    };
    let sides = runs.iter().flat_map(|run| &run.table.split).flat_map(|split| &split.sides);
    let mut bins = runs.iter().flat_map(|run| &run.table.latency).chain(sides.flat_map(|side| &side.latency));
    let has_empty_bins = bins.any(|bin| bin.ok + bin.failed == 0);
    let mut groups = experiments.iter().flat_map(|experiment| &experiment.groups);
    let has_group_rates = groups.any(|group| !group.throughput.median.is_empty());
    join_notes([
        (experiments.len() < runs.len()).then_some(&repeats),
        Some("Throughput is plotted when responses arrived, the rest when requests were due."),
        has_group_rates.then_some("Coloured lines of throughput: the same requests as above."),
        has_failures.then_some(failures),
        has_empty_bins.then_some("Where no request was due, latency lines show the slowest one in flight, if any."),
        describe_long_bins(runs).as_deref(),
        runs.iter().any(|run| !run.windows_s.is_empty()).then_some("Numbers: during the fault."),
        figure.range.is_zoomed().then_some("The numbers ignore the zoom."),
    ])
}

/// Long bins smooth short stalls away, so the reader must know about them.
fn describe_long_bins(runs: &[Run]) -> Option<String> {
    let mut lengths_s: Vec<f64> = runs.iter().flat_map(|run| &run.table.latency).map(|bin| bin.bin.length_s).collect();
    lengths_s.sort_by(f64::total_cmp);
    let length = match *lengths_s.get(lengths_s.len() / 2)? {
        ..2.0 => return None,
        length_s @ ..60.0 => format!("{length_s:.0} s"),
        length_s @ ..3600.0 => format!("{:.0} min", length_s / 60.0),
        length_s => format!("{:.0} h", length_s / 3600.0),
    };
    Some(format!("Each point covers {length}."))
}
