//! Pools the observations of repeats, by the rule that the catalogue has for their measure.

use stats::intervals::{Bounded, mean};

use crate::compare::{Against, Contrast, contrast};
use crate::observe::entry::Pool;
use crate::observe::{Moments, Observation, Quantity, Rate};

/// The size of a quantity over one or several runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Level {
    /// The value of all runs together.
    pub value: f64,
    /// The 95 % interval of this value, for latencies and throughput: over repeats, or within the only run.
    pub interval: Option<(f64, f64)>,
    /// The evidence: one observation for each run that measured the quantity.
    pub observations: Vec<Observation>,
    /// The number of repeats. [`Self::new`] knows only those with an observation; a finding adds the others.
    pub(crate) repeats: usize,
}

impl Level {
    /// Pools the observations of runs; `None` without any.
    pub fn new(quantity: Quantity, observations: Vec<Observation>) -> Option<Self> {
        let values: Vec<f64> = observations.iter().map(|run| run.value).collect();
        let first_interval = observations.first()?.interval;
        let mut level = Self { value: mean(&values), interval: None, observations, repeats: values.len() };
        match quantity.pool() {
            Pool::GeometricMean => {
                level.value = stats::mean_of_repeats(&values)?;
                if !level.is_lower_bound() {
                    level.interval = if values.len() == 1 { first_interval } else { stats::ratio_interval(&values) };
                }
            }
            Pool::Share => level.value = level.events() as f64 / level.count() as f64,
            Pool::Worst => level.value = level.range().1,
            Pool::Mean => {}
        }
        Some(level)
    }

    /// Pools what `observe` returns for each run.
    pub fn from_runs<R>(
        quantity: Quantity,
        runs: impl IntoIterator<Item = R>,
        observe: impl FnMut(R) -> Option<Observation>,
    ) -> Option<Self> {
        Self::new(quantity, runs.into_iter().filter_map(observe).collect())
    }

    /// Compares the runs with those of a reference: each with its own if they are paired, or else all with all.
    pub(super) fn contrast(&self, reference: &Self, is_paired: bool, scale: contrast::Scale) -> Option<Contrast> {
        let values = self.bounded_values();
        if is_paired {
            let references_of_each_run: Vec<_> = reference.bounded_values().into_iter().map(|run| vec![run]).collect();
            return Contrast::new(&values, Against::Paired(&references_of_each_run), scale);
        }
        let only_group_of_references = [reference.bounded_values()];
        Contrast::new(&values, Against::Shared(&only_group_of_references), scale).map(between_runs)
    }

    /// Returns the mean of the runs on a scale, with their variation.
    pub(super) fn pooled(&self, scale: contrast::Scale) -> Option<Contrast> {
        Contrast::new(&self.bounded_values(), Against::Nothing, scale).map(between_runs)
    }

    fn bounded_values(&self) -> Vec<Bounded> {
        self.observations.iter().map(|run| Bounded { value: run.value, interval: run.interval }).collect()
    }

    /// Whether each run has enough requests for the quantity.
    pub fn supports(&self, quantity: Quantity) -> bool {
        self.observations.iter().all(|run| run.supports(quantity))
    }

    /// Returns the value of each run.
    pub fn values(&self) -> impl Iterator<Item = f64> {
        self.observations.iter().map(|run| run.value)
    }

    /// Returns the lowest and the highest value of the runs.
    pub fn range(&self) -> (f64, f64) {
        (self.values().fold(f64::INFINITY, f64::min), self.values().fold(0.0, f64::max))
    }

    /// Returns the lowest and the highest ratio of a run to its own reference or, if they are not paired, to any.
    pub(super) fn ratio_range(&self, reference: &Self, is_paired: bool) -> (f64, f64) {
        if is_paired {
            let ratios = self.values().zip(reference.values()).map(|(value, usual)| value / usual);
            return ratios.fold((f64::INFINITY, 0.0), |(low, high), ratio| (ratio.min(low), ratio.max(high)));
        }
        let (least, most) = self.range();
        let (reference_least, reference_most) = reference.range();
        (least / reference_most, most / reference_least)
    }

    /// Returns the number of runs that measured the quantity.
    pub fn runs(&self) -> usize {
        self.observations.len()
    }

    /// Returns the events of all runs together, for counts and shares. The `count` of a share is its denominator, and
    /// that of a count is 0.
    pub fn events(&self) -> u64 {
        self.observations.iter().map(|run| (run.value * run.count.max(1) as f64).round() as u64).sum()
    }

    /// Returns the operations or leases of all runs together.
    pub fn count(&self) -> u64 {
        self.observations.iter().map(|run| run.count).sum()
    }

    /// Whether the true value may be higher.
    pub fn is_lower_bound(&self) -> bool {
        self.observations.iter().any(|run| run.is_lower_bound)
    }

    /// Whether it is a percentile that falls, in some run, among requests that failed without timing out.
    pub fn has_failed_early(&self) -> bool {
        self.observations.iter().any(|run| run.has_failed_early)
    }

    /// Returns the rate of each run that has one.
    pub(crate) fn rates(&self) -> Vec<Rate> {
        self.observations.iter().filter_map(|run| run.rate).collect()
    }

    /// Pools the runs that lost throughput at a fixed rate, and counts them; `None` without any.
    pub fn lost_rate(&self) -> Option<(Rate, usize)> {
        let mut lost = self.rates();
        lost.retain(|rate| rate.is_lost);
        Some((Rate::pool(&lost)?, lost.len()))
    }

    /// Returns when it happened in the runs that had a considerable part of it.
    pub fn moments(&self) -> Moments {
        let affected = self.observations.iter().filter(|run| run.value >= self.range().1 / 10.0);
        affected.flat_map(|run| run.moments.iter().copied()).collect()
    }

    /// Returns the programs, events or members that the runs name, each once.
    pub(crate) fn names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for name in self.observations.iter().flat_map(|run| &run.names) {
            if !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// Returns the member that all runs with a value above 0 name, if they agree.
    pub fn member(&self) -> Option<&str> {
        let mut members = self.observations.iter().filter(|run| run.value > 0.0).map(|run| run.member.as_deref());
        let first = members.next()?;
        first.filter(|_| members.all(|member| member == first))
    }
}

/// Drops the interval within a single run. It says nothing about how much different runs differ, so it is valid only if a
/// run is compared with itself.
fn between_runs(contrast: Contrast) -> Contrast {
    Contrast { within: None, ..contrast }
}

/// Pools plain numbers as the values of `quantity` are pooled; `None` without any.
pub fn pool_values(quantity: Quantity, values: impl IntoIterator<Item = f64>) -> Option<f64> {
    Some(Level::from_runs(quantity, values, |value| Some(Observation::new(value)))?.value)
}
