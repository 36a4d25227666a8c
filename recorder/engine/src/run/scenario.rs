//! The steps of a run on a cluster that is ready.

use std::sync::Arc;
use std::time::Duration;

use recorder_cluster::cluster::Cluster;
use recorder_system::clock::{self, RunClock, ms_to_ns};
use recorder_system::error::{Error, Result};
use recorder_system::signals::unless_interrupted;
use run_folder::RunFolder;
use run_folder::manifest::{Manifest, Store};
use run_folder::spec::{Attachment, Effect, RunSpec};
use tokio::sync::watch;
use tracing::debug;

use super::manifest;
use super::observers::{Observers, member_failure};
use super::start::{self, Setting};
use super::timeline::{self, EndSignals, Injected, PREPARE_AHEAD_NS, Ready};
use crate::app::App;
use crate::recording::Recording;
use crate::recording::samplers::raw::MemberFiles;
use crate::workload::operation_generator::OperationGenerator;
use crate::workload::route::Route;
use crate::workload::{Workloads, final_state};

/// Time to set everything up between the start of the clock and the first operation.
const SETUP_TIME: Duration = Duration::from_millis(100);

/// What the steps of a run share.
pub(super) struct Scenario<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) cluster: &'a Cluster,
    pub(super) folder: &'a RunFolder,
    pub(super) recording: &'a Recording,
    pub(super) setting: &'a Setting<'a>,
    pub(super) keep_raw: bool,
    pub(super) has_independent_faults: bool,
    pub(super) is_benchmark: bool,
}

/// The prepared workload, and the members that it uses.
pub(super) struct Clients {
    workload: Workloads,
    route: Arc<Route>,
}

/// How the workload and the faults ended.
pub(super) struct Outcome {
    /// What ended the run early, if anything.
    trouble: Option<Error>,
    workload_end_ns: Result<i64>,
    injected: Vec<Injected>,
    healed: Result<()>,
}

impl Scenario<'_> {
    /// Waits until a cluster that was used before has applied all earlier writes. Returns a warning if it has not.
    pub(super) async fn wait_for_backlog(&self) -> Result<Option<String>> {
        let Self { spec, cluster, setting, .. } = *self;
        let is_new = !cluster.adopted && cluster.served_runs == 0;
        // A member of an external cluster may be down for good.
        if is_new || cluster.platform.may_be_degraded() {
            return Ok(None);
        }
        let key = OperationGenerator::new(spec.seed, &spec.workload).key(0);
        tokio::select! {
            warning = unless_interrupted(&setting.signals, cluster.wait_for_backlog(&key)) => warning,
            error = member_failure(cluster) => Err(error),
        }
    }

    /// Returns the leader, which may be unknown in a degraded cluster.
    pub(super) async fn find_leader(&self) -> Result<Option<usize>> {
        let leader = self.cluster.leader().await;
        if self.cluster.platform.may_be_degraded() {
            return Ok(leader.ok().flatten());
        }
        leader?.map(Some).ok_or_else(|| {
            Error::run("the cluster lost its leader before the run started")
                .hint("check that the cluster is healthy, then try again")
        })
    }

    /// Connects the clients, writes what the workload needs, and notes the store's revision after that.
    pub(super) async fn prepare_clients(&self, leader: Option<usize>, manifest: &mut Manifest) -> Result<Clients> {
        let Self { spec, cluster, recording, setting, .. } = *self;
        debug!(?leader, "preparing the workload");
        let reachable_leader = leader.filter(|leader| *leader < cluster.members.len());
        let attachment = &spec.workload.attachment;
        let is_by_role = !attachment.uses_all_members() && !matches!(attachment, Attachment::Member(_));
        let first = manifest.member_name(0).to_owned();
        if leader.is_none() && is_by_role {
            manifest.warnings.push(format!(
                "--attach: no leader was found at the start of the run, so {first} was treated as the leader"
            ));
        } else if reachable_leader != leader && spec.workload.attachment == Attachment::Leader {
            manifest
                .warnings
                .push(format!("--attach leader: the leader is not listed in --endpoints, so the clients use {first}"));
        }
        let route = Arc::new(start::route(spec, cluster, reachable_leader.unwrap_or(0)));
        // If a signal interrupts these, dropping the cluster's clients ends their requests.
        let preparing = Workloads::prepare(spec, cluster, route.clone(), recording.sink().clone(), self.is_benchmark);
        let workload = tokio::select! {
            workload = unless_interrupted(&setting.signals, preparing) => workload?,
            error = cluster.run_out_of_room() => return Err(error),
        };
        manifest.warnings.extend_from_slice(workload.notes());
        let revision_before = unless_interrupted(&setting.signals, final_state::revision(spec, cluster)).await?;
        manifest.store = Some(Store { revision_before, ..Store::default() });
        Ok(Clients { workload, route })
    }

    /// Fixes the run's time 0, and writes the manifest, so that a killed run can be recovered.
    pub(super) fn start_clock(&self, leader: Option<usize>, manifest: &mut Manifest) -> Result<RunClock> {
        let clock = RunClock::starting_in(time_until_start(self.spec));
        manifest.leaders.start = leader;
        manifest.clock.origin_unix_ns = clock.origin_unix_ns();
        manifest.write(&self.folder.manifest_json())?;
        debug!(origin_unix_ns = manifest.clock.origin_unix_ns, "clock started");
        Ok(clock)
    }

    pub(super) fn start_observers(&self, leader: Option<usize>, clock: RunClock) -> Result<Observers> {
        let Self { spec, cluster, folder, recording, setting, keep_raw, .. } = *self;
        let raw = keep_raw.then(|| MemberFiles::new(&folder.raw()));
        Observers::start(spec, cluster, leader, clock, recording.sink(), raw, setting)
    }

    /// Runs the workload concurrently with the faults. At the first trouble it stops both, and waits for them.
    pub(super) async fn run(
        &self,
        clients: Clients,
        app: Option<&App>,
        faults: Option<&Ready>,
        observers: &Observers,
        clock: RunClock,
    ) -> Outcome {
        let Self { spec, cluster, recording, .. } = *self;
        let Clients { workload, route } = clients;
        let (stop, stopped) = watch::channel(false);
        let (end_workload, workload_ended) = watch::channel(false);
        let (end_requests, requests_ended) = watch::channel(false);
        let own_requests = workload.requests_ended();
        let load = async {
            let end_ns = workload.execute(cluster, clock, stopped.clone()).await;
            end_workload.send_replace(true);
            debug!(?end_ns, "workload ended");
            end_ns
        };
        let app_recording = async {
            let Some(app) = app else { return Ok(()) };
            app.record(clock, ms_to_ns(spec.workload.duration_ms.unwrap_or(0)), stopped.clone()).await
        };
        let requests = async {
            let ((), recorded) = tokio::join!(own_requests, app_recording);
            // Leases and locks go on if the mix has used up its --operations.
            let is_over = spec.workload.duration_ms.is_none_or(|duration_ms| clock.now_ns() >= ms_to_ns(duration_ms));
            end_requests.send_replace(is_over);
            recorded
        };
        let load = async {
            let (end_ns, recorded) = tokio::join!(load, requests);
            end_requests.send_replace(true);
            recorded.and(end_ns)
        };
        let faults = async {
            let Some(ready) = faults else { return (Vec::new(), Ok(())) };
            let Observers { probes, phase, .. } = observers;
            let context =
                timeline::Context { spec, cluster, clock, sink: recording.sink(), route: &route, probes, phase, app };
            let over = EndSignals { workload_ended, requests_ended, stopped: stopped.clone() };
            timeline::execute(ready, &context, &over, &stop).await
        };
        let mut running = std::pin::pin!(async { tokio::join!(load, faults) });
        let (trouble, (workload_end_ns, (injected, healed))) = tokio::select! {
            ended = &mut running => (None, ended),
            trouble = observers.first_trouble(self, app) => {
                stop.send_replace(true);
                debug!(%trouble, "stopping the run early");
                (Some(trouble), running.await)
            }
        };
        Outcome { trouble, workload_end_ns, injected, healed }
    }

    /// Stops the fault processes and the observers, adds what they saw to the manifest, and returns the run's result.
    pub(super) async fn finish(
        &self,
        outcome: Outcome,
        faults: Option<Ready>,
        observers: Observers,
        clock: RunClock,
        manifest: &mut Manifest,
    ) -> Result<()> {
        let Outcome { trouble, workload_end_ns, mut injected, healed } = outcome;
        manifest.interference = observers.samplers.as_ref().and_then(|samplers| samplers.interference(clock));
        drop((observers.progress, observers.probes, faults));
        self.cluster.platform.wait_for_logs().await;
        if let Some(samplers) = observers.samplers {
            manifest.warnings.extend(samplers.finish(&self.cluster.names()).await);
        }
        manifest.clock.workload_end_ns = *workload_end_ns.as_ref().unwrap_or(&clock.now_ns());
        manifest.clock.ended_unix_ns = clock::unix_ns();
        let mut unconfirmed = None;
        for (fault, injected) in self.spec.faults().zip(&mut injected) {
            let Some(problem) = injected.unconfirmed.take() else { continue };
            // Kills separate the trials.
            if self.has_independent_faults && fault.effect != Effect::Kill {
                manifest.warnings.push(format!("{problem}; its round does not count as survived"));
            } else {
                unconfirmed.get_or_insert(problem);
            }
        }
        manifest::faults(manifest, injected);
        manifest::generator(manifest, &observers.usage_at_start, self.recording);
        let (stall, wall_clock_set) = observers.stall_detector.finish();
        manifest.was_stalled = stall.is_some();
        manifest.warnings.extend(wall_clock_set);
        // What ended the run comes first, because the other errors follow from it.
        trouble.or(stall).map_or(Ok(()), Err)?;
        healed?;
        workload_end_ns?;
        self.check_acknowledged()?;
        unconfirmed.map_or(Ok(()), |problem| Err(Error::run(problem)))
    }

    /// Fails if no operation was acknowledged before the first fault.
    fn check_acknowledged(&self) -> Result<()> {
        let fault_at_ns = self.spec.faults().map(|fault| ms_to_ns(fault.at_ms)).min();
        // A benchmark reports unacknowledged operations itself.
        if self.is_benchmark || !self.recording.sink().live().is_silent_until(fault_at_ns.unwrap_or(i64::MAX)) {
            return Ok(());
        }
        let before = if fault_at_ns.is_some() { " before the fault" } else { "" };
        let why = self.recording.error_examples().into_iter().next().map(|example| format!(": {example}"));
        Err(Error::run(format!("no operation was acknowledged{before}{}", why.unwrap_or_default())))
    }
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
