//! Chooses between a sandbox in namespaces and one on loopback ports, and finds what its runs lack on this machine.

use std::sync::Once;

use recorder_faults::faults::{Mechanism, kinds};
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use run_folder::RunSpec;
use run_folder::spec::{ClusterSpec, CongestionControl, FaultSpec, Loopback};

use super::machine::{self, NAMESPACE_REQUIREMENTS, PACKET_MECHANISMS, Requirement, Shortage};

/// Moves a command's runs behind the relay if they cannot be recorded otherwise. Runs without a delay move with them,
/// because a baseline must have the same overhead.
pub(super) fn fit_runs(specs: &mut [&mut RunSpec]) -> Result<()> {
    let has_network_fault = specs.iter().flat_map(|spec| spec.faults()).any(|fault| fault.effect.is_on_packets());
    let moves_all = has_network_fault && !machine::supports_packets()?;
    for spec in specs.iter_mut().filter(|spec| need_for_packets(&spec.cluster, spec.faults()).is_none()) {
        if moves_all || spec.cluster.loopback == Some(Loopback::Relay) || needs_loopback(&spec.cluster)? {
            spec.cluster.loopback.get_or_insert(Loopback::Relay);
            spec.cluster.congestion_control = Some(CongestionControl::Host);
            for fault in spec.fault.iter_mut().chain(&mut spec.also).filter(|fault| fault.effect.is_on_packets()) {
                fault.mechanism = Some(Mechanism::Relay);
            }
        }
    }
    Ok(())
}

/// Moves a cluster that will get no faults to loopback ports if it cannot start otherwise.
pub(crate) fn fit_without_faults(cluster: &mut ClusterSpec) -> Result<()> {
    if need_for_packets(cluster, []).is_none() && needs_loopback(cluster)? {
        cluster.loopback = Some(if has_round_trip(cluster) { Loopback::Relay } else { Loopback::Direct });
        cluster.congestion_control = Some(CongestionControl::Host);
    }
    Ok(())
}

fn needs_loopback(cluster: &ClusterSpec) -> Result<bool> {
    Ok(!machine::has_namespaces()? || (has_round_trip(cluster) && !machine::supports(Mechanism::Queue)?))
}

fn has_round_trip(cluster: &ClusterSpec) -> bool {
    cluster.conditions.round_trips.iter().any(|round_trip| round_trip.time_us > 0)
}

/// Returns a setting that acts on real packets, and so cannot work on loopback ports.
fn need_for_packets<'a>(cluster: &ClusterSpec, faults: impl IntoIterator<Item = &'a FaultSpec>) -> Option<String> {
    for fault in faults.into_iter().filter(|fault| fault.effect.is_on_packets()) {
        if !kinds::mechanisms(fault.effect).contains(&Mechanism::Relay) {
            return Some(format!("a {} fault", fault.effect.kind()));
        }
        if let Some(mechanism) = fault.mechanism.filter(|mechanism| PACKET_MECHANISMS.contains(mechanism)) {
            return Some(format!("--mechanism {}", mechanism.as_str()));
        }
    }
    Some(format!("--congestion-control {}", cluster.congestion_control?.algorithm()?))
}

/// A reason why a run cannot be recorded in a sandbox on this machine.
#[derive(Debug)]
pub(crate) struct Problem {
    /// The short form.
    pub shortage: Shortage,
    /// The chain of causes.
    pub error: Error,
}

impl Problem {
    fn new(missing: Requirement, error: Error) -> Self {
        Self { shortage: missing.shortage(), error }
    }
}

/// Returns everything that the network and the faults of a fitted run lack on this machine.
pub(crate) fn problems(cluster: &ClusterSpec, faults: &[&FaultSpec]) -> Result<Vec<Problem>> {
    let mut problems = Vec::new();
    if let Some(need) = need_for_packets(cluster, faults.iter().copied()) {
        for requirement in NAMESPACE_REQUIREMENTS {
            if let Some(error) = requirement.problem()? {
                let error = error.map_message(|cause| format!("{need} needs the full sandbox, but {cause}"));
                problems.push(Problem::new(requirement, error));
            }
        }
        if cluster.loopback.is_some() {
            let error = Error::environment(format!("{need} needs real packets, which the relay does not see"))
                .hint("remove --mechanism relay, or start a new sweep if this one began with the relay");
            let shortage = Shortage { missing: "a network without the relay", remedy: "start a new sweep" };
            problems.push(Problem { shortage, error });
        }
    }
    if cluster.loopback.is_none() && has_round_trip(cluster) {
        let queue = Requirement::Mechanism(Mechanism::Queue);
        problems.extend(queue.problem()?.map(|error| Problem::new(queue, error.context("--rtt"))));
    }
    if !cluster.conditions.disk_latencies.is_empty() {
        let seccomp = Requirement::Mechanism(Mechanism::Seccomp);
        problems.extend(seccomp.problem()?.map(|error| Problem::new(seccomp, error)));
    }
    for fault in faults {
        problems.extend(mechanism_problem(fault)?);
    }
    Ok(problems)
}

/// Returns why none of the mechanisms that a fault may use works. The last one needs the least, so it gives the remedy.
fn mechanism_problem(fault: &FaultSpec) -> Result<Option<Problem>> {
    let mechanisms = match fault.mechanism {
        Some(chosen) => vec![chosen],
        None => kinds::automatic_mechanisms(fault.effect).collect(),
    };
    let mut errors = Vec::new();
    for &mechanism in &mechanisms {
        let Some(error) = Requirement::Mechanism(mechanism).problem()? else { return Ok(None) };
        errors.push(error);
    }
    Ok(mechanisms.last().map(|&last| Problem::new(Requirement::Mechanism(last), Error::join(errors))))
}

/// Says once for each command that the members run on loopback ports, unless the machine lacks nothing.
pub(crate) fn announce(cluster: &ClusterSpec) -> Result<()> {
    static ONCE: Once = Once::new();
    if cluster.loopback.is_none() {
        return Ok(());
    }
    let mut causes = machine::namespace_problems()?;
    if causes.is_empty() {
        causes.extend(Requirement::Mechanism(Mechanism::Queue).problem()?);
    }
    if !causes.is_empty() {
        ONCE.call_once(|| reporter::note("the sandbox runs on loopback ports; `recorder doctor` says why"));
    }
    Ok(())
}
