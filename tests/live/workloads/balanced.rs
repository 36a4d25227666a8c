//! `--attach balanced`. The expected results are those of a Go program on clientv3 3.7 that knows all three members.

use std::collections::BTreeSet;
use std::ops::Range;

use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use run_folder::operation::{ErrorKind, Kind, Operation, Outcome};

fn record(options: &str) -> (Recorded, Vec<Operation>) {
    let home = Home::new();
    home.recorder(&format!("run balanced --cluster sandbox --attach balanced --rate 20 --warm-up 0 {options}"))
        .expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let rows = recorded.rows();
    (recorded, rows)
}

fn puts_due(rows: &[Operation], seconds: Range<f64>) -> Vec<Operation> {
    let is_due = |row: &&Operation| row.kind == Kind::Put && seconds.contains(&(row.intended_ns as f64 / 1e9));
    let puts: Vec<_> = rows.iter().filter(is_due).copied().collect();
    assert!(!puts.is_empty(), "no put was due in {seconds:?}");
    puts
}

fn share_not_acknowledged(rows: &[Operation]) -> f64 {
    rows.iter().filter(|row| row.outcome != Outcome::Ok).count() as f64 / rows.len() as f64
}

fn puts_by_member(rows: &[Operation]) -> [usize; 3] {
    [0, 1, 2].map(|member| rows.iter().filter(|row| row.endpoint == member).count())
}

/// clientv3 loses puts for 1.3 s, and none after that. `round-robin` loses a third until the member is back.
#[test]
fn killed_leader_fails_puts_only_until_the_election() {
    let others = "--leases 3 --candidates 3 --lock kubernetes --watchers 3 --watch-kind kubernetes";
    let (run, rows) = record(&format!("--fault kill --target leader --at 1 --for 9 --duration 24 {others}"));
    let killed = run.faults[0].target as usize;

    let while_dead = puts_due(&rows, 6.0..8.0);
    assert_eq!(share_not_acknowledged(&while_dead), 0.0);
    let mut expected = [20; 3];
    expected[killed] = 0;
    assert_eq!(puts_by_member(&while_dead), expected);
    // gRPC's fifth attempt to reconnect is at most 19 s after the first one.
    assert!(puts_by_member(&puts_due(&rows, 22.0..24.0))[killed] > 0);

    let failed: Vec<_> = rows.iter().filter(|row| row.kind != Kind::Put && row.outcome != Outcome::Ok).collect();
    assert!(failed.is_empty(), "{failed:?}");
    let watched: BTreeSet<_> = rows.iter().filter(|row| row.kind == Kind::Watch).map(|row| row.endpoint).collect();
    assert_eq!(watched.len(), 3, "the watchers start at different members");
}

/// With a keepalive of 10 + 6 s, clientv3 loses a third of its puts, and none after second 16.
#[test]
fn paused_member_is_dropped_when_its_keepalive_fails() {
    let (run, rows) = record("--fault pause --target follower --at 1 --for 23 --duration 29 --connections 2");
    let share = share_not_acknowledged(&puts_due(&rows, 3.0..15.0));
    assert!((0.31..0.35).contains(&share), "{share}");
    // The kernel accepts a new connection for the paused member, which must not count as ready.
    assert_eq!(share_not_acknowledged(&puts_due(&rows, 20.0..24.0)), 0.0);
    assert!(puts_by_member(&puts_due(&rows, 27.0..29.0))[run.faults[0].target as usize] > 0);
}

#[test]
fn requests_wait_until_their_deadline_while_no_member_is_ready() {
    let (_, rows) = record("--fault kill --target all --at 1 --for 7 --duration 10 --deadline 2s");
    for put in puts_due(&rows, 3.0..4.0) {
        assert_eq!((put.outcome, put.error), (Outcome::Failed, Some(ErrorKind::Connect)));
        assert!(put.end_ns - put.intended_ns >= 2_000_000_000, "{put:?}");
    }

    let (run, rows) = record("--fault kill --target all --at 1 --for 4 --duration 6 --deadline 30s");
    assert_eq!(share_not_acknowledged(&puts_due(&rows, 3.0..5.0)), 0.0);
    let own_lag_us = run.manifest.generator.unwrap().own_lag_p99_us.unwrap();
    assert!(own_lag_us < 3e6, "the wait counts as the generator's lag: {own_lag_us} us");
}
