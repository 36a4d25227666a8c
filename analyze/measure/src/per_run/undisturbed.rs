//! Summarises the undisturbed seconds of phases, for rules whose limit is relative to them.

use analyze_read::load::{Listed, RunInfo};
use findings::distortion::{Distortion, UndisturbedPart, phase_ns};
use polars::prelude::*;
use run_folder::phases::Phase;

use super::closed_loop::ClosedLoop;
use super::summary::Summary;

/// The requests in the undisturbed seconds of a phase. Its summaries have them as [`Phase::All`].
#[derive(Debug, Clone)]
pub struct UndisturbedPhase {
    /// The phase of the run.
    pub phase: Phase,
    /// Of all clients.
    pub summary: Summary,
    /// Of each member's pinned clients.
    pub closed_loop: ClosedLoop,
}

/// Returns the phases that were disturbed for less than half of their time. `operations` has the columns that
/// [`ClosedLoop`] needs.
pub(crate) fn phases(operations: &DataFrame, listed: &Listed, info: &RunInfo) -> PolarsResult<Vec<UndisturbedPhase>> {
    let distortion = Distortion::new(&listed.manifest, &info.phases);
    let mut phases = Vec::new();
    for phase in [Phase::Before, Phase::During, Phase::After, Phase::All] {
        let Some(part) = distortion.undisturbed_part(&phase_ns(&info.phases, phase)) else { continue };
        let operations = splice(operations, &part)?;
        let info = RunInfo { phases: part.phases(), ..info.clone() };
        let closed_loop = ClosedLoop::new(&operations, listed, &info)?;
        phases.push(UndisturbedPhase { phase, summary: Summary::new(&operations, &info)?, closed_loop });
    }
    Ok(phases)
}

fn splice(operations: &DataFrame, part: &UndisturbedPart) -> PolarsResult<DataFrame> {
    let timings: Vec<_> = super::operations(operations)?.map(|row| part.splice(row.timing())).collect();
    let mut spliced = operations.filter(&timings.iter().map(Option::is_some).collect())?;
    let kept = timings.iter().flatten();
    for (name, times_ns) in [
        ("intended_ns", kept.clone().map(|timing| timing.intended_ns).collect::<Vec<_>>()),
        ("start_ns", kept.clone().map(|timing| timing.start_ns).collect()),
        ("end_ns", kept.map(|timing| timing.end_ns).collect()),
    ] {
        spliced.with_column(Column::new(name.into(), times_ns))?;
    }
    Ok(spliced)
}
