//! Tabulates an application's outcome at each value of a fault.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::table_row::table_row;
use findings::app::{AppSummary, AppTotals};
use findings::{Level, Quantity};
use run_folder::phases::Phase;

use super::{pool, summaries};
use crate::effects::curves::{FaultCurve, find_curves};

table_row! {
    /// The outcome of the runs with one value of a fault.
    pub struct AppSeverityRow {
        curve: u64, "number", "number of the plotted curve, from 0; a curve's runs differ only in fault strength";
        app: String, "text", "name of the application";
        role as "active_role": Option<String>, "text", "what the application calls its active copy; null without leader election";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        family: String, "text", "the label with the fault strength replaced by #";
        fault_kind: &'static str, "text", "fault kind";
        target: String, "text", "the fault's target and the affected traffic";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null for baselines";
        runs: u64, "count", "number of runs; runs with a fault are included even if the leader changed";
        failed_share: Option<f64>, "share",
            "share of all runs' application requests that failed or were too slow during the fault; null without any";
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
pub fn rows(analysis: &Analysis) -> Vec<AppSeverityRow> {
    let runs = analysis.selected().filter(|run| run.results.app.is_some() && run.info.phases.window().is_some());
    let mut curves = find_curves(runs);
    curves.retain(|curve| curve.runs.iter().any(|run| run.factors.value != curve.runs[0].factors.value));
    let mut rows = Vec::new();
    for (curve, number) in curves.iter().zip(0..) {
        rows.extend(row(number, curve, &analysis.all_baselines(&curve.runs)));
        for repeats in curve.runs.chunk_by(|a, b| a.factors.value == b.factors.value) {
            rows.extend(row(number, curve, repeats));
        }
    }
    rows
}

fn row(number: u64, curve: &FaultCurve<'_>, repeats: &[&RunAnalysis]) -> Option<AppSeverityRow> {
    let first = curve.namesake();
    let spec = &summaries(repeats).next()?.spec;
    let fault_value = repeats[0].factors.value;
    let phase = if fault_value.is_some() { Phase::During } else { Phase::All };
    let in_phase: Vec<AppTotals> = summaries(repeats).map(|app| app.totals(phase)).collect();
    let since_fault: Vec<AppTotals> = summaries(repeats).map(AppSummary::since_fault).collect();
    let failed = pool(Quantity::FAILED, &in_phase);
    let inactive = pool(Quantity::APP_INACTIVE, &since_fault);
    let (failed_share_min, failed_share_max) = failed.as_ref().map(Level::range).unzip();
    let (inactive_min_ms, inactive_max_ms) = inactive.as_ref().map(Level::range).unzip();
    Some(AppSeverityRow {
        curve: number,
        app: spec.name.clone(),
        role: spec.elected().map(|(_, election)| election.role.clone()),
        sweep: first.factors.sweep.clone(),
        family: first.factors.family.clone(),
        family_name: first.family_name.clone(),
        fault_kind: curve.fault_kind,
        target: curve.target.clone(),
        fault_value,
        runs: repeats.len() as u64,
        failed_share: failed.map(|share| share.value),
        failed_share_min,
        failed_share_max,
        exits: pool(Quantity::APP_EXITS, &since_fault)?.value,
        failovers: pool(Quantity::APP_FAILOVERS, &since_fault).map(|count| count.value),
        inactive_s: inactive.as_ref().map(|time| time.value / 1e3),
        inactive_min_s: inactive_min_ms.map(|ms| ms / 1e3),
        inactive_max_s: inactive_max_ms.map(|ms| ms / 1e3),
        inactive_censored: inactive.as_ref().map(Level::is_lower_bound),
    })
}
