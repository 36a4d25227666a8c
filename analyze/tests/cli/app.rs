//! Findings, tables, gates and plots of applications, on planted rows. Runs last 30 s, with a fault from 10 s to 20 s.

use std::fs;
use std::path::Path;

use findings::app::AppSummary;
use findings::recording::judge_run;
use run_folder::app::{AppKind, AppOutcome};
use run_folder::spec::{AppSpec, Copies, Effect, Election, ProgramSpec};
use run_folder::{AppRow, AppWriter, Manifest, Operation, RunFolder, reader};
use serde_json::json;
use tempfile::TempDir;

use crate::grouping::{cells, table};
use crate::planted::{MS, S, analyze_in, plant, put, refusals, slow_middle};
use crate::{Picture, same};

/// An application whose program `ctl` elects a `controller`.
fn shop() -> AppSpec {
    let election = Election { role: "controller".to_owned(), active: "acquired".to_owned(), inactive: None };
    AppSpec {
        name: "shop".to_owned(),
        events: [("lease lost".to_owned(), "lost".to_owned())].into(),
        programs: vec![ProgramSpec {
            name: "ctl".to_owned(),
            copies: Copies::Members,
            election: Some(election),
            ..ProgramSpec::default()
        }],
        ..AppSpec::default()
    }
}

fn incident(kind: AppKind, copy: i32, time_ms: i64) -> AppRow {
    let name = if kind == AppKind::Event { "lease lost" } else { "ctl" };
    AppRow {
        kind,
        name: name.to_owned(),
        program: Some("ctl".to_owned()),
        copy,
        intended_ns: time_ms * MS,
        end_ns: time_ms * MS,
        outcome: None,
        detail: None,
    }
}

fn probe(due_ms: i64, latency_ms: i64, outcome: AppOutcome) -> AppRow {
    AppRow {
        name: "update".to_owned(),
        program: None,
        end_ns: (due_ms + latency_ms) * MS,
        outcome: Some(outcome),
        ..incident(AppKind::Probe, 0, due_ms)
    }
}

/// Ten probes a second from the warm-up on, with the latency and outcome that `result` gives for their time.
fn probes(result: impl Fn(i64) -> (i64, AppOutcome)) -> Vec<AppRow> {
    let due_ms = (-10..300).map(|tick| tick * 100);
    due_ms.map(|due_ms| probe(due_ms, result(due_ms).0, result(due_ms).1)).collect()
}

/// All probes take 4 ms, and copy 0 is active from the start.
fn healthy() -> Vec<AppRow> {
    [probes(|_| (4, AppOutcome::Ok)), vec![incident(AppKind::Active, 0, -1000)]].concat()
}

/// Of 100 probes during the fault, 30 fail and 10 take 6 s. Copy 0 exits at 16 s, and copy 1 takes over at 21 s.
fn harmed() -> Vec<AppRow> {
    let mut rows = probes(|due_ms| match due_ms {
        10_000..13_000 => (1, AppOutcome::Failed),
        13_000..14_000 => (6000, AppOutcome::Ok),
        14_000..20_000 => (40, AppOutcome::Ok),
        _ => (4, AppOutcome::Ok),
    });
    rows.extend([
        incident(AppKind::Active, 0, -1000),
        incident(AppKind::Event, 0, 15_000),
        incident(AppKind::Exit, 0, 16_000),
        incident(AppKind::Inactive, 0, 16_000),
        incident(AppKind::Restart, 0, 17_000),
        incident(AppKind::Active, 1, 21_000),
    ]);
    rows
}

/// The recorder's own load, without the planted revisions, which would be wrong answers.
fn puts() -> Vec<Operation> {
    slow_middle().into_iter().map(|put| Operation { revision: None, ..put }).collect()
}

fn add_app(folder: &RunFolder, spec: AppSpec, rows: &[AppRow]) {
    let mut writer = AppWriter::create(folder).expect("a writer");
    writer.push(rows).expect("rows");
    let mut manifest = folder.manifest().expect("a manifest");
    manifest.rows.app = Some(writer.finish().expect("a table"));
    manifest.update_checksums(folder).expect("checksums");
    manifest.spec.workload.app = Some(Box::new(spec));
    manifest.write(&folder.manifest_json()).expect("a manifest");
    folder.remove_journals().expect("no journals");
}

/// Gives a run an application that its fault harms.
pub(crate) fn add_harmed_app(folder: &RunFolder) {
    add_app(folder, shop(), &harmed());
}

/// Returns results with one run for each list of rows, all repeats of `slow`.
fn repeats(spec: &AppSpec, runs: &[Vec<AppRow>]) -> TempDir {
    let results = tempfile::tempdir().expect("a folder");
    for rows in runs {
        add_app(&plant(results.path(), "slow", &puts(), true, same), spec.clone(), rows);
    }
    results
}

/// Returns the headline without its beginning, which names the fault.
fn headline(results: &TempDir) -> String {
    let rows = table(results.path(), &["verdict"]);
    let (setting, rest) = rows[0]["headline"].as_str().and_then(|text| text.split_once(", ")).expect("a headline");
    assert!(setting.starts_with("With "), "{setting}");
    rest.to_owned()
}

fn gate(results: &Path, rule: &str) -> serde_json::Value {
    let (_, out, err) = analyze_in(results, &["gate", "--rule", rule, "--format", "json"]);
    let rows: serde_json::Value = serde_json::from_str(&out).expect(&err);
    json!([rows[0]["verdict"], rows[0]["observed"]])
}

#[test]
fn application_leads_the_verdict_of_both_programs() {
    let results = repeats(&shop(), &[harmed()]);
    let expected = "ctl exited after 6.0 s, and no controller was active for 5.0 s during and after the fault.";
    let text = headline(&results);
    assert!(text.starts_with(expected), "{text}");
    let findings = table(results.path(), &["verdict", "--findings"]);
    let harms = findings.iter().filter(|row| row["answer"] == "worse" && row["quantity"].to_string().contains("app_"));
    let lines = harms.map(|row| format!("{}: {}", row["quantity"], row["text"]));
    insta::assert_snapshot!(Vec::from_iter(lines).join("\n"));
    let folder = RunFolder::list(results.path()).expect("runs").remove(0);
    let at_end_of_run = judge_run(&folder, u64::MAX).unwrap().unwrap().headline.text;
    assert!(at_end_of_run.contains(&format!("(etcd1), {expected}")), "{at_end_of_run}");
}

#[test]
fn wrong_answers_precede_the_application() {
    let results = tempfile::tempdir().expect("a folder");
    add_harmed_app(&plant(results.path(), "slow", &slow_middle(), true, same));
    let text = headline(&results);
    assert!(text.starts_with("etcd gave ") && text.contains(" wrong answers, and ctl exited after 6.0 s."), "{text}");
}

#[test]
fn unharmed_application_follows_harm_to_etcds_clients() {
    let text = headline(&repeats(&shop(), &[healthy()]));
    let expected = ". The application did not exit or fail over, and none of its 200 requests failed or was too slow.";
    assert!(text.starts_with("the slowest put took") && text.ends_with(expected), "{text}");
}

#[test]
fn verdict_claims_nothing_that_the_application_cannot_show() {
    let results = repeats(&AppSpec { name: "bare".to_owned(), ..AppSpec::default() }, &[Vec::new()]);
    let text = headline(&results);
    assert!(text.ends_with("The application did not exit, and no request to it was measured."), "{text}");
    for metric in ["failovers", "events", "inactive_s", "failed", "p99"] {
        assert_eq!(gate(results.path(), &format!("app.{metric} <= 1")), json!(["cannot tell", null]), "{metric}");
    }
    assert_eq!(gate(results.path(), "app.exits <= 0"), json!(["pass", 0.0]));
}

#[test]
fn harm_before_the_fault_is_reported_but_not_blamed_on_it() {
    let early = [incident(AppKind::Exit, 0, 7000), incident(AppKind::Inactive, 0, 7000)];
    let results = repeats(&shop(), &[[&healthy()[..], &early].concat()]);
    let text = headline(&results);
    assert!(text.contains("The application did not exit "), "{text}");
    assert!(text.ends_with("; however, no controller was active when the fault began."), "{text}");
    let lines = table(results.path(), &["verdict"])[0]["sentence"].to_string();
    assert!(
        lines.contains("before the fault, ctl exited once, and no controller was active for at least 3.0 s"),
        "{lines}"
    );
    let findings = table(results.path(), &["verdict", "--findings"]);
    assert_eq!(cells(&findings, json!({"quantity": "app_inactive"}), &["answer"]), json!([["cannot tell"]]));
    assert_eq!(gate(results.path(), "during.app.exits <= 0"), json!(["pass", 0.0]));
    assert_eq!(gate(results.path(), "during.app.inactive_s <= 1"), json!(["fail", 10.0]));
    let in_warm_up = repeats(&shop(), &[[healthy(), vec![incident(AppKind::Exit, 1, -500)]].concat()]);
    assert_eq!(gate(in_warm_up.path(), "app.exits <= 0"), json!(["fail", 1.0]));
}

#[test]
fn inactive_time_that_lasts_to_the_end_is_a_lower_bound() {
    let results = repeats(&shop(), &[[healthy(), vec![incident(AppKind::Inactive, 0, 24_000)]].concat()]);
    assert!(headline(&results).starts_with("no controller was active for at least 6.0 s after the fault. "));
    assert_eq!(gate(results.path(), "app.inactive_s <= 10"), json!(["cannot tell", 6.0]));
    assert_eq!(gate(results.path(), "app.inactive_s <= 5"), json!(["fail", 6.0]));
}

#[test]
fn overlapping_copies_leave_no_gap_and_a_returning_copy_is_no_failover() {
    let changes = [
        incident(AppKind::Active, 1, 12_000),
        incident(AppKind::Inactive, 0, 14_000),
        incident(AppKind::Inactive, 1, 15_000),
        incident(AppKind::Active, 1, 17_000),
    ];
    // Rows of different copies may be recorded out of order.
    let results = repeats(&shop(), &[[&changes[..], &healthy()].concat()]);
    let folder = RunFolder::list(results.path()).expect("runs").remove(0);
    let manifest = folder.manifest().unwrap();
    let summary = AppSummary::read(&folder, &manifest, reader::phases(&folder, &manifest).unwrap()).unwrap().unwrap();
    let totals = summary.since_fault();
    assert_eq!((totals.failovers, totals.inactive_ns, totals.ends_inactive), (Some(1), Some(2 * S), false));
    assert_eq!((totals.overlap_ns, totals.ends_overlapping), (Some(2 * S), false));
}

#[test]
fn request_in_flight_at_the_faults_start_counts_unless_it_was_too_slow_already() {
    let rows = vec![
        probe(2000, 70_000, AppOutcome::TimedOut),
        probe(9000, 30_000, AppOutcome::Ok),
        probe(12_000, 1000, AppOutcome::Interrupted),
    ];
    let results = repeats(&shop(), &[rows]);
    let columns = ["phase", "requests", "failed", "too_slow", "interrupted", "max_ms"];
    assert_eq!(
        cells(&table(results.path(), &["app"]), json!({"name": "update"}), &columns),
        json!([["before", 1, 1, 0, 0, 70_000.0], ["during", 2, 1, 1, 1, 70_000.0]])
    );
    assert_eq!(gate(results.path(), "during.app.failed <= 60%"), json!(["cannot tell", 0.5]));
    let rows = table(results.path(), &["query", "SELECT phase FROM app ORDER BY intended_ns"]);
    assert_eq!(cells(&rows, json!({}), &["phase"]), json!([["before"], ["during"], ["during"]]));
}

#[test]
fn maximum_is_a_lower_bound_if_requests_failed_immediately() {
    let rows =
        probes(|due_ms| (4, if (10_000..18_000).contains(&due_ms) { AppOutcome::Failed } else { AppOutcome::Ok }));
    let results = repeats(&shop(), &[rows]);
    assert_eq!(
        cells(&table(results.path(), &["app"]), json!({"name": "update"}), &["response_due_p50_ms", "max_ms"]),
        json!([[4.0, 4.0], [70_000.0, 70_000.0], [4.0, 4.0]])
    );
    let (_, text, _) = analyze_in(results.path(), &["app"]);
    let during = text.lines().find(|line| line.contains("during")).unwrap();
    assert_eq!(during.matches(">=").count(), 3, "{text}");
}

#[test]
fn table_pools_repeats_by_name_and_phase() {
    let results = repeats(&shop(), &[harmed(), healthy()]);
    assert!(headline(&results).starts_with(
        "ctl exited after 6.0 s in 1 of 2 runs, and no controller was active for 5.0 s (worst of 2 runs)"
    ));
    let columns = ["phase", "requests", "failed", "too_slow", "exits", "events", "failovers", "inactive_s"];
    let rows = table(results.path(), &["app"]);
    assert_eq!(
        cells(&rows, json!({"name": null, "runs": 2}), &columns),
        json!([
            ["before", 200, 0, 0, 0, 0, 0, 0.0],
            ["during", 200, 40, 10, 1, 1, 0, 2.0],
            ["after", 200, 0, 0, 0, 0, 1, 0.5],
        ])
    );
    assert_eq!(
        cells(&rows, json!({"name": "ctl"}), &["phase", "requests", "exits", "restarts", "failovers"]),
        json!([["during", null, 1, 1, null], ["after", null, null, null, 1]])
    );
    assert_eq!(
        table(results.path(), &["app", "--wide"]),
        table(results.path(), &["query", "SELECT * FROM app_summary"])
    );
    let by_run = table(results.path(), &["app", "--by", "run"]);
    let shares = cells(&by_run, json!({"name": "update", "phase": "during"}), &["failed_share", "response_due_p50_ms"]);
    assert_eq!(shares, json!([[0.4, 40.0], [0.0, 4.0]]));
}

#[test]
fn table_and_verdict_give_repeats_one_value() {
    let results = repeats(&shop(), &[harmed(), healthy()]);
    let rows = table(results.path(), &["app"]);
    let cell = |phase, column| cells(&rows, json!({"name": null, "phase": phase}), &[column])[0][0].clone();
    let number = |phase, column| cell(phase, column).as_f64().unwrap();
    let findings = table(results.path(), &["verdict", "--findings"]);
    for (quantity, in_table, planted) in [
        ("app_p50", number("during", "response_due_p50_ms"), f64::sqrt(40.0 * 4.0)),
        ("app_p99", number("during", "response_due_p99_ms"), f64::sqrt(70_000.0 * 4.0)),
        ("app_inactive", (number("during", "inactive_s") + number("after", "inactive_s")) * 1e3, 2500.0),
    ] {
        let in_verdict = cells(&findings, json!({"quantity": quantity}), &["value"])[0][0].as_f64().expect(quantity);
        assert!((in_table - planted).abs() < 1e-6 && (in_verdict - planted).abs() < 1e-6, "{in_table} {in_verdict}");
    }
    assert_eq!([cell("during", "response_due_bound_from"), cell("during", "max_ms")], [json!("p90"), json!(70_000.0)]);
}

#[test]
fn gates_judge_every_metric() {
    let results = repeats(&shop(), &[harmed()]);
    for (rule, expected) in [
        ("app.exits <= 0", json!(["fail", 1.0])),
        ("app.restarts == 1", json!(["pass", 1.0])),
        ("app.events < 1", json!(["fail", 1.0])),
        ("during.app.failovers == 0", json!(["pass", 0.0])),
        ("app.failovers == 0", json!(["fail", 1.0])),
        ("app.inactive_s <= 5s", json!(["pass", 5.0])),
        ("during.app.failed <= 10%", json!(["fail", 0.4])),
        ("during.app.p50 <= 3 * before", json!(["fail", 40.0])),
        ("after.app.p99 <= 5ms", json!(["pass", 4.0])),
        // The 99th percentile of all requests is among those that failed, which count as the deadline.
        ("during.app.p99 <= 10s", json!(["fail", 70000.0])),
        ("during.app.p99 <= 80s", json!(["cannot tell", 70000.0])),
    ] {
        assert_eq!(gate(results.path(), rule), expected, "{rule}");
    }
}

#[test]
fn applications_with_other_values_are_no_repeats() {
    let results = tempfile::tempdir().expect("a folder");
    for mode in ["fast", "safe", "fast"] {
        let spec = AppSpec { env: [("MODE".to_owned(), mode.to_owned())].into(), ..shop() };
        add_app(&plant(results.path(), "slow", &puts(), true, same), spec, &healthy());
    }
    let (_, out, _) = analyze_in(results.path(), &["app"]);
    let mut repeats: Vec<_> = out.lines().filter(|line| line.starts_with("slow (app values ")).collect();
    repeats.sort_by_key(|line| line.contains("2 runs"));
    assert!(matches!(repeats[..], [one, two] if one.contains("1 run") && two.contains("2 runs")), "{out}");
}

#[test]
fn percentile_of_few_requests_cannot_pass() {
    let mut rows = healthy();
    rows.retain(|row| row.intended_ns != 15 * S);
    let results = repeats(&shop(), &[rows]);
    for (rule, expected) in [
        ("during.app.p99 <= 1s", "cannot tell"),
        ("after.app.p99 <= 2 * during", "cannot tell"),
        ("during.app.p99 <= 1ms", "fail"),
        ("during.app.p50 <= 1s", "pass"),
        ("app.p99 <= 1s", "pass"),
    ] {
        assert_eq!(gate(results.path(), rule), json!([expected, 4.0]), "{rule}");
    }
}

#[test]
fn runs_without_an_application_are_not_measured() {
    let results = tempfile::tempdir().expect("a folder");
    plant(results.path(), "slow", &puts(), true, same);
    let (code, out, _) = analyze_in(results.path(), &["gate", "--rule", "app.exits <= 0"]);
    assert!(code == 5 && out.contains("not measured: the run has no application"), "{out}");
    let commands = [&["app"][..], &["plot", "--kind", "app"], &["plot", "--kind", "app-severity"]];
    insta::assert_snapshot!("no_application", refusals(results.path(), &commands, 3));
    assert!(table(results.path(), &["query", "SELECT * FROM app"]).is_empty());
}

#[test]
fn different_applications_are_never_pooled() {
    let results = repeats(&shop(), &[harmed()]);
    let other = AppSpec { name: "bank".to_owned(), ..shop() };
    add_app(&plant(results.path(), "slow", &puts(), true, same), other, &healthy());
    plant(results.path(), "slow", &puts(), true, same);
    assert_eq!(cells(&table(results.path(), &["verdict"]), json!({}), &["runs"]), json!([[1], [1], [1]]));
    let rows = table(results.path(), &["summary", "--by", "label"]);
    let pools = cells(&rows, json!({"phase": "during"}), &["app", "runs"]);
    assert_eq!(pools, json!([["bank", 1], [null, 1], ["shop", 1]]));
    let sql = "SELECT app, COUNT(*) AS exits FROM app JOIN factors USING (run) WHERE kind = 'exit' GROUP BY app";
    assert_eq!(table(results.path(), &["query", sql]), [json!({"app": "shop", "exits": 1})]);
    let (_, _, err) = analyze_in(results.path(), &["app"]);
    assert!(err.contains("skipped 1 run without an application"), "{err}");
}

#[test]
fn checks_allow_for_the_applications_writes() {
    let results = tempfile::tempdir().expect("a folder");
    let spaced: Vec<_> = (0..10).map(|at| Operation { revision: Some(2 + 5 * at), ..put(at * S, MS) }).collect();
    let folder = plant(results.path(), "gaps", &spaced, false, |manifest| manifest.store = None);
    let growth = || {
        let (_, out, _) = analyze_in(results.path(), &["check", "--format", "json"]);
        cells(&serde_json::from_str::<Vec<_>>(&out).unwrap(), json!({"check": "revision_growth"}), &["result"])
    };
    assert_eq!(growth(), json!([["violated"]]));
    add_app(&folder, shop(), &healthy());
    assert_eq!(growth(), json!([["held"]]));
}

#[test]
fn severity_plot_has_the_outcome_at_each_value() {
    let results = repeats(&shop(), &[harmed(), healthy()]);
    let milder = |manifest: &mut Manifest| manifest.spec.fault.as_mut().unwrap().effect = Effect::delay(5000);
    add_app(&plant(results.path(), "mild", &puts(), true, milder), shop(), &healthy());
    let rows = table(results.path(), &["plot", "--kind", "app-severity"]);
    assert_eq!(
        cells(
            &rows,
            json!({}),
            &["fault_value", "runs", "failed_share", "exits", "failovers", "inactive_s", "inactive_max_s"]
        ),
        json!([[5.0, 1, 0.0, 0.0, 0.0, 0.0, 0.0], [20.0, 2, 0.2, 0.5, 0.5, 2.5, 5.0]])
    );
    let (_, path, _) = analyze_in(results.path(), &["plot", "--kind", "app-severity"]);
    let picture = Picture::read(Path::new(path.trim_end()));
    for text in ["delay on leader", "5ms", "20ms", "time without an active controller"] {
        assert!(picture.has(text), "no {text:?} in {:?}", picture.texts);
    }
    // Two points lie at the ends of any scale.
    let stronger = |manifest: &mut Manifest| manifest.spec.fault.as_mut().unwrap().effect = Effect::delay(900_000);
    add_app(&plant(results.path(), "strong", &puts(), true, stronger), shop(), &harmed());
    for option in ["--xscale linear", "--xscale log", "--yscale log", "--y-max 2s"] {
        crate::plot_rules::assert_moves_data(results.path(), "--kind app-severity", option);
    }
}

#[test]
fn names_stay_text_in_every_output() {
    const NAME: &str = "=<b>\"&'\u{1b}[2J";
    let rows = harmed().into_iter().map(|row| AppRow { name: NAME.to_owned(), ..row }).collect();
    let results = repeats(&shop(), &[rows]);
    let (_, path, err) = analyze_in(results.path(), &["plot", "--kind", "app"]);
    let picture = Picture::read(Path::new(path.trim_end()));
    for text in ["=<b>\"&' [2J", "40 of 300 failed", "no controller", "ctl 2"] {
        assert!(picture.has(text), "no {text:?} in {:?}: {err}", picture.texts);
    }
    let (_, path, err) = analyze_in(results.path(), &["report"]);
    let page = fs::read_to_string(path.trim_end()).expect(&err);
    assert!(page.contains("id=\"app\"") && page.contains("=&lt;b&gt;") && !page.contains("=<b>"));
    for args in [&["app"][..], &["verdict"], &["query", "SELECT DISTINCT name FROM app"]] {
        let (_, out, _) = analyze_in(results.path(), args);
        assert!(out.contains("=<b>\"&' [2J"), "{out}");
    }
    assert!(analyze_in(results.path(), &["app", "--format", "csv"]).1.contains(",\"'=<b>\"\"&' [2J\","));
}

#[test]
fn bundles_have_the_rows_but_not_the_logs() {
    let results = repeats(&shop(), &[harmed()]);
    let folder = RunFolder::list(results.path()).expect("runs").remove(0);
    fs::create_dir(folder.app_logs()).unwrap();
    fs::write(folder.app_logs().join("ctl.0.log"), "password").unwrap();
    let bundle = results.path().join("shop.tar.zst");
    let (code, _, err) = analyze_in(results.path(), &["bundle", "--output", bundle.to_str().unwrap()]);
    assert_eq!(code, 0, "{err}");
    assert_eq!(table(&bundle, &["app"]), table(results.path(), &["app"]));
    let archive = zstd::decode_all(fs::File::open(&bundle).unwrap()).unwrap();
    let archive = String::from_utf8_lossy(&archive);
    assert!(archive.contains("may contain secrets") && !archive.contains("ctl.0.log") && !archive.contains("password"));
}
