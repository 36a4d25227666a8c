//! Writes the `recorder run` command that injects a finding's cause into a sandbox like the cluster.

use std::path::{Path, PathBuf};

use telemetry::log::EventKind;
use telemetry::metrics::Metric;
use telemetry::time::SECOND;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::cluster::series::within;
use crate::description::{Description, current_members, leader_at, usual_fsync_s};
use crate::input::STDIN;
use crate::input::marks::{COMPLAINTS, longest};
use crate::input::page::Histogram;
use crate::observations::{Cause, Observation};
use crate::span::{Span, UNDATED_NS};
use crate::words::printable;

/// Seconds of the run before the fault, and after it.
const MARGIN_S: f64 = 10.0;
/// Limits on the length of the fault, in seconds.
const LENGTH_MIN_S: f64 = 5.0;
const LENGTH_MAX_S: f64 = 30.0;
/// `--like` leaves a smaller database empty.
const DATABASE_BYTES_MIN: u64 = 1_000_000;
/// A sandbox has no more.
const MEMBERS_MAX: usize = 7;
const DEFAULT_NODES: usize = 3;
/// The strength of a delay that the input does not show.
const DEFAULT_DELAY_S: f64 = 0.1;
/// Syncs that took longer than this, and four times as long as usual, belong to the incident.
const SLOW_SYNC_MIN_S: f64 = 0.008;

/// Returns the command, if the recorder can inject the cause, and the input shows the cluster's size and the member's role.
pub(crate) fn command(cluster: &Cluster, observation: &Observation, paths: &[PathBuf]) -> Option<String> {
    let member = observation.member.map(|member| &cluster.members[member]);
    let span = observation.span.unwrap_or(Span::instant(UNDATED_NS));
    let length_s = observation.span.map_or(LENGTH_MAX_S, Span::seconds).clamp(LENGTH_MIN_S, LENGTH_MAX_S).round();
    let like = like_options(paths);
    let (target, leader) = target(cluster, member, span, !like.is_empty())?;
    let nodes = nodes_option(cluster, !like.is_empty())?;
    let task = format!("target={target} at={MARGIN_S}s");
    let has_database = !like.is_empty() && Description::new(cluster).database_bytes >= Some(DATABASE_BYTES_MIN);
    let database = if has_database { "" } else { "--db-size 200MB " };
    let options = match observation.cause {
        Cause::Disk => {
            fault(&format!("fsync --value {}", delay(sync_excess_s(member?, span), length_s)), &target, length_s)
        }
        Cause::Network if is_cut_off(cluster, member?, span) => fault("partition", &target, length_s),
        Cause::Network => fault(
            &format!("delay --value {}", delay(probe_excess_s(cluster, member?, span), length_s)),
            &target,
            length_s,
        ),
        Cause::CpuOrPause => match pause_s(cluster, member?, span) {
            Some(pause_s) => fault("pause", &target, (pause_s.clamp(0.1, LENGTH_MAX_S) * 10.0).round() / 10.0),
            None => fault("cpu --value 5%", &target, length_s),
        },
        Cause::Overload => format!("--do 'write-burst 500 {task} for={length_s}s'"),
        // The recorder has no burst of logins and no expensive write.
        Cause::ExpensiveRequests if member.is_none() => return None,
        Cause::ExpensiveRequests => format!("{database}--do 'read-burst 8 {task} for={length_s}s'"),
        Cause::Defragmentation => format!("{database}--do 'defrag {task}'"),
        Cause::Compaction => format!("{database}--db-history 90% --do 'compact {task}'"),
        Cause::Failure(_) | Cause::Restart | Cause::Unknown | Cause::None => return None,
    };
    let place = if like.is_empty() { " --cluster sandbox" } else { &like };
    Some(format!("recorder run incident{place}{nodes}{leader} {options} --duration {}", length_s + 2.0 * MARGIN_S))
}

fn fault(kind: &str, target: &str, length_s: f64) -> String {
    format!("--fault {kind} --target {target} --at {MARGIN_S} --for {length_s}")
}

/// Formats a delay with two digits. It must be shorter than its fault.
fn delay(delay_s: Option<f64>, length_s: f64) -> String {
    let delay_ms = delay_s.unwrap_or(DEFAULT_DELAY_S).clamp(0.001, 0.9 * length_s) * 1e3;
    let step_ms = 10_f64.powi(delay_ms.log10() as i32 - 1).max(1.0);
    format!("{}ms", (delay_ms / step_ms).round() * step_ms)
}

/// Returns `--like` for each path that can be read again.
fn like_options(paths: &[PathBuf]) -> String {
    let files = paths.iter().filter(|path| *path != Path::new(STDIN) && (path.is_file() || path.is_dir()));
    let quoted = files.filter_map(|path| {
        let text = path.to_str().filter(|text| printable(text) == *text)?;
        let separator = if text.starts_with('-') { '=' } else { ' ' };
        Some(format!(" --like{separator}{}", shlex::try_quote(text).ok()?))
    });
    quoted.collect()
}

/// Returns the target, and `--leader` if another member led then than `--like` would choose.
fn target(cluster: &Cluster, member: Option<&Member>, span: Span, has_like: bool) -> Option<(String, String)> {
    let Some(member) = member else { return Some(("leader".to_owned(), String::new())) };
    let members = current_members(cluster);
    let position = members.iter().position(|known| known.index == member.index);
    let leader = leader_at(&members, span.start_ns);
    if let Some((position, leader)) = position.zip(leader).filter(|_| has_like && members.len() <= MEMBERS_MAX) {
        let is_first = leader_at(&members, i64::MIN) == Some(leader);
        return Some((
            format!("etcd{position}"),
            if is_first { String::new() } else { format!(" --leader etcd{leader}") },
        ));
    }
    // The next leader's election can precede the first complaint.
    let logged = cluster.logged_leader(if is_cut_off(cluster, member, span) {
        span.start_ns - 6 * SECOND
    } else {
        span.start_ns
    });
    let is_alone = cluster.members.len() == 1 && !cluster.may_have_unnamed_members();
    let led = leader.map_or(logged == Some(member.index), |leader| Some(leader) == position)
        || is_alone
        || !member.log.marks(&[EventKind::LateHeartbeat], span).is_empty();
    let role = if led || members.len() == 1 { "leader" } else { leader.or(logged).map(|_| "follower")? };
    Some((role.to_owned(), String::new()))
}

/// Returns the option for the cluster's size, if one is needed; `None` if the size is not known.
fn nodes_option(cluster: &Cluster, has_like: bool) -> Option<String> {
    let known = current_members(cluster).len();
    if known == 0 && (cluster.may_have_unnamed_members() || cluster.members.iter().any(Member::is_mixed)) {
        return None;
    }
    // A log need not mention every member, and hardly any cluster has an even number.
    let size = if known > 0 { known } else { cluster.members.len() | 1 };
    let is_implied = size == DEFAULT_NODES || has_like && known > 0;
    (size <= MEMBERS_MAX).then(|| if is_implied { String::new() } else { format!(" --nodes {size}") })
}

/// Returns the time that a slow sync took longer than usual.
fn sync_excess_s(member: &Member, span: Span) -> Option<f64> {
    let measured = member.metrics.samples(Metric::WalSync, span).zip(usual_fsync_s(member));
    measured
        .and_then(|(syncs, usual_s)| excess_per_slow_sync_s(&syncs.value, usual_s))
        .or_else(|| Some(longest(&member.log.marks(&[EventKind::SlowSync], span))?.longest.seconds()))
}

/// The mean of all syncs would include the fast ones before and after the incident.
fn excess_per_slow_sync_s(syncs: &Histogram, usual_s: f64) -> Option<f64> {
    let excess_s = syncs.sum() - usual_s * syncs.count();
    let bound_s = SLOW_SYNC_MIN_S.max(4.0 * usual_s);
    // Occasional outliers exceed the first bound too, but not a quarter of what the slow syncs take.
    let slow = syncs.count_above(bound_s.max(excess_s / syncs.count_above(bound_s) / 4.0));
    (slow > 0.0).then(|| excess_s / slow)
}

/// Returns how much the peers' probes of a member rose.
fn probe_excess_s(cluster: &Cluster, member: &Member, span: Span) -> Option<f64> {
    let excesses = cluster.others(member).filter_map(|peer| {
        let reports = peer.metrics.round_trips(member.id?);
        let usual_s = reports
            .iter()
            .map(|report| &report.value)
            .chain(peer.metrics.first_histogram(Metric::RoundTrip, member.id))
            .filter_map(Histogram::mean)
            .reduce(f64::min)?;
        // The moving average is reported up to 30 s later.
        let later = within(reports, Span::new(span.start_ns, span.end_ns + 30 * SECOND));
        Some(later.iter().filter_map(|report| report.value.mean()).reduce(f64::max)? - usual_s)
    });
    excesses.filter(|excess_s| *excess_s > 0.0).reduce(f64::max)
}

fn is_cut_off(cluster: &Cluster, member: &Member, span: Span) -> bool {
    !cluster.marks_about(member, &COMPLAINTS, span).is_empty()
}

/// Returns the length of a single stall; `None` for a member that ran slowly.
fn pause_s(cluster: &Cluster, member: &Member, span: Span) -> Option<f64> {
    let gap_s = longest(&member.log.marks(&[EventKind::LateHeartbeat], span)).map(|mark| mark.longest.seconds());
    let missed_scrape = within(member.metrics.values(Metric::Up), span).iter().any(|up| up.value == 0.0);
    gap_s.filter(|gap_s| *gap_s >= 1.0).or((missed_scrape || is_cut_off(cluster, member, span)).then(|| span.seconds()))
}
