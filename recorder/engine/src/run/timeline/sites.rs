//! Decides which fault process handles which packets or members, for each mechanism and kind of cluster.
//!
//! netem is in the target's own network namespace. The queue shaper must not hold packets where they are sent, because
//! TCP counts them as not yet sent and stops sending. So it holds them on their way: in the sandbox's router or,
//! between containers, where they arrive.

use std::net::Ipv4Addr;

use itertools::Itertools;
use recorder_cluster::cluster::{Cluster, PacketPath};
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::placement::{Site, check_in_containers, holds_at_client};
use recorder_faults::faults::protocol::{Hook, Selector, Subjects, Way};
use recorder_system::error::Result;
use run_folder::spec::{ClientPlace, Direction, Effect, FaultSpec, Target};

use super::window::Stretch;

/// Returns the sites at which a fault of this run may be injected, before its target is known.
pub(super) fn possible_sites(
    fault: &FaultSpec,
    mechanism: Mechanism,
    cluster: &Cluster,
    client: &ClientPlace,
) -> Result<Vec<Site>> {
    let members = 0..cluster.members.len();
    let is_possible = |member: &usize| match &fault.target {
        Target::Member(name) => cluster.members[*member].name == *name,
        Target::Zone { members, .. } => members.contains(&cluster.members[*member].name),
        Target::Leader
        | Target::Follower
        | Target::OtherFollower
        | Target::All
        | Target::AllButLeader
        | Target::Used => true,
    };
    let targets = members.clone().filter(is_possible);
    match mechanism {
        Mechanism::Seccomp => Ok(targets.map(Site::Disk).collect()),
        Mechanism::Request => Ok(Vec::new()),
        Mechanism::Signals | Mechanism::Cgroup | Mechanism::Engine => {
            Ok(targets.map(|target| cluster.platform.process_site(target)).collect())
        }
        Mechanism::Relay => Ok(vec![Site::Relay]),
        Mechanism::Netem => Ok(targets.map(Site::Member).collect()),
        Mechanism::Queue => match cluster.platform.packet_path() {
            PacketPath::Loopback => Ok(vec![Site::Host]),
            PacketPath::Router => Ok(vec![Site::Router]),
            PacketPath::Direct => {
                check_in_containers(fault, mechanism, client)?;
                // A member's namespace has a fault process anyway.
                let client = (holds_at_client(fault) && *client == ClientPlace::Own).then_some(Site::Client);
                Ok(members.map(Site::Member).chain(client).collect())
            }
        },
    }
}

/// Returns what each fault process is to act on, without those that have nothing to do.
pub(super) fn place(
    stretch: &Stretch<'_>,
    mechanism: Mechanism,
    sites: &[Site],
    cluster: &Cluster,
) -> Result<Vec<(Site, Subjects)>> {
    if stretch.fault.effect.is_on_packets() && cluster.platform.packet_path() == PacketPath::Loopback {
        return Ok(vec![(Site::Host, Subjects::Packets(selectors_here(stretch, cluster)))]);
    }
    if stretch.fault.effect.is_on_packets() {
        let placed = selectors(stretch, mechanism, sites, cluster).into_iter();
        return Ok(placed.map(|(site, selectors)| (site, Subjects::Packets(selectors))).collect());
    }
    let by_site = stretch.targets.iter().chunk_by(|target| match mechanism {
        Mechanism::Seccomp => Site::Disk(**target),
        _ => cluster.platform.process_site(**target),
    });
    let mut placed = Vec::new();
    for (site, targets) in &by_site {
        let processes = targets.map(|target| cluster.member_process(*target)).collect::<Result<_>>()?;
        placed.push((site, Subjects::Members(processes)));
    }
    Ok(placed)
}

/// Returns the packets of members that share the addresses of this machine.
fn selectors_here(stretch: &Stretch<'_>, cluster: &Cluster) -> Vec<Selector> {
    let fault = stretch.fault;
    let selector = |member: usize, way: Way| Selector {
        member,
        address: Ipv4Addr::LOCALHOST,
        peer: None,
        ports: cluster.own_ports(member, fault.scope).unwrap_or_default(),
        way,
        hook: Hook::Loopback,
        queued: fault.effect != Effect::Null,
    };
    stretch.targets.iter().flat_map(|member| ways(fault.direction).iter().map(|way| selector(*member, *way))).collect()
}

/// Returns the packets that each fault process is to select.
fn selectors(
    stretch: &Stretch<'_>,
    mechanism: Mechanism,
    sites: &[Site],
    cluster: &Cluster,
) -> Vec<(Site, Vec<Selector>)> {
    let sites = sites.iter().filter(|site| holds(mechanism, **site, sites));
    let placed = sites.map(|site| (*site, selectors_at(*site, stretch, mechanism, cluster)));
    placed.filter(|(_, selectors)| !selectors.is_empty()).collect()
}

fn selectors_at(site: Site, stretch: &Stretch<'_>, mechanism: Mechanism, cluster: &Cluster) -> Vec<Selector> {
    let fault = stretch.fault;
    let mut selectors = Vec::new();
    for ((member, peer), &way) in stretch.links().cartesian_product(ways(fault.direction)) {
        let Some(hook) = hook(mechanism, site, member, peer, way) else { continue };
        for (network, &address) in &cluster.members[member].addresses {
            let peer = peer.map(|peer| cluster.members[peer].addresses.get(network).copied());
            // Two members exchange no packets on a network that only one of them has.
            if peer == Some(None) {
                continue;
            }
            selectors.push(Selector {
                member,
                address,
                peer: peer.flatten(),
                ports: cluster.ports.for_scope(fault.scope).to_vec(),
                way,
                hook,
                // The rules of a null fault only count packets.
                queued: fault.effect != Effect::Null,
            });
        }
    }
    selectors
}

/// Whether the fault process at a site serves this mechanism. With a router the queue shaper works there, and fault
/// processes at members serve other mechanisms.
fn holds(mechanism: Mechanism, site: Site, sites: &[Site]) -> bool {
    mechanism != Mechanism::Queue || site == Site::Router || !sites.contains(&Site::Router)
}

/// Returns where a site selects the packets of a target; `None` if none pass there, or another site selects them.
fn hook(mechanism: Mechanism, site: Site, target: usize, peer: Option<usize>, way: Way) -> Option<Hook> {
    match (mechanism, site, way) {
        (Mechanism::Netem, _, _) => (site == Site::Member(target)).then_some(Hook::Link),
        (Mechanism::Relay, _, _) => (site == Site::Relay).then_some(Hook::Forward),
        // A packet between two slow members is delayed at both, as it would be at two interfaces.
        (Mechanism::Queue, Site::Router, Way::Egress) => Some(Hook::Forward),
        (Mechanism::Queue, Site::Router, Way::Ingress) => Some(Hook::Postrouting),
        (Mechanism::Queue, Site::Member(_) | Site::Client, Way::Ingress) => {
            (site == Site::Member(target)).then_some(Hook::Input)
        }
        (Mechanism::Queue, Site::Member(receiver), Way::Egress) => {
            (receiver != target && peer.is_none_or(|peer| peer == receiver)).then_some(Hook::Prerouting)
        }
        (Mechanism::Queue, Site::Client, Way::Egress) => peer.is_none().then_some(Hook::Prerouting),
        // No packets pass there, and the other mechanisms select none.
        (Mechanism::Queue, Site::Relay | Site::Host | Site::Disk(_), _)
        | (
            Mechanism::Signals | Mechanism::Cgroup | Mechanism::Seccomp | Mechanism::Engine | Mechanism::Request,
            _,
            _,
        ) => None,
    }
}

fn ways(direction: Direction) -> &'static [Way] {
    match direction {
        Direction::Egress => &[Way::Egress],
        Direction::Ingress => &[Way::Ingress],
        Direction::Both => &[Way::Egress, Way::Ingress],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_fault_is_at_the_router_alone_whatever_other_sites_there_are() {
        let holding = |mechanism, sites: &[Site]| {
            sites.iter().copied().filter(|site| holds(mechanism, *site, sites)).collect::<Vec<_>>()
        };
        let (sandbox, containers) = ([Site::Router, Site::Member(1)], [Site::Member(0), Site::Member(1), Site::Client]);
        assert_eq!(holding(Mechanism::Queue, &sandbox), [Site::Router]);
        assert_eq!(holding(Mechanism::Netem, &sandbox), sandbox);
        assert_eq!(holding(Mechanism::Queue, &containers), containers);
    }

    #[test]
    fn packets_are_caught_once_for_each_slow_end() {
        let hooks =
            |mechanism, site, way| (0..3).map(|target| hook(mechanism, site, target, None, way)).collect::<Vec<_>>();
        let (queue, netem) = (Mechanism::Queue, Mechanism::Netem);
        assert_eq!(hooks(netem, Site::Member(1), Way::Egress), [None, Some(Hook::Link), None]);
        assert_eq!(hooks(queue, Site::Router, Way::Egress), [Some(Hook::Forward); 3]);
        let (arriving, none) = (Some(Hook::Prerouting), None);
        assert_eq!(
            hooks(queue, Site::Member(1), Way::Egress),
            [arriving, none, arriving],
            "where others' packets arrive"
        );
        assert_eq!(hooks(queue, Site::Client, Way::Egress), [arriving; 3]);
        assert_eq!(hooks(queue, Site::Member(1), Way::Ingress), [none, Some(Hook::Input), none]);
        assert_eq!(hook(queue, Site::Member(2), 0, Some(1), Way::Egress), None, "another link than the one asked for");
        assert_eq!(hook(queue, Site::Member(1), 0, Some(1), Way::Egress), arriving);
    }
}
