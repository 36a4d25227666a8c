//! Phrases that headlines and lists share: who, when, why and in how many runs.

use std::collections::BTreeMap;

use super::Vocabulary;
use super::numbers::{self, counted};
use crate::claims::shortfall::LateResponses;
use crate::compare::{Finding, Level};
use crate::observe::failures::Reasons;
use crate::observe::{Moment, Unit};

pub(super) fn watchers(level: &Level) -> String {
    level.member().map_or("watchers".to_owned(), |member| format!("the watchers on {member}"))
}

/// Says how much of the longest absence came after the restart.
pub(super) fn since_restart(level: &Level) -> String {
    let longest = level.observations.iter().max_by(|a, b| a.value.total_cmp(&b.value));
    let since_ms = longest.and_then(|run| run.since_restart_ms);
    since_ms.map_or(String::new(), |ms| format!(" ({} of it after its restart)", numbers::value(Unit::Ms, ms)))
}

/// Says how many reads were stale, where, and how old; `None` if none was.
pub(super) fn stale_reads(level: &Level) -> Option<String> {
    let runs = level.observations.iter().filter_map(|run| run.stale_reads.as_ref());
    let mut by_member: BTreeMap<&str, u64> = BTreeMap::new();
    for (member, count) in runs.clone().flat_map(|run| &run.by_member) {
        *by_member.entry(member).or_default() += count;
    }
    let stale: u64 = by_member.values().sum();
    let (member, most) = by_member.into_iter().max_by_key(|(_, count)| *count)?;
    Some(format!(
        "{stale} of {} returned an outdated revision, up to {} old ({} through {member})",
        counted(runs.map(|run| run.reads).sum::<u64>(), "serializable get"),
        numbers::value(Unit::Ms, level.range().1),
        if most == stale { "all".to_owned() } else { most.to_string() },
    ))
}

/// Says when something happened, unless that was only during the fault.
pub(super) fn when(level: &Level, noun: &str) -> String {
    let moments = level.moments();
    match moments.first().zip(moments.last()) {
        None | Some((Moment::During, Moment::During)) => String::new(),
        Some((_, Moment::Before)) => format!(" before the {noun}"),
        Some((Moment::Before, _)) => format!(" (beginning before the {noun})"),
        Some((Moment::During, _)) => format!(" during and after the {noun}"),
        Some((_, Moment::Removal)) => format!(" when the {noun} ended"),
        Some(_) => format!(" after the {noun}"),
    }
}

/// Names the most frequent reason of failed requests.
pub(super) fn main_reason(level: &Level) -> Option<String> {
    let mut reasons = Reasons::new();
    for (reason, count) in level.observations.iter().flat_map(|run| &run.reasons) {
        *reasons.entry(reason.clone()).or_default() += count;
    }
    let (reason, _) = reasons.iter().max_by_key(|(_, count)| **count)?;
    Some(format!("{}reason: {reason}", if reasons.len() > 1 { "main " } else { "" }))
}

/// Returns the shortest recording after the fault among the runs that did not recover.
pub(super) fn recorded(level: &Level) -> String {
    let shortest_ms = level.observations.iter().filter_map(|run| run.recorded_ms).fold(f64::INFINITY, f64::min);
    numbers::value(Unit::Ms, shortest_ms)
}

/// Says in how many of several runs something happened.
pub(super) fn in_runs(affected: usize, finding: &Finding) -> String {
    let repeats = finding.level.as_ref().map_or(finding.runs, |level| level.repeats);
    if repeats > 1 { format!(" in {affected} of {repeats} runs") } else { String::new() }
}

/// Says how many runs were affected, as in ` in 2 of 3 runs`, unless all were.
pub fn in_some_runs(affected: usize, runs: usize) -> String {
    if affected < runs { format!(" in {affected} of {runs} runs") } else { String::new() }
}

pub(super) fn late_responses(late: LateResponses, vocabulary: Vocabulary<'_>) -> String {
    let noun = vocabulary.noun;
    format!(
        "{} of the {}s{} were answered only after the {noun} ended, so a longer {noun} may be worse",
        numbers::value(Unit::Share, late.share),
        vocabulary.operation(),
        in_some_runs(late.affected_runs, late.runs)
    )
}
