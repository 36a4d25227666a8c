//! Computes the effects of one set, pooled over repeats.

use std::collections::BTreeSet;

use findings::{Against, Contrast, Scale};
use polars::prelude::*;
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use stats::intervals::Bounded;

use crate::effects::comparison::{Compared, Repeats};
use crate::effects::noise::Noise;
use crate::model::{Analysis, Pooling, RunAnalysis};
use crate::tables::metric::Metric;

/// What effects of one set have in common when their runs are repeats.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) label: String,
    /// Workload, cluster and fault: see [`crate::load::Factors::condition_anywhere`].
    pub(super) condition: String,
    /// Runs in which the leader changed are never pooled with others.
    pub(super) has_changed: bool,
    pub(super) kind: String,
    pub(super) compared: &'static str,
    pub(super) metric: Metric,
}

/// The effect on one metric in the repeats of a label.
#[derive(Clone)]
pub(super) struct Effects {
    pub(super) key: Key,
    pub(super) is_lower_bound: bool,
    pub(super) family: String,
    pub(super) value: Option<f64>,
    pub(super) sweeps: BTreeSet<String>,
    pub(super) leader_changes: u64,
    pub(super) runs: usize,
    /// Runs without a value because they acknowledged nothing.
    pub(super) lost: usize,
    /// Over the other runs.
    contrast: Option<Contrast>,
    pub(super) noise: Option<f64>,
}

impl Effects {
    /// Describes runs, without their effect yet; `None` without runs.
    fn new(runs: &[&RunAnalysis], kind: &str, compared: &'static str, metric: Metric) -> Option<Self> {
        let factors = &runs.first()?.factors;
        let key = Key {
            label: factors.label.clone(),
            condition: factors.condition_anywhere(),
            has_changed: runs[0].has_leader_change(),
            kind: kind.to_owned(),
            compared,
            metric,
        };
        Some(Self {
            key,
            is_lower_bound: false,
            family: factors.family.clone(),
            value: factors.value,
            sweeps: runs.iter().filter_map(|run| run.factors.sweep.clone()).collect(),
            leader_changes: runs.iter().map(|run| run.leader_changes.len() as u64).sum(),
            runs: runs.len(),
            lost: 0,
            contrast: None,
            noise: None,
        })
    }

    /// Pools the ratios of runs to their references, or the differences of shares.
    fn from_repeats<'a>(repeats: &Repeats<'a>, metric: Metric, noise: &Noise<'a>) -> Option<Self> {
        let is_ratio = metric.scale() == Scale::Logarithm;
        let measured = repeats
            .filter(|run| is_usable(metric, run.changed.value(metric)) && is_usable(metric, run.reference(metric)));
        let lost = repeats.filter(|run| is_ratio && run.is_lost(metric) && !run.references.is_empty());
        let runs: Vec<&RunAnalysis> = measured.0.iter().chain(&lost.0).map(|repeat| repeat.run).collect();
        Some(Self {
            lost: lost.0.len(),
            is_lower_bound: measured.is_lower_bound(metric),
            contrast: measured.contrast(metric, metric.scale()),
            noise: repeats.0.iter().filter_map(|run| noise.floor(run, metric)).reduce(f64::max).filter(|_| is_ratio),
            ..Self::new(&runs, repeats.first().kind(), repeats.first().compared.as_str(), metric)?
        })
    }

    /// Pools the values themselves. Intervals within runs are dropped, because runs differ by more than these.
    fn from_levels(runs: &[&RunAnalysis], kind: &str, phase: Phase, metric: Metric) -> Option<Self> {
        let rows = runs
            .iter()
            .filter_map(|&run| Some((run, run.results.summary.get(kind, phase).filter(|row| row.count > 0)?)));
        let is_lower_bound = rows.clone().filter_map(|(_, row)| row.estimate(metric)).any(|run| run.is_lower_bound);
        let (runs, values): (Vec<_>, Vec<_>) = rows.map(|(run, row)| (run, row.value(metric))).unzip();
        let values: Vec<Bounded> =
            values.into_iter().filter(|&value| is_usable(metric, value)).flatten().map(Bounded::from).collect();
        let contrast = Contrast::new(&values, Against::Nothing, metric.scale());
        Some(Self {
            lost: runs.len() - values.len(),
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

    /// Returns the effect over the runs: 0 for a throughput where no run acknowledged anything, `None` where only some
    /// did.
    pub(super) fn effect(&self) -> Option<f64> {
        let is_zero = self.is_nothing() && !self.key.metric.is_latency();
        self.estimate().map(|mean| self.key.metric.scale().invert(mean.difference)).or(is_zero.then_some(0.0))
    }

    pub(super) fn interval(&self) -> Option<(f64, f64)> {
        let scale = self.key.metric.scale();
        self.estimate()?.interval().map(|(low, high)| (scale.invert(low), scale.invert(high)))
    }
}

fn is_usable(metric: Metric, value: Option<f64>) -> bool {
    value.is_some_and(|value| value > 0.0 || metric.scale() == Scale::Linear)
}

/// Returns the effects of a set: ratios for runs with a fault (differences for shares), values for runs without one. If
/// every run of the `other` set has a fault, only the ratio between the thirds of an experiment can be compared with it.
pub(super) fn effects(analysis: &Analysis, other: &Analysis, metrics: &[Metric]) -> PolarsResult<Vec<Effects>> {
    let noise = Noise::new(analysis);
    let has_counterpart = other.selected().any(|run| run.factors.fault.is_none());
    let (baselines, others): (Vec<_>, Vec<_>) =
        analysis.repeats(Pooling::AcrossSweeps)?.into_iter().partition(|runs| {
            runs[0].factors.role == Role::Baseline || (runs[0].factors.fault.is_none() && has_counterpart)
        });
    let mut effects = Vec::new();
    for repeats in others.iter().flat_map(|runs| Repeats::from_runs(analysis, runs)) {
        effects.extend(metrics.iter().filter_map(|&metric| Effects::from_repeats(&repeats, metric, &noise)));
    }
    effects.extend(baselines.iter().flat_map(|runs| levels(runs, Phase::All, metrics)));
    Ok(effects)
}

/// Adds the values of full runs for which this or the other set has no ratio.
pub(super) fn levels_where_needed(
    analysis: &Analysis,
    effects: &mut Vec<Effects>,
    other: &[Effects],
    metrics: &[Metric],
) -> PolarsResult<()> {
    for runs in analysis.repeats(Pooling::AcrossSweeps)? {
        let RunAnalysis { factors, results, .. } = runs[0];
        let have_ratios = [&effects[..], other].iter().all(|set| {
            set.iter().any(|Effects { key, .. }| {
                key.label == factors.label && key.compared == Compared::DuringBaseline.as_str()
            })
        });
        if factors.fault.is_some() && results.summary.total(Phase::Before).is_none() && !have_ratios {
            effects.extend(levels(&runs, Phase::During, metrics));
        }
    }
    Ok(())
}

fn levels(runs: &[&RunAnalysis], phase: Phase, metrics: &[Metric]) -> Vec<Effects> {
    let kinds: BTreeSet<&str> =
        runs.iter().flat_map(|run| &run.results.summary.rows).map(|row| row.kind.as_str()).collect();
    kinds
        .iter()
        .flat_map(|kind| metrics.iter().filter_map(|&metric| Effects::from_levels(runs, kind, phase, metric)))
        .collect()
}
