//! Clients beside those that send the operations of the mix, and what these do when an answer takes too long.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// Leases, each with a client that renews it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseSpec {
    /// Number of leases.
    pub count: u32,
    /// What they are.
    #[serde(default, skip_serializing_if = "LeaseKind::is_default")]
    pub kind: LeaseKind,
    /// Time after which a lease that is not renewed runs out, in seconds.
    pub ttl_s: u32,
    /// Time from one renewal to the next.
    pub renew_ms: u64,
}

/// What a client renews to show that it is alive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum LeaseKind {
    /// A native etcd lease
    #[default]
    Etcd,
    /// A key updated by compare-and-swap, like a Kubernetes Lease object
    Kubernetes,
}

impl LeaseKind {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// Candidates that compete for one lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockSpec {
    /// Number of candidates.
    pub candidates: u32,
    /// How they compete for it.
    pub kind: LockKind,
    /// Time after which a lock that is not renewed goes to another candidate, in seconds.
    pub ttl_s: u32,
    /// Time from one renewal to the next.
    pub renew_ms: u64,
    /// Time after which the holder gives the lock up, counted from the renewal that gets no answer.
    pub give_up_ms: u64,
}

/// The protocol of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum LockKind {
    /// A lease and a key for each candidate, as in etcd's Go package `concurrency`
    Etcd,
    /// One key that the holder updates, as in client-go
    Kubernetes,
    /// One key attached to the holder's lease, as in Patroni
    Patroni,
}

/// How a watcher reacts to its member's problems.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum WatchKind {
    /// Moves to the next member after an error
    #[default]
    Etcd,
    /// Like an API server: requires a leader, and stays with its member unless --attach is balanced
    Kubernetes,
}

impl WatchKind {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// What clients do when an answer takes too long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeoutSpec {
    /// What they do.
    pub then: OnTimeout,
    /// After which time.
    pub after_ms: u64,
}

/// The next step of a client whose request has no answer yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum OnTimeout {
    /// Cancel the request and retry on the same member
    Retry,
    /// Cancel the request and retry on the next member
    NextMember,
    /// Also send the request to the next member, and use the first response
    Hedge,
}
