//! The axes of plots of lines.

use super::Line;
use crate::Result;
use crate::numbers::{grouped, number};
use crate::plots::axis::{Axis, Tick, dense_log_ticks, extent, linear_ticks, milliseconds};
use crate::plots::cdf::Scale;
use crate::plots::heading::{Heading, Swatch};
use crate::plots::panels::Panel;
use crate::plots::scale::Domain;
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

    pub(in crate::plots) fn x_title(self, x: Domain) -> String {
        let (unit, _) = time_unit(x.range);
        match self {
            Self::Latency => format!("scheduled time ({unit})"),
            Self::Throughput => format!("time ({unit})"),
            Self::Cdf(_) => "response time (ms)".to_owned(),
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

    pub(in crate::plots) fn x_domain(self, lines: &[&Line], figure: &Figure) -> Result<Domain> {
        if self.is_over_time() {
            return Ok(figure.time_axis(lines.iter().map(|line| line.end_s).fold(1e-3, f64::max))?.into());
        }
        let default = padded_extent(lines.iter().flat_map(|line| line.points()).map(|(x, _)| x));
        Domain::for_logarithms(default, YLimits::default(), figure.x_scale)
    }

    pub(in crate::plots) fn y_domain(self, lines: &[&Line], figure: &Figure) -> Result<Domain> {
        match self {
            Self::Latency => figure.latency_domain(padded_extent(values(lines))),
            Self::Throughput => {
                let tops = lines.iter().map(|line| (1.06 * values(&[line]).fold(0.0, f64::max)).min(line.burst_from));
                let top = tops.filter(|&top| top > 0.0).reduce(f64::max).unwrap_or(1.0);
                Domain::for_values(values(lines), top, figure.y_limits, figure.y_scale)
            }
            Self::Cdf(scale) => Ok(scale.range(values(lines), figure.y_limits)?.into()),
        }
    }

    pub(in crate::plots) fn x_ticks(self, panel: &Panel) -> Vec<Tick> {
        if !self.is_over_time() {
            return panel.x.spaced(panel.x.domain().ticks(dense_log_ticks));
        }
        let (from_s, to_s) = panel.x.values;
        let (_, unit_s) = time_unit(panel.x.values);
        let in_units = Panel { x: Axis::new((from_s / unit_s, to_s / unit_s), panel.x.pixels), ..*panel };
        in_units.time_ticks(10).into_iter().map(|tick| Tick { value: tick.value * unit_s, ..tick }).collect()
    }

    pub(in crate::plots) fn y_ticks(self, y: Domain) -> Vec<Tick> {
        y.ticks(|range| match self {
            Self::Latency => dense_log_ticks(range),
            Self::Throughput => linear_ticks(range, 6),
            Self::Cdf(scale) => scale.ticks(range),
        })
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

/// Returns the unit of an axis of time, and its length in seconds.
fn time_unit((from_s, to_s): (f64, f64)) -> (&'static str, f64) {
    let units = [("days", 86_400.0), ("hours", 3600.0)];
    units.into_iter().find(|(_, unit_s)| to_s - from_s >= 3.0 * unit_s).unwrap_or(("s", 1.0))
}
