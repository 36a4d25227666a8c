//! Clients that send a request again when its answer takes too long.

use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::Home;
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};

/// Records puts while a follower stands still for 4 seconds. Returns the puts that were due then, the attempts
/// that began then, and the recording.
fn record(then: &str) -> (Vec<Operation>, Vec<Operation>, Recorded) {
    let home = Home::new();
    let fault = "--fault pause --target follower --at 2 --for 4";
    let clients = format!("--on-timeout {then} --attempt-timeout 200ms --rate 100 --warm-up 0 --duration 8");
    run(&mut home.command(&format!("run {then} {fault} {clients} --cluster sandbox"))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    recorded.assert_older_files_agree();
    run(&mut home.place.analyze("check")).expect_code(0);
    // On a busy machine, the fault starts later than planned.
    let applied_ns = recorded.faults[0].applied_ns.unwrap();
    let during_ns = applied_ns + 100_000_000..applied_ns + 3_000_000_000;
    let (puts, attempts): (Vec<_>, Vec<_>) = recorded
        .rows()
        .into_iter()
        .filter(|row| during_ns.contains(&row.intended_ns))
        .partition(|row| row.kind == Kind::Put);
    assert!(attempts.iter().all(|row| row.kind == Kind::PutAttempt), "{attempts:?}");
    assert_eq!(puts.len(), 290);
    (puts, attempts, recorded)
}

fn longest_s(puts: &[Operation]) -> f64 {
    puts.iter().map(|put| put.end_ns - put.intended_ns).max().unwrap() as f64 / 1e9
}

#[test]
fn the_next_member_answers_in_place_of_one_that_stands_still() {
    for (then, error) in [("next-member", ErrorKind::Deadline), ("hedge", ErrorKind::Cancelled)] {
        let (puts, attempts_during, recorded) = record(then);
        assert!(puts.iter().all(|put| put.outcome == Outcome::Ok), "{then}");
        assert!((0.2..1.5).contains(&longest_s(&puts)), "{then}: {} s", longest_s(&puts));
        let paused = u8::try_from(recorded.faults[0].target).unwrap();
        let attempts = Vec::from_iter(recorded.rows().into_iter().filter(|row| row.kind == Kind::PutAttempt));
        let mut sent_to_paused = 0;
        for put in &puts {
            let Some(first) = attempts.iter().find(|attempt| attempt.start_ns == put.start_ns) else { continue };
            assert!(first.end_ns - put.intended_ns >= 200_000_000, "{then}: repeated too early: {first:?}");
            let answered = attempts.iter().filter(|row| row.outcome == Outcome::Ok && row.end_ns == put.end_ns);
            assert_eq!(Vec::from_iter(answered.map(|row| row.endpoint)), [put.endpoint], "{then}: {put:?}");
            if first.endpoint == paused {
                assert_eq!(first.error, Some(error), "{then}: {first:?}");
                assert_ne!(put.endpoint, paused, "{then}: {put:?}");
                sent_to_paused += 1;
            }
        }
        assert!((96..=97).contains(&sent_to_paused), "{then}: {sent_to_paused} is not a third of the puts");

        // An attempt that stalls at a healthy member is rightly repeated, possibly at the paused one.
        let healthy = attempts.iter().filter(|row| row.endpoint != paused);
        let stalled = healthy.filter(|row| row.end_ns - row.intended_ns > 190_000_000).count();
        let given_up = attempts_during.iter().filter(|attempt| attempt.error == Some(error)).count();
        let answered = attempts_during.iter().filter(|attempt| attempt.outcome == Outcome::Ok).count();
        assert!(given_up <= 120 + 2 * stalled, "{then}: {given_up} given up, {stalled} stalled");
        assert!(answered <= 120 + stalled, "{then}: {answered} answered, {stalled} stalled");
    }
}

#[test]
fn the_same_member_does_not_answer_either() {
    let (puts, attempts, _) = record("retry");
    assert!(longest_s(&puts) > 2.5, "{} s", longest_s(&puts));
    assert!(attempts.len() > 500, "five a second for each: {}", attempts.len());
}

#[test]
fn operations_have_one_row_whatever_became_of_their_attempts() {
    let home = Home::new();
    let clients = "--on-timeout retry --attempt-timeout 100ms --deadline 500ms --rate 200 --warm-up 1 --duration 6";
    run(&mut home.command(&format!("run gone --fault kill --at 1 --for 3 {clients} --cluster sandbox"))).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let puts = recorded.rows().iter().filter(|row| row.kind == Kind::Put && row.intended_ns >= 0).count();
    assert_eq!(puts, 1200);
    run(&mut home.place.analyze("check")).expect_code(0);
}
