//! Faults: how each kind is injected, healed and confirmed.
//!
//! [`recorder_engine::run::timeline`] decides when and at which members a fault is injected. A separate process, the fault
//! process ([`fault_process`]), injects it at that time and heals it at its end, when its input closes, or when the
//! recorder is silent for too long.
//!
//! [`kinds`] parses each kind of fault and names its mechanisms. The mechanisms are [`netem`] and [`queue`] for packets,
//! [`relay`] for delays without namespaces, [`process`] for members' processes and containers, and [`seccomp`] for slow
//! disks. [`evidence`] judges whether a fault had the requested effect; [`leftovers`] removes faults left behind by
//! killed recorders.

pub mod conflicts;
pub mod congestion_control;
pub mod connections;
pub(crate) mod delay_distribution;
pub mod evidence;
pub mod fault_process;
pub mod kinds;
pub mod leftovers;
pub mod netem;
mod netlink;
pub mod placement;
pub mod process;
pub mod protocol;
pub mod queue;
pub mod relay;
pub mod seccomp;
mod shape;
pub mod target;
mod tools;

use recorder_system::error::{Error, Result};

use run_folder::spec::Effect;
pub use run_folder::spec::Mechanism;

use self::protocol::{Counters, Injection};

/// Length of an Ethernet header, which is not part of an IP packet's length.
const LINK_HEADER_BYTES: u32 = 14;

/// Returns the requested mechanism or, without one, the first that supports the effect, best first. `works` tries it
/// where the fault would be placed.
///
/// # Errors
/// An environment error when the requested mechanism, or every mechanism, does not work.
pub fn choose_mechanism(
    requested: Option<Mechanism>,
    effect: Effect,
    mut works: impl FnMut(Mechanism) -> Result<()>,
) -> Result<Mechanism> {
    if let Some(requested) = requested {
        kinds::check_supported(effect, requested)?;
        return works(requested).map(|()| requested);
    }
    let mut refused = Vec::new();
    for mechanism in kinds::automatic_mechanisms(effect) {
        match works(mechanism) {
            Ok(()) => return Ok(mechanism),
            Err(error) => {
                tracing::debug!(?mechanism, %error, "mechanism is not available");
                refused.push(error);
            }
        }
    }
    Err(Error::environment(Error::join(refused)))
}

/// Checks that the programs which a mechanism needs are installed, without running them.
///
/// # Errors
/// An environment error that says what to install.
pub fn check_programs(mechanism: Mechanism) -> Result<()> {
    match mechanism {
        Mechanism::Netem => netem::check_programs(),
        Mechanism::Queue => queue::rules::Filter::find().map(drop),
        _ => Ok(()),
    }
}

/// Tries a mechanism in the calling thread's network namespace, without affecting any packet or member.
pub fn try_here(mechanism: Mechanism) -> Result<()> {
    match mechanism {
        Mechanism::Netem => netem::try_here(),
        Mechanism::Queue => queue::try_here(),
        Mechanism::Cgroup => process::cgroup::try_here(),
        Mechanism::Relay | Mechanism::Signals | Mechanism::Request => Ok(()),
        Mechanism::Seccomp => seccomp::try_here(),
        Mechanism::Engine => Err(Error::environment(
            "--mechanism engine only works on containers, but these members are plain processes",
        )
        .hint("omit --mechanism")),
    }
}

/// A prepared fault. Dropping it heals it if it is in force, and undoes the preparation.
pub trait Fault {
    /// Puts the fault in force at once.
    ///
    /// # Errors
    /// What the kernel or a program refuses; dropping the fault undoes what was done.
    fn inject(&mut self) -> Result<()>;

    /// Returns the exact rules or commands, one a line.
    fn commands(&self) -> String;

    /// Reads counters that exist only while the fault is in force.
    fn look(&mut self) {}

    /// Changes the fault's strength, from 0 to 1. Ramps and pulses are made of such changes, so that no mechanism has
    /// to implement them.
    fn set_strength(&mut self, strength: f64) -> Result<()>;

    /// Ends the fault at once. Returns when that was done, and the counters of each subject.
    fn heal(&mut self) -> Result<(i64, Vec<Counters>)>;
}

/// Prepares a fault in the calling process's namespaces.
pub fn prepare(injection: &Injection) -> Result<Box<dyn Fault>> {
    Ok(match injection.mechanism {
        Mechanism::Queue => Box::new(queue::QueueFault::prepare(injection)?),
        Mechanism::Netem => Box::new(netem::NetemFault::prepare(injection)?),
        Mechanism::Signals | Mechanism::Cgroup | Mechanism::Engine => Box::new(process::prepare(injection)?),
        Mechanism::Seccomp | Mechanism::Relay => {
            return Err(Error::run("internal error: a fault was sent to the wrong helper process"));
        }
        Mechanism::Request => {
            return Err(Error::run("internal error: a maintenance task was sent to the fault injector"));
        }
    })
}
