//! Chooses the member for each operation. The choice changes results several-fold, so it is explicit: each member has
//! its own channel, and only [`super::attempts`] sends an operation to another one. The client library's balancer would choose
//! at random and hide the member; `--attach balanced` uses [`recorder_cluster::transport::balancer`] in place of the route.

use std::sync::atomic::{AtomicUsize, Ordering};

use recorder_faults::faults::target;
use run_folder::spec::Attachment;

/// The members that operations are sent to.
#[derive(Debug)]
pub enum Route {
    /// Operations, or pinned clients, go to this many members in turn.
    RoundRobin(usize),
    /// All operations go to one member, which may change during the run.
    Sticky(AtomicUsize),
}

impl Route {
    /// Resolves an attachment to members. `targets` are those of the first fault, `hit` those of all faults. With
    /// several targets, clients use the one that the clients of a baseline use, if it is a target.
    pub fn resolve(attachment: &Attachment, names: &[String], leader: usize, targets: &[usize], hit: &[usize]) -> Self {
        let mut members = 0..names.len();
        let follower = target::follower(names.len(), leader);
        let member = match attachment {
            Attachment::RoundRobin | Attachment::Balanced | Attachment::Pinned => return Self::RoundRobin(names.len()),
            Attachment::Leader => Some(leader),
            Attachment::Follower => Some(follower),
            Attachment::Target if targets.contains(&follower) => Some(follower),
            Attachment::Target => targets.first().copied(),
            Attachment::HealthyFollower => members.find(|index| *index != leader && !hit.contains(index)),
            Attachment::Member(name) => names.iter().position(|known| known == name),
        };
        // Names were checked before the start; a cluster may have no healthy follower.
        Self::Sticky(AtomicUsize::new(member.unwrap_or(follower)))
    }

    /// Returns the member for operation `op_id`.
    pub fn endpoint(&self, op_id: i64) -> usize {
        match self {
            Self::RoundRobin(members) => op_id.unsigned_abs() as usize % members,
            Self::Sticky(index) => index.load(Ordering::Relaxed),
        }
    }

    /// Moves all clients to `member`; has no effect on a round robin.
    pub(crate) fn move_to(&self, member: usize) {
        if let Self::Sticky(index) = self {
            index.store(member, Ordering::Relaxed);
        }
    }

    /// Returns the member that all clients use, if there is only one.
    pub(crate) fn sticky_member(&self) -> Option<usize> {
        match self {
            Self::RoundRobin(_) => None,
            Self::Sticky(index) => Some(index.load(Ordering::Relaxed)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attachments_name_members_by_role() {
        let names: Vec<_> = ["etcd0", "etcd1", "etcd2"].map(str::to_owned).into();
        let check = |attachment, leader, targets: &[usize], expected| {
            let route = Route::resolve(&attachment, &names, leader, targets, targets);
            assert_eq!(route.sticky_member(), expected, "{attachment:?}");
        };
        check(Attachment::RoundRobin, 0, &[1], None);
        check(Attachment::Leader, 2, &[1], Some(2));
        check(Attachment::Follower, 0, &[1], Some(1));
        check(Attachment::Follower, 1, &[1], Some(2));
        check(Attachment::Target, 0, &[1], Some(1));
        check(Attachment::Target, 0, &[0], Some(0));
        check(Attachment::Target, 2, &[0, 1, 2], Some(1));
        check(Attachment::Target, 1, &[0, 2], Some(2));
        check(Attachment::HealthyFollower, 0, &[1], Some(2));
        check(Attachment::HealthyFollower, 2, &[0], Some(1));
        check(Attachment::HealthyFollower, 0, &[1, 2], Some(1));
        check(Attachment::Member("etcd0".into()), 2, &[1], Some(0));
        let of_two_faults = Route::resolve(&Attachment::HealthyFollower, &names, 0, &[2], &[2, 1]);
        assert_eq!(of_two_faults.sticky_member(), Some(1), "none is healthy");
        let of_two_faults = Route::resolve(&Attachment::HealthyFollower, &names, 2, &[2], &[2, 0]);
        assert_eq!(of_two_faults.sticky_member(), Some(1));
        let all: Vec<_> = (0..6).map(|op_id| Route::RoundRobin(3).endpoint(op_id)).collect();
        assert_eq!(all, [0, 1, 2, 0, 1, 2]);
    }
}
