//! The tables that summarise a sweep, at its end and at the top of its report. Their numbers come from the verdict.

use std::cmp::Ordering;

use run_folder::manifest::Role;
use run_folder::phases::Phase;

use crate::resources::Resources;
use crate::text::numbers;
use crate::{Level, Observation, Observations, PhaseLevels, Quantity, Unit};

const PHASES: [Phase; 3] = [Phase::Before, Phase::During, Phase::After];
const MISSING: &str = "-";

/// What the tables need of a run.
#[derive(Debug, Clone, Default)]
pub struct RunLevels {
    /// In the order of [`PHASES`].
    phases: [Option<PhaseLevels>; PHASES.len()],
    resources: Resources,
}

impl RunLevels {
    /// Collects the phases of a run. All of a run without a fault counts as [`Phase::During`].
    pub fn new(has_fault: bool, levels: impl Fn(Phase) -> Option<PhaseLevels>, resources: Resources) -> Self {
        Self { phases: if has_fault { PHASES.map(levels) } else { [None, levels(Phase::All), None] }, resources }
    }

    fn observe(&self, phase: Phase, quantity: Quantity) -> Option<Observation> {
        let levels = self.phases[PHASES.iter().position(|known| *known == phase)?].as_ref()?;
        match quantity {
            Quantity::Cpu => self.resources.cpu_cores.map(Observation::new),
            Quantity::CpuPerRequest => self.resources.cpu_us_per_request(levels.ops_per_s?).map(Observation::new),
            Quantity::PeakMemory => self.resources.memory_peak_mib.map(Observation::new),
            _ => Observations::from_phase(levels, true).get(quantity).cloned(),
        }
    }
}

/// The repeats of a label, either all with or all without a leader change.
#[derive(Debug, Clone)]
pub struct Experiment {
    /// The runs' label.
    pub label: String,
    /// Their purpose.
    pub role: Role,
    /// Whether they have a fault.
    pub has_fault: bool,
    /// Whether the leader changed in them.
    pub has_leader_change: bool,
    /// One for each repeat.
    pub runs: Vec<RunLevels>,
}

impl Experiment {
    /// Returns the label, with whatever sets these runs apart.
    pub fn name(&self) -> String {
        let change = if self.has_leader_change { ", leader changed" } else { "" };
        format!("{}{change}{}", self.label, if self.role == Role::Control { " (control)" } else { "" })
    }

    /// Pools a quantity of a phase over the repeats.
    pub fn level(&self, phase: Phase, quantity: Quantity) -> Option<Level> {
        Level::new(quantity, self.runs.iter().filter_map(|run| run.observe(phase, quantity)).collect())
    }

    /// Returns the highest share of failures and the highest p99 from the start of the fault on.
    fn harm(&self) -> [f64; 2] {
        [Quantity::Failed, Quantity::P99].map(|quantity| {
            PHASES[1..]
                .iter()
                .filter_map(|&phase| self.level(phase, quantity))
                .map(|level| level.value)
                .fold(0.0, f64::max)
        })
    }

    fn cell(&self, column: &Column) -> String {
        let Some(level) = self.level(column.phase, column.quantity) else { return MISSING.to_owned() };
        if level.has_failed_early() {
            return "failed".to_owned();
        }
        let number = match column.quantity.unit() {
            Unit::Ms => numbers::milliseconds(level.value),
            Unit::Share => numbers::value(Unit::Share, level.value),
            Unit::Cores => format!("{:.2}", level.value),
            _ => format!("{:.0}", level.value),
        };
        if level.is_lower_bound() { format!(">{number}") } else { number }
    }
}

/// A column of numbers.
struct Column {
    heading: [&'static str; 2],
    phase: Phase,
    quantity: Quantity,
}

const fn column(above: &'static str, heading: &'static str, phase: Phase, quantity: Quantity) -> Column {
    Column { heading: [above, heading], phase, quantity }
}

const WITH_FAULT: [Column; 9] = [
    column("p99", "before", Phase::Before, Quantity::P99),
    column("p99", "during", Phase::During, Quantity::P99),
    column("p99", "after", Phase::After, Quantity::P99),
    column("median", "before", Phase::Before, Quantity::Median),
    column("median", "during", Phase::During, Quantity::Median),
    column("median", "after", Phase::After, Quantity::Median),
    column("failed", "during", Phase::During, Quantity::Failed),
    column("failed", "after", Phase::After, Quantity::Failed),
    column("ops/s", "during", Phase::During, Quantity::Throughput),
];

const WITHOUT_FAULT: [Column; 7] = [
    column("requests", "per s", Phase::During, Quantity::Throughput),
    column("requests", "failed", Phase::During, Quantity::Failed),
    column("median", "ms", Phase::During, Quantity::Median),
    column("p99", "ms", Phase::During, Quantity::P99),
    column("CPU", "cores", Phase::During, Quantity::Cpu),
    column("CPU", "us/request", Phase::During, Quantity::CpuPerRequest),
    column("memory", "MiB", Phase::During, Quantity::PeakMemory),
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
    /// What a reader must know about the numbers.
    pub notes: Vec<String>,
}

impl Table {
    fn new(caption: &'static str, columns: &[Column], experiments: &[&Experiment]) -> Self {
        let mut sections: [Vec<Vec<String>>; 2] = Default::default();
        for experiment in experiments {
            let cells = columns.iter().map(|column| experiment.cell(column));
            let row = [experiment.name()].into_iter().chain(cells).chain([experiment.runs.len().to_string()]);
            sections[usize::from(experiment.role != Role::Experiment)].push(row.collect());
        }
        let mut levels = experiments
            .iter()
            .flat_map(|row| columns.iter().filter_map(|column| row.level(column.phase, column.quantity)));
        let bounds = levels
            .any(|level| level.is_lower_bound() && !level.has_failed_early())
            .then_some("> marks a lower bound: the percentile falls among requests that timed out");
        let headings = columns.iter().map(|column| column.heading);
        let headings = [["", "experiment"]].into_iter().chain(headings).chain([["", "runs"]]).collect();
        let ranges = experiments.iter().filter_map(|experiment| {
            let range = numbers::shares_by_run(experiment.level(Phase::During, Quantity::Failed)?.range())?;
            Some(format!("failed in {}: {range}", experiment.name()))
        });
        Self { caption, headings, sections, notes: bounds.map(str::to_owned).into_iter().chain(ranges).collect() }
    }
}

/// Returns a table of the experiments with a fault, and one of those without, as far as there are any.
pub fn tables(experiments: &[Experiment]) -> Vec<Table> {
    let has_faults = experiments.iter().any(|experiment| experiment.has_fault);
    let mut sorted = Vec::from_iter(experiments);
    sorted.sort_by(|a, b| reading_order(&a.label, &b.label).then(a.has_leader_change.cmp(&b.has_leader_change)));
    let (with_fault, without_fault): (Vec<_>, Vec<_>) = sorted
        .into_iter()
        .partition(|experiment| has_faults && (experiment.has_fault || experiment.role != Role::Experiment));
    let mut tables = Vec::new();
    if !with_fault.is_empty() {
        let mut ranked = Vec::from_iter(with_fault.into_iter().map(|experiment| (experiment.harm(), experiment)));
        ranked.sort_by(|(a, _), (b, _)| b[0].total_cmp(&a[0]).then(b[1].total_cmp(&a[1])));
        let ranked = Vec::from_iter(ranked.into_iter().map(|(_, experiment)| experiment));
        tables.push(Table::new("Response time in milliseconds, worst first", &WITH_FAULT, &ranked));
    }
    if !without_fault.is_empty() {
        let mut table = Table::new("Runs without a fault", &WITHOUT_FAULT, &without_fault);
        table.notes.push("CPU is the time of all members together, and memory the peak of the largest one".to_owned());
        tables.push(table);
    }
    tables
}

/// Orders labels for reading: by words, and by value where they contain numbers, so that `delay20` comes before
/// `delay100`.
pub fn reading_order(a: &str, b: &str) -> Ordering {
    words_and_numbers(a).cmp(&words_and_numbers(b)).then_with(|| a.cmp(b))
}

fn words_and_numbers(text: &str) -> Vec<(String, u64)> {
    let mut parts = vec![(String::new(), 0_u64)];
    for c in text.chars() {
        let last = parts.last_mut().expect("there is always a part");
        match c.to_digit(10) {
            Some(digit) => last.1 = last.1.saturating_mul(10).saturating_add(digit.into()),
            None if last.1 > 0 => parts.push((c.to_string(), 0)),
            None => last.0.push(c),
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use stats::sorted::{Sorted, Values};

    use super::*;
    use crate::ResponseTimes;

    fn times(count: u64, ms: i64) -> Sorted {
        let mut values = Values::default();
        (0..count).for_each(|_| values.push(ms * 1_000_000));
        Sorted::new(values)
    }

    /// Returns repeats of 100 requests, of which `failed` time out after 5 s.
    fn experiment(label: &str, role: Role, failed: u64, runs_ms: &[i64]) -> Experiment {
        let runs = runs_ms.iter().map(|&ms| {
            let times = ResponseTimes::new(&times(100 - failed, ms), &times(failed, 5000), 5000.0);
            let levels = PhaseLevels { due: 100, ok: 100 - failed, times, ..PhaseLevels::default() };
            RunLevels::new(true, |phase| (phase == Phase::During).then(|| levels.clone()), Resources::default())
        });
        Experiment { label: label.to_owned(), role, has_fault: true, has_leader_change: false, runs: runs.collect() }
    }

    #[test]
    fn failures_come_first_and_turn_percentiles_into_bounds() {
        let tables = tables(&[
            experiment("null", Role::Control, 0, &[900]),
            experiment("a", Role::Experiment, 0, &[100, 400]),
            experiment("b", Role::Experiment, 10, &[4]),
            experiment("c", Role::Experiment, 63, &[1687]),
        ]);
        let rows = Vec::from_iter(tables[0].sections.iter().flatten().map(|row| row.join(" ")));
        let expected = [
            "c - >5000 - - >5000 - 63 % - - 1",
            "b - >5000 - - 4.0 - 10 % - - 1",
            "a - 200 - - 200 - 0 % - - 2",
            "null (control) - 900 - - 900 - 0 % - - 1",
        ];
        assert_eq!(rows, expected);
    }
}
