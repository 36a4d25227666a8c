//! The estimator that pools repeats, for every table, gate and finding.

use stats::intervals::{Bounded, Spread, Tested, half_width, mean};

use crate::observe::bootstrap::CLOSED_LOOP_DRIFT;

/// The largest number of repeats that is estimated.
pub const REPEATS_MAX: u32 = 1_000;

/// The scale on which values are averaged and compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scale {
    /// For ratios of rates and times.
    Logarithm,
    /// For differences, and for values that may be 0.
    Linear,
}

impl Scale {
    fn apply(self, values: &[Bounded]) -> Option<Vec<Bounded>> {
        match self {
            Self::Logarithm => values.iter().map(|run| run.ln().or_else(|| Bounded::from(run.value).ln())).collect(),
            Self::Linear => Some(values.to_vec()),
        }
    }

    /// Converts a number on this scale back to the unit of the values.
    pub fn invert(self, number: f64) -> f64 {
        match self {
            Self::Logarithm => number.exp(),
            Self::Linear => number,
        }
    }
}

/// What an interval covers; the more certain one comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum IntervalKind {
    /// The next run too.
    BetweenRun,
    /// Only the recorded runs.
    WithinRun,
}

impl IntervalKind {
    /// Returns what [`Contrast::interval`] covers.
    pub fn from_contrast(contrast: &Contrast) -> Option<Self> {
        contrast.spreads.as_ref().map(|_| Self::BetweenRun).or(contrast.within.map(|_| Self::WithinRun))
    }

    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::BetweenRun => "between-run",
            Self::WithinRun => "within-run",
        }
    }
}

/// What repeats are compared with.
#[derive(Debug, Clone, Copy)]
pub enum Against<'a> {
    /// The values themselves are pooled.
    Nothing,
    /// Separate references for each run: its time before the fault, or the baselines of its repeat (Student's t).
    Paired(&'a [Vec<Bounded>]),
    /// Baselines that repeats share, so that more repeats do not reduce their variation (Welch's t). There is one list
    /// for all runs, or one for each run if they come from several sweeps.
    Shared(&'a [Vec<Bounded>]),
}

/// The mean difference between repeats and their references, on a [`Scale`]. The run is the replicate: it contributes
/// one number, however many operations it has.
#[derive(Debug, Clone, PartialEq)]
pub struct Contrast {
    /// Mean of the runs minus the mean of their references.
    pub difference: f64,
    /// The variation of the runs, and then of shared baselines; `None` with only one of either.
    pub spreads: Option<Vec<Spread>>,
    /// The 95 % interval that follows from the intervals within the runs. It says nothing about the next run.
    pub within: Option<(f64, f64)>,
}

impl Contrast {
    /// Pools repeats; `None` without runs or references, or if a value has no logarithm.
    pub fn new(runs: &[Bounded], against: Against<'_>, scale: Scale) -> Option<Self> {
        let runs = scale.apply(runs)?;
        let references: Vec<Vec<Bounded>> = match against {
            Against::Nothing => vec![vec![Bounded { value: 0.0, interval: Some((0.0, 0.0)) }]],
            Against::Paired(lists) | Against::Shared(lists) => {
                lists.iter().map(|list| scale.apply(list)).collect::<Option<_>>()?
            }
        };
        let means: Vec<Bounded> = references.iter().map(|list| Bounded::mean(list)).collect::<Option<_>>()?;
        let differences: Vec<f64> =
            runs.iter().zip(means.iter().cycle()).map(|(run, reference)| run.value - reference.value).collect();
        let mut spreads = vec![Spread::of(&differences)];
        let mut reference = Bounded::mean(&means)?;
        if let Against::Shared(_) = against {
            spreads.push(Spread::of(&references[0].iter().map(|baseline| baseline.value).collect::<Vec<_>>()));
            reference = means[0];
        }
        let difference = mean(&differences);
        let within = Bounded::mean(&runs)?.less(reference).moved_to(difference).interval;
        Some(Self { difference, spreads: spreads.into_iter().collect(), within })
    }

    /// Returns the t test over the repeats, with its 95 % interval.
    pub fn test(&self) -> Option<Tested> {
        Tested::from_spreads(self.difference, self.spreads.as_ref()?)
    }

    /// Returns the 95 % interval between runs or, with too few of them, the interval within the runs.
    pub fn interval(&self) -> Option<(f64, f64)> {
        self.test().map(|test| (test.low, test.high)).or(self.within)
    }

    /// Whether the interval of a ratio's logarithm excludes 0, once the drift that a single closed loop allows for in
    /// both phases is taken out. That drift is only assumed, so it must not excuse harm.
    pub(crate) fn exceeds_measured_variation(&self, is_closed_loop: bool) -> bool {
        let Some((low, high)) = self.interval() else { return false };
        let reach = if self.difference > 0.0 { self.difference - low } else { high - self.difference };
        let drift = if is_closed_loop && self.test().is_none() { CLOSED_LOOP_DRIFT.ln() } else { 0.0 };
        self.difference.powi(2) > reach.powi(2) - 2.0 * drift.powi(2)
    }

    /// Returns half the width of the 95 % interval between runs; infinite with too few runs.
    pub fn half_width(&self) -> f64 {
        self.spreads.as_deref().map_or(f64::INFINITY, half_width)
    }

    /// Subtracts the contrast of other, independent runs.
    pub fn minus(&self, other: &Self) -> Self {
        let [own, others] = [self, other].map(|side| Bounded { value: side.difference, interval: side.interval() });
        let spreads = self.spreads.as_deref().zip(other.spreads.as_deref()).map(|(own, other)| [own, other].concat());
        Self { difference: own.value - others.value, spreads, within: own.less(others).interval }
    }

    /// Returns the 95 % interval at this share of the way to another contrast with the same references. It has the
    /// variance of the weighted mean of both.
    pub fn interval_towards(&self, other: &Self, share: f64) -> (f64, f64) {
        let mut spreads = vec![self.own_spread().weighted(1.0 - share), other.own_spread().weighted(share)];
        // The variation of shared baselines is the same for both, so it does not decrease between them. Intervals within
        // runs already include it.
        if let (Some(own), Some(_)) = (&self.spreads, &other.spreads) {
            spreads.extend(own.get(1));
        }
        let difference = (1.0 - share) * self.difference + share * other.difference;
        let half_width = half_width(&spreads);
        (difference - half_width, difference + half_width)
    }

    /// Returns the variation of the runs. For a single run, it follows from its interval, assuming a normal distribution.
    fn own_spread(&self) -> Spread {
        /// Half the width of a 95 % interval of a normal distribution, in standard deviations.
        const NORMAL: f64 = 1.959_964;
        if let Some(spreads) = &self.spreads {
            return spreads[0];
        }
        let width = self.within.map_or(0.0, |(low, high)| high - low);
        Spread { variance: (width / (2.0 * NORMAL)).powi(2), freedom: f64::INFINITY }
    }

    /// Swaps the runs and their references.
    pub fn negate(self) -> Self {
        Self { difference: -self.difference, within: self.within.map(|(low, high)| (-high, -low)), ..self }
    }

    /// Returns the fewest repeats, at least `least`, whose expected contrast `is_enough`, given that this one comes from
    /// `recorded` repeats. `None` above [`REPEATS_MAX`].
    pub fn repeats_needed(&self, recorded: u32, least: u32, is_enough: impl Fn(&Self) -> bool) -> Option<u32> {
        let Some(spreads) = &self.spreads else { return Some(least) };
        (least..=REPEATS_MAX).find(|&repeats| {
            let times = f64::from(repeats) / f64::from(recorded);
            let spreads = Some(spreads.iter().map(|spread| spread.with_runs(times)).collect());
            is_enough(&Self { difference: self.difference, spreads, within: None })
        })
    }
}
