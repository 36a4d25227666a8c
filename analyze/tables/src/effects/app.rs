//! Tabulates what the applications of runs did, by phase and name.

pub mod severity;

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::table_row::table_row;
use findings::app::{AppSummary, AppTotals, Requests};
use findings::{Estimate, Level, Quantity, ResponseTimes};
use run_folder::phases::Phase;

use super::repeats::Repeats;

table_row! {
    /// What an application, or one of its names, did in a phase.
    pub struct AppSummaryRow {
        run: Option<String>, "text", "run folder name; with --by run only";
        repeats: Repeats;
        app: String, "text", "name of the application";
        name: Option<String>, "text", "probe, operation, program or event name; null for the whole application";
        phase: &'static str, "text", "before, during or after the fault; 'all' for fault-free runs";
        requests: Option<u64>, "count",
            "application requests (probes and reported operations), summed over the runs; null in rows for programs and events";
        failed: Option<u64>, "count", "requests that failed or were too slow";
        too_slow: Option<u64>, "count",
            "requests that failed only by exceeding the application's too-slow limit";
        interrupted: Option<u64>, "count", "requests whose outcome is unknown because the run was interrupted";
        failed_share: Option<f64>, "share", "failed / requests";
        response_due_p50_ms: Option<f64>, "ms", "median latency, with failures ranked slowest; geometric mean over runs";
        response_due_p99_ms: Option<f64>, "ms", "the same for p99";
        response_due_bound_from: Option<&'static str>, "text",
            "lowest percentile, such as p99, that falls among failures in some run. From it on, the value is a lower \
             bound: the longest latency, or the application's deadline if that is longer";
        max_ms: Option<f64>, "ms", "longest latency; a lower bound if any request had no success";
        exits: Option<u64>, "count", "program exits; in per-program rows, null means 0";
        restarts: Option<u64>, "count", "program restarts; in per-program rows, null means 0";
        events: Option<u64>, "count",
            "application log lines matching an event pattern; null if not measured. In per-event rows, null means 0";
        failovers: Option<u64>, "count",
            "failovers between application copies; null without leader election. In per-program rows, null means 0";
        inactive_s: Option<f64>, "s",
            "time with no active application copy, mean over runs; only in whole-application rows, for \
             applications with leader election";
        inactive_censored: Option<bool>, "yes/no",
            "whether no copy of the application was active when recording ended, making inactive_s a lower bound";
        overlap_s: Option<f64>, "s",
            "time during which several copies of the application claimed to be active, mean over runs";
        overlap_censored: Option<bool>, "yes/no",
            "whether several copies of the application were active when recording ended, making overlap_s a lower bound";
    }
    unprinted {
        /// The percentiles with their certainty.
        response_times: ResponseTimes,
    }
}

/// Returns the rows of each run or label that has an application.
pub fn by_repeats(analysis: &Analysis, pooling: Pooling) -> Vec<AppSummaryRow> {
    analysis
        .repeats(pooling)
        .iter()
        .flat_map(|runs| rows(runs, (pooling == Pooling::Run).then(|| runs[0].name())))
        .collect()
}

fn summaries<'a>(runs: &[&'a RunAnalysis]) -> impl Iterator<Item = &'a AppSummary> {
    runs.iter().filter_map(|run| run.results.app.as_ref())
}

/// Returns the rows of repeats, or of the single `run`.
pub fn rows(repeats: &[&RunAnalysis], run: Option<&str>) -> Vec<AppSummaryRow> {
    let names: BTreeSet<&str> = summaries(repeats).flat_map(AppSummary::names).collect();
    let mut rows = Vec::new();
    for name in std::iter::once(None).chain(names.into_iter().map(Some)) {
        for phase in [Phase::Before, Phase::During, Phase::After, Phase::All] {
            let totals: Vec<AppTotals> = summaries(repeats).filter_map(|app| phase_totals(app, phase, name)).collect();
            if totals.iter().any(|totals| name.is_none() || !is_empty(totals)) {
                rows.push(row(repeats, run, name, phase, &totals));
            }
        }
    }
    rows
}

/// Returns `None` for a phase that the run lacks. One without a length still has the incidents of the warm-up.
fn phase_totals(summary: &AppSummary, phase: Phase, name: Option<&str>) -> Option<AppTotals> {
    if (phase == Phase::All) == summary.phases.window().is_some() {
        return None;
    }
    let totals = name.map_or_else(|| summary.totals(phase), |name| summary.totals_by_name(phase, name));
    (summary.phases.parts().contains(&phase) || !is_empty(&totals)).then_some(totals)
}

fn is_empty(totals: &AppTotals) -> bool {
    let incidents = totals.exits + totals.restarts + totals.events.unwrap_or(0) + totals.failovers.unwrap_or(0);
    totals.requests.count + incidents == 0
}

fn row(
    repeats: &[&RunAnalysis],
    run: Option<&str>,
    name: Option<&str>,
    phase: Phase,
    totals: &[AppTotals],
) -> AppSummaryRow {
    let mut requests = Requests::default();
    totals.iter().for_each(|totals| requests.add(&totals.requests));
    let has_requests = name.is_none() || requests.count > 0;
    let sum = |count: fn(&AppTotals) -> Option<u64>| {
        totals.iter().map(count).sum::<Option<u64>>().filter(|&sum| name.is_none() || sum > 0)
    };
    let inactive = pool(Quantity::APP_INACTIVE, totals);
    let overlap = pool(Quantity::APP_OVERLAP, totals);
    let response_times = pool_response_times(totals);
    AppSummaryRow {
        run: run.map(str::to_owned),
        repeats: Repeats::new(repeats),
        app: summaries(repeats).next().map(|app| app.spec.name.clone()).unwrap_or_default(),
        name: name.map(str::to_owned),
        phase: phase.as_str(),
        requests: has_requests.then_some(requests.count),
        failed: has_requests.then_some(requests.failed),
        too_slow: has_requests.then_some(requests.too_slow),
        interrupted: has_requests.then_some(requests.interrupted),
        failed_share: pool(Quantity::FAILED, totals).map(|share| share.value),
        max_ms: response_times.max().map(|max| max.value),
        exits: sum(|totals| Some(totals.exits)),
        restarts: sum(|totals| Some(totals.restarts)),
        events: sum(|totals| totals.events),
        failovers: sum(|totals| totals.failovers),
        inactive_s: inactive.as_ref().map(|time| time.value / 1e3),
        inactive_censored: inactive.as_ref().map(Level::is_lower_bound),
        overlap_s: overlap.as_ref().map(|time| time.value / 1e3),
        overlap_censored: overlap.as_ref().map(Level::is_lower_bound),
        response_due_p50_ms: response_times.percentile(0.5).map(|percentile| percentile.value),
        response_due_p99_ms: response_times.percentile(0.99).map(|percentile| percentile.value),
        response_due_bound_from: response_times.first_bound(),
        response_times,
    }
}

/// Pools a measure of the application over its runs.
fn pool(quantity: Quantity, runs: &[AppTotals]) -> Option<Level> {
    Level::from_runs(quantity, runs, |run| run.observe(quantity))
}

/// Pools each percentile of the runs. The maximum is taken over all their requests.
fn pool_response_times(totals: &[AppTotals]) -> ResponseTimes {
    let mut pooled = ResponseTimes::default();
    for (percentile, quantity) in pooled.percentiles.iter_mut().zip(Quantity::RESPONSE_TIMES) {
        *percentile = pool(quantity, totals).map(|level| {
            let value = if quantity == Quantity::MAX { level.range().1 } else { level.value };
            Estimate { is_lower_bound: level.is_lower_bound(), ..Estimate::exact(value) }
        });
    }
    pooled
}
