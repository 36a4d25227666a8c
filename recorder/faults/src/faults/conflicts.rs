//! Finds faults that cannot work, whichever member leads when they start.

use recorder_system::error::OptionError;
use run_folder::spec::{Effect, FaultSpec};

use super::{placement, target};

/// Checks the faults of a run. `names` are empty if the members are not known yet. `first_leader` is assumed to lead
/// until the first fault, and any member after that.
///
/// # Errors
/// For a link from a member to itself, and for two faults of which only one would take effect.
pub fn check(faults: &[FaultSpec], names: &[String], first_leader: Option<usize>) -> Result<(), OptionError> {
    let cluster = KnownCluster { names, first_leader, first_fault_ms: faults.iter().map(|fault| fault.at_ms).min() };
    for (index, fault) in faults.iter().enumerate() {
        let option = if fault.effect.is_maintenance() { "--do" } else { "--also" };
        if let Some(peer) = &fault.peer
            && (peer.to_string() == fault.target.to_string() || cluster.is_link_to_itself(fault))
        {
            let cause = format!("the target ({}) and the peer ({peer}) are the same member", fault.target);
            return Err(
                OptionError::invalid(if index == 0 { "--peer" } else { option }, cause).hint("choose another peer")
            );
        }
        let mut others = (0..index).filter(|other| Some(*other) != partner(faults, index));
        if let Some(earlier) = others.find(|other| cluster.excludes(fault, &faults[*other])) {
            let cause = format!(
                "fault {} ({}) and fault {} ({}) overlap on the same member, so only one would take effect",
                earlier + 1,
                faults[earlier].effect,
                index + 1,
                fault.effect
            );
            return Err(OptionError::invalid(option, cause).hint(hint(fault, &faults[earlier])));
        }
    }
    Ok(())
}

/// Returns the index of the fault that is injected together with this one: a delay and a loss that differ in nothing else
/// make one slow and lossy link.
pub fn partner(faults: &[FaultSpec], index: usize) -> Option<usize> {
    let fault = &faults[index];
    faults.iter().position(|other| {
        let mechanism = fault.mechanism.or(other.mechanism);
        is_delay_and_loss(fault, other)
            && other.mechanism.is_none_or(|requested| Some(requested) == mechanism)
            && *fault == FaultSpec { effect: fault.effect, mechanism: fault.mechanism, ..other.clone() }
    })
}

/// Says what to do about two faults that exclude each other.
pub fn hint(one: &FaultSpec, other: &FaultSpec) -> &'static str {
    if is_delay_and_loss(one, other) {
        "for a slow and lossy link, give both the same target, at, for and other settings; for a delay throughout the run, \
         use --rtt in a sandbox"
    } else {
        "schedule them one after the other, or use a different target, scope or direction"
    }
}

fn is_delay_and_loss(one: &FaultSpec, other: &FaultSpec) -> bool {
    use Effect::{Delay, Gemodel, Loss};
    matches!(
        (one.effect, other.effect),
        (Delay { .. }, Loss { .. } | Gemodel { .. }) | (Loss { .. } | Gemodel { .. }, Delay { .. })
    )
}

struct KnownCluster<'a> {
    names: &'a [String],
    first_leader: Option<usize>,
    first_fault_ms: Option<u64>,
}

impl KnownCluster<'_> {
    fn possible_leaders(&self, fault: &FaultSpec) -> Vec<usize> {
        match self.first_leader {
            Some(leader) if Some(fault.at_ms) == self.first_fault_ms => vec![leader],
            _ => (0..self.names.len()).collect(),
        }
    }

    fn targets(&self, fault: &FaultSpec, leader: usize) -> Vec<usize> {
        target::resolve(&fault.target, self.names, Some(leader)).unwrap_or_default()
    }

    fn is_link_to_itself(&self, fault: &FaultSpec) -> bool {
        let mut leaders = self.possible_leaders(fault).into_iter();
        self.names.len() > 1 && leaders.all(|leader| placement::resolve(fault, self.names, Some(leader)).is_err())
    }

    /// Whether two faults would be at one member at the same time, where only one of them can act.
    fn excludes(&self, one: &FaultSpec, other: &FaultSpec) -> bool {
        let overlap = one.at_ms < end_ms(other) && other.at_ms < end_ms(one);
        overlap && placement::collide(one, other) && (one.target == other.target || self.share_a_target(one, other))
    }

    fn share_a_target(&self, one: &FaultSpec, other: &FaultSpec) -> bool {
        let start_together = one.at_ms == other.at_ms;
        // Maintenance visits its targets in turn.
        let may_move =
            [one, other].iter().any(|fault| fault.effect.is_maintenance() || (fault.follow_leader && !start_together));
        if may_move || self.names.len() < 2 {
            return false;
        }
        self.possible_leaders(one).into_iter().all(|leader| {
            let targets = self.targets(one, leader);
            let other_leaders = if start_together { vec![leader] } else { self.possible_leaders(other) };
            other_leaders
                .into_iter()
                .all(|leader| self.targets(other, leader).iter().any(|member| targets.contains(member)))
        })
    }
}

fn end_ms(fault: &FaultSpec) -> u64 {
    match fault.for_ms {
        Some(for_ms) => fault.at_ms + for_ms,
        // How long maintenance takes is known only when it is done.
        None if fault.effect.is_maintenance() => fault.at_ms + 1,
        None => u64::MAX,
    }
}

#[cfg(test)]
mod tests {
    use run_folder::spec::{Peer, Target};

    use super::*;

    fn delay(target: Target, at_ms: u64) -> FaultSpec {
        FaultSpec { at_ms, ..FaultSpec::new(Effect::delay(1000), target) }
    }

    fn etcd0() -> Target {
        Target::Member("etcd0".to_owned())
    }

    #[test]
    fn one_delay_and_one_loss_share_a_link_if_their_windows_agree() {
        let slow = delay(etcd0(), 0);
        let lossy = FaultSpec { effect: Effect::Loss { loss_percent: 10.0 }, ..slow.clone() };
        let later = FaultSpec { at_ms: 5, ..lossy.clone() };
        assert!(check(&[slow.clone(), lossy.clone()], &[], None).is_ok());
        assert!(check(&[lossy.clone(), slow.clone()], &[], None).is_ok());
        assert!(check(&[slow.clone(), lossy.clone(), lossy], &[], None).is_err());
        assert!(check(&[slow, later], &[], None).unwrap_err().to_string().contains("--rtt"));
    }

    #[test]
    fn refuses_only_certain_conflicts() {
        let names = ["etcd0", "etcd1", "etcd2"].map(str::to_owned);
        let to_leader = FaultSpec { peer: Some(Peer::Leader), ..delay(etcd0(), 0) };
        for (faults, leader, is_refused) in [
            (vec![delay(Target::Leader, 0), delay(etcd0(), 5)], Some(0), true),
            (vec![delay(Target::Leader, 0), delay(etcd0(), 0)], Some(1), false),
            (vec![delay(Target::Leader, 0), delay(etcd0(), 0)], None, false),
            // The first fault may cause an election.
            (vec![delay(etcd0(), 0), delay(Target::Leader, 5)], Some(0), false),
            (vec![delay(Target::All, 0), delay(Target::Leader, 5)], None, true),
            (vec![delay(Target::AllButLeader, 0), delay(Target::Follower, 0)], None, true),
            (vec![delay(Target::Leader, 0), delay(Target::Follower, 0)], None, false),
            (vec![to_leader.clone()], Some(0), true),
            (vec![to_leader.clone()], None, false),
            (vec![FaultSpec { target: Target::Leader, ..to_leader }], None, true),
        ] {
            assert_eq!(check(&faults, &names, leader).is_err(), is_refused, "{faults:?} with leader {leader:?}");
        }
    }
}
