//! Chooses the experiments of a sweep that its summary compares: those with the same fault on another target, or under
//! another setting.

use crate::judge::Finding;
use crate::judge::design::{Condition, Factors, group};
use crate::judge::series::{AbsentRun, JudgedExperiment, Series, Step, have_same_faults, strength_order};
use crate::judge::variants::{Variant, Variants, compare_all};
use crate::observe::{MARGIN, Quantity};

/// Steps with the same faults, which differ in one respect if possible.
type Rivals<'a> = Vec<&'a Step<'a>>;

/// Variants with the same faults, and each pair of them in both orders.
pub(crate) struct Rivalry {
    pub(crate) variants: Vec<Variant>,
    pub(crate) pairs: Vec<Variants>,
}

/// Returns the comparisons, those with a certain difference first. Curves are compared at
/// the strongest level at which they differ, and again where another one of them is the worst.
pub(crate) fn compare(all: &[Series<'_>], absent: &[AbsentRun]) -> Vec<Rivalry> {
    let steps = all.iter().flat_map(|series| &series.steps).filter(|step| !step.parts.is_empty());
    let rivals = group(steps, |a, b| have_same_faults(factors(a), factors(b))).into_iter().flat_map(split);
    let mut comparisons = Vec::new();
    for mut levels in group(rivals, |a, b| curves(a) == curves(b)) {
        levels.sort_by(|a, b| strength_order(factors(a[0]), factors(b[0]).value, factors(a[0]).value));
        let mut judged: Vec<_> = levels.iter().map(|rivals| (rivals, judge(rivals, levels.len(), absent))).collect();
        judged.sort_by_key(|(rivals, rivalry)| find_loser(rivals, &rivalry.pairs).is_none());
        let mut losers = Vec::new();
        for (rivals, rivalry) in judged {
            let loser = find_loser(rivals, &rivalry.pairs);
            if losers.is_empty() || (loser.is_some() && !losers.contains(&loser)) {
                losers.push(loser);
                comparisons.push(rivalry);
            }
        }
    }
    comparisons.sort_by_key(|rivalry| worst_harm(&rivalry.pairs).is_none());
    comparisons
}

fn first<'a>(step: &Step<'a>) -> &'a JudgedExperiment<'a> {
    step.parts[0]
}

fn factors<'a>(step: &Step<'a>) -> &'a Factors {
    first(step).factors()
}

fn curves(rivals: &Rivals<'_>) -> Vec<Condition> {
    rivals.iter().map(|step| factors(step).condition.without_strength()).collect()
}

/// Prefers rivals that differ only in where the fault is, and then those that differ only in their setup.
fn split<'a>(steps: Vec<&'a Step<'a>>) -> Vec<Rivals<'a>> {
    let by_setup = group(steps.iter().copied(), |a, b| have_same_setup(first(a), first(b)));
    let by_place = group(steps.iter().copied(), |a, b| factors(a).condition.has_same_faults(&factors(b).condition));
    let mut chosen: Vec<Rivals<'a>> = Vec::new();
    for rivals in by_setup.into_iter().chain(by_place).chain([steps]) {
        let is_new = |step: &&Step<'_>| !chosen.iter().flatten().any(|known| std::ptr::eq(*known, *step));
        if rivals.len() > 1 && rivals.iter().any(is_new) {
            chosen.push(rivals);
        }
    }
    chosen
}

/// Unlike in a cohort, clients at the fault's target count as one setup, whichever member that is.
fn have_same_setup(a: &JudgedExperiment<'_>, b: &JudgedExperiment<'_>) -> bool {
    let [own, other] = [a, b].map(|judged| &judged.experiment.manifest.spec);
    own.workload == other.workload && own.cluster == other.cluster && a.factors().etcd == b.factors().etcd
}

fn judge(rivals: &Rivals<'_>, levels: usize, absent: &[AbsentRun]) -> Rivalry {
    let variants: Vec<_> = rivals.iter().map(|step| to_variant(&step.parts, absent)).collect();
    let mut pairs = compare_all(&variants, levels, MARGIN);
    // The variant that serves more requests uses more of these.
    for pair in &mut pairs {
        pair.findings.retain(|finding| !finding.quantity.is_resource());
    }
    Rivalry { variants, pairs }
}

/// Pools the repeats with and without a leader change, because that may be the difference.
pub(crate) fn to_variant(parts: &[&JudgedExperiment<'_>], absent: &[AbsentRun]) -> Variant {
    let factors = parts[0].factors();
    let mut runs: Vec<_> = parts.iter().flat_map(|part| part.observations.clone()).collect();
    // The recorder does not look for these, and a summary names them as incidents.
    runs.iter_mut().for_each(|run| run.remove(Quantity::WrongAnswers));
    Variant {
        name: parts[0].experiment.label.clone(),
        runs,
        faults: factors.condition.faults.clone(),
        is_incomplete: absent.iter().any(|run| run.may_repeat(factors)),
        condition: factors.planned_condition(),
        sweep: factors.sweep.clone(),
        extension: factors.extension,
    }
}

fn worst_harm(pairs: &[Variants]) -> Option<(&Variants, &Finding)> {
    let findings = pairs.iter().flat_map(|pair| pair.findings.iter().map(move |finding| (pair, finding)));
    findings.filter(|(_, finding)| finding.is_harm()).min_by(|(_, a), (_, b)| a.reading_order(b))
}

/// Returns the position of the rival that is worse in the most serious quantity.
fn find_loser(rivals: &Rivals<'_>, pairs: &[Variants]) -> Option<usize> {
    let (pair, _) = worst_harm(pairs)?;
    rivals.iter().position(|step| first(step).experiment.label == pair.name)
}
