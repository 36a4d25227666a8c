//! Combines the repeats of a label: their median and their range.

use std::collections::{BTreeMap, BTreeSet};

use crate::table_row::table_row;

table_row! {
    /// A column of several runs together, in one second or bin.
    pub struct Repeats {
        runs as "{column}_runs": u64, "count", "runs with a value";
        min as "{column}_min": Option<f64>, "number", "minimum over the runs; null if none has a value";
        median as "{column}_median": Option<f64>, "number",
            "median over the runs (nearest rank). Missing values rank highest; null if most are missing";
        max as "{column}_max": Option<f64>, "number", "maximum over the runs; null if none has a value";
    }
}

impl Repeats {
    /// Combines `runs` runs, of which some may have no value.
    fn new(runs: usize, mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        Self {
            runs: values.len() as u64,
            min: values.first().copied(),
            median: stats::nearest_rank(runs, 0.5).and_then(|rank| values.get(rank).copied()),
            max: values.last().copied(),
        }
    }
}

/// The values of several runs in a span of time.
pub struct AlignedBin {
    /// Its start and end.
    pub span_s: (f64, f64),
    /// The runs that cover it, with or without a value.
    pub runs: usize,
    /// In ascending order.
    pub values: Vec<f64>,
}

impl AlignedBin {
    /// Returns the middle value, or the mean of the middle two. Missing values rank highest.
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

/// Whole microseconds can be compared.
fn to_us(time_s: f64) -> i64 {
    (time_s * 1e6).round() as i64
}

/// Combines the rows of several runs that have the same key, a time in seconds. Returns each key in ascending order with
/// the number of runs that have it and their values, column by column.
pub(super) fn across<const N: usize>(
    rows: impl Iterator<Item = (f64, [Option<f64>; N])>,
) -> Vec<(f64, u64, [Repeats; N])> {
    let mut found: BTreeMap<i64, (usize, [Vec<f64>; N])> = BTreeMap::new();
    for (key, values) in rows {
        let at = found.entry(to_us(key)).or_insert_with(|| (0, std::array::from_fn(|_| Vec::new())));
        at.0 += 1;
        at.1.iter_mut().zip(values).for_each(|(column, value)| column.extend(value));
    }
    let of_key = |(key, (runs, columns)): (i64, (usize, [Vec<f64>; N]))| {
        (key as f64 / 1e6, runs as u64, columns.map(|values| Repeats::new(runs, values)))
    };
    found.into_iter().map(of_key).collect()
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

    #[test]
    fn the_middle_and_the_ends_of_three_runs() {
        let runs = [vec![Some(3.0), None], vec![Some(1.0), Some(7.0)], vec![Some(2.0), None, None]];
        let rows = runs.iter().flat_map(|run| run.iter().enumerate().map(|(second, &rate)| (second as f64, [rate])));
        let of = |runs, min, median, max| [Repeats { runs, min, median, max }];
        let expected = [
            (0.0, 3, of(3, Some(1.0), Some(2.0), Some(3.0))),
            (1.0, 3, of(1, Some(7.0), None, Some(7.0))),
            (2.0, 1, of(0, None, None, None)),
        ];
        assert_eq!(across(rows), expected);
    }
}
