//! Grouped tables and SQL on real recordings.

use end_to_end::recorded::RULES;
use end_to_end::{Workplace, run, workspace};
use serde_json::Value;

/// Runs `analyze` with arguments that may contain spaces.
fn table(place: &Workplace, args: &[&str]) -> Vec<Value> {
    let finished = run(place.analyze("").args(args).args(["--format", "json"])).expect_code(0);
    serde_json::from_str(&finished.stdout).unwrap()
}

fn assert_same_numbers(single_pass: &[Value], polars: &[Value], context: &str) {
    assert!(!single_pass.is_empty(), "{context}");
    assert_eq!(single_pass.len(), polars.len(), "{context}");
    for (expected, row) in single_pass.iter().zip(polars) {
        // A verdict is about all requests, so filtered rows have no answers.
        let is_number = |name: &str| !["_answer", "_reason", "_remark"].iter().any(|ending| name.ends_with(ending));
        for (name, cell) in expected.as_object().unwrap().iter().filter(|(name, _)| is_number(name)) {
            // polars may divide by multiplying with the reciprocal.
            let is_rounded =
                (cell.as_f64().zip(row[name].as_f64())).is_some_and(|(a, b)| (a - b).abs() <= 1e-12 * a.abs());
            assert!(row[name] == *cell || is_rounded, "{context}: {name} is {} in place of {expected}", row[name]);
        }
    }
}

#[test]
fn polars_and_the_single_pass_agree_on_all_fixtures() {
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
        for command in ["summary", "throughput", "cdf", "delta"] {
            let args = [command, "--include-failed", "--dir", source.to_str().unwrap()];
            // Either leaves every row as it is, but takes the other path.
            let neutral = if command == "delta" { ["--where", "TRUE"] } else { ["--by", "run,sweep"] };
            let polars = table(&place, &[&args[..], &neutral].concat());
            assert_same_numbers(&table(&place, &args), &polars, &format!("{args:?}"));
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
