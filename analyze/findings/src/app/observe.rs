//! Turns the summary of an application into the observations that findings are computed from.

use run_folder::phases::Phase;

use super::{AppSummary, AppTotals, IncidentKind, Requests, phase_at};
use crate::{Observation, Observations, Onset, Quantity};

impl AppSummary {
    /// Adds what the application did from the fault's start on, or in the whole run if it has no fault.
    pub fn observe(&self, observations: &mut Observations) {
        let has_fault = self.phases.window().is_some();
        let since: &[Phase] = if has_fault { &[Phase::During, Phase::After] } else { &[Phase::All] };
        let totals = self.since_fault();
        let before = self.totals(Phase::Before);
        for (quantity, kind, applies) in [
            (Quantity::AppExits, IncidentKind::Exit, true),
            (Quantity::AppFailovers, IncidentKind::Failover, totals.failovers.is_some()),
            (Quantity::AppEvents, IncidentKind::Event, totals.events.is_some()),
        ] {
            if applies {
                let observation = Observation { onset: self.onset(since, kind), ..self.count(since, kind) };
                observations.set(quantity, Some(observation.with_earlier(Some(self.count(&[Phase::Before], kind)))));
            }
        }
        if let Some(inactive) = self.inactive_time(&totals) {
            observations.set(Quantity::AppInactive, Some(inactive.with_earlier(self.inactive_time(&before))));
        }
        self.observe_requests(since[0], observations);
        let during = observations.get(Quantity::AppFailed).cloned();
        observations.set(Quantity::AppFailed, during.map(|during| during.with_earlier(failed(&before.requests))));
        if let Some(after) = failed(&self.totals(Phase::After).requests) {
            observations.set(Quantity::AppFailedAfter, Some(after));
        }
    }

    /// Adds the failures and the median of the requests of one phase, which is all that a reference needs.
    pub fn observe_requests(&self, phase: Phase, observations: &mut Observations) {
        let requests = self.totals(phase).requests;
        let median = requests.quantile_ms(0.5).map(|ms| Observation {
            count: requests.ok(),
            is_lower_bound: requests.is_lower_bound(0.5),
            ..Observation::new(ms)
        });
        observations.set(Quantity::AppFailed, failed(&requests));
        observations.set(Quantity::AppMedian, median);
    }

    fn role(&self) -> Vec<String> {
        self.spec.elected().map(|(_, election)| election.role.clone()).into_iter().collect()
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

    fn onset(&self, phases: &[Phase], kind: IncidentKind) -> Option<Onset> {
        let time_ns = self.incidents_in(phases, kind).next()?.time_ns;
        let delay_ns = time_ns - self.phases.window().map_or(0, |window| window.from_ns);
        let is_after_fault = phase_at(&self.phases, time_ns) == Phase::After;
        (delay_ns >= 0).then_some(Onset { delay_ms: delay_ns as f64 / 1e6, is_after_fault })
    }

    fn inactive_time(&self, totals: &AppTotals) -> Option<Observation> {
        Some(Observation {
            // A time that spans the fault's start is cut off there, and hides what the fault would have done.
            is_lower_bound: totals.ends_inactive || self.inactive_at_fault().is_some(),
            names: self.role(),
            ..Observation::new(totals.inactive_ns? as f64 / 1e6)
        })
    }
}

fn failed(requests: &Requests) -> Option<Observation> {
    let share = Observation::share(requests.failed, requests.count)?;
    Some(Observation { is_lower_bound: requests.interrupted > 0, ..share })
}
