//! All intervals of a phase come from the same bootstrap draws.
//!
//! Draws of few blocks vary too little, so every interval is widened from the normal to Student's distribution, and for
//! the correlation between neighbouring blocks. A percentile has an interval only if ten operations lie above it.
//!
//! Percentiles of the draws are rounded by less than 0.1 %, much less than the width of any interval. Measured
//! percentiles stay exact.
//!
//! # Details
//!
//! A draw is a list of blocks. Counts are stored as cumulative sums from the beginning of the phase, so that a block
//! costs one subtraction. Quantiles use one row of cumulative sums for each bin of a histogram, which counts the
//! operations up to this bin; a binary search finds the row with the wanted rank.

use super::{BLOCK_CELLS, BLOCKS_MIN, CELL_NS, DRAWS, Random, interval, nearest_rank};
use crate::QUANTILES;
use crate::intervals::t_quantile;

/// Maximum number of slices in a phase; a longer phase has longer slices, and accordingly longer blocks.
const CELLS_MAX: i64 = 600;
/// Bins per doubling: 2^10.
const BIN_BITS: u32 = 10;
/// The slowest operations bound a quantile from above only if this many are expected to exceed it.
/// It is just below 10, because a phase that was planned with 1,000 requests loses a few to its edges.
const TAIL_MIN: f64 = 9.9;
/// Blocks cut through disturbances that last as long as they do, and so show two thirds of their variance.
const VARIANCE_SHOWN: f64 = 2.0 / 3.0;

/// An interval; `None` where a draw has nothing to compute from.
pub type Interval = Option<(f64, f64)>;

/// The time slices of one phase, and the blocks drawn from them.
#[derive(Debug, Clone)]
pub struct Draws {
    cells: usize,
    length_ns: i64,
    /// The blocks of each draw, from one slice to another (exclusive).
    blocks: Vec<Vec<(u32, u32)>>,
    /// The factor by which intervals are widened.
    stretch: f64,
    /// The logarithm of the factor by which a whole phase may be off.
    drift: f64,
}

impl Draws {
    /// Draws a phase [`DRAWS`] times; `None` where it is too short for blocks.
    pub fn new(length_ns: i64, random: &mut Random) -> Option<Self> {
        let cell_ns = CELL_NS.max(length_ns / CELLS_MAX);
        let cells = usize::try_from(length_ns / cell_ns).ok().filter(|&cells| cells >= BLOCKS_MIN * BLOCK_CELLS)?;
        let narrow = |(from, to): (usize, usize)| (from as u32, to as u32);
        let blocks = (0..DRAWS).map(|_| super::blocks(cells, random).map(narrow).collect()).collect();
        let count = cells as f64 / BLOCK_CELLS as f64;
        let stretch = t_quantile(count - 1.0) / 1.96 * (count / (count - 1.0) / VARIANCE_SHOWN).sqrt();
        Some(Self { cells, length_ns, blocks, stretch, drift: 0.0 })
    }

    /// Makes the intervals allow for an independent error of this factor, which all blocks share and so cannot show.
    pub fn with_drift(self, factor: f64) -> Self {
        Self { drift: factor.ln(), ..self }
    }

    /// Number of slices.
    pub fn cells(&self) -> usize {
        self.cells
    }

    /// Returns the slice of a time, in nanoseconds after the beginning of the phase.
    #[inline]
    pub fn cell(&self, at_ns: i64) -> u32 {
        let cell = at_ns.saturating_mul(self.cells as i64) / self.length_ns;
        cell.clamp(0, self.cells as i64 - 1) as u32
    }

    /// Returns the interval of a number that is computed from sums over the phase, each given as the contributions of
    /// all slices.
    pub fn of_sums<const N: usize>(&self, added: [&[f64]; N], number: impl Fn([f64; N]) -> Option<f64>) -> Interval {
        let sums = added.map(CumulativeSums::new);
        let drawn = self.blocks.iter().map(|blocks| number(sums.each_ref().map(|sums| sums.within(blocks))));
        Some(self.widen(number(added.map(|added| added.iter().sum()))?, interval(drawn)?))
    }

    /// Returns the interval of the mean.
    pub fn of_mean(&self, values: &Values) -> Interval {
        self.of_sums([&values.sums, &values.counts], |[sum, count]| (count > 0.0).then(|| sum / count))
    }

    /// Returns the intervals of [`QUANTILES`].
    pub fn of_quantiles(&self, values: &Values) -> [Interval; QUANTILES.len()] {
        self.censored_quantiles(values, &vec![0.0; self.cells], 0.0)
    }

    /// Returns the intervals of [`QUANTILES`] if the `failed` operations of each slice rank behind all values. The
    /// interval of a quantile that falls among them ends at `bound`. Any other has none if it would reach them.
    pub fn censored_quantiles(&self, values: &Values, failed: &[f64], bound: f64) -> [Interval; QUANTILES.len()] {
        let counts = Counts::of(&values.packed, self.cells);
        let failed = CumulativeSums::new(failed);
        let whole = [(0, self.cells as u32)];
        let total = values.packed.len() as f64 + failed.within(&whole);
        let supported = QUANTILES.partition_point(|(_, quantile)| total - total * quantile >= TAIL_MIN);
        let measured = counts.quantiles(&whole, failed.within(&whole) as usize, supported);
        let drawn: Vec<_> =
            self.blocks.iter().map(|draw| counts.quantiles(draw, failed.within(draw) as usize, supported)).collect();
        std::array::from_fn(|index| {
            let value = measured[index]?;
            let (low, high) = interval(drawn.iter().map(|drawn| drawn[index]))?;
            if value.is_finite() {
                high.is_finite().then(|| self.widen(value, (low, high)))
            } else {
                let (low, _) = self.widen(bound, (low.min(bound), bound));
                Some((low, bound))
            }
        })
    }

    /// Widens an interval around a value: on a logarithmic scale, unless it reaches 0.
    fn widen(&self, value: f64, (low, high): (f64, f64)) -> (f64, f64) {
        let ends = [low.min(value), high.max(value)];
        if ends[0] > 0.0 {
            let reaches = ends.map(|end| self.stretch * (end / value).ln());
            let [below, above] = reaches.map(|reach| (reach.powi(2) + self.drift.powi(2)).sqrt().exp());
            (value / below, value * above)
        } else {
            ends.map(|end| (value + (end - value) * self.stretch).max(0.0)).into()
        }
    }
}

/// For each slice and for the phase's end, the sum over the slices before it.
struct CumulativeSums(Vec<f64>);

impl CumulativeSums {
    fn new(added: &[f64]) -> Self {
        let sums = added.iter().scan(0.0, |sum, added| {
            *sum += added;
            Some(*sum)
        });
        Self(std::iter::once(0.0).chain(sums).collect())
    }

    fn within(&self, blocks: &[(u32, u32)]) -> f64 {
        blocks.iter().map(|&(from, to)| self.0[to as usize] - self.0[from as usize]).sum()
    }
}

/// The values of a phase, packed into four bytes each to save memory.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// The bin and the slice of each value.
    packed: Vec<u32>,
    /// Sum and number of the values in each slice.
    sums: Vec<f64>,
    counts: Vec<f64>,
}

/// Bits of a packed value that hold the slice; the bin needs 16.
const CELL_BITS: u32 = 10;
const _: () = assert!(CELLS_MAX + 1 < 1 << CELL_BITS);

impl Values {
    /// Creates an empty collection for a phase with this number of slices.
    pub fn new(cells: usize) -> Self {
        Self { packed: Vec::new(), sums: vec![0.0; cells], counts: vec![0.0; cells] }
    }

    /// Returns the number of values in each slice.
    pub fn counts(&self) -> &[f64] {
        &self.counts
    }

    /// Adds a value in a slice.
    #[inline]
    pub fn push(&mut self, cell: u32, value: i64) {
        self.packed.push(bin(value) << CELL_BITS | cell);
        self.sums[cell as usize] += value as f64;
        self.counts[cell as usize] += 1.0;
    }
}

/// Cumulative counts: for each bin, how many values up to it lie in the slices before each slice.
struct Counts {
    /// The bins that contain a value, ascending.
    bins: Vec<u32>,
    /// A row for each of these bins, with one entry more than there are slices.
    sums: Vec<u32>,
    stride: usize,
}

impl Counts {
    fn of(packed: &[u32], cells: usize) -> Self {
        let mut places = vec![u32::MAX; bin(i64::MAX) as usize + 1];
        packed.iter().for_each(|packed| places[(packed >> CELL_BITS) as usize] = 0);
        let mut bins = Vec::new();
        for (bin, place) in places.iter_mut().enumerate().filter(|(_, place)| **place == 0) {
            *place = bins.len() as u32;
            bins.push(bin as u32);
        }
        let stride = cells + 1;
        let mut sums = vec![0_u32; bins.len() * stride];
        for packed in packed {
            let (bin, cell) = (packed >> CELL_BITS, packed & ((1 << CELL_BITS) - 1));
            sums[places[bin as usize] as usize * stride + cell as usize + 1] += 1;
        }
        for row in 0..bins.len() {
            let (before, own) = sums.split_at_mut(row * stride);
            let own = &mut own[..stride];
            let mut sum = 0;
            for count in own.iter_mut() {
                sum += *count;
                *count = sum;
            }
            if let Some(from) = (row * stride).checked_sub(stride) {
                own.iter_mut().zip(&before[from..]).for_each(|(own, before)| *own += before);
            }
        }
        Self { bins, sums, stride }
    }

    /// Returns the number of values in the blocks, up to the bin at `place`.
    fn up_to(&self, place: usize, blocks: &[(u32, u32)]) -> usize {
        let row = &self.sums[place * self.stride..][..self.stride];
        blocks.iter().map(|&(from, to)| (row[to as usize] - row[from as usize]) as usize).sum()
    }

    /// Returns the first `count` quantiles of a draw; infinite where they fall among its `failed` operations.
    fn quantiles(&self, blocks: &[(u32, u32)], failed: usize, count: usize) -> [Option<f64>; QUANTILES.len()] {
        let total = if self.bins.is_empty() { 0 } else { self.up_to(self.bins.len() - 1, blocks) };
        let mut from = 0;
        std::array::from_fn(|index| {
            let (_, quantile) = QUANTILES[..count].get(index)?;
            let rank = nearest_rank(total + failed, *quantile)?;
            if rank >= total {
                return Some(f64::INFINITY);
            }
            let mut to = self.bins.len() - 1;
            while from < to {
                let middle = (from + to) / 2;
                if self.up_to(middle, blocks) > rank { to = middle } else { from = middle + 1 }
            }
            Some(middle_of(self.bins[from]))
        })
    }
}

/// Returns the bin of a value: its leading bit and the [`BIN_BITS`] after that. Values below 2^11 have their own bins.
fn bin(value: i64) -> u32 {
    let value = value.max(0) as u64;
    let shift = (64 - value.leading_zeros()).saturating_sub(BIN_BITS + 1);
    (shift << BIN_BITS) + (value >> shift) as u32
}

fn middle_of(bin: u32) -> f64 {
    let shift = (bin >> BIN_BITS).saturating_sub(1);
    let first = u64::from(bin - (shift << BIN_BITS)) << shift;
    first as f64 + ((1_u64 << shift) - 1) as f64 / 2.0
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: i64 = 1_000_000_000;

    #[test]
    fn bins_are_less_than_a_thousandth_wide_and_in_order() {
        for value in 0..2048 {
            assert_eq!(middle_of(bin(value)), value as f64);
        }
        let mut last = 0;
        for value in
            (11..62).flat_map(|power| [(1_i64 << power) - 1, 1 << power, (1 << power) + (1 << (power - 2)) + 1])
        {
            let (bin, error) = (bin(value), (middle_of(bin(value)) / value as f64 - 1.0).abs());
            assert!(bin >= last && error < 1e-3, "{value}: {bin} after {last}, {error}");
            last = bin;
        }
        assert!(bin(i64::MAX) < 1 << 16);
    }

    #[test]
    fn a_draw_counts_what_its_blocks_hold() {
        let values: Vec<(u32, i64)> = (0..3000).map(|at| ((at / 75) as u32, (at * 7919) % 1009)).collect();
        let mut kept = Values::new(40);
        values.iter().for_each(|&(cell, value)| kept.push(cell, value));

        assert_eq!(kept.sums.iter().sum::<f64>(), values.iter().map(|(_, value)| *value as f64).sum::<f64>());
        let counts = Counts::of(&kept.packed, 40);
        for blocks in [vec![(0, 40)], vec![(3, 13), (3, 13), (30, 40), (17, 20)]] {
            let mut drawn: Vec<i64> = blocks
                .iter()
                .flat_map(|&(from, to)| values.iter().filter(move |(cell, _)| (from..to).contains(cell)))
                .map(|(_, value)| *value)
                .collect();
            drawn.sort_unstable();
            let expected = QUANTILES.map(|(_, q)| nearest_rank(drawn.len(), q).map(|rank| drawn[rank] as f64));
            assert_eq!(counts.quantiles(&blocks, 0, QUANTILES.len()), expected);
        }
        assert_eq!(Counts::of(&[], 40).quantiles(&[(0, 40)], 0, QUANTILES.len()), [None; QUANTILES.len()]);
    }

    #[test]
    fn intervals_cover_the_spread_of_the_seconds() {
        // Seconds with 50 and with 150 operations: over 40 seconds, the mean has a standard error of 7.9.
        let draws = Draws::new(40 * S, &mut Random::new(7)).expect("draws");
        let mut added = vec![0.0; draws.cells()];
        for second in 0..40_i64 {
            let count = if (second * 7919) % 41 < 20 { 50 } else { 150 };
            (0..count).for_each(|at| added[draws.cell(second * S + at * S / count) as usize] += 1.0);
        }
        let rate = added.iter().sum::<f64>() / 40.0;
        let (low, high) = draws.of_sums([&added], |[ok]| Some(ok / 40.0)).expect("an interval");
        assert!((20.0..45.0).contains(&(high - low)) && low < rate && rate < high, "{low} {rate} {high}");
        assert_eq!(draws.of_sums([&added], |[_]| None), None);
    }

    #[test]
    fn drift_widens_even_a_steady_phase() {
        let draws = Draws::new(3 * S, &mut Random::new(1)).unwrap().with_drift(1.25);
        let (low, high) = draws.of_sums([&[10.0; 30]], |[ok]| Some(ok / 3.0)).unwrap();
        assert_eq!((low.round(), high.round()), (80.0, 125.0));
    }

    #[test]
    fn long_phases_have_longer_pieces_and_short_ones_no_draws() {
        let draws = |length_ns| Draws::new(length_ns, &mut Random::new(1));
        assert!(draws(2 * S).is_none() && draws(0).is_none());
        assert_eq!(draws(3 * S).map(|draws| draws.cells()), Some(30));
        let hour = draws(3600 * S).expect("draws");
        assert_eq!((hour.cells(), hour.cell(0), hour.cell(1800 * S), hour.cell(9999 * S)), (600, 0, 300, 599));
    }
}
