//! Computes the effects of one set: per run, and pooled over repeats.

use std::collections::{BTreeMap, BTreeSet};

use polars::prelude::*;
use run_folder::manifest::Role;

use super::Set;
use crate::tables::delta::{self, Measured};
use crate::tables::group_by::{group_items, keys};
use crate::tables::spread::{self, Estimate, Scale};
use run_folder::phases::Phase;
use stats::intervals::Spread;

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
    pub(super) metric: &'static str,
}

/// The effects of the repeats of one label.
#[derive(Clone)]
pub(super) struct Effects {
    pub(super) key: Key,
    pub(super) family: String,
    pub(super) value: Option<f64>,
    /// The sweeps of the runs.
    pub(super) sweeps: BTreeSet<String>,
    pub(super) leader_changes: u64,
    /// One effect for each run that acknowledged something.
    pub(super) effects: Vec<f64>,
    /// Runs that acknowledged nothing.
    pub(super) lost: usize,
    /// The interval within the run, where there is a single one.
    within: Option<(f64, f64)>,
    /// The cohort whose baselines the runs are all compared with, and the result of [`spread::shared`].
    cohort: Option<String>,
    shared: Option<Vec<Spread>>,
    pub(super) noise: Option<f64>,
}

impl Effects {
    /// Returns those of one run; it acknowledged nothing where `effect` is absent.
    fn of(run: &Measured, kind: &str, compared: &'static str, metric: &'static str, effect: Option<f64>) -> Self {
        let factors = &run.factors;
        let key = Key {
            label: factors.label.clone(),
            condition: factors.condition_anywhere(),
            has_changed: run.leader_changes > 0,
            kind: kind.to_owned(),
            compared,
            metric,
        };
        Self {
            key,
            family: factors.family.clone(),
            value: factors.value,
            sweeps: factors.sweep.iter().cloned().collect(),
            leader_changes: run.leader_changes as u64,
            effects: effect.into_iter().collect(),
            lost: usize::from(effect.is_none()),
            within: None,
            cohort: None,
            shared: Some(Vec::new()),
            noise: None,
        }
    }

    /// Adds the effects of a repeat.
    fn merge(mut self, other: Self) -> Self {
        self.effects.extend(other.effects);
        self.lost += other.lost;
        self.within = self.within.or(other.within);
        self.sweeps.extend(other.sweeps);
        self.leader_changes += other.leader_changes;
        self.noise = self.noise.into_iter().chain(other.noise).reduce(f64::max);
        self
    }

    pub(super) fn runs(&self) -> usize {
        self.effects.len() + self.lost
    }

    pub(super) fn scale(&self) -> Scale {
        Scale::of(self.key.metric)
    }

    /// Whether the metric is a time, which runs that acknowledged nothing do not have.
    pub(super) fn is_time(&self) -> bool {
        self.key.metric.ends_with("_ms")
    }

    pub(super) fn is_nothing(&self) -> bool {
        self.effects.is_empty()
    }

    /// Returns the mean on the metric's scale; `None` where a run that acknowledged nothing prevents it.
    pub(super) fn estimate(&self) -> Option<Estimate> {
        if self.effects.is_empty() || (self.lost > 0 && !self.is_time()) {
            return None;
        }
        let places: Vec<f64> = self.effects.iter().map(|&effect| self.scale().on(effect)).collect();
        let within = self.within.map(|(low, high)| (self.scale().on(low), self.scale().on(high)));
        Some(Estimate::of(&places, self.shared.as_deref(), within))
    }

    /// Returns the effect over the runs: 0 for a throughput where no run acknowledged anything, `None` where only some
    /// did.
    pub(super) fn effect(&self) -> Option<f64> {
        let is_zero = self.is_nothing() && !self.is_time();
        self.estimate().map(|mean| self.scale().off(mean.value)).or_else(|| is_zero.then_some(0.0))
    }

    pub(super) fn interval(&self) -> Option<(f64, f64)> {
        self.estimate()?.interval().map(|(low, high)| (self.scale().off(low), self.scale().off(high)))
    }
}

/// Returns the effects of a set: ratios for runs with a fault (differences for shares), values for runs without one.
pub(super) fn effects(measured: &[Measured], metrics: &[&'static str]) -> PolarsResult<Vec<Effects>> {
    let by_run = delta::by_run(measured)?;
    let runs: BTreeMap<&str, &Measured> = measured.iter().map(|run| (run.run.as_str(), run)).collect();
    let mut found: Vec<Effects> = Vec::new();
    for &metric in metrics {
        let is_share = Scale::of(metric) == Scale::Linear;
        for row in by_run.iter().filter(|row| row.role != Role::Baseline) {
            let Some(run) = row.run.as_deref().and_then(|run| runs.get(run)) else { continue };
            let of_metric = row.effect(metric);
            let (effect, within) = match is_share {
                true => (of_metric.difference, of_metric.difference_interval()),
                false => (of_metric.ratio.filter(|&ratio| ratio > 0.0), of_metric.ratio_interval()),
            };
            // A run whose due operations were never acknowledged has no ratio, but still counts as lost.
            let is_lost = row.effect(delta::NOT_OK_SHARE).value == Some(1.0) && row.baselines != Some(0);
            if effect.is_some() || (is_lost && can_be_lost(metric)) {
                found.push(Effects {
                    within: within.filter(|_| effect.is_some()),
                    cohort: row.compared.shared_cohort(&run.factors).map(str::to_owned),
                    // The noise floor is a ratio.
                    noise: of_metric.noise.filter(|_| !is_share),
                    ..Effects::of(run, &row.kind, row.compared.as_str(), metric, effect)
                });
            }
        }
    }
    for measured in measured.iter().filter(|measured| measured.is_shown && measured.factors.role == Role::Baseline) {
        found.extend(levels(measured, Phase::All, metrics)?);
    }
    let mut found = pool_repeats(&found)?;
    for effects in &mut found {
        effects.shared = spread::shared(measured, effects.cohort.as_deref(), &effects.key.kind, effects.key.metric)?;
    }
    Ok(found)
}

/// Adds the values of full runs for which this or the other set has no ratio.
pub(super) fn levels_where_needed(
    set: &Set,
    effects: &mut Vec<Effects>,
    other: &[Effects],
    metrics: &[&'static str],
) -> PolarsResult<()> {
    let has_ratios = |effects: &[Effects], label: &str| {
        effects.iter().any(|effects| effects.key.label == label && effects.key.compared == "during/baseline")
    };
    let mut added: Vec<Effects> = Vec::new();
    for measured in set.measured.iter().filter(|measured| measured.is_shown && measured.factors.role != Role::Baseline)
    {
        let label = &measured.factors.label;
        let phases = measured.summary.column("phase")?.str()?;
        let is_full = !phases.iter().any(|phase| phase == Some(Phase::Before.as_str()));
        if is_full && !(has_ratios(effects, label) && has_ratios(other, label)) {
            added.extend(levels(measured, Phase::During, metrics)?);
        }
    }
    effects.extend(pool_repeats(&added)?);
    Ok(())
}

/// Whether a metric has no value, or is 0, when no operation was acknowledged: throughput is 0 then, and there are no
/// times.
fn can_be_lost(metric: &str) -> bool {
    metric == "ops_per_s" || metric.ends_with("_ms")
}

fn levels(measured: &Measured, phase: Phase, metrics: &[&'static str]) -> PolarsResult<Vec<Effects>> {
    let summary = &measured.summary;
    let (kinds, phases) = (summary.column("kind")?.str()?, summary.column("phase")?.str()?);
    let (due, ok) = (summary.column("count")?.u64()?, summary.column("ok")?.u64()?);
    let mut found = Vec::new();
    for row in (0..summary.height()).filter(|&row| phases.get(row) == Some(phase.as_str())) {
        for &metric in metrics {
            let is_share = Scale::of(metric) == Scale::Linear;
            let level = spread::level(summary, row, metric)?.filter(|&level| is_share || level > 0.0);
            let is_lost = due.get(row) > Some(0) && ok.get(row) == Some(0);
            if level.is_some() || (is_lost && can_be_lost(metric)) {
                let kind = kinds.get(row).unwrap_or_default();
                found.push(Effects::of(measured, kind, phase.as_str(), metric, level));
            }
        }
    }
    Ok(found)
}

fn pool_repeats(runs: &[Effects]) -> PolarsResult<Vec<Effects>> {
    let keys = keys!(runs, |Effects { key, .. }| {
        "label" => key.label.as_str(),
        "condition" => key.condition.as_str(),
        "leader_changed" => key.has_changed,
        "kind" => key.kind.as_str(),
        "compared" => key.compared,
        "metric" => key.metric,
    })?;
    Ok(group_items(runs, &keys)?.into_iter().filter_map(|runs| runs.into_iter().reduce(Effects::merge)).collect())
}
