//! Harm that totals and phases could hide. The fixture has these runs:
//!
//! - `paused` and `cut`: a stall of 7 s catches each of four clients with one request;
//! - `flap_pre-votefalse`: a follower is cut off from 4 to 7, 11 to 14 and 18 to 21 s, and forces an election each time;
//! - `far`: etcd2 is too far away for the deadline, and etcd1 is killed;
//! - `far_null`: the same member, and a fault that does nothing;
//! - `late`: a follower that has only a watcher receives its packets 100 ms late.

use std::fs;

use end_to_end::recorded::{FORMAT_13, Recorded};
use end_to_end::{Workplace, run};
use findings::recording::judge_run;
use findings::{Quantity, Subject};

fn open(label: &str) -> Workplace {
    Workplace::with_runs("tests/fixtures/hidden-harm.tar.zst", &[label])
}

fn headline(place: &Workplace) -> String {
    place.table("verdict")[0]["headline"].as_str().unwrap().to_owned()
}

#[test]
fn stalled_closed_loop_fails_the_gate() {
    for label in ["paused", "cut"] {
        let place = open(label);
        run(&mut place.analyze("gate --rule during.error_rate<=1%")).expect_code(4);
        run(&mut place.analyze("gate --rule during.max<3s")).expect_code(4);
    }
}

#[test]
fn pulses_are_separate_windows() {
    let place = open("flap_pre-votefalse");
    let headline = headline(&place);
    assert!(headline.contains("in force for 9.0 s of 17 s"), "{headline}");
    // No put was acknowledged from 21.14 to 23.23 s.
    let recovery_s = place.table("recovery")[0]["recovery_s"].as_f64().unwrap();
    assert!((1.7..2.7).contains(&recovery_s), "{recovery_s}");
    run(&mut place.analyze("plot --kind requests --output plot.svg")).expect_code(0);
    let svg = fs::read_to_string(place.path().join("plot.svg")).unwrap();
    assert_eq!(svg.matches("#ECECEC").count(), 3 + 1, "three pulses and the key");
}

#[test]
fn failures_before_the_fault_have_their_own_figures() {
    let killed = headline(&open("far"));
    assert!(!killed.contains("median of up to"), "puts through the killed member have no median: {killed}");
    let group = open("far").table("verdict --findings").into_iter().find(|row| row["quantity"] == "group_response_p50");
    assert!(group.unwrap()["text"].to_string().contains("puts through etcd0: 313 ms"));
    assert!(killed.contains("against 29 % without the fault"), "{killed}");
    assert!(!killed.contains("no harm") && !killed.contains("harm was neither"), "{killed}");
    let findings = open("far_null").table("verdict --findings");
    assert!(findings.iter().any(|row| row["quantity"] == "not_ok_share" && row["answer"] == "cannot tell"));
    assert!(findings.iter().all(|row| row["answer"] != "worse"), "{findings:?}");
}

#[test]
fn late_events_at_one_member_are_harm() {
    let place = open("late");
    let headline = headline(&place);
    assert!(headline.contains("(etcd1), the median watch event reached the watchers on etcd1 after 10"), "{headline}");
    let at_end_of_run = judge_run(&Recorded::only_one_in(&place.results()).folder, u64::MAX).unwrap().unwrap().findings;
    assert!(
        at_end_of_run
            .iter()
            .any(|finding| finding.quantity == Quantity::MEDIAN.with_subject(Subject::Watches) && finding.is_harm())
    );
}

#[test]
fn plot_shows_that_the_clients_of_a_paused_member_got_nothing() {
    let place = Workplace::with_runs(FORMAT_13, &["paused"]);
    run(&mut place.analyze("plot --output plot.svg")).expect_code(0);
    let svg = fs::read_to_string(place.path().join("plot.svg")).unwrap();
    for hint in ["median of puts through the follower with the fault: 30", "pinned clients: 0.000 ops/s"] {
        assert!(svg.contains(hint), "no {hint:?}");
    }
}

#[test]
fn stalled_pinned_clients_are_harm_although_the_median_is_not() {
    for label in ["delayed", "paused", "whole"] {
        let place = Workplace::with_runs(FORMAT_13, &["baseline", label]);
        let recorded = Recorded::labelled(&place.results(), label);
        let fault = &recorded.faults[0];
        let window_ns =
            fault.applied_ns.unwrap()..fault.asked_clear_ns.unwrap().min(recorded.manifest.clock.workload_end_ns);
        let rows = recorded.rows().into_iter().filter(|row| row.endpoint as i8 == fault.target);
        let responses = rows.filter(|row| window_ns.contains(&row.end_ns)).count();
        let seconds = (window_ns.end - window_ns.start) as f64 / 1e9;

        let findings = place.table(&format!("verdict --findings --pattern {label}"));
        let [pinned, median] = ["pinned_throughput", "response_p50"]
            .map(|name| findings.iter().find(|row| row["quantity"] == name).unwrap());
        assert_eq!(pinned["answer"], "worse", "{label}");
        assert_ne!(median["answer"], "worse", "{label}");
        // Each of the member's two clients can have a response within an edge.
        assert!((pinned["value"].as_f64().unwrap() * seconds - responses as f64).abs() <= 2.0, "{pinned}: {responses}");
        let headline = place.table(&format!("verdict --pattern {label}"))[0]["headline"].to_string();
        assert!(
            headline.to_lowercase().contains(&format!("the clients of etcd{} fared worst", fault.target)),
            "{headline}"
        );
        let gate = run(&mut place.analyze("gate --rule p50<1s"));
        assert!((gate.stdout + &gate.stderr).contains("pinned clients of a slow member"));
    }
}
