//! What the y axis of a graph shows.

use analyze_read::Result;
use analyze_read::numbers::{grouped, number};
use run_folder::units::Unit;

use super::Graph;
use crate::plots::Figure;
use crate::plots::axis::{
    LABELLED_DECADES_MAX, Tick, dense_log_ticks, linear_ticks, log_ms, log_ticks, milliseconds, padded_extent,
};
use crate::plots::cdf::Scale;
use crate::plots::scale::Domain;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::plots) enum Measure {
    /// In milliseconds.
    #[default]
    Latency,
    /// In requests per second.
    Rate,
    /// Throughput, where 1 is normal.
    RelativeRate,
    /// The number of pending requests.
    Backlog,
    /// Its values are positions on this scale.
    Percentile(Scale),
}

impl Measure {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Latency => "response time (ms)",
            Self::Rate => "throughput (ops/s)",
            Self::RelativeRate => "relative throughput",
            Self::Backlog => "backlog",
            Self::Percentile(_) => "percentile",
        }
    }

    /// Returns the position of a value in the axis's domain.
    pub(in crate::plots) fn position(self, value: f64) -> f64 {
        match self {
            Self::Latency => log_ms(value),
            Self::Backlog => value.max(1.0).log10(),
            Self::Rate | Self::RelativeRate | Self::Percentile(_) => value,
        }
    }

    /// The inverse of [`Self::position`], but with percentiles in per cent.
    pub(super) fn value(self, position: f64) -> f64 {
        match self {
            Self::Latency | Self::Backlog => 10_f64.powf(position),
            Self::Rate | Self::RelativeRate => position,
            Self::Percentile(scale) => 100.0 * scale.fraction(position),
        }
    }

    pub(super) fn format(self, value: f64) -> String {
        match self {
            Self::Latency => format!("{} ms", milliseconds(log_ms(value))),
            Self::Rate => format!("{} ops/s", number(value)),
            Self::RelativeRate => format!("{:.0} % of normal", 100.0 * value),
            Self::Backlog | Self::Percentile(_) => value.to_string(),
        }
    }

    /// Returns an axis that shows these graphs, unless the figure has limits.
    pub(in crate::plots) fn domain(self, graphs: &[Graph], figure: &Figure) -> Result<Domain> {
        let positions = graphs.iter().flat_map(Graph::points).map(|(_, y)| y);
        match self {
            Self::Latency => figure.latency_domain(padded_extent(positions)),
            Self::Backlog => figure.y_axis(Unit::NONE).for_logarithms((0.0, 1.04 * positions.fold(1.0, f64::max))),
            Self::Rate | Self::RelativeRate => {
                let tops = graphs.iter().filter_map(|graph| Some(graph.ceiling.min(1.06 * graph.highest()?.1)));
                let tops = tops.chain(figure.limit_lines.values(self).map(|limit| 1.06 * limit));
                let top = tops.filter(|&top| top > 0.0).reduce(f64::max).unwrap_or(1.0);
                let unit = if self == Self::Rate { Unit::PER_SECOND } else { Unit::FRACTION };
                figure.y_axis(unit).for_values(positions.chain(figure.limit_lines.values(self)), top)
            }
            Self::Percentile(scale) => Ok(scale.range(positions, figure.y_axis(Unit::PERCENT))?.into()),
        }
    }

    pub(in crate::plots) fn ticks(self, domain: Domain) -> Vec<Tick> {
        domain.ticks(|range| match self {
            Self::Latency => latency_ticks(range),
            Self::Backlog => log_ticks(range),
            Self::Rate | Self::RelativeRate => linear_ticks(range, 5),
            Self::Percentile(scale) => scale.ticks(range),
        })
    }
}

/// Two or three powers of ten alone are too few to read a value by, so 3, 30 and so on get labels too.
fn latency_ticks((from, to): (f64, f64)) -> Vec<Tick> {
    let mut ticks = dense_log_ticks((from, to));
    if to - from > LABELLED_DECADES_MAX {
        for tick in ticks.iter_mut().filter(|tick| (tick.value.fract() - 3_f64.log10()).abs() < 1e-6) {
            tick.label = Some(grouped(10_f64.powf(tick.value).round() as u64));
        }
    }
    ticks
}
