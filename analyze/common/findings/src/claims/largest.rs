//! Ranks harms of different kinds by their size.

use super::relevance::distinct_harms;
use crate::compare::Finding;
use crate::observe::entry::Rank;
use crate::observe::{Measure, Quantity, Unit};

/// An election counts like the loss of this share of the service.
const ELECTION: f64 = 0.5;
/// A time without a write counts like the loss of the whole service if it lasts as long as the default deadline.
const FULL_OUTAGE_MS: f64 = 5000.0;
/// Slow requests were served, so any wait ranks below any loss.
const PER_MS: f64 = 1e-12;

/// Returns the harm that a verdict opens with: the most serious incident, or else the largest harm to clients.
pub fn largest_harm(findings: &[Finding]) -> Option<&Finding> {
    let own: Vec<_> = findings.iter().filter(|finding| !finding.compares_variants).collect();
    let mut harms = distinct_harms(&own);
    // Other harms imply a fixed rate that was missed, but it may be larger. If nothing was answered, that is an outage.
    let missed_rate = own.iter().find(|finding| finding.quantity == Quantity::ACHIEVED_RATE && finding.is_harm());
    harms.extend(missed_rate.filter(|rate| harms.is_empty() || size(rate) < 1.0));
    let first = *harms.first()?;
    if first.quantity.is_incident() {
        return Some(first);
    }
    // Elections and times to recover explain what clients suffered, and so follow it.
    let to_clients = harms.iter().copied().filter(|harm| harm.quantity.rank() < Rank::Leadership);
    to_clients.rev().max_by(|a, b| size(a).total_cmp(&size(b))).or(Some(first))
}

/// Returns about the share of the service that was lost. A failed request counts twice, because it is missing from the
/// throughput too.
pub(super) fn size(harm: &Finding) -> f64 {
    let value = harm.level.as_ref().map_or(0.0, |level| level.value);
    match harm.quantity.measure {
        Measure::Failed => 2.0 * value,
        Measure::LongestGap => value / FULL_OUTAGE_MS,
        Measure::Throughput | Measure::AchievedRate => harm.ratio.map_or(0.0, |kept| 1.0 - kept.value),
        Measure::LeaderChanges => ELECTION,
        _ if harm.quantity.unit() == Unit::Ms => PER_MS * value,
        _ => 0.0,
    }
}
