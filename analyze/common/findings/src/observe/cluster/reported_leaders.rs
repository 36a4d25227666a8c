//! Determines the role of each member over time from its answers.

use super::status_replies::StatusReply;

/// The role of a member according to its answers. A candidate cannot be distinguished: it reports no leader, as does a
/// follower that has just received a higher term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReportedLeader {
    /// It reports itself as the leader.
    Leads,
    /// It reports this member as the leader.
    Follows(usize),
    /// It reports no leader.
    Leaderless,
    /// It does not answer.
    Silent,
}

impl ReportedLeader {
    fn of(reply: &StatusReply) -> Self {
        match (reply.answer, reply.names()) {
            (None, _) => Self::Silent,
            (Some(_), None) => Self::Leaderless,
            (Some(_), Some(leader)) if leader == reply.member => Self::Leads,
            (Some(_), Some(leader)) => Self::Follows(leader),
        }
    }
}

/// The role of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It follows a leader.
    Follower,
    /// It reports no leader.
    Leaderless,
    /// It leads.
    Leader,
    /// It does not answer.
    Silent,
}

impl ReportedLeader {
    /// Returns the role without the name of the leader.
    pub fn role(self) -> Role {
        match self {
            Self::Follows(_) => Role::Follower,
            Self::Leaderless => Role::Leaderless,
            Self::Leads => Role::Leader,
            Self::Silent => Role::Silent,
        }
    }
}

/// A period in which a member's status did not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RolePeriod {
    /// The member, as an index into the manifest's members.
    pub member: usize,
    /// Its status.
    pub standing: ReportedLeader,
    /// Its first answer with this status, in nanoseconds after the run's time 0.
    pub from_ns: i64,
    /// Its first answer with another status; its last answer where there is no other.
    pub to_ns: i64,
    /// The highest term that it reported in that time, see [`super::status_replies::Answer::term`].
    pub term: Option<u64>,
}

/// Returns the periods of each of the `members`, ordered by time. A member that was never asked has none.
pub(crate) fn role_periods(replies: &[StatusReply], members: usize) -> Vec<Vec<RolePeriod>> {
    let mut periods: Vec<Vec<RolePeriod>> = vec![Vec::new(); members];
    for reply in replies {
        let (standing, time_ns) = (ReportedLeader::of(reply), reply.time_ns);
        let term = reply.answer.and_then(|answer| answer.term);
        let of_member = &mut periods[reply.member];
        if let Some(last) = of_member.last_mut() {
            last.to_ns = time_ns;
            if last.standing == standing {
                last.term = last.term.max(term);
                continue;
            }
        }
        of_member.push(RolePeriod { member: reply.member, standing, from_ns: time_ns, to_ns: time_ns, term });
    }
    periods
}

/// Returns the times that a member spent in a role, from and to; following several leaders in succession is one time.
pub fn stays(periods: &[RolePeriod], role: Role) -> Vec<(i64, i64)> {
    let mut stays: Vec<(i64, i64)> = Vec::new();
    for period in periods.iter().filter(|period| period.standing.role() == role) {
        match stays.last_mut() {
            Some(last) if last.1 == period.from_ns => last.1 = period.to_ns,
            _ => stays.push((period.from_ns, period.to_ns)),
        }
    }
    stays
}

/// Returns the periods that began with a member's change from one role to another. A change from a role to itself is
/// one to another leader.
pub fn transitions(periods: &[RolePeriod], from: Role, to: Role) -> impl Iterator<Item = &RolePeriod> {
    let pairs = periods.windows(2).map(|pair| (&pair[0], &pair[1]));
    pairs.filter(move |(a, b)| (a.standing.role(), b.standing.role()) == (from, to)).map(|(_, period)| period)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::cluster::status_replies::Answer;

    #[test]
    fn a_spell_lasts_until_the_first_answer_of_another_kind() {
        let reply = |time_ns, said: Option<(Option<usize>, u64)>| StatusReply {
            time_ns,
            member: 1,
            answer: said.map(|(leader, term)| Answer { leader, term: Some(term), ..Answer::default() }),
        };
        let replies = [
            reply(0, Some((Some(0), 2))),
            reply(10, Some((Some(0), 2))),
            reply(20, None),
            reply(30, Some((None, 2))),
            reply(40, Some((Some(1), 2))),
            reply(50, Some((Some(1), 3))),
            reply(60, Some((Some(2), 4))),
        ];
        let [never, periods] = &role_periods(&replies, 2)[..] else { panic!("two members") };
        assert!(never.is_empty());
        let found: Vec<_> =
            periods.iter().map(|period| (period.standing, period.from_ns, period.to_ns, period.term)).collect();
        let expected = [
            (ReportedLeader::Follows(0), 0, 20, Some(2)),
            (ReportedLeader::Silent, 20, 30, None),
            (ReportedLeader::Leaderless, 30, 40, Some(2)),
            (ReportedLeader::Leads, 40, 60, Some(3)),
            (ReportedLeader::Follows(2), 60, 60, Some(4)),
        ];
        assert_eq!(found, expected);
    }
    #[test]
    fn roles_last_over_changes_of_leader() {
        let period = |standing, from_ns, to_ns| RolePeriod { member: 0, standing, from_ns, to_ns, term: None };
        let periods = [
            period(ReportedLeader::Follows(1), 0, 10),
            period(ReportedLeader::Follows(2), 10, 20),
            period(ReportedLeader::Leads, 20, 30),
            period(ReportedLeader::Follows(2), 30, 40),
        ];
        assert_eq!(stays(&periods, Role::Follower), [(0, 20), (30, 40)]);
        assert_eq!(stays(&periods, Role::Silent), []);
        let began = |from, to| transitions(&periods, from, to).map(|period| period.from_ns).collect::<Vec<_>>();
        assert_eq!(began(Role::Follower, Role::Follower), [10]);
        assert_eq!(began(Role::Follower, Role::Leader), [20]);
        assert_eq!(began(Role::Leader, Role::Leaderless), Vec::<i64>::new());
    }
}
