//! Lays out variants side by side: a column for each, and a row for each quantity.

use run_folder::operation::Kind;
use terminal_text::{Importance, MISSING, TextTable};

use super::table::{CHARS_MAX, describe_disturbance, reference_cell};
use super::{Cell, VariantRow, harms};
use crate::claims::side_by_side::{Difference, Row, SideBySide, Strictness, Topic};
use crate::compare::Level;
use crate::compare::column::Column;
use crate::compare::design::Choice;
use crate::compare::series::{Series, Step};
use crate::observe::groups::Part;
use crate::observe::{Quantity, Subject, Unit};
use crate::text::{numbers, operation_noun, settings};

pub(super) const NO_FAULT: &str = "no fault";
/// The topic of the lines that qualify the numbers.
const RUNS: &str = "runs";

/// A series of variants, and the rows of its table.
pub(super) struct VariantTable<'a> {
    pub(super) series: Series<'a>,
    pub(super) comparison: SideBySide,
    /// Whether a column has the ratio of the second variant to the first.
    has_changes: bool,
}

/// A row as text.
struct Line {
    topic: String,
    title: String,
    reference: String,
    /// One for each variant.
    cells: Vec<String>,
    /// The ratio of the second to the first, if it is known.
    change: String,
    mark: &'static str,
    /// Whether it stays if the variants become the rows.
    is_notable: bool,
}

impl Difference {
    /// Returns the name in exports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NotFound => "not found",
            Self::MayBeChance => "may be chance",
            Self::Established => "established",
        }
    }

    pub(super) fn mark(self) -> &'static str {
        match self {
            Self::NotFound => "",
            Self::MayBeChance => "?",
            Self::Established => "*",
        }
    }
}

impl<'a> VariantTable<'a> {
    /// Pools the repeats with and without a leader change, because that may be the difference.
    pub(super) fn new(series: Series<'a>, strictness: Strictness) -> Self {
        let columns = series.steps.iter().filter_map(|step| Column::pool(step.parts.iter().map(|part| &part.column)));
        Self { comparison: SideBySide::new(&columns.collect::<Vec<_>>(), strictness), series, has_changes: false }
    }

    /// Leaves out the values without the fault, for variants that need not share them, such as runs on two machines. Two
    /// variants get their ratio instead.
    pub(super) fn without_references(mut self) -> Self {
        self.has_changes = self.series.steps.len() == 2;
        self.comparison.rows.iter_mut().for_each(|row| row.references.clear());
        self
    }

    /// Returns the table, and the experiment of each row if the variants had to become the rows.
    pub(super) fn build(&self) -> (TextTable, Vec<Option<String>>) {
        let rows = self.comparison.rows.iter().map(|row| self.line(row));
        let mut lines: Vec<_> = rows.chain(self.lines_about_runs()).collect();
        // The values without the fault give way first.
        for has_references in [has_references(&lines), false] {
            let table = self.with_variants_as_columns(&lines, has_references);
            if table.to_string().lines().all(|line| line.chars().count() <= CHARS_MAX) {
                return (table, Vec::new());
            }
        }
        if self.comparison.rows.iter().any(Row::is_notable) {
            lines.retain(|line| line.is_notable);
        }
        self.with_variants_as_rows(&lines)
    }

    /// Returns the values for an export.
    pub(super) fn rows(&self) -> Vec<VariantRow> {
        let rows = self.comparison.rows.iter().map(|row| {
            let levels = row.levels.iter().cloned();
            VariantRow {
                name: self.export_name(row),
                title: format!("{}, {}", self.describe_topic(row.topic), title(row.quantity)),
                quantity: row.quantity,
                is_part: matches!(row.topic, Topic::Part(_)),
                cells: levels
                    .map(|level| level.map(|level| Cell { text: cell(row.quantity, &level), level }))
                    .collect(),
                reference: pool_references(row),
                difference: row.difference,
                findings: row.findings.clone(),
            }
        });
        rows.collect()
    }

    fn export_name(&self, row: &Row) -> String {
        let Topic::Part(Part { kind, is_through_slow_member }) = row.topic else { return row.quantity.name() };
        let member = if is_through_slow_member { "slow_member_" } else { "" };
        let kind = if self.is_any_get(kind) { "read" } else { kind.as_str() };
        format!("{member}{kind}_{}", row.quantity.name())
    }

    fn is_any_get(&self, kind: Kind) -> bool {
        self.comparison.has_alternative_gets && kind == Kind::Get
    }

    fn has_serializable_gets(&self) -> bool {
        self.series.parts().any(|part| part.experiment.workload().has(Kind::GetSerializable))
    }

    fn with_variants_as_columns(&self, lines: &[Line], has_references: bool) -> TextTable {
        let (last, others) = self.series.steps[0].choices.split_last().expect("variants have a setting");
        // With several settings, the last one heads the columns, below the values of the others.
        let corner = if others.is_empty() { String::new() } else { format!("{}:", settings::heading(last)) };
        let mut table = TextTable::for_groups(lines, |line| line.topic.clone());
        table = table.text(&corner, |line| format!("  {}", line.title));
        if has_references {
            table = table.right(NO_FAULT, |line| line.reference.clone());
        }
        for (index, step) in self.series.steps.iter().enumerate() {
            let (own, shared) = step.choices.split_at(others.len());
            let above = if own.is_empty() { settings::heading(last) } else { settings::list(&own.concat()) };
            table = table.right(&settings::cell(&shared[0]), |line| line.cells[index].clone()).under(&above);
        }
        if self.has_changes {
            table = table.right("change", |line| line.change.clone());
        }
        let mut table = table.text("", |line| line.mark.to_owned()).table();
        table.columns.iter_mut().for_each(|column| column.importance = Importance::High);
        table.with_importance(Importance::Low, &[NO_FAULT])
    }

    fn with_variants_as_rows(&self, lines: &[Line]) -> (TextTable, Vec<Option<String>>) {
        let steps = &self.series.steps;
        let reference = has_references(lines).then_some(None);
        let rows: Vec<Option<usize>> = reference.into_iter().chain((0..steps.len()).map(Some)).collect();
        let mut table = TextTable::for_rows(&rows);
        for (dimension, choice) in steps[0].choices.iter().enumerate() {
            table = table
                .text(&settings::heading(choice), |row| name_row(row.map(|row| &steps[row].choices[..]), dimension));
        }
        for line in lines {
            let heading = format!("{} {}", line.title, line.mark);
            table = table.right(heading.trim_end(), |row| row.map_or(&line.reference, |row| &line.cells[row]).clone());
            table = table.under(&line.topic);
        }
        let experiments = rows.iter().map(|row| row.map(|row| steps[row].parts[0].experiment.label.clone()));
        (table.table(), experiments.collect())
    }

    fn line(&self, row: &Row) -> Line {
        let cells =
            row.levels.iter().map(|level| level.as_ref().map_or(MISSING.to_owned(), |level| cell(row.quantity, level)));
        Line {
            topic: self.describe_topic(row.topic),
            title: title(row.quantity),
            reference: reference_cell(&row.references, row.quantity).unwrap_or_default(),
            cells: cells.collect(),
            change: describe_change(row).unwrap_or_default(),
            mark: row.difference.mark(),
            is_notable: row.is_notable(),
        }
    }

    /// Returns what sets the runs of some variants apart from those of the others.
    fn lines_about_runs(&self) -> Vec<Line> {
        let steps = &self.series.steps;
        let have_equal_runs = steps.iter().all(|step| step.runs() == steps[0].runs());
        let baselines = self.series.parts().flat_map(|part| &part.experiment.baselines);
        let line = |title: &str, reference: String, cell: &dyn Fn(&Step<'_>) -> String| Line {
            topic: RUNS.to_owned(),
            title: title.to_owned(),
            reference,
            cells: steps.iter().map(cell).collect(),
            change: String::new(),
            mark: "",
            is_notable: true,
        };
        let lines = [
            line("number", String::new(), &|step| {
                if have_equal_runs { String::new() } else { step.runs().to_string() }
            }),
            line(super::table::DISTURBED, describe_disturbance(baselines, true), &|step| {
                describe_disturbance(step.parts.iter().flat_map(|part| &part.experiment.runs), false)
            }),
            line(ADDED_LATER, String::new(), &|step| step.factors().extension.map_or("", |_| "yes").to_owned()),
        ];
        let has_text = |line: &Line| line.cells.iter().chain([&line.reference]).any(|cell| !cell.is_empty());
        lines.into_iter().filter(has_text).collect()
    }

    fn describe_topic(&self, topic: Topic) -> String {
        match topic {
            Topic::Subject(Subject::Requests) => {
                let kind = self.series.first().kind;
                let is_shared = self.series.parts().all(|part| part.kind == kind);
                format!("all {}s", operation_noun(Kind::named(kind).filter(|_| is_shared)))
            }
            Topic::Subject(subject) => subject.noun().to_owned(),
            Topic::Part(Part { kind, is_through_slow_member }) => {
                let noun = match kind {
                    _ if self.is_any_get(kind) => "read",
                    Kind::Get if self.has_serializable_gets() => "linearizable get",
                    _ => operation_noun(Some(kind)),
                };
                if is_through_slow_member {
                    format!("{noun}s sent to the member with the fault")
                } else {
                    format!("all {noun}s")
                }
            }
        }
    }
}

pub(super) const ADDED_LATER: &str = "added later";

/// Names a quantity below its topic, which names its subject.
pub(super) fn title(quantity: Quantity) -> String {
    Quantity::new(quantity.measure).with_period(quantity.period).title()
}

fn has_references(lines: &[Line]) -> bool {
    lines.iter().any(|line| !line.reference.is_empty())
}

/// Returns the value of one setting in a variant's row. Without choices, it is the row of the references.
fn name_row(choices: Option<&[Choice]>, dimension: usize) -> String {
    match choices {
        Some(choices) => settings::cell(&choices[dimension]),
        None if dimension == 0 => NO_FAULT.to_owned(),
        None => String::new(),
    }
}

/// Gives events with their total.
fn cell(quantity: Quantity, level: &Level) -> String {
    match quantity {
        Quantity::ALARMS => level.names().join(", "),
        Quantity::LEASES_LOST | Quantity::STALE_SHARE => numbers::level(quantity, level),
        _ if quantity.unit() == Unit::Count => numbers::level(quantity, level),
        _ => harms::amount(quantity, level),
    }
}

fn describe_change(row: &Row) -> Option<String> {
    let finding = &row.findings.iter().find(|compared| compared.variant == 1 && compared.other == 0)?.finding;
    let level = finding.level.as_ref().filter(|level| !level.has_failed_early())?;
    let bound = if level.is_lower_bound() { "> " } else { "" };
    Some(format!("{bound}{}", numbers::factor(finding.known_ratio()?.value)))
}

fn pool_references(row: &Row) -> Option<Level> {
    Level::new(row.quantity, row.references.iter().flat_map(|level| level.observations.clone()).collect())
}
