//! Summarises a run's requests by member and kind, because a total can hide that some of them were hurt.

use run_folder::operation::{Kind, Outcome};
use run_folder::phases::{Phase, Phases};
use run_folder::{FaultEvent, Manifest};
use stats::sorted::{Sorted, Values};

use crate::summary::Timing;
use crate::{Observations, PhaseLevels, Quantity, ResponseTimes};

/// The phases that are kept. All of a run without a fault counts as [`Phase::During`].
const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];

/// A member's part in a run.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) is_target: bool,
    /// Whether it is at the other end of a link with a fault.
    pub(crate) is_peer: bool,
    pub(crate) is_leader: bool,
}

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
        for quantity in [Quantity::Slowest, Quantity::SlowestAfter, Quantity::MedianAfter] {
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

/// The groups of a run; none if all its requests are of one kind and went to one member.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RunGroups {
    pub(crate) members: Vec<Member>,
    pub(crate) groups: Vec<Group>,
    pub(crate) has_fault: bool,
    pub(crate) watchers: Option<Box<RunGroups>>,
}

impl RunGroups {
    /// Adds the result of [`crate::watches::read`].
    pub fn with_watchers(self, watchers: Option<Self>) -> Self {
        Self { watchers: watchers.map(Box::new), ..self }
    }

    pub(crate) fn get(&self, member: Option<usize>, kind: Kind) -> Option<&Group> {
        self.groups.iter().find(|group| group.member == member && group.kind == kind)
    }

    pub(crate) fn is_leader(&self, member: Option<usize>) -> bool {
        member.is_some_and(|member| self.members[member].is_leader)
    }
}

#[derive(Debug, Clone, Default)]
struct Times {
    ok_ns: Values,
    failed_ns: Values,
}

impl Times {
    fn summarise(self, deadline_ms: f64) -> PhaseLevels {
        let ok = self.ok_ns.len() as u64;
        let due = ok + self.failed_ns.len() as u64;
        let times = ResponseTimes::new(&Sorted::new(self.ok_ns), &Sorted::new(self.failed_ns), deadline_ms);
        PhaseLevels { due, ok, times, ..PhaseLevels::default() }
    }
}

/// Collects the requests of a run in a single pass.
#[derive(Debug)]
pub struct GroupCollector {
    phases: Phases,
    deadline_ms: f64,
    /// Empty if requests cannot be attributed to members.
    members: Vec<Member>,
    /// By member, with one more for an unknown member, and then by kind.
    times: Vec<[Times; PHASES.len()]>,
}

impl GroupCollector {
    /// Starts without requests.
    pub fn new(manifest: &Manifest, faults: &[FaultEvent], phases: Phases) -> Self {
        // A retried request names the member of its last attempt, which is not the one that it waited for.
        Self::with_attribution(manifest, faults, phases, manifest.spec.workload.on_timeout.is_none())
    }

    pub(crate) fn with_attribution(
        manifest: &Manifest,
        faults: &[FaultEvent],
        phases: Phases,
        is_attributable: bool,
    ) -> Self {
        let has_members =
            is_attributable && manifest.cluster.shared_endpoints.is_empty() && manifest.knows("operations.endpoint");
        let members = manifest.cluster.members.iter().enumerate().map(|(index, member)| Member {
            name: member.name.clone(),
            is_target: manifest.fault_targets.contains(&index),
            is_peer: faults.iter().any(|fault| fault.peer == i8::try_from(index).ok()),
            is_leader: manifest.leaders.injection.or(manifest.leaders.start) == Some(index),
        });
        let members = Vec::from_iter(members.filter(|_| has_members));
        let deadline_ms = manifest.spec.workload.deadline_ms as f64;
        Self { phases, deadline_ms, times: vec![Default::default(); (members.len() + 1) * Kind::ALL.len()], members }
    }

    /// Adds a request that was sent to the member with the index `endpoint`.
    #[inline]
    pub fn add(&mut self, endpoint: usize, kind: Kind, request: Timing) {
        let phase =
            match self.phases.operation_phase(request.intended_ns, request.end_ns, request.outcome == Outcome::Ok) {
                Phase::Before => 0,
                Phase::During | Phase::All => 1,
                Phase::After => 2,
                Phase::WarmUp | Phase::Edge => return,
            };
        let times = &mut self.times[endpoint.min(self.members.len()) * Kind::ALL.len() + kind as usize][phase];
        let values = if request.outcome == Outcome::Ok { &mut times.ok_ns } else { &mut times.failed_ns };
        values.push(request.end_ns.saturating_sub(request.intended_ns));
    }

    /// Summarises the groups that have requests, if there are several.
    pub fn finish(self) -> RunGroups {
        self.finish_with_at_least(2)
    }

    pub(crate) fn finish_with_at_least(self, groups_min: usize) -> RunGroups {
        let Self { phases, deadline_ms, members, times } = self;
        let mut used = Vec::from_iter(times.into_iter().enumerate());
        used.retain(|(_, phases)| phases.iter().any(|times| !times.ok_ns.is_empty() || !times.failed_ns.is_empty()));
        if used.len() < groups_min {
            return RunGroups::default();
        }
        let groups = used.into_iter().map(|(index, times)| Group {
            member: Some(index / Kind::ALL.len()).filter(|member| *member < members.len()),
            kind: Kind::ALL[index % Kind::ALL.len()],
            levels: times.map(|times| times.summarise(deadline_ms)),
        });
        RunGroups { groups: groups.collect(), members, has_fault: phases.window().is_some(), watchers: None }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_distr::{Distribution, LogNormal};
    use rand_xoshiro::Xoshiro256PlusPlus as Random;

    use super::*;
    use crate::Split;
    use crate::headline::groups::{GroupOutcome, others};

    const S: i64 = 1_000_000_000;

    /// Returns the milliseconds that a fault adds to a request, or `None` if it fails.
    type Harm = fn(usize, Kind) -> Option<f64>;

    /// Simulates three members that serve puts and much faster serializable gets, with a fault in the second half.
    fn simulate(harm: Harm, random: &mut Random) -> RunGroups {
        let fault = FaultEvent { asked_ns: 6 * S, applied_ns: Some(6 * S), ..FaultEvent::default() };
        let members = (0..3).map(|index| Member {
            name: format!("etcd{index}"),
            is_target: index == 1,
            is_peer: false,
            is_leader: index == 0,
        });
        let mut collector = GroupCollector {
            phases: Phases::derive(&[fault], 0, 12 * S),
            deadline_ms: 5000.0,
            members: members.collect(),
            times: vec![Default::default(); 4 * Kind::ALL.len()],
        };
        let noise = LogNormal::new(0.0, 0.5).unwrap();
        for number in 0..1200 {
            let intended_ns = number * S / 100;
            let member = random.random_range(0..3);
            let (kind, usual_ms) = if random.random() { (Kind::Put, 3.0) } else { (Kind::GetSerializable, 0.3) };
            let added_ms = if intended_ns < 6 * S { Some(0.0) } else { harm(member, kind) };
            let end_ns = intended_ns + ((usual_ms * noise.sample(random) + added_ms.unwrap_or(1.0)) * 1e6) as i64;
            let outcome = if added_ms.is_some() { Outcome::Ok } else { Outcome::Failed };
            collector.add(member, kind, Timing { intended_ns, start_ns: intended_ns, end_ns, outcome });
        }
        collector.finish()
    }

    #[test]
    fn split_names_exactly_the_groups_that_were_harmed() {
        let cases: [(Harm, Option<&str>); 6] = [
            (|_, _| Some(0.0), None),
            (|_, _| Some(50.0), None),
            (|_, _| None, None),
            (|_, kind| Some(if kind == Kind::Put { 50.0 } else { 0.0 }), Some("puts")),
            (
                |member, kind| Some(if (member, kind) == (1, Kind::Put) { 50.0 } else { 0.0 }),
                Some("puts through etcd1"),
            ),
            (|member, _| (member != 2).then_some(0.0), Some("requests through etcd2")),
        ];
        let mut random = Random::seed_from_u64(1);
        for (harm, expected) in cases {
            for repeats in [1, 3].repeat(10) {
                let runs = Vec::from_iter((0..repeats).map(|_| simulate(harm, &mut random)));
                let names = Split::find(&Vec::from_iter(&runs), &[], |_| None).map(|split| split.names());
                assert_eq!(names.as_ref().map(|[hurt, _]| hurt.as_str()), expected, "{repeats} repeats");
            }
        }
    }

    /// Fails all requests through etcd1. Elsewhere only the gets get slower, and they stay faster than the puts.
    fn uneven_harm(member: usize, kind: Kind) -> Option<f64> {
        match (member, kind) {
            (1, _) => None,
            (_, Kind::Put) => Some(0.0),
            _ => Some(0.3),
        }
    }

    #[test]
    fn slow_kind_of_request_does_not_hide_the_kind_that_slowed_down() {
        let mut random = Random::seed_from_u64(1);
        let runs: Vec<_> = (0..5).map(|_| simulate(uneven_harm, &mut random)).collect();
        let split = Split::find(&runs.iter().collect::<Vec<_>>(), &[], |_| None).unwrap();
        assert_eq!(split.names()[0], "requests through etcd1");
        let facts = others(&split);
        let GroupOutcome::Latency(latency) = &facts.last().unwrap().outcome else { panic!("{facts:?}") };
        assert_eq!(latency.group.kind, Kind::GetSerializable);
        assert!(!latency.is_upper_limit);
    }
}
