//! Computes the effects of one set, pooled over repeats.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::metric::Metric;
use findings::{Against, Contrast, Scale};
use run_folder::phases::Phase;
use stats::intervals::Bounded;

use crate::effects::compare::pairing::Arm;
use crate::effects::comparison::Repeats;

/// Which effect of an experiment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) kind: String,
    pub(super) compared: &'static str,
    pub(super) metric: Metric,
}

/// The effect on one metric in the repeats of a label.
#[derive(Clone)]
pub(super) struct Effects {
    pub(super) key: Key,
    pub(super) is_lower_bound: bool,
    pub(super) sweeps: BTreeSet<String>,
    pub(super) leader_changes: u64,
    pub(super) runs: usize,
    /// Runs without a value because they acknowledged nothing.
    pub(super) lost: usize,
    /// The effect over all runs, for a throughput of which some have no logarithm.
    with_lost: Option<f64>,
    /// Over the other runs.
    contrast: Option<Contrast>,
    /// The change from the references, in the metric's unit.
    pub(super) added: Option<Contrast>,
    pub(super) noise: Option<f64>,
}

impl Effects {
    /// Describes runs, without their effect yet; `None` without runs.
    fn new(runs: &[&RunAnalysis], kind: &str, compared: &'static str, metric: Metric) -> Option<Self> {
        (!runs.is_empty()).then(|| Self {
            key: Key { kind: kind.to_owned(), compared, metric },
            is_lower_bound: false,
            sweeps: runs.iter().filter_map(|run| run.factors.sweep.clone()).collect(),
            leader_changes: runs.iter().map(|run| run.leader_changes.len() as u64).sum(),
            runs: runs.len(),
            lost: 0,
            with_lost: None,
            contrast: None,
            added: None,
            noise: None,
        })
    }

    /// Pools the ratios of runs to their references, or the differences of shares.
    fn from_repeats(repeats: &Repeats<'_>, metric: Metric, analysis: &Analysis) -> Option<Self> {
        let is_ratio = metric.scale() == Scale::Logarithm;
        let measured = repeats
            .filter(|run| is_usable(metric, run.changed.value(metric)) && is_usable(metric, run.reference(metric)));
        let lost = repeats.filter(|run| is_ratio && run.is_lost(metric) && !run.references.is_empty());
        let runs: Vec<&RunAnalysis> = measured.0.iter().chain(&lost.0).map(|repeat| repeat.run).collect();
        Some(Self {
            lost: lost.0.len(),
            with_lost: repeats.ratio(metric),
            is_lower_bound: measured.is_lower_bound(metric),
            contrast: measured.contrast(metric, metric.scale()),
            added: measured.contrast(metric, Scale::Linear).filter(|_| lost.0.is_empty()),
            noise: repeats.0.iter().filter_map(|run| run.noise(analysis, metric)).reduce(f64::max).filter(|_| is_ratio),
            ..Self::new(&runs, repeats.first().kind(), repeats.first().compared.as_str(), metric)?
        })
    }

    /// Pools the values themselves. Intervals within runs are dropped, because runs differ by more than these.
    fn from_levels(runs: &[&RunAnalysis], kind: &str, phase: Phase, metric: Metric) -> Option<Self> {
        let rows = runs
            .iter()
            .filter_map(|&run| Some((run, run.results.summary.get(kind, phase).filter(|row| row.count > 0)?)));
        let is_lower_bound = rows.clone().filter_map(|(_, row)| row.estimate(metric)).any(|run| run.is_lower_bound);
        let with_lost = metric.pool(&rows.clone().map(|(_, row)| row).collect::<Vec<_>>());
        let (runs, values): (Vec<_>, Vec<_>) = rows.map(|(run, row)| (run, row.value(metric))).unzip();
        let values: Vec<Bounded> =
            values.into_iter().filter(|&value| is_usable(metric, value)).flatten().map(Bounded::from).collect();
        let contrast = Contrast::new(&values, Against::Nothing, metric.scale());
        Some(Self {
            lost: runs.len() - values.len(),
            with_lost,
            contrast,
            is_lower_bound,
            ..Self::new(&runs, kind, phase.as_str(), metric)?
        })
    }

    /// Whether no run acknowledged anything.
    pub(super) fn is_nothing(&self) -> bool {
        self.lost == self.runs
    }

    /// Returns the mean on the metric's scale; `None` where a run that acknowledged nothing prevents it.
    pub(super) fn estimate(&self) -> Option<&Contrast> {
        self.contrast.as_ref().filter(|_| self.lost == 0 || self.key.metric.is_latency())
    }

    /// Returns the effect over the runs.
    pub(super) fn effect(&self) -> Option<f64> {
        match self.estimate() {
            Some(mean) => Some(self.key.metric.scale().invert(mean.difference)),
            None if self.key.metric.is_latency() => None,
            None if self.is_nothing() => Some(0.0),
            None => self.with_lost,
        }
    }

    pub(super) fn interval(&self) -> Option<(f64, f64)> {
        let scale = self.key.metric.scale();
        self.estimate()?.interval().map(|(low, high)| (scale.invert(low), scale.invert(high)))
    }
}

fn is_usable(metric: Metric, value: Option<f64>) -> bool {
    value.is_some_and(|value| value > 0.0 || metric.scale() == Scale::Linear)
}

/// Returns the ratios of runs to their references, and the differences of shares.
pub(super) fn ratios(Arm { analysis, runs, .. }: &Arm<'_>, metrics: &[Metric]) -> Vec<Effects> {
    Repeats::from_runs(analysis, runs)
        .iter()
        .flat_map(|repeats| metrics.iter().filter_map(|&metric| Effects::from_repeats(repeats, metric, analysis)))
        .collect()
}

/// Returns the values of runs in a phase.
pub(super) fn levels(Arm { runs, .. }: &Arm<'_>, phase: Phase, metrics: &[Metric]) -> Vec<Effects> {
    let kinds: BTreeSet<&str> =
        runs.iter().flat_map(|run| &run.results.summary.rows).map(|row| row.kind.as_str()).collect();
    kinds
        .iter()
        .flat_map(|kind| metrics.iter().filter_map(|&metric| Effects::from_levels(runs, kind, phase, metric)))
        .collect()
}
