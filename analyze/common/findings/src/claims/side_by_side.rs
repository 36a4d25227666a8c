//! Chooses the rows of a table of variants, and marks those in which the variants differ.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use run_folder::operation::Kind;

use super::relevance::distinct;
use crate::compare::column::{Column, Measured};
use crate::compare::design::group;
use crate::compare::{Doubt, Finding, Level};
use crate::observe::groups::Part;
use crate::observe::{MARGIN, Measure, Quantity, Subject};

/// Among more variants, each is compared only with the first and the last.
const ALL_PAIRS_MAX: usize = 12;
/// These always have a row, in this order, as far as they were measured: four of all requests, and the main quantity of each
/// other subject.
const ALWAYS: [Quantity; 9] = [
    Quantity::MEDIAN,
    Quantity::P99,
    Quantity::FAILED,
    Quantity::THROUGHPUT,
    Quantity::LEASES_LOST,
    Quantity::LOCK_LOST,
    Quantity::WATCH_LATE,
    Quantity::FAILED.with_subject(Subject::Application),
    Quantity::TASK_LENGTH,
];

/// What the runs show about the variants in one row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// Nothing points to a difference. That does not show that there is none.
    NotFound,
    /// Two of them differ widely, but that may be chance.
    MayBeChance,
    /// Two of them differ.
    Established,
}

/// Whom a row is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Topic {
    Subject(Subject),
    Part(Part),
}

/// How one variant differs from another in one quantity.
#[derive(Debug, Clone)]
pub struct PairFinding {
    /// The column that the finding describes.
    pub variant: usize,
    /// The column of its reference.
    pub other: usize,
    /// The difference.
    pub finding: Finding,
}

/// What makes a comparison stricter or more lenient.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Strictness {
    /// The number of tables that are read together.
    pub(crate) tables: usize,
    /// The largest ratio that counts as equal.
    pub(crate) margin: f64,
}

impl Strictness {
    pub(crate) fn for_tables(tables: usize) -> Self {
        Self { tables, margin: MARGIN }
    }
}

/// A quantity in each variant.
#[derive(Debug)]
pub(crate) struct Row {
    pub(crate) topic: Topic,
    pub(crate) quantity: Quantity,
    pub(crate) levels: Vec<Option<Level>>,
    /// Each variant's level without the fault, where that is known.
    pub(crate) references: Vec<Level>,
    pub(crate) difference: Difference,
    pub(crate) has_harm: bool,
    /// The comparisons in its quantity.
    pub(crate) findings: Vec<PairFinding>,
}

/// The rows of a table, grouped by topic. The topic that differs most is first.
#[derive(Debug)]
pub(crate) struct SideBySide {
    pub(crate) rows: Vec<Row>,
    /// Whether the variants read in different ways. The parts of [`Kind::Get`] then stand for either kind of get.
    pub(crate) has_alternative_gets: bool,
}

impl SideBySide {
    pub(crate) fn new(columns: &[Column], strictness: Strictness) -> Self {
        let totals: Vec<_> = columns.iter().map(|column| Some(&column.total)).collect();
        let has_fault = columns.iter().any(|column| !column.total.variant.faults.is_empty());
        let always: Vec<_> = ALWAYS.into_iter().chain(has_fault.then_some(Quantity::LEADER_CHANGES)).collect();
        let mut rows = find_rows(&totals, &always, strictness, None);
        // Resources are known only for a whole run, and not for the time of its fault.
        rows.retain(|row| !(has_fault && row.quantity.is_resource()));

        let has_alternative_gets = has_alternative_gets(columns);
        for (part, variants) in align_parts(columns, has_alternative_gets) {
            // A kind of request that was spared must not vanish in a total that was not.
            let always: &[Quantity] = if part.is_through_slow_member { &[] } else { &[Quantity::MEDIAN] };
            let mut own = find_rows(&variants, always, strictness, Some(part));
            own.retain(|row| row.quantity.is_about_requests() && !rows.iter().any(|wider| row.repeats(wider)));
            rows.extend(own);
        }

        let mut topics = group(rows, |a, b| a.topic == b.topic);
        topics.sort_by_key(|rows| rows.iter().map(Row::prominence).min());
        Self { rows: topics.into_iter().flatten().collect(), has_alternative_gets }
    }

    /// Returns the clearest difference of any row.
    pub(crate) fn difference(&self) -> Difference {
        self.rows.iter().map(|row| row.difference).max().unwrap_or(Difference::NotFound)
    }
}

impl Row {
    /// Whether it would be there even if it were not one of [`ALWAYS`].
    pub(crate) fn is_notable(&self) -> bool {
        self.has_harm || self.difference > Difference::NotFound
    }

    /// Whether a row that includes its requests already has about the same values, and as clear a difference.
    fn repeats(&self, total: &Self) -> bool {
        let includes_it = match (total.topic, self.topic) {
            (Topic::Part(wider), Topic::Part(own)) => wider.kind == own.kind,
            _ => true,
        };
        if total.quantity != self.quantity || !includes_it {
            return false;
        }
        let mut pairs = self.levels.iter().zip(&total.levels).filter_map(|(own, all)| own.as_ref().zip(all.as_ref()));
        self.difference <= total.difference
            && pairs.all(|(own, all)| own.value.max(all.value) <= MARGIN * own.value.min(all.value))
    }

    /// Sorts a clearer difference first, then a more serious kind of quantity, and then a larger ratio.
    fn prominence(&self) -> impl Ord + use<> {
        let values = self.levels.iter().flatten().map(|level| level.value);
        let ratio = values.clone().fold(0.0, f64::max) / values.fold(f64::INFINITY, f64::min);
        let percent = if self.difference == Difference::NotFound { 0 } else { (100.0 * ratio) as u64 };
        (
            Reverse(self.difference),
            !self.is_notable(),
            self.is_notable().then(|| self.quantity.rank()),
            Reverse(percent),
        )
    }
}

/// Returns the rows of `always`, and of each quantity in which a variant was harmed or two variants differ.
fn find_rows(
    variants: &[Option<&Measured>],
    always: &[Quantity],
    strictness: Strictness,
    part: Option<Part>,
) -> Vec<Row> {
    let measured: Vec<&Measured> = variants.iter().flatten().copied().collect();
    let pairs = compare_pairs(variants, strictness);
    let harms: BTreeSet<_> =
        measured.iter().flat_map(|variant| &variant.harms).filter_map(|&harm| row_of(harm)).collect();

    let mut quantities: Vec<_> = harms.iter().chain(always).copied().collect();
    for pair in &pairs {
        let findings: Vec<_> = pair.iter().map(|compared| &compared.finding).collect();
        let differing = distinct(&findings, |finding| difference(finding) > Difference::NotFound);
        quantities.extend(differing.iter().filter_map(|finding| row_of(finding.quantity)));
    }
    quantities.sort_by_key(|&quantity| (place(quantity), quantity));
    quantities.dedup();

    let rows = quantities.into_iter().map(|quantity| {
        let compared = pairs.iter().flatten().filter(|compared| row_of(compared.finding.quantity) == Some(quantity));
        let differences = compared.clone().map(|compared| difference(&compared.finding));
        Row {
            topic: part.map_or(Topic::Subject(quantity.subject), Topic::Part),
            quantity,
            levels: variants.iter().map(|variant| variant.as_ref()?.level(quantity)).collect(),
            references: measured.iter().filter_map(|variant| variant.reference(quantity)).collect(),
            difference: differences.max().unwrap_or(Difference::NotFound),
            has_harm: harms.contains(&quantity),
            findings: compared.filter(|compared| compared.finding.quantity == quantity).cloned().collect(),
        }
    });
    rows.filter(|row| row.levels.iter().any(Option::is_some)).collect()
}

/// The rows of [`ALWAYS`] come first. A quantity that includes one of them follows it, and p90 follows the median.
fn place(quantity: Quantity) -> (usize, bool) {
    let main = if quantity == Quantity::P90 { Quantity::MEDIAN } else { quantity.included().unwrap_or(quantity) };
    (ALWAYS.iter().position(|&always| always == main).unwrap_or(ALWAYS.len()), main != quantity)
}

/// Returns the findings of each pair of variants, in both orders.
fn compare_pairs(variants: &[Option<&Measured>], strictness: Strictness) -> Vec<Vec<PairFinding>> {
    let present: Vec<(usize, &Measured)> =
        variants.iter().enumerate().filter_map(|(column, variant)| Some((column, (*variant)?))).collect();
    let count = present.len();
    let mut pairs: Vec<_> = (0..count).flat_map(|own| (0..count).map(move |other| [own, other])).collect();
    pairs.retain(|[own, other]| own != other);
    if count > ALL_PAIRS_MAX {
        pairs.retain(|pair| pair.contains(&0) || pair.contains(&(count - 1)));
    }
    let tests = strictness.tables * pairs.len() / 2;
    let findings = pairs.iter().map(|pair| {
        let [(variant, own), (other, reference)] = pair.map(|index| present[index]);
        let compared = own.variant.compare(&reference.variant, tests, strictness.margin);
        compared.findings.into_iter().map(|finding| PairFinding { variant, other, finding }).collect()
    });
    findings.collect()
}

/// Returns the quantity whose row shows this one, if any.
fn row_of(quantity: Quantity) -> Option<Quantity> {
    match quantity.measure {
        // It may be another group in each variant. The parts compare like with like.
        _ if quantity.subject == Subject::SlowestGroup => None,
        Measure::AchievedRate | Measure::FellBehind => Some(Quantity::THROUGHPUT),
        // A recovery that did not end is a lower bound of its time.
        Measure::ClientsNotRecovered => Some(Quantity::RECOVERY),
        Measure::MemberNotRecovered => Some(Quantity::CATCH_UP),
        _ => Some(quantity),
    }
}

/// Says whether one variant is worse than another. The finding with their order reversed covers the other direction.
fn difference(finding: &Finding) -> Difference {
    // Nothing is known to be worse than a lower bound, and requests that failed at once did not wait.
    let is_comparable = !finding.reference.as_ref().is_some_and(Level::is_lower_bound)
        && !finding.level.as_ref().is_some_and(Level::has_failed_early);
    if finding.answer.is_change() {
        Difference::Established
    } else if is_comparable && finding.looks_worse() && finding.answer.doubt() != Some(Doubt::SmallShift) {
        Difference::MayBeChance
    } else {
        Difference::NotFound
    }
}

fn has_alternative_gets(columns: &[Column]) -> bool {
    let has_kind = |column: &Column, kind| column.parts.keys().any(|part| part.kind == kind);
    let kinds = [Kind::Get, Kind::GetSerializable];
    kinds.iter().all(|&kind| columns.iter().any(|column| has_kind(column, kind)))
        && !columns.iter().any(|column| kinds.iter().all(|&kind| has_kind(column, kind)))
}

/// Returns each part that any variant has, with its observations in each of them.
fn align_parts(columns: &[Column], has_alternative_gets: bool) -> BTreeMap<Part, Vec<Option<&Measured>>> {
    let mut parts: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, column) in columns.iter().enumerate() {
        for (&part, measured) in &column.parts {
            let kind = if has_alternative_gets && part.kind == Kind::GetSerializable { Kind::Get } else { part.kind };
            parts.entry(Part { kind, ..part }).or_insert_with(|| vec![None; columns.len()])[index] = Some(measured);
        }
    }
    parts
}

#[cfg(test)]
mod tests;
