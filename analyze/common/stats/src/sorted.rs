//! Quantiles of sorted values in several parts, without merging the parts.
//!
//! The phases of a run, and its kinds of operations, add up to all operations. A quantile of the whole is found by a
//! binary search over the range of values, with some sixty searches in each part, instead of copying and merging the
//! parts.

use std::sync::Arc;

use super::nearest_rank;

/// Values that can be looked up in ascending order.
pub trait Ranked {
    /// Number of values.
    fn len(&self) -> usize;

    /// Their sum. It is an integer, so that the order of the values has no effect.
    fn sum(&self) -> i128;

    /// The value at `rank`, counted from 0; `None` beyond the last.
    fn at(&self, rank: usize) -> Option<i64>;

    /// Counts the values that are low. Any value below a low one must be low too.
    fn count_low(&self, is_low: impl Fn(i64) -> bool) -> usize;

    /// Whether there are no values.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The largest value.
    fn max(&self) -> Option<i64> {
        self.at(self.len().checked_sub(1)?)
    }

    /// Arithmetic mean.
    fn mean(&self) -> Option<f64> {
        (!self.is_empty()).then(|| self.sum() as f64 / self.len() as f64)
    }

    /// Quantile `q`, as [`super::quantile`].
    fn quantile(&self, q: f64) -> Option<i64> {
        self.at(nearest_rank(self.len(), q)?)
    }
}

/// A stable sort for keys that are spread about evenly, such as the times or revisions of a run. It distributes the items
/// over small buckets and sorts those, which is several times faster than comparing throughout.
pub fn bucket_sort<T: Copy>(items: &mut [T], key: impl Fn(&T) -> i64) {
    if items.is_sorted_by_key(&key) {
        return;
    }
    let (min, max) = items.iter().map(&key).fold((i64::MAX, i64::MIN), |(min, max), key| (min.min(key), max.max(key)));
    let shift = ((max.abs_diff(min) / items.len() as u64).checked_ilog2().map_or(0, |bits| bits + 2)).min(63);
    let buckets: Vec<u32> = items.iter().map(|item| (key(item).abs_diff(min) >> shift) as u32).collect();
    let mut starts = vec![0; (max.abs_diff(min) >> shift) as usize + 2];
    for &bucket in &buckets {
        starts[bucket as usize] += 1;
    }
    for bucket in 1..starts.len() {
        starts[bucket] += starts[bucket - 1];
    }
    let unsorted = items.to_vec();
    for (item, bucket) in unsorted.into_iter().zip(buckets).rev() {
        starts[bucket as usize] -= 1;
        items[starts[bucket as usize]] = item;
    }
    if shift > 0 {
        starts.windows(2).for_each(|bounds| items[bounds[0]..bounds[1]].sort_by_key(&key));
    }
}

/// Collects values.
///
/// Values that fit into 32 bits (nanoseconds up to 4.29 s) are stored separately: they take half the memory and less
/// time to sort.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// Parts of [`PART_MAX`] values.
    full: Vec<Vec<u32>>,
    short: Vec<u32>,
    long: Vec<i64>,
}

/// Values of a part: few enough to be sorted within the CPU's cache.
const PART_MAX: usize = 1 << 20;

impl Values {
    /// Adds a value.
    #[inline]
    pub fn push(&mut self, value: i64) {
        match u32::try_from(value) {
            Ok(short) => {
                self.short.push(short);
                if self.short.len() == PART_MAX {
                    self.full.push(std::mem::take(&mut self.short));
                }
            }
            Err(_) => self.long.push(value),
        }
    }

    /// Number of values.
    pub fn len(&self) -> usize {
        self.full.len() * PART_MAX + self.short.len() + self.long.len()
    }

    /// Whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl FromIterator<i64> for Values {
    fn from_iter<I: IntoIterator<Item = i64>>(values: I) -> Self {
        let mut gathered = Self::default();
        values.into_iter().for_each(|value| gathered.push(value));
        gathered
    }
}

/// One ascending, non-empty part.
#[derive(Debug, Clone)]
enum Part {
    Short(Arc<Vec<u32>>),
    Long(Arc<Vec<i64>>),
}

impl Part {
    fn get(&self, at: usize) -> Option<i64> {
        match self {
            Self::Short(values) => values.get(at).copied().map(i64::from),
            Self::Long(values) => values.get(at).copied(),
        }
    }

    fn first(&self) -> Option<i64> {
        self.get(0)
    }

    fn last(&self) -> Option<i64> {
        match self {
            Self::Short(values) => values.last().copied().map(i64::from),
            Self::Long(values) => values.last().copied(),
        }
    }

    fn count_low(&self, is_low: impl Fn(i64) -> bool) -> usize {
        match self {
            Self::Short(values) => values.partition_point(|&value| is_low(value.into())),
            Self::Long(values) => values.partition_point(|&value| is_low(value)),
        }
    }
}

/// Values in one or several ascending parts. Clones share the parts.
#[derive(Debug, Clone, Default)]
pub struct Sorted {
    parts: Vec<Part>,
    count: usize,
    sum: i128,
}

impl Sorted {
    /// Sorts the values.
    pub fn new(values: Values) -> Self {
        let (count, mut parts) = (values.len(), Vec::new());
        let Values { mut full, short, mut long } = values;
        full.push(short);
        let mut sum: i128 = long.iter().map(|&value| i128::from(value)).sum();
        for mut part in full.into_iter().filter(|part| !part.is_empty()) {
            sum += i128::from(part.iter().map(|&value| u64::from(value)).sum::<u64>());
            radsort::sort(&mut part);
            parts.push(Part::Short(Arc::new(part)));
        }
        if !long.is_empty() {
            long.sort_unstable();
            parts.push(Part::Long(Arc::new(long)));
        }
        Self { parts, count, sum }
    }

    /// Adds the parts of another one.
    pub fn add(&mut self, other: &Self) {
        self.parts.extend(other.parts.iter().cloned());
        self.count += other.count;
        self.sum += other.sum;
    }
}

impl Ranked for Sorted {
    fn len(&self) -> usize {
        self.count
    }

    fn sum(&self) -> i128 {
        self.sum
    }

    fn count_low(&self, is_low: impl Fn(i64) -> bool) -> usize {
        self.parts.iter().map(|part| part.count_low(&is_low)).sum()
    }

    fn max(&self) -> Option<i64> {
        self.parts.iter().filter_map(Part::last).max()
    }

    fn at(&self, rank: usize) -> Option<i64> {
        match &self.parts[..] {
            [part] => part.get(rank),
            parts if rank < self.count => {
                let mut low = parts.iter().filter_map(Part::first).min()?;
                let mut high = self.max()?;
                // Invariant: no more than `rank` values are below `low`, and more than `rank` are not above `high`.
                while low < high {
                    // Rounds down, also below 0, without overflow: the common bits plus half of the differing ones.
                    let middle = (low & high) + ((low ^ high) >> 1);
                    let up_to = self.count_low(|value| value <= middle);
                    if up_to > rank { high = middle } else { low = middle + 1 }
                }
                Some(low)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate as stats;

    fn mean(values: &[i64]) -> Option<f64> {
        (!values.is_empty()).then(|| values.iter().sum::<i64>() as f64 / values.len() as f64)
    }

    #[test]
    fn bucket_sort_equals_a_stable_sort() {
        let mut random = crate::bootstrap::Random::new(55);
        for range in [1, 7, 300, 1 << 40, u64::MAX] {
            for length in [0, 1, 2, 3, 200] {
                let mut items: Vec<(i64, u32)> = (0..length).map(|index| (random.below(range) as i64, index)).collect();
                let mut expected = items.clone();
                expected.sort_unstable();
                bucket_sort(&mut items, |item| item.0);
                assert_eq!(items, expected);
            }
        }
    }

    #[test]
    fn parts_together_are_as_if_they_were_one() {
        for counts in [[0_i64, 0, 0], [1, 0, 0], [5, 1, 0], [100, 3, 997]] {
            let part =
                |at: usize| (0..counts[at]).map(|value| (value * 7919 + at as i64) % 1009 - 100).collect::<Vec<_>>();
            let mut whole: Vec<i64> = (0..3).flat_map(part).collect();
            whole.sort_unstable();
            let mut sorted = Sorted::default();
            (0..3).for_each(|at| sorted.add(&Sorted::new(part(at).into_iter().collect())));
            assert_eq!((sorted.len(), sorted.is_empty()), (whole.len(), whole.is_empty()));
            assert_eq!((sorted.mean(), sorted.max()), (mean(&whole), whole.last().copied()));
            for q in [0.0, 0.001, 0.5, 0.9, 0.999, 1.0] {
                assert_eq!(sorted.quantile(q), stats::quantile(&whole, q), "{q} of {counts:?}");
            }
        }
    }

    #[test]
    fn values_of_more_than_32_bits_stand_among_the_others() {
        let mut whole: Vec<i64> = (0..100).map(|value| value * 100_000_000 - 300_000_000).collect();
        whole.push(i64::from(u32::MAX));
        let sorted = Sorted::new(whole.iter().rev().copied().collect());
        whole.sort_unstable();
        for q in [0.0, 0.03, 0.44, 0.45, 0.46, 0.9, 1.0] {
            assert_eq!(sorted.quantile(q), stats::quantile(&whole, q), "{q}");
        }
        assert_eq!((sorted.mean(), sorted.max()), (mean(&whole), whole.last().copied()));
    }

    #[test]
    fn more_values_than_a_part_takes_are_sorted_all_the_same() {
        let count = PART_MAX as i64 + 1000;
        let sorted: Sorted = Sorted::new((0..count).map(|value| value * 7919 % count).collect());
        assert_eq!((sorted.len(), sorted.max()), (count as usize, Some(count - 1)));
        for q in [0.0, 0.5, 0.999, 1.0] {
            assert_eq!(sorted.quantile(q), nearest_rank(count as usize, q).map(|rank| rank as i64), "{q}");
        }
        assert_eq!(sorted.mean(), Some((count - 1) as f64 / 2.0));
    }

    #[test]
    fn values_at_the_ends_of_the_range_do_not_overflow() {
        let mut sorted = Sorted::new(Values::from_iter([i64::MIN, 0]));
        sorted.add(&Sorted::new(Values::from_iter([i64::MAX])));
        assert_eq!([0.0, 0.5, 1.0].map(|q| sorted.quantile(q)), [Some(i64::MIN), Some(0), Some(i64::MAX)]);
    }
}
