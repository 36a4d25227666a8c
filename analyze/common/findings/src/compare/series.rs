//! Arranges the experiments of a sweep in *series*, the units of its summary.

use std::cmp::Ordering;

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::spec::{Effect, FaultSpec, Pacing, SeverityScale};

use super::column::Column;
use super::design::{Choice, Factors, Setting, choice_order, family, find_choices, group, group_curves};
use super::overview::Experiment;
use super::{Finding, Harm};
use crate::observe::Quantity;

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
    /// For comparisons with another variant.
    pub column: Column,
    /// How long the first fault lasted in the slowest run, if it is a maintenance task.
    pub task_ms: Option<f64>,
}

impl JudgedExperiment<'_> {
    pub(crate) fn factors(&self) -> &Factors {
        &self.experiment.factors
    }

    pub(crate) fn is_experiment(&self) -> bool {
        self.factors().role == Role::Experiment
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
    /// The values in which it differs from the other steps; empty in a curve, and if there is no other step.
    pub(crate) choices: Vec<Choice>,
    /// The repeats without and with a leader change; empty if the step was not recorded.
    pub(crate) parts: Vec<&'a JudgedExperiment<'a>>,
}

impl<'a> Step<'a> {
    /// Returns the factors of a step that was recorded.
    pub(crate) fn factors(&self) -> &'a Factors {
        self.parts[0].factors()
    }

    pub(crate) fn runs(&self) -> usize {
        self.parts.iter().map(|part| part.manifests.len()).sum()
    }

    pub(crate) fn findings(&self) -> impl Iterator<Item = &'a Finding> + Clone {
        self.parts.iter().flat_map(|part| &part.findings)
    }
}

/// A curve from the mildest strength to the strongest, or the variants with one fault or without any.
#[derive(Debug, Clone)]
pub(crate) struct Series<'a> {
    /// At least one was recorded.
    pub(crate) steps: Vec<Step<'a>>,
    /// Whether a run that may belong to it is missing.
    pub(crate) is_incomplete: bool,
    /// The settings that tell a curve from the others with its fault.
    pub(crate) shared: Vec<Setting>,
}

impl<'a> Series<'a> {
    /// Arranges the experiments by their labels. Controls and baselines are shown only if there is nothing else.
    pub(crate) fn arrange(experiments: &'a [JudgedExperiment<'a>], absent: &[AbsentRun]) -> Vec<Self> {
        let mut shown: Vec<_> = experiments.iter().collect();
        if experiments.iter().any(JudgedExperiment::is_experiment) {
            shown.retain(|judged| judged.is_experiment());
        }
        shown.sort_by(|a, b| a.factors().reading_order(b.factors()));
        let curves = group_curves(shown.iter().copied(), |judged| judged.factors());
        let curves = curves.into_iter().filter_map(|curve| Self::from_curve(curve, absent));
        let related = group(curves, |a, b| a.kind_of_faults() == b.kind_of_faults());
        let mut all: Vec<_> = related.into_iter().flat_map(Self::keep_as_curves).collect();
        shown.retain(|judged| !all.iter().flat_map(Self::parts).any(|part| std::ptr::eq(part, *judged)));
        for alike in group(shown, |a, b| a.factors().fault == b.factors().fault && starts(a).eq(starts(b))) {
            let steps = to_steps(alike, false);
            if choose_settings(&steps).is_some_and(|choices| !crosses_lengths(&choices[0])) {
                all.push(Self::from_variants(steps, absent));
            } else {
                let variants = group(steps, |a, b| have_same_faults(a.factors(), b.factors()));
                all.extend(variants.into_iter().map(|steps| Self::from_variants(steps, absent)));
            }
        }
        all.sort_by(|a, b| {
            let [a, b] = [a, b].map(Self::first);
            b.experiment.has_fault().cmp(&a.experiment.has_fault()).then_with(|| a.factors().reading_order(b.factors()))
        });
        all
    }

    /// Names the steps by their settings, or else by their labels.
    pub(crate) fn from_variants(mut steps: Vec<Step<'a>>, absent: &[AbsentRun]) -> Self {
        if let Some(choices) = choose_settings(&steps) {
            steps.iter_mut().zip(choices).for_each(|(step, choices)| step.choices = choices);
            steps.sort_by(|a, b| choice_order(&a.choices, &b.choices));
        } else if steps.len() > 1 {
            for step in &mut steps {
                step.choices = vec![vec![Setting::from_name("experiment", &step.parts[0].experiment.label)]];
            }
        }
        Self::new(steps.into_iter().map(|step| Step { strength: None, ..step }).collect(), absent)
    }

    pub(crate) fn kind_of_faults(&self) -> Vec<(Effect, u64, Option<u64>)> {
        self.first().factors().condition.without_strength().faults.iter().map(timed_effect).collect()
    }

    /// Returns the curves of one fault with the settings that tell them apart. Returns none if there are more curves than
    /// strengths, because a table for each strength then says more. Placements stay curves: they share one table.
    fn keep_as_curves(mut curves: Vec<Self>) -> Vec<Self> {
        // Outside of sweeps, the user has named each curve.
        if curves[0].first().factors().sweep.is_none() {
            return curves;
        }
        let conditions: Vec<_> =
            curves.iter().map(|curve| curve.first().factors().condition.without_strength()).collect();
        let Some(choices) = find_choices(&conditions.iter().collect::<Vec<_>>()) else { return curves };
        curves.iter_mut().zip(choices).for_each(|(curve, choices)| curve.shared = choices.concat());
        let are_short = curves.iter().all(|curve| !curve.is_incomplete && curve.steps.len() < curves.len());
        if are_short && !curves.iter().all(Self::is_placement) { Vec::new() } else { curves }
    }

    /// Whether it is the curve of a closed loop, and differs from related ones only in where the fault and the clients are.
    pub(crate) fn is_placement(&self) -> bool {
        self.first().experiment.workload().pacing == Pacing::Closed
            && !self.shared.is_empty()
            && self.shared.iter().all(|setting| setting.is_place() || setting.is_attachment())
    }

    /// Whether its steps are compared with each other.
    pub(crate) fn has_variants(&self) -> bool {
        !self.steps[0].choices.is_empty()
    }

    /// Returns `None` if only one strength was planned.
    fn from_curve(curve: Vec<&'a JudgedExperiment<'a>>, absent: &[AbsentRun]) -> Option<Self> {
        let factors = curve[0].factors();
        let mut steps = to_steps(curve, true);
        for AbsentRun { label, fault } in absent {
            let strength = fault.as_ref().and_then(|fault| fault.effect.severity());
            let is_related = label.as_ref().is_some_and(|label| family(label, fault.as_ref()) == factors.family);
            if is_related && strength.is_some() && steps.iter().all(|step| step.strength != strength) {
                steps.push(Step { strength, choices: Vec::new(), parts: Vec::new() });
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

/// Returns the variants that are in different series, for each level of a fault from the mildest to the strongest. The
/// levels that have the same series are together.
pub(crate) fn levels_across<'a>(all: &[&Series<'a>], absent: &[AbsentRun]) -> Vec<Vec<Series<'a>>> {
    let steps = all.iter().enumerate().flat_map(|(index, series)| series.steps.iter().map(move |step| (index, step)));
    let recorded = steps.filter(|(_, step)| step.parts.first().is_some_and(|part| part.is_experiment()));
    let mut alike = group(recorded, |(_, a), (_, b)| have_same_faults(a.factors(), b.factors()));
    alike.retain(|steps| steps.iter().any(|(series, _)| *series != steps[0].0));
    let related = group(alike, |a, b| a.iter().map(|(series, _)| series).eq(b.iter().map(|(series, _)| series)));
    let levels = related.into_iter().map(|mut levels| {
        levels.sort_by(|a, b| {
            let [own, other] = [a, b].map(|steps| steps[0].1.factors());
            strength_order(own, own.value, other.value)
        });
        let steps = levels.into_iter().map(|steps| steps.into_iter().map(|(_, step)| step.clone()).collect());
        steps.map(|steps| Series::from_variants(steps, absent)).collect()
    });
    levels.collect()
}

/// The settings of an imported run are only partly known.
fn choose_settings(steps: &[Step<'_>]) -> Option<Vec<Vec<Choice>>> {
    if steps.iter().any(|step| step.factors().is_imported) {
        return None;
    }
    find_choices(&steps.iter().map(|step| &*step.factors().condition).collect::<Vec<_>>())
}

/// Whether the fault's length varies as well as another setting. Each length is then a level of the fault.
fn crosses_lengths(choices: &[Choice]) -> bool {
    choices.len() > 1 && choices.iter().any(|choice| choice.iter().all(Setting::is_fault_length))
}

fn to_steps<'a>(experiments: Vec<&'a JudgedExperiment<'a>>, is_curve: bool) -> Vec<Step<'a>> {
    let steps = group(experiments, |a, b| a.factors().is_repeat(b.factors())).into_iter().map(|mut parts| {
        parts.sort_by_key(|part| part.experiment.has_leader_change);
        Step { strength: if is_curve { parts[0].factors().value } else { None }, choices: Vec::new(), parts }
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
