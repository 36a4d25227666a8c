use super::*;
use crate::observe::cluster::status_replies::Answer;

const MS: i64 = 1_000_000;

/// Rows are: milliseconds, and for each member the reported leader and term; -1 means no leader, -2 no answer.
fn leadership<const N: usize>(rows: &[(i64, [(i64, u64); N])]) -> Leadership {
    let answer = |(leader, term): (i64, u64)| {
        let leader = usize::try_from(leader).ok();
        Answer { leader, term: Some(term), ..Answer::default() }
    };
    let of_row = |&(ms, members): &(i64, [(i64, u64); N])| {
        members.into_iter().enumerate().filter(|(_, said)| said.0 > -3).map(move |(member, said)| StatusReply {
            time_ns: ms * MS + member as i64,
            member,
            answer: (said.0 != -2).then(|| answer(said)),
        })
    };
    Leadership::of(rows.iter().flat_map(of_row).collect(), N)
}

/// Returns leader, term, and milliseconds from and to.
fn periods(found: &Leadership) -> Vec<(usize, Option<u64>, i64, i64)> {
    found
        .leader_periods
        .iter()
        .map(|period| (period.leader, period.term, period.from_ns / MS, period.to_ns / MS))
        .collect()
}

fn leaderless_ms(change: &Change) -> Option<(i64, i64)> {
    change.leaderless_ns.map(|(from_ns, to_ns)| (from_ns / MS, to_ns / MS))
}

#[test]
fn an_election_has_a_time_without_a_leader_and_a_new_term() {
    let found = leadership(&[
        (0, [(0, 2), (0, 2), (0, 2)]),
        (5000, [(0, 2), (0, 2), (0, 2)]),
        (5100, [(-2, 0), (0, 2), (0, 2)]),
        (6200, [(-2, 0), (-1, 2), (0, 2)]),
        (6300, [(-2, 0), (-1, 2), (-1, 2)]),
        // The leader is reported before its first entry is applied.
        (6400, [(-2, 0), (1, 2), (1, 2)]),
        (6500, [(-2, 0), (1, 4), (1, 2)]),
        (9000, [(1, 4), (1, 4), (1, 4)]),
    ]);
    assert_eq!(periods(&found), [(0, Some(2), 0, 6200), (1, Some(4), 6400, 9000)]);
    let [change] = found.changes[..] else { panic!("one change: {:?}", found.changes) };
    assert_eq!((change.outcome, change.terms_between()), (Outcome::Elected, 1));
    assert_eq!(leaderless_ms(&change), Some((6200, 6400)));
    assert_eq!(change.old.map(|old| old.last_ns / MS), Some(6200), "the last of the answers at 6,200 ms tells");
    assert_eq!(change.claimed_ns.map(|ns| ns / MS), Some(6400));
    assert_eq!(change.gave_up.map(|(ns, standing)| (ns / MS, standing)), Some((5100, ReportedLeader::Silent)));
    assert_eq!(
        (found.leader_at(100), found.leader_at(6300 * MS), found.leader_at(8000 * MS)),
        (Some(0), None, Some(1))
    );
}

#[test]
fn killed_member_does_not_lead_until_it_is_elected_again() {
    let replies = leadership(&[
        (0, [(0, 2), (0, 2), (0, 2)]),
        (2000, [(0, 2), (0, 2), (0, 2)]),
        (2100, [(-2, 0), (0, 2), (0, 2)]),
        (2300, [(-2, 0), (0, 2), (0, 2)]),
        (2400, [(-1, 2), (0, 2), (0, 2)]),
        (2500, [(-1, 2), (0, 2), (0, 2)]),
        (3000, [(0, 3), (0, 3), (0, 3)]),
        (4000, [(0, 3), (0, 3), (0, 3)]),
    ])
    .replies;
    let find_periods = |target| {
        let kill = run_folder::FaultEvent {
            kind: "kill".to_owned(),
            target,
            applied_ns: Some(2050 * MS),
            cleared_ns: Some(2200 * MS),
            ..Default::default()
        };
        let deaths = Deaths::new(&[kill], &replies);
        periods(&Leadership::new(replies.clone(), 3, Coverage::default(), &[], &deaths))
    };
    assert_eq!(find_periods(0), [(0, Some(2), 0, 2050), (0, Some(3), 3000, 4000)]);
    assert_eq!(find_periods(-1), [(0, Some(2), 0, 3000), (0, Some(3), 3000, 4000)], "nobody is known to be dead");
}

#[test]
fn a_cut_off_leader_that_believes_in_itself_does_not_count() {
    let found = leadership(&[
        (0, [(0, 2), (0, 2), (0, 2)]),
        (1000, [(0, 2), (1, 3), (1, 3)]),
        (2000, [(0, 2), (1, 3), (1, 3)]),
        (3000, [(1, 3), (1, 3), (1, 3)]),
    ]);
    assert_eq!(periods(&found), [(0, Some(2), 0, 1000), (1, Some(3), 1000, 3000)]);
    let [change] = found.changes[..] else { panic!("one change: {:?}", found.changes) };
    assert_eq!(leaderless_ms(&change), None, "two of three named a leader in every sample");
    assert_eq!(change.gave_up.map(|(ns, standing)| (ns / MS, standing)), Some((3000, ReportedLeader::Follows(1))));
}

#[test]
fn two_elections_and_the_same_leader_in_a_higher_term() {
    let found = leadership(&[
        (0, [(0, 2), (0, 2), (0, 2)]),
        (1000, [(-1, 2), (-1, 2), (0, 2)]),
        (1100, [(2, 3), (2, 3), (2, 3)]),
        (2000, [(-1, 3), (-1, 3), (-1, 3)]),
        (2500, [(2, 3), (2, 3), (2, 5)]),
        (4000, [(2, 5), (2, 5), (2, 5)]),
        // No sample shows the time without a leader.
        (4100, [(2, 6), (2, 6), (2, 6)]),
        (5000, [(2, 6), (2, 6), (2, 6)]),
    ]);
    let expected =
        [(0, Some(2), 0, 1000), (2, Some(3), 1100, 2000), (2, Some(5), 2500, 4100), (2, Some(6), 4100, 5000)];
    assert_eq!(periods(&found), expected);
    assert!(found.changes.iter().all(|change| change.outcome == Outcome::Elected), "{:?}", found.changes);
    let gaps: Vec<_> = found.changes.iter().map(leaderless_ms).collect();
    assert_eq!(gaps, [Some((1000, 1100)), Some((2000, 2500)), None]);
    let gave_up: Vec<_> = found.changes.iter().map(|change| change.gave_up.map(|(ns, _)| ns / MS)).collect();
    assert_eq!(gave_up, [Some(1000), Some(2000), None], "the last one is a leader all the time");
}

#[test]
fn a_majority_may_name_a_leader_that_has_stepped_down() {
    let found = leadership(&[
        (0, [(2, 3), (2, 3), (2, 3)]),
        (9100, [(2, 3), (2, 3), (-1, 3)]),
        (10_100, [(-1, 3), (2, 3), (-1, 3)]),
        (11_500, [(0, 9), (0, 9), (0, 9)]),
        (12_000, [(0, 9), (0, 9), (0, 9)]),
    ]);
    let [change] = found.changes[..] else { panic!("one change: {:?}", found.changes) };
    assert_eq!(leaderless_ms(&change), Some((10_100, 11_500)));
    assert_eq!(change.denied_ns().map(|(from_ns, to_ns)| (from_ns / MS, to_ns / MS)), Some((9100, 11_500)));
    assert_eq!(change.first_sign_ns / MS, 9100);
    assert_eq!(change.terms_between(), 5);
}

#[test]
fn a_silent_minority_leaves_the_leadership_unknown() {
    let rows = [(0, [(1, 2)]), (2000, [(-2, 0)]), (3000, [(1, 2)]), (4000, [(-1, 2)]), (4500, [(2, 3)])];
    let coverage = Coverage { unsampled: 2, is_no_leader_ambiguous: false };
    let found = Leadership::new(leadership(&rows).replies, 1, coverage, &[], &Deaths::default());
    assert_eq!(found.unknown_ns, [(2000 * MS, 3000 * MS)]);
    assert_eq!(found.changes.iter().map(leaderless_ms).collect::<Vec<_>>(), [Some((4000, 4500))]);
    assert!(!found.is_measured(0, 5000 * MS) && found.is_measured(3000 * MS, 5000 * MS));

    let older = Leadership::new(
        found.replies,
        1,
        Coverage { is_no_leader_ambiguous: true, ..coverage },
        &[],
        &Deaths::default(),
    );
    assert_eq!(older.unknown_ns, [(2000 * MS, 3000 * MS), (4000 * MS, 4500 * MS)]);
    assert_eq!(older.changes.iter().map(leaderless_ms).collect::<Vec<_>>(), [None]);
}

#[test]
fn one_follower_shows_the_leader_when_two_of_three_members_are_sampled() {
    let replies = leadership(&[(0, [(2, 2), (2, 2)]), (2000, [(-2, 0), (2, 2)]), (3000, [(-2, 0), (2, 2)])]).replies;
    let found =
        Leadership::new(replies, 2, Coverage { unsampled: 1, is_no_leader_ambiguous: false }, &[], &Deaths::default());
    assert_eq!(periods(&found), [(2, Some(2), 0, 3000)]);
    assert!(found.changes.is_empty() && found.unknown_ns.is_empty());
}

#[test]
fn out_of_sight_is_no_election() {
    let found = leadership(&[
        (0, [(0, 2), (0, 2), (0, 2)]),
        (1000, [(0, 2), (-1, 2), (-1, 2)]),
        (1100, [(0, 2), (0, 2), (0, 2)]),
    ]);
    assert_eq!(periods(&found), [(0, Some(2), 0, 1000), (0, Some(2), 1100, 1100)]);
    let outcomes: Vec<_> = found.changes.iter().map(|change| change.outcome).collect();
    assert_eq!(outcomes, [Outcome::FoundAgain]);
    assert_eq!(found.leaderless_ns().count(), 1, "two members reported no leader");
}

#[test]
fn members_that_answer_late_have_not_lost_their_leader() {
    let found = leadership(&[(0, [(0, 2)]), (1000, [(-2, 2)]), (2000, [(0, 2)])]);
    assert_eq!(found.changes[0].leaderless_ns, Some((1000 * MS, 2000 * MS)));
    assert_eq!(found.leaderless_ns().count(), 0);
}

#[test]
fn no_leader_at_the_start_or_at_the_end() {
    let found = leadership(&[
        (0, [(-1, 1), (-1, 1), (-1, 1)]),
        (500, [(1, 2), (1, 2), (1, 2)]),
        (1000, [(-1, 2), (-1, 2), (-1, 2)]),
        (3000, [(-1, 2), (-1, 2), (-1, 2)]),
    ]);
    assert_eq!(periods(&found), [(1, Some(2), 500, 1000)]);
    let outcomes: Vec<_> = found.changes.iter().map(|change| (change.outcome, leaderless_ms(change))).collect();
    assert_eq!(outcomes, [(Outcome::Elected, Some((0, 500))), (Outcome::Open, Some((1000, 3000)))]);

    let never = leadership(&[(0, [(-1, 1), (-1, 1)]), (800, [(-1, 1), (-1, 1)])]);
    assert_eq!(periods(&never), []);
    let [change] = never.changes[..] else { panic!("one change: {:?}", never.changes) };
    assert_eq!((change.outcome, change.old, leaderless_ms(&change)), (Outcome::Open, None, Some((0, 800))));
}

#[test]
fn a_member_that_was_never_asked_and_no_samples_at_all() {
    let found = leadership(&[(0, [(1, 2), (1, 2), (-3, 0)]), (900, [(1, 2), (1, 2), (-3, 0)])]);
    assert_eq!(periods(&found), [(1, Some(2), 0, 900)]);
    assert!(found.changes.is_empty());
    assert_eq!(periods(&leadership::<3>(&[])), []);
}

#[test]
fn a_term_that_is_not_applied_yet_when_the_recording_begins_is_no_election() {
    let found = leadership(&[(0, [(0, 1), (0, 1), (0, 1)]), (100, [(0, 2), (0, 2), (0, 2)])]);
    assert_eq!(periods(&found), [(0, Some(2), 0, 100)]);
}
