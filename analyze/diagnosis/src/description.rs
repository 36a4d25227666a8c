//! Describes a cluster as it usually is, without its incidents, for `recorder run --like`.

use std::collections::BTreeMap;

use itertools::Itertools;
use telemetry::log::Settings;
use telemetry::metrics::Metric;
use telemetry::metrics::probers::Probers;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::input::page::Histogram;

/// An interval with fewer syncs has no meaningful mean.
const SYNCS_MIN: f64 = 3.0;
/// The kinds of request in [`MemberDescription::requests_per_s`].
const REQUESTS: [Metric; 4] = [Metric::PutRequests, Metric::RangeRequests, Metric::TxnRequests, Metric::DeleteRequests];

/// What the input shows of a cluster. Everything that it does not show is absent.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Description {
    /// In the order of their names; empty unless all are known.
    pub members: Vec<MemberDescription>,
    /// Version and timeouts.
    pub settings: Settings,
    /// Position of the first member that is known to lead.
    pub leader: Option<usize>,
    /// By the positions of two members, the lower one first.
    pub round_trips_s: BTreeMap<(usize, usize), f64>,
    /// Whether members encrypt their traffic. The CPU time of handshakes then counts as round trips.
    pub has_peer_tls: Option<bool>,
    /// What the database holds, without free pages.
    pub database_bytes: Option<u64>,
}

/// What the input shows of a member.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MemberDescription {
    /// Its name, else its id or address.
    pub name: String,
    /// The mean time of a sync of its write-ahead log.
    pub fsync_s: Option<f64>,
    /// The puts, reads, transactions and deletions that clients send to it.
    pub requests_per_s: Option<[f64; 4]>,
}

impl Description {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let settings = cluster.members.iter().fold(Settings::default(), |known, member| known.or(member.settings));
        let has_peer_tls = cluster.members.iter().find_map(|member| member.has_peer_tls);
        let probers = Probers::new(has_peer_tls.unwrap_or(false), settings.version);
        let members = current_members(cluster);
        let mut round_trips_s = BTreeMap::new();
        for ((one, first), (other, second)) in members.iter().enumerate().tuple_combinations() {
            let both_ways = [(first, second), (second, first)].map(|(from, to)| round_trip_s(from, to, probers));
            round_trips_s.extend(both_ways.into_iter().flatten().reduce(f64::min).map(|time_s| ((one, other), time_s)));
        }
        let sizes = cluster.members.iter().filter_map(|member| member.metrics.first_value(Metric::DatabaseBytes));
        Self {
            settings,
            leader: leader_at(&members, i64::MIN),
            round_trips_s,
            has_peer_tls,
            database_bytes: sizes.reduce(f64::max).map(|bytes| bytes as u64),
            members: members.iter().map(|member| MemberDescription::new(member)).collect(),
        }
    }
}

impl MemberDescription {
    fn new(member: &Member) -> Self {
        let rates: Option<Vec<_>> = REQUESTS.iter().map(|metric| median_rate(member, *metric)).collect();
        Self {
            name: member.name.clone().unwrap_or_else(|| member.label.clone()),
            fsync_s: usual_fsync_s(member),
            requests_per_s: rates.and_then(|rates| rates.try_into().ok()),
        }
    }
}

/// Returns all members by a member list, or else by the peers in metrics. Logs may mention only some.
pub(crate) fn current_members(cluster: &Cluster) -> Vec<&Member> {
    let listed: Vec<_> = cluster.members.iter().filter(|member| member.has_peer_tls.is_some()).collect();
    if !listed.is_empty() {
        return listed;
    }
    let prober = cluster.members.iter().find(|member| member.metrics.peers().next().is_some());
    prober.map_or_else(Vec::new, |prober| {
        let peers = prober.metrics.peers().filter_map(|id| cluster.member_with_id(id));
        peers.chain([prober]).sorted_by_key(|member| member.index).dedup_by(|a, b| a.index == b.index).collect()
    })
}

/// Returns the position of the member that led last before a time, or else first after it.
pub(crate) fn leader_at(members: &[&Member], time_ns: i64) -> Option<usize> {
    let scrapes = members.iter().enumerate().flat_map(|(position, member)| {
        let leading = member.metrics.values(Metric::IsLeader).iter().filter(|change| change.value > 0.0);
        leading.map(move |change| (change.span.end_ns, position))
    });
    let nearest = scrapes.min_by_key(|(scrape_ns, _)| (*scrape_ns > time_ns, scrape_ns.abs_diff(time_ns)));
    nearest
        .map(|(_, position)| position)
        .or_else(|| members.iter().position(|member| member.metrics.first_value(Metric::IsLeader) > Some(0.0)))
}

/// Returns the lowest estimate that any page gives, because incidents and busy processes only add to it.
fn round_trip_s(from: &Member, to: &Member, probers: Probers) -> Option<f64> {
    let mut total = from.metrics.first_histogram(Metric::RoundTrip, to.id)?.clone();
    let mut estimates = vec![estimate_s(&total, probers)];
    for change in from.metrics.round_trips(to.id?) {
        total.add(&change.value);
        estimates.push(estimate_s(&total, probers));
    }
    estimates.into_iter().flatten().reduce(f64::min)
}

fn estimate_s(probes: &Histogram, probers: Probers) -> Option<f64> {
    probers.round_trip_s(probes.sum(), probes.buckets())
}

/// Returns the lower quartile of the intervals' means, or the mean since the member's start if that is lower.
pub(crate) fn usual_fsync_s(member: &Member) -> Option<f64> {
    let intervals = member.metrics.histograms(Metric::WalSync).iter().map(|change| &change.value);
    let means = intervals.filter(|syncs| syncs.count() >= SYNCS_MIN).filter_map(Histogram::mean);
    let since_start = member.metrics.first_histogram(Metric::WalSync, None).and_then(Histogram::mean);
    quantile(means, 0.25).into_iter().chain(since_start).reduce(f64::min)
}

fn median_rate(member: &Member, metric: Metric) -> Option<f64> {
    quantile(member.metrics.values(metric).iter().map(|change| change.per_second()), 0.5)
}

fn quantile(values: impl Iterator<Item = f64>, share: f64) -> Option<f64> {
    let sorted = values.sorted_by(f64::total_cmp).collect_vec();
    sorted.get((sorted.len().checked_sub(1)? as f64 * share) as usize).copied()
}
