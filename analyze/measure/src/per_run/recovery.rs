//! Recovery and availability: how long a run took to return to normal after the fault ended, how many operations it had
//! lost by then, and how long no write was acknowledged. [`findings::recovery`] defines when it had recovered.
//!
//! A recovery that was not observed is *censored*: its time is missing, and a lower bound is reported instead. When
//! runs are pooled by label, censored runs rank above all others, so that the median stays correct; where it falls
//! among them it is missing too. For an even number of runs the median is the mean of the two middle ones, and missing
//! where one of these is censored. With two runs of which one never recovered, there is only a lower bound: the mean of
//! one run's recovery time and the other's lower bound.

mod backlog;
pub mod curve;

mod pooled;
mod row;
mod run;

use analyze_read::load::Factors;
use findings::cluster::leader_periods::Leadership;
use findings::members::Member;
use findings::recovery::OtherRecoveries;
pub use findings::recovery::{HOLD_S, RecoveryTime, Rule, SHARE_PERCENT};
pub use pooled::{by_kind, pooled};
pub use row::{LabelRecoveryRow, Levels, Pooled, RecoveryRow, TIMES};
pub use run::rows;
pub(super) use run::{SinceInjection, since_injection};

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 6] = super::closed_loop::COLUMNS_NEEDED;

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
    /// The members, whose pinned clients must each recover.
    pub members: &'a [Member],
    /// The recovery of watchers and lease holders.
    pub others: OtherRecoveries,
    /// The kinds that get a row.
    pub kinds: super::KindDetail,
}
