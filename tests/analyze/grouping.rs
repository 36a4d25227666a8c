//! Grouped tables and SQL on real recordings.

use end_to_end::recorded::{FORMAT_13, RULES};
use end_to_end::{Workplace, run, workspace};
use findings::recording::RunSummary;
use run_folder::RunFolder;
use serde_json::Value;

/// Runs `analyze` with arguments that may contain spaces.
fn table(place: &Workplace, args: &[&str]) -> Vec<Value> {
    let finished = run(place.analyze("").args(args).args(["--format", "json"])).expect_code(0);
    serde_json::from_str(&finished.stdout).unwrap()
}

/// Without a condition, `delta` takes its rates and intervals from the recorder's code.
#[test]
fn delta_of_a_group_with_all_requests_equals_that_of_the_run() {
    let place = Workplace::new();
    let older_runs = workspace().join("tests/fixtures/older_runs");
    let imported = place.path().join("imported");
    run(place.analyze("import").arg(older_runs.join("20231114_221320_slowleader_mid20ms")).arg("--dir").arg(&imported))
        .expect_code(0);
    let fixtures = std::fs::read_dir(workspace().join("tests/fixtures")).unwrap().map(|entry| entry.unwrap().path());
    let mut sources: Vec<_> = fixtures.filter(|path| path.extension().is_some_and(|ending| ending == "zst")).collect();
    assert!(sources.len() >= 5, "{sources:?}");
    sources.push(imported);
    for source in &sources {
        let args = ["delta", "--include-failed", "--dir", source.to_str().unwrap()];
        let whole = table(&place, &args);
        let grouped = table(&place, &[&args[..], &["--where", "TRUE"]].concat());
        assert!(!whole.is_empty() && whole.len() == grouped.len(), "{source:?}");
        for (expected, row) in whole.iter().zip(&grouped) {
            // A verdict is about all requests, so filtered rows have no answers.
            let cells = expected.as_object().unwrap().iter();
            for (name, cell) in
                cells.filter(|(name, _)| !["_answer", "_reason", "_remark"].iter().any(|end| name.ends_with(end)))
            {
                assert_eq!(row[name], *cell, "{name} in {source:?}");
            }
        }
    }
}

#[test]
fn a_slow_follower_stands_out_among_round_robin_clients() {
    let place = Workplace::with_runs(RULES, &["slow"]);
    let target = place.table("list")[0]["target_members"].clone();
    let rows = place.table("summary --by member");
    let during: Vec<&Value> = rows.iter().filter(|row| row["phase"] == "during").collect();
    let sql = "SELECT member_name, QUANTILE_DISC(response_ms, 0.5) AS p50_ms FROM operations \
               WHERE phase = 'during' AND outcome = 'ok' GROUP BY run, member_name ORDER BY member_name";
    let queried = table(&place, &["query", sql]);
    assert_eq!((during.len(), queried.len()), (3, 3), "{during:?}");
    for (row, queried) in during.into_iter().zip(queried) {
        let is_target = row["member"] == target;
        assert_eq!(row["response_due_p50_ms"].as_f64().unwrap() >= 200.0, is_target, "{row}");
        assert_eq!((&row["member"], &row["response_due_p50_ms"]), (&queried["member_name"], &queried["p50_ms"]));
    }
    // On a busy machine the leader may be unknown for moments, and the role is then only slow or healthy.
    for row in place.table("summary --by member,role") {
        let roles: &[&str] = if row["member"] == target {
            &["slow follower", "slow"]
        } else {
            &["healthy leader", "healthy follower", "healthy"]
        };
        assert!(roles.contains(&row["role"].as_str().unwrap()), "{row}");
    }
}

#[test]
fn the_recorders_summary_equals_that_of_polars() {
    let place = Workplace::with_runs(FORMAT_13, &["delayed", "paused", "whole"]);
    let rows = table(&place, &["summary"]);
    let mut compared = 0;
    for folder in RunFolder::list(&place.results()).unwrap() {
        let twin = RunSummary::read(&folder, &folder.manifest().unwrap()).unwrap();
        for phase in twin.phases.parts() {
            let name = (folder.name(), phase.as_str());
            let row =
                rows.iter().find(|row| row["run"] == name.0 && row["kind"] == twin.kind && row["phase"] == name.1);
            let row = row.unwrap();
            let counts = twin.phase(phase).unwrap().counts;
            assert!(row["count"] == counts.due() && row["ok"] == counts.ok, "{counts:?} in {row}");
            assert_eq!(row["ops_per_s"].as_f64(), twin.ops_per_s(phase), "{name:?}");
            for (column, quantile) in [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)] {
                let expected = twin.percentile(phase, quantile).map(|estimate| estimate.value);
                assert_eq!(row[format!("response_due_{column}_ms")].as_f64(), expected, "{column} of {name:?}");
            }
            compared += 1;
        }
    }
    assert!(compared >= 7, "{compared}");
}
