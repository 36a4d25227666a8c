//! Merges the sources into the members of one cluster.

mod identity;
pub(crate) mod member;
pub(crate) mod series;

use std::collections::BTreeSet;

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::Clock;

use self::member::Member;
use crate::error::Error;
use crate::input::marks::Mark;
use crate::input::problems::{Reporter, Tally};
use crate::input::{FileSummary, Input, Location};
use crate::span::Span;

/// etcd recommends at most seven members; replaced ones add to that.
const MEMBERS_MAX: usize = 64;

/// All that the input says, by member.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) members: Vec<Member>,
    pub(crate) files: Vec<FileSummary>,
    pub(crate) problems: Vec<Tally>,
    /// The kinds of timestamps in the input.
    pub(crate) clocks: BTreeSet<Clock>,
    /// Whether events had to be merged over more than a second.
    pub(crate) is_coarse: bool,
    /// Warnings that have no timestamp.
    pub(crate) untimed_events: u64,
}

impl Cluster {
    pub(crate) fn new(input: Input) -> Result<Self, Error> {
        let Input { files, mut sources, marks, mut listings, problems, names_by_host, .. } = input;
        identity::complete_names(&mut listings, &names_by_host);
        let mut problems = problems.into_tallies();
        if problems.iter().all(|tally| tally.problem.failure() != Some(Failure::ClusterIdMismatch)) {
            identity::check_one_cluster(&sources, &files)?;
        }
        identity::complete_ids(&mut sources, &listings);
        identity::identify_silent_endpoint(&mut sources, &marks.marks);
        let groups = identity::group(&sources, &listings);
        if groups.len() > MEMBERS_MAX {
            return Err(Error::TooManyMembers { count: groups.len() });
        }
        let mut owners = vec![0; sources.len()];
        for (member, group) in groups.iter().enumerate() {
            group.iter().for_each(|source| owners[*source] = member);
        }
        let mut clocks: BTreeSet<_> = sources.iter().flat_map(|source| &source.clocks).copied().collect();
        if sources.iter().any(|source| source.is_etcd && source.scrapes.len() > 1) {
            clocks.insert(Clock::Utc);
        }
        let untimed_events = sources.iter().map(|source| source.untimed_events).sum();
        let mut sources: Vec<_> = sources.into_iter().map(Some).collect();
        let mut members = Vec::new();
        for group in &groups {
            let sources = group.iter().filter_map(|source| sources[*source].take()).collect();
            let mut member = Member::from_sources(sources, &listings, &files);
            member.index = members.len();
            members.push(member);
        }
        let is_coarse = marks.is_coarse();
        let mut peers: BTreeSet<u64> = listings.keys().copied().collect();
        peers.extend(members.iter().flat_map(Member::peers));
        peers.extend(
            problems
                .iter()
                .filter(|tally| !tally.is_rejected_caller())
                .filter_map(Tally::peer)
                .unique()
                .take(MEMBERS_MAX),
        );
        for mark in marks.marks {
            peers.extend(mark.peer.filter(|_| peers.len() < MEMBERS_MAX));
            members[owners[mark.owner]].log.add(mark);
        }
        for id in peers {
            if members.iter().all(|member| !member.has_id(id)) {
                let mut member = Member::without_input(id, listings.get(&id));
                member.index = members.len();
                members.push(member);
            }
        }
        members.sort_by(|one, other| one.label.cmp(&other.label));
        for tally in &mut problems {
            if let Reporter::Member(index) = &mut tally.reporter {
                *index = members
                    .iter()
                    .position(|member| member.index == owners[*index])
                    .expect("every source has a member");
            }
        }
        for (index, member) in members.iter_mut().enumerate() {
            member.index = index;
            member.log.finish(index);
        }
        Ok(Self { members, files, problems, clocks, is_coarse, untimed_events })
    }

    pub(crate) fn member_with_id(&self, id: u64) -> Option<&Member> {
        self.members.iter().find(|member| member.id == Some(id))
    }

    pub(crate) fn has_logs(&self) -> bool {
        self.members.iter().any(Member::has_log)
    }

    /// Returns the other members.
    pub(crate) fn others<'a>(&'a self, member: &'a Member) -> impl Iterator<Item = &'a Member> {
        self.members.iter().filter(move |other| other.index != member.index)
    }

    /// Returns the marks of all members that are of these kinds and overlap a span.
    pub(crate) fn marks(&self, kinds: &[EventKind], span: Span) -> Vec<&Mark> {
        self.members.iter().flat_map(|member| member.log.marks(kinds, span)).collect()
    }

    /// Returns the marks that are about a member.
    pub(crate) fn marks_about(&self, member: &Member, kinds: &[EventKind], span: Span) -> Vec<&Mark> {
        self.marks(kinds, span).into_iter().filter(|mark| mark.peer.is_some() && mark.peer == member.id).collect()
    }

    /// Returns the member that the logs last show as the leader before a time.
    pub(crate) fn logged_leader(&self, end_ns: i64) -> Option<usize> {
        let kinds = [EventKind::LeaderElected, EventKind::BecameLeader, EventKind::LateHeartbeat];
        let latest =
            self.marks(&kinds, Span { end_ns, ..Span::ALWAYS }).into_iter().max_by_key(|mark| mark.span.start_ns)?;
        if latest.kind == EventKind::LeaderElected {
            Some(self.member_with_id(latest.peer?)?.index)
        } else {
            Some(latest.owner)
        }
    }

    /// Whether a member's status says that it has no leader.
    pub(crate) fn reports_no_leader(&self, member: &Member) -> bool {
        let mut undated = self.problems.iter().filter(|tally| tally.episodes.is_empty());
        undated
            .any(|tally| tally.member() == Some(member.index) && tally.problem.failure() == Some(Failure::QuorumLost))
    }

    /// Whether the latest metrics or the status of a member show that it has a leader.
    pub(crate) fn knows_leader(&self, member: &Member) -> bool {
        let is_measured = member.metrics.last_value(Metric::HasLeader).is_some_and(|(value, _)| value > 0.0);
        let is_stated = member.status().is_some_and(|status| status.is_leader == Some(true));
        (is_measured || is_stated) && member.describe_silence().is_none() && !self.reports_no_leader(member)
    }

    /// Whether the input has one member, and does not show that there is no other.
    pub(crate) fn may_have_unnamed_members(&self) -> bool {
        matches!(&self.members[..], [only] if !only.is_mixed() && only.listed_at.is_none() && only.log.all(&[EventKind::SingleMember]).is_empty())
    }

    /// Whether the times of different files may be hours apart from what they say.
    pub(crate) fn has_mixed_clocks(&self) -> bool {
        self.clocks.len() > 1
    }

    /// Returns the labels of some members as a list.
    pub(crate) fn labels(&self, indices: impl IntoIterator<Item = usize>) -> String {
        indices.into_iter().sorted().dedup().map(|index| &self.members[index].label).join(", ")
    }

    pub(crate) fn path(&self, location: Location) -> &str {
        &self.files[location.file].path
    }
}
