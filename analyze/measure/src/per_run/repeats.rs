//! The columns of repeats over time: their median and their range.

use std::collections::BTreeMap;

use findings::over_time::AlignedBin;

use crate::table_row::table_row;

table_row! {
    /// A column of several runs together, in one second or bin.
    pub struct Repeats {
        runs as "{column}_runs": u64, "count", "runs with a value";
        min as "{column}_min": Option<f64>, "number", "minimum over the runs; null if none has a value";
        median as "{column}_median": Option<f64>, "number",
            "median over the runs, as drawn. Missing values rank highest; null if half are missing";
        max as "{column}_max": Option<f64>, "number", "maximum over the runs; null if none has a value";
    }
}

impl Repeats {
    fn new(bin: &AlignedBin) -> Self {
        Self {
            runs: bin.values.len() as u64,
            min: bin.values.first().copied(),
            median: bin.median(),
            max: bin.values.last().copied(),
        }
    }
}

/// Combines the rows of several runs that have the same key, a time in seconds. Returns each key in ascending order with
/// the number of runs that have it and their values, column by column.
pub(super) fn across<const N: usize>(
    rows: impl Iterator<Item = (f64, [Option<f64>; N])>,
) -> Vec<(f64, u64, [Repeats; N])> {
    // Whole microseconds can be compared.
    let mut by_time_us: BTreeMap<i64, Vec<[Option<f64>; N]>> = BTreeMap::new();
    for (time_s, values) in rows {
        by_time_us.entry((time_s * 1e6).round() as i64).or_default().push(values);
    }
    let combined = by_time_us.into_iter().map(|(time_us, runs)| {
        let time_s = time_us as f64 / 1e6;
        let columns = std::array::from_fn(|column| {
            Repeats::new(&AlignedBin::new((time_s, time_s), runs.iter().map(|run| run[column])))
        });
        (time_s, runs.len() as u64, columns)
    });
    combined.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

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
