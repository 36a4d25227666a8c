//! Tests with made-up runs for which the times of detection are known.

use analyze_measure::per_run::detection::{Context, DetectionRow, NOT_LOW, SIGNS, row};
use analyze_measure::per_run::recovery::Timelines;
use analyze_read::load::RunInfo;
use analyze_tables::text;
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::leaders::LeaderChange;
use run_folder::phases::Phases;

const MS: i64 = 1_000_000;
const S: i64 = 1_000 * MS;

/// Returns a run of 30 seconds with a fault from `from_ns` to second 20.
fn facts(from_ns: i64) -> RunInfo {
    let fault = FaultEvent {
        asked_ns: from_ns,
        asked_clear_ns: Some(20 * S),
        applied_ns: Some(from_ns),
        cleared_ns: Some(20 * S),
        ..FaultEvent::default()
    };
    RunInfo {
        run: "1_planted".to_owned(),
        label: "planted".to_owned(),
        phases: Phases::derive(&[fault], 0, 30 * S),
        deadline_ms: 5000.0,
        members: vec!["etcd0".to_owned(), "etcd1".to_owned(), "etcd2".to_owned()],
    }
}

/// Returns a put every 5 ms for 30 seconds, sent to the members in turn, with the response times of `took_ns`.
fn operations(took_ns: impl Fn(i64, i8) -> i64) -> DataFrame {
    let due: Vec<i64> = (0..6000).map(|number| number * 5 * MS).collect();
    let endpoints: Vec<i8> = (0..6000).map(|number| (number % 3) as i8).collect();
    let ends: Vec<i64> = due.iter().zip(&endpoints).map(|(&due, &asked)| due + took_ns(due, asked)).collect();
    df!(
        "kind" => vec!["put"; 6000],
        "intended_ns" => &due,
        "start_ns" => due.iter().map(|&due| Some(due)).collect::<Vec<_>>(),
        "end_ns" => ends,
        "outcome" => vec!["ok"; 6000],
        "endpoint" => Int8Chunked::from_vec("endpoint".into(), endpoints).into_series(),
    )
    .expect("a frame")
}

/// Returns two or three milliseconds.
fn usual(due_ns: i64) -> i64 {
    2 * MS + (due_ns / (5 * MS) % 20) * MS / 20
}

type Row = (i64, i8, &'static str, Option<&'static str>, f64);

fn samples(rows: &[Row]) -> DataFrame {
    df!(
        "time_ns" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "member" => Int8Chunked::from_vec("member".into(), rows.iter().map(|row| row.1).collect()).into_series(),
        "metric" => rows.iter().map(|row| row.2).collect::<Vec<_>>(),
        "label" => rows.iter().map(|row| row.3).collect::<Vec<_>>(),
        "value" => rows.iter().map(|row| row.4).collect::<Vec<_>>(),
    )
    .expect("a frame")
}

fn detected(operations: &DataFrame, rows: &[Row], changes: &[LeaderChange], from_ns: i64) -> DetectionRow {
    let context = Context {
        factors: &super::factors("planted", Some("delay 20ms")),
        leader_changes: changes,
        leader_losses: &[],
    };
    let facts = facts(from_ns);
    let timelines = Timelines::new([Ok(operations.clone())], &facts.phases, &[], false).expect("timelines");
    row(operations, &timelines, &samples(rows), &facts, &context).expect("a row")
}

fn first(found: &DetectionRow, sign: &str) -> Option<f64> {
    found.firsts[SIGNS.iter().position(|name| *name == sign).expect(sign)].s
}

#[track_caller]
fn check_near(found: Option<f64>, expected: f64, within: f64) {
    assert!(found.is_some_and(|found| (found - expected).abs() <= within), "{found:?} and not {expected}");
}

#[test]
fn clients_of_one_member_feel_what_others_do_not() {
    let slow = |due_ns: i64, asked| if asked == 1 && due_ns >= 12 * S { 20 * MS } else { usual(due_ns) };
    let found = detected(&operations(slow), &[], &[], 10 * S);
    // When the first of them had waited for longer than the limit.
    check_near(found.client_breach_s, 2.003, 0.016);
    assert_eq!((found.client_kind.as_deref(), found.client_member.as_deref()), (Some("put"), Some("etcd1")));
    check_near(found.client_limit_ms, 2.9, 0.1);
    assert_eq!((found.client_why, found.signs_from), (None, None));
    assert_eq!((found.sign_s, found.election_s), (None, None));
    assert_eq!(found.recovered_why, Some(NOT_LOW));
    check_near(found.injection_s, 10.0, 0.0);
    check_near(found.fault_s, 10.0, 0.0);
}

#[test]
fn a_standstill_is_noticed_before_it_is_over() {
    let held =
        |due_ns: i64, _| if (11 * S..13 * S).contains(&due_ns) { 13 * S - due_ns + 2 * MS } else { usual(due_ns) };
    let found = detected(&operations(held), &[], &[], 10 * S);
    check_near(found.client_breach_s, 1.003, 0.016);
    check_near(found.recovered_s, 3.0, 0.3);
    assert_eq!(found.recovered_lower_bound_s, None);
}

#[test]
fn short_standstills_and_what_was_usual_are_no_breach() {
    let blink = |due_ns: i64, _| {
        if (11 * S..11 * S + 150 * MS).contains(&due_ns) { 11 * S + 150 * MS - due_ns } else { usual(due_ns) }
    };
    let found = detected(&operations(blink), &[], &[], 10 * S);
    assert_eq!(found.client_breach_s, None);
    assert_eq!(found.recovered_why, Some(NOT_LOW));
    assert_eq!(found.client_why, Some("no sustained slowdown affected most operations"));
    // Half a second of slow operations, as also occurred before the fault.
    let spells = |due_ns: i64, _| if due_ns % (5 * S) >= 4500 * MS { 20 * MS } else { usual(due_ns) };
    let found = detected(&operations(spells), &[], &[], 10 * S);
    assert_eq!(found.client_breach_s, None, "as bad as before");
}

#[test]
fn without_a_time_before_nothing_is_said_of_clients() {
    let found = detected(&operations(|due_ns, _| usual(due_ns)), &[], &[], 0);
    assert_eq!(found.client_breach_s, None);
    assert_eq!(found.client_why, Some("nothing was recorded before the fault"));
    assert_eq!(found.recovered_why, Some("nothing was acknowledged before the fault"));
}

#[test]
fn the_first_sign_is_one_that_was_not_usual() {
    let rows = [
        (-S, 0, "sign_peer_lost", Some("peer=etcd1"), 3.0),
        (2 * S, 0, "log_lines", None, 3.0),
        (3 * S, 0, "sign_slow_request", None, 2.0),
        (10 * S + 200 * MS, 0, "sign_slow_request", None, 1.0),
        (10 * S + 300 * MS, 1, "sign_late_heartbeat", Some("peer=etcd2"), 2.0),
        (10 * S + 400 * MS, 0, "sign_slow_request", None, 2.0),
        (11 * S, 2, "sign_leader_lost", Some("leader=etcd1,term=2"), 1.0),
        (11 * S + 2 * MS, 2, "sign_election", Some("term=2"), 1.0),
        (24 * S, 2, "sign_slow_read", None, 1.0),
    ];
    let changes =
        [LeaderChange { time_ns: 5 * S, from: 0, to: 1 }, LeaderChange { time_ns: 11 * S + 80 * MS, from: 1, to: 2 }];
    let found = detected(&operations(|due_ns, _| usual(due_ns)), &rows, &changes, 10 * S);
    check_near(found.sign_s, 0.3, 1e-9);
    assert_eq!((found.sign, found.sign_member.as_deref()), (Some("late_heartbeat"), Some("etcd1")));
    check_near(first(&found, "slow_request"), 0.4, 1e-9);
    assert_eq!(first(&found, "slow_read"), None, "long after the fault");
    assert_eq!(first(&found, "peer_lost"), None, "in the warm-up");
    check_near(found.election_s, 1.0, 1e-9);
    assert_eq!((found.election_sign, found.election_member.as_deref()), (Some("leader_lost"), Some("etcd2")));
    check_near(found.leader_change_s, 1.08, 1e-9);
    assert_eq!((found.new_leader.as_deref(), found.signs_from), (Some("etcd2"), Some("logs")));
}

#[test]
fn counters_are_signs_where_they_rise_more_than_before() {
    const FAILURES: &str = "etcd_server_heartbeat_send_failures_total";
    const APPLIES: &str = "etcd_server_slow_apply_total";
    const BUCKET: &str = "etcd_disk_wal_fsync_duration_seconds_bucket";
    const ALL: &str = "etcd_disk_wal_fsync_duration_seconds_count";
    let mut rows: Vec<Row> = Vec::new();
    for second in 0..30 {
        let (late, time_ns) = (second >= 13, second * S + 700 * MS);
        rows.push((time_ns, 1, FAILURES, None, if late { 4.0 } else { 1.0 }));
        // The counter increases between the samples before and after the injection, so that the side is not known. Then
        // it could not be read for 9 s, and increased faster than usual.
        if !(15..24).contains(&second) {
            let applies = 3 * i32::from(second >= 2) + 8 * i32::from(second >= 10) + 18 * i32::from(second >= 24);
            rows.push((time_ns, 2, APPLIES, None, f64::from(applies)));
        }
        // One slow fsync before, two in second 12, and a member whose counter restarts.
        let slow = f64::from(i32::from(second >= 4) + 2 * i32::from(second >= 12));
        rows.push((time_ns, 2, BUCKET, Some("le=0.128"), 100.0 * second as f64));
        rows.push((time_ns, 2, ALL, None, 100.0 * second as f64 + slow));
        rows.push((time_ns, 0, ALL, None, if second < 11 { 500.0 } else { 3.0 }));
        rows.push((time_ns, 0, BUCKET, Some("le=0.128"), if second < 11 { 490.0 } else { 3.0 }));
    }
    let found = detected(&operations(|due_ns, _| usual(due_ns)), &rows, &[], 10 * S);
    check_near(first(&found, "counted_slow_fsyncs"), 2.7, 1e-9);
    check_near(first(&found, "counted_late_heartbeats"), 3.7, 1e-9);
    assert_eq!((found.sign, found.sign_member.as_deref()), (Some("counted_slow_fsyncs"), Some("etcd2")));
    assert_eq!((found.signs_from, first(&found, "counted_slow_applies")), (Some("counters"), None));
}

#[test]
fn people_read_when_and_where_and_why_not() {
    let slow = |due_ns: i64, _| if due_ns >= 12 * S { 20 * MS } else { usual(due_ns) };
    let rows = [(10 * S + 300 * MS, 1, "sign_late_heartbeat", Some("peer=etcd2"), 2.0)];
    let one = detected(&operations(slow), &rows, &[], 10 * S);
    let other = detected(&operations(|due_ns, _| usual(due_ns)), &[], &[], 10 * S);
    let shown = text::detection::table(&[one, other]).to_string();
    insta::assert_snapshot!(shown);
}
