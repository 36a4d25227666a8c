//! Arranges the experiments of a sweep in *series*, the units of its summary.

use std::cmp::Ordering;

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::spec::{Effect, FaultSpec, SeverityScale};

use super::design::{Factors, Setting, SettingTable, family, group, group_curves};
use super::overview::Experiment;
use super::{Finding, Harm};
use crate::observe::{Observations, Quantity};

/// The repeats of an experiment, and what they show.
#[derive(Debug, Clone)]
pub struct JudgedExperiment<'a> {
    /// Its name and levels.
    pub experiment: Experiment,
    /// In reading order.
    pub findings: Vec<Finding>,
    /// See [`crate::is_all_clear`].
    pub is_all_clear: bool,
    /// Its only kind of operation, or `all`.
    pub kind: &'a str,
    /// One for each run.
    pub manifests: Vec<&'a Manifest>,
    /// One for each run, for comparisons with another variant.
    pub observations: Vec<Observations>,
    /// How long the first fault lasted in the slowest run, if it is a maintenance task.
    pub task_ms: Option<f64>,
}

impl JudgedExperiment<'_> {
    pub(crate) fn factors(&self) -> &Factors {
        &self.experiment.factors
    }

    /// Returns its finding about a quantity, if that applies to it.
    pub fn finding(&self, quantity: Quantity) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.quantity == quantity)
    }

    pub(crate) fn harm(&self) -> Harm {
        Harm::new(&self.findings)
    }
}

/// A planned run that gives no result.
#[derive(Debug, Clone, Default)]
pub struct AbsentRun {
    /// `None` if it may belong to any experiment.
    pub label: Option<String>,
    /// Its first fault, if that is known.
    pub fault: Option<FaultSpec>,
}

impl AbsentRun {
    pub(crate) fn may_repeat(&self, factors: &Factors) -> bool {
        self.label.as_ref().is_none_or(|label| *label == factors.label)
    }
}

/// One strength of a curve, or one experiment of another series.
#[derive(Debug, Clone)]
pub(crate) struct Step<'a> {
    /// `None` outside of curves.
    pub(crate) strength: Option<f64>,
    /// The values in which it differs from the other steps; empty unless the series varies a setting.
    pub(crate) settings: Vec<Setting>,
    /// The repeats without and with a leader change; empty if the step was not recorded.
    pub(crate) parts: Vec<&'a JudgedExperiment<'a>>,
}

impl<'a> Step<'a> {
    pub(crate) fn runs(&self) -> usize {
        self.parts.iter().map(|part| part.manifests.len()).sum()
    }

    pub(crate) fn findings(&self) -> impl Iterator<Item = &'a Finding> + Clone {
        self.parts.iter().flat_map(|part| &part.findings)
    }
}

/// A curve from the mildest strength to the strongest, the values of a setting, or the other experiments with one fault.
#[derive(Debug, Clone)]
pub(crate) struct Series<'a> {
    /// At least one was recorded.
    pub(crate) steps: Vec<Step<'a>>,
    /// Whether a run that may belong to it is missing.
    pub(crate) is_incomplete: bool,
    /// The settings that are the same in all its steps, but not in a related series.
    pub(crate) shared: Vec<Setting>,
}

impl<'a> Series<'a> {
    /// Arranges the experiments that have a fault, by their labels. Controls belong to no series.
    pub(crate) fn arrange(experiments: &'a [JudgedExperiment<'a>], absent: &[AbsentRun]) -> Vec<Self> {
        let mut faulted: Vec<_> = experiments.iter().collect();
        faulted.retain(|judged| judged.factors().role == Role::Experiment && judged.experiment.has_fault());
        faulted.sort_by(|a, b| a.factors().reading_order(b.factors()));
        let curves = group_curves(faulted.iter().copied(), |judged| judged.factors());
        let mut all: Vec<Self> = curves.into_iter().filter_map(|curve| Self::from_curve(curve, absent)).collect();
        all = all.iter().filter_map(|curve| curve.among_related(&all)).collect();
        faulted.retain(|judged| !all.iter().flat_map(Self::parts).any(|part| std::ptr::eq(part, *judged)));
        for alike in group(faulted, |a, b| a.factors().fault == b.factors().fault && starts(a).eq(starts(b))) {
            let by_setting = Self::by_setting(alike.clone(), absent);
            if by_setting.is_empty() {
                let variants = group(alike, |a, b| have_same_faults(a.factors(), b.factors()));
                all.extend(variants.into_iter().map(|variants| Self::new(to_steps(variants, false), absent)));
            }
            all.extend(by_setting);
        }
        all.sort_by(|a, b| a.first().factors().reading_order(b.first().factors()));
        all
    }

    /// Arranges experiments with the same fault, or without any, by their settings; empty if those do not tell them apart.
    pub(crate) fn by_setting(experiments: Vec<&'a JudgedExperiment<'a>>, absent: &[AbsentRun]) -> Vec<Self> {
        let steps = to_steps(experiments, false);
        if steps.iter().any(|step| step.parts[0].factors().planned_condition().is_none()) {
            return Vec::new();
        }
        let conditions: Vec<_> = steps.iter().map(|step| &*step.parts[0].factors().condition).collect();
        let series = SettingTable::arrange(&conditions).into_iter().map(|SettingTable { shared, rows }| {
            let rows = rows.into_iter().map(|(step, settings)| Step { settings, ..steps[step].clone() });
            Self { shared, ..Self::new(rows.collect(), absent) }
        });
        series.collect()
    }

    /// Returns the curve with the settings that tell it from the curves of the same fault; `None` if a setting has more
    /// values than it has strengths, and so gets the rows.
    fn among_related(&self, curves: &[Self]) -> Option<Self> {
        let own = self.first().factors().condition.without_strength();
        let planned = curves.iter().filter_map(|curve| curve.first().factors().planned_condition());
        let conditions = planned.map(|condition| condition.without_strength());
        let related: Vec<_> = conditions.filter(|condition| condition.faults == own.faults).collect();
        for SettingTable { shared, rows } in SettingTable::arrange(&related.iter().collect::<Vec<_>>()) {
            let Some((_, values)) = rows.iter().find(|(curve, _)| related[*curve] == own) else { continue };
            let keeps_rows = self.is_incomplete || rows.len() <= self.steps.len();
            return keeps_rows.then(|| Self { shared: [&values[..], &shared].concat(), ..self.clone() });
        }
        Some(self.clone())
    }

    /// Whether its steps are the values of a setting.
    pub(crate) fn varies_setting(&self) -> bool {
        !self.steps[0].settings.is_empty()
    }

    /// Returns `None` if only one strength was planned.
    fn from_curve(curve: Vec<&'a JudgedExperiment<'a>>, absent: &[AbsentRun]) -> Option<Self> {
        let factors = curve[0].factors();
        let mut steps = to_steps(curve, true);
        for AbsentRun { label, fault } in absent {
            let strength = fault.as_ref().and_then(|fault| fault.effect.severity());
            let is_related = label.as_ref().is_some_and(|label| family(label, fault.as_ref()) == factors.family);
            if is_related && strength.is_some() && steps.iter().all(|step| step.strength != strength) {
                steps.push(Step { strength, settings: Vec::new(), parts: Vec::new() });
            }
        }
        steps.sort_by(|a, b| strength_order(factors, a.strength, b.strength));
        (steps.len() > 1).then(|| Self::new(steps, absent))
    }

    fn new(steps: Vec<Step<'a>>, absent: &[AbsentRun]) -> Self {
        let is_incomplete = steps
            .iter()
            .any(|step| step.parts.first().is_none_or(|part| absent.iter().any(|run| run.may_repeat(part.factors()))));
        Self { steps, is_incomplete, shared: Vec::new() }
    }

    pub(crate) fn is_curve(&self) -> bool {
        self.steps[0].strength.is_some()
    }

    pub(crate) fn parts(&self) -> impl Iterator<Item = &'a JudgedExperiment<'a>> + Clone {
        self.steps.iter().flat_map(|step| step.parts.iter().copied())
    }

    pub(crate) fn first(&self) -> &'a JudgedExperiment<'a> {
        self.parts().next().expect("a series has a recorded step")
    }
}

fn to_steps<'a>(experiments: Vec<&'a JudgedExperiment<'a>>, is_curve: bool) -> Vec<Step<'a>> {
    let steps = group(experiments, |a, b| a.factors().is_repeat(b.factors())).into_iter().map(|mut parts| {
        parts.sort_by_key(|part| part.experiment.has_leader_change);
        Step { strength: if is_curve { parts[0].factors().value } else { None }, settings: Vec::new(), parts }
    });
    steps.collect()
}

/// Orders strengths of the kind of fault that `factors` has, the mildest first.
pub(crate) fn strength_order(factors: &Factors, a: Option<f64>, b: Option<f64>) -> Ordering {
    let order = a.unwrap_or(0.0).total_cmp(&b.unwrap_or(0.0));
    if scale(factors).is_some_and(|scale| scale.is_falling) { order.reverse() } else { order }
}

pub(crate) fn scale(factors: &Factors) -> Option<SeverityScale> {
    SeverityScale::of_kind(factors.condition.faults.first()?.effect.kind())
}

/// Whether the faults do the same for the same time, wherever they do it.
pub(crate) fn have_same_faults(a: &Factors, b: &Factors) -> bool {
    a.fault == b.fault && a.condition.faults.iter().map(timed_effect).eq(b.condition.faults.iter().map(timed_effect))
}

fn starts<'a>(judged: &'a JudgedExperiment<'_>) -> impl Iterator<Item = u64> + 'a {
    judged.factors().condition.faults.iter().map(|fault| fault.at_ms)
}

fn timed_effect(fault: &FaultSpec) -> (Effect, u64, Option<u64>) {
    (fault.effect, fault.at_ms, fault.for_ms)
}
