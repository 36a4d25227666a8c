//! Decides from its spec whether a run needs so little of the machine that other jobs cannot change its result.

use itertools::Itertools;
use recorder_cluster::etcd::member_name;
use run_folder::RunSpec;
use run_folder::spec::Pacing;

/// The requests a second that three members and their clients may get for each CPU.
const REQUESTS_PER_CPU_MAX: f64 = 600.0;
/// What all members together may be sent to write in a second.
const WRITTEN_BYTES_MAX: f64 = 2e6;

/// Returns why a run could saturate so many CPUs, or the disk. The text follows the run's label.
pub(super) fn find_obstacle(spec: &RunSpec, cpus: usize) -> Option<String> {
    let workload = &spec.workload;
    let unbounded = [
        (spec.cluster.database.is_some(), "fills a database"),
        (spec.faults().any(|fault| fault.effect.is_maintenance()), "has a maintenance task or a burst"),
        (workload.app.is_some(), "has an application, whose load is unknown"),
        (workload.load.is_some(), "has a load that depends on the capacity of its CPUs"),
        (workload.mix.list > 0, "lists keys"),
    ];
    if let Some((_, reason)) = unbounded.iter().find(|(applies, _)| *applies) {
        return Some((*reason).to_owned());
    }
    let Some(rate) = highest_rate(spec) else {
        return Some("has a closed loop that only its CPUs limit".to_owned());
    };
    let members = f64::from(spec.cluster.nodes);
    let renewals =
        workload.leases.as_ref().map_or(0.0, |leases| f64::from(leases.count) * 1e3 / leases.renew_ms as f64);
    let requests = rate * f64::from(1 + workload.watchers) + renewals;
    let requests_max = REQUESTS_PER_CPU_MAX * cpus as f64 * 3.0 / members.max(3.0);
    let written_bytes = rate * members * (f64::from(workload.key_bytes) + f64::from(workload.value_bytes));
    if requests > requests_max {
        Some(format!("has up to {requests:.0} requests and watch events a second, but the limit is {requests_max:.0}"))
    } else if written_bytes > WRITTEN_BYTES_MAX {
        let [written_mb, max_mb] = [written_bytes, WRITTEN_BYTES_MAX].map(|bytes| bytes / 1e6);
        Some(format!("writes up to {written_mb:.1} MB a second, but the limit is {max_mb:.0} MB"))
    } else {
        None
    }
}

/// Returns the most requests a second, if anything but the machine limits them.
fn highest_rate(spec: &RunSpec) -> Option<f64> {
    let workload = &spec.workload;
    match workload.pacing {
        Pacing::Constant | Pacing::Poisson => workload.rate_per_s,
        Pacing::Even => Some(workload.operations? as f64 * 1e3 / workload.duration_ms? as f64),
        // These reads need no other member.
        Pacing::Closed if workload.mix.get_serializable > 0 => None,
        Pacing::Closed => {
            let links = (0..spec.cluster.nodes).map(member_name).array_combinations();
            let shortest_us = links.map(|[one, other]| spec.cluster.conditions.round_trip_us(&one, &other)).min()?;
            (shortest_us > 0).then(|| f64::from(workload.concurrency) * 1e6 / shortest_us as f64)
        }
    }
}
