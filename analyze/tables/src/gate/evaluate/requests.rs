//! Rules about the counts, rates and latencies of requests.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::ALL_KINDS;
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::summary::SummaryRow;
use analyze_read::numbers::counted;
use findings::recording::ReferenceTime;
use findings::{Against, Contrast, Estimate, IntervalKind, Scale};
use run_folder::phases::Phase;
use stats::intervals::Bounded;

use super::clients::{Clients, is_higher_better};
use super::{GateRow, Pooled, Reading, no_baseline, read_each, too_few_requests};
use crate::gate::rule::{Limit, Quantity, Reference, Rule};

const HIDDEN_STALL: &str = "stalled clients sent too few requests to show in this percentile; \
                            use a rule on throughput or max, or record with --rate";

/// Completes `row` for all clients or, if their result is worse, for the pinned clients of one member.
pub(super) fn judge(
    rule: &Rule,
    metric: Metric,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    row: &GateRow,
    time: ReferenceTime,
) -> Reading<GateRow> {
    let mut worst =
        pool(rule, metric, Clients::All, rule.condition.limit, group, analysis, time)?.judge(rule, row.clone());
    for clients in Clients::by_member(rule, group[0]) {
        let runs: Vec<_> = group.iter().copied().filter(|run| clients.pinned(run).is_some()).collect();
        let Some(name) = clients.member_name(&runs) else { continue };
        let Some(limit) = clients.limit(rule, metric, &runs, analysis) else { continue };
        let judged = match pool(rule, metric, clients, limit, &runs, analysis, time) {
            Ok(pooled) => pooled.judge(rule, row.clone()),
            Err(why) => GateRow { why: Some(why), ..row.clone() },
        };
        if judged.verdict > worst.verdict {
            let why = format!("for the clients of {name}: {}", judged.why.as_deref().unwrap_or("the limit is not met"));
            worst = GateRow { member: Some(name), why: Some(why), ..judged };
        }
    }
    Ok(worst)
}

/// Pools a metric of some clients over repeats.
fn pool(
    rule: &Rule,
    metric: Metric,
    clients: Clients,
    limit: Limit,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    time: ReferenceTime,
) -> Reading<Pooled> {
    let quantity = &rule.condition.quantity;
    let find_reference = if time == ReferenceTime::Undisturbed { find_undisturbed_row } else { find_row };
    let (pairs, mut doubt) = read_each(group, |run| {
        let row = find_row(quantity, metric, quantity.phase, run, clients)?;
        let references = match limit {
            Limit::Number(_) => return Ok((row, Vec::new())),
            Limit::Relative { to: Reference::Phase(phase), .. } => {
                vec![find_reference(quantity, metric, phase, run, clients)?]
            }
            Limit::Relative { to: Reference::Baseline, .. } => analysis
                .baselines(run)
                .filter_map(|baseline| {
                    find_reference(quantity, metric, Phase::All, baseline, clients.in_baseline(run, baseline)?).ok()
                })
                .collect(),
        };
        if references.is_empty() { Err(no_baseline(run)) } else { Ok((row, references)) }
    })?;
    let (rows, references): (Vec<_>, Vec<_>) = pairs.into_iter().unzip();
    // With a zero, the mean is arithmetic, and so is higher than if that run had answered a few requests.
    let lost = rows.iter().filter(|row| row.ops_per_s == Some(0.0)).count();
    if metric == Metric::Throughput && (1..rows.len()).contains(&lost) {
        doubt = Some(format!("{lost} of {} had no acknowledged operations", counted(rows.len(), "run")));
    }

    let value = pool_ranges(metric, std::slice::from_ref(&rows));
    let runs = measure(metric, &rows);
    let scale = metric.scale();
    let (limit, interval) = match limit {
        Limit::Number(limit) => {
            let max = if metric == Metric::NotOkShare { 1.0 } else { f64::INFINITY };
            let test = Contrast::new(&runs, Against::Nothing, scale).and_then(|contrast| contrast.test());
            let interval = test.map(|test| (scale.invert(test.low).max(0.0), scale.invert(test.high).min(max)));
            ((limit, limit), interval.zip(Some(IntervalKind::BetweenRun)))
        }
        Limit::Relative { factor, to } => {
            let (low, high) = pool_ranges(metric, &references);
            let lists: Vec<_> = references.iter().map(|rows| measure(metric, rows)).collect();
            let is_shared = to == Reference::Baseline && group[0].shares_baselines();
            let against = if is_shared { Against::Shared(&lists) } else { Against::Paired(&lists) };
            // Shares and counts are not pooled as ratios.
            let contrast = Contrast::new(&runs, against, Scale::Logarithm)
                .filter(|_| scale == Scale::Logarithm || runs.len() == 1);
            let interval = contrast.and_then(|contrast| {
                let (from, to) = contrast.interval()?;
                Some(((from.exp() * low, to.exp() * low), IntervalKind::from_contrast(&contrast)?))
            });
            ((factor * low, factor * high), interval)
        }
    };
    if doubt.is_none()
        && rule.condition.op.is_upper()
        && value.1 <= limit.0
        && let Some(quantile) = metric.quantile()
        && group.iter().zip(&rows).any(|(run, row)| clients.may_hide_stall(run, row, quantile, limit.0))
    {
        doubt = Some(HIDDEN_STALL.to_owned());
    }
    // One member's clients are judged only to find harm that the total hides, which their slowest request shows too.
    if doubt.is_none() && matches!(clients, Clients::All) {
        doubt = rows
            .iter()
            .chain(references.iter().flatten())
            .find_map(|row| (!row.estimate(metric)?.is_supported).then(|| too_few_requests(row.count, row.phase)));
    }
    let has_fixed_rate = metric == Metric::Throughput && group[0].is_open_loop();
    let rate_factor = if has_fixed_rate { rate_factor(&rows) } else { None };
    let (inexact, place) = if value.0 < value.1 {
        (rows, "")
    } else {
        (references.concat(), " in the phase or baselines that the limit refers to")
    };
    let (due, ok) = inexact.iter().fold((0, 0), |(due, ok), row| (due + row.count, ok + row.outcomes.ok));
    Ok(Pooled {
        value,
        limit,
        interval,
        doubt,
        rate_factor,
        why_inexact: format!("{} of {due} operations were not acknowledged{place}", due - ok),
    })
}

/// Returns the acknowledged requests by the responses that arrived in time, if every run kept its rate. A constant delay
/// moves the last responses past the end of a phase, which would cost a short run more than a long one.
fn rate_factor(rows: &[&SummaryRow]) -> Option<f64> {
    let factors =
        rows.iter().map(|row| row.has_kept_rate().then_some(row.outcomes.ok as f64 / (row.ops_per_s? * row.length_s?)));
    stats::geometric_mean(&factors.collect::<Option<Vec<_>>>()?).filter(|factor| factor.is_finite())
}

/// Returns the row of the rule's kind in a phase, if it has the metric.
fn find_row<'a>(
    quantity: &Quantity,
    metric: Metric,
    phase: Phase,
    run: &'a RunAnalysis,
    clients: Clients,
) -> Reading<&'a SummaryRow> {
    let name = phase.as_str();
    if phase != Phase::All && run.factors.fault.is_none() {
        return Err(format!("the run has no fault, so it has no {name:?} phase"));
    }
    let summary = clients.summary(run);
    let kind = quantity.kind.filter(|&kind| kind != ALL_KINDS).unwrap_or(summary.main_kind());
    let operations = if quantity.kind.is_none() { "operations".to_owned() } else { format!("{kind} operations") };
    summary.get(kind, Phase::All).ok_or_else(|| format!("the run has no {operations}"))?;
    let row = summary.get(kind, phase).ok_or_else(|| format!("the run has no {name:?} phase"))?;
    let when = if phase == Phase::All { String::new() } else { format!(" {name} the fault") };
    match row.count {
        _ if row.value(metric).is_some() => Ok(row),
        0 => Err(format!("no {operations} were scheduled{when}")),
        _ if metric == Metric::Throughput => Err(format!("the duration of the {name:?} phase is unknown")),
        due => Err(format!("none of the {due} {operations} were acknowledged{when}")),
    }
}

/// As [`find_row`], but without the time in which the phase was disturbed.
pub(super) fn find_undisturbed_row<'a>(
    quantity: &Quantity,
    metric: Metric,
    phase: Phase,
    run: &'a RunAnalysis,
    clients: Clients,
) -> Reading<&'a SummaryRow> {
    let row = find_row(quantity, metric, phase, run, clients)?;
    let is_at_its_best = if is_higher_better(metric) {
        run.is_open_loop() && row.has_kept_rate()
    } else {
        row.value(metric) == Some(0.0)
    };
    if is_at_its_best || run.disturbed_share(phase) == 0.0 {
        return Ok(row);
    }
    let part = clients.undisturbed_summary(run, phase).and_then(|summary| summary.get(&row.kind, Phase::All));
    match part {
        // A count depends on the length of the time.
        Some(part) if part.count > 0 && !matches!(metric, Metric::Failed | Metric::Count(_)) => Ok(part),
        _ => Err(format!("the {:?} phase was disturbed", phase.as_str())),
    }
}

/// Returns the range of a metric over all requests of a row.
fn range(metric: Metric, row: &SummaryRow) -> Option<(f64, f64)> {
    let Estimate { value, is_lower_bound, .. } = row.estimate(metric)?;
    Some((value, if is_lower_bound { f64::INFINITY } else { value }))
}

fn measure(metric: Metric, rows: &[&SummaryRow]) -> Vec<Bounded> {
    rows.iter().filter_map(|row| row.estimate(metric)).map(Bounded::from).collect()
}

/// Pools lists of rows as [`Metric::pool`] does. In a geometric mean, each list has the same weight.
fn pool_ranges(metric: Metric, lists: &[Vec<&SummaryRow>]) -> (f64, f64) {
    if metric.scale() == Scale::Linear {
        return [metric.pool(&lists.concat()).unwrap_or(0.0); 2].into();
    }
    mean_of_ranges(lists.iter().map(|rows| mean_of_ranges(rows.iter().filter_map(|row| range(metric, row)))))
}

pub(super) fn mean_of_ranges(ranges: impl Iterator<Item = (f64, f64)>) -> (f64, f64) {
    let ends: [Vec<f64>; 2] = ranges.unzip().into();
    ends.map(|ends| stats::mean_of_repeats(&ends).unwrap_or(0.0)).into()
}
