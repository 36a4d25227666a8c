//! Prints the tables of recovery.

use analyze_measure::per_run::recovery::{LabelRecoveryRow, Levels, RecoveryRow, RecoveryTime, Rule};
use analyze_measure::table_row::TableRow;
use polars::prelude::PolarsResult;

use crate::output;
use crate::output::text::{Column as Shown, Importance, MISSING, TableBuilder, TextTable, or_missing};

/// The columns that a narrow terminal loses first.
const DISPENSABLE: [&str; 6] = ["dip", "p50", "backlog", "made up", "after", "<50 %"];

const NOTE_NO_FAULT: &str =
    "runs without a fault show only normal variation; their middle third is treated as the fault";

/// Returns the printed table of runs; all columns with `wide`.
pub fn by_run(recovery: &[RecoveryRow], wide: bool, rule: &Rule) -> PolarsResult<TextTable> {
    if wide {
        let frame = RecoveryRow::frame(recovery)?;
        return output::text::from_frame(&frame, &Shown::all(&frame, "run"), Some("run"));
    }
    let main = Main::new(recovery, |row| row.is_total);
    let recovered = |row: &RecoveryRow| match row.recovery {
        Some(RecoveryTime::Exactly(s)) if row.dipped == Some(false) && s < 0.005 => "no dip".to_owned(),
        time => time_or_bound(time),
    };
    let times = |row: &&RecoveryRow| {
        let others = [row.response_p50_recovery, row.response_p99_recovery, row.backlog_drained, row.first_write];
        let [p50, p99, backlog, write] = others.map(time_or_bound);
        [recovered(row), p50, p99, backlog, write, time_or_bound(row.member_caught_up)]
    };
    let gap = |row: &&RecoveryRow| {
        let mark = if row.longest_gap_censored == Some(true) { "> " } else { "" };
        let initial = row.longest_gap_phase.unwrap_or_default().get(..1).unwrap_or_default();
        row.levels.longest_gap_s.map(|s| format!("{mark}{} {initial}", seconds(s)))
    };
    let text = TextTable::for_rows(&main.rows).text("run", |row| row.run.clone());
    let text = with_changes(text, &main, |row| row.leader_changes);
    let text = with_common(text, times, |row| &row.levels, gap);
    let mut text = with_other_clients(text, &main, |row| [row.watch_recovery, row.lease_recovery]).table();
    text = text.with_importance(Importance::Low, &DISPENSABLE);
    notes(&mut text, rule, &main);
    text.legend(
        "> means ongoing when the run ended; b, d, a: the longest write stall was mostly before, during or after the \
         fault",
    );
    if recovery.iter().any(|row| row.factors.fault.is_none()) {
        text.note(NOTE_NO_FAULT);
    }
    let mut reasons: Vec<&str> = main.rows.iter().filter_map(|row| row.why).collect();
    reasons.sort_unstable();
    reasons.dedup();
    if !reasons.is_empty() {
        text.note(&format!("no recovery time because {}", reasons.join("; ")));
    }
    Ok(text)
}

/// Returns the printed table of labels; all columns with `wide`.
pub fn by_label(recovery: &[LabelRecoveryRow], wide: bool, rule: &Rule) -> PolarsResult<TextTable> {
    if wide {
        let frame = LabelRecoveryRow::frame(recovery)?;
        let columns = [vec![Shown::new("label", "label")], Shown::all(&frame, "family")].concat();
        return output::text::from_frame(&frame, &columns, Some("family"));
    }
    let main = Main::new(recovery, |row| row.is_total);
    let came_back = |row: &&LabelRecoveryRow| match (row.recovery.runs, row.recovery.seen) {
        (0, _) => MISSING.to_owned(),
        (can, seen) if seen == can && row.dipped == 0 => "no dip".to_owned(),
        (can, seen) => {
            // Runs whose throughput was never low had nothing to recover from.
            let flat = can.saturating_sub(row.dipped);
            format!("{} of {}", seen.saturating_sub(flat), can - flat)
        }
    };
    let times = |row: &&LabelRecoveryRow| {
        [
            row.recovery,
            row.response_p50_recovery,
            row.response_p99_recovery,
            row.backlog_drained,
            row.first_write,
            row.member_caught_up,
        ]
        .map(|pooled| time_or_bound(pooled.median))
    };
    let text = if recovery.iter().all(|row| row.sweep == recovery[0].sweep) {
        TextTable::for_rows(&main.rows)
    } else {
        TextTable::for_groups(&main.rows, |row| {
            row.sweep.as_ref().map_or("no sweep".to_owned(), |id| format!("sweep {id}"))
        })
    };
    let text = text.text("label", |row| row.experiment.within_sweep()).count("runs", |row| Some(row.runs));
    let text = with_changes(text, &main, |row| row.leader_changes)
        .count("dip", |row| Some(row.dipped))
        .under("throughput")
        .right("came back", came_back)
        .under("throughput");
    let text = with_common(text, times, |row| &row.levels, |row| row.longest_gap_most_s.map(seconds));
    let mut text =
        with_other_clients(text, &main, |row| [row.watch_recovery.median, row.lease_recovery.median]).table();
    text = text.with_importance(Importance::Low, &DISPENSABLE);
    notes(&mut text, rule, &main);
    text.legend("values are medians over runs (\"no write\" is the maximum); > means not recovered when the run ended");
    if recovery.iter().any(|row| row.fault.is_none()) {
        text.note(NOTE_NO_FAULT);
    }
    Ok(text)
}

/// The rows of the kind that represents all operations.
struct Main<'a, R> {
    rows: Vec<&'a R>,
    has_others: bool,
}

impl<'a, R> Main<'a, R> {
    fn new(recovery: &'a [R], is_total: fn(&R) -> bool) -> Self {
        let rows: Vec<&R> = recovery.iter().filter(|row| is_total(row)).collect();
        Self { has_others: rows.len() < recovery.len(), rows }
    }
}

fn with_changes<'a, R>(
    text: TableBuilder<'a, &'a R>,
    main: &Main<'a, R>,
    changes: fn(&R) -> u64,
) -> TableBuilder<'a, &'a R> {
    let has_changes = main.rows.iter().any(|row| changes(row) > 0);
    if has_changes { text.count("ldr", |row| Some(changes(row))) } else { text }
}

fn with_other_clients<'a, R>(
    mut text: TableBuilder<'a, &'a R>,
    main: &Main<'a, R>,
    times: fn(&R) -> [Option<RecoveryTime>; 2],
) -> TableBuilder<'a, &'a R> {
    for (index, heading) in ["watches", "leases"].into_iter().enumerate() {
        if main.rows.iter().any(|row| times(row)[index].is_some()) {
            text = text.right(heading, |row| time_or_bound(times(row)[index])).under("normal, s");
        }
    }
    text
}

/// Adds the columns that both tables have; `times` are in the order of the headings.
fn with_common<'a, R>(
    mut text: TableBuilder<'a, R>,
    times: impl Fn(&R) -> [String; 6],
    levels: fn(&R) -> &Levels,
    gap: impl Fn(&R) -> Option<String>,
) -> TableBuilder<'a, R> {
    for (at, heading) in ["ops/s", "p50", "p99", "backlog", "write", "members"].into_iter().enumerate() {
        text = text.right(heading, |row| times(row)[at].clone()).under("back to normal after, s");
    }
    let shown = |text: Option<String>| or_missing(text.as_deref());
    text.right("lost", |row| shown(levels(row).ops_lost.map(|ops| format!("{ops:.0}"))))
        .under("operations")
        .right("made up", |row| shown(levels(row).ops_caught_up.map(|ops| format!("{ops:.0}"))))
        .under("operations")
        .right("after", |row| shown(levels(row).residual_ops_per_s_ratio.map(|ratio| format!("x{ratio:.2}"))))
        .right("<50 %", |row| shown(levels(row).under_50_s.map(|s| format!("{s:.1}"))))
        .under("duration, s")
        .right("no write", |row| shown(gap(row)))
        .under("duration, s")
}

/// Returns a time in seconds, with `>` where it is only a lower bound.
pub(super) fn time_or_bound(time: Option<RecoveryTime>) -> String {
    match time {
        Some(RecoveryTime::Exactly(s)) => seconds(s),
        Some(RecoveryTime::Longer(s)) => format!("> {}", seconds(s)),
        None => MISSING.to_owned(),
    }
}

fn notes<R>(text: &mut TextTable, rule: &Rule, main: &Main<'_, R>) {
    if main.has_others {
        text.legend("kind of operation: all");
    }
    text.note(&format!(
        "back to normal: time from the end of the fault; ops/s must hold {} % of its earlier level for {} s",
        rule.share_percent, rule.hold_s
    ));
    text.hint("use --wide for all columns and kinds of operation; --help explains the columns");
}

fn seconds(s: f64) -> String {
    match s {
        10.0.. => format!("{s:.1}"),
        _ => format!("{s:.2}"),
    }
}
