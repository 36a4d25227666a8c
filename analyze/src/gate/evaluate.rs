//! Applies rules to runs: reads the observed values, resolves the limits and decides.
//!
//! Every value is treated as a range: a lower bound, which results from operations without an answer, as everything
//! from there on, and an interval that has to keep the limit as everything within it. A rule passes where all values of
//! the range keep the limit, fails where none does, and otherwise cannot be decided. Neither can a rule without a
//! value. So one rule serves exact values, bounds and intervals.
//!
//! Repeats pass together only where each of them could be judged and was observed to its end. A latency of acknowledged
//! operations passes only where the unacknowledged ones could not have been this quantile.

mod app;
mod health;
mod pooled;
mod readings;
mod references;

use std::collections::HashMap;

use run_folder::Label;
use run_folder::manifest::Role;

use super::rule::{Limit, Of, Op, Quantity, Reference, Rule, Source, Unit};
use crate::load::Factors;
use crate::numbers::number;
use crate::tables::delta::{IntervalKind, Measured};
use crate::tables::group_by::{group_items, keys};
use crate::tables::recovery::RecoveryRow;
use crate::tables::table_row::{enum_cells, table_row};
use crate::{Error, Result};

pub(crate) use health::Health;
use pooled::{pooled, recovered};
use readings::Level;
use references::References;

/// The result of a rule for a run, or for several repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Pass,
    CannotTell,
    Fail,
}

impl Verdict {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::CannotTell => "cannot tell",
            Self::Fail => "fail",
        }
    }

    /// Combines several verdicts: `fail` where one fails, `pass` where all pass.
    pub(crate) fn overall(verdicts: impl IntoIterator<Item = Self>) -> Self {
        verdicts.into_iter().max().unwrap_or(Self::CannotTell)
    }
}

/// A run that is in the scope of rules but cannot be judged, such as one that failed. It gets the verdict "cannot
/// tell", because a gate must not pass only because the run that would have failed it is missing.
#[derive(Debug, Clone)]
pub(crate) struct Absent {
    pub(crate) run: String,
    pub(crate) factors: Factors,
    /// The reason, as in `the run failed: fault not confirmed`.
    pub(crate) why: String,
}

enum_cells!(Verdict);

table_row! {
    /// The result of a rule for a run, or for the repeats of a label.
    pub(crate) struct GateRow {
        rule: String, "text", "the rule's name; its text where it has none";
        text: String, "text", "the rule's text";
        of: Of, "text", "run or label: what it was held against";
        run: Option<String>, "text",
            "name of the run folder; null where repeats were judged together, or there was no run";
        label: Option<String>, "text", "the label; null where there was no run";
        runs: u64, "count", "runs that were judged together";
        leader_changes: u64, "count", "changes of leader after time 0, over all runs of the row";
        kind: Option<&'static str>, "text", "kind of operation that the rule names; null for all together";
        phase: &'static str, "text", "phase that the rule is about";
        observed: Option<f64>, "number",
            "the value, in unit; of repeats the geometric mean, of counts the mean, of shares over all operations together, \
             of the cluster's health the worst";
        observed_is_bound: Option<bool>, "yes/no", "whether the value is only known to be at least that much";
        observed_low: Option<f64>, "number", "lower end of its 95 % interval, in unit; null where there is none";
        observed_high: Option<f64>, "number", "upper end likewise";
        interval: Option<IntervalKind>, "text", "between-run (over repeats) or within-run";
        op: Op, "text", "<=, <, >=, > or ==";
        limit: Option<f64>, "number", "the limit, in unit; null where what it is relative to is missing";
        limit_factor: Option<f64>, "factor", "how many times what it is relative to; null where it is a number";
        limit_of: Option<Reference>, "text", "what it is relative to: before, during, after, all or baseline";
        unit: Unit, "text", "ms, s, ops/s, share, operations or events";
        sure: bool, "yes/no", "whether the whole interval has to keep the limit";
        verdict: Verdict, "text", "pass, fail or cannot tell";
        why: Option<String>, "text", "what a reader should know about the verdict";
        observed_at_most: Option<f64>, "number", "upper edge of the histogram bucket that holds the value, in unit; else null";
    }
}

impl Rule {
    /// Whether the rule applies to runs with these factors. Without labels, a rule about the effect of a fault applies
    /// to runs with a fault except controls, and any other rule to every run.
    pub(crate) fn takes(&self, factors: &Factors) -> bool {
        if !self.runs.is_empty() {
            let label = Label::new(&factors.label);
            return label.is_ok_and(|label| self.runs.iter().any(|pattern| pattern.matches(&label)));
        }
        let is_experiment = factors.fault.is_some() && factors.role == Role::Experiment;
        factors.role != Role::Capacity && (is_experiment || !self.condition.needs_fault())
    }
}

/// Applies every rule to the runs.
///
/// `runs` are those to judge and those that they are compared with, see [`Measured::is_shown`]; `recoveries` has the
/// [`crate::tables::recovery::rows`] of each run to judge, by run, and is needed for rules about recovery; `absent` are runs that
/// cannot be judged, for which no rule passes. `health`, by run, is needed for rules about the cluster.
pub(crate) fn judge(
    rules: &[Rule],
    runs: &[Measured],
    recoveries: &HashMap<String, Vec<RecoveryRow>>,
    health: &HashMap<String, Health>,
    absent: &[Absent],
) -> Result<Vec<GateRow>> {
    let mut references = References::of(runs, recoveries, health)?;
    let mut shown: Vec<&Measured> = runs.iter().filter(|run| run.is_shown).collect();
    shown.sort_by(|a, b| a.factors.reading_order(&b.factors).then_with(|| a.run.cmp(&b.run)));
    let mut judged = Vec::new();
    for rule in rules {
        let before = judged.len();
        references.turn_to(rule)?;
        for group in groups(rule, &shown)? {
            judged.push(judge_group(rule, &group, &references)?);
        }
        for run in absent.iter().filter(|run| rule.takes(&run.factors)) {
            judged.push(GateRow {
                run: Some(run.run.clone()),
                label: Some(run.factors.label.clone()),
                runs: 1,
                ..nothing(rule, run.why.clone())
            });
        }
        if judged.len() == before {
            judged.push(nothing(rule, no_run(rule, &shown)));
        }
    }
    Ok(judged)
}

/// Groups the runs that a rule applies to: single runs, or the repeats of a label. Runs with and without a leader
/// change are never pooled.
fn groups<'a>(rule: &Rule, shown: &[&'a Measured]) -> Result<Vec<Vec<&'a Measured>>> {
    let runs: Vec<&Measured> = shown.iter().copied().filter(|run| rule.takes(&run.factors)).collect();
    if rule.of == Of::Run {
        return Ok(runs.into_iter().map(|run| vec![run]).collect());
    }
    let keys = keys!(&runs, |run| {
        "condition" => run.factors.condition.as_str(),
        "leader_changed" => run.leader_changes > 0,
    })?;
    Ok(group_items(&runs, &keys)?)
}

/// Returns the row of a rule that could not be applied.
fn nothing(rule: &Rule, why: String) -> GateRow {
    let quantity = &rule.condition.quantity;
    let (limit_factor, limit_of) = match rule.condition.limit {
        Limit::Number(_) => (None, None),
        Limit::Relative { factor, to } => (Some(factor), Some(to)),
    };
    GateRow {
        rule: rule.name.clone(),
        text: rule.text.clone(),
        of: rule.of,
        run: None,
        label: None,
        runs: 0,
        leader_changes: 0,
        kind: quantity.kind,
        phase: quantity.phase.as_str(),
        observed: None,
        observed_is_bound: None,
        observed_at_most: None,
        observed_low: None,
        observed_high: None,
        interval: None,
        op: rule.condition.op,
        limit: None,
        limit_factor,
        limit_of,
        unit: quantity.unit,
        sure: rule.is_sure,
        verdict: Verdict::CannotTell,
        why: Some(why),
    }
}

/// Explains why there is no run to apply a rule to.
fn no_run(rule: &Rule, shown: &[&Measured]) -> String {
    const LABELS: usize = 5;
    let mut labels: Vec<&str> = shown.iter().map(|run| run.factors.label.as_str()).collect();
    labels.dedup();
    let more = if labels.len() > LABELS { ", ..." } else { "" };
    labels.truncate(LABELS);
    let there = match labels.is_empty() {
        true => "there is none".to_owned(),
        false => format!("there are {}{more}", labels.join(", ")),
    };
    match rule.runs.is_empty() {
        true => format!("no selected run has a fault and is no control; {there}"),
        false => {
            let patterns: Vec<&str> = rule.runs.iter().map(|pattern| pattern.as_str()).collect();
            format!("no selected run has a label as in runs = {}; {there}", patterns.join(", "))
        }
    }
}

fn judge_group(rule: &Rule, group: &[&Measured], references: &References<'_>) -> Result<GateRow> {
    let first = group[0];
    let is_by_run = rule.of == Of::Run;
    let named = |why: String| GateRow {
        run: is_by_run.then(|| first.run.clone()),
        label: Some(first.factors.label.clone()),
        runs: group.len() as u64,
        leader_changes: group.iter().map(|run| run.leader_changes as u64).sum(),
        ..nothing(rule, why)
    };
    let pooled = match rule.condition.quantity.source {
        Source::Health(metric) => {
            return match health::judge(rule, metric, group, references, named(String::new())) {
                Err(Error::Nothing(why)) => Ok(named(why.to_string())),
                judged => judged,
            };
        }
        Source::Recovery => recovered(rule, group, references),
        Source::Summary | Source::NotOkShare => pooled(rule, group, references),
    };
    let pooled = match pooled {
        Ok(pooled) => pooled,
        Err(Error::Nothing(why)) => return Ok(named(why.to_string())),
        Err(error) => return Err(error),
    };
    let factor = match rule.condition.limit {
        Limit::Number(_) => 1.0,
        Limit::Relative { factor, .. } => factor,
    };
    let (limit, is_limit_bound) = match (rule.condition.limit, pooled.reference) {
        (Limit::Number(limit), _) => (limit, false),
        (Limit::Relative { .. }, Some(reference)) => (factor * reference.value, reference.is_bound),
        (Limit::Relative { .. }, None) => return Ok(named("nothing to compare with".to_owned())),
    };
    let interval = match pooled.interval {
        Some((low, high)) => Some((low, high, IntervalKind::BetweenRun)),
        None if group.len() == 1 => references.interval(rule, first, pooled.reference),
        None => None,
    };
    let level = pooled.level;
    let value = match interval.filter(|_| rule.is_sure) {
        Some((low, high, _)) => (low, if level.is_bound { f64::INFINITY } else { high }),
        None => (level.value, if level.is_bound { f64::INFINITY } else { level.value }),
    };
    let limits = (limit, if is_limit_bound { f64::INFINITY } else { limit });
    let is_unsure = rule.is_sure && !matches!(interval, Some((.., IntervalKind::BetweenRun)));
    let verdict = match decide(rule.condition.op, value, limits) {
        _ if is_unsure => Verdict::CannotTell,
        Verdict::Pass if pooled.doubt.is_some() => Verdict::CannotTell,
        verdict => verdict,
    };
    let why = match verdict {
        _ if is_unsure && group.len() == 1 => Some("sure takes repeats, and this is one run".to_owned()),
        _ if is_unsure => Some("the repeats have no interval".to_owned()),
        Verdict::CannotTell if pooled.doubt.is_some() => pooled.doubt,
        Verdict::CannotTell if level.is_bound || is_limit_bound => {
            let why = match rule.condition.quantity.source {
                Source::Recovery => "it was not seen to end",
                _ => "some operations had no answer",
            };
            Some(format!("{why}, so that there is a lower bound only, which does not decide"))
        }
        Verdict::CannotTell => Some("the limit lies within the 95 % interval".to_owned()),
        Verdict::Fail if limit > 0.0 && level.value > 0.0 => Some(how_far(rule.condition.op, level, limit)),
        Verdict::Fail => None,
        Verdict::Pass => left_out_by(&rule.condition.quantity, level),
    };
    Ok(GateRow {
        observed: Some(level.value),
        observed_is_bound: Some(level.is_bound),
        observed_low: interval.map(|(low, ..)| low),
        observed_high: interval.map(|(_, high, _)| high),
        interval: interval.map(|(.., kind)| kind),
        limit: Some(limit),
        verdict,
        why,
        ..named(String::new())
    })
}

/// Decides a rule; `value` and `limit` are ranges that contain the true values.
fn decide(op: Op, value: (f64, f64), limit: (f64, f64)) -> Verdict {
    if op == Op::Equal {
        return decide(Op::AtMost, value, limit).max(decide(Op::AtLeast, value, limit));
    }
    let (best, worst) = match op.is_upper() {
        true => ((value.0, limit.1), (value.1, limit.0)),
        false => ((value.1, limit.0), (value.0, limit.1)),
    };
    if op.holds(worst.0, worst.1) {
        Verdict::Pass
    } else if op.holds(best.0, best.1) {
        Verdict::CannotTell
    } else {
        Verdict::Fail
    }
}

fn how_far(op: Op, level: Level, limit: f64) -> String {
    let times = number(level.value / limit);
    let at_least = if level.is_bound { "at least " } else { "" };
    match op {
        Op::AtMost | Op::Below => format!("{at_least}x{times} the limit"),
        Op::AtLeast | Op::Above => format!("x{times} of what it should be at least"),
        Op::Equal => format!("{at_least}x{times} the expected value"),
    }
}

/// Explains how many operations a latency that keeps its limit does not cover.
fn left_out_by(quantity: &Quantity, level: Level) -> Option<String> {
    let is_over_ok = quantity.unit == Unit::Ms && !quantity.column.starts_with("response_due");
    (is_over_ok && level.not_ok > 0)
        .then(|| format!("over acknowledged operations; {} of {} were not, see response_due", level.not_ok, level.due))
}
