//! Import of folders of the older scripts: known values are converted, and unknown ones stay unknown.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use end_to_end::recorded::{FIXTURE, Recorded};
use end_to_end::{Workplace, run, workspace};
use insta::assert_snapshot;
use run_folder::RunFolder;
use serde_json::Value;

/// Folders of the older scripts, with the variants that there are.
fn fixtures() -> PathBuf {
    workspace().join("tests/fixtures/older_runs")
}

/// Imports a fixture, and gives the run folder and what was said.
fn import(place: &Workplace, fixture: &str, options: &str) -> (Recorded, String) {
    let results = place.path().join(format!("results{}", fs::read_dir(place.path()).expect("a folder").count()));
    let fixture = fixtures().join(fixture);
    let command = format!("import {} --dir {} {options}", fixture.display(), results.display());
    let finished = run(&mut place.analyze(&command)).expect_code(0);
    (Recorded::only_one_in(&results), finished.stderr)
}

fn by_label(rows: Vec<Value>) -> BTreeMap<String, Value> {
    rows.into_iter().map(|row| (row["label"].as_str().expect("a label").to_owned(), row)).collect()
}

#[test]
fn reads_windows_1252_and_drops_logins_of_endpoints() {
    let place = Workplace::new();
    let folder = place.path().join("older");
    fs::create_dir(&folder).unwrap();
    let rows: String = (0..100_u64).map(|row| format!("{};300\n", 1_700_000_000_000 + 10 * row)).collect();
    fs::write(folder.join("latency.log"), [b"end_ms;latency (\xb5s)\n", rows.as_bytes()].concat()).unwrap();
    let metadata = "endpoints=http://root:hunter22@[fd00::1]:2379,root:hunter22@10.0.0.2:2379\nleader=[fd00::1]\n";
    fs::write(folder.join("metadata.txt"), metadata).unwrap();

    let notes = run(&mut place.analyze("import older")).expect_code(0).stderr;
    assert!(!notes.contains("not among the endpoints"), "{notes}");
    let recorded = Recorded::only_one_in(&place.results());
    assert!(recorded.rows().iter().all(|row| row.end_ns - row.intended_ns == 300_000));
    for file in [recorded.folder.manifest_json(), recorded.folder.metadata_txt()] {
        assert!(!fs::read_to_string(file).unwrap().contains("hunter22"));
    }

    // Earlier versions kept the login.
    let manifest = fs::read_to_string(recorded.folder.manifest_json()).unwrap();
    fs::write(recorded.folder.manifest_json(), manifest.replace("http://[", "http://root:hunter22@[")).unwrap();
    let masked = &recorded.folder.masked_files().unwrap()[&recorded.folder.manifest_json()];
    assert!(String::from_utf8_lossy(masked).contains("http://root:***@[fd00::1]:2379"));
}

#[test]
fn a_folder_of_folders_is_imported_once() {
    let place = Workplace::new();
    let command = format!("import {}", fixtures().display());
    let first = run(&mut place.analyze(&command)).expect_code(0);
    let runs: Vec<&str> = first.stdout.lines().filter_map(|path| path.strip_prefix("etcd_bench_results/")).collect();
    assert_eq!(runs.len(), 4, "{}", first.stdout);
    for run in ["20231114_221320_slowleader_mid20ms", "20231114_223000_baseline", "20231114_230000_loss20_mid"] {
        assert!(runs.contains(&run), "{runs:?}");
    }
    let again = run(&mut place.analyze(&command)).expect_code(0);
    assert_eq!(again.stdout, "");
    assert_eq!(again.stderr.matches("already imported as ").count(), 4, "{}", again.stderr);
    assert!(!again.stderr.contains("start or duration"), "{}", again.stderr);
    let with_window = format!("{command} --inject-at 2 --inject-for 2");
    let window = run(&mut place.analyze(&with_window)).expect_code(0).stderr;
    assert_eq!(window.matches("start or duration").count(), 4, "{window}");
    assert_eq!(RunFolder::list(&place.results()).expect("runs").len(), 4);

    let listed = run(&mut place.analyze("list")).expect_code(0);
    assert_eq!(listed.stdout.matches("  imported  ").count(), 4, "{}", listed.stdout);
    let runs = by_label(place.table("list --wide"));
    let mid = &runs["slowleader_mid20ms"];
    assert_eq!((mid["fault"].as_str(), mid["target_members"].as_str()), (Some("delay 20ms"), Some("etcd1")));
    assert_eq!((mid["from_s"].as_f64(), mid["to_s"].as_f64()), (Some(2.0), Some(4.0)));
    assert_eq!(mid["leader_injection"].as_str(), Some("etcd1"));
    for column in ["pacing", "concurrency", "attachment", "seed", "mechanism", "confirmed", "etcd_version"] {
        assert!(mid[column].is_null(), "{column} is {}: no older file says it", mid[column]);
    }
    // A window without a known end is no window.
    assert!(runs["loss20_mid"]["from_s"].is_null() && runs["loss20_mid"]["fault"] == "loss 20%");
    assert!(runs["baseline"]["fault"].is_null());
    let full = &runs["delay100_full"];
    assert_eq!((full["from_s"].as_f64(), full["started"].is_null()), (Some(0.0), true), "{full}");
}

#[test]
fn numbers_are_those_of_the_files_and_what_they_are_is_said() {
    let place = Workplace::new();
    run(&mut place.analyze(&format!("import {}", fixtures().display()))).expect_code(0);
    let summary = run(&mut place.analyze("summary --pattern slow* --format json")).expect_code(0);
    assert_snapshot!("caveats", summary.stderr);
    let rows: Vec<Value> = serde_json::from_str(&summary.stdout).expect("valid JSON");
    let phase = |phase: &str| rows.iter().find(|row| row["phase"] == phase).unwrap_or_else(|| panic!("no {phase}"));
    for (name, p50, unknown) in [("before", 2.0, 0), ("during", 22.0, 2), ("after", 2.0, 0)] {
        let row = phase(name);
        assert_eq!(
            (row["service_p50_ms"].as_f64(), row["failed_unknown"].as_u64()),
            (Some(p50), Some(unknown)),
            "{row}"
        );
        assert_eq!(row["service_p99_ms"].as_f64().expect("a p99"), row["response_due_p99_ms"], "{row}");
    }
    let all = phase("all");
    assert_eq!((all["ok"].as_u64(), all["ops_per_s"].as_f64()), (Some(120), Some(20.0)), "{all}");
    // The imported baseline is what the imported run without a `before` is compared with, or else nothing is.
    let delta = run(&mut place.analyze("delta --by label")).expect_code(0);
    assert!(delta.stdout.contains("slowleader_mid20ms") && delta.stderr.contains("imported"), "{}", delta.stdout);
    let by_member = run(&mut place.analyze("throughput --by member --pattern slow*")).expect_code(3);
    assert!(by_member.stderr.contains("does not record which member"), "{}", by_member.stderr);
    let by_worker = place.table("summary --by worker --pattern slow*");
    assert!(!by_worker.is_empty() && by_worker.iter().all(|row| row["worker"].is_null()), "{by_worker:?}");
}

#[test]
fn grouping_by_member_leaves_out_logs_without_members() {
    let place = Workplace::with_runs("docs/pictures/loss.tar.zst", &["loss5_mid"]);
    let tables = ["summary --by member", "delta --by role"];
    let before = tables.map(|command| place.table(command));
    let log = workspace().join("tests/fixtures/older_runs/20231114_221320_slowleader_mid20ms");
    run(place.analyze("import").arg(log)).expect_code(0);
    for (command, expected) in tables.into_iter().zip(before) {
        let rows = place.table(command);
        assert!(!rows.is_empty() && rows.len() == expected.len(), "{rows:?}");
        // The settings in which the two runs differ are further columns.
        for (row, expected) in rows.iter().zip(&expected) {
            assert!(expected.as_object().unwrap().iter().all(|(column, value)| row[column] == *value), "{row}");
        }
    }
    let warnings = run(&mut place.analyze("plot --kind latency --by role")).expect_code(0).stderr;
    assert!(warnings.contains("left out 20231114_221320_slowleader_mid20ms"), "{warnings}");
}

#[test]
fn what_is_missing_stays_missing() {
    let place = Workplace::new();
    let (recorded, _) = import(&place, "20231114_221320_slowleader_mid20ms", "");
    let operations = &recorded.operations;
    assert_eq!(operations.num_rows(), 122);
    for column in ["member", "raft_term", "revision", "seen_mod_revision", "txn_succeeded"] {
        let column = operations.column_by_name(column).expect(column);
        assert_eq!(column.null_count(), 122, "no older file says it");
    }
    // When the failed ones were sent is not known either.
    assert_eq!(operations.column_by_name("start_ns").expect("a column").null_count(), 2);
    let mut ids: Vec<_> = recorded.longs("op_id").into_iter().flatten().collect();
    ids.sort_unstable();
    assert_eq!(ids, (0..122).collect::<Vec<i64>>());
    let ends: Vec<_> = recorded.longs("end_ns").into_iter().flatten().collect();
    assert!(ends.is_sorted(), "rows are in the order in which operations ended");
    assert_eq!(ends[0], 2_000_000);
    let fault = &recorded.faults[0];
    assert_eq!((fault.asked_ns, fault.asked_clear_ns), (2_000_000_000, Some(4_000_000_000)));
    assert_eq!((fault.applied_ns, fault.cleared_ns, fault.confirmed), (None, None, None), "it was not measured");
    let manifest = &recorded.manifest;
    let imported = manifest.imported.as_ref().expect("it says that it was imported");
    assert_eq!((imported.source.as_str(), imported.files.len()), ("20231114_221320_slowleader_mid20ms", 5));
    for field in ["operations.intended_ns", "operations.endpoint", "spec.workload.pacing", "host.kernel"] {
        assert!(!manifest.knows(field), "{field}");
    }
    assert!(manifest.knows("leaders") && manifest.knows("spec.fault.target") && manifest.knows("clock.origin_unix_ns"));
    // The recorder does not make up what is needed to repeat it.
    let refused = run(&mut place.recorder(&format!("reproduce {}", recorded.folder.dir().display()))).expect_code(2);
    assert!(refused.stderr.contains("it was imported from"), "{}", refused.stderr);
}

#[test]
fn every_variant_of_the_files() {
    let place = Workplace::new();
    // No header, unsorted, Windows line ends; one endpoint, so the member that was asked is known.
    let (recorded, said) = import(&place, "20231114_230000_loss20_mid", "");
    assert!(said.contains("latency.log: has no header; assuming the first column is end_ms"), "{said}");
    assert!(said.contains("summary.txt: file not found"), "{said}");
    assert_eq!(recorded.operations.num_rows(), 120);
    assert!(recorded.manifest.knows("operations.endpoint") && !recorded.manifest.knows("spec.fault.for_ms"));
    assert_eq!(recorded.faults[0].asked_clear_ns, None);
    // Who knows when it was may say so.
    let (recorded, _) = import(&place, "20231114_230000_loss20_mid", "--inject-for 1.5");
    assert_eq!(recorded.faults[0].asked_clear_ns, Some(3_500_000_000));
    let (recorded, _) = import(&place, "20231114_230000_loss20_mid", "--inject-at 1 --inject-for end");
    assert_eq!(
        (recorded.faults[0].asked_ns, recorded.manifest.spec.fault.expect("a fault").for_ms),
        (1_000_000_000, None)
    );

    // `start_ms`, counted from the start of the script.
    let (recorded, said) = import(&place, "delay100_full", "");
    assert!(said.contains("metadata.txt: file not found"), "{said}");
    assert_eq!(recorded.longs("start_ns")[1], Some(50_000_000));
    assert_eq!(recorded.longs("end_ns")[1], Some(152_000_000));
    assert_eq!((recorded.manifest.clock.origin_unix_ns, recorded.folder.label().as_str()), (0, "delay100_full"));
    assert!(!recorded.manifest.knows("clock.origin_unix_ns") && !recorded.manifest.knows("cluster.members"));
}

#[test]
fn what_cannot_be_used_is_refused_by_file_and_line() {
    let place = Workplace::new();
    let refused = fixtures().join("refused");
    let import = |name: &str, options: &str, code: i32| {
        let command = format!("import {} --dir results {options}", refused.join(name).display());
        run(&mut place.analyze(&command)).expect_code(code).stderr
    };
    let errors = ["counts_only", "bad_line", "two_clocks", "empty"].map(|name| import(name, "", 1)).concat();
    assert_snapshot!("refusals", errors.replace(&refused.display().to_string(), "DIR"));
    assert!(!place.path().join("results").exists(), "nothing was imported, so nothing was made");
    let said = import("bad_line", "--lenient", 0);
    assert!(said.contains("latency.log: skipped 2 lines: line 3 has no valid latency"), "{said}");
    let said = import("two_clocks", "--lenient", 0);
    assert!(said.contains("anomaly.log: skipped 1 line"), "{said}");
    let results = place.path().join("results");
    let rows: Vec<_> = RunFolder::list(&results).expect("runs").into_iter().map(Recorded::of).collect();
    assert_eq!(rows.iter().map(|run| run.operations.num_rows()).collect::<Vec<_>>(), [2, 3]);
    // One that cannot be used does not stop the others.
    let all = run(&mut place.analyze(&format!("import {} --dir more --lenient", refused.display()))).expect_code(1);
    assert_eq!((all.stdout.lines().count(), all.stderr.matches("error: ").count()), (2, 2), "{}", all.stderr);
    let nothing = run(&mut place.analyze("import .")).expect_code(3);
    assert_snapshot!(nothing.stderr, @"
    error: .: nothing to import in this folder or its subfolders
    hint: specify a latency log, or an unpacked folder that contains any of anomaly.log, latency.log, metadata.txt, summary.txt, throughput.csv
    ");
    run(&mut place.analyze("import nowhere")).expect_code(3);
}

#[test]
fn older_files_of_a_recorded_run_give_its_numbers_back() {
    let place = Workplace::with_runs(FIXTURE, &["delay60_mid"]);
    let recorded = Recorded::only_one_in(&place.results());
    let older = place.path().join("older");
    let copy = older.join(recorded.folder.name());
    fs::create_dir_all(&copy).expect("a folder");
    for name in RunFolder::OLDER {
        fs::copy(recorded.folder.dir().join(name), copy.join(name)).expect("a copy");
    }
    run(&mut place.analyze("import older --dir imported")).expect_code(0);
    let imported = Recorded::only_one_in(&place.path().join("imported"));
    assert_eq!(imported.folder.name(), recorded.folder.name());
    assert_eq!(imported.manifest.spec.label, recorded.manifest.spec.label);
    assert_eq!(imported.manifest.clock.origin_unix_ns, recorded.manifest.clock.origin_unix_ns);
    assert_eq!(
        imported.manifest.spec.fault.as_ref().map(|fault| (fault.effect, fault.at_ms, fault.for_ms)),
        recorded.manifest.spec.fault.as_ref().map(|fault| (fault.effect, fault.at_ms, fault.for_ms))
    );

    let all = |dir: &str| {
        let rows = place.table(&format!("summary --dir {dir}"));
        rows.into_iter().find(|row| row["phase"] == "all").expect("a row for the whole run")
    };
    let (before, after) = (all("etcd_bench_results"), all("imported"));
    assert_eq!(before["ok"].as_u64(), Some(recorded.due_after_warm_up() as u64), "all were acknowledged: {before}");
    for column in ["ok", "ops_per_s", "length_s"]
        .into_iter()
        .map(str::to_owned)
        .chain(before.as_object().expect("an object").keys().filter(|name| name.starts_with("service_")).cloned())
    {
        assert_eq!(after[&column], before[&column], "{column}");
    }
    let ok_by_second = |dir: &str| -> Vec<(Option<i64>, Option<u64>)> {
        let rows = place.table(&format!("throughput --dir {dir}"));
        rows.iter().map(|row| (row["second"].as_i64(), row["ok"].as_u64())).collect()
    };
    assert_eq!(ok_by_second("imported"), ok_by_second("etcd_bench_results"));
    let throughput = |run: &RunFolder| fs::read_to_string(run.throughput_csv()).expect("a file");
    assert_eq!(throughput(&imported.folder), throughput(&recorded.folder));
    // This recording is so old that its latency.log has decimals. In whole milliseconds it says the same but for rounding.
    assert!(fs::read_to_string(recorded.folder.latency_log()).expect("a file").contains('.'));
    assert!(!fs::read_to_string(imported.folder.latency_log()).expect("a file").contains('.'));
    let whole = place.path().join("whole").join(recorded.folder.name());
    fs::create_dir_all(&whole).expect("a folder");
    for name in RunFolder::OLDER {
        fs::copy(imported.folder.dir().join(name), whole.join(name)).expect("a copy");
    }
    run(&mut place.analyze("import whole --dir again")).expect_code(0);
    let again = all("again");
    assert_eq!((&again["ok"], &again["length_s"]), (&before["ok"], &before["length_s"]));
    for column in ["service_p50_ms", "service_p99_ms", "response_due_max_ms"] {
        let off = again[column].as_f64().expect("a number") - before[column].as_f64().expect("a number");
        assert!(off.abs() <= 0.5, "{column} is {off} ms off");
    }
    // A run folder itself is nothing to import.
    let refused = run(&mut place.analyze("import etcd_bench_results --dir imported")).expect_code(3);
    assert!(refused.stderr.contains("already a run folder"), "{}", refused.stderr);
}

/// Links to invented logs in the forms of other scripts.
fn with_other_logs() -> Workplace {
    let place = Workplace::new();
    for entry in fs::read_dir(workspace().join("tests/fixtures/other_logs")).unwrap().map(Result::unwrap) {
        std::os::unix::fs::symlink(entry.path(), place.path().join(entry.file_name())).unwrap();
    }
    place
}

/// Imports a path, and returns its run folder.
fn import_path(place: &Workplace, args: &str) -> String {
    run(&mut place.analyze(&format!("import {args}"))).expect_code(0).stdout.trim().to_owned()
}

#[test]
fn statuses_kinds_and_phases_are_read() {
    let place = with_other_logs();
    fs::write(place.path().join("per_op_latency.csv"), "op,seconds\n1,0.40\n2,NaN\n3,0.40\n").unwrap();
    for (path, kind, phase, ok, unknown, median_ms) in [
        ("failures-become-successes/status", "put", "all", 400, 200, 5.0),
        ("failures-become-successes/kinds/latency.csv", "get", "all", 20, 0, 0.41),
        ("empty-last-column/run", "put", "all", 58, 2, 5.0),
        ("disk-delay-scripts/wal", "put", "all", 40, 0, 400.0),
        ("disk-delay-scripts/io", "put", "during", 97, 0, 165.0),
        ("per_op_latency.csv", "put", "all", 2, 1, 400.0),
    ] {
        let folder = import_path(&place, path);
        let [row, successes] = ["", "--where outcome='ok'"].map(|filter| {
            let rows = place.table(&format!("summary {folder} {filter}"));
            rows.into_iter().find(|row| row["kind"] == kind && row["phase"] == phase).expect(path)
        });
        assert!(row["ok"] == ok && row["failed_unknown"] == unknown, "{path}: {row}");
        assert!((successes["service_p50_ms"].as_f64().unwrap() / median_ms - 1.0).abs() < 0.05, "{path}: {row}");
    }
    assert_eq!(by_label(place.table("list"))["fs-delay-100ms"]["fault"], "fsync 100ms");
}

#[test]
fn what_a_log_lacks_passes_no_gate() {
    let place = with_other_logs();
    fs::write(place.path().join("gaps.csv"), "end_ms,latency_ms,status\n10,2,ok\n20,2,failed\n?,2,failed\n").unwrap();
    let [leader, status, wal, gaps] = [
        "unmeasured-failures-shown-as-zero",
        "failures-become-successes/status",
        "disk-delay-scripts/wal",
        "gaps.csv --lenient",
    ]
    .map(|path| import_path(&place, path));
    for (folder, rule, code) in [
        (&leader, "error_rate<1%", 5),
        (&leader, "unknown==0", 5),
        (&leader, "p50<200ms", 0),
        (&status, "error_rate<1%", 4),
        (&status, "failed==0", 4),
        (&status, "failed_not_applied==0", 5),
        (&status, "before.error_rate<1%", 0),
        (&wal, "error_rate<1%", 0),
        (&wal, "throughput>1", 5),
        (&gaps, "error_rate<60%", 5),
        (&gaps, "error_rate<10%", 4),
    ] {
        run(&mut place.analyze(&format!("gate {folder} {rule}"))).expect_code(code);
    }
    assert_snapshot!(run(&mut place.analyze(&format!("verdict {leader} {status}"))).expect_code(0).stdout);
}

#[test]
fn other_commands_point_to_import() {
    let place = with_other_logs();
    for path in [
        "no-hint-to-import/old",
        "no-hint-to-import/old/baseline/latency.log",
        "empty-last-column/run",
        "disk-delay-scripts/io",
    ] {
        for command in
            ["summary --dir", "plot", "bundle -o x.tar.zst", "compare", "diagnose", "diagram --type timeline --run"]
        {
            let stderr = run(&mut place.analyze(&format!("{command} {path}"))).stderr;
            assert!(stderr.contains(&format!("`analyze import {path}")), "{command} {path}: {stderr}");
        }
    }
}

/// Returns 60 s of the scripts' `START,LATENCY`. Puts take 199 ms from second 20 to 40, and else 100 ms.
fn slow_leader_log() -> String {
    let latency_ms = |start_ms| if (20_000..40_000).contains(&start_ms) { 199 } else { 100 };
    (0..60_000_i64).step_by(50).map(|ms| format!("{},{}\n", 1_700_000_000_000 + ms, latency_ms(ms))).collect()
}

#[test]
fn script_that_centers_its_fault_needs_no_option() {
    // The second one has made all its puts before its fault ends.
    for (durations, end_s) in
        [("total_duration=61\nfault_duration=20", 40.0), ("total_duration=90\nfault_duration=50", 60.05)]
    {
        let place = Workplace::new();
        fs::write(place.path().join("latency.log"), slow_leader_log()).unwrap();
        let metadata = format!("label=mid\nmode=delay\ndelay=50ms\n{durations}\nleader=etcd0\n");
        fs::write(place.path().join("metadata.txt"), metadata).unwrap();
        let notes = run(&mut place.analyze("import .")).expect_code(0).stderr;
        assert!(!notes.contains("unknown") && !notes.contains("--inject"), "{notes}");
        let listed = place.table("list").remove(0);
        assert!(listed["from_s"] == 20.0 && listed["to_s"] == end_s, "{listed}");
    }
}

#[test]
fn compressed_logs_with_labels_are_each_imported_once() {
    let place = Workplace::new();
    fs::write(place.path().join("latency_20ms.log"), slow_leader_log()).unwrap();
    fs::write(place.path().join("latency_50ms.log"), slow_leader_log().replace(",199", ",250")).unwrap();
    for args in [&["latency_20ms.log"][..], &["--keep", "latency_50ms.log"]] {
        run(std::process::Command::new("gzip").args(args).current_dir(place.path())).expect_code(0);
    }
    run(&mut place.analyze("import .")).expect_code(0);
    let labels: Vec<Value> = place.table("list").into_iter().map(|row| row["label"].clone()).collect();
    assert_eq!(labels, ["20ms", "50ms"]);
}
