//! Summarises watch events as requests are summarised: by member and phase.

use run_folder::operation::Kind;
use run_folder::phases::Phases;
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};

use crate::observe::groups::{GroupCollector, RunGroups};

/// Reads a run's watch events by member; `None` without watchers.
///
/// # Errors
/// When the operations cannot be read.
pub(crate) fn read(
    folder: &RunFolder,
    manifest: &Manifest,
    faults: &[FaultEvent],
    phases: Phases,
) -> Result<Option<RunGroups>> {
    if manifest.spec.workload.watchers == 0 {
        return Ok(None);
    }
    let mut collector = GroupCollector::with_attribution(manifest, faults, phases, true);
    reader::each_timing(folder, &mut |endpoint, kind, event| {
        if kind == Kind::Watch {
            collector.add(endpoint, kind, event);
        }
    })?;
    Ok(Some(collector.finish_with_at_least(1)))
}
