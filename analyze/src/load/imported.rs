//! Special rules for runs imported from older files: see [`run_folder::manifest::Imported`].

use run_folder::FaultEvent;

use super::Listed;
use run_folder::phases::Phases;

/// Uncertainty of the edges that older files contain, in nanoseconds. Scripts count from their own start, shortly
/// before their first operation, and ran programs to inject and to remove faults.
const GUARD_NS: i64 = 500_000_000;
/// The slow-follower script starts a whole-run fault this late. The clients are still starting then, so it is no reference.
const START_UP_NS: i64 = 1_000_000_000;

/// Returns the phases of a run whose workload ended at `end_ns`. Imported runs have no measured edges of a fault; the
/// requested ones are used instead, with wide guard bands, where both are known.
pub(crate) fn phases(run: &Listed, end_ns: i64) -> Phases {
    let warm_up_ms = run.manifest.spec.workload.warm_up_ms;
    if run.manifest.imported.is_none() {
        return Phases::derive(&run.faults, warm_up_ms, end_ns);
    }
    let asked = |fault: &FaultEvent| {
        let window = fault.asked_clear_ns.map(|clear_ns| (fault.asked_ns, clear_ns));
        let (applied_ns, cleared_ns) = window.unzip();
        FaultEvent { applied_ns, cleared_ns, ..fault.clone() }
    };
    let faults: Vec<FaultEvent> = run.faults.iter().map(asked).collect();
    let phases = Phases::derive(&faults, warm_up_ms, end_ns).with_guard(GUARD_NS);
    let is_whole_run = phases.window().is_some_and(|window| window.from_ns <= START_UP_NS && window.to_ns >= end_ns);
    if is_whole_run { phases.without_before() } else { phases }
}

const NAMED_MAX: usize = 3;

/// Returns the note for tables that contain imported runs; `None` without any.
pub(crate) fn note<'a>(runs: impl IntoIterator<Item = &'a Listed>) -> Option<String> {
    let imported: Vec<&str> =
        runs.into_iter().filter(|run| run.manifest.imported.is_some()).map(|run| run.run.as_str()).collect();
    let more = match imported.len().checked_sub(NAMED_MAX) {
        None | Some(0) => String::new(),
        Some(more) => format!(" and {more} more"),
    };
    let named = imported[..imported.len().min(NAMED_MAX)].join(", ");
    (!imported.is_empty()).then(|| {
        format!(
            "imported from older files: {named}{more}. These runs have no request schedule, so response time equals \
             service time and excludes any wait before sending (coordinated omission). Fault times are as requested, \
             not measured, and are assumed to be accurate to 0.5 s. Leader changes are unknown"
        )
    })
}
