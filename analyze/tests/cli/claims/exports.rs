//! Law 15: what a command prints, it exports. Law 3 carries that from JSON to CSV and data frames.

use std::collections::BTreeSet;
use std::path::Path;

use analyze::cli::Cli;
use clap::CommandFactory;
use serde_json::Value;

use super::json;
use super::model::{Case, Cause};
use super::onsets::plant_level;
use crate::planted::analyze_in;

/// Commands with `--format` that print no table of a results folder, or need an application or two etcds.
const OTHER_COMMANDS: [&str; 7] = ["diagnose", "plot", "diagram", "query", "columns", "app", "etcd"];
/// Options that a text may name for the export of what its own rows cannot hold.
const OTHER_EXPORTS: [&str; 3] = ["--findings", "--overview", "--by sweep"];
const ANSWERS: [&str; 6] = ["worse", "better", "unchanged", "cannot tell", "kept up", "fell short"];
/// Numbers of headings and legends, which no run changes.
const CONSTANTS: [&str; 7] =
    ["95 %", "cost 10 % and 50 %", "grew at least x2", "level for 2 s", "50 % lost means", "90 % of", "phases of 3 s"];
/// The units that follow a number, and the factors to the units of columns.
const UNITS: [(&str, &[f64]); 5] =
    [("ms", &[1.0, 1e-3]), ("s", &[1.0, 1e3]), ("%", &[1.0, 0.01]), ("/s", &[1.0]), ("cores", &[1.0])];

/// Returns the ways to call a command on two labels.
fn calls<'a>(command: &'a str, labels: [&'a str; 2]) -> Vec<Vec<&'a str>> {
    match command {
        "compare" => vec![vec![command, labels[0], labels[1]]],
        "gate" => vec![vec![command, "during.p50 <= 3 * before", "during.throughput >= 0.9 * before"]],
        "verdict" => vec![vec![command], vec![command, "--by", "sweep"], vec![command, "--overview"]],
        _ => vec![vec![command]],
    }
}

/// Returns each number with a unit, and each ratio, with the factors that its unit allows.
fn printed_values(text: &str) -> Vec<(String, &'static [f64])> {
    let text = CONSTANTS.iter().fold(text.replace("/s", " /s"), |text, constant| text.replace(constant, ""));
    let words: Vec<_> = text.split_whitespace().map(|word| word.trim_matches(['(', ')', ',', '.', ';', ':'])).collect();
    let values = words.windows(2).filter_map(|pair| match pair[0].strip_prefix('x') {
        Some(ratio) => Some((ratio, &[1.0][..])),
        None => Some((pair[0], UNITS.iter().find(|(unit, _)| *unit == pair[1])?.1)),
    });
    values
        .filter(|(number, _)| number.parse::<f64>().is_ok())
        .map(|(number, factors)| (number.into(), factors))
        .collect()
}

/// Returns whether a cell holds a number that rounds to the printed one, or a sentence with it.
fn holds(cell: &Value, printed: &str, factors: &[f64]) -> bool {
    let decimals = printed.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let number: f64 = printed.parse().unwrap();
    let rounding = 0.501 / 10_f64.powi(decimals as i32);
    match cell {
        Value::Number(cell) => {
            factors.iter().any(|factor| (cell.as_f64().unwrap() / factor - number).abs() <= rounding)
        }
        Value::String(cell) => printed_values(cell).iter().any(|(number, _)| number == printed),
        _ => false,
    }
}

/// Removes the lines of a summary that belong to no row: the settings that all share, and their pooled `before_` columns.
fn without_shared_lines(text: &str) -> String {
    let is_shared = |line: &str| line.contains("; faults last ") || line.starts_with("none  ");
    text.lines().filter(|line| !is_shared(line)).map(|line| format!("{line}\n")).collect()
}

/// Asserts that the median and p99 of a summary's row "none" lie among the exported values that it pools.
fn assert_reference_is_pooled(text: &str, rows: &[Value]) {
    for line in text.lines().filter(|line| line.starts_with("none  ")) {
        let words: Vec<_> = line.split_whitespace().collect();
        assert_eq!([words[2], words[4]], ["ms"; 2], "{line}");
        for (printed, column) in [(words[1], "before_response_due_p50_ms"), (words[3], "before_response_due_p99_ms")] {
            let cells = rows.iter().map(|row| &row[column]);
            let values = cells.clone().filter_map(Value::as_f64);
            let range = values.clone().reduce(f64::min).expect(column)..=values.reduce(f64::max).expect(column);
            let is_a_cell = cells.into_iter().any(|cell| holds(cell, printed, &[1.0]));
            assert!(is_a_cell || range.contains(&printed.parse().unwrap()), "{column} is {range:?}: {line}");
        }
    }
}

fn assert_exported(results: &Path, call: &[&str]) -> usize {
    let (_, text, _) = analyze_in(results, call);
    let mut rows = json(results, call);
    for option in OTHER_EXPORTS.into_iter().filter(|option| text.contains(option)) {
        let call = call.iter().copied().take_while(|word| !word.starts_with("--"));
        rows.extend(json(results, &call.chain(option.split(' ')).collect::<Vec<_>>()));
    }
    // The sentences above a summary are the notes of its export.
    if call.contains(&"sweep") {
        rows.push(serde_json::json!({"notes": analyze_in(results, &[call, &["--format", "json"]].concat()).2}));
    }
    assert_reference_is_pooled(&text, &rows);
    let cells: Vec<_> = rows.iter().flat_map(|row| row.as_object().unwrap().values()).collect();
    let values = printed_values(&without_shared_lines(&text));
    let missing: BTreeSet<_> = values
        .iter()
        .filter(|(number, factors)| !cells.iter().any(|cell| holds(cell, number, factors)))
        .map(|(number, _)| number)
        .collect();
    assert!(missing.is_empty(), "{call:?} does not export {missing:?}:\n{text}");
    // An answer is a cell of its own, with a gap on its left.
    for answer in ANSWERS.into_iter().filter(|answer| text.contains(&format!("  {answer}"))) {
        assert!(cells.iter().any(|cell| *cell == answer), "{call:?} does not export \"{answer}\":\n{text}");
    }
    values.len()
}

/// Asserts that each row of `delta`, its export and its plot have one answer.
fn assert_one_answer(results: &Path) {
    let (_, text, _) = analyze_in(results, &["delta"]);
    let rows = json(results, &["delta"]);
    let mut changes = 0;
    for (block, column) in [
        ("median", "response_due_p50_ms_answer"),
        ("p99", "response_due_p99_ms_answer"),
        ("throughput", "ops_per_s_answer"),
    ] {
        let lines = text.lines().skip_while(|line| *line != block).skip(1).take_while(|line| !line.is_empty());
        for line in lines {
            let is_printed =
                |row: &&Value| row["label"] == line.split(' ').next().unwrap() && row["compared"] == "during/before";
            let answer = rows.iter().find(is_printed).unwrap()[column].as_str().expect(column);
            assert!(line.contains(answer), "{answer}: {line}");
            changes += usize::from(matches!(answer, "worse" | "better"));
        }
    }
    let plot = results.join("delta.svg");
    analyze_in(results, &["plot", "--kind", "delta", "--output", plot.to_str().unwrap()]);
    let stars = std::fs::read_to_string(plot).unwrap().lines().filter(|line| *line == "*").count();
    // One star is in the legend.
    assert_eq!(stars, changes + 1, "{text}");
}

fn assert_law(results: &Path, labels: [&str; 2]) {
    let cli = Cli::command();
    let has_format = |command: &&clap::Command| command.get_arguments().any(|argument| argument.get_id() == "format");
    let commands = cli.get_subcommands().filter(has_format).map(clap::Command::get_name);
    let calls = commands.filter(|command| !OTHER_COMMANDS.contains(command)).flat_map(|command| calls(command, labels));
    let values: usize = calls.map(|call| assert_exported(results, &call)).sum();
    assert!(values > 100, "only {values} values were printed");
    assert_one_answer(results);
}

#[test]
fn exports_match_the_text_of_planted_runs() {
    for (seed, is_closed_loop, repeats) in [(150, false, 1), (151, true, 2)] {
        let results = tempfile::tempdir().unwrap();
        let causes = [Cause::Delay(60), Cause::RandomStalls(0.4), Cause::Capacity(10)];
        for (level_ms, cause) in [10, 20, 30].into_iter().zip(causes) {
            let case = Case { is_closed_loop, repeats, ..Case::plain(seed * 100 + level_ms, cause) };
            plant_level(results.path(), &format!("delay{level_ms}"), level_ms, case);
        }
        assert_law(results.path(), ["delay10", "delay30"]);
    }
}

#[test]
fn exports_match_the_text_of_a_shipped_recording() {
    let results = tempfile::tempdir().unwrap();
    let bundle =
        std::fs::File::open(concat!(env!("CARGO_MANIFEST_DIR"), "/../notebooks/data/recorded.tar.zst")).unwrap();
    tar::Archive::new(zstd::Decoder::new(bundle).unwrap()).unpack(results.path()).unwrap();
    let results = results.path().join("laggard-bundle/etcd_bench_results");
    for folder in run_folder::RunFolder::list(&results).unwrap() {
        if !["loss5_mid", "loss20_mid"].contains(&folder.label().as_str()) {
            std::fs::remove_dir_all(folder.dir()).unwrap();
        }
    }
    assert_law(&results, ["loss5_mid", "loss20_mid"]);
}
