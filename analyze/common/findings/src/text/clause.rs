//! Renders one finding as a clause: what happened, when, and why.

use super::numbers::{self, counted, times};
use super::phrases::{in_runs, main_reason, recorded, since_restart, stale_reads, watchers, when};
use super::{Vocabulary, app, enumerate};
use crate::compare::{Finding, Level};
use crate::observe::outage::OutageContext;
use crate::observe::{Measure, Period, Quantity, Subject, Unit};

/// Fewer requests are given as a number, not as a share.
pub(super) const FEW: u64 = 10;

/// Returns what happened; `None` for what was not measured, or is no harm.
pub(super) fn clause(finding: &Finding, vocabulary: Vocabulary<'_>) -> Option<String> {
    let level = finding.level.as_ref()?;
    let quantity = finding.quantity;
    let events = level.events();
    // Such as `4.2 s (worst of 3 runs)`.
    let longest = longest(finding, level);
    // These two are empty, or begin with a space: ` in 2 of 3 runs`, and ` after the fault`.
    let runs = in_runs(level.values().filter(|value| *value > 0.0).count(), finding);
    let when = when(level, vocabulary.noun);
    // A measure of the cluster may name a member, such as `etcd2`. A recovery may name who was last, such as `watchers`.
    let member = level.member().unwrap_or("a member");
    let clients = level.member().unwrap_or("clients");
    // No wildcard, so that a new measure does not compile without its wording.
    Some(match quantity.measure {
        Measure::Throughput if quantity == Quantity::PINNED_THROUGHPUT => {
            let member = level.observations[0].member.as_deref()?;
            format!("the clients of {member} fared worst, with a throughput of {}", change(finding, level))
        }
        Measure::AchievedRate => {
            let (rate, affected) = level.lost_rate()?;
            format!("only {rate} {}s a second were answered{}", vocabulary.operation(), in_runs(affected, finding))
        }
        Measure::FellBehind => format!("{} fell behind{runs}", vocabulary.responder),
        Measure::Median if quantity.subject == Subject::Watches => {
            format!("the median watch event reached {} after {}", watchers(level), change(finding, level))
        }
        Measure::P99 | Measure::P90 if quantity.subject == Subject::Watches => {
            let percent = if quantity.measure == Measure::P99 { 1 } else { 10 };
            format!("the slowest {percent} % of events reached {} after {}", watchers(level), change(finding, level))
        }
        Measure::Failed
        | Measure::LongestGap
        | Measure::P99
        | Measure::P90
        | Measure::Median
        | Measure::Throughput
        | Measure::Slowest => about_requests(finding, level, vocabulary),
        Measure::WrongAnswers => format!("etcd gave {}{runs}", counted(events, "wrong answer")),
        Measure::AppOverlap => {
            format!(
                "more than one copy of the application claimed to be the {} for {longest}{when} (the earlier copy had not \
                 reported stepping down)",
                app::role(level)
            )
        }
        Measure::AppExits | Measure::AppFailovers | Measure::AppEvents => {
            app::incidents(finding, level, vocabulary.noun)
        }
        Measure::AppInactive => format!("no {} was active for {longest}{when}", app::role(level)),
        Measure::Recovery if quantity.is_app() => format!("the application needed {longest} to recover afterwards"),
        Measure::Alarms => format!("etcd reported the alarm {}{when}{runs}", enumerate(&level.names(), 2)),
        Measure::MemberNotRecovered => {
            format!("{member} did not catch up within the {} recorded afterwards{runs}", recorded(level))
        }
        Measure::LockLost => format!("the lock was lost {}{when}{runs}", how_often(level)),
        Measure::LeasesLost => {
            let verb = if events == 1 { "was" } else { "were" };
            format!("{} leases {verb} lost{when}", numbers::level(quantity, level))
        }
        Measure::WatchMissed => format!("watchers missed {}{when}{runs}", counted(events, "event")),
        Measure::ClientsNotRecovered => {
            format!("{clients} did not recover within the {} recorded afterwards{runs}", recorded(level))
        }
        Measure::LockFree => format!("the lock had no holder for {longest}{when}"),
        Measure::WatchLate => {
            format!(
                "writes reached {} up to {} late{when}",
                watchers(level),
                numbers::value(quantity.unit(), level.range().1)
            )
        }
        Measure::WatchDelay => format!(
            "writes reached watchers up to {} after they were sent",
            numbers::value(quantity.unit(), level.range().1)
        ),
        Measure::MemberAway => format!("{member} was out of service for {longest}{}", since_restart(level)),
        Measure::Alerts => super::alerts::clause(finding, level),
        Measure::StaleReads => stale_reads(level)?,
        Measure::Snapshots => format!("the leader sent a snapshot to {}{runs}", enumerate(&level.names(), 3)),
        Measure::LeaderChanges => format!("the leader changed {}{when}{runs}", how_often(level)),
        Measure::Reelections => format!(
            "the leader had to be re-elected{}{when}{runs}",
            if events > 1 { format!(" {}", how_often(level)) } else { String::new() }
        ),
        Measure::Leaderless => {
            format!("the cluster had no leader for a total of {longest}{when}")
        }
        Measure::CatchUp => format!("{member} needed {longest} to catch up afterwards"),
        Measure::Recovery => format!("{clients} needed {longest} to recover afterwards"),
        // These are never judged, or are no harm that a sentence could report.
        Measure::P99_9
        | Measure::P95
        | Measure::Mean
        | Measure::Cpu
        | Measure::CpuPerRequest
        | Measure::Traffic
        | Measure::TrafficPerRequest
        | Measure::PeakMemory
        | Measure::Unanswered
        | Measure::StaleShare
        | Measure::TaskLength
        | Measure::Fsync
        | Measure::Commit
        | Measure::Lag
        | Measure::OtherLinks
        | Measure::Steal => return None,
        // Only tables and rules have these.
        Measure::Max
        | Measure::DueCount
        | Measure::OkCount
        | Measure::FailedCount
        | Measure::NotAppliedCount
        | Measure::UnknownCount
        | Measure::UnsentCount
        | Measure::ThroughputRecovery
        | Measure::MedianRecovery
        | Measure::P99Recovery
        | Measure::FirstWrite
        | Measure::BacklogDrained
        | Measure::Unavailable
        | Measure::UnderHalf
        | Measure::Shortfall
        | Measure::MadeUp
        | Measure::ResidualThroughput
        | Measure::Elections
        | Measure::AppRestarts => return None,
    })
}

/// As [`clause`], and for a time without a write, with what else happened in it.
pub(super) fn clause_in_context(finding: &Finding, vocabulary: Vocabulary<'_>) -> Option<String> {
    let mut text = clause(finding, vocabulary)?;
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
/// The subject of a recovery, such as `watchers`, is no name.
pub(super) fn starts_with_name(finding: &Finding) -> bool {
    match finding.quantity.measure {
        Measure::WrongAnswers | Measure::Alarms | Measure::AppExits => true,
        Measure::MemberNotRecovered | Measure::MemberAway | Measure::CatchUp => {
            finding.level.as_ref().and_then(Level::member).is_some()
        }
        _ => false,
    }
}

/// Words the failures, an outage, the throughput, the slowest request, or else a percentile.
fn about_requests(finding: &Finding, level: &Level, vocabulary: Vocabulary<'_>) -> String {
    let quantity = finding.quantity;
    let is_app = quantity.is_app();
    let request = if is_app { "application request" } else { vocabulary.operation() };
    let when = if quantity.is_repeated_after_fault() {
        format!(" after the {}", vocabulary.noun)
    } else {
        when(level, vocabulary.noun)
    };
    let share = numbers::level(quantity, level);
    let why = main_reason(level).map_or(String::new(), |reason| format!(" ({reason})"));
    let longest = longest(finding, level);
    let change = change(finding, level);
    match quantity.measure {
        Measure::Failed if is_app => {
            format!("{share} of the application's requests failed or were too slow{when}{why}")
        }
        Measure::Failed => format!("{}{when}{why}", unacknowledged(level, request)),
        Measure::LongestGap => {
            let when =
                if quantity.period == Period::During { format!(" during the {}", vocabulary.noun) } else { when };
            if is_app {
                format!("no {request} succeeded for {longest}{when}")
            } else {
                format!("no write was acknowledged for {longest}{when}")
            }
        }
        measure if level.has_failed_early() => {
            format!(
                "too many {request}s failed{when} to give their {}",
                Quantity::new(measure).noun().trim_start_matches("the ")
            )
        }
        Measure::P90 | Measure::Median if level.count() == 1 => format!("the only {request}{when} took {change}"),
        Measure::P90 if level.count() < FEW => format!("the slowest of {} {request}s took {change}", level.count()),
        Measure::Median if level.count() < FEW => {
            format!("the median {request}{when} (of only {}) took {change}", level.count())
        }
        Measure::P99 => format!("the slowest 1 % of {request}s took {change}"),
        Measure::P90 => format!("the slowest 10 % of {request}s took {change}"),
        // The recorder's own throughput is worded with its latency, in `measurement`.
        Measure::Throughput => format!("the application's throughput was {change}"),
        Measure::Slowest => {
            let sent = if quantity.is_repeated_after_fault() { " sent" } else { "" };
            let usual = finding.reference.as_ref().map(|usual| numbers::value(quantity.unit(), usual.range().1));
            format!(
                "the slowest {request}{sent}{when} took {longest}{}",
                usual.map_or(String::new(), |usual| format!(" instead of {usual}"))
            )
        }
        // Of the measures that `clause` sends here, only the median remains.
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
        _ => format!("{} of {request}s were not acknowledged", numbers::level(Quantity::FAILED, level)),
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
    let mut text = match finding.quantity.measure {
        _ if level.is_lower_bound() => format!("at least {value}"),
        Measure::P99 | Measure::P90 if level.count() >= FEW => {
            format!("{value} or more")
        }
        _ => value,
    };
    if let Some(reference) = &finding.reference {
        text += &format!(" instead of {}", numbers::level(finding.quantity, reference));
    }
    text
}
