//! Observes variants of one experiment, such as versions of etcd, in everything that was recorded.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use findings::design::group;
use findings::text::summary::NamedVariant;
use findings::variants::Variant;

/// Observes repeats under their fault, or as a whole if they have none.
pub(crate) fn observe_variant(name: String, runs: &[&RunAnalysis], analysis: &Analysis) -> Variant {
    analysis.study().variant(&ids(runs), name, analysis.describe_gaps(runs, Pooling::AcrossSweeps).is_some())
}

/// Judges repeats for a column of a table of variants.
pub(crate) fn judge_variant<'a>(name: String, runs: &[&RunAnalysis], analysis: &'a Analysis) -> NamedVariant<'a> {
    let is_incomplete = analysis.describe_gaps(runs, Pooling::AcrossSweeps).is_some();
    let study = analysis.study();
    let groups = group(runs.iter().copied(), |a, b| {
        a.factors.is_repeat(&b.factors) && a.has_leader_change() == b.has_leader_change()
    });
    let parts = groups.iter().map(|repeats| study.judge(&ids(repeats), name.clone(), is_incomplete)).collect();
    NamedVariant { name, parts }
}

/// Returns the selected experiments of a sweep that have no fault, in reading order.
pub(crate) fn benchmark(analysis: &Analysis, sweep: Option<&str>) -> Vec<Variant> {
    let mut experiments = analysis.repeats(Pooling::Experiment);
    experiments.retain(|runs| runs[0].is_benchmark() && runs[0].factors.sweep.as_deref() == sweep);
    experiments.iter().map(|runs| observe_variant(runs[0].experiment.within_sweep(), runs, analysis)).collect()
}
