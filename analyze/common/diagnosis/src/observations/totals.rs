//! Counts without times: single pages, which cover a member's whole uptime, and pages that do not say when they were saved.

use itertools::Itertools;
use telemetry::metrics::Metric;

use super::case::Case;
use super::disk;
use super::observation::{Cause, Observation, Wanted};
use super::syncs::{self, SLOW_MEAN_S, STALL_S};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::{Totals, merge};
use crate::input::Location;
use crate::input::page::Histogram;
use crate::words::{counted, duration};

/// Stalls matter from one of these numbers on, if they are also this share of the operations.
const STALLS_MIN: [(f64, f64); 2] = [(20.0, 1e-4), (3.0, 1e-2)];
/// A bucket's bound. Usual commits take a few milliseconds.
const COMMIT_STALL_S: f64 = 0.512;
/// Fewer syncs all belong to a member's start.
const SYNCS_MIN: f64 = 100.0;
/// Fewer reports of round trips still show the handshakes of a member's start.
const PROBES_MIN: f64 = 8.0;
/// A bucket's bound: half of etcd's default heartbeat interval.
const FAR_S: f64 = 0.0512;
/// Counts from which a member has been in trouble more than once in a while.
const COUNTERS: [(Metric, &str, f64); 3] = [
    (Metric::SlowRequests, "slow request", 100.0),
    (Metric::LateHeartbeats, "late heartbeat", 10.0),
    (Metric::LeaderChanges, "new leader", 10.0),
];

fn period(totals: &Totals) -> &'static str {
    if totals.is_since_start() { "since startup" } else { "between two scrapes" }
}

fn with_totals(cluster: &Cluster) -> impl Iterator<Item = (&Member, &Totals)> {
    cluster.members.iter().filter_map(|member| Some((member, member.metrics.totals.as_ref()?)))
}

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    for (member, totals) in with_totals(cluster) {
        let mut found = Vec::from_iter(judge_disk(member, totals).or_else(|| judge_commits(member, totals)));
        found.extend(judge_distance(cluster, member, totals));
        if found.is_empty() {
            found.extend(judge_counters(member, totals));
        }
        for mut observation in found {
            observation.open.push(format!(
                "When the problem occurred, and whether it continues: the metrics are totals {}.",
                period(totals)
            ));
            observation.wanted.insert(Wanted::Metrics);
            // With scrapes over time, the totals are those from before the first.
            observation.is_fallback = member.metrics.covered.is_some() || observation.cause == Cause::Unknown;
            case.add(observation);
        }
    }
}

/// Whether operations above `stall_s` were long or frequent enough to matter. Any long uptime has a few short ones.
fn has_stalls(operations: &Histogram, stall_s: f64) -> bool {
    // Buckets double, so a stall counts once, twice or four times by its length.
    let [short, medium, long, very_long] = [1.0, 2.0, 4.0, 8.0].map(|factor| operations.count_above(factor * stall_s));
    let weight = short + medium + 2.0 * long;
    very_long > 0.0
        || long >= STALLS_MIN[0].0
        || STALLS_MIN.iter().any(|(count, share)| weight >= count.max(share * operations.count()))
}

fn judge_commits(member: &Member, totals: &Totals) -> Option<Observation> {
    let (commits, location) =
        totals.histogram(Metric::Commit, None).filter(|(commits, _)| commits.count() >= SYNCS_MIN)?;
    let stalls = commits.count_above(COMMIT_STALL_S);
    if !has_stalls(&commits, COMMIT_STALL_S) || commits.mean() >= Some(disk::SLOW_COMMIT_S) {
        return disk::judge_commits(member, None, &commits, location);
    }
    let mut observation = Observation::new(Some(member.index), Cause::Disk, None, stalls * COMMIT_STALL_S);
    observation.headline = Some(format!("Possible cause: stalled writes to the database on {}", member.label));
    let text = format!("{}, {}: {}", member.label, period(totals), syncs::describe(&commits, "database commit"));
    observation.evidence.push((text, location));
    observation.evidence.extend(
        totals
            .histogram(Metric::WalSync, None)
            .map(|(wal, location)| (format!("The WAL was not as slow: {}", syncs::describe(&wal, "sync")), location)),
    );
    observation.evidence.extend(judge_counters(member, totals).into_iter().flat_map(|counters| counters.evidence));
    observation.open.push("Whether the device, the kernel or the size of the commits held the writes up.".to_owned());
    observation.advice = Some(
        "Look at etcd_disk_wal_write_duration_seconds (etcd 3.5.14 and later), and at the host's write latency and memory \
         pressure: iostat -x 5, vmstat 5."
            .to_owned(),
    );
    Some(observation)
}

fn judge_disk(member: &Member, totals: &Totals) -> Option<Observation> {
    let (syncs, location) = totals.histogram(Metric::WalSync, None)?;
    let is_slow = syncs.mean() >= Some(SLOW_MEAN_S) && (syncs.count() >= SYNCS_MIN || !totals.is_since_start());
    if !is_slow && !has_stalls(&syncs, STALL_S) {
        return None;
    }
    let mut observation =
        Observation::new(Some(member.index), Cause::Disk, None, syncs.count_above(STALL_S) * STALL_S + syncs.mean()?);
    let mut text = format!("{}, {}: {}", member.label, period(totals), syncs::describe(&syncs, "WAL sync"));
    if let Some((_, p99_s)) = syncs.quantile_bucket(0.99).filter(|(_, p99_s)| *p99_s <= SLOW_MEAN_S) {
        text += &format!(
            ". These stalls can delay heartbeats, but are too rare to show in the p99 (at most {})",
            duration(p99_s)
        );
    }
    observation.evidence.push((text, location));
    let counters = judge_counters(member, totals).into_iter().flat_map(|counters| counters.evidence);
    observation.evidence.extend(describe_slow_requests(member, totals).into_iter().chain(counters).dedup());
    observation.open.push(
        "Whether the process was paused or starved of CPU time, which also makes disk syncs look slow.".to_owned(),
    );
    Some(observation)
}

/// Returns the bounds of the round trip. Half of the probes open a connection first, so the lower quartile is taken.
fn round_trip(probes: &Histogram) -> Option<(f64, f64)> {
    probes.quantile_bucket(0.25).filter(|_| probes.count() >= PROBES_MIN)
}

fn judge_distance(cluster: &Cluster, member: &Member, totals: &Totals) -> Option<Observation> {
    let links = round_trips(cluster, member, totals);
    let far = links.iter().filter(|link| link.lower_s >= FAR_S).collect_vec();
    let culprit = match (far.len(), links.len()) {
        (0, _) => return None,
        (1, 1) => None,
        (1, _) => Some(far[0].peer),
        (far, all) => (far == all).then_some(member.index),
    };
    let mut observation = Observation::new(culprit, Cause::Network, None, far[0].lower_s);
    observation.evidence.extend(far.iter().map(|link| link.evidence.clone()));
    observation.open.push("Whether the long round trips are expected, as between distant data centers.".to_owned());
    Some(observation)
}

struct Link {
    peer: usize,
    lower_s: f64,
    evidence: (String, Location),
}

fn round_trips(cluster: &Cluster, member: &Member, totals: &Totals) -> Vec<Link> {
    let links = cluster.others(member).filter_map(|peer| {
        let (probes, location) = totals.histogram(Metric::RoundTrip, Some(peer.id?))?;
        let (lower_s, upper_s) = round_trip(&probes)?;
        let mut text = format!(
            "A round trip from {} to {} takes {} to {}",
            member.label,
            peer.label,
            duration(lower_s),
            duration(upper_s)
        );
        if probes.quantile_bucket(0.75).is_some_and(|(slow_s, _)| slow_s >= 4.0 * upper_s) {
            text += "; the slower half of the probes probably includes new TLS connections";
        }
        Some(Link { peer: peer.index, lower_s, evidence: (text, location) })
    });
    links.collect()
}

fn judge_counters(member: &Member, totals: &Totals) -> Option<Observation> {
    let mut observation = Observation::new(None, Cause::Unknown, None, 0.0);
    for (metric, noun, count_min) in COUNTERS {
        let count_min = if totals.is_since_start() { count_min } else { 1.0 };
        if let Some((count, location)) = totals.count(metric).filter(|(count, _)| *count >= count_min) {
            observation.evidence.push((
                format!("{} counted {} {}", member.label, counted(count as u64, noun), period(totals)),
                location,
            ));
            observation.weight += count;
        }
    }
    (!observation.evidence.is_empty()).then_some(observation)
}

fn describe_slow_requests(member: &Member, totals: &Totals) -> Option<(String, Location)> {
    let (count, location) = totals.count(Metric::SlowRequests).filter(|(count, _)| *count > 0.0)?;
    Some((format!("{} counted {} {}", member.label, counted(count as u64, "slow request"), period(totals)), location))
}

/// Says so if a member learned of new leaders far more often than the others.
pub(super) fn describe_lost_contact(cluster: &Cluster, member: &Member) -> Option<(String, Location)> {
    let changes = |member: &Member| member.metrics.totals.as_ref()?.count(Metric::LeaderChanges);
    let (own, location) = changes(member)?;
    let others = cluster.others(member).filter_map(changes).map(|(count, _)| count).collect_vec();
    let text = format!(
        "{} counted {own} leader changes in all, but its peers counted {}. In most cases, it had only lost contact with the \
         leader",
        member.label,
        others.iter().join(" and ")
    );
    (!others.is_empty() && others.iter().all(|other| own >= 3.0 * other + 3.0)).then_some((text, location))
}

/// Returns what was measured on a member when no rule applies.
pub(super) fn describe_normal(cluster: &Cluster, member: &Member) -> Vec<(String, Location)> {
    let Some(totals) = &member.metrics.totals else { return Vec::new() };
    let syncs = merge(member.metrics.histograms(Metric::WalSync)).map(|syncs| (syncs.value, syncs.location));
    let measured =
        syncs.into_iter().chain(totals.histogram(Metric::WalSync, None)).find(|(syncs, _)| syncs.mean().is_some());
    let mut evidence = Vec::from_iter(
        measured
            .map(|(syncs, location)| (format!("{}: {}", member.label, syncs::describe(&syncs, "WAL sync")), location)),
    );
    if member.metrics.covered.is_none() {
        evidence.extend(describe_slow_requests(member, totals).filter(|_| !evidence.is_empty()));
        evidence.extend(round_trips(cluster, member, totals).into_iter().map(|link| link.evidence));
    }
    evidence
}
