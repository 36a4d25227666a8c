//! The kinds of faults: which mechanisms support each one, and which columns record its strength.
//!
//! To add a kind, add it to `FaultKind` and `Effect` of `run-folder`; the compiler then names most places. For those with
//! a default, search the recorder for a similar kind: `Effect::Fsync` for one on a member, `Effect::Corrupt` on packets.

mod parse;
mod random;
#[cfg(test)]
mod tests;

use itertools::Itertools;
use recorder_system::error::OptionError;
use run_folder::FaultEvent;
use run_folder::spec::Effect;

pub use self::parse::{example, parse};
pub use self::random::random_effect;
use super::Mechanism;

/// Returns the mechanisms that support an effect, the best one first.
pub fn mechanisms(effect: Effect) -> &'static [Mechanism] {
    match effect {
        Effect::Delay { .. } | Effect::Pass | Effect::Null => &[Mechanism::Netem, Mechanism::Queue, Mechanism::Relay],
        Effect::Loss { .. }
        | Effect::Gemodel { .. }
        | Effect::Rate { .. }
        | Effect::Partition
        | Effect::Reorder { .. } => &[Mechanism::Netem, Mechanism::Queue],
        Effect::Duplicate { .. } | Effect::Corrupt { .. } => &[Mechanism::Netem],
        Effect::Pause => &[Mechanism::Signals, Mechanism::Engine],
        Effect::Kill => &[Mechanism::Signals],
        Effect::Cpu { .. } => &[Mechanism::Cgroup, Mechanism::Signals, Mechanism::Engine],
        Effect::Fsync { .. } => &[Mechanism::Seccomp],
        Effect::Maintain { .. } => &[Mechanism::Request],
    }
}

/// Returns the mechanisms that are tried on a running cluster. The relay must be chosen before the members start.
pub fn automatic_mechanisms(effect: Effect) -> impl Iterator<Item = Mechanism> {
    mechanisms(effect).iter().copied().filter(|mechanism| *mechanism != Mechanism::Relay)
}

/// Refuses a mechanism that does not support an effect, and names those that do.
pub fn check_supported(effect: Effect, mechanism: Mechanism) -> Result<(), OptionError> {
    let able = mechanisms(effect);
    if able.contains(&mechanism) {
        return Ok(());
    }
    Err(OptionError::new("--mechanism", format!("does not support {} faults", effect.kind()))
        .value(mechanism.as_str())
        .hint(format!("use a mechanism that does: {}", able.iter().map(|able| able.as_str()).join(", "))))
}

/// Writes the requested values into the fault's row.
pub fn record_request(effect: Effect, event: &mut FaultEvent) {
    match effect {
        Effect::Delay { delay_us, jitter_us, distribution } | Effect::Fsync { delay_us, jitter_us, distribution } => {
            event.delay_us = Some(delay_us as f64);
            event.jitter_us = Some(jitter_us as f64);
            event.distribution = Some(distribution.as_str().into());
        }
        Effect::Loss { .. } | Effect::Gemodel { .. } => event.loss_percent = effect.severity(),
        Effect::Rate { bit_per_s } => event.rate_bit_per_s = Some(bit_per_s as f64),
        Effect::Duplicate { duplicate_percent: percent } | Effect::Corrupt { corrupt_percent: percent } => {
            event.packets_percent = Some(percent);
        }
        Effect::Reorder { reorder_percent, delay_us } => {
            event.packets_percent = Some(reorder_percent);
            event.delay_us = Some(delay_us as f64);
        }
        Effect::Cpu { cpu_percent } => event.cpu_percent = Some(cpu_percent),
        Effect::Partition | Effect::Pause | Effect::Kill | Effect::Pass | Effect::Null => {}
        Effect::Maintain { .. } => {}
    }
}
