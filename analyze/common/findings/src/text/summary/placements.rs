//! The one table of a closed loop that crosses the strengths of a fault with where it and the clients are.

use terminal_text::{MISSING, TextTable};

use super::Section;
use super::table::{reference_cell, step_name};
use crate::claims::relevance::distinct_harms;
use crate::compare::design::{Setting, choice_order};
use crate::compare::series::{JudgedExperiment, Series, strength_order};
use crate::compare::{Finding, Level};
use crate::observe::entry::Rank;
use crate::observe::{Quantity, Unit};
use crate::text::{numbers, settings};

/// So many strengths fit next to each other with their intervals, and without them.
const COLUMNS_WITH_INTERVALS: usize = 3;
const COLUMNS_WITHOUT_INTERVALS: usize = 7;
pub(super) const WORST_MEMBER: &str = "worst member alone";
pub(super) const DISTURBED_MARK: &str = "!";

/// The throughput of all clients of a curve, or of those of the member that fared worst.
type Row<'a> = (&'a Series<'a>, Quantity);

/// Whether the table of placements lacks something about a curve, which then keeps its own table too.
pub(super) fn needs_own_table(curve: &Series<'_>) -> bool {
    let has_other_harm = |part: &JudgedExperiment<'_>| {
        let harms = distinct_harms(&part.findings.iter().collect::<Vec<_>>());
        harms.iter().any(|harm| !matches!(harm.quantity.rank(), Rank::Speed | Rank::Group | Rank::Stall))
    };
    curve.is_incomplete || curve.parts().any(|part| part.experiment.has_leader_change || has_other_harm(part))
}

/// Returns the table of related curves, in several sections if it has many strengths.
pub(super) fn sections(mut curves: Vec<&Series<'_>>) -> Vec<Section> {
    curves.sort_by(|a, b| choice_order(std::slice::from_ref(&a.shared), std::slice::from_ref(&b.shared)));
    let mut rows: Vec<Row<'_>> = Vec::new();
    for &curve in &curves {
        rows.push((curve, Quantity::THROUGHPUT));
        if curve.first().experiment.workload().is_pinned_closed_loop() {
            rows.push((curve, Quantity::PINNED_THROUGHPUT));
        }
    }
    let parts = curves.iter().flat_map(|curve| curve.parts());
    let has_repeats = parts.clone().any(|part| part.manifests.len() > 1);
    let references: Vec<Level> =
        parts.filter_map(|part| part.finding(Quantity::THROUGHPUT)?.reference.clone()).collect();
    let usual =
        reference_cell(&references, Quantity::THROUGHPUT).map(|usual| format!("Without the fault, it was {usual}."));
    let interval = if has_repeats { ", with its 95 % interval" } else { "" };
    let kind = curves[0].first().factors().condition.faults[0].effect.kind();

    let strengths = list_strengths(&curves);
    let blocks = strengths.chunks(if has_repeats { COLUMNS_WITH_INTERVALS } else { COLUMNS_WITHOUT_INTERVALS });
    let sections = blocks.map(|strengths| {
        let mut table = TextTable::for_groups(&rows, |(curve, _)| settings::list(&split_settings(curve).0));
        table = table.text(&settings::heading(&split_settings(curves[0]).1), name_row);
        for (strength, name) in strengths {
            table = table.right(name, |row| cell(row, *strength)).under(kind);
        }
        let mut table = table.table();
        table.rows.iter_mut().for_each(|row| row.group = row.group.take().filter(|group| !group.is_empty()));
        Section {
            title: format!("Share of the throughput that the clients kept{interval}"),
            sentences: usual.clone().unwrap_or_default(),
            table,
            ..Section::default()
        }
    });
    sections.collect()
}

/// Returns the strengths of all curves with their names, the mildest first.
fn list_strengths(curves: &[&Series<'_>]) -> Vec<(Option<f64>, String)> {
    let mut strengths = Vec::new();
    for curve in curves {
        strengths.extend(curve.steps.iter().enumerate().map(|(index, step)| (step.strength, step_name(curve, index))));
    }
    strengths.sort_by(|(a, _), (b, _)| strength_order(curves[0].first().factors(), *a, *b));
    strengths.dedup();
    strengths
}

/// Returns the settings of a curve's group of rows, and the last one, which names its row.
fn split_settings(curve: &Series<'_>) -> (Vec<Setting>, Vec<Setting>) {
    let mut shared = curve.shared.clone();
    let own = shared.split_off(shared.len() - 1);
    (shared, own)
}

fn name_row(&(curve, quantity): &Row<'_>) -> String {
    if quantity == Quantity::PINNED_THROUGHPUT {
        format!("    {WORST_MEMBER}")
    } else {
        format!("  {}", settings::cell(&split_settings(curve).1))
    }
}

/// Repeats with a leader change are left to the curve's own table.
fn cell(&(curve, quantity): &Row<'_>, strength: Option<f64>) -> String {
    let step = curve.steps.iter().find(|step| step.strength == strength);
    let part = step.and_then(|step| step.parts.iter().find(|part| !part.experiment.has_leader_change));
    let text = part.and_then(|part| {
        let mark = if part.experiment.is_disturbed() { DISTURBED_MARK } else { "" };
        Some(describe_share(part.finding(quantity)?)? + mark)
    });
    text.unwrap_or_else(|| MISSING.to_owned())
}

/// Gives the share that was kept, as in `31 % (30 to 32)`.
fn describe_share(finding: &Finding) -> Option<String> {
    let share = numbers::value(Unit::Share, finding.known_ratio()?.value);
    let Some((low, high)) = finding.ratio_interval().filter(|_| finding.runs > 1) else { return Some(share) };
    // Rounding outwards keeps the ends apart.
    Some(format!("{share} ({} to {})", (100.0 * low).floor(), (100.0 * high).ceil()))
}
