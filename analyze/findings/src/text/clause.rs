//! Renders one finding as a clause: what happened, when, and why.

use std::collections::BTreeMap;

use super::list::{in_runs, recorded};
use super::numbers::{self, counted, times};
use super::{Subject, app, enumerate};
use crate::failures::Reasons;
use crate::flow::Backlog;
use crate::{Certainty, Finding, Level, Period, Quantity, Unit};

/// Fewer requests are given as a number, not as a share.
const FEW: u64 = 10;
/// A smaller share of requests that outlasted the fault is not mentioned.
const AFTER_FAULT_SHARE_MIN: f64 = 0.05;

/// Returns what happened; `None` for what was not measured, or is no harm.
pub(super) fn clause(finding: &Finding, subject: Subject<'_>) -> Option<String> {
    let level = finding.level.as_ref()?;
    if let Some(split) = &finding.split {
        return Some(split.hurt_clause(finding));
    }
    let quantity = finding.quantity;
    let size = numbers::level(quantity, level);
    let events = level.events();
    let runs = in_runs(level.values().filter(|value| *value > 0.0).count(), finding);
    let member = level.member().unwrap_or("a member");
    let clients = level.member().unwrap_or("clients");
    let longest = longest(finding, level);
    let when = when(level, subject.noun);
    Some(match quantity {
        _ if quantity.is_about_requests() => about_requests(finding, level, subject),
        Quantity::FellBehind => fell_behind(level, subject, &runs)?,
        Quantity::WrongAnswers => format!("etcd gave {}{runs}", counted(events, "wrong answer")),
        Quantity::AppOverlap => format!(
            "more than one copy of the application claimed to be the {} for {longest}{when} (the earlier one had not \
             reported stepping down)",
            app::role(level)
        ),
        Quantity::AppExits | Quantity::AppFailovers | Quantity::AppEvents => {
            app::incidents(finding, level, subject.noun)
        }
        Quantity::AppInactive => format!("no {} was active for {longest}{when}", app::role(level)),
        Quantity::AppRecovery => format!("the application needed {longest} to recover afterwards"),
        Quantity::Alarms => format!("etcd reported the alarm {}{when}", enumerate(&app::names(level), 2)),
        Quantity::MemberNotRecovered => {
            format!("{member} did not catch up within the {} recorded afterwards{runs}", recorded(level))
        }
        Quantity::LockLost => format!("the lock was lost {}{when}{runs}", times(events)),
        Quantity::LeasesLost => format!("{size} leases {} lost{when}", if events == 1 { "was" } else { "were" }),
        Quantity::WatchMissed => format!("watchers missed {}{when}{runs}", counted(events, "event")),
        Quantity::ClientsNotRecovered => {
            format!("{clients} did not recover within the {} recorded afterwards{runs}", recorded(level))
        }
        Quantity::LockFree => format!("the lock had no holder for {longest}{when}"),
        Quantity::WatchLate => {
            format!(
                "writes reached {} up to {} late{when}",
                watchers(level),
                numbers::value(quantity.unit(), level.range().1)
            )
        }
        Quantity::WatchMedian => {
            format!("the median event reached {} after {}", watchers(level), change(finding, level))
        }
        Quantity::WatchP99 | Quantity::WatchP90 => {
            let percent = if quantity == Quantity::WatchP99 { 1 } else { 10 };
            format!("the slowest {percent} % of events reached {} after {}", watchers(level), change(finding, level))
        }
        Quantity::WatchDelay => format!(
            "writes reached watchers up to {} after they were sent",
            numbers::value(quantity.unit(), level.range().1)
        ),
        Quantity::MemberAway => format!("{member} was away for {longest}{}", since_restart(level)),
        Quantity::Alerts => super::alerts::clause(finding, level),
        Quantity::StaleReads => stale_reads(level)?,
        Quantity::Snapshots => format!("the leader sent a snapshot to {}{runs}", enumerate(&app::names(level), 3)),
        Quantity::LeaderChanges => format!("the leader changed {}{when}{runs}", times(events)),
        Quantity::Reelections => format!(
            "the leader had to be re-elected{}{when}{runs}",
            if events > 1 { format!(" {}", times(events)) } else { String::new() }
        ),
        Quantity::Leaderless => format!("no leader was reported by a majority of members for {longest}{when}"),
        Quantity::CatchUp => format!("{member} needed {longest} to catch up afterwards"),
        Quantity::Recovery => format!("{clients} needed {longest} to recover afterwards"),
        _ => return None,
    })
}

pub(super) fn watchers(level: &Level) -> String {
    level.member().map_or("watchers".to_owned(), |member| format!("the watchers on {member}"))
}

fn about_requests(finding: &Finding, level: &Level, subject: Subject<'_>) -> String {
    let quantity = finding.quantity;
    let is_app = quantity.is_app();
    let request = if is_app { "application request" } else { subject.operation() };
    let when =
        if quantity == quantity.during() { when(level, subject.noun) } else { format!(" after the {}", subject.noun) };
    let share = numbers::level(quantity, level);
    let range = numbers::shares_by_run(level.range()).filter(|_| level.events() >= FEW);
    let remarks = Vec::from_iter(range.into_iter().chain(main_reason(level)));
    let why = if remarks.is_empty() { String::new() } else { format!(" ({})", remarks.join("; ")) };
    let longest = longest(finding, level);
    let change = change(finding, level);
    match quantity.measure() {
        Quantity::Failed if is_app => {
            format!("{share} of the application's requests failed or were too slow{when}{why}")
        }
        Quantity::Failed if level.events() < FEW => {
            format!("{} of {} got no acknowledgement{when}{why}", level.events(), counted(level.count(), request))
        }
        Quantity::Failed if level.events() == level.count() => format!("no {request} was acknowledged{when}{why}"),
        Quantity::Failed => format!("{share} of {request}s were not acknowledged{when}{why}"),
        Quantity::LongestGap if is_app => format!("no {request} succeeded for {longest}{when}"),
        Quantity::LongestGap => format!("no write was acknowledged for {longest}{when}"),
        measure if level.has_failed_early() => format!("the {} of {request}s{when} is {share}", measure.title()),
        Quantity::P90 | Quantity::Median if level.count() == 1 => format!("the only {request}{when} took {change}"),
        Quantity::P90 if level.count() < FEW => format!("the slowest of {} {request}s took {change}", level.count()),
        Quantity::Median if level.count() < FEW => {
            format!("the median of {} {request}s{when} took {change}", level.count())
        }
        Quantity::P99 => format!("the slowest 1 % of {request}s took {change}"),
        Quantity::P90 => format!("the slowest 10 % of {request}s took {change}"),
        Quantity::Throughput if is_app => format!("the application's throughput was {change}"),
        Quantity::Throughput => format!("throughput was {change}"),
        Quantity::Slowest => {
            let usual = finding.reference.as_ref().map(|usual| numbers::value(quantity.unit(), usual.range().1));
            format!(
                "the slowest {request}{when} took {longest}{}",
                usual.map_or(String::new(), |usual| format!(" instead of {usual}"))
            )
        }
        _ => format!("the median {request}{when} took {change}"),
    }
}

/// Says how far the cluster fell behind in the runs in which it did, and how many requests only the fault's end saved.
fn fell_behind(level: &Level, subject: Subject<'_>, in_runs: &str) -> Option<String> {
    let backlog = Backlog::mean(level.observations.iter().filter_map(|run| run.backlog))?;
    let Subject { responder, noun, .. } = subject;
    let mut text = format!("{responder} answered {backlog} {}s a second{in_runs}", subject.operation());
    if backlog.after_fault_share >= AFTER_FAULT_SHARE_MIN {
        let share = numbers::value(Unit::Share, backlog.after_fault_share);
        text += &format!("; {share} were answered only after the {noun} ended, so a longer {noun} may be worse");
    }
    Some(text)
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
        counted(runs.map(|run| run.reads).sum(), "serializable get"),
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
    main_reason_without(level, 0)
}

/// Names the reason that remains the most frequent, whichever `excluded` failures are left out.
pub(super) fn main_reason_without(level: &Level, excluded: u64) -> Option<String> {
    let mut reasons = Reasons::new();
    for (reason, count) in level.observations.iter().flat_map(|run| &run.reasons) {
        *reasons.entry(reason.clone()).or_default() += count;
    }
    let (reason, most) = reasons.iter().max_by_key(|(_, count)| **count)?;
    if reasons.iter().any(|(other, count)| other != reason && count + excluded > *most) {
        return None;
    }
    Some(format!("{}reason: {reason}", if reasons.len() > 1 { "main " } else { "" }))
}

/// Describes a duration by the run in which it was longest.
fn longest(finding: &Finding, level: &Level) -> String {
    let longest = numbers::value(finding.quantity.unit(), level.range().1);
    match (level.is_lower_bound(), level.runs()) {
        (false, 1) => longest,
        (false, _) => format!("up to {longest}"),
        (true, 1) => format!("at least {longest}"),
        (true, runs) => format!("at least {longest} (worst of {runs} runs)"),
    }
}

/// Describes a latency or throughput with its own interval, and its reference.
fn change(finding: &Finding, level: &Level) -> String {
    let unit = finding.quantity.unit();
    let spread = match (finding.answer.certainty(), level.interval) {
        (Some(Certainty::BetweenRuns), Some(ends)) => Some(("95 % interval ", ends, String::new())),
        (Some(Certainty::WithinRun), Some(ends)) => Some(("95 % interval ", ends, " within this run".to_owned())),
        (Some(_), _) if level.runs() > 1 => Some(("", level.range(), format!(" over {} runs", level.runs()))),
        _ => None,
    };
    let ends = spread.as_ref().map_or((level.value, level.value), |(_, ends, _)| *ends);
    let value = numbers::value_in_range(unit, level.value, ends);
    let mut text = match finding.quantity.measure() {
        _ if level.is_lower_bound() => format!("at least {value}"),
        Quantity::P99 | Quantity::P90 | Quantity::WatchP99 | Quantity::WatchP90 if level.count() >= FEW => {
            format!("{value} or more")
        }
        _ => value,
    };
    if let Some((prefix, ends, suffix)) = spread {
        text += &format!(" ({prefix}{}{suffix})", numbers::range(unit, ends));
    }
    if let Some(reference) = &finding.reference {
        text += &format!(" instead of {}", numbers::level(finding.quantity, reference));
    }
    text
}
