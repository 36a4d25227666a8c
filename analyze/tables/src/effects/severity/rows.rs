//! The rows of the table: the points of the curves.

use analyze_measure::model::Analysis;
use analyze_measure::table_row::table_row;
use findings::design::RatioTo;
use findings::{Answer, Doubt, IntervalKind, Quantity};

use super::{Curve, curves, percent, ratio};

table_row! {
    /// What the points of a curve have in common.
    pub struct CurveName {
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        family: String, "text", "the label with the fault strength replaced by #";
        target: String, "text", "the fault's requested target, such as leader";
        fault_kind: &'static str, "text", "kind of the first fault, such as delay, loss, cpu or fsync";
        compared: RatioTo, "text", "phases compared: during/before, or during/baseline for a whole-run fault";
        metric: Quantity, "text", "metric, such as response_due_p99_ms";
        fault_unit: &'static str, "text", "unit of the fault strength: ms, percent or mbit_per_s";
    }
    unprinted {
        /// The family, with what tells the curve from others of that family.
        title: String,
        /// The load of its runs in words.
        load: String,
        /// Whether all its runs kept their fixed rate; `None` without one.
        kept_rate: Option<bool>,
        /// Its name in plots.
        legend: String,
    }
}

table_row! {
    /// What is lost at one value of a fault.
    pub struct SeverityRow {
        curve: CurveName;
        fault_value: f64, "fault_unit", "fault strength";
        runs: u64, "count", "runs at this fault strength; those with a leader change have separate rows";
        #[wide] runs_lost: u64, "count", "runs with no successful operations";
        #[wide] run_names: Vec<String>, "text", "names of the runs, comma-separated";
        leader_changes: u64, "count", "total leader changes in these runs";
        value: Option<f64>, "as metric", "geometric mean of the metric during the fault";
        ratio: Option<f64>, "factor",
            "the metric divided by its no-fault value, geometric mean over runs; null if any is missing or 0";
        is_at_least: bool, "yes/no",
            "whether the ratio is a lower bound, because the percentile falls among unacknowledged operations";
        ratio_low: Option<f64>, "factor", "lower end of the ratio's interval, as in delta";
        ratio_high: Option<f64>, "factor", "upper end of the ratio's interval";
        interval: Option<IntervalKind>, "text",
            "confidence interval type, if any: between-run, or within-run with only one run";
        degradation_percent: Option<f64>, "percent",
            "performance lost: 1 - ratio for throughput, 1 - 1/ratio for latency. See also kept_rate";
        answer: Answer, "text", "the verdict's answer, as in delta";
        reason: Option<Doubt>, "text", "why the answer is \"cannot tell\"";
        #[wide] noise: Option<f64>, "factor", "normal variation: the largest ratio seen without a real fault";
        is_reversal: Option<bool>, "yes/no",
            "whether this fault clearly cost less performance than a milder one; null if unknown";
        kept_rate: Option<bool>, "yes/no",
            "whether all runs kept their fixed rate, so that throughput says nothing about capacity; null in a closed loop";
    }
    unprinted {
        /// See [`findings::Finding::has_adjusted_interval`].
        has_adjusted_interval: bool,
    }
}

impl CurveName {
    /// Whether it shows the throughput at a fixed rate.
    pub fn is_fixed_rate(&self) -> bool {
        self.metric == Quantity::THROUGHPUT && self.kept_rate.is_some()
    }
}

impl SeverityRow {
    /// Returns the 95 % interval of the ratio.
    pub fn ratio_interval(&self) -> Option<(f64, f64)> {
        self.ratio_low.zip(self.ratio_high)
    }
}

/// Returns the loss at each value of a fault, one row for each curve, metric and value. `metrics` are some
/// of [`super::metrics`].
pub fn rows(analysis: &Analysis, metrics: &[Quantity]) -> Vec<SeverityRow> {
    let curves = curves(analysis, metrics);
    curves.iter().flat_map(|curve| (0..curve.points.len()).map(|at| row(curve, at))).collect()
}

fn row(curve: &Curve, at: usize) -> SeverityRow {
    let (point, metric) = (&curve.points[at], curve.name.metric);
    let loss = point.loss_value();
    let (ratio_low, ratio_high) = point.ratio_interval.unzip();
    SeverityRow {
        curve: curve.name.clone(),
        fault_value: point.value,
        runs: point.runs.len() as u64,
        runs_lost: point.lost as u64,
        run_names: point.runs.clone(),
        leader_changes: point.leader_changes,
        value: point.level,
        ratio: loss.map(|loss| ratio(metric, loss)),
        is_at_least: point.is_bound,
        ratio_low,
        ratio_high,
        interval: point.ratio_interval.and(point.loss.as_ref()).and_then(IntervalKind::from_contrast),
        degradation_percent: loss.map(percent),
        answer: point.answer,
        reason: point.answer.doubt(),
        noise: point.noise,
        is_reversal: curve.is_reversal(at),
        kept_rate: point.kept_rate,
        has_adjusted_interval: point.has_adjusted_interval,
    }
}
