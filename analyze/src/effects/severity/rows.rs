//! The rows of the table: the points of the curves.

use findings::Contrast;
use polars::prelude::*;

use super::{Curve, curves, percent, ratio};
use crate::effects::delta::{Compared, IntervalKind};
use crate::model::Analysis;
use crate::tables::table_row::{TableRow, table_row};

table_row! {
    /// What the points of a curve have in common.
    pub struct CurveName {
        sweep: Option<String>, "text", "id of the sweep; null outside of one";
        family: String, "text", "the label with the fault's value replaced by #";
        target: String, "text", "the fault's target as asked, as in leader";
        fault_kind: &'static str, "text", "the first fault's kind, as in faults: delay, loss, cpu, fsync";
        kind: String, "text", "kind of operation, as in summary";
        compared: Compared, "text", "during/before (mid) or during/baseline (full)";
        metric: &'static str, "text", "name of the metric, as in delta";
        fault_unit: &'static str, "text", "ms, percent or mbit_per_s: of the fault's values";
    }
}

table_row! {
    /// What is lost at one value of a fault.
    pub struct SeverityRow {
        curve: CurveName;
        fault_value: f64, "fault_unit", "the fault's size";
        runs: u64, "count", "runs at this value; those in which the leader changed have rows of their own";
        runs_lost: u64, "count", "those of them that acknowledged nothing";
        run_names: Vec<String>, "text", "names of the runs, with commas between";
        leader_changes: u64, "count", "changes of leader in all of them";
        value: Option<f64>, "as metric", "geometric mean of the metric under the fault";
        ratio: Option<f64>, "factor", "geometric mean of the runs' ratios; null where one of them has none, or 0";
        is_at_least: bool, "yes/no",
            "more may be lost: times are of acknowledged operations, and the others would be among the slowest";
        ratio_low: Option<f64>, "factor", "lower end of its 95 % interval";
        ratio_high: Option<f64>, "factor", "upper end";
        interval: Option<IntervalKind>, "text",
            "between-run; within-run with one run or one baseline; null where there is none";
        degradation_percent: Option<f64>, "percent", "1 - ratio of a throughput, 1 - 1/ratio of a time";
        degradation_low_percent: Option<f64>, "percent", "lower end of its 95 % interval";
        degradation_high_percent: Option<f64>, "percent", "upper end";
        noise: Option<f64>, "factor", "noise floor, as in delta";
        within_noise: Option<bool>, "yes/no", "whether the ratio is no further from 1 than the noise floor";
        is_reversal: Option<bool>, "yes/no",
            "less is lost than under a milder fault, beyond both intervals and the noise floor; null where that cannot be told";
        reversal_from: Option<f64>, "fault_unit", "the value of that milder fault; 0 for none";
        reversal_because: Option<&'static str>, "text", "leader changed, where it did in runs of one of the two";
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
pub fn rows(analysis: &Analysis, metrics: &[&str]) -> PolarsResult<Vec<SeverityRow>> {
    let curves = curves(analysis, metrics)?;
    Ok(curves.iter().flat_map(|curve| (0..curve.points.len()).map(|at| row(curve, at))).collect())
}

fn row(curve: &Curve, at: usize) -> SeverityRow {
    let (point, metric) = (&curve.points[at], curve.name.metric);
    let (loss, reversal) = (point.loss_value(), curve.reversal(at));
    let interval = point.loss.as_ref().and_then(Contrast::interval);
    let ends = interval.map(|(low, high)| (ratio(metric, low), ratio(metric, high)));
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
        ratio_low: ends.map(|(a, b)| a.min(b)),
        ratio_high: ends.map(|(a, b)| a.max(b)),
        interval: point.loss.as_ref().and_then(IntervalKind::from_contrast),
        degradation_percent: loss.map(percent),
        degradation_low_percent: interval.map(|(low, _)| percent(low)),
        degradation_high_percent: interval.map(|(_, high)| percent(high)),
        noise: point.noise,
        within_noise: loss.zip(point.noise).map(|(loss, noise)| loss.abs() <= noise.ln()),
        is_reversal: interval.map(|_| reversal.is_some()),
        reversal_from: reversal.map(|reversal| reversal.from),
        reversal_because: reversal.filter(|reversal| reversal.is_by_leader).map(|_| "leader changed"),
    }
}

/// Returns the rows as a frame, in which the value precedes its unit.
pub fn frame(rows: &[SeverityRow]) -> PolarsResult<DataFrame> {
    let mut frame = SeverityRow::frame(rows)?;
    let unit = frame.drop_in_place("fault_unit")?;
    let value = frame.get_column_index("fault_value").unwrap_or_default();
    frame.insert_column(value + 1, unit)?;
    Ok(frame)
}
