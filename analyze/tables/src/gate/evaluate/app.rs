//! Reads the values of rules about a run's application.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::seconds;
use findings::app::{Alert, AlertOutcome, AppSummary, AppTotals};
use findings::{Measure, Quantity};
use run_folder::phases::Phase;

use super::health::Bounds;
use super::{Reading, too_few_requests};
use analyze_read::toml_file::near;

pub(super) fn measure(quantity: Quantity, phase: Phase, run: &RunAnalysis) -> Reading<Bounds> {
    let summary = run.results.app.as_ref().ok_or("not measured: the run has no application")?;
    let totals = summary.totals(phase);
    let observation = totals.observe(quantity).ok_or_else(|| why_unmeasured(quantity, summary, &totals))?;
    // Rules give these times in seconds.
    let is_duration = matches!(quantity, Quantity::APP_INACTIVE | Quantity::APP_OVERLAP);
    let value = if is_duration { observation.value / 1e3 } else { observation.value };
    let bounds = if observation.is_lower_bound {
        Bounds::at_least(value, why_lower_bound(quantity, &totals))
    } else {
        Bounds::exact(value)
    };
    Ok(bounds.with_doubt((!observation.supports(quantity)).then(|| too_few_requests(observation.count, phase))))
}

fn why_unmeasured(quantity: Quantity, summary: &AppSummary, totals: &AppTotals) -> String {
    let why = match quantity {
        Quantity::APP_EVENTS if summary.spec.events.is_empty() => "the application defines no events",
        Quantity::APP_EVENTS => "one of the application's programs produced no log output",
        // Exits and restarts are always counted, so this is a failover, or a time without or with several active copies.
        _ if !quantity.is_about_requests() => "the application defines no leader election",
        _ if totals.requests.count == 0 => "the application had no requests",
        _ => return why_lower_bound(quantity, totals),
    };
    format!("not measured: {why}")
}

fn why_lower_bound(quantity: Quantity, totals: &AppTotals) -> String {
    let requests = &totals.requests;
    match quantity.measure {
        Measure::AppInactive => "no copy of the application was active when the recording ended".to_owned(),
        Measure::AppOverlap => {
            "a copy of the application had not reported stepping down when the recording ended".to_owned()
        }
        Measure::Failed => format!("{} of {} requests were interrupted", requests.interrupted, requests.count),
        _ => format!("{} of {} requests did not succeed", requests.count - requests.ok(), requests.count),
    }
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
    let why_lower_bound = alerts.iter().find_map(|Alert { name, needs_s, outcome }| match outcome {
        _ if phase == Phase::Before && before_s < *needs_s => {
            Some(format!("{name} was not tested, because the time before the fault was too short"))
        }
        AlertOutcome::Fired { .. } | AlertOutcome::Silent => None,
        AlertOutcome::FiredEarlier => Some(format!("{name} fired before the fault")),
        AlertOutcome::NotTested(reason) => Some(format!("{name} was not tested, because {reason}")),
        AlertOutcome::Unable(reason) => Some(format!("{name} is unable to fire, because {reason}")),
    });
    Ok(why_lower_bound.map_or(Bounds::exact(count as f64), |why| Bounds::at_least(count as f64, why)))
}
