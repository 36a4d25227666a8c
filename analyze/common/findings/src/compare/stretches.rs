//! Judges each stretch by itself, because a long harmless one can hide a short harmful one.

use super::design::group;
use super::rules::{self, ranked};
use super::{Answer, Doubt, Finding, Harm, Reference};
use crate::observe::stretches::{Stretch, StretchTime};
use crate::observe::{Observations, Period, Quantity};

/// The quantities in which one stretch can hide harm from the whole time.
const STRETCH_QUANTITIES: [Quantity; 6] = [
    Quantity::FAILED,
    Quantity::PINNED_THROUGHPUT,
    Quantity::P99,
    Quantity::P90,
    Quantity::MEDIAN,
    Quantity::THROUGHPUT,
];

/// A stretch says nothing if it is shorter than this, and has fewer requests, none of which failed.
const LENGTH_NS_MIN: i64 = 1_000_000_000;
const REQUESTS_MIN: u64 = 10;

/// One stretch in all repeats that have it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StretchFindings {
    /// As in the first of these repeats.
    pub(crate) time: StretchTime,
    pub(crate) findings: Vec<Finding>,
}

impl StretchFindings {
    /// Returns the stretch in which requests fared worst, among those that show harm or else point to it.
    pub(crate) fn worst(stretches: &[Self]) -> Option<&Self> {
        [Finding::is_harm, Finding::is_suspect].into_iter().find_map(|is_bad| {
            let bad = stretches.iter().filter(|stretch| stretch.findings.iter().any(is_bad));
            bad.min_by_key(|stretch| Harm::new(&stretch.findings))
        })
    }

    /// Returns the stretch in which one member's pinned clients may have been harmed the most, with that finding. They send
    /// few requests then, so it need not be the [`Self::worst`].
    pub(crate) fn worst_pinned(stretches: &[Self]) -> Option<(&Self, &Finding)> {
        let pinned = stretches.iter().filter_map(|stretch| Some((stretch, stretch.get(Quantity::PINNED_THROUGHPUT)?)));
        pinned.filter(|(_, finding)| finding.may_be_harm()).min_by(|(_, a), (_, b)| a.reading_order(b))
    }

    pub(crate) fn get(&self, quantity: Quantity) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.quantity == quantity)
    }
}

/// The observations of one stretch, and the indices of the runs that have it.
struct Repeats<'a> {
    time: &'a StretchTime,
    indices: Vec<usize>,
    runs: Vec<Observations>,
}

fn repeats(runs: &[Observations]) -> Vec<Repeats<'_>> {
    let all =
        runs.iter().enumerate().flat_map(|(index, run)| run.stretches.iter().map(move |stretch| (index, stretch)));
    let mut groups = group(all, |(_, a), (_, b)| a.time.states == b.time.states);
    groups.retain(|group| group.iter().any(|(_, stretch)| is_telling(stretch)));
    groups.sort_by_key(|group| group[0].1.time.span_ns.start);
    let repeats = groups.into_iter().map(|group| Repeats {
        time: &group[0].1.time,
        indices: group.iter().map(|(index, _)| *index).collect(),
        runs: group.iter().map(|(_, stretch)| stretch.observations.clone()).collect(),
    });
    repeats.collect()
}

fn is_telling(stretch: &Stretch) -> bool {
    let failed = stretch.observations.get(Quantity::FAILED);
    stretch.time.length_ns >= LENGTH_NS_MIN
        || failed.is_some_and(|failed| failed.count >= REQUESTS_MIN || failed.value > 0.0)
}

/// Compares each stretch of these repeats with their reference.
pub(super) fn assess(
    runs: &[Observations],
    reference: Reference<'_>,
    noise: impl Fn(Quantity) -> Option<f64> + Copy,
) -> Vec<StretchFindings> {
    let stretches = repeats(runs).into_iter().map(|stretch| {
        let reference = match reference {
            Reference::Paired(all) => {
                Reference::Paired(&stretch.indices.iter().map(|&index| all[index].clone()).collect::<Vec<_>>())
            }
            independent @ Reference::Independent(_) => independent,
        };
        StretchFindings { time: stretch.time.clone(), findings: rules::assess(&stretch.runs, reference, noise) }
    });
    stretches.collect()
}

/// Compares each stretch of a variant with the same stretch of another one. The other arguments are as for
/// [`rules::compare`].
pub(super) fn compare(
    runs: &[Observations],
    other: &[Observations],
    pairs: usize,
    margin: f64,
) -> Vec<StretchFindings> {
    let others = repeats(other);
    let stretches = repeats(runs).into_iter().filter_map(|stretch| {
        let other = others.iter().find(|other| other.time.states == stretch.time.states)?;
        let findings = rules::compare(&stretch.runs, &other.runs, pairs * others.len(), margin);
        Some(StretchFindings { time: stretch.time.clone(), findings })
    });
    stretches.collect()
}

/// Corrects the findings about the whole time. A quantity is *unchanged* only if it is so in every stretch, and the worst
/// stretch adds the harm that the whole hides.
pub(super) fn apply(mut findings: Vec<Finding>, stretches: &[StretchFindings]) -> Vec<Finding> {
    for finding in findings.iter_mut().filter(|finding| STRETCH_QUANTITIES.contains(&finding.quantity)) {
        let holds_in_each = stretches.iter().all(|stretch| stretch.get(finding.quantity).is_some_and(is_unchanged));
        // If nothing failed at all, nothing failed in any stretch.
        if is_unchanged(finding) && !holds_in_each && finding.severity() > 0.0 {
            finding.answer = Answer::cannot_tell(Doubt::Stretches);
        }
    }
    let totals = StretchFindings::worst(stretches)
        .into_iter()
        .flat_map(|worst| worst.findings.iter().map(move |part| (worst, part)))
        .filter(|(_, part)| part.quantity != Quantity::PINNED_THROUGHPUT);
    let hidden: Vec<_> = totals
        .chain(StretchFindings::worst_pinned(stretches))
        .filter(|(_, part)| {
            STRETCH_QUANTITIES.contains(&part.quantity) && part.may_be_harm() && !is_shown(part, &findings)
        })
        .filter_map(|(stretch, part)| relabel(part, &stretch.time))
        .collect();
    findings.extend(hidden);
    ranked(findings.into_iter())
}

fn is_unchanged(finding: &Finding) -> bool {
    matches!(finding.answer, Answer::Unchanged { .. })
}

/// Whether the whole time shows what a stretch does, with at least as much certainty.
fn is_shown(part: &Finding, findings: &[Finding]) -> bool {
    let mut wholes = findings.iter().filter(|whole| whole.quantity == part.quantity);
    wholes.any(|whole| whole.is_harm() || (whole.is_suspect() && !part.is_harm()))
}

fn relabel(part: &Finding, time: &StretchTime) -> Option<Finding> {
    let mut finding = Finding { quantity: part.quantity.with_period(Period::Stretch), ..part.clone() };
    for run in &mut finding.level.as_mut()?.observations {
        run.span_ns = Some(time.span_ns.clone());
    }
    Some(finding)
}
