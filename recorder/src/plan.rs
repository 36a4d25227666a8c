//! Turns command-line arguments and plan files into validated run specs ([`RunSpec`]).

mod app;
pub(crate) mod bench;
pub(crate) mod changes;
pub(crate) mod conditions;
pub(crate) mod etcd;
mod fault;
pub(crate) mod file;
pub(crate) mod find;
pub(crate) mod ignored;
pub(crate) mod load;
mod other_clients;
mod parts;
pub(crate) mod precision;
pub(crate) mod presets;
mod range;
pub(crate) mod small_clusters;
pub(crate) mod sweep;
#[cfg(test)]
mod tests;
pub(crate) mod tune;
pub(crate) mod value_size;

use recorder_engine::run::PlannedRun;
use recorder_system::error::{OptionError, Result};
use recorder_system::units::{Millis, Percent};
use run_folder::Label;

use run_folder::spec::{
    Attachment, ClientPlace, ClusterSpec, Effect, FaultSpec, Load, Loopback, Mechanism, Pacing, RunSpec, Target,
    WorkloadSpec,
};

use crate::cli::fault::FaultArgs;
use crate::cli::{FaultKind, LoadArgs, Places, RunOptions, SharedOptions, SlowFollowerCommand, SlowLeaderCommand};
use fault::WindowOptions;
use parts::workload;
pub(crate) use parts::{DB_BYTES_MAX, DB_BYTES_MIN, OPEN_CONCURRENCY, OWN_OPEN_CONCURRENCY};

/// Returns a run of `spec` with the paths that the options give.
pub(crate) fn planned_run(command: &str, spec: RunSpec, places: &Places) -> PlannedRun {
    PlannedRun {
        command: command.to_owned(),
        is_benchmark: command == bench::COMMAND,
        follows_repeats: false,
        later_bytes: 0,
        spec,
        results: places.dir.clone(),
        data_folder: places.data_folder(),
        keep_raw: places.keep_raw,
        sweep: None,
        reproduces: None,
        filled_databases: None,
        is_temporary: false,
        requires_congestion_control: false,
        has_independent_faults: false,
    }
}

/// Length of a slow-leader run without a given one.
const SLOW_LEADER_DEFAULT_MS: u64 = 120_000;
/// Number of puts that `slow-leader` and `slow-follower` pace evenly.
const SCRIPT_OPERATIONS: u64 = 10_000;
/// Number of clients in the older scripts.
const SCRIPT_CLIENTS: u32 = 10;
const RUN_DEFAULT_MS: u64 = 30_000;
/// The default load next to an application: enough to measure etcd, and too little to disturb it.
const APP_RATE_PER_S: f64 = 20.0;
/// Limits that keep memory use and arithmetic safe, far beyond what one machine can generate.
const OPERATIONS_MAX: u64 = 10_000_000_000;
const RATE_PER_S_MAX: u64 = 1_000_000;
const RATE_PER_S_MIN: f64 = 0.01;

/// Plans `recorder run`.
pub(crate) fn run(label: &Label, options: &RunOptions) -> Result<PlannedRun, OptionError> {
    find::refuse_range(options)?;
    let shared = &options.shared;
    let mut workload = run_workload(options)?;
    let args = FaultArgs::from_cli(options.fault, options.value.as_ref(), "--value", options.target.clone(), shared);
    let at_ms = options.at.unwrap_or_default().0;
    let for_ms = options.lasting.map(|lasting| lasting.0);
    let first = first_fault(&args, shared)?.map(|fault| FaultSpec { at_ms, for_ms, ..fault });
    if first.is_none() {
        check_without_fault(options)?;
        // Without --fault, the first task has the target.
        if options.fault != FaultKind::None || options.tasks.is_empty() {
            place_clients_at(&options.target, &mut workload, shared)?;
        }
    }
    let names = WindowOptions { first: first.is_some().then_some(["--at", "--for"]), duration: "--duration" };
    let faults = first.into_iter().chain(fault::additional(options)?).collect();
    planned("run", label, workload, faults, shared, names)
}

/// Plans a run with the workload and the cluster of `options`, and with generated faults.
pub(crate) fn run_with_faults(
    label: &Label,
    options: &RunOptions,
    faults: Vec<FaultSpec>,
) -> Result<PlannedRun, OptionError> {
    let names = WindowOptions { first: Some(["--at", "--for"]), duration: "--duration" };
    planned("run", label, run_workload(options)?, faults, &options.shared, names)
}

fn run_workload(options: &RunOptions) -> Result<WorkloadSpec, OptionError> {
    let RunOptions { operations, load, .. } = *options;
    let has_app = options.shared.app.is_some();
    let sets_load = options.pacing.is_some() || operations.is_some() || load.is_some();
    let rate = options.rate.or((has_app && !sets_load).then_some(APP_RATE_PER_S));
    let rate_option = match (rate, load) {
        (Some(_), Some(_)) => {
            return Err(OptionError::new("--load", "cannot be used with --rate").hint("use only one of them"));
        }
        (Some(_), None) => Some("--rate"),
        (None, Some(_)) => Some("--load"),
        (None, None) => None,
    };
    let duration_ms = match options.duration {
        Some(Millis(0)) => {
            return Err(OptionError::new("--duration", "must be greater than 0")
                .hint("set the length of the run, for example --duration 30s"));
        }
        Some(Millis(duration_ms)) => Some(duration_ms),
        None if operations.is_some() && rate_option.is_none() => None,
        None => Some(default_run_ms(options)),
    };
    check_operations(operations)?;
    if load.is_some_and(|load| load.0 <= 0.0) {
        return Err(OptionError::new("--load", "must be greater than 0%"));
    }
    let pacing = choose_pacing(options.pacing, rate_option)?;
    if let Some(rate) = rate {
        check_rate(rate, duration_ms)?;
    }
    if let (Some(_), Some(option)) = (operations, rate_option) {
        let cause = format!("cannot be used with {option}");
        return Err(OptionError::new("--operations", cause).hint("use --duration to limit the run"));
    }
    if pacing == Pacing::Even {
        let (Some(operations), Some(duration_ms)) = (operations, duration_ms) else {
            return Err(OptionError::new("--pacing", "even requires both --operations and --duration"));
        };
        if operations * 1000 > RATE_PER_S_MAX * duration_ms {
            let cause = format!("divided by --duration exceeds the limit of {RATE_PER_S_MAX} operations per second");
            return Err(OptionError::new("--operations", cause));
        }
    }
    let workload = WorkloadSpec {
        duration_ms,
        operations,
        rate_per_s: rate,
        load: load.map(|Percent(percent)| Load { percent, capacity_per_s: 0.0, capacity_run: String::new() }),
        ..workload(pacing, &options.shared)?
    };
    let needs_end =
        workload.leases.map(|_| "--leases").or(workload.lock.map(|_| "--candidates")).or(has_app.then_some("--app"));
    if let (Some(option), None) = (needs_end, duration_ms) {
        return Err(OptionError::new(option, "requires a run with a fixed duration").hint("add --duration 30s"));
    }
    Ok(workload)
}

/// Checks `--pacing` against the option that sets a rate, if one was given.
fn choose_pacing(requested: Option<Pacing>, rate_option: Option<&str>) -> Result<Pacing, OptionError> {
    match (requested, rate_option) {
        (None, None) => Ok(Pacing::Closed),
        (None, Some(_)) => Ok(Pacing::Constant),
        (Some(Pacing::Constant | Pacing::Poisson), None) => {
            Err(OptionError::new("--pacing", "requires a rate when set to constant or poisson").hint("add --rate 200"))
        }
        (Some(Pacing::Closed | Pacing::Even), Some(option)) => {
            Err(OptionError::new(option, "can only be used with --pacing constant or poisson"))
        }
        (Some(pacing), _) => Ok(pacing),
    }
}

/// Plans the workload of `slow-leader` and `slow-follower`.
fn script_workload(load: &LoadArgs, duration_ms: u64, shared: &SharedOptions) -> Result<WorkloadSpec, OptionError> {
    let pacing = choose_pacing(load.pacing, load.rate.map(|_| "--rate"))?;
    if let Some(rate) = load.rate {
        check_rate(rate, Some(duration_ms))?;
    }
    let mut workload = workload(pacing, shared)?;
    if pacing == Pacing::Closed && shared.concurrency.is_none() {
        workload.concurrency = SCRIPT_CLIENTS;
    }
    Ok(WorkloadSpec {
        duration_ms: Some(duration_ms),
        operations: (pacing == Pacing::Even).then_some(SCRIPT_OPERATIONS),
        rate_per_s: load.rate,
        ..workload
    })
}

/// Returns the default length of a run. With an application it counts from the fault's end, after which harm may come.
fn default_run_ms(options: &RunOptions) -> u64 {
    let fault_end_ms = options.at.unwrap_or_default().0 + options.lasting.unwrap_or_default().0;
    RUN_DEFAULT_MS + if options.shared.app.is_some() { fault_end_ms } else { 0 }
}

fn check_operations(operations: Option<u64>) -> Result<(), OptionError> {
    if operations.is_some_and(|operations| !(1..=OPERATIONS_MAX).contains(&operations)) {
        return Err(OptionError::new("--operations", format!("must be between 1 and {OPERATIONS_MAX}")));
    }
    Ok(())
}

fn check_rate(rate: f64, duration_ms: Option<u64>) -> Result<(), OptionError> {
    if !(RATE_PER_S_MIN..=RATE_PER_S_MAX as f64).contains(&rate) {
        let cause = format!("must be between {RATE_PER_S_MIN} and {RATE_PER_S_MAX} operations per second");
        return Err(OptionError::new("--rate", cause));
    }
    if duration_ms.is_some_and(|duration_ms| rate * (duration_ms as f64) < 1000.0) {
        return Err(OptionError::new("--rate", "is too low to send even one operation during the run")
            .hint("increase --rate or the duration"));
    }
    Ok(())
}

/// Returns the fault that a run's own options describe, without its window.
fn first_fault(args: &FaultArgs, shared: &SharedOptions) -> Result<Option<FaultSpec>, OptionError> {
    let Some(fault) = args.spec()? else { return Ok(None) };
    fault::resolve_names(fault, ["--target", "--peer"], shared).map(Some)
}

/// Plans `recorder slow-leader`.
pub(crate) fn slow_leader(args: &SlowLeaderCommand) -> Result<PlannedRun, OptionError> {
    let shared = &args.shared;
    let Millis(at_ms) = args.inject_at_seconds;
    let Millis(for_ms) = args.duration_seconds;
    let fault = FaultArgs::from_cli(args.fault_type, Some(&args.delay_value), "delay_value", Target::Leader, shared);
    let fault = first_fault(&fault, shared)?.map(|fault| FaultSpec { at_ms, for_ms: Some(for_ms), ..fault });
    if fault.is_some() && for_ms == 0 {
        return Err(OptionError::new("duration_seconds", "must be greater than 0")
            .hint("set how long the fault lasts, or use the fault type `none` to run without a fault"));
    }
    let duration_ms = match at_ms + for_ms + at_ms {
        0 => SLOW_LEADER_DEFAULT_MS,
        duration_ms => duration_ms,
    };
    let workload = script_workload(&args.load, duration_ms, shared)?;
    let names = WindowOptions { first: Some(["inject_at_seconds", "duration_seconds"]), duration: "the run duration" };
    planned("slow-leader", &args.label, workload, fault.into_iter().collect(), shared, names)
}

/// Plans `recorder slow-follower`.
pub(crate) fn slow_follower(args: &SlowFollowerCommand) -> Result<PlannedRun, OptionError> {
    let shared = &args.shared;
    let Millis(duration_ms) = args.duration_s;
    if duration_ms == 0 {
        return Err(OptionError::new("duration_s", "must be greater than 0")
            .hint("set the length of the run in seconds, for example 30"));
    }
    let fault = FaultArgs::from_cli(args.fault_type, Some(&args.fault_value), "fault_value", Target::Follower, shared);
    let fault = first_fault(&fault, shared)?.map(|fault| FaultSpec { at_ms: args.inject_at_s.0, ..fault });
    let workload = script_workload(&args.load, duration_ms, shared)?;
    let names = WindowOptions { first: Some(["inject_at_s", "the window"]), duration: "duration_s" };
    planned("slow-follower", &args.label, workload, fault.into_iter().collect(), shared, names)
}

/// Joins the parts of a run and checks their combination.
fn planned(
    command: &str,
    label: &Label,
    mut workload: WorkloadSpec,
    mut faults: Vec<FaultSpec>,
    shared: &SharedOptions,
    names: WindowOptions,
) -> Result<PlannedRun, OptionError> {
    app::check_used_targets(&mut faults, &workload, shared)?;
    fault::check_windows(&faults, workload.duration_ms, names)?;
    if let Some(fault) = faults.iter().find(|fault| matches!(fault.target, Target::All | Target::AllButLeader))
        && workload.attachment == Attachment::HealthyFollower
    {
        let cause = format!("--target {} leaves no healthy follower to connect to", fault.target);
        return Err(OptionError::invalid("--attach", cause)
            .value(&workload.attachment)
            .hint("use a different --attach or --target"));
    }
    let nodes = shared.nodes.unwrap_or_default().0;
    let conditions = conditions::spec(&shared.conditions, nodes)?;
    fault::check_conflicts(&faults, conditions.leader.as_deref(), shared)?;
    if conditions.places_clients() && workload.client_at.is_in_member() {
        return Err(OptionError::invalid(
            "--client-at",
            "the location of the clients is already set by --zone or --rtt",
        )
        .hint("use only one of them"));
    }
    if let (Attachment::Target, Some(Target::Zone { members, .. })) =
        (&workload.attachment, faults.first().map(|fault| &fault.target))
    {
        workload.attachment = Attachment::Member(members[0].clone());
    }
    let mut mechanisms = faults.iter().map(|fault| fault.mechanism).chain([shared.mechanism]);
    let loopback = mechanisms.any(|mechanism| mechanism == Some(Mechanism::Relay)).then_some(Loopback::Relay);
    let also = faults.split_off(faults.len().min(1));
    let spec = RunSpec {
        label: label.clone(),
        seed: shared.seed.unwrap_or_else(drawn_seed),
        // Replaced once the cluster is known.
        cluster: ClusterSpec {
            database: parts::database(shared)?,
            conditions,
            congestion_control: shared.conditions.congestion_control,
            loopback,
            ..ClusterSpec::sandbox(nodes)
        },
        workload,
        fault: faults.pop(),
        also,
    };
    let requires_congestion_control = shared.conditions.congestion_control.is_some();
    Ok(PlannedRun { requires_congestion_control, ..planned_run(command, spec, &shared.places) })
}

/// Returns a random seed of 32 bits, short enough to be typed again.
pub(crate) fn drawn_seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    u64::from(now.subsec_nanos() ^ (now.as_secs() as u32).rotate_left(16) ^ std::process::id())
}

/// Refuses options that require a fault, in a run without one.
fn check_without_fault(options: &RunOptions) -> Result<(), OptionError> {
    let shared = &options.shared;
    let given = first_given([
        ("--value", options.value.is_some()),
        ("--at", options.at.is_some()),
        ("--for", options.lasting.is_some()),
        ("--shape", shared.shape.is_some()),
        ("--follow-leader", shared.follow_leader),
        ("--peer", shared.peer.is_some()),
    ]);
    if let (Some(option), FaultKind::None) = (given, options.fault) {
        return Err(
            OptionError::new(option, "requires a fault").hint("add a fault, for example --fault delay --value 100ms")
        );
    }
    if !options.also.is_empty() {
        return Err(OptionError::new("--also", "requires --fault")
            .hint("set the first fault with --fault, for example --fault delay --value 100ms"));
    }
    Ok(())
}

/// Puts the clients of a run without a fault where they would be with a fault on `target`. Nothing needs to change for
/// a follower, which the engine assumes, and which also stands for several targets.
fn place_clients_at(target: &Target, workload: &mut WorkloadSpec, shared: &SharedOptions) -> Result<(), OptionError> {
    if workload.attachment != Attachment::Target && workload.client_at != ClientPlace::Target {
        return Ok(());
    }
    let fault = fault::resolve_names(FaultSpec::new(Effect::Null, target.clone()), ["--target", "--peer"], shared)?;
    let attachment = match &fault.target {
        Target::Leader => Attachment::Leader,
        Target::Member(name) => Attachment::Member(name.clone()),
        Target::Zone { members, .. } => Attachment::Member(members[0].clone()),
        Target::Follower | Target::OtherFollower | Target::All | Target::AllButLeader | Target::Used => return Ok(()),
    };
    if workload.attachment == Attachment::Target {
        workload.attachment = attachment;
    }
    if workload.client_at == ClientPlace::Target {
        workload.client_at = ClientPlace::AssumedTarget(fault.target);
    }
    Ok(())
}

/// Returns the first of these options that is given.
pub(crate) fn first_given<const N: usize>(options: [(&'static str, bool); N]) -> Option<&'static str> {
    options.into_iter().find_map(|(option, is_given)| is_given.then_some(option))
}
