//! Creates drawings from a recorded run.
//!
//! They show only what the members reported, not what Raft must have done. Samples are a tenth of a second apart. They
//! cannot distinguish a candidate from a follower without a leader, and contain neither votes nor messages. A member
//! reports the term of the last entry that it applied, which a new leader reaches a moment after its election. So a
//! leader's period gets the first term that shows in it, not the one at its beginning.

mod elections;
mod replication;
mod roles;
mod timeline;

use analyze_measure::per_run::writes::Writes;
use analyze_read::load::RunInfo;
use findings::cluster::leader_periods::{Change, LeaderPeriod, Leadership, Outcome};
use findings::cluster::replication::Lag;
use findings::cluster::reported_leaders::ReportedLeader;

use super::{Drawing, Subject};

/// The data for drawings of a run.
pub struct Recorded {
    /// The run's name, phases and members.
    pub facts: RunInfo,
    /// The fault in words.
    pub fault: String,
    /// The times in which it was in force, in seconds.
    pub windows_s: Vec<(f64, f64)>,
    /// The workload in words.
    pub workload: String,
    /// Its leaders over time.
    pub leadership: Leadership,
    /// How far members were behind the leader.
    pub lags: Vec<Lag>,
    /// Acknowledged writes.
    pub writes: Writes,
}

/// Number of times of one kind that are listed individually.
const LISTED: usize = 4;
/// Limit on the steps of a sequence, because mermaid limits the length of its text.
const STEPS_MAX: usize = 250;

/// Interval between two status requests to a member.
const SAMPLING_NS: i64 = 100_000_000;

const SAMPLED: &str = "Members are sampled every 0.1 s by default; shorter events may be missing. A member's term is the term of its \
     last applied entry.";

/// The drawing of a subject.
pub fn drawing(subject: Subject, run: &Recorded) -> Drawing {
    match subject {
        Subject::StateMachine => run.state_machine(),
        Subject::LogReplication => run.log_replication(),
        Subject::LeaderElection => run.leader_election(),
        Subject::Timeline => run.timeline(),
    }
}

fn seconds(ns: i64) -> f64 {
    ns as f64 / 1e9
}

/// A time after the run's time 0.
fn time(ns: i64) -> String {
    format!("{:.2} s", seconds(ns))
}

/// A length of time between samples.
fn length(ns: i64) -> String {
    if ns < SAMPLING_NS { "less than 0.1 s".to_owned() } else { format!("{:.2} s", seconds(ns)) }
}

fn term(term: Option<u64>) -> String {
    term.map_or("term unknown".to_owned(), |term| format!("term {term}"))
}

/// Items in a list, of which the last ones are only counted where there are many.
fn listed(items: &[String], most: usize) -> String {
    match items.len().checked_sub(most) {
        Some(more) if more > 0 => format!("{} and {more} more", items[..most].join(", ")),
        _ => items.join(", "),
    }
}

impl Recorded {
    fn name(&self, member: usize) -> &str {
        self.facts.members.get(member).map_or("?", String::as_str)
    }

    fn leader_name(&self, leader: usize) -> String {
        self.facts.leader_name(leader)
    }

    fn title(&self, what: &str) -> String {
        format!("{what} in {}", self.facts.run)
    }

    /// Sentences that every drawing has.
    fn notes(&self) -> Vec<String> {
        let mut notes = vec![format!("Times are seconds since the end of the warm-up. Recorded with {}.", self.fault)];
        match self.leadership.recorded_ns {
            None => notes.push("No member was sampled, so leaders and terms are unknown.".to_owned()),
            Some(_) => notes.push(SAMPLED.to_owned()),
        }
        let unknown = self.leadership.unknown_ns.iter().filter(|(_, to_ns)| *to_ns > 0);
        let unknown: Vec<_> =
            unknown.map(|&(from_ns, to_ns)| format!("{} to {}", time(from_ns), time(to_ns))).collect();
        if !unknown.is_empty() {
            notes.push(format!(
                "The sampled members do not show whether there was a leader from {}.",
                listed(&unknown, LISTED)
            ));
        }
        let never: Vec<String> = (0..self.leadership.role_periods.len())
            .filter(|&at| self.leadership.role_periods[at].is_empty())
            .map(|at| self.name(at).to_owned())
            .collect();
        if !never.is_empty() && self.leadership.recorded_ns.is_some() {
            notes.push(format!("Never sampled: {}.", never.join(", ")));
        }
        notes
    }

    fn leader_and_term(&self, period: &LeaderPeriod) -> String {
        match period.term {
            Some(term) => format!("{} in term {term}", self.leader_name(period.leader)),
            None => format!("{} (term unknown)", self.leader_name(period.leader)),
        }
    }

    /// Who led from when to when, in sentences.
    fn leader_periods(&self) -> Vec<String> {
        let of_period = |period: &LeaderPeriod| {
            format!("{} led from {} to {}", self.leader_and_term(period), time(period.from_ns), time(period.to_ns))
        };
        self.leadership.leader_periods.iter().map(of_period).collect()
    }

    /// What happened at a change of leader, in a few words; elections have numbers.
    fn change_in_words(&self, change: &Change, number: &mut usize) -> String {
        let old = change.old.map_or("no leader".to_owned(), |old| self.leader_and_term(&old));
        match (change.outcome, change.new) {
            (Outcome::Elected, Some(new)) => {
                *number += 1;
                format!("Election {number}: {old}, then {}", self.leader_and_term(&new))
            }
            (Outcome::FoundAgain, _) => format!("No election: {old} lost its majority, then regained it"),
            _ if change.old.is_none() => "No leader during the whole run".to_owned(),
            _ => format!("{old} lost its majority, and no new leader was seen before the run ended"),
        }
    }

    /// Whether the samples cover the time between the two leaders of a change.
    fn is_measured(&self, change: &Change) -> bool {
        let from_ns = change.old.map_or(i64::MIN, |old| old.last_ns);
        self.leadership.is_measured(from_ns, change.new.map_or(i64::MAX, |new| new.from_ns))
    }

    /// How long there was no leader, and no acknowledged write.
    fn leaderless(&self, change: &Change) -> String {
        let leaderless = match change.leaderless_ns {
            Some((from_ns, to_ns)) if to_ns - from_ns >= SAMPLING_NS => {
                format!(
                    "The cluster had no leader from {} to {} ({}).",
                    time(from_ns),
                    time(to_ns),
                    length(to_ns - from_ns)
                )
            }
            _ if !self.is_measured(change) => "The time without a leader is unknown.".to_owned(),
            _ => "Any time without a leader was too short to measure (under 0.1 s).".to_owned(),
        };
        // It may have happened at any time since the answers before the first that shows it.
        let from_ns = change.first_sign_ns.saturating_sub(SAMPLING_NS);
        let to_ns = change.new.map_or(i64::MAX, |new| new.from_ns);
        let gap = match self.writes.longest_gap(from_ns, to_ns) {
            Some((from_ns, to_ns)) => {
                let length_s = seconds(to_ns - from_ns);
                format!(" No write was acknowledged from {} to {} ({length_s:.2} s).", time(from_ns), time(to_ns))
            }
            None => String::new(),
        };
        leaderless + &gap
    }

    /// A change in sentences: how it began, how long it took, and what came of it.
    fn change_in_sentences(&self, change: &Change) -> String {
        let mut words = self.leaderless(change);
        if let (Some(window), Some(new)) = (self.facts.phases.window(), change.new) {
            words += &match new.from_ns {
                at_ns if (window.from_ns..window.to_ns).contains(&at_ns) => {
                    format!(
                        " The new leader took over {:.2} s after the fault was injected.",
                        seconds(at_ns - window.from_ns)
                    )
                }
                at_ns if at_ns >= window.to_ns && window.to_ns < self.facts.phases.end_ns() => {
                    format!(
                        " The new leader took over {:.2} s after the fault was removed.",
                        seconds(at_ns - window.to_ns)
                    )
                }
                _ => String::new(),
            };
        }
        match change.terms_between() {
            0 => {}
            1 => words += " One term passed in between with no leader observed.",
            terms => words += &format!(" In between, {terms} terms passed with no leader observed."),
        }
        words + &self.end_of_leadership(change)
    }

    /// What the old leader itself said of the end of its period.
    fn end_of_leadership(&self, change: &Change) -> String {
        let Some(old) = change.old.filter(|old| old.leader < self.facts.members.len()) else { return String::new() };
        let name = self.leader_name(old.leader);
        let is_same = change.new.is_some_and(|new| new.leader == old.leader);
        match (change.gave_up, change.denied_ns()) {
            (_, Some((from_ns, to_ns))) if to_ns - from_ns >= SAMPLING_NS => {
                let gap = length(to_ns - from_ns);
                format!(" {name} stopped leading at {}; no leader was seen for {gap}.", time(from_ns))
            }
            (Some((at_ns, ReportedLeader::Silent)), _) => format!(" {name} stopped responding at {}.", time(at_ns)),
            (Some((at_ns, _)), _) => format!(" {name} reported itself as leader until {}.", time(at_ns)),
            (None, _) if is_same => String::new(),
            (None, _) => format!(" {name} reported itself as leader until the run ended."),
        }
    }

    /// That there was no election; nothing where there was one.
    fn no_election(&self) -> Option<String> {
        let changes = &self.leadership.changes;
        if changes.iter().any(|change| change.outcome == Outcome::Elected) {
            return None;
        }
        if self.leadership.recorded_ns.is_some()
            && (!self.leadership.is_measured(0, i64::MAX)
                || self.leadership.unsampled.overlaps(0, self.facts.phases.end_ns()))
        {
            return Some(
                "The status samples are incomplete, so it is unknown whether an election took place.".to_owned(),
            );
        }
        Some(match self.leadership.leader_periods.first() {
            None => "No leader was seen in this run.".to_owned(),
            Some(only) if changes.is_empty() => {
                format!("No election: {} was the leader throughout the recording.", self.leader_and_term(only))
            }
            Some(only) => format!("No election: {} was the only leader seen.", self.leader_and_term(only)),
        })
    }
}
