//! What watches a run while it lasts: probes, samplers, the stall detector, and the progress display.

use std::any::Any;
use std::time::Duration;

use futures_util::future::OptionFuture;
use recorder_cluster::cluster::Cluster;
use recorder_faults::faults::{placement, target};
use recorder_system::clock::RunClock;
use recorder_system::error::{Error, Result};
use recorder_system::interference::wait_for_saturation;
use recorder_system::signals::first_signal;
use recorder_system::stall_detector::StallDetector;
use run_folder::spec::{FaultSpec, RunSpec, Scope};
use tokio::sync::watch;

use super::manifest::Usage;
use super::scenario::Scenario;
use super::start::Setting;
use super::timeline::probe::Probes;
use crate::app::App;
use crate::recording::RowSink;
use crate::recording::samplers::Samplers;
use crate::recording::samplers::raw::MemberFiles;

/// Interval between checks of the members' processes.
const PROCESS_POLL: Duration = Duration::from_millis(100);

/// How far the faults of a run have come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FaultPhase {
    /// No fault so far.
    #[default]
    Before,
    /// The fault is in force.
    FaultOn,
    /// The fault is gone.
    Healed,
}

/// What a progress display can read while a run lasts.
#[derive(Debug)]
pub struct LiveRun {
    /// The run's clock.
    pub clock: RunClock,
    /// Has the counts of the operations so far.
    pub sink: RowSink,
    /// Changes when faults start and end.
    pub phase: watch::Receiver<FaultPhase>,
}

/// The observers of a run.
pub(super) struct Observers {
    pub(super) usage_at_start: Usage,
    pub(super) probes: Probes,
    pub(super) samplers: Option<Samplers>,
    pub(super) stall_detector: StallDetector,
    /// What the progress display shows of the faults.
    pub(super) phase: watch::Sender<FaultPhase>,
    pub(super) progress: Box<dyn Any>,
}

impl Observers {
    pub(super) fn start(
        spec: &RunSpec,
        cluster: &Cluster,
        leader: Option<usize>,
        clock: RunClock,
        sink: &RowSink,
        raw: Option<MemberFiles>,
        setting: &Setting<'_>,
    ) -> Result<Self> {
        let usage_at_start = Usage::now();
        let sample_interval = spec.workload.sample_interval();
        // A fault needs its evidence even if nothing else is sampled.
        let probes = if sample_interval.is_some() || spec.fault.is_some() {
            Probes::start(cluster, &probed_scopes(spec), &single_links(spec, cluster, leader), clock, sink)
        } else {
            Probes::default()
        };
        let samplers = sample_interval
            .map(|interval| Samplers::start(cluster, interval, clock, sink, raw, setting.shared_machine));
        let stall_detector = StallDetector::start(clock)?;
        let phase = watch::Sender::default();
        let progress = (setting.show_progress)(LiveRun { clock, sink: sink.clone(), phase: phase.subscribe() });
        Ok(Self { usage_at_start, probes, samplers, stall_detector, phase, progress })
    }

    /// Waits for the first event that ends the run early.
    pub(super) async fn first_trouble(&self, scenario: &Scenario<'_>, app: Option<&App>) -> Error {
        let Scenario { spec, cluster, recording, setting, .. } = *scenario;
        let confined = setting.shared_machine.and_then(|_| cluster.platform.footprint());
        let planned = Duration::from_millis(spec.workload.warm_up_ms + spec.planned_ms().unwrap_or(0));
        let saturation = OptionFuture::from(confined.as_ref().map(|own| wait_for_saturation(&own.processes, planned)));
        tokio::select! {
            Some(error) = saturation => error,
            error = member_failure(cluster) => error,
            error = cluster.run_out_of_room() => error,
            error = reported(recording.failure()) => error,
            Some(error) = OptionFuture::from(app.map(|app| reported(app.failure()))) => error,
            error = reported(self.stall_detector.trouble()) => error,
            signal = first_signal(setting.signals.clone()) => Error::interrupted(format!("interrupted by {signal}")),
        }
    }
}

pub(super) async fn member_failure(cluster: &Cluster) -> Error {
    loop {
        tokio::time::sleep(PROCESS_POLL).await;
        if let Err(error) = cluster.platform.check().await {
            return error;
        }
    }
}

/// Waits for a failure that another task reports.
async fn reported(mut failure: watch::Receiver<Option<Error>>) -> Error {
    match failure.wait_for(Option::is_some).await {
        Ok(failure) => failure.clone().expect("it was awaited"),
        // That task has ended without a failure.
        Err(_) => std::future::pending().await,
    }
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
    // A link between a member and itself is refused at the injection.
    let ends = spec.faults().filter_map(|fault| {
        let target = target::name_other_follower(&fault.target, spec, None, &names, leader).ok()?;
        placement::resolve(&FaultSpec { target, ..fault.clone() }, &names, leader).ok().flatten()
    });
    ends.flat_map(|(targets, peers)| itertools::iproduct!(targets, peers)).collect()
}
