//! The numbers that a summary has for each kind of operation and phase.

use std::fmt;

use findings::{Estimate, Scale};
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
    /// Operations with this outcome, or all that were due.
    Count(Option<Outcome>),
    /// In milliseconds.
    Latency(Time, Statistic),
}

/// How a latency is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Time {
    /// From sending, over acknowledged operations.
    Service,
    /// From the intended start, over acknowledged operations.
    Response,
    /// From the intended start, over all operations. Unacknowledged ones rank above the others.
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
    /// The median and p99 of acknowledged requests, which files have next to [`Self::P50`] and [`Self::P99`].
    pub const ACKNOWLEDGED: [Self; 2] =
        [Self::Latency(Time::Response, Statistic::P50), Self::Latency(Time::Response, Statistic::P99)];

    /// Returns the metrics of a table's data. Next to the `usual` ones, it has the percentiles of acknowledged requests.
    pub fn exported(shown: &[Self], usual: &[Self]) -> Vec<Self> {
        if shown != usual {
            return shown.to_vec();
        }
        let (throughput, others) = usual.split_at(1);
        [throughput, &Self::ACKNOWLEDGED, others].concat()
    }

    /// Returns the name of its column.
    pub fn column(self) -> &'static str {
        match self {
            Self::Throughput => "ops_per_s",
            Self::NotOkShare => "not_ok_share",
            Self::Count(outcome) => outcome.map_or("count", Outcome::as_str),
            Self::Latency(Time::Service, statistic) => latency_columns!("service")[statistic as usize],
            Self::Latency(Time::Response, statistic) => latency_columns!("response")[statistic as usize],
            Self::Latency(Time::ResponseDue, statistic) => latency_columns!("response_due")[statistic as usize],
        }
    }

    /// Returns its name in text and plots.
    pub fn title(self) -> String {
        match self {
            Self::Throughput => "throughput".to_owned(),
            Self::NotOkShare => "not acknowledged (%)".to_owned(),
            Self::Count(_) => self.column().to_owned(),
            Self::Latency(time, statistic) => {
                let name = Statistic::ALL[statistic as usize].0.replace('_', ".");
                match time {
                    Time::Service => format!("service {name} of acknowledged"),
                    Time::Response => format!("response {name} of acknowledged"),
                    Time::ResponseDue => format!("response {name}"),
                }
            }
        }
    }

    /// Returns the rate, share or latency in a column such as `response_p99_ms`.
    pub fn from_column(column: &str) -> Option<Self> {
        const TIMES: [(&str, Time); 3] =
            [("response_due_", Time::ResponseDue), ("response_", Time::Response), ("service_", Time::Service)];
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
            Self::NotOkShare | Self::Count(_) => Scale::Linear,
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
                Some(rows.iter().map(|row| row.count - row.ok).sum::<u64>() as f64 / due as f64)
            }
            Self::Count(_) => Some(stats::intervals::mean(&values)),
            Self::Throughput | Self::Latency(..) => stats::mean_of_repeats(&values),
        }
    }
}

impl SummaryRow {
    /// Returns a metric, if the phase has operations for it.
    pub fn value(&self, metric: Metric) -> Option<f64> {
        match metric {
            Metric::Throughput => self.ops_per_s,
            Metric::NotOkShare => (self.count > 0).then(|| (self.count - self.ok) as f64 / self.count as f64),
            Metric::Count(None) => Some(self.count as f64),
            Metric::Count(Some(Outcome::Ok)) => Some(self.ok as f64),
            Metric::Count(Some(Outcome::Failed)) => Some(self.failed as f64),
            Metric::Count(Some(Outcome::Unknown)) => Some(self.unknown as f64),
            Metric::Count(Some(Outcome::Unsent)) => Some(self.unsent as f64),
            Metric::Latency(Time::ResponseDue, _) => Some(self.estimate(metric)?.value),
            Metric::Latency(time, statistic) => {
                let ok = if time == Time::Service { self.service() } else { self.response() };
                [ok.p50_ms, ok.p90_ms, ok.p95_ms, ok.p99_ms, ok.p99_9_ms, ok.max_ms, ok.mean_ms][statistic as usize]
            }
        }
    }

    /// Returns a metric with its certainty. A percentile of acknowledged requests counts as a lower bound where the
    /// percentile of all requests is one.
    pub fn estimate(&self, metric: Metric) -> Option<Estimate> {
        let intervals = &self.intervals;
        let Metric::Latency(time, statistic) = metric else {
            let interval = match metric {
                Metric::Throughput => intervals.ops_per_s,
                Metric::NotOkShare => intervals.not_ok_share,
                _ => None,
            };
            return Some(Estimate { interval, ..Estimate::exact(self.value(metric)?) });
        };
        let overall = self.response_times.percentiles.get(statistic as usize).copied().flatten();
        let intervals = match time {
            Time::ResponseDue => return overall,
            Time::Response => &intervals.response,
            Time::Service => &intervals.service,
        };
        Some(Estimate {
            value: self.value(metric)?,
            interval: match statistic {
                Statistic::Mean => intervals.mean,
                Statistic::Max => None,
                _ => intervals.quantiles[statistic as usize],
            },
            is_lower_bound: overall.is_some_and(|overall| overall.is_lower_bound),
            is_supported: statistic.quantile().is_none_or(|quantile| stats::is_supported(self.ok as usize, quantile)),
        })
    }
}
