//! The numbers that a summary has for each kind of operation and phase.

use std::fmt;

use findings::{Estimate, Quantity, Scale};
use run_folder::operation::Outcome;
use stats::QUANTILES;

use super::summary::SummaryRow;
use crate::table_row::cells_by;

/// A number of a [`SummaryRow`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Metric {
    /// Acknowledgements that arrived per second.
    #[default]
    Throughput,
    /// The share of due operations that were not acknowledged.
    NotOkShare,
    /// The operations that were not acknowledged.
    Failed,
    /// Operations with this outcome, or all that were due.
    Count(Option<Outcome>),
    /// In milliseconds.
    Latency(Time, Statistic),
}

/// How a latency is measured. Either way, operations that were not acknowledged rank above the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Time {
    /// From sending.
    Service,
    /// From the intended start.
    ResponseDue,
}

/// A statistic of latencies. The percentiles are in the order of [`QUANTILES`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "the names say it")]
pub enum Statistic {
    P50,
    P90,
    P95,
    P99,
    P99_9,
    Max,
    Mean,
}

impl Statistic {
    /// Every statistic, with its name in columns.
    pub const ALL: [(&str, Self); 7] = [
        ("p50", Self::P50),
        ("p90", Self::P90),
        ("p95", Self::P95),
        ("p99", Self::P99),
        ("p99_9", Self::P99_9),
        ("max", Self::Max),
        ("mean", Self::Mean),
    ];

    /// Returns the quantile, from 0 to 1; a mean has none.
    pub fn quantile(self) -> Option<f64> {
        if self == Self::Max { Some(1.0) } else { QUANTILES.get(self as usize).map(|(_, quantile)| *quantile) }
    }
}

cells_by!(|metric| metric.column(), Metric);

impl fmt::Display for Metric {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.column())
    }
}

/// Lists the columns of a time, in the order of [`Statistic`].
macro_rules! latency_columns {
    ($time:literal) => { latency_columns!($time: "p50", "p90", "p95", "p99", "p99_9", "max", "mean") };
    ($time:literal: $($statistic:literal),*) => { [$(concat!($time, "_", $statistic, "_ms")),*] };
}

impl Metric {
    /// The median of all requests.
    pub const P50: Self = Self::Latency(Time::ResponseDue, Statistic::P50);
    /// Their 90th percentile.
    pub const P90: Self = Self::Latency(Time::ResponseDue, Statistic::P90);
    /// Their 99th percentile.
    pub const P99: Self = Self::Latency(Time::ResponseDue, Statistic::P99);
    /// The metrics that findings have, each with its quantity.
    const QUANTITIES: [(Self, Quantity); 8] = [
        (Self::Throughput, Quantity::THROUGHPUT),
        (Self::P50, Quantity::MEDIAN),
        (Self::P90, Quantity::P90),
        (Self::Latency(Time::ResponseDue, Statistic::P95), Quantity::P95),
        (Self::P99, Quantity::P99),
        (Self::Latency(Time::ResponseDue, Statistic::P99_9), Quantity::P99_9),
        (Self::Latency(Time::ResponseDue, Statistic::Mean), Quantity::MEAN),
        (Self::NotOkShare, Quantity::FAILED),
    ];

    /// Returns the metrics that have a [`Self::quantity`].
    pub fn with_findings() -> impl Iterator<Item = Self> {
        Self::QUANTITIES.into_iter().map(|(metric, _)| metric)
    }

    /// Returns the quantity of its findings.
    ///
    /// # Panics
    /// Unless it is one of [`Self::with_findings`].
    pub fn quantity(self) -> Quantity {
        Self::QUANTITIES.into_iter().find(|(metric, _)| *metric == self).expect("findings have this metric").1
    }

    /// The inverse of [`Self::quantity`].
    pub fn from_quantity(quantity: Quantity) -> Option<Self> {
        let quantity = if quantity == Quantity::ACHIEVED_RATE { Quantity::THROUGHPUT } else { quantity };
        Some(Self::QUANTITIES.into_iter().find(|(_, known)| *known == quantity)?.0)
    }

    /// Returns the name of its column.
    pub fn column(self) -> &'static str {
        match self {
            Self::Throughput => "ops_per_s",
            Self::NotOkShare => "not_ok_share",
            Self::Failed => "failed",
            Self::Count(None) => "count",
            Self::Count(Some(Outcome::Ok)) => "ok",
            Self::Count(Some(Outcome::Failed)) => "failed_not_applied",
            Self::Count(Some(Outcome::Unknown)) => "failed_unknown",
            Self::Count(Some(Outcome::Unsent)) => "failed_unsent",
            Self::Latency(Time::Service, statistic) => latency_columns!("service")[statistic as usize],
            Self::Latency(Time::ResponseDue, statistic) => latency_columns!("response_due")[statistic as usize],
        }
    }

    /// Returns its name in text and plots.
    pub fn title(self) -> String {
        match self {
            Self::Throughput => "throughput".to_owned(),
            Self::NotOkShare => "not acknowledged (%)".to_owned(),
            Self::Failed | Self::Count(_) => self.column().to_owned(),
            Self::Latency(time, statistic) => {
                let name = Statistic::ALL[statistic as usize].0.replace('_', ".");
                match time {
                    Time::Service => format!("service {name}"),
                    Time::ResponseDue => format!("response {name}"),
                }
            }
        }
    }

    /// Returns the rate, share or latency in a column such as `response_due_p99_ms`.
    pub fn from_column(column: &str) -> Option<Self> {
        const TIMES: [(&str, Time); 2] = [("response_due_", Time::ResponseDue), ("service_", Time::Service)];
        match column {
            "ops_per_s" => Some(Self::Throughput),
            "not_ok_share" => Some(Self::NotOkShare),
            _ => TIMES.into_iter().find_map(|(prefix, time)| {
                let name = column.strip_prefix(prefix)?.strip_suffix("_ms")?;
                Some(Self::Latency(time, Statistic::ALL.into_iter().find(|(known, _)| *known == name)?.1))
            }),
        }
    }

    /// Returns the metric that a rule calls `p99`, `throughput` or `error_rate`.
    pub fn from_short_name(name: &str) -> Option<Self> {
        match name {
            "throughput" => Some(Self::Throughput),
            "error_rate" => Some(Self::NotOkShare),
            "median" => Some(Self::P50),
            _ => Self::from_column(&format!("response_due_{}_ms", name.trim_end_matches("_ms").replace('.', "_"))),
        }
    }

    /// Whether it is a latency.
    pub fn is_latency(self) -> bool {
        matches!(self, Self::Latency(..))
    }

    /// Returns the quantile of a latency that has one.
    pub fn quantile(self) -> Option<f64> {
        if let Self::Latency(_, statistic) = self { statistic.quantile() } else { None }
    }

    /// Returns the scale on which repeats are pooled.
    pub fn scale(self) -> Scale {
        match self {
            Self::Throughput | Self::Latency(..) => Scale::Logarithm,
            Self::NotOkShare | Self::Failed | Self::Count(_) => Scale::Linear,
        }
    }

    /// Pools the rows of several runs: the share over all their operations, the mean of counts, and otherwise
    /// [`stats::mean_of_repeats`] over the runs that have a value.
    pub fn pool(self, rows: &[&SummaryRow]) -> Option<f64> {
        let values: Vec<f64> = rows.iter().filter_map(|row| row.value(self)).collect();
        match self {
            _ if values.is_empty() => None,
            Self::NotOkShare => {
                let due: u64 = rows.iter().map(|row| row.count).sum();
                Some(rows.iter().map(|row| row.outcomes.failed).sum::<u64>() as f64 / due as f64)
            }
            Self::Failed | Self::Count(_) => Some(stats::intervals::mean(&values)),
            Self::Throughput | Self::Latency(..) => stats::mean_of_repeats(&values),
        }
    }
}

impl SummaryRow {
    /// Returns a metric, if the phase has operations for it.
    pub fn value(&self, metric: Metric) -> Option<f64> {
        Some(self.estimate(metric)?.value)
    }

    /// Returns a metric with its certainty.
    pub fn estimate(&self, metric: Metric) -> Option<Estimate> {
        let outcomes = &self.outcomes;
        let count = match metric {
            Metric::Throughput => {
                return Some(Estimate { interval: self.intervals.ops_per_s, ..Estimate::exact(self.ops_per_s?) });
            }
            Metric::NotOkShare => {
                let share = (self.count > 0).then(|| outcomes.failed as f64 / self.count as f64)?;
                return Some(Estimate { interval: self.intervals.not_ok_share, ..Estimate::exact(share) });
            }
            Metric::Latency(time, statistic) => {
                let times = if time == Time::Service { &self.service_times } else { &self.response_times };
                return if statistic == Statistic::Mean { times.mean } else { times.percentiles[statistic as usize] };
            }
            Metric::Failed => outcomes.failed,
            Metric::Count(None) => self.count,
            Metric::Count(Some(Outcome::Ok)) => outcomes.ok,
            Metric::Count(Some(Outcome::Failed)) => outcomes.failed_not_applied,
            Metric::Count(Some(Outcome::Unknown)) => outcomes.failed_unknown,
            Metric::Count(Some(Outcome::Unsent)) => outcomes.failed_unsent,
        };
        Some(Estimate::exact(count as f64))
    }
}
