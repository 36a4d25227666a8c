//! Prints the table of applications.

use crate::effects::app::AppSummaryRow;
use analyze_read::numbers::counted;

use crate::layout::{Importance, MISSING, TextTable};

/// Returns the printed table, with a group of rows for each run or label.
pub fn table(rows: &[AppSummaryRow]) -> TextTable {
    let mut text = TextTable::for_groups(rows, title)
        .text("name", |row| row.name.clone().unwrap_or_else(|| "(all)".to_owned()))
        .text("phase", |row| row.phase.to_owned())
        .count("count", |row| row.requests)
        .under("requests")
        .count("failed", |row| row.failed)
        .under("requests")
        .count("slow", |row| row.too_slow)
        .under("requests")
        .bounded("p50", |row| percentile(row, 0.5))
        .under("latency, ms")
        .bounded("p99", |row| percentile(row, 0.99))
        .under("latency, ms")
        .bounded("max", |row| row.response_times.max().map(|max| (max.value, max.is_lower_bound)))
        .under("latency, ms")
        .count("exits", |row| row.exits)
        .count("restarts", |row| row.restarts)
        .count("events", |row| row.events)
        .count("failovers", |row| row.failovers)
        .right("inactive", |row| duration(row.inactive_s, row.inactive_censored))
        .right("overlap", |row| duration(row.overlap_s, row.overlap_censored))
        .table()
        .with_importance(Importance::Low, &["count", "p50", "max", "events"]);
    text.legend("slow requests also count as failed; a percentile with >= is among those without success, which count as the deadline");
    text.legend(
        "inactive: time with no active application copy; overlap: time with several; >=: ongoing when the run \
         ended",
    );
    if rows.iter().any(|row| row.repeats.runs > 1) {
        text.note("over runs, counts are totals, percentiles geometric means, and inactive and overlap means");
    }
    let interrupted: u64 = rows.iter().filter(|row| row.name.is_none()).filter_map(|row| row.interrupted).sum();
    if interrupted > 0 {
        text.note(&format!(
            "the outcome of {} is unknown because a run was interrupted",
            counted(interrupted, "request")
        ));
    }
    text
}

fn title(row: &AppSummaryRow) -> String {
    let changed = if row.repeats.leader_changes > 0 { ", leader changed" } else { "" };
    match &row.run {
        Some(run) => format!("{run}: {}", row.app),
        None => {
            format!("{} ({}{changed}): {}", row.repeats.experiment, counted(row.repeats.runs, "run"), row.app)
        }
    }
}

fn percentile(row: &AppSummaryRow, quantile: f64) -> Option<(f64, bool)> {
    row.response_times.percentile(quantile).map(|percentile| (percentile.value, percentile.is_lower_bound))
}

fn duration(time_s: Option<f64>, is_censored: Option<bool>) -> String {
    let bound = if is_censored == Some(true) { ">= " } else { "" };
    time_s.map_or(MISSING.to_owned(), |time_s| format!("{bound}{time_s:.1} s"))
}
