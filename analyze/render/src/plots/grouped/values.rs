//! Reads the lines of a graph from the rows of grouped tables.

use findings::Quantity;
use polars::prelude::*;

use crate::plots::PlottedRun;
use crate::plots::cdf::{Curve, Scale};
use crate::plots::legend::Entry;
use crate::plots::lines::{Bin, Graph, Lane, LaneKind, Lanes, Measure, overlay};

/// About one for each pixel.
const BINS_MAX: usize = 900;

/// What a panel shows of a table.
#[derive(Clone, Copy)]
pub(super) enum Content {
    Throughput,
    FailureRate,
    Latency(Quantity),
    /// With its phase, unless the lines have different ones.
    Distribution(Scale, Option<&'static str>),
}

/// The rows of one line.
pub(super) struct LineRows<'a> {
    pub(super) entry: &'a Entry,
    pub(super) runs: &'a [&'a PlottedRun],
    pub(super) rows: &'a DataFrame,
    /// The rows of all lines of its pool. Bins are in order of time.
    pub(super) pool_rows: &'a DataFrame,
    /// The phase whose distribution stands for the runs.
    pub(super) phase: Option<&'static str>,
}

/// A graph, and what the notes must explain about it.
pub(super) struct Facet {
    pub(super) graph: Graph,
    pub(super) has_failures: bool,
    /// Whether a line is broken or missing.
    pub(super) has_gaps: bool,
}

impl Content {
    pub(super) fn read(self, lines: &[LineRows<'_>], bin_s: f64) -> PolarsResult<Facet> {
        match self {
            Self::Throughput => read_bins(self, lines, col("ops_per_s"), col("not_ok_share"), bin_s),
            Self::FailureRate => {
                let failed = col("failed").cast(DataType::Float64);
                read_bins(self, lines, failed / col("length_s"), lit(0.0), bin_s)
            }
            Self::Latency(metric) => {
                let failed_share = col("failed").cast(DataType::Float64) / (col("ok") + col("failed"));
                read_bins(self, lines, col(metric.column()), failed_share, bin_s)
            }
            Self::Distribution(scale, phase) => read_distributions(scale, phase, lines),
        }
    }
}

fn read_bins(
    content: Content,
    lines: &[LineRows<'_>],
    value: Expr,
    failed_share: Expr,
    bin_s: f64,
) -> PolarsResult<Facet> {
    let measure = if let Content::Latency(_) = content { Measure::Latency } else { Measure::Rate };
    let mut graph = overlay(measure, &lines.iter().map(|line| (line.entry, line.runs)).collect::<Vec<_>>());
    let mut has_gaps = false;
    let mut lanes = Vec::new();
    for line @ &LineRows { entry, runs, .. } in lines {
        let mut values = bins(line, value.clone(), bin_s)?;
        let mut bars = bins(line, failed_share.clone(), bin_s)?;
        has_gaps |= values.chunk_by(Bin::is_followed_by).count() > 1;
        for requests in runs.iter().filter_map(|run| run.interrupted) {
            bars.retain(|bin| !requests.were_due_in(bin.span_s));
            // Only acknowledgements do not depend on the requests that were cut off.
            if !matches!(content, Content::Throughput) {
                values.retain(|bin| !requests.were_due_in(bin.span_s));
            }
        }
        if measure == Measure::Rate {
            values = whole_bins(values, runs.iter().map(|run| run.end_s).fold(0.0, f64::max));
        }
        graph.add_named_line(&entry.name, entry.pen, &values);
        lanes.push(Lane { name: entry.name.clone(), pen: entry.pen, bars });
    }
    let failures = Lanes::new(LaneKind::Failures, lanes);
    let has_failures = failures.is_some();
    graph.lanes.extend(failures);
    Ok(Facet { graph, has_failures, has_gaps })
}

fn read_distributions(scale: Scale, phase: Option<&str>, lines: &[LineRows<'_>]) -> PolarsResult<Facet> {
    let mut facet = Facet { graph: Graph::new(Measure::Percentile(scale)), has_failures: false, has_gaps: false };
    for line in lines {
        let is_in_phase = phase.or(line.phase).map_or(lit(true), |phase| col("phase").eq(lit(phase)));
        let curve = Curve::new(
            &pairs(line.rows.clone().lazy().filter(is_in_phase), col("fraction"), col("response_due_ms"))?,
            scale,
        );
        curve.add_to(&mut facet.graph, &line.entry.name, line.entry.pen);
        facet.has_gaps |= curve.points.is_empty();
    }
    Ok(facet)
}

/// A last bin that the workload did not fill would look like a drop. The bins of a long run are joined.
fn whole_bins(mut bins: Vec<Bin>, end_s: f64) -> Vec<Bin> {
    bins.retain(|bin| bin.span_s.1 <= end_s + 1e-9);
    let joined = bins.chunks(bins.len().div_ceil(BINS_MAX).max(1)).map(|bins| Bin {
        span_s: (bins[0].span_s.0, bins[bins.len() - 1].span_s.1),
        value: bins.iter().map(|bin| bin.value).sum::<f64>() / bins.len() as f64,
    });
    joined.collect()
}

/// Each bin ends where the next one of its pool begins, because bins are cut at faults.
fn bins(line: &LineRows<'_>, value: Expr, bin_s: f64) -> PolarsResult<Vec<Bin>> {
    let starts_s: Vec<f64> = line.pool_rows.column("from_s")?.f64()?.into_no_null_iter().collect();
    let bins = pairs(line.rows.clone().lazy(), col("from_s"), value)?.into_iter().filter_map(|(from_s, value)| {
        let next_s = starts_s.get(starts_s.partition_point(|&start_s| start_s <= from_s));
        Some(Bin { span_s: (from_s, next_s.copied().unwrap_or(from_s + bin_s)), value: value? })
    });
    Ok(bins.collect())
}

fn pairs(rows: LazyFrame, key: Expr, value: Expr) -> PolarsResult<Vec<(f64, Option<f64>)>> {
    let table =
        rows.select([key.alias("key"), value.alias("value")].map(|column| column.cast(DataType::Float64))).collect()?;
    Ok(table.column("key")?.f64()?.into_no_null_iter().zip(table.column("value")?.f64()?.iter()).collect())
}
