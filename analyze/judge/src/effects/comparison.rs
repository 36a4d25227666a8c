//! Pairs each phase of a run with its reference, and pools these pairs over repeats.

use analyze_measure::model::{Analysis, Ratio, RunAnalysis};
use analyze_measure::per_run::groups::place_of_kind;
use analyze_measure::per_run::metric::{Metric, Statistic, Time};
use analyze_measure::per_run::summary::{Group, SummaryRow};
use analyze_measure::table_row::{named_enum, table_row};
use analyze_read::load::reading_order;
use findings::design::RatioTo;
use findings::{Against, Contrast, Estimate, Scale};
use run_folder::phases::Phase;
use stats::intervals::Bounded;

use super::references::References;

named_enum! {
    /// The two sides of a comparison.
    pub enum Compared {
        /// The run under the fault, and itself before.
        DuringBefore = "during/before",
        /// The run after the fault, and itself before.
        AfterBefore = "after/before",
        /// The run under the fault, or a baseline, and the other baselines.
        DuringBaseline = "during/baseline",
    }
}

named_enum! {
    /// What an interval covers; the more certain one comes first.
    pub enum IntervalKind {
        /// The next run too.
        BetweenRun = "between-run",
        /// Only the recorded runs.
        WithinRun = "within-run",
    }
}

impl IntervalKind {
    /// Returns what [`Contrast::interval`] covers.
    pub(crate) fn from_contrast(contrast: &Contrast) -> Option<Self> {
        contrast.spreads.as_ref().map(|_| Self::BetweenRun).or(contrast.within.map(|_| Self::WithinRun))
    }
}

table_row! {
    /// Which percentiles of repeats are lower bounds.
    pub struct Bounds {
        response_due_bound_from: Option<&'static str>, "text",
            "lowest percentile, such as p99, that falls among unacknowledged operations in some run; otherwise null. \
             From it on, values and ratios are lower bounds, and have no interval";
    }
}

impl Bounds {
    pub(super) fn new(repeats: &Repeats<'_>) -> Self {
        let mut statistics = Statistic::ALL.into_iter();
        let first =
            statistics.find(|(_, statistic)| repeats.is_lower_bound(Metric::Latency(Time::ResponseDue, *statistic)));
        Self { response_due_bound_from: first.map(|(name, _)| name) }
    }
}

/// One kind of operation in one phase of a run, with its reference.
#[derive(Debug, Clone)]
pub(super) struct Comparison<'a> {
    pub(super) run: &'a RunAnalysis,
    pub(super) group: &'a Group,
    pub(super) compared: Compared,
    pub(super) changed: &'a SummaryRow,
    /// The same run before the fault, or its baselines, of which there may be none.
    pub(super) references: References<'a>,
}

/// Returns every comparison of a run, ordered by group and kind.
pub(super) fn comparisons<'a>(analysis: &'a Analysis, run: &'a RunAnalysis) -> Vec<Comparison<'a>> {
    let has_fault = run.factors.fault.is_some();
    let mut comparisons = Vec::new();
    for summary in run.summaries() {
        let group = &summary.group;
        for changed in &summary.rows {
            let (compared, references) = match (changed.phase, summary.get(&changed.kind, Phase::Before), has_fault) {
                (Phase::During, Some(before), _) => (Compared::DuringBefore, vec![before]),
                (Phase::After, Some(before), _) => (Compared::AfterBefore, vec![before]),
                (Phase::During, None, true) | (Phase::All, _, false) => {
                    let baselines = analysis.baselines(run).flat_map(RunAnalysis::summaries);
                    let matching = baselines.filter(|baseline| baseline.group.baseline == group.baseline);
                    (
                        Compared::DuringBaseline,
                        matching.filter_map(|baseline| baseline.get(&changed.kind, Phase::All)).collect(),
                    )
                }
                _ => continue,
            };
            // A single baseline has nothing to be compared with, which needs no row.
            if has_fault || !references.is_empty() {
                comparisons.push(Comparison { run, group, compared, changed, references: References::new(references) });
            }
        }
    }
    comparisons.sort_by(Comparison::order);
    comparisons
}

impl<'a> Comparison<'a> {
    fn order(&self, other: &Self) -> std::cmp::Ordering {
        let [own, others] = [self, other].map(|side| (place_of_kind(side.kind()), side.kind(), side.compared));
        reading_order(&self.group.name, &other.group.name).then(own.cmp(&others))
    }

    pub(super) fn kind(&self) -> &'a str {
        &self.changed.kind
    }

    /// Whether it covers all requests of its run or group.
    pub(super) fn is_total(&self) -> bool {
        self.kind() == self.run.main_kind()
    }

    /// Returns the normal variation of its ratio.
    pub(super) fn noise(&self, analysis: &Analysis, metric: Metric) -> Option<f64> {
        let to = if self.compared == Compared::DuringBaseline { RatioTo::Baselines } else { RatioTo::Before };
        analysis.noise(self.run, Ratio { metric, to, kind: self.kind(), group: &self.group.baseline })
    }

    /// Whether a baseline is compared with the others, which only shows the noise.
    pub(super) fn is_among_baselines(&self) -> bool {
        self.changed.phase == Phase::All
    }

    /// Whether a metric is 0 or missing, because nothing was acknowledged.
    pub(super) fn is_lost(&self, metric: Metric) -> bool {
        if metric == Metric::Throughput {
            self.changed.ops_per_s == Some(0.0) && (self.changed.count > 0 || self.ratio(metric).is_some())
        } else {
            self.changed.count > 0 && self.changed.value(metric).is_none()
        }
    }

    pub(super) fn is_lower_bound(&self, metric: Metric) -> bool {
        self.changed.estimate(metric).is_some_and(|estimate| estimate.is_lower_bound)
    }

    fn has_open_reference(&self, metric: Metric) -> bool {
        self.references.pool(metric).is_open
    }

    /// A group of another size has another throughput.
    fn is_comparable(&self, metric: Metric) -> bool {
        !(self.group.has_other_size && self.compared == Compared::DuringBaseline && metric == Metric::Throughput)
    }

    pub(super) fn reference(&self, metric: Metric) -> Option<f64> {
        if self.is_comparable(metric) { self.references.pool(metric).value } else { None }
    }

    pub(super) fn ratio(&self, metric: Metric) -> Option<f64> {
        let value = self.changed.value(metric).filter(|&value| value >= 0.0 && !self.has_open_reference(metric))?;
        Some(value / self.reference(metric).filter(|&reference| reference > 0.0)?)
    }

    fn measure_references(&self, metric: Metric) -> Vec<Bounded> {
        if self.has_open_reference(metric) || !self.is_comparable(metric) {
            return Vec::new();
        }
        if self.is_among_baselines() {
            return Vec::from_iter(self.reference(metric).map(Bounded::from));
        }
        self.references.iter().filter_map(|row| row.estimate(metric)).map(Bounded::from).collect()
    }
}

/// Whether a ratio is no further from 1 than `noise`; unknown for a lower bound that is not above it.
pub(super) fn is_within(ratio: Option<Estimate>, noise: Option<f64>) -> Option<bool> {
    let (ratio, noise) = ratio.zip(noise)?;
    (!ratio.is_lower_bound || ratio.value > noise).then(|| ratio.value.ln().abs() <= noise.ln())
}

/// The same comparison in each repeat.
#[derive(Debug, Clone)]
pub(crate) struct Repeats<'a>(pub(super) Vec<Comparison<'a>>);

impl<'a> Repeats<'a> {
    /// Leaves out repeats without a baseline if others have one: in a sweep in parts, the leader may have changed in all
    /// baselines of a repeat.
    pub(super) fn new(mut comparisons: Vec<Comparison<'a>>) -> Self {
        if comparisons.iter().any(|run| !run.references.is_empty()) {
            comparisons.retain(|run| !run.references.is_empty());
        }
        for index in 1..comparisons.len() {
            if comparisons[index].references.has_same_rows(&comparisons[index - 1].references) {
                comparisons[index].references = comparisons[index - 1].references.clone();
            }
        }
        Self(comparisons)
    }

    /// Returns the repeats of each comparison of these runs.
    pub(super) fn from_runs(analysis: &'a Analysis, runs: &[&'a RunAnalysis]) -> Vec<Self> {
        let mut all: Vec<_> = runs.iter().flat_map(|run| comparisons(analysis, run)).collect();
        all.sort_by(Comparison::order);
        all.chunk_by(|a, b| a.order(b).is_eq()).map(|repeats| Self::new(repeats.to_vec())).collect()
    }

    pub(super) fn first(&self) -> &Comparison<'a> {
        &self.0[0]
    }

    pub(super) fn filter(&self, keep: impl Fn(&Comparison<'a>) -> bool) -> Self {
        Self(self.0.iter().filter(|run| keep(run)).cloned().collect())
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.0.iter().map(|repeat| repeat.run.name().to_owned()).collect()
    }

    pub(super) fn leader_changes(&self) -> u64 {
        self.0.iter().map(|repeat| repeat.run.leader_changes.len() as u64).sum()
    }

    pub(super) fn share_references(&self) -> bool {
        self.0.first().is_some_and(|first| first.compared == Compared::DuringBaseline && first.run.shares_baselines())
    }

    /// Returns the references, shared ones once.
    pub(super) fn references(&self) -> Vec<&'a SummaryRow> {
        let distinct = if self.share_references() { &self.0[..1] } else { &self.0 };
        distinct.iter().flat_map(|repeat| repeat.references.iter().copied()).collect()
    }

    /// Counts the baselines; `None` if runs are compared with themselves.
    pub(super) fn baselines(&self) -> Option<u64> {
        (self.first().compared == Compared::DuringBaseline).then(|| self.references().len() as u64)
    }

    /// Returns the value of the repeats under the fault; `None` if a repeat lacks it.
    pub(super) fn value(&self, metric: Metric) -> Option<f64> {
        let rows = self.0.iter().map(|run| run.changed.value(metric).map(|_| run.changed));
        metric.pool(&rows.collect::<Option<Vec<_>>>()?)
    }

    /// Returns the value of their references, likewise.
    pub(super) fn reference(&self, metric: Metric) -> Option<f64> {
        let values: Vec<f64> = self.0.iter().map(|run| run.reference(metric)).collect::<Option<_>>()?;
        match metric.scale() {
            Scale::Linear => metric.pool(&self.references()),
            Scale::Logarithm => stats::mean_of_repeats(&values),
        }
    }

    /// Returns [`Self::value`] by [`Self::reference`]; `None` if a repeat has no ratio.
    pub(super) fn ratio(&self, metric: Metric) -> Option<f64> {
        let ratios: Vec<f64> = self.0.iter().map(|run| run.ratio(metric)).collect::<Option<_>>()?;
        stats::geometric_mean(&ratios).or_else(|| Some(self.value(metric)? / self.reference(metric)?))
    }

    /// Returns [`Self::ratio`] with its certainty.
    pub(super) fn estimate(&self, metric: Metric) -> Option<Estimate> {
        let logs = self.contrast(metric, Scale::Logarithm).and_then(|contrast| contrast.interval());
        Some(Estimate {
            value: self.ratio(metric)?,
            interval: logs.map(|(low, high)| (low.exp(), high.exp())),
            is_lower_bound: self.is_lower_bound(metric),
            is_supported: self.0.iter().all(|run| {
                run.references.pool(metric).is_supported
                    && run.changed.estimate(metric).is_none_or(|estimate| estimate.is_supported)
            }),
        })
    }

    /// Whether the metric is a lower bound in any repeat.
    pub(super) fn is_lower_bound(&self, metric: Metric) -> bool {
        self.0.iter().any(|run| run.is_lower_bound(metric))
    }

    /// Estimates the effect on a metric; `None` if a repeat lacks it.
    pub(super) fn contrast(&self, metric: Metric, scale: Scale) -> Option<Contrast> {
        let runs: Vec<Bounded> =
            self.0.iter().map(|repeat| repeat.changed.estimate(metric).map(Bounded::from)).collect::<Option<_>>()?;
        let has_one_list = self.share_references()
            && self
                .0
                .iter()
                .all(|run| run.is_comparable(metric) && run.references.has_same_rows(&self.first().references));
        let distinct = if has_one_list { &self.0[..1] } else { &self.0 };
        let references: Vec<_> = distinct.iter().map(|repeat| repeat.measure_references(metric)).collect();
        let against = if self.share_references() { Against::Shared(&references) } else { Against::Paired(&references) };
        Contrast::new(&runs, against, scale)
    }
}
