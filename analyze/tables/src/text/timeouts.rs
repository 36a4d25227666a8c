//! Prints the table of etcd's timeouts.

use analyze_measure::per_run::timeouts::TimeoutsRow;
use findings::design::with_details;

use crate::layout::{MISSING, TextTable};

/// Returns the printed table.
pub fn table(rows: &[TimeoutsRow]) -> TextTable {
    let percent = |share: f64| format!("{:.0}", 100.0 * share);
    let wait = |wait_s: Option<f64>| wait_s.map_or(MISSING.to_owned(), |wait_s| format!("{wait_s:.2}"));
    let mut text = TextTable::for_groups(rows, |row| row.sweep.clone().unwrap_or_default())
        .text("fault", |row| with_details(&row.fault, &row.setting))
        .right("election, ms", |row| row.election_timeout_ms.to_string())
        .right("heartbeat, ms", |row| row.heartbeat_interval_ms.to_string())
        .right("disturbed", |row| row.disturbed.to_string())
        .right("number", |row| row.needless.to_string())
        .under("elections without a crash")
        .right("at least, %", |row| percent(row.needless_at_least))
        .under("elections without a crash")
        .right("at most, %", |row| percent(row.needless_at_most))
        .under("elections without a crash")
        .right("median, s", |row| wait(row.failover_s))
        .under("write stall on failover")
        .right("from", |row| wait(row.failover_low_s))
        .under("write stall on failover")
        .right("to", |row| wait(row.failover_high_s))
        .under("write stall on failover")
        .table();
    text.note("\"disturbed\" counts Raft terms with a fault; an election helps if it replaces a slow leader");
    text.legend(
        "at least, at most: one-sided 95 % bounds on the chance of an election; from, to: 95 % interval of the median",
    );
    text
}
