//! Prints the results of checks.

use crate::conclusions::check::CheckRow;
use analyze_measure::check::Verdict;
use analyze_read::numbers::counted;
use polars::prelude::PlIndexMap;

use crate::layout::{MISSING, TextTable};

/// Returns the printed table, followed by contradictions and undecided checks; with `wide` also by each guarantee and
/// detail.
pub fn table(rows: &[CheckRow], wide: bool) -> TextTable {
    let mut text = TextTable::for_groups(rows, |row| row.run.clone())
        .text("check", |row| row.check.as_str().to_owned())
        .text("result", |row| row.result.as_str().to_owned())
        .count("violations", |row| Some(row.violations))
        .count("operations", |row| Some(row.operations))
        .text("kinds", |row| row.kinds.clone());
    if wide {
        text = text
            .text("guarantee", |row| row.guarantee.to_owned())
            .text("detail", |row| row.detail.clone().unwrap_or_else(|| MISSING.to_owned()));
    }
    let mut text = text.table();
    for row in rows.iter().filter(|row| row.result == Verdict::Violated) {
        text.note(&format!(
            "{}: the \"{}\" check found {}; expected: {}",
            row.run,
            row.check.as_str(),
            counted(row.violations, "violation"),
            row.guarantee
        ));
        row.examples
            .iter()
            .flat_map(|examples| examples.lines())
            .for_each(|example| text.note(&format!("  {example}")));
    }
    // A reason that applies to many runs is printed once.
    let mut undecided: PlIndexMap<_, Vec<&CheckRow>> = PlIndexMap::default();
    for row in rows.iter().filter(|row| row.result == Verdict::NotCheckable) {
        undecided.entry((row.check.as_str(), &row.detail)).or_default().push(row);
    }
    for same in undecided.values() {
        let first = same[0];
        let runs = match same.len() {
            1 => first.run.clone(),
            runs => format!("{runs} runs, starting with {}", first.run),
        };
        text.note(&format!(
            "cannot check {}: {} ({runs})",
            first.check.as_str(),
            first.detail.as_deref().unwrap_or_default()
        ));
    }
    text
}
