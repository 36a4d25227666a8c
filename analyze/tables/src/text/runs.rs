//! Prints the list of runs.

use analyze_measure::per_run::runs::RunRow;
use analyze_measure::per_run::unusual::UnusualRun;
use analyze_read::load::STUDY_FILE;
use analyze_read::numbers::number;
use run_folder::Status;

use crate::layout::{TextTable, or_missing};

/// Returns the printed list. Runs of sweeps are grouped, and the `unusual` ones are marked.
pub fn table(rows: &[RunRow], unusual: &[UnusualRun]) -> TextTable {
    let has_sweeps = rows.iter().any(|row| row.sweep.is_some());
    let text = if has_sweeps {
        TextTable::for_groups(rows, |row| {
            row.sweep.as_ref().map_or("no sweep".to_owned(), |sweep| format!("sweep {sweep}"))
        })
    } else {
        TextTable::for_rows(rows)
    };
    let text = text
        .text("run", |row| row.run.clone())
        .text("status", |row| status(row) + if unusual.iter().any(|other| other.run == row.run) { " !" } else { "" })
        .number("seconds", |row| row.duration_s)
        .text("fault", |row| or_missing(row.fault.as_deref()))
        .text("on", |row| or_missing(row.target_members.as_deref()))
        .text("role", |row| or_missing(row.target_role.as_deref()))
        .number("from s", |row| row.from_s)
        .number("to s", |row| row.to_s);
    let operations = |row: &RunRow| Some(row.operations);
    // In a sweep, the clients of all runs use the same members.
    if has_sweeps {
        text.count("operations", operations).count("repeat", |row| row.repeat).table()
    } else {
        text.text("clients at", |row| or_missing(row.attachment.as_deref())).count("operations", operations).table()
    }
}

/// Explains the marks of the list.
pub fn describe_unusual(runs: &[UnusualRun]) -> Vec<String> {
    let lines = runs.iter().map(|UnusualRun { run, has_fault, quantity, value_ms, others_ms }| {
        let period = if *has_fault { "before its fault" } else { "without a fault" };
        let [value, others] = [*value_ms, *others_ms].map(number);
        format!("! {run}: its {} {period} was {value} ms; the other repeats had at most {others} ms", quantity.noun())
    });
    let advice = format!("marked runs still count; to leave one out, add it to [exclude] in {STUDY_FILE}");
    lines.chain((!runs.is_empty()).then_some(advice)).collect()
}

/// The reason for a failure is a sentence; it is printed to standard error, with the run's name.
fn status(row: &RunRow) -> String {
    match &row.status {
        Status::Finished if row.imported.is_some() => "imported".to_owned(),
        Status::Failed { .. } => "failed".to_owned(),
        status => status.to_string(),
    }
}
