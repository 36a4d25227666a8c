//! Failures that metrics and statuses show as numbers: limits, alarms, a missing leader and endpoints that fail.

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::metrics::Metric;

use super::case::Case;
use super::observation::Wanted;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::input::Location;
use crate::span::Span;
use crate::words::bytes;

/// The share of a limit from which it is reported. etcd warns about descriptors at the same share.
const NEAR_SHARE: f64 = 0.8;
/// From this share of the quota on, a size confirms the alarm NOSPACE. The write that raises it is not stored.
const FULL_SHARE: f64 = 0.95;
const DEFAULT_QUOTA_BYTES: f64 = 2_147_483_648.0;

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        find_alarm(case, member, Metric::NoSpaceAlarm, Failure::QuotaReached);
        find_alarm(case, member, Metric::CorruptAlarm, Failure::InconsistentData);
    }
    find_quota(cluster, case);
    for member in &cluster.members {
        if let [Some((open, location)), Some((limit, _))] =
            [Metric::OpenFiles, Metric::OpenFilesMax].map(|gauge| member.metrics.last_value(gauge))
            && open > NEAR_SHARE * limit
        {
            let text = format!("{} uses {open:.0} of {limit:.0} file descriptors", member.label);
            case.add_state(Failure::FileLimit, Some(member.index), (text, location));
        }
        let silence = member.describe_silence().or_else(|| describe_lost_peer(cluster, case, member));
        if let Some(evidence) = silence.filter(|_| !cluster.reports_no_leader(member)) {
            let observation = case.add_state(Failure::MemberUnreachable, Some(member.index), evidence);
            observation.open.push("Whether the member is down, is cut off, has no leader, or was removed.".to_owned());
            observation.wanted.extend((!member.has_log()).then_some(Wanted::Logs));
        } else if let Some((0.0, location)) = member.metrics.last_value(Metric::HasLeader) {
            let text = format!("{} has no leader in its latest metrics", member.label);
            case.add_state(Failure::QuorumLost, None, (text, location)).reporters.insert(member.index);
        }
    }
}

/// A rise of the gauge dates an alarm. Its level does not show that the alarm is active, because it can stay up after a disarm.
fn find_alarm(case: &mut Case, member: &Member, alarm: Metric, failure: Failure) {
    let Some((_, location)) = member.metrics.last_value(alarm) else { return };
    let changes = member.metrics.alarm_changes(alarm);
    let Some(rise) = changes.iter().rfind(|change| change.value > 0.0) else {
        let is_known = case.has_failure(failure);
        let text = format!("The metrics of {} show that the alarm has been raised since it started", member.label);
        let observation = case.add_evidence(failure, None, (text, location));
        if !is_known {
            observation.open =
                vec!["Whether the alarm is still active: etcd's gauge can stay up after a disarm.".to_owned()];
        }
        return;
    };
    let fall_ns = changes.last().filter(|change| change.value < 0.0).map_or(i64::MAX, |fall| fall.span.start_ns);
    let raised = member.metrics.values(alarm).iter().map(|sample| sample.span).rfind(|span| span.end_ns < fall_ns);
    let span = raised.map_or(rise.span, |raised| Span::hull(raised, rise.span));
    let text = format!("The metrics of {} show that the alarm was raised", member.label);
    let observation = case.add_evidence(failure, None, (text, rise.location));
    observation.span = observation.span.or(Some(span));
    observation.recurrences.push(span);
    observation.set_likely(true);
}

struct DatabaseSize {
    file: f64,
    used: Option<f64>,
    quota: Option<f64>,
    location: Location,
}

impl DatabaseSize {
    fn new(member: &Member) -> Option<Self> {
        let [file, used, quota] = [Metric::DatabaseFileBytes, Metric::DatabaseBytes, Metric::QuotaBytes]
            .map(|gauge| member.metrics.last_value(gauge));
        if let Some(((file, location), (quota, _))) = file.zip(quota) {
            return Some(Self { file, used: used.map(|(used, _)| used), quota: Some(quota), location });
        }
        let status = member.status()?;
        Some(Self {
            file: status.file_bytes?,
            used: status.used_bytes,
            quota: status.quota_bytes,
            location: status.location,
        })
    }

    /// Returns the share of the quota. A database that is far above the default shows that the quota is another.
    fn share(&self) -> Option<f64> {
        match self.quota {
            Some(quota) => (quota > 0.0).then(|| self.file / quota),
            None => Some(self.file / DEFAULT_QUOTA_BYTES).filter(|share| *share < 1.05),
        }
    }
}

fn find_quota(cluster: &Cluster, case: &mut Case) {
    let sizes = cluster.members.iter().filter_map(|member| Some((member, DatabaseSize::new(member)?)));
    let full = sizes.filter(|(_, size)| size.share() >= Some(NEAR_SHARE)).collect_vec();
    let is_reached = case.has_failure(Failure::QuotaReached)
        || full.iter().any(|(_, size)| size.quota.is_some() && size.share() >= Some(1.0));
    for (member, size) in full {
        let used = size.used.map(|used| format!("; {} are in use", bytes(used))).unwrap_or_default();
        let quota = match size.quota {
            Some(quota) => format!("its quota is {}", bytes(quota)),
            None => format!("etcd's default quota is {}", bytes(DEFAULT_QUOTA_BYTES)),
        };
        let evidence =
            (format!("The database of {} is {}, and {quota}{used}", member.label, bytes(size.file)), size.location);
        if !is_reached {
            let doubt =
                if size.quota.is_some() { "etcd is already rejecting writes" } else { "the quota has been raised" };
            case.add_state(Failure::QuotaNearlyReached, None, evidence).open = vec![format!("Whether {doubt}.")];
        } else if size.quota.is_some() && size.share() >= Some(FULL_SHARE) {
            let observation = case.add_state(Failure::QuotaReached, None, evidence);
            observation.set_likely(true);
            observation.open.clear();
        } else {
            case.add_evidence(Failure::QuotaReached, None, evidence);
        }
    }
}

/// Says so if a peer has lost its connection to a member. The series of removed members remain.
fn describe_lost_peer(cluster: &Cluster, case: &Case, member: &Member) -> Option<(String, Location)> {
    let is_unlisted = member.listed_at.is_none() && cluster.others(member).any(|other| other.listed_at.is_some());
    if is_unlisted || member.metrics.last_value(Metric::HasLeader).is_some() {
        return None;
    }
    // A member in trouble loses connections to healthy peers too.
    let mut witnesses = cluster
        .others(member)
        .filter(|peer| peer.metrics.covered.is_none_or(|span| !case.explains_on(peer.index, span)));
    witnesses.find_map(|peer| {
        let (_, location) = peer.metrics.lost_peers.iter().find(|(id, _)| Some(*id) == member.id)?;
        Some((format!("{} has lost its connection to {}", peer.label, member.label), *location))
    })
}
