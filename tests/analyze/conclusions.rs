//! Headlines of real recordings, checked against the numbers of `analyze summary` and against known bugs of etcd.

use end_to_end::recorded::SWEEPS;
use end_to_end::{Workplace, run, unwrapped, workspace};
use insta::assert_snapshot;
use run_folder::RunFolder;
use serde_json::Value;

/// Three sweeps: etcd 3.5.12 and 3.5.18 against the releases that fix their bugs, and 3.5.18 against itself.
const REGRESSIONS: &str = "tests/fixtures/regressions.tar.zst";
const STALL: &str = "20261225_235008_stall0";
const COMPACT: &str = "20261226_010253_compact";
const SAME_VERSION: &str = "20261226_010745_same";

fn table(bundle: &str, command: &str) -> Vec<Value> {
    Workplace::new().table(&format!("{command} --dir {}", workspace().join(bundle).display()))
}

fn text<'a>(row: &'a Value, column: &str) -> &'a str {
    row[column].as_str().unwrap_or_else(|| panic!("no {column} in {row}"))
}

fn finding<'a>(findings: &'a [Value], quantity: &str) -> &'a Value {
    findings.iter().find(|row| row["quantity"] == quantity).unwrap_or_else(|| panic!("no {quantity} in {findings:?}"))
}

/// Returns a column of `analyze summary` for the puts of one phase, a value for each run.
fn values_by_run(summary: &[Value], label: &str, phase: &str, column: &str) -> Vec<f64> {
    let rows = summary.iter().filter(|row| row["label"] == label && row["phase"] == phase && row["kind"] == "put");
    rows.filter_map(|row| row[column].as_f64()).collect()
}

#[test]
fn headline_has_the_mean_time_and_the_findings_have_its_interval() {
    let verdict = &table(SWEEPS, "verdict --pattern delay50_mid")[0];
    // The three medians are 102.5, 102.8 and 103.4 ms.
    let expected = "the median put took 103 ms instead of 2.3 ms";
    assert!(text(verdict, "headline").contains(expected), "{verdict}");
    let findings = table(SWEEPS, "verdict --pattern delay50_mid --findings");
    let median = finding(&findings, "response_p50");
    assert_eq!(["value_low", "value_high"].map(|end| median[end].as_f64().unwrap().round()), [102.0, 104.0]);
}

#[test]
fn a_slow_tail_is_the_headline_although_the_median_hardly_moves() {
    let verdict = &table(SWEEPS, "verdict --pattern loss5_mid")[0];
    assert!(text(verdict, "headline").contains("follower, the slowest 1 % of puts took 209 ms"), "{verdict}");
    let findings = table(SWEEPS, "verdict --pattern loss5_mid --findings");
    assert_eq!(finding(&findings, "response_p50")["answer"], "cannot tell");
}

#[test]
fn every_latency_finding_agrees_with_the_summary() {
    let summary = table(SWEEPS, "summary");
    let mut checked = 0;
    for row in table(SWEEPS, "verdict --findings") {
        let label = text(&row, "subject");
        if !["response_p50", "response_p99"].contains(&text(&row, "quantity"))
            || ["baseline", "null_mid"].contains(&label)
        {
            continue;
        }
        let column = format!("{}_ms", text(&row, "quantity").replace("response", "response_due"));
        let during = values_by_run(&summary, label, "during", &column);
        assert_eq!(row["value_min"].as_f64(), during.iter().copied().reduce(f64::min), "{row}");
        assert_eq!(row["value_max"].as_f64(), during.iter().copied().reduce(f64::max), "{row}");
        let before = values_by_run(&summary, label, "before", &column);
        let ratios: Vec<f64> = during.iter().zip(&before).map(|(during, before)| during / before).collect();
        match text(&row, "answer") {
            "worse" => assert!(ratios.iter().all(|ratio| *ratio > 1.0), "{ratios:?}: {row}"),
            "cannot tell" => assert!(ratios.is_empty() || ratios.iter().any(|ratio| *ratio < 5.0), "{ratios:?}: {row}"),
            _ => assert!(ratios.iter().all(|ratio| *ratio < 1.25), "{ratios:?}: {row}"),
        }
        checked += 1;
    }
    assert_eq!(checked, 60, "the median and p99 of 30 experiments");
}

#[test]
fn two_runs_of_a_compaction_show_its_harm() {
    let place = Workplace::with_runs(REGRESSIONS, &["compact_etcd3.5.19"]);
    let first = run_folder::RunFolder::list(&place.results()).expect("runs").remove(0);
    std::fs::remove_dir_all(first.dir()).expect("a run can be removed");
    let findings = place.table("verdict --findings");
    let median = finding(&findings, "response_p50");
    assert_eq!((text(median, "answer"), median["runs"].as_u64()), ("worse", Some(2)), "{median}");
    assert!(text(&place.table("verdict")[0], "headline").contains("the median put took"));
}

#[test]
fn lost_leases_come_first_and_a_stalled_disk_is_not_normal() {
    let verdicts = table(REGRESSIONS, &format!("verdict --sweep {STALL}"));
    for (verdict, lost) in verdicts.iter().zip([36, 8]) {
        let headline = text(verdict, "headline");
        assert!(headline.contains(&format!(", {lost} of 36 leases were lost")), "{headline}");
        assert!(text(verdict, "sentence").contains("fsync p99: raised to at least 28 s"), "{verdict}");
    }
    assert_eq!(verdicts.len(), 2);
}

#[test]
fn the_version_with_a_known_bug_is_named_with_the_reason() {
    let stall = table(REGRESSIONS, &format!("etcd --sweep {STALL}"));
    let expected = "the leases, leases lost: 36 of 36 with etcd 3.5.12, 8 of 36 with etcd 3.5.13 (established)";
    assert!(text(&stall[0], "headline").starts_with(expected), "{}", stall[0]);
    assert_eq!([&stall[0]["leases_lost"], &stall[1]["leases_lost"]], [36, 8]);
    let compact = table(REGRESSIONS, &format!("etcd --sweep {COMPACT}"));
    let expected = "p90: 73 ms with etcd 3.5.18, 23 ms with etcd 3.5.19 (established)";
    assert!(text(&compact[0], "headline").contains(expected), "{}", compact[0]);
}

#[test]
fn one_version_under_two_names_shows_no_difference() {
    let rows = table(REGRESSIONS, &format!("etcd --sweep {SAME_VERSION}"));
    assert_eq!(rows.len(), 2);
    assert!(text(&rows[0], "headline").starts_with("no difference between the variants"), "{}", rows[0]);
}

#[test]
fn short_stalls_are_unchanged_only_within_a_stated_margin() {
    let findings = table(REGRESSIONS, &format!("etcd --sweep {SAME_VERSION} --findings"));
    assert_snapshot!(
        text(finding(&findings, "longest_gap"), "text"),
        @"33 to 41 ms against 27 to 40 ms in the other variant: neither exceeds 1.0 s"
    );
}

#[test]
fn comparing_versions_outside_a_sweep_adds_a_warning() {
    let place = Workplace::with_runs(REGRESSIONS, &["stall_etcd3.5.12", "stall_etcd3.5.13"]);
    let in_sweep = run(&mut place.analyze("etcd")).expect_code(0).stdout;
    std::fs::remove_dir_all(place.results().join("sweeps")).expect("the sweeps can be removed");
    for folder in RunFolder::list(&place.results()).expect("runs") {
        let mut manifest = folder.manifest().expect("a manifest");
        manifest.sweep = None;
        manifest.write(&folder.manifest_json()).expect("the manifest can be written");
    }
    let outside = run(&mut place.analyze("etcd")).expect_code(0).stdout;
    assert_snapshot!(
        Vec::from_iter(outside.lines().filter(|line| !in_sweep.contains(line))).join("\n"),
        @"these runs are not from one sweep, so a change in the host's speed can look like a difference in etcd"
    );
}

#[test]
fn missing_runs_are_counted_for_each_sweep() {
    // Each of the three sweeps has six runs, and this keeps three of the first.
    let place = Workplace::with_runs(REGRESSIONS, &["stall_etcd3.5.12"]);
    assert_snapshot!(run(&mut place.analyze("verdict")).expect_code(0).stderr, @r"
    warning: sweep 20261225_235008_stall0 is missing 3 runs; record it again
    warning: sweep 20261226_010253_compact is missing 6 runs; record it again, or move sweeps/20261226_010253_compact.json away
    warning: sweep 20261226_010745_same is missing 6 runs; record it again, or move sweeps/20261226_010745_same.json away
    ");
}

#[test]
fn compare_marks_the_side_that_loses_leases() {
    let place = Workplace::with_runs(REGRESSIONS, &["stall_etcd3.5.12", "stall_etcd3.5.13"]);
    let printed = run(&mut place.analyze("compare stall_etcd3.5.13 stall_etcd3.5.12")).expect_code(0).stdout;
    let first_row = printed.lines().find(|line| line.starts_with("  ") && line.contains(" of 36")).expect(&printed);
    assert_eq!(unwrapped(first_row), "leases lost 8 of 36 36 of 36 *");
    let findings = place.table("compare stall_etcd3.5.12 stall_etcd3.5.13 --findings");
    assert_eq!(finding(&findings, "leases_lost")["answer"], "better");
}

#[test]
fn the_report_opens_with_the_answer() {
    let place = Workplace::with_runs(REGRESSIONS, &["stall_etcd3.5.12", "stall_etcd3.5.13"]);
    let printed = run(&mut place.analyze("report")).expect_code(0);
    let page = std::fs::read_to_string(place.path().join(printed.stdout.trim())).expect("the page");
    let order =
        ["<nav", "<table", "leases lost</", "*: the variants differ", "<svg"].map(|part| page.find(part).expect(part));
    assert!(order.is_sorted(), "{order:?}");
}

#[test]
fn repeats_of_different_versions_are_pooled_and_named() {
    let place = Workplace::with_runs(SWEEPS, &["delay50_mid"]);
    let before = place.table("verdict --findings");
    let path = RunFolder::list(&place.results()).unwrap()[0].manifest_json();
    let mut manifest: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    manifest["tool_version"] = "0.2.0".into();
    manifest["tool_commit"] = "0123456789".into();
    std::fs::write(path, manifest.to_string()).unwrap();

    assert_eq!(place.table("verdict --findings"), before);
    let verdict = &place.table("verdict")[0];
    assert_eq!(verdict["runs"], 3);
    assert!(text(verdict, "sentence").contains("recorded by Laggard 0.1.0 and 0.2.0"), "{verdict}");
}

#[test]
fn suggested_commands_keep_the_results_folder() {
    let place = Workplace::with_runs(SWEEPS, &["baseline"]);
    std::fs::rename(place.results(), place.path().join("my results")).unwrap();
    for command in ["severity", "placement", "plot --kind overview", "verdict 20200101_000000_absent"] {
        let failed = run(place.analyze(command).args(["--dir", "my results"])).expect_code(3);
        assert!(failed.stderr.contains("`analyze list --dir 'my results'`"), "{command}: {}", failed.stderr);
    }
}

#[test]
fn sparse_scrapes_cannot_show_that_a_disk_was_fast() {
    let place = Workplace::with_runs(SWEEPS, &["loss5_mid"]);
    assert!(place.table("verdict")[0]["sentence"].to_string().contains("fsync p99: not raised"));
    for folder in RunFolder::list(&place.results()).unwrap() {
        let mut manifest = folder.manifest().unwrap();
        manifest.spec.workload.sample_interval_ms = Some(5_000);
        manifest.write(&folder.manifest_json()).unwrap();
    }
    assert!(place.table("verdict")[0]["sentence"].to_string().contains("fsync p99: not measured"));
}
