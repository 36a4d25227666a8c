//! Turns the events in a member's log into the signs of trouble that are recorded.

#[cfg(test)]
mod tests;

use itertools::Itertools;
use run_folder::sample::sign;
use telemetry::log::{Event, EventKind, Line};

/// A log line that is a sign of trouble.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sign {
    /// One of [`sign::ALL`].
    pub metric: &'static str,
    /// Details, see [`sign`].
    pub label: Option<String>,
    /// The line's own timestamp, in nanoseconds of the Unix epoch; absent where it is less precise than a millisecond.
    pub unix_ns: Option<i64>,
}

/// The names of the members by etcd's id, and the member whose log is read.
#[derive(Debug, Clone)]
pub(super) struct Known {
    /// Ids and names.
    pub members: Vec<(u64, String)>,
    /// Index of the member whose log is read.
    pub own: usize,
}

impl Known {
    fn name_of(&self, id: u64) -> Option<&str> {
        self.members.iter().find(|(known, _)| *known == id).map(|(_, name)| name.as_str())
    }
}

pub(super) fn sign_of(line: &str, known: &Known) -> Option<Sign> {
    let line = Line::parse(line.trim_end())?;
    let event = line.event?;
    let unix_ns = line.time.filter(|time| time.is_precise).map(|time| time.unix_ns);
    Some(Sign { metric: metric(event.kind)?, label: label(&event, known), unix_ns })
}

fn metric(kind: EventKind) -> Option<&'static str> {
    Some(match kind {
        EventKind::SlowSync => sign::SLOW_FDATASYNC,
        EventKind::LateHeartbeat => sign::LATE_HEARTBEAT,
        EventKind::SlowRead => sign::SLOW_READ,
        EventKind::SlowApply | EventKind::SlowLogin => sign::SLOW_APPLY,
        EventKind::RequestTrace => sign::SLOW_REQUEST,
        EventKind::ReadIndexTrace | EventKind::ReadIndexLate => sign::SLOW_READ_INDEX,
        EventKind::PeerLost => sign::PEER_LOST,
        EventKind::PeerUnhealthy | EventKind::PeerDown => sign::PEER_UNHEALTHY,
        EventKind::MessageDropped => sign::MESSAGE_DROPPED,
        EventKind::ClockDrift => sign::CLOCK_DRIFT,
        EventKind::Snapshot => sign::SNAPSHOT,
        EventKind::LeaderLost => sign::LEADER_LOST,
        EventKind::Election => sign::ELECTION,
        EventKind::LeaderElected => sign::LEADER_ELECTED,
        _ => return None,
    })
}

fn label(event: &Event, known: &Known) -> Option<String> {
    let is_leader = matches!(event.kind, EventKind::LeaderLost | EventKind::LeaderElected);
    let role = if is_leader { "leader" } else { "peer" };
    let member = event.peer.and_then(|id| known.name_of(id)).map(|name| format!("{role}={name}"));
    let term = event.term.map(|term| format!("term={term}"));
    Some(member.into_iter().chain(term).join(",")).filter(|label| !label.is_empty())
}
