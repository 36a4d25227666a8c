//! Prints verdicts as a table, as Markdown for the summary of a CI job, and as JUnit XML.

use crate::gate::evaluate::{GateRow, Verdict};
use crate::gate::rule::{Of, Reference, Unit};
use analyze_read::numbers::number;
use findings::IntervalKind;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use crate::layout::{Importance, MISSING, TextTable};
use crate::markdown;

/// Returns the overall verdict in a sentence, as in `fail: 1 of 5 verdicts; cannot tell: 1`.
pub(crate) fn overall(rows: &[GateRow]) -> String {
    let count = |wanted: Verdict| rows.iter().filter(|row| row.verdict == wanted).count();
    let verdicts = terminal_text::counted(rows.len(), "verdict");
    match (count(Verdict::Fail), count(Verdict::CannotTell)) {
        (0, 0) => format!("pass: {verdicts}, all pass"),
        (0, unclear) => format!("cannot tell: {unclear} of {verdicts}"),
        (failed, 0) => format!("fail: {failed} of {verdicts}"),
        (failed, unclear) => format!("fail: {failed} of {verdicts}; cannot tell: {unclear}"),
    }
}

/// Returns the number of a value as it is printed next to its unit.
fn without_unit(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Share => number(value * 100.0),
        Unit::Count | Unit::Events if value.fract() == 0.0 => format!("{value:.0}"),
        _ => number(value),
    }
}

/// Returns a value with its unit, as in `12.35 ms` and `0.10 %`.
fn with_unit(value: f64, unit: Unit) -> String {
    let number = without_unit(value, unit);
    match unit {
        Unit::Share => format!("{number} %"),
        Unit::Count | Unit::Events => number,
        unit => format!("{number} {}", unit.as_str()),
    }
}

/// Returns an interval, as in `1.053..2715 ms`.
fn between(low: f64, high: f64, unit: Unit) -> String {
    format!("{}..{}", without_unit(low, unit), with_unit(high, unit))
}

/// The cells of the printed table.
fn subject(row: &GateRow) -> String {
    let experiment = Some(row.experiment.name.to_string()).filter(|name| !name.is_empty());
    match (&row.run, experiment.as_ref().or(row.label.as_ref())) {
        (Some(run), _) => run.clone(),
        (None, Some(label)) if row.runs > 1 => format!("{label}, {} runs", row.runs),
        (None, Some(label)) => label.clone(),
        (None, None) => MISSING.to_owned(),
    }
}

fn subject_in_full(row: &GateRow) -> String {
    format!("{}{}", subject(row), if row.leader_changes > 0 { ", leader changed" } else { "" })
}

fn observed_in_words(row: &GateRow) -> String {
    if let Some((low, high)) = row.observed.zip(row.observed_at_most) {
        return between(low, high, row.unit);
    }
    let bound = if row.observed_is_bound == Some(true) { ">= " } else { "" };
    row.observed.map_or(MISSING.to_owned(), |value| format!("{bound}{}", with_unit(value, row.unit)))
}

fn interval_in_words(row: &GateRow) -> String {
    let ends = row.observed_low.zip(row.observed_high);
    ends.map_or(MISSING.to_owned(), |(low, high)| between(low, high, row.unit))
}

fn interval_in_full(row: &GateRow) -> String {
    let kind = row.interval.map_or(String::new(), |kind| format!(" {}", kind.as_str()));
    format!("{}{kind}", interval_in_words(row))
}

fn limit_in_words(row: &GateRow) -> String {
    let of = match row.limit_factor.zip(row.limit_of.map(Reference::as_str)) {
        None => String::new(),
        Some((1.0, of)) => format!(" ({of})"),
        Some((factor, of)) => format!(" ({factor} x {of})"),
    };
    let limit = row.limit.map_or("?".to_owned(), |limit| with_unit(limit, row.unit));
    format!("{} {limit}{of}", row.op.as_str())
}

/// Returns the rule's name, followed by its text where that differs.
fn heading(row: &GateRow) -> String {
    let of = match (row.of, row.sure) {
        (Of::Run, _) => "",
        (Of::Label, false) => " (per label)",
        (Of::Label, true) => " (per label, sure)",
    };
    if row.rule == row.text { format!("{}{of}", row.text) } else { format!("{}: {}{of}", row.rule, row.text) }
}

/// Returns the explanation of the verdict, and what distorted the runs.
fn remarks(row: &GateRow) -> Vec<&str> {
    [&row.why, &row.interference, &row.held_back].into_iter().flatten().map(String::as_str).collect()
}

/// Returns the verdicts as a printed table, grouped by rule.
pub fn table(rows: &[GateRow]) -> TextTable {
    let is_within_run = |row: &GateRow| row.interval == Some(IntervalKind::WithinRun);
    let mut text = TextTable::for_groups(rows, heading)
        .text("verdict", |row| row.verdict.as_str().to_owned())
        .text("run or label", |row| format!("{}{}", subject(row), if row.leader_changes > 0 { " *" } else { "" }))
        .right("observed", observed_in_words);
    if rows.iter().any(|row| row.interval.is_some()) {
        text = text.right("95 %", |row| {
            let mark = if is_within_run(row) { " (w)" } else { "" };
            format!("{}{mark}", interval_in_words(row))
        });
    }
    let text = text.text("limit", limit_in_words).table();
    let mut text = text.with_importance(Importance::High, &["run or label", "observed", "limit"]);
    text.lead(&overall(rows));
    text.lead("");
    if rows.iter().any(|row| row.leader_changes > 0) {
        text.legend("*: the leader changed during the run");
    }
    if rows.iter().any(is_within_run) {
        text.legend("(w): the interval comes from a single run; another run may fall outside it");
    }
    if rows.iter().any(|row| row.interval.is_some()) {
        text.legend("for a relative limit, the interval is that of the ratio, multiplied by the reference");
    }
    for row in rows {
        let subject = if row.label.is_none() { String::new() } else { format!(": {}", subject_in_full(row)) };
        if let Some(why) = &row.why {
            text.note(&format!("{}: {}{subject}: {why}", row.verdict.as_str(), row.rule));
        }
    }
    text
}

/// Returns the verdicts as Markdown for the summary of a CI job, with everything that does not pass first.
pub fn markdown(rows: &[GateRow], warnings: &[String]) -> String {
    let mut sorted: Vec<&GateRow> = rows.iter().collect();
    sorted.sort_by_key(|row| std::cmp::Reverse(row.verdict));
    let cells = |row: &GateRow| {
        vec![
            row.verdict.as_str().to_owned(),
            heading(row),
            subject_in_full(row),
            observed_in_words(row),
            interval_in_full(row),
            limit_in_words(row),
            remarks(row).join("; "),
        ]
    };
    let cells: Vec<Vec<String>> = sorted.into_iter().map(cells).collect();
    let headings = ["verdict", "rule", "run or label", "observed", "95 %", "limit", "why"];
    let mut page = format!("### Gate: {}\n\n{}", overall(rows), markdown::table(&headings, &cells));
    if !warnings.is_empty() {
        page +=
            &format!("\n{}", markdown::table(&["warnings"], &Vec::from_iter(warnings.chunks(1).map(<[_]>::to_vec))));
    }
    page
}

/// Returns the verdicts as JUnit XML: a suite for each rule, a case for each run or label. `fail` is a failure, `cannot
/// tell` an error.
pub fn junit(rows: &[GateRow], warnings: &[String]) -> Result<String, String> {
    let mut report = Report::new("analyze gate");
    let mut suites: Vec<(String, TestSuite)> = Vec::new();
    for row in rows {
        let heading = heading(row);
        if suites.last().is_none_or(|(last, _)| *last != heading) {
            suites.push((heading.clone(), TestSuite::new(heading.as_str())));
        }
        let Some((_, suite)) = suites.last_mut() else { continue };
        let interval = if row.interval.is_some() { format!(" ({})", interval_in_full(row)) } else { String::new() };
        let why = remarks(row).iter().flat_map(|remark| ["; ", remark]).collect::<String>();
        let message = format!("{}{interval}, expected {}{why}", observed_in_words(row), limit_in_words(row));
        let status = match row.verdict {
            Verdict::Pass => TestCaseStatus::success(),
            Verdict::Fail => non_success(NonSuccessKind::Failure, "fail", &message),
            Verdict::CannotTell => non_success(NonSuccessKind::Error, "cannot tell", &message),
        };
        let name = if row.label.is_none() { row.rule.clone() } else { subject_in_full(row) };
        let mut case = TestCase::new(name, status);
        case.set_classname(row.rule.as_str()).set_system_out(message);
        suite.add_test_case(case);
    }
    for (_, suite) in suites.iter_mut().filter(|_| !warnings.is_empty()) {
        suite.set_system_err(warnings.join("\n"));
    }
    report.add_test_suites(suites.into_iter().map(|(_, suite)| suite));
    report.to_string().map_err(|error| error.to_string())
}

/// Returns JUnit XML for a gate that could not be evaluated.
pub fn junit_error(message: &str) -> Result<String, String> {
    let mut suite = TestSuite::new("analyze gate");
    suite.add_test_case(TestCase::new("rules and runs", non_success(NonSuccessKind::Error, "error", message)));
    Report::new("analyze gate").add_test_suite(suite).to_string().map_err(|error| error.to_string())
}

fn non_success(kind: NonSuccessKind, of: &str, message: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(of).set_message(message);
    status
}
