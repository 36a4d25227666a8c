//! The rules on which chaos jobs usually fail, on recordings.

use end_to_end::recorded::RULES;
use end_to_end::{Workplace, run};

#[test]
fn gate_fails_on_an_election() {
    let place = Workplace::with_runs(RULES, &["leader_paused"]);

    let rules = "[[rule]]\nname = \"the leader stays\"\nrule = \"leader_changes <= 0\"\n\n\
                 [[rule]]\nname = \"the disks are fast\"\nrule = \"fsync.p99 < 10s\"\n";
    std::fs::write(place.path().join("rules.toml"), rules).expect("the rules are written");
    let junit = run(&mut place.analyze("gate rules.toml --format junit")).expect_code(4).stdout;
    // The paused member reported nothing about its disk.
    assert!(junit.contains(r#"tests="2" skipped="0" failures="1" errors="1""#), "{junit}");
    run(&mut place.analyze("gate --rule before.leader_changes==0 --rule lease.lost==0")).expect_code(0);

    run(&mut place.analyze("gate --rule leaderless<1m30s")).expect_code(0);
    assert_eq!(place.table("recovery --hold 1s500ms --share 80%"), place.table("recovery --hold 1.5 --share 80"));

    for (metric, quantity, factor) in [
        ("leader_changes", "leader_changes", 1.0),
        ("leaderless_s", "leaderless", 1e3),
        ("leases_lost", "leases_lost", 1.0),
        ("lock_lost", "lock_lost", 1.0),
        ("lock_free_s", "lock_free", 1e3),
        ("watch_late_s", "watch_late", 1e3),
        ("watch_missed", "watch_missed", 1.0),
    ] {
        let observed = place.table(&format!("gate --rule {metric}>=0"))[0]["observed"].as_f64().expect(metric);
        assert!((observed * factor - place.finding("", quantity).as_f64().expect(quantity)).abs() < 1e-6, "{metric}");
    }
}

#[test]
fn gate_and_causes_find_a_stalled_disk() {
    let place = Workplace::with_runs(RULES, &["stall"]);

    let causes = place.table("causes");
    let stalled = causes.iter().find(|row| row["metric"] == "wal_fsync_p99_ms" && row["is_faulted"] == true);
    let stalled = stalled.expect("a row of the stalled member");
    assert_eq!(stalled["judged"], "raised", "{stalled}");
    assert!(stalled["during"].as_f64().is_some_and(|ms| ms > 2000.0), "{stalled}");
    run(&mut place.analyze("gate --rule fsync.p99<2s")).expect_code(4);
    run(&mut place.analyze("gate --rule during.commit.p99<1s")).expect_code(4);
    run(&mut place.analyze("gate --rule before.fsync.p99<2s")).expect_code(0);
}
