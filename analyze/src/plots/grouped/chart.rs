//! What differs between the grouped plots: their panels, lines, axes and words.

use polars::prelude::*;

use super::{Facet, Line, Point, split};
use crate::plots::axis::{Tick, extent, linear_ticks, log_ms, log_ticks};
use crate::plots::cdf::Scale;
use crate::plots::panels::Panel;

/// What a picture shows of a table.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Chart {
    /// Of [`crate::grouped::latency`].
    Latency,
    /// Of [`crate::grouped::throughput`], with the seconds in a bin.
    Throughput(f64),
    /// Of [`crate::grouped::cdf`], with one kind and time for each line.
    Cdf(Scale),
}

fn numbers(rows: &DataFrame, name: &str) -> PolarsResult<Vec<Option<f64>>> {
    Ok(rows.column(name)?.cast(&DataType::Float64)?.f64()?.iter().collect())
}

/// Adds a rate in place of the table's share, which is always 0 or 1 in groups by outcome or error.
fn with_not_ok_rate(seconds: &DataFrame) -> PolarsResult<DataFrame> {
    let not_ok = (col("failed") + col("unknown") + col("unsent")).cast(DataType::Float64);
    seconds.clone().lazy().with_column((not_ok / col("length_s")).alias("not_ok_per_s")).collect()
}

/// Returns the middle of each interval that begins at `start`, and whether a gap lies before it.
fn middles(rows: &DataFrame, start: &str, length_s: f64) -> PolarsResult<Vec<(f64, bool)>> {
    let starts: Vec<f64> = numbers(rows, start)?.into_iter().flatten().collect();
    let follows_gap = |index: usize| index > 0 && starts[index] - starts[index - 1] > 1.5 * length_s;
    Ok((0..starts.len()).map(|index| (starts[index] + length_s / 2.0, follows_gap(index))).collect())
}

impl Chart {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Latency => "Latency",
            Self::Throughput(_) => "Throughput",
            Self::Cdf(_) => "Latency distribution",
        }
    }

    pub(super) fn x_title(self) -> &'static str {
        match self {
            Self::Latency => "scheduled time (s)",
            Self::Throughput(_) => "completion time (s)",
            Self::Cdf(_) => "response time (ms)",
        }
    }

    pub(super) fn y_title(self) -> &'static str {
        match self {
            Self::Latency => "response time (ms)",
            Self::Throughput(_) => "operations per second",
            Self::Cdf(_) => "percentile",
        }
    }

    pub(super) fn note(self) -> &'static str {
        match self {
            Self::Latency => {
                "Failed operations count as the deadline. In bins with fewer than 100 operations, p99 is the maximum."
            }
            Self::Throughput(_) => "An incomplete last bin is omitted.",
            Self::Cdf(_) => "Lines stop early if operations failed or there are too few samples.",
        }
    }

    pub(super) fn facets(self, rows: &DataFrame, line_keys: &[&str], names: &[String]) -> PolarsResult<Vec<Facet>> {
        let panels: Vec<(String, DataFrame, &str)> = match self {
            Self::Latency => vec![
                ("median".to_owned(), rows.clone(), "response_due_p50_ms"),
                ("p99".to_owned(), rows.clone(), "response_due_p99_ms"),
            ],
            Self::Throughput(_) => vec![
                ("acknowledged".to_owned(), rows.clone(), "ops_per_s"),
                ("failed, timed out or not sent".to_owned(), with_not_ok_rate(rows)?, "not_ok_per_s"),
            ],
            Self::Cdf(_) if line_keys.contains(&"phase") => vec![("all phases".to_owned(), rows.clone(), "fraction")],
            Self::Cdf(_) => {
                let phases = split(rows, &["phase"])?.into_iter();
                phases.map(|(phase, rows)| (phase, rows, "fraction")).collect()
            }
        };
        let mut facets = Vec::new();
        for (title, rows, value) in panels {
            let mut lines = Vec::new();
            for (name, rows) in split(&rows, line_keys)? {
                let group = names.iter().position(|known| *known == name).unwrap_or_default();
                lines.push(self.line(&rows, value, group)?);
            }
            facets.push(Facet { title, lines });
        }
        Ok(facets)
    }

    fn line(self, rows: &DataFrame, value: &str, group: usize) -> PolarsResult<Line> {
        let values = numbers(rows, value)?;
        let mut marks = Vec::new();
        // A missing point interrupts the line.
        let mut points: Vec<Option<Point>> = Vec::new();
        match self {
            Self::Latency => {
                let bin_s = rows.column("length_s")?.f64()?.max().unwrap_or_default();
                let bins = middles(rows, "from_s", bin_s)?.into_iter().zip(values).zip(numbers(rows, "not_ok")?);
                for (((x, follows_gap), value_ms), not_ok) in bins {
                    points.extend(follows_gap.then_some(None));
                    points.push(value_ms.map(|value_ms| (x, log_ms(value_ms))));
                    marks.extend((not_ok > Some(0.0)).then_some(x));
                }
            }
            Self::Throughput(bin_s) => {
                let start = if rows.column("from_s").is_ok() { "from_s" } else { "second" };
                let seconds = middles(rows, start, bin_s)?.into_iter().zip(values).zip(numbers(rows, "length_s")?);
                // The rate of a last second that the workload did not fill would be noise.
                let whole = seconds.filter(|(_, length_s)| *length_s >= Some(bin_s));
                points.extend(whole.map(|(((x, _), value), _)| Some((x, value?))));
            }
            Self::Cdf(scale) => {
                let quantiles = numbers(rows, "value_ms")?.into_iter().zip(values);
                points.extend(quantiles.map(|(value_ms, fraction)| Some((log_ms(value_ms?), scale.place(fraction?)?))));
            }
        }
        let pieces = points.split(Option::is_none).map(|piece| piece.iter().flatten().copied().collect()).collect();
        Ok(Line { group, pieces, marks })
    }

    pub(super) fn ranges(self, lines: &[&Line], time_axis: (f64, f64)) -> ((f64, f64), (f64, f64)) {
        let points: Vec<Point> = lines.iter().flat_map(|line| line.pieces.iter().flatten().copied()).collect();
        let x = extent(points.iter().map(|point| point.0)).unwrap_or((0.0, 1.0));
        let y = extent(points.iter().map(|point| point.1)).unwrap_or((0.0, 1.0));
        match self {
            Self::Latency => (time_axis, padded(y)),
            Self::Throughput(_) => (time_axis, (0.0, y.1.max(1.0) * 1.08)),
            Self::Cdf(_) => (padded(x), (0.0, y.1.max(1.0) * 1.03)),
        }
    }

    pub(super) fn ticks(self, panel: &Panel) -> (Vec<Tick>, Vec<Tick>) {
        let y = panel.y.values;
        match self {
            Self::Latency => (panel.time_ticks(8), log_ticks(y)),
            Self::Throughput(_) => (panel.time_ticks(8), linear_ticks(y, 6)),
            Self::Cdf(scale) => (panel.x.spaced(log_ticks(panel.x.values)), scale.ticks(y.1)),
        }
    }
}

fn padded((from, to): (f64, f64)) -> (f64, f64) {
    let room = 0.08 * (to - from).max(0.5);
    (from - room, to + room)
}
