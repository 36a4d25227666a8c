//! Explains the marks and headings that a summary's tables have.

use std::collections::BTreeSet;

use run_folder::spec::Pacing;

use super::placements::{DISTURBED_MARK, WORST_MEMBER};
use super::table::{DISTURBED, KEPT, LATE, NO_STRENGTH, SLOW_MEMBER};
use super::variants::{self, ADDED_LATER, NO_FAULT, VariantTable};
use super::{Difference, Section, harms};
use crate::compare::series::Series;
use crate::observe::Quantity;
use crate::text::{capitalized, load, numbers};

pub(super) const NO_DIFFERENCE: &str = "no difference between the variants was found, but one may still exist";
const DISTURBANCE: &str = "other programs or a saturated load generator may have slowed it";
/// Headings of columns or rows.
const HEADINGS: [(&str, &str); 6] = [
    (DISTURBED, DISTURBANCE),
    (ADDED_LATER, "it was added to the sweep later, and a machine's speed drifts"),
    (KEPT, "of the throughput without the fault"),
    (LATE, "answered only after the fault, so a longer one may be worse"),
    (WORST_MEMBER, "only the pinned clients of the member that fared worst"),
    ("CPU", "of all members; memory: the peak of the largest"),
];
/// The fewest repeats that can establish a difference in rare events.
const REPEATS_MIN: usize = 3;

/// Returns one paragraph for all series and their tables.
pub(super) fn describe(all: &[Series<'_>], variants: &[VariantTable<'_>], sections: &[Section]) -> Option<String> {
    let columns = sections.iter().flat_map(|section| &section.table.columns);
    let cells = sections.iter().flat_map(|section| &section.table.rows).flat_map(|row| &row.cells);
    let texts = columns.flat_map(|column| [&column.heading, &column.above]).chain(cells.clone());
    let has_heading = |heading: &str| texts.clone().any(|text| text.trim() == heading);
    let parts = all.iter().flat_map(Series::parts);
    let is_benchmark_at_fixed_rate = parts.clone().all(|part| !part.experiment.has_fault())
        && parts.clone().any(|part| part.experiment.workload().pacing != Pacing::Closed);
    let mut others = all.iter().filter(|series| !series.has_variants()).flat_map(Series::parts);
    let disturbed_mark = format!("{DISTURBED_MARK}: {DISTURBANCE}");
    let remarks = [
        (cells.clone().any(|cell| cell.contains("> ")), ">: at least"),
        (cells.clone().any(|cell| cell.ends_with(DISTURBED_MARK)), &disturbed_mark),
        (has_durations_of_repeats(all, variants), "durations: of the worst run"),
        (
            has_heading(&harms::heading(Quantity::GROUP_MEDIAN)),
            "worst median: of the member or kind of request that was hurt most",
        ),
        (
            has_heading(SLOW_MEMBER) && parts.clone().any(|part| part.kind == "all"),
            "through the slow member: its slowest kind of request",
        ),
        (is_benchmark_at_fixed_rate, load::FIXED_RATE_NOTE),
        (
            others
                .any(|part| part.experiment.workload().app.is_some() || part.experiment.workload().has_other_clients()),
            "`analyze verdict` has more on applications, leases, locks and watches",
        ),
    ];
    let mut sentences = describe_marks(variants);
    let headings = HEADINGS.iter().filter(|(heading, _)| has_heading(heading));
    if all.iter().any(|series| series.steps.len() > 1) {
        let references: Vec<_> = [NO_STRENGTH, NO_FAULT].into_iter().filter(|name| has_heading(name)).collect();
        if !references.is_empty() {
            sentences.push(format!("the values of \"{}\" are pooled over all runs", references.join("\" and \"")));
        }
    }
    sentences.extend(headings.map(|(heading, meaning)| format!("{heading}: {meaning}")));
    sentences.extend(describe_quantities(variants));
    sentences.extend(remarks.into_iter().filter(|(applies, _)| *applies).map(|(_, remark)| remark.to_owned()));
    sentences.iter().map(|sentence| capitalized(sentence) + ".").reduce(|earlier, next| format!("{earlier} {next}"))
}

fn has_durations_of_repeats(all: &[Series<'_>], variants: &[VariantTable<'_>]) -> bool {
    let has_repeats = |series: &Series<'_>| series.steps.iter().any(|step| step.runs() > 1);
    let in_series = all.iter().filter(|series| !series.has_variants() && has_repeats(series)).flat_map(harms::columns);
    let rows = variants.iter().filter(|table| has_repeats(&table.series)).flat_map(|table| &table.comparison.rows);
    in_series.chain(rows.map(|row| row.quantity)).any(numbers::is_duration)
}

/// Explains the marks of tables of variants, with how to settle what may be chance.
fn describe_marks(tables: &[VariantTable<'_>]) -> Vec<String> {
    let find =
        |difference| tables.iter().find(|table| table.comparison.rows.iter().any(|row| row.difference == difference));
    let established = find(Difference::Established)
        .map(|_| format!("{}: the variants differ; in other rows, they may too", Difference::Established.mark()));
    let chance = find(Difference::MayBeChance).map(|table| {
        let runs = table.series.steps.iter().map(|step| step.runs()).max().unwrap_or(0);
        let repeats = if runs < REPEATS_MIN { REPEATS_MIN } else { 2 * runs };
        let options = match table.series.first().factors().sweep {
            Some(_) => format!("add `--resume --repeat {repeats}` to the sweep's command"),
            None => format!("record with `--repeat {repeats}`"),
        };
        format!("{}: they differ, but that may be chance; to check, {options}", Difference::MayBeChance.mark())
    });
    let marks: Vec<_> = established.into_iter().chain(chance).collect();
    if marks.is_empty() && !tables.is_empty() {
        return vec![NO_DIFFERENCE.to_owned()];
    }
    marks
}

/// Explains the rows whose titles could be misread.
fn describe_quantities(tables: &[VariantTable<'_>]) -> impl Iterator<Item = String> {
    let quantities: BTreeSet<_> =
        tables.iter().flat_map(|table| &table.comparison.rows).map(|row| row.quantity).collect();
    quantities.into_iter().filter_map(|quantity| Some(format!("{}: {}", variants::title(quantity), quantity.gloss()?)))
}
