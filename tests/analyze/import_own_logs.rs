//! Import of users' own logs: options count first, and what is ambiguous gets a question that an option answers.

use std::fs;

use end_to_end::{Workplace, run};
use serde_json::{Value, json};

const EPOCH_MS: i64 = 1_723_995_000_000;

/// Returns a log of 60 rows.
fn log(header: &str, row: impl Fn(i64) -> String) -> String {
    format!("{header}\n{}\n", (0..60).map(row).collect::<Vec<_>>().join("\n"))
}

/// Returns a log with a row for each second, whose first column has the time.
fn probe(header: &str, rest: impl Fn(i64) -> String) -> String {
    log(header, |second| format!("{},{}", EPOCH_MS + 1000 * second, rest(second)))
}

fn plain_log(latency_ms: u32) -> String {
    probe("start_ms,latency_ms", |_| latency_ms.to_string())
}

fn place_with(name: &str, text: &str) -> Workplace {
    let place = Workplace::new();
    fs::write(place.path().join(name), text).unwrap();
    place
}

/// Returns the messages.
fn import(place: &Workplace, args: &str, code: i32) -> String {
    run(&mut place.analyze(&format!("import {args}"))).expect_code(code).stderr
}

fn assert_minute_of_successes(place: &Workplace, max_ms: f64) {
    let row = place.table("summary").into_iter().rfind(|row| row["phase"] == "all").unwrap();
    assert!(row["ok"] == 60 && row["response_due_max_ms"] == max_ms, "{row}");
    assert!((58.0..63.0).contains(&row["length_s"].as_f64().unwrap()), "{row}");
}

/// Returns a run's fault, and its start and end in whole seconds.
fn fault(place: &Workplace, label: &str) -> Value {
    let row = place.table(&format!("list --pattern {label}")).remove(0);
    let [from, to] = ["from_s", "to_s"].map(|key| row[key].as_f64().map(|seconds| seconds as i64));
    json!([row["fault"], from, to])
}

#[test]
fn fast_log_gets_no_note_about_the_older_scripts() {
    let text = log("end_us,latency_us", |row| format!("{},{}", 1000 * EPOCH_MS + 125 * row, 1000 + row * 7919 % 900));
    let messages = import(&place_with("probe.csv", &text), "probe.csv --fault none", 0);
    assert!(!messages.contains("latency.log") && !messages.contains("older"), "{messages}");
}

#[test]
fn log_that_was_written_client_by_client_has_starts_and_ends() {
    let rows = (0..4).flat_map(|client| (0..100).map(move |row| (client, 10 * row + client, 3 + row * 7 % 5)));
    let text: String = rows.map(|(client, start, ms)| format!("key{client},{start},{}\n", start + ms)).collect();
    let question = import(&place_with("own.csv", &text), "own.csv", 1);
    assert!(question.contains("--column 2=start_ms --column 3=end_ms"), "{question}");
}

#[test]
fn compressed_log_is_read_like_a_plain_one() {
    let place = Workplace::new();
    fs::write(place.path().join("probe.csv.zst"), zstd::encode_all(plain_log(90).as_bytes(), 1).unwrap()).unwrap();
    import(&place, "probe.csv.zst", 0);
    assert_minute_of_successes(&place, 90.0);
    assert!(place.table("list")[0]["label"] == "probe");
}

#[test]
fn each_question_names_the_option_that_answers_it() {
    for (text, answer, max_ms) in [
        (probe("timeStamp,elapsed,Latency", |_| "90,20".into()), "--column elapsed=latency", 90.0),
        (probe("end_ms,latency_ms,latency_ms", |_| "90,20".into()), "--column 3=latency", 20.0),
        (probe("timestamp,time,latency_ms", |row| format!("{},20", 3 * row)), "--column timestamp=time", 20.0),
        (probe("timestamp,latency", |_| "1.5".into()), "--column latency=latency_ms", 1.5),
        (probe("timestamp,latency", |_| "1.5".into()), "--column latency=latency_s", 1500.0),
        (log("time,latency_ms", |second| format!("{second}.5,20")), "--column time=time_s", 20.0),
        (probe("when,latency_ms", |_| "20".into()), "--column when=time", 20.0),
        (probe("a,b,c", |_| "20,ok".into()), "--column 1=end_ms --column 2=latency_ms --column 3=status", 20.0),
        (probe("", |_| "20,ok".into()), "--column 1=end_ms --column 2=latency_ms --column 3=status", 20.0),
        (probe("end_ms,latency_ms,error", |_| "7,93,".into()), "--decimal comma", 7.93),
        (probe("end_ms,latency_ms,status", |_| "7,200,".into()), "--decimal point", 7.0),
        (probe("end_ms,latency_ms", |row| if row == 7 { "\"1,250\"" } else { "45" }.into()), "--decimal point", 1250.0),
        (
            probe("end_ms,latency_ms", |row| if row == 7 { "1.250" } else { "45" }.into()).replace(',', ";"),
            "--decimal comma",
            1250.0,
        ),
        (
            probe("end_ms,latency", |row| if row == 7 { "80" } else { "45ms" }.into()),
            "--column latency=latency_ms",
            80.0,
        ),
    ] {
        let place = place_with("own.csv", &text);
        let question = import(&place, "own.csv --lenient", 1);
        assert!(question.contains(answer), "{answer}: {question}");
        import(&place, &format!("own.csv {answer}"), 0);
        assert_minute_of_successes(&place, max_ms);
    }
}

/// Returns the arguments of the commands that a refusal offers.
fn offers(error: &str) -> Vec<&str> {
    error.lines().filter_map(|line| line.strip_prefix("    analyze import ")).collect()
}

#[test]
fn one_error_has_all_readings_and_a_command_for_each() {
    for (text, readings, max_ms) in [
        (probe("when,user,took,status", |row| format!("user_{row},1.5,0")), 4, 1500.0),
        (probe("at,latency,bytes", |_| "1.5,512".into()), 2, 1500.0),
        (probe("", |_| "20,ok".into()), 1, 20.0),
        (probe("", |row| format!("200,{},0,512", 20 - row % 3)), 1, 20.0),
        (probe("", |_| "20,0".into()), 1, 20.0),
        (log(",t,rtt_ms", |row| format!("{row},{row}.5,20")), 3, 20.0),
    ] {
        let place = place_with("own.csv", &text);
        let error = import(&place, "own.csv --fault none", 1);
        let offers = offers(&error);
        assert_eq!(offers.len(), readings, "{error}");
        for (position, args) in offers.iter().enumerate().skip(1) {
            import(&place, &format!("{args} --dir other{position}"), 0);
        }
        import(&place, offers[0], 0);
        assert_minute_of_successes(&place, max_ms);
    }
    let words = log("user,latency_ms,region", |row| format!("user_{row},20,west"));
    import(&place_with("own.csv", &words), "own.csv", 0);
}

#[test]
fn summaries_and_counters_get_no_command() {
    for (text, problem) in [
        (probe("unix_ts,avg_latency_ms,throughput", |row| format!("2.{row},500")), "not single requests"),
        (probe("timestamp,elapsed_seconds", |row| row.to_string()), "no column fits as a latency"),
        (probe("", |row| row.to_string()), "no column fits as a latency"),
    ] {
        let error = import(&place_with("own.csv", &text), "own.csv", 1);
        assert!(error.contains(problem) && error.contains("a log needs") && offers(&error).is_empty(), "{error}");
    }
}

#[test]
fn no_advice_drops_failures() {
    for (header, success, failure) in [
        ("end_ms,latency_ms,status", "ok", "NOT_LEADER"),
        ("end_ms,latency_ms,reply", "OK", "NOT_LEADER"),
        ("end_ms,took_ms,reply", "200", "503"),
        ("", "0", "14"),
        ("", "200", "0"),
        ("", "", "dial tcp: connection refused"),
    ] {
        let text = probe(header, |row| format!("7.{row},{}", if row < 50 { success } else { failure }));
        let place = place_with("own.csv", &text);
        let error = import(&place, "own.csv", 1);
        // Only codes such as 0 and 14 could mean something else, and then the offer says what it lacks.
        assert_eq!(error.contains("unused"), error.contains("no column for failures"), "{error}");
        assert_eq!(error.contains("unused"), success == "0", "{error}");
        let (_, described) = error.rsplit_once("10 failed").expect(&error);
        import(&place, offers(described)[0], 0);
        assert_eq!(place.table("summary")[0]["ok"], 50, "{error}");
    }
    let kinds = probe("end_ms,latency_ms,op", |row| format!("7,{}", ["CLEANUP", "READ-FAILED"][row as usize % 2]));
    for text in [kinds.replacen("op", "step", 1), kinds] {
        assert!(!import(&place_with("own.csv", &text), "own.csv", 1).contains("unused"));
    }
}

#[test]
fn late_stall_tells_starts_from_ends() {
    // One client, whose first 1,500 requests fit both.
    let mut text = "timestamp,latency_ms\n".to_owned();
    for row in 0..2000 {
        let start_ms = EPOCH_MS + 10 * row + if row > 1500 { 3995 } else { 0 };
        text += &format!("{start_ms},{}\n", if row == 1500 { 4000 } else { 5 });
    }
    let place = place_with("own.csv", &text);
    assert!(import(&place, "own.csv --inject-at 14", 0).contains("has the start of each request"));
    assert_eq!(place.table("summary")[1]["response_due_max_ms"], 4000.0);
}

#[test]
fn start_and_end_give_the_latency() {
    for (header, latency) in [("start,end", ""), ("start_ms,end_ms,bytes", ",512"), ("", ",20")] {
        let text = probe(header, |row| format!("{}{latency}", EPOCH_MS + 1000 * row + 20));
        let place = place_with("own.csv", &text);
        import(&place, "own.csv", 0);
        assert_minute_of_successes(&place, 20.0);
    }
}

#[test]
fn label_makes_repeats_and_fault_takes_the_recorders_kinds() {
    let place = Workplace::new();
    for repeat in 1..=3 {
        fs::write(place.path().join(format!("{repeat}.csv")), plain_log(repeat)).unwrap();
    }
    import(&place, "1.csv 2.csv 3.csv --label failover --fault kill --target leader --inject-at 30", 0);
    assert!(run(&mut place.analyze("verdict")).expect_code(0).stdout.contains("(3 runs)"));
    for text in ["pause", "move-leader", "cpu 10%", "rate 1mbit", "reorder 25%,10ms", "write-burst 200"] {
        let option = text.replace(' ', "=");
        let label = text.split(' ').next().unwrap();
        let place = place_with("own.csv", &plain_log(5));
        import(&place, &format!("own.csv --label {label} --fault {option} --inject-at 30"), 0);
        assert_eq!(fault(&place, label), json!([text, 30, 59]));
        run(&mut place.analyze("verdict")).expect_code(0);
    }
    for (option, problem) in
        [("kill=5", "does not take a value"), ("cpu", "recorder run --fault"), ("cpu=200%", "between 0% and 100%")]
    {
        assert!(import(&place, &format!("1.csv --fault {option}"), 2).contains(problem), "{option}");
    }
}

#[test]
fn fault_takes_the_recorders_values_and_the_spellings_of_files() {
    for (option, expected) in [
        ("fsync=1s500ms", "fsync 1500ms"),
        ("delay=1m30s", "delay 90000ms"),
        ("delay=20", "delay 20ms"),
        ("Delay=20MILLIS", "delay 20ms"),
        ("packet-loss=0,5", "loss 0.5%"),
        ("reorder=25,10", "reorder 25%,10ms"),
        // More than the recorder would start.
        ("read-burst=100", "read-burst 100"),
    ] {
        let place = place_with("own.csv", &plain_log(5));
        import(&place, &format!("own.csv --fault {option}"), 0);
        assert_eq!(fault(&place, "own")[0], expected);
    }
}

#[test]
fn only_evidence_rules_out_seconds() {
    for header in ["timestamp,latency", ""] {
        let overload = log(header, |row| format!("{},1.{}", EPOCH_MS + 10 * row, row % 7));
        assert!(import(&place_with("own.csv", &overload), "own.csv", 1).contains("=latency_s"));
    }
    let slow_end = probe("timestamp,latency", |row| if row == 59 { "9.5" } else { "1.5" }.into());
    assert!(import(&place_with("own.csv", &slow_end), "own.csv", 1).contains("=latency_s"));
    // One client alternates between 4.5 and 9.5 ms.
    let paced = log("end,latency", |row| format!("{},{}.5", EPOCH_MS + row / 2 * 15 + row % 2 * 10, 4 + row % 2 * 5));
    assert!(import(&place_with("own.csv", &paced), "own.csv", 0).contains("latencies are in milliseconds"));
}

#[test]
fn marked_warm_up_is_not_the_reference() {
    let phases = ["300,warmup", "5,before", "200,during"];
    let text = probe("start_ms,latency_ms,phase", |second| phases[second as usize / 20].to_owned());
    // The option counts from the first row, like the log's own clock.
    for options in ["", "--inject-at 40"] {
        let place = place_with("own.csv", &text);
        import(&place, &format!("own.csv {options}"), 0);
        assert_eq!(fault(&place, "own"), json!(["unknown", 20, 39]));
        let rows = place.table("summary");
        let maxima = Value::from_iter(rows[..3].iter().map(|row| json!([row["phase"], row["response_due_max_ms"]])));
        assert_eq!(maxima, json!([["warm_up", 300.0], ["before", 5.0], ["during", 200.0]]));
    }
    let twice = probe("start_ms,latency_ms,phase", |second| phases[second as usize / 20 % 2].to_owned());
    assert!(import(&place_with("own.csv", &twice), "own.csv", 1).contains("line 61 is marked as warm-up"));
}

#[test]
fn downloaded_study_is_imported_and_what_is_skipped_is_named() {
    let place = Workplace::new();
    for (latency_ms, file) in (5..).zip([
        "study/study/baseline/latency (1).log",
        "study/study/loss5_full/latency.log",
        "study/study/loss5_full/latency - Copy.log",
        "study/study/sweeps/loss9_full/latency.log",
        "study/__MACOSX/study/baseline/._latency.log",
        "etcd_bench_results/__MACOSX/20240818_153000_baseline/._manifest.json",
    ]) {
        let path = place.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, plain_log(latency_ms)).unwrap();
    }
    let messages = import(&place, "study", 0);
    assert_eq!(messages.matches("warning: skipped").count(), 2, "{messages}");
    assert!(messages.contains("latency - Copy.log") && messages.contains("loss9_full"), "{messages}");

    let manifest = place.results().join("20240818_153000_baseline/manifest.json");
    fs::write(&manifest, format!("\u{feff}{}", fs::read_to_string(&manifest).unwrap())).unwrap();
    // As cmd.exe passes it.
    let listed = run(place.analyze("list --format csv").args(["--pattern", "'*'"])).expect_code(0);
    assert!(listed.stdout.lines().count() == 3 && !listed.stderr.contains("left out"), "{}", listed.stderr);
    assert!(import(&place_with("own.zip", "PK\x03\x04"), "own.zip", 1).contains("unpack it"));
}

#[test]
fn reads_iso_times_and_units_in_cells() {
    for time in [
        "2024-08-18T15:30:SSZ",
        "2024-08-18T17:30:SS.000+02:00",
        "\"2024-08-18T10:30:SS,000000000-0500\"",
        "2024-08-18 15:30:SS",
        "2024-08-18 15:30:SS +0000 UTC",
        "2024-08-18 17:30:SS.000 +0200 CEST m=+0.012",
        "20240818T1530SSZ",
    ] {
        let text = log("start,latency", |second| {
            let latency = if second == 0 { "1m0.5s" } else { ["950µs", "2.5 ms", "0.1s"][second as usize % 3] };
            format!("{},{latency}", time.replace("SS", &format!("{second:02}")))
        });
        let place = place_with("own.csv", &text);
        import(&place, "own.csv", 0);
        assert!(place.results().join("20240818_153000_own").exists(), "{time}");
        assert_minute_of_successes(&place, 60_500.0);
        assert_eq!(place.table("summary")[0]["service_p50_ms"], 2.5);
    }
}

#[test]
fn options_overrule_names() {
    for (name, options, expected, note) in [
        ("unhealthy_leader", "", json!(["unknown", null, null]), "name it with --fault"),
        ("full_delay_100ms", "", json!(["delay 100ms", 0, 59]), "assuming that the name means"),
        ("healthy", "--fault none", json!([null, null, null]), ""),
        ("disk_full", "--inject-at 10 --inject-for 10", json!(["unknown", 10, 20]), ""),
        ("loss20_mid", "--inject-at 10", json!(["loss 20%", 10, 59]), ""),
        ("loss20_full", "--inject-at 10", json!(["loss 20%", 10, 59]), "but 0.0 s according to the name"),
        ("loss20_full", "--fault delay=5ms", json!(["delay 5ms", 0, 59]), "but loss 20% according to the name"),
        ("baseline", "--inject-at 10", json!(["unknown", 10, 59]), "but none according to the name"),
    ] {
        let place = place_with(&format!("{name}.csv"), &plain_log(5));
        let notes = import(&place, &format!("{name}.csv {options}"), 0);
        assert!(notes.contains(note), "{name} {options}: {notes}");
        assert_eq!(fault(&place, name), expected, "{name} {options}");
    }
}

#[test]
fn options_overrule_phases_and_phases_overrule_metadata() {
    let text = probe("start_ms,latency_ms,phase", |second| {
        format!("5,{}", ["before", "during", "after"][second as usize / 20])
    });
    for (options, start) in [("", 20), ("--inject-at 25", 25)] {
        let place = place_with("latency.log", &text);
        fs::write(place.path().join("metadata.txt"), "label=loss5_full\nfault=delay 9ms\ninject_at=3\n").unwrap();
        let notes = import(&place, &format!(". {options}"), 0);
        assert!(notes.contains("but 3.0 s according to metadata.txt"), "{notes}");
        assert_eq!(fault(&place, "loss5_full"), json!(["delay 9ms", start, 40]));
    }
}

#[test]
fn window_for_a_study_skips_its_baseline_and_whole_run_faults() {
    let place = Workplace::new();
    let names =
        ["baseline", "baseline_2", "loss5_full", "loss5_full_2", "loss5_mid", "healthy_1", "full_delay_9ms", "loss0_5"];
    for (latency_ms, name) in (5..).zip(names) {
        fs::write(place.path().join(format!("latency_{name}.log")), plain_log(latency_ms)).unwrap();
    }
    assert_eq!(import(&place, ". --inject-at 30", 0).matches("ignored --inject-at").count(), 4);
    for repeat in ["", "_2"] {
        assert_eq!(fault(&place, &format!("baseline{repeat}")), json!([null, null, null]));
        assert_eq!(fault(&place, &format!("loss5_full{repeat}")), json!(["loss 5%", 0, 59]));
    }
    assert_eq!(fault(&place, "loss5_mid"), json!(["loss 5%", 30, 59]));
    // These names are only read by their words.
    assert_eq!(fault(&place, "healthy_1"), json!(["unknown", 30, 59]));
    assert_eq!(fault(&place, "loss0_5"), json!(["unknown", 30, 59]));
    assert_eq!(fault(&place, "full_delay_9ms"), json!(["delay 9ms", 30, 59]));
}

#[test]
fn verdict_without_a_fault_time_gives_latencies_but_no_all_clear() {
    let place = place_with("own.csv", &plain_log(55));
    import(&place, "own.csv", 0);
    let row = place.table("verdict").remove(0);
    let headline = row["headline"].as_str().unwrap();
    assert!(headline.contains("the median put took 55 ms") && headline.contains("cannot be judged"), "{headline}");
    assert_eq!(row["harm"], "cannot tell");
}

#[test]
fn gaps_and_possibly_shifted_cells_are_named() {
    let text = probe("start_ms,latency_ms,error", |_| "5,".into());
    for (last_line, code, message) in [
        (format!("{},5,", EPOCH_MS + 300 * 86_400_000), 1, "300 days between lines 61 and 62"),
        ("0,5,".to_owned(), 1, "between lines 62 and 2"),
        (format!("{},5,", EPOCH_MS + 659_000), 0, "600 s between lines 61 and 62"),
        (format!("{EPOCH_MS},9000000000,"), 1, "the run would last 104 days"),
        (format!("{EPOCH_MS},1,250,"), 1, "line 62 has more cells"),
        (format!("{EPOCH_MS},5"), 0, "line 62 is the first with more or fewer cells"),
    ] {
        let messages = import(&place_with("own.csv", &format!("{text}{last_line}\n")), "own.csv", code);
        assert!(messages.contains(message), "{last_line}: {messages}");
    }
    let split_times = log("end_s,latency_ms", |row| format!("1723995000,{:03},44", 15 * row));
    assert!(import(&place_with("own.csv", &split_times), "own.csv", 1).contains("decimal comma in its timestamp"));
    let decimals = probe("end_ms,latency_ms,error", |row| format!("7,{row}"));
    assert!(import(&place_with("own.csv", &decimals), "own.csv", 1).contains("seems to have the decimals"));
}

#[test]
fn outage_with_logged_failures_is_no_gap() {
    let place = place_with("latency.log", &format!("{}{},5\n", plain_log(5), EPOCH_MS + 7_200_000));
    assert!(import(&place, ".", 1).contains("has no request"));
    fs::write(place.path().join("anomaly.log"), format!("{},PUT_FAILED\n", EPOCH_MS + 3_600_000)).unwrap();
    assert!(!import(&place, ".", 0).contains("has no request"));
}

#[test]
fn control_characters_reach_no_output() {
    let place = place_with("latency.log", &plain_log(5));
    let metadata = "fault=delay 5ms\ntarget=\x1b[2Ja\nendpoints=\x1b[2Ja:1\n\x1b]0;key\x07=1\ninject_at=\u{9b}1\n";
    fs::write(place.path().join("metadata.txt"), metadata).unwrap();
    fs::write(place.path().join("latency_\x1b[2J.log"), plain_log(6)).unwrap();
    for command in ["import .", "import .", "list --format csv", "verdict"] {
        let finished = run(&mut place.analyze(command)).expect_code(0);
        let output = finished.stdout + &finished.stderr;
        assert!(!output.contains(['\x1b', '\x07', '\u{9b}']), "{command}: {output:?}");
    }
}

#[test]
fn usual_marks_of_success_in_a_column_of_errors_are_no_failures() {
    for (column, success, failure) in [
        ("error_code", "200", "503"),
        ("error", "undefined", "timeout"),
        ("error", "no error", "EOF"),
        ("errors", "[]", "2"),
    ] {
        let row = |second| format!("5,{}", if second % 10 == 0 { failure } else { success });
        let place = place_with("probe.csv", &probe(&format!("start_ms,latency_ms,{column}"), row));
        run(&mut place.analyze("import probe.csv --fault none")).expect_code(0);
        let summary = place.table("summary").remove(0);
        assert_eq!([&summary["count"], &summary["ok"]], [60, 54], "{success}");
    }
}

#[test]
fn mark_in_place_of_a_latency_is_a_failure() {
    for mark in ["NaN", "-1", "timeout", "ERROR"] {
        let latency = |second| if second % 10 == 5 { mark } else { "5" }.to_owned();
        let place = place_with("probe.csv", &probe("start_ms,latency_ms", latency));
        import(&place, "probe.csv --fault none", 0);
        let summary = place.table("summary").remove(0);
        assert_eq!([&summary["count"], &summary["ok"]], [60, 54], "{mark}");
    }
}

#[test]
fn log_that_ends_during_its_fault_passes_no_gate_even_with_a_status() {
    for (fault_s, code) in [(20, 0), (120, 5)] {
        let place = place_with("probe.csv", &probe("start_ms,latency_ms,status", |_| "5,ok".into()));
        import(&place, &format!("probe.csv --fault delay=1ms --inject-at 30 --inject-for {fault_s}"), 0);
        run(&mut place.analyze("gate --rule during.p50<100ms")).expect_code(code);
    }
}

#[test]
fn unknown_word_does_not_make_every_request_fail() {
    for (column, success, remedy) in [("error", "fine", "replace it with 0"), ("rc", "200", "--column rc=status")] {
        let row = |second| format!("5,{}", if second % 10 == 0 { "503" } else { success });
        let place = place_with("probe.csv", &probe(&format!("start_ms,latency_ms,{column}"), row));
        let error = run(&mut place.analyze("import probe.csv --fault none")).expect_code(1).stderr;
        assert!(error.contains("every request would count as failed") && error.contains(remedy), "{error}");
        let confirmation = error.trim().rsplit_once("confirm it with ").unwrap().1;
        run(&mut place.analyze(&format!("import probe.csv --fault none {confirmation}"))).expect_code(0);
        assert_eq!(place.table("summary")[0]["ok"], 0);
    }
}

#[test]
fn options_that_cannot_apply_are_refused() {
    let place = place_with("probe.csv", &plain_log(5));
    fs::write(place.path().join("untimed.csv"), log("latency_ms", |row| (5 + row % 3).to_string())).unwrap();
    for (args, cause) in [
        ("probe.csv --fault none --inject-at 10", "--fault none contradicts"),
        ("probe.csv --fault kill --inject-for 10", "--inject-for needs the fault's start"),
        ("untimed.csv --fault kill --inject-at 0.1", "need a log with timestamps"),
    ] {
        let error = run(&mut place.analyze(&format!("import {args}"))).expect_code(1).stderr;
        assert!(error.contains(cause), "{error}");
    }
}
