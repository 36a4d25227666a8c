//! Prints the comparison of etcd's versions and flags.

use polars::prelude::PlIndexSet;

use crate::conclusions::etcd::Comparison;
use crate::layout::TextTable;

/// Returns the table of variants of each fault.
pub fn table(comparison: &Comparison) -> TextTable {
    let mut summary = comparison.summary.clone();
    let has_several_sweeps = comparison.rows.iter().any(|rows| rows[0].sweep != comparison.rows[0][0].sweep);
    for (section, rows) in summary.sections.iter_mut().zip(&comparison.rows) {
        section.title += &super::sweep_suffix(rows[0].sweep.as_deref(), has_several_sweeps);
    }
    let mut text = summary.to_text();
    if comparison.rows.iter().any(|rows| rows.iter().any(|row| row.sweep.is_none() || row.sweep != rows[0].sweep)) {
        text.last_mut().note(
            "these runs are not from one sweep, so a change in the host's speed can look like a difference in etcd",
        );
    }
    for fault in comparison.known_faults.iter().collect::<PlIndexSet<_>>() {
        text.last_mut().note(&format!("known issue in {fault}"));
    }
    text.last_mut().hint("use --findings to list all findings for each pair of etcd versions or flag sets");
    text
}
