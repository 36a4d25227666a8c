//! Rules about the counts, rates and latencies of requests.

use std::collections::BTreeMap;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::ALL_KINDS;
use analyze_measure::per_run::summary::SummaryRow;
use analyze_read::numbers::counted;
use findings::recording::ReferenceTime;
use findings::{Finding, Observations, Quantity, References, Unit, measure, pool_values};
use run_folder::phases::Phase;

use super::clients::Clients;
use super::decision::{Pooled, Range};
use super::{GateRow, Reading, no_baseline, read_each, too_few_requests};
use crate::gate::rule::{Limit, Operand, Reference, Rule};

const HIDDEN_STALL: &str = "stalled clients sent too few requests to show in this percentile; \
                            use a rule on throughput or max, or record with --rate";

/// Completes `row` for all clients or, if their result is worse, for the pinned clients of one member.
pub(super) fn judge(
    rule: &Rule,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    row: &GateRow,
    time: ReferenceTime,
) -> Reading<GateRow> {
    let mut worst = pool(rule, Clients::All, rule.condition.limit, group, analysis, time)?.judge(rule, row.clone());
    for clients in Clients::by_member(rule, group[0]) {
        let runs: Vec<_> = group.iter().copied().filter(|run| clients.pinned(run).is_some()).collect();
        let Some(name) = clients.member_name(&runs) else { continue };
        let Some(limit) = clients.limit(rule, &runs, analysis) else { continue };
        let judged = match pool(rule, clients, limit, &runs, analysis, time) {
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

/// The rows of one run that a rule reads.
struct RunRows<'a> {
    run: &'a RunAnalysis,
    measured: &'a SummaryRow,
    /// What a relative limit refers to: another phase of the run, or its baselines.
    references: Vec<&'a SummaryRow>,
}

/// Pools the rule's quantity of some clients over repeats.
fn pool(
    rule: &Rule,
    clients: Clients,
    limit: Limit,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    time: ReferenceTime,
) -> Reading<Pooled> {
    let operand = &rule.condition.operand;
    let (runs, why_unread) = read_each(group, |run| find_rows(operand, limit, run, clients, analysis, time))?;
    let finding = compare(operand.quantity, limit, &runs, analysis);
    let value = Range::from_level(finding.level.as_ref().expect("each row has the quantity"));
    let limit = match limit {
        Limit::Number(limit) => Range::new(limit, false),
        Limit::Relative { factor, .. } => {
            Range::from_level(finding.reference.as_ref().expect("each run has a reference")).scaled(factor)
        }
    };
    let mut doubt = describe_standstills(operand.quantity, &runs).or(why_unread);
    if doubt.is_none() && rule.condition.op.is_upper() && value.high <= limit.low {
        doubt = find_hidden_stall(operand.quantity, clients, &runs, limit.low);
    }
    // One member's clients are judged only to find harm that the total hides, which their slowest request shows too.
    if doubt.is_none() && matches!(clients, Clients::All) {
        doubt = describe_few_requests(operand.quantity, &runs);
    }
    let has_fixed_rate = operand.quantity == Quantity::THROUGHPUT && group[0].is_open_loop();
    Ok(Pooled {
        value,
        limit,
        interval: finding.level_interval(),
        doubt,
        rate_factor: if has_fixed_rate { rate_factor(&runs) } else { None },
        why_inexact: describe_failures(&runs, finding.is_lower_bound()),
    })
}

fn find_rows<'a>(
    operand: &Operand,
    limit: Limit,
    run: &'a RunAnalysis,
    clients: Clients,
    analysis: &'a Analysis,
    time: ReferenceTime,
) -> Reading<RunRows<'a>> {
    let measured = find_row(operand, operand.phase, run, clients)?;
    let find_reference = if time == ReferenceTime::Undisturbed { find_undisturbed_row } else { find_row };
    let references = match limit {
        Limit::Number(_) => return Ok(RunRows { run, measured, references: Vec::new() }),
        Limit::Relative { to: Reference::Phase(phase), .. } => vec![find_reference(operand, phase, run, clients)?],
        Limit::Relative { to: Reference::Baseline, .. } => analysis
            .baselines(run)
            .filter_map(|baseline| {
                find_reference(operand, Phase::All, baseline, clients.in_baseline(run, baseline)?).ok()
            })
            .collect(),
    };
    if references.is_empty() { Err(no_baseline(run)) } else { Ok(RunRows { run, measured, references }) }
}

/// Lets `findings` pool the runs, and pair them with what the limit refers to.
fn compare(quantity: Quantity, limit: Limit, runs: &[RunRows<'_>], analysis: &Analysis) -> Finding {
    let references = match limit {
        Limit::Number(_) => References::default(),
        Limit::Relative { to: Reference::Phase(_), .. } => {
            References::from_own_runs(observe(quantity, runs.iter().map(|rows| rows.references[0])))
        }
        Limit::Relative { to: Reference::Baseline, .. } => {
            let by_run: BTreeMap<_, _> = runs.iter().map(|rows| (rows.run.id, &rows.references)).collect();
            let repeats: Vec<_> = runs.iter().map(|rows| rows.run.id).collect();
            References::from_baselines(analysis.design(), &repeats, |run| {
                observe(quantity, by_run[&run].iter().copied())
            })
        }
    };
    measure(quantity, &observe(quantity, runs.iter().map(|rows| rows.measured)), references.as_reference(), None)
}

fn observe<'a>(quantity: Quantity, rows: impl Iterator<Item = &'a SummaryRow>) -> Vec<Observations> {
    rows.filter_map(|row| Some(Observations::with_only(quantity, row.observe(quantity)?))).collect()
}

/// With a throughput of 0, the mean is arithmetic, and so is higher than if that run had answered a few requests.
fn describe_standstills(quantity: Quantity, runs: &[RunRows<'_>]) -> Option<String> {
    let stalled = runs.iter().filter(|rows| rows.measured.ops_per_s == Some(0.0)).count();
    (quantity == Quantity::THROUGHPUT && (1..runs.len()).contains(&stalled))
        .then(|| format!("{stalled} of {} had no acknowledged operations", counted(runs.len(), "run")))
}

fn find_hidden_stall(quantity: Quantity, clients: Clients, runs: &[RunRows<'_>], limit_ms: f64) -> Option<String> {
    let quantile = quantity.quantile()?;
    let may_hide = runs.iter().any(|rows| clients.may_hide_stall(rows.run, rows.measured, quantile, limit_ms));
    may_hide.then(|| HIDDEN_STALL.to_owned())
}

fn describe_few_requests(quantity: Quantity, runs: &[RunRows<'_>]) -> Option<String> {
    let references = runs.iter().flat_map(|rows| rows.references.iter().copied());
    let mut rows = runs.iter().map(|rows| rows.measured).chain(references);
    let row = rows.find(|row| row.estimate(quantity).is_some_and(|estimate| !estimate.is_supported))?;
    Some(too_few_requests(row.count, row.phase))
}

/// Counts the failures that make the value a lower bound or, if it is none, the limit.
fn describe_failures(runs: &[RunRows<'_>], is_value_a_bound: bool) -> String {
    let (rows, place): (Vec<&SummaryRow>, _) = if is_value_a_bound {
        (runs.iter().map(|rows| rows.measured).collect(), "")
    } else {
        let references = runs.iter().flat_map(|rows| rows.references.iter().copied());
        (references.collect(), " in the phase or baselines that the limit refers to")
    };
    let due: u64 = rows.iter().map(|row| row.count).sum();
    let failed: u64 = rows.iter().map(|row| row.outcomes.failed).sum();
    format!("{failed} of {due} operations were not acknowledged{place}")
}

/// Returns the acknowledged requests by the responses that arrived in time, if every run kept its rate. A constant delay
/// moves the last responses past the end of a phase, which would cost a short run more than a long one.
fn rate_factor(runs: &[RunRows<'_>]) -> Option<f64> {
    let factors = runs.iter().map(|RunRows { measured: row, .. }| {
        row.has_kept_rate().then_some(row.outcomes.ok as f64 / (row.ops_per_s? * row.length_s?))
    });
    pool_values(Quantity::THROUGHPUT, factors.collect::<Option<Vec<_>>>()?).filter(|factor| factor.is_finite())
}

/// Returns the row of the rule's kind in a phase, if it has the quantity.
fn find_row<'a>(operand: &Operand, phase: Phase, run: &'a RunAnalysis, clients: Clients) -> Reading<&'a SummaryRow> {
    let name = phase.as_str();
    if phase != Phase::All && run.factors.fault.is_none() {
        return Err(format!("the run has no fault, so it has no {name:?} phase"));
    }
    let summary = clients.summary(run);
    let kind = operand.kind.filter(|&kind| kind != ALL_KINDS).unwrap_or(summary.main_kind());
    let operations = if operand.kind.is_none() { "operations".to_owned() } else { format!("{kind} operations") };
    summary.get(kind, Phase::All).ok_or_else(|| format!("the run has no {operations}"))?;
    let row = summary.get(kind, phase).ok_or_else(|| format!("the run has no {name:?} phase"))?;
    let when = if phase == Phase::All { String::new() } else { format!(" {name} the fault") };
    match row.count {
        _ if row.estimate(operand.quantity).is_some() => Ok(row),
        0 => Err(format!("no {operations} were scheduled{when}")),
        _ if operand.quantity == Quantity::THROUGHPUT => Err(format!("the duration of the {name:?} phase is unknown")),
        due => Err(format!("none of the {due} {operations} were acknowledged{when}")),
    }
}

/// As [`find_row`], but without the time in which the phase was disturbed.
pub(super) fn find_undisturbed_row<'a>(
    operand: &Operand,
    phase: Phase,
    run: &'a RunAnalysis,
    clients: Clients,
) -> Reading<&'a SummaryRow> {
    let row = find_row(operand, phase, run, clients)?;
    let is_at_its_best = if operand.quantity.is_lower_worse() {
        run.is_open_loop() && row.has_kept_rate()
    } else {
        row.estimate(operand.quantity).is_some_and(|estimate| estimate.value == 0.0)
    };
    if is_at_its_best || run.disturbed_share(phase) == 0.0 {
        return Ok(row);
    }
    let part = clients.undisturbed_summary(run, phase).and_then(|summary| summary.get(&row.kind, Phase::All));
    match part {
        // A count depends on the length of the time.
        Some(part) if part.count > 0 && operand.quantity.unit() != Unit::Count => Ok(part),
        _ => Err(format!("the {:?} phase was disturbed", phase.as_str())),
    }
}
