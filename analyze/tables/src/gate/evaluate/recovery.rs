//! Rules about recovery. Repeats are judged by their pooled time, as in the recovery table, but by their worst gap or loss.

use analyze_measure::model::RunAnalysis;
use analyze_measure::per_run::ALL_KINDS;
use analyze_measure::per_run::recovery::RecoveryTime;
use findings::IntervalKind;

use super::{Pooled, Reading, read_each};
use crate::effects::recovery::pool_times;
use crate::gate::rule::RecoveryMetric::{self, *};
use crate::gate::rule::{Limit, Quantity, Rule};

/// Pools a metric over repeats, some of which may not have been recorded until they recovered.
pub(super) fn pool(rule: &Rule, metric: RecoveryMetric, group: &[&RunAnalysis]) -> Reading<Pooled> {
    let op = rule.condition.op;
    let Limit::Number(limit) = rule.condition.limit else {
        return Err("recovery metrics need an absolute limit".to_owned());
    };
    if group[0].factors.fault.is_none() {
        return Err("the run has no fault to recover from".to_owned());
    }
    let (runs, doubt) = read_each(group, |run| Ok((run.name(), read(&rule.condition.quantity, metric, run)?)))?;
    let times: Vec<RecoveryTime> = runs.iter().map(|(_, time)| *time).collect();
    let open: Vec<&str> = runs.iter().filter(|(_, time)| time.s().is_none()).map(|(name, _)| *name).collect();
    let (value, interval) = if matches!(metric, LongestGap | Unavailable | OpsLost) {
        let values = times.iter().filter_map(|time| time.s().or(time.bound_s()));
        let worst = values.max_by(|a, b| op.excess(*a, limit).total_cmp(&op.excess(*b, limit)));
        (censor(worst, !open.is_empty()), None)
    } else {
        let times_s: Vec<f64> = times.iter().map(|time| time.at_least_s()).collect();
        let interval = stats::intervals::student(&times_s).map(|mean| (mean.low.max(0.0), mean.high));
        (pool_times(times.iter().copied()), interval)
    };
    // A time that was not observed to its end keeps any lower limit that it has already reached.
    let unseen = open.first().filter(|_| group.len() > 1 && op.is_upper()).map(|first| {
        let what = if matches!(metric, Clients | Throughput | P50 | P99) {
            "had not recovered when the recording ended"
        } else {
            "remained affected when the recording ended"
        };
        format!("{} of {} {what} (first: {first})", open.len(), analyze_read::numbers::counted(group.len(), "run"))
    });
    Ok(Pooled {
        value: match value.expect("`read_each` fails without values") {
            RecoveryTime::Exactly(value) => (value, value),
            RecoveryTime::Longer(value) => (value, f64::INFINITY),
        },
        limit: (limit, limit),
        rate_factor: None,
        interval: interval.zip(Some(IntervalKind::BetweenRun)),
        doubt: doubt.or(unseen),
        why_inexact: "the recording ended too early".to_owned(),
    })
}

fn read(quantity: &Quantity, metric: RecoveryMetric, run: &RunAnalysis) -> Reading<RecoveryTime> {
    let kind = quantity.kind.filter(|&kind| kind != ALL_KINDS).unwrap_or(run.results.summary.main_kind());
    let row =
        run.results.recovery.iter().find(|row| row.kind == kind).ok_or_else(|| format!("no {kind} operations"))?;
    let is_gap_open = [row.longest_gap, row.unavailable].into_iter().flatten().any(|time| time.s().is_none());
    let value = match metric {
        Clients => row.clients,
        Throughput => row.throughput,
        FirstWrite => row.first_write,
        P50 => row.p50,
        P99 => row.p99,
        Backlog => row.backlog_drained,
        CatchUp => row.member_caught_up,
        LongestGap => censor(row.longest_gap.map(RecoveryTime::at_least_s), is_gap_open),
        Unavailable => censor(row.unavailable.map(RecoveryTime::at_least_s), is_gap_open),
        OpsLost => censor(row.ops_shortfall, row.throughput.is_some_and(|time| time.s().is_none())),
    };
    let lack = match metric {
        FirstWrite | LongestGap | Unavailable => "the workload has no writes",
        Backlog => "a closed loop has no backlog",
        CatchUp => "the members were not sampled for long enough after the fault",
        _ => "too few requests succeeded before the fault",
    };
    value.ok_or_else(|| row.why.map_or_else(|| format!("{} was not measured: {lack}", quantity.column), str::to_owned))
}

fn censor(value: Option<f64>, is_lower_bound: bool) -> Option<RecoveryTime> {
    value.map(|value| RecoveryTime::new(value, is_lower_bound))
}
