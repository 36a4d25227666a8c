//! Prints the effects.

use findings::text::load::FIXED_RATE_NOTE;
use findings::text::numbers::shares_by_run;
use findings::{Estimate, MARGIN};
use polars::prelude::*;
use run_folder::manifest::Role;

use crate::effects::delta::{
    Compared, DeltaRow, Effect, IntervalKind, describe_correction, frame_by_label, frame_by_run,
};
use crate::numbers::ratio_in_words as ratio;
use crate::output::text::{Column as Shown, MISSING, RowsAsText, TextTable};
use crate::tables::metric::Metric;

/// The metrics that fit into 120 characters.
const SHOWN: [(Metric, &str); 3] =
    [(Metric::Throughput, "throughput"), (Metric::P50, "response p50"), (Metric::P99, "response p99")];

pub(super) const NOTE_BOUND: &str =
    ">=: lower bound; the percentile falls among operations that failed or timed out, which count as the deadline";
pub(super) const NOTE_WITHIN_RUN: &str =
    "intervals in parentheses come from a single run; another run may fall outside them";

/// Returns the printed table of [`crate::effects::delta::by_label`]: ratios with their intervals, grouped by family; all columns with
/// `wide`.
pub fn by_label(delta: &[DeltaRow], wide: bool) -> PolarsResult<TextTable> {
    if wide {
        let has_sweeps = has_several(delta, |row| &row.sweep);
        let groups = delta.iter().map(|row| group(row, has_sweeps)).collect();
        return TextTable::of_all(&frame_by_label(delta)?.drop("family")?, "label", groups);
    }
    let rows: Vec<DeltaRow> = delta.iter().filter(|row| row.is_total).cloned().collect();
    let has = |is: &dyn Fn(&DeltaRow) -> bool| rows.iter().any(is);
    let (has_sweeps, has_intervals) = (has_several(&rows, |row| &row.sweep), has(&|row| row.interval.is_some()));
    let mut text =
        TextTable::of_groups(&rows, |row| group(row, has_sweeps)).text("label", |row| row.experiment.within_sweep());
    text = with_group(text, &rows)
        .text("compared", |row| row.compared.as_str().to_owned())
        .count("runs", |row| Some(row.runs));
    if has_changes(&rows) {
        text = text.count("ldr", |row| Some(row.leader_changes));
    }
    for (metric, heading) in SHOWN {
        text = text.right("ratio", |row| MarkedRatio::cell(marked_ratio(row, metric))).under(heading);
        if has_intervals {
            text = text.right("95 %", |row| interval(row, metric).unwrap_or(MISSING.to_owned())).under(heading);
        }
    }
    let mut text = text.right("not ok", lost).table();
    if rows.len() < delta.len() {
        text.legend(&super::describe_totals(rows.iter().map(|row| row.kind.as_str())));
    }
    text.legend("ratios are relative to no fault; * marks a significant change; not ok: unacknowledged operations");
    if let Some(correction) = describe_correction(&rows) {
        text.note(&format!("significance is after {correction}"));
    }
    for row in &rows {
        if let Some(range) = row.pool.not_ok_share_min.zip(row.pool.not_ok_share_max).and_then(shares_by_run) {
            let part = format!("{} {}", row.compared.as_str(), row.group.name);
            text.note(&format!("not ok in {} {}: {range}", row.experiment, part.trim_end()));
        }
    }
    let lacks_interval = |row: &DeltaRow| {
        let mut shown = SHOWN.into_iter().map(|(metric, _)| row.effect(metric));
        shown.any(|effect| effect.ratio.is_some() && effect.ratio_low.is_none())
    };
    if has_intervals && has(&lacks_interval) {
        text.legend(
            "a dash means no interval: too little data, a lower bound, or baselines that are compared with each other",
        );
    }
    for row in rows.iter().filter(|row| (1..row.runs).contains(&row.runs_ok)) {
        text.note(&format!(
            "{} {}: {} of {} runs had no successful operations",
            row.experiment,
            row.compared.as_str(),
            row.runs - row.runs_ok,
            row.runs,
        ));
    }
    if has(&|row| row.interval == Some(IntervalKind::WithinRun)) {
        text.legend(NOTE_WITHIN_RUN);
    }
    common_notes(&mut text, &rows);
    Ok(text)
}

/// Returns the printed table of [`crate::effects::delta::by_run`]: both sides and their ratio, grouped by run; all columns with `wide`.
pub fn by_run(delta: &[DeltaRow], wide: bool) -> PolarsResult<TextTable> {
    if wide {
        let frame = frame_by_run(delta)?;
        return TextTable::new(&frame, &Shown::all(&frame, "run"), Some("run"));
    }
    let mut text = TextTable::of_groups(delta, |row| row.run.clone().unwrap_or_default());
    text = with_group(text, delta);
    if has_several(delta, |row| &row.kind) {
        text = text.text("kind", |row| row.kind.clone());
    }
    text = text.text("compared", |row| row.compared.as_str().to_owned());
    if has_changes(delta) {
        text = text.count("ldr", |row| Some(row.leader_changes));
    }
    for (metric, heading) in SHOWN {
        let above = format!("{heading}, {}", if metric.is_latency() { "ms" } else { "ops/s" });
        text = text
            .number("from", |row| row.effect(metric).reference)
            .under(&above)
            .number("to", |row| row.effect(metric).value)
            .under(&above)
            .right("ratio", |row| MarkedRatio::cell(marked_ratio(row, metric)))
            .under(&above);
    }
    let mut text = text.right("not ok", lost).table();
    text.legend(
        "from: value without the fault; to: value during or after the fault; not ok: unacknowledged operations",
    );
    common_notes(&mut text, delta);
    Ok(text)
}

/// Adds a column with the names of the groups, if the rows have any.
fn with_group<'a>(text: RowsAsText<'a, DeltaRow>, rows: &[DeltaRow]) -> RowsAsText<'a, DeltaRow> {
    let Some(keys) = rows.first().map(|row| &row.group.keys).filter(|keys| keys.width() > 0) else { return text };
    let names: Vec<&str> = keys.get_column_names().into_iter().map(PlSmallStr::as_str).collect();
    text.text(&names.join(", "), |row| row.group.name.clone())
}

fn common_notes(text: &mut TextTable, rows: &[DeltaRow]) {
    let floor = |(metric, heading): (Metric, &str)| {
        let of_main = rows.iter().filter(|row| row.is_total);
        let floor = of_main.filter_map(|row| row.effect(metric).noise).reduce(f64::max)?;
        Some(format!("{heading} x{}", ratio(floor)))
    };
    let floors: Vec<String> = SHOWN.into_iter().filter_map(floor).collect();
    if floors.is_empty() {
        text.note("normal variation is unknown; to measure it, record matching runs without a fault");
    } else {
        text.legend(&format!("~: within normal variation ({})", floors.join(", ")));
    }
    let cells = rows.iter().flat_map(|row| SHOWN.into_iter().filter_map(|(metric, _)| marked_ratio(row, metric)));
    note_marks(text, &cells.collect::<Vec<_>>());
    if rows.iter().any(|row| row.has_fixed_rate) {
        text.note(FIXED_RATE_NOTE);
    }
    let has_backlog = rows.windows(2).any(|pair| {
        let [during, after] = [0, 1].map(|index| pair[index].effect(Metric::Throughput).ratio.unwrap_or(1.0));
        pair[1].compared == Compared::AfterBefore && during < 1.0 / MARGIN && after > MARGIN
    });
    if has_backlog {
        text.note("at a fixed rate, higher throughput after a fault is a backlog that drains, not an improvement");
    }
    if has_changes(rows) {
        text.legend("ldr: number of leader changes during the runs");
    }
    text.hint("use --wide for all columns and kinds of operation, or --format csv for full precision");
}

fn group(row: &DeltaRow, has_sweeps: bool) -> String {
    let group = match row.role {
        Role::Control => "controls (no effect expected)",
        Role::Baseline => "baselines (no fault; compared within and between runs)",
        Role::Experiment | Role::Capacity => &row.section,
    };
    match row.sweep.as_ref().filter(|_| has_sweeps) {
        Some(sweep) => format!("{group} ({sweep})"),
        None => group.to_owned(),
    }
}

fn marked_ratio(row: &DeltaRow, metric: Metric) -> Option<MarkedRatio> {
    let Effect { estimate, within_noise, significant, .. } = row.effect(metric);
    Some(MarkedRatio {
        estimate: estimate?,
        is_within_noise: within_noise == Some(true),
        is_significant: significant == Some(true),
    })
}

/// A ratio with what its marks say about it.
#[derive(Debug, Clone, Copy)]
pub(super) struct MarkedRatio {
    pub(super) estimate: Estimate,
    pub(super) is_within_noise: bool,
    pub(super) is_significant: bool,
}

impl MarkedRatio {
    /// Formats a ratio for a table, where it may be missing.
    pub(super) fn cell(marked: Option<Self>) -> String {
        let Some(marked) = marked else { return MISSING.to_owned() };
        let mark = match marked {
            _ if !marked.estimate.is_supported => '?',
            Self { is_within_noise: true, .. } => '~',
            Self { is_significant: true, .. } => '*',
            _ => ' ',
        };
        format!("{}{}{mark}", if marked.estimate.is_lower_bound { ">=" } else { "" }, ratio(marked.estimate.value))
    }
}

pub(super) fn note_marks(text: &mut TextTable, ratios: &[MarkedRatio]) {
    if ratios.iter().any(|ratio| ratio.estimate.is_lower_bound) {
        text.legend(NOTE_BOUND);
    }
    if ratios.iter().any(|ratio| !ratio.estimate.is_supported) {
        text.legend("?: too few operations for this percentile, so the slowest one is used");
    }
}

fn interval(row: &DeltaRow, metric: Metric) -> Option<String> {
    let (low, high) = row.effect(metric).ratio_interval()?;
    let words = format!("{}..{}", end(low), end(high));
    Some(if row.interval == Some(IntervalKind::WithinRun) { format!("({words})") } else { format!("{words} ") })
}

fn lost(row: &DeltaRow) -> String {
    row.effect(Metric::NotOkShare).value.map_or(MISSING.to_owned(), percent)
}

fn has_several<T: PartialEq>(rows: &[DeltaRow], of: fn(&DeltaRow) -> &T) -> bool {
    rows.iter().any(|row| of(row) != of(&rows[0]))
}

fn has_changes(rows: &[DeltaRow]) -> bool {
    rows.iter().any(|row| row.leader_changes > 0)
}

/// Returns an end of an interval, with fewer digits than [`ratio`] because three intervals are printed in a row.
fn end(value: f64) -> String {
    match value {
        ..0.01 => "<0.01".to_owned(),
        999.5.. => ">999".to_owned(),
        ..10.0 => format!("{value:.2}"),
        value => ratio(value),
    }
}

pub(super) fn percent(share: f64) -> String {
    if share == 0.0 { "0 %".to_owned() } else { format!("{:.2} %", share * 100.0) }
}
