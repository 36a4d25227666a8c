//! Summarises watch events as requests are summarised: by member and phase.

use arrow_array::cast::AsArray;
use arrow_array::types::{Int8Type, Int64Type};
use run_folder::operation::{Kind, Outcome};
use run_folder::phases::Phases;
use run_folder::{FaultEvent, Manifest, Result, RunFolder, reader};

use crate::observe::groups::{GroupCollector, RunGroups};
use crate::observe::summary::Timing;

/// Reads a run's watch events by member; `None` without watchers.
///
/// # Errors
/// When the operations cannot be read.
pub fn read(
    folder: &RunFolder,
    manifest: &Manifest,
    faults: &[FaultEvent],
    phases: Phases,
) -> Result<Option<RunGroups>> {
    if manifest.spec.workload.watchers == 0 {
        return Ok(None);
    }
    let mut collector = GroupCollector::with_attribution(manifest, faults, phases, true);
    for batch in reader::operations(folder, &["kind", "intended_ns", "end_ns", "outcome", "endpoint"])? {
        let batch = batch?;
        let [kinds, outcomes] = ["kind", "outcome"].map(|name| batch[name].as_string::<i32>());
        let [intended_ns, end_ns] = ["intended_ns", "end_ns"].map(|name| batch[name].as_primitive::<Int64Type>());
        let endpoints = batch["endpoint"].as_primitive::<Int8Type>();
        for row in (0..batch.num_rows()).filter(|&row| kinds.value(row) == Kind::Watch.as_str()) {
            let event = Timing {
                intended_ns: intended_ns.value(row),
                start_ns: intended_ns.value(row),
                end_ns: end_ns.value(row),
                outcome: Outcome::named(outcomes.value(row)).unwrap_or(Outcome::Unknown),
            };
            collector.add(endpoints.value(row) as usize, Kind::Watch, event);
        }
    }
    Ok(Some(collector.finish_with_at_least(1)))
}
