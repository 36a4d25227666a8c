//! Formats a plan as a table, for `--dry-run`.

use run_folder::in_words::counted;
use run_folder::spec::Pacing;
use run_folder::sweep::SweepRun;
use run_folder::{RunSpec, SweepManifest};
use terminal_text::{Importance, TextTable, Width};

use crate::launch::progress::Estimate;
use crate::plan::sweep::length_ms;

/// Returns a line for each run, and the total time.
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
    rows.extend(runs.iter().enumerate().map(|(at, run)| row(at, run)));
    let table = TextTable::from_cells(&rows, &[]).with_importance(Importance::Low, &["repeat", "role", "seconds"]);
    let mut text = table.with_importance(Importance::High, &[""]).render(width);
    let left: Vec<_> = runs.iter().filter(|run| run.finished().is_none()).collect();
    let unknown = left.iter().filter(|run| run.spec.planned_ms().is_none()).count();
    text += &format!("\n{} to record, about {total}", counted(left.len() as u64, "run"));
    if unknown > 0 {
        text += &format!(" (not counting {unknown} whose duration is unknown)");
    }
    text += &format!("\nseed {}: use --seed {} to reproduce this run order", sweep.seed, sweep.seed);
    text
}

fn row(at: usize, run: &SweepRun) -> [String; 11] {
    let (spec, seconds) = (&run.spec, |ms: u64| ms as f64 / 1000.0);
    let fault = spec.fault.as_ref();
    let on = fault.map_or(String::new(), |fault| {
        let peer = fault.peer.as_ref().map(|peer| format!(" to {}", peer));
        fault.target.to_string() + &peer.unwrap_or_default()
    });
    let window = fault.map_or(String::new(), |fault| {
        let end = fault.for_ms.map_or("end".to_owned(), |for_ms| seconds(fault.at_ms + for_ms).to_string());
        let end = if fault.effect.is_maintenance() && fault.for_ms.is_none() { String::new() } else { end };
        format!("{}..{end}", seconds(fault.at_ms))
    });
    [
        (at + 1).to_string(),
        run.repeat.to_string(),
        run.role.as_str().to_owned(),
        spec.label.to_string(),
        fault.map_or("-".to_owned(), |fault| fault.effect.to_string() + &also(spec)),
        on,
        window,
        workload(spec),
        spec.workload.attachment.to_string(),
        seconds(length_ms(spec)).to_string(),
        if run.finished().is_some() { "finished".to_owned() } else { String::new() },
    ]
}

/// Returns the number of additional faults.
fn also(spec: &RunSpec) -> String {
    if spec.also.is_empty() { String::new() } else { format!(" and {} more", spec.also.len()) }
}

fn workload(spec: &RunSpec) -> String {
    let workload = &spec.workload;
    let rate = match (&workload.load, workload.rate_per_s) {
        (Some(load), _) => format!("{}% of capacity", load.percent),
        (None, rate) => format!("{}/s", rate.unwrap_or(0.0)),
    };
    match workload.pacing {
        Pacing::Closed => counted(workload.concurrency.into(), "client"),
        Pacing::Even => counted(workload.operations.unwrap_or(0), "operation"),
        Pacing::Constant => rate,
        Pacing::Poisson => format!("{rate} Poisson"),
    }
}
