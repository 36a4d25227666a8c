//! Observes variants of one experiment, such as versions of etcd, in everything that was recorded.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use findings::variants::{Variant, Variants};
use findings::{Observations, Quantity, text};
use run_folder::phases::Phase;

use super::observed::observe;

/// Observes a run under its fault, or as a whole if it has none.
pub(super) fn observe_run(run: &RunAnalysis) -> Observations {
    let mut observations = observe(run, if run.factors.fault.is_some() { Phase::During } else { Phase::All });
    let whole = run.results.summary.total(Phase::All).filter(|_| observations.get(Quantity::Throughput).is_some());
    run.results.resources.observe(&mut observations, whole.and_then(|whole| whole.ops_per_s));
    observations
}

/// As [`observe_run`], for repeats.
pub(crate) fn observe_variant(name: String, runs: &[&RunAnalysis], analysis: &Analysis) -> Variant {
    Variant {
        name,
        runs: runs.iter().copied().map(observe_run).collect(),
        faults: runs[0].factors.condition.faults.clone(),
        is_incomplete: analysis.describe_gaps(runs, Pooling::AcrossSweeps).is_some(),
        is_saturated: runs.iter().any(|run| run.listed.manifest.is_client_saturated()),
    }
}

/// Returns the selected experiments of a sweep that have no fault, in reading order.
pub(crate) fn benchmark(analysis: &Analysis, sweep: Option<&str>) -> Vec<Variant> {
    let mut experiments = analysis.repeats(Pooling::Experiment);
    experiments.retain(|runs| runs[0].is_benchmark() && runs[0].factors.sweep.as_deref() == sweep);
    experiments.iter().map(|runs| observe_variant(runs[0].experiment.within_sweep(), runs, analysis)).collect()
}

/// Returns the pair with the most harmful finding; of equal ones the first.
pub fn worst(pairs: &[Variants]) -> Option<&Variants> {
    let ranked = pairs.iter().filter_map(|pair| Some((pair, pair.findings.first()?)));
    ranked.min_by(|(_, a), (_, b)| a.reading_order(b)).map(|(pair, _)| pair)
}

/// Returns the aligned list of the worst pair's findings, below a line that names the pair.
pub fn lines(pairs: &[Variants]) -> Vec<String> {
    let Some(pair) = worst(pairs) else { return Vec::new() };
    [vec![format!("{} compared with {}:", pair.name, pair.other)], text::list(&pair.findings)].concat()
}
