//! Computes the noise floor: the largest ratio among runs that should show no effect.

use std::collections::BTreeMap;

use findings::{Estimate, NOISE_FLOOR_MIN};

use super::comparison::{Compared, Comparison, comparisons};
use super::delta::METRICS;
use crate::load::Run;
use crate::model::{Analysis, RunAnalysis};
use crate::tables::metric::Metric;

/// What shares a noise floor: cohort, group, kind, and whether ratios are between runs.
type Setting<'a> = (&'a str, &'a str, &'a str, bool);

/// The ratios of the undisturbed runs, as factors of at least 1.
pub struct Noise<'a>(BTreeMap<Setting<'a>, Vec<(&'a RunAnalysis, Metric, f64)>>);

impl<'a> Noise<'a> {
    /// Compares every baseline and null fault.
    pub fn new(analysis: &'a Analysis) -> Self {
        let mut factors: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let undisturbed = analysis.runs().iter().filter(|run| run.is_undisturbed());
        for comparison in undisturbed.flat_map(|run| comparisons(analysis, run)) {
            factors.entry(setting(&comparison)).or_default().extend(METRICS.into_iter().filter_map(|metric| {
                let ratio =
                    comparison.ratio(metric).filter(|&ratio| ratio > 0.0 && !comparison.is_lower_bound(metric))?;
                Some((comparison.run, metric, ratio.ln().abs().exp()))
            }));
        }
        Self(factors)
    }

    /// Returns the floor for a comparison. A null fault is not judged by its own label, and a baseline has no floor.
    pub(super) fn floor(&self, comparison: &Comparison<'a>, metric: Metric) -> Option<f64> {
        let factors = &comparison.run.factors;
        self.largest(setting(comparison), metric, |run| factors.fault.is_some() && run.factors.label != factors.label)
    }

    /// Returns the floor in the cohort of the first run, without the two runs themselves.
    pub fn floor_without(&self, runs: &[&Run; 2], kind: &str, is_between_runs: bool, metric: Metric) -> Option<f64> {
        let setting = (runs[0].factors.cohort.as_str(), "", kind, is_between_runs);
        self.largest(setting, metric, |other| runs.iter().all(|run| run.listed.run != other.name()))
    }

    fn largest(&self, setting: Setting<'_>, metric: Metric, counts: impl Fn(&RunAnalysis) -> bool) -> Option<f64> {
        let matching = self.0.get(&setting)?.iter().filter(|(run, other, _)| *other == metric && counts(run));
        matching.map(|(.., factor)| factor.max(NOISE_FLOOR_MIN)).reduce(f64::max)
    }
}

fn setting<'a>(comparison: &Comparison<'a>) -> Setting<'a> {
    let Comparison { run, group, compared, .. } = *comparison;
    (&run.factors.cohort, &group.baseline, comparison.kind(), compared == Compared::DuringBaseline)
}

/// Whether a ratio is no further from 1 than the floor; unknown for a lower bound that is not above it.
pub(super) fn is_within(ratio: Option<Estimate>, floor: Option<f64>) -> Option<bool> {
    let (ratio, floor) = ratio.zip(floor)?;
    (!ratio.is_lower_bound || ratio.value > floor).then(|| ratio.value.ln().abs() <= floor.ln())
}
