//! The bins of one run, which may be cut where its faults start and end.

use std::ops::Range;

use analyze_read::load::{Listed, RunInfo};
use run_folder::FaultEvent;
use run_folder::phases::{Window, own_windows};

use super::{Bins, TimeRange};

/// A shorter bin would hold too few requests to give a rate.
const CUT_DISTANCE_MIN_NS: i64 = 100_000_000;
/// More pulses than this cannot be told apart in a panel.
const PULSES_MAX: usize = 75;

/// Adjacent bins of time.
#[derive(Debug, Clone)]
pub struct RunBins {
    /// The start of each bin, and the end of the last one.
    bounds_ns: Vec<i64>,
    /// The length of a bin that is not cut.
    pub(crate) length_ns: i64,
}

impl Bins {
    /// Divides a run evenly.
    pub fn divide(self, run: &RunInfo) -> RunBins {
        let span_ns = self.span_ns(run.phases.end_ns());
        let bounds_ns = span_ns.clone().step_by(self.length_ns as usize).chain([span_ns.end]).collect();
        RunBins { bounds_ns, length_ns: self.length_ns }
    }

    /// Moves the nearest bound to each start and end of a fault, so that no bin mixes the times with and without it.
    pub fn cut_at_faults(self, listed: &Listed, run: &RunInfo) -> RunBins {
        self.cut(run, &scheduled_windows(listed, run))
    }

    /// Cuts each run at the faults of all, because pooled runs must share their bounds.
    pub(crate) fn cut_pool_at_faults(self, runs: &[(&Listed, &RunInfo)]) -> Vec<RunBins> {
        let Some((_, longest)) = runs.iter().max_by_key(|(_, run)| run.phases.end_ns()) else { return Vec::new() };
        let windows: Vec<_> = runs.iter().flat_map(|(listed, run)| scheduled_windows(listed, run)).collect();
        let shared = self.cut(longest, &windows);
        runs.iter().map(|(_, run)| shared.truncate(self.span_ns(run.phases.end_ns()).end)).collect()
    }

    fn cut(self, run: &RunInfo, windows: &[Window]) -> RunBins {
        let mut bins = self.divide(run);
        let span_ns = self.span_ns(run.phases.end_ns());
        let mut cuts_ns: Vec<i64> = Vec::new();
        for edge_ns in windows.iter().map(|window| window.from_ns).chain(windows.iter().map(|window| window.to_ns)) {
            let mut others_ns = cuts_ns.iter().copied().chain([span_ns.start, span_ns.end]);
            if span_ns.contains(&edge_ns) && others_ns.all(|ns| (ns - edge_ns).abs() >= CUT_DISTANCE_MIN_NS) {
                cuts_ns.push(edge_ns);
            }
        }
        bins.bounds_ns.retain(|bound_ns| {
            [span_ns.start, span_ns.end].contains(bound_ns)
                || cuts_ns.iter().all(|cut_ns| (cut_ns - bound_ns).abs() >= self.length_ns / 2)
        });
        bins.bounds_ns.extend(cuts_ns);
        bins.bounds_ns.sort_unstable();
        bins
    }
}

/// Returns the times within the workload at which a fault starts, in ascending order.
pub(crate) fn onsets_ns(listed: &Listed, run: &RunInfo) -> Vec<i64> {
    let mut onsets_ns: Vec<i64> = scheduled_windows(listed, run).iter().map(|window| window.from_ns).collect();
    onsets_ns.retain(|onset_ns| (1..run.phases.end_ns()).contains(onset_ns));
    onsets_ns.sort_unstable();
    onsets_ns
}

/// Unlike the measured times, these are the same in all repeats, and imported runs have them too.
fn scheduled_windows(listed: &Listed, run: &RunInfo) -> Vec<Window> {
    let mut windows = Vec::new();
    for fault in &listed.faults {
        let cleared_ns = fault.asked_clear_ns.or(fault.cleared_ns);
        let scheduled = FaultEvent { applied_ns: Some(fault.asked_ns), cleared_ns, ..fault.clone() };
        match &own_windows(&scheduled, run.phases.end_ns())[..] {
            pulses @ [first, .., last] if pulses.len() > PULSES_MAX => {
                windows.push(Window { to_ns: last.to_ns, ..*first })
            }
            own => windows.extend(own),
        }
    }
    windows
}

impl RunBins {
    fn truncate(&self, end_ns: i64) -> Self {
        let earlier_ns = self.bounds_ns.iter().copied().take_while(|&bound_ns| bound_ns < end_ns);
        Self { bounds_ns: earlier_ns.chain([end_ns]).collect(), length_ns: self.length_ns }
    }

    /// Keeps the bins within a range, and shortens those that span its ends.
    pub(crate) fn within(mut self, range: TimeRange) -> Self {
        let Range { start, end } = range.until(self.bounds_ns[self.len()]);
        self.bounds_ns.iter_mut().for_each(|bound_ns| *bound_ns = (*bound_ns).max(start).min(end));
        self.bounds_ns.dedup();
        self
    }

    pub(crate) fn len(&self) -> usize {
        self.bounds_ns.len() - 1
    }

    pub(crate) fn span_ns(&self, index: usize) -> Option<Range<i64>> {
        Some(*self.bounds_ns.get(index)?..*self.bounds_ns.get(index + 1)?)
    }

    /// Returns the bin that contains a time.
    #[inline]
    pub(crate) fn index(&self, time_ns: i64) -> Option<usize> {
        let bounds_ns = &self.bounds_ns[..];
        if time_ns < bounds_ns[0] || time_ns >= bounds_ns[bounds_ns.len() - 1] {
            return None;
        }
        // Unless bins are cut, this saves a search for each request.
        let uncut = ((time_ns - bounds_ns[0]) / self.length_ns) as usize;
        if uncut + 1 < bounds_ns.len() && bounds_ns[uncut] <= time_ns && time_ns < bounds_ns[uncut + 1] {
            return Some(uncut);
        }
        Some(bounds_ns.partition_point(|&bound_ns| bound_ns <= time_ns) - 1)
    }

    /// Returns a function like [`Self::index`] that is faster for times that are roughly in order.
    pub(crate) fn sequential_index(&self) -> impl FnMut(i64) -> Option<usize> {
        let mut last = 0;
        let mut last_ns = 0..0;
        move |time_ns| {
            if !last_ns.contains(&time_ns) {
                last = self.index(time_ns)?;
                last_ns = self.bounds_ns[last]..self.bounds_ns[last + 1];
            }
            Some(last)
        }
    }
}
