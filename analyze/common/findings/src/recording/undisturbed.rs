//! Observes the undisturbed seconds of a reference.

use run_folder::Result;
use run_folder::phases::Phase;

use super::RunSource;
use crate::observe::bootstrap::Bootstrap;
use crate::observe::distortion::UndisturbedPart;
use crate::observe::groups::GroupCollector;
use crate::observe::summary::Summarizer;
use crate::observe::{Observations, PhaseLevels};

/// Reads the run's requests once more. It is empty if nothing of the part is left.
pub(super) fn observe(source: &RunSource<'_>, part: &UndisturbedPart) -> Result<Observations> {
    let RunSource { folder, manifest, faults, .. } = *source;
    let phases = part.phases();
    let deadline_ms = manifest.spec.workload.deadline_ms as f64;
    let bootstrap = Bootstrap::new(phases, true, manifest.spec.workload.pacing);
    let mut tally = bootstrap.tally();
    let mut summarizer = Summarizer::default();
    let mut groups = GroupCollector::new(manifest, faults, phases);
    run_folder::reader::each_timing(folder, &mut |endpoint, kind, request| {
        if let Some(request) = part.splice(request)
            && source.is_selected(kind)
        {
            summarizer.add(&phases, request);
            groups.add(endpoint, kind, request);
            bootstrap.add(&mut tally, request);
        }
    })?;
    let intervals = bootstrap.intervals(&tally, deadline_ms).pop().map(|(_, intervals)| intervals).unwrap_or_default();
    let Some(levels) = PhaseLevels::new(&phases, Phase::All, &summarizer.finish()[&Phase::All], intervals, deadline_ms)
    else {
        return Ok(Observations::default());
    };
    let levels = PhaseLevels { pinned: groups.finish().pinned(Phase::All), ..levels };
    Ok(Observations::from_phase(&levels, !manifest.is_open_loop()))
}
