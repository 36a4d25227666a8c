//! Turns the summary of an application into the observations that findings are computed from.

use std::ops::Range;

use run_folder::phases::{Phase, Window};

use super::{AlertOutcome, AppSummary, IncidentKind};
use crate::observe::outage::began_during_fault;
use crate::observe::recovery::{HOLD_S, LatencyRecovery, NEVER_NS, Responses};
use crate::observe::{Moment, Observation, Observations, Period, PhaseLevels, Quantity, Subject};

/// Fewer requests in a row have no meaningful median, and their absence is no outage.
const REQUESTS_MIN: i64 = 5;
const BIN_NS_MIN: i64 = 500_000_000;

impl AppSummary {
    /// Adds what the application did from the fault's start on, or in the whole run if it has no fault.
    pub fn observe(&self, observations: &mut Observations) {
        let since: &[Phase] =
            if self.phases.window().is_some() { &[Phase::During, Phase::After] } else { &[Phase::All] };
        if !self.alert_rules.is_empty() {
            observations.set(Quantity::ALERTS, self.observe_alerts());
        }
        if self.is_only_a_monitor() {
            return;
        }
        observations.set(Quantity::APP_EXITS, self.observe_incidents(since, IncidentKind::Exit));
        if !self.spec.events.is_empty() {
            let events = self.measures_events.then(|| self.observe_incidents(since, IncidentKind::Event));
            observations.try_set(Quantity::APP_EVENTS, events, "a program of the application printed nothing");
        }
        let totals = self.since_fault();
        if let Some((inactive_ns, overlap_ns)) = totals.inactive_ns.zip(totals.overlap_ns) {
            observations.set(Quantity::APP_FAILOVERS, self.observe_incidents(since, IncidentKind::Failover));
            observations.set(Quantity::APP_INACTIVE, self.observe_episodes(&self.inactive, inactive_ns));
            observations.set(Quantity::APP_OVERLAP, self.observe_episodes(&self.overlaps, overlap_ns));
        }
        let Some(window) = self.phases.window().filter(|_| !self.requests.is_empty()) else {
            return self.observe_requests(Phase::All, observations);
        };
        observations.extend_for_app(Observations::from_fault(|phase| self.levels(phase), self.reports_operations()));
        let earlier = Responses(&self.responses).within(0..window.from_ns).0.len() as i64;
        if earlier >= REQUESTS_MIN {
            let bin_ns = (REQUESTS_MIN * window.from_ns / earlier).max(BIN_NS_MIN);
            let gap = self.longest_gap(window, bin_ns, |_| true);
            observations.try_set(
                Quantity::LONGEST_GAP.with_subject(Subject::Application),
                gap,
                "its requests are too rare to show one",
            );
            if let Some(gap) = self.longest_gap(window, bin_ns, |gap| began_during_fault(&self.phases, gap)) {
                observations
                    .set(Quantity::LONGEST_GAP.with_subject(Subject::Application).with_period(Period::During), gap);
            }
            if window.to_ns < self.phases.end_ns() {
                let why_not = "too little time after the fault, or too few successful requests before it";
                observations.try_set(
                    Quantity::RECOVERY.with_subject(Subject::Application),
                    self.recovery(window, bin_ns),
                    why_not,
                );
            }
        }
    }

    /// Adds the requests of one phase, which is all that a reference needs.
    pub fn observe_requests(&self, phase: Phase, observations: &mut Observations) {
        if self.is_only_a_monitor() {
            return;
        }
        observations.extend_for_app(Observations::from_phase(
            &self.levels(phase).unwrap_or_default(),
            self.reports_operations(),
        ));
    }

    /// Probes keep their rate, but a program may send fewer operations when they are slow.
    fn reports_operations(&self) -> bool {
        !self.completions_ns.is_empty()
    }

    fn levels(&self, phase: Phase) -> Option<PhaseLevels> {
        let span_ns = Some(self.span_ns(phase)).filter(|span_ns| !span_ns.is_empty())?;
        let length_s = (span_ns.end - span_ns.start) as f64 / 1e9;
        let requests = self.totals(phase).requests;
        // A short task may fall between two operations.
        let usual = self.completions_ns.len() as f64 * length_s * 1e9 / self.phases.end_ns() as f64;
        let completed = self.completions_ns.iter().filter(|end_ns| span_ns.contains(end_ns)).count();
        Some(PhaseLevels {
            due: requests.count,
            ok: requests.ok(),
            too_slow: requests.too_slow,
            interrupted: requests.interrupted,
            ops_per_s: (usual >= REQUESTS_MIN as f64).then(|| completed as f64 / length_s),
            times: requests.response_times(),
            reasons: requests.reasons,
            ..PhaseLevels::default()
        })
    }

    /// Returns the longest time without a success from the fault's start on, unless requests are too rare to show it.
    fn longest_gap(&self, window: Window, bin_ns: i64, is_wanted: impl Fn(&Range<i64>) -> bool) -> Option<Observation> {
        let end_ns = self.phases.end_ns();
        let successes = self.responses.iter().filter(|(_, took_ns)| *took_ns != NEVER_NS);
        let mut times_ns =
            Vec::from_iter(successes.map(|(due_ns, took_ns)| (due_ns + took_ns).clamp(0, end_ns)).chain([0, end_ns]));
        times_ns.sort_unstable();
        let gaps = times_ns.windows(2).map(|pair| pair[0]..pair[1]);
        let usual_ns = gaps.clone().map(|gap| gap.end.min(window.from_ns) - gap.start).max()?;
        let gap =
            gaps.filter(|gap| gap.end > window.from_ns && is_wanted(gap)).max_by_key(|gap| gap.end - gap.start)?;
        (gap.end - gap.start > bin_ns.max(2 * usual_ns) || gap.end - gap.start < 2 * BIN_NS_MIN).then(|| Observation {
            is_lower_bound: gap.end == end_ns,
            moments: Moment::spanning(&self.phases, &gap),
            ..Observation::new((gap.end - gap.start) as f64 / 1e6)
        })
    }

    fn recovery(&self, window: Window, bin_ns: i64) -> Option<Observation> {
        let end_ns = self.phases.end_ns();
        let latency = LatencyRecovery {
            responses: Responses(&self.responses),
            window,
            end_ns,
            bin_ns,
            hold_ns: bin_ns.max((HOLD_S * 1e9) as i64),
        };
        // Applications have too few requests to tell a slow tail from a single slow one, but a failure is never normal.
        let median = latency.median()?;
        let mut failures =
            self.responses.iter().filter(|(_, took_ns)| *took_ns > self.spec.too_slow.ns()).map(|(due_ns, _)| *due_ns);
        let has_failed_before = self.totals(Phase::Before).requests.failed > 0;
        let failed_ns = failures.next_back().filter(|_| !has_failed_before).unwrap_or(0);
        let time_ms = (median.s().or(median.bound_s())? * 1e3).max((failed_ns - window.to_ns) as f64 / 1e6);
        Some(Observation {
            is_lower_bound: median.s().is_none() || end_ns - failed_ns < latency.hold_ns,
            ..Observation::new(time_ms)
        })
    }

    /// Whether there is nothing to say about the application except for its alerts.
    fn is_only_a_monitor(&self) -> bool {
        !self.alert_rules.is_empty()
            && self.requests.is_empty()
            && self.spec.events.is_empty()
            && self.spec.elected().is_none()
            && self.totals(Phase::All).exits == 0
    }

    fn observe_alerts(&self) -> Observation {
        let alerts = self.alerts();
        let fired = alerts.iter().filter(|alert| matches!(alert.outcome, AlertOutcome::Fired { .. })).count();
        let is_lower_bound =
            alerts.iter().any(|alert| matches!(alert.outcome, AlertOutcome::NotTested(_) | AlertOutcome::Unable(_)));
        Observation { is_raised: fired > 0, is_lower_bound, alerts, ..Observation::new(fired as f64) }
    }

    fn role(&self) -> Vec<String> {
        self.spec.elected().map(|(_, election)| election.role.clone()).into_iter().collect()
    }

    fn observe_incidents(&self, phases: &[Phase], kind: IncidentKind) -> Observation {
        let start_ns = self.phases.window().map_or(0, |window| window.from_ns);
        let first = self.incidents_in(phases, kind).next().filter(|first| first.time_ns >= start_ns);
        let observation = Observation {
            onset_ms: first.map(|first| (first.time_ns - start_ns) as f64 / 1e6),
            moments: first.iter().map(|first| Moment::at(&self.phases, first.time_ns)).collect(),
            ..self.count(phases, kind)
        };
        observation.with_earlier(Some(self.count(&[Phase::Before], kind)))
    }

    fn count(&self, phases: &[Phase], kind: IncidentKind) -> Observation {
        let mut names = Vec::new();
        let mut count = 0_u32;
        for incident in self.incidents_in(phases, kind) {
            count += 1;
            if !names.contains(&incident.name) {
                names.push(incident.name.clone());
            }
        }
        let names = if kind == IncidentKind::Failover { self.role() } else { names };
        Observation { names, ..Observation::new(count.into()) }
    }

    /// Describes inactive times or overlaps, of which `total_ns` began after the fault's start.
    fn observe_episodes(&self, episodes: &[Range<i64>], total_ns: i64) -> Observation {
        // An episode that spans the fault's start is cut off there, and hides what the fault would have done.
        let shared = Observation {
            is_lower_bound: self.episode_at_fault(episodes).is_some(),
            names: self.role(),
            ..Observation::default()
        };
        let earlier =
            Observation { value: self.length_ns(episodes, &[Phase::Before]).0 as f64 / 1e6, ..shared.clone() };
        let later = episodes.iter().filter(|episode| Moment::at(&self.phases, episode.start) != Moment::Before);
        Observation {
            value: total_ns as f64 / 1e6,
            is_lower_bound: shared.is_lower_bound
                || episodes.last().is_some_and(|last| last.end == self.phases.end_ns()),
            moments: later.flat_map(|episode| Moment::spanning(&self.phases, episode)).collect(),
            ..shared.with_earlier(Some(earlier))
        }
    }
}
