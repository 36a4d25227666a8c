//! Renders one finding as a clause: what happened, when, and why.

use super::numbers::{self, counted, times};
use super::phrases::{in_runs, main_reason, quantity_name, recorded, since_restart, stale_reads, watchers, when};
use super::{Subject, app, enumerate};
use crate::compare::{Finding, Level};
use crate::observe::outage::OutageContext;
use crate::observe::{Quantity, Unit};

/// Fewer requests are given as a number, not as a share.
pub(super) const FEW: u64 = 10;

/// Returns what happened; `None` for what was not measured, or is no harm.
pub(super) fn clause(finding: &Finding, subject: Subject<'_>) -> Option<String> {
    let level = finding.level.as_ref()?;
    let quantity = finding.quantity;
    let size = numbers::level(quantity, level);
    let events = level.events();
    let runs = in_runs(level.values().filter(|value| *value > 0.0).count(), finding);
    let member = level.member().unwrap_or("a member");
    let clients = level.member().unwrap_or("clients");
    let longest = longest(finding, level);
    let when = when(level, subject.noun);
    Some(match quantity {
        Quantity::PinnedThroughput => {
            let member = level.observations[0].member.as_deref()?;
            format!("the clients of {member} fared worst, with a throughput of {}", change(finding, level))
        }
        Quantity::AchievedRate => {
            let (rate, affected) = level.lost_rate()?;
            format!("only {rate} {}s a second were answered{}", subject.operation(), in_runs(affected, finding))
        }
        Quantity::FellBehind => format!("{} fell behind{runs}", subject.responder),
        _ if quantity.is_about_requests() => about_requests(finding, level, subject),
        Quantity::WrongAnswers => format!("etcd gave {}{runs}", counted(events, "wrong answer")),
        Quantity::AppOverlap => {
            format!(
                "more than one copy of the application claimed to be the {} for {longest}{when} (the earlier copy had not \
                 reported stepping down)",
                app::role(level)
            )
        }
        Quantity::AppExits | Quantity::AppFailovers | Quantity::AppEvents => {
            app::incidents(finding, level, subject.noun)
        }
        Quantity::AppInactive => format!("no {} was active for {longest}{when}", app::role(level)),
        Quantity::AppRecovery => format!("the application needed {longest} to recover afterwards"),
        Quantity::Alarms => format!("etcd reported the alarm {}{when}{runs}", enumerate(&level.names(), 2)),
        Quantity::MemberNotRecovered => {
            format!("{member} did not catch up within the {} recorded afterwards{runs}", recorded(level))
        }
        Quantity::LockLost => format!("the lock was lost {}{when}{runs}", how_often(level)),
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
            format!("the median watch event reached {} after {}", watchers(level), change(finding, level))
        }
        Quantity::WatchP99 | Quantity::WatchP90 => {
            let percent = if quantity == Quantity::WatchP99 { 1 } else { 10 };
            format!("the slowest {percent} % of events reached {} after {}", watchers(level), change(finding, level))
        }
        Quantity::WatchDelay => format!(
            "writes reached watchers up to {} after they were sent",
            numbers::value(quantity.unit(), level.range().1)
        ),
        Quantity::MemberAway => format!("{member} was out of service for {longest}{}", since_restart(level)),
        Quantity::Alerts => super::alerts::clause(finding, level),
        Quantity::StaleReads => stale_reads(level)?,
        Quantity::Snapshots => format!("the leader sent a snapshot to {}{runs}", enumerate(&level.names(), 3)),
        Quantity::LeaderChanges => format!("the leader changed {}{when}{runs}", how_often(level)),
        Quantity::Reelections => format!(
            "the leader had to be re-elected{}{when}{runs}",
            if events > 1 { format!(" {}", how_often(level)) } else { String::new() }
        ),
        Quantity::Leaderless => {
            format!("no leader was reported by a majority of members for a total of {longest}{when}")
        }
        Quantity::CatchUp => format!("{member} needed {longest} to catch up afterwards"),
        Quantity::Recovery => format!("{clients} needed {longest} to recover afterwards"),
        _ => return None,
    })
}

/// As [`clause`], and for a time without a write, with what else happened in it.
pub(super) fn clause_in_context(finding: &Finding, subject: Subject<'_>) -> Option<String> {
    let mut text = clause(finding, subject)?;
    let runs = finding.level.iter().flat_map(|level| &level.observations);
    let Some(longest) = runs.max_by(|a, b| a.value.total_cmp(&b.value)) else { return Some(text) };
    let OutageContext { waiting_ms, leader_ms } = longest.outage;
    let [length, waiting] = [longest.value, waiting_ms].map(|ms| numbers::value(Unit::Ms, ms));
    match leader_ms.map(|ms| numbers::value(Unit::Ms, ms)) {
        Some(leader) if leader == length => text += ", until the cluster had elected a leader",
        Some(leader) => text += &format!(", although the cluster had elected a leader after {leader}"),
        None => {}
    }
    if waiting_ms > 0.0 {
        let time =
            if waiting == length { format!("during those {length}") } else { format!("for {waiting} of that time") };
        text += &format!("; {time}, all clients were waiting for an earlier request and sent nothing");
    }
    Some(text)
}

/// Whether the clause of a finding begins with a name such as `etcd1`, which keeps its case at the start of a sentence.
pub(super) fn starts_with_name(finding: &Finding) -> bool {
    match finding.quantity {
        Quantity::WrongAnswers | Quantity::Alarms | Quantity::AppExits => true,
        Quantity::MemberNotRecovered | Quantity::MemberAway | Quantity::CatchUp => {
            finding.level.as_ref().and_then(Level::member).is_some()
        }
        _ => false,
    }
}

fn about_requests(finding: &Finding, level: &Level, subject: Subject<'_>) -> String {
    let quantity = finding.quantity;
    let is_app = quantity.is_app();
    let request = if is_app { "application request" } else { subject.operation() };
    let when =
        if quantity == quantity.during() { when(level, subject.noun) } else { format!(" after the {}", subject.noun) };
    let share = numbers::level(quantity, level);
    let why = main_reason(level).map_or(String::new(), |reason| format!(" ({reason})"));
    let longest = longest(finding, level);
    let change = change(finding, level);
    match quantity.measure() {
        Quantity::Failed if is_app => {
            format!("{share} of the application's requests failed or were too slow{when}{why}")
        }
        Quantity::Failed => format!("{}{when}{why}", unacknowledged(level, request)),
        Quantity::LongestGap if is_app => format!("no {request} succeeded for {longest}{when}"),
        Quantity::LongestGap => format!("no write was acknowledged for {longest}{when}"),
        Quantity::GapDuring if is_app => format!("no {request} succeeded for {longest} during the {}", subject.noun),
        Quantity::GapDuring => format!("no write was acknowledged for {longest} during the {}", subject.noun),
        measure if level.has_failed_early() => {
            format!(
                "too many {request}s failed{when} to give their {}",
                quantity_name(measure).trim_start_matches("the ")
            )
        }
        Quantity::P90 | Quantity::Median if level.count() == 1 => format!("the only {request}{when} took {change}"),
        Quantity::P90 if level.count() < FEW => format!("the slowest of {} {request}s took {change}", level.count()),
        Quantity::Median if level.count() < FEW => {
            format!("the median {request}{when} (of only {}) took {change}", level.count())
        }
        Quantity::P99 => format!("the slowest 1 % of {request}s took {change}"),
        Quantity::P90 => format!("the slowest 10 % of {request}s took {change}"),
        Quantity::Throughput => format!("the application's throughput was {change}"),
        Quantity::Slowest => {
            let sent = if quantity == quantity.during() { "" } else { " sent" };
            let usual = finding.reference.as_ref().map(|usual| numbers::value(quantity.unit(), usual.range().1));
            format!(
                "the slowest {request}{sent}{when} took {longest}{}",
                usual.map_or(String::new(), |usual| format!(" instead of {usual}"))
            )
        }
        _ => format!("the median {request}{when} took {change}"),
    }
}

/// Says how many requests were not acknowledged.
pub(super) fn unacknowledged(level: &Level, request: &str) -> String {
    match level.events() {
        failed if failed < FEW && level.count() > 1 => {
            format!("{failed} of the {} got no acknowledgement", counted(level.count(), request))
        }
        failed if failed == level.count() => format!("no {request} was acknowledged"),
        _ => format!("{} of {request}s were not acknowledged", numbers::level(Quantity::Failed, level)),
    }
}

/// Says how often something happened in each run that had it or, if they differ, in all of them.
fn how_often(level: &Level) -> String {
    let (_, most) = level.range();
    if level.values().all(|count| count == 0.0 || count == most) {
        times(most as u64)
    } else {
        format!("a total of {}", times(level.events()))
    }
}

/// Describes a duration by the run in which it was longest.
fn longest(finding: &Finding, level: &Level) -> String {
    let longest = numbers::value(finding.quantity.unit(), level.range().1);
    match (level.is_lower_bound(), level.runs()) {
        (false, 1) => longest,
        (false, runs) => format!("{longest} (worst of {runs} runs)"),
        (true, 1) => format!("at least {longest}"),
        (true, runs) => format!("at least {longest} (worst of {runs} runs)"),
    }
}

/// Describes a latency or throughput and its reference.
fn change(finding: &Finding, level: &Level) -> String {
    let value = numbers::value(finding.quantity.unit(), level.value);
    let mut text = match finding.quantity.measure() {
        _ if level.is_lower_bound() => format!("at least {value}"),
        Quantity::P99 | Quantity::P90 | Quantity::WatchP99 | Quantity::WatchP90 if level.count() >= FEW => {
            format!("{value} or more")
        }
        _ => value,
    };
    if let Some(reference) = &finding.reference {
        text += &format!(" instead of {}", numbers::level(finding.quantity, reference));
    }
    text
}
