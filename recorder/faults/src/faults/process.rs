//! Injects faults on members' processes and containers: pauses and kills ([`signals`]), and CPU limits by signals
//! ([`signal_throttle`]), by control groups ([`cgroup`]) or by the container engine ([`engine`]).
//!
//! The fault process does this, not the recorder, so that a member does not stay paused when the recorder is killed.
//! Only killed members are started again by the recorder, which is their parent. Dropping a fault releases its member;
//! [`release`] does so after the fault process itself was killed.

pub mod cgroup;
pub mod engine;
mod proc;
mod signal_throttle;
mod signals;
#[cfg(test)]
mod tests;
mod watch;

use itertools::Itertools;
use nix::unistd::{SysconfVar, sysconf};
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result, all_done};
use run_folder::spec::Effect;

use self::proc::Proc;
use super::protocol::{Counters, Injection, MemberProcess, ProcessCounters};
use super::{Fault, Mechanism};

/// A fault on one member's process or container. Dropping it releases the member.
trait ProcessFault {
    /// Begins the window at this strength.
    fn begin(&mut self, strength: f64) -> Result<()>;

    /// Changes the strength.
    fn set_strength(&mut self, strength: f64) -> Result<()>;

    /// Releases the member at once.
    fn release(&mut self) -> Result<()>;

    /// Undoes the preparation and returns the counters. Waits for a limited time until the member, released at
    /// `released_ns`, is observed to run.
    fn finish(&mut self, released_ns: i64) -> Result<ProcessCounters>;

    /// Returns the exact commands, as a user would type them.
    fn commands(&self) -> String;
}

/// Prepares a fault on members.
///
/// # Errors
/// A run error or an environment error that name the member and the problem.
pub(super) fn prepare(injection: &Injection) -> Result<ProcessFaults> {
    let processes = injection.subjects.processes();
    let faults = match injection.mechanism {
        Mechanism::Engine => engine::process_faults(processes, injection.effect)?,
        _ => processes.iter().map(|process| process_fault(process, injection)).collect::<Result<_>>()?,
    };
    Ok(ProcessFaults { faults, strength: injection.shape.strength(0.0) })
}

fn process_fault(member: &MemberProcess, injection: &Injection) -> Result<Box<dyn ProcessFault>> {
    let process = Proc::of(member)?;
    Ok(match (injection.mechanism, injection.effect) {
        (Mechanism::Signals, Effect::Pause) => Box::new(signals::Pause::prepare(process)?),
        (Mechanism::Signals, Effect::Kill) => Box::new(signals::Kill::prepare(process)?),
        (Mechanism::Signals, Effect::Cpu { cpu_percent }) => {
            Box::new(signal_throttle::Limit::prepare(process, cpu_percent)?)
        }
        (Mechanism::Cgroup, Effect::Cpu { cpu_percent }) => {
            Box::new(cgroup::Limit::prepare(process, cpu_percent, injection.id)?)
        }
        (mechanism, effect) => {
            return Err(Error::run(format!(
                "--mechanism {} cannot inject a {} fault into {}",
                mechanism.as_str(),
                effect.kind(),
                member.name
            )));
        }
    })
}

/// Releases members after their fault process was killed: undoes everything that an injection may have done and that
/// remains after the fault process. Returns what was released, one a line.
///
/// # Errors
/// What the kernel or the engine refuses, after all other members were released; the next start tries again.
pub fn release(injection: &Injection) -> Result<Vec<String>> {
    match injection.mechanism {
        Mechanism::Signals => {
            // A member that has ended needs no release.
            let processes = injection.subjects.processes().iter().filter_map(|member| Proc::of(member).ok());
            let resume = |process: Proc| process.resume().map(|()| Some(format!("{} was resumed", process.name())));
            all_done(processes.filter(Proc::is_stopped).map(resume))
        }
        Mechanism::Cgroup => cgroup::clear_left(),
        Mechanism::Engine => engine::clear_left(),
        Mechanism::Netem | Mechanism::Relay | Mechanism::Queue | Mechanism::Seccomp | Mechanism::Request => {
            Ok(Vec::new())
        }
    }
}

/// Returns the limit at a strength, in percent of one CPU; `None` for no limit.
///
/// A ramp starts from what the member used before the fault, because a higher limit has no effect. If that is unknown,
/// it starts from one CPU.
fn percent_at(cpu_percent: f64, before_percent: Option<f64>, strength: f64) -> Option<f64> {
    if strength <= 0.0 || cpu_percent >= 100.0 * online_cpus() as f64 {
        return None;
    }
    let start_percent = before_percent.unwrap_or(100.0).max(cpu_percent);
    Some(start_percent * (1.0 - strength) + cpu_percent * strength)
}

/// Returns a member's use in percent of one CPU; `None` if it was observed for less than one tick of etcd's clock.
fn used_percent(used_ns: u64, elapsed_ns: u64) -> Option<f64> {
    (elapsed_ns >= 100_000_000).then(|| 100.0 * used_ns as f64 / elapsed_ns as f64)
}

/// Returns the number of this machine's CPUs.
fn online_cpus() -> usize {
    let online = sysconf(SysconfVar::_NPROCESSORS_ONLN).ok().flatten();
    online.and_then(|count| usize::try_from(count).ok()).unwrap_or(1).max(1)
}

/// The same fault on several members.
pub(super) struct ProcessFaults {
    faults: Vec<Box<dyn ProcessFault>>,
    /// The strength at the beginning of the window.
    strength: f64,
}

impl ProcessFaults {
    /// Calls `act` for each fault, even after an error, and returns the first error.
    fn each(&mut self, act: impl Fn(&mut dyn ProcessFault) -> Result<()>) -> Result<()> {
        // Collected first, so that an error does not skip the others.
        let done: Vec<_> = self.faults.iter_mut().map(|fault| act(&mut **fault)).collect();
        done.into_iter().collect()
    }
}

impl Fault for ProcessFaults {
    fn inject(&mut self) -> Result<()> {
        self.faults.iter_mut().try_for_each(|fault| fault.begin(self.strength))
    }

    fn commands(&self) -> String {
        self.faults.iter().map(|fault| fault.commands()).join("\n")
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        self.each(|fault| fault.set_strength(strength))
    }

    fn heal(&mut self) -> Result<(i64, Vec<Counters>)> {
        self.each(|fault| fault.release())?;
        let done_ns = monotonic_ns();
        let finish = |fault: &mut Box<dyn ProcessFault>| {
            Ok(Counters { process: Some(fault.finish(done_ns)?), ..Counters::default() })
        };
        Ok((done_ns, self.faults.iter_mut().map(finish).collect::<Result<_>>()?))
    }
}
