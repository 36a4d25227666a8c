//! Tables of what faults did. They select and arrange what [`findings`] has pooled, compared and answered.

pub mod app;
pub mod curves;
pub mod delta;
pub mod levels;
pub mod placement;
pub mod recovery;
pub mod repeats;
pub mod severity;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_measure::per_run::cdf;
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

/// Returns the distribution of a run's baselines, if its fault lasts from the start.
pub fn reference_cdf(analysis: &Analysis, run: &RunAnalysis) -> PolarsResult<Option<DataFrame>> {
    if run.info.phases.window().is_none_or(|window| window.from_ns > 0) {
        return Ok(None);
    }
    // The report of a large sweep reads the distributions of only its first baselines.
    let tables: Vec<_> = analysis.baselines(run).filter_map(|baseline| baseline.results.cdf.if_requested()).collect();
    cdf::geometric_mean(&tables)
}
