//! Tables that compare runs with their references and pool repeats. Each is a function of an
//! [`Analysis`](crate::model::Analysis); `comparison` has what they share.

pub(crate) mod app;
pub mod compare;
mod comparison;
pub(crate) mod curves;
pub mod delta;
pub mod levels;
pub mod placement;
pub mod severity;

use polars::prelude::{DataFrame, PolarsResult};

use crate::model::{Analysis, Pooling, RunAnalysis};
use crate::tables::cdf;
use crate::tables::recovery::{self, LabelRecoveryRow};

/// Returns the recovery of each label.
pub(crate) fn recovery_by_label(analysis: &Analysis) -> PolarsResult<Vec<LabelRecoveryRow>> {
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
pub(crate) fn reference_cdf(analysis: &Analysis, run: &RunAnalysis) -> PolarsResult<Option<DataFrame>> {
    if run.info.phases.window().is_none_or(|window| window.from_ns > 0) {
        return Ok(None);
    }
    cdf::geometric_mean(&analysis.baselines(run).map(|baseline| &*baseline.results.cdf).collect::<Vec<_>>())
}
