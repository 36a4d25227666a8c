//! Stable sorts for the times, revisions and keys of a run.

/// So many items are sorted within the CPU's cache.
const BLOCK_ITEMS: usize = 1 << 13;

/// A stable sort for items that are near their places, as the starts of requests are in the order of their ends. It
/// sorts each half, and merges only what overlaps, so that it needs little memory.
pub fn sort_almost_sorted<T: Copy>(items: &mut [T], key: impl Fn(&T) -> i64 + Copy) {
    if items.len() <= BLOCK_ITEMS {
        return bucket_sort(items, key);
    }
    let middle = items.len() / 2;
    let (earlier, later) = items.split_at_mut(middle);
    sort_almost_sorted(earlier, key);
    sort_almost_sorted(later, key);
    let start = earlier.partition_point(|item| key(item) <= key(&later[0]));
    let end = middle + later.partition_point(|item| key(item) < key(&earlier[middle - 1]));
    items[start..end].sort_by_key(key);
}

/// A stable sort for keys that are spread about evenly, in any order. It distributes the items over small buckets
/// and sorts those, which is several times faster than comparing throughout.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bootstrap::Random;

    #[test]
    fn bucket_sort_equals_a_stable_sort() {
        let mut random = Random::new(55);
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
    fn sort_almost_sorted_equals_a_stable_sort_for_any_disorder() {
        let mut random = Random::new(56);
        for disorder in [1, 30, 10_000, 1 << 40] {
            let indices = 0..5 * BLOCK_ITEMS as i64 + 3;
            let mut items: Vec<_> = indices.map(|index| (index / 3 - random.below(disorder) as i64, index)).collect();
            let mut expected = items.clone();
            expected.sort_unstable();
            sort_almost_sorted(&mut items, |item| item.0);
            assert_eq!(items, expected);
        }
    }
}
