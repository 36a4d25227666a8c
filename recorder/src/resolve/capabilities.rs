//! Which faults each backend supports. A fault that it does not is refused before anything is started.

use itertools::Itertools;
use recorder_faults::faults::{Mechanism, choose_mechanism, kinds, placement};
use recorder_system::error::{Error, Result};
use run_folder::spec::{Backend, ClientPlace, Direction, Effect, FaultSpec, Maintenance, Scope, Target};

use super::containers::ContainerCluster;
use super::external::ExternalCluster;

/// Whether a mechanism can work on a backend, given a kernel that has it. A test compares this with docs/faults.md.
fn supports(backend: Backend, mechanism: Mechanism) -> bool {
    use Backend::{Docker, Endpoints, Hosts, Sandbox};
    let backends: &[Backend] = match mechanism {
        Mechanism::Queue | Mechanism::Request => &[Sandbox, Hosts, Docker, Endpoints],
        // On this host's loopback device, it would affect all programs.
        Mechanism::Netem => &[Sandbox, Hosts, Docker],
        Mechanism::Signals => &[Sandbox, Hosts, Endpoints],
        // A cgroup would take a service out of the one that limits it, and seccomp needs a process that we start.
        Mechanism::Cgroup | Mechanism::Seccomp => &[Sandbox, Hosts],
        Mechanism::Engine => &[Docker],
        Mechanism::Relay => &[Sandbox],
    };
    backends.contains(&backend)
}

pub(super) fn check_in_containers(fault: &FaultSpec, cluster: &ContainerCluster, clients: &ClientPlace) -> Result<()> {
    let mechanism = choose_mechanism(fault.mechanism, fault.effect, |mechanism| {
        container_obstacle(fault.effect, mechanism, cluster).map_or(Ok(()), |problem| Err(Error::environment(problem)))
    })?;
    placement::check_in_containers(fault, mechanism, clients)
}

/// Returns why a mechanism cannot produce an effect in these containers.
fn container_obstacle(effect: Effect, mechanism: Mechanism, cluster: &ContainerCluster) -> Option<Error> {
    let kind = effect.kind();
    let name = mechanism.as_str();
    let candidates = kinds::mechanisms(effect);
    if !supports(Backend::Docker, mechanism) {
        let why = match effect {
            _ if candidates.contains(&Mechanism::Engine) => {
                return Some(Error::new(format!("--mechanism {name} is not supported for containers")).hint(format!(
                    "use --mechanism engine for {kind} faults in containers, or use --cluster sandbox"
                )));
            }
            Effect::Kill => "restarting a container resets its network setup",
            _ => "the recorder must start etcd itself to intercept its system calls",
        };
        return Some(
            Error::new(format!("{kind} faults are not supported in containers: {why}")).hint("use --cluster sandbox"),
        );
    }
    match mechanism {
        Mechanism::Request if effect.restarts() => Some(
            Error::new(
                "cannot restart members in containers during a run, because a restart resets the container's \
                 network setup",
            )
            .hint("use --cluster sandbox"),
        ),
        Mechanism::Netem | Mechanism::Queue if !cluster.mechanisms.contains(&mechanism) => {
            let problem = if candidates == [mechanism] {
                format!("{kind} faults require --mechanism {name}, which the Docker host's kernel does not support")
            } else {
                format!("the Docker host's kernel does not support --mechanism {name}")
            };
            Some(Error::new(problem).hint("run `recorder doctor` to see what is supported"))
        }
        _ => None,
    }
}

pub(super) fn check_on_hosts(fault: &FaultSpec) -> Result<()> {
    if let Effect::Maintain { task: Maintenance::Upgrade { .. } | Maintenance::Replace } = fault.effect {
        let kind = fault.effect.kind();
        return Err(Error::usage(format!("--do {kind} is only supported for sandbox clusters"))
            .hint("remove --hosts to run in a sandbox"));
    }
    Ok(())
}

pub(super) fn check_at_endpoints(fault: &FaultSpec, cluster: &ExternalCluster) -> Result<()> {
    if let Some(problem) = external_obstacle(fault).or_else(|| external_mechanism_obstacle(fault)) {
        let option = if fault.effect.is_maintenance() { "--do" } else { "--fault" };
        return Err(Error::usage(problem).context(format_args!("{option} {}", fault.effect.kind())));
    }
    if fault.effect.is_on_packets() { check_packets(fault, cluster) } else { Ok(()) }
}

/// Returns why a fault is impossible on processes that share a machine and that others have started.
fn external_obstacle(fault: &FaultSpec) -> Option<Error> {
    let is_between_members = fault.effect.is_on_packets() && fault.scope != Scope::Clients;
    let is_single_member = fault.peer.is_none() && !matches!(fault.target, Target::All | Target::AllButLeader);
    Some(match fault.effect {
        Effect::Kill => {
            Error::new("cannot restart members of an external cluster after killing them").hint("use --fault pause")
        }
        effect if effect.restarts() => Error::new("cannot restart members of an external cluster")
            .hint("remove this maintenance task, and perform it manually during the run"),
        Effect::Fsync { .. } => Error::new("cannot slow the disk of a member that the recorder did not start")
            .hint("remove --endpoints, or use --fault cpu"),
        // A member that gets no response opens new connections, which look like the other members' connections.
        Effect::Partition if is_between_members => Error::new(
            "cannot partition external members that share a host, because they would reconnect and bypass the \
                 fault",
        )
        .hint("use --scope clients to cut off only the clients, or use --fault pause"),
        _ if is_between_members && fault.direction != Direction::Egress => {
            Error::new("cannot target the incoming peer traffic of external members that share a host")
                .hint("add --direction egress or --scope clients")
        }
        _ if is_between_members && !is_single_member => Error::new(
            "cannot target a single link or several members, because external members on one host share an IP \
                 address",
        )
        .hint("use --target with a single member, without --peer"),
        _ => return None,
    })
}

fn external_mechanism_obstacle(fault: &FaultSpec) -> Option<Error> {
    let candidates = kinds::mechanisms(fault.effect).iter().copied();
    let usable: Vec<_> = candidates.filter(|mechanism| supports(Backend::Endpoints, *mechanism)).collect();
    match fault.mechanism {
        _ if fault.effect.is_maintenance() => None,
        _ if usable.is_empty() => Some(
            Error::new(
                "not supported for external clusters: it requires netem, which would affect all loopback traffic on \
                 this host",
            )
            .hint("use --fault loss, or remove --endpoints"),
        ),
        Some(requested) if !usable.contains(&requested) => Some(
            Error::new(format!("--mechanism {} is not supported for external clusters", requested.as_str()))
                .hint(format!("use --mechanism {}", usable.iter().map(|mechanism| mechanism.as_str()).join(" or "))),
        ),
        _ => None,
    }
}

/// Refuses a fault on packets that its rules would miss.
fn check_packets(fault: &FaultSpec, cluster: &ExternalCluster) -> Result<()> {
    let kind = fault.effect.kind();
    let endpoints = &cluster.members.endpoints;
    let has_socket_file = endpoints.iter().any(|endpoint| endpoint.address.tcp().is_none());
    let lacks_ports = cluster.members.processes.iter().any(|process| process.listeners.is_empty());
    if has_socket_file && fault.scope == Scope::Clients || lacks_ports {
        return Err(Error::usage(format!("--fault {kind}: network faults do not work on Unix sockets"))
            .hint("use --fault pause or --fault cpu"));
    }
    match cluster.voters {
        0 => Err(Error::environment(format!(
            "--fault {kind}: cannot determine the peer ports, because no member returned the member list in time"
        ))
        .hint("try again, or use a --user with permission to list members")),
        voters if voters > endpoints.len() && fault.scope != Scope::Clients => Err(Error::usage(format!(
            "--fault {kind}: a fault on peer traffic requires all {voters} members to run on this host and be \
             listed in --endpoints"
        ))
        .hint("use --target NAME --scope clients to affect only client traffic")),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_the_backends_of_each_mechanism() {
        let (_, table) =
            include_str!("../../../docs/faults.md").split_once("| mechanism | faults | clusters |").unwrap();
        let rows: Vec<_> = table.lines().skip(2).take_while(|line| line.starts_with('|')).collect();
        assert_eq!(rows.len(), 7, "all mechanisms but `request`, which is for maintenance");
        let backends = [
            (Backend::Sandbox, "sandbox"),
            (Backend::Hosts, "--hosts"),
            (Backend::Docker, "containers"),
            (Backend::Endpoints, "--endpoints"),
        ];
        for row in rows {
            let cells: Vec<_> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
            let mechanism = serde_json::from_value(cells[1].into()).unwrap();
            for (backend, name) in backends {
                assert_eq!(cells[3].contains(name), supports(backend, mechanism), "{name} in {row}");
            }
        }
    }
}
