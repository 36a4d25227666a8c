//! Finds the warm-up that a log marks in its column of phases.

use super::fault::PHASE_OVERLAP_NS;
use super::operations::{LoggedPhase, Request};
use crate::numbers::counted;

/// Returns the start of the first request after the warm-up; `None` without a warm-up.
pub(super) fn end_ns(requests: &[Request], notes: &mut Vec<String>) -> Result<Option<i64>, String> {
    const REMEDY: &str = "use --column phase=unused to count all rows";
    let warm_up = requests.iter().filter(|request| request.phase == Some(LoggedPhase::WarmUp));
    let Some(last) = warm_up.max_by_key(|request| request.start_ns) else { return Ok(None) };
    let others = requests.iter().filter(|request| request.phase.is_some_and(|phase| phase != LoggedPhase::WarmUp));
    if others.clone().any(|other| last.start_ns - other.start_ns > PHASE_OVERLAP_NS) {
        return Err(format!(
            "line {} is marked as warm-up, but follows rows that are not\nhint: split the file into its tests, or {REMEDY}",
            last.line
        ));
    }
    let end_ns = others.map(|other| other.start_ns).filter(|start_ns| *start_ns > last.start_ns).min();
    let end_ns = end_ns.ok_or_else(|| format!("no request follows the warm-up\nhint: {REMEDY}"))?;
    let count = requests.iter().filter(|request| request.start_ns < end_ns).count();
    notes.push(format!(
        "the warm-up has {}; results leave it out, and count time from its end",
        counted(count, "request")
    ));
    Ok(Some(end_ns))
}
