//! The members' metrics by second, from made-up samples.

use analyze_measure::per_run::NS_PER_S;
use analyze_measure::per_run::samples::{self, METRICS, MemberSecond, by_phase, frame, position};
use analyze_read::load::RunInfo;
use analyze_tables::text;
use findings::cluster::leader_periods::Leadership;
use findings::cluster::status_replies::{Answer, StatusReply};
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::phases::Phases;

const MIB: f64 = 1024.0 * 1024.0;
const MS: i64 = 1_000_000;
const S: i64 = NS_PER_S;

fn facts(seconds: i64) -> RunInfo {
    let fault = FaultEvent {
        asked_ns: 2 * S,
        asked_clear_ns: Some(4 * S),
        applied_ns: Some(2 * S + 100 * MS),
        cleared_ns: Some(4 * S),
        ..FaultEvent::default()
    };
    RunInfo {
        run: "20270115_080000_x".to_owned(),
        label: "x".to_owned(),
        phases: Phases::derive(&[fault], 0, seconds * S),
        deadline_ms: 5000.0,
        members: ["etcd0", "etcd1"].map(str::to_owned).into(),
    }
}

type Row<'a> = (i64, i8, &'a str, Option<&'a str>, f64);

fn samples(rows: &[Row<'_>]) -> DataFrame {
    df!(
        "time_ns" => rows.iter().map(|row| row.0).collect::<Vec<_>>(),
        "member" => Int8Chunked::from_iter_values("member".into(), rows.iter().map(|row| row.1)).into_series(),
        "metric" => rows.iter().map(|row| row.2).collect::<Vec<_>>(),
        "label" => rows.iter().map(|row| row.3).collect::<Vec<_>>(),
        "value" => rows.iter().map(|row| row.4).collect::<Vec<_>>(),
    )
    .expect("a frame")
}

fn table_of(rows: &[Row<'_>], replies: &[StatusReply], facts: &RunInfo) -> Vec<MemberSecond> {
    let leadership = Leadership::of(replies.to_vec(), facts.members.len());
    samples::rows(&samples(rows), &leadership, facts, &[]).expect("rows")
}

/// Returns the values of a member's metric, second by second.
fn series(rows: &[MemberSecond], member: &str, metric: &str) -> Vec<Option<f64>> {
    let at = position(metric).expect(metric);
    // Rounded because sums of interpolated values are not exact.
    let rounded = |value: f64| (value * 1e6).round() / 1e6;
    rows.iter().filter(|row| row.member == member).map(|row| row.values[at].map(rounded)).collect()
}

/// Returns counters of a histogram from (second, number of values, those of them within 1 ms, sum in seconds).
fn histogram(points: &[(i64, f64, f64, f64)]) -> Vec<Row<'static>> {
    let mut rows = Vec::new();
    for &(time_ns, count, fast, sum) in points {
        for (metric, label, value) in [
            ("etcd_disk_wal_fsync_duration_seconds_count", None, count),
            ("etcd_disk_wal_fsync_duration_seconds_sum", None, sum),
            ("etcd_disk_wal_fsync_duration_seconds_bucket", Some("le=0.001"), fast),
            ("etcd_disk_wal_fsync_duration_seconds_bucket", Some("le=0.064"), count),
            ("etcd_disk_wal_fsync_duration_seconds_bucket", Some("le=+Inf"), count),
        ] {
            rows.push((time_ns, 0, metric, label, value));
        }
    }
    rows
}

#[test]
fn counters_become_what_happened_in_each_second() {
    // 100 syncs of 0.5 ms in each of the first two seconds, then 50, a tenth of which take 40 ms; none in the last
    // second.
    let slow = 45.0 * 0.0005 + 5.0 * 0.04;
    let rows = histogram(&[
        (-S, 900.0, 900.0, 1.0),
        (0, 1000.0, 1000.0, 1.05),
        (S, 1100.0, 1100.0, 1.1),
        (2 * S, 1200.0, 1200.0, 1.15),
        (3 * S, 1250.0, 1245.0, 1.15 + slow),
        (4 * S, 1250.0, 1245.0, 1.15 + slow),
    ]);
    let table = table_of(&rows, &[], &facts(4));
    assert_eq!(series(&table, "etcd0", "wal_fsyncs_per_s"), [Some(100.0), Some(100.0), Some(50.0), Some(0.0)]);
    let mean = (slow / 50.0 * 1e9).round() / 1e6;
    assert_eq!(series(&table, "etcd0", "wal_fsync_mean_ms"), [Some(0.5), Some(0.5), Some(mean), None]);
    assert_eq!(series(&table, "etcd0", "wal_fsync_p99_at_most_ms"), [Some(1.0), Some(1.0), Some(64.0), None]);
    assert_eq!(series(&table, "etcd1", "wal_fsyncs_per_s"), [None; 4], "a member that was never sampled");
    assert_eq!(frame(&table, &[]).expect("a frame").height(), 4 * 2 * METRICS.len());
}

#[test]
fn counters_are_interpolated_at_the_edges_of_seconds_but_over_no_gap_and_no_restart() {
    let counter = |points: &[(i64, f64)]| -> Vec<Row<'static>> {
        points.iter().map(|&(ms, value)| (ms * MS, 0, "process_cpu_seconds_total", None, value)).collect()
    };
    let cores = |points: &[(i64, f64)]| series(&table_of(&counter(points), &[], &facts(6)), "etcd0", "cpu_cores");
    let even: Vec<(i64, f64)> = (0..8).map(|at| (at * 1000 - 600, 0.5 * at as f64)).collect();
    assert_eq!(cores(&even), [Some(0.5); 6]);
    // No samples from 1.4 s to 4.4 s.
    let gap: Vec<_> = even.iter().copied().filter(|(ms, _)| !(1500..4000).contains(ms)).collect();
    assert_eq!(cores(&gap), [Some(0.5), None, None, None, None, Some(0.5)]);
    let restarted: Vec<_> = even.iter().map(|&(ms, value)| (ms, if ms > 3000 { value - 2.0 } else { value })).collect();
    assert_eq!(cores(&restarted), [Some(0.5), Some(0.5), None, None, Some(0.5), Some(0.5)]);
    // The last sample is used for the end with its own time, so that the growth is not underestimated.
    let late: Vec<(i64, f64)> = even.iter().map(|&(ms, value)| (ms + 200, value)).collect();
    assert_eq!(cores(&late[..7]).last(), Some(&Some(0.5)));
    assert_eq!(cores(&even[..7]).last(), Some(&None), "it lies too far from the end");
}

#[test]
fn requests_without_an_answer_are_counted_and_nothing_asked_is_no_zero() {
    let mut rows: Vec<Row<'_>> =
        (0..10).map(|at| (at * 100 * MS, 0, "status_time_us", None, 1000.0 + at as f64)).collect();
    rows.extend((10..20).map(|at| (at * 100 * MS, 0, "status_failed", None, 1.0)));
    let table = table_of(&rows, &[], &facts(3));
    assert_eq!(series(&table, "etcd0", "status_unanswered"), [Some(0.0), Some(10.0), None]);
    assert_eq!(series(&table, "etcd0", "status_median_ms"), [Some(1.004), None, None]);
    assert_eq!(series(&table, "etcd0", "status_max_ms"), [Some(1.009), None, None]);
}

#[test]
fn the_lag_is_that_of_each_second_and_the_leader_has_none() {
    let reply = |ms: i64, member: usize, index: i64| StatusReply {
        time_ns: ms * MS,
        member,
        answer: Some(Answer { leader: Some(0), term: Some(2), index: Some(index), applied: Some(index - 2) }),
    };
    // The leader adds an entry per millisecond; in the second second the other member is 30 entries behind.
    let lagging = |ms: i64| if (1000..2000).contains(&ms) { 30 } else { 0 };
    let replies: Vec<StatusReply> = (0..30)
        .flat_map(|at| [reply(at * 100, 0, at * 100), reply(at * 100 + 50, 1, at * 100 + 50 - lagging(at * 100))])
        .collect();
    let facts = facts(3);
    let table = table_of(&[], &replies, &facts);
    assert_eq!(series(&table, "etcd1", "raft_lag_max_entries"), [Some(0.0), Some(30.0), Some(0.0)]);
    assert_eq!(series(&table, "etcd1", "raft_behind_max_ms"), [Some(0.0), Some(30.0), Some(0.0)]);
    assert_eq!(series(&table, "etcd1", "unapplied_max_entries"), [Some(2.0); 3]);
    assert_eq!(series(&table, "etcd0", "raft_lag_max_entries"), [None; 3]);
    assert_eq!(
        (series(&table, "etcd0", "leads_share"), series(&table, "etcd1", "leads_share")),
        (vec![Some(1.0); 3], vec![Some(0.0); 3])
    );
}

#[test]
fn phases_are_of_the_seconds_that_lie_wholly_in_them() {
    let rows: Vec<Row<'_>> =
        (0..6).map(|second| (second * S, 0, "db_size_bytes", None, MIB * (second + 1) as f64)).collect();
    let facts = facts(6);
    let phases = by_phase(&table_of(&rows, &[], &facts), &facts);
    let own = phases.iter().filter(|row| row.metric == "db_size_mib" && row.member == "etcd0");
    let found: Vec<_> = own.map(|row| (row.phase, row.seconds, row.median, row.max)).collect();
    // The fault began at 2.1 s, so that second 2 belongs to no phase.
    let expected =
        [("before", 2, Some(1.0), Some(2.0)), ("during", 1, Some(4.0), Some(4.0)), ("after", 2, Some(5.0), Some(6.0))];
    assert_eq!(found, expected);
}

#[test]
fn no_second_and_no_member_are_no_rows() {
    let empty = RunInfo { members: Vec::new(), ..facts(3) };
    assert_eq!(table_of(&[], &[], &empty), []);
    assert_eq!(table_of(&[], &[], &facts(0)), []);
    let facts = facts(0);
    assert!(by_phase(&[], &facts).iter().all(|row| row.median.is_none()));
}

#[test]
fn round_trip_names_the_slowest_peer() {
    let mut rows = Vec::new();
    for (peer, rtt_s) in [("To=a", 0.001), ("To=b", 0.051)] {
        for second in [0, 1] {
            rows.push((second * S, 0, "etcd_network_peer_round_trip_time_seconds_count", Some(peer), second as f64));
            rows.push((
                second * S,
                0,
                "etcd_network_peer_round_trip_time_seconds_sum",
                Some(peer),
                second as f64 * rtt_s,
            ));
        }
    }
    let table = table_of(&rows, &[], &facts(1));
    for (metric, value_ms, peers) in [("peer_rtt_mean_ms", 26.0, "b a"), ("peer_rtt_slowest_ms", 51.0, "b")] {
        assert_eq!(series(&table, "etcd0", metric), [Some(value_ms)]);
        assert_eq!(table[0].seen_from[position(metric).unwrap()].as_deref(), Some(peers));
    }
}

#[test]
fn the_printed_table_has_the_metrics_that_were_asked_for() {
    let rows = table_of(&[(S / 2, 0, "process_resident_memory_bytes", None, 3.0 * MIB)], &[], &facts(1));
    let asked = text::samples::table(&rows, &["memory_mib".to_owned()]).to_string();
    assert!(asked.contains("memory_mib") && asked.contains("3.000") && !asked.contains("fsync"), "{asked}");
    let usual = text::samples::table(&rows, &[]).to_string();
    assert!(usual.contains("fsync") && !usual.contains("3.000"), "{usual}");
}
