//! Answers that a single run settles, and all-clears that it must not give.

use run_folder::{RunFolder, Status};

use super::json;
use super::model::{Case, Cause};
use super::onsets::{plant_level, read_cell, summary};
use crate::planted::{MS, S, analyze_in, plant_leaders};

#[test]
fn throughput_at_a_fixed_rate_is_a_measurement() {
    // 50 puts are due each second. A delay of 1.5 s moves a quarter of the responses past the end of the fault.
    let cases = [
        ("delay", Cause::Delay(1500), "kept up", "pass"),
        ("follower", Cause::DelayAtFollower(1500), "kept up", "pass"),
        ("paused", Cause::StallAtFollower, "worse", "fail"),
        ("short", Cause::Capacity(47), "fell short", "fail"),
        ("lost", Cause::Capacity(44), "worse", "fail"),
        ("drops", Cause::Drops(0.3), "worse", "fail"),
    ];
    let results = tempfile::tempdir().unwrap();
    for (label, cause, answer, gate) in cases {
        Case::plain(1, cause).write(results.path(), label);
        let first = |command: &[&str]| json(results.path(), &[command, &["--pattern", label]].concat()).remove(0);
        assert_eq!(first(&["delta"])["ops_per_s_answer"], answer, "{label}");
        assert_eq!(first(&["gate", "during.throughput >= 0.98 * before"])["verdict"], gate, "{label}");
        let headline = first(&["verdict"])["headline"].to_string();
        assert_eq!(headline.contains("of 50 puts a second"), answer == "worse", "{headline}");
    }
}

#[test]
fn a_summary_says_that_puts_succeeded_only_because_the_fault_ended() {
    let results = tempfile::tempdir().unwrap();
    plant_level(results.path(), "slow", 10, Case::plain(1, Cause::Capacity(30)));
    let summary = summary(results.path());
    // 20 of 50 puts a second pile up.
    let expected = "late: answered only after the fault";
    assert_eq!(read_cell(results.path(), "slow", "late").as_deref(), Some("40 %"), "{summary}");
    assert!(summary.contains(expected) && summary.contains("faults last 6.0 s"), "{summary}");
}

#[test]
fn a_small_late_share_is_shown_without_a_sentence() {
    let results = tempfile::tempdir().unwrap();
    // 8 of 50 puts a second pile up.
    plant_level(results.path(), "slow", 10, Case::plain(1, Cause::Capacity(42)));
    assert_eq!(read_cell(results.path(), "slow", "late").as_deref(), Some("16 %"), "{}", summary(results.path()));
    let share = json(results.path(), &["verdict", "--overview", "--wide"])[0]["answered_late_share"].as_f64().unwrap();
    assert!((share - 0.16).abs() < 0.01, "{share}");
    let headline = json(results.path(), &["verdict"])[0]["headline"].to_string();
    assert!(!headline.contains("answered only after"), "{headline}");

    plant_level(results.path(), "slow", 10, Case::plain(2, Cause::Capacity(60)));
    let share = json(results.path(), &["verdict", "--overview", "--wide"])[0]["answered_late_share"].as_f64().unwrap();
    assert!((share - 0.08).abs() < 0.01, "a repeat that kept up halves the share: {share}");
}

#[test]
fn a_threshold_is_called_chance_only_from_single_runs_of_a_random_fault() {
    for repeats in [1, 3] {
        let results = tempfile::tempdir().unwrap();
        for (label, share) in [("loss0", 0.0), ("loss20", 0.2), ("loss40", 0.4)] {
            Case { repeats, ..Case::plain(1, Cause::Drops(share)) }.write(results.path(), label);
        }
        let summary = summary(results.path());
        assert_eq!(summary.contains("`--fault loss --value 0%,20% --repeat 5`"), repeats == 1, "{summary}");
    }
}

#[test]
fn a_leader_that_stepped_down_did_not_stay() {
    // The leader is lost a second before the fault ends, and the workload ends at 12 s.
    let cases = [(0, "the leader changed", "fail"), (-1, "the run ended without a leader", "cannot tell")];
    for (successor, expected, verdict) in cases {
        let results = tempfile::tempdir().unwrap();
        Case::plain(1, Cause::Delay(200)).write(results.path(), "slow");
        let leaders = (0..=135).map(|tick| tick * 100 * MS).map(|time_ns| match time_ns / S {
            ..8 => (time_ns, 1),
            8..13 => (time_ns, -1),
            _ => (time_ns, successor),
        });
        plant_leaders(&RunFolder::list(results.path()).unwrap()[0], &leaders.collect::<Vec<_>>());
        let (_, text, _) = analyze_in(results.path(), &["verdict"]);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
        assert!(text.contains(expected), "{text}");
        assert!(!text.contains("not replaced") && !text.contains("leader changes none"), "{text}");
        for row in json(results.path(), &["gate", "leader_changes == 0", "elections == 0"]) {
            assert_eq!(row["verdict"], verdict, "{row}");
        }
    }
}

#[test]
fn a_recovered_recording_gets_no_all_clear() {
    let results = tempfile::tempdir().unwrap();
    Case::plain(1, Cause::Nothing).write(results.path(), "null");
    let headline = || json(results.path(), &["verdict", "--include-failed"])[0]["headline"].to_string().to_lowercase();
    assert!(headline().contains("no harm was found"), "{}", headline());
    let folder = &RunFolder::list(results.path()).unwrap()[0];
    let mut manifest = folder.manifest().unwrap();
    manifest.status = Status::Failed { reason: "the recorder was killed".to_owned(), recovered: true };
    manifest.write(&folder.manifest_json()).unwrap();
    assert!(!headline().contains("no harm was found"), "{}", headline());
}

#[test]
fn failures_in_only_the_disturbed_repeat_may_come_from_other_programs() {
    let results = tempfile::tempdir().unwrap();
    // Other programs add 60 ms to the usual 20.
    Case { is_disturbed: true, repeats: 2, deadline_ms: 50, ..Case::plain(1, Cause::Nothing) }
        .write(results.path(), "a");
    let headline = json(results.path(), &["verdict"])[0]["headline"].to_string();
    assert!(headline.contains("failed requests") && headline.contains("may come from them"), "{headline}");
}
