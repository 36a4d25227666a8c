//! Phrases that headlines and lists share: who, when, why and in how many runs.

use std::collections::BTreeMap;

use super::Subject;
use super::numbers::{self, counted};
use crate::claims::shortfall::LateResponses;
use crate::compare::{Finding, Level};
use crate::observe::failures::Reasons;
use crate::observe::{Period, Quantity, Unit};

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
    let periods = level.periods();
    match periods.first().zip(periods.last()) {
        None | Some((Period::During, Period::During)) => String::new(),
        Some((_, Period::Before)) => format!(" before the {noun}"),
        Some((Period::Before, _)) => format!(" (beginning before the {noun})"),
        Some((Period::During, _)) => format!(" during and after the {noun}"),
        Some((_, Period::Removal)) => format!(" when the {noun} ended"),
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

/// As [`in_runs`], but only if some runs were not affected.
pub(super) fn in_some_runs(affected: usize, runs: usize) -> String {
    if affected < runs { format!(" in {affected} of {runs} runs") } else { String::new() }
}

pub(super) fn late_responses(late: LateResponses, subject: Subject<'_>) -> String {
    let noun = subject.noun;
    format!(
        "{} of the {}s{} were answered only after the {noun} ended, so a longer {noun} may be worse",
        numbers::value(Unit::Share, late.share),
        subject.operation(),
        in_some_runs(late.affected_runs, late.runs)
    )
}

/// Names a quantity in a sentence. The title of its line is often no noun.
pub(super) fn quantity_name(quantity: Quantity) -> String {
    let name = match quantity {
        Quantity::StretchPinnedThroughput => {
            return format!("{} in one stretch", quantity_name(Quantity::PinnedThroughput));
        }
        _ if quantity.is_of_stretch() => return format!("{} in one stretch", quantity_name(quantity.measure())),
        Quantity::AppOverlap => "time with several active copies",
        Quantity::AppExits => "the application's exits",
        Quantity::AppInactive => "time without an active copy",
        Quantity::AppFailovers => "the application's failovers",
        Quantity::AppEvents => "the application's events",
        _ if quantity.is_app() => {
            let own = quantity_name(quantity.for_recorder());
            return format!("the application's {}", own.trim_start_matches("the "));
        }
        Quantity::Median => "median latency",
        Quantity::P90 => "p90 latency",
        Quantity::P99 => "p99 latency",
        Quantity::GroupMedian => "the median of the slowest group",
        Quantity::PinnedThroughput => "the throughput of the slowest member's clients",
        Quantity::Slowest => "the longest wait",
        Quantity::FailedAfter => "failed requests after the fault",
        Quantity::MedianAfter => "median latency after the fault",
        Quantity::SlowestAfter => "the longest wait after the fault",
        Quantity::GapDuring => "time without a write during the fault",
        Quantity::FellBehind => "runs that fell behind",
        Quantity::MemberAway => "time that a member was away",
        Quantity::MemberNotRecovered => "runs where a member did not recover",
        Quantity::ClientsNotRecovered => "runs where clients did not recover",
        Quantity::LockLost => "losses of the lock",
        Quantity::LockFree => "time without a holder of the lock",
        Quantity::LeasesLost => "lost leases",
        Quantity::Leaderless => "time without a leader",
        Quantity::CatchUp => "time to catch up",
        Quantity::Recovery => "recovery time",
        Quantity::WatchLate => "the lateness of watches",
        Quantity::WatchDelay => "the delay of watches",
        Quantity::WatchMedian => "the median lateness of watches",
        Quantity::WatchP99 | Quantity::WatchP90 => "the lateness of the slowest watch events",
        _ => quantity.title(),
    };
    name.to_owned()
}
