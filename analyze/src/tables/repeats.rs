//! Combines the repeats of a label: their median and their range.

use std::collections::BTreeMap;

use super::table_row::table_row;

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

/// Combines the rows of several runs that have the same key, a time in seconds. Returns each key in ascending order with
/// the number of runs that have it and their values, column by column.
pub(super) fn across<const N: usize>(
    rows: impl Iterator<Item = (f64, [Option<f64>; N])>,
) -> Vec<(f64, u64, [Repeats; N])> {
    // Keys are converted to whole microseconds so that they can be compared.
    let mut found: BTreeMap<i64, (usize, [Vec<f64>; N])> = BTreeMap::new();
    for (key, values) in rows {
        let at = found.entry((key * 1e6).round() as i64).or_insert_with(|| (0, std::array::from_fn(|_| Vec::new())));
        at.0 += 1;
        at.1.iter_mut().zip(values).for_each(|(column, value)| column.extend(value));
    }
    let combined = |runs: usize, mut values: Vec<f64>| {
        values.sort_by(f64::total_cmp);
        Repeats {
            runs: values.len() as u64,
            min: values.first().copied(),
            median: stats::nearest_rank(runs, 0.5).and_then(|rank| values.get(rank).copied()),
            max: values.last().copied(),
        }
    };
    let of_key = |(key, (runs, columns)): (i64, (usize, [Vec<f64>; N]))| {
        (key as f64 / 1e6, runs as u64, columns.map(|values| combined(runs, values)))
    };
    found.into_iter().map(of_key).collect()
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
