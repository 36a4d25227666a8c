//! Adds what only the analyzer checks to a run's observations: wrong answers, stale reads and the members' metrics.

use findings::{Observation, Observations, Quantity, why_unmeasured, why_unsampled};

use super::RunAnalysis;
use super::causes::sampled_values;
use crate::check;
use crate::per_run::causes::{CausesRow, Judgement};
use crate::per_run::sample_series::BETWEEN_MAX_NS;

/// Older stale reads are named in the headline. Healthy followers lag by milliseconds.
const STALE_MS_MIN: f64 = 200.0;

/// Does nothing unless the run was loaded for findings. Its causes must have been judged.
pub(super) fn observe(run: &mut RunAnalysis) {
    let (Some(recording), Some(checks)) = (run.results.recording.if_requested(), run.results.checks.if_requested())
    else {
        return;
    };
    let mut events = recording.events.clone();
    let why_not = why_unmeasured(&run.listed.manifest, "not every guarantee could be checked (see `analyze check`)");
    events.try_set(Quantity::WRONG_ANSWERS, wrong_answers(checks), why_not);
    if let Some(stale) = checks.iter().find_map(|check| check.stale_reads.clone()) {
        let age = Observation { is_raised: stale.oldest_ms >= STALE_MS_MIN, ..Observation::new(stale.oldest_ms) };
        events.set(Quantity::STALE_READS, Observation { stale_reads: Some(stale), ..age });
    }
    add_samples(&mut events, run);
    run.results.recording.events = events;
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

    for (quantity, metric) in [
        (Quantity::FSYNC, "wal_fsync_p99_ms"),
        (Quantity::COMMIT, "backend_commit_p99_ms"),
        (Quantity::LAG, "raft_behind_max_ms"),
        (Quantity::OTHER_LINKS, "connect_median_ms"),
        (Quantity::STEAL, "host_steal_cores"),
    ] {
        let mut rows: Vec<&CausesRow> =
            causes.iter().filter(|row| row.metric == metric && row.judged.is_some()).collect();
        let gap = match quantity {
            _ if run.gaps.unsampled.overlaps(0, run.info.phases.end_ns()) => {
                Some("the samples of the members have gaps")
            }
            Quantity::STEAL => None,
            Quantity::FSYNC | Quantity::COMMIT if lacks_scrapes => Some("some member's metrics do not cover that time"),
            _ if rows.len() < run.info.members.len() => Some("some member lacks a value, or one to compare it with"),
            _ => None,
        };
        rows.retain(|row| quantity != Quantity::OTHER_LINKS || row.is_faulted == Some(false));
        let samples = rows.into_iter().filter_map(|row| observe_sampled(run, row));
        let worst = samples.max_by(|a, b| a.is_raised.cmp(&b.is_raised).then(a.value.total_cmp(&b.value)));
        // A member that reported nothing may be the one that stalled.
        let why_not = why_unsampled(&run.listed.manifest, gap.unwrap_or("there are no samples to compare"));
        observations.try_set(quantity, worst.filter(|worst| worst.is_raised || gap.is_none()), why_not);
    }
}

fn observe_sampled(run: &RunAnalysis, row: &CausesRow) -> Option<Observation> {
    let values = sampled_values(run, row);
    Some(Observation {
        is_raised: row.judged == Some(Judgement::Raised),
        member: row.member.clone(),
        ..Observation::with_bound(values.under_fault()?, values.is_lower_bound)
    })
}
