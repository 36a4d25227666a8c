//! Runs one fault: waits for its time, has it injected, moves it when it follows the leader, and has it healed and
//! judged.

use std::time::Duration;

use recorder_cluster::cluster::Cluster;
use recorder_cluster::etcd::action::MemberAction;
use recorder_faults::faults::placement::{Site, resolve};
use recorder_faults::faults::protocol::{HealReason, Injection, Request};
use recorder_faults::faults::{Mechanism, process, target};
use recorder_system::clock::ms_to_ns;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use run_folder::FaultEvent;
use run_folder::spec::{Attachment, Effect, FaultSpec, Peer, Scope, Target};

use super::window::{self, Stretch, WindowResult};
use super::{Context, EndSignals, Injected, PREPARE_AHEAD_NS, Run, maintenance, sites};

/// How long a fault whose target depends on the leader waits for one.
const LEADER_WAIT_NS: i64 = 5_000_000_000;
/// The same for a fault at a named member, which needs the leader only for the role in its row.
const NAMED_WAIT: Duration = Duration::from_millis(200);
const LEADER_POLL: Duration = Duration::from_millis(100);
/// Time between detecting a new leader and injecting the fault there, for the preparation.
const MOVE_NS: i64 = 100_000_000;
/// How long a fault without an end waits beyond the last deadline, for an application's requests.
const OVERTIME_NS: i64 = 30_000_000_000;
/// Edges that are later than this cause a warning.
const EDGE_LATE_NS: i64 = 20_000_000;
/// Shorter times between two moves are not judged, because they have too few probes.
const JUDGED_MIN_NS: i64 = 2_000_000_000;

/// Runs the window of a fault, and writes to `injected` what became of it.
pub(super) async fn execute(
    number: usize,
    fault: &FaultSpec,
    run: &Run<'_>,
    over: EndSignals,
    injected: &mut Injected,
) -> Result<()> {
    if let Effect::Maintain { task } = fault.effect {
        return maintenance::execute(number, fault, task, run, over, injected).await;
    }
    if run.partner(number).is_some_and(|(partner, _)| partner < number) {
        return Ok(());
    }
    let context = run.context;
    let at_ns = ms_to_ns(fault.at_ms);
    // Without a length of its own, a fault lasts as long as the workload, whose end may not be known.
    let workload_end_ns = context.spec.workload.duration_ms.map(ms_to_ns);
    let end_ns = fault.for_ms.map(|for_ms| at_ns + ms_to_ns(for_ms)).or(workload_end_ns);
    // It then stays for the requests in flight. This limit holds if one of them never ends.
    let overtime_ns =
        if fault.for_ms.is_none() { ms_to_ns(context.spec.workload.deadline_ms) + OVERTIME_NS } else { 0 };
    let until_ns = end_ns.map(|end_ns| end_ns + overtime_ns);
    wait_for_time(fault, at_ns, run, &over).await?;

    let is_past = || end_ns.is_some_and(|end_ns| context.clock.now_ns() >= end_ns);
    let mut done: Vec<(Stretch<'_>, Vec<FaultEvent>, WindowResult)> = Vec::new();
    let mut from_ns = at_ns;
    let reason = loop {
        // If the target is found late, the fault begins late.
        let stretch =
            Stretch { number, fault, leader: None, targets: Vec::new(), peers: Vec::new(), at_ns: from_ns, until_ns };
        let stretch = match choose_targets(stretch, run, &over, injected).await {
            // The leader lost its majority: the window ends without a new target.
            Err(_) if !done.is_empty() && (over.is_stopped() || is_past()) => break HealReason::Asked,
            other => other?,
        };
        let members = stretch.peers.iter().map(|peer| context.cluster.members[*peer].name.clone()).collect();
        let peer = fault.peer.as_ref().map(|peer| Peer::Zone { name: peer.to_string(), members });
        run.claim(number, &FaultSpec { peer, ..fault.clone() }, &stretch.targets, &stretch.peers).await?;
        if is_past() {
            run.release(number);
            if done.is_empty() {
                return Err(Error::run(
                    "the fault was not injected: it was scheduled to end before the recorder was ready to start it",
                )
                .hint("make the fault last longer, or leave more time between faults"));
            }
            break HealReason::Asked;
        }
        let result = keep_in_force(&stretch, run, over.clone()).await;
        run.release(number);
        let (events, held) = result?;
        let (reason, moved) = (held.reason, held.moved);
        injected.cleared_ns = Some(held.cleared_ns);
        done.push((stretch, events, held));
        if !moved || reason != HealReason::Asked {
            break reason;
        }
        from_ns = context.clock.now_ns() + MOVE_NS;
        if end_ns.is_some_and(|end_ns| from_ns >= end_ns) {
            break reason;
        }
    };
    let moves = done.len();
    for (at, (stretch, mut events, held)) in done.into_iter().enumerate() {
        if at + 1 == moves {
            window::gather_after(&mut events, &stretch, &held, run, &over).await;
        }
        let began_ns = events.iter().filter_map(|event| event.applied_ns).max().unwrap_or(stretch.at_ns);
        let is_short = held.cleared_ns - began_ns < JUDGED_MIN_NS + shows_after_ns(fault.effect);
        for event in &mut events {
            window::judge(event, &stretch, &held, run);
            if moves > 1 && is_short && event.confirmed == Some(false) {
                event.confirmed = None;
                event.evidence = format!(
                    "leadership moved away from this member before the fault could be confirmed (not an error): {}",
                    event.evidence
                );
            }
        }
        run.record(&events);
        conclude(&events, at + 1 == moves, run, injected);
    }
    if moves > 1 {
        let changes = findings::text::numbers::counted(moves as u64 - 1, "leader change");
        injected.warnings.push(format!("the fault was moved to each new leader ({changes})"));
    }
    match reason {
        HealReason::Asked => Ok(()),
        HealReason::Deadline => {
            Err(Error::run("the fault was removed early, because the recorder stalled for several seconds"))
        }
        HealReason::InputClosed => Err(Error::run(
            "the fault was removed early, because the fault injector lost its connection to the recorder",
        )),
    }
}

/// Returns how long a fault must last before it can show: packets that its end releases early show no delay.
fn shows_after_ns(effect: Effect) -> i64 {
    let longest_us = match effect {
        Effect::Delay { delay_us, jitter_us, .. } | Effect::Fsync { delay_us, jitter_us, .. } => delay_us + jitter_us,
        Effect::Reorder { delay_us, .. } => delay_us,
        _ => 0,
    };
    i64::try_from(longest_us).unwrap_or(i64::MAX / 2_000).saturating_mul(1_000)
}

pub(super) async fn wait_for_time(fault: &FaultSpec, at_ns: i64, run: &Run<'_>, over: &EndSignals) -> Result<()> {
    let mut over = over.clone();
    tokio::select! {
        () = run.context.clock.sleep_until(at_ns - PREPARE_AHEAD_NS) => Ok(()),
        () = over.wait(false) => {
            let at_s = fault.at_ms as f64 / 1000.0;
            Err(Error::run(format!("the workload finished before the fault was due to start at {at_s} s"))
                .hint("make the run longer, or start the fault earlier"))
        }
    }
}

/// Completes a stretch with the members that the fault is to hit.
pub(super) async fn choose_targets<'a>(
    mut stretch: Stretch<'a>,
    run: &Run<'_>,
    over: &EndSignals,
    injected: &mut Injected,
) -> Result<Stretch<'a>> {
    let context = run.context;
    let fault = &with_used_member(stretch.fault, context, injected).await?;
    let names = context.cluster.names();
    let until_ns = fault.for_ms.map_or(i64::MAX, |for_ms| ms_to_ns(fault.at_ms + for_ms));
    let deadline_ns = (context.clock.now_ns() + LEADER_WAIT_NS).min(until_ns);
    (stretch.targets, stretch.peers) = loop {
        // Under another fault there may be no answer in time; a named target does not need one.
        let is_named = resolve(fault, &names, None)?.is_some();
        let patience = if is_named { NAMED_WAIT } else { Duration::MAX };
        let leader = tokio::time::timeout(patience, context.cluster.leader()).await;
        stretch.leader = leader.ok().and_then(Result::ok).flatten();
        injected.leader = injected.leader.or(stretch.leader);
        let target = target::name_other_follower(
            &fault.target,
            context.spec,
            run.first_fault_targets(),
            &names,
            stretch.leader,
        )?;
        match resolve(&FaultSpec { target, ..fault.clone() }, &names, stretch.leader)? {
            Some(found) => break found,
            None if context.clock.now_ns() > deadline_ns || over.is_stopped() => {
                return Err(Error::run(match stretch.leader {
                    Some(_) => Error::new("cannot inject the fault, because the leader is not listed in --endpoints")
                        .hint("list all members in --endpoints"),
                    None => Error::new("cannot select the fault target, because the cluster has no leader")
                        .hint("select members by name instead of by role"),
                }));
            }
            None => tokio::time::sleep(LEADER_POLL).await,
        }
    };
    for target in &stretch.targets {
        if !injected.targets.contains(target) {
            injected.targets.push(*target);
        }
    }
    attach_clients(&stretch, &names, context, injected)?;
    Ok(stretch)
}

/// Returns the fault with the name of the application's member instead of `--target used`.
async fn with_used_member(fault: &FaultSpec, context: &Context<'_>, injected: &mut Injected) -> Result<FaultSpec> {
    let Some(app) = context.app.filter(|_| fault.target == Target::Used) else { return Ok(fault.clone()) };
    let used = app.used_member(context.cluster).await?;
    let name = context.cluster.members[used.member].name.clone();
    if used.is_one_of_several {
        injected
            .warnings
            .push(format!("the application uses several members, so '--target used' selected the busiest one, {name}"));
    }
    Ok(FaultSpec { target: Target::Member(name), ..fault.clone() })
}

/// Attaches the clients to the target with `--attach target`, and warns if the fault affects clients although that was
/// not requested.
fn attach_clients(
    stretch: &Stretch<'_>,
    names: &[String],
    context: &Context<'_>,
    injected: &mut Injected,
) -> Result<()> {
    let (fault, targets) = (stretch.fault, &stretch.targets);
    if let Some(member) = context.cluster.client_member
        && targets.contains(&member)
        && fault.effect.is_on_packets()
    {
        let name = &names[member];
        if fault.scope == Scope::Clients {
            return Err(Error::run(format!(
                "cannot inject a fault between the clients and {name}, because the clients share {name}'s network \
                 namespace"
            ))
            .hint("use a different --client-at, --target or --scope"));
        }
        if fault.effect != Effect::Null {
            injected.warnings.push(format!(
                "the clients share {name}'s network, so the fault on {name} affects their requests to every \
                 member except {name}"
            ));
        }
    }
    let is_hit = context.route.sticky_member().is_some_and(|member| targets.contains(&member));
    // The clients are attached to the first fault's target.
    let attachment = &context.spec.workload.attachment;
    let follows = *attachment == Attachment::Target;
    let is_intended = follows || attachment.to_string() == fault.target.to_string();
    if follows && stretch.number == 0 && !is_hit {
        context.route.move_to(targets[0]);
        let name = &names[targets[0]];
        injected.warnings.push(format!(
            "the leader changed before the fault was injected, so the clients switched to the new target {name}"
        ));
    } else if !is_intended && is_hit && touches_clients(fault) {
        injected.warnings.push(
            "the clients are connected to the member with the fault; use --attach to choose another member if this is \
             not intended"
                .into(),
        );
    }
    Ok(())
}

/// Whether a fault can affect the traffic between clients and its target.
fn touches_clients(fault: &FaultSpec) -> bool {
    !matches!(fault.effect, Effect::Pass | Effect::Null) && fault.peer.is_none() && fault.scope != Scope::Peers
}

/// Injects the fault, waits for the end of the stretch, and completes its rows.
async fn keep_in_force(
    stretch: &Stretch<'_>,
    run: &Run<'_>,
    over: EndSignals,
) -> Result<(Vec<FaultEvent>, WindowResult)> {
    let context = run.context;
    let (number, fault) = (stretch.number, stretch.fault);
    let mechanism = run.ready.mechanisms[number];
    let placed = sites::place(stretch, mechanism, &run.ready.fault_processes.sites(), context.cluster)?;
    let mut events = window::asked_events(stretch, mechanism, || run.event());
    let partner = run.partner(number);
    if let Some((number, fault)) = partner {
        events.extend(window::asked_events(&Stretch { number, fault, ..stretch.clone() }, mechanism, || run.event()));
    }
    let (effect, loss) = match partner.map(|(_, partner)| partner.effect) {
        Some(delay @ Effect::Delay { .. }) => (delay, Some(fault.effect)),
        loss => (fault.effect, loss),
    };
    run.record(&events);
    let channel = run.ready.fault_processes.channel(run.injection());
    let mut injections = Vec::new();
    for (at, (site, subjects)) in placed.iter().enumerate() {
        let injection = Injection {
            id: channel.id,
            // Only faults that netem makes need a band, and their number is limited.
            number: run.ready.mechanisms[..number].iter().filter(|other| **other == Mechanism::Netem).count() as u16,
            mechanism,
            effect,
            loss,
            shape: fault.shape,
            subjects: subjects.clone(),
            at_ns: context.clock.to_monotonic_ns(stretch.at_ns),
            until_ns: stretch.until_ns.map(|until_ns| context.clock.to_monotonic_ns(until_ns)),
            // Far apart, because a fault process uses consecutive seeds for its subjects.
            seed: context.spec.seed.wrapping_add(1000 * (at as u64 + 100 * u64::from(channel.id))),
        };
        channel.send(*site, &Request::Inject(injection.clone()))?;
        injections.push(injection);
    }
    if fault.effect == Effect::Kill {
        stretch.targets.iter().for_each(|target| context.cluster.platform.expect_ended(*target, true));
    }
    let held = window::wait_until_healed(stretch, channel, placed, &mut events, over, run).await;
    // On other hosts, the process that started a member ends it when the run fails.
    if held.is_err()
        && stretch.targets.iter().all(|target| context.cluster.platform.process_site(*target) == Site::Host)
    {
        release(injections).await;
    }
    let started = match fault.effect {
        Effect::Kill => restart_members(stretch, context.cluster).await,
        _ => Ok(()),
    };
    let cleared_ns = match (&held, fault.effect) {
        // A kill is over when the members have been started again, not at the end of its time.
        (_, Effect::Kill) | (Err(_), _) => context.clock.now_ns(),
        (Ok(held), _) => held.cleared_ns,
    };
    for event in &mut events {
        event.cleared_ns = event.applied_ns.map(|_| cleared_ns);
        if let Err(error) = &held {
            event.confirmed = Some(false);
            event.evidence = error.one_line();
        }
    }
    run.record(&events);
    let held = held?;
    started?;
    Ok((events, WindowResult { cleared_ns, ..held }))
}

/// Releases members whose fault process may have died, so that none stays paused. Living ones release theirs themselves.
async fn release(injections: Vec<Injection>) {
    let all = move || injections.iter().map(process::release).collect::<Vec<_>>();
    // The task does not panic, and the run has failed already.
    for release in tokio::task::spawn_blocking(all).await.unwrap_or_default() {
        match release {
            Ok(lines) => {
                lines.iter().for_each(|line| reporter::note(format_args!("cleaning up after the fault: {line}")))
            }
            Err(error) => {
                reporter::warning(format_args!("a member may still be paused or throttled: {}", error.one_line()))
            }
        }
    }
}

/// Starts killed members again. The recorder does this, because it is their parent.
async fn restart_members(stretch: &Stretch<'_>, cluster: &Cluster) -> Result<()> {
    for target in &stretch.targets {
        cluster.platform.act(*target, MemberAction::Restart).await?;
        cluster.platform.expect_ended(*target, false);
    }
    Ok(())
}

/// Derives the fault's result and its warnings from its rows.
pub(super) fn conclude(events: &[FaultEvent], is_last: bool, run: &Run<'_>, injected: &mut Injected) {
    for event in events {
        let name = &run.context.cluster.members[event.target as usize].name;
        if event.confirmed == Some(false) {
            let what = match run.ready.mechanisms.len() {
                1 => "fault".to_owned(),
                _ => format!("fault {} ({})", event.number.unwrap_or(0) + 1, event.kind),
            };
            injected.unconfirmed.get_or_insert_with(|| format!("{what} not confirmed on {name}: {}", event.evidence));
        }
        if event.clear_confirmed_ns.is_none() && is_last {
            let seconds = (run.context.clock.now_ns() - event.cleared_ns.unwrap_or(0)) / 1_000_000_000;
            injected.warnings.push(format!("{name}: could not confirm within {seconds} s that the fault was removed"));
        }
        for (edge, time_ns, asked_ns) in
            [("injected", event.applied_ns, Some(event.asked_ns)), ("removed", event.cleared_ns, event.asked_clear_ns)]
        {
            let late_ns = time_ns.zip(asked_ns).map_or(0, |(time_ns, asked_ns)| (time_ns - asked_ns).abs());
            if late_ns > EDGE_LATE_NS {
                let late_ms = late_ns as f64 / 1e6;
                injected.warnings.push(format!("{name}: the fault was {edge} {late_ms:.0} ms off schedule"));
            }
        }
    }
}
