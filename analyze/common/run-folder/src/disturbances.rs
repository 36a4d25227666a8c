//! Judges how a cluster took the faults of a run: whether it kept its leader although no member died, and how long
//! writes waited when the leader did die. The recorder and `analyze` share this definition.
//!
//! A follower draws its random election timeout when the term changes, and keeps it for the whole term. Two pauses in one
//! term meet the same timeouts, so the second says nothing new. Therefore terms are counted, not faults.

use std::mem;

use crate::FaultEvent;
use crate::spec::Effect;

/// What happened to the leader at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    /// A higher term was reported: a member had been elected.
    Elected,
    /// A fault began.
    Disturbed,
    /// A fault began that was not confirmed, so surviving it shows nothing.
    Unconfirmed,
    /// The leader was killed.
    Died,
}

/// Collects the rows of a run that tell how it took its faults.
#[derive(Debug, Clone, Default)]
pub struct Disturbances {
    events: Vec<(i64, Event)>,
    /// When each leader was killed, and the first acknowledgement of a write that was sent after that; in the order of
    /// time.
    deaths: Vec<(i64, Option<i64>)>,
    /// Reported terms, in any order.
    terms: Vec<(i64, u64)>,
}

/// How a cluster took its disturbances.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Resilience {
    /// Terms in which a fault disturbed the cluster, or that ended without a fault.
    pub disturbed: u64,
    /// Those that ended in a needless election: no leader had died.
    pub needless: u64,
    /// For each killed leader, the time until a write that was sent after its death was acknowledged; `None` where none
    /// was before the next leader's death.
    pub failovers_ns: Vec<Option<i64>>,
}

/// What has happened in one term of a leader.
#[derive(Debug, Clone, Copy, Default)]
struct Term {
    is_disturbed: bool,
    /// Whether a fault was not confirmed.
    is_doubtful: bool,
    /// Whether it ended in a needless election.
    is_lost: bool,
}

impl Resilience {
    fn add(&mut self, term: Term) {
        self.disturbed += u64::from(term.is_lost || (term.is_disturbed && !term.is_doubtful));
        self.needless += u64::from(term.is_lost);
    }
}

impl Disturbances {
    /// Takes the faults of a run. One during which another fault begins is a condition, such as a slow network, and not a
    /// disturbance. Controls disturb nothing.
    pub fn new(faults: &[FaultEvent]) -> Self {
        let [kill, pass, null] = [Effect::Kill, Effect::Pass, Effect::Null].map(Effect::kind);
        let window = |fault: &FaultEvent| Some((fault.applied_ns?, fault.cleared_ns.unwrap_or(i64::MAX)));
        let is_condition = |fault: &FaultEvent| {
            let Some((from_ns, until_ns)) = window(fault) else { return true };
            let others = faults.iter().filter(|other| other.number != fault.number).filter_map(window);
            others.into_iter().any(|(begin_ns, _)| begin_ns > from_ns && begin_ns < until_ns)
        };
        let mut found = Self::default();
        for fault in faults.iter().filter(|fault| fault.kind != pass && fault.kind != null) {
            let Some(from_ns) = fault.applied_ns else { continue };
            if fault.kind != kill && fault.confirmed == Some(false) {
                found.events.push((from_ns, Event::Unconfirmed));
            } else if fault.kind != kill && !is_condition(fault) {
                found.events.push((from_ns, Event::Disturbed));
            } else if fault.kind == kill && fault.role == "leader" {
                found.events.push((from_ns, Event::Died));
                found.deaths.push((from_ns, None));
            }
        }
        // A fault on several members is one.
        found.events.sort_unstable();
        found.events.dedup();
        found.deaths.sort_unstable();
        found
    }

    /// Whether nothing disturbed the cluster.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Adds the raft term that a member reported.
    pub fn add_term(&mut self, time_ns: i64, term: u64) {
        self.terms.push((time_ns, term));
    }

    /// Adds an acknowledged write.
    pub fn add_write(&mut self, sent_ns: i64, acknowledged_ns: i64) {
        let after = self.deaths.partition_point(|(died_ns, _)| *died_ns <= sent_ns);
        if let Some((_, first_ns)) = after.checked_sub(1).map(|last| &mut self.deaths[last]) {
            *first_ns = Some(first_ns.unwrap_or(i64::MAX).min(acknowledged_ns));
        }
    }

    /// Judges the rows. The result is empty if faults went unconfirmed, and no term counts.
    pub fn judge(mut self) -> Resilience {
        self.terms.sort_unstable();
        let mut highest = None;
        for (time_ns, term) in self.terms {
            if highest.is_some_and(|highest| term > highest) && time_ns >= 0 {
                self.events.push((time_ns, Event::Elected));
            }
            highest = highest.max(Some(term));
        }
        self.events.sort_unstable();
        let mut resilience = Resilience::default();
        let mut term = Term::default();
        let mut is_leader_dead = false;
        let has_unconfirmed = self.events.iter().any(|(_, event)| *event == Event::Unconfirmed);
        for (_, event) in self.events {
            match event {
                // The election that a death requires.
                Event::Elected if is_leader_dead => is_leader_dead = false,
                Event::Elected => term.is_lost = true,
                Event::Disturbed => {
                    if term.is_disturbed && term.is_lost {
                        resilience.add(mem::take(&mut term));
                    }
                    term.is_disturbed = true;
                }
                Event::Unconfirmed => term.is_doubtful = true,
                Event::Died => {
                    resilience.add(mem::take(&mut term));
                    is_leader_dead = true;
                }
            }
        }
        resilience.add(term);
        if has_unconfirmed && resilience.disturbed == 0 {
            return Resilience::default();
        }
        let wait_ns = |(died_ns, first_ns): (i64, Option<i64>)| first_ns.map(|first_ns| first_ns - died_ns);
        resilience.failovers_ns = self.deaths.into_iter().map(wait_ns).collect();
        resilience
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: i64 = 1_000_000_000;

    fn fault(number: i64, kind: &str, from_s: i64, until_s: i64) -> FaultEvent {
        FaultEvent {
            number: Some(number),
            kind: kind.to_owned(),
            role: "leader".to_owned(),
            applied_ns: Some(from_s * S),
            cleared_ns: Some(until_s * S),
            ..FaultEvent::default()
        }
    }

    /// Returns the disturbed terms and the needless elections, from terms with the seconds at which they were reported.
    fn judged(faults: &[FaultEvent], terms: &[(i64, u64)]) -> (u64, u64) {
        let mut disturbances = Disturbances::new(faults);
        terms.iter().for_each(|&(at_s, term)| disturbances.add_term(at_s * S, term));
        let resilience = disturbances.judge();
        (resilience.disturbed, resilience.needless)
    }

    #[test]
    fn elections_are_needless_unless_the_leader_died() {
        let slow = fault(0, "delay", 0, 60);
        let rounds = [slow, fault(1, "pause", 2, 3), fault(2, "kill", 5, 7), fault(3, "pause", 9, 10)];
        assert_eq!(judged(&rounds, &[(-1, 2), (1, 2), (6, 3), (20, 3)]), (2, 0));
        assert_eq!(judged(&rounds, &[(1, 2), (3, 3), (6, 5), (10, 6)]), (2, 2), "terms may be left out");
        assert_eq!(judged(&rounds, &[(1, 2), (6, 3), (8, 4)]), (2, 1), "the first leader after a death did not last");
        assert_eq!(judged(&rounds, &[(-3, 1), (-1, 2), (6, 3)]), (2, 0), "the warm-up is not judged");
        assert_eq!(judged(&rounds[..1], &[(1, 2), (6, 3)]), (1, 1), "alone, a slow network is a disturbance");
        assert_eq!(judged(&[fault(0, "null", 1, 2)], &[(1, 2)]), (0, 0));
    }

    #[test]
    fn unconfirmed_fault_counts_only_if_it_cost_the_leader() {
        let unconfirmed = FaultEvent { confirmed: Some(false), ..fault(0, "pause", 2, 3) };
        let rounds = [unconfirmed, fault(1, "kill", 5, 7), fault(2, "pause", 9, 10)];
        assert_eq!(judged(&rounds, &[(1, 2), (6, 3)]), (1, 0));
        assert_eq!(judged(&rounds, &[(1, 2), (3, 3), (6, 4)]), (2, 1));
        assert_eq!(Disturbances::new(&rounds[..2]).judge(), Resilience::default(), "not even its failover counts");
    }

    #[test]
    fn faults_in_one_term_count_once() {
        let pauses = [fault(0, "pause", 1, 2), fault(1, "pause", 4, 5), fault(2, "pause", 7, 8)];
        assert_eq!(judged(&pauses, &[(0, 2), (9, 2)]), (1, 0));
        assert_eq!(judged(&pauses, &[(0, 2), (5, 3)]), (2, 1));
    }

    #[test]
    fn writes_wait_until_one_that_was_sent_after_the_death_is_acknowledged() {
        let mut disturbances = Disturbances::new(&[fault(0, "kill", 10, 12), fault(1, "kill", 20, 22)]);
        for (sent, acknowledged) in [(99, 101), (101, 118), (115, 117)] {
            disturbances.add_write(sent * S / 10, acknowledged * S / 10);
        }
        assert_eq!(disturbances.judge().failovers_ns, [Some(17 * S / 10), None]);
    }
}
