//! Decides whether a failure is over. Slowness has no lasting state, so its time says enough.

use telemetry::failure::Failure;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::input::Location;
use crate::observations::{Cause, Confidence, Observation};
use crate::span::Span;
use crate::words::duration;

/// A failure that can recur is over if the log goes on for this long without it.
const QUIET_NS: i64 = 600 * SECOND;
/// An outage is negligible if it was shorter than the first time, and the log goes on for the second.
const BRIEF_S: f64 = 60.0;
const LONG_AGO_NS: i64 = 3600 * SECOND;

/// How far an observation lies behind the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// Nothing shows that it has ended.
    Open,
    /// The cluster has recovered, but too recently to say that it will not recur.
    Recovered,
    Over,
    /// It is over, was brief, and was long ago.
    Negligible,
}

/// An observation, and whether it is over.
#[derive(Debug)]
pub(crate) struct Weighed {
    pub(crate) observation: Observation,
    pub(crate) stage: Stage,
}

pub(super) fn judge(cluster: &Cluster, mut observation: Observation) -> Weighed {
    let Some(sign) = find_recovery(cluster, &observation).filter(|_| !observation.is_current) else {
        return Weighed { observation, stage: Stage::Open };
    };
    if !observation.evidence.contains(&sign) {
        observation.evidence.push(sign);
    }
    let quiet_ns = quiet_ns(cluster, &observation).unwrap_or(0);
    let is_outage = is_absence(&observation) || observation.cause == Cause::Failure(Failure::QuorumLost);
    let is_brief = observation.spans().map(Span::seconds).fold(0.0, f64::max) < BRIEF_S;
    let is_unexplained_restart = observation.cause == Cause::Restart && observation.confidence == Confidence::Possible;
    let stage = match observation.cause {
        _ if is_outage && is_brief && quiet_ns >= LONG_AGO_NS && !is_unexplained_restart => Stage::Negligible,
        Cause::Failure(failure) if can_recur(failure) && quiet_ns < QUIET_NS => Stage::Recovered,
        _ => Stage::Over,
    };
    Weighed { observation, stage }
}

fn is_absence(observation: &Observation) -> bool {
    matches!(observation.cause, Cause::Restart | Cause::Failure(Failure::MemberDown))
}

/// Whether a member can start in spite of a failure, and then meet it again.
fn can_recur(failure: Failure) -> bool {
    use Failure::{Crash, DamagedData, DiskError, DiskFull, FileLimit, InconsistentData, OutOfMemory, RestartLoop};
    matches!(
        failure,
        Crash | DamagedData | DiskError | DiskFull | FileLimit | InconsistentData | OutOfMemory | RestartLoop
    )
}

/// Whether members log a failure every few seconds for as long as it lasts.
fn is_repeated_while_it_lasts(failure: Failure) -> bool {
    use Failure::{ClockDrift, ClusterIdMismatch, MemberUnreachable, NameResolution};
    failure.is_tls() || matches!(failure, ClockDrift | ClusterIdMismatch | MemberUnreachable | NameResolution)
}

/// Returns for how long the logs that would show an observation go on after it.
fn quiet_ns(cluster: &Cluster, observation: &Observation) -> Option<i64> {
    let end_ns = observation.end_ns().filter(|_| !cluster.has_mixed_clocks())?;
    let ends = cluster
        .members
        .iter()
        .filter(|member| observation.reporters.is_empty() || observation.reporters.contains(&member.index));
    Some(ends.filter_map(|member| member.log.end_ns()).min()? - end_ns)
}

/// Returns the evidence that an observation has ended.
fn find_recovery(cluster: &Cluster, observation: &Observation) -> Option<(String, Location)> {
    let member = observation.member.map(|member| &cluster.members[member]);
    let end_ns = observation.end_ns();
    match observation.cause {
        Cause::Failure(Failure::QuotaReached) => find_disarm(cluster, Metric::NoSpaceAlarm, end_ns),
        Cause::Failure(Failure::InconsistentData) if !observation.is_fatal => {
            find_disarm(cluster, Metric::CorruptAlarm, end_ns)
        }
        Cause::Failure(Failure::QuorumLost) => {
            let mut witnesses = cluster
                .members
                .iter()
                .filter(|member| observation.reporters.is_empty() || observation.reporters.contains(&member.index));
            witnesses.find_map(|member| find_leader(member, end_ns?))
        }
        // Their rule has found the member's return, or they would be current.
        _ if is_absence(observation) && observation.reporters.is_empty() => observation.evidence.last().cloned(),
        Cause::Failure(failure) if is_repeated_while_it_lasts(failure) && !observation.is_fatal => {
            let length_ns = observation.spans().reduce(Span::hull)?.length_ns();
            let quiet_ns = quiet_ns(cluster, observation).filter(|_| !observation.reporters.is_empty())?;
            let text = format!("The log goes on for {} without this message", duration(quiet_ns as f64 / 1e9));
            (quiet_ns >= QUIET_NS.max(length_ns)).then_some((text, observation.evidence.first()?.1))
        }
        Cause::Failure(_) => {
            let member = member?;
            let ready = member.log.marks(&[EventKind::Ready], Span::after(end_ns? + 1)).pop()?;
            Some((format!("{} served clients again afterwards", member.label), ready.location))
        }
        _ => None,
    }
}

/// Returns the sign that a member has had a leader since a time.
pub(super) fn find_leader(member: &Member, time_ns: i64) -> Option<(String, Location)> {
    // Before 3.5, Raft's lines have whole seconds.
    let after = Span::after(time_ns - SECOND / 10);
    let elected = member.log.marks(&[EventKind::LeaderElected, EventKind::BecameLeader], after);
    let logged = elected.into_iter().min_by_key(|mark| mark.span.end_ns).map(|mark| mark.location);
    let measured = within(member.metrics.values(Metric::HasLeader), after).last().filter(|scrape| scrape.value > 0.0);
    Some((
        format!("{} had a leader again afterwards", member.label),
        logged.or(measured.map(|scrape| scrape.location))?,
    ))
}

/// Returns the sign that an alarm is no longer active.
fn find_disarm(cluster: &Cluster, alarm: Metric, end_ns: Option<i64>) -> Option<(String, Location)> {
    // The message does not say which alarm it was, but etcdctl disarms all.
    let logged = end_ns.and_then(|end_ns| cluster.marks(&[EventKind::AlarmDisarmed], Span::after(end_ns)).pop());
    let logged = logged.map(|mark| ("An alarm was disarmed afterwards".to_owned(), mark.location));
    logged.or_else(|| {
        cluster.members.iter().find_map(|member| {
            let fall = member
                .metrics
                .alarm_changes(alarm)
                .pop()
                .filter(|change| change.value < 0.0 && Some(change.span.end_ns) > end_ns);
            let measured =
                fall.map(|fall| (format!("The metrics of {} show that it was disarmed", member.label), fall.location));
            // Earlier versions have no errors in their status.
            let status = member.status().filter(|status| {
                !status.has_error && member.settings.version >= Some([3, 4, 0]) && alarm == Metric::NoSpaceAlarm
            });
            measured.or(status.map(|status| (format!("The status of {} has no alarm", member.label), status.location)))
        })
    })
}
