//! Judges a single run, with the baselines of its folder if it needs them.

use run_folder::{Manifest, Result, RunFolder, Status, reader};

use super::{Recording, RunVerdict, Sweep};
use crate::compare::design::{Factors, describe_unused_baseline};

/// Judges a finished run against what `analyze verdict` would compare it with. Returns `None` if that means reading more
/// than `operations_max` operations.
///
/// # Errors
/// When the run, or the list of the runs next to it, cannot be read.
pub fn judge_run(folder: &RunFolder, operations_max: u64) -> Result<Option<RunVerdict>> {
    let manifest = folder.manifest()?;
    manifest.verify_table(&folder.faults_parquet())?;
    let factors = Factors::new(&manifest, &reader::faults(folder)?);
    let is_whole_run = manifest.spec.faults().any(|fault| fault.at_ms == 0);
    let others = if is_whole_run { neighbours(folder, &manifest)? } else { Vec::new() };
    let mut references: Vec<_> = others.iter().collect();
    references.retain(|other| other.factors.can_be_reference() && other.factors.is_comparable(&factors));
    let operations: u64 = references.iter().map(|other| other.manifest.rows.operations).sum();
    if operations + manifest.rows.operations > operations_max {
        return Ok(None);
    }
    // The analyzer does not use a damaged baseline either.
    let mut runs: Vec<_> = references.iter().filter_map(|other| Recording::read(&other.folder).ok()).collect();
    runs.push(Recording::read(folder)?);
    let unused_baseline = describe_unused_baseline(&factors, others.iter().map(|other| &other.factors));
    Ok(Sweep::new(runs).judge_run(&manifest, unused_baseline.as_deref()))
}

/// Another run of the same results folder.
struct Neighbour {
    folder: RunFolder,
    manifest: Manifest,
    factors: Factors,
}

/// Returns the other finished runs of the results folder, without copies.
fn neighbours(run: &RunFolder, own: &Manifest) -> Result<Vec<Neighbour>> {
    let Some(results) = run.dir().parent() else { return Ok(Vec::new()) };
    let mut neighbours: Vec<Neighbour> = Vec::new();
    for folder in RunFolder::list(results)? {
        let Ok(manifest) = folder.manifest() else { continue };
        let is_known =
            manifest.clock == own.clock || neighbours.iter().any(|known| known.manifest.clock == manifest.clock);
        if manifest.status == Status::Finished && !is_known {
            neighbours.push(Neighbour { factors: Factors::new(&manifest, &[]), folder, manifest });
        }
    }
    Ok(neighbours)
}
