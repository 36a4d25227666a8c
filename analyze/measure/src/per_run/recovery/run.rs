//! Computes the recovery of one run.

use analyze_read::load::RunInfo;
use findings::outage;
use findings::recovery::series::{self, Area, Level};
use findings::recovery::{NamedRecovery, OtherRecoveries, Recovery, caught_up};
use run_folder::phases::{Phases, Window};

use super::timelines::{KindTimeline, Timelines};
use super::{Context, RecoveryTime, Rule, RunRecovery, backlog};
use crate::per_run::seconds;

/// Returns the recovery of one run, with a row for each of its timelines.
pub fn rows(timelines: &Timelines, facts: &RunInfo, context: &Context<'_>, rule: &Rule) -> Vec<RunRecovery> {
    let caught_up = caught_up(context.leadership, &facts.phases, &facts.members, rule);
    let Timelines(kinds) = timelines;
    let has_after = facts.phases.window().is_some_and(|window| window.to_ns < facts.phases.end_ns());
    let mut rows = Vec::new();
    for (index, (kind, timeline)) in kinds.iter().enumerate() {
        let mut row = RunRecovery {
            is_total: index + 1 == kinds.len(),
            kind: kind.clone(),
            slowest_member: caught_up.as_ref().and_then(|slowest| slowest.name.clone()),
            ..RunRecovery::default()
        };
        row.measure(timeline, facts, context, rule);
        // Nothing was recorded after a fault that lasts to the end.
        if has_after {
            row.member_caught_up = caught_up.as_ref().map(|slowest| slowest.time);
        }
        rows.push(row);
    }
    rows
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
pub(in crate::per_run) fn since_injection(timelines: &Timelines, facts: &RunInfo, rule: &Rule) -> SinceInjection {
    let Some(window) = facts.phases.window() else { return SinceInjection::Unknown(Recovery::NO_FAULT) };
    let acknowledged_ns = &timelines.total().timeline.acknowledged_ns;
    let end_ns = facts.phases.end_ns();
    let Some(level) = Level::before(acknowledged_ns, window.from_ns, facts.phases.clock_step(), rule) else {
        return SinceInjection::Unknown(Recovery::NO_BEFORE);
    };
    let bins: Vec<bool> = level.bins(acknowledged_ns, window.from_ns, end_ns).map(|ops| level.is_low(ops)).collect();
    let Some(bin) = bins.windows(2).position(|pair| pair[0] && pair[1]) else { return SinceInjection::NotLow };
    match level.held(acknowledged_ns, window.from_ns + bin as i64 * level.bin_ns, end_ns) {
        Ok(at_ns) => SinceInjection::Back(at_ns),
        Err(since_ns) => SinceInjection::NotBack(since_ns),
    }
}

impl RunRecovery {
    fn measure(&mut self, taken: &KindTimeline, facts: &RunInfo, context: &Context<'_>, rule: &Rule) {
        let end_ns = facts.phases.end_ns();
        let recovery = taken.timeline.recovery(&facts.phases, rule);
        self.why = recovery.as_ref().err().copied();
        let recovery = recovery.ok();
        let others = if self.is_total { context.others } else { OtherRecoveries::default() };
        self.watchers = others.watchers;
        self.lease_holders = others.lease_holders;
        self.clients = NamedRecovery::slowest(&Recovery::with_other_clients(recovery.as_ref(), others))
            .map(|slowest| slowest.time);
        let Some(window) = facts.phases.window() else { return };
        let acknowledged_ns = &taken.timeline.acknowledged_ns;
        let level = Level::before(acknowledged_ns, window.from_ns, facts.phases.clock_step(), rule);
        self.gap(taken, window, &facts.phases, level.as_ref());
        if window.to_ns < end_ns {
            self.first_write =
                taken.has_writes.then(|| first_write(taken, window.to_ns, end_ns).visible(facts.phases.clock_step()));
        }
        let Some(level) = level else { return };
        self.under_50_s = Some(series::under_s(&level, acknowledged_ns, window.from_ns, end_ns, 0.5));
        let until_ns = recovery.as_ref().map_or(end_ns, |recovery| recovery.until_ns);
        // Operations that were caught up may still be acknowledged during the hold time.
        let counted_ns = until_ns.saturating_add(level.hold_ns()).min(end_ns);
        let area = Area::new(&level, acknowledged_ns, window.from_ns, counted_ns);
        self.dipped = Some(
            level.bins(acknowledged_ns, window.from_ns, until_ns).any(|ops| level.is_low(ops))
                || until_ns > window.to_ns && self.why.is_none(),
        );
        self.ops_shortfall = Some(Area::new(&level, acknowledged_ns, window.from_ns, until_ns).lost);
        self.ops_caught_up = Some(area.caught_up);
        let Some(recovery) = recovery else { return };
        self.throughput = Some(recovery.throughput);
        self.p50 = recovery.median;
        self.p99 = recovery.tail;
        let last_hold_ns = (end_ns - level.hold_ns()).max(window.to_ns);
        let after_ns = if recovery.throughput.s().is_some() { until_ns } else { last_hold_ns };
        let mut bins: Vec<usize> = level.bins(acknowledged_ns, after_ns, end_ns).collect();
        bins.sort_unstable();
        self.residual_ops_per_s_ratio =
            stats::nearest_rank(bins.len(), 0.5).map(|rank| bins[rank] as f64 / level.per_bin);
        if context.is_open_loop {
            self.backlog_drained = backlog::drained(taken, window, end_ns);
        }
    }

    fn gap(&mut self, taken: &KindTimeline, window: Window, phases: &Phases, level: Option<&Level>) {
        let end_ns = phases.end_ns();
        if !taken.has_writes || end_ns <= 0 {
            return;
        }
        let written_ns = &taken.written_ns;
        let gaps = outage::gaps(written_ns, window.from_ns, phases);
        let Some(longest) = gaps.clone().max_by_key(|gap| gap.end - gap.start) else { return };
        self.longest_gap =
            Some(RecoveryTime::new(seconds(longest.end - longest.start), outage::is_cut_off(&longest, end_ns)));
        let mean_per_s = written_ns.len() as f64 / seconds(end_ns);
        // Without any acknowledged write, the whole time counts as a gap.
        let bin_ns = match level {
            _ if written_ns.is_empty() => 0,
            Some(level) => level.bin_ns,
            None => series::bin_ns(mean_per_s),
        };
        let long = gaps.filter(|gap| gap.end - gap.start > bin_ns);
        let is_ongoing = long.clone().any(|gap| gap.end == end_ns);
        let inside = long.map(|gap| gap.end - gap.start.max(window.from_ns));
        self.unavailable = Some(RecoveryTime::new(seconds(inside.sum()), is_ongoing));
    }
}

fn first_write(taken: &KindTimeline, healed_ns: i64, end_ns: i64) -> RecoveryTime {
    let awaited_ns = taken.last_end_ns().map_or(end_ns, |last_ns| last_ns.max(end_ns));
    taken.first_write_ns.map_or(RecoveryTime::Longer(seconds(awaited_ns - healed_ns)), |at_ns| {
        RecoveryTime::Exactly(seconds(at_ns - healed_ns))
    })
}
