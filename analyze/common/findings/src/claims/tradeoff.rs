//! Chooses what a summary says that changing a setting gained and cost.

use std::cmp::Reverse;

use super::relevance::distinct;
use super::rivals::Pair;
use crate::compare::{Finding, Level};
use crate::observe::Quantity;
use crate::observe::entry::Rank;

/// Their times say the same more clearly.
const UNNAMED: [Quantity; 3] = [Quantity::CLIENTS_NOT_RECOVERED, Quantity::MEMBER_NOT_RECOVERED, Quantity::FELL_BEHIND];

/// The differences between the worst value of a setting and the farthest one that is better.
#[derive(Debug)]
pub(crate) struct Tradeoff<'a> {
    /// The steps of the two values, in their natural order.
    pub(crate) steps: [usize; 2],
    /// In what the earlier step is worse, or may be; the most telling first.
    pub(crate) gains: Vec<&'a Finding>,
    /// The same for the later step.
    pub(crate) costs: Vec<&'a Finding>,
}

impl<'a> Tradeoff<'a> {
    /// Returns `None` if nothing points to a difference.
    pub(crate) fn find(pairs: &'a [Pair]) -> Option<Self> {
        let all = pairs.iter().flat_map(|pair| pair.findings.iter().map(|finding| (pair.steps, finding)));
        let mut differences: Vec<_> = all.filter(|(_, finding)| is_difference(finding)).collect();
        // The variant that serves more requests uses more of these.
        if differences.iter().any(|(_, finding)| finding.is_harm() && !finding.quantity.is_resource()) {
            differences.retain(|(_, finding)| !finding.quantity.is_resource());
        }
        differences.sort_by(|(_, a), (_, b)| a.reading_order(b));
        let mut steps = choose_steps(&differences)?;
        steps.sort_unstable();
        let [gains, costs] = [steps, [steps[1], steps[0]]].map(|sides| {
            let own = differences.iter().filter(|(steps, _)| *steps == sides);
            main_differences(&own.map(|(_, finding)| *finding).collect::<Vec<_>>())
        });
        let tradeoff = Self { steps, gains, costs };
        let is_weak = tradeoff.findings().all(|finding| !finding.is_harm() && is_erratic(finding.quantity));
        (!is_weak).then_some(tradeoff)
    }

    pub(crate) fn findings(&self) -> impl Iterator<Item = &'a Finding> {
        self.gains.iter().chain(&self.costs).copied()
    }

    pub(crate) fn is_certain(&self) -> bool {
        self.findings().any(Finding::is_harm)
    }
}

fn is_difference(finding: &Finding) -> bool {
    // Nothing is known to be worse than a lower bound.
    let is_suspect = finding.is_suspect() && !finding.reference.as_ref().is_some_and(Level::is_lower_bound);
    (finding.is_harm() || is_suspect)
        && !UNNAMED.contains(&finding.quantity)
        && !finding.level.as_ref().is_some_and(Level::has_failed_early)
}

/// Whether one slow moment can raise it.
fn is_erratic(quantity: Quantity) -> bool {
    quantity.is_resource() || matches!(quantity, Quantity::P99 | Quantity::P90)
}

/// Returns the worse and the better step. `differences` are in reading order. Of pairs that differ about as clearly as the
/// worst one, it takes those that are farthest apart.
fn choose_steps(differences: &[([usize; 2], &Finding)]) -> Option<[usize; 2]> {
    let ([worst_step, _], worst) = *differences.iter().min_by_key(|(_, finding)| finding.quantity.is_resource())?;
    let candidates = differences.iter().filter(|([step, _], finding)| {
        if worst.is_harm() {
            *step == worst_step && finding.is_harm() && finding.quantity.is_resource() == worst.quantity.is_resource()
        } else {
            finding.quantity == worst.quantity
        }
    });
    candidates.map(|(steps, _)| *steps).min_by_key(|steps| {
        let signs = differences.iter().filter(|(own, _)| own == steps && !worst.is_harm()).count();
        Reverse((signs, steps[0].abs_diff(steps[1])))
    })
}

/// Returns the differences that do not repeat each other. Next to a certain one, only possible outages, failures and
/// elections are worth a doubt.
fn main_differences<'a>(findings: &[&'a Finding]) -> Vec<&'a Finding> {
    let mut differences = distinct(findings, |_| true);
    // Failures and outages imply a lower throughput at a fixed rate, but a slow median does not say by how much.
    let rate = findings.iter().find(|finding| finding.quantity == Quantity::ACHIEVED_RATE);
    if differences.iter().all(|finding| finding.quantity > Quantity::ACHIEVED_RATE || rank(finding.quantity) > 0) {
        differences.retain(|finding| finding.quantity != Quantity::ACHIEVED_RATE);
        differences.extend(rate);
    }
    if differences.iter().any(|finding| finding.is_harm() && !finding.quantity.is_resource()) {
        differences.retain(|finding| finding.is_harm() || rank(finding.quantity) <= 1);
    }
    differences.sort_by_key(|finding| (!finding.is_harm(), rank(finding.quantity)));
    differences
}

/// Orders quantities by what people change settings for.
fn rank(quantity: Quantity) -> u8 {
    match quantity {
        _ if quantity.is_incident() || quantity.rank() == Rank::Failures => 0,
        Quantity::LEADER_CHANGES | Quantity::REELECTIONS => 1,
        Quantity::THROUGHPUT | Quantity::ACHIEVED_RATE => 2,
        Quantity::MEDIAN => 3,
        _ => 4,
    }
}
