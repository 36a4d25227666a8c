//! Chooses the facts of a headline and their order. [`crate::text`] words them.

pub(crate) mod groups;
mod survival;
pub(crate) mod variants;

use std::collections::BTreeSet;

use crate::flow::Backlog;
use crate::relevance::{distinct_harms, is_implied, is_late, is_part_of_recovery, undecided};
use crate::{Answer, Doubt, Finding, Level, Quantity};
use groups::GroupFact;
pub(crate) use survival::Survival;

/// The most harms that a headline begins with.
const HARMS_MAX: usize = 2;
/// A smaller share of requests that outlasted the fault is not mentioned.
const AFTER_FAULT_SHARE_MIN: f64 = 0.05;
/// The worst run is mentioned if its share of failures is this many times the share of all runs.
const WORST_RUN_RATIO: f64 = 1.5;

/// When or where facts hold.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Scope {
    /// The whole experiment.
    Experiment,
    /// etcd, as opposed to the application.
    Etcd,
    /// The time of the fault, when later harm was named first.
    DuringFault,
}

/// One thing that a headline says.
#[derive(Debug)]
pub(crate) enum Fact<'a> {
    /// The next fact is the first about this scope.
    Opening(Scope),
    Finding(&'a Finding),
    BeforeFault(Box<Finding>),
    /// Why the preceding finding may be no harm.
    Doubt(&'a Finding),
    Group(GroupFact<'a>),
    /// The lowest and the highest share of failures among the runs.
    SharesByRun((f64, f64)),
    /// The share of requests that were answered only after the fault.
    AnsweredAfterFault(f64),
    /// Two copies count as active because the first did not report otherwise.
    NoStepDown,
    ClosedLoopWaits,
    AppSurvived(Survival<'a>),
    AppPrintedNothing,
    FailedBefore,
    LatencyUnknown,
    NoBaseline,
    NoHarm(Scope),
    NoHarmAfterwards,
    NotRuledOut(BTreeSet<Quantity>),
    LatencyWithin {
        margin: f64,
    },
    /// Throughput and latency of runs that are not compared with anything.
    Levels(Vec<(Quantity, &'a Level)>),
}

/// Returns the facts about a fault. `findings` must be in the order of harm.
pub(crate) fn fault_facts(findings: &[Finding], has_fault: bool) -> Vec<Fact<'_>> {
    let all: Vec<_> = findings.iter().collect();
    let mut facts = if findings.iter().any(|finding| finding.quantity.is_app()) {
        app_facts(&all, has_fault)
    } else {
        etcd_facts(&all, Scope::Experiment, has_fault)
    };
    add_remarks(&mut facts, findings);
    let mut earlier: Vec<_> = findings.iter().filter_map(Finding::before_fault).collect();
    earlier.sort_by_key(|finding| finding.quantity);
    facts.extend(earlier.into_iter().take(HARMS_MAX).map(|finding| Fact::BeforeFault(Box::new(finding))));
    facts
}

/// Returns the facts about runs that have no phases: their harm, if any, and their throughput and latency.
pub(crate) fn whole_run_facts(findings: &[Finding], has_fault: bool) -> Vec<Fact<'_>> {
    let all: Vec<_> = findings.iter().collect();
    let mut facts = harm_facts(&all, Scope::Experiment, has_fault);
    if facts.is_empty() {
        facts.push(Fact::Opening(Scope::Experiment));
    }
    let levels = [Quantity::Throughput, Quantity::Median, Quantity::P99, Quantity::P90]
        .into_iter()
        .filter_map(|quantity| Some((quantity, find(&all, quantity)?.level.as_ref()?)))
        .filter(|(_, level)| !level.has_failed_early());
    facts.push(Fact::Levels(levels.collect()));
    add_remarks(&mut facts, findings);
    facts
}

fn find<'a>(findings: &[&'a Finding], quantity: Quantity) -> Option<&'a Finding> {
    findings.iter().copied().find(|finding| finding.quantity == quantity)
}

/// Adds what is no harm of a fault, but must not be missed.
fn add_remarks<'a>(facts: &mut Vec<Fact<'a>>, findings: &'a [Finding]) {
    let has_hurt_group = findings.iter().any(|finding| finding.is_harm() && finding.split.is_some());
    for finding in findings.iter().filter(|finding| finding.level.is_some()) {
        match (finding.quantity, finding.answer, &finding.split) {
            (Quantity::Alerts, ..) | (Quantity::Snapshots | Quantity::StaleReads, Answer::Worse(_), _) => {
                facts.push(Fact::Finding(finding));
            }
            (_, Answer::CannotTell { doubt: Doubt::NoReference, .. }, Some(split)) if !has_hurt_group => {
                let both = groups::hurt(split, finding).into_iter().chain(groups::others(split));
                facts.splice(..0, both.map(Fact::Group));
            }
            _ => {}
        }
    }
}

/// Leads with wrong answers and the application's outcome.
fn app_facts<'a>(findings: &[&'a Finding], has_fault: bool) -> Vec<Fact<'a>> {
    let (leading, others): (Vec<&Finding>, Vec<&Finding>) =
        findings.iter().partition(|finding| finding.quantity.is_app() || finding.quantity == Quantity::WrongAnswers);
    let mut facts = harm_facts(&leading, Scope::Experiment, has_fault);
    if facts.is_empty() {
        facts.push(Fact::Opening(Scope::Experiment));
    }
    facts.extend(Survival::from_findings(&leading).map(Fact::AppSurvived));
    if find(&leading, Quantity::AppEvents).is_some_and(|events| events.level.is_none()) {
        facts.push(Fact::AppPrintedNothing);
    }
    facts.extend(etcd_facts(&others, Scope::Etcd, has_fault));
    facts
}

fn etcd_facts<'a>(findings: &[&'a Finding], scope: Scope, has_fault: bool) -> Vec<Fact<'a>> {
    let facts = harm_facts(findings, scope, has_fault);
    if facts.is_empty() { facts_without_harm(findings, scope) } else { facts }
}

/// Returns the harm during the fault and after it, the worse period first, and then any suspected harm.
fn harm_facts<'a>(findings: &[&'a Finding], scope: Scope, has_fault: bool) -> Vec<Fact<'a>> {
    let harms = distinct_harms(findings);
    let (late, during): (Vec<&Finding>, Vec<&Finding>) = harms.iter().partition(|finding| is_late(finding));
    let mut facts = Vec::new();
    if harms.first().is_some_and(|worst| is_late(worst)) {
        facts.extend(period_facts(&late, HARMS_MAX));
        if !during.is_empty() {
            facts.push(Fact::Opening(Scope::DuringFault));
        }
        facts.extend(period_facts(&during, 1));
        facts.extend(explain_throughput(findings, &harms));
    } else {
        facts.extend(period_facts(&during, HARMS_MAX));
        facts.extend(explain_throughput(findings, &harms));
        facts.extend(period_facts(&late, 1));
    }
    if has_fault && let Some(suspect) = find_suspect(findings, &harms, during.len() < HARMS_MAX) {
        facts.extend(finding_facts(suspect));
        facts.push(Fact::Doubt(suspect));
    }
    if !facts.is_empty() {
        facts.insert(0, Fact::Opening(scope));
    }
    facts
}

/// Returns the `count` worst harms of a period, and the ones that rank lower but often explain them.
fn period_facts<'a>(harms: &[&'a Finding], count: usize) -> Vec<Fact<'a>> {
    let (worst, rest) = harms.split_at(count.min(harms.len()));
    let explaining = rest.iter().filter(|harm| harm.split.is_some() || harm.quantity == Quantity::MemberAway);
    let election = rest.iter().find(|harm| matches!(harm.quantity, Quantity::LeaderChanges | Quantity::Reelections));
    let mut facts = Vec::new();
    for harm in worst.iter().chain(explaining).chain(election) {
        facts.extend(finding_facts(harm));
        if let Some(split) = &harm.split {
            facts.extend(groups::others(split).into_iter().map(Fact::Group));
        }
    }
    facts
}

/// Returns a finding, with what a reader needs to judge it.
fn finding_facts(finding: &Finding) -> Vec<Fact<'_>> {
    let Some(level) = &finding.level else { return Vec::new() };
    if let Some(split) = &finding.split {
        return groups::hurt(split, finding).into_iter().map(Fact::Group).collect();
    }
    let detail = match finding.quantity {
        Quantity::AppOverlap => Some(Fact::NoStepDown),
        Quantity::FellBehind => Backlog::mean(level.observations.iter().filter_map(|run| run.backlog))
            .filter(|backlog| backlog.after_fault_share >= AFTER_FAULT_SHARE_MIN)
            .map(|backlog| Fact::AnsweredAfterFault(backlog.after_fault_share)),
        quantity if quantity.is_failed_share() && level.range().1 > WORST_RUN_RATIO * level.value => {
            Some(Fact::SharesByRun(level.range()))
        }
        _ => None,
    };
    [Fact::Finding(finding)].into_iter().chain(detail).collect()
}

/// Returns the worst possible harm, if it would be worse than the certain ones or there is room for it.
fn find_suspect<'a>(findings: &[&'a Finding], harms: &[&Finding], has_room: bool) -> Option<&'a Finding> {
    let suspect = findings.iter().find(|finding| {
        finding.is_suspect() && !is_implied(finding, harms) && !is_part_of_recovery(finding, findings)
    })?;
    let is_worst = harms.first().is_none_or(|worst| suspect.quantity < worst.quantity);
    (is_worst || (has_room && suspect.quantity.measure() != Quantity::Slowest)).then_some(suspect)
}

/// Says that an open loop fell behind, or that a closed loop waited for its slow requests.
fn explain_throughput<'a>(findings: &[&'a Finding], harms: &[&Finding]) -> Vec<Fact<'a>> {
    let has_slow_group = harms.iter().any(|harm| harm.quantity == Quantity::GroupMedian);
    let is_total_outage = harms.iter().any(|harm| harm.quantity == Quantity::Failed && harm.severity() == 1.0);
    for finding in findings.iter().filter(|finding| finding.is_harm()) {
        match finding.quantity {
            Quantity::FellBehind if !is_total_outage && !harms.contains(finding) => return finding_facts(finding),
            Quantity::Throughput if has_slow_group => return vec![Fact::ClosedLoopWaits],
            _ => {}
        }
    }
    Vec::new()
}

fn facts_without_harm<'a>(findings: &[&'a Finding], scope: Scope) -> Vec<Fact<'a>> {
    let mut facts = vec![Fact::Opening(scope)];
    if let Some(failed) = find(findings, Quantity::Failed).filter(|failed| failed.severity() > 0.0) {
        facts.extend(finding_facts(failed));
        if failed.answer == Answer::cannot_tell(Doubt::FailedBefore) {
            facts.push(Fact::FailedBefore);
        }
        return facts;
    }
    let Some(median) = find(findings, Quantity::Median).filter(|median| median.level.is_some()) else {
        facts.push(Fact::LatencyUnknown);
        if find(findings, Quantity::MedianAfter).is_some_and(|after| after.ratio.is_some()) {
            facts.push(Fact::NoHarmAfterwards);
        }
        return facts;
    };
    let compared = findings.iter().filter(|finding| finding.ratio.is_some() || finding.quantity == Quantity::Failed);
    let open = undecided(compared.copied());
    match median.answer {
        Answer::CannotTell { doubt: Doubt::NoReference, .. } => {
            facts.extend(finding_facts(median));
            facts.push(Fact::NoBaseline);
            facts
        }
        _ if !open.is_empty() => vec![Fact::NoHarm(scope), Fact::NotRuledOut(open)],
        Answer::Unchanged { margin, .. } => vec![Fact::NoHarm(scope), Fact::LatencyWithin { margin }],
        _ => vec![Fact::NoHarm(scope)],
    }
}
