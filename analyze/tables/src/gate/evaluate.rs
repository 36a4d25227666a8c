//! Applies rules to runs: reads the observed values, resolves the limits and decides.
//!
//! `requests`, `recovery` and `health` read a rule's quantity, and `decision` compares it with the limit. Later steps can
//! only withdraw or correct that verdict: see `judge_group`.
//!
//! A rule passes only if the data cover it: every run that it applies to or compares with is there, and was recorded for
//! long enough.

mod app;
mod clients;
mod decision;
mod evidence;
mod health;
mod recovery;
mod requests;

use std::collections::HashMap;

use analyze_measure::model::{Analysis, Need, Needs, Pooling, RunAnalysis};
use analyze_measure::per_run::factors::ExperimentColumns;
use analyze_measure::table_row::{enum_cells, table_row};
use analyze_read::load::Entry;
use findings::recording::ReferenceTime;
use findings::text::interference::describe_runs;
use findings::{HeldBack, IntervalKind, Quantity, Subject};
use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::rule::{Limit, Of, Op, Reference, Rule, Source, Unit};

/// The quantities that count requests by their outcome.
const OUTCOMES: [Quantity; 6] = [
    Quantity::FAILED,
    Quantity::OK_COUNT,
    Quantity::FAILED_COUNT,
    Quantity::NOT_APPLIED_COUNT,
    Quantity::UNKNOWN_COUNT,
    Quantity::UNSENT_COUNT,
];

/// A value, or the reason why there is none.
type Reading<T> = Result<T, String>;

/// The result of a rule for a run, or for several repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The rule holds.
    Pass,
    /// The data do not decide.
    CannotTell,
    /// The rule is broken.
    Fail,
}

impl Verdict {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::CannotTell => "cannot tell",
            Self::Fail => "fail",
        }
    }

    /// Combines several verdicts: `fail` where one fails, `pass` where all pass.
    pub fn overall(verdicts: impl IntoIterator<Item = Self>) -> Self {
        verdicts.into_iter().max().unwrap_or(Self::CannotTell)
    }
}

enum_cells!(Verdict);

table_row! {
    /// The result of a rule for a run, or for the repeats of a label.
    pub struct GateRow {
        rule: String, "text", "the rule's name, or its text if it has no name";
        text: String, "text", "the rule's text";
        of: Of, "text", "what the rule was evaluated on: run (a single run) or label (all its repeats together)";
        run: Option<String>, "text",
            "name of the run folder; null if repeats were evaluated together, or no run matched";
        label: Option<String>, "text", "the label; null if no run matched";
        runs: u64, "count", "number of runs evaluated together";
        leader_changes: u64, "count", "leader changes after the warm-up, over all runs in the row";
        kind: Option<&'static str>, "text", "operation kind that the rule applies to; null for all kinds combined";
        phase: &'static str, "text", "phase that the rule applies to: before, during or after the fault, or all";
        observed: Option<f64>, "number",
            "the observed value, in the row's unit. Repeats are pooled as in the verdict, except that rules on \
             outages, the cluster's health and applications use the worst run";
        observed_is_bound: Option<bool>, "yes/no", "whether the observed value is only a lower bound";
        observed_low: Option<f64>, "number",
            "lower bound of the observed value's 95 % interval; null if there is no interval";
        observed_high: Option<f64>, "number",
            "upper bound of the observed value's 95 % interval; null if there is no interval";
        interval: Option<IntervalKind>, "text",
            "type of the 95 % interval: between-run (over repeats) or within-run (from one run)";
        op: Op, "text", "the rule's comparison operator: <=, <, >=, > or ==";
        limit: Option<f64>, "number",
            "the rule's limit, in the row's unit; null if it is relative to a value that was not measured";
        limit_factor: Option<f64>, "factor",
            "multiplier of a relative limit, such as 3 in \"3 * before\"; null for an absolute limit";
        limit_of: Option<Reference>, "text",
            "what the limit is relative to: a phase (before, during, after or all), or \"baseline\" for the baseline \
             runs";
        unit: Unit, "text", "unit of the observed value and the limit: ms, s, ops/s, share, operations or events";
        sure: bool, "yes/no", "whether the whole confidence interval must satisfy the limit";
        verdict: Verdict, "text", "result of the rule: \"pass\", \"fail\" or \"cannot tell\"";
        why: Option<String>, "text", "explanation of the verdict";
        observed_at_most: Option<f64>, "number",
            "upper bound of the observed value if only a range is known, such as a histogram bucket";
        interference: Option<String>, "text",
            "load of other programs that may have distorted the runs or their baselines";
        held_back: Option<String>, "text",
            "how the recorder's limit on requests in flight delayed requests, if it did; it never changes the verdict";
        experiment: ExperimentColumns;
        member: Option<String>, "text",
            "the member whose pinned clients the row's numbers describe, because their verdict is worse than that of \
             all clients; otherwise null";
    }
}

impl GateRow {
    /// Withdraws the verdict. The numbers stay.
    fn undecided(self, why: String) -> Self {
        Self { verdict: Verdict::CannotTell, why: Some(why), ..self }
    }
}

impl Rule {
    /// Whether the rule applies to a run with these labels. If it has no patterns in `runs`, a rule about the effect of a
    /// fault applies to experiments, and any other rule also to baselines and controls.
    fn takes(&self, labels: &[String], role: Role) -> bool {
        if self.runs.is_empty() {
            role == Role::Experiment || (role != Role::Capacity && !self.condition.needs_fault())
        } else {
            self.runs.iter().any(|pattern| pattern.matches_any(labels))
        }
    }
}

/// An experiment without a fault has no effect to judge, so rules treat it as a baseline. A missing run keeps the role
/// that was planned, because its fault may be unknown.
fn role_for_rules(run: &RunAnalysis) -> Role {
    let factors = &run.factors;
    if factors.role == Role::Experiment && factors.fault.is_none() { Role::Baseline } else { factors.role }
}

/// Returns what the rules need of the model.
pub fn needs(rules: &[Rule]) -> Needs {
    let mut needs = Needs::new(&[Need::MissingRuns, Need::Summary]);
    for rule in rules {
        let quantity = rule.condition.operand.quantity;
        let is_relative = matches!(rule.condition.limit, Limit::Relative { .. });
        match rule.condition.operand.source() {
            Source::Summary => {
                needs.parts.extend([Need::ClosedLoop, Need::LogGaps]);
                if is_relative {
                    needs.parts.extend([Need::Intervals, Need::Undisturbed]);
                }
                if is_relative && quantity.subject == Subject::SentRequests {
                    needs.parts.push(Need::ServiceIntervals);
                }
            }
            Source::Recovery => needs.parts.extend([Need::Recovery, Need::RecoveryByKind]),
            Source::Health => needs.parts.push(health::need(quantity)),
        }
        if let Limit::Relative { to: Reference::Baseline, .. } = rule.condition.limit {
            needs.parts.push(Need::References);
        }
    }
    needs.parts.sort_unstable();
    needs.parts.dedup();
    needs
}

/// Applies every rule to the selected runs. A missing run gets "cannot tell", because it may be the one that fails.
pub fn judge(rules: &[Rule], analysis: &Analysis, entries: &[Entry]) -> Vec<GateRow> {
    let labels: HashMap<_, _> = entries.iter().map(|entry| (entry.folder.name(), entry.labels())).collect();
    let by_run = analysis.repeats(Pooling::Run);
    let by_label = analysis.repeats(Pooling::Repeats);
    let mut rows = Vec::new();
    for rule in rules {
        let earlier = rows.len();
        for group in if rule.of == Of::Run { &by_run } else { &by_label } {
            if group.iter().any(|run| rule.takes(&labels[run.name()], role_for_rules(run))) {
                rows.push(judge_group(rule, group, analysis));
            }
        }
        let missing = analysis.missing().iter().filter(|run| run.is_selected);
        for run in missing.filter(|run| run.labels.is_empty() || rule.takes(&run.labels, run.role)) {
            rows.push(GateRow {
                run: run.name.clone(),
                label: run.labels.first().cloned(),
                runs: 1,
                experiment: ExperimentColumns { sweep: run.sweep.clone(), ..ExperimentColumns::default() },
                ..undecided_row(rule, run.reason.clone())
            });
        }
        if rows.len() == earlier {
            rows.push(undecided_row(rule, no_run(rule, analysis)));
        }
    }
    rows
}

/// Returns the row of a rule that could not be applied.
pub fn undecided_row(rule: &Rule, why: String) -> GateRow {
    let operand = &rule.condition.operand;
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
        kind: operand.kind,
        phase: operand.phase.as_str(),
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
        unit: operand.unit(),
        sure: rule.is_sure,
        verdict: Verdict::CannotTell,
        why: Some(why),
        interference: None,
        held_back: None,
        member: None,
        experiment: ExperimentColumns::default(),
    }
}

fn no_baseline(run: &RunAnalysis) -> String {
    format!(
        "no baseline{}: record a run without a fault, with the same workload and cluster, in the same sweep (or the same \
         folder if there is no sweep); runs with an election are not used",
        run.describe_unused_baseline()
    )
}

/// Explains why a percentile that is only the slowest request cannot pass a rule.
fn too_few_requests(count: u64, phase: Phase) -> String {
    let when = if phase == Phase::All { String::new() } else { format!(" {} the fault", phase.as_str()) };
    format!("too few requests for this percentile (only {count}{when}); record more, or use a lower percentile")
}

/// Explains why there is no run to apply a rule to.
fn no_run(rule: &Rule, analysis: &Analysis) -> String {
    const LABELS: usize = 5;
    let mut labels: Vec<&str> = analysis.selected().map(|run| run.factors.label.as_str()).collect();
    labels.dedup();
    let more = if labels.len() > LABELS { ", ..." } else { "" };
    labels.truncate(LABELS);
    let selection = if labels.is_empty() {
        "the selection is empty".to_owned()
    } else {
        format!("selected labels: {}{more}", labels.join(", "))
    };
    if rule.runs.is_empty() {
        return format!("no selected run has a fault that is expected to have an effect; {selection}");
    }
    let patterns: Vec<&str> = rule.runs.iter().map(|pattern| pattern.as_str()).collect();
    format!("no selected run has a label that matches runs = {}; {selection}", patterns.join(", "))
}

/// Decides a rule for a run or for repeats, and then checks whether the data can carry that verdict.
fn judge_group(rule: &Rule, group: &[&RunAnalysis], analysis: &Analysis) -> GateRow {
    let mut used = group.to_vec();
    if let Limit::Relative { to: Reference::Baseline, .. } = rule.condition.limit {
        used.extend(analysis.all_baselines(group));
    }
    let blank = describe_group(rule, group, &used);
    let evaluated = evaluate(rule, group, analysis, &blank, ReferenceTime::Measured);
    let row = reject_unmeasured(rule, &used, evaluated).unwrap_or_else(|why| blank.undecided(why));

    if row.verdict != Verdict::CannotTell
        && is_about_phases(rule)
        && let Some(why) = group.iter().find_map(|run| run.listed.manifest.may_be_starts())
    {
        // The imported requests may be in the wrong phases.
        return row.undecided(why.to_owned());
    }
    if row.verdict == Verdict::Pass
        && let Some(why) = find_missing_data(rule, group, analysis)
    {
        return row.undecided(why);
    }
    // Disturbances and gaps in a log may still withdraw a pass, or explain a failure.
    evidence::review(rule, group, analysis, row)
}

/// Returns a row that names the runs, but has no result yet. `used` also has the baselines that the rule compares with.
fn describe_group(rule: &Rule, group: &[&RunAnalysis], used: &[&RunAnalysis]) -> GateRow {
    let manifests: Vec<_> = used.iter().map(|run| &run.listed.manifest).collect();
    GateRow {
        run: (rule.of == Of::Run).then(|| group[0].name().to_owned()),
        label: Some(group[0].factors.label.clone()),
        experiment: (&group[0].experiment).into(),
        runs: group.len() as u64,
        leader_changes: group.iter().map(|run| run.leader_changes.len() as u64).sum(),
        interference: describe_runs(&manifests, "run"),
        held_back: HeldBack::sum(used.iter().filter_map(|run| run.listed.held_back)).map(|held| held.to_string()),
        ..undecided_row(rule, String::new())
    }
}

/// Discards a result that rests on something that the files of an imported run do not record.
fn reject_unmeasured(rule: &Rule, used: &[&RunAnalysis], evaluated: Reading<GateRow>) -> Reading<GateRow> {
    match used.iter().find_map(|run| find_unmeasured(rule, &run.listed.manifest)) {
        // The failures that were recorded can still break a limit.
        Some(_) if evaluated.as_ref().is_ok_and(|row| has_too_many_failures(rule, row)) => evaluated,
        Some(what) => Err(format!("not measured: the imported files do not record {what}")),
        None => evaluated,
    }
}

/// Completes `row` with the value, the limit and the verdict. A relative rule first uses all the time of its reference. If
/// that was disturbed, [`evidence::review`] asks again with only its undisturbed `time`.
fn evaluate(
    rule: &Rule,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    row: &GateRow,
    time: ReferenceTime,
) -> Reading<GateRow> {
    match rule.condition.operand.source() {
        Source::Health => health::judge(rule, group, analysis, row.clone(), time),
        Source::Recovery => Ok(recovery::pool(rule, group)?.judge(rule, row.clone())),
        Source::Summary => requests::judge(rule, group, analysis, row, time),
    }
}

/// Whether the result of a rule depends on when requests were made.
fn is_about_phases(rule: &Rule) -> bool {
    rule.condition.operand.phase != Phase::All
        || matches!(rule.condition.limit, Limit::Relative { to: Reference::Phase(_), .. })
        || rule.condition.operand.source() == Source::Recovery
}

/// Returns what a rule needs, but the files of an imported run lack.
fn find_unmeasured(rule: &Rule, manifest: &Manifest) -> Option<&'static str> {
    let operand = &rule.condition.operand;
    let quantity = operand.quantity;
    let needs_times = quantity == Quantity::THROUGHPUT || operand.source() == Source::Recovery;
    if OUTCOMES.contains(&quantity) && !manifest.has_all_failures() {
        Some("all failed requests")
    } else if matches!(quantity, Quantity::NOT_APPLIED_COUNT | Quantity::UNSENT_COUNT) && manifest.imported.is_some() {
        Some("how requests failed; use error_rate")
    } else if quantity == Quantity::THROUGHPUT && !manifest.knows("clock.workload_end_ns") {
        Some("the length of the run")
    } else if needs_times && is_about_phases(rule) && !manifest.knows("operations.end_ns") {
        Some("the times of requests")
    } else {
        None
    }
}

fn has_too_many_failures(rule: &Rule, row: &GateRow) -> bool {
    let is_about_failures =
        matches!(rule.condition.operand.quantity, Quantity::FAILED | Quantity::FAILED_COUNT | Quantity::UNKNOWN_COUNT);
    is_about_failures && row.verdict == Verdict::Fail && row.limit_of.is_none() && row.observed > row.limit
}

/// Returns missing data that could change the result of a rule for these runs.
fn find_missing_data(rule: &Rule, group: &[&RunAnalysis], analysis: &Analysis) -> Option<String> {
    let mut used: Vec<_> = group.iter().map(|&run| (run, rule.condition.operand.phase)).collect();
    match rule.condition.limit {
        Limit::Number(_) => {}
        Limit::Relative { to: Reference::Phase(phase), .. } => used.extend(group.iter().map(|&run| (run, phase))),
        Limit::Relative { to: Reference::Baseline, .. } => {
            if let Some(baseline) = analysis.missing().iter().find(|run| run.may_be_baseline_of(&group[0].factors)) {
                return Some(format!("a baseline run that the limit depends on is missing ({})", baseline.reason));
            }
            used.extend(analysis.all_baselines(group).into_iter().map(|run| (run, Phase::All)));
        }
    }
    if let Some((run, _)) = used.into_iter().find(|(run, phase)| !run.covers(*phase)) {
        return analysis.describe_gaps(&[run], Pooling::Run);
    }
    let unsampled = group.iter().find(|run| run.gaps.unsampled.overlaps(0, run.info.phases.end_ns()));
    if let Some(run) = unsampled.filter(|run| group.len() > 1 && !run.has_leader_change()) {
        return Some(format!(
            "{} has gaps in its metrics that could hide an election, so the repeats cannot be pooled",
            run.name()
        ));
    }
    if rule.of == Of::Run {
        return None;
    }
    // A rule on a label is about all its planned repeats, even if only some were named.
    analysis.describe_missing_repeats(group).or_else(|| {
        let mut planned = analysis.missing().iter().filter(|run| run.sweep.is_some());
        let repeat = planned.find(|run| run.may_repeat(&group[0].factors))?;
        Some(format!("a repeat is missing ({})", repeat.reason))
    })
}

/// Reads each run. Returns the values that exist, and why the others do not; fails if there is none.
fn read_each<'a, T>(
    group: &[&'a RunAnalysis],
    read: impl Fn(&'a RunAnalysis) -> Reading<T>,
) -> Reading<(Vec<T>, Option<String>)> {
    let mut values = Vec::new();
    let mut reasons = Vec::new();
    for run in group {
        match read(run) {
            Ok(value) => values.push(value),
            Err(why) => reasons.push(if group.len() > 1 { format!("{}: {why}", run.name()) } else { why }),
        }
    }
    if values.is_empty() {
        return Err(reasons.swap_remove(0));
    }
    Ok((
        values,
        reasons.first().map(|first| format!("{} of {} runs cannot be evaluated: {first}", reasons.len(), group.len())),
    ))
}
