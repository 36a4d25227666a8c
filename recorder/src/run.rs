//! Makes one run: starts the cluster, warms up, runs the workload beside faults and samplers, and stops the cluster.

pub mod cluster_choice;
pub mod external;
mod host_guard;
pub mod invocation;
mod manifest;
pub mod progress;
mod report;
pub mod requirements;
mod start;
pub mod timeline;

use std::sync::Arc;
use std::time::Duration;

use run_folder::manifest::{Manifest, Status, Store};
use run_folder::spec::{Attachment, FaultSpec, RunSpec, Scope};
use run_folder::{RunFolder, older_files};
use tokio::sync::watch;

use self::manifest::Usage;
use self::progress::{Progress, SweepProgress};
use self::requirements::ClusterSource;
use self::timeline::probe::Probes;
use self::timeline::{EndSignals, PREPARE_AHEAD_NS, Ready};
use crate::cluster::Cluster;
use crate::cluster::containers;
use crate::cluster::quota::QuotaWatch;
use crate::faults::placement;
use crate::plan::{self, PlannedRun};
use crate::recording::samplers::Samplers;
use crate::recording::{Finished, Recording};
use crate::system::clock::{self, RunClock, ms_to_ns};
use crate::system::error::{Error, Result};
use crate::system::signals::{Signals, first_signal, unless_interrupted};
use crate::system::stall_detector::StallDetector;
use crate::system::terminal;
use crate::workload::{Workloads, final_state};

/// Time to set everything up between the start of the clock and the first operation.
const SETUP_TIME: Duration = Duration::from_millis(100);
/// Interval between checks of the members' processes.
const PROCESS_POLL: Duration = Duration::from_millis(100);

/// What a run needs besides its plan.
#[derive(Debug)]
pub struct Setting<'a> {
    /// Where members come from.
    pub members: &'a ClusterSource,
    /// Changes when the run is to end early.
    pub signals: Signals,
    /// Position of the run in its sweep.
    pub sweep_progress: Option<SweepProgress>,
    /// Whether the cluster stays up for another run.
    pub keeps_cluster: bool,
}

/// Makes a planned run on the kept cluster or on a new one, and writes its folder. Must be called inside the sandbox.
/// If nothing was recorded the folder is removed, unless the run belongs to a sweep, which reads the run's result from
/// it.
pub async fn run(planned: &PlannedRun, setting: &Setting<'_>, kept: &mut Option<Cluster>) -> Result<RunFolder> {
    let (place, now) = (&planned.places.dir, chrono::Utc::now());
    let folder = match planned.sweep.as_ref().and_then(|sweep| sweep.part) {
        Some(part) => RunFolder::create_in_part(place, &planned.spec.label, now, part)?,
        None => RunFolder::create(place, &planned.spec.label, now)?,
    };
    let (recording, mut manifest) = match begin(planned, &folder) {
        Ok(begun) => begun,
        Err(error) => return leave_nothing(&folder, error),
    };
    let starting = start::start(planned, setting.members, kept.take(), &folder);
    let started = unless_interrupted(&setting.signals, starting).await;
    if let (Err(_), ClusterSource::Containers) = (&started, setting.members) {
        // Removes the containers created so far. If the engine has gone away, the next recorder removes them.
        containers::abandon().await.unwrap_or_else(|error| terminal::line(format_args!("warning: {error}")));
    }
    // In a sweep, a host that is not reached now may be reached later.
    let is_later = planned.sweep.as_ref().is_some_and(|sweep| sweep.number > 1);
    let started = started.map_err(|error| match (error, setting.members) {
        (Error::Environment(problem), ClusterSource::Hosts(..)) if is_later => Error::Run(problem),
        (error, _) => error,
    });
    let (cluster, ready) = match started {
        Ok(started) => started,
        Err(error @ Error::Run(_)) if planned.sweep.is_some() => {
            return close(planned, &folder, manifest, recording.finish(), Err(error)).map(|()| folder);
        }
        Err(error) => {
            drop(recording);
            return leave_nothing(&folder, error);
        }
    };
    manifest::cluster(&mut manifest, &cluster);
    let ended = execute(&planned.spec, &cluster, ready, &folder, &recording, &mut manifest, setting).await;
    let finished = recording.finish();
    record_final_state(&planned.spec, &cluster, &folder, &mut manifest, setting.signals.clone()).await;
    manifest.cluster.hosts = cluster.member_hosts();
    manifest.leaders.end = cluster.leader().await.ok().flatten();
    manifest::member_ids(&mut manifest, &cluster);
    // A cluster is not reused after a failed run, because it may be the cause.
    if setting.keeps_cluster && ended.is_ok() {
        *kept = Some(cluster);
    } else {
        manifest.warnings.extend(start::end_cluster(cluster).await);
    }
    close(planned, &folder, manifest, finished, ended)?;
    Ok(folder)
}

/// Reads what the workload left in the store, if it had begun; skipped for interrupted runs.
async fn record_final_state(
    spec: &RunSpec,
    cluster: &Cluster,
    folder: &RunFolder,
    manifest: &mut Manifest,
    signals: Signals,
) {
    let Some(store) = &mut manifest.store else { return };
    let interrupted = tokio::select! {
        biased;
        signal = first_signal(signals) => Some(signal),
        () = final_state::record(spec, cluster, folder, store) => None,
    };
    if let Some(signal) = interrupted {
        store.problem = Some(format!("interrupted by {signal}"));
    }
}

/// Opens the folder's tables and its manifest.
fn begin(planned: &PlannedRun, folder: &RunFolder) -> Result<(Recording, Manifest)> {
    // First, because its lock shows `recorder recover` that this run is alive.
    let recording = Recording::start(folder)?;
    let manifest = manifest::manifest(planned);
    manifest.write(&folder.manifest_json())?;
    folder.reserve_space()?;
    Ok((recording, manifest))
}

/// Removes the folder of a run in which nothing was recorded, and fails with `error`.
fn leave_nothing<T>(folder: &RunFolder, error: Error) -> Result<T> {
    std::fs::remove_dir_all(folder.dir()).map_err(run_folder::Error::io(folder.dir(), "cannot remove"))?;
    Err(error)
}

/// Runs everything from the first operation to the last one.
async fn execute(
    spec: &RunSpec,
    cluster: &Cluster,
    ready: Option<Ready>,
    folder: &RunFolder,
    recording: &Recording,
    manifest: &mut Manifest,
    setting: &Setting<'_>,
) -> Result<()> {
    let leader = leader_at_start(cluster).await?;
    let reachable_leader = leader.filter(|leader| *leader < cluster.members.len());
    let is_by_role = !matches!(spec.workload.attachment, Attachment::RoundRobin | Attachment::Member(_));
    let first = manifest.member_name(0).to_owned();
    if leader.is_none() && is_by_role {
        manifest.warnings.push(format!("--attach: no leader was known at the start, so {first} was taken for it"));
    } else if reachable_leader != leader && spec.workload.attachment == Attachment::Leader {
        manifest
            .warnings
            .push(format!("--attach leader: the leader is not among the endpoints, so the clients use {first}"));
    }
    let route = Arc::new(start::route(spec, cluster, reachable_leader.unwrap_or(0)));
    let sink = recording.sink();
    // If a signal interrupts these, dropping the cluster's clients ends their requests.
    let preparing = Workloads::prepare(spec, cluster, route.clone(), sink.clone());
    let workload = unless_interrupted(&setting.signals, preparing).await?;
    manifest.warnings.extend_from_slice(workload.notes());
    let revision_before = unless_interrupted(&setting.signals, final_state::revision(spec, cluster)).await?;
    manifest.store = Some(Store { revision_before, ..Store::default() });
    let clock = RunClock::starting_in(time_until_start(spec));
    manifest.leaders.start = leader;
    manifest.clock.origin_unix_ns = clock.origin_unix_ns();
    manifest.write(&folder.manifest_json())?;

    let (stop, stopped) = watch::channel(false);
    let (end_workload, workload_ended) = watch::channel(false);
    let usage_at_start = Usage::now();
    let single = single_links(spec, cluster, leader);
    let probes = Probes::start(cluster, &probed_scopes(spec), &single, clock, sink);
    let samplers = Samplers::start(cluster, clock, sink);
    let stall_detector = StallDetector::start(clock)?;
    let phase = watch::Sender::default();
    let progress = Progress::start(spec, clock, sink, phase.subscribe(), setting.sweep_progress);

    let load = async {
        let end_ns = workload.execute(cluster, clock, stopped.clone()).await;
        end_workload.send_replace(true);
        end_ns
    };
    let faults = async {
        let Some(ready) = &ready else { return (Vec::new(), Ok(())) };
        let context = timeline::Context { spec, cluster, clock, sink, route: &route, probes: &probes, phase: &phase };
        let over = EndSignals { workload_ended: workload_ended.clone(), stopped: stopped.clone() };
        timeline::execute(ready, &context, &over, &stop).await
    };
    let watches_quota = start::is_quota_watched(spec, cluster);
    let (trouble, (end_ns, (mut injected, healed))) = {
        let mut running = std::pin::pin!(async { tokio::join!(load, faults) });
        tokio::select! {
            ended = &mut running => (None, ended),
            trouble = first_trouble(cluster, watches_quota, recording.failure(), stall_detector.trouble(), setting.signals.clone()) => {
                stop.send_replace(true);
                (Some(trouble), running.await)
            }
        }
    };

    drop((progress, probes, ready));
    cluster.wait_for_logs().await;
    manifest.warnings.extend(samplers.finish(&cluster.names()).await);
    manifest.clock.workload_end_ns = *end_ns.as_ref().unwrap_or(&clock.now_ns());
    manifest.clock.ended_unix_ns = clock::unix_ns();
    let unconfirmed = injected.iter_mut().find_map(|injected| injected.unconfirmed.take());
    manifest::faults(manifest, injected);
    manifest::generator(manifest, &usage_at_start, recording);
    let (stall, wall_clock_set) = stall_detector.finish();
    manifest.warnings.extend(wall_clock_set);
    // What ended the run comes first, because the other errors follow from it.
    trouble.or(stall).map_or(Ok(()), Err)?;
    healed?;
    end_ns?;
    let fault_at_ns = spec.faults().map(|fault| ms_to_ns(fault.at_ms)).min();
    // A benchmark reports unacknowledged operations itself.
    let is_benchmark = spec.workload.key_prefix == plan::bench::KEY_PREFIX;
    if !is_benchmark && sink.live().is_silent_until(fault_at_ns.unwrap_or(i64::MAX)) {
        let before = if fault_at_ns.is_some() { " before the fault" } else { "" };
        let why = recording.error_examples().into_iter().next().map(|example| format!(": {example}"));
        return Err(Error::run(format!("no operation was acknowledged{before}{}", why.unwrap_or_default())));
    }
    unconfirmed.map_or(Ok(()), |problem| Err(Error::Run(problem)))
}

/// Returns the leader, which may be unknown in an external cluster.
async fn leader_at_start(cluster: &Cluster) -> Result<Option<usize>> {
    if cluster.is_endpoints() {
        return Ok(cluster.leader().await.ok().flatten());
    }
    let leader = cluster.leader().await?;
    leader.map(Some).ok_or_else(|| Error::run("the cluster lost its leader before the start"))
}

/// Returns which connections the probes cross: those with clients if a fault hits only those, and those between members
/// unless all faults on packets hit only those with clients.
fn probed_scopes(spec: &RunSpec) -> Vec<Scope> {
    let on_packets = || spec.faults().filter(|fault| fault.effect.is_on_packets());
    let is_clients = on_packets().any(|fault| fault.scope == Scope::Clients);
    let is_peers = !is_clients || on_packets().any(|fault| fault.scope != Scope::Clients);
    [(Scope::Clients, is_clients), (Scope::Peers, is_peers)].into_iter().filter(|it| it.1).map(|it| it.0).collect()
}

/// Returns the links between two members that a fault is to hit alone, while `leader` leads.
fn single_links(spec: &RunSpec, cluster: &Cluster, leader: Option<usize>) -> Vec<(usize, usize)> {
    let names = cluster.names();
    let link = |fault: &FaultSpec| {
        // A link between a member and itself is refused at the injection.
        let (targets, peer) = placement::resolve(fault, &names, leader).ok().flatten()?;
        targets.first().copied().zip(peer)
    };
    spec.faults().filter_map(link).collect()
}

/// Returns the time from now to the run's time 0, for the warm-up and for preparing a fault that begins soon.
fn time_until_start(spec: &RunSpec) -> Duration {
    let warm_up = Duration::from_millis(spec.workload.warm_up_ms);
    let until_fault =
        spec.faults().map(|fault| fault.at_ms.saturating_add(spec.workload.warm_up_ms)).min().unwrap_or(u64::MAX);
    let for_fault =
        Duration::from_nanos(PREPARE_AHEAD_NS.unsigned_abs()).saturating_sub(Duration::from_millis(until_fault));
    SETUP_TIME + warm_up + for_fault
}

/// Waits for the first event that ends the run early.
async fn first_trouble(
    cluster: &Cluster,
    watches_quota: bool,
    recording_failure: watch::Receiver<Option<String>>,
    stall: watch::Receiver<Option<String>>,
    signals: Signals,
) -> Error {
    let processes = async {
        loop {
            tokio::time::sleep(PROCESS_POLL).await;
            if let Err(error) = cluster.check().await {
                return error;
            }
        }
    };
    let room = async {
        if !watches_quota {
            return std::future::pending().await;
        }
        match QuotaWatch::new(cluster).await {
            Ok(room) => room.run_out().await,
            Err(error) => error,
        }
    };
    tokio::select! {
        error = processes => error,
        error = room => error,
        error = reported(recording_failure) => error,
        error = reported(stall) => error,
        signal = first_signal(signals) => Error::Interrupted(format!("interrupted by {signal}")),
    }
}

/// Waits for a failure that another task reports.
async fn reported(mut failure: watch::Receiver<Option<String>>) -> Error {
    match failure.wait_for(Option::is_some).await {
        Ok(failure) => Error::run(failure.clone().unwrap_or_default()),
        // That task has ended without a failure.
        Err(_) => std::future::pending().await,
    }
}

/// Completes the folder after its tables were closed: writes the older file formats and the manifest, or leaves the
/// journals to recover from.
fn close(
    planned: &PlannedRun,
    folder: &RunFolder,
    mut manifest: Manifest,
    finished: Finished,
    ended: Result<()>,
) -> Result<()> {
    // Holds the lock until the manifest has the run's result.
    let Finished { rows, lost, lock: _lock } = finished;
    manifest.rows = rows.as_ref().copied().unwrap_or_default();
    let recorded = rows.and_then(|_| match lost {
        0 => Ok(()),
        lost => Err(Error::run(format!("{lost} rows were lost because the disk could not keep up"))),
    });
    let tables_whole = recorded.is_ok();
    // What ended the run comes first, because incomplete tables may follow from it.
    let mut result = ended.and(recorded);
    manifest.status = status_of(&result);
    if tables_whole && let Err(error) = older_files::write(folder, &manifest) {
        result = result.and(Err(error.into()));
        manifest.status = status_of(&result);
    }
    // On a full disk the manifest needs the reserved space.
    folder.release_reserve()?;
    manifest.write(&folder.manifest_json())?;
    if tables_whole {
        folder.remove_journals()?;
    }
    if result.is_err() && !planned.is_temporary {
        let dir = folder.dir().display();
        terminal::line(format_args!("what was recorded is in {dir}"));
        if !tables_whole {
            terminal::line(format_args!("its tables are not whole; `recorder recover {dir}` rebuilds them"));
        }
    }
    result
}

fn status_of(result: &Result<()>) -> Status {
    match result {
        Ok(()) => Status::Finished,
        Err(error) => Status::Failed { reason: error.to_string(), recovered: false },
    }
}
