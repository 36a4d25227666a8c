//! Tabulates an application's outcome at each value of a fault.

use findings::app::{AppSummary, AppTotals};
use polars::prelude::PolarsResult;
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use stats::intervals::mean;

use super::summaries;
use crate::effects::severity::{Aim, is_falling};
use crate::model::{Analysis, RunAnalysis};
use crate::tables::group_by::{group_items, keys};
use crate::tables::seconds;
use crate::tables::table_row::table_row;

table_row! {
    /// The outcome of the runs with one value of a fault.
    pub(crate) struct AppSeverityRow {
        curve: u64, "number", "number of the plotted curve, from 0; a curve's runs differ only in fault strength";
        app: String, "text", "name of the application";
        role: Option<String>, "text", "what the application calls its active copy; null without leader election";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        family: String, "text", "the label with the fault strength replaced by #";
        fault_kind: &'static str, "text", "fault kind";
        target: String, "text", "the fault's target and the affected traffic";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null for baselines";
        runs: u64, "count", "number of runs; runs with a fault are included even if the leader changed";
        failed_share: Option<f64>, "share",
            "mean share of application requests that failed or were too slow during the fault; null without requests";
        failed_share_min: Option<f64>, "share", "lowest failed_share of any run";
        failed_share_max: Option<f64>, "share", "highest failed_share of any run";
        exits: f64, "number", "mean program exits per run after the fault started";
        failovers: Option<f64>, "number",
            "mean failovers per run after the fault started; null without application leader election";
        inactive_s: Option<f64>, "s",
            "mean time with no active application copy after the fault started; null without application leader \
             election";
        inactive_min_s: Option<f64>, "s", "shortest time with no active application copy in any run";
        inactive_max_s: Option<f64>, "s", "longest time with no active application copy in any run";
        inactive_censored: Option<bool>, "yes/no",
            "whether no copy of the application was active when recording ended, making the inactive times lower bounds";
    }
    unprinted {
        family_name: String,
    }
}

/// Returns the rows of every fault that was recorded at several values, its baselines first and then from mild to severe.
pub(crate) fn rows(analysis: &Analysis) -> PolarsResult<Vec<AppSeverityRow>> {
    let experiments: Vec<(&RunAnalysis, Aim, f64)> = analysis
        .selected()
        .filter(|run| {
            run.factors.role == Role::Experiment && run.results.app.is_some() && run.info.phases.window().is_some()
        })
        .filter_map(|run| Some((run, Aim::of(&run.listed)?, run.factors.value?)))
        .collect();
    let keys = keys!(&experiments, |(run, aim, _)| {
        "cohort" => analysis.design().cohort_id(run.id),
        "faults" => aim.faults.as_str(),
    })?;
    let mut curves = group_items(&experiments, &keys)?;
    curves.retain(|curve| curve.iter().any(|(.., value)| *value != curve[0].2));
    let mut rows = Vec::new();
    for (mut curve, number) in curves.into_iter().zip(0..) {
        let (first, aim, _) = &curve[0].clone();
        curve.sort_by(|(.., a), (.., b)| if is_falling(aim.fault_kind) { b.total_cmp(a) } else { a.total_cmp(b) });
        let baselines = analysis.all_baselines(&curve.iter().map(|(run, ..)| *run).collect::<Vec<_>>());
        rows.extend(row(number, first, aim, &baselines));
        for repeats in curve.chunk_by(|a, b| a.2 == b.2) {
            rows.extend(row(number, first, aim, &repeats.iter().map(|(run, ..)| *run).collect::<Vec<_>>()));
        }
    }
    Ok(rows)
}

fn row(curve: u64, first: &RunAnalysis, aim: &Aim, repeats: &[&RunAnalysis]) -> Option<AppSeverityRow> {
    let spec = &summaries(repeats).next()?.spec;
    let fault_value = repeats[0].factors.value;
    let phase = if fault_value.is_some() { Phase::During } else { Phase::All };
    let failed: Vec<f64> = summaries(repeats).filter_map(|app| app.totals(phase).requests.failed_share()).collect();
    let totals: Vec<AppTotals> = summaries(repeats).map(AppSummary::since_fault).collect();
    let exits: Vec<f64> = totals.iter().map(|totals| totals.exits as f64).collect();
    let failovers: Vec<f64> = totals.iter().filter_map(|totals| Some(totals.failovers? as f64)).collect();
    let inactive_s: Vec<f64> = totals.iter().filter_map(|totals| totals.inactive_ns.map(seconds)).collect();
    Some(AppSeverityRow {
        curve,
        app: spec.name.clone(),
        role: spec.elected().map(|(_, election)| election.role.clone()),
        sweep: first.factors.sweep.clone(),
        family: first.factors.family.clone(),
        family_name: first.family_name.clone(),
        fault_kind: aim.fault_kind,
        target: aim.target.clone(),
        fault_value,
        runs: repeats.len() as u64,
        failed_share: mean_if_any(&failed),
        failed_share_min: failed.iter().copied().reduce(f64::min),
        failed_share_max: failed.iter().copied().reduce(f64::max),
        exits: mean(&exits),
        failovers: mean_if_any(&failovers),
        inactive_s: mean_if_any(&inactive_s),
        inactive_min_s: inactive_s.iter().copied().reduce(f64::min),
        inactive_max_s: inactive_s.iter().copied().reduce(f64::max),
        inactive_censored: spec.elected().map(|_| totals.iter().any(|totals| totals.ends_inactive)),
    })
}

fn mean_if_any(values: &[f64]) -> Option<f64> {
    (!values.is_empty()).then(|| mean(values))
}
