//! The notes about limits of the setup, on the runs of tests/fixtures/record-limits.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use findings::recording::judge_run;

const LIMITS: &str = "tests/fixtures/studies/limits.tar.zst";

/// Returns the recorder's notes on a run, after checking that the analyzer has the same ones.
fn notes(label: &str) -> Vec<String> {
    let place = Workplace::with_runs(LIMITS, &[label]);
    let notes = judge_run(&Recorded::only_one_in(&place.results()).folder, u64::MAX).unwrap().unwrap().notes;
    let verdict = run(&mut place.analyze("verdict")).expect_code(0);
    let printed: Vec<_> = verdict.stderr.lines().filter_map(|line| line.strip_prefix("note: ")).collect();
    assert_eq!(printed, notes);
    notes
}

#[test]
fn full_window_is_noted_and_each_remedy_removes_it() {
    // 200 puts of 1 kB a second are 100 kB in a round trip of 500 ms.
    let [note] = notes("window").try_into().unwrap();
    assert!(note.contains("64 KiB") && note.contains("--tls") && note.contains("--connections"), "{note}");
    for label in ["tls", "connections", "peers"] {
        assert!(notes(label).is_empty(), "{label}");
    }
}

#[test]
fn busy_cpus_are_noted_and_a_round_trip_removes_that() {
    let [note] = notes("busy").try_into().unwrap();
    assert!(note.contains("CPUs busy") && note.contains("--rtt"), "{note}");
    assert!(notes("apart").is_empty());
}

#[test]
fn report_and_delta_have_the_note() {
    let place = Workplace::with_runs(LIMITS, &["busy"]);
    assert!(run(&mut place.analyze("delta")).expect_code(0).stderr.contains("CPUs busy"));
    run(&mut place.analyze("report --output report.html")).expect_code(0);
    let page = std::fs::read_to_string(place.path().join("report.html")).unwrap();
    let (opening, _) = page.split_once("<table").unwrap();
    assert_eq!(opening.matches("CPUs busy").count(), 1);
}

#[test]
fn single_closed_loop_allows_for_drift_in_both_phases() {
    let row = &Workplace::with_runs(LIMITS, &["apart"]).table("delta")[0];
    let [ratio, high] = ["ops_per_s_ratio", "ops_per_s_ratio_high"].map(|column| row[column].as_f64().unwrap());
    assert!(high / ratio >= 1.15_f64.powf(2.0_f64.sqrt()), "{row}");
}
