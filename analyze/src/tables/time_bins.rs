//! The part of a run that a plot shows, and its division into bins of time.

use std::ops::Range;

use super::latency::bin_ns;
use super::{NS_PER_S, seconds};
use crate::load::Run;

/// A range of time after the warm-up. The default is the whole run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimeRange {
    /// Its start.
    pub from_ns: Option<i64>,
    /// Its end, which is excluded.
    pub to_ns: Option<i64>,
}

impl TimeRange {
    pub(crate) fn is_zoomed(self) -> bool {
        self != Self::default()
    }

    pub(crate) fn overlaps(self, (from_s, to_s): (f64, f64)) -> bool {
        self.from_ns.is_none_or(|ns| seconds(ns) <= to_s) && self.to_ns.is_none_or(|ns| from_s <= seconds(ns))
    }

    /// Returns the part of the range that lies before `end_ns`.
    pub(crate) fn until(self, end_ns: i64) -> Range<i64> {
        self.from_ns.unwrap_or(0)..self.to_ns.unwrap_or(end_ns).min(end_ns)
    }

    /// Returns the bins of latency, whose length for whole runs is `whole_ns`.
    pub(crate) fn latency_bins(self, whole_ns: i64, runs: &[Run]) -> Bins {
        self.bins(whole_ns, 125, runs)
    }

    pub(crate) fn throughput_bins(self, runs: &[Run]) -> Bins {
        self.bins(NS_PER_S, 25, runs)
    }

    /// Zooming shortens the bins towards `count` of them, as long as they hold enough requests to form a line.
    fn bins(self, whole_ns: i64, count: usize, runs: &[Run]) -> Bins {
        const REQUESTS_MIN: i64 = 20;
        if !self.is_zoomed() {
            return Bins::new(whole_ns);
        }
        let shown_ns = self.until(longest_ns(runs.iter()));
        let manifests = runs.iter().map(|run| &run.listed.manifest);
        let intervals_ns = manifests.map(|run| run.clock.workload_end_ns / (run.rows.operations as i64).max(1));
        let shortest_ns = bin_ns(REQUESTS_MIN.saturating_mul(intervals_ns.max().unwrap_or(0)), 1);
        Bins { length_ns: bin_ns(shown_ns.end - shown_ns.start, count).max(shortest_ns).min(whole_ns), range: self }
    }
}

/// Returns the duration of the longest workload.
pub(crate) fn longest_ns<'a>(runs: impl Iterator<Item = &'a Run>) -> i64 {
    runs.filter_map(|run| Some(run.facts_beforehand().ok()?.phases.end_ns())).max().unwrap_or(0)
}

/// The bins that overlap a range of time. They start at multiples of their length.
#[derive(Debug, Clone, Copy)]
pub struct Bins {
    pub(crate) length_ns: i64,
    pub(crate) range: TimeRange,
}

impl Bins {
    /// The seconds of a whole run.
    pub const SECONDS: Self = Self::new(NS_PER_S);

    /// Divides a whole run.
    pub const fn new(length_ns: i64) -> Self {
        Self { length_ns, range: TimeRange { from_ns: None, to_ns: None } }
    }

    pub(crate) fn length_s(self) -> f64 {
        seconds(self.length_ns)
    }

    /// Returns the time that the bins cover in a workload that ends at `end_ns`.
    pub(crate) fn span_ns(self, end_ns: i64) -> Range<i64> {
        let Range { start, end } = self.range.until(end_ns);
        start - start % self.length_ns..(end + (-end).rem_euclid(self.length_ns)).min(end_ns)
    }

    pub(crate) fn starts_ns(self, end_ns: i64) -> impl Iterator<Item = i64> {
        self.span_ns(end_ns).step_by(self.length_ns as usize)
    }
}
