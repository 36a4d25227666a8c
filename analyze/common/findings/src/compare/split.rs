//! Finds who was hurt: the clients of some members, or some kinds of request.
//!
//! Each [group](crate::observe::groups) is judged by [`assess`], like the total. The groups are then ordered by the time that was
//! added to their requests, and cut where one step in that order is a large effect.

use std::sync::Arc;

use run_folder::operation::Kind;

use crate::compare::{Answer, Doubt, Finding, Level, Reference, assess};
use crate::observe::entry::Scale;
use crate::observe::groups::{Group, RunGroups};
use crate::observe::members::{Member, describe_role, shared_name, shared_role};
use crate::observe::{Observations, Quantity};

/// A group with fewer requests in a run is never singled out for its latency.
const REQUESTS_MIN: u64 = 10;
/// Smaller shares of failed requests count as equal.
const FAILED_SHARE_FLOOR: f64 = 0.01;

/// One group in all repeats.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct GroupFindings {
    /// The member's name or, if roles differ between repeats, its role.
    pub(crate) member: Option<String>,
    /// The member's role, if the runs have a fault and the role is the same in all of them.
    pub(crate) role: Option<&'static str>,
    /// The member's index in each repeat.
    pub(crate) indices: Vec<Option<usize>>,
    pub(crate) kind: Kind,
    pub(crate) findings: Vec<Finding>,
}

impl GroupFindings {
    /// Returns a finding; [`Quantity::P99`] stands for whichever percentile the group's tail has.
    pub(crate) fn get(&self, quantity: Quantity) -> Option<&Finding> {
        let fallback = if quantity == Quantity::P99 { Quantity::P90 } else { quantity };
        self.findings.iter().find(|finding| [quantity, fallback].contains(&finding.quantity))
    }

    pub(crate) fn level(&self, quantity: Quantity) -> Option<&Level> {
        self.get(quantity)?.level.as_ref()
    }

    fn is_slowed(&self, measure: Quantity) -> bool {
        self.get(measure).is_some_and(|finding| {
            let mut runs = finding.level.iter().flat_map(|level| &level.observations);
            finding.is_harm()
                && finding.severity() >= large(measure)
                && runs.all(|run| run.count >= REQUESTS_MIN && !run.has_failed_early)
        })
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.get(Quantity::FAILED).is_some_and(Finding::is_harm)
    }

    /// Whether its median says nothing, because most requests failed.
    fn has_mostly_failed(&self) -> bool {
        self.has_failed() && self.level(Quantity::FAILED).is_some_and(|level| level.value > 0.5)
    }

    fn is_hurt(&self, measure: Quantity) -> bool {
        if measure == Quantity::FAILED {
            self.has_failed()
        } else {
            self.is_slowed(measure) || self.has_mostly_failed()
        }
    }

    /// Returns a number above 0 that orders groups. Ratios would not do: the same delay multiplies a fast kind of request
    /// more than a slow one.
    fn burden(&self, measure: Quantity, usual_ms: f64) -> f64 {
        if measure == Quantity::FAILED {
            return FAILED_SHARE_FLOOR + self.level(measure).map_or(0.0, |level| level.value);
        }
        if self.has_mostly_failed() && !self.is_slowed(measure) {
            return f64::MAX;
        }
        let added_ms = self
            .get(measure)
            .and_then(|finding| Some(finding.level.as_ref()?.value - finding.reference.as_ref()?.value));
        usual_ms + added_ms.unwrap_or(0.0).max(0.0)
    }
}

/// The groups that were hurt, and the others.
#[derive(Debug, Clone, PartialEq)]
pub struct Split {
    /// What sets them apart: the median, failures, or the tail as [`Quantity::P99`].
    pub(crate) measure: Quantity,
    /// The worst first.
    pub(crate) hurt: Vec<GroupFindings>,
    pub(crate) others: Vec<GroupFindings>,
    /// False if members are only compared with each other, for lack of a time without the fault.
    pub(crate) has_reference: bool,
}

impl Split {
    /// Returns how the groups of repeats fared differently, if they did. `baselines` are needed only for runs without a
    /// time before their fault, and `noise` is as for [`assess`].
    pub fn find(
        runs: &[&RunGroups],
        baselines: &[&RunGroups],
        noise: impl Fn(Quantity) -> Option<f64> + Copy,
    ) -> Option<Self> {
        let source = ReferenceSource::choose(runs, baselines)?;
        // A fault hits a role, which another member may have in the next repeat. A zone or a disk stays with its member.
        let mut matchings = vec![Vec::from_iter(runs.iter().map(|run| order_by_role(&run.members)))];
        if !matchings[0].iter().all(|order| *order == matchings[0][0]) {
            matchings.push(vec![(0..runs[0].members.len()).collect(); runs.len()]);
        }
        matchings.iter().find_map(|orders| {
            let groups = judge_groups(runs, orders, source, noise);
            [Quantity::MEDIAN, Quantity::FAILED, Quantity::P99]
                .into_iter()
                .find_map(|measure| Self::cut(&groups, measure, !matches!(source, ReferenceSource::FastestMember)))
        })
    }

    fn cut(groups: &[GroupFindings], measure: Quantity, has_reference: bool) -> Option<Self> {
        let references = groups.iter().filter_map(|group| Some(group.get(measure)?.reference.as_ref()?.value));
        let usual_ms = references.reduce(f64::min).unwrap_or(1.0);
        let mut groups = Vec::from_iter(groups.iter().map(|group| (group.burden(measure, usual_ms), group)));
        groups.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        let hurt_count = groups.iter().take_while(|(_, group)| group.is_hurt(measure)).count();
        let steps = Vec::from_iter(groups.windows(2).take(hurt_count).map(|pair| pair[0].0 / pair[1].0));
        let steepest = (0..steps.len()).max_by(|&a, &b| steps[a].total_cmp(&steps[b]))?;
        if groups[0].0 < large(measure) * groups.last()?.0 {
            return None;
        }
        let last_hurt = steps.iter().rposition(|step| *step >= large(measure)).unwrap_or(steepest);
        let mut hurt = Vec::from_iter(groups.into_iter().map(|(_, group)| group.clone()));
        let others = hurt.split_off(last_hurt + 1);
        let is_about_failures = measure == Quantity::FAILED || !hurt.iter().any(|group| group.is_slowed(measure));
        let measure = if is_about_failures { Quantity::FAILED } else { measure };
        // One stall can raise the tail of one member.
        (has_reference || measure != Quantity::P99).then_some(Self { measure, hurt, others, has_reference })
    }

    /// Whether a request of the repeat with the index `run` belongs to the groups that were hurt.
    pub fn is_hurt(&self, run: usize, endpoint: usize, kind: Kind) -> bool {
        self.hurt.iter().any(|group| group.kind == kind && group.indices[run].is_none_or(|member| member == endpoint))
    }

    /// Whether the sides differ only in their slowest requests.
    pub fn is_in_tail(&self) -> bool {
        self.measure == Quantity::P99
    }

    /// Returns the worst group whose median shows harm.
    pub(crate) fn slowest_group(&self) -> Option<&GroupFindings> {
        self.hurt.iter().find(|group| self.measure == Quantity::MEDIAN && group.is_slowed(Quantity::MEDIAN))
    }

    /// Whether its description replaces the description of a quantity of all requests.
    pub(crate) fn covers(&self, quantity: Quantity) -> bool {
        match self.measure {
            Quantity::MEDIAN => matches!(
                quantity,
                Quantity::GROUP_MEDIAN | Quantity::P99 | Quantity::P90 | Quantity::MEDIAN | Quantity::SLOWEST
            ),
            Quantity::P99 => quantity == Quantity::SLOWEST,
            _ => false,
        }
    }

    /// Adds the split to the findings that it explains. A slow median of a group is a finding of its own, because the total
    /// may show nothing.
    pub(super) fn add_to(self, mut findings: Vec<Finding>) -> Vec<Finding> {
        let split = Arc::new(self);
        let has_failures = split.measure != Quantity::P99 && split.hurt.iter().any(GroupFindings::has_failed);
        for finding in findings.iter_mut().filter(|finding| finding.is_harm()) {
            let is_tail = matches!(finding.quantity, Quantity::P99 | Quantity::P90);
            if (has_failures && finding.quantity == Quantity::FAILED) || (split.measure == Quantity::P99 && is_tail) {
                finding.split = Some(split.clone());
            }
        }
        if let Some(median) = split.slowest_group().and_then(|group| group.get(Quantity::MEDIAN)) {
            let mut median = Finding { quantity: Quantity::GROUP_MEDIAN, split: Some(split.clone()), ..median.clone() };
            if !split.has_reference {
                median =
                    Finding { answer: Answer::cannot_tell(Doubt::NoReference), reference: None, ratio: None, ..median };
            }
            findings.push(median);
        }
        findings
    }
}

/// Returns the factor that is a large effect in a single run.
fn large(measure: Quantity) -> f64 {
    match measure.scale() {
        Scale::Ratio { large } => large[0],
        _ => large(Quantity::MEDIAN),
    }
}

/// What a group is compared with.
#[derive(Clone, Copy)]
pub(crate) enum ReferenceSource<'a> {
    Before,
    Baselines(&'a [&'a RunGroups]),
    FastestMember,
}

impl<'a> ReferenceSource<'a> {
    pub(crate) fn reference(self, observations: &[Observations]) -> Reference<'_> {
        match self {
            Self::Baselines(_) => Reference::Independent(observations),
            Self::Before | Self::FastestMember => Reference::Paired(observations),
        }
    }

    /// Returns the best reference that repeats have; `None` if their members cannot be matched.
    pub(crate) fn choose(runs: &[&RunGroups], baselines: &'a [&'a RunGroups]) -> Option<Self> {
        let first = runs.first().filter(|first| runs.iter().all(|run| run.members.len() == first.members.len()))?;
        Some(if runs.iter().flat_map(|run| &run.groups).any(|group| group.before().is_some()) {
            Self::Before
        } else if first.has_fault && baselines.iter().any(|run| !run.groups.is_empty()) {
            Self::Baselines(baselines)
        } else {
            Self::FastestMember
        })
    }
}

/// Judges every group, with the members that have the same role as repeats of each other.
pub(crate) fn judge_by_role(runs: &[&RunGroups], source: ReferenceSource<'_>) -> Vec<GroupFindings> {
    let orders: Vec<_> = runs.iter().map(|run| order_by_role(&run.members)).collect();
    judge_groups(runs, &orders, source, |_| None)
}

fn order_by_role(members: &[Member]) -> Vec<usize> {
    let mut order = Vec::from_iter(0..members.len());
    order.sort_by_key(|&index| members[index].role_order());
    order
}

/// Judges every group. The members at the same position of each run's order are repeats of each other.
fn judge_groups(
    runs: &[&RunGroups],
    orders: &[Vec<usize>],
    source: ReferenceSource<'_>,
    noise: impl Fn(Quantity) -> Option<f64> + Copy,
) -> Vec<GroupFindings> {
    let mut judged = Vec::new();
    let has_fixed_roles = orders.iter().all(|order| *order == orders[0]);
    for position in 0..=orders[0].len() {
        let indices = Vec::from_iter(orders.iter().map(|order| order.get(position).copied()));
        for &kind in Kind::ALL {
            let groups = runs.iter().zip(&indices).filter_map(|(run, &member)| Some((*run, run.get(member, kind)?)));
            let (groups, during): (Vec<_>, Vec<_>) =
                groups.filter_map(|(run, group)| Some(((run, group), group.during()?))).unzip();
            let Some(&(first_run, first)) = groups.first() else { continue };
            let references: Vec<Observations> = match source {
                ReferenceSource::Before => groups.iter().map(|(_, group)| group.before().unwrap_or_default()).collect(),
                ReferenceSource::FastestMember => groups.iter().map(|(run, _)| observe_fastest(run, kind)).collect(),
                ReferenceSource::Baselines(baselines) => {
                    baselines.iter().filter_map(|baseline| counterpart(baseline, first_run, first)?.during()).collect()
                }
            };
            let findings = assess(&during, source.reference(&references), noise);
            let members = find_members(runs, &indices);
            judged.push(GroupFindings {
                member: name_member(&members, has_fixed_roles),
                role: if first_run.has_fault { shared_role(&members) } else { None },
                indices: indices.clone(),
                kind,
                findings,
            });
        }
    }
    judged
}

fn observe_fastest(run: &RunGroups, kind: Kind) -> Observations {
    let medians =
        run.groups.iter().filter(|group| group.kind == kind).filter_map(|group| Some((group.median_ms()?, group)));
    medians.min_by(|(a, _), (b, _)| a.total_cmp(b)).and_then(|(_, group)| group.during()).unwrap_or_default()
}

/// Returns the group of a baseline with the same kind, and if possible the same role and the same member.
fn counterpart<'a>(baseline: &'a RunGroups, run: &RunGroups, group: &Group) -> Option<&'a Group> {
    let candidates = baseline.groups.iter().filter(|other| other.kind == group.kind);
    candidates.min_by_key(|other| {
        (baseline.is_leader(other.member) != run.is_leader(group.member), other.member != group.member)
    })
}

/// Returns the member of each repeat; none for requests that belong to no member.
fn find_members<'a>(runs: &[&'a RunGroups], indices: &[Option<usize>]) -> Vec<&'a Member> {
    runs.iter().zip(indices).filter_map(|(run, index)| Some(&run.members[(*index)?])).collect()
}

/// Names and roles are not mixed in one sentence, because they could mean the same member.
fn name_member(members: &[&Member], has_fixed_roles: bool) -> Option<String> {
    if has_fixed_roles || members.is_empty() { shared_name(members) } else { Some(describe_role(members).to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::{Reference, assess};
    use crate::observe::{Observation, Observations};

    #[test]
    fn only_a_split_in_the_tail_needs_a_reference() {
        for (measure, has_reference, is_split) in
            [(Quantity::P99, true, true), (Quantity::P99, false, false), (Quantity::MEDIAN, false, true)]
        {
            let groups = [200.0, 4.0].map(|ms| {
                let [before, during] = [4.0, ms].map(|ms| {
                    let mut run = Observations::default();
                    run.set(measure, Observation { count: 5000, ..Observation::new(ms) });
                    [run]
                });
                let findings = assess(&during, Reference::Paired(&before), |_| None);
                GroupFindings { member: None, role: None, indices: vec![None], kind: Kind::Put, findings }
            });
            assert_eq!(Split::cut(&groups, measure, has_reference).is_some(), is_split, "{measure:?}");
        }
    }
}
