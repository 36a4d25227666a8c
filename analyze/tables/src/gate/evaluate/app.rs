//! Reads the values of rules about a run's application.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::seconds;
use findings::app::{Alert, AlertOutcome};
use run_folder::phases::Phase;

use super::health::Bounds;
use super::{Reading, too_few_requests};
use crate::gate::rule::{AppMetric, near};

pub(super) fn measure(metric: AppMetric, phase: Phase, run: &RunAnalysis) -> Reading<Bounds> {
    let summary = run.results.app.as_ref().ok_or("not measured: the run has no application")?;
    let totals = summary.totals(phase);
    let requests = &totals.requests;
    let no_election = "not measured: the application defines no leader election";
    let no_requests = "not measured: the application had no requests";
    let mut doubt = None;
    let (value, why_open) = match metric {
        AppMetric::Exits => (totals.exits as f64, None),
        AppMetric::Restarts => (totals.restarts as f64, None),
        AppMetric::Events => {
            let why = if summary.spec.events.is_empty() {
                "the application defines no events"
            } else {
                "one of the application's programs produced no log output"
            };
            let events = totals.events.ok_or_else(|| format!("not measured: {why}"))?;
            (events as f64, None)
        }
        AppMetric::Failovers => (totals.failovers.ok_or(no_election)? as f64, None),
        AppMetric::Inactive => {
            let why_open = totals
                .ends_inactive
                .then(|| "no copy of the application was active when the recording ended".to_owned());
            (seconds(totals.inactive_ns.ok_or(no_election)?), why_open)
        }
        AppMetric::Overlap => {
            let why_open = totals.ends_overlapping.then(|| {
                "a copy of the application had not reported stepping down when the recording ended".to_owned()
            });
            (seconds(totals.overlap_ns.ok_or(no_election)?), why_open)
        }
        AppMetric::Failed => {
            let unknown = requests.interrupted;
            let why_open = (unknown > 0).then(|| format!("{unknown} of {} requests were interrupted", requests.count));
            (requests.failed_share().ok_or(no_requests)?, why_open)
        }
        AppMetric::P50 | AppMetric::P99 => {
            if requests.count == 0 {
                return Err(no_requests.to_owned());
            }
            let quantile = if metric == AppMetric::P50 { 0.5 } else { 0.99 };
            let why = format!("{} of {} requests did not succeed", requests.count - requests.ok(), requests.count);
            let percentile = requests.response_times().percentile(quantile).ok_or_else(|| why.clone())?;
            if !percentile.is_supported {
                doubt = Some(too_few_requests(requests.count, phase));
            }
            (percentile.value, percentile.is_lower_bound.then_some(why))
        }
    };
    Ok(why_open.map_or(Bounds::exact(value), |why| Bounds::at_least(value, why)).with_doubt(doubt))
}

/// Counts how often the alert with this name, or any alert, started firing.
pub(super) fn count_alerts(name: Option<&str>, phase: Phase, run: &RunAnalysis) -> Reading<Bounds> {
    let summary = run.results.app.as_ref().ok_or("not measured: the run has no application")?;
    let mut alerts = summary.alerts();
    let similar = name.map(|name| near(name, alerts.iter().map(|alert| alert.name.as_str())));
    alerts.retain(|alert| name.is_none_or(|name| name == alert.name));
    if alerts.is_empty() {
        return Err(format!("not measured: the application watched no such alert{}", similar.unwrap_or_default()));
    }
    let count: u64 = alerts.iter().filter_map(|alert| summary.totals_by_name(phase, &alert.name).events).sum();
    let before_s = summary.phases.window().map_or(0.0, |window| seconds(window.from_ns));
    let why_open = alerts.iter().find_map(|Alert { name, needs_s, outcome }| match outcome {
        _ if phase == Phase::Before && before_s < *needs_s => {
            Some(format!("{name} was not tested, because the time before the fault was too short"))
        }
        AlertOutcome::Fired { .. } | AlertOutcome::Silent => None,
        AlertOutcome::FiredEarlier => Some(format!("{name} fired before the fault")),
        AlertOutcome::NotTested(reason) => Some(format!("{name} was not tested, because {reason}")),
        AlertOutcome::Unable(reason) => Some(format!("{name} is unable to fire, because {reason}")),
    });
    Ok(why_open.map_or(Bounds::exact(count as f64), |why| Bounds::at_least(count as f64, why)))
}
