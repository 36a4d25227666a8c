//! What the import makes of a log's clock: whether it has starts or ends, and when the run began.

use std::fs;

use end_to_end::{Workplace, run};
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;

use super::planted_log::{Import, PlantedLog, Request};

const EPOCH_MS: i64 = 1_700_000_000_000;

/// Returns a `latency.log` in the order of its times, for pairs of a start and a latency in milliseconds.
fn bare_log(rows: &[(i64, i64)], has_starts: bool) -> PlantedLog {
    let mut lines: Vec<_> =
        rows.iter().map(|&(start, latency)| (if has_starts { start } else { start + latency }, latency)).collect();
    lines.sort_unstable();
    let requests = rows.iter().map(|(start, latency)| Request {
        latency_us: 1000 * latency,
        has_failed: false,
        start_us: 1000 * start,
    });
    PlantedLog {
        file_name: "latency.log",
        text: lines.iter().map(|(time, latency)| format!("{},{latency}\n", EPOCH_MS + time)).collect(),
        requests: requests.collect(),
        answers: ["_ms", "=latency_ms"].map(String::from),
    }
}

/// Returns a latency with TCP's retransmissions, for five packets of which each may be lost.
fn latency_under_loss_ms(random: &mut Random, loss: f64) -> i64 {
    let mut latency_ms = random.random_range(14..28);
    for _ in 0..5 {
        latency_ms += [200, 400, 800, 1600].into_iter().take_while(|_| random.random_bool(loss)).sum::<i64>();
    }
    latency_ms
}

#[test]
fn gaps_between_the_last_slow_responses_do_not_make_ends_starts() {
    for (seed, burst_size) in (0..12).zip([1, 1, 4].into_iter().cycle()) {
        let random = &mut Random::seed_from_u64(seed);
        let starts_ms = (0..600).map(|row| row / burst_size * burst_size * 50);
        let rows: Vec<_> = starts_ms
            .map(|start_ms| (start_ms, latency_under_loss_ms(random, if start_ms < 15_000 { 0.0 } else { 0.15 })))
            .collect();
        assert_eq!(bare_log(&rows, false).import(), Ok(Import::Right), "seed {seed}");
    }
}

#[test]
fn bare_columns_of_an_overloaded_cluster_are_milliseconds_only_under_a_name_of_the_scripts() {
    let random = &mut Random::seed_from_u64(1);
    let rows: Vec<_> = (0..2000).map(|row| (5 * row, random.random_range(1900..2100))).collect();
    assert_eq!(bare_log(&rows, true).import(), Ok(Import::Right));
    let log = PlantedLog { file_name: "own.csv", ..bare_log(&rows, true) };
    assert_eq!(log.import(), Ok(Import::Asked));
}

/// Returns a minute of requests at random times, which show nothing. A slow one is at second 5.
fn random_arrivals() -> Vec<(i64, i64)> {
    let random = &mut Random::seed_from_u64(1);
    let arrivals = (0..3000).map(|_| (random.random_range(0..60_000), random.random_range(4..7)));
    arrivals.chain([(5000, 4000)]).collect()
}

#[test]
fn times_that_may_be_starts_are_ends_with_a_warning_whose_option_works() {
    assert_eq!(bare_log(&random_arrivals(), false).import(), Ok(Import::RightAndWarned));
    assert_eq!(bare_log(&random_arrivals(), true).import(), Ok(Import::Warned));
}

#[test]
fn run_that_may_have_starts_keeps_its_warning_and_gets_no_answer_on_phases() {
    for (option, is_settled) in [("", false), ("--column 1=end_ms", true)] {
        let place = Workplace::new();
        fs::write(place.path().join("latency.log"), bare_log(&random_arrivals(), false).text).unwrap();
        let import = format!("import latency.log --fault delay=1ms --inject-at 30 {option}");
        for command in [import.as_str(), "summary", "verdict"] {
            let warnings = run(&mut place.analyze(command)).expect_code(0).stderr;
            let is_warned = warnings.lines().any(|line| line.starts_with("warning") && line.contains("by up to 4.0 s"));
            assert_eq!(is_warned, !is_settled, "{command}: {warnings}");
        }
        assert_eq!(run(&mut place.analyze("verdict")).stdout.to_lowercase().contains("no harm was found"), is_settled);
        for (rule, verdict, is_about_phases) in [
            ("during.p50<100ms", "pass", true),
            ("during.p50<1ms", "fail", true),
            ("all.p50<3*before", "pass", true),
            ("all.p50<100ms", "pass", false),
        ] {
            let json = run(&mut place.analyze(&format!("gate --rule {rule} --format json"))).stdout;
            let rows: serde_json::Value = serde_json::from_str(&json).unwrap();
            let expected = if is_about_phases && !is_settled { "cannot tell" } else { verdict };
            assert_eq!(rows[0]["verdict"], expected, "{rule} {option}");
        }
    }
}

#[test]
fn time_before_the_first_request_is_not_part_of_the_run() {
    let place = Workplace::new();
    // One client, whose 100 requests a second fall to 50 at second 60 of its clock.
    for first_ms in [0, 30_000, 30_420] {
        let before = (first_ms..60_000).step_by(10).map(|ms| format!("{ms},10\n"));
        let during = (60_000..90_000).step_by(20).map(|ms| format!("{ms},20\n"));
        let text = "start_ms,latency_ms\n".to_owned() + &before.chain(during).collect::<String>();
        fs::write(place.path().join(format!("{first_ms}.csv")), text).unwrap();
    }
    let options = "--fault delay=10ms --label slow --inject-at";
    for time in ["10", "10 --inject-for 5", "10 --inject-for 40", "0 --inject-for 40"] {
        let error = run(&mut place.analyze(&format!("import 30000.csv {options} {time}"))).expect_code(1).stderr;
        assert!(error.contains("before the log's first request, which is at 30.0 s"), "{error}");
    }
    run(&mut place.analyze(&format!("import 30000.csv {options} 0 --dir whole"))).expect_code(0);

    let notes =
        run(&mut place.analyze(&format!("import 0.csv 30000.csv 30420.csv {options} 60"))).expect_code(0).stderr;
    assert_eq!(notes.matches("--inject-at counts from 0.0 s").count(), 2, "{notes}");
    let rows = place.table("summary");
    for (phase, ops_per_s, max_ms) in [("before", 100.0, 10.0), ("during", 50.0, 20.0)] {
        let rows: Vec<_> = rows.iter().filter(|row| row["phase"] == phase).collect();
        assert_eq!(rows.len(), 3);
        for row in rows {
            assert!((row["ops_per_s"].as_f64().unwrap() - ops_per_s).abs() < 0.1, "{row}");
            assert_eq!(row["response_due_max_ms"], max_ms, "{row}");
        }
    }
    assert!(run(&mut place.analyze("verdict")).expect_code(0).stdout.contains("(3 runs)"));
}

/// Imports 50 s of requests whose times are whole seconds. The fault lasts from second 20 to 30, and no request is made in
/// the seconds of `silence`.
fn import_whole_seconds(rate: i64, silence: std::ops::Range<i64>) -> Workplace {
    let mut text = "start_s,latency_ms,status\n".to_owned();
    for row in (0..50 * rate).filter(|row| !silence.contains(&(row / rate))) {
        let second = row / rate;
        let latency_ms = 7.0 + (row * 37 % 101) as f64 / 50.0 + if (20..30).contains(&second) { 100.0 } else { 0.0 };
        text += &format!("{},{latency_ms},ok\n", EPOCH_MS / 1000 + second);
    }
    let place = Workplace::new();
    fs::write(place.path().join("probe.csv"), text).unwrap();
    run(&mut place.analyze("import probe.csv --fault delay=100ms --inject-at 20 --inject-for 10")).expect_code(0);
    place
}

#[test]
fn whole_seconds_show_no_gap_or_recovery_of_their_own() {
    for rate in [3, 10, 100] {
        let place = import_whole_seconds(rate, 0..0);
        let verdict = run(&mut place.analyze("verdict")).expect_code(0);
        assert!(verdict.stderr.contains("advance in steps of 1 s"), "{}", verdict.stderr);
        assert!(!verdict.stdout.contains("not recover") && !verdict.stdout.contains("no write"), "{}", verdict.stdout);
        for (rule, code) in [
            ("recovery<=5s", 0),
            ("longest_gap<=5s", 0),
            ("unavailable<=5s", 0),
            ("recovery<=500ms", 5),
            ("longest_gap<=500ms", 5),
        ] {
            run(&mut place.analyze(&format!("gate --rule {rule}"))).expect_code(code);
        }
        for row in place.table("summary").iter().filter(|row| row["phase"] == "before" || row["phase"] == "during") {
            assert_eq!(row["ops_per_s"], rate as f64, "{row}");
        }
    }
}

#[test]
fn whole_seconds_still_show_a_longer_outage() {
    let place = import_whole_seconds(100, 28..36);
    for (rule, code) in [("longest_gap<=5s", 4), ("longest_gap<=9s", 5), ("recovery<=3s", 4)] {
        run(&mut place.analyze(&format!("gate --rule {rule}"))).expect_code(code);
    }
}
