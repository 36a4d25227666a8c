//! The part of a run that a plot or a table shows, and its division into bins of time.

mod run_bins;

use std::collections::BTreeSet;
use std::ops::Range;

use analyze_read::load::{Run, RunInfo};
pub(crate) use run_bins::{RunBins, onsets_ns};
use run_folder::phases::{Phase, Phases};

use super::latency::bin_ns;
use super::{NS_PER_S, seconds};
use crate::table_row::table_row;

const DAY_S: i64 = 86_400;

/// A range of time after the warm-up. The default is the whole run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimeRange {
    /// Its start.
    pub from_ns: Option<i64>,
    /// Its end, which is excluded.
    pub to_ns: Option<i64>,
}

impl TimeRange {
    /// Whether either end was given.
    pub fn is_zoomed(self) -> bool {
        self != Self::default()
    }

    /// Whether any of this span is shown.
    pub fn overlaps(self, (from_s, to_s): (f64, f64)) -> bool {
        self.from_ns.is_none_or(|ns| seconds(ns) <= to_s) && self.to_ns.is_none_or(|ns| from_s <= seconds(ns))
    }

    /// Returns the part of the range that lies before `end_ns`.
    pub fn until(self, end_ns: i64) -> Range<i64> {
        self.from_ns.unwrap_or(0)..self.to_ns.unwrap_or(end_ns).min(end_ns)
    }

    /// Returns a run with its phases cut to this range.
    pub fn cut(self, run: &RunInfo) -> RunInfo {
        RunInfo { phases: run.phases.within(self.from_ns, self.to_ns), ..run.clone() }
    }

    /// Returns the bins of latency, whose length for whole runs is `whole_ns`.
    pub fn latency_bins(self, whole_ns: i64, runs: &[Run]) -> Bins {
        self.bins(whole_ns, 125, runs)
    }

    /// Returns the bins of a plot's table of throughput: seconds, unless there would be too many to hold in memory.
    pub fn throughput_bins(self, runs: &[Run]) -> Bins {
        if self.shown_ns(runs) > DAY_S * NS_PER_S {
            self.throughput_line_bins(runs)
        } else {
            self.bins(NS_PER_S, 25, runs)
        }
    }

    /// Returns the bins of a line of throughput.
    pub fn throughput_line_bins(self, runs: &[Run]) -> Bins {
        self.bins(self.line_bin_ns(NS_PER_S, runs), 25, runs)
    }

    /// At 200 requests a second, a p99 needs half a second.
    pub fn latency_line_bins(self, runs: &[Run]) -> Bins {
        self.latency_bins(self.line_bin_ns(NS_PER_S / 2, runs), runs)
    }

    /// Returns `usual_ns`, or a round time that gives a long or sparse recording a readable line.
    fn line_bin_ns(self, usual_ns: i64, runs: &[Run]) -> i64 {
        const BINS: Range<i64> = 10..150;
        const REQUESTS_MIN: i64 = 5;
        const ROUND_S: [i64; 17] =
            [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200];
        let end_ns = longest_ns(runs.iter());
        if end_ns < 2 * usual_ns {
            return bin_ns(end_ns, BINS.start as usize);
        }
        let shown_ns = self.shown_ns(runs);
        let filled_ns = REQUESTS_MIN.saturating_mul(request_intervals_ns(runs).min().unwrap_or(0));
        let least_ns = filled_ns.clamp(shown_ns / BINS.end, shown_ns / BINS.start);
        let round_ns = ROUND_S.into_iter().chain((1..).map(|days| days * DAY_S)).map(|round_s| round_s * NS_PER_S);
        [usual_ns].into_iter().chain(round_ns).find(|&length_ns| length_ns >= least_ns).expect("days have no end")
    }

    fn shown_ns(self, runs: &[Run]) -> i64 {
        let Range { start, end } = self.until(longest_ns(runs.iter()));
        (end - start).max(0)
    }

    /// Zooming shortens the bins towards `count` of them, as long as they hold enough requests to form a line.
    fn bins(self, whole_ns: i64, count: usize, runs: &[Run]) -> Bins {
        const REQUESTS_MIN: i64 = 20;
        if !self.is_zoomed() {
            return Bins::new(whole_ns);
        }
        let shortest_ns = bin_ns(REQUESTS_MIN.saturating_mul(request_intervals_ns(runs).max().unwrap_or(0)), 1);
        Bins { length_ns: bin_ns(self.shown_ns(runs), count).max(shortest_ns).min(whole_ns), range: self }
    }
}

/// Returns the mean time between two requests of each run.
fn request_intervals_ns(runs: &[Run]) -> impl Iterator<Item = i64> {
    let manifests = runs.iter().map(|run| &run.listed.manifest);
    manifests.map(|run| run.clock.workload_end_ns / (run.rows.operations as i64).max(1))
}

/// Returns the duration of the longest workload.
pub fn longest_ns<'a>(runs: impl Iterator<Item = &'a Run>) -> i64 {
    runs.filter_map(|run| Some(run.info().ok()?.phases.end_ns())).max().unwrap_or(0)
}

/// Returns the phase of a bin of time: [`Phase::Edge`] if it spans the fault's start or end. Faults are applied a moment
/// after their planned time, so a bin may reach into a neighbour by 1 % of its length, and at most 10 ms.
pub fn bin_phase(phases: &Phases, span_ns: &Range<i64>) -> Phase {
    const TOLERANCE_NS_MAX: i64 = 10_000_000;
    let Some(window) = phases.window() else { return Phase::All };
    let tolerance_ns = ((span_ns.end - span_ns.start) / 100).min(TOLERANCE_NS_MAX);
    let from_ns = span_ns.start + tolerance_ns;
    let to_ns = span_ns.end - tolerance_ns;
    if to_ns <= window.from_ns {
        Phase::Before
    } else if from_ns >= window.to_ns {
        Phase::After
    } else if from_ns >= window.from_ns && to_ns <= window.to_ns {
        Phase::During
    } else {
        Phase::Edge
    }
}

table_row! {
    /// A bin of time.
    #[derive(Copy)]
    pub struct BinColumns {
        second: i64, "s", "second in which the bin starts, from the end of the warm-up";
        from_s: f64, "s", "start of the bin, from the end of the warm-up";
        length_s: f64, "s", "length of the bin; the last one may be shorter. Summed over pooled runs";
        phase: Option<Phase>, "text",
            "before, during or after the fault; edge if the bin spans the fault's start or end, by more than 1 % of \
             it or 10 ms; all without a fault. Pooled runs that differ in it give edge if one has that, and else null";
    }
    unprinted {
        /// False for a last bin that the workload did not fill, which would look like a drop in a plot.
        is_whole: bool,
    }
}

impl BinColumns {
    /// Describes the bin with this index, which at least one of the runs has.
    pub(super) fn new(index: usize, runs: &[(&RunInfo, RunBins)]) -> Self {
        let mut from_ns = 0;
        let mut length_ns = 0;
        let mut phases = BTreeSet::new();
        let mut is_whole = false;
        for (info, bins) in runs {
            let Some(span_ns) = bins.span_ns(index) else { continue };
            let end_ns = info.phases.end_ns();
            from_ns = span_ns.start;
            length_ns += span_ns.end - span_ns.start;
            phases.insert(bin_phase(&info.phases, &span_ns));
            is_whole |= span_ns.end < end_ns || span_ns.start + bins.length_ns <= end_ns;
        }
        let phase = if phases.len() == 1 { phases.pop_first() } else { phases.take(&Phase::Edge) };
        Self { second: from_ns / NS_PER_S, from_s: seconds(from_ns), length_s: seconds(length_ns), phase, is_whole }
    }

    /// Returns its start and end.
    pub fn span_s(&self) -> (f64, f64) {
        (self.from_s, self.from_s + self.length_s)
    }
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

    /// Returns the length of a bin.
    pub fn length_s(self) -> f64 {
        seconds(self.length_ns)
    }

    /// Returns the time that the bins cover in a workload that ends at `end_ns`.
    pub(crate) fn span_ns(self, end_ns: i64) -> Range<i64> {
        let Range { start, end } = self.range.until(end_ns);
        start - start % self.length_ns..(end + (-end).rem_euclid(self.length_ns)).min(end_ns)
    }
}
