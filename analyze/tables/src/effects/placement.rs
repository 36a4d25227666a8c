//! Compares the effect of a slow member on clients by where the fault is and where the clients are.
//!
//! A *placement* is a fault with its target and affected traffic, together with the location of the clients and the
//! members that they use. Runs with the same placement, workload and sweep are repeats of each other. Runs with a leader
//! change have their own rows.
//!
//! How much more clients at the slow member are affected than clients at a healthy one is the ratio of two effects, as in
//! [`findings::agreement`].

mod rows;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_read::load::Listed;
use findings::design::{Condition, describe_differences, effect_order, group};
use findings::members::{slow_members, spares_target};
pub use rows::{PlacedTime, PlacementRow, TIMES, rows};
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, FaultSpec, Target};

use super::has_fault_phase;

/// Which members the clients of a run use, relative to its fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clients {
    /// Only members with the fault.
    Slow,
    /// Only members without it.
    Healthy,
    /// All members in turn.
    All,
}

/// The location of the fault and of the clients of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Placement {
    /// The fault.
    pub fault: FaultSpec,
    /// The members that the clients use, as typed; `target` wherever that was the slow member.
    pub attachment: Attachment,
    /// Relation of these members to the fault.
    pub clients: Clients,
    /// Where the clients' connections start.
    pub client_at: ClientPlace,
}

impl Placement {
    /// Derives the placement from a run's manifest; `None` for a run without a fault. This function alone decides which
    /// runs are in the table.
    ///
    /// # Errors
    /// The reason why a run with a fault has no place in the table, to be printed after its name.
    pub fn of(run: &Listed) -> Result<Option<Self>, &'static str> {
        let manifest = &run.manifest;
        let Some(fault) = manifest.spec.with_used_mechanisms(&run.faults).fault else { return Ok(None) };
        if !manifest.knows("spec.fault.target") || !manifest.knows("spec.workload.attachment") {
            return Err("its fault target or the member its clients used is unknown");
        }
        if !manifest.spec.also.is_empty() {
            return Err("it has more than one fault");
        }
        let typed = &manifest.spec.workload.attachment;
        let member = match typed {
            Attachment::Leader => manifest.leaders.start.filter(|leader| *leader < manifest.cluster.members.len()),
            Attachment::Follower => manifest.follower_at_start(),
            Attachment::Member(name) => manifest.cluster.members.iter().position(|member| member.name == *name),
            Attachment::RoundRobin
            | Attachment::Balanced
            | Attachment::Pinned
            | Attachment::Target
            | Attachment::HealthyFollower => None,
        };
        let is_hit = member.is_some_and(|member| slow_members(manifest, &run.faults).contains(&member));
        let clients = match typed {
            _ if is_hit || fault.target == Target::All => Clients::Slow,
            Attachment::Target if spares_target(fault.effect.kind()) => Clients::Healthy,
            Attachment::Target => Clients::Slow,
            Attachment::RoundRobin | Attachment::Balanced | Attachment::Pinned => Clients::All,
            Attachment::Leader | Attachment::Follower | Attachment::Member(_) | Attachment::HealthyFollower => {
                Clients::Healthy
            }
        };
        let attachment = if is_hit { Attachment::Target } else { typed.clone() };
        let client_at = manifest.spec.workload.client_at.clone();
        Ok(Some(Self { fault, attachment, clients, client_at }))
    }

    /// Order for reading.
    fn place(&self) -> (usize, usize, usize, [String; 3], usize, String) {
        let FaultSpec { target, scope, peer, direction, .. } = &self.fault;
        let of_target = match target {
            Target::Leader => 0,
            Target::Follower | Target::OtherFollower => 1,
            Target::Member(_) | Target::Used | Target::Zone { .. } => 2,
            Target::AllButLeader => 3,
            Target::All => 4,
        };
        let of_attachment = match self.attachment {
            Attachment::Target => 0,
            Attachment::HealthyFollower | Attachment::Follower => 1,
            Attachment::Leader => 2,
            Attachment::Member(_) => 3,
            Attachment::RoundRobin => 4,
            Attachment::Balanced => 5,
            Attachment::Pinned => 6,
        };
        let peer = peer.as_ref().map_or(String::new(), ToString::to_string);
        let names = [target.to_string(), peer, self.client_at.to_string()];
        (of_target, *scope as usize, *direction as usize, names, of_attachment, self.attachment.to_string())
    }
}

/// Says which runs with a fault cannot be placed, and why.
pub fn warnings(analysis: &Analysis) -> impl Iterator<Item = String> {
    analysis.listed().filter_map(|run| Some(format!("skipped {}: {}", run.run, Placement::of(run).err()?)))
}

/// The repeats of a placement.
struct Group<'a> {
    placement: Placement,
    /// The condition without what a row shows itself: the fault's target and traffic, and the members that clients use.
    setting: Condition,
    /// How the setting differs from others with the same sweep and fault.
    differences: Vec<String>,
    runs: Vec<&'a RunAnalysis>,
}

impl Group<'_> {
    fn shares_heading(&self, other: &Group<'_>) -> bool {
        let [a, b] = [self.runs[0], other.runs[0]].map(|run| (&run.factors.sweep, &run.factors.fault, run.ratio_to()));
        a == b && self.placement.client_at == other.placement.client_at
    }

    /// Whether its clients use these members, and the leader did not change.
    fn is_steady_at(&self, clients: Clients) -> bool {
        self.placement.clients == clients && !self.runs[0].has_leader_change()
    }
}

/// Returns the group that differs only in that its clients use healthy members. Clients at a follower are preferred to
/// those at the leader, which is faster anyway.
fn healthy_group<'a, 'b>(group: &Group<'_>, groups: &'a [Group<'b>]) -> Option<&'a Group<'b>> {
    groups.iter().find(|other| {
        other.is_steady_at(Clients::Healthy)
            && other.shares_heading(group)
            && other.placement.fault == group.placement.fault
            && other.setting == group.setting
    })
}

fn setting(run: &RunAnalysis) -> Condition {
    let mut setting = Condition::clone(&run.factors.condition);
    setting.setup.workload.attachment = Attachment::RoundRobin;
    for fault in &mut setting.faults {
        let FaultSpec { target, scope, peer, direction, .. } = FaultSpec::new(fault.effect, Target::Leader);
        *fault = FaultSpec { target, scope, peer, direction, ..fault.clone() };
    }
    setting
}

/// Groups the runs that have a placement, in reading order.
fn groups(analysis: &Analysis) -> Vec<Group<'_>> {
    let with_fault = analysis.selected().filter(|run| has_fault_phase(run));
    let placed = with_fault.filter_map(|run| Some((run, Placement::of(&run.listed).ok()??)));
    let repeats = group(placed, |(a, placement_a), (b, placement_b)| {
        let [a, b] = [a, b].map(|run| {
            (analysis.design().cohort_id(run.id), run.factors.role, run.ratio_to(), run.has_leader_change())
        });
        a == b && placement_a == placement_b
    });
    let mut groups = Vec::new();
    for placed in repeats {
        let placement = placed[0].1.clone();
        let runs: Vec<_> = placed.into_iter().map(|(run, _)| run).collect();
        groups.push(Group { placement, setting: setting(runs[0]), differences: Vec::new(), runs });
    }
    groups.sort_by(|a, b| {
        let [a, b] = [a, b].map(|Group { placement, setting, runs, .. }| {
            let run = runs[0];
            let sweep = (&run.factors.sweep, run.factors.role != Role::Experiment);
            (
                sweep,
                placement.fault.effect,
                run.ratio_to().as_str(),
                setting,
                (placement.place(), run.has_leader_change()),
            )
        });
        a.0.cmp(&b.0)
            .then_with(|| effect_order(a.1, b.1))
            .then(a.2.cmp(b.2))
            .then_with(|| a.3.order(b.3))
            .then(a.4.cmp(&b.4))
    });
    for rivals in group(&mut groups, |a, b| a.shares_heading(b)) {
        let differences = describe_differences(rivals.iter().map(|rival| &rival.setting));
        rivals.into_iter().zip(differences).for_each(|(rival, differences)| rival.differences = differences);
    }
    groups
}
