//! Finds the leaders over time, with their terms and the gaps between them, as reported by a majority of the members.
//!
//! The result shows what members reported, not every step of the Raft protocol: status requests tell neither candidates
//! nor votes, and the term that a member reports is that of the last entry that it applied.

use std::ops::Range;

use super::deaths::Deaths;
use super::reported_leaders::{ReportedLeader, RolePeriod, role_periods};
use super::status_replies::{StatusReply, Unsampled};

/// A period in which a majority of the members reported the same leader in the same term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderPeriod {
    /// The leader, as an index into the manifest's members followed by its outside leaders.
    pub leader: usize,
    /// Its term; `None` when no entry of this term was reported as applied.
    pub term: Option<u64>,
    /// The first sample with which a majority reported it, in nanoseconds after the run's time 0.
    pub from_ns: i64,
    /// The last such sample.
    pub last_ns: i64,
    /// Its kill, or the first sample with which no majority reported it any more or in which the term was higher; the
    /// last sample of the run where the period lasted to the end.
    pub to_ns: i64,
}

/// What followed after a leader was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// A leader in another term. Where the term of one of the periods is not known, another leader.
    Elected,
    /// The same leader in the same term: it had only been unreachable.
    FoundAgain,
    /// No leader before the end of the recording.
    Open,
}

/// A change of the leader that a majority of the members reports, including its loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
    /// What followed.
    pub outcome: Outcome,
    /// The period before; `None` when there was no leader from the start.
    pub old: Option<LeaderPeriod>,
    /// The period after.
    pub new: Option<LeaderPeriod>,
    /// The time without a leader: from the end of the old period to the first sample in which a majority reported a
    /// live leader again, or to the last sample. `None` when no sample shows it because it was shorter than the
    /// interval between two samples.
    pub leaderless_ns: Option<(i64, i64)>,
    /// When the new leader first reported that it leads.
    pub claimed_ns: Option<i64>,
    /// When the old leader stopped reporting that it leads, and its status then; `None` when it did not stop before the
    /// end, or before it led again.
    pub gave_up: Option<(i64, ReportedLeader)>,
    /// The first answer of any member that shows the change.
    pub first_sign_ns: i64,
}

impl Change {
    /// Returns the time from the old leader's first report that it does not lead to the first sign of the new one (its
    /// own report, or that of a majority), or to the last sample. A majority may still report a leader that has already
    /// stepped down. `None` when the old leader did not report it earlier.
    pub fn denied_ns(&self) -> Option<(i64, i64)> {
        let (from_ns, _) = self.gave_up.filter(|(_, standing)| *standing != ReportedLeader::Silent)?;
        let found_ns =
            self.new.map(|new| self.claimed_ns.map_or(new.from_ns, |claimed_ns| claimed_ns.min(new.from_ns)));
        let to_ns = found_ns.or(self.leaderless_ns.map(|(_, to_ns)| to_ns))?;
        (from_ns < to_ns).then_some((from_ns, to_ns))
    }

    /// Terms between those of the two leaders, in which no leader was seen.
    pub fn terms_between(&self) -> u64 {
        let term = |period: Option<LeaderPeriod>| period.and_then(|period| period.term);
        match (term(self.old), term(self.new)) {
            (Some(old), Some(new)) => new.saturating_sub(old).saturating_sub(1),
            _ => 0,
        }
    }
}

/// Returns the times of the elections that the previous leader won again, after the warm-up.
pub fn reelections_ns(changes: &[Change]) -> impl Iterator<Item = i64> {
    let elections = changes.iter().filter(|change| change.outcome == Outcome::Elected);
    let terms = elections.filter_map(|change| change.old.zip(change.new));
    terms.filter(|(old, new)| old.leader == new.leader && new.from_ns >= 0).map(|(_, new)| new.from_ns)
}

/// The leaders over time, and the members' answers that show them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Leadership {
    /// Answered and unanswered status requests, ordered by time.
    pub replies: Vec<StatusReply>,
    /// The role of each member over time.
    pub role_periods: Vec<Vec<RolePeriod>>,
    /// Ordered by time.
    pub leader_periods: Vec<LeaderPeriod>,
    /// Between the periods, before the first and after the last.
    pub changes: Vec<Change>,
    /// The time from the first to the last sample; `None` without samples.
    pub recorded_ns: Option<(i64, i64)>,
    /// Times in which the samples do not show whether the cluster had a leader.
    pub unknown_ns: Vec<(i64, i64)>,
    /// Times in which samples are missing.
    pub unsampled: Unsampled,
    /// How much of the cluster was sampled.
    pub coverage: Coverage,
}

/// How much of a cluster was sampled; by default all of it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Number of voting members that were not sampled.
    pub unsampled: usize,
    /// Whether a reply without a leader may also mean a leader outside the sampled members.
    pub is_no_leader_ambiguous: bool,
}

/// A member, and the time in which it was replaced and so may have had no vote.
pub(crate) type Replacement = (usize, Range<i64>);

impl Leadership {
    /// Finds the leaders in the answers of `members`, which are ordered by time.
    ///
    /// A leader counts while more than half of the members reported it in their latest answer, so that a partitioned
    /// former leader does not count; a member that did not answer reports none. A member's term is that of the last entry
    /// that it applied, so that a new leader's term appears shortly after the leader itself. A period therefore gets the
    /// first term that appears in it, not the one reported at its beginning. A higher term with the same leader starts a
    /// new period.
    pub fn of(replies: Vec<StatusReply>, members: usize) -> Self {
        Self::new(replies, members, Coverage::default(), &[], &Deaths::default())
    }

    /// As [`Self::of`], for members that may be a subset of their cluster, or be replaced or killed.
    pub(crate) fn new(
        replies: Vec<StatusReply>,
        members: usize,
        coverage: Coverage,
        replacements: &[Replacement],
        deaths: &Deaths,
    ) -> Self {
        let reports = deaths.silence(&replies);
        let role_periods = role_periods(&reports, members);
        let History { leader_periods, gaps, unknown_ns } = history(&reports, members, coverage, replacements, deaths);
        let changes = changes(&leader_periods, &gaps, &role_periods);
        let recorded_ns = replies.first().zip(replies.last()).map(|(first, last)| (first.time_ns, last.time_ns));
        Self {
            unsampled: Unsampled::new(&replies, members),
            coverage,
            replies,
            role_periods,
            leader_periods,
            changes,
            recorded_ns,
            unknown_ns,
        }
    }

    /// Returns the times without a leader. One that kept its term was never lost if the members were only silent.
    pub fn leaderless_ns(&self) -> impl Iterator<Item = (i64, i64)> {
        self.changes.iter().filter_map(|change| {
            let (from_ns, to_ns) = change.leaderless_ns?;
            let replies = self.replies.iter().filter(|reply| (from_ns..to_ns).contains(&reply.time_ns));
            let mut answers = replies.filter_map(|reply| reply.answer);
            let was_lost = change.outcome != Outcome::FoundAgain || answers.any(|answer| answer.leader.is_none());
            was_lost.then_some((from_ns, to_ns))
        })
    }

    /// Whether the existing samples are conclusive throughout this time. See also [`Self::unsampled`].
    pub fn is_measured(&self, from_ns: i64, to_ns: i64) -> bool {
        self.recorded_ns.is_some()
            && self.unknown_ns.iter().all(|&(since_ns, until_ns)| until_ns <= from_ns || to_ns <= since_ns)
    }

    /// Returns the time from the first to the last sample; it begins with the first leader where none was missing before.
    pub fn known_ns(&self) -> Option<(i64, i64)> {
        let (first_ns, last_ns) = self.recorded_ns?;
        let is_leaderless = self.changes.first().is_some_and(|change| change.old.is_none());
        let first_period = self
            .leader_periods
            .first()
            .filter(|_| !is_leaderless && self.is_measured(first_ns, first_ns + SETTLING_NS));
        Some((first_period.map_or(first_ns, |period| period.from_ns), last_ns))
    }

    /// Whether the last leader had lost its majority, or had stepped down, when the samples ended.
    pub(crate) fn ends_without_leader(&self) -> bool {
        let leader = self.leader_periods.last().map(|period| period.leader);
        self.changes.last().is_some_and(|change| change.outcome == Outcome::Open)
            || denies_leading(self.replies.iter().rfind(|reply| Some(reply.member) == leader))
    }

    /// Returns the leader at a time.
    pub fn leader_at(&self, time_ns: i64) -> Option<usize> {
        let period = self.leader_periods.iter().find(|period| (period.from_ns..=period.to_ns).contains(&time_ns))?;
        Some(period.leader)
    }
}

/// At the beginning of a recording, the first entry of the first leader's term may not have been applied everywhere
/// yet.
const SETTLING_NS: i64 = 1_000_000_000;

/// The leaders over time, the times without one, and the times for which that is not known.
struct History {
    leader_periods: Vec<LeaderPeriod>,
    gaps: Vec<(i64, i64)>,
    unknown_ns: Vec<(i64, i64)>,
}

fn history(
    replies: &[StatusReply],
    members: usize,
    coverage: Coverage,
    replacements: &[Replacement],
    deaths: &Deaths,
) -> History {
    let mut unknown_ns: Vec<(i64, i64)> = Vec::new();
    let mut seen: Vec<Option<&StatusReply>> = vec![None; members];
    let mut leader_periods: Vec<LeaderPeriod> = Vec::new();
    let mut gaps: Vec<(i64, i64)> = Vec::new();
    let mut is_open = false;
    // Highest term before the current period.
    let mut earlier_term = None;
    let mut refuted = None;
    for (index, reply) in replies.iter().enumerate() {
        let time_ns = reply.time_ns;
        seen[reply.member] = Some(reply);
        let current = leader_periods.last().map(|period| period.leader);
        let leader = majority(&seen, coverage.unsampled, current).or_else(|| {
            let (replaced, _) = replacements.iter().find(|(_, span_ns)| span_ns.contains(&time_ns))?;
            let voters = (0..members).filter(|member| member != replaced).map(|member| seen[member]);
            majority(&Vec::from_iter(voters), coverage.unsampled, current)
        });
        let leader = leader.filter(|&leader| !deaths.is_dead(leader, time_ns));
        // Old heartbeats can make others follow a member that no longer leads. One denial may just predate its election.
        refuted = leader.filter(|&leader| {
            let mut later = replies[index + 1..].iter().filter(|reply| reply.member == leader);
            !(is_open && current == Some(leader))
                && denies_leading(seen.get(leader).copied().flatten())
                && (refuted == Some(leader) || denies_leading(later.next()))
        });
        let leader = leader.filter(|_| refuted.is_none());
        let is_unknown = leader.is_none() && !shows_no_leader(&seen, coverage);
        let was_unknown = unknown_ns.last().is_some_and(|unknown| unknown.1 == i64::MAX);
        if is_unknown {
            if !was_unknown && seen.iter().all(Option::is_some) {
                unknown_ns.push((time_ns, i64::MAX));
                close_last(&mut gaps, time_ns);
            }
            continue;
        }
        close_last(&mut unknown_ns, time_ns);
        let named_by = |leader| seen.iter().flatten().filter(move |reply| reply.names() == Some(leader));
        let term = leader.and_then(|leader| named_by(leader).filter_map(|reply| reply.answer?.term).max());
        if let (true, Some(period)) = (is_open, leader_periods.last_mut()) {
            if !was_unknown || leader == Some(period.leader) {
                period.to_ns = time_ns;
            }
            let is_settling = earlier_term.is_none() && time_ns - period.from_ns < SETTLING_NS;
            let is_higher = period.term.is_some() && term > period.term && !is_settling;
            if leader == Some(period.leader) && !is_higher {
                period.last_ns = time_ns;
                match period.term {
                    None => period.term = term.filter(|_| term > earlier_term),
                    Some(_) => period.term = period.term.max(term),
                }
                continue;
            }
            earlier_term = period.term.max(earlier_term);
        }
        is_open = leader.is_some();
        match (leader, gaps.last_mut()) {
            (Some(leader), _) => {
                let term = if leader_periods.is_empty() { term } else { term.filter(|_| term > earlier_term) };
                leader_periods.push(LeaderPeriod { leader, term, from_ns: time_ns, last_ns: time_ns, to_ns: time_ns });
                close_last(&mut gaps, time_ns);
            }
            (None, Some(gap)) if gap.1 == i64::MAX => {}
            // At the very beginning there is no majority because too few members have been asked.
            (None, _) if leader_periods.is_empty() && 2 * seen.iter().flatten().count() <= members => {}
            (None, _) => gaps.push((time_ns, i64::MAX)),
        }
    }
    keep_terms(&mut leader_periods);
    let end_ns = replies.last().map_or(0, |last| last.time_ns);
    close_last(&mut gaps, end_ns);
    close_last(&mut unknown_ns, end_ns);
    History { leader_periods, gaps, unknown_ns }
}

fn denies_leading(reply: Option<&StatusReply>) -> bool {
    reply.is_some_and(|reply| reply.answer.is_some() && reply.names() != Some(reply.member))
}

/// Ends the last interval if it is still open.
fn close_last(intervals: &mut [(i64, i64)], time_ns: i64) {
    if let Some(last) = intervals.last_mut() {
        last.1 = last.1.min(time_ns);
    }
}

/// Returns the leader that has a majority in the members' latest replies if the `unsampled` voters agree. Of several,
/// the one with most reports wins, then the higher term, then the `current` one.
fn majority(seen: &[Option<&StatusReply>], unsampled: usize, current: Option<usize>) -> Option<usize> {
    let candidates = seen.iter().flatten().filter_map(|reply| {
        let leader = reply.names()?;
        let reports = seen.iter().flatten().filter(|other| other.names() == Some(leader)).count();
        Some((reports, reply.answer?.term, current == Some(leader), leader))
    });
    let (reports, .., leader) = candidates.max()?;
    (2 * reports + unsampled > seen.len()).then_some(leader)
}

/// Whether replies without a [`majority`] show that there is no leader. Silence does so only if the unsampled voters
/// are too few to have one.
fn shows_no_leader(seen: &[Option<&StatusReply>], coverage: Coverage) -> bool {
    if seen.iter().flatten().any(|reply| reply.answer.is_some_and(|answer| answer.leader.is_none())) {
        return !coverage.is_no_leader_ambiguous;
    }
    coverage.unsampled < seen.len()
}

/// A leader that returns without a higher term keeps its term.
fn keep_terms(leader_periods: &mut [LeaderPeriod]) {
    for at in 1..leader_periods.len() {
        let before = leader_periods[at - 1];
        if leader_periods[at].term.is_none() && leader_periods[at].leader == before.leader {
            leader_periods[at].term = before.term;
        }
    }
}

fn changes(leader_periods: &[LeaderPeriod], gaps: &[(i64, i64)], role_periods: &[Vec<RolePeriod>]) -> Vec<Change> {
    let olds = std::iter::once(None).chain(leader_periods.iter().copied().map(Some));
    let news = leader_periods.iter().copied().map(Some).chain([None]);
    let mut changes = Vec::new();
    for (old, new) in olds.zip(news) {
        let from_ns = old.map_or(i64::MIN, |old| old.to_ns);
        let leaderless_ns =
            gaps.iter().copied().find(|gap| gap.0 >= from_ns && new.is_none_or(|new| gap.1 <= new.from_ns));
        let outcome = match (old, new) {
            // The recording begins and ends with a leader, which is no change.
            (None, _) | (_, None) if leaderless_ns.is_none() => continue,
            (_, None) => Outcome::Open,
            (Some(old), Some(new)) if (old.leader, old.term) == (new.leader, new.term) => Outcome::FoundAgain,
            (_, Some(_)) => Outcome::Elected,
        };
        let claimed_ns = new.and_then(|new| claimed(role_periods.get(new.leader)?, new.from_ns));
        let is_same = old.map(|old| old.leader) == new.map(|new| new.leader);
        let gave_up = old.and_then(|old| gave_up(role_periods.get(old.leader)?, &old));
        // A leader that leads again may have stepped down only later, which belongs to another change.
        let gave_up = gave_up.filter(|(at_ns, _)| !is_same || new.is_some_and(|new| *at_ns <= new.from_ns));
        let lost_ns = leaderless_ns.map(|(from_ns, _)| from_ns);
        let since_ns = if is_same { lost_ns } else { old.map(|old| old.from_ns) };
        let named_ns = new.and_then(|new| first_named(role_periods, &new, since_ns));
        let gave_up_ns = gave_up.map(|(at_ns, _)| at_ns);
        let signs = [gave_up_ns, lost_ns, named_ns, claimed_ns, new.map(|new| new.from_ns)];
        let first_sign_ns = signs.into_iter().flatten().min().unwrap_or(from_ns);
        changes.push(Change { outcome, old, new, leaderless_ns, claimed_ns, gave_up, first_sign_ns });
    }
    changes
}

/// Returns when a member first reported that it leads, in the first such period that was not over at `named_ns`.
fn claimed(role_periods: &[RolePeriod], named_ns: i64) -> Option<i64> {
    let leads = role_periods.iter().filter(|period| period.standing == ReportedLeader::Leads);
    leads.map(|period| (period.from_ns, period.to_ns)).find(|&(_, to_ns)| to_ns >= named_ns).map(|(from_ns, _)| from_ns)
}

/// Returns when a member first reported a new leader, after `since_ns`, and kept doing so until a majority did.
fn first_named(role_periods: &[Vec<RolePeriod>], new: &LeaderPeriod, since_ns: Option<i64>) -> Option<i64> {
    let names = |period: &&RolePeriod| match period.standing {
        ReportedLeader::Follows(leader) => leader == new.leader,
        _ => false,
    };
    let naming = role_periods.iter().flatten().filter(names).filter(|period| period.to_ns >= new.from_ns);
    naming.map(|period| period.from_ns).filter(|at_ns| since_ns.is_none_or(|since_ns| *at_ns > since_ns)).min()
}

/// Returns when a leader first stopped reporting that it leads after its period had begun.
fn gave_up(role_periods: &[RolePeriod], led: &LeaderPeriod) -> Option<(i64, ReportedLeader)> {
    let is_it = |period: &RolePeriod| period.standing == ReportedLeader::Leads && period.to_ns > led.from_ns;
    let led = role_periods.iter().position(is_it)?;
    let next = role_periods.get(led + 1)?;
    Some((next.from_ns, next.standing))
}

#[cfg(test)]
mod tests;
