//! Runs the windows of a run's faults: resolves the targets, has the fault processes inject and heal, and judges the
//! result.
//!
//! Each fault has its own task on the run's common clock ([`fault_task`]); [`window`] handles the time that it spends
//! at the same members.

mod answer_watch;
mod connection_watch;
mod fault_processes;
mod fault_task;
mod maintenance;
pub mod probe;
mod sites;
mod window;

use std::sync::Mutex;
use std::sync::atomic::{AtomicI64, AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use recorder_cluster::cluster::{Cluster, Member, PacketPath};
use recorder_faults::faults::evidence::Other;
use recorder_faults::faults::placement::{Site, collide};
use recorder_faults::faults::{Mechanism, choose_mechanism, conflicts, queue};
use recorder_system::clock::RunClock;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::FaultEvent;
use run_folder::spec::{FaultSpec, RunSpec};
use tokio::sync::watch;
use tracing::debug;

use self::fault_processes::FaultProcesses;
use self::probe::Probes;
use crate::app::App;
use crate::recording::RowSink;
use crate::run::FaultPhase;
use crate::workload::route::Route;

/// How long before its window a fault's target is resolved and its slow preparation starts.
pub(super) const PREPARE_AHEAD_NS: i64 = 500_000_000;
const CLAIM_POLL: Duration = Duration::from_millis(10);

/// The fault processes of a run. They exist from before its traffic begins until after it has ended, because starting
/// and stopping them may disturb traffic. Dropping the value heals everything.
#[derive(Debug)]
pub(super) struct Ready {
    /// Mechanism of each fault, in the order of the spec.
    mechanisms: Vec<Mechanism>,
    /// For each fault, the one that is injected together with it. The task of the first one runs both.
    partners: Vec<Option<usize>>,
    fault_processes: FaultProcesses,
}

impl Ready {
    /// Chooses the mechanisms, and starts a fault process wherever one may be needed.
    pub(super) async fn make(spec: &RunSpec, cluster: &Cluster) -> Result<Self> {
        let faults: Vec<FaultSpec> = spec.faults().cloned().collect();
        if faults.len() > 1 || faults.iter().any(|fault| fault.peer.is_some()) {
            let leader = cluster.leader().await.ok().flatten();
            conflicts::check(&faults, &cluster.names(), leader).map_err(Error::run)?;
        }
        let (mut mechanisms, mut sites) = (Vec::new(), Vec::<Site>::new());
        let partners: Vec<_> = (0..faults.len()).map(|number| conflicts::partner(&faults, number)).collect();
        for (fault, partner) in faults.iter().zip(&partners) {
            let requested = fault.mechanism.or_else(|| faults[(*partner)?].mechanism);
            let mechanism = choose_mechanism(requested, fault.effect, |tried| cluster.platform.try_mechanism(tried))?;
            let is_on_loopback = cluster.platform.packet_path() == PacketPath::Loopback;
            if mechanism == Mechanism::Queue && is_on_loopback && cluster.members.iter().any(has_ipv6_address) {
                queue::try_ipv6_here()?;
            }
            sites.extend(sites::possible_sites(fault, mechanism, cluster, &spec.workload.client_at)?);
            mechanisms.push(mechanism);
        }
        sites.sort_unstable();
        sites.dedup();
        debug!(?mechanisms, ?sites, "starting fault processes");
        let fault_processes = FaultProcesses::start(&sites, &mechanisms, cluster).await?;
        Ok(Self { mechanisms, partners, fault_processes })
    }
}

fn has_ipv6_address(member: &Member) -> bool {
    member.client_address.tcp().is_some_and(|address| address.is_ipv6()) || member.peer_address.is_ipv6()
}

/// What the windows read and change.
#[derive(Debug)]
pub(super) struct Context<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) cluster: &'a Cluster,
    pub(super) clock: RunClock,
    pub(super) sink: &'a RowSink,
    /// The clients' route, which changes when they are attached to the target.
    pub(super) route: &'a Route,
    pub(super) probes: &'a Probes,
    /// What the progress display shows.
    pub(super) phase: &'a watch::Sender<FaultPhase>,
    pub(super) app: Option<&'a App>,
}

/// What became of a fault.
#[derive(Debug, Default)]
pub(super) struct Injected {
    /// Affected members; of a fault that moved, all of them in order.
    pub(super) targets: Vec<usize>,
    pub(super) leader: Option<usize>,
    pub(super) cleared_ns: Option<i64>,
    /// Why the fault was not confirmed, which makes the run useless as an experiment.
    pub(super) unconfirmed: Option<String>,
    /// Warnings for readers of the results.
    pub(super) warnings: Vec<String>,
}

/// Runs all faults, each in its window, and returns what became of each. `over` ends windows early: those without their
/// own length, and all of them when the run is stopped. At the first error the run is stopped, while the other faults
/// still heal. A fault that was not confirmed is no error here, so that the workload continues and the judgement is
/// recorded.
pub(super) async fn execute(
    ready: &Ready,
    context: &Context<'_>,
    over: &EndSignals,
    stop: &watch::Sender<bool>,
) -> (Vec<Injected>, Result<()>) {
    let run = &Run {
        ready,
        context,
        next_injection: AtomicU32::default(),
        next_event: AtomicI64::default(),
        in_force: AtomicUsize::default(),
        claims: Mutex::default(),
    };
    // Stopping the run cancels the other faults, so their errors only follow from the first one.
    let first_error = &Mutex::new(None);
    let tasks = context.spec.faults().enumerate().map(|(number, fault)| async move {
        let mut injected = Injected::default();
        if let Err(error) = fault_task::execute(number, fault, run, over.clone(), &mut injected).await {
            lock(first_error).get_or_insert(error);
            stop.send_replace(true);
        }
        injected
    });
    let injected = join_all(tasks).await;
    (injected, lock(first_error).take().map_or(Ok(()), Err))
}

/// State that the tasks of a run's faults share.
#[derive(Debug)]
struct Run<'a> {
    ready: &'a Ready,
    context: &'a Context<'a>,
    next_injection: AtomicU32,
    next_event: AtomicI64,
    in_force: AtomicUsize,
    claims: Mutex<Vec<Claim>>,
}

/// Members that a fault affects, or has affected.
#[derive(Debug)]
struct Claim {
    number: usize,
    /// Its end is `i64::MAX` while the fault is there.
    window: Other,
}

impl Run<'_> {
    fn injection(&self) -> u32 {
        self.next_injection.fetch_add(1, Ordering::Relaxed)
    }

    fn event(&self) -> i64 {
        self.next_event.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns the fault that is injected together with this one, and its number.
    fn partner(&self, number: usize) -> Option<(usize, &FaultSpec)> {
        self.context.spec.faults().enumerate().nth(self.ready.partners[number]?)
    }

    /// Returns the members that the first fault has hit last; `None` if it has not begun.
    fn first_fault_targets(&self) -> Option<Vec<usize>> {
        lock(&self.claims).iter().rfind(|claim| claim.number == 0).map(|claim| claim.window.targets.clone())
    }

    /// Reserves members for a fault, whose peer is given by name, until [`Run::release`]. Fails when one of the members
    /// has a fault that excludes this one. If the previous fault's window should be over but its fault process has not
    /// confirmed that, this waits, because held packets may still be leaving.
    async fn claim(&self, number: usize, fault: &FaultSpec, targets: &[usize], peers: &[usize]) -> Result<()> {
        while !self.try_claim(number, fault, targets, peers)? {
            tokio::time::sleep(CLAIM_POLL).await;
        }
        Ok(())
    }

    /// Reserves members, unless a previous fault has not left one of them yet.
    fn try_claim(&self, number: usize, fault: &FaultSpec, targets: &[usize], peers: &[usize]) -> Result<bool> {
        let mut claims = lock(&self.claims);
        for other in claims.iter().filter(|other| other.number != number && other.window.until_ns == i64::MAX) {
            if let Some(member) = targets.iter().find(|target| other.window.targets.contains(target))
                && collide(fault, &other.window.fault)
            {
                if other.window.fault.for_ms.is_some_and(|for_ms| other.window.fault.at_ms + for_ms <= fault.at_ms) {
                    return Ok(false);
                }
                return Err(Error::run(format!(
                    "cannot inject fault {} ({}) on {} while fault {} ({}) is active there, because only one would \
                     take effect",
                    number + 1,
                    fault.effect,
                    self.context.cluster.members[*member].name,
                    other.number + 1,
                    other.window.fault.effect
                ))
                .hint(conflicts::hint(fault, &other.window.fault)));
            }
        }
        let window = Other {
            fault: fault.clone(),
            targets: targets.to_vec(),
            peers: peers.to_vec(),
            from_ns: self.context.clock.now_ns(),
            until_ns: i64::MAX,
        };
        if let Some((_, partner)) = self.partner(number) {
            let fault = FaultSpec { effect: partner.effect, ..fault.clone() };
            claims.push(Claim { number, window: Other { fault, ..window.clone() } });
        }
        claims.push(Claim { number, window });
        Ok(true)
    }

    fn release(&self, number: usize) {
        let now_ns = self.context.clock.now_ns();
        for claim in lock(&self.claims).iter_mut().filter(|claim| claim.number == number) {
            claim.window.until_ns = claim.window.until_ns.min(now_ns);
        }
    }

    /// Returns what the other faults affected, and when. Requests, as for a compaction, leave links alone.
    fn others(&self, number: usize) -> Vec<Other> {
        let claims = lock(&self.claims);
        let others = claims.iter().filter(|claim| claim.number != number).map(|claim| claim.window.clone());
        others.filter(|other| !other.fault.effect.is_maintenance() || other.fault.effect.restarts()).collect()
    }

    /// Shows that a fault is in force.
    fn enter(&self) {
        self.in_force.fetch_add(1, Ordering::Relaxed);
        self.context.phase.send_replace(FaultPhase::FaultOn);
    }

    /// Shows that a fault is gone.
    fn leave(&self) {
        if self.in_force.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.context.phase.send_replace(FaultPhase::Healed);
        }
    }

    fn record(&self, events: &[FaultEvent]) {
        events.iter().for_each(|event| self.context.sink.fault(event));
    }
}

/// Signals that end a window early.
#[derive(Debug, Clone)]
pub(super) struct EndSignals {
    pub(super) workload_ended: watch::Receiver<bool>,
    /// Whether the last request of the mix and of the application has ended.
    pub(super) requests_ended: watch::Receiver<bool>,
    pub(super) stopped: watch::Receiver<bool>,
}

impl EndSignals {
    /// Waits for the end of the last request or of the run; with `only_if_stopped`, only for the run to be stopped.
    async fn wait(&mut self, only_if_stopped: bool) {
        // An error means that the sender is gone, and with it the run.
        tokio::select! {
            _ = self.stopped.wait_for(|stopped| *stopped) => {}
            _ = self.requests_ended.wait_for(|ended| *ended), if !only_if_stopped => {}
        }
    }

    fn has_ended(&self) -> bool {
        self.is_stopped() || *self.workload_ended.borrow()
    }

    fn is_stopped(&self) -> bool {
        *self.stopped.borrow()
    }
}
