//! Chooses what a headline says about variants.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::relevance::{distinct_harms, undecided};
use crate::judge::variants::Variants;
use crate::judge::{Answer, Finding, Level};
use crate::observe::Quantity;

/// The most variants that are called worse, and the most quantities for each.
const NAMED_MAX: usize = 2;
/// What people change settings for, so that a tradeoff never leaves it out.
const ALWAYS_NAMED: [Quantity; 5] = [
    Quantity::LongestGap,
    Quantity::Throughput,
    Quantity::AchievedRate,
    Quantity::LeaderChanges,
    Quantity::Reelections,
];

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
        ranked.iter().find(|(_, finding)| finding.quantity == Quantity::LeaderChanges && finding.is_suspect());
    comparisons.extend(
        elections.filter(|&found| Some(found) != suspect).map(|&(pair, finding)| Comparison::Suspect(pair, finding)),
    );
    comparisons
}

/// What changing a setting gained and cost, between the worst value and the farthest one that is better.
#[derive(Debug)]
pub(crate) struct Tradeoff<'a> {
    /// The rows of the two values, in their natural order.
    pub(crate) rows: [usize; 2],
    /// In what the earlier row is worse, or may be.
    pub(crate) gains: Vec<&'a Finding>,
    /// The same for the later row.
    pub(crate) costs: Vec<&'a Finding>,
}

impl<'a> Tradeoff<'a> {
    /// Each pair comes with the rows of its variant and of its reference. Returns `None` if nothing points to a difference.
    pub(crate) fn find(pairs: &[(usize, usize, &'a Variants)]) -> Option<Self> {
        let mut differences = Vec::new();
        for (row, other, pair) in pairs {
            // Nothing is known to be worse than a lower bound.
            let findings = pair.findings.iter().filter(|finding| {
                finding.is_harm()
                    || (finding.is_suspect() && !finding.reference.as_ref().is_some_and(Level::is_lower_bound))
            });
            let findings = findings.filter(|finding| !finding.level.as_ref().is_some_and(Level::has_failed_early));
            differences.extend(findings.map(|finding| ([*row, *other], finding)));
        }
        // The variant that serves more requests uses more of these.
        if differences.iter().any(|(_, finding)| finding.is_harm() && !finding.quantity.is_resource()) {
            differences.retain(|(_, finding)| !finding.quantity.is_resource());
        }
        differences.sort_by(|(_, a), (_, b)| a.reading_order(b));
        let mut rows = choose_rows(&differences)?;
        rows.sort_unstable();
        let [gains, costs] = [rows, [rows[1], rows[0]]].map(|sides| {
            let own = differences.iter().filter(|(rows, _)| *rows == sides);
            own.map(|(_, finding)| *finding).collect::<Vec<_>>()
        });
        let tradeoff = Self { rows, gains: main_differences(&gains), costs: main_differences(&costs) };
        (!tradeoff.is_weak()).then_some(tradeoff)
    }

    /// Whether it rests on uncertain tails or backlogs alone, which one slow run can cause.
    fn is_weak(&self) -> bool {
        self.findings().all(|finding| {
            !finding.is_harm() && matches!(finding.quantity, Quantity::P99 | Quantity::P90 | Quantity::FellBehind)
        })
    }

    /// Whether a possible outage, failure or loss matters more than all that is certain. It never does more than elections.
    pub(crate) fn leads_with_doubt(&self) -> bool {
        let main = self.findings().min_by_key(|finding| finding.quantity);
        main.is_some_and(|main| !main.is_harm() && main.quantity <= Quantity::GapDuring)
            && !self.findings().any(|finding| finding.is_harm() && finding.quantity == Quantity::LeaderChanges)
    }

    fn findings(&self) -> impl Iterator<Item = &'a Finding> {
        self.gains.iter().chain(&self.costs).copied()
    }
}

/// Returns the worse and the better row. `differences` are in reading order. Of pairs that differ about as clearly as the
/// worst one, it takes those that are farthest apart.
fn choose_rows(differences: &[([usize; 2], &Finding)]) -> Option<[usize; 2]> {
    let ([worst_row, _], worst) = *differences.iter().min_by_key(|(_, finding)| finding.quantity.is_resource())?;
    let candidates = differences.iter().filter(|([row, _], finding)| {
        if worst.is_harm() {
            *row == worst_row && finding.is_harm() && finding.quantity.is_resource() == worst.quantity.is_resource()
        } else {
            finding.quantity == worst.quantity
        }
    });
    candidates.map(|(rows, _)| *rows).min_by_key(|rows| {
        let signs = differences.iter().filter(|(own, _)| own == rows && !worst.is_harm()).count();
        Reverse((signs, rows[0].abs_diff(rows[1])))
    })
}

/// Returns the worst harms that do not repeat each other, and always those in throughput and elections. A possible
/// difference is added if it would matter more, or is one of these, or is in the median while nothing is certain.
fn main_differences<'a>(findings: &[&'a Finding]) -> Vec<&'a Finding> {
    let mut harms = distinct_harms(findings);
    if harms.iter().any(|harm| matches!(harm.quantity, Quantity::Median | Quantity::P99)) {
        harms.retain(|harm| harm.quantity != Quantity::P90);
    }
    let others = harms.split_off(harms.len().min(NAMED_MAX));
    let worst = harms.first().map(|harm| harm.quantity);
    harms.extend(others.into_iter().filter(|harm| ALWAYS_NAMED.contains(&harm.quantity)));
    let mut suspects = findings.iter().filter(|finding| finding.is_suspect()).peekable();
    harms.extend(suspects.next_if(|suspect| worst.is_none_or(|worst| suspect.quantity < worst)));
    harms.extend(suspects.filter(|suspect| {
        ALWAYS_NAMED.contains(&suspect.quantity) || (worst.is_none() && suspect.quantity == Quantity::Median)
    }));
    harms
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
        let named = harms.filter(|(rank, harm)| *rank < NAMED_MAX || harm.quantity == Quantity::LeaderChanges);
        Self {
            pair,
            harms: named.map(|(_, harm)| harm).collect(),
            also_worse_than: others.map(|other| other.other.as_str()).collect(),
        }
    }
}

/// Whether a benchmark has more to report than ranges and doubts: a certain difference, or a possible one in events.
pub(crate) fn has_notable_difference(pairs: &[Variants]) -> bool {
    all_findings(pairs).any(|finding| finding.is_harm() || (finding.is_suspect() && finding.ratio.is_none()))
}

/// Returns the uncertain findings about throughput and latency.
pub(crate) fn uncertain_speeds(pairs: &[Variants]) -> Vec<&Finding> {
    all_findings(pairs)
        .filter(|finding| finding.quantity.is_about_requests() && finding.ratio.is_some())
        .filter(|finding| matches!(finding.answer, Answer::CannotTell { .. }))
        .collect()
}

fn all_findings(pairs: &[Variants]) -> impl Iterator<Item = &Finding> {
    pairs.iter().flat_map(|pair| &pair.findings)
}
