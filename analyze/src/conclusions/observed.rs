//! Converts the results of a run to the observations that findings are computed from.

use findings::{Observation, Observations, PhaseLevels, Quantity};
use run_folder::phases::Phase;

use crate::check;
use crate::model::RunAnalysis;
use crate::tables::causes::{self, CausesRow, Judgement};
use crate::tables::metric::{Metric, Statistic, Time};
use crate::tables::recovery::{RecoveryRow, RecoveryTime};
use crate::tables::sample_series::BETWEEN_MAX_NS;
use crate::tables::writes::is_write;

/// A recovery that is censored at this share of the recording after the fault, or later, did not happen. An earlier
/// one began, but was not recorded for long enough to count.
const NEVER_SHARE: f64 = 0.9;
/// A time without a write means something only if this many writes were due in it.
const GAP_WRITES_MIN: f64 = 10.0;

/// Returns the observations of a run, with the requests of one phase.
pub(super) fn observe(run: &RunAnalysis, phase: Phase) -> Observations {
    let results = &run.results;
    let mut observations = observe_requests(run, phase).unwrap_or_default();
    observations.set(Quantity::WrongAnswers, wrong_answers(&results.checks));
    observations.set_other_clients(&results.other_clients);
    add_samples(&mut observations, run);
    if let Some(app) = &results.app {
        app.observe(&mut observations);
    }
    if run.factors.fault.is_some() {
        if let Some(after) = levels(run, Phase::After) {
            observations.set(Quantity::FailedAfter, after.failed());
        }
        if let Some(recovery) = results.recovery.last() {
            add_recovery(&mut observations, recovery, writes_per_s(run));
        }
    }
    observations
}

/// Returns the observations of the operations, and of the application's requests, in a phase that the run has.
pub(super) fn observe_requests(run: &RunAnalysis, phase: Phase) -> Option<Observations> {
    let mut observations = Observations::from_phase(&levels(run, phase)?, !run.is_open_loop());
    if let Some(app) = &run.results.app {
        app.observe_requests(phase, &mut observations);
    }
    Some(observations)
}

/// Counts the violations of etcd's guarantees; `None` if there are none but not every guarantee could be checked.
fn wrong_answers(checks: &[check::Finding]) -> Option<Observation> {
    let mut checks = checks.iter().filter(|result| result.check.is_about_responses());
    let violated = checks.clone().filter(|result| result.verdict == check::Verdict::Violated);
    let violations: u64 = violated.map(|result| result.violations).sum();
    let is_known = violations > 0 || checks.all(|result| result.verdict != check::Verdict::NotCheckable);
    is_known.then(|| Observation::new(violations as f64))
}

fn add_samples(observations: &mut Observations, run: &RunAnalysis) {
    let causes = &run.results.causes;
    let interval = run.listed.manifest.spec.workload.sample_interval();
    let lacks_scrapes =
        run.gaps.lacks_scrapes || interval.is_none_or(|interval| interval.as_nanos() > BETWEEN_MAX_NS as u128);
    // Without the time without a leader, the members' reports have gaps in which an election may have happened.
    let leaderless_s = causes.iter().find(|row| row.metric == "leaderless_s").and_then(|row| row.all);
    let is_known = leaderless_s.is_some() || run.has_leader_change();
    observations.set(Quantity::LeaderChanges, is_known.then(|| Observation::new(run.leader_changes.len() as f64)));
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
            _ if run.gaps.unsampled.overlaps(0, run.info.phases.end_ns()) => false,
            Quantity::Steal => true,
            Quantity::Fsync | Quantity::Commit if lacks_scrapes => false,
            _ => rows.len() >= run.info.members.len(),
        };
        rows.retain(|row| quantity != Quantity::OtherLinks || row.is_faulted == Some(false));
        let samples = rows.into_iter().filter_map(|row| sampled(row, quantity, causes));
        let worst = samples.max_by(|a, b| a.is_raised.cmp(&b.is_raised).then(a.value.total_cmp(&b.value)));
        // A member that reported nothing may be the one that stalled.
        observations.set(quantity, worst.filter(|worst| worst.is_raised || is_complete));
    }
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

/// Returns how many writes became due per second.
fn writes_per_s(run: &RunAnalysis) -> f64 {
    let writes = run.summary_rows().filter(|row| row.phase == Phase::All && is_write(&row.kind));
    writes.filter_map(|row| Some(row.count as f64 / row.length_s?)).sum()
}

fn levels(run: &RunAnalysis, phase: Phase) -> Option<PhaseLevels> {
    let row = run.results.summary.total(phase)?;
    Some(PhaseLevels {
        length_s: row.length_s?,
        due: row.count,
        ok: row.ok,
        ops_per_s: (row.ops_per_s, row.intervals.ops_per_s),
        response_ms: std::array::from_fn(|index| {
            (
                row.value(Metric::Latency(Time::Response, Statistic::ALL[index].1)),
                row.intervals.response.quantiles[index],
            )
        }),
    })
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
