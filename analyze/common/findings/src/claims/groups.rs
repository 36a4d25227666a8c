//! Chooses what a headline says about the groups of requests that were hurt, and about the others.

use super::all_clear::{is_compared, points_to_harm};
use crate::compare::split::{GroupFindings, Split};
use crate::compare::{Finding, Level};
use crate::observe::Quantity;

/// How both sides of a split fared.
#[derive(Debug)]
pub(crate) struct WhoWasHurt<'a> {
    pub(crate) split: &'a Split,
    /// The share of all requests that are on the side that was hurt.
    pub(crate) share: f64,
    pub(crate) hurt: Vec<GroupOutcome<'a>>,
    pub(crate) others: Vec<GroupOutcome<'a>>,
}

#[derive(Debug)]
pub(crate) enum GroupOutcome<'a> {
    /// The share of the side's requests that failed, and the same without the fault.
    Failed {
        share: f64,
        usual: f64,
    },
    Latency(GroupLatency<'a>),
    Unharmed,
    LatencyUnknown,
}

/// A percentile of the worst group on one side of a split.
#[derive(Debug)]
pub(crate) struct GroupLatency<'a> {
    pub(crate) group: &'a GroupFindings,
    may_be_harm: bool,
    pub(crate) quantity: Quantity,
    pub(crate) level: &'a Level,
    pub(crate) reference: Option<&'a Level>,
    /// Whether the side has further groups.
    pub(crate) is_worst_of_several: bool,
    /// Whether the percentile is known for every group, and none is slower.
    pub(crate) is_upper_limit: bool,
}

impl<'a> WhoWasHurt<'a> {
    /// Returns `None` if all requests fared alike.
    pub(super) fn find(findings: &[&'a Finding]) -> Option<Self> {
        let split = findings.iter().find_map(|finding| finding.split.as_deref())?;
        let share = count(&split.hurt) as f64 / (count(&split.hurt) + count(&split.others)) as f64;
        Some(Self { split, share, hurt: hurt_outcomes(split), others: other_outcomes(split) })
    }
}

fn hurt_outcomes(split: &Split) -> Vec<GroupOutcome<'_>> {
    let mut outcomes: Vec<_> = failures(&split.hurt).into_iter().collect();
    if split.measure != Quantity::FAILED {
        // Next to the failures of a whole side, the latency of a part of it would confuse.
        let latency = worst_latency(&split.hurt, split.measure)
            .filter(|worst| outcomes.is_empty() || worst.is_upper_limit || !worst.is_worst_of_several);
        outcomes.extend(latency.map(GroupOutcome::Latency));
    }
    if outcomes.is_empty() {
        outcomes.push(GroupOutcome::LatencyUnknown);
    }
    outcomes
}

/// The other groups may have suffered too.
fn other_outcomes(split: &Split) -> Vec<GroupOutcome<'_>> {
    let groups = &split.others;
    let measure = if split.measure == Quantity::FAILED { Quantity::MEDIAN } else { split.measure };
    let is_clear =
        groups.iter().all(|group| is_compared(&group.findings) && !group.findings.iter().any(points_to_harm));
    if split.has_reference && is_clear {
        return vec![GroupOutcome::Unharmed];
    }
    let mut outcomes: Vec<_> = failures(groups).into_iter().collect();
    let is_only_the_tail = split.has_reference && may_be_slow(groups, Quantity::P99) && !may_be_slow(groups, measure);
    let measure = if is_only_the_tail { Quantity::P99 } else { measure };
    if outcomes.is_empty() || may_be_slow(groups, measure) {
        // A percentile among the failures would only repeat them.
        let latency =
            worst_latency(groups, measure).filter(|worst| outcomes.is_empty() || !worst.level.is_lower_bound());
        outcomes.extend(latency.map(GroupOutcome::Latency));
    }
    if outcomes.is_empty() {
        outcomes.push(GroupOutcome::LatencyUnknown);
    }
    outcomes
}

fn may_be_slow(groups: &[GroupFindings], measure: Quantity) -> bool {
    groups.iter().filter_map(|group| group.get(measure)).any(Finding::may_be_harm)
}

/// Returns the highest percentile among the groups; `None` if it is known for none of them. Groups that may have slowed
/// down come first, so that a kind of request that is always slow does not hide them.
fn worst_latency(groups: &[GroupFindings], measure: Quantity) -> Option<GroupLatency<'_>> {
    let levels = groups.iter().filter_map(|group| group.level(measure));
    let highest_ms = levels.map(|level| level.value).fold(0.0, f64::max);
    let latencies = groups.iter().filter_map(|group| {
        let finding = group.get(measure)?;
        let level = finding.level.as_ref()?;
        Some(GroupLatency {
            group,
            may_be_harm: finding.may_be_harm(),
            quantity: finding.quantity,
            level,
            reference: finding.reference.as_ref(),
            is_worst_of_several: groups.len() > 1,
            is_upper_limit: are_all_exact(groups, finding.quantity) && level.value >= highest_ms,
        })
    });
    latencies
        .filter(|latency| !latency.level.has_failed_early())
        // These timed out without the fault too, so their latency is unknown on both sides.
        .filter(|latency| !latency.reference.is_some_and(Level::is_lower_bound))
        .max_by(|a, b| a.may_be_harm.cmp(&b.may_be_harm).then(a.level.value.total_cmp(&b.level.value)))
}

/// Whether every group has a value for this percentile. A group with few requests has a p90, but no p99.
fn are_all_exact(groups: &[GroupFindings], percentile: Quantity) -> bool {
    groups.iter().all(|group| group.findings.iter().any(|finding| finding.quantity == percentile && is_exact(finding)))
}

fn is_exact(finding: &Finding) -> bool {
    finding.level.as_ref().is_some_and(|level| !level.is_lower_bound() && !level.has_failed_early())
        && !finding.reference.as_ref().is_some_and(Level::is_lower_bound)
}

fn failures(groups: &[GroupFindings]) -> Option<GroupOutcome<'static>> {
    let failed: u64 = groups.iter().filter_map(|group| group.level(Quantity::FAILED)).map(Level::events).sum();
    let references = groups.iter().filter_map(|group| group.get(Quantity::FAILED)?.reference.as_ref());
    let usual = references.clone().map(Level::events).sum::<u64>() as f64
        / references.map(Level::count).sum::<u64>().max(1) as f64;
    (failed > 0).then(|| GroupOutcome::Failed { share: failed as f64 / count(groups) as f64, usual })
}

fn count(groups: &[GroupFindings]) -> u64 {
    groups.iter().filter_map(|group| group.level(Quantity::FAILED)).map(Level::count).sum()
}

#[cfg(test)]
mod tests;
