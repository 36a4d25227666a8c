//! Matches members across runs by their role and their faults, because an election decides which name has which role.

use run_folder::spec::{Effect, Maintenance};
use run_folder::{FaultEvent, Manifest};

/// Whether this kind of fault or task leaves its target as healthy as it was. Receiving the leadership is no fault.
pub fn spares_target(kind: &str) -> bool {
    kind == Effect::Maintain { task: Maintenance::MoveLeader }.kind()
}

/// Returns the members that a fault hit or a task stalled, in the order in which that happened.
pub fn slow_members(manifest: &Manifest, faults: &[FaultEvent]) -> Vec<usize> {
    let mut members = manifest.fault_targets.clone();
    members.retain(|&member| {
        // The faults of an imported run may not name their target.
        faults_on(member, faults).next().is_none() || harms_to(member, faults).any(has_effect)
    });
    members
}

/// False for the faults of controls, which do nothing on purpose.
fn has_effect(fault: &FaultEvent) -> bool {
    ![Effect::Null.kind(), Effect::Pass.kind()].contains(&fault.kind.as_str())
}

fn faults_on(member: usize, faults: &[FaultEvent]) -> impl Iterator<Item = &FaultEvent> {
    faults.iter().filter(move |fault| usize::try_from(fault.target) == Ok(member))
}

fn harms_to(member: usize, faults: &[FaultEvent]) -> impl Iterator<Item = &FaultEvent> {
    faults_on(member, faults).filter(|fault| !spares_target(&fault.kind))
}

/// A member's part in a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Member {
    /// Its index in the manifest.
    pub index: usize,
    /// The clients of a closed loop that are pinned to it.
    pub clients: usize,
    pub(crate) name: String,
    pub(crate) is_leader: bool,
    /// The number of the first fault that hit it.
    fault: Option<i64>,
    /// Whether it is at the other end of a link with a fault.
    is_peer: bool,
    /// Whether different faults hit different followers of its run.
    needs_fault_number: bool,
}

impl Member {
    /// Returns the members of a run, in the manifest's order.
    pub fn list(manifest: &Manifest, faults: &[FaultEvent]) -> Vec<Self> {
        let mut members: Vec<_> =
            (0..manifest.cluster.members.len()).map(|index| Self::new(index, manifest, faults)).collect();
        let numbers: Vec<_> =
            members.iter().filter(|member| !member.is_leader).filter_map(|member| member.fault).collect();
        for member in &mut members {
            member.needs_fault_number = numbers.iter().any(|&number| Some(number) != member.fault);
        }
        members
    }

    fn new(index: usize, manifest: &Manifest, faults: &[FaultEvent]) -> Self {
        let workload = &manifest.spec.workload;
        let members = &manifest.cluster.members;
        let is_pinned = workload.is_pinned_closed_loop() && are_endpoints_known(manifest);
        let first_fault = harms_to(index, faults).filter_map(|fault| fault.number).min().unwrap_or(0);
        Self {
            index,
            clients: if is_pinned { (index..workload.concurrency as usize).step_by(members.len()).len() } else { 0 },
            name: members[index].name.clone(),
            is_leader: manifest.leaders.injection.or(manifest.leaders.start) == Some(index),
            fault: slow_members(manifest, faults).contains(&index).then_some(first_fault),
            is_peer: faults.iter().any(|fault| fault.peer == i8::try_from(index).ok()),
            needs_fault_number: false,
        }
    }

    pub(crate) fn has_fault(&self) -> bool {
        self.fault.is_some()
    }

    /// Returns the key that sorts the members of repeats alike.
    pub fn role_order(&self) -> impl Ord + use<> {
        (self.fault.unwrap_or(i64::MAX), !self.is_peer, !self.is_leader)
    }

    /// Returns how badly a member of a run without faults would stand for this one.
    pub fn distance(&self, other: &Self) -> impl Ord + use<> {
        (self.is_leader != other.is_leader, self.index != other.index)
    }

    fn role(&self) -> &'static str {
        match self.fault {
            _ if self.is_leader => "the leader",
            Some(_) if !self.needs_fault_number => "the follower with the fault",
            Some(0) => "the follower with the first fault",
            Some(1) => "the follower with the second fault",
            Some(_) => "a follower with a further fault",
            None if self.is_peer => "the follower at the other end of the link",
            None => "a healthy follower",
        }
    }
}

/// Whether a run's rows tell which member each request was sent to.
pub(crate) fn are_endpoints_known(manifest: &Manifest) -> bool {
    manifest.cluster.shared_endpoints.is_empty() && manifest.knows("operations.endpoint")
}

/// Names the matching members of repeats: by their name if they share it, and otherwise by their role.
pub fn shared_name(members: &[&Member]) -> Option<String> {
    let name = &members.first()?.name;
    Some(if members.iter().all(|member| member.name == *name) { name } else { describe_role(members) }.to_owned())
}

/// Says what the matching members of repeats have in common.
pub(crate) fn describe_role(members: &[&Member]) -> &'static str {
    let have_faults = members.iter().all(|member| member.fault.is_some());
    shared_role(members).unwrap_or(if have_faults { "a member with a fault" } else { "one member" })
}

pub(crate) fn shared_role(members: &[&Member]) -> Option<&'static str> {
    let role = members.first()?.role();
    members.iter().all(|member| member.role() == role).then_some(role)
}
