//! The texts that answer on one screen: their size, their agreement with each other, and their other formats.

use std::fs;
use std::process::Command;

use end_to_end::{Workplace, binaries, run, unwrapped, workspace};
use findings::recording::RunLine;
use run_folder::RunFolder;

const LEVELS: &str = "docs/pictures/levels.tar.zst";
const LOSS: &str = "docs/pictures/loss.tar.zst";
const QUICK: &str = "tests/fixtures/quick.tar.zst";
const COLUMNS: usize = 80;

fn print(arguments: &str) -> String {
    run(Workplace::new().analyze(arguments).current_dir(workspace())).expect_code(0).stdout
}

fn print_in_terminal(arguments: &str) -> String {
    let command = format!("stty cols {COLUMNS} rows 24; \"$ANALYZE\" {arguments}");
    let mut script = Command::new("script");
    script.args(["--quiet", "--return", "--command", &command, "/dev/null"]);
    script.env("ANALYZE", &binaries().analyze).env("SHELL", "/bin/sh").current_dir(workspace());
    run(&mut script).expect_code(0).stdout.replace('\r', "")
}

#[test]
fn tables_and_sentences_fit_a_narrow_terminal() {
    for command in ["verdict", "verdict --overview", "delta", "summary", "list", "recovery", "severity"] {
        let text = print_in_terminal(&format!("{command} {LOSS}"));
        assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{command}:\n{text}");
    }
}

#[test]
fn only_a_terminal_loses_columns_and_never_the_failures() {
    let arguments = format!("verdict --overview {LOSS}");
    let narrow = unwrapped(&print_in_terminal(&arguments));
    assert!(narrow.contains("left out for lack of width") && narrow.contains("94 %"), "{narrow}");
    assert!(!print(&arguments).contains("left out"));
}

#[test]
fn gate_keeps_its_limit_and_sets_marks_apart_from_units() {
    let arguments = format!("gate --dir {LOSS} --rule 'during.throughput >= 0.8 * before' --pattern loss5_mid");
    let narrow = print_in_terminal(&arguments);
    assert!(narrow.lines().all(|line| line.chars().count() <= COLUMNS), "{narrow}");
    assert!(unwrapped(&narrow).contains("observed limit") && narrow.contains("_loss5_mid"), "{narrow}");
    let wide = print(&format!("gate --dir {LOSS} --rule during.throughput>=0.8*before --pattern loss5_mid"));
    assert!(wide.contains(" ops/s (w)"), "{wide}");
}

#[test]
fn summary_of_the_quick_sweep_fits_one_screen() {
    let text = print_in_terminal(&format!("verdict --by sweep {QUICK}"));
    assert!(text.lines().count() <= 24 && text.contains("Already at 5 %"), "{text}");
}

#[test]
fn verdict_ends_with_the_summary() {
    let summary = print(&format!("verdict --by sweep {LOSS}"));
    let first_table = summary.split("\n\n").take(2).collect::<Vec<_>>().join("\n\n");
    assert!(first_table.contains("From 30 %"), "{summary}");
    assert!(print(&format!("verdict {LOSS}")).contains(&first_table));
}

#[test]
fn delta_gives_the_answers_of_the_verdict() {
    let findings = Workplace::new().table(&format!("verdict --findings {}", workspace().join(LEVELS).display()));
    let delta = print(&format!("delta {LEVELS}"));
    let mut compared = 0;
    let tails = [("p99", "response_p99"), ("p99", "response_p90")];
    for (section, quantity) in tails.into_iter().chain([("median", "response_p50"), ("throughput", "throughput")]) {
        let rows = delta.split("\n\n").find(|rows| rows.starts_with(&format!("{section}\n"))).expect(section);
        for finding in findings.iter().filter(|row| row["quantity"] == quantity && row["subject"] != "baseline") {
            let label = finding["subject"].as_str().unwrap();
            let Some(row) = rows.lines().find(|row| row.starts_with(&format!("{label} "))) else { continue };
            assert!(row.contains(finding["answer"].as_str().unwrap()), "{row}\n{finding}");
            compared += 1;
        }
    }
    assert!(compared >= 25, "{compared}");
}

#[test]
fn a_fault_is_compared_with_its_baseline_by_name_and_value() {
    let text = unwrapped(&print(&format!("compare --dir {QUICK} baseline delay50_mid")));
    assert!(text.contains("baseline delay50_mid change all puts median 3.5 ms 106 ms x30 *"), "{text}");
    insta::assert_snapshot!(print(&format!("compare --dir {QUICK} baseline delay50_mid")));
}

#[test]
fn line_of_a_finished_run_has_the_values_of_the_overview() {
    let place = Workplace::with_runs(LOSS, &["loss5_mid", "loss30_mid"]);
    let folders = RunFolder::list(&place.results()).unwrap();
    let mut lines: Vec<_> =
        folders.iter().map(|folder| RunLine::read(folder, &folder.manifest().unwrap()).unwrap().effect).collect();
    lines.sort();
    let expected = [
        "median 1.6 -> 4.7 ms, p99 2.8 -> 481 ms, 0 failed",
        "median 1.7 ms -> over 5.0 s, p99 2.8 ms -> over 5.0 s, 57 % failed",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn tables_are_written_as_markdown() {
    let place = Workplace::with_runs(LOSS, &["loss5_mid", "loss30_mid"]);
    for command in ["verdict --overview", "verdict --by sweep", "delta", "summary", "list"] {
        let printed = run(&mut place.analyze(&format!("{command} --format markdown"))).expect_code(0).stdout;
        let rows: Vec<_> = printed.lines().filter(|line| line.starts_with('|')).collect();
        let columns = |row: &str| row.matches(" |").count();
        assert!(rows.len() > 3 && rows[1].starts_with("| ---"), "{command}:\n{printed}");
        assert!(rows.iter().all(|row| columns(row) == columns(rows[0])), "{command}:\n{printed}");
        run(&mut place.analyze(&format!("{command} -o table.md"))).expect_code(0);
        assert_eq!(fs::read_to_string(place.path().join("table.md")).unwrap(), printed);
    }
}

#[test]
fn title_of_a_report_stays_text() {
    let place = Workplace::with_runs(LOSS, &["loss5_mid"]);
    run(place.analyze("report --output report.html --title").arg("Loss <b>& more")).expect_code(0);
    let report = fs::read_to_string(place.path().join("report.html")).unwrap();
    assert_eq!(report.matches(">Loss &lt;b&gt;&amp; more</").count(), 2);
}
