//! Prints the tables of severity and crossings.

use crate::effects::severity::crossings::{CrossingRow, Side};
use crate::effects::severity::{CurveName, SeverityRow, is_falling};
use analyze_read::numbers::ratio_in_words;
use findings::text::load::FIXED_RATE_NOTE;
use findings::{IntervalKind, Quantity};
use polars::prelude::PlIndexSet;

use crate::layout::{Importance, MISSING, TextTable};

const KEPT_RATE: &str = "kept the rate";

/// Returns the printed table: metrics side by side, grouped by curve.
pub fn table(severity: &[SeverityRow]) -> TextTable {
    let has_sweeps = has_several_sweeps(severity.iter().map(|row| &row.curve));
    let group = |row: &SeverityRow| curve_title(&row.curve, has_sweeps);
    let metrics: PlIndexSet<Quantity> = severity.iter().map(|row| row.curve.metric).collect();
    // Each point is found by its row of the first metric; the other metrics are looked up.
    let is_point = |row: &&SeverityRow| row.curve.metric == metrics[0];
    let points: Vec<&SeverityRow> = severity.iter().filter(is_point).collect();
    let mut text = TextTable::for_groups(&points, |row| group(row))
        .right("fault", |row| with_unit(&row.curve, &row.fault_value.to_string()))
        .right("runs", |row| format!("{}{}", row.runs, if row.leader_changes > 0 { "*" } else { " " }));
    for metric in metrics {
        let cell = |point: &SeverityRow, of: fn(&SeverityRow) -> Option<String>| {
            let is_same = |row: &&SeverityRow| {
                row.curve.metric == metric && is_beside(&row.curve, &point.curve) && row.run_names == point.run_names
            };
            severity.iter().find(is_same).and_then(of).unwrap_or(MISSING.to_owned())
        };
        let above = metric.heading();
        text = text.right("ratio", |row| cell(row, ratio)).under(&above);
        text = text.right("95 %", |row| cell(row, interval)).under(&above);
        text = text.right("lost", |row| cell(row, lost)).under(&above);
    }
    let mut text = text.table().with_importance(Importance::Low, &["lost"]);
    text.legend(
        "50 % lost means half the throughput or twice the latency; w marks a confidence interval from a single run",
    );
    text.legend("~: the verdict found no change; ?: it cannot tell; !: a milder fault did clearly more harm");
    if severity.iter().any(|row| row.has_adjusted_interval) {
        text.legend(super::answers::NOTE_INTERVALS);
    }
    if severity.iter().any(|row| row.curve.is_fixed_rate()) {
        text.note(FIXED_RATE_NOTE);
    }
    if severity.iter().any(|row| row.is_at_least) {
        text.legend(super::delta::NOTE_BOUND);
    }
    if points.iter().any(|row| row.leader_changes > 0) {
        text.note("*: the leader changed in these runs, so they are excluded from the curve:");
        let changed = points.iter().filter(|row| row.leader_changes > 0);
        changed.for_each(|row| text.note(&format!("   {}", row.run_names.join(", "))));
    }
    for row in points.iter().filter(|row| row.runs_lost > 0) {
        text.note(&format!(
            "{}, {}: no ratio, because {} of {} had no successful operations",
            group(row),
            with_unit(&row.curve, &row.fault_value.to_string()),
            row.runs_lost,
            analyze_read::numbers::counted(row.runs, "run"),
        ));
    }
    text.hint("use --crossings for the fault strengths that cost 10 % and 50 %, or --wide for all columns");
    text
}

fn ratio(row: &SeverityRow) -> Option<String> {
    let mark = match row.is_reversal {
        Some(true) => "!",
        _ if row.answer.doubt().is_some() => "?",
        _ if !row.answer.is_change() => "~",
        _ => " ",
    };
    let bound = if row.is_at_least { ">=" } else { "" };
    Some(format!("{bound}{}{mark}", ratio_in_words(row.ratio?)))
}

fn interval(row: &SeverityRow) -> Option<String> {
    let (low, high) = row.ratio_interval()?;
    Some(format!("{}..{}{}", ratio_in_words(low), ratio_in_words(high), within_run_mark(row.interval)))
}

fn lost(row: &SeverityRow) -> Option<String> {
    if row.curve.is_fixed_rate() && row.kept_rate == Some(true) {
        return Some(KEPT_RATE.to_owned());
    }
    row.degradation_percent.map(|percent| format!("{} %", percent.round() as i64))
}

fn within_run_mark(interval: Option<IntervalKind>) -> &'static str {
    if interval == Some(IntervalKind::WithinRun) { "w" } else { " " }
}

/// Returns the printed table of [`crate::effects::severity::crossings::rows`].
pub fn crossings(crossings: &[CrossingRow]) -> TextTable {
    let has_sweeps = has_several_sweeps(crossings.iter().map(|row| &row.curve));
    let group = |row: &CrossingRow| curve_title(&row.curve, has_sweeps);
    let rows: Vec<(&CrossingRow, &CrossingRow)> =
        crossings.as_chunks().0.iter().map(|[begins, certain]| (begins, certain)).collect();
    let above = rows.first().map_or(["?".to_owned(), "?".to_owned()], |(begins, certain)| {
        [begins, certain].map(|row| row.threshold_percent.to_string())
    });
    let begins = format!("{} % lost", above[0]);
    let certain = format!("{} % lost", above[1]);
    let measured = |(row, _): &(&CrossingRow, &CrossingRow)| match (row.value_mildest, row.value_severest) {
        (Some(from), Some(to)) if from == to => with_unit(&row.curve, &from.to_string()),
        (Some(from), Some(to)) => with_unit(&row.curve, &format!("{from} to {to}")),
        _ => MISSING.to_owned(),
    };
    let mut text = TextTable::for_groups(&rows, |(row, _)| group(row))
        .text("metric", |(row, _)| row.curve.metric.heading())
        .right("at", |(begins, _)| crossing_in_words(begins))
        .under(&begins)
        .right("95 %", |(begins, _)| interval_in_words(begins))
        .under(&begins)
        .right("at", |(_, certain)| crossing_in_words(certain))
        .under(&certain)
        .right("95 %", |(_, certain)| interval_in_words(certain))
        .under(&certain)
        .right("measured", measured)
        .right("runs", |(row, _)| row.runs.to_string())
        .table();
    text.legend(
        "50 % lost means half the throughput or twice the latency; w marks a confidence interval from a single run",
    );
    text.legend("at: interpolated fault strength that causes this loss; < or > means outside the tested range");
    text.legend("a loss need not be harm; the sweep's verdict says where harm begins");
    if crossings.iter().any(|row| row.curve.is_fixed_rate()) {
        text.note(FIXED_RATE_NOTE);
    }
    for (row, certain) in &rows {
        let (curve, is_first) = (group(row), row.curve.metric == rows[0].0.curve.metric);
        let of = format!("{curve}, {}", row.curve.metric.heading());
        let mut note = |values: &[String], words: &dyn Fn(&str) -> String| {
            if !values.is_empty() {
                text.note(&words(&with_unit(&row.curve, &values.join(", "))));
            }
        };
        note(&row.reversals, &|at| format!("! {of}: performance was better at {at} than with a milder fault"));
        if is_first {
            note(&row.nothing_acknowledged, &|at| {
                format!("0 {curve}: runs at {at} had no successful operations and are excluded from the curve")
            });
        }
        // Values below the higher threshold only are named there.
        note(&certain.may_lose_more, &|at| {
            format!(">= {of}: the performance loss at {at} is only a lower bound and is excluded from the curve")
        });
        if is_first {
            note(&row.leader_changed, &|at| {
                format!("* {curve}: runs with a leader change at {at} are excluded from the curve")
            });
        }
    }
    text
}

/// Returns the crossing as `23.4 ms`, `< 10 ms` or `> 100 ms`.
pub fn crossing_in_words(row: &CrossingRow) -> String {
    if row.has_kept_rate() {
        return KEPT_RATE.to_owned();
    }
    crossing_without_unit(row).map_or(MISSING.to_owned(), |value| with_unit(&row.curve, &value))
}

/// Returns the crossing as `23.4`, `< 10` or `> 100`.
pub fn crossing_without_unit(row: &CrossingRow) -> Option<String> {
    row.crossing.map(three_digits).or_else(|| {
        let (mark, value) = outside(row, row.crossing_side?)?;
        Some(format!("{mark} {value}"))
    })
}

/// Returns the interval with its mark, as `12.5..38.0 `, `<10..17.0w` or, without one, `-`.
pub fn interval_in_words(row: &CrossingRow) -> String {
    if row.has_kept_rate() {
        return MISSING.to_owned();
    }
    let end = |value: Option<f64>, side: Option<Side>| {
        let outside = || outside(row, side?).map(|(mark, value)| format!("{mark}{value}"));
        value.map(three_digits).or_else(outside)
    };
    let mark = within_run_mark(row.interval);
    match (end(row.crossing_low, row.low_side), end(row.crossing_high, row.high_side)) {
        (Some(low), Some(high)) if low == high && low.parse::<f64>().is_err() => format!("{low}{mark}"),
        (Some(low), Some(high)) => format!("{low}..{high}{mark}"),
        _ => MISSING.to_owned(),
    }
}

/// Returns the outermost measured value on a side, with `<` or `>` for what lies beyond it.
fn outside(row: &CrossingRow, side: Side) -> Option<(char, f64)> {
    let value = match side {
        Side::Milder => row.value_mildest,
        Side::Within => None,
        Side::Beyond => row.value_severest,
    };
    let is_smaller = (side == Side::Milder) != is_falling(row.curve.fault_kind);
    Some((if is_smaller { '<' } else { '>' }, value?))
}

fn curve_title(curve: &CurveName, has_sweep: bool) -> String {
    let sweep = curve.sweep.as_ref().filter(|_| has_sweep).map_or(String::new(), |sweep| format!(" ({sweep})"));
    format!(
        "{}, on {}, {}{sweep}; {}",
        curve.title,
        target_in_words(&curve.target),
        curve.compared.as_str(),
        curve.load
    )
}

/// Whether both differ at most in the metric.
fn is_beside(curve: &CurveName, other: &CurveName) -> bool {
    *curve == CurveName { metric: curve.metric, ..other.clone() }
}

fn with_unit(curve: &CurveName, values: &str) -> String {
    match curve.fault_unit {
        "percent" => format!("{values} %"),
        "mbit_per_s" => format!("{values} mbit"),
        unit => format!("{values} {unit}"),
    }
}

fn has_several_sweeps<'a>(mut curves: impl Iterator<Item = &'a CurveName>) -> bool {
    let first = curves.next();
    curves.any(|curve| Some(&curve.sweep) != first.map(|first| &first.sweep))
}

/// Returns the target in words. Roles have an article, names have none; restrictions on the traffic follow a comma.
fn target_in_words(target: &str) -> String {
    match target.split(',').next() {
        Some("leader" | "follower") => format!("the {target}"),
        Some("all") => target.replacen("all", "all members", 1),
        _ => target.to_owned(),
    }
}

/// An interval never supports more digits.
fn three_digits(value: f64) -> String {
    let decimals = match value.abs() {
        size if size >= 100.0 => 0,
        size if size >= 10.0 => 1,
        _ => 2,
    };
    format!("{value:.decimals$}")
}
