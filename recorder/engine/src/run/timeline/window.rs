//! Handles the time that a fault spends at the same members (a stretch): waits for the fault processes' reports and
//! fills in the fault's rows.

use std::time::Duration;

use itertools::Itertools;
use recorder_faults::faults::connections::ConnectionFilter;
use recorder_faults::faults::evidence::{self, Other, Own, StatusAnswer, Window};
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::{Counters, HealReason, Report, Request, Subjects};
use recorder_faults::faults::{Mechanism, kinds};
use recorder_system::clock::{monotonic_ns, ms_to_ns};
use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::NO_FSYNC;
use run_folder::FaultEvent;
use run_folder::spec::{Effect, FaultSpec, Mix, RunSpec};

use super::connection_watch::ConnectionWatch;
use super::fault_processes::InjectionChannel;
use super::{Context, EndSignals, Run, answer_watch};

const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// Time limit for evidence that a healed fault is gone.
const CLEAR_TIMEOUT_NS: i64 = 5_000_000_000;
/// The same for a killed member, which has to read its log and find its peers first. It may also need a snapshot, so the
/// recorder keeps waiting while the workload runs.
const RESTART_TIMEOUT_NS: i64 = 20_000_000_000;
/// Time after healing for which probes are collected in any case.
const AFTER_NS: i64 = 500_000_000;
/// Time limit for a fault process's report after an edge; longer than netem may take to drain.
const ANSWER_MAX_NS: i64 = 20_000_000_000;
/// Time limit for healing at the other sites when a fault failed at one.
const HEAL_REST_MAX: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(50);
/// Interval at which a fault that follows the leader checks for a new one.
const LEADER_INTERVAL: Duration = Duration::from_millis(100);

/// A fault at the same members from one time to another.
#[derive(Debug, Clone)]
pub(super) struct Stretch<'a> {
    pub(super) number: usize,
    pub(super) fault: &'a FaultSpec,
    /// The leader when the targets were chosen, if it was known.
    pub(super) leader: Option<usize>,
    pub(super) targets: Vec<usize>,
    /// The other ends; empty for all.
    pub(super) peers: Vec<usize>,
    pub(super) at_ns: i64,
    pub(super) until_ns: Option<i64>,
}

impl Stretch<'_> {
    /// Returns each target with each of its other ends, or with `None` if all its traffic is hit.
    pub(super) fn links(&self) -> impl Iterator<Item = (usize, Option<usize>)> {
        let peers = self.peers.iter().copied().map(Some).chain(self.peers.is_empty().then_some(None));
        self.targets.iter().copied().cartesian_product(peers)
    }
}

/// What the fault processes reported of a stretch that is over.
#[derive(Debug)]
pub(super) struct WindowResult {
    /// When the first site began to heal, and when the last one had healed.
    pub(super) whole_until_ns: i64,
    pub(super) cleared_ns: i64,
    pub(super) reason: HealReason,
    /// Whether it ended because the leader changed.
    pub(super) moved: bool,
    /// Counters of each site, in the order of its subjects.
    pub(super) counters: Vec<(Site, Vec<Counters>)>,
    pub(super) placed: Vec<(Site, Subjects)>,
    /// Readings of the targets' own connections, for a fault on packets.
    pub(super) connections: Vec<(usize, ConnectionWatch)>,
    /// Answers of targets that should have been silent, or slow.
    pub(super) answers: Vec<StatusAnswer>,
}

impl WindowResult {
    /// Returns the counters of a member, summed over all sites.
    fn of_member(&self, member: usize) -> Counters {
        let of_site = |(site, subjects): &(Site, Subjects)| {
            let counters = self.counters.iter().find(|(at, _)| at == site).map(|(_, counters)| counters.clone());
            subjects.members().into_iter().zip(counters.unwrap_or_default()).collect::<Vec<_>>()
        };
        let all = self.placed.iter().flat_map(of_site);
        let own = all.filter(|(found, _)| *found == member);
        own.fold(Counters::default(), |sum, (_, counters)| sum.joined(&counters))
    }
}

/// Returns the rows of a stretch, with the requested values.
pub(super) fn asked_events(
    stretch: &Stretch<'_>,
    mechanism: Mechanism,
    mut next_id: impl FnMut() -> i64,
) -> Vec<FaultEvent> {
    let fault = stretch.fault;
    // Columns about packets are filled only for faults on packets.
    let of_packets = |name: String| if fault.effect.is_on_packets() { name } else { String::new() };
    let role = |target: usize| match stretch.leader {
        Some(leader) if leader == target => "leader",
        Some(_) => "follower",
        None => "",
    };
    let events = stretch.links().map(|(target, peer)| {
        let mut event = FaultEvent {
            fault_id: next_id(),
            number: Some(stretch.number as i64),
            kind: fault.effect.kind().into(),
            shape: Some(fault.shape.to_string()),
            target_asked: fault.target.to_string(),
            target: target as i8,
            role: role(target).into(),
            scope: of_packets(stored_name(&fault.scope)),
            peer: peer.map(|peer| peer as i8),
            direction: of_packets(stored_name(&fault.direction)),
            mechanism: mechanism.as_str().into(),
            asked_ns: stretch.at_ns,
            asked_clear_ns: stretch.until_ns,
            ..FaultEvent::default()
        };
        kinds::record_request(fault.effect, &mut event);
        event
    });
    events.collect()
}

/// Waits until the fault is in force everywhere, and keeps the fault processes alive until they report that it is gone.
/// If one site fails, the others heal before this returns, and `events` says when the fault was in force at any of
/// them.
pub(super) async fn wait_until_healed(
    stretch: &Stretch<'_>,
    channel: InjectionChannel<'_>,
    placed: Vec<(Site, Subjects)>,
    events: &mut [FaultEvent],
    over: EndSignals,
    run: &Run<'_>,
) -> Result<WindowResult> {
    let sites = placed.iter().map(|(site, _)| *site).collect();
    let watched = stretch.targets.iter().filter(|_| stretch.fault.effect.is_on_packets());
    let connections = watched
        .map(|target| (*target, ConnectionWatch::start(run.context.cluster, *target, run.context.clock)))
        .collect();
    let held = WindowResult {
        whole_until_ns: i64::MAX,
        cleared_ns: i64::MIN,
        reason: HealReason::Asked,
        moved: false,
        counters: Vec::new(),
        placed,
        connections,
        answers: Vec::new(),
    };
    let mut watch = Watch { stretch, channel, run, sites, applied: Vec::new(), ended: Vec::new(), held };
    let mut answers = Vec::new();
    let watched = tokio::select! {
        watched = watch.until_cleared(events, over) => watched,
        never = answer_watch::record(stretch, run.context, &mut answers) => match never {},
    };
    if watch.is_in_force() {
        run.leave();
    }
    if let Err(error) = watched {
        watch.heal_rest().await;
        watch.complete_applied(events);
        return Err(error);
    }
    Ok(WindowResult { answers, ..watch.held })
}

/// The reports of a stretch's fault processes so far.
struct Watch<'a> {
    stretch: &'a Stretch<'a>,
    channel: InjectionChannel<'a>,
    run: &'a Run<'a>,
    sites: Vec<Site>,
    /// Sites at which it came into force, with the time and the commands.
    applied: Vec<(Site, i64, String)>,
    /// Sites at which it is over or failed.
    ended: Vec<Site>,
    held: WindowResult,
}

impl Watch<'_> {
    /// Whether every site has reported that the fault came into force.
    fn is_in_force(&self) -> bool {
        self.applied.len() == self.sites.len()
    }

    async fn until_cleared(&mut self, events: &mut [FaultEvent], mut over: EndSignals) -> Result<()> {
        let (stretch, run) = (self.stretch, self.run);
        let context = run.context;
        let (only_if_stopped, at_ns, until_ns) = (stretch.fault.for_ms.is_some(), stretch.at_ns, stretch.until_ns);
        // Deadline for the next report, and what it should say.
        let mut due = (at_ns + ANSWER_MAX_NS, "that the fault was injected");
        let mut keep_alive = tokio::time::interval(KEEP_ALIVE_INTERVAL);
        let mut asked = false;
        loop {
            let was_in_force = self.is_in_force();
            tokio::select! {
                report = self.channel.report() => {
                    let (site, report) = report?;
                    self.take_in(site, report)?;
                    if self.is_in_force() && !was_in_force {
                        let due_ns = until_ns.map_or(i64::MAX, |until_ns| until_ns + ANSWER_MAX_NS);
                        due = (due_ns, "that the fault was removed");
                        run.enter();
                        self.complete_applied(events);
                        run.record(events);
                    }
                    if self.held.counters.len() == self.sites.len() {
                        return Ok(());
                    }
                }
                () = over.wait(only_if_stopped), if !asked => {
                    // For a fault without an end, `until_ns` was only a limit.
                    if !only_if_stopped && let Some(duration_ms) = context.spec.workload.duration_ms {
                        let planned_ns = if over.is_stopped() { ms_to_ns(duration_ms) } else { 0 };
                        let end_ns = context.clock.now_ns().max(planned_ns);
                        events.iter_mut().for_each(|event| event.asked_clear_ns = Some(end_ns));
                    }
                    self.heal_all()?;
                    asked = true;
                    due = (due.0.min(context.clock.now_ns() + ANSWER_MAX_NS), "that the fault was removed");
                }
                () = another_leads(stretch, context), if stretch.fault.follow_leader && was_in_force && !asked => {
                    self.heal_all()?;
                    (asked, self.held.moved) = (true, true);
                    let now_ns = context.clock.now_ns();
                    events.iter_mut().for_each(|event| event.asked_clear_ns = Some(now_ns));
                    due = (due.0.min(now_ns + ANSWER_MAX_NS), "that the fault was removed");
                }
                _ = keep_alive.tick() => {
                    let (due_ns, what) = due;
                    if context.clock.now_ns() > due_ns {
                        return Err(self.is_silent(what));
                    }
                    for site in &self.sites {
                        self.channel.send(*site, &Request::KeepAlive)?;
                    }
                }
            }
        }
    }

    fn take_in(&mut self, site: Site, report: Report) -> Result<()> {
        let context = self.run.context;
        match report {
            Report::Applied { done_ns, commands, .. } => {
                let commands = said_by(site, &commands, context);
                self.applied.push((site, context.clock.from_monotonic_ns(done_ns), commands));
            }
            Report::Cleared { began_ns, done_ns, reason, counters, .. } => {
                self.ended.push(site);
                self.held.whole_until_ns = self.held.whole_until_ns.min(context.clock.from_monotonic_ns(began_ns));
                self.held.cleared_ns = self.held.cleared_ns.max(context.clock.from_monotonic_ns(done_ns));
                self.held.counters.push((site, counters));
                if reason != HealReason::Asked {
                    self.held.reason = reason;
                }
            }
            Report::Prepared => {}
            Report::Failed { error, .. } => {
                self.ended.push(site);
                return Err(self.channel.fault_processes.failed(site, error));
            }
        }
        Ok(())
    }

    /// Writes when the fault came into force at all sites that reported it, and by which commands.
    fn complete_applied(&self, events: &mut [FaultEvent]) {
        let last_ns = self.applied.iter().map(|(_, done_ns, _)| *done_ns).max();
        let commands: Vec<_> = self.applied.iter().map(|(.., commands)| commands.as_str()).collect();
        for event in events {
            event.applied_ns = last_ns;
            event.commands = commands.join("\n");
        }
    }

    fn heal_all(&mut self) -> Result<()> {
        let request = Request::Heal { id: self.channel.id, at_ns: monotonic_ns() };
        self.sites.iter().try_for_each(|site| self.channel.send(*site, &request))
    }

    /// Asks every site that may still hold the fault to heal, and waits for a limited time. Fault processes that do not
    /// answer heal by themselves once they hear nothing from the recorder.
    async fn heal_rest(&mut self) {
        let request = Request::Heal { id: self.channel.id, at_ns: monotonic_ns() };
        // Faults of a fault process that has ended are gone with it, or are undone by another process.
        self.ended.extend(self.sites.iter().filter(|site| self.channel.send(**site, &request).is_err()));
        let healing = async {
            while self.sites.iter().any(|site| !self.ended.contains(site)) {
                let Ok((site, report)) = self.channel.report().await else { return };
                // The first error has been reported already.
                let _ = self.take_in(site, report);
            }
        };
        let _ = tokio::time::timeout(HEAL_REST_MAX, healing).await;
    }

    /// Returns the error for fault processes that did not report in time.
    fn is_silent(&self, what: &str) -> Error {
        let silent = self.sites.iter().filter(|site| !self.ended.contains(site));
        let places: Vec<_> = silent.map(|site| self.channel.fault_processes.place(*site)).collect();
        let places = places.join(" and ");
        Error::run(format!("timed out waiting for the fault injector {places} to report {what}"))
            .hint("check whether its process or container is paused")
    }
}

/// Waits until a member leads that the fault does not hit.
async fn another_leads(stretch: &Stretch<'_>, context: &Context<'_>) {
    loop {
        tokio::time::sleep(LEADER_INTERVAL).await;
        let leader = context.cluster.leader().await.ok().flatten();
        if leader.is_some_and(|leader| leader < context.cluster.members.len() && !stretch.targets.contains(&leader)) {
            return;
        }
    }
}

/// Returns the commands of a site; if there are several sites, with the place where they were run.
fn said_by(site: Site, commands: &str, context: &Context<'_>) -> String {
    let place = match site {
        Site::Router | Site::Relay | Site::Host => return commands.to_owned(),
        Site::Member(member) | Site::Disk(member) => &context.cluster.members[member].name,
        Site::Client => "client",
    };
    commands.lines().map(|line| format!("{place}: {line}")).join("\n")
}

/// Waits for evidence that the fault is gone, and at least long enough for some probes.
pub(super) async fn gather_after(
    events: &mut [FaultEvent],
    stretch: &Stretch<'_>,
    held: &WindowResult,
    run: &Run<'_>,
    over: &EndSignals,
) {
    let context = run.context;
    let is_kill = stretch.fault.effect == Effect::Kill;
    let timeout_ns = if is_kill { RESTART_TIMEOUT_NS } else { CLEAR_TIMEOUT_NS };
    loop {
        for event in events.iter_mut().filter(|event| event.clear_confirmed_ns.is_none()) {
            event.clear_confirmed_ns = shown_healed_ns(event, stretch, held, run).await;
        }
        let since_ns = context.clock.now_ns() - held.cleared_ns;
        let shown = events.iter().all(|event| event.clear_confirmed_ns.is_some());
        if (shown && since_ns >= AFTER_NS) || (since_ns >= timeout_ns && (!is_kill || over.has_ended())) {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Returns when a connect attempt, or a member that runs or answers again, showed that a fault is gone.
async fn shown_healed_ns(
    event: &mut FaultEvent,
    stretch: &Stretch<'_>,
    held: &WindowResult,
    run: &Run<'_>,
) -> Option<i64> {
    let context = run.context;
    let member = event.target as usize;
    match stretch.fault.effect {
        effect if effect.is_on_packets() => {
            let others = run.others(stretch.number);
            let window = window_of(event, stretch, held, &others);
            evidence::clear_confirmed_ns(event, &window, &context.probes.finished(stretch.fault.scope))
        }
        Effect::Kill => {
            event.answered_ns = context.cluster.answers(member).await.then(|| context.clock.now_ns());
            event.answered_ns
        }
        _ => {
            let seen_ns = held.of_member(member).process?.seen_running_ns?;
            Some(context.clock.from_monotonic_ns(seen_ns))
        }
    }
}

fn window_of<'a>(event: &FaultEvent, stretch: &'a Stretch<'_>, held: &WindowResult, others: &'a [Other]) -> Window<'a> {
    Window {
        no_fsync_reason: None,
        is_slow_and_lossy: false,
        member: event.target as usize,
        targets: &stretch.targets,
        peers: &stretch.peers,
        peer: event.peer.map(|peer| peer as usize),
        applied_ns: event.applied_ns.unwrap_or_default(),
        whole_until_ns: held.whole_until_ns,
        cleared_ns: event.cleared_ns.unwrap_or_default(),
        others,
    }
}

/// Judges a row of a stretch by the measurements of its member.
pub(super) fn judge(event: &mut FaultEvent, stretch: &Stretch<'_>, held: &WindowResult, run: &Run<'_>) {
    let context = run.context;
    let others = run.others(stretch.number);
    let partner = run.partner(stretch.number);
    let fault = match partner {
        Some((number, fault)) if event.number == Some(number as i64) => fault,
        _ => stretch.fault,
    };
    let no_fsync_reason = no_fsync_reason(context.spec, &context.cluster.members[event.target as usize].name);
    let window =
        Window { no_fsync_reason, is_slow_and_lossy: partner.is_some(), ..window_of(event, stretch, held, &others) };
    let counters = held.of_member(window.member);
    let first_seen_ns = counters.first_drop_ns.or(counters.process.and_then(|process| process.first_seen_ns));
    event.confirmed_ns = first_seen_ns.map(|seen_ns| context.clock.from_monotonic_ns(seen_ns));
    event.drained_ns = counters.drained_ns.map(|drained_ns| context.clock.from_monotonic_ns(drained_ns));
    let edges_ns =
        [event.applied_ns, event.cleared_ns].map(|edge_ns| context.clock.to_monotonic_ns(edge_ns.unwrap_or(0)));
    event.clock_error_us = context.cluster.platform.clock_error_ns(&edges_ns).map(|error_ns| error_ns as f64 / 1000.0);
    let members = &context.cluster.members;
    let own_ports = context.cluster.own_ports(window.member, fault.scope);
    let meant = ConnectionFilter {
        has_own_ports: own_ports.is_some(),
        ports: own_ports.unwrap_or_else(|| context.cluster.ports.for_scope(fault.scope).to_vec()),
        others: window.peer.iter().flat_map(|peer| members[*peer].addresses.values().copied()).collect(),
    };
    let watch = held.connections.iter().find(|(member, _)| *member == window.member);
    let readings = watch.map(|(_, watch)| watch.readings());
    let own = readings.as_ref().map(|readings| Own { readings: readings.as_deref(), meant: &meant });
    evidence::judge(event, fault, &window, &context.probes.finished(fault.scope), own, &counters);
    if fault.effect.is_on_packets() {
        evidence::check_response_times(event, fault, &window, &held.answers);
    } else {
        evidence::check_silence(event, &window, &held.answers);
    }
}

fn no_fsync_reason(spec: &RunSpec, member: &str) -> Option<&'static str> {
    let Mix { put, txn, delete, .. } = spec.workload.mix;
    if spec.cluster.etcd.flags(member).get(NO_FSYNC).is_some_and(|value| *value != "false") {
        Some("it runs with --unsafe-no-fsync")
    } else {
        [put, txn, delete].iter().all(|weight| *weight == 0).then_some("--mix has no writes")
    }
}

/// Returns the name under which a choice of a spec is stored.
fn stored_name(choice: &impl serde::Serialize) -> String {
    serde_json::to_value(choice).ok().and_then(|value| value.as_str().map(str::to_owned)).unwrap_or_default()
}
