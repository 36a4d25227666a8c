//! The target of a severity search (`--find`), and the distance of a run's result from it.
//!
//! Results are compared by *scores*: logarithms, so that a factor of 2 counts the same in both directions, with the
//! sign chosen so that less is worse for every kind of target. A run without any answers has the score minus infinity.

mod app_harm;

use std::str::FromStr;

use findings::Quantity;
use recorder_system::error::Error;
use recorder_system::units::{Micros, Percent};

pub use self::app_harm::AppHarm;

/// What `--until` and `--find` can compare runs by.
pub const METRICS: [Quantity; 5] =
    [Quantity::MEDIAN, Quantity::P90, Quantity::P99, Quantity::P99_9, Quantity::THROUGHPUT];

/// Returns the name of one of [`METRICS`] in options, as in `p99.9`.
pub fn metric_name(metric: Quantity) -> String {
    metric.short_name().replace('_', ".")
}

/// Looks one of [`METRICS`] up by its name.
pub fn find_metric(name: &str) -> Option<Quantity> {
    METRICS.into_iter().find(|&metric| metric_name(metric) == name)
}

/// The effect that a search looks for.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum SearchTarget {
    /// Throughput during the fault is this share of the throughput before it.
    Throughput {
        /// Above 0 and below 1.
        share: f64,
    },
    /// This quantile of the response times during the fault has this length. Operations without an answer count as the
    /// longest.
    ResponseTime {
        /// A percentile among [`METRICS`].
        percentile: Quantity,
        /// The time.
        ms: f64,
    },
    /// The application is harmed in half of the runs. A run's score is 0 with the harm, and 1 without.
    App(AppHarm),
}

impl FromStr for SearchTarget {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        if text.starts_with("app.") {
            return text.parse().map(Self::App);
        }
        let Some((name, time)) = text.split_once('=') else {
            let Ok(Percent(percent)) = text.parse() else {
                return Err(Error::new(
                    "expected a percentage of throughput, such as 50%, or a response time, such as p99=100ms",
                ));
            };
            if percent <= 0.0 || percent >= 100.0 {
                return Err(Error::new("the percentage must be above 0% and below 100%"));
            }
            return Ok(Self::Throughput { share: percent / 100.0 });
        };
        let Some(percentile) = find_metric(name).filter(|metric| metric.is_latency()) else {
            return Err(Error::new(format!("unknown percentile {name:?}")).hint("use p50, p90, p99 or p99.9"));
        };
        match time.parse()? {
            Micros(0) => Err(Error::new("the response time must be greater than 0")),
            Micros(time_us) => Ok(Self::ResponseTime { percentile, ms: time_us as f64 / 1e3 }),
        }
    }
}

impl SearchTarget {
    /// Returns the score of the target.
    pub fn score(self) -> f64 {
        match self {
            Self::Throughput { share } => self.score_of(share),
            Self::ResponseTime { ms, .. } => self.score_of(ms),
            Self::App(_) => 0.5,
        }
    }

    /// Returns the score of a result: a ratio of throughputs, milliseconds, or 1 for harm to the application.
    pub fn score_of(self, level: f64) -> f64 {
        match self {
            Self::Throughput { .. } => level.ln(),
            Self::ResponseTime { .. } => -level.ln(),
            Self::App(_) => 1.0 - level,
        }
    }

    /// Formats a score as the ratio or time that it stands for.
    pub fn shown(self, score: f64) -> String {
        match self {
            Self::App(_) => format!("{:.0} % of runs", (1.0 - score) * 100.0),
            Self::Throughput { .. } => terminal_text::factor(score.exp()),
            Self::ResponseTime { .. } if score == f64::NEG_INFINITY => "no response".to_owned(),
            Self::ResponseTime { .. } => match (-score).exp() {
                ms if ms < 10.0 => format!("{ms:.2} ms"),
                ms if ms < 100.0 => format!("{ms:.1} ms"),
                ms => format!("{ms:.0} ms"),
            },
        }
    }

    /// Returns the target as a value, as in `x0.5` or `100 ms`.
    pub fn level(self) -> String {
        match self {
            Self::Throughput { share } => format!("x{share}"),
            Self::ResponseTime { ms, .. } => format!("{ms} ms"),
            Self::App(_) => "half".to_owned(),
        }
    }

    /// Returns the heading of the column with the measured values.
    pub fn heading(self) -> String {
        match self {
            Self::Throughput { .. } => metric_name(Quantity::THROUGHPUT),
            Self::ResponseTime { percentile, .. } => metric_name(percentile),
            Self::App(_) => "harm".to_owned(),
        }
    }

    /// Describes the effect, as in `throughput halves`.
    pub fn happens(self) -> String {
        match self {
            Self::Throughput { share: 0.5 } => "throughput halves".to_owned(),
            Self::Throughput { share } => format!("throughput falls to {}% of normal", percent(share)),
            Self::ResponseTime { ms, .. } => format!("{} reaches {ms} ms", self.heading()),
            Self::App(harm) => format!("{harm} in most runs"),
        }
    }

    /// Describes that the effect was not found.
    pub fn never_happens(self) -> String {
        match self {
            Self::Throughput { share: 0.5 } => "throughput does not halve".to_owned(),
            Self::Throughput { share } => format!("throughput does not fall to {}% of normal", percent(share)),
            Self::ResponseTime { ms, .. } => format!("{} does not reach {ms} ms", self.heading()),
            Self::App(harm) => format!("no fault value was found at which {harm} in most runs"),
        }
    }
}

/// Converts a share to a percentage without floating-point noise.
fn percent(share: f64) -> f64 {
    (share * 1e8).round() / 1e6
}
