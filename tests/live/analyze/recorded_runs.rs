//! Records a short run with a fault, and checks its tables, its verdict and a plot.
//!
//! All other tests of the analysis read recordings in this repository.

use std::process::Command;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, python_with_pandas, run, unwrapped, workspace};

#[test]
fn a_recorded_fault_shows_in_tables_verdict_and_plot() {
    let place = Workplace::new();
    // More clients would take all CPU time from concurrent tests.
    run(&mut place.recorder("slow-follower 200ms 6 delay200_mid delay 3 --warm-up 0 --concurrency 4 --attach target"))
        .expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());

    let rows = place.table("summary");
    let row = |phase: &str| {
        let found = rows.iter().find(|row| row["phase"] == phase && row["kind"] == "put");
        found.unwrap_or_else(|| panic!("no phase {phase} in {rows:?}"))
    };
    let p50 = |phase: &str| row(phase)["service_p50_ms"].as_f64().expect("a number");
    assert!(p50("during") > p50("before") + 150.0, "{} ms before, {} ms during", p50("before"), p50("during"));
    assert_eq!(row("all")["count"].as_u64(), Some(recorded.due_after_warm_up() as u64));
    pandas_agrees(&recorded, row("all"));

    let verdict = run(&mut place.analyze("verdict --by run")).expect_code(0).stdout;
    let verdict = unwrapped(&verdict);
    assert!(
        verdict.to_lowercase().contains("the median put took ") && verdict.contains("clients on the slow member"),
        "{verdict}"
    );

    let plot = run(&mut place.analyze("plot --pattern delay*_mid")).expect_code(0);
    let svg = std::fs::read_to_string(place.path().join(plot.stdout.trim())).expect("the printed path is a file");
    assert!(svg.contains("delay200_mid") && svg.contains("requests/s"), "label and unit stand in the picture");
}

#[test]
fn recorder_and_verdict_measure_the_same_time_of_several_faults() {
    let place = Workplace::new();
    let mut record = place.recorder(
        "run two --fault delay --value 200ms --target leader --at 2 --for 1.5 --duration 7 --rate 20 --warm-up 0",
    );
    let recorded = run(record.args(["--also", "delay 200ms target=leader at=4.5s for=1.5s"])).expect_code(0);
    let printed = recorded.stdout + &recorded.stderr;
    let verdict = &place.table("verdict")[0];
    // On a busy machine, both begin by saying that the cluster was slow without the fault too.
    let headline = verdict["headline"].as_str().unwrap();
    assert!(headline.to_lowercase().contains("clients fared worst "), "{headline}");
    assert!(printed.contains(headline), "{headline}\n{printed}");
    let median = printed.lines().find_map(|line| line.trim().strip_prefix("median ")).expect(&printed).trim();
    assert!(verdict["sentence"].as_str().is_some_and(|sentence| sentence.contains(median)), "{median}: {verdict}");
}

/// Checks that the older files, read by pandas, agree with the summary.
fn pandas_agrees(recorded: &Recorded, all: &serde_json::Value) {
    let Some(python) = python_with_pandas() else { return };
    let script = workspace().join("tests/fixtures/older_percentiles.py");
    let found = run(Command::new(python).arg(script).arg(recorded.folder.dir())).expect_code(0);
    let found: serde_json::Value = serde_json::from_str(&found.stdout).expect("valid JSON");
    assert_eq!(found["response"]["ok"], all["ok"]);
    for name in ["p50", "p90", "p95", "p99", "p99_9", "max", "mean"] {
        let (pandas, ours) = (found["response"][name].as_f64(), all[format!("response_due_{name}_ms")].as_f64());
        let off = (pandas.expect("a number") - ours.expect("a number")).abs();
        // Milliseconds are whole there.
        assert!(off <= 0.5, "{name}: {pandas:?} ms by pandas, {ours:?} by the summary");
    }
    // throughput.csv ends with the last whole second.
    let cutoff_ns = recorded.manifest.clock.workload_end_ns / 1_000_000_000 * 1_000_000_000;
    let ends = recorded.longs("end_ns").into_iter().zip(recorded.texts("outcome"));
    let in_time =
        ends.filter(|(end_ns, outcome)| (0..cutoff_ns).contains(&end_ns.unwrap()) && outcome.as_deref() == Some("ok"));
    for (seconds, expected) in [("ops", Some(in_time.count() as u64)), ("by_second", all["ok"].as_u64())] {
        let ops = found[seconds].as_array().expect("seconds").iter().filter_map(serde_json::Value::as_u64);
        assert_eq!(Some(ops.sum::<u64>()), expected, "{seconds}");
    }
    assert_eq!(found["median_ms"].as_f64().expect("a median"), found["response"]["p50"]);
    let expected = all["ops_per_s"].as_f64().expect("a number");
    let rates = found["ops_per_s"].as_array().expect("rates").iter().filter_map(serde_json::Value::as_f64);
    assert_eq!(rates.filter(|rate| (rate - expected).abs() <= 1.0).count(), 2, "{expected} in {found}");
}
