//! Warns readers of data whose latencies of acknowledged requests hide failures. Printed tables show `response_due_*`, but
//! data also have `response_*`, which falls when the slowest requests time out.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::metric::{Metric, Statistic, Time};
use polars::prelude::{ChunkCompareIneq, Column, DataFrame};

use super::Answer;

const WARNING: &str = "response_p50_ms and the other `response` and `service` latencies are too low here, because \
    they leave out the requests that were not acknowledged; use response_due_p50_ms and the other `response_due` ones. \
    Timeouts are counted in `unknown`, not in `failed`";

const BOUNDS_WARNING: &str = "some percentiles are only lower bounds, because they fall among requests that were not \
    acknowledged; in each row, the column that ends in `bound_from` names the first such percentile";

/// A percentile of all requests that is this much higher is noticeably different.
const NOTICEABLE_RATIO: f64 = 1.1;

/// Returns each percentile of the acknowledged requests, with the same percentile of all requests.
pub(super) fn metric_pairs() -> impl Iterator<Item = [Metric; 2]> {
    let percentiles = Statistic::ALL.into_iter().filter(|(_, statistic)| statistic.quantile().is_some());
    percentiles.map(|(_, statistic)| [Time::Response, Time::ResponseDue].map(|time| Metric::Latency(time, statistic)))
}

fn is_too_low(acknowledged_ms: Option<f64>, due_ms: Option<f64>) -> bool {
    due_ms.is_some_and(|due_ms| due_ms > NOTICEABLE_RATIO * acknowledged_ms.unwrap_or(0.0))
}

/// Whether the two differ in a table that has a column for each.
fn differs_in_columns(frame: &DataFrame) -> bool {
    metric_pairs().any(|pair| {
        let [Ok(acknowledged), Ok(due)] = pair.map(|metric| frame.column(metric.column()).and_then(Column::f64)) else {
            return false;
        };
        acknowledged.iter().zip(due.iter()).any(|(acknowledged_ms, due_ms)| is_too_low(acknowledged_ms, due_ms))
    })
}

/// Whether the two differ in a table of distributions, which has no value among failed requests.
fn differs_in_cdf(frame: &DataFrame) -> bool {
    frame.column("fraction").is_ok() && frame.column("value_ms").is_ok_and(Column::has_nulls)
}

/// Returns a warning if a table of requests has failures that `response_ms` shows as quick responses.
pub(super) fn warn_of_early_failures(requests: &DataFrame) -> Option<&'static str> {
    const TEXT: &str = "percentiles of response_ms are too low here, because some requests failed before their \
        deadline; use response_due_ms, in which they rank last";
    let [Ok(times_ms), Ok(due_ms)] = ["response_ms", "response_due_ms"].map(|name| requests.column(name)?.f64()) else {
        return None;
    };
    due_ms.gt(&(times_ms * NOTICEABLE_RATIO)).any().then_some(TEXT)
}

/// Whether the two differ in the selected runs, for a table that has a row for each of `metrics`.
pub(super) fn differs_in_runs(analysis: &Analysis, metrics: &[Metric]) -> bool {
    metrics.iter().any(|metric| {
        let Metric::Latency(Time::Response | Time::Service, statistic) = *metric else { return false };
        let [acknowledged, due] = [Time::Response, Time::ResponseDue].map(|time| Metric::Latency(time, statistic));
        let mut rows = analysis.selected().flat_map(RunAnalysis::summary_rows);
        rows.any(|row| is_too_low(row.value(acknowledged), row.value(due)))
    })
}

impl Answer {
    /// Returns the warning that accompanies the frame, but not the text.
    pub fn data_warning(&self) -> Option<&'static str> {
        if self.hides_failures || differs_in_columns(&self.frame) || differs_in_cdf(&self.frame) {
            return Some(WARNING);
        }
        let mut bounds = self.frame.columns().iter().filter(|column| column.name().ends_with("bound_from"));
        bounds.any(|column| column.null_count() < column.len()).then_some(BOUNDS_WARNING)
    }
}
