//! Prints a description of a run before it starts, and its results afterwards.

use std::io::{self, IsTerminal};

use findings::Quantity;
use findings::recording::{RunLine, RunVerdict, judge_run};
use findings::text::numbers::counted;
use findings::text::{self, interference};
use recorder_system::error::Result;
use run_folder::in_words::{beside_the_mix, imitation_caveat};
use run_folder::shell::dir_option;
use run_folder::spec::{Attachment, Backend, ClientPlace, FaultSpec, Loopback, Mechanism, Pacing};
use run_folder::{Manifest, RunFolder, RunSpec};

use crate::launch::outlook;
use crate::launch::progress::SweepProgress;
use crate::ui::terminal;

/// Findings of more, in a run and its baselines together, would take seconds and over 100 MB.
/// `analyze verdict` has them for any run.
const OPERATIONS_MAX: u64 = 5_000_000;
/// The line of a larger run would keep the next one waiting.
const LINE_OPERATIONS_MAX: u64 = 4 * OPERATIONS_MAX;

/// Prints what was recorded: the folder on standard output, everything else on standard error.
pub(crate) fn print_result(folder: &RunFolder) -> Result<()> {
    let manifest = folder.manifest()?;
    print_findings(folder, &manifest)?;
    for event in run_folder::reader::faults(folder)? {
        let member = manifest.member_name(event.target as usize);
        if event.mechanism == Mechanism::Request.as_str() {
            let took_s =
                event.cleared_ns.zip(event.applied_ns).map_or(0.0, |(to_ns, from_ns)| (to_ns - from_ns) as f64 / 1e9);
            let (kind, role, from_s) = (&event.kind, in_brackets(&event.role), event.asked_ns as f64 / 1e9);
            terminal::line(format_args!(
                "{kind} on {member}{role} at {from_s:.1} s took {took_s:.3} s: {}",
                event.evidence
            ));
            continue;
        }
        let fault = match (event.number, manifest.spec.faults().count()) {
            (Some(number), 2..) => format!("fault {} ({})", number + 1, event.kind),
            _ => "fault".to_owned(),
        };
        let judged = if event.confirmed == Some(true) { "confirmed" } else { "in force without a confirmed effect" };
        let role = in_brackets(&event.role);
        let link =
            event.peer.map_or(String::new(), |peer| format!(", link to {}", manifest.member_name(peer as usize)));
        terminal::line(format_args!("{fault} {judged} on {member}{role}{link}: {}", event.evidence));
        if let (Some(applied_ns), Some(cleared_ns)) = (event.applied_ns, event.cleared_ns) {
            let is_pulsed = event.shape.as_ref().is_some_and(|shape| shape.starts_with("pulse"));
            let pulses = if is_pulsed { " in pulses" } else { "" };
            // Without a requested end, the actual end counts as requested.
            let asked_clear_ns = event.asked_clear_ns.unwrap_or(cleared_ns);
            let late_ms = |time_ns: i64, asked_ns: i64| (time_ns - asked_ns) as f64 / 1e6;
            terminal::line(format_args!(
                "  active{pulses} from {:.3} s to {:.3} s (injected {:.1} ms and removed {:.1} ms later than planned)",
                applied_ns as f64 / 1e9,
                cleared_ns as f64 / 1e9,
                late_ms(applied_ns, event.asked_ns),
                late_ms(cleared_ns, asked_clear_ns)
            ));
        }
    }
    for warning in &manifest.warnings {
        terminal::line(format_args!("warning: {warning}"));
    }
    if manifest.command == "slow-leader" && manifest.spec.workload.pacing != Pacing::Closed {
        terminal::line(
            "note: a fixed rate shows only whether the cluster kept up; to measure lost throughput, record with --pacing \
             closed, the default of slow-follower",
        );
    }
    terminal::line(totals(&manifest));
    terminal::result_path(folder.dir())
}

/// Prints what the run's clients experienced.
fn print_findings(folder: &RunFolder, manifest: &Manifest) -> Result<()> {
    let dir = folder.dir().parent().map(dir_option).unwrap_or_default();
    let hint = format!("`analyze verdict --pattern {}{dir}`", manifest.spec.label);
    let load = interference::describe(manifest).map(|load| format!("note: {load}"));
    let Some(RunVerdict { mut findings, headline, notes }) = judge_run(folder, OPERATIONS_MAX)? else {
        load.into_iter().for_each(terminal::line);
        terminal::line(format_args!(
            "note: the run is too large to summarize automatically; run {hint} to see the results"
        ));
        return Ok(());
    };
    let has_fault = manifest.spec.fault.is_some();
    let has_latency = has_fault && findings.iter().any(|finding| finding.quantity == Quantity::MEDIAN);
    if has_latency || findings.iter().any(|finding| finding.is_harm() || finding.split.is_some()) {
        terminal::line(&headline.text);
    }
    findings.retain(|finding| {
        has_fault || finding.is_harm() || !finding.quantity.is_about_requests() || finding.quantity.is_app()
    });
    terminal::table(&text::titled(&[text::lines(&findings), headline.lines].concat()));
    load.into_iter().for_each(terminal::line);
    if let Some(caveat) = imitation_caveat(&manifest.spec.workload) {
        terminal::line(format_args!("  simulated clients: {caveat}"));
    }
    if has_latency {
        terminal::line(format_args!("run {hint} to also check consistency and disks"));
    }
    for note in notes {
        terminal::line(format_args!("note: {note}"));
    }
    Ok(())
}

fn in_brackets(role: &str) -> String {
    if role.is_empty() { String::new() } else { format!(" ({role})") }
}

fn totals(manifest: &Manifest) -> String {
    let rate = manifest.generator.as_ref().map_or(0.0, |generator| generator.achieved_rate_per_s);
    format!(
        "finished: {} recorded, {rate:.0} acknowledged per second after the warm-up",
        counted(manifest.rows.operations, "operation")
    )
}

/// Prints one line about a recorded run of a sweep, and the warnings that no earlier run had, on standard error.
pub(crate) fn print_result_in_sweep(folder: &RunFolder, sweep_progress: SweepProgress) -> Result<()> {
    let manifest = folder.manifest()?;
    let RunLine { effect, overload } = if manifest.rows.operations <= LINE_OPERATIONS_MAX {
        RunLine::read(folder, &manifest)?
    } else {
        RunLine { effect: totals(&manifest), overload: None }
    };
    let mut line = format!("{} {}: {effect}", sweep_progress.numbered(), manifest.spec.label);
    let load = interference::describe(&manifest);
    if load.is_some() {
        line += "; disturbed";
    }
    if !manifest.warnings.is_empty() {
        line += &format!("; {}", counted(manifest.warnings.len(), "warning"));
    }
    // A terminal shows the time while the next run records.
    if !io::stderr().is_terminal() {
        line += &format!(" ({})", sweep_progress.outlook());
    }
    terminal::line(line);
    let idle_fault = text::fault::idle_caveat(&run_folder::reader::faults(folder)?);
    if let Some(caveat) = idle_fault {
        terminal::line(format_args!("warning: {caveat}"));
    }
    for warning in load.iter().chain(&manifest.warnings) {
        terminal::line_once_per_wording(&format!("warning: {warning}"));
    }
    if let Some((overload, results)) = overload.zip(folder.dir().parent()) {
        outlook::warn_of_overload(&manifest, &overload, results);
    }
    outlook::warn_of_quota(&manifest, sweep_progress);
    Ok(())
}

/// Prints one line about a run that was measured for another run, on standard error.
pub(crate) fn print_totals(folder: &RunFolder) -> Result<()> {
    let manifest = folder.manifest()?;
    terminal::line(format_args!("{} in {}", totals(&manifest), folder.dir().display()));
    Ok(())
}

/// Describes a fault and its window.
fn fault_in_words(fault: &FaultSpec) -> String {
    let seconds = |ms: u64| format!("{} s", ms as f64 / 1000.0);
    if fault.effect.is_maintenance() && fault.for_ms.is_none() {
        return format!("{} on {} at {}", fault.in_words(), fault.target, seconds(fault.at_ms));
    }
    let end = match fault.for_ms {
        Some(for_ms) => format!("to {}", seconds(fault.at_ms + for_ms)),
        None => "to the end".to_owned(),
    };
    let target = match fault.follow_leader {
        true => "the current leader".to_owned(),
        false => fault.target.to_string(),
    };
    let link = fault.peer.as_ref().map_or(String::new(), |peer| format!(" (link to {peer})"));
    format!("{} on {target}{link} from {} {end}", fault.in_words(), seconds(fault.at_ms))
}

/// Describes a planned run in a sentence.
pub(crate) fn in_words(spec: &RunSpec, version: &str) -> String {
    let workload = &spec.workload;
    let seconds = |ms: u64| format!("{} s", ms as f64 / 1000.0);
    let amount = match (workload.operations, workload.duration_ms) {
        (Some(operations), Some(duration_ms)) => {
            format!("{} in {}", counted(operations, "operation"), seconds(duration_ms))
        }
        (Some(operations), None) => counted(operations, "operation"),
        (None, duration_ms) => seconds(duration_ms.unwrap_or(0)),
    };
    let load = match workload.pacing {
        Pacing::Closed => format!("closed loop with {}, {amount}", counted(workload.concurrency, "worker")),
        Pacing::Even => format!("{amount}, evenly paced"),
        Pacing::Constant => {
            let rate = (workload.rate_per_s.unwrap_or(0.0) * 1e4).round() / 1e4;
            format!("open loop, {rate} operations per second, {amount}")
        }
        Pacing::Poisson => {
            format!("open loop, {} operations per second (Poisson), {amount}", workload.rate_per_s.unwrap_or(0.0))
        }
    };
    let attached = match &workload.attachment {
        Attachment::RoundRobin if spec.cluster.backend == Backend::Endpoints => "round-robin".to_owned(),
        Attachment::RoundRobin => "round-robin over all members".to_owned(),
        Attachment::Balanced => "balanced across the reachable members".to_owned(),
        Attachment::Pinned => "each pinned to one member".to_owned(),
        Attachment::Leader => "connected to the leader".to_owned(),
        Attachment::Follower => "connected to a follower".to_owned(),
        Attachment::Target => "connected to the fault target".to_owned(),
        Attachment::HealthyFollower => "connected to a healthy follower".to_owned(),
        Attachment::Member(name) => format!("connected to {name}"),
    };
    let faults: Vec<_> = spec.faults().map(fault_in_words).collect();
    let fault = if faults.is_empty() { "no fault".to_owned() } else { faults.join(" and ") };
    let noun = if spec.cluster.backend == Backend::Endpoints { "endpoint" } else { "member" };
    let members = counted(spec.cluster.nodes, noun);
    let members = match spec.cluster.backend {
        Backend::Sandbox | Backend::Hosts => {
            let place = match spec.cluster.loopback {
                Some(Loopback::Relay) => "in a sandbox on loopback ports, through a relay",
                Some(Loopback::Direct) => "in a sandbox on loopback ports",
                None if spec.cluster.backend == Backend::Hosts => "on separate hosts",
                None => "in a sandbox",
            };
            match spec.cluster.etcd.settings() {
                settings if settings.is_empty() => format!("{members} running etcd {version} {place}"),
                settings => format!("{members} running etcd {version} ({settings}) {place}"),
            }
        }
        Backend::Docker => format!("{members} in containers"),
        Backend::Endpoints => members,
    };
    let conditions = &spec.cluster.conditions;
    let members = if conditions.is_empty() { members } else { format!("{members} with {conditions}") };
    let place = match &workload.client_at {
        ClientPlace::Auto | ClientPlace::Own => String::new(),
        ClientPlace::Host if spec.cluster.backend != Backend::Docker => String::new(),
        ClientPlace::Host => " from the host".to_owned(),
        ClientPlace::Target | ClientPlace::AssumedTarget(_) => " from the target's network".to_owned(),
        ClientPlace::Member(name) => format!(" from {name}'s network"),
    };
    format!(
        "{}: {members}; {load}, clients {attached}{place}{}; {fault}; seed {}",
        spec.label,
        beside_the_mix(workload),
        spec.seed
    )
}
