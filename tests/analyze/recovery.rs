//! Recovery, causes and verdicts of recorded faults, compared with the rows of the runs.

use end_to_end::recorded::{FIXTURE, Recorded, SWEEPS};
use end_to_end::{Workplace, run};
use run_folder::operation::{Kind, Outcome};
use serde_json::Value;

#[track_caller]
fn assert_near(row: &Value, name: &str, expected: f64, tolerance: f64) {
    let found = row[name].as_f64().unwrap_or_else(|| panic!("{name} in {row}"));
    assert!((found - expected).abs() <= tolerance, "{name}: {expected} in the rows, {found} in the table: {row}");
}

#[test]
fn a_killed_leader_is_recovered_from_as_its_rows_say() {
    let place = Workplace::with_runs(FIXTURE, &["killed"]);
    let recorded = Recorded::only_one_in(&place.results());
    let healed_ns = recorded.faults[0].cleared_ns.expect("the fault ended");
    let seconds = |ns: i64| ns as f64 / 1e9;
    let mut puts = recorded.rows();
    puts.retain(|row| row.kind == Kind::Put && row.outcome == Outcome::Ok && row.end_ns >= 0);
    puts.sort_by_key(|row| row.end_ns);
    let first_write_ns = puts.iter().filter(|row| row.start_ns >= Some(healed_ns)).map(|row| row.end_ns).min();
    let gap = puts.windows(2).map(|pair| pair[1].end_ns - pair[0].end_ns).max().expect("puts");

    let row = &place.table("recovery --by run --of put")[0];
    assert_near(row, "first_write_s", seconds(first_write_ns.expect("a put") - healed_ns), 1e-6);
    assert_near(row, "longest_gap_s", seconds(gap), 1e-6);
    assert_eq!(row["leader_changes"], 1, "{row}");
    assert!(
        row["throughput_recovery_s"].as_f64().is_some_and(|s| (0.0..3.0).contains(&s)),
        "it was seen to recover: {row}"
    );
    assert!(!row["lower_bounds"].to_string().contains("throughput"), "{row}");
}

#[test]
fn a_slow_follower_is_explained_and_told() {
    let place = Workplace::with_runs(FIXTURE, &["delay60_mid"]);
    let recorded = Recorded::only_one_in(&place.results());

    let causes = place.table("causes");
    let of = |metric: &str, is_faulted: bool| {
        let found = causes.iter().find(|row| row["metric"] == metric && row["is_faulted"] == is_faulted);
        found.unwrap_or_else(|| panic!("no {metric} in {causes:?}"))
    };
    let (slow, other) = (of("connect_median_ms", true), of("connect_median_ms", false));
    assert_eq!((slow["judged"].as_str(), other["judged"].as_str()), (Some("raised"), Some("normal")));
    assert_near(slow, "during", 60.5, 0.5);
    for metric in ["wal_fsync_p99_ms", "cpu_cores", "status_median_ms"] {
        assert!(of(metric, false)["during"].as_f64().is_some_and(|value| value > 0.0), "{metric}");
    }

    let verdict = &place.table("verdict --by run")[0];
    let sentence = verdict["sentence"].as_str().expect("a sentence");
    for part in ["median: 126 ms against 3.8 ms", "clients on the slow member", "leader changes: none", "fsync p99: "] {
        assert!(sentence.contains(part), "{part:?} in {sentence}");
    }
    let factor = recorded.median_ms(3.05, 5.95) / recorded.median_ms(0.0, 2.95);
    assert_near(&place.table("delta")[0], "response_due_p50_ms_ratio", factor, factor / 10.0);
    let sweep = place.table("verdict --by sweep");
    assert!(sweep[0]["sweep"].is_null() && sweep[0]["label"] == "delay60_mid");
}

#[test]
fn a_fault_to_the_end_has_no_recovery_to_draw() {
    let place = Workplace::with_runs(SWEEPS, &["delay20_full"]);
    for row in place.table("recovery --by run --wide") {
        assert!(row["recovery_s"].is_null() && row["lower_bounds"].is_null(), "{row}");
        assert_eq!(row["why"], "the fault lasts to the end of the run");
    }
    let plot = run(&mut place.analyze("plot --kind recovery")).expect_code(3);
    assert!(plot.stderr.contains("--kind recovery needs"), "{}", plot.stderr);
}
