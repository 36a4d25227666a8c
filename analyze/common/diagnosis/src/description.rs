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
/// Three times the interval at which etcd reports its probes.
const PROBE_PAUSE_MAX_NS: i64 = 90_000_000_000;
/// With a smaller share of the applied puts, the request counters are incomplete.
const COUNTED_SHARE_MIN: f64 = 0.8;
/// The kinds of request in [`MemberDescription::requests_per_s`].
const REQUESTS: [Metric; 4] = [Metric::PutRequests, Metric::RangeRequests, Metric::TxnRequests, Metric::DeleteRequests];

/// What the input shows of a cluster. Everything that it does not show is absent.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Description {
    /// The voters, in the order of their names; empty unless all are known.
    pub members: Vec<MemberDescription>,
    /// The names of the members without a vote.
    pub learners: Vec<String>,
    /// Whether the request rates come from the store's counters, which show neither transactions nor who received a put.
    pub has_estimated_load: bool,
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
        for [(one, first), (other, second)] in members.iter().enumerate().array_combinations() {
            let both_ways = [(first, second), (second, first)].map(|(from, to)| round_trip_s(from, to, probers));
            round_trips_s.extend(both_ways.into_iter().flatten().reduce(f64::min).map(|time_s| ((one, other), time_s)));
        }
        let sizes = cluster.members.iter().filter_map(|member| member.metrics.first_value(Metric::DatabaseBytes));
        let puts_per_member = uncounted_puts_per_s(&members, settings).map(|puts| puts / members.len() as f64);
        Self {
            learners: cluster.members.iter().filter(|member| is_learner(member)).map(display_name).collect(),
            has_estimated_load: puts_per_member.is_some(),
            settings,
            leader: leader_at(&members, i64::MIN),
            round_trips_s,
            has_peer_tls,
            database_bytes: sizes.reduce(f64::max).map(|bytes| bytes as u64),
            members: members.iter().map(|member| MemberDescription::new(member, puts_per_member)).collect(),
        }
    }
}

impl MemberDescription {
    fn new(member: &Member, estimated_puts: Option<f64>) -> Self {
        let rates: Option<Vec<_>> = REQUESTS.iter().map(|metric| median_rate(member, *metric)).collect();
        Self {
            name: display_name(member),
            fsync_s: usual_fsync_s(member),
            requests_per_s: match estimated_puts {
                Some(puts) => median_rate(member, Metric::Ranges).map(|reads| [puts, reads, 0.0, 0.0]),
                None => rates.and_then(|rates| rates.try_into().ok()),
            },
        }
    }
}

fn display_name(member: &Member) -> String {
    member.name.clone().unwrap_or_else(|| member.label.clone())
}

/// Returns the voters by a member list, or else by the peers in metrics. Logs may mention only some.
pub(crate) fn current_members(cluster: &Cluster) -> Vec<&Member> {
    let listed: Vec<_> = cluster.members.iter().filter(|member| member.has_peer_tls.is_some()).collect();
    let members = if listed.is_empty() { probed_members(cluster) } else { listed };
    members.into_iter().filter(|member| !is_learner(member)).collect()
}

pub(crate) fn is_learner(member: &Member) -> bool {
    member
        .metrics
        .last_value(Metric::IsLearner)
        .map_or(member.is_listed_as_learner || member.status().is_some_and(|status| status.is_learner), |(gauge, _)| {
            gauge > 0.0
        })
}

/// A member keeps the series of a removed peer until it restarts. So series that have stopped growing do not count, and
/// the member with the fewest peers is right.
fn probed_members(cluster: &Cluster) -> Vec<&Member> {
    let probes =
        cluster.members.iter().flat_map(|member| member.metrics.peers().filter_map(|peer| last_probe_ns(member, peer)));
    let recent_ns = probes.max().unwrap_or(0).saturating_sub(PROBE_PAUSE_MAX_NS);
    let views = cluster.members.iter().map(|prober| {
        let peers = prober.metrics.peers().filter(|peer| last_probe_ns(prober, *peer).is_none_or(|ns| ns >= recent_ns));
        let members = peers.filter_map(|id| cluster.member_with_id(id)).chain([prober]);
        members.sorted_by_key(|member| member.index).dedup_by(|a, b| a.index == b.index).collect_vec()
    });
    views.filter(|members| members.len() > 1).min_by_key(Vec::len).unwrap_or_default()
}

/// Returns the latest time at which a peer may have been probed; `None` with fewer than two scrapes.
fn last_probe_ns(prober: &Member, peer: u64) -> Option<i64> {
    let changes = prober.metrics.round_trips(peer);
    let last_increase = changes.iter().rfind(|change| change.value.count() > 0.0);
    Some(last_increase.map_or(changes.first()?.span.start_ns, |change| change.span.end_ns))
}

/// Returns the applied puts per second, if the request counters miss them: etcd 3.6.0 to 3.6.5 counts the requests of only
/// one client listener.
fn uncounted_puts_per_s(members: &[&Member], settings: Settings) -> Option<f64> {
    let applied = members.iter().filter_map(|member| median_rate(member, Metric::Puts)).reduce(f64::max)?;
    let counters = members.iter().cartesian_product([Metric::PutRequests, Metric::TxnRequests]);
    let counted: f64 = counters.map(|(member, metric)| median_rate(member, metric)).sum::<Option<_>>()?;
    (matches!(settings.version, None | Some([3, 6, 0..=5])) && counted < COUNTED_SHARE_MIN * applied).then_some(applied)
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes members that are scraped ten times, 30 s apart. Their series have an initial value and an increase.
    fn describe(members: &[Vec<(String, u32, u32)>]) -> Description {
        let folder = tempfile::tempdir().unwrap();
        for (member, series) in members.iter().enumerate() {
            let id = (format!("etcd_server_id{{server_id=\"a{member}\"}}"), 1, 0);
            let mut lines =
                (0..10).cartesian_product(series.iter().chain([&id])).map(|(scrape, (name, first, increase))| {
                    format!("{name} {} {}\n", first + scrape * increase, 1_772_413_000 + 30 * scrape)
                });
            std::fs::write(folder.path().join(format!("m{member}")), lines.join("")).unwrap();
        }
        crate::describe(&[folder.path().to_owned()]).unwrap()
    }

    fn probes(peers: &[(u8, u32)]) -> Vec<(String, u32, u32)> {
        let series = peers.iter().cartesian_product(["count{", "sum{", "bucket{le=\"+Inf\","]);
        series
            .map(|((peer, increase), part)| {
                (format!("{}_{part}To=\"a{peer}\"}}", Metric::RoundTrip.name()), 2, *increase)
            })
            .collect()
    }

    #[test]
    fn removed_members_do_not_count() {
        assert_eq!(describe(&[probes(&[(1, 2), (2, 2), (9, 2)])]).members.len(), 4);
        assert_eq!(describe(&[probes(&[(1, 2), (2, 2), (9, 0)])]).members.len(), 3);
        assert_eq!(describe(&[probes(&[(1, 0), (2, 0), (9, 0)]), probes(&[(0, 0), (2, 0)])]).members.len(), 3);
    }

    #[test]
    fn incomplete_request_counters_give_way_to_applied_puts() {
        for (version, expected) in [("3.6.4", [50.0, 10.0, 0.0, 0.0]), ("3.6.6", [1.0; 4])] {
            let members = [1, 0].map(|peer| {
                let mut series = probes(&[(peer, 2)]);
                series.push((format!("etcd_server_version{{server_version=\"{version}\"}}"), 1, 0));
                series.extend([(Metric::Puts.name().to_owned(), 0, 3000), (Metric::Ranges.name().to_owned(), 0, 300)]);
                series.extend(
                    ["Put", "Range", "Txn", "DeleteRange"]
                        .map(|method| (format!("grpc_server_started_total{{grpc_method=\"{method}\"}}"), 0, 30)),
                );
                series
            });
            assert_eq!(describe(&members).members[0].requests_per_s, Some(expected), "{version}");
        }
    }
}
