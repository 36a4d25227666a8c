//! Causes that clients bring about: expensive requests, and too many requests.

use itertools::Itertools;
use telemetry::log::{EventKind, Step};
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation, Wanted};
use super::symptoms::{self, AFTERMATH_NS, EPISODE_GAP_NS};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::{Change, within};
use crate::input::Location;
use crate::input::marks::{LARGE_BYTES, Mark, SLOW_REQUESTS, count, longest};
use crate::span::{self, Span};
use crate::words::{bytes, counted, duration, if_timed};

const REQUESTS_MIN: u64 = 3;
/// A rate has surged if it is this many times the rate before.
const SURGE: f64 = 3.0;
/// Lower rates are no load for any machine.
const REQUESTS_PER_S_MIN: f64 = 500.0;
const BYTES_PER_S_MIN: f64 = 1e6;
const HEAVY_BYTES_PER_S: f64 = 10e6;
/// Mean size of responses from which a surge of bytes is one of size, and not of number.
const MEAN_BYTES_MIN: f64 = 20e3;
/// The number of earlier intervals that give the rate before.
const HISTORY: usize = 20;
/// Proposals that wait, on one member, when the cluster does not keep up.
const PENDING_MIN: f64 = 20.0;
/// A single slow revocation of a lease is a cause from this time on.
const REVOCATION_MIN_NS: i64 = 2 * SECOND;

/// An interval in which a counter rose much faster than before.
struct Surge<'a> {
    change: &'a Change<f64>,
    before_per_s: f64,
}

fn surges(changes: &[Change<f64>], per_s_min: f64) -> Vec<Surge<'_>> {
    let mut usual: Vec<f64> = Vec::new();
    let mut surges = Vec::new();
    for change in changes {
        // The upper quartile, because a stall lowers the rates, and its end is no surge.
        let recent = usual.iter().rev().take(HISTORY).copied().sorted_by(f64::total_cmp).collect_vec();
        match recent.get(recent.len() * 3 / 4) {
            Some(&before_per_s) if change.per_second() >= per_s_min.max(SURGE * before_per_s) => {
                surges.push(Surge { change, before_per_s });
            }
            _ => usual.push(change.per_second()),
        }
    }
    surges
}

fn highest<'a, 'b>(surges: &'b [Surge<'a>]) -> &'b Surge<'a> {
    surges
        .iter()
        .max_by(|one, other| one.change.per_second().total_cmp(&other.change.per_second()))
        .expect("no group is empty")
}

pub(super) fn find_expensive_requests(cluster: &Cluster, case: &mut Case) {
    let mut found = Vec::new();
    for member in &cluster.members {
        let sent = surges(member.metrics.values(Metric::SentBytes), BYTES_PER_S_MIN);
        let mut large = member.log.all(&[EventKind::SlowRead]);
        large.retain(|mark| mark.bytes >= LARGE_BYTES && !case.explains(member.index, mark.span));
        let spans = sent.iter().map(|surge| surge.change.span).chain(large.iter().map(|mark| mark.span));
        for (span, _) in span::group(spans, |span| *span, EPISODE_GAP_NS) {
            let sent = &sent[sent.partition_point(|surge| surge.change.span.end_ns < span.start_ns)..];
            let sent = &sent[..sent.partition_point(|surge| surge.change.span.start_ns <= span.end_ns)];
            found.extend(judge_reads(cluster, member, span, sent));
        }
        let logins = span::group(member.log.all(&[EventKind::SlowLogin]), |mark| mark.span, EPISODE_GAP_NS);
        found.extend(logins.iter().filter_map(|(span, marks)| judge_logins(member, *span, marks)));
    }
    for observation in found {
        if let Some(span) = observation.span {
            case.explain(None, span.widened(AFTERMATH_NS));
        }
        case.add(observation);
    }
}

fn judge_reads(cluster: &Cluster, member: &Member, span: Span, sent: &[Surge<'_>]) -> Option<Observation> {
    let mut observation = Observation::new(Some(member.index), Cause::ExpensiveRequests, Some(span), span.seconds());
    let mut large = member.log.marks(&[EventKind::SlowRead], span);
    large.retain(|mark| mark.bytes >= LARGE_BYTES);
    let mut working = member.log.marks(&[EventKind::RequestTrace], span);
    working.retain(|mark| matches!(mark.step, Some(Step::Values | Step::Index)));
    // Large reads also wait for a slow disk, like all others.
    let has_work = count(&large) >= REQUESTS_MIN && count(&working) * 2 >= count(&large).min(100);
    let reads = member.metrics.increase(Metric::Ranges, span).map(|reads| reads.value);
    let sent_bytes: f64 = sent.iter().map(|surge| surge.change.value).sum();
    let has_surge = !sent.is_empty() && reads.is_some_and(|reads| sent_bytes >= reads * MEAN_BYTES_MIN);
    // Large responses that delay nothing are no finding.
    let slow = symptoms::slow_requests(cluster, span);
    if !has_work && (!has_surge || slow.is_empty()) {
        return None;
    }
    if let Some(largest) = large.iter().max_by_key(|mark| mark.bytes) {
        let text = format!("{} logged slow reads that returned up to {}", member.label, bytes(largest.bytes as f64));
        observation.evidence.push((text, largest.location));
    }
    if let Some(worst) = longest(&working).filter(|_| has_work) {
        observation.evidence.push((
            format!("{} spent most of the time reading keys", counted(count(&working), "request")),
            worst.location,
        ));
        observation.against.push(
            "Waiting for the leader or a disk: the slow requests spent more time reading keys than waiting.".to_owned(),
        );
    }
    if has_surge {
        observation.evidence.push(describe_sent(member, highest(sent)));
    } else {
        observation
            .open
            .push("Whether these expensive reads are new, or are routine reads that became slow.".to_owned());
    }
    if large.is_empty() {
        observation.open.push(
            "Whether the extra traffic to clients was reads, watch events or a backup: no large read is logged."
                .to_owned(),
        );
    }
    observation.evidence.extend(slow);
    observation.set_likely(has_surge && count(&large) >= REQUESTS_MIN);
    Some(observation)
}

/// Withholds the all-clear under heavy traffic, which can multiply latencies that stay below 100 ms. It need not be a
/// surge, because the scrapes may have started in the middle of it.
pub(super) fn find_heavy_traffic(cluster: &Cluster, case: &mut Case) {
    let heaviest = cluster
        .members
        .iter()
        .flat_map(|member| member.metrics.values(Metric::SentBytes).iter().map(move |sent| (member, sent)))
        .filter(|(_, sent)| sent.per_second() >= HEAVY_BYTES_PER_S)
        .max_by(|(_, one), (_, other)| one.per_second().total_cmp(&other.per_second()));
    let Some((member, sent)) = heaviest else { return };
    let mut observation = Observation::new(Some(member.index), Cause::Unknown, Some(sent.span), 0.0);
    observation.headline = Some(format!("Cannot tell whether heavy traffic from {} slowed clients down", member.label));
    let evidence = format!("{} sent {} per second to clients", member.label, bytes(sent.per_second()));
    observation.evidence.push((evidence, sent.location));
    observation.open.push("Whether there were delays under 100 ms, which etcd does not count as slow.".to_owned());
    observation.advice =
        Some("Check your clients' latency at that time, and look for large reads or a backup.".to_owned());
    observation.is_fallback = true;
    case.observations.push(observation);
}

fn describe_sent(member: &Member, surge: &Surge<'_>) -> (String, Location) {
    let text = format!(
        "{} sent {} per second to clients, up from {}",
        member.label,
        bytes(surge.change.per_second()),
        bytes(surge.before_per_s)
    );
    (text, surge.change.location)
}

fn judge_logins(member: &Member, span: Span, logins: &[&Mark]) -> Option<Observation> {
    let requests = symptoms::count_requests(&member.log.marks(&SLOW_REQUESTS, span));
    if count(logins) < REQUESTS_MIN || count(logins) * 2 < requests {
        return None;
    }
    // Every member applies every login, so none is singled out.
    let mut observation = Observation::new(None, Cause::ExpensiveRequests, Some(span), span.seconds());
    let worst = longest(logins)?;
    let slow = counted(requests, "slow request");
    let took = if_timed("; they took up to ", worst.longest);
    let text = format!(
        "Of {slow} on {}, {} were logins (authenticate), which hash a password{took}",
        member.label,
        count(logins)
    );
    observation.evidence.push((text, worst.location));
    let expired = member.log.marks(&[EventKind::TokenExpired], span);
    if let Some(first) = expired.first().filter(|_| span.length_ns() >= SECOND) {
        observation.evidence.push((
            format!("About {:.0} auth tokens expired per second", count(&expired) as f64 / span.seconds()),
            first.location,
        ));
    }
    observation.open.push("Whether CPU or disk was the bottleneck: etcd logs only syncs of more than 1 s.".to_owned());
    observation.advice = Some("Find the client that logs in so often, and make it reuse its token.".to_owned());
    observation.wanted.insert(Wanted::Metrics);
    Some(observation)
}

/// Finds single writes that held up other requests. Writes are applied one after the other, on every member.
pub(super) fn find_expensive_writes(cluster: &Cluster, case: &mut Case) {
    for (span, writes) in
        span::group(cluster.marks(&[EventKind::SlowApply], Span::ALWAYS), |mark| mark.span, AFTERMATH_NS)
    {
        let Some(worst) = longest(&writes).filter(|worst| worst.longest.length_ns() >= SECOND / 2) else { continue };
        let alike =
            writes.iter().filter(|mark| mark.longest.length_ns() * 2 >= worst.longest.length_ns()).collect_vec();
        let is_large = worst.bytes >= LARGE_BYTES || worst.step == Some(Step::Deletion);
        let is_everywhere = alike.len() > 1
            && alike.iter().map(|mark| mark.owner).all_unique()
            && alike.iter().all(|mark| mark.longest.overlaps(worst.longest))
            && cluster.marks(&[EventKind::LateHeartbeat], span).is_empty();
        // On a slow disk, revocations are slow like all other writes.
        let is_revocation = worst.step == Some(Step::Revocation)
            && count(&writes) == 1
            && worst.longest.length_ns() >= REVOCATION_MIN_NS;
        if (is_large || is_everywhere || is_revocation) && !case.is_attributed(span) {
            let mut observation = Observation::new(None, Cause::ExpensiveRequests, Some(span), worst.longest.seconds());
            let members = cluster.labels(alike.iter().map(|mark| mark.owner));
            let write = if is_revocation { "lease revocation" } else { "write" };
            observation.evidence.push((
                format!("Applying one {write} took up to {} on {members}", duration(worst.longest.seconds())),
                worst.location,
            ));
            observation.evidence.extend(symptoms::slow_requests(cluster, span));
            observation
                .open
                .push("Whether the slow write was itself expensive, or waited for a slow database commit.".to_owned());
            let advice = if is_revocation {
                "Revoking a lease deletes all its keys at once, on every member. See how many keys leases have: etcdctl lease timetolive --keys ID."
            } else {
                "Find the write in the log line listed above, and split it into smaller ones."
            };
            observation.advice = Some(advice.to_owned());
            case.add(observation);
        }
    }
}

pub(super) fn find_overload(cluster: &Cluster, case: &mut Case) {
    let mut all = Vec::new();
    for (member, metric) in cluster.members.iter().cartesian_product([Metric::Puts, Metric::Ranges]) {
        let surges = surges(member.metrics.values(metric), REQUESTS_PER_S_MIN).into_iter();
        // All members apply the same puts. One that applies more than the others is catching up.
        let shared = surges.filter(|surge| metric == Metric::Ranges || is_on_all(cluster, surge));
        all.extend(shared.map(|surge| (member, metric, surge)));
    }
    for (span, group) in span::group(all, |(_, _, surge)| surge.change.span, EPISODE_GAP_NS) {
        if case.is_attributed(span) {
            continue;
        }
        let (member, metric, surge) = group
            .iter()
            .max_by(|one, other| one.2.change.per_second().total_cmp(&other.2.change.per_second()))
            .expect("no group is empty");
        let mut observation = Observation::new(None, Cause::Overload, Some(span), span.seconds());
        let noun = if *metric == Metric::Puts { "puts" } else { "reads" };
        let before = surge.before_per_s;
        let during = surge.change.per_second();
        observation.evidence.push((
            format!("The rate of {noun} on {} rose from {before:.0} to {during:.0} per second", member.label),
            surge.change.location,
        ));
        observation.against.push("A slow member alone: it would lower the request rate, not raise it.".to_owned());
        let pending =
            cluster.members.iter().flat_map(|member| within(member.metrics.values(Metric::PendingProposals), span));
        let pending =
            pending.filter(|change| change.value >= PENDING_MIN).max_by(|one, other| one.value.total_cmp(&other.value));
        observation.evidence.extend(
            pending
                .map(|change| (format!("{:.0} proposals were waiting on one member", change.value), change.location)),
        );
        let slow = symptoms::slow_requests(cluster, span);
        let may_be_backlog = *metric == Metric::Puts
            && cluster.members.len() > 1
            && cluster.others(member).all(|other| other.metrics.increase(Metric::Puts, span).is_none());
        observation.set_likely(!slow.is_empty() && pending.is_some() && !may_be_backlog);
        if may_be_backlog {
            observation
                .open
                .push(format!("Whether {} was catching up: the other members' metrics are missing.", member.label));
        }
        if slow.is_empty() {
            observation.open.push("Whether clients noticed: no request was counted as slower than 100 ms.".to_owned());
        }
        observation.evidence.extend(slow);
        // A mere rise of the load is no finding.
        if observation.evidence.len() > 1 {
            case.explain(None, span.widened(AFTERMATH_NS));
            case.add(observation);
        }
    }
}

fn is_on_all(cluster: &Cluster, surge: &Surge<'_>) -> bool {
    cluster.members.iter().all(|member| {
        let changes = within(member.metrics.values(Metric::Puts), surge.change.span);
        changes.is_empty() || changes.iter().any(|change| change.per_second() >= 2.0 * surge.before_per_s)
    })
}
