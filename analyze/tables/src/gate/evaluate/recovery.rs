//! Rules about recovery. Repeats are judged by their pooled time, as in the recovery table. A limit on an outage or a loss
//! must hold in each of them.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::ALL_KINDS;
use analyze_read::numbers::counted;
use findings::{Finding, Observation, Quantity, Unit};

use super::decision::{Pooled, Range};
use super::{Reading, read_each};
use crate::gate::rule::{Limit, Operand, Rule};

/// The times until clients were as well off as before the fault.
pub(super) const RECOVERY_TIMES: [Quantity; 4] =
    [Quantity::RECOVERY, Quantity::THROUGHPUT_RECOVERY, Quantity::MEDIAN_RECOVERY, Quantity::P99_RECOVERY];

/// Outages and losses, for which the worst repeat counts.
const JUDGED_BY_WORST_RUN: [Quantity; 3] = [Quantity::LONGEST_GAP, Quantity::UNAVAILABLE, Quantity::SHORTFALL];

/// Pools the rule's quantity over repeats, some of which may not have been recorded until they recovered.
pub(super) fn pool(rule: &Rule, group: &[&RunAnalysis]) -> Reading<Pooled> {
    let op = rule.condition.op;
    let quantity = rule.condition.operand.quantity;
    let Limit::Number(limit) = rule.condition.limit else {
        return Err("recovery metrics need an absolute limit".to_owned());
    };
    if group[0].factors.fault.is_none() {
        return Err("the run has no fault to recover from".to_owned());
    }
    let (runs, doubt) = read_each(group, |run| Ok((run.name(), observe(&rule.condition.operand, run)?)))?;
    let cut_off: Vec<&str> = runs.iter().filter(|(_, run)| run.is_lower_bound).map(|(name, _)| *name).collect();
    let finding = Finding::without_reference(quantity, runs.into_iter().map(|(_, run)| run));
    let level = finding.level.as_ref().expect("`read_each` fails without values");

    // The catalogue has times in milliseconds, and these rules in seconds.
    let divisor = if quantity.unit() == Unit::Ms { 1e3 } else { 1.0 };
    let (value, interval) = if JUDGED_BY_WORST_RUN.contains(&quantity) {
        let values = level.values().map(|value| value / divisor);
        let worst = values.max_by(|a, b| op.excess(*a, limit).total_cmp(&op.excess(*b, limit)));
        (worst.expect("a level has a run"), None)
    } else {
        let interval = finding.level_interval().map(|((low, high), kind)| ((low / divisor, high / divisor), kind));
        (level.value / divisor, interval)
    };
    if quantity.unit() == Unit::Ms {
        check_clocks(group, value, limit)?;
    }
    // A repeat that was cut off may still exceed a maximum. `why_inexact` says so for a single run; among several, the
    // reader also needs to know which.
    let may_exceed = !cut_off.is_empty() && group.len() > 1 && op.is_upper();
    Ok(Pooled {
        value: Range::new(value, !cut_off.is_empty()),
        limit: Range::new(limit, false),
        rate_factor: None,
        interval,
        doubt: doubt.or_else(|| may_exceed.then(|| describe_cut_off(quantity, &cut_off, group.len()))),
        why_inexact: "the recording ended too early".to_owned(),
    })
}

/// Refuses to judge a time that a log's coarse clock cannot tell from the limit.
fn check_clocks(group: &[&RunAnalysis], value_s: f64, limit_s: f64) -> Reading<()> {
    for step in group.iter().map(|run| run.info.phases.clock_step()).filter(|step| step.ns() > 0) {
        if step.true_range_ns((value_s * 1e9) as i64).contains(&((limit_s * 1e9) as i64)) {
            let step_s = step.ns() as f64 / 1e9;
            return Err(format!("the log's times advance in steps of {step_s} s, which is too coarse for this limit"));
        }
    }
    Ok(())
}

fn describe_cut_off(quantity: Quantity, names: &[&str], runs: usize) -> String {
    let state = if RECOVERY_TIMES.contains(&quantity) { "had not recovered" } else { "remained affected" };
    format!("{} of {} {state} when the recording ended (first: {})", names.len(), counted(runs, "run"), names[0])
}

fn observe(operand: &Operand, run: &RunAnalysis) -> Reading<Observation> {
    let kind = operand.kind.filter(|&kind| kind != ALL_KINDS).unwrap_or(run.results.summary.main_kind());
    let row =
        run.results.recovery.iter().find(|row| row.kind == kind).ok_or_else(|| format!("no {kind} operations"))?;
    let Some(mut observation) = row.observe(operand.quantity) else {
        let why = why_unmeasured(operand.quantity);
        return Err(row.why.map_or_else(|| format!("{} was not measured: {why}", operand.name()), str::to_owned));
    };
    // A time has no seconds if it was still going on at the end of the recording. Such a gap may become the longest one,
    // and it adds to the total, so it makes both quantities lower bounds.
    if matches!(operand.quantity, Quantity::LONGEST_GAP | Quantity::UNAVAILABLE) {
        observation.is_lower_bound = [row.longest_gap, row.unavailable].iter().flatten().any(|time| time.s().is_none());
    }
    Ok(observation)
}

fn why_unmeasured(quantity: Quantity) -> &'static str {
    match quantity {
        Quantity::FIRST_WRITE | Quantity::LONGEST_GAP | Quantity::UNAVAILABLE => "the workload has no writes",
        Quantity::BACKLOG_DRAINED => "a closed loop has no backlog",
        Quantity::CATCH_UP => "the members were not sampled for long enough after the fault",
        _ => "too few requests succeeded before the fault",
    }
}
