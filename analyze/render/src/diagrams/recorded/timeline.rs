//! Draws the leaders and the state of each member over time.

use findings::cluster::leader_periods::Outcome;
use findings::cluster::reported_leaders::{ReportedLeader, RolePeriod};

use super::{Recorded, length, seconds, term};
use crate::diagrams::{Drawing, Form, Kind, Lane, Span, Timeline};

impl Recorded {
    pub(super) fn timeline(&self) -> Drawing {
        let span =
            |(from_ns, to_ns): (i64, i64), kind, text| Span { range_s: (seconds(from_ns), seconds(to_ns)), kind, text };
        let mut cluster: Vec<Span> = self
            .leadership
            .leader_periods
            .iter()
            .map(|period| {
                let text = format!("{}, {}", self.leader_name(period.leader), term(period.term));
                span((period.from_ns, period.to_ns), Kind::Leads, text)
            })
            .collect();
        let leaderless = self.leadership.changes.iter().filter_map(|change| change.leaderless_ns);
        cluster.extend(leaderless.map(|(from_ns, to_ns)| {
            span((from_ns, to_ns), Kind::Leaderless, format!("no leader, {}", length(to_ns - from_ns)))
        }));
        cluster.sort_by(|a, b| a.range_s.0.total_cmp(&b.range_s.0));
        let mut lanes = vec![Lane { name: "cluster".to_owned(), spans: cluster }];
        for (member, periods) in self.leadership.role_periods.iter().enumerate() {
            let of_period = |period: &RolePeriod| {
                let (kind, text) = match period.standing {
                    ReportedLeader::Leads => (Kind::Leads, format!("leads, {}", term(period.term))),
                    ReportedLeader::Follows(leader) => (Kind::Follows, format!("follows {}", self.leader_name(leader))),
                    ReportedLeader::Leaderless => (Kind::Leaderless, "no leader".to_owned()),
                    ReportedLeader::Silent => (Kind::Silent, "no response".to_owned()),
                };
                span((period.from_ns, period.to_ns), kind, text)
            };
            lanes.push(Lane { name: self.name(member).to_owned(), spans: periods.iter().map(of_period).collect() });
        }
        let mut notes: Vec<String> = self.leader_periods().into_iter().map(|line| format!("{line}.")).collect();
        let mut number = 0;
        let mut marks = Vec::new();
        for change in &self.leadership.changes {
            notes.push(format!("{}. {}", self.change_in_words(change, &mut number), self.change_in_sentences(change)));
            if let (Outcome::Elected, Some(new)) = (change.outcome, change.new) {
                let (from_ns, to_ns) = change.leaderless_ns.unwrap_or_default();
                let leader = self.leader_name(new.leader);
                let gap = if self.is_measured(change) { length(to_ns - from_ns) } else { "an unknown time".to_owned() };
                let words = format!("{leader}, {} (no leader for {gap})", term(new.term));
                marks.push((seconds(new.from_ns), words));
            }
        }
        notes.extend(self.no_election());
        notes.extend(self.notes());
        let (first_ns, last_ns) = self.leadership.recorded_ns.unwrap_or((0, 0));
        let windows_s = match self.facts.phases.window() {
            Some(whole) if self.windows_s.len() > super::STEPS_MAX => vec![whole.seconds()],
            _ => self.windows_s.clone(),
        };
        Drawing {
            title: self.title("Terms and leaders"),
            notes,
            form: Form::Timeline(Timeline {
                range_s: (seconds(first_ns.min(0)), seconds(last_ns.max(self.facts.phases.end_ns()))),
                lanes,
                windows_s,
                fault: self.fault.clone(),
                marks,
                legend: vec![
                    (Kind::Leads, "leader (cluster row: reported by a majority)"),
                    (Kind::Follows, "follower"),
                    (Kind::Leaderless, "no leader"),
                    (Kind::Silent, "no response"),
                ],
            }),
        }
    }
}
