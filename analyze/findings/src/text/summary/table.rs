//! Lays out the values of a series, below those without the fault.

use run_folder::phases::Phase;
use run_folder::spec::{Pacing, Target};
use terminal_text::{Importance, MISSING, TextTable};

use super::harms;
use crate::judge::Level;
use crate::judge::design::Setting;
use crate::judge::series::{JudgedExperiment, Series, scale};
use crate::observe::{MARGIN, Quantity, Unit};
use crate::text::numbers::{self, counted};
use crate::text::{capitalized, load, settings};

/// Healthy tails differ by this factor.
const TAIL_MARGIN: f64 = 2.0;
/// A wider table continues in another block.
const CHARS_MAX: usize = 80;
const THROUGHPUT: &str = "ops/s";
const KEPT: &str = "kept";
const LASTED: &str = "lasted";
const WORST_MEMBER: &str = "worst member";
const LATE: &str = "late";
const DISTURBED: &str = "disturbed";
const LEADER_CHANGES: &str = "leader changes";
const RESOURCES: [(&str, Quantity); 3] =
    [("CPU", Quantity::Cpu), ("CPU/request", Quantity::CpuPerRequest), ("memory", Quantity::PeakMemory)];

enum Row<'a> {
    /// The references of all steps.
    Reference,
    Recorded(usize, &'a JudgedExperiment<'a>),
    Missing(usize),
}

/// Names a step by its strength or its setting, or else by its label.
pub(super) fn step_name(series: &Series<'_>, index: usize) -> String {
    let step = &series.steps[index];
    if series.varies_setting() {
        return settings::cell(&step.settings);
    }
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
        _ if series.varies_setting() => settings::heading(&series.steps[0].settings),
        _ => "experiment".to_owned(),
    };
    let mut table = TextTable::for_rows(&rows).text(&heading, |row| row_name(series, row));
    for (heading, quantity) in [
        ("median", Quantity::Median),
        ("p99", Quantity::P99),
        ("failed", Quantity::Failed),
        (THROUGHPUT, Quantity::Throughput),
    ] {
        table = table.right(heading, |row| cell(series, row, quantity));
    }
    if series.parts().any(|part| disturbed_runs(part).is_some()) {
        table = table.right(DISTURBED, recorded(|part| disturbed_runs(part).unwrap_or_default()));
    }
    if series.parts().any(is_closed_loop) && first.experiment.has_fault() {
        table = table.right(KEPT, recorded(|part| kept_share(part, Quantity::Throughput)));
    }
    if series.parts().any(is_pinned) && first.experiment.has_fault() {
        table = table.right(WORST_MEMBER, recorded(|part| kept_share(part, Quantity::PinnedThroughput)));
    }
    if series.varies_setting() && series.parts().any(|part| part.task_ms.is_some()) {
        let lasted = |ms| numbers::value(Unit::Ms, ms);
        table = table.right(LASTED, recorded(|part| part.task_ms.map_or(MISSING.to_owned(), lasted)));
    }
    for column in harms::columns(series) {
        // Settings are compared with each other, so the harmless value is of interest too.
        table =
            table.right(harms::heading(column), recorded(|part| harms::cell(part, column, series.varies_setting())));
    }
    if series.parts().any(|part| harms::late_share(part).is_some()) {
        table = table.right(LATE, recorded(|part| harms::late_share(part).unwrap_or_default()));
    }
    if shows_leader_changes(series) {
        table = table.right(LEADER_CHANGES, |row| leader_cell(series, row));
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
    table.with_importance(Importance::High, &["failed", WORST_MEMBER, LEADER_CHANGES, DISTURBED])
}

/// Divides a wide table after its main numbers, and the doubt about them.
pub(super) fn to_blocks(table: &TextTable) -> Vec<TextTable> {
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

fn disturbed_runs(part: &JudgedExperiment<'_>) -> Option<String> {
    let disturbed = part.manifests.iter().filter(|manifest| manifest.disturbed_by().is_some()).count();
    (disturbed > 0).then(|| counted(disturbed as u64, "run"))
}

/// Returns the experiment of each row of [`build`].
pub(super) fn experiments(series: &Series<'_>) -> Vec<Option<String>> {
    let names = rows(series).into_iter().map(|row| match row {
        Row::Recorded(_, part) => Some(part.experiment.label.clone()),
        Row::Reference | Row::Missing(_) => None,
    });
    names.collect()
}

/// Whether the reader of a table of settings will want to know if the leader stayed.
fn shows_leader_changes(series: &Series<'_>) -> bool {
    let mut faults = series.first().factors().condition.faults.iter();
    series.varies_setting()
        && (series.parts().any(|part| part.experiment.has_leader_change)
            || faults.any(|fault| matches!(fault.target, Target::Leader | Target::All))
            || series.steps[0].settings.iter().any(Setting::affects_elections))
}

fn has_kept_leader(part: &JudgedExperiment<'_>) -> bool {
    let level = part.finding(Quantity::LeaderChanges).and_then(|finding| finding.level.as_ref());
    !part.experiment.has_leader_change
        && level
            .is_some_and(|level| level.events() == 0 && level.runs() == part.manifests.len() && !level.is_lower_bound())
}

fn leader_cell(series: &Series<'_>, row: &Row<'_>) -> String {
    let Row::Recorded(step, part) = *row else { return String::new() };
    let step = &series.steps[step];
    let runs = counted(step.runs() as u64, "run");
    if part.experiment.has_leader_change {
        format!("{} of {runs}", part.manifests.len())
    } else if !has_kept_leader(part) {
        "unknown".to_owned()
    } else if step.parts.len() > 1 {
        format!("none in {}", counted(part.manifests.len() as u64, "run"))
    } else {
        format!("0 of {runs}")
    }
}

/// Returns what a reader must know about the tables of these series, as one paragraph.
pub(super) fn legend(all: &[Series<'_>]) -> Option<String> {
    let parts = all.iter().flat_map(Series::parts);
    let tails = parts.clone().filter_map(|part| part.experiment.level(Phase::During, Quantity::P99));
    let harms = all.iter().flat_map(|series| {
        let columns = harms::columns(series).into_iter();
        columns.flat_map(|column| series.parts().filter_map(move |part| part.finding(column)?.level.clone()))
    });
    let mut workloads = parts.clone().map(|part| part.experiment.workload());
    let faulted = parts.clone().filter(|part| part.experiment.has_fault());
    let legends = [
        (
            parts.clone().any(|part| !part.experiment.has_fault()),
            "CPU: of all members together; memory: the peak of the largest one",
        ),
        (
            workloads.clone().any(|workload| workload.pacing != Pacing::Closed) && faulted.clone().next().is_none(),
            load::FIXED_RATE_NOTE,
        ),
        (tails.chain(harms).any(|level| level.is_lower_bound() && !level.has_failed_early()), ">: at least"),
        (
            all.iter().any(|series| series.varies_setting() && series.parts().any(|part| part.task_ms.is_some())),
            "lasted: how long the task took in the slowest run; the other columns cover only that time",
        ),
        (
            all.iter().any(|series| {
                series.parts().any(|part| part.manifests.len() > 1)
                    && harms::columns(series).into_iter().any(numbers::is_duration)
            }),
            "durations: of the worst run",
        ),
        (
            all.iter().any(|series| harms::columns(series).contains(&Quantity::GroupMedian)),
            "worst median: of the requests that were hurt most, such as those through the slow member",
        ),
        (
            parts.clone().any(|part| harms::late_share(part).is_some()),
            "late: answered only after the fault ended, so a longer fault may be worse",
        ),
        (faulted.clone().any(is_closed_loop), "kept: the share of the throughput without the fault"),
        (faulted.clone().any(is_pinned), "worst member: the same for the pinned clients that lost the most"),
        (
            workloads.any(|workload| workload.app.is_some() || workload.has_other_clients()),
            "the verdict has more on applications, leases, locks and watches",
        ),
    ];
    let sentences = legends.into_iter().filter(|(applies, _)| *applies).map(|(_, legend)| capitalized(legend) + ".");
    sentences.reduce(|earlier, sentence| format!("{earlier} {sentence}"))
}

fn is_closed_loop(part: &JudgedExperiment<'_>) -> bool {
    part.experiment.workload().pacing == Pacing::Closed
}

fn is_pinned(part: &JudgedExperiment<'_>) -> bool {
    part.experiment.workload().is_pinned_closed_loop()
}

fn rows<'a>(series: &Series<'a>) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    if !references(series, Quantity::Median).is_empty() {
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
        Row::Reference if series.is_curve() => "none".to_owned(),
        Row::Reference => "no fault".to_owned(),
        Row::Recorded(step, part) if part.factors().extension.is_some() && !part.experiment.has_fault() => {
            format!("{}, added later", step_name(series, step))
        }
        Row::Recorded(step, _) if series.varies_setting() => step_name(series, step),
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
fn reference_cell(references: &[Level], quantity: Quantity) -> Option<String> {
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
