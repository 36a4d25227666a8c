//! The effect of an experiment over its repeats.

use stats::intervals::{Spread, Tested, half_width, mean};

/// The largest number of repeats that is estimated.
pub const REPEATS_MAX: u32 = 1_000;

/// The difference between two means over runs, with the variation between the runs. The run is the replicate: it
/// contributes one number, however many operations it has. For ratios, the numbers are logarithms.
#[derive(Debug, Clone, PartialEq)]
pub struct Contrast {
    /// Mean of the changed runs minus the mean of the reference.
    pub difference: f64,
    spreads: Vec<Spread>,
}

impl Contrast {
    /// Compares each run with a reference of its own (Student's t); `None` with fewer than two runs.
    pub fn paired(changed: &[f64], reference: &[f64]) -> Option<Self> {
        let differences: Vec<f64> =
            changed.iter().zip(reference).map(|(changed, reference)| changed - reference).collect();
        Some(Self { difference: mean(&differences), spreads: vec![Spread::of(&differences)?] })
    }

    /// Compares two independent sets of runs (Welch's t); `None` with fewer than two runs in either.
    pub fn independent(changed: &[f64], reference: &[f64]) -> Option<Self> {
        let spreads = vec![Spread::of(changed)?, Spread::of(reference)?];
        Some(Self { difference: mean(changed) - mean(reference), spreads })
    }

    /// Returns the difference with its 95 % interval and p value.
    pub fn test(&self) -> Option<Tested> {
        Tested::from_spreads(self.difference, &self.spreads)
    }

    /// Returns the distance from the difference to the ends of its 95 % interval.
    pub fn half_width(&self) -> f64 {
        half_width(&self.spreads)
    }

    /// Returns the fewest repeats, at least `least`, whose expected contrast `is_enough`, given that this one comes from
    /// `recorded` repeats. `None` above [`REPEATS_MAX`].
    pub fn repeats_needed(&self, recorded: u32, least: u32, is_enough: impl Fn(&Self) -> bool) -> Option<u32> {
        (least..=REPEATS_MAX).find(|&repeats| {
            let times = f64::from(repeats) / f64::from(recorded);
            let spreads = self.spreads.iter().map(|spread| spread.with_runs(times)).collect();
            is_enough(&Self { difference: self.difference, spreads })
        })
    }
}
