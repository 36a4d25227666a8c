//! Finds leader changes in the leaders that members report.

use std::collections::BTreeMap;

/// A change of the leader that the majority of the members reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderChange {
    /// When a majority of the members first named the new leader, in nanoseconds after the run's time 0.
    pub time_ns: i64,
    /// The leader before, as an index into the manifest's members followed by its outside leaders.
    pub from: i64,
    /// The new leader, likewise.
    pub to: i64,
}

/// Returns the name of a leader whose index is beyond the `members` that were sampled.
pub fn outside_name(index: usize, members: usize) -> String {
    format!("outside member {}", index.saturating_sub(members).saturating_add(1))
}

/// Leader changes are found by sampling which leader each member reports.
///
/// A leader counts once more than half of the members report it in their latest sample, so that a single member with an
/// outdated view, such as a partitioned former leader, causes no change. Losing the leader and returning to the same
/// one is no change either. Changes before the end of the warm-up are left out.
///
/// # Details
///
/// Samples of [`crate::sample::metric::LEADER`] are (time, member, leader or -1), in any order. For a subset of a
/// cluster, `members` is [`crate::manifest::Cluster::deciding_members`].
pub fn changes(mut samples: Vec<(i64, i8, i64)>, members: usize) -> Vec<LeaderChange> {
    samples.sort_unstable();
    let mut seen = BTreeMap::new();
    let mut leader: Option<i64> = None;
    let mut changes = Vec::new();
    for (time_ns, member, named) in samples {
        // Where a single report decides, a repeated outdated one must not undo a change.
        if seen.insert(member, named) == Some(named) {
            continue;
        }
        let agreeing = seen.values().filter(|&&other| other == named).count();
        if named < 0 || 2 * agreeing <= members || leader == Some(named) {
            continue;
        }
        if let Some(from) = leader.filter(|_| time_ns >= 0) {
            changes.push(LeaderChange { time_ns, from, to: named });
        }
        leader = Some(named);
    }
    changes
}

/// Returns the second member or, if that is the leader, the next one.
pub fn follower(members: usize, leader: usize) -> usize {
    if leader == 1 { 2 % members } else { 1 % members }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows are (time, member, reported leader).
    fn check(rows: &[(i64, i8, i64)], expected: &[(i64, i64, i64)]) {
        let found = changes(rows.to_vec(), 3);
        let found: Vec<_> = found.iter().map(|change| (change.time_ns, change.from, change.to)).collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn a_change_counts_when_a_majority_agrees() {
        check(&[(0, 0, 0), (0, 1, 0), (0, 2, 0), (5, 1, 2), (6, 2, 2), (9, 0, 2)], &[(6, 0, 2)]);
    }

    #[test]
    fn an_outdated_view_and_a_leader_found_again_are_no_change() {
        check(&[(0, 0, 0), (0, 1, 0), (3, 2, 1), (4, 2, 0)], &[]);
        check(&[(0, 0, 0), (0, 1, 0), (3, 0, -1), (3, 1, -1), (5, 0, 0), (5, 1, 0)], &[]);
    }

    #[test]
    fn one_report_decides_when_two_of_three_members_are_sampled() {
        let samples = vec![(0, 0, 0), (0, 1, 0), (5, 1, 2), (6, 0, 0), (7, 1, 2)];
        assert_eq!(changes(samples, 1), [LeaderChange { time_ns: 5, from: 0, to: 2 }]);
    }

    #[test]
    fn the_warm_up_is_not_listed_and_nothing_gives_nothing() {
        check(&[(-9, 0, 0), (-9, 1, 0), (-5, 0, 1), (-5, 1, 1), (2, 1, 1)], &[]);
        check(&[], &[]);
    }
}
