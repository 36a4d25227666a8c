//! What the input says about one member, before it is known which sources are the same member.

use std::collections::{BTreeMap, BTreeSet};

use telemetry::log::Settings;
use telemetry::time::Clock;

use super::file::Location;
use super::page::Page;
use crate::span::Span;

/// Log lines or metrics that are known to come from one place. Several sources can be the same member.
#[derive(Debug, Default)]
pub(crate) struct Source {
    /// The first file in which it occurs.
    pub(crate) file: usize,
    /// More than one if the lines of several members are mixed.
    pub(crate) ids: BTreeSet<u64>,
    pub(crate) clusters: BTreeSet<u64>,
    /// The latest of [`Self::clusters`], or the cluster in a status.
    pub(crate) cluster: Option<u64>,
    /// The name that etcd has.
    pub(crate) name: Option<String>,
    /// The host or pod.
    pub(crate) origin: Option<String>,
    /// The path without extensions, if nothing in the file says where it comes from.
    pub(crate) stem: Option<String>,
    /// From the first line of the log to the last.
    pub(crate) logged: Option<Span>,
    /// The kinds of timestamps of its events.
    pub(crate) clocks: BTreeSet<Clock>,
    /// Events that have no timestamp.
    pub(crate) untimed_events: u64,
    /// etcdctl's latest successful and failed request.
    pub(crate) statuses: Vec<Status>,
    /// Pages by their time.
    pub(crate) scrapes: BTreeMap<i64, Page>,
    /// A page without a time.
    pub(crate) page: Option<Page>,
    /// The latest version and timeouts.
    pub(crate) settings: Settings,
    /// Whether Prometheus' target has any metric of etcd.
    pub(crate) is_etcd: bool,
}

/// How lines are assigned to a source.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum SourceKey {
    /// The log lines of a file with the same origin.
    Log(usize, Option<String>),
    /// The timed pages of a file with the same member's name.
    Scrapes(usize, Option<String>),
    /// The page without a time that begins at a line.
    Page(usize, u64),
    /// The address and the id in etcdctl's output, in any file.
    Endpoint(String, Option<u64>),
    /// The labels of a target of Prometheus, in any file.
    Target(String),
}

/// What other files and members say about a member.
#[derive(Debug, Clone, Default)]
pub(crate) struct Listing {
    pub(crate) name: Option<String>,
    pub(crate) host: Option<String>,
    /// The host and port for clients.
    pub(crate) endpoint: Option<String>,
    /// Known for the members of a member list.
    pub(crate) has_peer_tls: Option<bool>,
    pub(crate) is_learner: bool,
    /// Whether it was added, and has never started.
    pub(crate) is_unstarted: bool,
    pub(crate) location: Option<Location>,
}

/// What an endpoint said about itself.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Status {
    pub(crate) location: Location,
    /// Whether the request succeeded.
    pub(crate) has_responded: bool,
    pub(crate) has_error: bool,
    /// How long a health check took.
    pub(crate) took_ns: Option<i64>,
    pub(crate) is_leader: Option<bool>,
    pub(crate) is_learner: bool,
    pub(crate) term: Option<u64>,
    /// The index up to which entries are committed.
    pub(crate) index: Option<u64>,
    pub(crate) applied_index: Option<u64>,
    pub(crate) revision: Option<u64>,
    pub(crate) file_bytes: Option<f64>,
    pub(crate) used_bytes: Option<f64>,
    pub(crate) quota_bytes: Option<f64>,
}
