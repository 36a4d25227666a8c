//! Verdicts on recordings of situations that are easy to get wrong; `tests/fixtures/record-cases` records most of them.

use end_to_end::recorded::{FORMAT_9, FORMAT_10, SWEEPS};
use end_to_end::{Workplace, run, workspace};
use serde_json::Value;

const CASES: &str = "tests/fixtures/cases.tar.zst";

fn verdict(bundle: &str, label: &str, options: &str) -> Vec<Value> {
    Workplace::with_runs(bundle, &[label]).table(&format!("verdict --include-failed {options}"))
}

#[track_caller]
fn assert_headline(bundle: &str, label: &str, expected: &str) {
    let headline = verdict(bundle, label, "")[0]["headline"].to_string();
    assert!(headline.contains(expected), "{headline}");
}

fn finding(bundle: &str, label: &str, quantity: &str) -> Value {
    verdict(bundle, label, "--findings").into_iter().find(|row| row["quantity"] == quantity).expect(quantity)
}

fn assert_gate(bundle: &str, label: &str, rule: &str, code: i32) {
    run(Workplace::with_runs(bundle, &[label]).analyze(&format!("gate --pattern {label} --rule")).arg(rule))
        .expect_code(code);
}

#[test]
fn wording() {
    let place = Workplace::new();
    let printed = run(place.analyze("verdict --include-failed --dir").arg(workspace().join(CASES)));
    insta::assert_snapshot!(printed.expect_code(0).stdout);
}

#[test]
fn two_active_copies_are_the_worst_harm() {
    assert_eq!(finding(CASES, "job", "app_overlap")["rank"], 1);
    assert_headline(CASES, "job", "had not reported stepping down");
    assert_gate(CASES, "job", "app.overlap <= 3s", 4);
    assert_gate(CASES, "job", "before.app.overlap <= 0s", 0);
}

#[test]
fn slow_tail_of_an_application_is_harm() {
    assert_eq!(finding(CASES, "gateway", "app_p90")["answer"], "worse");
}

#[test]
fn full_database_is_named() {
    assert_headline(CASES, "fills", "the alarm NOSPACE");
    assert_headline(CASES, "fills", "reason: database full");
}

#[test]
fn headline_has_what_narrows_the_fault() {
    assert_headline(CASES, "link", "the link between a follower (etcd1) and a follower (etcd2) blocked");
    assert_headline(
        FORMAT_10,
        "split",
        "the link between zone dc1 (the leader and 2 followers) and zone dc2 (2 followers)",
    );
    assert_headline(SWEEPS, "null_mid", "as a control");
}

#[test]
fn earlier_stall_does_not_hide_a_lasting_slowdown() {
    assert_eq!(finding(CASES, "moved", "clients_not_recovered")["answer"], "worse");
}

#[test]
fn replaced_member_does_not_count_for_the_majority() {
    assert_eq!(finding(CASES, "replaced", "leaderless")["value"], 0.0);
}

#[test]
fn election_counts_although_the_leader_stays() {
    assert_eq!(finding(CASES, "rejoined", "reelections")["answer"], "worse");
    assert_gate(CASES, "rejoined", "leader_changes <= 0", 0);
    assert_gate(CASES, "rejoined", "after.elections <= 0", 4);
}

#[test]
fn noise_after_the_fault_is_no_slow_recovery() {
    let controls = Workplace::with_runs(SWEEPS, &["null_mid"]).table("recovery --by run");
    assert_eq!(Vec::from_iter(controls.iter().map(|row| row["backlog_drained_s"].as_f64())), [Some(0.0); 6]);
    assert_gate(SWEEPS, "slowleader_mid1ms", "backlog_drained < 1s", 0);
    assert_eq!(finding(SWEEPS, "slowleader_mid1ms", "recovery")["text"], "immediately after the fault");
}

#[test]
fn tail_counts_timeouts() {
    let p99 = finding("tests/fixtures/regressions.tar.zst", "stall_etcd3.5.12", "response_p99");
    assert!(p99["answer"] == "worse" && p99["value"].as_f64() >= Some(5000.0), "{p99}");
}

#[test]
fn slowdown_of_every_request_is_possible_harm() {
    assert_headline(FORMAT_9, "sites", "The change in median latency is not certain");
}

#[test]
fn healthy_disks_are_no_cause() {
    let findings = Workplace::new().table(&format!("verdict --findings --dir {}", workspace().join(SWEEPS).display()));
    let raised = findings.iter().filter(|row| row["quantity"] == "backend_commit_p99" && row["answer"] == "worse");
    // In two runs, the machine's disk did stall.
    assert_eq!(Vec::from_iter(raised.map(|row| row["value_max"].as_f64() > Some(32.0))), [true; 2]);
}
