//! Chooses what a headline says about variants.

use std::collections::BTreeSet;

use super::relevance::undecided;
use crate::compare::variants::Variants;
use crate::compare::{Answer, Finding};
use crate::observe::Quantity;

/// The most variants that are called worse, and the most quantities for each.
const NAMED_MAX: usize = 2;
/// One sentence about two or more variants.
#[derive(Debug)]
pub(crate) enum Comparison<'a> {
    Worse(WorseVariant<'a>),
    /// No difference is certain.
    NoDifference {
        pairs: &'a [Variants],
        has_suspect: bool,
        undecided: BTreeSet<Quantity>,
    },
    /// A possible difference that would matter more than the certain ones.
    Suspect(&'a Variants, &'a Finding),
}

#[derive(Debug)]
pub(crate) struct WorseVariant<'a> {
    pub(crate) pair: &'a Variants,
    pub(crate) harms: Vec<&'a Finding>,
    /// Further variants that beat it in its worst quantity.
    pub(crate) also_worse_than: Vec<&'a str>,
}

/// Returns at most four statements. `pairs` has each pair in both orders.
pub(crate) fn comparisons(pairs: &[Variants]) -> Vec<Comparison<'_>> {
    let mut ranked: Vec<_> =
        pairs.iter().flat_map(|pair| pair.findings.iter().map(move |finding| (pair, finding))).collect();
    ranked.sort_by(|(_, a), (_, b)| a.reading_order(b));
    let mut worse: Vec<WorseVariant<'_>> = Vec::new();
    for (pair, finding) in ranked.iter().filter(|(_, finding)| finding.is_harm()) {
        if worse.len() < NAMED_MAX && worse.iter().all(|named| named.pair.name != pair.name) {
            worse.push(WorseVariant::new(pair, finding.quantity, pairs));
        }
    }
    let worst = ranked.iter().map(|(_, finding)| finding).find(|finding| finding.is_harm());
    let suspect = ranked
        .iter()
        .find(|(_, finding)| finding.is_suspect() && worst.is_none_or(|worst| finding.quantity < worst.quantity));
    let mut comparisons: Vec<_> = worse.into_iter().map(Comparison::Worse).collect();
    if comparisons.is_empty() && !pairs.is_empty() {
        let undecided = undecided(all_findings(pairs));
        let has_suspect = suspect.is_some() || all_findings(pairs).any(Finding::has_bad_evidence);
        comparisons.push(Comparison::NoDifference { pairs, has_suspect, undecided });
    }
    comparisons.extend(suspect.map(|&(pair, finding)| Comparison::Suspect(pair, finding)));
    // Too few repeats cannot show that elections differ, but their counts are always stated.
    let elections =
        ranked.iter().find(|(_, finding)| finding.quantity == Quantity::LEADER_CHANGES && finding.is_suspect());
    comparisons.extend(
        elections.filter(|&found| Some(found) != suspect).map(|&(pair, finding)| Comparison::Suspect(pair, finding)),
    );
    comparisons
}

/// Returns the margin, if a difference within it is real: "no difference" would then be false.
pub(crate) fn margin_of_real_difference(pairs: &[Variants]) -> Option<f64> {
    all_findings(pairs).find_map(|finding| match (finding.answer, finding.ratio?.interval?) {
        (Answer::Unchanged { margin, .. }, (low, _)) if low > 1.0 => Some(margin),
        _ => None,
    })
}

impl<'a> WorseVariant<'a> {
    fn new(pair: &'a Variants, quantity: Quantity, pairs: &'a [Variants]) -> Self {
        let others = pairs.iter().filter(|other| {
            other.name == pair.name
                && other.other != pair.other
                && other.findings.iter().any(|finding| finding.is_harm() && finding.quantity == quantity)
        });
        let harms = pair.findings.iter().filter(|finding| finding.is_harm()).enumerate();
        let named = harms.filter(|(rank, harm)| *rank < NAMED_MAX || harm.quantity == Quantity::LEADER_CHANGES);
        Self {
            pair,
            harms: named.map(|(_, harm)| harm).collect(),
            also_worse_than: others.map(|other| other.other.as_str()).collect(),
        }
    }
}

fn all_findings(pairs: &[Variants]) -> impl Iterator<Item = &Finding> {
    pairs.iter().flat_map(|pair| &pair.findings)
}
