//! Converts the results of a run to the observations that findings are computed from.

use analyze_measure::check;
use analyze_measure::model::{Analysis, Ratio, RunAnalysis};
use analyze_measure::per_run::causes::{self, CausesRow, Judgement};
use analyze_measure::per_run::member_events::MemberEvents;
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::ms;
use analyze_measure::per_run::recovery::{RecoveryRow, RecoveryTime};
use analyze_measure::per_run::sample_series::BETWEEN_MAX_NS;
use analyze_measure::per_run::writes::is_write;
use findings::groups::RunGroups;
use findings::{NOT_IMPORTED, Observation, Observations, Period, PhaseLevels, Quantity, Split};
use run_folder::phases::Phase;

/// A recovery that is censored at this share of the recording after the fault, or later, did not happen. An earlier
/// one began, but was not recorded for long enough to count.
const NEVER_SHARE: f64 = 0.9;
/// Older stale reads are named in the headline. Healthy followers lag by milliseconds.
const STALE_MS_MIN: f64 = 200.0;

/// Returns what the recorder's requests got in one phase of a run, and after its fault.
pub(super) fn observe_clients(run: &RunAnalysis, phase: Phase) -> Observations {
    let results = &run.results;
    let has_fault = run.factors.fault.is_some();
    let mut observations = if has_fault && phase == Phase::During {
        Observations::from_fault(|phase| levels(run, phase), !run.is_open_loop())
    } else {
        observe_requests(run, phase).unwrap_or_default()
    };
    if run.info.phases.window().is_none()
        && let Some(whole) = levels(run, Phase::All)
    {
        observations.set_failures(&whole);
        if run.is_open_loop() {
            observations.set_backlog(&whole);
        }
    }
    if has_fault && phase == Phase::During {
        results.request_details.stretches.observe(&results.failures, &mut observations);
    }
    observations.without_unmeasured(&run.listed.manifest)
}

/// Returns the observations of a run, with the latencies of one phase.
pub(super) fn observe(run: &RunAnalysis, phase: Phase) -> Observations {
    let results = &run.results;
    let has_fault = run.factors.fault.is_some();
    let mut observations = observe_clients(run, phase);
    let why_not = why_unmeasured(run, "not every guarantee could be checked (see `analyze check`)");
    observations.try_set(Quantity::WrongAnswers, wrong_answers(&results.checks), why_not);
    observations.set_other_clients(&results.other_clients, &run.info.members);
    observations.set_periods(&results.failures);
    add_leadership(&mut observations, run);
    add_samples(&mut observations, run);
    add_member_events(&mut observations, run);
    if let Some(stale) = results.checks.iter().find_map(|check| check.stale_reads.clone()) {
        let age = Observation { is_raised: stale.oldest_ms >= STALE_MS_MIN, ..Observation::new(stale.oldest_ms) };
        observations.set(Quantity::StaleReads, Observation { stale_reads: Some(stale), ..age });
    }
    if let Some(app) = &*results.app {
        app.observe(&mut observations);
    }
    if let Some(recovery) = results.recovery.last().filter(|_| has_fault) {
        add_recovery(&mut observations, recovery, run);
    }
    observations.without_unmeasured(&run.listed.manifest)
}

/// Returns the time before the fault as a reference. Without a fault, no part of the run excuses failures in another.
pub(super) fn observe_before(run: &RunAnalysis) -> Option<Observations> {
    let mut observations = observe_requests(run, Phase::Before)?;
    if run.factors.fault.is_none() {
        observations.remove(Quantity::Failed);
        observations.remove(Quantity::Slowest);
    }
    Some(observations)
}

/// Returns the observations of the operations, and of the application's requests, in a phase that the run has.
pub(super) fn observe_requests(run: &RunAnalysis, phase: Phase) -> Option<Observations> {
    let mut observations = Observations::from_phase(&levels(run, phase)?, !run.is_open_loop());
    if let Some(app) = &*run.results.app {
        app.observe_requests(phase, &mut observations);
    }
    Some(observations.without_unmeasured(&run.listed.manifest))
}

/// Returns how the members' clients or the kinds of request fared differently in repeats, if they did.
pub fn find_split(analysis: &Analysis, runs: &[&RunAnalysis]) -> Option<Split> {
    let baselines = client_groups(&analysis.all_baselines(runs));
    Split::find(&client_groups(runs), &baselines, |quantity| noise(analysis, runs[0], quantity))
}

pub(super) fn client_groups<'a>(runs: &[&'a RunAnalysis]) -> Vec<&'a RunGroups> {
    runs.iter().map(|run| &run.results.request_details.groups).collect()
}

/// Returns the normal variation of a quantity of all requests under a run's fault.
pub(super) fn noise(analysis: &Analysis, run: &RunAnalysis, quantity: Quantity) -> Option<f64> {
    let metric = match quantity {
        Quantity::Throughput => Metric::Throughput,
        Quantity::Median => Metric::P50,
        Quantity::P90 => Metric::P90,
        Quantity::P99 => Metric::P99,
        _ => return None,
    };
    analysis.noise(run, Ratio { metric, to: run.ratio_to(), kind: run.main_kind(), group: "" })
}

/// Returns why a run lacks something that the recorder finds out about the members.
fn why_unmeasured(run: &RunAnalysis, reason: &'static str) -> &'static str {
    if run.listed.manifest.imported.is_some() { NOT_IMPORTED } else { reason }
}

/// As [`why_unmeasured`], for what samples would show.
fn why_unsampled(run: &RunAnalysis, reason: &'static str) -> &'static str {
    let is_off = run.listed.manifest.spec.workload.sample_interval().is_none();
    why_unmeasured(run, if is_off { "sampling was off (see --sample-interval)" } else { reason })
}

fn add_member_events(observations: &mut Observations, run: &RunAnalysis) {
    let MemberEvents { alarms, longest_absence, snapshot_receivers } = &*run.results.member_events;
    if !alarms.is_empty() {
        let count = Observation::count_events(&run.info.phases, alarms.values().copied());
        observations.set(Quantity::Alarms, Observation { names: alarms.keys().cloned().collect(), ..count });
    }
    if let Some(absence) = longest_absence {
        observations.set(Quantity::MemberAway, absence.clone());
    }
    if !snapshot_receivers.is_empty() {
        let count = Observation::new(snapshot_receivers.len() as f64);
        observations
            .set(Quantity::Snapshots, Observation { names: snapshot_receivers.clone(), is_raised: true, ..count });
    }
}

/// Counts the violations of etcd's guarantees; `None` if there are none but not every guarantee could be checked.
fn wrong_answers(checks: &[check::Finding]) -> Option<Observation> {
    let mut checks = checks.iter().filter(|result| result.check.is_about_responses());
    let violated = checks.clone().filter(|result| result.verdict == check::Verdict::Violated);
    let violations: u64 = violated.map(|result| result.violations).sum();
    let is_known = violations > 0 || checks.all(|result| result.verdict != check::Verdict::NotCheckable);
    is_known.then(|| Observation::new(violations as f64))
}

fn add_leadership(observations: &mut Observations, run: &RunAnalysis) {
    let phases = &run.info.phases;
    let start_ns = phases.window().map_or(0, |window| window.from_ns);
    // Otherwise the members' reports have gaps, in which an election may have happened.
    let is_measured = run.results.causes.iter().any(|row| row.metric == "leaderless_s" && row.all.is_some());
    let why_not = why_unsampled(run, "the samples of the members have gaps");
    let changes_ns = Vec::from_iter(run.leader_changes.iter().map(|change| change.time_ns));
    for (quantity, times_ns) in
        [(Quantity::LeaderChanges, changes_ns), (Quantity::Reelections, run.reelections_ns().collect())]
    {
        let since = Observation::count_events(
            &run.info.phases,
            times_ns.iter().copied().filter(|&time_ns| time_ns >= start_ns),
        );
        let earlier = Observation::new(times_ns.len() as f64 - since.value);
        let observation = (is_measured || since.value > 0.0).then(|| since.with_earlier(Some(earlier)));
        observations.try_set(quantity, observation, why_not);
    }
    let mut leaderless = Observation::default();
    for (from_ns, to_ns) in
        run.leader_losses.iter().filter_map(|change| change.leaderless_ns).filter(|gap| gap.1 > start_ns)
    {
        let span_ns = from_ns.max(start_ns)..to_ns;
        leaderless.value += ms(span_ns.end - span_ns.start);
        leaderless.periods.extend(Period::spanning(phases, &span_ns));
    }
    observations.try_set(Quantity::Leaderless, is_measured.then_some(leaderless), why_not);
}

fn add_samples(observations: &mut Observations, run: &RunAnalysis) {
    let causes = &run.results.causes;
    let interval = run.listed.manifest.spec.workload.sample_interval();
    let lacks_scrapes =
        run.gaps.lacks_scrapes || interval.is_none_or(|interval| interval.as_nanos() > BETWEEN_MAX_NS as u128);

    for (quantity, metric) in [
        (Quantity::Fsync, "wal_fsync_p99_ms"),
        (Quantity::Commit, "backend_commit_p99_ms"),
        (Quantity::Lag, "raft_behind_max_ms"),
        (Quantity::OtherLinks, "probe_connect_p50_ms"),
        (Quantity::Steal, "host_steal_cores"),
    ] {
        let mut rows: Vec<&CausesRow> =
            causes.iter().filter(|row| row.metric == metric && row.judged.is_some()).collect();
        let gap = match quantity {
            _ if run.gaps.unsampled.overlaps(0, run.info.phases.end_ns()) => {
                Some("the samples of the members have gaps")
            }
            Quantity::Steal => None,
            Quantity::Fsync | Quantity::Commit if lacks_scrapes => Some("some member's metrics do not cover that time"),
            _ if rows.len() < run.info.members.len() => Some("some member lacks a value, or one to compare it with"),
            _ => None,
        };
        rows.retain(|row| quantity != Quantity::OtherLinks || row.is_faulted == Some(false));
        let samples = rows.into_iter().filter_map(|row| sampled(row, quantity, causes));
        let worst = samples.max_by(|a, b| a.is_raised.cmp(&b.is_raised).then(a.value.total_cmp(&b.value)));
        // A member that reported nothing may be the one that stalled.
        let why_not = why_unsampled(run, gap.unwrap_or("there are no samples to compare"));
        observations.try_set(quantity, worst.filter(|worst| worst.is_raised || gap.is_none()), why_not);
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

fn add_recovery(observations: &mut Observations, row: &RecoveryRow, run: &RunAnalysis) {
    if let Some(outages) = &row.outages {
        let changes_ns = run.leader_changes.iter().map(|change| change.time_ns);
        let elections_ns: Vec<_> = changes_ns.chain(run.reelections_ns()).collect();
        let waits = &run.results.request_details.waits;
        outages.observe(&run.info.phases, writes_per_s(run), waits, &elections_ns, observations);
    }
    let Some(recorded_s) = row.levels.observed_s else { return };
    let clients = row.client_recoveries();
    let slowest = clients.iter().max_by(|(_, a), (_, b)| a.at_least_s().total_cmp(&b.at_least_s()));
    let slowest = slowest.and_then(|(name, _)| name.map(str::to_owned));
    let client_times = Vec::from_iter(clients.into_iter().map(|(_, time)| time));

    for (times, member, duration, never) in [
        (&client_times[..], slowest, Quantity::Recovery, Quantity::ClientsNotRecovered),
        (row.member_caught_up.as_slice(), row.slowest_member.clone(), Quantity::CatchUp, Quantity::MemberNotRecovered),
    ] {
        let (time, has_failed) = recovery(times, member, recorded_s);
        if time.is_some() {
            observations.try_set(never, has_failed, "the run ended too soon after the fault");
        }
        let why_not = match duration {
            Quantity::Recovery => row.why.unwrap_or("too few requests succeeded before the fault"),
            _ => why_unsampled(run, "the members were not sampled for long enough after the fault"),
        };
        observations.try_set(duration, time, why_not);
    }
}

/// Returns the longest of several recovery times, and 1 or 0 for whether a recovery failed to happen, if that is known.
fn recovery(
    times: &[RecoveryTime],
    member: Option<String>,
    recorded_s: f64,
) -> (Option<Observation>, Option<Observation>) {
    let Some(longest_s) = times.iter().map(|time| time.at_least_s()).reduce(f64::max) else {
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

pub(super) fn levels(run: &RunAnalysis, phase: Phase) -> Option<PhaseLevels> {
    let row = run
        .results
        .summary
        .total(phase)
        .filter(|row| row.length_s.is_some() || (phase == Phase::During && row.count > 0))?;
    let details = run.results.request_details.if_requested();
    let levels = PhaseLevels {
        due: row.count,
        ok: row.ok,
        ops_per_s: row.ops_per_s,
        ops_per_s_interval: row.intervals.ops_per_s,
        backlog: row.backlog,
        times: row.response_times,
        pinned: details.map(|details| details.groups.pinned(phase)).unwrap_or_default(),
        ..PhaseLevels::default()
    };
    // Runs that are loaded only as references have none.
    Some(match run.results.failures.if_requested() {
        Some(failures) => levels.with_failures(failures, phase),
        None => levels,
    })
}

#[cfg(test)]
mod tests {
    use findings::text::variants_headline;
    use findings::variants::Variants;

    use super::RecoveryTime::{Exactly, Longer};
    use super::*;

    fn runs(caught_up: [RecoveryTime; 3]) -> [Observations; 3] {
        caught_up.map(|time| {
            let (duration, has_failed) = recovery(&[time], Some("etcd1".to_owned()), 30.0);
            let mut observations = Observations::default();
            observations.try_set(Quantity::CatchUp, duration, "");
            observations.try_set(Quantity::MemberNotRecovered, has_failed, "");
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
        assert!(
            never
                .starts_with("3.7.2 is worse than 3.7.4 in runs where a member did not recover: 3 of 3 runs against 0"),
            "{never}"
        );
        let once = headline([Exactly(6.0), Exactly(5.9), Longer(29.0)]);
        assert!(
            once.contains("3.7.2 may be worse than 3.7.4 in runs where a member did not recover: 1 of 3 runs"),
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
