//! What to say when no rule applies. "Nothing wrong" needs evidence that the members were working, and every file.

use itertools::Itertools;
use telemetry::log::{EventKind, ProblemKind};
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::observation::{Cause, Observation, Wanted};
use super::{failures, statuses, symptoms, totals};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::input::Location;
use crate::input::marks::SLOW_REQUESTS;
use crate::span::Span;
use crate::words::{counted, duration};

/// Messages that a member logs only while its cluster has a leader.
const SIGNS_OF_WORK: [EventKind; 4] =
    [EventKind::Ready, EventKind::LeaderElected, EventKind::BecameLeader, EventKind::Compaction];
/// The headline says how long a shorter log is.
const SHORT_LOG_S: f64 = 60.0;
/// The most kinds of rare warnings that are listed.
const RARE_MAX: usize = 5;

pub(super) fn describe(cluster: &Cluster) -> Observation {
    let mut observation = Observation::new(None, Cause::None, None, 0.0);
    let mut unproven = Vec::new();
    // Before 3.5, `endpoint health` succeeds despite an alarm, and before 3.4, a status does not say that there is no leader.
    let has_leader_status = cluster.members.iter().any(|member| {
        member
            .status()
            .is_some_and(|status| status.is_leader == Some(true) || member.settings.version >= Some([3, 4, 0]))
    });
    let are_all_checked =
        cluster.members.iter().all(|member| member.listed_at.is_some() && describe_check(member).is_some());
    for member in &cluster.members {
        let mut evidence = totals::describe_normal(cluster, member);
        evidence.extend(member.status().filter(|_| has_leader_status).map(|status| statuses::describe(member, status)));
        evidence.extend(describe_check(member).filter(|_| has_leader_status || are_all_checked));
        let leader = member.metrics.last_value(Metric::HasLeader).filter(|_| evidence.is_empty());
        evidence.extend(leader.map(|(_, location)| (format!("{} has a leader", member.label), location)));
        let started_ns = member.log.all(&[EventKind::Started]).last().map_or(0, |mark| mark.span.end_ns);
        // Before 3.5, Raft's lines have whole seconds.
        let signs = member.log.marks(&SIGNS_OF_WORK, Span::after(started_ns - SECOND));
        let latest = signs.into_iter().max_by_key(|mark| mark.span.end_ns);
        evidence.extend(
            latest.map(|mark| (format!("{} had a leader, and logged no failure", member.label), mark.location)),
        );
        unproven.extend((evidence.is_empty() && started_ns > 0).then_some(member.index));
        observation.evidence.extend(evidence);
    }
    let slow = symptoms::count_requests(&cluster.marks(&SLOW_REQUESTS, Span::ALWAYS));
    let logged_s = cluster.members.iter().map(|member| member.log.covered_s()).fold(0.0, f64::max);
    let has_only_logs = cluster.members.iter().all(|member| member.metrics.pages == 0 && member.statuses.is_empty());
    let absent = labels(cluster, |member| !member.has_input());
    let is_incomplete = cluster.files.iter().any(|file| file.is_not_understood());
    let skipped = cluster.files.iter().filter(|file| file.is_skipped()).collect_vec();
    if observation.evidence.is_empty() || !unproven.is_empty() || is_incomplete {
        observation.cause = Cause::Unknown;
        let checks =
            cluster.members.iter().filter_map(describe_check).filter(|_| observation.evidence.is_empty()).collect_vec();
        observation.headline = Some(if checks.is_empty() || is_incomplete {
            "Cannot tell: there is too little input to judge the cluster's health".to_owned()
        } else {
            format!(
                "Cannot tell: {} passed, but they may not cover all members, or alarms",
                counted(checks.len(), "health check")
            )
        });
        observation.evidence.extend(checks);
        observation
            .open
            .extend((!unproven.is_empty()).then(|| format!("Whether {} finished starting.", cluster.labels(unproven))));
    } else if cluster.members.iter().any(hides_slow_requests) {
        observation.cause = Cause::Unknown;
        observation.headline =
            Some("Cannot tell: these metrics are incomplete, and lack the count of slow requests".to_owned());
    } else if let Some(file) = skipped.first() {
        let others = if skipped.len() > 1 {
            format!(" and {}", counted(skipped.len() - 1, "other file"))
        } else {
            String::new()
        };
        observation.cause = Cause::Unknown;
        observation.headline =
            Some(format!("Cannot tell: nothing was read from {}{others}, and the rest shows no trouble", file.path));
    } else if slow > 0 {
        observation.headline =
            Some(format!("Nothing of concern: {} in {}", counted(slow, "slightly slow request"), duration(logged_s)));
    } else if !absent.is_empty() {
        observation.headline =
            Some(format!("Nothing wrong in this input, but it has no log, metrics or status for {absent}"));
    } else if are_all_checked && !has_leader_status && !cluster.has_logs() {
        observation.headline = Some(
            "All members were healthy at that moment, but before etcd 3.5 a health check ignores alarms".to_owned(),
        );
    } else if has_only_logs && logged_s < SHORT_LOG_S {
        observation.headline = Some("Nothing wrong in this input, but it covers less than a minute".to_owned());
    }
    observation.evidence.extend(symptoms::slow_requests(cluster, Span::ALWAYS));
    let rare = cluster
        .problems
        .iter()
        .filter(|tally| matches!(tally.problem.kind, ProblemKind::Unrecognized(_)))
        .collect_vec();
    observation.evidence.extend(rare.iter().take(RARE_MAX).map(|tally| failures::describe(cluster, tally)));
    observation.open.push(
        "Whether there were short delays: by default, etcd only reports requests slower than 100 ms (200 ms in \
         OpenShift)."
            .to_owned(),
    );
    observation.wanted.extend([Wanted::Logs, Wanted::Metrics]);
    if cluster.members.iter().all(|member| member.metrics.last_value(Metric::QuotaBytes).is_none()) {
        observation.open.push(
            "How close the database is to its quota, and whether an alarm is active. Check with `etcdctl alarm list`."
                .to_owned(),
        );
    }
    observation
}

fn describe_check(member: &Member) -> Option<(String, Location)> {
    let check = member.statuses.iter().find(|status| status.has_responded && status.is_leader.is_none())?;
    let took = check.took_ns.map(|took_ns| format!(" in {}", duration(took_ns as f64 / 1e9))).unwrap_or_default();
    Some((format!("{} passed a health check{took}", member.label), check.location))
}

/// The count follows the leader and the quota on a page, so it also shows that those were not cut off.
fn hides_slow_requests(member: &Member) -> bool {
    member.metrics.pages > 0 && member.metrics.last_value(Metric::SlowRequests).is_none() && !member.has_log()
}

fn labels(cluster: &Cluster, is_wanted: impl Fn(&Member) -> bool) -> String {
    cluster.labels(cluster.members.iter().filter(|member| is_wanted(member)).map(|member| member.index))
}
