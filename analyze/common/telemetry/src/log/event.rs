//! Recognizes the messages that matter for performance. An event holds only numbers, so that no key, value, user name
//! or token of a log can get further.

use super::fields::Fields;
use super::{between, word_after};
use crate::parse_id;
use crate::time::parse_duration;

/// Random ids are hardly ever shorter, and numbers in messages hardly ever as long.
const ID_CHARS_MIN: usize = 12;

const SLOW_NS: i64 = 100_000_000;
const LONG_METHODS: [&str; 4] = ["Maintenance/", "/Compact", "Lock/Lock", "Election/Campaign"];

/// What a line reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EventKind {
    /// A sync of the write-ahead log took more than 1 s.
    SlowSync,
    /// The leader sent a heartbeat late. The duration is the gap since the previous one.
    LateHeartbeat,
    /// A read was slow, its wait for the leader's confirmation included.
    SlowRead,
    /// Applying a write was slow; its replication is not included.
    SlowApply,
    /// Applying a login was slow.
    SlowLogin,
    /// The trace of a slow request.
    RequestTrace,
    /// The statistics of a request that took more than 300 ms.
    RequestStats,
    /// The trace of the loop that gets the leader's confirmation for all reads.
    ReadIndexTrace,
    /// That confirmation was late, or did not come.
    ReadIndexLate,
    /// A stream with a peer was lost, or messages to it failed.
    PeerLost,
    /// A stream with a peer was established.
    PeerConnected,
    /// A probe of a peer failed.
    PeerUnhealthy,
    /// The leader's request for a peer's version failed. In newer versions, this is often the only sign of a silent peer.
    PeerSilent,
    /// A peer refused the connection of a probe: its host is up, and etcd is not.
    PeerDown,
    /// A peer refused any other connection.
    PeerRefused,
    /// Any other error of a connection with a peer.
    PeerError,
    /// A peer was added to the cluster. A member also logs this for each peer when it starts.
    PeerAdded,
    /// A peer was removed from the cluster.
    PeerRemoved,
    /// A peer handed its leadership to this member.
    Handover,
    /// A health check or a request of the member itself failed.
    RequestFailed,
    /// A message to a peer was dropped because too many were queued.
    MessageDropped,
    /// A peer's clock seems to differ.
    ClockDrift,
    /// A database was sent to a member that was too far behind, or received by it.
    Snapshot,
    /// The member lost its leader, or stepped down.
    LeaderLost,
    /// The member started an election.
    Election,
    /// The member learned of a new leader.
    LeaderElected,
    /// The member won an election.
    BecameLeader,
    /// A defragmentation began.
    DefragStarted,
    /// A defragmentation ended.
    DefragFinished,
    /// A compaction ended. Its duration includes the sleeps between its batches.
    Compaction,
    /// A login's token expired.
    TokenExpired,
    /// The member started.
    Started,
    /// The member found that it is the only one.
    SingleMember,
    /// The member began to serve clients.
    Ready,
    /// An alarm was disarmed.
    AlarmDisarmed,
    /// The member was told to shut down.
    Stopping,
}

/// The step in which a traced request spent most of its time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Step {
    /// Waiting for Raft: for a write's commit, or for a read's confirmation.
    Raft,
    /// Waiting for the member to apply committed entries.
    Backlog,
    /// Searching the index, which includes waiting for its lock.
    Index,
    /// Reading, sorting and copying values.
    Values,
    /// Deleting a range of keys.
    Deletion,
    /// Revoking a lease, which deletes all its keys.
    Revocation,
    /// Waiting for a compaction that the request asked for.
    Compaction,
}

/// A message with its numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Event {
    /// What happened.
    pub kind: EventKind,
    /// How long it lasted. The line is written at its end.
    pub took_ns: Option<i64>,
    /// The other member that it is about; for elections, the leader.
    pub peer: Option<u64>,
    /// The Raft term.
    pub term: Option<u64>,
    /// The size of the response.
    pub bytes: Option<u64>,
    /// The longest step of a trace.
    pub step: Option<Step>,
}

/// Parts of messages that quote no request, in the words of zap and of capnslog. The first match counts.
const MESSAGES: &[(&str, Option<EventKind>)] = &[
    ("slow fdatasync", Some(EventKind::SlowSync)),
    ("sync duration of ", Some(EventKind::SlowSync)),
    ("failed to send out heartbeat on time", Some(EventKind::LateHeartbeat)),
    ("sending buffer is full", Some(EventKind::MessageDropped)),
    ("ReadIndex response took too long", Some(EventKind::ReadIndexLate)),
    ("read index response", Some(EventKind::ReadIndexLate)),
    ("lost TCP streaming connection", Some(EventKind::PeerLost)),
    ("lost the TCP streaming connection", Some(EventKind::PeerLost)),
    ("became inactive", Some(EventKind::PeerLost)),
    ("established TCP streaming connection", Some(EventKind::PeerConnected)),
    ("established a TCP streaming connection", Some(EventKind::PeerConnected)),
    ("prober detected unhealthy status", Some(EventKind::PeerUnhealthy)),
    ("could not connect: ", Some(EventKind::PeerUnhealthy)),
    ("failed to reach the peer", Some(EventKind::PeerSilent)),
    ("prober found high clock drift", Some(EventKind::ClockDrift)),
    ("the clock difference against peer", Some(EventKind::ClockDrift)),
    (" lost leader ", Some(EventKind::LeaderLost)),
    ("stepped down to follower since quorum is not active", Some(EventKind::LeaderLost)),
    (" is starting a new election at term ", Some(EventKind::Election)),
    (" elected leader ", Some(EventKind::LeaderElected)),
    (" changed leader from ", Some(EventKind::LeaderElected)),
    (" became leader at term ", Some(EventKind::BecameLeader)),
    // A backup.
    ("database snapshot to client", None),
    ("database snapshot", Some(EventKind::Snapshot)),
    ("finished defragmenting directory", Some(EventKind::DefragFinished)),
    ("finished defragmenting the storage backend", Some(EventKind::DefragFinished)),
    ("starting defragment", Some(EventKind::DefragStarted)),
    ("starting to defragment", Some(EventKind::DefragStarted)),
    ("finished scheduled compaction", Some(EventKind::Compaction)),
    ("deleting token ", Some(EventKind::TokenExpired)),
    ("deleted a simple token", Some(EventKind::TokenExpired)),
    ("starting an etcd server", Some(EventKind::Started)),
    ("received signal; shutting down", Some(EventKind::Stopping)),
    (" signal, shutting down", Some(EventKind::Stopping)),
    ("as single-node; fast-forwarding", Some(EventKind::SingleMember)),
    ("ready to serve client requests", Some(EventKind::Ready)),
    ("alarm disarmed", Some(EventKind::AlarmDisarmed)),
    ("received MsgTimeoutNow from", Some(EventKind::Handover)),
    ("failed to get version", Some(EventKind::PeerError)),
    ("cannot get the version", Some(EventKind::PeerError)),
    (" on stream ", Some(EventKind::PeerError)),
    (" on pipeline ", Some(EventKind::PeerError)),
    ("failed to find remote peer", Some(EventKind::PeerError)),
    ("failed to find member", Some(EventKind::PeerError)),
    ("failed to publish local member", Some(EventKind::RequestFailed)),
    ("publish error", Some(EventKind::RequestFailed)),
    ("/health error", Some(EventKind::RequestFailed)),
    ("/health false", Some(EventKind::RequestFailed)),
    ("Health check error", Some(EventKind::RequestFailed)),
    ("failed to revoke ", Some(EventKind::RequestFailed)),
    ("Failed to check current member's leadership", Some(EventKind::RequestFailed)),
];

/// The beginnings of the names of steps.
const STEPS: [(&str, Step); 10] = [
    ("process raft request", Step::Raft),
    ("agreement among raft nodes", Step::Raft),
    ("read index received", Step::Raft),
    ("applied index is now lower", Step::Backlog),
    ("range keys from in-memory index", Step::Index),
    ("count revisions from in-memory index", Step::Index),
    ("range keys from bolt db", Step::Values),
    ("physically ", Step::Compaction),
    ("filter and sort", Step::Values),
    ("assemble the response", Step::Values),
];

impl Event {
    fn new(kind: EventKind, took: Option<&str>) -> Self {
        Self { kind, took_ns: took.and_then(parse_duration), peer: None, term: None, bytes: None, step: None }
    }

    pub(super) fn recognize(message: &str, fields: &Fields<'_>) -> Option<Self> {
        let kind = match message {
            "apply request took too long" => {
                let is_read = fields.prefix.is_some_and(|prefix| prefix.starts_with("read-only"));
                return Some(Self::slow_request(is_read, fields.request, fields.response, fields.took));
            }
            "request stats" => {
                // Maintenance, locks and campaigns take long by nature, and level debug has every request.
                fields.method.filter(|method| !LONG_METHODS.iter().any(|long| method.contains(long)))?;
                fields.took.and_then(parse_duration).filter(|took_ns| *took_ns >= SLOW_NS)?;
                let bytes = fields.response_size.and_then(|size| size.parse().ok());
                return Some(Self { bytes, ..Self::new(EventKind::RequestStats, fields.took) });
            }
            "defragmenting" => EventKind::DefragStarted,
            "defragmented" => EventKind::DefragFinished,
            _ if message == "trace" || message.starts_with("trace[") => return Some(Self::trace(message, fields)),
            _ if message.starts_with("name = ") => EventKind::Started,
            _ if message.starts_with("added member") => EventKind::PeerAdded,
            _ if message.starts_with("removed member") => EventKind::PeerRemoved,
            // These quote a request, in which any words may occur.
            _ if message.contains("request \"") => return Self::quoted_request(message),
            _ => MESSAGES.iter().find(|(text, _)| message.contains(text))?.1?,
        };
        let kind = match kind {
            EventKind::PeerUnhealthy if is_refused(message, fields) => EventKind::PeerDown,
            EventKind::PeerSilent | EventKind::PeerError if is_refused(message, fields) => EventKind::PeerRefused,
            // A pager has cut off the error.
            EventKind::PeerUnhealthy if message.ends_with('>') => EventKind::PeerError,
            kind => kind,
        };
        Some(Self::from_message(kind, message, fields))
    }

    fn slow_request(is_read: bool, request: Option<&str>, response: Option<&str>, took: Option<&str>) -> Self {
        let body = request.map_or("", |request| request.split_once("> ").map_or(request, |(_header, rest)| rest));
        let is_login = body.starts_with("authenticate:<");
        let step = match body.split_once(":<").filter(|_| !is_read) {
            Some(("delete_range", rest)) if rest.contains("range_end:") => Some(Step::Deletion),
            Some(("lease_revoke", _)) => Some(Step::Revocation),
            _ => None,
        };
        let kind = match (is_read, is_login) {
            (true, _) => EventKind::SlowRead,
            (false, true) => EventKind::SlowLogin,
            (false, false) => EventKind::SlowApply,
        };
        let bytes = response.and_then(|response| response.rsplit_once("size:")?.1.parse().ok());
        Self { bytes, step, ..Self::new(kind, took) }
    }

    /// Parses capnslog's `request "..." with result "..." took too long (1s) to execute`.
    fn quoted_request(message: &str) -> Option<Self> {
        let (head, took) = message.strip_suffix(") to execute")?.rsplit_once(" took too long (")?;
        let (prefix, request) = head.split_once("request \"")?;
        let response = request.rsplit_once(" with result ").map(|(_, response)| response.trim_matches('"'));
        Some(Self::slow_request(prefix.contains("read-only"), Some(request), response, Some(took)))
    }

    fn trace(message: &str, fields: &Fields<'_>) -> Self {
        // Before 3.7, the message names the operation.
        let is_loop = fields.operation.unwrap_or(message).ends_with("linearizableReadLoop");
        let kind = if is_loop { EventKind::ReadIndexTrace } else { EventKind::RequestTrace };
        Self { step: fields.steps.and_then(longest_step), ..Self::new(kind, fields.took) }
    }

    fn from_message(kind: EventKind, message: &str, fields: &Fields<'_>) -> Self {
        let mut event = Self::new(kind, fields.took);
        match kind {
            EventKind::SlowSync => event = Self::new(kind, fields.took.or(word_after(message, "sync duration of "))),
            EventKind::Compaction => event = Self::new(kind, fields.took.or(between(message, "(took ", ')'))),
            EventKind::Handover => event.peer = word_after(message, " from ").and_then(parse_id),
            EventKind::LateHeartbeat => {
                event.took_ns = heartbeat_gap_ns(message, fields);
                event.peer = find_peer(message, fields);
            }
            EventKind::LeaderLost | EventKind::Election | EventKind::LeaderElected | EventKind::BecameLeader => {
                let leader = word_after(message, " to ").or(word_after(message, " leader "));
                event.peer = leader.and_then(parse_id);
                event.term = word_after(message, " at term ").and_then(|term| term.parse().ok());
            }
            EventKind::PeerLost
            | EventKind::PeerConnected
            | EventKind::PeerUnhealthy
            | EventKind::PeerSilent
            | EventKind::PeerDown
            | EventKind::PeerRefused
            | EventKind::PeerError
            | EventKind::PeerAdded
            | EventKind::PeerRemoved
            | EventKind::MessageDropped
            | EventKind::ClockDrift
            | EventKind::Snapshot => event = Self { peer: find_peer(message, fields), ..Self::new(kind, None) },
            _ => {}
        }
        event
    }
}

fn is_refused(message: &str, fields: &Fields<'_>) -> bool {
    fields.error.unwrap_or(message).contains("connection refused")
}

pub(super) fn find_peer(message: &str, fields: &Fields<'_>) -> Option<u64> {
    let mut words = message.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| word.len() >= ID_CHARS_MIN);
    fields.peer.map_or_else(|| words.find_map(parse_id), parse_id)
}

/// Returns the time between two heartbeats. etcd reports by how much it exceeds two intervals.
fn heartbeat_gap_ns(message: &str, fields: &Fields<'_>) -> Option<i64> {
    if let Some((exceeded, expected)) = fields.exceeded.zip(fields.expected) {
        return Some(parse_duration(exceeded)? + parse_duration(expected)?);
    }
    let interval_ns = parse_duration(word_after(message, "(exceeded the ")?)?;
    Some(parse_duration(word_after(message, " timeout for ")?)? + 2 * interval_ns)
}

/// Finds the longest of steps such as `"trace[7] 'process raft request'  (duration: 495ms)"`.
fn longest_step(steps: &str) -> Option<Step> {
    let mut longest = None;
    let mut rest = steps;
    while let Some((_, quoted)) = rest.split_once('"') {
        let (step, tail) = quoted.split_at(super::closing_quote(quoted)?);
        let took_ns = step.strip_suffix(')').and_then(|step| parse_duration(step.rsplit_once(' ')?.1));
        longest = longest.max(took_ns.zip(step.split_once('\'').map(|(_, name)| name)));
        rest = &tail[1..];
    }
    let (_, name) = longest?;
    STEPS.iter().find(|(start, _)| name.starts_with(start)).map(|(_, step)| *step)
}
