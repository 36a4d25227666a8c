//! Lays out the values of a series of strengths, or of a single experiment, below those without the fault.

use run_folder::phases::Phase;
use run_folder::spec::Pacing;
use terminal_text::{Importance, MISSING, TextTable};

use super::harms;
use super::variants::NO_FAULT;
use crate::compare::Level;
use crate::compare::overview::RunLevels;
use crate::compare::series::{JudgedExperiment, Series, scale};
use crate::observe::{MARGIN, Quantity, Unit};
use crate::text::numbers;

/// Healthy tails differ by this factor.
const TAIL_MARGIN: f64 = 2.0;
/// A wider table continues in another block.
pub(super) const CHARS_MAX: usize = 80;
const THROUGHPUT: &str = "ops/s";
/// Names the row of the references in a series of strengths.
pub(super) const NO_STRENGTH: &str = "none";
pub(super) const KEPT: &str = "kept";
const SLOWEST_CLIENTS: &str = "slowest clients kept";
pub(super) const SLOW_MEMBER: &str = "through the slow member";
pub(super) const LATE: &str = "late";
pub(super) const DISTURBED: &str = "disturbed";
const MAIN: [(&str, Quantity); 4] = [
    ("median", Quantity::MEDIAN),
    ("p99", Quantity::P99),
    ("failed", Quantity::FAILED),
    (THROUGHPUT, Quantity::THROUGHPUT),
];
const RESOURCES: [(&str, Quantity); 3] =
    [("CPU", Quantity::CPU), ("CPU/request", Quantity::CPU_PER_REQUEST), ("memory", Quantity::PEAK_MEMORY)];

enum Row<'a> {
    /// The references of all steps.
    Reference,
    Recorded(usize, &'a JudgedExperiment<'a>),
    Missing(usize),
}

/// Names a step by its strength, or else by its label.
pub(super) fn step_name(series: &Series<'_>, index: usize) -> String {
    let step = &series.steps[index];
    let Some(strength) = step.strength else { return step.parts[0].experiment.label.clone() };
    let unit = match scale(series.first().factors()).map(|scale| scale.unit) {
        Some("percent") => "%",
        Some("mbit_per_s") => "Mbit/s",
        _ => "ms",
    };
    format!("{} {unit}", (strength * 1e4).round() / 1e4)
}

pub(super) fn build(series: &Series<'_>) -> TextTable {
    let rows = rows(series);
    let first = series.first();
    let heading = match first.factors().condition.faults.first() {
        Some(fault) if series.is_curve() => fault.effect.kind().to_owned(),
        _ => "experiment".to_owned(),
    };
    let mut table = TextTable::for_rows(&rows).text(&heading, |row| row_name(series, row));
    for (heading, quantity) in MAIN {
        table = table.right(heading, |row| cell(series, row, quantity));
    }
    if is_disturbed(series) {
        table = table.right(DISTURBED, |row| disturbed_cell(series, row));
    }
    if series.parts().any(is_closed_loop) && first.experiment.has_fault() {
        table = table.right(KEPT, recorded(|part| kept_share(part, Quantity::THROUGHPUT)));
    }
    if series.parts().any(is_pinned) && first.experiment.has_fault() {
        // Clients that are not pinned all fare alike.
        let quantity = |part: &JudgedExperiment<'_>| {
            if is_pinned(part) { Quantity::PINNED_THROUGHPUT } else { Quantity::THROUGHPUT }
        };
        table = table.right(SLOWEST_CLIENTS, recorded(|part| kept_share(part, quantity(part))));
    }
    if harms::shows_slow_member(series) {
        for (heading, quantity) in &MAIN[..3] {
            table = table.right(heading, recorded(|part| slow_member_cell(part, *quantity))).under(SLOW_MEMBER);
        }
    }
    for column in harms::columns(series) {
        table = table.right(&harms::heading(column), recorded(|part| harms::cell(part, column)));
    }
    if series.parts().any(|part| harms::late_share(part).is_some()) {
        table = table.right(LATE, recorded(|part| harms::late_share(part).unwrap_or_default()));
    }
    if !first.experiment.has_fault() {
        for (heading, quantity) in RESOURCES {
            table = table.right(heading, |row| cell(series, row, quantity));
        }
    }
    if series.parts().any(|part| part.manifests.len() != first.manifests.len()) {
        table = table.right("runs", recorded(|part| part.manifests.len().to_string()));
    }
    let table = table.table().with_importance(Importance::Low, &RESOURCES.map(|(heading, _)| heading));
    table.with_importance(Importance::High, &["failed", SLOWEST_CLIENTS, SLOW_MEMBER, DISTURBED])
}

/// Divides a wide table after its main numbers, and the doubt about them. Tables with groups of rows are made to fit.
pub(super) fn to_blocks(table: &TextTable) -> Vec<TextTable> {
    if table.rows.iter().any(|row| row.group.is_some()) {
        return vec![table.clone()];
    }
    let last = table.columns.iter().rposition(|column| [THROUGHPUT, DISTURBED].contains(&column.heading.as_str()));
    table.to_blocks(CHARS_MAX, last.map_or(table.columns.len(), |last| last + 1))
}

/// Makes a column whose cells are empty in rows without runs of their own.
fn recorded(cell: impl Fn(&JudgedExperiment<'_>) -> String) -> impl Fn(&Row<'_>) -> String {
    move |row| match row {
        Row::Recorded(_, part) => cell(part),
        Row::Reference | Row::Missing(_) => String::new(),
    }
}

fn is_disturbed(series: &Series<'_>) -> bool {
    rows(series).iter().any(|row| !disturbed_cell(series, row).is_empty())
}

/// The time before a fault belongs to the fault's row.
fn disturbed_cell(series: &Series<'_>, row: &Row<'_>) -> String {
    match row {
        Row::Reference => describe_disturbance(series.parts().flat_map(|part| &part.experiment.baselines), true),
        Row::Recorded(_, part) => describe_disturbance(part.experiment.runs.iter(), false),
        Row::Missing(_) => String::new(),
    }
}

/// Says how many runs were disturbed, if any were. Baselines that are `is_pooled` from several steps cannot be counted.
pub(super) fn describe_disturbance<'a>(runs: impl Iterator<Item = &'a RunLevels>, is_pooled: bool) -> String {
    let runs: Vec<_> = runs.collect();
    match runs.iter().filter(|run| run.is_disturbed).count() {
        0 => String::new(),
        disturbed if disturbed == runs.len() => "yes".to_owned(),
        _ if is_pooled => "in part".to_owned(),
        disturbed => format!("{disturbed} of {}", runs.len()),
    }
}

/// If all requests went through the slow member, they are the total.
fn slow_member_cell(part: &JudgedExperiment<'_>, quantity: Quantity) -> String {
    let experiment = &part.experiment;
    let is_total = experiment.manifest.spec.target_has_clients() == Some(true)
        && !experiment.workload().attachment.uses_all_members();
    let level =
        if is_total { experiment.level(Phase::During, quantity) } else { experiment.slow_member_level(quantity) };
    level.map_or(MISSING.to_owned(), |level| numbers::cell(quantity, &level))
}

/// Returns the experiment of each row of [`build`].
pub(super) fn experiments(series: &Series<'_>) -> Vec<Option<String>> {
    let names = rows(series).into_iter().map(|row| match row {
        Row::Recorded(_, part) => Some(part.experiment.label.clone()),
        Row::Reference | Row::Missing(_) => None,
    });
    names.collect()
}

fn is_closed_loop(part: &JudgedExperiment<'_>) -> bool {
    part.experiment.workload().pacing == Pacing::Closed
}

fn is_pinned(part: &JudgedExperiment<'_>) -> bool {
    part.experiment.workload().is_pinned_closed_loop()
}

fn rows<'a>(series: &Series<'a>) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    if !references(series, Quantity::MEDIAN).is_empty() {
        rows.push(Row::Reference);
    }
    for (index, step) in series.steps.iter().enumerate() {
        rows.extend(step.parts.iter().map(|part| Row::Recorded(index, part)));
        if step.parts.is_empty() {
            rows.push(Row::Missing(index));
        }
    }
    rows
}

fn row_name(series: &Series<'_>, row: &Row<'_>) -> String {
    match *row {
        Row::Reference if series.is_curve() => NO_STRENGTH.to_owned(),
        Row::Reference => NO_FAULT.to_owned(),
        Row::Recorded(step, part) if part.experiment.has_leader_change => {
            format!("{}, leader changed", step_name(series, step))
        }
        Row::Recorded(step, _) => step_name(series, step),
        Row::Missing(step) => format!("{}, missing", step_name(series, step)),
    }
}

fn cell(series: &Series<'_>, row: &Row<'_>, quantity: Quantity) -> String {
    let text = match row {
        Row::Reference => reference_cell(&references(series, quantity), quantity),
        Row::Recorded(_, part) => {
            part.experiment.level(Phase::During, quantity).map(|level| numbers::cell(quantity, &level))
        }
        Row::Missing(_) => None,
    };
    // The heading has this unit.
    text.map_or(MISSING.to_owned(), |text| text.replace("/s", ""))
}

fn references(series: &Series<'_>, quantity: Quantity) -> Vec<Level> {
    series.parts().filter_map(|part| part.experiment.level(Phase::Before, quantity)).collect()
}

/// Returns one value if the references of the steps agree, and otherwise their range.
pub(super) fn reference_cell(references: &[Level], quantity: Quantity) -> Option<String> {
    let lowest = references.iter().min_by(|a, b| a.value.total_cmp(&b.value))?;
    let highest = references.iter().max_by(|a, b| a.value.total_cmp(&b.value))?;
    let margin = if quantity == Quantity::P99 { TAIL_MARGIN } else { MARGIN };
    if highest.value <= margin * lowest.value {
        let pooled = Level::new(quantity, references.iter().flat_map(|level| level.observations.clone()).collect())?;
        Some(numbers::cell(quantity, &pooled))
    } else if highest.is_lower_bound() {
        Some(format!("{} to {}", numbers::cell(quantity, lowest), numbers::cell(quantity, highest)))
    } else {
        Some(numbers::range(quantity.unit(), (lowest.value, highest.value)))
    }
}

fn kept_share(part: &JudgedExperiment<'_>, quantity: Quantity) -> String {
    let ratio = part.finding(quantity).and_then(|finding| finding.ratio);
    ratio.map_or(MISSING.to_owned(), |ratio| numbers::value(Unit::Share, ratio.value))
}
