//! Tables that compare runs with their references and pool repeats. Each is a function of an
//! [`Analysis`](analyze_measure::model::Analysis); `comparison` has what they share.

pub mod answers;
pub mod app;
pub mod compare;
mod comparison;
pub mod curves;
pub mod delta;
pub mod levels;
pub mod placement;
mod references;
pub mod severity;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::cdf;
use analyze_measure::per_run::recovery::{self, LabelRecoveryRow};
use polars::prelude::{DataFrame, PolarsResult};

/// Returns the recovery of each label.
pub fn recovery_by_label(analysis: &Analysis) -> PolarsResult<Vec<LabelRecoveryRow>> {
    let mut rows = Vec::new();
    for repeats in analysis.repeats(Pooling::Repeats) {
        let pooled = recovery::by_kind(repeats.iter().flat_map(|run| run.results.recovery.iter()))?;
        rows.extend(
            pooled.into_iter().map(|row| LabelRecoveryRow { experiment: repeats[0].experiment.clone(), ..row }),
        );
    }
    Ok(rows)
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
