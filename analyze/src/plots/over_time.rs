//! Draws the default plot: for each experiment, latency above throughput and failed requests.
//!
//! Either alone would mislead. At a fixed rate, throughput stays flat until the cluster falls behind. In a closed loop,
//! stalled clients send too few requests to show in a percentile.

mod experiment;
mod panel;

use plotters::style::RGBColor;

use self::experiment::ExperimentLines;
use self::panel::PanelPair;
use super::canvas::{BLUE, GREY, INK, Stroke};
use super::heading::{Heading, Swatch};
use super::lines::legend::Pen;
use super::lines::{Chart, Line, RANGE_ALPHA};
use super::panels::join_notes;
use super::sections::{Sections, Shape, left_of};
use super::{Figure, Picture, PlottedRun, counted_repeats, distinct, group_by_key, shared};
use crate::Result;
use crate::tables::latency::{LatencyRow, SplitLatency};
use crate::tables::throughput::ThroughputRow;

// In grey, the lines of one panel differ in width and lightness.
const MEDIAN: Pen = Pen::solid(BLUE, 2.4);
const P99: Pen = Pen::solid(RGBColor(0xE0, 0x8A, 0x00), 1.2);
const THROUGHPUT: Pen = Pen::solid(INK, 1.6);
const FAILED: Pen = Pen::solid(RGBColor(0xE0, 0x3C, 0x4B), 1.0);
const DEADLINE: Pen = Pen { stroke: Stroke::Dashed, ..FAILED };
const BASELINE: Pen = Pen { stroke: Stroke::DashDotted, ..Pen::solid(GREY, 1.2) };

/// More experiments get a wider picture, in which a family of six has one row.
const MANY_EXPERIMENTS: usize = 20;

/// What is plotted of a run.
#[derive(Debug)]
pub(crate) struct Series {
    pub(crate) latency: Vec<LatencyRow>,
    /// Present if not all requests fared alike.
    pub(crate) split: Option<SplitLatency>,
    pub(crate) throughput: Vec<ThroughputRow>,
    /// Says which members the clients use.
    pub(crate) clients: String,
    /// False for a log that may omit failed requests.
    pub(crate) has_all_failures: bool,
    /// Whether other programs loaded the machine.
    pub(crate) is_disturbed: bool,
}

type Run = PlottedRun<Series>;

/// Draws the runs as SVG, all with the same scales.
pub(crate) fn draw_svg(runs: &[Run], figure: &Figure) -> Result<Picture> {
    let mut groups = group_by_key(runs.iter().map(|run| ((&run.experiment, run.has_changes()), run)));
    groups.sort_by_key(|((_, has_changes), _)| *has_changes);
    groups.sort_by(|(_, a), (_, b)| a[0].factors.order_across_sweeps(&b[0].factors));
    let mut experiments: Vec<_> = groups.into_iter().map(|(_, repeats)| ExperimentLines::new(repeats, runs)).collect();
    experiment::style_groups(&mut experiments);
    let figure = &if experiments.len() > MANY_EXPERIMENTS && figure.width.is_none() {
        Figure { default_width: 1450.0, columns_max: 6, ..figure.clone() }
    } else {
        figure.clone()
    };

    let latencies: Vec<&Line> = experiments.iter().flat_map(ExperimentLines::latencies).collect();
    let rates: Vec<&Line> = experiments.iter().flat_map(|lines| [&lines.throughput, &lines.failed]).collect();
    let time = Chart::Throughput.x_domain(&rates, figure)?;
    let pair = PanelPair::new(
        Chart::Latency.y_domain(&latencies, figure)?,
        Chart::Throughput.y_domain(&rates, figure)?,
        &experiments,
        figure,
    );
    let throughputs = experiments.iter().flat_map(|lines| lines.throughput.points()).map(|(_, rate)| rate);
    let heading = heading(runs, &experiments, figure).clip_keys(pair.rates.range, throughputs);
    let titles: Vec<_> = experiments.iter().map(|lines| lines.title(runs)).collect();
    let left = left_of(&pair.latency_ticks()).max(left_of(&pair.rate_ticks()));
    let layout = Sections::new(&titles, &heading, left, Shape::Stacked(pair.height_min()), (time, pair.latency));
    let x_title = Chart::Throughput.x_title(time);
    layout.draw(&heading, (&x_title, None), &notes(runs, &experiments, figure), |canvas, index, area, labelled| {
        pair.draw(canvas, area, &experiments[index], labelled)?;
        Ok(experiments[index].failure_counts())
    })
}

fn heading(runs: &[Run], experiments: &[ExperimentLines<'_>], figure: &Figure) -> Heading {
    let descriptions: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!(
        "Plot of response time and throughput over time for {}. In the following throughput figures, \
         operations at the very start or end of a fault count only toward the total. {}",
        figure.subject,
        descriptions.join(" ")
    );
    let mut heading = Heading::from_runs("Latency and throughput", runs, description, figure)
        .key(P99.swatch(), "p99")
        .key(MEDIAN.swatch(), "median");
    for (pen, name) in distinct(experiments.iter().flat_map(|lines| &lines.groups).map(|line| (line.pen, &line.name))) {
        heading = heading.key(pen.swatch(), name);
    }
    let deadline_ms = shared(runs.iter().map(|run| run.deadline_ms));
    let deadline = deadline_ms.map_or("deadline".to_owned(), |ms| format!("deadline ({} s)", ms / 1e3));
    heading
        .key(THROUGHPUT.swatch(), "throughput")
        .key_if(
            experiments.iter().any(ExperimentLines::has_failures),
            Swatch::Area(FAILED.colour, 1.0),
            "failed or timed out",
        )
        .key_if(experiments.iter().any(|lines| lines.reached_deadline().is_some()), DEADLINE.swatch(), &deadline)
        .key_if(experiments.iter().any(|lines| lines.baseline.is_some()), BASELINE.swatch(), "median of the baseline")
        .key_if(experiments.len() < runs.len(), Swatch::Area(BLUE, RANGE_ALPHA), "range of runs")
        .event_keys(runs)
        .reelection_key(runs)
}

fn notes(runs: &[Run], experiments: &[ExperimentLines<'_>], figure: &Figure) -> String {
    let counts: Vec<usize> = experiments.iter().map(|lines| lines.runs.len()).collect();
    let has_failures = experiments.iter().any(ExperimentLines::has_failures);
    let bars = if has_failures { "; bars: their mean" } else { "" };
    let repeats = format!("Lines: median of {}{bars}.", counted_repeats(&counts));
    let failures = if runs.iter().all(|run| run.deadline_ms > 0.0) {
        "Failed requests count as the deadline."
    } else {
        "Failed requests count as the slowest."
    };
    let has_empty_bins = runs.iter().flat_map(|run| &run.table.latency).any(|bin| bin.ok + bin.not_ok == 0);
    join_notes([
        (experiments.len() < runs.len()).then_some(&repeats),
        Some("Throughput is plotted when responses arrived, the rest when requests were due."),
        has_failures.then_some(failures),
        has_empty_bins.then_some("Where no request was due, latency lines show the slowest one in flight, if any."),
        describe_long_bins(runs).as_deref(),
        figure.zoom_note(),
    ])
}

/// Long bins smooth short stalls away, so the reader must know about them.
fn describe_long_bins(runs: &[Run]) -> Option<String> {
    let mut lengths_s: Vec<f64> = runs.iter().flat_map(|run| &run.table.latency).map(|bin| bin.length_s).collect();
    lengths_s.sort_by(f64::total_cmp);
    let length = match *lengths_s.get(lengths_s.len() / 2)? {
        ..2.0 => return None,
        length_s @ ..60.0 => format!("{length_s:.0} s"),
        length_s @ ..3600.0 => format!("{:.0} min", length_s / 60.0),
        length_s => format!("{:.0} h", length_s / 3600.0),
    };
    Some(format!("Each point covers {length}."))
}
