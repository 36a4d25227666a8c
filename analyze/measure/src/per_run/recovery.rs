//! Recovery and availability: how long a run took to return to normal after the fault ended, how many operations it had
//! lost by then, and how long no write was acknowledged. [`findings::recovery`] defines when it had recovered.
//!
//! A recovery that was not observed is *censored*, and only a lower bound is known.

mod backlog;
pub mod curve;
mod run;
mod timelines;

use findings::cluster::leader_periods::Leadership;
use findings::recovery::OtherRecoveries;
pub use findings::recovery::{HOLD_S, RecoveryTime, Rule, SHARE_PERCENT};
use findings::{Measure, Observation, Quantity, Subject};
pub use run::rows;
pub(super) use run::{SinceInjection, since_injection};
pub use timelines::Timelines;

use crate::table_row::cells_by;

cells_by!(|time| time.map(RecoveryTime::at_least_s), Option<RecoveryTime>);

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 6] = super::closed_loop::COLUMNS_NEEDED;

/// What recovery needs to know about a run besides its rows.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// Whether operations become due independently of earlier ones; otherwise there is no backlog.
    pub is_open_loop: bool,
    /// The leaders over time; empty where members were not sampled.
    pub leadership: &'a Leadership,
    /// The recovery of watchers and lease holders.
    pub others: OtherRecoveries,
}

/// The recovery of a run, for operations of one kind or of all. Times count from the fault's end.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RunRecovery {
    /// The kind of operation.
    pub kind: String,
    /// Whether it covers all requests.
    pub is_total: bool,
    /// Whether throughput dropped after the fault started.
    pub dipped: Option<bool>,
    /// Of all clients, as in a verdict.
    pub clients: Option<RecoveryTime>,
    /// Of throughput.
    pub throughput: Option<RecoveryTime>,
    /// Until a write that was sent after the fault was acknowledged.
    pub first_write: Option<RecoveryTime>,
    /// Of the median.
    pub p50: Option<RecoveryTime>,
    /// Of the tail.
    pub p99: Option<RecoveryTime>,
    /// Until about as few operations were waiting as before the fault.
    pub backlog_drained: Option<RecoveryTime>,
    /// Until no member was behind the leader.
    pub member_caught_up: Option<RecoveryTime>,
    /// Of watchers.
    pub watchers: Option<RecoveryTime>,
    /// Of lease holders.
    pub lease_holders: Option<RecoveryTime>,
    /// Operations fewer than at the earlier rate, until recovery.
    pub ops_shortfall: Option<f64>,
    /// Operations more than at that rate.
    pub ops_caught_up: Option<f64>,
    /// Throughput after recovery by that before the fault.
    pub residual_ops_per_s_ratio: Option<f64>,
    /// Time below half of the earlier throughput.
    pub under_50_s: Option<f64>,
    /// The longest time between acknowledged writes after the fault started.
    pub longest_gap: Option<RecoveryTime>,
    /// The total length of long gaps.
    pub unavailable: Option<RecoveryTime>,
    /// The member that lagged longest.
    pub slowest_member: Option<String>,
    /// Why there is no recovery time.
    pub why: Option<&'static str>,
}

impl RunRecovery {
    /// Returns a quantity of the catalogue, in its unit; `None` if it was not measured.
    pub fn observe(&self, quantity: Quantity) -> Option<Observation> {
        let time = match quantity.measure {
            Measure::Recovery if quantity.subject == Subject::Watches => self.watchers,
            Measure::Recovery if quantity.subject == Subject::Leases => self.lease_holders,
            Measure::Recovery => self.clients,
            Measure::ThroughputRecovery => self.throughput,
            Measure::MedianRecovery => self.p50,
            Measure::P99Recovery => self.p99,
            Measure::FirstWrite => self.first_write,
            Measure::BacklogDrained => self.backlog_drained,
            Measure::CatchUp => self.member_caught_up,
            Measure::LongestGap => self.longest_gap,
            Measure::Unavailable => self.unavailable,
            Measure::UnderHalf => return self.under_50_s.map(|time_s| Observation::new(time_s * 1e3)),
            Measure::MadeUp => return self.ops_caught_up.map(Observation::new),
            Measure::ResidualThroughput => return self.residual_ops_per_s_ratio.map(Observation::new),
            Measure::Shortfall => {
                let is_growing = matches!(self.throughput, Some(RecoveryTime::Longer(_)));
                return Some(Observation::with_bound(self.ops_shortfall?, is_growing));
            }
            _ => None,
        }?;
        Some(Observation::with_bound(time.at_least_s() * 1e3, time.s().is_none()))
    }
}
