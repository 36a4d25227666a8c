//! Time in which a member did nothing. Under steady writes, every member commits its database ten times a second, so
//! missing commits show a pause that no probe has hit.

use telemetry::metrics::Metric;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::symptoms::{self, EPISODE_GAP_NS};
use super::syncs::SLOW_MEAN_S;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::{Change, within};
use crate::input::Location;
use crate::span::{self, Span};
use crate::words::duration;

/// With fewer commits a second, the writes are not steady enough to serve as a clock.
const STEADY_PER_S: f64 = 8.0;
/// Compactions add commits beyond this.
const USUAL_PER_S: f64 = 9.7;
const IDLE_MIN_S: f64 = 1.5;
/// Idle time by chance grows with the square root of an interval: 1.5 s in 15 s, and 3 s in a minute.
const IDLE_BY_CHANCE: f64 = 0.39;

/// Returns the intervals within a span in which a member committed less often than the others, with the seconds that
/// are missing and were not spent in commits.
fn idle_times(cluster: &Cluster, member: &Member, span: Span) -> Vec<Change<f64>> {
    let idle = within(member.metrics.histograms(Metric::Commit), span).iter().filter_map(|own| {
        let others = cluster.others(member).filter_map(|other| other.metrics.samples(Metric::Commit, own.span));
        let others_per_s =
            others.map(|other| other.value.count() / other.span.seconds()).reduce(f64::min)?.min(USUAL_PER_S);
        let idle_s = own.span.seconds() - own.value.count() / others_per_s - own.value.sum();
        let is_idle =
            others_per_s >= STEADY_PER_S && idle_s >= IDLE_MIN_S.max(IDLE_BY_CHANCE * own.span.seconds().sqrt());
        is_idle.then_some(Change { span: own.span, value: idle_s, location: own.location })
    });
    idle.collect()
}

/// Describes a member's idle time within a span.
pub(super) fn describe_idle_time(cluster: &Cluster, member: &Member, span: Span) -> Option<(String, Location)> {
    describe(member, &idle_times(cluster, member, span))
}

/// Whether a member was idle within a span without reads that were waiting.
pub(super) fn was_paused(cluster: &Cluster, member: &Member, span: Span) -> bool {
    idle_times(cluster, member, span).iter().any(|idle| !has_waiting_reads(member, idle))
}

fn describe(member: &Member, idle: &[Change<f64>]) -> Option<(String, Location)> {
    let seconds = duration(idle.iter().map(|change| change.value).sum());
    let text = format!("{} committed nothing for about {seconds}, while the others kept committing", member.label);
    Some((text, idle.first()?.location))
}

/// Whether a member has the counters that tell a pause from a lack of messages.
pub(super) fn counts_reads(member: &Member, span: Span) -> bool {
    [Metric::Ranges, Metric::SlowRequests].into_iter().all(|metric| member.metrics.increase(metric, span).is_some())
}

/// Whether a member's reads were waiting while it was idle, as they do when it runs and gets no messages.
fn has_waiting_reads(member: &Member, idle: &Change<f64>) -> bool {
    let reads_per_s = member.metrics.increase(Metric::Ranges, idle.span).map_or(0.0, |reads| reads.per_second());
    let slow = member.metrics.increase(Metric::SlowRequests, idle.span);
    // Without reads, the two causes cannot be told apart.
    reads_per_s < 1.0 || slow.is_none_or(|slow| slow.value >= 0.75 * reads_per_s * idle.value)
}

/// Includes the next interval, which counts the commit that was still waiting for the disk at the scrape.
fn has_slow_syncs(member: &Member, span: Span) -> bool {
    let syncs = within(member.metrics.histograms(Metric::WalSync), Span::new(span.start_ns + 1, span.end_ns + 1));
    syncs.iter().any(|change| change.value.mean() >= Some(SLOW_MEAN_S))
}

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        let mut idle = member.metrics.covered.map_or(Vec::new(), |covered| idle_times(cluster, member, covered));
        idle.retain(|change| {
            !has_slow_syncs(member, change.span)
                && !case.is_attributed(change.span)
                && !has_waiting_reads(member, change)
        });
        for (span, idle) in span::group(idle, |change| change.span, EPISODE_GAP_NS) {
            let seconds = idle.iter().map(|change| change.value).sum();
            let mut observation = Observation::new(Some(member.index), Cause::CpuOrPause, Some(span), seconds);
            observation.evidence.extend(describe(member, &idle));
            observation.evidence.extend(symptoms::slow_requests(cluster, span));
            observation.against.push(
                "The network: a partition would slow nearly all reads on this member, but many were fast.".to_owned(),
            );
            observation.against.push("Its disk: slow disk writes do not explain why it stopped committing.".to_owned());
            observation.open.push(
                "Whether the member was really paused: the only evidence is that it stopped committing.".to_owned(),
            );
            case.explain(Some(member.index), span);
            case.add(observation);
        }
    }
}
