//! Records one run: starts the cluster, runs the workload concurrently with faults and observers, and stops the cluster.

mod app;
mod manifest;
mod observers;
mod output;
mod planned;
mod room;
mod scenario;
pub mod source;
pub mod start;
pub mod timeline;

use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::etcd::quota::Quota;
use recorder_system::clock::RunClock;
use recorder_system::error::Result;
use recorder_system::stall_detector::StallDetector;
use run_folder::manifest::Space;
use run_folder::{Manifest, RunFolder};
use tracing::debug;

pub use self::observers::{FaultPhase, LiveRun};
pub use self::planned::PlannedRun;
use self::scenario::Scenario;
pub use self::start::Setting;
use self::timeline::Ready;
use crate::app::App;

/// Records a planned run on the kept cluster or on a new one, and writes its folder. Must be called inside the sandbox.
///
/// The future is boxed because an `async fn` is compiled in the crate that awaits it, and the caller is not optimised.
pub fn run<'a>(
    planned: &'a PlannedRun,
    setting: &'a Setting<'_>,
    kept: &'a mut Option<Cluster>,
) -> LocalBoxFuture<'a, Result<RunFolder>> {
    Box::pin(record(planned, setting, kept))
}

async fn record(planned: &PlannedRun, setting: &Setting<'_>, kept: &mut Option<Cluster>) -> Result<RunFolder> {
    // The run's observers watch only its workload, but a stall can also make the cluster's start time out.
    let stall_detector = StallDetector::start(RunClock::starting_in(Duration::ZERO))?;
    let (folder, recording, mut manifest) = output::create(planned)?;
    debug!(folder = %folder.dir().display(), seed = planned.spec.seed, "starting a run");
    let (mut cluster, faults) = match start::start(planned, setting, kept.take(), &folder).await {
        Ok(started) => started,
        Err(error) => {
            manifest.was_stalled = stall_detector.has_found_stall();
            return Err(output::abandon(planned, &folder, recording, manifest, error));
        }
    };
    manifest::cluster(&mut manifest, &cluster);
    manifest::congestion_control(&mut manifest, &cluster).await;

    let scenario = Scenario {
        spec: &planned.spec,
        cluster: &cluster,
        folder: &folder,
        recording: &recording,
        setting,
        keep_raw: planned.keep_raw,
        has_independent_faults: planned.has_independent_faults,
        is_benchmark: planned.is_benchmark,
    };
    let before_bytes = watched_db_bytes(planned, &cluster).await;
    let result = execute(planned, &scenario, faults, &mut manifest).await;
    let result = room::conclude(planned, &cluster, result).await;
    if let (Some(before_bytes), Ok(())) = (before_bytes, &result) {
        let allowed_bytes = cluster.quota.allowed_bytes();
        manifest.space =
            cluster.largest_db_bytes().await.map(|after_bytes| Space { before_bytes, after_bytes, allowed_bytes });
    }
    manifest.was_stalled |= result.is_err() && stall_detector.has_found_stall();
    let sink = recording.sink().clone();
    let tables = recording.finish();
    // A lease that expires later writes too.
    cluster.may_have_pending_writes |= sink.live().counts().has_unacknowledged
        || manifest.more_writes().is_some()
        || planned.spec.workload.leases.is_some();
    output::record_final_state(&planned.spec, &cluster, &folder, &mut manifest, setting.signals.clone()).await;
    manifest::cluster_at_end(&mut manifest, &cluster).await;

    // A cluster is not reused after a failed run, because it may be the cause.
    if setting.keeps_cluster && result.is_ok() {
        *kept = Some(cluster);
    } else {
        manifest.warnings.extend(start::end_cluster(cluster).await);
    }
    output::close(planned, &folder, manifest, tables, result)?;
    Ok(folder)
}

/// Returns the size of the database if further runs of a series may fill it.
async fn watched_db_bytes(planned: &PlannedRun, cluster: &Cluster) -> Option<u64> {
    let is_watched = planned.sweep.is_some() && cluster.adopted;
    if is_watched && cluster.quota != Quota::Disabled { cluster.largest_db_bytes().await } else { None }
}

/// Runs the scenario, between the start and the end of its application.
async fn execute(
    planned: &PlannedRun,
    scenario: &Scenario<'_>,
    faults: Option<Ready>,
    manifest: &mut Manifest,
) -> Result<()> {
    manifest.warnings.extend(scenario.wait_for_backlog().await?);
    let Some(app) = scenario.prepare_app(planned).await? else {
        return measure(scenario, None, faults, manifest).await;
    };
    let result = match scenario.start_app(planned, &app).await {
        Ok(()) => measure(scenario, Some(&app), faults, manifest).await,
        Err(error) => Err(error),
    };
    scenario.stop_app(app, manifest).await;
    result
}

/// Runs everything from the first operation to the last one.
async fn measure(
    scenario: &Scenario<'_>,
    app: Option<&App>,
    faults: Option<Ready>,
    manifest: &mut Manifest,
) -> Result<()> {
    let leader = scenario.find_leader().await?;
    let clients = scenario.prepare_clients(leader, manifest).await?;
    let clock = scenario.start_clock(leader, manifest)?;
    let observers = scenario.start_observers(leader, clock)?;
    let outcome = scenario.run(clients, app, faults.as_ref(), &observers, clock).await;
    scenario.finish(outcome, faults, observers, clock, manifest).await
}
