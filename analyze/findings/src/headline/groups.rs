//! Chooses what a headline says about the groups of requests that were hurt, and about the others.

use crate::split::{GroupFindings, Split};
use crate::{Finding, Level, Quantity};

/// A fact about one side of a split.
#[derive(Debug)]
pub(crate) struct GroupFact<'a> {
    pub(crate) split: &'a Split,
    /// Whether it is about the groups that were hurt.
    pub(crate) is_hurt: bool,
    pub(crate) outcome: GroupOutcome<'a>,
}

#[derive(Debug)]
pub(crate) enum GroupOutcome<'a> {
    /// `reasons` has the failures of all requests, so it includes the `failed_elsewhere` of the other side.
    Failed {
        share: f64,
        reasons: Option<&'a Level>,
        failed_elsewhere: u64,
    },
    Latency(GroupLatency<'a>),
    /// As `Latency`, for groups that show no harm.
    Unharmed(GroupLatency<'a>),
    LatencyUnknown,
    /// The side's share of all requests.
    Share(f64),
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

/// Returns the facts about the groups that were hurt. `finding` is about all requests, and has this split.
pub(super) fn hurt<'a>(split: &'a Split, finding: &'a Finding) -> Vec<GroupFact<'a>> {
    let mut outcomes = Vec::new();
    if split.measure != Quantity::Failed {
        outcomes.extend(worst_latency(&split.hurt, split.measure).map(GroupOutcome::Latency));
    }
    if split.measure != Quantity::P99 || outcomes.is_empty() {
        outcomes.extend(failures(&split.hurt, finding.level.as_ref(), count_failed(&split.others)));
    }
    if split.hurt.iter().any(GroupFindings::has_failed) {
        outcomes.reverse();
    }
    let share = count(&split.hurt) as f64 / (count(&split.hurt) + count(&split.others)) as f64;
    outcomes.push(GroupOutcome::Share(share));
    outcomes.into_iter().map(|outcome| GroupFact { split, is_hurt: true, outcome }).collect()
}

/// Returns the facts about the other groups, which may have suffered too.
pub(crate) fn others(split: &Split) -> Vec<GroupFact<'_>> {
    other_outcomes(split).into_iter().map(|outcome| GroupFact { split, is_hurt: false, outcome }).collect()
}

fn other_outcomes(split: &Split) -> Vec<GroupOutcome<'_>> {
    let groups = &split.others;
    let measure = if split.measure == Quantity::Failed { Quantity::Median } else { split.measure };
    let is_clear = split.has_reference
        && count_failed(groups) == 0
        && groups.iter().all(|group| {
            group.get(measure).is_some_and(|finding| finding.reference.is_some())
                && !group.findings.iter().any(may_be_harm)
        });
    if is_clear && let Some(latency) = worst_latency(groups, measure) {
        return vec![GroupOutcome::Unharmed(latency)];
    }
    let mut outcomes = Vec::new();
    outcomes.extend(failures(groups, None, 0));
    if split.has_reference && measure != Quantity::P99 && may_be_slow(groups, Quantity::P99) {
        outcomes.extend(worst_latency(groups, Quantity::P99).map(GroupOutcome::Latency));
    }
    if outcomes.is_empty() || may_be_slow(groups, measure) {
        outcomes.extend(worst_latency(groups, measure).map(GroupOutcome::Latency));
    }
    if outcomes.is_empty() {
        outcomes.push(GroupOutcome::LatencyUnknown);
    }
    outcomes
}

fn may_be_harm(finding: &Finding) -> bool {
    finding.is_harm() || finding.is_suspect()
}

fn may_be_slow(groups: &[GroupFindings], measure: Quantity) -> bool {
    groups.iter().filter_map(|group| group.get(measure)).any(may_be_harm)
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
            may_be_harm: may_be_harm(finding),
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

fn failures<'a>(
    groups: &[GroupFindings],
    reasons: Option<&'a Level>,
    failed_elsewhere: u64,
) -> Option<GroupOutcome<'a>> {
    let failed = count_failed(groups);
    (failed > 0).then(|| GroupOutcome::Failed {
        share: failed as f64 / count(groups) as f64,
        reasons,
        failed_elsewhere,
    })
}

fn count(groups: &[GroupFindings]) -> u64 {
    groups.iter().filter_map(|group| group.level(Quantity::Failed)).map(Level::count).sum()
}

fn count_failed(groups: &[GroupFindings]) -> u64 {
    groups.iter().filter_map(|group| group.level(Quantity::Failed)).map(Level::events).sum()
}
