//! Pairs repeats with what they are compared with.

use super::Level;
use super::design::{Design, RunId};
use crate::observe::{Observation, Observations, Unit};

/// What runs with a fault are compared with.
#[derive(Debug, Clone, Copy)]
pub enum Reference<'a> {
    /// One reference for each run, in the same order: its time before the fault, or the baselines of its repeat.
    Paired(&'a [Observations]),
    /// Other runs, possibly none.
    Independent(&'a [Observations]),
}

/// Owns the observations of a [`Reference`]. The default has none.
#[derive(Debug, Default)]
pub struct References {
    observations: Vec<Observations>,
    is_paired: bool,
}

impl References {
    /// Pairs each run with another time of the same run.
    pub fn from_own_runs(observations: Vec<Observations>) -> Self {
        Self { observations, is_paired: true }
    }

    /// Compares repeats with their baselines, which `observe_baselines` returns for each of them. Repeats from several
    /// sweeps or machines are each paired with their own baselines; other repeats share theirs.
    pub fn from_baselines(
        design: &Design,
        repeats: &[RunId],
        observe_baselines: impl Fn(RunId) -> Vec<Observations>,
    ) -> Self {
        let first = design.factors(repeats[0]);
        let shares_baselines =
            first.block.is_none() && repeats.iter().all(|&run| design.factors(run).sweep == first.sweep);
        if shares_baselines {
            return Self { observations: observe_baselines(repeats[0]), is_paired: false };
        }
        let pooled = repeats.iter().map(|&run| pool_baselines(&observe_baselines(run)));
        Self { observations: pooled.collect(), is_paired: true }
    }

    pub(crate) fn into_observations(self) -> Vec<Observations> {
        self.observations
    }

    /// Borrows the observations.
    pub fn as_reference(&self) -> Reference<'_> {
        if self.is_paired { Reference::Paired(&self.observations) } else { Reference::Independent(&self.observations) }
    }
}

/// Pools the baselines of one repeat into the single reference of its runs.
fn pool_baselines(baselines: &[Observations]) -> Observations {
    let mut pooled = Observations::default();
    for quantity in baselines.iter().flat_map(Observations::quantities) {
        let observation =
            Level::from_runs(quantity, baselines, |run| run.get(quantity).cloned()).map(|level| Observation {
                interval: level.interval,
                // A share is pooled over all requests, while a percentile needs enough requests in each run.
                count: if quantity.unit() == Unit::Share { level.count() } else { level.count() / level.runs() as u64 },
                is_lower_bound: level.is_lower_bound(),
                has_failed_early: level.has_failed_early(),
                rate: level.lost_rate().map(|(rate, _)| rate),
                ..Observation::new(level.value)
            });
        pooled.try_set(quantity, observation, "no baseline measured it");
    }
    pooled.pinned = baselines.iter().flat_map(|baseline| baseline.pinned.clone()).collect();
    pooled
}
