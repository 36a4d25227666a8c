//! The axes of plots of lines.

use super::Line;
use crate::Result;
use crate::numbers::{grouped, number};
use crate::plots::axis::{Tick, dense_log_ticks, extent, linear_ticks, milliseconds};
use crate::plots::cdf::Scale;
use crate::plots::heading::{Heading, Swatch};
use crate::plots::panels::Panel;
use crate::plots::{Figure, YLimits};

/// What the lines show. Response times are log10 of milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Chart {
    Latency,
    Throughput,
    Cdf(Scale),
}

impl Chart {
    pub(in crate::plots) fn title(self) -> &'static str {
        match self {
            Self::Latency => "Latency",
            Self::Throughput => "Throughput",
            Self::Cdf(_) => "Latency distribution",
        }
    }

    pub(in crate::plots) fn x_title(self) -> &'static str {
        match self {
            Self::Latency => "scheduled time (s)",
            Self::Throughput => "time (s)",
            Self::Cdf(_) => "response time (ms)",
        }
    }

    pub(in crate::plots) fn y_title(self) -> &'static str {
        match self {
            Self::Latency => "response time (ms)",
            Self::Throughput => "throughput (ops/s)",
            Self::Cdf(_) => "percentile",
        }
    }

    pub(in crate::plots) fn is_over_time(self) -> bool {
        !matches!(self, Self::Cdf(_))
    }

    /// Formats the value of a bin of time.
    pub(super) fn format(self, value: f64) -> String {
        if self == Self::Latency { format!("{} ms", milliseconds(value)) } else { format!("{} ops/s", number(value)) }
    }

    pub(in crate::plots) fn x_range(self, lines: &[&Line], figure: &Figure) -> Result<(f64, f64)> {
        if self.is_over_time() {
            return figure.time_axis(lines.iter().map(|line| line.end_s).fold(1e-3, f64::max));
        }
        Ok(padded_extent(lines.iter().flat_map(|line| line.points()).map(|(x, _)| x)))
    }

    pub(in crate::plots) fn y_range(self, lines: &[&Line], limits: YLimits) -> Result<(f64, f64)> {
        match self {
            Self::Latency => limits.logarithmic(padded_extent(values(lines))),
            Self::Throughput => {
                let tops = lines.iter().map(|line| (1.06 * values(&[line]).fold(0.0, f64::max)).min(line.burst_from));
                limits.linear((0.0, tops.fold(1.0, f64::max)))
            }
            Self::Cdf(scale) => scale.range(values(lines), limits),
        }
    }

    pub(super) fn x_ticks(self, panel: &Panel) -> Vec<Tick> {
        if self.is_over_time() { panel.time_ticks(10) } else { panel.x.spaced(dense_log_ticks(panel.x.values)) }
    }

    pub(super) fn y_ticks(self, range: (f64, f64)) -> Vec<Tick> {
        match self {
            Self::Latency => dense_log_ticks(range),
            Self::Throughput => linear_ticks(range, 6),
            Self::Cdf(scale) => scale.ticks(range),
        }
    }

    /// Explains the marks of clipped values. The key of a burst gives its height.
    pub(in crate::plots) fn clip_keys(self, heading: Heading, lines: &[&Line], range: (f64, f64)) -> Heading {
        match extent(values(lines)) {
            Some((low, peak)) if self == Self::Throughput && low >= range.0 && peak > range.1 => heading
                .key(Swatch::Arrowhead { is_upward: true }, &format!("clipped, peak {}", grouped(peak.round() as u64))),
            _ => heading.clip_keys(range, values(lines)),
        }
    }
}

fn values(lines: &[&Line]) -> impl Iterator<Item = f64> {
    lines.iter().flat_map(|line| line.points()).map(|(_, y)| y)
}

fn padded_extent(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let (from, to) = extent(values).unwrap_or((0.0, 1.0));
    let room = 0.04 * (to - from).max(1.0);
    (from - room, to + room)
}
