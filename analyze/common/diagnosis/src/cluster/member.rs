//! A member, with its log and its metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use itertools::Itertools;
use telemetry::log::{EventKind, Settings};
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::series::Metrics;
use crate::input::marks::Mark;
use crate::input::{FileSummary, Listing, Location, Source, Status};
use crate::span::Span;
use crate::words::counted;

/// A member that logs this long after its shutdown or exit began has started again.
const SHUTDOWN_MAX_NS: i64 = 60 * SECOND;

/// A member of the cluster, or the lines of several that cannot be told apart.
#[derive(Debug, Default)]
pub(crate) struct Member {
    /// Its position in the cluster's list.
    pub(crate) index: usize,
    /// Its name, else its id or its address.
    pub(crate) name: Option<String>,
    /// What texts call it.
    pub(crate) label: String,
    pub(crate) id: Option<u64>,
    /// The ids in a log that several members wrote.
    mixed_ids: BTreeSet<u64>,
    pub(crate) settings: Settings,
    /// Known if it is in a member list.
    pub(crate) has_peer_tls: Option<bool>,
    pub(crate) is_listed_as_learner: bool,
    pub(crate) is_listed_as_unstarted: bool,
    /// The id of its cluster when it was last seen.
    pub(crate) cluster_id: Option<u64>,
    /// Its row in a member list.
    pub(crate) listed_at: Option<Location>,
    pub(crate) statuses: Vec<Status>,
    pub(crate) log: Log,
    pub(crate) metrics: Metrics,
}

impl Member {
    pub(super) fn from_sources(sources: Vec<Source>, listings: &BTreeMap<u64, Listing>, files: &[FileSummary]) -> Self {
        let ids: BTreeSet<u64> = sources.iter().flat_map(|source| &source.ids).copied().collect();
        let path = &files[sources[0].file].path;
        let mut member = if ids.len() > 1 {
            Self { label: format!("the {} members in {path}", ids.len()), mixed_ids: ids, ..Self::default() }
        } else {
            let id = ids.first().copied();
            let listing = id.and_then(|id| listings.get(&id)).cloned().unwrap_or_default();
            let origins = sources.iter().filter_map(|source| source.origin.clone());
            let (addresses, hosts): (Vec<_>, Vec<_>) = origins.partition(|origin| is_address(origin));
            let own_name = sources.iter().find_map(|source| source.name.clone());
            let name = own_name.or(listing.name).or(hosts.into_iter().next());
            let mut file_names = sources.iter().filter_map(|source| source.stem.as_deref()?.rsplit('/').next());
            let address = addresses.into_iter().next().or(listing.host);
            Self::named(id, name, address.or(file_names.find(|name| is_address(name)).map(str::to_owned)), path)
        };
        member.is_listed_as_learner =
            member.id.and_then(|id| listings.get(&id)).is_some_and(|listing| listing.is_learner);
        member.cluster_id = sources.iter().rev().find_map(|source| source.cluster);
        member.has_peer_tls = member.id.and_then(|id| listings.get(&id)?.has_peer_tls);
        member.listed_at = member.id.and_then(|id| listings.get(&id)?.location);
        member.settings = sources.iter().fold(Settings::default(), |known, source| source.settings.or(known));
        member.log.covered = sources.iter().filter_map(|source| source.logged).collect();
        member.statuses = sources.iter().flat_map(|source| &source.statuses).copied().collect();
        member.metrics = Metrics::from_sources(sources);
        member
    }

    /// Returns a member that only others mention.
    pub(super) fn without_input(id: u64, listing: Option<&Listing>) -> Self {
        let Listing { name, host, has_peer_tls, is_learner, is_unstarted, location, .. } =
            listing.cloned().unwrap_or_default();
        Self {
            has_peer_tls,
            is_listed_as_learner: is_learner,
            is_listed_as_unstarted: is_unstarted,
            listed_at: location,
            ..Self::named(Some(id), name, host, "")
        }
    }

    fn named(id: Option<u64>, name: Option<String>, address: Option<String>, path: &str) -> Self {
        let hexadecimal = id.map(|id| format!("{id:x}"));
        let label = match (&name, &hexadecimal, &address) {
            (Some(name), _, _) | (None, None, Some(name)) => name.clone(),
            (None, Some(id), Some(address)) => format!("{id} ({address})"),
            (None, Some(id), None) if path.is_empty() => id.clone(),
            (None, Some(id), None) => format!("{id} ({path})"),
            (None, None, None) => format!("an unnamed member ({path})"),
        };
        Self { name: name.or(hexadecimal).or(address), label, id, ..Self::default() }
    }

    pub(super) fn has_id(&self, id: u64) -> bool {
        self.id == Some(id) || self.mixed_ids.contains(&id)
    }

    pub(crate) fn is_mixed(&self) -> bool {
        !self.mixed_ids.is_empty()
    }

    pub(super) fn peers(&self) -> impl Iterator<Item = u64> {
        self.metrics.peers().chain(self.metrics.lost_peers.iter().map(|(peer, _)| *peer))
    }

    /// Returns the starts before which the input shows the member running.
    pub(crate) fn restarts(&self) -> Vec<(Span, Location)> {
        let starts = self.log.all(&[EventKind::Started]).into_iter().filter(|mark| mark.span.is_dated());
        let first_ns =
            self.log.by_kind.values().filter_map(|(marks, _)| marks.first()).map(|mark| mark.span.end_ns).min();
        // Before 3.5, Raft's lines have whole seconds, and can seem to precede the start.
        let logged = starts.filter(|start| first_ns < Some(start.span.start_ns - SECOND));
        let unlogged = self
            .metrics
            .restarts
            .iter()
            .filter(|restart| self.log.marks(&[EventKind::Started], restart.span).is_empty());
        logged
            .map(|mark| (mark.span, mark.location))
            .chain(unlogged.map(|restart| (restart.span, restart.location)))
            .collect()
    }

    /// Whether its log goes on for longer after a time than a shutdown takes.
    pub(crate) fn has_logged_since(&self, time_ns: i64) -> bool {
        self.log.end_ns().is_some_and(|end_ns| end_ns > time_ns + SHUTDOWN_MAX_NS)
    }

    /// Whether it started, stopped, took over or lost a peer to a removal just then, when elections and lost connections
    /// are normal.
    pub(crate) fn is_in_transition(&self, span: Span) -> bool {
        use EventKind::{Handover, PeerRemoved, SingleMember, Started, Stopping};
        !self.log.marks(&[Started, SingleMember, Stopping, Handover, PeerRemoved], span).is_empty()
    }

    /// Returns its latest response to `endpoint status`.
    pub(crate) fn status(&self) -> Option<&Status> {
        self.statuses.iter().rfind(|status| status.is_leader.is_some())
    }

    /// Says so if it failed etcdctl's request, or its latest scrapes.
    pub(crate) fn describe_silence(&self) -> Option<(String, Location)> {
        if let Some(failed) = self.statuses.iter().find(|status| !status.has_responded) {
            return Some((format!("etcdctl's request to {} failed", self.label), failed.location));
        }
        let missed = self.metrics.values(Metric::Up).iter().rev().take_while(|up| up.value == 0.0).collect_vec();
        let first = missed.last().filter(|_| missed.len() > 1)?;
        Some((format!("{} missed its last {}", self.label, counted(missed.len(), "scrape")), first.location))
    }

    pub(crate) fn has_input(&self) -> bool {
        self.has_log() || self.metrics.pages > 0 || !self.statuses.is_empty()
    }

    pub(crate) fn has_log(&self) -> bool {
        !self.log.covered.is_empty()
    }
}

fn is_address(origin: &str) -> bool {
    origin.parse::<IpAddr>().is_ok() || origin.parse::<std::net::SocketAddr>().is_ok()
}

/// The events that a member logged.
#[derive(Debug, Default)]
pub(crate) struct Log {
    /// From the first line of each file to its last.
    pub(crate) covered: Vec<Span>,
    /// Marks in the order of their ends, and the length of the longest.
    by_kind: BTreeMap<EventKind, (Vec<Mark>, i64)>,
    counts: BTreeMap<EventKind, u64>,
}

impl Log {
    pub(super) fn add(&mut self, mark: Mark) {
        let (marks, longest_ns) = self.by_kind.entry(mark.kind).or_default();
        *longest_ns = mark.span.length_ns().max(*longest_ns);
        marks.push(mark);
    }

    /// Orders the marks, and removes those that overlapping files repeat.
    pub(super) fn finish(&mut self, member: usize) {
        for (kind, (marks, _)) in &mut self.by_kind {
            marks.iter_mut().for_each(|mark| mark.owner = member);
            marks.sort_unstable_by_key(|mark| (mark.span.end_ns, mark.span.start_ns, mark.peer, mark.location.file));
            marks.dedup_by(|later, earlier| {
                (later.span, later.peer) == (earlier.span, earlier.peer) && later.location.file != earlier.location.file
            });
            self.counts.insert(*kind, marks.iter().map(|mark| mark.count).sum());
        }
    }

    /// Returns the number of lines of a kind.
    pub(crate) fn count(&self, kind: EventKind) -> u64 {
        self.counts.get(&kind).copied().unwrap_or(0)
    }

    /// Returns all marks of some kinds.
    pub(crate) fn all(&self, kinds: &[EventKind]) -> Vec<&Mark> {
        kinds.iter().filter_map(|kind| self.by_kind.get(kind)).flat_map(|(marks, _)| marks).collect()
    }

    /// Returns the marks of some kinds that overlap a span.
    pub(crate) fn marks(&self, kinds: &[EventKind], span: Span) -> Vec<&Mark> {
        let candidates = kinds.iter().filter_map(|kind| self.by_kind.get(kind)).flat_map(|(marks, longest_ns)| {
            let first = marks.partition_point(|mark| mark.span.end_ns < span.start_ns);
            marks[first..].iter().take_while(move |mark| mark.span.end_ns <= span.end_ns + longest_ns)
        });
        candidates.filter(|mark| mark.span.overlaps(span)).collect()
    }

    /// Returns a line that was written within a span, which shows that the process was running then.
    pub(crate) fn line_within(&self, span: Span) -> Option<&Mark> {
        let firsts = self
            .by_kind
            .values()
            .filter_map(|(marks, _)| marks.get(marks.partition_point(|mark| mark.span.end_ns < span.start_ns)));
        firsts.filter(|mark| span.contains(mark.span.end_ns)).sorted_by_key(|mark| mark.span.end_ns).next()
    }

    /// Returns the time of its last line.
    pub(crate) fn end_ns(&self) -> Option<i64> {
        self.covered.iter().filter(|span| span.is_dated()).map(|span| span.end_ns).max()
    }

    /// Returns the seconds that its files cover.
    pub(crate) fn covered_s(&self) -> f64 {
        crate::span::group(&self.covered, |span| **span, 0).iter().map(|(span, _)| span.seconds()).sum()
    }

    /// Whether it has lines from before and after a span, so that its silence means something.
    pub(crate) fn covers(&self, span: Span) -> bool {
        self.covered.iter().any(|covered| covered.start_ns <= span.start_ns && covered.end_ns >= span.end_ns)
    }
}
