//! Prints the table of recovery.

use crate::effects::recovery::RecoveryRow;
use analyze_measure::per_run::recovery::{RecoveryTime, Rule, SHARE_PERCENT};

use crate::layout::{Importance, MISSING, TextTable, or_missing};

const BACK: &str = "back to normal after, s";

type Time = fn(&RecoveryRow) -> Option<RecoveryTime>;

/// Returns the printed table of runs or of labels.
pub fn table(rows: &[RecoveryRow], rule: &Rule) -> TextTable {
    let is_by_run = rows.iter().any(|row| row.run.is_some());
    let mut text = if is_by_run || rows.iter().all(|row| row.repeats.sweep == rows[0].repeats.sweep) {
        TextTable::for_rows(rows)
    } else {
        TextTable::for_groups(rows, |row| {
            row.repeats.sweep.as_ref().map_or("no sweep".to_owned(), |id| format!("sweep {id}"))
        })
    };
    text = if is_by_run {
        text.text("run", |row| or_missing(row.run.as_deref()))
    } else {
        text.text("label", |row| row.repeats.experiment.within_sweep()).count("runs", |row| Some(row.repeats.runs))
    };
    if rows.iter().any(|row| row.repeats.leader_changes > 0) {
        text = text.count("ldr", |row| Some(row.repeats.leader_changes));
    }
    text = text.right("came back", came_back).under("throughput");
    let times: [(&str, Time); 7] = [
        ("all", |row| row.recovery_s),
        ("ops/s", |row| row.throughput_recovery_s),
        ("p50", |row| row.response_p50_recovery_s),
        ("p99", |row| row.response_p99_recovery_s),
        ("backlog", |row| row.backlog_drained_s),
        ("write", |row| row.first_write_s),
        ("members", |row| row.member_caught_up_s),
    ];
    let others: [(&str, Time); 2] = [("watches", |row| row.watch_recovery_s), ("leases", |row| row.lease_recovery_s)];
    let others = others.into_iter().filter(|(_, time)| rows.iter().any(|row| time(row).is_some()));
    for (heading, time) in times.into_iter().chain(others) {
        text = text.right(heading, |row| time_or_bound(time(row))).under(BACK);
    }
    let mut text = text
        .count("shortfall", |row| row.ops_shortfall.map(|operations| operations.round() as u64))
        .right("no write, s", |row| time_or_bound(row.longest_gap_s))
        .table()
        .with_importance(Importance::Low, &["p50", "backlog", "shortfall"]);
    text.note(&format!(
        "back to normal: time from the end of the fault; ops/s must hold {} % of its earlier level for {} s",
        rule.share_percent, rule.hold_s
    ));
    if rule.share_percent == SHARE_PERCENT {
        text.legend("once latency is back to normal, two thirds of the earlier ops/s suffice");
    }
    text.legend("all: throughput, latency, watches and leases together; >: ongoing when the run ended");
    text.legend("shortfall: how many fewer operations completed than at the earlier rate; they need not have failed");
    if !is_by_run {
        text.legend("over runs, times and the shortfall are means, and \"no write\" is the maximum");
    }
    if rows.iter().any(|row| row.repeats.fault.is_none()) {
        text.note("runs without a fault show only normal variation; their middle third is treated as the fault");
    }
    let mut reasons: Vec<&str> = rows.iter().filter_map(|row| row.why).collect();
    reasons.sort_unstable();
    reasons.dedup();
    if !reasons.is_empty() {
        text.note(&format!("no recovery time because {}", reasons.join("; ")));
    }
    text.hint("use --wide for all columns; --help explains them");
    text
}

fn came_back(row: &RecoveryRow) -> String {
    match row.throughput_recovery_s {
        None => MISSING.to_owned(),
        Some(_) if row.dipped == 0 => "no dip".to_owned(),
        Some(_) => format!("{} of {}", row.recovered, row.dipped),
    }
}

/// Returns a time in seconds, with `>` where it is only a lower bound.
pub(super) fn time_or_bound(time: Option<RecoveryTime>) -> String {
    match time {
        Some(RecoveryTime::Exactly(s)) => seconds(s),
        Some(RecoveryTime::Longer(s)) => format!("> {}", seconds(s)),
        None => MISSING.to_owned(),
    }
}

fn seconds(s: f64) -> String {
    match s {
        9.995.. => format!("{s:.1}"),
        _ => format!("{s:.2}"),
    }
}
