//! Intervals within one run: the moving-block bootstrap in time.
//!
//! Operations that are due close to each other are affected by the same events, so that they cannot be resampled one by
//! one. Instead, the bootstrap draws blocks of consecutive time slices, beginning anywhere, with replacement, until
//! they fill the phase again (H. R. Kuensch, "The jackknife and the bootstrap for general stationary observations", The
//! Annals of Statistics 17(3), 1989). The resulting interval tells how exactly the run determines its own numbers; it
//! does not cover what the next run would show.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

pub mod phase;

use super::nearest_rank;

/// Length of the time slices that blocks are made of.
pub const CELL_NS: i64 = 100_000_000;
/// Slices per block: a second.
const BLOCK_CELLS: usize = 10;
/// With fewer blocks, a phase does not show how blocks differ.
const BLOCKS_MIN: usize = 3;
/// Number of draws.
pub const DRAWS: usize = 500;

/// Seeded random numbers, the same on every system.
#[derive(Debug, Clone)]
pub struct Random(SplitMix64);

impl Random {
    /// Creates a generator with this seed.
    pub fn new(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    /// Returns a number from 0 to `end`, exclusive.
    pub fn below(&mut self, end: u64) -> u64 {
        // Multiplication instead of division; the bias is below 2^-40 for the number of slices in a run.
        ((u128::from(self.0.next_u64()) * u128::from(end)) >> 64) as u64
    }
}

/// Draws blocks of time slices, from one to another (exclusive), until they fill a phase again.
fn blocks(cells: usize, random: &mut Random) -> impl Iterator<Item = (usize, usize)> {
    (0..cells).step_by(BLOCK_CELLS).map(move |filled| {
        let from = random.below((cells + 1 - BLOCK_CELLS) as u64) as usize;
        (from, from + BLOCK_CELLS.min(cells - filled))
    })
}

/// Returns the 95 % percentile interval of drawn numbers; `None` where some could not be computed.
pub fn interval(draws: impl Iterator<Item = Option<f64>>) -> Option<(f64, f64)> {
    let mut values: Vec<f64> = draws.collect::<Option<_>>()?;
    let ranks = [nearest_rank(values.len(), 0.025)?, nearest_rank(values.len(), 0.975)?];
    Some(ranks.map(|rank| *values.select_nth_unstable_by(rank, f64::total_cmp).1).into())
}
