//! The tables of `analyze verdict --overview`, which have every phase of each experiment.

#[cfg(test)]
mod tests;

use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::Pacing;
use terminal_text::{Importance, MISSING, TextTable};

use crate::compare::Harm;
use crate::compare::design::{group_curves, reading_order};
use crate::compare::overview::Experiment;
use crate::compare::series::strength_order;
use crate::observe::{Quantity, Unit};
use crate::text::{load, numbers};

/// What the numbers leave of a line of 120 characters.
const NAME_CHARS_MAX: usize = 30;

/// A column of numbers.
struct Column {
    heading: [&'static str; 2],
    phase: Phase,
    quantity: Quantity,
}

const fn column(above: &'static str, heading: &'static str, phase: Phase, quantity: Quantity) -> Column {
    Column { heading: [above, heading], phase, quantity }
}

const WITH_FAULT: [Column; 12] = [
    column("p99", "before", Phase::Before, Quantity::P99),
    column("p99", "during", Phase::During, Quantity::P99),
    column("p99", "after", Phase::After, Quantity::P99),
    column("median", "before", Phase::Before, Quantity::MEDIAN),
    column("median", "during", Phase::During, Quantity::MEDIAN),
    column("median", "after", Phase::After, Quantity::MEDIAN),
    column("failed", "before", Phase::Before, Quantity::FAILED),
    column("failed", "during", Phase::During, Quantity::FAILED),
    column("failed", "after", Phase::After, Quantity::FAILED),
    column("ops/s", "before", Phase::Before, Quantity::THROUGHPUT),
    column("ops/s", "during", Phase::During, Quantity::THROUGHPUT),
    column("ops/s", "after", Phase::After, Quantity::THROUGHPUT),
];

const WITHOUT_FAULT: [Column; 7] = [
    column("requests", "per s", Phase::During, Quantity::THROUGHPUT),
    column("requests", "failed", Phase::During, Quantity::FAILED),
    column("median", "ms", Phase::During, Quantity::MEDIAN),
    column("p99", "ms", Phase::During, Quantity::P99),
    column("CPU", "cores", Phase::During, Quantity::CPU),
    column("CPU", "us/request", Phase::During, Quantity::CPU_PER_REQUEST),
    column("memory", "MiB", Phase::During, Quantity::PEAK_MEMORY),
];

/// A table as text. The first column has names, all others numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Table {
    /// What it shows, without a full stop.
    pub caption: &'static str,
    /// The heading that each column shares with its neighbours, and its own.
    pub headings: Vec<[&'static str; 2]>,
    /// The rows of experiments, and the rows of controls and baselines.
    pub sections: [Vec<Vec<String>>; 2],
    /// What its marks and headings mean.
    pub legends: Vec<String>,
    /// What a reader must know about the numbers.
    pub notes: Vec<String>,
}

impl Table {
    fn new(caption: &'static str, columns: &[Column], experiments: &[&Experiment]) -> Self {
        let mut sections: [Vec<Vec<String>>; 2] = Default::default();
        for experiment in experiments {
            let cells = columns.iter().map(|column| cell(experiment, column));
            let row = [experiment.name()].into_iter().chain(cells).chain([experiment.runs.len().to_string()]);
            sections[usize::from(experiment.factors.role != Role::Experiment)].push(row.collect());
        }
        let mut levels = experiments
            .iter()
            .flat_map(|row| columns.iter().filter_map(|column| row.level(column.phase, column.quantity)));
        let bounds = levels.any(|level| level.is_lower_bound() && !level.has_failed_early()).then_some(
            "> marks a lower bound: in at least one run, the percentile falls among requests that timed out",
        );
        let headings = columns.iter().map(|column| column.heading);
        let headings = [["", "experiment"]].into_iter().chain(headings).chain([["", "runs"]]).collect();
        Self {
            caption,
            headings,
            sections,
            legends: bounds.map(str::to_owned).into_iter().collect(),
            notes: notes(experiments),
        }
    }

    /// Returns it without its caption.
    pub fn to_text(&self) -> TextTable {
        let rows = self.sections.concat();
        let mut table = TextTable::for_rows(&rows).text(self.headings[0][1], |row| row[0].clone());
        for (column, [above, heading]) in self.headings.iter().enumerate().skip(1) {
            table = table.right(heading, |row| row[column].clone()).under(above);
        }
        let table = table.table().with_importance(Importance::Low, &["after", "runs"]);
        TextTable {
            name_chars_max: Some(NAME_CHARS_MAX),
            legends: self.legends.clone(),
            notes: self.notes.clone(),
            ..table.with_importance(Importance::High, &["during", "failed"])
        }
    }
}

/// Returns a table of the experiments with a fault, and one of those without, as far as there are such experiments.
pub fn tables(experiments: &[(Experiment, Harm)]) -> Vec<Table> {
    let has_faults = experiments.iter().any(|(experiment, _)| experiment.has_fault());
    let mut sorted: Vec<_> = experiments.iter().collect();
    sorted.sort_by(|(a, _), (b, _)| {
        a.factors
            .label_order(&b.factors)
            .then_with(|| reading_order(&a.label, &b.label))
            .then(a.has_leader_change.cmp(&b.has_leader_change))
    });
    let (mut with_fault, others): (Vec<_>, Vec<_>) = sorted.into_iter().partition(|(experiment, _)| {
        has_faults && (experiment.has_fault() || experiment.factors.role != Role::Experiment)
    });
    with_fault.sort_by_key(|(_, harm)| harm);
    let [ranked, others] =
        [with_fault, others].map(|rows| rows.into_iter().map(|(experiment, _)| experiment).collect::<Vec<_>>());
    let ranked = gather_curves(&ranked);
    let mut tables = Vec::new();
    if !ranked.is_empty() {
        // Requests rarely fail before a fault, and the table is wide enough without that column.
        let mut failed_before =
            ranked.iter().filter_map(|experiment| experiment.level(Phase::Before, Quantity::FAILED));
        let mut columns = Vec::from(WITH_FAULT);
        if failed_before.all(|level| level.value == 0.0) {
            columns.retain(|column| column.phase != Phase::Before || column.quantity != Quantity::FAILED);
        }
        tables.push(Table::new(
            "Response time in milliseconds, failures and throughput; the worst series first",
            &columns,
            &ranked,
        ));
    }
    tables.extend(without_fault(&others));
    tables
}

/// Lists each curve by strength, at the place of its worst experiment.
fn gather_curves<'a>(ranked: &[&'a Experiment]) -> Vec<&'a Experiment> {
    let mut in_reading_order: Vec<_> = ranked.iter().copied().enumerate().collect();
    in_reading_order.sort_by(|(_, own), (_, other)| own.factors.reading_order(&other.factors));
    let mut places: Vec<usize> = (0..ranked.len()).collect();
    for curve in group_curves(in_reading_order, |(_, experiment)| &experiment.factors) {
        let worst = curve.iter().map(|&(rank, _)| rank).min().expect("a curve is not empty");
        for (rank, _) in curve {
            places[rank] = worst;
        }
    }
    let mut rows: Vec<_> = places.into_iter().zip(ranked.iter().copied()).collect();
    rows.sort_by(|(own_place, own), (other_place, other)| {
        own_place.cmp(other_place).then_with(|| strength_order(&own.factors, own.factors.value, other.factors.value))
    });
    rows.into_iter().map(|(_, experiment)| experiment).collect()
}

/// Returns the table of experiments that have no fault, if there are any.
fn without_fault(experiments: &[&Experiment]) -> Option<Table> {
    if experiments.is_empty() {
        return None;
    }
    let mut table = Table::new("Runs without a fault", &WITHOUT_FAULT, experiments);
    table.legends.push("CPU is the time of all members together, and memory the peak of the largest one".to_owned());
    Some(table)
}

fn cell(experiment: &Experiment, column: &Column) -> String {
    let Some(level) = experiment.level(column.phase, column.quantity) else { return MISSING.to_owned() };
    if level.has_failed_early() {
        return "failed".to_owned();
    }
    let number = match column.quantity.unit() {
        Unit::Ms => numbers::milliseconds(level.value),
        Unit::Share => numbers::value(Unit::Share, level.value),
        Unit::Cores => format!("{:.2}", level.value),
        unit => numbers::number_and_unit(unit, level.value, 0).0,
    };
    if level.is_lower_bound() { format!(">{number}") } else { number }
}

/// Returns what a reader must know about the numbers of these experiments, in any format.
fn notes(experiments: &[&Experiment]) -> Vec<String> {
    let mut notes = Vec::new();
    if experiments.iter().any(|experiment| !experiment.baselines.is_empty()) {
        notes.push("for a fault that lasts the whole run, `before` shows its baselines".to_owned());
    }
    let workloads = experiments.iter().map(|experiment| experiment.workload());
    if workloads.clone().any(|workload| workload.pacing != Pacing::Closed) {
        notes.push(load::FIXED_RATE_NOTE.to_owned());
    }
    if workloads.clone().any(|workload| workload.is_pinned_closed_loop()) {
        notes.push(load::PINNED_NOTE.to_owned());
    }
    if workloads.clone().any(|workload| workload.app.is_some() || workload.has_other_clients()) {
        notes.push(
            "this table does not cover all clients; the verdict also judges applications, leases, locks and watches"
                .to_owned(),
        );
    }
    notes.extend(experiments.iter().filter_map(|experiment| {
        let range = numbers::shares_by_run(experiment.level(Phase::During, Quantity::FAILED)?.range())?;
        Some(format!("failed in {}: {range}", experiment.name()))
    }));
    notes
}
