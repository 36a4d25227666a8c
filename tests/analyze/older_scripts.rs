//! Import of the older scripts' files, also after other programs have changed them: numbers are correct, and anything
//! that was not understood is reported.

use std::fs;
use std::path::{Path, PathBuf};

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, workspace};
use serde_json::Value;

const FOLLOWER: &str = "20240817_141503_delay60_mid";

/// Recordings of the older scripts' exact form, and logs of other scripts. Made up, with values that are known.
fn case(name: &str) -> PathBuf {
    workspace().join("tests/fixtures/older_cases").join(name)
}

/// The rows of `analyze summary` for an imported folder, and what the import said.
fn imported(place: &Workplace, source: &Path) -> (Vec<Value>, String) {
    let results = place.path().join(format!("results{}", fs::read_dir(place.path()).expect("a folder").count()));
    let command = format!("import {} --dir {}", source.display(), results.display());
    let said = run(&mut place.analyze(&command)).expect_code(0).stderr;
    (place.table(&format!("summary --wide --dir {}", results.display())), said)
}

/// Count, median and maximum of a phase.
fn phase(rows: &[Value], phase: &str) -> (u64, f64, f64) {
    let row = rows.iter().find(|row| row["phase"] == phase).unwrap_or_else(|| panic!("no {phase} in {rows:?}"));
    let ms = |name: &str| row[name].as_f64().expect("a number");
    (row["ok"].as_u64().expect("a count"), ms("service_p50_ms"), ms("service_max_ms"))
}

#[test]
fn a_folder_of_the_script_for_slow_followers_needs_no_option() {
    let place = Workplace::new();
    let (rows, said) = imported(&place, &case(FOLLOWER));
    assert_eq!(phase(&rows, "all").0, 985);
    let (before, during) = (phase(&rows, "before"), phase(&rows, "during"));
    assert_eq!((before.1, before.2, during.1, during.2), (52.0, 57.0, 172.0, 177.0));
    assert!(said.contains("fault started at 11.0 s") && !said.contains("ignored"), "{said}");
    let results = place.path().join("results0");
    let runs = place.table(&format!("list --dir {}", results.display()));
    assert_eq!((&runs[0]["fault"], &runs[0]["target_members"]), (&Value::from("delay 60ms"), &Value::from("etcd1")));
    let recorded = Recorded::only_one_in(&results);
    assert_eq!(recorded.manifest.spec.workload.client_at.to_string(), "etcd1");
}

#[test]
fn a_whole_run_fault_is_compared_with_the_imported_baseline() {
    let place = Workplace::new();
    for (label, delay, put_ms) in [("baseline", "0ms", 100), ("delay10_full", "10ms", 125)] {
        let folder = place.path().join("old").join(label);
        fs::create_dir_all(&folder).unwrap();
        let lines = (1..=240).map(|put| format!("{},{put_ms}\n", 1_700_000_000_000_u64 + put * put_ms));
        fs::write(folder.join("latency.log"), lines.collect::<String>()).unwrap();
        let metadata = format!(
            "timestamp=2023-11-14T22:13:20+00:00\nlabel={label}\nmode=delay\nfault_value={delay}\ninject_at_s=0\n\
             follower=etcd1\nbench_node=etcd1\n"
        );
        fs::write(folder.join("metadata.txt"), metadata).unwrap();
    }
    let notes = run(&mut place.analyze("import old")).expect_code(0).stderr;
    assert!(notes.contains("fault started at 1.0 s"), "{notes}");
    let row = &place.table("delta --pattern delay10_full")[0];
    assert_eq!(row["compared"], "during/baseline");
    assert!((row["ops_per_s_ratio"].as_f64().unwrap() - 0.8).abs() < 0.01, "{row}");
}

#[test]
fn the_same_folder_as_other_systems_and_programs_save_it() {
    let place = Workplace::new();
    let plain = imported(&place, &case(FOLLOWER)).0;
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let save = |way: &str, text: &str| match way {
        "windows" => text.replace('\n', "\r\n").into_bytes(),
        "old_mac" => text.replace('\n', "\r").into_bytes(),
        "powershell" => utf16(&text.replace('\n', "\r\n")),
        _ => text.replace(',', ";").into_bytes(),
    };
    for way in ["windows", "old_mac", "powershell", "spreadsheet"] {
        let copy = place.path().join(way).join(FOLLOWER);
        fs::create_dir_all(&copy).expect("a folder");
        for file in fs::read_dir(case(FOLLOWER)).expect("a folder") {
            let file = file.expect("a file");
            let text = fs::read_to_string(file.path()).expect("text");
            let is_table = way != "spreadsheet" || !file.file_name().to_string_lossy().ends_with(".txt");
            fs::write(copy.join(file.file_name()), if is_table { save(way, &text) } else { text.into_bytes() })
                .expect("written");
        }
        let (rows, said) = imported(&place, &copy);
        assert_eq!(rows, plain, "{way}: {said}");
    }
}

#[test]
fn logs_of_other_scripts_have_other_numbers_and_units() {
    let place = Workplace::new();
    for (name, median_ms, said) in [
        ("semicolons", 8.93, "uses decimal commas"),
        ("commas", 8.93, "uses decimal commas"),
        ("seconds", 7.7, "timestamps are in seconds"),
    ] {
        let (rows, notes) = imported(&place, &case(name));
        let (count, p50, _) = phase(&rows, "all");
        assert_eq!((count, p50), (if name == "seconds" { 600 } else { 200 }, median_ms), "{name}");
        assert!(notes.contains(said), "{notes}");
    }
}

#[test]
fn the_oldest_shapes_are_read() {
    let place = Workplace::new();
    let folder = |name: &str, files: &[(&str, String)]| {
        let folder = place.path().join(name);
        fs::create_dir_all(&folder).expect("a folder");
        files.iter().for_each(|(file, text)| fs::write(folder.join(file), text).expect("written"));
        folder
    };
    let numbers: String = (0..400).map(|at| format!("{}\n", 40 + at % 21)).collect();
    let benchmark = "elapsed_ms=4000\nthroughput_ops_per_s=100\n".to_owned();
    let (rows, said) = imported(
        &place,
        &folder("20240801_100000_loss10", &[("latencies_ms.log", numbers), ("benchmark.log", benchmark)]),
    );
    assert_eq!(phase(&rows, "all"), (400, 50.0, 60.0));
    let rate = rows.iter().find(|row| row["phase"] == "all").and_then(|row| row["ops_per_s"].as_f64());
    assert!((rate.expect("a number") - 100.0).abs() < 2.0, "{rows:?}");
    assert!(said.contains("spread evenly over the duration of the run"), "{said}");

    let log =
        |took: i64| -> String { (0..100).map(|at| format!("{},{took}\n", 1_723_995_000_000_i64 + 20 * at)).collect() };
    let beside = folder("beside", &[("latency_0ms.log", log(3)), ("latency_x20ms.log", log(23))]);
    let results = place.path().join("beside-results");
    run(&mut place.analyze(&format!("import {} --dir {}", beside.display(), results.display()))).expect_code(0);
    let runs = place.table(&format!("list --dir {}", results.display()));
    let found: Vec<_> = runs.iter().map(|run| (run["label"].as_str().unwrap(), run["fault"].as_str())).collect();
    assert_eq!(found, [("0ms", None), ("x20ms", Some("delay 20ms"))]);
}

#[test]
fn what_does_not_fit_together_is_said_or_refused() {
    let place = Workplace::new();
    let copy = place.path().join("contradicting");
    fs::create_dir_all(&copy).expect("a folder");
    fs::copy(case(FOLLOWER).join("latency.log"), copy.join("latency.log")).expect("a copy");
    fs::write(copy.join("summary.txt"), "Latency median (p50)       : 52000 ms\nTotal puts : 10000\n")
        .expect("written");
    fs::write(copy.join("benchmark.log"), "p50=55\nregion=eu\n").expect("written");
    let (rows, said) = imported(&place, &copy);
    assert_eq!(phase(&rows, "all").0, 985);
    insta::assert_snapshot!("contradictions", said);

    let other = place.path().join("other");
    fs::create_dir_all(&other).expect("a folder");
    let refused = |text: &str, options: &str| {
        fs::write(other.join("latency.log"), text).expect("written");
        run(&mut place.analyze(&format!("import other --dir none {options}"))).expect_code(1).stderr
    };
    for options in ["", "--lenient"] {
        assert!(refused("127.0.0.1 - GET /index.html\n", options).contains("line 1 is not a recognized header"));
        let rounded = refused("end_ms,latency_ms\n1.72E+12,7\n1.72E+12,8\n", options);
        assert!(rounded.contains("rounded by a spreadsheet") && !rounded.contains("--lenient"), "{rounded}");
    }
    assert!(!place.path().join("none").exists());
}

#[test]
fn a_job_summary_keeps_what_others_wrote() {
    let place = Workplace::with_runs(end_to_end::recorded::FIXTURE, &["delay60_mid"]);
    let summary = place.path().join("summary.md");
    fs::write(&summary, "## Built in 4 minutes\n").expect("written");
    for rule in ["put.p99 <= 10s", "put.p50 <= 10s"] {
        let mut gate = place.analyze("gate --markdown summary.md");
        run(gate.env("GITHUB_STEP_SUMMARY", &summary).args(["--rule", rule])).expect_code(0);
    }
    let text = fs::read_to_string(&summary).expect("text");
    assert!(text.starts_with("## Built in 4 minutes\n\n") && text.contains("p99") && text.contains("p50"), "{text}");
}
