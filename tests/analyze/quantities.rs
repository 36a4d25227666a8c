//! Quantities of real recordings, compared with their definitions applied to the rows.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use run_folder::operation::Outcome;

/// The leader of five members is killed for 5 s, which is also the deadline. Clients use all members, at a fixed rate.
const FAILOVER: &str = "tests/fixtures/failover.tar.zst";

#[test]
fn killed_leader_does_not_lead() {
    let place = Workplace::with_runs(FAILOVER, &["failover"]);
    let recorded = Recorded::only_one_in(&place.results());
    let killed_ns = recorded.faults[0].applied_ns.unwrap();
    let rows = recorded.rows();
    let later_writes = rows.iter().filter(|row| row.outcome == Outcome::Ok && row.intended_ns > killed_ns);
    let election_ms = (later_writes.map(|row| row.end_ns).min().unwrap() - killed_ns) as f64 / 1e6;

    let leaderless_ms = place.finding("", "leaderless").as_f64().unwrap();
    assert!((leaderless_ms - election_ms).abs() < 100.0, "{leaderless_ms} ms, first write after {election_ms} ms");
    run(&mut place.analyze("gate --rule leaderless_s<0.2")).expect_code(4);
    let observed_s = place.table("gate --rule leaderless_s<2")[0]["observed"].as_f64().unwrap();
    assert!((observed_s * 1e3 - leaderless_ms).abs() < 1e-6, "{observed_s}");

    let timeline = run(place.analyze("diagram --type timeline --format ascii --run").arg(recorded.folder.dir()));
    let timeline = timeline.expect_code(0).stdout;
    assert!(timeline.contains(&format!("to {:.2} s.", killed_ns as f64 / 1e9)), "{timeline}");
    assert!(timeline.contains(&format!("(no leader for {observed_s:.2} s)")), "{timeline}");
}

#[test]
fn failover_is_no_backlog() {
    let place = Workplace::with_runs(FAILOVER, &["failover"]);
    assert!(Recorded::only_one_in(&place.results()).median_ms(7.0, 8.0) < 20.0, "the live members kept up");
    let findings = place.table("verdict --findings");
    assert_eq!(findings.iter().find(|row| row["quantity"] == "fell_behind").unwrap()["answer"], "unchanged");
    let verdict = run(&mut place.analyze("verdict")).expect_code(0).stdout;
    assert!(!verdict.contains("backlog") && !verdict.contains("behind"), "{verdict}");
}

#[test]
fn receiver_of_the_leadership_is_not_slow() {
    for bundle in ["tests/fixtures/cases.tar.zst", "tests/fixtures/claims.tar.zst"] {
        let place = Workplace::with_runs(bundle, &["moved"]);
        let recorded = Recorded::only_one_in(&place.results());
        let (transfers, faults): (Vec<_>, Vec<_>) =
            recorded.faults.iter().partition(|fault| fault.kind == "move-leader");
        let receiver = recorded.manifest.member_name(transfers[0].target as usize);
        let hit: Vec<_> = faults.iter().map(|fault| recorded.manifest.member_name(fault.target as usize)).collect();
        assert!(!hit.contains(&receiver));

        for row in place.table("summary --by member,role") {
            let is_slow = row["role"].as_str().unwrap().starts_with("slow");
            assert_eq!(is_slow, hit.contains(&row["member"].as_str().unwrap()), "{row}");
        }
        let causes = place.table("causes");
        let cpu = causes.iter().find(|row| row["member"] == receiver && row["metric"] == "cpu_cores").unwrap();
        assert_eq!(cpu["is_faulted"], false);
        run(&mut place.analyze("plot --kind members --output members.svg")).expect_code(0);
        let svg = std::fs::read_to_string(place.path().join("members.svg")).unwrap();
        for member in &recorded.manifest.cluster.members {
            let is_marked = svg.contains(&format!("{} (fault)", member.name));
            assert_eq!(is_marked, hit.contains(&member.name.as_str()), "{}", member.name);
        }
    }
}

#[test]
fn traffic_is_each_value_sent_to_both_followers() {
    let labels = ["healthy_value-size256B", "healthy_value-size4KiB", "healthy_value-size64KiB"];
    let place = Workplace::with_runs("tests/fixtures/format15.tar.zst", &labels);
    let findings = place.table("verdict --findings");
    for (label, value_kib) in [(labels[1], 4.0), (labels[2], 64.0)] {
        let row = findings.iter().find(|row| row["subject"] == label && row["quantity"] == "traffic_per_request");
        // A follower first forwards its clients' writes to the leader.
        let copies = row.expect(label)["value"].as_f64().unwrap() / value_kib;
        assert!((2.0..3.3).contains(&copies), "{label}: {copies}");
    }
}
