//! The columns in which tables of effects have the answers of findings. Text and plots look them up there.

use analyze_measure::per_run::metric::Metric;
use analyze_measure::table_row::table_row;
use findings::text::remark;
use findings::{Answer, Doubt, Finding, Quantity};

/// The metrics that findings judge.
pub const JUDGED: [Metric; 5] = [Metric::Throughput, Metric::P50, Metric::P90, Metric::P99, Metric::NotOkShare];

/// Returns the finding about a metric of all requests.
pub fn find(findings: &[Finding], metric: Metric) -> Option<&Finding> {
    findings.iter().find(|finding| match finding.quantity {
        Quantity::Throughput | Quantity::AchievedRate => metric == Metric::Throughput,
        Quantity::Median => metric == Metric::P50,
        Quantity::P90 => metric == Metric::P90,
        Quantity::P99 => metric == Metric::P99,
        Quantity::Failed => metric == Metric::NotOkShare,
        _ => false,
    })
}

table_row! {
    /// The answers about the requests during a fault.
    #[derive(Default)]
    pub struct AnswerColumns {
        ..by_metric: [MetricAnswer; "{judged}" in JUDGED];
    }
}

table_row! {
    /// The answer about one metric.
    #[derive(Default)]
    pub struct MetricAnswer {
        answer as "{judged}_answer": Option<Answer>, "text",
            "the verdict's answer for all requests during the fault: worse, better, unchanged or cannot tell; for \
             throughput at a fixed rate: worse, fell short or kept up. Null in other rows. p90 has one only where there \
             are too few requests for p99";
        reason as "{judged}_reason": Option<Doubt>, "text", "why the answer is \"cannot tell\"";
        remark as "{judged}_remark": Option<String>, "text",
            "in a word or two, why the answer is not the one that the ratio and its interval suggest";
    }
}

impl AnswerColumns {
    /// `interval` returns the interval of the ratio that the row shows for a metric.
    pub(crate) fn new(findings: &[Finding], interval: impl Fn(Metric) -> Option<(f64, f64)>) -> Self {
        let by_metric = JUDGED.map(|metric| {
            // A fixed rate needs no reference.
            let finding = find(findings, metric)
                .filter(|finding| finding.reference.is_some() || finding.quantity == Quantity::AchievedRate);
            finding.map(|finding| MetricAnswer::new(finding, interval(metric))).unwrap_or_default()
        });
        Self { by_metric }
    }

    /// Returns the answer about a metric, if it has one.
    pub fn get(&self, metric: Metric) -> Option<&MetricAnswer> {
        Some(&self.by_metric[JUDGED.iter().position(|judged| *judged == metric)?]).filter(|cell| cell.answer.is_some())
    }
}

impl MetricAnswer {
    /// Describes a finding whose ratio is shown with this interval.
    pub fn new(finding: &Finding, interval: Option<(f64, f64)>) -> Self {
        Self { answer: Some(finding.answer), reason: finding.answer.doubt(), remark: remark(finding, interval) }
    }
}
