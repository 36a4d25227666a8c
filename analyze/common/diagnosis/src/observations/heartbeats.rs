//! Leaders that stalled. etcd blames the disk for every late heartbeat, so this rule asks whether a sync was as long.

use itertools::Itertools;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::symptoms::{self, EPISODE_GAP_NS};
use super::syncs;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::Change;
use crate::input::marks::{Mark, longest};
use crate::span::{self, Span};
use crate::words::{counted, duration};

/// A sync that causes such a gap takes more than 1 s, and is logged.
const LONG_GAP_S: f64 = 1.5;
const SHORT_GAPS_MIN: usize = 3;
/// A busy machine has a few short gaps now and then.
const CONVINCING_GAPS: usize = 8;
/// Chance hardly makes so many periods between stalls equal.
const REGULAR_PERIODS_MIN: usize = 4;
const NOT_THE_NETWORK: &str = "The network: the heartbeats were already late when the leader sent them.";

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        let mut late = member.log.all(&[EventKind::LateHeartbeat]);
        late.retain(|mark| !case.explains(member.index, mark.span));
        for (span, marks) in span::group(late, |mark| mark.span, EPISODE_GAP_NS) {
            if let Some(observation) = judge(cluster, member, span, &marks) {
                case.add(observation);
            }
        }
        let increases = member.metrics.values(Metric::LateHeartbeats).iter();
        let late = increases.filter(|change| change.value > 0.0 && !case.is_attributed(change.span));
        for (span, changes) in span::group(late.collect::<Vec<_>>(), |change| change.span, 0) {
            if let Some(observation) = judge_count(cluster, member, span, &changes) {
                case.add(observation);
            }
        }
    }
}

/// Judges late heartbeats of which only the number is known.
fn judge_count(cluster: &Cluster, member: &Member, span: Span, changes: &[&Change<f64>]) -> Option<Observation> {
    let late: f64 = changes.iter().map(|change| change.value).sum();
    let gaps = late / (cluster.members.len().max(2) - 1) as f64;
    let syncs = member.metrics.samples(Metric::WalSync, span)?.value;
    if gaps < SHORT_GAPS_MIN as f64 || syncs.count_above(0.064) * 2.0 >= gaps {
        return None;
    }
    let mut observation = Observation::new(Some(member.index), Cause::CpuOrPause, Some(span), gaps * 0.2);
    observation
        .evidence
        .push((format!("{} counted {}", member.label, counted(late as u64, "late heartbeat")), changes[0].location));
    observation.evidence.extend(symptoms::slow_requests(cluster, span));
    observation.against.push(NOT_THE_NETWORK.to_owned());
    observation.against.push(format!(
        "Its disk: too few syncs were slow to explain the late heartbeats ({}).",
        syncs::describe(&syncs, "WAL sync")
    ));
    observation.open.push("How late the heartbeats were. The member's log would show that.".to_owned());
    Some(observation)
}

fn judge(cluster: &Cluster, member: &Member, span: Span, marks: &[&Mark]) -> Option<Observation> {
    let worst = longest(marks).filter(|worst| worst.longest.length_ns() > 0)?;
    // Each gap is logged once for each follower.
    let stalls =
        span::group(marks.iter().map(|mark| mark.longest.widened(-mark.longest.length_ns() / 4)), |span| *span, 0);
    let gaps = stalls.len();
    let period_s = regular_period_s(stalls.iter().map(|(span, _)| *span))
        .filter(|period_s| *period_s >= 1.5 * worst.longest.seconds());
    let gap_s = worst.longest.seconds();
    let syncs = member.metrics.samples(Metric::WalSync, span);
    let writes = member.metrics.samples(Metric::WalWrite, span);
    let long_operations: f64 = syncs.iter().chain(&writes).map(|samples| samples.value.count_above(gap_s / 4.0)).sum();
    let is_disk_excluded = syncs.is_some() && long_operations * 2.0 < gaps as f64;
    if gap_s < LONG_GAP_S && period_s.is_none() && !(is_disk_excluded && gaps >= SHORT_GAPS_MIN) {
        return None;
    }
    let mut observation = Observation::new(Some(member.index), Cause::CpuOrPause, Some(span), gap_s * gaps as f64);
    let text =
        format!("{} had {} between heartbeats, lasting up to {}", member.label, counted(gaps, "gap"), duration(gap_s));
    observation.evidence.push((text, worst.location));
    observation.evidence.extend(period_s.map(|period_s| {
        (format!("The late heartbeats came regularly, every {}", duration(period_s)), marks[0].location)
    }));
    observation.evidence.extend(symptoms::slow_requests(cluster, span));
    observation.against.push(NOT_THE_NETWORK.to_owned());
    match syncs.filter(|_| is_disk_excluded) {
        Some(syncs) => observation.against.push(format!(
            "Its disk: too few syncs were slow to explain the late heartbeats ({}).",
            syncs::describe(&syncs.value, "WAL sync")
        )),
        None if gap_s < LONG_GAP_S => observation
            .open
            .push("Whether the member was stalled by disk syncs of less than 1 s, which etcd does not log.".to_owned()),
        None => observation.against.push(
            "A slow disk: etcd logs every sync that takes more than 1 s, and this log has none at that time."
                .to_owned(),
        ),
    }
    let has_write_times = writes.is_some_and(|writes| writes.value.count() > 0.0);
    observation.set_likely(is_disk_excluded && has_write_times && (gap_s >= LONG_GAP_S || gaps >= CONVINCING_GAPS));
    if !has_write_times {
        observation
            .open
            .push("Whether a write to the disk stalled. Only etcd 3.5.14 and later have a metric for that.".to_owned());
    }
    Some(observation)
}

/// Returns the time between stalls that come as regularly as throttling or a periodic job makes them.
fn regular_period_s(stalls: impl Iterator<Item = Span>) -> Option<f64> {
    let periods = stalls.tuple_windows().map(|(earlier, later)| later.end_ns - earlier.end_ns).sorted().collect_vec();
    let median_ns = *periods.get(periods.len() / 2)?;
    let regular = periods.iter().filter(|period_ns| (**period_ns - median_ns).abs() <= median_ns / 10).count();
    (regular >= REGULAR_PERIODS_MIN && regular * 5 >= periods.len() * 4).then_some(median_ns as f64 / 1e9)
}
