//! The rules. Each looks for the direct evidence of one cause, and checks it against the causes that look alike.
//!
//! Slow requests are only symptoms: healthy members often log more of them than the culprit. docs/diagnose.md#rules
//! has an overview, and each module its thresholds.

mod availability;
mod case;
mod commits;
mod disk;
mod failures;
mod gauges;
mod health;
mod heartbeats;
mod load;
mod maintenance;
mod observation;
mod round_trips;
mod statuses;
pub(crate) mod symptoms;
mod syncs;
mod totals;
mod unexplained;
mod unreachable;

use self::case::Case;
pub use self::observation::{Cause, Confidence};
pub(crate) use self::observation::{Observation, Wanted};
use self::round_trips::Pattern;
use crate::cluster::Cluster;

/// What the rules have seen.
#[derive(Debug)]
pub(crate) struct Observations {
    pub(crate) trouble: Vec<Observation>,
    /// What shows that the members were working, or why that is not known.
    pub(crate) health: Observation,
}

/// Applies the rules, those with the most specific evidence first.
pub(crate) fn observe(cluster: &Cluster) -> Observations {
    let mut case = Case::default();
    failures::find_primary(cluster, &mut case);
    availability::find(cluster, &mut case);
    maintenance::find_defragmentations(cluster, &mut case);
    load::find_expensive_requests(cluster, &mut case);
    load::find_overload(cluster, &mut case);
    maintenance::find_compactions(cluster, &mut case, true);
    round_trips::find(cluster, &mut case, Pattern::SeveralPeers);
    unreachable::find(cluster, &mut case);
    unreachable::find_flapping(cluster, &mut case);
    commits::find(cluster, &mut case);
    disk::find(cluster, &mut case);
    heartbeats::find(cluster, &mut case);
    unreachable::find_leaderless(cluster, &mut case);
    maintenance::find_compactions(cluster, &mut case, false);
    round_trips::find(cluster, &mut case, Pattern::OnePeer);
    round_trips::find(cluster, &mut case, Pattern::NoMember);
    disk::find_slow_commits(cluster, &mut case);
    load::find_expensive_writes(cluster, &mut case);
    failures::find_secondary(cluster, &mut case);
    availability::find_leader_changes(cluster, &mut case);
    gauges::find(cluster, &mut case);
    statuses::find(cluster, &mut case);
    totals::find(cluster, &mut case);
    unexplained::find(cluster, &mut case);
    failures::find_unrecognized(cluster, &mut case);
    failures::find_client_errors(cluster, &mut case);
    load::find_heavy_traffic(cluster, &mut case);
    Observations { trouble: case.observations, health: health::describe(cluster) }
}
