//! Recovery and availability: how long a run took to return to normal after the fault ended, how many operations it had
//! lost by then, and how long no write was acknowledged.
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
//!
//! A recovery that was not observed is *censored*: its time is missing, and a lower bound is reported instead. When
//! runs are pooled by label, censored runs rank above all others, so that the median stays correct; where it falls
//! among them it is missing too. For an even number of runs the median is the mean of the two middle ones, and missing
//! where one of these is censored. With two runs of which one never recovered, there is only a lower bound: the mean of
//! one run's recovery time and the other's lower bound.

mod backlog;
pub mod curve;
mod members;
pub(crate) mod other_clients;
mod pooled;
mod row;
mod run;
mod series;

use analyze_read::load::Factors;
pub use findings::recovery::{HOLD_S, RecoveryTime};
pub use pooled::{by_kind, median, pooled};
pub use row::{LabelRecoveryRow, Levels, Pooled, RecoveryRow, TIMES};
pub use run::rows;
pub(super) use run::{SinceInjection, since_injection};

use super::leader_periods::Leadership;

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 5] = super::writes::COLUMNS_NEEDED;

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

/// What recovery needs to know about a run besides its rows.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// The run's factors.
    pub factors: &'a Factors,
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: usize,
    /// Whether operations become due independently of earlier ones; otherwise there is no backlog.
    pub is_open_loop: bool,
    /// The leaders over time; empty where members were not sampled.
    pub leadership: &'a Leadership,
    /// The kinds that get a row.
    pub kinds: super::KindDetail,
}
