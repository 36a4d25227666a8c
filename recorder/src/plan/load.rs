//! Converts `--load`, a share of the cluster's capacity, to a rate.

use recorder_system::error::{Error, Result};
use run_folder::RunFolder;
use run_folder::manifest::Status;
use run_folder::spec::{Load, RunSpec, WorkloadSpec};

/// Returns the spec with its load converted to a rate, from the run that measured the capacity.
pub(crate) fn at_load(spec: &RunSpec, capacity: &RunFolder) -> Result<RunSpec> {
    let manifest = capacity.manifest()?;
    let capacity_per_s = manifest.generator.as_ref().map_or(0.0, |generator| generator.achieved_rate_per_s);
    if manifest.status != Status::Finished || capacity_per_s <= 0.0 {
        return Err(Error::run(format!(
            "cannot apply --load, because run {} failed to measure the cluster's capacity",
            capacity.name()
        ))
        .hint("try again, or use --rate instead of --load"));
    }
    let load = spec.workload.load.clone().map(|load| Load { capacity_per_s, capacity_run: capacity.name(), ..load });
    let rate_per_s = load.as_ref().map(|load| load.percent / 100.0 * load.capacity_per_s);
    let due = rate_per_s.unwrap_or(0.0) * spec.workload.duration_ms.unwrap_or(0) as f64 / 1000.0;
    if due < 1.0 {
        return Err(Error::run(format!(
            "--load is too low: at the measured capacity of {capacity_per_s:.0} operations per second, the run \
             would send less than one operation"
        ))
        .hint("increase --load or --duration"));
    }
    Ok(RunSpec { workload: WorkloadSpec { load, rate_per_s, ..spec.workload.clone() }, ..spec.clone() })
}
