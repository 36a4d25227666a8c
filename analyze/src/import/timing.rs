//! Infers from a log's first rows what its header does not say: the units, and whether times are starts or ends.

use std::ops::Range;

use super::number::Unit;

/// Limit on the rate of a script: a loop in a shell starts a program for each operation, and reaches some hundred per
/// second.
pub(super) const SHELL_OPS_PER_S_MAX: f64 = 5000.0;
/// Plausible latencies in seconds: no response comes over a network in less time, and no script waits longer.
const LATENCY_S: Range<f64> = 20e-6..600.0;
/// Plausible mean numbers of concurrent requests. A wrong unit changes it by a factor of a thousand.
const CONCURRENCY: Range<f64> = 0.002..64.0;
/// Fewer rows have no meaningful rate.
const ROWS_MIN: usize = 20;

/// Numbers in the order and the units of the file. `times` is empty if it has none.
#[derive(Debug, Default)]
pub(super) struct Sample {
    pub(super) times: Vec<f64>,
    pub(super) latencies: Vec<f64>,
}

impl Sample {
    fn first_time(&self) -> f64 {
        self.times.iter().copied().fold(f64::INFINITY, f64::min)
    }

    fn span(&self) -> Option<f64> {
        (self.times.len() >= ROWS_MIN).then(|| self.times.iter().copied().fold(0.0, f64::max) - self.first_time())
    }

    fn ops_per_s(&self, unit: Unit) -> Option<f64> {
        Some(self.times.len() as f64 / (self.span()? * unit.seconds()))
    }

    fn has_possible_rate(&self, unit: Unit) -> bool {
        self.ops_per_s(unit).is_none_or(|rate| rate <= SHELL_OPS_PER_S_MAX)
    }

    /// Returns the time that all rows have, if there are many.
    pub(super) fn constant_time(&self) -> Option<f64> {
        (self.span() == Some(0.0)).then(|| self.first_time())
    }

    /// Whether the times could just as well be the numbers of the rows.
    pub(super) fn counts_rows(&self) -> bool {
        self.times.len() > 2 && self.times[0] <= 1.0 && self.times.windows(2).all(|pair| pair[1] == pair[0] + 1.0)
    }

    /// Returns the unit of the times, or why it is in doubt.
    pub(super) fn time_unit(&self, named: Option<Unit>) -> Result<Unit, String> {
        match (named, Unit::of_epoch(self.first_time())) {
            // The size of an epoch time is more reliable than a header that may have been copied.
            (Some(named), Some(unit)) if !self.has_possible_rate(named) => Ok(unit),
            (Some(named), _) => Ok(named),
            (None, Some(unit)) if self.has_possible_rate(unit) => Ok(unit),
            (None, None) if self.has_possible_rate(Unit::Milliseconds) => match self.span() {
                Some(..1000.0) => Err("cannot tell whether the timestamps are seconds or milliseconds".to_owned()),
                _ => Ok(Unit::Milliseconds),
            },
            (None, None) if self.has_possible_rate(Unit::Seconds) => Ok(Unit::Seconds),
            (None, unit) => Err(format!(
                "{:.0} operations per second is implausibly high for the older benchmark scripts",
                self.ops_per_s(unit.unwrap_or(Unit::Milliseconds)).unwrap_or_default()
            )),
        }
    }

    /// Returns the unit of the latencies, or why it is in doubt. A named unit counts unless it is impossible.
    pub(super) fn latency_unit(&self, named: Option<Unit>, time_unit: Unit) -> Result<Unit, String> {
        let mut sorted = self.latencies.clone();
        sorted.sort_by(f64::total_cmp);
        let median = sorted.get(sorted.len() / 2).copied().unwrap_or(0.0);
        let usual = named.unwrap_or(time_unit);
        let possible =
            Vec::from_iter(Unit::ALL.into_iter().filter(|unit| LATENCY_S.contains(&(median * unit.seconds()))));
        // Whole milliseconds may be 0.
        if median == 0.0 || named.is_some_and(|named| possible.contains(&named)) {
            return Ok(usual);
        }
        let load = self.ops_per_s(time_unit).map(|rate| rate * median);
        let mut likely = possible.clone();
        likely.retain(|unit| load.is_none_or(|load| CONCURRENCY.contains(&(load * unit.seconds()))));
        let is_ms_possible = possible.contains(&Unit::Milliseconds);
        // The scripts write whole milliseconds, while a fraction of one may as well be seconds.
        let may_be_seconds = median < 1.0 && likely.contains(&Unit::Seconds);
        let may_be_smaller = load.is_some_and(|load| load / 1e3 >= CONCURRENCY.end) && !likely.is_empty();
        let unit = match likely[..] {
            _ if is_ms_possible && may_be_seconds => None,
            _ if is_ms_possible && usual == Unit::Milliseconds => (!may_be_smaller).then_some(usual),
            [only] => Some(only),
            _ if likely.contains(&Unit::Milliseconds) && usual == Unit::Seconds => None,
            _ => likely.contains(&usual).then_some(usual),
        };
        unit.ok_or_else(|| format!("cannot determine the unit of the latencies (median: {median})"))
    }

    /// Returns why the times must be starts, if they must. `scale` converts a latency to the unit of the times.
    pub(super) fn sign_of_starts(&self, scale: f64) -> Option<&'static str> {
        let steps = Vec::from_iter(
            self.times
                .windows(2)
                .zip(self.latencies.windows(2))
                .map(|(times, latencies)| (times[1] - times[0], latencies[0] * scale, latencies[1] * scale)),
        );
        // Scripts add a line when a request has ended, so ends are in order.
        let unordered_as_ends = steps.iter().filter(|(gap, ..)| *gap < 0.0).count();
        let unordered_as_starts = steps.iter().filter(|(gap, earlier, later)| gap + later < *earlier).count();
        let overlaps_as_ends = steps.iter().filter(|(gap, _, later)| gap < later).count();
        if unordered_as_ends > 2 * unordered_as_starts {
            Some("the lines appear to be ordered by timestamp + latency (the end time)")
        } else if steps.len() >= ROWS_MIN
            && overlaps_as_ends > 1
            && steps.iter().all(|(gap, earlier, _)| gap >= earlier)
        {
            Some("only then does each request begin after the previous one has ended")
        } else {
            None
        }
    }
}
