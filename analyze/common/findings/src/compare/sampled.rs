//! Judges whether a metric of the members was raised by a fault.
//!
//! A value is *raised* if it is at least twice its reference, if this ratio exceeds the largest one among runs that should
//! show no difference, and if the difference is not negligible. With a reference of 0, only the last condition counts.

use std::collections::BTreeMap;

use super::design::{BaselineKey, Factors, RatioTo};

/// Values with a smaller ratio are not raised.
pub const RAISED_RATIO_MIN: f64 = 2.0;

/// One metric of one member in a run.
#[derive(Debug, Clone, Copy)]
pub struct SampledValues {
    /// Before the fault.
    pub before: Option<f64>,
    /// During it.
    pub during: Option<f64>,
    /// After it.
    pub after: Option<f64>,
    /// Over the whole run.
    pub all: Option<f64>,
    /// The smallest increase that counts.
    pub increase_min: f64,
    /// Whether its effect may show only after the fault, as the lag of a paused member does.
    pub is_lasting: bool,
    /// Whether the value during the fault is a lower bound, which can be raised but never normal.
    pub is_lower_bound: bool,
}

impl SampledValues {
    /// Returns the value that is judged.
    pub fn under_fault(&self) -> Option<f64> {
        let after = if self.is_lasting { self.after } else { None };
        self.during.into_iter().chain(after).reduce(f64::max)
    }
}

/// How a metric under the fault compares with its reference.
#[derive(Debug, Clone, Copy)]
pub struct SampledFinding {
    /// The value before the fault, or that of all members of the baselines.
    pub reference: Option<f64>,
    /// The value under the fault, divided by the reference.
    pub ratio: Option<f64>,
    /// The largest ratio among runs that should show no difference.
    pub noise: Option<f64>,
    /// `None` if the samples do not tell.
    pub is_raised: Option<bool>,
}

/// The values of one metric in the baselines and controls of a cohort.
#[derive(Debug, Default)]
pub struct QuietValues<'a> {
    /// The ratios of later parts of a run to its first part, each with the run's label.
    ratios: Vec<(&'a str, f64)>,
    /// The values of whole baselines, grouped by the runs that share them.
    baselines: BTreeMap<BaselineKey<'a>, Vec<f64>>,
}

impl<'a> QuietValues<'a> {
    /// Adds one member of a run that should show no difference.
    pub fn add(&mut self, run: &'a Factors, values: &SampledValues, is_baseline: bool) {
        for later in [values.during, values.after].into_iter().flatten() {
            if let Some(ratio) = values.before.and_then(|before| ratio(later, before)) {
                self.ratios.push((&run.label, ratio));
            }
        }
        if is_baseline && let Some(value) = values.all {
            self.baselines.entry(run.baseline_key()).or_default().push(value);
        }
    }

    /// Judges one member of a run of the cohort.
    pub fn judge(&self, run: &'a Factors, values: &SampledValues, compared: RatioTo) -> SampledFinding {
        let (reference, noise) = if compared == RatioTo::Before {
            (values.before, self.noise_within_runs(&run.label))
        } else {
            let baselines = self.baselines.get(&run.baseline_key());
            (baselines.map(|values| pool(values)), self.noise_between_baselines())
        };
        let Some((value, usual)) = values.under_fault().zip(reference) else {
            return SampledFinding { reference, ratio: None, noise, is_raised: None };
        };
        let ratio = ratio(value, usual);
        let is_large = ratio.is_none_or(|ratio| ratio >= RAISED_RATIO_MIN && ratio > noise.unwrap_or(0.0));
        let is_raised = is_large && value - usual >= values.increase_min;
        let is_known = is_raised || !values.is_lower_bound;
        SampledFinding { reference, ratio, noise, is_raised: is_known.then_some(is_raised) }
    }

    /// A run is not judged by the runs of its own label, because a control could otherwise never exceed the noise.
    fn noise_within_runs(&self, label: &str) -> Option<f64> {
        self.ratios.iter().filter(|(other, _)| *other != label).map(|&(_, ratio)| ratio).reduce(f64::max)
    }

    fn noise_between_baselines(&self) -> Option<f64> {
        let ratios = self.baselines.values().flat_map(|values| {
            let usual = pool(values);
            values.iter().filter_map(move |&value| ratio(value, usual))
        });
        ratios.reduce(f64::max)
    }
}

/// Returns the usual value among members: 0 if at least half of them have that, else the geometric mean of the others.
fn pool(values: &[f64]) -> f64 {
    let positive: Vec<f64> = values.iter().copied().filter(|&value| value > 0.0).collect();
    if 2 * positive.len() > values.len() { stats::geometric_mean(&positive).unwrap_or(0.0) } else { 0.0 }
}

fn ratio(value: f64, reference: f64) -> Option<f64> {
    (reference > 0.0 && value >= 0.0).then(|| value / reference)
}
