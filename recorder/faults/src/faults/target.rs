//! Resolves a fault's target to members at injection time.

use recorder_system::error::{Error, Result};
pub use run_folder::leaders::follower;
use run_folder::spec::{Peer, RunSpec, Target};

/// Returns the indices of the members that `target` selects while `leader` leads; `None` when that depends on the
/// leader and there is none, or selects a leader that is not among `names`.
pub fn resolve(target: &Target, names: &[String], leader: Option<usize>) -> Option<Vec<usize>> {
    match target {
        Target::Leader => Some(vec![leader.filter(|leader| *leader < names.len())?]),
        Target::Follower => Some(vec![follower(names.len(), leader?)]),
        Target::Member(name) => Some(names.iter().position(|known| known == name).into_iter().collect()),
        Target::Zone { members, .. } => {
            Some((0..names.len()).filter(|index| members.contains(&names[*index])).collect())
        }
        // Only the running application shows it.
        Target::Used => None,
        // It depends on another fault: see `name_other_follower`.
        Target::OtherFollower => None,
        Target::All => Some((0..names.len()).collect()),
        Target::AllButLeader => leader.map(|leader| (0..names.len()).filter(|index| *index != leader).collect()),
    }
}

/// Replaces [`Target::OtherFollower`] by a member's name, if the leader is known. `first_targets` are the members that the
/// first fault has hit; until it has, those that it would hit now are avoided.
pub fn name_other_follower(
    target: &Target,
    spec: &RunSpec,
    first_targets: Option<Vec<usize>>,
    names: &[String],
    leader: Option<usize>,
) -> Result<Target> {
    if *target != Target::OtherFollower || leader.is_none() {
        return Ok(target.clone());
    }
    let avoided = first_targets.or_else(|| resolve(&spec.fault.as_ref()?.target, names, leader)).unwrap_or_default();
    match (0..names.len()).find(|index| Some(*index) != leader && !avoided.contains(index)) {
        Some(index) => Ok(Target::Member(names[index].clone())),
        None => Err(Error::run("cannot select other-follower, because the first fault hits every follower")
            .hint("select the member by name")),
    }
}

/// Returns the indices of the members that `peer` selects for a fault on `target`, while `leader` leads; none if that
/// depends on the leader and there is none.
pub(crate) fn resolve_peer(peer: &Peer, names: &[String], leader: Option<usize>, target: usize) -> Vec<usize> {
    let members = names.len();
    match peer {
        Peer::Leader => Vec::from_iter(leader.filter(|leader| *leader < members)),
        // A neighbour, because probes go from each member to a neighbour. Wherever the clients are attached, this link
        // carries little traffic, so it serves as a control.
        Peer::OtherFollower => {
            let neighbours = [target + 1, target + members - 1].map(|index| index % members);
            Vec::from_iter(leader.and_then(|leader| neighbours.into_iter().find(|index| *index != leader)))
        }
        Peer::Member(_) | Peer::Zone { .. } => {
            (0..members).filter(|index| peer.names().contains(&names[*index])).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_follow_the_leader() {
        let names: Vec<_> = ["etcd0", "etcd1", "etcd2"].map(str::to_owned).into();
        let resolve = |target: Target, leader| super::resolve(&target, &names, Some(leader)).unwrap();
        assert_eq!(resolve(Target::Leader, 2), [2]);
        assert_eq!(resolve(Target::Follower, 0), [1]);
        assert_eq!(resolve(Target::Follower, 1), [2]);
        assert_eq!(resolve(Target::Follower, 2), [1]);
        assert_eq!(resolve(Target::Member("etcd0".into()), 0), [0]);
        assert_eq!(resolve(Target::All, 0), [0, 1, 2]);
        assert_eq!(resolve(Target::AllButLeader, 1), [0, 2]);
        assert_eq!(super::resolve(&Target::AllButLeader, &names, None), None);
        assert_eq!(super::resolve(&Target::Member("etcd1".into()), &names, None), Some(vec![1]));
    }

    #[test]
    fn the_other_follower_is_a_neighbour_that_does_not_lead() {
        let names: Vec<_> = (0..5).map(|index| format!("etcd{index}")).collect();
        let other = |members: usize, leader, target| {
            resolve_peer(&Peer::OtherFollower, &names[..members], Some(leader), target)
        };
        assert_eq!([other(3, 0, 1), other(3, 1, 2), other(3, 2, 1)], [[2], [0], [0]]);
        assert_eq!([other(5, 2, 1), other(5, 0, 1), other(5, 4, 0)], [[0], [2], [1]]);
        assert!(resolve_peer(&Peer::Leader, &names, None, 1).is_empty());
        assert_eq!(resolve_peer(&Peer::Member("etcd4".into()), &names, None, 1), [4]);
    }
}
