//! 95 % intervals and tests of means over runs.
//!
//! The run is the replicate: each run contributes one number, however many operations it is computed from.

use statrs::distribution::{Binomial, ContinuousCDF, DiscreteCDF, StudentsT};

/// A mean, or a difference of means, with its 95 % interval and the test that it is 0.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tested {
    /// The mean, or the difference.
    pub mean: f64,
    /// Lower end of the interval.
    pub low: f64,
    /// Upper end of the interval.
    pub high: f64,
    /// Two-sided p value.
    pub p: f64,
}

impl Tested {
    /// Welch's interval compares the means of independent groups of runs whose variances may differ (B. L. Welch, "The
    /// generalization of 'Student's' problem when several different population variances are involved", Biometrika
    /// 34(1-2), 1947). It needs at least two runs in each group.
    pub fn from_spreads(mean: f64, spreads: &[Spread]) -> Option<Self> {
        let (standard_error, freedom) = summed(spreads);
        let t = StudentsT::new(0.0, 1.0, freedom).ok()?;
        // Runs with identical values leave no doubt, either way.
        let p = if standard_error > 0.0 { 2.0 * t.sf((mean / standard_error).abs()) } else { f64::from(mean == 0.0) };
        let half = t_quantile(freedom) * standard_error;
        Some(Self { mean, low: mean - half, high: mean + half, p: p.min(1.0) })
    }
}

/// Returns the 97.5 % quantile of Student's t distribution.
pub fn t_quantile(degrees_of_freedom: f64) -> f64 {
    StudentsT::new(0.0, 1.0, degrees_of_freedom).map_or(f64::NAN, |t| t.inverse_cdf(0.975))
}

/// The variance of a mean over runs, and its degrees of freedom.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Spread {
    /// The variance of the mean, not of the runs.
    pub variance: f64,
    /// One less than there are runs.
    pub freedom: f64,
}

impl Spread {
    /// Returns that of the mean of these values; `None` for fewer than two.
    pub fn of(values: &[f64]) -> Option<Self> {
        let (count, freedom) = (values.len() as f64, values.len() as f64 - 1.0);
        let mean = mean(values);
        let sum: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
        (freedom >= 1.0 && sum.is_finite()).then(|| Self { variance: sum / freedom / count, freedom })
    }

    /// Returns that which is expected of this many times as many runs.
    pub fn with_runs(self, times: f64) -> Self {
        Self { variance: self.variance / times, freedom: (self.freedom + 1.0) * times - 1.0 }
    }

    /// Returns that of the mean multiplied by this weight.
    pub fn weighted(self, weight: f64) -> Self {
        Self { variance: weight.powi(2) * self.variance, ..self }
    }
}

/// Returns the standard error of a sum of independent means, and its degrees of freedom by F. E. Satterthwaite ("An
/// approximate distribution of estimates of variance components", Biometrics Bulletin 2(6), 1946); for two means they are
/// Welch's.
fn summed(parts: &[Spread]) -> (f64, f64) {
    let variance: f64 = parts.iter().map(|part| part.variance).sum();
    let of_variance: f64 = parts.iter().map(|part| part.variance.powi(2) / part.freedom).sum();
    // Exactly known means have infinitely many degrees of freedom; `min` also replaces the NaN of 0 / 0.
    (variance.sqrt(), (variance.powi(2) / of_variance).min(1e6))
}

/// Returns half the width of the 95 % interval of a sum of independent means.
pub fn half_width(parts: &[Spread]) -> f64 {
    let (standard_error, freedom) = summed(parts);
    if standard_error == 0.0 { 0.0 } else { t_quantile(freedom) * standard_error }
}

/// Returns the arithmetic mean; NaN without values.
pub fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// The interval of a mean uses one value per run and assumes a normal distribution (Student, "The probable error of a
/// mean", Biometrika 6(1), 1908). It needs at least two runs.
pub fn student(values: &[f64]) -> Option<Tested> {
    Tested::from_spreads(mean(values), &[Spread::of(values)?])
}

/// A number with a 95 % interval of any kind, if one is known.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Bounded {
    /// The number.
    pub value: f64,
    /// Its interval.
    pub interval: Option<(f64, f64)>,
}

impl From<f64> for Bounded {
    fn from(value: f64) -> Self {
        Self { value, interval: None }
    }
}

impl Bounded {
    /// Returns another number with an interval of the same shape.
    pub fn moved_to(self, value: f64) -> Self {
        Self::reaching(value, self.reach())
    }

    /// Returns the median of independent values, which are sorted here, with the narrowest interval between two of them
    /// that holds the true median with 95 % probability, whatever their distribution (W. R. Thompson, "On confidence
    /// ranges for the median and other expectation distributions", The Annals of Mathematical Statistics 7(3), 1936). Fewer
    /// than six values have no such interval.
    pub fn median(values: &mut [f64]) -> Option<Self> {
        values.sort_by(f64::total_cmp);
        let value = values[crate::nearest_rank(values.len(), 0.5)?];
        let below = Binomial::new(0.5, values.len() as u64).ok()?;
        let left_out = (0..values.len() / 2).take_while(|&rank| below.cdf(rank as u64) <= 0.025).count();
        let interval = left_out.checked_sub(1).map(|end| (values[end], values[values.len() - 1 - end]));
        Some(Self { value, interval })
    }

    /// Converts both to logarithms; `None` where a part is not positive.
    pub fn ln(self) -> Option<Self> {
        let of = |value: f64| (value > 0.0).then(|| value.ln());
        let interval = match self.interval {
            Some((low, high)) => Some((of(low)?, of(high)?)),
            None => None,
        };
        Some(Self { value: of(self.value)?, interval })
    }

    /// Returns how far the interval extends below and above the number.
    fn reach(self) -> Option<(f64, f64)> {
        self.interval.map(|(low, high)| ((self.value - low).max(0.0), (high - self.value).max(0.0)))
    }

    fn reaching(value: f64, reach: Option<(f64, f64)>) -> Self {
        Self { value, interval: reach.map(|(below, above)| (value - below, value + above)) }
    }

    /// For a difference of independent estimates, the distances from each to the ends of its interval are added in
    /// quadrature, separately for each side (G. Y. Zou and A. Donner, "Construction of confidence limits about effect
    /// measures", Statistics in Medicine 27(10), 2008), so that skewed intervals stay skewed.
    pub fn less(self, other: Self) -> Self {
        let reach = self.reach().zip(other.reach());
        // `hypot` would make programs built on current systems require glibc 2.35.
        let quadrature = |one: f64, other: f64| (one.powi(2) + other.powi(2)).sqrt();
        let reach = reach.map(|(own, of)| (quadrature(own.0, of.1), quadrature(own.1, of.0)));
        Self::reaching(self.value - other.value, reach)
    }

    /// Returns the mean of independent numbers, likewise; `None` for an empty list.
    pub fn mean(all: &[Self]) -> Option<Self> {
        let count = all.len() as f64;
        let reaches: Option<Vec<(f64, f64)>> = all.iter().map(|one| one.reach()).collect();
        let sum = |of: fn(&(f64, f64)) -> f64, all: &[(f64, f64)]| {
            all.iter().map(|reach| of(reach).powi(2)).sum::<f64>().sqrt() / count
        };
        let reach = reaches.map(|all| (sum(|reach| reach.0, &all), sum(|reach| reach.1, &all)));
        let value = all.iter().map(|one| one.value).sum::<f64>() / count;
        (!all.is_empty()).then(|| Self::reaching(value, reach))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(found: Tested, expected: [f64; 4]) {
        let found = [found.mean, found.low, found.high, found.p];
        let is_near = found.iter().zip(expected).all(|(found, expected)| (found - expected).abs() < 1e-6);
        assert!(is_near, "{found:?} instead of {expected:?}");
    }

    fn welch(a: &[f64], b: &[f64]) -> Tested {
        Tested::from_spreads(mean(a) - mean(b), &[a, b].map(|values| Spread::of(values).unwrap())).unwrap()
    }

    #[test]
    fn t_intervals_and_tests_are_those_of_r() {
        // Student's own data of 1908, additional hours of sleep (R: t.test(extra ~ group, sleep), paired and Welch).
        let first = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0];
        let second = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        let differences: Vec<f64> = first.iter().zip(second).map(|(first, second)| first - second).collect();
        check(student(&differences).unwrap(), [-1.58, -2.459_885_8, -0.700_114_2, 0.002_832_89]);
        check(welch(&first, &second), [-1.58, -3.365_483_23, 0.205_483_23, 0.079_394_14]);
    }

    #[test]
    fn runs_that_agree_to_the_last_digit() {
        check(student(&[0.0, 0.0]).unwrap(), [0.0, 0.0, 0.0, 1.0]);
        check(welch(&[2.0, 2.0], &[1.0, 1.0]), [1.0, 1.0, 1.0, 0.0]);
        assert_eq!((student(&[1.0]), student(&[1.0, f64::INFINITY])), (None, None));
    }

    #[test]
    fn bounds_add_up_in_quadrature_and_each_side_for_itself() {
        let (a, b) =
            (Bounded { value: 10.0, interval: Some((7.0, 10.5)) }, Bounded { value: 4.0, interval: Some((4.0, 8.0)) });
        let difference = a.less(b);
        assert_eq!((difference.value, difference.interval), (6.0, Some((1.0, 6.5))));
        assert_eq!(a.less(Bounded { value: 4.0, interval: None }).interval, None);
        let mean = Bounded::mean(&[a, a, a, a]).expect("a mean");
        assert_eq!((mean.value, mean.interval), (10.0, Some((8.5, 10.25))));
        assert_eq!(Bounded { value: 1.0, interval: Some((0.0, 2.0)) }.ln(), None);
    }

    #[test]
    fn medians_have_the_tabulated_ranks() {
        // W. J. Conover, Practical Nonparametric Statistics: ranks 1 and 6 of 6, 2 and 9 of 10, 10 and 21 of 30.
        for (count, expected) in [(5, None), (6, Some((1.0, 6.0))), (10, Some((2.0, 9.0))), (30, Some((10.0, 21.0)))] {
            let mut values: Vec<f64> = (1..=count).rev().map(f64::from).collect();
            let median = Bounded::median(&mut values).expect("a median");
            assert_eq!((median.value, median.interval), (f64::from((count + 1) / 2), expected));
        }
        assert_eq!(Bounded::median(&mut []), None);
    }
}
