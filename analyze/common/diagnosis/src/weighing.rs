//! Decides which observations are printed, and in which order, by four questions:
//!
//! 1. Does other evidence contradict it? See [`contradictions`].
//! 2. Is it the effect of another observation? See [`effects`].
//! 3. Is it over? See [`recovery`].
//! 4. How much of the trouble does it explain? See [`order`].

mod contradictions;
mod effects;
mod order;
mod recovery;

use itertools::Itertools;

pub(crate) use self::recovery::{Stage, Weighed};
use crate::cluster::Cluster;
use crate::grouping::by_key;
use crate::observations::{Cause, Confidence, Observation, Observations};
use crate::span::Span;
use crate::words::TimeFormat;

/// The most lines of evidence of one finding, if it merges several observations.
const EVIDENCE_MAX: usize = 30;

/// Returns what to print: at least one observation, and at most one whose cause is unknown.
pub(crate) fn weigh(cluster: &Cluster, observations: Observations) -> Vec<Weighed> {
    let Observations { mut trouble, mut health } = observations;
    trouble.iter_mut().for_each(|observation| limit_to_input(cluster, observation));
    let trouble = contradictions::resolve(cluster, trouble);
    let trouble = effects::absorb(cluster, trouble);
    let mut weighed = trouble.into_iter().map(|observation| recovery::judge(cluster, observation)).collect_vec();
    if weighed.iter().any(names_cause) {
        weighed.retain(|one| !one.observation.is_fallback);
    }
    if weighed.iter().all(|one| one.stage == Stage::Negligible) {
        if let Some(end_ns) = weighed.iter().filter_map(|one| one.observation.end_ns()).max()
            && health.cause == Cause::None
        {
            let since = TimeFormat::new(&cluster.clocks).span(Span::instant(end_ns));
            health.headline = Some(format!("Nothing wrong in this input since {since}"));
        }
        weighed.push(Weighed { observation: health, stage: Stage::Open });
    }
    let mut sorted = order::sort(cluster, merge(cluster, weighed));
    // A member that is cut off ends and ranks like a lost quorum, but must not be called one.
    sorted.iter_mut().filter(|one| one.observation.is_isolation).for_each(|one| one.observation.cause = Cause::Network);
    sorted
}

fn names_cause(weighed: &Weighed) -> bool {
    weighed.observation.cause != Cause::Unknown
        && !weighed.observation.is_fallback
        && weighed.stage != Stage::Negligible
}

/// Withdraws the member, the time and the confidence where the input cannot support them.
fn limit_to_input(cluster: &Cluster, observation: &mut Observation) {
    let is_mixed = observation.member.take_if(|member| cluster.members[*member].is_mixed()).is_some();
    let is_undated = observation.span.take_if(|span| !span.is_dated()).is_some();
    let lacks_order = is_mixed || cluster.has_mixed_clocks() || cluster.is_coarse || is_undated;
    observation.recurrences.retain(|span| span.is_dated());
    if lacks_order && observation.cause.failure().is_none() {
        observation.confidence = Confidence::Possible;
    }
}

/// Merges the episodes of one cause on one member, and all observations whose cause is unknown.
fn merge(cluster: &Cluster, weighed: Vec<Weighed>) -> Vec<Weighed> {
    let groups = by_key(weighed.into_iter().map(|one| {
        let Observation { cause, confidence, member, is_isolation, .. } = one.observation;
        let member = member.filter(|_| cause != Cause::Unknown);
        ((one.stage >= Stage::Over, confidence, cause, member, is_isolation), one)
    }));
    groups.into_values().filter_map(|group| merge_group(cluster, group)).collect()
}

/// Keeps the worst observation, with the times of all. Episodes of slowness have alike evidence, so only the worst keeps it.
fn merge_group(cluster: &Cluster, mut group: Vec<Weighed>) -> Option<Weighed> {
    group.sort_by(|one, other| {
        let [one, other] = [&one.observation, &other.observation];
        other.is_fatal.cmp(&one.is_fatal).then(other.weight.total_cmp(&one.weight))
    });
    let mut group = group.into_iter();
    let Weighed { observation: mut worst, mut stage } = group.next()?;
    if group.len() > 0 && worst.span.is_some() && !matches!(worst.cause, Cause::Unknown | Cause::Failure(_)) {
        worst.limit_evidence_to_worst_episode(cluster);
    }
    for Weighed { observation: other, stage: other_stage } in group {
        stage = stage.min(other_stage);
        worst.weight += other.weight;
        worst.recurrences.extend(other.spans());
        if matches!(worst.cause, Cause::Unknown | Cause::Failure(_)) {
            worst.evidence.extend(other.evidence);
            worst.evidence =
                worst.evidence.into_iter().unique_by(|(text, _)| text.clone()).take(EVIDENCE_MAX).collect();
            worst.first_step = worst.first_step.or(other.first_step);
            worst.wanted.extend(other.wanted);
        }
    }
    Some(Weighed { observation: worst, stage })
}
