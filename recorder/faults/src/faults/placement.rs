//! Defines where a fault can be placed, and which faults exclude each other.

use recorder_system::error::{Error, Result};
use run_folder::spec::{ClientPlace, Direction, Effect, FaultSpec, Scope};

use super::Mechanism;
use super::target;

/// Where a fault process runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Site {
    /// In the sandbox's router.
    Router,
    /// In the relay between members on loopback ports.
    Relay,
    /// In a member's network namespace.
    Member(usize),
    /// In the clients' network namespace.
    Client,
    /// In the recorder's namespaces, from where processes and containers can be controlled.
    Host,
    /// Beside a member: the supervisor of its fsync calls, which exists since the member's start.
    Disk(usize),
}

/// Refuses what a mechanism does not support between containers: holding packets from clients on the host, or sharing a
/// rate among receivers.
///
/// # Errors
/// A usage error with what it supports.
pub fn check_in_containers(fault: &FaultSpec, mechanism: Mechanism, client: &ClientPlace) -> Result<()> {
    if mechanism != Mechanism::Queue {
        return Ok(());
    }
    let is_rate = matches!(fault.effect, Effect::Rate { .. });
    if is_rate && fault.direction != Direction::Ingress && fault.scope != Scope::Clients && fault.peer.is_none() {
        return Err(Error::usage(
            "--mechanism queue cannot limit a member's total outgoing bandwidth in this cluster: each receiver would \
             get the full rate",
        )
        .hint("limit one link (--peer), client traffic (--scope clients), or incoming traffic (--direction ingress)"));
    }
    if holds_at_client(fault) && *client == ClientPlace::Host {
        return Err(Error::usage("without netem, a fault cannot affect packets sent to clients on the host")
            .hint("use --scope peers or --direction ingress")
            .hint("alternatively, run the clients in a container with --client-at own (not available with --hosts)"));
    }
    Ok(())
}

/// Whether packets to clients must be held in the clients' network namespace.
pub fn holds_at_client(fault: &FaultSpec) -> bool {
    fault.direction != Direction::Ingress && fault.scope != Scope::Peers && fault.peer.is_none()
}

/// Returns the members that `target` selects, and those that `peer` selects; `None` when that depends on the
/// leader and there is none.
///
/// # Errors
/// A run error for a link between a member and itself.
pub fn resolve(fault: &FaultSpec, names: &[String], leader: Option<usize>) -> Result<Option<(Vec<usize>, Vec<usize>)>> {
    let Some(targets) = target::resolve(&fault.target, names, leader) else { return Ok(None) };
    let Some(peer) = &fault.peer else { return Ok(Some((targets, Vec::new()))) };
    let Some(target) = targets.first().copied() else { return Ok(None) };
    let mut peers = target::resolve_peer(peer, names, leader, target);
    let Some(first_peer) = peers.first().copied() else { return Ok(None) };
    peers.retain(|peer| !targets.contains(peer));
    if peers.is_empty() {
        let name = &names[first_peer];
        return Err(
            Error::run(format!("{name} is both the target and the peer of the fault")).hint("choose another --peer")
        );
    }
    Ok(Some((targets, peers)))
}

/// Whether two faults exclude each other when they hit the same member. A packet can only be in one queue, and a
/// process that one fault has stopped must not be continued by another.
pub fn collide(one: &FaultSpec, other: &FaultSpec) -> bool {
    if one.effect.is_maintenance() || other.effect.is_maintenance() {
        // A fault on a process would not affect the one that takes its place.
        let restarts = |fault: &FaultSpec| fault.effect.restarts();
        let holds = |fault: &FaultSpec| matches!(fault.effect, Effect::Pause | Effect::Kill | Effect::Cpu { .. });
        return restarts(one) && (holds(other) || restarts(other)) || holds(one) && restarts(other);
    }
    match (one.effect.is_on_packets(), other.effect.is_on_packets()) {
        (true, true) => {
            let scopes = one.scope == other.scope || one.scope == Scope::All || other.scope == Scope::All;
            let both = Direction::Both;
            let directions = one.direction == other.direction || one.direction == both || other.direction == both;
            let peers =
                one.peer.as_ref().zip(other.peer.as_ref()).is_none_or(|(one, other)| {
                    one == other || one.names().iter().any(|name| other.names().contains(name))
                });
            // Newer kernels refuse a duplicating netem beside another netem on the same link.
            let duplicates = [one, other].iter().any(|fault| matches!(fault.effect, Effect::Duplicate { .. }));
            duplicates || scopes && directions && peers
        }
        // Holding a call and holding the process do not interfere.
        (false, false) => {
            let is_fsync = |fault: &FaultSpec| matches!(fault.effect, Effect::Fsync { .. });
            is_fsync(one) == is_fsync(other)
        }
        _ => false,
    }
}
