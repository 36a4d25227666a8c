//! Severity is how much performance is lost at each fault strength, and at which strength the loss becomes too large.
//!
//! Runs that differ only in fault strength form a *curve*: they share a family, target, kind of operation and
//! comparison. The loss is expressed as a *degradation*: `1 - ratio` for throughput and `1 - 1/ratio` for latency. So
//! 50 % means half the throughput or twice the latency, and the same thresholds apply to both. In a closed loop, where
//! one is the inverse of the other, both degrade equally. With the loss as a log ratio, both are `1 - exp(-loss)`.
//!
//! Each run yields one ratio, and repeats are pooled as geometric means with t intervals on the logarithms. Runs with a
//! whole-run fault share their baselines, whose variation widens these intervals (Welch's method). With a single run or
//! baseline, the within-run interval is used and marked as such. Runs with a leader change are separate points that are
//! not part of the curve.

pub mod crossings;
mod rows;

use findings::text::load;
use findings::{Contrast, Scale};
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::spec::{Direction, FaultSpec, Scope, SeverityScale};

use super::comparison::{Comparison, Repeats, comparisons};
use super::delta::{Compared, METRICS};
use crate::load::Listed;
use crate::model::Analysis;
use crate::tables::group_by::{group_items, keys};
use crate::tables::metric::Metric;

pub use rows::{CurveName, SeverityRow, frame, rows};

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

/// The fault of a run, and its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Aim {
    /// The target as requested, as in `leader`, with further restrictions on the affected traffic.
    pub target: String,
    /// Kind of the fault, see [`run_folder::spec::Effect::kind`].
    pub fault_kind: &'static str,
    /// All faults without the value of the first one: runs with the same text differ only in that value.
    pub faults: String,
}

impl Aim {
    /// Derives it from a run's manifest; `None` for a run without a fault.
    pub fn of(run: &Listed) -> Option<Self> {
        let spec = run.manifest.spec.with_used_mechanisms(&run.faults);
        let fault = spec.fault.as_ref()?;
        let same = FaultSpec { effect: fault.effect.without_severity(), ..fault.clone() };
        let faults = serde_json::json!([same, spec.also]).to_string();
        Some(Self { target: aimed(fault), fault_kind: fault.effect.kind(), faults })
    }
}

fn aimed(fault: &FaultSpec) -> String {
    let mut words = fault.target.to_string();
    if !fault.effect.is_on_packets() {
        return words;
    }
    match fault.scope {
        Scope::All => {}
        Scope::Peers => words += ", peers only",
        Scope::Clients => words += ", clients only",
    }
    if let Some(peer) = &fault.peer {
        words += &format!(", only to {peer}");
    }
    match fault.direction {
        Direction::Egress => {}
        Direction::Ingress => words += ", ingress",
        Direction::Both => words += ", both ways",
    }
    words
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
fn place(fault_kind: &str, value: f64) -> f64 {
    if is_falling(fault_kind) { -value } else { value }
}

fn ratio(metric: Metric, loss: f64) -> f64 {
    if metric == Metric::Throughput { (-loss).exp() } else { loss.exp() }
}

fn percent(loss: f64) -> f64 {
    100.0 * (1.0 - (-loss).exp())
}

/// A comparison that belongs to a curve.
struct OnCurve<'a> {
    /// Its position in reading order.
    index: usize,
    aim: Aim,
    value: f64,
    comparison: Comparison<'a>,
}

impl OnCurve<'_> {
    fn by_severity(&self, other: &Self) -> std::cmp::Ordering {
        let [own, others] =
            [self, other].map(|run| (place(run.aim.fault_kind, run.value), run.comparison.run.has_leader_change()));
        own.0.total_cmp(&others.0).then(own.1.cmp(&others.1))
    }
}

/// Builds the curves of the experiments in reading order; the metrics of a curve are neighbours.
fn curves(analysis: &Analysis, metrics: &[Metric]) -> PolarsResult<Vec<Curve>> {
    let mut runs = Vec::new();
    for run in analysis.selected().filter(|run| run.factors.role == Role::Experiment) {
        let Some((aim, value)) = Aim::of(&run.listed).zip(run.factors.value) else { continue };
        for comparison in comparisons(analysis, run).into_iter().filter(|row| row.compared != Compared::AfterBefore) {
            runs.push(OnCurve { index: runs.len(), aim: aim.clone(), value, comparison });
        }
    }
    let mut curves: Vec<Curve> = Vec::new();
    for mut runs in group_by_curve(&runs, analysis)? {
        let OnCurve { aim, comparison, .. } = runs[0];
        let manifest = &comparison.run.listed.manifest;
        runs.sort_by(|a, b| a.by_severity(b));
        for metric in self::metrics().filter(|metric| metrics.contains(metric)) {
            let mut name = CurveName {
                title: comparison.run.family_name.clone(),
                is_total: comparison.is_total(),
                load: load::describe(&manifest.spec.workload),
                kept_rate: kept_rate(&runs),
                target_has_clients: if manifest.imported.is_none() { manifest.spec.target_has_clients() } else { None },
                sweep: comparison.run.factors.sweep.clone(),
                family: comparison.run.factors.family.clone(),
                target: aim.target.clone(),
                fault_kind: aim.fault_kind,
                kind: comparison.kind().to_owned(),
                compared: comparison.compared,
                metric,
                fault_unit: SeverityScale::of_kind(aim.fault_kind).map_or("", |scale| scale.unit),
            };
            if curves.iter().any(|curve| curve.name == name) {
                name.title = comparison.run.experiment.within_sweep();
            }
            let repeats = runs.chunk_by(|a, b| a.by_severity(b).is_eq());
            curves.push(Curve { name, points: repeats.map(|runs| point(runs, metric, analysis)).collect() });
        }
    }
    Ok(curves)
}

/// Groups the runs whose labels or whose faults differ only in the value, in the order of their first rows.
fn group_by_curve<'a, 'b>(runs: &'a [OnCurve<'b>], analysis: &Analysis) -> PolarsResult<Vec<Vec<&'a OnCurve<'b>>>> {
    let keys = keys!(runs, |OnCurve { aim, comparison, .. }| {
        "cohort" => analysis.design().cohort_id(comparison.run.id),
        "target" => aim.target.as_str(),
        "fault_kind" => aim.fault_kind,
        "kind" => comparison.kind(),
        "compared" => comparison.compared.as_str(),
    })?;
    let mut curves: Vec<Vec<&OnCurve<'_>>> = Vec::new();
    for mut rest in group_items(&Vec::from_iter(runs), &keys)? {
        // "Same family or same faults" is not transitive, so it cannot be a key.
        while let Some(&first) = rest.first() {
            let family = &first.comparison.run.factors.family;
            let mut curve = Vec::from_iter(rest.extract_if(.., |run| run.aim.faults == first.aim.faults));
            // The family's other faults may add strengths, but a point never pools different faults.
            for run in std::mem::take(&mut rest) {
                let is_free = curve.iter().all(|other| other.value != run.value || other.aim.faults == run.aim.faults);
                if is_free && run.comparison.run.factors.family == *family { curve.push(run) } else { rest.push(run) }
            }
            curves.push(curve);
        }
    }
    curves.sort_by_key(|runs| runs[0].index);
    Ok(curves)
}

fn point(runs: &[&OnCurve<'_>], metric: Metric, analysis: &Analysis) -> Point {
    let repeats = Repeats::new(runs.iter().map(|run| run.comparison.clone()).collect());
    let contrast = repeats.contrast(metric, Scale::Logarithm);
    Point {
        value: runs[0].value,
        runs: repeats.names(),
        leader_changes: repeats.leader_changes(),
        level: repeats.mean(Scale::Logarithm, |run| run.changed.value(metric)),
        loss: if metric == Metric::Throughput { contrast.map(Contrast::negate) } else { contrast },
        is_bound: repeats.is_lower_bound(metric),
        lost: repeats.0.iter().filter(|run| run.is_lost(metric)).count(),
        noise: repeats.first().noise(analysis, metric),
        kept_rate: kept_rate(runs),
    }
}

fn kept_rate(runs: &[&OnCurve<'_>]) -> Option<bool> {
    runs[0].comparison.run.is_open_loop().then(|| runs.iter().all(|run| run.comparison.changed.has_kept_rate()))
}
