//! Slow disks. A process that is paused or starved measures slow syncs too, so those causes must be excluded.

use itertools::Itertools;
use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use super::case::Case;
use super::observation::{Cause, Observation, Wanted};
use super::round_trips;
use super::symptoms::{self, EPISODE_GAP_NS};
use super::syncs::{LONG_STALL_S, OPERATIONS, SLOW_MEAN_S, STALL_S, describe, mean_sync_s};
use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::{Change, merge};
use crate::input::Location;
use crate::input::marks::{COMPLAINTS, Mark, count, longest};
use crate::input::page::Histogram;
use crate::span::{self, Span};
use crate::words::{counted, duration, if_timed, of_total};

const STALLS_MIN: f64 = 3.0;
/// Load and maintenance elsewhere raise the mean, but hardly above this.
const SIDE_EFFECT_MAX_S: f64 = 0.1;
/// A member stands out if its mean is this many times the others' mean.
const CONTRAST: f64 = 3.0;
/// Twice what etcd's documentation allows for the 99th percentile of commits.
pub(super) const SLOW_COMMIT_S: f64 = 0.05;
/// Pauses do not hit so many syncs by chance.
const MANY_SYNCS: u64 = 24;

/// Evidence of a slow disk.
#[derive(Clone, Copy)]
enum Signal<'a> {
    Logged(&'a Mark),
    Measured(Metric, &'a Change<Histogram>),
}

impl Signal<'_> {
    fn span(&self) -> Span {
        match self {
            Self::Logged(mark) => mark.span,
            Self::Measured(_, change) => change.span,
        }
    }

    fn is_explained(&self, cluster: &Cluster, member: &Member, case: &Case) -> bool {
        match self {
            Self::Measured(_, change) if change.value.mean() < Some(SIDE_EFFECT_MAX_S) => {
                // Those who wait for a slow member write fewer and larger batches.
                let slowest_s =
                    cluster.others(member).filter_map(|other| mean_sync_s(other, change.span)).fold(0.0, f64::max);
                case.explains(member.index, change.span) || Some(slowest_s / CONTRAST) > change.value.mean()
            }
            _ => case.explains_on(member.index, self.span()),
        }
    }
}

fn is_slow(samples: &Histogram) -> bool {
    samples.mean() >= Some(SLOW_MEAN_S)
        || samples.count_above(STALL_S) >= STALLS_MIN
        || samples.count_above(LONG_STALL_S) > 0.0
}

pub(super) fn find(cluster: &Cluster, case: &mut Case) {
    let mut found = Vec::new();
    for member in &cluster.members {
        let mut signals: Vec<_> = member.log.all(&[EventKind::SlowSync]).into_iter().map(Signal::Logged).collect();
        for (metric, _) in OPERATIONS {
            let slow = member.metrics.histograms(metric).iter().filter(|change| is_slow(&change.value));
            signals.extend(slow.map(|change| Signal::Measured(metric, change)));
        }
        signals.retain(|signal| !signal.is_explained(cluster, member, case));
        let episodes = span::group(signals, Signal::span, EPISODE_GAP_NS);
        found.extend(
            episodes
                .into_iter()
                .map(|(span, signals)| (member.index, span, judge(cluster, member, span, &signals, case))),
        );
    }
    for (member, span, _) in &found {
        case.explain(Some(*member), *span);
    }
    for (span, concurrent) in span::group(found, |(_, span, _)| *span, 0) {
        let (alike, distinct): (Vec<_>, Vec<_>) = concurrent
            .into_iter()
            .partition(|(member, span, _)| !slow_others(cluster, &cluster.members[*member], *span).is_empty());
        if alike.iter().map(|(member, ..)| member).all_equal() {
            alike.into_iter().for_each(|(.., observation)| case.add(observation));
        } else {
            case.add(combine(cluster, span, alike.into_iter().map(|(.., observation)| observation).collect()));
        }
        distinct.into_iter().for_each(|(.., observation)| case.add(observation));
    }
}

/// Finds slow commits of the database that nothing else accounts for. The WAL may be on another disk.
pub(super) fn find_slow_commits(cluster: &Cluster, case: &mut Case) {
    for member in &cluster.members {
        let slow = member
            .metrics
            .histograms(Metric::Commit)
            .iter()
            .filter(|change| change.value.mean() >= Some(SLOW_COMMIT_S) && !case.is_attributed(change.span));
        for (span, changes) in span::group(slow.collect_vec(), |change| change.span, EPISODE_GAP_NS) {
            if let Some(mut observation) =
                merge(changes).and_then(|commits| judge_commits(member, Some(span), &commits.value, commits.location))
            {
                observation.evidence.extend(symptoms::slow_requests(cluster, span));
                case.add(observation);
            }
        }
    }
}

pub(super) fn judge_commits(
    member: &Member,
    span: Option<Span>,
    commits: &Histogram,
    location: Location,
) -> Option<Observation> {
    if commits.mean() < Some(SLOW_COMMIT_S) || commits.count() < STALLS_MIN {
        return None;
    }
    let mut observation = Observation::new(Some(member.index), Cause::Disk, span, commits.sum());
    observation.evidence.push((format!("{}: {}", member.label, describe(commits, "database commit")), location));
    observation.open.push("Whether the database's disk is slow, or the commits are large.".to_owned());
    Some(observation)
}

/// Combines the observations of several members whose disks were about equally slow.
fn combine(cluster: &Cluster, span: Span, parts: Vec<Observation>) -> Observation {
    let weight = parts.iter().map(|part| part.weight).fold(f64::INFINITY, f64::min);
    let mut observation = Observation::new(None, Cause::Disk, Some(span), weight / parts.len() as f64);
    let members = cluster.labels(parts.iter().filter_map(|part| part.member));
    let worst_first = parts.into_iter().sorted_by(|one, other| other.weight.total_cmp(&one.weight));
    observation
        .evidence
        .extend(worst_first.filter_map(|part| part.evidence.into_iter().next()).take(cluster.members.len()));
    observation.evidence.extend(symptoms::slow_requests(cluster, span));
    observation.against.push(format!("The disk of a single member: syncs were slow on {members} at the same time."));
    observation
        .open
        .push("Whether the slow members use the same storage, or run on the same overloaded host.".to_owned());
    observation.advice = Some("See what else uses the storage or the host that these members share.".to_owned());
    observation
}

/// Returns the other members whose syncs were not much faster.
fn slow_others(cluster: &Cluster, member: &Member, span: Span) -> Vec<usize> {
    let slow = cluster.others(member).filter(|other| match mean_sync_s(member, span).zip(mean_sync_s(other, span)) {
        Some((own_s, other_s)) => own_s < CONTRAST * other_s,
        None => !other.log.marks(&[EventKind::SlowSync], span).is_empty(),
    });
    slow.map(|other| other.index).collect()
}

fn judge(cluster: &Cluster, member: &Member, span: Span, signals: &[Signal<'_>], case: &Case) -> Observation {
    let mut observation = Observation::new(Some(member.index), Cause::Disk, Some(span), 0.0);
    let logged = signals
        .iter()
        .filter_map(|signal| if let Signal::Logged(mark) = signal { Some(*mark) } else { None })
        .collect_vec();
    if let Some(worst) = longest(&logged) {
        let syncs = counted(count(&logged), "WAL sync");
        let text = format!(
            "{} logged {syncs} of more than 1 s{}{}",
            member.label,
            of_total(count(&logged), member.log.count(EventKind::SlowSync)),
            if_timed("; the longest took ", worst.longest)
        );
        observation.evidence.push((text, worst.location));
        observation.weight = logged.iter().map(|mark| mark.span.seconds()).sum();
    }
    let mut slow_operations = count(&logged) as f64;
    for (metric, noun) in OPERATIONS {
        let changes = signals.iter().filter_map(|signal| match signal {
            Signal::Measured(measured, change) if *measured == metric => Some(*change),
            _ => None,
        });
        if let Some(Change { value, location, .. }) = merge(changes) {
            observation.evidence.push((format!("{}: {}", member.label, describe(&value, noun)), location));
            observation.weight = observation.weight.max(value.sum());
            slow_operations = slow_operations.max(value.count_above(0.008));
        }
    }
    // The log is more exact than the scrapes, if it has most of the time that was lost.
    if logged.iter().map(|mark| mark.span.seconds()).sum::<f64>() >= observation.weight / 2.0 {
        observation.span = logged.iter().map(|mark| mark.span).reduce(Span::hull).or(observation.span);
    }
    observation.evidence.extend(symptoms::slow_requests(cluster, span));
    let stands_out = compare_members(cluster, member, span, &mut observation);
    let was_running = exclude_pause(cluster, member, span, &logged, &mut observation);
    observation.against.extend(symptoms::describe_waiting(cluster, span));
    // One long sync is what a pause looks like, unless the process logged something meanwhile.
    let is_repeated = has_many_slow_syncs(member, &logged)
        || slow_operations >= STALLS_MIN
        || line_during_sync(member, &logged).is_some();
    observation.set_likely(stands_out && was_running && is_repeated && !case.explains(member.index, span));
    if !was_running {
        observation.open.push(
            "Whether the process was paused or starved of CPU time, which also makes disk syncs look slow.".to_owned(),
        );
    }
    observation.wanted.insert(Wanted::Metrics);
    observation
}

/// Notes how the other members' disks were. Returns false if they were as slow.
fn compare_members(cluster: &Cluster, member: &Member, span: Span, observation: &mut Observation) -> bool {
    let slow = slow_others(cluster, member, span);
    let mut fast = Vec::new();
    let mut unknown = Vec::new();
    for other in cluster.others(member).filter(|other| !slow.contains(&other.index)) {
        match mean_sync_s(other, span) {
            Some(other_s) => fast.push(format!("{} on {}", duration(other_s), other.label)),
            None => unknown.push(other.index),
        }
    }
    if !fast.is_empty() {
        observation.against.push(format!(
            "Shared storage: other members' disks were faster at that time; a sync took {}.",
            fast.join(" and ")
        ));
    }
    if !slow.is_empty() {
        let others = cluster.labels(slow.iter().copied());
        observation
            .open
            .push(format!("Whether the members share storage or a host: disk syncs were not much faster on {others}."));
    }
    if !unknown.is_empty() {
        observation.open.push(format!(
            "Whether the disk of {} was slow: there are no metrics for this period.",
            cluster.labels(unknown)
        ));
    } else if cluster.may_have_unnamed_members() {
        observation.open.push("Whether other members were healthy: their logs and metrics are missing.".to_owned());
    }
    slow.is_empty()
}

/// Returns a line that was written in the middle of a slow sync, by a member that shows no sign of starvation.
fn line_during_sync<'a>(member: &'a Member, syncs: &[&Mark]) -> Option<&'a Mark> {
    let signs = [&COMPLAINTS[..], &[EventKind::SlowApply, EventKind::ClockDrift]].concat();
    let mut long = syncs.iter().map(|sync| sync.longest).filter(|sync| {
        // A starved process logs now and then too.
        let is_starved = count(&member.log.marks(&signs, sync.widened(EPISODE_GAP_NS))) > 2;
        sync.length_ns() >= 2 * SECOND && !member.is_mixed() && !is_starved
    });
    long.find_map(|sync| member.log.line_within(sync.widened(-SECOND / 2)))
}

/// Notes what shows that the process was running, and returns whether anything does.
fn exclude_pause(
    cluster: &Cluster,
    member: &Member,
    span: Span,
    logged: &[&Mark],
    observation: &mut Observation,
) -> bool {
    let sync_s = mean_sync_s(member, span).unwrap_or(0.0);
    let reason = if let Some(round_trip_s) = round_trips::normal_towards(cluster, member, span, sync_s) {
        format!("it responded to its peers' probes within {}", duration(round_trip_s))
    } else if let Some(line) = line_during_sync(member, logged) {
        format!("it kept logging during a slow sync ({}:{})", cluster.path(line.location), line.location.line)
    } else if has_many_slow_syncs(member, logged) {
        format!(
            "the stalls kept occurring in disk syncs, {} of which took more than 1 s",
            member.log.count(EventKind::SlowSync)
        )
    } else if logged.len() >= 3
        && hull_s(logged) > 0.0
        && logged.iter().map(|mark| mark.span.seconds()).sum::<f64>() >= 0.8 * hull_s(logged)
    {
        "the member spent most of that time in one slow disk sync after another".to_owned()
    } else {
        return false;
    };
    observation.against.push(format!("A pause or a lack of CPU time: {reason}."));
    true
}

fn has_many_slow_syncs(member: &Member, episode: &[&Mark]) -> bool {
    !episode.is_empty() && member.log.count(EventKind::SlowSync) >= MANY_SYNCS
}

fn hull_s(marks: &[&Mark]) -> f64 {
    marks.iter().map(|mark| mark.span).reduce(Span::hull).map_or(0.0, Span::seconds)
}
