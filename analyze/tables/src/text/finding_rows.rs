//! Prints findings.

use crate::conclusions::finding_rows::FindingRow;

use crate::layout::TextTable;

/// Returns the printed table.
pub fn table(rows: &[FindingRow]) -> TextTable {
    let has_sweeps = rows.iter().any(|row| row.sweep != rows[0].sweep);
    let text = TextTable::for_groups(rows, |row| {
        let against = row.against.as_ref().map_or(String::new(), |other| format!(" against {other}"));
        format!("{}{against}{}", row.subject, super::sweep_suffix(row.sweep.as_deref(), has_sweeps))
    });
    text.text("quantity", |row| row.quantity.to_owned())
        .text("answer", |row| row.answer.to_owned())
        .prose("finding", |row| row.text.clone())
        .table()
}
