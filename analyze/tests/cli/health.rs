//! Rules about disks and leaders, and the causes of a stall, on synthetic samples. The fault lasts from second 10 to 20.

use std::fs;
use std::iter;
use std::path::Path;

use run_folder::sample::etcd::WAL_FSYNC;
use run_folder::{RunFolder, Sample};
use serde_json::Value;
use tempfile::TempDir;

use crate::gate::{check, gate};
use crate::planted::{MS, S, analyze_in, plant, plant_leaders, plant_samples, slow_middle};
use crate::same;

/// When a call completed and how long it took, in nanoseconds.
type Call = (i64, i64);

/// Returns a call every 20 ms, which takes 1.5 ms, or `during_ns` under the fault; without that, none under the fault.
fn steady(during_ns: Option<i64>) -> Vec<Call> {
    let ends_ns = (0..1500).map(|call| call * 20 * MS);
    ends_ns
        .filter_map(|end_ns| Some((end_ns, if (10 * S..=20 * S).contains(&end_ns) { during_ns? } else { 1_500_000 })))
        .collect()
}

/// Returns the histogram of a member's calls, scraped in the middle of each second.
fn scrapes(member: i8, calls: &[Call]) -> Vec<Sample> {
    let mut samples = Vec::new();
    for time_ns in (0..30).map(|second| second * S + 500 * MS) {
        let durations_s: Vec<f64> =
            calls.iter().filter(|call| call.0 <= time_ns).map(|call| call.1 as f64 / 1e9).collect();
        let sum = Sample {
            time_ns,
            member: Some(member),
            metric: format!("{WAL_FSYNC}_sum"),
            label: None,
            value: durations_s.iter().sum(),
        };
        for edge in (0..14).map(|power| 0.001 * f64::from(1 << power)).chain([f64::INFINITY]) {
            samples.push(Sample {
                metric: format!("{WAL_FSYNC}_bucket"),
                label: Some(format!("le={edge}").replace("inf", "+Inf")),
                value: durations_s.iter().filter(|&&duration_s| duration_s <= edge).count() as f64,
                ..sum.clone()
            });
        }
        samples.push(sum);
    }
    samples
}

/// Adds a run in which etcd1 has these samples and the other members have fast disks.
fn add_run(results: &Path, label: &str, etcd1: Vec<Sample>) -> RunFolder {
    let folder = plant(results, label, &slow_middle(), label != "baseline", same);
    let fast = steady(Some(1_500_000));
    plant_samples(&folder, &[scrapes(0, &fast), etcd1, scrapes(2, &fast)].concat());
    folder
}

fn results_with(etcd1: Vec<Sample>) -> TempDir {
    let results = tempfile::tempdir().expect("a folder");
    add_run(results.path(), "disk", etcd1);
    results
}

fn fsync_cause(results: &Path) -> Value {
    let (_, json, err) = analyze_in(results, &["causes", "--format", "json"]);
    let rows: Vec<Value> = serde_json::from_str(&json).expect(&err);
    rows.into_iter().find(|row| row["metric"] == "wal_fsync_p99_ms" && row["member"] == "etcd1").expect("a row")
}

#[test]
fn disk_rules_respect_histogram_buckets() {
    let results = results_with(scrapes(1, &steady(Some(9 * MS))));
    let dir = results.path();
    check(dir, "fsync.p99 < 10ms", 5, "cannot tell", "in the same bucket");
    check(dir, "fsync.p99 <= 16ms", 0, "pass", "");
    check(dir, "fsync.p99 <= 8ms", 4, "fail", "etcd1 was the slowest");
    // The sum shows that the calls are not at the bucket's lower edge.
    check(dir, "during.fsync.p99 <= 8.5ms", 4, "fail", "");
    check(dir, "before.fsync.p99 <= 2ms", 0, "pass", "");
    check(dir, "during.fsync.p99 <= 3 * before", 4, "fail", "");
    check(dir, "during.fsync.p99 <= 6 * before", 5, "cannot tell", "anywhere from 8.9");
    check(dir, "during.fsync.p99 <= 11 * before", 0, "pass", "");
    check(dir, "during.fsync.p99 <= 3 * baseline", 5, "cannot tell", "no baseline");
    add_run(dir, "baseline", scrapes(1, &steady(Some(1_500_000))));
    for (rule, code) in [("during.fsync.p99 <= 3 * baseline", 4), ("during.fsync.p99 <= 11 * baseline", 0)] {
        assert_eq!(gate(dir, &["--rule", rule, "--pattern", "disk"]).0, code, "{rule}");
    }
}

#[test]
fn stalled_disk_is_raised_and_fails_the_gate() {
    // The call completes under the fault, or is counted only by the first scrape after it.
    for (end_ns, duration_ns) in [(19 * S, 9 * S), (20 * S + 10 * MS, 10 * S)] {
        let calls: Vec<Call> = steady(None).into_iter().chain(iter::once((end_ns, duration_ns))).collect();
        let results = results_with(scrapes(1, &calls));
        let cause = fsync_cause(results.path());
        assert_eq!(cause["judged"], "raised", "{cause}");
        let share = cause["during"].as_f64().expect("a bound") / (duration_ns / MS) as f64;
        assert!((0.99..=1.000_001).contains(&share), "{cause}");
        assert!(analyze_in(results.path(), &["causes"]).1.contains(">= "));
        check(
            results.path(),
            "fsync.p99 < 10ms",
            4,
            "fail",
            "etcd1 completed too few fsyncs during the fault for a reliable p99 (only 1)",
        );
        check(results.path(), "after.fsync.p99 < 10ms", 0, "pass", "");
    }
}

#[test]
fn disk_without_evidence_is_never_normal() {
    let idle_and = |call: Call| scrapes(1, &[steady(None), vec![call]].concat());
    let mut restarted = scrapes(1, &steady(Some(MS)));
    restarted.retain(|sample| sample.time_ns < 15 * S);
    let since_restart: Vec<Call> = steady(Some(MS)).into_iter().filter(|call| call.0 > 15 * S).collect();
    restarted.extend(scrapes(1, &since_restart).into_iter().filter(|sample| sample.time_ns > 15 * S));
    for samples in [
        scrapes(1, &steady(None)),
        idle_and((15 * S, MS)),
        // Slow, but it began after the fault.
        idle_and((22 * S, S)),
        restarted,
    ] {
        let results = results_with(samples);
        assert_eq!(fsync_cause(results.path())["judged"], Value::Null);
        check(results.path(), "fsync.p99 < 10ms", 5, "cannot tell", "etcd1");
    }
    let mut silent = scrapes(1, &steady(Some(MS)));
    silent.retain(|sample| sample.time_ns < 25 * S);
    check(results_with(silent).path(), "fsync.p99 < 10ms", 5, "cannot tell", "etcd1 have gaps");
    check(results_with(Vec::new()).path(), "fsync.p99 < 10ms", 5, "cannot tell", "no fsyncs were measured on etcd1");
}

#[test]
fn unmeasured_health_never_passes() {
    let results = tempfile::tempdir().expect("a folder");
    plant_samples(&plant(results.path(), "bare", &slow_middle(), true, same), &[]);
    for quantity in [
        "leader_changes",
        "leaderless_s",
        "fsync.p99",
        "commit.p99",
        "leases_lost",
        "lock_lost",
        "lock_free_s",
        "watch_late_s",
        "watch_missed",
    ] {
        check(results.path(), &format!("{quantity} <= 1000"), 5, "cannot tell", "");
    }
    plant(results.path(), "unwritten", &slow_middle(), true, |manifest| manifest.spec.workload.watchers = 2);
    check(results.path(), "watch_missed == 0", 5, "cannot tell", "the watchers received no events");
}

#[test]
fn leader_changes_are_counted_by_phase() {
    let results = tempfile::tempdir().expect("a folder");
    let dir = results.path();
    let leaders: Vec<(i64, i8)> = (0..300)
        .map(|tick| match tick {
            ..120 => (tick * 100 * MS, 0),
            120..140 => (tick * 100 * MS, -1),
            _ => (tick * 100 * MS, 1),
        })
        .collect();
    plant_leaders(&plant(dir, "election", &slow_middle(), true, same), &leaders);
    check(dir, "leader_changes <= 0", 4, "fail", "");
    check(dir, "during.leader_changes == 1", 0, "pass", "");
    check(dir, "after.leader_changes == 0", 0, "pass", "");
    check(dir, "leaderless_s < 1.9s", 4, "fail", "");
    check(dir, "leaderless_s < 2.1s", 0, "pass", "");
    check(dir, "before.leaderless_s == 0", 0, "pass", "");
}

#[test]
fn worst_repeat_decides_health_rules() {
    let results = results_with(scrapes(1, &steady(Some(MS))));
    let dir = results.path();
    let slow = add_run(dir, "disk", scrapes(1, &steady(Some(12 * MS))));
    let file = dir.join("rules.toml");
    let judge = |rule: &str| {
        fs::write(&file, format!("of = \"label\"\n[[rule]]\nrule = \"{rule}\"\n")).expect("rules");
        let (code, mut rows, _) = gate(dir, &[file.to_str().expect("a path")]);
        assert_eq!(rows.len(), 1, "{rows:?}");
        (code, rows.remove(0))
    };
    let (code, row) = judge("fsync.p99 <= 8ms");
    assert!(code == 4 && row["why"].as_str().is_some_and(|why| why.contains(&slow.name())), "{row}");
    let (code, row) = judge("fsync.p99 <= 16ms");
    assert_eq!((code, row["runs"].as_u64(), row["observed_at_most"].as_f64()), (0, Some(2), Some(16.0)));
    plant_samples(&plant(dir, "disk", &slow_middle(), true, same), &[]);
    assert_eq!((judge("fsync.p99 <= 16ms").0, judge("fsync.p99 <= 8ms").0), (5, 4));
}
