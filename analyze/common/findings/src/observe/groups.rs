//! Summarises a run's requests by member and kind, because a total can hide that some of them were hurt.

use std::collections::BTreeMap;

use run_folder::operation::{Kind, Outcome, Timing};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::Attachment;
use run_folder::{FaultEvent, Manifest};
use stats::ranked::{Ranked, Values};

use crate::observe::members::{Member, are_endpoints_known};
use crate::observe::pinned::{PinnedCounter, PinnedThroughput};

use crate::observe::{Observations, PhaseLevels, Quantity, ResponseTimes};

/// The phases that are kept. All of a run without a fault counts as [`Phase::During`].
const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];

/// The requests of one kind that went to one member.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Group {
    /// `None` if the run's requests cannot be attributed to members.
    pub(crate) member: Option<usize>,
    pub(crate) kind: Kind,
    levels: [PhaseLevels; PHASES.len()],
}

impl Group {
    fn phase(&self, phase: Phase) -> Option<PhaseLevels> {
        let index = PHASES.iter().position(|kept| *kept == phase)?;
        Some(self.levels[index].clone()).filter(|levels| levels.due > 0)
    }

    pub(crate) fn during(&self) -> Option<Observations> {
        self.phase(Phase::During)?;
        let mut observations = Observations::from_fault(|phase| self.phase(phase), false);
        for quantity in [Quantity::SLOWEST, Quantity::SLOWEST.after(), Quantity::MEDIAN.after()] {
            observations.remove(quantity);
        }
        Some(observations)
    }

    pub(crate) fn before(&self) -> Option<Observations> {
        Some(Observations::from_phase(&self.phase(Phase::Before)?, false))
    }

    pub(crate) fn median_ms(&self) -> Option<f64> {
        Some(self.levels[1].times.percentile(0.5)?.value)
    }
}

/// The requests of one kind, which variants can be compared in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Part {
    pub(crate) kind: Kind,
    /// Whether it has only those that were sent to a slow member.
    pub(crate) is_through_slow_member: bool,
}

/// A group with fewer requests gets no row in a table, and no line in a plot.
pub const GROUP_REQUESTS_MIN: u64 = 10;

/// The requests that went through a member while it had a fault.
#[derive(Debug, Clone)]
pub(crate) struct SlowMember {
    pub(crate) observations: Observations,
    /// Whether they fared clearly worse than those through a healthy member.
    pub(crate) is_hurt: bool,
}

/// The factors are those of a large effect in a single run.
fn fared_worse(own: &Observations, other: &Observations) -> bool {
    [(Quantity::MEDIAN, 2.5), (Quantity::P99, 6.0), (Quantity::FAILED, 2.5)].into_iter().any(|(quantity, factor)| {
        own.get(quantity).zip(other.get(quantity)).is_some_and(|(own, other)| own.value > factor * other.value)
    })
}

/// The groups of a run; none if all its requests are of one kind and went to one member.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RunGroups {
    pub(crate) members: Vec<Member>,
    pub(crate) groups: Vec<Group>,
    pub(crate) has_fault: bool,
    pub(crate) watchers: Option<Box<RunGroups>>,
    parts: BTreeMap<Part, [PhaseLevels; PHASES.len()]>,
    pinned_before: Vec<PinnedThroughput>,
    pinned_during: Vec<PinnedThroughput>,
}

impl RunGroups {
    /// Adds the result of [`crate::observe::watches::read`].
    pub fn with_watchers(self, watchers: Option<Self>) -> Self {
        Self { watchers: watchers.map(Box::new), ..self }
    }

    /// Returns the throughput of each member's pinned clients. Without a fault, the whole run is `during`.
    pub fn pinned(&self, phase: Phase) -> Vec<PinnedThroughput> {
        match phase {
            Phase::Before => self.pinned_before.clone(),
            Phase::During => self.pinned_during.clone(),
            Phase::All if !self.has_fault => self.pinned_during.clone(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn get(&self, member: Option<usize>, kind: Kind) -> Option<&Group> {
        self.groups.iter().find(|group| group.member == member && group.kind == kind)
    }

    /// Returns the levels of each part in a phase.
    pub(crate) fn parts(&self, phase: Phase) -> impl Iterator<Item = (Part, &PhaseLevels)> {
        let index = PHASES.iter().position(|kept| *kept == phase);
        self.parts.iter().filter_map(move |(part, levels)| Some((*part, &levels[index?])))
    }

    /// Returns the slowest group at a member with a fault, if requests of its kind also went to a healthy member.
    pub(crate) fn slow_member(&self) -> Option<SlowMember> {
        let (slow, healthy): (Vec<_>, Vec<_>) =
            self.groups.iter().partition(|group| group.member.is_some_and(|member| self.members[member].has_fault()));
        let medians = slow.into_iter().filter_map(|group| Some((group.median_ms()?, group)));
        let (_, slowest) = medians.max_by(|(a, _), (b, _)| a.total_cmp(b))?;
        let observations = Observations::from_all_statistics(&slowest.phase(Phase::During)?);
        let others = healthy.iter().filter(|group| group.kind == slowest.kind && group.member.is_some());
        let others: Vec<_> = others.filter_map(|group| group.phase(Phase::During)).collect();
        let is_hurt = others.iter().any(|other| fared_worse(&observations, &Observations::from_all_statistics(other)));
        (!others.is_empty()).then_some(SlowMember { observations, is_hurt })
    }

    pub(crate) fn is_leader(&self, member: Option<usize>) -> bool {
        member.is_some_and(|member| self.members[member].is_leader)
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Times {
    ok_ns: Values,
    failed_ns: Values,
}

impl Times {
    #[inline]
    pub(super) fn add(&mut self, request: Timing) {
        let values = if request.outcome == Outcome::Ok { &mut self.ok_ns } else { &mut self.failed_ns };
        values.push(request.end_ns.saturating_sub(request.intended_ns));
    }

    pub(super) fn summarise(self, deadline_ms: f64) -> PhaseLevels {
        self.rank().summarise(deadline_ms)
    }

    fn rank(self) -> RankedTimes {
        RankedTimes { ok_ns: Ranked::new(self.ok_ns), failed_ns: Ranked::new(self.failed_ns) }
    }
}

#[derive(Debug, Default)]
struct RankedTimes {
    ok_ns: Ranked,
    failed_ns: Ranked,
}

impl RankedTimes {
    fn add(&mut self, other: &Self) {
        self.ok_ns.add(&other.ok_ns);
        self.failed_ns.add(&other.failed_ns);
    }

    fn summarise(&self, deadline_ms: f64) -> PhaseLevels {
        let ok = self.ok_ns.len() as u64;
        let due = ok + self.failed_ns.len() as u64;
        let times = ResponseTimes::new(&self.ok_ns, &self.failed_ns, deadline_ms);
        PhaseLevels { due, ok, times, ..PhaseLevels::default() }
    }
}

/// Collects the requests of a run in a single pass.
#[derive(Debug)]
pub(crate) struct GroupCollector {
    phases: Phases,
    deadline_ms: f64,
    /// Empty if requests cannot be attributed to members.
    members: Vec<Member>,
    /// By member, with one more for an unknown member, and then by kind.
    times: Vec<[Times; PHASES.len()]>,
    pinned_before: PinnedCounter,
    pinned_during: PinnedCounter,
}

impl GroupCollector {
    /// Starts without requests.
    pub(crate) fn new(manifest: &Manifest, faults: &[FaultEvent], phases: Phases) -> Self {
        // A retried request names the member of its last attempt, which may not be the one that it waited for.
        let workload = &manifest.spec.workload;
        let is_attributable = workload.on_timeout.is_none() || workload.attachment == Attachment::Pinned;
        Self::with_attribution(manifest, faults, phases, is_attributable)
    }

    pub(crate) fn with_attribution(
        manifest: &Manifest,
        faults: &[FaultEvent],
        phases: Phases,
        is_attributable: bool,
    ) -> Self {
        let members =
            if is_attributable && are_endpoints_known(manifest) { Member::list(manifest, faults) } else { Vec::new() };
        let deadline_ms = manifest.spec.workload.deadline_ms as f64;
        Self {
            phases,
            deadline_ms,
            times: vec![Default::default(); (members.len() + 1) * Kind::ALL.len()],
            pinned_before: PinnedCounter::new(&members),
            pinned_during: PinnedCounter::new(&members),
            members,
        }
    }

    /// Adds a request that was sent to the member with the index `endpoint`.
    #[inline]
    pub(crate) fn add(&mut self, endpoint: usize, kind: Kind, request: Timing) {
        match (request.outcome, self.phases.response_phase(request.end_ns)) {
            (Outcome::Ok, Some(Phase::Before)) => self.pinned_before.add(endpoint),
            (Outcome::Ok, Some(Phase::During | Phase::All)) => self.pinned_during.add(endpoint),
            _ => {}
        }
        let phase =
            match self.phases.operation_phase(request.intended_ns, request.end_ns, request.outcome == Outcome::Ok) {
                Phase::Before => 0,
                Phase::During | Phase::All => 1,
                Phase::After => 2,
                Phase::WarmUp | Phase::Edge => return,
            };
        self.times[endpoint.min(self.members.len()) * Kind::ALL.len() + kind as usize][phase].add(request);
    }

    /// Summarises the groups that have requests, if there are several.
    pub(crate) fn finish(self) -> RunGroups {
        self.finish_with_at_least(2)
    }

    pub(crate) fn finish_with_at_least(self, groups_min: usize) -> RunGroups {
        let Self { phases, deadline_ms, members, times, pinned_before, pinned_during } = self;
        let mut used = Vec::from_iter(times.into_iter().enumerate());
        used.retain(|(_, phases)| phases.iter().any(|times| !times.ok_ns.is_empty() || !times.failed_ns.is_empty()));
        if used.len() < groups_min {
            return RunGroups::default();
        }
        let mut groups = Vec::new();
        let mut parts: BTreeMap<Part, [RankedTimes; PHASES.len()]> = BTreeMap::new();
        for (index, times) in used {
            let member = Some(index / Kind::ALL.len()).filter(|member| *member < members.len());
            let kind = Kind::ALL[index % Kind::ALL.len()];
            let times = times.map(Times::rank);
            let mut add_to_part = |is_through_slow_member| {
                let part = parts.entry(Part { kind, is_through_slow_member }).or_default();
                part.iter_mut().zip(&times).for_each(|(all, own)| all.add(own));
            };
            add_to_part(false);
            if member.is_some_and(|member| members[member].has_fault()) {
                add_to_part(true);
            }
            groups.push(Group { member, kind, levels: times.map(|times| times.summarise(deadline_ms)) });
        }
        let parts = parts.into_iter().map(|(part, times)| (part, times.map(|times| times.summarise(deadline_ms))));
        let has_fault = phases.window().is_some();
        let during = if has_fault { Phase::During } else { Phase::All };
        RunGroups {
            groups,
            parts: parts.collect(),
            pinned_before: pinned_before.finish(&members, phases.length_s(Phase::Before)),
            pinned_during: pinned_during.finish(&members, phases.length_s(during)),
            members,
            has_fault,
            watchers: None,
        }
    }
}
