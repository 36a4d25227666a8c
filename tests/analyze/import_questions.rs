//! If two readings of a log fit and give different numbers, the import asks, and one of its commands is right.

use std::fs;

use end_to_end::{Workplace, run};
use serde_json::Value;

const EPOCH_MS: i64 = 1_790_000_000_000;
const ROWS: i64 = 200;

/// A client that pauses 4 ms after each response. Its median is 46 ms.
fn log(header: &str, line: impl Fn(i64, i64, i64) -> String) -> String {
    let mut text = if header.is_empty() { String::new() } else { format!("{header}\n") };
    let mut end_ms = EPOCH_MS;
    for row in 0..ROWS {
        let latency_ms = 40 + row * 7 % 13;
        end_ms += latency_ms + 4;
        text += &(line(row, end_ms, latency_ms) + "\n");
    }
    text
}

/// Returns one of two cells. Every tenth request fails.
fn outcome(row: i64, success: &'static str, failure: &'static str) -> &'static str {
    if row % 10 == 3 { failure } else { success }
}

/// The requests, the failures, and the median of the successes in milliseconds.
type Numbers = (i64, i64, i64);

fn take_numbers(place: &Workplace) -> Numbers {
    let all = place.table("summary").pop().unwrap();
    let successes: Value = place.table("summary --where outcome='ok'").pop().unwrap_or_default();
    fs::remove_dir_all(place.results()).unwrap();
    let count = all["count"].as_i64().unwrap();
    (count, count - all["ok"].as_i64().unwrap(), successes["service_p50_ms"].as_f64().unwrap_or(0.0).round() as i64)
}

fn place_with(name: &str, text: &str) -> Workplace {
    let place = Workplace::new();
    fs::write(place.path().join(name), text).unwrap();
    place
}

fn import_without_question(text: &str) -> Numbers {
    let place = place_with("own.log", text);
    run(&mut place.analyze("import own.log --fault none")).expect_code(0);
    take_numbers(&place)
}

/// Runs each offered command, and checks the failures that its description names.
fn answer_in_every_way(name: &str, text: &str) -> Vec<Numbers> {
    let place = place_with(name, text);
    let question = run(&mut place.analyze(&format!("import {name} --fault none"))).expect_code(1).stderr;
    let lines: Vec<&str> = question.lines().collect();
    let mut all = Vec::new();
    for pair in lines.windows(2) {
        let Some(command) = pair[1].strip_prefix("    analyze ") else { continue };
        run(&mut place.analyze(command)).expect_code(0);
        let numbers = take_numbers(&place);
        assert!(!pair[0].contains(" failed") || pair[0].contains(&format!(", {} failed", numbers.1)), "{question}");
        all.push(numbers);
    }
    all
}

#[test]
fn third_column_is_not_taken_for_decimals() {
    for (text, failed) in [
        (log("", |row, end, took| format!("{end},{},{took}", outcome(row, "200", "503"))), 20),
        (log("", |row, end, took| format!("{end},{},{took}", row % 9 + 1)), 0),
        (log("", |row, end, took| format!("{end},{took},{}", outcome(row, "200", "000"))), 20),
        (log("", |row, end, took| format!("{end},{took},0{}", row % 10)), 0),
    ] {
        let answers = answer_in_every_way("latency.csv", &text);
        assert!(answers.contains(&(ROWS, failed, 46)), "{answers:?}: {}", &text[..60]);
    }
}

#[test]
fn steady_probe_gets_a_question_about_its_units() {
    let epoch = log("timestamp,latency", |row, _, _| format!("{:.3},1.{}", 1.79e9 + 1.002 * row as f64, 2 + row % 7));
    assert!(answer_in_every_way("own.csv", &epoch).iter().any(|numbers| numbers.2 == 2));
    let relative = log("time,latency_ms", |row, _, _| format!("{:.3},{}", 1.02 * row as f64, 17 + row % 7));
    let place = place_with("own.csv", &relative);
    let question = run(&mut place.analyze("import own.csv")).expect_code(1).stderr;
    assert!(question.contains("1.0 requests a second") && question.contains("time=time_s"), "{question}");
}

#[test]
fn columns_that_disagree_on_failures_are_each_offered() {
    let counter = log("end_ms,latency_ms,status,errors", |row, end, took| {
        format!("{end},{took},{},{}", outcome(row, "ok", "failed"), (row + 7) / 10)
    });
    let failures: Vec<i64> = answer_in_every_way("own.csv", &counter).iter().map(|numbers| numbers.1).collect();
    assert_eq!(failures, [197, 20]);
    let unnamed = log("end_ms,latency_ms,code,reply", |row, end, took| {
        format!("{end},{took},200,{}", outcome(row, "ok", "timeout"))
    });
    assert_eq!(answer_in_every_way("own.csv", &unnamed), [(ROWS, 0, 46), (ROWS, 20, 46)]);
    let flag = log("end_ms,latency_ms,late", |row, end, took| format!("{end},{took},{}", outcome(row, "0", "1")));
    let failures: Vec<i64> = answer_in_every_way("own.csv", &flag).iter().map(|numbers| numbers.1).collect();
    assert_eq!(failures, [20, 180, 0]);
}

#[test]
fn offer_counts_any_number_of_different_errors() {
    let text = log("end_ms,latency_ms,status", |row, end, took| {
        format!("{end},{took},{}", if row < 150 { format!("E{row}") } else { "ok".to_owned() })
    });
    assert_eq!(answer_in_every_way("own.csv", &text), [(ROWS, 150, 46)]);
}

#[test]
fn columns_that_agree_on_failures_need_no_question() {
    for (header, success, failure) in [
        ("status", "No Content", "Service Unavailable"),
        ("error", "204 No Content", "no leader"),
        ("responseCode,success", ",true", "503,false"),
        ("responseCode,success", "302,true", "Non HTTP response code: java.net.SocketException,false"),
        ("status,error", "ok,", "failed,"),
        ("code,error", "200,", "0,connection refused"),
    ] {
        let header = format!("end_ms,latency_ms,{header}");
        let text = log(&header, |row, end, took| format!("{end},{took},{}", outcome(row, success, failure)));
        assert_eq!(import_without_question(&text), (ROWS, 20, 46), "{header}: {success}");
    }
}

#[test]
fn unknown_words_for_a_success_can_be_named() {
    for (name, success, failure) in [("statut", "réussi", "échec"), ("level", "info", "error")] {
        let text = log(&format!("end_ms,latency_ms,{name}"), |row, end, took| {
            format!("{end},{took},{}", if (100..113).contains(&row) { failure } else { success })
        });
        let place = place_with("own.csv", &text);
        let question = run(&mut place.analyze("import own.csv")).expect_code(1).stderr;
        assert!(question.contains(&format!("{name}=status:{success}")), "{question}");
        run(&mut place.analyze(&format!("import own.csv --column {name}=status:{success}"))).expect_code(0);
        assert_eq!(take_numbers(&place), (ROWS, 13, 46));
    }
}

#[test]
fn rows_of_several_metrics_are_refused_even_with_named_columns() {
    let text = log("metric_name,end_ms,metric_value", |_, end, took| format!("duration,{end},{took}\nsent,{end},1"));
    let place = place_with("own.csv", &text);
    let error = run(&mut place.analyze("import own.csv --column metric_value=latency_ms")).expect_code(1).stderr;
    assert!(error.contains("names several metrics") && !error.contains("analyze import"), "{error}");
}

#[test]
fn constant_latency_has_rivals() {
    let text = log("timestamp_ms,latency_ms,rtt_ms", |_, end, took| format!("{end},20,{took}"));
    assert_eq!(answer_in_every_way("own.csv", &text), [(ROWS, 0, 20), (ROWS, 0, 46)]);
}

#[test]
fn rows_that_may_be_intervals_need_a_confirmation() {
    for name in ["count", "rps", "reqs"] {
        let header = format!("timestamp,{name},latency_ms");
        let text = log(&header, |row, _, took| format!("{},{},{took}", EPOCH_MS / 1000 + row, 480 + row * 11 % 37));
        let place = place_with("own.csv", &text);
        let question = run(&mut place.analyze("import own.csv")).expect_code(1).stderr;
        assert!(question.contains(&format!("if \"{name}\" counts the requests of a row")), "{question}");
        assert!(answer_in_every_way("own.csv", &text).contains(&(ROWS, 0, 46)));
    }
    let sizes =
        log("timestamp,bytes,latency_ms", |row, _, took| format!("{},{},{took}", EPOCH_MS / 1000 + row, 9 + took));
    assert_eq!(import_without_question(&sizes), (ROWS, 0, 46));
}

#[test]
fn requests_that_are_logged_twice_are_not_counted_twice_in_silence() {
    let totals = log("name,end_ms,latency_ms", |_, end, took| format!("INSERT,{end},{took}\nTOTAL,{end},{took}"));
    assert_eq!(answer_in_every_way("own.csv", &totals), [(ROWS, 0, 46), (2 * ROWS, 0, 46)]);
    let once = log("", |_, end, took| format!("{end},{took}"));
    let again: String = once.split_inclusive('\n').skip(70).collect();
    let counts: Vec<i64> = answer_in_every_way("own.csv", &(once + &again)).iter().map(|numbers| numbers.0).collect();
    assert_eq!(counts, [ROWS, ROWS + 130]);
}

#[test]
fn quoted_cell_has_any_number_of_lines_but_swallows_no_rows() {
    let trace = format!("\"lost:{}\"", "\n  at a.b(C.java:12),\n---".repeat(40));
    let text = log("end_ms,latency_ms,error", |row, end, took| {
        format!("{end},{took},{}", if row % 10 == 3 { &trace } else { "" })
    });
    assert_eq!(import_without_question(&text), (ROWS, 20, 46));
    let stray = log("end_ms,latency_ms,error", |row, end, took| format!("{end},{took},{}", outcome(row, "", "\"lost")));
    let error = run(&mut place_with("own.csv", &stray).analyze("import own.csv --lenient")).expect_code(1).stderr;
    assert!(error.contains("line 5 has a quote that is not closed"), "{error}");
}

#[test]
fn flat_json_lines_are_a_table() {
    let text = log("", |row, end, took| {
        format!(r#"{{"latency_ms":{took},{}"end_ms":{end}}}"#, outcome(row, "", r#""error":"no \"leader\"","#))
    });
    assert_eq!(import_without_question(&text), (ROWS, 20, 46));
}

#[test]
fn other_json_gets_a_jq_line_that_flattens_it() {
    let object = |row, end, took| {
        format!(
            r#"{{"end":{{"ms":{end}}},"latency":{{"ms":{took}}},"tags":[],"ok":{}}}"#,
            outcome(row, "true", "false")
        )
    };
    let lines = log("", object);
    let array = format!("[{}]", lines.trim().replace('\n', ",\n"));
    let indented = lines.replace(",\"", ",\n  \"");
    for (text, form) in [(lines, "nested values"), (array, "JSON array"), (indented, "JSON document")] {
        let place = place_with("own.json", &text);
        let error = run(&mut place.analyze("import own.json")).expect_code(1).stderr;
        assert!(error.contains(form), "{error}");
        let command = error.lines().find(|line| line.starts_with("    jq ")).expect(&error);
        run(std::process::Command::new("sh").args(["-c", command]).current_dir(place.path())).expect_code(0);
        run(&mut place.analyze("import flat.jsonl --fault none")).expect_code(0);
        assert_eq!(take_numbers(&place), (ROWS, 20, 46), "{form}");
    }
}
