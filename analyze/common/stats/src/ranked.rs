//! Looks values up by their rank, without sorting them all.
//!
//! Values are kept in parts, each of which is ordered only by narrow *bins*. A rank is found by counting in which bin it
//! lies, and selecting among the values of that bin. Totals, such as all phases of a run, share the parts of their
//! groups.

use std::sync::Arc;

use super::nearest_rank;

/// Values of a part: few enough to be ordered within the CPU's cache.
const PART_MAX: usize = 1 << 16;
/// Fewer values are sorted faster than their bins are counted.
const COUNTING_MIN: usize = 256;
/// Each doubling of a value is divided into 2^8 bins.
const BIN_BITS: u32 = 8;

/// Returns the bin of a value. A higher value never has a lower bin.
#[inline]
fn bin(value: impl Into<i64>) -> u32 {
    (value.into().max(1) as f32).to_bits() >> (f32::MANTISSA_DIGITS - 1 - BIN_BITS)
}

/// Collects values.
///
/// Values that fit into 32 bits (nanoseconds up to 4.29 s) are stored separately, because they take half the memory.
#[derive(Debug, Clone, Default)]
pub struct Values {
    ranked: Ranked,
    short: Vec<u32>,
    long: Vec<i64>,
}

impl Values {
    /// Adds a value.
    #[inline]
    pub fn push(&mut self, value: i64) {
        match u32::try_from(value) {
            Ok(short) => self.short.push(short),
            Err(_) => self.long.push(value),
        }
        if self.short.len() + self.long.len() == PART_MAX {
            self.finish_part();
        }
    }

    /// Whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.ranked.is_empty() && self.short.is_empty() && self.long.is_empty()
    }

    #[cold]
    fn finish_part(&mut self) {
        let short_sum: u64 = self.short.iter().map(|&value| u64::from(value)).sum();
        let long_sum: i128 = self.long.iter().map(|&value| i128::from(value)).sum();
        let short_max = self.short.iter().copied().max().map(i64::from);
        let part = Part { short: order_by_bin(&self.short), long: order_by_bin(&self.long) };
        self.ranked.add(&Ranked {
            count: self.short.len() + self.long.len(),
            sum: i128::from(short_sum) + long_sum,
            max: short_max.max(self.long.iter().copied().max()),
            parts: vec![Arc::new(part)],
        });
        self.short.clear();
        self.long.clear();
    }
}

impl FromIterator<i64> for Values {
    fn from_iter<I: IntoIterator<Item = i64>>(values: I) -> Self {
        let mut collected = Self::default();
        values.into_iter().for_each(|value| collected.push(value));
        collected
    }
}

/// Returns the values in the order of their bins, by a counting sort.
fn order_by_bin<T: Copy + Ord + Into<i64>>(values: &[T]) -> Vec<T> {
    let mut ordered = values.to_vec();
    if values.len() < COUNTING_MIN {
        ordered.sort_unstable();
        return ordered;
    }
    let first = bin(values.iter().copied().fold(values[0], T::min));
    let last = bin(values.iter().copied().fold(values[0], T::max));
    let mut ends = vec![0_u32; (last - first) as usize + 1];
    for &value in values {
        ends[(bin(value) - first) as usize] += 1;
    }
    for index in 1..ends.len() {
        ends[index] += ends[index - 1];
    }
    for &value in values {
        let end = &mut ends[(bin(value) - first) as usize];
        *end -= 1;
        ordered[*end as usize] = value;
    }
    ordered
}

/// Values in the order of their bins.
#[derive(Debug)]
struct Part {
    short: Vec<u32>,
    long: Vec<i64>,
}

impl Part {
    fn count_below_bin(&self, limit: u32) -> usize {
        count_below_bin(&self.short, limit) + count_below_bin(&self.long, limit)
    }

    fn in_bin(&self, bin: u32) -> impl Iterator<Item = i64> {
        in_bin(&self.short, bin).chain(in_bin(&self.long, bin))
    }

    fn values(&self) -> impl Iterator<Item = i64> {
        self.short.iter().map(|&value| i64::from(value)).chain(self.long.iter().copied())
    }
}

fn count_below_bin<T: Copy + Into<i64>>(ordered: &[T], limit: u32) -> usize {
    ordered.partition_point(|&value| bin(value) < limit)
}

fn in_bin<T: Copy + Into<i64>>(ordered: &[T], bin: u32) -> impl Iterator<Item = i64> {
    ordered[count_below_bin(ordered, bin)..count_below_bin(ordered, bin + 1)].iter().map(|&value| value.into())
}

/// Values that can be looked up in ascending order. Clones share the values.
#[derive(Debug, Clone, Default)]
pub struct Ranked {
    parts: Vec<Arc<Part>>,
    count: usize,
    /// It is an integer, so that the order of the values has no effect.
    sum: i128,
    max: Option<i64>,
}

impl Ranked {
    /// Prepares the values for lookups.
    pub fn new(mut values: Values) -> Self {
        if !values.short.is_empty() || !values.long.is_empty() {
            values.finish_part();
        }
        values.ranked
    }

    /// Adds the values of another one.
    pub fn add(&mut self, other: &Self) {
        self.parts.extend(other.parts.iter().cloned());
        self.count += other.count;
        self.sum += other.sum;
        self.max = self.max.max(other.max);
    }

    /// Number of values.
    pub fn len(&self) -> usize {
        self.count
    }

    /// Whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The largest value.
    pub fn max(&self) -> Option<i64> {
        self.max
    }

    /// Arithmetic mean.
    pub fn mean(&self) -> Option<f64> {
        (!self.is_empty()).then(|| self.sum as f64 / self.count as f64)
    }

    /// Quantile `q`, as [`super::quantile`].
    pub fn quantile(&self, q: f64) -> Option<i64> {
        self.at(nearest_rank(self.count, q)?)
    }

    /// Counts the values for which a condition holds.
    pub fn count_where(&self, holds: impl Fn(i64) -> bool) -> usize {
        self.parts.iter().flat_map(|part| part.values()).filter(|&value| holds(value)).count()
    }

    /// The value at `rank`, counted from 0; `None` beyond the last.
    pub fn at(&self, rank: usize) -> Option<i64> {
        let (first_rank, mut values) = self.find_bin(rank)?;
        Some(*values.select_nth_unstable(rank - first_rank).1)
    }

    /// As [`Self::at`] for each rank, but faster for many ranks in ascending order.
    pub fn at_each(&self, ranks: &[usize]) -> Vec<Option<i64>> {
        let mut first_rank = 0;
        let mut sorted = Vec::new();
        let found = ranks.iter().map(|&rank| {
            if !(first_rank..first_rank + sorted.len()).contains(&rank) {
                (first_rank, sorted) = self.find_bin(rank)?;
                sorted.sort_unstable();
            }
            Some(sorted[rank - first_rank])
        });
        found.collect()
    }

    /// Returns the lowest rank and the values of the bin that has a rank.
    fn find_bin(&self, rank: usize) -> Option<(usize, Vec<i64>)> {
        if rank >= self.count {
            return None;
        }
        // Invariant: `first_rank` values, at most `rank`, are below the bin `low`, and more than `rank` are below `high`.
        let mut first_rank = 0;
        let mut low = bin(0);
        let mut high = bin(self.max?) + 1;
        while low + 1 < high {
            let middle = low.midpoint(high);
            let below = self.parts.iter().map(|part| part.count_below_bin(middle)).sum();
            if below <= rank {
                low = middle;
                first_rank = below;
            } else {
                high = middle;
            }
        }
        let mut values = Vec::new();
        for part in &self.parts {
            values.extend(part.in_bin(low));
        }
        Some((first_rank, values))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bootstrap::Random;

    fn check_against_sorted(groups: &[Vec<i64>], step: usize) {
        let mut ranked = Ranked::default();
        for group in groups {
            ranked.add(&Ranked::new(group.iter().copied().collect()));
        }
        let mut sorted = groups.concat();
        sorted.sort_unstable();
        let ranks: Vec<usize> = (0..sorted.len()).step_by(step).chain([sorted.len(), 0]).collect();
        let expected: Vec<_> = ranks.iter().map(|&rank| sorted.get(rank).copied()).collect();
        assert_eq!(ranks.iter().map(|&rank| ranked.at(rank)).collect::<Vec<_>>(), expected);
        assert_eq!(ranked.at_each(&ranks), expected);

        let sum: i128 = sorted.iter().map(|&value| i128::from(value)).sum();
        assert_eq!(ranked.mean(), (!sorted.is_empty()).then(|| sum as f64 / sorted.len() as f64));
        assert_eq!((ranked.len(), ranked.max()), (sorted.len(), sorted.last().copied()));
        assert_eq!(ranked.count_where(|value| value < 2), sorted.partition_point(|&value| value < 2));
    }

    #[test]
    fn every_rank_equals_that_of_a_sorted_list() {
        let mut random = Random::new(1);
        for counts in [[0, 0, 0], [1, 0, 0], [5, 1, 0], [COUNTING_MIN - 1, 3, COUNTING_MIN + 40]] {
            // Equal values, negative ones, values in a single bin, and values on both sides of 32 bits.
            for (min, range) in [(7, 1), (-3, 9), (100_000_000, 1000), (0, 1 << 33), ((1 << 32) - 50, 100)] {
                let groups = counts.map(|count| (0..count).map(|_| min + random.below(range) as i64).collect());
                check_against_sorted(&groups, 1);
            }
        }
    }

    #[test]
    fn values_of_several_parts_are_ranked_together() {
        let mut random = Random::new(2);
        let values = (0..2 * PART_MAX + 1000).map(|_| random.below(1 << 33) as i64 >> random.below(20));
        check_against_sorted(&[values.collect()], 997);
    }

    #[test]
    fn values_at_the_ends_of_the_range_do_not_overflow() {
        check_against_sorted(&[vec![i64::MIN, 0], vec![i64::MAX; COUNTING_MIN]], 1);
    }
}
