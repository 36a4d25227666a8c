//! Turns bins of latency into the graph of one run, or of the repeats of an experiment.

use analyze_measure::per_run::latency::{LatencyRow, Quantiles};

use super::Run;
use crate::plots::canvas::{BLUE, INK, Stroke, VERMILLION};
use crate::plots::legend::Pen;
use crate::plots::lines::{Bin, Graph, Measure, RANGE_ALPHA, Spread};
use crate::plots::marks::Mark;
use crate::plots::{PlottedRun, baselines, split_repeats};

pub(super) const MEDIAN: Pen = Pen::solid(BLUE, 1.4);
/// For the p99 of repeats, and the service time of a run. Its dashes keep it apart from the median in grey.
pub(super) const DASHED: Pen = Pen { stroke: Stroke::Dashed, ..Pen::solid(VERMILLION, 1.2) };
pub(super) const SLOWEST: Pen = Pen { stroke: Stroke::Dotted, ..Pen::solid(INK, 0.8) };
const OUTLINE: Pen = Pen::solid(BLUE, 0.6);
/// Service time is drawn where response time is this many times as long.
const SERVICE_FACTOR_MIN: f64 = 1.5;

pub(in crate::plots) type Percentile = fn(&Quantiles) -> Option<f64>;
pub(in crate::plots) const P50: Percentile = |times| times.p50_ms;
pub(in crate::plots) const P99: Percentile = |times| times.p99_ms;
const MAX: Percentile = |times| times.max_ms;

/// Returns bands between percentiles, out to the slowest and the fastest request of each bin, so that no outlier is lost.
pub(in crate::plots) fn describe_run<T>(run: &PlottedRun<T>, rows: &[LatencyRow]) -> Graph {
    let rows = run.completed(rows);
    let mut graph = Graph::over_time(Measure::Latency, &[run]);
    let percentiles: [Percentile; 5] = [|times| times.min_ms, P50, |times| times.p90_ms, P99, MAX];
    let [min, p50, p90, p99, max] = percentiles.map(|percentile| bins(rows, |row| percentile(&row.response_due)));
    graph.add_band(BLUE, 0.16, &min, &max);
    graph.add_band(BLUE, 0.22, &p50, &p99);
    graph.add_band(BLUE, 0.30, &p50, &p90);
    graph.add_named_line("max", OUTLINE, &max);
    graph.add_named_line("p99", OUTLINE, &p99);
    graph.add_named_line("p50", MEDIAN, &p50);
    graph.add_line(Pen { width: 0.7, ..DASHED }, &service_times(rows, P99));
    graph.add_line(DASHED, &service_times(rows, P50));
    graph.add_path(Pen::solid(BLUE, 2.2), slowest_response(rows).as_slice());
    mark_failures(&mut graph, rows, run.deadline_ms);
    graph
}

pub(super) fn describe_repeats(runs: &[&Run]) -> Graph {
    let mut graph = Graph::over_time(Measure::Latency, runs);
    add_baselines(&mut graph, runs);
    for part in split_repeats(runs) {
        graph.add_line(SLOWEST, &spread(&part, MAX).max);
        for (name, pen, percentile) in [("p99", DASHED, P99), ("p50", MEDIAN, P50)] {
            if part[0].has_changes() {
                graph.add_changed_run(name, pen, &spread(&part, percentile).median);
            } else {
                graph.add_spread(name, pen, RANGE_ALPHA, &spread(&part, percentile));
            }
        }
    }
    runs.iter().for_each(|run| mark_failures(&mut graph, run.completed(&run.table), run.deadline_ms));
    graph
}

pub(super) fn add_baselines(graph: &mut Graph, runs: &[&Run]) {
    graph.add_line(Pen { stroke: Stroke::Dashed, ..Pen::BACKGROUND }, &spread(&baselines(runs), P99).median);
    graph.add_line(Pen::BACKGROUND, &spread(&baselines(runs), P50).median);
}

fn mark_failures(graph: &mut Graph, rows: &[LatencyRow], deadline_ms: f64) {
    for bin in bins(rows, |row| (row.failed > 0).then_some(deadline_ms)) {
        graph.add_mark(Mark::Failed, bin.middle(), INK);
    }
}

fn bins(rows: &[LatencyRow], value: impl Fn(&LatencyRow) -> Option<f64>) -> Vec<Bin> {
    rows.iter().filter_map(|row| Some(Bin { span_s: row.span_s(), value: value(row)? })).collect()
}

fn spread(runs: &[&Run], percentile: Percentile) -> Spread {
    let rows = runs.iter().flat_map(|run| run.completed(&run.table));
    Spread::new(rows.map(|row| (row.span_s(), percentile(&row.response_due))))
}

pub(super) fn slowest_response(rows: &[LatencyRow]) -> Option<(f64, f64)> {
    bins(rows, |row| row.slowest_response_ms).iter().map(Bin::middle).max_by(|a, b| a.1.total_cmp(&b.1))
}

pub(in crate::plots) fn has_service_times(rows: &[LatencyRow]) -> bool {
    [P50, P99].into_iter().any(|percentile| !service_times(rows, percentile).is_empty())
}

/// Returns the service times that differ visibly from the response times. A single bin is too narrow for a line.
pub(super) fn service_times(rows: &[LatencyRow], percentile: Percentile) -> Vec<Bin> {
    let apart = bins(rows, |row| {
        let service = Quantiles { p50_ms: row.service_p50_ms, p99_ms: row.service_p99_ms, ..row.response_due };
        let service_ms = percentile(&service)?;
        (percentile(&row.response_due)? >= SERVICE_FACTOR_MIN * service_ms).then_some(service_ms)
    });
    apart.chunk_by(Bin::is_followed_by).filter(|stretch| stretch.len() > 1).flatten().copied().collect()
}
