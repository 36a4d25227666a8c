//! `analyze query` on planted runs.

use std::fs;
use std::path::Path;

use parquet::file::reader::{FileReader, SerializedFileReader};
use run_folder::{FaultEvent, RunFolder, reader};
use serde_json::{Value, json};

use crate::grouping::{table, two_repeats};
use crate::planted::{analyze, analyze_in, plant_faults, refusal};

/// Returns the values of the result's only column.
fn column(results: &Path, sql: &str) -> Value {
    table(results, &["query", sql])
        .iter()
        .map(|row| row.as_object().unwrap().values().next().unwrap().clone())
        .collect()
}

#[test]
fn results_do_not_depend_on_whether_runs_are_computed_one_by_one() {
    let results = two_repeats();
    for (sql, expected) in [
        ("SELECT MAX(response_ms) AS ms FROM operations GROUP BY run ORDER BY ms", json!([20.0, 80.0])),
        ("SELECT MAX(response_ms) FROM operations GROUP BY label", json!([80.0])),
        ("SELECT COUNT(*) FROM operations", json!([1800])),
        ("SELECT COUNT(*) FROM operations GROUP BY run HAVING MAX(response_ms) > 50", json!([900])),
        ("SELECT COUNT(*) FROM (SELECT label AS run FROM operations) t GROUP BY run", json!([1800])),
        ("SELECT DISTINCT MAX(response_ms) OVER () FROM operations", json!([80.0])),
        ("SELECT COUNT(*) FROM (SELECT 1 AS one FROM operations) t", json!([1800])),
        ("SELECT COUNT(*) FROM (SELECT op_id FROM operations LIMIT 901) t", json!([901])),
        ("SELECT op_id FROM operations LIMIT 2 OFFSET 899", json!([899, 0])),
        ("SELECT COUNT(*) FROM operations a JOIN operations b ON a.op_id = b.op_id", json!([3600])),
        (
            "SELECT COUNT(*) FROM operations WHERE op_id IN (SELECT op_id FROM operations WHERE response_ms > 50)",
            json!([200]),
        ),
        ("SELECT MAX(fault_value) FROM operations JOIN factors USING (run) GROUP BY run", json!([20.0, 20.0])),
        (
            "SELECT COUNT(*) FROM operations WHERE member_name = 'etcd1' AND second = 12 AND phase = 'during'",
            json!([20]),
        ),
        ("SELECT COUNT(*) FROM operations WHERE 1 = 1", json!([1800])),
        ("SELECT COUNT(*) FROM operations WHERE 1 = 0", json!([0])),
        ("SELECT DISTINCT label FROM operations WHERE label LIKE 'delay%' AND error IS NULL", json!(["delay20_mid"])),
        (
            "SELECT COUNT(DISTINCT phase) AS n FROM operations GROUP BY run, phase, worker % 1",
            json!([1, 1, 1, 1, 1, 1]),
        ),
        ("SELECT MAX(end_ns - intended_ns) / 1e6 AS \"1e6\" -- it's ms\nFROM operations", json!([80.0])),
        ("SELECT 'it''s 1e6'", json!(["it's 1e6"])),
        ("SELECT member_name FROM faults", json!(["etcd1", "etcd1"])),
        ("SELECT COUNT(*) FROM samples WHERE member_name = 'etcd2' AND second = 30", json!([2])),
        ("SELECT ok FROM summary WHERE kind = 'all' AND phase = 'all'", json!([900, 900])),
    ] {
        assert_eq!(column(results.path(), sql), expected, "{sql}");
    }
}

#[test]
fn the_deepest_sql_that_is_accepted_runs() {
    let results = two_repeats();
    let sum = format!("endpoint{}", " + 1".repeat(60));
    assert_eq!(column(results.path(), &format!("SELECT MAX({sum}) FROM operations GROUP BY run")), json!([62, 62]));
    assert!(!table(results.path(), &["summary", "--where", &format!("{sum} > 61")]).is_empty());
}

#[test]
fn integers_do_not_wrap_around() {
    let results = two_repeats();
    for (sql, expected) in [
        ("SELECT COUNT(error) - COUNT(*) FROM operations", -1800_i64),
        ("SELECT COUNT(*) * 10000000 FROM operations GROUP BY label", 18_000_000_000),
        ("SELECT SUM(CASE WHEN outcome = 'ok' THEN 10000000 ELSE 0 END) FROM operations", 18_000_000_000),
        ("SELECT MAX(endpoint * 100) FROM operations", 200),
        ("SELECT MIN(failed - ok) FROM summary", -900),
        ("SELECT MAX(end_ns * end_ns // end_ns - end_ns) FROM operations", 0),
        ("SELECT 5000000000 * 5000000000 // 1000000000", 25_000_000_000),
    ] {
        assert_eq!(column(results.path(), sql), json!([expected]), "{sql}");
    }
}

#[test]
fn conditions_do_not_wrap_around() {
    let results = two_repeats();
    let squared = table(results.path(), &["summary", "--where", "end_ns * end_ns > 15000000000 * 15000000000"]);
    assert!(!squared.is_empty());
    assert_eq!(squared, table(results.path(), &["summary", "--where", "end_ns > 15000000000"]));
}

#[test]
fn times_keep_their_fraction() {
    let results = two_repeats();
    let time = "CAST(43201000250000 AS TIME)";
    for value in [time.to_owned(), format!("CAST({time} AS TEXT)"), format!("CONCAT({time}, '')")] {
        assert_eq!(column(results.path(), &format!("SELECT {value}")), json!(["12:00:01.000250"]), "{value}");
    }
}

/// Returns a query whose `WITH` tables each have this definition, in which `previous` is the table before.
fn chain_tables(count: usize, definition: &str) -> String {
    let tables = (1..=count).map(|n| format!(", t{n} AS ({})", definition.replace("previous", &format!("t{}", n - 1))));
    format!("WITH t0 AS (SELECT run FROM runs){} SELECT COUNT(run) FROM t{count}", tables.collect::<String>())
}

#[test]
fn queries_that_would_explode_are_refused() {
    let results = two_repeats();
    let twice = "SELECT run FROM previous UNION ALL SELECT run FROM previous";
    assert_eq!(column(results.path(), &chain_tables(5, twice)), json!([64]));
    let filtered = "SELECT run FROM previous WHERE run <> ''";
    assert_eq!(column(results.path(), &chain_tables(55, filtered).replace("FROM runs", "FROM faults")), json!([2]));
    let nest = |call: &str, rest: &str| format!("SELECT {}r.run{} FROM runs r", call.repeat(40), rest.repeat(40));
    for (sql, limit) in [
        (chain_tables(30, twice), "more than 200 times"),
        (chain_tables(150, filtered), "more than 120 consecutive steps"),
        (nest("NULLIF(", ", 'a')"), "more than 20000 operations"),
        ("SELECT LPAD('a', 2000000000, 'x')".to_owned(), "longer than 1 MB"),
        ("SELECT RPAD(run, end_ns) FROM operations".to_owned(), "longer than 1 MB"),
        (nest("REPLACE(", ", '_', '________')"), "longer than 1 MB"),
        (chain_tables(40, "SELECT run || run AS run FROM previous"), "longer than 1 MB"),
        (chain_tables(40, "SELECT CONCAT(run, run) AS run FROM previous"), "longer than 1 MB"),
    ] {
        let error = refusal(results.path(), &["query", &sql], 2);
        assert!(error.lines().next().unwrap().contains(limit), "{sql}: {error}");
    }
}

#[test]
fn only_the_columns_of_a_query_are_read_and_a_damaged_run_is_named() {
    let results = two_repeats();
    let run = RunFolder::list(results.path()).unwrap().remove(0);
    let path = run.operations_parquet();
    let file = SerializedFileReader::new(fs::File::open(&path).unwrap()).unwrap();
    let chunk = file.metadata().row_group(0).columns().iter().find(|chunk| chunk.column_path().string() == "revision");
    let (start, length) = chunk.unwrap().byte_range();
    let mut bytes = fs::read(&path).unwrap();
    bytes[start as usize..(start + length) as usize].fill(0xFF);
    fs::write(&path, bytes).unwrap();
    // As in older recordings, only decoding can find the damage.
    let mut manifest = run.manifest().unwrap();
    manifest.crc32.clear();
    manifest.write(&run.manifest_json()).unwrap();

    let sql = "SELECT COUNT(response_ms) FROM (SELECT * FROM operations WHERE phase = 'during') t";
    assert_eq!(column(results.path(), sql), json!([600]));
    let (code, out, err) =
        analyze_in(results.path(), &["query", "SELECT COUNT(revision) AS n FROM operations", "--format", "csv"]);
    assert_eq!((code, out.as_str()), (1, "n\n900\n"), "{err}");
    assert!(err.contains(&run.name()), "{err}");
}

#[test]
fn tables_have_the_documented_columns() {
    let results = two_repeats();
    for (name, documented_as) in [
        ("operations", "operations"),
        ("samples", "samples.parquet"),
        ("faults", "faults"),
        ("app", "app.parquet"),
        ("factors", "factors"),
        ("runs", "runs"),
    ] {
        let (_, csv, err) =
            analyze_in(results.path(), &["query", &format!("SELECT * FROM {name} LIMIT 1"), "--format", "csv"]);
        let documented: Vec<Value> =
            serde_json::from_slice(&analyze(&["columns", documented_as, "--format", "json"]).stdout).unwrap();
        let mut documented: Vec<&str> = documented.iter().map(|row| row["column"].as_str().unwrap()).collect();
        documented.retain(|&column| column != "intended_time");
        for appended in ["fault_kind", "fault_value", "repeat"] {
            if !documented.contains(&appended) {
                documented.push(appended);
            }
        }
        if ["factors", "runs"].contains(&name) && !documented.contains(&"disturbed") {
            documented.push("disturbed");
        }
        assert_eq!(csv.lines().next(), Some(documented.join(",").as_str()), "{name}: {err}");
    }
}

#[test]
#[cfg_attr(windows, ignore = "expects Unix paths")]
fn bad_queries_get_one_message_with_a_next_step() {
    let results = two_repeats();
    let deep = format!("SELECT 1{}", " + 1".repeat(4000));
    let long = format!("SELECT '{}'", "x".repeat(20_000));
    let queries = [
        "SELECT respons_ms FROM operations",
        "SELECT * FROM sumary",
        "SELECT run\nFROM runs WHERE AND = 1 )",
        "SELECT run FROM runs WHERE",
        "DROP TABLE runs",
        "SELECT * FROM read_csv('manifest.json')",
        "SELECT run FROM operations WHERE member = 'etcd1'",
        "SELECT MIN(key) AS k, MAX(key) AS k FROM operations",
        "SELECT ARRAY_AGG(run) FROM runs",
        deep.as_str(),
        long.as_str(),
    ];
    let errors = queries.map(|sql| format!("$ {sql:.60}\n{}", refusal(results.path(), &["query", sql], 2)));
    insta::assert_snapshot!("bad_queries", errors.join("\n"));
}

#[test]
fn an_empty_result_has_a_note() {
    let results = two_repeats();
    let found = analyze_in(results.path(), &["query", "SELECT run FROM operations WHERE key < 0", "--format", "csv"]);
    assert_eq!(found, (0, "run\n".to_owned(), "note: the query returned no rows\n".to_owned()));
}

#[test]
fn recorded_text_is_no_formula_in_csv_and_unchanged_in_json() {
    let results = two_repeats();
    let run = RunFolder::list(results.path()).unwrap().remove(0);
    let fault = reader::faults(&run).unwrap().remove(0);
    let texts = ["=1+1", "+1", "-1", "@SUM(A1)", "\t=A1", "=F(\"a\",1)", "a=b"];
    let faults = texts.iter().zip(0..).map(|(text, fault_id)| FaultEvent {
        fault_id,
        evidence: text.to_string(),
        ..fault.clone()
    });
    plant_faults(&run, &faults.collect::<Vec<_>>());
    let sql = format!("SELECT evidence, -1 AS number FROM faults WHERE run = '{}'", run.name());
    let (_, csv, err) = analyze_in(results.path(), &["query", &sql, "--format", "csv"]);
    let expected =
        "evidence,number\n'=1+1,-1\n'+1,-1\n'-1,-1\n'@SUM(A1),-1\n'\t=A1,-1\n\"'=F(\"\"a\"\",1)\",-1\na=b,-1\n";
    assert_eq!(csv, expected, "{err}");
    assert_eq!(column(results.path(), &sql), json!(texts));
}

#[test]
fn runs_before_the_query_get_a_hint_about_the_order() {
    let results = two_repeats();
    let (code, _, err) = analyze_in(results.path(), &["query", "delay20_mid", "select run from runs"]);
    assert_eq!(code, 3);
    assert!(err.contains("hint: use this order: analyze query SQL RUNS"), "{err}");
}
