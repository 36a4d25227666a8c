//! Observes requests: the recorder's own, and an application's.

use run_folder::phases::{Phase, Phases};
use stats::bootstrap::phase::Interval;

use crate::bootstrap::PhaseIntervals;
use crate::failures::Reasons;
use crate::flow::Backlog;
use crate::summary::PhaseSummary;
use crate::{Observation, Observations, Quantity, ResponseTimes};

/// The requests of one phase.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PhaseLevels {
    /// Requests that were due.
    pub due: u64,
    /// Those that were acknowledged.
    pub ok: u64,
    /// Acknowledged ones that count as failed, because they were too slow for the application.
    pub too_slow: u64,
    /// Unacknowledged ones that do not count as failed, because the run was stopped.
    pub interrupted: u64,
    /// Throughput.
    pub ops_per_s: Option<f64>,
    /// Its interval.
    pub ops_per_s_interval: Interval,
    /// How far the cluster fell behind, if it did.
    pub backlog: Option<Backlog>,
    /// Response times.
    pub times: ResponseTimes,
    /// Why requests failed.
    pub reasons: Reasons,
}

impl PhaseLevels {
    /// Combines a phase's summary with its intervals; `None` if the phase has neither a length nor requests.
    pub fn new(
        phases: &Phases,
        phase: Phase,
        summary: &PhaseSummary,
        intervals: PhaseIntervals,
        deadline_ms: f64,
    ) -> Option<Self> {
        (phases.length_s(phase).is_some() || summary.counts.due() > 0).then(|| Self {
            due: summary.counts.due(),
            ok: summary.counts.ok,
            ops_per_s: summary.flow.ops_per_s(phases, phase),
            ops_per_s_interval: intervals.ops_per_s,
            backlog: summary.flow.backlog(phases, phase),
            times: summary.response_times(deadline_ms).with_intervals(intervals.response_due),
            ..Self::default()
        })
    }

    fn response(&self, quantile: f64) -> Option<Observation> {
        Some(Observation {
            count: self.due,
            has_failed_early: self.times.has_failed_early(quantile),
            bulk_ms: self.times.bulk_ms.filter(|_| quantile == 0.5),
            ..self.times.percentile(quantile)?.into()
        })
    }
}

fn failed(phase: &PhaseLevels) -> Option<Observation> {
    let share = Observation::share(phase.due - phase.ok - phase.interrupted + phase.too_slow, phase.due)?;
    Some(Observation { is_lower_bound: phase.interrupted > 0, reasons: phase.reasons.clone(), ..share })
}

fn slowest<'a>(phases: impl IntoIterator<Item = &'a PhaseLevels>) -> Option<Observation> {
    let maxima = phases.into_iter().filter_map(|levels| levels.times.longest_wait);
    maxima.max_by(|a, b| a.value.total_cmp(&b.value)).map(Observation::from)
}

impl Observations {
    /// Creates the observations of a phase's requests.
    pub fn from_phase(levels: &PhaseLevels, is_closed_loop: bool) -> Self {
        let mut observations = Self::default();
        observations.set_failures(levels);
        for quantity in [Quantity::P99, Quantity::P90, Quantity::Median] {
            observations.set(quantity, quantity.quantile().and_then(|quantile| levels.response(quantile)));
        }
        if is_closed_loop {
            let throughput = levels
                .ops_per_s
                .map(|value| Observation { interval: levels.ops_per_s_interval, ..Observation::new(value) });
            observations.set(Quantity::Throughput, throughput);
        } else {
            observations.set_backlog(levels);
        }
        observations
    }

    /// Creates the observations of the requests during and after a fault, given the phases that the run has.
    pub fn from_fault(levels: impl Fn(Phase) -> Option<PhaseLevels>, is_closed_loop: bool) -> Self {
        let [before, during, edge, after] = [Phase::Before, Phase::During, Phase::Edge, Phase::After].map(levels);
        let during = during.unwrap_or_default();
        let mut observations = Self::from_phase(&during, is_closed_loop);
        let earlier = before.as_ref().and_then(failed);
        observations.set(Quantity::Failed, failed(&during).map(|during| during.with_earlier(earlier)));
        // The removal of a fault can stall a request that was due just then.
        observations.set(Quantity::Slowest, slowest(edge.iter().chain([&during])));
        if let Some(after) = &after {
            observations.set(Quantity::FailedAfter, failed(after));
            observations.set(Quantity::SlowestAfter, slowest([after]));
            observations.set(Quantity::MedianAfter, after.response(0.5));
        }
        observations
    }

    /// Sets whether the cluster fell behind the rate of an open loop.
    pub fn set_backlog(&mut self, levels: &PhaseLevels) {
        let backlog = levels.backlog;
        let observation = Observation { backlog, ..Observation::new(f64::from(backlog.is_some())) };
        self.set(Quantity::FellBehind, (levels.due > 0).then_some(observation));
    }

    /// Sets the failed share and the slowest request.
    pub fn set_failures(&mut self, levels: &PhaseLevels) {
        self.set(Quantity::Failed, failed(levels));
        self.set(Quantity::Slowest, slowest([levels]));
    }
}
