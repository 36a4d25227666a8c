//! Severity is how much performance is lost at each fault strength, and at which strength the loss becomes too large.
//!
//! Runs that differ only in fault strength form a *curve*.
//! The loss is expressed as a *degradation*: `1 - ratio` for throughput and `1 - 1/ratio` for latency. So
//! 50 % means half the throughput or twice the latency, and the same thresholds apply to both. In a closed loop, where
//! one is the inverse of the other, both degrade equally. With the loss as a log ratio, both are `1 - exp(-loss)`.
//!
//! Each point is a finding. Runs with a leader change are separate points that are not part of the curve.

pub mod crossings;
mod rows;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use findings::design::group;
use findings::text::load;
use findings::{Answer, Contrast, Finding, Quantity, Scale};
pub use rows::{CurveName, SeverityRow, rows};
use run_folder::manifest::Role;
use run_folder::spec::SeverityScale;

use super::curves::{find_curves, strength};
use super::repeats::{count_leader_changes, run_names};
use super::{has_fault_phase, judge};

/// Default metrics.
pub const USUAL: [Quantity; 3] = [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99];

/// Returns the metrics with a severity: throughput, and response times.
pub fn metrics() -> impl Iterator<Item = Quantity> {
    Quantity::METRICS.into_iter().filter(|metric| metric.is_ratio())
}

/// Names the experiments that are on no curve, if there are any.
pub fn describe_skipped(analysis: &Analysis) -> Option<String> {
    let skipped = analysis.selected().filter(|run| run.factors.role == Role::Experiment && run.factors.value.is_none());
    let mut names = Vec::from_iter(skipped.map(|run| run.experiment.to_string()));
    names.dedup();
    (!names.is_empty()).then(|| format!("skipped {}: no fault with a strength", findings::text::enumerate(&names, 3)))
}

/// Whether smaller values of this kind of fault are worse, as for a rate limit; then no value means "no fault".
pub fn is_falling(fault_kind: &str) -> bool {
    SeverityScale::of_kind(fault_kind).is_some_and(|scale| scale.is_falling)
}

/// The loss at one value of the fault. Losses are logarithms of ratios, above 0 where the metric is worse.
#[derive(Debug, Clone, PartialEq)]
struct Point {
    value: f64,
    runs: Vec<String>,
    leader_changes: u64,
    /// Geometric mean of the metric itself.
    level: Option<f64>,
    /// Absent where one of the runs has no ratio, or a ratio of 0, which has no logarithm: a made-up number in its
    /// place would determine the crossings.
    loss: Option<Contrast>,
    /// See [`Finding::ratio_interval`].
    ratio_interval: Option<(f64, f64)>,
    has_adjusted_interval: bool,
    /// Whether the loss is only a lower bound.
    is_bound: bool,
    /// Runs that acknowledged nothing.
    lost: usize,
    /// The noise floor, a factor.
    noise: Option<f64>,
    answer: Answer,
    /// Whether all runs kept their fixed rate; `None` without one.
    kept_rate: Option<bool>,
}

impl Point {
    fn loss_value(&self) -> Option<f64> {
        self.loss.as_ref().map(|loss| loss.difference)
    }

    /// Whether none of its runs acknowledged anything, all of them without a leader change.
    fn is_lost(&self) -> bool {
        self.leader_changes == 0 && self.lost > 0 && self.lost == self.runs.len()
    }
}

/// The points of one curve, from mild to severe; at one value, runs with a leader change come second.
#[derive(Debug, Clone, PartialEq)]
struct Curve {
    name: CurveName,
    points: Vec<Point>,
}

impl Curve {
    /// Returns the position of a value in the order of severity.
    fn place(&self, value: f64) -> f64 {
        place(self.name.fault_kind, value)
    }

    /// Returns the points of the curve: those with a known loss, without a leader change.
    fn steady(&self) -> impl Iterator<Item = &Point> {
        self.points.iter().filter(|point| point.leader_changes == 0 && point.loss.is_some())
    }

    /// Returns the points that decide whether this much is lost: a lower bound that is smaller does not.
    fn telling(&self, loss: f64) -> impl Iterator<Item = &Point> {
        self.steady().filter(move |point| !point.is_bound || point.loss_value() >= Some(loss))
    }

    /// Whether the loss at a point is smaller than at a milder one, or than without a fault: only where their intervals do
    /// not overlap, and the difference exceeds the noise floor. `None` without an interval.
    fn is_reversal(&self, at: usize) -> Option<bool> {
        let point = &self.points[at];
        let loss = point.loss.as_ref().filter(|_| !point.is_bound)?;
        let (_, high) = loss.interval()?;
        let floor = point.noise.map_or(0.0, f64::ln);
        let milder = self.points[..at].iter().filter(|other| other.value != point.value);
        let losses = milder.filter_map(|other| Some((other.loss_value()?, other.loss.as_ref()?.interval()?.0)));
        let without_fault = (!is_falling(self.name.fault_kind)).then_some((0.0, 0.0));
        Some(losses.chain(without_fault).any(|(other, low)| low > high && other - loss.difference > floor))
    }
}

/// Returns the position of a value of a fault in the order of severity.
pub(super) fn place(fault_kind: &str, value: f64) -> f64 {
    if is_falling(fault_kind) { -value } else { value }
}

fn ratio(metric: Quantity, loss: f64) -> f64 {
    if metric == Quantity::THROUGHPUT { (-loss).exp() } else { loss.exp() }
}

fn percent(loss: f64) -> f64 {
    100.0 * (1.0 - (-loss).exp())
}

/// Builds the curves of the experiments in reading order; the metrics of a curve are neighbours.
fn curves(analysis: &Analysis, metrics: &[Quantity]) -> Vec<Curve> {
    let study = analysis.study();
    let mut curves: Vec<Curve> = Vec::new();
    for curve in find_curves(analysis.selected()) {
        let namesake = curve.namesake();
        let with_fault = curve.runs.iter().copied().filter(|run| has_fault_phase(run));
        for runs in group(with_fault, |a, b| a.ratio_to() == b.ratio_to()) {
            let repeats = runs
                .chunk_by(|a, b| a.factors.value == b.factors.value && a.has_leader_change() == b.has_leader_change());
            let judged: Vec<_> = repeats.map(|runs| (runs, judge(&study, analysis, runs, Pooling::Repeats))).collect();
            for metric in self::metrics().filter(|metric| metrics.contains(metric)) {
                let mut name = CurveName {
                    title: namesake.family_name.clone(),
                    legend: curve.name.clone(),
                    load: load::describe(&runs[0].listed.manifest.spec.workload),
                    kept_rate: kept_rate(&runs),
                    sweep: namesake.factors.sweep.clone(),
                    family: namesake.factors.family.clone(),
                    target: curve.target.clone(),
                    fault_kind: curve.fault_kind,
                    compared: runs[0].ratio_to(),
                    metric,
                    fault_unit: SeverityScale::of_kind(curve.fault_kind).map_or("", |scale| scale.unit),
                };
                if curves.iter().any(|other| CurveName { legend: name.legend.clone(), ..other.name.clone() } == name) {
                    name.title = namesake.experiment.within_sweep();
                }
                let points = judged.iter().map(|(runs, effects)| point(runs, metric, &effects.during(metric)));
                curves.push(Curve { name, points: points.collect() });
            }
        }
    }
    curves
}

fn point(runs: &[&RunAnalysis], metric: Quantity, finding: &Finding) -> Point {
    let contrast = finding.contrast(Scale::Logarithm);
    let values = finding.level.iter().flat_map(|level| level.values());
    Point {
        value: strength(runs[0]),
        runs: run_names(runs),
        leader_changes: count_leader_changes(runs),
        level: finding.level.as_ref().map(|level| level.value),
        loss: if metric == Quantity::THROUGHPUT { contrast.map(Contrast::negate) } else { contrast },
        ratio_interval: finding.ratio_interval(),
        has_adjusted_interval: finding.has_adjusted_interval(),
        is_bound: finding.is_lower_bound(),
        lost: values.filter(|&value| value == 0.0).count(),
        noise: finding.noise,
        answer: finding.answer,
        kept_rate: kept_rate(runs),
    }
}

fn kept_rate(runs: &[&RunAnalysis]) -> Option<bool> {
    runs[0].is_open_loop().then(|| runs.iter().all(|run| run.results.recording.has_kept_rate()))
}
