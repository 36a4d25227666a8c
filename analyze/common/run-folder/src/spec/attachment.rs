//! Defines which members the clients use.

use serde::{Deserialize, Serialize};
use strum::Display;

/// The members that the clients send requests to. Results differ up to seven-fold by it, so it is always recorded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Attachment {
    /// Each operation goes to the next member.
    #[default]
    RoundRobin,
    /// Each operation goes to the next member whose connection is ready, as in etcd's Go client. Leases, candidates and
    /// watchers choose their members in the same way.
    Balanced,
    /// Client `i` uses only member `i` modulo the number of members. At a fixed rate, each member gets an equal share.
    Pinned,
    /// The member that leads just before the warm-up.
    Leader,
    /// The member that [`super::Target::Follower`] selects just before the warm-up, whether or not it has a fault.
    Follower,
    /// The fault's target: chosen just before the warm-up, and again when the fault is injected; without a fault, the
    /// follower that would be hit by default.
    Target,
    /// The first follower that is not the fault's target.
    HealthyFollower,
    /// A member by name.
    #[strum(transparent)]
    Member(String),
}

impl Attachment {
    /// Whether requests are spread over all members.
    pub fn uses_all_members(&self) -> bool {
        matches!(self, Self::RoundRobin | Self::Balanced | Self::Pinned)
    }
}
