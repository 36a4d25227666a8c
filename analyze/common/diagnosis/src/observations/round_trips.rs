//! Slow networks and starved processes, by the members' probes of each other.
//!
//! A slow network delays the probes to a member and those from it. A paused member only responds late. A starved one
//! is slow in both directions, and also in what it measures within itself.

use std::collections::BTreeMap;

use itertools::Itertools;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::{commits, symptoms, syncs};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::input::Location;
use crate::input::marks::{count, longest};
use crate::input::page::Histogram;
use crate::span::{self, Span};
use crate::words::{counted, duration, if_timed};

/// etcd reports a moving average of its probes at this interval.
const REPORT_NS: i64 = 30 * SECOND;
/// A round trip is raised if it exceeds twice the usual one by this much.
const EXCESS_MIN_S: f64 = 0.008;
/// A single raised link counts only from this excess on.
const SINGLE_EXCESS_MIN_S: f64 = 0.05;
/// A smaller excess may be no more than a busy host and the histogram's coarse buckets.
const CLEAR_EXCESS_MIN_S: f64 = 0.025;
/// Links are alike if their excesses differ by less than this factor.
const CONTRAST: f64 = 3.0;

/// What is taken from the samples of an interval. One of etcd's two probers connects anew for each probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Statistic {
    /// The middle of the faster prober's bucket. Only the first probe includes a TLS handshake.
    Fastest,
    /// Also shows trouble that hit only one prober.
    Mean,
}

impl Statistic {
    fn compute(self, samples: &Histogram) -> Option<f64> {
        match self {
            Self::Mean => samples.mean(),
            Self::Fastest => {
                let (lower_s, upper_s) = samples.quantile_bucket(0.25).filter(|_| samples.count() >= 2.0)?;
                Some(lower_s.midpoint(upper_s.min(2.0 * lower_s.max(1e-4))))
            }
        }
    }
}

/// What one member reported about its probes of another in one interval.
#[derive(Debug, Clone, Copy)]
struct Report {
    from: usize,
    to: usize,
    /// The interval, and the time before it that the moving average reflects.
    span: Span,
    seconds: f64,
    usual_s: f64,
    /// Whether it is only the remainder of a far higher report. Each probe removes an eighth of the excess.
    is_fading: bool,
    location: Location,
}

impl Report {
    fn excess_s(&self) -> f64 {
        self.seconds - self.usual_s
    }

    /// Returns the time in which its cause may have ended: the average stays raised for about a minute.
    fn lingering_span(&self) -> Span {
        Span::new(self.span.start_ns - REPORT_NS, self.span.end_ns)
    }

    fn touches(&self, member: usize) -> bool {
        self.from == member || self.to == member
    }

    fn is_far_below(&self, other: &Self) -> bool {
        self.excess_s() * CONTRAST < other.excess_s() || !self.is_raised() && 2.0 * self.seconds <= other.seconds
    }

    fn is_raised(&self) -> bool {
        self.seconds >= 2.0 * self.usual_s + EXCESS_MIN_S
    }
}

/// Returns the reports of all links in the order of time.
fn reports(cluster: &Cluster, statistic: Statistic) -> Vec<Report> {
    let mut reports = Vec::new();
    for (from, to) in cluster.members.iter().cartesian_product(&cluster.members) {
        let Some(id) = to.id else { continue };
        let measured =
            from.metrics.round_trips(id).iter().filter_map(|change| Some((change, statistic.compute(&change.value)?)));
        let earlier =
            from.metrics.first_histogram(Metric::RoundTrip, Some(id)).and_then(|probes| statistic.compute(probes));
        let sorted =
            measured.clone().map(|(_, seconds)| seconds).chain(earlier).sorted_by(f64::total_cmp).collect_vec();
        let Some(&usual_s) = sorted.get(sorted.len().saturating_sub(1) / 4) else { continue };
        let mut earlier_s = [0.0; 2];
        reports.extend(measured.map(|(change, seconds)| {
            let is_fading = earlier_s[0] > 1.5 * earlier_s[1] && earlier_s[1] > 1.5 * seconds;
            earlier_s = [earlier_s[1], seconds];
            let span = Span::new(change.span.start_ns - REPORT_NS, change.span.end_ns);
            Report { from: from.index, to: to.index, span, seconds, usual_s, is_fading, location: change.location }
        }));
    }
    reports.sort_by_key(|report| report.span);
    reports
}

/// Returns the longest round trip to a member if it was measured, and too short to account for waits of `wait_s`.
pub(super) fn normal_towards(cluster: &Cluster, member: &Member, span: Span, wait_s: f64) -> Option<f64> {
    // Earlier reports reflect too little of the span.
    let reported = Span::new(span.start_ns + (span.length_ns() / 2).min(REPORT_NS / 2), span.end_ns + REPORT_NS);
    let longest_s = |to: &Member| {
        let peers = cluster.others(member).filter_map(|from| Some(within(from.metrics.round_trips(to.id?), reported)));
        peers.flatten().filter_map(|change| Statistic::Fastest.compute(&change.value)).reduce(f64::max)
    };
    let elsewhere_s = cluster.others(member).filter_map(longest_s).fold(0.0, f64::max);
    longest_s(member).filter(|own_s| own_s - elsewhere_s < EXCESS_MIN_S.max(wait_s / CONTRAST))
}

/// The worst report of each link in an episode.
struct Links(BTreeMap<(usize, usize), Report>);

impl Links {
    /// Takes the reports of a span from all that there are, which are in the order of time.
    fn new(reports: &[Report], span: Span) -> Self {
        let later = &reports[reports.partition_point(|report| report.span.start_ns < span.start_ns)..];
        let within = later.iter().take_while(|report| report.span.start_ns <= span.end_ns - REPORT_NS);
        let sorted = within.sorted_by(|one, other| one.excess_s().total_cmp(&other.excess_s()));
        Self(sorted.map(|report| ((report.from, report.to), *report)).collect())
    }

    fn worst(&self, is_wanted: impl Fn(&Report) -> bool) -> Option<&Report> {
        self.0
            .values()
            .filter(|report| is_wanted(report))
            .max_by(|one, other| one.excess_s().total_cmp(&other.excess_s()))
    }

    /// Returns the links that are raised about as much as the worst.
    fn affected(&self) -> Vec<&Report> {
        let worst_s = self.worst(|_| true).map_or(0.0, Report::excess_s);
        self.0
            .values()
            .filter(|report| report.is_raised() && report.excess_s() * CONTRAST * CONTRAST >= worst_s)
            .collect()
    }

    /// Returns the member whose links are raised far more than all others, and the number of its peers on those links.
    fn common_member(&self) -> Option<(usize, usize)> {
        let worst = self.worst(Report::is_raised)?;
        let candidates = [worst.from, worst.to].into_iter().map(|member| {
            let elsewhere_s = self.worst(|report| !report.touches(member)).map_or(0.0, Report::excess_s);
            let own = self.affected().into_iter().filter(|report| report.excess_s() >= CONTRAST * elsewhere_s);
            let ends = own.flat_map(|report| [report.from, report.to]).filter(|peer| *peer != member);
            (member, ends.sorted().dedup().count())
        });
        let (member, peers) = candidates.max_by_key(|(_, peers)| *peers)?;
        let is_one_way = self.affected().iter().all(|report| report.to == member);
        (peers > 1 || peers == 1 && is_one_way).then_some((member, peers))
    }
}

/// How many of a member's peers have raised round trips with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pattern {
    SeveralPeers,
    OnePeer,
    /// No member stands out.
    NoMember,
}

/// Finds the episodes that have a pattern.
pub(super) fn find(cluster: &Cluster, case: &mut Case, pattern: Pattern) {
    // Handshakes make all means vary with the load.
    let statistics =
        if pattern == Pattern::NoMember { &[Statistic::Fastest][..] } else { &[Statistic::Fastest, Statistic::Mean] };
    let means = reports(cluster, Statistic::Mean);
    for statistic in statistics {
        let reports = reports(cluster, *statistic);
        let raised = reports
            .iter()
            .filter(|report| report.is_raised() && !report.is_fading && !case.is_attributed(report.lingering_span()));
        for (span, _) in span::group(raised.collect_vec(), |report| report.span, 0) {
            let Some(observation) = judge(cluster, &Links::new(&reports, span), span, pattern) else { continue };
            if let Some(member) = observation.member {
                // The probers of a very slow member report apart, so that only the means cover its links.
                if Links::new(&means, span).common_member().is_some_and(|(other, peers)| other != member && peers > 1) {
                    continue;
                }
                case.explain(Some(member), span);
            }
            case.add(observation);
        }
    }
}

fn judge(cluster: &Cluster, links: &Links, span: Span, pattern: Pattern) -> Option<Observation> {
    let affected = links.affected();
    let troubled = symptoms::extent(cluster, span);
    let excess_s = links.worst(Report::is_raised)?.excess_s();
    let episode = troubled.unwrap_or(span);
    let weight = episode.seconds() * (excess_s * 10.0).min(1.0);
    let mut observation = Observation::new(None, Cause::Network, Some(episode), weight);
    observation.evidence.extend(affected.iter().map(|report| (describe(cluster, report), report.location)));
    match (pattern, links.common_member()) {
        (Pattern::SeveralPeers, Some((member, peers @ 2..))) => {
            judge_member(cluster, links, &cluster.members[member], peers, span, &mut observation)?;
        }
        // Single late probes are common.
        (Pattern::OnePeer, Some((member, 1))) if troubled.is_some() && excess_s >= SINGLE_EXCESS_MIN_S => {
            judge_member(cluster, links, &cluster.members[member], 1, span, &mut observation)?;
        }
        (Pattern::NoMember, None) if affected.len() > 1 && (troubled.is_some() || excess_s >= SINGLE_EXCESS_MIN_S) => {
            observation.weight /= 10.0;
            observation.advice =
                Some("Ping the members from each other, and check the load on their hosts.".to_owned());
            observation
                .open
                .push("Which member is at fault. The members could also be sharing an overloaded host.".to_owned());
        }
        _ => return None,
    }
    observation.evidence.extend(symptoms::slow_requests(cluster, episode));
    Some(observation)
}

/// Decides between the network and the process. `None` if the member's disk was far slower than its probes.
fn judge_member(
    cluster: &Cluster,
    links: &Links,
    member: &Member,
    peers: usize,
    span: Span,
    observation: &mut Observation,
) -> Option<()> {
    observation.member = Some(member.index);
    let inbound = links.worst(|report| report.to == member.index);
    let inbound_s = inbound.map_or(0.0, Report::excess_s);
    let outbound = links.worst(|report| report.from == member.index);
    let excess_s = inbound_s.max(outbound.map_or(0.0, Report::excess_s));
    let syncs = member.metrics.samples(Metric::WalSync, span).map(|syncs| syncs.value);
    if syncs.is_some_and(|syncs| syncs.count_above(0.008) >= 3.0 && syncs.mean() > Some(CONTRAST * excess_s)) {
        return None;
    }
    let idle = commits::describe_idle_time(cluster, member, span);
    let was_paused = commits::was_paused(cluster, member, span);
    // A member that gets no messages is idle too.
    let counts_reads = commits::counts_reads(member, span);
    let is_ambiguous = idle.is_some() && !counts_reads;
    let was_cut_off = idle.is_some() && counts_reads && !was_paused && outbound.is_some_and(Report::is_raised);
    let kept_pace = inbound_s >= CLEAR_EXCESS_MIN_S && idle.is_none() && led_on_time(member, span);
    let has_faster_probes = outbound.zip(inbound).is_some_and(|(own, inbound)| own.is_far_below(inbound));
    let is_one_way = !was_cut_off && !kept_pace && has_faster_probes;
    let mut stalls = own_stalls(cluster, member, span, is_one_way);
    stalls.extend(idle.filter(|_| is_one_way || outbound.is_none() && was_paused));
    let elsewhere = links.worst(|report| !report.touches(member.index));
    let stands_out = peers > 1 && elsewhere.is_some_and(|report| excess_s >= CLEAR_EXCESS_MIN_S.max(report.seconds));
    if let Some(report) = elsewhere {
        observation.against.push(format!(
            "A cluster-wide problem: round trips between the other members took {}.",
            duration(report.seconds)
        ));
    }
    if let Some(report) = outbound.filter(|_| is_one_way) {
        observation.against.push(format!(
            "The network: probes to the member were slow, but its own probes over the same links took only {}.",
            duration(report.seconds)
        ));
    }
    if is_one_way || !stalls.is_empty() {
        observation.cause = Cause::CpuOrPause;
        observation.set_likely(stands_out && stalls.len() > usize::from(is_ambiguous));
        observation.against.push(
            "Its disk alone: the member responded slowly to its peers' probes, which do not use the disk.".to_owned(),
        );
        if stalls.is_empty() {
            observation.open.push(
                "Whether random packet loss delayed its peers' probes: the member itself recorded no stall.".to_owned(),
            );
        }
        observation.evidence.extend(stalls);
    } else {
        let normal = member.metrics.samples(Metric::WalSync, span).filter(|_| outbound.is_some());
        // On a busy host, the reads that queued up during a pause are slow too.
        let may_have_paused = was_cut_off && has_faster_probes;
        observation.set_likely(stands_out && normal.is_some() && !is_ambiguous && !may_have_paused);
        if kept_pace {
            observation.against.push("A pause: it was the leader, and sent every heartbeat on time.".to_owned());
        }
        match normal {
            _ if may_have_paused => observation.open.push(
                "Whether it was paused or starved of CPU time: it stopped committing, and its own probes were much \
                 faster than its peers' probes of it."
                    .to_owned(),
            ),
            Some(syncs) => observation.against.push(format!(
                "Its disk, or a lack of CPU time: either would slow its syncs, but {}.",
                syncs::describe(&syncs.value, "WAL sync")
            )),
            None => observation.open.push(format!(
                "Whether {} was starved of CPU time: its round-trip or disk sync metrics from that time are missing.",
                member.label
            )),
        }
    }
    Some(())
}

/// Whether a member led throughout a span without a late heartbeat, which a pause would have caused.
fn led_on_time(member: &Member, span: Span) -> bool {
    let roles = within(member.metrics.values(Metric::IsLeader), span);
    let late = member.metrics.increase(Metric::LateHeartbeats, span);
    !roles.is_empty() && roles.iter().all(|role| role.value > 0.0) && late.is_some_and(|late| late.value == 0.0)
}

/// Returns what a member measured within itself that a slow network does not cause, and that the others did not.
fn own_stalls(cluster: &Cluster, member: &Member, span: Span, is_one_way: bool) -> Vec<(String, Location)> {
    let mut stalls = Vec::new();
    // A few stalls occur by chance. They can confirm a pause, but not outweigh the signs of a slow network.
    let late_min = if is_one_way { 1 } else { 12 };
    let late = member.log.marks(&[EventKind::LateHeartbeat], span);
    let counted_late = member.metrics.increase(Metric::LateHeartbeats, span).filter(|late| late.value > 0.0);
    if let Some(worst) = longest(&late).filter(|worst| count(&late) >= late_min || worst.longest.seconds() >= 1.0) {
        stalls.push((
            format!("{} sent heartbeats late{}", member.label, if_timed(", with gaps of up to ", worst.longest)),
            worst.location,
        ));
    } else if let Some(late) = counted_late.filter(|counted| late.is_empty() && counted.value >= late_min as f64) {
        stalls.push((
            format!("{} counted {}", member.label, counted(late.value as u64, "late heartbeat")),
            late.location,
        ));
    }
    for (metric, noun) in [(Metric::WalSync, "WAL sync"), (Metric::Commit, "commit")] {
        let Some(samples) = member.metrics.samples(metric, span) else { continue };
        let others = cluster.others(member).filter_map(|other| other.metrics.samples(metric, span)).collect_vec();
        // A few long waits, or many of a throttling period.
        let stalled =
            [(0.256, if is_one_way { 1.0 } else { 3.0 }), (0.032, 10.0)].into_iter().find(|(bound_s, count_min)| {
                let elsewhere = others.iter().map(|other| other.value.count_above(*bound_s)).fold(0.0, f64::max);
                // Without others to compare with, the stalls must be frequent.
                let usual = if others.is_empty() { samples.value.count() / 30.0 } else { elsewhere };
                samples.value.count_above(*bound_s) >= count_min + CONTRAST * usual
            });
        if let Some((bound_s, _)) = stalled {
            let operations = counted(samples.value.count_above(bound_s) as u64, noun);
            let text = format!("{} had {operations} that took more than {}", member.label, duration(bound_s));
            stalls.push((text, samples.location));
        }
    }
    stalls
}

fn describe(cluster: &Cluster, report: &Report) -> String {
    let [from, to] = [report.from, report.to].map(|member| &cluster.members[member].label);
    format!(
        "Round trips from {from} to {to} rose from about {} to {}",
        duration(report.usual_s),
        duration(report.seconds)
    )
}
