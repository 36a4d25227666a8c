//! Explains the marks and headings that a summary's tables have.

use run_folder::spec::Pacing;
use terminal_text::TextTable;

use super::harms;
use super::table::{DISTURBED, KEPT, LASTED, LATE, SLOW_MEMBER};
use crate::compare::series::Series;
use crate::observe::Quantity;
use crate::text::{capitalized, load, numbers};

const HEADINGS: [(&str, &str); 5] = [
    (DISTURBED, "other programs or a saturated load generator may have slowed it"),
    (KEPT, "of the throughput without the fault"),
    (LATE, "answered only after the fault, so a longer one may be worse"),
    (LASTED, "the task, in the slowest run; the other columns cover that time"),
    ("CPU", "of all members; memory: the peak of the largest"),
];

/// Returns one paragraph for all series and their tables.
pub(super) fn describe(all: &[Series<'_>], tables: &[&TextTable]) -> Option<String> {
    let columns = tables.iter().flat_map(|table| &table.columns);
    let has_column = |heading: &str| columns.clone().any(|column| column.heading == heading || column.above == heading);
    let mut cells = tables.iter().flat_map(|table| &table.rows).flat_map(|row| &row.cells);
    let mut parts = all.iter().flat_map(Series::parts);
    let workloads = parts.clone().map(|part| part.experiment.workload());
    let has_worst_runs = all.iter().any(|series| {
        series.parts().any(|part| part.manifests.len() > 1)
            && harms::columns(series).into_iter().any(numbers::is_duration)
    });
    let remarks = [
        (cells.any(|cell| cell.contains("> ")), ">: at least"),
        (has_worst_runs, "durations: of the worst run"),
        (
            has_column(&harms::heading(Quantity::GROUP_MEDIAN)),
            "worst median: of the member or kind of request that was hurt most",
        ),
        (
            has_column(SLOW_MEMBER) && parts.clone().any(|part| part.kind == "all"),
            "through the slow member: its slowest kind of request",
        ),
        (
            workloads.clone().any(|workload| workload.pacing != Pacing::Closed)
                && parts.all(|part| !part.experiment.has_fault()),
            load::FIXED_RATE_NOTE,
        ),
        (
            workloads.clone().any(|workload| workload.app.is_some() || workload.has_other_clients()),
            "`analyze verdict` has more on applications, leases, locks and watches",
        ),
    ];
    let headings = HEADINGS.iter().filter(|(heading, _)| has_column(heading));
    let mut sentences: Vec<_> = headings.map(|(heading, meaning)| format!("{heading}: {meaning}")).collect();
    sentences.extend(remarks.into_iter().filter(|(applies, _)| *applies).map(|(_, remark)| remark.to_owned()));
    sentences.iter().map(|sentence| capitalized(sentence) + ".").reduce(|earlier, next| format!("{earlier} {next}"))
}
