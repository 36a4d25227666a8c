//! Formats a plan as a table, for `--dry-run`.

use run_folder::in_words::counted;
use run_folder::spec::{FaultSpec, Pacing};
use run_folder::sweep::SweepRun;
use run_folder::{RunSpec, SweepManifest};
use terminal_text::{Importance, TextTable, Width};

use crate::launch::progress::Estimate;
use crate::plan::sweep::length_ms;

/// Returns a line for each run and each further fault, and the total time.
pub(super) fn table(sweep: &SweepManifest, total: Estimate, width: Width) -> String {
    let runs = &sweep.runs;
    let heading = [
        "run",
        "repeat",
        "role",
        "label",
        "fault",
        "target",
        "fault time (s)",
        "workload",
        "clients at",
        "seconds",
        "",
    ];
    let mut rows = vec![heading.map(str::to_owned)];
    for (index, run) in runs.iter().enumerate() {
        rows.push(row(index, run));
        rows.extend(run.spec.also.iter().map(further_row));
    }
    let table = TextTable::from_cells(&rows, &[]).with_importance(Importance::Low, &["repeat", "role", "seconds"]);
    let mut text = table.with_importance(Importance::High, &["", "label", "fault", "target"]).render(width);
    let left: Vec<_> = runs.iter().filter(|run| run.finished().is_none()).collect();
    let unknown = left.iter().filter(|run| run.spec.planned_ms().is_none()).count();
    text += &format!("\n{} to record, about {total}", counted(left.len(), "run"));
    if unknown > 0 {
        text += &format!(" (not counting {unknown} whose duration is unknown)");
    }
    text += &format!("\nseed {}: use --seed {} to reproduce this run order", sweep.seed, sweep.seed);
    text
}

fn row(index: usize, run: &SweepRun) -> [String; 11] {
    let spec = &run.spec;
    let [fault, target, window] = spec.fault.as_ref().map_or(["-", "", ""].map(str::to_owned), fault_cells);
    [
        (index + 1).to_string(),
        run.repeat.to_string(),
        run.role.as_str().to_owned(),
        spec.label.to_string(),
        fault,
        target,
        window,
        workload(spec),
        spec.workload.attachment.to_string(),
        seconds(length_ms(spec)),
        if run.finished().is_some() { "finished".to_owned() } else { String::new() },
    ]
}

/// Returns the row of a fault that follows a run's first one.
fn further_row(fault: &FaultSpec) -> [String; 11] {
    let [fault, target, window] = fault_cells(fault);
    ["", "", "", "", &format!("and {fault}"), &target, &window, "", "", "", ""].map(str::to_owned)
}

/// Returns a fault's kind and strength, its members, and its time.
fn fault_cells(fault: &FaultSpec) -> [String; 3] {
    let peer = fault.peer.as_ref().map(|peer| format!(" to {peer}")).unwrap_or_default();
    let end = match fault.for_ms {
        Some(for_ms) => seconds(fault.at_ms + for_ms),
        None if fault.effect.is_maintenance() => String::new(),
        None => "end".to_owned(),
    };
    [fault.effect.to_string(), format!("{}{peer}", fault.target), format!("{}..{end}", seconds(fault.at_ms))]
}

fn seconds(ms: u64) -> String {
    (ms as f64 / 1000.0).to_string()
}

fn workload(spec: &RunSpec) -> String {
    let workload = &spec.workload;
    let rate = match (&workload.load, workload.rate_per_s) {
        (Some(load), _) => format!("{}% of capacity", load.percent),
        (None, rate) => format!("{}/s", rate.unwrap_or(0.0)),
    };
    match workload.pacing {
        Pacing::Closed => counted(workload.concurrency, "client"),
        Pacing::Even => counted(workload.operations.unwrap_or(0), "operation"),
        Pacing::Constant => rate,
        Pacing::Poisson => format!("{rate} Poisson"),
    }
}
