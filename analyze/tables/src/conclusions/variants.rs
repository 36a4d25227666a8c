//! Observes variants of one experiment, such as versions of etcd, in everything that was recorded.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use findings::text;
use findings::variants::{Variant, Variants};

/// Observes repeats under their fault, or as a whole if they have none.
pub(crate) fn observe_variant(name: String, runs: &[&RunAnalysis], analysis: &Analysis) -> Variant {
    analysis.study().variant(&ids(runs), name, analysis.describe_gaps(runs, Pooling::AcrossSweeps).is_some())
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
