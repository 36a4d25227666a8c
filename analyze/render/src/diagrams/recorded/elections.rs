//! Draws the states that members reported around each election.

use findings::cluster::reported_leaders::ReportedLeader;
use run_folder::phases::Window;

use super::{Recorded, STEPS_MAX, term, time};
use crate::diagrams::{Drawing, Form, Sequence, Step};

impl Recorded {
    pub(super) fn leader_election(&self) -> Drawing {
        let last = self.facts.members.len().saturating_sub(1);
        let over_all = |text: String| Step::Note { first: 0, last, text };
        // Everything that happened, in order of time; at the same time, what the cluster did comes before its members.
        let mut steps: Vec<(i64, u8, Vec<Step>)> = Vec::new();
        if let Some(Window { from_ns, to_ns }) = self.facts.phases.window() {
            steps.push((from_ns, 1, vec![over_all(format!("{}: fault injected", time(from_ns)))]));
            if to_ns < self.facts.phases.end_ns() {
                steps.push((to_ns, 1, vec![over_all(format!("{}: fault removed", time(to_ns)))]));
            }
        }
        let mut number = 0;
        for change in &self.leadership.changes {
            let heading = self.change_in_words(change, &mut number);
            steps.push((
                change.first_sign_ns,
                0,
                vec![Step::Part(heading), over_all(self.change_in_sentences(change))],
            ));
        }
        for periods in &self.leadership.role_periods {
            // What members said first is where they stood before.
            for period in periods.iter().skip(1) {
                let said = match period.standing {
                    ReportedLeader::Leads => format!("leads, {}", term(period.term)),
                    ReportedLeader::Follows(leader) => {
                        format!("follows {}, {}", self.leader_name(leader), term(period.term))
                    }
                    ReportedLeader::Leaderless => "reports no leader".to_owned(),
                    ReportedLeader::Silent => "does not respond".to_owned(),
                };
                let note = format!("{}: {said}", time(period.from_ns));
                steps.push((
                    period.from_ns,
                    2,
                    vec![Step::Note { first: period.member, last: period.member, text: note }],
                ));
            }
        }
        steps.sort_by_key(|(at_ns, rank, _)| (*at_ns, *rank));
        let mut begin = match self.leadership.leader_periods.first() {
            Some(first) => {
                vec![Step::Part(format!("From {}: {} leads", time(first.from_ns), self.leader_and_term(first)))]
            }
            None => vec![Step::Part("No leader was seen".to_owned())],
        };
        begin.extend(self.no_election().map(over_all));
        let mut steps: Vec<Step> = begin.into_iter().chain(steps.into_iter().flat_map(|(_, _, steps)| steps)).collect();
        if let Some(more) = steps.len().checked_sub(STEPS_MAX).filter(|&more| more > 0) {
            steps.truncate(STEPS_MAX);
            steps.push(over_all(format!("{more} more steps omitted; use --type timeline to see the whole run")));
        }
        let mut notes = self.notes();
        notes.push("Based on the leader that each member reported; Raft messages were not recorded.".to_owned());
        Drawing {
            title: self.title("Leader elections"),
            notes,
            form: Form::Sequence(Sequence { actors: self.facts.members.clone(), steps }),
        }
    }
}
