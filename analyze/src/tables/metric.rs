//! The numbers that a summary has for each kind of operation and phase.

use findings::Scale;
use run_folder::operation::Outcome;
use stats::QUANTILES;
use stats::intervals::Bounded;

use super::summary::SummaryRow;

/// A number of a [`SummaryRow`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Metric {
    /// Acknowledged operations per second.
    Throughput,
    /// The share of due operations that were not acknowledged.
    NotOkShare,
    /// Operations with this outcome, or all that were due.
    Count(Option<Outcome>),
    /// In milliseconds.
    Latency(Time, Statistic),
}

/// How a latency is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Time {
    /// From sending, over acknowledged operations.
    Service,
    /// From the intended start, over acknowledged operations.
    Response,
    /// From the intended start, over all operations. Unacknowledged ones rank above the others.
    ResponseDue,
}

/// A statistic of latencies. The percentiles are in the order of [`QUANTILES`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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

impl Metric {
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

    /// Whether it is a latency, which a phase without acknowledged operations lacks.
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

    /// Pools the rows of several runs: the share over all their operations, the mean of counts, and otherwise the
    /// geometric mean over the runs that have a value.
    pub fn pool(self, rows: &[&SummaryRow]) -> Option<f64> {
        let values: Vec<f64> = rows.iter().filter_map(|row| row.value(self)).collect();
        match self {
            _ if values.is_empty() => None,
            Self::NotOkShare => {
                let due: u64 = rows.iter().map(|row| row.count).sum();
                Some(rows.iter().map(|row| row.count - row.ok).sum::<u64>() as f64 / due as f64)
            }
            Self::Count(_) => Some(stats::intervals::mean(&values)),
            Self::Throughput | Self::Latency(..) => stats::geometric_mean(&values),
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
            Metric::Latency(Time::ResponseDue, statistic) => {
                let due = &self.due;
                [due.p50_ms, due.p90_ms, due.p95_ms, due.p99_ms, due.p99_9_ms, due.max_ms, None][statistic as usize]
            }
            Metric::Latency(time, statistic) => {
                let ok = if time == Time::Service { self.service() } else { self.response() };
                [ok.p50_ms, ok.p90_ms, ok.p95_ms, ok.p99_ms, ok.p99_9_ms, ok.max_ms, ok.mean_ms][statistic as usize]
            }
        }
    }

    /// Returns a metric with its 95 % interval within the run.
    pub fn measure(&self, metric: Metric) -> Option<Bounded> {
        let intervals = &self.intervals;
        let interval = match metric {
            Metric::Throughput => intervals.ops_per_s,
            Metric::NotOkShare => intervals.not_ok_share,
            Metric::Count(_) | Metric::Latency(Time::ResponseDue, _) | Metric::Latency(_, Statistic::Max) => None,
            Metric::Latency(time, statistic) => {
                let time = if time == Time::Service { &intervals.service } else { &intervals.response };
                if statistic == Statistic::Mean { time.mean } else { time.quantiles[statistic as usize] }
            }
        };
        Some(Bounded { value: self.value(metric)?, interval })
    }
}
