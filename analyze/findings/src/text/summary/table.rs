//! Lays out the values of a series, below those without the fault.

use run_folder::phases::Phase;
use run_folder::spec::{Pacing, Target};
use terminal_text::{Importance, MISSING, TextTable};

use crate::judge::design::Setting;
use crate::judge::series::{JudgedExperiment, Series, scale};
use crate::judge::{Finding, Level};
use crate::observe::{MARGIN, Quantity, Unit};
use crate::text::numbers::{self, counted};
use crate::text::{load, settings};

/// Healthy tails differ by this factor.
const TAIL_MARGIN: f64 = 2.0;
const KEPT: &str = "kept";
const LASTED: &str = "lasted";
const WORST_MEMBER: &str = "worst member";
/// A table of settings has these if some row has such harm.
const HARMS: [(&str, Quantity); 3] = [
    ("no writes", Quantity::LongestGap),
    ("lost leases", Quantity::LeasesLost),
    ("re-elections", Quantity::Reelections),
];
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
        ("ops/s", Quantity::Throughput),
    ] {
        table = table.right(heading, |row| cell(series, row, quantity));
    }
    if series.varies_setting() && series.parts().any(|part| part.task_ms.is_some()) {
        table = table.right(LASTED, |row| match row {
            Row::Recorded(_, part) => part.task_ms.map_or(MISSING.to_owned(), |ms| numbers::value(Unit::Ms, ms)),
            Row::Reference | Row::Missing(_) => String::new(),
        });
    }
    for (heading, quantity) in HARMS {
        if series.varies_setting() && series.parts().any(|part| find(part, quantity).is_some_and(Finding::is_harm)) {
            table = table.right(heading, |row| finding_cell(row, quantity));
        }
    }
    if shows_leader_changes(series) {
        table = table.right(LEADER_CHANGES, |row| leader_cell(series, row));
    }
    if !first.experiment.has_fault() {
        for (heading, quantity) in RESOURCES {
            table = table.right(heading, |row| cell(series, row, quantity));
        }
    }
    if series.parts().any(is_closed_loop) && first.experiment.has_fault() {
        table = table.right(KEPT, |row| kept_share(row, Quantity::Throughput));
    }
    if series.parts().any(is_pinned) && first.experiment.has_fault() {
        table = table.right(WORST_MEMBER, |row| kept_share(row, Quantity::PinnedThroughput));
    }
    if series.parts().any(|part| part.manifests.len() != first.manifests.len()) {
        table = table.right("runs", |row| match row {
            Row::Recorded(_, part) => part.manifests.len().to_string(),
            Row::Reference | Row::Missing(_) => String::new(),
        });
    }
    let table = table.table().with_importance(Importance::Low, &RESOURCES.map(|(heading, _)| heading));
    table.with_importance(Importance::High, &["failed", WORST_MEMBER, LEADER_CHANGES])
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

/// Says that the leader stayed, if the table of a setting shows that.
pub(super) fn describe_steady_leader(series: &Series<'_>) -> Option<String> {
    let has_stayed = !series.is_incomplete && series.parts().all(has_kept_leader);
    (has_stayed && shows_leader_changes(series)).then(|| "The leader stayed in every run.".to_owned())
}

fn has_kept_leader(part: &JudgedExperiment<'_>) -> bool {
    let level = find(part, Quantity::LeaderChanges).and_then(|finding| finding.level.as_ref());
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

fn find<'a>(part: &'a JudgedExperiment<'_>, quantity: Quantity) -> Option<&'a Finding> {
    part.findings.iter().find(|finding| finding.quantity == quantity)
}

fn finding_cell(row: &Row<'_>, quantity: Quantity) -> String {
    let Row::Recorded(_, part) = row else { return String::new() };
    let level = find(part, quantity).and_then(|finding| finding.level.as_ref());
    level.map_or(MISSING.to_owned(), |level| numbers::cell(quantity, level))
}

/// Returns what a reader must know about the tables of these series.
pub(super) fn legends(all: &[Series<'_>]) -> Vec<String> {
    let parts = all.iter().flat_map(Series::parts);
    let mut tails = parts.clone().filter_map(|part| part.experiment.level(Phase::During, Quantity::P99));
    let mut workloads = parts.clone().map(|part| part.experiment.workload());
    let faulted = parts.clone().filter(|part| part.experiment.has_fault());
    let legends = [
        (
            parts.clone().any(|part| !part.experiment.has_fault()),
            "CPU is the time of all members together, and memory the peak of the largest one",
        ),
        (
            workloads.clone().any(|workload| workload.pacing != Pacing::Closed) && faulted.clone().next().is_none(),
            load::FIXED_RATE_NOTE,
        ),
        (
            tails.any(|tail| tail.is_lower_bound() && !tail.has_failed_early()),
            "> marks a lower bound: in at least one run, the percentile falls among requests that timed out",
        ),
        (
            all.iter().any(|series| series.varies_setting() && series.parts().any(|part| part.task_ms.is_some())),
            "lasted: how long the task took in the slowest run; the other columns cover only that time",
        ),
        (faulted.clone().any(is_closed_loop), "kept: the share of the throughput without the fault"),
        (faulted.clone().any(is_pinned), "worst member: the same for the pinned clients that lost the most"),
        (
            workloads.any(|workload| workload.app.is_some() || workload.has_other_clients()),
            "the verdict has more on applications, leases, locks and watches",
        ),
    ];
    legends.into_iter().filter(|(applies, _)| *applies).map(|(_, legend)| legend.to_owned()).collect()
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

fn kept_share(row: &Row<'_>, quantity: Quantity) -> String {
    let Row::Recorded(_, part) = row else { return String::new() };
    let ratio = find(part, quantity).and_then(|finding| finding.ratio);
    ratio.map_or(MISSING.to_owned(), |ratio| numbers::value(Unit::Share, ratio.value))
}
