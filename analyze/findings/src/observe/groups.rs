//! Summarises a run's requests by member and kind, because a total can hide that some of them were hurt.

use run_folder::operation::{Kind, Outcome};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::Attachment;
use run_folder::{FaultEvent, Manifest};
use stats::sorted::{Sorted, Values};

use crate::observe::summary::Timing;
use crate::observe::{Observations, PhaseLevels, Quantity, ResponseTimes};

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

/// The throughput of one member's clients, in operations per second.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct PinnedThroughput {
    pub(crate) clients: usize,
    pub(crate) before: Option<f64>,
    pub(crate) during: Option<f64>,
}

impl PinnedThroughput {
    fn new(clients: usize, responses: &[u64; Phase::ALL.len()], phases: &Phases) -> Self {
        let during = if phases.window().is_some() { Phase::During } else { Phase::All };
        let [before, during] =
            [Phase::Before, during].map(|phase| Some(responses[phase as usize] as f64 / phases.length_s(phase)?));
        Self { clients, before, during }
    }
}

/// The groups of a run; none if all its requests are of one kind and went to one member.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RunGroups {
    pub(crate) members: Vec<Member>,
    pub(crate) groups: Vec<Group>,
    pub(crate) has_fault: bool,
    pub(crate) watchers: Option<Box<RunGroups>>,
    /// By member; empty unless the run is a closed loop with pinned clients.
    pub(crate) pinned: Vec<PinnedThroughput>,
}

impl RunGroups {
    /// Adds the result of [`crate::observe::watches::read`].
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
    clients: usize,
    /// For pinned clients: the acknowledgements by member and by the phase in which they arrived.
    responses: Vec<[u64; Phase::ALL.len()]>,
}

impl GroupCollector {
    /// Starts without requests.
    pub fn new(manifest: &Manifest, faults: &[FaultEvent], phases: Phases) -> Self {
        // A retried request names the member of its last attempt, which may not be the one that it waited for.
        let workload = &manifest.spec.workload;
        let is_attributable = workload.on_timeout.is_none() || workload.attachment == Attachment::Pinned;
        let mut collector = Self::with_attribution(manifest, faults, phases, is_attributable);
        if workload.is_pinned_closed_loop() {
            collector.responses = vec![Default::default(); collector.members.len()];
        }
        collector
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
        Self {
            phases,
            deadline_ms,
            times: vec![Default::default(); (members.len() + 1) * Kind::ALL.len()],
            members,
            clients: manifest.spec.workload.concurrency as usize,
            responses: Vec::new(),
        }
    }

    /// Adds a request that was sent to the member with the index `endpoint`.
    #[inline]
    pub fn add(&mut self, endpoint: usize, kind: Kind, request: Timing) {
        if let Some(responses) = self.responses.get_mut(endpoint)
            && request.outcome == Outcome::Ok
            && let Some(phase) = self.phases.response_phase(request.end_ns)
        {
            responses[phase as usize] += 1;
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
    pub fn finish(self) -> RunGroups {
        self.finish_with_at_least(2)
    }

    pub(crate) fn finish_with_at_least(self, groups_min: usize) -> RunGroups {
        let Self { phases, deadline_ms, members, times, clients, responses } = self;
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
        let pinned = responses
            .iter()
            .enumerate()
            .map(|(member, responses)| {
                PinnedThroughput::new((member..clients).step_by(members.len()).len(), responses, &phases)
            })
            .collect();
        RunGroups { groups: groups.collect(), pinned, members, has_fault: phases.window().is_some(), watchers: None }
    }
}
