//! Computes the 95 % intervals of one run's own numbers by the block bootstrap of [`stats::bootstrap`].

use run_folder::operation::{Outcome, Timing};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::Pacing;
use stats::QUANTILES;
use stats::bootstrap::Random;
use stats::bootstrap::phase::{Draws, Interval, Values};

/// Constant, so that the same run always gives the same intervals.
const SEED: u64 = 1;
/// A closed loop follows the machine's speed, which drifts more slowly than the blocks of a phase show. docs/results/accuracy.md
/// has a trial of this factor.
pub(crate) const CLOSED_LOOP_DRIFT: f64 = 1.15;

/// The intervals of a time, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct TimeIntervals {
    /// Interval of the mean.
    pub mean: Interval,
    /// Intervals of [`QUANTILES`], rounded to 0.1 %.
    pub quantiles: [Interval; QUANTILES.len()],
}

/// The intervals of a phase; each is missing if some draw has no data.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct PhaseIntervals {
    /// Acknowledged operations per second.
    pub ops_per_s: Interval,
    /// Response time.
    pub response: TimeIntervals,
    /// Service time.
    pub service: TimeIntervals,
    /// Share of the operations that were not acknowledged.
    pub not_ok_share: Interval,
}

/// The draws for each phase of a run that lasts at least three seconds.
#[derive(Debug)]
pub struct Bootstrap {
    phases: Phases,
    /// Each phase with its start.
    draws: Vec<(Phase, i64, Draws)>,
    has_service_times: bool,
}

impl Bootstrap {
    /// Draws every part of a run but its warm-up, and also [`Phase::All`] if `has_all` is set.
    pub fn new(phases: Phases, has_all: bool, pacing: Pacing) -> Self {
        let mut parts: Vec<Phase> = phases.parts().into_iter().filter(|&phase| phase != Phase::WarmUp).collect();
        if has_all && !parts.contains(&Phase::All) {
            parts.push(Phase::All);
        }
        let drift = if pacing == Pacing::Closed { CLOSED_LOOP_DRIFT } else { 1.0 };
        let mut random = Random::new(SEED);
        let draws = parts.into_iter().filter_map(|phase| {
            let from_ns = phases.start_of(phase)?;
            Some((phase, from_ns, Draws::new(phases.end_of(phase)? - from_ns, &mut random)?.with_drift(drift)))
        });
        Self { draws: draws.collect(), phases, has_service_times: false }
    }

    /// Decides whether service times get intervals too, which doubles the work.
    pub fn with_service_times(self, has_service_times: bool) -> Self {
        Self { has_service_times, ..self }
    }

    /// Returns a tally without operations.
    pub fn tally(&self) -> Tally {
        Tally(self.draws.iter().map(|(.., draws)| Slices::new(draws.cells(), self.has_service_times)).collect())
    }

    /// Adds an operation to a tally.
    #[inline]
    pub fn add(&self, tally: &mut Tally, operation: Timing) {
        let Timing { intended_ns, start_ns, end_ns, outcome } = operation;
        let is_ok = outcome == Outcome::Ok;
        let phase = self.phases.operation_phase(intended_ns, end_ns, is_ok);
        let arrived_in = self.phases.response_phase(end_ns);
        for ((part, from_ns, draws), slices) in self.draws.iter().zip(&mut tally.0) {
            if is_ok && arrived_in.is_some_and(|phase| part.includes(phase)) {
                slices.arrived[draws.cell(end_ns - from_ns) as usize] += 1.0;
            }
            if part.includes(phase) {
                let cell = draws.cell(intended_ns - from_ns);
                if is_ok {
                    slices.response_ns.push(cell, end_ns.saturating_sub(intended_ns));
                    if let Some(service_ns) = &mut slices.service_ns {
                        service_ns.push(cell, end_ns.saturating_sub(start_ns));
                    }
                } else {
                    slices.not_ok[cell as usize] += 1.0;
                }
            }
        }
    }

    /// Returns the intervals of each phase that was drawn.
    pub fn intervals(&self, tally: &Tally, deadline_ms: f64) -> Vec<(Phase, PhaseIntervals)> {
        let phases = self.draws.iter().zip(&tally.0);
        phases
            .map(|((phase, _, draws), slices)| {
                (*phase, slices.intervals(draws, self.phases.length_s(*phase), deadline_ms))
            })
            .collect()
    }
}

/// Operations by phase and time slice.
#[derive(Debug, Clone)]
pub struct Tally(Vec<Slices>);

#[derive(Debug, Clone)]
struct Slices {
    arrived: Vec<f64>,
    not_ok: Vec<f64>,
    response_ns: Values,
    service_ns: Option<Values>,
}

impl Slices {
    fn new(cells: usize, has_service_times: bool) -> Self {
        Self {
            arrived: vec![0.0; cells],
            not_ok: vec![0.0; cells],
            response_ns: Values::new(cells),
            service_ns: has_service_times.then(|| Values::new(cells)),
        }
    }

    fn intervals(&self, draws: &Draws, length_s: Option<f64>, deadline_ms: f64) -> PhaseIntervals {
        let not_ok_share = draws.of_sums([&self.not_ok, self.response_ns.counts()], |[not_ok, ok]| {
            (not_ok + ok > 0.0).then(|| not_ok / (not_ok + ok))
        });
        let service = self.service_ns.as_ref().map(|service_ns| self.time_intervals(service_ns, draws, deadline_ms));
        PhaseIntervals {
            ops_per_s: draws.of_sums([&self.arrived], |[ok]| Some(ok / length_s?)),
            response: self.time_intervals(&self.response_ns, draws, deadline_ms),
            service: service.unwrap_or_default(),
            not_ok_share: not_ok_share.map(|(low, high)| (low, high.min(1.0))),
        }
    }

    fn time_intervals(&self, ok_ns: &Values, draws: &Draws, deadline_ms: f64) -> TimeIntervals {
        if self.not_ok.iter().all(|&count| count == 0.0) {
            TimeIntervals { mean: to_ms(draws.of_mean(ok_ns)), quantiles: draws.of_quantiles(ok_ns).map(to_ms) }
        } else {
            let quantiles = draws.censored_quantiles(ok_ns, &self.not_ok, deadline_ms * 1e6);
            TimeIntervals { mean: None, quantiles: quantiles.map(to_ms) }
        }
    }
}

fn to_ms(interval_ns: Interval) -> Interval {
    interval_ns.map(|(low, high)| (low / 1e6, high / 1e6))
}
