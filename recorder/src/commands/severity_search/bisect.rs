//! Bisection: computes the next value from the results so far, or ends the search. It has no side effects, so that
//! tests can use curves with a known solution.
//!
//! Halving needs no assumption about the curve's shape, as fitting would, except that the effect grows with the value,
//! which is checked. A confidence interval that contains the target ends the search, because noise would decide the
//! next step.

#[cfg(test)]
mod tests;

use run_folder::units::{Quantity, Scale};
use stats::intervals::student;

/// Tolerance for rounding when the ratio of the bounds is compared.
const ROUNDING: f64 = 1e-9;
/// A milder fault with an effect stronger by this factor is reported, even if it may be noise.
const NOTICEABLE: f64 = 1.1;

/// The results at one value.
#[derive(Debug)]
pub(super) struct Probe {
    pub(super) value: Quantity,
    /// The score of each run, see [`crate::cli::aim`].
    scores: Vec<f64>,
}

/// A mean of runs with its 95 % t interval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Estimate {
    /// The mean; minus infinity where one of the values is.
    pub(super) mean: f64,
    /// The interval; absent for a single run, and if the mean is infinite.
    pub(super) interval: Option<(f64, f64)>,
}

impl Estimate {
    /// Returns the estimate from at least one value.
    pub(super) fn of(values: &[f64]) -> Self {
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        Self { mean, interval: student(values).map(|tested| (tested.low, tested.high)) }
    }

    /// Whether the interval contains a value; false for a single run, whose interval is unknown.
    pub(super) fn contains(&self, value: f64) -> bool {
        self.interval.is_some_and(|(low, high)| low <= value && value <= high)
    }

    /// Whether this interval is completely below the other one.
    fn is_below(&self, other: &Self) -> bool {
        self.interval.zip(other.interval).is_some_and(|((_, high), (low, _))| high < low)
    }
}

impl Probe {
    pub(super) fn estimate(&self) -> Estimate {
        Estimate::of(&self.scores)
    }
}

/// The next step.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Next {
    /// Make runs at this value.
    Measure(Quantity),
    /// End the search with this result.
    End(Verdict),
}

/// The result of a search.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Verdict {
    /// The target is between these values.
    Between(Bracket, Stop),
    /// Even at the more severe bound, the effect is weaker.
    NotReached,
    /// At the milder bound, the effect is that strong already.
    ReachedBefore,
    /// The effect is too strong at the milder bound, and too weak at the more severe one.
    Reversed,
}

/// Two values with the target between them: the effect is weaker at the milder one, and stronger at the more severe
/// one.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Bracket {
    pub(super) mild: Quantity,
    pub(super) severe: Quantity,
}

/// Why a bracket is not halved again.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Stop {
    /// It is as narrow as requested.
    Narrow,
    /// There is no value with three digits within it.
    Indivisible,
    /// The interval at this value, its middle, contains the target.
    Noise(Quantity),
}

/// Two values with a stronger effect at the milder one.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Surprise {
    pub(super) milder: Quantity,
    pub(super) severer: Quantity,
    /// Whether their intervals are disjoint; otherwise, it may be noise.
    pub(super) is_certain: bool,
}

/// The state of a search.
#[derive(Debug)]
pub(super) struct Search {
    aim: f64,
    bounds: Bracket,
    scale: Scale,
    tolerance: f64,
    probes: Vec<Probe>,
}

impl Search {
    /// Starts a search between two bounds for the value with the score `aim`, to a ratio of `1 + tolerance`.
    pub(super) fn new(aim: f64, bounds: Bracket, scale: Scale, tolerance: f64) -> Self {
        Self { aim, bounds, scale, tolerance, probes: Vec::new() }
    }

    /// Adds the results at a value.
    pub(super) fn add(&mut self, value: Quantity, scores: Vec<f64>) {
        self.probes.push(Probe { value, scores });
    }

    /// Returns the results, from mild to severe.
    pub(super) fn probes(&self) -> Vec<&Probe> {
        let mut probes: Vec<&Probe> = self.probes.iter().collect();
        let severity = |probe: &Probe| self.severity(probe.value);
        probes.sort_by(|a, b| severity(a).total_cmp(&severity(b)));
        probes
    }

    fn severity(&self, value: Quantity) -> f64 {
        if self.bounds.mild.size() < self.bounds.severe.size() { value.size() } else { -value.size() }
    }

    pub(super) fn measured(&self, value: Quantity) -> Option<&Probe> {
        self.probes.iter().find(|probe| probe.value == value)
    }

    /// Returns the next step: both bounds first, then the middle of the remaining range.
    pub(super) fn next(&self) -> Next {
        let Bracket { mild, severe } = self.bounds;
        let Some(of_mild) = self.measured(mild) else { return Next::Measure(mild) };
        let Some(of_severe) = self.measured(severe) else { return Next::Measure(severe) };
        match (of_mild.estimate().mean >= self.aim, of_severe.estimate().mean >= self.aim) {
            (true, false) => {}
            (true, true) => return Next::End(Verdict::NotReached),
            (false, false) => return Next::End(Verdict::ReachedBefore),
            (false, true) => return Next::End(Verdict::Reversed),
        }
        let bracket = self.bracket();
        let end = |stop: Stop| Next::End(Verdict::Between(bracket, stop));
        let last = self.probes.last().filter(|last| last.value != mild && last.value != severe);
        let ratio = self.ratio(bracket);
        if ratio <= 1.0 + self.tolerance + ROUNDING {
            return end(Stop::Narrow);
        }
        if let Some(last) = last.filter(|last| last.estimate().contains(self.aim)) {
            // It is unknown on which side of the target this value is, so it cannot become a bound.
            let around = self.bracket_by(&self.probes[..self.probes.len() - 1]);
            return Next::End(Verdict::Between(around, Stop::Noise(last.value)));
        }
        let middle = bracket.mild.towards(bracket.severe, 0.5, self.scale);
        middle.filter(|middle| self.measured(*middle).is_none()).map_or(end(Stop::Indivisible), Next::Measure)
    }

    /// Returns the narrowest pair of measured values around the target; the initial bounds, if there is none yet.
    pub(super) fn bracket(&self) -> Bracket {
        self.bracket_by(&self.probes)
    }

    fn bracket_by(&self, probes: &[Probe]) -> Bracket {
        let mut bracket = self.bounds;
        for probe in probes {
            let is_within = |bracket: Bracket| {
                let at = self.severity(probe.value);
                self.severity(bracket.mild) < at && at < self.severity(bracket.severe)
            };
            match probe.estimate().mean >= self.aim {
                true if is_within(bracket) => bracket.mild = probe.value,
                false if is_within(bracket) => bracket.severe = probe.value,
                _ => {}
            }
        }
        bracket
    }

    fn ratio(&self, bracket: Bracket) -> f64 {
        let (a, b) = (bracket.mild.size(), bracket.severe.size());
        a.max(b) / a.min(b)
    }

    /// Returns how many values remain to be measured, unless noise ends the search earlier.
    pub(super) fn left(&self) -> usize {
        let unmeasured =
            [self.bounds.mild, self.bounds.severe].into_iter().filter(|bound| self.measured(*bound).is_none()).count();
        let narrow = (1.0 + self.tolerance).ln();
        // With a bound of 0, the number depends on the solution; assume that it is in the upper half.
        let ratio = self.ratio(self.bracket()).min(f64::MAX);
        let width = if self.scale == Scale::Log { ratio.ln() } else { (ratio - 1.0).min(1.0) };
        unmeasured + (width / narrow).log2().ceil().max(0.0) as usize
    }

    /// Returns the milder values with a stronger effect than more severe ones, each with the value that contradicts it
    /// most.
    pub(super) fn surprises(&self) -> Vec<Surprise> {
        let probes = self.probes();
        let mut surprises = Vec::new();
        for (at, severer) in probes.iter().enumerate() {
            let worst = probes[..at].iter().min_by(|a, b| a.estimate().mean.total_cmp(&b.estimate().mean));
            let Some(milder) = worst else { continue };
            let (of_milder, of_severer) = (milder.estimate(), severer.estimate());
            let is_certain = of_milder.is_below(&of_severer);
            if is_certain || of_severer.mean - of_milder.mean > NOTICEABLE.ln() {
                surprises.push(Surprise { milder: milder.value, severer: severer.value, is_certain });
            }
        }
        surprises
    }
}
