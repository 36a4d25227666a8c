//! Reads a line from the rows of a grouped table.

use polars::prelude::*;

use crate::plots::PlottedRun;
use crate::plots::axis::log_ms;
use crate::plots::cdf::Scale;
use crate::plots::lines::legend::Entry;
use crate::plots::lines::{Bin, Line, Trace};
use crate::tables::metric::Metric;

/// About one for each pixel.
const BINS_MAX: usize = 900;

/// What a panel shows of a table.
#[derive(Clone, Copy)]
pub(super) enum Measure {
    Throughput,
    FailureRate,
    Latency(Metric),
    /// With its phase, unless each line has only one.
    Distribution(Scale, Option<&'static str>),
}

impl Measure {
    pub(super) fn in_phase(self, phase: &'static str) -> Self {
        if let Self::Distribution(scale, _) = self { Self::Distribution(scale, Some(phase)) } else { self }
    }

    pub(super) fn line(self, rows: &DataFrame, entry: &Entry, runs: &[&PlottedRun], bin_s: f64) -> PolarsResult<Line> {
        // Events have no place on an axis of response time.
        let runs = if matches!(self, Self::Distribution(..)) { &[] } else { runs };
        let mut line = Line::new(&entry.name, entry.pen, runs);
        let trace = match self {
            Self::Throughput => {
                line.failures = bins(rows, col("not_ok_share"), bin_s)?;
                whole_bins(bins(rows, col("ops_per_s"), bin_s)?, line.end_s)
            }
            Self::FailureRate => {
                let failed = (col("failed") + col("unknown") + col("unsent")).cast(DataType::Float64);
                whole_bins(bins(rows, failed / col("length_s"), bin_s)?, line.end_s)
            }
            Self::Latency(metric) => {
                line.failures = bins(rows, col("not_ok").cast(DataType::Float64) / (col("ok") + col("not_ok")), bin_s)?;
                let times = bins(rows, col(metric.column()), bin_s)?;
                Trace::OverTime(times.into_iter().map(|bin| Bin { value: log_ms(bin.value), ..bin }).collect())
            }
            Self::Distribution(scale, phase) => distribution(rows, scale, phase)?,
        };
        line.traces.push(trace);
        line.failures.retain(|bin| bin.value > 0.0);
        Ok(line)
    }
}

/// A last bin that the workload did not fill would look like a drop. The bins of a long run are joined.
fn whole_bins(mut bins: Vec<Bin>, end_s: f64) -> Trace {
    bins.retain(|bin| bin.span_s.1 <= end_s + 1e-9);
    let joined = bins.chunks(bins.len().div_ceil(BINS_MAX).max(1)).map(|bins| Bin {
        span_s: (bins[0].span_s.0, bins[bins.len() - 1].span_s.1),
        value: bins.iter().map(|bin| bin.value).sum::<f64>() / bins.len() as f64,
    });
    Trace::OverTime(joined.collect())
}

fn bins(rows: &DataFrame, value: Expr, bin_s: f64) -> PolarsResult<Vec<Bin>> {
    let start = if rows.column("from_s").is_ok() { "from_s" } else { "second" };
    let bins = pairs(rows.clone().lazy(), col(start), value)?.into_iter();
    Ok(bins.filter_map(|(from_s, value)| Some(Bin { span_s: (from_s, from_s + bin_s), value: value? })).collect())
}

fn distribution(rows: &DataFrame, scale: Scale, phase: Option<&str>) -> PolarsResult<Trace> {
    let is_in_phase = phase.map_or(lit(true), |phase| col("phase").eq(lit(phase)));
    let quantiles = pairs(rows.clone().lazy().filter(is_in_phase), col("fraction"), col("value_ms"))?;
    let points = quantiles.iter().filter_map(|&(fraction, value_ms)| Some((log_ms(value_ms?), scale.place(fraction)?)));
    Ok(Trace::Distribution {
        points: points.collect(),
        has_failures: quantiles.iter().any(|(_, value_ms)| value_ms.is_none()),
    })
}

fn pairs(rows: LazyFrame, key: Expr, value: Expr) -> PolarsResult<Vec<(f64, Option<f64>)>> {
    let table =
        rows.select([key.alias("key"), value.alias("value")].map(|column| column.cast(DataType::Float64))).collect()?;
    Ok(table.column("key")?.f64()?.into_no_null_iter().zip(table.column("value")?.f64()?.iter()).collect())
}
