//! Picks times by their rank, with polars.

use polars::prelude::*;
use stats::sorted::Ranked;

/// Fewer times are sorted as a whole.
const SELECTION_MIN: usize = 256;
/// The percentiles from here on are close enough to each other to share one sort.
const TAIL_FROM: f64 = 0.89;

/// Times of which a few percentiles are needed. Selecting one takes a tenth of the time of sorting them all.
pub(super) struct RankedTimes {
    all_ns: Int64Chunked,
    /// The longest ones, in ascending order.
    tail_ns: Int64Chunked,
}

impl RankedTimes {
    pub(super) fn new(times_ns: &Int64Chunked) -> Self {
        let all_ns = times_ns.rechunk().into_owned();
        let least_ns = if all_ns.len() < SELECTION_MIN { None } else { select(&all_ns, TAIL_FROM) };
        let tail_ns = match least_ns {
            Some(least_ns) => sort(&all_ns.filter(&all_ns.gt_eq(least_ns)).expect("the mask has the same length")),
            None => sort(&all_ns),
        };
        Self { all_ns, tail_ns }
    }
}

impl Ranked for RankedTimes {
    fn len(&self) -> usize {
        self.all_ns.len()
    }

    fn sum(&self) -> i128 {
        self.all_ns.data_views().flatten().map(|&time_ns| i128::from(time_ns)).sum()
    }

    fn at(&self, rank: usize) -> Option<i64> {
        let slower = self.len().checked_sub(rank + 1)?;
        match self.tail_ns.len().checked_sub(slower + 1) {
            Some(index) => self.tail_ns.get(index),
            None => select(&self.all_ns, (rank as f64 + 0.5) / self.len() as f64),
        }
    }

    fn count_low(&self, is_low: impl Fn(i64) -> bool) -> usize {
        self.all_ns.data_views().flatten().filter(|&&time_ns| is_low(time_ns)).count()
    }
}

/// Returns the times at many ranks; null beyond the last.
pub(super) fn take_ranks(times_ns: &Int64Chunked, ranks: &[usize]) -> PolarsResult<Int64Chunked> {
    let known: IdxCa = ranks.iter().map(|&rank| (rank < times_ns.len()).then_some(rank as IdxSize)).collect();
    sort(times_ns).take(&known)
}

fn select(times_ns: &Int64Chunked, quantile: f64) -> Option<i64> {
    let time_ns =
        times_ns.quantile(quantile, QuantileMethod::Equiprobable).expect("the quantile is between 0 and 1")?;
    Some(time_ns as i64)
}

fn sort(times_ns: &Int64Chunked) -> Int64Chunked {
    times_ns.sort_with(SortOptions::default().with_multithreaded(false))
}

#[cfg(test)]
mod tests {
    use stats::bootstrap::Random;

    use super::*;

    #[test]
    fn every_rank_equals_that_of_a_sorted_list() {
        let mut random = Random::new(1);
        for (count, distinct) in [(0, 1), (1, 1), (255, 1 << 40), (256, 1 << 40), (701, 3), (701, 1), (1000, 1 << 40)] {
            let mut times_ns: Vec<i64> = (0..count).map(|_| random.below(distinct) as i64 - 1).collect();
            let mut column = Int64Chunked::from_slice("".into(), &times_ns[..count / 3]);
            column.append(&Int64Chunked::from_slice("".into(), &times_ns[count / 3..])).unwrap();
            times_ns.sort_unstable();
            let ranks: Vec<usize> = (0..count + 2).collect();
            let expected: Vec<_> = ranks.iter().map(|&rank| times_ns.get(rank).copied()).collect();
            let ranked = RankedTimes::new(&column);
            assert_eq!(ranks.iter().map(|&rank| ranked.at(rank)).collect::<Vec<_>>(), expected);
            assert_eq!(take_ranks(&column, &ranks).unwrap().to_vec(), expected);
        }
    }
}
