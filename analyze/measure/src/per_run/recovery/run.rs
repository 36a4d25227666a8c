//! Computes the recovery of one run.

use analyze_read::load::RunInfo;
use findings::members::Member;
use findings::recovery::series::{self, Area, Level};
use findings::recovery::{NEVER_NS, NamedRecovery, OtherRecoveries, Recovery, Responses, Timeline, caught_up};
use polars::prelude::*;
use run_folder::phases::{Phase, Phases, Window};
use stats::sorted::bucket_sort;

use super::backlog::Backlog;

use super::{Context, Levels, RecoveryRow, RecoveryTime, Rule};
use crate::per_run::writes::is_write;
use crate::per_run::{KindDetail, Operation, fold_by_kind, seconds};

/// Returns the recovery of one run: a row for each kind of operation, and one for `all` of them where there are several
/// kinds. `operations` has the columns [`super::COLUMNS_NEEDED`].
pub fn rows(
    operations: &DataFrame,
    facts: &RunInfo,
    context: &Context<'_>,
    rule: &Rule,
) -> PolarsResult<Vec<RecoveryRow>> {
    let caught_up = caught_up(context.leadership, &facts.phases, &facts.members, rule);
    let kinds = kinds(operations, context.kinds, context.members)?;
    let total = kinds.last().map(|(kind, _)| kind.clone());
    let row = |(kind, taken): (String, Taken)| {
        let mut row = RecoveryRow {
            run: facts.run.clone(),
            label: context.factors.label.clone(),
            factors: context.factors.clone(),
            is_total: total.as_ref() == Some(&kind),
            kind,
            leader_changes: context.leader_changes as u64,
            dipped: None,
            recovery: None,
            first_write: None,
            response_p50_recovery: None,
            response_p99_recovery: None,
            backlog_drained: None,
            member_caught_up: None,
            watch_recovery: None,
            lease_recovery: None,
            levels: Levels::default(),
            unavailable_censored: None,
            longest_gap_from_s: None,
            longest_gap_phase: None,
            longest_gap_censored: None,
            slowest_member: caught_up.as_ref().and_then(|slowest| slowest.name.clone()),
            why: None,
            clients: None,
        };
        row.measure(&taken, facts, context, rule);
        // Nothing was recorded after a fault that lasts to the end.
        row.member_caught_up = row.levels.observed_s.and(caught_up.as_ref()).map(|slowest| slowest.time);
        row
    };
    Ok(kinds.into_iter().map(row).collect())
}

/// Throughput after the beginning of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::per_run) enum SinceInjection {
    /// There were no two low bins in a row; a single one may be normal variation.
    NotLow,
    /// It had recovered at this time, in nanoseconds after time 0.
    Back(i64),
    /// No recovery was observed; no bin was low from this time on.
    NotBack(i64),
    /// The recovery is unknown for this reason.
    Unknown(&'static str),
}

/// Returns when throughput over all kinds had recovered, starting with the first two low bins in a row after the
/// fault's beginning.
pub(in crate::per_run) fn since_injection(
    operations: &DataFrame,
    facts: &RunInfo,
    rule: &Rule,
) -> PolarsResult<SinceInjection> {
    let Some(window) = facts.phases.window() else { return Ok(SinceInjection::Unknown(Recovery::NO_FAULT)) };
    let taken = kinds(operations, KindDetail::Total, &[])?.pop().map(|(_, taken)| taken).unwrap_or_default();
    let acknowledged_ns = &taken.timeline.acknowledged_ns;
    let end_ns = facts.phases.end_ns();
    let Some(level) = Level::before(acknowledged_ns, window.from_ns, rule) else {
        return Ok(SinceInjection::Unknown(Recovery::NO_BEFORE));
    };
    let bins: Vec<bool> = level.bins(acknowledged_ns, window.from_ns, end_ns).map(|ops| level.is_low(ops)).collect();
    let Some(bin) = bins.windows(2).position(|pair| pair[0] && pair[1]) else { return Ok(SinceInjection::NotLow) };
    Ok(match level.held(acknowledged_ns, window.from_ns + bin as i64 * level.bin_ns, end_ns) {
        Ok(at_ns) => SinceInjection::Back(at_ns),
        Err(since_ns) => SinceInjection::NotBack(since_ns),
    })
}

/// The operations of one kind, each list in ascending order.
#[derive(Debug, Clone, Default)]
pub(super) struct Taken {
    /// When operations became due.
    pub(super) due_ns: Vec<i64>,
    /// When operations ended, with any outcome.
    pub(super) ended_ns: Vec<i64>,
    pub(super) timeline: Timeline,
    /// Start and end of acknowledged writes, by end.
    pub(super) written_ns: Vec<(i64, i64)>,

    /// Whether some of them are writes.
    pub(super) has_writes: bool,
}

impl Taken {
    fn add(&mut self, operation: &Operation<'_>) {
        let Operation { intended_ns, start_ns, end_ns, .. } = *operation;
        let is_write = is_write(operation.kind);
        self.has_writes |= is_write;
        self.ended_ns.push(end_ns);
        self.timeline.add(operation.asked(usize::MAX).unwrap_or(usize::MAX), operation.timing());
        if operation.is_ok() {
            self.written_ns.extend(is_write.then_some((start_ns.unwrap_or(intended_ns), end_ns)));
        }
    }

    fn ops_per_s_before(&self, phases: &Phases) -> Option<f64> {
        let arrivals = self.timeline.acknowledged_ns.iter().filter_map(|&end_ns| phases.response_phase(end_ns));
        Some(arrivals.filter(|&phase| phase == Phase::Before).count() as f64 / phases.length_s(Phase::Before)?)
    }

    fn sort(&mut self) {
        bucket_sort(&mut self.ended_ns, |&end_ns| end_ns);

        bucket_sort(&mut self.written_ns, |&(_, end_ns)| end_ns);
        self.timeline.sort();
        self.due_ns = self.timeline.responses.iter().map(|&(due_ns, _)| due_ns).collect();
    }
}

/// Returns the operations by kind, in the order of kinds, with `all` last where there are several kinds or none.
pub(super) fn kinds(
    operations: &DataFrame,
    detail: KindDetail,
    members: &[Member],
) -> PolarsResult<Vec<(String, Taken)>> {
    let empty = Taken { timeline: Timeline::new(members), ..Taken::default() };
    let mut kinds = fold_by_kind(operations, detail, &empty, Taken::add)?;
    kinds.iter_mut().for_each(|(_, taken)| taken.sort());
    Ok(kinds)
}

impl RecoveryRow {
    fn measure(&mut self, taken: &Taken, facts: &RunInfo, context: &Context<'_>, rule: &Rule) {
        let end_ns = facts.phases.end_ns();
        let recovery = taken.timeline.recovery(&facts.phases, rule);
        self.why = recovery.as_ref().err().copied();
        let recovery = recovery.ok();
        let others = if self.is_total { context.others } else { OtherRecoveries::default() };
        self.watch_recovery = others.watchers;
        self.lease_recovery = others.lease_holders;
        self.clients = NamedRecovery::slowest(&Recovery::with_other_clients(recovery.as_ref(), others))
            .map(|slowest| slowest.time);
        let Some(window) = facts.phases.window() else { return };
        let acknowledged_ns = &taken.timeline.acknowledged_ns;
        let level = Level::before(acknowledged_ns, window.from_ns, rule);
        self.gap(taken, window, &facts.phases, level.as_ref());
        if window.to_ns < end_ns {
            self.levels.observed_s = Some(seconds(end_ns - window.to_ns));
            self.first_write = taken.has_writes.then(|| first_write(taken, window.to_ns, end_ns));
        }
        let Some(level) = level else { return };
        let under_s = |share| Some(series::under_s(&level, acknowledged_ns, window.from_ns, end_ns, share));
        self.levels.before_ops_per_s = taken.ops_per_s_before(&facts.phases);
        self.levels.under_90_s = under_s(0.9);
        self.levels.under_50_s = under_s(0.5);
        self.levels.under_10_s = under_s(0.1);
        let until_ns = recovery.as_ref().map_or(end_ns, |recovery| recovery.until_ns);
        // Operations that were caught up may still be acknowledged during the hold time.
        let counted_ns = until_ns.saturating_add(level.hold_ns()).min(end_ns);
        let area = Area::new(&level, acknowledged_ns, window.from_ns, counted_ns);
        self.dipped = Some(
            level.bins(acknowledged_ns, window.from_ns, until_ns).any(|ops| level.is_low(ops))
                || until_ns > window.to_ns && self.why.is_none(),
        );
        self.levels.ops_lost = Some(Area::new(&level, acknowledged_ns, window.from_ns, until_ns).lost);
        self.levels.ops_caught_up = Some(area.caught_up);
        self.levels.ops_missing = Some(area.missing);
        let Some(recovery) = recovery else { return };
        self.recovery = Some(recovery.throughput);
        self.response_p50_recovery = recovery.median;
        self.response_p99_recovery = recovery.tail;
        let last_hold_ns = (end_ns - level.hold_ns()).max(window.to_ns);
        let after_ns = if recovery.throughput.s().is_some() { until_ns } else { last_hold_ns };
        self.residuals(taken, window, after_ns, end_ns, &level);
        let edges = (window.from_ns, window.to_ns);
        if context.is_open_loop
            && let Some(backlog) = Backlog::of(&taken.due_ns, &taken.ended_ns, edges, end_ns)
        {
            self.backlog_drained = Some(backlog.drained);
            self.levels.backlog_before = Some(backlog.before as f64);
            self.levels.backlog_at_end = Some(backlog.at_end as f64);
        }
    }

    /// Compares the time from `after_ns` on with the time before the fault.
    fn residuals(&mut self, taken: &Taken, window: Window, after_ns: i64, end_ns: i64, level: &Level) {
        let mut bins: Vec<usize> = level.bins(&taken.timeline.acknowledged_ns, after_ns, end_ns).collect();
        bins.sort_unstable();
        let middle = stats::nearest_rank(bins.len(), 0.5).map(|rank| bins[rank]);
        let residual = |q| {
            let known = |from_ns, to_ns| {
                let quantile_ns = Responses(&taken.timeline.responses).within(from_ns..to_ns).quantile_ns(q)?;
                (quantile_ns != NEVER_NS && quantile_ns > 0).then_some(quantile_ns as f64)
            };
            Some(known(after_ns, end_ns)? / known(0, window.from_ns)?)
        };
        self.levels.residual_ops_per_s_ratio = middle.map(|ops| ops as f64 / level.per_bin);
        self.levels.residual_response_p50_ratio = residual(0.5);
        self.levels.residual_response_p99_ratio = residual(0.99);
    }

    fn gap(&mut self, taken: &Taken, window: Window, phases: &Phases, level: Option<&Level>) {
        let end_ns = phases.end_ns();
        if !taken.has_writes || end_ns <= 0 {
            return;
        }
        let written_ns: Vec<i64> = taken.written_ns.iter().map(|&(_, end_ns)| end_ns).collect();
        let awaited_ns = taken.ended_ns.last().map_or(end_ns, |&last_ns| last_ns.max(end_ns));
        let gaps = findings::outage::gaps(&written_ns, window.from_ns, end_ns, awaited_ns);
        let Some(&(since_ns, until_ns)) = gaps.iter().max_by_key(|(since_ns, until_ns)| until_ns - since_ns) else {
            return;
        };

        self.levels.longest_gap_s = Some(seconds(until_ns - since_ns));
        self.longest_gap_from_s = Some(seconds(since_ns));
        let is_open = |until_ns: i64| written_ns.last().is_none_or(|&last_ns| until_ns > last_ns);
        self.longest_gap_censored = Some(is_open(until_ns));
        self.longest_gap_phase = Some(phase_of((since_ns, until_ns), window, end_ns).as_str());
        let mean_per_s = written_ns.len() as f64 / seconds(end_ns);
        // Without any acknowledged write, the whole time counts as a gap.
        let bin_ns = match level {
            _ if written_ns.is_empty() => 0,
            Some(level) => level.bin_ns,
            None => series::bin_ns(mean_per_s),
        };
        let long = gaps.iter().filter(|(since_ns, until_ns)| until_ns - since_ns > bin_ns);
        self.unavailable_censored = Some(long.clone().any(|&(_, until_ns)| is_open(until_ns)));
        let inside = long.map(|&(since_ns, until_ns)| until_ns.min(end_ns) - since_ns.max(window.from_ns));
        self.levels.unavailable_s = Some(seconds(inside.map(|ns| ns.max(0)).sum()));
    }
}

fn first_write(taken: &Taken, healed_ns: i64, end_ns: i64) -> RecoveryTime {
    let first_ns =
        taken.written_ns.iter().filter(|(start_ns, _)| *start_ns >= healed_ns).map(|&(_, end_ns)| end_ns).min();
    let awaited_ns = taken.ended_ns.last().map_or(end_ns, |&last_ns| last_ns.max(end_ns));
    first_ns.map_or(RecoveryTime::Longer(seconds(awaited_ns - healed_ns)), |at_ns| {
        RecoveryTime::Exactly(seconds(at_ns - healed_ns))
    })
}

fn phase_of((since_ns, until_ns): (i64, i64), window: Window, end_ns: i64) -> Phase {
    let inside = |from_ns: i64, to_ns: i64| until_ns.min(to_ns) - since_ns.max(from_ns);
    let parts = [
        (Phase::During, inside(window.from_ns, window.to_ns)),
        (Phase::After, if window.to_ns < end_ns { inside(window.to_ns, i64::MAX) } else { i64::MIN }),
        (Phase::Before, inside(0, window.from_ns)),
    ];
    // For equal parts the first one counts, because the fault is the more likely reason.
    parts.into_iter().rev().max_by_key(|&(_, ns)| ns).map_or(Phase::During, |(phase, _)| phase)
}
