//! Compares the steps of a summary that have the same fault on another target, or under another setting.

use crate::compare::Finding;
use crate::compare::design::group;
use crate::compare::series::{AbsentRun, Series, Step, have_same_faults, strength_order};
use crate::compare::variants::Variant;
use crate::observe::{MARGIN, Quantity};

/// Among more values of a setting, each is compared only with the first and the last.
const ALL_PAIRS_MAX: usize = 12;

/// How one step differs from another.
#[derive(Debug)]
pub(crate) struct Pair {
    /// The step that the findings describe, and their reference.
    pub(crate) steps: [usize; 2],
    pub(crate) findings: Vec<Finding>,
}

/// The steps that differ in some dimensions and agree in the others, as pairs in both orders.
#[derive(Debug)]
pub(crate) struct Rivalry {
    pub(crate) dimensions: Vec<usize>,
    pub(crate) pairs: Vec<Pair>,
}

impl Rivalry {
    /// Returns one for each dimension that varies by itself, or else one for all together. `levels` is the number of such
    /// series that are read together, which makes each comparison stricter.
    pub(crate) fn find_all(series: &Series<'_>, levels: usize, absent: &[AbsentRun]) -> Vec<Self> {
        if !series.has_variants() {
            return Vec::new();
        }
        let all: Vec<_> = (0..series.steps[0].choices.len()).collect();
        let mut planned: Vec<_> = all.iter().map(|&own| (vec![own], pair_up(series, &[own]))).collect();
        planned.retain(|(_, pairs)| !pairs.is_empty());
        if planned.is_empty() {
            planned.push((all.clone(), pair_up(series, &all)));
        }
        let tests = levels * planned.iter().map(|(_, pairs)| pairs.len() / 2).sum::<usize>();
        let variants: Vec<_> = series.steps.iter().map(|step| to_variant(step, absent)).collect();
        let mut rivalries = Vec::new();
        for (dimensions, pairs) in planned {
            let pairs = pairs.into_iter().map(|steps| Pair::new(&variants, steps, tests));
            rivalries.push(Self { dimensions, pairs: pairs.collect() });
        }
        rivalries
    }

    pub(crate) fn findings(&self) -> impl Iterator<Item = &Finding> + Clone {
        self.pairs.iter().flat_map(|pair| &pair.findings)
    }
}

impl Pair {
    fn new(variants: &[Variant], steps: [usize; 2], tests: usize) -> Self {
        let [own, other] = steps.map(|step| &variants[step]);
        let mut findings = own.compare(other, tests, MARGIN).findings;
        // Resources are known only for a whole run, and not for the time of its fault.
        findings.retain(|finding| own.faults.is_empty() || !finding.quantity.is_resource());
        Self { steps, findings }
    }
}

/// Returns the pairs of steps that differ in no other dimension than these.
fn pair_up(series: &Series<'_>, dimensions: &[usize]) -> Vec<[usize; 2]> {
    let lines = group(0..series.steps.len(), |&a, &b| {
        let choices = series.steps[a].choices.iter().zip(&series.steps[b].choices);
        choices.enumerate().all(|(dimension, (own, other))| own == other || dimensions.contains(&dimension))
    });
    let mut pairs = Vec::new();
    for line in lines {
        let ends = [line[0], line[line.len() - 1]];
        let all = line.iter().flat_map(|&own| line.iter().map(move |&other| [own, other]));
        pairs.extend(all.filter(|[own, other]| {
            own != other && (line.len() <= ALL_PAIRS_MAX || ends.contains(own) || ends.contains(other))
        }));
    }
    pairs
}

/// Returns the comparisons of steps that are in different series. Curves are compared at the strongest level at which
/// they differ, and again where another one of them is the worst.
pub(crate) fn compare_across<'a>(all: &[Series<'a>], absent: &[AbsentRun]) -> Vec<(Series<'a>, Vec<Rivalry>)> {
    let steps = all.iter().enumerate().flat_map(|(index, series)| series.steps.iter().map(move |step| (index, step)));
    let recorded = steps.filter(|(_, step)| step.parts.first().is_some_and(|part| part.is_experiment()));
    let mut alike = group(recorded, |(_, a), (_, b)| have_same_faults(a.factors(), b.factors()));
    alike.retain(|steps| steps.iter().any(|(series, _)| *series != steps[0].0));
    let mut comparisons = Vec::new();
    for mut levels in group(alike, |a, b| a.iter().map(|(series, _)| series).eq(b.iter().map(|(series, _)| series))) {
        levels.sort_by(|a, b| {
            let [own, other] = [a, b].map(|steps| steps[0].1.factors());
            strength_order(own, other.value, own.value)
        });
        let mut judged = Vec::new();
        for steps in &levels {
            let series = Series::from_variants(steps.iter().map(|&(_, step)| step.clone()).collect(), absent);
            let rivalries = Rivalry::find_all(&series, levels.len(), absent);
            judged.push((find_loser(&rivalries), series, rivalries));
        }
        judged.sort_by_key(|(loser, ..)| loser.is_none());
        let mut losers = Vec::new();
        for (loser, series, rivalries) in judged {
            if losers.is_empty() || (loser.is_some() && !losers.contains(&loser)) {
                losers.push(loser);
                comparisons.push((series, rivalries));
            }
        }
    }
    comparisons
}

/// Pools the repeats with and without a leader change, because that may be the difference.
fn to_variant(step: &Step<'_>, absent: &[AbsentRun]) -> Variant {
    let factors = step.factors();
    let mut runs: Vec<_> = step.parts.iter().flat_map(|part| part.observations.clone()).collect();
    // The recorder does not look for these, and a summary names them as incidents.
    runs.iter_mut().for_each(|run| run.remove(Quantity::WRONG_ANSWERS));
    Variant {
        name: factors.label.clone(),
        runs,
        faults: factors.condition.faults.clone(),
        is_incomplete: absent.iter().any(|run| run.may_repeat(factors)),
        sweep: factors.sweep.clone(),
        extension: factors.extension,
    }
}

/// Returns the step that is certainly worse in the most serious quantity.
fn find_loser(rivalries: &[Rivalry]) -> Option<usize> {
    let pairs = rivalries.iter().flat_map(|rivalry| &rivalry.pairs);
    let findings = pairs.flat_map(|pair| pair.findings.iter().map(|finding| (pair.steps[0], finding)));
    let worst = findings.filter(|(_, finding)| finding.is_harm()).min_by(|(_, a), (_, b)| a.reading_order(b));
    worst.map(|(step, _)| step)
}
