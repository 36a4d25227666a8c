//! Collects what the other tables know about a run as the observations that findings are computed from.

use findings::{Observation, Observations, PhaseLevels, Quantity};
use polars::prelude::*;
use run_folder::in_words::Condition;
use run_folder::other_clients::OtherClients;
use run_folder::phases::Phase;
use stats::QUANTILES;

use crate::load::Factors;
use crate::tables::causes::{self, CausesRow, Judgement};
use crate::tables::delta::{self, METRICS, Measured};
use crate::tables::group_by::{join_groups, keys};
use crate::tables::recovery::{RecoveryRow, RecoveryTime};
use crate::tables::writes::is_write;

/// A recovery that is censored at this share of the recording after the fault, or later, did not happen. An earlier
/// one began, but was not recorded for long enough to count.
const NEVER_SHARE: f64 = 0.9;
/// A time without a write means something only if this many writes were due in it.
const GAP_WRITES_MIN: f64 = 10.0;

/// What findings need to know about a run besides its tables.
#[derive(Debug, Clone, PartialEq)]
pub struct RunContext {
    /// Name of the run folder.
    pub run: String,
    /// The run's factors.
    pub factors: Factors,
    /// The condition that the fault caused.
    pub condition: Condition,
    /// What was done to which member, as in `pause on follower`.
    pub fault: String,
    /// What the run has in common with runs of another etcd, see [`Factors::without_etcd`].
    pub experiment: String,
    /// Where the clients were, as in `clients on the slow member`.
    pub clients: String,
    /// The number of members that were sampled.
    pub members: usize,
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: usize,
    /// Whether the load generator, not the cluster, was the limit.
    pub is_client_saturated: bool,
    /// Whether the members' metrics were scraped too seldom to cover the whole fault.
    pub has_sparse_scrapes: bool,
    /// Whether the run was imported from older files.
    pub is_imported: bool,
    /// Whether clients wait for each response before their next request, or may have.
    pub is_closed_loop: bool,
    /// Violations of etcd's guarantees; absent if none was found but not all could be checked.
    pub wrong_answers: Option<u64>,
    /// What became of leases, the lock and watches.
    pub other_clients: OtherClients,
    /// What its workload cannot predict, if it imitates an application.
    pub imitation_caveat: Option<&'static str>,
    /// The bugs of etcd that can affect it.
    pub known_faults: Vec<String>,
}

/// The tables that findings are derived from, all of the same runs.
#[derive(Debug, Clone, Copy)]
pub struct Tables<'a> {
    /// The runs, with the baselines that they are compared with.
    pub measured: &'a [Measured],
    /// The recovery of the runs.
    pub recovery: &'a [RecoveryRow],
    /// [`causes::judged`].
    pub causes: &'a [CausesRow],
}

impl Tables<'_> {
    /// Returns the observations of a run, with the operations of one phase.
    pub fn observe(&self, context: &RunContext, phase: Phase) -> PolarsResult<Observations> {
        let mut observations = self.operations(context, phase)?.unwrap_or_default();
        observations.set(Quantity::WrongAnswers, context.wrong_answers.map(|count| Observation::new(count as f64)));
        observations.set_other_clients(&context.other_clients);
        self.add_samples(&mut observations, context);
        if let Some(app) = self.run(context).and_then(|run| run.app.as_ref()) {
            app.observe(&mut observations);
        }
        let Some(run) = self.run(context).filter(|_| context.factors.fault.is_some()) else { return Ok(observations) };
        if let Some(after) = levels(run, Phase::After)? {
            observations.set(Quantity::FailedAfter, after.failed());
        }
        let kind = main_kind(run)?;
        if let Some(recovery) = self.recovery.iter().find(|row| row.run == context.run && row.kind == kind) {
            add_recovery(&mut observations, recovery, writes_per_s(run)?);
        }
        Ok(observations)
    }

    /// Returns the observations of the operations of one phase; `None` if the run has no such phase.
    pub fn operations(&self, context: &RunContext, phase: Phase) -> PolarsResult<Option<Observations>> {
        let Some(run) = self.run(context) else { return Ok(None) };
        observe_requests(run, phase, context.is_closed_loop)
    }

    /// Returns the observations of each baseline that a run can be compared with.
    pub fn baselines(&self, context: &RunContext) -> PolarsResult<Vec<Observations>> {
        let mut baselines = Vec::new();
        for run in self.measured {
            if delta::is_reference(run) && run.factors.comparable() == context.factors.comparable() {
                baselines.extend(observe_requests(run, Phase::All, context.is_closed_loop)?);
            }
        }
        Ok(baselines)
    }

    fn run(&self, context: &RunContext) -> Option<&Measured> {
        self.measured.iter().find(|run| run.run == context.run)
    }

    fn add_samples(&self, observations: &mut Observations, context: &RunContext) {
        let causes: Vec<CausesRow> = self.causes.iter().filter(|row| row.run == context.run).cloned().collect();
        // Without the time without a leader, the members' reports have gaps in which an election may have happened.
        let leaderless_s = causes.iter().find(|row| row.metric == "leaderless_s").and_then(|row| row.all);
        let is_known = leaderless_s.is_some() || context.leader_changes > 0;
        observations.set(Quantity::LeaderChanges, is_known.then(|| Observation::new(context.leader_changes as f64)));
        observations.set(Quantity::Leaderless, leaderless_s.map(|s| Observation::new(s * 1e3)));
        for (quantity, metric) in [
            (Quantity::Fsync, "wal_fsync_p99_ms"),
            (Quantity::Commit, "backend_commit_p99_ms"),
            (Quantity::Lag, "raft_behind_max_ms"),
            (Quantity::OtherLinks, "probe_connect_p50_ms"),
            (Quantity::Steal, "host_steal_cores"),
        ] {
            let mut rows: Vec<&CausesRow> =
                causes.iter().filter(|row| row.metric == metric && row.judged.is_some()).collect();
            let is_complete = match quantity {
                Quantity::Steal => true,
                Quantity::Fsync | Quantity::Commit if context.has_sparse_scrapes => false,
                _ => rows.len() >= context.members,
            };
            rows.retain(|row| quantity != Quantity::OtherLinks || row.is_faulted == Some(false));
            let samples = rows.into_iter().filter_map(|row| sampled(row, quantity, &causes));
            let worst = samples.max_by(|a, b| a.is_raised.cmp(&b.is_raised).then(a.value.total_cmp(&b.value)));
            // A member that reported nothing may be the one that stalled.
            observations.set(quantity, worst.filter(|worst| worst.is_raised || is_complete));
        }
    }
}

/// Returns the observations of the operations, and of the application's requests, in a phase that the run has.
fn observe_requests(run: &Measured, phase: Phase, is_closed_loop: bool) -> PolarsResult<Option<Observations>> {
    let Some(levels) = levels(run, phase)? else { return Ok(None) };
    let mut observations = Observations::from_phase(&levels, is_closed_loop);
    if let Some(app) = &run.app {
        app.observe_requests(phase, &mut observations);
    }
    Ok(Some(observations))
}

/// Returns for each group of runs its rows of a table, in their order. `run_name` returns the run of a row.
pub(super) fn join_by_run<'a, T>(
    groups: &[Vec<&RunContext>],
    rows: &'a [T],
    run_name: fn(&T) -> &str,
) -> PolarsResult<Vec<Vec<&'a T>>> {
    let runs = keys!(groups.concat(), |run| { "run" => run.run.as_str() })?;
    join_groups(groups, &runs, &Vec::from_iter(rows), &keys!(rows, |row| { "run" => run_name(row) })?)
}

fn sampled(row: &CausesRow, quantity: Quantity, causes: &[CausesRow]) -> Option<Observation> {
    // The lag of a paused member shows only when it continues.
    let after = row.after.filter(|_| quantity == Quantity::Lag);
    Some(Observation {
        is_raised: row.judged == Some(Judgement::Raised),
        is_lower_bound: causes::is_lower_bound(row, causes),
        member: row.member.clone(),
        ..Observation::new(row.during.into_iter().chain(after).reduce(f64::max)?)
    })
}

fn add_recovery(observations: &mut Observations, row: &RecoveryRow, writes_per_s: f64) {
    if let Some(gap_s) = row.levels.longest_gap_s.filter(|gap_s| gap_s.max(1.0) * writes_per_s >= GAP_WRITES_MIN) {
        let is_lower_bound = row.longest_gap_censored == Some(true) && gap_s >= 1.0;
        observations.set(Quantity::LongestGap, Some(Observation { is_lower_bound, ..Observation::new(gap_s * 1e3) }));
    }
    let Some(recorded_s) = row.levels.observed_s else { return };
    let clients: Vec<RecoveryTime> =
        [row.recovery, row.response_p50_recovery, row.response_p99_recovery].into_iter().flatten().collect();
    for (times, member, duration, never) in [
        (&clients[..], None, Quantity::Recovery, Quantity::ClientsNotRecovered),
        (row.member_caught_up.as_slice(), row.slowest_member.clone(), Quantity::CatchUp, Quantity::MemberNotRecovered),
    ] {
        let (time, has_failed) = recovery(times, member, recorded_s);
        if time.is_some() {
            observations.set(never, has_failed);
        }
        observations.set(duration, time);
    }
}

/// Returns the longest of several recovery times, and 1 or 0 for whether a recovery failed to happen, if that is known.
fn recovery(
    times: &[RecoveryTime],
    member: Option<String>,
    recorded_s: f64,
) -> (Option<Observation>, Option<Observation>) {
    let Some(longest_s) = times.iter().filter_map(|time| time.s().or(time.bound_s())).reduce(f64::max) else {
        return (None, None);
    };
    let is_never = times.iter().filter_map(|time| time.bound_s()).any(|s| s >= NEVER_SHARE * recorded_s);
    let is_lower_bound = times.iter().any(|time| time.s().is_none());
    let evidence = Observation { member, recorded_ms: Some(recorded_s * 1e3), ..Observation::default() };
    let has_failed =
        (is_never || !is_lower_bound).then(|| Observation { value: f64::from(is_never), ..evidence.clone() });
    (Some(Observation { value: longest_s * 1e3, is_lower_bound, ..evidence }), has_failed)
}

fn main_kind(run: &Measured) -> PolarsResult<String> {
    Ok(delta::main_kind(run.summary.column("kind")?.str()?))
}

/// Returns the rows of a run's summary for one phase, with their kinds.
fn rows_of_phase(run: &Measured, phase: Phase) -> PolarsResult<impl Iterator<Item = (usize, &str)>> {
    let kinds = run.summary.column("kind")?.str()?;
    let phases = run.summary.column("phase")?.str()?;
    let rows = kinds.iter().zip(phases.iter()).enumerate();
    Ok(rows.filter_map(move |(row, (kind, name))| Some((row, kind.filter(|_| name == Some(phase.as_str()))?))))
}

fn number(run: &Measured, column: &str, row: usize) -> PolarsResult<Option<f64>> {
    Ok(run.summary.column(column)?.get(row)?.extract())
}

/// Returns how many writes became due per second.
fn writes_per_s(run: &Measured) -> PolarsResult<f64> {
    let mut per_s = 0.0;
    for (row, _) in rows_of_phase(run, Phase::All)?.filter(|(_, kind)| is_write(kind)) {
        per_s += number(run, "count", row)?.zip(number(run, "length_s", row)?).map_or(0.0, |(due, s)| due / s);
    }
    Ok(per_s)
}

/// Returns the numbers of a phase, for the kind that stands for all operations of the run.
fn levels(run: &Measured, phase: Phase) -> PolarsResult<Option<PhaseLevels>> {
    let kind = main_kind(run)?;
    let Some((row, _)) = rows_of_phase(run, phase)?.find(|(_, known)| *known == kind) else { return Ok(None) };
    let Some(length_s) = number(run, "length_s", row)? else { return Ok(None) };
    let intervals = run.within.get(&(kind, phase));
    let bounded = |metric: &str| -> PolarsResult<_> {
        let interval = METRICS.iter().position(|known| *known == metric).and_then(|at| intervals?[at]);
        Ok((number(run, metric, row)?, interval))
    };
    let mut levels = PhaseLevels {
        length_s,
        due: number(run, "count", row)?.unwrap_or_default() as u64,
        ok: number(run, "ok", row)?.unwrap_or_default() as u64,
        ops_per_s: bounded("ops_per_s")?,
        ..PhaseLevels::default()
    };
    for (level, (name, _)) in levels.response_ms.iter_mut().zip(QUANTILES) {
        *level = bounded(&format!("response_{name}_ms"))?;
    }
    Ok(Some(levels))
}

#[cfg(test)]
mod tests {
    use findings::text::{Variants, variants_headline};

    use super::RecoveryTime::{Exactly, Longer};
    use super::*;

    fn runs(caught_up: [RecoveryTime; 3]) -> [Observations; 3] {
        caught_up.map(|time| {
            let (duration, has_failed) = recovery(&[time], Some("etcd1".to_owned()), 30.0);
            let mut observations = Observations::default();
            observations.set(Quantity::CatchUp, duration);
            observations.set(Quantity::MemberNotRecovered, has_failed);
            observations
        })
    }

    fn headline(caught_up: [RecoveryTime; 3]) -> String {
        let healthy = runs([Exactly(6.0), Exactly(6.1), Exactly(5.2)]);
        let findings = findings::compare(&runs(caught_up), &healthy, 1, findings::MARGIN);
        variants_headline(&[Variants { name: "3.7.2".to_owned(), other: "3.7.4".to_owned(), findings }])
    }

    #[test]
    fn a_version_whose_member_never_catches_up_is_worse() {
        let never = headline([Longer(28.5), Longer(29.0), Longer(30.0)]);
        assert!(never.starts_with("3.7.2 is worse than 3.7.4: member not recovered 3 of 3 runs against 0"), "{never}");
        let once = headline([Exactly(6.0), Exactly(5.9), Longer(29.0)]);
        assert!(
            once.contains("Not settled whether 3.7.2 is worse than 3.7.4: member not recovered 1 of 3 runs"),
            "{once}"
        );
    }

    #[test]
    fn a_recovery_that_was_not_recorded_for_long_enough_is_unknown() {
        let (duration, has_failed) = recovery(&[Exactly(0.0), Longer(3.0)], None, 30.0);
        assert_eq!(has_failed, None);
        assert!(duration.is_some_and(|duration| duration.is_lower_bound && duration.value == 3000.0));
    }
}
