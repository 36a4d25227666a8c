//! Draws the roles that members had, and the transitions between them.

use findings::cluster::reported_leaders::{ReportedLeader, Role, RolePeriod, stays, transitions};

use super::{LISTED, Recorded, length, listed, seconds, time};
use crate::diagrams::{Drawing, Form, State, States, Transition};

const ROLES: [Role; 4] = [Role::Follower, Role::Leaderless, Role::Leader, Role::Silent];

/// A role's name, and how samples show it.
fn words(role: Role) -> (&'static str, &'static str) {
    match role {
        Role::Follower => ("follower", "reports another member as leader"),
        Role::Leaderless => ("no leader", "a candidate, or a follower without a leader"),
        Role::Leader => ("leader", "reports itself as leader"),
        Role::Silent => ("no response", "does not respond in time"),
    }
}

impl Recorded {
    pub(super) fn state_machine(&self) -> Drawing {
        let is_taken =
            |role: &Role| self.leadership.role_periods.iter().flatten().any(|period| period.standing.role() == *role);
        let roles: Vec<Role> = ROLES.into_iter().filter(is_taken).collect();
        let mut drawn = States { states: roles.iter().map(|&role| self.state(role)).collect(), ..States::default() };
        for (at, &role) in roles.iter().enumerate() {
            let is_first =
                |periods: &[RolePeriod]| periods.first().is_some_and(|period| period.standing.role() == role);
            let names = self.members().filter(|(_, periods)| is_first(periods)).map(|(name, _)| name);
            let names: Vec<&str> = names.collect();
            if !names.is_empty() {
                let lines = vec![format!("first sample: {}", names.join(", "))];
                drawn.transitions.push(Transition { from: None, to: at, lines, is_extra: false });
            }
        }
        for (from_at, &from) in roles.iter().enumerate() {
            for (to_at, &to) in roles.iter().enumerate() {
                let lines: Vec<String> =
                    self.members().filter_map(|member| self.transitions_in_words(member, from, to)).collect();
                if !lines.is_empty() {
                    drawn.transitions.push(Transition { from: Some(from_at), to: to_at, lines, is_extra: false });
                }
            }
        }
        Drawing { title: self.title("Member roles"), notes: self.notes(), form: Form::States(drawn) }
    }

    fn members(&self) -> impl Iterator<Item = (&str, &[RolePeriod])> {
        self.leadership.role_periods.iter().enumerate().map(|(member, periods)| (self.name(member), periods.as_slice()))
    }

    /// A role, and who was in it when.
    fn state(&self, role: Role) -> State {
        let (name, meaning) = words(role);
        let mut lines = vec![meaning.to_owned()];
        for (member, periods) in self.members() {
            let stays = stays(periods, role);
            let whole_ns = stays.iter().map(|(from_ns, to_ns)| to_ns - from_ns).sum();
            let of_stay = |&(from_ns, to_ns): &(i64, i64)| format!("{:.2} to {}", seconds(from_ns), time(to_ns));
            let spans: Vec<String> = stays.iter().map(of_stay).collect();
            match spans.len() {
                0 => {}
                1 => lines.push(format!("{member}: {}", spans[0])),
                _ => lines.push(format!("{member}: {} ({} in total)", listed(&spans, LISTED), length(whole_ns))),
            }
        }
        State { name: name.to_owned(), lines, is_extra: false }
    }

    /// How often and when a member went from one role to another.
    fn transitions_in_words(&self, (member, periods): (&str, &[RolePeriod]), from: Role, to: Role) -> Option<String> {
        let when: Vec<String> = transitions(periods, from, to).map(|period| self.start_in_words(period)).collect();
        (!when.is_empty())
            .then(|| format!("{member}, {}: {}", terminal_text::times(when.len() as u64), listed(&when, LISTED)))
    }

    /// When a period began, and what is known of it.
    fn start_in_words(&self, period: &RolePeriod) -> String {
        let at = time(period.from_ns);
        match (period.standing, period.term) {
            (ReportedLeader::Follows(leader), Some(term)) => {
                format!("at {at} ({}, term {term})", self.leader_name(leader))
            }
            (ReportedLeader::Follows(leader), None) => format!("at {at} ({})", self.leader_name(leader)),
            (ReportedLeader::Leads, Some(term)) => format!("at {at} (term {term})"),
            _ => format!("at {at}"),
        }
    }
}
