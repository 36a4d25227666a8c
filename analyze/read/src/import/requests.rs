//! Combines the requests of a recording's logs, and decides whether its failures are known.

use std::path::Path;

use run_folder::operation::Kind;

use super::consistency::Texts;
use super::header::Anchor;
use super::lines::name;
use super::logs::{self, Log};
use super::number::{NS_MAX, Unit};
use super::operations::Request;
use super::reading::Conventions;
use super::source::Source;
use super::{Options, gaps};
use crate::{Error, Result};

/// A failure that is further from the other requests must be from another clock.
const FAILURE_SLACK_NS: i64 = 60_000_000_000;

pub(super) struct Requests {
    pub(super) all: Vec<Request>,
    /// False if their times had to be made up.
    pub(super) are_timed: bool,
    /// False if the length of the run had to be made up too.
    pub(super) has_duration: bool,
    pub(super) has_all_failures: bool,
    pub(super) may_be_starts: Option<String>,
    pub(super) clock_step_ms: Option<u64>,
}

/// Reads the latency log at `path`, and the source's `anomaly.log`.
pub(super) fn read(
    source: &Source,
    path: &Path,
    texts: &Texts,
    options: &Options,
    notes: &mut Vec<String>,
) -> Result<Requests> {
    let metadata = &texts.metadata;
    let is_slow_leader_script = metadata.is_of_script() && metadata.get("follower").is_none();
    let is_in_ms = metadata.is_of_script() || metadata.is_recorded() || source.file("latency.log").is_none();
    let anchor = if is_slow_leader_script { Anchor::Start } else { Anchor::End };
    let conventions = Conventions {
        anchor: (metadata.is_of_script() || metadata.is_recorded()).then_some(anchor),
        latency_unit: is_in_ms.then_some(Unit::Milliseconds),
        has_script_name: name(path).to_ascii_lowercase().starts_with("latency"),
    };
    let mut log = logs::latency(path, conventions, options)?;
    let are_timed = log.time_unit.is_some();
    let duration_ns = duration_ns(texts, log.requests.len());
    if !are_timed {
        let assumption = assign_times(&mut log.requests, duration_ns);
        log.notes.push(format!("{}: has latencies but no timestamps; assuming {assumption}", name(path)));
    }
    let mut has_failures = log.has_statuses;
    if is_slow_leader_script && !has_failures {
        log.notes.push(format!(
            "{}: may include failed puts, because the slow-leader script does not distinguish them from successful ones",
            name(path)
        ));
    }
    let rows = log.requests.len();
    if let Some(anomalies) = source.file("anomaly.log") {
        add_anomalies(&mut log, &anomalies, options.is_lenient)?;
        has_failures |= !is_slow_leader_script;
    }
    let (logged, anomalies) = log.requests.split_at(rows);
    if are_timed && let Some(gap) = gaps::check(logged, anomalies).map_err(|problem| Error::import(path, problem))? {
        log.notes.push(format!("{}: {gap}", name(path)));
    }
    notes.append(&mut log.notes);
    Ok(Requests {
        all: log.requests,
        are_timed,
        has_duration: are_timed || duration_ns.is_some(),
        has_all_failures: has_failures && !log.may_lack_failures,
        may_be_starts: log.may_be_starts,
        clock_step_ms: log.clock_step_ms,
    })
}

fn add_anomalies(log: &mut Log, path: &Path, is_lenient: bool) -> Result<()> {
    let last_ns = log.requests.iter().map(|request| request.end_ns).max().filter(|_| log.time_unit.is_some());
    let run_ns = log.requests.first().zip(last_ns).map_or(i64::MIN..=i64::MAX, |(first, last_ns)| {
        first.start_ns.saturating_sub(FAILURE_SLACK_NS)..=last_ns.saturating_add(FAILURE_SLACK_NS)
    });
    let mut anomalies = logs::anomalies(path, log.time_unit.unwrap_or(Unit::Milliseconds), &run_ns, is_lenient)?;
    log.notes.append(&mut anomalies.notes);
    log.may_lack_failures |= anomalies.may_lack_failures;
    let count = anomalies.requests.len();
    let listed = log.requests.iter().filter(|request| !request.is_acknowledged()).count();
    let obstacle = if listed > 0 {
        Some("has failures too, which may be the same")
    } else {
        (log.time_unit.is_none() && !log.requests.is_empty()).then_some("has no timestamps to align them with")
    };
    if let Some(obstacle) = obstacle.filter(|_| count > 0) {
        log.notes.push(format!("anomaly.log: skipped {count} failures, because the latency log {obstacle}"));
        log.may_lack_failures |= count != listed;
        return Ok(());
    }
    if !log.has_kinds && anomalies.requests.iter().any(|failure| failure.kind != Kind::Put) {
        let note = "contains operations other than puts, but all acknowledged operations are imported as puts";
        log.notes.push(format!("anomaly.log: {note}"));
    }
    anomalies.requests.sort_by_key(|failure| failure.end_ns);
    log.requests.append(&mut anomalies.requests);
    Ok(())
}

/// Returns the length of the run that the summaries give.
fn duration_ns(texts: &Texts, requests: usize) -> Option<i64> {
    let rate = texts.number("throughput_ops_per_s").filter(|rate| *rate > 0.0);
    let elapsed_ns = texts.number("elapsed_ms").map(|ms| ms * 1e6).or_else(|| Some(requests as f64 * 1e9 / rate?));
    elapsed_ns.filter(|ns| *ns < NS_MAX as f64).map(|ns| ns as i64)
}

/// Moves requests that all begin at 0 apart, in the order of the file, and returns what that assumes.
fn assign_times(requests: &mut [Request], duration_ns: Option<i64>) -> &'static str {
    let count = requests.len() as i128;
    let mut previous_end_ns = 0;
    for (position, request) in (0..).zip(requests.iter_mut()) {
        let room_ns = duration_ns.map(|duration_ns| i128::from((duration_ns - request.end_ns).max(0)));
        request.start_ns = room_ns.map_or(previous_end_ns, |room_ns| (room_ns * position / count) as i64);
        request.end_ns = request.end_ns.saturating_add(request.start_ns);
        previous_end_ns = request.end_ns;
    }
    requests.sort_by_key(|request| request.start_ns);
    match duration_ns {
        Some(_) => "the operations were spread evenly over the duration of the run",
        None => "that one client sent each operation when the previous one had ended",
    }
}
