//! Failures that a line or a status states: the signatures of [`Failure`], and errors that have none.

use std::cmp::Reverse;

use itertools::Itertools;
use telemetry::failure::Failure;
use telemetry::log::{EventKind, Level, ProblemKind, Subject};
use telemetry::time::SECOND;

use super::availability::find_return;
use super::case::Case;
use super::observation::{Cause, Observation, Wanted};
use super::symptoms::{AFTERMATH_NS, EPISODE_GAP_NS, is_forming};
use crate::cluster::Cluster;
use crate::grouping::by_key;
use crate::input::Location;
use crate::input::marks::SLOW_REQUESTS;
use crate::input::problems::{Reporter, Tally};
use crate::span::Span;
use crate::words::{TimeFormat, counted, duration};

const EVIDENCE_MAX: usize = 5;
const UNRECOGNIZED_MAX: usize = 20;
/// A warning is frequent from this count on, or if it is a tenth of the log.
const FREQUENT: u64 = 5;
/// A probe times out long before, so no delay can look like this difference of clocks.
const CLEAR_DRIFT_NS: i64 = 60 * SECOND;
/// Every learner is refused a promotion until it has caught up, which mostly takes less time.
const CATCH_UP_S: f64 = 60.0;

const ADD_MEMBER: &str = "If this member is not in etcdctl member list, it was never added: run etcdctl member add with \
    --learner, which keeps the quorum as it is, and start the member with the settings that this prints. Then promote it:\n  \
    https://etcd.io/docs/v3.6/op-guide/runtime-configuration/#add-a-new-member-as-learner";

/// Reports the failures that are causes.
pub(super) fn find_primary(cluster: &Cluster, case: &mut Case) {
    for (failure, tallies) in by_failure(cluster).filter(|(failure, _)| !failure.is_secondary()) {
        let (warnings, others) = tallies.into_iter().partition(|tally| is_startup_warning(tally));
        report(cluster, case, failure, warnings);
        report(cluster, case, failure, others);
    }
    for tally in &cluster.problems {
        if tally.problem.failure().map_or(tally.problem.level == Level::Fatal, |failure| failure == Failure::Crash) {
            report(cluster, case, Failure::Crash, vec![tally]);
        }
    }
}

/// Reports the failures that can be effects, unless a finding accounts for them.
pub(super) fn find_secondary(cluster: &Cluster, case: &mut Case) {
    for (failure, mut tallies) in by_failure(cluster).filter(|(failure, _)| failure.is_secondary()) {
        tallies.retain(|tally| match failure {
            Failure::Crash => false,
            Failure::StuckLearner if tally.problem.level <= Level::Warning => is_lasting(tally),
            Failure::ClockDrift if is_steady_drift(tally) => true,
            Failure::ClockDrift => {
                tally.problem.value_ns.is_some() && !tally.episodes.iter().any(|span| was_slow(cluster, case, *span))
            }
            // The rule for absences has the times of these.
            Failure::MemberDown if tally.peer().is_some() && has_returned(cluster, tally) => false,
            _ => tally.problem.level == Level::Fatal || !is_accounted_for(cluster, case, tally),
        });
        report(cluster, case, failure, tallies);
    }
}

fn by_failure(cluster: &Cluster) -> impl Iterator<Item = (Failure, Vec<&Tally>)> {
    let known = cluster.problems.iter().filter_map(|tally| Some((tally.problem.failure()?, tally)));
    // Next to the members' logs, clients add only what those may lack.
    let relevant = known.filter(|(failure, tally)| {
        tally.reporter != Reporter::Client
            || !cluster.has_logs()
            || !failure.is_secondary()
            || *failure == Failure::StuckLearner
    });
    by_key(relevant).into_iter()
}

/// Whether a member exited right after this error of an outgoing connection, because it reached no peer.
fn precedes_failed_join(cluster: &Cluster, tally: &Tally) -> bool {
    !matches!(tally.subject(), Subject::Caller(_))
        && cluster.problems.iter().any(|exit| {
            exit.problem.level == Level::Fatal
                && exit.problem.failure() == Some(Failure::MemberUnreachable)
                && exit.location.file == tally.location.file
                && (tally.location.line..tally.location.line + 10).contains(&exit.location.line)
        })
}

/// Whether a line only warns of something that can prevent a start.
fn is_startup_warning(tally: &Tally) -> bool {
    matches!(tally.problem.level, Level::Info | Level::Warning)
        && tally.problem.failure().is_some_and(Failure::can_prevent_start)
}

/// Whether a learner was refused for longer than it usually takes to catch up.
fn is_lasting(tally: &Tally) -> bool {
    tally.episodes.iter().any(|span| span.seconds() >= CATCH_UP_S)
}

fn has_returned(cluster: &Cluster, tally: &Tally) -> bool {
    let last = blamed(cluster, tally).zip(tally.episodes.last());
    last.is_some_and(|(member, span)| find_return(cluster, &cluster.members[member], span.end_ns).is_some())
}

fn is_accounted_for(cluster: &Cluster, case: &Case, tally: &Tally) -> bool {
    if tally.episodes.is_empty() {
        return tally.problem.failure().is_some_and(|failure| case.has_failure(failure));
    }
    tally.episodes.iter().all(|span| case.is_attributed(span.widened(AFTERMATH_NS)) || is_forming(cluster, *span))
}

/// Whether anything was slow in the half minute that a probe's report covers.
fn was_slow(cluster: &Cluster, case: &Case, span: Span) -> bool {
    let around = span.widened(EPISODE_GAP_NS);
    case.is_attributed(around) && !case.has_outage(around) || !cluster.marks(&SLOW_REQUESTS, around).is_empty()
}

/// Whether a difference of clocks is too large or too constant to come from slow probes.
fn is_steady_drift(tally: &Tally) -> bool {
    let is_repeated = tally.episodes.iter().any(|span| span.seconds() >= 20.0);
    tally.problem.value_ns.zip(tally.last_value_ns).is_some_and(|(first_ns, last_ns)| {
        first_ns >= CLEAR_DRIFT_NS || is_repeated && (first_ns - last_ns).abs() < first_ns / 20
    })
}

fn report(cluster: &Cluster, case: &mut Case, failure: Failure, tallies: Vec<&Tally>) {
    let is_between_members = failure.is_tls() || matches!(failure, Failure::ClusterIdMismatch | Failure::ClockDrift);
    let groups = by_key(tallies.iter().map(|tally| (blamed(cluster, tally), *tally)));
    let only = groups.keys().flatten().copied().exactly_one().ok();
    let member = match failure {
        _ if tallies.is_empty() => return,
        // These stop the writes of the whole cluster.
        Failure::QuotaReached | Failure::QuorumLost => None,
        Failure::StuckLearner => None,
        // The repair discards data, so one disagreement between two members blames neither.
        Failure::ClusterIdMismatch => common_member(cluster, &tallies).or_else(|| only_receiver(&tallies)),
        _ if is_between_members => {
            only.or(common_member(cluster, &tallies).filter(|_| failure != Failure::CertificateExpired))
        }
        _ if only.is_some() => only,
        _ => return groups.into_iter().for_each(|(member, tallies)| add(cluster, case, failure, member, &tallies)),
    };
    add(cluster, case, failure, member, &tallies);
}

fn blamed(cluster: &Cluster, tally: &Tally) -> Option<usize> {
    if tally.subject() == Subject::Writer { tally.member() } else { Some(cluster.member_with_id(tally.peer()?)?.index) }
}

/// Returns the only member that is at one end of every link with the problem.
fn common_member(cluster: &Cluster, tallies: &[&Tally]) -> Option<usize> {
    let links = tallies
        .iter()
        .filter_map(|tally| Some([tally.member()?, cluster.member_with_id(tally.peer()?)?.index]))
        .collect_vec();
    links.first()?.iter().copied().filter(|member| links.iter().all(|link| link.contains(member))).exactly_one().ok()
}

/// Returns the only member that rejected callers from another cluster, if no member was rejected itself.
fn only_receiver(tallies: &[&Tally]) -> Option<usize> {
    let receivers = tallies.iter().map(|tally| tally.member().filter(|_| tally.is_rejected_caller()));
    receivers.dedup().exactly_one().ok()?
}

fn add(cluster: &Cluster, case: &mut Case, failure: Failure, member: Option<usize>, tallies: &[&Tally]) {
    let mut observation = from_tallies(cluster, member, Cause::Failure(failure), tallies);
    let has_exited = tallies.iter().any(|tally| tally.problem.level == Level::Fatal);
    let has_prevented_join = failure.is_tls() && tallies.iter().any(|tally| precedes_failed_join(cluster, tally));
    let is_about_callers =
        failure.is_tls() && !has_prevented_join && tallies.iter().all(|tally| tally.peer().is_none());
    observation.set_likely(match failure {
        Failure::ClockDrift => tallies.iter().any(|tally| is_steady_drift(tally)),
        Failure::DataLocked => has_exited,
        Failure::Crash => true,
        Failure::StuckLearner => tallies.iter().any(|tally| is_lasting(tally)),
        Failure::ClusterIdMismatch if member.is_some() => common_member(cluster, tallies).is_some(),
        _ if has_prevented_join => true,
        // A removal may be planned, and a peer can be silent for many reasons.
        Failure::MemberRemoved | Failure::MemberUnreachable => false,
        _ if tallies.iter().all(|tally| is_startup_warning(tally)) => false,
        // Scanners and health checks fail handshakes with healthy members too.
        Failure::TlsSettings => !is_about_callers,
        _ if is_about_callers => observation.weight >= 3.0,
        _ => has_exited || !failure.is_secondary(),
    });
    match failure {
        Failure::Crash if has_exited => {
            observation.advice = Some("Read the line above, and search etcd's issues for its message. Copy the data folder before you change it.".to_owned());
        }
        Failure::DamagedData
            if let Some(member) = member.filter(|_| tallies.iter().any(|tally| has_vanished(cluster, tally))) =>
        {
            observation.headline =
                Some(format!("The data folder of {} vanished while it was running", cluster.members[member].label));
            observation.advice = Some("Find out what removed or unmounted the folder, such as a reset or a cleanup. If it was only moved or unmounted, put it back.".to_owned());
        }
        Failure::ClusterIdMismatch if member.is_none() => {
            observation.open.push("Which member has the wrong cluster ID.".to_owned());
            observation.advice = Some(failure.advice().to_owned());
        }
        Failure::MembershipMismatch if tallies.iter().any(|tally| tally.problem.addresses.is_some()) => {
            observation.headline = Some("Likely cause: a member's address has changed".to_owned());
            observation.advice = Some(failure.advice().to_owned());
        }
        Failure::MembershipMismatch if tallies.iter().any(|tally| has_signature(tally, "member count is unequal")) => {
            observation.first_step = Some(ADD_MEMBER.to_owned());
        }
        Failure::MemberUnreachable if tallies.iter().all(|tally| has_signature(tally, "cannot fetch cluster info")) => {
            observation.headline = Some("A member could not join, because no peer sent it the member list".to_owned());
            observation.open.push("Whether its peers were unreachable, or rejected it.".to_owned());
        }
        Failure::MemberRemoved => observation.open.push("Whether the removal was intended.".to_owned()),
        Failure::ClockDrift => observation.open.push("Which of the clocks is right.".to_owned()),
        Failure::StuckLearner if !tallies.iter().any(|tally| is_lasting(tally)) => {
            observation.open.push("Whether the learner was only still catching up.".to_owned());
        }
        _ if is_about_callers => {
            observation.open.push("Whether the rejected connections came from legitimate clients.".to_owned())
        }
        _ => {}
    }
    observation.is_fatal = has_exited;
    observation.is_warning = tallies.iter().all(|tally| is_startup_warning(tally));
    if !cluster.has_logs() {
        observation.wanted.insert(Wanted::Logs);
    }
    let is_outage = has_exited
        || !is_about_callers
            && !matches!(
                failure,
                Failure::ClockDrift | Failure::QuotaReached | Failure::FileLimit | Failure::StuckLearner
            );
    if is_outage { case.add_outage(observation) } else { case.observations.push(observation) }
}

fn has_signature(tally: &Tally, start: &str) -> bool {
    matches!(tally.problem.kind, ProblemKind::Known(signature, _) if signature.text.starts_with(start))
}

/// Whether a member missed its data folder after it had begun to serve clients.
fn has_vanished(cluster: &Cluster, tally: &Tally) -> bool {
    let is_missing =
        matches!(tally.problem.kind, ProblemKind::Known(signature, _) if signature.text.ends_with(": no such file"));
    let Some((member, episode)) = tally.member().zip(tally.episodes.first()).filter(|_| is_missing) else {
        return false;
    };
    let earlier = cluster.members[member]
        .log
        .marks(&[EventKind::Started, EventKind::Ready], Span { end_ns: episode.start_ns, ..Span::ALWAYS });
    earlier.into_iter().max_by_key(|mark| mark.span.end_ns).is_some_and(|mark| mark.kind == EventKind::Ready)
}

fn from_tallies(cluster: &Cluster, member: Option<usize>, cause: Cause, tallies: &[&Tally]) -> Observation {
    let episodes = tallies.iter().flat_map(|tally| &tally.episodes).copied().collect_vec();
    let longest = episodes.iter().copied().max_by_key(|span| span.length_ns());
    let mut observation =
        Observation::new(member, cause, longest, tallies.iter().map(|tally| tally.count as f64).sum());
    observation.recurrences = episodes;
    observation.reporters = tallies.iter().filter_map(|tally| tally.member()).collect();
    observation.is_current = tallies.iter().any(|tally| tally.episodes.is_empty());
    let worst_first = tallies
        .iter()
        .sorted_by_key(|tally| (Reverse(tally.problem.level), tally.peer().is_none(), Reverse(tally.count)));
    let distinct = worst_first.unique_by(|tally| (tally.member(), tally.problem.kind));
    observation.evidence.extend(distinct.take(EVIDENCE_MAX).map(|&tally| {
        // The same message may have been logged at several levels, and in several files.
        let alike =
            tallies.iter().filter(|other| (other.reporter, other.problem.kind) == (tally.reporter, tally.problem.kind));
        describe(cluster, &Tally { count: alike.map(|other| other.count).sum(), ..tally.clone() })
    }));
    observation
}

pub(super) fn describe(cluster: &Cluster, tally: &Tally) -> (String, Location) {
    let reporter = match tally.reporter {
        Reporter::Member(member) => &cluster.members[member].label,
        Reporter::Status => "The cluster",
        Reporter::Client => "A client",
    };
    let verb = if tally.problem.level == Level::Fatal { "exited with" } else { "reported" };
    let message = match tally.problem.kind {
        ProblemKind::Known(signature, _) => format!("\"{}\"", signature.text.trim_matches([' ', ';', ':', '"', '-'])),
        ProblemKind::RequestFailed(text) => format!("\"{text}\""),
        ProblemKind::Unrecognized(_) => {
            let noun = if tally.problem.level == Level::Warning { "warning" } else { "error" };
            tally
                .quote
                .as_ref()
                .map_or(format!("an unrecognized {noun}"), |quote| format!("the unrecognized {noun} \"{quote}\""))
        }
    };
    let about = match tally.subject() {
        Subject::Member(id) => {
            Some(cluster.member_with_id(id).map_or(format!(" for {id:x}"), |peer| format!(" for {}", peer.label)))
        }
        Subject::Caller(address) => Some(format!(" for connections from {address}")),
        Subject::Writer | Subject::Unknown => None,
    };
    let value = tally.problem.value_ns.map(|value_ns| match tally.problem.failure() {
        Some(Failure::ClockDrift) if value_ns < 1000 * SECOND => {
            format!("; the difference is {:.1} s", value_ns as f64 / 1e9)
        }
        Some(Failure::ClockDrift) => format!("; the difference is {}", duration(value_ns as f64 / 1e9)),
        _ => format!("; it expired at {}", TimeFormat::new([]).span(Span::instant(value_ns))),
    });
    let addresses = tally
        .problem
        .addresses
        .map(|[listed, current]| format!("; the member list has {listed}, but the host has {current}"));
    let [about, value] = [about, value.or(addresses)].map(Option::unwrap_or_default);
    (format!("{reporter} {verb} {message}{about}, in {}{value}", counted(tally.count, "line")), tally.location)
}

/// Reports the errors and the frequent warnings that no rule knows.
pub(super) fn find_unrecognized(cluster: &Cluster, case: &mut Case) {
    let tallies = cluster.problems.iter().filter(|tally| {
        let is_frequent = tally.count >= FREQUENT || tally.count * 10 >= cluster.files[tally.location.file].log_lines;
        let matters = tally.problem.level == Level::Error || tally.problem.level == Level::Warning && is_frequent;
        matters && matches!(tally.problem.kind, ProblemKind::Unrecognized(_))
    });
    for tally in
        tallies.sorted_by_key(|tally| (Reverse(tally.problem.level), Reverse(tally.count))).take(UNRECOGNIZED_MAX)
    {
        let mut observation = from_tallies(cluster, None, Cause::Unknown, &[tally]);
        observation.weight = 0.0;
        observation.headline = Some("Cannot tell: the input has unrecognized errors or warnings".to_owned());
        observation.first_step = Some(
            "Read the unrecognized lines in the log: what may hold keys or secrets is not quoted here.".to_owned(),
        );
        case.observations.push(observation);
    }
}

/// Reports the failed requests of clients.
pub(super) fn find_client_errors(cluster: &Cluster, case: &mut Case) {
    let mut tallies = cluster.problems.iter().filter(|tally| tally.reporter == Reporter::Client).collect_vec();
    // Clients that start together with etcd are refused at first.
    if cluster.has_logs() {
        tallies.retain(|tally| tally.problem.kind != ProblemKind::RequestFailed("connection refused"));
    }
    if !tallies.is_empty() {
        let mut observation = from_tallies(cluster, None, Cause::Unknown, &tallies);
        observation.weight = 0.0;
        observation.headline =
            Some("Cannot tell: a client's requests to etcd failed, but this input does not show why".to_owned());
        observation.wanted.extend([Wanted::Logs, Wanted::Metrics]);
        observation.is_fallback = true;
        case.observations.push(observation);
    }
}
