//! Prints findings.

use crate::conclusions::finding_rows::FindingRow;
use crate::output::text::TextTable;

/// Returns the printed table.
pub(crate) fn table(rows: &[FindingRow]) -> TextTable {
    let text = TextTable::of_groups(rows, |row| match &row.against {
        Some(other) => format!("{} against {other}", row.subject),
        None => row.subject.clone(),
    });
    text.text("quantity", |row| row.quantity.to_owned())
        .text("answer", |row| row.answer.to_owned())
        .text("finding", |row| row.text.clone())
        .table()
}
