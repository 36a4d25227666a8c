//! Severity is how much performance is lost at each fault strength, and at which strength the loss becomes too large.
//!
//! Runs that differ only in fault strength form a *curve*, for each kind of operation.
//! The loss is expressed as a *degradation*: `1 - ratio` for throughput and `1 - 1/ratio` for latency. So
//! 50 % means half the throughput or twice the latency, and the same thresholds apply to both. In a closed loop, where
//! one is the inverse of the other, both degrade equally. With the loss as a log ratio, both are `1 - exp(-loss)`.
//!
//! Each run yields one ratio, and repeats are pooled as geometric means with t intervals on the logarithms. Runs with a
//! whole-run fault share their baselines, whose variation widens these intervals (Welch's method). With a single run or
//! baseline, the within-run interval is used and marked as such. Runs with a leader change are separate points that are
//! not part of the curve.

pub mod crossings;
mod rows;

use analyze_measure::model::Analysis;
use analyze_measure::per_run::metric::Metric;
use findings::design::group;
use findings::text::load;
use findings::{Contrast, Scale};
pub use rows::{CurveName, SeverityRow, frame, rows};
use run_folder::manifest::Role;
use run_folder::spec::SeverityScale;

use super::comparison::{Comparison, Repeats, comparisons};
use super::curves::{find_curves, strength};
use super::delta::{Compared, METRICS};

/// Default metrics.
pub const USUAL: [Metric; 3] = [Metric::Throughput, Metric::P50, Metric::P99];

/// Returns the metrics with a severity: throughput, and all times.
pub fn metrics() -> impl Iterator<Item = Metric> {
    METRICS.into_iter().filter(|metric| *metric == Metric::Throughput || metric.is_latency())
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
    /// Whether the loss is only a lower bound.
    is_bound: bool,
    /// Runs that acknowledged nothing.
    lost: usize,
    /// The noise floor, a factor.
    noise: Option<f64>,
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

/// A point with a smaller loss than that of a milder fault.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Reversal {
    /// Value of the milder fault with the larger loss; 0 where the result is better than without a fault.
    from: f64,
    /// Whether the leader changed in runs of one of the two.
    is_by_leader: bool,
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

    /// Returns the reversal at a point, if its loss is smaller than at a milder one: only where their intervals do not
    /// overlap, and the difference exceeds the noise floor.
    fn reversal(&self, at: usize) -> Option<Reversal> {
        let point = &self.points[at];
        let loss = point.loss.as_ref().filter(|_| !point.is_bound)?;
        let (_, high) = loss.interval()?;
        let floor = point.noise.map_or(0.0, f64::ln);
        let is_below = |other: f64, low: f64| low > high && other - loss.difference > floor;
        let milder = self.points[..at].iter().filter(|other| other.value != point.value);
        let worse = milder.filter_map(|other| {
            let (of_other, (low, _)) = (other.loss_value()?, other.loss.as_ref()?.interval()?);
            is_below(of_other, low).then_some((of_other, other))
        });
        let is_by_leader = |other: &Point| point.leader_changes + other.leader_changes > 0;
        let worst = worse.max_by(|(a, _), (b, _)| a.total_cmp(b));
        match worst {
            Some((_, other)) => Some(Reversal { from: other.value, is_by_leader: is_by_leader(other) }),
            None if !is_falling(self.name.fault_kind) && is_below(0.0, 0.0) => {
                Some(Reversal { from: 0.0, is_by_leader: point.leader_changes > 0 })
            }
            None => None,
        }
    }
}

/// Returns the position of a value of a fault in the order of severity.
pub(super) fn place(fault_kind: &str, value: f64) -> f64 {
    if is_falling(fault_kind) { -value } else { value }
}

fn ratio(metric: Metric, loss: f64) -> f64 {
    if metric == Metric::Throughput { (-loss).exp() } else { loss.exp() }
}

fn percent(loss: f64) -> f64 {
    100.0 * (1.0 - (-loss).exp())
}

/// Builds the curves of the experiments in reading order; the metrics of a curve are neighbours.
fn curves(analysis: &Analysis, metrics: &[Metric]) -> Vec<Curve> {
    let mut curves: Vec<Curve> = Vec::new();
    for curve in find_curves(analysis.selected()) {
        let all = curve.runs.iter().flat_map(|run| comparisons(analysis, run));
        let during = all.filter(|comparison| comparison.compared != Compared::AfterBefore);
        for runs in group(during, |a, b| a.kind() == b.kind() && a.compared == b.compared) {
            let first = &runs[0];
            let namesake = curve.namesake();
            for metric in self::metrics().filter(|metric| metrics.contains(metric)) {
                let mut name = CurveName {
                    title: namesake.family_name.clone(),
                    legend: curve.name.clone(),
                    is_total: first.is_total(),
                    load: load::describe(&first.run.listed.manifest.spec.workload),
                    kept_rate: kept_rate(&runs),
                    sweep: namesake.factors.sweep.clone(),
                    family: namesake.factors.family.clone(),
                    target: curve.target.clone(),
                    fault_kind: curve.fault_kind,
                    kind: first.kind().to_owned(),
                    compared: first.compared,
                    metric,
                    fault_unit: SeverityScale::of_kind(curve.fault_kind).map_or("", |scale| scale.unit),
                };
                if curves.iter().any(|other| CurveName { legend: name.legend.clone(), ..other.name.clone() } == name) {
                    name.title = namesake.experiment.within_sweep();
                }
                let repeats = runs.chunk_by(|a, b| {
                    a.run.factors.value == b.run.factors.value && a.run.has_leader_change() == b.run.has_leader_change()
                });
                curves.push(Curve { name, points: repeats.map(|runs| point(runs, metric, analysis)).collect() });
            }
        }
    }
    curves
}

fn point(runs: &[Comparison<'_>], metric: Metric, analysis: &Analysis) -> Point {
    let repeats = Repeats::new(runs.to_vec());
    let contrast = repeats.contrast(metric, Scale::Logarithm);
    Point {
        value: strength(runs[0].run),
        runs: repeats.names(),
        leader_changes: repeats.leader_changes(),
        level: repeats.value(metric),
        loss: if metric == Metric::Throughput { contrast.map(Contrast::negate) } else { contrast },
        is_bound: repeats.is_lower_bound(metric),
        lost: repeats.0.iter().filter(|run| run.is_lost(metric)).count(),
        noise: repeats.first().noise(analysis, metric),
        kept_rate: kept_rate(runs),
    }
}

fn kept_rate(runs: &[Comparison<'_>]) -> Option<bool> {
    runs[0].run.is_open_loop().then(|| runs.iter().all(|run| run.changed.has_kept_rate()))
}
