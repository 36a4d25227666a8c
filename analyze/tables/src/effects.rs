//! Tables of what faults did. They select and arrange what [`findings`] has pooled, compared and answered.

pub mod app;
pub mod curves;
pub mod delta;
pub mod levels;
pub mod placement;
pub mod recovery;
pub mod repeats;
pub mod severity;

use std::collections::hash_map::{Entry, HashMap};

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_measure::per_run::cdf;
use findings::design::RunId;
use findings::recording::{Effects, Study};
use polars::prelude::{DataFrame, PolarsResult};
use run_folder::phases::Phase;

/// Judges repeats in the study of their requests.
fn judge<'a>(study: &'a Study<'a>, analysis: &Analysis, runs: &[&RunAnalysis], pooling: Pooling) -> Effects<'a> {
    Effects::new(study, ids(runs), pooling, analysis.describe_gaps(runs, pooling).is_some())
}

/// Whether the run has a time under a fault.
fn has_fault_phase(run: &RunAnalysis) -> bool {
    run.factors.fault.is_some()
        && run.summaries().flat_map(|summary| &summary.rows).any(|row| row.phase == Phase::During)
}

/// Returns the distribution of the baselines of each run whose fault lasts from the start.
pub fn reference_cdfs<'a>(
    analysis: &Analysis,
    runs: impl IntoIterator<Item = &'a RunAnalysis>,
) -> PolarsResult<Vec<Option<DataFrame>>> {
    // Most runs of a sweep share their baselines, whose number grows with the sweep.
    let mut by_baselines: HashMap<Vec<RunId>, Option<DataFrame>> = HashMap::new();
    let mut references = Vec::new();
    for run in runs {
        let is_from_start = run.info.phases.window().is_some_and(|window| window.from_ns <= 0);
        let baselines = if is_from_start { analysis.design().baselines(run.id).collect() } else { Vec::new() };
        let reference = match by_baselines.entry(baselines) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                // The report of a large sweep reads the distributions of only its first baselines.
                let tables = new.key().iter().filter_map(|&id| analysis.runs()[id].results.cdf.if_requested());
                let mean = cdf::geometric_mean(&tables.collect::<Vec<_>>())?;
                new.insert(mean)
            }
        };
        references.push(reference.clone());
    }
    Ok(references)
}
