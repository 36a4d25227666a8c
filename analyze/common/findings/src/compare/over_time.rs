//! Pools the time series of repeats, bin by bin.

use std::collections::{BTreeMap, BTreeSet};

/// The values of several runs in a span of time.
#[derive(Debug)]
pub struct AlignedBin {
    /// Its start and end.
    pub span_s: (f64, f64),
    /// The runs that cover it, with or without a value.
    pub runs: usize,
    /// In ascending order.
    pub values: Vec<f64>,
}

impl AlignedBin {
    /// Collects the value of each run that covers the span.
    pub fn new(span_s: (f64, f64), runs: impl ExactSizeIterator<Item = Option<f64>>) -> Self {
        let count = runs.len();
        let mut values: Vec<f64> = runs.flatten().collect();
        values.sort_by(f64::total_cmp);
        Self { span_s, runs: count, values }
    }

    /// Returns the mean of the runs that have a value. Unlike the median, it shows what only few of them had.
    pub fn mean(&self) -> f64 {
        stats::intervals::mean(&self.values)
    }

    /// Returns the middle value, or the mean of the middle two. A run without a value, in which no request was answered,
    /// ranks highest, so the result is `None` if half of the runs lack one.
    pub fn median(&self) -> Option<f64> {
        let upper = *self.values.get(self.runs / 2)?;
        Some(f64::midpoint(self.values[(self.runs - 1) / 2], upper))
    }
}

/// Splits the bins of several runs at each other's bounds, which differ if a task or a run took longer.
pub fn align(bins: impl Iterator<Item = ((f64, f64), Option<f64>)>) -> Vec<AlignedBin> {
    let bins: Vec<_> = bins.map(|((from_s, to_s), value)| (to_us(from_s)..to_us(to_s), value)).collect();
    let bounds_us: BTreeSet<i64> = bins.iter().flat_map(|(span_us, _)| [span_us.start, span_us.end]).collect();
    let mut aligned = BTreeMap::new();
    for (&from_us, &to_us) in bounds_us.iter().zip(bounds_us.iter().skip(1)) {
        let span_s = (from_us as f64 / 1e6, to_us as f64 / 1e6);
        aligned.insert(from_us, AlignedBin { span_s, runs: 0, values: Vec::new() });
    }
    for (span_us, value) in bins {
        for (_, bin) in aligned.range_mut(span_us) {
            bin.runs += 1;
            bin.values.extend(value);
        }
    }
    aligned.values_mut().for_each(|bin| bin.values.sort_by(f64::total_cmp));
    aligned.into_values().collect()
}

/// Rounds a time, so that the bounds of bins coincide even if floating-point errors set them apart.
fn to_us(time_s: f64) -> i64 {
    (time_s * 1e6).round() as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn median_lies_between_the_middle_runs_and_missing_values_rank_highest() {
        for (values, expected) in [
            (&[Some(9.0), Some(1.0)][..], Some(5.0)),
            (&[Some(9.0), None, Some(1.0)], Some(9.0)),
            (&[None, Some(9.0), Some(1.0), Some(3.0)], Some(6.0)),
            (&[None, Some(1.0)], None),
        ] {
            assert_eq!(align(values.iter().map(|&value| ((0.0, 1.0), value)))[0].median(), expected, "{values:?}");
        }
    }
}
