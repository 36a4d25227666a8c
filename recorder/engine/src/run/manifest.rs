//! Fills in the manifest of a run: cluster, faults, machine, and how well the recorder itself kept up.

use itertools::Itertools;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::discovery::member_status::hexadecimal;
use recorder_system::etcd_flags::{PEER_TLS, scheme};
use recorder_system::file_system;
use recorder_system::host_info;
use run_folder::known_faults;
use run_folder::manifest::{self, Generator, Manifest, Member};
use run_folder::spec::{Attachment, CongestionControl};

use crate::app::secrets;
use crate::recording::Recording;
use crate::run::PlannedRun;
use crate::run::timeline::Injected;
use crate::workload::saturation;

/// A workload that ended this long before its fault was healed leaves part of the window without load.
const IDLE_WINDOW_NS: i64 = 500_000_000;

pub(super) fn manifest(planned: &PlannedRun) -> Manifest {
    Manifest {
        sweep: planned.sweep.clone(),
        reproduces: planned.reproduces.clone(),
        app_file: planned.spec.workload.app.as_deref().and_then(secrets::file_with_values),
        host: host_info::facts(),
        ..Manifest::new(planned.command.clone(), planned.spec.clone())
    }
}

pub(super) fn cluster(manifest: &mut Manifest, cluster: &Cluster) {
    let scheme = scheme(&cluster.flags, PEER_TLS);
    let member = |member: &recorder_cluster::cluster::Member| Member {
        name: member.name.clone(),
        id: format!("{:x}", member.id.get()),
        client_url: member.client_url(),
        peer_url: if cluster.platform.knows_peer_addresses() {
            format!("{scheme}://{}", member.peer_address)
        } else {
            String::new()
        },
    };
    manifest.cluster = manifest::Cluster {
        backend: manifest.spec.cluster.backend.as_str().into(),
        etcd_version: cluster.version.clone(),
        members: cluster.members.iter().map(member).collect(),
        flags: cluster.flags.clone(),
        data_file_system: cluster.data_file_system.clone(),
        earlier_runs: cluster.served_runs,
        earlier_writes_settled: cluster.served_runs > 0 && !cluster.may_have_pending_writes,
        adopted: cluster.adopted,
        image: cluster.image.clone(),
        engine: cluster.engine.clone(),
        hosts: Vec::new(),
        voters: cluster.voters,
        outside_leaders: Vec::new(),
        conditions: cluster.measured_conditions.clone(),
        congestion_control: None,
        container_settings: cluster.container_settings.clone(),
        shared_endpoints: (0..cluster.members.len()).filter(|index| cluster.member_index.is_shared(*index)).collect(),
    };
    member_ids(manifest, cluster);
    manifest.warnings.extend(cluster.setup_notes.iter().chain(&cluster.notes).cloned());
    manifest.warnings.extend(known_faults::describe_for_run(&cluster.version, &manifest.spec));
    manifest.warnings.extend(file_system::warning(&cluster.data_file_system));
}

/// Adds the congestion control that the connections use, and a warning unless it is the requested one.
pub(super) async fn congestion_control(manifest: &mut Manifest, cluster: &Cluster) {
    manifest.cluster.congestion_control = cluster.measure_congestion_control().await;
    let Some(requested) = manifest.spec.cluster.congestion_control.and_then(CongestionControl::algorithm) else {
        return;
    };
    let problem = match manifest.congestion_control() {
        Some(used) if used == requested => return,
        Some(used) => format!("TCP's congestion control is {used} instead of {requested}"),
        None => format!("TCP's congestion control is unknown, and may not be {requested}"),
    };
    let cause = cluster.congestion_control_problem.as_ref().map_or(String::new(), |cause| format!(" ({cause})"));
    manifest.warnings.push(format!("{problem}, which changes the effect of heavy packet loss{cause}"));
}

/// Adds what is known of the cluster after the workload.
pub(super) async fn cluster_at_end(manifest: &mut Manifest, cluster: &Cluster) {
    manifest.cluster.hosts = cluster.platform.member_hosts();
    manifest.leaders.end = cluster.leader().await.ok().flatten();
    member_ids(manifest, cluster);
}

/// Adds the ids of members that were unknown so far. A member that was replaced keeps the id that it had at the start.
fn member_ids(manifest: &mut Manifest, cluster: &Cluster) {
    manifest.cluster.outside_leaders = cluster.member_index.outside_ids().into_iter().map(hexadecimal).collect();
    for (recorded, member) in manifest.cluster.members.iter_mut().zip(&cluster.members) {
        if recorded.id == hexadecimal(0) {
            recorded.id = hexadecimal(member.id.get());
        }
    }
}

/// Adds what became of the faults, whether they succeeded or not.
pub(super) fn faults(manifest: &mut Manifest, injected: Vec<Injected>) {
    // The leader at the injection comes from the earliest injected fault, which need not be fault 0.
    let earliest = manifest.spec.faults().zip(&injected).filter(|(_, injected)| injected.leader.is_some());
    manifest.leaders.injection =
        earliest.min_by_key(|(fault, _)| fault.at_ms).and_then(|(_, injected)| injected.leader);
    for (number, injected) in injected.into_iter().enumerate() {
        fault(manifest, number, injected);
    }
    // Several faults, or several links of one fault, can have the same warning.
    manifest.warnings = manifest.warnings.drain(..).unique().collect();
}

fn fault(manifest: &mut Manifest, number: usize, injected: Injected) {
    let end_ns = manifest.clock.workload_end_ns;
    // A fault without an end is meant to stay for the requests in flight.
    let has_end =
        manifest.spec.faults().nth(number).is_some_and(|fault| fault.for_ms.is_some() || fault.effect.is_maintenance());
    if has_end && injected.cleared_ns.is_some_and(|cleared_ns| cleared_ns - end_ns > IDLE_WINDOW_NS) {
        let end_s = end_ns as f64 / 1e9;
        manifest.warnings.push(format!("the workload finished at {end_s:.1} s, before the fault was removed"));
    }
    if number == 0
        && let (Attachment::Leader, Some(leader)) = (&manifest.spec.workload.attachment, injected.leader)
        && manifest.leaders.start != Some(leader)
    {
        let now = manifest.leader_name(leader);
        manifest.warnings.push(format!(
            "{now} was the leader when the fault was injected, but the clients stayed connected to the initial leader"
        ));
    }
    for target in injected.targets {
        if !manifest.fault_targets.contains(&target) {
            manifest.fault_targets.push(target);
        }
    }
    manifest.warnings.extend(injected.warnings);
}

/// Adds how well the recorder kept up, and the machine's load meanwhile.
pub(super) fn generator(manifest: &mut Manifest, start: &Usage, recording: &Recording) {
    let now = Usage::now();
    match start.ticks.zip(now.ticks) {
        Some(((steal_before, total_before), (steal, total))) => {
            let total_ticks = total.saturating_sub(total_before).max(1);
            manifest.host.steal_percent = steal.saturating_sub(steal_before) as f64 * 100.0 / total_ticks as f64;
        }
        None => manifest.warnings.push("cannot read /proc/stat, so this host's CPU steal time is unknown".into()),
    }
    manifest.host.load_average[1] = host_info::load_average();
    let live = recording.sink().live();
    let (generator, counts) = (live.generator(), live.counts());
    let client_saturated = saturation::reason(generator.busy_percent, generator.own_lag_p99_us);
    manifest
        .warnings
        .extend(client_saturated.iter().map(|reason| format!("client saturated (results may be distorted): {reason}")));
    let workload_s = manifest.clock.workload_end_ns.max(1) as f64 / 1e9;
    manifest.generator = Some(Generator {
        cpu_us_per_operation: (now.cpu_ns - start.cpu_ns) as f64 / 1000.0 / counts.all.max(1) as f64,
        achieved_rate_per_s: counts.responses as f64 / workload_s,
        client_saturated,
        ..generator
    });
    manifest.warnings.extend(recording.error_examples());
}

/// Resource use of the recorder and the host at one time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    cpu_ns: u64,
    ticks: Option<(u64, u64)>,
}

impl Usage {
    pub(super) fn now() -> Self {
        Self { cpu_ns: host_info::own_usage().0, ticks: host_info::cpu_ticks() }
    }
}
