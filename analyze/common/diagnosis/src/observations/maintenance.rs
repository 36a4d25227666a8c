//! Defragmentations and compactions.

use itertools::Itertools;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation};
use super::symptoms::{self, count_requests};
use super::syncs;
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::input::Location;
use crate::input::marks::SLOW_REQUESTS;
use crate::span::{self, Span};
use crate::words::{counted, duration};

/// A shorter defragmentation delays no request enough to be logged.
const DEFRAG_MIN_S: f64 = 0.1;
/// Time for which the batches of a compaction hold the database in one interval, below which it is routine.
const COMPACTION_MIN_S: f64 = 0.3;
/// The share of the time from which a compaction accounts for slower syncs and probes too.
const DOMINANT_SHARE: f64 = 0.05;
/// The time around a compaction that shows whether requests were slow anyway.
const SURROUNDINGS_NS: i64 = 30 * SECOND;

struct Defragmentation<'a> {
    member: &'a Member,
    span: Span,
    seconds: f64,
    location: Location,
}

fn defragmentations(member: &Member) -> Vec<Defragmentation<'_>> {
    let mut found = Vec::new();
    let marks = member.log.all(&[EventKind::DefragStarted, EventKind::DefragFinished]);
    let mut started_ns = None;
    for mark in marks.into_iter().sorted_by_key(|mark| mark.span.end_ns) {
        if mark.kind == EventKind::DefragStarted {
            started_ns = Some(mark.span.end_ns);
            continue;
        }
        // capnslog does not say how long it took.
        let measured = started_ns.take().map(|start_ns| Span::new(start_ns, mark.span.end_ns));
        let span = Some(mark.longest).filter(|span| span.length_ns() > 0).or(measured);
        found.extend(span.map(|span| Defragmentation {
            member,
            span,
            seconds: span.seconds(),
            location: mark.location,
        }));
    }
    for change in member.metrics.histograms(Metric::Defrag).iter().filter(|change| change.value.count() > 0.0) {
        let seconds = change.value.sum();
        // It is counted when it ends.
        let span = Span::new(change.span.start_ns - (seconds.min(86_400.0) * 1e9) as i64, change.span.end_ns);
        if member.log.marks(&[EventKind::DefragFinished], change.span.widened(SECOND)).is_empty() {
            found.push(Defragmentation { member, span, seconds, location: change.location });
        }
    }
    found.retain(|defragmentation| defragmentation.seconds >= DEFRAG_MIN_S);
    found
}

pub(super) fn find_defragmentations(cluster: &Cluster, case: &mut Case) {
    let all = cluster.members.iter().flat_map(defragmentations);
    // Jobs defragment one member after the other.
    for (_, round) in span::group(all, |one| one.span, 10 * 60 * SECOND) {
        let (harmful, quiet): (Vec<_>, Vec<_>) =
            round.iter().partition(|one| symptoms::slow_requests_on(one.member, one.span).is_some());
        for one in &round {
            case.explain(None, one.span);
            case.explain(Some(one.member.index), one.span);
        }
        let reported = if harmful.is_empty() { &quiet } else { &harmful };
        for one in reported {
            let mut observation =
                Observation::new(Some(one.member.index), Cause::Defragmentation, Some(one.span), one.seconds);
            observation
                .evidence
                .push((format!("{} was defragmented for {}", one.member.label, duration(one.seconds)), one.location));
            observation.evidence.extend(symptoms::slow_requests(cluster, one.span));
            if harmful.is_empty() {
                observation
                    .open
                    .push("Whether clients were affected: the input shows no slow requests on this member.".to_owned());
            } else {
                observation.set_likely(true);
                observation.against.push(
                    "Other causes of the slow requests: a member serves no requests while it is being \
                         defragmented."
                        .to_owned(),
                );
                observation.evidence.extend(quiet.iter().take(cluster.members.len()).map(|other| {
                    let text = format!(
                        "{} was defragmented too, for {}, and reported no slow request",
                        other.member.label,
                        duration(other.seconds)
                    );
                    (text, other.location)
                }));
            }
            case.add(observation);
        }
    }
}

/// Whether compactions held the databases of all members for a large part of an interval, and not because of slow syncs.
fn is_dominant(cluster: &Cluster, span: Span) -> bool {
    let measured =
        cluster.members.iter().filter(|member| member.metrics.samples(Metric::CompactionPause, span).is_some());
    let mut verdicts = measured.map(|member| {
        let mut pauses = within(member.metrics.histograms(Metric::CompactionPause), span).iter();
        pauses.any(|change| change.value.sum() / 1e3 >= DOMINANT_SHARE * change.span.seconds())
            && syncs::mean_sync_s(member, span) < Some(3.0 * syncs::SLOW_MEAN_S)
    });
    verdicts.all_equal_value() == Ok(true)
}

/// Finds the compactions that no other cause accounts for. Those that are not dominant are left for a later call.
pub(super) fn find_compactions(cluster: &Cluster, case: &mut Case, only_dominant: bool) {
    let mut signals = Vec::new();
    for member in &cluster.members {
        for change in member.metrics.histograms(Metric::CompactionPause) {
            let seconds = change.value.sum() / 1e3;
            if seconds >= COMPACTION_MIN_S {
                let steps = counted(change.value.count() as u64, "step");
                let text = format!(
                    "A compaction locked the database of {} for {}, in {steps}",
                    member.label,
                    duration(seconds)
                );
                signals.push((change.span, seconds, (text, change.location)));
            }
        }
        let logged = member.log.all(&[EventKind::Compaction]).into_iter();
        for mark in logged.filter(|mark| has_own_slow_requests(member, mark.longest)) {
            let took = duration(mark.longest.seconds());
            let text = format!(
                "A compaction on {} took {took}, and slow requests were concentrated in that period",
                member.label
            );
            signals.push((mark.longest, mark.longest.seconds(), (text, mark.location)));
        }
    }
    for (span, signals) in span::group(signals, |(span, ..)| *span, 0) {
        let is_dominant = is_dominant(cluster, span);
        // Any other cause slows a compaction too.
        if case.is_attributed(span) || only_dominant && !is_dominant {
            continue;
        }
        let weight = signals.iter().map(|(_, seconds, _)| *seconds).fold(0.0, f64::max);
        let mut observation = Observation::new(None, Cause::Compaction, Some(span), weight);
        let strongest = signals.into_iter().sorted_by(|one, other| other.1.total_cmp(&one.1));
        observation.evidence.extend(strongest.take(cluster.members.len()).map(|(.., evidence)| evidence));
        let slow = symptoms::slow_requests(cluster, span);
        observation.set_likely(
            is_dominant && !slow.is_empty() && cluster.members.iter().all(|member| member.metrics.covered.is_some()),
        );
        observation.evidence.extend(slow);
        if is_dominant {
            observation
                .against
                .push("A single slow member: all members with metrics were equally affected.".to_owned());
        } else {
            observation.open.push(
                "Whether the compaction and the slow requests coincided by chance: Kubernetes compacts every five \
                 minutes."
                    .to_owned(),
            );
        }
        case.explain(None, span);
        case.add(observation);
    }
}

/// Whether most slow requests around a compaction overlap it.
fn has_own_slow_requests(member: &Member, span: Span) -> bool {
    let during = count_requests(&member.log.marks(&SLOW_REQUESTS, span));
    let around = count_requests(&member.log.marks(&SLOW_REQUESTS, span.widened(SURROUNDINGS_NS)));
    span.seconds() >= COMPACTION_MIN_S && during > 0 && during * 4 >= around * 3
}
