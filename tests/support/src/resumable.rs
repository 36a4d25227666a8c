//! A recorded sweep to resume: a baseline and `delay10ms`, and an extension of `delay20ms` between two baselines.

use std::fs;

use run_folder::SweepManifest;

use crate::recorded::FORMAT_12;
use crate::{Workplace, run};

/// The command that resumes it.
pub const RESUME: &str = "sweep plan.toml --cluster sandbox --resume";

/// Unpacks the sweep, and saves its plan after an edit.
///
/// # Panics
/// When that fails.
pub fn study(edit: impl Fn(&str) -> String) -> Workplace {
    let place = Workplace::with_runs(FORMAT_12, &["baseline", "delay10ms", "delay20ms"]);
    let sweep = make_resumable(&place);
    fs::write(place.path().join("plan.toml"), edit(&sweep.plan)).unwrap();
    place
}

/// Gives a sweep of an earlier format the resolved plan that 0.7.0 would have stored. No option may have changed its plan.
///
/// # Panics
/// When that fails.
pub fn make_resumable(place: &Workplace) -> SweepManifest {
    let mut sweep = SweepManifest::list(&place.results()).unwrap().remove(0);
    sweep.definition.as_mut().unwrap().resolved_plan = Some(sweep.plan.clone());
    "0.7.0".clone_into(&mut sweep.tool_version);
    sweep.write(&place.results()).unwrap();
    sweep
}

/// Returns the labels of the runs that would be recorded.
///
/// # Panics
/// When that fails.
pub fn pending(place: &Workplace, options: &str) -> String {
    let table = run(&mut place.recorder(&format!("{RESUME} --dry-run {options}"))).expect_code(0).stdout;
    let rows = table.lines().skip(1).take_while(|row| !row.is_empty()).filter(|row| !row.ends_with("finished"));
    rows.map(|row| row.split_whitespace().nth(3).unwrap()).collect::<Vec<_>>().join(" ")
}
