//! Prints the samples of members.

use analyze_measure::per_run::samples::{METRICS, MemberSecond, chosen};

use crate::layout::{TextTable, or_missing};

/// Returns the printed table, a row for each second and member: the given metrics, or a few for an empty list.
pub fn table(rows: &[MemberSecond], metrics: &[String]) -> TextTable {
    let mut text = TextTable::for_groups(rows, |row| row.run.clone())
        .right("second", |row| row.second.to_string())
        .text("member", |row| row.member.clone());
    for at in chosen(metrics) {
        let heading = if metrics.is_empty() { METRICS[at].heading } else { Some(("", METRICS[at].name)) };
        let Some((above, heading)) = heading else { continue };
        text = text.number(heading, |row| row.values[at]).under(above);
        if rows.iter().any(|row| row.seen_from[at].is_some()) {
            text = text.text("from", |row| or_missing(row.seen_from[at].as_deref())).under(above);
        }
    }
    let mut text = text.table();
    let units = if metrics.is_empty() { "times in ms; " } else { "" };
    text.legend(&format!("{units}a dash means no data (the leader never has a raft lag)"));
    if rows.iter().any(|row| chosen(metrics).into_iter().any(|at| row.seen_from[at].is_some())) {
        text.legend("from: the other end of the link, which may be the slow one");
    }
    text.hint("use --format csv for all metrics");
    text
}
