//! Decides which faults may be in one run, so that each can be injected and verified independently.

use recorder_faults::faults::placement;
use run_folder::spec::{Effect, FaultSpec, Peer, Scope, Target};

/// Minimum time between two faults at one member: a fault is prepared half a second ahead, and must find the member
/// unchanged.
const GAP_MS: u64 = 800;
/// The same after a fault that cuts off or kills the member, which has to recover first.
const GAP_AFTER_CUT_MS: u64 = 2_000;

/// Whether these faults, sorted by time, may be in one run.
pub(super) fn may_be_together(faults: &[FaultSpec]) -> bool {
    let pairs =
        || faults.iter().enumerate().flat_map(|(at, one)| faults[at + 1..].iter().map(move |other| (one, other)));
    pairs().all(|(one, other)| has_known_target(one, other) && may_pair(one, other))
        && faults.iter().all(|fault| has_traffic(fault, faults))
        && are_probed(faults)
}

/// Whether a member with this fault serves no requests.
pub(super) fn is_cut(effect: Effect) -> bool {
    matches!(effect, Effect::Partition | Effect::Pause | Effect::Kill)
}

fn depends_on_leader(fault: &FaultSpec) -> bool {
    matches!(fault.target, Target::Leader | Target::Follower | Target::AllButLeader)
}

/// Whether the later fault's target is predictable: the leader is certain only until the first fault.
fn has_known_target(one: &FaultSpec, other: &FaultSpec) -> bool {
    !depends_on_leader(other) || other.at_ms == one.at_ms
}

fn end_ms(fault: &FaultSpec) -> u64 {
    fault.at_ms + fault.for_ms.unwrap_or(0)
}

fn meet(one: &FaultSpec, other: &FaultSpec) -> bool {
    one.at_ms < end_ms(other) && other.at_ms < end_ms(one)
}

/// Whether there is at least this much time between the windows.
fn are_apart(one: &FaultSpec, other: &FaultSpec, gap_ms: u64) -> bool {
    end_ms(one) + gap_ms <= other.at_ms || end_ms(other) + gap_ms <= one.at_ms
}

/// Whether both may affect the same member.
fn may_share(one: &FaultSpec, other: &FaultSpec) -> bool {
    match (&one.target, &other.target) {
        (Target::Member(one), Target::Member(other)) => one == other,
        _ => true,
    }
}

/// Whether one fault is on the link to a member that the other may affect.
fn is_linked(one: &FaultSpec, other: &FaultSpec) -> bool {
    match (&one.peer, &other.target) {
        (Some(Peer::Member(peer)), Target::Member(target)) => peer == target,
        (Some(_), _) => true,
        (None, _) => false,
    }
}

/// Whether a fault is verified by connect times. They prove nothing on a link that has another fault too.
fn is_timed(effect: Effect) -> bool {
    matches!(effect, Effect::Delay { .. } | Effect::Reorder { .. })
}

fn may_pair(one: &FaultSpec, other: &FaultSpec) -> bool {
    let both_on_packets = one.effect.is_on_packets() && other.effect.is_on_packets();
    if meet(one, other) {
        if both_on_packets && (is_timed(one.effect) || is_timed(other.effect)) {
            return false;
        }
        if is_linked(one, other) || is_linked(other, one) {
            return false;
        }
        // Verified by retransmitted segments, which any other fault causes as well.
        if [one, other].iter().any(|fault| matches!(fault.effect, Effect::Corrupt { .. })) {
            return false;
        }
    }
    if !may_share(one, other) {
        return true;
    }
    let any_cut = is_cut(one.effect) || is_cut(other.effect);
    if !any_cut && !placement::collide(one, other) && may_act_at_once(one.effect, other.effect) {
        return true;
    }
    are_apart(one, other, if any_cut { GAP_AFTER_CUT_MS } else { GAP_MS })
}

/// Whether two compatible faults can both have a visible effect at the same time: a member that waits uses no CPU.
fn may_act_at_once(one: Effect, other: Effect) -> bool {
    let is_cpu = |effect| matches!(effect, Effect::Cpu { .. });
    let is_delay = |effect| matches!(effect, Effect::Delay { .. });
    match (is_cpu(one), is_cpu(other)) {
        (false, false) => true,
        (true, false) => is_delay(other),
        (false, true) => is_delay(one),
        (true, true) => false,
    }
}

/// Whether there is traffic for a fault to affect: while no more than one other member is cut off, there is a quorum
/// most of the time.
fn has_traffic(fault: &FaultSpec, faults: &[FaultSpec]) -> bool {
    if is_cut(fault.effect) {
        return true;
    }
    let cuts = faults.iter().filter(|other| is_cut(other.effect) && meet(fault, other));
    let (mut members, mut several) = (Vec::new(), false);
    for cut in cuts {
        several |= !matches!(cut.target, Target::Member(_) | Target::Leader | Target::Follower);
        members.push(&cut.target);
    }
    !several && members.len() <= 1
}

/// Whether the probes cross every link with a fault that they have to verify: they use the clients' ports only if every
/// fault on packets is limited to those.
fn are_probed(faults: &[FaultSpec]) -> bool {
    let on_packets = || faults.iter().filter(|fault| fault.effect.is_on_packets());
    let all_clients = on_packets().all(|fault| fault.scope == Scope::Clients);
    let is_probed = |fault: &FaultSpec| is_timed(fault.effect) || fault.effect == Effect::Partition;
    all_clients || !on_packets().any(|fault| fault.scope == Scope::Clients && is_probed(fault))
}
