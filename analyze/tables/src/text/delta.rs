//! Prints the effects: for each quantity, its values and their ratio side by side.

use crate::effects::delta::{DeltaRow, Effect};
use findings::design::RatioTo;
use findings::text::load::FIXED_RATE_NOTE;
use findings::text::numbers::{self, factor, shares_by_run};
use findings::{Doubt, Finding, IntervalKind, Level, MARGIN, Quantity};
use polars::prelude::PlSmallStr;

use super::answers;
use crate::layout::{Importance, MISSING, TextTable};

/// What the other columns leave of 120 characters.
const NAME_AND_ANSWER_CHARS: usize = 63;
const KIND_CHARS: usize = "  kind".len();

pub(super) const NOTE_BOUND: &str =
    ">=: lower bound; in at least one run, the percentile falls among failed operations, which count as the deadline";
const NOTE_UNSUPPORTED: &str = "?: too few operations for this percentile, so the slowest one is used";
pub(super) const NOTE_WITHIN_RUN: &str =
    "intervals in parentheses come from a single run; another run may fall outside them";

/// One quantity of one experiment.
struct Line<'a> {
    row: &'a DeltaRow,
    effect: &'a Effect,
}

impl Line<'_> {
    fn value(&self, level: Option<&Level>) -> String {
        let Some(level) = level else { return MISSING.to_owned() };
        let bound = if level.is_lower_bound() { ">= " } else { "" };
        format!("{bound}{}", numbers::value(self.effect.during.quantity.unit(), level.value))
    }

    fn change(&self) -> String {
        let finding = &self.effect.during;
        let Some(ratio) = finding.known_ratio() else { return MISSING.to_owned() };
        let bound = if finding.is_lower_bound() { ">= " } else { "" };
        format!("{bound}{}{}", factor(ratio.value), if finding.is_supported() { "" } else { "?" })
    }

    /// Returns the finding, unless it only says that a run without a fault has no reference.
    fn judged(&self) -> Option<&Finding> {
        let finding = &self.effect.during;
        (self.row.repeats.fault.is_some() || finding.answer.doubt() != Some(Doubt::NoReference)).then_some(finding)
    }

    fn answer(&self) -> String {
        self.judged().map_or(MISSING.to_owned(), answers::cell)
    }

    /// Whether it has an exact ratio, but no interval.
    fn lacks_interval(&self) -> bool {
        let finding = &self.effect.during;
        self.row.repeats.fault.is_some()
            && !finding.is_lower_bound()
            && finding.known_ratio().is_some_and(|ratio| ratio.interval.is_none() && ratio.value > 0.0)
    }
}

/// Returns the table, with a group of lines for each metric. `is_wide` adds the normal variation.
pub fn table(rows: &[DeltaRow], is_wide: bool) -> TextTable {
    let lines = lines(rows);
    let has_sweeps = has_several(rows.iter().map(|row| &row.repeats.sweep));
    let mut text = TextTable::for_groups(&lines, |line| line.effect.during.quantity.title())
        .text("label", |line| name(line.row, has_sweeps));
    let keys = rows.first().map(|row| row.group.keys.get_column_names()).unwrap_or_default();
    let keys: Vec<&str> = keys.into_iter().map(PlSmallStr::as_str).collect();
    if !keys.is_empty() {
        text = text.text(&keys.join(", "), |line| line.row.group.name.clone());
    }
    let has_kinds = rows.iter().any(|row| !row.is_total);
    if has_kinds {
        text = text.text("kind", |line| line.row.kind.clone());
    }
    text = text
        .right("no fault", |line| line.value(line.effect.during.reference.as_ref()))
        .right("during", |line| line.value(line.effect.during.level.as_ref()))
        .right("change", Line::change)
        .right("95 % interval", |line| answers::interval(&line.effect.during))
        .text("answer", Line::answer);
    if lines.iter().any(|line| line.effect.after.is_some()) {
        text =
            text.right("after", |line| line.value(line.effect.after.as_ref().and_then(|after| after.level.as_ref())));
    }
    if is_wide || has_several(rows.iter().map(|row| row.repeats.runs)) {
        text = text.count("runs", |line| Some(line.row.repeats.runs));
    }
    if is_wide {
        text = text
            .count("baselines", |line| line.row.baselines)
            .right("normal variation", |line| line.effect.during.noise.map_or(MISSING.to_owned(), factor));
    }
    let text = text.table().with_importance(Importance::Low, &["after", "runs"]);
    let mut text = text.with_importance(Importance::High, &["during", "answer"]);
    let kind_chars = if has_kinds { KIND_CHARS } else { 0 };
    let answer_chars = lines.iter().map(|line| line.answer().len() + kind_chars).max();
    text.name_chars_max = answer_chars.map(|chars| NAME_AND_ANSWER_CHARS.saturating_sub(chars));
    add_legends(&mut text, &lines);
    add_notes(&mut text, &lines);
    text.hint("use --format csv for full precision");
    text
}

/// Failures get lines only if there were any.
fn lines(rows: &[DeltaRow]) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    for metric in rows.iter().take(1).flat_map(|row| &row.effects).map(|effect| effect.metric) {
        if metric != Quantity::FAILED || rows.iter().any(|row| has_failures(row.effect(metric))) {
            lines.extend(rows.iter().map(|row| Line { row, effect: row.effect(metric) }));
        }
    }
    lines
}

fn has_failures(shares: &Effect) -> bool {
    let findings = shares.after.iter().chain([&shares.during]);
    findings.flat_map(|finding| [&finding.level, &finding.reference]).flatten().any(|share| share.value > 0.0)
}

/// Names a row by its run or label, and by what sets it apart from others with that name.
fn name(row: &DeltaRow, has_sweeps: bool) -> String {
    let repeats = &row.repeats;
    let mut name = match &row.run {
        Some(run) => run.clone(),
        None if has_sweeps => repeats.experiment.to_string(),
        None => repeats.experiment.within_sweep(),
    };
    if has_thirds(row) {
        name += ", thirds";
    }
    if repeats.leader_changes > 0 {
        name += ", leader changed";
    }
    name
}

fn has_thirds(row: &DeltaRow) -> bool {
    row.repeats.fault.is_none() && row.compared.is_some()
}

fn add_legends(text: &mut TextTable, lines: &[Line<'_>]) {
    if lines.iter().any(|line| line.row.compared == Some(RatioTo::Baselines)) {
        text.legend("no fault: before the fault; for a fault that lasts the whole run, its baselines");
    }
    if lines.iter().any(|line| line.row.compared.is_none()) {
        text.legend("a sweep's runs without a fault have their values under during; `analyze compare` compares them");
    }
    if lines.iter().any(|line| has_thirds(line.row)) {
        text.legend("thirds: runs without a fault, compared with their first third");
    }
    if lines.iter().flat_map(|line| line.effect.after.iter().chain([&line.effect.during])).any(Finding::is_lower_bound)
    {
        text.legend(NOTE_BOUND);
    }
    if lines.iter().any(|line| line.change().ends_with('?')) {
        text.legend(NOTE_UNSUPPORTED);
    }
    if lines.iter().any(|line| line.row.interval == Some(IntervalKind::WithinRun)) {
        text.legend(NOTE_WITHIN_RUN);
    }
    if lines.iter().any(Line::lacks_interval) {
        text.legend("-: an interval needs repeats, also of baselines, or before and during 3 s each, with about 1,000 requests for p99");
    }
    answers::explain(text, &lines.iter().filter_map(Line::judged).collect::<Vec<_>>());
}

fn add_notes(text: &mut TextTable, lines: &[Line<'_>]) {
    let floors = lines.chunk_by(|a, b| a.effect.metric == b.effect.metric).filter_map(|lines| {
        let floor = lines
            .iter()
            .filter(|line| line.row.is_total)
            .filter_map(|line| line.effect.during.noise)
            .reduce(f64::max)?;
        Some(format!("{} {}", lines[0].effect.during.quantity.title(), factor(floor)))
    });
    let floors: Vec<String> = floors.collect();
    if floors.is_empty() {
        text.note("normal variation is unknown; to measure it, record matching runs without a fault");
    } else {
        text.legend(&format!("normal variation without a fault: {}", floors.join(", ")));
    }
    for Line { row, effect } in lines.iter().filter(|line| line.effect.metric == Quantity::FAILED && line.row.is_total)
    {
        if let Some(range) = effect.during.level.as_ref().map(Level::range).and_then(shares_by_run) {
            let part = format!("{} {}", row.repeats.experiment, row.group.name);
            text.note(&format!("failed in {}: {range}", part.trim_end()));
        }
    }
    if lines.iter().any(|line| line.row.has_fixed_rate) {
        text.note(FIXED_RATE_NOTE);
    }
    if lines.iter().any(|line| line.effect.metric == Quantity::THROUGHPUT && drains_backlog(line.effect)) {
        text.note("at a fixed rate, higher throughput after a fault is a backlog that drains, not an improvement");
    }
}

fn drains_backlog(throughput: &Effect) -> bool {
    let [fall, rise] = [Some(&throughput.during), throughput.after.as_ref()].map(|finding| Some(finding?.ratio?.value));
    fall.is_some_and(|fall| fall < 1.0 / MARGIN) && rise.is_some_and(|rise| rise > MARGIN)
}

fn has_several<T: PartialEq>(mut values: impl Iterator<Item = T>) -> bool {
    values.next().is_some_and(|first| values.any(|value| value != first))
}

pub(super) fn percent(share: f64) -> String {
    if share == 0.0 { "0 %".to_owned() } else { format!("{:.2} %", share * 100.0) }
}
