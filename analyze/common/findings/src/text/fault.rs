//! Describes what was done to a cluster, for verdicts, plots and reports. Each description can follow the word "with".

use run_folder::manifest::Role;
use run_folder::message::one_line;
use run_folder::phases::{Phases, Window};
use run_folder::spec::{
    Backend, BurstKind, Direction, Effect, FaultSpec, Maintenance, Mechanism, Peer, Scope, Shape, Target,
};
use run_folder::{FaultEvent, Manifest};
use terminal_text::exact_duration;

use super::numbers::{counted, value};
use super::{capitalized, stretches};
use crate::claims::caveats::idle_fault;
use crate::observe::Unit;

/// The most faults of a run that are described.
const FAULTS_MAX: usize = 3;
/// Faults that were in force for more of their phase count as continuous, such as one that moves to a new leader.
const IN_FORCE_SHARE_MIN: f64 = 0.95;

/// Describes the faults of a run, as in `50 ms of delay on a follower (etcd1)`; empty if it has none. Without `events`,
/// members are described as they were requested, which repeats have in common.
pub fn describe_faults(manifest: &Manifest, events: &[FaultEvent]) -> String {
    if !manifest.knows("spec.fault") {
        return "an unknown fault".to_owned();
    }
    let mut faults = Vec::new();
    for (fault, number) in manifest.spec.faults().zip(0..) {
        let rows = Vec::from_iter(events.iter().filter(|event| event.number.unwrap_or(0) == number));
        let length = task_length(&rows).filter(|_| fault.effect.is_maintenance()).unwrap_or_default();
        let relay = if fault.mechanism == Some(Mechanism::Relay) { " through a relay" } else { "" };
        faults.push(describe(fault, manifest, rows.first().copied()) + relay + &length);
    }
    let is_control = manifest.sweep.as_ref().is_some_and(|place| place.role == Role::Control);
    let suffix = if is_control || manifest.spec.is_control() { " as a control" } else { "" };
    if faults.len() > FAULTS_MAX {
        let others = faults.split_off(FAULTS_MAX - 1);
        faults.push(counted(others.len(), "more fault"));
    }
    faults.join(", plus ") + suffix + &time_in_force(manifest, events).unwrap_or_default()
}

/// As [`describe_faults`], for all strengths of the first fault, as in `packet loss on a follower`.
pub fn describe_without_strength(manifest: &Manifest) -> String {
    let mut faults = manifest.spec.faults();
    let first = faults.next().map(|fault| {
        let relay = if fault.mechanism == Some(Mechanism::Relay) { " through a relay" } else { "" };
        let shape = if fault.shape == Shape::Step { String::new() } else { format!(" ({})", fault.shape) };
        let target = target(fault, manifest, None);
        let place = narrowed_traffic(fault, &target, manifest, None).unwrap_or(target);
        format!("{} on {place}{shape}{relay}", stretches::noun(fault.effect))
    });
    first.into_iter().chain(faults.map(|fault| describe(fault, manifest, None))).collect::<Vec<_>>().join(", plus ")
}

/// Whether a run's faults last from its start to its end.
pub(super) fn is_whole_run(manifest: &Manifest) -> bool {
    let mut faults = manifest.spec.faults();
    manifest.imported.is_none()
        && faults.all(|fault| fault.at_ms == 0 && fault.for_ms.is_none() && !fault.effect.is_maintenance())
}

/// Says how long the faults were planned to last, from the first start to the last end; `None` for maintenance.
pub(super) fn describe_length(manifest: &Manifest) -> Option<String> {
    let end_ns = manifest.clock.workload_end_ns;
    let events: Vec<_> = manifest.spec.faults().map(|fault| planned_event(fault, end_ns)).collect::<Option<_>>()?;
    let window = Phases::derive(&events, 0, end_ns).window().filter(|_| manifest.imported.is_none())?;
    Some(format!("faults last {}", value(Unit::Ms, length_ms(window))))
}

/// Says how much of the phase `during` had a fault, if pulses or separate faults leave gaps in it.
fn time_in_force(manifest: &Manifest, events: &[FaultEvent]) -> Option<String> {
    let end_ns = manifest.clock.workload_end_ns;
    let events: Vec<FaultEvent> = if events.is_empty() {
        manifest.spec.faults().map(|fault| planned_event(fault, end_ns)).collect::<Option<_>>()?
    } else {
        events.to_vec()
    };
    let phases = Phases::derive(&events, 0, end_ns);
    let whole_ms = length_ms(phases.window()?);
    let in_force_ms: f64 = phases.windows_in_force(&events).into_iter().map(length_ms).sum();
    let [in_force, whole] = [in_force_ms, whole_ms].map(|ms| value(Unit::Ms, ms));
    (in_force_ms < IN_FORCE_SHARE_MIN * whole_ms).then(|| format!(", in force for {in_force} of {whole}"))
}

fn length_ms(window: Window) -> f64 {
    (window.to_ns - window.from_ns) as f64 / 1e6
}

/// Returns the row of a fault that keeps to its schedule; `None` for maintenance, whose length is not planned.
fn planned_event(fault: &FaultSpec, end_ns: i64) -> Option<FaultEvent> {
    let from_ns = ms_to_ns(fault.at_ms);
    let to_ns = match fault.for_ms {
        Some(for_ms) => from_ns.saturating_add(ms_to_ns(for_ms)),
        None if fault.effect.is_maintenance() => return None,
        None => end_ns,
    };
    Some(FaultEvent {
        shape: Some(fault.shape.to_string()),
        asked_ns: from_ns,
        applied_ns: Some(from_ns),
        asked_clear_ns: Some(to_ns),
        cleared_ns: Some(to_ns),
        ..FaultEvent::default()
    })
}

fn ms_to_ns(ms: u64) -> i64 {
    (ms as f64 * 1e6) as i64
}

/// Returns a sentence about a fault that was in force, but is not known to have acted on anything.
pub fn idle_caveat(events: &[FaultEvent]) -> Option<String> {
    Some(format!("{}.", capitalized(&describe_idle(idle_fault(events)?))))
}

pub(super) fn describe_idle(event: &FaultEvent) -> String {
    format!("the {} fault had no confirmed effect: {}", event.kind, one_line(&event.evidence))
}

/// Describes one fault of a run: its strength, its target, and whatever narrows it.
pub fn describe(fault: &FaultSpec, manifest: &Manifest, event: Option<&FaultEvent>) -> String {
    let target = target(fault, manifest, event);
    let traffic = narrowed_traffic(fault, &target, manifest, event);
    let place = traffic.as_ref().unwrap_or(&target);
    let length = fault.for_ms.map_or(String::new(), |ms| format!(" for {}", exact_duration(ms * 1000)));
    let severity = fault.effect.severity().unwrap_or(0.0);
    let what = match fault.effect {
        Effect::Delay { delay_us, jitter_us, .. } => format!("{} of delay on {place}", delay(delay_us, jitter_us)),
        Effect::Loss { .. } => format!("{severity} % packet loss on {place}"),
        Effect::Gemodel { .. } => format!("{severity:.2} % packet loss in bursts on {place}"),
        Effect::Rate { .. } => format!("a limit of {severity} Mbit/s on {place}"),
        Effect::Duplicate { .. } => format!("{severity} % of packets duplicated on {place}"),
        Effect::Corrupt { .. } => format!("{severity} % of packets corrupted on {place}"),
        Effect::Reorder { delay_us, .. } => {
            format!("{severity} % of packets reordered (the rest delayed by {}) on {place}", exact_duration(delay_us))
        }
        Effect::Partition if traffic.is_some() => format!("{place} blocked{length}"),
        Effect::Partition => format!("{target} cut off{length}"),
        Effect::Pause => format!("{target} paused{length}"),
        Effect::Kill => format!("{target} down{length}"),
        Effect::Cpu { .. } => format!("{target} limited to {severity} % of a CPU"),
        Effect::Fsync { delay_us, jitter_us, .. } => {
            format!("{} of fsync delay on {target}", delay(delay_us, jitter_us))
        }
        Effect::Pass => format!("a pass-through fault (packets unchanged) on {place}"),
        Effect::Null => format!("a null (no-op) fault on {place}"),
        Effect::Maintain { task } => describe_task(task, &target),
    };
    match fault.shape {
        Shape::Step => what,
        Shape::Ramp { rise_ms } => format!("{what} (ramped up over {})", exact_duration(rise_ms * 1000)),
        Shape::Pulse { on_ms, off_ms } => format!(
            "{} in pulses ({} on, {} off)",
            what.trim_end_matches(&length),
            exact_duration(on_ms * 1000),
            exact_duration(off_ms * 1000)
        ),
    }
}

/// Describes the link or the traffic that a fault is limited to.
fn narrowed_traffic(
    fault: &FaultSpec,
    target: &str,
    manifest: &Manifest,
    event: Option<&FaultEvent>,
) -> Option<String> {
    let link = fault.peer.as_ref().map(|peer| link(fault, target, &describe_peer(peer, manifest, event)));
    link.or_else(|| traffic(fault, target))
}

/// A task may last milliseconds or minutes, which decides what a share of its requests means.
fn task_length(rows: &[&FaultEvent]) -> Option<String> {
    Some(format!(" lasting {}", value(Unit::Ms, task_ms(rows)?)))
}

/// Returns how long the task with these rows lasted.
pub(crate) fn task_ms(rows: &[&FaultEvent]) -> Option<f64> {
    Some(rows.last()?.cleared_ns?.saturating_sub(rows.first()?.applied_ns?) as f64 / 1e6)
}

fn describe_task(task: Maintenance, target: &str) -> String {
    match task {
        Maintenance::Defrag => format!("a defragmentation of {target}"),
        Maintenance::Compact => format!("a compaction through {target}"),
        Maintenance::Snapshot => format!("a backup through {target}"),
        Maintenance::MoveLeader => format!("a transfer of leadership to {target}"),
        Maintenance::Restart => format!("a restart of {target}"),
        Maintenance::Upgrade { to } => format!("an upgrade of {target} to {to}"),
        Maintenance::Replace => format!("a replacement of {target}"),
        Maintenance::Burst { kind, clients } => {
            let requests = if kind == BurstKind::Write { "writes" } else { "large reads" };
            format!("a burst of {requests} from {} to {target}", counted(clients, "client"))
        }
    }
}

fn target(fault: &FaultSpec, manifest: &Manifest, event: Option<&FaultEvent>) -> String {
    let cluster = &manifest.cluster;
    let is_whole = manifest.imported.is_none() && manifest.spec.cluster.backend != Backend::Endpoints;
    let voters = cluster.voters.or(is_whole.then_some(cluster.members.len()));
    let role = match (&fault.target, event.map(|event| event.role.as_str())) {
        _ if !manifest.knows("spec.fault.target") => return "an unknown member".to_owned(),
        _ if voters == Some(1) => {
            return "the only member".to_owned();
        }
        _ if fault.follow_leader => return "each successive leader".to_owned(),
        (Target::All, _) => return "every member".to_owned(),
        (Target::AllButLeader, _) => return "every follower".to_owned(),
        (Target::Zone { name, members }, _) => return zone(name, members, event.and(leader(manifest))),
        (Target::Used, Some("leader")) => "the leader that the application used",
        (Target::Used, Some("follower")) => "the follower that the application used",
        (Target::Used, _) => "the member that the application used",
        (Target::OtherFollower, _) => "another follower",
        (Target::Leader, _) | (_, Some("leader")) => "the leader",
        (Target::Follower, _) | (_, Some("follower")) if voters == Some(2) => "the only follower",
        (Target::Follower, _) | (_, Some("follower")) => "a follower",
        (Target::Member(name), _) => return name.clone(),
    };
    with_name(role, manifest, event.map(|event| event.target))
}

fn describe_peer(peer: &Peer, manifest: &Manifest, event: Option<&FaultEvent>) -> String {
    let role = match (peer, event.and(leader(manifest))) {
        (Peer::Zone { name, members }, leader) => return zone(name, members, leader),
        (Peer::Member(name), None) => return name.clone(),
        (Peer::Member(name), Some(leader)) if name != leader => "a follower",
        (Peer::Member(_) | Peer::Leader, _) => "the leader",
        (Peer::OtherFollower, _) => "another follower",
    };
    with_name(role, manifest, event.and_then(|event| event.peer))
}

/// Returns the leader at the injection. The manifest has it for only one fault.
fn leader(manifest: &Manifest) -> Option<&str> {
    manifest.leaders.injection.filter(|_| manifest.spec.also.is_empty()).map(|index| manifest.member_name(index))
}

fn with_name(role: &str, manifest: &Manifest, index: Option<i8>) -> String {
    let member = index.and_then(|index| manifest.cluster.members.get(usize::try_from(index).ok()?));
    member.map_or(role.to_owned(), |member| format!("{role} ({})", member.name))
}

fn zone(name: &str, members: &[String], leader: Option<&str>) -> String {
    let count = members.len() as u64;
    let roles = match leader {
        None => counted(count, "member"),
        Some(leader) if members.iter().all(|member| member != leader) => counted(count, "follower"),
        Some(_) if count == 1 => "the leader".to_owned(),
        Some(_) => format!("the leader and {}", counted(count - 1, "follower")),
    };
    format!("zone {name} ({roles})")
}

fn link(fault: &FaultSpec, target: &str, peer: &str) -> String {
    match fault.direction {
        Direction::Egress => format!("the link from {target} to {peer}"),
        Direction::Ingress => format!("the link from {peer} to {target}"),
        Direction::Both => format!("the link between {target} and {peer}"),
    }
}

/// Describes the traffic that is hit, unless that is the default of the fault's kind.
fn traffic(fault: &FaultSpec, target: &str) -> Option<String> {
    let direction = match (fault.direction, fault.effect) {
        (Direction::Ingress, _) => "incoming ",
        (Direction::Egress, Effect::Partition) => "outgoing ",
        (Direction::Both, Effect::Partition) | (Direction::Egress, _) => "",
        (Direction::Both, _) => "incoming and outgoing ",
    };
    let scope = match fault.scope {
        Scope::All => "",
        Scope::Peers => "peer ",
        Scope::Clients => "client ",
    };
    (!direction.is_empty() || !scope.is_empty()).then(|| format!("the {direction}{scope}traffic of {target}"))
}

fn delay(delay_us: u64, jitter_us: u64) -> String {
    if jitter_us == 0 {
        exact_duration(delay_us)
    } else {
        format!("{} ± {}", exact_duration(delay_us), exact_duration(jitter_us))
    }
}
