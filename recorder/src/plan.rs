//! Turns command-line arguments and plan files into validated run specs ([`RunSpec`]).

pub mod aim;
pub mod bench;
pub mod etcd;
mod fault;
pub mod file;
pub mod find;
mod other_clients;
mod parts;
pub mod precision;
pub mod presets;
mod range;
pub mod sweep;
#[cfg(test)]
mod tests;
pub mod tune;
pub mod value_size;

use std::path::PathBuf;

use run_folder::Label;
use run_folder::manifest::SweepPlace;
use run_folder::spec::{
    Attachment, Backend, ClusterSpec, EtcdSpec, FaultSpec, Load, Pacing, RunSpec, Target, WorkloadSpec,
};

use crate::cli::{FaultKind, Places, RunCommand, SharedOptions, SlowFollowerCommand, SlowLeaderCommand};
use crate::system::error::{Error, Result};
use crate::system::units;
use fault::FaultWords;
use parts::{attachment, named_members, parse_target, workload};

/// A run spec with the paths and options of this machine.
#[derive(Debug, Clone)]
pub struct PlannedRun {
    /// The subcommand that it comes from, as in `slow-leader`.
    pub command: String,
    /// The run's spec.
    pub spec: RunSpec,
    /// Its places on this machine, and the requested etcd.
    pub places: Places,
    /// Its position in a sweep.
    pub sweep: Option<SweepPlace>,
    /// Name of the run folder that it reproduces.
    pub reproduces: Option<String>,
    /// Where filled databases are kept for other runs.
    pub filled_databases: Option<PathBuf>,
    /// Whether the run folder is temporary and removed with the command.
    pub is_temporary: bool,
}

/// Folder beside the run folders, or in `--data-dir`, for the members' data during runs.
pub const DATA_FOLDER: &str = ".laggard-data";

impl PlannedRun {
    /// Returns a run of `spec` with these paths and options.
    pub fn new(command: &str, spec: RunSpec, places: &Places) -> Self {
        Self {
            command: command.to_owned(),
            spec,
            places: Places { etcd: places.etcd.clone().with_environment(), ..places.clone() },
            sweep: None,
            reproduces: None,
            filled_databases: None,
            is_temporary: false,
        }
    }

    /// Whether its rate is a share of a capacity that has yet to be measured.
    pub fn lacks_capacity(&self) -> bool {
        self.spec.workload.load.is_some() && self.spec.workload.rate_per_s.is_none()
    }

    /// Returns the folder for members' data, which all recorders share: each run has a folder of its own name in it.
    pub fn data_folder(&self) -> PathBuf {
        self.places.own_data_dir().unwrap_or(&self.places.dir).join(DATA_FOLDER)
    }
}

/// Length of a slow-leader run without a given one.
const SLOW_LEADER_DEFAULT_MS: u64 = 120_000;
/// Number of puts in a slow-leader run.
const SLOW_LEADER_OPERATIONS: u64 = 10_000;
const RUN_DEFAULT_MS: u64 = 30_000;
/// Limits that keep memory use and arithmetic safe, far beyond what one machine can generate.
const OPERATIONS_MAX: u64 = 10_000_000_000;
const RATE_PER_S_MAX: u64 = 1_000_000;
const RATE_PER_S_MIN: f64 = 0.01;

/// Plans `recorder run`.
pub fn run(typed: &RunCommand) -> Result<PlannedRun> {
    find::refuse_range(typed)?;
    let shared = &typed.shared;
    let duration_ms = match (&typed.duration, typed.operations) {
        (Some(text), _) => Some(units::seconds_ms("--duration", text)?),
        (None, Some(_)) if typed.rate.is_none() && typed.load.is_none() => None,
        (None, _) => Some(RUN_DEFAULT_MS),
    };
    if duration_ms == Some(0) {
        return Err(Error::usage("--duration is 0; give the length of the run, as in 30s"));
    }
    if typed.operations.is_some_and(|operations| !(1..=OPERATIONS_MAX).contains(&operations)) {
        return Err(Error::usage(format!("--operations must be between 1 and {OPERATIONS_MAX}")));
    }
    let load = typed.load.as_ref().map(|load| parse_load(load)).transpose()?;
    let rate_option = if typed.load.is_some() { "--load" } else { "--rate" };
    let pacing = match (typed.pacing, typed.rate.is_some() || load.is_some()) {
        (None | Some(Pacing::Closed), false) => Pacing::Closed,
        (Some(Pacing::Even), false) => Pacing::Even,
        (None | Some(Pacing::Constant), true) => Pacing::Constant,
        (Some(Pacing::Poisson), true) => Pacing::Poisson,
        (Some(Pacing::Constant | Pacing::Poisson), false) => {
            return Err(Error::usage("--pacing constant and poisson need --rate or --load"));
        }
        (Some(Pacing::Closed | Pacing::Even), true) => {
            return Err(Error::usage(format!("{rate_option} is for --pacing constant or poisson")));
        }
    };
    if typed.rate.is_some_and(|rate| !(RATE_PER_S_MIN..=RATE_PER_S_MAX as f64).contains(&rate)) {
        return Err(Error::usage(format!("--rate must be between {RATE_PER_S_MIN} and {RATE_PER_S_MAX} a second")));
    }
    if let (Some(rate), Some(duration_ms)) = (typed.rate, duration_ms)
        && rate * (duration_ms as f64) < 1000.0
    {
        return Err(Error::usage("--rate gives not one operation in --duration; raise one of them"));
    }
    if typed.operations.is_some() && matches!(pacing, Pacing::Constant | Pacing::Poisson) {
        return Err(Error::usage(format!("--operations does not go with {rate_option}; limit the run by --duration")));
    }
    if pacing == Pacing::Even && (typed.operations.is_none() || duration_ms.is_none()) {
        return Err(Error::usage("--pacing even needs both --operations and --duration"));
    }
    if let (Pacing::Even, Some(operations), Some(duration_ms)) = (pacing, typed.operations, duration_ms)
        && operations * 1000 > RATE_PER_S_MAX * duration_ms
    {
        return Err(Error::usage(format!("--operations over --duration is more than {RATE_PER_S_MAX} a second")));
    }
    let words = FaultWords::of_options(typed.fault, typed.value.as_deref(), "--value", shared);
    let fault = match (words.effect()?, &typed.at, &typed.lasting) {
        (None, at, lasting) => {
            no_fault_options(typed, at.is_some() || lasting.is_some())?;
            None
        }
        (Some(effect), at, lasting) => Some(FaultSpec {
            at_ms: at.as_ref().map_or(Ok(0), |at| units::seconds_ms("--at", at))?,
            for_ms: lasting.as_ref().map(|lasting| units::seconds_ms("--for", lasting)).transpose()?,
            ..words.spec(effect, parse_target("--target", &typed.target, named_members(shared))?)?
        }),
    };
    let attachment = attachment(shared, Attachment::RoundRobin)?;
    let workload = WorkloadSpec {
        pacing,
        duration_ms,
        operations: typed.operations,
        rate_per_s: typed.rate,
        load,
        ..workload(pacing, attachment, shared)?
    };
    if (workload.leases.is_some() || workload.lock.is_some()) && duration_ms.is_none() {
        return Err(Error::usage("--leases and --candidates need a run whose end is known; add --duration 30"));
    }
    let also = fault::also(&typed.also, named_members(shared))?;
    let tasks = fault::maintenance(&typed.tasks, named_members(shared))?;
    if fault.is_none() && !also.is_empty() {
        return Err(Error::usage("--also adds to a fault; give the first one by --fault delay --value 100ms"));
    }
    let [at, lasting] = if fault.is_some() { ["--at", "--for"] } else { ["--do: at", "--do: for"] };
    let faults = fault.into_iter().chain(also).chain(tasks).collect();
    planned("run", &typed.label, workload, faults, shared, [at, lasting, "--duration"])
}

/// Plans `recorder slow-leader`.
pub fn slow_leader(typed: &SlowLeaderCommand) -> Result<PlannedRun> {
    let shared = &typed.shared;
    let at_ms = units::seconds_ms("inject_at_seconds", &typed.inject_at_seconds)?;
    let for_ms = units::seconds_ms("duration_seconds", &typed.duration_seconds)?;
    let words = FaultWords::of_options(typed.fault_type, Some(&typed.delay_value), "delay_value", shared);
    let effect = words.effect()?;
    if effect.is_some() && for_ms == 0 {
        return Err(Error::usage(
            "duration_seconds is 0, so the fault would be lifted at once; give its length, or the fault type none",
        ));
    }
    let fault = effect.map(|effect| words.spec(effect, Target::Leader)).transpose()?;
    let fault = fault.map(|fault| FaultSpec { at_ms, for_ms: Some(for_ms), ..fault });
    let duration_ms = match at_ms + for_ms + at_ms {
        0 => SLOW_LEADER_DEFAULT_MS,
        duration_ms => duration_ms,
    };
    let attachment = attachment(shared, Attachment::RoundRobin)?;
    let workload = WorkloadSpec {
        duration_ms: Some(duration_ms),
        operations: Some(SLOW_LEADER_OPERATIONS),
        ..workload(Pacing::Even, attachment, shared)?
    };
    planned(
        "slow-leader",
        &typed.label,
        workload,
        fault.into_iter().collect(),
        shared,
        ["inject_at_seconds", "duration_seconds", "the run's length"],
    )
}

/// Plans `recorder slow-follower`.
pub fn slow_follower(typed: &SlowFollowerCommand) -> Result<PlannedRun> {
    let shared = &typed.shared;
    let duration_ms = units::seconds_ms("duration_s", &typed.duration_s)?;
    if duration_ms == 0 {
        return Err(Error::usage("duration_s is 0; give the length of the run in seconds"));
    }
    let at_ms = units::seconds_ms("inject_at_s", &typed.inject_at_s)?;
    let words = FaultWords::of_options(typed.fault_type, Some(&typed.fault_value), "fault_value", shared);
    let fault = words.effect()?.map(|effect| words.spec(effect, Target::Follower)).transpose()?;
    let faults = fault.map(|fault| FaultSpec { at_ms, ..fault }).into_iter().collect();
    let attachment = attachment(shared, Attachment::Target)?;
    let workload = WorkloadSpec { duration_ms: Some(duration_ms), ..workload(Pacing::Closed, attachment, shared)? };
    planned("slow-follower", &typed.label, workload, faults, shared, ["inject_at_s", "the window", "duration_s"])
}

/// Joins the parts of a run and checks their combination. `names` are the options that the user typed for the fault's
/// start, its length and the run's length.
fn planned(
    command: &str,
    label: &Label,
    workload: WorkloadSpec,
    mut faults: Vec<FaultSpec>,
    shared: &SharedOptions,
    names: [&str; 3],
) -> Result<PlannedRun> {
    fault::check_windows(&faults.iter().collect::<Vec<_>>(), &workload, names)?;
    if let Some(fault) = faults.iter().find(|fault| matches!(fault.target, Target::All | Target::AllButLeader))
        && workload.attachment == Attachment::HealthyFollower
    {
        return Err(Error::usage(format!("--attach healthy-follower: with --target {} there is none", fault.target)));
    }
    let also = faults.split_off(faults.len().min(1));
    let spec = RunSpec {
        label: label.clone(),
        seed: shared.seed.unwrap_or_else(drawn_seed),
        // Replaced once the cluster is known.
        cluster: ClusterSpec {
            backend: Backend::Sandbox,
            nodes: shared.nodes,
            etcd: EtcdSpec::default(),
            database: parts::database(shared)?,
        },
        workload,
        fault: faults.pop(),
        also,
    };
    Ok(PlannedRun::new(command, spec, &shared.places))
}

/// Returns a random seed of 32 bits, short enough to be typed again.
pub(crate) fn drawn_seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    u64::from(now.subsec_nanos() ^ (now.as_secs() as u32).rotate_left(16) ^ std::process::id())
}

fn parse_load(text: &str) -> Result<Load> {
    let percent = units::percent("--load", text)?;
    if percent <= 0.0 {
        return Err(Error::usage("--load must be more than 0%"));
    }
    Ok(Load { percent, capacity_per_s: 0.0, capacity_run: String::new() })
}

/// Refuses options that require a fault, in a run without one.
fn no_fault_options(typed: &RunCommand, has_window: bool) -> Result<()> {
    let shaped = typed.shared.shape.is_some() || typed.shared.follow_leader;
    if typed.fault == FaultKind::None && (has_window || shaped || typed.value.is_some() || typed.shared.peer.is_some())
    {
        return Err(Error::usage(
            "--value, --at, --for, --shape, --follow-leader and --peer need a fault; add --fault delay --value 100ms",
        ));
    }
    if typed.target != crate::cli::DEFAULT_TARGET && typed.shared.attach.as_deref() == Some("target") {
        return Err(Error::usage(
            "--attach target without a fault means the follower that would be hit by default; \
             name other members by --attach leader or --attach etcd2",
        ));
    }
    Ok(())
}
