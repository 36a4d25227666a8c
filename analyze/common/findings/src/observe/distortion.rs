//! Finds the times in which a run is bad evidence.
//!
//! Other programs, and a saturated load generator, can only make a cluster look slower than it was. A gap in an imported
//! log can only make it look faster.

use std::ops::Range;

use run_folder::Manifest;
use run_folder::operation::Timing;
use run_folder::phases::{Phase, Phases};

use crate::observe::log_gaps::LogGaps;
use crate::observe::{Measure, Period, Quantity};

/// Load is sampled once a second, so it can reach this far into a sample that stays below the threshold.
const GUARD_NS: i64 = 250_000_000;

/// When a run was distorted.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Distortion {
    /// When other programs loaded the machine, in order of their start.
    pub disturbed_ns: Vec<Range<i64>>,
    /// Whether the load generator was saturated, at an unknown time.
    pub is_saturated: bool,
    /// When an imported log lacks requests.
    pub log_gaps: LogGaps,
    /// The time of the fault, or all of a run without one.
    pub fault_ns: Range<i64>,
    /// The end of the workload.
    pub end_ns: i64,
}

impl Distortion {
    /// Reads what the manifest knows, which excludes gaps.
    pub fn new(manifest: &Manifest, phases: &Phases) -> Self {
        let episodes = manifest.interference.iter().flat_map(|interference| &interference.episodes);
        let mut disturbed_ns: Vec<_> = episodes.map(|episode| episode.from_ns..episode.to_ns).collect();
        disturbed_ns.sort_by_key(|span_ns| span_ns.start);
        // Other programs also make an open loop send late, and their times are known.
        let is_explained = manifest.is_open_loop() && !disturbed_ns.is_empty();
        let end_ns = phases.end_ns();
        Self {
            disturbed_ns,
            is_saturated: manifest.is_client_saturated() && !is_explained,
            log_gaps: LogGaps::default(),
            fault_ns: phases.window().map_or(0..end_ns, |window| window.from_ns..window.to_ns),
            end_ns,
        }
    }

    /// Whether anything may have slowed the run down.
    pub fn is_disturbed(&self) -> bool {
        self.is_saturated || !self.disturbed_ns.is_empty()
    }

    /// Returns the share of a time that was disturbed.
    pub fn disturbed_share(&self, time_ns: &Range<i64>) -> f64 {
        if self.is_saturated {
            return 1.0;
        }
        let length_ns = time_ns.end - time_ns.start;
        let undisturbed_ns = total_ns(&self.undisturbed_spans_ns(time_ns, 0));
        if length_ns > 0 { (length_ns - undisturbed_ns) as f64 / length_ns as f64 } else { 0.0 }
    }

    /// Returns the undisturbed seconds of a time that was disturbed, if they are most of it.
    pub fn undisturbed_part(&self, time_ns: &Range<i64>) -> Option<UndisturbedPart> {
        let share = self.disturbed_share(time_ns);
        (share > 0.0 && share < 0.5).then(|| UndisturbedPart { spans_ns: self.undisturbed_spans_ns(time_ns, GUARD_NS) })
    }

    fn undisturbed_spans_ns(&self, time_ns: &Range<i64>, guard_ns: i64) -> Vec<Range<i64>> {
        let mut spans_ns = Vec::new();
        let mut from_ns = time_ns.start;
        for disturbed_ns in &self.disturbed_ns {
            spans_ns.push(from_ns..disturbed_ns.start.saturating_sub(guard_ns).min(time_ns.end));
            from_ns = from_ns.max(disturbed_ns.end.saturating_add(guard_ns));
        }
        spans_ns.push(from_ns..time_ns.end);
        spans_ns.retain(|span_ns| !span_ns.is_empty());
        spans_ns
    }

    /// Whether a disturbance lasted long enough to worsen a quantity by more than its margin.
    pub(crate) fn may_worsen(&self, quantity: Quantity) -> bool {
        self.may_worsen_in(quantity, &self.time_ns(quantity))
    }

    /// The same for another time than the quantity's.
    pub(crate) fn may_worsen_in(&self, quantity: Quantity, time_ns: &Range<i64>) -> bool {
        let tolerated_share = match quantity.measure {
            Measure::WrongAnswers => return false,
            _ if quantity.is_resource() => return false,
            Measure::Median if quantity.is_about_requests() => 0.25,
            Measure::Throughput | Measure::AchievedRate => 0.1,
            _ => 0.0,
        };
        self.disturbed_share(time_ns) > tolerated_share
    }

    /// Whether slow or failed requests that a quantity would show may be missing from the log.
    pub(crate) fn may_hide(&self, quantity: Quantity) -> bool {
        let is_affected =
            quantity.quantile().is_some() || matches!(quantity.measure, Measure::Slowest | Measure::Failed);
        is_affected && self.log_gaps.overlaps(&self.time_ns(quantity))
    }

    /// Returns the time in which a quantity is measured.
    fn time_ns(&self, quantity: Quantity) -> Range<i64> {
        if quantity.is_repeated_after_fault() {
            self.fault_ns.end..self.end_ns
        } else if quantity.is_about_requests() && quantity.period != Period::SinceFault {
            self.fault_ns.clone()
        } else {
            self.fault_ns.start..self.end_ns
        }
    }
}

/// Returns the time of a phase; it is empty if the run has no such phase.
pub fn phase_ns(phases: &Phases, phase: Phase) -> Range<i64> {
    match (phases.length_s(phase), phases.start_of(phase), phases.end_of(phase)) {
        (Some(_), Some(from_ns), Some(to_ns)) => from_ns..to_ns,
        _ => 0..0,
    }
}

/// The undisturbed seconds of a time, joined together as if they were a run without a fault.
#[derive(Debug, Clone)]
pub struct UndisturbedPart {
    spans_ns: Vec<Range<i64>>,
}

impl UndisturbedPart {
    /// Returns the phases of that run, all of which is [`Phase::All`].
    pub fn phases(&self) -> Phases {
        Phases::derive(&[], 0, total_ns(&self.spans_ns))
    }

    /// Moves a request to its time in that run; `None` unless it was undisturbed throughout.
    pub fn splice(&self, request: Timing) -> Option<Timing> {
        let index = self.spans_ns.partition_point(|span_ns| span_ns.end < request.end_ns);
        let span_ns = self.spans_ns.get(index).filter(|span_ns| span_ns.start <= request.intended_ns)?;
        let shift_ns = span_ns.start - total_ns(&self.spans_ns[..index]);
        Some(Timing {
            intended_ns: request.intended_ns - shift_ns,
            start_ns: request.start_ns.saturating_sub(shift_ns),
            end_ns: request.end_ns.saturating_sub(shift_ns),
            ..request
        })
    }
}

fn total_ns(spans_ns: &[Range<i64>]) -> i64 {
    spans_ns.iter().map(|span_ns| span_ns.end - span_ns.start).sum()
}
