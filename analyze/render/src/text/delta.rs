//! Prints the effects: for each quantity, its values and their ratio side by side.

use analyze_judge::effects::answers::MetricAnswer;
use analyze_judge::effects::delta::{Compared, DeltaRow, Effect, IntervalKind, describe_correction};
use analyze_measure::per_run::metric::{Metric, Statistic};
use findings::text::load::FIXED_RATE_NOTE;
use findings::text::numbers::{self, factor, shares_by_run};
use findings::{MARGIN, Quantity, Unit};
use polars::prelude::*;
use run_folder::manifest::Role;

use super::answers;
use crate::output;
use crate::output::text::{Column as Shown, Importance, MISSING, TextTable};

/// The sections of the table.
const SHOWN: [(Metric, Quantity); 4] = [
    (Metric::P50, Quantity::Median),
    (Metric::P99, Quantity::P99),
    (Metric::Throughput, Quantity::Throughput),
    (Metric::NotOkShare, Quantity::Failed),
];

/// What the other columns leave of 120 characters.
const NAME_AND_ANSWER_CHARS: usize = 63;

pub(super) const NOTE_BOUND: &str =
    ">=: lower bound; in at least one run, the percentile falls among failed operations, which count as the deadline";
pub(super) const NOTE_WITHIN_RUN: &str =
    "intervals in parentheses come from a single run; another run may fall outside them";

/// One quantity of one experiment.
struct Line<'a> {
    metric: Metric,
    quantity: Quantity,
    during: &'a DeltaRow,
    after: Option<&'a DeltaRow>,
}

impl Line<'_> {
    fn effect(&self) -> Effect {
        self.during.effect(self.metric)
    }

    fn value(&self, row: &DeltaRow) -> String {
        let bound = if is_lower_bound(row, self.metric) { ">= " } else { "" };
        self.format(row.effect(self.metric).value, bound)
    }

    fn format(&self, value: Option<f64>, prefix: &str) -> String {
        value.map_or(MISSING.to_owned(), |value| format!("{prefix}{}", numbers::value(self.quantity.unit(), value)))
    }

    fn change(&self) -> String {
        let ratio = match self.effect().estimate {
            Some(ratio) if self.quantity.unit() != Unit::Share => ratio,
            _ => return MISSING.to_owned(),
        };
        let bound = if ratio.is_lower_bound { ">= " } else { "" };
        format!("{bound}{}{}", factor(ratio.value), if ratio.is_supported { "" } else { "?" })
    }

    fn interval(&self) -> String {
        if self.quantity.unit() == Unit::Share {
            return MISSING.to_owned();
        }
        self.effect().ratio_interval().map_or(MISSING.to_owned(), |interval| {
            answers::interval(interval, self.during.interval == Some(IntervalKind::WithinRun))
        })
    }

    fn answer(&self) -> Option<&MetricAnswer> {
        self.during.answers.get(self.metric).or(self.p90_answer())
    }

    /// With few requests, the verdict judges this tail instead.
    fn p90_answer(&self) -> Option<&MetricAnswer> {
        self.during.answers.get(Metric::P90).filter(|_| self.metric == Metric::P99)
    }

    fn answer_text(&self) -> String {
        let Some(answer) = self.answer() else { return MISSING.to_owned() };
        format!("{}{}", if self.p90_answer().is_some() { "p90 " } else { "" }, answers::cell(answer))
    }

    /// Whether it has an exact ratio, but no interval.
    fn lacks_interval(&self) -> bool {
        let effect = self.effect();
        self.quantity.is_ratio()
            && self.during.fault.is_some()
            && effect.ratio_low.is_none()
            && effect.estimate.is_some_and(|ratio| !ratio.is_lower_bound && ratio.value > 0.0)
    }
}

fn is_lower_bound(row: &DeltaRow, metric: Metric) -> bool {
    let Metric::Latency(_, statistic) = metric else { return false };
    let mut lower = Statistic::ALL[..=statistic as usize].iter();
    lower.any(|(name, _)| row.bounds.response_due_bound_from == Some(*name))
}

/// Returns every column of the rows' frame.
pub fn wide(rows: &[DeltaRow], frame: &DataFrame) -> PolarsResult<TextTable> {
    if frame.column("run").is_ok() {
        return output::text::from_frame(frame, &Shown::all(frame, "run"), Some("run"));
    }
    let has_sweeps = has_several(rows.iter().map(|row| &row.sweep));
    let groups = rows.iter().map(|row| family(row, has_sweeps)).collect();
    let mut text = output::text::in_groups(&frame.drop("family")?, "label", groups)?;
    if let Some(correction) = describe_correction(rows) {
        text.note(&format!("significance is after {correction}"));
    }
    Ok(text)
}

/// Returns the table of all requests, by label or by run.
pub fn table(delta: &[DeltaRow]) -> TextTable {
    let rows: Vec<&DeltaRow> = delta.iter().filter(|row| row.is_total).collect();
    let lines = lines(&rows);
    let has_sweeps = has_several(rows.iter().map(|row| &row.sweep));
    let mut text = TextTable::for_groups(&lines, |line| line.quantity.title().to_owned())
        .text("label", |line| name(line.during, has_sweeps));
    if let Some(keys) = rows.first().map(|row| &row.group.keys).filter(|keys| keys.width() > 0) {
        let names: Vec<&str> = keys.get_column_names().into_iter().map(PlSmallStr::as_str).collect();
        text = text.text(&names.join(", "), |line| line.during.group.name.clone());
    }
    text = text
        .right("no fault", |line| line.format(line.effect().reference, ""))
        .right("during", |line| line.value(line.during))
        .right("change", Line::change)
        .right("95 % interval", Line::interval);
    if lines.iter().any(|line| line.answer().is_some()) {
        text = text.text("answer", Line::answer_text);
    }
    if lines.iter().any(|line| line.after.is_some()) {
        text = text.right("after", |line| line.after.map_or(MISSING.to_owned(), |row| line.value(row)));
    }
    if has_several(rows.iter().map(|row| row.runs)) {
        text = text.count("runs", |line| Some(line.during.runs));
    }
    let text = text.table().with_importance(Importance::Low, &["after", "runs"]);
    let mut text = text.with_importance(Importance::High, &["during", "answer"]);
    let answer_chars = lines.iter().map(|line| line.answer_text().len()).max();
    text.name_chars_max = answer_chars.map(|chars| NAME_AND_ANSWER_CHARS.saturating_sub(chars));
    if rows.len() < delta.len() {
        text.legend(&super::describe_totals(rows.iter().map(|row| row.kind.as_str())));
    }
    add_legends(&mut text, &lines);
    add_notes(&mut text, &rows);
    text.hint("use --wide for all columns and kinds of operation, or --format csv for full precision");
    text
}

fn lines<'a>(rows: &[&'a DeltaRow]) -> Vec<Line<'a>> {
    let has_failures = rows.iter().any(|row| has_failures(row));
    let mut lines = Vec::new();
    for (metric, quantity) in SHOWN.into_iter().filter(|(_, quantity)| has_failures || *quantity != Quantity::Failed) {
        for (index, &during) in rows.iter().enumerate().filter(|(_, row)| row.compared != Compared::AfterBefore) {
            let after = rows.get(index + 1).copied().filter(|next| next.compared == Compared::AfterBefore);
            lines.push(Line { metric, quantity, during, after });
        }
    }
    lines
}

fn has_failures(row: &DeltaRow) -> bool {
    let failures = row.effect(Metric::NotOkShare);
    [failures.value, failures.reference].into_iter().flatten().any(|share| share > 0.0)
}

/// Names a row by its run or label, and by what sets it apart from others with that name.
fn name(row: &DeltaRow, has_sweeps: bool) -> String {
    let mut name = match &row.run {
        Some(run) => run.clone(),
        None if has_sweeps => row.experiment.to_string(),
        None => row.experiment.within_sweep(),
    };
    if row.fault.is_none() {
        name += if row.compared == Compared::DuringBaseline { ", among runs" } else { ", thirds" };
    }
    if row.leader_changes > 0 {
        name += ", leader changed";
    }
    name
}

fn add_legends(text: &mut TextTable, lines: &[Line<'_>]) {
    if lines.iter().any(|line| line.during.compared == Compared::DuringBaseline) {
        text.legend("no fault: before the fault; for a fault that lasts the whole run, its baselines");
    }
    if lines.iter().any(|line| line.during.fault.is_none()) {
        text.legend("thirds, among runs: runs without a fault, compared with their first third and with each other");
    }
    if lines.iter().any(|line| is_lower_bound(line.during, line.metric)) {
        text.legend(NOTE_BOUND);
    }
    if lines.iter().filter_map(|line| line.effect().estimate).any(|ratio| !ratio.is_supported) {
        text.legend("?: too few operations for this percentile, so the slowest one is used");
    }
    if lines.iter().any(|line| line.during.interval == Some(IntervalKind::WithinRun)) {
        text.legend(NOTE_WITHIN_RUN);
    }
    if lines.iter().any(Line::lacks_interval) {
        text.legend("-: an interval needs repeats, or phases of 3 s with about 1,000 requests each for p99");
    }
    answers::explain(text, &lines.iter().filter_map(|line| Some((line.quantity, line.answer()?))).collect::<Vec<_>>());
}

fn add_notes(text: &mut TextTable, rows: &[&DeltaRow]) {
    let floors = SHOWN.into_iter().filter(|(_, quantity)| quantity.is_ratio()).filter_map(|(metric, quantity)| {
        let floor = rows.iter().filter_map(|row| row.effect(metric).noise).reduce(f64::max)?;
        Some(format!("{} {}", quantity.title(), factor(floor)))
    });
    let floors: Vec<String> = floors.collect();
    if floors.is_empty() {
        text.note("normal variation is unknown; to measure it, record matching runs without a fault");
    } else {
        text.legend(&format!("normal variation without a fault: {}", floors.join(", ")));
    }
    for row in rows {
        let part = format!("{} {} {}", row.experiment, row.compared.as_str(), row.group.name);
        if let Some(range) = row.pool.not_ok_share_min.zip(row.pool.not_ok_share_max).and_then(shares_by_run) {
            text.note(&format!("failed in {}: {range}", part.trim_end()));
        }
        if (1..row.runs).contains(&row.runs_ok) {
            let lost = row.runs - row.runs_ok;
            text.note(&format!("{}: {lost} of {} runs had no successful operations", part.trim_end(), row.runs));
        }
    }
    if rows.iter().any(|row| row.has_fixed_rate) {
        text.note(FIXED_RATE_NOTE);
    }
    if rows.windows(2).any(|pair| drains_backlog(pair[0], pair[1])) {
        text.note("at a fixed rate, higher throughput after a fault is a backlog that drains, not an improvement");
    }
}

fn drains_backlog(during: &DeltaRow, after: &DeltaRow) -> bool {
    let [fall, rise] = [during, after].map(|row| row.effect(Metric::Throughput).ratio.unwrap_or(1.0));
    after.compared == Compared::AfterBefore && fall < 1.0 / MARGIN && rise > MARGIN
}

fn family(row: &DeltaRow, has_sweeps: bool) -> String {
    let family = match row.role {
        Role::Control => "controls (no effect expected)",
        Role::Baseline => "baselines (no fault; compared within and between runs)",
        Role::Experiment | Role::Capacity => &row.section,
    };
    match &row.sweep {
        Some(sweep) if has_sweeps => format!("{family} ({sweep})"),
        _ => family.to_owned(),
    }
}

fn has_several<T: PartialEq>(mut values: impl Iterator<Item = T>) -> bool {
    values.next().is_some_and(|first| values.any(|value| value != first))
}

pub(super) fn percent(share: f64) -> String {
    if share == 0.0 { "0 %".to_owned() } else { format!("{:.2} %", share * 100.0) }
}
