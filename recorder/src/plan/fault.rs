//! Checks that the faults of a run fit its cluster, its length, and each other.

use recorder_cluster::etcd::member_name;
use recorder_faults::faults::conflicts;
use recorder_faults::faults::netem::FAULTS_MAX;
use recorder_system::error::OptionError;
use recorder_system::units::Millis;
use run_folder::spec::{Effect, FaultKind, FaultSpec, Peer, Target, us_as_typed};

use super::conditions;
use super::parts::{check_member, named_members};
use crate::cli::values::OTHER_FOLLOWER;
use crate::cli::{RunOptions, SharedOptions};

/// The options that place the faults in a run, for messages.
#[derive(Debug, Clone, Copy)]
pub(super) struct WindowOptions {
    /// The start and the length of the first fault, unless it is a task of `--do`.
    pub(super) first: Option<[&'static str; 2]>,
    /// The length of the run.
    pub(super) duration: &'static str,
}

/// Returns the faults of `--also` and `--do`.
pub(super) fn additional(options: &RunOptions) -> Result<Vec<FaultSpec>, OptionError> {
    if options.also.len() >= usize::from(FAULTS_MAX) {
        return Err(OptionError::invalid("--also", format!("a run can have at most {FAULTS_MAX} faults")));
    }
    let also = options.also.iter().map(|fault| ("--also", fault.spec.clone()));
    let tasks = options.tasks.iter().map(|task| {
        // With --fault, --target belongs to that.
        let inherited = if options.fault == FaultKind::None { task.on_target(&options.target) } else { None };
        ("--do", inherited.unwrap_or_else(|| task.0.spec.clone()))
    });
    let mut faults = Vec::new();
    for (option, fault) in also.chain(tasks) {
        let is_role = matches!(&fault.target, Target::Member(name) if OTHER_FOLLOWER.contains(&name.as_str())
            && options.shared.conditions.zones.iter().all(|zone| zone.name != *name));
        let target = if is_role { Target::OtherFollower } else { fault.target.clone() };
        let fault = resolve_names(FaultSpec { target, ..fault }, ["target", "peer"], &options.shared);
        faults.push(fault.map_err(|error| OptionError::invalid(option, error))?);
    }
    Ok(faults)
}

/// Checks the names in a fault, and recognizes zones. Errors name the target and the peer by `options`.
pub(super) fn resolve_names(
    fault: FaultSpec,
    options: [&str; 2],
    shared: &SharedOptions,
) -> Result<FaultSpec, OptionError> {
    let fault = conditions::with_zones(fault, options, &shared.conditions.zones, shared.nodes.unwrap_or_default().0)?;
    check_members(&fault, options, named_members(shared))?;
    Ok(fault)
}

/// Refuses a target or a peer that is not a member.
fn check_members(fault: &FaultSpec, [target, peer]: [&str; 2], nodes: u8) -> Result<(), OptionError> {
    if let Target::Member(name) = &fault.target {
        check_member(target, name, nodes)?;
    }
    if let Some(Peer::Member(name)) = &fault.peer {
        check_member(peer, name, nodes)?;
    }
    Ok(())
}

/// Checks a disturbance of `recorder tune --survive`, for which the command chooses the start.
pub(super) fn check_disturbance(fault: &FaultSpec, nodes: u8) -> Result<(), OptionError> {
    check_members(fault, ["target", "peer"], nodes).map_err(|error| OptionError::invalid("--survive", error))?;
    let kind = fault.effect.kind();
    let (cause, hint) = match fault {
        FaultSpec { effect: Effect::Kill, .. } => (
            "no timeout setting can prevent an election after the leader is killed",
            "use a different fault, such as 'pause for=1s'; every trial already measures failover after a kill",
        ),
        FaultSpec { effect: Effect::Pass | Effect::Null, .. } => {
            ("this fault has no effect on the cluster", "use a fault such as 'pause for=1s'")
        }
        FaultSpec { effect: Effect::Maintain { .. }, .. } => {
            ("maintenance tasks are not supported here", "use a fault such as 'pause for=1s'")
        }
        FaultSpec { at_ms: 1.., .. } => {
            ("a start time cannot be set, because the fault is repeated at intervals", "remove `at=`")
        }
        FaultSpec { for_ms: None | Some(0), .. } => {
            ("the fault needs a duration", "add `for=`, for example 'pause for=1s'")
        }
        FaultSpec { follow_leader: true, .. } => (
            "follow-leader is not supported, because the target is selected again each time the fault is injected",
            "remove `follow-leader`",
        ),
        _ => return Ok(()),
    };
    Err(OptionError::invalid("--survive", cause).value(kind).hint(hint))
}

/// Checks that the windows of a run's faults lie within the run, and are long enough to have an effect.
pub(super) fn check_windows(
    faults: &[FaultSpec],
    duration_ms: Option<u64>,
    names: WindowOptions,
) -> Result<(), OptionError> {
    for (index, fault) in faults.iter().enumerate() {
        let option = if fault.effect.is_maintenance() { "--do" } else { "--also" };
        match names.first.filter(|_| index == 0) {
            Some(window) => check_window(fault, duration_ms, window, names.duration)?,
            None => check_window(fault, duration_ms, ["at", "for"], names.duration)
                .map_err(|error| OptionError::invalid(option, error))?,
        }
    }
    Ok(())
}

fn check_window(
    fault: &FaultSpec,
    duration_ms: Option<u64>,
    [at, lasting]: [&str; 2],
    duration: &str,
) -> Result<(), OptionError> {
    if let Some(duration_ms) = duration_ms {
        let past_the_end = format!("past the end of the run ({duration} is {} s)", duration_ms as f64 / 1e3);
        if fault.at_ms >= duration_ms {
            let at_s = fault.at_ms as f64 / 1e3;
            return Err(OptionError::invalid(at, format!("the fault would start at {at_s} s, {past_the_end}"))
                .hint("start the fault earlier, or make the run longer"));
        }
        if fault.for_ms.is_some_and(|for_ms| fault.at_ms + for_ms > duration_ms) {
            return Err(OptionError::invalid(lasting, format!("the fault would extend {past_the_end}"))
                .hint("shorten the fault, or make the run longer"));
        }
    }
    if fault.effect.is_burst() && fault.for_ms.is_none() {
        return Err(OptionError::invalid(lasting, "a read-burst or write-burst needs a duration")
            .hint("set how long the burst lasts, for example 10s"));
    }
    let Some(for_ms) = fault.for_ms else { return Ok(()) };
    if fault.effect.is_maintenance() && !fault.effect.is_burst() {
        return Err(OptionError::invalid(
            lasting,
            "a maintenance task runs until it completes, so it cannot have a duration",
        )
        .hint("remove the duration"));
    }
    if for_ms == 0 {
        return Err(OptionError::new(lasting, "must be greater than 0"));
    }
    if let Effect::Delay { delay_us, jitter_us, .. } | Effect::Fsync { delay_us, jitter_us, .. } = fault.effect
        && for_ms * 1000 <= delay_us + jitter_us
    {
        let cause =
            format!("({}) must be longer than the delay ({})", Millis(for_ms), us_as_typed(delay_us + jitter_us));
        return Err(OptionError::new(lasting, cause));
    }
    Ok(())
}

/// Refuses the conflicts between faults that are certain before the cluster runs.
pub(super) fn check_conflicts(
    faults: &[FaultSpec],
    leader: Option<&str>,
    shared: &SharedOptions,
) -> Result<(), OptionError> {
    let names: Vec<_> = (0..named_members(shared)).map(member_name).collect();
    conflicts::check(faults, &names, names.iter().position(|name| Some(name.as_str()) == leader))
}
