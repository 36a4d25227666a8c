//! Treats acknowledgements as points in time, and decides when their rate is back at a level.

use std::collections::VecDeque;

use run_folder::phases::ClockStep;
use stats::intervals::mean;
use stats::median;

use super::Rule;

const NS_PER_S: f64 = 1e9;
/// Minimum length of a bin.
const BIN_S_MIN: f64 = 0.5;
/// Minimum number of operations in a bin, at the rate before the fault.
const OPS_PER_BIN: f64 = 20.0;
/// Minimum number of bins before the fault from which their variation is computed; with fewer, operations are assumed
/// to be independent.
const BINS_MIN: usize = 6;
/// Largest share of a level that may be missing.
const LET_OFF_MAX: f64 = 0.5;
/// Share of a bin that may be missing while the level is held: a pause of a tenth of a second, which healthy machines
/// sometimes have.
const STANDSTILL: f64 = 0.2;
/// Distance between the times that are checked.
pub const STEP_NS: i64 = 10_000_000;

/// Returns how many of the ascending `times_ns` lie in `[from_ns, to_ns)`.
pub fn count(times_ns: &[i64], from_ns: i64, to_ns: i64) -> usize {
    let upto = |ns: i64| times_ns.partition_point(|&at_ns| at_ns < ns);
    upto(to_ns).saturating_sub(upto(from_ns))
}

/// The rate before a fault, and how far bins may be below it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Level {
    /// Acknowledged operations per second.
    pub per_s: f64,
    /// Length of a bin.
    pub bin_ns: i64,
    /// Average number of operations in a bin.
    pub per_bin: f64,
    /// Number of operations that may be missing in a bin.
    let_off: f64,
    /// Number of operations that may be missing in a bin while a level is held.
    let_off_held: f64,
    /// How long a level must be held; `hold_least` is the minimum number of operations in that time.
    hold_ns: i64,
    hold_least: f64,
    /// The level is lost again when a period of that length has fewer operations.
    relapse_least: f64,
    clock_step: ClockStep,
}

impl Level {
    /// Returns the level of acknowledged operations from time 0 to the fault's beginning; `None` without any.
    pub fn before(acknowledged_ns: &[i64], from_ns: i64, clock_step: ClockStep, rule: &Rule) -> Option<Self> {
        let before = count(acknowledged_ns, 0, from_ns);
        if from_ns <= 0 || before == 0 {
            return None;
        }
        let mean_per_s = before as f64 / (from_ns as f64 / NS_PER_S);
        let bin_ns = clock_step.round_up(bin_ns(mean_per_s)).min(from_ns);
        let mut counts = overlapping_counts(acknowledged_ns, from_ns, bin_ns);
        let has_stall = remove_stalls(&mut counts);
        let per_s = if has_stall { mean(&counts) * NS_PER_S / bin_ns as f64 } else { mean_per_s };
        let per_bin = per_s * bin_ns as f64 / NS_PER_S;
        let deviation = deviation(&counts).unwrap_or(per_bin.sqrt());
        let left_out = 1.0 - rule.share_percent / 100.0;
        let let_off = |ops: f64, noise: f64| (left_out * ops).max(noise).max(1.0).min(LET_OFF_MAX * ops);
        let hold_ns = clock_step.round_up((rule.hold_s * NS_PER_S) as i64).max(bin_ns);
        let bins_held = hold_ns as f64 / bin_ns as f64;
        let held = per_bin * bins_held;
        Some(Self {
            per_s,
            bin_ns,
            per_bin,
            let_off: let_off(per_bin, 3.0 * deviation),
            let_off_held: let_off(per_bin, (3.0 * deviation).max(STANDSTILL * per_bin)),
            hold_ns,
            hold_least: held - let_off(held, 2.0 * deviation * bins_held.sqrt()),
            relapse_least: held - let_off(held, (4.0 * deviation * bins_held.sqrt()).max(STANDSTILL * held)),
            clock_step,
        })
    }

    /// Whether a bin with so many operations is below normal variation.
    pub fn is_low(&self, ops: usize) -> bool {
        (ops as f64) < self.per_bin - self.let_off - 1e-9
    }

    fn is_high(&self, ops: usize) -> bool {
        ops as f64 > self.per_bin + self.let_off + 1e-9
    }

    /// Returns the first time from `from_ns` on from which the level is held: the bin that begins there is not low at
    /// any point, no later bin lacks more than a pause explains, and the whole hold time has enough operations. Without
    /// such a time until `to_ns`, the error is the time since which no bin was low.
    pub fn held(&self, acknowledged_ns: &[i64], from_ns: i64, to_ns: i64) -> Result<i64, i64> {
        // Times at which a bin begins that is not low, until a later bin invalidates them.
        let mut starts_ns: VecDeque<i64> = VecDeque::new();
        let (mut first, mut last) = (Cursor::default(), Cursor::default());
        let mut at_ns = from_ns;
        while at_ns + self.bin_ns <= to_ns {
            let end_ns = at_ns + self.bin_ns;
            let ops = last.upto(acknowledged_ns, end_ns) - first.upto(acknowledged_ns, at_ns);
            if (ops as f64) < self.per_bin - self.let_off_held - 1e-9 {
                starts_ns.clear();
            } else if !self.is_low(ops) {
                starts_ns.push_back(at_ns);
            }
            while let Some(&start_ns) = starts_ns.front().filter(|&&start_ns| start_ns + self.hold_ns <= end_ns) {
                let held = count(acknowledged_ns, start_ns, start_ns + self.hold_ns);
                if held as f64 >= self.hold_least - 1e-9 && self.is_start(acknowledged_ns, start_ns) {
                    return Ok(start_ns);
                }
                starts_ns.pop_front();
            }
            at_ns += STEP_NS;
        }
        // Without a single complete bin nothing is known; if the last bin was low, the level was low until the end.
        let is_unseen = from_ns + self.bin_ns > to_ns;
        let start_ns = starts_ns.into_iter().find(|&start_ns| self.is_start(acknowledged_ns, start_ns));
        Err(start_ns.unwrap_or(if is_unseen { from_ns } else { to_ns.max(from_ns) }))
    }

    /// Like [`Level::held`], for a level that is not lost again.
    pub fn held_for_good(&self, acknowledged_ns: &[i64], from_ns: i64, to_ns: i64) -> Result<i64, i64> {
        let held_ns = self.held(acknowledged_ns, from_ns, to_ns)?;
        let starts = (0..).map(|step| held_ns + step * self.bin_ns).take_while(|at_ns| at_ns + self.hold_ns <= to_ns);
        let is_lost =
            |at_ns: &i64| (count(acknowledged_ns, *at_ns, at_ns + self.hold_ns) as f64) < self.relapse_least - 1e-9;
        match starts.filter(is_lost).last() {
            Some(lost_ns) => self.held(acknowledged_ns, lost_ns + self.bin_ns, to_ns),
            None => Ok(held_ns),
        }
    }

    /// Whether the bin is never low at any point within it: when all waiting operations are acknowledged at once at the
    /// end of a pause, only their total number is normal.
    fn is_start(&self, acknowledged_ns: &[i64], start_ns: i64) -> bool {
        let first = acknowledged_ns.partition_point(|&at_ns| at_ns < start_ns);
        let inside = acknowledged_ns[first..].iter().take_while(|&&at_ns| at_ns < start_ns + self.bin_ns);
        let missing = |(ops, at_ns): (usize, &i64)| self.per_s * (at_ns - start_ns) as f64 / NS_PER_S - ops as f64;
        let per_step = self.per_s * self.clock_step.ns() as f64 / NS_PER_S;
        inside.enumerate().map(missing).all(|missing| missing <= self.let_off + per_step)
    }

    /// Returns how long the level must be held.
    pub fn hold_ns(&self) -> i64 {
        self.hold_ns
    }

    /// Returns the number of operations in each complete bin from `from_ns` to `to_ns`.
    pub fn bins<'a>(&self, acknowledged_ns: &'a [i64], from_ns: i64, to_ns: i64) -> impl Iterator<Item = usize> + 'a {
        let bin_ns = self.bin_ns;
        let bins = (to_ns - from_ns).max(0) / bin_ns;
        (0..bins).map(move |bin| count(acknowledged_ns, from_ns + bin * bin_ns, from_ns + (bin + 1) * bin_ns))
    }
}

/// Returns the length of a bin at a rate.
pub fn bin_ns(per_s: f64) -> i64 {
    (BIN_S_MIN.max(OPS_PER_BIN / per_s.max(1e-3)) * NS_PER_S) as i64
}

/// Counts the operations of the bins before the fault, which overlap by half.
fn overlapping_counts(acknowledged_ns: &[i64], to_ns: i64, bin_ns: i64) -> Vec<f64> {
    let starts_ns = (0..=to_ns - bin_ns).step_by((bin_ns / 2).max(1) as usize);
    starts_ns.map(|from_ns| count(acknowledged_ns, from_ns, from_ns + bin_ns) as f64).collect()
}

/// Removes the bins of a stall and of the burst after it, which would hide a lasting loss. Returns whether there were any.
fn remove_stalls(counts: &mut Vec<f64>) -> bool {
    let usual = median(counts.clone()).unwrap_or(0.0);
    let spread = median(counts.iter().map(|count| (count - usual).abs()).collect()).unwrap_or(0.0);
    let tolerance = (6.0 * spread).max(STANDSTILL * usual);
    let has_stall = counts.iter().any(|count| usual - count > tolerance.max(LET_OFF_MAX * usual));
    counts.retain(|count| !has_stall || (count - usual).abs() <= tolerance);
    has_stall
}

fn deviation(counts: &[f64]) -> Option<f64> {
    let mean = mean(counts);
    let squares: f64 = counts.iter().map(|count| (count - mean).powi(2)).sum();
    (counts.len() >= BINS_MIN).then(|| (squares / (counts.len() - 1) as f64).sqrt())
}

/// A position among ascending times that only moves forward.
#[derive(Debug, Default)]
pub struct Cursor(usize);

impl Cursor {
    /// Returns how many times lie before `to_ns`, which must not decrease between calls.
    pub fn upto(&mut self, times_ns: &[i64], to_ns: i64) -> usize {
        self.upto_by(times_ns, |&time_ns| time_ns, to_ns)
    }

    /// As [`Self::upto`], for items that have a time.
    pub fn upto_by<T>(&mut self, items: &[T], time_ns: impl Fn(&T) -> i64, to_ns: i64) -> usize {
        while items.get(self.0).is_some_and(|item| time_ns(item) < to_ns) {
            self.0 += 1;
        }
        self.0
    }
}

/// Operations that a fault cost, and those that were caught up.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Area {
    /// Missing in low bins.
    pub lost: f64,
    /// Operations above the level, in bins that exceed normal variation.
    pub caught_up: f64,
}

impl Area {
    /// Compares the level with the operations acknowledged from `from_ns` to `to_ns`.
    pub fn new(level: &Level, acknowledged_ns: &[i64], from_ns: i64, to_ns: i64) -> Self {
        let mut area = Self::default();
        for ops in level.bins(acknowledged_ns, from_ns, to_ns) {
            let missing = level.per_bin - ops as f64;
            if level.is_low(ops) {
                area.lost += missing;
            } else if level.is_high(ops) {
                area.caught_up -= missing;
            }
        }
        area
    }
}

/// Returns the seconds in low bins with less than `share` of the level.
pub fn under_s(level: &Level, acknowledged_ns: &[i64], from_ns: i64, to_ns: i64, share: f64) -> f64 {
    let is_under = |ops: &usize| level.is_low(*ops) && (*ops as f64) < share * level.per_bin;
    level.bins(acknowledged_ns, from_ns, to_ns).filter(is_under).count() as f64 * level.bin_ns as f64 / NS_PER_S
}

#[cfg(test)]
mod tests {
    use run_folder::phases::Window;

    use super::*;
    use crate::observe::recovery::{LatencyRecovery, RecoveryTime, Responses};

    const S: i64 = 1_000_000_000;

    /// Returns how long after second 20 the 99th percentile of a random load had recovered: 200 puts per second with a mean
    /// response time of 2 ms, and a pause of up to 120 ms about every four seconds. After second 20, one put in
    /// `slow_one_in` takes half a second.
    fn random_p99_recovery(seed: u64, slow_one_in: Option<f64>) -> Option<RecoveryTime> {
        let mut state = seed;
        let mut uniform = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
        };
        let (mut at_s, mut stands_s, mut stood_s) = (0.0, 0.0, 0.0);
        let mut responses = Vec::new();
        while at_s < 30.0 {
            at_s -= f64::ln(uniform()) / 200.0;
            while stood_s < at_s {
                stands_s = stood_s - f64::ln(uniform()) * 4.0;
                stood_s = stands_s + 0.12 * uniform();
            }
            let stood_s = if at_s > stands_s { stood_s - at_s } else { 0.0 };
            let is_slow = slow_one_in.is_some_and(|of| at_s > 20.0 && uniform() * of < 1.0);
            let took_s = if is_slow { 0.5 } else { stood_s - 0.002 * f64::ln(uniform()) };
            responses.push(((at_s * 1e9) as i64, (took_s * 1e9) as i64));
        }
        let mut acknowledged_ns: Vec<i64> = responses.iter().map(|(due_ns, took_ns)| due_ns + took_ns).collect();
        acknowledged_ns.sort_unstable();
        let level = Level::before(&acknowledged_ns, 10 * S, ClockStep::default(), &Rule::default()).expect("a level");
        let window = Window { from_ns: 10 * S, to_ns: 20 * S };
        LatencyRecovery {
            responses: Responses(&responses),
            window,
            end_ns: 30 * S,
            bin_ns: level.bin_ns,
            hold_ns: level.hold_ns(),
        }
        .tail()
    }

    #[test]
    fn the_99th_percentile_of_healthy_random_runs_is_back_at_once() {
        let late =
            (1..=300).filter(|&seed| random_p99_recovery(seed, None) != Some(RecoveryTime::Exactly(0.0))).count();
        assert!(late <= 15, "{late} of 300 healthy runs were not back at once");
        // If one in twenty takes half a second, the 99th percentile has changed.
        let missed =
            (1..=100).filter(|&seed| random_p99_recovery(seed, Some(20.0)) == Some(RecoveryTime::Exactly(0.0))).count();
        assert!(missed <= 5, "{missed} of 100 runs with a slow tail were taken for healthy");
    }
}
