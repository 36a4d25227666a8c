//! Observes requests: the recorder's own, and an application's.

use run_folder::phases::{Phase, Phases};
use stats::bootstrap::phase::Interval;

use crate::observe::bootstrap::PhaseIntervals;
use crate::observe::failures::{Failures, Reasons};
use crate::observe::flow::Backlog;
use crate::observe::pinned::PinnedThroughput;
use crate::observe::summary::PhaseSummary;
use crate::observe::{Observation, Observations, Quantity, Rate, ResponseTimes};

const NO_REQUEST: &str = "no request is known to have run in that time";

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
    /// How the responses compare with the requests.
    pub rate: Option<Rate>,
    /// Whether requests were piling up.
    pub backlog: Option<Backlog>,
    /// Response times.
    pub times: ResponseTimes,
    /// Why requests failed.
    pub reasons: Reasons,
    /// Unacknowledged writes that etcd is known to have applied.
    pub applied: u64,
    /// The throughput by member, if clients are pinned.
    pub pinned: Vec<PinnedThroughput>,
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
            rate: Rate::new(phases, phase, summary),
            backlog: summary.flow.backlog(phases, phase),
            times: summary.response_times(deadline_ms).with_intervals(intervals.response),
            ..Self::default()
        })
    }

    /// Adds what the failed requests of the phase show.
    pub fn with_failures(self, failures: &Failures, phase: Phase) -> Self {
        Self { reasons: failures.reasons(phase), applied: failures.applied(phase), ..self }
    }

    fn why_no_latency(&self) -> &'static str {
        if self.due == 0 { NO_REQUEST } else { "no request succeeded, and the deadline is unknown" }
    }

    fn response(&self, quantile: f64) -> Option<Observation> {
        Some(Observation {
            count: self.due,
            has_failed_early: self.times.has_failed_early(quantile),
            bulk_ms: self.times.bulk_ms.filter(|_| quantile == 0.5),
            mean_ms: self.times.mean.map(|mean| mean.value),
            ..self.times.percentile(quantile)?.into()
        })
    }
}

fn failed(phase: &PhaseLevels) -> Option<Observation> {
    let share = Observation::share(phase.due - phase.ok - phase.interrupted + phase.too_slow, phase.due)?;
    Some(Observation {
        is_lower_bound: phase.interrupted > 0,
        reasons: phase.reasons.clone(),
        applied: phase.applied,
        rate: phase.rate,
        ..share
    })
}

fn unanswered(phase: &PhaseLevels) -> Option<Observation> {
    let failed = failed(phase)?;
    let value = failed.value + phase.rate?.after_fault_share;
    Some(Observation { count: failed.count, ..Observation::with_bound(value, failed.is_lower_bound) })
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
        for quantity in [Quantity::P99, Quantity::P90, Quantity::MEDIAN] {
            let response = quantity.quantile().and_then(|quantile| levels.response(quantile));
            observations.try_set(quantity, response, levels.why_no_latency());
        }
        if is_closed_loop {
            let throughput = levels
                .ops_per_s
                .map(|value| Observation { interval: levels.ops_per_s_interval, ..Observation::new(value) });
            observations.try_set(Quantity::THROUGHPUT, throughput, "that time was too short");
            observations.pinned.clone_from(&levels.pinned);
        } else {
            observations.set_rate(levels);
        }
        observations
    }

    /// As [`Self::from_phase`], with the throughput at any load, and with the statistics that are not judged.
    pub(crate) fn from_all_statistics(levels: &PhaseLevels) -> Self {
        let mut observations = Self::from_phase(levels, true);
        for quantity in [Quantity::P99_9, Quantity::P95] {
            let response = quantity.quantile().and_then(|quantile| levels.response(quantile));
            observations.try_set(quantity, response, levels.why_no_latency());
        }
        observations.try_set(Quantity::MEAN, levels.times.mean.map(Observation::from), levels.why_no_latency());
        observations
    }

    /// Creates the observations of the requests during and after a fault, given the phases that the run has.
    pub fn from_fault(levels: impl Fn(Phase) -> Option<PhaseLevels>, is_closed_loop: bool) -> Self {
        let [before, during, edge, after] = [Phase::Before, Phase::During, Phase::Edge, Phase::After].map(levels);
        let during = during.unwrap_or_default();
        let mut observations = Self::from_phase(&during, is_closed_loop);
        let earlier = before.as_ref().and_then(failed);
        observations.try_set(Quantity::FAILED, failed(&during).map(|during| during.with_earlier(earlier)), NO_REQUEST);
        // The removal of a fault can stall a request that was due just then.
        observations.try_set(Quantity::SLOWEST, slowest(edge.iter().chain([&during])), NO_REQUEST);
        if let Some(after) = &after {
            observations.try_set(Quantity::FAILED.after(), failed(after), NO_REQUEST);
            observations.try_set(Quantity::SLOWEST.after(), slowest([after]), NO_REQUEST);
            observations.try_set(Quantity::MEDIAN.after(), after.response(0.5), after.why_no_latency());
        }
        observations
    }

    /// Sets how much of the rate of an open loop was answered, and whether the cluster fell behind.
    pub fn set_rate(&mut self, levels: &PhaseLevels) {
        if let Some(rate) = levels.rate {
            let throughput = Observation { interval: levels.ops_per_s_interval, ..Observation::new(rate.ops_per_s) };
            self.set(Quantity::ACHIEVED_RATE, Observation { rate: Some(rate), ..throughput });
        }
        let is_behind = levels.backlog == Some(Backlog::Growing);
        // Requests that time out hide whether their waits would have grown.
        let is_lower_bound = levels.backlog == Some(Backlog::Steady);
        let observation = Observation { rate: levels.rate, is_lower_bound, ..Observation::new(f64::from(is_behind)) };
        self.try_set(Quantity::FELL_BEHIND, (levels.due > 0).then_some(observation), NO_REQUEST);
    }

    /// Sets the shares of failed and unanswered requests, and the slowest request.
    pub fn set_failures(&mut self, levels: &PhaseLevels) {
        self.try_set(Quantity::FAILED, failed(levels), NO_REQUEST);
        self.try_set(Quantity::UNANSWERED, unanswered(levels), NO_REQUEST);
        self.try_set(Quantity::SLOWEST, slowest([levels]), NO_REQUEST);
    }
}
