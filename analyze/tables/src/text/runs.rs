//! Prints the list of runs.

use analyze_measure::per_run::runs::RunRow;
use run_folder::Status;

use crate::layout::{TextTable, or_missing};

/// Returns the printed list. Runs of sweeps are grouped.
pub fn table(rows: &[RunRow]) -> TextTable {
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
        .text("status", status)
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

/// The reason for a failure is a sentence; it is printed to standard error, with the run's name.
fn status(row: &RunRow) -> String {
    match &row.status {
        Status::Finished if row.imported.is_some() => "imported".to_owned(),
        Status::Failed { .. } => "failed".to_owned(),
        status => status.to_string(),
    }
}
