//! Keeps a rule from passing on bad evidence: a disturbed reference, or a gap in an imported log.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_read::numbers::number;
use findings::Quantity;
use findings::distortion::phase_ns;
use findings::recording::ReferenceTime;
use run_folder::phases::Phase;

use super::clients::Clients;
use super::recovery::RECOVERY_TIMES;
use super::{GateRow, Verdict, evaluate, requests};
use crate::gate::rule::{Limit, Op, Reference, Rule, Source};

/// Corrects the verdict of a row. Its numbers remain the measured ones.
pub(super) fn review(rule: &Rule, group: &[&RunAnalysis], analysis: &Analysis, row: GateRow) -> GateRow {
    if !limits_harm(rule) || row.verdict == Verdict::CannotTell {
        return row;
    }
    if row.verdict == Verdict::Fail {
        return explain_failure(rule, group, row);
    }
    if let Some(why) = describe_log_gap(rule, group, &row) {
        return GateRow { verdict: Verdict::CannotTell, why: Some(why), ..row };
    }
    if !group.iter().flat_map(|run| references(rule, run, analysis)).any(is_disturbed) {
        return row;
    }
    let runs: Vec<_> = group.iter().copied().filter(|run| has_usable_reference(rule, run, analysis)).collect();
    let settled =
        if runs.is_empty() { None } else { evaluate(rule, &runs, analysis, &row, ReferenceTime::Undisturbed).ok() };
    let (verdict, why) = match settled {
        Some(GateRow { verdict: Verdict::Pass, .. }) => return row,
        Some(GateRow { verdict: Verdict::Fail, observed: Some(observed), limit: Some(limit), .. }) => {
            let [observed, limit] = [observed, limit].map(number);
            let unit = row.unit.as_str();
            (Verdict::Fail, format!("without the disturbed time, {observed} {unit} breaks a limit of {limit} {unit}"))
        }
        _ => {
            let why = "the time that the rule compares with was disturbed, which can hide harm; record the run again";
            (Verdict::CannotTell, why.to_owned())
        }
    };
    GateRow { verdict, why: Some(why), ..row }
}

/// False for a rule that expects harm. A disturbed reference can only make that one fail.
fn limits_harm(rule: &Rule) -> bool {
    rule.condition.op == Op::Equal || rule.condition.op.is_upper() != rule.condition.operand.quantity.is_lower_worse()
}

fn is_disturbed((run, phase): (&RunAnalysis, Phase)) -> bool {
    run.disturbed_share(phase) > 0.0
}

/// Returns the times that a rule compares a run with.
fn references<'a>(rule: &Rule, run: &'a RunAnalysis, analysis: &'a Analysis) -> Vec<(&'a RunAnalysis, Phase)> {
    let quantity = rule.condition.operand.quantity;
    match rule.condition.limit {
        Limit::Relative { to: Reference::Phase(phase), .. } => vec![(run, phase)],
        Limit::Relative { to: Reference::Baseline, .. } => {
            analysis.baselines(run).map(|baseline| (baseline, Phase::All)).collect()
        }
        Limit::Number(_) if RECOVERY_TIMES.contains(&quantity) || quantity == Quantity::SHORTFALL => {
            vec![(run, Phase::Before)]
        }
        Limit::Number(_) => Vec::new(),
    }
}

fn has_usable_reference(rule: &Rule, run: &RunAnalysis, analysis: &Analysis) -> bool {
    let operand = &rule.condition.operand;
    references(rule, run, analysis).into_iter().any(|(run, phase)| match operand.source() {
        Source::Summary => requests::find_undisturbed_row(operand, phase, run, Clients::All).is_ok(),
        // It is measured against the usual level, which a few slow seconds do not change.
        Source::Recovery => run.disturbed_share(phase) < 0.5,
        Source::Health => !is_disturbed((run, phase)),
    })
}

fn explain_failure(rule: &Rule, group: &[&RunAnalysis], row: GateRow) -> GateRow {
    if !group.iter().all(|run| is_disturbed((run, rule.condition.operand.phase))) {
        return row;
    }
    let cause = if row.interference.is_some() { "other programs" } else { "a saturated load generator" };
    let reasons: Vec<_> = row.why.iter().cloned().chain([format!("{cause} may be the cause")]).collect();
    GateRow { why: Some(reasons.join("; ")), ..row }
}

/// A request that the log lacks may have taken as long as its gap, or may have failed.
fn describe_log_gap(rule: &Rule, group: &[&RunAnalysis], row: &GateRow) -> Option<String> {
    let quantity = rule.condition.operand.quantity;
    if rule.condition.operand.source() != Source::Summary || quantity.is_lower_worse() {
        return None;
    }
    let limit_ns = if quantity.is_latency() { row.limit? * 1e6 } else { 0.0 };
    let mut pause_ns = None;
    let mut sparse_ns = None;
    for run in group {
        let time_ns = phase_ns(&run.info.phases, rule.condition.operand.phase);
        pause_ns = pause_ns.max(run.results.log_gaps.longest_pause_ns(&time_ns));
        sparse_ns = sparse_ns.max(run.results.log_gaps.sparse_ns(&time_ns));
    }
    if let Some(pause_ns) = pause_ns.filter(|&pause_ns| pause_ns as f64 > limit_ns) {
        let pause_s = pause_ns as f64 / 1e9;
        return Some(format!("the log has no request for {pause_s:.1} s, so it may lack requests that hung or failed"));
    }
    // A percentile of the remaining rows says nothing about all requests, whatever the limit.
    let is_percentile = quantity.quantile().is_some_and(|quantile| quantile < 1.0);
    let may_break_limit = sparse_ns? as f64 > limit_ns || is_percentile;
    may_break_limit.then(|| "the log lacks most requests of the fault, and those may have hung or failed".to_owned())
}
