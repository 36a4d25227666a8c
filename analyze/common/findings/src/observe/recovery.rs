//! Finds how long clients and members took to return to normal after a fault.
//!
//! Rates are counted in *bins*: half a second, or the time that 20 operations take at the rate before the fault if that
//! is longer. The normal variation between bins is measured in the run itself, before the fault. A bin is *low* when
//! its shortfall exceeds each of three allowances: the share that the required level tolerates (5 % at 95 %), three
//! standard deviations of the bins before the fault, and one operation; at most half of a bin is ever allowed to be
//! missing. Without these allowances, half of all bins of a healthy Poisson workload of 200 operations per second would
//! be below 95 %, and a healthy run would never have recovered.
//!
//! Throughput has *recovered* at the start of the first bin that is not low, provided that the level is then held:
//! throughout the hold time, no bin falls short by more than a fifth (a pause of a tenth of a second), and the hold
//! time as a whole reaches the required share, minus two standard deviations. The first bin must not be low at any
//! point within it either: operations that had waited and are acknowledged all at once do not make up for the time
//! before. Times are checked every 10 ms. The hold time is 2 s by default: longer than etcd's election timeout of 1 s,
//! so that a cluster that is about to elect a leader does not count as healthy, and short compared with the usual
//! recording after a fault.
//!
//! A run that gets worse again has not recovered: when a fifth of the operations, and more than four standard
//! deviations, are missing in a later period as long as the hold time, the time before it belongs to the disturbance
//! too. The members have recovered when none of them is behind the leader any more.

mod latency;
mod members;
mod other_clients;
pub mod series;
mod timeline;

pub use latency::{LatencyRecovery, NEVER_NS, Responses};
pub use members::caught_up;
pub use other_clients::OtherRecoveries;
pub use timeline::{Recovery, Timeline};

use run_folder::phases::ClockStep;

use crate::observe::{Observation, Observations, Quantity};

/// A recovery that is censored at this share of the recording after the fault, or later, did not happen. An earlier
/// one began, but was not recorded for long enough to count.
const NEVER_SHARE: f64 = 0.9;

/// Default time for which a level must be held, in seconds.
pub const HOLD_S: f64 = 2.0;
/// Default share of the previous level at which throughput counts as recovered, in percent.
pub const SHARE_PERCENT: f64 = 95.0;

/// The definition of recovery.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Rule {
    /// How long a level must be held, in seconds.
    pub hold_s: f64,
    /// The required share of the throughput before the fault, in percent.
    pub share_percent: f64,
}

impl Rule {
    /// Validates the time for which a level must be held, in seconds.
    ///
    /// # Errors
    /// The reason why it is invalid.
    pub fn hold_s(hold_s: f64) -> std::result::Result<f64, &'static str> {
        let is_one = hold_s > 0.0 && hold_s <= 86_400.0;
        if is_one { Ok(hold_s) } else { Err("expected a duration above 0 and at most 86400 seconds, such as 2 or 0.5") }
    }

    /// Validates the share of the earlier throughput that counts as recovered, in percent.
    ///
    /// # Errors
    /// The reason why it is invalid.
    pub fn share_percent(percent: f64) -> std::result::Result<f64, &'static str> {
        let is_one = (50.0..=100.0).contains(&percent);
        if is_one { Ok(percent) } else { Err("expected a percentage from 50 to 100, such as 95") }
    }
}

impl Default for Rule {
    fn default() -> Self {
        Self { hold_s: HOLD_S, share_percent: SHARE_PERCENT }
    }
}

/// A time measured from the fault's end, or a lower bound for it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum RecoveryTime {
    /// Seconds.
    Exactly(f64),
    /// Longer than this number of seconds, which were recorded without the event.
    Longer(f64),
}

impl RecoveryTime {
    /// Creates a time that may have been cut off by the end of the recording.
    pub fn new(s: f64, is_lower_bound: bool) -> Self {
        if is_lower_bound { Self::Longer(s) } else { Self::Exactly(s) }
    }

    /// Returns 0 instead of an observed time that is too short for a coarse clock.
    #[must_use]
    pub fn visible(self, step: ClockStep) -> Self {
        match self {
            Self::Exactly(s) if step.ns() > 0 && step.visible_ns((s * 1e9) as i64) == 0 => Self::Exactly(0.0),
            _ => self,
        }
    }

    /// Returns the seconds, if the event was observed.
    pub fn s(self) -> Option<f64> {
        match self {
            Self::Exactly(s) => Some(s),
            Self::Longer(_) => None,
        }
    }

    /// Returns the seconds or their lower bound.
    pub fn at_least_s(self) -> f64 {
        let (Self::Exactly(s) | Self::Longer(s)) = self;
        s
    }

    /// Returns the lower bound, if the event was not observed.
    pub fn bound_s(self) -> Option<f64> {
        match self {
            Self::Exactly(_) => None,
            Self::Longer(s) => Some(s),
        }
    }
}

/// Adds the longest of several recovery times as `duration`, and as `never` whether one of them failed to happen.
/// `recorded_s` is the time after the fault.
pub(crate) fn observe_longest(
    observations: &mut Observations,
    [duration, never]: [Quantity; 2],
    times: &[NamedRecovery],
    recorded_s: f64,
    why_not: &'static str,
) {
    let Some(slowest) = NamedRecovery::slowest(times) else { return observations.try_set(duration, None, why_not) };
    let is_never = times.iter().filter_map(|named| named.time.bound_s()).any(|s| s >= NEVER_SHARE * recorded_s);
    let is_lower_bound = slowest.time.s().is_none();
    let evidence = Observation { member: slowest.name, recorded_ms: Some(recorded_s * 1e3), ..Observation::default() };
    let has_failed =
        (is_never || !is_lower_bound).then(|| Observation { value: f64::from(is_never), ..evidence.clone() });
    observations.try_set(never, has_failed, "the run ended too soon after the fault");
    observations.set(duration, Observation { value: slowest.time.at_least_s() * 1e3, is_lower_bound, ..evidence });
}

/// The recovery of a member or of some clients.
#[derive(Debug, Clone, PartialEq)]
pub struct NamedRecovery {
    /// Who recovered; `None` for all clients, and for members that were never behind.
    pub name: Option<String>,
    /// How long that took.
    pub time: RecoveryTime,
}

impl NamedRecovery {
    /// Returns the longest time, and of equal ones the last. It is a lower bound if any of them is.
    pub fn slowest(all: &[Self]) -> Option<Self> {
        let mut slowest = all.iter().max_by(|a, b| a.time.at_least_s().total_cmp(&b.time.at_least_s()))?.clone();
        if all.iter().any(|named| named.time.s().is_none()) {
            slowest.time = RecoveryTime::Longer(slowest.time.at_least_s());
        }
        Some(slowest)
    }
}

#[cfg(test)]
mod tests {
    use super::RecoveryTime::{Exactly, Longer};
    use super::*;

    fn observe(times: &[RecoveryTime]) -> Observations {
        let named: Vec<_> = times.iter().map(|&time| NamedRecovery { name: Some("etcd1".to_owned()), time }).collect();
        let mut observations = Observations::default();
        observe_longest(&mut observations, [Quantity::CATCH_UP, Quantity::MEMBER_NOT_RECOVERED], &named, 30.0, "");
        observations
    }

    #[test]
    fn a_recovery_that_was_not_recorded_for_long_enough_is_unknown() {
        let observations = observe(&[Exactly(0.0), Longer(3.0)]);
        assert_eq!(observations.get(Quantity::MEMBER_NOT_RECOVERED), None);
        let duration = observations.get(Quantity::CATCH_UP).unwrap();
        assert!(duration.is_lower_bound && duration.value == 3000.0);
    }
}
